"""A cluster started with `fencepost up --security`, and clients that use its generated properties."""

from __future__ import annotations

import asyncio
import json
import os
import subprocess
import sys
from pathlib import Path
from typing import Any

from aiokafka import AIOKafkaProducer
from confluent_kafka import Producer
from kafka import KafkaProducer

TOPIC = "orders"


class SecureCluster:
    """A one-broker cluster in a subprocess. `ready` is the output of `up --json`."""

    def __init__(self, home: Path, *options: str) -> None:
        command = [sys.executable, "-m", "fencepost", "up", "-n", "1", "-c", "1", "--port", "0", "--rm", "--json"]
        self._process = subprocess.Popen(
            [*command, "--topic", TOPIC, *options],
            env={**os.environ, "FENCEPOST_HOME": str(home)},
            stdout=subprocess.PIPE,
            text=True,
        )
        assert self._process.stdout is not None
        lines = []
        for line in self._process.stdout:
            lines.append(line)
            if line == "}\n":
                break
        self.ready: dict[str, Any] = json.loads("".join(lines))
        self.bootstrap: str = self.ready["bootstrap"]
        self.data = Path(self.ready["data_directory"])

    def properties(self, kind: str, **others: str) -> dict[str, str]:
        """Return the generated properties for a client library, with overrides."""
        return {**self.ready["client_properties"][kind], **others}

    def close(self) -> None:
        self._process.terminate()
        assert self._process.wait(60) == 0


def produce_with_librdkafka(bootstrap: str, properties: dict[str, str]) -> str:
    """Produce one record and return the first error, or an empty string on success."""
    errors: list[str] = []
    config = {"bootstrap.servers": bootstrap, "log_level": 0, "error_cb": lambda error: errors.append(str(error))}
    producer = Producer({**config, **properties})
    producer.produce(TOPIC, b"a", on_delivery=lambda error, _: errors.append(str(error)) if error else None)
    while producer.flush(0.1) and not errors:
        pass
    producer.purge()
    return errors[0] if errors else ""


def produce_with_kafka_python(bootstrap: str, properties: dict[str, str]) -> int:
    producer = KafkaProducer(bootstrap_servers=bootstrap, **properties)
    try:
        return producer.send(TOPIC, b"a").get(60).offset
    finally:
        producer.close()


def produce_with_aiokafka(bootstrap: str, properties: dict[str, Any]) -> int:
    async def produce() -> int:
        async with AIOKafkaProducer(bootstrap_servers=bootstrap, **properties) as producer:
            return (await producer.send_and_wait(TOPIC, b"a")).offset

    return asyncio.run(produce())
