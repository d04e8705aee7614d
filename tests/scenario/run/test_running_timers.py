"""A wait that a timer or a throttle is going to end is no failure to recover."""

import pytest

from fencepost.analysis.report import harm
from fencepost.scenario import make_plan, read_document, run_in_simulation

pytestmark = pytest.mark.thorough

DEPLOYMENT = """
lab: v2
name: static-deployment
duration: 40s
cluster: {brokers: 1, controllers: 1, config: {offsets.topic.num.partitions: 1}, topics: {spans: {partitions: 4}}}
clients:
  agent: {produce: spans, rate: 1/s}
  pod:
    consume: spans
    group: metrics
    instances: 2
    config: {group.instance.id: pod, session.timeout.ms: 180000, partition.assignment.strategy: cooperative-sticky}
steps: [{id: deploy, at: 15s, rolling-restart: pod, surge: 1, up: 10s}]
"""
QUOTA = """
lab: v2
name: quota
duration: 6s
cluster:
  brokers: 1
  controllers: 1
  config: {offsets.topic.num.partitions: 1}
  topics: {orders: {partitions: 1, records: 45, record-size: 10KB}}
clients:
  worker: {consume: orders, group: billing, starts: 1s, config: {auto.offset.reset: earliest}}
steps: [{at: 0s, quota: {client: worker, consumer-byte-rate: 2500B/s}}]
"""
MUTED_PRODUCER = """
lab: v2
name: muted
duration: 4s
cluster: {brokers: 1, controllers: 1, topics: {orders: {partitions: 1}}}
clients:
  shop: {produce: orders, rate: 2/s, size: 10KB}
steps: [{at: 0s, quota: {client: shop, producer-byte-rate: 20B/s}}]
"""
REASSIGNMENT = """
lab: v2
name: move-and-stop
duration: 6s
cluster:
  controllers: 1
  config: {replica.fetch.max.bytes: 100000}
  topics: {orders: {replicas: [[b1, b2]], records: 200, record-size: 10KB, config: {min.insync.replicas: 2}}}
clients:
  shop: {produce: orders, rate: 1/s}
steps:
  - {at: 1s, reassign: {partition: orders-0, to: [b1, b3], throttle: 5KB/s}}
  - {at: 3s, stop: b2}
"""
SCALED_IN = ("duration=16s", "steps=[{at: 12s, scale: pod, to: 0}]")


def result_of(text, *overrides):
    return run_in_simulation(make_plan(read_document(text), None, overrides), 1, "", is_hashing=False).result


@pytest.mark.extended_except(r"\[(?!move)")
@pytest.mark.parametrize(
    ("text", "timeouts_s"), [(DEPLOYMENT, 350), (QUOTA, 320), (REASSIGNMENT, 140)], ids=["sessions", "quota", "move"]
)
def test_overtime_lasts_until_a_slow_wait_ends(text, timeouts_s):
    result = result_of(text)
    assert result.verdict == "as-expected" and result.overtime.until_s > timeouts_s
    assert not result.has_outlasted_timeouts and not any(delay.is_lower_bound for delay in result.delays)


@pytest.mark.parametrize(
    ("text", "timer"), [(DEPLOYMENT, "the session of pod-"), (MUTED_PRODUCER, "the throttle")], ids=["session", "quota"]
)
def test_client_that_a_timer_holds_up_after_the_healing_is_not_called_stuck(text, timer):
    result = result_of(text, "overtime=false")
    assert result.verdict == "inconclusive" and timer in result.checks[-1].detail


def test_group_that_is_scaled_to_zero_needs_no_overtime():
    result = result_of(DEPLOYMENT, *SCALED_IN)
    assert result.overtime is None and "did not recover" not in " ".join(harm.summary(result))


@pytest.mark.parametrize("condition", ["delay(group:metrics) < 20s", "consumed >= acked"])
def test_group_that_is_scaled_to_zero_still_fails_its_checks(condition):
    assert result_of(DEPLOYMENT, *SCALED_IN, f"expect=[{{finally: '{condition}'}}]").verdict == "different"
