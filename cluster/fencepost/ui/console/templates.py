"""Builds a value with every field of a schema, for the user to fill in."""

from __future__ import annotations

from collections.abc import Mapping
from typing import TYPE_CHECKING, Any

from fencepost.lab.schemas.avro_format import parse_avro
from fencepost.lab.schemas.numbers import read_decimals, write_decimals
from fencepost.tools.schemas.registered_schemas import RegisteredSchema

if TYPE_CHECKING:
    from google.protobuf.descriptor import Descriptor, FieldDescriptor

_DEPTH_MAX = 6
"""Bounds the template of a JSON Schema that refers to itself."""

_DATE, _TIME = "2025-01-31", "12:00:00"
_UUID = "00000000-0000-0000-0000-000000000000"
_AVRO_LOGICAL_TYPES = {"decimal": 0, "big-decimal": 0, "date": _DATE, "uuid": _UUID} | {
    f"{kind}-{unit}": example
    for kind, example in (("time", _TIME), ("timestamp", f"{_DATE}T{_TIME}Z"), ("local-timestamp", f"{_DATE}T{_TIME}"))
    for unit in ("millis", "micros", "nanos")
}
_AVRO_TYPES: dict[str, Any] = {"null": None, "boolean": False, "string": "", "bytes": "", "array": [], "map": {}}
_JSON_TYPES: dict[str, Any] = {"null": None, "boolean": False, "string": "", "array": []}
_PROTOBUF_MESSAGES = {
    "google.protobuf.Timestamp": f"{_DATE}T{_TIME}Z",
    "google.protobuf.Duration": "0s",
    "google.type.Date": _DATE,
    "confluent.type.Decimal": 0,
}


def templates_of(schema: RegisteredSchema) -> dict[str, str]:
    """Return a template for each Protobuf message type, or under "" for the other formats. Raises LabError."""
    if schema.format == "protobuf":
        values = {name: _protobuf_message(message, ()) for name, message in schema.descriptors().items()}
    elif schema.format == "avro":
        values = {"": _avro_value(*parse_avro(schema.text, dict(schema.imports)), ())}
    else:
        root = read_decimals(schema.text)
        values = {"": _json_value(root, root, 0)}
    return {name: write_decimals(value, indent=2, ensure_ascii=False) for name, value in values.items()}


def _avro_value(schema: Any, names: Mapping[str, Any], enclosing: tuple[str, ...]) -> Any:
    """`enclosing` names the records that are being built, so that a recursive type ends."""
    if isinstance(schema, list):
        return None if "null" in schema or not schema else _avro_value(schema[0], names, enclosing)
    if isinstance(schema, str):
        return _avro_value(names[schema], names, enclosing) if schema in names else _AVRO_TYPES.get(schema, 0)
    kind = schema["type"]
    if schema.get("logicalType") in _AVRO_LOGICAL_TYPES:
        return _AVRO_LOGICAL_TYPES[schema["logicalType"]]
    if kind in ("record", "error"):
        if schema["name"] in enclosing:
            return None
        inner = (*enclosing, schema["name"])
        return {field["name"]: _avro_value(field["type"], names, inner) for field in schema["fields"]}
    if kind == "enum":
        return next(iter(schema["symbols"]), "")
    return "0" * schema["size"] if kind == "fixed" else _avro_value(kind, names, enclosing)


def _json_value(schema: Any, root: Any, depth: int) -> Any:
    if not isinstance(schema, dict) or depth > _DEPTH_MAX:
        return None
    for keyword in ("const", "default"):
        if keyword in schema:
            return schema[keyword]
    for keyword in ("enum", "examples"):
        if schema.get(keyword):
            return schema[keyword][0]
    if str(schema.get("$ref")).startswith("#"):
        target = root
        for name in schema["$ref"].split("/")[1:]:
            target = target.get(name) if isinstance(target, dict) else None
        return _json_value(target, root, depth + 1)
    if alternatives := schema.get("oneOf") or schema.get("anyOf") or schema.get("allOf"):
        return _json_value(alternatives[0], root, depth + 1)
    kind = schema.get("type", "object")
    kind = next(iter(kind), "null") if isinstance(kind, list) else kind
    if kind == "object":
        return {name: _json_value(field, root, depth + 1) for name, field in schema.get("properties", {}).items()}
    return _JSON_TYPES.get(kind, schema.get("minimum", 0))


def _protobuf_message(message: Descriptor, enclosing: tuple[str, ...]) -> Any:
    if message.full_name in _PROTOBUF_MESSAGES:
        return _PROTOBUF_MESSAGES[message.full_name]
    if message.full_name in enclosing or message.full_name.startswith("google.protobuf."):
        return None
    fields = [
        field for field in message.fields if field.containing_oneof is None or field is field.containing_oneof.fields[0]
    ]
    return {field.name: _protobuf_field(field, (*enclosing, message.full_name)) for field in fields}


def _protobuf_field(field: FieldDescriptor, enclosing: tuple[str, ...]) -> Any:
    if field.message_type is not None and field.message_type.GetOptions().map_entry:
        return {}
    default = field.default_value
    if isinstance(default, list):  # `label` is missing from new releases of protobuf, and `is_repeated` from old ones
        return []
    if field.message_type is not None:
        return _protobuf_message(field.message_type, enclosing)
    if field.enum_type is not None:
        return field.enum_type.values[0].name
    return "" if isinstance(default, bytes) else default
