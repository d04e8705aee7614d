"""Reads a learner's answer, and merges its editable parts into the exercise.

An answer is an edited copy of the exercise, or its *parts*: the text of each editable path, as the web UI and progress
files have it. Settings can be written in YAML, or as `name=value` like in the lessons.
"""

from __future__ import annotations

import json
import re
from collections.abc import Iterator, Mapping, Sequence
from copy import deepcopy
from typing import Any

import yaml

from fencepost.scenario.errors import ScenarioError
from fencepost.scenario.language.default_ids import with_default_ids
from fencepost.scenario.language.document import Document, read_value
from fencepost.scenario.language.keys.lesson import Exercise
from fencepost.scenario.language.keys.scenario import check_schema
from fencepost.scenario.language.keys.steps import ACTIONS
from fencepost.scenario.language.planning.planner import make_plan
from fencepost.scenario.language.solutions import protected_clients, targeted_clients

_GRADED = ("duration", "only", "cluster", "clients", "steps", "expect")
_TASK = "lesson/exercise/task"
_SETTINGS = ("config", "features")
_ASSIGNMENT = re.compile(r"([\w.-]+)\s*=\s*(.+)", re.DOTALL)
_BEFORE_ASSIGNMENT = re.compile(r"[\s,;]+(?=[\w.-]+\s*=)")
_ASSIGNMENT_LINE = re.compile(r"^[ \t]*([\w.-]+)[ \t]*(?:=|:(?=\w))[ \t]*([^=\n]+?)[,;]?[ \t]*$", re.MULTILINE)
_STEP_LINE = re.compile(r"^(?=\{.*\}[ \t]*$)", re.MULTILINE)


def editable_parts(document: Document, paths: Sequence[str]) -> dict[str, str]:
    """Return the text of each part of an exercise that the learner may change."""
    return {path: _text(path, value_at(document, path)) for path in paths}


def with_parts(document: Document, exercise: Exercise, parts: Mapping[str, str]) -> Document:
    """Return the exercise with an answer's parts merged in. Raises ScenarioError."""
    edited = deepcopy(document)
    for path, text in parts.items():
        if path not in exercise.yours:
            raise ScenarioError([_fixed(path, exercise)])
        _put(edited, path, read_value(_as_yaml(path, text)))
    return handed_in(document, exercise, edited)


def with_json_parts(document: Document, answer: str) -> Document:
    """Like `with_parts`, for the JSON object in a URL of the web UI. Raises ScenarioError."""
    lesson = check_schema(document).lesson
    if lesson is None or lesson.exercise is None:
        raise ScenarioError(["this scenario is not an exercise"])
    try:
        parts = json.loads(answer)
    except (ValueError, RecursionError):
        parts = None
    if not isinstance(parts, dict) or not all(isinstance(text, str) for text in parts.values()):
        raise ScenarioError(["an answer is a JSON object with YAML text for each part that may be changed"])
    return with_parts(document, lesson.exercise, parts)


def handed_in(document: Document, exercise: Exercise, answer: Document) -> Document:
    """Return the exercise with the editable parts of a copy merged in. Raises ScenarioError if it breaks a rule."""
    answer = _normalized(answer, exercise.yours)
    merged = deepcopy(document)
    for path in exercise.yours:
        _put(merged, path, deepcopy(value_at(answer, path)))
    compared = () if _is_outdated(answer, document) else _GRADED
    changed = [key for key in compared if _is_changed(key, merged.get(key), answer.get(key))]
    problems = [*(_fixed(key, exercise) for key in changed), *step_problems(document, exercise, merged.get("steps"))]
    if problems:
        raise ScenarioError(problems)
    make_plan(merged)
    return merged


def value_at(document: Any, path: str) -> Any:
    """Return the value at a path with slashes, or None. Items of lists are addressed by ID."""
    for key in path.split("/"):
        document = _child(document, key)
    return document


def _child(parent: Any, key: str) -> Any:
    if isinstance(parent, list):
        return next((item for item in parent if isinstance(item, dict) and item.get("id") == key), None)
    return parent.get(key) if isinstance(parent, dict) else None


def _put(document: Document, path: str, value: Any) -> None:
    """Replace the value at a path. None removes it."""
    *parents, last = path.split("/")
    parent: Any = document
    for key in parents:
        if value is None and _child(parent, key) is None:
            return
        parent = parent.setdefault(key, {}) if isinstance(parent, dict) else _child(parent, key)
    if not isinstance(parent, dict):
        raise ScenarioError([f"{path}: this is not a key of a mapping, so it cannot be changed"])
    if value is None:
        parent.pop(last, None)
    else:
        parent[last] = value


