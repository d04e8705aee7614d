"""A running cluster with `fencepost.controller.port`."""

import pytest
from tests.cli.command_line import Shell

from reserved_ports import reserved_port


@pytest.mark.thorough
@pytest.mark.live
def test_ps_shows_where_tools_describe_the_quorum_while_the_broker_is_down(tmp_path):
    port = reserved_port()
    shell = Shell(tmp_path)
    started = shell.run("up", "-d", "--rm", "-n1", "-c1", "--port=0", "--config", f"fencepost.controller.port={port}")
    try:
        exported = f"export BOOTSTRAP_CONTROLLERS=127.0.0.1:{port}\n"
        assert exported in started.stdout, started.stderr
        assert shell.run("break", "kill", "b1").returncode == 0
        assert exported in shell.run("ps").stdout
        quorum = shell.run("metadata-quorum", "--bootstrap-controller", f"127.0.0.1:{port}", "describe", "--status")
        assert ["LeaderId:", "101"] in [line.split() for line in quorum.stdout.splitlines()], quorum.stderr
    finally:
        shell.run("down")
