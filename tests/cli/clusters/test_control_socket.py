"""Errors for an unreachable supervisor, and the supervisor's handling of failed or malformed requests."""

from __future__ import annotations

import asyncio
import errno
import os
from pathlib import Path

import pytest

from fencepost.lab.errors import LabError
from fencepost.lab.home import SOCKET_FILE, cluster_home
from fencepost.lab.supervisor.client import send_command
from fencepost.lab.supervisor.installation import installed_at_ns
from fencepost.lab.supervisor.server import Supervisor, _request_in


def request_error(home: Path, monkeypatch: pytest.MonkeyPatch) -> str:
    monkeypatch.setenv("FENCEPOST_HOME", str(home))
    with pytest.raises(LabError) as raised:
        send_command("mine", "ps")
    return raised.value.cause


def test_a_cluster_that_was_never_started_is_not_running(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    assert request_error(tmp_path, monkeypatch) == "No cluster called mine is running."


def test_stale_socket_of_killed_supervisor_means_not_running(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("FENCEPOST_HOME", str(tmp_path))
    directory = cluster_home("mine")
    os.makedirs(directory, exist_ok=True)
    (directory / SOCKET_FILE).touch()
    assert request_error(tmp_path, monkeypatch) == "No cluster called mine is running."


def test_other_socket_errors_are_reported_with_their_cause(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    not_a_directory = tmp_path / "home"
    not_a_directory.touch()
    assert request_error(not_a_directory, monkeypatch) == "The supervisor of mine is unreachable: Not a directory."


def test_os_error_in_a_command_becomes_an_error_response() -> None:
    async def fail(_request: object) -> None:
        raise FileNotFoundError(errno.ENOENT, "No such file or directory", "/data/b1")

    supervisor = object.__new__(Supervisor)
    supervisor.name, supervisor.commands = "default", {"break": fail}
    supervisor._installed_at_ns = installed_at_ns()
    response = asyncio.run(supervisor._respond({"command": "break"}))
    assert response["error"]["cause"] == "break: No such file or directory: /data/b1."


def test_malformed_request_is_ignored() -> None:
    assert _request_in(b'{"command": "ps"}\n') == {"command": "ps"}
    assert _request_in(b"GET / HTTP/1.1\n") is None
    assert _request_in(b"[1]\n") is None
