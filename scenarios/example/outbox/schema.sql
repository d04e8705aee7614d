CREATE TABLE orders (id bigint PRIMARY KEY);
CREATE TABLE outbox (id bigserial PRIMARY KEY, payload text NOT NULL);
CREATE TABLE invoices (order_id bigint NOT NULL, idempotency_key bigint UNIQUE);
