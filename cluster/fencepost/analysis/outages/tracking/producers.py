"""Measures how long each producer's sends waited or failed.

A send's delay runs from its call to its outcome. The outages in a partition are the times in which some send waits,
split at each acknowledgement, so the order of the outcomes does not matter. Failures in a row are one wait. A
transactional workload waits twice: until the broker responds, and from the request to end its transaction until the
outcome.

Each instance is measured by itself, so that a healthy one does not hide another. An instance that replaces a closed or
failing one on the same machine continues its waits, because the application has had no service in between.
"""

from __future__ import annotations

from array import array
from bisect import bisect_left, bisect_right, insort
from collections import defaultdict
from collections.abc import Collection, Container, Iterator, Sequence
from itertools import chain
from operator import attrgetter

from msgspec import Struct
from msgspec.structs import replace

from fencepost.analysis.clients.activity import Clients
from fencepost.analysis.clients.model import ANY_PARTITION, NO_TOPIC, Client, Interruption, Send
from fencepost.analysis.cluster.cluster_view import ClusterView
from fencepost.analysis.cluster.handlers import Handlers
from fencepost.analysis.outages.periods import Period
from fencepost.analysis.outages.thresholds import HANDOVER_US, OUTAGE_US, TRANSACTION_US_MAX
from fencepost.analysis.outages.tracking.given_up import GivenUpSends
from fencepost.analysis.outages.tracking.unsent import UnsentRecords
from fencepost.analysis.outages.wait_rules import is_same_wait, shortest_outage_us, waiting_since_us
from fencepost.analysis.outages.wait_times import PartitionWaits, Waiting, WaitTimes, Window
from fencepost.base.ids import TopicPartition, partition_key
from fencepost.base.own_clients import OWN_CLIENTS
from fencepost.base.trace.event import Traced
from fencepost.base.trace.waits import WorkloadStarted

_ended_us = attrgetter("ended_us")


def covers(key: TopicPartition, other: TopicPartition) -> bool:
    """Whether a send to `key`, which may be ANY_PARTITION of its topic, can be for another partition."""
    return key.topic == other.topic and key.partition in (ANY_PARTITION, other.partition)


def covered(key: TopicPartition, others: Collection[TopicPartition]) -> list[TopicPartition]:
    """Return those of `others` that `key` covers. Only ANY_PARTITION needs a search."""
    if key.partition == ANY_PARTITION:
        return [other for other in others if covers(key, other)]
    return [key] if key in others else []


class UnsuccessfulSend(Struct, frozen=True):
    """A send that waited in vain."""

    called_us: int
    ended_us: int
    send: Send
    is_rejected: bool = False


class PartitionWrites(PartitionWaits):
    """How long each of a producer's finished sends to one partition waited for brokers, whatever its outcome."""

    def __init__(self) -> None:
        super().__init__()
        self.acked_calls_us = array("q")
        self.failures: list[UnsuccessfulSend] = []

    def failures_in(self, period: Period) -> list[UnsuccessfulSend]:
        """Return the failures in a period. The last one may be its end."""
        first = bisect_left(self.failures, period.began_us, key=_ended_us)
        return self.failures[first : bisect_right(self.failures, period.ended_us, key=_ended_us)]


