"""Both ends of a fetch stream: incremental requests and responses, wakeups, and backoff after errors."""

from __future__ import annotations

import pytest
from replica_cluster import TOPIC, TOPIC_ID, ReplicaCluster, has_pending_data

from fencepost.base.errors import ErrorCode
from fencepost.base.ids import NodeId, TopicPartition
from fencepost.protocol.long_work import finish
from fencepost.rpc.replication_pb2 import FetchRequest, FetchResponse
from fencepost.server.metadata import MetadataImage, delta_between
from fencepost.server.replication.fetcher_state import FIRST_BACKOFF_MS
from fencepost.server.replication.high_watermark_checkpoint import (
    HIGH_WATERMARK_FILE,
    read_high_watermarks,
    write_high_watermarks,
)
from fencepost.server.replication.retention import delete_records, low_watermark
from fencepost.server.storage import read_checkpoint
from memory_disk import MemoryDisk


def test_request_includes_only_changed_partitions() -> None:
    cluster = ReplicaCluster(2)
    stream = cluster.stream(2, 1)
    assert len(stream.send_request().partitions) == 1
    stream.send_response()
    assert len(stream.send_request().partitions) == 0
    stream.send_response()
    cluster.produce(1, "a")
    assert len(stream.send_request().partitions) == 0
    stream.send_response()
    partitions = stream.send_request().partitions
    assert [(row.fetch_offset, row.last_fetched_epoch) for row in partitions] == [(1, 0)]


def test_records_sent_twice_in_overlapping_fetches_are_appended_once() -> None:
    """The follower sends a second fetch before the first response arrives, so the leader sends the records again."""
    cluster = ReplicaCluster(2)
    stream = cluster.stream(2, 1)
    stream.send_request()
    cluster.produce(1, "a")
    first = stream.session.respond()
    stream.send_request()
    second = stream.session.respond()
    assert [bool(row.records) for row in (*first.partitions, *second.partitions)] == [True, True]
    stream.fetcher.receive(first, cluster.now_ms, cluster.wall_ms)
    stream.send_request()
    stream.fetcher.receive(second, cluster.now_ms, cluster.wall_ms)
    assert cluster.values(2) == ["a"]
    cluster.produce(1, "b")
    stream.send_response()
    assert cluster.values(2) == ["a", "b"]


def test_response_includes_only_changed_partitions() -> None:
    cluster = ReplicaCluster(2)
    stream = cluster.stream(2, 1)
    assert len(stream.fetch().partitions) == 0
    assert not has_pending_data(stream.session)
    cluster.produce(1, "a")
    assert stream.session.is_urgent
    assert len(stream.fetch().partitions) == 1


def test_high_watermark_change_is_pending_but_not_urgent() -> None:
    cluster = ReplicaCluster(3)
    two, three = cluster.stream(2, 1), cluster.stream(3, 1)
    cluster.produce(1, "a")
    two.fetch(), three.fetch()
    two.send_request()
    assert not has_pending_data(two.session)
    wakes = two.wakes
    three.send_request()
    assert has_pending_data(two.session)
    assert not two.session.is_urgent
    assert two.wakes == wakes + 1
    assert [row.high_watermark for row in two.send_response().partitions] == [1]
    assert cluster[2].high_watermark == 1


def test_log_start_change_during_in_flight_response_is_sent_next() -> None:
    """DeleteRecords waits for the followers, and the partition may have no further activity."""
    cluster = ReplicaCluster(2)
    stream = cluster.stream(2, 1)
    stream.send_request()
    cluster.produce(1, "a")
    stream.send_response()
    stream.send_request()
    committed = stream.session.respond()
    assert delete_records(cluster[1], -1) == (ErrorCode.NONE, 1)
    stream.fetcher.receive(committed, cluster.now_ms, cluster.wall_ms)
    stream.fetch(), stream.send_request()
    assert (cluster[2].log.log_start_offset, low_watermark(cluster[1])) == (1, 1)


def test_log_start_offset_is_resent_after_stale_response() -> None:
    cluster = ReplicaCluster(2)
    cluster.produce(1, "a")
    cluster.catch_up(2, 1)
    stream = cluster.stream(2, 1)
    stream.send_request()
    delete_records(cluster[1], 1)
    response = stream.session.respond()
    cluster.elect(1)
    cluster.publish(1, 2)
    stream.fetcher.follow(cluster[2])
    stream.fetcher.receive(response, cluster.now_ms, cluster.wall_ms)
    assert cluster[2].log.log_start_offset == 0, "the response is from an earlier epoch"
    stream.fetch()
    assert cluster[2].log.log_start_offset == 1


