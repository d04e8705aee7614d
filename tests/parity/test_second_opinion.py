"""The comparison behind `fencepost run --on sim,kafka`. A simulated run of a changed scenario stands in for Kafka."""

from dataclasses import replace
from datetime import datetime
from functools import cache
from math import inf

import pytest

from fencepost.base.trace.events import ControllerActivated, NodeFaulted, PartitionMetadataApplied, Traced
from fencepost.base.trace.selection import select
from fencepost.lab.errors import LabError
from fencepost.lab.targets.kafka import distribution
from fencepost.lab.targets.kafka.node_files import Lifetime, jvm_times
from fencepost.lab.targets.kafka.observations import JvmTimes, KafkaObservations
from fencepost.parity.outcome import MISSED, UNACKNOWLEDGED, faults_began_s, firings, outcome_of
from fencepost.parity.rerun import rerun
from fencepost.parity.second_opinion import opinion_text, reproduce
from fencepost.parity.tolerances import group_differences, is_covered, outcome_findings
from fencepost.scenario import make_plan, read_document, run_in

SCENARIO = """
lab: v2
name: compared
duration: 3s
cluster:
  brokers: 2
  controllers: 1
  profile: fast
  config: {offsets.topic.num.partitions: 1, offsets.topic.replication.factor: 1}
  topics: {orders: {replicas: [[b1, b2]], records: 3}}
clients:
  p1: {produce: orders, rate: 4/s, count: 2, starts: 2s}
  r1: {consume: orders, group: billing, config: {auto.offset.reset: earliest}}
"""


@cache
def run(*overrides):
    plan = make_plan(read_document(SCENARIO), overrides=overrides)
    return plan, run_in("sim", plan, 1, "")


def lines_for(plan, simulated, kafka):
    results = {"sim": simulated.result, "kafka": replace(kafka.result, target="kafka")}
    return opinion_text(plan, results, reproduce(plan, kafka, attempts=2)).splitlines()


@pytest.mark.thorough
def test_other_records_and_rejected_steps_are_differences():
    step = "steps=[{id: grow, at: 1s, add-partitions: {topic: orders, total: 2}, optional: true}]"
    plan, simulated = run(step)
    assert outcome_of(plan, simulated.trace)["groups"]["billing"]["prefill"] == "111"
    assert lines_for(plan, simulated, simulated)[-1].endswith("agree with Apache Kafka, within 2.5 s.")
    _, other = run(step.replace("at: 1s", "every: 1s"), "clients/r1/config={auto.offset.reset: latest}")
    lines = lines_for(plan, simulated, other)
    assert "  step grow: rejected with INVALID_PARTITIONS on Kafka; fired in the simulator" in lines
    skipped = "3 not processed on Kafka; 3 processed once in the simulator"
    assert f"  billing: 3 of 3 records of prefill have another outcome: {skipped}" in lines


@pytest.mark.thorough
@pytest.mark.parametrize(
    ("common", "change", "difference"),
    [
        (
            ["clients/p1={produce: orders, count: 10, rate: 50/s, size: 2KB}"],
            "cluster/topics/orders/config={max.message.bytes: 1000}",
            "p1: acknowledged is 0 on Kafka and 10 in the simulator",
        ),
        (
            ["steps=[{id: trim, at: 1s, delete-records: {partition: orders-0, before: 1}}]"],
            "steps=[{id: trim, at: 1s, delete-records: {partition: orders-0, before: 3}}]",
            "orders: records of prefill that remain: 0 on Kafka; 2 in the simulator",
        ),
        (
            ["steps=[{id: grow, at: 100ms, add-partitions: {topic: orders, total: 2}}]"],
            "steps=[{id: grow, at: 2800ms, add-partitions: {topic: orders, total: 2}}]",
            "step grow: fired at 2.8 s on Kafka; at 0.1 s in the simulator",
        ),
        (
            [
                "cluster/topics/__transaction_state={replicas: [[b1, b2]]}",
                "clients/p1={produce: orders, rate: 10/s, transactional-id: t, transaction: 500ms, abort-every: 1}",
                "clients/r1/config={auto.offset.reset: earliest, isolation.level: read_committed}",
            ],
            "clients/r1/config={auto.offset.reset: earliest, isolation.level: read_uncommitted}",
            "billing: records of p1 that were processed but not acknowledged",
        ),
    ],
    ids=["short workload", "deleted records", "late step", "aborted records"],
)
def test_difference_is_not_tolerated(common, change, difference):
    plan, kafka = make_plan(read_document(SCENARIO), overrides=tuple(common)), run(*common, change)[1]
    assert difference in "\n".join(map(str, reproduce(plan, kafka, attempts=1).persistent))


