"""The batches that clients sent, as the brokers traced them, and the markers that ended their transactions."""

from __future__ import annotations

from bisect import bisect_left, bisect_right
from collections import Counter, defaultdict, deque
from collections.abc import Callable, Iterable
from dataclasses import dataclass
from typing import Any, Literal

from msgspec.structs import replace

from fencepost.analysis.model.ledger.connections import Connections, ObservedConnection
from fencepost.analysis.model.ledger.timeline import Leadership, PartitionLog, Timeline
from fencepost.analysis.model.observed_clients import RETRYABLE_BATCHES_MAX, is_full_retry
from fencepost.analysis.model.ranges import Ranges
from fencepost.base.ids import TRANSACTION_TOPIC, TopicPartition, partition_key
from fencepost.base.own_clients import OWN_CLIENTS, PROBE
from fencepost.base.trace.clients import ProduceAppended, ProduceCompleted
from fencepost.base.trace.events import RecordAcknowledged, RecordSent, Traced
from fencepost.base.trace.transactions import TransactionAcknowledged, TransactionEnded, TransactionStateChanged


@dataclass(slots=True, eq=False)
class LedgerBatch:
    """A batch that a leader appended. `transaction` numbers the transactions of its producer ID."""

    event: ProduceAppended
    appended_us: int
    log: PartitionLog
    leader: Leadership
    connection: ObservedConnection
    transaction: int
    acknowledged_us: int | None = None
    is_discarded: bool = False
    """Whether the leader took it for a retry of the batch at these offsets, and acknowledged it without an append."""

    @property
    def offsets(self) -> range:
        """The offsets of the batch's records."""
        return range(self.event.base_offset, self.event.base_offset + self.event.count)

    @property
    def is_pending(self) -> bool:
        """Whether the batch has no acknowledgement, and its client may still wait for one."""
        return self.acknowledged_us is None and self.event.acks != 0

    @property
    def host(self) -> str:
        """The client's machine."""
        return self.connection.host

    @property
    def route(self) -> tuple[ObservedConnection, Leadership]:
        """The connection over which the batch arrived, and the leader that appended it."""
        return self.connection, self.leader

    @property
    def survives(self) -> bool:
        """Whether the batch has survived every election."""
        return not self.is_discarded and self.log.survives(self.leader, self.event.base_offset)

    @property
    def deleted_below(self) -> int:
        """The offset below which retention or an operator has deleted its log since it was appended."""
        later = [one for one in self.log.deletions if one.time_us >= self.appended_us]
        return max((one.below for one in filter(None, [*later, self.log.removal])), default=0)

    def is_cleaned(self, offset: int) -> bool:
        """Whether deletion or compaction, and not an election, may have removed one of its records."""
        return self.survives and offset < max(self.log.compacted_below, self.deleted_below)


@dataclass(frozen=True, slots=True)
class Rejection:
    """A batch that a broker did not append."""

    event: ProduceCompleted
    arrived_us: int
    connection: ObservedConnection


@dataclass(frozen=True, slots=True, eq=False)
class Marker:
    """The end of a transaction in one partition.

    `is_replayed`: a coordinator that had lost the start of the next transaction wrote it again.
    """

    time_us: int
    leader: Leadership
    event: TransactionEnded
    is_replayed: bool


