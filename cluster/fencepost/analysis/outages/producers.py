"""Measures how long each producer's sends waited or failed.

A wait for a partition begins with a call, or with the previous acknowledgement if that came later, and ends with the
next acknowledgement. Failures in a row are one wait. A transactional workload waits twice: until the broker responds,
and from the request to end its transaction until the outcome.
"""

from __future__ import annotations

from array import array
from bisect import insort
from collections import defaultdict
from collections.abc import Hashable, Sequence
from itertools import islice

from msgspec import Struct, field
from msgspec.structs import replace

from fencepost.analysis.cluster.cluster_view import ClusterView
from fencepost.analysis.cluster.handlers import Handlers
from fencepost.analysis.cluster.meters import Timer, quantile_ms
from fencepost.analysis.outages.periods import Period, union
from fencepost.analysis.outages.thresholds import OUTAGE_US
from fencepost.base.ids import TopicPartition, partition_key
from fencepost.base.own_clients import OWN_CLIENTS
from fencepost.base.plain_text import shown
from fencepost.base.trace import events, histories, waits
from fencepost.base.trace.clients import ProduceCompleted
from fencepost.base.trace.event import Traced
from fencepost.base.trace.faults import ClientFaulted
from fencepost.base.trace.transactions import TransactionDecided

ANY_PARTITION = -1
_STARTING = TopicPartition("", ANY_PARTITION)
_BLOCKED_CALL = ""


class Sends(Struct):
    """One producer's sends to one partition. `pending` has the time of each call without an outcome, oldest first."""

    pending: dict[Hashable, int] = field(default_factory=dict)
    acked_us: int = 0
    waits: list[Period] = field(default_factory=list)
    called_us: array[int] = field(default_factory=lambda: array("q"))
    """The calls that have an outcome. `failed_calls_us` are those that were not acknowledged."""
    failed_calls_us: list[int] = field(default_factory=list)


