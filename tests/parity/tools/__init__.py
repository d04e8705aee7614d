"""Compares every action of our Kafka-style tools with Kafka's. docs/reference/tool-differences.md has the method."""
