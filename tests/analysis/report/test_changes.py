"""The differences between a run and the same run with a change."""

from dataclasses import replace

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
