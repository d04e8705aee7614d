"""Reads a topic's schema files and its records file, which has one JSON object on each line.

Large files are streamed, so they take little memory.
"""

from __future__ import annotations

import hashlib
import re
import time
from collections.abc import Iterable, Iterator, Mapping
from dataclasses import dataclass
from functools import lru_cache
from pathlib import Path
from typing import Annotated, NamedTuple

import msgspec
from msgspec import Raw, Struct

from fencepost.base.config.configs import Configs
from fencepost.base.json_text import on_one_line, read_record
from fencepost.base.plain_text import shown
from fencepost.base.trace.events import RecordSent
from fencepost.client.producer.batch import record_size_upper_bound
from fencepost.client.producer.murmur2 import key_hash
from fencepost.lab.errors import USAGE, LabError, sentence
from fencepost.lab.schemas.formats import FRAME, MAGIC, SCHEMA_FORMATS, Schema
from fencepost.lab.schemas.message_names import split_message
from fencepost.lab.schemas.schema_files import load_schema_file, selection_advice
from fencepost.lab.schemas.schema_tree import SchemaTree
from fencepost.lab.spec import ClusterSpec
from fencepost.lab.text_files import file_lines, note_input
from fencepost.scenario.language.keys.cluster import Topic

_NULL = Raw(b"null")
_EXAMPLE = '{"key": "a", "value": {"id": 1}, "headers": {"source": "web"}, "partition": 0, "timestamp": 1800000000000}'
_FORM = f"Correct the line. Only `value` is required: {_EXAMPLE}"
_PATH_ROOT = re.compile(r"^(value|\$)(?=[.\[:])")
_REASON_LENGTH_MAX = 400
_CACHED_BYTES_MAX = 8 * 2**20
_CACHED_FILES_MAX = 16
_TIMESTAMPS_IN_SECONDS = range(10**9, 10**10)
"""From 2001 to 2286. As milliseconds they would be in early 1970, and retention would delete their records."""


class RecordLine(Struct, forbid_unknown_fields=True, gc=False):
    """Keys and values stay JSON text, so that their numbers keep every digit."""

    value: Raw
    key: Raw = _NULL
    headers: dict[str, Raw] | None = None
    partition: Annotated[int, msgspec.Meta(ge=0)] | None = None
    timestamp: Annotated[int, msgspec.Meta(ge=0, le=2**63 - 1)] | None = None


_LINES = msgspec.json.Decoder(RecordLine)


class _FieldError(ValueError):
    """A well-formed line whose key or value does not match its schema."""

    def __init__(self, cause: str, advice: str) -> None:
        super().__init__(cause)
        self.remedy = advice or "Correct the line."


class _Encoding(NamedTuple):
    """How the keys or the values of a file are encoded."""

    codec: Schema
    schema_id: int
    file: Path


class _EncodedLine(Struct, frozen=True, gc=False):
    number: int
    key: bytes | None
    value: bytes | None
    headers: tuple[tuple[str, bytes | None], ...]
    partition: int | None
    timestamp_ms: int | None


class InitialRecord(Struct, gc=False):
    """A record that a topic starts with. `event` is set if the trace follows it."""

    partition: int
    key: bytes | None
    value: bytes | None
    headers: tuple[tuple[str, bytes | None], ...] = ()
    timestamp_ms: int | None = None
    event: RecordSent | None = None


@dataclass(frozen=True, slots=True)
class TopicSchema:
    """The schema of a topic's keys or values. `format` is avro, json or protobuf.

    `message` is the name after the `#` of a .proto file, if there is one.
    """

    subject: str
    file: Path
    format: str
    tree: SchemaTree
    codec: Schema
    message: str | None

    @property
    def imports(self) -> Mapping[str, str]:
        """The texts of all schemas that it references, in dependency order."""
        return self.tree.imports


