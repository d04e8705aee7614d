"""Truncation, the log start offset, and crashes in the middle of any log operation."""

from __future__ import annotations

from collections.abc import Callable, Sequence
from contextlib import suppress

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st
from log_histories import (
    DIRECTORY,
    NOW_MS,
    SMALL_SEGMENTS,
    append,
    batch_of,
    comparable,
    configs,
    fill,
    headers_of,
    last_batches,
    log_files,
    open_log,
    producers_of,
    read_all,
    sync_all,
)

from fencepost.base.errors import ErrorCode, KafkaError
from fencepost.base.ports import Buffer
from fencepost.protocol.long_work import finish
from fencepost.server.storage import Log
from fencepost.server.storage.epochs import EpochStart
from fencepost.server.storage.log_checkpoints import read_log_checkpoints
from memory_disk import MemoryDisk


@pytest.mark.parametrize("offset", [1, 2, 3, 28, 30, 31, 89])
def test_truncation_keeps_only_batches_below_offset(offset: int) -> None:
    disk = MemoryDisk()
    log = open_log(disk)
    batches = fill(log, 30)
    assert log.truncate_to(offset)
    kept = offset // 3
    for found in (log, open_log(disk)):
        assert found.log_end_offset == kept * 3, "the whole batch that contains the offset is removed"
        assert read_all(found) == b"".join(batches[:kept])
    again = fill(log, 40)
    assert read_all(log) == b"".join(batches[:kept] + again) == read_all(open_log(disk))


def test_truncation_at_log_end_removes_only_empty_epoch() -> None:
    log = open_log(MemoryDisk())
    fill(log, 3, epoch=1)
    log.assign_epoch(2)
    assert not log.truncate_to(10)
    assert not log.truncate_to(9)
    assert log.epochs == (EpochStart(1, 0),), "the epoch without records is removed"


