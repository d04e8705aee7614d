"""A common interface for the tested client libraries and kcat, with default options unless noted."""

from __future__ import annotations

import asyncio
import atexit
import base64
import json
import os
import shutil
import subprocess
import tempfile
import time
from collections.abc import Sequence
from dataclasses import dataclass, field
from functools import cache
from pathlib import Path
from typing import Any, Literal, Protocol

import pytest
from aiokafka import AIOKafkaConsumer, AIOKafkaProducer
from aiokafka import TopicPartition as AioTopicPartition
from confluent_kafka import OFFSET_BEGINNING, OFFSET_END, Consumer, Producer
from confluent_kafka import TopicPartition as ConfluentTopicPartition
from kafka import KafkaConsumer, KafkaProducer
from kafka import TopicPartition as PythonTopicPartition

from fencepost.base.ids import TopicPartition

TIMEOUT_S = 20.0
CODECS = ("none", "gzip", "snappy", "lz4", "zstd")
"""In the order of their numbers in a batch's attributes."""

Acks = Literal["0", "1", "all"]


@dataclass(frozen=True, slots=True)
class Given:
    """A record to produce."""

    value: bytes | None
    key: bytes | None = None
    headers: tuple[tuple[str, bytes | None], ...] = ()
    timestamp_ms: int | None = None


@dataclass(frozen=True, slots=True)
class Got:
    """A consumed record."""

    offset: int
    value: bytes | None
    key: bytes | None
    headers: tuple[tuple[str, bytes | None], ...]
    timestamp_ms: int = field(compare=False)

    @property
    def given(self) -> Given:
        """Return the record as it was produced."""
        return Given(self.value, self.key, self.headers)


@dataclass(frozen=True, slots=True)
class Start:
    """The start position: the beginning, the end, or the first record at or after a timestamp."""

    place: Literal["beginning", "end", "time"]
    timestamp_ms: int = -1


BEGINNING = Start("beginning")
END = Start("end")


class Client(Protocol):
    """A Kafka client. All methods raise on a timeout or a client error."""

    def produce(
        self, bootstrap: str, to: TopicPartition, records: Sequence[Given], codec: str = "none", acks: Acks = "all"
    ) -> None:
        """Produce the records and wait for their delivery reports."""

    def read(self, bootstrap: str, of: TopicPartition, start: Start, count: int) -> list[Got]:
        """Consume `count` records with a manual assignment."""


class Confluent:
    """confluent-kafka: librdkafka from Python."""

    def produce(
        self, bootstrap: str, to: TopicPartition, records: Sequence[Given], codec: str = "none", acks: Acks = "all"
    ) -> None:
        failures: list[Any] = []
        producer = Producer({"bootstrap.servers": bootstrap, "compression.type": codec, "acks": acks})
        for record in records:
            timestamp = {} if record.timestamp_ms is None else {"timestamp": record.timestamp_ms}
            producer.produce(
                to.topic, record.value, record.key, to.partition, headers=list(record.headers),
                on_delivery=lambda error, _: failures.append(error) if error else None, **timestamp,
            )  # fmt: skip
        assert producer.flush(TIMEOUT_S) == 0
        assert failures == []

    def read(self, bootstrap: str, of: TopicPartition, start: Start, count: int) -> list[Got]:
        consumer = Consumer({"bootstrap.servers": bootstrap, "group.id": "nobody", "enable.auto.commit": False})
        try:
            # Without the leader's metadata, librdkafka delays its offset lookup by half a second.
            consumer.list_topics(of.topic, TIMEOUT_S)
            consumer.assign([self._start_position(consumer, of, start)])
            return [self._got(message) for message in self._messages(consumer, count)]
        finally:
            consumer.close()

    def _start_position(self, consumer: Consumer, of: TopicPartition, start: Start) -> ConfluentTopicPartition:
        if start.place == "time":
            query = ConfluentTopicPartition(of.topic, of.partition, start.timestamp_ms)
            (found,) = consumer.offsets_for_times([query], timeout=TIMEOUT_S)
            return found
        offset = OFFSET_END if start.place == "end" else OFFSET_BEGINNING
        return ConfluentTopicPartition(of.topic, of.partition, offset)

    def _messages(self, consumer: Consumer, count: int) -> list[Any]:
        found: list[Any] = []
        deadline_s = time.monotonic() + TIMEOUT_S
        while len(found) < count:
            assert time.monotonic() < deadline_s, f"received {len(found)} of {count} records"
            for message in consumer.consume(count - len(found), 0.5):
                assert message.error() is None, message.error()
                found.append(message)
        return found

    def _got(self, message: Any) -> Got:
        headers = tuple(message.headers() or ())
        return Got(message.offset(), message.value(), message.key(), headers, message.timestamp()[1])


