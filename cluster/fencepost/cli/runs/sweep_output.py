"""Runs `fencepost run --seeds` and `--vary`, and prints and saves the runs that finished."""

from __future__ import annotations

import json
import shlex
import sys
from collections.abc import Iterator, Sequence
from contextlib import ExitStack
from dataclasses import dataclass, field, replace
from itertools import starmap
from pathlib import Path

import typer

from fencepost.analysis.report.csv_rows import write_csv
from fencepost.analysis.report.failures import failures_of
from fencepost.analysis.report.figures.definitions import Figure
from fencepost.analysis.report.figures.measurement import bound_legend
from fencepost.analysis.report.figures.text import table_lines, time_legend
from fencepost.analysis.report.layout import wrapped
from fencepost.analysis.report.markdown import Failure
from fencepost.analysis.report.terminal import REPLAY_PREFIX
from fencepost.base import plain_text
from fencepost.cli.runs.progress_bar import clear_progress, draw_progress
from fencepost.cli.runs.run_request import RunRequest
from fencepost.cli.runs.saved_runs import default_folder, replacing_result, warn_not_saved
from fencepost.cli.runs.screen import shown
from fencepost.lab.errors import USAGE
from fencepost.lab.output_files import require_own
from fencepost.scenario import Run, make_plan
from fencepost.scenario.study.combinations import Combination, StatedSweep, SweepPlan, plan_sweep, stated_sweep
from fencepost.scenario.study.distribution import worst_harm_text
from fencepost.scenario.study.one_table import fitted
from fencepost.scenario.study.pools.choice import open_pool
from fencepost.scenario.study.pools.process_pool import worker_count
from fencepost.scenario.study.ranges.rounds import run_all, simulate_all
from fencepost.scenario.study.results import SweepResults
from fencepost.scenario.study.runs import CRASHED, MeasuredRun
from fencepost.scenario.study.variations import parse_variation

_REPLAYS_SHOWN_MAX = 4


@dataclass(frozen=True, kw_only=True)
class SweepRequest:
    """The options of a sweep. `is_stated` adds the scenario's own variations to those in `vary`."""

    request: RunRequest
    vary: Sequence[str]
    is_stated: bool
    seeds: int | None
    scheduler: str
    as_json: bool
    as_csv: bool
    verbose: bool
    is_saved: bool
    folder: Path | None
    _failures: dict[tuple[Combination, int], list[Failure]] = field(default_factory=dict)
    """Those of the runs on a real cluster, which cannot be repeated exactly."""

    def run(self) -> int:
        """Return the exit code. After Ctrl-C or an error, the finished runs are reported first."""
        sweep = self._plan()
        patterns = self._require_outputs()
        results = SweepResults(sweep, self.request.backends[0], self._replay)
        with replacing_result(self.folder, patterns) as restore:
            try:
                with ExitStack() as stack:
                    draw_progress(0, results.expected_count)
                    for run in self._runs(sweep, stack):
                        results.add(run)
                        draw_progress(results.run_count, results.expected_count)
            finally:
                clear_progress()
                if results.run_count:
                    self._report(results)
            if _is_rejected(results):
                restore()
        if self.request.summary_file is not None:
            from fencepost.cli.runs.run_summary import summary_of_sweep

            self.request.write_summary(summary_of_sweep(results, self._command(sweep), self._explain))
        return results.exit_code

    def _require_outputs(self) -> Sequence[str]:
        """Return the patterns of the files in the folder of `--report`."""
        if self.folder is None:
            self.request.require_files()
            return ()
        from fencepost.scenario.study.page import SWEEP_FILES

        require_own(self.folder, SWEEP_FILES)
        self.request.require_files(self.folder, SWEEP_FILES)
        return SWEEP_FILES

    def _command(self, sweep: SweepPlan) -> str:
        words = ["--sweep"] if self.is_stated else []
        for variation in sweep.variations[len(sweep.variations) - len(self.vary) :]:  # these have no secrets
            words += ["--vary", f"{variation.name}={','.join(variation.values)}"]
        words += ["--seeds", str(self.seeds)] if self.seeds else []
        return f"{self.request.command()} {shlex.join(words)}"

    def _explain(self, run: MeasuredRun) -> list[Failure]:
        """A simulated run of a sweep has no accounts, so it is repeated."""
        if self.request.backends[0] != "sim":
            return self._failures[run.combination, run.seed]
        return failures_of(self._run_here(run.combination, run.seed).result)

    def _plan(self) -> SweepPlan:
        request, first_plan = self.request, self.request.plans[0]
        stated = stated_sweep(first_plan) if self.is_stated else StatedSweep()
        first_seed = request.seed_of(first_plan)
        return plan_sweep(
            request.document,
            [*stated.variations, *map(parse_variation, self.vary)],
            range(first_seed, first_seed + (self.seeds or stated.seeds)),
            variants=[plan.variant for plan in request.plans],
            overrides=request.overrides,
            backend=None if request.bootstrap or request.cluster else request.backends[0],
            figures=stated.figures,
        )

    def _runs(self, sweep: SweepPlan, stack: ExitStack) -> Iterator[MeasuredRun]:
        if self.request.backends[0] != "sim":  # real clusters run one at a time, or they would slow each other down
            return run_all(sweep, lambda runs: starmap(self._run_in_real_time, runs))
        pool = open_pool(worker_count(sweep.run_count, self.request.jobs), self.scheduler)
        stack.push(pool)
        return simulate_all(sweep, pool)

    def _run_in_real_time(self, combination: Combination, seed: int) -> MeasuredRun:
        run = self._run_here(combination, seed)
        self._failures[combination, seed] = failures_of(run.result)
        return MeasuredRun.of(combination, run)

    def _run_here(self, combination: Combination, seed: int) -> Run:
        request = self._request_for(combination)
        plan = make_plan(request.document, combination.variant, combination.overrides)
        plan = replace(plan, execution=request.plans[0].execution, warnings=request.plans[0].warnings)
        return request.run_one(request.backends[0], plan, seed)

    def _request_for(self, combination: Combination) -> RunRequest:
        plans = [plan for plan in self.request.plans if plan.variant == combination.variant]
        return replace(self.request, plans=plans, overrides=combination.overrides)

    def _replay(self, combination: Combination, seed: int) -> str:
        request = self._request_for(combination)
        return request.replay(request.backends[0], request.plans[0], seed)

    def _report(self, results: SweepResults) -> None:
        is_for_script = self.as_csv or self.as_json
        if is_for_script:
            for remark in _remarks(results, results.table().others):
                typer.echo(shown(remark), err=True)
        try:
            self._print(results)
        finally:  # save the sweep even if the output pipe is closed
            if self.is_saved and not _is_rejected(results):
                self._save(results)
        is_incomplete = not results.is_complete or any(run.error_code for run in results.runs())
        if not is_for_script or is_incomplete:
            typer.echo(shown(results.closing_line()), err=is_for_script)

    def _print(self, results: SweepResults) -> None:
        if self.as_csv:
            write_csv(results.rows(), sys.stdout)
        elif self.as_json:
            sys.stdout.writelines(f"{json.dumps(row)}\n" for row in results.rows())
        else:
            print(shown("\n".join(_summary_lines(results, verbose=self.verbose))))
        sys.stdout.flush()

    def _save(self, results: SweepResults) -> None:
        from fencepost.scenario.study.page import save_sweep

        try:
            page = save_sweep(results, self.folder or default_folder(self.request.plans[0], "sweep"))
        except OSError as error:
            if self.folder is not None:
                raise
            warn_not_saved(error)
        else:
            typer.echo(f"report: {page}", err=True)


