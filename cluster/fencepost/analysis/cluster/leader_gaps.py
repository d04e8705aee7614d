"""The periods in which partitions had no leader."""

from __future__ import annotations

from msgspec import Struct

from fencepost.base.ids import TopicPartition, is_internal_topic


class LeaderGap(Struct):
    """A period in which a partition had no running leader. `end_us` is negative while it is ongoing."""

    partition: TopicPartition
    begin_us: int
    end_us: int = -1


class LeaderGaps:
    """All leaderless periods so far, in order of start time."""

    def __init__(self) -> None:
        self.gaps: list[LeaderGap] = []
        self._open: dict[TopicPartition, LeaderGap] = {}
        self._counted_from_us = 0

    def count_from(self, time_us: int) -> None:
        """Ignore the time before `time_us`, because a starting cluster has no leaders yet."""
        self._counted_from_us = time_us

    def look(self, partition: TopicPartition, now_us: int, *, is_led: bool) -> None:
        """Record whether a partition currently has a leader."""
        gap = self._open.get(partition)
        if gap is None and not is_led:
            gap = self._open[partition] = LeaderGap(partition, now_us)
            self.gaps.append(gap)
        elif gap is not None and is_led:
            del self._open[partition]
            gap.end_us = now_us

    def total_us(self, until_us: int) -> int:
        """Return the microseconds in which any non-internal partition had no leader. Overlapping periods count once."""
        total, counted_us = 0, self._counted_from_us
        for gap in self.gaps:
            if not is_internal_topic(gap.partition.topic):  # those reach clients as coordinator errors
                end_us = until_us if gap.end_us < 0 else min(gap.end_us, until_us)
                total += max(0, end_us - max(gap.begin_us, counted_us))
                counted_us = max(counted_us, end_us)
        return total
