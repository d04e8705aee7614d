"""Recovery after a crash keeps every batch before the corruption, and discards unsynced data after it."""

from __future__ import annotations

from dataclasses import dataclass

import pytest
from hypothesis import example, given, settings
from hypothesis import strategies as st
from log_histories import (
    DIRECTORY,
    NOW_MS,
    append,
    batch_of,
    comparable,
    fill,
    headers_of,
    last_batches,
    log_files,
    open_log,
    producers_of,
    read_all,
    sync_all,
)

from fencepost.server.storage import Log
from fencepost.server.storage.epochs import EpochStart
from fencepost.server.storage.losses import DataLoss
from memory_disk import MemoryDisk

EPOCH_FIELD = range(12, 16)


@dataclass(frozen=True)
class Write:
    """A batch to append, and whether to flush after it."""

    record_count: int
    size: int
    epoch_step: int
    producer: int
    flushed: bool


WRITES = st.lists(
    st.builds(
        Write,
        record_count=st.integers(1, 4),
        size=st.integers(0, 150),
        epoch_step=st.sampled_from([0, 0, 0, 1]),
        producer=st.sampled_from([-1, 5, 6]),
        flushed=st.sampled_from([False, False, False, True]),
    ),
    min_size=1,
    max_size=30,
)


def written_log(disk: MemoryDisk, writes: list[Write]) -> tuple[Log, list[bytes]]:
    """Return a log with these writes, and its batches."""
    log = open_log(disk)
    epoch = 0
    sequences = {5: 0, 6: 0}
    batches = []
    for write in writes:
        epoch += write.epoch_step
        producer = (write.producer, 0, sequences[write.producer]) if write.producer >= 0 else None
        batch = batch_of(write.record_count, size=write.size, producer=producer, timestamp_ms=NOW_MS + len(batches))
        if producer is not None:
            sequences[write.producer] += write.record_count
        append(log, batch, epoch)
        batches.append(bytes(batch))
        if write.flushed:
            sync_all(log, disk)
    return log, batches


def epochs_of(content: bytes) -> tuple[EpochStart, ...]:
    starts: list[EpochStart] = []
    for header in headers_of(content):
        if not starts or header.leader_epoch > starts[-1].epoch:
            starts.append(EpochStart(header.leader_epoch, header.base_offset))
    return tuple(starts)


def assert_consistent(log: Log, expected: bytes) -> None:
    """Assert that the log contains exactly `expected`, and that its indexes, epochs and producer state agree."""
    assert read_all(log) == expected == read_all(log, max_bytes=300)
    headers = headers_of(expected)
    assert log.log_end_offset == (headers[-1].next_offset if headers else 0)
    assert log.recovery_point <= log.log_end_offset
    assert log.epochs == epochs_of(expected)
    assert comparable(log.producers) == last_batches(producers_of(expected))
    for header in headers:
        assert headers_of(log.read(header.last_offset, 1, log.log_end_offset, at_least_one=True))[0] == header
        found = log.offset_for_timestamp(header.max_timestamp)
        assert found is not None and found.offset == header.base_offset


def assert_usable(log: Log, disk: MemoryDisk, expected: bytes) -> None:
    """Assert that an append succeeds and survives a restart."""
    batch = batch_of(2, timestamp_ms=NOW_MS + 1000)
    append(log, batch, max(0, log.latest_epoch))
    assert_consistent(log, expected + batch)
    assert_consistent(open_log(disk), expected + batch)


DAMAGES = ("cut", "flip", "zeros", "junk behind")


@pytest.mark.thorough
@given(
    writes=WRITES,
    position=st.integers(0, 10_000),
    kind=st.sampled_from(DAMAGES),
    also_cut=st.sampled_from([".index", ".snapshot", "-"]),
)
@example(  # the last offset delta of the last batch reads as a negative number
    writes=[Write(1, 63, 0, -1, False), Write(1, 0, 0, -1, False)], position=155, kind="zeros", also_cut="-"
)
@settings(deadline=None, max_examples=200)
def test_recovery_keeps_all_batches_before_corruption(
    writes: list[Write], position: int, kind: str, also_cut: str
) -> None:
    disk = MemoryDisk()
    _, batches = written_log(disk, [Write(w.record_count, w.size, w.epoch_step, w.producer, False) for w in writes])
    position %= sum(map(len, batches))
    intact, within = _batches_before(batches, position)
    _damage(disk, position, kind)
    for path in [path for path in disk.files if path.endswith(also_cut)]:
        disk.files[path] = disk.files[path][:-3]
    log = open_log(disk)
    if kind == "junk behind":
        intact = b"".join(batches)
    elif kind != "cut" and within in EPOCH_FIELD:
        # The CRC excludes the leader epoch, so this batch may be accepted. Earlier batches must still be intact.
        assert read_all(log).startswith(intact)
        return
    assert_consistent(log, intact)
    assert_usable(log, disk, intact)


def _batches_before(batches: list[bytes], position: int) -> tuple[bytes, int]:
    """Return the batches that end at or before `position`, and the relative position within the next batch."""
    end = 0
    for batch in batches:
        if end + len(batch) > position:
            break
        end += len(batch)
    return b"".join(batches)[:end], position - end


def _damage(disk: MemoryDisk, position: int, kind: str) -> None:
    for path in log_files(disk):
        content = disk.files[path]
        if position >= len(content):
            position -= len(content)
        elif kind == "cut":
            del content[position:]
            return
        elif kind == "flip":
            content[position] ^= 0x41
            return
        elif kind == "zeros":
            zeros = 0 if any(content[position:]) else 1
            content[position:] = bytes([zeros]) * (len(content) - position)
            content[position] ^= 0xFF if content[position] == 0 else 0
            return
        else:
            break
    disk.files[log_files(disk)[-1]] += b"\x00\x01junk" * 30


