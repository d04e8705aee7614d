"""The figures that a check limits, so that `--why` and `trace` can explain the check that failed."""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from dataclasses import replace
from math import inf
from operator import attrgetter

from fencepost.analysis.clients.journeys import name_of
from fencepost.analysis.clients.model import Send
from fencepost.analysis.outages.queries.chains import Chain
from fencepost.analysis.outages.queries.limits import longest_wait
from fencepost.analysis.outages.wait_times import Window
from fencepost.analysis.report import CheckResult
from fencepost.analysis.report.figures.definitions import CHAIN, Figure
from fencepost.analysis.report.result import CheckedWait
from fencepost.base.units import US_PER_SECOND
from fencepost.scenario.language.conditions.comparisons import Value
from fencepost.scenario.language.conditions.expressions import Expression, Scope, Term
from fencepost.scenario.language.planning.plan import PlannedCheck
from fencepost.scenario.run.checks.verdicts import CheckEvaluator
from fencepost.scenario.run.checks.watches import StepTimes, Watch, measured_terms, scope_of, window_of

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
_OF_REBALANCES = ("group-state", "generation", "rebalances", "moved")
_OF_WAITS = ("delay", "latency", "lag")
_SEND_ERRORS = ("failed", "unknown")


def with_window(result: CheckResult, check: PlannedCheck | None, evaluator: CheckEvaluator) -> CheckResult:
    """Add the window of a stated check to its result."""
    if check is None or not check.moments:
        return result
    start_us, end_us = scope_of(check, evaluator.moments)
    if start_us is None:
        return result
    start_s = (start_us - evaluator.start_us) / US_PER_SECOND
    end_s = inf if end_us is None else (end_us - evaluator.start_us) / US_PER_SECOND
    return replace(result, window_s=(start_s, end_s))


def with_wait(result: CheckResult, condition: Expression, scope: Scope, start_us: int) -> CheckResult:
    """Add the longest wait that a violated condition limits. For a lag, that is one in progress at the violation.

    A condition that asks for a long wait, such as `latency(p1, p50) >= 200ms`, is not broken by any.
    """
    if chain := next((term.chain for term in condition.terms if term.chain), None):
        return replace(result, wait=_chain_wait(chain, scope, start_us))
    if scope.outages is None or result.outcome != "violated":
        return result
    sides = (side for side in condition.sensitivities if side.term.measure in _OF_WAITS)
    is_violated_if = result.kind == "never"
    limited = (side.term for side in sides if side.is_true_at(scope, inf) == is_violated_if)
    if (term := next((term for term in limited if not term.is_replica_lag), None)) is None:
        return result
    window = scope.window
    if term.measure == "lag":
        violated_us = start_us + result.sightings[0].at_s * US_PER_SECOND if result.sightings else window.until_us
        window = Window(violated_us, violated_us)
    kind = "group" if term.kinds == ("group",) else "client"
    if (wait := longest_wait(scope.outages, kind, term.name, scope.now_us, window)) is None:
        return result
    start_s, end_s = (round((time_us - start_us) / US_PER_SECOND, 3) for time_us in (wait.began_us, wait.ended_us))
    return replace(result, wait=CheckedWait(wait.kind, wait.name, start_s, end_s))


def _chain_wait(chain: Chain, scope: Scope, start_us: int) -> CheckedWait | None:
    assert scope.chains is not None
    waits = (wait for wait in scope.chains.waits(chain, scope.window) if wait.state != "dropped")
    if (wait := max(waits, key=attrgetter("length_us"), default=None)) is None:
        return None
    start_s, end_s = (round((time_us - start_us) / US_PER_SECOND, 3) for time_us in (wait.began_us, wait.ended_us))
    path = tuple((send.partition.topic, name_of(send)) for send in wait.path)
    return CheckedWait("group" if chain.is_end_group else "consumer", chain.end, start_s, end_s, path, chain.source)


def with_given_up_send(result: CheckResult, send: Send, start_us: int) -> CheckResult:
    """Make a send that its producer gave up on the subject of a violated limit."""
    name = send.producer.subject
    start_s, end_s = (round((time_us - start_us) / US_PER_SECOND, 3) for time_us in (send.called_us, send.ended_us))
    figures = tuple(Figure(kind, send.producer.application or name) for kind in _SEND_ERRORS)
    return replace(result, wait=CheckedWait("producer", name, start_s, end_s), figures=figures)


def with_subjects(result: CheckResult, check: PlannedCheck) -> CheckResult:
    """Add the figures, the partition and the group that a check is about."""
    partition, group = _first_argument(check, _OF_REPLICAS), _first_argument(check, _OF_REBALANCES)
    terms = check.expression.terms if check.expression else ()
    partition = partition or next((term.subject for term in terms if term.subject_kind == "partition"), "")
    figures = tuple(
        figure._replace(subject=subject)
        for figure in (*_figures(check), *result.figures)
        for subject in (figure.subject, *check.instances.get(figure.subject, ()))
    )
    reads_isr = check.expression is not None and check.expression.reads_isr
    return replace(result, figures=figures, partition=partition, group=group, reads_isr=reads_isr)


def _first_argument(check: PlannedCheck, functions: tuple[str, ...]) -> str:
    subjects = check.expression.subjects_of(*functions) if check.expression else []
    return next(iter(subjects), "")


