"""Fetches each partition from its broker, and buffers responses until `poll` returns them (Java: `AbstractFetch`).

A broker gets one fetch at a time, and none while records from its last response are still buffered.
"""

from __future__ import annotations

import asyncio
from collections import deque
from collections.abc import Iterator
from functools import partial
from itertools import islice

from msgspec import Struct

from fencepost.base.errors import ErrorCode
from fencepost.base.ids import TopicPartition, partition_key
from fencepost.base.units import NEVER
from fencepost.client.consumer.config import ConsumerConfig
from fencepost.client.consumer.fetch_session import FetchSessionHandler, PartitionFetch
from fencepost.client.consumer.positions import FetchPosition, Positions, SubscribedPartition
from fencepost.client.consumer.records import ConsumerRecord, RecordReader
from fencepost.client.errors import LEADER_MOVED, STALE_METADATA, BrokerError, ClientError, IllegalState, Kafka
from fencepost.client.metadata import NO_TOPIC_ID, BrokerEndpoint, Metadata
from fencepost.client.network import NetworkClient
from fencepost.client.timing import now_ms
from fencepost.protocol.wire import ApiKey, Message


def handle_fetch_error(partition: TopicPartition, code: ErrorCode, metadata: Metadata) -> None:
    """Prepare for a retry after a partition's error, or raise it."""
    if code in STALE_METADATA or code is ErrorCode.OFFSET_NOT_AVAILABLE:
        metadata.request_update()
    elif code is ErrorCode.TOPIC_AUTHORIZATION_FAILED:
        raise BrokerError(code, partition.topic)
    elif code is ErrorCode.CORRUPT_MESSAGE:
        raise Kafka(f"{partition} is corrupt")
    elif code not in (ErrorCode.UNKNOWN_LEADER_EPOCH, ErrorCode.UNKNOWN_SERVER_ERROR):
        raise IllegalState(f"unexpected error {code.name} in a fetch of {partition}")


class _Buffered(Struct):
    """One partition's part of a response."""

    session: FetchSessionHandler
    partition: TopicPartition
    error: ErrorCode
    reader: RecordReader
    records: Iterator[ConsumerRecord]


class _ReadReplica(Struct):
    """The follower to which the leader of one epoch redirected the consumer (KIP-392)."""

    node_id: int
    leader_epoch: int
    expires_ms: int


