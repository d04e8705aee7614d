"""Clients survive a leader change: no acknowledged record is lost, and idempotent producers write no duplicates.

A leader is killed with records in flight, another takes over, and the old one restarts and rejoins the ISR. All three
replicas must then be identical and match the acknowledgements.
"""

from __future__ import annotations

import threading
from collections.abc import Callable
from concurrent.futures import Future

import pytest
from client_adapters import BEGINNING, CLIENTS, Client, Confluent, Got
from confluent_kafka import Producer
from steady_writers import (
    AT_LEAST_ONCE_WRITERS,
    EXACTLY_ONCE_WRITERS,
    TIMEOUT_S,
    IdempotentConfluentWriter,
    SteadyWriter,
)
from three_brokers import ThreeBrokers, leader_high_watermark, replica_states

from fencepost.base.ids import TopicPartition
from fencepost.lab.targets.local.node_status import Observation

pytestmark = [pytest.mark.live, pytest.mark.thorough]

PROFILE = "fast"

SOME = 100
"""The number of records to commit before and after each change, so that it happens during writes."""


def write_some(cluster: ThreeBrokers, partition: TopicPartition) -> None:
    """Wait until `SOME` more records are committed."""
    wanted = max(cluster.high_watermark(partition), 0) + SOME
    cluster.until(f"{partition} has {wanted} records", lambda now: leader_high_watermark(now, partition) >= wanted)


def written(cluster: ThreeBrokers, partition: TopicPartition) -> list[bytes]:
    """Return all values in the partition, after checking that the replicas are identical."""
    batches = cluster.stored_batches(partition)
    return [value.encode() for batch in batches for value in batch.values]


def has_unreplicated_records(now: Observation, name: str, partition: TopicPartition) -> bool:
    state = replica_states(now, partition)[name]
    return state.role == "leader" and state.log_end_offset > state.high_watermark


def kill_the_leader_while_writing(cluster: ThreeBrokers, writer: SteadyWriter, partition: TopicPartition) -> None:
    with writer:
        write_some(cluster, partition)
        victim = cluster.leader(partition)
        cluster.slow_down_fetches_from(victim)
        cluster.until(
            "only the leader has the last records", lambda now: has_unreplicated_records(now, victim, partition)
        )
        cluster.kill(victim)
        cluster.new_leader(partition, victim)
        write_some(cluster, partition)
    cluster.heal()


@pytest.mark.extended_except("confluent-kafka")
@pytest.mark.parametrize("make_writer", AT_LEAST_ONCE_WRITERS)
def test_no_acknowledged_record_is_lost_when_the_leader_is_killed(
    cluster: ThreeBrokers, make_writer: Callable[[str, TopicPartition], SteadyWriter]
) -> None:
    partition = TopicPartition(cluster.new_topic(), 0)
    writer = make_writer(cluster.bootstrap, partition)
    kill_the_leader_while_writing(cluster, writer, partition)
    assert writer.failures == []
    assert len(writer.acknowledged) == len(writer.sent)
    found = written(cluster, partition)
    assert sorted(set(found), key=int) == writer.sent
    read = Confluent().read(cluster.bootstrap, partition, BEGINNING, len(found))
    assert [record.value for record in read] == found


@pytest.mark.parametrize("make_writer", EXACTLY_ONCE_WRITERS)
def test_idempotent_producer_writes_exactly_once_when_the_leader_is_killed(
    cluster: ThreeBrokers, make_writer: Callable[[str, TopicPartition], SteadyWriter]
) -> None:
    partition = TopicPartition(cluster.new_topic(), 0)
    writer = make_writer(cluster.bootstrap, partition)
    kill_the_leader_while_writing(cluster, writer, partition)
    assert writer.failures == []
    assert writer.acknowledged == writer.sent
    assert written(cluster, partition) == writer.sent


def partition_led_by(cluster: ThreeBrokers, active_controller: bool) -> tuple[TopicPartition, str]:
    """Return a new partition and its leader, which is the active controller or is not."""
    topic = cluster.new_topic(partitions=3)  # each broker leads one
    controller = cluster.until("a controller is active", lambda now: now.active_controller())
    partitions = [TopicPartition(topic, number) for number in range(3)]
    leaders = {partition: cluster.leader(partition) for partition in partitions}
    return next((where, name) for where, name in leaders.items() if (name == controller) is active_controller)