class ProducerWaits:
    """The waits of one producer. Unless it `is_complete`, it may have had others that nothing reported."""

    def __init__(self, name: str, *, is_complete: bool = True) -> None:
        self.name = name
        self.names = {name}
        """Its client IDs and instances."""
        self.is_complete = is_complete
        self.counts_records = True
        """False if only brokers saw it: they count requests, including retries."""
        self.is_unacknowledged = False
        """With acks=0, a send succeeds even if it never reaches a broker."""
        self.has_failed_last = False
        self.recorded_latency: Timer | None = None
        """The durations of the calls in its history, if it has one."""
        self.shortest_us = OUTAGE_US
        self.topic = self.transactional_id = ""
        self.partitions: defaultdict[TopicPartition, Sends] = defaultdict(Sends)
        self.acked_us = array("q")
        self.peak_us = -1
        self.peak_before_us = -1
        self.slowest = Period(0, 0)
        self._failing: dict[TopicPartition, Period] = {}

    def acknowledged(self, key: TopicPartition, called_us: int, now_us: int) -> None:
        """Record a success, which ends the wait for its partition."""
        sends = self.partitions[key]
        began_us = max(called_us, sends.acked_us)
        if self._failing:
            for failed in (key, partition_key(key.topic, ANY_PARTITION), _STARTING):
                if (failure := self._failing.pop(failed, None)) is None:
                    continue
                if called_us <= failure.ended_us or now_us - called_us >= self.shortest_us:
                    began_us = min(began_us, failure.began_us)
                self._add(failed, failure.began_us, failure.ended_us, resumed_us=now_us)
        if now_us - began_us >= self.shortest_us:
            self._add(key, began_us, now_us)
        sends.acked_us, self.has_failed_last = now_us, False
        insort(sends.called_us, called_us)
        self.acked_us.append(now_us)
        if now_us - called_us > self.peak_us:
            self.peak_us, self.slowest = now_us - called_us, Period(called_us, now_us, partition=key)

    def started(self, called_us: int, now_us: int) -> None:
        """Record that the application has got a usable producer."""
        failure = self._failing.pop(_STARTING, None)
        self._add(_STARTING, called_us if failure is None else failure.began_us, now_us)

    def stored(self, key: TopicPartition, called_us: int, now_us: int) -> None:
        """Record a response within a transaction. After a failure, only a transaction that ends well is a success."""
        if key not in self._failing:
            self.acknowledged(key, called_us, now_us)
        elif now_us - called_us >= self.shortest_us:
            self._failing[key] = replace(self._failing[key], ended_us=now_us)

    def failed(self, key: TopicPartition, called_us: int, now_us: int) -> None:
        """Record a send that ended without an acknowledgement."""
        sends = self.partitions[key]
        began_us = self._failing[key].began_us if key in self._failing else max(called_us, sends.acked_us)
        self._failing[key] = Period(began_us, now_us, is_open=True, partition=key)
        self.has_failed_last = True
        if key != _STARTING:
            insort(sends.called_us, called_us)
            insort(sends.failed_calls_us, called_us)
        if now_us - called_us > self.peak_us:
            self.peak_us, self.slowest = now_us - called_us, Period(called_us, now_us, partition=key)

    def interrupt(self, now_us: int, *, is_at_end: bool, has_recovered: bool = False) -> None:
        """End the current waits, because the process no longer runs."""
        for one in self.current(now_us):
            if one.partition is not None and one.length_us >= self.shortest_us:
                is_open = is_at_end and not has_recovered
                self.partitions[one.partition].waits.append(replace(one, is_open=is_open, is_interrupted=not is_at_end))
        self._failing.clear()
        for key, sends in self.partitions.items():
            for call in list(sends.pending):
                self.end_call(key, call, now_us)

    def end_call(self, key: TopicPartition, call: Hashable, now_us: int) -> int:
        """Remove a pending call, and return when it was made."""
        called_us = self.partitions[key].pending.pop(call, now_us)
        if self.recorded_latency is not None:
            self.recorded_latency.at(now_us).add(max(0, now_us - called_us))
        return called_us

    def current(self, now_us: int) -> list[Period]:
        """Return the waits in progress, however short."""
        found = dict(self._failing)
        for key, sends in self.partitions.items():
            for called_us in islice(sends.pending.values(), 1):
                began_us = max(called_us, sends.acked_us)
                if key in found and called_us > found[key].ended_us and now_us - called_us < self.shortest_us:
                    continue  # this call may yet succeed in time
                found[key] = Period(found[key].began_us if key in found else began_us, now_us, True, key)
        return list(found.values())

    def periods(self, now_us: int) -> list[Period]:
        """Return the outages of each partition."""
        current = {one.partition: [one] for one in self.current(now_us) if one.length_us >= self.shortest_us}
        return [one for key, sends in self.partitions.items() for one in union(sends.waits + current.get(key, []))]

    def sends_during(self, waits: Sequence[Period]) -> tuple[int, int]:
        """Return how many sends were called during some waits, and how many of those failed."""
        called = failed = 0
        for wait in waits if self.counts_records and not self.transactional_id else ():
            assert wait.partition is not None
            sends = self.partitions[wait.partition]
            called += wait.count_of(sends.called_us) + wait.count_of([*sends.pending.values()])
            failed += wait.count_of(sends.failed_calls_us)
        return called, failed

    def _add(self, key: TopicPartition, began_us: int, ended_us: int, *, resumed_us: int = 0) -> None:
        if ended_us - began_us >= self.shortest_us:
            self.partitions[key].waits.append(Period(began_us, ended_us, partition=key, resumed_us=resumed_us))


