"""At startup, a broker keeps the logs of its replicas, and renames other logs as strays to be deleted later."""

from __future__ import annotations

from uuid import UUID

import pytest
from msgspec.structs import replace
from replica_cluster import ReplicaCluster

from fencepost.base.ids import NodeId
from fencepost.protocol.long_work import finish
from fencepost.server.metadata import MetadataImage
from fencepost.server.replication.stray_logs import STRAY_RETENTION_MS
from fencepost.server.storage import DELETED_SUFFIX
from fencepost.server.storage.log_checkpoints import write_topic_id

NODE = NodeId(2)


def emptied(image: MetadataImage) -> MetadataImage:
    """Return the image without any topics."""
    return replace(image, topics={}, topic_names={})


def test_only_logs_of_unknown_topics_become_strays(caplog: pytest.LogCaptureFixture) -> None:
    cluster = ReplicaCluster(3)
    cluster.produce(1, "kept")
    cluster.catch_up(2, 1)
    disk = cluster.disks[NODE]
    disk.append(f"payments-0{DELETED_SUFFIX}/00000000000000000000.log", [b"half of a deletion"])
    disk.append("__cluster_metadata-0/wal", [b"no partition of a topic"])
    cluster.replicas[NODE].rename_stray_logs(cluster.image, cluster.wall_ms)
    assert disk.list("") == ["__cluster_metadata-0", "orders-0"]
    records = disk.read("orders-0/00000000000000000000.log", 0, 1000)
    cluster.replicas[NODE].rename_stray_logs(emptied(cluster.image), cluster.wall_ms)
    (name,) = (name for name in disk.list("") if name != "__cluster_metadata-0")
    assert name.startswith("orders-0.") and name.endswith("-stray") and name in caplog.text
    assert disk.read(f"{name}/00000000000000000000.log", 0, 1000) == records


def test_stray_log_is_kept() -> None:
    cluster = ReplicaCluster(3)
    cluster.replicas[NODE].rename_stray_logs(emptied(cluster.image), cluster.wall_ms)
    finish(cluster.replicas[NODE].enforce_retention(cluster.wall_ms + 2 * STRAY_RETENTION_MS))
    assert [name.endswith("-stray") for name in cluster.disks[NODE].list("")] == [True]


def test_stray_log_is_deleted_after_retention_with_safeguards() -> None:
    cluster = ReplicaCluster(3, **{"fencepost.safeguards.enable": "true"})
    replicas, disk = cluster.replicas[NODE], cluster.disks[NODE]
    replicas.rename_stray_logs(emptied(cluster.image), cluster.wall_ms)
    disk.append("orders-0.0123456789ab4cdef0123456789abcde-stray/00000000000000000000.log", [b"set aside by Kafka"])
    finish(replicas.enforce_retention(cluster.wall_ms + STRAY_RETENTION_MS - 1))
    assert len(disk.list("")) == 2
    finish(replicas.enforce_retention(cluster.wall_ms + STRAY_RETENTION_MS))
    assert disk.list("") == ["orders-0.0123456789ab4cdef0123456789abcde-stray"], "strays renamed by Kafka are kept"


def test_log_of_reassigned_replica_becomes_stray() -> None:
    cluster = ReplicaCluster(3)
    disk = cluster.disks[NODE]
    disk.append("orders-0 copy/partition.metadata", [disk.read("orders-0/partition.metadata", 0, 100)])
    topic = cluster.image.topics["orders"]
    moved = replace(topic, partitions=(replace(topic.partitions[0], replicas=(NodeId(1), NodeId(3))),))
    cluster.replicas[NODE].rename_stray_logs(replace(cluster.image, topics={"orders": moved}), cluster.wall_ms)
    stray, copy = sorted(disk.list(""), reverse=True)
    assert copy == "orders-0 copy", "unrelated directories are kept"
    assert stray.endswith("-stray")


def test_log_without_topic_id_is_matched_by_directory_name() -> None:
    cluster = ReplicaCluster(3)
    disk = cluster.disks[NODE]
    for directory in ("orders-0", "orders-7"):
        disk.append(f"{directory}/00000000000000000000.log", [b""])
        disk.replace(f"{directory}/partition.metadata", b"")
    cluster.replicas[NODE].rename_stray_logs(cluster.image, cluster.wall_ms)
    assert [name.partition(".")[0] for name in disk.list("")] == ["orders-0", "orders-7"]
    assert [name.endswith("-stray") for name in disk.list("")] == [False, True]


def test_recreated_topic_makes_previous_log_a_stray() -> None:
    cluster = ReplicaCluster(3)
    cluster.produce(1, "old")
    cluster.catch_up(2, 1)
    disk = cluster.disks[NODE]
    write_topic_id(disk, "orders-0", UUID(int=9))
    cluster.kill(2)
    cluster.publish(2)
    assert cluster.values(2) == []
    assert [name.endswith("-stray") for name in disk.list("") if name.startswith("orders-0")] == [False, True]


def test_stray_directory_name_fits_file_name_limit() -> None:
    cluster = ReplicaCluster(3)
    disk = cluster.disks[NODE]
    disk.append(f"{'x' * 249}-0/00000000000000000000.log", [b""])
    cluster.replicas[NODE].rename_stray_logs(cluster.image, cluster.wall_ms)
    assert sorted(map(len, disk.list(""))) == [len("orders-0"), 255]
