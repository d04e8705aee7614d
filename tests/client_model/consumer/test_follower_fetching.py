"""A consumer reads from the replica in its rack (KIP-392), and returns to the leader when that replica fails."""

from itertools import groupby

import pytest

from fencepost.base.trace.clients import RecordsFetched
from fencepost.scenario import make_plan, read_document, run_in_simulation

SCENARIO = """
lab: v2
name: racks
duration: 5s
cluster:
  brokers: [{id: b1, rack: a}, {id: b2, rack: b}, {id: b3, rack: c}]
  controllers: 1
  profile: fast
  config: {replica.selector.class: org.apache.kafka.common.replica.RackAwareReplicaSelector}
  topics: {orders: {replicas: [[b1, b2, b3]]}}
clients:
  p1: {produce: orders, rate: 10/s}
  r1: {consume: orders, config: {client.rack: b, auto.offset.reset: earliest}}
steps:
  - {id: crash, at: 2s, kill: b2}
"""


@pytest.mark.thorough
def test_consumer_reads_from_its_rack_until_that_broker_crashes():
    run = run_in_simulation(make_plan(read_document(SCENARIO)), 1, "")
    sources = [one.node for one in run.trace if isinstance(one.event, RecordsFetched) and one.event.client == "r1"]
    assert [node for node, _ in groupby(sources)][:2] == ["b2", "b1"]
    assert run.result.verdict == "as-expected"
