"""Measures the window of each setting of a confirmed answer, with the other settings unchanged.

An edge is found in a few cases, and printed only if it then passes a plain run.
"""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from decimal import Decimal

from fencepost.scenario.study.ranges.search import Window
from fencepost.scenario.tune.cases import SearchSpace, plain_cases
from fencepost.scenario.tune.confirmation import Representatives
from fencepost.scenario.tune.probing import Axis, Edge, Probe, in_parallel
from fencepost.scenario.tune.repair import Purpose, helped_cases
from fencepost.scenario.tune.settings import Configuration, Number, Setting
from fencepost.scenario.tune.trials import Case, TuneTrial

WINDOW_SEEDS = 5
"""An edge of a window is tried on this many seeds, in the variant that fails beyond it."""

_EDGE_ATTEMPTS = 3
"""Each attempt may cost a plain run. If this many edges fail theirs, the window ends at the confirmed value."""

_REACH = Decimal("1.5")
"""If no check limits a window, it is followed to this factor beyond the value, or through the user's range."""
_CHEAP_RUNS_MAX = 20
"""If a plain run has more runs, a side that no check limits is not worth one, and ends at the confirmed value."""


class Windows:
    """Finds each edge in the fewest cases that limit it.

    Towards the scenario's own value, those are the `searched` cases, or else the close ones among the `others`. Away
    from it, one trial of all these cases with every setting at its far end selects them.
    """

    def __init__(
        self,
        space: SearchSpace,
        probe: Probe,
        reasons: Mapping[Setting, Purpose],
        searched: Sequence[Case],
        others: Representatives,
    ) -> None:
        self._space, self._probe, self._reasons = space, probe, reasons
        self._searched, self._others = searched, others

    def measured(self, configuration: Configuration) -> dict[Number, Window]:
        """Return the window around each confirmed value."""
        axes = [Axis(self._probe, configuration, setting) for setting in configuration if isinstance(setting, Number)]
        extreme = dict(configuration)
        extreme.update((axis.setting, axis.setting.far_end(axis.value)) for axis in axes)
        all_cases = [*self._searched, *self._others.close, *self._others.distant]
        sensitive = [trial.run.case for trial in self._probe.failed(extreme, all_cases)]

        def window(axis: Axis) -> Window:
            ends = axis.setting.span.low, axis.setting.span.high
            low, high = in_parallel(lambda end: self._edge(axis, end, sensitive), ends)
            return Window(low.value, high.value, low.beyond, high.beyond)

        return dict(zip((axis.setting for axis in axes), in_parallel(window, axes), strict=True))

    def _edge(self, axis: Axis, end: Decimal, sensitive: Sequence[Case]) -> Edge:
        """Return the edge on the side of an `end` of the setting's range."""
        setting = axis.setting
        is_far_end = end == setting.far_end(axis.value)
        if not (is_far_end or setting.is_stated):
            end = setting.origin(axis.value)
        if end == axis.value:
            return Edge(end)
        if is_far_end:
            failed = axis.failed(end, sensitive)
        else:
            failed = axis.failed(end, self._searched) or axis.failed(end, self._others.close)
        if failed:
            return self._confirmed_edge(axis, end, [trial.run.case for trial in failed])
        helped = helped_cases(setting, self._reasons, self._searched)
        return self._confirmed_edge(axis, self._unlimited_end(axis, end), helped)

    def _unlimited_end(self, axis: Axis, end: Decimal) -> Decimal:
        """Return how far to follow a side at whose `end` no check fails."""
        if axis.setting.is_stated:
            return end
        is_costly = len(plain_cases(self._space, axis.configuration)) > _CHEAP_RUNS_MAX
        return axis.value if is_costly else axis.setting.towards(end, axis.value, _REACH)

    def _confirmed_edge(self, axis: Axis, end: Decimal, limiting: Sequence[Case]) -> Edge:
        """Find an edge in the `limiting` cases. If it fails a plain run, look nearer to the value in those cases."""
        for _ in range(_EDGE_ATTEMPTS):
            edge = _edge_without_gaps(axis, end, limiting, self._space.seeds[:WINDOW_SEEDS])
            failure = None if edge.value == axis.value else self._failure_in_plain_run(axis, edge.value)
            if failure is None:
                return edge
            end, limiting = edge.value, [failure.run.case, *limiting]
        return Edge(axis.value, end, limiting[0])

    def _failure_in_plain_run(self, axis: Axis, value: Decimal) -> TuneTrial | None:
        """The tightest cases of the answer run first."""
        confirmed = self._probe.trials(axis.configuration, plain_cases(self._space, axis.configuration))
        shares = {trial.run.case: trial.limit_share for trial in confirmed}
        cases = sorted(plain_cases(self._space, axis.at(value)), key=lambda case: shares.get(case, 1), reverse=True)
        return self._probe.first_failure(axis.at(value), cases)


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
