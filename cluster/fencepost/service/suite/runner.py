"""Run the baseline, and then the other schedules on several clusters at once."""

from __future__ import annotations

import glob
import math
import time
import traceback
from collections.abc import Generator, Iterator, Sequence
from concurrent.futures import FIRST_COMPLETED, Future, wait
from dataclasses import replace
from pathlib import Path
from typing import Protocol

from fencepost.lab.errors import LabError
from fencepost.lab.output_files import remove_own
from fencepost.runtime.worker import Worker
from fencepost.scenario.language.planning.planner import make_plan
from fencepost.scenario.language.programs.program import Verify
from fencepost.service.recording.recording_file import recording_path
from fencepost.service.result import Profile, ServiceResult, counted
from fencepost.service.running.programs import program_files
from fencepost.service.suite.estimate import suite_duration_s
from fencepost.service.suite.pages import CLUSTER_PAGE, PAGE
from fencepost.service.suite.parallelism import choose_jobs, parallel_reason
from fencepost.service.suite.quick import quick_names
from fencepost.service.suite.report import REPORT_FILES, ScheduleOutcome
from fencepost.service.suite.schedules import AGAIN, CONTROL, SERVICE, FaultSchedule, ServiceUnderTest
from fencepost.service.suite.worker import run_schedule, schedule_folder
from fencepost.service.verdict.like_baseline.repeats import with_confirmed_aggregates

_STAGGER_S = 1.0  # a new worker's start is the CPU-intensive part


class SuiteProgress(Protocol):
    """Receives progress updates while schedules run."""

    def note(self, text: str) -> None:
        """Show a message."""

    def running(self, names: Sequence[str]) -> None:
        """Show which schedules are running. Called about once a second."""


def topics_without_output(service: ServiceUnderTest, profile: Profile) -> list[str]:
    """Return the input topics whose records all count as filtered."""
    topics = Verify.model_validate(service.client["verify"]).input_topics
    yields = profile.yields * len(topics)
    return [topic for position, topic in enumerate(topics) if not any(yields[position :: len(topics)])]


def suite_patterns(service: ServiceUnderTest, directory: Path, schedules: Sequence[FaultSchedule]) -> list[str]:
    """Return the files that a test would replace or delete in its directory, for `require_folder`."""
    plans = {schedule.name: make_plan(schedule.bind(service)) for schedule in schedules}
    plans |= dict.fromkeys((AGAIN, CONTROL), plans[schedules[0].name])
    patterns = list(REPORT_FILES)
    for name, plan in plans.items():
        own = [PAGE, *schedule_folder(directory / name).patterns([plan]), *program_files([SERVICE])]
        patterns += [f"{glob.escape(name)}/{pattern}" for pattern in own]
    return patterns


