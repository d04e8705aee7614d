"""Relates the changes of a group's position to its commits and to truncations of the log."""

from __future__ import annotations

from collections.abc import Sequence

from fencepost.analysis.clients.cursor import ChangeCause, LedgerCommit, PositionChange, ReadCursor
from fencepost.analysis.logs.timeline import PartitionLog


def explain_offset(cursor: ReadCursor, offset: int, time_us: int) -> tuple[ChangeCause, int]:
    """Return why a coordinator responded with an offset, and the time of the commit or removal behind that."""
    commit = cursor.commits.latest
    if offset < 0 and cursor.commits.removal is not None:
        reason, removed_us = cursor.commits.removal
        return "offset-expired" if reason == "expired" else "offset-deleted", removed_us
    if commit is None:
        return "no-offset" if offset < 0 else "committed-offset", time_us
    if offset < commit.offset:
        return "offset-lost", commit.time_us
    is_reset = commit.is_by_operator and offset == commit.offset
    return "operator-reset" if is_reset else "committed-offset", commit.time_us


def passing_event(
    cursor: ReadCursor, changes: Sequence[PositionChange], offset: int, appended_us: int
) -> PositionChange | LedgerCommit | None:
    """Return the position change or commit that first took a group permanently past a record."""
    # A former owner may still fetch from its old position, and nothing passes the record again after that.
    returns_us = [change.time_us for change in changes if change.offset <= offset and change.time_us > appended_us]
    earlier = [change for change in changes if change.time_us < appended_us]
    if (
        earlier
        and not returns_us
        and earlier[-1].cause == "seek"
        and earlier[-1].previous <= offset < earlier[-1].offset
    ):
        return earlier[-1]  # it went beyond the log end, and the log grew before its next fetch
    for since_us in (*reversed(returns_us), appended_us):
        jumps = (
            change
            for change in changes
            if change.offset > offset and change.time_us >= since_us and change.cause != "refetch"
        )
        commits = (
            commit for commit in cursor.commits.since_mark if commit.offset > offset and commit.time_us >= since_us
        )
        events: list[PositionChange | LedgerCommit] = [
            event for event in (next(jumps, None), next(commits, None)) if event is not None
        ]
        if events:
            return min(events, key=lambda event: event.time_us)
    is_ahead = cursor.commits.latest is not None and cursor.commits.latest.offset > offset
    return cursor.commits.latest if is_ahead else None  # it was committed before the record existed


def diverges_at(log: PartitionLog, offset: int, committed: int) -> bool:
    """Whether a log was truncated to an offset below a committed one, so that a consumer resumes there (KIP-320)."""
    is_divergence = offset < committed and any(leader.inherited.end == offset for leader in log.leaders)
    return is_divergence and log.was_truncated(committed - 1)
