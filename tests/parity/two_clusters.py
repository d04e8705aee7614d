"""Starts Apache Kafka and Fencepost with the same configuration.

PARITY_KAFKA and PARITY_FENCEPOST name running clusters to use instead, as `host:port,...` in order of broker ID.
"""

from __future__ import annotations

import json
import os
import subprocess
import sys
from collections.abc import Mapping
from dataclasses import dataclass, field, replace
from pathlib import Path

from tests.doubles.apache_kafka import StandaloneKafka, combined_nodes

from fencepost.base.config.configs import SAFEGUARDS
from fencepost.lab.targets.kafka.cluster import SMALL_MACHINE
from fencepost.lab.targets.kafka.distribution import KafkaDistribution

RACKS = ("r1", "r2", "r3")
CONFIGS = {
    "default.replication.factor": "1",  # `fencepost up` has a different default
    "group.initial.rebalance.delay.ms": "0",
    "group.min.session.timeout.ms": "500",
    "group.consumer.min.session.timeout.ms": "500",
    "group.consumer.min.heartbeat.interval.ms": "100",
    "group.share.min.session.timeout.ms": "500",
    "group.share.min.heartbeat.interval.ms": "100",
    "group.share.min.record.lock.duration.ms": "1000",
    "transaction.abort.timed.out.transaction.cleanup.interval.ms": "500",
    "log.initial.task.delay.ms": "3600000",  # the records date from 2023, so retention would delete them mid-test
    "log.retention.check.interval.ms": "3600000",
    "broker.session.timeout.ms": "4000",
    "broker.heartbeat.interval.ms": "500",
    **SMALL_MACHINE,
}
"""Configs for both clusters. Only those that would delay conversations are set; the rest keep their defaults."""


@dataclass
class RunningCluster:
    """An externally started cluster. It accepts requests, but its brokers cannot be killed."""

    kind: str
    addresses: str

    @property
    def brokers(self) -> Mapping[int, str]:
        return dict(enumerate(self.addresses.split(","), start=1))

    def close(self) -> None:
        """Leave the cluster running."""


class Kafka:
    """Apache Kafka."""

    kind = "kafka"

    def __init__(self, distribution: KafkaDistribution, directory: Path, configs: Mapping[str, str]) -> None:
        self._cluster = StandaloneKafka(
            distribution, directory, combined_nodes(directory, 3, RACKS), configs={**CONFIGS, **configs}
        )
        if "authorizer.class.name" in configs:
            # Anonymous voters cannot elect a leader: authorizers reject their requests until one supplies the ACLs.
            first, *others = self._cluster.nodes
            self._cluster.nodes = [first, *(replace(node, roles=("broker",)) for node in others)]
        self._cluster.start()
        self.brokers = {node.node_id: node.address for node in self._cluster.nodes}

    def kill(self, broker: int) -> None:
        """Kill a broker with SIGKILL."""
        self._cluster.kill_node(self._cluster.nodes[broker - 1])

    def start(self, broker: int) -> None:
        """Start a broker that was killed."""
        self._cluster.start_node(self._cluster.nodes[broker - 1])

    def restore(self) -> None:
        """Start all brokers that are down."""
        self._cluster.start()

    def close(self) -> None:
        self._cluster.purge()


@dataclass
class Fencepost:
    """A Fencepost cluster, started with `fencepost up`."""

    home: Path
    configs: Mapping[str, str]
    kind: str = "fencepost"
    brokers: Mapping[int, str] = field(default_factory=dict)

    def __post_init__(self) -> None:
        values = {SAFEGUARDS: "false", **CONFIGS, **self.configs}
        configs = [word for name, value in values.items() for word in ("--config", f"{name}={value}")]
        racks = [word for rack in RACKS for word in ("--rack", rack)]
        self._run("up", "-n", "3", "--combined", "--port", "0", "--detach", *racks, *configs)
        nodes = json.loads(self._run("ps", "--json"))["nodes"]
        self.brokers = {node["id"]: node["kafka"] for node in nodes}
        self._names = {node["id"]: node["name"] for node in nodes}
        self._faults: dict[int, str] = {}

    def kill(self, broker: int) -> None:
        """Kill a broker with SIGKILL."""
        self._faults[broker] = self._run("break", "kill", self._names[broker]).split()[0]

    def start(self, broker: int) -> None:
        """Start a broker that was killed."""
        self._run("heal", self._faults.pop(broker))

    def restore(self) -> None:
        """Start all brokers that are down."""
        for broker in [*self._faults]:
            self.start(broker)

    def close(self) -> None:
        try:
            self._run("break", "kill", "nodes")  # a graceful stop would first hand over hundreds of partitions
        finally:
            self._run("down", "--purge")

    def _run(self, *words: str) -> str:
        environment = {**os.environ, "FENCEPOST_HOME": str(self.home)}
        done = subprocess.run(
            [Path(sys.executable).with_name("fencepost"), *words],
            env=environment,
            check=False,
            capture_output=True,
            text=True,
        )
        assert done.returncode == 0, f"fencepost {' '.join(words)} ended with {done.returncode}: {done.stderr}"
        return done.stdout
