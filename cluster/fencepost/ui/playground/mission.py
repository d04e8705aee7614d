"""A mission in the playground: its cluster, the texts that the page shows, and the answer that a solved run gives."""

from __future__ import annotations

from collections.abc import Mapping
from functools import cache
from pathlib import Path
from typing import Any

from fencepost.course.answers import editable_parts, step_problems
from fencepost.course.grading import simulation_problems
from fencepost.course.missions import MissionProgress, layout_problems
from fencepost.lab.errors import USAGE, LabError
from fencepost.lab.text_files import read_text
from fencepost.scenario import Document, ScenarioError, make_plan, read_document
from fencepost.scenario.library import known_scenarios, scenario_file
from fencepost.ui.playground.experiment import ACTION_GAP_US, Experiment
from fencepost.ui.playground.stage import ExperimentSetup, Stage


@cache
def bundled_missions() -> list[dict[str, str]]:
    """Return the name and title of each bundled mission, in order."""
    return [
        {"name": scenario.name, "title": read_document(read_text(scenario.path))["lesson"]["title"]}
        for scenario in known_scenarios()
        if scenario.is_mission
    ]


class MissionStage(Stage):
    """The cluster of a mission, by name or file. Nothing can be added to it. Raises ScenarioError and LabError."""

    def __init__(self, source: str) -> None:
        self.source = source
        self._document = read_document(read_text(scenario_file(Path(source))))
        self._plan = plan = make_plan(self._document)
        lesson = plan.scenario.lesson
        if lesson is None or lesson.exercise is None or lesson.exercise.mission is None:
            raise LabError(f"{source} is not a mission.", "A mission has the key lesson/exercise/mission.", USAGE)
        if problems := simulation_problems(plan) or layout_problems(plan):
            raise ScenarioError(problems)
        self._lesson, self._exercise, self._mission = lesson, lesson.exercise, lesson.exercise.mission
        topic = plan.cluster.topics[0]
        self.topic, self.replication_factor = topic.name, topic.replication_factor
        self.names = {
            "brokers": [broker.name for broker in plan.cluster.brokers],
            "producers": [name for name, client in plan.clients.items() if client.produce],
            "consumers": [name for name, client in plan.clients.items() if client.consume],
            "auditors": [],
        }
        self.controllers = [name for name in plan.cluster.node_ids if name not in self.names["brokers"]]
        counts = {part: len(names) for part, names in self.names.items()} | {"partitions": topic.partitions}
        self.sizes = {part: (count, count) for part, count in counts.items()}
        del counts["auditors"]
        self.setup = ExperimentSetup(plan.scenario.seed, **counts)

    def document(self, counts: Mapping[str, int]) -> Document:
        """Return the scenario without its lesson."""
        return {key: value for key, value in self._document.items() if key not in ("lesson", "variants")}

    def progress(self) -> MissionProgress:
        """Return the progress of a new run."""
        return MissionProgress(self._plan, self._mission)

    def check(self, experiment: Experiment) -> None:
        """Raise ScenarioError if the exercise forbids one of the actions."""
        steps = [{"id": step.id, **step.keys} for step in experiment.steps]
        if problems := list(step_problems(self._document, self._exercise, steps)):
            raise ScenarioError(problems)

    def description(self) -> dict[str, Any]:
        """Return what the page shows of the mission."""
        return {
            "title": self._lesson.title or self._plan.scenario.name,
            "task": self._exercise.task,
            "terms": self._lesson.terms,
            "goals": [goal.text for goal in self._mission.goals],
            **self._mission.model_dump(include={"picture", "controls", "why"}),
            "all": bundled_missions(),
        }

    def answer(self, experiment: Experiment, time_us: int) -> dict[str, str]:
        """Return the parts of the answer that repeats a run up to a time."""
        return editable_parts(experiment.until(time_us).document(time_us + ACTION_GAP_US), self._exercise.yours)
