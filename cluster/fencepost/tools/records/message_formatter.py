"""Formats a consumed record for printing (Kafka: `DefaultMessageFormatter` and the standard deserializers)."""

from __future__ import annotations

import struct
import uuid
from collections.abc import Callable, Mapping
from dataclasses import dataclass

from fencepost.tools.errors import usage
from fencepost.tools.records.line_reader import is_true

Decoder = Callable[[bytes], bytes]
"""Converts stored bytes to printable text. Raises ValueError or LabError for invalid bytes."""

TIMESTAMP_TYPES = {1: "CreateTime", 2: "LogAppendTime"}
"""By librdkafka's numbers; anything else is NO_TIMESTAMP."""

KNOWN = (
    "print.timestamp",
    "print.key",
    "print.offset",
    "print.delivery",
    "print.epoch",
    "print.partition",
    "print.headers",
    "print.value",
    "key.separator",
    "line.separator",
    "headers.separator",
    "null.literal",
    "key.deserializer",
    "value.deserializer",
    "headers.deserializer",
)
"""Every property that has an effect."""


@dataclass(frozen=True, slots=True)
class ConsumedRecord:
    """A record returned by a consumer. `timestamp_type` is a key of `TIMESTAMP_TYPES`, or 0."""

    partition: int
    offset: int
    key: bytes | None
    value: bytes | None
    topic: str = ""
    headers: tuple[tuple[str, bytes | None], ...] = ()
    timestamp_type: int = 0
    timestamp_ms: int = -1
    leader_epoch: int | None = None
    delivery_count: int | None = None
    """The number of deliveries to a share group, including this one."""


Printer = Callable[[ConsumedRecord], bytes]
"""Formats a record. Raises LabError or ValueError if decoding fails."""


class MessageFormatter:
    """Formats records according to the formatter properties."""

    def __init__(
        self, properties: Mapping[str, str], key_decoder: Decoder | None = None, value_decoder: Decoder | None = None
    ) -> None:
        """Explicit decoders override the deserializers in the properties. Raises LabError (usage)."""
        self._shown = {
            name: is_true(properties.get(f"print.{name}", "true" if name == "value" else "false"))
            for name in ("timestamp", "partition", "offset", "delivery", "epoch", "headers", "key", "value")
        }
        self._separator = properties.get("key.separator", "\t").encode()
        self._line_separator = properties.get("line.separator", "\n").encode()
        self._headers_separator = properties.get("headers.separator", ",").encode()
        self._null = properties.get("null.literal", "null").encode()
        self._decode_key = key_decoder or deserializer(properties.get("key.deserializer"))
        self._decode_value = value_decoder or deserializer(properties.get("value.deserializer"))
        self._decode_header = deserializer(properties.get("headers.deserializer"))

    def format(self, record: ConsumedRecord) -> bytes:
        """Return the line and its terminator, or nothing if no column is enabled. Decoder errors propagate."""
        columns = [column(self, record) for name, column in _COLUMNS if self._shown[name]]
        return self._separator.join(columns) + self._line_separator if columns else b""

    def timestamp(self, record: ConsumedRecord) -> bytes:
        """The type of the timestamp and its milliseconds since 1970."""
        name = TIMESTAMP_TYPES.get(record.timestamp_type)
        return b"NO_TIMESTAMP" if name is None else f"{name}:{record.timestamp_ms}".encode()

    def epoch(self, record: ConsumedRecord) -> bytes:
        """The leader epoch in which the record was written."""
        return b"Epoch:" + (b"NOT_PRESENT" if record.leader_epoch is None else b"%d" % record.leader_epoch)

    def delivery(self, record: ConsumedRecord) -> bytes:
        """Return the record's delivery count in a share group."""
        count = record.delivery_count
        return b"Delivery:" + (b"NOT_PRESENT" if count is None else b"%d" % count)

    def headers(self, record: ConsumedRecord) -> bytes:
        """Return the headers, in order."""
        if not record.headers:
            return b"NO_HEADERS"
        shown = (name.encode() + b":" + self._decoded(value, self._decode_header) for name, value in record.headers)
        return self._headers_separator.join(shown)

    def key(self, record: ConsumedRecord) -> bytes:
        """Return the decoded key."""
        return self._decoded(record.key, self._decode_key)

    def value(self, record: ConsumedRecord) -> bytes:
        """Return the decoded value."""
        return self._decoded(record.value, self._decode_value)

    def _decoded(self, content: bytes | None, decode: Decoder) -> bytes:
        return self._null if content is None else decode(content)


