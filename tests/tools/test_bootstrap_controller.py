"""`--bootstrap-controller` of the admin tools, against scripted nodes, and the ports that a cluster gives it."""

from dataclasses import replace

import pytest

from dead_port import DEAD_ADDRESS
from fencepost.base.config.quorum import CONTROLLER_PORT
from fencepost.base.errors import ErrorCode
from fencepost.base.security.listeners import Listener
from fencepost.cli import _run as command_line
from fencepost.lab import LabError, numbered_cluster
from fencepost.lab.targets.local.listeners import ListenerPlan
from fencepost.lab.targets.local.ports import HeldPorts, assign_addresses
from fencepost.lab.targets.node_layout import NodeAddress, layout
from fencepost.protocol.wire import ApiKey
from scripted_broker import DISCONNECT, ScriptedBroker

LIST = ["reassign-partitions", "--list", "--timeout", "60000", "--bootstrap-controller"]


@pytest.mark.live
@pytest.mark.thorough
def test_request_waits_for_an_election_and_follows_the_active_controller(monkeypatch, capsys):
    monkeypatch.setenv("BOOTSTRAP_SERVERS", "not an address")
    with ScriptedBroker(101) as old, ScriptedBroker(102) as new:
        nodes = [
            {"broker_id": each.node["node_id"], "host": "127.0.0.1", "port": each.node["port"]} for each in (old, new)
        ]
        old.script[ApiKey.DESCRIBE_CLUSTER] = [
            {"endpoint_type": 2, "brokers": nodes, "controller_id": active} for active in (-1, 101, 102)
        ]
        old.script[ApiKey.LIST_PARTITION_REASSIGNMENTS] = [{"error_code": ErrorCode.NOT_CONTROLLER}]
        new.script[ApiKey.LIST_PARTITION_REASSIGNMENTS] = [{}]
        del old.script[ApiKey.METADATA], new.script[ApiKey.METADATA]
        assert command_line([*LIST, old.address]) == 0
        assert [len(each.requests(ApiKey.LIST_PARTITION_REASSIGNMENTS)) for each in (old, new)] == [1, 1]
        assert (
            command_line(["configs", "--describe", "--entity-type=topics", "--bootstrap-controller", old.address]) == 1
        )
        assert "Use --bootstrap-server." in capsys.readouterr().err


def test_wrong_addresses_get_a_remedy(capsys):
    with ScriptedBroker() as broker:
        broker.script[ApiKey.DESCRIBE_CLUSTER] = [{"error_code": ErrorCode.MISMATCHED_ENDPOINT_TYPE}]
        for arguments, exit_code, text in (
            ([broker.address], 1, "is a broker, not a controller"),
            ([broker.address, "--bootstrap-server", broker.address], 2, "Only one of"),
            (["host:port"], 2, "is not a controller address"),
            ([""], 2, CONTROLLER_PORT),
        ):
            assert command_line([*LIST, *arguments]) == exit_code
            assert text in capsys.readouterr().err


@pytest.mark.parametrize(
    ("option", "role"), [("--bootstrap-controller", "controller"), ("--bootstrap-server", "broker")]
)
def test_refused_connection_names_the_kind_of_node(option, role, capsys):
    assert command_line(["reassign-partitions", "--list", option, DEAD_ADDRESS]) == 1
    error = capsys.readouterr().err
    assert f"No response from a {role} at {DEAD_ADDRESS}" in error
    assert f"Check that a {role} is listening" in error


def test_closed_connection_names_the_controller(capsys):
    with ScriptedBroker(101) as controller:
        controller.next_response = lambda api: DISCONNECT
        assert command_line([*LIST, controller.address]) == 1
    assert "the controller closed the connection" in capsys.readouterr().err


def test_rejected_login_names_the_controller(tmp_path, capsys):
    login = tmp_path / "login.properties"
    login.write_text("security.protocol=SASL_PLAINTEXT\nsasl.mechanism=PLAIN\nsasl.username=a\nsasl.password=b\n")
    with ScriptedBroker(101) as controller:
        controller.script = {
            ApiKey.DESCRIBE_QUORUM: [{}],
            ApiKey.SASL_HANDSHAKE: [{}],
            ApiKey.SASL_AUTHENTICATE: [{"error_code": ErrorCode.SASL_AUTHENTICATION_FAILED}],
        }
        assert command_line([*LIST, controller.address, "--command-config", str(login)]) == 1
    assert "The controller rejected the login" in capsys.readouterr().err


def test_controller_port_that_is_in_use_is_reported_before_the_start():
    with ScriptedBroker() as other, pytest.raises(LabError, match="c1 cannot listen"):
        spec = replace(numbered_cluster(1, 1), properties={CONTROLLER_PORT: str(other.node["port"])})
        assign_addresses(spec, "127.0.0.1", 0, held=HeldPorts())


@pytest.mark.parametrize(("properties", "expected"), [({}, None), ({CONTROLLER_PORT: "7"}, Listener("OUT", 7, "SSL"))])
def test_listener_is_off_by_default_and_secured_like_the_brokers(properties, expected):
    spec = replace(numbered_cluster(1, 1), properties=properties)
    addresses = {name: NodeAddress("localhost", 1) for name in spec.node_names}
    plan = ListenerPlan(spec, "localhost", (Listener("IN", 2), Listener("OUT", 3, "SSL")))
    (controller,) = (each for each in layout(spec, addresses, "id") if each.is_controller)
    assert replace(controller, listeners=plan.by_broker(addresses, "").get("c1", ())).controller_listener == expected


def test_controller_given_as_bootstrap_server_is_not_reported_as_an_old_broker(capsys):
    with ScriptedBroker(101) as controller:
        controller.script = {ApiKey.DESCRIBE_QUORUM: [{}]}
        assert command_line(["topics", "--list", "--bootstrap-server", controller.address]) == 1
        assert f"{controller.address} is a controller, not a broker" in capsys.readouterr().err
