"""Shows an exercise in the terminal and grades a learner's file. The exit code is 1 if it is not solved yet."""

from __future__ import annotations

import shlex
from pathlib import Path
from typing import TYPE_CHECKING

import typer

from fencepost.cli.learning.lesson_pages import figures, wrapped
from fencepost.cli.runs.progress_bar import clear_progress, show_status
from fencepost.cli.runs.saved_runs import SavedRuns
from fencepost.cli.runs.scenario_files import exit_with_problems, load
from fencepost.lab.errors import LabError

if TYPE_CHECKING:
    from fencepost.course.grading import Grade
    from fencepost.scenario import Document, Lesson
    from fencepost.scenario.language.keys.lesson import Exercise
    from fencepost.scenario.library import KnownScenario


def task(scenario: KnownScenario, exercise: Exercise, hints: int = 0) -> list[str]:
    """Return the page that describes the exercise, with its first `hints` hints."""
    from fencepost.course.exercises import commands, conditions, step_syntax

    rules = [*conditions(load(scenario.path), exercise), *step_syntax(exercise)]
    return [
        f"Exercise: {scenario.name}",
        "",
        *wrapped(exercise.task),
        "",
        *(line for text in rules for line in wrapped(text, hanging="  ")),
        "",
        *(f"  {command}" for command in commands(_argument(scenario), is_own=not _is_bundled(scenario))),
        "",
        *wrapped("`fencepost run my-answer.yaml` shows a single run."),
        *_hints(scenario, exercise, hints),
    ]


def grade(
    scenario: KnownScenario, document: Document, lesson: Lesson, answer: Path, report: Path | None, *, hints: int = 0
) -> int:
    """Run an answer, print the grade, and return the exit code. Without `report` no run is kept."""
    from fencepost.analysis.verdicts import FAIL, PASS
    from fencepost.course import grading
    from fencepost.course.answers import editable_parts, handed_in
    from fencepost.scenario import ScenarioError

    exercise = lesson.exercise
    assert exercise is not None
    try:
        merged = handed_in(document, exercise, load(answer))
        graded = grading.grade(merged, exercise, lambda done: show_status(f"{done} of {exercise.runs} runs"))
    except ScenarioError as error:
        exit_with_problems(answer, error.problems)
    clear_progress()
    has_deciding_run = exercise.breaks or not graded.solved
    summary = _summary(merged, exercise, graded, report) if has_deciding_run else []  # first, as it may reject `report`
    if graded.solved:
        print(f"✔ Solved: {'you broke it' if exercise.breaks else 'every run passed'}.")
    elif exercise.breaks:
        print(f"✖ Not yet: it did not happen in any of {exercise.runs} runs.")
    else:
        print("✖ Not yet: this run did not meet the goal.")
    _save_progress(scenario, editable_parts(merged, exercise.yours), is_solved=graded.solved)
    if summary:
        print("\n".join(summary))
    for line in ["", *wrapped(lesson.explains)] if graded.solved else _hints(scenario, exercise, hints):
        print(line)
    verdict = PASS if graded.solved else FAIL
    print(verdict.closing_line(f"the exercise is {'solved' if graded.solved else 'not solved yet'}."))
    return verdict.exit_code


def _argument(scenario: KnownScenario) -> str:
    return scenario.name if _is_bundled(scenario) else str(scenario.path)


def _is_bundled(scenario: KnownScenario) -> bool:
    return scenario.is_exercise or scenario.is_mission


def _hints(scenario: KnownScenario, exercise: Exercise, count: int) -> list[str]:
    lines = [
        line for n, text in enumerate(exercise.hints[:count], 1) for line in wrapped(f"Hint {n}: {text}", "", "  ")
    ]
    if count < len(exercise.hints):
        lines.append(f"For a hint: fencepost learn {shlex.quote(_argument(scenario))} --hint {count + 1}")
    return ["", *lines] if lines else []


def _summary(document: Document, exercise: Exercise, graded: Grade, report: Path | None) -> list[str]:
    """Describe the deciding run. To write its report, repeat it with its messages recorded."""
    from fencepost.cli.runs.single_run import run_and_save
    from fencepost.course.reasons import reason
    from fencepost.scenario import make_plan

    plan = make_plan(document)
    lines = wrapped(figures(graded.result), "  ")
    lines += [line for goal in graded.unmet for line in wrapped(f"✖ {goal}", "  ", "    ")]
    if text := reason(graded, exercise, plan):
        lines += wrapped(text, "  ")
    if report is not None:
        kept = SavedRuns.of(None if report == Path("runs") else report, plan, graded.seed, has_variants=False)
        with kept.replacing_earlier():
            run_and_save("sim", plan, graded.seed, "", kept)
        lines.append(f"Report: {kept.write()}")
    return lines


def _save_progress(scenario: KnownScenario, parts: dict[str, str], *, is_solved: bool) -> None:
    from fencepost.course.progress import save_answer

    try:
        save_answer("exercises", scenario.name, parts, is_solved=is_solved, is_bundled=_is_bundled(scenario))
    except LabError as error:
        typer.echo(f"Could not save your progress: {error}", err=True)
