"""The jobs that play a run and save it as a scenario. `analysis.report.player` describes a run's messages."""

from __future__ import annotations

import json
from collections.abc import Iterator, Mapping
from dataclasses import asdict
from functools import partial
from pathlib import Path
from typing import Any

from fencepost.analysis.report.player import head_of, run_messages
from fencepost.analysis.report.summary.of_run import run_summary
from fencepost.analysis.views.encoding import frame_messages
from fencepost.analysis.views.frames import Frames, merged, model_for_frames, read_trace
from fencepost.base.trace.events import Traced
from fencepost.base.units import US_PER_SECOND
from fencepost.course.exercises import description
from fencepost.course.message_excerpts import LessonMessages
from fencepost.course.moments import LocatedMoment, MomentLocator
from fencepost.course.settings import changed_settings, variant_in_words
from fencepost.lab.text_files import file_lines, plain_or_gzipped
from fencepost.scenario import Plan, make_plan, read_document, run_in_simulation
from fencepost.scenario.language.document import read_value
from fencepost.scenario.language.planning.standard_failures import SEEDS as FAILURE_SEEDS
from fencepost.scenario.language.planning.step_jitter import jittered
from fencepost.scenario.language.solutions import without_solution
from fencepost.scenario.run.output.run_folder import MESSAGES_FILE
from fencepost.scenario.saving.expectations import scenario_text
from fencepost.scenario.saving.outcome import SavedExperiment, simulated
from fencepost.scenario.study.answer.stored_runs import answer_of_stored
from fencepost.scenario.study.formats.page import page_data
from fencepost.ui.course.grading import bundled_exercise
from fencepost.ui.runs.plans import changed_document, planned, require_contained, seed_of
from fencepost.ui.runs.saved_results import reading, saved_comparison, saved_summary
from fencepost.ui.runs.sources import Source, parse_source
from fencepost.ui.workers.job_table import Emit

_EVENTS_PER_MESSAGE = 1000
_REHEARSAL = """
lab: v2
name: rehearsal
duration: 100ms
cluster: {brokers: 1, controllers: 1, profile: fast, topics: {orders: {partitions: 1, replication-factor: 1}}}
clients: {p1: {produce: orders, rate: 20/s}, r1: {consume: orders}}
"""


def play(arguments: Mapping[str, Any], emit: Emit) -> Mapping[str, Any]:
    """Replay or simulate the source in `query`, and return its result."""
    source = parse_source(arguments.get("query"))
    return _replay(source, emit) if source.is_saved_run else _simulate(source, emit)


def save(arguments: Mapping[str, Any], _emit: Emit) -> str:
    """Return the scenario file for an `experiment`, `document` or `query`, expecting the outcomes of its run."""
    if "experiment" in arguments:
        return simulated(SavedExperiment(**arguments["experiment"])).text
    plan = make_plan(
        arguments["document"] if "document" in arguments else changed_document(parse_source(arguments.get("query")))
    )
    require_contained(plan)
    return scenario_text(plan, run_in_simulation(plan, plan.scenario.seed, "").result)


def compare(arguments: Mapping[str, Any], _emit: Emit) -> Mapping[str, Any]:
    """Return the summary of some `runs`, each of which is the `compared` of its own summary."""
    return page_data(answer_of_stored(arguments["runs"]), lambda _: {})


def rehearse() -> None:
    """Simulate a tiny scenario, which builds the schemas and codecs that every run needs."""
    run_in_simulation(make_plan(read_document(_REHEARSAL)), 1, "", is_hashing=False)


def _replay(source: Source, emit: Emit) -> Mapping[str, Any]:
    folder = Path(source.run)
    with reading(folder):
        if comparison := saved_comparison(folder):
            emit({"comparison": comparison})
            return {}
        document = read_document((folder / "scenario.yaml").read_text(encoding="utf-8"))
        result: dict[str, Any] = json.loads((folder / "result.json").read_text(encoding="utf-8"))
        messages = _read(folder / MESSAGES_FILE) if plain_or_gzipped(folder / MESSAGES_FILE).exists() else ()
        for message in run_messages(document, result, merged(_read(folder / "events.jsonl"), messages)):
            if "end" not in message:
                emit(message)
            if "head" in message:
                emit({"summary": saved_summary(folder)})
    return result


