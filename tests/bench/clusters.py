"""The clusters that the benchmarks compare: Fencepost, another installation of it, and an unmodified Apache Kafka.

All have three combined nodes and otherwise default configs, and are measured alternately.
Only ratios from the same run are meaningful.
"""

from __future__ import annotations

import json
import os
import signal
import subprocess
import tempfile
from collections.abc import Iterator, Mapping
from contextlib import contextmanager
from dataclasses import dataclass
from pathlib import Path

import psutil
from confluent_kafka.admin import AdminClient, NewTopic
from tests.bench.baseline import FENCEPOST
from tests.doubles.apache_kafka import StandaloneKafka

from fencepost.lab.targets.kafka.distribution import KafkaDistribution

KAFKA = "Kafka"
NODES = 3
PARTITIONS = 3
KAFKA_HEAP_MB = 1024
"""The default heap size of kafka-server-start.sh."""


@dataclass(frozen=True)
class Peer:
    """A cluster to measure: its name in the table, where clients connect, and its processes."""

    name: str
    bootstrap: str
    pids: tuple[int, ...]
    cluster: str = ""
    """The `--name` of a Fencepost cluster."""
    login: tuple[tuple[str, str], ...] = ()
    """The librdkafka properties of a secured cluster."""
    http: Mapping[str, str] | None = None
    """The `url` and `token` of the HTTP API."""


@contextmanager
def _unwinding_on_sigterm() -> Iterator[None]:
    """Treat SIGTERM like Ctrl-C. By default it ends Python without running the `finally` blocks that stop clusters."""
    previous = signal.signal(signal.SIGTERM, signal.default_int_handler)
    try:
        yield
    finally:
        signal.signal(signal.SIGTERM, previous)


@contextmanager
def _sigterm_deferred() -> Iterator[None]:
    """Handle SIGTERM only after the block, so that it cannot interrupt the removal of a cluster."""
    received: list[int] = []
    previous = signal.signal(signal.SIGTERM, lambda number, _frame: received.append(number))
    try:
        yield
    finally:
        signal.signal(signal.SIGTERM, previous)
        if received:
            signal.raise_signal(signal.SIGTERM)


@contextmanager
def fencepost_cluster(*options: str, program: str = FENCEPOST, name: str = "Fencepost") -> Iterator[Peer]:
    """Start three nodes in combined mode; stop and remove everything afterwards."""
    with _unwinding_on_sigterm(), tempfile.TemporaryDirectory(prefix="fencepost-bench-") as directory:
        where = ["--name", Path(directory).name]
        up = [program, "up", "-n", str(NODES), "--combined", "-d", "--json", "--port", "0", "--data-dir", directory]
        up += ["--until-exit-of", str(os.getpid())]  # in case this process is killed
        starting = subprocess.Popen([*up, *options, *where], stdout=subprocess.PIPE, text=True)
        try:
            output, _ = starting.communicate()
            if starting.returncode != 0:
                raise subprocess.CalledProcessError(starting.returncode, starting.args, output)
            status = json.loads(output)
            login = tuple(status.get("client_properties", {}).get("librdkafka", {}).items())
            pids = _family(status["supervisor_pid"])
            yield Peer(name, status["bootstrap"], pids, status["name"], login, status.get("http"))
        finally:
            with _sigterm_deferred():
                if starting.wait() == 0:  # a cluster that is still starting would create its directories again
                    subprocess.run([program, "down", "--purge", *where], capture_output=True, check=True)


@contextmanager
def kafka_cluster(distribution: KafkaDistribution) -> Iterator[Peer]:
    """Start three nodes of Apache Kafka in combined mode; stop and remove everything afterwards."""
    with _unwinding_on_sigterm(), tempfile.TemporaryDirectory(prefix="kafka-bench-") as directory:
        cluster = StandaloneKafka(
            distribution,
            Path(directory) / "kafka",
            NODES,
            heap_mb=KAFKA_HEAP_MB,
            is_full_size=True,
            configs={"log.segment.delete.delay.ms": "1000"},  # or the disk fills
        )
        try:
            cluster.start()
            yield Peer(KAFKA, cluster.bootstrap, tuple(pid for node in cluster.nodes if (pid := node.pid())))
        finally:
            with _sigterm_deferred():
                cluster.stop()


def create_topic(peer: Peer, topic: str, partitions: int = PARTITIONS) -> None:
    """Create a topic with three replicas, spread over all brokers, and wait until every partition has a leader."""
    admin = AdminClient({"bootstrap.servers": peer.bootstrap, **dict(peer.login)})
    admin.create_topics([NewTopic(topic, partitions, NODES)])[topic].result(30)
    while True:
        described = admin.list_topics(topic, timeout=10).topics[topic].partitions
        if len(described) == partitions and all(part.leader > 0 for part in described.values()):
            return


def delete_topic(peer: Peer, topic: str) -> None:
    """Delete a topic, to free the disk space that a measurement used."""
    admin = AdminClient({"bootstrap.servers": peer.bootstrap})  # must stay alive until the response arrives
    admin.delete_topics([topic])[topic].result(30)


def _family(root: int) -> tuple[int, ...]:
    """Return a process and all its descendants."""
    return (root, *(child.pid for child in psutil.Process(root).children(recursive=True)))
