"""The standard failures of an experiment: their name in the column, and their runs for the table of kinds."""

from __future__ import annotations

from collections.abc import Callable, Iterator
from typing import Any

from fencepost.analysis.report import RunResult
from fencepost.analysis.verdicts import FAIL
from fencepost.lab.errors import COULD_NOT_START, LabError
from fencepost.scenario import Document, make_plan
from fencepost.scenario.language.keys.failures import FAILURES, as_mapping
from fencepost.scenario.run.backends.trial import Crash, run_trial
from fencepost.scenario.study.combinations import Combination, SweepPlan
from fencepost.scenario.study.failure_cases import ChosenFailures
from fencepost.scenario.study.failure_results import FailureResults
from fencepost.scenario.study.failure_summary import failure_summary
from fencepost.scenario.study.pools.choice import Pool
from fencepost.scenario.study.runs import MeasuredRun
from fencepost.scenario.study.summary import options_of
from fencepost.ui.experiment.draft import ExperimentDraft
from fencepost.ui.experiment.scenario_text import one_value


def failures_title(draft: ExperimentDraft) -> str:
    """Return the column's words for the standard failures, or an empty string if the draft has none."""
    if not draft.tries_failures:
        return ""
    kinds = as_mapping(draft.document[FAILURES]).get("kinds", "all")
    return "All standard failures" if kinds == "all" else f"Standard failures: {one_value(kinds).strip('[]')}"


class FailuresTable:
    """The runs of a sweep whose combinations are the chosen failures."""

    def __init__(self, sweep: SweepPlan, chosen: ChosenFailures, replay: Callable[[Combination, int], str]) -> None:
        self._sweep, self._replay = sweep, replay
        self._results = FailureResults(chosen, len(sweep.seeds))

    def simulate_all(self, pool: Pool) -> Iterator[MeasuredRun]:
        """Yield the runs as they end. Every case has one before any has two. Raises LabError if a run crashes."""
        sweep = self._sweep
        runs = ((case, seed) for seed in sweep.seeds for case in sweep.combinations)
        calls = ((sweep.document, *run, self._replay(*run)) for run in runs)
        for outcome in pool.map_unordered(_simulate, calls):
            if isinstance(outcome, str):
                raise LabError(outcome, "The command below the experiment has the details.", COULD_NOT_START)
            measured, result = outcome
            self._results.results.append(result)
            yield measured

    def summary(self) -> dict[str, Any]:
        """Return the table of the runs so far."""
        options = options_of(self._sweep) | {"variants": []}
        summary = failure_summary(self._results, lambda run: {"variant": run.variant, "set": options["set"]})
        return summary | {"experiment": options}


def _simulate(
    document: Document, combination: Combination, seed: int, replay: str
) -> tuple[MeasuredRun, RunResult] | str:
    """Return a run, or why it crashed. Not every error can leave a worker process."""
    plan = make_plan(document, combination.variant, combination.overrides)
    outcome = run_trial(
        plan, seed, lambda run: (MeasuredRun.of(combination, run), run.result), replay=replay, narrated=[FAIL.run]
    )
    if isinstance(outcome, Crash):
        return f"{combination.variant} crashed on seed {seed}: {outcome.text.removesuffix('.')}."
    return outcome
