"""Corrupting any one file of a log, in any way that a disk can, loses at most the records in that file."""

from __future__ import annotations

from collections.abc import Callable, Iterator
from dataclasses import dataclass
from random import Random
from uuid import UUID

import pytest
from log_histories import NOW_MS, configs, headers_of, log_files, open_log, sync_all

from fencepost.base.errors import ErrorCode, KafkaError
from fencepost.protocol.records import EndMarker, build_batch
from fencepost.server.storage import Log, compact, dirty_range
from memory_disk import MemoryDisk

CONFIGS = configs(segment_bytes=1024, index_interval_bytes=200, cleanup_policy="compact", cleaner_min_cleanable_ratio=0)
TOPIC_ID = UUID(int=77)

Damage = Callable[[bytearray, bytes | None, int], bytes | None]

DAMAGES: dict[str, Damage] = {
    "cut": lambda content, old, position: bytes(content[:position]),
    "zeros": lambda content, old, position: bytes(content[:position]) + bytes(len(content) - position),
    "old content": lambda content, old, position: old,
    "wrong byte": lambda content, old, position: (
        bytes(content[:position]) + bytes([content[position] ^ 0x11]) + bytes(content[position + 1 :])
    ),
    "empty": lambda content, old, position: b"",
    "missing": lambda content, old, position: None,
}
"""Each maps a file's content, an older version of it and a position to the corrupt content, or None to delete it."""


@dataclass(frozen=True)
class History:
    """The disk of a log with several epochs, aborted transactions, compaction and a start offset inside a batch."""

    disk: MemoryDisk
    earlier: MemoryDisk


def keyed(number: int) -> bytearray:
    return build_batch([(f"key-{number % 7}".encode(), b"x" * 30, ())] * 2, timestamp_ms=NOW_MS + number)


def transaction(log: Log, epoch: int, is_commit: bool) -> None:
    producers = log.producers
    assert producers.complete_verification(9, producers.begin_verification(9))
    sequence = 0 if (state := producers.get(9)) is None else state.last_sequence + 1
    batch = build_batch(
        [(b"key-9", b"in a transaction", ())],
        timestamp_ms=NOW_MS + log.log_end_offset,
        producer_id=9,
        producer_epoch=0,
        base_sequence=sequence,
        transactional=True,
    )
    log.append_as_leader(memoryview(batch), epoch, NOW_MS)
    log.append_marker(EndMarker(9, 0, is_commit, 0), epoch, NOW_MS, False)


def write(log: Log, epoch: int) -> None:
    for number in range(20):
        log.append_as_leader(memoryview(keyed(number)), epoch, NOW_MS)
        if number % 5 == 0:
            transaction(log, epoch, is_commit=number == 5)


def history(is_stopped: bool) -> History:
    disk = MemoryDisk()
    log = open_log(disk, CONFIGS)
    log.assign_topic_id(TOPIC_ID)
    write(log, 1)
    sync_all(log, disk)
    for path in compact(log, dirty_range(log, log.log_end_offset, NOW_MS), NOW_MS):
        if path is not None:
            disk.sync_now(path)
    log.advance_log_start_offset(3)
    log.checkpoint_log_start()
    write(log, 2)
    sync_all(log, disk)
    log.close()
    earlier = disk.copy()
    log = open_log(disk, CONFIGS)
    write(log, 3)
    log.advance_log_start_offset(16)
    log.checkpoint_log_start()
    log.delete_old_segments()
    for now_ms in (0, 60_000):
        log.remove_deleted_files(now_ms)
    sync_all(log, disk)
    write(log, 4)
    if is_stopped:
        sync_all(log, disk)
        log.close()
    return History(disk, earlier)


def describe(log: Log) -> dict[str, object]:
    """Return the externally visible state of a log."""
    content = read_all(log)
    return {
        "batches": [(header.base_offset, header.crc) for header in headers_of(content)],
        "start": log.log_start_offset,
        "end": log.log_end_offset,
        "epochs": [log.epoch_for_offset(header.base_offset) for header in headers_of(content)],
        "aborted": log.aborted_transactions(content),
        "topic": log.topic_id,
        "data loss": log.data_loss,
        "producers": [(producer_id, state.batches[-1:]) for producer_id, state in log.producers],
        "times": [log.offset_for_timestamp(NOW_MS + number) for number in range(0, 150, 10)],
    }


