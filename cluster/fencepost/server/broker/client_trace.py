"""Traces what each client sent and received, per connection and per request.

A `RequestTrace` exists only while the tracer is enabled. Its events are emitted just before the response is written, so
that a broker which is killed has never sent an acknowledgement that the trace lacks.
"""

from __future__ import annotations

import asyncio
from collections.abc import Mapping, Sequence
from itertools import count

from msgspec import Struct, field

from fencepost.base.errors import NO_ERROR, ErrorCode
from fencepost.base.histogram import Histogram
from fencepost.base.ids import TopicId, TopicPartition
from fencepost.base.ports import Buffer, Tracer
from fencepost.base.trace.clients import (
    ClientConnected,
    ClientDisconnected,
    LoginFailed,
    ProduceCompleted,
    RequestFailed,
    RequestsServed,
    RequestThrottled,
)
from fencepost.base.trace.event import TraceEvent
from fencepost.protocol.records import BatchHeader
from fencepost.protocol.wire import API_VERSIONS_KEY, MalformedMessage, ProduceResult, api_name, decode_request
from fencepost.protocol.wire.response_errors import response_errors
from fencepost.server.broker.fetching.sessions import ReadTarget
from fencepost.server.broker.security.authenticator import AUTHENTICATE, HANDSHAKE, Caller

_SUMMARY_INTERVAL_S = 1.0
_SOFTWARE_SINCE = 3
_SOFTWARE_BYTES_MAX = 1024
_DELETED_TOPICS_MAX = 1000
_GROUP_API_KEYS = frozenset((8, 11, 12, 13, 14, 28, 68, 76))
"""OffsetCommit, JoinGroup, Heartbeat, LeaveGroup, SyncGroup, TxnOffsetCommit and the heartbeats of newer groups."""
_MEMBERSHIP_API_KEYS = frozenset((11, 12, 14, 68, 76))
"""JoinGroup, Heartbeat, SyncGroup and the heartbeats of newer groups, which only a member's own client sends."""


class TracedTopicNames:
    """Names topic IDs in the trace. A client goes on using the ID of a deleted topic until it refreshes metadata."""

    def __init__(self) -> None:
        self._current: Mapping[TopicId, str] = {}
        self._deleted: dict[TopicId, str] = {}

    def update(self, names: Mapping[TopicId, str]) -> None:
        """Take the names from a new metadata image, and remember those that it no longer has."""
        if names is self._current:
            return
        self._deleted |= {topic_id: name for topic_id, name in self._current.items() if topic_id not in names}
        for oldest in list(self._deleted)[:-_DELETED_TOPICS_MAX]:
            del self._deleted[oldest]
        self._current = names

    def name(self, topic: str | TopicId) -> str:
        """Return the name of a topic that a request refers to."""
        return topic if isinstance(topic, str) else self._current.get(topic) or self.deleted(topic)

    def deleted(self, topic_id: TopicId) -> str:
        """Return the name of a topic that no longer exists, or its ID if this broker never knew it."""
        return self._deleted.get(topic_id, str(topic_id))


class RequestStatistics:
    """Counts and times a broker's requests, and traces one summary per API and second."""

    def __init__(self, tracer: Tracer) -> None:
        self.tracer = tracer
        self.connection_ids = count(1)
        self._times: dict[int, tuple[Histogram, Histogram]] = {}
        self._timer: asyncio.TimerHandle | None = None

    def record(self, api_key: int, total_us: int, remote_us: int) -> None:
        times = self._times.get(api_key)
        if times is None:
            times = self._times[api_key] = (Histogram(), Histogram())
            if self._timer is None:
                self._timer = asyncio.get_running_loop().call_later(_SUMMARY_INTERVAL_S, self.flush)
        times[0].add(total_us)
        times[1].add(remote_us)

    def flush(self) -> None:
        """Emit the summaries of the requests since the last flush."""
        if self._timer is not None:
            self._timer.cancel()
        times, self._times, self._timer = self._times, {}, None
        for api_key, (total, remote) in times.items():
            self.tracer.emit(RequestsServed(api_name(api_key), total.count, total.flattened(), remote.flattened()))


