"""Fetch: visibility, size limits and long polling."""

from __future__ import annotations

from datetime import timedelta
from typing import Any
from uuid import UUID

import pytest
from lone_broker import LoneBroker, batch, on_broker, run_ready, single_replica, three_replicas

from fencepost.base.errors import ErrorCode
from fencepost.base.ids import NodeId
from fencepost.protocol.records import read_records
from fencepost.server.replication.role_changes import go_offline

FETCH = 1


def fetch(*requested: Any, max_wait_ms: int = 500, min_bytes: int = 1, max_bytes: int = 1 << 20, **more: Any) -> Any:
    """Return a request's fields. `requested` has (topic, offset) or (topic, offset, partition fields)."""
    topics = []
    for topic, offset, *extra in requested:
        part = {"partition": 0, "fetch_offset": offset, "partition_max_bytes": 1 << 20, **(extra[0] if extra else {})}
        name = {"topic_id": topic} if isinstance(topic, UUID) else {"topic": topic}
        topics.append({**name, "partitions": [part]})
    wait = timedelta(milliseconds=max_wait_ms)
    return {"max_wait": wait, "min_bytes": min_bytes, "max_bytes": max_bytes, "topics": topics, **more}


def parts(response: Any) -> list[Any]:
    return [part for topic in response.responses for part in topic.partitions]


def part_of(response: Any) -> Any:
    (part,) = parts(response)
    return part


def values(part: Any) -> list[bytes | None]:
    return [record.value for record in read_records(memoryview(part.records or b""))]


def error_of(part: Any) -> str:
    return ErrorCode(part.error_code.value).name


def append(broker: LoneBroker, topic: str, *records: bytes) -> None:
    clock = broker.runtime.clock
    outcome = broker.partition(topic).append(
        memoryview(bytearray(batch(*records))), 1, clock.monotonic_ms(), clock.wall_ms()
    )
    assert outcome.error is ErrorCode.NONE


@pytest.mark.parametrize("version", range(4, 19))
def test_produced_records_are_fetched_in_every_version(version: int) -> None:
    async def run(broker: LoneBroker) -> None:
        topic_id = broker.add_topic("orders")
        append(broker, "orders", b"a", b"b")
        append(broker, "orders", b"c")
        response = await broker.client().request(FETCH, version, fetch((topic_id if version >= 13 else "orders", 0)))
        part = part_of(response)
        assert values(part) == [b"a", b"b", b"c"]
        assert (part.high_watermark, part.last_stable_offset, error_of(part)) == (3, 3, "NONE")

    on_broker(run)


def test_fetch_at_log_end_waits_for_next_record() -> None:
    async def run(broker: LoneBroker) -> None:
        broker.add_topic("orders")
        client = broker.client()
        client.send(FETCH, 12, fetch(("orders", 0), max_wait_ms=5000))
        before = broker.loop.time()
        broker.loop.call_later(0.3, append, broker, "orders", b"a")
        response = await client.next_response()
        assert values(part_of(response)) == [b"a"]
        assert broker.loop.time() - before < 0.35
        assert len(broker.context.deadlines) == 0
        assert broker.replicas.watches._by_partition == {}, "the watch was removed"

    on_broker(run)


def test_empty_fetch_completes_after_max_wait() -> None:
    async def run(broker: LoneBroker) -> None:
        broker.add_topic("orders")
        before = broker.loop.time()
        response = await broker.client().request(FETCH, 12, fetch(("orders", 0), max_wait_ms=400))
        assert values(part_of(response)) == []
        assert 0.39 <= broker.loop.time() - before <= 0.45

    on_broker(run)


def test_fetch_waits_for_min_bytes() -> None:
    async def run(broker: LoneBroker) -> None:
        broker.add_topic("orders")
        client = broker.client()
        client.send(FETCH, 12, fetch(("orders", 0), max_wait_ms=5000, min_bytes=200))
        read_bytes = broker.disk.read_bytes
        append(broker, "orders", b"a")
        await run_ready()
        assert client.responses() == []
        assert broker.disk.read_bytes == read_bytes, "the log must not be read below min_bytes"
        append(broker, "orders", b"b" * 150)
        assert len(values(part_of(await client.next_response()))) == 2

    on_broker(run)


