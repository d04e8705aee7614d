"""Encodes and sends one record."""

from __future__ import annotations

import shlex
import time
from typing import Any, Literal, NamedTuple

from confluent_kafka import KafkaError, KafkaException, Producer
from pydantic import BaseModel, Field

from fencepost.base.errors import ErrorCode
from fencepost.base.own_clients import UI_CLIENT
from fencepost.base.trace.recorder import checksum_of
from fencepost.client.errors import BEFORE_APPEND
from fencepost.lab.client.security import require_published
from fencepost.lab.errors import UnknownOutcome
from fencepost.tools.errors import failure, reason_of, usage
from fencepost.tools.schemas.registered_schemas import RegisteredSchema
from fencepost.ui.console.connection import CHECK_CLUSTER, ClusterConnection
from fencepost.ui.console.fields import FieldDecoder, plain_field
from fencepost.ui.console.outcomes import RecordStored, expecting
from fencepost.ui.console.requests import ConsoleAction, Int32, TopicName

_TIMEOUT_S = 15
_NULL_MARKER = "<null>"
_REJECTIONS = {*BEFORE_APPEND, ErrorCode.MESSAGE_TOO_LARGE, ErrorCode.TOPIC_AUTHORIZATION_FAILED}
"""After these errors, a record that is sent only once was not stored."""
_REMEDIES = {
    "NOT_ENOUGH_REPLICAS": f"acks=all needs min.insync.replicas of them. {CHECK_CLUSTER}",
    "INVALID_RECORD": "If the topic is compacted, the record needs a key.",
    "MSG_SIZE_TOO_LARGE": "Shorten it, or raise max.message.bytes under Configs.",
}
_PRODUCER = {
    "client.id": UI_CLIENT,
    "retries": 0,
    "partitioner": "murmur2_random",  # as the Java client
    "message.timeout.ms": _TIMEOUT_S * 1000,
    "message.max.bytes": 1_000_000_000,  # the topic's limit decides
    "log_level": 0,
}


class _EncodedField(NamedTuple):
    content: bytes | None
    schema: RegisteredSchema | None = None
    message: str | None = None

    def console_text(self, separators: str) -> str | None:
        """Return the field as a part of a line for `console-producer`, or None if it cannot be one."""
        if self.content is None:
            return _NULL_MARKER
        field = plain_field(self.schema.console_line(self.content).encode() if self.schema else self.content)
        is_ambiguous = field.text == _NULL_MARKER or any(
            character in field.text for character in f"\r\n\x1b{separators}"
        )
        return None if field.is_binary or is_ambiguous else field.text


class FieldDraft(BaseModel, extra="forbid"):
    """A field as it was typed. The format `auto` uses the topic's newest schema, or text if it has none.

    `message` is a Protobuf message type. It defaults to the topic's own.
    """

    format: Literal["auto", "schema", "text", "hex", "null"] = "auto"
    text: str = ""
    schema_id: Int32 = 0
    message: str | None = None

    def encode(self, name: str, decoder: FieldDecoder, subject: str = "") -> _EncodedField:
        """Raises LabError, which names the field that a schema rejects."""
        if self.format == "null":
            return _EncodedField(None)
        if self.format == "hex":
            try:
                return _EncodedField(bytes.fromhex(self.text))
            except ValueError:
                raise usage(f"The {name} is not hex.", "Write two digits for each byte, such as 00 ff.") from None
        if self.format == "schema":
            schema = decoder.schemas.by_id(self.schema_id)
        elif self.format == "auto" and subject and (newest := decoder.newest_version(subject)):
            _, schema = newest
        else:
            return _EncodedField(self.text.encode())
        message = self.message or decoder.message_for(subject, schema)
        if message is None and schema.messages():
            cause = f"The schema of the {name} has several message types, and it is unknown which one the topic uses."
            raise usage(cause, f"Choose one: {', '.join(schema.messages())}.")
        try:
            return _EncodedField(schema.encode(self.text, message), schema, message)
        except (ValueError, TypeError, OverflowError, RecursionError) as error:
            cause = f"The {name} does not match its schema: {str(error).rstrip('.')}."
            raise usage(cause, "Correct it, or choose another format.") from error


