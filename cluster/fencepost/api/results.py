"""What `run`, `sweep` and `tune` return. A run and a sweep iterate over dicts, so `pandas.DataFrame` reads them."""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from html import escape
from os import PathLike
from pathlib import Path
from typing import Any

from fencepost.analysis.report import RunResult, terminal_text
from fencepost.analysis.report.figures.measurement import Figures
from fencepost.analysis.report.html.overview import overview
from fencepost.analysis.report.html.templates import environment
from fencepost.analysis.report.remarks import sentences
from fencepost.analysis.report.terminal import closing_line, counts_line
from fencepost.lab.errors import LabError
from fencepost.scenario.run.output.records import RecordRow
from fencepost.scenario.study.answer.answer import Answer
from fencepost.scenario.study.answer.answering import answer_of
from fencepost.scenario.study.combinations import Combination
from fencepost.scenario.study.formats.files import notebook_html, save_sweep
from fencepost.scenario.study.formats.rows import data_rows
from fencepost.scenario.study.formats.terminal import answer_text
from fencepost.scenario.study.outcome import CRASHED, severity
from fencepost.scenario.study.outcome_set import OutcomeSet
from fencepost.scenario.tune.result import TuneResult
from fencepost.scenario.tune.text import detail_lines, headline_lines


class ScenarioRun:
    """A finished run. Iterating over it yields its records."""

    def __init__(self, result: RunResult, figures: Figures, records: list[RecordRow]) -> None:
        self._result, self._figures = result, figures
        figures = figures.with_applications()
        self.verdict: str = result.verdict
        """`as-expected`, `different` or `inconclusive`."""
        self.variant, self.seed = result.variant, result.seed
        self.figures: dict[str, float | None] = figures.by_name()
        """By name, such as `lost` or `wait_s(shop)`. A figure that is unknown is None."""
        self.lower_bounds: list[str] = figures.lower_bound_names()
        """The names of the figures that include a wait that was not over when the run ended."""
        self.records = records
        """One dict for each record that was sent."""
        self.replay = result.replay
        """The command that repeats the run. It is empty for a scenario without a file."""
        self.warnings: list[str] = sentences(result.remarks)

    def to_json(self) -> dict[str, Any]:
        """Return the object that `fencepost run --json` prints."""
        return self._result.to_json()

    def __iter__(self) -> Iterator[RecordRow]:
        return iter(self.records)

    def __repr__(self) -> str:
        return f"{terminal_text(self._result)}\n{closing_line([self._result])}"

    def _repr_html_(self) -> str:
        template = environment(__package__).get_template("run.html")
        return template.render(
            overview=overview(self._result), counts=counts_line(self._result), warnings=self.warnings
        )


class FailureRuns(ScenarioRun):
    """The runs of the standard failures. Apart from `runs`, it has the attributes of the worst one."""

    def __init__(self, answer: Answer, runs: Mapping[tuple[Combination, int], ScenarioRun]) -> None:
        """Raises LabError if every run crashed."""
        finished = [outcome for row in answer.rows for outcome in row.outcomes if outcome.verdict != CRASHED]
        if not finished:
            raise LabError(answer.causes[0].sentences, "Run that case alone, with `variant`, to see the error.")
        worst = max(finished, key=severity)
        own = runs[worst.combination, worst.seed]
        super().__init__(own._result, own._figures, own.records)
        self.verdict = answer.findings.verdict.run
        self._answer = answer
        self.runs = list(runs.values())
        """One for each case and seed that did not crash."""

    def __repr__(self) -> str:
        return answer_text(self._answer)

    def _repr_html_(self) -> str:
        return f"<pre>{escape(repr(self))}</pre>"


class Sweep:
    """The finished runs of a sweep. Iterating over it yields its rows."""

    def __init__(self, outcomes: OutcomeSet) -> None:
        self._outcomes, self._answer = outcomes, answer_of(outcomes)
        ranges = [] if self._answer.searched is None else self._answer.searched.results
        self.verdict: str = self._answer.findings.verdict.run
        """The worst verdict of its runs. It is at best `inconclusive` if one crashed or did not finish."""
        self.rows: list[dict[str, Any]] = list(data_rows(outcomes))
        """One dict for each run, with the columns of `--csv`."""
        self.warnings: list[str] = list(self._answer.warnings)
        """Each warning of any run, with the rows of the table that it concerns."""
        self.thresholds: dict[str, str | None] = {each.label: each.threshold or None for each in ranges}
        """The last value of a range that works, or None, by the other settings, such as `acks=1` or an empty string."""
        self.windows: dict[str, list[tuple[str, str]]] = {each.label: each.windows for each in ranges}
        """The lowest and the highest value of each stretch of a range that works, with the keys of `thresholds`."""

    def save(self, folder: str | PathLike[str]) -> Path:
        """Write the page, its plots as SVG and the rows as CSV, and return the path of the page."""
        return save_sweep(self._answer, self._outcomes, Path(folder))

    def __iter__(self) -> Iterator[dict[str, Any]]:
        return iter(self.rows)

    def __len__(self) -> int:
        return len(self.rows)

    def __repr__(self) -> str:
        return answer_text(self._answer)

    def _repr_html_(self) -> str:
        return notebook_html(self._answer)


class Tuning:
    """The answer of a search for settings."""

    def __init__(self, result: TuneResult) -> None:
        self._result = result
        self.verdict: str = result.verdict.run
        """`as-expected` only if a configuration was confirmed."""
        self.answer: str = result.answer
        """`confirmed`, `conflict`, `unmoved` or `unconfirmed`."""
        pairs = (assignment.partition("=") for assignment in result.settings if result.answer == "confirmed")
        self.settings: dict[str, str] = {name: value for name, _, value in pairs}
        """The confirmed settings, as `run` and `sweep` take them."""

    def to_json(self) -> dict[str, Any]:
        """Return the object that `fencepost tune --json` prints."""
        return self._result.to_json()

    def __repr__(self) -> str:
        return "\n".join([*headline_lines(self._result), "", *detail_lines(self._result)])