class ConnectionTrace:
    """The identity of one connection's client, and its last requests, for an observer that starts late."""

    def __init__(
        self, statistics: RequestStatistics, caller: Caller, host: str, port: int, broker_address: tuple[str, int]
    ) -> None:
        self.statistics = statistics
        self.tracer = statistics.tracer
        self.loop = asyncio.get_running_loop()  # before Python 3.12, looking it up takes a system call
        self.number = next(statistics.connection_ids)
        self.client: str | None = None
        self.request_began_s = 0.0
        self.last_writes: dict[TopicPartition, tuple[int, int]] = {}
        """The producer ID and acks of the last batch that it appended to each partition."""
        self.awaited: Sequence[ReadTarget] = ()
        """The positions of its last fetch, unless that returned records or an error."""
        self.awaits_committed = False
        self.last_fetch: Sequence[ReadTarget] = ()
        self.last_fetch_due_s = 0.0
        self.older_release = ""
        """The release that would have served the request that closes this connection."""
        self._membership_request: tuple[int, int, bytes] | None = None
        self._caller = caller
        self.host = host
        self.port = port
        self.broker_host, self.broker_port = broker_address
        self._api_versions: tuple[int, bytes] | None = None
        self._is_announced = False

    def begin(self, api_key: int, version: int, body: memoryview) -> RequestTrace | None:
        """Return the trace of a new request, or None if nothing is traced."""
        if api_key == API_VERSIONS_KEY and version >= _SOFTWARE_SINCE:
            self._api_versions = version, bytes(body[:_SOFTWARE_BYTES_MAX])  # tracing may begin later
        elif api_key in _MEMBERSHIP_API_KEYS:
            self._membership_request = api_key, version, bytes(body)
        if not self.tracer.enabled:
            self._is_announced = False
            return None
        if not self._is_announced and api_key not in (API_VERSIONS_KEY, HANDSHAKE, AUTHENTICATE):
            self.announce()
        group_request = bytes(body) if api_key in _GROUP_API_KEYS else b""
        return RequestTrace(self, self.client or "", api_key, version, self.request_began_s, group_request)

    def announce(self) -> None:
        """Trace which client is connected, unless it has sent no request yet."""
        if self.client is not None:
            self._is_announced = True
            identity = self.host, self._caller.principal, self.software(), self.port
            self.tracer.emit(ClientConnected(self.client, self.number, *identity))

    def login_failed(self, error: ErrorCode, reason: str) -> None:
        """Trace a failed SASL exchange."""
        if self.tracer.enabled:
            self.tracer.emit(LoginFailed(self.client or "", self.host, error.name, reason))

    def closed(self, reason: str) -> None:
        """Trace the end of the connection."""
        if self.tracer.enabled and self.client is not None:
            if not self._is_announced:
                self.announce()
            self.tracer.emit(ClientDisconnected(self.client, self.number, reason, self.older_release))

    def membership(self) -> tuple[str, str]:
        """Return the group and member ID that the connection last spoke for, or empty strings."""
        if self._membership_request is None:
            return "", ""
        try:
            message = decode_request(*self._membership_request)
        except MalformedMessage:  # the handler has rejected it
            return "", ""
        return message.group_id, message.member_id

    def software(self) -> str:
        """Return the name and version of the client's library, if it has reported them."""
        if self._api_versions is None:
            return ""
        try:
            message = decode_request(API_VERSIONS_KEY, *self._api_versions)
        except MalformedMessage:  # the handler has rejected it, or the name was too long to keep
            return ""
        return f"{message.client_software_name} {message.client_software_version}"


class ProducedBatch(Struct, frozen=True):
    """One batch of a Produce request. `header` is as the client sent it; `result` changes until the response."""

    topic: str
    header: BatchHeader
    result: ProduceResult
    acks: int
    leader_epoch: int = -1
    is_duplicate: bool = False
    first_record: int = -1
    topic_id: str = ""


