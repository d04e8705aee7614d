"""Compares the variants of a scenario: a headline that names what differs, and a table of their figures."""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Sequence
from dataclasses import replace
from typing import NamedTuple

from fencepost.analysis.outages.amount import Amount
from fencepost.analysis.plurals import noun_for
from fencepost.analysis.report.check_findings import CheckFindings
from fencepost.analysis.report.fault_duration import is_among
from fencepost.analysis.report.figures.definitions import LOST, READ_WAIT, WRITE_WAIT, Figure
from fencepost.analysis.report.figures.measurement import (
    NOTABLE_WAIT_S,
    Figures,
    bound_legend,
    figures_of,
    in_order,
    waits_by_role,
    with_checked_terms,
)
from fencepost.analysis.report.figures.one_table import brief, fitted, reason_text
from fencepost.analysis.report.figures.phrases import PREDICATES
from fencepost.analysis.report.figures.table import Row, Table, table_of
from fencepost.analysis.report.figures.text import lines_by_topic, table_lines, time_legend
from fencepost.analysis.report.harm import has_loss, wait_clause
from fencepost.analysis.report.layout import wrapped
from fencepost.analysis.report.remarks import merged_sentences, sentences
from fencepost.analysis.report.result import RunResult
from fencepost.analysis.report.terminal import fails_on_purpose, unchecked_loss
from fencepost.analysis.verdicts import BY_NAME, PASS

_SETTING_LENGTH_MAX = 40
_HEADLINE_FIGURES_MAX = 2
_HEADLINE_VARIANTS_MAX = 3
_WAIT_SHARE = 0.2
"""The headline compares two times if they are `NOTABLE_WAIT_S` and this share of the longer one apart."""

_HEADLINE_COUNTS = PREDICATES.keys() - {"missed"}
"""Unfinished records follow from another harm, which the headline names instead."""

_HARMS_IN_BRIEF = {*_HEADLINE_COUNTS, "blocked", "unsent"}
_OTHER_DAMAGE = ("dropped", "skipped", "failed", "unknown")


class Comparison(NamedTuple):
    """`labels` stand for the table's rows in the headline."""

    table: Table
    labels: Sequence[str]
    headline: Sequence[str]


class ComparedRun(NamedTuple):
    """What a comparison needs of a result."""

    scenario: str
    name: str
    target: str
    verdict: str
    verdict_label: str
    has_unchecked_loss: bool
    changes: Sequence[str]
    varied: Sequence[tuple[str, str]]
    warnings: Sequence[str]
    figures: Figures
    checks: CheckFindings

    @classmethod
    def of(cls, result: RunResult) -> ComparedRun:
        """Reduce a result."""
        return cls(
            result.scenario,
            name_of(result),
            result.target,
            result.verdict,
            verdict_label(result),
            bool(unchecked_loss(result)),
            result.changes,
            result.varied,
            sentences(result.remarks),
            figures_of(result).for_table(),
            CheckFindings.of(result),
        )


def compare(results: Sequence[RunResult]) -> Comparison:
    """Return the table of some variants, and what stands out in it."""
    return compare_runs(list(map(ComparedRun.of, results)))


def compare_runs(runs: Sequence[ComparedRun]) -> Comparison:
    """Like `compare`, for runs whose results are no longer in memory."""
    has_targets = len({run.target for run in runs}) > 1
    names = [f"{run.name} on {run.target}" if has_targets else run.name for run in runs]
    rows = [Row([name], [run.figures], run.verdict_label) for name, run in zip(names, runs, strict=True)]
    table, labels = _with_cost_of_moves(table_of(["variant"], rows)), _labels(runs, names)
    return Comparison(table, labels, _headline(labels, table))


def _with_cost_of_moves(table: Table) -> Table:
    """If partitions moved, show the repeated records even if there are none, and no outage that equals its wait."""
    if all(figure.kind != "moved" for figure in table.columns):
        return table
    waits = [table.cells(figure) for figure in table.columns if figure.kind == "wait"]
    columns = {figure for figure in table.columns if figure.kind != "stall" or table.cells(figure) not in waits}
    columns.update(figure for figure in table.others if figure.kind == "repeated")
    return replace(table, columns=in_order(columns), others=in_order({*table.columns, *table.others} - columns))


def name_of(result: RunResult) -> str:
    """Return the name of a result's variant."""
    return result.variant or "as written"


