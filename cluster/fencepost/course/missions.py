"""Follows a mission through a run: which goals are reached, and which hint fits the cluster's state.

Progress depends only on the trace, so the playground and `fencepost grade` come to the same result.
"""

from __future__ import annotations

import re
from collections import deque
from collections.abc import Iterable, Iterator, Mapping, Sequence
from dataclasses import replace
from itertools import groupby
from operator import attrgetter
from typing import Any

from fencepost.analysis.report.player import workloads_of
from fencepost.analysis.views.frames import Frame, Frames, model_for_frames
from fencepost.analysis.wording import listed
from fencepost.base.trace.events import StepFired, Traced
from fencepost.course.feedback import term_in_words, unmet_condition
from fencepost.course.mission_values import MissionValues
from fencepost.lab.quantities import seconds_text
from fencepost.scenario.errors import ScenarioError
from fencepost.scenario.language.conditions.comparisons import Value
from fencepost.scenario.language.conditions.expressions import Expression, Scope, parse_expression
from fencepost.scenario.language.keys.lesson import Mission, MissionGoal
from fencepost.scenario.language.keys.reconfiguration import Reconfiguration
from fencepost.scenario.language.planning.plan import Plan
from fencepost.scenario.language.planning.planner import step_planner
from fencepost.scenario.run.checks.watches import current_values

_PLACEHOLDER = re.compile(r"\{([^{}]+)\}")
_LINK_WORD = re.compile(r"[a-z0-9-]+")
_WAIT = "Nothing needs doing yet. Let the cluster run, and watch."
_TRANSITION_US = 1_000_000
"""No hint may apply for a moment, as during an election. Only after this time does a fault count as blocking."""

_ACTION_US = 1000
"""One action can be several steps within this time, such as the kill and the start of a restart."""


