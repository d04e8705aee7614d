"""Acknowledgements, the maximal ISR, and ISR shrinks and expansions."""

from __future__ import annotations

import pytest
from replica_cluster import LAG_MS, ReplicaCluster

from fencepost.base.config.configs import Configs
from fencepost.base.errors import ErrorCode
from fencepost.base.ids import NodeId
from fencepost.base.trace.events import HighWatermarkAdvanced, IsrChangeAnswered, IsrChangeRequested
from fencepost.server.replication import IsrResponse, PartitionRole
from fencepost.server.replication import leadership as leadership_module
from fencepost.server.replication.leadership import LeaderState
from fencepost.server.replication.truncation import truncate_by_divergence
from fencepost.server.storage import EpochEndOffset


def wait(cluster: ReplicaCluster, node: int, required_offset: int) -> list[ErrorCode]:
    results: list[ErrorCode] = []
    cluster[node].when_committed(required_offset, results.append)
    return results


def replicate(cluster: ReplicaCluster, *followers: int, leader: int = 1) -> None:
    """Fetch until the followers have replicated and acknowledged all records."""
    for _ in range(2):
        for follower in followers:
            cluster.catch_up(follower, leader, rounds=3)


@pytest.mark.parametrize(
    ("acks", "isr", "expected"),
    [
        (0, (1,), ErrorCode.NONE),
        (1, (1,), ErrorCode.NONE),
        (-1, (1,), ErrorCode.NOT_ENOUGH_REPLICAS),
        (-1, (1, 2), ErrorCode.NONE),
        (-1, (1, 2, 3), ErrorCode.NONE),
    ],
)
def test_only_acks_all_checks_min_isr_before_append(acks: int, isr: tuple[int, ...], expected: ErrorCode) -> None:
    cluster = ReplicaCluster(3, min_insync_replicas="2")
    cluster.elect(1, isr=isr)
    cluster.publish(1)
    assert cluster.produce(1, "a", acks=acks).error is expected
    assert cluster.values(1) == (["a"] if expected is ErrorCode.NONE else [])


def test_changed_min_isr_applies_to_a_running_leader() -> None:
    cluster = ReplicaCluster(3, min_insync_replicas="2")
    cluster.elect(1, isr=(1,))
    cluster.publish(1)
    assert cluster.produce(1, "a", acks=-1).error is ErrorCode.NOT_ENOUGH_REPLICAS
    cluster[1].reconfigure(Configs.of({"min.insync.replicas": "1"}))
    assert (cluster.produce(1, "b", acks=-1).error, cluster[1].high_watermark) == (ErrorCode.NONE, 1)
    cluster[1].reconfigure(Configs.of({"min.insync.replicas": "2"}))
    assert cluster.produce(1, "c", acks=-1).error is ErrorCode.NOT_ENOUGH_REPLICAS
    assert (cluster.produce(1, "d", acks=1).error, cluster[1].high_watermark) == (ErrorCode.NONE, 1)


def test_acks_all_completes_when_whole_isr_has_fetched_past_the_batch() -> None:
    cluster = ReplicaCluster(3)
    two, three = cluster.stream(2, 1), cluster.stream(3, 1)
    two.fetch(), three.fetch()
    outcome = cluster.produce(1, "a", "b", acks=-1)
    assert (outcome.base_offset, outcome.required_offset) == (0, 2)
    results = wait(cluster, 1, outcome.required_offset)
    two.fetch(), three.fetch()  # both responses carry the records
    two.send_request()
    assert (results, cluster[1].high_watermark) == ([], 0)
    three.send_request()
    assert (results, cluster[1].high_watermark) == ([ErrorCode.NONE], 2)


def test_waiters_complete_in_offset_order_unless_cancelled() -> None:
    cluster = ReplicaCluster(2)
    served: list[int] = []
    cluster.produce(1, "a", "b", "c")
    partition = cluster[1]
    for offset in (3, 1, 2):
        partition.when_committed(offset, lambda _, offset=offset: served.append(offset))
    partition.when_committed(2, lambda _: served.append(99)).cancel()
    replicate(cluster, 2)
    assert served == [1, 2, 3]


def test_leadership_loss_fails_waiters_with_not_leader_or_follower() -> None:
    cluster = ReplicaCluster(2)
    results = wait(cluster, 1, cluster.produce(1, "a", acks=-1).required_offset)
    cluster.elect(2)
    cluster.publish(1)
    assert results == [ErrorCode.NOT_LEADER_OR_FOLLOWER]
    assert wait(cluster, 1, 1) == [ErrorCode.NOT_LEADER_OR_FOLLOWER]
    assert cluster.produce(1, "b").error is ErrorCode.NOT_LEADER_OR_FOLLOWER


