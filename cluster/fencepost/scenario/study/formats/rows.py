"""The runs of a study as rows of data, for CSV, JSON and pandas."""

from __future__ import annotations

from collections.abc import Iterator
from typing import Any

from fencepost.analysis.report.figures.definitions import Figure
from fencepost.analysis.report.figures.measurement import in_order
from fencepost.scenario.language.document import read_value
from fencepost.scenario.study.outcome_set import OutcomeSet

_FIRST_FIGURES = tuple(map(Figure, ("acked", "failed", "unknown", "lost", "duplicates", "leaderless", "p50", "p99")))
"""Every row begins with these, whatever the scenario measures."""


def data_rows(outcomes: OutcomeSet) -> Iterator[dict[str, Any]]:
    """Yield each run. All have the same keys, with None for what was not measured."""
    study = outcomes.study
    further = [figure for figure in in_order(outcomes.figures) if figure not in _FIRST_FIGURES]
    for run in outcomes.all():
        values = run.conclusive_figures.with_applications().values
        row: dict[str, Any] = {"variant": run.combination.variant or "", "seed": run.seed, "verdict": run.verdict}
        row |= {figure.name: values.get(figure) for figure in _FIRST_FIGURES}
        for variation, text in zip(study.variations, run.combination.values, strict=True):
            row[variation.name] = int(text) if type(read_value(text)) is int else text
        row |= {figure.name: values.get(figure) for figure in further}
        row |= {"problem": run.problem, "replay": study.replay_of(run.combination, run.seed)}
        yield row | {"lower_bounds": "; ".join(run.figures.with_applications().lower_bound_names())}
