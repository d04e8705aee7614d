"""Background producers that always have a record in flight. `finish` waits for the outcome of every record."""

from __future__ import annotations

import asyncio
import shutil
import subprocess
import threading
from concurrent.futures import Future
from typing import Any, Self

import pytest
from aiokafka import AIOKafkaProducer
from confluent_kafka import Producer
from kafka import KafkaProducer

from fencepost.base.ids import TopicPartition

PACE_S = 0.002
TIMEOUT_S = 30.0


class SteadyWriter:
    """Writes `0`, `1`, `2`, ... to one partition with acks=all while it is entered."""

    def __init__(self, bootstrap: str, to: TopicPartition) -> None:
        self.sent: list[bytes] = []
        self.acknowledged: list[bytes] = []
        self.failures: list[str] = []
        self._bootstrap = bootstrap
        self._to = to
        self._stopping = threading.Event()
        self._outcome: Future[None] = Future()
        self._thread = threading.Thread(target=self._main, daemon=True)

    def __enter__(self) -> Self:
        self._thread.start()
        return self

    def __exit__(self, *_: object) -> None:
        self.finish()

    def finish(self) -> None:
        """Stop producing, wait for all delivery reports, and re-raise any exception from the client."""
        self._stopping.set()
        self._outcome.result(TIMEOUT_S)
        self._thread.join()

    def _main(self) -> None:
        try:
            self._write()
        except BaseException as failure:  # noqa: BLE001 - `finish` raises it
            self._outcome.set_exception(failure)
        else:
            self._outcome.set_result(None)

    def _write(self) -> None:
        """Send `self._next()` until `self._stopping` is set, then wait for the delivery reports."""
        raise NotImplementedError

    def _next(self) -> bytes:
        value = b"%d" % len(self.sent)
        self.sent.append(value)
        return value


class ConfluentWriter(SteadyWriter):
    """librdkafka without idempotence: a batch that is sent again may be in the log twice."""

    properties: dict[str, Any] = {}  # noqa: RUF012 - subclasses replace it

    def __init__(self, bootstrap: str, to: TopicPartition, limit: int | None = None) -> None:
        super().__init__(bootstrap, to)
        self.limit = limit
        """The writer pauses after this many records, until the limit is removed."""

    def _write(self) -> None:
        producer = Producer({"bootstrap.servers": self._bootstrap, "acks": "all", "linger.ms": 1, **self.properties})
        while not self._stopping.is_set():
            if len(self.sent) != self.limit:
                value = self._next()
                producer.produce(self._to.topic, value, partition=self._to.partition, on_delivery=self._on_delivery)
            producer.poll(PACE_S)
        assert producer.flush(TIMEOUT_S) == 0, "librdkafka did not get a result for every record"

    def _on_delivery(self, error: Any, message: Any) -> None:
        if error is None:
            self.acknowledged.append(message.value())
        else:
            self.failures.append(str(error))


class IdempotentConfluentWriter(ConfluentWriter):
    """librdkafka with idempotence: every record is in the log once, in order.

    The request timeout is 1 s instead of 30 s, and metadata is refreshed every second: neither librdkafka nor the Java
    client refreshes it when an isolated leader returns REQUEST_TIMED_OUT.
    """

    properties = {  # noqa: RUF012
        "enable.idempotence": True,
        "request.timeout.ms": 1000,
        "socket.timeout.ms": 1500,
        "topic.metadata.refresh.interval.ms": 1000,
    }


class KcatWriter(SteadyWriter):
    """kcat, fed line by line. Its failures are known only after it exits."""

    def _write(self) -> None:
        command = ["kcat", "-P", "-b", self._bootstrap, "-t", self._to.topic, "-p", str(self._to.partition)]
        options = ["-E", "-q", "-X", "acks=all", "-X", "linger.ms=1"]  # -E: continue when a broker is down
        with subprocess.Popen(
            [*command, *options], stdin=subprocess.PIPE, stderr=subprocess.PIPE, bufsize=0
        ) as process:
            assert process.stdin is not None and process.stderr is not None
            while not self._stopping.wait(PACE_S):
                process.stdin.write(self._next() + b"\n")
            process.stdin.close()
            stderr = process.stderr.read().decode()
            code = process.wait(TIMEOUT_S)
        self.failures += [line for line in stderr.splitlines() if "Delivery failed" in line]
        assert code == 0, stderr
        if not self.failures:
            self.acknowledged += self.sent


class AiokafkaWriter(SteadyWriter):
    """aiokafka with idempotence: every record is in the log once, in the order of sending."""

    def _write(self) -> None:
        asyncio.run(asyncio.wait_for(self._produce(), 2 * TIMEOUT_S))

    async def _produce(self) -> None:
        async with AIOKafkaProducer(bootstrap_servers=self._bootstrap, enable_idempotence=True) as producer:
            while not self._stopping.is_set():
                value = self._next()
                future = await producer.send(self._to.topic, value, partition=self._to.partition)
                future.add_done_callback(lambda done, value=value: self._on_delivery(value, done))
                await asyncio.sleep(PACE_S)
            await producer.flush()

    def _on_delivery(self, value: bytes, future: asyncio.Future[Any]) -> None:
        if future.exception() is None:
            self.acknowledged.append(value)
        else:
            self.failures.append(str(future.exception()))


class KafkaPythonWriter(SteadyWriter):
    """kafka-python with idempotence, which is its default."""

    def _producer(self) -> KafkaProducer:
        return KafkaProducer(bootstrap_servers=self._bootstrap, acks="all", linger_ms=1)

    def _write(self) -> None:
        producer = self._producer()
        while not self._stopping.wait(PACE_S):
            value = self._next()
            future = producer.send(self._to.topic, value=value, partition=self._to.partition)
            future.add_callback(lambda _, value=value: self.acknowledged.append(value))
            future.add_errback(lambda error: self.failures.append(str(error)))
        producer.flush(TIMEOUT_S)
        producer.close(TIMEOUT_S)


class PinnedKafkaPythonWriter(KafkaPythonWriter):
    """kafka-python with the requests of Kafka 0.10.1, which has no idempotence."""

    def _producer(self) -> KafkaProducer:
        return KafkaProducer(bootstrap_servers=self._bootstrap, acks="all", linger_ms=1, api_version=(0, 10, 1))


NEEDS_KCAT = pytest.mark.skipif(shutil.which("kcat") is None, reason="kcat is not installed")

AT_LEAST_ONCE_WRITERS = [
    pytest.param(ConfluentWriter, id="confluent-kafka"),
    pytest.param(KcatWriter, id="kcat", marks=NEEDS_KCAT),
]
EXACTLY_ONCE_WRITERS = [  # librdkafka has its own, more extensive tests
    pytest.param(AiokafkaWriter, id="aiokafka"),
    pytest.param(KafkaPythonWriter, id="kafka-python"),
]
