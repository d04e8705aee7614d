"""Fencepost's version. Nodes and watchers compare it, and may not import the public package."""

__version__ = "0.15.0"
