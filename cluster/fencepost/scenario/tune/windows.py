"""Measures the window of each setting of a confirmed answer, with the other settings unchanged.

An edge is found in a few cases, and printed only if it then passes a plain run.
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from decimal import Decimal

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
_CHEAP_RUNS_MAX = 20
"""If a plain run has more runs, a side that no check limits is not worth one, and ends at the confirmed value."""
_FIRST_BATCH = 8


class Windows:
    """The edges are found in the `close` cases, which are near a limit as written or now.

    Away from the scenario's own value, the `distant` cases count too. There, one trial with all settings at their far
    ends selects the cases.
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
        sensitive = [trial.run.case for trial in self._probe.failed(extreme, [*self._close, *self._distant])]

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
        if failed := axis.failed(end, sensitive if is_far_end else self._close):
            return self._confirmed_edge(axis, end, [trial.run.case for trial in failed])
        if not setting.is_stated:
            is_costly = len(plain_cases(self._space, axis.configuration)) > _CHEAP_RUNS_MAX
            end = axis.value if is_costly else setting.towards(end, axis.value, _REACH)
        return self._confirmed_edge(axis, end, helped_cases(setting, self._reasons, self._close))

    def _confirmed_edge(self, axis: Axis, end: Decimal, limiting: Sequence[Case]) -> Edge:
        """Find an edge in the `limiting` cases. If it fails a plain run, look nearer to the value in those cases."""
        for _ in range(_EDGE_ATTEMPTS):
            edge = _edge_without_gaps(axis, end, limiting, self._space.seeds[:WINDOW_SEEDS])
            failed = [] if edge.value == axis.value else self._failed_in_plain_run(axis, edge.value)
            if not failed:
                return edge
            end, limiting = edge.value, [*failed, *limiting]
        return Edge(axis.value, end, limiting[0])

    def _failed_in_plain_run(self, axis: Axis, value: Decimal) -> list[Case]:
        """Return the cases that fail in the first batch that has any. The tightest cases of the answer are first."""
        confirmed = self._probe.trials(axis.configuration, plain_cases(self._space, axis.configuration))
        shares = {trial.run.case: trial.wait_share for trial in confirmed}
        cases = sorted(plain_cases(self._space, axis.at(value)), key=lambda case: shares.get(case, 1), reverse=True)
        for batch in _doubling_batches(cases):
            if failed := axis.failed(value, batch):
                return [trial.run.case for trial in failed]
        return []


def _doubling_batches(cases: Sequence[Case]) -> Iterator[Sequence[Case]]:
    """A small batch wastes few runs if it fails, and a large one keeps many workers busy."""
    size = _FIRST_BATCH
    while cases:
        yield cases[:size]
        cases, size = cases[size:], 2 * size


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
