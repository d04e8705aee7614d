"""Write a failure that exploration found as a scenario file, and read the recorded failure back."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any

import yaml

from fencepost.scenario.explore.trial import Failure, Trial, names_of
from fencepost.scenario.language.document import Document
from fencepost.scenario.language.keys.scenario import Scenario


def found_text(document: Document, trial: Trial, remark: str) -> str:
    """Return the YAML of a document whose trial failed. `remark` becomes a comment at the top of the file."""
    assert trial.failure is not None
    summary: dict[str, Any] = {}
    if trial.failure.error:
        summary["error"] = trial.failure.error
        summary["cause"] = trial.failure.cause
    else:
        summary["checks"] = list(trial.failure.checks)
    if trial.trace_hash:
        summary["trace-hash"] = trial.trace_hash
    ordered: Document = {"lab": document["lab"], "name": document["name"]}
    ordered |= {"seed": trial.seed, "found": summary}
    ordered |= {key: value for key, value in document.items() if key not in ordered}
    body = yaml.safe_dump(ordered, sort_keys=False, width=120, allow_unicode=True, default_flow_style=None)
    return "".join(f"# {line}\n" for line in remark.splitlines()) + body


def recorded_failure(scenario: Scenario) -> Failure | None:
    """Return the failure recorded in a scenario's `found` section, or None if it has none."""
    if scenario.found is None:
        return None
    return Failure(tuple(scenario.found.checks), scenario.found.error, scenario.found.cause)


def failure_in_result(result: Mapping[str, Any]) -> Failure | None:
    """Return a run's failure from its result.json, or None if all checks were as expected."""
    failed = [check for check in result["checks"] if check["expected"] not in ("any", check["outcome"])]
    names = [name for check in failed for name in names_of(check["id"], check["violations"])]
    return Failure(checks=tuple(names)) if names else None
