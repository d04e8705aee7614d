"""Selects a format's encoder, and defines Confluent's wire format: a zero byte, the schema ID, the payload."""

from __future__ import annotations

import struct
from collections.abc import Mapping
from pathlib import Path
from typing import Protocol

from fencepost.lab.errors import USAGE, LabError
from fencepost.lab.schemas.message_names import split_message

SCHEMA_FORMATS = {".avsc": "avro", ".json": "json", ".proto": "protobuf"}
REGISTRY_KINDS = {"json": "JSON", "avro": "AVRO", "protobuf": "PROTOBUF"}
FRAME = struct.Struct(">bi")
MAGIC = 0


class Schema(Protocol):
    """A schema and its format."""

    text: str
    """The schema as stored in a registry."""

    def encode(self, text: str, *, framed: bool) -> bytes:
        """Encode a line. `framed` means that a schema ID will precede the result. Raises ValueError."""
        ...

    def decode(self, payload: bytes, *, framed: bool) -> str:
        """Turn bytes into a line. Raises ValueError."""
        ...


def implied_format(schema: Path, remedy: str) -> str:
    """Return the format that a schema file's suffix implies. Raises LabError (usage)."""
    file, _ = split_message(schema)
    if file.suffix.lower() not in SCHEMA_FORMATS:
        raise LabError(f"The format of {schema} is unknown.", remedy, USAGE)
    return SCHEMA_FORMATS[file.suffix.lower()]


def is_tombstone(name: str, text: str) -> bool:
    """Whether a valid value is a top-level null, for which Confluent's serializers write neither ID nor payload."""
    return name in ("avro", "json") and text.strip() == "null"


def load_schema(
    name: str, text: str | None, message: str | None, imports: Mapping[str, str], *, is_readable: bool = False
) -> Schema:
    """Parse a JSON, Avro or Protobuf schema. Raises LabError (usage).

    `message` selects the Protobuf message type. `imports` has the referenced schemas by name, in dependency order.
    `is_readable` selects the values of records files and the web UI, instead of those of Confluent's console tools.
    """
    if name == "json":
        from fencepost.lab.schemas.json_format import JsonSchema

        return JsonSchema(text, imports)
    assert text is not None, "only JSON can be used without a schema"
    if name == "avro":
        from fencepost.lab.schemas.avro_format import AvroSchema

        return AvroSchema(text, imports, is_readable=is_readable)
    from fencepost.lab.schemas.protobuf_format import ProtobufSchema
    from fencepost.lab.schemas.readable_protobuf import ReadableProtobuf

    return (ReadableProtobuf if is_readable else ProtobufSchema)(text, message, imports)
