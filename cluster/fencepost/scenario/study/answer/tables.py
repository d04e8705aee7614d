"""The tables of an answer. Each begins with the figures of the checks that failed."""

from __future__ import annotations

from collections.abc import Collection, Sequence
from dataclasses import replace

from fencepost.analysis.report.figures.definitions import LOST, Figure
from fencepost.analysis.report.figures.one_table import brief, led_by, repeated_times
from fencepost.analysis.report.figures.table import Table
from fencepost.scenario.study.answer.answer import Limit, Tables
from fencepost.scenario.study.answer.columns import first_columns, with_differing_columns, with_harm_columns
from fencepost.scenario.study.answer.rows import Rows


def with_failed_figures(rows: Rows) -> Table:
    """Return the table of every figure that differs or is harmful. Its rows also have those of the failed checks."""
    return rows.table(_failed_figures(rows))


def of_variants(rows: Rows) -> tuple[Tables, Table]:
    """Return the tables of single runs, and that of the figures that differ."""
    table, failed = with_failed_figures(rows), _failed_figures(rows)
    differing = with_differing_columns(table)
    wide = led_by(differing, failed)
    tables = Tables(
        brief=led_by(_of_harm(table, rows.study.checked_figures), failed),
        wide=wide,
        first={*wide.leading, *first_columns(wide)},
        details=[wide],
        stated=rows.study.checked_figures,
    )
    return tables, differing


def of_failures(rows: Rows, by_case: Rows) -> Tables:
    """Return the tables of the standard failures. A page has a column for each limit on a time."""
    study, failed, limits = rows.study, _failed_figures(rows), _limits(rows)
    stated = [*failed, *limits]
    renamed = [check for outcome in rows.outcomes for check in outcome.checks if check.replaced_figures]
    leading = [*failed, *(check.figures[0] for check in renamed)]
    replaced = {
        figure for check in renamed for figure in check.replaced_figures if figure.definition.subject == "check"
    }

    def table_of(own: Rows) -> Table:
        return _of_harm(_without(own.table([*stated, *leading]), replaced.difference(stated)), study.checked_figures)

    table = table_of(rows)
    unlimited = [figure for figure in table.columns if figure not in limits]
    columns = [*limits, *(figure for figure in unlimited if not _has_cells_of(table, figure, limits))]
    wide = replace(table, columns=sorted(dict.fromkeys([*failed, *columns]), key=lambda figure: figure not in failed))
    return Tables(
        brief=led_by(table, leading),
        wide=wide,
        first=wide.columns,
        details=[led_by(table_of(by_case), leading)],
        stated=[LOST, *study.checked_figures],
        compared_headings=len(study.variations),
        limits=limits,
    )


def of_sweep(rows: Rows, main: Table, every_figure: Table) -> Tables:
    """Return the tables of seeds, values or a range, given the one with the sweep's `main` columns."""
    study, failed = rows.study, _failed_figures(rows)
    short = led_by(brief(main, study.checked_figures, study.figures), failed)
    repeated = repeated_times(main, main.columns, study.figures)
    first = led_by(replace(main, columns=[figure for figure in main.columns if figure not in repeated]), failed)
    shown = {(figure.kind, first.cells(figure)) for figure in first.columns}
    minor = [figure for figure in every_figure.columns if figure not in repeated]
    minor = [figure for figure in minor if (figure.kind, first.cells(figure)) not in shown]
    minor = [figure for figure in minor if figure.kind != "wait" or not repeated_times(first, [*first.columns, figure])]
    return Tables(
        brief=short,
        wide=replace(first, columns=[*first.columns, *minor]),
        first=first.columns,
        details=[replace(short, columns=short.others, others=(), leading=())],
        stated=(*study.figures, *study.checked_figures),
        has_medians=not study.variations,
    )


def _of_harm(table: Table, checked: Collection[Figure]) -> Table:
    return brief(with_harm_columns(table, checked), checked)


def _without(table: Table, figures: Collection[Figure]) -> Table:
    columns, others = ([figure for figure in own if figure not in figures] for own in (table.columns, table.others))
    return replace(table, columns=columns, others=others)


def _failed_figures(rows: Rows) -> list[Figure]:
    failed = (check for outcome in rows.outcomes for check in outcome.checks if check.has_failed)
    return list(dict.fromkeys(figure for check in failed for figure in check.figures))


def _limits(rows: Rows) -> dict[Figure, Limit]:
    """Of several limits on one time, a column shows the tightest."""
    limits: dict[Figure, Limit] = {}
    for check in (check for outcome in rows.outcomes for check in outcome.checks):
        if not check.limited_time or check.margin is None:
            continue
        figure, limit = check.figures[0], Limit(check.id, check.condition, check.limited_time, check.margin.limit)
        if figure not in limits or limit.seconds < limits[figure].seconds:
            limits[figure] = limit
    return limits


def _has_cells_of(table: Table, figure: Figure, others: Collection[Figure]) -> bool:
    def cells(column: Figure) -> Sequence[str]:
        return [row.cell(column, in_seconds=True) for row in table.rows]

    return figure.is_time and any(cells(figure) == cells(other) for other in others)
