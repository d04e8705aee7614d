"""Match outputs to inputs by one location of the ID in each destination. A mention elsewhere counts for nothing.

A *location* is a key, a header, a field, a column, one position in a text, or the items of one list. If the outputs
have different IDs in several locations, the contract is tried with each, and the one that leaves the fewest inputs
without output is used. Each input topic has its own location, because a join puts the IDs of two topics into two
fields.

`fencepost test` makes that choice once, in the baseline, and every schedule uses it. A fault therefore cannot move the
location to a field that hides a loss. A run chooses for itself only where the baseline could not: for dead letters, for
a destination that had no output, and in `verify`, which has no baseline.

For example, a service drops order 2, and writes `{"order": 1, "previous": 0}` and `{"order": 3, "previous": 2}`. By
`order`, input 2 lacks output. By `previous`, inputs 1 and 3 do. So the location is `order`, and input 2 is lost.

A destination may also hold several kinds of records. One without an ID in the chosen location belongs to the only input
that it names, or to those in a field that has only IDs. A field that has held a mention never counts.
`id_findings.py` reports such matches.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from itertools import chain
from typing import Final, NamedTuple

from fencepost.scenario.language.programs.program import IdPart, LearnedLocation, Verify
from fencepost.service.recording.id_fields import FieldFinder, IdField
from fencepost.service.recording.records import ServiceRecord
from fencepost.service.recording.tracker import ANYWHERE, InputTracker, TrackedInput

_ITEMS: Final = ("first item", "last item")


class Location(NamedTuple):
    """A field, and the part of it that counts if it is a text or a list with several IDs."""

    field: str
    part: IdPart = "all"
    label: str = ""
    """For the part `labeled`, one of `IdText.labels`."""

    def __str__(self) -> str:
        if self.label:
            return f"the ID {self.label} in {self.field}"
        prefixes = {"all": "", "first": "the first ID in ", "last": "the last ID in ", "copy": "the input's copy in "}
        return prefixes.get(self.part, f"the {self.part} of ") + self.field

    @property
    def is_inputs_own(self) -> bool:
        """Whether a dead letter repeats its input here, which no mention of another input does."""
        return self.part == "copy" or self.field == "key"

    @property
    def is_list(self) -> bool:
        """Whether the field is in the items of a JSON list, or in an object that is keyed by ID."""
        return "*" in self.field or self.field.endswith("(names)")

    @property
    def is_part_of_text(self) -> bool:
        """Whether the field has other IDs, which do not count."""
        return self.part in ("first", "last", "labeled")

    def numbers(self, fields: Iterable[IdField]) -> tuple[int, ...]:
        """Return the numbers of the inputs whose IDs a record has in this location, given the record's `fields`.

        `part` selects among several IDs in the field. A `label` selects by position in a text, such as `in column 2`,
        and the part `copy` selects the inputs whose whole value the field contains.
        """
        numbers: list[int] = []
        for name, ids, text, copied in fields:
            is_this_field = self.field in (name, SEVERAL_FIELDS.field)  # that location takes every field
            if not is_this_field:
                continue
            if self.label:
                numbers += (number for number in text.labels.get(self.label, ()) if number in ids)
            else:
                ids_by_part = {"first": ids[:1], "last": ids[-1:], "copy": copied}
                numbers += ids_by_part.get(self.part, ids)
        # Each item of a JSON list is a field of its own, so these parts select among the IDs of all the fields.
        items_by_part = {"first item": numbers[:1], "last item": numbers[-1:]}
        return tuple(dict.fromkeys(items_by_part.get(self.part, numbers)))


SEVERAL_FIELDS = Location("several fields")
"""For outputs that each combine inputs of one topic, as a trade has a buyer's and a seller's order."""


class Route(NamedTuple):
    """The way from an input topic to a destination."""

    input_topic: str
    destination: str


class Misfit(NamedTuple):
    """How far the outputs are from the contract under some locations.

    `missing` counts the inputs without output, and `overdue` those of them that the run waited for. `surplus` counts
    the outputs that the contract does not require, or that have no ID in the location.
    """

    overdue: int
    missing: int
    surplus: int

    @property
    def total(self) -> int:
        """The number of inputs and outputs that do not fit."""
        return self.missing + self.surplus

    def is_rival_of(self, other: Misfit) -> bool:
        """Whether this fits the outputs as well as another, although it shows a loss that the other does not."""
        is_tie = (self.missing, self.surplus) == (other.missing, other.surplus)
        return self.overdue > other.overdue and (is_tie or self.total < other.total)


class OutputMatcher:
    """Decides which inputs each output belongs to. Until `choose` has seen a destination's outputs, every ID counts.

    `was_repeated` says whether the service got an input twice, so that a second output does not count against a
    location.
    """

    def __init__(
        self, verify: Verify, tracker: InputTracker, finder: FieldFinder, was_repeated: Callable[[TrackedInput], bool]
    ) -> None:
        """Begin without any location chosen. A location is where an output has its input's ID, such as a field."""
        self.locations: dict[Route, Location] = {}
        """The chosen location for each route, which is a pair of an input topic and a destination."""
        self.rivals: dict[Route, Location] = {}
        """A location that fits the outputs as well as the chosen one, but by which some inputs lack output."""

        self.guesses: dict[Route, Misfit] = {}
        """The routes whose outputs were guessed to be batches of several inputs, with the mismatches that remain."""

        self.learned = {
            Route(location.input_topic, location.destination): location for location in verify.learned.locations
        }
        """The baseline's choices."""

        self._verify = verify
        self._tracker = tracker
        self._finder = finder
        self._was_repeated = was_repeated
        self._fields: dict[ServiceRecord, dict[str, list[IdField]]] = {}
        """A cache of each record's fields with IDs, by input topic."""
        self._mentions: dict[Route, set[str]] = {}
        """The fields that have named other inputs than a record's own, as `previous` would. They never count."""

    def _may_wrap_input(self, topic: str) -> bool:
        """Whether a topic has dead letters or retries, which may contain their input in any way."""
        # The topic "" stands for the rows of the data store.
        is_destination = topic in ("", *self._verify.output, *self._verify.sinks)
        return topic in self._tracker.dead_letter_topics or not is_destination

    def fields(self, record: ServiceRecord) -> Mapping[str, Sequence[IdField]]:
        """Return a record's fields that have IDs of inputs, by the topic of those inputs.

        There are none if the user compares only final values. A dead letter or a retry may wrap its input in any way,
        so all of it is searched.
        """
        if self._verify.compare == "values":
            return {}
        if record not in self._fields:
            id_fields = self._finder.fields(record, is_wrapped=self._may_wrap_input(record.topic))
            self._fields[record] = self._by_input_topic(id_fields)
        return self._fields[record]

    def mentioned(self, record: ServiceRecord) -> tuple[int, ...]:
        """Return every input whose ID is in a record."""
        return SEVERAL_FIELDS.numbers(field for fields in self.fields(record).values() for field in fields)

    def numbers(self, record: ServiceRecord) -> tuple[int, ...]:
        """Return the inputs that a record belongs to."""
        return self.located(record) or self._matched_otherwise(record)

    def located(self, record: ServiceRecord) -> tuple[int, ...]:
        """Return the numbers of the inputs whose IDs a record has in the field that was chosen for its destination.

        Until one is chosen, the IDs in all fields count, apart from those in the error text of a dead letter or a
        retry.
        """
        numbers: list[int] = []
        for input_topic, fields in self.fields(record).items():
            if location := self.locations.get(Route(input_topic, record.topic)):
                numbers += location.numbers(fields)
            else:
                numbers += SEVERAL_FIELDS.numbers(self._likely_fields(record, fields))
        return tuple(numbers)

    def _likely_fields(self, record: ServiceRecord, fields: Sequence[IdField]) -> Sequence[IdField]:
        """Without a location, leave out the error text of a dead letter or a retry, which may quote other inputs."""
        bare = [field for field in fields if field.is_bare]
        return bare if bare and self._may_wrap_input(record.topic) else fields

    def _matched_otherwise(self, record: ServiceRecord) -> tuple[int, ...]:
        """Return the inputs of a record that has no ID in the chosen location, if another field identifies them."""
        for input_topic, fields in self.fields(record).items():
            if name := self._other_field(Route(input_topic, record.topic), fields):
                return Location(name).numbers(fields)
        return ()

    def _other_field(self, route: Route, fields: Sequence[IdField]) -> str:
        """Return the field that identifies a record without an ID in the chosen location, or an empty string.

        The field must hold nothing but IDs, unless the record names only one input. A field that has merely mentioned
        an input in another record does not qualify.
        """
        mentions = self._mentions.get(route, ())
        is_about_one_input = len(SEVERAL_FIELDS.numbers(fields)) == 1
        clear = (field for field in fields if field.numbers and (field.is_bare or is_about_one_input))
        return next((field.name for field in clear if field.name not in mentions), "")

    def _by_input_topic(self, fields: Sequence[IdField]) -> dict[str, list[IdField]]:
        """Split a record's fields by the topic of the inputs that they name.

        If some topics have an ID in the record's value, those with one only in its key or headers are left out.
        """
        inputs = self._tracker.inputs
        by_topic: dict[str, list[IdField]] = defaultdict(list)
        for field in fields:
            for topic in dict.fromkeys(inputs[number].record.topic for number in (*field.numbers, *field.copied)):
                numbers = tuple(number for number in field.numbers if inputs[number].record.topic == topic)
                copied = tuple(number for number in field.copied if inputs[number].record.topic == topic)
                by_topic[topic].append(field._replace(numbers=numbers, copied=copied))
        # The key of a join has the ID of the first topic's input, also in an output that is only for another input.
        in_value = {topic: fields for topic, fields in by_topic.items() if any(map(_is_in_value, fields))}
        return in_value or dict(by_topic)

    # --- choosing ----------------------------------------------------------------------------------

    def choose(self, now_us: int) -> None:
        """Decide in which field, or part of one, the outputs have their inputs' IDs, and match all outputs again.

        Each route, from an input topic to a destination, uses the baseline's location. Without one, it starts with its
        likeliest location, and then tries any other candidates.
        """
        outputs = self._outputs_by_route()
        self.locations, self.rivals, self.guesses, self._mentions = {}, {}, {}, {}
        undecided = {}
        for route, records in outputs.items():
            if route in self.learned:
                self._use_learned(route, records)
                continue
            locations, guesses = self._candidates(route, records)
            self._use(route, locations[0], records)
            if len(locations) > 1 or guesses:
                undecided[route] = locations, guesses
        for route, (locations, guesses) in undecided.items():
            self._choose_for(route, locations, guesses, outputs[route])
        self._tracker.match_again(self.numbers)
        self._correct_times(now_us)

    def chosen_locations(self) -> Iterator[LearnedLocation]:
        """Yield each route's location for later runs to use, with the fields that only mention inputs.

        Dead-letter and retry topics are left out, because faults cause other kinds of records there.
        """
        for route, records in self._outputs_by_route().items():
            if self._may_wrap_input(route.destination):
                continue
            location = self.locations[route]
            yield LearnedLocation.model_construct(
                **route._asdict(),
                **location._asdict(),
                has_batches=_has_batches(location, records),
                mentions=sorted(self._mentions[route]),
            )

    def _use_learned(self, route: Route, records: Sequence[Sequence[IdField]]) -> None:
        """Use the baseline's location. A text that had one ID there does not become a batch by naming a second one."""
        learned = self.learned[route]
        location = Location(learned.field, learned.part, learned.label)
        may_have_batches = learned.has_batches or location.is_list or self._verify.output_id is not None
        if not may_have_batches and _has_batches(location, records):
            location = Location(learned.field, "first")
        self._use(route, location, records)
        self._mentions[route].update(learned.mentions)

    def _outputs_by_route(self) -> dict[Route, list[Sequence[IdField]]]:
        outputs: dict[Route, list[Sequence[IdField]]] = defaultdict(list)
        for record in self._tracker.outputs:
            for input_topic, fields in self.fields(record).items():
                outputs[Route(input_topic, record.topic)].append(fields)
        return outputs

    def _correct_times(self, now_us: int) -> None:
        """Correct when each input's first output was seen, now that the locations have changed what counts as one.

        Before a location was chosen, any record that mentioned an input's ID counted as its output. If the input has no
        output now, that time is cleared, or else its output would seem to have appeared and then disappeared. The same
        is done for its time in each destination (`arrivals_us`). An input that has only now got output gets `now_us`.
        """
        for record in self._tracker.outputs:
            for entry in (self._tracker.inputs[number] for number in self.mentioned(record)):
                if not entry.outputs:
                    entry.output_us = entry.first_output = None
                elif entry.output_us is None:
                    entry.output_us, entry.first_output = now_us, entry.outputs[0]
                if record.topic in entry.arrivals_us and not entry.outputs_to(record.topic):
                    entry.arrivals_us = {topic: us for topic, us in entry.arrivals_us.items() if topic != record.topic}

    def _choose_for(
        self,
        route: Route,
        locations: Sequence[Location],
        guesses: Sequence[Location],
        records: Sequence[Sequence[IdField]],
    ) -> None:
        """Try each candidate for the location of a route's IDs, and use the one under which the contract fits best.

        `records` has the ID fields of each output. Normally the best of `locations` is the one that leaves the fewest
        awaited inputs without output (`overdue`). The `closest` candidate is the one with the fewest missing and
        surplus outputs together. It takes the place of the best in two cases:

        - It is another part of the same field, such as only the first ID of a text instead of all its IDs. The first
          or the last item of a JSON list does not qualify.
        - It is one of the `guesses`, which take an output for a batch of all the inputs that it names.

        A choice that rests on a guess, or that has an equally good rival, is noted for a warning.
        """
        # In this comparison, only a dead letter may fall back on another field. Otherwise, a location that few outputs
        # have would get the credit for all those that other fields match.
        is_dead_letter = route.destination in self._tracker.dead_letter_topics
        misfits = {
            location: self._try(route, location, records, matches_otherwise=is_dead_letter)
            for location in (*locations, *guesses)
        }
        # Counting IDs that are merely mentioned leaves fewer inputs without output, but gives others too many. So a
        # guess must win by the total, which includes that surplus.
        closest = min(misfits, key=lambda location: misfits[location].total)
        best = min(locations, key=lambda location: (misfits[location].overdue, misfits[location].total))
        is_part_of_best = closest.field == best.field and closest.part not in _ITEMS
        if closest in guesses or is_part_of_best:
            best = closest
        # If mismatches remain, the destination may hold several kinds of records, each with its own ID field.
        if misfits[best].total and (of_one_kind := self._location_in_one_kind(route, best, locations, records)):
            self._use(route, of_one_kind, records)
            return
        self._use(route, best, records)
        if best in guesses:
            self.guesses[route] = misfits[best]
        if rivals := [location for location in (closest, *locations) if misfits[location].is_rival_of(misfits[best])]:
            self.rivals[route] = rivals[0]

    def _location_in_one_kind(
        self, route: Route, best: Location, locations: Sequence[Location], records: Sequence[Sequence[IdField]]
    ) -> Location | None:
        """Return an ID field that only one kind of record has, if it fits the contract better than `best`.

        Among `{"approved": 2, "previous": 1}` and `{"rejected": 3, "previous": 2}`, only `previous` is in all records,
        but it merely mentions another input. `approved` fits better, once the records that lack it are matched by
        another field. It must leave no surplus output, and no more of the awaited inputs without output.
        """
        whole_fields = (location for location in locations if location.part == "all")
        id_counts = {location: {len(location.numbers(fields)) for fields in records} for location in whole_fields}
        in_some_records = [location for location, counts in id_counts.items() if counts == {0, 1}]
        if route.destination in self._tracker.dead_letter_topics or not set(in_some_records) - {best}:
            return None
        misfit_of_best = self._try(route, best, records, matches_otherwise=True)
        for location in in_some_records:
            misfit = self._try(route, location, records, matches_otherwise=True)
            if not misfit.surplus and misfit.overdue <= misfit_of_best.overdue and misfit.total < misfit_of_best.total:
                return location
        return None

    def _try(
        self, route: Route, location: Location, records: Sequence[Sequence[IdField]], *, matches_otherwise: bool
    ) -> Misfit:
        """Match all outputs to inputs by one candidate location, and return how far they then are from the contract.

        The route and the tracker keep this matching until the caller sets another. With `matches_otherwise`, a record
        without an ID in that location may be matched by another field.
        """
        self._use(route, location, records)
        self._tracker.match_again(self.numbers if matches_otherwise else self.located)
        unmatched = [fields for fields in records if not location.numbers(fields)]
        if matches_otherwise:
            unmatched = [fields for fields in unmatched if not self._other_field(route, fields)]
        return self._measure_misfit(route, records_without_id=len(unmatched))

    def _use(self, route: Route, location: Location, records: Iterable[Sequence[IdField]]) -> None:
        """Set a route's location, and note as mentions the fields in which a record has IDs other than its own.

        For example, by `order`, the field `previous` in `{"order": 2, "previous": 1}` is a mention. It is then never
        used to match a record that lacks `order`.
        """
        self.locations[route] = location
        self._mentions[route] = {
            field.name
            for fields in records
            if (own := location.numbers(fields))
            for field in fields
            if not set(field.numbers) <= set(own)
        }

    def _candidates(self, route: Route, records: Sequence[Sequence[IdField]]) -> tuple[list[Location], list[Location]]:
        """Return the places in which a route's outputs may have their inputs' IDs, as two lists.

        `records` has the ID fields of each output. The first list has the ordinary locations, the likeliest first: a
        field, one position in a text, or the items of a list. The second has guesses, which take an output for a batch
        of all the inputs that it names, although their IDs are not in one list.
        """
        is_dead_letter = route.destination in self._tracker.dead_letter_topics
        by_name: dict[str, list[IdField]] = defaultdict(list)
        for field in chain.from_iterable(records):
            by_name[field.name].append(field)
        locations = dict.fromkeys(
            location for fields in records for field in fields for location in _locations_in(field)
        )
        locations |= dict.fromkeys(location for fields in by_name.values() for location in _labeled_locations(fields))
        # The items of a JSON list have a `*` in their name. The list may really be a row with its own ID and a
        # mention of another, so its first and its last item are candidates too.
        if not is_dead_letter and self._verify.output_id is None:
            lists = [location for location in locations if "*" in location.field]
            locations |= {Location(location.field, part): None for location in lists for part in _ITEMS}
        fields_with_several_ids = {
            name for name, fields in by_name.items() if any(len(field.numbers) > 1 for field in fields)
        }
        not_lists = {name for name in fields_with_several_ids if not _is_list(by_name[name])}
        # For each location, the inputs that it finds in each record.
        matches = {location: tuple(map(location.numbers, records)) for location in (*locations, SEVERAL_FIELDS)}

        def likelihood(location: Location) -> tuple[int, bool, bool, bool]:
            """Prefer a location that more records have, then a copy of the input, then a field with a single ID."""
            return (
                sum(map(bool, matches[location])),
                location.part == "copy",
                location.field not in fields_with_several_ids,
                not location.is_list,
            )

        ranked = sorted(locations, key=likelihood, reverse=True)
        # All the IDs of a field count together only if it is a list. Otherwise that is a guess.
        ordinary = [location for location in ranked if location.part != "all" or location.field not in not_lists]
        most_have_several_ids = 2 * sum(len(numbers) > 1 for numbers in matches[SEVERAL_FIELDS]) > len(records)
        may_guess = (most_have_several_ids or self._verify.output_id is not None) and not is_dead_letter
        guesses = [*map(Location, sorted(not_lists)), SEVERAL_FIELDS] if may_guess else []
        # Of the candidates that match all records alike, keep the likeliest.
        distinct: dict[tuple[tuple[int, ...], ...], Location] = {}
        for location in (*ordinary, *guesses):
            distinct.setdefault(matches[location], location)
        kept = list(distinct.values())
        return [location for location in kept if location in ordinary], [guess for guess in guesses if guess in kept]

    def _measure_misfit(self, route: Route, records_without_id: int) -> Misfit:
        """Count how far a route's outputs, as they are now matched, are from the contract.

        A wrong location leaves inputs without output, gives others too many, or finds no ID in some records. An input
        that the service got twice may have too many anyway, and a dead letter may lack an ID, so these do not count.
        """
        tracker, destination = self._tracker, route.destination
        is_dead_letter_topic = destination in tracker.dead_letter_topics
        lacking: list[int] = []
        surplus = 0 if is_dead_letter_topic else records_without_id
        for entry in tracker.inputs:
            was_given = entry.copies > 0
            if not was_given or entry.record.topic != route.input_topic:
                continue
            due, count = tracker.due(entry), tracker.count(entry, destination)
            is_dead_lettered = bool(tracker.dead_letters(entry))
            # Find how many outputs the input may have in this destination, and whether it lacks any.
            if is_dead_letter_topic:  # one dead letter is plausible, unless the input was processed successfully
                may_have_failed = bool(tracker.incomplete(entry)) or not tracker.outputs_of(entry, ANYWHERE)
                allowed = 1 if may_have_failed else 0
                is_lacking = tracker.lacks_output(entry)
            elif destination in due:
                allowed, is_lacking = due[destination], tracker.lacks_output(entry)
            else:  # the contract gives no number for this destination, so assume one output per input
                allowed, is_lacking = 1, not count and not is_dead_lettered
            if is_lacking:
                lacking.append(entry.number)
            if count > allowed and not self._was_repeated(entry):
                surplus += 1
        overdue = sum(number < tracker.required for number in lacking)  # the run waited only for these inputs
        return Misfit(overdue=overdue, missing=len(lacking), surplus=surplus)


