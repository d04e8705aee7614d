"""What an experiment found, as data: the terminal, the report, the web UI and `--json` show the same object."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from dataclasses import dataclass, replace
from typing import Any

from fencepost.analysis.report.figures import table
from fencepost.analysis.report.figures.definitions import LOST, Figure, wait_text
from fencepost.analysis.report.figures.measurement import Figures, bound_legend, has_lower_bound, values_of
from fencepost.analysis.wording import count, listed
from fencepost.base.json_objects import JsonFields
from fencepost.base.plain_text import shown
from fencepost.scenario.language.document import Document
from fencepost.scenario.language.planning.planner import make_plan
from fencepost.scenario.language.planning.startup import check_text, delay_check
from fencepost.scenario.why.changes import names_text
from fencepost.scenario.why.comparison import Baseline
from fencepost.scenario.why.experiment import Experiment, Tested
from fencepost.scenario.why.ranking import Advice, by_advice, helpful

_NEW_HARMS_MAX = 3


@dataclass(frozen=True, slots=True)
class Cell:
    """A figure on each seed. `text` is its range, and `is_reduced` says that it is below the runs as written."""

    kind: str
    subject: str
    title: str
    values: tuple[float, ...]
    text: str
    is_reduced: bool = False
    is_lower_bound: bool = False


@dataclass(frozen=True, slots=True)
class Row:
    """The runs of one change. It has a figure for each harm of the original, and one for each harm that it adds."""

    label: str
    kind: str
    patch: Document
    seeds: int
    figures: tuple[Cell, ...]
    new_harms: tuple[Cell, ...] = ()
    remarks: tuple[str, ...] = ()
    cells: tuple[Cell, ...] = ()
    """Its line of the table: `figures`, and then every other figure that differs or is harmful."""


@dataclass(frozen=True, slots=True)
class MergedRow:
    """Changes that had the same figures and remarks. Each label has its setting's values."""

    labels: tuple[str, ...]
    cells: tuple[Cell, ...]
    remarks: tuple[str, ...]


@dataclass(frozen=True, slots=True)
class Section:
    """The changes that helped in the same way."""

    title: str
    rows: tuple[MergedRow, ...]


@dataclass(frozen=True, slots=True)
class Brief:
    """The short answer. Each row has one change and the worst harm, and `remarks` are those that limit the answer."""

    worst: Cell
    causes: tuple[Section, ...]
    remedies: tuple[Section, ...]
    remarks: tuple[str, ...]


@dataclass(frozen=True, slots=True)
class Findings:
    """`changes` reduced a harm, the largest effect first, and `others` did not. Without harm, `as_written` is None.

    `sections` has the same changes for people to read, beginning with the cures.
    """

    heading: str
    as_written: Row | None
    changes: tuple[Row, ...] = ()
    others: tuple[Row, ...] = ()
    smallest_sets: tuple[tuple[str, ...], ...] = ()
    remarks: tuple[str, ...] = ()
    runs: int = 0
    runs_max: int = 0
    is_finished: bool = True
    sections: tuple[Section, ...] = ()
    brief: Brief | None = None

    def to_json(self) -> dict[str, Any]:
        """Return the object that `--json` prints."""
        return _FIELDS.object_of(self)


_FIELDS = JsonFields(
    {
        Findings: "heading as_written changes others smallest_sets remarks runs runs_max is_finished sections",
        Section: "title rows",
        MergedRow: "labels cells remarks",
        Row: "label kind patch seeds figures new_harms remarks cells",
        Cell: "kind subject title values text is_reduced is_lower_bound",
    }
)


def findings_of(experiment: Experiment) -> Findings:
    """Return what an experiment has found so far."""
    runs = experiment.baseline.runs
    if not experiment.studied:
        return Findings(_no_harm(runs[0], suggested_check(experiment)), None, runs_max=experiment.runs_max)
    decided = [tested for tested in experiment.tested if experiment.is_decided(tested)]
    changes = helpful(experiment)
    finished = [tested for tested in decided if not any(run.error for run in tested.runs)]
    others = [tested for tested in finished if tested.dodges_fault or not experiment.may_help(tested)]
    columns = _columns(experiment, changes)
    cells = tuple(_cell(figure, runs) for figure in columns)
    shown_runs = [*runs, *(run for tested in changes for run in tested.harms)]
    legend = bound_legend(columns, shown_runs)
    conclusions, limits = tuple(_conclusions(experiment, changes)), _limits(experiment, experiment.studied)
    return Findings(
        heading=f"Each row is this run with one change, on {count(len(runs), 'seed')}.",
        as_written=Row("as written", "", {}, len(runs), cells[: len(experiment.studied)], cells=cells),
        changes=tuple(_row(experiment, tested, columns) for tested in changes),
        others=tuple(_row(experiment, tested, columns) for tested in others),
        smallest_sets=tuple(experiment.sufficient),
        remarks=(*legend, *conclusions, *limits, *_untried(experiment, len(others), bool(changes))),
        runs=experiment.run_count,
        runs_max=experiment.runs_max,
        is_finished=experiment.is_finished,
        sections=tuple(_sections(experiment, columns)),
        brief=_brief(experiment, conclusions),
    )


