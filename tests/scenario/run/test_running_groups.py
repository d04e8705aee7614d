"""A group with `committed` has been running: its members join during set-up, and it has no start-up."""

import pytest
from tests.scenario.run.instance_runs import SHOP, plan_of, run_of
from tests.scenario.study.sweep_runs import variants_of

from fencepost.base.trace.clients import RecordsFetched
from fencepost.base.trace.events import ConsumerPlaced, PhaseBegan, RecordConsumed
from fencepost.base.trace.groups import OffsetCommitted
from fencepost.base.trace.selection import select
from fencepost.base.trace.waits import WorkloadFailed, WorkloadStarted
from fencepost.scenario.run.backends.launch import run_on_processes

pytestmark = pytest.mark.thorough

KAFKAS_DELAY = "cluster/config/group.initial.rebalance.delay.ms=3000"
SHORT = "duration=3s"
SLOW_NETWORK = "cluster/network={latency: 70ms}"
FRESH = '{id: fresh, finally: "delay(group:g) < 1s"}'
MEMBER = "consume: orders, group: g, committed: end"
COMMITS_OFTEN = "enable.auto.commit: true, auto.commit.interval.ms: 20"


def run_with(members, steps="", expect=FRESH, overrides=()):
    return run_of(steps, expect, f"shop: {{{SHOP}}}, {members}", overrides=(KAFKAS_DELAY, SHORT, *overrides))


def times_us(run, *kinds, prefix="w"):
    """Return when members caused events, counted from time 0."""
    zero_us = next(traced.time_us for traced in select(run.trace, PhaseBegan) if traced.event.phase == "faults")
    return [
        traced.time_us - zero_us
        for traced in select(run.trace, *kinds)
        if getattr(traced.event, "client", traced.node).startswith(prefix)
    ]


@pytest.mark.parametrize(
    "keys",
    [
        f"config: {{{COMMITS_OFTEN}}}",
        f"config: {{{COMMITS_OFTEN}, group.protocol: consumer}}",
        "commit: after, on-revoke: commit, config: {group.protocol: consumer}",
        "config: {group.instance.id: pod}",
        "config: {partition.assignment.strategy: cooperative-sticky}",
        f"library: aiokafka, config: {{{COMMITS_OFTEN}}}",
        pytest.param("config: {group.protocol: consumer, group.instance.id: pod}", marks=pytest.mark.extended),
    ],
)
def test_members_join_during_set_up_and_work_from_time_zero(keys):
    members = f"w: {{consume: orders, group: g, committed: start, instances: 3, {keys}}}"
    run = run_with(members, overrides=["cluster/topics/orders/records=8"])
    assert run.result.verdict == "as-expected"
    assert not [time_us for time_us in times_us(run, ConsumerPlaced) if 0 <= time_us < 3_000_000]
    assert 0 <= min(times_us(run, RecordsFetched, RecordConsumed, OffsetCommitted)) < 100_000


@pytest.mark.parametrize(("committed", "stored"), [("end", 0), ("start", 8)])
def test_copiers_join_during_set_up_and_copy_from_their_offsets(committed, stored):
    copiers = f"w: {{transact: orders, to: out, group: g, committed: {committed}, instances: 2}}"
    overrides = ["cluster/topics/out={partitions: 4}", "cluster/topics/orders/records=8"]
    run = run_with(copiers, expect=f"{FRESH}, {{finally: copied-exactly-once}}", overrides=overrides)
    assert run.result.verdict == "as-expected"
    assert max(times_us(run, ConsumerPlaced)[:2]) < 0
    copies = [traced.event for traced in select(run.trace, RecordConsumed) if traced.event.topic == "out"]
    assert sum(copy.value.startswith("prefill") for copy in copies) == stored


@pytest.mark.parametrize("subject", ["group:g", "w"])
def test_new_group_waits_for_its_first_join_which_a_table_shows_once(subject):
    member = "w: {consume: orders, group: g, instances: 1, config: {auto.offset.reset: earliest}}"
    run = run_with(member, expect=f'{{finally: "delay({subject}) < 1s"}}', overrides=["duration=6s"])
    times = [figure.title for figure in variants_of([run.result]).answer.table.columns if figure.is_time]
    assert times == [f"delay({subject})", "longest write wait"]
    assert run.result.checks[0].outcome == "violated"
    assert "only during start-up" in run.result.checks[0].detail


