"""Reads the targets of a traced network fault."""

from __future__ import annotations

from fencepost.base.trace.events import StepFired


def sides_of(event: StepFired) -> list[list[str]]:
    """Return the sides of a network partition, or the two ends of a link."""
    if event.sides or event.action != "partition":
        return [side.split(",") for side in event.sides]
    sides: dict[str, list[str]] = {}  # earlier releases traced each target as `side:node`
    for side, _, node in (target.rpartition(":") for target in event.targets):
        sides.setdefault(side, []).append(node)
    return list(sides.values())
