"""Runs the standard failures of a scenario for `fencepost run`, and prints their one answer."""

from __future__ import annotations

import json
import shlex
import sys
from collections.abc import Callable
from dataclasses import dataclass, field
from pathlib import Path

import typer

from fencepost.analysis.report import CheckResult, RunResult
from fencepost.analysis.report.layout import WIDTH, shortened
from fencepost.analysis.verdicts import FAIL, PASS
from fencepost.analysis.wording import count
from fencepost.cli.runs.run_request import RunRequest
from fencepost.cli.runs.saved_runs import SavedRuns
from fencepost.cli.runs.screen import shown
from fencepost.cli.runs.single_run import Finished
from fencepost.scenario import Plan
from fencepost.scenario.language.programs.secret_values import saved_override
from fencepost.scenario.study.failure_cases import ChosenFailures
from fencepost.scenario.study.failure_results import FailureResults

_EARLY_LINES_MAX = 2
_LOGGED_PARTS = 3
"""Without a terminal, progress is a line after each of this many parts of the runs, except the last."""


@dataclass(frozen=True, kw_only=True)
class FailuresRequest:
    """Each of the request's plans runs on `seeds` seeds."""

    request: RunRequest
    chosen: ChosenFailures
    seeds: int
    scheduler: str
    as_json: bool
    verbose: bool
    saves_every_row: bool
    explain: Callable[[Plan, RunResult, SavedRuns | None], None] | None
    _finished: list[Finished] = field(default_factory=list)
    _announced: list[set[str]] = field(default_factory=list)

    @property
    def _is_simulated(self) -> bool:
        return self.request.backends[0] == "sim"

    def run(self, saved: SavedRuns | None) -> int:
        """Return the exit code. After Ctrl-C or an error, the finished runs are reported first."""
        request, results = self.request, FailureResults(self.chosen, self.seeds)
        runs = [(plan, request.seed_of(plan) + number) for number in range(self.seeds) for plan in request.plans]
        typer.echo(f"Trying {count(len(request.plans), 'case')} on {count(self.seeds, 'seed')}.", err=True)
        with request.writing_outputs(saved):
            try:
                # A simulation can be repeated, so only the runs worth looking at are saved, afterwards.
                kept = None if self._is_simulated else saved
                request.run_each(runs, kept, lambda finished: self._add(results, finished), self.scheduler)
            finally:
                if results.results and not self.as_json:
                    print(shown("\n".join(results.lines(verbose=self.verbose))), flush=True)
            if saved is not None and self._is_simulated:
                request.run_each(list(map(self._run_of, self._worth_saving(results))), saved, lambda _: None)
            if saved is not None:
                _add_table(saved, results)
            if request.plans[0].scenario.imported is not None:
                from fencepost.cli.runs.findings_output import report_import

                verbose = self.verbose or request.runs_all_variants
                report_import(request.plans[0], self._finished, saved, as_json=self.as_json, verbose=verbose)
            if self.explain is not None:
                self.explain(self._run_of(results.worst_run())[0], results.worst_run(), saved)
        self._close(results)
        return results.verdict.exit_code

    def _add(self, results: FailureResults, finished: Finished) -> None:
        self._finished.append(finished)
        results.results.append(result := finished.result)
        if self.as_json:
            print(json.dumps(result.to_json()), flush=True)
        else:
            self._announce(result)
        done, total = len(results.results), results.expected_count
        ends_part = done * _LOGGED_PARTS // total > (done - 1) * _LOGGED_PARTS // total
        if ends_part and _LOGGED_PARTS < done < total and not sys.stderr.isatty():
            typer.echo(f"{done} of {total} runs", err=True)

    def _announce(self, result: RunResult) -> None:
        """Print the first runs that break a further check, without waiting for the others."""
        broken = {check.id: check for check in result.checks if check.outcome != "unknown" and not check.is_as_expected}
        new = [check for name, check in broken.items() if not any(name in names for names in self._announced)]
        if new and (self.verbose or len(self._announced) < _EARLY_LINES_MAX):
            self._announced.append(set(broken))
            found = "; ".join(map(_finding, new))
            print(shortened(shown(f"✖ {result.variant} breaks {found}"), WIDTH), flush=True)

    def _run_of(self, result: RunResult) -> tuple[Plan, int]:
        return next(plan for plan in self.request.plans if plan.variant == result.variant), result.seed

    def _worth_saving(self, results: FailureResults) -> list[RunResult]:
        """Return at most one run of each variant. The worst of all is the last, to which `--why` adds its findings."""
        worst_runs = map(results.worst_run, results.by_row().values())
        of_rows = [result for result in worst_runs if self.saves_every_row or result.verdict != PASS.run]
        chosen = [*of_rows, *(broken.result for broken in results.broken_checks()), results.worst_run()]
        by_variant: dict[str | None, RunResult] = {}
        for result in chosen:
            by_variant.pop(result.variant, None)
            by_variant[result.variant] = result
        return list(by_variant.values())

    def _close(self, results: FailureResults) -> None:
        request = self.request
        if not self.as_json:
            if results.verdict is FAIL and self._is_simulated:
                print(shown(f"  find settings: {_tune_command(request.file, request.overrides)}"))
            print(shown(results.closing_line()), flush=True)
        if request.summary_file is not None:
            from fencepost.cli.runs.run_summary import summary_of_failures

            request.write_summary(summary_of_failures(results, f"{request.command()} --seeds {self.seeds}"))


def _add_table(saved: SavedRuns, results: FailureResults) -> None:
    from fencepost.analysis.report.html.page import Section
    from fencepost.scenario.study.failure_summary import failure_summary

    summary = failure_summary(results, saved.source_of)
    if not all(row["runs"] for row in summary["rows"]):
        summary["legend"] += " Rows that passed have no saved run. With --ui or --report, every row has one."
    saved.add_table(Section(summary, "\n".join(results.lines(verbose=True))))


def _finding(check: CheckResult) -> str:
    found = check.observed or next(iter(check.violations), check.detail)
    return f"{check.id}: {found}" if found else check.id


def _tune_command(file: Path, overrides: tuple[str, ...]) -> str:
    options = (word for override in overrides for word in ("--set", saved_override(override)))
    return shlex.join(["fencepost", "tune", str(file), *options])
