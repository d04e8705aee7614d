"""Says how often the runs of a sweep had each harm and how much of it."""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterator, Sequence

from fencepost.analysis.cluster.wording import count, listed
from fencepost.analysis.outages.amount import Amount
from fencepost.analysis.plurals import noun_for
from fencepost.analysis.report.figures.definitions import DEFINITIONS, LOST, Figure
from fencepost.analysis.report.figures.measurement import range_of
from fencepost.analysis.report.figures.phrases import PREDICATES
from fencepost.analysis.report.figures.table import Row, Table
from fencepost.analysis.verdicts import FAIL
from fencepost.base.plain_text import shown
from fencepost.scenario.sweep.effects import contrast_text, rows_name
from fencepost.scenario.sweep.runs import MeasuredRun

_WAIT = Figure("wait")
_INACTIVE = Figure("inactive")
_ERRORS_SHOWN_MAX = 3
_CONTRASTS_MAX = 2
_SEEDS_MIN = 3
"""With two seeds, the ranges of two equivalent settings still lie apart in one sweep of three."""

_RunsByRow = Sequence[Sequence[MeasuredRun]]


def seeds_text(runs: Sequence[MeasuredRun], columns: Sequence[Figure], *, has_faults: bool) -> str:
    """Describe the harm in the runs of one combination."""
    table = Table((), [Row((), [run.conclusive_figures]) for run in runs], columns)
    harms = [*_harm_sentences(table), *_error_sentences(runs)]
    loss = _unknown_loss_text(table) or ("" if harms else _no_loss_text(runs))
    recovery = _recovery_sentences(table, [[run] for run in runs], has_faults=has_faults)
    return " ".join(filter(None, [*harms, loss, *recovery, *_time_sentences(table)]))


def combinations_text(table: Table, runs_by_row: _RunsByRow, *, has_faults: bool) -> str:
    """Describe the harm in a sweep, and name the settings that made a difference to its columns."""
    runs = [run for runs in runs_by_row for run in runs]
    harms = [*_harm_sentences(table), *_error_sentences(runs)]
    named = [total for total in table.totals if total.kind in PREDICATES and rows_name(table, _harmed(table, total))]
    contrasts = _contrasts(table, [figure for figure in table.columns if Figure(figure.kind) not in named])
    sentences = [*harms, _unknown_loss_text(table), *_recovery_sentences(table, runs_by_row, has_faults=has_faults)]
    failed = [index for index, runs in enumerate(runs_by_row) if any(run.verdict == FAIL.run for run in runs)]
    if rows_name(table, failed) and all(failed != _harmed(table, total) for total in named):
        has_failed = [run.verdict == FAIL.run for index in failed for run in runs_by_row[index]]
        sentences.append(f"{rows_name(table, failed)} failed a check{_share_text(has_failed)}.")
    if LOST not in named:  # a setting that decides whether records are lost is the whole answer
        sentences += contrasts or _time_sentences(table)
    if not contrasts and _have_same_outcome(table):
        limit = "before the runs ended" if any(run.figures.is_cut_short for run in runs) else "to these figures"
        sentences.insert(0, f"No setting made a clear difference {limit}.")
    if not harms and not _unknown_loss_text(table) and (LOST in table.totals or not any(sentences)):
        sentences.append(_no_loss_text(runs))
    run_counts = [len(runs) for runs in runs_by_row if runs]
    names_a_difference = len(run_counts) > 1 and bool(named or contrasts or rows_name(table, failed))
    if names_a_difference and min(run_counts) < _SEEDS_MIN:
        sentences.append(f"With only {count(min(run_counts), 'seed')}, a difference can be chance.")
    return " ".join(filter(None, sentences))


def _contrasts(table: Table, figures: Sequence[Figure]) -> list[str]:
    texts = {figure: text for figure in figures if (text := contrast_text(table, figure))}
    primary = [figure for figure in texts if not figure.definition.is_secondary]
    return [texts[figure] for figure in primary or texts][:_CONTRASTS_MAX]


def _have_same_outcome(table: Table) -> bool:
    """Whether several rows have the same verdicts, harms and recovery, and no figure is unknown."""
    counts = [figure for figure in table.columns if figure.is_count]
    outcomes = {
        (row.verdict, any(run.is_cut_short for run in row.runs), *map(row.is_harmful, counts)) for row in table.rows
    }
    is_known = all(row.values(figure) and not row.has_unknown(figure) for row in table.rows for figure in table.columns)
    return len(table.rows) > 1 and bool(table.columns) and is_known and len(outcomes) == 1


def _unknown_loss_text(table: Table) -> str:
    undecided = sum(row.has_unknown(LOST) and not row.is_harmful(LOST) for row in table.rows)
    return f"For {_counted(table, undecided)}, it is not known whether records were lost." if undecided else ""


