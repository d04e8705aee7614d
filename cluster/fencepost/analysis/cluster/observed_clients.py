"""What brokers saw of each client ID: connections, produced and fetched records, and errors."""

from __future__ import annotations

from collections import Counter, deque

from msgspec import Struct, field

from fencepost.analysis.cluster.deleted_names import DeletedNames, drop_keys
from fencepost.analysis.cluster.meters import Meter, Timer
from fencepost.analysis.cluster.retries import RETRYABLE_BATCHES_MAX, RETRYABLE_US_MAX, compare
from fencepost.base.ids import TopicPartition
from fencepost.base.limits import DELETED_NAMES_KEPT
from fencepost.base.trace.clients import ProduceAppended, ProduceCompleted

RECORD_COUNTS = ("sent", "acked", "failed", "unknown", "consumed")
"""The attributes of a client that count its records."""


class _Unacknowledged(Struct):
    """Records that are counted as failed (if `batch` was rejected) or unknown until the client sends them again."""

    batch: ProduceAppended | ProduceCompleted
    count: int
    is_partly_retried: bool = False


class _Pending(Struct):
    """A batch that `broker` has appended, and that awaits its response."""

    broker: str
    batch: ProduceAppended


def _end(batch: ProduceAppended | ProduceCompleted) -> int:
    return batch.base_offset + batch.count


