"""Describes an exercise to a learner: what can be changed, how to write it, and how to submit it."""

from __future__ import annotations

import shlex
from typing import Any

import yaml

from fencepost.base.fault_catalogue import BY_VERB
from fencepost.base.units import US_PER_SECOND
from fencepost.course.answers import editable_parts
from fencepost.scenario.language.document import Document, patched
from fencepost.scenario.language.keys.lesson import Exercise
from fencepost.scenario.language.solutions import protected_clients, without_solution


def commands(exercise: str, *, is_own: bool) -> tuple[str, str]:
    """Return the commands that copy an exercise and submit the edited copy.

    `exercise` is the name of a bundled exercise, or the path of a user's file. The copy never replaces an earlier
    answer without asking.
    """
    named = shlex.quote(exercise)
    copy = f"cp -i {named} my-answer.yaml" if is_own else f"fencepost new my-answer.yaml --from {named}"
    return copy, f"fencepost learn {named} --answer my-answer.yaml"


def conditions(document: Document, exercise: Exercise) -> list[str]:
    """Describe what can be changed, and what counts as solved."""
    lines = [f"You can change: {', '.join(exercise.yours)}"]
    if exercise.verbs:
        lines.append(f"Allowed in steps: {', '.join(exercise.verbs)}")
    if protected := protected_clients(document):
        lines.append(f"Steps cannot target: {', '.join(protected)}")
    if exercise.mission is not None:
        return [*lines, *(f"Goal {number}: {goal.text}" for number, goal in enumerate(exercise.mission.goals, 1))]
    if exercise.breaks:
        return [*lines, f"It must happen in at least one of {exercise.runs} runs."]
    return [*lines, f"It must hold in {exercise.runs} runs."]


def step_syntax(exercise: Exercise) -> list[str]:
    """Explain how to write steps, with an example of each allowed action. Empty if the steps are fixed."""
    if "steps" not in exercise.yours:
        return []
    examples = [
        BY_VERB[verb].example.replace("$victim", "b1") if verb in BY_VERB else "heal: all"
        for verb in exercise.verbs or ("kill", "isolate", "slow")
    ]
    return [
        "Write one step on each line. `at` is when it starts, and the optional `for` is how long it lasts:",
        f"- {{at: 3s, {_unbraced(examples[0])}, for: 5s}}",
        "A target is a broker (b1), a client, leader(TOPIC-0) or followers(TOPIC-0). Examples of actions:",
        *map(_unbraced, examples),
    ]


def _unbraced(example: str) -> str:
    return example[1:-1] if example.startswith("{") else example


def description(document: Document, exercise: Exercise, bundled: str, file: str) -> dict[str, Any]:
    """Return what the web UI shows of an exercise: the `bundled` one of that name, or else a user's `file`."""
    return {
        "task": exercise.task,
        "conditions": conditions(document, exercise),
        "syntax": step_syntax(exercise),
        "hints": exercise.hints,
        "view": exercise.view,
        "focus": exercise.focus,
        "at_s": None if exercise.at is None else exercise.at / US_PER_SECOND,
        "file": file,
        "is_mission": exercise.mission is not None,
        "commands": commands(bundled or file, is_own=not bundled),
        "parts": editable_parts(document, exercise.yours),
    }


def task_text(document: Document) -> str:
    """Return the YAML file that a learner starts from."""
    given = without_solution(document)
    text: str = yaml.safe_dump(given, sort_keys=False, allow_unicode=True, width=120, default_flow_style=None)
    return text


def solved(document: Document, exercise: Exercise) -> Document:
    """Return the exercise with its reference solution applied."""
    result: Document = patched(document, exercise.solution)
    return result
