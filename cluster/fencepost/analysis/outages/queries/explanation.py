"""Turns the periods that a tracker has measured into the outages of a result.

An outage lists facts of its own time: the steps that were active, and its subject's errors.
It names no cause: `account.of_wait.with_reasons` adds what a partition or the quorum waited for.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Collection, Iterable, Iterator, Sequence
from dataclasses import replace
from functools import cached_property
from operator import attrgetter

from fencepost.analysis.outages.outage import (
    CLIENT_KINDS,
    CLUSTER_HARMS,
    OFFSETS_TOPIC,
    Ending,
    Outage,
    OutageEvent,
    Problem,
    SubjectDowntime,
    SubjectKind,
    duration_text,
)
from fencepost.analysis.outages.periods import Period, simultaneous
from fencepost.analysis.outages.queries.absences import Absences
from fencepost.analysis.outages.queries.active_steps import StepPeriod, last_to_end, steps_of
from fencepost.analysis.outages.queries.client_errors import ClientErrors, is_about_coordinator
from fencepost.analysis.outages.queries.deletions import until_deletion
from fencepost.analysis.outages.queries.elections import Elections, elections_of
from fencepost.analysis.outages.queries.obstacles import obstacle_of, obstacles
from fencepost.analysis.outages.thresholds import HANDOVER_US, OUTAGE_US
from fencepost.analysis.outages.tracking.producers import ProducerWaits
from fencepost.analysis.outages.tracking.reader import Reader
from fencepost.analysis.outages.tracking.tracker import OutageTracker
from fencepost.analysis.wording import listed
from fencepost.base.ids import INTERNAL_TOPICS, TRANSACTION_TOPIC, TopicPartition
from fencepost.base.key_hash import key_hash
from fencepost.base.trace.clients import LoginFailed, RequestFailed
from fencepost.base.trace.event import Traced
from fencepost.base.trace.selection import select
from fencepost.base.trace.waits import WorkloadFailed
from fencepost.base.units import US_PER_SECOND, to_seconds

_COMMITS = ("OffsetCommit", "TxnOffsetCommit", "ShareAcknowledge")


class Explanation:
    """The outages of a run up to `now_us`."""

    def __init__(self, tracker: OutageTracker, trace: Sequence[Traced], since_us: int, now_us: int) -> None:
        self.obstacles = obstacles(trace, since_us, tracker.phases["faults"])
        self.steps = steps_of(trace)
        self.tracker, self._trace, self.now_us = tracker, trace, now_us
        self._unwritable_periods: dict[TopicPartition, list[Period]] = {}

    @cached_property
    def _absences(self) -> Absences:
        """Built on first use, because a run without outages does not need it."""
        return Absences(self._trace, self.tracker.state.brokers, self.steps)

    @cached_property
    def _errors(self) -> ClientErrors:
        return ClientErrors(self._trace, self.tracker.state.name)

    def outages(self) -> tuple[Outage, ...]:
        """Return all outages: of clients, then of topics and controllers, of internal topics, and of brokers.

        Within each of these, the longest is first. A client's simultaneous waits in several partitions are one outage.
        """
        outages = list(self._of_cluster())
        for producer in self.tracker.sends.producers.values():
            outages += (self._of_producer(producer, waits) for waits in simultaneous(producer.periods(self.now_us)))
        for reader in self.tracker.reads.readers():
            stalls = self.tracker.stalls(reader, self.now_us)
            outages += (self._of_reader(reader, waits) for waits in simultaneous(stalls))
        return tuple(sorted(outages, key=outage_rank))

    def downtimes(self, outages: Sequence[Outage]) -> Iterator[SubjectDowntime]:
        """Yield the total of each problem of each partition, the controllers and each failing broker."""
        longest = {(outage.kind, outage.name, outage.problem): outage for outage in reversed(outages)}
        by_problem: defaultdict[tuple[SubjectKind, TopicPartition | str, Problem], list[Period]] = defaultdict(list)
        for kind, subject, problem, period in self._reported_periods():
            by_problem[kind, subject, problem].append(period)
        for (kind, subject, problem), periods in by_problem.items():
            yield SubjectDowntime(
                kind,
                name=str(subject),
                is_internal=isinstance(subject, TopicPartition) and subject.topic in INTERNAL_TOPICS,
                total_s=to_seconds(sum(period.length_us for period in periods)),
                periods=sum(period.length_us >= HANDOVER_US for period in periods),
                longest=longest.get((kind, str(subject), problem)),
                is_lower_bound=any(map(self.tracker.is_cut_short, periods)),
            )

    def elections(self, heal_us: int) -> Elections:
        """Return the number and the longest duration of the controllers' elections."""
        inactive = [period for kind, _, _, period in self._cluster_periods if kind == "controllers"]
        return elections_of(self._trace, inactive, Period(self.tracker.phases["faults"], heal_us))

    def rejected_clients(self) -> set[str]:
        """Return the clients that could not commit or met an obstacle, even if they kept working.

        An obstacle is a failure that a result names, such as a rejected login or a record that is too large.
        """
        return {
            getattr(traced.event, "client", traced.node)
            for traced in select(self._trace, RequestFailed, LoginFailed, WorkloadFailed)
            if obstacle_of(traced) or (isinstance(traced.event, RequestFailed) and traced.event.api in _COMMITS)
        }

    def seconds(self, time_us: int) -> float:
        """Return a time of the trace in seconds since the faults began."""
        return to_seconds(time_us - self.tracker.phases["faults"])

    def active_steps(self, period: Period) -> list[StepPeriod]:
        """Return the steps that were active at any time in a period."""
        return [step for step in self.steps if step.is_active_during(period)]

    def coordinators(self) -> Iterator[TopicPartition]:
        """Yield the partitions that store the run's groups and transactional IDs."""
        for producer in self.tracker.sends.producers.values():
            yield from self._coordinator_partition(TRANSACTION_TOPIC, producer.transactional_id)
        for reader in self.tracker.reads.readers():
            yield from self._coordinator_partition(OFFSETS_TOPIC, reader.name if reader.kind == "group" else "")

    def _reported_periods(self) -> Iterator[tuple[SubjectKind, TopicPartition | str, Problem, Period]]:
        """Yield the cluster's interruptions. A coordinator's partition counts only if it stores a group or an ID."""
        used = self._used_coordinators()
        for kind, subject, problem, period in self._cluster_periods:
            is_coordinator = isinstance(subject, TopicPartition) and subject.topic in (OFFSETS_TOPIC, TRANSACTION_TOPIC)
            if subject in used or not is_coordinator:
                yield kind, subject, problem, period

    def _used_coordinators(self) -> set[TopicPartition]:
        """Return the `coordinators`, and those of the groups and transactional IDs that only brokers saw.

        A scenario that lists a coordinator's topic, as an imported one does, is about all of its partitions.
        """
        state, used = self.tracker.state, set(self.coordinators())
        used.update(key for key in state.partitions if key.topic in state.setting.topics)
        for topic, names in (OFFSETS_TOPIC, state.groups), (TRANSACTION_TOPIC, state.transactions):
            used.update(key for name in names for key in self._coordinator_partition(topic, name))
        return used

    def problems_of(self, key: TopicPartition) -> list[tuple[Problem, Period]]:
        """Return a partition's interruptions: without a leader, unwritable, or blocked by an open transaction.

        A partition without a leader is also unwritable. To avoid listing that twice, an unwritable period is left out
        if one period without a leader covers all but HANDOVER_US of it.

        A period of any kind is left out if it began only while the run was undoing its faults, unless it never ended.
        """
        offline = self.tracker.cluster.unreadable[key].periods(self.now_us)
        while_existing = until_deletion(offline, self.tracker.phases.get("heal"))
        problems: list[tuple[Problem, Period]] = [("unreadable", period) for period in while_existing]
        problems += [
            ("unwritable", period)
            for period in self.tracker.cluster.unwritable(key, self.now_us)
            if all(period.overlap_us(other) < max(1, period.length_us - HANDOVER_US) for other in offline)
        ]
        problems += [("blocked", period) for period in self.tracker.blocked(key, self.now_us)]
        return [(problem, period) for problem, period in problems if self.tracker.is_open_or_predates_healing(period)]

    def ending(self, period: Period, keys: Iterable[TopicPartition]) -> tuple[Ending, str]:
        """Return how an outage ended, and a phrase that says when. `keys` are its partitions.

        It ended `never`, with the final `healing` that undoes all faults, after a `step` of the scenario, or by
        `itself`. This is only the order of events. It does not show that a step caused the end.
        """
        period = period.until_resumed()
        if period.is_interrupted:
            return "step", "until it stopped running"
        if period.is_open:
            return "never", "until it was last observed"
        heal_us = self.tracker.phases.get("heal")
        if heal_us is not None and period.ended_us >= heal_us:
            return "healing", _until_text(period.ended_us - heal_us, "the final healing began")
        step = last_to_end(self.steps, period, self._absent_brokers(period, keys))
        if step is None or step.ended_us is None:
            return "itself", f"until {self.seconds(period.ended_us):.1f}s"
        change = f"step {step.name}" if step.is_instantaneous else f"step {step.name} ended"
        return "step", _until_text(period.ended_us - step.ended_us, change)

    def step_events(self, period: Period) -> tuple[OutageEvent, ...]:
        """Return the steps that were active in a period. The firings of a step that are alike are one event."""
        steps = self.active_steps(period)
        return _counted(
            OutageEvent(self.seconds(one.fired_us), "fault", f"step {one.name}: {one.text}") for one in steps
        )

    # --- the cluster --------------------------------------------------------------------------------

    @cached_property
    def _cluster_periods(self) -> list[tuple[SubjectKind, TopicPartition | str, Problem, Period]]:
        """The interruptions of partitions, the controllers and brokers.

        A broker's downtime counts only if it was failing by itself for OUTAGE_US: it ran but was fenced or not ready,
        was in a crash loop, or had exited unasked. So a broker that a scenario's step merely keeps down has no outage.

        An outage that began only while the run was undoing its faults is left out, unless it never ended.
        """
        cluster, now_us = self.tracker.cluster, self.now_us
        periods: list[tuple[SubjectKind, TopicPartition | str, Problem, Period]] = []
        for key in cluster.unreadable:
            periods += [("partition", key, problem, period) for problem, period in self.problems_of(key)]
        periods += [
            ("controllers", "controllers", "inactive", period) for period in cluster.controllers.periods(now_us)
        ]
        for name, track in cluster.brokers.items():
            failures = cluster.failing_brokers[name].periods(now_us)
            periods += [
                ("broker", name, "unavailable", period)
                for period in track.periods(now_us)
                if any(period.overlap_us(failure) >= OUTAGE_US for failure in failures)
            ]
        return [entry for entry in periods if self.tracker.is_open_or_predates_healing(entry[-1])]

    def _of_cluster(self) -> Iterator[Outage]:
        """Yield the interruptions that last at least OUTAGE_US as outages."""
        for kind, subject, problem, period in self._reported_periods():
            if period.length_us >= OUTAGE_US:
                keys = [subject] if isinstance(subject, TopicPartition) else []
                outage = self._outage(kind, str(subject), [period], keys, self._states(period))
                yield replace(
                    outage,
                    problem=problem,
                    harm=f"{CLUSTER_HARMS[problem]} for {outage.length.phrase(duration_text)}",
                    waited_for=tuple(name for name in self._missing_nodes(period) if name != subject),
                )

    def _states(self, period: Period) -> Iterator[OutageEvent]:
        """Yield the states that have no account, and the recovery. Those under half a second are only transitions."""
        ends_us = [*(time_us for time_us, _ in period.reasons[1:]), period.ended_us]
        for (time_us, reason), end_us in zip(period.reasons, ends_us, strict=True):
            is_transition = end_us - time_us < OUTAGE_US / 2 and len(period.reasons) > 1
            if reason.text and not is_transition:
                lasted_s = to_seconds(end_us - time_us)
                yield OutageEvent(self.seconds(time_us), "cluster", reason.text, lasted_s=lasted_s)
        if period.recovery:
            yield OutageEvent(self.seconds(period.ended_us), "recovery", period.recovery)

    def _missing_nodes(self, period: Period) -> list[str]:
        """Return the nodes that an outage's states name and that were out too, and `controllers` if those were."""
        named = dict.fromkeys(node for _, reason in period.reasons for node in reason.nodes)
        missing = [node for node in named if self._absences.of_process(node, period.began_us, period.ended_us)]
        needs_controller = any(reason.needs_controller for _, reason in period.reasons)
        return [*missing, "controllers"] if needs_controller and self._lacked_controller(period) else missing

    def _missing_at_healing(self, period: Period) -> list[str]:
        """Return the nodes that an outage still lacked when the final healing began. A finished outage has none."""
        heal_us = self.tracker.phases.get("heal", self.now_us)
        reasons = tuple((time_us, reason) for time_us, reason in period.reasons if time_us < heal_us)
        if not reasons or not self.tracker.is_cut_short(period):
            return []
        _, reason = reasons[-1]
        needed = (node for node in reason.nodes if node not in reason.ineligible)
        missing = [node for node in needed if self._absences.of_process(node, heal_us, heal_us)]
        lacks_controller = any(map(self.tracker.is_cut_short, self.tracker.cluster.controllers.periods(self.now_us)))
        waits_for_controller = reason.needs_controller and lacks_controller and self._lacked_controller(period)
        return [*missing, "controllers"] if waits_for_controller else missing

    def _lacked_controller(self, period: Period) -> bool:
        """Whether the quorum had no active controller for at least a second of a period."""
        inactive = self.tracker.cluster.controllers.periods(self.now_us)
        return any(other.overlap_us(period) >= OUTAGE_US for other in inactive)

    def _unwritable(self, key: TopicPartition) -> list[Period]:
        if key not in self._unwritable_periods:
            periods = self.tracker.cluster.unwritable(key, self.now_us)
            self._unwritable_periods[key] = [period for period in periods if not period.is_handover]
        return self._unwritable_periods[key]

    def _absent_brokers(self, period: Period, keys: Iterable[TopicPartition]) -> set[str]:
        """Return the brokers that were in none of the ISRs with which some partitions resumed during a period.

        Service resumed without them, so their return did not end the outage. The set is empty if that is not certain.
        """
        overlapping = (outage for key in keys for outage in self._unwritable(key) if outage.overlap_us(period) > 0)
        isrs_at_resumption = [outage.isr for outage in overlapping]
        if not isrs_at_resumption or not all(isrs_at_resumption):
            return set()
        if self._lacked_controller(period):  # a broker outside those ISRs may have been needed as a voter
            return set()
        return set(self.tracker.state.brokers).difference(*isrs_at_resumption)

    # --- clients ------------------------------------------------------------------------------------

    def _of_producer(self, producer: ProducerWaits, waits: Sequence[Period]) -> Outage:
        """Return the outage for a producer's simultaneous waits, with the numbers of sends that waited and failed."""
        coordinator = self._coordinator_partition(TRANSACTION_TOPIC, producer.transactional_id)
        outage = self._of_client("producer", producer.name, waits, sorted(producer.names), coordinator)
        records, failed = producer.sends_during(waits, self.tracker.duration_end_us(self.now_us))
        return replace(outage, problem="unwritable", records=records, failed=failed)

    def _of_reader(self, reader: Reader, waits: Sequence[Period]) -> Outage:
        """Return one outage for the simultaneous stalls of a group or consumer, with its peak lag.

        `waits` has the stall in each partition, the longest first. The problem is `stopped` if faults kept all members
        from running, and otherwise `stalled`.
        """
        longest, keys, members = waits[0], self._partitions(waits), sorted(reader.names)
        coordinator = self._coordinator_partition(OFFSETS_TOPIC, reader.name if reader.kind == "group" else "")
        outage = self._of_client(reader.kind, reader.name, waits, members, coordinator)

        # The lag peaks when the first partition resumes, or else when the longest stall ends.
        possible_peaks_us = min(wait.ended_us for wait in waits), longest.ended_us
        peak_lag = max(self.tracker.counted_lag(reader, keys, time_us) for time_us in possible_peaks_us)
        return replace(
            outage, problem="stopped" if self._were_stopped(reader, longest) else "stalled", records=peak_lag
        )

    def _of_client(
        self,
        kind: SubjectKind,
        name: str,
        waits: Sequence[Period],
        names: Collection[str],
        coordinator: Sequence[TopicPartition],
    ) -> Outage:
        """Return a client's outage with its errors, and with the partitions and nodes that were out at the same time.

        `waits` are the client's simultaneous waits, the longest first. `names` are the names under which its errors are
        recorded, such as those of a group's members.

        The outage's `waited_for` lists each of its partitions that was out for at least HANDOVER_US of that time, with
        the nodes that the partition lacked. `coordinator` holds the partition that stores the client's group or
        transactional ID. That is considered too, but only if one of the client's errors is about a coordinator.
        """
        period, keys = waits[0].until_resumed(), self._partitions(waits)
        since_us = period.began_us - OUTAGE_US  # its errors may begin a little before its wait does
        errors = self._errors.between(sorted(names), since_us, period.ended_us)
        if any(map(is_about_coordinator, errors)):
            keys += coordinator
        waited_for: list[str] = []
        still_missing: list[str] = []
        for key in keys:
            for _, partition_outage in self.problems_of(key):
                if partition_outage.overlap_us(period) >= HANDOVER_US:
                    waited_for += (str(key), *self._missing_nodes(partition_outage))
                    if self.tracker.is_cut_short(partition_outage) or key not in coordinator:
                        still_missing += (str(key), *self._missing_at_healing(partition_outage))
        no_longer_awaited = tuple(node for node in waited_for if node not in still_missing)
        events = (OutageEvent(self.seconds(error.time_us), "client", self._errors.text(error)) for error in errors)
        outage = self._outage(kind, name, waits, keys, events)
        if outage.is_lower_bound:
            targets = {target for step in self.active_steps(period) for target in step.targets}
            stopped = targets & self.tracker.faulted_clients
            waited_for += (owner for wait in waits for owner in wait.clients if owner in stopped)
            if kind != "producer" and not waited_for:
                waited_for += self._paused_senders({key.topic for key in keys})
        return replace(
            outage,
            harm=f"had an outage of {outage.length.phrase(duration_text)} in {_partitions_text(waits)}",
            waited_for=tuple(dict.fromkeys(waited_for)),
            no_longer_awaited=no_longer_awaited,
        )

    def _paused_senders(self, topics: set[str]) -> Iterator[str]:
        """Yield the producers that held records of some topics while they were paused, until the final healing."""
        for producer in self.tracker.sends.producers.values():
            if producer.names & self.tracker.paused_at_healing and producer.topics & topics:
                heal_us = self.tracker.phases["heal"]
                if any(called_us < heal_us for called_us, _ in producer.delays.rows(heal_us - 1)):
                    yield producer.name

    def _partitions(self, waits: Sequence[Period]) -> list[TopicPartition]:
        """Return the partitions of some waits. A send without a partition (-1) needed any of its topic's."""
        keys = {wait.partition for wait in waits}
        return [key for key in self.tracker.cluster.unreadable if key in keys or (key.topic, -1) in keys]

    def _coordinator_partition(self, topic: str, name: str) -> list[TopicPartition]:
        """Return the partition that stores a group or a transactional ID, if it exists."""
        partitions = self.tracker.state.partition_count(topic)
        return [TopicPartition(topic, key_hash(name) % partitions)] if partitions and name else []

    def _were_stopped(self, reader: Reader, period: Period) -> bool:
        """Whether faults kept every member of a group, or a lone consumer, from running for most of a stall.

        A fault must have hit each member no later than a second after the stall began, and the member must not have
        been restarted or resumed in the first two thirds of the stall.
        """
        # A user's members are known by the machines that made progress. Progress that only brokers saw has no name.
        members = reader.members if reader.is_built_in else filter(None, reader.progress)
        until_us = period.began_us + period.length_us * 2 // 3

        def was_stopped(name: str) -> bool:
            changes = self._absences.of_process(name, period.began_us, until_us)
            is_from_the_start = bool(changes) and changes[0].time_us <= period.began_us + OUTAGE_US
            return is_from_the_start and all(change.is_fault for change in changes)

        stopped = [was_stopped(name) for name in members]
        return bool(stopped) and all(stopped)

    # --- all outages --------------------------------------------------------------------------------

    def _outage(
        self,
        kind: SubjectKind,
        name: str,
        periods: Sequence[Period],
        keys: Sequence[TopicPartition],
        own_events: Iterable[OutageEvent],
    ) -> Outage:
        """Return the outage of the first of some simultaneous periods. The caller sets its problem and harm.

        `keys` are the partitions that it depended on, which help to tell how it ended.
        """
        period = periods[0]
        ended, until = self.ending(period, keys)
        events = (*self.step_events(period.until_resumed()), *_counted(own_events))
        waited_partitions = sorted({other.partition for other in periods if other.partition is not None})
        return Outage(
            kind,
            name,
            problem="stalled",
            start_s=self.seconds(period.began_us),
            end_s=self.seconds(period.ended_us),
            duration_s=to_seconds(period.length_us),
            harm="",
            ended=ended,
            until=until,
            partitions=tuple(str(key) for key in waited_partitions if key.partition >= 0),
            events=tuple(sorted(events, key=attrgetter("at_s"))),
            is_lower_bound=any(map(self.tracker.is_cut_short, periods)),
        )