def test_fetch_that_stops_at_segment_end_does_not_wait() -> None:
    """`min_bytes` are available, but they span two segments."""

    async def run(broker: LoneBroker) -> None:
        broker.add_topic("orders")
        append(broker, "orders", b"a")
        broker.partition("orders").log.roll()
        append(broker, "orders", b"b" * 1000)
        before = broker.loop.time()
        response = await broker.client().request(FETCH, 12, fetch(("orders", 0), max_wait_ms=5000, min_bytes=500))
        assert values(part_of(response)) == [b"a"]
        assert broker.loop.time() - before < 0.1

    on_broker(run)


@pytest.mark.parametrize(("offset", "expected"), [(0, b"a"), (1, b"b")])
def test_roll_completes_a_fetch_that_is_below_min_bytes(offset: int, expected: bytes) -> None:
    """`DelayedFetch.tryComplete` compares with the segment in which the fetch began, also at the log end."""

    async def run(broker: LoneBroker) -> None:
        broker.add_topic("orders")
        append(broker, "orders", b"a")
        client, before = broker.client(), broker.loop.time()
        client.send(FETCH, 12, fetch(("orders", offset), max_wait_ms=5000, min_bytes=500))
        await run_ready()
        assert client.responses() == []
        broker.partition("orders").log.roll()
        append(broker, "orders", b"b")
        assert values(part_of(await client.next_response())) == [expected]
        assert broker.loop.time() - before < 0.1

    on_broker(run)


@pytest.mark.parametrize(
    ("partition_max_bytes", "max_bytes", "min_bytes"),
    [(1000, 1 << 20, 1000), (1 << 20, 1000, 1000), (1 << 20, 900, 5000)],
)
def test_fetch_does_not_wait_for_more_than_max_bytes(partition_max_bytes: int, max_bytes: int, min_bytes: int) -> None:
    async def run(broker: LoneBroker) -> None:
        broker.add_topic("orders")
        for _ in range(5):
            append(broker, "orders", b"x" * 400)
        client, began_ms = broker.client(), broker.runtime.clock.monotonic_ms()
        requested = ("orders", 0, {"partition_max_bytes": partition_max_bytes})
        response = await client.request(
            FETCH, 12, fetch(requested, max_wait_ms=5000, min_bytes=min_bytes, max_bytes=max_bytes)
        )
        assert len(values(part_of(response))) >= 1
        assert broker.runtime.clock.monotonic_ms() - began_ms < 100

    on_broker(run)


def test_quota_counts_the_part_of_the_next_batch_that_kafka_sends() -> None:
    """`LogSegment.read` fills the limit, and `KafkaApis.handleFetchRequest` charges the whole response."""

    async def run(broker: LoneBroker) -> None:
        broker.add_topic("orders")
        for _ in range(4):
            append(broker, "orders", b"x" * 3000)
        client = broker.client()
        limit = {"key": "consumer_byte_rate", "value": 1000.0, "remove": False}
        entry = {"entity": [{"entity_type": "client-id", "entity_name": "test"}], "ops": [limit]}
        await client.request(49, 1, {"entries": [entry], "validate_only": False})
        requests = [fetch(("orders", offset, {"partition_max_bytes": 5500})) for offset in range(2)]
        assert [bool((await client.request(FETCH, 12, one)).throttle_time) for one in requests] == [False, True]

    on_broker(run)


def test_consumer_sees_nothing_above_high_watermark() -> None:
    async def run(broker: LoneBroker) -> None:
        broker.add_topic("orders", three_replicas(UUID(int=9)))
        client = broker.client()
        append(broker, "orders", b"a")
        for isolation_level in (0, 1):
            request_fields = fetch(("orders", 0), max_wait_ms=0, isolation_level=isolation_level)
            part = part_of(await client.request(FETCH, 12, request_fields))
            assert (values(part), part.high_watermark, error_of(part)) == ([], 0, "NONE")
        client.send(FETCH, 12, fetch(("orders", 0), max_wait_ms=5000))
        await run_ready()
        broker.change_partition("orders", 0, isr=(NodeId(1),))
        assert values(part_of(await client.next_response())) == [b"a"]

    on_broker(run)


