"""Run a plan on any backend, through the phases start, faults, heal, recover, read-back and end.

Safety is checked under faults, which may last into `overtime`. Then everything is healed, the cluster and the workloads
must make progress, and a new consumer reads every record back.
"""

from __future__ import annotations

import asyncio
from collections.abc import Awaitable, Callable, Collection, Iterator, Mapping, Sequence
from contextlib import AsyncExitStack, nullcontext
from dataclasses import dataclass, field, replace
from functools import partial
from operator import attrgetter
from random import Random
from typing import TYPE_CHECKING, Any

from fencepost.analysis.clients.trace_model import TraceModel
from fencepost.analysis.outages.periods import Period
from fencepost.analysis.outages.queries.catching_up import awaits_records, behind_readers
from fencepost.analysis.outcomes.checker import HistoryOperation
from fencepost.analysis.outcomes.evidence import Evidence
from fencepost.analysis.report import CheckResult, RunResult
from fencepost.analysis.report.figures.steady_state import OfferedLoad, RecordTimes, steady_state
from fencepost.analysis.report.remarks import Remark, remarks_of
from fencepost.analysis.verdicts import RUN_VERDICTS
from fencepost.base.ids import TopicPartition
from fencepost.base.trace.events import NodeFaulted, PhaseBegan, Traced
from fencepost.base.units import US_PER_SECOND, to_seconds
from fencepost.lab import LAB, Target
from fencepost.lab.faults.injector import FaultInjector
from fencepost.lab.targets.interface import Attached
from fencepost.lab.targets.sim import SimTarget
from fencepost.lab.targets.trace_recording import TraceRecording
from fencepost.scenario.language.client_files.precedence import file_warnings
from fencepost.scenario.language.keys.client_configs import ignored_client_configs
from fencepost.scenario.language.keys.scenario import Measure
from fencepost.scenario.language.planning.plan import Plan, PlannedCheck, PlannedStep
from fencepost.scenario.language.planning.planner import step_planner
from fencepost.scenario.language.planning.step_jitter import jitter_warnings, jittered, movable_steps
from fencepost.scenario.language.planning.step_planner import StepPlanner
from fencepost.scenario.run.checks.built_in_checks import check_recovery, check_settings_reached
from fencepost.scenario.run.checks.doubts import Found, Limits
from fencepost.scenario.run.checks.evaluation import SAMPLE_US, Evaluation
from fencepost.scenario.run.checks.guarantees import setting_of
from fencepost.scenario.run.checks.replay import Reevaluation, feed_trace
from fencepost.scenario.run.checks.runner_stalls import RunnerStall, RunnerStalls, recording_stalls
from fencepost.scenario.run.checks.start_up import with_start_up_advice
from fencepost.scenario.run.checks.trace_limits import gap_warning, seen_from_outside, with_gaps
from fencepost.scenario.run.phases.external_programs import programs_of
from fencepost.scenario.run.phases.fault_durations import (
    FaultDurations,
    active_timed_faults,
    unreached_settings,
    unreached_starts,
)
from fencepost.scenario.run.phases.idle_steps import idle_quotas
from fencepost.scenario.run.phases.incident_chart import ChartRecorder
from fencepost.scenario.run.phases.incidents import with_incident
from fencepost.scenario.run.phases.lab import Lab
from fencepost.scenario.run.phases.overtime import FAULTS_S_MAX, OvertimePhase, awaits_faults, may_have_overtime
from fencepost.scenario.run.phases.read_back import RECOVERY_US_MAX, ReadBack
from fencepost.scenario.run.phases.rolling_restarts import rejoin_warnings
from fencepost.scenario.run.phases.running_groups import form_running_groups
from fencepost.scenario.run.phases.schedule import Schedule
from fencepost.scenario.run.phases.settling import Settling
from fencepost.scenario.run.phases.stalls import Stall, intended_cause
from fencepost.scenario.run.survival.observation import Observation, observe
from fencepost.scenario.run.survival.verdict import check_survival
from fencepost.scenario.workloads.base import WIND_DOWN_S
from fencepost.scenario.workloads.clients import Workloads
from fencepost.scenario.workloads.initial_offsets import commit_initial_offsets
from fencepost.scenario.workloads.padding import ONLY_DOTS, may_compress
from fencepost.scenario.workloads.prefill import prefill

