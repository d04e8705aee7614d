"""A healed cluster has recovered only when every replica is back, even if stale metadata lists it in the ISR."""

from __future__ import annotations

import pytest

from fencepost.base.trace.events import NodeReady, PartitionMetadataApplied, PhaseBegan
from fencepost.scenario import make_plan, read_document, run_in_simulation

KILLED_AT_THE_LAST_MOMENT = """
lab: v1
name: killed-at-the-last-moment
duration: 5s
cluster:
  brokers: 3
  controllers: 1
  profile: fast
  topics: {orders: {partitions: 1, replication-factor: 3}}
clients:
  p1: {produce: orders, rate: 10/s}
steps:
  - {id: crash, at: 4990ms, kill: one(followers(orders-0)), as: victim}
expect:
  - {id: same, finally: replicas-identical-below-high-watermark}
"""


@pytest.mark.thorough
def test_read_back_waits_for_broker_restarted_within_its_old_session() -> None:
    """The broker is still in the ISR, but cannot register until the session of its previous process has expired."""
    run = run_in_simulation(make_plan(read_document(KILLED_AT_THE_LAST_MOMENT)), 1, "")
    (began_us,) = [one.time_us for one in run.trace if one.event == PhaseBegan("read-back")]
    ready_us = [one.time_us for one in run.trace if isinstance(one.event, NodeReady)]
    assert len(ready_us) == 4, "expected three initial starts and one restart"
    assert max(ready_us) < began_us
    assert run.result.verdict == "as-expected", run.result


REQUEST_WITHOUT_LEADER = """
lab: v1
name: request-without-leader
timer-phases: fixed  # the request must be retried just after the recovery
duration: 8s
cluster:
  brokers: 3
  controllers: 3
  profile: fast
  network: {latency: 2ms, jitter: 500us}
  topics: {orders: {partitions: 1, replication-factor: 3}}
clients:
  p1: {produce: orders, rate: 1/s, config: {enable.idempotence: true}}
  r1: {consume: orders}
steps:
  - {id: cut, at: 1290ms, isolate: controllers, for: 8960ms}
  - {id: move, at: 4816ms, reassign: {partition: orders-0, to: [b1, b2, b3]}, optional: true}
"""


@pytest.mark.thorough
@pytest.mark.extended
def test_request_of_an_interrupted_step_takes_effect_before_the_read_back() -> None:
    """A reassignment is requested while there is no quorum. The next controller applies it after the healing."""
    late_changes = 0
    for seed in range(1, 12):
        run = run_in_simulation(make_plan(read_document(REQUEST_WITHOUT_LEADER)), seed, "")
        began_us = {one.event.phase: one.time_us for one in run.trace if isinstance(one.event, PhaseBegan)}
        changed_us = max(one.time_us for one in run.trace if isinstance(one.event, PartitionMetadataApplied))
        assert changed_us <= began_us["read-back"]
        assert run.result.verdict == "as-expected", run.result.checks
        late_changes += changed_us > began_us["recover"]
    assert late_changes, "the metadata change came too early for this test"
