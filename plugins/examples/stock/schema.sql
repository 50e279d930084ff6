CREATE TABLE parts (
    name     text PRIMARY KEY,
    in_stock integer NOT NULL,
    reserved integer NOT NULL DEFAULT 0,
    obsolete boolean NOT NULL DEFAULT false,
    CONSTRAINT enough_in_stock CHECK (reserved <= in_stock),
    CONSTRAINT obsolete_parts_are_not_reserved CHECK (NOT obsolete OR reserved = 0)
);

CREATE TABLE withdrawals (
    id       bigint GENERATED ALWAYS AS IDENTITY PRIMARY KEY,
    part     text NOT NULL,
    quantity integer NOT NULL
);

INSERT INTO parts (name, in_stock) VALUES ('bolt', 10), ('flange', 10);
