"""What a study keeps of one run, and the order from the best run to the worst."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field, replace
from typing import Any

from fencepost.analysis.outages.queries.obstacles import rejections
from fencepost.analysis.report.check_findings import CheckFindings
from fencepost.analysis.report.fault_duration import is_among
from fencepost.analysis.report.figures.definitions import CHAIN, LOST, Figure
from fencepost.analysis.report.figures.measurement import (
    Figures,
    figures_of,
    harm_amounts,
    waits_by_role,
    with_checked_terms,
)
from fencepost.analysis.report.measured_checks import MeasuredCheck, measured_checks
from fencepost.analysis.report.remarks import Remark, remarks_of
from fencepost.analysis.report.result import RunResult
from fencepost.analysis.report.summary.stored_run import stored_checks, stored_figures
from fencepost.analysis.report.terminal import fails_on_purpose, has_unlimited_outage, unchecked_loss, verdict_label
from fencepost.analysis.verdicts import BY_NAME, FAIL, INCONCLUSIVE, PASS, VerdictWords
from fencepost.base.trace.events import Traced
from fencepost.lab.selectors import COORDINATOR_TOPICS
from fencepost.scenario.run.checks.built_in_checks import SETTINGS_CHECK
from fencepost.scenario.study.combinations import Combination

CRASHED = "crashed"

_BEST_TO_WORST = (PASS.run, INCONCLUSIVE.run, CRASHED, FAIL.run)
_CHECKS_OF_MISSES = ("steps", "faults")
_WITHOUT_COORDINATOR = {
    COORDINATOR_TOPICS["group"]: "its groups cannot commit or rebalance",
    COORDINATOR_TOPICS["txn"]: "its transactions cannot begin or end",
}


@dataclass(frozen=True, slots=True)
class Outcome:
    """One run without its trace and its result. It must stay small, because a study can have a million."""

    combination: Combination
    seed: int
    verdict: str
    """That of the run's result, or `CRASHED`."""
    figures: Figures = field(default_factory=Figures)
    checks: tuple[MeasuredCheck, ...] = ()
    findings: CheckFindings = field(default_factory=CheckFindings)
    error: str = ""
    error_code: int = 0
    """The exit code for its error, if it crashed."""
    qualified_label: str = ""
    qualified_word: str = ""
    remarks: tuple[Remark, ...] = ()
    send_errors: tuple[str, ...] = ()
    """The errors of the sends that failed or had an unknown outcome."""
    rejections: tuple[str, ...] = ()
    """If it did not pass, the errors with which brokers rejected a client's settings."""
    lost_coordinator: str = ""
    """A clause about a coordinator that had not returned by the end."""
    is_untried: bool = False
    """Whether a step did not fire, a fault hit nothing, or a varied value never applied."""
    is_read_back: bool = True
    has_outlasted_timeouts: bool = False
    had_backlog: bool = False
    """Whether a client caught up only after the load had stopped."""
    has_lost_in_overtime: bool = False
    has_dropped_copies: bool = False
    has_unchecked_loss: bool = False
    has_unlimited_outage: bool = False
    limits_outages: bool = False
    has_unobservable_check: bool = False
    fails_on_purpose: bool = False

    @classmethod
    def of(cls, combination: Combination, result: RunResult, trace: Sequence[Traced] | None = None) -> Outcome:
        """Reduce a result. Latencies, throughput and rejections need the trace."""
        figures = with_checked_terms(figures_of(result, trace), result.checks)
        has_missed = any(check.id in _CHECKS_OF_MISSES and check.outcome == "unknown" for check in result.checks)
        unreached = (remark.untried for remark in result.remarks if remark.untried)
        errors = dict.fromkeys(sends.error for delay in result.delays for sends in delay.errors)
        return cls(
            combination,
            result.seed,
            result.verdict,
            figures,
            tuple(_in_own_column(check, combination) for check in measured_checks(result, figures)),
            CheckFindings.of(result),
            qualified_label=verdict_label(result),
            qualified_word=verdict_label(result, as_word=True),
            remarks=result.remarks,
            send_errors=tuple(errors),
            rejections=() if trace is None or result.verdict == PASS.run else tuple(rejections(trace)),
            lost_coordinator=_lost_coordinator(result),
            is_untried=has_missed or any(is_among(path, combination.paths) for path in unreached),
            is_read_back=result.is_read_back,
            has_outlasted_timeouts=result.has_outlasted_timeouts,
            had_backlog=result.overtime is not None and result.overtime.backlog_s > 0,
            has_lost_in_overtime=result.overtime is not None and result.overtime.lost > 0,
            has_dropped_copies=bool(result.dropped_copies),
            has_unchecked_loss=bool(unchecked_loss(result)),
            has_unlimited_outage=has_unlimited_outage(result),
            limits_outages=any(check.may_limit_outage for check in result.checks),
            has_unobservable_check=any(check.unseen for check in result.checks),
            fails_on_purpose=fails_on_purpose(result),
        )

    @classmethod
    def of_stored(cls, combination: Combination, seed: int, stored: Mapping[str, Any]) -> Outcome:
        """Restore what `stored_run` kept. Its remarks have lost their kinds."""
        findings = CheckFindings(**stored.get("checks", {}))
        return cls(
            combination,
            seed,
            stored["verdict"],
            stored_figures(stored),
            stored_checks(stored),
            findings._replace(failed=tuple(findings.failed)),
            qualified_label=stored["verdict_label"],
            qualified_word=stored.get("verdict_word", ""),  # since 0.15.0
            remarks=tuple(remarks_of("unobserved", stored["warnings"])),
            has_unchecked_loss=stored["has_unchecked_loss"],
        )

    @property
    def words(self) -> VerdictWords:
        """Its verdict as part of a study's. A crash decides nothing."""
        return INCONCLUSIVE if self.verdict == CRASHED else BY_NAME[self.verdict]

    @property
    def label(self) -> str:
        """The verdict for people, such as `passed (loss permitted)`."""
        return CRASHED if self.verdict == CRASHED else self.qualified_label or self.words.label

    @property
    def word(self) -> str:
        """The verdict for a row that has only this run, such as `PASS (loss permitted)`."""
        return self.words.word if self.label == self.words.label else self.qualified_word or self.label

    @property
    def unexpected_checks(self) -> list[MeasuredCheck]:
        """The checks that were not as expected, the undecided ones last."""
        return [check for check in self.checks if check.explanation is not None]

    @property
    def problem(self) -> str:
        """Its error, or the checks that were not as expected."""
        return self.error or "; ".join(map(_problem, self.unexpected_checks))

    @property
    def conclusive_figures(self) -> Figures:
        """The figures with the waits of all writes and all reads. Without its fault, a run's zeros are unknown."""
        figures = self.figures
        for whole, parts in waits_by_role(figures.values).items():
            figures = figures.with_greatest(whole, parts)
        if self.is_untried:
            return replace(figures, values={figure: value or None for figure, value in figures.values.items()})
        return figures


