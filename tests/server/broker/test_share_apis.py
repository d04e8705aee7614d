"""Share groups on one broker (KIP-932): sessions, records, acknowledgements, locks."""

from __future__ import annotations

import asyncio
from datetime import timedelta
from random import Random
from uuid import UUID

import pytest
from lone_broker import EPOCH_MS, LoneBroker, batch, error_of, on_broker
from msgspec.structs import replace
from share_client import (
    ALTER_OFFSETS,
    DELETE_OFFSETS,
    DESCRIBE_OFFSETS,
    PROPERTIES,
    on_share_broker,
    prepared,
    start_offset,
    write,
    write_batch,
)

from fencepost.base.errors import ErrorCode
from fencepost.base.ids import NodeId
from fencepost.base.trace.clients import ShareRecordsFetched
from fencepost.base.trace.shares import ShareRecordsAcquired
from fencepost.protocol.records import EndMarker, build_batch, iterate_headers
from fencepost.protocol.wire import ApiKey
from fencepost.server.metadata import GROUP_RESOURCE
from fencepost.server.node.inspection.activity import describe_activity
from fencepost.server.replication.truncation import truncate_by_divergence
from fencepost.server.request_faults import RequestFaults, RequestRule
from fencepost.server.share import ACCEPT, GAP, REJECT, RELEASE, RENEW
from fencepost.server.storage import EpochEndOffset, compact, dirty_range


def test_records_are_acquired_by_one_member_until_acknowledged() -> None:
    async def run(broker: LoneBroker) -> None:
        first, second = await prepared(broker, "m1", "m2")
        write(broker, 3)
        assert await first.acquire() == [(0, 2, 1)]
        assert await second.acquire() == []
        assert await first.acknowledge(0, 1, ACCEPT) == "NONE"
        assert await first.acknowledge(2, 2, RELEASE) == "NONE"
        assert await second.acquire() == [(2, 2, 2)]
        assert await first.acknowledge(2, 2, ACCEPT) == "INVALID_RECORD_STATE", "another member has acquired it"
        assert await second.acquire((2, 2, REJECT)) == []
        assert await start_offset(broker) == 3

    on_share_broker(run)


@pytest.mark.thorough
def test_waiting_fetch_gets_new_released_and_expired_records() -> None:
    async def run(broker: LoneBroker) -> None:
        first, second = await prepared(broker, "m1", "m2")
        waiting = asyncio.ensure_future(first.acquire(wait_ms=30_000))
        await asyncio.sleep(1)
        write(broker, 2)
        assert await waiting == [(0, 1, 1)]
        waiting = asyncio.ensure_future(second.acquire(wait_ms=5_000))
        await asyncio.sleep(1)
        assert await first.acknowledge(0, 0, RELEASE) == "NONE"
        assert await waiting == [(0, 0, 2)]
        assert await second.acquire(wait_ms=20_000) == [(1, 1, 2)], "the lock of m1 has expired"

    on_share_broker(run)


def test_late_acknowledgement_does_not_match_a_lock_of_its_own_request() -> None:
    async def run(broker: LoneBroker) -> None:
        (member,) = await prepared(broker, "m1")
        write(broker, 1)
        assert await member.acquire() == [(0, 0, 1)]
        await asyncio.sleep(20)
        (partition,) = (await member.fetch((0, 0, ACCEPT))).responses[0].partitions
        assert partition.acknowledge_error_code == ErrorCode.INVALID_RECORD_STATE
        assert [each.delivery_count for each in partition.acquired_records] == [2]

    on_share_broker(run)


def test_lock_renewal_requires_is_renew_ack() -> None:
    async def run(broker: LoneBroker) -> None:
        first, second = await prepared(broker, "m1", "m2")
        write(broker, 1)
        assert await first.acquire() == [(0, 0, 1)]
        await asyncio.sleep(10)
        assert await first.acknowledge(0, 0, RENEW) == "INVALID_REQUEST"
        assert await first.acknowledge(0, 0, RENEW, renews=True) == "NONE"
        await asyncio.sleep(10)
        assert await second.acquire() == [], "the 15 s lock was renewed"
        assert await second.acquire(wait_ms=10_000) == [(0, 0, 2)]

    on_share_broker(run)


