"""Assembles and runs a node: asyncio code that connects the state machines to clocks, disks and RPCs."""
