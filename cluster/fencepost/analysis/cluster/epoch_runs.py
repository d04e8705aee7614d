"""A log as ranges of leader epochs, which is enough to compare the records of two logs.

Only one leader appends in each epoch, so an offset and an epoch identify a record (KIP-101). A log with millions of
records needs only a few ranges, called runs here.
"""

from __future__ import annotations

from bisect import bisect_right
from collections.abc import Iterable, Iterator

from fencepost.analysis.cluster.ranges import Ranges

UNKNOWN_EPOCH = -2
"""The epoch of a record that no node has reported. It does not count as a difference between logs."""


class EpochRuns:
    """The leader epoch at each offset from `start` to `end` (exclusive). Epochs below `start` are unknown."""

    __slots__ = ("end", "epochs", "start", "starts")

    def __init__(self, start: int = 0) -> None:
        self.start = start
        self.end = start
        self.starts: list[int] = []
        self.epochs: list[int] = []

    def copy(self) -> EpochRuns:
        other = EpochRuns(self.start)
        other.end, other.starts, other.epochs = self.end, self.starts.copy(), self.epochs.copy()
        return other

    def append(self, base_offset: int, last_offset: int, epoch: int) -> None:
        """Append records of one epoch. If they do not start at `end`, the earlier ranges are discarded."""
        if base_offset != self.end:
            self.restart(base_offset)
        if not self.epochs or self.epochs[-1] != epoch:
            self.starts.append(base_offset)
            self.epochs.append(epoch)
        self.end = last_offset + 1

    def restart(self, offset: int) -> None:
        """Discard all ranges and continue at `offset`."""
        self.start = self.end = offset
        self.starts.clear()
        self.epochs.clear()

    def truncate(self, end: int) -> None:
        """Remove the records from `end` on."""
        if end >= self.end:
            return
        self.end = max(end, 0)
        while self.starts and self.starts[-1] >= self.end:
            self.starts.pop()
            self.epochs.pop()
        self.start = min(self.start, self.end)

    def forget_below(self, offset: int) -> None:
        """Advance the log start offset to `offset`."""
        if offset >= self.end:
            self.restart(offset)
            return
        gone = bisect_right(self.starts, offset) - 1
        if offset > self.start:
            del self.starts[:gone], self.epochs[:gone]
            self.start = self.starts[0] = offset

    def epoch_at(self, offset: int) -> int:
        """Return the epoch of the record at an offset, or UNKNOWN_EPOCH outside the known range."""
        if not self.start <= offset < self.end:
            return UNKNOWN_EPOCH
        if offset >= self.starts[-1]:
            return self.epochs[-1]
        return self.epochs[bisect_right(self.starts, offset) - 1]

    def runs(self) -> list[tuple[int, int, int]]:
        """All runs, each as its first offset, its end and its epoch."""
        ends = [*self.starts[1:], self.end]
        return list(zip(self.starts, ends, self.epochs, strict=False))  # an empty log has an end offset but no runs

    def lacks(self, epoch: int, offsets: Ranges) -> Ranges:
        """Return the given offsets of an epoch that this log lacks. Offsets below its start do not count."""
        held = Ranges(*(range(first, end) for first, end, own in self.runs() if own == epoch))
        return offsets.within(self.start) - held

    def first_difference(self, other: EpochRuns, end: int, *, since: int = 0) -> int | None:
        """Return the lowest offset in [`since`, `end`) at which both logs are known and differ, or None."""
        offset = max(self.start, other.start, since)
        end = min(end, self.end, other.end)
        while offset < end:
            (epoch, run_end), (other_epoch, other_end) = self._run_at(offset), other._run_at(offset)
            if epoch != other_epoch:
                return offset
            offset = min(run_end, other_end)
        return None

    def matching_end(self, other: EpochRuns, end: int, *, since: int = 0) -> int:
        """Return the lowest offset from `since` on that this log lacks or has differently, or at most `end`."""
        different = self.first_difference(other, end, since=since)
        return min(self.end, end) if different is None else different

    def _run_at(self, offset: int) -> tuple[int, int]:
        """Return the epoch and the end of the run that has an offset, which must be in the known range."""
        if offset >= self.starts[-1]:
            return self.epochs[-1], self.end
        place = bisect_right(self.starts, offset)
        return self.epochs[place - 1], self.starts[place]

    def extend_from(self, other: EpochRuns, end: int) -> None:
        """Append the runs of `other` from this log's end up to `end`."""
        if other.start > self.end:
            self.restart(other.start)
        end = min(end, other.end)
        while self.end < end:
            epoch, run_end = other._run_at(self.end)
            self.append(self.end, min(run_end, end) - 1, epoch)


def holdings(
    epoch: int, offsets: Ranges, later_logs: Iterable[EpochRuns], held: Ranges | None = None
) -> Iterator[Ranges]:
    """Yield some records of a leader epoch, and then those of them that the log of each later leader has.

    This is the definition of loss: an acknowledged record is lost if the last leader does not have it. A log has no
    information about the offsets below its start, so for those the previous log decides.

    `held` continues an earlier call: it is what the log before `later_logs` has of the records.
    """
    if held is None:
        held = offsets
    yield held
    for log in later_logs:
        held = held.below(log.start) | (offsets.within(log.start) - log.lacks(epoch, offsets))
        yield held
