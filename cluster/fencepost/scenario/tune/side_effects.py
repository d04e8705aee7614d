"""Finds the figures that a configuration made worse, by comparing its runs with the same runs without it."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass

from fencepost.analysis.outages.amount import Amount
from fencepost.analysis.report.figures.definitions import Figure
from fencepost.analysis.report.figures.measurement import NOTABLE_WAIT_S, in_order
from fencepost.scenario.tune.probing import Trials
from fencepost.scenario.tune.settings import Assignments
from fencepost.scenario.tune.trials import RunSpec, TuneTrial

_Pair = tuple[TuneTrial, TuneTrial]
"""One case without and with the settings."""


@dataclass(frozen=True, slots=True)
class SideEffect:
    """A figure whose worst value rose. `variant` is the variant or the kind of failure in which it rose most."""

    figure: Figure
    variant: str | None
    before: Amount
    after: Amount


def side_effects(settings: Assignments, trials: Trials, failure_kinds: Mapping[str | None, str]) -> list[SideEffect]:
    """Return the worst harm first. Only the cases that ran at the full load with and without the settings count."""
    pairs = _pairs_by_kind(settings, trials, failure_kinds)
    rises: defaultdict[Figure, list[SideEffect]] = defaultdict(list)
    for variant in sorted(pairs, key=lambda variant: variant or ""):
        for figure, before, after in _worst_values(pairs[variant]):
            if _is_worse(figure, before, after):
                rises[figure].append(SideEffect(figure, variant, before, after))
    return [max(rises[figure], key=lambda rise: rise.after.value - rise.before.value) for figure in in_order(rises)]


def _pairs_by_kind(
    settings: Assignments, trials: Trials, failure_kinds: Mapping[str | None, str]
) -> dict[str | None, list[_Pair]]:
    """A variant that is no standard failure is a kind of its own."""
    pairs: defaultdict[str | None, list[_Pair]] = defaultdict(list)
    for run, after in trials.items():
        before = trials.get(RunSpec((), run.case))
        if run.assignments == settings and before is not None and not run.case.is_screened:
            pairs[failure_kinds.get(run.case.variant, run.case.variant)].append((before, after))
    return pairs


def _worst_values(pairs: Sequence[_Pair]) -> Iterator[tuple[Figure, Amount, Amount]]:
    """Yield each figure's worst value without and with the settings, among the pairs in which both are known."""
    for figure in dict.fromkeys(figure for _, after in pairs for figure in after.figures):
        known = [pair for pair in pairs if all(figure in trial.figures for trial in pair)]
        if known:
            before = Amount.greatest([trial.figures[figure] for trial, _ in known])
            yield figure, before, Amount.greatest([trial.figures[figure] for _, trial in known])


def _is_worse(figure: Figure, before: Amount, after: Amount) -> bool:
    is_notable = not figure.is_time or after.value - before.value >= NOTABLE_WAIT_S
    return is_notable and figure.is_above(after, before)
