"""The table that ends an incident's output: the figure of its chart, and what else its variants change."""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from dataclasses import replace

from fencepost.analysis.report import RunResult
from fencepost.analysis.report.figures.definitions import LOST, Figure
from fencepost.analysis.report.figures.measurement import waited_longest_at_startup
from fencepost.analysis.report.figures.table import Table
from fencepost.analysis.report.figures.text import TextRow, grid_lines, time_legend
from fencepost.analysis.report.terminal import AS_WRITTEN
from fencepost.base.plain_text import shown
from fencepost.scenario.study.answer.answer import Answer

_OMITTED = ("acked", "rebalances", "moved")
"""They only mirror the sends that failed and the waits of a group."""


def incident_sentences(results: Sequence[RunResult]) -> list[str]:
    """Return an incident's symptom and the figure of its chart for a summary, because it passes if it is reproduced."""
    stories = [(result.variant or AS_WRITTEN, result.incident) for result in results if result.incident]
    charted = [f"{story.curve.title} ({name}): {story.curve.figure}." for name, story in stories if story.curve]
    return [f"This is an incident. Symptom: {stories[0][1].symptom}", *charted] if stories else []


def incident_table(answer: Answer, results: Sequence[RunResult]) -> str:
    """Return the comparison of an incident with its variants, or "" unless it and its fix have a chart."""
    curves = [result.incident.curve if result.incident else None for result in results]
    lead = curves[0]
    if not lead or not any(curves[1:]) or len(results) < len(answer.rows):
        return ""
    table = answer.tables.wide
    last_points = [curve.points[-1][1] for curve in curves if curve]
    figures = _other_figures(table, leads_with_time=lead.is_duration)
    repeated = {figure for figure in figures if table.values(figure) == last_points} - {LOST}
    columns = dict.fromkeys([*table.leading, *(figure for figure in figures if figure not in repeated)])
    table = replace(table, columns=list(columns))
    titles = ["verdict", shown(lead.title), *(figure.title for figure in table.columns)]
    rows = []
    for row, curve in zip(table.rows, curves, strict=True):
        cells = [row.verdict_with_reason, curve.figure if curve else "not charted", *map(row.cell, table.columns)]
        rows.append(TextRow([shown(label) for label in row.labels], cells))
    return "\n".join([*grid_lines(table.headings, titles, rows), *time_legend(table), *_omissions(results, table)])


def _omissions(results: Sequence[RunResult], table: Table) -> Iterator[str]:
    """Say which times the figures leave out, because the lanes above them show those."""
    if overtime := next((result.overtime for result in results if result.overtime), None):
        yield f"The first figure ends with the duration, at {overtime.from_s:g} s. It omits overtime."
    delays = (delay for result in results for delay in result.delays)
    compared = (delay for delay in delays if Figure("wait", delay.stated_name, delay.kind) in table.columns)
    if any(map(waited_longest_at_startup, compared)):
        yield "The longest wait omits the usual start-up, such as a group's first join."


def _other_figures(table: Table, *, leads_with_time: bool) -> list[Figure]:
    """Return the counts that differ, one time that improves, and one that gets worse.

    One outage shows in many times, such as each client's wait, so the others would repeat these.
    """
    figures = [figure for figure in table.columns if not figure.definition.is_secondary and figure.kind not in _OMITTED]
    counts = dict.fromkeys(Figure(figure.kind) for figure in figures if not figure.is_time)
    has_loss = any(table.values(LOST)) or any(row.has_unknown(LOST) for row in table.rows)
    chosen = [figure for figure in counts if table.differs(figure) or (figure == LOST and has_loss)]
    written, *variants = table.rows
    gains: dict[Figure, float] = {}
    costs: dict[Figure, float] = {}
    for figure in (figure for figure in figures if figure.is_time):
        before = written.median(figure) or 0
        after = [value for row in variants for value in row.values(figure)] or [before]
        is_recurring = any(run.periods.get(figure, 0) > 1 for run in written.runs)  # a longest wait shows one period
        if figure.exceeds(before, min(after)) and (is_recurring or not leads_with_time):
            gains[figure] = before - min(after)
        if figure.exceeds(max(after), before):
            costs[figure] = max(after) - before
    return list(dict.fromkeys([*chosen, *_most_serious(gains), *_most_serious(costs)]))


def _most_serious(changes: Mapping[Figure, float]) -> list[Figure]:
    """Return the figure of the worst kind that changed most, if there is any."""
    return sorted(changes, key=lambda figure: (figure.rank, -changes[figure]))[:1]
