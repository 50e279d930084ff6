CREATE TABLE orders (id text PRIMARY KEY, cents int NOT NULL, paid bool NOT NULL DEFAULT false);

-- One row for each piece. Deleting an order puts its piece back on sale.
CREATE TABLE stock (id serial PRIMARY KEY, item text NOT NULL, order_id text REFERENCES orders ON DELETE SET NULL, reservation text);
INSERT INTO stock (item) SELECT 'lamp' FROM generate_series(1, 10);