def severity(outcome: Outcome) -> tuple[object, ...]:
    """Return the key by which a worse run is greater. Every table, cause and report uses this order.

    1. The verdict comes first, because the user's checks say what matters. A failure is worse than a crash, which is
       worse than a run that decided nothing, because a failure has a cause to look at.
    2. Lost records come next, because no limit makes up for them.
    3. Then come the failed checks, by how far they exceed their limits.
    4. Then comes harm that no check forbids, such as failed sends or a long wait, the worst kind first.
    5. Without harm, the run that came nearest to a limit is the worst, or else the one that waited longest.
    """
    figures = outcome.figures if outcome.combination.checks_waits else outcome.figures.without_times()
    excesses = sorted((check.excess for check in outcome.checks if check.has_failed), reverse=True)
    closeness = sorted((check.excess for check in outcome.checks if check.explanation is None), reverse=True)
    return (
        _BEST_TO_WORST.index(outcome.verdict),
        figures.amount(LOST),
        excesses,
        harm_amounts(figures),
        closeness,
        figures.amount(Figure("wait")),
    )


def _problem(check: MeasuredCheck) -> str:
    """The check on the changed settings is not the user's own, so its ID would say little."""
    assert check.explanation is not None
    return check.explanation.observed if check.id == SETTINGS_CHECK else f"check {check.id}: {check.outcome}"


def _in_own_column(check: MeasuredCheck, combination: Combination) -> MeasuredCheck:
    """Give a check a column with its ID, if it must be empty for some kinds, or if it limits a chain.

    The text of a chain is too wide for a table of failures.
    """
    is_chain = bool(combination.kind) and any(figure.role == CHAIN for figure in check.figures)
    if check.margin is None or not (is_chain or check.id in combination.limited_checks):
        return check
    own = Figure("checked_time" if check.margin.unit == "s" else "checked_value", check.id, CHAIN if is_chain else "")
    return check._replace(figures=(own,), replaced_figures=check.figures)


def _lost_coordinator(result: RunResult) -> str:
    """Members read on without a coordinator, so no wait shows its loss."""
    for outage in result.outages:
        effect = _WITHOUT_COORDINATOR.get(outage.name.rpartition("-")[0])
        if effect and outage.kind == "partition" and outage.is_lower_bound:
            return f"{outage.name} {outage.harm}. Meanwhile, {effect}"
    return ""
