"""The subprocess that does the UI's CPU-bound work, so that the server stays responsive.

A job is `{"source": ...}` to replay, simulate or grade, or `{"save": document}`. It reports encoded messages (see
`analysis.report.player`), of which the last is `{"end": ...}`.
"""

from __future__ import annotations

import json
import os
from collections.abc import Iterator, Mapping
from dataclasses import asdict
from pathlib import Path
from typing import Any

from fencepost.analysis.model import Frames, merged, read_trace
from fencepost.analysis.report.player import encode_message, frame_messages, head_of, run_messages
from fencepost.base.trace.events import Traced
from fencepost.base.units import US_PER_SECOND
from fencepost.lab.errors import USAGE, LabError
from fencepost.lab.text_files import file_lines, plain_or_gzipped
from fencepost.runtime.worker import report_progress
from fencepost.scenario import Plan, make_plan, patch_in_words, read_document, run_in_simulation
from fencepost.scenario.course.exercises import commands, conditions, graded, is_decisive
from fencepost.scenario.course.moments import locate_moments
from fencepost.scenario.course.progress import note_learned
from fencepost.scenario.language.document import read_value
from fencepost.scenario.language.solutions import without_solution
from fencepost.scenario.library import known_scenarios, scenario_file
from fencepost.scenario.run.run_folder import MESSAGES_FILE
from fencepost.ui.plans import editable_parts, planned, reject_programs
from fencepost.ui.scenario_export import scenario_text
from fencepost.ui.sources import Source

_EVENTS_PER_MESSAGE = 1000


def run(job: Mapping[str, Any]) -> None:
    """Run a job in a `Worker`. Raises ScenarioError or LabError."""
    if "save" in job:
        plan = make_plan(job["save"])
        reject_programs(plan)
        _emit({"end": scenario_text(plan, run_in_simulation(plan, plan.scenario.seed, "").result)})
        return
    source = Source(**job["source"])
    (_grade if source.grade else _replay if source.is_saved_run else _simulate)(source)


def _emit(message: Mapping[str, Any]) -> None:
    report_progress(encode_message(message))


def _replay(source: Source) -> None:
    folder = Path(source.run)
    try:
        document = read_document((folder / "scenario.yaml").read_text(encoding="utf-8"))
        result = json.loads((folder / "result.json").read_text(encoding="utf-8"))
        messages = _read(folder / MESSAGES_FILE) if plain_or_gzipped(folder / MESSAGES_FILE).exists() else ()
        for message in run_messages(document, result, merged(_read(folder / "events.jsonl"), messages)):
            _emit(message)
    except (OSError, ValueError, KeyError) as error:
        raise LabError(f"{folder} holds no run: {error}.", "`fencepost run` saves runs under runs/.", USAGE) from error


def _read(path: Path) -> Iterator[Traced]:
    return read_trace(file_lines(plain_or_gzipped(path)))


def _simulate(source: Source) -> None:
    plan = planned(source)
    head = _head(source, plan)
    _emit({"head": head})
    frames = Frames(head["clients"])
    pending: list[Traced] = []

    def flush() -> None:
        for message in frame_messages(frames.steps(pending)):
            _emit(message)
        pending.clear()

    def on_event(traced: Traced) -> None:
        if len(pending) >= _EVENTS_PER_MESSAGE and traced.time_us != pending[-1].time_us:  # never split an instant
            flush()
        pending.append(traced)

    run = run_in_simulation(plan, head["seed"], "", on_event=on_event, on_message=on_event)
    flush()
    if head["lesson"].get("moments") and not source.steps and not source.changes:
        _emit({"moments": [asdict(moment) for moment in locate_moments(plan, run.trace) if not moment.failed]})
    _emit({"end": run.result.to_json()})


def _head(source: Source, plan: Plan) -> dict[str, Any]:
    scenario = plan.scenario
    seed = scenario.seed if source.seed is None else source.seed
    variants = {"": "", **{name: patch_in_words(one.patch) for name, one in scenario.variants.items()}}
    head = head_of(plan.document, variant=plan.variant, seed=seed, target="sim") | {
        "duration_s": scenario.duration / US_PER_SECOND,
        "changes": {name: text for name, text in variants.items() if name != (plan.variant or "")},
        "added": [_added_step(read_value(text)) for text in source.steps],
    }
    if scenario.lesson is None:
        return head
    lesson = scenario.lesson.model_dump(mode="json", by_alias=True, exclude_defaults=True)
    head["lesson"] = without_solution({"lesson": lesson})["lesson"]
    if (exercise := scenario.lesson.exercise) is not None:
        bundled = _bundled_exercise(source)
        file = "" if bundled else Path(source.scenario).name
        head["exercise"] = {
            "task": exercise.task,
            "conditions": conditions(exercise),
            "file": file,
            "commands": commands(bundled or file, is_own=not bundled),
            "parts": editable_parts(plan.document, exercise.yours),
        }
    return head


def _added_step(step: Mapping[str, Any]) -> str:
    action = next((f"{key} {value}" for key, value in step.items() if key not in ("id", "at")), "a step")
    return f"{action} at {step['at']}" if "at" in step else action


def _bundled_exercise(source: Source) -> str:
    path = scenario_file(Path(source.scenario))
    return next((known.name for known in known_scenarios() if known.is_exercise and known.path == path), "")


def _grade(source: Source) -> None:
    plan = planned(Source(scenario=source.scenario, answer=source.answer or "{}"))  # ignore the source's other changes
    lesson = plan.scenario.lesson
    assert lesson is not None and lesson.exercise is not None, "applying the answer has checked this"
    exercise, decisive, done = lesson.exercise, None, 0
    for done, figures in enumerate(graded(plan.document, exercise, os.cpu_count() or 1), 1):
        _emit({"progress": {"done": done, "runs": exercise.runs}})
        if is_decisive(exercise, figures):
            decisive = figures.seed
    solved = (decisive is not None) == exercise.breaks
    explains = lesson.explains if solved else ""
    if name := _bundled_exercise(source):
        try:
            note_learned(name, is_right=solved, is_exercise=True)
        except OSError as error:
            explains += f" Your progress was not saved: {error}."
    _emit({"end": {"solved": solved, "seed": decisive or 1, "runs": done, "explains": explains}})