def verdict_label(result: RunResult) -> str:
    """Return a run's verdict for a table. A pass says so if it lost records, or had another fault than stated."""
    if result.verdict != PASS.run:
        return BY_NAME[result.verdict].label
    if fails_on_purpose(result):
        return "failed as expected"
    durations = [duration for duration in result.fault_durations if not duration.is_tried]
    remarks = ["loss permitted"] if has_loss(result) else []
    remarks += dict.fromkeys(
        "fault cut short" if duration.is_cut_short else "fault prolonged" for duration in durations
    )
    changed = [change.partition("=")[0] for change in result.changes]
    label = "not tried" if any(is_among(duration.path, changed) for duration in durations) else PASS.label
    return f"{label} ({', '.join(remarks)})" if remarks else label


def _labels(results: Sequence[ComparedRun], names: list[str]) -> list[str]:
    """Name the variants by their values, such as `acks=1`, if they differ in only one setting."""
    paths = {change.partition("=")[0] for result in results for change in result.changes}
    if len(paths) != 1:
        return names
    (path,) = paths
    setting = path.rpartition("/")[2]
    values = [dict(result.varied).get(path) for result in results]
    labels = [name if value is None else f"{setting}={value}" for name, value in zip(names, values, strict=True)]
    is_clear = len(set(labels)) == len(labels) and max(map(len, labels)) <= _SETTING_LENGTH_MAX
    return labels if is_clear else names


def _spread(table: Table, figure: Figure) -> float:
    values = table.values(figure)
    return max(values, default=0) - min(values, default=0)


def _stands_out(table: Table, figure: Figure) -> bool:
    """Whether counts are unequal, times are notably apart, or only some of them are lower bounds."""
    if not figure.is_time:
        return table.differs(figure)
    amounts = _ranks(table, figure).values()
    if amounts and not min(amounts).is_as_exact_as(max(amounts)):
        return True
    return _spread(table, figure) >= max(NOTABLE_WAIT_S, _WAIT_SHARE * max(table.values(figure), default=0))


def _headline(labels: Sequence[str], table: Table) -> list[str]:
    """State the most serious figure that differs, and the next one in which another variant is the best."""
    counts = dict.fromkeys(Figure(figure.kind) for figure in table.columns if figure.kind in _HEADLINE_COUNTS)
    times = [figure for figure in table.columns if figure.is_time]
    differing = [figure for figure in (*counts, *times) if _stands_out(table, figure)]
    if not differing:
        return [_sameness(table, figure) for figure in counts]
    first, *others = sorted(differing, key=lambda figure: (figure.rank, -_spread(table, figure)))
    harms = [figure for figure in others if any(row.is_harmful(figure) for row in table.rows)]
    trade_offs = [figure for figure in harms if _best(table, figure).isdisjoint(_best(table, first))]
    return [_sentences(labels, table, figure) for figure in [first, *trade_offs][:_HEADLINE_FIGURES_MAX]]


def _best(table: Table, figure: Figure) -> set[int]:
    ranks = _ranks(table, figure)
    return {index for index, rank in ranks.items() if rank == min(ranks.values())}


def _ranks(table: Table, figure: Figure) -> dict[int, Amount]:
    """Return the amount of each row that has one."""
    return {index: amount for index, row in enumerate(table.rows) for amount in row.amounts(figure)}


def _sentences(labels: Sequence[str], table: Table, figure: Figure) -> str:
    """Of many variants, name only the one with the least value and the one with the greatest."""
    ranks = list(_ranks(table, figure).items())
    if len(ranks) > _HEADLINE_VARIANTS_MAX:
        ranks = [min(ranks, key=lambda pair: pair[1]), max(ranks, key=lambda pair: pair[1])]
    start = _as_circumstance if figure.is_time else _as_subject
    return " ".join(f"{start(labels[index])} {_predicate(table, figure, amount)}." for index, amount in ranks)


def _predicate(table: Table, figure: Figure, amount: Amount) -> str:
    """Complete a sentence about a variant, as with `lost 4 records`. That of a time has its own subject."""
    if figure.kind == "wait":
        return wait_clause(figure, amount)
    if figure.is_time:
        return f"the {figure.title} was {amount.phrase(figure.text)}"
    value = amount.value
    template, noun = PREDICATES[figure.kind]
    if figure == LOST and not value and any(column.kind in _OTHER_DAMAGE for column in table.columns):
        noun = "acknowledged record"
    return template.format(f"{figure.text(value)} {noun_for(int(value), noun)}" if value else f"no {noun}")


