"""The progress file that a student submits. It has answers and no results, because a teacher grades it again."""

from __future__ import annotations

import json
from pathlib import Path
from typing import Literal

from pydantic import BaseModel, ValidationError

from fencepost.course.progress import first_problem, load_progress
from fencepost.lab.errors import USAGE, LabError
from fencepost.lab.text_files import read_text

_BYTES_MAX = 2 << 20


class Submission(BaseModel):
    """One student's answers, by name. `course/progress.js` writes the same format."""

    format: Literal["fencepost-progress"]
    version: Literal[1] = 1
    student: str = ""
    lessons: dict[str, str] = {}
    """The text of the first prediction."""

    exercises: dict[str, dict[str, str]] = {}
    """The text of each editable part."""

    assignments: dict[str, str] = {}
    """Source code."""

    unverified: list[str] = []
    """What was attempted with a release that did not store answers."""


def own_submission(student: str) -> Submission:
    """Return the answers that are stored on this machine. Raises LabError if they are damaged."""
    progress = load_progress()
    return Submission(
        format="fencepost-progress",
        student=student,
        lessons=progress.lessons,
        exercises=progress.exercises,
        assignments=progress.assignments,
        unverified=[name for name in progress.results if name not in progress.lessons | progress.exercises],
    )


def read_submission(path: Path) -> Submission:
    """Read a progress file, or the `learned.json` of an earlier release. Raises LabError (usage)."""
    remedy = "Export it again, with `fencepost progress` or from the course's home page."
    try:
        content = json.loads(read_text(path, bytes_max=_BYTES_MAX))
    except (ValueError, RecursionError) as error:
        raise LabError(f"This is not a progress file: {error}.", remedy, USAGE) from None
    if content and isinstance(content, dict) and all(isinstance(value, bool) for value in content.values()):
        return Submission(format="fencepost-progress", unverified=list(content))
    try:
        return Submission.model_validate(content)
    except ValidationError as error:
        cause = f"This is not a progress file of this release: {first_problem(error)}."
        raise LabError(cause, remedy, USAGE) from None
