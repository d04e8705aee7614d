"""Trace events in which a broker reports what a client sent and received, whatever library the client uses.

`client` is the client ID of the request header, empty if it is null. `connection` is unique within one broker process.
Errors have Kafka's names, and NONE means success. Empty fetches and successful heartbeats produce no event.
"""

from __future__ import annotations

from fencepost.base.trace.event import TraceEvent


class ClientConnected(TraceEvent, frozen=True):
    """A client finished its handshake, or used an older connection for the first time since tracing began.

    `software` is the library's name and version, if it reports them (KIP-511).
    """

    client: str
    connection: int
    host: str = ""
    principal: str = ""
    software: str = ""
    port: int = 0


class ClientIdentified(TraceEvent, frozen=True):
    """The lab found that one of its named clients, such as a program or an instance of one, uses this client ID."""

    name: str
    client: str


class ClientDisconnected(TraceEvent, frozen=True):
    """A connection closed. `reason` is empty unless the broker closed it. A broker that is killed reports nothing."""

    client: str
    connection: int
    reason: str = ""
    older_release: str = ""
    """The release that would have served the request for which the broker closed the connection, if there is one."""


class LoginFailed(TraceEvent, frozen=True):
    """A SASL exchange failed. `reason` is the message that the client received."""

    client: str
    host: str
    error: str
    reason: str = ""


class HandshakeFailed(TraceEvent, frozen=True):
    """A TLS handshake failed. The client had sent no request yet, so its ID is unknown."""

    reason: str


class ProduceAppended(TraceEvent, frozen=True):
    """The leader appended a client's batch. An idempotent retry is not appended again, and has no such event.

    `checksum` is the batch's CRC as the client sent it, so a batch that is resent unchanged has the same one.
    `key` and `value` are the start of the first record, for display only; they are empty in a compressed batch.
    `first_record` is the CRC-32 of that record's whole key and value, or -1 in a compressed batch.
    """

    client: str
    topic: str
    partition: int
    base_offset: int
    count: int
    leader_epoch: int
    acks: int
    checksum: int = 0
    size_bytes: int = 0
    producer_id: int = -1
    producer_epoch: int = -1
    base_sequence: int = -1
    transactional_id: str = ""
    key: str = ""
    value: str = ""
    connection: int = 0
    first_record: int = -1
    age_ms: int = 0
    """The broker's wall clock minus the batch's latest timestamp, which retention is based on."""
    first_timestamp: int = -1


class ProduceCompleted(TraceEvent, frozen=True):
    """The broker finished with one batch of a Produce request.

    `responded`: the response was written to the socket. It is false with acks=0, and if the connection closed first.
    `base_offset` and `leader_epoch` locate the batch in the log, even after an error such as REQUEST_TIMED_OUT; they
    are -1 if it was rejected. For a `duplicate`, an idempotent retry, they locate the original.
    `latency_us` runs from the arrival of the request. `first_record` and `first_timestamp` are set only for a rejected
    batch, even a compressed one: they identify its retry.
    """

    client: str
    topic: str
    partition: int
    base_offset: int
    count: int
    leader_epoch: int
    acks: int
    checksum: int = 0
    latency_us: int = 0
    error: str = "NONE"
    responded: bool = True
    duplicate: bool = False
    producer_id: int = -1
    producer_epoch: int = -1
    base_sequence: int = -1
    connection: int = 0
    first_record: int = -1
    first_timestamp: int = -1
    topic_id: str = ""
    """That of the log that has the batch. The topic may have been recreated before the response was sent."""

    @property
    def is_acknowledged(self) -> bool:
        """Whether the broker sent the client a successful response."""
        return self.responded and self.error == "NONE"


class RecordsFetched(TraceEvent, frozen=True):
    """A Fetch response with the offsets from `first_offset` to `last_offset` was written to a client's socket.

    `first_offset` is the offset that the client requested. `count` leaves out transaction markers, compacted records
    and, if `committed_only`, aborted records. `leader_epoch` is that of the last batch.
    """

    client: str
    topic: str
    partition: int
    first_offset: int
    last_offset: int
    count: int
    leader_epoch: int
    high_watermark: int
    last_stable_offset: int
    size_bytes: int = 0
    committed_only: bool = False
    connection: int = 0
    topic_id: str = ""


class ShareRecordsFetched(TraceEvent, frozen=True):
    """A ShareFetch response gave a member of a share group a range of offsets, for the `delivery_count`th time.

    The range has no transaction markers.
    """

    client: str
    group: str
    topic: str
    partition: int
    first_offset: int
    last_offset: int
    count: int
    delivery_count: int


class RecordProcessed(TraceEvent, frozen=True):
    """An application reported that it has finished a record. Brokers cannot see this, so the lab emits it.

    An empty `group` stands for the only group that consumes the partition. `timestamp` and `checksum` identify the
    record as in `RecordsPolled`, because an offset can be reused. `host` is the simulated machine that reported it.
    """

    group: str
    topic: str
    partition: int
    offset: int
    timestamp: int = -1
    checksum: int = -1
    host: str = ""


class OffsetListed(TraceEvent, frozen=True):
    """A client looked up an offset, as it does to reset its position. `timestamp` is -1 for latest, -2 for earliest."""

    client: str
    topic: str
    partition: int
    timestamp: int
    offset: int
    connection: int = 0


class RequestFailed(TraceEvent, frozen=True):
    """A response of any API was sent with an error, which occurs `count` times in it, for example once per partition.

    `injected`: a request fault caused the error. `partitions` are those of a Produce or Fetch response that have the
    error, such as `orders-0`. `group` is set for the requests of a group's members. `topics` are those of a Metadata
    response that do not exist.
    """

    client: str
    api: str
    error: str
    count: int = 1
    injected: bool = False
    partitions: tuple[str, ...] = ()
    group: str = ""
    connection: int = 0
    topics: tuple[str, ...] = ()


class RequestThrottled(TraceEvent, frozen=True):
    """A client exceeded its quota of `limit` bytes per second, so the broker mutes its connection for `throttle_ms`."""

    client: str
    api: str
    throttle_ms: int
    limit: int


class FetchRedirected(TraceEvent, frozen=True):
    """A leader told a consumer to send its further fetches of a partition to the broker `replica` (KIP-392)."""

    client: str
    topic: str
    partition: int
    replica: int


class RequestsServed(TraceEvent, frozen=True):
    """The requests of one API that a broker finished in the last second. Times are flattened `Histogram`s."""

    api: str
    count: int
    total_us: tuple[int, ...]
    remote_us: tuple[int, ...]
