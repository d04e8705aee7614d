"""Protobuf as people write it: the field names of the .proto file, Confluent's decimals as numbers, and ISO dates.

Protobuf's own JSON parser rounds long numbers, skips what is not base64, and takes `true` for 1. Values are therefore
checked here first.
"""

from __future__ import annotations

import base64
import re
from datetime import date
from functools import lru_cache
from typing import Any

from google.protobuf.descriptor import FieldDescriptor

from fencepost.base.json_text import read_exact
from fencepost.lab.schemas.numbers import (
    NOT_FINITE,
    decimal_of,
    exact_double,
    is_number,
    nearest_float,
    parse_decimal,
    quoted,
    scale_of,
    unscaled_bytes,
    whole_number,
    write_exact,
)
from fencepost.lab.schemas.protobuf_format import ProtobufSchema, read_indexes

_DECIMAL, _DATE = "confluent.type.Decimal", "google.type.Date"
_INTEGERS = {
    FieldDescriptor.CPPTYPE_INT32: ("int32", range(-(2**31), 2**31)),
    FieldDescriptor.CPPTYPE_INT64: ("int64", range(-(2**63), 2**63)),
    FieldDescriptor.CPPTYPE_UINT32: ("uint32", range(2**32)),
    FieldDescriptor.CPPTYPE_UINT64: ("uint64", range(2**64)),
}
_BASE64 = re.compile(r"([\w+/-]{4})*([\w+/-][AQgw](==)?|[\w+/-]{2}[AEIMQUYcgkosw048]=?)?", re.ASCII)
_TEXT_FORMS = {
    "google.protobuf.Timestamp": (
        re.compile(r"\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d(\.\d{1,9})?(Z|[+-]\d\d:\d\d)", re.ASCII),
        "2027-03-06T14:30:00Z",
    ),
    "google.protobuf.Duration": (re.compile(r"-?\d+(\.\d{1,9})?s", re.ASCII), "1.5s"),
    "google.protobuf.FieldMask": (re.compile(r"[A-Za-z0-9.,]*"), "id,unitPrice"),
}
"""The messages that JSON has as a string, each with its pattern and an example."""


class ReadableProtobuf(ProtobufSchema):
    """Encodes what it decodes, and also Protobuf's own JSON mapping."""

    def message_of(self, payload: bytes) -> str:
        """Return the message type that a payload's leading indexes select. Raises ValueError."""
        return str(self._indexed(read_indexes(payload)[0]).full_name)

    def _parse(self, text: str, message: Any) -> None:
        from google.protobuf.json_format import ParseDict

        ParseDict(_message(read_exact(text), message.DESCRIPTOR, "value"), message, descriptor_pool=self._pool)

    def _format(self, value: Any, descriptor: Any) -> str:
        return write_exact(_readable(value, descriptor))


@lru_cache(maxsize=1024)
def _fields(message: Any) -> dict[str, Any]:
    """Return a message's fields by both of their names."""
    return {field.json_name: field for field in message.fields} | {field.name: field for field in message.fields}


def _is_map(field: Any) -> bool:
    return field.message_type is not None and field.message_type.GetOptions().map_entry


def _message(given: Any, message: Any, path: str) -> Any:
    """Convert a JSON value to Protobuf's JSON mapping. Raises ValueError with the path of a mismatch."""
    name = message.full_name
    if message.file.name == "google/protobuf/wrappers.proto":
        return _single(given, message.fields_by_name["value"], path)
    if message.file.name == "google/protobuf/struct.proto":
        return _untyped(given, path)
    if name in _TEXT_FORMS or (name in (_DECIMAL, _DATE) and not isinstance(given, dict)):
        try:
            return _short_form(given, name)
        except ValueError as error:
            raise ValueError(f"{path}: {error}") from None
    if not isinstance(given, dict):
        raise ValueError(f"{path}: {message.name} must be a JSON object, not {quoted(given)}")
    if name == "google.protobuf.Any":
        return _packed(given, message.file.pool, path)
    fields, converted = _fields(message), {}
    for key, content in given.items():
        field = fields.get(key)
        if field is None and key.startswith("["):  # an extension, which Protobuf's parser looks up
            converted[key] = _untyped(content, f"{path}.{key}", keeps_integers=True)
        elif field is None:
            raise ValueError(f"{path}: {name} has no field {key}; it has {', '.join(message.fields_by_name)}")
        elif field.json_name in converted:
            raise ValueError(f"{path}.{field.name} appears twice")
        else:
            converted[field.json_name] = None if content is None else _field(content, field, f"{path}.{key}")
    return converted


def _field(given: Any, field: Any, path: str) -> Any:
    if _is_map(field):
        if not isinstance(given, dict):
            raise ValueError(f"{path}: {quoted(given)} is not a valid map; write an object in {{ }}")
        key_field, value_field = field.message_type.fields
        entries = {}
        for key, child in given.items():
            stored_key = str(_single(key, key_field, path)) if key_field.cpp_type in _INTEGERS else key
            if stored_key in entries:
                raise ValueError(f"{path}.{stored_key} appears twice")
            entries[stored_key] = _single(child, value_field, f"{path}.{key}")
        return entries
    # `label` is missing from new releases of protobuf, and `is_repeated` from old ones.
    if not isinstance(field.default_value, list):
        return _single(given, field, path)
    if not isinstance(given, list):
        raise ValueError(f"{path}: the field is repeated; write a list in [ ], not {quoted(given)}")
    return [_single(element, field, f"{path}[{index}]") for index, element in enumerate(given)]


