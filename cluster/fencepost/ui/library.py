"""The home screen's data: the course, scenarios, saved runs, running clusters and the fault catalogue."""

from __future__ import annotations

import json
from functools import cache
from pathlib import Path
from typing import Any

from fencepost.base.fault_catalogue import CATALOGUE, FaultKind
from fencepost.lab.errors import LabError
from fencepost.lab.home import cluster_names
from fencepost.lab.supervisor.client import is_running, send_command
from fencepost.lab.text_files import read_text
from fencepost.scenario import Lesson, read_document
from fencepost.scenario.assignments.catalogue import assignment_entries
from fencepost.scenario.course.chapters import chapters, positions
from fencepost.scenario.course.progress import former_choices, learned, save_choice, saved_answers
from fencepost.scenario.language.document import read_value
from fencepost.scenario.language.solutions import without_solution
from fencepost.scenario.library import known_scenarios

RUNS = Path("runs")
_RUNS_MAX = 50


def faults() -> list[dict[str, Any]]:
    """Return every fault, with the options of its example in the catalogue."""
    return [
        {"verb": kind.verb, "takes": kind.takes, "text": kind.text, "defaults": _defaults(kind)}
        | {"group": kind.group, "on": kind.on, "lasts": kind.is_lasting}
        for kind in CATALOGUE
        if kind.group != "operation"
    ]


def _defaults(kind: FaultKind) -> dict[str, Any]:
    example = kind.example if kind.example.startswith("{") else f"{{{kind.example}}}"
    return {name: value for name, value in read_value(example).items() if name != kind.verb}


def library(cluster: str = "") -> dict[str, Any]:
    """Return the home screen's data. If `cluster` is given, other clusters are omitted."""
    running = _running([cluster] if cluster else cluster_names())
    return {
        "scenarios": _bundled(),
        "chapters": [
            {"title": one.title, "question": one.question, "lessons": [known.name for known in one.entries]}
            for one in chapters()
        ],
        "assignments": assignment_entries(),
        "progress": learned(),
        "answers": saved_answers(),
        "runs": _runs(),
        "clusters": [cluster["name"] for cluster in running],
        "running": running,
        "faults": faults(),
    }


@cache
def _bundled() -> list[dict[str, Any]]:
    return [library_entry(known.name, known.path, known.number) for known in known_scenarios()]


def library_entry(name: str, path: Path, number: int) -> dict[str, Any]:
    """Describe a scenario, without the solution if it is an exercise."""
    document = without_solution(read_document(read_text(path)))
    lesson = Lesson.model_validate(document.get("lesson") or {"teaches": ""})
    return {
        "name": name,
        "title": lesson.title or name.replace("-", " "),
        "number": number,
        "position": positions().get(name, "") if number else "",
        "kind": "exercise" if lesson.exercise else "lesson" if number else "scenario",
        "chapter": lesson.chapter,
        "teaches": lesson.teaches or (document.get("incident") or {}).get("symptom", ""),
        "predict": lesson.predict,
        "answer": lesson.answer,
        "former": former_choices(name, lesson),
        "variants": list(document.get("variants") or ()),
    }


def save_prediction(name: str, choice: str) -> None:
    """Add a prediction in a bundled lesson to the progress that `fencepost learn` shows. Raises LabError."""
    for entry in _bundled():
        if entry["name"] == name and entry["kind"] == "lesson":
            try:
                save_choice(name, choice, is_right=choice == entry["answer"])
            except OSError as error:
                raise LabError(f"Your progress was not saved: {error}.", "Check FENCEPOST_HOME.") from error


def _running(names: list[str]) -> list[dict[str, Any]]:
    found = []
    for name in filter(is_running, names):
        try:
            known = send_command(name, "ps")
        except LabError:
            continue  # it has just stopped
        brokers = [
            {"name": node["name"], "state": node["state"]} for node in known["nodes"] if "broker" in node["roles"]
        ]
        found.append({"name": name, "bootstrap": known["bootstrap"], "brokers": brokers})
    return found


def _runs() -> list[dict[str, Any]]:
    """Return the newest saved runs under the current directory, including those of variants."""
    found = []
    for path in sorted(RUNS.glob("*/*/**/result.json"), key=lambda path: path.parts[2], reverse=True)[:_RUNS_MAX]:
        try:
            result = json.loads(path.read_text(encoding="utf-8"))
        except (OSError, ValueError):
            result = {"scenario": str(path.parent), "verdict": "unreadable"}
        fields = {name: result.get(name) for name in ("scenario", "variant", "seed", "verdict", "lost", "target")}
        found.append({"run": str(path.parent), **fields})
    return found
