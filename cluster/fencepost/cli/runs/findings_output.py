"""Prints the results of an imported scenario by finding, and saves the findings."""

from __future__ import annotations

import json
import sys
from collections.abc import Sequence
from dataclasses import dataclass, field, replace

from fencepost.analysis.report import RunResult
from fencepost.analysis.report.layout import CommandLine, wrapped
from fencepost.analysis.report.terminal import closing_line, counts_line, heading, summary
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
from fencepost.scenario.run.survival.matrix import columns_of
from fencepost.scenario.run.survival.verdict import SURVIVAL_CHECK, outage_text
from fencepost.scenario.study.answer.answer import Answer, Cause
from fencepost.scenario.study.outcome import Outcome
from fencepost.scenario.study.outcome_set import OutcomeSet

_FAILURES_IN_FULL_MAX = 6
_PLAN_FILE = "reassignment.json"


@dataclass(kw_only=True)
class FindingsOutput(ResultsOutput):
    """Prints one case, or the variants that an earlier release imported.

    For a large cluster, the findings replace the text of each variant. For a small one, they follow it.
    """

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
            replay = CommandLine("replay", result.replay)
            print(shown(heading(result), *outcome, *wrapped(counts_line(result)), replay, *verdict), flush=True)
        elif unexpected:
            print(shown(heading(result), *verdict), flush=True)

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
                print(shown(*wrapped(assumed, 0, 2)), flush=True)
            if plan is not None:
                print(f"The plan for kafka-reassign-partitions {place}", flush=True)

    def amended(self, answer: Answer) -> Answer:
        return self.with_findings(super().amended(answer))

    def with_findings(self, answer: Answer) -> Answer:
        """Return an answer that names the topics that did not survive, with their causes and fixes."""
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
    """Follows the answer of the standard failures with an import's findings.

    With limits on waits, those are the answer, and a line leads to the findings unless `shows_findings`.
    """

    shows_findings: bool
    _runs: list[Finished] = field(default_factory=list)
    _findings: FindingsOutput | None = None

    def __post_init__(self) -> None:
        self._survival = SurvivalResults(self.study.plans[0])
        self._imported = self._survival.cluster.imported

    @property
    def needs_results(self) -> bool:
        return True

    def add(self, outcome: Outcome, launched: Launched | None) -> None:
        super().add(outcome, launched)
        self._runs += [] if launched is None else [launched.finished]

    def print_json(self, outcome: Outcome, launched: Launched | None) -> None:
        failure = self._imported.failure_key(outcome.combination.variant)
        if launched is None or launched.finished.observation is None or failure not in self._imported.failures:
            super().print_json(outcome, launched)
            return
        column, *_ = columns_of(self._survival.cluster, failure, launched.finished.observation)
        print(json.dumps(run_json(self._survival, launched.finished.result, column)), flush=True)

    def finish(self, answer: Answer, outcomes: OutcomeSet, saved: SavedRuns | None) -> None:
        imported, findings = self._imported, self._findings_so_far()
        is_printed = (self.shows_findings or not imported.limits) and bool(findings.survival.columns)
        if is_printed:  # the findings explain those causes
            answer = replace(answer, causes=[cause for cause in answer.causes if cause.check != SURVIVAL_CHECK])
        super().finish(answer, outcomes, saved)
        if imported.accepted_outages and imported.limits and not self.as_json:
            print("The table includes the waits of accepted outages, to which no limit applies.")
        findings.report_findings(saved, is_printed=is_printed and not self.as_json)
        self._findings = findings
        if self.as_json or is_printed:
            return
        if imported.not_understood:
            print("Some of the import's input was not understood: see `imported` in the file.")
        elif findings.survival.columns:
            assumptions = count(len(imported.assumptions), "assumption")
            print(f"--verbose adds which topics survive, and the import's {assumptions}.")
        elif imported.assumptions:
            print("This rests on the import's assumptions: see `imported` in the file.")

    def amended(self, answer: Answer) -> Answer:
        return answer if self._findings is None or self._imported.limits else self._findings.with_findings(answer)

    def _findings_so_far(self) -> FindingsOutput:
        order = {plan.variant: index for index, plan in enumerate(self.study.plans)}
        runs = sorted(self._runs, key=lambda run: (order[run.result.variant], run.result.seed))
        self._survival.add_worst((run.result.variant, run.observation) for run in runs if run.observation)
        verbose, results = self.verbose or self.shows_findings, [run.result for run in runs]
        return FindingsOutput(study=self.study, survival=self._survival, verbose=verbose, results=results)


def _unexpected(result: RunResult) -> set[tuple[str, str]]:
    """Return the unexpected outcomes that the findings do not cover."""
    own_checks = (check for check in result.checks if check.id != SURVIVAL_CHECK)
    return {(check.id, check.outcome) for check in own_checks if not check.is_as_expected}
