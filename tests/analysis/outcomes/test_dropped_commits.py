"""An election loses a committed record only if the commit came first."""

from __future__ import annotations

from itertools import product
from random import Random

import pytest

from fencepost.analysis.cluster.epoch_runs import EpochRuns, holdings
from fencepost.analysis.cluster.ranges import END_OF_LOG, Ranges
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


@pytest.mark.parametrize("seed", range(20))
def test_surviving_records_do_not_depend_on_earlier_queries(seed: int) -> None:
    rng = Random(seed)
    log = PartitionLog(TopicPartition("t", 0))
    for epoch in rng.sample(range(6), 6):  # a leader that was cut off takes over late
        inherited = EpochRuns(rng.randrange(4))
        inherited.append(inherited.start, inherited.start + rng.randrange(6), rng.randrange(epoch + 1))
        log.add_leader(Leadership("b1", epoch, 0, inherited))
        for leader, elected in product(rng.sample(log.leaders, len(log.leaders) // 2 + 1), (None, log_of_epoch_0(3))):
            later = [each.inherited for each in log.leaders if each.epoch > leader.epoch]
            *_, held = holdings(leader.epoch, Ranges(range(END_OF_LOG)), [*later, *filter(None, [elected])])
            assert repr(log.surviving(leader, elected)) == repr(held)
