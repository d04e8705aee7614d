"""Finds the settings of a sweep that made a difference to a figure, and names rows by those alone."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Collection, Sequence
from itertools import combinations

from fencepost.analysis.cluster.wording import listed
from fencepost.analysis.report.figures.definitions import Figure
from fencepost.analysis.report.figures.measurement import range_of
from fencepost.analysis.report.figures.table import Row, Table
from fencepost.scenario.sweep.remarks import distinguishing_settings

_NAMES_LENGTH_MAX = 100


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


def rows_name(table: Table, indexes: Collection[int]) -> str:
    """Name some rows, as in `acks=0 and acks=1`. The name is empty for all rows, or if it would be too long."""
    if not (groups := distinguishing_settings(table, indexes)):
        return ""
    names = [" with ".join(settings) for settings in groups]
    headings = {tuple(setting.partition("=")[0] for setting in settings) for settings in groups}
    name = listed(names) if len(headings) == 1 else " as well as ".join(names)  # "a=1 and b=2" reads as one row
    return name if len(name) <= _NAMES_LENGTH_MAX else ""


def contrast_text(table: Table, figure: Figure) -> str:
    """State which settings gave the least and the most of a figure. The text is empty if none made a difference."""
    if not (settings := sorted(effective_settings(table, figure))):
        return ""
    groups = _grouped(table.rows, settings)
    rows = [Row(labels, [run for row in group for run in row.runs]) for labels, group in groups.items()]
    merged = Table([table.headings[setting] for setting in settings], rows, [figure])
    ascending = [index for index, row in enumerate(rows) if row.values(figure)]
    ascending.sort(key=lambda index: rows[index].typical(figure))

    def describe(extreme: int, opposite: int) -> str:
        tied = [
            index
            for index in sorted(ascending)
            if not _differ(figure, rows[index], rows[extreme]) and _differ(figure, rows[index], rows[opposite])
        ]
        named = tied if rows_name(merged, tied) else [extreme]
        amounts = range_of(figure, [run for index in named for run in rows[index].runs])
        return f"{amounts} for {rows_name(merged, named) or 'one combination'}"

    least, most = ascending[0], ascending[-1]
    return f"{figure.title[0].upper()}{figure.title[1:]}: {describe(least, most)}; {describe(most, least)}."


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
