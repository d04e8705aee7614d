"""A link while its account is being built, and the moment at which a wait is examined."""

from __future__ import annotations

from array import array
from bisect import bisect_right
from collections import defaultdict
from collections.abc import Callable, Iterable, Sequence
from operator import attrgetter
from typing import Any, Protocol, TypeVar

from msgspec import Struct
from msgspec.structs import replace

from fencepost.analysis.account.link import Config, Move
from fencepost.base.trace.events import Traced
from fencepost.base.trace.packed import PackedEvents

Events = Sequence[Traced[Any]]

time_of = attrgetter("time_us")
node_of = attrgetter("node")


class Reason(Struct, frozen=True):
    """An event, or what a record waits for. Most fields are those of `Link`.

    `detail` is a word or phrase that the sentence needs, such as an error's name. `causes` are the events that began
    and ended a wait. `meanwhile` are the record's other waits at the time, which end sooner.
    """

    kind: str
    subject: str = ""
    parties: tuple[str, ...] = ()
    partitions: tuple[str, ...] = ()
    configs: tuple[Config, ...] = ()
    detail: str = ""
    moves: tuple[Move, ...] = ()
    steps: tuple[str, ...] = ()
    evidence: tuple[Traced[Any], ...] = ()
    causes: tuple[Reason, ...] = ()
    meanwhile: tuple[Reason, ...] = ()

    @property
    def time_us(self) -> int:
        """When an event happened."""
        return self.evidence[0].time_us

    @property
    def statement(self) -> tuple[object, ...]:
        """What it says. Parts that say the same are one."""
        return self.kind, self.subject, self.parties, self.partitions, self.configs, self.detail

    def because(self, *causes: Iterable[Reason]) -> Reason:
        """Return it with further causes."""
        return replace(self, causes=(*self.causes, *(cause for some in causes for cause in some)))


class _Timed(Protocol):
    @property
    def time_us(self) -> int: ...


_Item = TypeVar("_Item", bound=_Timed)


class Now:
    """A time within a wait. Whatever was learned through it stays true until `until_us`.

    Each query moves `until_us` up to the time at which its result changes, so a wait is divided without sampling.
    """

    def __init__(self, time_us: int, until_us: int) -> None:
        self.time_us, self.until_us = time_us, until_us

    def is_before(self, time_us: int | None) -> bool:
        """Whether a time is still to come. None stands for never."""
        if time_us is not None and self.time_us < time_us:
            self.until_us = min(self.until_us, time_us)
        return time_us is None or self.time_us < time_us

    def is_within(self, start_us: int, end_us: int | None) -> bool:
        """Whether a period has begun, and has not ended."""
        return not self.is_before(start_us) and self.is_before(end_us)

    def last(self, series: Sequence[_Item]) -> _Item | None:
        """Return the latest item so far."""
        index = self._position(series)
        return series[index - 1] if index else None

    def past(self, series: Sequence[_Item], since_us: int = 0) -> Sequence[_Item]:
        """Return the items so far, from a time on."""
        return series[_count_by(series, since_us - 1) : self._position(series)]

    def next(self, series: Sequence[_Item], matches: Callable[[_Item], object] = bool) -> _Item | None:
        """Return the first item to come that matches. Hindsight shows which timer ended a wait."""
        later = (series[index] for index in range(self._position(series), len(series)))
        return next(filter(matches, later), None)

    def end_at_next(self, series: Sequence[_Item]) -> None:
        """Move `until_us` up to the next item, for a result that depends on the series without querying it."""
        self._position(series)

    def _position(self, series: Sequence[_Item]) -> int:
        index = _count_by(series, self.time_us)
        if index < len(series):
            self.is_before(series[index].time_us)
        return index


def last_by(series: Sequence[_Item], time_us: int) -> _Item | None:
    """Return the latest item up to a time."""
    count = _count_by(series, time_us)
    return series[count - 1] if count else None


def between(series: Sequence[_Item], start_us: int, end_us: int) -> Sequence[_Item]:
    """Return the items of a period, including both ends."""
    return series[_count_by(series, start_us - 1) : _count_by(series, end_us)]


def grouped(events: Events, key_of: Callable[[Traced[Any]], object]) -> dict[object, Events]:
    """Return some events by a key. Packed ones stay packed."""
    indexes: defaultdict[object, array[int]] = defaultdict(lambda: array("q"))
    for index, key in enumerate(_keys(events, key_of)):
        indexes[key].append(index)
    if isinstance(events, PackedEvents):
        return {key: events.subset(own) for key, own in indexes.items()}
    return {key: [events[index] for index in own] for key, own in indexes.items()}


def _keys(events: Events, key_of: Callable[[Traced[Any]], object]) -> Iterable[object]:
    if key_of is node_of and isinstance(events, PackedEvents):
        return events.nodes()  # without unpacking any
    return map(key_of, events)


def where(events: Events, matches: Callable[[Traced[Any]], object]) -> Events:
    """Return the events that match. Packed ones stay packed."""
    return grouped(events, lambda traced: bool(matches(traced))).get(True, ())


def _count_by(series: Sequence[_Timed], time_us: int) -> int:
    if type(series) is PackedEvents:  # isinstance is slow for an abstract base class
        return series.count_by(time_us)
    return bisect_right(series, time_us, key=time_of)