def _single(given: Any, field: Any, path: str) -> Any:
    if field.message_type is not None:
        return _message(given, field.message_type, path)
    try:
        return _scalar(given, field)
    except ValueError as error:
        raise ValueError(f"{path}: {error}") from None


def _scalar(given: Any, field: Any) -> Any:
    kind = field.cpp_type
    if kind in _INTEGERS:
        return whole_number(_unquoted(given), *_INTEGERS[kind])
    if kind in (field.CPPTYPE_FLOAT, field.CPPTYPE_DOUBLE):
        convert = nearest_float if kind == field.CPPTYPE_FLOAT else exact_double
        return given if given in NOT_FINITE else convert(_unquoted(given))
    if kind == field.CPPTYPE_ENUM:
        return _enum_value(given, field.enum_type)
    if kind == field.CPPTYPE_BOOL:
        is_valid, expected = isinstance(given, bool), "bool; write true or false"
    elif field.type == field.TYPE_BYTES:
        is_valid = isinstance(given, str) and _BASE64.fullmatch(given) is not None
        expected = 'bytes; write base64, such as "dGVh"'
    else:
        is_valid, expected = isinstance(given, str), "string; write text in double quotes"
    if not is_valid:
        raise ValueError(f"{quoted(given)} is not a valid {expected}")
    return given


def _unquoted(given: Any) -> Any:
    """Protobuf's JSON may have any number in quotes. Other text is returned for the caller to reject."""
    if not isinstance(given, str):
        return given
    try:
        number = parse_decimal(given)
    except ValueError:
        return given
    return int(number) if given.lstrip("-").isdecimal() else number


def _enum_value(given: Any, enum: Any) -> Any:
    if given is None and enum.full_name == "google.protobuf.NullValue":
        return None
    if isinstance(given, str) and given in enum.values_by_name:
        return given
    if not is_number(number := _unquoted(given)):
        raise ValueError(f"{quoted(given)} is not a valid {enum.name}, which is {', '.join(enum.values_by_name)}")
    return whole_number(number, enum.name, _INTEGERS[FieldDescriptor.CPPTYPE_INT32][1])


def _untyped(given: Any, path: str, *, keeps_integers: bool = False) -> Any:
    """Convert free-form JSON, whose numbers are stored as doubles."""
    if isinstance(given, dict):
        return {key: _untyped(child, f"{path}.{key}", keeps_integers=keeps_integers) for key, child in given.items()}
    if isinstance(given, list):
        return [_untyped(child, f"{path}[{at}]", keeps_integers=keeps_integers) for at, child in enumerate(given)]
    if not is_number(given) or (keeps_integers and isinstance(given, int)):
        return given
    try:
        return exact_double(given)
    except ValueError as error:
        raise ValueError(f"{path}: {error}") from None


def _packed(given: dict[str, Any], pool: Any, path: str) -> dict[str, Any]:
    """Convert a `google.protobuf.Any`."""
    if not given:
        return given
    content = dict(given)
    url = content.pop("@type", None)
    try:
        message = pool.FindMessageTypeByName(str(url).rpartition("/")[2])
    except KeyError:
        expected = 'a message of the schema or its imports, as in "type.googleapis.com/shop.Order"'
        raise ValueError(f"{path}: @type must name {expected}") from None
    if message.full_name.startswith("google.protobuf.") and list(content) == ["value"]:
        return {"@type": url, "value": _message(content["value"], message, path)}
    return {"@type": url, **_message(content, message, path)}


def _short_form(given: Any, name: str) -> Any:
    if name == _DECIMAL:
        number = parse_decimal(given)
        scale = scale_of(number)
        unscaled = unscaled_bytes(number, scale)
        precision = len(decimal_of(unscaled, 0).as_tuple().digits)
        return {"value": base64.b64encode(unscaled).decode(), "precision": precision, "scale": scale}
    if name == _DATE:
        try:
            day = date.fromisoformat(given)
        except (ValueError, TypeError):
            raise ValueError(f"{quoted(given)} is not a date, such as 2027-03-06") from None
        return {"year": day.year, "month": day.month, "day": day.day}
    pattern, example = _TEXT_FORMS[name]
    if not isinstance(given, str) or not pattern.fullmatch(given):
        raise ValueError(f"{quoted(given)} is not a {name}, such as {example}")
    return given


def _readable(value: Any, message: Any) -> Any:
    """Convert Protobuf's JSON mapping to the readable form."""
    if message is None or message.full_name.startswith("google.protobuf."):
        return value
    if isinstance(value, list):
        return [_readable(element, message) for element in value]
    if message.full_name == _DECIMAL:
        return decimal_of(base64.b64decode(value.get("value", "")), value.get("scale", 0))
    if message.full_name == _DATE:
        try:
            return date(*(value.get(part, 0) for part in ("year", "month", "day"))).isoformat()
        except ValueError:
            return value  # a partial date, such as a birthday without a year
    if message.GetOptions().map_entry:
        return {key: _readable(child, message.fields_by_name["value"].message_type) for key, child in value.items()}
    fields, converted = _fields(message), {}
    for key, content in value.items():
        if key in fields:
            converted[fields[key].name] = _readable(content, fields[key].message_type)
        else:
            converted[key] = content
    return converted