def test_isr_below_min_isr_stops_high_watermark_and_keeps_waiters_until_it_recovers() -> None:
    """KIP-966: nothing is committed below the minimum ISR, so eligible leader replicas have all committed records."""
    cluster = ReplicaCluster(2, min_insync_replicas="2")
    outcome = cluster.produce(1, "a", acks=-1)
    results = wait(cluster, 1, outcome.required_offset)
    cluster.now_ms = LAG_MS + 1
    cluster.replicas[NodeId(1)].check_isr(cluster.now_ms)
    assert results == []  # the shrink is proposed but not confirmed
    cluster.respond_to_proposal(1)
    assert cluster[1].isr == (1,)
    assert (results, cluster[1].high_watermark) == ([], 0)
    stream = cluster.stream(2, 1)
    stream.fetch(), stream.fetch()
    cluster.respond_to_proposal(1)
    assert results == [ErrorCode.NONE]


def test_lagging_follower_is_removed_after_lag_time_and_high_watermark_advances() -> None:
    cluster = ReplicaCluster(3)
    results = wait(cluster, 1, cluster.produce(1, "a", acks=-1).required_offset)
    two = cluster.stream(2, 1)
    cluster.now_ms = LAG_MS
    two.fetch(), two.fetch()
    cluster.replicas[NodeId(1)].check_isr(cluster.now_ms)
    assert cluster[1].pending_isr_change is None  # a lag of exactly the limit is allowed
    cluster.now_ms += 1
    cluster.replicas[NodeId(1)].check_isr(cluster.now_ms)
    proposal = cluster[1].pending_isr_change
    assert proposal is not None
    assert proposal.isr == (1, 2)
    assert results == []
    cluster.respond_to_proposal(1)
    assert results == [ErrorCode.NONE]
    assert cluster.events(1, IsrChangeRequested) == [IsrChangeRequested("orders", 0, (1, 2), 0, 0)]
    assert cluster.events(1, IsrChangeAnswered) == [IsrChangeAnswered("orders", 0, "NONE", 1)]


def test_follower_of_idle_partition_stays_in_isr() -> None:
    """An incremental fetch omits idle partitions, but still counts as a fetch for them."""
    cluster = ReplicaCluster(2)
    stream = cluster.stream(2, 1)
    cluster.produce(1, "a")
    stream.fetch(), stream.fetch()
    for _ in range(20):
        cluster.now_ms += LAG_MS // 2
        assert not stream.send_request().partitions or cluster.now_ms == LAG_MS // 2
        stream.send_response()
    cluster.produce(1, "b")
    cluster.now_ms += 10
    cluster.replicas[NodeId(1)].check_isr(cluster.now_ms)
    assert cluster[1].pending_isr_change is None


def test_follower_joins_isr_at_high_watermark_and_epoch_start_offset() -> None:
    cluster = ReplicaCluster(3)
    cluster.elect(1, isr=[1, 2])
    cluster.publish(1, 2, 3)
    cluster.produce(1, "a")
    replicate(cluster, 2)
    assert cluster[1].pending_isr_change is None
    three = cluster.stream(3, 1)
    three.send_request()
    assert cluster[1].pending_isr_change is None  # it lacks a committed record
    three.send_response()
    three.send_request()
    proposal = cluster[1].pending_isr_change
    assert proposal is not None
    assert (proposal.isr, proposal.broker_epochs) == ((1, 2, 3), (-1, 2, 3))
    cluster.respond_to_proposal(1)
    assert cluster[1].isr == (1, 2, 3)


def test_two_caught_up_followers_join_isr_one_at_a_time() -> None:
    """Only one change can be pending. The second follower must still be added, although its next fetch is empty."""
    cluster = ReplicaCluster(3)
    cluster.elect(1, isr=[1])
    cluster.publish(1, 2, 3)
    two, three = cluster.stream(2, 1), cluster.stream(3, 1)
    two.fetch(), three.fetch()
    cluster.respond_to_proposal(1)
    three.fetch()
    cluster.respond_to_proposal(1)
    assert cluster[1].isr == (1, 2, 3)


def test_fenced_broker_joins_isr_only_after_unfencing() -> None:
    """KIP-903: the fetch must carry the epoch of the broker's current, unfenced registration."""
    cluster = ReplicaCluster(2)
    cluster.elect(1, isr=[1])
    cluster.change_broker(2, fenced=True)
    cluster.publish(1, 2)
    stream = cluster.stream(2, 1)
    stream.fetch()
    assert cluster[1].pending_isr_change is None
    cluster.change_broker(2, fenced=False)
    cluster.publish(1)
    assert cluster[1].pending_isr_change is None, "it may no longer be able to reach the leader"
    stream.fetch()
    assert cluster[1].pending_isr_change is not None