if TYPE_CHECKING:
    from fencepost.lab.targets.kafka.observations import KafkaObservations

FINISH_S = 60.0
"""How long clients may take to get the outcomes of their last records."""

ModelListener = Callable[[TraceModel], None]

Recorder = Callable[[], Awaitable[TraceRecording]]
"""Waits for the events that are late, and returns the target's recording, which continues."""


@dataclass(frozen=True, slots=True)
class Run:
    """A finished run: its result and its trace."""

    result: RunResult
    trace: Sequence[Traced]
    services: Mapping[str, Any] = field(default_factory=dict)
    history: Sequence[HistoryOperation] = field(default=(), repr=False)
    observed: KafkaObservations | None = field(default=None, repr=False)
    waits: Mapping[tuple[str, str], Sequence[Period]] = field(default_factory=dict, repr=False)
    """See `OutageTracker.all_waits`."""
    unread_outcomes: Mapping[tuple[TopicPartition, object], str] = field(default_factory=dict, repr=False)
    """See `Evidence.unread_outcomes`."""
    observation: Observation | None = field(default=None, repr=False)
    """What the failure of an imported scenario did to each partition."""


async def run_plan(
    plan: Plan,
    target: Target,
    seed: int,
    replay: str,
    *,
    on_model: ModelListener | None = None,
    recorder: Recorder | None = None,
    has_overtime: bool = False,
    measures_waits: bool = True,
    narrated: Collection[str] = RUN_VERDICTS,
) -> Run:
    """Run a plan on a target that has not been started, and always close the target.

    With a `recorder`, the checks are evaluated afterwards, because events may arrive late or never.
    A simulation gets overtime only with `has_overtime`. Without `measures_waits`, it then needs an open check.
    Raises LabError if the cluster cannot be started or a fault cannot be injected.
    """
    async with AsyncExitStack() as stack:
        stack.push_async_callback(target.close)
        runner = _Runner(plan, target, seed, replay)
        runner.has_overtime &= has_overtime or target.kind != "sim"
        runner.measures_waits, runner.narrated = measures_waits, narrated
        stack.push_async_callback(runner.close)
        if on_model is not None:
            on_model(runner.model)
        if target.kind != "sim" and plan.clients and plan.script is None:  # a script may block on purpose
            stack.enter_context(recording_stalls(runner.stalls, target.now_us))
        return await (runner.run() if recorder is None else runner.run_recorded(recorder))


async def record_plan(plan: Plan, target: Target, seed: int) -> Sequence[Traced]:
    """Like `run_plan`, but return only the trace."""
    has_conditions = plan.script is not None or any(step.when is not None for step in plan.steps)
    may_read_details = has_conditions or may_have_overtime(plan) or plan.scenario.is_settled
    async with AsyncExitStack() as stack:
        stack.push_async_callback(target.close)
        runner = _Runner(plan, target, seed, "", keeps_details=may_read_details)
        stack.push_async_callback(runner.close)
        return await runner.record()


