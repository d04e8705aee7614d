"""Runs the experiment of `fencepost run --why`, and prints and saves what it found."""

from __future__ import annotations

import json
import sys
import textwrap
from collections.abc import Iterator, Sequence
from dataclasses import KW_ONLY, dataclass
from itertools import zip_longest
from pathlib import Path

import typer

from fencepost.analysis.cluster.wording import count
from fencepost.analysis.report import RunResult
from fencepost.analysis.report.layout import WIDTH, wrapped
from fencepost.cli.runs.progress_bar import clear_progress, draw_progress
from fencepost.cli.runs.saved_runs import SavedRuns
from fencepost.scenario import Plan
from fencepost.scenario.explore.process_pool import usable_cores
from fencepost.scenario.why.experiment import RUNS_MAX, SEEDS, Experiment
from fencepost.scenario.why.findings import Findings, Row, findings_of
from fencepost.scenario.why.html import findings_html
from fencepost.scenario.why.variants import variants_text

_COLUMN_MIN = 12
_LOG_EVERY = 25


@dataclass(frozen=True)
class WhyRequest:
    """The options of `--why`. None selects the default."""

    seeds: int | None
    budget: int | None
    jobs: int | None
    variants_file: Path | None
    _: KW_ONLY
    as_json: bool
    verbose: bool

    def explain(self, plan: Plan, result: RunResult, saved: SavedRuns | None) -> None:
        """Run the experiment and report it. After Ctrl-C, report the finished trials."""
        experiment = Experiment(plan, result, seeds=self.seeds or SEEDS, runs_max=self.budget or RUNS_MAX)
        if experiment.studied:
            changes, runs = count(len(experiment.tested), "change"), count(experiment.runs_max, "run")
            typer.echo(f"Testing {changes} in at most {runs} (--budget). Ctrl-C shows what is known.", err=True)
        try:
            experiment.run(self.jobs or usable_cores(), lambda: _show_progress(experiment))
        finally:
            clear_progress()
            self._report(experiment, saved)

    def _report(self, experiment: Experiment, saved: SavedRuns | None) -> None:
        findings = findings_of(experiment)
        text = f"\n{findings_text(findings, verbose=self.verbose)}\n"
        print(json.dumps({"why": findings.to_json()}) if self.as_json else text, flush=True)
        if saved is not None:
            saved.add_why(findings_html(findings), findings.to_json())
        if self.variants_file is None:
            return
        if findings.changes:
            self.variants_file.write_text(variants_text(experiment), encoding="utf-8")
            typer.echo(f"variants: {self.variants_file}", err=True)
        else:
            typer.echo(f"{self.variants_file} was not written, because no change helped.", err=True)


def _show_progress(experiment: Experiment) -> None:
    decided, total = sum(map(experiment.is_decided, experiment.tested)), len(experiment.tested)
    unit = f"changes tested, {count(experiment.run_count, 'run')}"
    draw_progress(decided, max(1, total), unit)
    if not sys.stderr.isatty() and experiment.run_count % _LOG_EVERY == 0:
        typer.echo(f"{decided} of {total} {unit}", err=True)


def findings_text(findings: Findings, *, verbose: bool = False) -> str:
    """Return the findings as a table of 80 columns. `verbose` adds the changes that did not help."""
    lines = wrapped(f"Why: {findings.heading[0].lower()}{findings.heading[1:]}", 0, 2)
    if findings.as_written is not None:
        lines += _table(findings.as_written, [*findings.changes, *(findings.others if verbose else ())])
    for remark in findings.remarks:
        lines += wrapped(remark)
    return "\n".join(lines)


def _table(as_written: Row, changes: Sequence[Row]) -> Iterator[str]:
    rows = [as_written, *changes]
    columns = zip(*(row.figures for row in rows), strict=True)
    widths = [max(_COLUMN_MIN, *(len(figure.text) for figure in column)) for column in columns]
    room = WIDTH - sum(width + 2 for width in widths)
    if len(widths) == 1:
        widths = [max(widths[0], min(len(as_written.figures[0].title), room // 2))]
        room = WIDTH - widths[0] - 2

    def line(label: str, cells: Sequence[str]) -> str:
        return label.ljust(room) + "".join(cell.rjust(width + 2) for cell, width in zip(cells, widths, strict=True))

    titles = [textwrap.wrap(figure.title, width) for figure, width in zip(as_written.figures, widths, strict=True)]
    for cells in reversed(list(zip_longest(*map(reversed, titles), fillvalue=""))):
        yield line("", cells).rstrip()
    for row in rows:
        label = f"  {row.label}"
        if len(label) > room:  # on a line of its own, so that it can be searched for
            yield from wrapped(row.label)
            label = ""
        yield line(label, [figure.text for figure in row.figures])
        seeds = [f"stopped after {count(row.seeds, 'seed')}"] if row.seeds < as_written.seeds else []
        for remark in (*seeds, *row.remarks):
            yield from wrapped(remark, 6, 8)
