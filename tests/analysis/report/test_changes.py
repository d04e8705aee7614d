"""The differences between a run and the same run with a change."""

from dataclasses import replace

from fencepost.analysis.outages.delay import Delay
from fencepost.analysis.outcomes.counts import GroupRecords
from fencepost.analysis.report import RunResult
from fencepost.analysis.report.changes import changed_figures

RUN = RunResult("crash", None, "sim", 1, "as-expected", (), 500, 500, 0, 0, 500, 0, 0, 9.0, "", "")


def test_small_differences_in_large_counts_are_noise():
    assert changed_figures(RUN, replace(RUN, acked=490, consumed=488)) == []


def test_one_lost_record_ranks_above_larger_differences():
    changed = replace(RUN, acked=100, lost=1, groups=(GroupRecords("g", repeated=30),))
    assert changed_figures(RUN, changed) == [
        "Acknowledged records lost: 0 → 1",
        "Records processed twice: 0 → 30",
        "Records acknowledged: 500 → 100",
    ]


def test_longest_wait_is_that_of_the_slowest_producer():
    def with_wait(seconds):
        return replace(RUN, delays=(Delay("p1", "producer", seconds), Delay("g", "group", 60)))

    assert changed_figures(with_wait(30.01), with_wait(12.01)) == ["Longest wait for a write: 30 s → 12 s"]
    assert changed_figures(with_wait(9.5), with_wait(8.1)) == []
