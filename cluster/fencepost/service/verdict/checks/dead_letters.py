"""The checker for `dead-letter`. A dead letter settles an input, but it does not show that the service works.

A dead letter is for the inputs in one location, which may also be its copy of the input. In an error text, only the
first ID counts. A loss is inconclusive if a dead letter has no input's ID, or may only quote the lost one. If every
dead letter also names an input that has its output, that is a warning until the user sets `dead-letter-id`.

If the topic is only a proposed dead-letter topic, and the inputs after the faults have both a record there and all
their output, the result is inconclusive.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence

from fencepost.scenario.language.programs.contract import RESULTS
from fencepost.service.recording.tracker import ANYWHERE, TrackedInput
from fencepost.service.result import Cause, ServiceFinding, counted
from fencepost.service.verdict.comparison.assessment import Assessment
from fencepost.service.verdict.comparison.findings import loss_severity
from fencepost.service.verdict.diagnosis.causes import explain_lost_dead_letter, explain_no_recovery
from fencepost.service.verdict.evidence.facts import WriteRejected

_PARTIAL = Cause(
    "partial-output",
    "the service wrote some of their output, and then gave up on the rest.",
    "if these outputs belong together, write them in one transaction. If some are rows, send the rest from an outbox.",
)
_ALSO_DEAD_LETTERED = Cause(
    "also-dead-lettered",
    "the service wrote all their output, and also gave up on them. A replay of the dead letters would repeat it.",
    "dead-letter only the step that failed, or make the replay skip the steps that succeeded.",
)


def not_recovered(assessment: Assessment, entries: Sequence[TrackedInput], stall: ServiceFinding) -> ServiceFinding:
    """Return the finding for a service that dead-lettered its input until the wait timed out."""
    ids = tuple(assessment.tracker.first_id + entry.number for entry in entries)
    topic = assessment.tracker.dead_letters(entries[-1])[0].topic
    first = assessment.tracker.id_text(entries[0])
    evidence = f"{counted(len(ids), 'input')} went to {topic} with no fault active, from ID {first} to the end."
    # A topic that the user did not name was taken for dead letters because the run without faults left it empty.
    if topic not in assessment.verify.contract.dead_letter:
        evidence += " The baseline never used that topic. If it is a normal outcome, state it in `one-of`."
    finding = ServiceFinding(
        "stall", stall.severity, len(ids), "did not recover", explain_no_recovery(assessment.activity), evidence, ids
    )
    return assessment.comparison.with_timelines(finding, entries)


def may_be_extra_output(assessment: Assessment, entries: Sequence[TrackedInput]) -> bool:
    """Whether the supposed dead letters of some inputs may be normal output.

    That is so if the inputs have all their required output too, and the user has not stated that the topic holds dead
    letters: Fencepost only proposed it.
    """
    tracker, stated = assessment.tracker, assessment.verify.contract.dead_letter
    is_stated = any(letter.topic in stated for entry in entries for letter in tracker.dead_letters(entry))
    return not is_stated and not any(map(tracker.incomplete, entries))


def rejected_dead_letter(assessment: Assessment) -> bool:
    """Whether this run provokes a dead letter, and the brokers have rejected a write to a dead-letter topic."""
    topics = (event.topic for _, event in assessment.activity.rejections())
    return assessment.verify.inject == "dead-letter" and not assessment.tracker.dead_letter_topics.isdisjoint(topics)


def has_malformed_input(assessment: Assessment) -> bool:
    """Whether a dead letter has no input's ID, as that of a malformed input has none."""
    return any(output.topic in assessment.tracker.dead_letter_topics for output in assessment.tracker.unmatched)


def provoked_rejections(assessment: Assessment) -> list[WriteRejected]:
    """Return the rejected dead letters without an input's ID, if this run provokes one.

    Such a run sends a malformed input, which has no ID, while writes to the dead-letter topic fail.
    """
    if not rejected_dead_letter(assessment):
        return []
    rejected = (
        write for write in assessment.comparison.timelines.writes.failed_without_ids if isinstance(write, WriteRejected)
    )
    return [write for write in rejected if write.partition.topic in assessment.tracker.dead_letter_topics]


def lost_dead_letter(assessment: Assessment) -> Iterator[ServiceFinding]:
    """Report the malformed input if its dead letter was rejected, and the service moved on without another.

    The test sends that input on purpose while writes to the dead-letter topic fail. It has no ID, so any stored dead
    letter without one (`has_malformed_input`) shows that it was not lost.
    """
    if (rejections := provoked_rejections(assessment)) and not has_malformed_input(assessment):
        cause = explain_lost_dead_letter(rejections[-1])
        evidence = f"the malformed input has no dead letter in {rejections[-1].partition.topic}, but later ones were"
        severity = loss_severity(assessment.verify, cause)
        yield ServiceFinding("lost", severity, 1, "1 dead letter lost", cause, f"{evidence} processed.")


def outputs_beside_dead_letters(assessment: Assessment) -> Iterator[ServiceFinding]:
    """Warn about dead-lettered inputs that have some or all of their output, which a replay would repeat."""
    tracker = assessment.tracker
    with_both = [
        entry for entry in tracker.inputs if tracker.dead_letters(entry) and tracker.outputs_of(entry, ANYWHERE)
    ]
    if partial := [entry for entry in with_both if tracker.incomplete(entry)]:
        yield _warning(assessment, partial, "partly processed", _PARTIAL, "a dead letter in place of the rest")
    # A service may reject the second copy of an input.
    sent_once = (entry for entry in with_both if entry.copies <= 1 and entry.injection is None)
    if complete := [entry for entry in sent_once if not tracker.incomplete(entry)]:
        yield _warning(
            assessment, complete, "both processed and dead-lettered", _ALSO_DEAD_LETTERED, "also a dead letter"
        )


def _warning(
    assessment: Assessment, entries: Sequence[TrackedInput], outcome: str, cause: Cause, dead_letter: str
) -> ServiceFinding:
    """Build the warning for inputs with both output and a dead letter. `outcome` and `dead_letter` are phrases."""
    tracker, first = assessment.tracker, entries[0]
    ids = tuple(tracker.first_id + entry.number for entry in entries)
    destination = tracker.outputs_of(first, ANYWHERE)[0].topic or RESULTS
    evidence = f"ID {tracker.id_text(first)} has output in {destination}, and {dead_letter}."
    summary = f"{counted(len(ids), 'record')} {outcome}"
    finding = ServiceFinding("partial", "warn", len(ids), summary, cause, evidence, ids)
    return assessment.comparison.with_timelines(finding, entries)
