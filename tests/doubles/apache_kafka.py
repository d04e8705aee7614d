"""Apache Kafka for comparisons and benchmarks: its release, and a cluster that clients reach without proxies."""

from __future__ import annotations

import os
import shutil
import socket
import struct
import time
from collections.abc import Sequence
from pathlib import Path
from typing import Any

from fencepost.lab.errors import LabError
from fencepost.lab.targets.kafka.cluster import KafkaCluster, free_ports
from fencepost.lab.targets.kafka.distribution import VERSION, KafkaDistribution, fetch_release, find_distribution
from fencepost.lab.targets.kafka.node import HOST, KafkaNode

_START_LIMIT_S = 180.0
_POLL_INTERVAL_S = 0.1


def kafka_distribution(*, fetch: bool) -> KafkaDistribution:
    """Find Apache Kafka as the product does. With `fetch`, Maven downloads it if it is missing. Raises LabError."""
    if fetch and not os.environ.get("KAFKA_HOME"):
        fetch_release(VERSION, print)
    return find_distribution()


def combined_nodes(directory: Path, count: int, racks: Sequence[str] = ()) -> list[KafkaNode]:
    """Return nodes in combined mode on free ports, numbered from 1."""
    ports = free_ports(2 * count)
    return [
        KafkaNode(
            index + 1, directory.resolve() / f"node-{index + 1}", ports[index], ports[count + index],
            rack=racks[index] if racks else "",
        )
        for index in range(count)
    ]  # fmt: skip


class StandaloneKafka(KafkaCluster):
    """A cluster outside a run, whose starts block until the nodes serve. `nodes` may be a number of combined nodes."""

    def __init__(
        self, distribution: KafkaDistribution, directory: Path, nodes: int | Sequence[KafkaNode], **options: Any
    ) -> None:
        super().__init__(distribution, combined_nodes(directory, nodes) if isinstance(nodes, int) else nodes, **options)
        self.directory = directory

    @property
    def bootstrap(self) -> str:
        """Return the addresses for clients."""
        return ",".join(node.address for node in self.nodes)

    def start(self) -> None:
        """Format the disks of a new cluster, start every node that does not run, and wait until all serve."""
        if not all((node.data / "meta.properties").exists() for node in self.nodes):
            self.format()
        for node in self.nodes:
            super().start_node(node)
        for node in self.nodes:
            self._await_serving(node)

    def start_node(self, node: KafkaNode) -> None:
        """Start one node unless it runs, and wait until it serves."""
        if self.pid(node) is None:
            super().start_node(node)
            self._await_serving(node)

    def purge(self) -> None:
        """End all nodes and remove their files."""
        self.stop()
        shutil.rmtree(self.directory)

    def _await_serving(self, node: KafkaNode) -> None:
        limit_s = time.monotonic() + _START_LIMIT_S
        while not _responds(node):
            if self.has_ended(node) or time.monotonic() > limit_s:
                end = "\n".join(node.log.read_text(errors="replace").splitlines()[-15:])
                raise LabError(f"Apache Kafka node {node.node_id} did not become ready:\n{end}", f"See {node.log}.")
            time.sleep(_POLL_INTERVAL_S)


def _responds(node: KafkaNode) -> bool:
    """Whether the node responds to ApiVersions, which means that it is ready for clients."""
    request = struct.pack(">hhih", 18, 0, 0, -1)
    port = node.port if "broker" in node.roles else node.controller_port
    try:
        with socket.create_connection((HOST, port), timeout=2.0) as connection:
            connection.sendall(struct.pack(">i", len(request)) + request)
            return len(connection.recv(4)) > 0
    except OSError:
        return False