class Fetcher:
    """The fetch sessions and the buffer of one consumer."""

    def __init__(self, config: ConsumerConfig, network: NetworkClient, positions: Positions) -> None:
        self.sessions: dict[int, FetchSessionHandler] = {}
        self.buffer: deque[_Buffered] = deque()
        self._config = config
        self._reads_committed = config.reads_committed
        self._network = network
        self._metadata = network.metadata
        self._positions = positions
        self._session_of: dict[TopicPartition, FetchSessionHandler] = {}
        self._read_replicas: dict[TopicPartition, _ReadReplica] = {}

    def send_fetches(self, now: int) -> int:
        """Send the fetches that are due, and return when the next delayed one is. Call it after `start_lookups`."""
        changed, self._positions.changed = self._positions.changed, {}
        for partition in changed:
            self._route(partition, now)
        retry_ms = NEVER
        for session in self.sessions.values():
            if session.is_in_flight or session.buffered or not session.wanted:
                continue
            if session.backoff.until_ms > now:
                retry_ms = min(retry_ms, session.backoff.until_ms)
            elif self._network.ready(session.node, now):
                if self._positions.is_suspended:  # `ready` has opened the connection, which a running consumer has
                    continue
                response = self._network.send(session.node, ApiKey.FETCH, session.build_request)
                response.add_done_callback(partial(self._on_fetched, session))
            elif self._network.is_unavailable(session.node):
                self._on_failure(session)
        return retry_ms

    def _on_fetched(self, session: FetchSessionHandler, result: asyncio.Future[Message]) -> None:
        try:
            response = result.result()
        except ClientError:
            self._on_failure(session)
        else:
            self._on_response(session, response)
        self._end_expired_leases(now_ms())
        self._network.changed.notify()

    def _end_expired_leases(self, now: int) -> None:
        """A follower that has stopped replicating returns no records, so nothing else would route the partition."""
        for partition, replica in self._read_replicas.items():
            if now > replica.expires_ms:
                self._positions.changed[partition] = None

    def _on_response(self, session: FetchSessionHandler, response: Message) -> None:
        """Buffer records and errors. Positions change only in `collect`."""
        if not session.on_response(response):
            if response.error_code is ErrorCode.FETCH_SESSION_TOPIC_ID_ERROR:
                self._metadata.request_update()
            session.backoff.extend(now_ms())
            return
        has_records = has_errors = False
        for topic in response.responses:
            name = session.topic_name(topic)
            for data in topic.partitions:
                if (partition := partition_key(name, data.partition_index)) not in session.sent:
                    continue
                sent = session.sent[partition]
                if data.error_code in LEADER_MOVED and hasattr(response, "node_endpoints"):
                    self._metadata.apply_leader_hint(partition, data.current_leader, response.node_endpoints)
                if (replica := getattr(data, "preferred_read_replica", -1)) >= 0:
                    expires_ms = now_ms() + (self._config.rules.follower_lease_ms or self._config.metadata_max_age_ms)
                    self._read_replicas[partition] = _ReadReplica(replica, sent.leader_epoch, expires_ms)
                    self._positions.changed[partition] = None
                if data.records or data.error_code:
                    transactions = data.aborted_transactions if self._reads_committed else None
                    aborted = (
                        [(transaction.producer_id, transaction.first_offset) for transaction in transactions]
                        if transactions
                        else []
                    )
                    check_crcs = self._config.check_crcs
                    reader = RecordReader(partition, data.records or b"", sent.offset, aborted, check_crcs=check_crcs)
                    self.buffer.append(_Buffered(session, partition, data.error_code, reader, iter(reader)))
                    session.buffered += 1
                has_records |= bool(data.records)
                has_errors |= bool(data.error_code) or replica >= 0
        if has_errors and not has_records:
            session.backoff.extend(now_ms())
        else:
            session.backoff.reset()

    def _on_failure(self, session: FetchSessionHandler) -> None:
        """Go back to the leaders after a request to a broker has failed."""
        session.on_failure()
        for partition in session.wanted:
            self._use_leader(partition)

    def collect(self) -> list[ConsumerRecord]:
        """Return up to `max.poll.records` records, and advance the positions. Records come before an error."""
        records: list[ConsumerRecord] = []
        room = self._config.max_poll_records
        while self.buffer and room:
            head = self.buffer[0]
            state = self._positions.states.get(head.partition)
            is_current = state is not None and state.is_fetchable and state.position.offset == head.reader.next_offset
            if is_current and head.error and records:
                break
            try:
                if is_current and head.error:
                    self._on_error(head.partition, head.error)
                elif is_current:
                    self._read(head, records, room)
            except ClientError:  # the next fetch repeats it
                self._drop_head()
                if records:
                    break
                raise
            if room := self._config.max_poll_records - len(records):
                self._drop_head()
        return records

    def _drop_head(self) -> None:
        self.buffer.popleft().session.buffered -= 1

    def _read(self, head: _Buffered, records: list[ConsumerRecord], room: int) -> None:
        reader, offset = head.reader, head.reader.next_offset
        try:
            records.extend(islice(head.records, room))  # it keeps those before a corrupt batch
        finally:
            if reader.next_offset > offset:
                self._positions.advance(head.partition, FetchPosition(reader.next_offset, reader.leader_epoch))

    def _on_error(self, partition: TopicPartition, code: ErrorCode) -> None:
        was_follower = self._use_leader(partition)
        if code is not ErrorCode.OFFSET_OUT_OF_RANGE:
            handle_fetch_error(partition, code, self._metadata)
        elif not was_follower:  # a follower may only be behind
            self._positions.on_out_of_range(partition)

    def _use_leader(self, partition: TopicPartition) -> bool:
        self._positions.changed[partition] = None
        return self._read_replicas.pop(partition, None) is not None

    def _route(self, partition: TopicPartition, now: int) -> None:
        state = self._positions.states.get(partition)
        node = None
        if state is not None and state.is_fetchable:
            follower = self._follower(partition, state, now) if partition in self._read_replicas else None
            if (node := follower or state.leader) is None:
                self._metadata.request_update()
        old = self._session_of.pop(partition, None)
        if old is not None and (node is None or node.id != old.node.id):
            old.want(partition, None)
        if state is None or node is None:
            self._read_replicas.pop(partition, None)
            return
        if node.id not in self.sessions:
            self.sessions[node.id] = FetchSessionHandler(self._config, node)
        session = self._session_of[partition] = self.sessions[node.id]
        session.node = node
        topic_id = state.topic_id or NO_TOPIC_ID
        session.want(partition, PartitionFetch(topic_id, state.position.offset, state.leader_epoch))

    def _follower(self, partition: TopicPartition, state: SubscribedPartition, now: int) -> BrokerEndpoint | None:
        """Return the follower that the leader chose, or drop that choice if it is no longer valid."""
        replica = self._read_replicas[partition]
        if replica.leader_epoch == state.leader_epoch and now <= replica.expires_ms:
            info, node = self._metadata.partitions.get(partition), self._metadata.nodes.get(replica.node_id)
            if info and node and node.id in info.replicas and node.id not in info.offline_replicas:
                return node
            self._metadata.request_update()
        del self._read_replicas[partition]
        return None
