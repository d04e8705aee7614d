"""Groups the runs of a study into rows: by kind of failure or by variant, and by value."""

from __future__ import annotations

from collections import Counter
from collections.abc import Sequence
from dataclasses import dataclass, field

from fencepost.analysis.report.figures.definitions import Figure
from fencepost.analysis.report.figures.measurement import Figures
from fencepost.analysis.report.figures.one_table import reason_text
from fencepost.analysis.report.figures.table import Row, Table, table_of
from fencepost.analysis.report.measured_checks import with_margins
from fencepost.analysis.verdicts import FAIL, INCONCLUSIVE, PASS, VerdictWords, worst
from fencepost.analysis.wording import count
from fencepost.scenario.study.answer.row_names import FAILURE, VARIANT
from fencepost.scenario.study.combinations import Combination
from fencepost.scenario.study.outcome import CRASHED, Outcome, severity
from fencepost.scenario.study.outcome_set import OutcomeSet
from fencepost.scenario.study.study import Study

_NOT_RUN = "not run"


@dataclass(frozen=True, slots=True)
class RowGroup:
    """The runs of one row, the worst first."""

    labels: Sequence[str]
    combinations: list[Combination]
    outcomes: list[Outcome] = field(default_factory=list)

    @property
    def verdict(self) -> VerdictWords:
        """The worst verdict of the runs that have finished."""
        return worst(outcome.words for outcome in self.outcomes)


@dataclass(frozen=True, slots=True)
class Rows:
    """The rows of a study. With `is_worst_of`, a cell has the worst value of its runs, and otherwise their range."""

    study: Study
    headings: Sequence[str]
    groups: Sequence[RowGroup]
    is_worst_of: bool

    @property
    def runs_by_row(self) -> list[list[Outcome]]:
        """The outcomes of each row."""
        return [group.outcomes for group in self.groups]

    @property
    def outcomes(self) -> list[Outcome]:
        """Those of all rows."""
        return [outcome for group in self.groups for outcome in group.outcomes]

    def index_of(self, combination: Combination) -> int:
        """Return the row of a combination."""
        return next(index for index, group in enumerate(self.groups) if combination in group.combinations)

    def table(self, of_checks: Sequence[Figure] = ()) -> Table:
        """Return the table with every figure that differs or is harmful. The rows also have those `of_checks`."""
        rows = []
        for group in self.groups:
            runs = [self._figures(outcome, of_checks) for outcome in group.outcomes]
            if self.is_worst_of and runs:
                runs = [worst_figures(runs, lower_limited(group.outcomes))]
            rows.append(Row(group.labels, runs, self._verdict_text(group), self._reason(group)))
        return table_of(self.headings, rows)

    def _figures(self, outcome: Outcome, of_checks: Sequence[Figure]) -> Figures:
        shown_checks = (check for check in outcome.checks if check.figures and check.figures[0] in of_checks)
        figures = with_margins(outcome.conclusive_figures.for_table(self.study.figures), shown_checks)
        return figures if outcome.combination.checks_waits or not self.is_worst_of else figures.without_times()

    def _verdict_text(self, group: RowGroup) -> str:
        if not group.outcomes:
            return _NOT_RUN
        if self.is_worst_of:
            return self._worst_verdict_text(group)
        if self.study.is_sweep or len(self.study.seeds) > 1:
            counts = Counter(outcome.label for outcome in group.outcomes).most_common()
            counts.sort(key=lambda pair: pair[0] in (INCONCLUSIVE.label, FAIL.label))
            return ", ".join(f"{number} {label}" for label, number in counts)
        (outcome,) = group.outcomes
        return outcome.word

    def _worst_verdict_text(self, group: RowGroup) -> str:
        """A row has not passed until all of its runs have."""
        expected = len(group.combinations) * len(self.study.seeds)
        if group.verdict is PASS and len(group.outcomes) < expected:
            return f"{len(group.outcomes)} of {count(expected, 'run')} done"
        return CRASHED if group.outcomes[0].verdict == CRASHED else group.verdict.word

    def _reason(self, group: RowGroup) -> str:
        """Prefer a rejected setting to a failed check, and that to an undecided one."""
        unexpected = [check for outcome in group.outcomes for check in outcome.unexpected_checks]
        if self.is_worst_of and not unexpected and any(outcome.fails_on_purpose for outcome in group.outcomes):
            return "failed as expected"
        errors = [] if self.is_worst_of else [error for outcome in group.outcomes for error in outcome.rejections]
        failed = [check.id for check in unexpected if check.has_failed]
        return reason_text(errors or failed or [check.id for check in unexpected])


def rows_of(outcomes: OutcomeSet, *, by_case: bool = False) -> Rows:
    """Return the rows, also those without a finished run. `by_case` keeps the cases of a kind of failure apart."""
    study = outcomes.study
    by_combination = outcomes.by_combination()
    is_by_kind = study.has_rows_by_kind and not by_case
    settings = short_names([variation.name for variation in study.variations])
    has_names = study.has_failures or not settings or len({each.variant for each in by_combination}) > 1
    has_backends = len(study.backends) > 1
    groups: dict[object, RowGroup] = {}
    for combination, own in by_combination.items():
        name = (is_by_kind and combination.kind) or combination.name
        name = f"{name} on {combination.backend}" if has_backends else name
        labels = (name, *combination.values) if has_names else combination.values
        group = groups.setdefault(labels if is_by_kind else combination, RowGroup(labels, []))
        group.combinations.append(combination)
        group.outcomes.extend(own)
    for group in groups.values():
        group.outcomes.sort(key=severity, reverse=True)
    headings = [FAILURE if is_by_kind else VARIANT, *settings] if has_names else settings
    return Rows(study, headings, list(groups.values()), is_worst_of=study.has_rows_by_kind)


def short_names(names: Sequence[str]) -> list[str]:
    """Return a heading for each varied setting, shortened if they still differ then."""
    short = list(map(_short_name, names))
    return short if len(set(short)) == len(short) else list(names)


def _short_name(name: str) -> str:
    """Return the last part of a whole path. A step's key keeps its step, and a short name stays as it was given."""
    if name.startswith(("cluster/", "clients/")):
        return name.rpartition("/")[2]
    return name.removeprefix("steps/")


def lower_limited(outcomes: Sequence[Outcome]) -> set[Figure]:
    """Return the figures that a check wants to be high."""
    checks = (check for outcome in outcomes for check in outcome.checks)
    return {check.figures[0] for check in checks if check.figures and check.margin and check.margin.bound == "lower"}


def worst_figures(runs: Sequence[Figures], lower_limited: set[Figure]) -> Figures:
    """Return the worst value of each figure. A zero is unknown if some run crashed, or could not measure it."""
    has_crashed = any(not run.values for run in runs)
    values: dict[Figure, float | None] = {}
    for figure in {figure: None for run in runs for figure in run.values}:
        own = [run.values[figure] for run in runs if figure in run.values]
        extreme = min if figure in lower_limited else max
        value = extreme((value for value in own if value is not None), default=None)
        is_incomplete = has_crashed or None in own
        values[figure] = None if is_incomplete and not value else value
    return Figures(
        values,
        endless=frozenset(figure for run in runs for figure in run.endless if figure in run.values),
        harmful=frozenset(figure for run in runs for figure in run.harmful),
        lower_bounds=frozenset(figure for run in runs for figure in run.lower_bounds if figure in run.values),
        limited_waits=tuple(dict.fromkeys(pair for run in runs for pair in run.limited_waits)),
    )
