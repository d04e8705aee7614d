"""Starts, uses, breaks, heals and stops a live cluster through the command line."""

from __future__ import annotations

import json
import os
import signal
import subprocess
from collections.abc import Iterator
from pathlib import Path

import psutil
import pytest
from tests.cli.command_line import COMMAND, QuickShell, Shell, produce, read_all
from tests.doubles.waiting import SOON_S, eventually

pytestmark = [pytest.mark.live, pytest.mark.thorough]


@pytest.fixture(scope="module")
def shell(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Shell]:
    shell = QuickShell(tmp_path_factory.mktemp("fencepost"))
    ready = shell.run(
        "up", "-d", "--combined", "--port", "0", "--profile", "steady", "--topic", "orders:1:3",
        "--config", "min.insync.replicas=2",
    )  # fmt: skip
    assert ready.returncode == 0, ready.stderr
    assert ready.stdout.startswith("export BOOTSTRAP_SERVERS=127.0.0.1:")
    yield shell
    down = shell.run("down", "--purge")
    assert down.returncode == 0, down.stderr
    assert list(shell.home.iterdir()) == []


def wait_for_recovery(shell: Shell) -> None:
    """A full ISR alone proves nothing, because a restarted broker stays in it until its old session expires."""
    eventually(lambda: all(node["fenced"] is False for node in shell.run_json("ps")["nodes"]))
    eventually(lambda: len(shell.partition("orders")["isr"]) == 3)


def test_killed_leader_loses_nothing_and_rejoins_the_isr(shell: Shell) -> None:
    first = [f"before-{number}" for number in range(50)]
    produce(shell, "orders", first)
    before = shell.partition("orders")
    fault = shell.run_json("break", "kill", "leader(orders-0)")
    assert fault["targets"] == [before["leader"]]
    assert [row["id"] for row in shell.run_json("faults")] == [fault["id"]]
    eventually(lambda: shell.partition("orders")["leader"] not in (None, before["leader"]))
    second = [f"after-{number}" for number in range(50)]
    produce(shell, "orders", second)
    after = shell.partition("orders")
    assert after["leader_epoch"] > before["leader_epoch"]
    states = {node["name"]: node["state"] for node in shell.run_json("ps")["nodes"]}
    assert states[before["leader"]] == "killed"
    assert [row["id"] for row in shell.run_json("heal", fault["id"])] == [fault["id"]]
    wait_for_recovery(shell)
    eventually(lambda: {each["high_watermark"] for each in shell.partition("orders")["replicas"]} == {100})
    assert read_all(shell, "orders", 100) == first + second
    assert shell.run_json("faults") == []


def test_isolated_broker_leaves_the_isr_and_rejoins_when_healed(shell: Shell) -> None:
    victim = shell.partition("orders")["replicas"][0]["node"]
    shell.run_json("break", "isolate", victim)
    eventually(lambda: victim not in shell.partition("orders")["isr"])
    shell.run_json("heal", "all")
    wait_for_recovery(shell)


def test_externally_killed_node_is_reported(shell: Shell) -> None:
    victim = shell.partition("orders")["leader"]
    os.kill(next(node["pid"] for node in shell.run_json("ps")["nodes"] if node["name"] == victim), signal.SIGKILL)
    eventually(lambda: f"{victim} exited unexpectedly" in shell.run("heal").stderr)
    assert shell.run("break", "start", victim).returncode == 0
    assert shell.run("faults").stderr == "Nothing is broken.\n"
    wait_for_recovery(shell)


def test_fault_with_duration_heals_automatically(shell: Shell) -> None:
    fault = shell.run_json("break", "pause", "one(followers(orders-0))", "--for", "300ms")
    assert fault["until_ms"] - fault["since_ms"] == 300
    eventually(lambda: shell.run_json("faults") == [])
    eventually(lambda: {node["state"] for node in shell.run_json("ps")["nodes"]} == {"running"})
    wait_for_recovery(shell)


def test_topic_describe_reports_no_response_when_all_nodes_are_down(shell: Shell) -> None:
    shell.run_json("break", "kill", "brokers")
    run = shell.run("topic", "describe", "orders")
    assert run.returncode != 0
    assert "No node responds" in run.stderr
    shell.run_json("heal", "all")
    wait_for_recovery(shell)


def test_topic_is_created_listed_and_removed(shell: Shell) -> None:
    assert shell.run_json("topic", "create", "events:2", "--config", "min.insync.replicas=1")["replication_factor"] == 3
    rejected = shell.run("topic", "create", "events:2")
    assert rejected.returncode == 2
    assert "TOPIC_ALREADY_EXISTS" in rejected.stderr
    assert "events" in [row["topic"] for row in shell.run_json("topic", "ls")]
    shell.run_json("topic", "rm", "events")
    eventually(lambda: "events" not in [row["topic"] for row in shell.run_json("topic", "ls")])


def test_invalid_command_is_rejected_with_a_reason(shell: Shell) -> None:
    for arguments, message in (
        (("break", "kill", "leader(nothing-0)"), "unknown topic 'nothing'"),
        (("break", "kill", "b9"), "unknown selector 'b9'"),
        (("break", "start", "b1"), "b1 is running"),
        (("heal", "f999"), "No fault is called f999"),
        (("topic", "describe", "nothing"), "no topic called nothing"),
        (("up", "--port", "0"), "A cluster called default is running"),
    ):
        run = shell.run(*arguments)
        assert run.returncode in (2, 4), run.stderr
        assert message in run.stderr


def test_log_lines_are_prefixed_with_the_node_name(shell: Shell) -> None:
    run = shell.run("logs")
    assert run.returncode == 0, run.stderr
    assert all(line[:3] in ("b1 ", "b2 ", "b3 ") for line in run.stdout.splitlines())


def test_attached_cluster_shuts_down_gracefully_on_sigint(tmp_path: Path) -> None:
    shell = QuickShell(tmp_path)
    command = [*COMMAND, "up", "-n", "1", "-c", "1", "--combined", "--port", "0", "--json"]
    with subprocess.Popen(
        command, stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True, env=shell.environment
    ) as up:
        assert up.stdout is not None
        text = ""
        while not text.endswith("\n}\n"):
            line = up.stdout.readline()
            assert line, up.stderr.read() if up.stderr else ""
            text += line
        pids = [node["pid"] for node in json.loads(text)["nodes"]]
        up.send_signal(signal.SIGINT)
        assert up.wait(SOON_S) == 0
    assert not any(psutil.pid_exists(pid) for pid in pids)
    assert "stopping b1" in (tmp_path / "default" / "data" / "b1" / "node.log").read_text()


def test_broker_that_outlives_its_grace_period_is_listed_as_killed(tmp_path: Path) -> None:
    shell = QuickShell(tmp_path)
    up = shell.run(
        "up", "-d", "--rm", "-n", "1", "-c", "1", "--port", "0", "--config", "fencepost.shutdown.time.ms=3600000"
    )
    assert up.returncode == 0, up.stderr
    try:
        shell.run_json("break", "stop", "b1", "--grace", "100ms")
        shell.run_json("break", "stop", "c1")
        assert {node["name"]: node["state"] for node in shell.run_json("ps")["nodes"]} == {
            "b1": "killed",
            "c1": "stopped",
        }
    finally:
        shell.run("down")
