"""The job that grades the answer to an exercise."""

from __future__ import annotations

from collections.abc import Mapping
from pathlib import Path
from typing import Any

from fencepost.base.units import US_PER_SECOND
from fencepost.course import grading
from fencepost.scenario.language.keys.lesson import Exercise
from fencepost.scenario.library import known_scenarios, scenario_file
from fencepost.ui.runs.plans import planned
from fencepost.ui.runs.sources import Source, parse_source
from fencepost.ui.workers.job_table import Emit


def bundled_exercise(source: Source) -> str:
    """Return the name of the source's exercise, or "" if it is a user's file."""
    path = scenario_file(Path(source.scenario))
    return next((scenario.name for scenario in known_scenarios() if scenario.is_exercise and scenario.path == path), "")


def grade(arguments: Mapping[str, Any], emit: Emit) -> dict[str, Any]:
    """Grade the answer of the source in `query`."""
    source = parse_source(arguments.get("query"))
    plan = planned(Source(scenario=source.scenario, answer=source.answer or "{}"))  # ignore the source's other changes
    lesson = plan.scenario.lesson
    assert lesson is not None and lesson.exercise is not None, "validated when the answer was applied"
    exercise = lesson.exercise
    graded = grading.grade(
        plan.document, exercise, lambda done: emit({"progress": {"done": done, "runs": exercise.runs}})
    )
    explains = lesson.explains if graded.solved else ""
    return {
        "solved": graded.solved,
        "seed": graded.seed,
        "at_s": _time_to_show(graded, exercise, plan.scenario.duration / US_PER_SECOND),
        "runs": graded.runs,
        "explains": explains,
        "unmet": graded.unmet,
    }


def _time_to_show(graded: grading.Grade, exercise: Exercise, duration_s: float) -> float:
    """Return a time at which the first unmet check fails, or at which a fix shows its effect."""
    opening_s = duration_s if exercise.at is None else exercise.at / US_PER_SECOND
    if graded.solved and not exercise.breaks:
        return opening_s
    unmet = next((check for check in graded.result.checks if not check.is_as_expected), None)
    if unmet is None or unmet.window_s is None:
        return duration_s
    if unmet.sightings:
        return unmet.sightings[0].at_s
    start_s, end_s = unmet.window_s
    return opening_s if start_s <= opening_s <= end_s else min(end_s, duration_s)
