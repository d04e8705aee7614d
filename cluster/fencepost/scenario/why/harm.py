"""Chooses the harms that an experiment explains.

A failed check comes first, as the figure that it limits if there is one and the check has no window. A check that is
expected to fail counts only if it limits a figure, and no other fails. Then come lost and skipped records, failed
sends, reordered records, duplicates in the log, long delays and repeated work. If the run has none of these harms, it
tests the time for which a topic could not be written, the time without an active controller, and any other violated
check.
"""

from __future__ import annotations

from collections.abc import Sequence

from fencepost.analysis.report import CheckResult, RunResult
from fencepost.analysis.report.figures.definitions import Figure
from fencepost.analysis.report.figures.measurement import Figures, figures_of
from fencepost.scenario.language.planning.plan import Plan

_INDIRECT = ("unwritable", "inactive", "check", "blocked")
"""Usually another view of what clients went through, so they are studied only if the clients show nothing."""
OVERLAPPING = ("offline", "downtime", "unsent")
"""Usually a part of one of those."""
DAMAGE = ("lost", "dropped", "skipped", "aborted", "reordered", "duplicates")
"""The harms to records that one of Kafka's guarantees rules out."""
SEND_ERRORS = ("failed", "unknown")
_STUDIED_MAX = 3


def harm_of(plan: Plan, result: RunResult) -> Figures:
    """Return the figures of a run and its violated checks. A total is no harm of its own.

    The records that a group started after count as harm, because a change can end a wait by never reading them.
    """
    figures = _by_application(figures_of(result), result.checks)
    values = dict(figures.values)
    stated = {check.id for check in plan.checks}
    for check in result.checks:
        if check.id in stated and check.outcome != "unknown":
            values[Figure("check", check.id)] = int(check.outcome == "violated")
    added = {figure for figure, value in values.items() if value and figure.kind in ("check", "unread")}
    harmful = (figure for figure in figures.harmful | added if figure.subject or figure.definition.subject == "run")
    # Counts stay comparable, so that more failed sends are a cost even if the producer was still blocked.
    lower_bounds = frozenset(figure for figure in figures.lower_bounds if figure.is_time)
    return Figures(values, frozenset(harmful), figures.periods, lower_bounds=lower_bounds)


def _by_application(figures: Figures, checks: Sequence[CheckResult]) -> Figures:
    """Put each application in place of its instances, apart from those that a check singles out."""
    singled_out = set()
    for check in checks:
        subjects = {figure.subject for figure in check.figures}
        singled_out |= {name for name in subjects if figures.applications.get(name, name) not in subjects}
    return figures.for_table([figure for figure in figures.values if figure.subject in singled_out])


def harm_rank(figure: Figure) -> tuple[int, bool]:
    """Order harms, the worst first. A reordered record was stored, so it follows the sends that ended in an error."""
    is_reordered = figure.kind == "reordered"
    return max(Figure(kind).rank for kind in SEND_ERRORS) if is_reordered else figure.rank, is_reordered


def studied(run: Figures, failed: Sequence[CheckResult] = ()) -> tuple[Figure, ...]:
    """Return the harms to explain: those of the failed checks, the largest of each kind, then the next largest ones."""
    figures = sorted(run.harmful, key=lambda figure: (_order_of_study(figure), -run.amount(figure), figure))
    of_checks = {_figure_of(check, figures) for check in failed}
    chosen = [figure for figure in figures if figure in of_checks]
    figures = [figure for figure in figures if figure.kind != "unread"]  # the default of auto.offset.reset
    for last_resort in (OVERLAPPING, _INDIRECT):
        figures = [figure for figure in figures if figure.kind not in last_resort] or figures
    largest = {figure.kind: figure for figure in reversed(figures)}
    figures.sort(key=lambda figure: figure != largest[figure.kind])
    return tuple(dict.fromkeys((*chosen, *figures)))[:_STUDIED_MAX]


def _figure_of(check: CheckResult, harms: Sequence[Figure]) -> Figure | None:
    """Return the harm that a check limits, or else its own failure, unless the scenario asks for that failure."""
    limited = next(filter(check.is_about, harms), None)
    if check.is_as_expected:
        return limited
    is_measured = limited is not None and check.window_s is None  # a figure covers the whole run
    return limited if is_measured else Figure("check", check.id)


def _order_of_study(figure: Figure) -> tuple[bool, tuple[int, bool]]:
    """Damaged records and failed sends precede waits, which every failover has."""
    return figure.kind not in (*DAMAGE, *SEND_ERRORS), harm_rank(figure)
