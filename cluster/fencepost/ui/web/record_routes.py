"""The `records` routes, which read, search and send records as an ordinary client of a running cluster.

Programs rely on what sets them apart from the routes of the Messages view (`console`): they wait for a new leader, send
text without a schema, match case, and decode as `console-consumer` does, and only with a registry that is named.
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from contextlib import closing
from itertools import islice
from pathlib import Path
from typing import Any

from confluent_kafka import Consumer, KafkaError, KafkaException, Producer, TopicPartition

from fencepost.base.own_clients import UI_CLIENT
from fencepost.lab.client.security import require_published
from fencepost.lab.errors import USAGE, LabError
from fencepost.lab.supervisor.client import send_command
from fencepost.tools.schemas.serialization import Serialization, make_decoder
from fencepost.ui.console.fields import require_local_registry

RECORDS_MAX = 100
SEARCHED_MAX = 20_000
_MATCHES_MAX = 20
_SHOWN_BYTES = 4096
_TIMEOUT_S = 15
_FORMATS = ("avro", "protobuf", "json")
_SCHEMA_PREFIX_BYTES = 5
"""Confluent's wire format starts with a zero byte and the schema's ID."""

_CHECK_CLUSTER = "The Cluster view shows whether the partition is available."


def read_records(
    cluster: str, *, topic: str, partition: int, first: int, end: int, registry: str = ""
) -> list[dict[str, Any]]:
    """Return the records from offset `first` up to `end`, without joining a group. Raises LabError."""
    decoder = PlainDecoder(registry)
    if first >= end:
        return []
    with closing(_consumer(cluster, RECORDS_MAX)) as consumer:
        messages = islice(_read(consumer, topic, {partition: range(first, end)}), RECORDS_MAX)
        return [_describe(message, decoder) for message in messages]


def search_records(cluster: str, *, topic: str, text: str, registry: str = "") -> dict[str, Any]:
    """Search the keys, values and headers of a topic's newest records for a text. Raises LabError."""
    decoder, searched = PlainDecoder(registry), 0
    matches = 0
    newest: dict[tuple[int, int, int], dict[str, Any]] = {}
    with closing(_consumer(cluster, SEARCHED_MAX)) as consumer:
        for message in _read(consumer, topic, _newest_offsets(consumer, topic)):
            searched += 1
            record = _describe(message, decoder)
            fields = [record["key"], record["value"], *(header["value"] for header in record["headers"])]
            is_in_bytes = text.encode(errors="replace") in (message.value() or b"")  # a shown field may be shortened
            if is_in_bytes or any(field and text in field["text"] for field in fields):
                matches += 1
                newest[record["timestamp"], record["offset"], record["partition"]] = record
                if len(newest) > _MATCHES_MAX:
                    del newest[min(newest)]
    return {"records": [newest[key] for key in sorted(newest)], "matches": matches, "searched": searched}


def _consumer(cluster: str, prefetched: int) -> Consumer:
    options = {
        "group.id": UI_CLIENT,
        "enable.auto.commit": False,
        "enable.partition.eof": True,
        "auto.offset.reset": "earliest",
        "isolation.level": "read_uncommitted",
        "queued.min.messages": prefetched,
        "fetch.wait.max.ms": 10,
    }
    return Consumer({**_client_config(cluster), **options})


