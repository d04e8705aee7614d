"""Runs one combination of a sweep, and keeps only the figures of the run."""

from __future__ import annotations

from dataclasses import dataclass, field, replace
from functools import partial

from fencepost.analysis.outages.queries.obstacles import rejections
from fencepost.analysis.report.check_findings import CheckFindings
from fencepost.analysis.report.fault_duration import is_among
from fencepost.analysis.report.figures.measurement import Figures, figures_of, waits_by_role, with_checked_terms
from fencepost.analysis.report.remarks import Remark
from fencepost.analysis.report.terminal import has_unlimited_outage
from fencepost.analysis.report.variants import verdict_label
from fencepost.analysis.verdicts import BY_NAME, PASS
from fencepost.scenario.language.document import Document
from fencepost.scenario.language.planning.planner import make_plan
from fencepost.scenario.run.backends.trial import Crash, run_trial
from fencepost.scenario.run.phases.runner import Run
from fencepost.scenario.study.combinations import Combination

CRASHED = "crashed"
_CHECKS_OF_MISSES = ("steps", "faults")


@dataclass(frozen=True, slots=True)
class MeasuredRun:
    """One run without its trace. `problem` is its error, or the checks that were not as expected."""

    combination: Combination
    seed: int
    verdict: str
    figures: Figures = field(default_factory=Figures)
    problem: str = ""
    error_code: int = 0
    """The exit code for its error, if it crashed."""
    send_errors: tuple[str, ...] = ()
    """The errors of the sends that failed or had an unknown outcome."""
    remarks: tuple[Remark, ...] = ()
    qualified_label: str = ""
    is_untried: bool = False
    """Whether a step did not fire, a fault hit nothing, or a varied value never applied."""
    has_outlasted_timeouts: bool = False
    had_backlog: bool = False
    """Whether a client caught up only after the load had stopped."""
    has_lost_in_overtime: bool = False
    unexpected_checks: tuple[tuple[str, str], ...] = ()
    """The ID and outcome of each check that was not as expected. The undecided ones are last."""
    has_unlimited_outage: bool = False
    limits_outages: bool = False
    rejections: tuple[str, ...] = ()
    """If it did not pass, the errors with which brokers rejected a client's settings."""
    checks: CheckFindings = field(default_factory=CheckFindings)

    @classmethod
    def of(cls, combination: Combination, run: Run) -> MeasuredRun:
        """Measure a finished run. It does not pass if a varied value never applied."""
        result = run.result
        unexpected = [(check.id, check.outcome) for check in result.checks if not check.is_as_expected]
        problems = [f"check {name}: {outcome}" for name, outcome in unexpected]
        untried = [
            remark.text for remark in result.remarks if remark.untried and is_among(remark.untried, combination.paths)
        ]
        if untried and result.verdict == PASS.run:
            result, problems = replace(result, verdict="inconclusive"), untried
        has_missed = any(check.id in _CHECKS_OF_MISSES and check.outcome == "unknown" for check in result.checks)
        errors = dict.fromkeys(sends.error for delay in result.delays for sends in delay.errors)
        return cls(
            combination,
            result.seed,
            result.verdict,
            with_checked_terms(figures_of(result, run.trace), result.checks),
            "; ".join(problems),
            send_errors=tuple(errors),
            remarks=result.remarks,
            qualified_label=verdict_label(result),
            is_untried=has_missed or bool(untried),
            had_backlog=result.overtime is not None and result.overtime.backlog_s > 0,
            has_lost_in_overtime=result.overtime is not None and result.overtime.lost > 0,
            has_outlasted_timeouts=result.has_outlasted_timeouts,
            unexpected_checks=tuple(sorted(unexpected, key=lambda check: check[1] == "unknown")),
            has_unlimited_outage=has_unlimited_outage(result),
            limits_outages=any(check.may_limit_outage for check in result.checks),
            rejections=tuple(rejections(run.trace)) if unexpected else (),
            checks=CheckFindings.of(result),
        )

    @property
    def label(self) -> str:
        """The verdict for people, such as `passed (loss permitted)`."""
        return CRASHED if self.verdict == CRASHED else self.qualified_label or BY_NAME[self.verdict].label

    @property
    def conclusive_figures(self) -> Figures:
        """The figures to compare. The zeros of a run without its stated fault are unknown."""
        figures = self.figures
        for whole, parts in waits_by_role(figures.values).items():
            figures = figures.with_greatest(whole, parts)
        if self.is_untried:
            return replace(figures, values={figure: value or None for figure, value in figures.values.items()})
        return figures


def simulate(document: Document, combination: Combination, seed: int) -> MeasuredRun:
    """Run one combination on one seed. An error is part of the result, so that the other runs continue."""
    plan = make_plan(document, combination.variant, combination.overrides)
    outcome = run_trial(plan, seed, partial(MeasuredRun.of, combination))
    if isinstance(outcome, Crash):
        return MeasuredRun(combination, seed, CRASHED, problem=outcome.text, error_code=outcome.exit_code)
    return outcome
