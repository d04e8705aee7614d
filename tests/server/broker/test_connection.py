"""Connections and the router: framing, response order, back-pressure and malformed input."""

from __future__ import annotations

import asyncio
import random
import struct
import tracemalloc
from typing import Any
from uuid import UUID

import pytest
from hypothesis import HealthCheck, given, settings
from hypothesis import strategies as st
from kio.index import load_request_schema
from kio.schema.index import api_key_map
from kio.static.primitive import Records
from lone_broker import (
    SAFEGUARDED,
    Client,
    LoneBroker,
    batch,
    encoded,
    encoded_request,
    on_broker,
    run_ready,
    three_replicas,
)
from test_produce import produce, result_of

from fencepost.base.errors import ErrorCode
from fencepost.base.ids import NodeId
from fencepost.base.kafka_releases import newest_version
from fencepost.base.limits import CONNECTION_REPLIES_PENDING_MAX, CONNECTION_REQUESTS_PER_TURN, REQUEST_ELEMENTS_MAX
from fencepost.protocol.wire import FrameBuffer, MalformedMessage, is_flexible, version_range
from fencepost.protocol.wire.primitives import string, unsigned_varint
from fencepost.server.broker.registry import APIS
from fencepost.server.broker.requests.deadlines import Deadlines

PRODUCE, FETCH, METADATA, API_VERSIONS = 0, 1, 3, 18
st.register_type_strategy(Records, st.binary(max_size=300))
ITERATIONS_TO_DRAIN = 2 * CONNECTION_REPLIES_PENDING_MAX // CONNECTION_REQUESTS_PER_TURN
SOFTWARE = {"client_software_name": "test", "client_software_version": "1.0"}


def test_requests_that_arrive_byte_by_byte_are_served() -> None:
    async def run(broker: LoneBroker) -> None:
        broker.add_topic("orders")
        client = broker.client()
        body = encoded_request(PRODUCE, 9, produce("orders", batch(b"a")))
        client.send_bytes(client.frame(PRODUCE, 9, body) + client.frame(PRODUCE, 9, body), piece_bytes=1)
        await run_ready()
        assert [result_of(response).base_offset for response in client.responses()] == [0, 1]

    on_broker(run)


def test_request_larger_than_the_receive_buffer_is_reassembled() -> None:
    async def run(broker: LoneBroker) -> None:
        broker.add_topic("orders")
        client = broker.client()
        value = random.Random(1).randbytes(900_000)
        for _ in range(2):
            client.send_bytes(
                client.frame(PRODUCE, 9, encoded_request(PRODUCE, 9, produce("orders", batch(value)))), 7777
            )
        assert [result_of(response).base_offset for response in await all_responses(client)] == [0, 1]

    on_broker(run)


async def all_responses(client: Client) -> list[Any]:
    await run_ready()
    return client.responses()


@pytest.mark.thorough
@given(st.lists(st.binary(max_size=40_000), max_size=12), st.randoms(use_true_random=False))
@settings(max_examples=60, deadline=None)
def test_frame_buffer_round_trips_any_fragmentation(frames: list[bytes], rng: Any) -> None:
    stream = b"".join(struct.pack(">i", len(frame)) + frame for frame in frames)
    buffer = FrameBuffer()
    found = []
    while stream:
        room = buffer.room()
        assert len(room) > 0
        size = min(len(room), len(stream), rng.choice([1, 3, 100, 10_000, 1 << 20]) if len(stream) < 500 else 9000)
        room[:size] = stream[:size]
        stream = stream[size:]
        buffer.received(size)
        while (frame := buffer.next_frame()) is not None:
            found.append(bytes(frame))
    assert found == frames


def test_size_prefix_alone_allocates_no_memory() -> None:
    buffer = FrameBuffer()
    room = buffer.room()
    room[:4] = struct.pack(">i", 90_000_000)
    buffer.received(4)
    assert buffer.next_frame() is None
    buffer.room()
    assert buffer.capacity_bytes < 1 << 20


@pytest.mark.parametrize("size", [-1, -(2**31), 2**31 - 1, 200_000_000])
def test_invalid_size_prefix_closes_the_connection(size: int) -> None:
    async def run(broker: LoneBroker) -> None:
        client = broker.client()
        client.send_bytes(struct.pack(">i", size))
        assert client.transport.is_closed

    on_broker(run)


def test_maximum_request_size_is_configurable() -> None:
    buffer = FrameBuffer(1000)
    room = buffer.room()
    room[:4] = struct.pack(">i", 1001)
    buffer.received(4)
    with pytest.raises(MalformedMessage, match="1001"):
        buffer.next_frame()


