"""Share group state (KIP-932): persistence, share coordinator outages, and the admin APIs."""

from __future__ import annotations

import asyncio
from typing import Any

import pytest
from lone_broker import LoneBroker, error_of, on_broker
from share_client import (
    ACKNOWLEDGE,
    ALTER_OFFSETS,
    DELETE_GROUPS,
    DELETE_OFFSETS,
    DESCRIBE,
    DESCRIBE_OFFSETS,
    FIND_COORDINATOR,
    HEARTBEAT,
    LIST_GROUPS,
    PROPERTIES,
    ShareClient,
    on_share_broker,
    prepared,
    start_offset,
    write,
)

from fencepost.base.errors import ErrorCode, KafkaError
from fencepost.base.ids import NodeId
from fencepost.server.broker.share.states import BACKOFFS_MS, read_state, write_state
from fencepost.server.share import ACCEPT, RELEASE, SharePartitionKey, ShareState


def test_admin_describes_resets_and_deletes_share_group_offsets() -> None:
    async def run(broker: LoneBroker) -> None:
        (member,) = await prepared(broker, "m1")
        write(broker, 4)
        assert await start_offset(broker) == -1
        assert await member.acquire() == [(0, 3, 1)]
        assert await member.acknowledge(0, 3, ACCEPT) == "NONE"
        admin = broker.client()
        described = await admin.request(DESCRIBE, 1, {"group_ids": ("g", "no"), "include_authorized_operations": False})
        assert [error_of(group) for group in described.groups] == ["NONE", "GROUP_ID_NOT_FOUND"]
        assert described.groups[0].members[0].assignment.topic_partitions[0].topic_name == "orders"
        part = {"partition_index": 0, "start_offset": 1}
        move = {"group_id": "g", "topics": ({"topic_name": "orders", "partitions": (part,)},)}
        assert error_of(await admin.request(ALTER_OFFSETS, 0, move)) == "NON_EMPTY_GROUP"
        await member.client.request(HEARTBEAT, 1, {"group_id": "g", "member_id": "m1", "member_epoch": -1})
        moved = await admin.request(ALTER_OFFSETS, 0, move)
        assert error_of(moved) == "NONE" and error_of(moved.responses[0].partitions[0]) == "NONE"
        assert await start_offset(broker) == 1
        await member.fetch(epoch=-1)  # the leader unloads the group with its last session
        member.epoch = 0
        assert await member.acquire() == [(1, 3, 1)]
        deleted_offsets = await admin.request(
            DELETE_OFFSETS, 0, {"group_id": "g", "topics": ({"topic_name": "orders"},)}
        )
        assert error_of(deleted_offsets.responses[0]) == "NONE" and await start_offset(broker) == -1
        all_topics = {"groups": ({"group_id": "g", "topics": None},)}
        assert (await admin.request(DESCRIBE_OFFSETS, 1, all_topics)).groups[0].topics == ()
        await admin.request(ALTER_OFFSETS, 0, move)
        assert [
            topic.topic_name for topic in (await admin.request(DESCRIBE_OFFSETS, 1, all_topics)).groups[0].topics
        ] == ["orders"]
        deleted = await admin.request(DELETE_GROUPS, 2, {"groups_names": ("g",)})
        assert error_of(deleted.results[0]) == "NONE"
        listed = await admin.request(LIST_GROUPS, 5, {"states_filter": (), "types_filter": ()})
        assert listed.groups == ()

    on_share_broker(run)


def test_fenced_leader_does_not_persist_acknowledgements() -> None:
    async def run(broker: LoneBroker) -> None:
        (member,) = await prepared(broker, "m1")
        write(broker, 2)
        assert await member.acquire() == [(0, 1, 1)]
        key = SharePartitionKey("g", member.topic_id, 0)
        await write_state(broker.context, key, ShareState(1, 9, 0))  # a newer leader has written its epoch
        assert await member.acknowledge(0, 1, ACCEPT) == "NOT_LEADER_OR_FOLLOWER"
        assert await start_offset(broker) == 0

    on_share_broker(run)


def test_recreated_group_has_no_old_state() -> None:
    async def run(broker: LoneBroker) -> None:
        first, second = await prepared(broker, "m1", "m2")
        write(broker, 4)
        assert await first.acquire() == [(0, 3, 1)]
        assert await first.acknowledge(0, 2, ACCEPT) == "NONE"
        await delete_group(first, second)
        key = SharePartitionKey("g", first.topic_id, 0)
        await asyncio.sleep(20)  # the last member's lock expires
        assert (await read_state(broker.context, key, -1)).start_offset == -1
        await first.fetch(epoch=-1)
        assert error_of(await second.join()) == "NONE"
        await asyncio.sleep(5)
        assert await second.acquire() == [(0, 3, 1)]

    on_share_broker(run)