@pytest.mark.thorough
@pytest.mark.parametrize(
    ("figures", "difference"),
    [
        ({"lost": 1}, "lost records: 1 on Kafka; 0 in the simulator"),
        ({"failed": 150}, "failed records: 150 on Kafka; 0 in the simulator"),
        ({"leaderless_s": 9.0}, "time without a leader: 9.0 s on Kafka; 0.0 s in the simulator"),
    ],
)
def test_printed_figure_is_compared_even_if_the_traces_agree(figures, difference):
    plan, simulated = run()
    lines = lines_for(plan, simulated, replace(simulated, result=replace(simulated.result, **figures)))
    assert f"  {difference}" in lines
    assert not any("agree with Apache Kafka" in line for line in lines)


@pytest.mark.thorough
def test_agreement_names_the_counts_that_are_only_within_the_tolerance():
    plan, simulated = run("clients/p1={produce: orders, rate: 10/s, count: 6, acks: 1}")
    *_, note, conclusion = lines_for(plan, simulated, replace(simulated, result=replace(simulated.result, lost=1)))
    assert "lost records are not equal" in note
    assert "agree with Apache Kafka" in conclusion


@pytest.mark.extended
def test_rerun_has_kafkas_placement_also_of_internal_and_added_partitions():
    def placement(done):
        events = (one.event for one in select(done.trace, PartitionMetadataApplied))
        return {(event.topic, event.partition): event.replicas for event in events}

    grow = "steps=[{id: grow, at: 1s, add-partitions: {topic: orders, total: 2}}]"
    plan, kafka = run("cluster/brokers=4", "cluster/topics={orders: {replication-factor: 2}}", grow)
    assert len(placement(kafka)) == 3
    assert all(placement(rerun(plan, kafka, attempt)) == placement(kafka) for attempt in (1, 2))


@pytest.mark.thorough
def test_slow_start_explains_a_difference_only_if_it_reproduces_it():
    crash = (
        "duration=10s",
        "cluster/topics/orders={replicas: [[b1]]}",
        "clients={p1: {produce: orders, rate: 2/s}}",
        "steps=[{id: crash, at: 1s, kill: b1, for: 1s}]",
        "expect=[{id: quick, finally: outage(p1) < 4s}]",
    )
    plan, simulated = run(*crash)
    _, slow = run(*crash, "cluster/restarts={startup-time: 6s}")

    def lines_with(times):
        return lines_for(plan, simulated, replace(slow, observed=KafkaObservations({"b1": [JvmTimes(), times]}, None)))

    *_, conclusion, advice = lines_with(JvmTimes(startup_s=5, loading_s=1))
    assert "agree with Apache Kafka" in conclusion and "check quick" in advice
    subjects = {line.partition(":")[0] for line in lines_with(JvmTimes(startup_s=0.5)) if line.startswith("  ")}
    assert subjects == {
        "  check quick",
        "  outage of b1",
        "  outage of p1",
        "  outage of orders-0",
        "  orders-0",
        "  time without a leader",
        "  outage of group billing",
    }


@pytest.mark.thorough
@pytest.mark.parametrize(("handoff_s", "stopped_s"), [(4.2, 5.7), (7, 3.55)])
def test_rerun_copies_a_slow_handoff_unless_a_fault_may_explain_it(handoff_s, stopped_s):
    timers = "cluster/config={broker.heartbeat.interval.ms: 2000, broker.session.timeout.ms: 9000}"
    plan, kafka = run("duration=7s", timers, "clients={}", "steps=[{id: stop, at: 1s, stop: b1}]")
    observed = KafkaObservations({"b1": [JvmTimes(reaction_s=0.5, handoff_s=handoff_s)]}, None)
    trace = rerun(plan, replace(kafka, observed=observed), 0).trace
    stop = next(one for one in select(trace, NodeFaulted) if one.event == NodeFaulted("b1", "stopped"))
    assert stop.time_us / 1e6 - faults_began_s(trace) == pytest.approx(stopped_s, abs=0.1)