def default_printer(
    properties: Mapping[str, str], key_decoder: Decoder | None, value_decoder: Decoder | None
) -> Printer:
    """DefaultMessageFormatter: the columns that the properties choose."""
    return MessageFormatter(properties, key_decoder, value_decoder).format


def no_printer(properties: Mapping[str, str], key_decoder: Decoder | None, value_decoder: Decoder | None) -> Printer:
    """NoOpMessageFormatter: count only."""
    return lambda _: b""


FORMATTERS: Mapping[str, Callable[[Mapping[str, str], Decoder | None, Decoder | None], Printer]] = {
    "DefaultMessageFormatter": default_printer,
    "NoOpMessageFormatter": no_printer,
}
"""By the names of Kafka's classes."""


_COLUMNS: tuple[tuple[str, Callable[[MessageFormatter, ConsumedRecord], bytes]], ...] = (
    ("timestamp", MessageFormatter.timestamp),
    ("partition", lambda _, record: b"Partition:%d" % record.partition),
    ("offset", lambda _, record: b"Offset:%d" % record.offset),
    ("delivery", MessageFormatter.delivery),
    ("epoch", MessageFormatter.epoch),
    ("headers", MessageFormatter.headers),
    ("key", MessageFormatter.key),
    ("value", MessageFormatter.value),
)


def _number(form: str) -> Decoder:
    layout = struct.Struct(form)

    def decode(content: bytes) -> bytes:
        if len(content) != layout.size:
            raise ValueError(f"Size of data received by the deserializer is not {layout.size}")
        return str(layout.unpack(content)[0]).encode()

    return decode


def _shortest_float(digits: bytes) -> bytes:
    """Return the shortest decimal that round-trips as a 32-bit float, as Java prints it."""
    exact = struct.pack(">f", float(digits))
    shorter = (repr(float(f"{float(digits):.{count}g}")) for count in range(1, 10))
    return next((text for text in shorter if struct.pack(">f", float(text)) == exact), digits.decode()).encode()


_DESERIALIZERS: Mapping[str, Decoder] = {
    "ByteArrayDeserializer": bytes,
    "ByteBufferDeserializer": bytes,
    "BytesDeserializer": bytes,
    "StringDeserializer": bytes,
    "ShortDeserializer": _number(">h"),
    "IntegerDeserializer": _number(">i"),
    "LongDeserializer": _number(">q"),
    "DoubleDeserializer": _number(">d"),
    "FloatDeserializer": lambda content: _shortest_float(_number(">f")(content)),
    "BooleanDeserializer": lambda content: b"true" if content == b"\1" else b"false",
    "UUIDDeserializer": lambda content: str(uuid.UUID(content.decode())).encode(),
    "VoidDeserializer": lambda _: b"null",
}


def deserializer(class_name: str | None) -> Decoder:
    """Find one of Kafka's deserialisers by its Java class, with or without the package. Raises LabError (usage)."""
    if not class_name:
        return bytes
    decoder = _DESERIALIZERS.get(class_name.rpartition(".")[2])
    if decoder is None:
        raise usage(
            f"Unknown deserializer {class_name}.",
            f"Java classes cannot be loaded. Use {', '.join(_DESERIALIZERS)}, "
            "or --key-format and --value-format for Avro, JSON and Protobuf.",
        )
    return decoder