class RequestTrace(Struct, eq=False):
    """Collects what a response carries, until it is sent or its connection closes."""

    connection: ConnectionTrace
    client: str
    _api_key: int
    _version: int
    _began_s: float
    _group_request: bytes = b""
    """Decoded only after an error, to name the group."""
    events: list[TraceEvent] = field(default_factory=list)
    """Emitted only if the response is sent."""
    errors: Sequence[ErrorCode] | None = None
    """Produce and Fetch set these, so that their responses need not be decoded again."""
    failed_partitions: Sequence[tuple[str, int, ErrorCode]] = ()
    """The topic, partition and error of each part of a Fetch response that has an error."""
    unknown_topics: tuple[str, ...] = ()
    """The topics of a Metadata response that do not exist."""
    is_injected: bool = False
    injected_errors: Sequence[ErrorCode] = ()
    """The errors of a fault that fails only a part of the request."""
    _batches: list[ProducedBatch] = field(default_factory=list)
    _waiting_since_s: float | None = None
    _is_finished: bool = False

    def produced(self, batch: ProducedBatch) -> None:
        """Record a batch that was appended or rejected."""
        if self._is_finished:  # the connection closed while the request waited for its transaction coordinator
            self._complete(batch, 0, responded=False)
        else:
            self._batches.append(batch)

    def waiting(self) -> None:
        """Start Kafka's remote time: the request now waits for followers or for records."""
        self._waiting_since_s = self.connection.loop.time()

    def throttled(self, throttle_ms: int, quota: float) -> None:
        """Trace that the request exceeded its client's quota."""
        self.connection.tracer.emit(RequestThrottled(self.client, api_name(self._api_key), throttle_ms, round(quota)))

    def read_errors(self, body: Sequence[Buffer]) -> None:
        """Record the errors in a response whose handler has not set them."""
        self.errors = response_errors(self._api_key, self._version, b"".join(body))

    def finish(self, now_s: float, *, responded: bool) -> None:
        """Emit the request's events."""
        self._is_finished = True
        connection, api_key = self.connection, self._api_key
        total_us = round((now_s - self._began_s) * 1e6)
        remote_us = 0 if self._waiting_since_s is None else round((now_s - self._waiting_since_s) * 1e6)
        connection.statistics.record(api_key, total_us, remote_us)
        for batch in self._batches:
            self._complete(batch, total_us, responded=responded)
        if not responded:
            return
        for event in self.events:
            connection.tracer.emit(event)
        if errors := self.errors:
            if api_key == HANDSHAKE:
                connection.login_failed(errors[0], "")
            for error in dict.fromkeys(errors):
                connection.tracer.emit(self._failure(error, errors.count(error)))

    def _failure(self, error: ErrorCode, occurrences: int) -> RequestFailed:
        produced = ((batch.topic, batch.result.partition, batch.result.error) for batch in self._batches)
        names = tuple(f"{topic}-{index}" for topic, index, own in (*self.failed_partitions, *produced) if own == error)
        api, number = api_name(self._api_key), self.connection.number
        is_injected = self.is_injected or error in self.injected_errors
        topics = self.unknown_topics if error is ErrorCode.UNKNOWN_TOPIC_OR_PARTITION else ()
        return RequestFailed(
            self.client, api, error.name, occurrences, is_injected, names, self._group(), number, topics
        )

    def _group(self) -> str:
        if not self._group_request:
            return ""
        try:
            return str(decode_request(self._api_key, self._version, self._group_request).group_id)
        except MalformedMessage:  # a fault can fail a request that no handler has read
            return ""

    def _complete(self, batch: ProducedBatch, latency_us: int, *, responded: bool) -> None:
        header, result = batch.header, batch.result
        self.connection.tracer.emit(
            ProduceCompleted(
                self.client,
                batch.topic,
                result.partition,
                result.base_offset,
                max(header.record_count, 0),
                batch.leader_epoch,
                batch.acks,
                header.crc,
                latency_us,
                "NONE" if result.error is NO_ERROR else result.error.name,
                responded,
                batch.is_duplicate,
                header.producer_id,
                header.producer_epoch,
                header.base_sequence,
                self.connection.number,
                batch.first_record,
                header.base_timestamp if result.base_offset < 0 else -1,
                batch.topic_id,
            )
        )
