"""Reads the targets of a traced network fault. `network` tells which links it cuts."""

from __future__ import annotations

from collections.abc import Iterable

from fencepost.base.fault_catalogue import kind_of
from fencepost.base.trace.events import StepFired


def sides_of(event: StepFired) -> list[list[str]]:
    """Return the sides of a network partition, or the two ends of a link."""
    if event.sides or event.action != "partition":
        return [side.split(",") for side in event.sides]
    sides: dict[str, list[str]] = {}  # earlier releases traced each target as `side:node`
    for side, _, node in (target.rpartition(":") for target in event.targets):
        sides.setdefault(side, []).append(node)
    return list(sides.values())


def affects_traffic_of(faults: Iterable[StepFired], name: str) -> bool:
    """Whether a network fault names a node or client."""
    for fault in faults:
        groups = sides_of(fault) or [list(fault.targets)]
        if kind_of(fault.action).group == "network" and any(name in group for group in groups):
            return True
    return False