class TopicFiles:
    """The files of one topic. The constructor reads the schemas. Everything raises LabError (usage)."""

    def __init__(self, name: str, topic: Topic, cluster: ClusterSpec) -> None:
        self.name = name
        self.topic = topic
        self.records_file = Path(topic.records) if isinstance(topic.records, str) else None
        self.configs = Configs.of(cluster.properties, cluster.profile).for_topic(topic.config)
        self.needs_keys = "compact" in self.configs.text("log.cleanup.policy").split(",")
        self._key_schema = read_topic_schema(f"{name}-key", topic.key_schema) if topic.key_schema else None
        self._value_schema = read_topic_schema(f"{name}-value", topic.value_schema) if topic.value_schema else None
        self.schemas = [schema for schema in (self._key_schema, self._value_schema) if schema is not None]
        self._size_bytes_max, self._size_config = min(
            (self.configs.integer("message.max.bytes"), "max.message.bytes"),
            (self.configs.integer("log.segment.bytes"), "segment.bytes"),
        )
        self._count: int | None = None

    def checked_count(self) -> int:
        """Return the number of initial records. The first call checks every line of the records file."""
        if isinstance(self.topic.records, int):
            return self.topic.records
        if self._count is None:
            self._count = sum(1 for _ in self.records({schema.subject: 0 for schema in self.schemas}))
        return self._count

    def digest(self) -> str:
        """Identify the initial records: a hash of the file with the selected messages, or their number."""
        if self.records_file is None:
            return str(self.topic.records)
        try:
            with self.records_file.open("rb") as file:
                digest = hashlib.file_digest(file, "sha256")
        except OSError as error:
            cause = f"{self.records_file} cannot be read: {error.strerror}."
            raise LabError(cause, f"Correct `records` of {self.name}.", USAGE) from None
        for schema in self.schemas:
            if schema.message is not None:
                digest.update(f"{schema.subject}#{schema.message}".encode())
        return digest.hexdigest()

    def records(self, schema_ids: Mapping[str, int], *, may_cache: bool = False) -> Iterator[InitialRecord]:
        """Yield the records of the file, given each subject's schema ID. Those without a key go round robin.

        With `may_cache`, a small file is encoded only once, because every seed of a run needs it again.
        """
        path, unkeyed = self.records_file, 0
        assert path is not None, "only a topic with a records file is read"
        encodings = _encoding_of(self._key_schema, schema_ids), _encoding_of(self._value_schema, schema_ids)
        if may_cache and _is_small(path):
            note_input(path)
            lines: Iterable[_EncodedLine] = _cached_lines(path, self.digest(), *encodings)
        else:
            lines = _encoded_lines(path, *encodings)
        for line in lines:
            if line.partition is not None:
                partition = line.partition
            elif line.key is not None:
                partition = key_hash(line.key) % self.topic.partitions
            else:
                partition = unkeyed % self.topic.partitions
                unkeyed += 1
            record = InitialRecord(partition, line.key, line.value, line.headers, line.timestamp_ms)
            try:
                self._check(record)
            except ValueError as error:
                raise _line_error(path, line.number, error) from None
            yield record

    def check_size(self, record: InitialRecord) -> None:
        """Raise ValueError for a record that is too large for the topic."""
        if record_size_upper_bound(record.key, record.value, record.headers) > self._size_bytes_max:
            raise ValueError(f"the record exceeds the {self._size_config} of {self.name}, {self._size_bytes_max}")

    def _check(self, record: InitialRecord) -> None:
        """Raise ValueError for a record that a broker would reject, when the earlier ones are already written."""
        if record.partition >= self.topic.partitions:
            raise ValueError(
                f"{self.name} has no partition {record.partition}; its last is {self.topic.partitions - 1}"
            )
        if record.key is None and self.needs_keys:
            raise ValueError(f"{self.name} is compacted, so every record needs a key")
        self.check_size(record)
        if record.timestamp_ms is not None and self.configs.text("log.message.timestamp.type") == "CreateTime":
            if record.timestamp_ms in _TIMESTAMPS_IN_SECONDS:
                raise ValueError(f"the timestamp must be in milliseconds, but {record.timestamp_ms} looks like seconds")
            age_ms = time.time() * 1000 - record.timestamp_ms
            limit = "message.timestamp.before.max.ms" if age_ms > 0 else "message.timestamp.after.max.ms"
            if abs(age_ms) > self.configs.integer(f"log.{limit}"):
                raise ValueError(f"the timestamp, in milliseconds since 1970, is further from now than {limit} allows")


def load_topics(topics: Mapping[str, Topic], cluster: ClusterSpec) -> dict[str, TopicFiles]:
    """Read the schemas of topics. If one is bad, raise the LabError of `check_files`."""
    try:
        return {name: TopicFiles(name, topic, cluster) for name, topic in topics.items()}
    except LabError:
        check_files(topics, cluster)
        raise


def check_files(topics: Mapping[str, Topic], cluster: ClusterSpec) -> None:
    """Raise a LabError (usage) that reports every bad schema and records file."""
    errors = {str(error): error for name, topic in topics.items() for error in file_errors(name, topic, cluster)}
    if errors:
        *earlier, last = errors.values()
        raise LabError("\n".join([*map(str, earlier), last.cause]), last.remedy, USAGE) from None


