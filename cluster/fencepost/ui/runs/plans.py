"""Builds the plan of a simulated run from a source: its scenario, with the user's changes."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import replace
from pathlib import Path

from msgspec import structs

from fencepost.course.answers import with_json_parts
from fencepost.lab.text_files import read_text
from fencepost.scenario import Document, Plan, ScenarioError, make_plan, read_document
from fencepost.scenario.language.document import patched, read_value
from fencepost.scenario.language.planning.resolved import resolved_document
from fencepost.scenario.language.planning.step_jitter import exact_times_patch
from fencepost.scenario.language.planning.what_if import WHAT_IF, describes_failure
from fencepost.scenario.language.saved_scenarios import upgraded
from fencepost.scenario.library import scenario_file
from fencepost.ui.runs.saved_results import is_sweep_folder, saved_comparison, sweep_scenario
from fencepost.ui.runs.sources import Source

_KEYS_FILE = "sasl.oauthbearer.jwks.endpoint.url"
"""The only config that makes a simulated broker read a real file. It cannot be changed while the broker runs."""


def scenario_path(source: Source) -> Path:
    """Return the path of the source's scenario file. Raises LabError."""
    return Path(source.run) / "scenario.yaml" if source.run else scenario_file(Path(source.scenario))


def file_text(source: Source) -> str:
    """Return the scenario in the source's file, saved run or saved sweep. Raises ScenarioError and LabError."""
    if of_sweep := sweep_scenario(Path(source.run or source.scenario)):
        return upgraded(of_sweep)
    text = read_text(scenario_path(source))
    return upgraded(text) if source.run else text


def document_of(source: Source) -> Document:
    """Return the source's scenario, with a learner's edited parts merged in. Raises ScenarioError and LabError."""
    document = read_document(source.text or file_text(source))
    return with_json_parts(document, source.answer) if source.answer else document


def planned(source: Source) -> Plan:
    """Return the plan. Raises ScenarioError and LabError."""
    return _stated_plan(source_to_run(source))


def source_to_run(source: Source) -> Source:
    """Return the source without its expected failures, if the user changed it. Raises ScenarioError and LabError."""
    is_changed = bool(source.steps) or (changes_scenario(source.changes) and not _is_run_of_saved_sweep(source))
    if not is_changed or states_violation(source.changes):
        return source
    return as_what_if(source) if needs_what_if(_stated_plan(structs.replace(source, steps=()))) else source


def changes_scenario(changes: Sequence[str]) -> bool:
    """Whether some `--set` options change more than the seed."""
    return any(not change.startswith("seed=") for change in changes)


def states_violation(changes: Sequence[str]) -> bool:
    """Whether the user expects a failure of the changed run, which `what-if` would drop like the author's."""
    return any(change.endswith("verdict=violated") for change in changes)


def needs_what_if(plan: Plan) -> bool:
    """Whether a change to this plan drops an expected failure. A scenario that states `what-if` decides that itself."""
    return plan.scenario.what_if is None and describes_failure(plan)


def as_what_if(source: Source, value: str = "true") -> Source:
    """Return the source with the option that drops its expected failures, or with `false` keeps them."""
    return structs.replace(source, changes=(*source.changes, f"{WHAT_IF}={value}"))


def _is_run_of_saved_sweep(source: Source) -> bool:
    """Such a run must get the verdict that the sweep saved for it."""
    folder = Path(source.scenario)
    comparison = saved_comparison(folder) if source.scenario and is_sweep_folder(folder) else None
    if comparison is None:
        return False
    return any(tuple(run["source"]["set"]) == source.changes for row in comparison["rows"] for run in row["runs"])


def _stated_plan(source: Source) -> Plan:
    """Return the plan with the verdicts that its scenario states. Raises ScenarioError and LabError."""
    if source.is_sweep:
        raise ScenarioError(["this link is for a sweep: select one of its runs"])
    plan = make_plan(document_of(source), source.variant or None, source.changes)
    if source.steps:  # added after the variant, which may replace the list of steps
        # The user chose the new step's time in a run that they watched, so no step may move.
        seed = seed_of(source, plan)
        document = patched(resolved_document(plan, seed), exact_times_patch(plan, seed))
        steps = list(document.get("steps") or ())
        for text in source.steps:
            step = read_value(text)
            if not isinstance(step, dict):
                raise ScenarioError([f"{text!r} is not a step; write one like {{at: 5s, kill: b1}}"])
            number = 1 + sum(str(step["id"]).startswith("what-if-") for step in steps)
            steps.append({"id": f"what-if-{number}", **step})
        plan = replace(make_plan({**document, "steps": steps}), variant=plan.variant, is_overridden=True)
    require_contained(plan)
    return plan


def changed_document(source: Source) -> Document:
    """Return the source's scenario with its variant, changes and seed applied. Raises ScenarioError and LabError."""
    plan = _stated_plan(source)
    return resolved_document(plan, seed_of(source, plan))


def seed_of(source: Source, plan: Plan) -> int:
    """Return the seed that the source states, or else that of its scenario."""
    return plan.scenario.seed if source.seed is None else source.seed


def require_contained(plan: Plan) -> None:
    """Raise ScenarioError for a plan that would start a program or read a file. Opening a link must do neither."""
    if plan.programs:
        reason = "the web UI and export never start programs; use `fencepost run --allow-exec`, then open the saved run"
        raise ScenarioError([f"clients/{name}/run: {reason}" for name in plan.programs])
    file_keys = plan.scenario.cluster.file_keys
    if plan.cluster.properties.get(_KEYS_FILE):
        file_keys.append(f"cluster/config/{_KEYS_FILE}")
    if file_keys:
        reason = "the web UI and export never read a file that a scenario names; use `fencepost run`"
        raise ScenarioError([f"{key}: {reason}" for key in file_keys])
