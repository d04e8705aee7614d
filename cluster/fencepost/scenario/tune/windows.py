"""Measures the window of each setting of a confirmed answer, with the other settings unchanged.

An edge is found in a few cases, and printed only if it then passes a plain run.
"""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from decimal import Decimal
from itertools import groupby
from operator import attrgetter

from fencepost.scenario.study.ranges.search import Window
from fencepost.scenario.tune.cases import SearchSpace, plain_cases
from fencepost.scenario.tune.probing import Axis, Edge, Probe, in_parallel
from fencepost.scenario.tune.repair import Purpose, helped_cases
from fencepost.scenario.tune.settings import Configuration, Number, Setting
from fencepost.scenario.tune.trials import Case

WINDOW_SEEDS = 5
"""An edge of a window is tried on this many seeds, in the variant that fails beyond it."""

_EDGE_ATTEMPTS = 3
"""Each attempt may cost a plain run. If this many edges fail theirs, the window ends at the confirmed value."""

_REACH = Decimal("1.5")
"""If no check limits a window, it is followed to this factor beyond the value, or through the user's range."""


class Windows:
    """The edges are found in the `close` cases, which are near a limit as written or now.

    The `distant` cases count only if they fail with all settings at their far ends.
    """

    def __init__(
        self,
        space: SearchSpace,
        probe: Probe,
        reasons: Mapping[Setting, Purpose],
        close: Sequence[Case],
        distant: Sequence[Case],
    ) -> None:
        self._space, self._probe, self._reasons, self._close, self._distant = space, probe, reasons, close, distant

    def measured(self, configuration: Configuration) -> dict[Number, Window]:
        """Return the window around each confirmed value."""
        axes = [Axis(self._probe, configuration, setting) for setting in configuration if isinstance(setting, Number)]
        extreme = dict(configuration)
        extreme.update((axis.setting, axis.setting.far_end(axis.value)) for axis in axes)
        sensitive = [trial.run.case for trial in self._probe.failed(extreme, self._distant)]

        def window(axis: Axis) -> Window:
            ends = axis.setting.span.low, axis.setting.span.high
            low, high = in_parallel(lambda end: self._edge(axis, end, sensitive), ends)
            return Window(low.value, high.value, low.beyond, high.beyond)

        return dict(zip((axis.setting for axis in axes), in_parallel(window, axes), strict=True))

    def _edge(self, axis: Axis, end: Decimal, sensitive: Sequence[Case]) -> Edge:
        setting, is_far_end = axis.setting, end == axis.setting.far_end(axis.value)
        if not (is_far_end or setting.is_stated):
            end = setting.origin(axis.value)
        if end == axis.value:
            return Edge(end)
        failed = axis.failed(end, [*self._close, *sensitive] if is_far_end else self._close)
        if not (failed or setting.is_stated):
            end = setting.towards(end, axis.value, _REACH)
        limiting = [trial.run.case for trial in failed] or helped_cases(setting, self._reasons, self._close)
        return self._confirmed_edge(axis, end, limiting)

    def _confirmed_edge(self, axis: Axis, end: Decimal, limiting: Sequence[Case]) -> Edge:
        """Find an edge in the `limiting` cases. If it fails a plain run, look nearer to the value in those cases."""
        for _ in range(_EDGE_ATTEMPTS):
            edge = _edge_without_gaps(axis, end, limiting, self._space.seeds[:WINDOW_SEEDS])
            failed = [] if edge.value == axis.value else self._failed_in_plain_run(axis.at(edge.value))
            if not failed:
                return edge
            end, limiting = edge.value, [*failed, *limiting]
        return Edge(axis.value, end, limiting[0])

    def _failed_in_plain_run(self, configuration: Configuration) -> list[Case]:
        """Return the cases that fail on the first seed on which any does. The later seeds are then not run."""
        for _, cases in groupby(plain_cases(self._space, configuration), attrgetter("seed")):
            if failed := self._probe.failed(configuration, cases):
                return [trial.run.case for trial in failed]
        return []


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