def test_share_session_epochs_are_validated() -> None:
    async def run(broker: LoneBroker) -> None:
        (member,) = await prepared(broker, "m1")
        write(broker, 2)
        assert error_of(await member.fetch(epoch=5)) == "SHARE_SESSION_NOT_FOUND"
        assert await member.acquire() == [(0, 1, 1)]
        assert error_of(await member.fetch(epoch=7)) == "INVALID_SHARE_SESSION_EPOCH"
        assert await member.acknowledge(0, 0, ACCEPT, epoch=0) == "INVALID_SHARE_SESSION_EPOCH"
        ended = await member.fetch((0, 0, ACCEPT), epoch=-1)
        assert error_of(ended) == "NONE"
        member.epoch = 0
        assert await member.acquire() == [(1, 1, 2)], "unacknowledged records were released"

    on_share_broker(run)


def test_only_unacknowledged_records_are_redelivered_after_leader_change() -> None:
    async def run(broker: LoneBroker) -> None:
        (member,) = await prepared(broker, "m1")
        write(broker, 4)
        assert await member.acquire() == [(0, 3, 1)]
        assert await member.acknowledge(0, 1, ACCEPT) == "NONE"
        broker.change_partition("orders", 0, leader=NodeId(2), leader_epoch=1)
        response = await member.fetch()
        assert error_of(response.responses[0].partitions[0]) == "NOT_LEADER_OR_FOLLOWER"
        assert response.responses[0].partitions[0].current_leader.leader_id == 2
        broker.change_partition("orders", 0, leader=NodeId(1), leader_epoch=2)
        member.epoch = 0
        assert await member.acquire() == [(2, 3, 1)], "as in Kafka, an attempt in flight is not stored"

    on_share_broker(run)


def test_fetch_gets_past_transaction_markers_with_tiny_max_bytes() -> None:
    async def run(broker: LoneBroker) -> None:
        (member,) = await prepared(broker, "m1")
        clock, partition = broker.runtime.clock, broker.partition("orders")
        for number in range(2):
            marker = EndMarker(5, number, True, 0)
            assert partition.append_marker(marker, False, clock.monotonic_ms(), clock.wall_ms()).error == 0
        write(broker, 2)
        member.max_bytes = 1
        assert [await member.acquire() for _ in range(3)] == [[(0, 0, 1)], [(1, 1, 1)], [(2, 3, 1)]]

    on_share_broker(run)


def write_transactional(broker: LoneBroker, producer_id: int, sequence: int = 0) -> None:
    """Append one record in a producer's verified transaction."""
    producers = broker.partition("orders").log.producers
    assert producers.complete_verification(producer_id, producers.begin_verification(producer_id))
    record = [(None, b"%d" % producer_id, ())]
    producer = {"producer_id": producer_id, "producer_epoch": 0, "base_sequence": sequence}
    write_batch(broker, bytes(build_batch(record, timestamp_ms=EPOCH_MS, transactional=True, **producer)))


def end(broker: LoneBroker, producer_id: int, *, is_commit: bool) -> None:
    marker, clock = EndMarker(producer_id, 0, is_commit, 0), broker.runtime.clock
    assert broker.partition("orders").append_marker(marker, False, clock.monotonic_ms(), clock.wall_ms()).error == 0


def test_read_committed_group_skips_open_and_aborted_transactions() -> None:
    async def run(broker: LoneBroker) -> None:
        (member,) = await prepared(broker, "m1")
        for producer_id, sequence in ((5, 0), (6, 0), (5, 1)):
            write_transactional(broker, producer_id, sequence)
        assert await member.acquire() == [], "both transactions are open"
        end(broker, 5, is_commit=False)
        assert await member.acquire() == [], "one transaction is still open"
        end(broker, 6, is_commit=True)
        assert await member.acquire() == [(1, 1, 1), (3, 4, 1)], "aborted records are skipped"
        assert await member.acquire((1, 1, ACCEPT), (3, 4, GAP)) == []
        write_transactional(broker, 5, 2)
        end(broker, 5, is_commit=True)
        assert await member.acquire() == [(5, 6, 1)], "the abort does not affect the next transaction"
        traced = [
            (one.first_offset, one.count)
            for one in broker.runtime.tracer.events
            if isinstance(one, ShareRecordsFetched)
        ]
        assert traced == [(1, 1), (5, 1)], "markers are not delivered records"
        assert await member.acknowledge(5, 5, ACCEPT) == "NONE"
        assert await start_offset(broker) == 6

    on_broker(run, {**PROPERTIES, "group.share.isolation.level": "read_committed"})


