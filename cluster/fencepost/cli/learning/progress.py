"""`fencepost progress`: export a student's answers for the teacher."""

from __future__ import annotations

from pathlib import Path
from typing import Annotated

import typer

from fencepost.lab.errors import USAGE, LabError


def register(app: typer.Typer) -> None:
    app.command("progress")(progress)


def progress(
    file: Annotated[Path, typer.Argument(metavar="FILE", help="File to write, such as progress.json.")],
    name: Annotated[str, typer.Option(help="Your name, as your teacher knows it.")],
) -> None:
    """Write your answers to the lessons into a progress file for your teacher."""
    from fencepost.course.submissions import own_submission, read_submission

    submission = own_submission(name)
    if file.exists():
        try:
            read_submission(file)
        except LabError:
            raise LabError(f"{file} exists and is not a progress file.", "Choose another name.", USAGE) from None
    try:
        file.write_text(submission.model_dump_json(indent=2) + "\n", encoding="utf-8")
    except OSError as error:
        raise LabError(f"{file} cannot be written: {error.strerror}.", "Choose another place.", USAGE) from None
    answers = len(submission.exercises) + len(submission.assignments)
    typer.echo(f"{file}: predictions: {len(submission.lessons)}, answers: {answers}")
    if submission.unverified:
        typer.echo(f"An earlier release did not save your answers to: {', '.join(submission.unverified)}", err=True)
