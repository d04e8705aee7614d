"""The waits that were going on when the final healing began, or that go on now in a running cluster.

The healing undoes the faults and stops the load, so the length of such a wait is only a lower bound. Nothing here
predicts how it would end: `scenario.run.phases.overtime` lets it run on.
"""

from __future__ import annotations

from collections.abc import Collection, Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass
from typing import NamedTuple

from fencepost.analysis.outages.outage import CLIENT_KINDS, SubjectKind
from fencepost.analysis.outages.periods import Period, union
from fencepost.analysis.outages.queries.deletions import until_deletion
from fencepost.analysis.outages.thresholds import HANDOVER_US, OUTAGE_US, TRANSACTION_US_MAX
from fencepost.analysis.outages.tracking.producers import ProducerWaits, covered
from fencepost.analysis.outages.tracking.reader import Reader
from fencepost.analysis.outages.tracking.tracker import OutageTracker
from fencepost.analysis.outages.wait_times import Waiting, WaitTimes
from fencepost.base.ids import INTERNAL_TOPICS
from fencepost.base.plain_text import shown


@dataclass(frozen=True, slots=True)
class UnfinishedWait:
    """One subject's wait. Conditions also refer to it by its `aliases`: a group's members, or a partition's topic."""

    kind: SubjectKind
    name: str
    period: Period
    aliases: Collection[str] = ()
    is_backlog: bool = False
    """Whether a client was being served, and only its records were late."""
    overload: str = ""
    """Describes the saturated broker that the subject uses, if that is the only sign of its wait."""
    lagging_in: str = ""
    """The partition in which a follower or a group's commits fall behind, if nothing but that lag grows."""
    is_first_transaction: bool = False
    """Whether a producer's records waited only for the planned end of its first transaction."""
    is_starved: bool = False
    """Whether a reader had finished every record, and waited only because producers could not write more."""
    unwritable: Collection[str] = ()
    """The partitions that served neither this producer nor any other, and their topics."""
    no_end: str = ""
    """Why it has no bound, if a run that kept its load has shown that."""

    @property
    def is_of_application(self) -> bool:
        """Whether a client or a user's partition waits. A node or an internal partition may be out without harm."""
        if self.kind == "partition":
            return not any(topic in INTERNAL_TOPICS for topic in self.aliases)
        return self.kind in CLIENT_KINDS

    @property
    def clause(self) -> str:
        """Its state at the end, such as `producer shop was still waiting`."""
        if self.overload:
            return self.overload
        if self.is_first_transaction:
            return f"producer {shown(self.name)} was still in its first transaction"
        if self.lagging_in:
            return f"{self.kind} {shown(self.name)} was still behind in {shown(self.lagging_in)}"
        if self.kind == "controllers":
            return "the cluster still had no active controller"
        state = "was still waiting" if self.kind in CLIENT_KINDS else "was still out of service"
        return f"{self.kind} {shown(self.name)} {'still had a backlog' if self.is_backlog else state}"


def unfinished_waits(tracker: OutageTracker, now_us: int) -> list[UnfinishedWait]:
    """Return the unfinished waits of the producers, then of the readers, and then of the cluster."""
    clients = _ClientWaits(tracker, now_us)
    of_producers = {
        producer: clients.of_producer(producer) or clients.of_transaction(producer)
        for producer in tracker.sends.producers.values()
    }
    of_readers = [clients.of_reader(reader, of_producers) for reader in tracker.reads.readers()]
    return [*filter(None, [*of_producers.values(), *of_readers]), *_of_cluster(tracker, now_us)]


def untried_clients(tracker: OutageTracker, now_us: int) -> Iterator[UnfinishedWait]:
    """Yield each client with more records to come, and a partition that has not served it under the last fault."""
    clients, now = _ClientWaits(tracker, now_us), Period(now_us, now_us)
    running = (
        producer for producer in tracker.sends.producers.values() if producer.name not in tracker.faulted_clients
    )
    sending = [producer for producer in running if producer.topic and producer.unsent.has_more]
    for producer in sending:
        if not clients.was_served_under_faults(producer):
            yield UnfinishedWait("producer", producer.name, now, producer.names)
    for reader in tracker.reads.readers():
        has_input = any(producer.topic in reader.topics for producer in sending)
        if has_input and not clients.was_served_under_faults(reader):
            yield UnfinishedWait(reader.kind, reader.name, now, reader.names)


class PendingRecord(NamedTuple):
    """A client's record that is on its way. It may be too young to count as a wait, but may become one."""

    wait: UnfinishedWait
    is_untried: bool
    """Whether the client has not been served under the last fault, so nothing shows that the record will arrive."""
    follows_late_record: bool


