"""Follows a trace from the start of its fault phase, and measures the outages and delays in it."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterable, Iterator, Sequence
from itertools import chain

from msgspec.structs import replace

from fencepost.analysis.clients.trace_model import TraceModel
from fencepost.analysis.outages.periods import OutageState, Period
from fencepost.analysis.outages.thresholds import OUTAGE_US, STARTUP_US, TRANSACTION_US_MAX
from fencepost.analysis.outages.tracking.backlog import Backlog
from fencepost.analysis.outages.tracking.cluster import ClusterOutages, Track
from fencepost.analysis.outages.tracking.consumers import ConsumerOutages
from fencepost.analysis.outages.tracking.producers import ProducerOutages, ProducerWaits, covered, covers
from fencepost.analysis.outages.tracking.reader import Reader
from fencepost.analysis.outages.tracking.send_times import NO_RECORD
from fencepost.analysis.outages.tracking.starvation import waits_for_lost, waits_for_unwritten
from fencepost.analysis.outages.wait_times import Waiting
from fencepost.base.fault_catalogue import BY_VERB, kind_of
from fencepost.base.ids import TopicPartition
from fencepost.base.trace.events import LoadStopped, OvertimeBegan, PhaseBegan, StepEnded, StepFired, Traced, base_step
from fencepost.base.trace.faults import IdleTimeoutBegan
from fencepost.base.trace.groups import OffsetCommitted
from fencepost.base.trace.waits import WorkloadEnded, WorkloadStarted

_HARMLESS_STEPS = ("start", "produce", "create-topic")


def is_fault(action: str) -> bool:
    """Whether a step's action can disturb the cluster or a client."""
    return action in (*BY_VERB, "reconfigure", "scale") and action not in _HARMLESS_STEPS


def _identity(period: Period) -> tuple[object, ...]:
    return period.began_us, period.until_resumed().ended_us, period.partition, period.recovery