def read_all(log: Log) -> bytes:
    content, offset = b"", log.log_start_offset
    while offset < log.log_end_offset:
        part = log.read(offset, 700, log.log_end_offset, at_least_one=True)
        content, offset = content + part, headers_of(part)[-1].next_offset
    return content


def damaged(found: History, path: str, damage: str, rng: Random) -> Iterator[MemoryDisk]:
    """Yield copies of the disk with one file corrupted, at a few random positions."""
    content = found.disk.files[path]
    old = found.earlier.files.get(path)
    is_positional = damage in ("cut", "zeros", "wrong byte")
    for position in rng.sample(range(len(content)), min(len(content), 4)) if is_positional else [0]:
        disk = found.disk.copy()
        changed = DAMAGES[damage](content, None if old is None else bytes(old), position)
        if changed is None:
            disk.delete(path)
        else:
            disk.files[path] = bytearray(changed)
        yield disk


@pytest.mark.thorough
@pytest.mark.extended_except("killed-(cut|empty|old)|stopped-wrong|missing")
@pytest.mark.parametrize("damage", DAMAGES)
@pytest.mark.parametrize("is_stopped", [True, False], ids=["stopped", "killed"])
def test_corrupt_index_or_checkpoint_does_not_change_log_state(is_stopped: bool, damage: str) -> None:
    found = history(is_stopped)
    expected = describe(open_log(found.disk.copy(), CONFIGS))
    assert expected["data loss"] is None and expected["aborted"] and expected["start"] == 16
    paths = [path for path in found.disk.files if not path.endswith(".log")]
    kinds = {path.rpartition("/")[2].lstrip("0123456789") for path in paths}
    assert len(kinds) == 9, kinds
    for path in paths:
        for disk in damaged(found, path, damage, Random(1)):
            log = open_log(disk, CONFIGS)
            assert describe(log) == expected, path
            log.append_as_leader(memoryview(keyed(0)), 5, NOW_MS)
            assert open_log(disk, CONFIGS).log_end_offset == log.log_end_offset, path


@pytest.mark.thorough
def test_corrupt_segment_after_clean_shutdown_loses_only_its_own_records() -> None:
    found = history(is_stopped=True)
    expected = batches_of(read_all(open_log(found.disk.copy(), CONFIGS)))
    for path in log_files(found.disk):
        others = expected - batches_of(bytes(found.disk.files[path]))
        for damage in DAMAGES:
            for disk in damaged(found, path, damage, Random(2)):
                log = open_log(disk, CONFIGS)
                readable = batches_of(read_past_damage(log))
                assert others <= readable <= expected, (path, damage)
                loss = log.data_loss
                if readable == expected:
                    assert loss is None
                    continue
                assert loss is not None and loss.path == path and loss.was_synced
                first_lost = min(expected - readable)
                assert loss.offset <= first_lost[0]
                assert {batch for batch in expected if batch[0] < loss.offset} <= readable
                assert open_log(disk, CONFIGS).data_loss == loss
                log.truncate_to_loss()
                assert batches_of(read_all(log)) == {batch for batch in expected if batch[0] < log.log_end_offset}
                log.append_as_leader(memoryview(keyed(0)), 5, NOW_MS)
                assert read_all(open_log(disk, CONFIGS)) == read_all(log)


def batches_of(content: bytes) -> set[tuple[int, int, int]]:
    return {(header.base_offset, header.leader_epoch, header.crc) for header in headers_of(content)}


def read_past_damage(log: Log) -> bytes:
    """Read the whole log like a consumer that skips corrupt offsets."""
    content, offset = b"", log.log_start_offset
    while offset < log.log_end_offset:
        try:
            part = log.read(offset, 700, log.log_end_offset, at_least_one=True)
        except KafkaError as error:
            assert error.code is ErrorCode.CORRUPT_MESSAGE
            assert log.data_loss is not None and log.data_loss.offset <= offset
            offset += 1
            continue
        content, offset = content + part, headers_of(part)[-1].next_offset
    return content
