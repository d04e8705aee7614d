"""Runs a simulated test with one seed, and turns any failure into one exception.

The test runs as a scenario without workloads: after it, all faults are healed, every record is read back, and the
checks are evaluated. This also happens after a failure, so that the report can explain lost records.
"""

from __future__ import annotations

import asyncio
from collections.abc import Callable, Coroutine
from dataclasses import replace
from functools import partial
from pathlib import Path
from traceback import format_exception
from types import TracebackType
from typing import Any

from fencepost.analysis.cluster.state import ClusterState
from fencepost.analysis.report import terminal_text
from fencepost.analysis.report.account_text import harm_lines
from fencepost.base.trace.event import TraceEvent
from fencepost.base.units import US_PER_SECOND
from fencepost.lab.faults.parsing import duration_us
from fencepost.lab.output_files import write_page
from fencepost.runtime.sim import SimTimeExhausted
from fencepost.runtime.sim.patches import current_loop, patched, remove_stale_patches
from fencepost.scenario import Document, Lab, Run, run_story
from fencepost.scenario.run.checks.evaluation import evaluate_trace
from fencepost.testing import short_faults
from fencepost.testing.background_tasks import BackgroundTasks
from fencepost.testing.expectations import (
    CheckFailed,
    GoalKeys,
    Inconclusive,
    note_extents,
    verdict_error,
)
from fencepost.testing.feeding.feeds import Feeds
from fencepost.testing.goals.in_simulation import commit_order_warnings
from fencepost.testing.html_report import render_report, with_failure
from fencepost.testing.processes.held_records import HeldRecords
from fencepost.testing.processes.localhost import route_localhost
from fencepost.testing.processes.supervisor import ClientSupervisor
from fencepost.testing.random_faults.argument import FaultChoice
from fencepost.testing.random_faults.player import FaultPlayer
from fencepost.testing.sim import APPLICATION, Sim
from fencepost.testing.simulated_histories import SimulatedHistories
from fencepost.testing.simulation_guards import application_guards
from fencepost.testing.timeline import NotableEvents
from fencepost.testing.work.tracker import WorkTracker

Test = Callable[[Sim], Coroutine[Any, Any, None]]

_SENDS_WAIT_S = 130  # just over the default delivery.timeout.ms
_CRASHES_SHOWN_MAX = 3


