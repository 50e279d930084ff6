CREATE TABLE devices (name text PRIMARY KEY);

CREATE TABLE events (
    device  text NOT NULL REFERENCES devices,
    reading float8 NOT NULL CHECK (reading >= 0)
);

INSERT INTO devices VALUES ('boiler');
