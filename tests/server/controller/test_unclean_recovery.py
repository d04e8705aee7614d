"""With the safeguards and an empty ISR and ELR, the most complete log wins, or else the last leader."""

from __future__ import annotations

import pytest
from cluster_images import (
    ELR_ON,
    SAFEGUARDED,
    SAFEGUARDED_WITHOUT_ELR,
    SESSION_MS,
    SmallCluster,
    broken_invariants,
)

from fencepost.base.ids import NO_NODE, NodeId
from fencepost.rpc import controller_pb2 as rpc
from fencepost.server.controller import fence_broker, remove_corrupt_replicas
from fencepost.server.metadata import RECOVERING

DAMAGED = (rpc.LostLog(topic="orders", was_synced=True),)


def all_killed(*order: int, min_isr: int = 1) -> SmallCluster:
    """Return a cluster whose brokers all crashed, were fenced in `order`, and registered again. The last one led."""
    cluster = SmallCluster(SAFEGUARDED)
    cluster.add_brokers(1, 2, 3)
    cluster.create("orders", (1, 2, 3), min_insync_replicas=str(min_isr))
    for broker_id in order:
        cluster.apply(fence_broker(cluster.image, cluster.configs, NodeId(broker_id)))
    cluster.now_ms += SESSION_MS
    for broker_id in order:
        cluster.register(broker_id)
    state = cluster.partition()
    assert (state.isr, state.eligible_leader_replicas, state.last_known_elr) == ((), (), (order[-1],))
    return cluster


def checked_leader(cluster: SmallCluster) -> int:
    assert broken_invariants(cluster.image, cluster.configs) == []
    return cluster.partition().leader


@pytest.mark.parametrize("min_isr", [1, 2])
def test_most_complete_log_wins_over_last_leader(min_isr: int) -> None:
    cluster = all_killed(1, 2, 3, min_isr=min_isr)
    cluster.report_log(3, end_offset=60)
    cluster.report_log(1, end_offset=100)
    assert checked_leader(cluster) == NO_NODE, "broker 2 may have a longer log"
    cluster.report_log(2, end_offset=90)
    state = cluster.partition()
    assert (checked_leader(cluster), state.isr, state.leader_recovery_state, state.last_known_elr) == (
        1,
        (1,),
        RECOVERING,
        (),
    )


def test_higher_epoch_wins_over_longer_log() -> None:
    cluster = all_killed(1, 2, 3)
    cluster.report_log(1, end_offset=100, last_epoch=4)
    cluster.report_log(2, end_offset=90, last_epoch=5)
    cluster.report_log(3, end_offset=80, last_epoch=5)
    assert checked_leader(cluster) == 2


def test_last_leader_wins_tie() -> None:
    cluster = all_killed(1, 3, 2)
    for broker_id in (1, 2, 3):
        cluster.report_log(broker_id, end_offset=100)
    assert checked_leader(cluster) == 2


@pytest.mark.parametrize(("epoch_2_start", "end_offset", "leader"), [(40, 41, 3), (49, 60, 3), (50, 60, 1)])
def test_higher_epoch_wins_only_if_it_continues_last_leaders_log(
    epoch_2_start: int, end_offset: int, leader: int
) -> None:
    cluster = all_killed(1, 2, 3)
    cluster.report_log(1, end_offset, last_epoch=2, starts={1: 0, 2: epoch_2_start})
    for broker_id in (2, 3):
        cluster.report_log(broker_id, end_offset=50, last_epoch=1, starts={1: 0})
    assert checked_leader(cluster) == leader


@pytest.mark.parametrize("restart", ["none", "registration", "heartbeat", "failover", "pause"])
def test_last_leader_is_elected_two_sessions_after_its_report_or_the_last_contact(restart: str) -> None:
    cluster = all_killed(1, 2, 3)
    cluster.now_ms += 10 * SESSION_MS
    cluster.report_log(3, end_offset=60)
    if restart != "none":
        cluster.now_ms += SESSION_MS if restart == "pause" else SESSION_MS // 2
    if restart == "registration":
        cluster.register(1)
    elif restart == "heartbeat":
        cluster.heartbeat(1)
    elif restart == "failover":
        cluster.logs.restart()
    for elapsed_ms, leader in ((0, NO_NODE), (SESSION_MS - 1, NO_NODE), (SESSION_MS - 1, NO_NODE), (2, 3)):
        cluster.now_ms += elapsed_ms
        cluster.report_log(3, end_offset=60)
        assert checked_leader(cluster) == leader


def test_recovery_waits_indefinitely_for_last_leader() -> None:
    cluster = all_killed(1, 2, 3)
    for _ in range(10):
        cluster.now_ms += SESSION_MS // 2
        cluster.report_log(1, end_offset=60)
        cluster.report_log(2, end_offset=60)
    assert checked_leader(cluster) == NO_NODE


