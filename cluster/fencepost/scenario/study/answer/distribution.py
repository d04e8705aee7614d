"""Says how often the runs of a sweep had each harm and how much of it."""

from __future__ import annotations

from collections import Counter
from collections.abc import Callable, Iterator, Sequence
from dataclasses import dataclass
from typing import NamedTuple

from fencepost.analysis.outages.amount import Amount
from fencepost.analysis.plurals import noun_for
from fencepost.analysis.report.figures.definitions import DEFINITIONS, LOST, Figure
from fencepost.analysis.report.figures.measurement import range_of
from fencepost.analysis.report.figures.phrases import PREDICATES
from fencepost.analysis.report.figures.table import Row, Table
from fencepost.analysis.verdicts import FAIL
from fencepost.analysis.wording import count, listed
from fencepost.base.plain_text import shown
from fencepost.scenario.study.answer.effects import contrast_text, shared_settings
from fencepost.scenario.study.outcome import Outcome

_WAIT = Figure("wait")
_INACTIVE = Figure("inactive")
_ERRORS_SHOWN_MAX = 3
_CONTRASTS_MAX = 2
_SENTENCES_MAX = 2
_SEEDS_MIN = 3
"""With two seeds, the ranges of two equivalent settings still lie apart in one sweep of three."""

_RunsByRow = Sequence[Sequence[Outcome]]


@dataclass(frozen=True, slots=True)
class _Affected:
    """Some of a sweep's runs, and the settings that they share."""

    runs: Sequence[Outcome]
    out_of: str
    shared: Sequence[str]

    @classmethod
    def of(cls, table: Table, runs_by_row: _RunsByRow, is_affected: Callable[[Outcome], bool]) -> _Affected:
        rows = [row for row, runs in zip(table.rows, runs_by_row, strict=True) if any(map(is_affected, runs))]
        runs = [run for runs in runs_by_row for run in runs if is_affected(run)]
        return cls(runs, _all_runs_text(table), shared_settings(table, rows))

    def sentence(self, predicate: str) -> str:
        """Such as `4 of 18 runs lost records, all with acks=1.`"""
        statement = f"{len(self.runs)} of {self.out_of} {predicate}"
        if not self.shared:
            return f"{statement}."
        link = "all with" if len(self.runs) > 1 else "with"
        return f"{statement}, {link} {listed(self.shared)}."


class Headline(NamedTuple):
    """`footnotes` are the sentences that did not fit into `text`, and that the table does not show either."""

    text: str
    footnotes: Sequence[str] = ()


def headline_of(table: Table, runs_by_row: _RunsByRow, *, has_faults: bool) -> Headline:
    """Describe the harm in a sweep, and name the settings that made a difference. Seeds alone have no settings."""
    runs = [run for runs in runs_by_row for run in runs]
    harms = _harms(table, runs_by_row)
    errors, caveats = errors_text(runs), [_unknown_loss_text(table)]
    lost_later = _Affected.of(table, runs_by_row, lambda run: run.has_lost_in_overtime and not run.figures.harm(LOST))
    if lost_later.runs:
        caveats.append(lost_later.sentence("lost probes that were sent after the duration"))
    is_harmless = not (harms or errors or any(caveats))
    caveats.append(_recovery_text(table, runs_by_row, has_faults=has_faults))
    sentences = list(map(_harm_sentence, harms, harms.values()))
    sentences += caveats if table.headings else [errors, *caveats]
    named = [total for total, harmed in harms.items() if harmed.shared]
    failed = _Affected.of(table, runs_by_row, lambda run: run.verdict == FAIL.run)
    if failed.shared and failed not in harms.values():
        sentences.append(failed.sentence("failed a check"))
    contrasts = _contrasts(table, [figure for figure in table.columns if Figure(figure.kind) not in named])
    if LOST not in named:  # a setting that decides whether records are lost is the whole answer
        sentences += contrasts or _time_sentences(table)
    if not contrasts and _have_same_outcome(table):
        limit = "before the runs ended" if any(run.figures.is_cut_short for run in runs) else "to these figures"
        sentences.insert(0, f"No setting made a clear difference {limit}.")
    if is_harmless and not table.headings:
        sentences.insert(0, _no_loss_text(runs))
    elif is_harmless and (LOST in table.totals or not any(sentences)):
        sentences.append(_no_loss_text(runs))
    seeds = min(map(len, filter(None, runs_by_row)), default=0)
    if (named or contrasts or failed.shared) and seeds < _SEEDS_MIN:
        chance = f"With only {count(seeds, 'seed')}, a difference can be chance."
    else:
        chance = ""
    if not table.headings:
        return Headline(" ".join(filter(None, [*sentences, chance])))
    leading = list(filter(None, [*sentences, errors, chance]))[:_SENTENCES_MAX]
    return Headline(" ".join(leading), [text for text in (*caveats, errors, chance) if text and text not in leading])