@pytest.mark.thorough
@given(writes=WRITES, survivors_percent=st.integers(0, 100), data=st.data())
@settings(deadline=None, max_examples=200)
def test_power_loss_keeps_flushed_records(writes: list[Write], survivors_percent: int, data: st.DataObject) -> None:
    disk = MemoryDisk()
    log, batches = written_log(disk, writes)
    if data.draw(st.booleans(), label="closed"):
        log.close()
    flushed_offset = log.recovery_point
    disk.lose_power(survivors_percent)
    again = open_log(disk)
    content = read_all(again)
    assert b"".join(batches).startswith(content)
    assert again.log_end_offset >= flushed_offset
    assert_consistent(again, content)
    assert_usable(again, disk, content)


@pytest.mark.thorough
@given(writes=WRITES)
@settings(deadline=None, max_examples=40)
def test_log_is_intact_after_kill_or_clean_shutdown(writes: list[Write]) -> None:
    disk = MemoryDisk()
    log, batches = written_log(disk, writes)
    assert_consistent(open_log(disk.copy()), b"".join(batches))
    sync_all(log, disk)
    log.close()
    assert_consistent(open_log(disk), b"".join(batches))


def test_clean_shutdown_skips_segment_scan() -> None:
    disk = MemoryDisk()
    log = open_log(disk)
    fill(log, 300)
    sync_all(log, disk)
    killed = disk.copy()
    log.close()
    disk.read_bytes = killed.read_bytes = 0
    assert open_log(disk).log_end_offset == open_log(killed).log_end_offset == 900
    assert log.size_bytes < killed.read_bytes
    for path in log_files(disk)[:-1]:
        disk.files[path][100] ^= 1  # a scan would detect this
    assert open_log(disk).log_end_offset == 900


def test_truncated_flushed_segment_reports_loss_and_keeps_later_segments() -> None:
    disk = MemoryDisk()
    log = open_log(disk)
    batches = fill(log, 60)
    sync_all(log, disk)
    log.close()
    first, second = log_files(disk)[:2]
    in_first = disk.size(first) // len(batches[0])
    del disk.files[first][-5:]
    again = open_log(disk)
    expected = batches[: in_first - 1] + batches[in_first:]
    assert read_over_gaps(again) == b"".join(expected)
    assert again.data_loss == DataLoss(first, in_first * 3 - 3, 180, was_synced=True)
    assert again.log_end_offset == again.recovery_point == 180
    again.truncate_to_loss()
    assert_consistent(again, b"".join(batches[: in_first - 1]))
    assert not disk.exists(second)


def read_over_gaps(log: Log) -> bytes:
    """Read all remaining records of a log with lost offsets, as a consumer would."""
    content, offset = b"", log.log_start_offset
    while offset < log.log_end_offset:
        part = log.read(offset, 1 << 20, log.log_end_offset, at_least_one=True)
        content, offset = content + part, headers_of(part)[-1].next_offset
    return content


def test_missing_unflushed_segment_truncates_log() -> None:
    disk = MemoryDisk()
    fill(open_log(disk), 60)
    files = log_files(disk)
    disk.delete(files[2])
    assert open_log(disk).log_end_offset == int(files[2].split("/")[1].split(".")[0])


def test_recovery_discards_older_epoch_batches_after_newer_ones() -> None:
    """After a truncation and a power loss, the old tail can reappear with valid checksums and offsets."""
    disk = MemoryDisk()
    log = open_log(disk)
    old = fill(log, 5, epoch=1)
    log.truncate_to(6)
    new = fill(log, 1, epoch=2)
    disk.files[log_files(disk)[0]] += b"".join(old[3:])
    assert read_all(open_log(disk)) == b"".join([*old[:2], *new])


@pytest.mark.parametrize("lost", ["leader-epoch-checkpoint", "recovery-point-offset-checkpoint"])
@pytest.mark.parametrize("content", [None, b"", b"0\n2\n0 0\n", b"0\n1\nnot a number\n", b"\xff\xfe"])
def test_missing_or_corrupt_checkpoint_is_rebuilt(lost: str, content: bytes | None) -> None:
    disk = MemoryDisk()
    log = open_log(disk)
    batches = fill(log, 20, epoch=1) + fill(log, 20, epoch=2)
    sync_all(log, disk)
    log.close()
    disk.delete(f"{DIRECTORY}/{lost}")
    if content is not None:
        disk.replace(f"{DIRECTORY}/{lost}", content)
    assert_consistent(open_log(disk), b"".join(batches))


def test_empty_directory_reopens_as_empty_log() -> None:
    disk = MemoryDisk()
    assert read_all(open_log(disk)) == b""
    log = open_log(disk)
    assert (log.log_start_offset, log.log_end_offset, log.latest_epoch, log.size_bytes) == (0, 0, -1, 0)


def test_recovery_keeps_flushed_batches_after_a_corrupt_one() -> None:
    disk = MemoryDisk()
    log = open_log(disk)
    first, corrupt, last = fill(log, 3)
    sync_all(log, disk, NOW_MS + 60_000)  # the recovery point is stored at most once a minute
    (unflushed,) = fill(log, 1)  # so the segment is scanned
    (segment,) = log_files(disk)
    disk.damage(segment, len(first) + len(corrupt) - 1)
    again = open_log(disk)
    assert (again.data_loss, again.log_end_offset) == (DataLoss(segment, 3, 9, was_synced=True), 12)
    assert again.read(6, 1 << 20, 12, at_least_one=True) == last + unflushed
