"""Runs that are evaluated from a recording, from which some of a node's events are missing."""

from __future__ import annotations

import pytest
import yaml

from fencepost.base.trace.events import PhaseBegan, RaftVoted, RecordConsumed, Traced
from fencepost.lab.targets.sim import SimTarget
from fencepost.lab.targets.trace_recording import TraceGap, TraceRecording
from fencepost.scenario import make_plan
from fencepost.scenario.run.backends.launch import _simulate, run_in_simulation
from fencepost.scenario.run.phases.runner import run_plan

pytestmark = pytest.mark.thorough

DOCUMENT = yaml.safe_load("""
lab: v2
name: recorded
duration: 3s
cluster: {brokers: 3, controllers: 3, topics: {orders: {replicas: [[b1, b2]]}}}
clients:
  p1: {produce: orders, rate: 10/s, acks: all}
  r1: {consume: orders, config: {auto.offset.reset: earliest}}
steps: [{id: lag, at: 100ms, slow: b2->b1, latency: 1ms}, {id: nap, at: 200ms, pause: b2, for: 100ms, as: napper}]
""")
OF_CLIENTS = yaml.safe_load("""
- {id: durable, finally: no-lost-acks}
- {id: once, finally: no-duplicates}
- {id: ordered, finally: per-partition-order}
- {id: none-lost, finally: lost == 0}
- {id: served, always: outage(p1) < 2s}
- {id: prompt, finally: delay(r1) < 2s}
- {id: no-errors, always: failed(p1) == 0}
""")
OF_NODES = yaml.safe_load("""
- {id: logs, always: log-matching}
- {id: votes, always: raft-one-vote-per-term}
- {id: led, always: leader(orders-0) != $napper}
- {id: full, always: isr(orders-0).size == 2}
- {id: own-view, always: view(b3).leader(orders-0) == b1}
- {id: grows, sometimes: hw(orders-0) > 2}
- {id: early, always: leader(orders-0) == b1, between: [nap, nap.end]}
- {id: at-end, finally: leader(orders-0) == b1}
- {id: available, finally: outage(orders-0) < 2s}
""")


def run_recorded(checks, missing=(), edit=lambda traced: [traced], document=DOCUMENT):
    """Run without the events that the `missing` nodes have in the second second of the fault phase."""
    plan = make_plan({**document, "expect": checks})
    recording = TraceRecording()

    def record(traced):
        if traced.event == PhaseBegan("faults"):
            since_us, until_us = traced.time_us + 1_000_000, traced.time_us + 2_000_000
            recording.gaps += [TraceGap(until_us, f"{node} was away", node, since_us) for node in missing]
        if not any(gap.node == traced.node and gap.since_us < traced.time_us < gap.until_us for gap in recording.gaps):
            recording.events += edit(traced)

    async def recorder():
        return recording

    async def main(simulation):
        simulation.subscribe(record)
        return await run_plan(plan, SimTarget(simulation, plan.cluster), 1, "", recorder=recorder)

    return _simulate(main, plan, 1, is_hashing=False).value.result


def not_holding(result):
    return {check.id: check.outcome for check in result.checks if check.outcome != "holds"}


def test_complete_recording_gives_the_same_checks_as_a_direct_run():
    direct = run_in_simulation(make_plan({**DOCUMENT, "expect": OF_CLIENTS + OF_NODES}), 1, "").result
    assert direct.verdict == "as-expected"
    assert run_recorded(OF_CLIENTS + OF_NODES).checks == direct.checks


def test_gap_of_the_leader_keeps_the_clients_verdict_and_names_the_exempt_checks():
    result = run_recorded([*OF_CLIENTS, {"id": "logs", "always": "log-matching", "optional": True}], ["b1"])
    assert (result.verdict, result.lost) == ("as-expected", 0)
    assert "b1 was away. Not checked: logs, invariants." in result.warnings[0]


