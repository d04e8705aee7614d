"""The supervisor's commands that follow the trace of a running cluster, such as `wait`, `check` and `metrics`.

The scenario language is imported in the background once the cluster is ready, so that it does not delay the start.
"""

from __future__ import annotations

import asyncio
import re
import time
from collections.abc import Mapping
from datetime import datetime
from functools import cached_property, partial
from importlib import import_module
from pathlib import Path
from types import ModuleType
from typing import TYPE_CHECKING, Any

from fencepost.analysis.cluster import unnoticed
from fencepost.analysis.cluster.fault_hits import describe_miss
from fencepost.analysis.cluster.metrics.prometheus import prometheus_text
from fencepost.analysis.cluster.steps import StepExecution
from fencepost.base.ids import is_internal_topic
from fencepost.base.trace.events import Traced
from fencepost.base.units import US_PER_SECOND
from fencepost.lab import LAB
from fencepost.lab.errors import USAGE, LabError
from fencepost.lab.faults.fault import FaultRecord
from fencepost.lab.selectors import SelectorError
from fencepost.lab.supervisor.manual_faults import require_bound
from fencepost.lab.supervisor.server import Command, Supervisor
from fencepost.lab.supervisor.trace_log import MARK, TraceCheckpoint
from fencepost.runtime.live.processes.launch_spec import LOG_FILE
from fencepost.testing.failovers import UnplannedFailovers
from fencepost.testing.processing import processed_event, require_partition
from fencepost.testing.timeline import NotableEvents, TimelineEntry, section
from fencepost.testing.undecided_counts import UndecidedCounts
from fencepost.testing.watching.intake import Intake
from fencepost.testing.watching.stream import read_histories

if TYPE_CHECKING:
    from fencepost.scenario.language.conditions.expressions import Vocabulary
    from fencepost.testing.live_checks import LiveChecks

_SAMPLE_S = 0.1
_DELAYED_TRACE_S = 2.0
_LOG_BYTES_READ_MAX = 1 << 16
_LOG_LINES_MAX = 15
_LOG_LINE = re.compile(r"(\d{4}-\d\d-\d\d \d\d:\d\d:\d\d,\d{3}) ")


def _execution_of(fault: FaultRecord) -> StepExecution:
    return StepExecution(fault.order.fired(fault.fault_id), fault.began_us, fault.ended_us)