def test_unsupported_api_versions_request_gets_version_0_response() -> None:
    async def run(broker: LoneBroker) -> None:
        client = broker.client()
        client.send_bytes(client.frame(API_VERSIONS, 4, b"").replace(b"\x00\x12\x00\x04", b"\x00\x12\x00\x63"))
        client.sent[0] = (API_VERSIONS, 0, client.sent[0][2])
        (response,) = await all_responses(client)
        assert ErrorCode(response.error_code.value) is ErrorCode.UNSUPPORTED_VERSION
        assert [(one.api_key, one.min_version, one.max_version) for one in response.api_keys] == [(18, 0, 4)]
        response = await client.request(API_VERSIONS, 4, SOFTWARE)  # the connection stays open
        assert len(response.api_keys) == len(APIS)

    on_broker(run)


@pytest.mark.parametrize(("api_key", "version"), [(999, 0), (-1, 0), (11, 0), (0, 2), (0, 14), (3, -1), (1, 99)])
def test_unsupported_api_or_version_closes_the_connection(api_key: int, version: int, caplog: Any) -> None:
    async def run(broker: LoneBroker) -> None:
        client = broker.client()
        payload = struct.pack(">hhih", api_key, version, 1, -1) + b"\x00" * 8
        client.send_bytes(struct.pack(">i", len(payload)) + payload)
        assert client.transport.is_closed
        assert "closing the connection" in caplog.text

    on_broker(run)


def test_responses_before_a_malformed_request_are_sent() -> None:
    async def run(broker: LoneBroker) -> None:
        client = broker.client()
        good = client.frame(API_VERSIONS, 0, b"")
        client.send_bytes(good + struct.pack(">i", 3) + b"abc")
        assert client.transport.is_closed
        assert len(client.responses()) == 1

    on_broker(run)


@pytest.mark.thorough
@settings(max_examples=150, deadline=None, suppress_health_check=list(HealthCheck))
@given(st.data())
def test_mutated_requests_never_crash_the_broker(data: Any) -> None:
    """A mutated request of any API and version gets a response or closes the connection, but never raises."""
    api = data.draw(st.sampled_from(APIS))
    version = data.draw(st.integers(api.oldest, api.newest))
    message = data.draw(st.from_type(load_request_schema(api.key, version)))
    mutations = data.draw(st.lists(st.tuples(st.integers(0, 400), st.integers(0, 255)), max_size=4))
    truncated_bytes = data.draw(st.integers(0, 30)) if data.draw(st.booleans()) else 0

    async def run(broker: LoneBroker) -> None:
        broker.add_topic("orders")
        client = broker.client()
        body = bytearray(encoded(message))
        for position, value in mutations:
            if position < len(body):
                body[position] = value
        frame = client.frame(api.key, version, bytes(body[: len(body) - truncated_bytes] if truncated_bytes else body))
        client.send_bytes(frame)
        await asyncio.sleep(70)
        healthy = broker.client()
        assert len((await healthy.request(API_VERSIONS, 0, {})).api_keys) == len(APIS)

    on_broker(run)


@pytest.mark.thorough
@settings(max_examples=200, deadline=None)
@given(st.binary(max_size=200))
def test_random_bytes_never_crash_the_broker(data: bytes) -> None:
    async def run(broker: LoneBroker) -> None:
        broker.client().send_bytes(data)
        broker.client().send_bytes(struct.pack(">i", len(data)) + data)
        await run_ready()
        assert len((await broker.client().request(API_VERSIONS, 0, {})).api_keys) == len(APIS)

    on_broker(run)


