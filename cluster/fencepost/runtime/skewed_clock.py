"""Wraps a real or simulated clock to inject steps, drift and strobes.

A step changes only the wall clock, as on a real machine. Drift affects the monotonic clock too. After healing, the wall
clock is corrected at once, as by NTP, and the monotonic clock continues from its current value.
"""

from __future__ import annotations

from collections.abc import Iterable
from dataclasses import dataclass

from fencepost.base.ports import Clock


@dataclass(frozen=True, slots=True)
class ClockRule:
    """A fault of one node's clock.

    `offset_ms` steps the wall clock. `drift` makes both clocks run faster (0.1 is 10 %) or slower (-0.1). With
    `period_ms` the offset strobes: it is applied in every other period.
    """

    node: str
    offset_ms: float = 0.0
    drift: float = 0.0
    period_ms: float = 0.0
    fault: str = ""


class SkewedClock:
    """A `Clock` that applies fault rules. Until it has had a rule, it calls the wrapped clock directly."""

    def __init__(self, bare: Clock) -> None:
        self._bare = bare
        self._rules: tuple[ClockRule, ...] = ()
        self._since_ms = 0
        self._monotonic_then_ms = 0.0
        self._drifted_then_ms = 0.0
        self._rate = 1.0
        self.__dict__.update(monotonic_ms=bare.monotonic_ms, wall_ms=bare.wall_ms)

    def set_rules(self, rules: Iterable[ClockRule]) -> None:
        """Replace all rules."""
        wanted = tuple(rules)
        if wanted == self._rules:
            return
        now_ms = self._bare.monotonic_ms()
        self._monotonic_then_ms = self.monotonic_ms()
        drifts_on = any(rule.drift and rule in wanted for rule in self._rules)
        self._drifted_then_ms = self._drifted_ms(now_ms - self._since_ms) if drifts_on else 0.0
        self._since_ms = now_ms
        self._rules = wanted
        self._rate = max(0.01, 1.0 + sum(rule.drift for rule in wanted))
        kind = type(self)
        self.__dict__.update(monotonic_ms=kind.monotonic_ms.__get__(self), wall_ms=kind.wall_ms.__get__(self))

    def monotonic_ms(self) -> int:
        """Return the monotonic time in milliseconds, including drift."""
        return int(self._monotonic_then_ms + (self._bare.monotonic_ms() - self._since_ms) * self._rate)

    def wall_ms(self) -> int:
        """Return this node's skewed wall-clock time, in milliseconds since 1970."""
        passed_ms = self._bare.monotonic_ms() - self._since_ms
        offset_ms = self._drifted_ms(passed_ms)
        for rule in self._rules:
            if not rule.period_ms or int(passed_ms / rule.period_ms) % 2 == 0:
                offset_ms += rule.offset_ms
        return self._bare.wall_ms() + int(offset_ms)

    def _drifted_ms(self, passed_ms: int) -> float:
        """Return the wall clock's total drift at `passed_ms` after the last rule change."""
        return self._drifted_then_ms + passed_ms * (self._rate - 1.0)