@pytest.mark.thorough
@pytest.mark.extended_except("outage of (b3|group)")
@pytest.mark.parametrize(
    ("fault", "subject"),
    [
        ("drop: b3 -> c1", "outage of b3"),
        ("pause: c1", "outage of controllers"),
        ("drop: p1 -> brokers", "outage of p1"),
        ("drop: copier -> brokers, apis: [Produce]", "outage of copier"),
        ("pause: copier", "outage of group copier"),
    ],
)
def test_outage_that_only_one_side_has_is_a_difference(fault, subject):
    topics = ", ".join(f"{name}: {{replicas: [[b1]]}}" for name in ("orders", "copies", "__transaction_state"))
    common = (
        "duration=9s",
        "cluster/brokers=3",
        f"cluster/topics={{{topics}}}",
        "clients={p1: {produce: orders, rate: 2/s}, copier: {transact: orders, to: copies}}",
    )
    short, long = (run(*common, f"steps=[{{id: fault, at: 2s, {fault}, for: {one}}}]") for one in ("600ms", "6s"))
    for (plan, _), (_, kafka) in ((short, long), (long, short)):
        assert subject in {one.subject for one in reproduce(plan, kafka, attempts=2).persistent}


@pytest.mark.parametrize(
    ("kafka", "simulated", "differs"),
    [
        ([(1, 9)], [(3, 5), (6, 11)], False),
        ([(1, 9)], [(1, 3), (6, 9)], True),
        ([(1, inf)], [(2, inf)], False),
        ([(1, inf)], [(1, 60)], True),
    ],
)
def test_outages_must_cover_each_other_within_the_tolerance(kafka, simulated, differs):
    assert (is_covered(kafka, simulated) and is_covered(simulated, kafka)) != differs


@pytest.mark.thorough
@pytest.mark.parametrize(("at", "own", "differs"), [("1s", False, True), ("4s", False, False), ("4s", True, True)])
def test_outage_of_a_broker_may_be_missing_only_just_before_the_final_healing(at, own, differs):
    common, steps = ("duration=6s", "clients={}"), f"steps=[{{id: stop, at: {at}, stop: b2}}]"
    plan, _ = run(*common, *([steps] if own else []))
    _, kafka = run(*common, "cluster/restarts={startup-time: 4s}", steps)
    assert "b2" in [one.name for one in kafka.result.outages if one.duration_s > 4]
    assert ("outage of b2" in {one.subject for one in reproduce(plan, kafka, attempts=1).persistent}) == differs


@pytest.mark.thorough
@pytest.mark.parametrize(
    ("own", "other", "difference"),
    [
        ("stop: b2, for: 1s", "stop: b2, for: 5s", "outage of b2: 1.3 to 6.3 s on Kafka; 1.3 to 2.3 s in the"),
        ("stop: b2, for: 1s", "stop: b1, for: 1s", "step fault: hit b1 on Kafka; hit b2 in the simulator"),
        ("pause: b2, for: 1s", "pause: b2, for: 1s, every: 2s", "step fault/2: hit b2 on Kafka; did not fire in the"),
    ],
    ids=["downtime", "target", "repetition"],
)
def test_step_that_harms_no_client_is_compared_too(own, other, difference):
    (plan, _), (_, kafka) = (
        run("duration=7s", "clients={}", f"steps=[{{id: fault, at: 1s, {one}}}]") for one in (own, other)
    )
    assert difference in "\n".join(map(str, reproduce(plan, kafka, attempts=1).persistent))


@pytest.mark.thorough
@pytest.mark.parametrize("quorum", ["combined=false", "combined=true", "voters=[c1, c2, c3]"])
def test_rerun_has_kafkas_active_controller(quorum):
    crash = "steps=[{id: crash, at: 1s, kill: active-controller}]"
    plan, kafka = run("cluster/brokers=3", "cluster/controllers=3", f"cluster/{quorum}", "clients={}", crash)
    last = plan.cluster.controllers[-1]
    trace = [
        Traced(one.time_us, last, one.event) if isinstance(one.event, ControllerActivated) else one
        for one in kafka.trace
    ]
    assert firings(rerun(plan, replace(kafka, trace=trace), 0).trace)["crash"].text == f"hit {last}"


@pytest.mark.thorough
def test_stall_agrees_although_kafkas_result_takes_it_for_the_wait_for_a_transaction():
    plan, kafka = run(
        "duration=8s", "clients/p1={produce: orders, rate: 4/s}", "steps=[{id: gc, at: 2s, pause: r1, for: 4s}]"
    )
    assert "billing" in [one.name for one in kafka.result.outages]
    omitted = replace(kafka, result=replace(kafka.result, outages=()))
    assert reproduce(plan, omitted, attempts=1).persistent == []
    assert reproduce(plan, replace(omitted, waits={}), attempts=1).persistent != []


