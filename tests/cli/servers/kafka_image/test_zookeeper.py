"""Which cluster a starting broker chooses. A listening socket stands for a running broker."""

from __future__ import annotations

import socket
from contextlib import ExitStack
from itertools import chain, repeat
from unittest.mock import DEFAULT, Mock

import pytest
from tests.cli.servers.kafka_image.zookeeper_server import zookeeper as zookeeper_server

from fencepost.cli.servers.kafka_image import settings, survivors, zookeeper
from fencepost.cli.servers.kafka_image.storage import Membership
from fencepost.cli.servers.kafka_image.zookeeper_registry import Registration, Roster
from fencepost.lab.errors import LabError
from fencepost.server.node.config import Voter


class Waits(Exception):
    """The broker would now pass health checks, and wait without a limit."""


def stop_waiting(_membership):
    raise Waits


class Brokers:
    def __init__(self, stack):
        self.server = stack.enter_context(zookeeper_server(0))
        variables = {"KAFKA_ZOOKEEPER_CONNECT": f"127.0.0.1:{self.server.server_address[1]}"}
        self.zookeeper = zookeeper.ZooKeeper(settings.of_container(variables))
        self.sockets = {node_id: stack.enter_context(socket.socket()) for node_id in (1, 2, 3)}
        for bound in self.sockets.values():
            bound.bind(("127.0.0.1", 0))

    def address(self, node_id):
        return Voter(node_id, *self.sockets[node_id].getsockname())

    def form_cluster(self, running):
        for node_id in self.sockets:
            self.zookeeper.refresh(Registration(self.address(node_id), "old", "old-id", (1, 2, 3)))
        for node_id in running:
            self.sockets[node_id].listen()

    def start_empty(self, node_id, advertised=""):
        return self.zookeeper.join(
            Registration(self.address(node_id), f"new{node_id}", advertised=advertised), None, "", stop_waiting
        )


@pytest.fixture
def brokers(monkeypatch):
    async def is_called_by_nodes(*_):
        return False

    monkeypatch.setattr(survivors, "is_called_by_nodes", is_called_by_nodes)
    for wait in ("_SETTLE_S", "_UNHEALTHY_S"):
        monkeypatch.setattr(zookeeper, wait, -1)
    with ExitStack() as stack:
        yield Brokers(stack)


def test_empty_broker_joins_a_running_majority(brokers):
    brokers.form_cluster(running=(2, 3))
    assert brokers.start_empty(1) == Membership("old-id", 1, tuple(map(brokers.address, (1, 2, 3))), "old")


def test_new_cluster_starts_only_when_every_broker_has_returned_empty(brokers, capsys):
    brokers.form_cluster(running=())
    for node_id in (1, 2):
        with pytest.raises(Waits):
            brokers.start_empty(node_id)
        message = capsys.readouterr().err
        assert f"the cluster's metadata: {node_id + 1}@" in message
        assert "service_started" in message
        assert "delete ZooKeeper's data" in message
    assert brokers.start_empty(3) == Membership("new3", 3, (brokers.address(3),), "new3")


def test_empty_brokers_join_a_minority_only_when_no_other_may_have_data(brokers):
    brokers.form_cluster(running=(3,))
    with pytest.raises(Waits):
        brokers.start_empty(1)
    assert brokers.start_empty(2).origin == "old"


def test_empty_broker_does_not_join_members_without_metadata(brokers):
    brokers.zookeeper.refresh(Registration(brokers.address(3), "old"))
    brokers.sockets[3].listen()
    with pytest.raises(LabError, match="no broker in ZooKeeper has the cluster's metadata"):
        brokers.start_empty(1)


@pytest.mark.parametrize(("replicas", "waits"), [("", True), ("3", True), ("1", False)])
def test_only_a_single_broker_does_not_wait_for_zookeeper_on_loopback(monkeypatch, replicas, waits):
    monkeypatch.setattr(zookeeper, "_POLL_S", 0)
    monkeypatch.setattr(zookeeper.ZooKeeper, "_request", Mock(side_effect=[None, Roster({}, "", 0), 1002]))
    variables = {"KAFKA_ZOOKEEPER_CONNECT": "127.0.0.1", "KAFKA_OFFSETS_TOPIC_REPLICATION_FACTOR": replicas}
    assert zookeeper.ZooKeeper(settings.of_container(variables)).generate_id("a:1") == (1002 if waits else 1001)


