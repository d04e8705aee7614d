"""Fits the table of a sweep into a terminal, with each row once."""

from __future__ import annotations

from dataclasses import replace
from typing import NamedTuple

from fencepost.analysis.cluster.wording import listed
from fencepost.analysis.report.figures.definitions import Figure
from fencepost.analysis.report.figures.table import Table
from fencepost.analysis.report.figures.text import single_block_lines, table_lines
from fencepost.analysis.report.layout import WIDTH, wrapped
from fencepost.base.columns import columns_of
from fencepost.scenario.sweep.combinations import SweepPlan


class FittedTable(NamedTuple):
    """`lines` show the columns of `table`. Those that did not fit are the first of its `others`."""

    lines: list[str]
    table: Table


def fitted(table: Table, plan: SweepPlan) -> FittedTable:
    """Move figures that are the same in every row into a sentence, and omit the least harmful until the rest fit."""
    with_medians = not plan.variations
    if with_medians and len(table.rows) == 1:  # seeds alone have no rows to compare
        return FittedTable(table_lines(table, with_medians=True, widens=True), table)
    constant = [figure for figure in table.columns if _is_constant(table, figure, with_medians=with_medians)]
    columns = [figure for figure in table.columns if figure not in constant]
    omitted: list[Figure] = []
    while True:
        lines = single_block_lines(replace(table, columns=columns), with_medians=with_medians)
        if len(columns) <= 1 or max(map(columns_of, lines)) <= WIDTH:
            break
        omitted.insert(0, min(reversed(columns), key=lambda figure: _importance(table, plan, figure)))
        columns.remove(omitted[0])
    sentences = []
    if constant:
        finished = next(row for row in table.rows if row.runs)
        sentences.append(f"In every row: {'; '.join(f'{each.title} {finished.cell(each)}' for each in constant)}.")
    if omitted:
        sentences.append(f"--verbose adds {listed([figure.title for figure in omitted])}.")
    if sentences:
        lines += ["", *(line for sentence in sentences for line in wrapped(sentence, 0, 2))]
    kept = [figure for figure in table.columns if figure not in omitted]
    return FittedTable(lines, replace(table, columns=kept, others=[*omitted, *table.others]))


def _is_constant(table: Table, figure: Figure, *, with_medians: bool) -> bool:
    """An unknown value stays a cell, and so does a range that has a median below it."""
    rows = [row for row in table.rows if row.runs]
    has_one_text = len(rows) > 1 and len({row.cell(figure) for row in rows}) == 1
    is_known = all(row.values(figure) and not row.has_unknown(figure) for row in rows)
    return has_one_text and is_known and not (with_medians and table.differs(figure))


def _importance(table: Table, plan: SweepPlan, figure: Figure) -> tuple[bool, int]:
    """What the user checks or chose counts as harm."""
    stated_kinds = {stated.kind for stated in (*plan.figures, *plan.checked_figures)}
    is_stated = figure.definition.subject == "check" or figure.kind in stated_kinds
    parts = [other for run in table.runs for other in run.harmful if other.kind == figure.kind]
    is_harmful = figure in parts if figure.subject else bool(parts)
    return is_stated or is_harmful, -figure.rank
