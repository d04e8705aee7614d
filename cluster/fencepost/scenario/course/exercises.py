"""Grades exercises: merges the editable parts of a learner's file into the exercise and runs it with many seeds."""

from __future__ import annotations

import shlex
from collections.abc import Iterator
from copy import deepcopy
from typing import Any

import yaml

from fencepost.base.fault_catalogue import BY_VERB
from fencepost.scenario.errors import ScenarioError
from fencepost.scenario.explore.seed_statistics import SeedFigures, run_seeds
from fencepost.scenario.language.document import Document, patched
from fencepost.scenario.language.lesson_schema import Exercise
from fencepost.scenario.language.planner import make_plan
from fencepost.scenario.language.solutions import without_solution

_GRADED = ("duration", "only", "cluster", "clients", "steps", "expect")


def commands(exercise: str, *, is_own: bool) -> tuple[str, str]:
    """Return the commands that copy an exercise and submit the edited copy.

    `exercise` is the name of a bundled exercise, or the path of a user's file.
    """
    named = shlex.quote(exercise)
    copy = f"cp {named} my-answer.yaml" if is_own else f"fencepost new my-answer.yaml --from {named}"
    return copy, f"fencepost learn {named} --answer my-answer.yaml"


def conditions(exercise: Exercise) -> list[str]:
    """Describe what can be changed, and what counts as solved."""
    allowed = [f"Allowed in steps: {', '.join(exercise.verbs)}"] if exercise.verbs else []
    runs = (
        f"It must happen in at least one of {exercise.runs} runs."
        if exercise.breaks
        else f"It must hold in {exercise.runs} runs."
    )
    return [f"You can change: {', '.join(exercise.yours)}", *allowed, runs]


def task_text(document: Document) -> str:
    """Return the YAML file that a learner starts from."""
    given = without_solution(document)
    text: str = yaml.safe_dump(given, sort_keys=False, allow_unicode=True, width=120, default_flow_style=None)
    return text


def handed_in(document: Document, exercise: Exercise, answer: Document) -> Document:
    """Return the exercise with the learner's parts merged in. Raises ScenarioError if fixed parts were changed."""
    merged = deepcopy(document)
    for path in exercise.yours:
        _put(merged, path.split("/"), answer)
    problems = [
        f"{key}: this part of the exercise is fixed; you can change: {', '.join(exercise.yours)}"
        for key in _GRADED
        if _is_changed(key, merged.get(key), answer.get(key))
    ]
    for step in merged["steps"] if isinstance(merged.get("steps"), list) else ():
        problems += [
            f"steps/{step.get('id')}: {verb} is not allowed here; allowed: {', '.join(exercise.verbs)}"
            for verb in (*BY_VERB, "heal")
            if exercise.verbs and isinstance(step, dict) and verb in step and verb not in exercise.verbs
        ]
    if problems:
        raise ScenarioError(problems)
    make_plan(merged)
    return merged


def _is_changed(key: str, original: Any, answer: Any) -> bool:
    """Compare one section. A copy made with an earlier release may have other notes and lack newer checks."""
    if not (isinstance(original, list) and isinstance(answer, list)):
        return bool(original != answer)
    if key == "expect":  # grading always uses the exercise's own checks
        return answer != original[: max(1, len(answer))]
    ours, theirs = (
        [item | {"note": ""} if isinstance(item, dict) else item for item in one] for one in (original, answer)
    )
    return ours != theirs


def solved(document: Document, exercise: Exercise) -> Document:
    """Return the exercise with its reference solution applied."""
    result: Document = patched(document, exercise.solution)
    return result


def graded(document: Document, exercise: Exercise, jobs: int) -> Iterator[SeedFigures]:
    """Yield the results of the grading runs, up to the first for which `is_decisive` is true."""
    for figures in run_seeds(document, [None], (), range(1, exercise.runs + 1), jobs):
        yield figures
        if is_decisive(exercise, figures):
            return


def is_decisive(exercise: Exercise, figures: SeedFigures) -> bool:
    """Return whether a run decides the grade: it breaks the cluster, whether or not that was the task."""
    return (figures.verdict == "as-expected") == exercise.breaks


def _put(document: Any, keys: list[str], answer: Any) -> None:
    """Copy the value at a path from `answer` into the document, or remove it if `answer` does not have it."""
    for key in keys[:-1]:
        document = document.setdefault(key, {})
        answer = answer.get(key) if isinstance(answer, dict) else None
    if isinstance(answer, dict) and keys[-1] in answer:
        document[keys[-1]] = deepcopy(answer[keys[-1]])
    else:
        document.pop(keys[-1], None)
