"""Finds the jump of a group's position that may account for a repeat or a skip."""

from __future__ import annotations

from collections.abc import Sequence

from fencepost.analysis.clients.cursor import LedgerCommit, Move, ReadCursor, RecordRange


def repeating_move(cursor: ReadCursor, offset: int, time_us: int) -> Move | None:
    """Return the move after which a group had last fetched a record again by some time."""
    runs = [run for run in cursor.redeliveries if offset in run.offsets and run.time_us <= time_us]
    moves = [jump for jump in cursor.moves if jump.offset <= offset and runs and jump.time_us <= runs[-1].time_us]
    move = next((jump for jump in reversed(moves) if jump.cause != "refetch" and jump.previous >= 0), None)
    return move if move is not None and _may_cause_repeat(cursor, move, runs[-1], offset) else None


def _may_cause_repeat(cursor: ReadCursor, move: Move, again: RecordRange, offset: int) -> bool:
    """Whether a move came after a record's first delivery, or left a former owner that fetched the record too."""
    first = next((run for run in cursor.deliveries if run.origin is again.origin and offset in run.offsets), again)
    if first is again or move.time_us > first.time_us:
        return True
    return move.is_new_owner and (first.client != again.client or len(cursor.clients) == 1)


def seek_after_commit(moves: Sequence[Move], event: Move | LedgerCommit) -> Move | None:
    """Return a seek that directly follows a commit. Empty fetches are not traced, so it may have preceded it."""
    commit_us = event.time_us if isinstance(event, LedgerCommit) else event.cause_us
    move = next((jump for jump in moves if jump.time_us > commit_us and jump.cause != "refetch"), None)
    return move if move is not None and move.cause == "seek" else None


def may_have_sought_over(cursor: ReadCursor, skipped: int, resumed: int, committed: int, seek: Move | None) -> bool:
    """Whether a seek over a prefetched record may explain a skip. It looks the same as a record that was dropped."""
    before, after = cursor.latest_delivery(skipped), cursor.latest_delivery(resumed)
    if before is None or after is None:
        return False
    is_target_fetched_again = seek is not None and seek.offset == committed and not seek.is_new_owner
    return before.move is after.move or is_target_fetched_again
