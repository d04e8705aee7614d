"""Finds the figures that a configuration made worse, by comparing the plain runs with and without it."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass

from fencepost.analysis.outages.amount import Amount
from fencepost.analysis.report.figures.definitions import Figure
from fencepost.analysis.report.figures.measurement import NOTABLE_WAIT_S, in_order
from fencepost.scenario.tune.trials import TuneTrial


@dataclass(frozen=True, slots=True)
class SideEffect:
    """A figure whose worst value rose. `variant` is the variant or the kind of failure in which it rose most."""

    figure: Figure
    variant: str | None
    before: Amount
    after: Amount


def side_effects(
    before: Sequence[TuneTrial], after: Sequence[TuneTrial], failure_kinds: Mapping[str | None, str]
) -> list[SideEffect]:
    """Compare each kind of failure, and each other variant. Return the worst harm first."""
    old, new = _by_kind(before, failure_kinds), _by_kind(after, failure_kinds)
    rises: defaultdict[Figure, list[SideEffect]] = defaultdict(list)
    for kind in sorted(old.keys() & new.keys(), key=lambda kind: kind or ""):
        for figure, was, now in _worst_values(old[kind], new[kind]):
            if _is_worse(figure, was, now):
                rises[figure].append(SideEffect(figure, kind, was, now))
    return [max(rises[figure], key=lambda rise: rise.after.value - rise.before.value) for figure in in_order(rises)]


def _by_kind(trials: Sequence[TuneTrial], failure_kinds: Mapping[str | None, str]) -> dict[str | None, list[TuneTrial]]:
    by_kind: defaultdict[str | None, list[TuneTrial]] = defaultdict(list)
    for trial in trials:
        variant = trial.run.case.variant
        by_kind[failure_kinds.get(variant, variant)].append(trial)
    return by_kind


def _worst_values(before: Sequence[TuneTrial], after: Sequence[TuneTrial]) -> Iterator[tuple[Figure, Amount, Amount]]:
    """Yield each figure's worst values. A case in which one side does not know the figure counts for neither."""
    for figure in dict.fromkeys(figure for trial in after for figure in trial.figures):
        unknown = {trial.run.case for trial in (*before, *after) if figure not in trial.figures}
        old = [trial.figures[figure] for trial in before if trial.run.case not in unknown]
        new = [trial.figures[figure] for trial in after if trial.run.case not in unknown]
        if old and new:
            yield figure, Amount.greatest(old), Amount.greatest(new)


def _is_worse(figure: Figure, before: Amount, after: Amount) -> bool:
    is_notable = not figure.is_time or after.value - before.value >= NOTABLE_WAIT_S
    return is_notable and figure.is_above(after, before)
