"""Reads Amazon MSK clusters and Kafka topics from Terraform."""
