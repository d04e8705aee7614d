"""Encodes mappings of fields as Kafka messages, with a writer compiled once from each kio schema.

The encoder of kio 0.6.5 needs an object per struct and a call per number. It is five times slower, which blocks other
clients during a large response.
"""

from __future__ import annotations

from collections.abc import Callable, Mapping
from dataclasses import Field, asdict, fields, is_dataclass
from datetime import datetime, timedelta
from functools import lru_cache
from operator import call
from struct import Struct
from typing import Any, get_args, get_origin
from uuid import UUID

from fencepost.base.ports import Buffer
from fencepost.protocol.wire.primitives import FLOAT64, INT8, INT16, INT32, INT64, NO_TAGS, length, string, tagged
from fencepost.protocol.wire.schema import default_of, without_none

Write = Callable[[Any], bytes]


def write_message(message_class: Any, values: Mapping[str, Any], *, has_all_fields: bool = False) -> bytes:
    """Encode a message. Fields that its version lacks are dropped, and omitted fields get their defaults.

    Set `has_all_fields` for the newest version, where an unknown field is a bug.
    """
    return writer_of(message_class, has_all_fields=has_all_fields)(values)


@lru_cache(maxsize=2048)
def writer_of(entity: Any, *, has_all_fields: bool) -> Write:
    """Return the function that writes a message or a nested struct. It is compiled on first use."""
    names, writers, defaults, optional = [], [], [], []
    for field in fields(entity):
        is_tagged = "tag" in field.metadata
        write_field = _field_writer(entity, field, is_tagged, has_all_fields)
        default = _default_of(field)
        if is_tagged:
            written = b"" if default is None else write_field(default)
            optional.append((field.metadata["tag"], field.name, write_field, written))
        else:
            names.append(field.name)
            writers.append(write_field)
            defaults.append(default)
    optional.sort(key=lambda entry: entry[0])
    plain_names, all_names = set(names), {field.name for field in fields(entity)}
    no_tags = NO_TAGS if entity.__flexible__ else b""

    def write(values: Mapping[str, Any]) -> bytes:
        plain = b"".join(map(call, writers, map(values.get, names, defaults)))
        if plain_names.issuperset(values):
            return plain + no_tags
        # Catch misspelled fields, which would otherwise be dropped silently.
        assert not has_all_fields or values.keys() <= all_names, (entity, list(values))
        given = [
            (tag, value)
            for tag, name, write_field, default in optional
            if values.get(name) is not None and (value := write_field(values[name])) != default
        ]
        return plain + (tagged(given) if given else no_tags)

    return write


def _default_of(field: Field[Any]) -> Any:
    default = default_of(field)
    if is_dataclass(default) and not isinstance(default, type):
        return asdict(default)
    return {} if default == 0 and is_dataclass(field.type) else default


def _field_writer(entity: Any, field: Field[Any], is_tagged: bool, has_all_fields: bool) -> Write:
    flexible: bool = entity.__flexible__
    kind, optional = without_none(field.type)
    if get_origin(kind) is not tuple:
        # A null tagged field is omitted, so a present one needs no null marker.
        return _value_writer(field, kind, optional and not is_tagged, flexible, has_all_fields)
    write_element = _value_writer(field, without_none(get_args(kind)[0])[0], False, flexible, has_all_fields)

    def write_array(values: Any) -> bytes:
        if not values:
            return length(-1 if values is None else 0, flexible)
        return length(len(values), flexible) + b"".join(map(write_element, values))

    return write_array


def _value_writer(field: Field[Any], kind: Any, optional: bool, flexible: bool, has_all_fields: bool) -> Write:
    if is_dataclass(kind):
        assert isinstance(kind, type)
        write = writer_of(kind, has_all_fields=has_all_fields)
        return _nullable_structure(write) if optional else write
    name: str = field.metadata["kafka_type"]
    if name == "string":
        return _string_writer(field, optional, flexible)
    if name in ("bytes", "records"):
        return _data_writer(field, optional, flexible)
    return _FIXED[name]


def _string_writer(field: Field[Any], optional: bool, flexible: bool) -> Write:
    @lru_cache(maxsize=4)  # a field, such as a group ID, usually repeats its value
    def write(value: str | None) -> bytes:
        if value is None and not optional:
            raise TypeError(f"{field.name} must not be null")
        return string(value, flexible)

    return write


def _data_writer(field: Field[Any], optional: bool, flexible: bool) -> Write:
    def write(value: Buffer | None) -> bytes:
        if value is None:
            if not optional:
                raise TypeError(f"{field.name} must not be null")
            return length(-1, flexible)
        return length(len(value), flexible) + value

    return write


def _nullable_structure(write: Write) -> Write:
    """A nullable struct is preceded by one byte, which is negative for null (KIP-893)."""
    return lambda value: b"\xff" if value is None else b"\x01" + write(value)


def _time(value: datetime | int | None) -> bytes:
    if isinstance(value, int):  # the decoder returns timestamps as integers
        return INT64.pack(value)
    return INT64.pack(round(value.timestamp() * 1000) if value else -1)


def _duration_writer(form: Struct) -> Write:
    return lru_cache(maxsize=64)(lambda value: form.pack(value // timedelta(milliseconds=1)))


_NO_ID = UUID(int=0)

_FIXED: dict[str, Write] = {
    "bool": Struct("?").pack,
    "int8": INT8.pack,
    "int16": INT16.pack,
    "int32": INT32.pack,
    "int64": INT64.pack,
    "uint16": lambda value: int(value).to_bytes(2, "big"),
    "float64": FLOAT64.pack,
    "error_code": INT16.pack,
    "uuid": lru_cache(maxsize=4096)(lambda value: (value or _NO_ID).bytes),
    "timedelta_i32": _duration_writer(INT32),
    "timedelta_i64": _duration_writer(INT64),
    "datetime_i64": _time,
}
