"""Selects events of some kinds from a trace without visiting the others."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterable, Iterator
from itertools import compress, count
from operator import attrgetter

from fencepost.base.trace.event import Traced, TraceEvent


class Trace(list[Traced]):
    """A list of events that is only appended to, with an index of their kinds: one byte for each event."""

    def __init__(self) -> None:
        super().__init__()
        self._codes: dict[type, int] = defaultdict(count().__next__)
        self._index = bytearray()

    def mask(self, kinds: Iterable[type[TraceEvent]]) -> bytearray:
        """Return a byte for each event, which is 1 if the event is of one of the kinds."""
        added = map(attrgetter("event"), self[len(self._index) :])
        self._index.extend(map(self._codes.__getitem__, map(type, added)))
        table = bytearray(256)
        for kind in kinds:
            table[self._codes[kind]] = 1
        return self._index.translate(table)

    def __reduce__(self) -> tuple[object, ...]:
        return Trace, (), None, iter(self)  # a copy builds its own index


def select(trace: Iterable[Traced], *kinds: type[TraceEvent]) -> Iterator[Traced]:
    """Return the events of some kinds, in order."""
    if isinstance(trace, Trace):
        return compress(trace, trace.mask(kinds).rstrip(b"\0"))
    return (traced for traced in trace if type(traced.event) in kinds)
