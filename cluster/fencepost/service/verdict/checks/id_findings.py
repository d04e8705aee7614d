"""Report the location of the ID in each destination, and the results that depend on more than that location.

Some correct services write the same records as one that drops an input and mentions it. There are two such results:

    assumed     Nothing in the recording shows a mention: no ID is left over or repeated.
                An example is `{"approved": 1}` beside `{"rejected": 2}`.
    uncertain   The recording also has a sign of a mention.
                An example is `{"order": 2}` beside `{"skipped": 1, "next": 2}`.

Either leaves the run without a verdict until the user states the location, unless the guarantee allows a loss.

One sign is the order of the inputs. A record that names a later input was written after the service had moved on, so it
may be a notice about a gap. A record that names only earlier inputs is about the last one.
"""

from __future__ import annotations

from collections import Counter, defaultdict
from collections.abc import Iterator, Sequence

from fencepost.base.plain_text import shown
from fencepost.scenario.language.programs.contract import RESULTS
from fencepost.service.recording.id_fields import IdField
from fencepost.service.recording.records import ServiceRecord, readable_value
from fencepost.service.recording.tracker import ANYWHERE, TrackedInput
from fencepost.service.result import Cause, ServiceFinding, counted
from fencepost.service.verdict.comparison.assessment import Assessment
from fencepost.service.verdict.comparison.id_locations import SEVERAL_FIELDS, Location, Route

_QUOTED_MAX = 120


def id_locations(assessment: Assessment) -> dict[str, str]:
    """Return the location in each destination that has IDs. A join has one for each input topic."""
    by_destination: dict[str, dict[str, None]] = defaultdict(dict)
    for route in sorted(assessment.matcher.locations):
        by_destination[route.destination or RESULTS][_RouteCheck(assessment, route).location_name()] = None
    return {destination: " and ".join(locations) for destination, locations in by_destination.items()}


def location_warnings(assessment: Assessment) -> Iterator[ServiceFinding]:
    """Warn where an ID by which outputs were matched may only mention an input, and so hide its loss.

    For example, `{"skipped": 1, "next": 2}` names input 1 without being its output. Each route, from an input topic to
    a destination, is checked if it leads to dead letters or to outputs that the contract counts.
    """
    if assessment.verify.guarantee == "at-most-once":
        return
    tracker = assessment.tracker
    counted_topics = {topic for entry in tracker.inputs for topic in tracker.due(entry)}
    for route in assessment.matcher.locations:
        warning = None
        if route.destination in tracker.dead_letter_topics:
            check = _RouteCheck(assessment, route)
            warning = check.dead_letter_batch_warning() or check.dead_letter_warning()
        elif not counted_topics.isdisjoint({route.destination, ANYWHERE}):
            warning = _RouteCheck(assessment, route).output_warning()
        if warning is not None:
            yield warning


def quoted(record: ServiceRecord) -> str:
    """Return the start of a record's value, for a message."""
    return shown(readable_value(record), _QUOTED_MAX)


