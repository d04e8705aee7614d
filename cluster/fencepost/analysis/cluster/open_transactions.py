"""The transactions that hold back one partition's last stable offset."""

from __future__ import annotations

from bisect import insort
from collections import deque

from msgspec import Struct

_REOPENED_MAX = 1000
"""The ended transactions per partition that are kept in case a new leader lacks their markers."""


class OpenTransaction(Struct, eq=False):
    """A transaction from its first record until its marker is committed."""

    producer_id: int
    first_offset: int
    began_us: int
    marker_offset: int | None = None


class OpenTransactions:
    """Follows the log of the partition's newest leader."""

    def __init__(self) -> None:
        self.unstable: list[OpenTransaction] = []
        """In order of their first offsets."""
        self._stable: deque[OpenTransaction] = deque(maxlen=_REOPENED_MAX)

    def appended(self, producer_id: int, offset: int, now_us: int) -> None:
        """Record a transactional batch."""
        if self.of(producer_id) is None:
            self._add(OpenTransaction(producer_id, offset, now_us))

    def ended(self, producer_id: int, marker_offset: int) -> None:
        """Record a commit or abort marker."""
        if (transaction := self.of(producer_id)) is not None:
            transaction.marker_offset = marker_offset

    def committed(self, high_watermark: int) -> None:
        """Remove the transactions whose markers are below the high watermark."""
        stable = [
            transaction
            for transaction in self.unstable
            if transaction.marker_offset is not None and transaction.marker_offset < high_watermark
        ]
        if stable:
            self.unstable = [transaction for transaction in self.unstable if transaction not in stable]
            self._stable += sorted(stable, key=lambda transaction: transaction.marker_offset or 0)

    def truncated(self, log_end_offset: int) -> None:
        """Roll back the transactions and markers that the new leader's log lacks."""
        while self._stable and (self._stable[-1].marker_offset or 0) >= log_end_offset:
            self._add(self._stable.pop())
        self.unstable = [transaction for transaction in self.unstable if transaction.first_offset < log_end_offset]
        for transaction in self.unstable:
            if transaction.marker_offset is not None and transaction.marker_offset >= log_end_offset:
                transaction.marker_offset = None

    def of(self, producer_id: int) -> OpenTransaction | None:
        """Return a producer's transaction that has no marker yet."""
        for transaction in self.unstable:
            if transaction.producer_id == producer_id and transaction.marker_offset is None:
                return transaction
        return None

    def _add(self, transaction: OpenTransaction) -> None:
        insort(self.unstable, transaction, key=lambda other: other.first_offset)
