"""Shows an exercise in the terminal and grades a learner's file. The exit code is 1 if it is not solved yet."""

from __future__ import annotations

import os
import sys
from pathlib import Path
from typing import TYPE_CHECKING

import typer

from fencepost.cli.scenarios.lesson_pages import figures, wrapped
from fencepost.cli.scenarios.saved_runs import SavedRuns
from fencepost.cli.scenarios.scenario_files import exit_with_problems, load

if TYPE_CHECKING:
    from fencepost.analysis.report import RunResult
    from fencepost.scenario import Document, Lesson
    from fencepost.scenario.language.lesson_schema import Exercise
    from fencepost.scenario.library import KnownScenario


def task(known: KnownScenario, exercise: Exercise) -> list[str]:
    """Return the page that describes the exercise."""
    from fencepost.scenario.course.exercises import commands, conditions

    typed = commands(known.name if known.is_exercise else str(known.path), is_own=not known.is_exercise)
    return [
        f"Exercise: {known.name}",
        "",
        *wrapped(exercise.task),
        "",
        *(line for text in conditions(exercise) for line in wrapped(text, hanging="  ")),
        "",
        *(f"  {command}" for command in typed),
        "",
        *wrapped("`fencepost run my-answer.yaml` shows a single run."),
    ]


def grade(known: KnownScenario, document: Document, lesson: Lesson, answer: Path, report: Path | None) -> int:
    """Run an answer, print the grade, and return the exit code. Without `report` no run is kept."""
    from fencepost.scenario import ScenarioError
    from fencepost.scenario.course.exercises import graded, handed_in, is_decisive
    from fencepost.scenario.explore.process_pool import end_in_order_on_sigterm

    exercise = lesson.exercise
    assert exercise is not None
    try:
        merged = handed_in(document, exercise, load(answer))
    except ScenarioError as error:
        exit_with_problems(answer, error.problems)
    end_in_order_on_sigterm()
    decisive = None
    for number, one in enumerate(graded(merged, exercise, os.cpu_count() or 1), 1):
        if sys.stderr.isatty():
            sys.stderr.write(f"\r{number} of {exercise.runs} runs")
        if is_decisive(exercise, one):
            decisive = one.seed
    if sys.stderr.isatty():
        sys.stderr.write("\r\033[K")
    is_solved = (decisive is not None) == exercise.breaks
    if is_solved:
        print(f"✔ Solved: {'you broke it' if exercise.breaks else 'every run passed'}.")
    elif exercise.breaks:
        print(f"✖ Not yet: it did not happen in any of {exercise.runs} runs.")
    else:
        print("✖ Not yet: this run did not meet the goal.")
    if decisive is not None or not is_solved:
        print("\n".join(_one_run(merged, 1 if decisive is None else decisive, report)))
    if is_solved:
        print("\n".join(["", *wrapped(lesson.explains)]))
    _save_progress(known, is_solved=is_solved)
    return 0 if is_solved else 1


def _one_run(document: Document, seed: int, report: Path | None) -> list[str]:
    """Repeat the deciding run, and return its summary and the path of its report."""
    from fencepost.cli.scenarios.single_run import run_and_save
    from fencepost.scenario import make_plan

    plan = make_plan(document)
    directory = None if report == Path("runs") else report
    kept = None if report is None else SavedRuns.of(directory, plan, seed, has_variants=False)
    done = run_and_save("sim", plan, seed, "", kept)
    lines = [*wrapped(figures(done.result), "  "), *_unmet_goals(done.result)]
    if kept is not None:
        lines.append(f"Report: {kept.write()}")
    return lines


def _unmet_goals(result: RunResult) -> list[str]:
    """List the failed checks and the steps that did not fire."""
    unmet = [check.id.replace("-", " ") for check in result.checks if not check.is_as_expected]
    lines = [line for name in unmet for line in wrapped(f"✖ {name}", "  ", "    ")]
    return lines + [line for step in result.unfired for line in wrapped(f"○ {step}", "  ", "    ")]


def _save_progress(known: KnownScenario, *, is_solved: bool) -> None:
    from fencepost.scenario.course.progress import note_learned

    if not known.is_exercise:
        return
    try:
        note_learned(known.name, is_right=is_solved, is_exercise=True)
    except OSError as error:
        typer.echo(f"Could not save your progress: {error.strerror}: {error.filename}.", err=True)
