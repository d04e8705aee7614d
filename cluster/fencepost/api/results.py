"""What `run`, `sweep` and `tune` return. A run and a sweep iterate over dicts, so `pandas.DataFrame` reads them."""

from __future__ import annotations

from collections.abc import Iterator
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
from fencepost.scenario.run.output.records import RecordRow
from fencepost.scenario.study.failure_results import FailureResults
from fencepost.scenario.study.page import notebook_html, save_sweep, sweep_text
from fencepost.scenario.study.results import SweepResults
from fencepost.scenario.tune.result import TuneResult
from fencepost.scenario.tune.text import detail_lines, headline_lines


class ScenarioRun:
    """A finished run. Iterating over it yields its records."""

    def __init__(self, result: RunResult, figures: Figures, records: list[RecordRow]) -> None:
        self._result, figures = result, figures.with_applications()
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

    def __init__(self, results: FailureResults, runs: list[ScenarioRun]) -> None:
        results.results = [run._result for run in runs]
        worst = results.worst_run()
        vars(self).update(vars(next(run for run in runs if run._result is worst)))
        self._results = results
        self.runs = runs
        """One for each case and seed."""

    def __repr__(self) -> str:
        return "\n".join([*self._results.lines(), self._results.closing_line()])

    def _repr_html_(self) -> str:
        return f"<pre>{escape(repr(self))}</pre>"


class Sweep:
    """The finished runs of a sweep. Iterating over it yields its rows."""

    def __init__(self, results: SweepResults) -> None:
        self._results = results
        self.verdict: str = results.verdict.run
        """The worst verdict of its runs. It is at best `inconclusive` if one crashed or did not finish."""
        self.rows: list[dict[str, Any]] = list(results.rows())
        """One dict for each run, with the columns of `--csv`."""
        self.warnings: list[str] = results.warnings()
        """Each warning of any run, with the rows of the table that it concerns."""
        self.thresholds: dict[str, str | None] = {each.label: each.threshold or None for each in results.ranges()}
        """The last value of a range that works, or None, by the other settings, such as `acks=1` or an empty string."""
        self.windows: dict[str, list[tuple[str, str]]] = {each.label: each.windows for each in results.ranges()}
        """The lowest and the highest value of each stretch of a range that works, with the keys of `thresholds`."""

    def save(self, folder: str | PathLike[str]) -> Path:
        """Write the page, its plots as SVG and the rows as CSV, and return the path of the page."""
        return save_sweep(self._results, Path(folder))

    def __iter__(self) -> Iterator[dict[str, Any]]:
        return iter(self.rows)

    def __len__(self) -> int:
        return len(self.rows)

    def __repr__(self) -> str:
        return sweep_text(self._results)

    def _repr_html_(self) -> str:
        return notebook_html(self._results)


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
