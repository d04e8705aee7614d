"""What the section `imported` changes in the standard failures.

The findings by topic need the cases in `imported/failures`, which include the loss of every broker. Only an import
knows which storage is ephemeral. A file of an earlier release has those failures as variants of its own.
"""

from __future__ import annotations

from collections.abc import Collection, Iterator, Sequence
from itertools import zip_longest

from fencepost.lab.quantities import parse_duration_us
from fencepost.scenario.language.document import Document
from fencepost.scenario.language.keys.failures import FAILURE_STEP, KINDS
from fencepost.scenario.language.keys.imported import DURABLE
from fencepost.scenario.language.planning.failure_targets import Target, first_brokers
from fencepost.scenario.language.planning.plan import Plan, PlannedCheck

_POWER_LOSS = "power-loss"


def _has_cases_of(plan: Plan, kind: str) -> bool:
    imported = plan.scenario.imported
    return imported is not None and any(name.startswith(f"{kind}-") for name in imported.failures)


def targets(plan: Plan, kind: str) -> list[Target]:
    """Return every node that a kind can hit if the findings report its cases, or else none."""
    if not _has_cases_of(plan, kind):
        return []
    nodes = plan.cluster.controllers if KINDS[kind].victim == "controller" else first_brokers(plan)
    return [Target(name, name) for name in nodes]


def needs_only_findings(plan: Plan, kind: str) -> bool:
    """Whether an import has no check that further cases of a kind could break: on waits, or of the user's own."""
    return _has_cases_of(plan, kind) and all(check.id == DURABLE for check in plan.checks)


def is_reported(plan: Plan, case: str) -> bool:
    """Whether the findings report a case."""
    return plan.scenario.imported is not None and plan.scenario.imported.failure_kind(case) is not None


def is_exempt(plan: Plan, kind: str, check: PlannedCheck) -> bool:
    """Whether a check is one of an import's limits on waits, which do not apply to a power loss."""
    imported = plan.scenario.imported
    return imported is not None and kind == _POWER_LOSS and check.id in imported.limits


def verdicts(plan: Plan, kind: str, checks: Sequence[PlannedCheck]) -> dict[str, str]:
    """An import only reports what a power loss takes, because Kafka acknowledges a write before it is on disk."""
    is_only_reported = plan.scenario.imported is not None and kind == _POWER_LOSS
    return {check.id: "any" for check in checks if is_only_reported and check.id == DURABLE}


def with_erased_storage(plan: Plan, steps: Sequence[Document]) -> list[Document]:
    """Return a case's steps, in which a node with ephemeral storage loses it when it crashes or restarts."""
    ephemeral = plan.scenario.imported.ephemeral if plan.scenario.imported else ()
    brokers, changed = first_brokers(plan), list[Document]()
    for step in steps:
        if "kill" in step:
            changed += erasing_crash(step, ephemeral)
        elif step.get("rolling-restart") in ("brokers", brokers) and not set(brokers).isdisjoint(ephemeral):
            changed += _erasing_roll(step, brokers, ephemeral)
        else:
            changed.append(step)
    return changed


def erasing_crash(step: Document, ephemeral: Collection[str]) -> list[Document]:
    """Return the steps that replace a `kill` of some named nodes."""
    victims = step["kill"] if isinstance(step["kill"], list) else [step["kill"]]
    erased = [name for name in victims if name in ephemeral]
    kept = [name for name in victims if name not in ephemeral]
    if not erased:
        return [step]
    if not kept:
        return [_without(step, "kill") | {"wipe": erased}]
    length = {"for": step["for"]} if "for" in step else {}
    return [step | {"kill": kept}, {"id": "erase", "after": step["id"], "wipe": erased, **length}]


def _erasing_roll(step: Document, brokers: Sequence[str], ephemeral: Collection[str]) -> Iterator[Document]:
    """Yield a step for each broker's turn, and one that erases its storage in the second half of its downtime."""
    half = f"{parse_duration_us(step['down']) // 2}us"
    turn = step
    for name, following in zip_longest(brokers, brokers[1:]):
        yield turn | {"rolling-restart": name}
        if name in ephemeral:
            yield {"id": f"erase-{name}", "after": f"{turn['id']} + {half}", "wipe": name, "for": half}
        turn = _without(step, "at") | {"id": f"{FAILURE_STEP}-{following}", "after": f"{turn['id']}.end"}


def _without(step: Document, key: str) -> Document:
    return {name: value for name, value in step.items() if name != key}