def test_read_uncommitted_group_acquires_all_records_and_markers() -> None:
    async def run(broker: LoneBroker) -> None:
        (member,) = await prepared(broker, "m1")
        write_transactional(broker, 5)
        assert await member.acquire() == [(0, 0, 1)]
        end(broker, 5, is_commit=False)
        write(broker, 1)
        assert await member.acquire() == [(1, 2, 1)]

    on_share_broker(run)


def test_by_duration_reset_fails_until_a_record_is_recent_enough() -> None:
    async def run(broker: LoneBroker) -> None:
        (member,) = await prepared(broker, "m1")
        now_ms = broker.context.clock.wall_ms()
        for _ in range(2):
            response = await member.fetch(wait_ms=100)
            assert error_of(response.responses[0].partitions[0]) == "OFFSET_NOT_AVAILABLE"
            write_batch(broker, batch(b"old", timestamp_ms=now_ms - 7_200_000))
        write_batch(broker, batch(b"new", timestamp_ms=now_ms))
        assert await member.acquire() == [(2, 2, 1)]

    on_broker(run, PROPERTIES | {"group.share.auto.offset.reset": "by_duration:PT1H"})


def test_partition_without_records_is_listed_once_when_it_joins_the_session() -> None:
    async def run(broker: LoneBroker) -> None:
        (member,) = await prepared(broker, "m1", partitions=2)

        async def listed() -> list[int]:
            response = await member.fetch(wait_ms=100)
            return [part.partition_index for topic in response.responses for part in topic.partitions]

        assert [await listed(), await listed()] == [[0], []]
        member.limits = {"topics": [{"topic_id": member.topic_id, "partitions": [{"partition_index": 1}]}]}
        assert [await listed(), await listed()] == [[1], []]

    on_broker(run, PROPERTIES)


def test_response_starts_at_the_first_batch_with_an_acquired_record() -> None:
    async def run(broker: LoneBroker) -> None:
        (member,) = await prepared(broker, "m1")
        write_transactional(broker, 5)
        end(broker, 5, is_commit=False)
        (part,) = (await member.fetch(wait_ms=100)).responses[0].partitions
        assert [header.base_offset for _, header in iterate_headers(part.records)] == [1]

    on_broker(run, {**PROPERTIES, "group.share.isolation.level": "read_committed"})


def test_by_duration_reset_starts_at_matching_timestamp() -> None:
    async def run(broker: LoneBroker) -> None:
        (member,) = await prepared(broker, "m1")
        now_ms = broker.context.clock.wall_ms()
        for age_ms in (7_200_000, 3_000_000, 0):
            write_batch(broker, batch(b"v", timestamp_ms=now_ms - age_ms))
        assert await member.acquire() == [(1, 2, 1)]

    on_broker(run, PROPERTIES | {"group.share.auto.offset.reset": "by_duration:PT1H"})


def test_fetch_skips_released_records_removed_by_compaction() -> None:
    async def run(broker: LoneBroker) -> None:
        (member,) = await prepared(broker, "m1")
        log = broker.partition("orders").log

        def write_key(key: bytes) -> None:
            write_batch(broker, bytes(build_batch([(key, b"value", ())], timestamp_ms=EPOCH_MS)))

        for key in (b"a", b"a", b"b"):
            write_key(key)
        assert await member.acquire() == [(0, 2, 1)]
        assert await member.acquire((0, 0, RELEASE), (1, 2, ACCEPT)) == [(0, 0, 2)]
        assert await member.acknowledge(0, 0, RELEASE) == "NONE"
        log.roll()
        log.finish_flush(log.begin_flush(), 0)
        for _ in compact(log, dirty_range(log, 3, 0), 0):
            pass
        assert log.read(0, 1, 3, True)[:8] == bytes(7) + b"\x01", "the first record is gone"
        write_key(b"c")
        member.max_bytes = 1
        assert await member.acquire() == [(3, 3, 1)]

    on_broker(run, {**PROPERTIES, "log.cleanup.policy": "compact", "group.share.delivery.count.limit": "5"})


