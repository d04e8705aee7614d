"""Builds a request of any API and version with distinct field values, to show which ones a response echoes."""

from __future__ import annotations

from dataclasses import fields, is_dataclass
from datetime import UTC, datetime, timedelta
from itertools import count
from types import NoneType
from typing import Any, get_args, get_origin, get_type_hints
from uuid import UUID

from kio.index import load_request_schema
from lone_broker import encoded

EACH = 2
"""The length of every array."""


def named_request(api_key: int, version: int, **values: Any) -> Any:
    """Return a request. `values` override its top-level fields."""
    made = _structure(load_request_schema(api_key, version), count(1))
    return type(made)(**{field.name: values.get(field.name, getattr(made, field.name)) for field in fields(made)})


def named_body(api_key: int, version: int, **values: Any) -> bytes:
    """Return the encoded request, without a header."""
    return encoded(named_request(api_key, version, **values))


def _structure(kind: Any, numbers: Any) -> Any:
    hints = get_type_hints(kind)
    return kind(**{field.name: _value(field, _plain(hints[field.name]), numbers) for field in fields(kind)})


def _value(field: Any, kind: Any, numbers: Any) -> Any:
    if get_origin(kind) is tuple:
        inner = _plain(get_args(kind)[0])
        return tuple(_value(field, inner, numbers) for _ in range(EACH))
    if is_dataclass(kind):
        return _structure(kind, numbers)
    number = next(numbers)
    match field.metadata.get("kafka_type"):
        case "string":
            return f"{field.name}-{number}"
        case "uuid":
            return UUID(int=number)
        case "bool":
            return False
        case "float64":
            return float(number)
        case "bytes" | "records":
            return b""
        case "timedelta_i32" | "timedelta_i64":
            return timedelta(milliseconds=number)
        case "datetime_i64":
            return datetime.fromtimestamp(number, UTC)
    return kind(number % 100)


def _plain(kind: Any) -> Any:
    """Strip None from an optional type."""
    inner = [each for each in get_args(kind) if each is not NoneType]
    return inner[0] if inner and get_origin(kind) is not tuple else kind
