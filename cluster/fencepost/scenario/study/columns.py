"""Chooses the columns of a sweep: harm if it has faults, or else throughput and latency, and what the user stated."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from dataclasses import replace

from fencepost.analysis.report.figures.definitions import LOST, Figure
from fencepost.analysis.report.figures.measurement import NOTABLE_WAIT_S, Figures, in_order, waits_by_role
from fencepost.analysis.report.figures.phrases import PREDICATES
from fencepost.analysis.report.figures.table import Table
from fencepost.scenario.study.combinations import SweepPlan
from fencepost.scenario.study.effects import effective_settings

_WAIT, _INACTIVE = Figure("wait"), Figure("inactive")
_BACKLOG, _MISSED, _UNREAD = Figure("pending"), Figure("missed"), Figure("unread")
_REBALANCES, _MOVED = Figure("rebalances"), Figure("moved")
_OUTAGES = tuple(map(Figure, ("unwritable", "stall", "downtime")))
_STEADY = tuple(map(Figure, ("records_per_second", "steady_p50", "steady_p99", "end_to_end_p50")))
_STEADY_P99, _BATCH = Figure("steady_p99"), Figure("records_per_batch")
_OF_WHOLE_RUN = tuple(map(Figure, ("acked", "p50", "p99")))
_SEPARATE_WAITS_MAX = 3


def with_main_columns(table: Table, plan: SweepPlan) -> Table:
    """Move the other columns to `others`. A scenario's choice of figures never hides harm to records or sends."""
    figures = in_order({*table.columns, *table.others})
    harmful = {Figure(figure.kind) for run in table.runs for figure in run.harmful}
    if _BACKLOG in harmful and not any(table.values(_UNREAD)):
        harmful.discard(_MISSED)  # they are the same records
    totals = {total for total in harmful if total.kind in PREDICATES or total == _BACKLOG}
    columns = set(_stated_columns(table, plan, figures))
    if not plan.figures:
        totals.update(_usual_totals(table, plan, harmful))
        if plan.has_faults or _WAIT in harmful:
            columns.update(_waits(figures))
    for total in totals.difference(plan.figures):
        if not any(figure.kind == total.kind and table.cells(figure) == table.cells(total) for figure in columns):
            columns.add(total)
        # A subject that dominates the total in every row would hide what a setting does to another.
        explained = effective_settings(table, total)
        parts = [figure for figure in figures if figure.kind == total.kind and figure.subject]
        columns.update([part for part in parts if effective_settings(table, part) - explained][:1])
    return replace(table, columns=in_order(columns), others=[figure for figure in figures if figure not in columns])


def _stated_columns(table: Table, plan: SweepPlan, figures: Sequence[Figure]) -> Iterator[Figure]:
    yield from (figure for figure in figures if figure.definition.subject == "check")
    for stated in plan.figures:
        parts = [] if stated.subject else [figure for figure in figures if figure.kind == stated.kind]
        yield from parts or [stated]
    for checked in plan.checked_figures:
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


def _usual_totals(table: Table, plan: SweepPlan, harmful: set[Figure]) -> Iterator[Figure]:
    if plan.has_faults:
        yield LOST
    if plan.asks_for_throughput or not plan.has_faults:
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