def test_group_skips_the_records_that_replace_truncated_ones() -> None:
    async def run(broker: LoneBroker) -> None:
        (member,) = await prepared(broker, "m1")
        write(broker, 1)
        write(broker, 3)
        assert await member.acquire() == [(0, 3, 1)]
        assert await member.acknowledge(0, 3, ACCEPT) == "NONE"
        broker.change_partition("orders", 0, leader=NodeId(2), leader_epoch=1)
        truncate_by_divergence(broker.partition("orders"), EpochEndOffset(0, 1))
        broker.change_partition("orders", 0, leader=NodeId(1), leader_epoch=2)
        member.epoch = 0
        assert await member.acquire() == []
        write(broker, 3)
        assert await member.acquire() == []
        write(broker, 1)
        assert await member.acquire() == [(4, 4, 1)]

    on_share_broker(run)


def test_group_lock_duration_is_raised_to_broker_minimum() -> None:
    async def run(broker: LoneBroker) -> None:
        first, second = await prepared(broker, "m1", "m2")
        own = {(GROUP_RESOURCE, "g"): {"share.record.lock.duration.ms": "1000"}}
        broker.set_image(replace(broker.image, offset=broker.image.offset + 1, configs=own))
        write(broker, 1)
        reported = (await first.fetch(wait_ms=100)).acquisition_lock_timeout
        assert reported == timedelta(seconds=15)
        await asyncio.sleep(reported.total_seconds() - 1)
        assert await second.acquire() == []

    on_share_broker(run)


def test_invalid_share_requests_are_rejected() -> None:
    async def run(broker: LoneBroker) -> None:
        (member,) = await prepared(broker, "m1")
        member.name = ""
        assert error_of(await member.fetch()) == "INVALID_REQUEST"
        member.name, member.topic_id = "m1", UUID(int=77)
        response = await member.fetch()
        assert error_of(response.responses[0].partitions[0]) == "UNKNOWN_TOPIC_ID"
        admin = broker.client()
        for group_id, error in (("", "INVALID_GROUP_ID"), ("g", "NON_EMPTY_GROUP")):
            topic = {"topic_name": "orders", "partitions": ({"partition_index": 0, "start_offset": 0},)}
            move = {"group_id": group_id, "topics": (topic,)}
            assert error_of(await admin.request(ALTER_OFFSETS, 0, move)) == error

    on_share_broker(run)


def test_offsets_can_be_set_before_the_group_exists() -> None:
    async def run(broker: LoneBroker) -> None:
        await prepared(broker, "m1")
        admin = broker.client()

        async def alter(*topics: str) -> list[str]:
            parts = ({"partition_index": 0, "start_offset": 3},)
            moved = tuple({"topic_name": topic, "partitions": parts} for topic in topics)
            response = await admin.request(ALTER_OFFSETS, 0, {"group_id": "new", "topics": moved})
            assert error_of(response) == "NONE"
            return [error_of(topic.partitions[0]) for topic in response.responses]

        async def start_offsets() -> list[tuple[str, int]]:
            response = await admin.request(DESCRIBE_OFFSETS, 0, {"groups": ({"group_id": "new", "topics": None},)})
            assert error_of(response.groups[0]) == "NONE"
            return [(topic.topic_name, topic.partitions[0].start_offset) for topic in response.groups[0].topics]

        assert await start_offsets() == [], "a missing group is not an error"
        assert await alter("missing") == ["UNKNOWN_TOPIC_OR_PARTITION"] and await start_offsets() == []
        assert await alter("orders") == ["NONE"] and await start_offsets() == [("orders", 3)]
        deleted = await admin.request(DELETE_OFFSETS, 0, {"group_id": "new", "topics": ({"topic_name": "orders"},)})
        assert error_of(deleted.responses[0]) == "NONE" and await start_offsets() == []
        deleted = await admin.request(DELETE_OFFSETS, 0, {"group_id": "new", "topics": ({"topic_name": "orders"},)})
        assert error_of(deleted.responses[0]) == "UNKNOWN_TOPIC_OR_PARTITION"

    on_share_broker(run)


def test_poison_record_is_isolated_before_its_neighbors_are_archived() -> None:
    async def run(broker: LoneBroker) -> None:
        (member,) = await prepared(broker, "m1")
        write(broker, 20)
        sizes, accepted = [], 0
        while acquired := await member.acquire():
            ((first, last, _),) = acquired
            fails = first <= 7 <= last
            assert await member.acknowledge(first, last, RELEASE if fails else ACCEPT) == "NONE"
            sizes.append(last - first + 1)
            accepted += 0 if fails else sizes[-1]
        assert (sizes, accepted) == ([20, 20, 20, 10, *[1] * 10, 10], 19)

    on_share_broker(run)