class Kcat:
    """kcat: librdkafka from a shell. Its keys and values are lines of text, and all records get the same headers."""

    def produce(
        self, bootstrap: str, to: TopicPartition, records: Sequence[Given], codec: str = "none", acks: Acks = "all"
    ) -> None:
        headers = [f"{name}={(value or b'').decode()}" for name, value in records[0].headers]
        options = [word for header in headers for word in ("-H", header)]
        lines = b"".join(b"%s\t%s\n" % (record.key or b"", record.value or b"") for record in records)
        self._run(bootstrap, to, "-P", "-K", "\\t", "-z", codec, "-X", f"acks={acks}", *options, text=lines.decode())

    def read(self, bootstrap: str, of: TopicPartition, start: Start, count: int) -> list[Got]:
        place = f"s@{start.timestamp_ms}" if start.place == "time" else start.place
        output = self._run(bootstrap, of, "-C", "-u", "-q", "-J", "-o", place, "-c", str(count))
        return [self._got(json.loads(line)) for line in output.splitlines()]

    def _run(self, bootstrap: str, at: TopicPartition, *options: str, text: str = "") -> str:
        command = ["kcat", "-b", bootstrap, "-t", at.topic, "-p", str(at.partition), *options]
        run = subprocess.run(command, input=text, capture_output=True, text=True, timeout=TIMEOUT_S, check=False)
        assert (run.returncode, run.stderr) == (0, ""), run.stderr
        return run.stdout

    def _got(self, row: Any) -> Got:
        names_and_values = row.get("headers", [])
        headers = tuple(zip(names_and_values[::2], map(str.encode, names_and_values[1::2]), strict=True))
        value, key = (None if row[name] is None else row[name].encode() for name in ("payload", "key"))
        return Got(row["offset"], value, key, headers, row["ts"])


class Aiokafka:
    """aiokafka, on a loop of its own for each call."""

    def produce(
        self, bootstrap: str, to: TopicPartition, records: Sequence[Given], codec: str = "none", acks: Acks = "all"
    ) -> None:
        asyncio.run(asyncio.wait_for(self._produce(bootstrap, to, records, codec, acks), TIMEOUT_S))

    async def _produce(
        self, bootstrap: str, to: TopicPartition, records: Sequence[Given], codec: str, acks: Acks
    ) -> None:
        async with AIOKafkaProducer(
            bootstrap_servers=bootstrap,
            acks=acks if acks == "all" else int(acks),
            compression_type=None if codec == "none" else codec,
        ) as producer:
            sent = [
                await producer.send(
                    to.topic, record.value, record.key, to.partition, record.timestamp_ms, list(record.headers)
                )
                for record in records
            ]
            await asyncio.gather(*sent)

    def read(self, bootstrap: str, of: TopicPartition, start: Start, count: int) -> list[Got]:
        return asyncio.run(asyncio.wait_for(self._read(bootstrap, of, start, count), TIMEOUT_S))

    async def _read(self, bootstrap: str, of: TopicPartition, start: Start, count: int) -> list[Got]:
        partition = AioTopicPartition(of.topic, of.partition)
        async with AIOKafkaConsumer(bootstrap_servers=bootstrap) as consumer:
            consumer.assign([partition])
            if start.place == "time":
                offsets = await consumer.offsets_for_times({partition: start.timestamp_ms})
                consumer.seek(partition, offsets[partition].offset)
            else:
                await (consumer.seek_to_beginning if start.place == "beginning" else consumer.seek_to_end)(partition)
            return [self._got(await consumer.getone()) for _ in range(count)]

    def _got(self, record: Any) -> Got:
        return Got(record.offset, record.value, record.key, tuple(record.headers), record.timestamp)


