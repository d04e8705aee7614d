"""Prints the results of `fencepost run` on one backend."""

from __future__ import annotations

import json
from dataclasses import dataclass, field

from fencepost.analysis.report import EXIT_CODES, RunResult, terminal_text, variants_text
from fencepost.analysis.report.layout import wrapped
from fencepost.analysis.report.terminal import closing_line, heading
from fencepost.cli.runs.incident_table import incident_table
from fencepost.cli.runs.saved_runs import SavedRuns
from fencepost.cli.runs.screen import shown
from fencepost.cli.runs.single_run import Finished, worst_exit_code


@dataclass(kw_only=True)
class ResultOutput:
    """Prints each run as it ends, and then the comparison of the variants."""

    runs: int
    as_json: bool
    verbose: bool
    compares_variants: bool
    results: list[RunResult] = field(default_factory=list)

    def add(self, finished: Finished) -> None:
        """Print a run."""
        self.results.append(result := finished.result)
        if self.as_json:
            print(json.dumps(result.to_json()), flush=True)
        else:
            print(shown(self._text(result)), end="\n\n" if self.runs > 1 else "\n", flush=True)

    def _text(self, result: RunResult) -> str:
        """An incident begins with its symptom. Only the line that names the run comes before it."""
        text = terminal_text(result, verbose=self.verbose)
        if result.incident is None or result.incident.is_fixed:
            return text
        lines = text.split("\n")
        heading_end = len(list(wrapped(heading(result), 0)))
        symptom = wrapped(f"Symptom: {result.incident.symptom}", 2, 2)
        return "\n".join([*lines[:heading_end], *symptom, "", *lines[heading_end:]])

    def finish(self, saved: SavedRuns | None) -> None:
        """Print what the runs show together. After an interrupt or an error, some are missing."""
        story = next((result.incident for result in self.results if result.incident), None)
        if story and not self.as_json:
            text = shown(story.text(offers_fix=not self.compares_variants))
            print(f"{text}\n" if self.runs > 1 else f"\n{text}", flush=True)
        if self.compares_variants and not self.as_json and len(self.results) == self.runs:
            print(shown(incident_table(self.results) or variants_text(self.results)), flush=True)

    def exit_code(self) -> int:
        """Return the exit code of the runs that have finished."""
        return worst_exit_code(EXIT_CODES[result.verdict] for result in self.results)

    def closing_line(self) -> str:
        """Return the command's last line."""
        return closing_line(self.results)
