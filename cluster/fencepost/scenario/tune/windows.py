"""Chooses values inside their windows, measures those windows, and measures a conflict, which has none."""

from __future__ import annotations

from collections.abc import Callable, Mapping, Sequence
from decimal import Decimal
from itertools import groupby
from operator import attrgetter
from typing import NamedTuple

from fencepost.scenario.study.ranges.search import PROBE_SEEDS, Window
from fencepost.scenario.tune.probing import Axis, CheckName, Edge, Probe, in_parallel, siblings_of
from fencepost.scenario.tune.repair import Purpose, Trade
from fencepost.scenario.tune.settings import LEAST, Configuration, Move, Number, Setting, changed
from fencepost.scenario.tune.trials import UNUSABLE, Case

WINDOW_SEEDS = 5
"""An edge of a window is tried on this many seeds, in the variant that fails beyond it."""

_EDGE_ATTEMPTS = 3
"""Each attempt may cost a plain run. If this many edges fail theirs, the window ends at the confirmed value."""

_FAR = Decimal("1.7")
"""A recommended value is within this factor of its window's edge, and if it can, in the middle of that stretch."""
_ROOM = Decimal("1.15")
_REACH = Decimal("1.5")
"""If no check limits a window, it is followed to this factor beyond the value, or through the user's range."""


class Side(NamedTuple):
    """One check of a conflict, and the value nearest to the other check's with which it passes."""

    check: CheckName
    value: Decimal | None


class Conflict(NamedTuple):
    """`wanted` passes only if `setting` moves so far that `broken` fails."""

    setting: Setting
    wanted: Side
    broken: Side


class Windows:
    """The windows of the settings that a `repair` has changed. `plain_cases` are those that an edge must pass."""

    def __init__(
        self,
        probe: Probe,
        reasons: Mapping[Setting, Purpose],
        seeds: Sequence[int],
        plain_cases: Callable[[Configuration], Sequence[Case]],
    ) -> None:
        self._probe, self._reasons, self._seeds, self._plain_cases = probe, reasons, seeds, plain_cases

    def mildest(self, configuration: Configuration, cases: Sequence[Case]) -> Configuration:
        """Drop the changes that are not needed, and move the others back as far as leaves room for other seeds.

        The largest change moves first. A later move narrows its window, so it moves again if it has lost its room.
        """
        distances = {each: each.distance(value) for each, value in configuration.items() if isinstance(each, Number)}
        numbers = sorted(distances, key=distances.__getitem__, reverse=True)
        for setting in dict.fromkeys([*numbers, *configuration]):
            without = changed(configuration, setting, None)
            if not any(self._probe.failed(without, some) for some in (self._helped(setting, cases), cases)):
                configuration = without
        for setting in (each for each in numbers if each in configuration):
            configuration = self._placed(Axis(self._probe, configuration, setting), cases)
        for setting in (each for each in numbers[:-1] if each in configuration):
            axis = Axis(self._probe, configuration, setting)
            if axis.failed(nearby := _nearer_to_own(axis, _ROOM), self._helped(setting, cases)):
                configuration = self._centered(axis, nearby, cases)
        return configuration

    def _helped(self, setting: Setting, cases: Sequence[Case]) -> Sequence[Case]:
        """Return the case that a setting helped, or all if that is not known."""
        return [self._reasons[setting].case] if setting in self._reasons else cases

    def _placed(self, axis: Axis, cases: Sequence[Case]) -> Configuration:
        """Keep a value that an account predicted, if it is neither at the edge of its window nor far from it."""
        setting, reason = axis.setting, self._reasons.get(axis.setting)
        if reason is not None and reason.move == Move(setting, axis.value, LEAST):
            nearby, siblings = _nearer_to_own(axis, _ROOM), siblings_of(reason.case, self._seeds[:PROBE_SEEDS])
            probes = (nearby, [reason.case, *siblings]), (_nearer_to_own(axis, _FAR), [reason.case])
            is_at_edge, is_near_edge = in_parallel(lambda probe: bool(axis.failed(*probe)), probes)
            if is_at_edge:
                return self._centered(axis, nearby, cases)
            if is_near_edge:
                return axis.configuration
        return self._centered(axis, setting.start(setting.own, axis.value), cases)

    def _centered(self, axis: Axis, failing: Decimal, cases: Sequence[Case]) -> Configuration:
        """Choose a round value inside the window, near the edge that faces a `failing` value."""
        setting, value, limiting = axis.setting, axis.value, self._helped(axis.setting, cases)
        while True:
            near = axis.edge(value, failing, limiting, seeds=self._seeds[:PROBE_SEEDS]).value
            far = setting.towards(_far_end(axis), near, _FAR)
            if not _is_between(far, near, value):
                is_neighbor = setting.span.between(min(value, far), max(value, far)) is None
                far = value if is_neighbor else axis.edge(value, far, cases).value
            middle = setting.span.between(min(near, far), max(near, far))
            inner = far if middle is None else middle
            if not axis.failed(inner, cases):
                return axis.at(inner)
            if not _is_between(inner, near, value):
                return axis.configuration
            limiting, failing = cases, inner

    def measured(
        self, configuration: Configuration, close: Sequence[Case], distant: Sequence[Case]
    ) -> dict[Number, Window]:
        """Return the window around each confirmed value.

        The `distant` cases are far from their limits, as written and now. They count only if they fail with all
        settings at their far ends.
        """
        axes = [Axis(self._probe, configuration, setting) for setting in configuration if isinstance(setting, Number)]
        extreme = dict(configuration)
        extreme.update((axis.setting, _far_end(axis)) for axis in axes)
        sensitive = [trial.run.case for trial in self._probe.failed(extreme, distant)]

        def window(axis: Axis) -> Window:
            ends = axis.setting.span.low, axis.setting.span.high
            low, high = in_parallel(lambda end: self._edge(axis, end, close, sensitive), ends)
            return Window(low.value, high.value, low.beyond, high.beyond)

        return dict(zip((axis.setting for axis in axes), in_parallel(window, axes), strict=True))

    def _edge(self, axis: Axis, end: Decimal, close: Sequence[Case], sensitive: Sequence[Case]) -> Edge:
        setting, is_far_end = axis.setting, end == _far_end(axis)
        if not (is_far_end or setting.is_stated):
            end = setting.start(setting.own, axis.value)
        if end == axis.value:
            return Edge(end)
        failed = axis.failed(end, [*close, *sensitive] if is_far_end else close)
        if not (failed or setting.is_stated):
            end = setting.towards(end, axis.value, _REACH)
        limiting = [trial.run.case for trial in failed] or self._helped(setting, close)
        return self._confirmed_edge(axis, end, limiting)

    def _confirmed_edge(self, axis: Axis, end: Decimal, limiting: Sequence[Case]) -> Edge:
        """Find an edge in the `limiting` cases. If it fails a plain run, look nearer to the value in those cases."""
        for _ in range(_EDGE_ATTEMPTS):
            edge = _edge_without_gaps(axis, end, limiting, self._seeds[:WINDOW_SEEDS])
            failed = [] if edge.value == axis.value else self._failed_in_plain_run(axis.at(edge.value))
            if not failed:
                return edge
            end, limiting = edge.value, [*failed, *limiting]
        return Edge(axis.value, end, limiting[0])

    def _failed_in_plain_run(self, configuration: Configuration) -> list[Case]:
        """Return the cases that fail on the first seed on which any does. The later seeds are then not run."""
        for _, cases in groupby(self._plain_cases(configuration), attrgetter("seed")):
            if failed := self._probe.failed(configuration, cases):
                return [trial.run.case for trial in failed]
        return []


