"""The findings of the standard failures: how many kinds broke a check, and what the answer covers."""

from __future__ import annotations

from collections.abc import Callable, Iterator, Sequence

from fencepost.analysis.plurals import noun_for
from fencepost.analysis.report.check_findings import failed_checks
from fencepost.analysis.report.figures.definitions import LOST
from fencepost.analysis.verdicts import FAIL, INCONCLUSIVE, PASS, VerdictWords, worst
from fencepost.analysis.wording import count, listed, some_of
from fencepost.base.plain_text import shown
from fencepost.scenario.language.keys.failures import NO_FAILURE
from fencepost.scenario.study.answer.answer import Findings
from fencepost.scenario.study.answer.rows import RowGroup, Rows
from fencepost.scenario.study.outcome import CRASHED, Outcome


def findings_of_failures(rows: Rows) -> Findings:
    """Return the findings. With varied values, each combination of them has a sentence."""
    outcomes, expected = rows.outcomes, rows.study.run_count
    is_complete = len(outcomes) == expected
    verdict = worst([*(outcome.words for outcome in outcomes), PASS if is_complete else INCONCLUSIVE])
    groups = [group for group in rows.groups if group.outcomes]
    if not is_complete and verdict is not FAIL:
        reason = _unfinished(rows.groups, rows)
        parts = [(reason, groups)]
    elif rows.study.variations:
        by_values = _by_values(rows)
        reason = _passing_values(by_values, rows)
        parts = [(f"{name}: {_unfinished(own, rows) or _finding(own, rows)}", own) for name, own in by_values.items()]
    else:
        reason = _finding(groups, rows)
        parts = [(reason, groups)]
    headline = [[finding, *_losses(own)] for finding, own in parts]
    verdicts = [worst(group.verdict for group in own) for _, own in parts]
    heading = list(map(" ".join, headline))  # a loss belongs to the heading
    heading.insert(0, heading.pop(verdicts.index(worst(verdicts))))
    is_known = is_complete and all(outcome.is_read_back and outcome.verdict != CRASHED for outcome in outcomes)
    if is_known and not _losses(groups):
        heading.append(no_loss := "No acknowledged record was lost.")
        headline = [[reason, no_loss]] if not rows.study.variations else [*headline, [no_loss]]
    if not is_complete and verdict is FAIL:
        heading[0] = f"After {len(outcomes):,} of {expected:,} runs: {heading[0]}"
    loss_note = _loss_note(outcomes) if verdict is PASS else ""
    return Findings(
        verdict=verdict,
        reason=reason + loss_note,
        headline=headline,
        heading=heading,
        reason_below_heading=_count_of_runs(verdict, outcomes, loss_note),
        notes=list(filter(None, _notes(rows))),
    )


def _unfinished(groups: Sequence[RowGroup], rows: Rows) -> str:
    """Return a sentence if some rows have no verdict yet, because runs are missing and none has failed."""
    done = sum(len(group.outcomes) for group in groups)
    expected = sum(len(group.combinations) for group in groups) * len(rows.study.seeds)
    is_decided = done == expected or any(group.verdict is FAIL for group in groups)
    return "" if is_decided else f"Only {done} of {expected} runs finished."


def _by_values(rows: Rows) -> dict[str, list[RowGroup]]:
    by_values: dict[str, list[RowGroup]] = {}
    for group in rows.groups:
        settings = (f"{name}={value}" for name, value in zip(rows.headings[1:], group.labels[1:], strict=True))
        by_values.setdefault(shown(", ".join(settings)), []).append(group)
    return by_values


def _passing_values(by_values: dict[str, list[RowGroup]], rows: Rows) -> str:
    decided = {values: own for values, own in by_values.items() if not _unfinished(own, rows)}
    passing = [values for values, own in decided.items() if all(group.verdict is PASS for group in own)]
    total = count(len(by_values), "combination")
    if len(passing) == len(by_values):
        return f"{len(passing)} of {total} passed under every failure."
    rest = f"{len(decided) - len(passing)} of {total} did not pass under every failure."
    return f"{rest} {some_of(passing)} did." if passing else rest


