"""Shared definitions: IDs, errors, ports, limits, configs and trace events."""
