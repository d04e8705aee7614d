"""The effect of each kind of step on the cluster, for code that analyzes a trace."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass

from fencepost.base.fault_catalogue import CATALOGUE
from fencepost.base.trace.events import StepFired


@dataclass(frozen=True, slots=True)
class Effect:
    """The effect of an action.

    - `lasts`: the fault stays active until it is healed.
    - `spares_processes`: the nodes keep running, so the trace shows only the step, and no node event for it.
    - `damages_disk`: a disk loses or corrupts stored data, even if it was synced.
    - `loses_unsynced`: a node loses unsynced data. A power loss has its own trace event.
    """

    lasts: bool = True
    spares_processes: bool = False
    damages_disk: bool = False
    loses_unsynced: bool = False


_MOMENT = Effect(lasts=False)

EFFECTS: Mapping[str, Effect] = {
    kind.verb: Effect(kind.is_lasting, kind.spares_processes, kind.damages_disk, kind.loses_unsynced)
    for kind in CATALOGUE
}
"""Every fault and operation that a scenario can name."""


def effect(action: str) -> Effect:
    """Return an action's effect. Actions outside the catalogue, such as `when`, `heal` and `note`, have none."""
    return EFFECTS.get(action, _MOMENT)


def sides_of(event: StepFired) -> list[list[str]]:
    """Return the sides of a network partition, or the two ends of a link."""
    if event.sides or event.action != "partition":
        return [side.split(",") for side in event.sides]
    sides: dict[str, list[str]] = {}  # earlier releases traced each target as `side:node`
    for side, _, node in (target.rpartition(":") for target in event.targets):
        sides.setdefault(side, []).append(node)
    return list(sides.values())
