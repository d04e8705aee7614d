"""The store of a learner's progress, which the web UI and the commands share.

It is in `~/.fencepost` or FENCEPOST_HOME. `learned.json` has the results, and `answers.json` the answers behind them.
Deleting `learned.json` resets both. Every function raises LabError if the store is damaged or cannot be written, and
then leaves it as it is.
"""

from __future__ import annotations

import json
import time
from collections.abc import Collection, Iterator, Mapping
from contextlib import contextmanager
from pathlib import Path
from typing import Any, Literal

from pydantic import BaseModel, TypeAdapter, ValidationError

from fencepost.lab.errors import LabError
from fencepost.lab.home import home
from fencepost.lab.private_files import write_privately
from fencepost.lab.text_files import read_text
from fencepost.scenario.language.keys.lesson import Lesson
from fencepost.scenario.library import known_scenarios

RESULTS_FILE = "learned.json"
ANSWERS_FILE = "answers.json"
_LOCK_FILE = "answers.lock"

Section = Literal["exercises", "assignments", "drafts"]
"""The answers that a learner can replace."""


class Progress(BaseModel):
    """Results and answers by name. `course/progress.js` keeps the same sections for an exported site."""

    version: Literal[1, 2] = 2
    """Version 2 is always written with `RESULTS_FILE`. Version 1 was written with it only for bundled lessons."""

    results: dict[str, bool] = {}
    """Whether each attempted lesson or exercise of the bundled course was answered correctly."""

    lessons: dict[str, str] = {}
    """The text of the first prediction."""

    unfinished: list[str] = []
    """The lessons that have a prediction, and whose last step was not reached. Up to 0.14.0, a prediction ended one."""

    exercises: dict[str, dict[str, str]] = {}
    """The text of each editable part."""

    assignments: dict[str, str] = {}
    """The source code to hand in."""

    drafts: dict[str, str] = {}
    """The text in each editor, by the name of an assignment, or by `exercise NAME`. That of an exercise is JSON."""

    solved: list[str] = []
    """The exercises whose answer is correct."""

    passed: list[str] = []
    """The assignments whose answer is correct."""

    times_ms: dict[str, int] = {}
    """When each answer was given, by `section/name`. A save can arrive late, because the page repeats a failed one."""


def load_progress() -> Progress:
    """Return everything that is stored."""
    results = _read(RESULTS_FILE, dict[str, bool])
    answers = _read(ANSWERS_FILE, dict[str, Any]) or {}
    if results is None and answers.get("version") == Progress().version:
        return Progress()
    try:
        progress = Progress.model_validate({"version": 1, **answers, "results": results or {}})
    except ValidationError as error:
        raise _damaged(ANSWERS_FILE, error) from None
    if progress.version == 1:
        _upgrade(progress)
    return progress


def learned() -> Mapping[str, bool]:
    """Return each finished lesson and attempted exercise, and whether it was answered correctly."""
    progress = load_progress()
    return {name: is_right for name, is_right in progress.results.items() if name not in progress.unfinished}


def former_choices(name: str, lesson: Lesson) -> dict[str, str]:
    """Map the choices of earlier releases to today's wording. A prediction is stored as the text of its choice."""
    positions = json.loads(Path(__file__).with_name("former_choices.json").read_text(encoding="utf-8")).get(name, {})
    return {text: lesson.choices[index] for text, index in positions.items() if index < len(lesson.choices)}


def save_choice(name: str, choice: str, *, is_right: bool, is_bundled: bool = True, is_finished: bool = True) -> bool:
    """Save a prediction if it is the first in its lesson. Return False if another one is stored.

    `is_finished` tells whether the learner has reached the last step. A finished lesson stays so.
    """
    with _editing() as progress:
        is_new = name not in progress.lessons and name not in progress.results
        if is_finished and name in progress.unfinished:
            progress.unfinished.remove(name)
        elif is_new and not is_finished:
            progress.unfinished.append(name)
        if name in progress.lessons:
            return progress.lessons[name] == choice
        # Early releases saved only the result. A choice with another result cannot have been the first.
        if progress.results.get(name, is_right) == is_right:
            progress.lessons[name] = choice
        if is_bundled:
            progress.results.setdefault(name, is_right)
        return True


