"""Counts partitions by a value, so that a query about all of them reads only those that have changed.

A failover has several events for each partition, and a check is evaluated after each event. Reading every partition
each time would make its cost quadratic. `updates.outdating` says which partitions each kind of event can change.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Callable, Collection, Hashable, Iterable, Mapping
from typing import Any, TypeVar

from fencepost.base.ids import TopicPartition

_Value = TypeVar("_Value", bound=Hashable)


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

    def outdate(self, key: TopicPartition) -> None:
        """Read one partition again when it is next counted."""
        for tally in self.by_name.values():
            tally.outdated.add(key)

    def outdate_all(self) -> None:
        """Read every partition again. Call this after changing the state other than by an event."""
        self.by_name.clear()


def total(counts: Mapping[int, int]) -> int:
    """Return the sum of the values of all partitions."""
    return sum(value * count for value, count in counts.items())
