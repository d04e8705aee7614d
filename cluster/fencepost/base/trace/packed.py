"""Events in the order of time, for the kinds of which a run has one for each record or request."""

from __future__ import annotations

import pickle
import zlib
from array import array
from bisect import bisect_right
from collections.abc import Iterable, Iterator, Sequence
from functools import lru_cache
from itertools import pairwise
from typing import Any, overload

from msgspec.structs import astuple

from fencepost.base.trace.event import Traced, event_class

_PAGE_SIZE = 256
_OPEN_PAGES_MAX = 32

_Row = tuple[str, str, tuple[Any, ...]]
"""An event's node, kind and fields."""


def _page_of(rows: list[_Row]) -> bytes:
    return zlib.compress(pickle.dumps(rows), level=1)


@lru_cache(_OPEN_PAGES_MAX)
def _rows_of(page: bytes) -> list[_Row]:
    return list(pickle.loads(zlib.decompress(page)))


class PackedEvents(Sequence[Traced[Any]]):
    """A sequence that keeps its events in compressed pages, in about a tenth of the memory of a list.

    Reading an event returns an equal object, not the same one. Slices and subsets share the pages and the times.
    """

    def __init__(self, pages: list[bytes], positions: array[int], times_us: array[int]) -> None:
        self._pages, self._positions = pages, positions
        self._times_us = times_us  # by position, so that a search need not unpack any event

    @classmethod
    def of(cls, events: Iterable[Traced]) -> PackedEvents:
        """Pack some events, sorted by time. Those with equal times keep their order."""
        pages, times_us = [], array("q")
        rows: list[_Row] = []
        for traced in events:
            times_us.append(traced.time_us)
            rows.append((traced.node, traced.event.kind, astuple(traced.event)))
            if len(rows) == _PAGE_SIZE:
                pages.append(_page_of(rows))
                rows = []
        packed = cls([*pages, _page_of(rows)], array("I", range(len(times_us))), times_us)
        is_sorted = all(earlier <= later for earlier, later in pairwise(times_us))
        return packed if is_sorted else packed.subset(sorted(range(len(packed)), key=times_us.__getitem__))

    def subset(self, indexes: Sequence[int]) -> PackedEvents:
        """Return the events at some indexes, which must be in the order of time."""
        return PackedEvents(self._pages, array("I", map(self._positions.__getitem__, indexes)), self._times_us)

    def count_by(self, time_us: int) -> int:
        """Return the number of events up to a time."""
        return bisect_right(self._positions, time_us, key=self._times_us.__getitem__)

    def __len__(self) -> int:
        return len(self._positions)

    def __iter__(self) -> Iterator[Traced[Any]]:
        return map(self._unpack, self._positions)

    @overload
    def __getitem__(self, index: int) -> Traced[Any]: ...

    @overload
    def __getitem__(self, index: slice) -> PackedEvents: ...

    def __getitem__(self, index: int | slice) -> Traced[Any] | PackedEvents:
        if isinstance(index, slice):
            return PackedEvents(self._pages, self._positions[index], self._times_us)
        return self._unpack(self._positions[index])

    def _unpack(self, position: int) -> Traced[Any]:
        page, row = divmod(position, _PAGE_SIZE)
        node, kind, fields = _rows_of(self._pages[page])[row]
        return Traced(self._times_us[position], node, event_class(kind)(*fields))
