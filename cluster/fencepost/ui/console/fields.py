"""Turns the keys, values and headers of records into text, with the schema registry that belongs to the cluster."""

from __future__ import annotations

import re
import unicodedata
from bisect import bisect_left
from collections.abc import Mapping
from functools import cached_property
from typing import Any, Literal, NamedTuple
from uuid import UUID

import msgspec

from fencepost.base.json_text import on_one_line
from fencepost.lab.errors import LabError
from fencepost.protocol.records import Record
from fencepost.tools.errors import usage
from fencepost.tools.schemas.registered_schemas import (
    RegisteredSchema,
    RegisteredSchemas,
    schema_id_in,
    with_header_frame,
)

_EXCERPT_LENGTH = 200
_BEFORE_MATCH = 14
_CONTROL = re.compile(r"[\x00-\x08\x0b\x0c\x0e-\x1a\x1c-\x1f\x7f]")  # all but white space and escape
_LOCAL_URL = re.compile(r"https?://(localhost|127\.0\.0\.1|\[::1\])(:\d{1,5})?/?")


class DecodedField(NamedTuple):
    """The text of a field, which is hex if it is binary. `problem` is the reason that its schema ID is unusable."""

    text: str
    is_binary: bool = False
    schema: RegisteredSchema | None = None
    problem: str = ""
    message: str | None = None
    """The Protobuf message type."""

    def formatted(self, indent: int = 0) -> str:
        """Return JSON with even spacing and no needless escapes. Numbers keep their digits. Other text is unchanged."""
        if not self.text.lstrip().startswith(("{", "[")):
            return self.text
        try:
            spaced = msgspec.json.format(self.text, indent=indent)
            return msgspec.json.format(on_one_line(spaced), indent=indent) if "\\" in spaced else spaced
        except (msgspec.DecodeError, ValueError, RecursionError):
            return self.text


