"""Runs scenarios for a Python caller.

The work is done in a child process. A simulation replaces the clock and needs its own event loop, so it cannot share
a process with a notebook's loop and threads.
"""

from __future__ import annotations

import json
import warnings
from collections.abc import Callable, Iterable, Mapping
from dataclasses import replace
from functools import partial
from os import PathLike
from pathlib import Path
from typing import Any, TypeAlias

from fencepost.analysis.report.figures.measurement import figures_of
from fencepost.api.results import FailureRuns, ScenarioRun, Sweep, Tuning
from fencepost.lab.errors import LabError
from fencepost.lab.faults.parsing import duration_us
from fencepost.runtime.worker import Worker, report_progress
from fencepost.scenario.errors import ScenarioError
from fencepost.scenario.language.document import Document, read_document
from fencepost.scenario.language.keys.failures import FAILURES, KINDS
from fencepost.scenario.language.planning.broker_targets import any_broker
from fencepost.scenario.language.planning.plan import Plan
from fencepost.scenario.language.planning.planner import make_plan, with_failures
from fencepost.scenario.language.planning.target_support import World
from fencepost.scenario.language.project_file import located, read_scenario
from fencepost.scenario.language.setting_names import full_paths
from fencepost.scenario.library import scenario_file
from fencepost.scenario.run.backends.launch import replay_command, run_in
from fencepost.scenario.run.output.records import records_of
from fencepost.scenario.run.phases.runner import Run
from fencepost.scenario.study.answer.answering import answer_of
from fencepost.scenario.study.combinations import Combination
from fencepost.scenario.study.outcome_set import OutcomeSet
from fencepost.scenario.study.ranges.values import is_range
from fencepost.scenario.study.running import Done, Job, Launch, Workers, run_study, simulate
from fencepost.scenario.study.study import Study, StudyRequest, plan_study
from fencepost.scenario.study.used_brokers import used_brokers
from fencepost.scenario.study.variations import settled_by, value_text, variations_of
from fencepost.scenario.tune.finding import Finding
from fencepost.scenario.tune.problem import Problem
from fencepost.scenario.tune.result import TuneResult
from fencepost.scenario.tune.running import Progress, run_search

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
    runs: dict[tuple[Combination, int], ScenarioRun] = {}

    def add(done: Done[ScenarioRun]) -> None:
        outcomes.add(done.outcome)
        if done.kept is not None:
            runs[done.outcome.combination, done.outcome.seed] = done.kept

    first_seed = None if seed is None else int(seed)
    with Worker() as worker:
        study = _study(worker, scenario, settings, variant=variant, seed=first_seed, backends=[on])
        outcomes = OutcomeSet(study)
        worker.submit(_report_runs, _without_plans(study), _whole_run, Workers(), on_progress=add).result()
    return next(iter(runs.values())) if study.is_single_run else FailureRuns(answer_of(outcomes), runs)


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
    variations = variations_of(_as_lists(vary or {}))
    options = {"variant": variant, "variations": variations, "seed": seed, "seeds": seeds}
    with Worker() as worker:
        study = _study(worker, scenario, settings, may_state_sweep=vary is None, **options)
        for warning in study.warnings:
            warnings.warn(warning, stacklevel=2)
        outcomes = OutcomeSet(study)
        arguments = _without_plans(study), simulate, Workers(jobs, scheduler)
        try:
            worker.submit(_report_runs, *arguments, on_progress=lambda done: outcomes.add(done.outcome)).result()
        except (KeyboardInterrupt, LabError) as error:
            worker.close()  # it may still report runs
            if not outcomes.count:
                raise
            cause = error.cause if isinstance(error, LabError) else "The sweep was interrupted."
            warnings.warn(f"{cause} Only {outcomes.count} of {outcomes.expected_count} runs finished.", stacklevel=2)
    return Sweep(outcomes)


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


def _study(
    worker: Worker,
    scenario: Source,
    settings: Mapping[str, object] | None,
    *,
    may_state_sweep: bool = False,
    **options: Any,
) -> Study:
    """Return the study of a call, whose rehearsals the worker runs. `options` are those of a `StudyRequest`."""
    file, document = _load(scenario)
    document = settled_by(options.get("variations", ()), document)
    request = StudyRequest(
        document=document, find_brokers=lambda each: worker.submit(used_brokers, each).result(), **options
    )
    plan, overrides = _planned(document, request.variant, settings or {})
    has_stated_sweep = may_state_sweep and (plan.scenario.sweep is not None or request.seeds is None)
    study = plan_study(replace(request, overrides=overrides, has_stated_sweep=has_stated_sweep))
    return replace(study, replay=None if file is None else partial(_replay, file))


def _without_plans(study: Study) -> Study:
    return replace(study, plans=())


def _planned(document: Document, variant: str | None, settings: Mapping[str, object]) -> tuple[Plan, tuple[str, ...]]:
    """Return the plan, and the settings in the syntax of `--set`. The plan of a kind of failure is the baseline's."""
    if (
        variant in KINDS
        and FAILURES in document
        and variant not in with_failures(document, brokers=any_broker)["variants"]
    ):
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


def _replay(file: Path, combination: Combination, seed: int) -> str:
    return replay_command(file, combination.backend, seed, combination.variant, combination.overrides)


def _whole_run(plan: Plan, job: Job) -> tuple[Run, ScenarioRun]:
    done = run_in(job.combination.backend, plan, job.seed, job.replay)
    return done, ScenarioRun(done.result, figures_of(done.result, done.trace), list(records_of(done)))


def _report_runs(study: Study, launch: Launch[Any], workers: Workers) -> None:
    for done in run_study(study, launch, workers):
        report_progress(done)


def _tune(make_problem: Callable[[], Problem], search: Callable[..., Progress], file: str) -> None:
    reported = Finding()

    def report_change(progress: Progress) -> None:
        nonlocal reported
        if progress.step.finding != reported:
            reported = progress.step.finding
            report_progress(progress.result(file))

    report_progress(search(make_problem(), report_change).result(file))
