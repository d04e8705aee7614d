"""The shell commands at the end of a lesson work on a real cluster, and with Apache Kafka's own tools and brokers."""

from __future__ import annotations

import json
import os
import re
import shlex
import subprocess
import sys
from collections.abc import Iterator
from pathlib import Path

import pytest
from tests.doubles.apache_kafka import StandaloneKafka, kafka_distribution
from tests.real_clients.java_tools import TOOLS

from fencepost.scenario import check_schema, read_document
from fencepost.scenario.library import known_scenario

pytestmark = [pytest.mark.live, pytest.mark.thorough]

# The commands of sharing-work wait for a fixed time, so their output depends on the machine's speed.
EXPECTED_OUTPUT = {
    "topics-and-offsets": "Offset:0\ttea",
    "keys-and-ordering": "alice\tmilk",
    "batching": "200 records sent",
    "where-consumers-start": "9\n10\n11\n12\n13\n14\n15\n",
    "serialization": "006   t   e   a",
    "why-replicas": "Leader: none",
    "replication-factor": "Replicas: 1,2,3",
    "isolation-level": "Offset:0",
}


def commands_of(name: str) -> list[str]:
    return check_schema(read_document(known_scenario(name).path.read_text())).lesson.commands


def shell(command: str, folder: Path) -> str:
    path = f"{Path(sys.executable).parent}{os.pathsep}{os.environ['PATH']}"
    environment = {**os.environ, "FENCEPOST_HOME": str(folder), "PATH": path}
    words = ["bash", "-o", "pipefail", "-c", command]
    done = subprocess.run(words, cwd=folder, env=environment, capture_output=True, text=True, check=False, timeout=120)
    assert done.returncode == 0, f"{command}\n{done.stderr}"
    return done.stdout


@pytest.mark.extended_except("replication-factor")
@pytest.mark.parametrize("name", EXPECTED_OUTPUT)
def test_the_commands_of_a_lesson_work(name: str, tmp_path: Path) -> None:
    up, *commands, down = commands_of(name)
    started = shell(f"{up} --port 0 --json", tmp_path)
    try:
        address = json.loads(started)["bootstrap"].split(",")[0]
        output = "".join(shell(command.replace("localhost:9092", address), tmp_path) for command in commands)
    finally:
        shell(down, tmp_path)
    assert EXPECTED_OUTPUT[name] in output
    assert json.loads(started)["name"] == "lesson" and not (tmp_path / "lesson").exists()


@pytest.fixture(scope="module")
def kafka(tmp_path_factory: pytest.TempPathFactory) -> Iterator[StandaloneKafka]:
    cluster = StandaloneKafka(kafka_distribution(fetch=True), tmp_path_factory.mktemp("kafka"), 3)
    try:
        cluster.start()
        yield cluster
    finally:
        cluster.purge()


@pytest.mark.java
@pytest.mark.skipif(os.environ.get("PARITY") not in ("all", "lessons"), reason="`make lessons-on-kafka` runs it")
@pytest.mark.parametrize(("name", "expected"), {**EXPECTED_OUTPUT, "sharing-work": "#PARTITIONS"}.items())
def test_commands_work_with_kafkas_tools_and_brokers(
    name: str, expected: str, kafka: StandaloneKafka, tmp_path: Path
) -> None:
    def run(command: str) -> str:
        if command == "fencepost break stop b2 --name lesson":
            kafka.stop_node(kafka.nodes[1])
            return ""
        command = re.sub(r"\b(orders|shop)\b", name, command.replace("localhost:9092", kafka.nodes[0].address))
        return shell(re.sub(r"fencepost (\S+)", lambda tool: java(tool[1]), command), tmp_path)

    def java(tool: str) -> str:
        return shlex.join(kafka.distribution.command(TOOLS[tool]))

    up, *commands, _ = commands_of(name)
    kafka.start()
    for topic, partitions, replicas in re.findall(r"--topic (\w+):?(\d*):?(\d*)", up):
        counts = f"--partitions {partitions or 1} --replication-factor {replicas or 1}"
        run(f"fencepost topics --bootstrap-server localhost:9092 --create --topic {topic} {counts}")
    output = "".join(map(run, commands))
    assert expected in output and "deprecated" not in output
