"""An election loses a committed record only if the commit came first."""

from __future__ import annotations

import pytest

from fencepost.analysis.cluster.epoch_runs import EpochRuns
from fencepost.analysis.logs.timeline import Leadership, PartitionLog
from fencepost.base.ids import TopicPartition


def log_of_epoch_0(end: int) -> EpochRuns:
    log = EpochRuns()
    log.append(0, end - 1, 0)
    return log


@pytest.mark.parametrize(("first_high_watermark", "dropped"), [(2, []), (4, [3])])
def test_restored_record_counts_as_dropped_only_if_it_was_committed(
    first_high_watermark: int, dropped: list[int]
) -> None:
    leaders = [
        Leadership("b1", 0, 0, log_of_epoch_0(0), first_high_watermark, [4], [5]),
        Leadership("b2", 1, 10, log_of_epoch_0(2)),
        Leadership("b1", 2, 20, log_of_epoch_0(4), 4),
    ]
    log = PartitionLog(TopicPartition("t", 0), leaders=leaders)
    assert [offset for _, offset in log.dropped_commits()] == dropped