def test_only_first_batch_may_exceed_size_limits() -> None:
    async def run(broker: LoneBroker) -> None:
        for topic in ("a", "b"):
            broker.add_topic(topic)
            for _ in range(3):
                append(broker, topic, b"x" * 1000)
        client = broker.client()
        requested = (("a", 0), ("b", 0))
        small = parts(await client.request(FETCH, 12, fetch(*requested, max_bytes=10)))
        assert [len(values(part)) for part in small] == [1, 0]
        some = parts(await client.request(FETCH, 12, fetch(*requested, max_bytes=2500)))
        assert [len(values(part)) for part in some] == [2, 0]
        limit = {"partition_max_bytes": 1100}
        each = parts(await client.request(FETCH, 12, fetch(("a", 0, limit), ("b", 0, limit))))
        assert [len(values(part)) for part in each] == [1, 1]

    on_broker(run)


@pytest.mark.parametrize("version", [4, 12])
@pytest.mark.parametrize("extra_bytes", [0, 1, 11, 12, 61, 1000])
def test_response_is_filled_with_a_partial_batch(version: int, extra_bytes: int) -> None:
    async def run(broker: LoneBroker) -> None:
        for topic in "abc":
            broker.add_topic(topic)
            for _ in range(3):
                append(broker, topic, b"x" * 1000)
        stored = broker.partition("a").log.read(1, 1 << 20, 3, False)
        limit = len(stored) // 2 + extra_bytes
        requested = [(topic, 1, {"partition_max_bytes": limit}) for topic in "abc"]
        response = await broker.client().request(FETCH, version, fetch(*requested, max_bytes=2 * limit + 500))
        assert [part.records for part in parts(response)] == [stored[:limit], stored[:limit], b""]

    on_broker(run)


def test_partial_batch_is_never_uncommitted_or_known_to_be_corrupt() -> None:
    async def run(broker: LoneBroker) -> None:
        broker.add_topic("a")
        for _ in range(3):
            append(broker, "a", b"x" * 1000)
        log = broker.partition("a").log
        size = log.size_bytes // 3
        assert len(log.read_partial_batch(0, size, size + 100, end_offset=2)) == 100
        assert log.read_partial_batch(0, size, size + 100, end_offset=1) == b""
        assert log.read_partial_batch(0, size, 2 * size + 100, end_offset=3) == b"", "the read ended before its limit"

    on_broker(run)


def test_partition_errors_complete_the_fetch_immediately() -> None:
    async def run(broker: LoneBroker) -> None:
        broker.add_topic("mine", single_replica(UUID(int=5), leader_epoch=3))
        broker.add_topic("theirs", three_replicas(UUID(int=6), leader=2, leader_epoch=4))
        requested = (
            ("nothing", 0),
            ("theirs", 0),
            ("mine", 99),
            ("mine", 0, {"current_leader_epoch": 2}),
            ("mine", 0, {"current_leader_epoch": 9}),
        )
        before = broker.loop.time()
        response = await broker.client().request(FETCH, 12, fetch(*requested, max_wait_ms=5000))
        assert broker.loop.time() - before < 0.1
        assert [error_of(part) for part in parts(response)] == [
            "UNKNOWN_TOPIC_OR_PARTITION",
            "NONE",
            "OFFSET_OUT_OF_RANGE",
            "FENCED_LEADER_EPOCH",
            "UNKNOWN_LEADER_EPOCH",
        ]
        old = {"current_leader_epoch": 2}
        response = await broker.client().request(
            FETCH, 16, fetch((UUID(int=6), 0, old), (UUID(int=8), 0), (UUID(int=5), 0, old))
        )
        assert [error_of(part) for part in parts(response)] == [
            "FENCED_LEADER_EPOCH",
            "UNKNOWN_TOPIC_ID",
            "FENCED_LEADER_EPOCH",
        ]
        leaders = [(part.current_leader.leader_id, part.current_leader.leader_epoch) for part in parts(response)]
        assert leaders == [(2, 4), (-1, -1), (1, 3)]
        assert [(node.node_id, node.port) for node in response.node_endpoints] == [(1, 9091), (2, 9092)]

    on_broker(run)


