"""What an experiment found, as data: the terminal, the report, the web UI and `--json` show the same object."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from typing import Any

from fencepost.analysis.cluster.wording import count, listed
from fencepost.base.json_objects import JsonFields
from fencepost.base.plain_text import shown
from fencepost.scenario.language.document import Document
from fencepost.scenario.why.changes import names_text
from fencepost.scenario.why.comparison import values_of
from fencepost.scenario.why.experiment import Experiment, Tested
from fencepost.scenario.why.harm import TITLES, Harm, Measure

_KINDS = ("step", "remedy", "setting", "client")
"""The order of changes with the same effect."""

_NEW_HARMS_MAX = 3


@dataclass(frozen=True, slots=True)
class Figure:
    """A measure on each seed. `text` is its range, and `is_reduced` says that it is below the runs as written."""

    kind: str
    subject: str
    title: str
    values: tuple[float, ...]
    text: str
    is_reduced: bool = False


@dataclass(frozen=True, slots=True)
class Row:
    """The runs of one change. It has a figure for each harm of the original, and one for each harm that it adds."""

    label: str
    kind: str
    patch: Document
    seeds: int
    figures: tuple[Figure, ...]
    new_harms: tuple[Figure, ...] = ()
    remarks: tuple[str, ...] = ()


@dataclass(frozen=True, slots=True)
class Findings:
    """`changes` reduced a harm, the largest effect first, and `others` did not. Without harm, `as_written` is None."""

    heading: str
    as_written: Row | None
    changes: tuple[Row, ...] = ()
    others: tuple[Row, ...] = ()
    smallest_sets: tuple[tuple[str, ...], ...] = ()
    remarks: tuple[str, ...] = ()
    runs: int = 0
    runs_max: int = 0
    is_finished: bool = True

    def to_json(self) -> dict[str, Any]:
        """Return the object that `--json` prints."""
        return _FIELDS.object_of(self)


_FIELDS = JsonFields(
    {
        Findings: "heading as_written changes others smallest_sets remarks runs runs_max is_finished",
        Row: "label kind patch seeds figures new_harms remarks",
        Figure: "kind subject title values text is_reduced",
    }
)


def helpful(experiment: Experiment) -> list[Tested]:
    """Return the changes that reduced a harm on every seed, the largest effect on the worst harm first."""

    def effect(tested: Tested) -> list[float]:
        return [experiment.baseline.reduction(measure, tested.harms) for measure in experiment.repeatable]

    found = [tested for tested in experiment.tested if experiment.is_decided(tested) and experiment.may_help(tested)]
    by_step = {tested.change.steps: effect(tested) for tested in found if tested.change.steps}

    def is_due_to_a_step(tested: Tested) -> bool:
        """Whether a client's omission also omitted a step that has the same effect alone."""
        change = tested.change
        return change.kind == "client" and any(by_step.get((step,), []) >= effect(tested) for step in change.dependents)

    def rank(tested: Tested) -> tuple[object, ...]:
        change = tested.change
        return [-share for share in effect(tested)], _KINDS.index(change.kind), len(change.dependents)

    return sorted((tested for tested in found if not is_due_to_a_step(tested)), key=rank)


def findings_of(experiment: Experiment) -> Findings:
    """Return what an experiment has found so far."""
    runs = experiment.baseline.runs
    if not experiment.studied:
        return Findings(_no_harm(runs[0]), None, runs_max=experiment.runs_max)
    figures = tuple(_figure(measure, runs) for measure in experiment.studied)
    decided = [tested for tested in experiment.tested if experiment.is_decided(tested)]
    changes = helpful(experiment)
    others = [tested for tested in decided if not experiment.may_help(tested) and not tested.runs[-1].error]
    return Findings(
        heading=f"Each row is this run with one change, on {count(len(runs), 'seed')}.",
        as_written=Row("as written", "", {}, len(runs), figures),
        changes=tuple(_row(experiment, tested) for tested in changes),
        others=tuple(_row(experiment, tested) for tested in others),
        smallest_sets=tuple(experiment.sufficient),
        remarks=(*_conclusions(experiment, changes), *_limits(experiment, len(others), bool(changes))),
        runs=experiment.run_count,
        runs_max=experiment.runs_max,
        is_finished=experiment.is_finished,
    )


