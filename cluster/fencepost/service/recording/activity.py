"""What the brokers saw of one program: its share of the record ledger, and of the trace.

`LiveActivity` answers these queries from the ledger while the program runs. `SavedActivity` answers them from a
recording, so that a verdict needs neither the trace nor the code that analyzes it.
"""

from __future__ import annotations

from abc import ABC, abstractmethod
from bisect import bisect_right
from collections.abc import Collection, Mapping, Sequence
from typing import Literal, NamedTuple, TypeVar

from msgspec import Struct

from fencepost.base.ids import TopicPartition
from fencepost.base.trace.clients import (
    ClientConnected,
    ClientDisconnected,
    OffsetListed,
    ProduceAppended,
    ProduceCompleted,
)
from fencepost.base.trace.events import NodeFaulted, StepFired, Traced, TraceEvent
from fencepost.base.trace.faults import ClientFaulted
from fencepost.base.trace.programs import ProgramExited, ProgramStarted
from fencepost.base.trace.selection import Trace, select
from fencepost.service.recording.sightings import IdObservations

_E = TypeVar("_E", bound=TraceEvent)

NEVER_US = 1 << 62

_ROUTING_ERRORS = ("NOT_LEADER_OR_FOLLOWER", "UNKNOWN_TOPIC_OR_PARTITION", "UNKNOWN_TOPIC_ID")
_SIGNALS = {"kill": "SIGKILL", "stop": "SIGTERM", "restart": "SIGTERM"}


class InjectedFault(NamedTuple):
    """A fault that has fired. An active one has no end."""

    label: str
    is_outage: bool
    start_us: int
    end_us: int | None
    affects_traffic: bool = False


class Commit(NamedTuple):
    """A committed offset."""

    offset: int
    time_us: int


class Delivery(NamedTuple):
    """Consecutive records that a client fetched, dated by the first of those fetches."""

    first: int
    end: int
    time_us: int


class Cursor(NamedTuple):
    """The progress of one group, or of one client without a group, in a partition."""

    position: int
    deliveries: Sequence[Delivery]
    commits: Sequence[Commit]
    resets_to_latest: Sequence[Commit]
    first_assigned_us: int | None
    owned_since_us: int | None
    has_redeliveries: bool
    was_replaced: bool


class Write(Struct, frozen=True, eq=False, array_like=True):
    """A batch that the broker `leader` appended."""

    event: ProduceAppended
    appended_us: int
    leader: str

    @property
    def key(self) -> TopicPartition:
        """The batch's partition."""
        return TopicPartition(self.event.topic, self.event.partition)

    @property
    def offsets(self) -> range:
        """The offsets of the batch's records."""
        return range(self.event.base_offset, self.event.base_offset + self.event.count)


class WriteOutcome(NamedTuple):
    """What became of a write. `decided_us` is when its transaction ended, or None if that is still open."""

    survives: bool
    is_pending: bool
    may_be_visible: bool
    decided_us: int | None


class LostWrite(NamedTuple):
    """A write that the brokers dropped. `explanation` is empty if the trace does not show why."""

    write: Write
    explanation: str
    is_due_to_acks: bool
    new_leader: str = ""
    dropped_us: int = 0


class Repeat(NamedTuple):
    """The ledger's decision on who sent a record of the batch `earlier` again."""

    kind: Literal["retry", "resend", "unknown"]
    earlier: ProduceAppended
    is_unacknowledged: bool


class Copy(NamedTuple):
    """A record that was stored at `first_us`, and again at `again_us`."""

    repeat: Repeat
    first_us: int
    again_us: int
    is_in_one_batch: bool
    description: str


class Identity(NamedTuple):
    """A stored record. `key` and `value` are equal only for copies of one record."""

    offset: int
    timestamp: int
    key: bytes
    value: bytes | None