def _read(path: Path) -> Iterator[Traced]:
    return read_trace(file_lines(plain_or_gzipped(path)))


def _simulate(source: Source, emit: Emit) -> Mapping[str, Any]:
    plan = planned(source)
    head = _head(source, plan)
    emit({"head": head})
    frames = Frames(model_for_frames(head["clients"]))
    pending: list[Traced] = []
    locator = MomentLocator(plan, [] if source.steps or source.changes else None)
    emitted_moments = 0
    messages = LessonMessages() if locator.needs_messages else None

    def described(moment: LocatedMoment) -> dict[str, Any]:
        return {**asdict(moment), "excerpt": messages and messages.excerpt_json(moment.messages)}

    def flush() -> None:
        nonlocal emitted_moments
        for message in frame_messages(frames.steps(pending)):
            emit(message)
        pending.clear()
        if len(locator.located) > emitted_moments:
            emitted_moments = len(locator.located)
            emit({"moments": [described(moment) for moment in locator.located if not moment.failed]})

    def on_event(traced: Traced) -> None:
        if len(pending) >= _EVENTS_PER_MESSAGE and traced.time_us != pending[-1].time_us:  # never split an instant
            flush()
        pending.append(traced)

    def on_cluster_event(traced: Traced) -> None:
        on_event(traced)
        locator.on_event(traced)

    if messages is None:
        run = run_in_simulation(plan, head["seed"], "", on_event=on_cluster_event, on_message=on_event)
    else:
        attach = partial(messages.attach, on_message=on_event)
        run = run_in_simulation(plan, head["seed"], "", on_event=on_cluster_event, on_simulation=attach)
    flush()
    emit({"summary": run_summary(run.result)})
    return run.result.to_json()


def _head(source: Source, plan: Plan) -> dict[str, Any]:
    scenario = plan.scenario
    seed = seed_of(source, plan)
    variants = {"": "", **{name: variant_in_words(scenario, name) for name in scenario.variants}}
    head = head_of(plan.document, variant=plan.variant, seed=seed, target="sim") | {
        "duration_s": jittered(plan, seed).scenario.duration / US_PER_SECOND,
        "changes": {name: text for name, text in variants.items() if name != (plan.variant or "")},
        "added": [_added_step(read_value(text)) for text in source.steps],
    }
    if scenario.lesson is None:
        return head | {"opens_on": _table_of(source, plan)}
    head["settings"] = changed_settings(scenario)
    steps = plan.document.get("steps") or ()
    head["latencies"] = {step["id"]: step["latency"] for step in steps if "id" in step and "latency" in step}
    lesson = scenario.lesson.of_variant(plan.variant).model_dump(mode="json", by_alias=True, exclude_defaults=True)
    head["lesson"] = without_solution({"lesson": lesson})["lesson"]
    if (exercise := scenario.lesson.exercise) is not None:
        bundled = bundled_exercise(source)
        file = "" if bundled else Path(source.scenario).name
        head["exercise"] = description(plan.document, exercise, bundled, file)
        head["changes"] = {}  # a variant may be the solution
    return head


def _table_of(source: Source, plan: Plan) -> dict[str, Any] | None:
    """Return the fields that make a source a table, if it chooses no run and all of its faults are in other runs."""
    scenario = plan.scenario
    if source.variant or source.steps or source.seed is not None:
        return None
    if scenario.failures is not None:
        return {"seeds": str(FAILURE_SEEDS)}
    has_faults_in_variants = any(variant.patch.get("steps") for variant in scenario.variants.values())
    return {"variants": ["", *scenario.variants]} if has_faults_in_variants and not plan.steps else None


def _added_step(step: Mapping[str, Any]) -> str:
    action = next((f"{key} {value}" for key, value in step.items() if key not in ("id", "at")), "a step")
    if "nth" in step:
        action += " (one message)"
    return f"{action} at {step['at']}" if "at" in step else action
