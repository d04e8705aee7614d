"""Evaluating checks in batches changes neither a run nor its result."""

from dataclasses import replace

import pytest

from fencepost.scenario import make_plan, read_document, run_in_simulation
from fencepost.scenario.run.checks import observer

SCENARIO = """
lab: v1
name: batched
duration: 7s
cluster: {profile: fast, brokers: 3, controllers: 1, topics: {t: {partitions: 1, replication-factor: 3}}}
clients:
  p1: {produce: t, rate: 20/s, acks: all}
  r1: {consume: t}
steps:
  - {id: crash, when: hw(t-0) > 20, kill: leader(t-0), as: victim, for: 3s}
  - {id: idle, after: crash, when: rate(acked(p1)) < 15}
  - {id: again, after: crash + 4s, pause: leader(t-0), for: 100ms}
expect:
  - {id: brief, never: lag(t-0) > 0, verdict: violated}
  - {id: sampled, sometimes: rate(acked(p1)) > 19}
  - {id: failover, eventually: leader(t-0) != $victim, within: 3s, of: crash}
  - {id: durable, finally: no-lost-acks}
"""


@pytest.mark.thorough
def test_triggers_and_conditions_see_the_same_states(monkeypatch):
    plan = make_plan(read_document(SCENARIO))
    batched = run_in_simulation(plan, 1, "")
    monkeypatch.setattr(observer, "_BATCH_SIZE", 0)
    immediate = run_in_simulation(plan, 1, "")
    assert batched.result.verdict == "as-expected" and not batched.result.unfired
    assert batched.trace == immediate.trace
    assert replace(batched.result, wall_s=0) == replace(immediate.result, wall_s=0)