def _is_rejected(results: SweepResults) -> bool:
    return all(run.error_code == USAGE for run in results.runs())


def _summary_lines(results: SweepResults, *, verbose: bool) -> Iterator[str]:
    headlines = results.headline().splitlines()
    for headline in headlines:
        yield from wrapped(headline, 0, 2 if len(headlines) > 1 else 0)
    lines, table = fitted(results.table(), results.plan)
    yield from ("", *lines, "")
    if verbose:
        yield from (*table_lines(replace(table, columns=table.others)), "")
        table = replace(table, columns=[*table.columns, *table.others])
    for footnote in results.footnotes():
        yield from wrapped(footnote, 0, 2)
    yield from time_legend(table) if verbose else bound_legend(table.columns, table.runs)
    for remark in _remarks(results, table.columns):
        yield from wrapped(remark, 0, 2)
    yield from _replay_lines(results)
    yield from wrapped(results.moments_hint("--set step-jitter=500ms"), 0)


def _remarks(results: SweepResults, printed: Sequence[Figure]) -> list[str]:
    return [*results.remarks(), *(f"note: {note}" for note in results.further_notes(printed))]


def _replay_lines(results: SweepResults) -> Iterator[str]:
    """Describe the worst run, and then the first run with each other problem, crashes first."""
    by_problem: dict[str, MeasuredRun] = {}
    nearest_failures = [(result, run) for result in results.ranges() if (run := result.nearest_failure)]
    for result, run in nearest_failures[:_REPLAYS_SHOWN_MAX]:
        place = "Beyond the threshold" if result.threshold else "Next to a window"
        yield from wrapped(f"{place} ({plain_text.shown(run.problem)}):", 0)
        yield REPLAY_PREFIX + results.replay(run)
    if nearest_failures and not any(run.verdict == CRASHED for run in results.runs()):
        return
    if (worst := results.worst_run()) is not None:
        if not results.plan.variations:
            yield f"The worst seed was {worst.seed} ({worst_harm_text(worst)})."
        by_problem[worst.problem] = worst
    for run in sorted(results.runs(), key=lambda run: run.verdict != CRASHED):
        if run.problem:
            by_problem.setdefault(run.problem, run)
    for run in list(by_problem.values())[:_REPLAYS_SHOWN_MAX]:
        problem = plain_text.shown(run.problem)
        if run is worst and results.plan.variations:
            yield from wrapped(f"The worst run ({problem or worst_harm_text(run)}):", 0)
        elif problem:
            yield from wrapped(f"{run.label}: {problem}", 0)
        yield REPLAY_PREFIX + results.replay(run)
