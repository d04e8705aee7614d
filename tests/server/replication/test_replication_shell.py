"""The replication tasks over a simulated network: delayed fetches, reconnects, elections and retries."""

from __future__ import annotations

import asyncio

from msgspec.structs import replace
from shell_cluster import LAG_MS, Broker, ShellCluster, simulate

from fencepost.base.errors import ErrorCode
from fencepost.base.ids import TopicPartition
from fencepost.base.trace.events import FollowerProgressed
from fencepost.protocol.records import build_batch
from fencepost.runtime.faulty_disk import DiskRule
from fencepost.server.metadata import MetadataImage, delta_between
from fencepost.server.node.metadata.checkpoint import MetadataCheckpoint
from fencepost.server.replication import PartitionRole


async def elapsed_ms(lab: ShellCluster, leader: int, value: str, topic: str = "orders") -> float:
    began_us = lab.simulation.now_us()
    assert await lab.produce(leader, value, topic) is ErrorCode.NONE
    return (lab.simulation.now_us() - began_us) / 1000


def test_acks_all_latency_does_not_depend_on_timers() -> None:
    async def test(lab: ShellCluster) -> None:
        await elapsed_ms(lab, 1, "warm-up")
        for number in range(20):
            assert await elapsed_ms(lab, 1, f"v{number}") < 20
        await asyncio.sleep(0.4)
        assert [broker.partition().high_watermark for broker in lab.brokers.values()] == [21, 20, 20]
        await asyncio.sleep(0.2)  # the followers' fetches have waited for replica.fetch.wait.max.ms
        assert [broker.partition().high_watermark for broker in lab.brokers.values()] == [21, 21, 21]

    simulate(test)


def round_trips(lab: ShellCluster, follower: int) -> int:
    """Count the distinct times at which a follower of broker 1 acknowledged records."""
    times = {
        traced.time_us
        for traced in lab.simulation.trace.events
        if isinstance(traced.event, FollowerProgressed) and traced.event.follower == follower
    }
    return len(times)


def test_pipelined_small_batches_share_fetch_responses() -> None:
    """A round trip costs the same for one batch as for fifty."""

    async def test(lab: ShellCluster) -> None:
        await lab.produce(1, "warm-up")
        before = round_trips(lab, 2)
        results = []
        for number in range(200):  # one batch every half millisecond, without waiting for acknowledgements
            results.append(asyncio.ensure_future(lab.produce(1, f"v{number}")))
            await asyncio.sleep(0.0005)
        assert set(await asyncio.gather(*results)) == {ErrorCode.NONE}
        assert round_trips(lab, 2) - before <= 12

    simulate(test, fencepost_safeguards_enable="true")


def test_fetch_response_is_sent_when_appends_stop() -> None:
    """Otherwise producers at their in-flight limit would wait for a response that is waiting for more appends."""

    async def test(lab: ShellCluster) -> None:
        await lab.produce(1, "warm-up")
        began_us = lab.simulation.now_us()
        for _ in range(20):
            first = asyncio.ensure_future(lab.produce(1, "first"))
            await asyncio.sleep(0.0003)  # the first batch is in flight to the followers
            await asyncio.gather(first, lab.produce(1, "second"))
        assert (lab.simulation.now_us() - began_us) / 20 < 10_000

    simulate(test)


def test_partition_created_during_delayed_fetch_is_replicated_immediately() -> None:
    """Without the safeguards, the first acks=all of a topic waits for replica.fetch.wait.max.ms."""

    async def test(lab: ShellCluster) -> None:
        await asyncio.sleep(2)
        lab.create("late")
        await asyncio.sleep(0)
        await asyncio.sleep(0)
        assert await elapsed_ms(lab, 1, "v", "late") < 100

    simulate(test, fencepost_safeguards_enable="true", replica_fetch_wait_max_ms="30000")


def test_killed_follower_leaves_isr_and_rejoins_after_restart() -> None:
    async def test(lab: ShellCluster) -> None:
        await lab.produce(1, "a")
        lab.simulation.machine("b3").kill()
        took_ms = await elapsed_ms(lab, 1, "b")
        assert LAG_MS <= took_ms <= 2 * LAG_MS
        assert lab.isr == (1, 2)
        await lab.restart(3)
        await asyncio.sleep(1)
        assert lab.isr == (1, 2, 3)
        assert [member.broker_epoch for member in lab.requests[-1].partitions[0].new_isr] == [1, 2, 3]
        assert lab.brokers[3].partition().high_watermark == 2

    simulate(test)


def test_alter_partition_is_retried_after_not_controller() -> None:
    async def test(lab: ShellCluster) -> None:
        lab.failures = 3
        lab.simulation.machine("b3").kill()
        assert await lab.produce(1, "b") is ErrorCode.NONE
        assert len(lab.requests) == 4

    simulate(test)


def test_followers_and_old_leader_fetch_from_new_leader() -> None:
    async def test(lab: ShellCluster) -> None:
        await lab.produce(1, "a")
        lab.elect(2, (1, 2, 3))
        await asyncio.sleep(0.1)
        assert [broker.partition().role for broker in lab.brokers.values()] == [
            PartitionRole.FOLLOWER,
            PartitionRole.LEADER,
            PartitionRole.FOLLOWER,
        ]
        assert await elapsed_ms(lab, 2, "b") < 100

    simulate(test)


