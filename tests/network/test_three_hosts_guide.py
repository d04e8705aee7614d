"""Follows docs/hosts.md in namespaces whose clocks differ. Then the watcher and network fail."""

from __future__ import annotations

import json
import re
import subprocess
from pathlib import Path
from typing import Any

import pytest
from tests.doubles.manual import blocks, section
from tests.doubles.namespace_hosts import Hosts
from tests.doubles.waiting import eventually

pytestmark = [pytest.mark.live, pytest.mark.thorough]

NAMES = ["lab1", "lab2", "lab3", "laptop"]
SCP = 'scp() { cp "$1" "$2" "$3" "../${4%:}"; }'
SCENARIO = """
lab: v2
name: slow-link
duration: 3s
cluster: {topics: {trial: {replication-factor: 3, replicas: [[b1, b2, b3]]}}}
clients: {p1: {produce: trial, rate: 20/s, acks: all}}
steps: [{id: lag, at: 0s, slow: b2 -> b1, latency: 20ms}]
expect: [{id: durable, finally: no-lost-acks}]
"""


class Reader:
    """Types commands on the hosts. Each has a directory of its own."""

    def __init__(self, hosts: Hosts) -> None:
        self.hosts = hosts
        self.nodes: dict[str, subprocess.Popen[str]] = {}
        hosts.environment["FENCEPOST_HOME"] = str(hosts.directory / "laptop" / "home")
        for name in NAMES:
            (hosts.directory / name).mkdir()

    def follow(self, heading: str) -> str:
        """Run the commands of one section of the guide, and return their output."""
        commands = re.findall(r"^(\w+)\$ (.*)", section("hosts.md", heading), re.MULTILINE)
        assert commands
        output = ""
        for host, command in commands:
            if "fencepost node" in command:
                self.start_node(host, command)
            else:
                output += self.shell(host, command.replace("fencepost top", "fencepost top --once")).stdout
        return output

    def start_node(self, host: str, command: str) -> None:
        other_clock = ["unshare", "--time", f"--monotonic={host[-1]}000"]
        has_time_namespaces = self.hosts.run(host, [*other_clock, "true"], check=False).returncode == 0
        shell = ["sh", "-c", f"cd {host} && {command.replace('fencepost', 'exec fencepost')}"]
        self.nodes[host] = self.hosts.start(host, [*other_clock, *shell] if has_time_namespaces else shell)
        eventually(lambda: self.listens(host, 19092), timeout_s=120, pause_s=1)

    def listens(self, host: str, port: int) -> bool:
        return bool(self.hosts.run(host, ["ss", "-Hltn", f"sport = {port}"]).stdout)

    def shell(self, host: str, command: str, *, check: bool = True) -> subprocess.CompletedProcess[str]:
        return self.hosts.run(host, ["sh", "-c", f"{SCP}; cd {host} && {command}"], check=check)

    def json(self, command: str) -> Any:
        return json.loads(self.shell("laptop", f"fencepost {command} --name lab --json").stdout)

    def node(self, name: str) -> Any:
        return next(node for node in self.json("ps")["nodes"] if node["name"] == name)


def test_secured_cluster_is_watched_and_broken_from_another_host(tmp_path: Path) -> None:
    with Hosts(tmp_path, NAMES) as hosts:
        reader = Reader(hosts)
        (tmp_path / "lab1" / "lab.env").write_text(blocks("hosts.md", "sh")[0])
        reader.follow("Start the nodes")
        eventually(lambda: all(reader.listens(host, 9092) for host in reader.nodes), timeout_s=120, pause_s=1)
        assert "unauthenticated" not in (tmp_path / "lab1.log").read_text()
        output = reader.follow("Watch it")
        assert "leads orders-0" in output
        assert " INFO " in output
        check_scenario(reader)

        reader.follow("Break it")
        (fault,) = reader.json("faults")
        (victim,) = fault["targets"]
        check_fault_outlives_watcher(reader, fault)
        eventually(lambda: reader.node(victim)["fenced"], timeout_s=120, pause_s=1)
        reader.follow("Detach")

        reader.shell("laptop", "fencepost attach lab1:19092 -d --name lab --security-dir security")
        assert reader.json("faults") == []
        eventually(lambda: reader.node(victim)["fenced"] is False, timeout_s=120, pause_s=1)
        check_first_node_vanishes_and_moves(reader)


def check_scenario(reader: Reader) -> None:
    (reader.hosts.directory / "laptop" / "slow.yaml").write_text(SCENARIO)
    run = reader.shell("laptop", "fencepost run slow.yaml --name lab --no-report --json", check=False)
    assert run.stdout, run.stderr
    outcomes = {check["id"]: check["outcome"] for check in json.loads(run.stdout)["checks"]}
    assert outcomes.pop("invariants") != "violated"  # unknown, if the estimates of the clocks have swapped two events
    assert set(outcomes.values()) == {"holds"}, run.stdout
    assert "trial" not in {partition["topic"] for partition in reader.json("topic describe")}


def check_fault_outlives_watcher(reader: Reader, fault: Any) -> None:
    reader.shell("laptop", f"kill -9 {reader.json('ps')['supervisor_pid']}")
    reader.shell("laptop", "fencepost attach lab2:19092 -d --name lab --security-dir security")
    (adopted,) = reader.json("faults")
    for key in ("id", "step", "selectors", "since_ms"):
        assert adopted[key] == fault[key]


def check_first_node_vanishes_and_moves(reader: Reader) -> None:
    reader.hosts.set_resolvable("lab1", False)
    reader.hosts.change_address("lab1")
    assert [node["state"] for node in reader.json("ps")["nodes"]] == ["unreachable", "running", "running"]
    assert "n1 unreachable" in reader.shell("laptop", "fencepost top --once --name lab").stdout
    reader.hosts.set_resolvable("lab1", True)
    eventually(lambda: reader.node("n1")["state"] == "running", timeout_s=120, pause_s=1)
