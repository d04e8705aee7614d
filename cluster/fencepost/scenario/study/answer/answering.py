"""Builds the answer of a study from the runs that have finished."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from dataclasses import replace

from fencepost.analysis.plurals import noun_for
from fencepost.analysis.report.check_findings import failed_checks
from fencepost.analysis.report.figures.definitions import DEFINITIONS, Figure
from fencepost.analysis.report.figures.measurement import harm_amounts, range_of
from fencepost.analysis.report.figures.table import Table
from fencepost.analysis.report.remarks import merged_sentences, sentences
from fencepost.analysis.verdicts import FAIL, PASS
from fencepost.analysis.wording import count, listed
from fencepost.scenario.language.planning.broker_session import BROKER_SESSION, SHORT_SESSION_RISK
from fencepost.scenario.study.answer import tables
from fencepost.scenario.study.answer.answer import Answer, AnswerRow, Cause, FigureNote, Findings, Tables
from fencepost.scenario.study.answer.causes import causes_led_by, causes_of, subject_of
from fencepost.scenario.study.answer.columns import with_sweep_columns
from fencepost.scenario.study.answer.distribution import worst_harm_text
from fencepost.scenario.study.answer.of_failures import findings_of_failures
from fencepost.scenario.study.answer.of_ranges import findings_of_ranges, range_results, recommended, searched_values
from fencepost.scenario.study.answer.of_sweeps import findings_of_sweep
from fencepost.scenario.study.answer.of_variants import findings_of_variants
from fencepost.scenario.study.answer.row_names import with_rows
from fencepost.scenario.study.answer.rows import Rows, rows_of
from fencepost.scenario.study.outcome import Outcome, severity
from fencepost.scenario.study.outcome_set import OutcomeSet
from fencepost.scenario.study.ranges.rounds import Searches
from fencepost.scenario.study.study import Study

_TIMES = "\N{MULTIPLICATION SIGN}"
_KINDS_IN_BRIEF_MAX = 16
_PLACES = {
    "sim": "in the simulator",
    "local": "on real processes",
    "docker": "in containers",
    "kafka": "on Apache Kafka",
}
_WINDOW = (Figure("window_from"), Figure("window_until"))
_WINDOWED_KINDS = [kind for kind, definition in DEFINITIONS.items() if definition.is_windowed]
_RATE_KINDS = ("records_per_second", "bytes_per_second")


def answer_of(outcomes: OutcomeSet) -> Answer:
    """Return the answer so far. It does not pass until every run has finished."""
    study, rows = outcomes.study, rows_of(outcomes)
    if outcomes.searches is not None:
        return _of_ranges(rows, outcomes.searches)
    if study.has_rows_by_kind:
        return _of_failures(rows, rows_of(outcomes, by_case=True))
    return _of_sweep(rows) if study.is_sweep else _of_variants(rows)


def _of_variants(rows: Rows) -> Answer:
    shown, differing = tables.of_variants(rows)
    answer = _answer(rows, shown, findings_of_variants(rows.groups, differing), count(len(rows.groups), "run"))
    labels = [group.outcomes[0].label if group.outcomes else "not run" for group in rows.groups]
    labelled = [replace(row, verdict=label) for row, label in zip(answer.rows, labels, strict=True)]
    return replace(answer, rows=labelled, causes=causes_of(rows, rows.outcomes, by_row=True))


def _of_failures(rows: Rows, by_case: Rows) -> Answer:
    study, shown = rows.study, tables.of_failures(rows, by_case)
    size = f"{count(len(study.combinations), 'case')} {_TIMES} {count(len(study.seeds), 'seed')}"
    answer = _answer(rows, shown, findings_of_failures(rows), size)
    # A long table of the scenario's own variants keeps the rows that did not pass.
    by_attention = sorted(rows.groups, key=lambda group: group.verdict is PASS)
    in_brief = list(dict.fromkeys(group.labels[0] for group in by_attention))[:_KINDS_IN_BRIEF_MAX]
    own_rows = [
        replace(own, verdict=row.verdict_with_reason, is_in_brief=row.labels[0] in in_brief)
        for own, row in zip(answer.rows, shown.brief.rows, strict=True)
    ]
    plotted = list(filter(shown.brief.differs, shown.brief.columns)) if study.variations else []
    return replace(answer, rows=own_rows, has_cases=True, plotted=plotted)


def _of_sweep(rows: Rows) -> Answer:
    study, every_figure = rows.study, tables.with_failed_figures(rows)
    main = with_sweep_columns(every_figure, study)
    size = f"{study.backends[0]} · {count(len(rows.groups), 'combination')} {_TIMES} {count(len(study.seeds), 'seed')}"
    shown, worst_row = tables.of_sweep(rows, main, every_figure), _worst_row(rows, rows.outcomes)
    answer = _answer(rows, shown, findings_of_sweep(rows, main, worst_row), size)
    return replace(
        answer,
        most_harmed=_most_harmed(rows, answer),
        repeats_moments=study.repeats_moments and answer.findings.verdict is PASS,
        plotted=_plotted(study, shown, every_figure),
    )


def _of_ranges(rows: Rows, searches: Searches) -> Answer:
    """The failures that explain a search are those next to its boundaries."""
    study, every_figure = rows.study, tables.with_failed_figures(rows)
    ranges = range_results(rows, searches)
    size = f"{study.backends[0]} · {count(len(rows.groups), 'combination')} · {count(len(rows.outcomes), 'run')}"
    shown = tables.of_sweep(rows, with_sweep_columns(every_figure, study), every_figure)
    answer = _answer(rows, shown, findings_of_ranges(rows, searches, ranges), size)
    nearest = [run for result in ranges if (run := result.nearest_failure)]
    without_boundary = [result.worst_run for result in ranges if result.verdict is FAIL]
    decisive = {combination for result in ranges for combination in result.decisive_combinations}
    in_summary = (group.combinations[0] in decisive for group in rows.groups)
    best = recommended(ranges)
    return replace(
        answer,
        basis=_basis(study, f"up to {len(study.seeds)} seeds for each value"),
        rows=[replace(row, is_in_summary=is_kept) for row, is_kept in zip(answer.rows, in_summary, strict=True)],
        worst_row=_worst_row(rows, without_boundary or nearest or rows.outcomes),
        recommended_row=None if best is None else rows.index_of(best),
        causes=causes_led_by(rows, [*nearest, *without_boundary]) if nearest else answer.causes,
        repeats_moments=study.repeats_moments and answer.findings.verdict is PASS,
        plotted=_plotted(study, shown, every_figure),
        searched=searched_values(rows, ranges),
    )


def _answer(rows: Rows, shown: Tables, findings: Findings, size: str) -> Answer:
    """Return what every study has."""
    study, outcomes = rows.study, rows.outcomes
    if study.shortens_broker_session:
        risk = f"With a shorter {BROKER_SESSION}, {SHORT_SESSION_RISK}."
        findings = replace(findings, notes=[risk, *findings.notes])
    verdicts = (row.verdict for row in shown.brief.rows)
    return Answer(
        scenario=study.document.get("name", ""),
        basis=_basis(study, _seeds_text(study)),
        size=size,
        findings=findings,
        error_code=max((outcome.error_code for outcome in outcomes), default=0),
        tables=shown,
        rows=[
            AnswerRow(group.outcomes, verdict, needs_attention=group.verdict is not PASS)
            for group, verdict in zip(rows.groups, verdicts, strict=True)
        ],
        worst_row=_worst_row(rows, outcomes),
        causes=causes_of(rows, outcomes),
        failed_checks=failed_checks(outcome.findings for outcome in outcomes),
        warnings=_warnings(rows, shown.brief),
        figure_notes=list(_figure_notes(rows, shown.brief)),
        has_several_seeds=len(study.seeds) > 1,
        replay=lambda outcome: study.replay_of(outcome.combination, outcome.seed),
    )


def _worst_row(rows: Rows, outcomes: Sequence[Outcome]) -> int:
    return rows.index_of(max(outcomes, key=severity).combination) if outcomes else 0


def _most_harmed(rows: Rows, answer: Answer) -> Cause | None:
    """Of seeds alone, the worst is always named."""
    worst = answer.worst
    if worst is None or not any(harm_amounts(worst.figures)):
        return None
    if not rows.study.variations:
        seed = ", for ".join(filter(None, (str(worst.seed), subject_of(rows, worst))))
        return Cause("", f"The worst seed was {seed} ({worst_harm_text(worst)}).", outcome=worst)
    if worst.problem:
        return None
    subject = subject_of(rows, worst) or f"seed {worst.seed}"
    return Cause("", f"The worst run was {subject} ({worst_harm_text(worst)}).", outcome=worst)


def _plotted(study: Study, shown: Tables, every_figure: Table) -> list[Figure]:
    """If no main column changes, the figures that the table omits are plotted, unless the scenario chose its own."""
    changing = [figure for figure in shown.wide.columns if figure in shown.first and shown.wide.differs(figure)]
    return changing if changing or study.figures else list(filter(every_figure.differs, every_figure.columns))


def _warnings(rows: Rows, table: Table) -> list[str]:
    """Return each warning of any run once, with the rows that it concerns. The notes have the cases' assumptions."""
    assumed = {note for notes in rows.study.assumptions.values() for note in notes} if rows.is_worst_of else set()
    merged = merged_sentences(remark for run in rows.outcomes for remark in run.remarks if remark.text not in assumed)

    def warnings_of(run: Outcome) -> list[str]:
        return [*run.combination.warnings, *(merged[remark.key] for remark in run.remarks if remark.key in merged)]

    return list(with_rows(table, rows.runs_by_row, warnings_of))


def _figure_notes(rows: Rows, table: Table) -> Iterator[FigureNote]:
    def limits_of(run: Outcome) -> list[str]:
        return [note for note in run.figures.notes if note not in sentences(run.remarks)]

    if table.values(_WINDOW[0]):
        start, end = (range_of(edge, table.runs) for edge in _WINDOW)
        yield FigureNote(f"throughput and steady latencies are measured from {start} until {end}", _WINDOWED_KINDS)
    yield from (FigureNote(text, _RATE_KINDS) for text in with_rows(table, rows.runs_by_row, limits_of))


def _basis(study: Study, seeds: str) -> str:
    places = listed([_PLACES[backend] for backend in study.backends])
    return f"Scenario {study.document.get('name', '')} ran {places}, with {seeds}."


def _seeds_text(study: Study) -> str:
    """A variant that states its own seed begins there."""
    firsts = list(dict.fromkeys(study.seeds.start + each.seed_offset for each in study.combinations))
    further = len(study.seeds) - 1
    spans = [f"{first} to {first + further}" if further else str(first) for first in firsts]
    return f"{noun_for(len(firsts) + further, 'seed')} {listed(spans)}"
