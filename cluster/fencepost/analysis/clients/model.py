"""A client, one of its sends, and one delivery of records to it, whichever source reported them."""

from __future__ import annotations

from collections.abc import Sequence
from typing import Literal

from msgspec import Struct, field

from fencepost.analysis.cluster.meters import Timer
from fencepost.analysis.logs.batch import LedgerBatch
from fencepost.analysis.logs.connections import ObservedConnection
from fencepost.base.ids import TopicPartition
from fencepost.base.own_clients import is_probe
from fencepost.base.trace.events import ABORTED, RecordConsumed, RecordSent, Traced

Source = Literal["workload", "history", "brokers"]

SendStage = Literal["sent", "blocked", "open-transaction", "ending-transaction"]
"""How far a record had got when its send ended. `blocked`: the call to send it never returned."""

DeliveryStage = Literal["fetched", "polled", "processed"]
"""A broker sent the records, the library handed them to the application, or the application finished them."""

ANY_PARTITION = -1

NO_TOPIC = TopicPartition("", ANY_PARTITION)
"""What a producer waits for in a call other than send, such as its start."""

_REJECTIONS = (
    "toolarge",
    "authorization",
    "invalidrecord",
    "invalidtimestamp",
    "invalidtopic",
    "invalidrequiredacks",
    "unknownpartition",
    "unsupportedversion",
)
"""Each library has its own name for an error, such as RecordTooLargeException or MSG_SIZE_TOO_LARGE."""


class Client(Struct, eq=False):
    """A built-in workload, a producer or consumer object with a history, or a client ID that only brokers saw."""

    name: str
    source: Source
    opened_us: int
    role: str = ""
    """`producer` or `consumer`, if it has a history."""
    stated_id: str = ""
    """The client ID that its history states, if any."""
    client_id: str = ""
    """`stated_id`, or else the client ID of its first acknowledged batch."""
    host: str = ""
    """Its machine, if it has a history in the simulator."""
    group: str = ""
    application: str = ""
    """The name of the built-in client of which it is an instance."""
    transactional_id: str = ""
    reset_policy: str = ""
    closed_us: int | None = None
    exited_us: int | None = None
    """When a fault ended the process of its machine."""
    pending: dict[str | int, Send] = field(default_factory=dict)
    """The sends without an outcome, oldest first. A workload's are keyed by value, and a history's by serial number."""
    hides_transaction_waits: bool = False
    """It uses transactions, and its source does not show how long each of their steps waited."""
    defers_reports: bool = False
    """It learns the outcome of a send only when the application polls it, as with confluent-kafka."""
    polled_us: int = 0
    """When the application last did that."""
    latency: Timer | None = None
    """The durations of the calls in its history."""
    transaction: dict[LedgerBatch, None] = field(default_factory=dict)
    """The acknowledged batches of its current transaction."""

    @property
    def subject(self) -> str:
        """The name under which a result lists it. The instances of one client ID share it."""
        return self.stated_id or self.host or self.name

    @property
    def names(self) -> set[str]:
        """The names that mean this client in a condition."""
        return {self.name, self.client_id, self.stated_id, self.host, self.application} - {""}

    @property
    def is_simulated(self) -> bool:
        """Whether its history is complete, and on the brokers' clock. Otherwise its events may be traced late."""
        return bool(self.host)

    @property
    def is_running(self) -> bool:
        """Whether it has not been closed, and its process has not ended."""
        return self.closed_us is None and self.exited_us is None

    def known_until_us(self, now_us: int) -> int:
        """Return until when its pending sends have certainly waited.

        A producer that defers its reports may have outcomes ready that the application has not polled for yet.
        """
        return self.polled_us if self.defers_reports else now_us

    def has_ended(self, time_us: int) -> bool:
        """Whether it was closed, or its process had ended, before a time."""
        return any(end_us is not None and end_us < time_us for end_us in (self.closed_us, self.exited_us))

    def may_own(self, connection: ObservedConnection) -> bool:
        """Whether a connection has its client ID and its host, as far as those are known."""
        is_elsewhere = bool(self.host and connection.host) and self.host != connection.host
        return self.stated_id in ("", connection.client) and not is_elsewhere


