"""Fencepost: a Kafka-compatible cluster you can break.

The public Python API. Each name is imported on first use.
"""

from __future__ import annotations

from importlib import import_module
from typing import TYPE_CHECKING, Any

from fencepost.base.release import __version__

if TYPE_CHECKING:
    from fencepost.lab.errors import LabError
    from fencepost.scenario.api.calls import run, sweep
    from fencepost.scenario.api.results import ScenarioRun, Sweep
    from fencepost.scenario.errors import ScenarioError
    from fencepost.testing.cluster import AioCluster, Cluster, Fault
    from fencepost.testing.expectations import CheckFailed, FaultMissed, Inconclusive, PartialPass, UnplannedFailover
    from fencepost.testing.simulated import Sim, simulated

__all__ = [
    "AioCluster",
    "CheckFailed",
    "Cluster",
    "Fault",
    "FaultMissed",
    "Inconclusive",
    "LabError",
    "PartialPass",
    "ScenarioError",
    "ScenarioRun",
    "Sim",
    "Sweep",
    "UnplannedFailover",
    "__version__",
    "run",
    "simulated",
    "sweep",
]

_PLACES = {
    "AioCluster": "fencepost.testing.cluster",
    "CheckFailed": "fencepost.testing.expectations",
    "Cluster": "fencepost.testing.cluster",
    "Fault": "fencepost.testing.cluster",
    "UnplannedFailover": "fencepost.testing.expectations",
    "FaultMissed": "fencepost.testing.expectations",
    "Inconclusive": "fencepost.testing.expectations",
    "LabError": "fencepost.lab.errors",
    "PartialPass": "fencepost.testing.expectations",
    "ScenarioError": "fencepost.scenario.errors",
    "ScenarioRun": "fencepost.scenario.api.results",
    "Sim": "fencepost.testing.simulated",
    "Sweep": "fencepost.scenario.api.results",
    "run": "fencepost.scenario.api.calls",
    "simulated": "fencepost.testing.simulated",
    "sweep": "fencepost.scenario.api.calls",
}

if not TYPE_CHECKING:  # or type checkers would accept every misspelled name

    def __getattr__(name: str) -> Any:
        if name not in _PLACES:
            raise AttributeError(f"module {__name__!r} has no attribute {name!r}")
        return getattr(import_module(_PLACES[name]), name)
