"""Prints the results of an imported scenario by finding, and saves the findings."""

from __future__ import annotations

import json
import sys
from collections.abc import Sequence
from dataclasses import dataclass, field, replace

from fencepost.analysis.report import RunResult
from fencepost.analysis.report.layout import wrapped
from fencepost.analysis.report.terminal import REPLAY_PREFIX, closing_line, counts_line, heading, summary
from fencepost.analysis.wording import count
from fencepost.cli.runs.launcher import Launched
from fencepost.cli.runs.saved_runs import SavedRuns
from fencepost.cli.runs.screen import shown
from fencepost.cli.runs.single_run import Finished
from fencepost.cli.runs.study_output import FailuresOutput, ResultsOutput
from fencepost.importer.survival.exports import findings_json, findings_section, reassignment_json, run_json
from fencepost.importer.survival.summary import summarize
from fencepost.importer.survival.unknowns import decisive_assumptions
from fencepost.scenario.run.survival.findings import SurvivalResults
from fencepost.scenario.run.survival.observation import Observation
from fencepost.scenario.run.survival.repeats import worst_of_seeds
from fencepost.scenario.run.survival.verdict import SURVIVAL_CHECK, outage_text
from fencepost.scenario.study.answer.answer import Answer, Cause
from fencepost.scenario.study.outcome import Outcome
from fencepost.scenario.study.outcome_set import OutcomeSet

_FAILURES_IN_FULL_MAX = 6
_PLAN_FILE = "reassignment.json"


@dataclass(kw_only=True)
class FindingsOutput(ResultsOutput):
    """For a large cluster, the findings replace the text of each run. For a small one, they follow it."""

    survival: SurvivalResults
    _unaccepted: Sequence[str] = ()

    @property
    def _is_brief(self) -> bool:
        imported = self.survival.cluster.imported
        is_large = bool(imported.topics) or len(imported.failures) > _FAILURES_IN_FULL_MAX
        return is_large and not (self.study.is_single_run or self.verbose or self.as_json)

    def show(self, finished: Finished) -> None:
        result, imported = finished.result, self.survival.cluster.imported
        assert finished.observation is not None
        column = self.survival.add(result.variant, finished.observation)
        if self.as_json and column is not None:
            print(json.dumps(run_json(self.survival, result, column)), flush=True)
            self.results.append(result)
        elif self._is_brief and result.variant in (None, *imported.failures, *imported.fixes):
            self._print_briefly(result)
            self.results.append(result)
        else:  # the findings do not cover the user's own variants
            super().show(finished)

    def _print_briefly(self, result: RunResult) -> None:
        """A script gets the verdict, counts and replay command of every run. A terminal has the progress bar."""
        unexpected = _unexpected(result)
        is_new_problem = bool(unexpected) and unexpected not in map(_unexpected, self.results)
        verdict = wrapped(closing_line([result]))
        if is_new_problem or not sys.stdout.isatty():
            outcome = wrapped(summary(result), 2, 2) if is_new_problem else []
            lines = [heading(result), *outcome, *wrapped(counts_line(result)), REPLAY_PREFIX + result.replay, *verdict]
            print(shown("\n".join(lines)), flush=True)
        elif unexpected:
            print(shown("\n".join([heading(result), *verdict])), flush=True)

    def finish(self, answer: Answer, outcomes: OutcomeSet, saved: SavedRuns | None) -> None:
        if not self._is_brief or answer.error_code:
            super().finish(answer, outcomes, saved)
        self.report_findings(saved, is_printed=not self.as_json)

    def report_findings(self, saved: SavedRuns | None, *, is_printed: bool) -> None:
        """Save and print the findings, if one of the import's failures has run."""
        if not self.survival.columns:
            return
        findings = self.survival.findings()
        self._unaccepted = self.survival.unaccepted(findings)
        described, plan = summarize(self.survival, findings), reassignment_json(self.survival, findings)
        place = "is written only with a saved run."
        if saved is not None:
            documents = {"findings.json": findings_json(self.survival, findings), _PLAN_FILE: plan}
            if saved.add_findings(findings_section(self.survival, described), documents):
                place = f"(not applied): {saved.place / _PLAN_FILE}"
        if is_printed:
            print(f"\n{shown(described.text(lists_assumptions=self.verbose))}", flush=True)
            if assumed := decisive_assumptions(self.study.plans[0], self.results):
                print(shown("\n".join(wrapped(assumed, 0, 2))), flush=True)
            if plan is not None:
                print(f"The plan for kafka-reassign-partitions {place}", flush=True)

    def amended(self, answer: Answer) -> Answer:
        """The findings name the topics that did not survive, with their causes and fixes."""
        answer = super().amended(answer)
        if not self.survival.columns:
            return answer
        described = summarize(self.survival, self.survival.findings())
        of_topics = [
            Cause("", f"{each.heading}{': ' if each.topics else ''}{', '.join(each.topics)}.", each.fix)
            for each in described.paragraphs
        ]
        others = [each for each in answer.causes if each.check != SURVIVAL_CHECK or not of_topics]
        headline = [[*described.headline, decisive_assumptions(self.study.plans[0], self.results)]]
        findings = replace(answer.findings, headline=headline)
        has_failed_check = any(outcome != "unknown" for result in self.results for _, outcome in _unexpected(result))
        if self._unaccepted and not has_failed_check:
            remedy = "To accept an outage, list its name under imported/accepted-outages."
            findings = replace(findings, reason=f"{outage_text(self._unaccepted)} {remedy}")
        return replace(answer, findings=findings, causes=[*of_topics, *others])


