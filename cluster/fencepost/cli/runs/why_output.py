"""Runs the experiment of `fencepost run --why`, and prints and saves what it found."""

from __future__ import annotations

import json
import sys
from collections.abc import Iterator, Sequence
from dataclasses import KW_ONLY, dataclass
from pathlib import Path

import typer

from fencepost.analysis.report import RunResult
from fencepost.analysis.report.figures.definitions import AT_LEAST_LEGEND
from fencepost.analysis.report.figures.text import TextRow, grid_lines
from fencepost.analysis.report.html import page
from fencepost.analysis.report.layout import wrapped
from fencepost.analysis.wording import count
from fencepost.cli.runs.progress_bar import clear_progress, draw_progress
from fencepost.cli.runs.saved_runs import SavedRuns
from fencepost.lab.output_files import create
from fencepost.runtime.worker_processes import usable_cores
from fencepost.scenario import Plan
from fencepost.scenario.why.experiment import RUNS_MAX, Experiment
from fencepost.scenario.why.findings import Brief, Findings, MergedRow, Row, Section, findings_of
from fencepost.scenario.why.ranking import Advice, by_advice
from fencepost.scenario.why.variants import variants_text

_LOG_EVERY = 25
_BRIEF_LINES_MAX = 17
"""With a blank line on each side and the announcement, `--why` adds 20 lines."""
_CAVEATS = {
    Advice.TRADE: ", but it gives up a guarantee or causes another harm",
    Advice.LESSER_RELIEF: ", but the worst harm remains",
    Advice.POSTPONEMENT: ", but it may only be postponed",
    Advice.PLACEMENT: ", but it may only move a coordinator",
}


@dataclass(frozen=True)
class WhyRequest:
    """The options of `--why`. None selects the default."""

    seeds: int | None
    budget: int | None
    jobs: int | None
    scheduler: str
    variants_file: Path | None
    _: KW_ONLY
    as_json: bool
    verbose: bool

    def explain(self, plan: Plan, result: RunResult, saved: SavedRuns | None) -> None:
        """Run the experiment and report it. After Ctrl-C, report the finished trials."""
        runs_max = self.budget or RUNS_MAX
        experiment = Experiment(plan, result, seeds=self.seeds, runs_max=runs_max, is_exhaustive=self.verbose)
        if experiment.studied:
            changes, runs = count(len(experiment.tested), "change"), count(experiment.runs_max, "run")
            typer.echo(f"Testing up to {changes} in at most {runs} (--budget). Ctrl-C stops early.", err=True)
        announced: set[str] = set()

        def on_run() -> None:
            if self.verbose:
                _announce_findings(experiment, announced)
            _show_progress(experiment, is_logged=self.verbose)

        try:
            experiment.run(self.jobs or usable_cores(), on_run, self.scheduler)
        finally:
            clear_progress()
            self._report(experiment, result, saved)

    def _report(self, experiment: Experiment, result: RunResult, saved: SavedRuns | None) -> None:
        findings = findings_of(experiment)
        text = findings_text(findings, verbose=self.verbose)
        printed = text if self.verbose else brief_text(findings)
        print(json.dumps({"why": findings.to_json()}) if self.as_json else f"\n{printed}\n", flush=True)
        if saved is not None:
            saved.add_why(result, page.Section(findings.to_json(), text))
        if self.variants_file is None:
            return
        if findings.changes:
            create(self.variants_file, variants_text(experiment))
            typer.echo(f"variants: {self.variants_file}", err=True)
        else:
            typer.echo(f"{self.variants_file} was not written, because no change helped.", err=True)


def _announce_findings(experiment: Experiment, announced: set[str]) -> None:
    """Name each change that helps once it is confirmed."""
    for advice, changes in by_advice(experiment).items():
        for label in (tested.change.label for tested in changes):
            if label not in announced:
                announced.add(label)
                clear_progress()
                typer.echo(f"Confirmed: less harm {label}{_CAVEATS.get(advice, '')}.", err=True)


