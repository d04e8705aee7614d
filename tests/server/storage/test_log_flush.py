"""flush.messages and flush.ms, the recovery point, and flushes that something gets in the way of."""

from __future__ import annotations

import pytest
from log_histories import DIRECTORY, NOW_MS, append, batch_of, configs, fill, log_files, open_log, sync_all

from fencepost.server.storage.log_checkpoints import read_facts
from memory_disk import MemoryDisk

CHECKPOINT = f"{DIRECTORY}/recovery-point-offset-checkpoint"


def test_nothing_is_ever_due_by_default() -> None:
    log = open_log(MemoryDisk(), configs())
    fill(log, 20)
    assert not log.flush_due(NOW_MS + 10**12)


def test_flush_messages_counts_records_since_the_last_flush() -> None:
    disk = MemoryDisk()
    log = open_log(disk, configs().for_topic({"flush.messages": "4"}))
    due = []
    for _ in range(3):
        append(log, batch_of(2))
        due.append(log.flush_due(NOW_MS))
        if due[-1]:
            sync_all(log, disk)
            assert log.recovery_point == log.log_end_offset and not log.flush_due(NOW_MS)
    assert due == [False, True, False]


def test_flush_ms_is_the_age_of_the_oldest_record_that_is_not_synced() -> None:
    disk = MemoryDisk()
    log = open_log(disk, configs().for_topic({"flush.ms": "100"}))
    assert not log.flush_due(NOW_MS + 10**6), "an empty log has no age"
    append(log, batch_of(1), now_ms=NOW_MS + 1000)
    append(log, batch_of(1), now_ms=NOW_MS + 1090)
    assert not log.flush_due(NOW_MS + 1099)
    assert log.flush_due(NOW_MS + 1100)
    sync_all(log, disk, NOW_MS + 1100)
    assert not log.flush_due(NOW_MS + 10**6)


def test_a_flush_covers_every_segment_since_the_recovery_point() -> None:
    disk = MemoryDisk()
    log = open_log(disk)
    fill(log, 10)
    sync_all(log, disk)
    fill(log, 40)
    assert log.has_closed_unflushed
    flush = log.begin_flush()
    assert flush.offset == 150
    assert [path for path in flush.paths if path.endswith(".log")] == log_files(disk)[
        [segment.next_offset > 30 for segment in log.segments].index(True) :
    ]
    assert all(disk.exists(path) for path in flush.paths)
    fill(log, 1)
    for path in flush.paths:
        disk.sync_now(path)
    log.finish_flush(flush, NOW_MS)
    assert (log.recovery_point, log.has_closed_unflushed) == (150, False)


def test_a_truncation_in_between_makes_a_flush_worthless() -> None:
    disk = MemoryDisk()
    log = open_log(disk)
    fill(log, 10)
    flush = log.begin_flush()
    log.truncate_to(6)
    fill(log, 20)
    log.finish_flush(flush, NOW_MS)
    assert log.recovery_point == 0


def test_an_older_flush_that_ends_later_takes_nothing_back() -> None:
    log = open_log(MemoryDisk())
    fill(log, 1)
    older = log.begin_flush()
    fill(log, 1)
    log.finish_flush(log.begin_flush(), NOW_MS)
    log.finish_flush(older, NOW_MS)
    assert log.recovery_point == 6


def test_records_that_are_cut_are_no_longer_called_durable_before_they_go() -> None:
    disk = MemoryDisk()
    log = open_log(disk)
    fill(log, 40)
    sync_all(log, disk)
    log.close()
    assert read_facts(disk, DIRECTORY).recovery_point == 120
    log.truncate_to(50)
    assert log.recovery_point == log.log_end_offset == 48
    assert read_facts(disk, DIRECTORY).recovery_point == 48


def test_the_checkpoint_is_not_written_at_every_flush() -> None:
    disk = MemoryDisk()
    log = open_log(disk, configs())
    fill(log, 1)
    sync_all(log, disk, NOW_MS + 59_999)
    assert not disk.exists(CHECKPOINT)
    fill(log, 1)
    sync_all(log, disk, NOW_MS + 60_000)
    assert read_facts(disk, DIRECTORY).recovery_point == 6


def test_a_recovery_point_that_was_written_with_something_else_is_lowered_before_records_go() -> None:
    disk = MemoryDisk()
    log = open_log(disk)
    fill(log, 4, record_count=1)
    sync_all(log, disk)
    log.advance_log_start_offset(1)
    assert read_facts(disk, DIRECTORY).recovery_point == 4
    log.truncate_to(2)
    assert read_facts(disk, DIRECTORY).recovery_point == 2
    assert open_log(disk).data_loss is None, "nothing was lost"


def test_what_happens_to_a_thousand_partitions_at_once_is_not_synced_for_each(monkeypatch: pytest.MonkeyPatch) -> None:
    disk = MemoryDisk()
    log = open_log(disk)
    fill(log, 1)
    synced: list[str] = []
    monkeypatch.setattr(disk, "replace", lambda path, content: synced.append(path) or disk.put(path, content))
    monkeypatch.setattr(disk, "put", lambda path, content: disk.files.__setitem__(path, bytearray(content)))
    log.assign_epoch(7)  # this replica leads from now on
    log.advance_log_start_offset(2)  # a client deletes records
    assert synced == []
    assert (read_facts(disk, DIRECTORY).log_start.offset, open_log(disk).latest_epoch) == (2, 0)
    fill(log, 40, epoch=7)
    log.truncate_to(50)
    log.advance_log_start_offset(40)
    assert f"{DIRECTORY}/log-start-offset-checkpoint" in synced, "segments went with it"


def test_a_log_start_is_durable_before_a_start_deletes_what_lies_below(monkeypatch: pytest.MonkeyPatch) -> None:
    disk = MemoryDisk()
    log = open_log(disk)
    fill(log, 2)
    log.advance_log_start_offset(6)
    log.roll()
    fill(log, 1)
    done: list[tuple[str, str]] = []
    replace, delete = disk.replace, disk.delete
    monkeypatch.setattr(disk, "replace", lambda path, content: (done.append(("replace", path)), replace(path, content)))
    monkeypatch.setattr(disk, "delete", lambda path: (done.append(("delete", path)), delete(path)))
    assert open_log(disk).log_start_offset == 6
    start = ("replace", f"{DIRECTORY}/log-start-offset-checkpoint")
    gone = ("delete", f"{DIRECTORY}/{0:020}.log")
    assert done.index(start) < done.index(gone)
