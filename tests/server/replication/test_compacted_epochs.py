"""When compaction hides the divergence of two logs."""

from __future__ import annotations

import pytest
from replica_cluster import ReplicaCluster

from fencepost.base.ids import NodeId
from fencepost.protocol.records import build_batch
from fencepost.server.storage import compact, dirty_range


def put(cluster: ReplicaCluster, node: int, key: str, value: str) -> None:
    batch = build_batch([(key.encode(), value.encode(), ())], timestamp_ms=cluster.wall_ms)
    cluster[node].append(memoryview(batch), 1, cluster.now_ms, cluster.wall_ms)


def compact_fully(cluster: ReplicaCluster, node: int) -> None:
    log, disk = cluster[node].log, cluster.disks[NodeId(node)]
    log.roll()
    flush = log.begin_flush()
    log.finish_flush(flush, cluster.wall_ms)
    for path in compact(log, dirty_range(log, cluster[node].last_stable_offset, cluster.wall_ms), cluster.wall_ms):
        if path is not None:
            disk.sync_now(path)


def diverged_cluster(**configs: str) -> ReplicaCluster:
    """The first leader has an unreplicated record. The next leader's record at that offset is superseded."""
    cluster = ReplicaCluster(3, log_cleanup_policy="compact", log_cleaner_min_cleanable_ratio="0", **configs)
    put(cluster, 1, "a", "old")
    cluster.catch_up(2, 1), cluster.catch_up(3, 1)
    put(cluster, 1, "b", "lost")
    cluster.elect(2, isr=[2])
    cluster.publish(2, 3)
    put(cluster, 2, "a", "new")
    put(cluster, 2, "a", "newest")
    return cluster


@pytest.mark.parametrize("safeguards", ["false", "true"])
def test_leader_that_replicated_a_compacted_log_misses_divergence_unless_safeguarded(safeguards: str) -> None:
    """`UnifiedLog.append` starts an epoch at the first batch that the follower receives of it."""
    cluster = diverged_cluster(fencepost_safeguards_enable=safeguards)
    compact_fully(cluster, 2)
    cluster.catch_up(3, 2)
    assert cluster.values(3) == ["old", "newest"]
    cluster.elect(3, isr=[2, 3])
    cluster.publish(1, 2, 3)
    cluster.catch_up(1, 3)
    assert ("lost" in cluster.values(1)) == (safeguards == "false")


def test_divergence_is_detected_after_rebuilding_epochs_from_a_compacted_log() -> None:
    cluster = diverged_cluster()
    compact_fully(cluster, 2)
    for name in [name for name in cluster.disks[NodeId(2)].files if name.endswith("leader-epoch-checkpoint")]:
        cluster.disks[NodeId(2)].delete(name)
    cluster.kill(2)
    cluster.publish(1, 2)
    cluster.catch_up(1, 2)
    assert "lost" not in cluster.values(1)
