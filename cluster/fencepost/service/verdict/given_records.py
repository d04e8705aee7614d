"""Check a contract on input that a user's test wrote, and whose outputs the caller has already matched."""

from __future__ import annotations

from collections.abc import Callable
from typing import NamedTuple

from fencepost.scenario.language.programs.program import Verify
from fencepost.service.recording.activity import Activity
from fencepost.service.recording.records import RecordFormat, ServiceRecord
from fencepost.service.recording.tracker import InputTracker, TrackedInput
from fencepost.service.result import ServiceFinding
from fencepost.service.verdict.assessment import Assessment
from fencepost.service.verdict.dead_letters import partial_outputs
from fencepost.service.verdict.expectation import apply_contract
from fencepost.service.verdict.state_checks import check_state


class GivenVerdict(NamedTuple):
    """`waiting` inputs lack output, but are not committed. `doubt` says why a part could not be checked."""

    findings: list[ServiceFinding]
    waiting: list[TrackedInput]
    doubt: str


def check_given(
    verify: Verify, tracker: InputTracker, activity: Activity, is_committed: Callable[[ServiceRecord], bool]
) -> GivenVerdict:
    """Run every checker of the contract. Final values must reflect all input."""
    apply_contract(tracker, verify, verify.contract)
    seen = Assessment(verify, RecordFormat.for_recording(verify, tracker.first_id, 0), tracker, activity)
    findings, doubt = check_state(seen, applied=set(tracker.inputs))
    doubt = doubt or seen.comparison.field_doubt() or (seen.comparison.order_doubt() if verify.ordered else "")
    if not verify.contract.counts_outputs:
        return GivenVerdict([*seen.comparison.uncounted_findings(), *findings], [], doubt)
    lacking = seen.without_output()
    lost = [entry for entry in lacking if is_committed(entry.record)]
    waiting = [entry for entry in lacking if not is_committed(entry.record)]
    return GivenVerdict([*seen.comparison.findings(lost), *partial_outputs(seen), *findings], waiting, doubt)