def test_handler_exception_closes_one_connection_and_is_reported(monkeypatch: Any) -> None:
    async def run(broker: LoneBroker) -> None:
        client, other = broker.client(), broker.client()
        monkeypatch.setattr(broker.replicas, "of_topic", lambda _: 1 // 0)
        client.send(PRODUCE, 9, produce("orders", batch(b"a")))
        assert client.transport.is_closed
        assert len((await other.request(API_VERSIONS, 0, {})).api_keys) == len(APIS)
        assert [type(problem["exception"]) for problem in broker.loop.problems] == [ZeroDivisionError]

    on_broker(run, may_fail=True)


@pytest.mark.thorough
def test_reading_pauses_while_too_many_responses_are_pending() -> None:
    async def run(broker: LoneBroker) -> None:
        broker.add_topic("orders", three_replicas(UUID(int=9)))
        client = broker.client()
        frame = client.frame(PRODUCE, 9, encoded_request(PRODUCE, 9, produce("orders", batch(b"a"), timeout_ms=60_000)))
        count = CONNECTION_REPLIES_PENDING_MAX + 50
        client.send_bytes(frame * count)
        client.sent = client.sent * count
        await run_ready(ITERATIONS_TO_DRAIN)
        assert client.transport.reading_paused
        log = broker.partition("orders").log
        assert log.log_end_offset == CONNECTION_REPLIES_PENDING_MAX
        broker.change_partition("orders", 0, isr=(NodeId(1),))
        await run_ready(ITERATIONS_TO_DRAIN)
        assert log.log_end_offset == count
        assert len(client.responses()) == count
        assert not client.transport.reading_paused

    on_broker(run, SAFEGUARDED)


@pytest.mark.thorough
def test_buffered_requests_are_served_when_a_full_response_queue_drains() -> None:
    """A client that waits for responses sends no more bytes, so nothing else would trigger the buffered requests."""

    async def run(broker: LoneBroker) -> None:
        broker.add_topic("orders", three_replicas(UUID(int=9)))
        client = broker.client()
        frame = client.frame(PRODUCE, 9, encoded_request(PRODUCE, 9, produce("orders", batch(b"a"), timeout_ms=60_000)))
        client.sent = client.sent * (CONNECTION_REPLIES_PENDING_MAX + 40)
        client.send_bytes(frame * (CONNECTION_REPLIES_PENDING_MAX - 10))
        await run_ready(ITERATIONS_TO_DRAIN)
        broker.change_partition("orders", 0, isr=(NodeId(1),))  # all responses are now ready, but none is sent yet
        client.send_bytes(frame * 50)
        await run_ready(ITERATIONS_TO_DRAIN)
        assert len(client.responses()) == CONNECTION_REPLIES_PENDING_MAX + 40
        assert not client.transport.reading_paused

    on_broker(run)


def test_client_with_many_requests_does_not_starve_others() -> None:
    async def run(broker: LoneBroker) -> None:
        busy, other = broker.client(), broker.client()
        busy.send_bytes(busy.frame(API_VERSIONS, 0, b"") * 500)
        busy.sent = busy.sent * 500
        assert busy.transport.reading_paused, "reading ahead would grow the buffer without bound"
        other.send(API_VERSIONS, 0, {})
        assert len(other.responses()) == 1
        assert len(busy.responses()) == CONNECTION_REQUESTS_PER_TURN
        await asyncio.sleep(0)
        assert len(busy.responses()) == CONNECTION_REQUESTS_PER_TURN
        await run_ready(500)
        assert len(busy.responses()) == 500 - 2 * CONNECTION_REQUESTS_PER_TURN
        assert not busy.transport.reading_paused

    on_broker(run)


@pytest.mark.parametrize(("api_key", "version"), [(METADATA, 1), (PRODUCE, 9), (FETCH, 12), (2, 1)])
def test_request_with_too_many_elements_closes_the_connection(api_key: int, version: int, caplog: Any) -> None:
    """Serving it would block the broker for seconds."""
    many = REQUEST_ELEMENTS_MAX + 1
    bodies = {
        METADATA: struct.pack(">i", many) + string("t", False) * many,
        PRODUCE: struct.pack(">bhi", 0, 1, 1000) + unsigned_varint(many + 1) + b"\x01" * 3 * many,
        FETCH: struct.pack(">iiiibii", -1, 0, 0, 0, 0, 0, -1) + unsigned_varint(many + 1) + b"\x01" * 3 * many,
        2: struct.pack(">ii", -1, many) + (string("t", False) + bytes(4)) * many,
    }

    async def run(broker: LoneBroker) -> None:
        client = broker.client()
        client.send_bytes(client.frame(api_key, version, bodies[api_key]))
        assert client.transport.is_closed

    on_broker(run)
    assert f"more than {REQUEST_ELEMENTS_MAX} entries" in caplog.text


def test_closed_connection_releases_its_buffer() -> None:
    async def run(broker: LoneBroker) -> None:
        clients = [broker.client() for _ in range(10)]
        for client in clients:
            client.send_bytes(struct.pack(">i", 5_000_000) + bytes(2_000_000))
        open_bytes = tracemalloc.get_traced_memory()[0]
        for client in clients:
            client.transport.close()
        await run_ready()
        assert open_bytes - tracemalloc.get_traced_memory()[0] > 20_000_000, "closed connections free their buffers"

    tracemalloc.start()
    on_broker(run)
    tracemalloc.stop()


def test_idle_connection_is_closed() -> None:
    async def run(broker: LoneBroker) -> None:
        idle, half, busy = broker.client(), broker.client(), broker.client()
        half.send_bytes(busy.frame(API_VERSIONS, 0, b"")[:7])
        busy.sent.clear()
        for _ in range(5):
            await busy.request(API_VERSIONS, 0, {})
            await asyncio.sleep(0.7)
        assert idle.transport.is_closed and half.transport.is_closed
        assert not busy.transport.is_closed
        await asyncio.sleep(0.4)
        assert busy.transport.is_closed

    on_broker(run, {"connections.max.idle.ms": "1000"})


def test_negative_max_idle_disables_the_idle_timeout() -> None:
    async def run(broker: LoneBroker) -> None:
        client = broker.client()
        await asyncio.sleep(500)
        assert not client.transport.is_closed

    on_broker(run, {"connections.max.idle.ms": "-1"})


@pytest.mark.parametrize("name", ["evil\nname", "\x1b[2J\x1b[31mred", "n" * 30_000, "\u202eback", "\u2028"])
def test_client_id_is_escaped_and_truncated_in_the_log(name: str, caplog: Any) -> None:
    async def run(broker: LoneBroker) -> None:
        for api_key, version in ((999, 0), (0, 2), (3, 5)):  # unknown, too old, truncated
            client = broker.client()
            payload = struct.pack(">hhi", api_key, version, 1) + string(name, False)
            client.send_bytes(struct.pack(">i", len(payload)) + payload)
            assert client.transport.is_closed
        assert len(caplog.messages) == 4  # one is the remedy for the removed version
        for line in caplog.messages:
            assert line.isprintable() and len(line) < 400

    on_broker(run)


def test_requests_are_not_served_while_client_does_not_read() -> None:
    async def run(broker: LoneBroker) -> None:
        broker.add_topic("orders")
        client = broker.client()
        client.connection.pause_writing()
        for _ in range(3):
            client.send(PRODUCE, 9, produce("orders", batch(b"a")))
        await run_ready()
        assert broker.partition("orders").log.log_end_offset <= 1
        client.connection.resume_writing()
        await run_ready()
        assert [result_of(response).base_offset for response in client.responses()] == [0, 1, 2]

    on_broker(run)


def test_responses_ready_together_are_sent_in_one_write() -> None:
    async def run(broker: LoneBroker) -> None:
        broker.add_topic("orders", three_replicas(UUID(int=9)))
        client = broker.client()
        body = encoded_request(PRODUCE, 9, produce("orders", batch(b"a")))
        client.send_bytes(b"".join(client.frame(PRODUCE, 9, body) for _ in range(10)))
        broker.change_partition("orders", 0, isr=(NodeId(1),))
        await run_ready()
        assert len(client.transport.writes) == 1
        assert len(client.responses()) == 10

    on_broker(run, SAFEGUARDED)


@pytest.mark.thorough
def test_registry_has_the_versions_of_kafka_4_2() -> None:
    for api in APIS:
        assert (api.oldest, api.newest) == (version_range(api.key)[0], newest_version(api.key, "4.2")), api.name
        for version in range(api.oldest, api.newest + 1):
            assert is_flexible(api.key, version) == (version >= api.flexible_from), (api.name, version)
        assert api.name.lower() == api_key_map[api.key].replace("_", "")
    assert [api.key for api in APIS] == sorted(api.key for api in APIS)


def test_deadlines_fire_in_order_unless_cancelled() -> None:
    async def run(broker: LoneBroker) -> None:
        due: list[str] = []
        deadlines = Deadlines(broker.runtime.clock)
        third = deadlines.set(300, lambda: due.append("cancelled"))
        deadlines.set(200, lambda: due.append("second"))
        deadlines.set(100, lambda: due.append("first"))
        deadlines.set(200, lambda: due.append("also second"))
        deadlines.set(-5, lambda: due.append("at once"))
        third.cancel()
        third.cancel()
        await asyncio.sleep(0.15)
        assert due == ["at once", "first"]
        await asyncio.sleep(1)
        assert due == ["at once", "first", "second", "also second"]
        assert len(deadlines) == 0

    on_broker(run)


def test_failing_deadline_callback_does_not_affect_others() -> None:
    async def run(broker: LoneBroker) -> None:
        due: list[str] = []
        deadlines = Deadlines(broker.runtime.clock)
        deadlines.set(100, lambda: due.append(str(1 // 0)))
        deadlines.set(100, lambda: due.append("same moment"))
        deadlines.set(200, lambda: due.append("later"))
        await asyncio.sleep(1)
        assert due == ["same moment", "later"]
        assert [type(problem["exception"]) for problem in broker.loop.problems] == [ZeroDivisionError]

    on_broker(run, may_fail=True)


def test_deadline_set_by_a_callback_does_not_delay_earlier_ones() -> None:
    async def run(broker: LoneBroker) -> None:
        due: list[str] = []
        deadlines = Deadlines(broker.runtime.clock)
        deadlines.set(100, lambda: deadlines.set(60_000, lambda: due.append("in a minute")) and None)
        deadlines.set(200, lambda: due.append("soon"))
        await asyncio.sleep(1)
        assert due == ["soon"]

    on_broker(run)
