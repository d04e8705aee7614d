"""Chooses the next runs of a range from the results so far.

A value *works* if all of its runs ended as expected, and a *window* is a stretch of values that work. One bad run
settles that a value does not work, but a few good ones prove little. So each window goes through three stages:

1. Each edge is bisected on a few seeds, until it is next to a value that fails or is an end of the range.
2. Both edges are confirmed on all seeds. A threshold's far edge, which is an end of the range, is not.
3. The values between the edges are tried in small steps, on one seed. A wait is often a multiple of a timeout, so a
   value can fail although a lower and a higher one work.

A failure at any stage shrinks or splits the window, and the same rules continue from there. The choice depends only on
complete rounds of results, and never on the order in which runs ended.
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from decimal import Decimal
from itertools import groupby, pairwise
from typing import Literal, NamedTuple, TypeAlias

from fencepost.scenario.study.ranges.values import ValueRange

PROBE_SEEDS = 3
CONFIRMING_SEEDS_MIN = 20
_SPLIT_VALUES_MAX = 5
"""Ends that fail may hide a window between them. Every gap is halved until there are more values than this."""

Passes: TypeAlias = Mapping[Decimal, Mapping[int, bool]]
"""Whether each run ended as expected, by value and seed."""

Runs: TypeAlias = list[tuple[Decimal, int]]


class Window(NamedTuple):
    """Values that work, from `low` to `high`. `below` and `above` are the nearest that fail, if the range has any."""

    low: Decimal
    high: Decimal
    below: Decimal | None = None
    above: Decimal | None = None

    @property
    def boundaries(self) -> list[tuple[Decimal, Decimal]]:
        """Each edge that is not an end of the range, with the failing value next to it."""
        edges = (self.low, self.below), (self.high, self.above)
        return [(working, failing) for working, failing in edges if failing is not None]


class Windows(NamedTuple):
    """The end of a search: the windows that work, in ascending order."""

    windows: tuple[Window, ...]

    @property
    def boundaries(self) -> list[tuple[Decimal, Decimal]]:
        """Each value that works next to one that fails, with that value."""
        return [boundary for window in self.windows for boundary in window.boundaries]

    @property
    def kind(self) -> Literal["threshold", "all", "none", "not monotonic"]:
        """The shape of the results. A threshold is the only boundary in its range."""
        if not self.boundaries:
            return "all" if self.windows else "none"
        return "threshold" if len(self.boundaries) == 1 else "not monotonic"


def next_step(span: ValueRange, seeds: Sequence[int], outcomes: Passes) -> Runs | Windows:
    """Return the values and seeds to run next, or the answer."""
    if not outcomes:
        return [(value, seed) for value in (span.low, span.high) for seed in seeds[:PROBE_SEEDS]]
    answer = Windows(tuple(_windows(outcomes)))
    if not answer.windows:
        return _probes_of_gaps(span, seeds, sorted(outcomes)) or answer
    if probes := [run for edge in answer.boundaries for run in _probes_of_boundary(span, seeds, outcomes, *edge)]:
        return list(dict.fromkeys(probes))  # both edges of a window can be one value
    edges = sorted({working for working, _ in answer.boundaries} or {span.low, span.high})
    if confirmations := [(value, seed) for value in edges for seed in seeds if seed not in outcomes[value]]:
        return confirmations
    return [(value, seeds[0]) for window in answer.windows for value in _untried(span, outcomes, window)] or answer


def common_windows(answers: Sequence[Windows]) -> list[Window]:
    """Return the stretches that lie in a window of every answer. They know no failing neighbors."""
    common = [Window(window.low, window.high) for window in answers[0].windows]
    for answer in answers[1:]:
        overlaps = (
            Window(max(one.low, other.low), min(one.high, other.high)) for one in common for other in answer.windows
        )
        common = [window for window in overlaps if window.low <= window.high]
    return common


def _windows(outcomes: Passes) -> Iterator[Window]:
    tried = sorted(outcomes)
    lower, higher = {high: low for low, high in pairwise(tried)}, dict(pairwise(tried))
    for works, stretch in groupby(tried, lambda value: all(outcomes[value].values())):
        if works:
            values = list(stretch)
            yield Window(values[0], values[-1], lower.get(values[0]), higher.get(values[-1]))


def _probes_of_boundary(
    span: ValueRange, seeds: Sequence[int], outcomes: Passes, working: Decimal, failing: Decimal
) -> Runs:
    """Return the next runs of a bisection, or none if the two values are neighbors."""
    probe_seeds = _probe_seeds(seeds, outcomes[failing])
    if untried := [(working, seed) for seed in probe_seeds if seed not in outcomes[working]]:
        return untried
    middle = span.between(min(working, failing), max(working, failing))
    return [] if middle is None else [(middle, seed) for seed in probe_seeds]


def _untried(span: ValueRange, outcomes: Passes, window: Window) -> list[Decimal]:
    """Return the values that close the wide gaps in a window."""
    tried = sorted(value for value in outcomes if window.low <= value <= window.high)
    return [value for low, high in pairwise(tried) for value in span.steps(low, high)]


def _probes_of_gaps(span: ValueRange, seeds: Sequence[int], values: Sequence[Decimal]) -> Runs:
    if len(values) > _SPLIT_VALUES_MAX:
        return []
    middles = [span.between(low, high) for low, high in pairwise(values)]
    return [(value, seed) for value in middles if value is not None for seed in seeds[:PROBE_SEEDS]]


def _probe_seeds(seeds: Sequence[int], of_failing_value: Mapping[int, bool]) -> list[int]:
    """Add seeds that failed next to the new value, because they are the most likely to fail again."""
    failed = sorted(seed for seed, is_expected in of_failing_value.items() if not is_expected)
    return sorted({*seeds[:PROBE_SEEDS], *failed[:PROBE_SEEDS]})
