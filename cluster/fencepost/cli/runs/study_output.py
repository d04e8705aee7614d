"""What `fencepost run` prints while the runs of a study end, and then of its answer."""

from __future__ import annotations

import json
import sys
from dataclasses import dataclass, field, replace

import typer

from fencepost.analysis.report import RunResult
from fencepost.analysis.report.csv_rows import write_csv
from fencepost.analysis.report.layout import WIDTH, shortened, wrapped
from fencepost.analysis.report.terminal import heading, reason_of_run, terminal_lines, verdict_label
from fencepost.analysis.verdicts import PASS
from fencepost.analysis.wording import count
from fencepost.cli.runs.incident_table import incident_sentences, incident_table
from fencepost.cli.runs.launcher import Launched
from fencepost.cli.runs.saved_runs import SavedRuns
from fencepost.cli.runs.screen import shown
from fencepost.cli.runs.single_run import Finished
from fencepost.scenario.study.answer.answer import Answer
from fencepost.scenario.study.answer.rows import short_names
from fencepost.scenario.study.formats.rows import data_rows
from fencepost.scenario.study.formats.terminal import answer_lines
from fencepost.scenario.study.outcome import CRASHED, Outcome
from fencepost.scenario.study.outcome_set import OutcomeSet
from fencepost.scenario.study.study import Study

_EARLY_LINES_MAX = 2
_LOGGED_PARTS = 3
"""Without a terminal, progress is a line after each of this many parts of the runs, except the last."""


@dataclass(kw_only=True)
class StudyOutput:
    """Prints only the answer. The other outputs extend it."""

    study: Study
    as_json: bool = False
    verbose: bool = False

    @property
    def needs_results(self) -> bool:
        """Whether `add` needs each run's whole result."""
        return False

    def begin(self) -> None:
        """Print what comes before the first run."""

    def add(self, outcome: Outcome, launched: Launched | None) -> None:
        """Print what comes after a run."""

    def finish(self, answer: Answer, outcomes: OutcomeSet, saved: SavedRuns | None) -> None:
        """Print what the runs show together. After an interrupt or an error, some are missing."""
        if not self.as_json:
            print(shown(*answer_lines(answer, verbose=self.verbose)), flush=True)

    def amended(self, answer: Answer) -> Answer:
        """Return the answer for the closing line and the summary, with what only whole results show."""
        return answer

    def close(self, answer: Answer) -> None:
        """Print the closing line."""
        if not self.as_json:
            print(_closing_line(answer), flush=True)


@dataclass(kw_only=True)
class RowsOutput(StudyOutput):
    """Prints a row for each run, as JSON or else as CSV. The warnings go to standard error."""

    _is_incomplete: bool = False

    def finish(self, answer: Answer, outcomes: OutcomeSet, saved: SavedRuns | None) -> None:
        self._is_incomplete = not outcomes.is_complete or bool(answer.error_code)
        notes = answer.notes_on([*answer.table.columns, *answer.table.others])
        for remark in (*(f"warning: {text}" for text in answer.warnings), *(f"note: {text}" for text in notes)):
            typer.echo(shown(remark), err=True)
        if self.as_json:
            sys.stdout.writelines(f"{json.dumps(row)}\n" for row in data_rows(outcomes))
        else:
            write_csv(data_rows(outcomes), sys.stdout)
        sys.stdout.flush()

    def close(self, answer: Answer) -> None:
        if self._is_incomplete:
            typer.echo(_closing_line(answer), err=True)


@dataclass(kw_only=True)
class FailuresOutput(StudyOutput):
    """Prints the first runs that break a further check, without waiting for the others."""

    _done: int = 0
    _announced: list[set[str]] = field(default_factory=list)

    @property
    def needs_results(self) -> bool:
        return self.as_json

    def begin(self) -> None:
        cases, seeds = count(len(self.study.combinations), "case"), count(len(self.study.seeds), "seed")
        typer.echo(f"Trying {cases} on {seeds}.", err=True)

    def add(self, outcome: Outcome, launched: Launched | None) -> None:
        if self.as_json:
            self.print_json(outcome, launched)
        else:
            self._announce(outcome)
        self._done += 1
        done, total = self._done, self.study.run_count
        ends_part = done * _LOGGED_PARTS // total > (done - 1) * _LOGGED_PARTS // total
        if ends_part and _LOGGED_PARTS < done < total and not sys.stderr.isatty():
            typer.echo(f"{done} of {total} runs", err=True)

    def print_json(self, outcome: Outcome, launched: Launched | None) -> None:
        """Print a run for `--json`."""
        print_json(outcome, launched)

    def _announce(self, outcome: Outcome) -> None:
        broken = {check.id: check.explanation for check in outcome.checks if check.has_failed and check.explanation}
        new = [name for name in broken if not any(name in names for names in self._announced)]
        if new and (self.verbose or len(self._announced) < _EARLY_LINES_MAX):
            self._announced.append(set(broken))
            found = "; ".join(": ".join(filter(None, (name, broken[name].observed))) for name in new)
            settings = short_names([variation.name for variation in self.study.variations])
            values = ", ".join(map("=".join, zip(settings, outcome.combination.values, strict=True)))
            run = " with ".join(filter(None, (outcome.combination.name, values)))
            print(shortened(shown(f"✖ {run} breaks {found}"), WIDTH), flush=True)


