"""Selects encoders and decoders, optionally with a registry's schema IDs."""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import dataclass, replace
from pathlib import Path

from fencepost.lab.errors import LabError, sentence
from fencepost.lab.schemas.formats import FRAME, MAGIC, REGISTRY_KINDS, Schema, is_tombstone, load_schema
from fencepost.lab.schemas.message_names import is_proto_file
from fencepost.lab.schemas.schema_files import load_schema_file, selection_advice
from fencepost.lab.schemas.schema_tree import SchemaTree
from fencepost.tools.errors import FAILED, UnreadableRecord, failure, usage
from fencepost.tools.schemas.registry_client import SchemaRegistry

Encoder = Callable[[str], bytes | None]
Decoder = Callable[[bytes], bytes]

FORMATS = ("string", "json", "avro", "protobuf")


@dataclass(frozen=True, slots=True)
class Serialization:
    """Serialization options: the format, schema file, Protobuf message name and registry URL.

    `is_registry_optional` means that the user did not name the registry, so records without a schema ID are fine too.
    """

    format: str = "string"
    schema_file: Path | None = None
    message: str | None = None
    registry: str | None = None
    is_registry_optional: bool = False
    is_readable: bool = False
    """Whether values are written as in a records file, instead of as for Confluent's console tools."""

    def check(self) -> None:
        """Raise LabError (usage) when the format is unknown."""
        if self.format not in FORMATS:
            raise usage(f"Unknown format {self.format!r}.", f"Choose {', '.join(FORMATS)}.")


def make_encoder(chosen: Serialization, subject: str) -> Encoder:
    """Return an encoder for input lines. With a registry, the schema is registered under `subject`.

    Raises LabError. So does the encoder, for a line that does not match the schema.
    """
    chosen.check()
    if chosen.format == "string":
        return str.encode
    if chosen.schema_file is None and chosen.is_registry_optional:
        chosen = replace(chosen, registry=None)
    if chosen.schema_file is None and (chosen.format != "json" or chosen.registry):
        raise usage(f"The format {chosen.format} needs a schema.", "Add --value-schema or --key-schema.")
    tree, schema = _given_schema(chosen)
    frame = b""
    if chosen.registry:
        kind = REGISTRY_KINDS[chosen.format]
        schema_id = SchemaRegistry(chosen.registry).register(subject, kind, tree)
        frame = FRAME.pack(MAGIC, schema_id)

    def encode(text: str) -> bytes | None:
        try:
            payload = schema.encode(text, framed=bool(frame))
        except (ValueError, RecursionError) as error:
            cause = f"{_shortened(text)} is not valid {chosen.format}: {error}"
            if chosen.schema_file and (advice := selection_advice(schema, chosen.schema_file, text)):
                cause = f"{sentence(cause)} {advice}"  # callers may replace the remedy
            raise failure(cause, _remedy(chosen, text)) from error
        return None if frame and is_tombstone(chosen.format, text) else frame + payload

    return encode


def _remedy(chosen: Serialization, text: str) -> str:
    if text.strip() in ("{", "["):
        return "Write each value on one line."
    needs_option = chosen.schema_file is not None and not is_proto_file(chosen.schema_file)
    if chosen.format == "protobuf" and chosen.message is None and needs_option:
        return "Correct it, or select another message type with --value-message or --key-message."
    return "Correct the line, or the schema."


def make_decoder(chosen: Serialization) -> Decoder | None:
    """Return a decoder, or None for strings, which are printed unchanged.

    With a registry, each record's schema is looked up by its schema ID. Raises LabError (usage). The decoder raises
    LabError for bytes that do not match the schema.
    """
    chosen.check()
    if chosen.format == "string":
        return None
    has_own_schema = chosen.schema_file is not None or chosen.format == "json"
    if chosen.registry:
        accepts_plain = chosen.is_registry_optional and has_own_schema
        plain = make_decoder(replace(chosen, registry=None)) if accepts_plain else None
        return _RegistryDecoder(chosen, SchemaRegistry(chosen.registry), plain).decode
    if not has_own_schema:
        raise usage(f"The format {chosen.format} needs a schema.", "Pass a schema file or --schema-registry.")
    _, schema = _given_schema(chosen)

    def decode(payload: bytes) -> bytes:
        return _decoded(schema, payload, chosen.format, framed=False)

    return decode


class _RegistryDecoder:
    """Decodes records that start with a schema ID, and caches the schemas. `plain` decodes the other records."""

    def __init__(self, chosen: Serialization, registry: SchemaRegistry, plain: Decoder | None) -> None:
        self._plain = plain
        self._chosen = chosen
        self._registry = registry
        self._schemas: dict[int, Schema] = {}

    def decode(self, content: bytes) -> bytes:
        try:
            return self._decode_with_id(content)
        except LabError:
            if self._plain is None:
                raise
            return self._plain(content)  # plain Avro can start with a zero byte too

    def _decode_with_id(self, content: bytes) -> bytes:
        if len(content) < FRAME.size or content[0] != MAGIC:
            raise failure(
                f"A record of {len(content)} bytes carries no schema id.",
                "It was written without a registry. Pass the schema file instead of --schema-registry.",
            )
        schema_id = FRAME.unpack_from(content)[1]
        if schema_id not in self._schemas:
            text, imports = self._registry.find(schema_id, REGISTRY_KINDS[self._chosen.format])
            chosen = self._chosen
            self._schemas[schema_id] = load_schema(
                chosen.format, text, chosen.message, imports, is_readable=chosen.is_readable
            )
        return _decoded(self._schemas[schema_id], content[FRAME.size :], self._chosen.format, framed=True)


def _decoded(schema: Schema, payload: bytes, name: str, *, framed: bool) -> bytes:
    try:
        return schema.decode(payload, framed=framed).encode()
    except (ValueError, RecursionError) as error:
        cause = f"A record of {len(payload)} bytes is not valid {name}: {error}"
        raise UnreadableRecord(cause, "Check the schema.", FAILED) from error


def _given_schema(chosen: Serialization) -> tuple[SchemaTree, Schema]:
    """Return the schema of the command line's file. Raises LabError (usage)."""
    if chosen.schema_file is None:
        return SchemaTree(""), load_schema(chosen.format, None, chosen.message, {})
    return load_schema_file(chosen.schema_file, chosen.format, chosen.message, is_readable=chosen.is_readable)


def _shortened(text: str) -> str:
    return repr(text if len(text) <= 60 else f"{text[:57]}...")
