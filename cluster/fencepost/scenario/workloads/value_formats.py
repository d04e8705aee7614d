"""Serializes the sample order that a producer with a `format` writes. Values carry no schema registry prefix."""

from __future__ import annotations

import io
import json
from functools import cache
from typing import Any

from fencepost.scenario.language.keys.clients import ValueFormat

_FIELDS = {"order_id": "string", "customer": "string", "amount_cents": "long"}
AVRO_SCHEMA = {
    "type": "record",
    "name": "Order",
    "fields": [{"name": name, "type": kind} for name, kind in _FIELDS.items()],
}


def sample_order(name: str, key: str, number: int) -> dict[str, Any]:
    """Return the order that a record describes."""
    return {"order_id": name, "customer": key or "guest", "amount_cents": 500 + number * 370 % 9000}


def serialize(order: dict[str, Any], value_format: ValueFormat) -> bytes:
    """Encode an order as Avro, Protobuf or JSON."""
    if value_format == "avro":
        import fastavro  # noqa: PLC0415  # slow to import, and most runs do not need it

        encoded = io.BytesIO()
        fastavro.schemaless_writer(encoded, AVRO_SCHEMA, order)
        return encoded.getvalue()
    if value_format == "protobuf":
        return bytes(_order_message()(**order).SerializeToString())
    return json.dumps(order, separators=(",", ":")).encode()


@cache
def _order_message() -> Any:
    from google.protobuf import descriptor_pb2, message_factory  # noqa: PLC0415

    field = descriptor_pb2.FieldDescriptorProto
    file = descriptor_pb2.FileDescriptorProto(name="order.proto", syntax="proto3")
    message = file.message_type.add(name="Order")
    for number, (name, kind) in enumerate(_FIELDS.items(), 1):
        message.field.add(name=name, number=number, type=field.TYPE_STRING if kind == "string" else field.TYPE_INT64)
    return message_factory.GetMessages([file])["Order"]