def _as_yaml(path: str, text: str) -> str:
    """Convert the lines of a properties file, and steps that lack their leading dash."""
    if _has_settings(path):
        return _ASSIGNMENT_LINE.sub(r"\1: \2", text)
    return _STEP_LINE.sub("- ", text) if path == "steps" and not text.lstrip().startswith("[") else text


def _text(path: str, value: Any) -> str:
    if value is None:
        return ""
    if _has_settings(path) and isinstance(value, dict):
        return "\n".join(f"{name}={_flow(setting)}" for name, setting in value.items())
    if path == "steps" and isinstance(value, list) and value:
        return "\n".join(f"- {_flow(step)}" for step in value)
    return _flow(value)


def _flow(value: Any) -> str:
    text: str = yaml.safe_dump(value, sort_keys=False, allow_unicode=True, default_flow_style=True, width=2**30)
    return text.removesuffix("...\n").rstrip()


def _has_settings(path: str) -> bool:
    return path.rpartition("/")[2] in _SETTINGS


def _normalized(answer: Document, paths: Sequence[str]) -> Document:
    """Return a copy of an answer with the shorthands in its editable parts expanded."""
    answer = deepcopy(answer)
    for path in sorted(paths, key=_has_settings):
        value = value_at(answer, path)
        parent, _, name = path.rpartition("/")
        if value is None:
            continue
        if _has_settings(path):
            value = _settings(path, value)
            # To Kafka, acks is a config like any other. In a scenario, it is a key of the client.
            if "acks" in value and f"{parent}/acks" in paths:
                _put(answer, f"{parent}/acks", value.pop("acks"))
        elif path == "steps":
            value = with_default_ids({"steps": [value] if isinstance(value, dict) else value})["steps"]
        elif isinstance(value, str):
            match = _ASSIGNMENT.fullmatch(value)
            value = read_value(match[2]) if match and match[1] == name else value
        elif isinstance(value, dict) and list(value) == [name]:
            value = value[name]
        if name == "keys" and isinstance(value, str):
            value = value.replace(",", " ").split()
        _put(answer, path, value)
    return answer


def _settings(path: str, value: Any) -> dict[str, Any]:
    """Return settings as a mapping. YAML reads `a=1` as a string, and `{a=1}` as a key without a value."""
    settings: dict[str, Any] = {}
    if isinstance(value, dict):
        for name, setting in value.items():
            settings |= _settings(path, name) if setting is None and "=" in name else {name: setting}
    elif isinstance(value, list):
        for item in value:
            settings |= _settings(path, item)
    else:
        for text in _BEFORE_ASSIGNMENT.split(str(value).strip()):
            match = _ASSIGNMENT.fullmatch(text)
            if match is None:
                raise ScenarioError([f"{path}: {text!r} is not a setting; write name=value"])
            settings[match[1]] = read_value(match[2])
    return settings


def _fixed(path: str, exercise: Exercise) -> str:
    return f"{path}: this part of the exercise is fixed; you can change: {', '.join(exercise.yours)}"


def _is_outdated(answer: Document, document: Document) -> bool:
    """Whether a copy is of an earlier version of the exercise, so that its fixed parts may differ."""
    has_earlier_language = (answer.get("lab"), document.get("lab")) == ("v1", "v2")
    has_other_task = value_at(answer, _TASK) not in (None, value_at(document, _TASK))
    return has_earlier_language or (has_other_task and answer.get("name") == document.get("name"))


def _is_changed(key: str, original: Any, answer: Any) -> bool:
    """Compare one section. A copy made with an earlier release may have other notes and lack newer checks."""
    if not (isinstance(original, list) and isinstance(answer, list)):
        return bool(original != answer)
    if key == "expect":  # grading always uses the exercise's own checks
        return answer != original[: max(1, len(answer))]
    ours, theirs = (
        [item | {"note": ""} if isinstance(item, dict) else item for item in section] for section in (original, answer)
    )
    return ours != theirs


def step_problems(document: Document, exercise: Exercise, steps: Any) -> Iterator[str]:
    """Yield an error for each forbidden action or target in the steps that the learner wrote."""
    protected = protected_clients(document)
    if isinstance(steps, list):
        for step in steps:
            if not isinstance(step, dict) or step in (document.get("steps") or ()):
                continue
            for verb in ACTIONS:
                if exercise.verbs and verb in step and verb not in exercise.verbs:
                    yield f"steps/{step.get('id')}: {verb} is not allowed here; allowed: {', '.join(exercise.verbs)}"
            for name in sorted(targeted_clients([step], protected)):
                yield f"steps/{step.get('id')}: the exercise measures {name}, so a step cannot target it"
