"""What invariants are evaluated on when a run has ended, or when a running cluster is checked."""

from __future__ import annotations

from collections.abc import Collection, Mapping, Sequence
from dataclasses import dataclass, field
from typing import Protocol

from fencepost.analysis.clients.cursor import BeforeAbort, ReadCursor
from fencepost.analysis.clients.ledger import Ledger, LedgerBatch
from fencepost.analysis.clients.overtaken import Overtaken
from fencepost.analysis.clients.recorded.sends import SentRecords
from fencepost.analysis.cluster.setting import Setting
from fencepost.analysis.cluster.state import ClusterState
from fencepost.analysis.logs.timeline import LogTimeline
from fencepost.analysis.outcomes.counts import GroupRecords, LogOutcome, TopicRecords
from fencepost.analysis.outcomes.findings import Findings
from fencepost.analysis.outcomes.scope import CheckScope
from fencepost.base.ids import TopicPartition
from fencepost.base.trace.events import Traced
from fencepost.protocol.records import Record


class ReplicaBatch(Protocol):
    """A record batch as stored on a replica's disk."""

    @property
    def base_offset(self) -> int: ...
    @property
    def last_offset(self) -> int: ...
    @property
    def leader_epoch(self) -> int: ...
    @property
    def crc(self) -> int: ...
    @property
    def is_intact(self) -> bool: ...
    @property
    def values(self) -> tuple[str, ...]: ...
    @property
    def records(self) -> Sequence[Record]: ...


class ReplicaLog(Protocol):
    """A replica's log as stored on its disk, with the batches in offset order.

    `log_start_offset` is the recorded start offset, and `head_offset` the first offset of its segment files (-1 if
    there are none). `has_gaps` is set if compaction may have removed offsets.
    """

    @property
    def log_start_offset(self) -> int: ...
    @property
    def head_offset(self) -> int: ...
    @property
    def has_gaps(self) -> bool: ...
    @property
    def batches(self) -> Sequence[ReplicaBatch]: ...


@dataclass(frozen=True, slots=True)
class Consumption:
    """A group's outcomes in one partition. `times_us` has the time and size of each range that it received."""

    topic: str
    clients: tuple[str, ...]
    records: GroupRecords
    times_us: Sequence[tuple[int, int]]
    is_built_in: bool
    is_filtered_by_broker: bool = False
    """Whether it is a share group whose deliveries all had share.isolation.level=read_committed."""
    redone: int = 0
    """The records that count as unknown only because an abort may have undone the first of their reports."""
    earlier: int = 0
    """The part of `done` that was written before the mark."""

    @property
    def done(self) -> int:
        """The records that were processed at least once or, without reports, delivered."""
        return self.records.done + self.redone


@dataclass(frozen=True, slots=True)
class BlockedRecords:
    """The values behind a partition's last stable offset, and whether the transaction there is still in progress."""

    values: Collection[str]
    is_transaction_ongoing: bool


@dataclass(frozen=True, slots=True)
class Evidence:
    """The final state of the cluster. The caller sets the fields up to `stalled`, and `InvariantSet` adds the rest.

    `read_back`: a new consumer read every partition of `stable_offsets` up to that offset. `is_running`: nothing was
    healed or read back, because the cluster is still in use. Records written before `since_us` are not evaluated.
    `replicas` holds logs by partition and node. `stalled` has the reason for each workload that did not recover.
    """

    time_us: int
    read_back: bool = False
    replicas: Mapping[TopicPartition, Mapping[str, ReplicaLog]] = field(default_factory=dict)
    high_watermarks: Mapping[TopicPartition, int] = field(default_factory=dict)
    stable_offsets: Mapping[TopicPartition, int] = field(default_factory=dict)
    blocked: Mapping[TopicPartition, BlockedRecords] = field(default_factory=dict)
    """Read only if the brokers were not traced."""
    is_running: bool = False
    since_us: int = 0
    workloads: Sequence[str] = ()
    copied_topics: Sequence[tuple[str, str]] = ()
    """The input and output topic of each copier that ran."""

    awaited_timers: Mapping[str, str] = field(default_factory=dict)
    """For a stalled workload: the session or throttle that still held it up, if one did."""
    stalled: Mapping[str, str] = field(default_factory=dict)

    trace: Sequence[Traced] = ()
    setting: Setting = field(default_factory=Setting)
    findings: Findings = field(default_factory=Findings)
    ledger: Ledger = field(default_factory=lambda: Ledger(LogTimeline(Setting(), ClusterState())))
    observed: Sequence[LedgerBatch] = ()
    """The batches of clients that only the brokers report."""

    records: Mapping[LedgerBatch, Sequence[Record]] = field(default_factory=dict)
    """The records of the observed batches that were found intact in `replicas`."""

    sent: SentRecords = field(default_factory=lambda: SentRecords((), {}))
    overtaken: Sequence[Overtaken] = ()
    cursors: Sequence[ReadCursor] = ()
    """Each group's progress in each partition, from histories where they are complete."""
    before_abort: Mapping[ReadCursor, BeforeAbort] = field(default_factory=dict)

    unread_outcomes: dict[tuple[TopicPartition, object], LogOutcome] = field(default_factory=dict)
    """By partition and value: the outcome of each record of a built-in producer that the final read did not return."""
    topics: Sequence[TopicRecords] = ()
    groups: Sequence[GroupRecords] = ()
    consumption: Sequence[Consumption] = ()
    scope: CheckScope = field(default_factory=CheckScope)
    """The scope of the check that is being evaluated."""