def _figures(check: PlannedCheck) -> tuple[Figure, ...]:
    """Return the figures that measure what a check is about, if any do. One without a subject stands for all."""
    if check.expression is not None:
        return (*_of_outages(check.expression), *_of_terms(check.expression))
    if (kind := _OF_INVARIANT.get(check.statement)) is None:
        return ()
    subjects = dict.fromkeys(_OF_GROUPS, check.scope.group) | dict.fromkeys(_OF_TOPICS, check.scope.topic)
    return (Figure(kind, subjects.get(kind, "")),)


def compared_figures(check: PlannedCheck) -> Iterator[Figure]:
    """Yield the figures that a sweep shows beside `checked_values`. A `sometimes` check on a leader adds no column."""
    if check.expression is None:
        yield from _figures(check)
        return
    yield from (
        figure for figure in _of_terms(check.expression) if (check.kind, figure.kind) != ("sometimes", "offline")
    )
    if "" in check.expression.subjects_of("acked"):
        yield Figure("acked")


def checked_values(
    check: PlannedCheck, watch: Watch | None, moments: StepTimes, scope: Scope, compared_counts: Mapping[str, Value]
) -> Iterator[tuple[Figure, float]]:
    """Yield the value of each measured term: the final one, or else the extreme that decides a check over time.

    `compared_counts` replaces the final values of the terms that were compared when the load stopped.
    """
    assert check.expression is not None
    scope = replace(scope, window=window_of(check, moments))
    for term in measured_terms(check.expression):
        if term.function in ("outage", "delay"):
            title, value = term.text, term.read(scope)
        elif watch is None or check.kind == "finally":
            title, value = f"final {term.text}", compared_counts.get(term.text, term.read(scope))
        elif term.text not in watch.ranges:
            continue
        elif _is_decided_by_lowest(check, term):
            title, value = f"lowest {term.text}", min(watch.ranges[term.text])
        else:
            title, value = f"highest {term.text}", _highest(term, watch, scope)
        if isinstance(value, int | float):
            yield _term_figure(check, term, title), value


def limited_waits(check: PlannedCheck, scope: Scope) -> Iterator[tuple[Figure, Figure]]:
    """Yield the figure of each `delay` term with the waits that it measures. A member stands for its group."""
    terms = check.expression.terms if check.expression else ()
    for term in (term for term in terms if term.function == "delay" and not term.covers_scope):
        figure, name = _term_figure(check, term, term.text), term.subject
        if term.subject_kind == "group":
            yield figure, Figure("wait", name, "group")
        elif term.subject_kind == "client":
            yield from ((figure, Figure("wait", name, role)) for role in ("producer", "consumer"))
            instance, *_ = check.instances.get(name) or [name]
            if group := scope.view.setting.client(instance).group:
                yield figure, Figure("wait", group, "group")


def worst_values(check: PlannedCheck, firings: Sequence[CheckResult]) -> tuple[tuple[Figure, float], ...]:
    """Return the extreme of each measured term among a check's results for the firings of its step."""
    terms = () if check.expression is None else check.expression.terms
    lowest = {_term_figure(check, term, f"lowest {term.text}") for term in terms}
    values: dict[Figure, float] = {}
    for figure, value in (pair for result in firings for pair in result.term_values):
        extreme = min if figure in lowest else max
        values[figure] = extreme(value, values.get(figure, value))
    return tuple(values.items())


def _term_figure(check: PlannedCheck, term: Term, title: str) -> Figure:
    window = f" during {check.repeats or check.id}" if check.moments or check.within_us is not None else ""
    return Figure(_figure_kind(term), title + window, CHAIN if term.chain else "")


def _is_decided_by_lowest(check: PlannedCheck, term: Term) -> bool:
    return term.limit == ("lower" if check.kind == "always" else "upper")


def _highest(term: Term, watch: Watch, scope: Scope) -> float:
    """The latency of a check's window can still rise after it, until the window's last sends have ended."""
    values = list(watch.ranges[term.text])
    is_of_window = term.function == "latency" and not term.recent_us and watch.check.moments
    if is_of_window and isinstance(final := term.read(scope), int | float):
        values.append(final)
    return max(values)


def _figure_kind(term: Term) -> str:
    if term.is_duration:
        return "checked_time"
    return "checked_value" if term.function in ("rate", "metric") else "checked"


def _of_outages(condition: Expression) -> Iterator[Figure]:
    """Yield the figures of a result that show the waits which a condition limits."""
    yield from (Figure("wait", name) for name in condition.subjects_of("latency"))
    for term in condition.terms:
        kind, name = term.subject_kind, term.subject
        if kind in ("client", "group"):
            yield Figure("wait", name)
            yield from [Figure("stall", name)] if term.function == "outage" else []
        elif kind in ("topic", "partition"):
            yield Figure("unwritable", name if kind == "topic" else name.rpartition("-")[0])
        elif kind == "controllers":
            yield Figure("inactive")


def _of_terms(condition: Expression) -> Iterator[Figure]:
    """Yield the figures behind a condition's counts and leaders. `acked(p) == sent(p)` is about p's failed sends."""
    for term in condition.terms:
        name, argument = term.function, term.subject
        if name in ("lost", "duplicates", "unknown"):
            yield Figure(name, argument)
        elif name in ("rebalances", "moved"):
            yield Figure(name, argument.removeprefix("group:"))
        elif name == "failed" or (name == "acked" and argument in condition.subjects_of("sent")):
            yield from (Figure(kind, argument) for kind in _SEND_ERRORS)
        elif name in ("leader", "all-partitions-led", "electable-partitions-led"):
            yield Figure("offline", argument.rpartition("-")[0])
        elif name == "active-controller":
            yield Figure("inactive")