def _nearer_to_own(axis: Axis, factor: Decimal) -> Decimal:
    return axis.setting.towards(axis.setting.start(axis.setting.own, axis.value), axis.value, factor)


def _far_end(axis: Axis) -> Decimal:
    """Return the end of a setting's range that faces away from the scenario's own value."""
    setting = axis.setting
    own = setting.start(None, axis.value) if setting.own is None else setting.own
    return setting.span.low if axis.value < own else setting.span.high


def _is_between(value: Decimal, one: Decimal, other: Decimal) -> bool:
    return min(one, other) < value < max(one, other)


def _edge_without_gaps(axis: Axis, end: Decimal, cases: Sequence[Case], seeds: Sequence[int]) -> Edge:
    """A wait is often a multiple of a timeout, so a value can fail although a lower and a higher one work."""
    value = axis.value
    edge = axis.edge(value, end, cases, seeds=seeds)
    steps = axis.setting.span.steps(min(value, edge.value), max(value, edge.value))
    deciding = [edge.case] if edge.case else cases
    failures = in_parallel(lambda step: axis.failed(step, deciding), steps)
    if not (gaps := [step for step, failed in zip(steps, failures, strict=True) if failed]):
        return edge
    return _edge_without_gaps(axis, min(gaps, key=lambda gap: abs(gap - value)), [*cases, *deciding], seeds)


def conflict_of(
    probe: Probe, trade: Trade, sides: tuple[Side, Side], cases: Sequence[Case], seeds: Sequence[int]
) -> Conflict:
    """Move each side's value as near to the other's as its check allows on all seeds."""
    setting, (wanted, broken) = trade.move.setting, sides
    if not isinstance(setting, Number):
        return Conflict(setting, wanted, broken)
    axis = Axis(probe, trade.configuration, setting)

    def side(check: CheckName, passing: Decimal, failing: Decimal) -> Side:
        def counts(name: CheckName) -> bool:
            return name == check or name.id in UNUSABLE

        own = [case for case in cases if case.variant == check.variant]
        value = axis.edge(passing, failing, own, seeds=seeds, counts=counts).value
        if value == passing:  # it has passed on only some seeds
            end = setting.span.high if passing > failing else setting.span.low
            own += siblings_of(own[0], seeds)
            value = axis.edge(end, passing, own, counts=counts).value
        return Side(check, value)

    after = trade.move.value
    before = setting.start(setting.own if broken.value is None else broken.value, after)
    measured = in_parallel(lambda each: side(*each), [(wanted.check, after, before), (broken.check, before, after)])
    return Conflict(setting, *measured)
