"""File names and bytes match Kafka's formats. These tests parse them independently of our code.

Kafka 4.0's `DumpLogSegments` was run once on such directories, and read the batches in all codecs, both indexes and the
snapshots without errors. It needs a JVM, so these tests reimplement its checks.
"""

from __future__ import annotations

import struct
from uuid import UUID

import pytest
from crc32c import crc32c
from log_histories import DIRECTORY, NOW_MS, append, batch_of, fill, log_files, open_log, sync_all

from fencepost.base.errors import ErrorCode, KafkaError
from fencepost.base.ids import NodeId
from fencepost.protocol.records import read_header
from fencepost.server.storage import check_identity, read_topic_id
from fencepost.server.storage.epochs import EpochStart
from fencepost.server.storage.log_checkpoints import write_topic_id
from memory_disk import MemoryDisk


def written_disk() -> MemoryDisk:
    disk = MemoryDisk()
    log = open_log(disk)
    fill(log, 20, epoch=1)
    for sequence in range(20):
        append(log, batch_of(1, producer=(7, 2, sequence), timestamp_ms=NOW_MS + 5000 + sequence // 3), epoch=4)
    sync_all(log, disk)
    log.close()
    return disk


def test_segment_files_are_named_by_twenty_digit_base_offset() -> None:
    disk = written_disk()
    names = disk.list(DIRECTORY)
    bases = [name.removesuffix(".log") for name in names if name.endswith(".log")]
    assert bases[0] == "0" * 20 and len(bases) > 2
    assert all(f"{base}.index" in names and f"{base}.timeindex" in names for base in bases)


def assert_offset_index_matches_log(disk: MemoryDisk) -> None:
    for path in log_files(disk):
        base = int(path[-24:-4])
        entries = list(struct.iter_unpack(">ii", disk.files.get(path.replace(".log", ".index"), b"")))
        assert entries or disk.size(path) < 500
        for relative_offset, position in entries:
            assert read_header(disk.files[path], position).last_offset == base + relative_offset


def test_offset_index_maps_last_offsets_to_batch_positions() -> None:
    assert_offset_index_matches_log(written_disk())


@pytest.mark.parametrize("damage", ["torn", "wrong offset", "wrong position", "other batch", "lost", "junk"])
@pytest.mark.parametrize("which", [0, -1], ids=["oldest segment", "active segment"])
def test_corrupt_offset_index_is_rebuilt(damage: str, which: int) -> None:
    disk = written_disk()
    path = log_files(disk)[which].replace(".log", ".index")
    content = disk.files[path]
    if damage == "torn":
        del content[-3:]
    elif damage == "wrong offset":
        content[-5] ^= 1
    elif damage == "wrong position":
        content[-1] ^= 1
    elif damage == "other batch":
        content[-4:] = content[-12:-8]
    elif damage == "lost":
        disk.delete(path)
    else:
        content += b"\x7f" * 8
    log = open_log(disk)
    assert log.epochs == (EpochStart(1, 0), EpochStart(4, 60))
    assert [log.read(offset, 1, 80, at_least_one=True) for offset in range(80)]
    fill(log, 10, epoch=4)
    log.close()
    assert_offset_index_matches_log(disk)


def test_time_index_maps_each_new_max_timestamp_to_its_batch() -> None:
    disk = written_disk()
    for path in log_files(disk):
        base = int(path[-24:-4])
        content = disk.files[path]
        reached: dict[int, int] = {}
        position, newest = 0, -1
        while position < len(content):
            header = read_header(content, position)
            if header.max_timestamp > newest:
                newest = header.max_timestamp
                reached[newest] = header.last_offset
            position += header.size_bytes
        entries = list(struct.iter_unpack(">qi", disk.files[path.replace(".log", ".timeindex")]))
        assert all(reached[timestamp] == base + relative_offset for timestamp, relative_offset in entries)
        assert entries[-1][0] == newest, "the last entry has the segment's largest timestamp"


def checkpoint(*lines: str) -> bytes:
    """Build the expected checkpoint file for these entries."""
    content = "\n".join((str(len(lines)), *lines, "")).encode()
    return f"1 {crc32c(content):08x}\n".encode() + content


def test_checkpoint_has_version_checksum_count_and_entries() -> None:
    disk = written_disk()
    assert disk.files[f"{DIRECTORY}/leader-epoch-checkpoint"] == checkpoint("1 0", "4 60")
    assert disk.files[f"{DIRECTORY}/recovery-point-offset-checkpoint"].endswith(b"\norders 0 80\n")
    log = open_log(disk)
    log.advance_log_start_offset(3)
    log.checkpoint_log_start()
    assert disk.files[f"{DIRECTORY}/log-start-offset-checkpoint"] == checkpoint("moves 1", "orders 0 3")


def test_producer_snapshot_has_version_1_and_checksum() -> None:
    content = bytes(written_disk().files[f"{DIRECTORY}/{80:020d}.snapshot"])
    version, crc, count = struct.unpack_from(">hIi", content)
    assert (version, crc, count) == (1, crc32c(content[6:]), 1)
    assert len(content) == 10 + 46
    last = struct.unpack_from(">qhiqiqiq", content, 10)
    assert last == (7, 2, 19, 79, 0, NOW_MS + 5006, -1, -1), "only the last batch"


def test_meta_properties_records_cluster_and_node_id() -> None:
    disk = MemoryDisk()
    check_identity(disk, "cluster-A", NodeId(3))
    content = b"version=1\ncluster.id=cluster-A\nnode.id=3\n"
    assert disk.files["meta.properties"] == content + f"crc32c={crc32c(content):08x}\n".encode()
    check_identity(disk, "cluster-A", NodeId(3))


@pytest.mark.parametrize(
    ("content", "cause"),
    [
        (b"version=1\ncluster.id=other\nnode.id=3\n", "has cluster.id other, but this node has cluster.id cluster-A"),
        (b"version=1\ncluster.id=cluster-A\nnode.id=4\n", "has node.id 4, but this node has node.id 3"),
        (b"version=1\n", "names no cluster.id"),
    ],
    ids=["cluster", "node", "no cluster ID"],
)
def test_data_directory_of_another_node_is_rejected_with_remedy(content: bytes, cause: str) -> None:
    disk = MemoryDisk()
    disk.replace("meta.properties", content)
    with pytest.raises(KafkaError, match=cause) as raised:
        check_identity(disk, "cluster-A", NodeId(3))
    assert raised.value.code is ErrorCode.INCONSISTENT_CLUSTER_ID
    assert "give this one its own data directory" in raised.value.message
    assert disk.files["meta.properties"] == content


@pytest.mark.parametrize(
    "content", [b"", b"# only a comment\n", b"version=1\ncluster.id=clu", b"node.id=4\ncrc32c=0\n"]
)
def test_empty_or_corrupt_meta_properties_is_recreated(content: bytes) -> None:
    disk = MemoryDisk()
    disk.replace("meta.properties", content)
    check_identity(disk, "cluster-A", NodeId(3))
    with pytest.raises(KafkaError):
        check_identity(disk, "cluster-A", NodeId(4))


def test_partition_metadata_records_topic_id() -> None:
    disk = MemoryDisk()
    log = open_log(disk)
    assert log.topic_id is None and read_topic_id(disk, DIRECTORY) is None
    topic_id = UUID("12345678-9abc-def0-1234-56789abcdef0")
    log.assign_topic_id(topic_id)
    content = b"version: 0\ntopic_id: EjRWeJq83vASNFZ4mrze8A\n"
    assert disk.files[f"{DIRECTORY}/partition.metadata"] == content + f"crc32c: {crc32c(content):08x}\n".encode()
    assert open_log(disk).topic_id == log.topic_id == topic_id
    write_topic_id(disk, DIRECTORY, UUID(int=5))
    assert read_topic_id(disk, DIRECTORY) == UUID(int=5)
    disk.replace(f"{DIRECTORY}/partition.metadata", b"version: 0\ntopic_id: ?\n")
    assert read_topic_id(disk, DIRECTORY) is None
