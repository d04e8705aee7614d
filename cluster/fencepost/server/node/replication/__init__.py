"""Runs replication: the leader's streams, the followers' fetchers and ISR updates."""
