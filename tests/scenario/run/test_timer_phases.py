"""A seed draws the phases of periodic timers, except in the runs that a file's author relies on."""

from itertools import pairwise
from random import Random

import pytest

from fencepost.base.trace.events import ControllerActivated, RecordSent
from fencepost.base.trace.selection import select
from fencepost.runtime.sim.phases import seeded_phases
from fencepost.scenario import make_plan, read_document, run_in_simulation
from fencepost.scenario.explore.budget import explored
from fencepost.scenario.language.planning.resolved import resolved_document

STALLED_FOLLOWER = read_document("""
lab: v2
name: stalled-follower
duration: 8s
cluster:
  brokers: 2
  controllers: 1
  config: {replica.lag.time.max.ms: 4000}
  topics: {orders: {replicas: [[b1, b2]]}}
clients:
  p1: {produce: orders, rate: 2/s}
steps:
  - {id: cut, at: 1700ms, hold: b2 -> b1, apis: [Fetch]}
expect:
  - {id: soon, eventually: isr(orders-0).size == 1, within: 5s, of: cut}
  - {id: in-time, eventually: isr(orders-0).size == 1, within: 6100ms, of: cut}
""")
RESTARTS = read_document("""
lab: v2
name: restarts
duration: 10s
timer-phases: varied
cluster:
  brokers: 1
  controllers: 3
  profile: fast
  config: {offsets.topic.num.partitions: 1, group.initial.rebalance.delay.ms: 0}
  topics: {orders: {partitions: 1, replication-factor: 1}}
clients:
  p1: {produce: orders, rate: 2/s}
  late: {produce: orders, rate: 2/s, starts: 1s}
  classic: {consume: orders, group: a}
  python: {consume: orders, group: c, library: aiokafka}
  modern: {consume: orders, group: b, config: {group.protocol: consumer}}
steps:
  - {id: failover, at: 7s, kill: c1, for: 2s}
  - {id: broker, at: 7s, kill: b1, for: 1s}
  - {id: client, at: 7s, kill: p1, for: 1s}
""")
VIOLATION = {"expect": [{"id": "durable", "finally": "no-lost-acks", "verdict": "violated"}]}


def test_only_the_first_interval_of_a_timer_is_shortened():
    phases = seeded_phases(2, "b1")
    assert 0 < phases.delay_ms("check", 15_000) < 15_000
    assert phases.delay_ms("check", 15_000) == 15_000


def test_phase_does_not_depend_on_other_timers():
    phases = seeded_phases(2, "b1")
    assert phases.elapsed("other") != phases.elapsed("check") == seeded_phases(2, "b1").elapsed("check")


@pytest.mark.parametrize(
    ("keys", "varied_seeds"),
    [
        ({}, [2, 3]),
        ({"seed": 3}, [1, 2]),
        ({"timer-phases": "fixed"}, []),
        ({"timer-phases": "varied"}, [1, 2, 3]),
        (VIOLATION, []),
        (VIOLATION | {"timer-phases": "varied"}, [1, 2, 3]),
        (VIOLATION | {"step-jitter": "100ms"}, [2, 3]),
    ],
)
def test_seeds_that_vary_phases_also_do_so_when_saved(keys, varied_seeds):
    plan = make_plan(STALLED_FOLLOWER | keys)
    assert [seed for seed in (1, 2, 3) if plan.varies_phases(seed)] == varied_seeds
    assert [seed for seed in (1, 2, 3) if make_plan(resolved_document(plan, seed)).varies_phases(seed)] == varied_seeds


def test_explore_varies_phases_unless_the_file_fixes_them():
    assert make_plan(explored(STALLED_FOLLOWER, 5)).varies_phases(5)
    assert not make_plan(explored(STALLED_FOLLOWER | {"timer-phases": "fixed"}, 5)).varies_phases(5)


@pytest.mark.thorough
@pytest.mark.parametrize(("keys", "failed"), [({}, {"soon"}), ({"timer-phases": "fixed"}, set())])
def test_stalled_follower_leaves_the_isr_after_up_to_one_and_a_half_lag_times(keys, failed):
    plan = make_plan(STALLED_FOLLOWER | keys)
    results = [run_in_simulation(plan, seed, "").result for seed in range(1, 7)]
    assert results[0].verdict == "as-expected"
    assert {check.id for result in results for check in result.checks if not check.is_as_expected} == failed


