"""The checker for `dead-letter`. A dead letter settles an input, but it does not show that the service works."""

from __future__ import annotations

from collections.abc import Iterator, Sequence

from fencepost.scenario.language.programs.contract import RESULTS
from fencepost.service.recording.dead_letter_ids import is_for_all
from fencepost.service.recording.tracker import ANYWHERE, TrackedInput
from fencepost.service.result import Cause, ServiceFinding, counted
from fencepost.service.verdict.assessment import Assessment
from fencepost.service.verdict.causes import explain_no_recovery

_PARTIAL = Cause(
    "partial-output",
    "the service wrote some of their output, and then gave up on the rest.",
    "if these outputs belong together, store the event in one transaction with the rows, and send it from an outbox.",
)


def not_recovered(seen: Assessment, entries: Sequence[TrackedInput], stall: ServiceFinding) -> ServiceFinding:
    """Return the finding for a service that dead-lettered its input until the wait timed out."""
    ids = tuple(seen.tracker.first_id + entry.number for entry in entries)
    topic = seen.tracker.dead_letters(entries[-1])[0].topic
    evidence = f"{counted(len(ids), 'input')} went to {topic} with no fault active, from ID {ids[0]} to the end."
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


def quotation_doubt(seen: Assessment) -> str:
    """Name an input that may be lost, because the only sign of it is in another one's dead letter.

    Unless its IDs are in one list, a dead letter does not show which inputs it is for, and accounts for only one.
    Those with the same IDs may be copies, and count once.
    """
    tracker = seen.tracker
    if seen.verify.guarantee == "at-most-once":
        return ""
    shared = (one for one in tracker.shared_outputs if one.topic in tracker.dead_letter_topics)
    unclear = {one: seen.numbers(one) for one in shared if not is_for_all(one, seen.records, tracker.inputs)}
    unused = set(unclear.values())
    dead = (entry for entry in seen.comparison.checked() if tracker.dead_letters(entry))
    for entry in sorted(dead, key=lambda one: len(tracker.dead_letters(one))):
        letters = tracker.dead_letters(entry)
        if any(one not in unclear for one in letters) or not (seen.has_only_values or tracker.incomplete(entry)):
            continue
        available = [unclear[one] for one in letters if unclear[one] in unused]
        if not available:
            return (
                f"a dead letter in {letters[0].topic} has several IDs, and may only quote ID {tracker.id_text(entry)}; "
                "write one dead letter for each failed input, or put their IDs in one JSON array"
            )
        unused.remove(available[0])
    return ""


def partial_outputs(seen: Assessment) -> Iterator[ServiceFinding]:
    """Warn about dead-lettered inputs that have a part of their output, which a replay would repeat."""
    tracker = seen.tracker
    dead = (entry for entry in tracker.inputs if tracker.dead_letters(entry))
    if partial := [entry for entry in dead if tracker.outputs_of(entry, ANYWHERE) and tracker.incomplete(entry)]:
        ids, first = tuple(tracker.first_id + entry.number for entry in partial), partial[0]
        written = tracker.outputs_of(first, ANYWHERE)[0].topic or RESULTS
        evidence = f"ID {tracker.id_text(first)} has output in {written}, and a dead letter in place of the rest."
        summary = f"{counted(len(ids), 'record')} partly processed"
        finding = ServiceFinding("partial", "warn", len(ids), summary, _PARTIAL, evidence, ids)
        yield seen.comparison.with_histories(finding, partial)
