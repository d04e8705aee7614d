"""`fencepost export`: the course as a static site."""

from __future__ import annotations

from collections.abc import Sequence
from pathlib import Path
from typing import TYPE_CHECKING, Annotated

import typer

from fencepost.cli.runs.scenario_files import exit_with_problems, load
from fencepost.cli.show import say
from fencepost.lab.errors import USAGE, LabError
from fencepost.lab.selectors import did_you_mean

if TYPE_CHECKING:
    from fencepost.scenario.library import KnownScenario

NOTHING = "none"


def register(app: typer.Typer) -> None:
    app.command("export")(export)


def export(
    directory: Annotated[Path, typer.Argument(metavar="DIR", help="Output directory; the start page is index.html.")],
    files: Annotated[
        list[Path] | None, typer.Argument(metavar="FILE...", help="Scenarios of your own, after the lessons.")
    ] = None,
    *,
    only: Annotated[
        list[str] | None,
        typer.Option(help="Only this lesson or exercise, by name; repeatable. `none`: only your own files."),
    ] = None,
    solutions: Annotated[
        bool, typer.Option("--solutions", help="Put the solutions of exercises into the teacher's notes.")
    ] = False,
    notes: Annotated[
        Path | None, typer.Option(metavar="FILE", help="Write the teacher's notes here instead of DIR-notes.html.")
    ] = None,
    playground: Annotated[
        bool,
        typer.Option("--playground", help="Add the simulator, which runs in the browser. Needs npm and pip."),
    ] = False,
    jobs: Annotated[int | None, typer.Option(help="Number of parallel runs. Default: one per core.", min=1)] = None,
) -> None:
    """Write the lessons and exercises as a site that works from any web host, or from a folder."""
    from fencepost.course.notes import prepare_notes
    from fencepost.lab.text_files import read_text
    from fencepost.runtime.worker_processes import usable_cores
    from fencepost.scenario import ScenarioError, make_all_plans, read_document
    from fencepost.ui.course.site import CourseLesson, write_course
    from fencepost.ui.runs.plans import require_contained

    lessons = [CourseLesson(lesson.path, lesson.name, lesson.number) for lesson in _chosen(only or ())]
    for path in files or ():
        try:
            load(path)  # which reports an unreadable file
            for plan in make_all_plans(read_document(read_text(path))):  # the site gets the file as it is written
                require_contained(plan)
        except ScenarioError as error:
            exit_with_problems(path, error.problems)
        lessons.append(CourseLesson(path, path.stem, is_own=True))
    if not lessons:
        raise LabError("There is nothing to write.", "Name a file of your own, or leave --only none out.", USAGE)
    notes = prepare_notes(directory, notes, files or ())
    try:
        size = write_course(
            directory,
            lessons,
            jobs or usable_cores(),
            lambda name: say(f"recorded {name}"),
            solutions=solutions,
            notes=notes,
            playground=playground,
        )
    except OSError as error:
        error.filename = error.filename or str(directory)  # only opening a file names it, and writing does not
        raise
    say(f"The teacher's notes, with the answers: {notes}")
    typer.echo(f"{directory / 'index.html'}: {len(lessons)} lessons and exercises, {size / 1e6:.1f} MB")


def _chosen(only: Sequence[str]) -> list[KnownScenario]:
    """Return the lessons and exercises that were named, or all. Raises LabError (usage)."""
    from fencepost.scenario.library import known_scenarios

    course = [scenario for scenario in known_scenarios() if scenario.is_lesson or scenario.is_exercise]
    names = [lesson.name for lesson in course]
    for name in only:
        if name not in (*names, NOTHING):
            raise LabError(
                f"There is no lesson {name!r}{did_you_mean(name, names)}", "`fencepost learn` lists them.", USAGE
            )
    return [lesson for lesson in course if not only or lesson.name in only]