def test_truncation_updates_epochs_and_producer_state() -> None:
    disk = MemoryDisk()
    log = open_log(disk)
    for number in range(20):
        append(log, batch_of(2, producer=(number % 2, 0, number // 2 * 2)), epoch=number // 5)
    for offset in (33, 20, 7):
        log.truncate_to(offset)
        expected = last_batches(producers_of(read_all(log)))
        assert last_batches(comparable(log.producers)) == expected == comparable(open_log(disk).producers)
        assert log.latest_epoch == headers_of(read_all(log))[-1].leader_epoch
    assert log.truncate_to(0)
    assert (len(log.producers), log.epochs, log.log_end_offset) == (0, (), 0)


def test_truncation_deletes_later_snapshots() -> None:
    """Otherwise the next startup would load a stale snapshot and skip the records written since."""
    disk = MemoryDisk()
    log = open_log(disk, configs())
    fill(log, 30)
    log.close()
    log = open_log(disk, configs())
    log.truncate_to(10)
    for sequence in range(10):
        append(log, batch_of(9, producer=(4, 0, sequence * 9)))
    fill(log, 10)
    assert comparable(open_log(disk, configs()).producers) == last_batches(producers_of(read_all(log))) != []


def test_truncation_updates_indexes() -> None:
    disk = MemoryDisk()
    log = open_log(disk, configs(index_interval_bytes=200))
    for number in range(9):
        append(log, batch_of(1, size=100, timestamp_ms=NOW_MS + number * 100))
    log.truncate_to(6)
    append(log, batch_of(1, timestamp_ms=NOW_MS + 5))
    assert log.offset_for_timestamp(NOW_MS + 501) is None
    for found in (log, open_log(disk, configs(index_interval_bytes=200))):
        newest = finish(found.find_max_timestamp())
        assert newest is not None and (newest.timestamp, newest.offset) == (NOW_MS + 500, 5)


def test_recovery_point_is_checkpointed_before_segments_are_truncated() -> None:
    """Otherwise, after a crash in between, newly appended records would be unsynced but below the recovery point."""
    for truncate in (lambda log: log.truncate_to(50), lambda log: log.truncate_fully_and_start_at(50)):
        disk = CountdownDisk()
        log = open_log(disk)
        fill(log, 40)
        sync_all(log, disk)
        log.checkpoint()
        sizes = [disk.size(path) for path in log_files(disk)]
        disk.changes_left = 1
        with pytest.raises(Killed):
            truncate(log)
        assert [disk.size(path) for path in log_files(disk)] == sizes
        assert read_log_checkpoints(disk, DIRECTORY).recovery_point == 50


def test_truncate_fully_restarts_log_at_any_offset() -> None:
    disk = MemoryDisk()
    log = open_log(disk)
    fill(log, 30, epoch=2)
    sync_all(log, disk)
    log.truncate_fully_and_start_at(1000)
    for found in (log, open_log(disk)):
        assert (found.log_start_offset, found.log_end_offset) == (1000, 1000)
        assert (found.epochs, found.size_bytes) == ((), 0)
    append(log, batch_of(1), epoch=3)
    assert open_log(disk).log_end_offset == 1001
    log.truncate_fully_and_start_at(50)
    assert (open_log(disk).log_start_offset, open_log(disk).log_end_offset) == (50, 50)


def test_log_start_offset_only_advances_and_deletes_whole_segments() -> None:
    disk = MemoryDisk()
    log = open_log(disk)
    fill(log, 30, epoch=1)
    fill(log, 30, epoch=2)
    bases = [segment.base_offset for segment in log.segments]
    log.advance_log_start_offset(bases[2] + 1)
    log.advance_log_start_offset(5)
    assert log.checkpoint_log_start() and log.delete_old_segments()
    for found in (log, open_log(disk)):
        assert found.log_start_offset == bases[2] + 1
        assert [segment.base_offset for segment in found.segments] == bases[2:]
        assert found.epochs[0] == EpochStart(1, bases[2] + 1)
    log.advance_log_start_offset(log.log_end_offset)
    assert log.checkpoint_log_start() and log.delete_old_segments()
    assert read_all(log) == b""
    assert (log.epochs, len(log.segments)) == ((EpochStart(2, 180),), 1)
    with pytest.raises(KafkaError) as raised:
        log.advance_log_start_offset(181)
    assert raised.value.code is ErrorCode.OFFSET_OUT_OF_RANGE
    assert all(int(path[-24:-4]) >= bases[-1] for path in log_files(disk))
    assert not [name for name in disk.list(DIRECTORY) if name.endswith(".snapshot") and int(name[:20]) < bases[-1]]


def test_retention_selects_expired_or_excess_segments_below_high_watermark() -> None:
    log = open_log(MemoryDisk())
    fill(log, 60)
    bases = [segment.base_offset for segment in log.segments]
    assert log.retention_offset(NOW_MS + 1000, 180) == 0
    log.reconfigure(configs(retention_ms=100))
    assert log.retention_offset(NOW_MS, 180) == 0
    assert log.retention_offset(NOW_MS + 1_000_000, 180) == 180, "every segment has expired"
    assert log.retention_offset(NOW_MS + 1_000_000, 179) == bases[-1], "uncommitted records are retained"
    assert log.retention_offset(NOW_MS + 1_000_000, bases[2] + 1) == bases[2]
    log.reconfigure(configs(retention_ms=-1, retention_bytes=log.size_bytes - log.segments[0].size_bytes))
    assert log.retention_offset(NOW_MS + 1_000_000, 180) == bases[1]
    log.reconfigure(configs(retention_ms=-1))
    assert log.retention_offset(NOW_MS + 1_000_000_000, 180) == 0


def test_segment_without_timestamps_expires_after_its_last_append() -> None:
    disk, settings = MemoryDisk(), configs(retention_ms=100)
    log = open_log(disk, settings)
    for now_ms in (NOW_MS + 500, NOW_MS + 550):
        append(log, batch_of(timestamp_ms=-1), now_ms=now_ms)
    assert [log.retention_offset(NOW_MS + ms, 2) for ms in (650, 651)] == [0, 2]
    disk.written_ms = NOW_MS + 550
    reopened = open_log(disk, settings, NOW_MS + 600)
    assert [reopened.retention_offset(NOW_MS + ms, 2) for ms in (650, 651)] == [0, 2]


def test_segment_without_timestamps_rolls_by_the_time_of_its_first_append() -> None:
    log = open_log(MemoryDisk(), configs(roll_ms=100))
    for ms in (500, 600, 601, 701):
        append(log, batch_of(timestamp_ms=-1), now_ms=NOW_MS + ms)
    assert [segment.base_offset for segment in log.segments] == [0, 2]


class Killed(BaseException):
    """A simulated process crash."""


class CountdownDisk(MemoryDisk):
    """A disk that crashes the process once `changes_left` is used up. A write is left half done."""

    changes_left = 10**9

    def _count(self) -> None:
        self.changes_left -= 1
        if self.changes_left < 0:
            raise Killed

    def append(self, path: str, chunks: Sequence[Buffer]) -> None:
        joined = b"".join(bytes(chunk) for chunk in chunks)
        if self.changes_left == 0:
            super().append(path, (joined[: len(joined) // 2],))
        self._count()
        super().append(path, chunks)

    def truncate(self, path: str, size_bytes: int) -> None:
        self._count()
        super().truncate(path, size_bytes)

    def replace(self, path: str, content: bytes) -> None:
        self._count()
        super().replace(path, content)

    def rename(self, source: str, target: str) -> None:
        self._count()
        super().rename(source, target)

    def delete(self, path: str) -> None:
        self._count()
        super().delete(path)


Step = Callable[[Log, MemoryDisk, int, int], object]

STEPS: dict[str, Step] = {
    "append": lambda log, _, number, epoch: append(log, batch_of(number % 3 + 1, size=number), epoch),
    "fill": lambda log, _, number, epoch: fill(log, 12, epoch=epoch),
    "lead": lambda log, _, number, epoch: log.assign_epoch(epoch),
    "truncate": lambda log, _, number, epoch: log.truncate_to(_at_percent(log, number)),
    "start at offset": lambda log, _, number, epoch: log.truncate_fully_and_start_at(log.log_end_offset + number),
    "advance": lambda log, _, number, epoch: _delete_below(log, _at_percent(log, number)),
    "flush": lambda log, disk, number, epoch: sync_all(log, disk),
    "checkpoint": lambda log, _, number, epoch: log.checkpoint(),
}
"""The log operations. Each takes a number that varies it, and a leader epoch."""


def _delete_below(log: Log, offset: int) -> None:
    log.advance_log_start_offset(offset)
    log.checkpoint_log_start()
    log.delete_old_segments()


def _at_percent(log: Log, percent: int) -> int:
    return log.log_start_offset + (log.log_end_offset - log.log_start_offset) * percent // 100


def _batches(log: Log) -> dict[int, int]:
    """Return the checksum of each readable batch, by base offset."""
    return {header.base_offset: header.crc for header in headers_of(read_all(log))}


@pytest.mark.thorough
@given(
    steps=st.lists(st.tuples(st.sampled_from(sorted(STEPS)), st.integers(0, 99)), min_size=1, max_size=10),
    changes=st.integers(0, 120),
)
@settings(deadline=None, max_examples=100)
def test_crash_during_any_operation_recovers_state_between_before_and_after(
    steps: list[tuple[str, int]], changes: int
) -> None:
    reference_disk = MemoryDisk()
    log = open_log(reference_disk)
    states = [_batches(log)]
    for epoch, (name, number) in enumerate(steps):
        STEPS[name](log, reference_disk, number, epoch)
        states.append(_batches(log))
    disk = CountdownDisk()
    log = open_log(disk)
    disk.changes_left = changes
    done = 0
    with suppress(Killed):
        for epoch, (name, number) in enumerate(steps):
            STEPS[name](log, disk, number, epoch)
            done += 1
    disk.changes_left = 10**9

    again = open_log(disk)
    before, after = states[done], states[min(done + 1, len(steps))]
    found = _batches(again)
    assert found.items() <= before.items() | after.items()
    assert found.items() >= before.items() & after.items()
    epochs = {header.base_offset: header.leader_epoch for header in headers_of(read_all(again))}
    for entry in again.epochs[1:]:
        assert epochs[entry.start_offset] == entry.epoch
    fill(again, 20, epoch=len(steps))
    assert _batches(open_log(disk)) == _batches(again)


@pytest.mark.thorough
@pytest.mark.parametrize("percent", [0, 20, 70])
def test_interrupted_truncation_keeps_epochs_of_remaining_batches(percent: int) -> None:
    """A leader that lost an epoch entry would make its followers truncate that epoch's records on every fetch."""
    for changes in range(20):
        disk = CountdownDisk()
        log = open_log(disk)
        fill(log, 12, epoch=0), fill(log, 12, epoch=1)
        sync_all(log, disk)
        disk.changes_left = changes
        with suppress(Killed):
            log.truncate_to(_at_percent(log, percent))
        disk.changes_left = 10**9
        again = open_log(disk)
        assert [again.epoch_for_offset(header.base_offset) for header in headers_of(read_all(again))] == [
            header.leader_epoch for header in headers_of(read_all(again))
        ]


def test_crash_test_steps_run_and_disk_crashes_on_demand() -> None:
    disk = CountdownDisk()
    log = open_log(disk, SMALL_SEGMENTS)
    for name in sorted(STEPS):
        STEPS["fill"](log, disk, 0, 0)
        STEPS[name](log, disk, 50, max(0, log.latest_epoch))
    disk.changes_left = 0
    with pytest.raises(Killed):
        append(log, batch_of(1), log.latest_epoch)


def test_fully_expired_log_continues_at_its_end_offset() -> None:
    disk = MemoryDisk()
    log = open_log(disk)
    fill(log, 5, epoch=2)
    log.roll()
    log.advance_log_start_offset(15)
    log.delete_old_segments()
    assert (log.log_start_offset, log.log_end_offset, log.size_bytes, len(log.segments)) == (15, 15, 0, 1)
    log.roll()
    assert len(log.segments) == 1, "an empty segment is not rolled"
    fill(open_log(disk), 1, epoch=2)
    assert open_log(disk).log_end_offset == 18


@pytest.mark.parametrize("only_closed", [True, False])
def test_segment_that_was_sealed_below_the_log_start_costs_no_later_records(only_closed: bool) -> None:
    disk = MemoryDisk()
    log = open_log(disk)
    fill(log, 1)
    log.roll()
    fill(log, 1)
    log.advance_log_start_offset(6)
    log.checkpoint_log_start()
    log.delete_old_segments()  # keeps the active segment, but not its leader epoch
    log.roll()
    fill(log, 2)
    log.finish_flush(log.begin_flush(only_closed=only_closed), NOW_MS)
    log.checkpoint()
    reopened = open_log(disk)
    assert (reopened.log_start_offset, reopened.log_end_offset, reopened.data_loss) == (6, 12, None)
    assert reopened.epochs == (EpochStart(0, 6),)


def test_flush_that_ignores_a_truncation_fails_an_assertion() -> None:
    log = open_log(MemoryDisk())
    fill(log, 3)
    stale_offset = log.log_end_offset
    log.truncate_to(3)
    with pytest.raises(AssertionError, match="outlived a truncation"):
        log.finish_flush(log.begin_flush()._replace(offset=stale_offset), NOW_MS)


def test_truncation_that_keeps_the_recovery_point_fails_an_assertion(monkeypatch: pytest.MonkeyPatch) -> None:
    log = open_log(MemoryDisk())
    fill(log, 3)
    log.finish_flush(log.begin_flush(), NOW_MS)
    monkeypatch.setattr(log, "_lower_recovery_point", lambda offset: None)
    with pytest.raises(AssertionError, match="synced beyond its end at 3"):
        log.truncate_to(3)
