"""Find the inputs that a dead letter is for. Its error text may quote the ID of another, such as the first to fail."""

from __future__ import annotations

import re
from collections.abc import Iterator, Sequence

from fencepost.service.recording.records import RecordFormat, ServiceRecord, json_field, readable_value
from fencepost.service.recording.tracker import TrackedInput

_LIST = re.compile(r"[\W0-9]+")


def dead_letter_numbers(
    letter: ServiceRecord, records: RecordFormat, inputs: Sequence[TrackedInput]
) -> tuple[int, ...]:
    """Return the inputs that a dead letter is certainly for, or else all that it mentions."""
    certain = certain_numbers(letter, records, inputs)
    return certain or records.numbers_in(" ".join(records.id_texts(letter, anywhere=True)), len(inputs))


def certain_numbers(letter: ServiceRecord, records: RecordFormat, inputs: Sequence[TrackedInput]) -> tuple[int, ...]:
    """Return the only input, or those whose ID is in a field of its own, or else those that it includes whole."""
    count, texts = len(inputs), records.id_texts(letter, anywhere=True)
    mentioned = records.numbers_in(" ".join(texts), count)
    if len(mentioned) <= 1:
        return records.numbers(letter, count, anywhere=True)
    fields = {field for text in texts for field in _fields(text)}

    def has_own_field(number: int) -> bool:
        record_id = str(records.first_id + number)
        own = (field for text in records.id_texts(inputs[number].record, anywhere=True) for field in _fields(text))
        return any(record_id in field and field in fields for field in (record_id, *own))

    def places(number: int) -> set[str]:
        value = readable_value(inputs[number].record)
        return {field for field in fields if value and value in field}

    if own := tuple(filter(has_own_field, mentioned)):
        # A batch may have the key of its first input, and all of them as text in its value.
        batches = {field for number in own for field in places(number)}
        return tuple(number for number in mentioned if number in own or places(number) & batches)
    return tuple(filter(places, mentioned))


def _fields(text: str) -> Iterator[str]:
    """Yield the scalars of a JSON document, and of the documents in its strings.

    Other text is one field, unless it is only a list of numbers.
    """
    pending: list[object] = [text]
    while pending:
        value = pending.pop()
        document = json_field(value, "") if isinstance(value, str) else value
        if isinstance(document, dict | list):
            pending += document.values() if isinstance(document, dict) else document
        else:
            yield str(value)
            if _LIST.fullmatch(str(value)):
                yield from re.findall("[0-9]+", str(value))
