"""The one table with which a terminal and a summary compare variants or the values of a sweep."""

from __future__ import annotations

from collections.abc import Collection, Iterable
from dataclasses import replace
from typing import NamedTuple

from fencepost.analysis.report.figures.definitions import CHAIN, LOST, Figure
from fencepost.analysis.report.figures.measurement import Figures, in_order, waits_by_role
from fencepost.analysis.report.figures.table import Table
from fencepost.analysis.report.figures.text import single_block_lines, table_lines
from fencepost.analysis.report.layout import WIDTH, shortened, wrapped
from fencepost.analysis.wording import listed
from fencepost.base.columns import columns_of
from fencepost.base.plain_text import shown

_REPEATED = Figure("repeated")
_FOLLOW_FROM_WAITS = ("stall", "unwritable", "offline", "downtime", "pending", "rebalances", "moved")
_SAME_TIME_MS = 2
_REASON_LENGTH_MAX = 32


class FittedTable(NamedTuple):
    """`lines` show the columns of `table`. Those that did not fit are the first of its `others`."""

    lines: list[str]
    table: Table


def brief(table: Table, checked: Collection[Figure], chosen: Collection[Figure] = ()) -> Table:
    """Lead with the waits. Move to `others` the figures that repeat them, unless the user checks or chose those."""
    stated_kinds = {figure.kind for figure in (*checked, *chosen)}
    columns = set(table.columns)
    if any(figure.kind == "wait" for figure in columns):
        columns -= {
            figure for figure in columns if figure.kind in _FOLLOW_FROM_WAITS and figure.kind not in stated_kinds
        }
    lacks_repeats = table.values(_REPEATED) and all(figure.kind != "repeated" for figure in columns)
    if lacks_repeats and LOST in columns and not chosen:
        columns.add(_REPEATED)
    columns -= repeated_times(table, columns, chosen)
    waits_first = sorted(in_order(columns), key=lambda figure: figure.kind != "wait")
    return replace(table, columns=waits_first, others=in_order({*table.columns, *table.others} - columns))


def led_by(table: Table, figures: Iterable[Figure]) -> Table:
    """Begin with some figures. A column that has the same values stands for one, and a wait that one shows goes."""
    leading = list(dict.fromkeys(_column_for(table, figure) for figure in figures if table.values(figure)))
    rest = [figure for figure in table.columns if figure not in leading]
    repeated = repeated_times(table, [*leading, *rest]).intersection(rest) if leading else set()
    others = in_order({*table.others, *repeated}.difference(leading))
    columns = [*leading, *(figure for figure in rest if figure not in repeated)]
    return replace(table, columns=columns, others=others, leading=leading)


def _column_for(table: Table, figure: Figure) -> Figure:
    if figure in table.columns or any(figure in run.endless for run in table.runs):
        return figure
    return next((column for column in table.columns if _stands_for(table, column, figure)), figure)


def _stands_for(table: Table, column: Figure, figure: Figure) -> bool:
    """Whether a column is the total of a figure and equals it, or is the wait that a check's term measures."""
    if column == Figure(figure.kind):
        return table.cells(column) == table.cells(figure)
    limited = {wait for run in table.runs for term, wait in run.limited_waits if term == figure}
    waits = {wait for run in table.runs for wait in waits_by_role(run.values).get(column, [column])}
    return bool(waits) and waits <= limited and _repeats(table, figure, column)


def repeated_times(table: Table, columns: Collection[Figure], chosen: Collection[Figure] = ()) -> set[Figure]:
    """Return the columns that would give a wait a second figure: either a check's value, or the measured one."""
    measured = [figure for figure in columns if figure.is_time and figure.kind != "checked_time"]
    terms = {figure for figure in columns if figure.kind == "checked_time"}
    repeated = {term for term in terms if any(_repeats(table, term, figure) for figure in measured)}
    shown_terms = terms - repeated
    return repeated | {
        wait for wait in measured if wait not in chosen and _is_shown_by_checks(table, wait, shown_terms)
    }


