"""Read the fields that a contract names from an input or an output."""

from __future__ import annotations

import json
from collections.abc import Iterable, Mapping

from fencepost.service.recording.output_numbers import as_number
from fencepost.service.recording.records import ServiceRecord, readable, readable_value
from fencepost.service.recording.value_formats import json_field, row_columns, separated_columns

NULL_COLUMNS = ("", "NULL", "null", "None", "\\N")
"""How database clients and Python print a null."""


def field_text(record: ServiceRecord, name: str) -> str | None:
    """Return a field of a record as text, or None if the record has no such field."""
    kind, _, argument = name.partition(":")
    if name == "key":
        return None if record.key is None else record.decoded_key or readable(record.key)
    if kind == "header":
        return next((readable(value) for header, value in record.headers if header.lower() == argument.lower()), None)
    if record.value is None:
        return None
    text = readable_value(record)
    if name == "value":
        return text
    if kind == "column":
        return next(iter(row_columns(text)[int(argument) - 1 :]), None)
    value = json_field(text, argument or name, or_camel_case=True)
    return value if value is None or isinstance(value, str) else json.dumps(value, sort_keys=True, ensure_ascii=False)


def field_texts(record: ServiceRecord, names: Iterable[str]) -> tuple[str | None, ...]:
    """Return several fields of a record."""
    return tuple(field_text(record, name) for name in names)


def is_same(text: str | None, other: str | None) -> bool:
    """Whether two fields are equal. Numbers may be spelled differently, as 1.5 and 1.50 are."""
    if text is None or other is None or text == other:
        return text == other
    if (number := as_number(text)) is not None:
        return number == as_number(other)
    document = json_field(text, "")
    return isinstance(document, dict | list) and _is_same_json(document, json_field(other, ""))


def _is_same_json(document: object, other: object) -> bool:
    pending = [(document, other)]
    while pending:
        match pending.pop():
            case dict() as left, dict() as right if left.keys() == right.keys():
                pending += ((left[name], right[name]) for name in left)
            case list() as items, list() as others if len(items) == len(others):
                pending += zip(items, others, strict=True)
            case first, second if first != second or isinstance(first, bool) != isinstance(second, bool):
                return False
    return True


def has_any_value(record: ServiceRecord, values: Mapping[str, Iterable[str]]) -> bool:
    """Whether any of some fields has one of the values that are listed for it."""
    return any(is_same(value, field_text(record, name)) for name, listed in values.items() for value in listed)


def field_names(record: ServiceRecord) -> list[str]:
    """Return `key`, and the top-level fields of a value that is a JSON object."""
    document = json_field(field_text(record, "value") or "", "")
    names = filter(None, document) if isinstance(document, dict) else ()
    return ["key", *(f"field:{name}" if name in ("key", "value") or ":" in name else name for name in names)]


def field_values(text: str) -> list[str]:
    """Return the top-level values of a JSON object, or else the columns of a row."""
    document = json_field(text, "")
    return [json.dumps(value) for value in document.values()] if isinstance(document, dict) else separated_columns(text)