def test_share_fetch_honors_record_and_byte_limits() -> None:
    async def run(broker: LoneBroker) -> None:
        (member,) = await prepared(broker, "m1")
        for _ in range(6):
            write(broker, 4)
        for member.limits, expected in (
            ({"max_records": 3, "share_acquire_mode": 1}, [(0, 2, 1)]),
            ({"max_records": 0}, []),
            ({"max_records": 3}, [(3, 3, 1), (4, 7, 1)]),
            ({"max_records": 12, "batch_size": 5}, [(8, 15, 1), (16, 19, 1)]),
        ):
            assert await member.acquire() == expected
        member.limits = {"min_bytes": 500}
        waiting = asyncio.ensure_future(member.acquire(wait_ms=5000))
        await asyncio.sleep(2)
        assert not waiting.done()
        write(broker, 76)
        assert await asyncio.wait_for(waiting, 1) == [(20, 99, 1)]
        write(broker, 1)
        assert await member.acquire() == [(100, 100, 1)], "after the wait, fewer bytes are enough"

    on_share_broker(run)


def test_roll_completes_a_share_fetch_that_is_below_min_bytes() -> None:
    async def run(broker: LoneBroker) -> None:
        (member,) = await prepared(broker, "m1")
        write(broker, 2)
        member.limits = {"min_bytes": 500}
        waiting = asyncio.ensure_future(member.acquire(wait_ms=5000))
        await asyncio.sleep(1)
        assert not waiting.done()
        broker.partition("orders").log.roll()
        write(broker, 1)
        assert await asyncio.wait_for(waiting, 1) == [(0, 1, 1)]

    on_share_broker(run)


def test_full_session_cache_has_room_only_after_a_disconnect() -> None:
    async def run(broker: LoneBroker) -> None:
        first, second = await prepared(broker, "m1", "m2")
        await first.acquire()
        await asyncio.sleep(61)
        assert error_of(await second.fetch()) == "SHARE_SESSION_LIMIT_REACHED"
        first.client.transport.close()
        await asyncio.sleep(0.1)
        assert error_of(await second.fetch()) == "NONE"

    on_broker(run, {**PROPERTIES, "group.share.max.share.sessions": "1"})


def test_disconnect_ends_a_session_that_only_got_injected_errors() -> None:
    async def run(broker: LoneBroker) -> None:
        faults = broker.context.request_faults = RequestFaults(Random(1))
        first, second = await prepared(broker, "m1", "m2")
        faults.replace([RequestRule("b1", "f1", apis=("ShareFetch",), error="NOT_LEADER_OR_FOLLOWER")])
        assert error_of((await first.fetch()).responses[0].partitions[0]) == "NOT_LEADER_OR_FOLLOWER"
        faults.replace([])
        first.client.transport.close()
        await asyncio.sleep(0.1)
        assert error_of(await second.fetch()) == "NONE"

    on_broker(run, {**PROPERTIES, "group.share.max.share.sessions": "1"})


def test_initial_fetch_with_acknowledgements_leaves_the_session_unchanged() -> None:
    async def run(broker: LoneBroker) -> None:
        (member,) = await prepared(broker, "m1")
        write(broker, 2)
        assert (await member.acquire(), await member.acquire()) == ([(0, 1, 1)], [])
        assert error_of(await member.fetch((0, 1, ACCEPT), epoch=0)) == "INVALID_REQUEST"
        assert await member.acknowledge(0, 1, ACCEPT) == "NONE"

    on_share_broker(run)


def test_disconnect_ends_the_session_and_releases_its_records() -> None:
    async def run(broker: LoneBroker) -> None:
        first, second = await prepared(broker, "m1", "m2")
        write(broker, 2)
        assert (await first.acquire(), await second.acquire()) == ([(0, 1, 1)], [])
        first.client.transport.close()
        assert await second.acquire() == [(0, 1, 2)]
        first.client = broker.client()
        assert error_of(await first.fetch()) == "SHARE_SESSION_NOT_FOUND"

    on_share_broker(run)