def _no_harm(run: Harm) -> str:
    if not run.is_read_back:
        return "No harm was measured, but the records could not be read back, so a loss would not show."
    if not run.is_loss_known:
        return "No harm was measured, but it is not known whether acknowledged records were lost."
    waits = [seconds for measure, seconds in run.values.items() if measure.kind == "wait"]
    if not waits:
        return "No record was lost, and no client had a wait to measure, so there is no harm to explain."
    unread = "".join(
        f" Group {shown(measure.subject)} started after {count(int(run.values[measure]))}, which it never read."
        for measure in sorted(run.harmful)
    )
    return (
        "This run had no harm to explain. No record was lost or repeated, no send failed, "
        f"and the longest wait was {max(waits):.1f} s.{unread}"
    )


def _row(experiment: Experiment, tested: Tested) -> Row:
    baseline, runs, change = experiment.baseline, tested.harms, tested.change
    figures = tuple(
        _figure(measure, runs, is_reduced=measure in experiment.repeatable and baseline.is_reduced(measure, runs))
        for measure in experiment.studied
    )
    harmful = {measure for run in runs for measure in run.harmful if measure.kind not in ("check", "stall")}
    added = sorted(
        (measure for measure in harmful if baseline.is_increased(measure, runs)),
        key=lambda measure: (list(TITLES).index(measure.kind), -max(values_of(measure, runs)), measure),
    )
    new_harms = tuple(_figure(measure, runs) for measure in added)
    remarks = [
        f"worse: {figure.title}: {figure.text} (as written: {_figure(measure, baseline.runs).text})"
        for measure, figure in zip(added[:_NEW_HARMS_MAX], new_harms, strict=False)
    ]
    if added[_NEW_HARMS_MAX:]:
        remarks.append(f"worse: {count(len(added) - _NEW_HARMS_MAX, 'more figure')}, which --json lists")
    if change.dependents:
        remarks.append(f"also omits what depends on it: {names_text(change.dependents)}")
    if any(run.has_idle_steps for run in tested.runs):
        remarks.append("another step then did not fire, or hit nothing")
    return Row(change.label, change.kind, change.patch, len(runs), figures, new_harms, tuple(remarks))


def _figure(measure: Measure, runs: Sequence[Harm], *, is_reduced: bool = False) -> Figure:
    values = tuple(values_of(measure, runs))
    return Figure(measure.kind, measure.subject, measure.title, values, _range_text(measure, values), is_reduced)


def _range_text(measure: Measure, values: Sequence[float]) -> str:
    if not values:
        return "not measured"
    if measure.kind == "check":
        return f"{sum(values):.0f} of {len(values)}"
    ends = (f"{value:,.1f}" if measure.is_time else f"{value:,.0f}" for value in (min(values), max(values)))
    return " to ".join(dict.fromkeys(ends)) + (" s" if measure.is_time else "")


def _conclusions(experiment: Experiment, changes: Sequence[Tested]) -> Iterator[str]:
    if not experiment.repeatable:
        return
    worst, sets = experiment.repeatable[0], experiment.sufficient
    is_helped = any(
        len(tested.change.steps) < 2 and experiment.baseline.is_reduced(worst, tested.harms) for tested in changes
    )
    if not is_helped and experiment.is_finished:
        yield f"No single change helps ({worst.title})."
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


def _limits(experiment: Experiment, unhelpful: int, has_rows: bool) -> Iterator[str]:
    baseline = experiment.baseline
    for measure in experiment.studied:
        recurrences = baseline.recurrences(measure)
        if len(baseline.runs) >= baseline.required and recurrences < len(baseline.runs):
            ending = "" if measure in experiment.repeatable else ", too few to compare changes"
            yield f"Only {recurrences} of {len(baseline.runs)} seeds had this harm{ending}: {measure.title}."
    if unhelpful:
        yield f"{count(unhelpful, 'other change' if has_rows else 'change')} did not help."
    for tested in experiment.tested:
        if tested.runs and (error := tested.runs[-1].error):
            yield f"The run {tested.change.label} did not finish: {error.splitlines()[0]}"
    if experiment.invalid:
        labels = "; ".join(change.label for change in experiment.invalid)
        yield f"Not tried, because the scenario would be invalid: {labels}."
    if not experiment.is_finished:
        untested = sum(not experiment.is_decided(tested) for tested in experiment.tested)
        is_spent = experiment.run_count >= experiment.runs_max
        cause = f"The budget of {count(experiment.runs_max, 'run')} is spent" if is_spent else "Not finished"
        yield f"{cause}: {untested} of {count(len(experiment.tested), 'change')} not tested on every seed."