class SendRecord(ConsoleAction):
    """Without a partition, the key selects one. With acks=0, the response has no offset."""

    topic: TopicName
    partition: Int32 | None = None
    acks: Literal["all", "1", "0"] = "all"
    key: FieldDraft = FieldDraft(format="null")
    value: FieldDraft
    headers: list[tuple[str, FieldDraft]] = Field(default_factory=list)
    registry: str = ""

    def respond(self, cluster: ClusterConnection) -> dict[str, Any]:
        cluster.partitions(self.topic, self.partition)  # a producer would create a topic that was just deleted
        if any("\0" in name for name, _ in self.headers):  # librdkafka would truncate it
            raise usage("A header's name contains a NUL character.", "Remove it, or the header.")
        decoder = cluster.decoder(self.registry)
        key = self.key.encode("key", decoder, f"{self.topic}-key")
        value = self.value.encode("value", decoder, f"{self.topic}-value")
        headers = [(name, draft.encode(f"header {name}", decoder).content) for name, draft in self.headers]
        response = self._equivalent(cluster, decoder.url, key, value, headers)
        if not self.execute:
            return response
        timestamp = round(time.time() * 1000)
        change = RecordStored(topic=self.topic, timestamp=timestamp, checksum=checksum_of(key.content, value.content))
        with expecting(change, f"the record was stored in {self.topic}"):
            return response | self._send(cluster, key.content, value.content, headers, timestamp)

    def _send(
        self, cluster: ClusterConnection, key: bytes | None, value: bytes | None, headers: Any, timestamp: int
    ) -> dict[str, Any]:
        require_published(cluster.routes, "The page's producer")
        producer, reports = Producer({**cluster.properties, **_PRODUCER, "acks": self.acks}), list[Any]()
        partition = -1 if self.partition is None else self.partition
        try:
            producer.produce(
                self.topic,
                value,
                key,
                partition,
                timestamp=timestamp,
                headers=headers,
                on_delivery=lambda _, sent: reports.append(sent),
            )
        except KafkaException as error:
            raise usage(f"The record cannot be sent: {reason_of(error)}.", "Change it and try again.") from error
        producer.flush(2 * _TIMEOUT_S)
        problem = reports[0].error() if reports else KafkaError(KafkaError._MSG_TIMED_OUT)
        if problem and problem.code() in _REJECTIONS:
            remedy = _REMEDIES.get(problem.name(), CHECK_CLUSTER)
            raise failure(f"The record was not stored. {reason_of(problem)}.", remedy)
        if problem:
            raise UnknownOutcome(f"{reason_of(problem)}.", CHECK_CLUSTER)
        return {"partition": reports[0].partition(), "offset": None if self.acks == "0" else reports[0].offset()}

    def _equivalent(
        self,
        cluster: ClusterConnection,
        registry: str,
        key: _EncodedField,
        value: _EncodedField,
        headers: list[tuple[str, bytes | None]],
    ) -> dict[str, Any]:
        pairs = [
            [_EncodedField(name.encode()).console_text("\t,:"), _EncodedField(content).console_text("\t,")]
            for name, content in headers
        ]
        parts = [*([] if key.content is None else [key.console_text("\t")]), value.console_text("")]
        texts = [*parts, *(text for pair in pairs for text in pair)]
        if None in texts or any(field.schema and field.schema.imports for field in (key, value)):
            limits = "binary fields, line breaks, terminal escapes, separators within a field, or a schema's references"
            return {"command": "", "note": f"No single command sends this record: it has {limits}."}
        properties = {
            "parse.headers=true": bool(headers),
            "parse.key=true": key.content is not None,
            f"null.marker={_NULL_MARKER}": _NULL_MARKER in texts,
        }
        options = [word for setting, is_needed in properties.items() if is_needed for word in ("--property", setting)]
        downloads = []
        for name, (_, schema, message) in (("key", key), ("value", value)):
            if schema is not None:
                url, file = f"{registry}/schemas/ids/{schema.schema_id}/schema", f"schema-{schema.schema_id}.txt"
                downloads.append(shlex.join(["curl", "--noproxy", "*", "-so", file, url]))
                options += [f"--{name}-format", schema.format, f"--{name}-schema", file]
                options += [f"--{name}-message", message] if message else []
        options += ["--schema-registry", registry] if downloads else []
        options += [] if self.acks == "all" else ["--request-required-acks", self.acks]
        header_part = [",".join(f"{name}:{text}" for name, text in pairs)] if pairs else []
        fields = [*header_part, *map(str, parts)]
        line = shlex.join(["printf", "\\t".join(["%s"] * len(fields)) + "\\n", *fields])
        command = f"{line} | {cluster.command('console-producer', '--topic', self.topic, *options)}"
        note = "" if self.partition is None else "The command cannot choose a partition."
        return {"command": "\n".join([*downloads, command]), "note": note}
