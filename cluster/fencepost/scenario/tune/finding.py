"""What a search has found, while it runs and at its end."""

from __future__ import annotations

from collections.abc import Collection, Mapping, Sequence
from dataclasses import dataclass, field
from decimal import Decimal
from typing import Literal, NamedTuple

from fencepost.scenario.study.ranges.search import Window
from fencepost.scenario.tune.probing import CheckName
from fencepost.scenario.tune.settings import Assignments, Configuration, Number, Setting
from fencepost.scenario.tune.trials import Case


class Side(NamedTuple):
    """One check of a conflict, and the value nearest to the other check's with which it passes.

    The value is None if the check passes with the setting left alone.
    """

    check: CheckName
    value: Decimal | None


class Conflict(NamedTuple):
    """`wanted` passes only if `setting` moves so far that `broken` fails."""

    setting: Setting
    wanted: Side
    broken: Side


class RiskyFix(NamedTuple):
    """A configuration with a risky move, and the checks that only it makes hold in the search's cases."""

    configuration: Configuration
    checks: Sequence[CheckName]


@dataclass(frozen=True, slots=True)
class DroppedCandidate:
    """`settings` that failed their confirmation, and the `checks` that did not hold in the worst run."""

    settings: Assignments
    checks: tuple[str, ...]
    variant: str | None
    seed: int


@dataclass(frozen=True, slots=True)
class Finding:
    """The end of a search, or the best configuration so far."""

    kind: Literal["unconfirmed", "confirmed", "conflict", "unmoved"] = "unconfirmed"
    configuration: Configuration = field(default_factory=dict)
    cases: Sequence[Case] = ()
    dropped: Sequence[DroppedCandidate] = ()
    windows: Mapping[Number, Window] = field(default_factory=dict)
    conflict: Conflict | None = None
    unmoved: Sequence[CheckName] = ()
    """While the search is unconfirmed, these are the checks that no single setting moves."""
    brief_kinds: Collection[str] = ()
    """The kinds of failure that were confirmed on `BRIEF_SEEDS`."""
    risky_fix: RiskyFix | None = None
