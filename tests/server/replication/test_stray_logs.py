"""What lies on the disk of a broker that comes back: logs of its replicas stay, others are set aside and go later."""

from __future__ import annotations

from uuid import UUID

import pytest
from msgspec.structs import replace
from replica_cluster import ReplicaCluster

from fencepost.base.ids import NodeId
from fencepost.base.long_work import finish
from fencepost.server.metadata import MetadataImage
from fencepost.server.replication.stray_logs import STRAY_RETENTION_MS
from fencepost.server.storage import DELETED_SUFFIX, write_topic_id

NODE = NodeId(2)


def emptied(image: MetadataImage) -> MetadataImage:
    """The metadata of a cluster that has no topic."""
    return replace(image, topics={}, topic_names={})


def test_only_logs_of_topics_that_are_gone_are_set_aside(caplog: pytest.LogCaptureFixture) -> None:
    cluster = ReplicaCluster(3)
    cluster.produce(1, "kept")
    cluster.catch_up(2, 1)
    disk = cluster.disks[NODE]
    disk.append(f"payments-0{DELETED_SUFFIX}/00000000000000000000.log", [b"half of a deletion"])
    disk.append("__cluster_metadata-0/wal", [b"no partition of a topic"])
    cluster.replicas[NODE].set_strays_aside(cluster.image, cluster.wall_ms)
    assert disk.list("") == ["__cluster_metadata-0", "orders-0"]
    records = disk.read("orders-0/00000000000000000000.log", 0, 1000)
    cluster.replicas[NODE].set_strays_aside(emptied(cluster.image), cluster.wall_ms)
    (name,) = (name for name in disk.list("") if name != "__cluster_metadata-0")
    assert name.startswith("orders-0.") and name.endswith("-stray") and name in caplog.text
    assert disk.read(f"{name}/00000000000000000000.log", 0, 1000) == records


def test_a_log_that_was_set_aside_is_removed_later() -> None:
    cluster = ReplicaCluster(3)
    replicas, disk = cluster.replicas[NODE], cluster.disks[NODE]
    replicas.set_strays_aside(emptied(cluster.image), cluster.wall_ms)
    disk.append("orders-0.0123456789ab4cdef0123456789abcde-stray/00000000000000000000.log", [b"set aside by Kafka"])
    finish(replicas.enforce_retention(cluster.wall_ms + STRAY_RETENTION_MS - 1))
    assert len(disk.list("")) == 2
    finish(replicas.enforce_retention(cluster.wall_ms + STRAY_RETENTION_MS))
    assert disk.list("") == ["orders-0.0123456789ab4cdef0123456789abcde-stray"], "what Kafka set aside is the user's"


def test_a_log_whose_replica_has_moved_elsewhere_is_set_aside() -> None:
    cluster = ReplicaCluster(3)
    disk = cluster.disks[NODE]
    disk.append("orders-0 copy/partition.metadata", [disk.read("orders-0/partition.metadata", 0, 100)])
    topic = cluster.image.topics["orders"]
    moved = replace(topic, partitions=(replace(topic.partitions[0], replicas=(NodeId(1), NodeId(3))),))
    cluster.replicas[NODE].set_strays_aside(replace(cluster.image, topics={"orders": moved}), cluster.wall_ms)
    stray, copy = sorted(disk.list(""), reverse=True)
    assert copy == "orders-0 copy", "what somebody else has put there stays"
    assert stray.endswith("-stray")


def test_a_log_that_does_not_say_of_which_topic_it_is_belongs_to_the_replica_of_its_name() -> None:
    cluster = ReplicaCluster(3)
    disk = cluster.disks[NODE]
    for directory in ("orders-0", "orders-7"):
        disk.append(f"{directory}/00000000000000000000.log", [b""])
        disk.replace(f"{directory}/partition.metadata", b"")
    cluster.replicas[NODE].set_strays_aside(cluster.image, cluster.wall_ms)
    assert [name.partition(".")[0] for name in disk.list("")] == ["orders-0", "orders-7"]
    assert [name.endswith("-stray") for name in disk.list("")] == [False, True]


def test_a_topic_that_is_created_anew_leaves_the_log_of_the_earlier_one_aside() -> None:
    cluster = ReplicaCluster(3)
    cluster.produce(1, "old")
    cluster.catch_up(2, 1)
    disk = cluster.disks[NODE]
    write_topic_id(disk, "orders-0", UUID(int=9))
    cluster.kill(2)
    cluster.tell(2)
    assert cluster.values(2) == []
    assert [name.endswith("-stray") for name in disk.list("") if name.startswith("orders-0")] == [False, True]


def test_the_name_of_a_stray_log_is_no_longer_than_a_file_name_may_be() -> None:
    cluster = ReplicaCluster(3)
    disk = cluster.disks[NODE]
    disk.append(f"{'x' * 249}-0/00000000000000000000.log", [b""])
    cluster.replicas[NODE].set_strays_aside(cluster.image, cluster.wall_ms)
    assert sorted(map(len, disk.list(""))) == [len("orders-0"), 255]
