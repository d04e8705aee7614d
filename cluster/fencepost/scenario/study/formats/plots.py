"""The geometry of an answer's plots, in pixels. The setting with the most values is on the x axis."""

from __future__ import annotations

import re
from collections import defaultdict
from collections.abc import Sequence
from dataclasses import dataclass
from itertools import pairwise
from math import ceil, floor, log10

from fencepost.analysis.report.figures.definitions import Figure
from fencepost.analysis.report.figures.table import Row
from fencepost.analysis.report.layout import shortened
from fencepost.base.plain_text import shown
from fencepost.lab.quantities import DURATION, parse_duration_us
from fencepost.scenario.study.answer.answer import Answer
from fencepost.scenario.study.answer.row_names import settings_of
from fencepost.scenario.study.outcome import Outcome

LEFT, RIGHT, TOP, BOTTOM = 90, 560, 62, 250
"""The area of the points."""

_CHARACTER_PX = 7
_LABEL_LENGTH_MAX = 22
_INTERVALS_MAX = 4
_GAP_SHARE_MIN = 0.02
_NOT_TO_SCALE = " (not to scale)"
_QUANTITY = re.compile(r"(\d{1,19}(?:\.\d+)?)(\D*)")


@dataclass(frozen=True, slots=True)
class Point:
    """The runs of the table's `row`. `heights` are their least, median and greatest value, or None if none is known."""

    row: int
    x: float
    heights: tuple[float, float, float] | None
    has_unknown: bool
    is_lower_bound: bool
    text: str
    seed: str
    replay: str
    """The seed and the command of the run that has the median."""


@dataclass(frozen=True, slots=True)
class Series:
    """The points that differ only in the setting on the x axis, from left to right."""

    label: str
    points: Sequence[Point]

    @property
    def path(self) -> str:
        """The SVG path through the medians. It has a gap at each point without a value."""
        commands, command = [], "M"
        for point in self.points:
            if point.heights:
                commands.append(f"{command}{point.x} {point.heights[1]}")
            command = "L" if point.heights else "M"
        return "".join(commands)


@dataclass(frozen=True, slots=True)
class Plot:
    """One figure over one setting. Each tick is a place and its label."""

    figure: Figure
    x_title: str
    x_ticks: Sequence[tuple[float, str]]
    y_ticks: Sequence[tuple[float, str]]
    series: Sequence[Series]
    thresholds: Sequence[tuple[float, str]] = ()
    """The place and label of each threshold, or edge of a window, that a range found."""

    @property
    def title(self) -> str:
        """The figure's title, with the unit of a time."""
        title = self.figure.title
        return title[0].upper() + title[1:] + (f", {self.figure.definition.unit}" if self.figure.is_time else "")


def plots_of(answer: Answer) -> list[Plot]:
    """Return a plot for each figure that the answer plots, unless an earlier one has the same numbers."""
    by_cells: dict[tuple[str, ...], Figure] = {}
    for figure in answer.plotted:
        by_cells.setdefault(answer.table.cells(figure), figure)
    return [plot_of(answer, figure) for figure in by_cells.values()]


def plot_of(answer: Answer, figure: Figure) -> Plot:
    """Return the plot of a figure that was measured."""
    table, searched = answer.table, answer.searched
    if searched is not None:
        axis = searched.heading
        # A search crowds its values around the threshold, so they are spaced evenly.
        places, note = _scaled(searched.values, range(len(searched.values))), _NOT_TO_SCALE
    else:
        choices = [list(dict.fromkeys(labels)) for labels in zip(*(row.labels for row in table.rows), strict=True)]
        axis = choices.index(max(choices, key=lambda values: (len(values), bool(_numbers(values)))))
        places, note = _places(choices[axis])
    ticks = _round_values(table.values(figure), is_count=figure.is_count)
    points: defaultdict[str, list[Point]] = defaultdict(list)
    for index, (row, runs) in enumerate(zip(table.rows, (own.outcomes for own in answer.rows), strict=True)):
        if not runs:
            continue
        settings, median = settings_of(table, row), _median_run(row, runs, figure)
        point = Point(
            row=index,
            x=places[row.labels[axis]],
            heights=_heights(row, figure, ticks),
            has_unknown=row.has_unknown(figure),
            is_lower_bound=row.typical(figure).is_lower_bound,
            text=f"{', '.join(settings)}: {row.cell(figure)} ({row.verdict})",
            seed=str(median.seed),
            replay=answer.replay(median),
        )
        points[", ".join(settings[:axis] + settings[axis + 1 :])].append(point)
    series = [Series(label, sorted(own, key=lambda point: point.x)) for label, own in points.items()]
    y_ticks = [(_height(value, ticks), f"{value:,.10g}") for value in ticks]
    thresholds = [] if searched is None else [(places[edge], edge) for edge in searched.edges]
    return Plot(figure, shown(table.headings[axis]) + note, _x_ticks(places), y_ticks, series, thresholds)