class OutageTracker:
    """Subscribes itself to a model. `is_traced` is false for brokers that only the lab polls."""

    def __init__(self, model: TraceModel, *, is_traced: bool = True) -> None:
        self._model = model
        self.state, self.clients = model.state, model.ledger.clients
        self.backlog = Backlog(self.state, model.ledger, is_traced=is_traced)
        """When each record was sent, and since when consumers could fetch it."""
        self.cluster = ClusterOutages(self.state)
        self.sends = ProducerOutages(self.state, self.clients)
        self.reads = ConsumerOutages(self.state, self.backlog, self.clients, model.ledger.connections)
        self.phases: dict[str, int] = {}
        """By name: when each phase of the run began."""
        self.overtime_us: int | None = None
        """When the duration ended, if the faults stayed beyond it."""
        self.load_stopped_us: int | None = None
        """When the load stopped in overtime."""
        self.loaded_checks: tuple[str, ...] = ()
        """The checks for whose deadlines the load went on beyond the duration."""
        self.first_fault_us: int | None = None
        self.faults = Track()
        """While any step is active."""
        self.faulted_clients: set[str] = set()
        """The targets of steps that stop, kill or pause a process."""
        self.one_time_producers: set[str] = set()
        """The producers of `produce` steps."""
        self._transaction_us_by_topic: dict[str, int] = {}
        """By topic: how long workloads are configured to keep a transaction open."""
        self._linger_us_by_topic: dict[str, int] = {}
        """By topic: how long workloads are configured to hold a record back."""
        self._last_exit_us = 0
        """When a workload last exited."""
        self.paused_at_healing: set[str] = set()
        self._unread_at_healing: set[Reader] = set()
        self.last_commit_us: dict[str, int] = {}
        """By group."""
        self.last_commit_of_client_us: dict[str, int] = {}
        self._fired_us: dict[str, int] = {}
        self._first_silence_us: dict[str, int] = {}
        self._steps_at_healing: list[str] = []
        self._long_transactions: dict[str, Period] = {}
        """By topic: the planned time of a workload's first transaction, if that exceeds TRANSACTION_US_MAX."""
        self._was_healthy_at_healing = False
        self._has_workloads = False
        self._is_healing_idle = False
        """Whether the final healing had no fault to undo and no load to stop, as after a test that heals by itself."""
        self._ended_before_healing: set[tuple[object, ...]] = set()
        model.subscribe({PhaseBegan.kind: self._on_phase, WorkloadStarted.kind: self._on_workload})
        model.subscribe({WorkloadEnded.kind: self._on_workload_ended})
        model.subscribe({OvertimeBegan.kind: self._on_overtime, LoadStopped.kind: self._on_load_stopped})

    def _on_overtime(self, traced: Traced, event: OvertimeBegan) -> None:
        self.overtime_us, self.loaded_checks = traced.time_us, event.loaded_checks
        self.sends.end_load(traced.time_us)

    def _on_load_stopped(self, traced: Traced, event: LoadStopped) -> None:
        self.load_stopped_us = traced.time_us

    def _on_phase(self, traced: Traced, event: PhaseBegan) -> None:
        """Begin to measure when the fault phase begins, and record when each phase began."""
        if event.phase == "faults" and "faults" not in self.phases:
            self.cluster.refresh()
            self.backlog.add_existing()
            self.sends.begin()
            self.reads.begin()
            if not self.backlog.is_traced:
                self.clients.on.ended.append(self.backlog.on_ended)
            for part in (self.cluster, self.backlog, self.sends, self.reads):
                self._model.subscribe(part.handlers)
            self._model.subscribe({StepFired.kind: self._on_step, OffsetCommitted.kind: self._on_commit})
            self._model.subscribe(dict.fromkeys((StepFired.kind, StepEnded.kind), self._note_faults))
            self._model.subscribe({IdleTimeoutBegan.kind: self._on_idle_timeout})
            self._note_faults(traced, event)
            # A step that is active already counts as the first fault.
            self.first_fault_us = traced.time_us if self.state.active_steps else None
        self.phases.setdefault(event.phase, traced.time_us)
        if event.phase == "heal":  # it undoes the faults at the end of the run
            self._on_healing(traced.time_us)
            self.reads.is_run_ending = self.sends.is_run_ending = True
            self.sends.end_load(traced.time_us)

    def _on_idle_timeout(self, traced: Traced, event: IdleTimeoutBegan) -> None:
        self._first_silence_us[event.step] = traced.time_us + event.idle_us

    def _on_step(self, traced: Traced, event: StepFired) -> None:
        """Note the clients that a scenario's step creates or stops, and the time of the first fault."""
        if event.action == "produce":
            self.one_time_producers.add(base_step(event.step))
        elif event.action != "start" and kind_of(event.action).group == "process":
            self.faulted_clients.update(event.targets)
        self._fired_us[event.step] = traced.time_us
        if is_fault(event.action) and self.first_fault_us is None:
            self.first_fault_us = traced.time_us

    def _note_faults(self, traced: Traced, event: object) -> None:
        self.faults.update(traced.time_us, OutageState("a step is active") if self.state.active_steps else None)

    def _on_commit(self, traced: Traced, event: OffsetCommitted) -> None:
        self.last_commit_us[event.group] = self.last_commit_of_client_us[event.client] = traced.time_us

    def _on_workload(self, traced: Traced, event: WorkloadStarted) -> None:
        """Record the delays that a workload's own settings cause in its topic, because those are no outage."""
        self._has_workloads = True
        if event.transaction_us > TRANSACTION_US_MAX:
            self._long_transactions[event.writes] = Period(traced.time_us, traced.time_us + event.transaction_us)
        longest_us = max(event.transaction_us, self._transaction_us_by_topic.get(event.writes, 0))
        self._transaction_us_by_topic[event.writes] = min(longest_us, TRANSACTION_US_MAX)
        self._linger_us_by_topic[event.writes] = max(event.send_delay_us, self._linger_us_by_topic.get(event.writes, 0))

    def _on_workload_ended(self, traced: Traced, event: WorkloadEnded) -> None:
        self._last_exit_us = traced.time_us

    # --- outages ------------------------------------------------------------------------------------

    def is_open_or_predates_healing(self, period: Period) -> bool:
        """Whether an outage of the cluster counts: it never ended, or it began before the final healing.

        The healing may itself cause a short outage by a restart, which says nothing about the faults.
        """
        return period.is_open or period.began_us < self.phases.get("heal", period.ended_us)

    def is_cut_short(self, period: Period) -> bool:
        """Whether an outage's length is a lower bound: it never ended, or was going on when the final healing began.

        Two outages that reach the healing are still exact, unless their client was interrupted: one that the healing
        cannot have ended, and the normal wait for a long transaction.
        """
        heal_us = self.phases.get("heal")
        if period.is_open or heal_us is None:
            return period.is_open
        spans_healing = period.began_us < heal_us <= period.until_resumed().ended_us
        has_ended_unaided = self._is_healing_idle or _identity(period) in self._ended_before_healing
        topics = self._long_transactions if period.partition is None else [period.partition.topic]
        is_exact = has_ended_unaided or self.is_usual_transaction(period, topics)
        return spans_healing and (period.is_interrupted or not is_exact)

    def is_usual_transaction(self, wait: Period, topics: Iterable[str]) -> bool:
        """Whether a wait at the end of a healthy run fits in a long transaction, of which the run saw a whole one."""
        firsts = (self._long_transactions[topic] for topic in topics if topic in self._long_transactions)
        return self._was_healthy_at_healing and any(
            first.ended_us <= wait.ended_us and wait.length_us < first.length_us + OUTAGE_US for first in firsts
        )

    def last_fault_us(self) -> int | None:
        """Return the latest start among the faults that the final healing undid, or else among the active ones.

        A `blackhole` with `idle` starts again at the first time at which it can silence a connection.
        """
        steps = self._steps_at_healing if "heal" in self.phases else self.state.active_steps
        end_us = self.phases.get("heal", self.state.now_us)
        starts_us = [self._fired_us.get(step, 0) for step in steps]
        starts_us += (due_us for step, due_us in self._first_silence_us.items() if step in steps and due_us <= end_us)
        return max(starts_us, default=None)

    def _paused(self) -> set[str]:
        pauses = (step for step in self.state.active_steps.values() if step.action == "pause")
        return {target for step in pauses for target in step.targets}

    def _on_healing(self, now_us: int) -> None:
        """Note what the healing cannot have ended. A simulated test may end at the same instant as its last wait."""
        state, cluster = self.state, self.cluster
        are_all_running = all(state.node(name).is_running for name in (*state.brokers, *state.controllers))
        self._steps_at_healing = list(state.active_steps)
        self._was_healthy_at_healing = are_all_running and not state.active_steps
        self._is_healing_idle = self._was_healthy_at_healing and not self._has_workloads
        self.paused_at_healing = self._paused()
        self._unread_at_healing = {reader for reader in self.reads.readers() if self.has_unread(reader, now_us)}
        periods = chain(
            cluster.controllers.periods(now_us),
            *(track.periods(now_us) for track in (*cluster.brokers.values(), *cluster.unreadable.values())),
            *(cluster.unwritable(key, now_us) + self.blocked(key, now_us) for key in cluster.unreadable),
            *(producer.periods(now_us) for producer in self.sends.producers.values()),
            *(self.stalls(reader, now_us) for reader in self.reads.readers()),
        )
        self._ended_before_healing = {_identity(period) for period in periods if not period.is_open}

    def all_waits(self, now_us: int) -> dict[tuple[str, str], list[Period]]:
        """Return all periods without service of each broker, group and consumer, by kind and name.

        This includes those that are not reported as outages: a broker's downtime while a fault keeps it down, and a
        consumer's wait for its own start or for a transaction to end.
        """
        by_subject = {("broker", name): track.periods(now_us) for name, track in self.cluster.brokers.items()}
        for reader in self.reads.readers():
            by_subject.setdefault((reader.kind, reader.name), []).extend(self._all_stalls(reader, now_us))
        return by_subject

    def blocked(self, key: TopicPartition, now_us: int) -> list[Period]:
        """Return when an open transaction held back committed records of a partition.

        Built-in producers may be configured to keep their transactions open for a while, and that delay is expected. So
        a period counts only if it is at least a second longer than their transactions.
        """
        periods = self.backlog.partitions[key].blocked.periods(now_us) if key in self.backlog.partitions else []
        return [
            period
            for period in periods
            if period.length_us >= OUTAGE_US + self._transaction_us_by_topic.get(key.topic, 0)
        ]

    def unserved_writes(self, now_us: int) -> Iterator[tuple[ProducerWaits, Period]]:
        """Yield the outages of producers that count as downtime of their topics.

        An outage does not count if its records were rejected for their content or by an ACL. Nor does it if the
        partition served another producer throughout, without any outage. In both cases the partition was available.

        Of any other outage, only the parts count in which the partition served no producer at all.
        """
        producers = self.sends.producers.values()
        outages = {producer: list(producer.without_rejections(now_us)) for producer in producers}
        with_acks = [producer for producer in producers if not producer.may_use_acks_0]
        for producer in producers:
            for outage in outages[producer]:
                is_served = any(
                    other.was_served_during(outage) and all(wait.overlap_us(outage) <= 0 for wait in outages[other])
                    for other in with_acks
                )
                if not is_served:
                    assert outage.partition is not None
                    served_us = self.served_writes_us(outage.partition, outage)
                    for part in outage.split_at(served_us, producer.shortest_outage_us):
                        is_open = part.is_open and not self.has_just_recovered(outage.partition, part, now_us)
                        yield producer, replace(part, is_open=is_open)

    def has_just_recovered(self, key: TopicPartition, wait: Period, now_us: int) -> bool:
        """Whether a partition's own outage ended a moment before the end of a producer's wait, or of the faults.

        The producer's retry is then on its way, and its wait does not keep the partition's outage open.
        """
        end_us = min(wait.ended_us, self.phases.get("heal", now_us))
        keys = covered(key, self.cluster.unreadable)
        outages = (outage for own in keys for outage in self.cluster.unwritable(own, now_us))
        ended = (outage for outage in outages if not self.is_cut_short(outage))
        recoveries_us = (outage.ended_us for outage in ended if outage.length_us >= OUTAGE_US)
        return any(0 <= end_us - recovery_us < OUTAGE_US / 2 for recovery_us in recoveries_us)

    def served_writes_us(self, key: TopicPartition, period: Period) -> list[int]:
        """Return when in a period a partition, or any for ANY_PARTITION, served a write. With acks=0, that arrived."""
        with_acks = (producer for producer in self.sends.producers.values() if not producer.may_use_acks_0)
        tables: list[Sequence[int]] = [writes.served_us for one in with_acks for writes in one.writes_to(key)]
        tables += (times for (_, own), times in self.clients.requests.arrivals_us.items() if covers(key, own))
        return sorted(time_us for times_us in tables for time_us in period.those_of(times_us))

    def stalls(self, reader: Reader, now_us: int) -> list[Period]:
        """Return the outages of a group or consumer in each partition.

        A stall is a period in which records waited without progress. It is an outage if it is still long enough after
        the expected parts are taken off: the start, the time after the owner's exit, and configured delays.
        """
        outages = []
        for whole in self._all_stalls(reader, now_us):
            stall = whole
            # Records stop waiting when their owner exits at the end of the run.
            # A stall's `clients` are the members that owned its partition.
            owner_exit_us = reader.member_exit_us.get(stall.clients[0], now_us) if stall.clients else now_us
            if owner_exit_us < stall.ended_us:
                stall = replace(stall, ended_us=owner_exit_us, is_open=False)
            # A new reader's wait for its start counts only from the first fault on.
            if self.is_starting(reader, stall):
                stall = replace(stall, began_us=max(stall.began_us, self.first_fault_us or stall.ended_us))
            shortest_us = reader.shortest_outage_us(stall.clients, stall.ended_us)
            if stall.length_us >= shortest_us + self._configured_delay_us(reader, stall):
                outages.append(stall)
        return outages

    def _all_stalls(self, reader: Reader, now_us: int) -> list[Period]:
        """Return all periods in which a group or consumer made no progress on records that were sent for it."""
        end_us = self.observed_until_us(reader, now_us)
        unwritten = waits_for_unwritten(reader, self.sends.producers.values(), end_us, now_us)
        waits: defaultdict[TopicPartition | None, list[Period]] = defaultdict(list)
        for wait in (*unwritten, *waits_for_lost(reader, self.backlog, end_us)):
            waits[wait.partition].append(wait)
        current = {wait.partition: [wait] for wait in self._current_waits(reader, end_us)}
        return [
            stall for key in reader.positions for stall in reader.stalls(key, now_us, current.get(key, ()), waits[key])
        ]

    def _current_waits(self, reader: Reader, end_us: int) -> Iterator[Period]:
        """Yield a period for each partition in which records still wait for a group or consumer.

        A period is open if service never resumed. It is closed if the group or consumer has ended normally, since it
        was not expected to read any more. The exception is a partition that no member of a built-in group or consumer
        owned: nobody was reading it, so its period stays open.
        """
        is_open = reader.ended_us is None or reader.exited_with_problem
        for key, position in reader.positions.items():
            since_us = reader.waiting_since_us(key)
            if since_us is not None and key in self.state.partitions:
                is_unowned = reader.is_built_in and not position.stay.owners
                yield Period(since_us, end_us, is_open=is_open or is_unowned, partition=key)

    def _configured_delay_us(self, reader: Reader, stall: Period) -> int:
        """Return how much of a consumer's wait is due to the linger.ms and the transactions of built-in producers.

        Those settings are the upper limit. Within it, two parts of the stall are excused: the time until its first
        record could be fetched (`ready_us`), and the time in which an open transaction blocked the partition.
        """
        assert stall.partition is not None
        linger_us = self._linger_us_by_topic.get(stall.partition.topic, 0)
        transaction_us = self._transaction_us_by_topic.get(stall.partition.topic, 0) if reader.reads_committed else 0
        if not self.backlog.is_traced and transaction_us:  # nothing shows how long a transaction was open
            return linger_us + transaction_us
        unready_us = max(0, stall.ready_us - stall.began_us)
        blocked = self.backlog.partitions[stall.partition].blocked.periods(stall.ended_us) if transaction_us else []
        blocked_us = sum(max(0, period.overlap_us(stall)) for period in blocked)
        return min(linger_us + transaction_us, unready_us + blocked_us)

    def is_starting(self, reader: Reader, period: Period) -> bool:
        """Whether a wait is part of the normal start of a group or consumer.

        Such a wait begins before the first progress, or before one of the first members gets its first assignment. It
        ends within STARTUP_US of that member's start.

        The first members are those that started no later than a second (OUTAGE_US) after the first progress. A later
        member interrupts a working group, so all of the wait counts. A wait at the start counts from the first fault.
        """
        if reader.was_running:
            return self._awaits_first_write(reader, period)
        first_progress_us = reader.first_progress_us or period.ended_us
        for name, started_us in reader.members.items():
            is_first_member = started_us <= first_progress_us + OUTAGE_US
            is_within_startup = period.ended_us <= started_us + STARTUP_US
            began_before_it_worked = period.began_us < max(first_progress_us, reader.assigned_us.get(name, 0))
            if is_first_member and is_within_startup and began_before_it_worked:
                return True
        return False

    def _awaits_first_write(self, reader: Reader, period: Period) -> bool:
        """Whether a running group, which has no start of its own, waits only for that of a producer."""
        producers = (one for one in self.sends.producers.values() if not set(one.topics).isdisjoint(reader.topics))
        first_writes = filter(None, (next(producer.delays.rows(), None) for producer in producers))
        is_awaited = any(acked_us > max(period.began_us, period.ended_us - OUTAGE_US) for _, acked_us in first_writes)
        return is_awaited and period.ended_us <= reader.began_us + STARTUP_US

    def observed_until_us(self, reader: Reader, now_us: int) -> int:
        """Return until when a reader was expected to work. A user's consumer need not outlast the fault phase."""
        return reader.ended_us or (now_us if reader.is_built_in else self.phases.get("heal", now_us))

    # --- delays -------------------------------------------------------------------------------------

    def duration_end_us(self, now_us: int) -> int:
        """Return until when records were due. A running cluster has no end."""
        return self.overtime_us or self.phases.get("heal", now_us)

    def probes_for(self, reader: Reader, *, unread_only: bool = False) -> int:
        """Return how many of the records in a reader's partitions are probes."""
        probes, count = self.clients.workloads.probe_offsets, 0
        for key in reader.positions.keys() & probes.keys():
            ranges = probes[key].within(first=reader.positions[key].offset if unread_only else 0)
            count += sum(self.backlog.partitions[key].sent.count(offsets.start, offsets.stop) for offsets in ranges)
        return count

    def has_unread(self, reader: Reader, now_us: int) -> bool:
        """Whether a stored record waits for a reader, apart from probes."""
        return self.waiting_for(reader, now_us).count > self.probes_for(reader, unread_only=True)

    def is_starved(self, reader: Reader, now_us: int) -> bool:
        """Whether a reader had finished every stored record when the final healing began, or else now."""
        return reader not in self._unread_at_healing if "heal" in self.phases else not self.has_unread(reader, now_us)

    def counted_lag(self, reader: Reader, keys: Iterable[TopicPartition], time_us: int) -> int:
        """Return how many records of some partitions waited for a reader just before a time, apart from probes."""
        lag, probes = 0, self.clients.workloads.probe_offsets
        for key in keys:
            lag += reader.lag(key, time_us)
            if key in probes:
                first = reader.positions[key].offset_at(time_us - 1)
                end = reader.records(key).before(time_us).end_at(time_us)
                lag -= len(probes[key].within(first, end))
        return max(0, lag)

    def clients_until_us(self, now_us: int) -> int:
        """Return the end of the time that the clients' delays cover.

        That is the latest of the end of the fault phase (the start of `heal`), the last exit of a built-in client, and
        the ends of the records' waits.
        """
        readers = list(self.reads.readers())
        ends_us = [self.phases.get("heal", now_us), self._last_exit_us]
        ends_us += [table.last_end_us for reader in readers for table in reader.tables]
        ends_us += [producer.delays.last_end_us for producer in self.sends.producers.values()]
        ends_us += [producer.waiting(now_us).until_us for producer in self.sends.producers.values()]
        return max(*ends_us, *(self.waiting_for(reader, now_us).until_us for reader in readers))

    def waiting_for(
        self, reader: Reader, now_us: int, *, ready_only: bool = False, stored_only: bool = False
    ) -> Waiting:
        """Return the number and longest wait of the records that a group or consumer has not finished.

        If a partition's owner exits normally at the end of the run, its records wait only until then.
        `ready_only` leaves out the records above the high watermark. `stored_only` does not count deleted records.
        """
        waiting, expected_delay_us = Waiting(), self.expected_delay_us(reader)
        for key, position in reader.positions.items():
            if key not in self.state.partitions:
                continue
            log = self._model.ledger.timeline.current(key)
            # Below this offset, records may have been deleted or compacted.
            intact_from = 0 if log is None else max(log.compacted_below, log.start_offset)
            end = reader.records(key).end_at(now_us) if ready_only else NO_RECORD
            count, since_us = position.delays.pending(
                committed_only=reader.reads_committed, intact_from=intact_from, end=end
            )
            until_us = reader.member_exit_us.get(position.owner, self.observed_until_us(reader, now_us))
            if count and since_us <= until_us:
                if stored_only and log is not None:
                    deleted, _ = position.delays.pending(
                        committed_only=reader.reads_committed, intact_from=intact_from, end=min(end, log.start_offset)
                    )
                    count -= deleted
                waiting = waiting.plus(count, since_us, until_us, expected_delay_us)
        return waiting

    def compacted_below(self, key: TopicPartition) -> int:
        """Return the offset below which compaction may have removed a partition's records."""
        log = self._model.ledger.timeline.current(key)
        return 0 if log is None else log.compacted_below

    def expected_delay_us(self, reader: Reader, *, of_fastest_member: bool = False) -> int:
        """Return the delay from which a record of a group or consumer counts as overdue, even for its slowest member.

        That is its shortest outage, plus the greatest delay that built-in producers are configured to add to one of its
        topics: linger.ms and, for read_committed, the time for which a transaction stays open.
        """
        transactions_us = self._transaction_us_by_topic if reader.reads_committed else {}
        configured_us = (
            self._linger_us_by_topic.get(topic, 0) + transactions_us.get(topic, 0) for topic in reader.topics
        )
        read_delay_us = min(reader.read_delays_us) if of_fastest_member else max(reader.read_delays_us)
        return OUTAGE_US + read_delay_us + max(configured_us, default=0)

    def startup_us(self, reader: Reader) -> int:
        """Return how long a new group waited for its first assignments before the first fault, at most STARTUP_US.

        That wait is normal. It lasts until all members that appeared in the group's first second have a partition or,
        if no such assignment is known, until the group's first progress.
        """
        if reader.kind != "group" or reader.was_running:
            return 0
        first_members = [name for name, seen_us in reader.members.items() if seen_us <= reader.began_us + OUTAGE_US]
        assigned_us = [reader.assigned_us[name] for name in first_members if name in reader.assigned_us]
        started_us = max(assigned_us, default=reader.first_progress_us or reader.began_us)
        if self.first_fault_us:
            started_us = min(started_us, self.first_fault_us)
        return min(max(0, started_us - reader.began_us), STARTUP_US)

    def producers_without_offsets(self, reader: Reader) -> list[ProducerWaits]:
        """Return the producers of a consumer's topics whose calls are recorded, but that learn no offsets (acks=0).

        Without an offset, a record cannot be matched with the call that sent it, so its wait counts from its append.
        """
        recorded = (producer for producer in self.sends.producers.values() if producer.client.source == "history")
        return [producer for producer in recorded if producer.may_use_acks_0 and producer.topics & reader.topics]

    def has_unrecorded_instance(self, client_id: str) -> bool:
        """Whether some producer with a client ID is not being recorded, although another with that ID is.

        A history is the recorded calls of one instance. If brokers acknowledged more records of the ID than the
        histories have, apart from retries, then another instance sent the rest. In the simulator, every history is
        complete.
        """
        producers = self.sends.named(client_id)
        if not any(producer.client.source == "history" and not producer.client.is_simulated for producer in producers):
            return False
        acknowledged = sum(
            batch.event.count
            for batch in self._model.ledger.writes.batches
            if batch.event.client == client_id
            and batch.created_us >= self.backlog.origin_us
            and batch.acknowledged_us is not None
            and not (batch.attempts or batch.possible_retries)  # a retry would count its records again
        )
        return acknowledged > sum(producer.records for producer in producers)

    def unrecorded_producers(self, reader: Reader) -> list[ProducerWaits]:
        """Return the producers of a reader's topics that only brokers saw."""
        producers = self.sends.producers.values()
        return [
            producer for producer in producers if not producer.reports_its_sends and producer.topics & reader.topics
        ]
