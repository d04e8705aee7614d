"""A group's result: its figures, its headline and the lanes of its partitions."""

import re
from dataclasses import replace

import pytest

from fencepost.analysis.report import RunResult
from fencepost.analysis.report.figures.measurement import figures_of
from fencepost.analysis.report.harm import summary
from fencepost.analysis.report.html.lane_chart import lane_chart
from fencepost.analysis.report.lanes import lane_lines
from fencepost.analysis.report.layout import WIDTH
from fencepost.analysis.report.timeline import OwnerLane, Term, Timeline
from fencepost.scenario import make_plan, read_document, run_in_simulation

EMPTY = RunResult("", None, "sim", 1, "as-expected", (), 0, 0, 0, 0, 0, 0, 0, 0.0, "", "")
SCENARIO = """
lab: v2
name: member-dies
duration: 10s
cluster:
  brokers: 1
  controllers: 1
  config: {offsets.topic.num.partitions: 1, group.min.session.timeout.ms: 1000, group.initial.rebalance.delay.ms: 500}
  topics: {orders: {partitions: 4, replication-factor: 1}}
clients:
  w1: &worker {consume: orders, group: g, config: {session.timeout.ms: 3000, heartbeat.interval.ms: 300}}
  w2: *worker
steps:
  - {id: loss, at: 4s, kill: w2}
variants:
  calm: {patch: {steps: {loss: null}}}
"""


def drawn(lanes):
    return lane_lines(replace(EMPTY, timeline=Timeline(60, owners=tuple(lanes))))


def handed_over(partition, first, second, at_s):
    return OwnerLane(
        "g", "orders", partition, (Term(0, at_s, first), Term(at_s, at_s + 5, None), Term(at_s + 5, 60, second))
    )


def test_partitions_with_one_history_share_a_lane():
    _, heading, shared, single, legend = drawn(handed_over(n, "w1", "w2" if n < 2 else "w3", 20) for n in range(3))
    assert heading.strip() == "owners in group g"
    assert re.fullmatch(r"  orders-0,1 +w1─+░+w2─+ +5.0 s", shared)
    assert re.fullmatch(r"  orders-2 +w1─+░+w3─+ +5.0 s", single)
    assert legend.strip() == "░ nobody reads it"


def test_many_partitions_and_instances_fit_a_terminal():
    lines = drawn(handed_over(n, f"worker-{n // 4 + 1}", f"worker-{n % 12 + 1}", 5 + n) for n in range(48))
    assert len(lines) == 9
    assert max(map(len, lines)) <= WIDTH
    assert lines[-2].startswith("  43 more")
    assert "#1 is worker-1" in lines[-1]


@pytest.mark.thorough
def test_a_killed_member_leaves_its_partitions_unread_until_they_move():
    result = run_in_simulation(make_plan(read_document(SCENARIO)), 1, "").result
    figures = figures_of(result).by_name()
    assert (figures["rebalances(g)"], figures["moved(g)"]) == (1, 2)
    assert "Group g rebalanced once, and 2 of 4 partitions moved." in summary(result)
    first, gap, second = result.timeline.owners[-1].terms
    assert (first.reader, gap.reader, second.reader) == ("w2", None, "w1")
    assert gap.start_s == pytest.approx(4, abs=0.3)
    assert [row.name for row in lane_chart(result).boxes[-2:]] == ["g: orders-0,1", "g: orders-2,3"]


@pytest.mark.thorough
def test_a_group_without_changes_has_no_lanes():
    result = run_in_simulation(make_plan(read_document(SCENARIO), "calm"), 1, "").result
    assert figures_of(result).by_name()["rebalances(g)"] == 0
    assert result.timeline.owners == ()
