"""`fencepost progress`: export a student's answers for the teacher."""

from __future__ import annotations

import shutil
from pathlib import Path
from typing import TYPE_CHECKING, Annotated

import typer

from fencepost.base.plain_text import shown
from fencepost.lab.errors import USAGE, LabError
from fencepost.lab.output_files import free_path, require_folder_of, write_named

if TYPE_CHECKING:
    from fencepost.course.submissions import Submission


def register(app: typer.Typer) -> None:
    app.command("progress")(progress)


def progress(
    file: Annotated[Path, typer.Argument(metavar="FILE", help="File to write, such as progress.json.")],
    name: Annotated[str, typer.Option(help="Your name, as your teacher knows it.")],
) -> None:
    """Write your answers to the lessons into a progress file for your teacher."""
    from fencepost.course.submissions import own_submission

    if not name.strip():
        raise LabError("--name is blank.", "Give your name, as your teacher knows it.", USAGE)
    submission = own_submission(name.strip())
    require_folder_of(file)  # before a copy of the earlier answers is made
    if file.exists():
        _keep_earlier_answers(file, submission)
    write_named(file, submission.model_dump_json(indent=2) + "\n")
    answers = len(submission.exercises) + len(submission.assignments)
    typer.echo(f"{file}: predictions: {len(submission.lessons)}, answers: {answers}")
    if submission.unverified:
        typer.echo(f"An earlier release did not save your answers to: {', '.join(submission.unverified)}", err=True)


def _keep_earlier_answers(file: Path, submission: Submission) -> None:
    """Reject a file with answers that this computer lacks, and copy one with answers that differ."""
    from fencepost.course.submissions import read_submission

    try:
        earlier = read_submission(file)
    except LabError:
        raise LabError(f"{file} exists and is not a progress file.", "Choose another name.", USAGE) from None
    before, now = _answers(earlier), _answers(submission)
    if missing := sorted({*before, *earlier.unverified} - {*now, *submission.unverified}):
        cause = f"{file} has answers that are not saved on this computer: {shown(', '.join(missing), 300)}."
        raise LabError(cause, "Choose another name, or delete the file.", USAGE)
    if any(now.get(name) != answer for name, answer in before.items()):
        copy = shutil.copy(file, free_path(file.with_name(f"{file.name}.bak")))
        typer.echo(f"Some answers have changed. The earlier ones are in {copy}.", err=True)


def _answers(submission: Submission) -> dict[str, object]:
    return {**submission.lessons, **submission.exercises, **submission.assignments}
