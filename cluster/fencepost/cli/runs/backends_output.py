"""Prints the comparison of each variant on several backends, which fails on a difference that nothing explains."""

from __future__ import annotations

from dataclasses import dataclass, field, replace

from fencepost.analysis.report import comparison_text, differences
from fencepost.analysis.verdicts import FAIL
from fencepost.cli.runs.launcher import Launched
from fencepost.cli.runs.saved_runs import SavedRuns
from fencepost.cli.runs.screen import shown
from fencepost.cli.runs.study_output import StudyOutput, print_json
from fencepost.scenario import Plan, Run
from fencepost.scenario.study.answer.answer import Answer, Cause
from fencepost.scenario.study.outcome import Outcome
from fencepost.scenario.study.outcome_set import OutcomeSet


@dataclass(kw_only=True)
class BackendsOutput(StudyOutput):
    """A user's own cluster has other brokers than the simulated one, so no simulated run can reproduce its run."""

    is_own_cluster: bool = False
    _runs: dict[str, Run] = field(default_factory=dict)
    _differences: list[Cause] = field(default_factory=list)
    _is_reproduced: bool = True

    @property
    def needs_results(self) -> bool:
        return True

    def add(self, outcome: Outcome, launched: Launched | None) -> None:
        assert launched is not None and launched.run is not None, "real clusters run in this process"
        combination = outcome.combination
        self._runs[combination.backend] = launched.run
        if self.as_json:
            print_json(outcome, launched)
        if len(self._runs) < len(self.study.backends):
            return
        unexplained = (each for each in differences([run.result for run in self._runs.values()]) if not each.reason)
        self._differences += (
            Cause(combination.name, f"The backends differ in {each.sentence}.") for each in unexplained
        )
        if not self.as_json:
            print(shown(self._comparison(self.study.plan_of(combination))), flush=True)
        self._runs = {}

    def finish(self, answer: Answer, outcomes: OutcomeSet, saved: SavedRuns | None) -> None:
        """Each variant has had its table."""

    def amended(self, answer: Answer) -> Answer:
        if not self._differences:
            return answer
        is_timing = self._is_reproduced and not self.as_json
        reason = "the outcome depends on timing or placement." if is_timing else "the backends differ."
        findings = replace(answer.findings, verdict=FAIL, reason=reason)
        return replace(answer, findings=findings, causes=[*self._differences, *answer.causes])

    def _comparison(self, plan: Plan) -> str:
        results = {backend: run.result for backend, run in self._runs.items()}
        if not {"sim", "kafka"} <= results.keys() or self.is_own_cluster:
            self._is_reproduced = False
            return comparison_text(list(results.values()))
        from fencepost.parity.second_opinion import opinion_text, reproduce

        opinion = reproduce(plan, self._runs["kafka"])
        self._is_reproduced &= len(results) == 2 and not opinion.persistent
        return opinion_text(plan, results, opinion)
