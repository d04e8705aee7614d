"""Chooses the runs that explain a study: for each check that was not as expected, the run in which it did worst."""

from __future__ import annotations

from collections.abc import Collection, Hashable, Iterable, Sequence
from dataclasses import replace

from fencepost.analysis.report.measured_checks import MeasuredCheck
from fencepost.base.plain_text import shown
from fencepost.scenario.study.answer.answer import Cause
from fencepost.scenario.study.answer.rows import Rows
from fencepost.scenario.study.outcome import CRASHED, Outcome, severity


def causes_of(
    rows: Rows, outcomes: Iterable[Outcome], *, by_row: bool = False, without: Collection[str] = ()
) -> list[Cause]:
    """Return the crashes, then the failed checks, then the undecided ones. With `by_row`, each row has its own."""
    crashes: dict[str, Outcome] = {}
    by_check: dict[Hashable, list[tuple[MeasuredCheck, Outcome]]] = {}
    for outcome in outcomes:
        if outcome.verdict == CRASHED:
            crashes.setdefault(outcome.error, outcome)
        for check in (check for check in outcome.unexpected_checks if check.id not in without):
            by_check.setdefault((check.id, by_row and outcome.combination), []).append((check, outcome))
    worst_runs = [max(runs, key=_badness) for runs in by_check.values()]
    worst_runs.sort(key=lambda pair: not pair[0].has_failed)
    causes = [Cause(subject_of(rows, run), f"{CRASHED}: {shown(error)}", outcome=run) for error, run in crashes.items()]
    for check, outcome in worst_runs:
        causes.append(_unless_stated(_cause(rows, check, outcome), causes))
    return causes


def causes_led_by(rows: Rows, outcomes: Sequence[Outcome]) -> list[Cause]:
    """Return the crashes and the causes of each of some runs, and then those of the checks that only others break."""
    crashed = [run for run in rows.outcomes if run.verdict == CRASHED]
    causes = causes_of(rows, [*crashed, *outcomes], by_row=True)
    explained = {cause.check for cause in causes}
    return [*causes, *causes_of(rows, (run for run in rows.outcomes if run.verdict != CRASHED), without=explained)]


def subject_of(rows: Rows, outcome: Outcome) -> str:
    """Name a run by its variant and its values, as far as they distinguish it from the others."""
    combination = outcome.combination
    labels = rows.groups[rows.index_of(combination)].labels
    first_value = len(labels) - len(combination.values)
    settings = [f"{name}={value}" for name, value in zip(rows.headings[first_value:], combination.values, strict=True)]
    if combination.kind:
        return shown(", ".join([combination.name, *settings]))
    has_name = len(rows.groups) > 1 or rows.study.has_failures
    return shown(", ".join([*labels[:first_value], *settings])) if has_name else ""


def _badness(pair: tuple[MeasuredCheck, Outcome]) -> tuple[object, ...]:
    check, outcome = pair
    return check.has_failed, check.excess, severity(outcome)


def _cause(rows: Rows, check: MeasuredCheck, outcome: Outcome) -> Cause:
    assert check.explanation is not None
    finding, text, _, settings = check.explanation
    return Cause(subject_of(rows, outcome), finding, text, check.id, settings, outcome)


def _unless_stated(cause: Cause, earlier: Iterable[Cause]) -> Cause:
    """Several checks of one run often fail for one reason."""
    is_repeated = any(other.outcome is cause.outcome and other.text == cause.text for other in earlier)
    return replace(cause, text="") if is_repeated else cause
