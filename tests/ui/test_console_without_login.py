"""The console and `top` open no connection to brokers for which the lab has no credentials."""

import asyncio
from unittest.mock import MagicMock

import pytest

from fencepost.lab.errors import LabError
from fencepost.lab.spec import numbered_cluster
from fencepost.lab.supervisor.server import Supervisor
from fencepost.ui.console import connection


def test_connection_fails_with_the_targets_reason(tmp_path, monkeypatch):
    def send_command(_name, command, **arguments):
        return asyncio.run(supervisor.commands[command](arguments))

    monkeypatch.setenv("FENCEPOST_HOME", str(tmp_path))
    monkeypatch.setattr(connection, "send_command", send_command)
    target = MagicMock(client_routes={})
    target.require_client_access = MagicMock(name="check", side_effect=LabError("No credentials.", ""))
    spec = numbered_cluster(1, 1, combined=True)
    supervisor = Supervisor("shop", spec, kafka_port=0, trace=False, make_target=MagicMock(return_value=target))
    with pytest.raises(LabError, match="No credentials"):
        connection.ClusterConnection("shop")