class MissionProgress:
    """The progress of one run. Raises ScenarioError if the mission has an invalid condition.

    `changes` has the `reconfigure` steps by ID. The caller adds each one before it fires.
    """

    def __init__(self, plan: Plan, mission: Mission) -> None:
        self.changes = {step.id: step.action for step in plan.steps if isinstance(step.action, Reconfiguration)}
        self._mission = mission
        self._frames = Frames(model_for_frames(workloads_of(plan.document)))
        self._values = MissionValues(plan, self._frames)
        self._scope = Scope(self._frames.cluster, {}, clients=self._frames.ledger.clients)
        self._expressions = _parsed(plan, mission, self._values)
        self._fired: deque[tuple[int, str]] = deque()
        self._baselines: list[dict[str, float]] = [{}]
        """For each reached goal and the open one: the values of its `grows` when it became the open goal."""
        self._kept = dict.fromkeys(mission.keeps, 0.0)
        self._true_since_us: int | None = None
        self._setback = ""
        self._goal_setback = ""
        self._goal_setback_us = self._foreseen_us = 0
        self._shown: dict[str, Any] = {}

    @property
    def unmet(self) -> list[MissionGoal]:
        """The goals that have not been reached."""
        return self._mission.goals[len(self._baselines) - 1 :]

    def shortfall(self) -> str:
        """Describe what keeps the open goal from being reached now."""
        goal = self.unmet[0]
        grown = {text: value for text, value in self._kept.items() if value}
        sentences = [f"{_growth_text(grown)}."] if grown else []
        false = [self._expressions[text] for text in dict.fromkeys(goal.when) if not self._holds([text])]
        for condition in false:
            value = current_values(condition, self._scope, of_only_term=True)
            sentences.append(unmet_condition(condition, current_values(condition, self._scope), value))
        for text, needed in goal.grows.items():
            if (growth := self._growth(text)) < needed:
                words = term_in_words(self._expressions[text].terms[0])
                sentences.append(f"The goal needs {words} to grow by {needed:g}, not by {growth:g}.")
        if self._true_since_us is not None and (lasted_us := self._scope.now_us - self._true_since_us) < goal.lasts:
            sentences.append(f"That must last for {seconds_text(goal.lasts)}, but lasted {seconds_text(lasted_us)}.")
        return " ".join(sentences)

    def frames(self, events: Iterable[Traced], until_us: int = 0) -> Iterator[Frame]:
        """Fold events into frames. Their key `mission` has the number of goals `reached`, and the `hint`.

        After a value of `keeps` has grown, `setback` says so until a goal is reached again. One of a goal's
        `setbacks` stays until the learner's next action. `until_us` is how far the run has been simulated.
        """
        for time_us, simultaneous in groupby(events, key=attrgetter("time_us")):
            yield from self._wait_until(time_us)
            yield from map(self._with_progress, self._frames.steps(self._noting_steps(simultaneous)))
        yield from self._wait_until(until_us)

    def _wait_until(self, time_us: int) -> Iterator[Frame]:
        """Add a frame if the open goal's `lasts` ends before a time, because the next event may come much later."""
        if self._true_since_us is None:
            return
        due_us = self._true_since_us + self.unmet[0].lasts
        if self._scope.now_us < due_us < time_us:
            yield from map(self._with_progress, self._frames.metrics.advance(due_us))
            yield self._with_progress(Frame(due_us, ""))

    def _with_progress(self, frame: Frame) -> Frame:
        self._values.on_frame(frame)
        while self._fired and self._fired[0][0] <= frame.time_us:
            self._on_step(*self._fired.popleft())
        self._scope.now_us = frame.time_us
        if self._frames.state.get("phase") != "faults" or not self.unmet:
            return frame
        self._advance()
        shown: dict[str, Any] = {"reached": len(self._baselines) - 1, "hint": self._hint() if self.unmet else None}
        if self.unmet and (setback := self._setback or self._goal_setback):
            shown["setback"] = setback
        if shown != self._shown:
            self._shown = frame.changes["mission"] = shown
        return frame

    def _noting_steps(self, events: Iterable[Traced]) -> Iterator[Traced]:
        for traced in events:
            if isinstance(traced.event, StepFired):
                self._fired.append((traced.time_us, traced.event.step))
            yield traced

    def _on_step(self, time_us: int, step: str) -> None:
        if step in self.changes:
            self._values.on_reconfigured(self.changes[step])
        if time_us > self._goal_setback_us + _ACTION_US:
            self._goal_setback = ""

    def _advance(self) -> None:
        kept = {text: self._number(text) for text in self._kept}
        grown = {text: value for text, value in kept.items() if value is not None and value > self._kept[text]}
        goal, reached = self.unmet[0], len(self._baselines) - 1
        # A value that is unknown, as `lost` is without a leader, could have grown.
        is_undecided = len(self.unmet) == 1 and None in kept.values()
        # A goal that the next one would reopen at once is not reached, or its tick would flicker.
        would_reopen = len(self.unmet) > 1 and not self._holds(self.unmet[1].requires)
        if grown:
            self._kept |= grown
            self._setback = f"{_growth_text(grown)}, so that attempt has failed. You can try again from here."
            self._open_goal(0)
        elif self._is_reached(goal) and not is_undecided and not would_reopen:
            self._setback = ""
            self._open_goal(reached + 1)
        else:
            if text := next((setback.text for setback in goal.setbacks if self._holds(setback.when)), ""):
                self._goal_setback, self._goal_setback_us = text, self._scope.now_us
            if reached and not self._holds(goal.requires):
                self._open_goal(reached - 1)

    def _open_goal(self, number: int) -> None:
        self._baselines[number:] = [{}]
        self._true_since_us = None
        if self.unmet:
            if self._holds(self.unmet[0].when):
                self._true_since_us = self._scope.now_us
            for text in self.unmet[0].grows:
                self._baselines[-1][text] = self._number(text) or 0

    def _is_reached(self, goal: MissionGoal) -> bool:
        if not self._holds(goal.when):
            self._true_since_us = None
            return False
        if self._true_since_us is None:
            self._true_since_us = self._scope.now_us
        has_lasted = self._scope.now_us - self._true_since_us >= goal.lasts
        has_grown = all(self._growth(text) >= by for text, by in goal.grows.items())
        return has_lasted and has_grown

    def _growth(self, text: str) -> float:
        """Return by how much a value has grown since its goal became the open one."""
        return (self._number(text) or 0) - self._baselines[-1].get(text, 0)

    def _hint(self) -> dict[str, Any]:
        """Return the open goal's first hint that applies. If none does, an unforeseen fault may be in the way."""
        for hint in self.unmet[0].hints:
            if self._holds(hint.when):
                self._foreseen_us = self._scope.now_us
                text = _PLACEHOLDER.sub(lambda match: listed(self._words(match[1])), hint.text)
                action = _PLACEHOLDER.sub(lambda match: self._words(match[1])[0], hint.action).split()
                if action == ["repair"]:
                    _, action = self._values.repair() or ("", [])
                return {"text": text, "action": action, "blocks": hint.blocks}
        if repair := self._values.repair():
            text = f"{repair[0]}, which may be in the way of this goal."
            blocks = self._scope.now_us - self._foreseen_us >= _TRANSITION_US
            return {"text": text, "action": repair[1], "repairs": True, "blocks": blocks}
        self._foreseen_us = self._scope.now_us
        return {"text": _WAIT, "action": []}

    def _holds(self, conditions: Sequence[str]) -> bool:
        return all(self._expressions[text].is_true(self._scope) for text in conditions)

    def _value(self, text: str) -> Value:
        return self._expressions[text].terms[0].read(self._scope)

    def _number(self, text: str) -> float | None:
        value = self._value(text)
        return value if isinstance(value, int | float) else None

    def _words(self, text: str) -> list[str]:
        value = self._value(text)
        if value is None or value == ():
            return ["none"]
        return list(value) if isinstance(value, tuple) else [str(value)]


