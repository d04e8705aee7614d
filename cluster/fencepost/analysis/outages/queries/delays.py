"""Turns the waits that a tracker has measured into the delays of a result."""

from __future__ import annotations

from bisect import bisect_right
from collections import defaultdict
from collections.abc import Iterable, Sequence
from dataclasses import replace

from fencepost.analysis.clients.model import Send, Source
from fencepost.analysis.outages.delay import Delay, Lane, SendErrors
from fencepost.analysis.outages.periods import Period
from fencepost.analysis.outages.queries.unfinished import UnfinishedWait
from fencepost.analysis.outages.thresholds import OUTAGE_US
from fencepost.analysis.outages.tracking.producers import ProducerWaits
from fencepost.analysis.outages.tracking.reader import Reader
from fencepost.analysis.outages.tracking.tracker import OutageTracker
from fencepost.analysis.outages.wait_times import Waiting, WaitTimes, step_for
from fencepost.base.units import US_PER_SECOND, to_seconds


def delays_of(
    tracker: OutageTracker,
    now_us: int,
    join_delay_us: int = 0,
    warm_up_us: int = 0,
    unfinished: Sequence[UnfinishedWait] = (),
) -> tuple[Delay, ...]:
    """Return the delay of each producer, group and consumer. Those with failed sends are first, then the longest.

    `join_delay_us` is the brokers' group.initial.rebalance.delay.ms, and `warm_up_us` the scenario's measure/from.
    """
    producers: defaultdict[str, list[ProducerWaits]] = defaultdict(list)
    for producer in tracker.sends.producers.values():
        producers[producer.name].append(producer)
    readers: defaultdict[tuple[str, str], list[Reader]] = defaultdict(list)
    for reader in tracker.reads.readers():
        readers[reader.kind, reader.name].append(reader)
    measurement = _Measurement(tracker, now_us, join_delay_us, warm_up_us)
    delays = [*map(measurement.of_producer, producers.values()), *map(measurement.of_reader, readers.values())]
    still_waiting = {(wait.kind, wait.name) for wait in unfinished}
    delays = [replace(delay, is_lower_bound=(delay.kind, delay.name) in still_waiting) for delay in delays]
    return tuple(sorted(delays, key=lambda delay: (-delay.failed, -(delay.longest_s or 0))))