class Send(Struct, eq=False):
    """One call of `send`. Brokers see only requests, so for them it is one attempt to write a batch."""

    producer: Client
    partition: TopicPartition
    """Its number is ANY_PARTITION until the library has chosen one."""
    called_us: int
    waiting_us: int | None
    """Since when the caller has waited for brokers. None while it does not: it is paused, or its transaction idles."""
    record: RecordSent | None = None
    """What a workload reported of the record."""
    queued_us: int = 0
    """When a workload's producer accepted the record. The call may have blocked until then."""
    count: int = 1
    """The number of records. It is 0 for a call that has no record yet, because it waits for metadata."""
    responded_us: int | None = None
    """For a workload's transaction: when a broker accepted the record, which then still has no outcome."""

    outcome: str = ""
    """Empty while it is pending, and then `acknowledged`, `failed` (certainly not stored) or `unknown`."""
    ended_us: int = 0
    late_us: int = 0
    """How long before `ended_us` the broker responded, if the producer defers its reports. Without a `batch`, this is
    only a bound: the send was still pending when the producer was polled before."""
    error: str = ""
    limits: tuple[str, ...] = ()
    """The configs that made a workload's producer give up, each as `name=value`."""
    offset: int = -1
    stage: SendStage = "sent"
    blocked_us: int = 0
    """In the stage `blocked`: how long the call had blocked. `called_us` may include the start of its producer too."""
    is_cut_off: bool = False
    """The run ended while it was pending. That is not a failure."""
    is_lost: bool = False
    """It was pending when its producer was lost with its machine. It is in no count, and no limit applies to it."""
    is_abandoned: bool = False
    """Its client closed or exited first. An outcome may still be reported, but no caller waits for it."""

    serial: int = -1
    """Numbers the calls in a history, which also provides the next fields."""
    rank: int = 0
    """Orders the sends as their producers accepted them."""
    requested_partition: int = ANY_PARTITION
    reported_partition: int = ANY_PARTITION
    """The partition in its outcome."""
    checksum: int = -1
    timestamp: int = -1
    batch: LedgerBatch | None = None
    """The batch whose acknowledgement the caller saw."""

    @property
    def is_probe(self) -> bool:
        """Whether a built-in producer made it after the duration, so that it is in no count."""
        return self.record is not None and is_probe(self.record.value)

    @property
    def is_acknowledged(self) -> bool:
        """Whether it succeeded. With acks=0 it has no offset, and no broker need have seen it."""
        return self.outcome == "acknowledged"

    @property
    def has_failed(self) -> bool:
        """Whether it ended without an acknowledgement. The record may be stored nevertheless."""
        return self.outcome in ("failed", "unknown")

    @property
    def is_aborted_on_purpose(self) -> bool:
        """Whether its workload was configured to abort its transaction."""
        return self.error == ABORTED and self.producer.source == "workload"

    @property
    def is_rejected(self) -> bool:
        """Whether it failed for its content or for an ACL, as it would on a healthy cluster."""
        error = self.error.replace("_", "").lower()
        return any(name in error for name in _REJECTIONS)


class ProduceAttempt(Struct, frozen=True):
    """What a broker saw of one attempt to write a batch, whatever its producer reports."""

    send: Send
    broker: str
    connection: int
    acks: int
    producer_id: int
    is_responded: bool
    first_arrived_us: int
    """When the first attempt with these records arrived, as far as retries are recognized."""
    batch: LedgerBatch | None
    """The appended batch, if the trace has it. For an idempotent retry, it is the original."""

    @property
    def is_served(self) -> bool:
        """Whether it succeeded, and got a response if it expected one."""
        return self.send.is_acknowledged and not self.send.error

    @property
    def timestamp_ms(self) -> int:
        """The timestamp of its first record, or -1. The application can set any."""
        return -1 if self.batch is None else self.batch.event.first_timestamp


class Delivery(Struct):
    """Records of one partition that reached a consumer together."""

    consumer: Client
    partition: TopicPartition
    offsets: Sequence[int]
    """Ascending. Those of a fetch may include transaction markers, and records that were aborted or compacted."""
    time_us: int
    stage: DeliveryStage
    record: RecordConsumed | None = None
    """What a workload reported of the record, unless it is in a share group."""
    committed_only: bool = False
    share_group: str = ""
    acknowledgement: str = ""
    """What a workload in a share group decided: accept, release or reject."""
    traced: Traced | None = None
    """Its event, if that shows which incarnation of the topic had the records."""
    is_redelivery: bool = False
    """Whether a broker had given these records to the share group before."""
    is_probe: bool = False


class Interruption(Struct, frozen=True):
    """A client stopped waiting for its pending `sends`. `finished`: a workload exited, and had no problem."""

    client: Client
    time_us: int
    cause: Literal["closed", "paused", "exited", "finished"]
    sends: Sequence[Send]
