"""Turns a plan back into a document, for saved runs and exported scenarios."""

from __future__ import annotations

from fencepost.scenario.language.document import Document, patched
from fencepost.scenario.language.keys.imported import ONLY_FAILURE
from fencepost.scenario.language.planning.failure_documents import without_failure
from fencepost.scenario.language.planning.plan import Plan
from fencepost.scenario.language.planning.step_jitter import exact_times_patch
from fencepost.scenario.language.planning.what_if import WHAT_IF
from fencepost.scenario.language.programs.secret_values import without_secrets
from fencepost.scenario.language.solutions import without_solution


def resolved_document(plan: Plan, seed: int) -> Document:
    """Return the scenario with its variant and seed applied, so that `fencepost run` on it repeats the run."""
    document = without_secrets(without_solution(plan.document))
    if plan.scenario.failures is not None:
        document = without_failure(document)
    document.pop("variants", None)
    document.pop("sweep", None)
    if (imported := plan.scenario.imported) is not None:
        if kind := imported.failure_kind(plan.variant):  # the verdict depends on the real topics
            document["imported"] = {**document["imported"], "failures": {ONLY_FAILURE: kind}, "fixes": []}
        else:
            del document["imported"]
    document.pop(WHAT_IF, None)  # each check gets its verdict below
    if plan.is_overridden:
        document.pop("incident", None)
    expected = {check.id: check.expected for check in plan.checks}
    document["expect"] = [{**check, "verdict": expected[check["id"]]} for check in document.get("expect") or ()]
    if plan.scenario.step_times:  # a file's own seed would not move the steps
        document = patched(document, exact_times_patch(plan, seed))
    document["seed"] = seed
    if plan.varies_phases(seed):  # a file's own seed would not
        document["timer-phases"] = "varied"
    return document
