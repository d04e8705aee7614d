"""A check or a view that starts from a snapshot sees what it would see after replaying the whole trace."""

import asyncio
from pathlib import Path

import pytest
from tests.lab.supervisor.snapshot_views import SHARED_CLUSTER, brokers_view

from fencepost.analysis.invariants.registry import INVARIANTS
from fencepost.analysis.views.frames import Frames
from fencepost.base.trace.events import Traced
from fencepost.lab import LAB
from fencepost.lab.supervisor.trace_log import MARK, TraceLog
from fencepost.scenario.run.checks.evaluation import evaluate_trace

SCENARIOS = Path(__file__).parents[3] / "scenarios"
REUSED_NAME = """
lab: v2
name: reused
duration: 5s
cluster: {brokers: 2, controllers: 1, profile: fast, topics: {orders: {replicas: [[b1, b2]]}}}
clients:
  first: {produce: orders, rate: 20/s, count: 5}
  second: {produce: orders, rate: 5/s, starts: 2600ms}
steps:
  - {id: delete, at: 1s, delete-topic: {topic: orders}}
  - {id: create, at: 2s, create-topic: {topic: orders, replicas: [[b1, b2]]}}
  - {id: replays-metadata, at: 3s, restart: b2}
"""


def marked(spec, trace, mark_us, directory):
    """Return the whole trace with a mark, the checkpoint there, and the events that the log stored after it."""
    before = [one for one in trace if one.time_us < mark_us]
    whole = [*before, Traced(mark_us, LAB, MARK), *trace[len(before) :]]

    async def record():
        log = TraceLog(spec, directory, 1 << 30)
        for traced in whole:
            log.on_event(traced)
        return log.mark, await log.events_since(log.mark)

    return whole, *asyncio.run(record())


def summary(result):
    checks = {check.id: (check.outcome, check.violation_count) for check in result.checks}
    return checks, result.acked, result.lost, result.duplicates, result.leaderless_s


def assert_same_results(text, variant, share, directory):
    spec, trace, start_us, end_us = brokers_view(text, variant)
    mark_us = round(start_us + share * (end_us - start_us))
    whole, mark, recent = marked(spec, trace, mark_us, directory)
    names = list(INVARIANTS)
    expected = evaluate_trace(spec, whole, names, since_us=mark_us)
    found = evaluate_trace(spec, [*mark.snapshot, *recent], names, since_us=mark_us, state_at_mark=mark.state)
    assert summary(found) == summary(expected)
    return found


@pytest.mark.thorough
@pytest.mark.parametrize(("share", "is_lost"), [(0.3, True), (0.45, True), (0.95, False)])
def test_check_from_a_snapshot_finds_only_the_losses_since_its_mark(share, is_lost, tmp_path):
    assert bool(assert_same_results(SHARED_CLUSTER, None, share, tmp_path).lost) == is_lost


@pytest.mark.thorough
@pytest.mark.extended_except(r"\[0\.4-exactly-once-under-kills\]")
@pytest.mark.parametrize("name", ["exactly-once-under-kills", "group-survives-its-coordinator"])
@pytest.mark.parametrize("share", [0.4, 0.8])
def test_check_from_a_snapshot_equals_a_replay_of_the_whole_trace(name, share, tmp_path):
    assert_same_results((SCENARIOS / f"{name}.yaml").read_text(), None, share, tmp_path)


@pytest.mark.thorough
@pytest.mark.parametrize("share", [0.3, 0.5, 0.9], ids=["deleted", "recreated", "written to"])
def test_check_from_a_snapshot_passes_on_a_topic_whose_name_was_used_before_the_mark(share, tmp_path):
    result = assert_same_results(REUSED_NAME, None, share, tmp_path)
    assert summary(result)[0]["no-lost-acks"] == ("holds", 0)


@pytest.mark.thorough
def test_snapshot_does_not_grow_with_the_number_of_records(tmp_path):
    spec, trace, start_us, _ = brokers_view(SHARED_CLUSTER)
    early, late = (marked(spec, trace, start_us + after_us, tmp_path)[1] for after_us in (1_300_000, 1_950_000))
    assert len(late.snapshot) <= len(early.snapshot) + 5


@pytest.mark.thorough
@pytest.mark.parametrize("after_us", [1_500_000, 3_500_000, 4_900_000])
def test_view_from_a_snapshot_shows_the_same_nodes_logs_and_offsets(after_us, tmp_path):
    spec, trace, start_us, _ = brokers_view(SHARED_CLUSTER)
    _, mark, _ = marked(spec, trace, start_us + after_us, tmp_path)

    def shown(events):
        frames = Frames()
        frames.take(events)
        return {
            key: value
            for key, value in frames.state.items()
            if key.startswith(("node/", "partition/", "replica/", "committed/", "owner/", "topic/"))
            and not key.endswith(("/cut", "/lost", "/alone", "/only", "headline", "/condition", "/calm", "/waits"))
            and value
        }

    assert shown(mark.snapshot) == shown(one for one in trace if one.time_us < mark.time_us)