def _growth_text(values: Mapping[str, float]) -> str:
    """Describe the values of a mission's `keeps` that have grown."""
    if lost := int(values.get("lost", 0)):
        return f"{lost:,} acknowledged {'record was' if lost == 1 else 'records were'} lost"
    return listed([f"{text} grew to {value:g}" for text, value in values.items()])


def _parsed(plan: Plan, mission: Mission, values: MissionValues) -> Mapping[str, Expression]:
    """Parse every condition and value of a mission. Raises ScenarioError."""
    vocabulary = replace(step_planner(plan.scenario, plan.cluster).vocabulary, extra_values=values.table())
    hints = [hint for goal in mission.goals for hint in goal.hints]
    counts = [*mission.keeps, *(text for goal in mission.goals for text in goal.grows)]
    shown = [text for hint in hints for text in _PLACEHOLDER.findall(f"{hint.text} {hint.action}")]
    conditions = [text for goal in mission.goals for text in (*goal.when, *goal.requires)]
    conditions += [text for goal in mission.goals for setback in goal.setbacks for text in setback.when]
    parsed, problems = {}, []
    for text in dict.fromkeys([*conditions, *(text for hint in hints for text in hint.when), *counts, *shown]):
        try:
            expression = parsed[text] = parse_expression(text, vocabulary)
        except ValueError as error:
            problems.append(str(error))
            continue
        if expression.at_end_only or expression.variables:
            problems.append(f"{text!r} has no value while the mission runs")
        elif text in (*counts, *shown) and [term.text for term in expression.terms] != [text.strip()]:
            problems.append(f"{text!r} must be one value, such as acked(p1)")
        elif text in counts and not expression.numbers:
            problems.append(f"{text!r} must be a number; .size counts names")
    if problems:
        raise ScenarioError([f"lesson/exercise/mission: {problem}" for problem in problems])
    return parsed


def layout_problems(plan: Plan) -> list[str]:
    """Return the reasons why the playground cannot open a mission's file."""
    outputs = {client.to for client in plan.clients.values() if client.is_plain_copier}
    is_input = [topic.name not in outputs for topic in plan.cluster.topics]
    has_one_topic = is_input[:1] == [True] and sum(is_input) == 1
    problems = [] if has_one_topic else ["cluster/topics: a mission has exactly one topic, then any copier's output"]
    problems += ["steps: a mission has none, because the learner's actions become its steps"] if plan.steps else []
    return problems + [
        f"{name}: names in a mission consist of lowercase letters, digits and hyphens"
        for name in (*plan.cluster.node_ids, *plan.clients)
        if not _LINK_WORD.fullmatch(name)
    ]


def unmet_goals(plan: Plan, mission: Mission, trace: Iterable[Traced]) -> list[str]:
    """Return the texts of the goals that a finished run did not reach. The first says what it lacked at the end."""
    progress = MissionProgress(plan, mission)
    has_begun = False
    for frame in progress.frames(trace):
        if phase := frame.changes.get("phase"):
            if has_begun:
                break  # the final healing would change the values
            has_begun = phase == "faults"
    texts = [goal.text for goal in progress.unmet]
    if texts and (shortfall := progress.shortfall()):
        texts[0] = f"{texts[0].removesuffix('.')}. {shortfall}"
    return texts
