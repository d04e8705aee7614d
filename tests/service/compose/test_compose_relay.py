"""The relay, with its container's script running as a process on loopback."""

import asyncio
import random
import socket
import sys
from contextlib import contextmanager

import pytest

from fencepost.lab import tunnel
from fencepost.lab.errors import LabError
from fencepost.service.compose.relay import running_relay
from fencepost.service.processes.proxy import Address
from reserved_ports import reserved_port

pytestmark = pytest.mark.live

HOST = "127.0.0.1"
COMMAND = [sys.executable, "-I", "-S", tunnel.__file__, HOST]  # as in the image, no package is installed


@pytest.fixture(scope="module")
def relay():
    with running_relay(COMMAND) as running:
        yield running


@pytest.fixture(params=["to this machine", "to a container"])
def connect(relay, request):
    """Opens a connection through the relay, and yields the client's and the server's socket."""
    with socket.create_server((HOST, 0)) as server:
        entrance, target = Address(HOST, reserved_port()), Address(*server.getsockname())
        if request.param == "to a container":
            relay.publish(entrance, target)
        else:
            assert relay.expose(entrance.port, target) == entrance

        @contextmanager
        def connection():
            with socket.create_connection(entrance) as client, server.accept()[0] as accepted:
                yield client, accepted

        yield connection


def read_all(connection):
    with connection.makefile("rb") as stream:
        return stream.read()


@pytest.mark.thorough
def test_data_arrives_whole_and_each_direction_ends_separately(connect):
    data = random.Random(1).randbytes(5_000_000)

    def send(connection):
        connection.sendall(data)
        connection.shutdown(socket.SHUT_WR)

    async def transfer(sender, receiver):
        return (await asyncio.gather(asyncio.to_thread(send, sender), asyncio.to_thread(read_all, receiver)))[1]

    with connect() as (client, server):
        assert asyncio.run(transfer(client, server)) == data
        assert asyncio.run(transfer(server, client)) == data


@pytest.mark.thorough
def test_connection_that_is_not_read_stalls_its_sender_and_no_other(connect):
    with connect() as (stalled, _), connect() as (client, server):
        stalled.settimeout(0.2)
        with pytest.raises(TimeoutError):
            for _ in range(4096):
                stalled.sendall(bytes(1 << 16))
        client.sendall(b"x")
        assert server.recv(1) == b"x"


def test_reset_reaches_the_other_side(connect):
    with connect() as (client, server):
        client.sendall(b"xy")
        server.recv(1)
        server.close()  # with unread data
        with pytest.raises(ConnectionResetError):
            read_all(client)


def test_connection_to_a_closed_port_is_reset(relay):
    address = relay.expose(reserved_port(), Address(HOST, reserved_port()))
    with pytest.raises(ConnectionResetError), socket.create_connection(address) as client:
        read_all(client)


def test_port_can_be_used_once(relay):
    address = relay.expose(reserved_port(), Address(HOST, 1))
    with pytest.raises(LabError, match=f"use port {address.port}"):
        relay.expose(address.port, Address(HOST, 2))


def test_relay_that_cannot_start_reports_its_output():
    command = ["/bin/sh", "-c", "echo no such image >&2"]
    with pytest.raises(LabError, match=r"(?s)exited.*no such image"), running_relay(command) as relay:
        relay.expose(reserved_port(), Address(HOST, 1))


def test_run_whose_relay_has_exited_has_no_verdict():
    with pytest.raises(LabError, match="exited"), running_relay(["true"]) as relay:
        relay._serving.result()
