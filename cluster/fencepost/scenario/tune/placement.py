"""Makes a configuration that passes its cases as mild as they allow, and keeps its values away from their edges."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from decimal import Decimal

from fencepost.scenario.study.ranges.search import PROBE_SEEDS
from fencepost.scenario.tune.probing import Axis, Probe, in_parallel, siblings_of
from fencepost.scenario.tune.repair import Purpose, helped_cases
from fencepost.scenario.tune.settings import LEAST, Configuration, Move, Number, Setting, changed
from fencepost.scenario.tune.trials import Case

_FAR = Decimal("1.7")
"""A recommended value is within this factor of its window's edge, and if it can, in the middle of that stretch."""
_ROOM = Decimal("1.15")
"""A value has room for other seeds if it still passes when it moves back by this factor."""


class Placement:
    """Chooses the values of the settings that a repair has changed. `reasons` are those of that repair."""

    def __init__(
        self, probe: Probe, cases: Sequence[Case], reasons: Mapping[Setting, Purpose], seeds: Sequence[int]
    ) -> None:
        self._probe, self._cases, self._reasons, self._seeds = probe, cases, reasons, seeds[:PROBE_SEEDS]

    def mildest(self, configuration: Configuration) -> Configuration:
        """Drop the changes that are not needed, and move the others back as far as leaves room for other seeds."""
        configuration = self._without_needless_changes(configuration)
        numbers = _largest_change_first(configuration)
        for setting in numbers:
            configuration = self._placed(Axis(self._probe, configuration, setting))
        narrowed_by_later_moves = [setting for setting in numbers[:-1] if setting in configuration]
        for setting in narrowed_by_later_moves:
            configuration = self._with_room(Axis(self._probe, configuration, setting))
        return configuration

    def _without_needless_changes(self, configuration: Configuration) -> Configuration:
        for setting in dict.fromkeys([*_largest_change_first(configuration), *configuration]):
            without = changed(configuration, setting, None)
            is_needed = self._probe.failed(without, self._helped(setting)) or self._probe.failed(without, self._cases)
            if not is_needed:
                configuration = without
        return configuration

    def _helped(self, setting: Setting) -> Sequence[Case]:
        return helped_cases(setting, self._reasons, self._cases)

    def _placed(self, axis: Axis) -> Configuration:
        """Keep a value that an account predicted, if it is neither at the edge of its window nor far from it."""
        setting, reason = axis.setting, self._reasons.get(axis.setting)
        if reason is not None and reason.move == Move(setting, axis.value, LEAST):
            nearby, far = _moved_back(axis, _ROOM), _moved_back(axis, _FAR)
            on_several_seeds = [reason.case, *siblings_of(reason.case, self._seeds)]
            fails_nearby, fails_far_away = in_parallel(
                lambda value_and_cases: axis.failed(*value_and_cases),
                [(nearby, on_several_seeds), (far, [reason.case])],
            )
            if fails_nearby:
                return self._centered(axis, nearby)
            if fails_far_away:
                return axis.configuration
        return self._centered(axis, setting.origin(axis.value))

    def _with_room(self, axis: Axis) -> Configuration:
        nearby = _moved_back(axis, _ROOM)
        is_at_edge = axis.failed(nearby, self._helped(axis.setting))
        return self._centered(axis, nearby) if is_at_edge else axis.configuration

    def _centered(self, axis: Axis, failing: Decimal) -> Configuration:
        """Choose a round value inside the window, near the edge that faces a `failing` value."""
        limiting = self._helped(axis.setting)
        while True:
            edge = axis.edge(axis.value, failing, limiting, seeds=self._seeds).value
            inner = self._inside(axis, edge)
            if not axis.failed(inner, self._cases):
                return axis.at(inner)
            if not _is_between(inner, edge, axis.value):
                return axis.configuration
            limiting, failing = self._cases, inner

    def _inside(self, axis: Axis, edge: Decimal) -> Decimal:
        """Return the middle of the stretch that begins at an edge, and ends at `_FAR` or at the window's other edge."""
        setting, value = axis.setting, axis.value
        far = setting.towards(setting.far_end(value), edge, _FAR)
        if not _is_between(far, edge, value):
            is_neighbor = setting.span.between(min(value, far), max(value, far)) is None
            far = value if is_neighbor else axis.edge(value, far, self._cases).value
        middle = setting.span.between(min(edge, far), max(edge, far))
        return far if middle is None else middle


def _largest_change_first(configuration: Configuration) -> list[Number]:
    numbers = [setting for setting in configuration if isinstance(setting, Number)]
    return sorted(numbers, key=lambda setting: setting.distance(configuration[setting]), reverse=True)


def _moved_back(axis: Axis, factor: Decimal) -> Decimal:
    """Return the value that is nearer to the scenario's own by a factor."""
    return axis.setting.towards(axis.setting.origin(axis.value), axis.value, factor)


def _is_between(value: Decimal, one: Decimal, other: Decimal) -> bool:
    return min(one, other) < value < max(one, other)