def test_member_with_starts_joins_then_and_its_rebalance_is_no_start_up():
    run = run_with(f"w: {{{MEMBER}}}, late: {{{MEMBER}, starts: 500ms}}", overrides=["duration=6s"])
    assert times_us(run, WorkloadStarted, prefix="late") == [500_000]
    assert run.result.timeline.groups[0].rebalances == 1
    assert "start-up" not in run.result.checks[0].detail


def test_one_members_key_states_it_for_the_group():
    run = run_with(f"v: {{{MEMBER}}}, w: {{consume: orders, group: g}}")
    assert times_us(run, ConsumerPlaced)[0] < 0


def test_crash_at_time_zero_costs_the_whole_session():
    members = f"w: {{{MEMBER}, instances: 2, config: {{session.timeout.ms: 6000, heartbeat.interval.ms: 500}}}}"
    run = run_with(members, "{at: 0s, kill: w-1}", overrides=["duration=9s"])
    delay = next(delay for delay in run.result.delays if delay.kind == "group")
    assert 4 < delay.longest_s < 7
    assert delay.longest_after_startup == delay.longest


def test_lifetime_counts_from_time_zero():
    run = run_with(f"w: {{{MEMBER}, lifetime: 2s}}", expect="")
    assert 0 <= times_us(run, RecordConsumed)[0] < 1_000_000


def test_member_that_cannot_join_fails_in_the_run():
    run = run_with(f"v: {{{MEMBER}}}, w: {{{MEMBER}, config: {{session.timeout.ms: 4000}}}}")
    assert 0 <= times_us(run, WorkloadFailed)[0] < 1_000_000
    assert -1_000_000 < times_us(run, ConsumerPlaced, prefix="v")[0] < 0
    assert "INVALID_SESSION_TIMEOUT" in repr(run.result) or "InvalidSessionTimeout" in repr(run.result)


@pytest.mark.extended
@pytest.mark.live
def test_librdkafka_members_join_during_set_up_on_real_processes():
    configs = {"eager": COMMITS_OFTEN, "epochs": "group.protocol: consumer"}
    member = "consume: orders, committed: start, library: librdkafka, instances: 3"
    groups = ", ".join(f"w-{name}: {{{member}, group: {name}, config: {{{text}}}}}" for name, text in configs.items())
    overrides = (SHORT, "cluster/topics/orders={partitions: 2, records: 8}")  # one member of each gets no partition
    run = run_on_processes(plan_of("", "{finally: worked-at-least-once}", groups, overrides), 1, "")
    assert run.result.verdict == "as-expected"
    assert min(times_us(run, ConsumerPlaced)) < 0 <= min(times_us(run, RecordsFetched, OffsetCommitted))


def test_errors_of_the_join_during_set_up_are_not_counted():
    members = f"w: {{{MEMBER}}}, late: {{{MEMBER}, starts: 500ms}}"
    run = run_with(members, expect='{finally: "errors(w, JoinGroup) == 0"}, {finally: "errors(late, JoinGroup) == 1"}')
    assert run.result.verdict == "as-expected"


def test_limit_that_a_producers_first_write_breaks_is_explained():
    run = run_with(f"w: {{{MEMBER}}}", overrides=[SLOW_NETWORK])
    assert "only during start-up, while shop made its first write" in run.result.checks[0].detail


def test_producers_first_write_is_no_outage_of_the_group():
    run = run_with(f"w: {{{MEMBER}}}", expect='{finally: "outage(group:g) < 1s"}', overrides=[SLOW_NETWORK])
    assert run.result.verdict == "as-expected"


def test_errors_of_a_member_that_cannot_join_count_from_time_zero():
    run = run_with(f"w: {{{MEMBER}, instances: 2}}", overrides=["cluster/config/group.max.size=1"])
    assert run.result.obstacles
    assert all(obstacle.endswith("from 0.0s)") for obstacle in run.result.obstacles)
