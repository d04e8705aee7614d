"""A set of offsets stored as ranges, so that its size grows with the number of gaps, not of records."""

from __future__ import annotations

from bisect import bisect_left, bisect_right
from collections.abc import Iterable, Iterator

END_OF_LOG = 2**62
"""An offset beyond every record."""


class Ranges:
    """Iterating yields its disjoint ranges in order; `len` is the number of offsets."""

    __slots__ = ("_bounds",)

    def __init__(self, *spans: range) -> None:
        self._bounds: list[int] = []  # first, end, first, end, ...
        for span in spans:
            self.add(span.start, span.stop)

    @classmethod
    def of(cls, offsets: Iterable[int]) -> Ranges:
        """Build a set from individual offsets."""
        ranges = cls()
        for offset in offsets:
            ranges.add(offset, offset + 1)
        return ranges

    def add(self, first: int, end: int) -> None:
        """Add the offsets from `first` up to `end`, exclusive."""
        bounds = self._bounds
        if first >= end:
            return
        if bounds and bounds[-1] == first:
            bounds[-1] = end
            return
        left, right = bisect_left(bounds, first), bisect_right(bounds, end)
        bounds[left:right] = [first] * (1 - left % 2) + [end] * (1 - right % 2)

    def remove(self, first: int, end: int) -> None:
        """Remove the offsets from `first` up to `end`, exclusive."""
        if first < end:
            left, right = bisect_left(self._bounds, first), bisect_right(self._bounds, end)
            self._bounds[left:right] = [first] * (left % 2) + [end] * (right % 2)

    def within(self, first: int, end: int = END_OF_LOG) -> Ranges:
        """Return the offsets from `first` up to `end`, exclusive."""
        overlap = Ranges()
        if self._bounds and first < end:
            left, right = bisect_right(self._bounds, first), bisect_left(self._bounds, end)
            overlap._bounds = [first] * (left % 2) + self._bounds[left:right] + [end] * (right % 2)
        return overlap

    def below(self, end: int) -> Ranges:
        """Return the offsets below `end`."""
        return self.within(0, end)

    def next_from(self, offset: int) -> int | None:
        """Return the lowest offset that is at least `offset`, or None."""
        index = bisect_right(self._bounds, offset)
        if index % 2:
            return offset
        return self._bounds[index] if index < len(self._bounds) else None

    @property
    def first(self) -> int:
        """The lowest offset. The set must not be empty."""
        return self._bounds[0]

    @property
    def end(self) -> int:
        """The offset after the highest one, or 0."""
        return self._bounds[-1] if self._bounds else 0

    def __or__(self, other: Ranges) -> Ranges:
        union = Ranges()
        union._bounds = self._bounds.copy()
        if other._bounds:
            for span in other:
                union.add(span.start, span.stop)
        return union

    def __sub__(self, other: Ranges) -> Ranges:
        difference = Ranges()
        difference._bounds = self._bounds.copy()
        if self._bounds and other._bounds:
            for span in other.within(self.first, self.end):
                difference.remove(span.start, span.stop)
        return difference

    def __and__(self, other: Ranges) -> Ranges:
        return self - (self - other)

    def __contains__(self, offset: int) -> bool:
        return bisect_right(self._bounds, offset) % 2 == 1

    def __iter__(self) -> Iterator[range]:
        return map(range, self._bounds[::2], self._bounds[1::2])

    def __reversed__(self) -> Iterator[range]:
        bounds = self._bounds
        return (range(bounds[index - 1], bounds[index]) for index in range(len(bounds) - 1, 0, -2))

    def __len__(self) -> int:
        return sum(self._bounds[1::2]) - sum(self._bounds[::2])

    def __bool__(self) -> bool:
        return bool(self._bounds)

    def __repr__(self) -> str:
        return f"Ranges({', '.join(map(repr, self))})"
