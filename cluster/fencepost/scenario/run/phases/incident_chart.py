"""Measures the curve that an incident's file chooses for its symptom.

A mistake in `incident/chart` does not stop a run, because an edited copy may have dropped what the chart names.
"""

from __future__ import annotations

from collections.abc import Iterator

from fencepost.analysis.report import RunResult
from fencepost.analysis.report.figures.definitions import wait_text
from fencepost.analysis.report.incident import ChartPoint, SymptomCurve
from fencepost.analysis.report.timeline import StepLane
from fencepost.base.units import US_PER_SECOND
from fencepost.lab.selectors import did_you_mean
from fencepost.scenario.language.conditions.expressions import Expression, Scope
from fencepost.scenario.language.keys.lesson import IncidentChart
from fencepost.scenario.language.planning.plan import Plan
from fencepost.scenario.language.planning.planner import step_planner

_POINTS_MAX = 400
_WAIT_POINTS = 70
"""Each is the longest wait in its period. More of them would draw a sawtooth of single records."""


class ChartRecorder:
    """Call `sample` periodically during the faults, and `curve` after the run."""

    def __init__(self, chart: IncidentChart, plan: Plan, *, sees_inside: bool) -> None:
        self._chart = chart
        self._duration_s = plan.scenario.duration / US_PER_SECOND
        self._points: list[ChartPoint] = []
        self._expression: Expression | None = None
        self._problem = ""
        try:
            _check_steps(chart, plan)
            if chart.value:
                self._expression = _parse_number(chart.value, plan, sees_inside=sees_inside)
        except ValueError as error:
            self._problem = str(error)

    def sample(self, scope: Scope) -> None:
        """Record the chart's value, if a point is due."""
        at_s = (scope.now_us - scope.began_us) / US_PER_SECOND
        due_s = len(self._points) * self._duration_s / _POINTS_MAX
        if self._expression is None or not due_s <= at_s < self._duration_s:
            return
        value = self._expression.numbers[0](scope)
        if isinstance(value, int | float) and not self._expression.missing_nodes(scope):
            self._points.append((round(at_s, 3), value / 1000 if self._is_duration else value))
        else:
            self._points.append((round(at_s, 3), None))

    @property
    def _is_duration(self) -> bool:
        return self._expression is None or self._expression.terms[0].is_duration

    def curve(self, result: RunResult) -> SymptomCurve:
        """Return the curve up to the scenario's duration. Raises ValueError if there is none."""
        if self._problem:
            raise ValueError(self._problem)
        if self._chart.wait:
            title = f"How long the records of {self._chart.wait} waited"
            points, figure = self._waits(result)
        else:
            title = self._chart.value
            points, figure = self._points, self._last_value()
        steps = tuple(self._steps(result))
        return SymptomCurve(
            self._chart.title or title, self._is_duration, self._duration_s, tuple(points), figure, steps
        )

    def _last_value(self) -> str:
        if all(value is None for _, value in self._points):
            raise ValueError(f"{self._chart.value} never had a value")
        _, last = self._points[-1]
        if last is None:
            return "no value at the end"
        text = wait_text(last) if self._is_duration else f"{round(last, 2):,}".removesuffix(".0")
        return f"{text} at the end"

    def _waits(self, result: RunResult) -> tuple[list[ChartPoint], str]:
        """Return the points of a client's lane, and the text of the longest wait among them."""
        delays = {f"group:{delay.name}" if delay.kind == "group" else delay.name: delay for delay in result.delays}
        delay = delays.get(self._chart.wait)
        if delay is None:
            raise ValueError(f"the run has no waits of {self._chart.wait!r}{did_you_mean(self._chart.wait, delays)}")
        if delay.longest_s is None:
            raise ValueError(f"{self._chart.wait} had no records, or sent them with acks=0")
        lane = delay.lane.resampled(_WAIT_POINTS, self._duration_s)
        ages_s = [age_s or 0.0 for age_s in lane.waited_s]
        is_cut_off = delay.is_lower_bound or delay.longest_end_s > self._duration_s
        figure = f"{'at least' if is_cut_off else 'up to'} {wait_text(max(ages_s))}"
        return [(round(cell * lane.step_s, 3), age_s) for cell, age_s in enumerate(ages_s, 1)], figure

    def _steps(self, result: RunResult) -> Iterator[StepLane]:
        labels = self._chart.steps
        for step in result.timeline.steps:
            if labels is None:
                yield step
            elif step.name in labels:
                yield step._replace(text=labels[step.name])


def _parse_number(text: str, plan: Plan, *, sees_inside: bool) -> Expression:
    expression = step_planner(plan.scenario, plan.cluster).expression(text)
    is_one_term = [term.text for term in expression.terms] == [text.strip()]
    if not (is_one_term and expression.numbers):
        raise ValueError(f"{text!r} is not a measured number: write one such as lag(group:g1) or isr(orders-0).size")
    if expression.needs_insight and not sees_inside:
        raise ValueError(f"this backend does not show {text}")
    return expression


def _check_steps(chart: IncidentChart, plan: Plan) -> None:
    """A label may be for a step that only a variant adds. A saved scenario has no variants to check that against."""
    if not plan.scenario.variants or plan.variant is not None:
        return
    known = [step.id for step in plan.steps]
    for variant in plan.scenario.variants.values():
        patched = variant.patch.get("steps") or ()  # a mapping by ID, or a list of steps
        known += [str(step.get("id", "") if isinstance(step, dict) else step) for step in patched]
    for name in chart.steps or ():
        if name not in known:
            raise ValueError(f"there is no step {name!r}{did_you_mean(name, known)}")
