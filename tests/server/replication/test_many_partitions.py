"""Topics with many partitions: their logs are made and deleted a few at a time, and clients have their turns."""

from __future__ import annotations

from uuid import UUID

from msgspec.structs import replace
from replica_cluster import ReplicaCluster

from fencepost.base.ids import NodeId, TopicPartition
from fencepost.base.long_work import finish
from fencepost.server.metadata import MetadataDelta, PartitionState, TopicState, delta_between
from fencepost.server.replication import Replicas
from fencepost.server.storage import read_topic_id

PARTITIONS = 95
BROKER = NodeId(2)


def topic_created(cluster: ReplicaCluster, topic_id: UUID) -> MetadataDelta:
    """Commit a topic with many partitions, and return what broker 2 has not heard of yet."""
    state = PartitionState(topic_id, cluster.nodes, cluster.nodes, cluster.nodes[0])
    topics = {**cluster.image.topics, "wide": TopicState("wide", topic_id, (state,) * PARTITIONS)}
    cluster.image = replace(
        cluster.image,
        topics=topics,
        topic_names={**cluster.image.topic_names, topic_id: "wide"},
        offset=cluster.image.offset + 1,
    )
    return delta_between(cluster.replicas[BROKER].image, cluster.image)


def topic_deleted(cluster: ReplicaCluster) -> None:
    topics = {name: topic for name, topic in cluster.image.topics.items() if name != "wide"}
    cluster.image = replace(cluster.image, topics=topics, offset=cluster.image.offset + 1)
    cluster.tell(BROKER)


def wide(replicas: Replicas) -> list[TopicPartition]:
    return [partition.topic_partition for partition in replicas if partition.topic_partition.topic == "wide"]


def test_new_logs_are_made_ten_in_a_turn_and_taken_as_they_are() -> None:
    cluster = ReplicaCluster()
    replicas, disk = cluster.replicas[BROKER], cluster.disks[BROKER]
    delta = topic_created(cluster, UUID(int=8))
    made = [len([name for name in disk.list("") if name.startswith("wide")]) for _ in replicas.make_logs(delta, 0)]
    assert made == [10, 20, 30, 40, 50, 60, 70, 80, 90]
    assert wide(replicas) == []
    before = {name: bytes(content) for name, content in disk.files.items() if name.startswith("wide")}
    assert len({name.partition("/")[0] for name in before}) == PARTITIONS
    cluster.tell(BROKER)
    assert len(wide(replicas)) == PARTITIONS
    assert {name: bytes(content) for name, content in disk.files.items() if name.startswith("wide")} == before
    assert read_topic_id(disk, "wide-94") == UUID(int=8)


def test_logs_that_were_made_before_a_crash_are_there_after_it() -> None:
    cluster = ReplicaCluster()
    delta = topic_created(cluster, UUID(int=8))
    making = cluster.replicas[BROKER].make_logs(delta, 0)
    next(making)
    restarted = cluster.replicas[BROKER] = cluster._start(BROKER)
    restarted.open_logs(0)
    restarted.set_strays_aside(cluster.image, 0)
    assert restarted.lost_logs() == []
    cluster.tell(BROKER)
    assert len(wide(restarted)) == PARTITIONS
    assert not any(name.endswith("-stray") for name in cluster.disks[BROKER].list(""))


def test_deleted_logs_give_up_their_names_at_once_and_their_files_one_in_a_turn() -> None:
    cluster = ReplicaCluster()
    replicas, disk = cluster.replicas[BROKER], cluster.disks[BROKER]
    told = []
    replicas.on_deleted_logs = lambda: told.append(True)
    topic_created(cluster, UUID(int=8))
    cluster.tell(BROKER)
    topic_deleted(cluster)
    assert (wide(replicas), bool(told)) == ([], True)
    assert {name.removesuffix("-deleted") for name in disk.list("")} >= {"wide-0", "wide-94"}
    delta = topic_created(cluster, UUID(int=9))
    finish(replicas.make_logs(delta, 0))
    cluster.tell(BROKER)
    assert sum(1 for _ in replicas.delete_files()) == PARTITIONS
    assert sorted(name for name in disk.list("") if name.startswith("wide")) == sorted(map(str, wide(replicas)))
    assert read_topic_id(disk, "wide-0") == UUID(int=9)