async def delete_group(*members: ShareClient) -> None:
    for member in members:
        await member.client.request(HEARTBEAT, 1, {"group_id": "g", "member_id": member.name, "member_epoch": -1})
    deleted = await members[0].client.request(DELETE_GROUPS, 2, {"groups_names": ("g",)})
    assert error_of(deleted.results[0]) == "NONE"


def test_partly_failed_group_deletion_can_be_retried(monkeypatch: pytest.MonkeyPatch) -> None:
    async def run(broker: LoneBroker) -> None:
        (member,) = await prepared(broker, "m1")
        write(broker, 4)
        assert await member.acquire() == [(0, 3, 1)]
        assert await member.acknowledge(0, 3, ACCEPT, epoch=-1) == "NONE"
        await member.client.request(HEARTBEAT, 1, {"group_id": "g", "member_id": "m1", "member_epoch": -1})

        async def fail(*_: Any, **__: Any) -> Any:
            raise KafkaError(ErrorCode.KAFKA_STORAGE_ERROR)

        with monkeypatch.context() as unavailable:
            unavailable.setattr(broker.peers, "call", fail)
            deleted = await member.client.request(DELETE_GROUPS, 2, {"groups_names": ("g",)})
            assert error_of(deleted.results[0]) == "KAFKA_STORAGE_ERROR"
        await delete_group(member)
        assert (await read_state(broker.context, SharePartitionKey("g", member.topic_id, 0), -1)).start_offset == -1

    on_share_broker(run)


def test_group_is_unloaded_with_its_last_session() -> None:
    async def run(broker: LoneBroker) -> None:
        first, second = await prepared(broker, "m1", "m2")
        write(broker, 4)
        assert [await first.acquire(), await second.acquire()] == [[(0, 3, 1)], []]
        assert error_of(await first.fetch(epoch=-1)) == "NONE"
        assert len(broker.context.share_partitions) == 1
        assert await second.acquire() == [(0, 3, 2)]
        assert await second.acknowledge(0, 3, ACCEPT, epoch=-1) == "NONE"
        assert len(broker.context.share_partitions) == 0
        first.epoch = 0
        write(broker, 1)
        assert await first.acquire() == [(4, 4, 1)]

    on_share_broker(run)


def test_members_wait_without_error_while_share_coordinator_is_down() -> None:
    async def run(broker: LoneBroker) -> None:
        first, second = await prepared(broker, "m1", "m2")
        write(broker, 4)
        assert await first.acquire() == [(0, 3, 1)]
        broker.change_partition("__share_group_state", 0, leader=NodeId(-1), leader_epoch=1)
        accepting = asyncio.ensure_future(first.acknowledge(0, 3, ACCEPT))
        assert await second.acquire(wait_ms=1000) == []
        assert not accepting.done()
        broker.change_partition("__share_group_state", 0, leader=NodeId(1), leader_epoch=2)
        assert await accepting == "NONE"
        assert await start_offset(broker) == 4

    on_share_broker(run)


@pytest.mark.thorough
def test_acknowledgement_that_cannot_be_stored_is_rolled_back() -> None:
    async def run(broker: LoneBroker) -> None:
        first, second = await prepared(broker, "m1", "m2")
        assert await first.acquire() == []
        write(broker, 2)
        assert await first.acquire() == [(0, 1, 1)]
        broker.change_partition("__share_group_state", 0, leader=NodeId(-1), leader_epoch=1)
        assert await first.acknowledge(0, 1, ACCEPT) == "COORDINATOR_NOT_AVAILABLE"
        broker.change_partition("__share_group_state", 0, leader=NodeId(1), leader_epoch=2)
        assert await second.acquire(wait_ms=5_000) == [], "the locks last 40 s"
        assert await second.acquire(wait_ms=10_000) == [(0, 1, 2)], "`latest` is not applied again"

    configs = {"group.share.auto.offset.reset": "latest", "group.share.record.lock.duration.ms": "40000"}
    on_broker(run, PROPERTIES | configs)


@pytest.mark.thorough
def test_new_share_coordinator_is_called_after_kafkas_backoff() -> None:
    async def run(broker: LoneBroker) -> None:
        (member,) = await prepared(broker, "m1")
        write(broker, 4)
        assert await member.acquire() == [(0, 3, 1)]
        broker.change_partition("__share_group_state", 0, leader=NodeId(2), leader_epoch=1)  # which is unreachable
        accepting = asyncio.ensure_future(member.acknowledge(0, 3, ACCEPT))
        began_s = broker.loop.now
        await asyncio.sleep(2.7)
        broker.change_partition("__share_group_state", 0, leader=NodeId(1), leader_epoch=2)
        assert await accepting == "NONE"
        assert broker.loop.now - began_s == pytest.approx(6, rel=0.2), "the retries are at about 2 s and 6 s"

    on_share_broker(run)