class ConditionService:
    """Follows the trace of one cluster."""

    def __init__(self, supervisor: Supervisor) -> None:
        self.commands: Mapping[str, Command] = {
            "wait": self._wait,
            "mark": self._mark,
            "processed": self._processed,
            "histories": self._histories,
            "account": self._account,
            "check": self._check,
            "verify": self._verify,
            "misses": self._misses,
            "failovers": self._unplanned_failovers,
            "short-faults": self._short_faults,
            "undecided-counts": self._count_warnings,
            "crashes": self._crashes,
            "report": self._report,
            "metrics": self._metrics,
        }
        self._supervisor = supervisor
        self._target = supervisor.target
        assert supervisor.tracing.log is not None
        self._log = supervisor.tracing.log
        self.state = self._log.state
        self._timeline = NotableEvents(self.state.name)
        self._failovers = UnplannedFailovers(self._target.spec, self.state.name)
        self._since_us = 0
        self._faults_before_mark = 0
        self._undecided_counts = UndecidedCounts()
        self._intake = Intake()
        supervisor.streams["histories"] = partial(read_histories, self._intake, self._target.tracing.merge)
        self._changed = asyncio.Event()
        self._loading: asyncio.Future[ModuleType] | None = None
        self._target.subscribe(self._on_event)

    def on_ready(self) -> None:
        """Exclude the cluster's startup from checks and reports."""
        self._since_us = self._target.now_us()
        self._load()

    def _load(self) -> asyncio.Future[ModuleType]:
        """Start importing the scenario language in the background."""
        self._loading = self._loading or asyncio.ensure_future(asyncio.to_thread(import_module, "fencepost.scenario"))
        return self._loading

    def _on_event(self, traced: Traced) -> None:
        self._timeline.on_event(traced)
        self._failovers.on_event(traced)
        self._changed.set()

    async def _vocabulary(self) -> Vocabulary:
        await asyncio.wait([self._load()])
        from fencepost.scenario.language.conditions.expressions import Vocabulary

        await self._target.settle()  # so that topics created before this call are known
        topics: dict[str, int] = {}
        for partition in self.state.partitions:
            topics[partition.topic] = max(topics.get(partition.topic, 0), partition.partition + 1)
        racks = tuple(dict.fromkeys(self.state.racks.values()))
        return Vocabulary(self._target.node_names, (), topics, racks, any_client=True)

    async def _wait(self, request: dict[str, Any]) -> dict[str, Any]:
        """Wait until a condition is true. On timeout, return its current values and the partitions' state."""
        vocabulary = await self._vocabulary()
        from fencepost.scenario.language.conditions.expressions import Scope, parse_expression

        own = {name: tuple(names) for name, names in request.get("bindings", {}).items()}
        text, bindings = request["condition"], self._supervisor.faults.bindings | own
        try:
            expression = parse_expression(text, vocabulary)
        except SelectorError as error:
            remedy = "Write a condition as in a scenario, such as leader(orders-0) != b1."
            raise LabError(f"{error}.", remedy, USAGE) from None
        require_bound(expression.variables, bindings)
        if expression.at_end_only or expression.outages:
            raise LabError(f"{text!r} needs the whole log, so it cannot be waited for.", "Use it in a check.", USAGE)
        scope = Scope(
            self.state, bindings, acknowledgements=self._log.ledger.acknowledgements, clients=self._log.ledger.clients
        )
        deadline_s = time.monotonic() + request["timeout_s"]
        scope.now_us = self._target.now_us()
        is_met = expression.wait_predicate(scope) if request["timeout_s"] else partial(expression.is_true, scope)
        while True:
            scope.now_us = self._target.now_us()
            if is_met() and not self._target.tracing.staleness:
                return {"is_true": True}
            if time.monotonic() >= deadline_s:
                values = [f"{term.text} is {_value_text(term.read(scope))}" for term in expression.terms]
                if failed := expression.unnoticed_failures(scope):
                    values.append(unnoticed.describe(failed))
                if staleness := self._target.tracing.staleness:
                    values.append(staleness)
                return {"is_true": False, "now": [*values, *self._partition_lines(text), *self._reuse_lines(text)]}
            self._changed.clear()
            timer = asyncio.get_running_loop().call_later(_SAMPLE_S, self._changed.set)  # rates change with time alone
            await self._changed.wait()
            timer.cancel()

    async def _mark(self, _request: dict[str, Any]) -> dict[str, Any]:
        """Limit later checks and reports to what happens from now on."""
        deadline_s = time.monotonic() + _DELAYED_TRACE_S
        while (
            self._target.tracing.merge.is_delayed and time.monotonic() < deadline_s
        ):  # a full disk may have room again
            await self._target.settle()
        self._target.emit(LAB, MARK)
        self._since_us = self._target.now_us()
        self._faults_before_mark = len(self._supervisor.faults.history)
        self._undecided_counts.clear()
        self._intake.mark(self._since_us)
        return {}

    @cached_property
    def _checks(self) -> LiveChecks:
        from fencepost.testing.live_checks import LiveChecks

        return LiveChecks(self._supervisor, self._log, self._undecided_counts)

    async def _check(self, request: dict[str, Any]) -> dict[str, Any]:
        vocabulary = await self._vocabulary()
        return await self._checks.check(
            request["checks"], vocabulary, dict(self._supervisor.faults.bindings), self._start(), request["timeout_s"]
        )

    async def _verify(self, request: dict[str, Any]) -> dict[str, Any]:
        vocabulary = await self._vocabulary()
        return await self._checks.verify(request["goal"], vocabulary, self._start(), request["timeout_s"])

    def _start(self) -> TraceCheckpoint:
        """Return where checks begin: at the last mark, or else when the cluster became ready."""
        return self._log.mark if self._log.mark.time_us else TraceCheckpoint(time_us=self._since_us)

    async def _processed(self, request: dict[str, Any]) -> dict[str, Any]:
        """Add an application's report that it has finished a record to the trace."""
        event = processed_event(request, None, None, request["group"])
        partitions = self._log.ledger.timeline.logs  # a queued record may belong to a deleted topic
        if (event.topic, event.partition) not in partitions:
            await self._target.settle()  # the topic may be new
        require_partition(event, partitions)
        self._target.emit(LAB, event)
        return {}

    async def _histories(self, request: dict[str, Any]) -> dict[str, Any]:
        """Add the events that clients report about their own calls to the trace."""
        for node, event in self._intake.accept(request["instances"], request["events"]):
            self._target.emit(node, event)
        return {}

    async def _misses(self, request: dict[str, Any]) -> list[str]:
        """Describe each of the given faults that has had no effect, unless it is part of a cut that has."""
        await self._supervisor.faults.refresh()
        faults = [entry.fault for entry in self._supervisor.faults.history]
        with_hits = [_execution_of(fault) for fault in faults if fault.report().hits]
        return [
            f"{fault.verb} {describe_miss(fault.report(final=True))}"
            for fault in faults
            if fault.fault_id in request["ids"] and fault.has_missed
            if not _execution_of(fault).is_covered_by(with_hits)
        ]

    async def _unplanned_failovers(self, _request: dict[str, Any]) -> list[str]:
        """Describe the failovers since the mark that no fault caused."""
        await self._target.settle()
        return self._failovers.since(self._since_us)

    async def _short_faults(self, _request: dict[str, Any]) -> list[str]:
        """Describe the faults since the mark that are shorter than stated if the test ends now."""
        end_ms = time.time_ns() // 1_000_000
        faults = [
            entry for entry in self._supervisor.faults.history[self._faults_before_mark :] if entry.request.for_ms
        ]
        if not faults:
            return []
        await asyncio.wait([self._load()])
        from fencepost.testing import short_faults

        return list(short_faults.on_processes(faults, end_ms))

    async def _count_warnings(self, _request: dict[str, Any]) -> list[str]:
        """Describe the counts that have passed since the mark, and that a waiting send could still change."""
        if self._undecided_counts.warnings():
            await self._target.settle()  # the send's outcome may be on its way
        return self._undecided_counts.warnings()

    async def _crashes(self, _request: dict[str, Any]) -> list[str]:
        """Describe the crashes of nodes since the mark."""
        return [f"{end.name} has crashed: {end.description}" for end in self._target.crashes_since(self._since_us)]

    async def _report(self, request: dict[str, Any]) -> str:
        vocabulary = await self._vocabulary()
        return await self._checks.report(vocabulary, self._start(), request.get("failure", ""))

    async def _metrics(self, request: dict[str, Any]) -> str:
        await self._target.settle()
        return prometheus_text(self.state, self._target.now_us(), request.get("node"))

    async def _account(self, request: dict[str, Any]) -> str:
        """Return the faults, events and log lines since the mark or for the last `last_s`, and the current state.

        Since the mark, the account of the worst harm comes first, unless `explains_harm` is false.
        """
        last_s = request.get("last_s")
        since_us = self._since_us if last_s is None else self._target.now_us() - int(last_s * US_PER_SECOND)
        await self._target.settle()
        lines = self._timeline.lines(since_us)
        await asyncio.wait([self._load()])
        explains_harm = last_s is None and request.get("explains_harm", True)
        account = await self._checks.account_lines(self._start()) if explains_harm else []
        state = [f"  {line}" for line in self._partition_lines(" ".join(lines))]
        logs = section("Node logs", await asyncio.to_thread(self._log_entries), since_us)
        state = ["Partitions now:", *state] if state else []
        return "\n".join([*self._failovers.since(self._since_us), *account, *lines, *logs, *state])

    def _partition_lines(self, about: str) -> list[str]:
        """Describe the partitions that a text mentions, and those that are offline or under-replicated."""
        lines, internal = [], 0
        for partition in sorted(self.state.partitions):
            leader, isr = self.state.leader(partition), self.state.isr(partition)
            is_degraded = leader is None or len(isr) < len(self.state.replicas(partition))
            if str(partition) in about or (is_degraded and not is_internal_topic(partition.topic)):
                lines.append(f"{partition}: leader {leader or 'none'}, ISR {','.join(isr) or 'none'}")
            else:
                internal += is_degraded
        return [*lines, f"internal partitions that are offline or under-replicated: {internal}"] if internal else lines

    def _reuse_lines(self, about: str) -> list[str]:
        """Name the partitions that a text mentions, and whose offsets include the records of earlier tests."""
        at_mark = self._log.mark.state()
        return [
            f"{key} was at offset {partition.committed.end} when this test began; `sent` and `acked` start at 0"
            for key, partition in (at_mark.partitions.items() if at_mark else ())
            if partition.committed.end and f"({key})" in about
        ]

    def _log_entries(self) -> list[TimelineEntry]:
        """Return each node's last log lines. A line without a timestamp takes that of the previous line."""
        began_s = time.time() - self._target.now_us() / US_PER_SECOND
        entries = []
        for name in self._target.node_names:
            time_us = -1
            own = []
            for line in _tail(self._target.directory(name) / LOG_FILE):
                match = _LOG_LINE.match(line)
                if match is not None:
                    time_us = int((datetime.fromisoformat(match[1]).timestamp() - began_s) * US_PER_SECOND)
                if "__consumer_offsets-" not in line and "__transaction_state-" not in line:
                    own.append(TimelineEntry(time_us, f"{name} logs: {line if match is None else line[match.end() :]}"))
            entries += own[-_LOG_LINES_MAX:]
        return sorted(entries, key=lambda entry: entry.time_us)


def _value_text(value: object) -> str:
    if isinstance(value, tuple | frozenset):
        return ",".join(sorted(value)) or "none"
    return "none" if value is None else str(value)


def _tail(path: Path) -> list[str]:
    try:
        with path.open("rb") as file:
            file.seek(max(0, path.stat().st_size - _LOG_BYTES_READ_MAX))
            return file.read().decode(errors="replace").splitlines()
    except FileNotFoundError:
        return []
