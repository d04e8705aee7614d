"""An answer as the Result page of the web UI draws it. `ui/frontend/result/types.d.ts` lists the fields."""

from __future__ import annotations

from collections.abc import Callable, Collection, Mapping, Sequence
from typing import Any

from fencepost.analysis.report.figures.definitions import Figure
from fencepost.analysis.report.figures.measurement import bound_legend
from fencepost.analysis.report.figures.table import Row
from fencepost.analysis.report.figures.text import time_legend
from fencepost.analysis.report.html.overview import TONES
from fencepost.analysis.verdicts import PASS
from fencepost.analysis.wording import listed
from fencepost.base.json_objects import with_all_fields
from fencepost.scenario.language.programs.secret_values import saved_override
from fencepost.scenario.study.answer.answer import Answer, AnswerRow
from fencepost.scenario.study.formats import plots
from fencepost.scenario.study.formats.side_by_side import side_by_side
from fencepost.scenario.study.outcome import Outcome
from fencepost.scenario.study.study import Study

SourceOf = Callable[[Outcome], Mapping[str, Any] | None]
"""Returns the `source` that opens a run, as in `ui.runs.sources`, or None if the page cannot open it."""

_BAR_LIMITS = 2
"""A full bar is this many times its limit, so that the limit keeps its place while the table fills."""


def page_data(answer: Answer, source_of: SourceOf) -> dict[str, Any]:
    """Return the headline, the table and the causes."""
    findings, table, first = answer.findings, answer.tables.wide, _first_columns(answer)
    columns = [_Column(answer, figure, is_minor=figure not in first) for figure in table.columns]
    notes = answer.notes_on(first)
    further_notes = [f"Note: {note}." for note in answer.notes_on(table.columns) if note not in notes]
    if any(row.was for row in table.rows):
        notes = ["an arrow leads from what a figure was in the base to what it is now", *notes]
    rows = [
        {
            "labels": list(row.labels),
            "verdict": row.verdict if answer.tables.compared_headings else own.verdict,
            "needs_attention": any(outcome.words is not PASS for outcome in own.outcomes),
            "runs": _runs(answer, own.outcomes, source_of),
            "cells": [column.cell(row, own) for column in columns],
        }
        for row, own in zip(table.rows, answer.rows, strict=True)
    ]
    return {
        "name": answer.scenario,
        "detail": answer.size,
        "sentences": [*findings.heading, *(f"{text.removesuffix('.')}." for text in answer.preface)],
        "closing": findings.verdict.closing_line(findings.reason_below_heading or findings.reason),
        "expectation": _expectation(answer),
        "tone": TONES.get(findings.verdict, ""),
        "warnings": [*answer.warnings, *answer.moments_hint()],
        "failed_checks": answer.failed_checks,
        "causes": [cause.sentences for cause in answer.causes],
        "headings": table.headings,
        "columns": [column.heading for column in columns],
        "rows": rows,
        "side_by_side": _side_by_side(answer),
        "has_cases": answer.has_cases,
        "legend": " ".join([*time_legend(table), *further_notes, *findings.notes]),
        "short_legend": " ".join([*bound_legend(first, table.runs), *findings.notes]),
        "notes": notes,
        "worst_row": answer.worst_row,
        "recommended_row": answer.recommended_row,
        "suggests_jitter": answer.repeats_moments,
        "plots": list(map(_plot, plots.plots_of(answer))),
    }


def simulating_page_data(answer: Answer, study: Study) -> dict[str, Any]:
    """Return the data for a page that has no saved runs, and opens each by simulating it from the scenario."""
    backend = study.backends[0]
    return page_data(answer, _simulated_source) | {
        "backend": backend,
        "rerun_note": "" if backend == "sim" else rerun_note(f"on {backend}"),
        "experiment": _options_of(study),
    }


def rerun_note(circumstance: str) -> str:
    """Return the warning for a row whose run cannot be repeated exactly."""
    return f"The sweep ran {circumstance}. This is a new simulation of the row, so its figures may differ."


def led_by_incident(data: dict[str, Any]) -> dict[str, Any]:
    """Open on the first run, which is an incident, if all went as expected. Its fix may have the longer wait."""
    return data if data["tone"] in TONES.values() else data | {"worst_row": 0}


def _expectation(answer: Answer) -> str:
    """A PASS below a heading about a failed check needs its reason."""
    if answer.findings.verdict is PASS and answer.failed_checks:
        return f"It passes because the scenario expects {listed(answer.failed_checks)} to fail."
    return ""


