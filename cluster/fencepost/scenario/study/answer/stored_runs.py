"""Compares runs that were not part of one study, from what their summaries store."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from typing import Any

from fencepost.analysis.report.terminal import AS_WRITTEN
from fencepost.scenario.study.answer.answer import Answer
from fencepost.scenario.study.answer.answering import answer_of
from fencepost.scenario.study.combinations import Combination
from fencepost.scenario.study.outcome import Outcome
from fencepost.scenario.study.outcome_set import OutcomeSet
from fencepost.scenario.study.study import Study


def answer_of_stored(stored: Sequence[Mapping[str, Any]]) -> Answer:
    """Return a row for each result of `stored_run`. Its position stands for its seed, so equal runs stay apart."""
    combinations = [
        Combination(
            None if run["name"] == AS_WRITTEN else run["name"],
            backend=run["target"],
            seed_offset=position,
            changes=tuple(run["changes"]),
            varied=tuple((path, value) for path, value in run["varied"]),
        )
        for position, run in enumerate(stored)
    ]
    study = Study({"name": stored[0]["scenario"]}, combinations, range(1))
    outcomes = (Outcome.of_stored(*run, own) for run, own in zip(study.runs(), stored, strict=True))
    return answer_of(OutcomeSet(study, outcomes))
