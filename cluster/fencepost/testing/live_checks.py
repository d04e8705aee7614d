"""Evaluates checks on a running cluster, inside its supervisor. It heals nothing and writes to no topic.

A check replays the snapshot of the last mark and the events since then. If any of those events are missing, it is
inconclusive.
"""

from __future__ import annotations

import asyncio
import gc
import time
from bisect import bisect_left
from collections.abc import Mapping, Sequence
from dataclasses import replace
from typing import Any

from pydantic import ValidationError

from fencepost.analysis.invariants.registry import INVARIANTS
from fencepost.analysis.report import CheckResult, RunResult, terminal_text
from fencepost.analysis.report.account_text import harm_lines
from fencepost.base.ids import TopicPartition
from fencepost.base.trace.clients import ProduceAppended
from fencepost.base.trace.events import PhaseBegan, Traced
from fencepost.lab import LAB, USAGE, LabError, StoredReplica
from fencepost.lab.supervisor.server import Supervisor
from fencepost.lab.supervisor.trace_log import TraceCheckpoint, TraceLog
from fencepost.lab.supervisor.trace_segments import TraceGone
from fencepost.runtime.collector import keep_existing_objects
from fencepost.runtime.live.processes.launcher import NodeExit
from fencepost.scenario import Run
from fencepost.scenario.language.conditions.expressions import Scope, Vocabulary
from fencepost.scenario.language.keys.scenario import Check
from fencepost.scenario.language.planning.check_planner import plan_check
from fencepost.scenario.language.planning.plan import PlannedCheck
from fencepost.scenario.language.planning.step_planner import StepPlanner
from fencepost.scenario.language.validation_errors import describe_error_detail
from fencepost.scenario.run.checks.doubts import Limits
from fencepost.scenario.run.checks.evaluation import evaluate_trace, named_check
from fencepost.testing.expectations import DEFAULT_CHECK
from fencepost.testing.goals.goal import Goal, read_goal
from fencepost.testing.goals.observation import Observation
from fencepost.testing.goals.report import GoalResult
from fencepost.testing.goals.verdict import GoalOutcome, check_goal, invariants_of, own_check
from fencepost.testing.goals.waiting import final_result
from fencepost.testing.html_report import render_report, with_failure
from fencepost.testing.undecided_counts import UndecidedCounts

_RETRY_S = 0.2

Bindings = Mapping[str, tuple[str, ...]]


