"""Attribute fetches, commits and processing reports to groups.

A Fetch request names no group, and many consumers may share a client ID. So the fetches on a connection belong to a
group only if they continue its position: at the offset that the client had just looked up for the group, or where the
group's previous connection ended, and if they come from a member's host and library. All others go to a cursor without
a group, and are no evidence for any.

That can still take another reader on the same host for a member. It shows when both connections fetch in turns,
or when the first one looks up an offset or jumps ahead after the second has taken over. The cursor then `is_shared`,
and whatever depends on its fetches is unknown. If the first one only stays open, it is `overtaken`, and that applies to
the records that it has not fetched.

A *lookup* is an OffsetFetch or ListOffsets request. A *reset* is the ListOffsets request with which a consumer finds a
position when it has no valid offset. The *mark* is the start of the current test, or of a run's faults.
"""

from __future__ import annotations

from collections import defaultdict
from typing import NamedTuple

from msgspec import Struct
from msgspec.structs import replace

from fencepost.analysis.clients.commits import GroupCursors
from fencepost.analysis.clients.cursor import (
    LedgerCommit,
    PositionChange,
    ReadCursor,
    RecordRange,
    Report,
    TimedOffset,
)
from fencepost.analysis.clients.inference.lookups import (
    Listing,
    OffsetResponse,
    explain_change,
    has_dropped_buffer,
    is_truncated,
)
from fencepost.analysis.clients.position_changes import diverges_at
from fencepost.analysis.clients.shares import LedgerShares
from fencepost.analysis.cluster.built_in import is_built_in
from fencepost.analysis.cluster.deleted_names import DeletedNames, drop_keys
from fencepost.analysis.logs.connections import Connections, ObservedConnection
from fencepost.analysis.logs.timeline import LogTimeline, PartitionLog
from fencepost.base.ids import TopicPartition, partition_key
from fencepost.base.own_clients import OWN_CLIENTS, SET_UP
from fencepost.base.trace.clients import OffsetListed, RecordProcessed, RecordsFetched, RequestFailed
from fencepost.base.trace.events import PhaseBegan, RecordConsumed, Traced
from fencepost.base.trace.groups import (
    OffsetCommitAsked,
    OffsetCommitted,
    OffsetFetched,
)
from fencepost.base.trace.histories import EARLIEST, LATEST

_Responses = dict[ReadCursor, OffsetResponse]

_ANY_PARTITION = ""
"""Stands for the partition of an error that names none."""


class _Stream(Struct):
    """The fetches of one partition on one connection."""

    cursor: ReadCursor
    position: int
    fetched_us: int
    began_us: int
    ignored_lookup: OffsetResponse | None = None
    """The lookup that the latest fetch did not follow. That fetch may have been in flight during a rebalance."""
    resumed_after: ObservedConnection | None = None
    """The connection that last fetched for the same cursor between two fetches of this one."""


class Overtaken(NamedTuple):
    """A connection that may be the member's, and the offset from which only another one has fetched."""

    connection: ObservedConnection
    offset: int


