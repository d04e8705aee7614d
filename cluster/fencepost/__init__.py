"""Fencepost: a Kafka-compatible cluster you can break.

The public Python API. Each name is imported on first use.
"""

from __future__ import annotations

from importlib import import_module
from typing import TYPE_CHECKING, Any

if TYPE_CHECKING:
    from fencepost.lab.errors import LabError
    from fencepost.testing.cluster import AioCluster, Cluster, Fault
    from fencepost.testing.expectations import CheckFailed, FaultMissed, Inconclusive, PartialPass
    from fencepost.testing.simulated import Sim, simulated

__version__ = "0.5.0"

__all__ = [
    "AioCluster",
    "CheckFailed",
    "Cluster",
    "Fault",
    "FaultMissed",
    "Inconclusive",
    "LabError",
    "PartialPass",
    "Sim",
    "__version__",
    "simulated",
]

_PLACES = {
    "AioCluster": "fencepost.testing.cluster",
    "CheckFailed": "fencepost.testing.expectations",
    "Cluster": "fencepost.testing.cluster",
    "Fault": "fencepost.testing.cluster",
    "FaultMissed": "fencepost.testing.expectations",
    "Inconclusive": "fencepost.testing.expectations",
    "LabError": "fencepost.lab.errors",
    "PartialPass": "fencepost.testing.expectations",
    "Sim": "fencepost.testing.simulated",
    "simulated": "fencepost.testing.simulated",
}

if not TYPE_CHECKING:  # or type checkers would accept every misspelled name

    def __getattr__(name: str) -> Any:
        if name not in _PLACES:
            raise AttributeError(f"module {__name__!r} has no attribute {name!r}")
        return getattr(import_module(_PLACES[name]), name)
