"""Turn the requests and responses on one connection to Apache Kafka into the events that Fencepost's brokers trace."""

from __future__ import annotations

import time
from collections import Counter
from collections.abc import Callable, Iterable, Iterator
from dataclasses import dataclass, field, replace
from itertools import count

from msgspec import structs

from fencepost.base.errors import ErrorCode
from fencepost.base.ids import TopicPartition
from fencepost.base.trace.clients import (
    ClientConnected,
    ClientDisconnected,
    OffsetListed,
    ProduceAppended,
    ProduceCompleted,
    RecordsFetched,
    RequestFailed,
)
from fencepost.base.trace.event import TraceEvent
from fencepost.base.trace.groups import (
    ConsumerAssigned,
    GroupAssigned,
    JoinRequested,
    OffsetCommitAsked,
    OffsetCommitted,
    OffsetFetched,
    TxnOffsetCommitted,
)
from fencepost.base.trace.transactions import TransactionStateChanged
from fencepost.lab.targets.kafka.frames import RequestFrame, known_versions
from fencepost.lab.targets.kafka.observed_logs import ObservedLogs
from fencepost.protocol.records.summary import claimed_header, first_record_checksum, visible_records
from fencepost.protocol.records.traced import batch_received
from fencepost.protocol.wire import INT16, ApiKey, Message, api_name, decode_produce_request
from fencepost.protocol.wire.messages import encode_message
from fencepost.protocol.wire.partial_errors import PartErrors, topic_key
from fencepost.protocol.wire.response_errors import errors_in
from fencepost.server.groups.consumer_protocol import assigned_partitions

_CONNECTIONS = count(1)
_API_VERSIONS_ERROR_AT = 8


@dataclass(slots=True)
class _Exchange:
    """A request without a delivered response. `on_delivery` has the events that count only if the client gets it."""

    request: RequestFrame
    injected: str
    part_errors: PartErrors
    began_s: float = field(default_factory=time.monotonic)
    batches: dict[TopicPartition, ProduceAppended] = field(default_factory=dict)
    on_delivery: list[TraceEvent] = field(default_factory=list)


