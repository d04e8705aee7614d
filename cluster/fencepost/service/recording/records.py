"""Generate a service's input records, and find their IDs again in its output.

An ID is a nine-digit number, so it fits a string or a 32-bit field and is recognizable inside transformed text.
Apart from the ID, the input repeats in a cycle. That is what lets one fault-free run show which inputs are filtered.
"""

from __future__ import annotations

import json
import math
import re
from collections.abc import Callable, Iterable, Mapping
from dataclasses import dataclass, field, replace
from datetime import UTC, datetime
from pathlib import Path
from typing import Any, NamedTuple

import msgspec

from fencepost.base.ids import TopicPartition
from fencepost.base.json_text import on_one_line
from fencepost.base.plain_text import shown
from fencepost.lab.errors import USAGE, LabError
from fencepost.lab.schemas.numbers import read_decimals, write_decimals
from fencepost.lab.schemas.schema_files import has_avro_decimal
from fencepost.scenario.language.programs.program import Encoding, InputTopic, RecordTemplate, Verify
from fencepost.service.recording.placeholders import fill
from fencepost.service.recording.topic_schemas import TopicSchemas
from fencepost.service.recording.value_formats import json_field, json_text, row_columns
from fencepost.tools.schemas.serialization import Encoder, Serialization, make_decoder, make_encoder

ID_BLOCK = 277_200
"""IDs per run. Every number up to 12 divides it, so a filter such as `id % 7` selects the same inputs in each run."""

MASK = "{id}"
TOMBSTONE_HEADER = "fencepost-id"
"""Identifies a tombstone that has no other place for its ID. No service is expected to copy it."""

_BLOCKS = range(361, 3_600)
_ID = re.compile(r"(?<![0-9])0*([1-9][0-9]{8})(?![0-9])")
_CYCLE_MIN = 60
_ORDERED_KEYS = 5
_INPUTS_PER_ENTITY = 3
_ENTITY_BLOCK = 100_000
_INTEGER_BYTES = {"long": 8, "int": 4}
"""The sizes that Kafka's LongSerializer and IntegerSerializer write, in big-endian order."""


@dataclass(frozen=True, slots=True)
class ServiceRecord:
    """A Kafka record, or a line that the results command printed. It has a position once it has been read back."""

    key: bytes | None
    value: bytes | None
    headers: tuple[tuple[str, bytes | None], ...] = ()
    topic: str = ""
    partition: int = 0
    offset: int = -1
    timestamp: int = -1
    decoded: bytes | None = field(default=None, compare=False)
    """The value as JSON text, if it has a format such as Avro."""

    decoded_key: str | None = field(default=None, compare=False)
    """The key as text, if it has a schema."""

    @property
    def source(self) -> TopicPartition:
        """The record's partition."""
        return TopicPartition(self.topic, self.partition)

    @property
    def is_bare_tombstone(self) -> bool:
        """Whether this input has no ID that its output could carry."""
        return self.value is None and any(name == TOMBSTONE_HEADER for name, _ in self.headers)

    @property
    def order(self) -> tuple[int, int]:
        """Sorts records by when they were written."""
        return self.timestamp, self.offset


class IdMatch(NamedTuple):
    """The ID of the input `number`, from `start` to `end` in a text."""

    start: int
    end: int
    number: int