class LedgerReads(GroupCursors):
    """The cursors of all groups, and of the clients that read without one."""

    def __init__(
        self, timeline: LogTimeline, connections: Connections, shares: LedgerShares, *, keeps_details: bool
    ) -> None:
        super().__init__(timeline, connections, keeps_details=keeps_details)
        self._shares = shares
        self._connections = connections
        self.ungrouped: defaultdict[TopicPartition, dict[str, ReadCursor]] = defaultdict(dict)
        """By partition and client ID: the fetches that are not attributed to any group. A Fetch request names none."""
        self.reporting: set[str] = set()
        """The groups that have reported a record as processed since the current test, or the run's faults, began."""
        self.unattributed: list[RecordProcessed] = []
        """The reports of processing that fit no group's partition, or several."""
        self.listed: defaultdict[tuple[str, TopicPartition], set[int]] = defaultdict(set)
        """By client ID and partition: the offsets that ListOffsets responses have returned."""
        self.overtaken: dict[ReadCursor, Overtaken] = {}
        self._unclosed: dict[ReadCursor, Overtaken] = {}
        """The connections whose close a fault may be delaying. One that stays open was overtaken."""
        self._initial_logs: set[PartitionLog] = set()
        self.claimed: set[ReadCursor] = set()
        """The cursors whose fetches another group has committed, while their own group has committed none."""
        self._streams: dict[tuple[ObservedConnection, TopicPartition], _Stream] = {}
        """By connection and partition: where its latest fetch ended, and which cursor its fetches belong to."""
        self._offset_responses: defaultdict[tuple[str, TopicPartition], _Responses] = defaultdict(dict)
        """By client ID and partition: the OffsetFetch response for each group, until a fetch follows it."""
        self._followed_responses: dict[tuple[str, ReadCursor], OffsetResponse] = {}
        """By client ID and cursor: the last OffsetFetch response that a fetch has removed from `_offset_responses`."""
        self._list_offsets_responses: defaultdict[tuple[ObservedConnection, TopicPartition], list[Listing]] = (
            defaultdict(list)
        )
        """By connection and partition: the latest ListOffsets responses since its last fetch."""
        self._out_of_range_us: dict[tuple[str, str], int] = {}
        """By client ID and partition: the last such error. Older traces and injected errors name no partition."""
        self.handlers |= {
            RecordsFetched.kind: self._on_fetched,
            RecordConsumed.kind: self._on_consumed,
            RecordProcessed.kind: self._on_processed,
            OffsetFetched.kind: self._on_offset_fetched,
            OffsetListed.kind: self._on_listed,
            RequestFailed.kind: self._on_request_failed,
            OffsetCommitAsked.kind: self._on_commit_requested,
            OffsetCommitted.kind: self._on_committed,
            PhaseBegan.kind: self._on_phase,
        }

    def cursor_of_client(self, client: str, key: TopicPartition) -> ReadCursor:
        """Return the cursor for a client ID's fetches in a partition, and create it if it is new.

        A built-in consumer has declared its group, and gets that group's cursor. Any other client gets one of its own,
        without a group.
        """
        if group := self._timeline.setting.client(client).group:
            return self.cursor(group, *key)
        if client not in self.ungrouped[key]:
            self.ungrouped[key][client] = ReadCursor(group="", key=key, clients={client: None})
        return self.ungrouped[key][client]

    def readers(self, key: TopicPartition) -> list[ReadCursor]:
        """Return the cursors that have fetched from a partition since the mark, with or without a group."""
        return [cursor for cursor in (*self.cursors[key].values(), *self.ungrouped[key].values()) if cursor.deliveries]

    def is_built_in(self, cursor: ReadCursor) -> bool:
        """Whether a cursor's consumer is built in."""
        model = self._timeline.model
        return self.has_reporting_workload(cursor) or any(is_built_in(model, client) for client in cursor.clients)

    def could_start_committed(self, cursor: ReadCursor) -> bool:
        """Whether `committed` can give a cursor an offset: its group is built in, and no step has created its log."""
        return self.has_reporting_workload(cursor) and self._log(cursor.key) in self._initial_logs

    def has_reporting_workload(self, cursor: ReadCursor) -> bool:
        """Whether a cursor's group has a built-in member, which reports each record and processes them in order."""
        return bool(cursor.group) and any(
            client.group == cursor.group for client in self._timeline.setting.clients.values()
        )

    def changes(self, cursor: ReadCursor) -> list[PositionChange]:
        """Return a cursor's position changes since the mark, including a last one that no fetch has confirmed."""
        unfetched = self._unfetched_change(cursor)
        if unfetched is None or self._is_rewind_out_of_range(cursor, unfetched):
            return cursor.changes
        return [*cursor.changes, unfetched]

    def _is_rewind_out_of_range(self, cursor: ReadCursor, change: PositionChange) -> bool:
        """Whether a position change never took effect, because it led back to an offset that has been deleted.

        No fetch has confirmed `change`. If its client has got OFFSET_OUT_OF_RANGE since, the attempt to go back failed.
        """
        log = self._log(cursor.key)
        if log is None:
            return False
        got_error_since = self._last_out_of_range_us(change.client, cursor.key) >= change.time_us
        return got_error_since and change.offset < change.previous and change.offset < log.start_offset

    def _unfetched_change(self, cursor: ReadCursor) -> PositionChange | None:
        """Return the position change of a consumer that has resumed, but has not received a record since.

        A fetch without records is not traced. So the position is taken from the latest OffsetFetch response or, if that
        had no committed offset, from the ListOffsets responses that followed it (`resets`).
        """
        has_fetched_since_assignment = cursor.connection is not None and not cursor.ownership.is_resuming
        if has_fetched_since_assignment:
            return None
        responses = self._unfollowed_responses(cursor)
        if not responses:
            return None
        client = max(responses, key=lambda client_id: responses[client_id].time_us)
        response = responses[client]
        if response.is_reset_while_revoked and cursor.first_change is None:
            return None  # that member never read from there, so the group starts where its next owner does
        time_us, offset, reset_timestamp = response.time_us, response.offset, None
        if response.resets:
            reset = response.lowest_reset
            time_us, offset, reset_timestamp = reset.time_us, reset.offset, reset.timestamp

        # A new owner that resets its position abandons the earlier fetches, even if it resumes where they ended.
        abandons_fetches = reset_timestamp is not None and cursor.ownership.has_new_owner
        is_same_position = offset == cursor.position and not abandons_fetches
        is_already_recorded = bool(cursor.changes) and cursor.changes[-1].time_us >= time_us
        has_no_position = offset == -1  # the group has no committed offset, and no reset has followed yet
        if has_no_position or is_same_position or is_already_recorded:
            return None
        return PositionChange(
            response.cause,
            time_us,
            client,
            previous=cursor.position,
            offset=offset,
            lookup=reset_timestamp,
            cause_us=response.cause_us,
            is_new_owner=cursor.ownership.has_new_owner,
        )

    def _unfollowed_responses(self, cursor: ReadCursor) -> dict[str, OffsetResponse]:
        """Return the OffsetFetch responses for a cursor that no fetch has followed yet, by client ID."""
        return {
            client: response
            for client in cursor.clients
            if (response := self._offset_responses[client, cursor.key].get(cursor))
        }

    def possible_reset(self, cursor: ReadCursor) -> TimedOffset | None:
        """Return where a consumer may have reset its position, when it is unclear whether it did.

        A consumer resets its position with a ListOffsets request, after OffsetFetch has returned no committed offset.
        But a client that only measures the group's lag sends the same requests. The two look alike until a record is
        fetched from the new position. `resets` are the responses to those ListOffsets requests.
        """
        # The latest fetch ignored the OffsetFetch response, but it may have been in flight already.
        ignored = self._lookup_ignored_by_last_fetch(cursor)
        if ignored and ignored.resets and self._awaited_reset(cursor, ignored.resets[0].connection):
            return TimedOffset(ignored.lowest_reset.offset, ignored.lowest_reset.time_us)
        # Or a consumer that uses assign() has replaced another one, and has not fetched a record yet.
        assigns_itself = cursor.ownership.owner is None
        for response in self._unfollowed_responses(cursor).values():
            is_from_successor = response.time_us == cursor.ownership.replaced_us
            if assigns_itself and is_from_successor and response.resets:
                return TimedOffset(response.lowest_reset.offset, response.lowest_reset.time_us)
        return None

    def forget(self, gone: DeletedNames) -> None:
        """Release the fetches of deleted groups and topics too."""
        super().forget(gone)
        drop_keys(lambda key: key.topic in gone.topics, self.ungrouped)
        for cursors in (*self.cursors.values(), *self.ungrouped.values()):
            for cursor in cursors.values():
                cursor.forget(gone)
        by_reader = self.listed, self._streams, self._offset_responses, self._list_offsets_responses
        drop_keys(lambda key: key[1].topic in gone.topics, *by_reader)
        drop_keys(lambda key: key[1].rpartition("-")[0] in gone.topics, self._out_of_range_us)
        drop_keys(lambda cursor: cursor.group in gone.groups, *self._offset_responses.values())
        drop_keys(lambda key: gone.has_either(key[1].group, key[1].key.topic), self._followed_responses)
        drop_keys(lambda cursor: gone.has_either(cursor.group, cursor.key.topic), self.overtaken, self._unclosed)

    def release_closed(self, before_us: int) -> None:
        """Release the fetches and lookups of the connections that closed before a time.

        The stream of a cursor's latest fetch stays, because the next reader is compared with it.
        """
        drop_keys(lambda key: key[0].was_closed_before(before_us), self._list_offsets_responses)
        closed = {key for key in self._streams if key[0].was_closed_before(before_us)}
        if not closed:
            return
        cursors = [cursor for known in (*self.cursors.values(), *self.ungrouped.values()) for cursor in known.values()]
        # An open connection keeps the cursor of a group that was forgotten.
        cursors += [stream.cursor for key, stream in self._streams.items() if key not in closed]
        for key in closed - {(cursor.connection, cursor.key) for cursor in cursors}:
            del self._streams[key]

    # --- fetches -----------------------------------------------------------------------------------

    def _on_fetched(self, traced: Traced, event: RecordsFetched) -> None:
        """Find the cursor that a fetch belongs to, add the records to its deliveries, and advance its position.

        `stream` has the earlier fetches of this partition on the same connection. A fetch that begins where those ended
        belongs to the same cursor, unless it may be the first after a new assignment.
        """
        key, client, time_us = partition_key(event.topic, event.partition), event.client, traced.time_us
        log = self._timeline.log_of(traced)
        if log is None or client in OWN_CLIENTS:
            return
        connection = self._connections.get(traced.node, event.connection, client)
        first, end = event.first_offset, event.last_offset + 1

        stream = self._streams.get((connection, key))
        if self.overtaken:
            self._note_catching_up(connection, key, range(first, end))
        if stream is not None and stream.position == first and not self._may_follow_assignment(stream, client):
            # It read on, so an OffsetFetch response that its previous fetch ignored will not be followed any more.
            stream.ignored_lookup = None
        else:
            if stream is not None and first > stream.position:  # unlike a late request, it is still in use
                self._mark_if_two_readers(stream, connection)
            stream = self._stream_after_jump(connection, log, first, time_us)
        stream.position, stream.fetched_us = end, time_us
        cursor = stream.cursor
        if unclosed := self._unclosed.get(cursor):
            if unclosed.connection.is_open_beside(connection):
                self.overtaken.setdefault(cursor, self._unclosed.pop(cursor))
            elif unclosed.connection is connection or unclosed.connection.closed_us is not None:
                del self._unclosed[cursor]
        returns_after_other_connection = cursor.connection is not connection and stream.began_us < time_us
        if returns_after_other_connection:
            self._note_alternating_fetch(stream, connection)
        self._list_offsets_responses.pop((connection, key), None)  # they cannot explain a later fetch

        # Compaction may have left gaps in these offsets, so note that they may have had no record.
        if first < log.compacted_below:
            cursor.fetched_compacted.add(first, min(end, log.compacted_below))
        for appender, offsets in log.by_appender(event.leader_epoch, first, end):
            cursor.deliver(appender, offsets.start, offsets.stop, time_us, client, committed_only=event.committed_only)
        cursor.connection, cursor.last_fetch, cursor.fetched_us = connection, range(first, end), time_us
        cursor.client_fetches[client] = cursor.last_fetch
        cursor.position, cursor.positions[log] = end, TimedOffset(end, time_us)
        cursor.is_active = True
        cursor.ownership.vanished_us = None  # the group is fetching, so its owner no longer counts as disconnected

    def _note_catching_up(self, connection: ObservedConnection, key: TopicPartition, offsets: range) -> None:
        """Follow an overtaken connection that fetches again. The doubt ends once it has caught up."""
        for cursor in self.cursors[key].values():
            overtaken = self.overtaken.get(cursor)
            if overtaken is None or overtaken.connection is not connection or overtaken.offset not in offsets:
                continue
            if cursor.latest_delivery(offsets.stop) is None:
                del self.overtaken[cursor]
            else:
                self.overtaken[cursor] = Overtaken(connection, offsets.stop)

    def _overtaken_by(
        self, connection: ObservedConnection, cursor: ReadCursor, offset: int
    ) -> ObservedConnection | None:
        """Return another consumer's connection at the position from which a new one is about to fetch for a group."""
        ownership, previous = cursor.ownership, cursor.connection
        if ownership.owner is None or self.is_built_in(cursor):
            return None
        if ownership.is_resuming:
            is_reset = cursor.commits.latest is None
            since_us = ownership.owner.since_us
            return self._connections.idle_rival(connection, cursor.key, offset, since_us) if is_reset else None
        stream = None if previous is None else self._streams.get((previous, cursor.key))
        if previous is None or stream is None or previous.client != connection.client:
            return None
        may_be_former_owner = (ownership.replaced_us or -1) >= stream.began_us
        if previous.is_open_beside(connection) and not may_be_former_owner:
            return previous
        if previous.may_be_half_open and previous.node == connection.node and not may_be_former_owner:
            self._unclosed[cursor] = Overtaken(previous, max(offset, cursor.position))
        # After a change of leader, a reader that was known to be another may be the only one to reconnect.
        other = self.ungrouped[cursor.key].get(connection.client)
        if other is None or other.connection is None or other.position != offset:
            return None
        has_to_move = other.connection.node != connection.node and not other.connection.is_closed_by_client
        is_alike = (other.connection.machine, other.connection.software) == (connection.machine, connection.software)
        return previous if has_to_move and is_alike else None

    def _stream_after_jump(
        self, connection: ObservedConnection, log: PartitionLog, offset: int, time_us: int
    ) -> _Stream:
        """Update the cursor for a fetch that does not simply continue the previous one, and return the fetch's stream.

        A stream is the fetches of one partition on one connection. A new one begins if this fetch belongs to another
        cursor than the previous one did.

        After an OffsetFetch response, a consumer should fetch from the offset that it was given. If this fetch begins
        elsewhere, the stream may keep that response as `ignored_lookup`, in case the next fetch follows it.
        """
        key, client = log.key, connection.client
        stream = self._streams.get((connection, key))
        if stream is not None:
            self._reinstate_ignored_lookup(stream, client, offset)
        self._reinstate_own_reset(connection, key, offset)
        cursor, response = self._reposition(connection, log, offset, time_us)
        if stream is None or stream.cursor is not cursor:
            stream = self._streams[connection, key] = _Stream(cursor, offset, time_us, began_us=time_us)

        # A fetch that ignores the response, and skips no record, may have been sent before the response arrived.
        previous_fetch = cursor.client_fetches.get(client)
        skips_nothing = previous_fetch is not None and offset <= previous_fetch.stop
        ignores_lookup = response is not None and not response.leads_to(offset)
        stream.ignored_lookup = response if ignores_lookup and skips_nothing else None
        return stream

    def _note_alternating_fetch(self, stream: _Stream, connection: ObservedConnection) -> None:
        """Note that a connection fetches for a cursor again, after another connection has fetched for it.

        If that happens once, a request was late. If it happens on both connections, they may be two readers.
        """
        cursor = stream.cursor
        other = stream.resumed_after = cursor.connection
        other_stream = None if other is None else self._streams.get((other, cursor.key))
        if other_stream is not None and other_stream.resumed_after is connection:
            self._mark_if_two_readers(stream, connection)

    def _mark_if_two_readers(self, stream: _Stream, connection: ObservedConnection) -> None:
        """Mark a cursor as shared if two consumers with the same client ID and machine both seem to read for it.

        The caller has seen a request on `connection`, whose earlier fetches of the partition are `stream`. If the
        cursor's latest fetch came from another consumer instance, both are in use. One of them may not belong to the
        group, so the checks that depend on the cursor's fetches become inconclusive. Fencepost's built-in consumers are
        exempt.
        """
        cursor, other = stream.cursor, stream.cursor.connection
        other_stream = None if other is None else self._streams.get((other, cursor.key))
        if other is None or other_stream is None:
            return
        is_alike = (other.client, other.machine) == (connection.client, connection.machine)
        # If the partition has changed hands since either began, both may be members: the former owner and the new one.
        may_be_two_owners = (cursor.ownership.replaced_us or -1) >= min(stream.began_us, other_stream.began_us)
        if is_alike and other.is_other_instance(connection) and not may_be_two_owners:
            cursor.ambiguity.is_shared = not self.is_built_in(cursor)

    def _may_follow_assignment(self, stream: _Stream, client: str) -> bool:
        """Whether a fetch may be the first after an assignment, although it continues its connection's last one.

        `stream` has the earlier fetches on that connection. `is_resuming` means that nothing was fetched since the
        assignment. If OffsetFetch has sent the new owner to another offset, this fetch is still the former owner's.
        """
        cursor = stream.cursor
        if not cursor.group:  # its client ID may have joined a group since
            return any(client in grouped.clients for grouped in self.cursors[cursor.key].values())
        # A consumer discards the fetch that was in flight during its reset, which may lead to just where that ended.
        # The same requests of a user's consumer may only measure its lag.
        ignored = stream.ignored_lookup
        if ignored and ignored.resets and ignored.leads_to(stream.position) and self.is_built_in(cursor):
            return True
        response = self._offset_responses[client, cursor.key].get(cursor)
        is_former_owner = response is not None and not response.leads_to(stream.position)
        return cursor.ownership.is_resuming and not is_former_owner

    def _reinstate_ignored_lookup(self, stream: _Stream, client: str, offset: int) -> None:
        """If this fetch follows an OffsetFetch response that the last one ignored, make that response pending again.

        For example, OffsetFetch returns 5, and the connection (`stream`) fetches from 9 and then from 5. The fetch from
        9 was already in flight, and the consumer discarded it. So if it was recorded as a seek, it becomes a `refetch`.
        """
        cursor, response = stream.cursor, stream.ignored_lookup
        if response is None:
            return
        # A consumer that processed or committed the previous fetch did not discard it. Its ListOffsets requests since
        # then only measured the lag, so they no longer count as resets of its position.
        if cursor.has_used_last_fetch:
            response.resets = [
                reset
                for reset in response.resets
                if reset.connection is not cursor.connection or reset.time_us <= stream.fetched_us
            ]
        if not response.leads_to(offset):
            return
        self._offset_responses[client, cursor.key].setdefault(cursor, response)
        if offset == stream.position and self.is_built_in(cursor):
            cursor.ownership.is_resuming = True  # or this fetch would count as reading on
        last_change = cursor.changes[-1] if cursor.changes else None
        if last_change is not None and last_change.cause == "seek" and last_change.time_us == stream.fetched_us:
            cursor.changes[-1] = replace(last_change, cause="refetch")

    def _reinstate_own_reset(self, connection: ObservedConnection, key: TopicPartition, offset: int) -> None:
        """Make an OffsetFetch response count again, if this connection fetches from the offset of its reset.

        A reset is the ListOffsets request that follows a response without a committed offset. The cursor's latest fetch
        had ignored that response, and used it up. If this connection now continues at the result of its reset, that
        fetch came from a former owner of the partition.
        """
        for cursor in self.cursors[key].values():
            response = self._lookup_ignored_by_last_fetch(cursor)
            if response and any(reset.connection is connection and reset.offset == offset for reset in response.resets):
                self._offset_responses[connection.client, key].setdefault(cursor, response)

    def _reposition(
        self, connection: ObservedConnection, log: PartitionLog, offset: int, time_us: int
    ) -> tuple[ReadCursor, OffsetResponse | None]:
        """Find the cursor of a fetch that does not simply continue its connection's last one, and update that cursor.

        The client is added to the cursor. If the fetch changes the cursor's position, the change is recorded with its
        cause.

        Return the cursor, and the OffsetFetch response that the client had received for it, if one was pending. That
        response is no longer pending afterwards, so it does not explain the next fetch too.

        A fetch that follows no response, and comes from another machine than the partition's owner, is an exception. It
        does not count as the owner's first fetch, so the response stays pending and is not returned.
        """
        key, client = log.key, connection.client
        list_offsets_responses = reversed(self._list_offsets_responses[connection, key])
        matching_list_offsets = next((listed for listed in list_offsets_responses if listed.offset == offset), None)
        stream = self._streams.get((connection, key))
        previous_fetch_us = stream.fetched_us if stream else 0
        was_rejected = self._last_out_of_range_us(client, key) >= previous_fetch_us
        is_voluntary_seek = matching_list_offsets is not None and not was_rejected
        cursor = self._cursor_of_fetch(connection, log, offset, is_seek=is_voluntary_seek)
        ownership = cursor.ownership
        is_new_reader = stream is None or stream.cursor is not cursor
        may_overtake = is_new_reader and cursor not in self.overtaken
        if may_overtake and (rival := self._overtaken_by(connection, cursor, offset)):
            self.overtaken[cursor] = Overtaken(rival, max(offset, cursor.position))

        response = self._offset_responses[client, key].get(cursor)
        follows_response = response is not None and response.leads_to(offset)
        if follows_response and ownership.owner is None and cursor.connection not in (None, connection):
            ownership.replaced_us = time_us  # without a group protocol, this is the only sign of a new instance

        is_jump = _is_jump(cursor, stream, connection, offset, follows_response=follows_response)
        cursor.clients[client] = None
        if is_jump:
            if not follows_response:  # it may have followed the response first, and jumped before it got a record
                self._record_unfetched_change(cursor, log)
            change = _assumed_seek(cursor, connection, offset, time_us)
            offset_fetch = response or self._lookup_followed_by_former_owner(cursor, connection, offset)
            change = explain_change(change, cursor, log, offset_fetch, matching_list_offsets, was_rejected=was_rejected)
            if change.cause == "seek" and change.lookup is None and has_dropped_buffer(cursor, connection, offset):
                change = replace(change, cause="refetch")
            cursor.set_position(_retract_unfollowed_reset(cursor, change), log)

        # `hosts` are the machines whose fetches may be the group's. An empty set allows any, and must stay empty.
        if ownership.hosts:
            ownership.hosts.add(connection.machine)
        if not follows_response and cursor.is_owned_elsewhere(connection):
            return cursor, None  # the owner has yet to follow its OffsetFetch response
        if response is not None:
            self._followed_responses[client, cursor] = response
        self._offset_responses[client, key].pop(cursor, None)
        ownership.is_resuming = ownership.has_new_owner = False
        return cursor, response

    def _lookup_followed_by_former_owner(
        self, cursor: ReadCursor, connection: ObservedConnection, offset: int
    ) -> OffsetResponse | None:
        """Return the OffsetFetch response of a partition's new owner, if another instance's fetch has used it up.

        Responses are matched to fetches by client ID, and each explains only one. A former owner with the same ID may
        happen to fetch first. So the response still counts if it is from after the assignment, it leads to `offset`,
        and the cursor's latest fetch came from another instance than this connection's.
        """
        response = self._followed_responses.get((connection.client, cursor))
        if response is None or cursor.ownership.owner is None or response.time_us < cursor.ownership.owner.since_us:
            return None
        return response if response.leads_to(offset) and cursor.is_read_by_other(connection) else None

    def _cursor_of_fetch(
        self, connection: ObservedConnection, log: PartitionLog, offset: int, *, is_seek: bool
    ) -> ReadCursor:
        """Return the cursor of the group that a fetch belongs to, or else its client ID's cursor without a group.

        A Fetch request names no group, so this is inferred. `is_seek` is true if the client chose to look up `offset`
        with ListOffsets, without being forced to by OFFSET_OUT_OF_RANGE.
        """
        key, client = log.key, connection.client
        if self._timeline.setting.client(client).group:  # a built-in consumer has declared its group
            return self.cursor_of_client(client, key)
        stream = self._streams.get((connection, key))
        if stream is not None and stream.cursor.group:  # a connection stays with its group
            return stream.cursor

        # Prefer a group for which the client has just sent OffsetFetch. Either that returned this offset, or it
        # returned none and this connection then reset its position with ListOffsets.
        responses = self._offset_responses[client, key]
        for cursor, response in responses.items():
            if self._is_from_non_member(cursor, connection):
                continue
            has_reset_on_this_connection = any(reset.connection is connection for reset in response.resets)
            may_be_its_consumer = client in cursor.clients or cursor.ownership.owner is None
            if has_reset_on_this_connection or (may_be_its_consumer and response.offset == offset):
                return cursor

        # Otherwise take a group whose position it continues. Those that another instance is reading come last.
        for cursor in sorted(self.cursors[key].values(), key=lambda candidate: candidate.is_read_by_other(connection)):
            is_candidate = client in cursor.clients and cursor.may_be_member(connection)
            is_candidate = is_candidate and not self._is_other_library(cursor, connection)
            if is_candidate and _continues(cursor, log, responses.get(cursor), offset, is_seek=is_seek):
                return cursor
        return self.cursor_of_client(client, key)

    def _record_unfetched_change(self, cursor: ReadCursor, log: PartitionLog) -> None:
        """Record where a consumer resumed without receiving a record, before a later position replaces that."""
        if change := self._unfetched_change(cursor):
            cursor.set_position(change, log)

    def _on_offset_fetched(self, traced: Traced, event: OffsetFetched) -> None:
        """Remember an OffsetFetch response, so that the fetch that follows it can be attributed and explained.

        The response may also reveal a commit that was not seen, or that a consumer which uses assign() was replaced.
        """
        if event.client in OWN_CLIENTS:
            return
        cursor = self.cursor(event.group, event.topic, event.partition)
        cause, cause_us = self._explain_response(cursor, event.offset, traced.time_us)
        log, owner = self._log(cursor.key), cursor.ownership.owner
        responses = self._offset_responses[event.client, cursor.key]
        earlier = responses.get(cursor)
        if earlier and owner and earlier.offset == event.offset and earlier.time_us >= owner.since_us:
            return  # the member got the same response since its assignment, and only inspects its offset
        # This response replaces the earlier one, which may be the only sign of where the consumer had resumed.
        if log is not None:
            self._record_unfetched_change(cursor, log)
        responses[cursor] = OffsetResponse(traced.time_us, event.offset, cause, cause_us)

        known_commit = cursor.commits.latest
        is_unseen_commit = event.offset >= 0 and (known_commit is None or event.offset > known_commit.offset)
        if is_unseen_commit and log is not None:  # the response to that commit was lost, or is not traced
            self._commit(cursor, LedgerCommit(event.offset, traced.time_us, client=""))

        has_last_fetcher_closed = cursor.connection is not None and cursor.connection.is_closed_by_client
        if owner is None and has_last_fetcher_closed and event.client in cursor.clients:
            cursor.ownership.replaced_us = traced.time_us  # a new instance has assigned itself the partition

    def _on_listed(self, traced: Traced, event: OffsetListed) -> None:
        """Remember a ListOffsets response. One for an end of the log may also reset a group's position."""
        key = partition_key(event.topic, event.partition)
        connection = self._connections.get(traced.node, event.connection, event.client)
        listing = Listing(traced.time_us, connection, event.timestamp, event.offset)
        # Keep the last response for another timestamp too: a client may ask for both ends before it fetches.
        for_other_timestamps = [
            earlier for earlier in self._list_offsets_responses[connection, key] if earlier.timestamp != event.timestamp
        ]
        self._list_offsets_responses[connection, key] = [*for_other_timestamps[-1:], listing]
        self.listed[event.client, key].add(event.offset)
        # If another connection has taken over this one's fetches, this request shows that both are still in use.
        if stream := self._streams.get((connection, key)):
            self._mark_if_two_readers(stream, connection)
        if event.timestamp not in (EARLIEST, LATEST):
            return
        self._reset_invalid_position(key, listing)
        if response := self._response_to_reset(key, connection):
            if not response.resets:
                pending = self._offset_responses[event.client, key].items()
                cursors = (cursor for cursor, own in pending if own is response)
                response.is_reset_while_revoked = any(cursor.ownership.is_revoked for cursor in cursors)
            is_first_of_this_end = all(reset.timestamp != event.timestamp for reset in response.resets)
            if is_first_of_this_end:  # a later one only measures the lag
                response.resets.append(listing)

    def _response_to_reset(self, key: TopicPartition, connection: ObservedConnection) -> OffsetResponse | None:
        """Return the OffsetFetch response that made a connection send a ListOffsets request, if there is one.

        A consumer sends ListOffsets to reset its position after a response without a committed offset. A client ID may
        have such a response for several groups. Prefer one that this connection has already followed with ListOffsets
        (see `resets`), and otherwise take the first that no connection has followed.
        """
        without_offset = [
            response
            for cursor, response in self._offset_responses[connection.client, key].items()
            if response.offset < 0 and self._may_reset(cursor, connection)
        ]
        # Add those that the latest fetch ignored, because their consumer may reset its position nevertheless.
        without_offset += filter(
            None, (self._awaited_reset(cursor, connection) for cursor in self.cursors[key].values())
        )
        for response in without_offset:
            if response.resets and response.resets[0].connection is connection:
                return response  # this connection has already begun to reset it
        return next((response for response in without_offset if not response.resets), None)

    def _may_reset(self, cursor: ReadCursor, connection: ObservedConnection) -> bool:
        """Whether a ListOffsets request on a connection can be from the consumer that resets a group's position."""
        is_former_owner = self.members.has_owner(cursor) and cursor.is_owned_elsewhere(connection)
        return not is_former_owner and not self._is_from_non_member(cursor, connection)

    def _lookup_ignored_by_last_fetch(self, cursor: ReadCursor) -> OffsetResponse | None:
        """Return the OffsetFetch response that preceded a cursor's latest fetch, if that fetch began elsewhere."""
        stream = None if cursor.connection is None else self._streams.get((cursor.connection, cursor.key))
        return stream.ignored_lookup if stream is not None and stream.cursor is cursor else None

    def _awaited_reset(self, cursor: ReadCursor, connection: ObservedConnection) -> OffsetResponse | None:
        """Return an OffsetFetch response without an offset, if a connection may still follow it with ListOffsets.

        That is how a consumer resets its position. The group's latest fetch ignored the response, but it may have been
        in flight, or a former owner's. A consumer that processed or committed that fetch has chosen its own position,
        and will not reset it.
        """
        response, fetcher = self._lookup_ignored_by_last_fetch(cursor), cursor.connection
        if response is None or response.offset >= 0 or fetcher is None or fetcher.client != connection.client:
            return None
        has_chosen = cursor.has_used_last_fetch and not cursor.is_read_by_other(connection)
        return response if self._may_reset(cursor, connection) and not has_chosen else None

    def _is_from_non_member(self, cursor: ReadCursor, connection: ObservedConnection) -> bool:
        """Whether a member owns the partition, and a connection has another library, or a host that no owner used."""
        is_other_host = self.members.has_owner(cursor) and not cursor.may_be_member(connection)
        return is_other_host or self._is_other_library(cursor, connection)

    def _is_other_library(self, cursor: ReadCursor, connection: ObservedConnection) -> bool:
        owner = cursor.ownership.owner
        has_other = owner is not None and not connection.may_use([owner.connection.software])
        return has_other and self.members.has_owner(cursor)

    def _reset_invalid_position(self, key: TopicPartition, listing: Listing) -> None:
        """Move a group to the offset in a ListOffsets response, if its position was outside the log.

        `listing` is that response, and its client must have got OFFSET_OUT_OF_RANGE. This cannot wait for the next
        fetch, because none is traced in an idle partition.
        """
        client, log = listing.connection.client, self._log(key, listing.connection.node)
        error_us = self._last_out_of_range_us(client, key)
        if log is None or not log.leaders or error_us < 0:
            return
        leader = log.leaders[-1]
        for cursor in self.cursors[key].values():
            is_candidate = client in cursor.clients and cursor.may_be_member(listing.connection)
            has_fetched_since = cursor.fetched_us > error_us
            if not is_candidate or has_fetched_since:
                continue
            # From an assignment until the first fetch, a consumer's position is the one that OffsetFetch returned.
            response = self._offset_responses[client, key].get(cursor) if cursor.ownership.is_resuming else None
            if response is None:
                position, moved_us = cursor.position, cursor.changes[-1].time_us if cursor.changes else 0
            else:
                position, moved_us = response.offset, response.time_us

            # The log may have grown past the position since the error. So if both the position and the leader are
            # unchanged since then, compare with the log end at the time of the error.
            is_unchanged_since_error = max(moved_us, leader.began_us) <= error_us
            log_end = leader.end_before(error_us + 1) if is_unchanged_since_error else leader.end
            # If the position after the latest response is valid, the error shows that the response never arrived.
            is_after_response = response is None and position == cursor.last_fetch.stop
            if is_after_response and log.start_offset <= position <= log_end and cursor.first_unused is not None:
                position = cursor.first_unused
            if position >= 0 and not log.start_offset <= position <= log_end:
                self._record_unfetched_change(cursor, log)
                self._offset_responses[client, key].pop(cursor, None)
                change = PositionChange(
                    "out-of-range",
                    listing.time_us,
                    client,
                    previous=position,
                    offset=listing.offset,
                    lookup=listing.timestamp,
                )
                cursor.set_position(change, log)
                return

    def _on_request_failed(self, traced: Traced, event: RequestFailed) -> None:
        if event.error == "OFFSET_OUT_OF_RANGE":
            for partition in event.partitions or (_ANY_PARTITION,):
                self._out_of_range_us[event.client, partition] = traced.time_us

    def _last_out_of_range_us(self, client: str, key: TopicPartition) -> int:
        """Return when a client last got OFFSET_OUT_OF_RANGE for a partition, or -1."""
        return max(self._out_of_range_us.get((client, name), -1) for name in (str(key), _ANY_PARTITION))

    # --- processing --------------------------------------------------------------------------------

    def _on_consumed(self, traced: Traced, event: RecordConsumed) -> None:
        """Count a record that a built-in member of a group has received as processed. The final read does not count."""
        if not event.final and (group := self._timeline.setting.client(traced.node).group):
            self._process(self.cursor(group, event.topic, event.partition), event.offset, traced.time_us, traced.node)

    def _on_processed(self, traced: Traced, event: RecordProcessed) -> None:
        """Credit an application's report to the group that it names, or to the only one that reads its partition."""
        share_groups = self._shares.groups_reading(event)
        # A report counts only if exactly one consumer group or share group fits it.
        if event.group and share_groups:
            cursors = []  # it names a share group
        elif event.group:
            cursors = [self.cursor(event.group, event.topic, event.partition)]
        else:
            group_cursors = self.cursors[partition_key(event.topic, event.partition)].values()
            # Prefer the groups that were active in this test to those that have only had a client at some time.
            cursors = [cursor for cursor in group_cursors if cursor.is_active] or [
                cursor for cursor in group_cursors if cursor.clients
            ]
        if len(cursors) == 1:
            self._adopt_only_reader(cursors[0], event.offset)
            self._process(cursors[0], event.offset, traced.time_us, workload="")
        elif not cursors and len(share_groups) == 1:
            self._shares.process(share_groups[0], event, traced.time_us)
        else:
            self.unattributed.append(event)

    def _adopt_only_reader(self, cursor: ReadCursor, offset: int) -> None:
        """Give a group the fetches of the only client that fetched a record which the group reports as processed.

        A consumer that neither joins nor commits cannot be linked to its group in any other way.
        """
        if cursor.connection is not None or cursor.ownership.owner is not None:
            return
        readers = (*self.cursors[cursor.key].values(), *self.ungrouped[cursor.key].values())
        fetchers = [reader for reader in readers if reader.latest_delivery(offset) is not None]
        if len(fetchers) == 1 and not fetchers[0].group:
            self._adopt(cursor, next(iter(fetchers[0].clients)))

    def _process(self, cursor: ReadCursor, offset: int, time_us: int, workload: str) -> None:
        """Mark the record at an offset as processed by a group.

        `workload` is the name of the built-in consumer that processed it, or empty if a user's application reported it.
        Several leaders may have used that offset, so the fetch that delivered it decides which record it was. Without
        such a fetch, it is taken to be the newest record at that offset.

        If an application reports an offset that no record has ever had, that is only noted as an ambiguity.
        """
        self.reporting.add(cursor.group)
        cursor.is_active = True
        fetch = cursor.latest_delivery(offset, workload)
        if fetch is None:
            if not workload and not self._was_written(cursor.key, offset):
                cursor.ambiguity.unwritten_report = offset
                return
        elif offset in cursor.processed[fetch.appender]:
            fetch = self._attribute_second_report(cursor, fetch, offset)
        elif not workload:  # only an application may still have a lost record of this offset in a queue
            self._update_possible_skips(cursor, fetch, offset, time_us)
        cursor.last_processed = offset

        if fetch is not None:
            appender, client = fetch.appender, fetch.client
        elif (log := self._log(cursor.key)) is not None and log.leaders:  # fetched before the test, or not traced yet
            appender, client = (log.appenders(offset) or log.leaders)[-1], workload
        else:
            return
        if self._keeps_details and not workload and offset not in cursor.processed[appender]:
            cursor.first_reports.append(Report(appender, offset, time_us))
        latest_change = cursor.changes[-1] if cursor.changes else None
        cursor.process(appender, offset, time_us, client, latest_change)

    def _was_written(self, key: TopicPartition, offset: int) -> bool:
        """Whether any leader's log of a partition has ever reached an offset."""
        return any(offset < leader.end for log in self._timeline.logs.get(key, ()) for leader in log.leaders)

    def _attribute_second_report(self, cursor: ReadCursor, latest: RecordRange, offset: int) -> RecordRange:
        """Return the fetch that a report is for, if the `latest` one at its offset has been reported already.

        The report is an application's statement that it has processed an offset. If a truncation let that offset be
        reused, the report may be for its other record, and so it is not certainly a repeat. The cursor's `ambiguity` is
        updated accordingly.
        """
        newer_record = self._ungrouped_fetch_of_newer_record(cursor, latest, offset)
        other_record = newer_record or cursor.unprocessed_predecessor(latest, offset)
        if other_record:
            cursor.ambiguity.possible_repeats.add(offset, offset + 1)
        cursor.ambiguity.possible_skips.pop(offset, None)  # with two reports, neither record was skipped
        return other_record or latest

    def _update_possible_skips(self, cursor: ReadCursor, fetch: RecordRange, offset: int, time_us: int) -> None:
        """Track the reused offsets whose first report may be for the lost record, and not for the one in the log.

        An application's report of processing names only an offset. After a truncation, the instance may still have had
        the lost record in a queue, unless it was killed or replaced since. If the report is for that one, the new
        record at the offset may have been skipped. `possible_skips` has such offsets, with the times of their reports.
        """
        possible_skips = cursor.ambiguity.possible_skips
        lost_record_fetch = cursor.unprocessed_predecessor(fetch, offset)
        if lost_record_fetch is not None and not self.members.was_interrupted(cursor, lost_record_fetch.time_us):
            possible_skips[offset] = time_us
        elif possible_skips and (log := self._log(cursor.key)) is not None:
            # An instance that has since reached a later record of the current log has worked through its queue.
            first_uncertain, reported_us = next(iter(possible_skips.items()))
            has_moved_on = (
                offset > first_uncertain and fetch.appender in log.leaders and log.survives(fetch.appender, offset)
            )
            if has_moved_on and not self.members.was_interrupted(cursor, reported_us):
                possible_skips.clear()

    def _ungrouped_fetch_of_newer_record(
        self, cursor: ReadCursor, fetch: RecordRange, offset: int
    ) -> RecordRange | None:
        """Return a fetch of a newer record at the same offset, which has the same client ID and no known group.

        The group may have made that fetch too.
        """
        ungrouped = self.ungrouped[cursor.key].get(fetch.client)
        other = None if ungrouped is None else ungrouped.latest_delivery(offset)
        return other if other is not None and other.appender.began_us > fetch.appender.began_us else None

    # --- commits -----------------------------------------------------------------------------------

    def _on_commit_requested(self, traced: Traced, event: OffsetCommitAsked | OffsetCommitted) -> None:
        """Identify a group's consumer by its commit, because that request names both the client ID and the group.

        Fetches of that client ID that had no group so far may then become the group's. This also notes the time of the
        group's first commit request after it has received records.
        """
        cursor = self.cursor(event.group, event.topic, event.partition)
        key, client = cursor.key, event.client
        # The client got a position from the group if OffsetFetch returned one, or led it to reset with ListOffsets.
        response = self._offset_responses[client, key].get(cursor)
        has_position_from_group = response is not None and (response.offset >= 0 or bool(response.resets))
        group_has_no_fetches = cursor.connection is None
        fetcher = self.ungrouped[key][client].connection if client in self.ungrouped[key] else None
        may_be_fetcher = client in self.ungrouped[key] and not (fetcher and self._is_other_library(cursor, fetcher))
        if group_has_no_fetches and not has_position_from_group and may_be_fetcher:
            self._adopt(cursor, client)  # it chose its partitions and offsets itself
        elif client not in cursor.clients and not self.members.has_owner(cursor):
            self._add_consumer(cursor, client, event.offset)
        # Nothing was fetched since the assignment, so record where the consumer resumed before the commit is applied.
        if cursor.ownership.is_resuming and (log := self._log(key)) is not None:
            self._record_unfetched_change(cursor, log)
        if cursor.commits.first_request_us is None and cursor.deliveries:
            cursor.commits.first_request_us = traced.time_us
            self.claimed.discard(cursor)

    def _adopt(self, cursor: ReadCursor, client: str) -> None:
        """Attribute the fetches of a client ID that had no group to one."""
        cursor.adopt(self.ungrouped[cursor.key][client])
        self._reassign_streams(cursor, client)

    def _add_consumer(self, cursor: ReadCursor, client: str, committed: int) -> None:
        """Add a client ID's fetches without a group to a group's cursor, now that the client commits for that group.

        This requires that the client has fetched the record just before the `committed` offset. Otherwise it may be a
        tool that sets the group's offsets.
        """
        ungrouped, log = self.ungrouped[cursor.key].get(client), self._log(cursor.key)
        if ungrouped is None or log is None or ungrouped.latest_delivery(committed - 1) is None:
            return
        response = self._offset_responses[client, cursor.key].get(cursor)
        # Its first position is now a jump from the group's position, so find the cause of that jump again.
        if ungrouped.changes:
            first = replace(ungrouped.changes[0], previous=cursor.position)
            ungrouped.changes[0] = explain_change(first, cursor, log, response, listing=None, was_rejected=False)
        cursor.continue_with(ungrouped)
        self._reassign_streams(cursor, client)

    def _reassign_streams(self, cursor: ReadCursor, client: str) -> None:
        """Delete a client ID's cursor without a group, and let its connections continue with a group's cursor."""
        ungrouped = self.ungrouped[cursor.key].pop(client)
        self._offset_responses[client, cursor.key].pop(cursor, None)
        for stream in self._streams.values():
            if stream.cursor is ungrouped:
                stream.cursor = cursor

    def _on_committed(self, traced: Traced, event: OffsetCommitted) -> None:
        """Record a commit. It is an operator's if its client is no member and has never read for the group."""
        cursor = self.cursor(event.group, event.topic, event.partition)
        if event.client == SET_UP:
            self._start_committed(cursor, event.offset, traced.time_us)
            return
        self._on_commit_requested(traced, event)
        is_member = event.generation >= 0  # a client outside the group commits with the generation -1
        group_cursors = (by_group[event.group] for by_group in self.cursors.values() if event.group in by_group)
        is_consumer = is_member or any(event.client in other.clients for other in group_cursors)
        if is_consumer:
            cursor.clients[event.client] = None
            # A plain commit is one outside a transaction. It also shows that the owner has not disconnected for good.
            cursor.commits.has_plain = cursor.is_active = True
            cursor.ownership.vanished_us = None
        self._commit(cursor, LedgerCommit(event.offset, traced.time_us, event.client, is_by_operator=not is_consumer))
        for other in self.cursors[cursor.key].values():
            is_its_fetch = other.client_fetches.get(event.client, range(-1)).stop == event.offset
            if is_its_fetch and cursor.connection is None and other.commits.first_request_us is None:
                self.claimed.add(other)

    def _on_phase(self, traced: Traced, event: PhaseBegan) -> None:
        """Note when the run begins to stop its clients, and start afresh when its faults or a new test begin."""
        if event.phase == "heal":
            self.members.end_us = traced.time_us
        elif event.phase in ("faults", "test"):
            self._begin_test()

    def _start_committed(self, cursor: ReadCursor, offset: int, time_us: int) -> None:
        """Treat a group as one that has been running. It is responsible for every record from its offset on."""
        self._commit(cursor, LedgerCommit(offset, time_us, client=""))
        cursor.first_change = PositionChange(
            "committed-offset", time_us, client="", previous=-1, offset=offset, cause_us=time_us
        )

    def _begin_test(self) -> None:
        """Begin a new test: bring each group's position up to date, and then discard what happened before."""
        self._initial_logs = {log for logs in self._timeline.logs.values() for log in logs}
        self.reporting.clear()
        self.unattributed.clear()
        self.claimed.clear()
        drop_keys(lambda cursor: self.overtaken[cursor].connection.closed_us is not None, self.overtaken)
        for key, cursors in self.cursors.items():
            for cursor in cursors.values():
                # A trace may begin with a snapshot of the cluster. That has a consumer's last fetch, but not the
                # OffsetFetch before it, so the fetch got no group. Give it to a group that knows its client ID.
                for client in list(self.ungrouped[key]):
                    is_its_client = client in cursor.clients or cursor in self._offset_responses[client, key]
                    if is_its_client and cursor.connection is None:
                        self._adopt(cursor, client)
                if (log := self._log(key)) is not None:
                    self._record_unfetched_change(cursor, log)
        for cursors in (*self.cursors.values(), *self.ungrouped.values()):
            for cursor in cursors.values():
                cursor.mark()  # forget its fetches and reports, and keep its position