def with_late_zookeeper(brokers, monkeypatch, node_id):
    """Configure a broker for one replica, and let its first request to ZooKeeper fail."""
    monkeypatch.setattr(zookeeper, "_POLL_S", 0)
    variables = {
        "KAFKA_BROKER_ID": str(node_id),
        "KAFKA_ZOOKEEPER_CONNECT": f"127.0.0.1:{brokers.server.server_address[1]}",
        "KAFKA_OFFSETS_TOPIC_REPLICATION_FACTOR": "1",
    }
    late = brokers.zookeeper = zookeeper.ZooKeeper(settings.of_container(variables))
    late._request = Mock(wraps=late._request, side_effect=chain([None], repeat(DEFAULT)))
    return late


@pytest.mark.parametrize(("node_id", "origin"), [(1, "new1"), (2, "old")])
def test_empty_broker_with_one_replica_waits_unless_its_id_is_1(brokers, monkeypatch, node_id, origin):
    brokers.form_cluster(running={1, 2, 3} - {node_id})
    with_late_zookeeper(brokers, monkeypatch, node_id)
    assert brokers.start_empty(node_id).origin == origin


@pytest.mark.parametrize("node_id", [1, 2])
def test_broker_with_data_and_one_replica_does_not_wait(brokers, monkeypatch, node_id):
    late, address = with_late_zookeeper(brokers, monkeypatch, node_id), brokers.address(node_id)
    late.resume(Registration(address, "new"), Membership("old-id", node_id, (address,), "old"))
    assert late._request.call_count == 1


def test_broker_that_needs_others_exits_without_zookeeper(brokers, monkeypatch):
    monkeypatch.setattr(zookeeper, "_CONNECT_S", -1)
    closed = f"127.0.0.1:{brokers.address(2).rpc_port}"
    variables = {"KAFKA_ZOOKEEPER_CONNECT": closed, "KAFKA_OFFSETS_TOPIC_REPLICATION_FACTOR": "3"}
    brokers.zookeeper = zookeeper.ZooKeeper(settings.of_container(variables))
    with pytest.raises(LabError) as failure:
        brokers.start_empty(1)
    assert failure.value.exit_code == 2
    assert "KAFKA_CONTROLLER_QUORUM_VOTERS" in failure.value.remedy


def test_broker_with_data_of_another_cluster_does_not_start(brokers):
    brokers.form_cluster(running=(2, 3))
    with pytest.raises(LabError, match="separate cluster"):
        brokers.zookeeper.refresh(Registration(brokers.address(1), "other", "old-id"))


def test_id_of_a_running_broker_is_rejected(brokers):
    brokers.form_cluster(running=(2, 3))
    with pytest.raises(LabError, match="has the same ID"):
        brokers.zookeeper.join(Registration(Voter(2, *brokers.sockets[1].getsockname()), "new"), None, "", stop_waiting)


def test_brokers_can_swap_their_addresses(brokers):
    brokers.form_cluster(running=())
    for node_id, port_of in ((1, 2), (2, 1)):
        address = Voter(node_id, *brokers.sockets[port_of].getsockname())
        assert brokers.zookeeper.refresh(Registration(address, "old")).brokers[node_id].address == address
        brokers.sockets[port_of].listen()


def test_generated_ids_are_distinct_and_follow_the_listeners(brokers):
    assert [*map(brokers.zookeeper.generate_id, ["a:1", "b:1", "c:1", "b:1"])] == [1001, 1002, 1003, 1002]


def test_broker_without_an_id_is_recreated_at_another_address(brokers):
    brokers.start_empty(1, advertised="a:1")
    assert brokers.start_empty(2, advertised="b:1").origin == "new2"


def test_broker_without_an_id_is_recreated_with_its_earlier_listeners(brokers):
    for number, advertised in enumerate(["a:1", "b:1", "a:1", "a:1", "b:1"]):
        address = Voter(brokers.zookeeper.generate_id(advertised), *brokers.sockets[1].getsockname())
        own = Registration(address, f"new{number}", advertised=advertised)
        assert brokers.zookeeper.join(own, None, "", stop_waiting).origin == own.origin


def test_brokers_join_the_controller_of_release_0_8(brokers):
    controller = brokers.address(1)
    brokers.server.znodes[b"/fencepost-controller"] = str(controller).encode()
    brokers.sockets[1].listen()
    upgraded = brokers.zookeeper.resume(Registration(brokers.address(2), "", "id"), Membership("id", 2, (controller,)))
    assert upgraded.voters == (controller, brokers.address(2))
    assert brokers.start_empty(3).origin == upgraded.origin
