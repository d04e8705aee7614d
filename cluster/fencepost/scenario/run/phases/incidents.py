"""Adds an incident's story to the result of a run, if it is a run that the story describes."""

from __future__ import annotations

from collections.abc import Callable, Mapping
from dataclasses import replace
from functools import cache, partial

from fencepost.analysis.report import RunResult
from fencepost.analysis.report.incident import IncidentStory
from fencepost.analysis.report.run_command import RunCommand
from fencepost.lab.text_files import read_text
from fencepost.scenario.language.document import Document, changes_by_owner, read_document
from fencepost.scenario.language.keys.lesson import FIX_VARIANT, METRIC_CHECK, Incident
from fencepost.scenario.language.planning.plan import Plan
from fencepost.scenario.language.planning.planner import make_plan
from fencepost.scenario.language.setting_values import known_values, stated_value
from fencepost.scenario.library import known_scenarios
from fencepost.scenario.run.phases.incident_chart import ChartRecorder


def with_incident(result: RunResult, plan: Plan, chart: ChartRecorder | None = None) -> RunResult:
    """Return the result with its story, and with a mark on each check whose failure means that a problem is gone."""
    incident, lesson = plan.scenario.incident, plan.scenario.lesson
    symptoms = [*(lesson.symptoms if lesson else ()), *([METRIC_CHECK] if incident else ())]
    if not symptoms:
        return result
    checks = tuple(replace(check, detects_incident=check.id in symptoms) for check in result.checks)
    if incident is None:
        return replace(result, checks=checks)
    is_as_written = result.verdict == "as-expected" and not plan.is_overridden
    story = _story(incident, plan, result) if is_as_written else None
    if story and chart:
        try:
            story = replace(story, curve=chart.curve(result))
        except ValueError as error:
            story = replace(story, chart_problem=f"incident/chart is not drawn: {error}")
    return replace(result, checks=checks, incident=story)


def _story(incident: Incident, plan: Plan, result: RunResult) -> IncidentStory | None:
    """Return an incident's symptom, cause and fix, if the run is of the incident or of its fix, and otherwise None."""
    # A copy keeps the text of a bundled incident, whatever its user changes. Any other text is the user's own.
    original = _bundled_with_cause(incident.cause)

    def is_run_of(variant: str | None) -> bool:
        return _set_up(make_plan(original, variant)) == _set_up(plan) if original else result.variant == variant

    cause = "Cause", incident.cause
    written = make_plan(original) if original else plan
    settings = _fix_settings(written)
    if is_run_of(FIX_VARIANT):
        paragraphs = ("Without the fix", incident.symptom), cause, ("Fix in this run", incident.fix)
        return IncidentStory(paragraphs, is_fixed=True, fix_settings=settings)
    if not is_run_of(None):
        return None
    has_own_fix = FIX_VARIANT in plan.scenario.variants and plan.variant is None
    name, picture = original.get("name", ""), incident.picture
    of_original = RunCommand((name, "--seed", str(result.seed))) if name else None
    run = RunCommand.parse(result.replay) if has_own_fix else of_original
    has_written_timing = result.target == "sim" and result.seed == written.scenario.seed
    return IncidentStory(
        (("Symptom", incident.symptom), cause, ("Fix", incident.fix)),
        fix_command="" if run is None else run.line("run", "--all-variants"),
        fix_scenario=name,
        fix_settings=settings,
        picture=(picture.view, picture.focus, picture.at, picture.text) if picture and has_written_timing else None,
    )


def _fix_settings(plan: Plan) -> tuple[str, ...]:
    """Return what the variant `fix` changes, with the values that it replaces."""
    fix = plan.scenario.variants.get(FIX_VARIANT)
    if fix is None or not fix.patch:
        return ()
    earlier = partial(_value_text, plan, known_values(plan))
    steps = fix.patch.get("steps")
    if not isinstance(steps, dict):
        return tuple(changes_by_owner(fix.patch, earlier))
    of_steps = [text for name, step in steps.items() for text in _step_changes(name, step, earlier)]
    others = {key: value for key, value in fix.patch.items() if key != "steps"}
    return (*(changes_by_owner(others, earlier) if others else ()), *of_steps)


def _value_text(plan: Plan, defaults: Mapping[str, object], path: str) -> str:
    """Return a setting's value without the fix. It is empty for a list or mapping, and if the value is unknown."""
    value = stated_value(plan.document, path.split("/"), defaults.get(path))
    if plan.variant is not None or not isinstance(value, str | int | float):
        return ""
    return str(value).lower() if isinstance(value, bool) else str(value)


def _step_changes(name: str, patch: object, earlier: Callable[[str], str]) -> list[str]:
    match patch:
        case {"optional": True, **others} if not others:  # the fault may now hit nothing, which is no part of the fix
            return []
        case {"note": str(note), **others} if not any(others.values()):  # it takes the place of the step's action
            return [f"step {name}: {note}"]
    return [f"step {text}" for text in changes_by_owner({"steps": {name: patch}}, earlier)]


@cache
def _bundled_with_cause(cause: str) -> Document:
    """Return the bundled incident that states this cause, or an empty document."""
    documents = (read_document(read_text(scenario.path)) for scenario in known_scenarios() if scenario.is_incident)
    return next((document for document in documents if document["incident"]["cause"] == cause), {})


def _set_up(plan: Plan) -> list[object]:
    return [plan.document.get(key) or None for key in ("duration", "cluster", "clients", "steps", "step-jitter")]