@pytest.mark.parametrize(
    ("missing", "withdrawn"),
    [(["b1"], ["led"]), (["b3"], ["own-view"]), (["c1"], ["votes"]), (["c1", "c2"], ["votes", "led", "full"])],
)
def test_gap_withdraws_only_the_checks_that_need_the_node(missing, withdrawn):
    result = run_recorded(OF_CLIENTS + OF_NODES, missing)
    assert not_holding(result) == dict.fromkeys([*withdrawn, "logs", "available", "invariants"], "unknown")
    assert result.verdict == "inconclusive"


def test_loss_fails_despite_a_gap():
    def lose(traced):
        return [] if isinstance(traced.event, RecordConsumed) and traced.event.offset in (14, 15) else [traced]

    result = run_recorded(OF_CLIENTS + OF_NODES, ["b1"], lose)
    assert (result.verdict, result.lost) == ("different", 2)
    assert not_holding(result)["prompt"] == "unknown"
    assert "served" not in not_holding(result)
    assert {not_holding(result)[name] for name in ("durable", "none-lost", "contract")} == {"violated"}


@pytest.mark.parametrize(("acks", "verdict"), [("all", "as-expected"), (1, "different")])
def test_leader_that_is_killed_while_paused_gets_the_verdict_of_a_complete_trace(acks, verdict):
    document = DOCUMENT | {
        "cluster": DOCUMENT["cluster"] | {"profile": "fast"},
        "duration": "6s",
        "clients": {"p1": {"produce": "orders", "rate": "10/s", "acks": acks}},
        "steps": [
            {"id": "lag", "at": "1s", "hold": "b1->b2"},
            {"id": "nap", "at": "1400ms", "pause": "b1"},
            {"id": "crash", "at": "1900ms", "kill": "b1"},
        ],
        "expect": [{"id": "durable", "finally": "no-lost-acks"}],
    }
    direct = run_in_simulation(make_plan(document), 1, "").result
    result = run_recorded(document["expect"], ["b1"], document=document)
    assert (result.verdict, result.lost) == (verdict, direct.lost) and direct.verdict == verdict


def test_violation_before_a_gap_stands():
    def vote_twice(traced):
        votes = [Traced(traced.time_us, "c1", RaftVoted(99, candidate)) for candidate in (101, 102)]
        return [traced, *votes] if traced.event == PhaseBegan("faults") else [traced]

    result = run_recorded([*OF_NODES, {"id": "empty", "always": "hw(orders-0) < 2"}], ["b1", "c1"], vote_twice)
    assert {not_holding(result)[name] for name in ("votes", "empty", "invariants")} == {"violated"}


def test_condition_whose_first_value_falls_in_a_gap_is_unknown():
    document = DOCUMENT | yaml.safe_load("""
    cluster: {profile: fast, brokers: 1, controllers: 1, topics: {orders: {replicas: [[b1]]}}}
    clients:
      p1: {produce: orders, rate: 10/s}
      r1: {consume: orders, group: g, starts: 1100ms}
      r2: {consume: orders, group: g, starts: 2200ms}
    steps: []
    """)
    checks = [{"id": "joined", "always": "generation(g) > 0"}]
    assert not_holding(run_recorded(checks, document=document))["joined"] == "violated"
    assert not_holding(run_recorded(checks, ["b1"], document=document))["joined"] == "unknown"


def test_consumers_waits_after_a_loss_are_unaffected_by_a_controllers_gap():
    document = DOCUMENT | yaml.safe_load("""
    duration: 4s
    cluster: {profile: fast, topics: {orders: {replicas: [[b1, b2, b3]]}}}
    clients:
      p1: {produce: orders, rate: 10/s, acks: 1}
      r1: {consume: orders, config: {auto.offset.reset: earliest}}
    steps: [{id: cut, at: 1s, partition: [[b1], [b2, b3, c1, c2, c3]], for: 2s}]
    """)
    checks = [{"id": "served", "finally": "outage(r1) < 1s"}, {"id": "prompt", "finally": "delay(r1) < 2s"}]
    result = run_recorded(checks, ["c1"], document=document)
    assert result.lost > 0
    assert result.checks[:2] == run_recorded(checks, document=document).checks[:2]