def test_unknown_partition_does_not_complete_the_fetch_early() -> None:
    async def run(broker: LoneBroker) -> None:
        broker.add_topic("orders")
        before = broker.loop.time()
        response = await broker.client().request(FETCH, 12, fetch(("nothing", 0), ("orders", 0), max_wait_ms=500))
        assert [error_of(part) for part in parts(response)] == ["UNKNOWN_TOPIC_OR_PARTITION", "NONE"]
        assert broker.loop.time() - before >= 0.5
        await broker.client().request(FETCH, 12, fetch(("nothing", 0), ("orders", 7), max_wait_ms=5000))
        assert broker.loop.time() - before < 1, "there is nothing to wait for"

    on_broker(run)


@pytest.mark.parametrize(
    ("version", "epoch", "error"), [(10, -1, "NOT_LEADER_OR_FOLLOWER"), (12, 0, "FENCED_LEADER_EPOCH")]
)
def test_delayed_fetch_fails_after_leader_change(version: int, epoch: int, error: str) -> None:
    async def run(broker: LoneBroker) -> None:
        broker.add_topic("orders", three_replicas(UUID(int=9)))
        client = broker.client()
        client.send(FETCH, version, fetch(("orders", 0, {"current_leader_epoch": epoch}), max_wait_ms=5000))
        await run_ready()
        broker.change_partition("orders", 0, leader=NodeId(2), leader_epoch=1)
        assert error_of(part_of(await client.next_response(100))) == error

    on_broker(run)


def test_fetch_from_diverged_log_returns_diverging_epoch() -> None:
    async def run(broker: LoneBroker) -> None:
        broker.add_topic("orders", single_replica(UUID(int=9)))
        append(broker, "orders", b"a")
        broker.change_partition("orders", 0, leader_epoch=5)
        append(broker, "orders", b"b")
        request_fields = fetch(("orders", 2, {"last_fetched_epoch": 0}), max_wait_ms=5000)
        part = part_of(await broker.client().request(FETCH, 12, request_fields))
        assert (part.diverging_epoch.epoch, part.diverging_epoch.end_offset) == (0, 1)
        assert values(part) == []

    on_broker(run)


def test_disconnect_cancels_delayed_fetch() -> None:
    async def run(broker: LoneBroker) -> None:
        broker.add_topic("orders")
        client = broker.client()
        client.send(FETCH, 12, fetch(("orders", 0), max_wait_ms=5000))
        append(broker, "orders", b"a")  # in the same loop iteration as the disconnect
        client.connection.connection_lost(None)
        await run_ready()
        assert len(broker.context.deadlines) == 0
        assert client.responses() == []

    on_broker(run)


@pytest.mark.parametrize(("version", "error"), [(5, "NOT_LEADER_OR_FOLLOWER"), (6, "KAFKA_STORAGE_ERROR")])
def test_offline_replica_returns_an_error_that_the_version_knows(version: int, error: str) -> None:
    async def run(broker: LoneBroker) -> None:
        broker.add_topic("orders")
        go_offline(broker.partition("orders"), ErrorCode.KAFKA_STORAGE_ERROR)
        assert error_of(part_of(await broker.client().request(FETCH, version, fetch(("orders", 0))))) == error

    on_broker(run)


@pytest.mark.parametrize(("version", "errors"), [(12, ["UNKNOWN_SERVER_ERROR"]), (13, [])])
def test_unknown_isolation_level_fails_the_whole_fetch(version: int, errors: list[str]) -> None:
    async def run(broker: LoneBroker) -> None:
        topic_id = broker.add_topic("orders")
        fields = fetch((topic_id if version >= 13 else "orders", 0), isolation_level=2)
        response = await broker.client().request(FETCH, version, fields)
        assert error_of(response) == "UNKNOWN_SERVER_ERROR"
        assert [error_of(part) for part in parts(response)] == errors

    on_broker(run)
