"""A command that fails after an upgrade says to restart the cluster."""

import asyncio
import json
import os
import socket
from unittest.mock import AsyncMock, MagicMock

import pytest

from fencepost.base import release
from fencepost.lab.errors import LabError
from fencepost.lab.spec import numbered_cluster
from fencepost.lab.supervisor import client
from fencepost.lab.supervisor.server import Supervisor


@pytest.fixture(autouse=True)
def _own_home(tmp_path, monkeypatch):
    monkeypatch.setenv("FENCEPOST_HOME", str(tmp_path))


def error_for(response, monkeypatch):
    ours, theirs = socket.socketpair()
    monkeypatch.setattr(client, "_connect", lambda *_: ours)
    with theirs:
        theirs.sendall(json.dumps({"release": release.__version__, **response}).encode() + b"\n")
    with pytest.raises(LabError) as raised:
        client.send_command("shop", "break")
    return raised.value


@pytest.mark.parametrize("change", ["none", "replaced", "removed"])
def test_failure_is_a_bug_only_if_the_installation_is_unchanged(change, tmp_path, monkeypatch):
    installed = tmp_path / "release.py"
    installed.touch()
    monkeypatch.setattr(release, "__file__", str(installed))
    spec = numbered_cluster(1, 1, combined=True)
    supervisor = Supervisor("shop", spec, kafka_port=0, trace=False, make_target=MagicMock())
    supervisor.commands["break"] = AsyncMock(side_effect=ImportError)
    if change == "replaced":
        os.utime(installed, (0, 0))
    elif change == "removed":
        installed.unlink()
    error = error_for(asyncio.run(supervisor._respond({"command": "break"})), monkeypatch)
    assert ("ImportError" in error.cause) == (change == "none")
    assert ("fencepost down --name shop" in error.remedy) == (change != "none")


@pytest.mark.parametrize("response", [{"release": "0.1.0"}, {"release": None, "error": {"cause": "Unknown command."}}])
def test_supervisor_of_another_release_needs_a_restart(response, monkeypatch):
    assert error_for(response, monkeypatch).remedy.startswith("Restart the cluster")
