"""Writes a scenario whose checks expect what one run of it showed."""

from __future__ import annotations

import yaml

from fencepost.analysis.report import RunResult
from fencepost.analysis.report.result import verdict_of
from fencepost.analysis.verdicts import BY_NAME, VerdictWords
from fencepost.scenario import Plan
from fencepost.scenario.language.planning.resolved import resolved_document


def scenario_text(plan: Plan, result: RunResult) -> str:
    """Return a scenario that expects what its run showed. Comments list every expectation that this changes."""
    _, remarks, body = with_expectations(plan, result)
    return "".join(f"# {remark}\n" for remark in remarks) + body


def with_expectations(plan: Plan, result: RunResult) -> tuple[VerdictWords, list[str], str]:
    """Return that scenario's verdict, a line for each check that was not as expected, and its YAML."""
    document = resolved_document(plan, result.seed)
    document.pop("lesson", None)  # it describes the unchanged run
    stated = {check["id"]: check for check in document["expect"]}
    notes, unmet = [], []
    for check in result.checks:
        if check.is_as_expected:
            continue
        if check.id in stated:
            verdict = stated[check.id]["verdict"] = "any" if check.outcome == "unknown" else check.outcome
            notes.append(
                f"{check.id}: the outcome was {check.outcome}, so it now expects `{verdict}`, not `{check.expected}`."
            )
        else:
            unmet.append(check)
            notes.append(f"This scenario does not pass. {check.id}: {check.detail or check.statement}")
    text: str = yaml.safe_dump(document, sort_keys=False, allow_unicode=True, width=120, default_flow_style=None)
    return BY_NAME[verdict_of(tuple(unmet))], [" ".join(note.split()) for note in notes], text
