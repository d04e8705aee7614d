"""For how long acknowledged records were on only one replica."""

import pytest

from fencepost.analysis.logs.single_copies import SingleCopy
from fencepost.analysis.moments.near_miss import near_miss
from fencepost.analysis.report.terminal import summary
from fencepost.base.trace import events
from fencepost.base.trace.clients import ProduceCompleted
from fencepost.base.trace.gaps import TraceInterrupted
from fencepost.scenario import make_plan, read_document, run_in_simulation

KILL = events.NodeFaulted("b1", "killed")
COPIED = events.BatchAppended("t", 0, "follower", 0, 0, 0)


def acknowledged(acks):
    return ProduceCompleted("p", "t", 0, 0, 1, 0, acks)


def measured(*later, replicas=(1, 2), isr=(1, 2)):
    """Return the near miss of events that are a second apart. The final healing is at 10 s."""
    metadata = events.PartitionMetadataApplied("t", 0, 1, 0, 0, replicas, isr, (), 0)
    trace = [events.Traced(second * 1_000_000, "b1", event) for second, event in enumerate((metadata, *later))]
    return near_miss(trace, ("b1", "b2"), 0, 10_000_000)


def test_time_runs_from_the_acknowledgement_to_the_first_copy():
    assert measured(acknowledged(1), COPIED, KILL) == SingleCopy(1, has_acks_1=True, is_lower_bound=False)


def test_record_that_no_follower_got_before_the_healing_is_a_lower_bound():
    assert measured(KILL, acknowledged(-1), isr=(1,)) == SingleCopy(8, has_acks_1=False, is_lower_bound=True)


@pytest.mark.parametrize(
    "later",
    [
        (acknowledged(1), COPIED),
        (acknowledged(1), COPIED, events.StepFired("s", "kill", ("p",))),
        (COPIED, acknowledged(1), KILL),
        (acknowledged(-1), COPIED, KILL),
        (acknowledged(0), COPIED, KILL),
        (acknowledged(1), TraceInterrupted("b2", "timeout"), KILL),
    ],
    ids=["no fault", "fault of a client", "copied first", "acks=all", "acks=0", "gap"],
)
def test_no_near_miss(later):
    assert measured(*later) is None


def stored_on(*brokers):
    return [(name, events.BatchAppended("t", 0, "leader" if name == "b1" else "follower", 0, 0, 0)) for name in brokers]


@pytest.mark.parametrize(
    ("brokers", "loss", "expected"),
    [
        (("b1", "b2"), events.StepFired("s", "wipe", ("b2",)), SingleCopy(1, False, False, lost_by="b2")),
        (("b1", "b2"), events.PartitionRoleChanged("t", 0, "follower", 0, 0, 0), SingleCopy(1, False, False, "b2")),
        (("b1", "b2"), events.PartitionRoleChanged("t", 0, "follower", 0, 1, 0), None),
        (("b1", "b2", "b3"), events.StepFired("s", "wipe", ("b2",)), None),
    ],
    ids=["wiped", "back without it", "back with it", "two copies remain"],
)
def test_record_is_alone_again_when_its_second_copy_is_lost(brokers, loss, expected):
    metadata = events.PartitionMetadataApplied("t", 0, 1, 0, 0, (1, 2, 3), (1, 2, 3), (), 0)
    steps = [("b1", metadata), *stored_on(*brokers), ("b1", acknowledged(-1)), ("lab", KILL), ("b2", loss)]
    trace = [events.Traced(second * 1_000_000, *step) for second, step in enumerate([*steps, *stored_on("b2")])]
    assert near_miss(trace, brokers, 0, 10_000_000) == expected


def test_topic_with_one_replica_has_no_near_miss():
    assert measured(acknowledged(1), KILL, replicas=(1,), isr=(1,)) is None


@pytest.mark.thorough
@pytest.mark.parametrize(("kill_at", "is_told"), [("5s", True), ("2s", False)], ids=["in time", "lost"])
def test_headline_has_the_near_miss_unless_records_were_lost(kill_at, is_told):
    scenario = f"""
        lab: v2
        name: close-call
        duration: 8s
        cluster: {{controllers: 1, profile: fast, topics: {{orders: {{replicas: [[b1, b2, b3]]}}}}}}
        clients: {{shop: {{produce: orders, rate: 50/s, acks: 1}}}}
        steps:
          - {{at: 1s, slow: followers(orders-0) -> b1, apis: [Fetch], latency: 740ms, for: 3.5s}}
          - {{at: {kill_at}, kill: b1}}"""
    result = run_in_simulation(make_plan(read_document(scenario)), 1, "").result
    assert bool(result.lost) != is_told
    assert ("With acks=1, acknowledged records were on only one replica for up to 0.7 s." in summary(result)) == is_told