def _is_jump(
    cursor: ReadCursor, stream: _Stream | None, connection: ObservedConnection, offset: int, *, follows_response: bool
) -> bool:
    """Whether a fetch at an offset counts as a change of a cursor's position, and not as reading on.

    `stream` has the earlier fetches on the same connection. `follows_response` is true if an OffsetFetch response led
    the client to this offset. Such a fetch counts as a change even if the offset is the same as before, provided that
    it is the first after an assignment or comes from another connection.
    """
    stream_position = stream.position if stream and stream.cursor is cursor else cursor.position
    if follows_response:
        is_new_start = cursor.ownership.is_resuming or cursor.connection is not connection
        return is_new_start or offset != stream_position
    if offset == stream_position:
        return False
    owner = cursor.ownership.owner
    if owner is None or owner.connection.client == connection.client:
        return offset != cursor.position
    # This client ID does not own the partition, but may have been cut off before it learned that. It is no jump if it
    # continues after its own latest fetch, or repeats that fetch because the response did not arrive.
    latest_fetch = cursor.client_fetches.get(connection.client)
    return latest_fetch is None or offset not in (latest_fetch.start, latest_fetch.stop)


def _assumed_seek(cursor: ReadCursor, connection: ObservedConnection, offset: int, time_us: int) -> PositionChange:
    """Return the jump of a cursor to an offset as a seek, which it is unless a lookup or a truncation explains it."""
    return PositionChange(
        "seek",
        time_us,
        connection.client,
        previous=cursor.position,
        offset=offset,
        is_new_owner=cursor.ownership.has_new_owner,
        is_by_other=cursor.is_read_by_other(connection),
    )


