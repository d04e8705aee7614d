"""Derive the cause of a change of position from the lookups that preceded it."""

from __future__ import annotations

from collections.abc import Sequence

from msgspec import Struct, field
from msgspec.structs import replace

from fencepost.analysis.model.ledger.connections import ObservedConnection
from fencepost.analysis.model.ledger.cursor import EARLIEST, LATEST, LedgerCommit, Move, MoveCause, ReadCursor
from fencepost.analysis.model.ledger.timeline import PartitionLog


class Listing(Struct):
    """A ListOffsets response."""

    time_us: int
    connection: ObservedConnection
    timestamp: int
    offset: int


class Offer(Struct):
    """An OffsetFetch response: where a client continues if it is about to resume. -1 makes it reset its position.

    `cause` and `cause_us` explain the response. `resets` are the lookups with which the client followed a -1.
    """

    time_us: int
    offset: int
    cause: MoveCause
    cause_us: int
    resets: list[Listing] = field(default_factory=list)

    @property
    def lowest_reset(self) -> Listing:
        """The lookup that a consumer followed, unless it skipped even more. The others measure the lag."""
        return min(self.resets, key=lambda one: one.offset)

    def leads_to(self, offset: int) -> bool:
        """Whether a consumer that follows this response continues at an offset."""
        return offset == self.offset or any(one.offset == offset for one in self.resets)


def offer_of(cursor: ReadCursor, offset: int, time_us: int) -> Offer:
    """Explain an OffsetFetch response by the commits and removals before it."""
    commit = cursor.commit
    if offset < 0 and cursor.removal is not None:
        reason, removed_us = cursor.removal
        return Offer(time_us, offset, "offset-expired" if reason == "expired" else "offset-deleted", removed_us)
    if commit is None:
        return Offer(time_us, offset, "no-offset" if offset < 0 else "committed-offset", time_us)
    if offset < commit.offset:
        return Offer(time_us, offset, "offset-lost", commit.time_us)
    is_reset = commit.is_by_operator and offset == commit.offset
    return Offer(time_us, offset, "operator-reset" if is_reset else "committed-offset", commit.time_us)


def explain_move(
    move: Move,
    cursor: ReadCursor,
    log: PartitionLog,
    offer: Offer | None,
    listing: Listing | None,
    *,
    was_rejected: bool,
) -> Move:
    """Return a move with its cause. `was_rejected`: the client got OFFSET_OUT_OF_RANGE since its last fetch."""
    if offer is not None and offer.leads_to(move.offset):
        lookup = next((one.timestamp for one in offer.resets if one.offset == move.offset), None)
        return replace(move, cause=offer.cause, cause_us=offer.cause_us, lookup=lookup)
    if listing is not None and was_rejected and listing.timestamp in (EARLIEST, LATEST):
        invalid = offer.offset if offer is not None and offer.offset >= 0 else move.previous
        return replace(move, cause="out-of-range", previous=invalid, lookup=listing.timestamp)
    if move.offset < move.previous and is_truncated(cursor, log):
        return replace(move, cause="truncation")
    if offer is not None and diverges_at(log, move.offset, offer.offset):
        return replace(move, cause="truncation", previous=offer.offset)
    if listing is not None:
        return replace(move, lookup=listing.timestamp)
    is_repeated_request = bool(cursor.last_fetch) and move.offset == cursor.last_fetch.start
    return replace(move, cause="refetch") if is_repeated_request else move


def has_dropped_buffer(cursor: ReadCursor, connection: ObservedConnection, offset: int) -> bool:
    """Whether a consumer fetches the unprocessed rest of its last response again, as it does at a new leader."""
    is_at_new_leader = cursor.connection is not None and cursor.connection.node != connection.node
    return is_at_new_leader and offset in cursor.last_fetch and offset > cursor.last_processed


def passing_event(
    cursor: ReadCursor, moves: Sequence[Move], offset: int, appended_us: int
) -> Move | LedgerCommit | None:
    """Return the move or commit that first took a group permanently past a record."""
    # A former owner may still fetch from its old position, and nothing passes the record again after that.
    returns_us = [one.time_us for one in moves if one.offset <= offset and one.time_us > appended_us]
    for since_us in (*reversed(returns_us), appended_us):
        jumps = (one for one in moves if one.offset > offset and one.time_us >= since_us and one.cause != "refetch")
        commits = (one for one in cursor.commits if one.offset > offset and one.time_us >= since_us)
        events: list[Move | LedgerCommit] = [one for one in (next(jumps, None), next(commits, None)) if one is not None]
        if events:
            return min(events, key=lambda one: one.time_us)
    is_ahead = cursor.commit is not None and cursor.commit.offset > offset
    return cursor.commit if is_ahead else None  # it was committed before the record existed


def is_truncated(cursor: ReadCursor, log: PartitionLog) -> bool:
    """Whether the log no longer has the last record that a consumer received."""
    if not cursor.deliveries:
        return False
    last = cursor.deliveries[-1]
    return last.origin not in log.leaders or not log.survives(last.origin, last.end - 1)


def diverges_at(log: PartitionLog, offset: int, committed: int) -> bool:
    """Whether a log was truncated to an offset below a committed one, so that a consumer resumes there (KIP-320)."""
    is_divergence = offset < committed and any(one.inherited.end == offset for one in log.leaders)
    return is_divergence and log.was_truncated(committed - 1)