@dataclass(kw_only=True)
class ImportedFailuresOutput(FailuresOutput):
    """Follows the answer of the standard failures with an import's findings, or with a line that leads to them."""

    shows_findings: bool
    _runs: list[Finished] = field(default_factory=list)

    @property
    def needs_results(self) -> bool:
        return True

    def add(self, outcome: Outcome, launched: Launched | None) -> None:
        super().add(outcome, launched)
        self._runs += [] if launched is None else [launched.finished]

    def finish(self, answer: Answer, outcomes: OutcomeSet, saved: SavedRuns | None) -> None:
        super().finish(answer, outcomes, saved)
        imported, findings = self.study.plans[0].scenario.imported, self._findings()
        assert imported is not None
        if imported.accepted_outages and imported.limits and not self.as_json:
            print("The table includes the waits of accepted outages, to which no limit applies.")
        is_printed = self.shows_findings and bool(findings.survival.columns)
        findings.report_findings(saved, is_printed=is_printed and not self.as_json)
        if self.as_json or is_printed:
            return
        if imported.not_understood:
            print("Some of the import's input was not understood: see `imported` in the file.")
        elif findings.survival.columns:
            assumptions = count(len(imported.assumptions), "assumption")
            print(f"--verbose adds which topics survive, and the import's {assumptions}.")
        elif imported.assumptions:
            print("This rests on the import's assumptions: see `imported` in the file.")

    def _findings(self) -> FindingsOutput:
        survival = SurvivalResults(self.study.plans[0])
        by_variant: dict[str | None, list[Observation]] = {}
        for run in self._runs:
            if run.observation is not None:
                by_variant.setdefault(run.result.variant, []).append(run.observation)
        for variant, (first, *others) in by_variant.items():
            survival.add(variant, worst_of_seeds(first, others, survival.cluster.imported.failure_kind(variant)))
        results = [run.result for run in self._runs]
        return FindingsOutput(study=self.study, survival=survival, as_json=self.as_json, verbose=True, results=results)


def _unexpected(result: RunResult) -> set[tuple[str, str]]:
    """Return the unexpected outcomes that the findings do not cover."""
    own_checks = (check for check in result.checks if check.id != SURVIVAL_CHECK)
    return {(check.id, check.outcome) for check in own_checks if not check.is_as_expected}
