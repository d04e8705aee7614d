"""Find the inputs that a dead letter is for. Its error text may quote the ID of another, such as the first to fail."""

from __future__ import annotations

import re
from collections.abc import Iterator, Sequence
from typing import NamedTuple

from fencepost.service.recording.records import RecordFormat, ServiceRecord, json_field, readable_value
from fencepost.service.recording.tracker import TrackedInput

_LIST = re.compile(r"[\W0-9]+")
_NUMBER = re.compile("[0-9]+")


class _Field(NamedTuple):
    """A scalar in a record. The items of a list have the same `path`."""

    path: str
    text: str


def dead_letter_numbers(
    letter: ServiceRecord, records: RecordFormat, inputs: Sequence[TrackedInput]
) -> tuple[int, ...]:
    """Return the inputs that have a field in a dead letter, or else all that it mentions."""
    mentioned = _mentioned(letter, records, len(inputs))
    if len(mentioned) <= 1:
        return records.numbers(letter, len(inputs), anywhere=True) or mentioned
    return tuple(_paths(letter, records, inputs)) or mentioned


def is_for_all(letter: ServiceRecord, records: RecordFormat, inputs: Sequence[TrackedInput]) -> bool:
    """Whether a dead letter has its inputs in one list. Of `id` and `previous_id`, only one has failed."""
    paths = _paths(letter, records, inputs)
    return bool(paths and set.intersection(*paths.values()))


def _mentioned(letter: ServiceRecord, records: RecordFormat, count: int) -> tuple[int, ...]:
    return records.numbers_in(" ".join(records.id_texts(letter, anywhere=True)), count)


def _paths(letter: ServiceRecord, records: RecordFormat, inputs: Sequence[TrackedInput]) -> dict[int, set[str]]:
    """Locate the inputs whose ID is in a field of its own, or else those that a dead letter includes whole."""
    fields = set(_fields(letter, records))

    def with_id(number: int) -> set[_Field]:
        record_id = str(records.first_id + number)
        own = {record_id, *(one.text for one in _fields(inputs[number].record, records) if record_id in one.text)}
        return {one for one in fields if one.text in own}

    def with_value(number: int) -> set[_Field]:
        value = readable_value(inputs[number].record)
        return {one for one in fields if value and value in one.text}

    found = {number: with_id(number) | with_value(number) for number in _mentioned(letter, records, len(inputs))}
    # A batch may have the key of its first input, and all of them as text in its value.
    accepted = {one for number in filter(with_id, found) for one in found[number]} or fields
    return {number: {one.path for one in own} for number, own in found.items() if own & accepted}


def _fields(record: ServiceRecord, records: RecordFormat) -> Iterator[_Field]:
    """Yield the scalars of a record's JSON documents, and of the documents in their strings.

    Other text is one field, unless it is only a list of numbers.
    """
    texts = records.id_texts(record, anywhere=True)
    pending: list[tuple[str, object]] = [(str(index), text) for index, text in enumerate(texts)]
    while pending:
        path, value = pending.pop()
        document = json_field(value, "") if isinstance(value, str) else value
        if isinstance(document, dict):  # one that is keyed by ID or offset serves as a list
            pending += ((f"{path}.{'' if name.isdigit() else name}", one) for name, one in document.items())
        elif isinstance(document, list):
            pending += ((path, one) for one in document)
        else:
            yield _Field(path, str(value))
            if _LIST.fullmatch(str(value)):
                yield from (_Field(path, one) for one in _NUMBER.findall(str(value)))
