"""Saves the changes that helped as the variants of a scenario."""

from __future__ import annotations

import re
from itertools import count

import yaml

from fencepost.scenario.language.document import Document
from fencepost.scenario.language.planning.broker_session import BROKER_SESSION, SHORT_SESSION_RISK
from fencepost.scenario.language.planning.plan import Plan
from fencepost.scenario.language.planning.planner import make_plan
from fencepost.scenario.language.planning.step_jitter import exact_times_patch
from fencepost.scenario.why.experiment import Experiment, Tested
from fencepost.scenario.why.ranking import helpful


def variants_text(experiment: Experiment) -> str:
    """Return a scenario file for the run as written, with a variant for each change that helped."""
    variants: Document = {}
    changes = helpful(experiment)
    for tested in changes:
        name = "-".join(re.findall(r"[a-z0-9]+", tested.change.label.lower()))
        numbered = (name if number == 1 else f"{name}-{number}" for number in count(1))
        variants[next(free for free in numbered if free not in variants)] = _variant(experiment.document, tested)
    document = {**experiment.document, "variants": variants}
    text: str = yaml.safe_dump(document, sort_keys=False, allow_unicode=True, width=120, default_flow_style=None)
    if any(tested.change.trade_off == SHORT_SESSION_RISK for tested in changes):
        return f"# Some variants shorten {BROKER_SESSION}, which has a risk:\n# {SHORT_SESSION_RISK}.\n{text}"
    return text


def _variant(document: Document, tested: Tested) -> Document:
    """Return a variant that expects the outcomes which the change had with the scenario's seed."""
    run, patch = tested.runs[0], dict(tested.change.patch)
    if run.retargeting:
        patch["steps"] = {**patch.get("steps", {}), **run.retargeting["steps"]}
    plan = make_plan(tested.change.applied_to(document))
    if "steps" in patch and plan.scenario.step_jitter:
        patch = _with_exact_times(patch, make_plan(document))
    if run.has_idle_steps:
        steps = patch["steps"] = dict(patch.get("steps", {}))
        for step in plan.steps:
            if step.action is not None:
                steps[step.id] = {**steps.get(step.id, {}), "optional": True}
    verdicts = {
        check.id: "any" if run.outcomes[check.id] == "unknown" else run.outcomes[check.id]
        for check in plan.checks
        if check.expected not in ("any", run.outcomes[check.id])
    }
    return {"patch": patch, **({"verdicts": verdicts} if verdicts else {})}


def _with_exact_times(patch: Document, original: Plan) -> Document:
    """Return a patch that also keeps the times of the remaining steps, as the experiment did."""
    exact = exact_times_patch(original, original.scenario.seed)
    steps = exact["steps"]
    for step, keys in patch["steps"].items():
        steps[step] = None if keys is None else steps.get(step, {}) | keys
    return {**exact, **patch, "steps": steps}