class _Measurement:
    """Each method takes all instances that share a name."""

    def __init__(self, tracker: OutageTracker, now_us: int, join_delay_us: int, warm_up_us: int) -> None:
        """Prepare to summarize the clients' delays, from the start of the fault phase to the end of the last wait."""
        self._tracker, self._now_us = tracker, now_us
        self._join_delay_us = join_delay_us
        self._origin_us = tracker.phases["faults"]
        self._first_fault_us = tracker.first_fault_us or now_us
        self._warm_us = min(self._origin_us + warm_up_us, self._first_fault_us)
        self._length_us = max(0, tracker.clients_until_us(now_us) - self._origin_us)
        self._failures: defaultdict[str, list[Send]] = defaultdict(list)
        """The sends that failed in that time, by the name under which a result lists their producer."""
        for send in tracker.clients.errors():
            if send.ended_us >= self._origin_us:
                self._failures[send.producer.subject].append(send)

    def of_producer(self, instances: Sequence[ProducerWaits]) -> Delay:
        """Return the delay of a producer's sends, over all instances that share its name.

        A producer with acks=0 never waits for a broker, so it has no delay. For it, the result states how many records
        arrived instead. A delay is unusual if the producer's own settings cannot account for it.
        """
        name, source, unsent = instances[0].name, instances[0].client.source, instances[0].unsent
        waiting = [producer.waiting(self._now_us) for producer in instances]
        waits = self._merged((producer.delays for producer in instances), waiting)
        failures = self._failures[name]
        probes = self._tracker.clients.workloads.probe_counts[name]
        # These are in no count, but the lane would otherwise show them as sends that succeeded.
        failed_probes = [send for send in self._tracker.clients.errors(of_probes=True) if send.producer.subject == name]
        failed, records = len(failures), sum(producer.records for producer in instances) - probes
        unknown = sum(map(_is_unknown, failures))
        # Without the producer's recorded calls, only requests are known, and a failed one may have been retried. So a
        # record counts as failed if it was never acknowledged, unless it was aborted or arrived with acks=0.
        if source == "brokers":
            broker_counts = self._tracker.state.observed[name]
            arrived_with_acks_0 = self._tracker.clients.requests.arrived[name]
            unacknowledged = broker_counts.failed - broker_counts.aborted + broker_counts.unknown
            failed, records = max(0, unacknowledged - arrived_with_acks_0), broker_counts.sent
            unknown = min(failed, max(0, broker_counts.unknown - arrived_with_acks_0))
        may_use_acks_0 = any(producer.may_use_acks_0 for producer in instances)
        never_waited_for_broker = may_use_acks_0 and not any(producer.has_offsets for producer in instances)
        has_delay = waits.longest_us >= 0 and not never_waited_for_broker
        is_unusual = has_delay and waits.longest_us >= max(producer.expected_delay_us for producer in instances)
        # `may_use_acks_0` is only a guess, so also require that no request of this client asked for acks.
        has_only_acks_0 = may_use_acks_0 and name not in self._tracker.clients.requests.awaiting_acks
        arrived = self._tracker.clients.requests.arrived[name] - self._tracker.clients.workloads.stored_probes[name]
        can_count_arrivals = has_only_acks_0 and self._tracker.backlog.is_traced
        return Delay(
            name,
            "producer",
            longest_s=to_seconds(waits.longest_us) if has_delay else None,
            failed=failed,
            pending=sum(records.count for records in waiting),
            records=records,
            topics=tuple(sorted({topic for producer in instances for topic in producer.topics})),
            errors=self._errors(failures),
            source=source,
            arrived=min(arrived, records) if can_count_arrivals else None,
            longest_end_s=to_seconds(max(0, waits.longest_end_us - self._origin_us)),
            last_end_s=to_seconds(max(0, waits.last_end_us - self._origin_us)),
            unusual_s=to_seconds(waits.longest_us) if is_unusual else 0.0,
            lane=self._lane(waits, failures + failed_probes),
            unknown=unknown,
            application=self._tracker.state.setting.client(name).application,
            after_startup_s=None if is_unusual else self._longest_after_s(waits, self._warm_us),
            unsent=unsent.never_sent if source == "workload" else None,
            is_short_of_rate=unsent.is_notable and unsent.never_sent > 0,
            stall_s=to_seconds(max(producer.longest_stall_us for producer in instances)),
            is_overdue=any(records.is_overdue for records in waiting),
        )

    def of_reader(self, instances: Sequence[Reader]) -> Delay:
        """Return the delay of a group's or a consumer's records, including those that still wait."""
        tracker = self._tracker
        waiting = [tracker.waiting_for(reader, self._now_us) for reader in instances]
        waits = self._merged((table for reader in instances for table in reader.tables), waiting)
        pending = sum(tracker.waiting_for(reader, self._now_us, stored_only=True).count for reader in instances)
        finished = sum(position.delays.finished for reader in instances for position in reader.positions.values())
        probes = sum(map(tracker.probes_for, instances))
        unread_probes = sum(tracker.probes_for(reader, unread_only=True) for reader in instances)
        started_us = self._started_us(instances[0], waits)
        is_unusual = self._is_unusual(instances, waits, started_us)
        setting = tracker.state.setting.client(instances[0].name)
        return Delay(
            instances[0].name,
            instances[0].kind,
            longest_s=None if waits.longest_us < 0 else to_seconds(waits.longest_us),
            pending=max(0, pending - unread_probes),
            records=max(0, finished + sum(records.count for records in waiting) - probes),
            topics=tuple(sorted({topic for reader in instances for topic in reader.topics})),
            source=self._source(instances),
            longest_end_s=to_seconds(max(0, waits.longest_end_us - self._origin_us)),
            last_end_s=to_seconds(max(0, waits.last_end_us - self._origin_us)),
            unusual_s=to_seconds(waits.longest_us) if is_unusual else 0.0,
            after_startup_s=None if is_unusual else self._longest_after_s(waits, max(started_us, self._warm_us)),
            lane=self._lane(waits, ()),
            stall_s=to_seconds(max(reader.longest_stall_us for reader in instances)),
            application="" if instances[0].kind == "group" else setting.application,
            joined_s=to_seconds(self._joined_us(instances[0]) - self._origin_us),
            is_overdue=any(records.is_overdue for records in waiting),
        )

    def _started_us(self, reader: Reader, waits: WaitTimes) -> int:
        """Return when a reader had joined its group, and had caught up with the records that this made late.

        Each late record that was sent before that time extends it to the end of its own wait, but not beyond both the
        first fault and the planned join. If that reaches the final healing, only the time to join counts.
        """
        if reader.was_running:
            return self._origin_us
        joined_us, expected_us = self._joined_us(reader), self._tracker.expected_delay_us(reader)
        started_us = max(reader.began_us + self._tracker.startup_us(reader), joined_us - OUTAGE_US)
        caught_up_us = started_us
        for began_us, ended_us in waits.rows(started_us):
            if ended_us > min(caught_up_us + waits.longest_us, max(self._first_fault_us, joined_us)):
                break
            is_late_from_startup = began_us < caught_up_us and ended_us - began_us >= expected_us
            if is_late_from_startup:
                caught_up_us = ended_us
        has_caught_up = caught_up_us < self._tracker.phases.get("heal", self._now_us)
        return caught_up_us if has_caught_up else started_us

    def _longest_after_s(self, waits: WaitTimes, started_us: int) -> float | None:
        """Return the longest time that a record waited after a start-up, or None without a start-up."""
        if started_us == self._origin_us:
            return None
        lengths_us = (ended_us - max(began_us, started_us) for began_us, ended_us in waits.rows(started_us))
        return to_seconds(max(lengths_us, default=0))

    def _joined_us(self, reader: Reader) -> int:
        """Return until when a new group's waits are those of its first join, even during a fault.

        A coordinator delays a classic group's first assignment on purpose, and once more if a second member arrives.
        For any other reader, and if the join took longer than that, return the start of the run.
        """
        is_classic_group = reader.kind == "group" and reader.name in self._tracker.reads.classic_groups
        if not is_classic_group or reader.was_running or not reader.assigned_us:
            return self._origin_us
        first_delay_end_us = reader.began_us + self._join_delay_us
        early_members = sum(seen_us <= first_delay_end_us for seen_us in reader.members.values())
        due_us = first_delay_end_us + (self._join_delay_us if early_members > 1 else 0)
        is_on_time = due_us <= min(reader.assigned_us.values()) < due_us + OUTAGE_US
        return due_us + OUTAGE_US if is_on_time else self._origin_us

    def _is_unusual(self, instances: Sequence[Reader], waits: WaitTimes, started_us: int) -> bool:
        """Whether the longest wait of a group or consumer is worth reporting.

        A wait that ended with the group's planned first join never is. Any other is if it shares a second with an
        outage, or reaches the expected delay plus the time to start: 4 s, if 1 s is expected and joining took 3 s. The
        time to start counts twice for a wait that ended by `started_us`, when the reader had joined and caught up, if
        that was well before any fault.
        """
        tracker = self._tracker
        if waits.longest_end_us <= self._joined_us(instances[0]):
            return False
        # A record waits for the join, and then for the backlog. A reader that keeps up needs less time for the second.
        ended_in_undisturbed_startup = waits.longest_end_us <= started_us < self._first_fault_us - OUTAGE_US
        startup_factor = 2 if ended_in_undisturbed_startup else 1
        expected_us = max(
            tracker.expected_delay_us(reader) + startup_factor * tracker.startup_us(reader) for reader in instances
        )
        if waits.longest_us >= expected_us:
            return True
        longest = Period(waits.longest_end_us - waits.longest_us, waits.longest_end_us)
        stalls = (stall for reader in instances for stall in tracker.stalls(reader, self._now_us))
        return any(stall.overlap_us(longest) >= OUTAGE_US for stall in stalls)

    def _source(self, instances: Sequence[Reader]) -> Source:
        """Return where the times of a group's or a consumer's waits come from. The least complete source decides.

        - `brokers`: some wait starts or ends with what a broker saw, such as an append or a fetch, so it may have been
          longer than measured.
        - `workload`: the consumer is built in.
        - `history`: the consumer is a user's, and its calls were recorded.
        """
        tracker = self._tracker
        for reader in instances:
            if (
                reader.stage == "fetched"  # nothing shows when the application got the records
                or tracker.unrecorded_producers(reader)
                or tracker.producers_without_offsets(reader)
            ):
                return "brokers"
        return "workload" if instances[0].is_built_in else "history"

    def _merged(self, finished: Iterable[WaitTimes], waiting: Sequence[Waiting]) -> WaitTimes:
        """Return one table of the finished waits of a client's instances, and of their waits in progress.

        Of an instance's records that still wait, only the oldest is added.
        """
        tracker = self._tracker
        waits = WaitTimes.merged(finished)
        if tracker.loaded_checks:  # that load has its own queues, which none of the counted records was in
            waits = waits.begun_by(tracker.duration_end_us(self._now_us))
        for records in waiting:
            if records.longest_us > 0:
                waits.add(records.until_us - records.longest_us, records.until_us)
        return waits

    def _errors(self, failures: Sequence[Send]) -> tuple[SendErrors, ...]:
        """Return the count and the first and last time of each error, the most frequent first."""
        times_s: defaultdict[str, list[float]] = defaultdict(list)
        for send in failures:
            times_s[send.error].append(to_seconds(send.ended_us - self._origin_us))
        errors = (SendErrors(error, len(times), times[0], times[-1]) for error, times in times_s.items())
        return tuple(sorted(errors, key=lambda errors: -errors.count))

    def _lane(self, waits: WaitTimes, failures: Sequence[Send]) -> Lane:
        """Return a client's row of the delay chart, which divides the run into intervals.

        For each interval, it has the age of the oldest waiting record, and the number of sends that failed.
        The duration's intervals are as short as in a run without overtime.
        """
        end_us, overtime_us = self._origin_us + self._length_us, self._tracker.overtime_us
        duration_end_us = end_us if overtime_us is None else min(overtime_us, end_us)
        step_us = step_for(duration_end_us - self._origin_us)
        later_step_us = max(step_us, step_for(end_us - duration_end_us))
        edges_us = list(range(self._origin_us, duration_end_us + step_us + 1, step_us))
        overtime_cell = 0 if overtime_us is None else len(edges_us) - 1
        edges_us += range(edges_us[-1] + later_step_us, end_us + later_step_us + 1, later_step_us)
        ages_us = waits.ages_us(edges_us)
        failed, unknown = [0] * len(ages_us), [0] * len(ages_us)
        for send in failures:
            counts = unknown if _is_unknown(send) else failed
            counts[min(len(counts), bisect_right(edges_us, send.ended_us)) - 1] += 1
        waited_s = tuple(None if age_us is None else to_seconds(age_us) for age_us in ages_us)
        step_s, later_step_s = step_us / US_PER_SECOND, later_step_us / US_PER_SECOND
        return Lane(step_s, waited_s, tuple(failed), tuple(unknown), overtime_cell, later_step_s)


def _is_unknown(send: Send) -> bool:
    """Whether a send with an error may be stored. A history does not say that a rejection is a certain failure."""
    is_recorded_rejection = send.producer.source == "history" and send.is_rejected
    return send.outcome == "unknown" and not is_recorded_rejection