@pytest.mark.extended_except("pause-True")
@pytest.mark.parametrize(
    ("how", "active_controller"),
    [("kill", True), ("stop", False), ("stop", True), ("pause", True)],
)
def test_no_loss_or_duplicates_when_leader_is_killed_stopped_or_paused(
    cluster: ThreeBrokers, how: str, active_controller: bool
) -> None:
    partition, victim = partition_led_by(cluster, active_controller)
    go = {"kill": cluster.kill, "stop": cluster.stop, "pause": cluster.pause}[how]
    with IdempotentConfluentWriter(cluster.bootstrap, partition) as writer:
        write_some(cluster, partition)
        go(victim)
        cluster.new_leader(partition, victim)
        write_some(cluster, partition)
        cluster.heal()
        write_some(cluster, partition)
    assert writer.failures == []
    assert writer.acknowledged == writer.sent
    assert written(cluster, partition) == writer.sent


@pytest.mark.extended_except("False")
@pytest.mark.parametrize("active_controller", [False, True])
def test_isolated_leader_acknowledges_nothing_and_truncates_its_uncommitted_records(
    cluster: ThreeBrokers, active_controller: bool
) -> None:
    """The writer may find the new leader before the heal, depending on which broker it asks for metadata.

    It does not resend an acknowledged record, so any that the old leader acknowledged alone would be missing.
    """
    partition, victim = partition_led_by(cluster, active_controller)
    others = [b"other %d" % number for number in range(50)]
    with IdempotentConfluentWriter(cluster.bootstrap, partition) as writer:
        write_some(cluster, partition)
        cluster.isolate(victim)
        cluster.new_leader(partition, victim)
        # The old leader appends at offsets that the new epoch will use, and acknowledges none of them.
        cluster.until("the old leader runs ahead alone", lambda now: has_unreplicated_records(now, victim, partition))
        before = cluster.until("the old leader responds", lambda now: replica_states(now, partition).get(victim))
        # Stale metadata can send this producer to the old leader too, so it must refresh like the writer.
        second = Producer({"bootstrap.servers": cluster.bootstrap_without(victim), **writer.properties})
        for value in others:
            second.produce(partition.topic, value, partition=partition.partition)
        assert second.flush(TIMEOUT_S) == 0
        after = cluster.until("the old leader responds", lambda now: replica_states(now, partition).get(victim))
        assert after.high_watermark == before.high_watermark
        cluster.heal()
        write_some(cluster, partition)
    assert writer.failures == []
    assert writer.acknowledged == writer.sent
    found = written(cluster, partition)
    assert [value for value in found if not value.startswith(b"other")] == writer.sent
    assert [value for value in found if value.startswith(b"other")] == others


def test_idempotent_producer_survives_two_consecutive_leader_crashes(cluster: ThreeBrokers) -> None:
    partition = TopicPartition(cluster.new_topic(), 0)
    with IdempotentConfluentWriter(cluster.bootstrap, partition) as writer:
        for _ in range(2):
            write_some(cluster, partition)
            victim = cluster.leader(partition)
            cluster.kill(victim)
            cluster.new_leader(partition, victim)
            write_some(cluster, partition)
            cluster.heal()
    assert writer.failures == []
    assert writer.acknowledged == writer.sent
    assert written(cluster, partition) == writer.sent


def reading(client: Client, cluster: ThreeBrokers, partition: TopicPartition, count: int) -> Future[list[Got]]:
    """Consume with a client in a background thread."""
    outcome: Future[list[Got]] = Future()

    def main() -> None:
        try:
            outcome.set_result(client.read(cluster.bootstrap, partition, BEGINNING, count))
        except BaseException as failure:  # noqa: BLE001 - the future raises it
            outcome.set_exception(failure)

    threading.Thread(target=main, daemon=True).start()
    return outcome


def test_every_consumer_continues_when_the_leader_is_killed(cluster: ThreeBrokers) -> None:
    partition = TopicPartition(cluster.new_topic(), 0)
    count = 1500  # more than are written before the leader dies
    readers = {
        param.id: reading(param.values[0], cluster, partition, count)
        for param in CLIENTS
        if not any(mark.args[0] for mark in param.marks)
    }
    with IdempotentConfluentWriter(cluster.bootstrap, partition, limit=count - 1) as writer:
        write_some(cluster, partition)
        victim = cluster.leader(partition)
        cluster.kill(victim)
        assert len(writer.sent) < count, "the producer finished before the leader was killed"
        writer.limit = None
        cluster.new_leader(partition, victim)
        cluster.until("enough is written", lambda now: leader_high_watermark(now, partition) >= count)
        for name, reader in readers.items():
            got = reader.result(30)
            assert [record.value for record in got] == writer.sent[:count], name
            assert [record.offset for record in got] == list(range(count)), name
