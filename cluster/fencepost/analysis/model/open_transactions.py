"""The transactions that hold back one partition's last stable offset."""

from __future__ import annotations

from dataclasses import dataclass, field

from fencepost.analysis.model.acked_ranges import AckedRanges


@dataclass(slots=True)
class OpenTransaction:
    """A transaction from its first record until its marker is committed."""

    producer_id: int
    first_offset: int
    began_us: int
    marker_offset: int | None = None
    client: str = ""
    acked: AckedRanges = field(default_factory=AckedRanges)
    """Its records that were acknowledged to `client` since the last mark."""


class OpenTransactions:
    """Follows the log of the partition's newest leader."""

    def __init__(self) -> None:
        self.unstable: list[OpenTransaction] = []
        """In order of their first offsets."""
        self.dropped: dict[int, OpenTransaction] = {}
        """By producer ID: open transactions of which a new leader has no record. They may still be aborted."""

    def appended(self, producer_id: int, offset: int, now_us: int) -> None:
        """Record a transactional batch."""
        if self.of(producer_id) is None:
            self.unstable.append(OpenTransaction(producer_id, offset, now_us))
            self.unstable.sort(key=lambda one: one.first_offset)

    def ended(self, producer_id: int, marker_offset: int) -> None:
        """Record a commit or abort marker."""
        if (transaction := self.of(producer_id)) is not None:
            transaction.marker_offset = marker_offset

    def committed(self, high_watermark: int) -> None:
        """Remove the transactions whose markers are below the high watermark."""
        self.unstable = [
            one for one in self.unstable if one.marker_offset is None or one.marker_offset >= high_watermark
        ]

    def truncated(self, log_end_offset: int) -> None:
        """Roll back the transactions and markers that the new leader's log lacks."""
        dropped = (one for one in self.unstable if one.first_offset >= log_end_offset and one.marker_offset is None)
        self.dropped |= {one.producer_id: one for one in dropped}
        self.unstable = [one for one in self.unstable if one.first_offset < log_end_offset]
        for transaction in self.unstable:
            if transaction.marker_offset is not None and transaction.marker_offset >= log_end_offset:
                transaction.marker_offset = None

    def of(self, producer_id: int) -> OpenTransaction | None:
        """Return a producer's transaction that has no marker yet."""
        return next(
            (one for one in self.unstable if one.producer_id == producer_id and one.marker_offset is None), None
        )