def test_fetch_with_old_broker_epoch_gets_stale_broker_epoch() -> None:
    cluster = ReplicaCluster(2)
    stream = cluster.stream(2, 1)
    request = stream.send_request()
    cluster.change_broker(2, broker_epoch=50)
    cluster.publish(1)
    stream.session.accept(request, cluster.now_ms)
    assert stream.session.is_urgent
    assert stream.session.respond().error_code == ErrorCode.STALE_BROKER_EPOCH


def run_lost_expansion_response(cluster: ReplicaCluster) -> list[str]:
    """The response to adding broker 2 is lost. The controller may elect it, so the high watermark must wait for it."""
    cluster.elect(1, isr=[1, 3])
    cluster.publish(1, 2, 3)
    two, three = cluster.stream(2, 1), cluster.stream(3, 1)
    two.fetch(), three.fetch()
    cluster.commit_proposal(1)  # the controller commits it, but broker 1 gets no response
    outcome = cluster.produce(1, "x", acks=-1)
    results = wait(cluster, 1, outcome.required_offset)
    for _ in range(3):
        three.fetch()  # broker 2 stops fetching
    lost: list[str] = []
    if results == [ErrorCode.NONE]:
        cluster.elect(2)
        cluster.publish(2)
        lost = [value for value in ["x"] if value not in cluster.values(2)]
    return lost


def test_high_watermark_waits_for_maximal_isr() -> None:
    """KIP-497 and KIP-966: pending additions count, because they may be elected."""
    cluster = ReplicaCluster(3)
    assert run_lost_expansion_response(cluster) == []
    assert cluster[1].high_watermark == 0


def test_without_the_maximal_isr_an_acknowledged_record_is_lost(monkeypatch: pytest.MonkeyPatch) -> None:
    """Shows that the scenario above can detect the bug of using only the committed ISR."""
    monkeypatch.setattr(leadership_module, "maximal_isr", lambda committed, proposed: tuple(committed))
    monkeypatch.setattr(LeaderState, "_is_about_to_join", lambda *_: False)
    assert run_lost_expansion_response(ReplicaCluster(3)) == ["x"]


def test_isr_change_stays_pending_after_invalid_update_version_until_new_metadata() -> None:
    cluster = ReplicaCluster(2)
    cluster.elect(1, isr=[1])
    cluster.publish(1, 2)
    cluster.stream(2, 1).fetch()
    assert cluster.respond_to_proposal(1, IsrResponse(ErrorCode.INVALID_UPDATE_VERSION))
    assert cluster[1].pending_isr_change is not None
    assert cluster[1].leadership is not None
    assert cluster[1].leadership.maximal_isr == (1, 2)
    cluster.commit_proposal(1)
    cluster.publish(1)
    assert cluster[1].pending_isr_change is None
    assert cluster[1].isr == (1, 2)


@pytest.mark.parametrize(
    ("error", "is_settled", "is_pending"),
    [
        (ErrorCode.INELIGIBLE_REPLICA, True, False),
        (ErrorCode.OPERATION_NOT_ATTEMPTED, True, False),
        (ErrorCode.FENCED_LEADER_EPOCH, True, True),
        (ErrorCode.INVALID_UPDATE_VERSION, True, True),
        (ErrorCode.UNKNOWN_SERVER_ERROR, False, True),
    ],
)
def test_alter_partition_error_drops_keeps_or_retries_the_proposal(
    error: ErrorCode, is_settled: bool, is_pending: bool
) -> None:
    cluster = ReplicaCluster(2)
    cluster.elect(1, isr=[1])
    cluster.publish(1, 2)
    cluster.stream(2, 1).fetch()
    assert cluster.respond_to_proposal(1, IsrResponse(error)) is is_settled
    assert (cluster[1].pending_isr_change is not None) is is_pending


def test_alter_partition_response_is_ignored_after_newer_metadata() -> None:
    cluster = ReplicaCluster(2)
    cluster.elect(1, isr=[1])
    cluster.publish(1, 2)
    cluster.stream(2, 1).fetch()
    proposal = cluster[1].pending_isr_change
    assert proposal is not None
    response = cluster.commit_proposal(1)
    cluster.elect(1, isr=[1])
    cluster.publish(1)
    assert cluster[1].on_alter_partition_response(proposal, response, cluster.now_ms)
    assert cluster[1].isr == (1,)


