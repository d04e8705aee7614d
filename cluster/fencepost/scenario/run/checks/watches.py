"""Records when the condition of a check was true or false during a run. `verdicts` turns that into a result."""

from __future__ import annotations

from collections.abc import Iterable, Sequence
from dataclasses import replace
from math import inf

from fencepost.analysis.cluster import unnoticed
from fencepost.analysis.cluster.meters import RATE_WINDOW_US
from fencepost.analysis.cluster.steps import Steps
from fencepost.analysis.outages.wait_times import Window
from fencepost.analysis.report.figures.definitions import wait_text
from fencepost.analysis.wording import first_few
from fencepost.scenario.language.conditions.comparisons import Value
from fencepost.scenario.language.conditions.expressions import Expression, Scope, Term
from fencepost.scenario.language.planning.plan import PlannedCheck, StepTime


class StepTimes(Steps):
    """The steps of a run, which also resolve the times that a scenario states relative to them."""

    origin_us: int | None = None
    """When the fault phase began."""
    limits_until_us: float = inf
    """When the duration ended, if the load went on beyond it. That load must not break a limit on waits."""

    def time_us(self, moment: StepTime) -> int | None:
        """Return the time of a moment, or None if it has not occurred."""
        base_us = self.origin_us
        if moment.is_end:
            base_us = self.ended_us(moment.step, moment.firing)
        elif moment.step:
            base_us = self.fired_us(moment.step, moment.firing)
        return None if base_us is None else base_us + moment.plus_us


_MEASURED = ("lag", "consumed", "latency", "delay", "outage", "rate", "metric", "errors")
_WAITS = ("delay", "outage")
_TRUTH_VALUES = ("all-partitions-led", "electable-partitions-led", "isr-full")

SEEN_MAX = 5
"""The maximum number of distinct names reported for a value. Numbers are reported as a range."""


class SeenValues:
    """The values of a condition's terms while its check was not satisfied."""

    def __init__(self, expression: Expression) -> None:
        self._terms = expression.terms
        self._constants = expression.constants
        self._limits: list[Value] = []
        self._names: list[dict[str, None]] = [{} for _ in self._terms]
        self._numbers: list[list[float]] = [[] for _ in self._terms]
        self._unknown_sends: dict[str, int] = {}  # by the text of each `failed`

    def note(self, scope: Scope) -> None:
        """Record the current value of each term."""
        self._limits = self._limits or [constant(scope) for constant in self._constants]
        for place, term in enumerate(self._terms):
            value, numbers = term.read(scope), self._numbers[place]
            if term.function == "failed" and isinstance(value, int):
                with_unknown = term.read(replace(scope, unknown_as_failed="reported"))
                assert isinstance(with_unknown, int)
                self._unknown_sends[term.text] = with_unknown - value
            if term.function in _TRUTH_VALUES and value is not None:
                self._names[place]["true" if value else "false"] = None
            elif not isinstance(value, int | float):
                self._names[place][_named(value)] = None
            elif not numbers:
                numbers += (value, value)
            elif value < numbers[0]:
                numbers[0] = value
            elif value > numbers[1]:
                numbers[1] = value

    def __str__(self) -> str:
        seen = map(self._values_text, self._terms, self._names, self._numbers)
        return "; ".join(f"{term.text} was {text}" for term, text in zip(self._terms, seen, strict=True) if text)

    @property
    def of_only_term(self) -> str:
        """What the condition's term was, or an empty string unless it has exactly one."""
        if len(self._terms) != 1:
            return ""
        # A number such as a lag does not exist until its client has started.
        return self._values_text(self._terms[0], () if self._numbers[0] else self._names[0], self._numbers[0])

    def _values_text(self, term: Term, names: Iterable[str], numbers: Sequence[float]) -> str:
        seen = list(first_few(list(names), SEEN_MAX))
        if numbers:
            lowest, highest = (self._number_text(term, number) for number in numbers)
            seen.append(lowest if lowest == highest else f"{lowest} to {highest}")
        if unknown := self._unknown_sends.get(term.text):
            seen.append(f"plus {unknown:,} with a timeout or another unknown outcome")
        return ", ".join(seen)

    def _number_text(self, term: Term, number: float) -> str:
        """A wait has the same figure as in the rest of a result, unless it would then read as its limit."""
        if not term.is_duration:
            return f"{number:g}"
        rounded = wait_text(number / 1000)
        limits = [wait_text(limit / 1000) for limit in self._limits if isinstance(limit, int | float)]
        is_clear = bool(limits) and rounded not in limits
        return rounded if term.function in _WAITS and is_clear else _duration(number)