class LiveChecks:
    """Reads the events from disk for each evaluation, so that the supervisor does not hold them in memory."""

    def __init__(self, supervisor: Supervisor, log: TraceLog, undecided_counts: UndecidedCounts) -> None:
        self._undecided_counts = undecided_counts
        self._supervisor = supervisor
        self._target = supervisor.target
        self._log = log
        self._state = log.state
        self._latest: dict[int, tuple[Sequence[PlannedCheck], Bindings, Goal | None]] = {}  # by mark, for the report
        keep_existing_objects()

    async def check(
        self,
        entries: Sequence[Mapping[str, Any]],
        vocabulary: Vocabulary,
        bindings: Bindings,
        start: TraceCheckpoint,
        timeout_s: float,
    ) -> dict[str, Any]:
        """Evaluate entries of `expect:`, retrying while an election or replication is pending. Raises LabError."""
        planner = StepPlanner(vocabulary, [fault.fault_id for fault in self._supervisor.faults.history], bindings)
        checks = [_plan(entry, planner) for entry in entries]
        self._latest = {start.time_us: (checks, bindings, None)}
        deadline_s = time.monotonic() + timeout_s
        while True:
            result = (await self._evaluate(checks, bindings, start)).result
            if not any(check.pending for check in result.checks) or time.monotonic() >= deadline_s:
                self._remember_passes(checks, result, bindings)
                return {**result.to_json(), "text": terminal_text(result)}
            await asyncio.sleep(_RETRY_S)

    def _remember_passes(self, checks: Sequence[PlannedCheck], result: RunResult, bindings: Bindings) -> None:
        scope = Scope(self._state, bindings, self._target.now_us(), clients=self._log.ledger.clients)
        passed = {check.id for check in result.checks if check.outcome == "holds"}
        for check in checks:
            includes_present = check.kind in ("always", "never", "finally") and not check.moments
            if check.expression is not None and check.id in passed and includes_present:
                self._undecided_counts.on_pass(check.expression, scope)

    async def verify(
        self, keys: Mapping[str, Any], vocabulary: Vocabulary, start: TraceCheckpoint, timeout_s: float
    ) -> dict[str, Any]:
        """Evaluate a goal, retrying while the application is working. Raises LabError."""
        goal = read_goal(keys, vocabulary.topics)
        self._latest = {start.time_us: (invariants_of(goal), {}, goal)}
        result = await self._await_goal(goal, start, timeout_s)
        return {**result.to_json(), "text": result.text}

    async def _await_goal(self, goal: Goal, start: TraceCheckpoint, timeout_s: float) -> GoalResult:
        observation = Observation(goal, self._target.spec, start.time_us, start.state())
        unread = start

        async def catch_up() -> None:
            nonlocal unread
            await self._settle(start)
            end, now_us = self._log.end(), self._target.now_us()
            events = [*unread.snapshot, *await self._log.events_since(unread)]
            unread = TraceCheckpoint(end)
            await asyncio.to_thread(observation.add, events, now_us)

        async def check(is_last: bool) -> GoalOutcome:
            await observation.read_logs(self._target)
            return await asyncio.to_thread(check_goal, goal, observation, is_last=is_last)

        async def evaluate_invariants() -> RunResult:
            return (await self._evaluate(invariants_of(goal), {}, start)).result

        try:
            return await final_result(
                goal,
                observation,
                catch_up=catch_up,
                check=check,
                evaluate_invariants=evaluate_invariants,
                timeout_s=timeout_s,
            )
        except TraceGone as gone:
            run = (await self._without_history(invariants_of(goal), {}, start, gone)).result
            unchecked = replace(own_check(goal), outcome="unknown", detail=_missing_history(gone))
            return GoalResult(replace(run, checks=(unchecked, *run.checks)))

    async def account_lines(self, start: TraceCheckpoint) -> list[str]:
        """Return the account of the worst harm since a mark, or nothing if there was none."""
        return harm_lines((await self._evaluate((), {}, start)).result.accounts)

    async def report(self, vocabulary: Vocabulary, start: TraceCheckpoint, failure: str) -> str:
        """Return the HTML report, with the latest checks evaluated again, and the test's `failure`, if it has one."""
        since_us = start.time_us
        checks, bindings, goal = self._latest.get(since_us, ([named_check(DEFAULT_CHECK)], {}, None))
        run = await self._evaluate(checks, bindings, start)
        if goal is not None:
            run = Run((await self._await_goal(goal, start, timeout_s=0)).run, run.trace)
        if failure:
            run = with_failure(run, failure)
        written = {partition.topic for partition in _first_offsets(run.trace, since_us)}
        topics = {
            name: {"partitions": count, "replication-factor": len(self._state.replicas(TopicPartition(name, 0)))}
            for name, count in vocabulary.topics.items()
            if name in written
        }
        spec = self._target.spec
        cluster = {"brokers": len(spec.brokers), "controllers": len(spec.controllers), "topics": topics}
        document = {"lab": "v2", "name": self._supervisor.name, "cluster": cluster | {"profile": spec.profile}}
        index = bisect_left(run.trace, since_us, key=lambda traced: traced.time_us)
        began = Traced(since_us, LAB, PhaseBegan("faults"))  # time zero in the report
        trace = [*run.trace[:index], began, *run.trace[index:]]
        return await asyncio.to_thread(render_report, document, Run(run.result, trace))

    async def _settle(self, start: TraceCheckpoint) -> None:
        """Wait until the trace has all that has happened. Raises TraceGone if it has a gap since `start`."""
        await self._supervisor.faults.refresh()
        await self._target.settle()
        if (gap := self._target.tracing.merge.gap) is not None and gap.until_us >= start.time_us:
            raise TraceGone(gap.cause)
        if staleness := self._target.tracing.staleness:
            raise TraceGone(staleness)

    async def _evaluate(self, checks: Sequence[PlannedCheck], bindings: Bindings, start: TraceCheckpoint) -> Run:
        try:
            await self._settle(start)
            events = await self._log.events_since(start)
        except TraceGone as gone:
            return await self._without_history(checks, bindings, start, gone)
        return await self._replay(checks, bindings, start, events, since_us=start.time_us)

    async def _without_history(
        self, checks: Sequence[PlannedCheck], bindings: Bindings, start: TraceCheckpoint, gone: TraceGone
    ) -> Run:
        """Return a run whose checks are unknown, because the trace since `start` is incomplete."""
        now = self._log.checkpoint()
        return await self._replay(checks, bindings, now, [], since_us=start.time_us, missing=_missing_history(gone))

    async def _replay(
        self,
        checks: Sequence[PlannedCheck],
        bindings: Bindings,
        start: TraceCheckpoint,
        events: Sequence[Traced],
        *,
        since_us: int,
        missing: str = "",
    ) -> Run:
        """Evaluate the events after `start`. A crash since `since_us` is a failure, even with `missing` events."""
        clocks = self._target.tracing.subscription
        is_causal = clocks.is_causal_since(start.time_us)
        faults, now_us = self._supervisor.faults, self._target.now_us()
        counting = [entry.fault for entry in faults.active if entry.fault.is_counting]
        missed = [Traced(now_us, LAB, fault.report(final=True)) for fault in counting if fault.has_missed]
        trace = [*start.snapshot, *events, *missed]
        result = await asyncio.to_thread(
            evaluate_trace,
            self._target.spec,
            trace,
            checks,
            since_us=start.time_us,
            now_us=now_us,
            state_at_mark=start.state,
            name=self._supervisor.name,
            backend=self._target.kind,
            replicas=await self._read_logs(checks, _first_offsets(events, start.time_us)),
            bindings=bindings,
            optional_steps=[entry.fault_id for entry in faults.history if entry.request.written.get("optional")],
            limits=Limits(missing, clock_error_us=clocks.clock_error_us, is_causal=is_causal),
            certain=_check_crashes(self._target.crashes_since(since_us)),
        )
        gc.collect()  # the evaluation's reference cycles hold every event, and automatic collections are rare
        return Run(result, trace)

    async def _read_logs(
        self, checks: Sequence[PlannedCheck], first_offsets: Mapping[TopicPartition, int]
    ) -> dict[TopicPartition, dict[str, StoredReplica]]:
        """Read the new batches from each leader, or the full log of each running replica if a check compares disks."""
        needs_disks = any(check.invariant and INVARIANTS[check.invariant].needs_disks for check in checks)
        if not needs_disks and not self._target.sees_disks:
            return {}  # records are then compared by their checksums
        logs = {}
        for partition, first_offset in sorted(first_offsets.items()):
            if (leader := self._state.leader(partition)) is not None:
                nodes = filter(self._target.is_running, self._state.replicas(partition)) if needs_disks else [leader]
                from_offset = 0 if needs_disks else first_offset
                logs[partition] = {
                    node: await self._target.read_replica(node, partition, from_offset) for node in nodes
                }
        return logs