def _newest_offsets(consumer: Consumer, topic: str) -> dict[int, range]:
    """Return the offsets to search in each partition that has any."""
    try:
        metadata = consumer.list_topics(timeout=_TIMEOUT_S).topics.get(topic)  # naming the topic could create it
        if metadata is None:
            raise LabError(f"There is no topic {topic}.", "Select another one.", USAGE)
        bounds = {
            partition: consumer.get_watermark_offsets(TopicPartition(topic, partition), _TIMEOUT_S)
            for partition in metadata.partitions
        }
    except KafkaException as error:
        raise LabError(f"Cannot read {topic}: {error.args[0].str()}.", _CHECK_CLUSTER) from error
    filled = {partition: range(*bound) for partition, bound in bounds.items() if bound[0] < bound[1]}
    return {partition: offsets[-max(1, SEARCHED_MAX // len(filled)) :] for partition, offsets in filled.items()}


def _read(consumer: Consumer, topic: str, wanted: Mapping[int, range]) -> Iterator[Any]:
    """Yield the messages at some offsets of each partition."""
    unfinished = set(wanted)
    consumer.assign([TopicPartition(topic, partition, offsets.start) for partition, offsets in wanted.items()])
    while unfinished:
        message: Any = consumer.poll(_TIMEOUT_S)
        if message is None or (message.error() and message.error().code() != KafkaError._PARTITION_EOF):
            reason = "timed out" if message is None else message.error().str()
            raise LabError(f"Cannot read {topic}-{min(unfinished)}: {reason}.", _CHECK_CLUSTER)
        if message.error() or message.offset() >= wanted[message.partition()].stop:
            unfinished.discard(message.partition())
        else:
            yield message


def _describe(message: Any, decoder: PlainDecoder) -> dict[str, Any]:
    return {
        "partition": message.partition(),
        "offset": message.offset(),
        "timestamp": message.timestamp()[1],
        "key": decoder.field(message.key()),
        "value": decoder.field(message.value()),
        "headers": [{"name": name, "value": _plain(value)} for name, value in message.headers() or ()],
    }


def send_record(cluster: str, topic: str, key: str | None, value: str, headers: Sequence[str]) -> dict[str, int]:
    """Send one record with acks=all and the Java client's partitioner. Raises LabError unless it is acknowledged."""
    pairs: list[Any] = [tuple(header.strip().split("=", 1)) for header in headers]
    if any(len(pair) != 2 for pair in pairs):
        raise LabError("A header has no value.", "Write name=value, and separate headers with commas.", USAGE)
    options = {"acks": "all", "retries": 0, "partitioner": "murmur2_random", "message.timeout.ms": _TIMEOUT_S * 1000}
    producer, delivered = Producer({**_client_config(cluster), **options}), list[Any]()
    try:
        producer.produce(
            topic,
            value.encode(),
            None if key is None else key.encode(),
            headers=pairs,
            on_delivery=lambda _, message: delivered.append(message),
        )
    except (KafkaException, UnicodeError) as error:
        raise LabError(f"The record cannot be sent: {error}.", "Change it and try again.", USAGE) from error
    producer.flush(2 * _TIMEOUT_S)
    if not delivered or delivered[0].error():
        reason = delivered[0].error().str() if delivered else "timed out"
        raise LabError(f"The record was not acknowledged: {reason}.", _CHECK_CLUSTER)
    return {"partition": delivered[0].partition(), "offset": delivered[0].offset()}


def _client_config(cluster: str) -> dict[str, Any]:
    status = send_command(cluster, "ps")
    require_published(status.get("routes", ()), "The client of this route")
    path = Path(status["data_directory"]) / "security" / "librdkafka.properties"
    lines = path.read_text(encoding="utf-8").splitlines() if path.exists() else []
    security = dict(line.split("=", 1) for line in lines if "=" in line)
    return {**security, "bootstrap.servers": status["bootstrap"], "client.id": UI_CLIENT, "log_level": 0}


def _plain(content: bytes | None, decoded: bytes | None = None, note: str = "") -> dict[str, str] | None:
    if content is None:
        return None
    readable = content if decoded is None else decoded
    if max(len(content), len(readable)) > _SHOWN_BYTES:
        note = f"{note} (shortened from {len(content):,} bytes)".strip()
    return {
        "text": readable[:_SHOWN_BYTES].decode(errors="backslashreplace"),
        "hex": content[:_SHOWN_BYTES].hex(),
        "note": note,
    }


class PlainDecoder:
    """Decodes fields that carry a schema ID. A field that cannot be decoded is shown raw, with the reason."""

    def __init__(self, registry: str) -> None:
        require_local_registry(registry)
        self._decoders = {name: make_decoder(Serialization(name, registry=registry)) for name in _FORMATS if registry}

    def field(self, content: bytes | None) -> dict[str, str] | None:
        """Return a key or value as text and as hex, with a note on how it was decoded."""
        if content is None or len(content) < _SCHEMA_PREFIX_BYTES or content[0] != 0:
            return _plain(content)
        schema, problems = int.from_bytes(content[1:_SCHEMA_PREFIX_BYTES]), []
        for name, decode in self._decoders.items():  # a decoder rejects the schemas of other formats
            assert decode is not None, "only plain strings have no decoder"
            try:
                return _plain(content, decode(content), f"{name}, schema {schema}")
            except LabError as error:
                problems.append(error.cause)
        return _plain(
            content, note=" ".join(dict.fromkeys(problems)) or f"Enter a schema registry to decode schema {schema}."
        )
