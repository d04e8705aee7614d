"""Stores a learner's results and answers by lesson name, in `~/.fencepost` or FENCEPOST_HOME."""

from __future__ import annotations

import json
import os
from collections.abc import Mapping
from pathlib import Path
from typing import Any, Literal, get_args

from fencepost.lab.home import home
from fencepost.scenario.language.keys.lesson import Lesson

FILE = "learned.json"
ANSWERS_FILE = "answers.json"
"""What the learner answered. It is separate because earlier releases read and rewrite `FILE`."""

Section = Literal["lessons", "exercises", "assignments"]


def learned() -> Mapping[str, bool]:
    """Return each attempted lesson or exercise, and whether it was answered correctly."""
    return {name: is_right is True for name, is_right in _read(FILE).items()}


def saved_answers() -> dict[str, dict[str, Any]]:
    """Return each section's answers by name: the text of a choice, the parts of an exercise, or source code."""
    stored = _read(ANSWERS_FILE)
    return {name: stored[name] if isinstance(stored.get(name), dict) else {} for name in get_args(Section)}


def former_choices(name: str, lesson: Lesson) -> dict[str, str]:
    """Map the choices of earlier releases to today's wording. Browsers store a prediction as the text of its choice."""
    positions = json.loads(Path(__file__).with_name("former_choices.json").read_text(encoding="utf-8")).get(name, {})
    return {text: lesson.choices[index] for text, index in positions.items() if index < len(lesson.choices)}


def note_learned(name: str, *, is_right: bool, is_exercise: bool = False) -> None:
    """Save a result. A lesson keeps its first answer; an exercise can be retried until solved. Raises OSError."""
    if name in learned() and not (is_exercise and is_right):
        return
    _write(FILE, {**learned(), name: is_right})


def save_answer(section: Section, name: str, answer: str | Mapping[str, str]) -> None:
    """Save an answer for export, in place of an earlier one. Raises OSError."""
    _write(ANSWERS_FILE, _read(ANSWERS_FILE) | {section: saved_answers()[section] | {name: answer}})


def save_choice(name: str, choice: str, *, is_right: bool, is_bundled: bool = True) -> None:
    """Save a prediction if it is the first in its lesson. Raises OSError."""
    if name not in learned() and name not in saved_answers()["lessons"]:
        save_answer("lessons", name, choice)
    if is_bundled:
        note_learned(name, is_right=is_right)


def save_attempt(name: str, parts: Mapping[str, str], *, is_solved: bool, is_bundled: bool = True) -> None:
    """Save a graded answer to an exercise. A wrong answer does not replace a correct one. Raises OSError."""
    solved = _read(ANSWERS_FILE).get("solved")
    solved = solved if isinstance(solved, list) else []
    if is_solved or name not in solved:
        save_answer("exercises", name, parts)
    if is_solved and name not in solved:
        _write(ANSWERS_FILE, _read(ANSWERS_FILE) | {"solved": [*solved, name]})
    if is_bundled:
        note_learned(name, is_right=is_solved, is_exercise=True)


def _read(name: str) -> dict[str, Any]:
    try:
        stored = json.loads((home() / name).read_text(encoding="utf-8"))
    except (OSError, ValueError):
        return {}
    return stored if isinstance(stored, dict) else {}


def _write(name: str, content: Mapping[str, Any]) -> None:
    path = home() / name
    path.parent.mkdir(parents=True, exist_ok=True)
    written = path.with_name(f"{name}.{os.getpid()}")
    written.write_text(json.dumps(content, indent=2) + "\n", encoding="utf-8")
    written.replace(path)