@dataclass(kw_only=True)
class ResultsOutput(StudyOutput):
    """Prints a single run, or each variant that needs attention as it ends and then the table."""

    results: list[RunResult] = field(default_factory=list)

    @property
    def needs_results(self) -> bool:
        return True

    def add(self, outcome: Outcome, launched: Launched | None) -> None:
        if launched is not None:
            self.show(launched.finished)
        elif self.as_json:
            print_json(outcome, launched)

    def show(self, finished: Finished) -> None:
        """Print a run."""
        self.results.append(result := finished.result)
        if self.as_json:
            print(json.dumps(result.to_json()), flush=True)
        elif not self._is_only_in_table(result):
            print(shown(*self._lines(result)), end="\n" if self.study.is_single_run else "\n\n", flush=True)

    def finish(self, answer: Answer, outcomes: OutcomeSet, saved: SavedRuns | None) -> None:
        is_single = self.study.is_single_run
        story = next((result.incident for result in self.results if result.incident), None)
        if story and not self.as_json:
            text = shown(story.text(offers_fix=is_single))
            print(f"\n{text}" if is_single else f"{text}\n", flush=True)
        if is_single or self.as_json:
            return
        # A run that was printed has its causes and its warnings.
        crashes = [cause for cause in answer.causes if cause.outcome and cause.outcome.verdict == CRASHED]
        has_unprinted = any(result.remarks for result in self.results if self._is_only_in_table(result))
        rest = replace(answer, causes=crashes, warnings=answer.warnings if has_unprinted else ())
        table = "" if self.verbose or crashes else incident_table(answer, self.results)
        lines = [table, *(line for text in rest.warnings for line in wrapped(f"○ {text}", 0, 2))] if table else []
        print(shown(*(lines or answer_lines(rest, verbose=self.verbose))), flush=True)

    def amended(self, answer: Answer) -> Answer:
        findings = replace(answer.findings, notes=[*incident_sentences(self.results), *answer.findings.notes])
        if self.study.is_single_run:
            findings = replace(findings, reason=reason_of_run(self.results[0]))
        return replace(answer, findings=findings)

    def _is_only_in_table(self, result: RunResult) -> bool:
        """Whether a variant simply passed: without a loss, a failure on purpose or an incident's symptom."""
        shows_incident = result.incident is not None and not result.incident.is_fixed
        is_plain_pass = verdict_label(result) == PASS.label and not shows_incident
        return is_plain_pass and not (self.study.is_single_run or self.verbose)

    def _lines(self, result: RunResult) -> list[str]:
        """An incident begins with its symptom. Only the line that names the run comes before it."""
        lines = terminal_lines(result, verbose=self.verbose)
        if result.incident is None or result.incident.is_fixed:
            return lines
        heading_end = len(list(wrapped(heading(result), 0)))
        symptom = wrapped(f"Symptom: {result.incident.symptom}", 2, 2)
        return [*lines[:heading_end], *symptom, "", *lines[heading_end:]]


def _closing_line(answer: Answer) -> str:
    return shown(answer.findings.closing_line, verdict=answer.findings.verdict)


def print_json(outcome: Outcome, launched: Launched | None) -> None:
    """Print a run's whole result. A crashed run has none, so its error goes to standard error."""
    if launched is not None:
        print(json.dumps(launched.finished.result.to_json()), flush=True)
    else:
        typer.echo(shown(f"{outcome.combination.name} {CRASHED} on seed {outcome.seed}: {outcome.error}"), err=True)
