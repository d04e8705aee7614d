"""Finds the bundled scenarios, lessons, exercises and incidents by name, from any directory."""

from __future__ import annotations

import os
import re
from pathlib import Path

from msgspec import Struct

from fencepost.lab.selectors import near_miss
from fencepost.scenario.errors import ScenarioError

_PACKAGE = Path(__file__).resolve().parents[1]
FOLDER = _PACKAGE / "scenarios" if (_PACKAGE / "scenarios").is_dir() else _PACKAGE.parents[1] / "scenarios"
"""The build copies `scenarios/` into the package. In a checkout, it is at the repository's top level."""

LESSONS = "lessons"
EXERCISES = "exercises"
MISSIONS = "missions"
INCIDENTS = "incidents"
EXPERIMENTS = "experiments"
TUNING = "tuning"
_COURSE_ORDER = (
    (28, 29, 30, 31, 32, 33),
    (36, 37),
    (51, 34, 1, 2, 3, 4, 5, 52, 53, 54),
    (12, 13, 14, 15, 43),
    (16, 17, 38, 18, 19, 39),
    (35, 21, 20, 22),
    (6, 7, 8, 9, 10, 11, 40),
    (23, 24, 25, 41, 42),
    (26, 27),
    (44, 45, 46, 47, 48, 49, 50),
)
"""The lessons' numbers, one chapter per line. Numbers are stable, so they do not give the order."""

_INTRODUCTIONS = (51,)
"""Lessons at position 0 of their chapter. Positions are stable too, because teachers assign lessons by them."""

POSITIONS = {
    number: f"{chapter}.{index}"
    for chapter, numbers in enumerate(_COURSE_ORDER, 1)
    for index, number in enumerate(numbers, 0 if numbers[0] in _INTRODUCTIONS else 1)
}

_UNLISTED = "example"
"""The example of `fencepost test`. Its files need a program to run."""

_FILE = re.compile(r"(?:(?P<number>\d+)-)?(?P<stem>[a-z0-9-]+)\.yaml")
_POSITION = re.compile(r"\d+\.\d+|e\d+")


class KnownScenario(Struct, frozen=True):
    """A bundled scenario. `number` is the lesson number, or 0 if it is not a lesson."""

    name: str
    path: Path
    number: int = 0
    position: str = ""
    """Its short name in the course: 3.2 is lesson 2 of chapter 3, and e3 the third exercise."""

    @property
    def is_lesson(self) -> bool:
        """Whether the scenario is a lesson of `fencepost learn`."""
        return self.path.parent.name == LESSONS

    @property
    def is_exercise(self) -> bool:
        """Whether the scenario is an exercise of `fencepost learn`."""
        return self.path.parent.name == EXERCISES

    @property
    def is_mission(self) -> bool:
        """Whether the scenario is a mission of the playground."""
        return self.path.parent == FOLDER / MISSIONS

    @property
    def is_incident(self) -> bool:
        """Whether the scenario reproduces a production incident."""
        return self.path.parent.name == INCIDENTS


def known_scenarios() -> tuple[KnownScenario, ...]:
    """Return the general scenarios, then lessons in course order, exercises, missions, incidents and the rest."""
    paths = sorted([*FOLDER.glob("*.yaml"), *FOLDER.glob("*/*.yaml")], key=_natural_order)
    scenarios = [_known(path) for path in paths if path.parent.name != _UNLISTED]
    order = {FOLDER.name: 0, LESSONS: 1, EXERCISES: 2, MISSIONS: 3, INCIDENTS: 4}
    ranks = {number: rank for rank, number in enumerate(POSITIONS)}
    return tuple(
        sorted(scenarios, key=lambda scenario: (order.get(scenario.path.parent.name, 5), ranks.get(scenario.number, 0)))
    )


def _natural_order(path: Path) -> Path:
    """Sort 9-a.yaml before 10-b.yaml."""
    return path.with_name(re.sub(r"^\d+", lambda number: number[0].zfill(3), path.name))


def _known(path: Path) -> KnownScenario:
    match = _FILE.fullmatch(path.name)
    assert match is not None, f"{path}: call it NAME.yaml or NUMBER-NAME.yaml"
    plain_folders = FOLDER.name, LESSONS, EXERCISES, MISSIONS, INCIDENTS, EXPERIMENTS, TUNING
    is_named_by_folder = path.parent.name not in plain_folders
    name = f"{path.parent.name}-{match['stem']}" if is_named_by_folder else match["stem"]
    number = int(match["number"] or 0)
    if path.parent.name == LESSONS:
        return KnownScenario(name, path, number, POSITIONS.get(number, ""))
    return KnownScenario(name, path, position=f"e{number}" if path.parent.name == EXERCISES else "")


def scenario_file(given: Path) -> Path:
    """Resolve a user's argument, a path or the name of a bundled scenario, to a file.

    An existing file takes precedence over a name. Raises ScenarioError for an unknown name.
    """
    exists = os.path.exists(given)  # Path.exists raises for a name that is too long
    has_extension = given.suffix and not _POSITION.fullmatch(given.name)
    if exists or has_extension or len(given.parts) != 1:
        return given
    try:
        return known_scenario(str(given)).path
    except ScenarioError as error:
        raise ScenarioError([f"there is no such file, and {error}"]) from None


def known_scenario(name: str) -> KnownScenario:
    """Return the scenario with that name, position in the course or lesson number. Raises ScenarioError."""
    scenarios = known_scenarios()
    for scenario in scenarios:
        if name and name in (scenario.name, scenario.position, str(scenario.number or "")):
            return scenario
    if _POSITION.fullmatch(name):
        raise ScenarioError([f"the course has no lesson or exercise {name}; `fencepost learn` lists them"])
    guess = near_miss(name, (bundled.name for bundled in scenarios))
    near = f"; did you mean {guess}" if guess else "; `fencepost scenarios` lists them"
    raise ScenarioError([f"no scenario is called {name!r}{near}"])
