"""The template that the dialog for a record offers is a valid value with every field."""

import json

import pytest

from fencepost.tools.schemas.registered_schemas import RegisteredSchema
from fencepost.ui.console.templates import templates_of

AVRO_FIELDS = {
    "id": "long",
    "paid": "boolean",
    "price": {"type": "bytes", "logicalType": "decimal", "precision": 8, "scale": 2},
    "at": {"type": "long", "logicalType": "timestamp-millis"},
    "local": {"type": "long", "logicalType": "local-timestamp-micros"},
    "day": {"type": "int", "logicalType": "date"},
    "state": {"type": "enum", "name": "State", "symbols": ["NEW", "PAID"]},
    "earlier": "State",
    "hash": {"type": "fixed", "name": "Hash", "size": 4},
    "tags": {"type": "array", "items": "string"},
    "either": ["string", "int"],
    "next": ["null", "Order"],
}
AVRO = {
    "type": "record",
    "name": "Order",
    "fields": [{"name": name, "type": kind} for name, kind in AVRO_FIELDS.items()],
}
JSON_SCHEMA = {
    "type": "object",
    "properties": {
        "id": {"type": "integer", "minimum": 1},
        "state": {"enum": ["new", "paid"]},
        "note": {"type": ["string", "null"]},
        "address": {"$ref": "#/definitions/address"},
    },
    "definitions": {"address": {"type": "object", "properties": {"city": {"type": "string"}}, "required": ["city"]}},
}
PROTOBUF = """
syntax = "proto3";
import "google/protobuf/timestamp.proto";
message Order {
  enum State { NEW = 0; }
  int64 id = 1; bytes hash = 2; State state = 3; repeated Order parts = 4; map<string, int32> counts = 5;
  google.protobuf.Timestamp at = 6; Order next = 7;
  oneof payment { string card = 8; string voucher = 9; }
}
"""


@pytest.mark.parametrize(
    ("kind", "text", "message", "fields"),
    [
        ("avro", json.dumps(AVRO), "", list(AVRO_FIELDS)),
        ("json", json.dumps(JSON_SCHEMA), "", list(JSON_SCHEMA["properties"])),
        ("protobuf", PROTOBUF, "Order", ["id", "hash", "state", "parts", "counts", "at", "next", "card"]),
    ],
    ids=["avro", "json", "protobuf"],
)
def test_template_has_every_field_and_can_be_sent(kind, text, message, fields):
    schema = RegisteredSchema(1, kind, text, ())
    template = templates_of(schema)[message]
    assert list(json.loads(template)) == fields
    assert schema.encode(template, message or None)


def test_template_of_a_json_schema_that_refers_to_itself_ends():
    schema = RegisteredSchema(1, "json", json.dumps({"properties": {"next": {"$ref": "#"}}}), ())
    assert json.loads(templates_of(schema)[""])["next"]["next"]
