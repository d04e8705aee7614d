"""Reads the targets of a traced network fault, and tells which nodes and clients it separates."""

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


def are_separated(faults: Iterable[StepFired], party: str, other: str) -> bool:
    """Whether a network partition or an isolation blocks all requests between two nodes or clients."""
    return party != other and any(_separates(fault, party, other) for fault in faults)


def affects_traffic_of(faults: Iterable[StepFired], name: str) -> bool:
    """Whether a network fault names a node or client."""
    for fault in faults:
        groups = sides_of(fault) or [list(fault.targets)]
        if kind_of(fault.action).group == "network" and any(name in group for group in groups):
            return True
    return False


def _separates(fault: StepFired, party: str, other: str) -> bool:
    if fault.action in ("isolate", "disconnect"):
        return party in fault.targets or other in fault.targets
    if fault.action != "partition":
        return False
    sides = sides_of(fault)
    are_placed = any(party in side for side in sides) and any(other in side for side in sides)
    return are_placed and not any(party in side and other in side for side in sides)