def choose_first_id(seed: int, earlier_results: Iterable[str] = ()) -> int:
    """Return the start of a block of IDs that is absent from earlier results, where a stale row could hide a loss."""
    used = {int(digits) // ID_BLOCK for line in earlier_results for digits in _ID.findall(line)}
    for step in range(len(_BLOCKS)):
        block = _BLOCKS[(seed + step) % len(_BLOCKS)]
        if block not in used:
            return block * ID_BLOCK
    raise LabError("The results already contain IDs from every range.", "Empty the service's data store.")


class _Template(NamedTuple):
    """The texts of one input. None is a null key, value or header."""

    key: str | None
    value: str | None
    headers: Mapping[str, str | None]


class _TopicFormat:
    """The input records of one topic. Raises LabError if the options do not fit."""

    def __init__(
        self, verify: Verify, topic: str, registry_url: str, schemas: TopicSchemas | None, *, is_readable: bool
    ) -> None:
        own = verify.inputs.get(topic, InputTopic())
        source = own if own.templates or own.records else verify
        self._topic = topic
        self._location = verify.id
        self._registry_url, self._schemas = registry_url, schemas
        self._has_records = bool(source.records)
        self._is_readable = is_readable
        stated_key = own.key or verify.key
        key_settings = own if own.key_format or own.key_encoding else verify
        self._key_format, key_encoding = key_settings.key_format or "string", key_settings.key_encoding
        if key_encoding and self._key_format != "string":
            raise LabError(f"The key has both a schema and the format {self._key_format}.", "Remove one of them.")
        if self._key_format == "none" and (own.key or key_settings.key or verify.ordered or verify.id == "key"):
            raise LabError("Null keys cannot have a template, an ID or an order.", "Choose another key format.")
        self._key_encoder = self._encoder(key_encoding, "key") if self._key_format == "string" else None
        self.key_texts: dict[bytes | None, str] = {}
        """The text of each key that was encoded with a schema."""
        encoding = own.encoding or verify.input_encoding
        is_text = encoding.format == "string" and not self._has_topic_schema(encoding, "value")
        self._value_encoder = None if is_text else self._encoder(encoding, "value")
        self._read_back = self._avro_reader(encoding)
        headers = verify.headers if own.headers is None else own.headers
        if source.records:
            self.templates = [self._of_record(record, stated_key, headers) for record in source.records]
        else:
            key = stated_key or ("" if verify.ordered else "{id}")
            values = source.templates or [_default_template(verify.id)]
            self.templates = [_Template(key, value, headers) for value in values]
        if self._key_format == "none":
            self.templates = [template._replace(key=None) for template in self.templates]
        keys_have_id = [_has_id(template.key) for template in self.templates]
        if verify.id == "key" and not all(keys_have_id):
            raise LabError("The ID is in the key, but the key template has no {id}.", "Add {id} to it.")
        if verify.ordered and all(keys_have_id):
            raise LabError("Every key is unique, so there is no order to check.", "Remove {id} from the key.")
        if verify.ordered and any(template.key is None for template in self.templates):
            raise LabError("Records without a key have no order to check.", "Give every record a key.")

    def _has_topic_schema(self, encoding: Encoding | None, part: str) -> bool:
        """Whether the topic has a schema for its keys or values, which no option replaces."""
        is_replaced = encoding is not None and "format" in encoding.model_fields_set
        return self._schemas is not None and f"{self._topic}-{part}" in self._schemas.ids and not is_replaced

    def _encoder(self, encoding: Encoding | None, part: str) -> Encoder | None:
        """Return the encoder of the keys or values, or None for plain text."""
        subject = f"{self._topic}-{part}"
        if self._schemas is not None and self._has_topic_schema(encoding, part):
            return self._schemas.encoder(subject, encoding.message if encoding else None)
        if encoding is None:
            return None
        return make_encoder(_serialization(encoding, self._registry_url, is_readable=self._is_readable), subject)

    def _avro_reader(self, encoding: Encoding) -> Callable[[bytes], bytes | None] | None:
        """Return the decoder for readable Avro, in which one decimal or time can be written in several ways."""
        if self._schemas is not None and self._has_topic_schema(encoding, "value"):
            return self._schemas.decode if self._schemas.is_avro(f"{self._topic}-value") else None
        if self._is_readable and encoding.format == "avro":
            return make_decoder(_serialization(encoding, self._registry_url, is_readable=True))
        return None

    def _of_record(self, record: RecordTemplate, stated_key: str | None, headers: Mapping[str, str]) -> _Template:
        key = stated_key or _stored_text(record.key, has_schema=self._key_encoder is not None)
        value = _stored_text(record.value, has_schema=self._value_encoder is not None)
        return _Template(key, value, {**record.headers, **headers})

    def make(self, values: Mapping[str, Any]) -> ServiceRecord:
        record_id, n = values["id"], values["n"]
        kind, _, name = self._location.partition(":")
        template = self.templates[n % len(self.templates)]
        headers = dict(template.headers)
        if kind == "header" and self._has_records and not _has_id(headers.get(name)):
            headers[name] = "{id}"
        elif kind == "header":
            headers = {name: "{id}", **headers}
        if template.value is None and not any(map(_has_id, (template.key, *headers.values()))):
            headers[TOMBSTONE_HEADER] = "{id}"
        filled = tuple(
            (header, None if text is None else fill(text, values).encode()) for header, text in headers.items()
        )
        key = None if template.key is None else self._encode_key(fill(template.key, values), n)
        timestamp = values.get("time", -1)
        record = ServiceRecord(key, None, filled, self._topic, timestamp=timestamp, decoded_key=self.key_texts.get(key))
        if template.value is None:
            return record
        text = fill(template.value, values)
        if not _has_id(template.value):
            if kind == "value":
                raise LabError(f"The input {shown(text)} has no ID.", "Write {id} where the ID belongs.", USAGE)
            if kind == "field":
                text = _with_field(text, name, record_id, keeps_digits=self._is_readable)
            elif kind == "auto" and json_field(text, "id") is not None:
                text = _with_field(text, "id", record_id, keeps_digits=self._is_readable)
        plain: bytes | None = text.encode(errors="replace")
        value = self._value_encoder(text) if self._value_encoder else text.encode()
        if self._read_back is not None and value is not None:
            plain = self._read_back(value)  # a contract compares it with the decoded output
        return replace(record, value=value, decoded=None if value == plain else plain)

    def _encode_key(self, text: str, n: int) -> bytes | None:
        if self._key_encoder is not None:
            try:
                key = self._key_encoder(text)
            except LabError as error:
                raise LabError(
                    f"The key {error.cause}", "Set --key to JSON that fits the key's schema.", USAGE
                ) from None
            self.key_texts[key] = json_text(json_field(text, ""))
            return key
        if self._key_format == "string":
            return (text if text or self._has_records else f"key-{n % _ORDERED_KEYS}").encode()
        try:
            return int(text or n % _ORDERED_KEYS).to_bytes(_INTEGER_BYTES[self._key_format], signed=True)
        except (ValueError, OverflowError):
            cause = f"The key {shown(text)} is not a valid {self._key_format}."
            raise LabError(cause, "Use a number, {id} or {n} as the key, or the key format string.", USAGE) from None


class RecordFormat:
    """The records of one run. Raises LabError (usage) if the options do not fit.

    Inputs are numbered from 0, and go to the input topics in turn: a round has one for each. `{ref}` is the ID of the
    first input of a round, by which a service can join them. `{entity}` is the same in three consecutive
    rounds, and never again.
    """

    def __init__(
        self,
        verify: Verify,
        first_id: int,
        registry_url: str = "",
        first_time_ms: int = 0,
        schemas: TopicSchemas | None = None,
    ) -> None:
        self.first_id = first_id
        self.first_time_ms = first_time_ms
        self._step_ms = (verify.event_time or 0) // 1000
        self._location = verify.output_id or verify.id
        self._has_results = verify.results is not None
        self._output_topics = verify.output
        self._dead_letter_field = verify.effective_contract.dead_letter_id
        self._sinks = () if verify.output_id else verify.sinks
        has_records = bool(verify.records) or any(topic.records for topic in verify.inputs.values())
        reads_topic_schema = schemas is not None and "format" not in verify.input_encoding.model_fields_set
        is_readable = has_records or reads_topic_schema or _has_decimal(verify)  # the output has the input's form
        self._decode = make_decoder(_serialization(verify.output_encoding, registry_url, is_readable=is_readable))
        self._schemas = schemas
        self._subjects = _decoded_subjects(verify, schemas)
        self.decoding_error = ""
        try:
            names = verify.input_topics or ([""] if verify.has_input else [])
            self._topics = [
                _TopicFormat(verify, name, registry_url, schemas, is_readable=is_readable) for name in names
            ]
            self.round_size = len(names) or 1
            rounds = max((len(topic.templates) for topic in self._topics), default=1)
            rounds = min(math.lcm(*(len(topic.templates) for topic in self._topics)), max(rounds, _CYCLE_MIN))
            self._period = self.round_size * rounds
            self.cycle = (
                verify.learned.cycle or verify.contract.cycle or self._whole_periods(_CYCLE_MIN * self.round_size)
            )
            for number in range(self._period if names else 0):
                if not self._has_id(number):
                    remedy = "Write {id} in its value, its key or a header."
                    by_field = " Or name the field that gets the ID, as in --id field:order_id." if has_records else ""
                    raise LabError("The input has no ID.", remedy + by_field)
        except LabError as error:
            raise LabError(error.cause, error.remedy, USAGE) from None

    @classmethod
    def for_recording(cls, verify: Verify, first_id: int, cycle: int) -> RecordFormat:
        """Return the format of records that are already decoded, which needs no schema and no registry."""
        inputs = {
            name: topic.model_copy(update={"encoding": None, "key_encoding": topic.key_encoding and Encoding()})
            for name, topic in verify.inputs.items()
        }
        plain = {"inputs": inputs, "key_encoding": None, "input_encoding": Encoding(), "output_encoding": Encoding()}
        records = cls(verify.model_copy(update=plain), first_id)
        records.cycle = cycle or records.cycle
        return records

    @property
    def is_cycle_shortened(self) -> bool:
        """Whether the input repeats sooner than by default."""
        return self.cycle != self._whole_periods(_CYCLE_MIN * self.round_size)

    def shorten_cycle(self, inputs: int) -> None:
        """Repeat the input after about this many records, which must include all that were made so far."""
        self.cycle = min(self.cycle, self._whole_periods(inputs))

    def _whole_periods(self, inputs: int) -> int:
        return self._period * math.ceil(inputs / self._period)

    def make(self, number: int) -> ServiceRecord:
        """Return an input record."""
        return self._topics[number % self.round_size].make(self.placeholders(number))

    def _has_id(self, number: int) -> bool:
        topic, values = self._topics[number % self.round_size], self.placeholders(number)
        later = self.placeholders(number + self.cycle)
        return topic.make(values) != topic.make(values | {name: later[name] for name in ("id", "uuid", "ref")})

    def _entity(self, number: int) -> int:
        """Return a number that differs between runs, and is below this run's IDs so that it is not taken for one."""
        return self.first_id // ID_BLOCK * _ENTITY_BLOCK + number // self.round_size // _INPUTS_PER_ENTITY

    def placeholders(self, number: int) -> dict[str, object]:
        """Return the values that the templates of an input may use."""
        record_id, (rounds, position) = self.first_id + number, divmod(number, self.round_size)
        time_ms = self.first_time_ms + rounds * self._step_ms
        return {
            "id": record_id,
            "uuid": f"00000000-0000-4000-8000-fff{record_id}",
            "ref": record_id - position,
            "n": number % self.cycle // self.round_size,
            "entity": self._entity(number),
            **({"time": time_ms, "iso-time": iso_time(time_ms)} if self._step_ms else {}),
        }

    def numbers_in(self, text: str, count: int) -> tuple[int, ...]:
        """Return those of the first `count` inputs whose IDs are in a text."""
        return tuple(dict.fromkeys(match.number for match in self.find_ids(text, count)))

    def find_ids(self, text: str, count: int) -> list[IdMatch]:
        """Return the IDs of the first `count` inputs in a text."""
        matches = (IdMatch(*match.span(), int(match[1]) - self.first_id) for match in _ID.finditer(text))
        return [match for match in matches if 0 <= match.number < count]

    def without_ids(self, text: str) -> str:
        """Mask this run's IDs in a text."""
        return _ID.sub(lambda match: MASK if 0 <= int(match[1]) - self.first_id < ID_BLOCK else match[0], text)

    def id_text(self, record: ServiceRecord) -> str:
        """Return what an output has where its ID should be."""
        return "".join(text for _, text in self._parts_at(record, self._location_in(record)))

    def id_parts(self, record: ServiceRecord, *, anywhere: bool = False) -> list[tuple[str, str]]:
        """Return the name and the text of each part of a record that may hold an ID.

        `anywhere` is for a dead letter or a retry, which need not have the ID where an output has it.
        """
        location = self._location_in(record)
        if anywhere:
            stated = self._dead_letter_field if record.topic in self._output_topics else None
            location = "auto" if stated is None else location_of(stated)
        # All four bytes of an Integer may be printable, and then the value reads as text.
        may_be_integer = record.topic and location in ("auto", "value")
        as_integer = [("value", text) for text in _integer(record.value)] if may_be_integer else []
        return list(dict.fromkeys([*self._parts_at(record, location), *as_integer]))

    def _location_in(self, output: ServiceRecord) -> str:
        is_row, is_column = self._has_results and not output.topic, self._location.startswith("column:")
        if is_row:
            return self._location if is_column else "value"
        return "auto" if is_column or output.topic in self._sinks else self._location

    def _parts_at(self, record: ServiceRecord, location: str) -> list[tuple[str, str]]:
        kind, _, name = location.partition(":")
        keys = [("key", text) for text in (self._key_text(record) or lossy_text(record.key), *_integer(record.key))]
        headers = [(f"header:{header}", lossy_text(content)) for header, content in record.headers]
        if kind == "key":
            return keys
        if kind == "header":
            return [part for part in headers if part[0] == location]
        value = self.value_text(record)
        if kind == "column":
            return [(location, column) for column in row_columns(value)[int(name) - 1 : int(name)]]
        if kind == "field":
            child = json_field(value, name, or_camel_case=True)  # the JSON form of Protobuf renames fields
            return [] if child is None else [(location, json_text(child))]
        return [("value", value)] if kind == "value" else [("value", value), *keys, *headers]

    def _key_text(self, record: ServiceRecord) -> str | None:
        texts = (topic.key_texts.get(record.key) for topic in self._topics)
        return record.decoded_key or next(filter(None, texts), None)

    def decode(self, record: ServiceRecord) -> ServiceRecord:
        """Add the decoded value to an output. One that does not fit the format, such as a dead letter, has none."""
        if key_text := self._key_text(record) or self._decoded_key(record):
            record = replace(record, decoded_key=key_text)
        decode = self._schemas.decode if self._schemas and f"{record.topic}-value" in self._subjects else self._decode
        if decode is not None and record.value is not None and record.topic and record.decoded is None:
            try:
                return replace(record, decoded=decode(record.value))
            except LabError as error:
                self.decoding_error = error.cause
        return record

    def _decoded_key(self, record: ServiceRecord) -> str | None:
        """Return an output's key as text, if its topic has a schema for keys."""
        if self._schemas is None or record.key is None or f"{record.topic}-key" not in self._subjects:
            return None
        try:
            decoded = self._schemas.decode(record.key)
        except LabError as error:
            self.decoding_error = error.cause
            return None
        return None if decoded is None else json_text(json_field(decoded.decode(), ""))

    def value_text(self, record: ServiceRecord) -> str:
        """Return an output's value as text."""
        return readable_value(self.decode(record))


def location_of(field_name: str) -> str:
    """Return a contract's field as the location of an ID, in which a JSON path needs the prefix `field:`."""
    return field_name if field_name in ("key", "value") or ":" in field_name else f"field:{field_name}"


def readable_value(record: ServiceRecord) -> str:
    """Return a record's value as text. A row of the results is never a binary integer, even with a tab in it."""
    return readable(record.value if record.decoded is None else record.decoded, may_be_integer=bool(record.topic))


def readable(content: bytes | None, *, may_be_integer: bool = True) -> str:
    """Return bytes as text or else, without losing any, as an integer or with escapes."""
    text = (content or b"").decode(errors="surrogateescape")
    if may_be_integer and not text.isprintable() and (number := _integer(content)):
        return number[0]
    return re.sub(r"[\udc80-\udcff]", lambda match: f"<{ord(match[0]) & 0xFF:02x}>", text)


def _integer(content: bytes | None) -> list[str]:
    """Return the number that some bytes would be as a Long or an Integer, if they have such a size."""
    return [str(int.from_bytes(content, signed=True))] if content and len(content) in _INTEGER_BYTES.values() else []


def iso_time(time_ms: int) -> str:
    """Return a time as in `2026-01-02T03:04:05.000Z`."""
    return datetime.fromtimestamp(time_ms / 1000, UTC).isoformat(timespec="milliseconds").replace("+00:00", "Z")


def _decoded_subjects(verify: Verify, schemas: TopicSchemas | None) -> set[str]:
    """Return the keys and values that are decoded by their schema IDs. By default, output has the input's format."""
    subjects = set(schemas.ids if schemas else ())
    if "format" in verify.output_encoding.model_fields_set:
        return {subject for subject in subjects if subject.endswith("-key")}
    if any(f"{topic}-value" in subjects for topic in verify.input_topics):
        subjects |= {f"{topic}-value" for topic in (*verify.output, *verify.via)}
    return subjects


def _has_decimal(verify: Verify) -> bool:
    """Whether the input has an Avro decimal, for which Avro's JSON encoding would take "19.99" as five raw bytes."""
    encodings = [verify.input_encoding, verify.key_encoding]
    for topic in verify.inputs.values():
        encodings += [topic.encoding, topic.key_encoding]
    files = (encoding.schema_ for encoding in encodings if encoding and encoding.format == "avro")
    return any(has_avro_decimal(Path(file)) for file in files if file)


def _stored_text(text: str, *, has_schema: bool) -> str | None:
    """Return the template for a key or value of a records file. Without a schema, a string is stored as its text."""
    if text == "null":
        return None
    string = json_field(text, "")
    return string if isinstance(string, str) and not has_schema else on_one_line(text)


def _serialization(encoding: Encoding, registry_url: str, *, is_readable: bool) -> Serialization:
    schema = Path(encoding.schema_) if encoding.schema_ else None
    is_plain_json = encoding.format == "json" and schema is None
    registry = None if is_plain_json else registry_url or None
    return Serialization(encoding.format, schema, encoding.message, registry, is_readable=is_readable)


def lossy_text(content: bytes | None) -> str:
    """Return bytes as text, with a replacement character for each part that is not UTF-8."""
    return (content or b"").decode(errors="replace")


def _has_id(template: str | None) -> bool:
    return any(placeholder in (template or "") for placeholder in ("{id}", "{uuid}", "{ref}"))


def _default_template(location: str) -> str:
    kind, _, path = location.partition(":")
    template = "{id}"
    if kind != "value":
        for name in reversed(path.split(".")) if kind == "field" else ["id"]:
            template = f"{{{json.dumps(name)}: {template}}}"
    return template


def _with_field(text: str, path: str, record_id: int, *, keeps_digits: bool) -> str:
    """Put the ID into a sample's field, keeping the field's type and a prefix such as `order-`."""
    old = json_field(text, path)
    if not isinstance(old, str | int):
        remedy = "Name a field of the JSON input, or write {id} where the ID belongs."
        raise LabError(f"The input {shown(text)} has no text or integer field {path!r}.", remedy, USAGE)
    document = parent = json.loads(text, parse_float=msgspec.Raw) if keeps_digits else read_decimals(text)
    *parents, field_name = path.split(".")
    for name in parents:
        parent = parent[int(name) if isinstance(parent, list) else name]
    last = int(field_name) if isinstance(parent, list) else field_name
    if isinstance(old, int):
        parent[last] = record_id
    elif re.fullmatch(r"[0-9a-fA-F]{8}(-[0-9a-fA-F]{4}){3}-[0-9a-fA-F]{12}", old):
        parent[last] = f"{old[:24]}fff{record_id}"
    else:
        parent[last] = f"{old.rstrip('0123456789')}{record_id}"
    return msgspec.json.encode(document).decode() if keeps_digits else write_decimals(document, ensure_ascii=False)