class _RouteCheck:
    """The records of one destination that have IDs from one input topic."""

    def __init__(self, assessment: Assessment, route: Route) -> None:
        """Prepare to check how the outputs in one destination were matched to the inputs of one topic."""
        self._assessment, self._route = assessment, route
        self._verify, self._tracker, self._matcher = assessment.verify, assessment.tracker, assessment.matcher
        self._location = self._matcher.locations[route]
        """The field, or the part of one, from which an output's ID was read."""
        self._name = route.destination or RESULTS
        """How messages name the destination. The rows of the data store have an empty topic."""
        self._output_id_option = self._verify.setting_name("output-id")
        in_destination = (record for record in self._tracker.outputs if record.topic == route.destination)
        self._records = [record for record in in_destination if self._fields(record)]
        """The destination's records that have an ID from the input topic, in any field."""

    def location_name(self) -> str:
        """Return the location in words. The name of a JSON list already shows that all its items count."""
        location = self._location
        is_text = location.part == "all" and location != SEVERAL_FIELDS and "*" not in location.field
        has_batches = is_text and any(location.numbers(self._fields(record))[1:] for record in self._records)
        return f"every ID in {location}" if has_batches else str(location)

    # --- outputs -----------------------------------------------------------------------------------

    def output_warning(self) -> ServiceFinding | None:
        """Return a warning if this destination's outputs may have been matched to the wrong inputs, or else None.

        They were matched by the ID in one location, such as a field. A rival is another location that fits as well, but
        by which some inputs lack output. It is reported even if the user has named the location with `output-id`, which
        silences the other warnings.
        """
        if rival := self._matcher.rivals.get(self._route):
            evidence = f"Outputs in {self._name} were matched by {shown(self.location_name())}."
            evidence += f" By {shown(str(rival))}, some inputs have no output."
            return _uncertain(evidence, f"set {self._output_id_option} to the location that identifies the input.")
        if self._verify.output_id is not None:
            return None
        return (
            self._warn_of_notices()
            or self._warn_of_guessed_batches()
            or self._warn_of_other_kinds()
            or self._warn_of_tombstones()
        )

    def _warn_of_guessed_batches(self) -> ServiceFinding | None:
        """Warn if outputs that name several inputs were only guessed to be batches, which count for all of them.

        Such an output may instead be for one input, and merely mention the others. If counting every ID leaves more
        outputs than the contract needs (`surplus`), that suggests mentions, and the match is uncertain. Otherwise the
        match is reported as an assumption, unless a text clearly enumerates its IDs, as in `1 and 2 and 3`.
        """
        mismatches_of_guess = self._matcher.guesses.get(self._route)  # None if there was no guess
        fields = (field for record in self._records for field in self._fields(record))
        has_enumeration = any(field.name == self._location.field and field.text.is_enumeration for field in fields)
        if mismatches_of_guess is None or (has_enumeration and not mismatches_of_guess.surplus):
            return None
        batch = next((record for record in self._records if len(self._matched(record)) > 1), self._records[0])
        evidence = f"Outputs in {self._name} have several IDs that are not in one list, as in {quoted(batch)}"
        if mismatches_of_guess.surplus:
            return _uncertain(f"{evidence}. Each was counted, but some are in several outputs.", self._any_field_fix())
        return _assumed(
            evidence, "an output is for every input that it names, since no ID repeats.", self._any_field_fix()
        )

    def _warn_of_other_kinds(self) -> ServiceFinding | None:
        """Warn if some inputs have their output only in records that lack the usual ID field (`_location`).

        Such a record was matched by another field. It may be an output of another kind, as `{"rejected": 2}` is beside
        `{"approved": 1}`, or a mere notice that mentions a dropped input, as `{"skipped": 2, "next": 3}` is.

        The match is uncertain if there is a sign of a notice: a record also counts for other inputs, has the ID only in
        fields that elsewhere hold mentions, or names a later input. Otherwise it is reported as an assumption.
        """
        outputs = {entry: entry.outputs_to(self._route.destination) for entry in self._checked()}
        matched_otherwise = {
            entry: [record for record in records if entry.number not in self._matcher.located(record)]
            for entry, records in outputs.items()
        }
        located_counts = {
            entry: len(outputs[entry]) - len(matched_otherwise[entry]) for entry in outputs if outputs[entry]
        }
        # The most common number of an input's outputs that have its ID in the usual field. This may be less than is
        # due. If each input has a debit with that field and a credit without it, one is usual, and no input is short.
        usual_count = max(counts := Counter(located_counts.values()), key=counts.__getitem__, default=1)
        # How many outputs each input would lack if only the usual field counted. Each needs at least one.
        shortages = {
            entry: max(1, min(usual_count, self._due(entry))) - count for entry, count in located_counts.items()
        }
        relying_on_other_fields = [
            entry
            for entry, shortage in shortages.items()
            if shortage > 0 and matched_otherwise[entry]
            if not self._tracker.dead_letters(entry)  # it is accounted for, even if the record is a mere notice
        ]
        if not relying_on_other_fields:
            return None
        # A field evidently holds mere mentions if it names an input that has enough outputs in the usual field. An
        # input that the service got twice does not show that, because its extra record may be a second output.
        mention_fields = {
            field.name
            for entry, shortage in shortages.items()
            if shortage <= 0 and not self._assessment.was_repeated(entry)
            for record in matched_otherwise[entry]
            for field in self._fields(record)
            if entry.number in field.numbers
        }

        def is_only_for(entry: TrackedInput, record: ServiceRecord) -> bool:
            """Whether a record counts for this input alone, and names it in a field that is not used for mentions."""
            names = {field.name for field in self._fields(record) if entry.number in field.numbers}
            return self._matched(record) == [entry] and not names <= mention_fields

        # The inputs whose shortage is not made up by records that are clearly their own.
        unproven = [
            entry
            for entry in relying_on_other_fields
            if sum(is_only_for(entry, record) for record in matched_otherwise[entry])
            < min(shortages[entry], len(matched_otherwise[entry]))
        ]
        suspects = [matched_otherwise[entry][0] for entry in unproven] or list(
            filter(self._names_later_input, self._records)
        )
        evidence = f"The outputs in {self._name} for {counted(len(relying_on_other_fields), 'input')} have no ID in"
        evidence += f" {shown(str(self._location))}"
        if suspects:
            evidence += f", and this may be a mere notice: {quoted(suspects[0])}"
            return _uncertain(evidence, self._any_field_fix())
        evidence += f", as in {quoted(matched_otherwise[relying_on_other_fields[0]][0])}"
        return _assumed(
            evidence, "such a record is an output of another kind, and no mere notice.", self._any_field_fix()
        )

    def _warn_of_notices(self) -> ServiceFinding | None:
        """Warn if outputs that were matched by one of the IDs in a text may be notices of skipped inputs.

        For example, `skipped 1, continuing with 2` counts as the output of input 1. It looks like a notice because it
        also names a later input, 2, and that input has an output that names no other, such as `processed 2`.

        There is no warning if some text with several IDs does not look like a notice, although the order of its inputs
        is known. The service then evidently writes several IDs in its normal output.
        """
        if not self._location.is_part_of_text:
            return None
        with_several_ids = [record for record in self._records if self._quoted_inputs(record)]

        def is_notice(record: ServiceRecord) -> bool:
            later = (other for other in self._quoted_inputs(record) if self._came_after_inputs_of(other, record))
            outputs_of_later = (output for other in later for output in other.outputs_to(record.topic))
            return any(not self._quoted_inputs(output) for output in outputs_of_later)

        def has_unknown_order(record: ServiceRecord) -> bool:
            pairs = [(other, entry) for other in self._quoted_inputs(record) for entry in self._matched(record)]
            return not any(self._is_later(other, entry) or self._is_later(entry, other) for other, entry in pairs)

        notices = list(filter(is_notice, with_several_ids))
        if not notices or not all(is_notice(record) or has_unknown_order(record) for record in with_several_ids):
            return None
        evidence = f"Outputs in {self._name} were matched by {shown(str(self._location))}, but some also name a later"
        return _uncertain(f"{evidence} input that has its own, as in {quoted(notices[0])}", self._any_field_fix())

    def _warn_of_tombstones(self) -> ServiceFinding | None:
        """Warn if some inputs with a value have only a tombstone, and no setting says that keys may be deleted.

        The tombstone was counted as their output, but may mean that the output was deleted. That is expected if the
        user has said where the ID is, if the contract has `latest`, or if the destination gets nothing but tombstones.
        """
        verify = self._verify
        if verify.id != "auto" or verify.contract.latest or all(record.value is None for record in self._records):
            return None
        deleted = [
            entry
            for entry in self._checked()
            if entry.record.value is not None and self._due(entry) and not self._tracker.dead_letters(entry)
            if {record.value for record in entry.outputs_to(self._route.destination)} == {None}
        ]
        if not deleted:
            return None
        evidence = f"The only output in {self._name} for {counted(len(deleted), 'input')} is a tombstone,"
        evidence += f" as for ID {self._tracker.id_text(deleted[0])}."
        fix = f"set {self._output_id_option} to `key` if a tombstone counts, or else to a field of the value."
        return _assumed(evidence, "a tombstone is an output, although its input has a value.", fix)

    def _any_field_fix(self) -> str:
        return f"set {self._output_id_option} to the field that counts, or to `value` if all do."

    # --- dead letters ------------------------------------------------------------------------------

    def dead_letter_batch_warning(self) -> ServiceFinding | None:
        """Warn if dead letters were counted for a list of inputs, although each also names a single one elsewhere.

        For example, `{"id": 4, "batch": [4, 5]}` may be for input 4 alone. If 5 has no output, it is then lost. The
        match is uncertain if a dead letter has a copy of that one input, and only the IDs of the others.
        """
        batches = [letter for letter in self._records if len(self._matched(letter)) > 1]
        if not batches or self._verify.effective_contract.dead_letter_id is not None:
            return None
        listed = {entry for letter in batches for entry in self._matched(letter)}
        unfinished = {entry.number for entry in listed.intersection(self._checked()) if self._tracker.incomplete(entry)}
        names = dict.fromkeys(field.name for field in self._fields(batches[0]))
        for other in (*(Location(name, "copy") for name in names), *map(Location, names)):
            names_one_input = all(len(other.numbers(self._fields(letter))) == 1 for letter in batches)
            named = {number for letter in self._records for number in other.numbers(self._fields(letter))}
            would_show_loss = not unfinished <= named
            if names_one_input and would_show_loss:
                evidence = f"Dead letters were matched by {shown(self.location_name())}. By {shown(str(other))},"
                evidence += " some inputs have neither output nor a dead letter."
                if other.part == "copy" and self._location.part != "copy":
                    return _uncertain(evidence, self._dead_letter_fix())
                return _assumed(evidence, "a dead letter is for every input that it lists.", self._dead_letter_fix())
        return None

    def dead_letter_warning(self) -> ServiceFinding | None:
        """Warn if dead letters may have been matched to the wrong inputs, because they name other inputs too.

        Suppose that `failed 4, near 5` was matched to input 4, and that input 5 is *settled*: it has its output. If the
        dead letter is really about 5, then 4 was lost. The result depends on the order of the two inputs:

        - If a dead letter names a later input, as here, it may be a notice about a gap. The match is uncertain.
        - Otherwise, if one names an earlier input, dead letters are taken to be about the last input that they name.
          There is no warning.
        - If the order is not known, the match is reported as an assumption.

        There is no doubt if the user has stated where the ID is, or if it is in the dead letter's key or in its copy of
        the input.
        """
        location = self._location
        if self._verify.effective_contract.dead_letter_id is not None or location.is_inputs_own:
            return None
        # If the matched ID is at the end or in the middle of a text, another input in that text is settled by any
        # output, even a dead letter. With any other location, it needs normal output.
        is_after_other_id = location.part in ("last", "labeled")

        def is_settled(entry: TrackedInput) -> bool:
            return bool(entry.outputs if is_after_other_id else self._tracker.outputs_of(entry, ANYWHERE))

        letters = filter(self._matched, self._records)
        settled_inputs_by_letter = {letter: list(filter(is_settled, self._quoted_inputs(letter))) for letter in letters}
        # A dead letter that names no settled input must be about the one that it was matched to, which confirms the
        # location. It cannot confirm a location such as "the last ID", because a text's only ID is also its first.
        is_location_shown = not all(settled_inputs_by_letter.values()) and not is_after_other_id
        if is_location_shown or not any(settled_inputs_by_letter.values()):
            return None
        evidence = f"Dead letters were matched by {shown(str(location))}, but they also name"
        fix = self._dead_letter_fix()
        pairs = [(letter, other) for letter, others in settled_inputs_by_letter.items() for other in others]
        if notices := [letter for letter, other in pairs if self._came_after_inputs_of(other, letter)]:
            return _uncertain(f"{evidence} later inputs that are done, as in {quoted(notices[0])}", fix)
        if any(self._is_later(entry, other) for letter, other in pairs for entry in self._matched(letter)):
            return None
        evidence += f" inputs that are done, as in {quoted(pairs[0][0])}"
        return _assumed(evidence, "a dead letter is for the input that has no output.", fix)

    def _dead_letter_fix(self) -> str:
        return f"set {self._verify.setting_name('dead-letter-id')} to the location of the input that failed."

    # --- queries -----------------------------------------------------------------------------------

    def _fields(self, record: ServiceRecord) -> Sequence[IdField]:
        """Return a record's fields that have IDs from this route's input topic."""
        return self._matcher.fields(record).get(self._route.input_topic, ())

    def _checked(self) -> list[TrackedInput]:
        return [entry for entry in self._assessment.comparison.checked() if self._is_from_topic(entry)]

    def _is_from_topic(self, entry: TrackedInput) -> bool:
        return entry.record.topic == self._route.input_topic

    def _due(self, entry: TrackedInput) -> int:
        """Return how many outputs an input should have in this destination, or else in all together, or else 1."""
        due = self._tracker.due(entry)
        return due.get(self._route.destination, due.get(ANYWHERE, 1))

    def _matched(self, record: ServiceRecord) -> list[TrackedInput]:
        """Return the inputs that a record counts for."""
        entries = (self._tracker.inputs[number] for number in self._matcher.numbers(record))
        return list(filter(self._is_from_topic, entries))

    def _quoted_inputs(self, record: ServiceRecord) -> list[TrackedInput]:
        """Return the inputs that a record names but does not count for.

        A list of IDs that includes the record's own input is just its batch, and is ignored unless it is the location.
        """
        own, fields = set(self._matcher.numbers(record)), self._fields(record)
        lists = {field.name for field in fields if field.is_bare and own.intersection(field.numbers)}
        candidates = (field for field in fields if field.name not in lists or field.name == self._location.field)
        return [self._tracker.inputs[number] for number in SEVERAL_FIELDS.numbers(candidates) if number not in own]

    def _names_later_input(self, record: ServiceRecord) -> bool:
        return any(self._came_after_inputs_of(other, record) for other in self._quoted_inputs(record))

    def _came_after_inputs_of(self, entry: TrackedInput, record: ServiceRecord) -> bool:
        """Whether the service got an input after those that a record counts for."""
        return {self._is_later(entry, own) for own in self._matched(record)} == {True}

    def _is_later(self, entry: TrackedInput, other: TrackedInput) -> bool:
        """Whether the recording shows that the service handled an input after another.

        Partitions have no common order, so between them only a commit before the later input was sent shows that.

        If the service may have got `other` more than once, it may also have handled it last.
        """
        if self._assessment.was_repeated(other):
            return False
        if entry.source == other.source:
            return entry.number > other.number
        commit = self._assessment.activity.commit_past(other.source, other.offsets[0]) if other.offsets else None
        return commit is not None and commit.time_us < entry.sent_us


def _uncertain(evidence: str, fix: str) -> ServiceFinding:
    """Return the warning for a match that the recording gives reason to doubt."""
    cause = Cause("id-location", "the outputs do not show which of their IDs identifies the input.", fix)
    return ServiceFinding("match", "warn", 1, "uncertain location of the ID", cause, evidence)


def _assumed(evidence: str, assumption: str, fix: str) -> ServiceFinding:
    """Return the warning for a match that nothing contradicts, but that rests on an assumption."""
    cause = Cause("assumed-match", f"the result assumes that {assumption} Otherwise some inputs are lost.", fix)
    return ServiceFinding("match", "warn", 1, "outputs matched by an assumption", cause, evidence)
