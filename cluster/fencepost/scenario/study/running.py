"""Runs a study. Simulations use all cores or a scheduler, and real clusters run one at a time."""

from __future__ import annotations

from collections.abc import Callable, Generator, Iterable, Iterator, Sequence
from contextlib import ExitStack
from dataclasses import dataclass
from functools import partial
from itertools import count
from typing import Generic, NamedTuple, TypeVar

from fencepost.analysis.verdicts import FAIL
from fencepost.lab.errors import USAGE
from fencepost.scenario.errors import ScenarioError
from fencepost.scenario.language.document import Document
from fencepost.scenario.language.planning.plan import Plan
from fencepost.scenario.language.planning.planner import make_plan
from fencepost.scenario.run.backends.launch import run_in_simulation
from fencepost.scenario.run.backends.trial import Crash
from fencepost.scenario.run.phases.runner import Run
from fencepost.scenario.study.combinations import Combination
from fencepost.scenario.study.outcome import CRASHED, Outcome
from fencepost.scenario.study.pools.choice import Pool, open_pool
from fencepost.scenario.study.pools.process_pool import worker_count
from fencepost.scenario.study.ranges.missing_check import missing_check_problem
from fencepost.scenario.study.ranges.rounds import Searches
from fencepost.scenario.study.study import Study

_Kept = TypeVar("_Kept")
_Runs = Iterable[tuple[Combination, int]]


class Job(NamedTuple):
    """One run. `replay` is the command that repeats it."""

    combination: Combination
    seed: int
    replay: str = ""
    is_in_worker: bool = False


Launch = Callable[[Plan, Job], tuple[Run, _Kept]]
"""Runs a plan, and returns what its caller keeps besides the outcome. Both must be picklable, unless they stay here."""


@dataclass(frozen=True, slots=True)
class Done(Generic[_Kept]):
    """A finished run. After a crash, nothing is `kept`."""

    outcome: Outcome
    kept: _Kept | None = None
    rejection: Exception | None = None
    """The error, if the run found a mistake in the scenario."""


def simulate(plan: Plan, job: Job) -> tuple[Run, None]:
    """Launch a run of which only the outcome is needed."""
    return run_in_simulation(plan, job.seed, job.replay, is_hashing=False, narrated=[FAIL.run]), None


@dataclass(frozen=True)
class Workers:
    """Where simulations run: in at most `jobs` processes, or on the workers of a Dask `scheduler`."""

    jobs: int | None = None
    scheduler: str = ""
    may_run_here: bool = False
    """Whether the caller's process stands in for a single worker."""


def run_study(
    study: Study,
    launch: Launch[_Kept],
    workers: Workers,
    *,
    only: Sequence[tuple[Combination, int]] | None = None,
    measures_latency: bool = True,
) -> Generator[Done[_Kept], None, None]:
    """Yield the runs of a study in order, or `only` some of them.

    A crashed simulation is an outcome, so that the others continue. A single run raises its error, and so does a real
    cluster. A mistake that a run finds in the scenario is raised too, except in a sweep, where a value may cause it.
    """
    worker_total = worker_count(study.run_count if only is None else len(only), workers.jobs)
    is_alone = worker_total == 1 and workers.may_run_here and not workers.scheduler
    measure = partial(_measured, launch, measures_latency=measures_latency)
    with ExitStack() as stack:
        if not study.is_simulated or study.is_single_run:
            run_round = partial(_run_here, study, measure)
        elif is_alone:
            run_round = partial(_run_here, study, partial(_attempt, measure))
        else:
            stack.push(pool := open_pool(worker_total, workers.scheduler))
            run_round = partial(_run_on, pool, study, measure)
        for done in run_rounds(study, run_round) if only is None else run_round(only):
            if done.rejection is not None and not study.is_sweep:
                raise done.rejection
            yield done


def run_rounds(study: Study, run_round: Callable[[_Runs], Iterable[Done[_Kept]]]) -> Iterator[Done[_Kept]]:
    """Run a list of values in one round, and a range in as many as its searches need. Raises ScenarioError."""
    if study.span is None:
        yield from run_round(study.runs())
        return
    if study.unchecked:
        samples = [done.outcome.figures for done in run_round((each, study.seeds[0]) for each in study.unchecked)]
        plans = list(map(study.plan_of, study.unchecked))
        raise ScenarioError([missing_check_problem(plans[0].variant, samples, plans)])
    searches = Searches(study)
    while searches.pending:
        for done in run_round(list(searches.pending)):
            yield done
            searches.add(done.outcome)


_Measure = Callable[[Plan, Job], Done[_Kept]]


def _measured(launch: Launch[_Kept], plan: Plan, job: Job, *, measures_latency: bool) -> Done[_Kept]:
    run, kept = launch(plan, job)
    return Done(Outcome.of(job.combination, run.result, run.trace if measures_latency else None), kept)


def _attempt(measure: _Measure[_Kept], plan: Plan, job: Job) -> Done[_Kept]:
    try:
        return measure(plan, job)
    except Exception as error:  # noqa: BLE001 - the answer reports it
        crash = Crash(error)
        outcome = Outcome(job.combination, job.seed, CRASHED, error=crash.text, error_code=crash.exit_code)
        return Done(outcome, rejection=error if crash.exit_code == USAGE else None)


def _run_here(study: Study, measure: _Measure[_Kept], runs: _Runs) -> Iterator[Done[_Kept]]:
    for combination, seed in runs:
        yield measure(study.plan_of(combination), Job(combination, seed, study.replay_of(combination, seed)))


def _run_on(pool: Pool, study: Study, measure: _Measure[_Kept], runs: _Runs) -> Iterator[Done[_Kept]]:
    """After Ctrl-C or the loss of the workers, also yield the runs that had finished ahead of their turn."""
    jobs = (Job(*run, study.replay_of(*run), is_in_worker=True) for run in runs)
    numbered: Iterable[tuple[int, Job]] = zip(count(), jobs, strict=False)
    if len(study.seeds) == 1:
        numbered = _longest_first(study, list(numbered))
    calls = ((number, measure, study.document, job) for number, job in numbered)
    waiting: dict[int, Done[_Kept]] = {}
    turn = 0
    try:
        for number, done in pool.map_unordered(_run_in_worker, calls):
            waiting[number] = done
            while turn in waiting:
                yield waiting.pop(turn)
                turn += 1
    except (KeyboardInterrupt, Exception):
        yield from (waiting[number] for number in sorted(waiting))
        raise


def _longest_first(study: Study, numbered: Sequence[tuple[int, Job]]) -> list[tuple[int, Job]]:
    """If the longest run started last, it would run alone."""
    durations_us = dict(zip(study.combinations, study.durations_us, strict=True))
    longest = max(numbered, key=lambda pair: durations_us[pair[1].combination])
    return [longest, *(pair for pair in numbered if pair is not longest)]


def _run_in_worker(number: int, measure: _Measure[_Kept], document: Document, job: Job) -> tuple[int, Done[_Kept]]:
    plan = make_plan(document, job.combination.variant, job.combination.overrides)
    return number, _attempt(measure, plan, job)