def test_high_watermark_increases_monotonically_on_all_replicas() -> None:
    cluster = ReplicaCluster(3)
    for number in range(5):
        cluster.produce(1, f"v{number}")
        replicate(cluster, 2, 3)
    for node in (1, 2, 3):
        marks = [event.high_watermark for event in cluster.events(node, HighWatermarkAdvanced)]
        assert marks == sorted(set(marks))
        assert cluster[node].high_watermark == 5


def test_new_leader_returns_offset_not_available_until_high_watermark_catches_up() -> None:
    """KIP-207: the previous leader's high watermark may have been higher than the new leader's."""
    cluster = ReplicaCluster(2)
    stream = cluster.stream(2, 1)
    cluster.produce(1, "a")
    stream.fetch(), stream.send_request()
    assert (cluster[1].high_watermark, cluster[2].high_watermark) == (1, 0)
    cluster.elect(2)
    cluster.publish(1, 2)
    assert cluster[2].high_watermark == 0
    assert cluster[2].reads.latest().error is ErrorCode.OFFSET_NOT_AVAILABLE
    replicate(cluster, 1, leader=2)
    assert cluster[2].reads.latest().offset == 1


def test_disk_failure_takes_partition_offline_with_kafka_storage_error() -> None:
    cluster = ReplicaCluster(2)
    results = wait(cluster, 1, cluster.produce(1, "a", acks=-1).required_offset)
    cluster.disks[NodeId(1)].is_broken = True
    assert cluster.produce(1, "b").error is ErrorCode.KAFKA_STORAGE_ERROR
    assert cluster[1].role is PartitionRole.OFFLINE
    assert results == [ErrorCode.KAFKA_STORAGE_ERROR]
    assert cluster.produce(1, "c").error is ErrorCode.KAFKA_STORAGE_ERROR
    assert cluster[1].reads.read(offset=0, max_bytes=100).error is ErrorCode.KAFKA_STORAGE_ERROR
    cluster.elect(1)
    cluster.publish(1)  # new metadata does not bring it back online
    assert cluster[1].role is PartitionRole.OFFLINE


def test_follower_disk_failure_does_not_affect_leader() -> None:
    cluster = ReplicaCluster(2)
    stream = cluster.stream(2, 1)
    cluster.produce(1, "a")
    cluster.disks[NodeId(2)].is_broken = True
    stream.fetch()
    assert cluster[2].role is PartitionRole.OFFLINE
    assert cluster[1].role is PartitionRole.LEADER


def flush(cluster: ReplicaCluster, node: int) -> None:
    """Run one complete flush of a broker's log."""
    log = cluster[node].log
    log.finish_flush(log.begin_flush(), cluster.wall_ms)
    cluster[node].flushed(cluster.now_ms)


def test_unflushed_records_of_killed_leader_commit_only_after_flush() -> None:
    cluster = ReplicaCluster(1, log_flush_interval_messages="1")
    cluster.produce(1, "a")
    assert cluster[1].high_watermark == 0
    cluster.kill(1)
    cluster.publish(1)
    assert (cluster[1].log_end_offset, cluster[1].high_watermark) == (1, 0)
    flush(cluster, 1)
    assert cluster[1].high_watermark == 1


@pytest.mark.parametrize("killed", [False, True])
def test_follower_does_not_acknowledge_unflushed_records(killed: bool) -> None:
    cluster = ReplicaCluster(2, log_flush_interval_messages="1")
    stream = cluster.stream(2, 1)
    stream.fetch()
    cluster.produce(1, "a")
    flush(cluster, 1)
    stream.fetch()
    if killed:
        cluster.kill(2)
        cluster.publish(2)
        stream = cluster.stream(2, 1)
    assert [row.fetch_offset for row in stream.send_request().partitions] == []
    assert (cluster[2].log_end_offset, cluster[1].high_watermark) == (1, 0)
    assert stream.fetcher.unsynced() == [cluster[2]]
    flush(cluster, 2)
    assert stream.fetcher.unsynced() == []
    assert [row.fetch_offset for row in stream.send_request().partitions] == [1]
    assert cluster[1].high_watermark == 1


def test_truncating_unflushed_records_clears_flush_needed() -> None:
    cluster = ReplicaCluster(2, log_flush_interval_messages="1")
    cluster.stream(2, 1).fetch()
    cluster.produce(1, "a")
    flush(cluster, 1)
    cluster.stream(2, 1).fetch()
    assert cluster[2].flush_needed()
    truncate_by_divergence(cluster[2], EpochEndOffset(0, 0))
    assert cluster[2].log_end_offset == 0 and not cluster[2].flush_needed()
