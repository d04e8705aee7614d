"""A log without records defers writing its files until the first append."""

from __future__ import annotations

from random import Random
from uuid import UUID

import pytest
from log_histories import DIRECTORY, NOW_MS, batch_of, configs, open_log

from fencepost.runtime.sim.disk import SimDisk
from fencepost.server.storage import Log
from fencepost.server.storage.epochs import LeaderEpochs
from memory_disk import MemoryDisk


def test_elections_and_restarts_write_nothing_until_the_first_record() -> None:
    disk = MemoryDisk()
    log = open_log(disk)
    log.assign_topic_id(UUID(int=8))
    for epoch in (1, 2, 3):
        log.close()
        log = open_log(disk)
        log.assign_epoch(epoch)
    assert (log.topic_id, disk.list(DIRECTORY)) == (UUID(int=8), [f"{0:020}.log", "partition.metadata"])
    log.append_as_leader(memoryview(bytearray(batch_of(2))), 3, NOW_MS)
    assert LeaderEpochs(disk, DIRECTORY).entries == ((3, 0),)
    disk.delete(f"{DIRECTORY}/leader-epoch-checkpoint")
    assert open_log(disk).log_end_offset == 2


def test_empty_log_with_checkpointed_high_watermark_reports_data_loss() -> None:
    disk = MemoryDisk()
    open_log(disk).assign_topic_id(UUID(int=8))
    assert Log.open(disk, DIRECTORY, configs(), NOW_MS, high_watermark=5).data_loss is not None
    assert open_log(disk).data_loss is not None


@pytest.mark.parametrize("is_restarted", [False, True])
def test_power_loss_never_leaves_records_without_their_topic_id(is_restarted: bool) -> None:
    for seed in range(20):
        disk = SimDisk("b1", Random(seed), lambda: 0.0, 30_000)
        log = open_log(disk)
        log.assign_topic_id(UUID(int=8))
        if is_restarted:
            log = open_log(disk)
        log.append_as_leader(memoryview(bytearray(batch_of(2))), 0, NOW_MS)
        disk.lose_power()
        assert open_log(disk).topic_id == UUID(int=8)
