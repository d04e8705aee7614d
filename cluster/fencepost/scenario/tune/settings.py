"""A setting that a search may change, and a configuration of such settings."""

from __future__ import annotations

from collections.abc import Callable, Iterator, Mapping
from dataclasses import dataclass, field
from decimal import Decimal
from typing import NamedTuple, TypeAlias

from fencepost.scenario.study.ranges.values import ValueRange

Assignments: TypeAlias = tuple[str, ...]
"""Each is `NAME=VALUE`, as `--set` takes it."""

CURE, LEAST, MAIN, FURTHER, STRUCTURAL = range(-2, 3)
"""The ranks of moves: what removes a cause, the least change that an account predicts to suffice, the ends of what
the accounts blame, other values and timers, and then other remedies."""


def _no_companions(_value: Decimal) -> Assignments:
    return ()


@dataclass(frozen=True, slots=True)
class Number:
    """A numeric setting. It has several `names` if it changes several clients, such as the members of a group."""

    names: tuple[str, ...]
    span: ValueRange = field(compare=False)
    own: Decimal | None = field(compare=False)
    """The scenario's value, if that is known."""
    companions: Callable[[Decimal], Assignments] = field(default=_no_companions, compare=False)
    """Returns the other changes without which a value is not legal."""
    is_stated: bool = field(default=False, compare=False)
    """Whether the user gave its range."""

    @property
    def key(self) -> str:
        """Its name without an owner, such as `session.timeout.ms`."""
        return self.names[0].rpartition("/")[2]

    def nearest(self, value: Decimal) -> Decimal:
        """Return the nearest value in its range."""
        return min(max(value, self.span.low), self.span.high)

    def origin(self, target: Decimal) -> Decimal:
        """Return the value in its range from which a change to `target` starts.

        That is the scenario's own value. If that is not known, it is the end of the range that is farther away.
        """
        if self.own is not None:
            return self.nearest(self.own)
        return max(self.span.low, self.span.high, key=lambda end: abs(end - target))

    def far_end(self, value: Decimal) -> Decimal:
        """Return the end of its range that a change to `value` moves towards."""
        before = self.origin(value) if self.own is None else self.own
        return self.span.low if value < before else self.span.high

    def towards(self, end: Decimal, value: Decimal, factor: Decimal) -> Decimal:
        """Return a value scaled in the direction of an end and rounded to two digits, but not beyond that end."""
        scaled = Decimal(f"{value * factor if end > value else value / factor:.2g}")
        rounded = Decimal(round(scaled)) if self.span.is_whole else scaled
        return min(max(rounded, min(value, end)), max(value, end))

    def distance(self, value: Decimal) -> float:
        """Return the size of the change to a value: 0 for none, and near 1 for a change by a large factor."""
        own = self.origin(value)
        return float(abs(value - own) / (abs(value) + abs(own))) if value != own else 0

    def assignments(self, value: Decimal) -> Iterator[str]:
        """Yield what gives it a value."""
        yield from (f"{name}={self.span.text(value)}" for name in self.names)
        yield from self.companions(value)


@dataclass(frozen=True, slots=True)
class Choice:
    """A setting without an order: the user's list of values, or a remedy, which has one option."""

    name: str
    options: tuple[Assignments, ...] = field(compare=False)
    own: str = field(default="", compare=False)
    trade_off: str = field(default="", compare=False)
    companions: Callable[[Decimal], Assignments] = field(default=_no_companions, compare=False)

    def assignments(self, value: Decimal) -> Iterator[str]:
        """Yield the option whose index is the value."""
        yield from self.options[int(value)]
        yield from self.companions(value)


Setting: TypeAlias = Number | Choice
Configuration: TypeAlias = Mapping[Setting, Decimal]
"""The settings that differ from the scenario's."""


class Move(NamedTuple):
    """One value to try. Moves of a higher `rank` are tried only if none of a lower one helps."""

    setting: Setting
    value: Decimal
    rank: int = MAIN
    is_risky: bool = False
    """It can cause a failure that the scenario need not have. It is tried only if nothing else helps, and never set."""


def assignments_of(configuration: Configuration) -> Assignments:
    """Return a configuration's assignments, in an order that does not depend on how it was found."""
    groups = (
        (*_own_assignments(setting, value), *companions_in(configuration, setting))
        for setting, value in configuration.items()
    )
    return tuple(dict.fromkeys(assignment for group in sorted(groups) for assignment in group))


def companions_in(configuration: Configuration, setting: Setting) -> Assignments:
    """Return a setting's companions, except those to which the configuration gives values of their own."""
    if not (companions := setting.companions(configuration[setting])):
        return ()
    keys = {key_of(own) for other, value in configuration.items() for own in _own_assignments(other, value)}
    return tuple(companion for companion in companions if key_of(companion) not in keys)


def key_of(assignment: str) -> str:
    """Return the name of a setting, without its owner and its value."""
    return assignment.partition("=")[0].rpartition("/")[2]


def _own_assignments(setting: Setting, value: Decimal) -> list[str]:
    companions = setting.companions(value)
    return [assignment for assignment in setting.assignments(value) if assignment not in companions]


def changed(configuration: Configuration, setting: Setting, value: Decimal | None) -> Configuration:
    """Return a configuration with another value. None, like the scenario's own value, leaves the setting alone."""
    if value is None or value == setting.own:
        return {other: kept for other, kept in configuration.items() if other != setting}
    return {**configuration, setting: value}