def _as_subject(label: str) -> str:
    if label.startswith("as written"):
        return f"The scenario {label}"
    return label if "=" in label else f"Variant {label}"


def _as_circumstance(label: str) -> str:
    if label.startswith("as written"):
        return f"{label.capitalize()},"
    return f"With {label}," if "=" in label else f"In variant {label},"


def _sameness(table: Table, figure: Figure) -> str:
    """Describe a count that does not differ."""
    values = table.values(figure)
    is_in_all = len(values) == len(table.rows)
    if figure == LOST and not is_in_all:
        return "For some runs, it is not known whether acknowledged records were lost."
    if figure == LOST and not values[0]:
        return "No run lost an acknowledged record."
    runs = "Each run" if is_in_all else f"{len(values)} of {len(table.rows)} runs"
    return f"{runs} {_predicate(table, figure, Amount(values[0]))}."


def brief_table(results: Sequence[RunResult]) -> Table:
    """Return the verdicts, the waits, the harm to records and sends, and the other figures that a check limits."""
    rows = []
    for result, row in zip(results, compare(results).table.rows, strict=True):
        figures = with_checked_terms(figures_of(result), result.checks)
        for whole, parts in waits_by_role(figures.values).items():
            figures = figures.with_greatest(whole, parts)
        label, verdict = verdict_label(result), BY_NAME[result.verdict]
        word = label.replace(verdict.label, verdict.word, 1)
        unexpected = [check for check in result.checks if not check.is_as_expected]
        violated = [check for check in unexpected if check.outcome != "unknown"]
        reason = reason_text(check.id for check in violated or unexpected)
        rows.append(Row(row.labels, [figures.for_table()], word, reason))
    table, checked = table_of(["variant"], rows), set(_checked_figures(results))
    harmful = {Figure(figure.kind) for run in table.runs for figure in run.harmful}
    columns = {LOST, *(total for total in harmful if total.kind in _HARMS_IN_BRIEF)}
    waits = [wait for wait in (WRITE_WAIT, READ_WAIT) if any(wait in run.values for run in table.runs)]
    columns.update(waits or (figure for figure in table.columns if figure.is_time))
    for figure in checked:
        total = Figure(figure.kind)
        is_total = figure.definition.subject != "check" and table.cells(figure) == table.cells(total)
        if table.values(figure):
            columns.add(total if is_total else figure)
    return brief(replace(table, columns=in_order(columns), others=[*table.columns, *table.others]), checked)


def _checked_figures(results: Sequence[RunResult]) -> Iterator[Figure]:
    """A check's own terms are more exact than the times that it is about."""
    for check in (check for result in results for check in result.checks):
        terms = [term for term, _ in check.term_values]
        has_own_time = any(term.is_time for term in terms) or check.kind == "sometimes"
        yield from terms
        yield from (figure for figure in check.figures if not (figure.is_time and has_own_time))


def remark_sentences(results: Sequence[RunResult], chosen: Iterable[RunResult]) -> list[str]:
    """Return each remark of the chosen runs once. Unless all `results` have it, it names the variants that do."""
    texts = []
    for key, text in merged_sentences(remark for result in chosen for remark in result.remarks).items():
        names = [name_of(result) for result in results if any(remark.key == key for remark in result.remarks)]
        texts.append(text if len(names) == len(results) else f"{text} ({', '.join(dict.fromkeys(names))})")
    return texts


def brief_text(results: Sequence[RunResult]) -> str:
    """Return one table for a terminal. It has a headline if that names the values of the one setting that differs."""
    comparison = compare(results)
    lines, table = fitted(brief_table(results), set(_checked_figures(results)))
    if comparison.headline and list(comparison.labels) != [row.labels[0] for row in table.rows]:
        lines = [*wrapped(comparison.headline[0], 0, 0), "", *lines]
    return "\n".join([*lines, *bound_legend(table.columns, table.runs)])


def variants_text(results: Sequence[RunResult]) -> str:
    """Return the comparison with every figure that differs. A single run has nothing to compare but its topics."""
    comparison = compare(results)
    if len(results) == 1:
        return "\n".join(lines_by_topic(comparison.table))
    headline = [line for text in comparison.headline for line in wrapped(text, 0, 0)]
    layout = lines_by_topic if len(results[0].topics) > 1 else table_lines
    return "\n".join([*headline, "", *layout(comparison.table), *time_legend(comparison.table, follows_lanes=True)])
