"""Simulates a saved experiment once, and compares the result with what the cluster did."""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import dataclass
from typing import Any

import yaml

from fencepost.analysis.report import RunResult
from fencepost.analysis.report.figures.definitions import LOST, Figure
from fencepost.analysis.report.figures.measurement import NOTABLE_WAIT_S, Figures, figures_of, in_order
from fencepost.analysis.report.figures.table import Row
from fencepost.analysis.report.figures.text import TextRow, grid_lines
from fencepost.analysis.report.layout import wrapped
from fencepost.analysis.wording import listed
from fencepost.base.plain_text import shown
from fencepost.lab.errors import LabError
from fencepost.scenario import ScenarioError, make_plan, run_in_simulation
from fencepost.scenario.saving.expectations import with_expectations

_WAIT = Figure("wait")
_DUPLICATES = Figure("duplicates")
_STALL = Figure("stall")
_ONLY_SIMULATED = ("dropped", "skipped", "aborted", "reordered", "failed", "unknown", "repeated", "blocked", "stall")
"""Harm that is not measured on the cluster. The table has it as unknown there."""

_NOT_COMPARED = "Other harm, such as failed sends, was not measured on this cluster."

_CLUSTER, _SIMULATION = "this cluster", "the simulation"
_NOTE_LENGTH_MAX = 500


@dataclass(frozen=True, slots=True)
class SavedExperiment:
    """A scenario, and the figures of the cluster that it was saved from. A figure is None if it is unknown."""

    document: dict[str, Any]
    assumptions: list[str]
    omissions: list[str]
    lost: int | None
    longest_wait_s: float | None
    """A lower bound. If it is too short for an outage, there was none."""
    duplicates: int | None
    """The copies that brokers recognized as retries. They cannot recognize all, so it is never 0."""
    is_loss_complete: bool
    """Whether every loss could be seen. Otherwise `lost` is a lower bound."""
    remarks: list[str]
    """Sentences on what the figures assume, and on what brokers could not see."""


@dataclass(frozen=True, slots=True)
class SavedScenario:
    """A file's content: its verdict with the reasons, both outcomes, the assumptions and omissions, and the YAML."""

    verdict: list[str]
    comparison: list[str]
    notes: list[str]
    body: str

    @property
    def text(self) -> str:
        """The whole file. The web UI displays the comments before its first blank line."""
        comments = [f"# {line}".rstrip() for line in (*self.verdict, *self.comparison, "", *self.notes)]
        return "\n".join([*comments, "", self.body])


def simulated(experiment: SavedExperiment) -> SavedScenario:
    """Return the scenario, expecting what its run showed. One that cannot run is still returned, with the reason."""
    try:
        plan = make_plan(experiment.document)
        result = run_in_simulation(plan, plan.scenario.seed, "").result
    except (ScenarioError, LabError) as error:
        return not_simulated(experiment, str(error))
    verdict, remarks, body = with_expectations(plan, result)
    lines = [f"The saved scenario's verdict is {verdict.word}.", *map(_one_line, remarks)]
    return SavedScenario(lines, comparison_lines(experiment, result), _notes(experiment), body)


def not_simulated(experiment: SavedExperiment, reason: str) -> SavedScenario:
    """Return the scenario without an outcome."""
    body = yaml.safe_dump(experiment.document, sort_keys=False, width=120)
    verdict = _one_line(f"It was not simulated, so its outcome may differ: {reason}")
    return SavedScenario([verdict], [], _notes(experiment), body)


def comparison_lines(experiment: SavedExperiment, result: RunResult) -> list[str]:
    """Return a table of both outcomes, and a sentence for each kind of harm that only one is known to have."""
    figures = figures_of(result)
    others = [figure for figure in map(Figure, _ONLY_SIMULATED) if figure in figures.harmful]
    cluster = {LOST: experiment.lost, _WAIT: experiment.longest_wait_s, **dict.fromkeys(others)}
    if experiment.duplicates or _DUPLICATES in figures.harmful:
        cluster[_DUPLICATES] = experiment.duplicates
    simulation = {figure: figures.values.get(figure) for figure in cluster}
    columns, cells = in_order(cluster), _cluster_cells(experiment)
    rows = [
        TextRow([_CLUSTER], [cells.get(figure, "?") for figure in columns]),
        TextRow([_SIMULATION], [Row([], [figures]).cell(figure) for figure in columns]),
    ]
    lines = [
        *grid_lines([""], [figure.title for figure in columns], rows),
        *(line for remark in experiment.remarks for line in wrapped(_one_line(remark), 0, 2)),
        *_difference("lost records", cluster[LOST], simulation[LOST], 1),
        *_outage_difference(experiment.longest_wait_s, figures),
    ]
    if _DUPLICATES in cluster:
        lines += _difference("stored duplicates", cluster[_DUPLICATES], simulation[_DUPLICATES], 1)
    if others:
        titles = listed([figure.title for figure in others])
        return [*lines, f"They may differ in {titles}, and in other harm that was not measured on {_CLUSTER}."]
    return [*lines, _NOT_COMPARED]


def _cluster_cells(experiment: SavedExperiment) -> dict[Figure, str]:
    """Return the text of each known figure. A wait has whole seconds, because a running cluster's trace is coarse."""
    cells = {}
    if (lost := experiment.lost) is not None:
        cells[LOST] = LOST.text(lost) if experiment.is_loss_complete else f"at least {LOST.text(lost)}"
    if (wait_s := experiment.longest_wait_s) is not None:
        cells[_WAIT] = f"at least {int(wait_s)} s" if wait_s >= NOTABLE_WAIT_S else "under a second"
    if experiment.duplicates is not None:
        cells[_DUPLICATES] = f"at least {_DUPLICATES.text(experiment.duplicates)}"
    return cells


def _outage_difference(cluster_wait_s: float | None, figures: Figures) -> Iterator[str]:
    """A reader can also stall while no new record waits, as after a reset. That is not measured on the cluster."""
    wait_s = figures.values.get(_WAIT)
    has_only_stall = _STALL in figures.harmful and (wait_s or 0) < NOTABLE_WAIT_S
    if not has_only_stall:
        return _difference("had an outage", cluster_wait_s, wait_s, NOTABLE_WAIT_S)
    has_cluster_outage = (cluster_wait_s or 0) >= NOTABLE_WAIT_S
    cluster_s = cluster_wait_s if has_cluster_outage else None
    return _difference("had an outage", cluster_s, figures.harm(_STALL), NOTABLE_WAIT_S)


def _difference(harm: str, cluster: float | None, simulation: float | None, least: float) -> Iterator[str]:
    if cluster is None or simulation is None:
        yield f"They may differ: it is not known whether {_CLUSTER if cluster is None else _SIMULATION} {harm}."
    elif (cluster >= least) != (simulation >= least):
        harmed, unharmed = (_CLUSTER, _SIMULATION) if cluster >= least else (_SIMULATION, _CLUSTER)
        yield f"They differ: {harmed} {harm}, and {unharmed} did not."


def _notes(experiment: SavedExperiment) -> list[str]:
    assumptions = [f"Assumed: {assumption}" for assumption in experiment.assumptions]
    omissions = [f"Left out: {omission}" for omission in experiment.omissions]
    return [_one_line(note) for note in (*assumptions, *omissions)]


def _one_line(text: str) -> str:
    return shown(" ".join(text.split()), _NOTE_LENGTH_MAX)
