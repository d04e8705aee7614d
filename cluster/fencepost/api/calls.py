"""Runs scenarios for a Python caller.

The work is done in a child process. A simulation replaces the clock and needs its own event loop, so it cannot share
a process with a notebook's loop and threads.
"""

from __future__ import annotations

import json
import warnings
from collections.abc import Callable, Iterable, Mapping, Sequence
from functools import partial
from os import PathLike
from pathlib import Path
from typing import Any, NamedTuple, TypeAlias

from fencepost.analysis.report.figures.measurement import figures_of
from fencepost.api.results import FailureRuns, ScenarioRun, Sweep, Tuning
from fencepost.lab.errors import LabError
from fencepost.lab.faults.parsing import duration_us
from fencepost.runtime.worker import Worker, report_progress
from fencepost.scenario.errors import ScenarioError
from fencepost.scenario.language.document import Document, read_document
from fencepost.scenario.language.keys.failures import FAILURES, KINDS
from fencepost.scenario.language.planning.plan import Plan
from fencepost.scenario.language.planning.planner import make_plan, with_failures
from fencepost.scenario.language.planning.standard_failures import SEEDS
from fencepost.scenario.language.project_file import located, read_scenario
from fencepost.scenario.language.setting_names import full_paths
from fencepost.scenario.library import scenario_file
from fencepost.scenario.run.backends.launch import World, replay_command, require_backend, run_in
from fencepost.scenario.run.output.records import records_of
from fencepost.scenario.study.combinations import Combination, StatedSweep, SweepPlan, plan_sweep, stated_sweep
from fencepost.scenario.study.failure_cases import ChosenFailures, choose_failures
from fencepost.scenario.study.failure_results import FailureResults
from fencepost.scenario.study.pools.choice import open_pool
from fencepost.scenario.study.pools.process_pool import worker_count
from fencepost.scenario.study.ranges.rounds import simulate_all
from fencepost.scenario.study.ranges.values import is_range
from fencepost.scenario.study.results import SweepResults
from fencepost.scenario.study.variations import value_text, variations_of
from fencepost.scenario.tune.problem import Problem
from fencepost.scenario.tune.result import TuneResult
from fencepost.scenario.tune.running import Progress, run_search
from fencepost.scenario.tune.search import Finding

Source: TypeAlias = str | PathLike[str] | Mapping[str, Any]


def run(
    scenario: Source,
    *,
    variant: str | None = None,
    seed: int | None = None,
    settings: Mapping[str, object] | None = None,
    on: World = "sim",
) -> ScenarioRun:
    """Run a scenario, given as a bundled name, a file or a mapping. A failed check is a verdict, and raises nothing.

    Without a `variant`, a scenario with `failures` runs them all, and the result is a `FailureRuns`.

    `settings` overrides values by path or short name, as in `{"acks": 1}`. Raises ScenarioError for an invalid
    scenario, and LabError if the file cannot be read or the cluster cannot start.
    """
    file, document = _load(scenario)
    plan, overrides = _planned(document, variant, settings or {})
    if (failures := choose_failures(document, variant, overrides, [on])) is not None:
        first = plan.scenario.seed if seed is None else int(seed)
        with Worker() as worker:
            return _run_failures(worker, _Job(file, document, overrides, on), failures, first)
    require_backend(plan, on)
    combination, seed = Combination(variant, (), overrides), plan.scenario.seed if seed is None else int(seed)
    with Worker() as worker:
        return worker.submit(_run, document, combination, seed, on, _replay(file, on, combination, seed)).result()


def sweep(
    scenario: Source,
    vary: Mapping[str, Iterable[object]] | None = None,
    *,
    seeds: int | None = None,
    variant: str | None = None,
    seed: int | None = None,
    settings: Mapping[str, object] | None = None,
    jobs: int | None = None,
    scheduler: str = "",
) -> Sweep:
    """Simulate every combination of the values in `vary`, or the scenario's own sweep, on `seeds` seeds from `seed` on.

    One setting may have a range in place of a list, such as `"1s..60s"`.

    After an interrupt or the loss of a Dask `scheduler`, it warns and returns the finished runs, and the sweep does not
    pass. Raises as `run` does.
    """
    _require_positive(seeds=seeds, jobs=jobs)
    file, document = _load(scenario)
    plan, overrides = _planned(document, variant, settings or {})
    if vary is None and (plan.scenario.sweep or seeds is None):
        stated = stated_sweep(plan)
    else:
        stated = StatedSweep(variations_of(_as_lists(vary or {})))
    first = plan.scenario.seed if seed is None else seed
    variants: Sequence[str | None] = stated.variants if variant is None and stated.variants else [variant]
    failures = choose_failures(document, variant, overrides, ["sim"], stated.variations)
    if failures is not None and variants == [variant]:
        variants, seeds = [each.variant for each in failures.plans], seeds or max(stated.seeds, SEEDS)
    all_seeds = range(first, first + (seeds or stated.seeds))
    planned = plan_sweep(
        document,
        stated.variations,
        all_seeds,
        variants=variants,
        figures=stated.figures,
        overrides=overrides,
        backend="sim",
    )
    for warning in planned.warnings:
        warnings.warn(warning, stacklevel=2)
    results = SweepResults(planned, "sim", partial(_replay, file, "sim"))
    try:
        with Worker() as worker:
            worker.submit(_sweep, planned, jobs, scheduler, on_progress=results.add).result()
    except (KeyboardInterrupt, LabError) as error:
        if not results.run_count:
            raise
        cause = error.cause if isinstance(error, LabError) else "The sweep was interrupted."
        warnings.warn(f"{cause} Only {results.run_count} of {results.expected_count} runs finished.", stacklevel=2)
    return Sweep(results)


