"""Find the fields of a record that hold IDs of inputs. The verdict's `id_locations` decides which of them count.

A field is named as in a contract, such as `key`, `header:source`, `field:order.id` or `column:2`. The items of a list
share one name, such as `field:orders.*`. A string that holds JSON has fields of its own.
"""

from __future__ import annotations

import base64
import re
from collections.abc import Callable, Iterator, Sequence
from typing import NamedTuple, Protocol

from fencepost.scenario.language.programs.contract import DeadLetterEncoding
from fencepost.service.recording.id_texts import IdText
from fencepost.service.recording.records import IdMatch, ServiceRecord, readable_value
from fencepost.service.recording.tracker import TrackedInput
from fencepost.service.recording.value_formats import json_field, json_text, row_columns

_DEPTH_MAX = 50

DECODERS: dict[DeadLetterEncoding, Callable[[str], bytes]] = {
    "base64": lambda text: base64.b64decode(text.replace("-", "+").replace("_", "/") + "=="),
    "hex": bytes.fromhex,
}


class IdScheme(Protocol):
    """The form of a run's IDs. Fencepost generates them for a service, and the user chooses them for a goal."""

    def id_parts(self, record: ServiceRecord, *, anywhere: bool = False) -> list[tuple[str, str]]:
        """Return the name and the text of each part of a record that may hold an ID.

        `anywhere` is for a dead letter or a retry, which may wrap its input in any way.
        """

    def find_ids(self, text: str, count: int) -> list[IdMatch]:
        """Return the IDs of the first `count` inputs in a text."""


class IdField(NamedTuple):
    """A field, with the inputs whose IDs it has, in their order."""

    name: str
    numbers: tuple[int, ...]
    text: IdText
    copied: tuple[int, ...] = ()
    """The inputs whose whole value is in the field. Only dead letters are searched for these."""

    @property
    def is_bare(self) -> bool:
        """Whether it has only IDs, and no words between or around them."""
        return self.text.is_bare


class FieldFinder:
    """`inputs` may still grow. `encoding` is that of the inputs inside dead letters."""

    def __init__(
        self, scheme: IdScheme, inputs: Sequence[TrackedInput], encoding: DeadLetterEncoding | None = None
    ) -> None:
        self._scheme = scheme
        self._inputs = inputs
        self._encoding = encoding

    def fields(self, record: ServiceRecord, *, is_wrapped: bool = False) -> list[IdField]:
        """Return the fields with IDs, those of the value first. A record that `is_wrapped` may contain its input."""
        id_fields: list[IdField] = []
        for name, text in self._scheme.id_parts(record, anywhere=is_wrapped):
            is_row = not record.topic and name == "value"
            id_fields += self._fields_of(name, text, is_row=is_row, is_wrapped=is_wrapped)
        return id_fields

    def _fields_of(self, name: str, text: str, *, is_row: bool, is_wrapped: bool, depth: int = 0) -> list[IdField]:
        matches = self._scheme.find_ids(text, len(self._inputs))
        encoding = self._encoding if is_wrapped else None
        if not matches and encoding is None:
            return []
        parts = _parts(name, text, is_row=is_row) if depth < _DEPTH_MAX else []
        if not parts and not matches and encoding is not None and depth < _DEPTH_MAX:
            parts = [(name, decoded)] if (decoded := _decoded(text, encoding)) else []
        inner = [
            field
            for part_name, part in parts
            for field in self._fields_of(part_name, part, is_row=False, is_wrapped=is_wrapped, depth=depth + 1)
        ]
        numbers = tuple(dict.fromkeys(match.number for match in matches))
        copied = tuple(number for number in numbers if self._is_copied(number, text)) if is_wrapped else ()
        # An ID may be outside of every part, as when a pattern includes the name of its field.
        if not set(numbers) <= {number for field in inner for number in field.numbers}:
            return [IdField(name, numbers, IdText(text, matches), copied)]
        return [IdField(name, (), IdText(text, ()), copied), *inner] if copied else inner

    def _is_copied(self, number: int, text: str) -> bool:
        value = readable_value(self._inputs[number].record)
        return bool(value) and value in text


def _parts(name: str, text: str, *, is_row: bool) -> list[tuple[str, str]]:
    """Split a text into the fields of its JSON, or into its columns. Other text has no parts."""
    document = json_field(text, "")
    if document is None and "\n" in text:
        lines = [json_field(line, "") for line in text.splitlines() if line.strip()]
        document = lines if all(isinstance(line, dict) for line in lines) else None
    if isinstance(document, dict | list):
        return list(_members("field:" if name == "value" else f"{name}.", document))
    if isinstance(document, str):
        return [(name, document)]
    if is_row and ("|" in text or "\t" in text):
        return [(f"column:{position}", column) for position, column in enumerate(row_columns(text), start=1)]
    return []


def _members(prefix: str, document: dict[str, object] | list[object]) -> Iterator[tuple[str, str]]:
    """Yield the items of a list, or the fields of an object. An object that is keyed by ID serves as a list."""
    if isinstance(document, list):
        yield from ((f"{prefix}*", json_text(item)) for item in document)
        return
    for name, value in document.items():
        if is_index(name):
            yield f"{prefix}(names)", name
        yield prefix + ("*" if is_index(name) else name), json_text(value)


def is_index(name: str) -> bool:
    """Whether the name of a JSON member is a number or has an ID, so that it differs between records."""
    return name.isdigit() or bool(re.search("[0-9]{9}", name))


def _decoded(text: str, encoding: DeadLetterEncoding) -> str:
    try:
        return DECODERS[encoding](text).decode(errors="replace")
    except ValueError:  # other fields, such as the error, are plain text
        return ""
