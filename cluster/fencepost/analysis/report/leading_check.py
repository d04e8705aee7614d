"""Chooses the failed check that a headline begins with, because no figure states what it found."""

from __future__ import annotations

from fencepost.analysis.report.figures.definitions import Figure
from fencepost.analysis.report.figures.measurement import figures_of
from fencepost.analysis.report.harm import has_loss
from fencepost.analysis.report.result import CheckResult, RunResult

_UNFINISHED_WORK = ("pending", "missed", "failed", "unknown")


def leading_check(result: RunResult) -> CheckResult | None:
    """Return the check, or None if the run's figures come first.

    The order is: a loss, a broken invariant, a limit on a chain, other harm to records or sends, a condition that
    should have held or that was never met, waits and outages, and then any other condition.
    """
    harmful, failed = figures_of(result).harmful, _failed(result)
    is_stated_by_figure = any(_measures(figure, check) for check in failed for figure in harmful)
    if has_loss(result) or is_stated_by_figure:
        return None
    if invariants := [check for check in failed if check.violations]:
        return invariants[0]
    if chains := [check for check in failed if check.wait and check.wait.path]:
        return chains[0]
    if any(not figure.is_time for figure in harmful):
        return None
    for check in failed:
        was_never_met = check.kind in ("sometimes", "finally")
        if was_never_met or not check.is_as_expected or not harmful:
            return check
    return None


def _measures(figure: Figure, check: CheckResult) -> bool:
    return check.is_about(figure) or (check.statement == "clients-recover" and figure.kind in _UNFINISHED_WORK)


def _failed(result: RunResult) -> list[CheckResult]:
    violated = [check for check in result.checks if check.is_failure and check.expected != "any"]
    if result.verdict != "as-expected":
        return [check for check in violated if not check.is_as_expected]
    # A variant also expects a condition to fail if it removes the symptom that the condition describes.
    return [check for check in violated if check.violations or result.variant is None]


def is_condition_quoted(check: CheckResult) -> bool:
    """Whether `failure_sentence` states what the check needs, and not only what it observed."""
    return bool(check.observed) and not check.sightings


def failure_sentence(check: CheckResult) -> str:
    """Return what a failed check observed."""
    if is_condition_quoted(check):
        return f"Check {check.id} needs {check.statement}, but {check.observed}."
    if check.observed:
        return f"Check {check.id} failed at {check.sightings[0].at_s:.1f}s: {check.observed}."
    finding = check.violations[0] if check.violations else check.detail or f"{check.kind} {check.statement}"
    return f"Check {check.id} failed: {finding.removesuffix('.')}."
