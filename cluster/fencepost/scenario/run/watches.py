"""Records when the condition of a check was true or false during a run. `verdicts` turns that into a result."""

from __future__ import annotations

from typing import Protocol

from fencepost.scenario.language.comparisons import Value
from fencepost.scenario.language.expressions import RATE_WINDOW_US, Expression, Scope
from fencepost.scenario.language.plan import Moment, PlannedCheck


class MomentTimes(Protocol):
    """When steps fired and ended."""

    def time_us(self, moment: Moment) -> int | None:
        """When a moment was; None when it has not come."""


SEEN_MAX = 5
"""Different names that a value is said to have had; of numbers, the lowest and the highest."""


class SeenValues:
    """What the values in a condition were while it was not what its check wants."""

    def __init__(self, expression: Expression) -> None:
        self._values = expression.values
        self._names: list[dict[str, None]] = [{} for _ in self._values]
        self._numbers: list[list[float]] = [[] for _ in self._values]

    def note(self, scope: Scope) -> None:
        """Look at each value."""
        for place, (_, read) in enumerate(self._values):
            value, numbers = read(scope), self._numbers[place]
            if not isinstance(value, int | float):
                self._names[place][_named(value)] = None
            elif not numbers:
                numbers += (value, value)
            elif value < numbers[0]:
                numbers[0] = value
            elif value > numbers[1]:
                numbers[1] = value

    def __str__(self) -> str:
        told = []
        for (text, _), names, numbers in zip(self._values, self._names, self._numbers, strict=True):
            seen = list(names)[:SEEN_MAX]
            if len(names) > SEEN_MAX:
                seen.append(f"{len(names) - SEEN_MAX} more")
            if numbers:
                lowest, highest = (f"{number:g}" for number in numbers)
                seen.append(lowest if lowest == highest else f"{lowest} to {highest}")
            if seen:
                told.append(f"{text} was {', '.join(seen)}")
        return "; ".join(told)


def _named(value: Value) -> str:
    if isinstance(value, tuple):
        return "+".join(value) or "none"
    return "none" if value is None else str(value)


def told_now(expression: Expression, scope: Scope) -> str:
    """Return what the values in a condition are."""
    seen = SeenValues(expression)
    seen.note(scope)
    return str(seen)


class Watch:
    """What one check has seen. Times are microseconds of the trace, None when it never was."""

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
        self.seen = SeenValues(self.expression)
        """The values that a check saw instead of what it waits for, or when its condition first went wrong."""

        self._began_us: int | None = None
        # A number that never existed is no evidence for `never`, although no comparison with it is true.
        needs_numbers = check.kind == "always" or (check.kind == "never" and not self.expression.tests_absence)
        self._awaited = self.expression.numbers if needs_numbers else ()
        if needs_numbers and check.kind == "never":
            self._awaited += self.expression.names

    def evaluate(self, scope: Scope, moments: MomentTimes) -> None:
        """Look at the condition, if the scope is open now."""
        if self._began_us is None and self.check.kind == "never":
            self._began_us = scope.now_us
        self._awaited = tuple(number for number in self._awaited if number(scope) is None)
        if self._awaited:
            return  # it speaks of something that was never there, such as the lag of a client that has not begun
        start_us, end_us = scope_of(self.check, moments)
        if self.check.moments and start_us is None:
            return
        if self.check.kind == "always" and any(name not in scope.bindings for name in self.expression.variables):
            return  # it uses a name that no step has bound yet
        now_us = scope.now_us
        if self._began_us is None:
            self._began_us = now_us
        if self.expression.has_rate:
            # A rate is judged on a window that lies inside the scope, and in which there were clients.
            start_us = (self._began_us if start_us is None else start_us) + RATE_WINDOW_US
        if (start_us is not None and now_us < start_us) or (end_us is not None and now_us > end_us):
            return
        self.evaluations += 1
        if self.expression.is_true(scope):
            self.true_count += 1
            if self.first_true_us is None:
                self.first_true_us = now_us
                if self.check.kind == "never":
                    self.seen.note(scope)
            return
        if self.first_true_us is None and self.check.kind in ("sometimes", "eventually"):
            self.seen.note(scope)
        if self.first_false_us is None:
            self.first_false_us = now_us
            if self.check.kind == "always":
                self.seen.note(scope)


def scope_of(check: PlannedCheck, moments: MomentTimes) -> tuple[int | None, int | None]:
    """When a check's scope opened and when it closes; None for what has not come or does not exist."""
    if check.between is not None:
        return moments.time_us(check.between[0]), moments.time_us(check.between[1])
    if check.of is not None:
        start_us = moments.time_us(check.of)
        assert check.within_us is not None
        return start_us, None if start_us is None else start_us + check.within_us
    return None, None
