"""Format, start and stop the processes of an Apache Kafka cluster on loopback.

All state is in the cluster's directory, so one program can start a cluster and another can stop it.
"""

from __future__ import annotations

import base64
import os
import re
import shutil
import signal
import socket
import subprocess
import time
import uuid
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field
from pathlib import Path

from fencepost.base.log_dirs import LOG_DIRS_FOLDER, LogDirs
from fencepost.lab.errors import LabError
from fencepost.lab.targets.kafka.distribution import IGNORE_UNKNOWN_OPTIONS, SERVER_JVM, SMALL_JVM, KafkaDistribution
from fencepost.lab.targets.kafka.node import HOST, KafkaNode
from fencepost.lab.targets.local.ports import HeldPorts

_START_LIMIT_S = 180.0
_STOP_LIMIT_S = 30.0
_POLL_INTERVAL_S = 0.02

_CLASSES = "classes.jsa"
_IDENTITY = "meta.properties"
_FORMATTED = "formatted"
"""The folder with a copy of a node's freshly formatted disk."""

SMALL_MACHINE = {
    "num.network.threads": "1",
    "num.io.threads": "2",
    "num.recovery.threads.per.data.dir": "1",
    "background.threads": "2",
    "log.cleaner.dedupe.buffer.size": "2097152",
    "group.coordinator.threads": "1",
    "share.coordinator.threads": "1",
}
"""Lower resource settings for nodes that share one machine. None of them changes a response."""


