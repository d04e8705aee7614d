"""The answer of the standard failures as the Result page draws it. `ui/frontend/result/types.d.ts` lists the fields."""

from __future__ import annotations

from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass, replace
from typing import Any

from fencepost.analysis.outages.amount import Amount
from fencepost.analysis.plurals import noun_for
from fencepost.analysis.report import CheckResult, RunResult
from fencepost.analysis.report.check_findings import CheckFindings, failed_checks, is_limit
from fencepost.analysis.report.figures.definitions import Figure
from fencepost.analysis.report.figures.table import Row, Table
from fencepost.analysis.report.html.overview import TONES
from fencepost.analysis.report.summary.of_table import table_summary
from fencepost.analysis.report.variants import verdict_label
from fencepost.analysis.verdicts import FAIL, PASS
from fencepost.analysis.wording import count, listed
from fencepost.scenario.study.failure_results import FailureResults

SourceOf = Callable[[RunResult], Mapping[str, Any] | None]
"""Returns the `source` that opens a run, as in `ui.runs.sources`, or None if the page cannot open it."""

_TIME = Figure("wait")
_BAR_LIMITS = 2
"""A full bar is this many times its limit, so that the limit keeps its place while the table fills."""


@dataclass(frozen=True, slots=True)
class _Limit:
    """A check that limits a time, with its results in each row."""

    check: CheckResult
    limit_s: float
    by_row: Sequence[Sequence[CheckResult]]

    @property
    def column(self) -> dict[str, Any]:
        check = self.check
        title = check.limited_waits[-1][1].title if check.limited_waits else check.statement
        limit = f"{check.id}: limit {self.limit_s:g} s"
        return {"title": title, "sentence": f"{check.kind} {check.statement}", "is_minor": False, "limit": limit}

    def cell(self, row: int) -> dict[str, Any]:
        checks = self.by_row[row]
        amounts = [Amount(check.margin.figure, check.margin.is_lower_bound) for check in checks if check.margin]
        if not amounts:
            return {"text": "?" if checks else "-", "share": 0, "is_harm": False}
        longest = Amount.greatest(amounts)
        return {
            "text": _TIME.range_text([longest], in_seconds=True),
            "share": round(min(1, longest.value / (_BAR_LIMITS * self.limit_s)), 3),
            "limit_share": 1 / _BAR_LIMITS,
            "is_harm": any(check.is_failure for check in checks),
        }

    def shows(self, table: Table, figure: Figure) -> bool:
        """Whether a column of the table would repeat this one."""
        is_own_term = any(term == figure for term, _ in self.check.term_values)
        texts = tuple(self.cell(row)["text"] for row in range(len(table.rows)))
        has_same_cells = figure.is_time and tuple(row.cell(figure, in_seconds=True) for row in table.rows) == texts
        return is_own_term or has_same_cells


def failure_summary(results: FailureResults, source_of: SourceOf) -> dict[str, Any]:
    """Return the summary of the runs so far, of which there must be one. Every kind has its row from the start."""
    finished, expected = results.by_row(), results.expected_by_row()
    runs_by_row = [finished.get(name, []) for name in expected]
    table = results.table()
    own_rows = dict(zip(finished, table.rows, strict=True))
    rows = [own_rows.get(name, Row([name], [])) for name in expected]
    table = replace(table, rows=list(map(_with_progress, rows, map(len, runs_by_row), expected.values())))
    limits = _limits(runs_by_row)
    table = replace(
        table, columns=[each for each in table.columns if not any(own.shows(table, each) for own in limits)]
    )
    summary = table_summary(table, [_runs(results, runs, source_of) for runs in runs_by_row], main=table.columns)
    for index, row in enumerate(summary["rows"]):
        row["cells"][:0] = (limit.cell(index) for limit in limits)
    plans = results.chosen.plans
    return summary | {
        "columns": [*(limit.column for limit in limits), *summary["columns"]],
        "legend": " ".join([summary["short_legend"], *results.notes()]).strip(),
        "name": plans[0].scenario.name,
        "detail": f"{count(len(plans), 'case')} \N{MULTIPLICATION SIGN} {count(results.seed_count, 'seed')}",
        "sentences": _sentences(results),
        "closing": _closing_line(results),
        "tone": TONES.get(results.verdict, ""),
        "warnings": results.remarks(),
        "causes": [broken.text for broken in results.broken_checks()],
        "failed_checks": failed_checks(map(CheckFindings.of, results.results)),
        "worst_row": list(expected).index(results.chosen.row_of(results.worst_run().variant)),
    }


def _sentences(results: FailureResults) -> list[str]:
    """Until all runs have finished, a finding is only about some of the kinds."""
    finding, *others = results.sentences()
    if results.is_complete:
        return [finding, *others]
    if results.verdict is FAIL:
        return [f"After {len(results.results):,} of {results.expected_count:,} runs: {finding}"]
    return [finding]


def _unexpected_failures(results: FailureResults) -> list[str]:
    checks = (check for result in results.results for check in result.checks)
    return list(dict.fromkeys(check.id for check in checks if check.is_failure and not check.is_as_expected))


def _closing_line(results: FailureResults) -> str:
    """The heading, just above it, has counted the kinds."""
    if results.verdict is FAIL and (names := _unexpected_failures(results)):
        return FAIL.closing_line(f"{noun_for(len(names), 'check')} {listed(names)} failed.")
    if results.verdict is PASS:
        return PASS.closing_line(f"{count(len(results.results), 'run')} passed.{results.loss_note()}")
    return results.closing_line()


def _with_progress(row: Row, done: int, expected: int) -> Row:
    """A row has not passed until all of its runs have."""
    if done < expected and row.verdict in ("", PASS.word):
        return replace(row, verdict=f"{done} of {count(expected, 'run')} done" if done else "not run")
    return replace(row, verdict=row.verdict_with_reason)


def _limits(runs_by_row: Sequence[Sequence[RunResult]]) -> list[_Limit]:
    """Return the limits on times. The scenario's own variants may give one ID to several checks."""
    checks_by_row = [[check for run in runs for check in run.checks if check.expected != "any"] for runs in runs_by_row]
    limits: dict[tuple[str, str], _Limit] = {}
    for check in (check for checks in checks_by_row for check in checks):
        key, margin = (check.id, check.statement), check.margin
        if key not in limits and is_limit(check) and margin and margin.unit == "s" and margin.limit > 0:
            own = [[other for other in checks if (other.id, other.statement) == key] for checks in checks_by_row]
            limits[key] = _Limit(check, margin.limit, own)
    return list(limits.values())


def _runs(results: FailureResults, runs: Sequence[RunResult], source_of: SourceOf) -> list[dict[str, Any]]:
    """Return the worst run on each seed that the page can open, the worst of all first."""
    by_seed: dict[int, dict[str, Any]] = {}
    for run in results.worst_first(runs):
        if source := source_of(run):
            source = {**source, "seed": str(run.seed)}
            by_seed.setdefault(run.seed, {"source": source, "verdict": verdict_label(run), "replay": run.replay})
    return list(by_seed.values())
