"""Evaluates checks on a running cluster, inside its supervisor. It heals nothing and writes to no topic."""

from __future__ import annotations

import asyncio
import time
from bisect import bisect_left
from collections.abc import Callable, Mapping, Sequence
from typing import Any

from pydantic import ValidationError

from fencepost.analysis.model import ClusterState
from fencepost.analysis.report import terminal_text
from fencepost.base.ids import TopicPartition
from fencepost.base.trace.clients import ProduceAppended
from fencepost.base.trace.events import PhaseBegan, Traced
from fencepost.lab import LAB, USAGE, LabError, StoredReplica
from fencepost.lab.home import EVENTS_FILE, cluster_home
from fencepost.lab.supervisor.event_log import follow_events
from fencepost.lab.supervisor.server import Supervisor
from fencepost.scenario import Run
from fencepost.scenario.language.check_planner import plan_check
from fencepost.scenario.language.expressions import Vocabulary
from fencepost.scenario.language.plan import PlannedCheck
from fencepost.scenario.language.schema import Check
from fencepost.scenario.language.step_planner import StepPlanner
from fencepost.scenario.language.validation_errors import what_is_wrong
from fencepost.scenario.run.evaluation import evaluate_trace
from fencepost.testing.expectations import DEFAULT_CHECK
from fencepost.testing.html_report import render_report

_RETRY_S = 0.2
_FLUSH_S = 0.02
_FLUSH_TIMEOUT_S = 10.0

Bindings = Mapping[str, tuple[str, ...]]


class LiveChecks:
    """Reads the trace from the event log, so that a cluster that is never checked does not hold it in memory."""

    def __init__(self, supervisor: Supervisor, state: ClusterState, event_count: Callable[[], int]) -> None:
        self._supervisor = supervisor
        self._target = supervisor.target
        self._state = state
        self._event_count = event_count
        self._path = cluster_home(supervisor.name) / EVENTS_FILE
        self._log = follow_events(self._path)
        self._trace: list[Traced] = []
        self._latest: dict[int, tuple[Sequence[PlannedCheck], Bindings]] = {}  # by mark, for the report

    async def check(
        self,
        entries: Sequence[Mapping[str, Any]],
        vocabulary: Vocabulary,
        bindings: Bindings,
        since_us: int,
        timeout_s: float,
    ) -> dict[str, Any]:
        """Evaluate entries of `expect:`, and wait for elections and replication that decide them. Raises LabError."""
        planner = StepPlanner(vocabulary, [fault.fault_id for fault in self._supervisor.faults.history], bindings)
        checks = [_plan(entry, planner) for entry in entries]
        self._latest = {since_us: (checks, bindings)}
        deadline_s = time.monotonic() + timeout_s
        while True:
            result = (await self._evaluate(checks, bindings, since_us)).result
            if not any(check.pending for check in result.checks) or time.monotonic() >= deadline_s:
                return {**result.to_json(), "text": terminal_text(result)}
            await asyncio.sleep(_RETRY_S)

    async def report(self, vocabulary: Vocabulary, since_us: int) -> str:
        """Return the HTML report, with the latest checks evaluated again."""
        checks, bindings = self._latest.get(since_us, ([DEFAULT_CHECK], {}))
        run = await self._evaluate(checks, bindings, since_us)
        written = {partition.topic for partition in self._written(since_us)}
        topics = {
            name: {"partitions": count, "replication-factor": len(self._state.replicas(TopicPartition(name, 0)))}
            for name, count in vocabulary.topics.items()
            if name in written
        }
        spec = self._target.spec
        cluster = {"brokers": len(spec.brokers), "controllers": len(spec.controllers), "topics": topics}
        document = {"lab": "v1", "name": self._supervisor.name, "cluster": cluster | {"profile": spec.profile}}
        start = bisect_left(run.trace, since_us, key=lambda traced: traced.time_us)
        trace = [
            *run.trace[:start],
            Traced(since_us, LAB, PhaseBegan("faults")),
            *run.trace[start:],
        ]  # the report's 0 s
        return await asyncio.to_thread(render_report, document, Run(run.result, trace))

    async def _evaluate(self, checks: Sequence[str | PlannedCheck], bindings: Bindings, since_us: int) -> Run:
        faults = self._supervisor.faults
        await faults.refresh()
        await self._catch_up()
        now_us = self._target.now_us()
        counting = [one.fault for one in faults.active if one.fault.is_counting]
        missed = [Traced(now_us, LAB, fault.report(final=True)) for fault in counting if fault.has_missed]
        trace = [*self._trace, *missed]
        result = await asyncio.to_thread(
            evaluate_trace,
            self._target.spec,
            trace,
            checks,
            since_us=since_us,
            name=self._supervisor.name,
            backend=self._target.kind,
            replicas=await self._leader_logs(since_us),
            bindings=bindings,
            optional_steps=[one.fault_id for one in faults.history if one.request.written.get("optional")],
        )
        return Run(result, trace)

    async def _catch_up(self) -> None:
        await self._target.settle()
        wanted, progress_s = self._event_count(), time.monotonic()
        while len(self._trace) < wanted:
            events = next(self._log, [])
            self._trace += events
            if events:
                progress_s = time.monotonic()
            elif time.monotonic() - progress_s > _FLUSH_TIMEOUT_S:
                raise LabError(f"Events are missing from {self._path}.", "Check that its disk is not full.")
            await asyncio.sleep(0 if events else _FLUSH_S)

    def _written(self, since_us: int) -> list[TopicPartition]:
        """Return the partitions that clients have produced to."""
        recent = (traced.event for traced in self._trace if traced.time_us >= since_us)
        return sorted({TopicPartition(one.topic, one.partition) for one in recent if isinstance(one, ProduceAppended)})

    async def _leader_logs(self, since_us: int) -> dict[TopicPartition, dict[str, StoredReplica]]:
        return {
            partition: {leader: await self._target.read_replica(leader, partition)}
            for partition in self._written(since_us)
            if (leader := self._state.leader(partition)) is not None
        }


def _plan(entry: Mapping[str, Any], planner: StepPlanner) -> PlannedCheck:
    try:
        return plan_check(Check.model_validate(entry), planner, is_running=True)
    except ValueError as error:
        cause = "; ".join(map(what_is_wrong, error.errors())) if isinstance(error, ValidationError) else str(error)
        remedy = "Give an invariant such as no-lost-acks, or a condition such as lag(group:billing) == 0."
        raise LabError(f"Invalid check: {cause}", remedy, USAGE) from None