def test_caught_up_session_gets_empty_responses() -> None:
    cluster = ReplicaCluster(2)
    cluster.produce(1, "a")
    cluster.catch_up(2, 1)
    stream = cluster.stream(2, 1)
    assert [len(stream.fetch().partitions) for _ in range(3)] == [0, 0, 0]


def test_response_has_whole_batches_up_to_max_bytes_and_at_least_one() -> None:
    cluster = ReplicaCluster(2)
    for number in range(4):
        cluster.produce(1, f"{number}" * 1000)
    one_batch = len(cluster[1].log.read(0, 1, 4, True))
    small = cluster.stream(2, 1, max_bytes=10)
    assert [len(row.records) for row in small.fetch().partitions] == [one_batch]
    middle = cluster.stream(2, 1, max_bytes=int(2.5 * one_batch))
    assert [len(row.records) for row in middle.fetch().partitions] == [2 * one_batch]
    assert cluster[2].log_end_offset == 3


def test_forgotten_partition_does_not_wake_session() -> None:
    cluster = ReplicaCluster(2)
    stream = cluster.stream(2, 1)
    stream.fetch()
    stream.fetcher.unfollow(cluster[2])
    assert len(stream.send_request().forgotten) == 1
    wakes = stream.wakes
    cluster.produce(1, "a")
    assert (stream.wakes, has_pending_data(stream.session)) == (wakes, False)


def test_partition_unfollowed_twice_between_requests_is_still_forgotten() -> None:
    """Otherwise the leader would keep returning an error that the follower ignores, in a busy loop."""
    cluster = ReplicaCluster(2)
    stream = cluster.stream(2, 1)
    stream.fetch()
    stream.fetcher.unfollow(cluster[2])
    stream.fetcher.follow(cluster[2])
    stream.fetcher.unfollow(cluster[2])
    assert len(stream.send_request().forgotten) == 1


def test_response_for_stale_position_is_ignored() -> None:
    """If a second fetch overlaps a response, the leader sends the same records again."""
    cluster = ReplicaCluster(2)
    stream = cluster.stream(2, 1)
    cluster.produce(1, "a")
    stream.send_request()
    response = stream.session.respond()
    for _ in range(2):
        stream.fetcher.receive(FetchResponse.FromString(response.SerializeToString()), 0, cluster.wall_ms)
    assert cluster.values(2) == ["a"]


def test_unacknowledged_records_are_resent() -> None:
    """The session keeps the last position, so a follower that failed to append gets the records again."""
    cluster = ReplicaCluster(2)
    stream = cluster.stream(2, 1)
    cluster.produce(1, "a")
    stream.send_request()
    stream.session.respond()
    stream.session.accept(FetchRequest(replica_id=2, broker_epoch=2, max_bytes=1000), 0)
    assert stream.session.is_urgent
    assert [len(row.records) > 0 for row in stream.session.respond().partitions] == [True]


@pytest.mark.parametrize(("safeguards", "first_ms"), [("false", 100), ("true", FIRST_BACKOFF_MS)])
def test_partition_error_backs_off_and_safeguards_cap_max_wait(safeguards: str, first_ms: int) -> None:
    cluster = ReplicaCluster(2, **{"fencepost.safeguards.enable": safeguards})
    cluster.elect(1)
    cluster.publish(2)  # the leader has not learned of its new epoch yet
    stream = cluster.stream(2, 1)
    assert [row.error_code for row in stream.fetch().partitions] == [ErrorCode.UNKNOWN_LEADER_EPOCH]
    request = stream.send_request()
    is_capped = safeguards == "true"
    assert (len(request.partitions), len(request.forgotten)) == (0, 1)
    assert request.max_wait_ms == (first_ms if is_capped else 500)
    stream.send_response()
    cluster.now_ms += first_ms
    assert len(stream.send_request().partitions) == 1
    stream.send_response()
    assert stream.send_request().max_wait_ms == (2 * FIRST_BACKOFF_MS if is_capped else 500)
    stream.send_response()
    cluster.publish(1)
    cluster.produce(1, "a")
    cluster.now_ms += 2 * FIRST_BACKOFF_MS
    stream.fetch()
    assert cluster.values(2) == ["a"]


def test_new_follower_stream_replaces_old_one() -> None:
    cluster = ReplicaCluster(2)
    old, new = cluster.stream(2, 1), cluster.stream(2, 1)
    old.send_request(), new.send_request()
    old.session.close()
    cluster.produce(1, "a")
    assert (old.wakes, new.wakes) == (1, 1), "the old stream is woken only to learn that it was replaced"


