"""Counts partitions by a value, so that a query about all of them reads only those that have changed.

A failover has several events for each partition, and a check is evaluated after each event. Reading every partition
each time would make its cost quadratic. `updates.outdating` says which partitions each kind of event can change.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Callable, Collection, Hashable, Iterable, Mapping
from typing import Any, NamedTuple, TypeVar

from fencepost.base.ids import TopicPartition

_Value = TypeVar("_Value", bound=Hashable)
_Result = TypeVar("_Result")


class PartitionValues(NamedTuple):
    """A number for each of some partitions, or None. See `PartitionTallies.count` for the fields."""

    read: Callable[[TopicPartition], int | None]
    keys: Collection[TopicPartition]
    all_keys: Callable[[], Iterable[TopicPartition]] | None = None
    version: Hashable = None

    def partitions(self) -> Iterable[TopicPartition]:
        """Return all partitions that may have a number."""
        return self.all_keys() if self.all_keys else self.keys


class _Tally:
    def __init__(self, values: dict[TopicPartition, Any], version: Hashable) -> None:
        self.values = values
        self.version = version
        self.counts = Counter(values.values())
        self.outdated: set[TopicPartition] = set()

    def put(self, key: TopicPartition, value: Hashable) -> None:
        if key in self.values:
            previous = self.values[key]
            self.counts[previous] -= 1
            if not self.counts[previous]:
                del self.counts[previous]
        self.values[key] = value
        self.counts[value] += 1


class PartitionTallies:
    """The tallies that were read since the last event that could change any partition."""

    def __init__(self) -> None:
        self.by_name: dict[Hashable, _Tally] = {}
        self._remembered: dict[Hashable, Any] = {}

    def __reduce__(self) -> tuple[type[PartitionTallies], tuple[()]]:
        """A copy starts empty, because names can be functions."""
        return PartitionTallies, ()

    def count(
        self,
        name: Hashable,
        read: Callable[[TopicPartition], _Value],
        keys: Collection[TopicPartition],
        *,
        all_keys: Callable[[], Iterable[TopicPartition]] | None = None,
        version: Hashable = None,
    ) -> Mapping[_Value, int]:
        """Return how many of `keys` have each value of `read`. The result is valid until the next event.

        `read` must not depend on the time, on another partition, or on what `updates.outdating` ignores.
        `all_keys` lists a superset of `keys` to count instead. Everything is read again when `version` changes.
        """
        tally = self.by_name.get(name)
        if tally is None or tally.version != version:
            values = {key: read(key) for key in (all_keys() if all_keys else keys)}
            tally = self.by_name[name] = _Tally(values, version)
        for key in tally.outdated:
            if key in keys or key in tally.values:
                tally.put(key, read(key))
        tally.outdated.clear()
        return tally.counts

    def numbers(self, name: Hashable, values: PartitionValues) -> Mapping[int, int]:
        """Like `count`, without the partitions that have no number."""
        counts = self.count(name, values.read, values.keys, all_keys=values.all_keys, version=values.version)
        return {number: count for number, count in counts.items() if number is not None}

    def remember(self, name: Hashable, compute: Callable[[], _Result]) -> _Result:
        """Cache a result that no event about a single partition changes."""
        if name not in self._remembered:
            self._remembered[name] = compute()
        result: _Result = self._remembered[name]
        return result

    def outdate(self, key: TopicPartition) -> None:
        """Read one partition again when it is next counted."""
        for tally in self.by_name.values():
            tally.outdated.add(key)

    def outdate_all(self) -> None:
        """Read every partition again. Call this after changing the state other than by an event."""
        self.by_name.clear()
        self._remembered.clear()


def total(counts: Mapping[int, int]) -> int:
    """Return the sum of the values of all partitions."""
    return sum(value * count for value, count in counts.items())
