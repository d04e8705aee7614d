"""Adds an incident's story to the result of a run, if it is a run that the story describes."""

from __future__ import annotations

from dataclasses import replace
from functools import cache

from fencepost.analysis.report import RunResult
from fencepost.analysis.report.incident import IncidentStory
from fencepost.lab.text_files import read_text
from fencepost.scenario.language.document import Document, read_document
from fencepost.scenario.language.keys.lesson import Incident
from fencepost.scenario.language.planning.plan import Plan
from fencepost.scenario.language.planning.planner import make_plan
from fencepost.scenario.library import known_scenarios
from fencepost.scenario.run.phases.incident_chart import ChartRecorder

_FIX_VARIANT = "fix"
_METRIC_CHECK = "metric"


def with_incident(result: RunResult, plan: Plan, chart: ChartRecorder | None = None) -> RunResult:
    """Return the result with its story, and with a mark on the check whose failure means that the incident is gone."""
    if (incident := plan.scenario.incident) is None:
        return result
    checks = tuple(replace(check, detects_incident=check.id == _METRIC_CHECK) for check in result.checks)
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
    if is_run_of(_FIX_VARIANT):
        paragraphs = ("Without the fix", incident.symptom), cause, ("Fix in this run", incident.fix)
        return IncidentStory(paragraphs, is_fixed=True)
    if not is_run_of(None):
        return None
    has_own_fix = _FIX_VARIANT in plan.scenario.variants and plan.variant is None
    name, picture = original.get("name", ""), incident.picture
    replay = result.replay if has_own_fix else name and f"fencepost run {name} --seed {result.seed}"
    written_seed = (make_plan(original) if original else plan).scenario.seed
    has_written_timing = result.target == "sim" and result.seed == written_seed
    return IncidentStory(
        (("Symptom", incident.symptom), cause, ("Fix", incident.fix)),
        fix_command=replay and f"{replay.replace(' --on sim ', ' ')} --all-variants",
        fix_scenario=name,
        picture=(picture.view, picture.focus, picture.at, picture.text) if picture and has_written_timing else None,
    )


@cache
def _bundled_with_cause(cause: str) -> Document:
    """Return the bundled incident that states this cause, or an empty document."""
    documents = (read_document(read_text(scenario.path)) for scenario in known_scenarios() if scenario.is_incident)
    return next((document for document in documents if document["incident"]["cause"] == cause), {})


def _set_up(plan: Plan) -> list[object]:
    return [plan.document.get(key) or None for key in ("duration", "cluster", "clients", "steps", "step-jitter")]
