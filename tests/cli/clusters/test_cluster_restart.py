"""A whole cluster is shut down cleanly and restarted on its data."""

from __future__ import annotations

import socket
from pathlib import Path

import psutil
import pytest
from tests.cli.command_line import QuickShell, produce, read_all
from tests.doubles.waiting import eventually

from fencepost.base.addresses import parse_address

pytestmark = pytest.mark.live

BROKERS = ("b1", "b2", "b3")
SESSION = "broker.session.timeout.ms=3600000"
"""A shutdown or a restart that waits for a session to expire cannot finish."""
VALUES = [f"value-{number}" for number in range(100)]


@pytest.mark.thorough
@pytest.mark.extended_except("separate")
@pytest.mark.parametrize("combined", [("--combined",), ()], ids=["combined", "separate"])
def test_clean_restart_loses_nothing_and_needs_no_session_expiry(tmp_path: Path, combined: tuple[str, ...]) -> None:
    shell = QuickShell(tmp_path)
    up = ("up", "-d", *combined, "--port", "0", "--topic", "orders:1:3", "--config", SESSION)
    started = shell.run(*up)
    assert started.returncode == 0, started.stderr
    produce(shell, "orders", VALUES)
    down = shell.run("down")
    assert down.returncode == 0, down.stderr
    for name in BROKERS:
        data = tmp_path / "default" / "data" / name
        assert (data / ".kafka_cleanshutdown").read_text().isdigit()
        recovery_point = (data / "orders-0" / "recovery-point-offset-checkpoint").read_text()
        assert recovery_point.split()[-1] == str(len(VALUES)), "the next start should need no log recovery"
        assert "ERROR" not in (data / "node.log").read_text()
    started = shell.run(*up)
    assert started.returncode == 0, started.stderr
    assert read_all(shell, "orders", len(VALUES)) == VALUES
    assert shell.run("down", "--purge").returncode == 0


@pytest.mark.thorough
def test_brokers_listen_when_up_returns_after_all_processes_were_killed(tmp_path: Path) -> None:
    shell = QuickShell(tmp_path)
    up = ("up", "-d", "-n", "2", "-c", "1", "--port", "0", "--profile", "steady", "--topic", "orders:1:2")
    started = shell.run_json(*up)
    processes = [psutil.Process(pid) for pid in (started["supervisor_pid"], *(n["pid"] for n in started["nodes"]))]
    for process in processes:  # or they would notice each other's end
        process.suspend()
    for process in reversed(processes):
        process.kill()
    eventually(lambda: shell.run("faults").returncode != 0)
    for address in shell.run_json(*up)["bootstrap"].split(","):
        socket.create_connection(parse_address(address)).close()
    assert shell.run("down", "--purge").returncode == 0