def test_follower_times_out_on_paused_leader_and_reconnects() -> None:
    """The connection stays open, so only the follower's request timeout detects the pause."""

    async def test(lab: ShellCluster) -> None:
        await lab.produce(1, "a")
        process = lab.brokers[1].process
        process.pause()
        await asyncio.sleep(5)
        process.resume()
        await asyncio.sleep(2)
        assert await elapsed_ms(lab, 1, "b") < 100

    simulate(test)


def test_flushed_topic_keeps_acknowledged_records_after_full_power_loss() -> None:
    async def test(lab: ShellCluster) -> None:
        await lab.produce(1, "a")
        for name in ("b1", "b2", "b3"):
            lab.simulation.machine(name).power_off()
        for number in (1, 2, 3):
            await lab.restart(number)
        await asyncio.sleep(0.2)
        assert [broker.partition().log_end_offset for broker in lab.brokers.values()] == [1, 1, 1]

    for seed in range(5):
        simulate(test, seed, log_flush_interval_messages="1")


def test_records_are_not_replicated_or_committed_until_leader_flushes() -> None:
    """Otherwise a consumer could read a record that the only in-sync replica then loses in a power loss."""

    async def test(lab: ShellCluster) -> None:
        leader = lab.brokers[1]
        partition, clock = leader.partition(), leader.runtime.clock
        batch = build_batch([(None, b"v", ())], timestamp_ms=0)
        outcome = partition.append(memoryview(batch), -1, clock.monotonic_ms(), clock.wall_ms())
        await asyncio.sleep(0.01)
        assert outcome.error is ErrorCode.NONE
        assert [broker.partition().log_end_offset for broker in lab.brokers.values()] == [1, 0, 0]
        assert partition.high_watermark == 0
        await leader.shell.flush(partition)
        await asyncio.sleep(0.05)
        assert partition.high_watermark == 1

    simulate(test, log_flush_interval_messages="1")


def test_unflushed_topic_loses_acknowledged_records_after_full_power_loss() -> None:
    """Shows that the power loss test above can detect a missing flush."""
    kept: list[int] = []

    async def test(lab: ShellCluster) -> None:
        await lab.produce(1, "a")
        for name in ("b1", "b2", "b3"):
            lab.simulation.machine(name).power_off()
        for number in (1, 2, 3):
            await lab.restart(number)
        await asyncio.sleep(0.2)
        kept.append(max(broker.partition().log_end_offset for broker in lab.brokers.values()))

    for seed in range(5):
        simulate(test, seed)
    assert 0 in kept


def test_restarted_broker_ignores_metadata_older_than_its_registration() -> None:
    """The broker replays the metadata log entry by entry, but applies only images that include its registration."""

    async def test(lab: ShellCluster) -> None:
        await lab.produce(1, "a")
        led_by_one = lab.image
        lab.simulation.machine("b1").kill()
        lab.elect(2, (2, 3))
        reregistered = replace(lab.image.brokers[1], broker_epoch=77)
        lab.image = replace(lab.image, offset=lab.image.offset + 1, brokers={**lab.image.brokers, 1: reregistered})
        broker = lab.brokers[1] = Broker(lab, 1)
        await broker.started.wait()
        empty = MetadataImage.empty("c")
        roles = []
        for before, after in ((empty, led_by_one), (led_by_one, lab.image)):
            broker.process.spawn(broker.take(delta_between(before, after)))
            await asyncio.sleep(0.01)
            found = broker.replicas.get(TopicPartition("orders", 0))
            roles.append(None if found is None else found.role)
        assert roles == [None, PartitionRole.FOLLOWER]

    simulate(test)


def test_metadata_position_is_saved_when_one_delta_deletes_and_creates_a_topic() -> None:
    async def test(lab: ShellCluster) -> None:
        broker = lab.brokers[1]
        old_id = broker.partition().topic_id
        lab.image = replace(lab.image, topic_names={})
        lab.create()
        await asyncio.sleep(0.01)
        assert broker.partition().topic_id != old_id
        assert MetadataCheckpoint(broker.runtime.disk).end.offset == lab.image.offset

    simulate(test)


def test_broker_exits_when_disk_is_full() -> None:
    crashes: dict[str, str] = {}

    async def test(lab: ShellCluster) -> None:
        lab.simulation.on_crash = crashes.__setitem__
        await lab.produce(1, "a")
        lab.simulation.machine("b1").faults.replace([DiskRule("b1", "full")])
        await lab.produce(1, "b")
        await asyncio.sleep(1)

    simulate(test, 1)
    assert list(crashes) == ["b1"]
    assert "no space left" in crashes["b1"].lower()


def test_same_seed_gives_same_trace() -> None:
    async def test(lab: ShellCluster) -> None:
        for number in range(3):
            await lab.produce(1, f"v{number}")
        lab.simulation.machine("b2").kill()
        await lab.produce(1, "w")

    assert simulate(test, 3).trace_hash == simulate(test, 3).trace_hash
