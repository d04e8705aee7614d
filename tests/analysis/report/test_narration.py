"""The lines that a run on real processes prints while it happens."""

import re

import pytest

from fencepost.analysis.report.narration import Narrator
from fencepost.base.ids import NO_NODE
from fencepost.base.trace import events
from fencepost.cli.runs.single_run import narrator_of
from fencepost.scenario import make_plan, read_document, run_in
from fencepost.scenario.library import FOLDER

FAULTS = events.PhaseBegan("faults")


def narrated(*trace):
    """Return the lines about some events of c1, without their times."""
    narrator = Narrator({"b1": 1, "b2": 2}, [])
    lines = [line for event in trace for line in narrator.lines(events.Traced(0, "c1", event))]
    return [line.removeprefix("     0.0s  ") for line in lines]


def metadata(epoch, leader, isr, partition=0, topic="t"):
    return events.PartitionMetadataApplied(topic, partition, leader, epoch, epoch, (1, 2), isr, (), epoch)


@pytest.mark.thorough
def test_demo_introduces_its_nodes_and_reports_each_kill_and_election_once():
    plan = make_plan(read_document((FOLDER / "two-elections.yaml").read_text()))
    narrator = narrator_of(plan)
    lines = [line for traced in run_in("sim", plan, 1, "").trace for line in narrator.lines(traced)]
    expected = r"""The cluster has 3 brokers \(b1, b2, b3\) and 3 controllers \(c1, c2, c3\).
p1 writes to the topic orders with acks=all. r1 reads orders.
     1.0s  (c\d), the active controller, is killed.
     \d.\ds  (?!\1)c\d becomes the active controller, with 2 of 3 Raft votes.
     4.0s  (b\d), the leader of orders-0, is killed.
     \d.\ds  (?!\2)b\d becomes the leader of orders-0. In sync: b\d, b\d.
     8.0s  \1 is started.
     8.0s  \2 is started.
     \d.\ds  The in-sync replicas of orders-0 are now b1, b2, b3."""
    assert re.fullmatch(expected, "\n".join(lines)), lines


def test_metadata_that_a_late_node_replays_is_not_reported():
    history = [metadata(0, 1, (1, 2)), metadata(1, NO_NODE, ()), metadata(2, 2, (2,))]
    replayed = [metadata(0, 1, (1, 2)), metadata(1, NO_NODE, ())]
    assert narrated(FAULTS, *history, *replayed) == ["t-0 has no leader.", "b2 becomes the leader of t-0. In sync: b2."]


def test_only_three_of_the_users_partitions_are_followed():
    keys = [(number, topic) for topic in ("__consumer_offsets", "t") for number in range(10)]
    lines = narrated(FAULTS, *(metadata(leader, leader, (leader,), *key) for leader in (1, 2) for key in keys))
    assert lines[2:] == [
        "b2 becomes the leader of t-2. In sync: b2.",
        "More partitions change, and are not listed here.",
    ]


def test_votes_that_the_trace_lacks_are_not_counted():
    assert narrated(FAULTS, events.ControllerActivated(2)) == ["c1 becomes the active controller."]


def test_network_fault_is_reported_with_its_end():
    steps = events.StepFired("cut", "isolate", ("b1",)), events.StepEnded("cut", "healed")
    assert narrated(FAULTS, *steps) == ["Step: isolate b1", "Step: isolate b1 (healed)"]


def test_step_that_only_waits_is_reported_with_its_condition():
    step = events.StepFired("step-2", "when", (), options="isr(t-0).size == 1")
    assert narrated(FAULTS, step) == ["Step: isr(t-0).size == 1"]


def test_note_cannot_control_the_terminal():
    (line,) = narrated(FAULTS, events.StepFired("n", "note", (), "\033[2Jhello"))
    assert "hello" in line and "\033" not in line


def test_start_and_shutdown_of_the_cluster_are_not_reported():
    end = events.PhaseBegan("end"), events.NodeFaulted("b1", "stopped")
    assert narrated(events.ControllerActivated(1), FAULTS, *end) == []
