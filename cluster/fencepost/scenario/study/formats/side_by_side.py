"""Lays out a table with a group of columns for each value of its last headings."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import replace
from typing import NamedTuple

from fencepost.analysis.report.figures.definitions import Figure
from fencepost.analysis.report.figures.one_table import FittedTable
from fencepost.analysis.report.figures.table import Row, Table
from fencepost.analysis.report.layout import WIDTH, wrapped
from fencepost.analysis.wording import listed
from fencepost.base.columns import aligned, columns_of
from fencepost.base.plain_text import shown
from fencepost.scenario.study.answer.row_names import settings_of

_GAP = 3


class SideBySide(NamedTuple):
    """`names` label the lines, and `groups` has the row of each line for each combination of values."""

    headings: Sequence[str]
    names: Sequence[Sequence[str]]
    groups: dict[str, list[Row]]


def side_by_side(table: Table, compared_headings: int) -> SideBySide:
    """Turn the last headings of a table into groups of columns. Every group must have the same lines."""
    first = len(table.headings) - compared_headings
    groups: dict[str, list[Row]] = {}
    for row in table.rows:
        groups.setdefault(", ".join(settings_of(table, row)[first:]), []).append(row)
    names = dict.fromkeys(tuple(row.labels[:first]) for row in table.rows)
    return SideBySide(table.headings[:first], list(names), groups)


def side_by_side_lines(table: Table, compared_headings: int) -> FittedTable:
    """Omit minor figures until two groups fit beside each other. Further groups continue below."""
    layout = side_by_side(table, compared_headings)
    labels = ["", *aligned([layout.headings, *([shown(label) for label in name] for name in layout.names)])]
    columns = [figure for figure in table.columns if figure in table.leading or any(table.values(figure))]
    omitted: list[Figure] = []
    while True:
        blocks = [_block(title, rows, columns) for title, rows in layout.groups.items()]
        is_needed = len(columns) <= 1 or columns[-1] in table.leading
        if is_needed or _width([labels, *blocks[:2]]) <= WIDTH:
            break
        omitted.insert(0, columns.pop())
    bands = [[labels]]
    for block in blocks:
        if len(bands[-1]) > 1 and _width([*bands[-1], block]) > WIDTH:
            bands.append([labels])
        bands[-1].append(block)
    lines = [line for band in bands for line in ("", *_beside(band))][1:]
    if omitted:
        lines += wrapped(f"--verbose adds {listed([figure.title for figure in omitted])}.", 0, 2)
    return FittedTable(lines, replace(table, columns=columns))


def _block(title: str, rows: Sequence[Row], columns: Sequence[Figure]) -> list[str]:
    """The figures of the failed checks are beside each verdict, so it does not name those checks."""
    titles = ["verdict", *(figure.short_title for figure in columns)]
    return [title, *aligned([titles, *([row.verdict, *map(row.cell, columns)] for row in rows)])]


def _width(blocks: Sequence[Sequence[str]]) -> int:
    return sum(max(map(columns_of, block)) + _GAP for block in blocks) - _GAP


def _beside(blocks: Sequence[Sequence[str]]) -> list[str]:
    padded = [[line + " " * (_width([block]) + _GAP - columns_of(line)) for line in block] for block in blocks]
    return ["".join(parts).rstrip() for parts in zip(*padded, strict=True)]
