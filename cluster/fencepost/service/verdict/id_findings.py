"""Report the location of the ID in each destination, and the results that depend on an uncertain one."""

from __future__ import annotations

from collections import Counter, defaultdict
from collections.abc import Iterator, Sequence

from fencepost.base.plain_text import shown
from fencepost.scenario.language.programs.contract import RESULTS
from fencepost.service.recording.id_fields import DECODERS, FieldFinder
from fencepost.service.recording.records import ServiceRecord, readable_value
from fencepost.service.recording.tracker import ANYWHERE, TrackedInput
from fencepost.service.result import Cause, ServiceFinding, counted
from fencepost.service.verdict.assessment import Assessment
from fencepost.service.verdict.id_locations import SEVERAL_FIELDS, Location, Route

_QUOTED_MAX = 120


def id_locations(assessment: Assessment) -> dict[str, str]:
    """Return the location in each destination that has IDs. A join has one for each input topic."""
    by_destination: dict[str, dict[str, None]] = defaultdict(dict)
    for route, location in sorted(assessment.matcher.locations.items()):
        by_destination[route.destination or RESULTS][str(location)] = None
    return {destination: " and ".join(locations) for destination, locations in by_destination.items()}


def location_warnings(assessment: Assessment) -> Iterator[ServiceFinding]:
    """Warn where the outputs meet the contract only by IDs that may be mere mentions."""
    verify, matcher = assessment.verify, assessment.matcher
    counted_topics = {topic for entry in assessment.tracker.inputs for topic in assessment.tracker.due(entry)}
    for route, location in matcher.locations.items():
        name, output_id = route.destination or RESULTS, verify.setting_name("output-id")
        if route.destination in assessment.tracker.dead_letter_topics:
            if verify.effective_contract.dead_letter_id is None:
                yield from _dead_letter_warning(assessment, route, location)
        elif counted_topics.isdisjoint({route.destination, ANYWHERE}):
            continue
        elif rival := matcher.rivals.get(route):
            evidence = f"Outputs in {name} were matched by {shown(str(location))}."
            evidence += f" By {shown(str(rival))}, some inputs have no output."
            yield _warning(evidence, f"set {output_id} to the location that identifies the input.")
        elif verify.output_id is not None:
            continue
        elif location == SEVERAL_FIELDS:
            evidence = f"Outputs in {name} have IDs in several fields, and each was counted."
            yield _warning(evidence, f"set {output_id} to the field that counts, or to `value` if all do.")
        elif elsewhere := _only_elsewhere(assessment, route):
            inputs = counted(len(elsewhere), "input")
            evidence = f"Of the outputs in {name}, some for {inputs} have no ID in {shown(str(location))}."
            evidence += f" They were matched by another field, as in {_quoted(elsewhere[0])}"
            yield _warning(evidence, f"set {output_id} to the field that counts, or to `value` if all do.")


def _only_elsewhere(assessment: Assessment, route: Route) -> list[ServiceRecord]:
    """Return an output of each input that has fewer than the others with its ID in the chosen location.

    If every input has two kinds of output, such as a debit and a credit, none has fewer.
    """
    located_counts: dict[TrackedInput, int] = {}
    elsewhere: dict[TrackedInput, ServiceRecord] = {}
    for entry in assessment.comparison.checked():
        for output in entry.outputs_to(route.destination) if entry.record.topic == route.input_topic else ():
            is_located = entry.number in assessment.matcher.located(output)
            located_counts[entry] = located_counts.get(entry, 0) + is_located
            if not is_located:
                elsewhere.setdefault(entry, output)
    usual = max(counts := Counter(located_counts.values()), key=counts.__getitem__, default=1)

    def needed(entry: TrackedInput) -> int:
        due = assessment.tracker.due(entry)
        return max(1, min(usual, due.get(route.destination, due.get(ANYWHERE, 1))))

    return [output for entry, output in elsewhere.items() if located_counts[entry] < needed(entry)]