def _repeats(table: Table, term: Figure, figure: Figure) -> bool:
    """Whether a check's time adds nothing to a figure. In a row that passed, it may also include the start-up."""
    if term.role == CHAIN:
        return False
    scale = 1000 if figure.definition.unit == "s" else 1
    is_ever_equal = False
    for row in table.rows:
        for run in (run for run in row.runs if run.values.get(term) is not None):
            excess_ms = run.amount(term) - scale * run.amount(figure)
            is_equal = run.values.get(figure) is not None and abs(excess_ms) <= _SAME_TIME_MS
            is_harmless_excess = figure.kind == "wait" and excess_ms > 0 and not row.reason
            if not (is_equal or is_harmless_excess):
                return False
            is_ever_equal |= is_equal
    return is_ever_equal


def _is_shown_by_checks(table: Table, wait: Figure, columns: Collection[Figure]) -> bool:
    """Whether the columns of checks stand for a wait. If the two differ, the check's value explains the verdict."""
    runs = [run for run in table.runs if run.values.get(wait) is not None]
    limits = {(term, own) for run in table.runs for term, own in run.limited_waits if term in columns}

    def is_shown(run: Figures, own: Figure) -> bool:
        checked_ms = [run.amount(term) for term, limited in limits if limited == own]
        is_outside_window = 1000 * run.amount(own) > max(checked_ms, default=0) + _SAME_TIME_MS
        return bool(checked_ms) and not (is_outside_window and own in run.harmful)

    return bool(runs) and all(
        is_shown(run, own) for run in runs for own in waits_by_role(run.values).get(wait) or [wait]
    )


def reason_text(names: Iterable[str]) -> str:
    """Return the checks or errors behind a row's verdict. Of several long ones, it has the first and their number."""
    first, *others = [shown(name) for name in dict.fromkeys(names)] or [""]
    text = ", ".join([first, *others])
    if len(text) <= _REASON_LENGTH_MAX:
        return text
    return shortened(first, _REASON_LENGTH_MAX, keeps_end=True) + (f" +{len(others)}" if others else "")


def fitted(table: Table, stated: Collection[Figure], *, with_medians: bool = False) -> FittedTable:
    """Until the table fits, move figures that are the same in every row into a sentence, then omit minor ones."""
    lines = single_block_lines(table, with_medians=with_medians)
    if max(map(columns_of, lines)) <= WIDTH:
        return FittedTable(lines, table)
    optional = [figure for figure in table.columns if figure not in table.leading]
    constant = [figure for figure in optional if _is_constant(table, figure, with_medians=with_medians)]
    columns = [figure for figure in table.columns if figure not in constant]
    omitted: list[Figure] = []
    while True:
        lines = single_block_lines(replace(table, columns=columns), with_medians=with_medians)
        if len(columns) <= 1 or max(map(columns_of, lines)) <= WIDTH:
            break
        if not (optional := [figure for figure in columns if figure not in table.leading]):
            lines = table_lines(replace(table, columns=columns), with_medians=with_medians)
            break
        omitted.insert(0, min(reversed(optional), key=lambda figure: _importance(table, stated, figure)))
        columns.remove(omitted[0])
    sentences = []
    if constant:
        finished = next(row for row in table.rows if row.runs)
        values = (f"{figure.short_title} {finished.cell(figure)}" for figure in constant)
        sentences.append(f"In every row: {'; '.join(values)}.")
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


def _importance(table: Table, stated: Collection[Figure], figure: Figure) -> tuple[bool, int]:
    """What the user checks or chose counts as harm."""
    is_stated = figure.definition.subject == "check" or any(figure.kind == own.kind for own in stated)
    parts = [other for run in table.runs for other in run.harmful if other.kind == figure.kind]
    is_harmful = figure in parts if figure.subject else bool(parts)
    return is_stated or is_harmful, -figure.rank
