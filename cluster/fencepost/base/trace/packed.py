"""Events in the order of time, for the kinds of which a run has one for each record or request."""

from __future__ import annotations

import pickle
import zlib
from array import array
from bisect import bisect_right
from collections import defaultdict
from collections.abc import Callable, Iterable, Iterator, Sequence
from functools import lru_cache
from itertools import islice, pairwise, starmap
from operator import le
from typing import Any, overload

from msgspec.structs import astuple

from fencepost.base.trace.event import Traced, TraceEvent

_PAGE_SIZE = 256
_OPEN_PAGES_MAX = 32


def _page_of(events: list[TraceEvent]) -> bytes:
    columns = list(map(type, events)), list(map(astuple, events))
    return zlib.compress(pickle.dumps(columns), level=1)


@lru_cache(_OPEN_PAGES_MAX)
def _events_of(page: bytes) -> list[TraceEvent]:
    columns = pickle.loads(zlib.decompress(page))
    return [kind(*fields) for kind, fields in zip(*columns, strict=True)]


class PackedEvents(Sequence[Traced[Any]]):
    """A sequence that keeps its events in compressed pages, in about a tenth of the memory of a list.

    Reading an event returns an equal object, not the same one. Slices and subsets share the pages, times and nodes.
    """

    def __init__(self, pages: list[bytes], positions: array[int], times_us: array[int], nodes: list[str]) -> None:
        self._pages, self._positions = pages, positions
        self._times_us, self._nodes = times_us, nodes  # by position, so that a search need not unpack any event

    @classmethod
    def of(cls, events: Iterable[Traced]) -> PackedEvents:
        """Pack some events, sorted by time. Those with equal times keep their order."""
        pages: list[bytes] = []
        nodes: list[str] = []
        times_us, remaining = array("q"), iter(events)
        while page := list(islice(remaining, _PAGE_SIZE)):
            times_us.extend([traced.time_us for traced in page])
            nodes += [traced.node for traced in page]
            pages.append(_page_of([traced.event for traced in page]))
        packed = cls(pages, array("I", range(len(times_us))), times_us, nodes)
        is_sorted = all(starmap(le, pairwise(times_us)))
        return packed if is_sorted else packed.subset(sorted(range(len(packed)), key=times_us.__getitem__))

    def subset(self, indexes: Sequence[int]) -> PackedEvents:
        """Return the events at some indexes, which must be in the order of time."""
        positions = array("I", map(self._positions.__getitem__, indexes))
        return PackedEvents(self._pages, positions, self._times_us, self._nodes)

    def split(self, key_of: Callable[[Traced[Any]], object]) -> dict[object, PackedEvents]:
        """Return the events by a key, each group in pages of its own. To read a subset unpacks the others too."""
        packers: defaultdict[object, _Packer] = defaultdict(_Packer)
        for traced in self:
            packers[key_of(traced)].add(traced)
        return {key: packer.finish() for key, packer in packers.items()}

    def nodes(self) -> Iterator[str]:
        """Return the node of each event."""
        return map(self._nodes.__getitem__, self._positions)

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
            return PackedEvents(self._pages, self._positions[index], self._times_us, self._nodes)
        return self._unpack(self._positions[index])

    def _unpack(self, position: int) -> Traced[Any]:
        page = _events_of(self._pages[position // _PAGE_SIZE])
        return Traced(self._times_us[position], self._nodes[position], page[position % _PAGE_SIZE])


class _Packer:
    """Packs events that are added in the order of time."""

    def __init__(self) -> None:
        self._pages: list[bytes] = []
        self._unpacked: list[TraceEvent] = []
        self._times_us = array("q")
        self._nodes: list[str] = []

    def add(self, traced: Traced) -> None:
        self._times_us.append(traced.time_us)
        self._nodes.append(traced.node)
        self._unpacked.append(traced.event)
        if len(self._unpacked) == _PAGE_SIZE:
            self._pages.append(_page_of(self._unpacked))
            self._unpacked = []

    def finish(self) -> PackedEvents:
        pages = [*self._pages, _page_of(self._unpacked)]
        return PackedEvents(pages, array("I", range(len(self._nodes))), self._times_us, self._nodes)
