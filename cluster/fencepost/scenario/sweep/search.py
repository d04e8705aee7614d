"""Chooses the next runs of a range from the results so far, by bisection.

A value *works* if all of its runs ended as expected. One bad run settles that it does not, but a few good ones prove
little. So each value is probed on a few seeds, and an answer is confirmed on all of them. If that fails, the value no
longer works, and the same rules continue from there.

The choice depends only on complete rounds of results, and never on the order in which runs ended.
"""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from decimal import Decimal
from itertools import groupby, pairwise
from typing import Literal, NamedTuple, TypeAlias

from fencepost.scenario.sweep.ranges import ValueRange

PROBE_SEEDS = 3
CONFIRMING_SEEDS_MIN = 20
_SPLIT_VALUES_MAX = 5
"""Ends that agree may hide other results between them. Every gap is halved until there are more values than this."""

Outcomes: TypeAlias = Mapping[Decimal, Mapping[int, bool]]
"""Whether each run ended as expected, by value and seed."""

Runs: TypeAlias = list[tuple[Decimal, int]]


class Answer(NamedTuple):
    """The end of a search. Only a threshold has the neighbors `working` and `failing`."""

    kind: Literal["threshold", "all", "none", "not monotonic"]
    working: Decimal | None = None
    failing: Decimal | None = None


def next_step(span: ValueRange, seeds: Sequence[int], outcomes: Outcomes) -> Runs | Answer:
    """Return the values and seeds to run next, or the answer."""
    if not outcomes:
        return [(value, seed) for value in (span.low, span.high) for seed in seeds[:PROBE_SEEDS]]
    working = {value for value, by_seed in outcomes.items() if all(by_seed.values())}
    stretches = [list(values) for _, values in groupby(sorted(outcomes), working.__contains__)]

    def unconfirmed(*values: Decimal) -> Runs:
        return [(value, seed) for value in values for seed in seeds if seed not in outcomes[value]]

    if len(stretches) == 1:
        if probes := _probes_of_gaps(span, seeds, stretches[0]):
            return probes
        return (unconfirmed(span.low, span.high) or Answer("all")) if working else Answer("none")
    if len(stretches) > 2:
        # A stretch may work only because it had few seeds.
        middles = [values[len(values) // 2] for values in stretches if values[0] in working]
        return unconfirmed(*middles) or Answer("not monotonic")
    below, above = stretches[0][-1], stretches[1][0]
    good, bad = (below, above) if below in working else (above, below)
    probe_seeds = _probe_seeds(seeds, outcomes[bad])
    if untried := [(good, seed) for seed in probe_seeds if seed not in outcomes[good]]:
        return untried
    if (value := span.between(below, above)) is not None:
        return [(value, seed) for seed in probe_seeds]
    return unconfirmed(good) or Answer("threshold", good, bad)


def _probes_of_gaps(span: ValueRange, seeds: Sequence[int], values: Sequence[Decimal]) -> Runs:
    if len(values) > _SPLIT_VALUES_MAX:
        return []
    middles = [span.between(low, high) for low, high in pairwise(values)]
    return [(value, seed) for value in middles if value is not None for seed in seeds[:PROBE_SEEDS]]


def _probe_seeds(seeds: Sequence[int], of_failing_value: Mapping[int, bool]) -> list[int]:
    """Add seeds that failed next to the new value, because they are the most likely to fail again."""
    failed = sorted(seed for seed, is_expected in of_failing_value.items() if not is_expected)
    return sorted({*seeds[:PROBE_SEEDS], *failed[:PROBE_SEEDS]})
