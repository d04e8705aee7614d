"""The `reconfigure` step, and clients that join later."""

from itertools import pairwise

import pytest

from fencepost.base.trace.clients import ProduceCompleted
from fencepost.base.trace.events import RecordConsumed, RecordSent, StepFired
from fencepost.base.trace.groups import OffsetCommitted
from fencepost.scenario import ScenarioError, make_plan, read_document, run_in_simulation

SCENARIO = """
lab: v2
name: changes
duration: 4s
cluster: {{brokers: 3, controllers: 1, topics: {{orders: {{partitions: 2, replication-factor: 3}}}}}}
clients: {{p1: {{produce: orders, {keys}}}, r1: {{consume: orders}}}}
steps: [{steps}]
expect: [{{id: durable, finally: no-lost-acks}}]
"""


def plan_of(steps, keys="rate: 2/s"):
    return make_plan(read_document(SCENARIO.format(steps=steps, keys=keys)))


def split_at_step(run, kind, step="change"):
    fired_us = next(one.time_us for one in run.trace if isinstance(one.event, StepFired) and one.event.step == step)
    found = [one for one in run.trace if isinstance(one.event, kind) and getattr(one.event, "client", one.node) == "p1"]
    return [one.event for one in found if one.time_us < fired_us], [
        one.event for one in found if one.time_us >= fired_us
    ]


@pytest.mark.thorough
@pytest.mark.parametrize(("first", "then", "on_the_wire"), [("all", 1, (-1, 1)), (1, "all", (1, -1))])
def test_new_acks_applies_to_later_records_only(first, then, on_the_wire):
    plan = plan_of(f"{{id: change, at: 2s, reconfigure: {{client: p1, acks: {then}}}}}", f"rate: 2/s, acks: {first}")
    run = run_in_simulation(plan, 1, "")
    assert tuple({one.acks for one in part} for part in split_at_step(run, ProduceCompleted)) == tuple(
        {one} for one in on_the_wire
    )
    assert run.result.verdict == "as-expected"


@pytest.mark.thorough
def test_new_rate_and_partition_interrupt_a_long_wait():
    plan = plan_of("{id: change, at: 2s, reconfigure: {client: p1, rate: 10/s, partition: 1}}", "rate: 1/m")
    before, after = split_at_step(run_in_simulation(plan, 1, ""), RecordSent)
    assert len(before) == 1 and 15 <= len(after) <= 20
    assert {one.partition for one in after} == {1}


@pytest.mark.thorough
def test_blocked_producer_is_replaced_without_waiting_for_its_records():
    steps = (
        """{id: stall, at: 0.8s, pause: b3}, {id: change, at: 2s, reconfigure: {client: p1, acks: 1, partition: 0}}"""
    )
    result = run_in_simulation(plan_of(steps), 1, "").result
    assert result.unknown > 0 and result.verdict == "as-expected"


@pytest.mark.thorough
def test_client_that_joins_later_waits_for_its_start_step():
    run = run_in_simulation(plan_of("{id: change, at: 2s, start: p1}", "rate: 2/s, joins-later: true"), 1, "")
    before, after = split_at_step(run, RecordSent)
    assert (len(before), len(after)) == (0, 4)


@pytest.mark.thorough
def test_keys_change_and_are_removed():
    steps = "{id: change, at: 1.2s, reconfigure: {client: p1, keys: [ann]}}"
    plan = plan_of(steps + ", {id: plain, at: 2.4s, reconfigure: {client: p1, keys: none}}")
    before, after = split_at_step(run_in_simulation(plan, 1, ""), RecordSent)
    assert {one.key for one in before} == {""}
    assert (after[0].key, after[-1].key) == ("ann", "")


@pytest.mark.thorough
def test_group_member_changes_its_speed_and_commits_each_batch():
    steps = "{id: change, at: 5s, reconfigure: {client: w1, work: 1s, commit: after}}"
    document = read_document(SCENARIO.format(steps=steps, keys="rate: 2/s, partition: 0")) | {"duration": "13s"}
    document["clients"]["w1"] = {"consume": "orders", "group": "g", "config": {"auto.offset.reset": "earliest"}}
    run = run_in_simulation(make_plan(document), 1, "")
    fired_us = next(one.time_us for one in run.trace if isinstance(one.event, StepFired))
    later = [one for one in run.trace if one.time_us > fired_us + 1_000_000]
    reads = [one for one in later if isinstance(one.event, RecordConsumed) and one.node == "w1"]
    first_commit = next(one for one in later if isinstance(one.event, OffsetCommitted) and one.event.partition == 0)
    last_read = [one for one in reads if one.time_us <= first_commit.time_us][-1]
    assert min(b.time_us - a.time_us for a, b in pairwise(reads)) >= 1_000_000
    assert first_commit.event.offset == last_read.event.offset + 1
    assert run.result.verdict == "as-expected"


@pytest.mark.parametrize(
    ("change", "keys", "message"),
    [
        ("client: p2, acks: 1", "", "no built-in client 'p2'"),
        ("client: r1, acks: 1", "", "is for producers"),
        ("client: p1", "", "needs acks, rate, partition or keys"),
        ("client: r1, work: 1s", "", "for copiers and for consumers in a group"),
        ("client: p1, commit: auto", "", "for consumers in a group"),
        ("client: p1, keys: 0", "", "must be 1 or more"),
        ("client: p1, keys: [a]", "partitioner: sticky", "chooses the partition"),
        ("client: p1, keys: none", "keys: 2, tombstones: 10%", "need keys"),
        ("client: p1, partition: 2", "", "has 2 partitions"),
        ("client: p1, rate: 5", "", "not a rate"),
        ("client: p1, acks: 1", "config: {enable.idempotence: true}", "needs acks: all"),
        ("client: p1, acks: 1", "library: aiokafka", "needs library: java"),
    ],
)
def test_impossible_change_is_a_validation_error(change, keys, message):
    with pytest.raises(ScenarioError, match=message):
        plan_of(f"{{id: change, at: 1s, reconfigure: {{{change}}}}}", keys)