_BRIEF_CAUSE_TITLES = {Advice.CAUSE: "Faults that the harm needs", Advice.FACTOR: "Faults that add to a harm"}


def _brief(experiment: Experiment, conclusions: Sequence[str]) -> Brief:
    """An omitted client is left out, because every harm needs its clients."""
    worst = next(iter(experiment.repeatable or experiment.studied))
    causes: list[Section] = []
    remedies: list[Section] = []
    for advice, changes in by_advice(experiment).items():
        rows = tuple(_brief_row(experiment, tested, worst) for tested in changes if tested.change.kind != "client")
        if rows:
            sections = causes if advice in _BRIEF_CAUSE_TITLES else remedies
            sections.append(Section(_BRIEF_CAUSE_TITLES.get(advice, advice.value), rows))
    remarks = (*conclusions, *_limits(experiment, [worst, experiment.studied[0]]))
    return Brief(_cell(worst, experiment.baseline.runs), tuple(causes), tuple(remedies), remarks)


def _brief_row(experiment: Experiment, tested: Tested, worst: Figure) -> MergedRow:
    remarks = []
    reduced = [figure for figure in experiment.repeatable if experiment.reduces(tested, figure)]
    if worst not in reduced:
        before, after = (_cell(reduced[0], runs) for runs in (experiment.baseline.runs, tested.harms))
        remarks.append(f"{after.title}: {after.text} (as written: {before.text})")
    remarks += _row(experiment, tested, (), is_brief=True).remarks
    if trade_off := _trade_off(tested):
        remarks.append(f"trade-off: {trade_off}")
    return MergedRow((_label(tested),), (_cell(worst, tested.harms),), tuple(remarks))


def _label(tested: Tested) -> str:
    return f"{tested.change.label} ({tested.values})" if tested.values else tested.change.label


def _trade_off(tested: Tested) -> str:
    """A weaker guarantee has a remark of its own."""
    is_unknown = tested.change.can_be_cure and not tested.weakened
    return tested.change.trade_off or ("not known" if is_unknown else "")


def _columns(experiment: Experiment, changes: Sequence[Tested]) -> list[Figure]:
    """Return the studied harms, and then the other columns that any comparison of these runs has."""
    runs = [*experiment.baseline.runs, *(run for tested in changes for run in tested.harms)]
    compared = table.table_of((), [table.Row((), [_as_in_other_tables(run) for run in runs])])
    covered = {*experiment.studied, *(Figure(figure.kind) for figure in experiment.studied)}
    return [*experiment.studied, *(figure for figure in compared.columns if figure not in covered)]


def _as_in_other_tables(run: Figures) -> Figures:
    """Mark the total of each harm as harmful again, because a table shows the total of a count with one subject."""
    return replace(run, harmful=run.harmful | {Figure(figure.kind) for figure in run.harmful})


def _sections(experiment: Experiment, columns: Sequence[Figure]) -> Iterator[Section]:
    for advice, changes in by_advice(experiment).items():
        names_harm = advice in (Advice.CURE, Advice.RELIEF, Advice.CAUSE) and len(experiment.studied) > 1
        harm = f" ({experiment.repeatable[0].title})" if names_harm else ""
        yield Section(advice.value + harm, _merged(experiment, changes, columns))


def _merged(experiment: Experiment, changes: Sequence[Tested], columns: Sequence[Figure]) -> tuple[MergedRow, ...]:
    """Return one row for each set of changes with the same result."""
    groups: list[list[tuple[Tested, Row]]] = []
    for tested in changes:
        row = _row(experiment, tested, columns)
        for group in groups:
            _, first = group[0]
            if _has_same_result(first, row):
                group.append((tested, row))
                break
        else:
            groups.append([(tested, row)])
    return tuple(_merged_row(experiment, group, columns) for group in groups)


def _has_same_result(first: Row, second: Row) -> bool:
    """Whether the studied harms and the remarks read the same, and no other figure differs."""
    has_same_harms = [cell.text for cell in first.figures] == [cell.text for cell in second.figures]
    return has_same_harms and first.remarks == second.remarks and not any(map(_differ, first.cells, second.cells))


