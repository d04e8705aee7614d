"""Requests between brokers for transactions and share groups."""