class FieldDecoder:
    """Uses the schema registry at `url`, or none if that is empty. `stated_messages` are by subject."""

    def __init__(self, url: str, stated_messages: Mapping[str, str] | None = None) -> None:
        self.url = url
        self._stated_messages = stated_messages or {}
        self.undecoded = 0
        """How many records `matches` could search only as bytes, although they seem to have a schema."""

    @cached_property
    def schemas(self) -> RegisteredSchemas:
        """Raises LabError without a registry."""
        if not self.url:
            raise usage("This cluster has no schema registry.", "Choose one under Schemas.")
        return RegisteredSchemas(self.url)

    def newest_version(self, subject: str) -> tuple[int, RegisteredSchema] | None:
        """Return a subject's newest version and schema. Raises LabError if it is unknown whether there is one."""
        latest = self.schemas.registry.latest(subject) if self.url else None
        return None if latest is None else (latest[0], self.schemas.by_id(latest[1]))

    def message_for(self, subject: str, schema: RegisteredSchema) -> str | None:
        """Return a subject's Protobuf message type: the one that a project file states, or the only top-level one."""
        descriptors = schema.descriptors()
        if (stated := self._stated_messages.get(subject)) in descriptors:
            return stated
        top_level = [name for name, descriptor in descriptors.items() if descriptor.containing_type is None]
        return top_level[0] if len(top_level) == 1 else None

    def decode(self, content: bytes, id_header: bytes = b"") -> DecodedField:
        """Decode a key or value. As in Confluent's deserializers, an ID in a header precedes one in the content."""
        schema_id: int | UUID | None
        schema_id, framed = with_header_frame(content, id_header) or (schema_id_in(content), content)
        if schema_id is None:
            return plain_field(content)
        try:
            schema = self.schemas.by_id(schema_id)
            return DecodedField(schema.decode(framed), schema=schema, message=schema.message_of(framed))
        except (LabError, ValueError, RecursionError) as error:
            reason = error.cause if isinstance(error, LabError) else error
            return plain_field(content)._replace(problem=f"Not decoded with schema {schema_id}: {reason}")

    def matches(self, record: Record, folded: str) -> bool:
        """Whether a record contains a folded text, as it is stored or as it is shown."""
        parts = (record.value, id_header_of(record, "value")), (record.key, id_header_of(record, "key"))
        fields = [(content, self.decode(content, header)) for content, header in parts if content is not None]
        self.undecoded += any(field.problem for _, field in fields)
        for content, field in fields:
            other_form = content.decode(errors="replace") if field.is_binary else field.formatted()
            if folded in fold(field.text) or folded in fold(other_form):
                return True
        return any(
            folded in fold(f"{name}: {text}")
            for name, value in record.headers
            for text in (plain_field(value or b"").text, (value or b"").decode(errors="replace"))
        )

    def excerpts(self, record: Record, folded: str = "") -> dict[str, Any]:
        """Return the key and value for a row of the table."""
        return {
            "key": self.excerpt(record.key, folded, id_header_of(record, "key")),
            "value": self.excerpt(record.value, folded, id_header_of(record, "value")),
        }

    def excerpt(self, content: bytes | None, folded: str, id_header: bytes = b"") -> dict[str, Any] | None:
        """Return a field for a row of the table: its start, or the part that a search has found."""
        if content is None:
            return None
        field = self.decode(content, id_header)
        text = field.formatted()
        position = fold(text).find(folded) if folded else 0
        if position > 0 and not text.isascii():  # folding changes the length
            position = bisect_left(range(len(text)), position, key=lambda end: len(fold(text[:end])))
        first = position - _BEFORE_MATCH if position > 2 * _BEFORE_MATCH else 0
        end = first + _EXCERPT_LENGTH
        shown = ("…" if first else "") + text[first:end] + ("…" if end < len(text) else "")
        return {
            "text": shown,
            "is_binary": field.is_binary,
            "bytes": len(content),
            "has_schema_id": bool(id_header) or schema_id_in(content) is not None,
            "problem": field.problem,
        }

    def whole(self, content: bytes | None, id_header: bytes = b"", *, is_header: bool = False) -> dict[str, Any]:
        """Return all of a field. `draft` sends the same bytes again, unless the field `is_inexact`."""
        if content is None:
            return {"draft": {"format": "null", "text": ""}}
        field = plain_field(content) if is_header else self.decode(content, id_header)
        shown = {"text": field.formatted(2), "hex": content.hex(" "), "bytes": len(content), "problem": field.problem}
        if (schema := field.schema) is None:
            return {**shown, "draft": _plain_draft(content)}
        shown |= {"format": schema.format, "message": field.message}
        if not schema.schema_id:  # the record's header names the schema, so the field must get no ID of its own
            return {**shown, "draft": _plain_draft(content)}
        text = field.text if schema.format == "json" else field.formatted(2)
        draft = {"format": "schema", "text": text, "schema_id": schema.schema_id, "message": field.message}
        return {**shown, "draft": draft, "is_inexact": not _encodes_to(content, schema, text)}


def id_header_of(record: Record, part: Literal["key", "value"]) -> bytes:
    """Return the header in which Confluent's serializers can name the schema of a key or value. It may be empty."""
    return dict(record.headers).get(f"__{part}_schema_id") or b""


def _plain_draft(content: bytes) -> dict[str, str]:
    field = plain_field(content)
    return {"format": "hex" if field.is_binary else "text", "text": field.text}


def _encodes_to(content: bytes, schema: RegisteredSchema, text: str) -> bool:
    """Text can lack something that is stored, such as a Protobuf field that the schema does not name."""
    try:
        return schema.encode(text, schema.message_of(content)) == content
    except (LabError, ValueError, TypeError, OverflowError, RecursionError):
        return False


def require_local_registry(url: str) -> None:
    """The URL comes from a request, so it must not make this server call other machines. Raises LabError."""
    if url and not _LOCAL_URL.fullmatch(url):
        raise usage("The schema registry must run on this machine.", "Write http://localhost:PORT.")


def fold(text: str) -> str:
    """Return the form in which a search compares text: without case, and however its accents are encoded."""
    if text.isascii():
        return text.lower()
    folded = unicodedata.normalize("NFD", text).casefold().replace("i\N{COMBINING DOT ABOVE}", "i")  # Turkish capital I
    return unicodedata.normalize("NFC", folded)


def plain_field(content: bytes) -> DecodedField:
    """Decode a field without a schema."""
    try:
        text = content.decode()
    except UnicodeDecodeError:
        text = None
    if text is None or _CONTROL.search(text):
        return DecodedField(content.hex(" "), is_binary=True)
    return DecodedField(text)