class SuiteRunner:
    """Runs schedules against one service, and saves each run in a subdirectory."""

    def __init__(self, service: ServiceUnderTest, directory: Path, progress: SuiteProgress) -> None:
        self._service = service
        self._directory = directory
        self._progress = progress
        self._idle: list[Worker] = []  # a new worker takes longer to import its code than a cluster takes to start
        self._seed = int(time.time())  # new record IDs in each run, for services that remember the ones they have seen

    def run(
        self, schedules: Sequence[FaultSchedule], jobs: int | None = None
    ) -> Generator[ScheduleOutcome, None, None]:
        """Yield outcomes as they complete. Raises LabError if the first schedule, the baseline, cannot run."""
        # An earlier test may have used this directory, and a schedule that is skipped now would keep its recording.
        for name in (AGAIN, CONTROL, *(schedule.name for schedule in schedules)):
            remove_own(self._directory / name, [recording_path(Path(), SERVICE).name, PAGE, CLUSTER_PAGE])
        try:
            yield from self._run_suite(schedules, jobs)
        finally:
            _close(self._idle)

    def _run_suite(self, schedules: Sequence[FaultSchedule], jobs: int | None) -> Iterator[ScheduleOutcome]:
        (baseline,) = self._run_all(schedules[:1], None, 1)
        baseline = self._confirm_aggregates(schedules[0], baseline, jobs)
        yield baseline
        profile, applicable = baseline.result.profile, []
        # The schedules place each replica. A partition that the service adds could land on a broker that they stall.
        self._service = replace(self._service, topics={**self._service.topics, **profile.grown_topics})
        is_stalled = any(finding.kind == "stall" for finding in baseline.result.findings)
        blocker = "the baseline did not complete" if baseline.result.inconclusive or is_stalled else ""
        is_proposed = not Verify.model_validate(self._service.client["verify"]).contract.is_complete and not blocker
        if baseline.result.filtered and is_proposed:
            share = f"{baseline.result.filtered} of {baseline.result.inputs}"
            self._progress.note(
                f"{share} inputs had no output and count as filtered. If that is wrong, use --no-filter."
            )
        if ignored := ", ".join(topics_without_output(self._service, profile)):
            self._progress.note(f"No ID from {ignored} reached the output, so a loss there shows only through a join.")
        if is_proposed and (most := max(profile.yields)) > 1:
            self._progress.note(f"Up to {most} outputs per input count as normal. If that is wrong, use --no-filter.")
        if profile.aggregates is not None and not blocker:
            self._progress.note(f"Each schedule gets the same {profile.aggregates.inputs} inputs.")
        if profile.unused_outputs and not blocker:
            unused = ", ".join(profile.unused_outputs)
            self._progress.note(f"No input of the baseline led to output in {unused}.")
        for schedule in schedules[1:]:
            if reason := blocker or schedule.skip_reason(self._service, profile):
                yield ScheduleOutcome(schedule.name, schedule.description, ServiceResult(skipped=reason))
            else:
                applicable.append(schedule)
        possible, reason = choose_jobs(self._service, profile)
        if reason and jobs is None and len(applicable) > 1:
            self._progress.note(f"Schedules run one at a time, because {reason}.")
        elif jobs is None and min(possible, len(applicable)) > 1:
            self._progress.note(f"Schedules run in parallel, because {parallel_reason(self._service)}.")
        jobs = jobs or possible
        if jobs > 1:  # a long schedule that starts last would run alone, and more steps usually take longer
            applicable.sort(key=lambda schedule: -len(schedule.document.get("steps", ())))
        quick = quick_names(applicable, self._service.client["verify"])
        applicable.sort(key=lambda schedule: schedule.name not in quick)
        if len(applicable) > 1:
            scenarios = [schedule.bind(self._service, profile) for schedule in applicable]
            duration = counted(math.ceil(suite_duration_s(scenarios, baseline.result, jobs) / 60), "minute")
            self._progress.note(f"Estimated time for the other {len(applicable)} schedules: about {duration}.")
        yield from self._run_all(applicable, profile, jobs)

    def _confirm_aggregates(
        self, schedule: FaultSchedule, baseline: ScheduleOutcome, jobs: int | None
    ) -> ScheduleOutcome:
        """Check that the baseline's final values can be reproduced, and that they would show a loss."""
        result, profile = baseline.result, baseline.result.profile
        if profile.aggregates is None or result.status not in ("pass", "warn"):
            return baseline
        self._progress.note("Some output carries no ID. Repeating the baseline to compare final values.")
        repeats = [replace(schedule, name=AGAIN)]
        if self._service.client["verify"].get("compare") != "values":
            repeats.append(replace(schedule, name=CONTROL, omits_input=True))
        jobs = jobs or choose_jobs(self._service, profile)[0]
        results_by_name = {outcome.name: outcome.result for outcome in self._run_all(repeats, profile, jobs)}
        stated = Verify.model_validate(self._service.client["verify"]).contract
        result, note = with_confirmed_aggregates(
            result, [results_by_name[schedule.name] for schedule in repeats], stated
        )
        if note:
            self._progress.note(note)
        return replace(baseline, result=result)

    def _run_all(
        self, schedules: Sequence[FaultSchedule], profile: Profile | None, jobs: int
    ) -> Iterator[ScheduleOutcome]:
        waiting = list(schedules)
        running: dict[Future[ServiceResult], tuple[Worker, FaultSchedule]] = {}
        try:
            while waiting or running:
                if waiting and len(running) < jobs:
                    schedule = waiting.pop(0)
                    self._seed += 1
                    document, directory = schedule.bind(self._service, profile), self._directory / schedule.name
                    worker = self._idle.pop() if self._idle else Worker()
                    cluster = self._service.port, self._service.kafka
                    future = worker.submit(run_schedule, document, self._seed, directory, *cluster)
                    running[future] = worker, schedule
                    if self._idle:
                        continue
                self._progress.running([schedule.name for _, schedule in running.values()])
                done, _ = wait(running, _STAGGER_S, FIRST_COMPLETED)
                for future in [future for future in running if future in done]:
                    worker, schedule = running.pop(future)
                    if future.exception() is None:
                        self._idle.append(worker)
                    else:
                        worker.close()
                    try:
                        result = _result(future)
                    except LabError as error:
                        if profile is None:
                            raise
                        result = ServiceResult(inconclusive=f"could not run: {error.cause}")
                    yield ScheduleOutcome(schedule.name, schedule.description, result)
        finally:
            _close([worker for worker, _ in running.values()])


def _close(workers: Sequence[Worker]) -> None:
    for worker in workers:
        worker.interrupt()
    for worker in workers:
        worker.close()


def _result(future: Future[ServiceResult]) -> ServiceResult:
    """Return a schedule's result. A crash becomes a LabError, so that it does not end the other schedules."""
    try:
        return future.result()
    except LabError:
        raise
    except Exception as error:
        traceback.print_exception(error)
        raise LabError("The process that ran the schedule crashed.", "This is a bug in Fencepost.") from error
