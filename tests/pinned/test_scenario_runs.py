"""What the traces and reports of single bundled scenarios must show."""

import re

import pytest
from tests.pinned.bundled_runs import about

from fencepost.base.trace.events import (
    CompactionAbandoned,
    CompactionBegan,
    LogCompacted,
    NodeFaulted,
    RecordConsumed,
    RecordSent,
    StepFired,
)
from fencepost.cli.runs.single_run import narrator_of
from fencepost.scenario import RunFolder

pytestmark = pytest.mark.thorough


@about("two-elections")
def test_demo_introduces_its_nodes_and_reports_each_kill_and_election_once(run_of):
    narrator = narrator_of(run_of().plan)
    lines = [line for traced in run_of().trace for line in narrator.lines(traced)]
    expected = r"""The cluster has 3 brokers \(b1, b2, b3\) and 3 controllers \(c1, c2, c3\).
p1 writes to the topic orders with acks=all. r1 reads orders.
     1.0s  (c\d), the active controller, is killed.
     \d.\ds  (?!\1)c\d becomes the active controller, with 2 of 3 Raft votes.
     4.0s  (b\d), the leader of orders-0, is killed.
     \d.\ds  (?!\2)b\d becomes the leader of orders-0. In sync: b\d, b\d.
     8.0s  \1 is started.
     8.0s  \2 is started.
     \d.\ds  \2 joins the in-sync replicas of orders-0."""
    assert re.fullmatch(expected, "\n".join(lines)), lines


@pytest.mark.extended
@about("leader-crash-acks-all")
def test_the_report_of_three_thousand_records_is_small(run_of, tmp_path):
    kept = RunFolder(tmp_path, has_variants=False)
    kept.add(run_of("acks-1").plan, run_of("acks-1").run)
    kept.finish()
    assert kept.report.stat().st_size < 2_000_000


@about("compaction-under-kills")
def test_leaders_are_killed_during_compaction(run_of):
    trace = run_of().trace
    begun: dict[str, int] = {}
    killed_after_us: list[int] = []
    for traced in trace:
        match traced.event:
            case CompactionBegan(topic="prices"):
                begun[traced.node] = traced.time_us
            case LogCompacted(topic="prices") | CompactionAbandoned(topic="prices"):
                del begun[traced.node]
            case NodeFaulted(target=name, state="killed") if name in begun:
                killed_after_us.append(traced.time_us - begun.pop(name))
    assert len(killed_after_us) >= 2, "expected one immediate kill and one delayed kill"
    assert [traced.event.step for traced in trace if isinstance(traced.event, StepFired)].count("leader-dies") == 1


@about("compaction-under-kills")
def test_producers_share_keys_and_consumers_identify_tombstones(run_of):
    trace = run_of().trace
    sent = {traced.event.value: traced for traced in trace if isinstance(traced.event, RecordSent)}
    keys = [{one.event.key for one in sent.values() if one.node == name} for name in ("p1", "p2")]
    assert len(keys[0] & keys[1]) > 40
    given = [traced.event for traced in trace if isinstance(traced.event, RecordConsumed)]
    mine = [event for event in given if event.value in sent]
    assert len(mine) == len(given) - 1, "only the probe record is not from the workload"
    assert all((event.key, event.tombstone) == _key_and_tombstone(sent[event.value].event) for event in mine)
    assert 0 < sum(event.tombstone for event in mine) < len(mine) / 2


def _key_and_tombstone(event: object) -> tuple[str, bool]:
    assert isinstance(event, RecordSent)
    return event.key, event.tombstone