class KafkaPython:
    """kafka-python."""

    def produce(
        self, bootstrap: str, to: TopicPartition, records: Sequence[Given], codec: str = "none", acks: Acks = "all"
    ) -> None:
        producer = KafkaProducer(
            bootstrap_servers=bootstrap,
            acks=acks if acks == "all" else int(acks),
            compression_type=None if codec == "none" else codec,
            enable_idempotence=acks == "all",  # on by default, but rejected unless acks=all
        )
        try:
            sent = [
                producer.send(
                    to.topic,
                    value=record.value,
                    key=record.key,
                    headers=list(record.headers),
                    partition=to.partition,
                    timestamp_ms=record.timestamp_ms,
                )
                for record in records
            ]
            producer.flush(TIMEOUT_S)
            for future in sent:
                future.get(TIMEOUT_S)
        finally:
            producer.close(TIMEOUT_S)

    def read(self, bootstrap: str, of: TopicPartition, start: Start, count: int) -> list[Got]:
        partition = PythonTopicPartition(of.topic, of.partition)
        consumer = KafkaConsumer(bootstrap_servers=bootstrap, consumer_timeout_ms=TIMEOUT_S * 1000)
        try:
            consumer.assign([partition])
            if start.place == "time":
                consumer.seek(partition, consumer.offsets_for_times({partition: start.timestamp_ms})[partition].offset)
            else:
                (consumer.seek_to_beginning if start.place == "beginning" else consumer.seek_to_end)(partition)
            return [self._got(next(consumer)) for _ in range(count)]
        finally:
            consumer.close()

    def _got(self, record: Any) -> Got:
        return Got(record.offset, record.value, record.key, tuple(record.headers), record.timestamp)


@cache
def go_client() -> Path:
    """Build the program in `go/`, once for each process."""
    program = Path(_BUILD_DIRECTORY.name) / "client"
    unoptimized = "-gcflags=all=-N -l -dwarf=false"  # compiling takes far longer than the tests run the program
    # No C code is needed, and each compiler process ends before a garbage collection would help.
    environment = {**os.environ, "CGO_ENABLED": "0", "GOGC": "off", "GOMEMLIMIT": "1GiB"}
    command = ["go", "build", unoptimized, "-ldflags=-s -w", "-o", program, "."]
    subprocess.run(command, cwd=Path(__file__).parent / "go", env=environment, check=True)
    return program


@dataclass(frozen=True, slots=True)
class GoLibrary:
    """franz-go or Sarama, through the program in `go/`."""

    name: str

    def produce(
        self, bootstrap: str, to: TopicPartition, records: Sequence[Given], codec: str = "none", acks: Acks = "all"
    ) -> None:
        rows = [
            {
                "Key": _encoded(record.key),
                "Value": _encoded(record.value),
                "Headers": [{"Key": name, "Value": _encoded(value)} for name, value in record.headers],
                "TimestampMs": record.timestamp_ms,
            }
            for record in records
        ]
        self._run(bootstrap, to, Records=rows, Codec=codec, Acks=acks)

    def read(self, bootstrap: str, of: TopicPartition, start: Start, count: int) -> list[Got]:
        rows = self._run(bootstrap, of, Start=start.place, TimestampMs=start.timestamp_ms, Count=count)
        return [self._got(row) for row in rows]

    def _run(self, bootstrap: str, at: TopicPartition, **request: object) -> Any:
        request |= {"Library": self.name, "Brokers": bootstrap.split(","), "Topic": at.topic, "Partition": at.partition}
        program, text = go_client(), json.dumps(request)
        run = subprocess.run([program], input=text, capture_output=True, text=True, timeout=TIMEOUT_S, check=False)
        assert run.returncode == 0, run.stderr
        return json.loads(run.stdout)

    def _got(self, row: Any) -> Got:
        headers = tuple((header["Key"], _decoded(header["Value"])) for header in row["Headers"] or ())
        return Got(row["Offset"], _decoded(row["Value"]), _decoded(row["Key"]), headers, row["TimestampMs"])


def _encoded(content: bytes | None) -> str | None:
    return None if content is None else base64.b64encode(content).decode()


def _decoded(text: str | None) -> bytes | None:
    return None if text is None else base64.b64decode(text)


_BUILD_DIRECTORY = tempfile.TemporaryDirectory(prefix="go-client-")
atexit.register(_BUILD_DIRECTORY.cleanup)
NEEDS_GO = pytest.mark.skipif(shutil.which("go") is None, reason="Go is not installed")
GO_LIBRARIES = [GoLibrary("franz-go"), GoLibrary("sarama")]
NEEDS_KCAT = pytest.mark.skipif(shutil.which("kcat") is None, reason="kcat is not installed")

CLIENTS = [
    pytest.param(Confluent(), id="confluent-kafka"),
    pytest.param(Kcat(), id="kcat", marks=NEEDS_KCAT),
    pytest.param(Aiokafka(), id="aiokafka"),
    pytest.param(KafkaPython(), id="kafka-python"),
]
