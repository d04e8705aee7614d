"""Proposes a check for a scenario that has none, because a range needs one to tell good values from bad."""

from __future__ import annotations

from collections.abc import Sequence
from math import ceil

from fencepost.analysis.report.figures.measurement import Figures, in_order, values_of
from fencepost.scenario.language.planning.plan import Plan
from fencepost.scenario.language.planning.startup import check_text, delay_check

_CONDITIONS = {
    "lost": "no-lost-acks",
    "skipped": "worked-at-least-once",
    "aborted": "aborted-never-read",
    "reordered": "per-partition-order",
    "failed": "failed == 0",
    "unknown": "unknown == 0",
    "duplicates": "no-duplicates",
    "repeated": "worked-at-most-once",
}


def missing_check_problem(variant: str | None, runs: Sequence[Figures] = (), plans: Sequence[Plan] = ()) -> str:
    """Return the error, with a check against the worst harm of some runs of `plans`."""
    owner = f"variant {variant}" if variant else "the scenario"
    cause = f"a range finds the values at which the checks hold, but {owner} has no check of its own"
    return f"{cause}. Add one, such as expect: [{{{_check(runs, plans)}}}]"


def _check(runs: Sequence[Figures], plans: Sequence[Plan]) -> str:
    waits = in_order({figure for run in runs for figure in run.values if figure.kind == "wait" and figure.subject})
    longest = max(waits, key=lambda wait: max(values_of(wait, runs), default=0), default=None)
    for harm in in_order({figure for run in runs for figure in run.harmful}):
        if harm.kind in _CONDITIONS:
            return f"finally: '{_CONDITIONS[harm.kind]}'"
        if harm.kind == "wait":
            break
    if longest is None:
        return f"finally: '{_CONDITIONS['lost']}'"
    subject = f"{'group' if longest.role == 'group' else 'client'}:{longest.subject}"
    return check_text(delay_check(plans, subject, _wait_limit(values_of(longest, runs))))


def _wait_limit(waits_s: Sequence[float]) -> str:
    """The limit lies between the waits at the two ends of the range, so that the search has a boundary to find."""
    limit_s = (min(waits_s, default=0) + max(waits_s, default=0)) / 2
    return f"{ceil(limit_s)}s" if limit_s >= 1 else f"{max(1, ceil(limit_s * 1000))}ms"
