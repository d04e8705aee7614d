"""Every exercise is unsolved as written, and is solved by its own solution.

A few seeds run here; `make lessons` runs fifty (LESSON_SEEDS sets how many).
"""

from __future__ import annotations

import os
from pathlib import Path

import pytest

from fencepost.scenario import ScenarioError, check_schema, make_plan, read_document, run_in_simulation
from fencepost.scenario.course.chapters import chapters
from fencepost.scenario.course.exercises import handed_in, is_decisive, solved
from fencepost.scenario.explore.seed_statistics import figures_of
from fencepost.scenario.language.document import patched

SCENARIOS = Path(__file__).resolve().parents[3] / "scenarios"
EXERCISES = sorted((SCENARIOS / "exercises").glob("*.yaml"))
SEEDS = range(1, 1 + int(os.environ.get("LESSON_SEEDS", "1")))


def exercise_of(path):
    document = read_document(path.read_text())
    return document, check_schema(document).lesson.exercise


@pytest.mark.parametrize("path", EXERCISES, ids=lambda path: path.stem)
def test_exercise_is_unsolved_as_written(path):
    document, exercise = exercise_of(path)
    assert is_decisive(exercise, figures_of(document, None, (), 1)) is not exercise.breaks


@pytest.mark.parametrize("seed", SEEDS)
@pytest.mark.parametrize("path", EXERCISES, ids=lambda path: path.stem)
def test_solution_passes_and_changes_only_allowed_parts(path, seed):
    document, exercise = exercise_of(path)
    answer = handed_in(document, exercise, solved(document, exercise))
    result = run_in_simulation(make_plan(answer), seed, "").result
    assert result.verdict == "as-expected", [check for check in result.checks if not check.is_as_expected]


def test_every_chapter_has_an_exercise():
    assert all([entry.is_exercise for entry in chapter.entries].count(True) == 1 for chapter in chapters())


def test_an_answer_copied_from_an_earlier_release_is_graded_by_the_current_checks():
    document, exercise = exercise_of(EXERCISES[6])
    older = patched(document, {"steps": {"end": {"note": "Other words"}}, "expect": {"producer-recovers": None}})
    assert handed_in(document, exercise, older) == document


def test_answer_that_changes_fixed_parts_is_rejected():
    document, exercise = exercise_of(EXERCISES[2])
    other = read_document(EXERCISES[2].read_text().replace("kill: leader(orders-0)", "stop: leader(orders-0)"))
    with pytest.raises(
        ScenarioError, match="steps: this part of the exercise is fixed; you can change: clients/p1/acks"
    ):
        handed_in(document, exercise, other)
    document, exercise = exercise_of(EXERCISES[1])
    with pytest.raises(ScenarioError, match="steps/gone: wipe is not allowed here"):
        handed_in(document, exercise, {**document, "steps": [{"id": "gone", "at": "2s", "wipe": "brokers"}]})
