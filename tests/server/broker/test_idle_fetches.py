"""The shortcuts for idle partitions give the same responses as reading each one."""

from __future__ import annotations

from itertools import product
from typing import Any

import pytest
from lone_broker import LoneBroker, on_broker
from test_fetch import FETCH, append, fetch, parts, values
from test_fetch_sessions import SessionClient, values_by_topic

from fencepost.protocol.wire import MalformedMessage, decode_fetch_request
from fencepost.server.broker.apis.fetch import _FetchAttempt
from fencepost.server.replication.retention import delete_records


@pytest.mark.parametrize("version", [4, 5, 9, 11, 12, 18])
@pytest.mark.parametrize("isolation_level", [0, 1])
def test_idle_fetch_response_equals_full_read(version: int, isolation_level: int, monkeypatch: Any) -> None:
    async def run(broker: LoneBroker) -> None:
        topic_id = broker.add_topic("orders")
        append(broker, "orders", b"a", b"b")
        request = fetch((topic_id if version >= 13 else "orders", 0), isolation_level=isolation_level)
        request["topics"][0]["partitions"] = [
            {"partition": number, "fetch_offset": offset, "partition_max_bytes": 1000}
            | ({"current_leader_epoch": epoch} if version >= 9 else {})
            | ({"last_fetched_epoch": fetched_epoch} if version >= 12 else {})
            for number, offset, epoch, fetched_epoch in product((0, 7), (0, 2, 3), (-1, 0, 1), (-1, 0, 1))
        ]
        quick = await broker.client().request(FETCH, version, request)
        monkeypatch.setattr(
            _FetchAttempt, "_read_topic", lambda self, key, rows: [self._read(key, row) for row in rows]
        )
        assert len(parts(quick)) == 54
        assert quick == await broker.client().request(FETCH, version, request)

    on_broker(run)


CHANGES = {
    "a record": lambda broker: append(broker, "orders", b"c"),
    "a new leader epoch": lambda broker: broker.change_partition("orders", 0, leader_epoch=1),
    "another leader": lambda broker: broker.change_partition("orders", 0, leader=2, leader_epoch=1, replicas=(1, 2)),
    "deleted records": lambda broker: delete_records(broker.partition("orders"), 1),
}


@pytest.mark.parametrize("change", CHANGES)
def test_cached_idle_result_is_invalidated_by_a_change(change: str, monkeypatch: Any) -> None:
    async def run(broker: LoneBroker) -> None:
        broker.add_topic("orders")
        append(broker, "orders", b"a", b"b")
        request = fetch(("orders", 2, {"current_leader_epoch": 0}), max_wait_ms=0)
        before = await broker.client().request(FETCH, 12, request)
        assert broker.partition("orders").idle_fetch is not None
        CHANGES[change](broker)
        after = await broker.client().request(FETCH, 12, request)
        monkeypatch.setattr(
            _FetchAttempt, "_read_topic", lambda self, key, rows: [self._read(key, row) for row in rows]
        )
        assert before != after == await broker.client().request(FETCH, 12, request)

    on_broker(run)


def test_fetch_without_a_session_reuses_only_the_result_of_an_equal_request() -> None:
    async def run(broker: LoneBroker) -> None:
        broker.add_topic("orders")
        append(broker, "orders", b"a", b"b")
        await broker.client().request(FETCH, 12, fetch(("orders", 2), max_wait_ms=0))
        cached = broker.partition("orders").idle_fetch
        await broker.client().request(FETCH, 12, fetch(("orders", 2), max_wait_ms=0))
        assert broker.partition("orders").idle_fetch is cached is not None
        (part,) = parts(await broker.client().request(FETCH, 12, fetch(("orders", 0), max_wait_ms=0)))
        assert values(part) == [b"a", b"b"]

    on_broker(run)


