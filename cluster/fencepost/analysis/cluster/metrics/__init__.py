"""Kafka's metrics, computed from a trace. `catalogue` defines each once, for conditions, charts, CSV and Prometheus."""
