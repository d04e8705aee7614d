"""The lab: cluster backends, fault injection, and the supervisor behind `fencepost up`.

Backends are imported from their own modules, so that a simulation does not load the live runtime, and vice versa.
"""

from importlib import import_module
from typing import TYPE_CHECKING

from fencepost.lab.errors import COULD_NOT_START, USAGE, LabError

if TYPE_CHECKING:
    from fencepost.lab.spec import BrokerSpec, ClusterSpec, RackLatency, TopicSpec, check_topic, numbered_cluster
    from fencepost.lab.targets.interface import LAB, ClientHandle, Target
    from fencepost.lab.targets.node_layout import NodeAddress, layout
    from fencepost.lab.targets.stored_replica import StoredBatch, StoredReplica
else:

    def __getattr__(name: str) -> object:
        """Import on first use: commands such as `down` and `ps` need only the errors."""
        if name in __all__:
            for module in ("spec", "targets.node_layout", "targets.stored_replica", "targets.interface"):
                if name in (names := vars(import_module(f"{__name__}.{module}"))):
                    return names[name]
        raise AttributeError(f"module {__name__!r} has no attribute {name!r}")


__all__ = [
    "COULD_NOT_START",
    "LAB",
    "USAGE",
    "BrokerSpec",
    "ClientHandle",
    "ClusterSpec",
    "LabError",
    "NodeAddress",
    "RackLatency",
    "StoredBatch",
    "StoredReplica",
    "Target",
    "TopicSpec",
    "check_topic",
    "layout",
    "numbered_cluster",
]
