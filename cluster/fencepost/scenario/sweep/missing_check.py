"""Proposes a check for a scenario that has none, because a range needs one to tell good values from bad."""

from __future__ import annotations

from collections.abc import Sequence
from math import ceil

from fencepost.analysis.report.figures.definitions import Figure
from fencepost.analysis.report.figures.measurement import Figures, in_order, values_of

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


def missing_check_problem(variant: str | None, runs: Sequence[Figures] = ()) -> str:
    """Return the error, with a check against the worst harm of some runs."""
    owner = f"variant {variant}" if variant else "the scenario"
    cause = f"a range finds the values at which the checks hold, but {owner} has no check of its own"
    return f"{cause}. Add one, such as expect: [{{finally: '{_condition(runs)}'}}]"


def _condition(runs: Sequence[Figures]) -> str:
    waits = in_order({figure for run in runs for figure in run.values if figure.kind == "wait" and figure.subject})
    longest = max(waits, key=lambda wait: max(values_of(wait, runs), default=0), default=None)
    for harm in in_order({figure for run in runs for figure in run.harmful}):
        if harm.kind in _CONDITIONS:
            return _CONDITIONS[harm.kind]
        if harm.kind == "wait":
            break
    return _CONDITIONS["lost"] if longest is None else _wait_limit(longest, values_of(longest, runs))


def _wait_limit(wait: Figure, waits_s: Sequence[float]) -> str:
    """The limit lies between the waits at the two ends of the range, so that the search has a boundary to find."""
    limit_s = (min(waits_s, default=0) + max(waits_s, default=0)) / 2
    limit = f"{ceil(limit_s)}s" if limit_s >= 1 else f"{max(1, ceil(limit_s * 1000))}ms"
    return f"delay({'group' if wait.role == 'group' else 'client'}:{wait.subject}) < {limit}"
