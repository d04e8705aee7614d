"""The transactions that hold back one partition's last stable offset."""

from __future__ import annotations

from bisect import insort
from collections import deque
from dataclasses import dataclass

_REOPENED_MAX = 1000
"""The ended transactions per partition that are kept in case a new leader lacks their markers."""


@dataclass(slots=True, eq=False)
class OpenTransaction:
    """A transaction from its first record until its marker is committed."""

    producer_id: int
    first_offset: int
    began_us: int
    marker_offset: int | None = None
    client: str = ""
    acked: int = 0
    """The records that were acknowledged to `client` since the last mark, and that an abort would withdraw."""
    is_prepared: bool = False
    """Whether a coordinator has begun to commit the transaction."""


class OpenTransactions:
    """Follows the log of the partition's newest leader."""

    def __init__(self) -> None:
        self.unstable: list[OpenTransaction] = []
        """In order of their first offsets."""
        self.dropped: dict[int, OpenTransaction] = {}
        """By producer ID: open transactions of which a new leader has no record. They may still be aborted."""
        self._stable: deque[OpenTransaction] = deque(maxlen=_REOPENED_MAX)

    def appended(self, producer_id: int, offset: int, now_us: int) -> None:
        """Record a transactional batch."""
        if self.of(producer_id) is None:
            self._add(OpenTransaction(producer_id, offset, now_us))

    def prepared(self, producer_id: int) -> None:
        """Record a coordinator's decision to commit, which precedes the markers."""
        for transaction in filter(None, (self.dropped.get(producer_id), self.of(producer_id))):
            transaction.is_prepared = True

    def ended(self, producer_id: int, marker_offset: int, *, is_commit: bool) -> list[OpenTransaction]:
        """Record a commit or abort marker. Return the transactions that it aborts."""
        transaction, dropped = self.of(producer_id), self.dropped.get(producer_id)
        if dropped is not None and (dropped.is_prepared or not is_commit):  # or else the marker is of an earlier one
            del self.dropped[producer_id]
        if transaction is not None:
            transaction.marker_offset, transaction.is_prepared = marker_offset, False
            if is_commit:
                transaction.acked = 0
        return [] if is_commit else list(filter(None, (dropped, transaction)))

    def restarted(self, producer_id: int) -> list[OpenTransaction]:
        """Record that a producer has started over. Return its dropped transaction, if it has abandoned one."""
        dropped = self.dropped.pop(producer_id, None)
        return [] if dropped is None or dropped.is_prepared else [dropped]

    def committed(self, high_watermark: int) -> None:
        """Remove the transactions whose markers are below the high watermark."""
        stable = [one for one in self.unstable if one.marker_offset is not None and one.marker_offset < high_watermark]
        self.unstable = [one for one in self.unstable if one not in stable]
        self._stable += sorted(stable, key=lambda one: one.marker_offset or 0)

    def truncated(self, log_end_offset: int) -> None:
        """Roll back the transactions and markers that the new leader's log lacks."""
        while self._stable and (self._stable[-1].marker_offset or 0) >= log_end_offset:
            self._add(self._stable.pop())
        dropped = (one for one in self.unstable if one.first_offset >= log_end_offset and one.marker_offset is None)
        self.dropped |= {one.producer_id: one for one in dropped}
        self.unstable = [one for one in self.unstable if one.first_offset < log_end_offset]
        for transaction in self.unstable:
            if transaction.marker_offset is not None and transaction.marker_offset >= log_end_offset:
                transaction.marker_offset = None

    def mark(self) -> None:
        """Discard the acknowledgements of an earlier test."""
        self.dropped = {}
        for transaction in self.unstable:
            transaction.acked = 0

    def of(self, producer_id: int) -> OpenTransaction | None:
        """Return a producer's transaction that has no marker yet."""
        return next(
            (one for one in self.unstable if one.producer_id == producer_id and one.marker_offset is None), None
        )

    def _add(self, transaction: OpenTransaction) -> None:
        insort(self.unstable, transaction, key=lambda one: one.first_offset)
