"""Derive the cause of a change of position from the lookups that preceded it."""

from __future__ import annotations

from msgspec import Struct, field
from msgspec.structs import replace

from fencepost.analysis.clients.cursor import Move, MoveCause, ReadCursor
from fencepost.analysis.clients.moves import diverges_at
from fencepost.analysis.logs.connections import ObservedConnection
from fencepost.analysis.logs.timeline import PartitionLog
from fencepost.base.trace.histories import EARLIEST, LATEST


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
        return min(self.resets, key=lambda reset: reset.offset)

    def leads_to(self, offset: int) -> bool:
        """Whether a consumer that follows this response continues at an offset."""
        return offset == self.offset or any(reset.offset == offset for reset in self.resets)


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
        lookup = next((reset.timestamp for reset in offer.resets if reset.offset == move.offset), None)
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


def is_truncated(cursor: ReadCursor, log: PartitionLog) -> bool:
    """Whether the log no longer has the last record that a consumer received."""
    if not cursor.deliveries:
        return False
    last = cursor.deliveries[-1]
    return last.origin not in log.leaders or not log.survives(last.origin, last.end - 1)
