"""Finds the jump of a group's position that may account for a repeat or a skip."""

from __future__ import annotations

from collections.abc import Sequence

from fencepost.analysis.clients.cursor import LedgerCommit, PositionChange, ReadCursor, RecordRange


def repeating_change(cursor: ReadCursor, offset: int, time_us: int) -> PositionChange | None:
    """Return the position change after which a group had last fetched a record again by some time."""
    runs = [run for run in cursor.redeliveries if offset in run.offsets and run.time_us <= time_us]
    changes = [jump for jump in cursor.changes if jump.offset <= offset and runs and jump.time_us <= runs[-1].time_us]
    change = next((jump for jump in reversed(changes) if jump.cause != "refetch" and jump.previous >= 0), None)
    return change if change is not None and _may_cause_repeat(cursor, change, runs[-1], offset) else None


def _may_cause_repeat(cursor: ReadCursor, change: PositionChange, again: RecordRange, offset: int) -> bool:
    """Whether a change came after a record's first delivery, or left a former owner that fetched the record too."""
    first = next((run for run in cursor.deliveries if run.appender is again.appender and offset in run.offsets), again)
    if first is again or change.time_us > first.time_us:
        return True
    return change.is_new_owner and (first.client != again.client or len(cursor.clients) == 1)


def seek_after_commit(changes: Sequence[PositionChange], event: PositionChange | LedgerCommit) -> PositionChange | None:
    """Return a seek that directly follows a commit. Empty fetches are not traced, so it may have preceded it."""
    commit_us = event.time_us if isinstance(event, LedgerCommit) else event.cause_us
    change = next((jump for jump in changes if jump.time_us > commit_us and jump.cause != "refetch"), None)
    return change if change is not None and change.cause == "seek" else None


def may_have_sought_over(
    cursor: ReadCursor, skipped: int, resumed: int, committed: int, seek: PositionChange | None
) -> bool:
    """Whether a seek over a prefetched record may explain a skip. It looks the same as a record that was dropped."""
    before, after = cursor.latest_delivery(skipped), cursor.latest_delivery(resumed)
    if before is None or after is None:
        return False
    is_target_fetched_again = seek is not None and seek.offset == committed and not seek.is_new_owner
    return before.change is after.change or is_target_fetched_again
