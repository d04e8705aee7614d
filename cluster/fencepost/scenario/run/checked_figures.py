"""The figures that a check limits, so that `--why` and `trace` can explain the check that failed."""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import replace
from math import inf

from fencepost.analysis.report import CheckResult
from fencepost.analysis.report.figures.definitions import Figure
from fencepost.base.units import US_PER_SECOND
from fencepost.scenario.language.conditions.expressions import Expression
from fencepost.scenario.language.planning.plan import PlannedCheck
from fencepost.scenario.run.watches import MomentTimes, scope_of

_OF_INVARIANT = {
    "no-lost-acks": "lost",
    "no-duplicates": "duplicates",
    "per-partition-order": "reordered",
    "per-key-order": "reordered",
    "worked-at-least-once": "skipped",
    "share-no-record-skipped": "skipped",
    "worked-at-most-once": "repeated",
    "aborted-never-read": "aborted",
    "no-stuck-lso": "blocked",
}
_OF_GROUPS = ("skipped", "repeated", "aborted")
_OF_TOPICS = ("lost", "duplicates", "blocked")
_OF_REPLICAS = ("leader", "isr", "elr", "replicas")
_OF_REBALANCES = ("group-state", "generation")
_OF_PERCENTILE = {"median": "p50", "p50": "p50", "max": "wait"}
_SEND_ERRORS = ("failed", "unknown")


def with_figures(result: CheckResult, check: PlannedCheck | None, moments: MomentTimes, zero_us: int) -> CheckResult:
    """Add the figures and the window of a stated check to its result. The faults began at `zero_us`."""
    if check is None:
        return result
    start_us, end_us = scope_of(check, moments)
    window_s = None
    if check.moments and start_us is not None:
        window_s = (start_us - zero_us) / US_PER_SECOND, inf if end_us is None else (end_us - zero_us) / US_PER_SECOND
    return replace(with_subjects(result, check), window_s=window_s)


def with_subjects(result: CheckResult, check: PlannedCheck) -> CheckResult:
    """Add the figures, the partition and the group that a check is about."""
    partition, group = _first_argument(check, _OF_REPLICAS), _first_argument(check, _OF_REBALANCES)
    return replace(result, figures=_figures(check), partition=partition, group=group.removeprefix("group:"))


def _first_argument(check: PlannedCheck, functions: tuple[str, ...]) -> str:
    terms = [] if check.expression is None else terms_of(check.expression)
    return next((argument for name, argument in terms if name in functions), "")


def _figures(check: PlannedCheck) -> tuple[Figure, ...]:
    """Return the figures that measure what a check is about, if any do. One without a subject stands for all."""
    if check.expression is not None:
        return (*_of_outages(check.expression), *_of_terms(check.expression))
    if (kind := _OF_INVARIANT.get(check.statement)) is None:
        return ()
    subjects = dict.fromkeys(_OF_GROUPS, check.scope.group) | dict.fromkeys(_OF_TOPICS, check.scope.topic)
    return (Figure(kind, subjects.get(kind, "")),)


def compared_figures(check: PlannedCheck) -> Iterator[Figure]:
    """Yield the figures that a sweep shows for a check. One that a leader changes at some time limits no figure."""
    yield from (figure for figure in _figures(check) if (check.kind, figure.kind) != ("sometimes", "offline"))
    for name, arguments in terms_of(check.expression) if check.expression else ():
        subject, *options = map(str.strip, arguments.split(","))
        if name == "latency":
            yield Figure(_OF_PERCENTILE.get(options[0] if options else "", "p99"), subject)
        elif name == "rate" and subject.startswith("acked"):
            yield Figure("records_per_second", subject.partition("(")[2])
        elif name == "acked":
            yield Figure("acked")


def _of_outages(condition: Expression) -> Iterator[Figure]:
    """Yield the figures of a result that show the waits which a condition limits."""
    yield from (Figure("wait", name) for name in condition.timed_clients)
    for kind, name in condition.outage_subjects:
        if kind in ("client", "group"):
            yield from (Figure("wait", name), Figure("stall", name))
        elif kind in ("topic", "partition"):
            yield Figure("unwritable", name if kind == "topic" else name.rpartition("-")[0])
        elif kind == "controllers":
            yield Figure("inactive")


def terms_of(condition: Expression) -> list[tuple[str, str]]:
    """Return the function and the argument of each term."""
    calls = (term.partition("(") for term, _ in condition.values)
    return [(name, rest.partition(")")[0].strip().removeprefix("client:")) for name, _, rest in calls]


def subjects_of(condition: Expression) -> set[str]:
    """Return the names in a condition's terms, such as `p1` for `rate(acked(p1))` and `g` for `lag(group:g)`."""
    arguments = (argument.rpartition("(")[2].partition(",")[0].strip() for _, argument in terms_of(condition))
    return {argument.removeprefix("client:").removeprefix("group:") for argument in arguments} - {""}


def _of_terms(condition: Expression) -> Iterator[Figure]:
    """Yield the figures behind a condition's counts and leaders. `acked(p) == sent(p)` is about p's failed sends."""
    terms = terms_of(condition)
    for name, argument in terms:
        if name in ("lost", "duplicates", *_SEND_ERRORS):
            yield Figure(name, argument)
        elif name == "acked" and ("sent", argument) in terms:
            yield from (Figure(kind, argument) for kind in _SEND_ERRORS)
        elif name in ("leader", "all-partitions-led"):
            yield Figure("offline", argument.rpartition("-")[0])
        elif name == "active-controller":
            yield Figure("inactive")