@pytest.mark.thorough
def test_timely_acknowledgement_succeeds_behind_a_pending_write() -> None:
    async def run(broker: LoneBroker) -> None:
        first, second = await prepared(broker, "m1", "m2")
        write(broker, 1)
        write(broker, 1)
        assert await first.acquire() == [(0, 1, 1)]
        assert await first.acknowledge(1, 1, RELEASE) == "NONE"
        assert await second.acquire() == [(1, 1, 2)]
        await asyncio.sleep(10)
        broker.change_partition("__share_group_state", 0, leader=NodeId(-1), leader_epoch=1)
        accepting = [asyncio.ensure_future(each.acknowledge(n, n, ACCEPT)) for n, each in enumerate((first, second))]
        await asyncio.sleep(10)  # the locks would have expired after 15 s
        broker.change_partition("__share_group_state", 0, leader=NodeId(1), leader_epoch=2)
        assert await asyncio.gather(*accepting) == ["NONE", "NONE"]
        assert await start_offset(broker) == 2

    on_share_broker(run)


@pytest.mark.thorough
def test_share_partition_with_pending_write_is_not_unloaded(monkeypatch: pytest.MonkeyPatch) -> None:
    async def run(broker: LoneBroker) -> None:
        first, second = await prepared(broker, "m1", "m2")
        write(broker, 2)
        assert [await first.acquire(), await second.acquire()] == [[(0, 1, 1)], []]

        async def fail(*_: Any, **__: Any) -> Any:
            raise KafkaError(ErrorCode.COORDINATOR_LOAD_IN_PROGRESS)

        with monkeypatch.context() as loading:
            loading.setattr(broker.peers, "call", fail)
            accepting = asyncio.ensure_future(first.acknowledge(0, 1, ACCEPT, epoch=-1))
            await asyncio.sleep(3)  # the backoff has reached 500 ms
            assert error_of(await second.fetch(epoch=-1)) == "NONE"
            second.epoch = 0
            acquiring = asyncio.ensure_future(second.acquire(wait_ms=5000))
            await asyncio.sleep(0.03)
        assert await accepting == "NONE"
        assert await acquiring == [], "accepted records are not redelivered"

    on_share_broker(run)


@pytest.mark.thorough
def test_partitions_wait_concurrently_while_share_coordinator_is_down() -> None:
    async def run(broker: LoneBroker) -> None:
        (member,) = await prepared(broker, "m1", partitions=3)
        assert await member.acquire() == []
        broker.change_partition("__share_group_state", 0, leader=NodeId(-1), leader_epoch=1)
        acknowledgement = {"first_offset": 0, "last_offset": 0, "acknowledge_types": (ACCEPT,)}
        parts = [{"partition_index": number, "acknowledgement_batches": (acknowledgement,)} for number in range(3)]
        fields = {
            "group_id": "g",
            "member_id": "m1",
            "share_session_epoch": 1,
            "topics": ({"topic_id": member.topic_id, "partitions": parts},),
        }
        began_s = broker.loop.now
        response = await broker.client().request(ACKNOWLEDGE, 2, fields)
        unavailable, unknown = "COORDINATOR_NOT_AVAILABLE", "UNKNOWN_TOPIC_OR_PARTITION"
        results = response.responses[0].partitions
        assert [error_of(part) for part in results] == ["INVALID_RECORD_STATE", unknown, unknown], (
            "only the first partition was already loaded"
        )
        request_fields = {
            "groups": ({"group_id": "g", "topics": ({"topic_name": "orders", "partitions": (0, 1, 2)},)},)
        }
        response = await broker.client().request(DESCRIBE_OFFSETS, 1, request_fields)
        results = response.groups[0].topics[0].partitions
        assert [error_of(part) for part in results] == [unavailable] * 3
        assert broker.loop.now - began_s < 2 * sum(BACKOFFS_MS) / 1000

    on_share_broker(run)


def test_find_coordinator_validates_share_partition_keys() -> None:
    async def run(broker: LoneBroker) -> None:
        await prepared(broker, "m1")
        keys = ("g:AAAAAAAAAAAAAAAAAAAAAQ:0", "g:0", "")
        found = await broker.client().request(FIND_COORDINATOR, 6, {"key_type": 2, "coordinator_keys": keys})
        assert [error_of(each) for each in found.coordinators] == ["NONE", "INVALID_REQUEST", "INVALID_REQUEST"]
        older = await broker.client().request(FIND_COORDINATOR, 5, {"key_type": 2, "coordinator_keys": keys[:1]})
        assert error_of(older.coordinators[0]) == "INVALID_REQUEST"

    on_share_broker(run)
