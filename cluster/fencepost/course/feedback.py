"""Says what happened in a run that missed a goal of an exercise. The browser and the terminal show the same text."""

from __future__ import annotations

from fencepost.analysis.plurals import noun_for
from fencepost.analysis.report.harm import harms_found_by
from fencepost.analysis.report.result import CheckResult, RunResult


def feedback(check: CheckResult, result: RunResult) -> str:
    """Return the goal that a check stands for, followed by what the run did instead."""
    return f"{check.id.replace('-', ' ')}. {_finding(check, result)}"


def _finding(check: CheckResult, result: RunResult) -> str:
    if check.outcome == "unknown":
        # The detail would advise a learner to edit the check.
        reason = check.evidence if check.evidence_count == 0 else check.detail
        return f"The run cannot show it: {reason}."
    if check.outcome == "holds":
        evidence = f" ({check.evidence})" if check.evidence else ""
        return f"The goal is to violate {check.statement}, but it held{evidence}."
    if sentences := harms_found_by(check, result):
        return " ".join(sentences)
    if check.violations:
        count = check.violation_count
        return f"The run has {count:,} {noun_for(count, 'violation')}. The first: {check.violations[0]}."
    demand = "rules out" if check.kind == "never" else "needs"
    when = f" at {check.sightings[0].at_s:.1f} s" if check.sightings else ""
    return f"The goal {demand} {check.statement}, but{when} {check.observed or check.detail}."
