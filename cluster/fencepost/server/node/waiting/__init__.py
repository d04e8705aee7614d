"""Primitives with which a node's tasks wait."""
