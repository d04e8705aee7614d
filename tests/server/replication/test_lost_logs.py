"""A restarted broker reports records lost through damage, but not records that were removed on purpose."""

from __future__ import annotations

import errno
from uuid import UUID

import pytest
from msgspec.structs import replace
from replica_cluster import ReplicaCluster

from fencepost.base.config.configs import SAFEGUARDS
from fencepost.base.ids import NodeId
from fencepost.base.ports import DiskError
from fencepost.server.metadata import PartitionState, TopicState
from fencepost.server.replication import Replicas
from fencepost.server.replication.high_watermark_checkpoint import HIGH_WATERMARK_FILE
from fencepost.server.replication.truncation import truncate
from memory_disk import MemoryDisk

NODE = NodeId(2)


def with_checkpoint(**configs: str) -> ReplicaCluster:
    """Broker 2 has checkpointed a high watermark of 3."""
    cluster = ReplicaCluster(3, **configs)
    for value in ("a", "b", "c"):
        cluster.produce(1, value)
    cluster.catch_up(2, 1)
    cluster.catch_up(3, 1)
    cluster.catch_up(2, 1)
    assert cluster[2].high_watermark == 3
    cluster.replicas[NODE].checkpoint_high_watermarks()
    return cluster


def lost_after_a_kill(cluster: ReplicaCluster) -> list[str]:
    """Return the logs that broker 2 would report as lost if it were killed now."""
    replicas = Replicas(NODE, cluster.disks[NODE], cluster.configs, cluster.recorders[NODE])
    replicas.open_logs(cluster.wall_ms)
    return [f"{lost.topic}-{lost.partition}" for lost in replicas.lost_logs()]


def recreate(cluster: ReplicaCluster, state: PartitionState) -> None:
    """Commit a topic with the same name and replicas, and another ID."""
    new = TopicState("orders", UUID(int=8), (replace(state, topic_id=UUID(int=8)),))
    cluster.image = replace(
        cluster.image,
        topics={"orders": new},
        topic_names={new.topic_id: "orders"},
        offset=cluster.image.offset + 1,
    )


def test_missing_log_directory_is_reported_lost() -> None:
    cluster = with_checkpoint()
    assert lost_after_a_kill(cluster) == []
    cluster.disks[NODE].delete("orders-0")
    assert lost_after_a_kill(cluster) == ["orders-0"]


def test_replica_reassigned_away_and_back_is_not_reported_lost() -> None:
    cluster = with_checkpoint()
    here = cluster.state
    cluster.commit_state(replace(here, replicas=(NodeId(1), NodeId(3)), isr=(NodeId(1), NodeId(3))))
    cluster.publish(2)
    assert lost_after_a_kill(cluster) == []
    cluster.commit_state(here)
    cluster.publish(2)
    assert cluster[2].log.log_end_offset == 0
    assert lost_after_a_kill(cluster) == []


@pytest.mark.parametrize("at_once", [True, False])
def test_recreated_topic_is_not_reported_lost(at_once: bool) -> None:
    cluster = with_checkpoint()
    state = cluster.state
    if not at_once:
        cluster.image = replace(cluster.image, topics={}, topic_names={}, offset=cluster.image.offset + 1)
        cluster.publish(2)
        assert lost_after_a_kill(cluster) == []
    recreate(cluster, state)
    cluster.publish(2)
    assert cluster[2].log.log_end_offset == 0
    assert lost_after_a_kill(cluster) == []


def test_truncation_after_unclean_election_is_not_reported_lost() -> None:
    cluster = with_checkpoint()
    cluster.disks[NodeId(3)] = MemoryDisk()
    cluster.kill(3, checkpointed=False)
    cluster.elect(3, isr=[3])
    cluster.publish(3, 2)
    cluster.produce(3, "d")
    cluster.catch_up(2, 3, rounds=2)
    assert cluster[2].log.log_end_offset < 3
    assert lost_after_a_kill(cluster) == []


def test_stray_log_is_not_reported_lost() -> None:
    cluster = with_checkpoint()
    cluster.replicas[NODE].rename_stray_logs(replace(cluster.image, topics={}, topic_names={}), cluster.wall_ms)
    assert lost_after_a_kill(cluster) == []


def test_new_leader_goes_offline_if_it_cannot_delete_its_loss_marker(monkeypatch: pytest.MonkeyPatch) -> None:
    def accept_loss() -> None:
        raise DiskError(errno.EROFS, "read-only file system", "orders-0")

    cluster = with_checkpoint()
    replica = cluster[2]
    monkeypatch.setattr(replica.log, "accept_loss", accept_loss)
    cluster.elect(2)
    cluster.publish(2)
    assert not replica.is_online
    assert not replica.is_leader


def restart(cluster: ReplicaCluster) -> None:
    """Kill broker 2 before its next checkpoint, and start it as a node does."""
    cluster.kill(2, checkpointed=False)
    cluster.replicas[NODE].open_logs(cluster.wall_ms)
    cluster.replicas[NODE].rename_stray_logs(cluster.image, cluster.wall_ms)
    cluster.publish(2)


@pytest.mark.parametrize("safeguards", ["false", "true"])
def test_replica_that_was_copied_again_keeps_its_records_after_a_kill(safeguards: str) -> None:
    cluster = with_checkpoint(**{SAFEGUARDS: safeguards})
    cluster.disks[NODE].delete("orders-0")
    restart(cluster)
    cluster.catch_up(2, 1)
    assert cluster.values(2) == ["a", "b", "c"]
    restart(cluster)
    assert cluster.values(2) == ["a", "b", "c"]


@pytest.mark.parametrize("safeguards", ["false", "true"])
def test_recreated_topic_does_not_inherit_a_checkpoint_that_could_not_be_lowered(safeguards: str) -> None:
    cluster = with_checkpoint(**{SAFEGUARDS: safeguards})
    disk = cluster.disks[NODE]
    stale = disk.read(HIGH_WATERMARK_FILE, 0, disk.size(HIGH_WATERMARK_FILE))
    state = cluster.state
    cluster.image = replace(cluster.image, topics={}, topic_names={}, offset=cluster.image.offset + 1)
    cluster.publish(1, 2)
    disk.replace(HIGH_WATERMARK_FILE, stale)
    recreate(cluster, state)
    cluster.publish(1)
    restart(cluster)
    cluster.produce(1, "w", "x", "y", "z")
    cluster.catch_up(2, 1)  # broker 3 does not fetch, so nothing is committed
    restart(cluster)
    assert cluster.values(2) == ["w", "x", "y", "z"]
    assert cluster[2].high_watermark == 0


def test_truncation_behind_a_corrupt_header_takes_the_replica_offline() -> None:
    cluster = with_checkpoint()
    disk, path = cluster.disks[NODE], f"orders-0/{0:020}.log"
    intact = disk.read(path, 0, disk.size(path))
    disk.truncate(path, 8)  # the first batch's length follows its base offset
    disk.append(path, [b"\xff" * 4, intact[12:]])
    follower = cluster[2]
    truncate(follower, 2)
    assert not follower.is_online
