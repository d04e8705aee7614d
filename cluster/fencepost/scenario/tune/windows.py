"""Chooses values inside their windows, measures those windows, and measures a conflict, which has none."""

from __future__ import annotations

from collections.abc import Sequence
from decimal import Decimal
from typing import NamedTuple

from fencepost.scenario.sweep.search import PROBE_SEEDS, Window
from fencepost.scenario.tune.probing import Axis, CheckName, Edge, Probe, in_parallel
from fencepost.scenario.tune.repair import Trade
from fencepost.scenario.tune.settings import Configuration, Number, Setting, changed
from fencepost.scenario.tune.trials import UNUSABLE, Case

WINDOW_SEEDS = 5
"""An edge of a window is tried on this many seeds, in the variant that fails beyond it."""

_INSET = Decimal("1.3")
"""The factor between a window's edge and the recommended value, if the window is wide enough."""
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


class WindowCases(NamedTuple):
    """The `close` cases may fail at any value. The `distant` ones are far from their limits, as written and now."""

    close: Sequence[Case]
    distant: Sequence[Case]


def mildest(probe: Probe, configuration: Configuration, cases: Sequence[Case], seeds: Sequence[int]) -> Configuration:
    """Drop the changes that are not needed, and move the others back as far as leaves room for other seeds.

    The largest change moves first. A later move narrows its window, so it moves again if it has lost its room.
    """
    distances = {each: each.distance(value) for each, value in configuration.items() if isinstance(each, Number)}
    numbers = sorted(distances, key=distances.__getitem__, reverse=True)
    for setting in dict.fromkeys([*numbers, *configuration]):
        if not probe.failed(without := changed(configuration, setting, None), cases):
            configuration = without
    numbers = [setting for setting in numbers if setting in configuration]
    for setting in numbers:
        configuration = _centered(Axis(probe, configuration, setting), cases, seeds)
    for setting in (setting for setting in numbers[:-1] if setting in configuration):
        axis, value = Axis(probe, configuration, setting), configuration[setting]
        if axis.failed(setting.towards(setting.start(setting.own, value), value, _ROOM), cases):
            configuration = _centered(axis, cases, seeds)
    return configuration


def _centered(axis: Axis, cases: Sequence[Case], seeds: Sequence[int]) -> Configuration:
    """Choose a round value inside the window, near the edge that faces the scenario's own value."""
    setting, value = axis.setting, axis.configuration[axis.setting]
    start = setting.start(setting.own, value)
    is_lowered = value < start or value == setting.span.high < (setting.own or 0)
    end = setting.span.low if is_lowered else setting.span.high
    while True:
        near = axis.edge(value, start, cases, seeds=seeds[:PROBE_SEEDS]).value
        start = setting.towards(end, near, _INSET**2)
        far = axis.edge(near, start, cases).value
        is_lucky = far != start and min(value, near) < start < max(value, near)  # a gap separates it from `value`
        if not is_lucky:
            break
    inner = (each for each in (setting.span.between(min(near, far), max(near, far)), far) if each is not None)
    return axis.at(next((each for each in inner if not axis.failed(each, cases)), value))


def window_of(axis: Axis, cases: WindowCases, seeds: Sequence[int]) -> Window:
    """Return the window around a confirmed value."""
    setting, value = axis.setting, axis.configuration[axis.setting]

    def edge_towards(end: Decimal) -> Edge:
        faces_own = setting.own is not None and (setting.own < value) == (end < value)
        if faces_own and not setting.is_stated:
            end = setting.start(setting.own, value)
        if end == value:
            return Edge(value)
        failed = axis.failed(end, cases.close if faces_own else [*cases.close, *cases.distant])
        if not (failed or setting.is_stated):
            end = setting.towards(end, value, _REACH)
        return _edge_without_gaps(axis, end, [trial.run.case for trial in failed] or cases.close, seeds[:WINDOW_SEEDS])

    low, high = in_parallel(edge_towards, (setting.span.low, setting.span.high))
    return Window(low.value, high.value, low.beyond, high.beyond)


def _edge_without_gaps(axis: Axis, end: Decimal, cases: Sequence[Case], seeds: Sequence[int]) -> Edge:
    """A wait is often a multiple of a timeout, so a value can fail although a lower and a higher one work."""
    value = axis.configuration[axis.setting]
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
            own += [own[0]._replace(seed=seed) for seed in seeds]
            value = axis.edge(end, passing, own, counts=counts).value
        return Side(check, value)

    after = trade.move.value
    before = setting.start(setting.own if broken.value is None else broken.value, after)
    measured = in_parallel(lambda each: side(*each), [(wanted.check, after, before), (broken.check, before, after)])
    return Conflict(setting, *measured)
