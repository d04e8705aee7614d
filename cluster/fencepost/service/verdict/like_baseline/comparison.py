"""Learn values from the baseline, compare another run with them, and say when that is impossible."""

from __future__ import annotations

from dataclasses import replace

from fencepost.scenario.language.programs.contract import BaselineCheck
from fencepost.scenario.language.programs.program import Verify
from fencepost.service.result import Aggregates, Profile, ServiceFinding
from fencepost.service.verdict.comparison.assessment import Assessment
from fencepost.service.verdict.comparison.final_values import ID_HINT, final_values, has_updates
from fencepost.service.verdict.like_baseline.filled_fields import learn_filled_fields
from fencepost.service.verdict.like_baseline.outputs import content_findings, learn_contents
from fencepost.service.verdict.like_baseline.running_totals import total_findings
from fencepost.service.verdict.like_baseline.total_learning import TotalLearner

_NOTHING_TO_COMPARE: dict[BaselineCheck, str] = {
    "final-values": "no key without an ID was updated in the baseline",
    "running-totals": "the baseline's output has no running total",
    "outputs": "the baseline's output has no numbers, or differs for the same input",
}


def with_values(profile: Profile, assessment: Assessment, *, is_counted: bool) -> Profile:
    """Add to a run's profile the values that later runs are compared with.

    A run with a fixed number of inputs (`total`) gets its final values, which are the last value of each key.

    The baseline, which is the run without faults, also gets running totals and the contents of its outputs. That
    requires `is_counted`: each output is matched to its input by the ID that Fencepost put into that input. In any
    case, it gets the locations of the IDs, and the fields that all outputs fill.
    """
    verify, tracker = assessment.verify, assessment.tracker
    if assessment.total is not None:
        final = Aggregates(
            first_id=tracker.first_id,
            inputs=assessment.total,
            final_values=assessment.final_values(),
            is_all_output=assessment.has_only_values,
        )
        profile = replace(profile, aggregates=final)
    if is_counted and verify.is_baseline:
        totals, has_unchecked_total = TotalLearner(verify, tracker, assessment.records).learn()
        outputs = learn_contents(verify, tracker, assessment.records)
        profile = replace(profile, totals=totals, contents=outputs, has_unchecked_total=has_unchecked_total)
    if verify.is_baseline:
        locations = tuple(location.model_dump(by_alias=True) for location in assessment.matcher.chosen_locations())
        profile = replace(profile, locations=locations, filled_fields=learn_filled_fields(assessment))
    return profile


def findings_by_id(assessment: Assessment, healed_us: int) -> list[ServiceFinding]:
    """Compare the outputs that carry an input's ID with the baseline's."""
    run = assessment.verify, assessment.tracker, assessment.records, assessment.activity, healed_us
    return [*content_findings(*run), *total_findings(*run)]


def possible_comparisons(profile: Profile) -> list[BaselineCheck]:
    """Return the comparisons for which a baseline has values."""
    learned: dict[BaselineCheck, object] = {
        "final-values": profile.aggregates,
        "running-totals": profile.totals,
        "outputs": profile.contents,
    }
    return [name for name, values in learned.items() if values]


def cannot_compare(name: BaselineCheck, reason: str) -> str:
    """Return why a comparison with the baseline that the user has stated is inconclusive."""
    return f"`like-baseline: {name}` cannot be checked, because {reason}. Remove it, or state `totals` or `latest`"


def why_baseline_is_incomparable(verify: Verify, profile: Profile) -> str:
    """Return why later runs cannot be compared with this one as the contract demands, or an empty string.

    This applies only to the baseline, which is the run without faults. The contract's `like-baseline` may list a
    comparison, such as of running totals, for which this run's `profile` has no values.
    """
    if not verify.is_baseline or verify.compare != "auto":
        return ""
    possible = possible_comparisons(profile)
    lacking = [name for name in verify.contract.like_baseline if name not in possible]
    return cannot_compare(lacking[0], _NOTHING_TO_COMPARE[lacking[0]]) if lacking else ""


def why_values_are_incomparable(assessment: Assessment) -> str:
    """Return why the final values cannot be compared with those of the run without faults, or an empty string."""
    learned, inputs = assessment.verify.learned, assessment.tracker.inputs
    # Each input must have been stored exactly once, apart from those that the run duplicates or omits on purpose.
    is_repeated = any(len(entry.offsets) > 1 and entry.injection is None for entry in inputs)
    stored_count = sum(bool(entry.offsets) for entry in inputs)
    planned_count = (assessment.total or 0) - learned.omitted
    if is_repeated or stored_count != planned_count:
        return "Fencepost could not write the same input as in the baseline"
    if not assessment.final_values() and not learned.final_values:
        return "the service has no final values to compare"
    # Fencepost puts an ID into each input, to match outputs to it. If no output has one, `auto` compares values
    # instead, although the user did not ask for that. Unless some key was updated, that cannot show a duplicate.
    is_guessed = assessment.verify.compare == "auto" and assessment.verify.main_output and assessment.has_only_values
    if is_guessed and not has_updates(assessment.tracker.unmatched):
        return f"the output carries no input's ID, and no key was updated. {ID_HINT}"
    # If the data store had the right values before the service started, they prove nothing about this run.
    if final_values(assessment.earlier_results, assessment.records) == learned.final_values:
        return "the results had the baseline's values before the service started; keep its data in {dir}"
    return ""