def test_idle_session_gets_a_new_record_after_an_equal_fetch_without_a_session() -> None:
    async def run(broker: LoneBroker) -> None:
        broker.add_topic("orders")
        reader = SessionClient(broker.client())
        await reader.request(("orders", 0))
        assert values_by_topic(await reader.request()) == {}
        await broker.client().request(FETCH, 12, fetch(("orders", 0), max_wait_ms=0))
        append(broker, "orders", b"a")
        assert values_by_topic(await reader.request()) == {"orders": [b"a"]}

    on_broker(run)


SESSION_CHANGES = CHANGES | {"nothing": lambda _: None}


@pytest.mark.parametrize("change", SESSION_CHANGES)
@pytest.mark.parametrize("is_waiting", [False, True])
def test_session_skips_only_unchanged_partitions(change: str, is_waiting: bool, monkeypatch: Any) -> None:
    read: list[str] = []
    read_topic = _FetchAttempt._read_topic
    monkeypatch.setattr(
        _FetchAttempt, "_read_topic", lambda self, key, rows: read.append(key) or read_topic(self, key, rows)
    )

    async def run(broker: LoneBroker) -> None:
        broker.add_topic("orders")
        broker.add_topic("quiet")
        append(broker, "orders", b"a", b"b")
        reader = SessionClient(broker.client())
        await reader.request(("orders", 2, {"current_leader_epoch": 0}), ("quiet", 0))
        assert values_by_topic(await reader.request()) == {}
        read.clear()
        if is_waiting:
            broker.loop.call_later(0.1, SESSION_CHANGES[change], broker)
        else:
            SESSION_CHANGES[change](broker)
        response = await reader.request(max_wait_ms=500)
        assert set(values_by_topic(response)) == set(read) == (set() if change == "nothing" else {"orders"})

    on_broker(run)


def test_session_reads_an_idle_partition_again_from_a_new_offset() -> None:
    async def run(broker: LoneBroker) -> None:
        broker.add_topic("orders")
        append(broker, "orders", b"a", b"b")
        reader = SessionClient(broker.client())
        await reader.request(("orders", 2))
        assert values_by_topic(await reader.request()) == {}
        assert values_by_topic(await reader.request(("orders", 0))) == {"orders": [b"a", b"b"]}

    on_broker(run)


def test_two_idle_sessions_both_get_a_new_record() -> None:
    async def run(broker: LoneBroker) -> None:
        broker.add_topic("orders")
        readers = [SessionClient(broker.client()) for _ in range(2)]
        for reader in readers:
            await reader.request(("orders", 0))
            assert values_by_topic(await reader.request()) == {}
        append(broker, "orders", b"a")
        assert [values_by_topic(await reader.request()) for reader in readers] == [{"orders": [b"a"]}] * 2

    on_broker(run)


def test_fetch_request_decodes_tagged_fields_and_rejects_truncation() -> None:
    rows = [number.to_bytes(4, "big") + bytes(28) + (b"\1\x09\2ab" if number == 2 else b"\0") for number in range(5)]
    body = bytes(25) + b"\2\2t\6" + b"".join(rows) + b"\0\1\1\0"
    ((_, partitions),) = decode_fetch_request(12, memoryview(body)).topics
    assert [each.partition for each in partitions] == [0, 1, 2, 3, 4]
    for size in range(len(body)):
        with pytest.raises(MalformedMessage):
            decode_fetch_request(12, memoryview(body[:size]))


def test_one_record_wakes_all_multi_partition_fetches() -> None:
    async def run(broker: LoneBroker) -> None:
        topics = [f"t{number}" for number in range(20)]
        for topic in topics:
            broker.add_topic(topic)
        clients = [broker.client() for _ in range(10)]
        for client in clients:
            client.send(FETCH, 12, fetch(*((topic, 0) for topic in topics), max_wait_ms=5000))
        before = broker.loop.time()
        broker.loop.call_later(0.3, append, broker, "t19", b"a")
        for client in clients:
            assert [values(part) for part in parts(await client.next_response())] == [[]] * 19 + [[b"a"]]
        assert broker.loop.time() - before < 1, "the fetch should complete before its maximum wait"

    on_broker(run)
