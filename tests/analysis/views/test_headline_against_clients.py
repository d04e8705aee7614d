"""Over generated faults, a partition's headline agrees with what happens to its acks=all writes."""

from bisect import bisect_left
from random import Random

import pytest

from fencepost.analysis.views.frames import Frames, model_for_frames
from fencepost.analysis.views.headline.status import Condition
from fencepost.base.trace import events
from fencepost.scenario import make_plan, run_in_simulation
from fencepost.scenario.explore.generate import ScheduleGenerator

SECOND = 1_000_000
UNAVAILABLE = (Condition.NO_LEADER, Condition.LEADER_DOWN, Condition.REJECTING)
"""The headlines which state that no acks=all write can succeed."""
OUTCOMES = events.RecordAcknowledged, events.RecordFailed, events.RecordUnknown


def scenario(replicas=3, min_isr=2, profile="kafka"):
    topic = {"partitions": 1, "replication-factor": replicas, "config": {"min.insync.replicas": min_isr}}
    return {
        "lab": "v2",
        "name": "headline",
        "duration": "20s",
        "cluster": {"brokers": 3, "controllers": 3, "profile": profile, "topics": {"t": topic}},
        "clients": {"p1": {"produce": "t", "rate": "4/s", "acks": "all"}},
    }


def sends_of(trace):
    """Return when each send was called and ended, and whether it was acknowledged."""
    own = [traced for traced in trace if traced.node == "p1"]
    called_us = {traced.event.value: traced.time_us for traced in own if isinstance(traced.event, events.RecordSent)}
    return [
        (called_us[traced.event.value], traced.time_us, isinstance(traced.event, events.RecordAcknowledged))
        for traced in own
        if isinstance(traced.event, OUTCOMES)
    ]


def assert_agreement(sends, frames, overdue_us):
    key = "partition/t-0/condition"
    changes = [(frame.time_us, Condition(frame.changes[key])) for frame in frames if key in frame.changes]

    def conditions(first_us, end_us):
        first, end = (bisect_left(changes, (time_us,)) for time_us in (first_us, end_us))
        return [condition for _, condition in changes[first - 1 : end]] if first_us < end_us else []

    assert sends
    for called_us, ended_us, is_acknowledged in sends:
        while_overdue = conditions(called_us + overdue_us, ended_us - SECOND // 10)
        assert not any(condition.is_working for condition in while_overdue), (called_us, ended_us, changes)
        if is_acknowledged:
            assert not all(condition in UNAVAILABLE for condition in conditions(called_us, ended_us)), called_us


@pytest.mark.thorough
@pytest.mark.extended_except(r"\[(1|18)\]")
@pytest.mark.soak_except(r"\[(1|2|6|9|18)\]")
@pytest.mark.parametrize("seed", range(200))
def test_headline_agrees_with_a_producer_under_generated_faults(seed):
    rng = Random(seed)
    document = scenario(*rng.choice([(3, 2), (3, 2), (3, 1), (2, 2), (1, 1)]), rng.choice(["kafka", "fast"]))
    document["steps"] = ScheduleGenerator(make_plan(document), rng, 20, 1).steps()
    trace = run_in_simulation(make_plan(document), seed, "", is_hashing=False).trace
    assert_agreement(sends_of(trace), Frames(model_for_frames(document["clients"])).steps(trace), 2 * SECOND)


@pytest.mark.thorough_except("partition")
@pytest.mark.extended_except("partition|pause|isolate1|drop|slow|disk-full")
@pytest.mark.parametrize(
    "fault",
    [
        {"partition": ["leader(t-0)", "followers(t-0)"]},
        {"hold": "leader(t-0) -> followers(t-0)"},
        {"pause": "leader(t-0)"},
        {"kill": "followers(t-0)"},
        {"isolate": "p1"},
        {"isolate": "leader(t-0)"},
        {"drop": "brokers -> p1"},
        {"lose-reply": "brokers", "apis": ["Produce"]},
        {"slow": "followers(t-0) -> leader(t-0)", "latency": "6s"},
        {"disk-full": "leader(t-0)"},
        {"fail": "brokers", "apis": ["Produce"], "error": "NOT_ENOUGH_REPLICAS"},
    ],
    ids=lambda fault: next(iter(fault)),
)
def test_brokers_alone_show_that_writes_wait(fault):
    document = scenario() | {"steps": [{"id": "fault", "at": "2s", **fault}]}
    trace = run_in_simulation(make_plan(document), 1, "", is_hashing=False).trace
    # After the final healing, only the producer knows that it is still backing off.
    healed_us = next(traced.time_us for traced in trace if traced.event == events.PhaseBegan("heal"))
    sends = [
        (called_us, min(end_us, healed_us), is_acknowledged and end_us < healed_us)
        for called_us, end_us, is_acknowledged in sends_of(trace)
    ]
    assert max(ended_us - called_us for called_us, ended_us, _ in sends) > 5 * SECOND
    # If only responses are dropped, brokers serve five more requests before they can see anything.
    assert_agreement(sends, Frames().steps(traced for traced in trace if traced.node != "p1"), 4 * SECOND)


@pytest.mark.thorough
def test_paused_producer_is_not_waiting_for_its_partition():
    steps = [
        {"id": "far", "at": "500ms", "slow": "brokers -> p1", "latency": "400ms"},
        {"id": "nap", "at": "2s", "pause": "p1", "for": "4s"},
    ]
    document = scenario() | {"duration": "7s", "steps": steps}
    trace = run_in_simulation(make_plan(document), 1, "", is_hashing=False).trace
    assert max(ended_us - called_us for called_us, ended_us, _ in sends_of(trace)) > 3 * SECOND
    frames = Frames(model_for_frames(document["clients"])).steps(trace)
    assert Condition.PRODUCER_WAITING not in [frame.changes.get("partition/t-0/condition") for frame in frames]


@pytest.mark.thorough
@pytest.mark.parametrize(
    ("replicas", "fault", "commits"),
    [(3, {"isolate": "leader(t-0)"}, False), (1, {"partition": ["leader(t-0)", "controllers"]}, True)],
)
def test_stale_leader_is_said_to_commit_only_if_it_does_so_itself(replicas, fault, commits):
    document = scenario(replicas, 1, "fast") | {"duration": "10s", "steps": [{"at": "1s", **fault}]}
    document["clients"]["p1"]["config"] = {"request.timeout.ms": 1000}
    trace = run_in_simulation(make_plan(document), 1, "", is_hashing=False).trace
    headlines = filter(None, (frame.changes.get("partition/t-0/headline") for frame in Frames().steps(trace)))
    details = [detail for text, detail, *_ in headlines if "still acts as the leader" in text]
    assert details
    assert any("still commits" in detail for detail in details) == commits
