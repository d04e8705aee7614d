"""Tracks how much of a log is synced."""

from __future__ import annotations

from collections.abc import Callable
from typing import NamedTuple

_SAVE_INTERVAL_MS = 60_000


class Flush(NamedTuple):
    """A flush in progress. Once `paths` are synced, pass it to `finish_flush`: everything below `offset` is durable."""

    paths: tuple[str, ...]
    offset: int
    truncations: int
    """The truncation count at the start.

    A truncation invalidates the flush, as `offset` may then cover other records.
    """


class RecoveryPoint:
    """The offset below which all records are durable (Kafka: `recoveryPoint`).

    `write` writes all of the log's checkpoints and sets `written_offset`. The log also calls it for other changes.
    """

    def __init__(self, offset: int, now_ms: int, write: Callable[[], None]) -> None:
        self._write = write
        self.offset = offset
        self.written_offset = offset
        self._saved_ms = now_ms
        self.flushed_ms = now_ms
        self._truncations = 0

    def begin_flush(self, paths: tuple[str, ...], log_end_offset: int) -> Flush:
        """Capture the offset that a sync of `paths` will make durable."""
        return Flush(paths, log_end_offset, self._truncations)

    def finish_flush(self, flush: Flush, active_base_offset: int, now_ms: int) -> None:
        """Advance the recovery point after all files of `flush` have been synced."""
        if flush.truncations != self._truncations or flush.offset <= self.offset:
            return
        has_new_segment = self.written_offset < active_base_offset <= flush.offset
        self.offset = flush.offset
        self.flushed_ms = now_ms
        # The checkpoint only limits the scan at the next startup. Writing it on every flush would double the cost.
        if has_new_segment or now_ms - self._saved_ms >= _SAVE_INTERVAL_MS:
            self._save()
            self._saved_ms = now_ms

    def truncate_to(self, offset: int) -> None:
        """Lower the recovery point before a truncation, because records appended from `offset` on are not durable."""
        self._truncations += 1
        self.offset = min(self.offset, offset)
        if self.written_offset > offset:
            self._save()

    def _save(self) -> None:
        if self.written_offset != self.offset:
            self._write()
