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


LAGGING = """
lab: v2
name: lagging
duration: DURATIONs
cluster:
  brokers: [{id: b1, rack: a}, {id: b2, rack: b}]
  controllers: 1
  config:
    replica.selector.class: org.apache.kafka.common.replica.RackAwareReplicaSelector
    replica.lag.time.max.ms: 1000
  topics: {orders: {replicas: [[b1, b2]]}}
clients:
  p: {produce: orders, rate: 1/s, acks: 1}
  r: {consume: orders, library: LIBRARY, config: {client.rack: b, auto.offset.reset: earliest, CONFIG}}
steps:
  - {at: 2s, hold: b2 -> b1, apis: [Fetch], for: HOLDs}
"""


def with_lagging_follower(library, config, seconds):
    text = LAGGING.replace("LIBRARY", library).replace("CONFIG", config)
    text = text.replace("DURATION", str(seconds + 4)).replace("HOLD", str(seconds))
    return run_in_simulation(make_plan(read_document(text)), 1, "")


@pytest.mark.thorough
@pytest.mark.extended_except("3000")
@pytest.mark.parametrize(
    ("library", "config", "seconds", "shortest_s", "longest_s"),
    [
        ("java", "metadata.max.age.ms: 3000", 10, 1, 4),
        ("librdkafka", "topic.metadata.refresh.interval.ms: 3000", 10, 9, 11),
        ("librdkafka", "topic.metadata.refresh.interval.ms: -1", 320, 295, 301),
    ],
)
def test_consumer_leaves_a_lagging_follower_when_its_lease_ends(library, config, seconds, shortest_s, longest_s):
    (delay,) = (one for one in with_lagging_follower(library, config, seconds).result.delays if one.name == "r")
    assert shortest_s <= delay.longest_s <= longest_s


@pytest.mark.thorough
@pytest.mark.parametrize(
    ("library", "kind", "timers"),
    [("java", "lagging-replica", ["metadata.max.age.ms"]), ("librdkafka", "kept-replica", [])],
)
def test_account_of_a_lagging_follower_names_no_request_timeout(library, kind, timers):
    links = with_lagging_follower(library, "", 8).result.accounts[0].links
    assert [[config.name for config in link.configs] for link in links if link.kind == kind] == [
        ["client.rack", *timers]
    ]