def _first_offsets(events: Sequence[Traced], since_us: int) -> dict[TopicPartition, int]:
    """Return the lowest offset that clients have produced to in each partition."""
    offsets: dict[TopicPartition, int] = {}
    for traced in events:
        if type(event := traced.event) is ProduceAppended and traced.time_us >= since_us:
            partition = TopicPartition(event.topic, event.partition)
            offsets[partition] = min(event.base_offset, offsets.get(partition, event.base_offset))
    return offsets


def _check_crashes(crashes: Sequence[NodeExit]) -> list[CheckResult]:
    """Return a violated check if a node has crashed. The other nodes can hide that from every other check."""
    detail = "; ".join(f"{end.name} has crashed: {end.description}" for end in crashes)
    return [CheckResult("no-node-crash", "always", "no node crashes", "violated", "holds", detail)] if crashes else []


def _missing_history(gone: TraceGone) -> str:
    remedy = "Set a mark before the activity to check; a longer trace needs a higher --trace-limit"
    return f"the trace since the last mark is incomplete: {gone}. {remedy}"


def _plan(entry: Mapping[str, Any], planner: StepPlanner) -> PlannedCheck:
    try:
        return plan_check(Check.model_validate(entry), planner, is_running=True)
    except ValueError as error:
        cause = (
            "; ".join(map(describe_error_detail, error.errors())) if isinstance(error, ValidationError) else str(error)
        )
        remedy = "Give an invariant such as no-lost-acks, or a condition such as lag(group:billing) == 0."
        raise LabError(f"Invalid check: {cause}", remedy, USAGE) from None
