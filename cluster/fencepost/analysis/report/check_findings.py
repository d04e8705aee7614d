"""What the checks of some runs found, as the sentence with which a page's headline begins.

A verdict does not say that: a run passes if a check fails as its scenario expects.
"""

from __future__ import annotations

from collections.abc import Iterable, Sequence
from typing import NamedTuple

from fencepost.analysis.invariants.registry import INVARIANTS
from fencepost.analysis.plurals import noun_for
from fencepost.analysis.report.result import CheckResult, RunResult
from fencepost.analysis.verdicts import PASS
from fencepost.analysis.wording import count, listed

_NAMED_ROWS_MAX = 3


class CheckFindings(NamedTuple):
    """The checks of one run. The defaults stand for a run that crashed, or that an earlier release saved."""

    failed: Sequence[str] = ()
    all_hold: bool = False
    has_limit: bool = False
    """Whether a check limits a figure. Without one, the run's harm says more than its checks."""

    @classmethod
    def of(cls, result: RunResult) -> CheckFindings:
        """Reduce a result. A check that may have any outcome only describes the run, and does not count."""
        checks = [check for check in result.checks if check.expected != "any"]
        failed = tuple(check.id for check in checks if check.is_failure)
        all_hold = result.verdict == PASS.run and all(check.outcome == "holds" for check in checks)
        return cls(failed, all_hold, any(map(is_limit, checks)))


def is_limit(check: CheckResult) -> bool:
    """Whether a condition keeps a figure from growing. Invariants, which count violations, are no limits."""
    is_bounded = check.margin is not None and check.margin.bound != "lower"
    return is_bounded and check.kind != "sometimes" and check.statement not in INVARIANTS


def failed_checks(runs: Iterable[CheckFindings]) -> list[str]:
    """Return the checks that failed in any run, as expected or not."""
    return list(dict.fromkeys(name for run in runs for name in run.failed))


def checks_sentence(rows: Sequence[tuple[str, Sequence[CheckFindings]]]) -> str:
    """Describe the labelled rows of a table. It is empty if no check is a limit, or if the checks decided nothing."""
    runs = [run for _, own in rows for run in own]
    if not any(run.has_limit for run in runs):
        return ""
    if all(run.all_hold for run in runs):
        return "Every check holds." if len(runs) == 1 else f"Every check holds in all {len(runs):,} runs."
    names = failed_checks(runs)
    if not names:
        return ""
    statement = f"{noun_for(len(names), 'Check')} {listed(names)} failed"
    if len(runs) == 1:
        return f"{statement}."
    labels = [label for label, own in rows if failed_checks(own)]
    share = f"{sum(bool(run.failed) for run in runs):,} of {count(len(runs), 'run')}"
    names_rows = len(labels) < len(rows) and len(labels) <= _NAMED_ROWS_MAX
    return f"{statement} in {share} ({'; '.join(labels)})." if names_rows else f"{statement} in {share}."


def led_by_checks(sentence: str, others: Sequence[str], *, has_loss: bool) -> list[str]:
    """Return a headline's sentences, of which the first is the heading. A loss stays in the heading."""
    if not sentence:
        return list(others)
    if has_loss and others:
        return [f"{sentence} {others[0]}", *others[1:]]
    return [sentence, *others]
