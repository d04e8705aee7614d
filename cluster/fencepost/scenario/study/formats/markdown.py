"""An answer as the summary that `--summary` writes."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import replace

from fencepost.analysis.report.figures.measurement import bound_legend
from fencepost.analysis.report.figures.table import Table
from fencepost.analysis.report.markdown import Failure, MarkdownSummary, SummaryRow, SummaryTable
from fencepost.scenario.study.answer.answer import Answer, Cause
from fencepost.scenario.study.formats.side_by_side import side_by_side

_REMARKS_MAX = 3


def markdown_summary(answer: Answer, command: str) -> MarkdownSummary:
    """Return the summary. `command` repeats the whole study."""
    findings, table = answer.findings, answer.table
    headline = [sentence for paragraph in findings.headline for sentence in paragraph if sentence != findings.reason]
    return MarkdownSummary(
        verdict=findings.verdict,
        reason=findings.reason,
        basis=answer.basis,
        preface=answer.preface,
        tables=[_table(answer)],
        failures=[Failure(_subject(answer, cause), cause.finding, cause.text, cause.check) for cause in answer.causes],
        notes=[
            " ".join([*headline, *findings.notes]),
            *bound_legend(table.columns, table.runs),
            *_remarks([*answer.warnings, *answer.moments_hint("--set step-jitter=500ms")]),
        ],
        command=command,
    )


def _subject(answer: Answer, cause: Cause) -> str:
    if cause.outcome is None or not answer.has_several_seeds:
        return cause.subject
    return ", ".join(filter(None, (cause.subject, f"seed {cause.outcome.seed}")))


def _table(answer: Answer) -> SummaryTable:
    kept = [(row, own) for row, own in zip(answer.table.rows, answer.rows, strict=True) if own.is_in_summary]
    table = replace(answer.table, rows=[row for row, _ in kept])
    if answer.tables.compared_headings:
        marked = {row.labels[0] for row, own in kept if own.needs_attention}
        return _side_by_side(table, answer.tables.compared_headings, marked)
    rows = [
        SummaryRow([*row.labels, row.verdict_with_reason, *map(row.cell, table.columns)], own.needs_attention)
        for row, own in kept
    ]
    headings = [*table.headings, "verdict", *(figure.short_title for figure in table.columns)]
    return SummaryTable(headings, rows, len(table.headings) + 1)


def _side_by_side(table: Table, compared_headings: int, marked: set[str]) -> SummaryTable:
    layout = side_by_side(table, compared_headings)
    headings = list(layout.headings)
    lines = [list(name) for name in layout.names]
    for title, rows in layout.groups.items():
        headings += [title, *(figure.short_title for figure in table.columns)]
        for cells, row in zip(lines, rows, strict=True):
            cells.extend([row.verdict_with_reason, *map(row.cell, table.columns)])
    return SummaryTable(headings, [SummaryRow(cells, cells[0] in marked) for cells in lines], len(layout.headings))


def _remarks(sentences: Sequence[str]) -> list[str]:
    """Return one paragraph, or none."""
    stated = [sentence.removesuffix(".") for sentence in sentences]
    if len(stated) > _REMARKS_MAX:
        stated[_REMARKS_MAX:] = [f"{len(stated) - _REMARKS_MAX} more in the command's output"]
    return [f"Remarks: {' · '.join(stated)}."] if stated else []
