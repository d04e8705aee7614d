"""Finds the settings of a sweep that made a difference to a figure."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Sequence
from itertools import combinations

from fencepost.analysis.report.figures.definitions import Figure
from fencepost.analysis.report.figures.measurement import range_of
from fencepost.analysis.report.figures.table import Row, Table
from fencepost.scenario.study.answer.row_names import settings_of


def effective_settings(table: Table, figure: Figure) -> set[int]:
    """Return the index of each heading whose value changed a figure while the other settings stayed the same."""
    rows = [row for row in table.rows if row.values(figure)]
    settings = range(len(table.headings))
    effective = set()
    for setting in settings:
        comparable = _grouped(rows, [other for other in settings if other != setting]).values()
        if any(_differ(figure, *pair) for group in comparable for pair in combinations(group, 2)):
            effective.add(setting)
    return effective


def shared_settings(table: Table, rows: Sequence[Row]) -> list[str]:
    """Return the settings that some rows share and another lacks. Without any, return one like `acks=0 or acks=1`."""
    finished = [row for row in table.rows if row.runs]
    single, pairs = [], []
    for index in range(len(table.headings)):
        settings = list(dict.fromkeys(settings_of(table, row)[index] for row in rows))
        if len(settings) == len(_grouped(finished, [index])):
            continue
        if len(settings) == 1:
            single += settings
        elif len(settings) == 2:
            pairs.append(" or ".join(settings))
    return single or pairs[:1]


def contrast_text(table: Table, figure: Figure) -> str:
    """State which settings gave the least and the most of a figure. The text is empty if none made a difference."""
    if not (settings := sorted(effective_settings(table, figure))):
        return ""
    groups = _grouped(table.rows, settings)
    rows = [Row(labels, [run for row in group for run in row.runs]) for labels, group in groups.items()]
    merged = Table([table.headings[setting] for setting in settings], rows, [figure])
    ascending = sorted((row for row in rows if row.values(figure)), key=lambda row: row.typical(figure))

    def describe(row: Row) -> str:
        return f"{range_of(figure, row.runs)} for {' with '.join(settings_of(merged, row))}"

    return f"{figure.title[0].upper()}{figure.title[1:]}: {describe(ascending[0])}; {describe(ascending[-1])}."


def _grouped(rows: Sequence[Row], settings: Sequence[int]) -> dict[tuple[str, ...], list[Row]]:
    groups = defaultdict(list)
    for row in rows:
        groups[tuple(row.labels[setting] for setting in settings)].append(row)
    return groups


def _differ(figure: Figure, first: Row, second: Row) -> bool:
    """Whether two rows differ by more than their seeds do. Two lower bounds cannot be compared."""
    low, high = sorted((first, second), key=lambda row: row.typical(figure))
    low_median, high_median = low.typical(figure), high.typical(figure)
    is_beyond_seeds = high_median > max(low.amounts(figure)) and low_median < min(high.amounts(figure))
    return is_beyond_seeds and figure.is_above(high_median, low_median)
