"""The checker for `dead-letter`. A dead letter settles an input, but it does not show that the service works."""

from __future__ import annotations

from collections.abc import Iterator, Sequence

from fencepost.scenario.language.programs.contract import RESULTS
from fencepost.service.recording.tracker import ANYWHERE, TrackedInput
from fencepost.service.result import Cause, ServiceFinding, counted
from fencepost.service.verdict.assessment import Assessment
from fencepost.service.verdict.causes import explain_no_recovery

_PARTIAL = Cause(
    "partial-output",
    "the service wrote some of their output, and then gave up on the rest.",
    "if these outputs belong together, store the event in one transaction with the rows, and send it from an outbox.",
)
_ALSO_DEAD_LETTERED = Cause(
    "also-dead-lettered",
    "the service wrote all their output, and also gave up on them. A replay of the dead letters would repeat it.",
    "dead-letter only the step that failed, or make the replay skip the steps that succeeded.",
)


def not_recovered(seen: Assessment, entries: Sequence[TrackedInput], stall: ServiceFinding) -> ServiceFinding:
    """Return the finding for a service that dead-lettered its input until the wait timed out."""
    ids = tuple(seen.tracker.first_id + entry.number for entry in entries)
    topic = seen.tracker.dead_letters(entries[-1])[0].topic
    first = seen.tracker.id_text(entries[0])
    evidence = f"{counted(len(ids), 'input')} went to {topic} with no fault active, from ID {first} to the end."
    if topic not in seen.verify.contract.dead_letter:
        evidence += " The baseline never used that topic. If it is a normal outcome, state it in `one-of`."
    finding = ServiceFinding(
        "stall", stall.severity, len(ids), "did not recover", explain_no_recovery(seen.activity), evidence, ids
    )
    return seen.comparison.with_histories(finding, entries)


def may_be_extra_output(seen: Assessment, entries: Sequence[TrackedInput]) -> bool:
    """Whether inputs have all their output, and only a proposal says that their further records are dead letters."""
    tracker, stated = seen.tracker, seen.verify.contract.dead_letter
    is_stated = any(letter.topic in stated for entry in entries for letter in tracker.dead_letters(entry))
    return not is_stated and not any(map(tracker.incomplete, entries))


def outputs_beside_dead_letters(seen: Assessment) -> Iterator[ServiceFinding]:
    """Warn about dead-lettered inputs that have some or all of their output, which a replay would repeat."""
    tracker = seen.tracker
    with_both = [
        entry for entry in tracker.inputs if tracker.dead_letters(entry) and tracker.outputs_of(entry, ANYWHERE)
    ]
    if partial := [entry for entry in with_both if tracker.incomplete(entry)]:
        yield _warning(seen, partial, "partly processed", _PARTIAL, "a dead letter in place of the rest")
    # A service may reject the second copy of an input.
    is_single = (entry for entry in with_both if entry.copies <= 1 and entry.injection is None)
    if complete := [entry for entry in is_single if not tracker.incomplete(entry)]:
        yield _warning(seen, complete, "both processed and dead-lettered", _ALSO_DEAD_LETTERED, "also a dead letter")


def _warning(
    seen: Assessment, entries: Sequence[TrackedInput], outcome: str, cause: Cause, dead_letter: str
) -> ServiceFinding:
    tracker, first = seen.tracker, entries[0]
    ids = tuple(tracker.first_id + entry.number for entry in entries)
    destination = tracker.outputs_of(first, ANYWHERE)[0].topic or RESULTS
    evidence = f"ID {tracker.id_text(first)} has output in {destination}, and {dead_letter}."
    summary = f"{counted(len(ids), 'record')} {outcome}"
    finding = ServiceFinding("partial", "warn", len(ids), summary, cause, evidence, ids)
    return seen.comparison.with_histories(finding, entries)