def _dead_letter_warning(assessment: Assessment, route: Route, location: Location) -> Iterator[ServiceFinding]:
    """Warn if every dead letter also names an input that has its output, because it may be about that one."""
    tracker, matcher = assessment.tracker, assessment.matcher

    def names_processed_input(letter: ServiceRecord) -> bool:
        others = (tracker.inputs[number] for number in {*matcher.mentioned(letter)} - {*matcher.numbers(letter)})
        return any(other.record.topic == route.input_topic and tracker.outputs_of(other, ANYWHERE) for other in others)

    letters = [output for output in tracker.outputs if output.topic == route.destination and matcher.numbers(output)]
    if letters and not location.is_inputs_own and all(map(names_processed_input, letters)):
        evidence = f"Dead letters were matched by {shown(str(location))}, but each also names an input that has"
        fix = f"set {assessment.verify.setting_name('dead-letter-id')} to the location of the input that failed."
        yield _warning(f"{evidence} its output, as in {_quoted(letters[0])}", fix)


def _warning(evidence: str, fix: str) -> ServiceFinding:
    cause = Cause("id-location", "the outputs do not show which of their IDs identifies the input.", fix)
    return ServiceFinding("match", "warn", 1, "uncertain location of the ID", cause, evidence)


def unclear_losses(assessment: Assessment, lost: Sequence[TrackedInput]) -> tuple[list[TrackedInput], str]:
    """Return the lost inputs that may have a record which could not be matched, and the reason.

    A dead letter without an ID may be for any input. A record with several IDs may be for more than one of them.
    """
    if not lost or assessment.verify.guarantee == "at-most-once":
        return [], ""
    tracker, matcher = assessment.tracker, assessment.matcher
    letters = [output for output in tracker.outputs if output.topic in tracker.dead_letter_topics]
    # Each malformed input leaves a dead letter without an ID.
    if not assessment.verify.injects_malformed and (
        unmatched := [out for out in letters if not matcher.mentioned(out)]
    ):
        reason = f"{counted(len(lost), 'record')} without output may be among {counted(len(unmatched), 'dead letter')}"
        reason += f" in {unmatched[0].topic} with no input's ID, such as {_quoted(unmatched[0])}"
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
    return unclear, f"{subject} in {record.topic or RESULTS} has several IDs, and may only quote ID {name}; {remedy}"


def _unclear_quotations(assessment: Assessment) -> dict[int, ServiceRecord]:
    """Return, by input, a record that is matched to another input, but may be for both.

    That is so for a dead letter, and for an output's text. It is not if the other IDs in that destination include one
    of an input with its own record there, because they are then known to be mentions.
    """
    tracker, matcher = assessment.tracker, assessment.matcher
    quotations: dict[tuple[str, int], ServiceRecord] = {}
    is_dead_letter_id_stated = assessment.verify.effective_contract.dead_letter_id is not None
    for record in tracker.outputs:
        is_dead_letter = record.topic in tracker.dead_letter_topics
        for input_topic, fields in matcher.fields(record).items():
            location = matcher.locations[Route(input_topic, record.topic)]
            is_guessed = is_dead_letter and not is_dead_letter_id_stated and not location.is_inputs_own
            is_unmatched_letter = is_dead_letter and not matcher.numbers(record)
            is_unclear = is_guessed or is_unmatched_letter or location.part in ("first", "last")
            others = {*SEVERAL_FIELDS.numbers(fields)} - {*matcher.numbers(record)} if is_unclear else ()
            quotations |= {(record.topic, number): record for number in others}
    with_mentions = {topic for topic, number in quotations if tracker.inputs[number].outputs_to(topic)}
    return {number: record for (topic, number), record in quotations.items() if topic not in with_mentions}


def _decoding_remedy(assessment: Assessment, letters: Sequence[ServiceRecord]) -> str:
    verify = assessment.verify
    for encoding in DECODERS:
        finder = FieldFinder(assessment.id_scheme, assessment.tracker.inputs, encoding)
        if any(finder.fields(letter, is_wrapped=True) for letter in letters):
            return f"To decode them, set {verify.setting_name('dead-letter-encoding')} to {encoding}"
    return (
        f"Give it the key or a header of its input, or set {verify.setting_name('dead-letter-id')} to the field with "
        f"the ID. If that is in base64 or hex, set {verify.setting_name('dead-letter-encoding')}"
    )


def _quoted(record: ServiceRecord) -> str:
    return shown(readable_value(record), _QUOTED_MAX)
