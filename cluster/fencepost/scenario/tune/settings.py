"""A setting that a search may change, and a configuration of such settings."""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from dataclasses import dataclass, field
from decimal import Decimal
from typing import NamedTuple, TypeAlias

from fencepost.scenario.sweep.ranges import ValueRange

Assignments: TypeAlias = tuple[str, ...]
"""Each is `NAME=VALUE`, as `--set` takes it."""


class Companion(NamedTuple):
    """A config that must be lowered too, to the value over `divisor`, once a setting is under `threshold`."""

    name: str
    threshold: int
    divisor: int


@dataclass(frozen=True, slots=True)
class Number:
    """A numeric setting. It has several `names` if it changes several clients, such as the members of a group."""

    names: tuple[str, ...]
    span: ValueRange = field(compare=False)
    own: Decimal | None = field(compare=False)
    """The scenario's value, if that is known."""
    companions: tuple[Companion, ...] = field(default=(), compare=False)
    is_stated: bool = field(default=False, compare=False)
    """Whether the user gave its range."""

    @property
    def key(self) -> str:
        """Its name without an owner, such as `session.timeout.ms`."""
        return self.names[0].rpartition("/")[2]

    def nearest(self, value: Decimal) -> Decimal:
        """Return the nearest value in its range."""
        return min(max(value, self.span.low), self.span.high)

    def assignments(self, value: Decimal) -> Iterator[str]:
        """Yield what gives it a value."""
        yield from (f"{name}={self.span.text(value)}" for name in self.names)
        yield from (f"{other.name}={value // other.divisor}" for other in self.companions if value < other.threshold)


@dataclass(frozen=True, slots=True)
class Choice:
    """A setting without an order: the user's list of values, or a remedy, which has one option."""

    name: str
    options: tuple[Assignments, ...] = field(compare=False)
    own: str = field(default="", compare=False)
    trade_off: str = field(default="", compare=False)

    def assignments(self, value: Decimal) -> Iterator[str]:
        """Yield the option whose index is the value."""
        yield from self.options[int(value)]


Setting: TypeAlias = Number | Choice
Configuration: TypeAlias = Mapping[Setting, Decimal]
"""The settings that differ from the scenario's."""


class Move(NamedTuple):
    """One value to try. Moves of a higher `rank` are tried only if none of a lower one helps."""

    setting: Setting
    value: Decimal
    rank: int = 0


def assignments_of(configuration: Configuration) -> Assignments:
    """Return a configuration's assignments, in an order that does not depend on how it was found."""
    own = (tuple(setting.assignments(value)) for setting, value in configuration.items())
    return tuple(assignment for assignments in sorted(own) for assignment in assignments)


def changed(configuration: Configuration, setting: Setting, value: Decimal | None) -> Configuration:
    """Return a configuration with another value. None, like the scenario's own value, leaves the setting alone."""
    if value is None or value == setting.own:
        return {other: kept for other, kept in configuration.items() if other != setting}
    return {**configuration, setting: value}
