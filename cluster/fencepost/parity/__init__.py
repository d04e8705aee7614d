"""Compares what happened in a simulated run with a run on Apache Kafka, for `fencepost run` and the parity tests."""
