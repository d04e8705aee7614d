"""Locates a lesson's guided moments in the trace of its run, and evaluates the conditions attached to them."""

from __future__ import annotations

from collections.abc import Iterable, Sequence
from dataclasses import dataclass, replace

from fencepost.analysis.clients.trace_model import TraceModel
from fencepost.analysis.cluster.state import ClusterState
from fencepost.base.trace.events import PhaseBegan, StepFired, Traced, base_step
from fencepost.base.units import US_PER_SECOND
from fencepost.lab.faults.actions import FaultAction
from fencepost.scenario.language.conditions.expressions import Scope
from fencepost.scenario.language.keys.lesson import DETAILS, Detail, GuidedMoment
from fencepost.scenario.language.planning.lesson_planner import PlannedMoment, lesson_problems, plan_moment
from fencepost.scenario.language.planning.plan import Plan
from fencepost.scenario.language.planning.planner import step_planner
from fencepost.scenario.run.checks.watches import StepTimes, current_values

_TICK_US = 50_000
"""Moments can also fall between events, when the cluster is idle."""


@dataclass(frozen=True, slots=True)
class LocatedMoment:
    """A guided moment on the trace's clock. It describes the state after all events up to and including `time_us`.

    `failed` lists the conditions that were false then, with their values. If there are any, the text is not accurate.
    """

    time_us: int
    elapsed_s: float
    view: str
    focus: str
    point: str
    text: str
    failed: tuple[str, ...]
    terms: dict[str, str]
    messages: str = ""
    """The query for the messages that are drawn beside the view, if any."""
    details: tuple[Detail, ...] = DETAILS
    decides: bool = False


class MomentLocator:
    """Finds moments while a run's events arrive. `located` has them in order, up to the first that has not happened.

    `moments` defaults to those that the lesson has for the plan's variant.
    """

    def __init__(self, plan: Plan, moments: Sequence[GuidedMoment] | None = None) -> None:
        self.located: list[LocatedMoment] = []
        self._plan = plan
        self._pending = _planned(plan, moments)
        self._steps = StepTimes()
        self._is_running = False
        self._bindings: dict[str, tuple[str, ...]] = {}
        spec = plan.cluster
        self._state = ClusterState(
            node_ids=spec.node_ids,
            brokers=[broker.name for broker in spec.brokers],
            controllers=spec.controllers,
            clients=plan.expansion.names,
            racks=spec.racks,
            passing=[step.id for step in plan.steps if step.verb == "produce"],
        )
        self._model = TraceModel(self._state, keeps_details=False, follows_reads=False)
        self._model.subscribe(self._steps.handlers)
        self._scope = Scope(self._state, self._bindings, clients=self._model.ledger.clients)

    @property
    def needs_messages(self) -> bool:
        """Whether a moment that has yet to happen shows messages."""
        return any(moment.messages for moment in self._pending)

    def advance(self, time_us: int) -> None:
        """Evaluate the instants of the fault phase before a time, up to which all events have been applied."""
        scope = self._scope
        while self._pending and self._is_running and time_us > scope.now_us:
            if self._is_due(self._pending[0]):
                self.located.append(self._evaluate(self._pending.pop(0)))
            scope.now_us += _TICK_US

    def on_event(self, traced: Traced) -> None:
        """Evaluate the instants that precede the event, then apply it."""
        self.advance(traced.time_us)
        if not self._pending:
            return
        scope = self._scope
        scope.now_us = traced.time_us
        self._model.apply(traced)
        if isinstance(traced.event, StepFired):
            self._bindings |= _bindings(self._plan, traced.event)
        elif isinstance(traced.event, PhaseBegan):
            if self._is_running:
                self._pending.clear()
            self._is_running, scope.began_us = traced.event.phase == "faults", traced.time_us

    def _is_due(self, moment: PlannedMoment) -> bool:
        scope = self._scope
        start_us = (
            scope.began_us + (moment.source.at or 0) if moment.after is None else self._steps.time_us(moment.after)
        )
        return start_us is not None and scope.now_us >= start_us and (moment.when is None or moment.when.is_true(scope))

    def _evaluate(self, moment: PlannedMoment) -> LocatedMoment:
        scope, source, lesson = self._scope, moment.source, self._plan.scenario.lesson
        failed = tuple(
            f"{condition.text} ({current_values(condition, scope)})"
            for condition in moment.conditions
            if not condition.is_true(scope)
        )
        elapsed_s = (scope.now_us - scope.began_us) / US_PER_SECOND
        return LocatedMoment(
            scope.now_us,
            elapsed_s,
            source.view,
            source.focus,
            source.point,
            source.text,
            failed,
            source.terms,
            self._message_query(moment),
            DETAILS if lesson is None else lesson.of_variant(self._plan.variant).details_at(source),
            source.decides,
        )

    def _message_query(self, moment: PlannedMoment) -> str:
        """Return a moment's query. It begins at the previous moment by default, and a negative `from` counts back."""
        query, scope = moment.messages, self._scope
        if query is None:
            return ""
        previous_us = self.located[-1].time_us - scope.began_us if self.located else 0
        now_us = scope.now_us - scope.began_us
        from_us = previous_us if query.from_us is None else query.from_us
        if from_us < 0:
            from_us += now_us
        to_us = now_us if query.to_us is None else query.to_us
        return str(replace(query, from_us=min(from_us, to_us), to_us=to_us))


def locate_moments(
    plan: Plan, trace: Iterable[Traced], moments: Sequence[GuidedMoment] | None = None
) -> list[LocatedMoment]:
    """Return the moments of a finished run. See `MomentLocator`."""
    locator = MomentLocator(plan, moments)
    for traced in trace:
        locator.on_event(traced)
    return locator.located


def _planned(plan: Plan, moments: Sequence[GuidedMoment] | None) -> list[PlannedMoment]:
    """Parse the moments. There are none if an override has removed something that they refer to."""
    lesson = plan.scenario.lesson
    if moments is None:
        moments = [] if lesson is None else lesson.moments_of(plan.variant)
    planner, check_ids = step_planner(plan.scenario, plan.cluster), [check.id for check in plan.checks]
    if plan.variant is None and any(lesson_problems(plan.scenario, planner)):
        return []
    try:
        return [plan_moment(moment, planner, check_ids) for moment in moments]
    except ValueError:
        return []


def _bindings(plan: Plan, fired: StepFired) -> dict[str, tuple[str, ...]]:
    """Return the `$names` that a step bound.

    A link fault's event does not separate sources from destinations, so its name stays unbound.
    """
    step = next((step for step in plan.steps if step.id == base_step(fired.step)), None)
    if step is None or step.remember is None or not isinstance(step.action, FaultAction) or step.action.towards:
        return {}
    members = [target.rpartition(":") for target in fired.targets]
    bound = {step.remember: tuple(name for _, _, name in members)}
    for side in step.action.sides:
        bound[f"{step.remember}.{side}"] = tuple(name for own, _, name in members if own == side)
    return bound
