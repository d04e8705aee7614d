"""Starts a run on the simulator, on processes, or on a cluster that already exists."""
