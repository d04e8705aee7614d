"""Decide from two repeats of the baseline whether its final values can be compared with those of other runs."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import replace

from fencepost.scenario.language.programs.contract import Contract
from fencepost.service.result import Aggregates, ServiceResult
from fencepost.service.verdict.comparison.final_values import ID_HINT
from fencepost.service.verdict.like_baseline.comparison import cannot_compare


def unreliable_aggregates_reason(first: Aggregates, again: ServiceResult, control: ServiceResult | None = None) -> str:
    """Return why this service's final values cannot show whether a run is correct, or an empty string.

    `first` has those of the run without faults. `again` is a repeat of that run, which must end with the same values.
    `control` omitted some early input on purpose, and must end with different ones.
    """
    for result in filter(None, (again, control)):
        if result.inconclusive or result.profile.aggregates is None or any(f.kind == "stall" for f in result.findings):
            return f"a repeat of the baseline did not complete: {result.summary}"
    if differences := [finding for finding in again.findings if finding.kind == "value"]:
        return f"two runs without faults differ: {differences[0].evidence.rstrip('.')}"
    if control and control.profile.aggregates and control.profile.aggregates.final_values == first.final_values:
        hint = ID_HINT.removesuffix(".")  # a reason has no final period
        return f"the final values stay the same when input is missing, so they cannot show a loss. {hint}"
    return ""


def with_confirmed_aggregates(
    baseline: ServiceResult, repeats: Sequence[ServiceResult], stated: Contract
) -> tuple[ServiceResult, str]:
    """Return the result of the run without faults, keeping its final values only if its `repeats` confirm them.

    The final values, or `aggregates`, are the last value of each key. They are how output that carries no input's ID is
    checked. If they are unreliable, they are removed from the result's profile and contract, and the returned string is
    a note that says so. Otherwise that string is empty.

    The result becomes inconclusive instead if the service has no other output to check, or if the user's `stated`
    contract asks to compare the final values.
    """
    profile = baseline.profile
    if profile.aggregates is None:
        return baseline, ""
    if any(finding.kind == "skipped" for finding in baseline.findings):
        reason = "the final values depend on how much input the service skips at its first start; state `totals`"
    elif not (reason := unreliable_aggregates_reason(profile.aggregates, *repeats)):
        return baseline, ""
    if profile.aggregates.is_all_output:
        return replace(baseline, inconclusive=reason), ""
    if "final-values" in stated.like_baseline:
        return replace(baseline, inconclusive=cannot_compare("final-values", reason)), ""
    contract = Contract.model_validate(profile.contract or {})
    other_comparisons = [name for name in contract.like_baseline if name != "final-values"]
    contract_document = contract.model_copy(update={"like_baseline": other_comparisons}).to_document()
    result = replace(baseline, profile=replace(profile, aggregates=None, contract=contract_document))
    return result, f"Output without an ID is not checked, because {reason}."