def test_disconnect_keeps_a_session_that_was_reopened_on_another_connection() -> None:
    async def run(broker: LoneBroker) -> None:
        first, second = await prepared(broker, "m1", "m2")
        write(broker, 2)
        assert await first.acquire() == [(0, 1, 1)]
        old, first.client, first.epoch = first.client, broker.client(), 0
        assert await first.acquire() == []
        old.transport.close()
        assert await second.acquire() == []
        assert await first.acknowledge(0, 1, ACCEPT) == "NONE"

    on_share_broker(run)


def test_disconnect_releases_what_a_waiting_fetch_acquires_afterwards() -> None:
    async def run(broker: LoneBroker) -> None:
        first, second = await prepared(broker, "m1", "m2")
        assert await first.acquire() == []
        waiting = asyncio.create_task(first.acquire(wait_ms=500))
        await asyncio.sleep(0.1)
        waiting.cancel()
        first.client.transport.close()
        await asyncio.sleep(0.1)
        write(broker, 2)
        await asyncio.sleep(0.1)
        assert await second.acquire() == [(0, 1, 2)]

    on_share_broker(run)


@pytest.mark.parametrize(
    ("max_records", "acquired", "traced"),
    [
        (100, [[(0, 5, 1)], []], [(0, 0), (4, 5)]),
        (2, [[(0, 1, 1)], [(4, 5, 1)]], [(0, 0), (4, 5)]),
        (5, [[(0, 4, 1)], [(5, 5, 1)]], [(0, 0), (4, 4), (5, 5)]),
    ],
)
def test_member_acquires_compacted_offsets_between_batches(max_records, acquired, traced):
    """Kafka: `SharePartition.acquireNewBatchRecords`. The trace has only the offsets that still have a batch."""

    async def run(broker):
        (member,) = await prepared(broker, "m1")
        log = broker.partition("orders").log
        for key in b"abbbbc":
            write_batch(broker, bytes(build_batch([(bytes([key]), b"value", ())], timestamp_ms=EPOCH_MS)))
        log.roll()
        log.finish_flush(log.begin_flush(), 0)
        list(compact(log, dirty_range(log, 6, 0), 0))
        member.limits = {"max_records": max_records}
        assert [await member.acquire(), await member.acquire()] == acquired
        for kind in (ShareRecordsAcquired, ShareRecordsFetched):
            events = [event for event in broker.runtime.tracer.events if isinstance(event, kind)]
            assert [(event.first_offset, event.last_offset) for event in events] == traced
        for first, last, _ in (each for response in acquired for each in response):
            assert await member.acknowledge(first, last, ACCEPT) == "NONE"
        write_batch(broker, bytes(build_batch([(b"d", b"value", ())], timestamp_ms=EPOCH_MS)))
        assert await member.acquire() == [(6, 6, 1)]

    on_broker(run, {**PROPERTIES, "log.cleanup.policy": "compact"})


def test_share_fetch_that_renews_locks_must_not_ask_for_records() -> None:
    async def run(broker: LoneBroker) -> None:
        (member,) = await prepared(broker, "m1")
        write(broker, 1)
        await member.acquire()
        member.limits = {"is_renew_ack": True}
        assert error_of(await member.fetch((0, 0, RENEW))) == "INVALID_REQUEST"
        member.limits |= {"min_bytes": 0, "max_bytes": 0, "max_records": 0}
        assert await member.acquire((0, 0, RENEW), wait_ms=0) == []

    on_share_broker(run)


def test_offset_delete_does_not_find_a_share_group() -> None:
    async def run(broker: LoneBroker) -> None:
        (member,) = await prepared(broker, "m1")
        fields = {"group_id": "g", "topics": [{"name": "orders", "partitions": [{"partition_index": 0}]}]}
        assert error_of(await member.client.request(ApiKey.OFFSET_DELETE, 0, fields)) == "GROUP_ID_NOT_FOUND"

    on_share_broker(run)


def test_activity_shows_a_members_connection_and_locks() -> None:
    async def run(broker: LoneBroker) -> None:
        (member,) = await prepared(broker, "m1")
        write(broker, 3)
        await member.acquire()
        await member.acknowledge(1, 1, ACCEPT)
        activity = describe_activity(broker.context, [member.client.connection.trace])
        assert [(each.group, each.member) for each in activity.connections] == [("g", "m1")]
        deliveries = [(each.first, each.end, each.state) for each in activity.shares[0].deliveries]
        assert deliveries == [(0, 1, "acquired"), (1, 2, "acknowledged"), (2, 3, "acquired")]

    on_share_broker(run)
