"""Chooses the columns of a table. Each function moves the figures that it does not choose to `others`."""

from __future__ import annotations

from collections.abc import Collection, Iterator, Sequence
from dataclasses import replace

from fencepost.analysis.report.figures.definitions import LOST, READ_WAIT, WRITE_WAIT, Figure
from fencepost.analysis.report.figures.measurement import NOTABLE_WAIT_S, Figures, in_order, waits_by_role
from fencepost.analysis.report.figures.phrases import PREDICATES
from fencepost.analysis.report.figures.table import Table
from fencepost.scenario.study.answer.effects import effective_settings
from fencepost.scenario.study.study import Study

_WAIT, _INACTIVE = Figure("wait"), Figure("inactive")
_BACKLOG, _MISSED, _UNREAD = Figure("pending"), Figure("missed"), Figure("unread")
_REBALANCES, _MOVED = Figure("rebalances"), Figure("moved")
_OUTAGES = tuple(map(Figure, ("unwritable", "stall", "downtime")))
_STEADY = tuple(map(Figure, ("records_per_second", "steady_p50", "steady_p99", "end_to_end_p50")))
_STEADY_P99, _BATCH = Figure("steady_p99"), Figure("records_per_batch")
_OF_WHOLE_RUN = tuple(map(Figure, ("acked", "p50", "p99")))
_SEPARATE_WAITS_MAX = 3
_HARMS_IN_BRIEF = (PREDICATES.keys() - {"missed"}) | {"blocked", "unsent"}
_FIRST_COLUMNS = 4
_PREFERRED_KINDS = (("records_per_second",), ("p50", "steady_p50"), ("wait",))


def with_harm_columns(table: Table, checked: Collection[Figure]) -> Table:
    """Choose the waits, the harm to records and sends, and the other figures that a check limits."""
    figures = in_order({*table.columns, *table.others})
    harmful = {Figure(figure.kind) for run in table.runs for figure in run.harmful}
    columns = {LOST, *(total for total in harmful if total.kind in _HARMS_IN_BRIEF)}
    waits = [wait for wait in (WRITE_WAIT, READ_WAIT) if any(wait in run.values for run in table.runs)]
    columns.update(waits or (figure for figure in table.columns if figure.is_time))
    columns.update(figure for figure in figures if figure.definition.subject == "check")
    for figure in filter(table.values, checked):
        total = Figure(figure.kind)
        columns.add(total if table.cells(figure) == table.cells(total) else figure)
    return replace(table, columns=in_order(columns), others=[figure for figure in figures if figure not in columns])


def with_differing_columns(table: Table) -> Table:
    """Keep the figures that differ. If partitions moved, add repeated records, and omit an outage that is a wait."""
    columns = {figure for figure in table.columns if figure.definition.subject != "check"}
    if any(figure.kind == "moved" for figure in columns):
        waits = [table.cells(figure) for figure in columns if figure.kind == "wait"]
        columns = {figure for figure in columns if figure.kind != "stall" or table.cells(figure) not in waits}
        columns.update(figure for figure in table.others if figure.kind == "repeated")
    return replace(table, columns=in_order(columns), others=in_order({*table.columns, *table.others} - columns))


def first_columns(table: Table) -> set[Figure]:
    """Return the few columns that a page shows at first: all harm, and a throughput, a latency and a wait."""
    main = {figure for figure in table.columns if figure.kind in PREDICATES and figure.kind != "acked"}
    for kinds in _PREFERRED_KINDS:
        if figures := [figure for figure in table.columns if figure.kind in kinds]:
            main.add(max(figures, key=lambda figure: (-figure.rank, max(table.values(figure), default=0))))
    others = [figure for figure in table.columns if figure not in main]
    others.sort(key=lambda figure: not any(row.is_harmful(figure) for row in table.rows))
    return main.union(others[: max(0, _FIRST_COLUMNS - len(main))])


def with_sweep_columns(table: Table, study: Study) -> Table:
    """Choose harm if there are faults, or else throughput and latency, and what the user stated.

    A scenario's choice of figures never hides harm to records or sends.
    """
    figures = in_order({*table.columns, *table.others})
    harmful = {Figure(figure.kind) for run in table.runs for figure in run.harmful}
    if _BACKLOG in harmful and not any(table.values(_UNREAD)):
        harmful.discard(_MISSED)  # they are the same records
    totals = {total for total in harmful if total.kind in PREDICATES or total == _BACKLOG}
    columns = set(_stated_columns(table, study, figures))
    if not study.figures:
        totals.update(_usual_totals(table, study, harmful))
        if study.has_faults or _WAIT in harmful:
            columns.update(_waits(figures))
    for total in totals.difference(study.figures):
        if not any(figure.kind == total.kind and table.cells(figure) == table.cells(total) for figure in columns):
            columns.add(total)
        # A subject that dominates the total in every row would hide what a setting does to another.
        explained = effective_settings(table, total)
        parts = [figure for figure in figures if figure.kind == total.kind and figure.subject]
        columns.update([part for part in parts if effective_settings(table, part) - explained][:1])
    return replace(table, columns=in_order(columns), others=[figure for figure in figures if figure not in columns])


def _stated_columns(table: Table, study: Study, figures: Sequence[Figure]) -> Iterator[Figure]:
    yield from (figure for figure in figures if figure.definition.subject == "check")
    for stated in study.figures:
        parts = [] if stated.subject else [figure for figure in figures if figure.kind == stated.kind]
        yield from parts or [stated]
    for checked in study.checked_figures:
        if checked in figures:
            yield checked
        elif table.values(Figure(checked.kind)):
            yield Figure(checked.kind)


def _waits(figures: Sequence[Figure]) -> Iterator[Figure]:
    for whole, of_clients in waits_by_role(figures).items():
        if 1 < len(of_clients) <= _SEPARATE_WAITS_MAX:
            yield from of_clients
        elif of_clients:
            yield whole


def _usual_totals(table: Table, study: Study, harmful: set[Figure]) -> Iterator[Figure]:
    if study.has_faults:
        yield LOST
    if study.asks_for_throughput or not study.has_faults:
        # Harm needs the room more than a percentile that no setting changed.
        omitted = _STEADY_P99 if harmful and not effective_settings(table, _STEADY_P99) else None
        steady = [figure for figure in _STEADY if table.values(figure) and figure != omitted]
        yield from steady or filter(table.values, _OF_WHOLE_RUN)
        if effective_settings(table, _BATCH):
            yield _BATCH
    yield from harmful & {Figure("blocked"), Figure("unsent")}
    if any(table.values(_REBALANCES)):
        yield from (_REBALANCES, _MOVED)
    if any(table.values(_INACTIVE)):
        yield _INACTIVE
    repeats_missed = _MISSED in harmful and table.cells(_UNREAD) == table.cells(_MISSED)
    if effective_settings(table, _UNREAD) and not repeats_missed:
        yield _UNREAD
    yield from [outage for outage in _OUTAGES if any(_outlasts_waits(outage, run) for run in table.runs)][:1]


def _outlasts_waits(outage: Figure, run: Figures) -> bool:
    """Whether the waits understate an outage, as they do if it recurs, or if sends fail instead of waiting."""
    shown_s = max(run.amount(_WAIT), run.amount(_INACTIVE) if outage.kind == "downtime" else 0)
    return outage.exceeds(run.harm(outage), shown_s + NOTABLE_WAIT_S)