def pending_records(tracker: OutageTracker, now_us: int) -> Iterator[PendingRecord]:
    """Yield each client that has a record on its way, unless the run has had no fault."""
    if not tracker.first_fault_us:
        return
    clients, now = _ClientWaits(tracker, now_us), Period(now_us, now_us)
    candidates: list[ProducerWaits | Reader] = [*tracker.sends.producers.values(), *tracker.reads.readers()]
    for client in candidates:
        if clients.has_pending_record(client):
            kind: SubjectKind = client.kind if isinstance(client, Reader) else "producer"
            yield PendingRecord(
                UnfinishedWait(kind, client.name, now, client.names),
                is_untried=not clients.was_served_under_faults(client),
                follows_late_record=clients.was_last_record_late(client),
            )


def waiting_now(tracker: OutageTracker, now_us: int) -> Iterator[UnfinishedWait]:
    """Yield each client with a record that is not served yet, however young, and what is out of service."""
    now = Period(now_us, now_us)
    for producer in tracker.sends.producers.values():
        is_failing = bool(producer.topic and producer.current(now_us)) and producer.unsent.has_more
        if producer.client.pending or is_failing:
            yield UnfinishedWait("producer", producer.name, now, producer.names)
    for reader in tracker.reads.readers():
        if tracker.waiting_for(reader, now_us).count or reader.awaits_marker():
            yield UnfinishedWait(reader.kind, reader.name, now, reader.names)
    yield from _of_cluster(tracker, now_us)


def awaits_arrival(tracker: OutageTracker) -> bool:
    """Whether a record that was sent with acks=0 has not reached a leader. It is either lost or still on its way."""
    built_in = (producer for producer in tracker.sends.producers.values() if producer.topic)
    names = (producer.name for producer in built_in if producer.may_use_acks_0)
    return any(tracker.clients.requests.arrived[name] < len(tracker.state.client(name).ack_times_us) for name in names)


def _of_cluster(tracker: OutageTracker, now_us: int) -> Iterator[UnfinishedWait]:
    cluster = tracker.cluster
    for key in cluster.unreadable:
        periods = until_deletion(cluster.unwritable(key, now_us), tracker.phases.get("heal")) + tracker.blocked(
            key, now_us
        )
        for period in filter(tracker.is_cut_short, periods):
            yield UnfinishedWait("partition", str(key), period, (key.topic,))
    for period in filter(tracker.is_cut_short, cluster.controllers.periods(now_us)):
        yield UnfinishedWait("controllers", "controllers", period)
    for name, track in cluster.brokers.items():
        for period in filter(tracker.is_cut_short, track.periods(now_us)):
            yield UnfinishedWait("broker", name, period)


