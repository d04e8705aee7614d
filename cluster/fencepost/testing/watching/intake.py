"""Validate the events that clients report about themselves, before they enter the trace."""

from __future__ import annotations

import re
from collections.abc import Iterator, Mapping, Sequence
from typing import Any, TypeVar

import msgspec

from fencepost.base.plain_text import shown
from fencepost.base.trace import histories
from fencepost.base.trace.event import TraceEvent
from fencepost.lab.errors import USAGE, LabError

_E = TypeVar("_E", bound=TraceEvent)

_COMMON = (histories.CallFailed, histories.ClientClosed)
EVENTS: Mapping[str, Sequence[type[TraceEvent]]] = {
    "producer": (
        histories.SendCalled,
        histories.SendQueued,
        histories.SendEnded,
        histories.SendRepeated,
        histories.ReportsServed,
        histories.TransactionBegan,
        histories.OffsetsSent,
        histories.TransactionFinished,
        *_COMMON,
    ),
    "consumer": (
        histories.AssignmentChanged,
        histories.RecordsPolled,
        histories.SeekCalled,
        histories.CommitEnded,
        *_COMMON,
    ),
}
"""The events of each role."""

_CHOICES: Mapping[tuple[type[TraceEvent], str], Sequence[str]] = {
    (histories.ClientOpened, "role"): tuple(EVENTS),
    (histories.SendEnded, "outcome"): ("acknowledged", "failed", "unknown"),
    (histories.TransactionFinished, "outcome"): ("committed", "aborted", "unknown"),
}
_INSTANCE = re.compile(r"[\w.-]{1,200}#[\w.-]{1,50}")  # no node has a `#` in its name
_PARTITION = re.compile(r".+-[0-9]{1,10}")
_NUMBERS = range(-(2**63), 2**63)


class Intake:
    """Begins each instance's history once in every test, because a check reads no event from before the mark."""

    def __init__(self) -> None:
        self._begun: set[str] = set()
        self.marked_us = 0

    def mark(self, now_us: int) -> None:
        """Begin a new test."""
        self.marked_us = now_us
        self._begun.clear()

    def accept(
        self, instances: Mapping[str, Mapping[str, Any]], rows: Sequence[Mapping[str, Any]]
    ) -> Iterator[tuple[str, TraceEvent]]:
        """Yield the node and the event for the trace. Raises LabError (usage) first if any row is invalid."""
        try:
            opened = {name: _opening(name, keys) for name, keys in instances.items()}
            events = [_event(row, opened) for row in rows]
        except ValueError as error:
            remedy = "No event of this request was recorded. The HTTP reference lists the events and their fields."
            raise LabError(f"Invalid history: {error}.", remedy, USAGE) from None
        for name, event in events:
            yield from ((name, accepted) for accepted in self.with_opening(name, opened[name], event))

    def with_opening(self, name: str, opened: histories.ClientOpened, event: TraceEvent) -> Sequence[TraceEvent]:
        """Return an event of an instance, preceded by `opened` if it is the instance's first in this test."""
        if name in self._begun:
            return (event,)
        self._begun.add(name)
        return opened, event


def _opening(name: str, keys: Mapping[str, Any]) -> histories.ClientOpened:
    if not _INSTANCE.fullmatch(name):
        raise ValueError(f"an instance has a name such as shop#1, not {shown(name)}")
    if keys.get("host"):
        raise ValueError("host is only for simulated clients")
    return _converted(keys, histories.ClientOpened)


def _event(row: Mapping[str, Any], opened: Mapping[str, histories.ClientOpened]) -> tuple[str, TraceEvent]:
    keys = dict(row)
    name, kind = str(keys.pop("instance", None)), str(keys.get("kind"))
    if name not in opened:
        raise ValueError(f"the instance of an event is {shown(name)}, which is not in instances")
    role = opened[name].role
    kinds = {event_type.kind: event_type for event_type in EVENTS[role]}
    if kind not in kinds:
        raise ValueError(f"the kind of a {role}'s event is one of {', '.join(kinds)}, not {shown(kind)}")
    if kinds[kind] is histories.RecordsPolled and isinstance(offsets := keys.get("offsets"), list):
        keys = {"timestamps": [-1] * len(offsets), "checksums": [-1] * len(offsets), **keys}
    event = _converted(keys, kinds[kind])
    if isinstance(event, histories.RecordsPolled) and min(event.offsets, default=-1) < 0:
        raise ValueError("RecordsPolled needs at least one offset, and none may be negative")
    return name, event


def _converted(keys: Mapping[str, Any], kind: type[_E]) -> _E:
    if unknown := keys.keys() - {"kind", *kind.__struct_fields__}:
        raise ValueError(f"{kind.kind} has no field {shown(min(unknown))}")
    try:
        event = msgspec.convert(keys, kind)
    except msgspec.ValidationError as error:
        raise ValueError(f"{kind.kind}: {error}") from None
    validate(event)
    return event


def validate(event: TraceEvent) -> None:
    """Raise ValueError for values that the types of an event's fields do not rule out."""
    fields = msgspec.structs.asdict(event)
    if len({len(value) for value in fields.values() if isinstance(value, tuple)}) > 1:
        raise ValueError(f"the lists of {event.kind} must have the same length")
    for name, value in fields.items():
        if (choices := _CHOICES.get((type(event), name))) and value not in choices:
            raise ValueError(f"the {name} of {event.kind} is one of {', '.join(choices)}")
        if name == "partitions" and not all(map(_PARTITION.fullmatch, value)):
            raise ValueError(f"the partitions of {event.kind} have names such as orders-0")
        items = value if isinstance(value, tuple) else [value]
        if any(type(item) is int and item not in _NUMBERS for item in items):
            raise ValueError(f"{name} of {event.kind} must fit into 64 bits")
