"""A broker that was removed from a running cluster stays removed, until it is added again."""

import pytest
from tests.cli.command_line import QuickShell

pytestmark = [pytest.mark.live, pytest.mark.thorough]

UP = ("up", "-d", "--port=0", "--profile=steady")


@pytest.fixture
def shell(tmp_path):
    shell = QuickShell(tmp_path)
    yield shell
    shell.run("down", "--purge")


def succeed(shell, *arguments):
    result = shell.run(*arguments)
    assert result.returncode == 0, result.stderr
    return result


def states_after_restart(shell, *options):
    succeed(shell, "down")
    succeed(shell, *UP, *options)
    return [node["state"] for node in shell.run_json("ps")["nodes"] if "broker" in node["roles"]]


def test_removed_broker_stays_down_after_a_restart_and_a_stopped_one_returns(shell):
    succeed(shell, *UP, "-n3", "-c1", "--topic=orders:1:3")
    succeed(shell, "break", "remove-broker", "b1")
    succeed(shell, "break", "stop", "b3")
    assert states_after_restart(shell, "--topic=orders:1:3") == ["removed", "running", "running"]

    assert "without a broker" in shell.run("break", "remove-broker", "b2,b3").stderr
    succeed(shell, "break", "add-broker", "b1")
    assert states_after_restart(shell) == ["running"] * 3


def test_drained_broker_is_not_missed(shell):
    succeed(shell, *UP, "-n3", "-c1", "--topic=orders:3:2")
    succeed(shell, "break", "remove-broker", "b1", "--drain")
    assert len(shell.run_json("ps")["bootstrap"].split(",")) == 2
    assert "all replicas are in sync" in succeed(shell, "top", "--once").stdout

    assert "has 2 replicas, but the cluster has 1 other" in shell.run("break", "remove-broker", "b2", "--drain").stderr
    assert states_after_restart(shell) == ["removed", "running", "running"]
    assert "all replicas are in sync" in succeed(shell, "top", "--once").stdout

    succeed(shell, "down")
    assert "only 2 brokers can take one (down or removed: b1)" in shell.run(*UP, "--topic=big:1:3").stderr


def test_removal_must_leave_a_majority_of_the_controllers(shell):
    succeed(shell, *UP, "-n3", "--combined")
    succeed(shell, "break", "remove-broker", "b1")
    assert "without a majority of its controllers" in shell.run("break", "remove-broker", "b2").stderr
    assert states_after_restart(shell) == ["removed", "running", "running"]
