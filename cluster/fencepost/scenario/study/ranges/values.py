"""A range of values, such as `1s..60s`, and the round values inside it."""

from __future__ import annotations

import re
from contextlib import suppress
from dataclasses import dataclass, replace
from decimal import Decimal
from functools import lru_cache

from fencepost.lab.quantities import DURATION, parse_bandwidth, parse_duration_us, parse_size_bytes
from fencepost.scenario.errors import ScenarioError

PRECISION = Decimal("1.1")
"""Two values are neighbors if one is at most this many times the other."""

STEP = Decimal("1.2")
"""In a window, each value that is tried is at most this many times the one before."""

_QUANTITY = re.compile(r"(-?\d{1,19}(?:\.\d{1,9})?) ?([A-Za-z/%]*)")
_FRACTION = re.compile(r"-?\d+\.\d+")
_START_OF_END = re.compile(r"[-.\d]|$")
_ORDERS_ABOVE_ZERO = 3
"""No value is within 10 % of zero, so a search stops this many powers of ten below the range's end."""

_MIDDLE = Decimal("0.35"), Decimal("0.5"), Decimal("0.65")
"""The part of an interval in which a round value may replace the exact middle."""


@dataclass(frozen=True, slots=True)
class ValueRange:
    """Numbers are in the smaller `unit` of the two ends. `sizes` has each unit for output, in multiples of that one."""

    low: Decimal
    high: Decimal
    unit: str
    sizes: tuple[tuple[str, Decimal], ...]
    is_whole: bool

    def text(self, number: Decimal) -> str:
        """Return a value as it is written after `--set PATH=`, in the largest unit that needs at most one decimal."""
        for unit, size in self.sizes:
            scaled = number / size
            if abs(scaled) >= 1 and scaled == scaled.quantize(Decimal("0.1")):
                return f"{scaled.normalize():f}{unit}"
        return f"{number.normalize():f}{self.unit}"

    def number(self, text: str) -> Decimal | None:
        """Return the number of a value, or None unless it has one of the range's units."""
        quantity, sizes = _QUANTITY.fullmatch(text), dict(self.sizes)
        return Decimal(quantity[1]) * sizes[quantity[2]] if quantity and quantity[2] in sizes else None

    def for_setting(self, own_value: str) -> ValueRange:
        """Return the range with fractions if the setting has one now, as for a ratio in `0..1`."""
        return replace(self, is_whole=False) if not self.unit and _FRACTION.fullmatch(own_value) else self

    def between(self, low: Decimal, high: Decimal) -> Decimal | None:
        """Return a round value near the geometric mean of two values, or None if they are neighbors."""
        if low < 0 < high:
            return Decimal(0)
        if high <= 0:
            mirrored = self.between(-high, -low)
            return None if mirrored is None else -mirrored
        if low == 0:
            least = self._least_positive
            return (self.between(least, high) or least) if least < high else None
        is_adjacent = self.is_whole and high - low <= 1
        if is_adjacent or high <= low * PRECISION:
            return None
        return self._round_value(low, high)

    def steps(self, low: Decimal, high: Decimal) -> list[Decimal]:
        """Return round values between two others, in ascending order, that leave no gap wider than `STEP`."""
        if low < 0 < high:
            return [*self.steps(low, Decimal(0)), Decimal(0), *self.steps(Decimal(0), high)]
        if low < 0:
            return [-value for value in reversed(self.steps(-high, -low))]
        values = []
        while high > low * STEP and (low := self._step_above(low)) < high:
            values.append(low)
        return values

    def _step_above(self, value: Decimal) -> Decimal:
        """Return the highest value with two significant digits that is within one step, or the next whole number."""
        if value == 0:
            return self._least_positive
        limit = value * STEP
        last_digit = Decimal(10) ** (limit.adjusted() - 1)
        above = limit // last_digit * last_digit
        return max(above // 1, value + 1) if self.is_whole else above

    @property
    def _least_positive(self) -> Decimal:
        if self.is_whole:
            return Decimal(1)
        return Decimal(10) ** (max(-self.low, self.high).adjusted() - _ORDERS_ABOVE_ZERO)

    def _round_value(self, low: Decimal, high: Decimal) -> Decimal:
        first, middle, last = _geometric_middle(low, high)
        power = Decimal(10) ** middle.adjusted()
        while power > 1 or not self.is_whole:
            for step in (power, power / 2):
                if first <= (value := round(middle / step) * step) <= last:
                    return value
            power /= 10
        return min(max(Decimal(round(middle)), low + 1), high - 1)


@lru_cache(maxsize=1024)
def _geometric_middle(low: Decimal, high: Decimal) -> tuple[Decimal, ...]:
    """Cached, because powers of decimals are slow, and a search repeats its bisections in every round."""
    return tuple(low * (high / low) ** share for share in _MIDDLE)


def is_range(text: str) -> bool:
    """Whether a value is meant as a range, even if it has a mistake. One in quotes is not, nor is `v1..2`."""
    low, dots, high = text.partition("..")
    ends = low.strip(), high.strip()
    return bool(dots) and any(map(_QUANTITY.fullmatch, ends)) and all(map(_START_OF_END.match, ends))


def parse_range(name: str, text: str) -> ValueRange:
    """Read `LOW..HIGH` for the setting `name`. Raises ScenarioError."""
    low_text, _, high_text = text.partition("..")
    low, high = _QUANTITY.fullmatch(low_text.strip()), _QUANTITY.fullmatch(high_text.strip())
    if low is None or high is None:
        raise ScenarioError([f"{name}={text}: a range needs a number at each end, such as 1..12 or 1s..60s"])
    numbers, units = (Decimal(low[1]), Decimal(high[1])), [low[2], high[2]]
    if 0 in numbers and not units[numbers.index(0)]:  # zero is the same in every unit
        units = [low[2] or high[2]] * 2
    sizes = _unit_sizes(*units)
    if not sizes:
        raise ScenarioError([f"{name}={text}: give both ends a unit of the same kind, such as 500ms..60s"])
    unit = min(units, key=sizes.__getitem__)
    first, last = (number * sizes[own] / sizes[unit] for number, own in zip(numbers, units, strict=True))
    if first >= last:
        raise ScenarioError([f"{name}={text}: a range goes from the lower value to a higher one"])
    largest_first = sorted(sizes, key=sizes.__getitem__, reverse=True)
    is_whole = unit in ("", "B", "us") and "." not in low[1] + high[1]
    return ValueRange(first, last, unit, tuple((each, sizes[each] / sizes[unit]) for each in largest_first), is_whole)


def _unit_sizes(*units: str) -> dict[str, Decimal]:
    """Return the size of each unit that values may have, or none if the units do not measure the same thing."""
    if all(DURATION.fullmatch(f"1{unit}") for unit in units):
        return {unit: Decimal(parse_duration_us(f"1{unit}")) for unit in (*units, "ms", "s")}
    if len(set(units)) == 1:
        return {units[0]: Decimal(1)}
    if all(unit.startswith("/") and DURATION.fullmatch(f"1{unit[1:]}") for unit in units):
        return {unit: Decimal(parse_duration_us("1d") // parse_duration_us(f"1{unit[1:]}")) for unit in units}
    for parse in (parse_size_bytes, parse_bandwidth):
        with suppress(ValueError):  # the units are of another kind
            return {unit: Decimal(parse(f"1{unit}")) for unit in units}
    return {}