def _first_columns(answer: Answer) -> Collection[Figure]:
    """Values side by side leave room only for the limited figures, and for harm to records."""
    tables = answer.tables
    if not (tables.compared_headings and tables.limits):
        return tables.first
    amounts = (figure for figure in tables.first if not figure.is_time and any(tables.wide.values(figure)))
    return {*tables.limits, *tables.brief.leading, *amounts}


def _side_by_side(answer: Answer) -> dict[str, Any] | None:
    table = answer.tables.wide
    if not answer.tables.compared_headings:
        return None
    layout = side_by_side(table, answer.tables.compared_headings)
    indexes = {tuple(row.labels): index for index, row in enumerate(table.rows)}
    lines = [
        {"labels": list(name), "rows": [indexes[tuple(row.labels)] for row in rows]}
        for name, *rows in zip(layout.names, *layout.groups.values(), strict=True)
    ]
    return {"headings": list(layout.headings), "groups": list(layout.groups), "lines": lines}


class _Column:
    """A figure with a limit has bars that are relative to it, and any other bars that are relative to its greatest."""

    def __init__(self, answer: Answer, figure: Figure, *, is_minor: bool) -> None:
        self._table, self._figure = answer.tables.wide, figure
        self._limit, self._is_minor = answer.tables.limits.get(figure), is_minor
        self._is_of_range = answer.searched is not None
        self._greatest = max(self._table.values(figure), default=0)
        self._in_seconds = self._limit is not None or self._table.reaches_seconds(figure)

    @property
    def heading(self) -> dict[str, Any]:
        figure, limit = self._figure, self._limit
        if limit is None:
            return {"title": figure.title, "sentence": figure.definition.sentence, "is_minor": self._is_minor}
        text = f"{limit.check}: limit {limit.seconds:g} s"
        return {"title": limit.title, "sentence": limit.condition, "is_minor": self._is_minor, "limit": text}

    def cell(self, row: Row, own: AnswerRow) -> dict[str, Any]:
        figure, value = self._figure, row.median(self._figure) or 0
        has_failed = any(check.has_failed and figure in check.figures for run in own.outcomes for check in run.checks)
        cell = {"text": row.cell(figure, in_seconds=self._in_seconds), "is_harm": has_failed}
        if self._limit is None or not row.values(figure):
            # A range looks for the values that pass, so only its checks say which wait is too long.
            is_left_to_checks = self._limit is not None or (self._is_of_range and figure.is_time)
            is_harm = has_failed or (not is_left_to_checks and self._table.is_worse(row, figure))
            return cell | {"share": round(value / (self._greatest or 1), 3), "is_harm": is_harm}
        share = min(1, figure.seconds(value) / (_BAR_LIMITS * self._limit.seconds))
        return cell | {"share": round(share, 3), "limit_share": 1 / _BAR_LIMITS}


def _runs(answer: Answer, outcomes: Sequence[Outcome], source_of: SourceOf) -> list[dict[str, Any]]:
    """Return the worst run on each seed that the page can open, the worst of all first."""
    by_seed: dict[int, dict[str, Any]] = {}
    for run in outcomes:
        if run.seed not in by_seed and (source := source_of(run)) is not None:
            replay = answer.replay(run)
            by_seed[run.seed] = {"source": source, "verdict": run.label, "problem": run.problem, "replay": replay}
    return list(by_seed.values())


def _simulated_source(run: Outcome) -> dict[str, Any]:
    overrides = tuple(map(saved_override, run.combination.overrides))
    return {"variant": run.combination.variant or "", "seed": str(run.seed), "set": overrides}


def _plot(plot: plots.Plot) -> dict[str, Any]:
    series = [with_all_fields(series) | {"path": series.path} for series in plot.series]
    area = {"left": plots.LEFT, "right": plots.RIGHT, "top": plots.TOP, "bottom": plots.BOTTOM}
    axes = {"x_title": plot.x_title, "x_ticks": plot.x_ticks, "y_ticks": plot.y_ticks}
    return {"title": plot.title, "series": series, "thresholds": plot.thresholds, "area": area, **axes}


def _options_of(study: Study) -> dict[str, Any]:
    """Return the options that repeat the study on its scenario."""
    first = study.combinations[0]
    variants = list(dict.fromkeys(combination.variant or "" for combination in study.combinations))
    return {
        "vary": [f"{variation.name}={','.join(variation.values)}" for variation in study.variations],
        "seed": str(study.seeds.start),
        "seeds": str(len(study.seeds)),
        "set": tuple(map(saved_override, first.overrides[: len(first.overrides) - len(first.paths)])),
        "variants": variants if any(variants) and not study.has_failures else [],
    }