def _has_batches(location: Location, records: Iterable[Sequence[IdField]]) -> bool:
    return any(len(location.numbers(fields)) > 1 for fields in records)


def _is_in_value(field: IdField) -> bool:
    return not field.name.startswith(("key", "header:"))


def _is_list(fields: Sequence[IdField]) -> bool:
    """Whether a field's texts are lists of IDs. A list grows with its items, but a row always has the same columns."""
    column_counts = {field.text.column_count for field in fields}
    has_fixed_columns = len(column_counts) == 1 and 0 not in column_counts  # 0: two IDs share a column
    is_row = has_fixed_columns and len({len(field.text.matches) for field in fields}) > 1
    return not is_row and all(field.is_bare for field in fields if len(field.numbers) > 1)


def _locations_in(field: IdField) -> Iterator[Location]:
    """Yield the parts of a field that may identify a record's input, the likeliest first.

    These are a copy of the input's whole value, all IDs in the field, and its first or its last ID. The first is
    likelier, because a text usually names its own input before those that it quotes.
    """
    if field.copied:
        yield Location(field.name, "copy")
    if field.numbers:
        yield Location(field.name)
    if len(field.numbers) > 1:
        yield Location(field.name, "first")
        yield Location(field.name, "last")


def _labeled_locations(fields: Sequence[IdField]) -> list[Location]:
    """Return locations for an ID in the middle of a text, which neither `first` nor `last` can select.

    `fields` are one field in several records. A label names a position, such as `after "invoice"` or `in column 2`. It
    qualifies if every text has exactly one ID there. None is needed unless some text has three IDs or more.
    """
    texts = [field.text for field in fields if field.numbers]
    if not any(len(text.matches) > 2 for text in texts):
        return []
    common = (label for label in texts[0].labels if all(len(text.labels.get(label, ())) == 1 for text in texts))
    return [Location(fields[0].name, "labeled", label) for label in common]
