"""Ways to shrink a scenario. Each yields documents that are simpler in one respect, the largest reduction first.

A candidate may be invalid, for example if a step waits for one that was removed; its trial then rejects it. Every
candidate is strictly smaller by some measure, so shrinking terminates.
"""

from __future__ import annotations

import copy
from collections.abc import Callable, Collection, Iterator
from typing import Any

from fencepost.base.units import US_PER_SECOND
from fencepost.lab.quantities import parse_duration_us, parse_rate_per_second
from fencepost.scenario.errors import ScenarioError
from fencepost.scenario.language.document import Document
from fencepost.scenario.language.keys.clients import MAX_RATE

Reduction = Callable[[Document], Iterator[Document]]

AFTER_LAST_STEP_S = 2
"""How many seconds a shortened run continues after its last step."""

DEFAULT_DURATION = "60s"
DEFAULT_RATE = "50/s"
STEP_DETAILS = ("apis", "direction", "jitter", "every", "grace", "note", "as", "optional")
SCENARIO_DETAILS = ("lesson", "observations", "variants", "only")
CLUSTER_DETAILS = ("network", "storage", "features", "legacy", "restarts", "capacity", "iteration-time")
"""The profile is not among them: its timeouts determine what a fault of a given length does."""


def fewer_steps(document: Document) -> Iterator[Document]:
    """Remove half of the steps, then quarters, and so on down to single steps."""
    yield from _shorter_lists(document, ("steps",))


def fewer_triggers(document: Document) -> Iterator[Document]:
    """Remove a step that others follow, and give them its trigger."""
    steps = document.get("steps", [])
    for number, step in enumerate(steps):
        rest = [*steps[:number], *steps[number + 1 :]]
        bypassing = [_bypassing(remaining, step) for remaining in rest]
        if bypassing != rest:
            yield _with(document, ("steps",), bypassing)


def _bypassing(step: Document, removed: Document) -> Document:
    before, delay_s = _trigger(step)
    if before != removed["id"]:
        return step
    before, earlier_s = _trigger(removed)
    delay = _duration(earlier_s + delay_s)
    timed = {} if "when" in step else {"at": delay}  # the language does not combine the two
    trigger = {"after": f"{before} + {delay}"} if before else timed
    return {"id": step["id"], **trigger, **{key: value for key, value in step.items() if key != "after"}}


def _trigger(step: Document) -> tuple[str, float]:
    """Return the step that this one follows, if any, and its delay in seconds."""
    before, _, delay = step.get("after", "").partition("+")
    return before.strip(), _seconds(delay.strip() or step.get("at", "0s"))


def fewer_checks(document: Document) -> Iterator[Document]:
    """Remove checks, in halves down to single checks."""
    yield from _shorter_lists(document, ("expect",))


def only_checks(failed: Collection[str]) -> Reduction:
    """Return the reduction that removes all checks but those that failed, which halving would reach in many trials."""

    def reduce(document: Document) -> Iterator[Document]:
        checks = document.get("expect", [])
        if (kept := [check for check in checks if check["id"] in failed]) != checks:
            yield _with(document, ("expect",), kept)

    return reduce


def fewer_clients(document: Document) -> Iterator[Document]:
    """Remove one client at a time."""
    yield from _without_keys(document, ("clients",), tuple(document.get("clients", {})))


def fewer_details(document: Document) -> Iterator[Document]:
    """Remove optional keys from the scenario, its cluster, its clients and its steps."""
    yield from _without_keys(document, (), SCENARIO_DETAILS)
    yield from _without_keys(document, ("cluster",), CLUSTER_DETAILS)
    yield from _without_keys(document, ("cluster", "config"), tuple(_at(document, ("cluster", "config")) or ()))
    for name in document.get("clients", {}):
        path = ("clients", name, "config")
        yield from _without_keys(document, path, tuple(_at(document, path) or ()))
    for number, _ in enumerate(document.get("steps", ())):
        yield from _without_keys(document, ("steps", number), STEP_DETAILS)


def fewer_nodes(document: Document) -> Iterator[Document]:
    """Remove controllers, then brokers, lowering replication factors to fit."""
    cluster = document.get("cluster", {})
    controllers = cluster.get("controllers", 3)
    if isinstance(controllers, int):
        yield from (_with(document, ("cluster", "controllers"), fewer) for fewer in range(1, controllers))
    brokers = cluster.get("brokers", 3)
    if isinstance(brokers, int):
        yield from (_with_brokers(document, fewer) for fewer in range(1, brokers))


def fewer_partitions(document: Document) -> Iterator[Document]:
    """Remove topics, and reduce the partition counts of the others."""
    topics = document.get("cluster", {}).get("topics", {})
    yield from _without_keys(document, ("cluster", "topics"), tuple(topics))
    for name, topic in topics.items():
        for smaller in _halvings(topic.get("partitions", 1)):
            yield _with(document, ("cluster", "topics", name, "partitions"), smaller)