class ProduceOutcomes:
    """Counts the records whose latest attempt has no acknowledgement, so that a retry is not a new record."""

    def __init__(self) -> None:
        self.rejected: Counter[str] = Counter()
        """Records by topic that were rejected and have not been sent again."""
        self.unknown = 0
        self._pending: dict[tuple[str, int, int], _Pending] = {}
        self._unacknowledged: dict[tuple[str, int], deque[_Unacknowledged]] = {}
        self._first_of_epoch: dict[tuple[str, int], tuple[str, list[ProduceAppended]]] = {}
        self._forgotten_topics: dict[str, None] = {}
        """Those that had unacknowledged batches, and have had no append since. The oldest is first."""

    @property
    def pending(self) -> int:
        """Records that were appended and await their response."""
        return sum(pending.batch.count for pending in self._pending.values())

    @property
    def pending_batches(self) -> frozenset[object]:
        """A key for each batch that awaits its response. A retry of the same batch has the same key."""
        return frozenset(self._pending)

    def pending_appends(self) -> list[tuple[str, ProduceAppended]]:
        """Return those batches, each with the broker that appended it."""
        return [(pending.broker, pending.batch) for pending in self._pending.values()]

    def _is_superseded(self, broker: str, batch: ProduceAppended | ProduceCompleted) -> bool:
        """Whether a former leader, perhaps after a pause, handles a request that was already retried on the new one."""
        leader, first = self._first_of_epoch.get((batch.topic, batch.partition), (broker, []))
        if leader == broker or batch.leader_epoch >= first[0].leader_epoch:
            return False
        return any(compare(retry, batch) for retry in first)

    def appended(self, broker: str, batch: ProduceAppended) -> None:
        """Record that a broker appended a batch."""
        _, first = self._first_of_epoch.get((batch.topic, batch.partition), (broker, []))
        if not first or batch.leader_epoch > first[0].leader_epoch:
            self._first_of_epoch[batch.topic, batch.partition] = broker, [batch]
            self._forgotten_topics.pop(batch.topic, None)
        elif batch.leader_epoch < first[0].leader_epoch:
            if self._is_superseded(broker, batch):
                return
        elif len(first) < RETRYABLE_BATCHES_MAX:
            first.append(batch)
        self._withdraw_earlier_attempt(batch)
        if batch.acks == 0:
            self.unknown += batch.count
        else:
            self._pending[batch.topic, batch.partition, batch.checksum] = _Pending(broker, batch)

    def completed(self, broker: str, batch: ProduceCompleted) -> None:
        """Record the end of an attempt."""
        key = batch.topic, batch.partition, batch.checksum
        pending = self._pending.get(key)
        if batch.duplicate or batch.base_offset < 0:
            if pending is None and not batch.is_acknowledged and self._is_superseded(broker, batch):
                return
            self._pending.pop(key, None)
            self._withdraw_earlier_attempt(batch)
            if not batch.is_acknowledged:
                self._remember(batch)
        elif pending is not None and pending.broker == broker and _end(pending.batch) == _end(batch):
            del self._pending[key]
            if not (batch.is_acknowledged or self._is_superseded(broker, pending.batch)):
                self._remember(pending.batch)
        elif batch.is_acknowledged and not self._is_superseded(broker, batch):
            self._withdraw_earlier_attempt(batch)  # another broker rejected it while this attempt was pending
            self._complete_merged(broker, batch)

    def _complete_merged(self, broker: str, response: ProduceCompleted) -> None:
        """A cluster that is traced only for the web UI merges appends and responses, at different boundaries."""
        for key, pending in list(self._pending.items()):
            batch = pending.batch
            is_same_stream = pending.broker == broker and batch.connection == response.connection
            is_merged = 0 in (batch.checksum, response.checksum)
            is_covered = key[:2] == (response.topic, response.partition) and _end(batch) <= _end(response)
            if is_same_stream and is_merged and is_covered:
                del self._pending[key]

    def broker_stopped(self, broker: str) -> None:
        """Mark the batches that were pending on a stopped broker as unacknowledged."""
        for key in [key for key, pending in self._pending.items() if pending.broker == broker]:
            self._remember(self._pending.pop(key).batch)

    def compact(self) -> None:
        """Release the batches that only serve to recognize a former leader's late requests."""
        self._first_of_epoch.clear()

    def forget(self, gone: DeletedNames) -> None:
        """Release the batches of deleted topics. The counts stay.

        The latest topics keep their unacknowledged batches, whose retries succeed if the name is used again.
        """
        drop_keys(lambda key: key[0] in gone.topics, self._first_of_epoch)
        drop_keys(lambda key: key[0] in gone.topics and not self._unacknowledged[key], self._unacknowledged)
        self._forgotten_topics |= {topic: None for topic, _ in self._unacknowledged if topic in gone.topics}
        surplus = set(list(self._forgotten_topics)[:-DELETED_NAMES_KEPT])
        drop_keys(lambda topic: topic in surplus, self._forgotten_topics)
        drop_keys(lambda key: key[0] in surplus, self._unacknowledged)

    def _remember(self, batch: ProduceAppended | ProduceCompleted) -> None:
        queue = self._unacknowledged.setdefault((batch.topic, batch.partition), deque(maxlen=RETRYABLE_BATCHES_MAX))
        queue.append(_Unacknowledged(batch, batch.count))
        self._count(batch, batch.count)

    def _withdraw_earlier_attempt(self, batch: ProduceAppended | ProduceCompleted) -> None:
        queue = self._unacknowledged.get((batch.topic, batch.partition))
        if not queue:
            return
        matches = (
            index for index, attempt in enumerate(queue) if attempt.is_partly_retried or compare(attempt.batch, batch)
        )
        index = next(matches, len(queue))
        remaining = batch.count
        while remaining and index < len(queue):  # the retry may merge several batches, or split one
            earlier = queue[index]
            taken = min(remaining, earlier.count)
            self._count(earlier.batch, -taken)
            remaining -= taken
            earlier.count -= taken
            earlier.is_partly_retried = True
            if not earlier.count:
                del queue[index]

    def _count(self, batch: ProduceAppended | ProduceCompleted, records: int) -> None:
        if batch.base_offset < 0:
            self.rejected[batch.topic] += records
        else:
            self.unknown += records


