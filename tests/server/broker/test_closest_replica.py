"""Fetch from the closest replica (KIP-392): the leader's redirect, and reads from a follower."""

from __future__ import annotations

from typing import Any
from uuid import UUID

import pytest
from lone_broker import LoneBroker, batch, on_broker, registration, three_replicas
from msgspec.structs import replace
from test_fetch import FETCH, append, error_of, fetch, part_of, values

from fencepost.base.ids import NodeId
from fencepost.server.replication.follower_progress import LastFetchTime
from fencepost.server.replication.outcomes import FollowerFetch

RACKS = {1: "east", 2: "west", 3: "west"}
RACK_AWARE = {"replica.selector.class": "org.apache.kafka.common.replica.RackAwareReplicaSelector"}


def with_racks(broker: LoneBroker, *fenced: int) -> None:
    brokers = {NodeId(n): replace(registration(n), rack=rack, fenced=n in fenced) for n, rack in RACKS.items()}
    broker.set_image(replace(broker.image, offset=broker.image.offset + 1, brokers=brokers))


def followers_fetch(broker: LoneBroker, *ends: tuple[int, int]) -> None:
    """Simulate follower fetches, given as (broker ID, fetch offset)."""
    partition = broker.partition("orders")
    for node, end in ends:
        fetched = FollowerFetch(NodeId(node), 7, partition.leader_epoch, end, 0 if end else -1)
        partition.follower_fetched(fetched, LastFetchTime(), broker.runtime.clock.monotonic_ms())


async def preferred(broker: LoneBroker, rack: str, offset: int = 0, version: int = 12) -> Any:
    response = await broker.client().request(
        FETCH, version, fetch(("orders", offset), rack_id=rack, max_wait_ms=60_000)
    )
    return part_of(response)


@pytest.mark.parametrize("version", [11, 12])
def test_leader_prefers_most_caught_up_follower_in_consumer_rack(version: int) -> None:
    async def run(broker: LoneBroker) -> None:
        with_racks(broker)
        broker.add_topic("orders", three_replicas(UUID(int=9)))
        append(broker, "orders", b"a")
        append(broker, "orders", b"b")
        followers_fetch(broker, (2, 1), (3, 2), (2, 1))
        part = await preferred(broker, "west", version=version)
        assert (part.preferred_read_replica, values(part), part.high_watermark) == (3, [], 1)
        assert values(await preferred(broker, "east", version=version)) == [b"a"], "the leader is in this rack"
        assert values(await preferred(broker, "north", version=version)) == [b"a"], "no replica is in this rack"

    on_broker(run, RACK_AWARE)


def test_fenced_lagging_or_out_of_sync_follower_is_not_preferred() -> None:
    async def run(broker: LoneBroker) -> None:
        with_racks(broker, 3)
        broker.add_topic("orders", three_replicas(UUID(int=9)))
        for value in (b"a", b"b", b"c"):
            append(broker, "orders", value)
        followers_fetch(broker, (2, 2), (3, 3))
        assert (await preferred(broker, "west")).preferred_read_replica == 2, "broker 3 is fenced"
        with_racks(broker)
        assert (await preferred(broker, "west", offset=2)).preferred_read_replica == 3
        broker.change_partition("orders", 0, isr=(NodeId(1), NodeId(2)))
        assert (await preferred(broker, "west", offset=1)).preferred_read_replica == 2, "broker 3 is out of sync"

    on_broker(run, RACK_AWARE)


def test_without_replica_selector_consumers_read_from_leader() -> None:
    async def run(broker: LoneBroker) -> None:
        with_racks(broker)
        broker.add_topic("orders", three_replicas(UUID(int=9)))
        append(broker, "orders", b"a")
        followers_fetch(broker, (2, 1), (3, 1))
        part = await preferred(broker, "west")
        assert (part.preferred_read_replica, values(part)) == (-1, [b"a"])

    on_broker(run)


def test_follower_serves_consumers_below_its_high_watermark() -> None:
    async def run(broker: LoneBroker) -> None:
        with_racks(broker)
        broker.add_topic("orders", three_replicas(UUID(int=9), leader=2, leader_epoch=3))
        follower = broker.partition("orders")
        copied = bytearray(batch(b"a", leader_epoch=3) + batch(b"b", leader_epoch=3, base_offset=1))
        follower.append_fetched(copied, 1, 0, broker.runtime.clock.wall_ms())

        async def part(offset: int, rack: str = "east", **more: Any) -> Any:
            request_fields = fetch(("orders", offset, more), rack_id=rack, max_wait_ms=100)
            return part_of(await broker.client().request(FETCH, 12, request_fields))

        assert values(await part(0)) == [b"a"]
        assert (values(await part(1)), error_of(await part(1))) == ([], "NONE"), "not known to be committed"
        assert error_of(await part(3)) == "OFFSET_OUT_OF_RANGE"
        assert error_of(await part(0, current_leader_epoch=2)) == "FENCED_LEADER_EPOCH"
        assert error_of(await part(0, current_leader_epoch=4)) == "UNKNOWN_LEADER_EPOCH"
        assert values(await part(0, rack="")) == [b"a"], "follower reads need no rack ID"
        too_old = await broker.client().request(FETCH, 10, fetch(("orders", 0)))
        assert error_of(part_of(too_old)) == "NOT_LEADER_OR_FOLLOWER"
        verifying = {**fetch(("orders", 0)), "replica_id": -2}  # as kafka-replica-verification does
        assert values(part_of(await broker.client().request(FETCH, 12, verifying))) == [b"a"]
        request_fields = fetch(("orders", 1), rack_id="east", max_wait_ms=5000)
        broker.loop.call_later(0.1, follower.append_fetched, b"", 2, 0, broker.runtime.clock.wall_ms())
        delayed = part_of(await broker.client().request(FETCH, 12, request_fields))
        assert values(delayed) == [b"b"], "a delayed fetch completes when the high watermark advances"

    on_broker(run, RACK_AWARE)
