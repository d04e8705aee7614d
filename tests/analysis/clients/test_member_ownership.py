"""`one-owner-at-a-time` follows a static member that leaves, and allows for stale and late responses."""

import pytest
from tests.scenario.run.evidence_runs import document

from fencepost.analysis.invariants.registry import INVARIANTS
from fencepost.base.trace.events import CoordinatorUnloaded, Traced
from fencepost.base.trace.groups import ConsumerAssigned, ConsumerGone, MemberEpochChanged
from fencepost.scenario import make_plan, run_in_simulation


@pytest.mark.parametrize(("epoch", "violations"), [(-2, 0), (2, 1)])
def test_partition_is_free_once_its_static_owner_has_left(epoch, violations):
    invariant = INVARIANTS["one-owner-at-a-time"]()
    events = [
        ConsumerAssigned("g", "a", 1, ("t-0",)),
        MemberEpochChanged("g", "a", epoch),
        ConsumerAssigned("g", "b", 2, ("t-0",)),
    ]
    for time_us, event in enumerate(events):
        invariant.handlers[event.kind](Traced(time_us, "b1", event), event)
    assert invariant.count == violations


OLD = ConsumerAssigned("g", "a", 1, ("t-0",), coordinator_epoch=0)
NEW = ("b2", ConsumerAssigned("g", "b", 2, ("t-0",), coordinator_epoch=1))
EXPIRED = ConsumerGone("g", "a")


@pytest.mark.parametrize(
    ("steps", "violations"),
    [
        ([("b2", EXPIRED), NEW, ("b1", OLD)], 0),
        ([("b2", EXPIRED), ("b1", OLD), NEW], 0),
        ([("b1", EXPIRED), ("b1", MemberEpochChanged("g", "a", 1)), ("b1", OLD), NEW], 1),
        ([NEW], 1),
    ],
    ids=["after the successor", "before the successor", "same coordinator", "owner forgotten"],
)
def test_assignment_repeated_by_a_deposed_coordinator_grants_nothing(steps, violations):
    invariant = INVARIANTS["one-owner-at-a-time"]()
    for time_us, (node, event) in enumerate([("b1", OLD), *steps]):
        invariant.handlers[event.kind](Traced(time_us, node, event), event)
    assert invariant.count == violations


DEPOSED = """
clients:
  w1: {consume: orders, group: g, config: {group.protocol: consumer}}
  w2:
    consume: orders
    group: g
    starts: 600ms
    config: {group.protocol: consumer, socket.connection.setup.timeout.ms: 200}
steps:
  - {id: split, at: 500ms, partition: {cut: ["coordinator(group:g)", w1], main: [rest]}}
  - {id: retry, at: 4s, fail: brokers, clients: [w1], apis: [ConsumerGroupHeartbeat],
     error: COORDINATOR_LOAD_IN_PROGRESS, count: 1}
"""


@pytest.mark.thorough
def test_assignment_repeated_by_isolated_coordinator_is_not_a_violation():
    config = "offsets.topic.num.partitions: 1, group.consumer.session.timeout.ms: 1500"
    config += ", fencepost.safeguards.enable: true"  # w1 gets its assignment before the split
    overrides = ("lab=v2", "duration=5s", f"cluster/config={{{config}, group.consumer.heartbeat.interval.ms: 300}}")
    run = run_in_simulation(make_plan(document(DEPOSED, "one-owner-at-a-time"), None, overrides), 1, "")
    assigned = [one.event for one in run.trace if isinstance(one.event, ConsumerAssigned) and one.event.partitions]
    assert [(one.client, one.coordinator_epoch) for one in assigned[:3]] == [("w1", 0), ("w2", 1), ("w1", 0)]
    assert run.result.checks[0].outcome == "holds"


SUCCESSOR = ConsumerAssigned("g", "b", 3, ("t-0",), coordinator_epoch=0)
REJOINED = MemberEpochChanged("g", "a", 2)


@pytest.mark.parametrize(
    ("events", "violations"),
    [
        ([EXPIRED, OLD, SUCCESSOR], 0),
        ([EXPIRED, REJOINED, OLD, SUCCESSOR], 0),
        ([EXPIRED, SUCCESSOR, OLD], 1),
        ([EXPIRED, REJOINED, ConsumerAssigned("g", "a", 2, ("t-0",), coordinator_epoch=0), SUCCESSOR], 1),
        ([EXPIRED, CoordinatorUnloaded("__consumer_offsets", 0, 0), OLD, SUCCESSOR], 1),
        ([REJOINED, OLD, SUCCESSOR], 0),
        ([OLD, REJOINED, SUCCESSOR], 1),
    ],
    ids=["late", "late after a rejoin", "after the successor", "new epoch", "removal may be lost", "retried", "kept"],
)
def test_response_that_follows_a_removal_or_a_later_epoch_grants_nothing(events, violations):
    invariant = INVARIANTS["one-owner-at-a-time"]()
    for time_us, event in enumerate(events):
        invariant.handlers[event.kind](Traced(time_us, "b1", event), event)
    assert invariant.count == violations