def _differ(first: Cell, second: Cell) -> bool:
    if not (first.values and second.values) or first.is_lower_bound != second.is_lower_bound:
        return first.text != second.text
    least = min(first.values), min(second.values)
    greatest = max(first.values), max(second.values)
    return any(map(Figure(first.kind).differs, (least, greatest)))


def _merged_row(experiment: Experiment, group: Sequence[tuple[Tested, Row]], columns: Sequence[Figure]) -> MergedRow:
    first, row = group[0]
    has_cost = row.new_harms or first.weakened or first.delays_discovery or experiment.prevents_recovery(first)
    labels, trade_offs = [], []
    for tested, _ in group:
        labels.append(_label(tested))
        if trade_off := _trade_off(tested):
            trade_offs.append(f"trade-off {tested.change.label}: {trade_off}")
    runs = [run for tested, _ in group for run in tested.harms]
    further = [_cell(figure, runs) for figure in columns if figure not in experiment.studied]
    costs = [unproven_cost(experiment.baseline, columns, runs)] if first.change.is_setting and not has_cost else []
    return MergedRow(tuple(labels), (*row.figures, *further), (*costs, *row.remarks, *trade_offs))


def unproven_cost(baseline: Baseline, columns: Sequence[Figure], runs: Sequence[Figures]) -> str:
    """Return the remark of a change that increased no harm on every seed. Its row may still show a higher figure."""
    for figure in columns:
        if baseline.may_be_increased(figure, runs):
            before, after = (_cell(figure, each).text for each in (baseline.runs, runs))
            return f"possible cost: {figure.title}: {after} (as written: {before})"
    return "cost: no harm grew notably in these runs"


def _no_harm(run: Figures, check: str) -> str:
    if run.values[LOST] is None:
        return "No harm was measured, but it is not known whether acknowledged records were lost."
    waits = values_of(Figure("wait"), [run])
    if not waits:
        return "No record was lost, and no client had a wait to measure, so there is no harm to explain."
    unread = "".join(
        f" Group {shown(figure.subject)} started after {count(int(run.amount(figure)))}, which it never read."
        for figure in sorted(run.harmful)
    )
    hint = check and f" If that is too long, add the check {shown(check)} to expect."
    return (
        "This run had no harm to explain. No record was lost or repeated, no send failed, "
        f"and the longest wait was {wait_text(max(waits))}.{unread}{hint}"
    )


def suggested_check(experiment: Experiment) -> str:
    """Return a limit for a run without harm. Only the user knows whether a wait that the settings cause is too long."""
    run = experiment.baseline.runs[0]
    waits = [figure for figure in run.values if figure.kind == "wait" and figure.subject]
    longest = max(waits, key=run.amount, default=None)
    if experiment.studied or longest is None or run.amount(longest) <= 1:
        return ""
    client = f"group:{longest.subject}" if longest.role == "group" else longest.subject
    check = delay_check([make_plan(experiment.document)], client, "1s")
    return f"{{id: prompt, {check_text(check)}}}"


def _row(experiment: Experiment, tested: Tested, columns: Sequence[Figure], *, is_brief: bool = False) -> Row:
    baseline, runs, change = experiment.baseline, tested.harms, tested.change
    cells = tuple(
        _cell(figure, runs, is_reduced=figure in experiment.repeatable and experiment.reduces(tested, figure))
        for figure in columns
    )
    figures = cells[: len(experiment.studied)]
    added = experiment.added_harms(tested)
    new_harms = tuple(_cell(figure, runs) for figure in added)
    costs_max = 1 if is_brief else _NEW_HARMS_MAX
    remarks = [f"weakens a guarantee: {weakening.consequence}" for weakening in tested.weakened]
    remarks += [
        f"cost: {cell.title}: {cell.text} (as written: {_cell(figure, baseline.runs).text})"
        for figure, cell in zip(added[:costs_max], new_harms, strict=False)
    ]
    if added[costs_max:]:
        remarks.append(f"cost: {count(len(added) - costs_max, 'more figure')}, which --json lists")
    if experiment.prevents_recovery(tested):
        remarks.append("cost: a client or the cluster never recovered")
    if tested.is_screened_out:
        remarks.append("only screened")
    if tested.is_ruled_out_with_others:
        remarks.append("only tried together with other changes")
    if tested.dodges_fault:
        remarks.append("no remedy: the fault then missed the leader, coordinator or owner that it had hit")
    if any(baseline.is_reduced(figure, runs) for figure in tested.unrelated):
        remarks.append("luck: a lower figure depends on the moment of the fault")
    if tested.is_unreliable:
        remarks.append("unreliable: it helped in only one of three runs with the fault at other moments")
    is_confirmed = experiment.may_help(tested) and experiment.is_decided(tested)
    if is_confirmed and len(runs) < len(baseline.runs) and not is_brief:
        remarks.append(f"tested on {count(len(runs), 'seed')}")
    if tested.delays_discovery:
        remarks.append("the client finds the added partitions later, possibly after the end of the run")
    if change.dependents:
        remarks.append(f"also omits what depends on it: {names_text(change.dependents)}")
    if any(run.has_idle_steps for run in tested.runs):
        remarks.append("another step then did not fire, or hit nothing")
    remarks += experiment.new_remarks(tested)
    return Row(change.label, change.kind, change.patch, len(runs), figures, new_harms, tuple(remarks), cells)