def _counted(events: Iterable[OutageEvent]) -> tuple[OutageEvent, ...]:
    """Return the first of the events that are alike, with their number."""
    alike: dict[str, list[OutageEvent]] = {}
    for event in events:
        alike.setdefault(event.text, []).append(event)
    return tuple(
        replace(own[0], text=f"{text} ({len(own):,} times)", count=len(own)) if len(own) > 1 else own[0]
        for text, own in alike.items()
    )


def _until_text(delay_us: int, change: str) -> str:
    """Describe the end of an outage, `delay_us` after a change."""
    if delay_us < OUTAGE_US:
        return f"until {change}"
    return f"until {duration_text(delay_us / US_PER_SECOND)} after {change}"


def _partitions_text(waits: Sequence[Period]) -> str:
    """Name the partitions of some waits: up to two by name, and otherwise by their number or only their topics."""
    partitions = sorted({wait.partition for wait in waits if wait.partition is not None})
    topics = listed(sorted({key.topic for key in partitions if key.topic}) or ["its topics"])
    # A send that has no partition yet has the number -1.
    if not partitions or any(key.partition < 0 for key in partitions):
        return topics
    return (
        listed([str(key) for key in partitions])
        if len(partitions) <= 2
        else f"{len(partitions)} partitions of {topics}"
    )


def outage_rank(outage: Outage) -> tuple[int, float]:
    """Return a sort key: clients, then topics and controllers, internal topics, and brokers. The longest is first."""
    if outage.kind in CLIENT_KINDS:
        category = 0
    elif outage.kind == "broker":
        category = 3
    else:
        category = 2 if outage.is_internal else 1
    return category, -outage.duration_s
