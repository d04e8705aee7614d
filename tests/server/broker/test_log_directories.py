"""DeleteRecords, DescribeLogDirs and AlterReplicaLogDirs over the wire protocol."""

from __future__ import annotations

from datetime import timedelta
from typing import Any
from uuid import UUID

import pytest
from lone_broker import EPOCH_MS, LoneBroker, batch, on_broker, single_replica, three_replicas

from fencepost.base.errors import ErrorCode

DELETE_RECORDS, ALTER_REPLICA_LOG_DIRS, DESCRIBE_LOG_DIRS = 21, 34, 35


def append(broker: LoneBroker, topic: str, count: int) -> None:
    for number in range(count):
        records = memoryview(bytearray(batch(b"%d" % number, timestamp_ms=EPOCH_MS)))
        broker.partition(topic).append(records, 1, broker.runtime.clock.monotonic_ms(), broker.runtime.clock.wall_ms())


def deletion(topic: str, *positions: tuple[int, int], timeout_ms: int = 1000) -> dict[str, Any]:
    partitions = [{"partition_index": number, "offset": offset} for number, offset in positions]
    return {"topics": [{"name": topic, "partitions": partitions}], "timeout": timedelta(milliseconds=timeout_ms)}


def error_of(row: Any) -> str:
    return ErrorCode(row.error_code.value).name


@pytest.mark.parametrize("version", range(3))
def test_records_are_deleted_in_every_version(version: int) -> None:
    async def run(broker: LoneBroker) -> None:
        broker.add_topic("orders", single_replica(UUID(int=9)))
        append(broker, "orders", 5)
        client = broker.client()
        for offset, found in ((3, (3, "NONE")), (2, (3, "NONE")), (6, (-1, "OFFSET_OUT_OF_RANGE")), (-1, (5, "NONE"))):
            response = await client.request(DELETE_RECORDS, version, deletion("orders", (0, offset)))
            (row,) = response.topics[0].partitions
            assert (row.low_watermark, error_of(row)) == found
        response = await client.request(DELETE_RECORDS, version, deletion("orders", (1, 0)))
        assert error_of(response.topics[0].partitions[0]) == "UNKNOWN_TOPIC_OR_PARTITION"
        internal = deletion("__consumer_offsets", (0, 0))
        response = await client.request(DELETE_RECORDS, version, internal)
        assert error_of(response.topics[0].partitions[0]) == "UNKNOWN_TOPIC_OR_PARTITION"
        broker.add_topic("__consumer_offsets", single_replica(UUID(int=10)))
        response = await client.request(DELETE_RECORDS, version, internal)
        assert error_of(response.topics[0].partitions[0]) == "INVALID_TOPIC_EXCEPTION"

    on_broker(run)


def test_topic_may_appear_twice_in_a_request() -> None:
    async def run(broker: LoneBroker) -> None:
        broker.add_topic("orders", single_replica(UUID(int=9)), single_replica(UUID(int=9)))
        client = broker.client()
        topics = [*deletion("orders", (0, 0))["topics"], *deletion("orders", (1, 7))["topics"]]
        response = await client.request(DELETE_RECORDS, 2, {"topics": topics})
        assert [error_of(topic.partitions[0]) for topic in response.topics] == ["NONE", "OFFSET_OUT_OF_RANGE"]
        request_fields = [{"topic": "orders", "partitions": [number]} for number in (0, 1)]
        (found,) = (await client.request(DESCRIBE_LOG_DIRS, 4, {"topics": request_fields})).results
        assert [row.partition_index for row in found.topics[0].partitions] == [0, 1]

    on_broker(run)


def test_delete_records_times_out_if_followers_do_not_fetch() -> None:
    async def run(broker: LoneBroker) -> None:
        broker.add_topic("orders", three_replicas(UUID(int=9)))
        began_ms = broker.runtime.clock.monotonic_ms()
        response = await broker.client().request(DELETE_RECORDS, 2, deletion("orders", (0, 0), timeout_ms=700))
        (row,) = response.topics[0].partitions
        assert (row.low_watermark, error_of(row)) == (-1, "REQUEST_TIMED_OUT")
        assert broker.runtime.clock.monotonic_ms() - began_ms >= 700

    on_broker(run)


@pytest.mark.parametrize("version", range(1, 5))
def test_log_dir_is_described_in_every_version(version: int) -> None:
    async def run(broker: LoneBroker) -> None:
        broker.add_topic("orders", single_replica(UUID(int=9)), single_replica(UUID(int=9)))
        append(broker, "orders", 5)
        client = broker.client()
        for topics in (None, [{"topic": "orders", "partitions": [0, 7]}, {"topic": "nothing", "partitions": [0]}]):
            (found,) = (await client.request(DESCRIBE_LOG_DIRS, version, {"topics": topics})).results
            assert error_of(found) == "NONE"
            assert getattr(found, "total_bytes", 1) >= getattr(found, "usable_bytes", 1) > 0
            (topic,) = found.topics
            rows = [
                (row.partition_index, row.partition_size, row.offset_lag, row.is_future_key) for row in topic.partitions
            ]
            size_bytes = broker.partition("orders").log.size_bytes
            assert size_bytes > 300 and rows[0] == (0, size_bytes, 0, False)
            assert len(rows) == (2 if topics is None else 1)

    on_broker(run)


@pytest.mark.parametrize("version", [1, 2])
def test_alter_replica_log_dirs_accepts_only_the_current_directory(version: int) -> None:
    async def run(broker: LoneBroker) -> None:
        broker.add_topic("orders", single_replica(UUID(int=9)))
        client = broker.client()
        (found,) = (await client.request(DESCRIBE_LOG_DIRS, 4, {"topics": None})).results
        for path, number, error in (
            (found.log_dir, 0, "NONE"),
            ("/elsewhere", 0, "LOG_DIR_NOT_FOUND"),
            (found.log_dir, 1, "UNKNOWN_TOPIC_OR_PARTITION"),
        ):
            request_fields = {"dirs": [{"path": path, "topics": [{"name": "orders", "partitions": [number]}]}]}
            response = await client.request(ALTER_REPLICA_LOG_DIRS, version, request_fields)
            assert error_of(response.results[0].partitions[0]) == error

    on_broker(run)
