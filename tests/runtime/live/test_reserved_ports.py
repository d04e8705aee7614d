"""A port is reserved from its choice on, also while its server is not listening."""

from __future__ import annotations

import socket
import sys
from contextlib import closing
from pathlib import Path

import pytest

from fencepost.lab.errors import LabError
from fencepost.lab.spec import numbered_cluster
from fencepost.lab.targets.kafka.cluster import KafkaCluster, free_ports
from fencepost.lab.targets.kafka.distribution import KafkaDistribution
from fencepost.lab.targets.kafka.node import KafkaNode
from fencepost.lab.targets.local import ports as addresses
from fencepost.lab.targets.local.ports import HeldPorts, assign_addresses

HOST = "127.0.0.1"

pytestmark = pytest.mark.skipif(not sys.platform.startswith("linux"), reason="only Linux lets ports be held")


@pytest.fixture
def held():
    with closing(HeldPorts()) as ports:
        yield ports


@pytest.fixture
def other():
    with closing(HeldPorts()) as ports:
        yield ports


def test_node_can_rebind_its_reserved_port_repeatedly(held) -> None:
    given = assign_addresses(numbered_cluster(1, 1, combined=True), HOST, 0, held=held)
    where = (HOST, given["b1"].kafka_port)
    with pytest.raises(ConnectionRefusedError):
        socket.create_connection(where)
    with socket.socket() as program, pytest.raises(OSError, match="in use"):
        program.bind(where)
    for _ in range(2):
        with socket.create_server(where) as node, socket.create_connection(where) as client:
            accepted, _ = node.accept()
            accepted.close()  # close this side first, to leave the port in TIME_WAIT
            assert client.recv(1) == b""


def test_chosen_port_is_not_chosen_again_until_it_is_released(held, other, monkeypatch) -> None:
    port = held.choose(HOST)
    monkeypatch.setattr(addresses, "_FREE_PORT_FIRST", port)
    monkeypatch.setattr(addresses, "_FREE_PORT_LAST", port + 1)
    monkeypatch.setattr(addresses, "_ATTEMPTS_MAX", 1)
    with pytest.raises(LabError, match="No free port"):
        other.choose(HOST)
    held.close()
    assert other.choose(HOST) == port


def test_program_can_listen_on_a_chosen_port_without_reusing_addresses(held) -> None:
    with socket.socket() as program:
        program.bind((HOST, held.choose(HOST)))
        program.listen()
        socket.create_connection(program.getsockname()).close()


def test_restarted_cluster_leaves_its_previous_port_to_a_node_that_is_about_to_listen(held, other) -> None:
    spec = numbered_cluster(1, 1)
    port = assign_addresses(spec, HOST, 0, held=held)["c1"].rpc_port
    assert assign_addresses(spec, HOST, 0, {"b1": port}, held=other)["b1"].kafka_port != port
    held.close()
    assert assign_addresses(spec, HOST, 0, {"b1": port}, held=other)["b1"].kafka_port == port


def test_ports_of_apache_kafka_are_reserved_until_its_cluster_stops(tmp_path: Path) -> None:
    ports = free_ports(2)
    cluster = KafkaCluster(KafkaDistribution(tmp_path, "java"), [KafkaNode(1, tmp_path, *ports)])
    with socket.socket() as server:
        for port in ports:
            with pytest.raises(OSError, match="in use"):
                server.bind((HOST, port))
        cluster.stop()
        server.bind((HOST, ports[0]))