class SimulatedRun:
    """One seed of one test. Once it has run, `headline` has the seed and the faults, and `events` the cluster's."""

    def __init__(self, test: Test, document: Document, seed: int, faults: FaultChoice | None = None) -> None:
        self._test = test
        self._histories = SimulatedHistories(self._emit)
        self._work = WorkTracker(self._histories.options)
        self._winding_down = asyncio.Lock()
        self.faults = None if faults is None else FaultPlayer(faults, seed, self._histories.options, self._work)
        self.headline = self.events = ""
        self.verdict_error: AssertionError | None = None
        """The error of a test whose only failure is the run's verdict. Its message begins with the summary."""
        self._document = document
        self._seed = seed
        self._tasks = BackgroundTasks()
        self._crashes: list[tuple[str, BaseException]] = []
        self._timeline = NotableEvents(str)
        self._began_us = 0
        self._lab: Lab | None = None
        self._error: BaseException | None = None
        self._sim: Sim | None = None
        self._run: Run | None = None
        self._held = HeldRecords()
        self._supervisor: ClientSupervisor | None = None

    def execute(self) -> BaseException | None:
        """Run the test and return the exception that fails it, or None if it passes."""
        remove_stale_patches()
        try:
            with (
                application_guards(),
                patched(self._histories.patches()),
                patched(self._held.patches()),
                patched(self._work.patches()),
                patched(self.faults.patches() if self.faults else ()),
            ):
                self._run = run_story(self._document, self._story, seed=self._seed)
        except KeyboardInterrupt:
            raise
        except BaseException as error:  # noqa: BLE001  # returned; pytest's outcomes are not Exceptions
            self._end_test(self._timeout(error) if isinstance(error, SimTimeExhausted) else error)
        finally:
            if self._supervisor is not None:
                self._supervisor.namespaces.switch()
        return self._failure()

    @property
    def summary(self) -> str:
        """The seed, the faults and the cluster's events."""
        return "\n".join(filter(None, (self.headline, self.events)))

    @property
    def player(self) -> FaultPlayer:
        """The faults of a run that is known to have `faults=`."""
        assert self.faults is not None
        return self.faults

    @property
    def warnings(self) -> list[str]:
        """What to warn about if the run has passed."""
        if self._sim is None or self._lab is None:
            return []
        remarks = [remark for remark in self._run.result.run_remarks if remark.limits_the_pass] if self._run else []
        return [
            *self._work.warnings(),
            *commit_order_warnings(self._lab, self._began_us, self._sim.verified_groups),
            *short_faults.in_simulation((remark.duration for remark in remarks if remark.duration), self._sim.injected),
            *(remark.text for remark in remarks if not remark.duration),
        ]

    def memory_doubt(self) -> Inconclusive | None:
        """Return why the run, which has passed, can rest on memory that a kill would erase. None if it cannot."""
        assert self._supervisor is not None
        assert self._sim is not None
        assert self._run is not None
        invariants = {check.statement for check in self._run.result.checks if check.outcome == "holds"}
        reliances = self._supervisor.activity.reliances(invariants, self._sim.checked, self._test)
        if not reliances:
            return None
        doubt = Inconclusive(reliances[0].message())
        doubt.add_note(self.headline)
        return doubt

    @property
    def has_checks(self) -> bool:
        """Whether the test has called `sim.check`."""
        return self._sim is not None and bool(self._sim.checked)

    @property
    def has_violated_check(self) -> bool:
        """Whether an invariant or a `sim.check` was violated."""
        return self._run is not None and self._run.result.verdict == "different"

    @property
    def has_only_missed_violations(self) -> bool:
        """Whether some checks had an unexpected outcome, and each of those expected `violated`."""
        checks = self._run.result.checks if self._run else ()
        return {check.expected for check in checks if not check.is_as_expected} == {"violated"}

    @property
    def lacks_only_evidence(self) -> bool:
        """Whether the test raised nothing, and each check with an unexpected outcome had too little to examine."""
        checks = self._run.result.checks if self._run and self._exception() is None else ()
        return {check.lacks_evidence for check in checks if not check.is_as_expected} == {True}

    @property
    def has_crashes(self) -> bool:
        """Whether a client, a task or a callback has raised an exception that nothing handled."""
        return bool(self._crashes)

    @property
    def fatal_errors(self) -> list[BaseException]:
        """The exceptions that ended a process of `sim.client` for good."""
        return self._supervisor.fatal_errors if self._supervisor else []

    def feeders_of_repeated_input(self) -> frozenset[str]:
        """Return the machines that fed the application, if `verify` ended the test because faults repeated an input."""
        goal = self._sim.goal_with_repeated_input if self._sim else None
        is_only_failure = isinstance(self._error, Inconclusive) and not self._crashes and not self.has_violated_check
        if goal is None or not is_only_failure or self.faults is None or not self.faults.has_fired:
            return frozenset()
        return self.faults.feeders(goal.input, goal.group)

    def write_requested_reports(self) -> None:
        """Write the reports that the test asked for with `sim.report`."""
        for path in self._sim.report_paths if self._sim else ():
            self.report(path)

    def report(self, path: Path) -> Path | None:
        """Write the HTML report. There is none if the cluster did not start."""
        if self._lab is None:
            return None
        run = self._run or self._aborted_run(self._lab)
        if (error := self._exception()) is not None:
            run = with_failure(run, f"{type(error).__name__}: {error}")
        write_page(path, render_report(self._document, run))
        return path

    def _aborted_run(self, lab: Lab) -> Run:
        """Evaluate the partial trace of an aborted run, as for a running cluster."""
        name = self._document["name"]
        result = evaluate_trace(lab.target.spec, lab.trace, (), since_us=self._began_us, name=name, backend="sim")
        return Run(replace(result, seed=self._seed, replay=f"seed {self._seed}"), lab.trace)

    def _emit(self, node: str, event: TraceEvent) -> None:
        assert self._lab is not None, "only the test creates recorded clients"
        self._lab.target.emit(node, event)

    def _exception(self) -> BaseException | None:
        return self._error if self._error is not None else next((crash for _, crash in self._crashes), None)

    async def _story(self, lab: Lab) -> None:
        loop = current_loop()
        assert loop is not None
        loop.fails_on_escape = True
        self._tasks.watch(loop)
        timeline = self._timeline = NotableEvents(ClusterState(lab.target.node_ids).name)
        lab.target.subscribe(timeline.on_event)
        self._lab, self._began_us = lab, lab.target.now_us()
        feeds = Feeds(lab, self._work, self._seed, has_faults=self.faults is not None)
        self._supervisor = ClientSupervisor(lab, self._held)
        if self.faults is not None:
            self.faults.start(lab, feeds, self._supervisor)
        self._work.start(lab)  # after the faults, which number a commit before a kill is aimed at it
        route_localhost(loop, lab.target)
        restore = self.faults.schedule.restore_brokers if self.faults else None
        sim = self._sim = Sim(
            lab, self._seed, partial(self._wind_down, feeds), self._supervisor, feeds, restore_brokers=restore
        )
        outcome: BaseException | None = AssertionError("The test did not finish.")

        async def main() -> None:
            nonlocal outcome
            try:
                await self._test(sim)
                await asyncio.sleep(0)  # let newly created tasks start
                await _await_undecided_counts(sim)
                outcome = sim.unawaited.take_error()
            except (KeyboardInterrupt, GeneratorExit):
                raise
            except BaseException as error:  # noqa: BLE001  # raised once the run has been evaluated
                outcome = error

        await lab.client(APPLICATION, main, controllable=False)
        await asyncio.sleep(0)  # a task may have crashed in the test's last step
        if unsent := feeds.close():
            if outcome is None:
                outcome = Inconclusive(unsent)
            elif not isinstance(outcome, Inconclusive):
                outcome.add_note(unsent)
        self._end_test(outcome)
        if self.faults is not None:
            await self.faults.stop()

    async def _wind_down(self, feeds: Feeds, goal: GoalKeys | None, limit: str) -> None:
        """Let the traffic and the faults end, and then send the last input."""
        self._work.allow_commit_wait(duration_us(limit, "timeout") / US_PER_SECOND)
        async with self._winding_down:  # a test may verify several goals at once
            if self.faults is not None:
                self.faults.expect(goal)
            await feeds.await_traffic()
            if self.faults is not None:
                await self.faults.finish()
            await feeds.finish()
            if self.faults is not None and self.faults.playback is not None:
                await self.faults.playback.await_input_taken()

    def _end_test(self, error: BaseException | None) -> None:
        """Record the test's error, crashes and timeline before healing changes them."""
        if self._error is None:
            self._error = error
        elif error is not None and error is not self._error:
            self._error.add_note(f"The run was then aborted: {error!r}")
        if not self.headline:
            if supervisor := self._supervisor:
                self._crashes = [*self._tasks.crashes(supervisor.handled_crashes), *supervisor.unhandled_crashes]
            heading = f"seed {self._seed} (replay it with FENCEPOST_SEED={self._seed}); times are virtual"
            self.headline = "\n".join([heading, *self._timeline.fault_lines(self._began_us)])
            self.events = "\n".join(self._timeline.event_lines(self._began_us))

    def _timeout(self, error: SimTimeExhausted) -> TimeoutError:
        waits = error.waits.get(APPLICATION, error)
        cause = f"the test did not end in {self._document['duration']} of virtual time"
        return TimeoutError(f"seed {self._seed}: {cause}. It waits here:\n{waits}")

    def _failure(self) -> BaseException | None:
        result = self._run.result if self._run else None
        error = self._exception()
        if error is None:
            assert result is not None
            fields = result.to_json()
            note_extents(fields)
            self.verdict_error = verdict_error(fields, f"{self.summary}\n\n{terminal_text(result)}")
            return self.verdict_error
        error.add_note(self.summary)
        for what, crash in self._crashes[:_CRASHES_SHOWN_MAX]:
            details = "" if crash is error else "".join(["\n", *format_exception(crash)]).rstrip()
            error.add_note(f"The {what} crashed with {type(crash).__name__}, and nothing handled it.{details}")
        for note in self._supervisor.crash_notes() if self._supervisor else ():
            error.add_note(note)
        for note in self.faults.notes() if self.faults else ():
            error.add_note(note)
        has_own_report = isinstance(error, CheckFailed | Inconclusive) and "findings" in error.result
        has_harm = result is not None and (result.verdict == "different" or result.lost or result.duplicates)
        if result is not None and has_harm and not has_own_report:
            error.add_note(f"What the brokers observed:\n{terminal_text(result)}")
        elif result is not None and not has_own_report and (lines := harm_lines(result.accounts)):
            error.add_note("\n".join(lines))
        return error.with_traceback(_from_application(error.__traceback__))


def _from_application(trace: TracebackType | None) -> TracebackType | None:
    """Drop the simulator's frames from the start of a traceback, unless it has no others."""
    first = trace
    while first is not None and first.tb_frame.f_globals.get("__name__", "").startswith(("fencepost.", "asyncio.")):
        first = first.tb_next
    return first or trace


async def _await_undecided_counts(sim: Sim) -> None:
    """Wait for the sends that could change a checked count. Raises Inconclusive unless they succeed."""
    for _ in range(_SENDS_WAIT_S):
        if not sim.undecided_counts.warnings():
            return
        await asyncio.sleep(1)
    raise Inconclusive("\n".join(sim.undecided_counts.warnings()))