class _ClientWaits:
    def __init__(self, tracker: OutageTracker, now_us: int) -> None:
        self._tracker, self._now_us = tracker, now_us
        self._end_us = tracker.phases.get("heal", now_us)

    def of_producer(self, producer: ProducerWaits) -> UnfinishedWait | None:
        """Return what a producer was still waiting for when the faults ended, or None.

        That is an outage, or else a late response of a broker, or else a record that is late for another reason.
        Earlier failures count only if it has more to send or has pending records.
        """
        waiting = producer.waiting(self._now_us)
        has_more = bool(producer.topic) and producer.unsent.has_more
        outages = producer.periods(self._now_us)
        if not has_more and not waiting.count:
            outages = [outage for outage in outages if outage.ended_us > self._end_us]
        if outage := self._outage(outages):
            unwritable = self._unwritable_for(producer)
            return UnfinishedWait("producer", producer.name, outage, producer.names, unwritable=unwritable)
        for_brokers = self._records(producer, producer.partitions.values(), Waiting())
        late = self._late("producer", producer, for_brokers, producer.shortest_outage_us)
        # Records also wait while a transaction stays open, and only short ones have an expected length.
        is_built_in, has_long_transactions = bool(producer.topic), producer.transaction_us == TRANSACTION_US_MAX
        may_hold_records = bool(producer.transactional_id) and (not is_built_in or has_long_transactions)
        if late or may_hold_records:
            return late
        return self._late(
            "producer", producer, self._records(producer, [producer.delays], waiting), producer.expected_delay_us
        )

    def _unwritable_for(self, producer: ProducerWaits) -> set[str]:
        """Return the names of the partitions and topics whose outage is a producer's unfinished wait."""
        tracker = self._tracker
        waits = (wait for own, wait in tracker.unserved_writes(self._now_us) if own is producer)
        names: set[str] = set()
        for wait in filter(tracker.is_cut_short, waits):
            assert wait.partition is not None
            for key in covered(wait.partition, tracker.cluster.unreadable):
                if not tracker.has_just_recovered(key, wait, self._now_us):
                    names.update((str(key), key.topic))
        return names

    def of_transaction(self, producer: ProducerWaits) -> UnfinishedWait | None:
        """Return the wait of a workload's records in its first long transaction, which the healing ends early."""
        is_long = producer.transaction_us == TRANSACTION_US_MAX
        if not is_long or any(ended_us < self._end_us for _, ended_us in producer.delays.rows(0)):
            return None
        waits = union(self._records(producer, [producer.delays], producer.waiting(self._now_us)))
        if not waits:
            return None
        return UnfinishedWait(
            "producer", producer.name, waits[0], producer.names, is_backlog=True, is_first_transaction=True
        )

    def of_reader(
        self, reader: Reader, of_producers: Mapping[ProducerWaits, UnfinishedWait | None]
    ) -> UnfinishedWait | None:
        """Return the unfinished wait of a group or consumer. It also waits if all producers of a topic are blocked."""
        tracker = self._tracker
        is_starved = tracker.is_starved(reader, self._now_us)
        if outage := self._outage(tracker.stalls(reader, self._now_us)):
            return UnfinishedWait(reader.kind, reader.name, outage, reader.names, is_starved=is_starved)
        for topic in sorted(reader.topics):
            of_topic = [
                wait
                for producer, wait in of_producers.items()
                if topic in producer.topics and (wait or producer.unsent.has_more)
            ]
            blocked = [wait for wait in of_topic if wait is not None and not wait.is_backlog]
            if blocked and len(blocked) == len(of_topic) and not self._read_in_overtime(reader):
                return UnfinishedWait(reader.kind, reader.name, blocked[0].period, reader.names, is_starved=is_starved)
        waits = self._records(reader, reader.tables, tracker.waiting_for(reader, self._now_us))
        if reader.reads_committed:
            waits = [wait for wait in waits if not tracker.is_usual_transaction(wait, reader.topics)]
        return self._late(reader.kind, reader, waits, tracker.expected_delay_us(reader))

    def _read_in_overtime(self, reader: Reader) -> bool:
        """Whether new records still reached a reader. Their producer can fail anyway, if its responses are late."""
        overtime_us = self._tracker.overtime_us
        if overtime_us is None:
            return False
        has_read = any(table.ends_us for table in reader.tables)
        return has_read and self._was_served_since(reader, overtime_us)

    def _outage(self, outages: Sequence[Period]) -> Period | None:
        return next(iter(union(filter(self._tracker.is_cut_short, outages))), None)

    def _records(self, client: ProducerWaits | Reader, tables: Iterable[WaitTimes], waiting: Waiting) -> list[Period]:
        """Return the waits of the records that had not been served at the end."""
        # A test may end at the instant of its last response. A paused client gets one at the instant of the healing.
        after_us = self._end_us - 1 if self._tracker.paused_at_healing & client.names else self._end_us
        waits = [Period(*row) for table in tables for row in table.rows(after_us)]
        if waiting.count and waiting.until_us >= self._end_us:
            waits.append(Period(waiting.until_us - waiting.longest_us, waiting.until_us))
        return waits

    def _late(
        self, kind: SubjectKind, client: ProducerWaits | Reader, waits: Sequence[Period], overdue_us: int
    ) -> UnfinishedWait | None:
        """Return the oldest wait of a client without an outage, unless that record was merely on its way.

        A record that was `overdue_us` old at the end shows a backlog. If a partition has not served the client since
        the last fault, a record need only be HANDOVER_US older than the client's settings explain.
        """
        if not waits:
            return None
        oldest = min(waits, key=lambda wait: wait.began_us)
        age_us, configured_us = self._end_us - oldest.began_us, overdue_us - OUTAGE_US
        if age_us < configured_us + HANDOVER_US:
            return None
        is_served = self.was_served_under_faults(client)
        if is_served and age_us < overdue_us:
            return None
        return UnfinishedWait(kind, client.name, oldest, client.names, is_backlog=is_served)

    def was_last_record_late(self, client: ProducerWaits | Reader) -> bool:
        """Whether a record among those that a client finished last waited longer than the settings explain."""
        if isinstance(client, Reader):
            tables, overdue_us = client.tables, self._tracker.expected_delay_us(client)
        else:
            tables, overdue_us = [client.delays], client.expected_delay_us
        last_end_us = max((table.last_end_us for table in tables), default=0)
        last_rows = (row for table in tables for row in table.rows(last_end_us - 1))
        return any(ended_us - began_us >= overdue_us for began_us, ended_us in last_rows)

    def has_pending_record(self, client: ProducerWaits | Reader) -> bool:
        """Whether a client had a pending record of any age at the end."""
        if isinstance(client, Reader):
            waits = self._records(client, client.tables, self._tracker.waiting_for(client, self._now_us))
        else:
            waits = self._records(client, client.partitions.values(), client.waiting(self._now_us))
        return bool(waits)

    def was_served_under_faults(self, client: ProducerWaits | Reader) -> bool:
        """Whether each of a client's partitions has served a record that was sent after the last active fault began."""
        fault_us = self._tracker.last_fault_us()
        return fault_us is None or self._was_served_since(client, fault_us)

    def _was_served_since(self, client: ProducerWaits | Reader, since_us: int) -> bool:
        tables = client.tables if isinstance(client, Reader) else client.partitions.values()
        return all(
            any(since_us <= began_us and ended_us < self._end_us for began_us, ended_us in table.rows(since_us))
            for table in tables
            if table.ends_us
        )
