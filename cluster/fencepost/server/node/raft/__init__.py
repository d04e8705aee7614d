"""Runs the Raft state machine on a node's clock, disk and network."""