def fewer_records(document: Document) -> Iterator[Document]:
    """Lower the producers' rates."""
    for name, client in document.get("clients", {}).items():
        if client.get("rate") == MAX_RATE:
            yield _with(document, ("clients", name, "rate"), DEFAULT_RATE)
        elif "consume" not in client:
            rate = round(parse_rate_per_second(client.get("rate", DEFAULT_RATE)))
            for smaller in _halvings(rate):
                yield _with(document, ("clients", name, "rate"), f"{smaller}/s")


def shorter(document: Document) -> Iterator[Document]:
    """End the run soon after its last timed step, or halfway there: triggered steps may need longer."""
    duration_s = _seconds(document.get("duration", DEFAULT_DURATION))
    ends_s = [_seconds(step["at"]) + _seconds(step.get("for", "0s")) for step in _timed(document)]
    needed_s = int(max(ends_s, default=0.0)) + AFTER_LAST_STEP_S
    for wanted_s in sorted({needed_s, (needed_s + int(duration_s)) // 2}):
        if wanted_s < duration_s:
            yield _with(document, ("duration",), f"{wanted_s}s")


def earlier_steps(document: Document) -> Iterator[Document]:
    """Move all timed steps earlier by the same amount."""
    first_s = min((_seconds(step["at"]) for step in _timed(document)), default=0.0)
    for moved_s in (int(first_s) - 1, int(first_s) // 2):
        if moved_s > 0:
            moved = copy.deepcopy(document)
            for step in _timed(moved):
                step["at"] = _duration(_seconds(step["at"]) - moved_s)
            yield moved


def shorter_faults(document: Document) -> Iterator[Document]:
    """Shorten each fault to 1 ms or to half its duration."""
    for number, step in enumerate(document.get("steps", ())):
        if "for" in step:
            lasts_ms = round(_seconds(step["for"]) * 1000)
            for smaller_ms in _halvings(lasts_ms):
                yield _with(document, ("steps", number, "for"), _duration(smaller_ms / 1000))


def rounder_times(document: Document) -> Iterator[Document]:
    """Round the steps' start times down to whole seconds."""
    for number, step in enumerate(document.get("steps", ())):
        if "at" in step and (begins_s := _seconds(step["at"])) != int(begins_s):
            yield _with(document, ("steps", number, "at"), f"{int(begins_s)}s")


REDUCTIONS: tuple[Reduction, ...] = (
    fewer_steps, fewer_triggers, fewer_checks, fewer_clients, fewer_nodes, fewer_partitions, shorter, earlier_steps,
    fewer_records, shorter_faults, fewer_details, rounder_times,
)  # fmt: skip
"""Reductions that make a run cheapest come first, so that the others are tried on cheap runs.

A client can be removed only after the checks that it makes possible.
"""


# --- edits ---------------------------------------------------------------------------------------------


def _at(document: Any, path: tuple[str | int, ...]) -> Any:
    for part in path:
        if isinstance(document, dict) and part not in document:
            return None
        document = document[part]
    return document


def _with(document: Document, path: tuple[str | int, ...], value: Any) -> Document:
    changed = copy.deepcopy(document)
    place: Any = changed
    for part in path[:-1]:
        place = place.setdefault(part, {}) if isinstance(place, dict) else place[part]
    place[path[-1]] = value
    return changed


def _without_keys(document: Document, path: tuple[str | int, ...], keys: tuple[str, ...]) -> Iterator[Document]:
    for key in keys:
        if key in (_at(document, path) or ()):
            changed = copy.deepcopy(document)
            del _at(changed, path)[key]
            yield changed


def _shorter_lists(document: Document, path: tuple[str, ...]) -> Iterator[Document]:
    items = _at(document, path) or []
    size = len(items)
    while size > 0:
        for start in range(0, len(items), size):
            yield _with(document, path, items[:start] + items[start + size :])
        size //= 2


def _with_brokers(document: Document, brokers: int) -> Document:
    changed = _with(document, ("cluster", "brokers"), brokers)
    for topic in changed["cluster"].get("topics", {}).values():
        if topic.get("replication-factor", 1) > brokers:
            topic["replication-factor"] = brokers
    return changed


def _halvings(number: int) -> tuple[int, ...]:
    """Return the smaller values to try for a number: 1 and half of it."""
    return tuple(sorted({smaller for smaller in (1, number // 2) if 0 < smaller < number}))


def _timed(document: Document) -> list[Document]:
    return [step for step in document.get("steps", ()) if "at" in step]


def _seconds(duration: str) -> float:
    try:
        return parse_duration_us(duration) / US_PER_SECOND
    except ValueError as error:
        raise ScenarioError([f"{duration!r} is not a duration: {error}"]) from error


def _duration(seconds: float) -> str:
    milliseconds = round(seconds * 1000)
    return f"{milliseconds // 1000}s" if milliseconds % 1000 == 0 else f"{milliseconds}ms"
