"""Converts between readable JSON and records, for the topics to which a scenario gives schemas."""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from typing import TYPE_CHECKING

from fencepost.base.plain_text import shown
from fencepost.lab.errors import USAGE, LabError
from fencepost.lab.schemas.schema_files import selection_advice
from fencepost.tools.schemas.registered_schemas import RegisteredSchemas, schema_id_in
from fencepost.tools.schemas.serialization import Encoder

if TYPE_CHECKING:
    from fencepost.scenario.workloads.topic_files import TopicSchema

_REMEDY = "Describe the input with --records, --template or --key, as JSON that fits the topic's schema."


class TopicSchemas:
    """The registry of a run, and the schema ID of each subject, such as `orders-value`."""

    def __init__(self, registry_url: str, ids: Mapping[str, int], stated: Iterable[TopicSchema]) -> None:
        self.ids = ids
        self._stated = {schema.subject: schema for schema in stated}
        self._schemas = RegisteredSchemas(registry_url)

    def encoder(self, subject: str, message: str | None) -> Encoder:
        """Return the encoder of a subject. It raises LabError (usage) for a text that does not fit.

        `message` overrides the topic's own Protobuf message.
        """
        schema, stated = self._schemas.by_id(self.ids[subject]), self._stated[subject]

        def encode(text: str) -> bytes | None:
            try:
                return schema.encode(text, message or stated.message)
            except (ValueError, RecursionError) as error:
                cause = f"{shown(text)} does not match the schema of {subject}: {shown(str(error), 300)}."
                advice = "" if message else selection_advice(stated.codec, stated.file, text)
                raise LabError(f"{cause} {advice}".rstrip(), _REMEDY, USAGE) from None

        return encode

    def is_avro(self, subject: str) -> bool:
        """Whether a subject has an Avro schema."""
        return self._schemas.by_id(self.ids[subject]).format == "avro"

    def decode(self, content: bytes) -> bytes | None:
        """Return a key or a value as JSON, or None if it has no schema ID. Raises LabError."""
        if (schema_id := schema_id_in(content)) is None:
            return None
        try:
            return self._schemas.by_id(schema_id).decode(content).encode()
        except (ValueError, RecursionError) as error:
            cause = f"A record does not match the schema {schema_id}: {shown(str(error), 300)}."
            raise LabError(cause, "Check the service's serializer.") from None