def save_draft(name: str, text: str, *, time_ms: int, replaces: Collection[int]) -> bool:
    """Save a draft, unless the stored one has a version that it is not based on. Return whether it is saved.

    A draft's version is its time. `replaces` can have several, because a page may not know which of its saves arrived.
    """
    with _editing() as progress:
        key = f"drafts/{name}"
        if name in progress.drafts and progress.times_ms.get(key, 0) not in replaces:
            return progress.drafts[name] == text
        progress.drafts[name], progress.times_ms[key] = text, time_ms
        return True


def save_answer(
    section: Section,
    name: str,
    answer: str | dict[str, str],
    *,
    is_solved: bool = False,
    is_bundled: bool = True,
    time_ms: int | None = None,
) -> None:
    """Save an answer that was given at `time_ms`, or now. The latest correct answer is kept, or else the latest one."""
    with _editing() as progress:
        answers, key = getattr(progress, section), f"{section}/{name}"
        solved = {"exercises": progress.solved, "assignments": progress.passed}.get(section, [])
        saved_ms = progress.times_ms.get(key, 0)
        if time_ms is None:
            time_ms = max(time.time_ns() // 1_000_000, saved_ms + 1)
        if name in answers and (is_solved, time_ms) <= (name in solved, saved_ms):
            return
        answers[name], progress.times_ms[key] = answer, time_ms
        if is_solved and name not in solved:
            solved.append(name)
        if section == "exercises" and is_bundled:
            progress.results[name] = is_solved or progress.results.get(name, False)


@contextmanager
def _editing() -> Iterator[Progress]:
    """Yield the progress and then save it. Servers and commands take turns, so that none undoes another's save."""
    from filelock import FileLock  # noqa: PLC0415 - the browser never saves, and lacks the library

    try:
        home().mkdir(parents=True, exist_ok=True)
        with FileLock(home() / _LOCK_FILE):
            progress = load_progress()
            yield progress
            # In this order, an interrupted save cannot bring back the answers from before a reset.
            _write(ANSWERS_FILE, progress.model_dump(exclude={"results"}))
            _write(RESULTS_FILE, progress.results)
    except OSError as error:
        cause = f"{error.filename or home()} cannot be written: {error.strerror}."
        raise LabError(cause, "Correct that, or set FENCEPOST_HOME to another folder.") from error


def _upgrade(progress: Progress) -> None:
    """Drop the answers that a reset left behind in version 1: those to bundled lessons that have no result."""
    bundled = {
        scenario.name
        for scenario in known_scenarios()
        if scenario.number or scenario.is_exercise or scenario.is_mission
    }
    reset = bundled - progress.results.keys()
    progress.lessons = {name: choice for name, choice in progress.lessons.items() if name not in reset}
    progress.exercises = {name: parts for name, parts in progress.exercises.items() if name not in reset}
    progress.solved = [name for name in progress.solved if name not in reset]
    progress.version = 2


def _read(name: str, shape: type[dict[str, Any]]) -> dict[str, Any] | None:
    """Return a file's content, or None if it is missing or empty."""
    path = home() / name
    text = read_text(path) if path.exists() else ""
    try:
        return TypeAdapter(shape).validate_json(text) if text.strip() else None
    except ValidationError as error:
        raise _damaged(name, error) from None


def _damaged(name: str, error: ValidationError) -> LabError:
    return LabError(f"{home() / name} is damaged: {first_problem(error)}.", "Correct the file, or move it away.")


def first_problem(error: ValidationError) -> str:
    """Describe the first thing that is wrong with a file of progress."""
    problem = error.errors()[0]
    return f"{'/'.join(map(str, problem['loc']))}: {problem['msg']}".removeprefix(": ")


def _write(name: str, content: Mapping[str, Any]) -> None:
    write_privately(home() / name, json.dumps(content, indent=2) + "\n")
