"""`fencepost grade`: grade a folder of progress files into CSV."""

from __future__ import annotations

import sys
from collections.abc import Sequence
from pathlib import Path
from typing import TYPE_CHECKING, Annotated

import typer

from fencepost.cli.learning.export import NOTHING
from fencepost.cli.runs.scenario_files import exit_with_problems, load
from fencepost.cli.show import say
from fencepost.lab.errors import USAGE, LabError
from fencepost.lab.output_files import require_folder_of, require_replaceable, write_with_receipt
from fencepost.lab.text_files import note_input

if TYPE_CHECKING:
    from fencepost.course.gradebook import Gradebook, Row
    from fencepost.course.submissions import Submission
    from fencepost.scenario import Document

_TABLE_START = '"file","student",'.encode("utf-8-sig")


def register(app: typer.Typer) -> None:
    app.command("grade")(grade)


def grade(
    directory: Annotated[
        Path, typer.Argument(metavar="DIR", exists=True, file_okay=False, help="The students' progress files.")
    ],
    files: Annotated[
        list[Path] | None, typer.Argument(metavar="FILE...", help="Your own lessons and exercises.")
    ] = None,
    *,
    only: Annotated[
        list[str] | None,
        typer.Option(
            metavar="NAME",
            help="Only this lesson, exercise, mission or assignment:NAME; repeatable. `none`: only your own files.",
        ),
    ] = None,
    output: Annotated[
        Path | None, typer.Option(metavar="FILE", dir_okay=False, help="Write the CSV here instead of printing it.")
    ] = None,
    timeout: Annotated[int, typer.Option(min=1, help="Seconds allowed for grading one answer.")] = 120,
    allow_exec: Annotated[
        bool,
        typer.Option("--allow-exec", help="Run the students' code to grade assignments. This is not a sandbox."),
    ] = False,
) -> None:
    """Grade a folder of progress files into CSV, with one row for each file. Grades in the files are ignored."""
    from fencepost.course.gradebook import Gradebook, as_csv
    from fencepost.course.homework import select_homework
    from fencepost.course.submissions import read_submission

    submitted = _submitted_files(directory, files or (), output)
    course = _course(files or ())
    assigned = [*(name for name in only or () if name != NOTHING), *(path.stem for path in files or ())]
    homework = select_homework(course, assigned) if only else None
    if output is not None:
        for path in submitted:
            note_input(path)
        require_folder_of(output)
        require_replaceable(output)
    if allow_exec:
        say("Students' code runs with your permissions. Its time and memory are limited, but this is not a sandbox.")
    rows = []
    with Gradebook(homework.documents if homework else course, timeout) as gradebook:
        for path in submitted:
            row: Row
            try:
                submission = read_submission(path)
                answers = homework.answers_in(submission) if homework else submission
                row = _row(answers, gradebook, timeout, allows_exec=allow_exec)
            except LabError as error:
                row = {"problems": f"{error.cause} {error.remedy}"}
            rows.append(row | {"file": path.relative_to(directory).as_posix()})
    if homework:
        table = as_csv([homework.row(row) for row in rows], first_columns=())
    else:
        missions = [
            name for name, document in course.items() if (document["lesson"].get("exercise") or {}).get("mission")
        ]
        table = as_csv(_with_missions_last(rows, missions))
    if output is None:
        sys.stdout.write(table)
    else:
        write_with_receipt(output, table, "utf-8-sig")  # Excel needs the mark to recognize UTF-8
    say(f"Files graded: {len(rows)}. With problems: {sum(bool(row['problems']) for row in rows)}.")


def _row(submission: Submission, gradebook: Gradebook, timeout_s: int, *, allows_exec: bool) -> Row:
    from fencepost.course.assignments.gradebook_cells import assignment_cells

    row = gradebook.row(submission)
    cells, problems = assignment_cells(submission.assignments, allows_exec=allows_exec, timeout_s=timeout_s)
    return {**row, **cells, "problems": "; ".join(filter(None, [str(row["problems"]), *problems]))}


def _with_missions_last(rows: Sequence[Row], missions: Sequence[str]) -> list[Row]:
    """Keep the table that scripts rely on: missions are not counted as exercises, and come last if any was answered."""
    columns = list(dict.fromkeys(column for row in rows for column in row if column not in missions))
    if any(row.get(name) for row in rows for name in missions):
        columns += missions
    table: list[Row] = [{column: row.get(column, "") for column in columns} for row in rows]
    for row in table:
        if isinstance(solved := row.get("exercises solved"), int):
            row["exercises solved"] = solved - sum(row.get(name) == "solved" for name in missions)
    return table


def _submitted_files(directory: Path, lessons: Sequence[Path], output: Path | None) -> list[Path]:
    """Return the files in a folder and its subfolders, except hidden ones and tables. Raises LabError (usage)."""
    own = {path.resolve() for path in lessons}
    if output is not None and output.is_file() and output.read_bytes().startswith(_TABLE_START):
        own.add(output.resolve())
    paths = [
        path
        for path in sorted(directory.rglob("*"))
        if path.is_file() and path.suffix != ".csv" and path.resolve() not in own
        if not any(part.startswith(".") for part in path.relative_to(directory).parts)
    ]
    if not paths:
        raise LabError(f"{directory} has no files.", "Students write theirs with `fencepost progress`.", USAGE)
    return paths


def _course(files: Sequence[Path]) -> dict[str, Document]:
    """Return the bundled lessons and exercises in course order, then the missions, then the teacher's own."""
    from fencepost.course.chapters import chapters
    from fencepost.scenario import ScenarioError, make_plan
    from fencepost.scenario.library import known_scenarios

    documents = {entry.name: load(entry.path) for chapter in chapters() for entry in chapter.entries}
    documents |= {scenario.name: load(scenario.path) for scenario in known_scenarios() if scenario.is_mission}
    for path in files:
        try:
            documents[path.stem] = load(path)
            if make_plan(documents[path.stem]).scenario.lesson is None:
                raise ScenarioError(["this is not a lesson or an exercise: it has no `lesson` section"])
        except ScenarioError as error:
            exit_with_problems(path, error.problems)
    return documents
