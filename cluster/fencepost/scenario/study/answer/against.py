"""Turns an answer into a comparison with that of a base. The verdict and the causes stay the scenario's own."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import replace

from fencepost.analysis.report.figures.definitions import LOST, READ_WAIT, WRITE_WAIT, Figure
from fencepost.analysis.report.figures.measurement import Figures
from fencepost.analysis.report.figures.table import Row, Table
from fencepost.analysis.report.measured_checks import MeasuredCheck, with_margins
from fencepost.analysis.wording import count, some_of
from fencepost.scenario.study.answer.answer import Answer, AnswerRow
from fencepost.scenario.study.answer.rows import lower_limited, worst_figures
from fencepost.scenario.study.changed_settings import ARROW
from fencepost.scenario.study.outcome import Outcome

_UNCHECKED = (WRITE_WAIT, READ_WAIT, LOST)


def against(answer: Answer, base: Answer, settings: Sequence[str]) -> Answer:
    """Return the answer with each figure that a check limits as it was and is. A short text has the rows that changed.

    `settings` are those that differ. Checks are matched by their conditions or else their IDs, so two designs compare.
    """
    base = _with_ids_of(answer, base)
    titles = _titles(answer)
    titles |= {name: title for name, title in _titles(base).items() if name not in titles}
    has_time_limit = any(figure.is_time for figure in titles.values())
    columns = [*titles.values(), *(each for each in _UNCHECKED if not (each.is_time and has_time_limit))]
    earlier = {tuple(row.labels): row for row in _rows(base, titles)}
    rows = [replace(row, was=earlier.pop(tuple(row.labels), Row(row.labels, []))) for row in _rows(answer, titles)]
    changed = [_has_changed(row, columns) for row in rows]
    rows = list(map(_with_both_verdicts, rows))
    failed = [titles[check.id] for check in _checks(answer.rows) if check.has_failed and check.id in titles]
    shown = [figure for figure in columns if figure in failed or _is_worth_a_column(figure, rows)]
    table = Table(answer.table.headings, rows, list(dict.fromkeys([*failed, *shown])), leading=failed)
    findings = answer.findings
    sentence = _sentence(sum(changed), len(rows))
    gone = [f"Only the base has {some_of(' '.join(labels) for labels in earlier)}."] if earlier else []
    return replace(
        answer,
        preface=settings or ["No setting differs from the base."],
        findings=replace(
            findings,
            headline=[*findings.headline, [sentence]],
            heading=[*findings.heading, sentence],
            notes=[*gone, *findings.notes],
        ),
        tables=replace(
            answer.tables, brief=table, wide=table, first=table.columns, details=(), has_medians=False, limits={}
        ),
        rows=[
            replace(own, verdict=row.verdict_with_reason, is_in_brief=is_changed, is_in_summary=is_changed)
            for own, row, is_changed in zip(answer.rows, rows, changed, strict=True)
        ],
        plotted=(),
    )


def _checks(rows: Sequence[AnswerRow]) -> list[MeasuredCheck]:
    return [check for row in rows for outcome in row.outcomes for check in outcome.checks]


def _with_ids_of(answer: Answer, base: Answer) -> Answer:
    """Give each check of the base the ID of the scenario's check with its condition, because a default ID can shift."""
    now, was = ({check.id: check.condition for check in _checks(each.rows)} for each in (answer, base))
    unmatched = [name for name in now if was.get(name) != now[name]]
    moved: dict[str, str] = {}
    for name in (name for name in was if now.get(name) != was[name]):
        if same := [own for own in unmatched if now[own] == was[name]]:
            moved[name] = same[0]
            unmatched.remove(same[0])
    displaced = set(moved.values()) - moved.keys()

    def renamed(outcome: Outcome) -> Outcome:
        kept = (check for check in outcome.checks if check.id not in displaced)
        return replace(outcome, checks=tuple(check._replace(id=moved.get(check.id, check.id)) for check in kept))

    return replace(base, rows=[replace(row, outcomes=list(map(renamed, row.outcomes))) for row in base.rows])


def _titles(answer: Answer) -> dict[str, Figure]:
    """Return a column for each check that limits a number, named by its ID and a limit on a time."""
    titles = {}
    for check in _checks(answer.rows):
        if check.margin is not None and check.figures != (LOST,):
            is_time = check.margin.unit == "s"
            title = f"{check.id} ({check.margin.limit:g} s)" if is_time else check.id
            titles[check.id] = Figure("checked_time" if is_time else "checked_value", title)
    return titles


def _rows(answer: Answer, titles: dict[str, Figure]) -> list[Row]:
    """Return the worst values of each row."""
    rows = []
    for row, own in zip(answer.table.rows, answer.rows, strict=True):
        outcomes = [replace(outcome, checks=_retitled(outcome, titles)) for outcome in own.outcomes]
        runs = [worst_figures(list(map(_figures, outcomes)), lower_limited(outcomes))] if outcomes else []
        rows.append(replace(row, runs=runs))
    return rows


def _retitled(outcome: Outcome, titles: dict[str, Figure]) -> tuple[MeasuredCheck, ...]:
    return tuple(check._replace(figures=(titles[check.id],)) for check in outcome.checks if check.id in titles)


def _figures(outcome: Outcome) -> Figures:
    figures = outcome.conclusive_figures
    figures = with_margins(figures if outcome.combination.checks_waits else figures.without_times(), outcome.checks)
    undecided = {check.figures[0]: None for check in outcome.checks if check.margin is None}
    return replace(figures, values={**figures.values, **undecided})


def _has_changed(row: Row, columns: Sequence[Figure]) -> bool:
    assert row.was is not None
    return row.verdict_with_reason != row.was.verdict_with_reason or any(map(row.has_changed, columns))


def _with_both_verdicts(row: Row) -> Row:
    assert row.was is not None
    if row.verdict == row.was.verdict:
        return row
    return replace(row, verdict=f"{row.was.verdict or 'not tried'} {ARROW} {row.verdict}")


def _is_worth_a_column(figure: Figure, rows: Sequence[Row]) -> bool:
    """An invariant that holds on both sides has only zeros."""
    return any(row.has_changed(figure) or any(row.values(figure)) for row in rows)


def _sentence(changed: int, total: int) -> str:
    if not changed:
        return "Every verdict is that of the base, and no limited figure differs by more than a tenth."
    others = " The others are within a tenth of it." if changed < total else ""
    return f"{changed} of {count(total, 'row')} {'differs' if changed == 1 else 'differ'} from the base.{others}"