class ProducerWaits:
    """The waits of one producer, and of the instances that it replaced."""

    def __init__(self, client: Client) -> None:
        self.client = client
        self.name = client.subject
        self.names = client.names
        """Every name that means it in a condition: those of its instances, their client IDs and their machines."""
        self.may_use_acks_0 = False
        """With acks=0, a send succeeds even if it never reaches a broker."""
        self.has_failed_last = False
        """Whether no send has succeeded since the latest failure."""
        self.shortest_outage_us = OUTAGE_US
        """The shortest wait that is an outage."""
        self.topic = ""
        """The topic that a workload is configured to write. It is empty for a user's producer."""
        self.partitions: defaultdict[TopicPartition, PartitionWrites] = defaultdict(PartitionWrites)
        self.delays = WaitTimes()
        """Each record's wait from its call to its outcome."""
        self.delays_without_acks = WaitTimes()
        """The same for successful sends with acks=0, which say nothing about a record's arrival."""
        self.unsent = UnsentRecords()
        self.given_up = GivenUpSends()
        self.has_offsets = False
        """Whether any of its sends was acknowledged with an offset."""
        self.transaction_us = 0
        """How long a workload is configured to keep a transaction open. Its sends end with the transaction."""
        self._ended_record_count = 0
        self._left_without_outcome: dict[str, Waiting] = {}
        """By topic: the records that had no outcome when the run or their process ended."""
        self._unreported_us = 0
        """How much longer than measured a send may have waited, because the application polled for its outcome late."""
        self._failure_runs: dict[TopicPartition, Period] = {}
        """For each partition whose latest sends have failed: the period from the first of those to the last."""

    @property
    def reports_its_sends(self) -> bool:
        """Whether it reports its own sends. If only brokers saw it, they counted requests, including retries."""
        return self.client.source != "brokers"

    @property
    def shows_all_outages(self) -> bool:
        """Whether all of its outages can be seen: it reports its sends, and the waits within its transactions."""
        return self.reports_its_sends and not self.client.hides_transaction_waits

    @property
    def transactional_id(self) -> str:
        return self.client.transactional_id

    def given_up_in(self, window: Window) -> list[Send]:
        """Return the sends in a window that it gave up on. With acks=0, it does not wait for acknowledgements."""
        if self.may_use_acks_0:
            return []
        sends = self.given_up.without_repeated(self.client.pending.values())
        return [send for send in sends if window.includes(send.called_us, send.ended_us, self.expected_delay_us)]

    def failed_topics(self, window: Window) -> set[str]:
        """Return the topics to which a send failed in a window."""
        return {
            key.topic
            for key, writes in self.partitions.items()
            if any(
                window.includes(failure.called_us, failure.ended_us, self.expected_delay_us)
                for failure in writes.failures
            )
        }

    @property
    def longest_stall_us(self) -> int:
        """The longest finished period without progress in a partition, even if it was too short for an outage."""
        return max((writes.longest_stall_us() for writes in self.partitions.values()), default=0)

    def slowest(self, window: Window) -> Period | None:
        """Return the longest wait for brokers that ended in a window."""
        rows = {key: writes.longest_ending_in(window) for key, writes in self.partitions.items()}
        waits = (Period(*row, partition=key) for key, row in rows.items() if row)
        return max(waits, key=attrgetter("length_us"), default=None)

    @property
    def records(self) -> int:
        """The number of its sends."""
        return self._ended_record_count + sum(send.count for send in self.client.pending.values())

    @property
    def topics(self) -> set[str]:
        keys = (*self.partitions, *(send.partition for send in self.client.pending.values()))
        return {self.topic, *(key.topic for key in keys)} - {""}

    @property
    def expected_delay_us(self) -> int:
        """The delay that its own settings account for, which includes the time for which a transaction stays open."""
        return self.shortest_outage_us + self.transaction_us

    @property
    def is_replaceable(self) -> bool:
        """Whether its instance has ended, or has given up on its last call."""
        return not self.client.is_running or (self.has_failed_last and not self.client.pending)

    def ended(self, send: Send) -> None:
        """Measure a send that has its outcome, as a record's delay and as a success or a failure in its partition.

        A send whose transaction a built-in producer was configured to abort counts as a success, because the brokers
        have served it.
        """
        if send.producer.client_id:  # it may have become known only with an acknowledged batch
            self.names.add(send.producer.client_id)
        # A call other than send, such as the start of the producer, has no topic.
        if send.partition is NO_TOPIC:
            self._end_call_without_record(send)
            return
        # A library that reports outcomes only when it is polled learns them `late_us` after the broker's response.
        now_us = send.ended_us - send.late_us
        self._ended_record_count += send.count
        if send.late_us and send.batch is None:  # without its batch, the time of the response is not known
            self._unreported_us = max(self._unreported_us, send.late_us)
        if send.outcome != "acknowledged" and not send.is_aborted_on_purpose:
            self._ended_without_acknowledgement(send, now_us)
            return
        has_waited_for_broker = send.offset >= 0 or send.error  # with acks=0, a send has neither
        if has_waited_for_broker:
            self.delays.add(send.called_us, now_us)
            self.has_offsets = True
        else:
            self.delays_without_acks.add(send.called_us, now_us)
            self.may_use_acks_0 = True
        self._acknowledged(send.partition, now_us if send.waiting_us is None else send.waiting_us, now_us)

    def _ended_without_acknowledgement(self, send: Send, now_us: int) -> None:
        """Measure a send that failed, or that the end of the run cut off.

        Both count as a delay, and extend their partition's run of failures. Only a failed send is also listed among its
        `failures`. A send that was not waiting for brokers, as in a paused client, has no `waiting_us`, and is left out
        of the run and the list.
        """
        if send.is_cut_off:
            self._end_without_outcome(send, now_us)
        else:
            self.delays.add(send.called_us, now_us)
        if send.waiting_us is None:
            return
        # A call of `send` that never returned is taken to have waited for the topic's metadata, not for a partition.
        has_never_returned = send.stage == "blocked"
        key = partition_key(send.partition.topic, ANY_PARTITION) if has_never_returned else send.partition
        self._add_failure(key, UnsuccessfulSend(send.waiting_us, now_us, send, send.is_rejected))

    def withdrawn(self, send: Send) -> None:
        """Forget a failure that turned out to be back pressure, after which the application repeated the call.

        The repeated call counts the record, so this one no longer does. The wait for its partition continues.
        """
        self._ended_record_count -= 1
        failures = self.partitions[send.partition].failures
        for index in reversed(range(len(failures))):
            if failures[index].called_us == send.called_us:
                del failures[index]
                return

    def responded(self, send: Send, now_us: int) -> None:
        """Measure a broker's response to a send whose transaction is still open.

        It counts as a success, unless the latest sends to the partition have failed (a run of failures). A producer
        whose transactions keep failing may still get responses, so only a transaction that ends well ends such a run. A
        slow response extends it.
        """
        key, called_us = send.partition, now_us if send.waiting_us is None else send.waiting_us
        if key not in self._failure_runs:
            self._acknowledged(key, called_us, now_us)
        elif now_us - called_us >= self.shortest_outage_us:
            self._failure_runs[key] = replace(self._failure_runs[key], ended_us=now_us)

    def interrupted(self, interruption: Interruption, *, is_at_end: bool) -> None:
        """End the current waits, because the producer was closed or paused, or its process exited.

        Closing a producer fails its pending sends. After a pause or an exit, each long wait becomes an outage. During
        the faults, that outage is marked as interrupted. If the run is ending (`is_at_end`), it stays open instead,
        which means that the producer was never served again.
        """
        self.unsent.stop(interruption.time_us)
        self._unreported_us = self.unreported_us(interruption.time_us)
        now_us = self.client.known_until_us(interruption.time_us)
        for send in interruption.sends:
            if interruption.cause != "paused" and send.partition is not NO_TOPIC:  # after a pause, outcomes follow
                self._ended_record_count += send.count
                self._end_without_outcome(send, max(now_us, send.called_us))
            if interruption.cause == "closed" and send.count and send.waiting_us is not None:
                self._add_failure(send.partition, UnsuccessfulSend(send.waiting_us, max(now_us, send.waiting_us), send))
        if interruption.cause == "closed":  # the application runs on, so its outage lasts until a successor succeeds
            return
        # A built-in producer may exit during a blocking call (`sends`), and yet report no problem (`finished`). That
        # call was not stuck, so its outage does not stay open.
        has_recovered = interruption.cause == "finished" and bool(interruption.sends)
        for wait in self.current(now_us):
            if wait.partition is not None and wait.length_us >= self.shortest_outage_us:
                outage = replace(wait, is_open=is_at_end and not has_recovered, is_interrupted=not is_at_end)
                self.partitions[wait.partition].other_waits.append(outage)
        self._failure_runs.clear()

    def waiting(self, now_us: int, topics: Container[str] | None = None) -> Waiting:
        """Return the number and longest wait of the records without an outcome, or only of those for some topics.

        These are the pending sends, and the records that were left over when the run or an instance ended.
        """
        waiting, now_us = Waiting(), self.client.known_until_us(now_us)
        for topic, records in self._left_without_outcome.items():
            if topics is None or topic in topics:
                since_us = records.until_us - records.longest_us
                waiting = waiting.plus(records.count, since_us, records.until_us, self.expected_delay_us)
        sends = [send for send in self.client.pending.values() if send.partition is not NO_TOPIC]
        sends = sends if topics is None else [send for send in sends if send.partition.topic in topics]
        if not sends:
            return waiting
        since_us = min(send.called_us for send in sends)
        return waiting.plus(sum(send.count for send in sends), since_us, max(now_us, since_us), self.expected_delay_us)

    def unreported_us(self, now_us: int) -> int:
        """Return for how long a send may have waited beyond its measured wait, because the producer was not polled.

        Some libraries report outcomes only when the application polls them. A pending send is then measured only up to
        the last poll, although it may have waited ever since. The result is the longest such unmeasured time, of the
        oldest pending send or of any finished one.
        """
        if not self.client.defers_reports or not self.client.pending:
            return self._unreported_us
        oldest_called_us = next(iter(self.client.pending.values())).called_us
        measured_until_us = max(oldest_called_us, self.client.known_until_us(now_us))
        return max(self._unreported_us, now_us - measured_until_us)

    def current(self, now_us: int) -> list[Period]:
        """Return the wait in progress in each partition, however short.

        It is the partition's run of failures, extended to the present if a pending send continues it. Without such a
        run, it begins with the oldest pending send.
        """
        now_us = self.client.known_until_us(now_us)
        waits = dict(self._failure_runs)
        for (_, key), called_us in waiting_since_us(self.client.pending.values(), now_us).items():
            failing = waits.get(key)
            if failing is None:
                waits[key] = Period(called_us, now_us, is_open=True, partition=key)
            elif self._continues_failure_run(failing, called_us, now_us):
                waits[key] = Period(min(called_us, failing.began_us), now_us, is_open=True, partition=key)
        return list(waits.values())

    def periods(self, now_us: int) -> list[Period]:
        """Return the outages of each partition. Two that only a response in an open transaction separates are one."""
        current = {wait.partition: [wait] for wait in self.current(now_us)}
        outages: list[Period] = []
        for key in filter(None, dict.fromkeys([*self.partitions, *current])):
            for stall in self.partitions[key].stalls(key, current.get(key, ()), self.shortest_outage_us):
                is_continued = bool(outages) and self._is_one_transaction(outages[-1], stall)
                outages.append(replace(stall, began_us=outages.pop().began_us) if is_continued else stall)
        return outages

    def _is_one_transaction(self, earlier: Period, later: Period) -> bool:
        """Whether only a broker's response in an open transaction separates two outages."""
        between = Period(earlier.ended_us, later.began_us + 1)
        is_adjacent = earlier.partition == later.partition and is_same_wait(earlier.ended_us, later.began_us)
        return bool(self.transactional_id) and is_adjacent and not between.count_of(self.delays.ends_us)

    def without_rejections(self, now_us: int) -> Iterator[Period]:
        """Yield the parts of its outages that are not due to a record's content or to an ACL.

        A healthy cluster would reject such a send too. So each one cuts out the time from the previous failure to its
        own, and the remaining parts count if they are still long enough for an outage.
        """
        for outage in self.periods(now_us):
            assert outage.partition is not None
            part_began_us = previous_failure_us = outage.began_us
            parts = []
            for failure in self.partitions[outage.partition].failures_in(outage):
                if failure.is_rejected:
                    parts.append(replace(outage, began_us=part_began_us, ended_us=previous_failure_us, is_open=False))
                    part_began_us = failure.ended_us
                previous_failure_us = failure.ended_us
            parts.append(replace(outage, began_us=part_began_us))
            yield from (part for part in parts if part.length_us >= self.shortest_outage_us)

    def writes_to(self, key: TopicPartition) -> list[PartitionWrites]:
        """Return its table for a partition, or for ANY_PARTITION all those of the topic."""
        return [self.partitions[own] for own in covered(key, self.partitions)]

    def was_sending_during(self, key: TopicPartition, period: Period) -> bool:
        """Whether a send to a partition waited in a period. One at the very end shows nothing about it."""
        rows = (row for writes in self.writes_to(key) for row in writes.rows(period.began_us))
        pending = (send for send in self.client.pending.values() if covers(key, send.partition))
        calls_us = chain((called_us for called_us, _ in rows), (send.called_us for send in pending))
        return any(called_us < period.ended_us - HANDOVER_US for called_us in calls_us)

    def was_served_during(self, outage: Period) -> bool:
        """Whether it made a successful send to the partition of an outage in each third of that outage.

        The outage may be another producer's. Successes throughout it show that the partition itself was available.
        """
        assert outage.partition is not None
        third_us, tables = outage.length_us // 3, self.writes_to(outage.partition)
        starts_us = range(outage.began_us, outage.began_us + 3 * third_us, third_us)
        thirds = (Period(began_us, began_us + third_us) for began_us in starts_us)
        return all(any(third.count_of(writes.acked_calls_us) for writes in tables) for third in thirds)

    def unserved_calls_us(self, outage: Period, pending_us: Sequence[int], *, committed_only: bool) -> list[int]:
        """Return since when the sends had waited that an outage kept from a reader, in order.

        `pending_us` has the `pending_calls_us` of the outage's partition.
        """
        assert outage.partition is not None
        writes = self.partitions[outage.partition]
        calls_us = [failure.called_us for failure in writes.failures_in(outage)]
        if committed_only or not self.transactional_id:  # other readers do not wait for a transaction's end
            first, end = (bisect_left(writes.acked_calls_us, edge_us) for edge_us in (outage.began_us, outage.ended_us))
            calls_us += writes.acked_calls_us[first:end]
        return sorted([*calls_us, *outage.those_of(pending_us)])

    def sends_during(self, outages: Sequence[Period], due_until_us: int) -> tuple[int, int]:
        """Return how many sends waited in some outages, and how many of those failed. Later ones are probes."""
        # Brokers see only requests, and a transaction's sends end together. Neither shows each record's own wait.
        if not self.reports_its_sends or self.transactional_id:
            return 0, 0
        waited = failed = 0
        pending_us = self.pending_calls_us()
        for outage in outages:
            assert outage.partition is not None
            writes = self.partitions[outage.partition]
            failed += sum(not failure.send.is_probe for failure in writes.failures_in(outage))
            counted = Period(outage.began_us, min(outage.ended_us, due_until_us))
            if counted.length_us > 0:
                waited += counted.count_of(writes.acked_calls_us) + counted.count_of(pending_us[outage.partition])
        return waited + failed, failed

    def pending_calls_us(self) -> defaultdict[TopicPartition, list[int]]:
        """Return since when the pending sends to each partition have waited, in order."""
        calls_us: defaultdict[TopicPartition, list[int]] = defaultdict(list)
        for send in self.client.pending.values():
            if send.waiting_us is not None:
                insort(calls_us[send.partition], send.waiting_us)
        return calls_us

    def _add_failure(self, key: TopicPartition, failure: UnsuccessfulSend) -> None:
        self._extend_failure_run(key, failure.called_us, failure.ended_us)
        if not failure.send.is_cut_off:
            insort(self.partitions[key].failures, failure, key=_ended_us)

    def _end_without_outcome(self, send: Send, now_us: int) -> None:
        """End the delay of a send that is never going to get an outcome. Its record, if it has one, stays pending."""
        self.delays.add(send.called_us, now_us)
        if send.count and not send.is_probe:
            earlier = self._left_without_outcome.get(send.partition.topic, Waiting())
            self._left_without_outcome[send.partition.topic] = earlier.plus(
                1, send.called_us, now_us, self.expected_delay_us
            )

    def _continues_failure_run(self, failing: Period, called_us: int, now_us: int) -> bool:
        """Whether a later send belongs to a run of failures: it follows without a long pause, or is slow itself.

        The pause after a rejected record is no wait, because the cluster was working.
        """
        assert failing.partition is not None
        was_rejected = any(last.is_rejected for last in self.partitions[failing.partition].failures[-1:])
        pause_us = called_us - failing.ended_us
        follows_soon = pause_us <= 0 or (pause_us < OUTAGE_US and not was_rejected)
        return follows_soon or now_us - called_us >= self.shortest_outage_us

    def _acknowledged(self, key: TopicPartition, called_us: int, now_us: int) -> None:
        """Record a successful send. It ends its partition's run of failures, which its own wait may continue."""
        writes, began_us = self.partitions[key], called_us
        if self._failure_runs:
            self.unsent.end_waits(now_us)
            # It also shows that the topic's metadata is known, and that the producer has started.
            for failed_key in (key, partition_key(key.topic, ANY_PARTITION), NO_TOPIC):
                if (failing := self._failure_runs.pop(failed_key, None)) is not None:
                    if self._continues_failure_run(failing, called_us, now_us):
                        began_us = min(began_us, failing.began_us)
                    self.partitions[failed_key].other_waits.append(replace(failing, is_open=False, resumed_us=now_us))
        if began_us < called_us:
            writes.other_waits.append(Period(began_us, now_us, partition=key))
        self.has_failed_last = False
        writes.add(called_us, now_us)
        insort(writes.acked_calls_us, called_us)
        insort(writes.served_us, now_us)

    def _extend_failure_run(self, key: TopicPartition, called_us: int, now_us: int) -> None:
        """Add a failed send to its partition's run of consecutive failures, which stays open until a send succeeds."""
        began_us = min(called_us, self._failure_runs[key].began_us) if key in self._failure_runs else called_us
        self._failure_runs[key] = Period(began_us, now_us, is_open=True, partition=key)
        self.has_failed_last = True
        self.partitions[key].add(called_us, now_us)

    def _end_call_without_record(self, call: Send) -> None:
        """Measure a call that has no record, such as the start of the producer. Its waits are kept under NO_TOPIC.

        Failed calls and the successful one that follows them are one wait, which is an outage if it was long.
        """
        called_us = call.ended_us if call.waiting_us is None else call.waiting_us
        if call.has_failed:
            self._extend_failure_run(NO_TOPIC, called_us, call.ended_us)
        else:  # the application has got a usable producer
            failing = self._failure_runs.pop(NO_TOPIC, None)
            began_us = called_us if failing is None else failing.began_us
            self.partitions[NO_TOPIC].other_waits.append(Period(began_us, call.ended_us, partition=NO_TOPIC))