class Activity(ABC):
    """`dependencies` are the names of the program's proxies."""

    def __init__(self, name: str) -> None:
        self.name = name
        self.dependencies: set[str] = set()
        self.sightings = IdObservations()
        self.faults: Sequence[InjectedFault] = ()
        self.began_us, self.ended_us = 0, NEVER_US
        """When the schedule began, and when the wait for the program ended."""
        self.batches: list[Write] = []
        self.commits: dict[TopicPartition, list[Commit]] = {}
        """The commits of the program's groups that reached a new maximum."""
        self._trace = Trace(is_read_often=True)
        """The run's events, without those about other clients."""

    # --- the ledger --------------------------------------------------------------------------------

    @abstractmethod
    def partitions_read(self) -> list[TopicPartition]:
        """Return the partitions in which the program has a cursor."""

    @abstractmethod
    def cursors(self, partition: TopicPartition) -> Sequence[Cursor]:
        """Return the cursors of the program's groups in a partition, and of its clients that read without a group."""

    @abstractmethod
    def batch_at(self, partition: TopicPartition, offset: int) -> Write | None:
        """Return the batch that holds an output or a relayed record now, whichever client wrote it."""

    @abstractmethod
    def outcome(self, batch: Write) -> WriteOutcome:
        """Return what has become of a batch."""

    @abstractmethod
    def rejections(self) -> Sequence[tuple[int, ProduceCompleted]]:
        """Return the program's batches that a broker did not append, with the times at which they arrived."""

    @abstractmethod
    def lost_batches(self) -> Sequence[LostWrite]:
        """Return the batches that the brokers dropped, although the program had no reason to send them again."""

    @abstractmethod
    def repeat(self, original: Write, offset: int, copy: Write, again_at: int) -> Repeat:
        """Return who sent an input's output again, as far as the original's missing acknowledgement explains that."""

    @abstractmethod
    def copies(self, records: Mapping[Write, Sequence[Identity]]) -> Sequence[Copy]:
        """Return the copies among all the outputs of a service that has no input."""

    # --- trace events ------------------------------------------------------------------------------

    def select(self, kind: type[_E]) -> list[Traced[_E]]:
        """Return the events of one kind."""
        return list(select(self._trace, kind))

    def events(self, kind: type[_E]) -> list[_E]:
        """Return the events of one kind, without their times and nodes."""
        return [traced.event for traced in self.select(kind)]

    def latest_us(self, kind: type[TraceEvent]) -> int:
        """Return the time of the latest event of one kind, or 0."""
        return max((traced.time_us for traced in self.select(kind)), default=0)

    def exits(self) -> list[tuple[int, ProgramExited]]:
        """Return the exits that the run did not request."""
        return [(ended.time_us, ended.event) for ended in self.select(ProgramExited) if not ended.event.requested]

    def was_killed(self) -> bool:
        """Whether a fault sent SIGKILL to one of the program's instances."""
        names = self.target_names()
        return any(event.state == "killed" and event.client in names for event in self.events(ClientFaulted))

    def missed_signal(self, other_ports: Collection[int] = (), *, is_consumer: bool = False) -> str:
        """Return the name of the first signal to end the program, if all of its connections are still open.

        Those from `other_ports`, or from before the program's start, belong to another process. If a consumer has no
        others and has not crashed, that process is the one that consumes.
        """
        signal = next(filter(self._ends_started_instance, self.select(StepFired)), None)
        if signal is None or self.select(NodeFaulted):  # a broker that is killed does not report its connections
            return ""
        closed_us = {
            (closed.node, closed.event.connection): closed.time_us for closed in self.select(ClientDisconnected)
        }
        started_us = min((started.time_us for started in self.select(ProgramStarted)), default=0)
        earlier = {
            (opened.node, opened.event.connection): opened
            for opened in self.select(ClientConnected)
            if opened.time_us < signal.time_us
        }
        open_at_signal = {key for key in earlier if closed_us.get(key, NEVER_US) >= signal.time_us}
        since_start = (key for key in open_at_signal if earlier[key].time_us >= started_us)
        own = {key for key in since_start if earlier[key].event.port not in other_ports}
        has_crashed = any(ended.status for _, ended in self.exits())
        expected_to_close = own or (open_at_signal if is_consumer and not has_crashed else set())
        if not expected_to_close or not expected_to_close.isdisjoint(closed_us):
            return ""
        return _SIGNALS[signal.event.action]

    def _ends_started_instance(self, step: Traced[StepFired]) -> bool:
        """Whether a step signals the program. A `stop` before an instance's first start only holds it back."""
        started = {start.event.instance for start in self.select(ProgramStarted) if start.time_us < step.time_us}
        names = {self.name, *started} if started else set()
        return step.event.action in _SIGNALS and not names.isdisjoint(step.event.targets)

    def target_names(self) -> set[str]:
        """Return the names by which faults address the program and its instances."""
        return {self.name, *(started.instance for started in self.events(ProgramStarted))}

    # --- reads -------------------------------------------------------------------------------------

    def read_topics(self) -> set[str]:
        """Return the topics that the program reads, including those in which it has found no record."""
        return {key.topic for key in self.partitions_read()} | {lookup.topic for lookup in self.events(OffsetListed)}

    def deliveries(self, partition: TopicPartition, offset: int) -> list[Delivery]:
        """Return the runs of fetches that included a record, oldest first."""
        runs = (run for cursor in self.cursors(partition) for run in cursor.deliveries if run.first <= offset < run.end)
        return sorted(runs, key=lambda run: run.time_us)

    def commit_past(self, partition: TopicPartition, offset: int) -> Commit | None:
        """Return the first commit that covers a record."""
        commits = self.commits.get(partition, [])
        index = bisect_right(commits, offset, key=lambda commit: commit.offset)
        return commits[index] if index < len(commits) else None

    def skipped_by_reset_us(self, partition: TopicPartition, offset: int) -> int | None:
        """Return when a consumer started at the latest offset, past a record, or None if any may still process that."""
        resets_us = []
        for cursor in self.cursors(partition):
            fetched_us = max((run.time_us for run in cursor.deliveries if run.first <= offset < run.end), default=0)
            later_resets = (reset for reset in cursor.resets_to_latest if reset.time_us > fetched_us)
            reset_us = next((reset.time_us for reset in later_resets if reset.offset > offset), None)
            if reset_us is None:
                return None
            resets_us.append(reset_us)
        return max(resets_us, default=None)

    def has_group_behind(self, partition: TopicPartition, offset: int, at_us: int) -> bool:
        """Whether one of several groups in a partition had yet to commit a record or, if it never has, to fetch it.

        A group that another one has succeeded does not count: some programs choose a new name on each start.
        """
        cursors = [cursor for cursor in self.cursors(partition) if cursor.first_assigned_us is not None]
        newest_us = max((cursor.first_assigned_us or 0 for cursor in cursors), default=0)
        restarts_us = [ended.time_us for ended in self.select(ProgramExited) if ended.time_us < newest_us]

        def is_behind(cursor: Cursor) -> bool:
            if cursor.commits:
                return not any(commit.offset > offset and commit.time_us <= at_us for commit in cursor.commits)
            return cursor.position <= offset

        current = [cursor for cursor in cursors if (cursor.owned_since_us or 0) > max(restarts_us, default=0)]
        return len(current) > 1 and any(map(is_behind, current))

    # --- writes ------------------------------------------------------------------------------------

    def written_topics(self) -> set[str]:
        """Return the topics in which a broker has appended a batch of the program."""
        return {batch.event.topic for batch in self.batches}

    def rejected_topics(self) -> set[str]:
        """Return the topics to which a write failed, other than by reaching the wrong broker."""
        return {event.topic for _, event in self.rejections() if event.error not in _ROUTING_ERRORS}

    def is_transactional(self) -> bool:
        """Whether the program has written in a transaction."""
        return any(batch.event.transactional_id for batch in self.batches)

    def has_open_transaction(self, begun_before_us: int, at_us: int) -> bool:
        """Whether a transaction with a write before one time had not ended at another."""
        early = (
            batch for batch in self.batches if batch.event.transactional_id and batch.appended_us < begun_before_us
        )
        return any(
            ended_us is None or ended_us > at_us for ended_us in (self.outcome(batch).decided_us for batch in early)
        )

    def committed_topics(self) -> set[str]:
        """Return the topics in which the program has committed an offset."""
        committed = (key for key in self.partitions_read() if any(cursor.commits for cursor in self.cursors(key)))
        return {key.topic for key in committed}

    def committing_groups(self, topics: Collection[str]) -> dict[str, int]:
        """Return how many of the program's groups have committed an offset, by partition of some topics."""
        partitions = (key for key in self.partitions_read() if key.topic in topics)
        counts = {str(key): sum(bool(cursor.commits) for cursor in self.cursors(key)) for key in partitions}
        return {name: count for name, count in counts.items() if count}

    def unconsumed_topic(self, written_until_us: int, at_us: int, further_topics: Collection[str] = ()) -> str:
        """Return a topic in which the program had left records for itself, such as a retry topic, or an empty string.

        Only the topics in which it commits count, and `further_topics`. Only records count that were written up to a
        time, or that it may have forwarded those to.
        """
        topics = self.committed_topics().union(further_topics)
        partitions = {batch.key for batch in self.batches if batch.event.topic in topics}
        consumed = {
            key for key in partitions if any(cursor.owned_since_us or cursor.commits for cursor in self.cursors(key))
        }
        batches = [batch for batch in self.batches if batch.key in consumed]
        batches = [batch for batch in batches if self.outcome(batch).may_be_visible]
        for _ in range(len({key.topic for key in consumed})):
            latest = {batch.key: batch for batch in batches if batch.appended_us <= written_until_us}
            for key, batch in latest.items():
                commit = self.commit_past(key, batch.offsets[-1])
                if commit is None or commit.time_us > at_us:
                    return key.topic
                written_until_us = max(written_until_us, commit.time_us)
        return ""