def _retract_unfollowed_reset(cursor: ReadCursor, change: PositionChange) -> PositionChange:
    """Return a position change. If it disproves the cursor's previous change, remove that one and take its place.

    After OFFSET_OUT_OF_RANGE, a consumer is assumed to have reset its position as soon as it sends a ListOffsets
    request. If no fetch followed that, and the consumer now resets to the other end of the log, the request only
    measured the lag. A change's `lookup` is the end of the log that it requested.
    """
    last = cursor.changes[-1] if cursor.changes else None
    if last is None or last.cause != "out-of-range" or change.cause != "out-of-range":
        return change
    was_never_followed = last.time_us > cursor.fetched_us
    if was_never_followed and last.lookup != change.lookup:
        cursor.changes.pop()
        return replace(change, previous=last.previous)
    return change


def _continues(
    cursor: ReadCursor, log: PartitionLog, response: OffsetResponse | None, offset: int, *, is_seek: bool
) -> bool:
    """Whether a fetch from a connection without a group continues a group's position, and so belongs to it.

    `response` is the client's pending OffsetFetch response for the group, if any. `is_seek` is true if the client chose
    to look up `offset` with ListOffsets, without being forced to by OFFSET_OUT_OF_RANGE.
    """
    is_first_since_assignment = cursor.ownership.is_resuming
    if is_first_since_assignment and (response is None or (response.offset < 0 and not response.resets)):
        return True  # neither OffsetFetch nor a reset gave it an offset, so it chose its own
    if response is not None and is_first_since_assignment and response.leads_to(offset):
        return True  # it may have reset its position on another connection, before the leader changed
    if is_seek:
        return False
    if response is not None and is_first_since_assignment and diverges_at(log, offset, response.offset):
        return True  # the log was truncated below the committed offset, so it resumes at the point of truncation
    # It may also read on, repeat its last fetch, return to the committed offset, or leave a deleted or lost position.
    committed = 0 if cursor.commits.latest is None else cursor.commits.latest.offset
    is_retry = offset in cursor.last_fetch and offset >= committed
    is_rewind = cursor.commits.latest is not None and offset == committed  # as after an aborted transaction
    is_out_of_range = max(cursor.position, committed) < log.start_offset <= offset
    return offset == cursor.position or is_retry or is_rewind or is_out_of_range or is_truncated(cursor, log)
