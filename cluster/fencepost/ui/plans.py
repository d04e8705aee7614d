"""Builds the plan of a simulated run from a source: its scenario, with the user's changes or answer."""

from __future__ import annotations

import json
from dataclasses import replace
from pathlib import Path
from typing import Any

import yaml

from fencepost.lab.text_files import read_text
from fencepost.scenario import Document, Plan, ScenarioError, check_schema, make_plan, read_document
from fencepost.scenario.course.exercises import handed_in
from fencepost.scenario.language.document import patched, read_value
from fencepost.scenario.library import scenario_file
from fencepost.scenario.run.run_folder import resolved_document
from fencepost.ui.sources import Source


def scenario_path(source: Source) -> Path:
    """Return the path of the source's scenario file. Raises LabError."""
    return Path(source.run) / "scenario.yaml" if source.run else scenario_file(Path(source.scenario))


def document_of(source: Source) -> Document:
    """Return the source's scenario, with the answer to its exercise applied. Raises ScenarioError and LabError."""
    document = read_document(read_text(scenario_path(source)))
    return _answered(document, source.answer) if source.answer else document


def planned(source: Source) -> Plan:
    """Return the plan. Raises ScenarioError and LabError."""
    plan = make_plan(document_of(source), source.variant or None, source.changes)
    if source.steps:  # added after the variant, which may replace the list of steps
        document = resolved_document(plan, plan.scenario.seed)
        steps = list(document.get("steps") or ())
        for text in source.steps:
            step = read_value(text)
            if not isinstance(step, dict):
                raise ScenarioError([f"{text!r} is not a step; write one like {{at: 5s, kill: b1}}"])
            number = 1 + sum(str(one["id"]).startswith("what-if-") for one in steps)
            steps.append({"id": f"what-if-{number}", **step})
        plan = replace(make_plan({**document, "steps": steps}), variant=plan.variant)
    reject_programs(plan)
    return plan


def reject_programs(plan: Plan) -> None:
    """Raise ScenarioError for a plan with `run:` commands. Opening a link must never start a program."""
    if plan.programs:
        reason = "the web UI and export never start programs; use `fencepost run --allow-exec`, then open the saved run"
        raise ScenarioError([f"clients/{name}/run: {reason}" for name in plan.programs])


def editable_parts(document: Document, paths: list[str]) -> dict[str, str]:
    """Return the YAML text of each part of an exercise that the learner may change."""
    parts = {}
    for path in paths:
        value: Any = document
        for key in path.split("/"):
            value = value.get(key) if isinstance(value, dict) else None
        text = "" if value is None else yaml.safe_dump(value, sort_keys=False, allow_unicode=True)
        parts[path] = text.removesuffix("...\n").rstrip()
    return parts


def _answered(document: Document, answer: str) -> Document:
    lesson = check_schema(document).lesson
    if lesson is None or lesson.exercise is None:
        raise ScenarioError(["this scenario is not an exercise"])
    try:
        parts = json.loads(answer)
    except ValueError:
        parts = None
    if not isinstance(parts, dict) or not all(isinstance(text, str) for text in parts.values()):
        raise ScenarioError(["an answer is a JSON object with YAML text for each part that may be changed"])
    edited = document
    for path, text in parts.items():
        for value in (None, read_value(text)):  # remove the part first: it is replaced, not merged
            patch = value
            for key in reversed(path.split("/")):
                patch = {key: patch}
            edited = patched(edited, patch)
    return handed_in(document, lesson.exercise, edited)