def _show_progress(experiment: Experiment, *, is_logged: bool) -> None:
    decided, total = sum(map(experiment.is_decided, experiment.tested)), len(experiment.tested)
    unit = f"changes tested, {count(experiment.run_count, 'run')}"
    draw_progress(decided, max(1, total), unit)
    if is_logged and not sys.stderr.isatty() and experiment.run_count % _LOG_EVERY == 0:
        typer.echo(f"{decided} of {total} {unit}", err=True)


def brief_text(findings: Findings) -> str:
    """Return the cause and as many remedies as fit in a few lines, the best first."""
    if findings.brief is None or findings.as_written is None:
        return findings_text(findings)
    brief, seeds = findings.brief, count(findings.as_written.seeds, "seed")
    heading = wrapped(f"Why: {brief.worst.title}, with one change at a time, on {seeds}.", 0, 2)
    causes, remedies = ([row for one in part for row in one.rows] for part in (brief.causes, brief.remedies))
    by_priority = [*causes[:1], *remedies[:1], *causes[1:2], *remedies[1:], *causes[2:]]
    for shown in range(len(by_priority), -1, -1):
        lines = [*heading, *_brief_lines(brief, by_priority[:shown], len(by_priority) - shown)]
        if len(lines) <= _BRIEF_LINES_MAX:
            break
    return "\n".join(lines)


def _brief_lines(brief: Brief, shown: Sequence[MergedRow], omitted: int) -> list[str]:
    rows = [TextRow(["  as written"], [brief.worst.text])]
    for section in (*brief.causes, *brief.remedies):
        rows += _section_rows(Section(section.title, tuple(row for row in section.rows if row in shown)))
    remarks = list(brief.remarks)
    if any(cell.is_lower_bound for cell in (brief.worst, *(row.cells[0] for row in shown))):
        remarks.append(AT_LEAST_LEGEND)
    more = f"{count(omitted, 'more change')} that helped" if omitted else "every change"
    remarks.append(f"--verbose shows {more}, and other figures.")
    return [*grid_lines([""], [""], rows), *(line for remark in remarks for line in wrapped(remark))]


def findings_text(findings: Findings, *, verbose: bool = False) -> str:
    """Return the findings as a table of 80 columns. `verbose` adds the changes that did not help."""
    lines = wrapped(f"Why: {findings.heading[0].lower()}{findings.heading[1:]}", 0, 2)
    if (as_written := findings.as_written) is not None:
        rows = [TextRow([f"  {as_written.label}"], [cell.text for cell in as_written.cells])]
        for section in (*findings.sections, _unhelpful(findings.others if verbose else (), as_written.seeds)):
            rows += _section_rows(section)
        lines += _table_lines([cell.title for cell in as_written.cells], rows, len(as_written.figures))
    for remark in findings.remarks:
        lines += wrapped(remark)
    return "\n".join(lines)


def _table_lines(titles: Sequence[str], rows: Sequence[TextRow], harm_count: int) -> list[str]:
    """Return the studied harms with the sections and remarks, and the other columns below them."""
    lines = grid_lines([""], titles[:harm_count], [row._replace(cells=row.cells[:harm_count]) for row in rows])
    if titles[harm_count:]:
        further = [TextRow(row.labels, row.cells[harm_count:]) for row in rows]
        lines += ["", "Other figures of the same runs:", *grid_lines([""], titles[harm_count:], further)]
    return lines


def _section_rows(section: Section) -> Iterator[TextRow]:
    """Of changes with the same figures, only the last has them on its line."""
    caption = "\n".join(wrapped(f"{section.title}:", 0, 2))
    for row in section.rows:
        for label in row.labels[:-1]:
            yield TextRow([f"  {label}, or"], [""] * len(row.cells), caption)
            caption = ""
        yield TextRow([f"  {row.labels[-1]}"], [cell.text for cell in row.cells], caption, row.remarks)
        caption = ""


def _unhelpful(changes: Sequence[Row], seeds: int) -> Section:
    rows = []
    for change in changes:
        stopped = [f"stopped after {count(change.seeds, 'seed')}"] if 0 < change.seeds < seeds else []
        rows.append(MergedRow((change.label,), change.cells, (*stopped, *change.remarks)))
    return Section("Changes that did not help", tuple(rows))
