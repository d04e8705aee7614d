"""Find the losses that are not proven, because a record that could not be matched may be for the lost input."""

from __future__ import annotations

from collections.abc import Sequence

from fencepost.scenario.language.programs.contract import RESULTS
from fencepost.service.recording.id_fields import DECODERS, FieldFinder, IdField
from fencepost.service.recording.records import ServiceRecord
from fencepost.service.recording.tracker import TrackedInput
from fencepost.service.result import counted
from fencepost.service.verdict.checks.id_findings import quoted
from fencepost.service.verdict.comparison.assessment import Assessment
from fencepost.service.verdict.comparison.id_locations import SEVERAL_FIELDS, Route


def unclear_losses(assessment: Assessment, lost: Sequence[TrackedInput]) -> tuple[list[TrackedInput], str]:
    """Return the lost inputs that may have a record which could not be matched, and the reason.

    A dead letter without an ID may be for any input. A record with several IDs may be for more than one of them.
    """
    # At-most-once permits a loss, so it does not matter whether one is proven.
    if not lost or assessment.verify.guarantee == "at-most-once":
        return [], ""
    tracker, matcher = assessment.tracker, assessment.matcher
    letters = [output for output in tracker.outputs if output.topic in tracker.dead_letter_topics]
    # Each malformed input leaves a dead letter without an ID.
    expects_ids = not assessment.verify.injects_malformed
    if expects_ids and (unmatched := [letter for letter in letters if not matcher.mentioned(letter)]):
        reason = f"{counted(len(lost), 'record')} without output may be among {counted(len(unmatched), 'dead letter')}"
        reason += f" in {unmatched[0].topic} with no input's ID, such as {quoted(unmatched[0])}"
        return list(lost), f"{reason}. {_decoding_remedy(assessment, unmatched)}"
    quotations = _unclear_quotations(assessment)
    if not (unclear := [entry for entry in lost if entry.number in quotations]):
        return [], ""
    record, name = quotations[unclear[0].number], tracker.id_text(unclear[0])
    is_dead_letter = record.topic in tracker.dead_letter_topics
    subject = "a dead letter" if is_dead_letter else "an output"
    remedy = "write one record for each input, or put their IDs in one JSON array"
    if is_dead_letter:
        remedy += f". If it is for only one, set {assessment.verify.setting_name('dead-letter-id')}"
    elif assessment.matcher.learned:
        remedy = f"set {assessment.verify.setting_name('output-id')} to the field that counts"
    return unclear, f"{subject} in {record.topic or RESULTS} has several IDs, and may only quote ID {name}; {remedy}"


def _unclear_quotations(assessment: Assessment) -> dict[int, ServiceRecord]:
    """Return, by input number, a record that has the input's ID and may be for it, but was not matched to it.

    A record can have several IDs, as in "order 7 failed after order 6". If it was matched to 7, it may also be for 6,
    or may only mention it. That is in doubt in a dead letter whose ID field was guessed or that matched no input, and
    in a text from which one ID was picked by its position.

    If one of these unmatched IDs belongs to an input that has its own record in the same destination, then the service
    evidently mentions other inputs there. No record of that destination is returned.
    """
    tracker, matcher = assessment.tracker, assessment.matcher
    quotations: dict[tuple[str, int], ServiceRecord] = {}
    is_dead_letter_id_stated = assessment.verify.effective_contract.dead_letter_id is not None
    for record in tracker.outputs:
        is_dead_letter = record.topic in tracker.dead_letter_topics
        for input_topic, fields in matcher.fields(record).items():
            route = Route(input_topic, record.topic)
            location = matcher.locations[route]
            is_guessed = is_dead_letter and not is_dead_letter_id_stated and not location.is_inputs_own
            is_unmatched_letter = is_dead_letter and not matcher.numbers(record)
            is_unclear = is_guessed or is_unmatched_letter or location.is_part_of_text
            own = set(matcher.numbers(record))
            unclear_fields = fields if is_unclear else _new_batches(assessment, route, fields, own)
            others = set(SEVERAL_FIELDS.numbers(unclear_fields)) - own
            quotations |= {(record.topic, number): record for number in others}
    with_mentions = {topic for topic, number in quotations if tracker.inputs[number].outputs_to(topic)}
    return {number: record for (topic, number), record in quotations.items() if topic not in with_mentions}


def _new_batches(assessment: Assessment, route: Route, fields: Sequence[IdField], own: set[int]) -> list[IdField]:
    """Return the fields of a record that may list a batch of inputs, although the baseline showed none there.

    They have one of the inputs that the record was matched to (`own`), and held no mention in the baseline. If that had
    only `{"first": 1, "orders": [1]}`, then `{"first": 2, "orders": [2, 3]}` may be for input 3 too.
    """
    learned = assessment.matcher.learned.get(route)
    if learned is None:
        return []
    names = {field.name for field in fields if own.intersection(field.numbers)}
    return [field for field in fields if field.name in names and field.name not in learned.mentions]


def _decoding_remedy(assessment: Assessment, letters: Sequence[ServiceRecord]) -> str:
    """Advise how to find the IDs in dead letters that show none. Name an encoding if one reveals an ID."""
    verify = assessment.verify
    for encoding in DECODERS:
        finder = FieldFinder(assessment.id_scheme, assessment.tracker.inputs, encoding)
        if any(finder.fields(letter, is_wrapped=True) for letter in letters):
            return f"To decode them, set {verify.setting_name('dead-letter-encoding')} to {encoding}"
    return (
        f"Give it the key or a header of its input, or set {verify.setting_name('dead-letter-id')} to the field with "
        f"the ID. If that is in base64 or hex, set {verify.setting_name('dead-letter-encoding')}"
    )