def _contrasts(table: Table, figures: Sequence[Figure]) -> list[str]:
    texts = {figure: text for figure in figures if (text := contrast_text(table, figure))}
    primary = [figure for figure in texts if not figure.definition.is_secondary]
    primary.sort(key=lambda figure: figure.kind == "records_per_batch")  # it only explains throughput and latency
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
    undecided = sum(Row((), [run]).has_unknown(LOST) for run in table.runs)
    return (
        f"For {undecided} of {_all_runs_text(table)}, it is not known whether records were lost." if undecided else ""
    )


def _no_loss_text(runs: Sequence[Outcome]) -> str:
    has_clients = any(figure.role for run in runs for figure in run.figures.values)
    if not has_clients and any(run.figures.amount(_INACTIVE) for run in runs):
        return ""
    seeds = {run.seed for run in runs}
    tried = "only seed" if len(seeds) == 1 else count(len(seeds), "seed")
    has_no_acks = all(run.figures.values.get(Figure("acked")) == 0 for run in runs)
    finding = "No record was acknowledged" if has_no_acks else "No acknowledged record was lost"
    return f"{finding} in the {tried} tried."


def _time_sentences(table: Table) -> Iterator[str]:
    if any(_WAIT in run.harmful for run in table.runs):
        yield f"Longest wait: {range_of(_WAIT, table.runs)}."
    if any(table.values(_INACTIVE)):
        yield f"The cluster had no active controller for {range_of(_INACTIVE, table.runs)}."


def worst_harm_text(run: Outcome) -> str:
    """Name the worst harm of a run that has any, such as `records lost: 15`."""
    total = next(total for total in map(Figure, DEFINITIONS) if run.figures.harm(total))
    return f"{total.title}: {run.figures.measured_harm(total).text(total.text)}"


def _recovery_text(table: Table, runs_by_row: _RunsByRow, *, has_faults: bool) -> str:
    def is_behind(run: Outcome) -> bool:
        return run.figures.is_cut_short or (run.had_backlog and not has_faults)

    cut_short = _Affected.of(table, runs_by_row, is_behind)
    if not cut_short.runs:
        return ""
    if all(run.has_outlasted_timeouts for run in cut_short.runs):
        return cut_short.sentence("did not recover in overtime")
    if not has_faults and all(run.had_backlog or _WAIT in run.figures.lower_bounds for run in cut_short.runs):
        return cut_short.sentence("had not caught up by the end")
    return cut_short.sentence("had not recovered by the end")


def _all_runs_text(table: Table) -> str:
    return count(len(table.runs), "run" if table.headings else "seed")


def _harms(table: Table, runs_by_row: _RunsByRow) -> dict[Figure, _Affected]:
    def harmed(total: Figure) -> _Affected:
        return _Affected.of(table, runs_by_row, lambda run: total in run.figures.harmful)

    harms = {total: harmed(total) for total in table.totals if total.kind in PREDICATES}
    return {total: affected for total, affected in harms.items() if affected.runs}


def _harm_sentence(total: Figure, harmed: _Affected) -> str:
    """State either the settings of the runs that had a harm, or else how much of it they had."""
    predicate, noun = PREDICATES[total.kind]
    if harmed.shared:
        return harmed.sentence(predicate.format(f"{noun}s"))
    amounts = [run.figures.measured_harm(total) for run in harmed.runs]
    noun = noun_for(int(Amount.greatest(amounts).value), noun)
    return harmed.sentence(predicate.format(f"{total.range_text(amounts)} {noun}"))


def errors_text(runs: Sequence[Outcome]) -> str:
    """Name the commonest errors with which sends ended, which no table shows."""
    errors = Counter(error for run in runs for error in run.send_errors)
    names = [shown(error) for error, _ in errors.most_common(_ERRORS_SHOWN_MAX)]
    if others := len(errors) - len(names):
        names.append(count(others, "other error"))
    return f"Sends ended with {listed(names)}." if names else ""