def file_errors(name: str, topic: Topic, cluster: ClusterSpec) -> Iterator[LabError]:
    """Yield the first mistake in each of a topic's files. Records are checked without a schema that is bad."""
    for key, file in (("key_schema", topic.key_schema), ("value_schema", topic.value_schema)):
        try:
            if file is not None:
                read_topic_schema(name, file)
        except LabError as error:
            topic = topic.model_copy(update={key: None})
            yield error
    try:
        TopicFiles(name, topic, cluster).checked_count()
    except LabError as error:
        yield error


def parse_line(text: str) -> RecordLine:
    """Parse a line of a records file. Raises ValueError."""
    content = text.strip()
    if content.startswith("["):
        raise ValueError("a records file has one object on each line, and no list around them")
    if content == "{":
        raise ValueError("a records file has one object on each line, so a record cannot span lines")
    if not content.startswith(("{", "#", "//", "/*", "```")):  # the parser explains comments and code fences
        raise ValueError("records are JSON lines, one object on each, and not CSV or plain text")
    read_record(text)  # msgspec accepts a repeated key, and does not explain syntax errors
    try:
        return _LINES.decode(text)
    except msgspec.MsgspecError as error:
        raise ValueError(str(error)) from None


def plain_bytes(given: Raw) -> bytes | None:
    """Return a string's own text, and any other value as compact JSON."""
    if given == _NULL:
        return None
    text = str(given, "utf-8")
    if text.startswith('"'):
        return msgspec.json.decode(given, type=str).encode()
    has_escapes = "\\" in text  # msgspec is much faster, but leaves them as they are
    return on_one_line(text).encode() if has_escapes else msgspec.json.format(given, indent=-1)


def _encoding_of(schema: TopicSchema | None, schema_ids: Mapping[str, int]) -> _Encoding | None:
    return _Encoding(schema.codec, schema_ids[schema.subject], schema.file) if schema else None


def _encode(part: str, given: Raw, encoding: _Encoding | None) -> bytes | None:
    if encoding is None or given == _NULL:
        return plain_bytes(given)
    text = str(given, "utf-8")
    try:
        return FRAME.pack(MAGIC, encoding.schema_id) + encoding.codec.encode(text, framed=True)
    except ValueError as error:
        reason = _PATH_ROOT.sub(part, str(error))
        advice = selection_advice(encoding.codec, encoding.file, text)
        raise _FieldError(f"the {part} does not match {encoding.file.name}: {reason}", advice) from None


def _encoded_lines(path: Path, keys: _Encoding | None, values: _Encoding | None) -> Iterator[_EncodedLine]:
    for number, text in enumerate(file_lines(path), 1):
        if not text.strip():
            continue
        try:
            line = parse_line(text)
            key, value = _encode("key", line.key, keys), _encode("value", line.value, values)
            headers = tuple((name, plain_bytes(given)) for name, given in line.headers.items()) if line.headers else ()
        except (ValueError, RecursionError) as error:
            raise _line_error(path, number, error) from None
        yield _EncodedLine(number, key, value, headers, line.partition, line.timestamp)


def _is_small(path: Path) -> bool:
    """The size of a gzipped file says little about that of its records."""
    return path.suffix != ".gz" and path.is_file() and path.stat().st_size <= _CACHED_BYTES_MAX


@lru_cache(_CACHED_FILES_MAX)
def _cached_lines(path: Path, digest: str, keys: _Encoding | None, values: _Encoding | None) -> list[_EncodedLine]:
    """`digest` is part of the cache's key, so that an edited file is read again."""
    return list(_encoded_lines(path, keys, values))


def _line_error(path: Path, number: int, error: Exception) -> LabError:
    cause = sentence(f"{path}:{number}: {shown(str(error), _REASON_LENGTH_MAX)}")
    return LabError(cause, error.remedy if isinstance(error, _FieldError) else _FORM, USAGE)


def read_topic_schema(subject: str, file: str) -> TopicSchema:
    """Read a schema whose codec takes values as people write them. Raises LabError (usage)."""
    path, message = split_message(file)
    format_name = SCHEMA_FORMATS[path.suffix.lower()]
    try:
        tree, codec = load_schema_file(path, format_name, message, is_readable=True)
    except LabError as error:
        may_be_avro = format_name == "json" and isinstance(error.__cause__, LabError)  # it was read, but is invalid
        naming = " The name of an Avro schema must end in .avsc." if may_be_avro else ""
        raise LabError(error.cause, error.remedy + naming, USAGE) from error
    return TopicSchema(subject, path, format_name, tree, codec, message)
