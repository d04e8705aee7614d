"""A consumer's position stays behind a fetch response that the broker sent and the network lost."""

import pytest

from fencepost.scenario import make_plan, read_document, run_in_simulation

pytestmark = pytest.mark.thorough

SCENARIO = """
lab: v2
name: lost-response
duration: 5s
cluster:
  brokers: 1
  controllers: 1
  profile: fast
  config: {offsets.topic.num.partitions: 1}
  topics: {orders: {}}
clients:
  p1: {produce: orders, rate: 1/s}
  r1: {consume: orders, group: g, commit: after, config: {auto.offset.reset: earliest, fetch.max.wait.ms: 2000}}
steps:
  - {id: lose, at: 1900ms, blackhole: b1 -> r1, ending: reset, for: 600ms}
  - {id: trim, at: 2300ms, delete-records: {partition: orders-0}}
expect:
  - {id: durable, finally: no-lost-acks}
"""


def test_deletion_explains_a_record_whose_response_was_lost():
    result = run_in_simulation(make_plan(read_document(SCENARIO)), 1, "").result
    assert "group-skip" in [anomaly.name for anomaly in result.anomalies]
    assert result.verdict == "as-expected"
