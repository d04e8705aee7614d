"""Callbacks for delayed produce and fetch requests (Kafka: `DelayedOperationPurgatory`). Callers own timeouts."""

from __future__ import annotations

from collections.abc import Callable, Sequence
from heapq import heappop, heappush

from msgspec import Struct

from fencepost.base.errors import NO_ERROR, ErrorCode
from fencepost.base.ids import TopicPartition


class Waiter(Struct, eq=False):
    """A callback that waits for an offset. It is invoked once, unless it is cancelled first."""

    _callback: Callable[[ErrorCode], None] | None

    @property
    def is_waiting(self) -> bool:
        """Whether the waiter is neither completed nor cancelled."""
        return self._callback is not None

    def cancel(self) -> None:
        """Drop the callback. Does nothing after completion."""
        self._callback = None

    def call(self, error: ErrorCode) -> None:
        """Invoke the callback, at most once."""
        callback, self._callback = self._callback, None
        if callback is not None:
            callback(error)


class CommitWaiters:
    """Waiters for the high watermark, completed in offset order."""

    def __init__(self) -> None:
        self._heap: list[tuple[int, int, Waiter]] = []
        self._count = 0

    def __len__(self) -> int:
        return sum(1 for _, _, waiter in self._heap if waiter.is_waiting)

    def add(self, required_offset: int, callback: Callable[[ErrorCode], None]) -> Waiter:
        """Invoke `callback` with NONE once the high watermark reaches `required_offset`."""
        waiter = Waiter(callback)
        heappush(self._heap, (required_offset, self._count, waiter))  # the count breaks ties in arrival order
        self._count += 1
        return waiter

    def committed(self, high_watermark: int) -> None:
        """Complete the waiters whose offset is at most `high_watermark`."""
        heap = self._heap
        while heap and heap[0][0] <= high_watermark:
            heappop(heap)[2].call(NO_ERROR)

    def fail(self, error: ErrorCode) -> None:
        """Fail all waiters with `error`."""
        waiting, self._heap = self._heap, []
        for _, _, waiter in sorted(waiting, key=lambda entry: entry[:2]):
            waiter.call(error)


_Callbacks = dict[TopicPartition, dict[int, Callable[[], None]]]
"""The callbacks of each watched partition, by the number of their watch."""


class PartitionWatch(Struct, eq=False):
    """A subscription to changes of some partitions, active until cancelled."""

    _by_partition: _Callbacks
    _number: int
    _partitions: tuple[TopicPartition, ...]

    def cancel(self) -> None:
        """Unsubscribe. Safe to call more than once."""
        for partition in self._partitions:
            watching = self._by_partition.get(partition)
            if watching is not None and watching.pop(self._number, None) is not None and not watching:
                del self._by_partition[partition]
        self._partitions = ()


class Watches:
    """Watches by partition; a partition that does not exist yet may be watched."""

    def __init__(self) -> None:
        self._by_partition: _Callbacks = {}
        self._next_number = 0

    def add(self, partitions: Sequence[TopicPartition], on_change: Callable[[], None]) -> PartitionWatch:
        """Call `on_change` whenever any of the partitions changes."""
        number, self._next_number = self._next_number, self._next_number + 1
        for partition in partitions:
            self._by_partition.setdefault(partition, {})[number] = on_change
        return PartitionWatch(self._by_partition, number, tuple(partitions))

    def notify(self, partition: TopicPartition) -> None:
        """Invoke the partition's watches in registration order."""
        watching = self._by_partition.get(partition)
        if watching:
            for on_change in tuple(watching.values()):  # a callback may cancel its watch
                on_change()
