"""The proxies in front of Apache Kafka's listeners identify peers, and apply link and request rules."""

import asyncio
import struct
import time
from random import Random

import pytest
from tests.doubles.waiting import until

from fencepost.base.ids import NodeId
from fencepost.lab.targets.kafka.proxy import KafkaProxy, ProxiedListener
from fencepost.runtime.links import LinkRule
from fencepost.runtime.live.faults.link_table import LinkTable
from fencepost.server.request_faults import RequestFaults, RequestRule
from reserved_ports import reserved_port

pytestmark = [pytest.mark.live, pytest.mark.thorough]

HOST = "127.0.0.1"
PRODUCE, FETCH = 0, 1
NODES = {NodeId(1): "b1", NodeId(2): "b2", NodeId(101): "c1"}


def request(api, number, client_id):
    name = client_id.encode()
    frame = struct.pack(">hhih", api, 0, number, len(name)) + name
    return struct.pack(">i", len(frame)) + frame


class Broker:
    """Responds to each request with its correlation ID, except for one whose ID marks it as needing no response."""

    async def serve(self, reader, writer):
        self.numbers = []
        try:
            while True:
                (size,) = struct.unpack(">i", await reader.readexactly(4))
                _, _, number, _ = struct.unpack_from(">hhih", await reader.readexactly(size))
                self.numbers.append(number)
                if number < 1000:
                    writer.write(struct.pack(">ii", 4, number))
        except asyncio.IncompleteReadError:
            writer.close()


def talk(story):
    """Run a test coroutine with a proxy in front of a broker."""

    async def main():
        own, front = reserved_port(), reserved_port()
        broker = Broker()
        server = await asyncio.start_server(broker.serve, HOST, own)
        proxy = KafkaProxy(
            ProxiedListener("b1", HOST, own, front, is_controller=False),
            NODES,
            LinkTable("lab", Random(0)),
            RequestFaults(Random(0)),
        )
        await proxy.open()
        try:
            async with asyncio.timeout(10):
                await story(proxy, broker, front)
        finally:
            await proxy.close()
            server.close()

    asyncio.run(main())


async def send_request(reader, writer, api, number, client_id):
    """Return the response time in seconds."""
    began_s = time.monotonic()
    writer.write(request(api, number, client_id))
    assert struct.unpack(">ii", await reader.readexactly(8)) == (4, number)
    return time.monotonic() - began_s


@pytest.mark.parametrize(
    ("client_id", "peer"),
    [
        ("broker-2-fetcher-0", ("b2", True)),
        ("raft-client-101", ("c1", True)),
        ("1", ("b1", True)),
        ("p1", ("p1", False)),
        ("broker-9-fetcher-0", ("broker-9-fetcher-0", False)),
        (None, ("", False)),
    ],
)
def test_client_id_distinguishes_nodes_from_clients(client_id, peer):
    proxy = KafkaProxy(ProxiedListener("b1", HOST, 1, 2, is_controller=False), NODES, None, None)
    assert proxy.peer(client_id) == peer


def test_only_the_named_link_and_api_are_slow():
    async def story(proxy, broker, port):
        proxy.links.replace([LinkRule("b2", "b1", latency_ms=300, apis=("Fetch",))])
        follower = await asyncio.open_connection(HOST, port)
        client = await asyncio.open_connection(HOST, port)
        assert await send_request(*follower, FETCH, 1, "broker-2-fetcher-0") >= 0.3
        proxy.links.replace([LinkRule("b2", "b1", latency_ms=3_600_000, apis=("Fetch",))])
        await send_request(*client, FETCH, 2, "r1")
        await send_request(*follower, PRODUCE, 3, "broker-2-fetcher-0")
        assert broker.numbers == [1, 2, 3]

    talk(story)


def test_cut_link_buffers_frames_until_healed():
    async def story(proxy, broker, port):
        reader, writer = await asyncio.open_connection(HOST, port)
        await send_request(reader, writer, PRODUCE, 1, "p1")
        proxy.links.replace([LinkRule("p1", "b1", cut=True)])
        asking = asyncio.create_task(send_request(reader, writer, PRODUCE, 2, "p1"))
        await asyncio.sleep(0.1)
        assert broker.numbers == [1]
        proxy.links.replace([])
        await asking

    talk(story)


def test_request_sent_before_disconnect_is_delivered():
    async def story(proxy, broker, port):
        reader, writer = await asyncio.open_connection(HOST, port)
        proxy.links.replace([LinkRule("p0", "b1", latency_ms=100)])
        for number in (1000, 1001, 1002):
            writer.write(request(PRODUCE, number, "p0"))
        writer.write_eof()
        assert await reader.read() == b""
        assert broker.numbers == [1000, 1001, 1002]

    talk(story)


def test_lost_response_closes_connection():
    async def story(proxy, broker, port):
        proxy.requests.replace([RequestRule("b1", apis=("Produce",), loses_reply=True, count=1)])
        reader, writer = await asyncio.open_connection(HOST, port)
        await send_request(reader, writer, FETCH, 1, "p1")
        writer.write(request(PRODUCE, 2, "p1"))
        assert await reader.read() == b""
        assert broker.numbers == [1, 2], "the broker should have received the request"
        again = await asyncio.open_connection(HOST, port)
        await send_request(*again, PRODUCE, 3, "p1")

    talk(story)


@pytest.mark.parametrize(("inward", "executed"), [(True, []), (False, [1])], ids=["request", "response"])
def test_held_message_is_delivered_when_its_fault_is_healed(inward, executed):
    async def story(proxy, broker, port):
        proxy.requests.replace([RequestRule("b1", "hold", apis=("Produce",), holds=True, inward=inward)])
        held = await asyncio.open_connection(HOST, port)
        produce = asyncio.create_task(send_request(*held, PRODUCE, 1, "p1"))
        await until(lambda: proxy.requests._held, pause_s=0.005)
        assert broker.numbers == executed
        assert not produce.done()
        proxy.requests.replace([])
        await produce
        assert broker.numbers == [1]

    talk(story)


def test_proxy_of_stopped_node_refuses_connections():
    async def story(proxy, broker, port):
        await proxy.close()
        with pytest.raises(ConnectionRefusedError):
            await asyncio.open_connection(HOST, port)
        await proxy.open()
        await send_request(*await asyncio.open_connection(HOST, port), PRODUCE, 1, "p1")

    talk(story)
