"""Helpers that run CLI commands, and clients for the cluster that they start."""

from __future__ import annotations

import json
import os
import subprocess
import sys
import time
from collections.abc import Sequence
from pathlib import Path
from typing import IO, Any

import pytest
from confluent_kafka import OFFSET_BEGINNING, Consumer, Producer, TopicPartition
from tests.cli.in_process import CLUSTER_CALLS, run_in_process
from tests.doubles.waiting import SOON_S, eventually

ROOT = Path(__file__).resolve().parents[2]
COMMAND = [sys.executable, "-c", "from fencepost.cli import main; main()"]


class Shell:
    """Runs commands against one cluster, each in a new process."""

    def __init__(self, home: Path) -> None:
        self.home = home
        self.environment = {**os.environ, "FENCEPOST_HOME": str(home), "PYTHONPATH": str(ROOT / "cluster")}

    def run(self, *arguments: str) -> subprocess.CompletedProcess[str]:
        return subprocess.run(
            [*COMMAND, *arguments], env=self.environment, capture_output=True, text=True, check=False, timeout=60
        )

    def run_json(self, *arguments: str) -> Any:
        run = self.run(*arguments, "--json")
        assert run.returncode == 0, run.stderr
        return json.loads(run.stdout)

    def partition(self, topic: str) -> Any:
        return self.run_json("topic", "describe", topic)[0]


class QuickShell(Shell):
    """Runs the commands that only call the cluster in the test's process, which saves an interpreter's startup."""

    def run(self, *arguments: str) -> subprocess.CompletedProcess[str]:
        if arguments[0] not in CLUSTER_CALLS:
            return super().run(*arguments)
        return run_in_home(self.home, *arguments)


def run_in_home(home: Path, *arguments: object, directory: Path = Path()) -> subprocess.CompletedProcess[str]:
    """Run a command in the test's process, with `home` as its FENCEPOST_HOME."""
    with pytest.MonkeyPatch.context() as patch:
        patch.setenv("FENCEPOST_HOME", str(home))
        return run_in_process(*arguments, directory=directory)


def bootstrap(shell: Shell) -> str:
    servers: str = shell.run_json("ps")["bootstrap"]
    return servers


def produce(shell: Shell, topic: str, values: list[str]) -> None:
    failures: list[object] = []
    producer = Producer({"bootstrap.servers": bootstrap(shell), "acks": "all", "linger.ms": 0})
    for value in values:
        producer.produce(topic, value.encode(), on_delivery=lambda error, _: failures.append(error) if error else None)
    assert producer.flush(SOON_S) == 0
    assert failures == []


def read_all(shell: Shell, topic: str, count: int) -> list[str]:
    consumer = Consumer({"bootstrap.servers": bootstrap(shell), "group.id": "none", "enable.auto.commit": False})
    consumer.assign([TopicPartition(topic, 0, OFFSET_BEGINNING)])
    values: list[str] = []
    deadline_s = time.monotonic() + SOON_S
    while len(values) < count and time.monotonic() < deadline_s:
        message = consumer.poll(0.2)
        if message is not None and message.error() is None:
            values.append((message.value() or b"").decode())
    consumer.close()
    return values


def assert_no_loss_under_leader_faults(shell: Shell, topic: str, verbs: Sequence[str]) -> None:
    """Apply each fault to the leader and produce to its successor. Then check that every record is stored once."""
    written: list[str] = []
    for verb in verbs:
        leader = shell.partition(topic)["leader"]
        assert shell.run_json("break", verb, f"leader({topic}-0)")["targets"] == [leader]
        eventually(lambda leader=leader: shell.partition(topic)["leader"] not in (None, leader))
        values = [f"{verb}-{number}" for number in range(20)]
        produce(shell, topic, values)
        written += values
        shell.run_json("heal", "all")
        eventually(lambda: len(shell.partition(topic)["isr"]) == 3)
    assert read_all(shell, topic, len(written)) == written


def read_line(pipe: IO[str]) -> str:
    """Read one line and no more. `readline` may buffer later ones, which `communicate` then does not return."""
    with open(pipe.fileno(), "rb", buffering=0, closefd=False) as unbuffered:
        return unbuffered.readline().decode()
