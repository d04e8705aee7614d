"""The schemas of a registry in any format, which convert between Confluent's wire format and readable JSON."""

from __future__ import annotations

import struct
from dataclasses import dataclass
from functools import lru_cache
from threading import Lock
from typing import TYPE_CHECKING
from uuid import UUID

from fencepost.lab.errors import LabError
from fencepost.lab.schemas.formats import FRAME, MAGIC, Schema, is_tombstone, load_schema
from fencepost.lab.schemas.readable_protobuf import ReadableProtobuf
from fencepost.tools.errors import failure
from fencepost.tools.schemas.registry_client import SchemaRegistry

if TYPE_CHECKING:
    from google.protobuf.descriptor import Descriptor

_MISSING_MAX = 100
"""Binary values can resemble any number of schema IDs. After this many failed lookups, no more are made."""

_GUID_FRAME = struct.Struct(">B16s")
_GUID_MAGIC = 1

_COMPILING = Lock()  # protoc redirects the process's standard error


@dataclass(frozen=True, slots=True)
class RegisteredSchema:
    """A schema with its ID. `format` is avro, protobuf or json. All methods raise ValueError and LabError."""

    schema_id: int
    """0 if it was found by its GUID."""
    format: str
    text: str
    imports: tuple[tuple[str, str], ...]

    def decode(self, content: bytes) -> str:
        """Return a key or value as readable JSON."""
        if self.format == "json":  # one that violates its schema is still worth reading
            return content[FRAME.size :].decode()
        return _codec(self, None).decode(content[FRAME.size :], framed=True)

    def encode(self, text: str, message: str | None = None) -> bytes | None:
        """The inverse of `decode`. `message` selects a Protobuf message type."""
        payload = _codec(self, message).encode(text, framed=True)
        return None if is_tombstone(self.format, text) else FRAME.pack(MAGIC, self.schema_id) + payload

    def message_of(self, content: bytes) -> str | None:
        """Return the Protobuf message type of a key or value."""
        codec = _codec(self, None)
        return codec.message_of(content[FRAME.size :]) if isinstance(codec, ReadableProtobuf) else None

    def messages(self) -> list[str]:
        """Return all message types of a Protobuf schema."""
        return list(self.descriptors())

    def descriptors(self) -> dict[str, Descriptor]:
        """Return the descriptors of those types, by their full names."""
        codec = _codec(self, None)
        return codec.messages() if isinstance(codec, ReadableProtobuf) else {}

    def console_line(self, content: bytes) -> str:
        """Return a key or value in the form that `console-producer` reads."""
        return _codec(self, None, is_readable=False).decode(content[FRAME.size :], framed=True)


@lru_cache(maxsize=128)
def _codec(schema: RegisteredSchema, message: str | None, *, is_readable: bool = True) -> Schema:
    with _COMPILING:
        return load_schema(schema.format, schema.text, message, dict(schema.imports), is_readable=is_readable)


def schema_id_in(content: bytes) -> int | None:
    """Return the schema ID with which a key or value begins. IDs start at 1, so most binary numbers have none."""
    if len(content) < FRAME.size:
        return None
    magic, schema_id = FRAME.unpack_from(content)
    return schema_id if magic == MAGIC and schema_id > 0 else None


def with_header_frame(content: bytes, header: bytes) -> tuple[UUID, bytes] | None:
    """Return the GUID in a schema ID header, and the field in the usual wire format, or None without a GUID.

    The rest of the header is what otherwise follows the ID: the indexes of a Protobuf message type.
    """
    if len(header) < _GUID_FRAME.size:
        return None
    magic, guid = _GUID_FRAME.unpack_from(header)
    if magic != _GUID_MAGIC:
        return None
    return UUID(bytes=guid), FRAME.pack(MAGIC, 0) + header[_GUID_FRAME.size :] + content


class RegisteredSchemas:
    """Looks up each ID once. Keep it for one request only, because a restarted registry may reuse its IDs."""

    def __init__(self, url: str) -> None:
        self.registry = SchemaRegistry(url)
        self._found: dict[int | UUID, RegisteredSchema] = {}
        self._missing: dict[int | UUID, str] = {}

    def by_id(self, schema_id: int | UUID) -> RegisteredSchema:
        """Raises LabError."""
        is_new = schema_id not in self._found and schema_id not in self._missing
        if is_new and len(self._missing) < _MISSING_MAX:
            try:
                kind, text, imports = self.registry.lookup(schema_id)
                number = schema_id if isinstance(schema_id, int) else 0
                self._found[schema_id] = RegisteredSchema(number, kind.lower(), text, tuple(imports.items()))
            except LabError as error:
                self._missing[schema_id] = error.cause
        if schema_id not in self._found:
            cause = self._missing.get(schema_id, "Too many schema IDs are unknown to the registry.")
            raise failure(cause, "Check that the producer uses this registry.")
        return self._found[schema_id]