def _cell(figure: Figure, runs: Sequence[Figures], *, is_reduced: bool = False) -> Cell:
    values = tuple(values_of(figure, runs))
    text = table.Row((), runs).cell(figure) if values else "not measured"
    return Cell(figure.kind, figure.subject, figure.title, values, text, is_reduced, has_lower_bound(figure, runs))


def _conclusions(experiment: Experiment, changes: Sequence[Tested]) -> Iterator[str]:
    if not experiment.repeatable:
        return
    worst, sets = experiment.repeatable[0], experiment.sufficient
    is_helped = any(len(tested.change.steps) < 2 and experiment.reduces(tested, worst) for tested in changes)
    if not is_helped and experiment.is_finished:
        yield f"No single change helps{_within_run(experiment)} ({worst.title})."
    elif sets:
        yield f"No single change to the steps removes the harm ({worst.title})."
    if sets == [()]:
        yield f"With seed {experiment.seed}, it also occurs without any step."
    elif sets:
        texts = [
            f"step {steps[0]}" if len(steps) == 1 else f"steps {listed(steps)} together" for steps in sets if steps
        ]
        others = "".join(f" Another such set is {text}." for text in texts[1:])
        yield f"The smallest set that causes it with seed {experiment.seed} is {texts[0]}.{others}"


def _within_run(experiment: Experiment) -> str:
    return " before the end of the run" if experiment.is_cut_short else ""


def _phase_limits(experiment: Experiment) -> Iterator[str]:
    is_too_rare = experiment.is_finished and experiment.studied[0] not in experiment.repeatable
    if experiment.stated_phases == "fixed":
        yield (
            "All seeds had the same timer phases, so a change may only have avoided one race. "
            "Before you rely on it, repeat this with --set timer-phases=varied."
        )
    elif is_too_rare and not experiment.has_drawn_phases:
        yield "The other seeds had other timer phases. To study this run's, add --set timer-phases=fixed."


def _limits(experiment: Experiment, harms: Sequence[Figure]) -> Iterator[str]:
    """Yield the reasons to doubt the findings about some harms."""
    if not experiment.is_finished:
        untested = sum(not experiment.is_decided(tested) for tested in experiment.tested)
        is_spent = experiment.run_count >= experiment.runs_max
        cause = f"The budget of {count(experiment.runs_max, 'run')} is spent" if is_spent else "Not finished"
        yield f"{cause}: {untested} of {count(len(experiment.tested), 'change')} not tested on every seed."
    baseline = experiment.baseline
    for figure in dict.fromkeys(harms):
        recurrences = baseline.recurrences(figure)
        if len(baseline.runs) >= baseline.required and recurrences < len(baseline.runs):
            ending = "" if figure in experiment.repeatable else ", too few to compare changes"
            yield f"Only {recurrences} of {len(baseline.runs)} seeds had this harm{ending}: {figure.title}."
    yield from _phase_limits(experiment)
    if unfinished := sum(bool(tested.runs and tested.runs[-1].error) for tested in experiment.tested):
        yield f"The effect of {count(unfinished, 'change')} is unknown, because a run did not finish."


def _untried(experiment: Experiment, unhelpful: int, has_rows: bool) -> Iterator[str]:
    if unhelpful:
        yield f"{count(unhelpful, 'other change' if has_rows else 'change')} did not help{_within_run(experiment)}."
    if experiment.skipped:
        skipped = count(len(experiment.skipped), "unlikely change")
        yield f"Not tried: {skipped}. --why --verbose tries every change."
    if experiment.screening is not None:
        screened_out = sum(not tested.runs and experiment.is_decided(tested) for tested in experiment.tested)
        yield (
            f"Changes were first screened on up to {experiment.seeds} seeds, in {experiment.screening.text} that had "
            f"the same harm. That ruled out {screened_out}. All figures are from full runs."
        )
    for tested in experiment.tested:
        if tested.runs and (error := tested.runs[-1].error):
            yield f"The run {tested.change.label} did not finish: {error.splitlines()[0]}"
    if experiment.invalid:
        labels = "; ".join(change.label for change in experiment.invalid)
        yield f"Not tried, because the scenario would be invalid: {labels}."