def tune(
    scenario: Source,
    vary: Mapping[str, Iterable[object]] | None = None,
    *,
    seeds: int | None = None,
    seed: int | None = None,
    settings: Mapping[str, object] | None = None,
    jobs: int | None = None,
    scheduler: str = "",
    time_limit: str | None = None,
) -> Tuning:
    """Find settings with which every variant passes, and confirm them on `seeds` seeds, by default 20.

    `vary` restricts the search to some settings, each with a list or a range such as `"6000..45000"`.
    After `time_limit`, such as `"2m"`, it returns the best so far.

    After an interrupt or the loss of a Dask `scheduler`, it warns and returns the best so far. Raises as `run` does.
    """
    _require_positive(seeds=seeds, jobs=jobs)
    time_limit_us = None if time_limit is None else duration_us(time_limit, "time_limit")
    search = partial(run_search, jobs=jobs, scheduler=scheduler, time_limit_us=time_limit_us)
    file, document = _load(scenario)
    overrides = tuple(f"{name}={value_text(value)}" for name, value in (settings or {}).items())
    problem = partial(Problem, document, variations_of(_as_lists(vary or {})), overrides, seed, seeds)
    results: list[TuneResult] = []
    try:
        with Worker() as worker:
            worker.submit(_tune, problem, search, str(file or ""), on_progress=results.append).result()
    except (KeyboardInterrupt, LabError) as error:
        if not results:
            raise
        warnings.warn(error.cause if isinstance(error, LabError) else "The search was interrupted.", stacklevel=2)
    return Tuning(results[-1])


def _require_positive(**numbers: int | None) -> None:
    for name, number in numbers.items():
        if number is not None and number < 1:
            raise ValueError(f"{name} must be at least 1, not {number}")


def _load(scenario: Source) -> tuple[Path | None, Document]:
    if isinstance(scenario, Mapping):
        return None, located(read_document(json.dumps(dict(scenario), ensure_ascii=False)), Path.cwd())
    return Path(scenario), read_scenario(scenario_file(Path(scenario)))


def _planned(document: Document, variant: str | None, settings: Mapping[str, object]) -> tuple[Plan, tuple[str, ...]]:
    """Return the plan, and the settings in the syntax of `--set`. The plan of a kind of failure is the baseline's."""
    if variant in KINDS and FAILURES in document and variant not in with_failures(document)["variants"]:
        variant = None
    as_written = make_plan(document, variant).document
    overrides = tuple(
        f"{path}={value_text(value)}" for name, value in settings.items() for path in full_paths(name, as_written)
    )
    plan = make_plan(document, variant, overrides)
    if plan.programs:
        raise ScenarioError(["a scenario with programs needs the command line: use fencepost run --allow-exec"])
    return plan, overrides


def _as_lists(vary: Mapping[str, Iterable[object]]) -> dict[str, list[object]]:
    lists: dict[str, list[object]] = {}
    for name, values in vary.items():
        if isinstance(values, str) and is_range(values):
            lists[name] = [values]
        elif isinstance(values, Iterable) and not isinstance(values, str):
            lists[name] = list(values)
        else:
            expected = "a list, such as [1, 'all'], or a range, such as '1s..60s'"
            raise TypeError(f"the values of {name!r} must be {expected}, not {values!r}")
    return lists


def _replay(file: Path | None, on: World, combination: Combination, seed: int) -> str:
    return "" if file is None else replay_command(file, on, seed, combination.variant, combination.overrides)


def _run(document: Document, combination: Combination, seed: int, on: World, replay: str) -> ScenarioRun:
    plan = make_plan(document, combination.variant, combination.overrides)
    done = run_in(on, plan, seed, replay)
    return ScenarioRun(done.result, figures_of(done.result, done.trace), list(records_of(done)))


class _Job(NamedTuple):
    """What the runs of the standard failures have in common."""

    file: Path | None
    document: Document
    overrides: tuple[str, ...]
    on: World

    def arguments(self, variant: str | None, seed: int) -> tuple[Document, Combination, int, World, str]:
        """Return the arguments of `_run`."""
        combination = Combination(variant, (), self.overrides)
        return self.document, combination, seed, self.on, _replay(self.file, self.on, combination, seed)


def _run_failures(worker: Worker, job: _Job, failures: ChosenFailures, first_seed: int) -> FailureRuns:
    for plan in failures.plans:
        require_backend(plan, job.on)
    results = FailureResults(failures, SEEDS if job.on == "sim" else 1)
    seeds = range(first_seed, first_seed + results.seed_count)
    calls = [job.arguments(plan.variant, seed) for seed in seeds for plan in failures.plans]
    runs: dict[tuple[str | None, int], ScenarioRun] = {}

    def add(done: ScenarioRun) -> None:
        runs[done.variant, done.seed] = done

    worker.submit(_run_all, calls, None if job.on == "sim" else 1, on_progress=add).result()
    return FailureRuns(results, [runs[plan.variant, seed] for seed in seeds for plan in failures.plans])


def _run_all(calls: Sequence[tuple[Any, ...]], jobs: int | None) -> None:
    with open_pool(worker_count(len(calls), jobs)) as pool:
        for done in pool.map_unordered(_run, calls):
            report_progress(done)


def _sweep(planned: SweepPlan, jobs: int | None, scheduler: str) -> None:
    with open_pool(worker_count(planned.run_count, jobs), scheduler) as pool:
        for measured in simulate_all(planned, pool):
            report_progress(measured)


def _tune(make_problem: Callable[[], Problem], search: Callable[..., Progress], file: str) -> None:
    reported = Finding()

    def report_change(progress: Progress) -> None:
        nonlocal reported
        if progress.step.finding != reported:
            reported = progress.step.finding
            report_progress(progress.result(file))

    report_progress(search(make_problem(), report_change).result(file))
