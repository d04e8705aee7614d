"""Builds a scenario from the config files or the metadata of an existing Kafka cluster."""
