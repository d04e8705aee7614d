"""The summary of several runs: a headline, and a table whose rows open their runs."""

from __future__ import annotations

from collections.abc import Collection, Mapping, Sequence
from typing import Any

from fencepost.analysis.report.check_findings import CheckFindings, checks_sentence, failed_checks, led_by_checks
from fencepost.analysis.report.figures.definitions import LOST, Figure
from fencepost.analysis.report.figures.measurement import Figures, bound_legend, harm_amounts
from fencepost.analysis.report.figures.phrases import PREDICATES
from fencepost.analysis.report.figures.table import Row, Table
from fencepost.analysis.report.figures.text import time_legend
from fencepost.analysis.report.html.overview import TONES
from fencepost.analysis.report.terminal import closing_line_of_several
from fencepost.analysis.report.variants import ComparedRun, compare_runs
from fencepost.analysis.verdicts import BY_NAME, FAIL, worst

_MAIN_COLUMNS = 4
_HARM_COUNTS = PREDICATES.keys() - {"acked"}
_PREFERRED_KINDS = (("records_per_second",), ("p50", "steady_p50"), ("wait",))


def table_summary(
    table: Table, runs_by_row: Sequence[Sequence[Mapping[str, Any]]], main: Collection[Figure] = ()
) -> dict[str, Any]:
    """Return the columns and rows. Each run has the `source` that opens it, as in `ui.runs.sources`."""
    main = main or _main_columns(table)
    greatest = {figure: max(table.values(figure), default=0) for figure in table.columns}

    long_times = set(filter(table.reaches_seconds, table.columns))

    def column(figure: Figure) -> dict[str, Any]:
        return {"title": figure.title, "sentence": figure.definition.sentence, "is_minor": figure not in main}

    def cell(row: Row, figure: Figure) -> dict[str, Any]:
        share = (row.median(figure) or 0) / (greatest[figure] or 1)
        text = row.cell(figure, in_seconds=figure in long_times)
        return {"text": text, "share": round(share, 3), "is_harm": table.is_worse(row, figure)}

    rows = [
        {
            "labels": row.labels,
            "verdict": row.verdict,
            "runs": runs,
            "cells": [cell(row, column) for column in table.columns],
        }
        for row, runs in zip(table.rows, runs_by_row, strict=True)
    ]
    return {
        "headings": table.headings,
        "columns": list(map(column, table.columns)),
        "rows": rows,
        "legend": " ".join(time_legend(table)),
        "short_legend": " ".join(bound_legend(main, table.runs)),
    }


def _main_columns(table: Table) -> set[Figure]:
    """Return the columns to show at first: all harm to records and sends, and a throughput, a latency and a wait."""
    main = {figure for figure in table.columns if figure.kind in _HARM_COUNTS}
    for kinds in _PREFERRED_KINDS:
        if figures := [figure for figure in table.columns if figure.kind in kinds]:
            main.add(max(figures, key=lambda figure: (-figure.rank, max(table.values(figure), default=0))))
    others = [figure for figure in table.columns if figure not in main]
    others.sort(key=lambda figure: not any(row.is_harmful(figure) for row in table.rows))
    return main.union(others[: max(0, _MAIN_COLUMNS - len(main))])


def comparison_summary(stored: Sequence[Mapping[str, Any]], sources: Sequence[Mapping[str, Any]]) -> dict[str, Any]:
    """Compare runs as the terminal does. Each is a result of `stored_run`."""
    runs = list(map(_restored_run, stored))
    comparison, verdicts = compare_runs(runs), [BY_NAME[run.verdict] for run in runs]
    finding = checks_sentence([(label, [run.checks]) for label, run in zip(comparison.labels, runs, strict=True)])
    return table_summary(comparison.table, [[{"source": source}] for source in sources]) | {
        "name": runs[0].scenario,
        "detail": f"{len(runs)} runs",
        "sentences": led_by_checks(finding, comparison.headline, has_loss=any(comparison.table.values(LOST))),
        "failed_checks": failed_checks(run.checks for run in runs),
        "closing": closing_line_of_several(verdicts, sum(run.has_unchecked_loss for run in runs)),
        "tone": TONES.get(worst(verdicts), ""),
        "warnings": _warnings(runs, comparison.table),
        "worst_row": max(range(len(runs)), key=lambda row: (verdicts[row] is FAIL, harm_amounts(runs[row].figures))),
    }


def _warnings(runs: Sequence[ComparedRun], table: Table) -> list[str]:
    """Return each distinct warning, followed by its rows."""
    labels: dict[str, list[str]] = {}
    for run, row in zip(runs, table.rows, strict=True):
        for warning in dict.fromkeys(run.warnings):
            labels.setdefault(warning, []).append(row.labels[0])
    return [f"{text} ({'all runs' if len(own) == len(runs) else '; '.join(own)})" for text, own in labels.items()]


def led_by_incident(comparison: dict[str, Any]) -> dict[str, Any]:
    """Open on the first run, which is an incident, if all went as expected. Its fix may have the longer wait."""
    return comparison if comparison["tone"] in TONES.values() else comparison | {"worst_row": 0}


def stored_run(run: ComparedRun) -> dict[str, Any]:
    """Return a run in a form for JSON, whose keys cannot be figures."""
    figures = run.figures
    readings = [
        [list(figure), value, figure in figures.harmful, figures.periods.get(figure, 0)]
        for figure, value in figures.values.items()
    ]
    lower_bounds = list(map(list, sorted(figures.lower_bounds)))
    return run._asdict() | {"figures": readings, "lower_bounds": lower_bounds, "checks": run.checks._asdict()}


def _restored_run(stored: Mapping[str, Any]) -> ComparedRun:
    readings = [(Figure(*figure), *rest) for figure, *rest in stored["figures"]]
    figures = Figures(
        {figure: value for figure, value, _, _ in readings},
        frozenset(figure for figure, _, is_harmful, _ in readings if is_harmful),
        {figure: periods for figure, _, _, periods in readings if periods},
        lower_bounds=frozenset(Figure(*figure) for figure in stored.get("lower_bounds", ())),
    )
    fields = {**stored, "figures": figures, "checks": CheckFindings(**stored.get("checks", {}))}
    return ComparedRun(*(fields[name] for name in ComparedRun._fields))
