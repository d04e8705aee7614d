"""Says what happened in a run that missed a goal of an exercise. The browser and the terminal show the same text."""

from __future__ import annotations

from fencepost.analysis.plurals import noun_for
from fencepost.analysis.report.harm import harms_found_by
from fencepost.analysis.report.result import CheckResult, RunResult
from fencepost.scenario.language.conditions.expressions import Expression, Term

_OPERATORS = {"==": "", "<": "below ", "<=": "at most ", ">": "above ", ">=": "at least "}
_TERMS = {
    "lost": "the number of lost records",
    "sent": "the number of records that {} sent",
    "acked": "the number of records acknowledged to {}",
    "rate(acked)": "the records per second acknowledged to {}",
    "waiting": "the number of waiting records of {}",
    "consumed": "the number of records that {} read",
    "repeated": "the number of records that {} processed again",
    "committed": "the committed offset of {}",
    "uncommitted": "the number of uncommitted records of {}",
    "unreplicated": "the number of unreplicated records in {}",
    "keys": "the number of keys that {} uses",
    "stored-keys": "the number of keys in {}",
    "lag": "the lag of {}",
    "compactions": "the number of compactions of {}",
    "metric": "the metric {}",
}
"""The values that exercises and missions limit, in words. Any other is quoted as it is written."""


def feedback(check: CheckResult, result: RunResult, condition: Expression | None = None) -> str:
    """Return the goal that a check stands for, followed by what the run did instead. An invariant has no condition."""
    if check.id == "recovered":  # every run has this check, and its statement is already in words
        return f'The goal "{check.statement}" is not met. {check.detail}.'
    goal = check.id.replace("-", " ")
    return f'The goal "{goal}" is not met. {_finding(check, result, condition)}'


def _finding(check: CheckResult, result: RunResult, condition: Expression | None) -> str:
    if check.outcome == "unknown":
        # The detail would advise a learner to edit the check or a step.
        reason = check.evidence if check.evidence_count == 0 else check.missed_steps or check.detail
        return f"The run cannot show it: {reason}."
    if check.outcome == "holds":
        evidence = f" ({check.evidence})" if check.evidence else ""
        return f"The goal is to violate {check.statement}, but it held{evidence}."
    if sentences := harms_found_by(check, result):
        return " ".join(sentences)
    if check.violations:
        count = check.violation_count
        return f"The run has {count:,} {noun_for(count, 'violation')}. The first: {check.violations[0]}."
    when = f" at {check.sightings[0].at_s:.1f} s" if check.sightings else ""
    observed = check.observed or check.detail
    if condition is None:
        return f"The goal needs {check.statement}, but{when} {observed}."
    return unmet_condition(condition, observed, check.observed_value, when, is_forbidden=check.kind == "never")


def unmet_condition(
    condition: Expression, observed: str, value: str, when: str = "", *, is_forbidden: bool = False
) -> str:
    """Return a sentence that contrasts a goal's condition with what was observed, such as `lag(r1) was 71`.

    `value` is that of its only term, such as `71`, or empty.
    """
    is_amount = condition.bound is not None and condition.bound >= 0  # a negative number is a code, as in acks=-1
    limits_one_term = is_amount and bool(condition.terms) and condition.operator in _OPERATORS
    if not limits_one_term:
        return f"The goal {'rules out' if is_forbidden else 'needs'} {condition.text}, but{when} {observed}."
    (term,) = condition.terms
    demand = f"{'never ' if is_forbidden else ''}to be {_OPERATORS[condition.operator]}{condition.bound}"
    found = f"it was {value}" if value else observed
    return f"The goal needs {term_in_words(term)} {demand}, but{when} {found}."


def term_in_words(term: Term) -> str:
    """Return a phrase such as `the lag of r1` for `lag(r1)`."""
    if term.call.name not in _TERMS:
        return term.text
    return _TERMS[term.call.name].format(term.call.argument.removeprefix("group:") or "all clients")