class Writes:
    """Every attempt to write, indexed by leader and offset."""

    def __init__(self, timeline: Timeline, connections: Connections, *, keeps_history: bool) -> None:
        self._keeps_history = keeps_history
        self._timeline = timeline
        self._connections = connections
        self.is_traced = False
        """Whether the trace has a client's batch. The first releases did not trace them."""
        self.batches: list[LedgerBatch] = []
        self.discarded: list[LedgerBatch] = []
        """The part of `batches` that was mistaken for retries."""
        self.rejections: list[Rejection] = []
        self.unmatched: list[tuple[int, ProduceCompleted]] = []
        """Acknowledgements whose append is not in the trace."""
        self._by_leader: defaultdict[Leadership, list[LedgerBatch]] = defaultdict(list)
        self._recent: defaultdict[tuple[str, PartitionLog], deque[LedgerBatch]] = defaultdict(
            lambda: deque(maxlen=RETRYABLE_BATCHES_MAX)
        )
        self._plain: defaultdict[Leadership, Ranges] = defaultdict(Ranges)
        self._transactional: defaultdict[Leadership, list[LedgerBatch]] = defaultdict(list)
        self._markers: defaultdict[tuple[PartitionLog, int], list[Marker]] = defaultdict(list)
        self._decided: Counter[int] = Counter()
        """By producer ID: the number of transactions that a coordinator has begun to commit or abort."""
        self._prepared: dict[tuple[int, int], bool] = {}
        """By producer ID and transaction number: whether the coordinator began to commit it, or else to abort it."""
        self._commit_epochs: dict[tuple[int, int], int] = {}
        """By producer ID and transaction number: the epoch of its commit markers."""
        self._unwritten_commits: set[tuple[int, int]] = set()
        """By producer ID and transaction number: commits that a coordinator confirmed without writing any marker."""
        self._ongoing: set[int] = set()
        self._initialized_us: defaultdict[str, list[int]] = defaultdict(list)
        self._self_reported: set[tuple[str, str]] = set()
        self.on_acknowledgement: Callable[[LedgerBatch], None] = lambda _: None
        """Called when a batch is first acknowledged, and when that turns out not to have reached its client."""
        self.handlers: dict[str, Callable[[Traced, Any], None]] = {
            ProduceAppended.kind: self._on_appended,
            ProduceCompleted.kind: self._on_completed,
            TransactionEnded.kind: self._on_marker,
            TransactionStateChanged.kind: self._on_transaction,
            TransactionAcknowledged.kind: self._on_transaction_acknowledged,
            RecordSent.kind: self.on_workload_record,
        }

    def is_observed(self, client: str, topic: str) -> bool:
        """Whether only the brokers report a client's writes. Built-in workloads report each record themselves."""
        return client not in OWN_CLIENTS and (client, topic) not in self._self_reported

    def on_workload_record(self, traced: Traced, event: RecordSent | RecordAcknowledged) -> None:
        """Record that a client reports its own writes to a topic."""
        self._self_reported.add((traced.node, event.topic))

    def observed(self, since_us: int = 0) -> list[LedgerBatch]:
        """Return the batches that only the brokers report."""
        batches = (one for one in self.batches if one.appended_us >= since_us)
        return [one for one in batches if self.is_observed(one.event.client, one.event.topic)]

    def at(self, partition: TopicPartition, offset: int) -> list[LedgerBatch]:
        """Return every batch that ever held an offset, oldest leader first."""
        leaders = (leader for log in self._timeline.logs.get(partition, ()) for leader in log.appenders(offset))
        return [batch for leader in leaders if (batch := self.appended_by(leader, offset))]

    def appended_by(self, leader: Leadership, offset: int) -> LedgerBatch | None:
        """Return the batch in which a leader appended an offset."""
        batches = self._by_leader[leader]
        count = bisect_right(batches, offset, key=lambda one: one.event.base_offset)
        return batches[count - 1] if count and offset in batches[count - 1].offsets else None

    def consumable(self, log: PartitionLog, leader: Leadership, offsets: range) -> Ranges:
        """Return the records of a leader that every consumer should get, including those that were deleted since."""
        batches = self._transactional[leader]
        first = bisect_right(batches, offsets.start, key=lambda one: one.offsets.stop)
        end = bisect_left(batches, offsets.stop, key=lambda one: one.offsets.start)
        committed = Ranges(*(batch.offsets for batch in batches[first:end] if self.is_visible(batch)))
        plain = self._plain[leader].within(offsets.start, offsets.stop) & log.surviving(leader)
        return plain | committed.within(offsets.start, offsets.stop)

    def is_cleaned(self, record: RecordAcknowledged, time_us: int) -> bool:
        """Whether deletion or compaction may have removed a record that a workload saw acknowledged at a time."""
        batches = self.at(TopicPartition(record.topic, record.partition), record.offset)
        latest = [one for one in batches if one.appended_us <= time_us][-1:]
        return any(one.is_cleaned(record.offset) for one in latest)

    def decision(self, batch: LedgerBatch) -> bool | None:
        """Whether the coordinator committed a batch's transaction; None while it is open, True without one."""
        if not batch.event.transactional_id or self._is_unwritten_commit(batch):
            return True
        marker = self.marker(batch)
        if not batch.survives:
            # A coordinator that lost the transaction writes no marker for it. Its producer ends it by starting over.
            restarts_us = self._initialized_us[batch.event.transactional_id]
            later = bisect_right(restarts_us, batch.appended_us)
            if later < len(restarts_us) and (marker is None or restarts_us[later] < marker.time_us):
                return False
            if marker is None and self._prepared_as(batch) is False:
                return False
        return None if marker is None else marker.event.is_commit or self.missed_commit_marker(batch)

    def missed_commit_marker(self, batch: LedgerBatch) -> bool:
        """Whether a batch's transaction was committed without its partition, so that it got a later one's marker.

        A leader with a hanging transaction of the same epoch accepts writes without adding the partition.
        """
        if self._is_unwritten_commit(batch):
            return True
        marker, epoch = self.marker(batch), self._commit_epochs.get((batch.event.producer_id, batch.transaction))
        return marker is not None and epoch == batch.event.producer_epoch + 1 < marker.event.producer_epoch

    def _is_unwritten_commit(self, batch: LedgerBatch) -> bool:
        return (batch.event.producer_id, batch.transaction) in self._unwritten_commits

    def is_undecided(self, batch: LedgerBatch) -> bool:
        """Whether a batch is in a transaction that no coordinator has begun to commit or abort."""
        return self.decision(batch) is None and self._prepared_as(batch) is None

    def _prepared_as(self, batch: LedgerBatch) -> bool | None:
        return self._prepared.get((batch.event.producer_id, batch.transaction))

    def absence(self, batch: LedgerBatch, *, is_final: bool) -> Literal["aborted", "undecided", "gone"] | None:
        """Return why no read_committed consumer will get a batch, or None if one may. Only `gone` can be a loss.

        `is_final`: the clients have stopped, so that an open transaction can no longer commit.
        """
        if self.is_visible(batch) is not False:
            return None
        if self.decision(batch) is False:
            return "aborted"
        if self.is_undecided(batch):
            return "aborted" if is_final else "undecided"
        return "gone"

    def has_lost_marker(self, batch: LedgerBatch) -> bool:
        """Whether a batch is in the log without the marker that committed it. After healing, none is written again."""
        return self.is_visible(batch) is None and bool(self.decision(batch))

    def compact(self, kept: Iterable[LedgerBatch]) -> None:
        """Release what is known only about other batches than `kept` and the recent ones. Reads need all of them."""
        recent = {leader for logs in self._timeline.logs.values() for leader in logs[-1].leaders[-2:]}
        for leader in self._by_leader.keys() - recent:
            self._by_leader[leader] = [one for one in self._by_leader[leader] if one.is_pending]
        batches = [*kept, *(batch for batches in self._by_leader.values() for batch in batches)]
        transactions = {(one.event.producer_id, one.transaction) for one in batches}
        self._prepared = {key: value for key, value in self._prepared.items() if key in transactions}
        self._commit_epochs = {key: value for key, value in self._commit_epochs.items() if key in transactions}
        needed: defaultdict[tuple[PartitionLog, int], set[Marker]] = defaultdict(set)
        for batch in batches:
            markers = filter(None, (self.marker(batch), self._surviving_marker(batch)))
            needed[batch.log, batch.event.producer_id].update(markers)
        self._markers = defaultdict(list, {key: sorted(own, key=_time_us) for key, own in needed.items()})
        self._transactional.clear()
        self._plain.clear()
        self._connections.compact()

    def marker(self, batch: LedgerBatch) -> Marker | None:
        """Return the first marker that any leader wrote for a batch's producer after the batch."""
        markers = self._markers[batch.log, batch.event.producer_id]
        index = bisect_left(markers, batch.appended_us, key=_time_us)
        while index < len(markers) and markers[index].is_replayed and not batch.survives:
            index += 1
        return markers[index] if index < len(markers) else None

    def is_visible(self, batch: LedgerBatch) -> bool | None:
        """Whether a read_committed consumer gets a batch, unless it was deleted; None while its transaction is open."""
        if not batch.event.transactional_id:
            return batch.survives
        if not batch.survives:
            return False
        marker = self._surviving_marker(batch)
        return None if marker is None else marker.event.is_commit

    def _surviving_marker(self, batch: LedgerBatch) -> Marker | None:
        """Return the marker that follows a batch in the current log."""
        markers = self._markers[batch.log, batch.event.producer_id]
        for index in range(bisect_left(markers, batch.appended_us, key=_time_us), len(markers)):
            marker = markers[index]
            if marker.event.offset > batch.event.base_offset and batch.log.survives(marker.leader, marker.event.offset):
                return marker
        return None

    def _on_appended(self, traced: Traced, event: ProduceAppended) -> None:
        leading = self._timeline.leading(traced.node, event.topic, event.partition)
        if leading is None:
            return
        connection = self._connections.get(traced.node, event.connection, event.client)
        batch = LedgerBatch(event, traced.time_us, *leading, connection, self._decided[event.producer_id])
        self.is_traced = True
        own = self._by_leader[batch.leader]
        own.append(batch)
        if self._keeps_history:
            self.batches.append(batch)
        elif len(own) % (4 * RETRYABLE_BATCHES_MAX) == 0:
            self._trim(own)
        self._withdraw_acknowledgement(batch)
        if event.transactional_id:
            self._transactional[batch.leader].append(batch)
        elif event.client != PROBE:
            self._plain[batch.leader].add(event.base_offset, event.base_offset + event.count)

    def _trim(self, batches: list[LedgerBatch]) -> None:
        """Keep a leader's first batches, which may be retries, and those that may still get a response or a retry."""
        middle = slice(RETRYABLE_BATCHES_MAX, -RETRYABLE_BATCHES_MAX)
        batches[middle] = [one for one in batches[middle] if one.is_pending]

    def _withdraw_acknowledgement(self, batch: LedgerBatch) -> None:
        """A client that resends a former leader's batch did not get that leader's response.

        After a missing response, a client reconnects. Equal batches on one connection therefore show that it sends
        equal records in the same millisecond, and then another one is no evidence of a retry.
        """
        recent = self._recent[batch.event.client, batch.log]
        is_deposed = batch.leader is not batch.log.leaders[-1]  # after a pause, it handles a request and its retry
        if recent and (is_deposed or recent[0].leader is not batch.leader):
            epoch = batch.event.leader_epoch
            older = (one for one in recent if one.event.leader_epoch <= epoch and one.route != batch.route)
            equal = [one for one in older if _is_retry(one, batch)]
            copies = Counter(one.route for one in equal)
            for earlier in equal:
                if copies[earlier.route] == 1 and earlier.acknowledged_us is not None and not earlier.survives:
                    earlier.acknowledged_us = None
                    self.on_acknowledgement(earlier)
        recent.append(batch)

    def _on_completed(self, traced: Traced, event: ProduceCompleted) -> None:
        if event.base_offset < 0:
            if self._keeps_history:
                connection = self._connections.get(traced.node, event.connection, event.client)
                self.rejections.append(Rejection(event, traced.time_us - event.latency_us, connection))
            return
        batches = reversed(self.at(partition_key(event.topic, event.partition), event.base_offset))
        batch = next((one for one in batches if one.event.leader_epoch == event.leader_epoch), None)
        if batch is None:
            if event.is_acknowledged and self._keeps_history:
                self.unmatched.append((traced.time_us, event))
            return
        if not event.is_acknowledged:
            return
        if event.duplicate and self._is_mistaken_for_retry(batch, event):
            self._discard(traced, event, batch)
        elif batch.acknowledged_us is None and (event.duplicate or not self._was_resent(batch)):
            batch.acknowledged_us = traced.time_us
            self.on_acknowledgement(batch)

    def _is_mistaken_for_retry(self, original: LedgerBatch, event: ProduceCompleted) -> bool:
        """Whether a new producer reused a batch's sequence, because a coordinator that lost state repeated an epoch."""
        restarts_us = self._initialized_us.get(original.event.transactional_id, ())
        return event.checksum != original.event.checksum and any(at > original.appended_us for at in restarts_us)

    def _discard(self, traced: Traced, event: ProduceCompleted, original: LedgerBatch) -> None:
        if any(one.event.checksum == event.checksum and one.log is original.log for one in self.discarded):
            return  # its own retry
        sent = replace(original.event, client=event.client, checksum=event.checksum, key="", value="", first_record=-1)
        connection = self._connections.get(traced.node, event.connection, event.client)
        transaction, now_us = self._decided[event.producer_id], traced.time_us
        batch = LedgerBatch(sent, now_us, original.log, original.leader, connection, transaction, now_us, True)
        self.batches += [batch] if self._keeps_history else []
        self.discarded.append(batch)
        self.on_acknowledgement(batch)

    def _was_resent(self, batch: LedgerBatch) -> bool:
        """Whether a later leader has appended a batch's retry, so that its client no longer awaits a response."""
        leaders = batch.log.leaders
        if not leaders or batch.leader is leaders[-1]:
            return False
        later = (one for leader in leaders if leader is not batch.leader for one in self._by_leader[leader])
        return any(one.event.leader_epoch > batch.event.leader_epoch and _is_retry(batch, one) for one in later)

    def _on_marker(self, traced: Traced, event: TransactionEnded) -> None:
        if leading := self._timeline.leading(traced.node, event.topic, event.partition):
            marker = Marker(traced.time_us, leading[1], event, is_replayed=event.producer_id in self._ongoing)
            self._markers[leading[0], event.producer_id].append(marker)

    def _on_transaction(self, traced: Traced, event: TransactionStateChanged) -> None:
        if event.state == "PrepareCommit":
            self._commit_epochs[event.producer_id, self._decided[event.producer_id]] = event.producer_epoch
        if event.state in ("PrepareCommit", "PrepareAbort"):
            self._decide(event.producer_id, is_commit=event.state == "PrepareCommit")
        elif event.state == "Ongoing":
            self._ongoing.add(event.producer_id)
        elif event.state == "Empty":
            self._initialized_us[event.transactional_id].append(traced.time_us)

    def _on_transaction_acknowledged(self, traced: Traced, event: TransactionAcknowledged) -> None:
        """A coordinator that has lost the start of a transaction takes its end for a retry of the previous one's."""
        coordinator = self._timeline.model.leader(partition_key(TRANSACTION_TOPIC, event.state_partition))
        if event.producer_id in self._ongoing and traced.node == coordinator:
            if event.is_commit:
                self._unwritten_commits.add((event.producer_id, self._decided[event.producer_id]))
            self._decide(event.producer_id, is_commit=event.is_commit)

    def _decide(self, producer_id: int, *, is_commit: bool) -> None:
        self._prepared[producer_id, self._decided[producer_id]] = is_commit
        self._decided[producer_id] += 1
        self._ongoing.discard(producer_id)


def _time_us(marker: Marker) -> int:
    return marker.time_us


def _is_retry(batch: LedgerBatch, again: LedgerBatch) -> bool:
    """Whether `again` resends all of a batch."""
    is_same_client = (batch.event.client, batch.host) == (again.event.client, again.host)
    return is_same_client and is_full_retry(batch.event, again.event)
