"""Finds the jump of a group's position that may account for a repeat or a skip."""

from __future__ import annotations

from collections.abc import Sequence

from fencepost.analysis.clients.cursor import LedgerCommit, PositionChange, ReadCursor, RecordRange


def repeating_change(cursor: ReadCursor, offset: int, time_us: int) -> PositionChange | None:
    """Return the position change that made a group fetch a record again, for the last such fetch before a time."""
    refetches = [fetch for fetch in cursor.redeliveries if offset in fetch.offsets and fetch.time_us <= time_us]
    if not refetches:
        return None
    again = refetches[-1]
    for change in reversed(cursor.changes):
        leads_to_record = change.offset <= offset and change.time_us <= again.time_us
        # A refetch only repeats a request, and a change without a previous position is the group's first.
        is_jump = change.cause != "refetch" and change.previous >= 0
        if leads_to_record and is_jump:
            return change if _may_cause_repeat(cursor, change, again, offset) else None
    return None


def _may_cause_repeat(cursor: ReadCursor, change: PositionChange, again: RecordRange, offset: int) -> bool:
    """Whether a jump of a group's position can explain why it fetched the record at an offset `again`.

    A jump after the record's first delivery can. A jump before it can only if a new owner of the partition made it: the
    former owner may have gone on fetching, so that each of them got the record once.
    """
    fetches = (fetch for fetch in cursor.deliveries if fetch.appender is again.appender and offset in fetch.offsets)
    first = next(fetches, again)
    if first is again or change.time_us > first.time_us:
        return True
    # If all members share one client ID, two fetches with that ID may still be from two members.
    may_be_two_members = first.client != again.client or len(cursor.clients) == 1
    return change.is_new_owner and may_be_two_members


def seek_after_commit(changes: Sequence[PositionChange], event: PositionChange | LedgerCommit) -> PositionChange | None:
    """Return the first jump of a group's position after a commit, if that jump is a seek.

    `event` is either the commit, or a position change that the commit caused, whose `cause_us` is the commit's time.
    A seek shows only in the next fetch that returns records, so it may in fact have preceded the commit.
    """
    commit_us = event.time_us if isinstance(event, LedgerCommit) else event.cause_us
    change = next((jump for jump in changes if jump.time_us > commit_us and jump.cause != "refetch"), None)
    return change if change is not None and change.cause == "seek" else None


def may_have_sought_over(
    cursor: ReadCursor, skipped: int, resumed: int, committed: int, seek: PositionChange | None
) -> bool:
    """Whether a seek over a prefetched record may explain a skip. It looks the same as a record that was dropped.

    The group did not process the offset `skipped`, continued at `resumed`, and then committed `committed`.
    """
    skipped_fetch, resumed_fetch = cursor.latest_delivery(skipped), cursor.latest_delivery(resumed)
    if skipped_fetch is None or resumed_fetch is None:
        return False
    # A consumer that has fetched both records can seek from one to the other without a new request. It may also discard
    # what it has fetched, and request the seek's target again.
    were_fetched_without_jump = skipped_fetch.change is resumed_fetch.change
    is_target_fetched_again = seek is not None and seek.offset == committed and not seek.is_new_owner
    return were_fetched_without_jump or is_target_fetched_again