@pytest.mark.parametrize(("overtime", "expected"), [(["overtime=false"], UNACKNOWLEDGED), ([], MISSED)])
def test_records_of_the_last_transaction_are_compared_only_if_the_consumer_waits_for_them(overtime, expected):
    plan, done = run(
        *overtime,
        "cluster/topics/__transaction_state={replicas: [[b1, b2]]}",
        "clients/p1={produce: orders, rate: 4/s, transactional-id: t, transaction: 10s}",
    )
    unread = [one for one in done.trace if one.node != "r1"]
    outcomes = outcome_of(plan, unread)["groups"]["billing"]
    assert (set(outcomes["prefill"]), set(outcomes["p1"])) == ({MISSED}, {expected})


@pytest.mark.thorough
@pytest.mark.parametrize(("kafka_s", "copied_s", "differs"), [(1.7, 0.9, False), (0.9, 1.7, False), (4, 0.9, True)])
def test_start_near_the_shortest_outage_does_not_make_a_brokers_whole_downtime_a_difference(kafka_s, copied_s, differs):
    common = "duration=12s", "clients={}", "steps=[{id: crash, at: 1s, kill: b2, for: 5s}]"
    plan, _ = run(*common)
    _, kafka = run(*common, f"cluster/restarts={{startup-time: {kafka_s}s}}")
    observed = KafkaObservations({"b2": [JvmTimes(), JvmTimes(startup_s=copied_s)]}, None)
    opinion = reproduce(plan, replace(kafka, observed=observed), attempts=1)
    assert [any(one.name == "b2" for one in each.outages) for each in (kafka.result, opinion.closest)].count(True) == 1
    assert ("outage of b2" in {one.subject for one in opinion.persistent}) == differs


def test_times_of_a_jvm_leave_out_its_waits_for_the_controller():
    lines = [
        "2026-01-01T10:00:03,000 INFO [BrokerLifecycleManager id=1] Incarnation x of broker 1",
        "2026-01-01T10:00:12,000 INFO Transitioning from STARTING to RECOVERY.",
        "2026-01-01T10:00:13,500 INFO Waiting for the broker to be unfenced",
        "2026-01-01T10:00:23,500 INFO Terminating process due to signal SIGTERM",
        "2026-01-01T10:00:24,000 INFO Beginning controlled shutdown.",
        "2026-01-01T10:00:28,000 INFO The controller has asked us to exit controlled shutdown.",
    ]
    began_s = datetime.fromisoformat("2026-01-01T10:00:00").timestamp()
    assert jvm_times(lines, Lifetime(began_s, began_s + 30), is_broker=True) == JvmTimes(3, 1.5, 2, 0.5, 4)
    assert jvm_times(lines, Lifetime(began_s, began_s + 2, was_killed=True), is_broker=True) == JvmTimes(inf)


@pytest.mark.parametrize(
    ("kafka", "simulated", "differs"),
    [
        ("0" * 10 + "1" * 20, "1" * 30, False),
        ("0" * 11 + "1" * 19, "1" * 30, True),
        ("0" * 15 + "1" * 15, "1" * 15 + "0" * 15, True),
        ("2" * 11 + "1" * 19, "1" * 30, True),
        ("-" * 15 + "1" * 15, "1" * 30, False),
    ],
)
def test_outcomes_of_a_group_may_differ_for_the_records_of_two_and_a_half_seconds(kafka, simulated, differs):
    outcomes = ({"groups": {"billing": {"p1": text}}} for text in (kafka, simulated))
    assert bool(group_differences(make_plan(read_document(SCENARIO)), "billing", *outcomes)) == differs


@pytest.mark.parametrize(("returns_s", "differs"), [(11.0, False), (13.0, True)])
def test_only_a_short_interruption_of_a_state_may_be_missing(returns_s, differs):
    steady = [[0.0, "leader b1"]]
    timelines = steady, [*steady, [10.0, "leader none"], [returns_s, "leader b1"]]
    outcomes = ({"partitions": {"orders-0": timeline}, "producers": {}} for timeline in timelines)
    assert any(outcome_findings(make_plan(read_document(SCENARIO)), *outcomes)) == differs


def test_missing_kafka_is_reported_with_a_way_to_get_it(monkeypatch, tmp_path):
    monkeypatch.setattr(distribution, "_cache", lambda: tmp_path)
    monkeypatch.setattr(distribution.shutil, "which", lambda name: name)
    with pytest.raises(LabError) as missing:
        distribution.find_distribution()
    assert "kafka.apache.org/downloads" in missing.value.remedy
