"""Kafka API handlers, one module per API. `registry` lists them."""
