"""Fencepost without /proc, as on macOS, and without POSIX modules, as on Windows. Both are emulated."""

from __future__ import annotations

import os
import subprocess
import sys
from pathlib import Path

import pytest

from fencepost.lab import BrokerSpec, ClusterSpec, LabError
from fencepost.lab.targets.kafka.distribution import KafkaDistribution
from fencepost.lab.targets.kafka.target import _features

WINDOWS = """
import asyncio, multiprocessing, os, signal, socket, subprocess, sys, psutil  # these choose by the real platform
sys.modules["fcntl"] = sys.modules["resource"] = None
del os.fork, os.posix_spawn, os.killpg, os.O_CLOEXEC, os.O_DIRECTORY, os.pread
del signal.SIGKILL, signal.SIGSTOP, signal.SIGCONT, signal.SIGHUP, signal.SIGALRM
from fencepost.cli import main
main()
"""

WITHOUT_PROC = """
import sys
from pathlib import Path

def hide_proc(event, arguments):
    if event == "open" and str(arguments[0]).startswith("/proc/"):
        raise FileNotFoundError(arguments[0])

sys.addaudithook(hide_proc)
from fencepost.lab.targets.kafka.cluster import KafkaCluster, free_ports
from fencepost.lab.targets.kafka.distribution import KafkaDistribution
from fencepost.lab.targets.kafka.node import KafkaNode

node = KafkaNode(1, Path.cwd() / "node-1", *free_ports(2))
cluster = KafkaCluster(KafkaDistribution(Path.cwd(), "./java"), [node])
node.directory.mkdir()
cluster.start_node(node)
assert not cluster.has_ended(node)
cluster.kill_node(node)
assert cluster.has_ended(node)
"""


def python(folder: Path, program: str, *arguments: str) -> subprocess.CompletedProcess[str]:
    environment = {**os.environ, "FENCEPOST_HOME": str(folder)}
    command = [sys.executable, "-c", program, *arguments]
    return subprocess.run(command, cwd=folder, env=environment, capture_output=True, text=True, check=False)


@pytest.mark.live
def test_apache_kafka_is_killed_without_proc(tmp_path: Path) -> None:
    (tmp_path / "java").write_text("#!/bin/sh\nexec sleep 60\n")
    (tmp_path / "java").chmod(0o700)
    done = python(tmp_path, WITHOUT_PROC)
    assert done.returncode == 0, done.stderr


@pytest.mark.live
@pytest.mark.thorough
@pytest.mark.parametrize(
    ("command", "exit_code"),
    [("--help", 0), ("learn", 0), ("run tiny.yaml", 0), ("run tiny.yaml --on local", 4), ("up -d --port 0", 4)],
)
def test_windows_runs_the_simulator_and_points_to_wsl(tmp_path: Path, command: str, exit_code: int) -> None:
    scenario = "{lab: v1, name: tiny, duration: 1s, cluster: {topics: {t: {}}}, clients: {p1: {produce: t}}}"
    (tmp_path / "tiny.yaml").write_text(scenario)
    done = python(tmp_path, WINDOWS, *command.split())
    assert (done.returncode, "WSL" in done.stderr) == (exit_code, bool(exit_code)), done.stderr


def test_kafka_3_9_is_not_given_a_feature_that_it_lacks(tmp_path: Path) -> None:
    def features(enabled: str) -> dict[str, int]:
        spec = ClusterSpec((BrokerSpec("b1"),), ("c1",), properties={"eligible.leader.replicas.enable": enabled})
        return _features(spec, KafkaDistribution(tmp_path, "java").release)

    (tmp_path / "kafka_2.13-3.9.1.jar").touch()
    assert features("false") == {}
    with pytest.raises(LabError, match=r"3\.9 has no eligible leader replicas"):
        features("true")