class ProducerOutages:
    """Follows workloads and histories. Of any other producer, only the requests that reached a broker are known."""

    def __init__(self, state: ClusterView) -> None:
        self._state = state
        self.is_ending = False
        self.producers: dict[str, ProducerWaits] = {}
        self._instances: dict[str, ProducerWaits] = {}
        self._reporting = set(OWN_CLIENTS)
        self._calls: dict[tuple[str, int], TopicPartition] = {}
        self._in_transaction: defaultdict[str, dict[str, TopicPartition]] = defaultdict(dict)
        self._blocked: dict[str, Sends] = {}
        self.handlers: Handlers = {
            waits.WorkloadStarted.kind: self._on_started,
            waits.WorkloadBlocked.kind: self._on_blocked,
            waits.WorkloadEnded.kind: self._on_ended,
            events.RecordSent.kind: self._on_sent,
            events.RecordAcknowledged.kind: self._on_outcome,
            events.RecordFailed.kind: self._on_outcome,
            events.RecordUnknown.kind: self._on_outcome,
            TransactionDecided.kind: self._on_transaction_ending,
            ClientFaulted.kind: self._on_faulted,
            ProduceCompleted.kind: self._on_completed,
            histories.ProducerStarting.kind: self._on_starting,
            histories.TransactionBegan.kind: self._on_transaction_began,
            histories.SendCalled.kind: self._on_called,
            histories.SendEnded.kind: self._on_send_ended,
            histories.CallFailed.kind: self._on_call_failed,
            histories.ClientClosed.kind: self._on_closed,
        }

    def on_opened(self, traced: Traced, event: histories.ClientOpened) -> None:
        """Name an instance after its machine or its client ID. A history does not show how long a commit waited."""
        if event.role == "producer":
            producer = self._instances[traced.node] = self._producer(event.client or event.host or traced.node)
            producer.names.update(filter(None, (traced.node, event.host)))
            producer.transactional_id = event.transactional_id
            producer.is_complete &= not event.transactional_id
            producer.recorded_latency = producer.recorded_latency or Timer()

    def recorded_latency_ms(self, name: str, fraction: float, now_us: int, window_us: int | None) -> float | None:
        """Return a quantile of the calls in a producer's history, if it amounts to an outage.

        Brokers time only the requests that reach them, so to them a producer that is cut off looks fast.
        """
        finished, outstanding = [], Timer()
        for producer in self.producers.values():
            if producer.recorded_latency is not None and name in producer.names:
                finished.append(producer.recorded_latency)
                for sends in producer.partitions.values():
                    for called_us in sends.pending.values():
                        outstanding.at(now_us).add(max(0, now_us - called_us))
        since_us = None if window_us is None else now_us - window_us
        latency_ms = max(quantile_ms(each, fraction, since_us) or 0 for each in (finished, [*finished, outstanding]))
        return latency_ms if latency_ms * 1000 >= OUTAGE_US else None

    def latency_caveat(self, name: str) -> str:
        """Return why a producer's latency may be low although it was cut off."""
        producers = [one for one in self.producers.values() if name in one.names]
        if any(one.is_unacknowledged for one in producers):
            return f"{shown(name)} waits for no acknowledgement, so its latency does not show whether records arrive"
        if producers and all(one.counts_records for one in producers):
            return ""
        return "Only the time in brokers was checked. To include all waits, call cluster.watch(producer, config)"

    def _producer(self, name: str) -> ProducerWaits:
        if name not in self.producers:
            self.producers[name] = ProducerWaits(name)
        self._reporting.add(name)
        return self.producers[name]

    def _on_started(self, traced: Traced, event: waits.WorkloadStarted) -> None:
        if event.writes:
            producer = self._producer(traced.node)
            producer.shortest_us = OUTAGE_US + event.send_delay_us
            producer.topic, producer.transactional_id = event.writes, event.transactional_id
            producer.is_unacknowledged |= self._state.setting.client(traced.node).acks == "0"

    def _on_blocked(self, traced: Traced, event: waits.WorkloadBlocked) -> None:
        if event.what != waits.COMMIT:
            producer = self._producer(traced.node)
            sends = self._blocked[traced.node] = producer.partitions[partition_key(producer.topic, ANY_PARTITION)]
            sends.pending.setdefault(_BLOCKED_CALL, traced.time_us - event.waited_us)

    def _on_ended(self, traced: Traced, event: waits.WorkloadEnded) -> None:
        if traced.node in self.producers:
            is_unblocked = traced.node in self._blocked and not event.problem
            self.producers[traced.node].interrupt(traced.time_us, is_at_end=self.is_ending, has_recovered=is_unblocked)

    def _on_faulted(self, traced: Traced, event: ClientFaulted) -> None:
        if event.state not in ("started", "resumed"):
            for producer in self.producers.values():
                if event.client in producer.names:
                    producer.interrupt(traced.time_us, is_at_end=self.is_ending)

    def _on_sent(self, traced: Traced, event: events.RecordSent) -> None:
        name, called_us = traced.node, traced.time_us
        if name in OWN_CLIENTS:
            return
        producer, key = self.producers.get(name) or self._producer(name), partition_key(event.topic, event.partition)
        if name in self._blocked:
            called_us = self._blocked.pop(name).pending.pop(_BLOCKED_CALL, called_us)
        if producer.transactional_id:
            self._in_transaction[name][event.value] = key
            if name not in self._state.observed:  # Apache Kafka's brokers do not report their responses
                producer.is_complete = False
                return
        producer.partitions[key].pending[event.value] = called_us

    def _on_outcome(
        self, traced: Traced, event: events.RecordAcknowledged | events.RecordFailed | events.RecordUnknown
    ) -> None:
        if traced.node not in self.producers:
            return
        producer, key = self.producers[traced.node], partition_key(event.topic, event.partition)
        pending = producer.partitions[key].pending
        called_us = pending.pop(event.value, None)
        if producer.transactional_id:  # its records end together, so the oldest call stands for all
            called_us = min([*islice(pending.values(), 1), *filter(None, [called_us])], default=None)
            self._in_transaction[traced.node].pop(event.value, None)
        if isinstance(event, events.RecordAcknowledged) or event.error == events.ABORTED:
            producer.acknowledged(key, traced.time_us if called_us is None else called_us, traced.time_us)
        elif called_us is not None:
            if isinstance(event, events.RecordFailed) and event.blocked_us:
                key = partition_key(event.topic, ANY_PARTITION)
            producer.failed(key, called_us, traced.time_us)

    def _on_transaction_ending(self, traced: Traced, event: TransactionDecided) -> None:
        for value, key in self._in_transaction[traced.node].items():
            self.producers[traced.node].partitions[key].pending.setdefault(value, traced.time_us)

    def _on_completed(self, traced: Traced, event: ProduceCompleted) -> None:
        if not event.acks and event.client in self.producers:
            self.producers[event.client].is_unacknowledged = True
        if event.client in self._in_transaction and event.is_acknowledged:
            producer, key = self.producers[event.client], partition_key(event.topic, event.partition)
            pending = producer.partitions[key].pending
            for value in list(islice(pending, event.count)):
                producer.stored(key, pending.pop(value), traced.time_us)
        elif event.client not in self._reporting and event.acks:
            if event.client not in self.producers:
                self.producers[event.client] = ProducerWaits(event.client, is_complete=False)
                self.producers[event.client].counts_records = False
            producer = self.producers[event.client]
            record = producer.acknowledged if event.is_acknowledged else producer.failed
            record(partition_key(event.topic, event.partition), traced.time_us - event.latency_us, traced.time_us)

    def _on_called(self, traced: Traced, event: histories.SendCalled) -> None:
        if traced.node in self._instances:
            key = self._calls[traced.node, event.serial] = partition_key(event.topic, event.partition)
            self._instances[traced.node].partitions[key].pending[traced.node, event.serial] = traced.time_us

    def _on_send_ended(self, traced: Traced, event: histories.SendEnded) -> None:
        if (key := self._calls.pop((traced.node, event.serial), None)) is not None:
            producer = self._instances[traced.node]
            called_us = producer.end_call(key, (traced.node, event.serial), traced.time_us)
            producer.is_unacknowledged |= event.outcome == "acknowledged" and event.offset < 0 and not producer.acked_us
            record = producer.acknowledged if event.outcome == "acknowledged" else producer.failed
            record(partition_key(key.topic, max(key.partition, event.partition)), called_us, traced.time_us)

    def _on_call_failed(self, traced: Traced, event: histories.CallFailed) -> None:
        if traced.node in self._instances:
            producer = self._instances[traced.node]
            producer.failed(_STARTING, producer.end_call(_STARTING, traced.node, traced.time_us), traced.time_us)

    def _on_starting(self, traced: Traced, event: histories.ProducerStarting) -> None:
        producer = self._instances[traced.node]
        if event.is_ready:
            producer.started(producer.end_call(_STARTING, traced.node, traced.time_us), traced.time_us)
        else:
            producer.partitions[_STARTING].pending[traced.node] = traced.time_us

    def _on_transaction_began(self, traced: Traced, event: histories.TransactionBegan) -> None:
        if traced.node in self._instances:
            self._instances[traced.node].is_complete = False

    def _on_closed(self, traced: Traced, event: histories.ClientClosed) -> None:
        for serial in [serial for node, serial in self._calls if node == traced.node]:
            self._on_send_ended(traced, histories.SendEnded(serial, "unknown"))