class ObservedClient(Struct):
    """The combined activity of all connections with one client ID. The ledger counts `acks`, `aborted` and `resent`."""

    name: str
    is_verifier: bool = False
    """Whether it is an internal client, which fills topics before the faults, or probes and reads them afterwards."""
    owners: dict[str, None] = field(default_factory=dict)
    """The hosts that it connected from, and the programs that use it. A simulated client's host is its name."""
    connections: dict[tuple[str, int], str] = field(default_factory=dict)
    """The host of each open connection, by broker and connection number."""
    groups: dict[str, None] = field(default_factory=dict)
    positions: dict[TopicPartition, int] = field(default_factory=dict)
    """The offset after the last one that it fetched."""
    first_offsets: dict[TopicPartition, int] = field(default_factory=dict)
    """The lowest offset that it has looked up or fetched. Without a committed offset, its lag counts from there."""
    errors: Counter[tuple[str, str]] = field(default_factory=Counter)
    """Responses by API and error."""
    send_errors: Counter[str] = field(default_factory=Counter)
    """The failed and the unknown sends in its histories. They include those that reached no broker."""
    batches: int = 0
    aborted: int = 0
    resent: int = 0
    """Acknowledged records that a new leader lacked, and that the client sent again."""
    size_bytes: int = 0
    outcomes: ProduceOutcomes = field(default_factory=ProduceOutcomes)
    acks: Meter = field(default_factory=Meter)
    fetches: Meter = field(default_factory=Meter)
    latency: Timer = field(default_factory=Timer)
    is_current: bool = True
    """Whether the client has been active since its counts were reset."""
    active_us: int = 0
    may_lack_counts: bool = False
    """Whether it appeared after idle client IDs were evicted, and so may be one of them."""

    def saw_offset(self, key: TopicPartition, offset: int) -> None:
        """Record an offset that the client has looked up, or at which it has fetched."""
        if 0 <= offset < self.first_offsets.get(key, offset + 1):
            self.first_offsets[key] = offset

    def is_idle(self, now_us: int) -> bool:
        """Whether it has no connection and no pending batch, and has long been inactive."""
        return not (self.connections or self.outcomes.pending) and self.active_us < now_us - RETRYABLE_US_MAX

    def compact(self, now_us: int) -> None:
        """Release the details of a producer that has long been idle. Its counts stay, because checks read them."""
        if not self.outcomes.pending and not self.latency.since(now_us - RETRYABLE_US_MAX):
            self.latency.compact()
            self.outcomes.compact()

    def reset_counts(self) -> None:
        """Start counting again, for the next test on a shared cluster."""
        self.errors, self.batches, self.size_bytes, self.is_current = Counter(), 0, 0, False
        self.aborted = self.resent = 0
        self.may_lack_counts = False
        self.send_errors = Counter()
        self.outcomes, self.acks, self.fetches, self.latency = ProduceOutcomes(), Meter(), Meter(), Timer()

    @property
    def acked(self) -> int:
        """Records for which a broker sent an acknowledgement, unless their transaction was aborted."""
        return self.acks.count - self.aborted - self.resent

    @property
    def failed(self) -> int:
        """Records that were aborted, or were rejected and have not been sent again."""
        return self._rejected + self.aborted

    @property
    def _rejected(self) -> int:
        """Neither source is complete, and they overlap, so the larger count is the best lower bound.

        Brokers miss the sends that never left a client. Histories miss the instances of this ID that are not watched.
        """
        return max(self.outcomes.rejected.total(), self.send_errors["failed"])

    @property
    def unknown(self) -> int:
        """Records that were appended without an acknowledgement and have not been sent again."""
        return max(self.outcomes.unknown, self.send_errors.total() - self._rejected)

    @property
    def sent(self) -> int:
        """Records that reached a broker, or that failed according to a history."""
        return self.acked + self.failed + self.unknown + self.outcomes.pending

    @property
    def consumed(self) -> int:
        """Records in Fetch responses, counted each time."""
        return self.fetches.count