def test_partition_stays_offline_when_no_log_covers_lost_flushed_records() -> None:
    cluster = all_killed(1, 2, 3)
    cluster.report_log(1, end_offset=100)
    cluster.report_log(2, end_offset=100)
    cluster.report_log(3, end_offset=60, promised_offset=101)
    assert checked_leader(cluster) == NO_NODE
    cluster.report_log(3, end_offset=60, promised_offset=100)
    cluster.report_log(1, end_offset=100)
    assert checked_leader(cluster) == 1


def test_report_from_earlier_epoch_or_incarnation_is_ignored() -> None:
    cluster = all_killed(1, 2, 3)
    cluster.report_log(1, end_offset=100)
    cluster.report_log(2, end_offset=100)
    cluster.apply(fence_broker(cluster.image, cluster.configs, NodeId(1)))
    cluster.now_ms += SESSION_MS
    cluster.register(1)
    cluster.heartbeat(2)
    cluster.report_log(3, end_offset=90)
    assert checked_leader(cluster) == NO_NODE, "the new incarnation of broker 1 has not reported"
    cluster.report_log(1, end_offset=70)
    cluster.report_log(2, end_offset=100)
    assert checked_leader(cluster) == 2


@pytest.mark.parametrize("min_isr", ["1", "2"])
def test_corrupt_log_is_removed_from_isr_and_elr_after_clean_shutdown(min_isr: str) -> None:
    for lost in ((), DAMAGED):
        cluster = SmallCluster(SAFEGUARDED)
        cluster.add_brokers(1, 2)
        cluster.create("orders", (1, 2), min_insync_replicas=min_isr)
        for broker_id in (2, 1):
            cluster.apply(fence_broker(cluster.image, cluster.configs, NodeId(broker_id)))
        cluster.now_ms += SESSION_MS
        cluster.register(1, cluster.image.brokers[1].broker_epoch, lost=lost)
        cluster.heartbeat(1)
        assert checked_leader(cluster) == (NO_NODE if lost else 1)


def test_without_elr_only_loss_of_flushed_records_removes_last_isr_member() -> None:
    for was_synced in (True, False):
        cluster = SmallCluster(SAFEGUARDED_WITHOUT_ELR)
        cluster.add_brokers(1, 2)
        cluster.create("orders", (1, 2))
        for broker_id in (2, 1):
            cluster.apply(fence_broker(cluster.image, cluster.configs, NodeId(broker_id)))
        cluster.now_ms += SESSION_MS
        cluster.register(1, lost=(rpc.LostLog(topic="orders", was_synced=was_synced),))
        cluster.heartbeat(1)
        state = cluster.partition()
        assert (state.leader, state.isr) == ((NO_NODE, ()) if was_synced else (1, (1,)))
        if was_synced:
            cluster.register(2)
            cluster.report_log(2, end_offset=100)
            cluster.report_log(1, end_offset=60, promised_offset=100)
            cluster.report_log(2, end_offset=100)
            assert cluster.partition().leader == 2


def test_lost_log_of_deleted_topic_does_not_affect_recreated_topic() -> None:
    cluster = SmallCluster(ELR_ON)
    cluster.add_brokers(1)
    cluster.create("orders", (1,))
    cluster.apply(fence_broker(cluster.image, cluster.configs, NodeId(1)))
    cluster.now_ms += SESSION_MS
    lost = rpc.LostLog(topic="orders", topic_id=bytes(16), was_synced=True)
    cluster.register(1, cluster.image.brokers[1].broker_epoch, lost=(lost,))
    cluster.heartbeat(1)
    assert cluster.partition().leader == 1


@pytest.mark.parametrize("damaged", [1, 2])
def test_corrupt_replica_leaves_isr_with_new_leader_epoch(damaged: int) -> None:
    cluster = SmallCluster(SAFEGUARDED)
    cluster.add_brokers(1, 2, 3)
    cluster.create("orders", (1, 2, 3))
    before = cluster.partition()
    log = rpc.LostLog(topic="orders", topic_id=before.topic_id.bytes, was_synced=True)
    cluster.apply(remove_corrupt_replicas(cluster.image, cluster.configs, NodeId(damaged), [log]))
    state = cluster.partition()
    assert damaged not in state.isr and len(state.isr) == 2
    assert (checked_leader(cluster), state.leader_epoch) == (2 if damaged == 1 else 1, before.leader_epoch + 1)
    assert remove_corrupt_replicas(cluster.image, cluster.configs, NodeId(damaged), [log]) == ()


def test_corrupt_sole_isr_member_remains_leader() -> None:
    cluster = SmallCluster(SAFEGUARDED)
    cluster.add_brokers(1, 2)
    cluster.create("orders", (1, 2))
    cluster.apply(fence_broker(cluster.image, cluster.configs, NodeId(2)))
    log = rpc.LostLog(topic="orders", topic_id=cluster.partition().topic_id.bytes, was_synced=True)
    assert remove_corrupt_replicas(cluster.image, cluster.configs, NodeId(1), [log]) == ()
    assert checked_leader(cluster) == 1