class ClientObserver:
    """Observes one client connection. Its methods raise MalformedMessage."""

    def __init__(self, logs: ObservedLogs, node: str, client: str, address: tuple[str, int]) -> None:
        self._logs = logs
        self._node = node
        self._client = client
        self._number = next(_CONNECTIONS)
        self._unannounced: ClientConnected | None = ClientConnected(client, self._number, address[0], port=address[1])
        self._exchanges: dict[RequestFrame, _Exchange] = {}
        self._fetch_offsets: dict[TopicPartition, int] = {}  # an incremental fetch omits those that are unchanged
        self._handlers: dict[int, Callable[[_Exchange, Message], None]] = {
            ApiKey.METADATA: self._on_metadata,
            ApiKey.PRODUCE: self._on_produce,
            ApiKey.FETCH: self._on_fetch,
            ApiKey.LIST_OFFSETS: self._on_list_offsets,
            ApiKey.SYNC_GROUP: self._on_sync_group,
            ApiKey.CONSUMER_GROUP_HEARTBEAT: self._on_heartbeat,
            ApiKey.OFFSET_FETCH: self._on_offset_fetch,
            ApiKey.OFFSET_COMMIT: self._on_offset_commit,
            ApiKey.TXN_OFFSET_COMMIT: self._on_txn_offset_commit,
            ApiKey.INIT_PRODUCER_ID: self._on_init_producer,
            ApiKey.END_TXN: self._on_end_txn,
        }

    def on_request(self, request: RequestFrame, injected: str, part_errors: PartErrors | None = None) -> None:
        """Observe a request. A fault gives it the error `injected`, or some of its parts the `part_errors`."""
        if not request.is_known:
            return
        api_key, exchange = request.header.api_key, _Exchange(request, injected, part_errors or {})
        self._announce(request)
        if request.expects_response:
            self._exchanges[request] = exchange
        if api_key == ApiKey.PRODUCE:
            self._on_batches(exchange)
        elif api_key == ApiKey.JOIN_GROUP and not injected:
            message = request.message
            timeouts = message.session_timeout, getattr(message, "rebalance_timeout", message.session_timeout)
            session_ms, rebalance_ms = (round(timeout.total_seconds() * 1000) for timeout in timeouts)
            self._emit(JoinRequested(message.group_id, self._client, session_ms, rebalance_ms))
        elif api_key == ApiKey.OFFSET_COMMIT and not injected:
            failed = [(self._logs.name(topic), number) for topic, number in exchange.part_errors]
            for key, part in self._partitions(request.message.topics):
                if key not in failed:
                    self._emit(OffsetCommitAsked(request.message.group_id, *key, part.committed_offset, self._client))

    def on_response(self, request: RequestFrame, frame: bytes) -> bytes:
        """Observe a response that a fault may yet hold or lose, and return the frame to deliver."""
        if (exchange := self._exchanges.get(request)) is None:
            return frame
        api_key = request.header.api_key
        if api_key == ApiKey.API_VERSIONS:
            return _with_known_versions(request, frame)
        response = request.decode_response(frame)
        if handler := self._handlers.get(api_key):
            handler(exchange, response)
        for error, times in Counter(errors_in(response)).items():
            is_injected = bool(exchange.injected) or error in exchange.part_errors.values()
            failure = self._client, api_name(api_key), error.name, times, is_injected
            names_topics = api_key == ApiKey.METADATA and error is ErrorCode.UNKNOWN_TOPIC_OR_PARTITION
            topics = tuple(topic.name for topic in response.topics if topic.error_code == error) if names_topics else ()
            exchange.on_delivery.append(RequestFailed(*failure, connection=self._number, topics=topics))
        return frame

    def on_delivery(self, request: RequestFrame) -> None:
        """Observe that a response is sent to the client."""
        for event in self._exchanges.pop(request).on_delivery if request in self._exchanges else ():
            self._emit(event)

    def on_close(self) -> None:
        """Observe the end of the connection."""
        for event in (event for exchange in self._exchanges.values() for event in exchange.on_delivery):
            if isinstance(event, ProduceCompleted):
                self._emit(structs.replace(event, responded=False))
        if self._unannounced is None:
            self._emit(ClientDisconnected(self._client, self._number))

    def _emit(self, event: TraceEvent) -> None:
        self._logs.emit(self._node, event)

    def _announce(self, request: RequestFrame) -> None:
        if self._unannounced is None:
            return
        if request.header.api_key != ApiKey.API_VERSIONS:
            self._emit(self._unannounced)
            self._unannounced = None
        elif name := getattr(request.message, "client_software_name", ""):
            software = f"{name} {request.message.client_software_version}"
            self._unannounced = structs.replace(self._unannounced, software=software)

    def _partitions(
        self, topics: Iterable[Message] | None, index: str = "partition_index", parts: str = "partitions"
    ) -> Iterator[tuple[TopicPartition, Message]]:
        for topic in topics or ():
            name = self._logs.name(topic_key(topic))
            yield from ((TopicPartition(name, getattr(part, index)), part) for part in getattr(topic, parts))

    def _accepted(self, request: Message, response: Message) -> Iterator[tuple[TopicPartition, Message, Message]]:
        """Yield each partition without an error, with its element of the request and of the response."""
        requested = dict(self._partitions(request.topics))
        return ((key, requested[key], part) for key, part in self._partitions(response.topics) if not part.error_code)

    # --- records -----------------------------------------------------------------------------------

    def _on_metadata(self, _exchange: _Exchange, response: Message) -> None:
        named = (topic for topic in response.topics if topic.name and getattr(topic, "topic_id", None))
        self._logs.topic_names.update((topic.topic_id, topic.name) for topic in named)

    def _on_batches(self, exchange: _Exchange) -> None:
        message = decode_produce_request(exchange.request.header.version, exchange.request.body)
        for topic, parts in message.topics:
            for number, records in parts:
                key, header = TopicPartition(self._logs.name(topic), number), claimed_header(records)
                self._emit(batch_received(records, self._client, *key, acks=message.acks, connection=self._number))
                batch = exchange.batches[key] = ProduceAppended(
                    self._client, *key, -1, header.record_count, -1, message.acks, header.crc, header.size_bytes,
                    header.producer_id, header.producer_epoch, header.base_sequence, message.transactional_id or "",
                    connection=self._number, first_record=first_record_checksum(records or b"", header),
                    first_timestamp=header.base_timestamp,
                )  # fmt: skip
                part_error = exchange.part_errors.get((topic, number))
                injected = exchange.injected if part_error is None else part_error.name
                if not injected:
                    self._logs.on_sent(batch)
                elif message.acks == 0:
                    self._emit(_completed(exchange, batch, -1, injected))

    def _on_produce(self, exchange: _Exchange, response: Message) -> None:
        for key, part in self._partitions(response.responses, "index", "partition_responses"):
            batch = exchange.batches[key]
            if part.base_offset >= 0:
                self._logs.on_stored(self._node, batch, part.base_offset)
            exchange.on_delivery.append(_completed(exchange, batch, part.base_offset, ErrorCode(part.error_code).name))

    def _on_fetch(self, exchange: _Exchange, response: Message) -> None:
        request = exchange.request.message
        self._fetch_offsets |= {key: part.fetch_offset for key, part in self._partitions(request.topics, "partition")}
        for key, part in self._partitions(response.responses):
            if not part.records:
                continue
            self._logs.on_fetched(self._node, key, part.records)
            offset = self._fetch_offsets.get(key, claimed_header(part.records).base_offset)
            aborted = [
                (transaction.producer_id, transaction.first_offset) for transaction in part.aborted_transactions or ()
            ]
            visible, last = visible_records(part.records, offset, aborted)
            if last.last_offset >= offset:
                fetched = RecordsFetched(
                    self._client, *key, offset, last.last_offset, visible, last.leader_epoch, part.high_watermark,
                    part.last_stable_offset, len(part.records), bool(request.isolation_level), self._number,
                )  # fmt: skip
                exchange.on_delivery.append(fetched)

    def _on_list_offsets(self, exchange: _Exchange, response: Message) -> None:
        for key, requested, part in self._accepted(exchange.request.message, response):
            self._emit(OffsetListed(self._client, *key, requested.timestamp, part.offset, self._number))

    # --- groups and transactions -------------------------------------------------------------------

    def _on_sync_group(self, exchange: _Exchange, response: Message) -> None:
        request = exchange.request.message
        if not response.error_code and getattr(response, "protocol_type", None) in (None, "consumer"):
            owner = getattr(request, "group_instance_id", None) or request.member_id
            member = request.group_id, request.generation_id, owner
            partitions = tuple(map(str, assigned_partitions(bytes(response.assignment))))
            self._emit(GroupAssigned(*member, partitions, self._client, self._number))

    def _on_heartbeat(self, exchange: _Exchange, response: Message) -> None:
        if not response.error_code and response.assignment is not None:
            member = exchange.request.message.group_id, response.member_id or "", response.member_epoch
            topics = response.assignment.topic_partitions
            partitions = tuple(f"{self._logs.name(topic.topic_id)}-{n}" for topic in topics for n in topic.partitions)
            self._emit(ConsumerAssigned(*member, partitions, self._client, self._number))

    def _on_offset_fetch(self, exchange: _Exchange, response: Message) -> None:
        for group in getattr(response, "groups", [response]):
            name = exchange.request.message.group_id if group is response else group.group_id
            for key, part in self._partitions(group.topics):
                if not part.error_code:
                    self._emit(OffsetFetched(name, *key, part.committed_offset, -1, self._client))

    def _on_offset_commit(self, exchange: _Exchange, response: Message) -> None:
        request = exchange.request.message
        for key, part, _ in self._accepted(request, response):
            generation = request.generation_id_or_member_epoch
            self._emit(OffsetCommitted(request.group_id, generation, *key, part.committed_offset, -1, self._client))

    def _on_txn_offset_commit(self, exchange: _Exchange, response: Message) -> None:
        request = exchange.request.message
        for key, part, _ in self._accepted(request, response):
            producer = request.producer_id, request.transactional_id, self._client
            commit = TxnOffsetCommitted(
                request.group_id, -1, key.topic, key.partition, part.committed_offset, *producer
            )
            self._logs.on_pending_offset(self._node, commit)

    def _on_init_producer(self, exchange: _Exchange, response: Message) -> None:
        if not response.error_code and (name := exchange.request.message.transactional_id):
            self._logs.on_producer_initialized(response.producer_id)
            self._emit(TransactionStateChanged(name, "Empty", response.producer_id, response.producer_epoch))

    def _on_end_txn(self, exchange: _Exchange, response: Message) -> None:
        request = exchange.request.message
        if not response.error_code:
            producer = request.producer_id, request.producer_epoch
            self._logs.on_transaction_ended(self._node, *producer, is_commit=request.committed)


def _completed(exchange: _Exchange, batch: ProduceAppended, offset: int, error: str) -> ProduceCompleted:
    latency_us = round((time.monotonic() - exchange.began_s) * 1e6)
    return ProduceCompleted(
        batch.client, batch.topic, batch.partition, offset, batch.count, -1, batch.acks, batch.checksum, latency_us,
        error, batch.acks != 0, False, batch.producer_id, batch.producer_epoch, batch.base_sequence, batch.connection,
        batch.first_record, batch.first_timestamp,
    )  # fmt: skip


def _with_known_versions(request: RequestFrame, frame: bytes) -> bytes:
    """Keep a client from choosing versions that the observer cannot decode, which a newer Kafka offers."""
    if INT16.unpack_from(frame, _API_VERSIONS_ERROR_AT)[0]:  # an error response may have another version
        return frame
    response = request.decode_response(frame)
    apis = tuple(
        replace(api, max_version=min([api.max_version, *known_versions(api.api_key)[-1:]])) for api in response.api_keys
    )
    if apis == response.api_keys:
        return frame
    return request.response_frame([encode_message(replace(response, api_keys=apis))])