class _Runner:
    def __init__(self, plan: Plan, target: Target, seed: int, replay: str, *, keeps_details: bool = True) -> None:
        self._plan = plan = jittered(plan, seed)
        self._target = target
        self._seed = seed
        self._replay = replay
        self._charts: dict[Evaluation, ChartRecorder] = {}
        self._evaluation = self._new_evaluation(
            plan.checks, sees_inside=target.sees_inside, keeps_details=keeps_details
        )
        self._observer, self._bindings = self._evaluation.observer, self._evaluation.bindings
        self.model = self._observer.model
        self._faults = FaultInjector(target, tuple(plan.clients), Random(f"{seed}/damage"))
        self._may_compress = may_compress(plan, target.kind)
        padding = {} if self._may_compress else {"compression_ratio": ONLY_DOTS}
        clients = {name: client.model_copy(update=padding) for name, client in plan.clients.items()}
        self._workloads = Workloads(target, clients, seed, self._was_deleted)
        self._read_back = ReadBack(target, self._observer)
        for name, control in self._workloads.controls.items():
            self._faults.add_client(name, control)
        self._programs = programs_of(plan, target, self._faults, self._evaluation.ledger, seed)
        self._observer.scope.program_value = self._programs.value
        self.stalls: list[RunnerStall] = []
        self.has_overtime, self.measures_waits = may_have_overtime(plan), True
        self.narrated: Collection[str] = RUN_VERDICTS
        self._observation: Observation | None = None
        self._attached_us = 0
        self._awaited_timers: Mapping[str, str] = {}
        self._locked_out: Collection[str] = ()
        self._idle_steps: Sequence[Remark] = ()
        self._fired: Mapping[str, PlannedStep] = {}

    def _was_deleted(self, topic: str) -> bool:
        self._observer.catch_up()
        return topic in self._observer.view.incarnations.deleted

    def _new_evaluation(
        self, checks: Sequence[PlannedCheck], *, sees_inside: bool, keeps_details: bool = True
    ) -> Evaluation:
        plan = self._plan
        evaluation = Evaluation(
            plan.cluster,
            setting_of(plan),
            checks if keeps_details else (),
            clients=plan.expansion.names,
            steps=plan.steps,
            sees_inside=sees_inside,
            sees_disks=self._target.sees_disks,
            has_capacity=plan.scenario.cluster.capacity.rule is not None,
            keeps_details=keeps_details,
        )
        incident = plan.scenario.incident
        if keeps_details and incident and incident.chart:
            self._charts[evaluation] = ChartRecorder(incident.chart, plan, sees_inside=sees_inside)
            evaluation.observer.on_sample = self._charts[evaluation].sample
        return evaluation

    async def close(self) -> None:
        try:
            await self._programs.close()
        finally:
            await self._workloads.close()

    async def _start_cluster(self) -> None:
        await self._target.start()
        await self._target.settle()
        if isinstance(self._target, Attached):
            self._attached_us = self._target.now_us()
        await self._read_back.wait_until_ready()

    async def _run_phases(self) -> tuple[bool, str]:
        """Run all phases before the end. Return whether everything was read, and why the cluster did not recover."""
        self._target.subscribe(self._observer.on_event)
        self._phase("start")
        if isinstance(self._target, SimTarget) and self._plan.varies_phases(self._seed):
            self._workloads.vary_phases()
            with self._target.drawing_phases():
                await self._start_cluster()
        else:
            await self._start_cluster()
        topics = self._plan.scenario.cluster.topics
        await prefill(self._target, topics, self._programs.register_schemas, may_compress=self._may_compress)
        await commit_initial_offsets(self._target, self._faults, self._plan.clients.values())
        await form_running_groups(self._target, self._observer.view, self._workloads.running_members())
        await self._faults.set_capacity(self._plan.scenario.cluster.capacity.rule)
        try:
            await self._run_faults()
        except BaseException:
            await self._faults.close()
            raise
        self._phase("heal")
        behind = behind_readers(self._evaluation.outages, self._target.now_us())
        self._workloads.stop_sending(behind, self._awaits_records)
        may_exit = self._faults.may_exit
        await self._faults.heal_all()
        restarts = [asyncio.create_task(self._start_after_exit(name)) for name in may_exit]
        try:
            return await self._recover_and_read_back()
        finally:
            for restart in restarts:
                if not restart.cancel():
                    restart.result()

    def _awaits_records(self, reader: str) -> bool:
        self._observer.catch_up()
        return awaits_records(self._evaluation.outages, reader, self._target.now_us())

    async def _start_after_exit(self, name: str) -> None:
        """Start a node that healing found running, because a disk error had not yet ended its process."""
        timeout_us = RECOVERY_US_MAX[self._target.spec.profile]
        if await self._observer.until_true(lambda: not self._target.is_running(name), [NodeFaulted.kind], timeout_us):
            await self._faults.start_unless_crashed(name)

    async def _recover_and_read_back(self) -> tuple[bool, str]:
        """Let the cluster and clients recover. Return whether all was read back, and why recovery failed, if it did."""
        self._phase("recover")
        await self._target.settle()  # or a node that healing has started would still count as down
        self._read_back.exclude(self._faults.removed_brokers)
        failure = await self._read_back.recover()
        await self._programs.finish(failure)
        finishing_us = self._target.now_us()
        await self._workloads.finish(FINISH_S)
        self._awaited_timers = self._timers_of_stalled(finishing_us)
        failure = failure or await self._read_back.recover()  # waits for the records that clients had in flight
        if not failure and self._plan.script is None:  # a script's own consumers may still run, and get the probe
            failure = await self._read_back.progress() or await self._read_back.recover()
        if not failure:
            await self._read_back.wait_for_markers()
        final = (check.expression for check in self._evaluation.checks if check.kind == "finally")
        if not failure and self._target.sees_inside and any(condition and condition.reads_isr for condition in final):
            await self._read_back.wait_for_internal_topics()
        self._phase("read-back")
        is_read = await self._read_back.read_everything(has_recovered=not failure)
        if is_read and not failure:  # an operator's request may have reached the recovered quorum meanwhile
            failure = await self._read_back.recover()
        # The recovery does not wait for a standby controller, or for a broker without replicas.
        return is_read, failure or "; ".join(f"{name} has crashed" for name in self._faults.crashed)

    async def _end(self, is_read: bool, failure: str) -> Evidence:
        """Return the cluster's final state."""
        await self._target.settle()
        evidence = await self._gather(is_read=is_read, has_recovered=not failure)
        self._phase("end")
        await self._target.settle()
        return evidence

    async def record(self) -> Sequence[Traced]:
        self._observer.trace.compress_early()
        await self._end(*await self._run_phases())
        self._observer.raise_failure()
        return self._observer.trace

    async def run(self) -> Run:
        is_read, failure = await self._run_phases()
        evidence = await self._end(is_read, failure)
        return self._finish(self._found(self._evaluation, evidence, failure, Limits()), evidence)

    async def run_recorded(self, recorder: Recorder) -> Run:
        """Run the plan, and evaluate it afterwards from the sorted recording, because nodes' events may arrive late.

        If the recording has gaps, a second evaluation uses only what is visible from outside, and the two are combined.
        """
        replay = Reevaluation(self._evaluation)
        self._target.subscribe(replay.on_event)
        is_read, failure = await self._run_phases()
        recording = await recorder()
        evidence = await self._end(is_read, failure)
        trace = sorted(recording.events, key=attrgetter("time_us"))
        gaps = [gap for gap in recording.gaps if gap.until_us >= evidence.since_us]

        is_causal = recording.estimated_until_us < self._observer.phases["faults"]
        limits = Limits(clock_error_us=recording.clock_error_us, is_causal=is_causal)

        traced = self._new_evaluation(self._plan.checks, sees_inside=True)
        replay.feed(traced, trace, gaps)
        of_nodes = self._found(traced, evidence, failure, limits)
        if not gaps:
            return self._finish(of_nodes, evidence)

        untraced, evidence = (
            self._new_evaluation(self._plan.checks, sees_inside=False),
            replace(evidence, unread_outcomes={}),
        )
        replay.feed(untraced, seen_from_outside(trace, self._target.node_names))
        of_clients = self._found(untraced, evidence, failure, limits)
        has_loss = any(topic.lost for topic in untraced.invariants.evidence.topics)
        found = with_gaps(of_clients, of_nodes, traced, gaps, has_loss=has_loss)
        run = self._finish(found, evidence)
        remarks = (gap_warning(found, gaps, has_loss=has_loss), *run.result.run_remarks)
        return replace(run, result=replace(run.result, run_remarks=remarks), trace=traced.observer.trace)

    def _found(self, evaluation: Evaluation, evidence: Evidence, failure: str, limits: Limits) -> list[Found]:
        """Return what the checks of an evaluation saw, and use that evaluation from now on."""
        self._evaluation, self._observer = evaluation, evaluation.observer
        evaluation.ledger.writes.end()  # the checks, which need the most memory, can reuse its indexes
        evaluation.warm_up_us = (self._plan.scenario.measure or Measure()).from_ or 0
        evaluation.has_duration = self._plan.script is None
        evaluation.unfinished_producers = [
            name
            for name, client in self._plan.clients.items()
            if evaluation.has_duration and client.writes and not client.reads
            if not client.count or self._observer.view.client(name).sent < client.count
        ]
        recovery = check_recovery(failure or self._read_back.stranded_replicas(), evidence.read_back)
        stalls = RunnerStalls.of(self.stalls, self._observer.phases, is_read_back=evidence.read_back)
        further = [*self._programs.checks(), recovery, *self._checks_of_durations()]
        return evaluation.found(evidence, further, self._explain_stall, replace(limits, stalls=stalls))

    def _checks_of_durations(self) -> Iterator[CheckResult]:
        """Yield an unknown check for a fault that was too long to wait for."""
        if not awaits_faults(self._plan):
            return
        left_us = active_timed_faults(self._plan.steps, self._observer, self._observer.phases["heal"])
        if steps := [fault.event.step for fault, own_us in left_us if own_us > FAULTS_S_MAX * US_PER_SECOND]:
            detail = f"the run ended long before {', '.join(steps)} did. Raise `duration`, or leave out `for`"
            yield CheckResult("durations", "finally", "every fault lasted as stated", "unknown", "holds", detail)

    def _finish(self, found: Sequence[Found], evidence: Evidence) -> Run:
        result = self._evaluation.result(
            found, narrated=self.narrated, described=self._described, further_checks=self._further_checks
        )
        result = with_start_up_advice(result, self._evaluation, partial(self._evaluate_again, evidence))
        return Run(
            with_incident(result, self._plan, self._charts.get(self._evaluation)),
            self._observer.trace,
            self._programs.results,
            self._evaluation.history,
            waits=self._evaluation.outages.all_waits(evidence.time_us),
            unread_outcomes=evidence.unread_outcomes,
            observation=self._observation,
        )

    def _further_checks(self, result: RunResult) -> Iterator[CheckResult]:
        self._observation = self._observe_failure(result)
        if self._observation is not None and (survival := check_survival(self._plan, self._observation)):
            yield survival
        elif unreached := check_settings_reached(result, self._plan.overridden_paths):
            yield unreached

    def _observe_failure(self, result: RunResult) -> Observation | None:
        """Return what an imported failure did. A script replaces the scenario's steps, and so its failure."""
        plan, imported = self._plan, self._plan.scenario.imported
        if imported is None or plan.script is not None:
            return None
        return observe(plan, result, self._observer.trace, imported.failure_kind(plan.variant))

    def _phase(self, name: str) -> None:
        self._target.emit(LAB, PhaseBegan(name))

    async def _run_faults(self) -> None:
        """Run the fault phase, in which workloads run, steps fire and conditions are sampled."""
        self._phase("faults")
        lab = self._lab()
        self._workloads.start()
        sampling = asyncio.create_task(self._sample())
        try:
            plan, workloads = self._plan, self._workloads
            overtime = OvertimePhase(
                plan,
                self._target,
                self._evaluation,
                workloads,
                self._faults.instances.retired,
                measures_waits=self.measures_waits,
            )
            prolong = overtime.let_faults_end if plan.programs and plan.scenario.overtime is not False else None
            settling = Settling(plan, self._target, self._evaluation, workloads) if plan.scenario.is_settled else None
            schedule = Schedule(plan.steps, self._seed, overtime if self.has_overtime else None, prolong, settling)
            play = plan.script or schedule.play
            # A script may read the view at any time, and a condition on a real program reads its current state.
            may_batch = self._target.kind == "sim" and self._plan.script is None
            with self._observer.batching() if may_batch else nullcontext():
                await self._programs.run_during(lambda: play(lab))
        finally:
            sampling.cancel()
            await lab.close()
        self._evaluation.optional_steps.update(lab.optional_ids)
        self._locked_out, self._fired = lab.locked_out, lab.fired
        self._idle_steps = lab.idle_steps.remarks()
        self._read_back.interrupted_steps = lab.interrupted_operations

    async def _sample(self) -> None:
        """Periodically evaluate the conditions that change with time alone, such as rates."""
        while True:
            await asyncio.sleep(SAMPLE_US / US_PER_SECOND)
            self._observer.sample(self._target.now_us())

    def _lab(self) -> Lab:
        plan = self._plan
        vocabulary = step_planner(plan.scenario, plan.cluster).vocabulary
        words = replace(vocabulary, programs=tuple(plan.programs), any_client=plan.script is not None)
        return Lab(
            self._target,
            self._observer,
            self._faults,
            StepPlanner(
                words, [step.id for step in plan.steps], self._bindings, plan.clients, plan.cluster.config_release
            ),
            self._evaluation.expect,
            reconfigure=self._workloads.reconfigure,
            bindings=self._bindings,
            seed=self._seed,
            duration_us=plan.scenario.duration,
        )

    async def _gather(self, *, is_read: bool, has_recovered: bool) -> Evidence:
        return Evidence(
            time_us=self._target.now_us(),
            # The trace of an attached cluster begins with each node's state, in an order that never existed.
            since_us=self._attached_us,
            read_back=is_read,
            replicas=await self._read_back.replicas(),
            high_watermarks=self._read_back.high_watermarks(),
            stable_offsets=self._read_back.stable_offsets,
            blocked=self._read_back.blocked,
            workloads=tuple(self._plan.clients),
            copied_topics=self._workloads.copied_topics(),
            awaited_timers=self._awaited_timers,
            stalled=self._stalled() if has_recovered else {},
        )

    def _timers_of_stalled(self, finishing_us: int) -> dict[str, str]:
        """Return the workloads that have just failed to finish while a timer held them up, each with that timer."""
        timers, gone = self._evaluation.timers, self._faults.instances.retired
        wind_down_us = self._target.now_us() - round(WIND_DOWN_S * US_PER_SECOND)
        since_us = max(finishing_us, wind_down_us)  # clients that have given up exit at once
        groups = {name: self._plan.clients[name].group or "" for name in self._workloads.stalled()}
        return {
            name: timer for name, group in groups.items() if (timer := timers.awaited_by(name, group, gone, since_us))
        }

    def _stalled(self) -> dict[str, str]:
        """Return the workloads that did not recover, each with its symptom and the error that it kept getting."""
        stalled, retired = self._workloads.stalled(), self._faults.instances.retired
        return {
            name: self._stall_of(name).describe(symptom) for name, symptom in stalled.items() if name not in retired
        }

    def _stall_of(self, name: str) -> Stall:
        phases = self._observer.phases
        return Stall.of(name, self._observer.trace, phases["faults"], phases["recover"])

    def _explain_stall(self, name: str, lost_from: Collection[str]) -> str:
        return intended_cause(self._stall_of(name), self._plan.clients[name], self._locked_out, lost_from)

    def _load_us(self) -> int:
        """Return for how long the clients offered their load."""
        return self._evaluation.outages.duration_end_us(self._target.now_us()) - self._observer.phases["faults"]

    def _load(self) -> OfferedLoad:
        """Return the load that producers were set to offer, and the window to measure, from the start of the faults."""
        scenario, phases = self._plan.scenario, self._observer.phases
        window, origin_us = scenario.measure or Measure(), phases["faults"]
        fault_us = self._evaluation.outages.first_fault_us
        writers = {name: client for name, client in self._plan.clients.items() if client.writes}
        return OfferedLoad(
            origin_us,
            from_us=window.from_,
            until_us=min(window.until or scenario.steps_until_us, self._load_us()),
            first_fault_us=None if fault_us is None else fault_us - origin_us,
            rates={name: self._workloads.fixed_rate(name) for name in writers},
            counts={name: client.count for name, client in writers.items() if client.count},
            starts_us={name: client.starts for name, client in writers.items()},
            sees_appends=self._evaluation.sees_inside,
            stated_names={name: self._plan.stated_name(name) for name in writers},
        )

    def _ignored_keys(self) -> list[str]:
        is_simulated = self._target.kind == "sim"
        configs = list(ignored_client_configs(self._plan.clients, is_simulated=is_simulated))
        configs += file_warnings(self._plan.document, self._plan.scenario)
        if is_simulated:
            return configs
        return [f"{key} is ignored: only the simulator has it" for key in self._plan.simulator_keys] + configs

    def _evaluate_again(self, evidence: Evidence, checks: Sequence[PlannedCheck]) -> RunResult:
        evaluation = self._new_evaluation(checks, sees_inside=self._evaluation.sees_inside)
        evaluation.end.settlement = self._evaluation.end.settlement
        feed_trace(evaluation, self._observer.trace, self._observer.phases)
        return evaluation.result(evaluation.found(replace(evidence, unread_outcomes={})))

    def _described(self, result: RunResult) -> RunResult:
        """Add the run's identity, its throughput, and how it differed from the plan."""
        drawn_us = movable_steps(self._plan) if self._plan.scenario.step_jitter else {}
        load, trace = self._load(), self._observer.trace
        steady = steady_state(load, trace, RecordTimes(trace)) if self._plan.scenario.measures_throughput else None
        moments, phases = self._observer.moments, self._observer.phases
        faults = FaultDurations(moments, trace, phases["heal"], self._observer.view.skips)
        untried = [
            *faults.unfinished_loops(self._fired),
            *unreached_starts(self._plan.clients, self._load_us()),
            *unreached_settings(self._plan.steps, moments),
        ]
        return replace(
            result,
            load=load,
            steady_state=steady,
            run_remarks=(
                *remarks_of("ignored", self._plan.warnings),
                *result.run_remarks,
                *self._idle_steps,
                *(idle_quotas(self._fired, moments) if self._evaluation.sees_inside else ()),
                *map(Remark.of_duration, faults.unlike_stated(self._fired)),
                *remarks_of("overlap", rejoin_warnings(self._fired, moments, trace, self._plan.cluster)),
                *remarks_of("ignored", self._ignored_keys()),
                *remarks_of("ignored", jitter_warnings(self._plan)),
                *remarks_of("throughput", steady.limits if steady else ()),
                *(Remark("untried", instead, untried=path) for path, instead in untried),
            ),
            scenario=self._plan.scenario.name,
            variant=self._plan.variant,
            changes=self._plan.changes,
            varied=self._plan.varied,
            step_times=tuple((step, time_us / US_PER_SECOND) for step, time_us in drawn_us.items()),
            target=self._target.kind,
            seed=self._seed,
            replay=self._replay,
            virtual_s=to_seconds(self._target.now_us()),
        )
