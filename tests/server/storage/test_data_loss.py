"""A log that is missing durable or committed records reports `data_loss` until the loss is handled."""

from __future__ import annotations

import pytest
from log_histories import DIRECTORY, NOW_MS, SMALL_SEGMENTS, append, batch_of, fill, log_files, open_log, sync_all

from fencepost.protocol.records import build_batch
from fencepost.server.storage import Log
from fencepost.server.storage.losses import DataLoss
from memory_disk import MemoryDisk


def closed_log(batch_count: int = 20) -> MemoryDisk:
    disk = MemoryDisk()
    log = open_log(disk)
    fill(log, batch_count)
    sync_all(log, disk)
    log.close()
    return disk


@pytest.mark.parametrize("damage", ["cut", "emptied", "missing"])
def test_loss_of_synced_records_is_reported_until_handled(damage: str) -> None:
    disk = closed_log()
    last = log_files(disk)[-1]
    if damage == "missing":
        disk.delete(last)
    else:
        del disk.files[last][0 if damage == "emptied" else -5 :]
    log = open_log(disk)
    assert log.log_end_offset < 60
    loss = log.data_loss
    assert loss is not None
    assert (loss.offset, loss.promised_offset, loss.was_synced) == (log.log_end_offset, 60, True)
    assert loss.path.startswith(DIRECTORY) and loss.path in str(loss)
    log.close()
    again = open_log(disk)
    assert again.data_loss == loss, "the loss must survive a restart"
    again.truncate_to_loss()
    assert again.data_loss is None and again.log_end_offset == loss.offset
    assert open_log(disk).data_loss is None


def test_intact_log_reports_no_data_loss() -> None:
    disk = closed_log()
    assert open_log(disk).data_loss is None
    assert Log.open(disk, DIRECTORY, SMALL_SEGMENTS, NOW_MS, high_watermark=60).data_loss is None


def test_power_loss_of_committed_records_is_reported_as_unsynced_loss() -> None:
    disk = MemoryDisk()
    log = open_log(disk)
    fill(log, 2)
    sync_all(log, disk)
    fill(log, 1)
    disk.lose_power(0)
    log = Log.open(disk, DIRECTORY, SMALL_SEGMENTS, NOW_MS, high_watermark=9)
    assert log.data_loss == DataLoss(log_files(disk)[0], 6, 9, was_synced=False)
    log.accept_loss()
    append(log, batch_of(1))
    assert open_log(disk).data_loss is None


def test_missing_directory_with_checkpointed_high_watermark_is_data_loss() -> None:
    log = Log.open(MemoryDisk(), DIRECTORY, SMALL_SEGMENTS, NOW_MS, high_watermark=7)
    assert log.data_loss is not None and (log.data_loss.offset, log.data_loss.promised_offset) == (0, 7)


@pytest.mark.parametrize("is_compacted", [False, True])
@pytest.mark.parametrize("position", [7, 9, 30], ids=["offset", "length", "timestamp"])
@pytest.mark.parametrize("reload", ["restart", "truncation"])
def test_corrupt_batch_does_not_end_its_transaction(reload: str, position: int, is_compacted: bool) -> None:
    disk = MemoryDisk()
    log = open_log(disk)
    if is_compacted:
        log.cleaning.allow_gaps()
    producer = {"producer_id": 7, "producer_epoch": 0, "base_sequence": 0, "transactional": True}
    log.append_as_follower(build_batch([(b"k", b"v", ())], timestamp_ms=NOW_MS, leader_epoch=0, **producer), NOW_MS)
    log.roll()
    fill(log, 3)
    sync_all(log, disk)
    disk.files[log_files(disk)[0]][position] ^= 0x41
    if reload == "restart":
        log.close()
        log = open_log(disk)
    else:
        log.truncate_to(7)
    assert list(log.producers.open_transactions()) == [(7, 0)]