def _median_run(row: Row, runs: Sequence[Outcome], figure: Figure) -> Outcome:
    """A row that has only the worst of each figure pairs it with its worst run."""
    median = row.median(figure)
    return next(run for run, figures in zip(runs, row.runs, strict=False) if figures.values.get(figure) == median)


def _heights(row: Row, figure: Figure, ticks: Sequence[float]) -> tuple[float, float, float] | None:
    values, median = row.values(figure), row.median(figure)
    if median is None:
        return None
    return _height(min(values), ticks), _height(median, ticks), _height(max(values), ticks)


def _height(value: float, ticks: Sequence[float]) -> float:
    return round(BOTTOM - (BOTTOM - TOP) * (value - ticks[0]) / (ticks[-1] - ticks[0]), 1)


def _round_values(values: Sequence[float], *, is_count: bool) -> list[float]:
    """Return a few round values that span zero and `values`. A metric can be negative."""
    low, high = (min(0, *values), max(0, *values)) if any(values) else (0, 1)
    least_step = max((high - low) / _INTERVALS_MAX, 1 if is_count else 0)
    power = 10.0 ** floor(log10(least_step))
    step = next(factor * power for factor in (1, 2, 4, 5, 10) if factor * power >= least_step)
    return [index * step for index in range(floor(low / step), ceil(high / step) + 1)]


def _numbers(values: Sequence[str]) -> list[float]:
    """Return values as numbers if they are all durations, or have the same unit. Otherwise return none."""
    if all(map(DURATION.fullmatch, values)):
        return [parse_duration_us(value) for value in values]
    matches = [match for value in values if (match := _QUANTITY.fullmatch(value))]
    is_comparable = len(matches) == len(values) and len({match[2] for match in matches}) == 1
    return [float(match[1]) for match in matches] if is_comparable else []


def _places(values: Sequence[str]) -> tuple[dict[str, float], str]:
    """Return the x of each value, and a note if numbers are spaced evenly because their points would overlap."""
    if len(values) == 1:
        return {values[0]: (LEFT + RIGHT) / 2}, ""
    numbers, note = _numbers(values), ""
    if numbers:
        ordered = sorted(zip(numbers, values, strict=True))
        numbers, values = [number for number, _ in ordered], [value for _, value in ordered]
        gaps = [high - low for low, high in pairwise(numbers)]
        is_crowded = min(gaps) <= _GAP_SHARE_MIN * max(gaps)
        if is_crowded:
            numbers, note = [], _NOT_TO_SCALE
    return _scaled(values, numbers or range(len(values))), note


def _scaled(values: Sequence[str], numbers: Sequence[float]) -> dict[str, float]:
    scale = (RIGHT - LEFT) / (numbers[-1] - numbers[0])
    places = [round(LEFT + (number - numbers[0]) * scale, 1) for number in numbers]
    return dict(zip(values, places, strict=True))


def _x_ticks(places: dict[str, float]) -> list[tuple[float, str]]:
    """Return the labels that do not overlap an earlier one."""
    ticks, free_from = [], 0.0
    for value, place in places.items():
        label = shortened(shown(value), _LABEL_LENGTH_MAX, keeps_end=True)
        half_width = _CHARACTER_PX * len(label) / 2
        if place - half_width >= free_from:
            ticks.append((place, label))
            free_from = place + half_width + _CHARACTER_PX
    return ticks
