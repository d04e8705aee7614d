"""Free ports for tests, from below the ephemeral port range."""

from __future__ import annotations

from fencepost.lab.spec import numbered_cluster
from fencepost.lab.targets.local.ports import assign_addresses


def free_port() -> int:
    """Return a port that is currently free."""
    return assign_addresses(numbered_cluster(1, 1, combined=True), "127.0.0.1", 0)["b1"].kafka_port
