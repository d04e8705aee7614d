"""The findings of seeds and of listed values: how often each harm occurred, and which settings made a difference."""

from __future__ import annotations

from collections.abc import Sequence

from fencepost.analysis.report.check_findings import checks_sentence, failed_checks, led_by_checks
from fencepost.analysis.report.figures.definitions import LOST, Figure
from fencepost.analysis.report.figures.table import Table
from fencepost.analysis.verdicts import FAIL, INCONCLUSIVE, PASS, VerdictWords, worst
from fencepost.analysis.wording import count, some_of
from fencepost.base.plain_text import shown
from fencepost.scenario.study.answer.answer import Findings
from fencepost.scenario.study.answer.distribution import headline_of
from fencepost.scenario.study.answer.row_names import names_of
from fencepost.scenario.study.answer.rows import Rows
from fencepost.scenario.study.outcome import CRASHED, Outcome

_LOSSES = frozenset(map(Figure, ("lost", "dropped", "skipped")))


def findings_of_sweep(rows: Rows, table: Table, worst_row: int) -> Findings:
    """Return the findings about a table with the sweep's columns. The seeds of each variant get a paragraph."""
    study, outcomes = rows.study, rows.outcomes
    missing = study.run_count - len(outcomes)
    verdict = worst([*(outcome.words for outcome in outcomes), INCONCLUSIVE if missing else PASS])
    notes: Sequence[str] = ()
    if not outcomes:
        by_row = {0: "No run has finished."}
    elif study.variations:
        text, notes = headline_of(table, rows.runs_by_row, has_faults=study.has_faults)
        by_row = {0: text}
    else:
        by_row = _headlines_of_variants(rows, table)
    most_harmed_first = [by_row[index] for index in sorted(by_row, key=lambda index: index != worst_row)]
    heading = _heading(rows, table, verdict, most_harmed_first)
    if outcomes and missing:
        heading[0] = f"After {len(outcomes):,} of {study.run_count:,} runs: {heading[0]}"
    passed = [outcome for outcome in outcomes if outcome.verdict == PASS.run]
    failed, total = sum(outcome.verdict == FAIL.run for outcome in outcomes), count(study.run_count, "run")
    reasons = [
        f"{failed} of {total} did not end as expected." if failed else f"{len(passed)} of {total} ended as expected.",
        crash_sentence(outcomes),
        f"{missing} did not finish." if missing else "",
        unchecked_harm(passed, "them") if verdict is PASS else "",
    ]
    return Findings(
        verdict=verdict,
        reason=" ".join(filter(None, reasons)),
        headline=[[text] for text in by_row.values()],
        heading=heading,
        notes=notes,
    )


def crash_sentence(outcomes: Sequence[Outcome]) -> str:
    """Count the runs that crashed, if any did."""
    crashed = sum(outcome.verdict == CRASHED for outcome in outcomes)
    return f"{crashed} crashed." if crashed else ""


def unchecked_harm(passed: Sequence[Outcome], subject: str) -> str:
    """Return the sentence that must accompany a PASS if its checks permitted a loss or an outage."""
    if with_loss := sum(not _LOSSES.isdisjoint(run.figures.harmful) for run in passed):
        return f"{with_loss} of {subject} lost or skipped records."
    unlimited = [run for run in passed if run.has_unlimited_outage]
    if unlimited and any(run.limits_outages for run in passed):
        variants = list(dict.fromkeys(run.combination.variant for run in unlimited if run.combination.variant))
        where = f" ({some_of(variants)})" if variants else ""
        return f"{len(unlimited)} of {subject} had an outage without a limit{where}."
    return "No check limits outages." if unlimited else ""


def _headlines_of_variants(rows: Rows, table: Table) -> dict[int, str]:
    headlines = {}
    for index, (row, runs) in enumerate(zip(table.rows, rows.runs_by_row, strict=True)):
        if runs:
            label = f"{shown(row.labels[0])}: " if len(table.rows) > 1 else ""
            alone = Table((), [row], table.columns)
            headlines[index] = label + headline_of(alone, [runs], has_faults=rows.study.has_faults).text
    return headlines


def _heading(rows: Rows, table: Table, verdict: VerdictWords, headlines: Sequence[str]) -> list[str]:
    """Lead with what the checks found."""
    findings = [[outcome.findings for outcome in runs] for runs in rows.runs_by_row]
    labels = (", ".join(names_of(table, row)) for row in table.rows)
    # Runs that are missing or inconclusive may yet break a check.
    is_decided = verdict is PASS or any(map(failed_checks, findings))
    of_checks = checks_sentence(list(zip(labels, findings, strict=True))) if is_decided else ""
    has_loss = any(table.values(LOST))
    # The other variants' lines would each repeat that nothing was lost.
    is_table_enough = bool(of_checks) and not has_loss
    return led_by_checks(of_checks, headlines[:1] if is_table_enough else headlines, has_loss=has_loss)