class ProducerOutages:
    """Call `begin` when measuring begins, and subscribe `handlers` from then on."""

    def __init__(self, state: ClusterView, clients: Clients) -> None:
        """Begin without any producer. A `Client` is one instance, and its successor may continue its waits."""
        self._state, self._clients = state, clients
        self._is_load_over = False
        self.is_run_ending = False
        """Whether the faults are over, and the run is healing the cluster before it ends."""
        self.producers: dict[str, ProducerWaits] = {}
        """By the name of the first instance."""
        self._by_client: dict[Client, ProducerWaits] = {}
        self._by_machine: defaultdict[tuple[str, str], list[ProducerWaits]] = defaultdict(list)
        """By the name that instances share, and their host: the waits that a new instance may continue."""
        self.handlers: Handlers = {WorkloadStarted.kind: self._on_started}

    def begin(self) -> None:
        """Subscribe to the sends of all clients from now on.

        A send is `responded` when a broker responds while its transaction is still open. It is `withdrawn` when its
        failure turns out to be back pressure. A client is `interrupted` when it is closed, paused or exits.
        """
        self._clients.on.called.append(self._on_called)
        self._clients.on.responded.append(lambda send, time_us: self._waits_of(send.producer).responded(send, time_us))
        self._clients.on.ended.append(self._on_ended)
        self._clients.on.withdrawn.append(lambda send: self._waits_of(send.producer).withdrawn(send))
        self._clients.on.interrupted.append(self._on_interrupted)
        for name, settings in self._clients.workloads.running.items():  # copiers that joined during set-up
            self._add_workload(name, settings, self._state.now_us)

    def end_load(self, now_us: int) -> None:
        """Record that the run's duration is over, so that no more records are due."""
        self._is_load_over = True
        for producer in self.producers.values():
            producer.unsent.stop(now_us)

    def named(self, name: str) -> list[ProducerWaits]:
        """Return the producers that a name means."""
        return [producer for producer in self.producers.values() if name in producer.names]

    def _waits_of(self, client: Client) -> ProducerWaits:
        """Return the measurement of a producer instance, and create or take over one on first use.

        A new instance of a user's recorded producer (source `history`) continues the waits of one on its machine that
        has ended or given up, because the application has had no service in between.
        """
        if client not in self._by_client:
            peers = self._by_machine[client.subject, client.host] if client.source == "history" else []
            waits = next((peer for peer in peers if peer.is_replaceable), None)
            if waits is None:
                waits = ProducerWaits(client)
                peers.append(waits)
                # An instance that seemed to have given up may send again after a successor took over its waits. Those
                # are still stored under its name, so its new waits need another key.
                is_name_taken = client.name in self.producers
                self.producers[f"{client.name}/{len(self.producers)}" if is_name_taken else client.name] = waits
            self._by_client.pop(waits.client, None)
            self._by_client[client], waits.client = waits, client
            waits.names |= client.names
        return self._by_client[client]

    def _on_started(self, traced: Traced, event: WorkloadStarted) -> None:
        self._add_workload(traced.node, event, traced.time_us)

    def _add_workload(self, name: str, event: WorkloadStarted, now_us: int) -> None:
        """Take from a built-in producer's settings how long its sends may wait without that being an outage."""
        if event.writes:
            producer = self._waits_of(self._clients.workloads.clients[name])
            producer.shortest_outage_us, producer.topic = shortest_outage_us(event), event.writes
            producer.transaction_us = min(event.transaction_us, TRANSACTION_US_MAX)
            producer.may_use_acks_0 |= self._state.setting.client(name).acks == "0"
            producer.given_up.copies_again = event.awaits_copies
            producer.unsent.set_load(event.rate, event.count, now_us)

    def _on_called(self, send: Send) -> None:
        """Begin to measure a producer at its first send, unless it is one of the lab's own clients."""
        if send.producer.name in OWN_CLIENTS:
            return
        producer = self._waits_of(send.producer)
        if not self._is_load_over:
            producer.unsent.called(send, is_failing=producer.has_failed_last)

    def _on_ended(self, send: Send) -> None:
        """Measure a send's outcome, unless its client had closed or exited first, which ended its wait.

        Fencepost's internal clients are not measured.
        """
        if send.is_abandoned or send.is_lost:
            return
        if send.producer in self._by_client or send.producer.name not in OWN_CLIENTS:
            producer = self._waits_of(send.producer)
            producer.ended(send)
            producer.given_up.on_ended(send, is_run_ending=self.is_run_ending)

    def _on_interrupted(self, interruption: Interruption) -> None:
        if (producer := self._by_client.get(interruption.client)) is not None:
            producer.interrupted(interruption, is_at_end=self.is_run_ending)
