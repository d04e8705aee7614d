"""`fail` with `topics` or `partitions` fails only that part of a request."""

import pytest

from fencepost.base.trace.clients import RequestFailed
from fencepost.base.trace.events import RecordAcknowledged, RecordConsumed, RecordFailed
from fencepost.base.trace.groups import OffsetCommitted
from fencepost.base.trace.selection import select
from fencepost.lab.errors import LabError
from fencepost.lab.faults.parsing import fault_request
from fencepost.lab.faults.topic_scope import topic_scope
from fencepost.scenario import ScenarioError, make_plan, read_document, run_in

SCENARIO = """
lab: v2
name: one-part
duration: 3s
cluster:
  brokers: 1
  controllers: 1
  profile: fast
  config: {offsets.topic.num.partitions: 1, broker.session.timeout.ms: 60000} # fencing would add other errors
  topics: {orders: {partitions: 2, replication-factor: 1}, audit: {replication-factor: 1}}
clients:
  writer: {produce: orders, rate: 40/s, keys: 20, joins-later: true}
  reader: {consume: orders, group: billing, config: {auto.commit.interval.ms: 200}}
steps:
  - {id: reject, at: 0s, fail: brokers, %s}
  - {id: write, after: reject, start: writer}
"""


def run(options, on="sim", overrides=()):
    return run_in(on, make_plan(read_document(SCENARIO % options), None, overrides), 1, "")


def partitions_during_fault(trace, kind):
    healed_us = next(traced.time_us for traced in trace if getattr(traced.event, "phase", "") == "heal")
    return {traced.event.partition for traced in select(trace, kind) if traced.time_us < healed_us}


@pytest.mark.thorough
@pytest.mark.parametrize("on", ["sim", pytest.param("local", marks=[pytest.mark.live, pytest.mark.extended])])
def test_rejected_partition_stores_nothing_while_the_other_is_written(on):
    found = run("apis: [Produce], partitions: [orders-1], error: INVALID_RECORD", on)
    assert partitions_during_fault(found.trace, RecordAcknowledged) == {0}
    rejected = {traced.event.value for traced in select(found.trace, RecordFailed)}
    assert rejected and rejected.isdisjoint(traced.event.value for traced in select(found.trace, RecordConsumed))
    failures = [traced.event for traced in select(found.trace, RequestFailed) if traced.event.api == "Produce"]
    assert {(event.injected, event.partitions) for event in failures} == {(True, ("orders-1",))}
    assert (found.result.lost, found.result.verdict) == (0, "as-expected")


@pytest.mark.thorough
def test_consumer_reads_the_other_partition_and_catches_up_afterwards():
    options = "apis: [Fetch], topics: orders, partitions: 0, error: NOT_LEADER_OR_FOLLOWER"
    found = run(options, overrides=["overtime=false"])
    assert partitions_during_fault(found.trace, RecordConsumed) == {1}
    (group,) = found.result.groups
    assert group.processed + group.before_subscription == found.result.acked


@pytest.mark.thorough
def test_offsets_of_the_other_partition_are_committed():
    found = run("apis: [OffsetCommit], partitions: orders-0, error: UNKNOWN_TOPIC_OR_PARTITION")
    assert partitions_during_fault(found.trace, OffsetCommitted) == {1}


@pytest.mark.thorough
def test_fault_for_an_unused_topic_hits_nothing():
    found = run("topics: [audit], apis: [Produce, Fetch], error: INVALID_RECORD")
    assert (found.result.failed, found.result.verdict) == (0, "inconclusive")


@pytest.mark.parametrize(
    ("settings", "topics", "partitions"),
    [
        ({"topics": ["a", "b"]}, ("a", "b"), []),
        ({"partitions": ["dead-letters-2"]}, (), ["dead-letters-2"]),
        ({"topics": ["a", "b"], "partitions": ["1"]}, (), ["a-1", "b-1"]),
        ({"topics": ["a", "b"], "partitions": ["a-0"]}, ("b",), ["a-0"]),
    ],
)
def test_listed_partitions_narrow_their_topic(settings, topics, partitions):
    scope = topic_scope(settings)
    assert (scope.topics, list(map(str, scope.partitions))) == (topics, partitions)


@pytest.mark.parametrize(
    ("options", "problem"),
    [
        ("topics: [order]", "topic 'order'"),
        ("topics: []", "an empty list"),
        ("partitions: [orders-2]", "the last is orders-1"),
        ("partitions: [orders]", "write a partition"),
        ("partitions: [-1], topics: [orders]", "write a partition"),
        ("partitions: [1]", "has no topic"),
        ("topics: ['a b']", "not the name of a topic"),
        ("topics: [orders], apis: [JoinGroup]", "a single topic cannot fail in JoinGroup"),
        ("partitions: [orders-0], apis: [Metadata]", "a single partition cannot fail in Metadata"),
    ],
)
def test_scope_that_cannot_take_effect_is_rejected(options, problem):
    with pytest.raises(ScenarioError, match=problem):
        make_plan(read_document(SCENARIO % f"error: INVALID_RECORD, {options}"))


def test_commands_and_methods_have_the_same_options():
    options = {"error": "INVALID_RECORD", "topics": "orders", "partitions": [0]}
    assert fault_request("fail", "b1", options)["settings"] == options | {"topics": ["orders"], "partitions": ["0"]}
    with pytest.raises(LabError, match="has no topic"):
        fault_request("fail", "b1", options | {"topics": None})