def _duration(ms: float) -> str:
    return f"{ms:g} ms" if ms < 1000 else f"{round(ms / 1000, 3):g} s"


def _named(value: Value) -> str:
    if isinstance(value, tuple):
        return "+".join(value) or "none"
    return "none" if value is None else str(value)


def current_values(expression: Expression, scope: Scope, *, of_only_term: bool = False) -> str:
    """Describe the current values of a condition's terms, or return `SeenValues.of_only_term`."""
    seen = SeenValues(expression)
    seen.note(scope)
    text = seen.of_only_term if of_only_term else str(seen)
    failed = expression.unnoticed_failures(scope)
    return f"{text}; {unnoticed.describe(failed)}" if failed and text else text


def measured_terms(expression: Expression) -> list[Term]:
    """Return the terms whose values a sweep shows, because no figure of a run measures the same."""
    return [
        term for term in expression.terms if term.function in _MEASURED or (term.function == "acked" and term.subject)
    ]


class Watch:
    """The observations of one check's condition. Times are trace microseconds, or None if that never happened."""

    def __init__(self, check: PlannedCheck, added_us: int | None = None) -> None:
        assert check.expression is not None
        self.check = check
        self.added_us = added_us
        """When a program added the check, if the run was already under way."""
        self.expression: Expression = check.expression
        self.first_true_us: int | None = None
        self.first_false_us: int | None = None
        self.true_count = 0
        self.evaluations = 0
        self.missing_nodes: set[str] = set()
        """The nodes whose gaps kept the condition from being evaluated at some time."""
        self.seen = SeenValues(self.expression)
        """The values seen while waiting for the condition, or when it was first violated."""
        self.unnoticed: set[str] = set()
        """The failures that the condition did not show yet, at the last evaluation that counts."""
        self.ranges: dict[str, tuple[float, float]] = {}
        """The lowest and the highest value in the check's window, by the text of each measured term."""
        self.longest_recent_ms = 0.0
        """The highest value since a skip of a latency with its own window. The final state does not show it."""

        self.ended_us: int | None = None
        """When the load stopped, if the condition says nothing without load and so was not watched any further."""
        self.is_load_over = False

        self._recent_latencies = [side.read for side in self.expression.sensitivities if side.is_recent_latency]
        # An outage or a delay only grows, so its final value is enough.
        self._ranged_terms = [term for term in measured_terms(self.expression) if not term.subject_kind]
        self._began_us: int | None = None
        # A number that never existed is no evidence for `never`, although no comparison with it is true.
        needs_numbers = check.kind == "always" or (check.kind == "never" and not self.expression.tests_absence)
        self._awaited = self.expression.numbers if needs_numbers else ()
        if needs_numbers and check.kind == "never":
            self._awaited += self.expression.names

    def evaluate(self, scope: Scope, moments: StepTimes) -> None:
        """Evaluate the condition if the check's time window is open."""
        if self.is_load_over and (self.ended_us is not None or self._lacks_number(scope)):
            return  # a latency has no value without recent records
        if self.expression.waits and self.check.moments:
            scope = self._in_window(scope, moments)
            if not scope.window.since_us <= scope.now_us <= scope.window.until_us or self.expression.lacks_waits(scope):
                return
        missing = None if scope.unobserved is None else self.expression.missing_nodes(scope)
        if not self._is_due(scope, moments, is_in_gap=bool(missing)):
            return
        if missing:  # the trace lacks the events of these nodes now
            self.missing_nodes |= missing
        else:
            self._observe(scope)
            for term in self._ranged_terms:
                if isinstance(value := term.read(scope), int | float):
                    lowest, highest = self.ranges.get(term.text, (value, value))
                    self.ranges[term.text] = min(lowest, value), max(highest, value)
            for read in self._recent_latencies if scope.view.skips else ():
                if isinstance(latency_ms := read(scope), int | float):
                    self.longest_recent_ms = max(latency_ms, self.longest_recent_ms)
            if self.expression.unnoticed and self.check.kind in ("always", "never"):
                _, end_us = scope_of(self.check, moments)
                if scope.now_us != end_us:  # the step that ends the scope may be a fault
                    self.unnoticed = self.expression.unnoticed_failures(scope)

    def before_step(self, scope: Scope) -> None:
        """Called with the state just before a step fires, and before the final healing."""

    @property
    def is_decided(self) -> bool:
        """Whether one observation has settled the check, whatever happened at other times."""
        return (self.first_false_us if self.check.kind == "always" else self.first_true_us) is not None

    def is_finished(self, now_us: int, moments: StepTimes) -> bool:
        """Whether no later event can change what it saw."""
        _, end_us = scope_of(self.check, moments)
        return end_us is not None and end_us < now_us

    def _in_window(self, scope: Scope, moments: StepTimes) -> Scope:
        return replace(scope, window=window_of(self.check, moments)) if self.expression.waits else scope

    def _is_due(self, scope: Scope, moments: StepTimes, *, is_in_gap: bool) -> bool:
        """Whether to evaluate the condition now: its time window is open, and the values that it needs have appeared.

        `_awaited` has the terms that never had a value. `is_in_gap` means that the trace lacks a needed node's events.
        """
        if self._began_us is None and self.check.kind == "never":
            self._began_us = scope.now_us
        if self._awaited:
            self._awaited = tuple(number for number in self._awaited if number(scope) is None)
        if self._awaited and not is_in_gap:  # a gap may hide a term's first value
            return False  # a term has never had a value, such as the lag of a client that has not started
        start_us, end_us = scope_of(self.check, moments)
        if self.check.moments and start_us is None:
            return False
        if self.check.kind == "always" and any(name not in scope.bindings for name in self.expression.variables):
            return False  # it uses a name that no step has bound yet
        now_us = scope.now_us
        if self._began_us is None:
            self._began_us = now_us
        if self.expression.has_rate:
            # Evaluate a rate only over a window that lies inside the check's, and in which clients were running.
            start_us = (self._began_us if start_us is None else start_us) + RATE_WINDOW_US
        return (start_us is None or start_us <= now_us) and (end_us is None or now_us <= end_us)

    def _lacks_number(self, scope: Scope) -> bool:
        return not self.expression.tests_absence and any(number(scope) is None for number in self.expression.numbers)

    def _observe(self, scope: Scope) -> None:
        """Evaluate the condition, and note when it was first true or false. `seen` gets the values for a failure."""
        now_us = scope.now_us
        self.evaluations += 1
        is_true = self.expression.is_true(scope)
        is_first_violation = self.check.kind == ("never" if is_true else "always") and not self.is_decided
        if is_first_violation and self.expression.depends_on_uncommitted(scope):
            return  # if those records are kept, a later evaluation or the final one counts their waits
        if is_true:
            self.true_count += 1
            if self.first_true_us is None:
                self.first_true_us = now_us
                if self.check.kind == "never":
                    self.seen.note(scope)
            return
        if self.first_true_us is None and self.check.kind == "sometimes":
            self.seen.note(scope)
        if self.first_false_us is None:
            self.first_false_us = now_us
            if self.check.kind == "always":
                self.seen.note(scope)


def window_of(check: PlannedCheck, moments: StepTimes) -> Window:
    """Return the time whose waits a check is about. It is empty until its start is known."""
    until_us = inf if check.kind == "eventually" else moments.limits_until_us
    if not check.moments:
        return Window(until_us=until_us)
    start_us, end_us = scope_of(check, moments)
    return Window(inf if start_us is None else start_us, until_us if end_us is None else min(end_us, until_us))


def scope_of(check: PlannedCheck, moments: StepTimes) -> tuple[int | None, int | None]:
    """Return the start and end of a check's time window. Each is None if it has not occurred or is unbounded."""
    if check.between is not None:
        start, end = check.between
        if end is None:
            return moments.time_us(start), None
        # What happens while a fault is being healed is no evidence about the time under that fault.
        if end.is_end and end.plus_us == 0:
            return moments.time_us(start), moments.active_until_us(end.step, end.firing)
        return moments.time_us(start), moments.time_us(end)
    if check.of is not None:
        start_us = moments.time_us(check.of)
        assert check.within_us is not None
        return start_us, None if start_us is None else start_us + check.within_us
    return None, None