def _no_loss_text(runs: Sequence[MeasuredRun]) -> str:
    has_clients = any(figure.role for run in runs for figure in run.figures.values)
    if not has_clients and any(run.figures.amount(_INACTIVE) for run in runs):
        return ""
    seeds = {run.seed for run in runs}
    tried = "only seed" if len(seeds) == 1 else count(len(seeds), "seed")
    has_no_acks = all(run.figures.values.get(Figure("acked")) == 0 for run in runs)
    finding = "No record was acknowledged" if has_no_acks else "No acknowledged record was lost"
    return f"{finding} in the {tried} tried."


def _time_sentences(table: Table) -> Iterator[str]:
    runs = [run for row in table.rows for run in row.runs]
    if _harmed(table, _WAIT):
        yield f"Longest wait: {range_of(_WAIT, runs)}."
    if any(table.values(_INACTIVE)):
        yield f"The cluster had no active controller for {range_of(_INACTIVE, runs)}."


def worst_harm_text(run: MeasuredRun) -> str:
    """Name the worst harm of a run that has any, such as `records lost: 15`."""
    total = next(total for total in map(Figure, DEFINITIONS) if run.figures.harm(total))
    return f"{total.title}: {run.figures.measured_harm(total).text(total.text)}"


def _recovery_sentences(table: Table, runs_by_row: _RunsByRow, *, has_faults: bool) -> Iterator[str]:
    def is_behind(run: MeasuredRun) -> bool:
        return run.figures.is_cut_short or (run.had_backlog and not has_faults)

    unrecovered = [index for index, runs in enumerate(runs_by_row) if any(map(is_behind, runs))]
    if not unrecovered:
        return
    subject = rows_name(table, unrecovered) or _counted(table, len(unrecovered))
    runs = [run for index in unrecovered for run in runs_by_row[index]]
    share = _share_text([is_behind(run) for run in runs])
    cut_short = list(filter(is_behind, runs))
    if all(run.has_outlasted_timeouts for run in cut_short):
        yield f"{subject} did not recover by {'itself' if len(unrecovered) == 1 else 'themselves'}{share}."
    elif not has_faults and all(run.had_backlog or _WAIT in run.figures.lower_bounds for run in cut_short):
        yield f"{subject} had not caught up by the end{share}."
    else:
        yield f"{subject} had not recovered by the end{share}."


def _counted(table: Table, row_count: int) -> str:
    finished = sum(bool(row.runs) for row in table.rows)
    return f"{row_count} of {count(finished, 'combination' if table.headings else 'seed')}"


def _harmed(table: Table, total: Figure) -> list[int]:
    return [index for index, row in enumerate(table.rows) if row.is_harmful(total)]


def _share_text(had_harm: Sequence[bool]) -> str:
    return "" if all(had_harm) else f" in {sum(had_harm)} of {len(had_harm)} runs"


def _harm_sentences(table: Table) -> Iterator[str]:
    """Name the rows that had each harm. For the worst, also name those in which every run measured none of it."""
    harms = [total for total in table.totals if total.kind in PREDICATES and _harmed(table, total)]
    for total in harms:
        predicate, noun = PREDICATES[total.kind]
        harmed = _harmed(table, total)
        runs = [run for index in harmed for run in table.rows[index].runs]
        amounts = [run.measured_harm(total) for run in runs if total in run.harmful]
        how_much = f"{total.range_text(amounts)} {noun_for(int(Amount.greatest(amounts).value), noun)}"
        subject = rows_name(table, harmed) or _counted(table, len(harmed))
        yield f"{subject} {predicate.format(how_much)}{_share_text([total in run.harmful for run in runs])}."
        spared = [index for index, row in enumerate(table.rows) if _shows_none(row, total)]
        if total == harms[0] and (spared_name := rows_name(table, spared)):
            yield f"{spared_name} {predicate.format('none')}."


def _shows_none(row: Row, total: Figure) -> bool:
    """A run that acknowledged nothing does not show that its setting is safe."""
    is_always_zero = {run.values.get(total) for run in row.runs} == {0}
    return is_always_zero and row.typical(total) == Amount(0) and 0 not in row.values(Figure("acked"))


def _error_sentences(runs: Sequence[MeasuredRun]) -> Iterator[str]:
    errors = Counter(error for run in runs for error in run.send_errors)
    names = [shown(error) for error, _ in errors.most_common(_ERRORS_SHOWN_MAX)]
    if others := len(errors) - len(names):
        names.append(count(others, "other error"))
    if names:
        yield f"Sends ended with {listed(names)}."
