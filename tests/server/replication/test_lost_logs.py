"""What a broker that comes back reports as lost: records that went by damage, none that went on purpose."""

from __future__ import annotations

from uuid import UUID

import pytest
from msgspec.structs import replace
from replica_cluster import ReplicaCluster

from fencepost.base.ids import NodeId
from fencepost.server.metadata import TopicState
from fencepost.server.replication import Replicas
from memory_disk import MemoryDisk

NODE = NodeId(2)


def with_checkpoint() -> ReplicaCluster:
    """Broker 2 has written down that three records are committed."""
    cluster = ReplicaCluster(3)
    for value in ("a", "b", "c"):
        cluster.produce(1, value)
    cluster.catch_up(2, 1)
    cluster.catch_up(3, 1)
    cluster.catch_up(2, 1)
    assert cluster[2].high_watermark == 3
    cluster.replicas[NODE].checkpoint_high_watermarks()
    return cluster


def lost_after_a_kill(cluster: ReplicaCluster) -> list[str]:
    """What broker 2 would tell the controller if its process ended now."""
    replicas = Replicas(NODE, cluster.disks[NODE], cluster.configs, cluster.recorders[NODE])
    replicas.open_logs(cluster.wall_ms)
    return [f"{lost.topic}-{lost.partition}" for lost in replicas.lost_logs()]


def test_a_log_that_is_gone_without_a_reason_is_lost() -> None:
    cluster = with_checkpoint()
    assert lost_after_a_kill(cluster) == []
    cluster.disks[NODE].delete("orders-0")
    assert lost_after_a_kill(cluster) == ["orders-0"]


def test_a_replica_that_moves_away_and_comes_back_has_lost_nothing() -> None:
    cluster = with_checkpoint()
    here = cluster.state
    cluster.decide(replace(here, replicas=(NodeId(1), NodeId(3)), isr=(NodeId(1), NodeId(3))))
    cluster.tell(2)
    assert lost_after_a_kill(cluster) == []
    cluster.decide(here)
    cluster.tell(2)
    assert cluster[2].log.log_end_offset == 0
    assert lost_after_a_kill(cluster) == []


@pytest.mark.parametrize("at_once", [True, False])
def test_a_topic_that_is_deleted_and_created_anew_has_lost_nothing(at_once: bool) -> None:
    cluster = with_checkpoint()
    state = cluster.state
    if not at_once:
        cluster.image = replace(cluster.image, topics={}, topic_names={}, offset=cluster.image.offset + 1)
        cluster.tell(2)
        assert lost_after_a_kill(cluster) == []
    new = TopicState("orders", UUID(int=8), (replace(state, topic_id=UUID(int=8)),))
    cluster.image = replace(
        cluster.image,
        topics={"orders": new},
        topic_names={new.topic_id: "orders"},
        offset=cluster.image.offset + 1,
    )
    cluster.tell(2)
    assert cluster[2].log.log_end_offset == 0
    assert lost_after_a_kill(cluster) == []


def test_what_an_unclean_election_takes_is_not_lost_by_the_follower() -> None:
    cluster = with_checkpoint()
    cluster.disks[NodeId(3)] = MemoryDisk()
    cluster.kill(3, checkpointed=False)
    cluster.elect(3, isr=[3])
    cluster.tell(3, 2)
    cluster.produce(3, "d")
    cluster.catch_up(2, 3, rounds=2)
    assert cluster[2].log.log_end_offset < 3
    assert lost_after_a_kill(cluster) == []


def test_a_log_that_is_set_aside_is_not_lost() -> None:
    cluster = with_checkpoint()
    cluster.replicas[NODE].set_strays_aside(replace(cluster.image, topics={}, topic_names={}), cluster.wall_ms)
    assert lost_after_a_kill(cluster) == []