def test_leadership_loss_completes_delayed_fetch_immediately() -> None:
    cluster = ReplicaCluster(2)
    stream = cluster.stream(2, 1)
    stream.send_request()
    cluster.elect(2)
    cluster.publish(1)
    assert stream.session.is_urgent
    assert [row.error_code for row in stream.session.respond().partitions] == [ErrorCode.FENCED_LEADER_EPOCH]


def test_watch_is_notified_until_cancelled() -> None:
    cluster = ReplicaCluster(1)
    notifications: list[str] = []
    replicas = cluster.replicas[NodeId(1)]
    watch = replicas.watch([TOPIC, TopicPartition("not-yet", 0)], lambda: notifications.append("moved"))
    cluster.produce(1, "a")
    assert notifications == ["moved"]
    watch.cancel()
    watch.cancel()
    cluster.produce(1, "b")
    assert notifications == ["moved"]


def test_topic_deletion_removes_files_and_fails_waiters() -> None:
    cluster = ReplicaCluster(2)
    replicas = cluster.replicas[NodeId(1)]
    results: list[ErrorCode] = []
    cluster[1].when_committed(cluster.produce(1, "a").required_offset, results.append)
    empty = MetadataImage(99, 0, "c", brokers=cluster.image.brokers)
    replicas.apply(delta_between(replicas.image, empty), 0, cluster.wall_ms)
    assert (replicas.get(TOPIC), replicas.by_id(TOPIC_ID, 0), len(replicas)) == (None, None, 0)
    assert results == [ErrorCode.UNKNOWN_TOPIC_OR_PARTITION]
    for now_ms in (0, 60_000):
        finish(replicas.delete_files(now_ms))
    assert not [name for name in cluster.disks[NodeId(1)].files if name.startswith("orders")]


def test_consumers_read_below_the_high_watermark_only() -> None:
    cluster = ReplicaCluster(2)
    cluster.produce(1, "a")
    cluster.catch_up(2, 1)
    cluster.produce(1, "b")
    read = cluster[1].reads.read(offset=0, max_bytes=10_000)
    assert (read.error, read.high_watermark, len(read.records)) == (
        ErrorCode.NONE,
        1,
        len(cluster[1].log.read(0, 10_000, 1, True)),
    )
    assert cluster[1].reads.read(offset=1, max_bytes=10_000).records == b""
    assert cluster[1].reads.read(offset=3, max_bytes=10_000).error is ErrorCode.OFFSET_OUT_OF_RANGE
    assert cluster[1].reads.read(offset=0, max_bytes=1, current_leader_epoch=4).error is ErrorCode.UNKNOWN_LEADER_EPOCH
    assert cluster[2].reads.read(offset=0, max_bytes=1).error is ErrorCode.NOT_LEADER_OR_FOLLOWER


def test_checkpoint_uses_kafka_format_and_corrupt_file_reads_as_empty() -> None:
    disk = MemoryDisk()
    written = {TopicPartition("b", 1): 7, TopicPartition("a", 0): 3}
    write_high_watermarks(disk, written)
    assert read_checkpoint(disk, HIGH_WATERMARK_FILE) == ["a 0 3", "b 1 7"]
    assert read_high_watermarks(disk) == written
    disk.files[HIGH_WATERMARK_FILE] = bytearray(b"0\n2\na 0 3\n")
    assert read_high_watermarks(disk) == {}


def test_checkpoint_keeps_unopened_partitions() -> None:
    """A broker that stops before it receives metadata must keep its checkpointed high watermarks."""
    cluster = ReplicaCluster(1)
    cluster.produce(1, "a")
    cluster.kill(1)
    cluster.replicas[NodeId(1)].close()
    assert read_high_watermarks(cluster.disks[NodeId(1)]) == {TOPIC: 1}


@pytest.mark.parametrize("is_closed", [True, False])
@pytest.mark.parametrize("was_known", [True, False])
def test_late_request_of_an_abandoned_stream_does_not_silence_the_current_one(is_closed: bool, was_known: bool) -> None:
    cluster = ReplicaCluster(3)
    abandoned = cluster.stream(2, 1)
    late = abandoned.fetcher.request(2, 500, 1 << 20, 0)
    if was_known:
        abandoned.session.accept(late, 0)
    cluster.produce(1, "a")
    current = cluster.stream(2, 1)
    current.fetch()
    current.fetch()
    abandoned.session.accept(late, 0)
    if is_closed:
        abandoned.session.close()
    current.fetch()
    assert cluster[1].leadership.followers[2].log_end_offset == 1
    cluster.produce(1, "b")
    current.fetch()
    assert cluster.values(2) == ["a", "b"]