def _finding(groups: Sequence[RowGroup], rows: Rows) -> str:
    of_kinds = [group.verdict for group in groups if group.combinations[0].kind not in ("", NO_FAILURE)]
    of_own = [group.verdict for group in groups if not group.combinations[0].kind]
    of_quiet = [group.verdict for group in groups if group.combinations[0].kind == NO_FAILURE]
    verdict = worst(group.verdict for group in groups)
    parts = [(of_kinds, f"{count(len(of_kinds), 'kind')} of failure"), (of_own, count(len(of_own), "own variant"))]
    quiet = [NO_FAILURE] if verdict in of_quiet else []
    if verdict is PASS:
        scope = " where it applies," if rows.study.under else ""
        return f"{_passed_checks(groups)}{scope} under {listed([*quiet, *(total for own, total in parts if own)])}."
    subject = listed([*quiet, *(f"{own.count(verdict)} of {total}" for own, total in parts if verdict in own)])
    return f"{subject} {'broke a check' if verdict is FAIL else 'could not be decided'}."


def _passed_checks(groups: Sequence[RowGroup]) -> str:
    """A run also passes with a check that fails as expected, or that its backend cannot observe."""
    outcomes = [outcome for group in groups for outcome in group.outcomes]
    holds = "observable check holds" if any(each.has_unobservable_check for each in outcomes) else "check holds"
    if not (names := failed_checks(outcome.findings for outcome in outcomes)):
        return f"Every {holds}"
    rows = [group.labels[0] for group in groups if any(outcome.fails_on_purpose for outcome in group.outcomes)]
    return f"{noun_for(len(names), 'Check')} {listed(names)} failed as expected in {some_of(rows)}. Every other {holds}"


def _losses(groups: Sequence[RowGroup]) -> list[str]:
    def rows_where(is_harmed: Callable[[Outcome], bool]) -> list[str]:
        return list(dict.fromkeys(group.labels[0] for group in groups if any(map(is_harmed, group.outcomes))))

    losses = {
        "Acknowledged records were lost": rows_where(_has_lost),
        "A copier lost output": rows_where(lambda outcome: outcome.has_dropped_copies),
    }
    return [f"{loss} in {listed(rows)}." for loss, rows in losses.items() if rows]


def _has_lost(outcome: Outcome) -> bool:
    return outcome.figures.amount(LOST) > 0 or outcome.has_lost_in_overtime


def _loss_note(outcomes: Sequence[Outcome]) -> str:
    with_loss = sum(outcome.has_unchecked_loss for outcome in outcomes)
    return f" {count(with_loss, 'run')} lost or skipped records, which no check forbids." if with_loss else ""


def _count_of_runs(verdict: VerdictWords, outcomes: Sequence[Outcome], loss_note: str) -> str:
    if verdict is PASS:
        return f"{count(len(outcomes), 'run')} passed.{loss_note}"
    violated = (check for outcome in outcomes for check in outcome.unexpected_checks if check.outcome == "violated")
    names = list(dict.fromkeys(check.id for check in violated))
    return f"{noun_for(len(names), 'check')} {listed(names)} failed." if names else ""


def _notes(rows: Rows) -> Iterator[str]:
    study, outcomes = rows.study, rows.outcomes
    passed = (outcome for outcome in outcomes if outcome.verdict == PASS.run and outcome.lost_coordinator)
    if (example := next(passed, None)) is not None:
        yield f"{example.combination.name} breaks no check, but {example.lost_coordinator}."
    kinds_by_reason: dict[str, list[str]] = {}
    for kind, reason in study.left_out.items():
        kinds_by_reason.setdefault(reason, []).append(kind)
    if left_out := "; ".join(f"{', '.join(kinds)} ({reason})" for reason, kinds in kinds_by_reason.items()):
        yield f"Left out: {left_out}."
    yield " ".join(f"Check {name} applies only under {listed(list(kinds))}." for name, kinds in study.under.items())
    if study.unchecked_kinds:
        yield f"No check applies under {listed(list(study.unchecked_kinds))}."
    ran = [combination for group in rows.groups if group.outcomes for combination in group.combinations]
    yield " ".join(dict.fromkeys(note for case in ran for note in study.assumptions.get(case.name, ())))
    if not all(case.checks_waits for case in ran):
        yield "In the cases named -lagging, followers lag before the crash, and waits are not judged."
    if not any(outcome.limits_outages for outcome in outcomes) and not study.under:
        yield "No check limits a wait. Add one, such as finally: delay(CLIENT) < 15s."
    if len(outcomes) < study.run_count:
        yield f"Each row is the worst of its finished runs. In all, {len(outcomes)} of {study.run_count} have finished."
    else:
        yield f"Each row is the worst of its targets and of {count(len(study.seeds), 'seed')}."
