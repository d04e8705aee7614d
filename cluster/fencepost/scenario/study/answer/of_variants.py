"""The findings of a study that runs each variant once: the most serious figures that differ."""

from __future__ import annotations

from collections.abc import Sequence
from typing import NamedTuple

from fencepost.analysis.outages.amount import Amount
from fencepost.analysis.plurals import noun_for
from fencepost.analysis.report.check_findings import CheckFindings, checks_sentence, led_by_checks
from fencepost.analysis.report.figures.definitions import LOST, Figure
from fencepost.analysis.report.figures.measurement import NOTABLE_WAIT_S
from fencepost.analysis.report.figures.phrases import PREDICATES
from fencepost.analysis.report.figures.table import Table
from fencepost.analysis.report.harm import wait_clause
from fencepost.analysis.report.terminal import reason_of_runs
from fencepost.analysis.verdicts import INCONCLUSIVE, worst
from fencepost.scenario.study.answer.answer import Findings
from fencepost.scenario.study.answer.rows import RowGroup
from fencepost.scenario.study.combinations import Combination

_SETTING_LENGTH_MAX = 40
_HEADLINE_FIGURES_MAX = 2
_HEADLINE_VARIANTS_MAX = 3
_WAIT_SHARE = 0.2
"""The headline compares two times if they are `NOTABLE_WAIT_S` and this share of the longer one apart."""

_HEADLINE_COUNTS = PREDICATES.keys() - {"missed"}
"""Unfinished records follow from another harm, which the headline names instead."""

_OTHER_DAMAGE = ("dropped", "skipped", "failed", "unknown")


class _Label(NamedTuple):
    """How a sentence names a row: alone, as its subject, and before a clause that has its own."""

    text: str
    subject: str
    circumstance: str


def findings_of_variants(groups: Sequence[RowGroup], table: Table) -> Findings:
    """Return the findings about a table with every figure that differs."""
    outcomes = [outcome for group in groups for outcome in group.outcomes]
    cases = [group.combinations[0] for group in groups]
    by_value = _value_labels(cases)
    labels = by_value or [_name_label(case, group.labels[0]) for case, group in zip(cases, groups, strict=True)]
    sentences = _headline(labels, table) if outcomes else []
    findings = ([run.findings for run in own.outcomes] or [CheckFindings()] for own in groups)  # one may be missing
    rows = [(label.text, own) for label, own in zip(labels, findings, strict=True)]
    verdicts = [outcome.words for outcome in outcomes] + [INCONCLUSIVE] * (len(groups) - len(outcomes))
    return Findings(
        verdict=worst(verdicts),
        reason=reason_of_runs(verdicts, sum(outcome.has_unchecked_loss for outcome in outcomes)),
        # The table beside it has the variants' names, but not the values that they stand for.
        headline=[sentences[:1]] if by_value and sentences else [],
        further_headline=sentences[1:] if by_value else sentences,
        heading=led_by_checks(checks_sentence(rows), sentences, has_loss=any(table.values(LOST))),
    )


def _name_label(case: Combination, name: str) -> _Label:
    if case.variant is None:
        return _Label(name, f"The scenario {name}", f"{name.capitalize()},")
    return _setting_label(name) if "=" in name else _Label(name, f"Variant {name}", f"In variant {name},")


def _setting_label(setting: str) -> _Label:
    return _Label(setting, setting, f"With {setting},")


def _value_labels(cases: Sequence[Combination]) -> list[_Label]:
    """Name the variants by their values, such as `acks=1`, if they differ in only one setting."""
    paths = {change.partition("=")[0] for case in cases for change in case.changes}
    if len(paths) != 1:
        return []
    (path,) = paths
    setting = path.rpartition("/")[2]
    values = [dict(case.varied).get(path) for case in cases]
    labels = [
        _name_label(case, case.name) if value is None else _setting_label(f"{setting}={value}")
        for case, value in zip(cases, values, strict=True)
    ]
    is_clear = len(set(labels)) == len(labels) and max(len(label.text) for label in labels) <= _SETTING_LENGTH_MAX
    return labels if is_clear and any(value is not None for value in values) else []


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


def _headline(labels: Sequence[_Label], table: Table) -> list[str]:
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


def _sentences(labels: Sequence[_Label], table: Table, figure: Figure) -> str:
    """Of many variants, name only the one with the least value and the one with the greatest."""
    ranks = list(_ranks(table, figure).items())
    if len(ranks) > _HEADLINE_VARIANTS_MAX:
        ranks = [min(ranks, key=lambda pair: pair[1]), max(ranks, key=lambda pair: pair[1])]
    starts = [label.circumstance if figure.is_time else label.subject for label in labels]
    return " ".join(f"{starts[index]} {_predicate(table, figure, amount)}." for index, amount in ranks)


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