@pytest.mark.thorough
@pytest.mark.parametrize(
    ("silence", "verdicts"), [("6900ms", {"as-expected"}), ("8800ms", {"as-expected", "different"})]
)
def test_fault_at_the_start_meets_a_session_that_is_up_to_one_heartbeat_old(silence, verdicts):
    steps = [{"id": "freeze", "at": "0s", "pause": "b1", "for": silence}]
    expect = [{"id": "keeps-leading", "always": "leader(orders-0) == b1"}]
    plan = make_plan(STALLED_FOLLOWER | {"duration": "9s", "clients": {}, "steps": steps, "expect": expect})
    assert {run_in_simulation(plan, seed, "").result.verdict for seed in range(1, 7)} == verdicts


@pytest.mark.thorough
@pytest.mark.extended_except("java")
@pytest.mark.parametrize("library", ["java", "aiokafka"])
def test_first_automatic_commit_comes_at_any_point_of_its_interval(library):
    config = {"enable.auto.commit": True, "auto.offset.reset": "earliest"}
    member = {"consume": "orders", "group": "a", "library": library, "config": config}
    clients = {"p1": RESTARTS["clients"]["p1"], "member": member}
    expect = [{"id": "early", "sometimes": "committed(a) > 0"}]
    plan = make_plan(RESTARTS | {"duration": "3s", "clients": clients, "steps": [], "expect": expect})
    assert {run_in_simulation(plan, seed, "").result.verdict for seed in range(1, 9)} == {"as-expected", "different"}


@pytest.mark.thorough
def test_phase_shifts_a_producers_sends_and_keeps_their_spacing():
    plan = make_plan(STALLED_FOLLOWER | {"duration": "3s", "steps": [], "expect": []})
    first_sends_us = []
    for seed in range(1, 5):
        times_us = [sent.time_us for sent in select(run_in_simulation(plan, seed, "").trace, RecordSent)][:4]
        assert [later - earlier for earlier, later in pairwise(times_us)] == pytest.approx([500_000] * 3, abs=10_000)
        first_sends_us.append(times_us[0])
    assert 100_000 < max(first_sends_us) - min(first_sends_us) < 510_000


@pytest.mark.thorough
def test_saved_scenario_repeats_a_run_with_drawn_phases():
    plan = make_plan(STALLED_FOLLOWER)
    saved = make_plan(resolved_document(plan, 4))
    repeated = run_in_simulation(saved, saved.scenario.seed, "")
    assert repeated.result.trace_hash == run_in_simulation(plan, 4, "").result.trace_hash


@pytest.mark.thorough
def test_each_timer_gets_one_phase_and_none_after_a_restart_or_failover(monkeypatch):
    drawn = {}

    def recording_rng(key):
        _, process, _, timer = key.split("/", 3)
        drawn.setdefault(process, []).append(timer)
        return Random(key)

    monkeypatch.setattr("fencepost.runtime.sim.phases.Random", recording_rng)
    run_in_simulation(make_plan(RESTARTS), 1, "")
    assert {process: " ".join(sorted(timers)) for process, timers in drawn.items()} == {
        "b1": "checkpoint heartbeat isr-check log-cleaner log.flush.scheduler.interval.ms "
        "log.flush.start.offset.checkpoint.interval.ms log.retention.check.interval.ms offset-expiry "
        "producer-expiry/orders-0 transaction-timeouts transactional-id-expiry",
        "c1": "fencing leader-balancing raft-heartbeat unclean-elections",
        "p1": "metadata send",
        "classic": "auto-commit heartbeat metadata",
        "python": "auto-commit heartbeat",
        "modern": "auto-commit heartbeat metadata",
    }


@pytest.mark.thorough
@pytest.mark.extended
def test_some_seeds_split_the_vote_after_a_controller_crash():
    document = read_document("""
lab: v2
name: failover
duration: 8s
cluster: {brokers: 1, controllers: 3}
steps:
  - {id: crash, at: 1s, kill: active-controller}
""")
    runs = [run_in_simulation(make_plan(document), seed, "") for seed in range(1, 11)]
    epochs = [max(one.event.epoch for one in select(run.trace, ControllerActivated)) for run in runs]
    assert epochs[0] == 2
    assert {2, 3} <= set(epochs[1:])
