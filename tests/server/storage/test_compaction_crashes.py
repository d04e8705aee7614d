"""Repeated crashes of a compaction with tombstones lose neither the last value of a key nor any offset.

`tests/search/power_loss` enumerates single power losses, on logs with transactions.
"""

from __future__ import annotations

import itertools
from collections.abc import Sequence
from contextlib import suppress
from random import Random

import pytest
from compacted_histories import COMPACTED, KeyedRecord, compact_fully, latest, records_of, walk, write
from hypothesis import given, settings
from hypothesis import strategies as st
from log_histories import DIRECTORY, comparable, headers_of, open_log, producers_of, sync_all

from fencepost.base.ports import Buffer
from fencepost.protocol.records import read_records
from fencepost.server.storage import swap_files
from memory_disk import MemoryDisk


class Crash(Exception):
    """A simulated process crash."""


class CrashingDisk(MemoryDisk):
    """A disk that crashes the process at its nth change. A write is left half done."""

    def __init__(self) -> None:
        super().__init__()
        self.changes = 0
        self.crash_at = -1

    def _count(self) -> bool:
        self.changes += 1
        return self.changes == self.crash_at

    def append(self, path: str, chunks: Sequence[Buffer]) -> None:
        if self._count():
            whole = b"".join(chunks)
            super().append(path, (whole[: len(whole) // 2],))
            raise Crash
        super().append(path, chunks)

    def truncate(self, path: str, size_bytes: int) -> None:
        if self._count():
            raise Crash
        super().truncate(path, size_bytes)

    def replace(self, path: str, content: bytes) -> None:
        if self._count():
            raise Crash
        super().replace(path, content)

    def rename(self, source: str, target: str) -> None:
        if self._count():
            raise Crash
        super().rename(source, target)

    def delete(self, path: str) -> None:
        if self.exists(path) and self._count():
            raise Crash
        super().delete(path)

    def sync_now(self, path: str) -> None:
        if self._count():
            raise Crash
        super().sync_now(path)


def dirty_disk(seed: int, batch_count: int) -> tuple[CrashingDisk, bytes]:
    """Return a disk with a synced log of random keys, values, tombstones and producers, and the log's content."""
    rng = Random(seed)
    disk = CrashingDisk()
    log = open_log(disk, COMPACTED)
    sequences: dict[int, int] = {}
    content = b""
    for number in range(batch_count):
        producer = rng.choice([-1, -1, 5, 6])
        count = rng.randrange(1, 4)
        records = [
            KeyedRecord(rng.choice("abcdefgh"), rng.choice([None, "x" * rng.randrange(60), f"{number}"]), producer)
            for _ in range(count)
        ]
        content += write(log, *records, sequences=sequences)
    sync_all(log, disk)
    return disk, content


def assert_nothing_lost(disk: MemoryDisk, content: bytes) -> None:
    """Assert that the reopened log has each key's last value at its original offset, and no temporary files."""
    log = open_log(disk, COMPACTED)
    originals = {record.offset: record for record in read_records(content)}
    found = records_of(log)
    assert all(originals[record.offset] == record for record in found)
    assert latest(found) == latest(list(originals.values()))
    assert log.log_end_offset == headers_of(content)[-1].next_offset
    last_batches = [(id_, epoch, batches[-1:]) for id_, epoch, batches in comparable(log.producers)]
    assert last_batches == [(id_, epoch, batches[-1:]) for id_, epoch, batches in producers_of(content)]
    suffixes = (swap_files.CLEANED, swap_files.SWAP, swap_files.DELETED)
    assert [name for name in disk.list(DIRECTORY) if name.endswith(suffixes)] == []
    for header in headers_of(walk(log)):
        assert headers_of(log.read(header.last_offset, 1, log.log_end_offset, at_least_one=True))[0] == header


@pytest.mark.thorough
@given(
    seed=st.integers(0, 10_000),
    batch_count=st.integers(20, 90),
    steps=st.lists(st.floats(0, 1), min_size=1, max_size=3),
    loses_power=st.booleans(),
)
@settings(deadline=None, max_examples=150)
def test_crash_at_any_step_retains_last_value_of_each_key(
    seed: int, batch_count: int, steps: list[float], loses_power: bool
) -> None:
    disk, content = dirty_disk(seed, batch_count)
    for step in steps:  # recovery can crash too
        changes = _compact_until(disk, step)
        if loses_power:
            disk.lose_power_with_torn_tail(Random(changes))
    assert_nothing_lost(disk, content)
    log = open_log(disk, COMPACTED)
    sync_all(log, disk)
    compact_fully(log, disk)
    assert_nothing_lost(disk, content)


def _compact_until(disk: CrashingDisk, step: float) -> int:
    """Open and compact the log, crashing after the fraction `step` of the disk changes."""
    dry_run = _copy_disk(disk)
    total = _open_and_compact(dry_run)
    disk.changes = 0
    disk.crash_at = 1 + int(step * total)
    with suppress(Crash):
        _open_and_compact(disk)
    disk.crash_at = -1
    return disk.changes


def _open_and_compact(disk: CrashingDisk) -> int:
    disk.changes = 0
    log = open_log(disk, COMPACTED)
    sync_all(log, disk)
    compact_fully(log, disk)
    return disk.changes


def _copy_disk(disk: CrashingDisk) -> CrashingDisk:
    other = CrashingDisk()
    other.files = {path: bytearray(content) for path, content in disk.files.items()}
    other.synced = dict(disk.synced)
    return other


@pytest.mark.thorough
def test_torn_swap_file_is_rolled_back_without_losing_records() -> None:
    disk, content = dirty_disk(seed=2, batch_count=60)
    total = _open_and_compact(_copy_disk(disk))
    torn = 0
    for step in range(1, total + 1):
        crashing = _copy_disk(disk)
        crashing.crash_at = step
        with suppress(Crash):
            _open_and_compact(crashing)
        for path in [path for path in crashing.files if path.endswith(swap_files.SWAP)]:
            del crashing.files[path][-5:]
            torn += 1
        if torn:
            crashing.crash_at = -1
            assert_nothing_lost(crashing, content)
    assert torn > 3


@pytest.mark.thorough
def test_merged_segment_with_its_earlier_size_survives_a_crash_before_the_checkpoint() -> None:
    for step in itertools.count(1):
        disk = CrashingDisk()
        log = open_log(disk, COMPACTED)
        content = b""
        try:
            for _ in range(2):  # each compaction leaves one record of the same size
                content += write(log, KeyedRecord("a", "value"))
                log.roll()
                sync_all(log, disk)
                if log.log_end_offset == 2:
                    disk.crash_at = disk.changes + step
                compact_fully(log, disk)
        except Crash:
            assert open_log(disk, COMPACTED).data_loss is None
            assert_nothing_lost(disk, content)
        else:
            break
