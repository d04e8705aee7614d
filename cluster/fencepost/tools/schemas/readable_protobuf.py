"""Protobuf as people write it: the field names of the .proto file, Confluent's decimals as numbers, and ISO dates."""

from __future__ import annotations

import base64
from collections.abc import Callable
from datetime import date
from typing import Any

from fencepost.lab.schemas.protobuf_format import ProtobufSchema, read_indexes
from fencepost.tools.schemas.readable_json import decimal_of, parse_decimal, read_exact, unscaled_bytes, write_exact

_DECIMAL, _DATE = "confluent.type.Decimal", "google.type.Date"


class ReadableProtobuf(ProtobufSchema):
    """Encodes what it decodes, and also Protobuf's own JSON mapping."""

    def message_of(self, payload: bytes) -> str:
        """Return the message type that a payload's leading indexes select. Raises ValueError."""
        return str(self._indexed(read_indexes(payload)[0]).full_name)

    def encode(self, text: str, *, framed: bool) -> bytes:
        """Turn JSON into Protobuf. Raises ValueError."""
        value = _convert(read_exact(text), self._chosen, _stored)
        if not isinstance(value, dict) and not self._chosen.full_name.startswith("google.protobuf."):
            raise ValueError(f"{self._chosen.name} must be a JSON object")
        return super().encode(write_exact(value), framed=framed)

    def _format(self, value: Any, descriptor: Any) -> str:
        return write_exact(_convert(value, descriptor, _readable))


def _convert(value: Any, message: Any, leaf: Callable[[Any, str], Any], path: str = "value") -> Any:
    """Apply `leaf` to each decimal and date. A value that does not fit its type is left for Protobuf to reject."""
    if message is None or value is None or message.full_name.startswith("google.protobuf."):
        return value
    if isinstance(value, list):
        return [_convert(element, message, leaf, f"{path}[{index}]") for index, element in enumerate(value)]
    if message.full_name in (_DECIMAL, _DATE):
        try:
            return leaf(value, message.full_name)
        except ValueError as error:
            raise ValueError(f"{path}: {error}") from None
    if not isinstance(value, dict):
        return value
    if message.GetOptions().map_entry:
        held = message.fields_by_name["value"].message_type
        return {key: _convert(child, held, leaf, f"{path}.{key}") for key, child in value.items()}
    fields = {
        name: (field.name, field.message_type) for field in message.fields for name in (field.json_name, field.name)
    }
    converted = {}
    for key, content in value.items():
        name, held = fields.get(key, (key, None))
        if name in converted:
            raise ValueError(f"{path}.{name} appears twice")
        converted[name] = _convert(content, held, leaf, f"{path}.{name}")
    return converted


def _readable(value: Any, kind: str) -> Any:
    if kind == _DECIMAL:
        return decimal_of(base64.b64decode(value.get("value", "")), value.get("scale", 0))
    try:
        return date(*(value.get(part, 0) for part in ("year", "month", "day"))).isoformat()
    except ValueError:
        return value  # a partial date, such as a birthday without a year


def _stored(value: Any, kind: str) -> Any:
    if isinstance(value, dict):
        return value
    if kind == _DATE:
        day = date.fromisoformat(str(value))
        return {"year": day.year, "month": day.month, "day": day.day}
    number = parse_decimal(value)
    _, digits, exponent = number.as_tuple()
    scale = max(0, -int(exponent))
    return {"value": base64.b64encode(unscaled_bytes(number, scale)).decode(), "precision": len(digits), "scale": scale}