@dataclass
class KafkaCluster:
    """A cluster of Apache Kafka's KRaft nodes."""

    distribution: KafkaDistribution
    nodes: Sequence[KafkaNode]
    configs: Mapping[str, str] = field(default_factory=dict)
    """Added to every server.properties."""
    heap_mb: int = 320
    features: Mapping[str, int] = field(default_factory=dict)
    """Feature levels that override the release's defaults."""
    is_full_size: bool = False
    """Use Kafka's production thread counts and JVM options, as benchmarks require."""
    initial_voters: Sequence[int] = ()
    """If given, the other controllers start as observers, and so does a controller whose disk is wiped."""

    def __post_init__(self) -> None:
        self._children: dict[int, subprocess.Popen[bytes]] = {}
        self._archiver: KafkaNode | None = None  # writes a class archive when it stops, to speed up later starts
        self._held_ports = HeldPorts()  # a JVM takes seconds to listen, and a fault may keep it down for longer
        for node in self.nodes:
            for port in node.ports:
                self._held_ports.hold_port(HOST, port)

    def start_node(self, node: KafkaNode) -> None:
        """Start one node on its existing files, without waiting until it serves."""
        if self.pid(node) is not None:
            return
        node.write_configs(self._properties(node))
        self._format_new_directories(node)
        command = self.distribution.command(
            "kafka.Kafka", str(node.properties), heap_mb=self.heap_mb,
            jvm=SERVER_JVM if self.is_full_size else SMALL_JVM,
            options=[
                f"-Dlog4j2.configurationFile={node.directory / 'log4j2.properties'}",
                f"-Dlog4j.configuration=file:{node.directory / 'log4j.properties'}",
                *([] if self.is_full_size else self._class_options(node)),
            ],
        )  # fmt: skip
        with node.log.open("ab") as log:
            child = subprocess.Popen(
                command, stdin=subprocess.DEVNULL, stdout=log, stderr=subprocess.STDOUT, start_new_session=True
            )
        self._children[node.node_id] = child
        (node.directory / "pid").write_text(str(child.pid))

    def _class_options(self, node: KafkaNode) -> list[str]:
        """Return JVM options that use the class archive, or that make one of the first nodes create it."""
        if written := self.distribution.class_options():
            return written
        if self._archiver in (None, node) and "broker" in node.roles:
            self._archiver = node
            return [IGNORE_UNKNOWN_OPTIONS, f"-XX:ArchiveClassesAtExit={node.directory / _CLASSES}"]
        return []

    def _keep_classes(self) -> None:
        """Let the archiving node write the class archive if there is none yet, which takes a few seconds."""
        if self._archiver is None or self.distribution.classes.exists():
            return
        for node in self.nodes:  # a paused node would block the controlled shutdown
            self._signal(node, signal.SIGCONT, wait=False)
        self.stop_node(self._archiver, timeout_s=_START_LIMIT_S)
        written = self._archiver.directory / _CLASSES
        if written.exists():
            self.distribution.classes.parent.mkdir(parents=True, exist_ok=True)
            kept = self.distribution.classes.with_suffix(f".{os.getpid()}")
            shutil.copyfile(written, kept)
            kept.replace(self.distribution.classes)

    def pid(self, node: KafkaNode) -> int | None:
        """Return the ID of a node's running process."""
        child = self._children.get(node.node_id)
        if child is None:
            return node.pid()
        return child.pid if child.poll() is None else None

    def has_ended(self, node: KafkaNode) -> bool:
        """Whether the process that this cluster started last for a node has ended."""
        child = self._children.get(node.node_id)
        return child is not None and child.poll() is not None

    def stop_node(self, node: KafkaNode, *, wait: bool = True, timeout_s: float = _STOP_LIMIT_S) -> None:
        """Stop one node with a controlled shutdown, and kill it after the timeout."""
        try:
            self._signal(node, signal.SIGTERM, wait=wait, limit_s=timeout_s)
        except LabError:
            self.kill_node(node)

    def kill_node(self, node: KafkaNode) -> None:
        """Kill one node."""
        self._signal(node, signal.SIGKILL, wait=True)

    def stop(self) -> None:
        """Kill all nodes. No client is left that would benefit from a graceful shutdown."""
        self._keep_classes()
        for node in self.nodes:
            self.kill_node(node)
        self._held_ports.close()

    def format(self) -> None:
        """Give every node an empty disk with its identity.

        Kafka's tool formats one controller, and the others get a copy with their own IDs: a JVM is slow to start.
        """
        directory_ids = {node.node_id: _kafka_uuid() for node in self.nodes}
        voters = [node for node in self.nodes if node.is_controller]
        voters = [node for node in voters if node.node_id in self.initial_voters] or voters
        quorum = ",".join(f"{node.node_id}@{node.controller_address}:{directory_ids[node.node_id]}" for node in voters)
        for node in self.nodes:
            shutil.rmtree(node.directory, ignore_errors=True)
            node.directory.mkdir(parents=True)
            node.write_configs(self._properties(node))
        first = voters[0]
        levels = [word for name, level in self.features.items() for word in ("--feature", f"{name}={level}")]
        words = ["format", "-c", str(first.properties), "-t", _kafka_uuid(), "--initial-controllers", quorum, *levels]
        done = subprocess.run(
            self.distribution.command("kafka.tools.StorageTool", *words, options=self.distribution.class_options()),
            check=False, timeout=_START_LIMIT_S, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True,
        )  # fmt: skip
        if done.returncode:
            raise LabError(
                f"Apache Kafka's kafka-storage failed:\n{done.stdout}",
                "Check the cluster's config, and that Java is version 17 or later.",
            )
        identity = dict(line.split("=", 1) for line in (first.data / _IDENTITY).read_text().splitlines() if "=" in line)
        for node in self.nodes:
            if node is not first:
                if node in voters:
                    shutil.copytree(first.data, node.data)
                node.data.mkdir(exist_ok=True)
                own = {**identity, "node.id": str(node.node_id), "directory.id": directory_ids[node.node_id]}
                (node.data / _IDENTITY).write_text("".join(f"{name}={value}\n" for name, value in own.items()))
            shutil.copytree(node.data, node.directory / _FORMATTED)

    def log_directories(self, node: KafkaNode) -> dict[str, Path]:
        """Return where a node stores each entry of `log.dirs`. The configured paths themselves are never used."""
        return node.log_directories(LogDirs.of(self.configs))

    def _format_new_directories(self, node: KafkaNode) -> None:
        """Give each missing log directory a new ID, as `kafka-storage format --ignore-formatted` does."""
        for directory in self.log_directories(node).values():
            if directory != node.data and not directory.exists():
                directory.mkdir(parents=True)
                identity = (node.data / _IDENTITY).read_text().splitlines()
                kept = [line for line in identity if not line.startswith("directory.id=")]
                (directory / _IDENTITY).write_text("\n".join([*kept, f"directory.id={_kafka_uuid()}", ""]))

    def wipe(self, node: KafkaNode) -> None:
        """Reset a node's disk to its formatted state, so that it restarts empty with the same identity.

        With `initial_voters`, a controller gets a new directory ID instead, as with `--no-initial-controllers`.
        """
        shutil.rmtree(node.data)
        if (others := node.directory / LOG_DIRS_FOLDER).exists():
            shutil.rmtree(others)
        if self.initial_voters and node.is_controller:
            identity = (node.directory / _FORMATTED / _IDENTITY).read_text()
            node.data.mkdir()
            (node.data / _IDENTITY).write_text(re.sub(r"(?m)^(directory\.id=).*", rf"\g<1>{_kafka_uuid()}", identity))
            return
        shutil.copytree(node.directory / _FORMATTED, node.data)

    def _properties(self, node: KafkaNode) -> dict[str, str]:
        voters = [node.controller_address for node in self.nodes if node.is_controller]
        directories = list(self.log_directories(node).values())
        return {
            "process.roles": ",".join(node.roles),
            "node.id": str(node.node_id),
            **node.listener_configs(),
            "controller.quorum.bootstrap.servers": ",".join(voters),
            **({} if self.is_full_size else SMALL_MACHINE),
            **({"broker.rack": node.rack} if node.rack else {}),
            **self.configs,
            "log.dirs": ",".join(map(str, directories)),
            **({} if directories[0] == node.data else {"metadata.log.dir": str(node.data)}),
        }

    def _signal(self, node: KafkaNode, number: signal.Signals, *, wait: bool, limit_s: float = _STOP_LIMIT_S) -> None:
        pid = self.pid(node)
        if pid is None:
            return
        os.kill(pid, number)
        deadline_s = time.monotonic() + limit_s
        while wait and self.pid(node) is not None:
            if time.monotonic() > deadline_s:
                raise LabError(f"Apache Kafka node {node.node_id}, process {pid}, did not exit.", f"See {node.log}.")
            time.sleep(_POLL_INTERVAL_S)


def free_ports(count: int) -> list[int]:
    """Return loopback ports that are currently free."""
    held = [socket.create_server((HOST, 0)) for _ in range(count)]
    ports: list[int] = [held_socket.getsockname()[1] for held_socket in held]
    for bound in held:
        bound.close()
    return ports


def _kafka_uuid() -> str:
    """Return a new ID in Kafka's format. It has no leading dash, which would be parsed as an option."""
    while True:
        written = base64.urlsafe_b64encode(uuid.uuid4().bytes).decode().rstrip("=")
        if not written.startswith("-"):
            return written
