"""The job that grades the answer to an exercise."""

from __future__ import annotations

from collections.abc import Mapping
from pathlib import Path
from typing import Any

from fencepost.scenario.course.exercises import graded, is_decisive
from fencepost.scenario.course.progress import note_learned
from fencepost.scenario.library import known_scenarios, scenario_file
from fencepost.ui.job_table import IS_IN_BROWSER, PROCESSES_MAX, Emit
from fencepost.ui.plans import planned
from fencepost.ui.sources import Source, parse_source


def bundled_exercise(source: Source) -> str:
    """Return the name of the source's exercise, or "" if it is a user's file."""
    path = scenario_file(Path(source.scenario))
    return next((known.name for known in known_scenarios() if known.is_exercise and known.path == path), "")


def grade(arguments: Mapping[str, Any], emit: Emit) -> dict[str, Any]:
    """Grade the answer of the source in `query`."""
    source = parse_source(arguments["query"])
    plan = planned(Source(scenario=source.scenario, answer=source.answer or "{}"))  # ignore the source's other changes
    lesson = plan.scenario.lesson
    assert lesson is not None and lesson.exercise is not None, "applying the answer has checked this"
    exercise, decisive, done = lesson.exercise, None, 0
    for done, figures in enumerate(graded(plan.document, exercise, PROCESSES_MAX), 1):
        emit({"progress": {"done": done, "runs": exercise.runs}})
        if is_decisive(exercise, figures):
            decisive = figures.seed
    solved = (decisive is not None) == exercise.breaks
    explains = lesson.explains if solved else ""
    if not IS_IN_BROWSER and (name := bundled_exercise(source)):  # an exported site stores progress itself
        try:
            note_learned(name, is_right=solved, is_exercise=True)
        except OSError as error:
            explains += f" Your progress was not saved: {error}."
    return {"solved": solved, "seed": decisive or 1, "runs": done, "explains": explains}
