"""Fits the table of a sweep into a terminal, with each row once."""

from __future__ import annotations

from fencepost.analysis.report.figures import one_table
from fencepost.analysis.report.figures.table import Table
from fencepost.analysis.report.figures.text import table_lines
from fencepost.scenario.study.combinations import SweepPlan


def brief(table: Table, plan: SweepPlan) -> Table:
    """Return the table with the columns that a terminal or a summary shows."""
    return one_table.brief(table, plan.checked_figures, plan.figures)


def fitted(table: Table, plan: SweepPlan) -> one_table.FittedTable:
    """Return the lines for a terminal."""
    table, with_medians = brief(table, plan), not plan.variations
    if with_medians and len(table.rows) == 1:  # seeds alone have no rows to compare
        return one_table.FittedTable(table_lines(table, with_medians=True, widens=True), table)
    stated = (*plan.figures, *plan.checked_figures)
    return one_table.fitted(table, stated, with_medians=with_medians)
