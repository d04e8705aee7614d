"""A remedy changes a link of the harm's account, and helps if the fault hits the same role at another moment."""

from dataclasses import replace
from functools import cache

import pytest

from fencepost.analysis.account.harm import Harm
from fencepost.analysis.account.link import Account, Config, Link
from fencepost.analysis.report.figures.definitions import Figure
from fencepost.cli.runs.why_output import brief_text
from fencepost.scenario import make_plan, read_document, run_in_simulation
from fencepost.scenario.language.document import patched
from fencepost.scenario.study.pools import process_pool
from fencepost.scenario.why import omissions
from fencepost.scenario.why.changes import Change, patch_of, runnable
from fencepost.scenario.why.experiment import Experiment, Observed
from fencepost.scenario.why.findings import Brief, Cell, Findings, MergedRow, Row, Section, findings_of
from fencepost.scenario.why.guarantees import weakened
from fencepost.scenario.why.harm import harm_of
from fencepost.scenario.why.moments import other_moments
from fencepost.scenario.why.remedies import REMEDIES, remedies
from fencepost.scenario.why.roles import Firing, Holder, Role, TargetRole, missed_roles, retargeting
from fencepost.scenario.why.setting_table import trade_off_of
from fencepost.scenario.why.suspects import Suspects

DOCUMENT = read_document("""
lab: v2
name: luck
duration: 10s
cluster: {topics: {orders: {partitions: 2, replication-factor: 3}}}
clients:
  shop: {produce: orders, acks: 1, keys: 1}
  w: {consume: orders, group: billing, instances: 2, work: 5ms, config: {group.instance.id: w}}
steps:
  - {id: crash, at: 2s, kill: b1}
  - {id: back, at: 3s, start: b1}
""")
PLAN = make_plan(DOCUMENT)


def account(kind, config, wait_s=None, link="event"):
    return Account("", (Link(link, 0, "", wait_s, configs=(Config(config, "1"),)),), Harm(kind, ""), wait_s)


LINGERING = account("send-wait", "linger.ms", 1, "linger")
TIMED_OUT = account("failed-send", "max.block.ms", link="gave-up")


@pytest.mark.parametrize(
    ("accounts", "harm", "key", "is_luck"),
    [
        ([account("write", "acks"), LINGERING], "lost", "linger.ms", True),
        ([account("write", "acks"), LINGERING], "wait", "linger.ms", False),
        ([account("write", "acks")], "lost", "profile", True),
        ([account("write", "acks")], "lost", "acks", False),
        ([account("write", "acks")], "duplicates", "request.timeout.ms", False),
        ([account("read", "max.poll.interval.ms")], "repeated", "max.poll.records", False),
        ([account("read", "max.poll.interval.ms")], "repeated", "batch.size", True),
        ([TIMED_OUT], "failed", "linger.ms", True),
        ([TIMED_OUT], "failed", "buffer.memory", False),
        ([TIMED_OUT, account("send-wait", "linger.ms", 1, "capacity")], "failed", "linger.ms", False),
        ([account("failed-send", "linger.ms", 1, "linger")], "failed", "transaction.timeout.ms", False),
    ],
)
def test_timer_or_size_counts_for_a_record_only_if_it_decides_a_link(accounts, harm, key, is_luck):
    change = Change("remedy", "", patch_of({("clients", "shop", "config", key): 1}))
    assert Suspects.of(PLAN, accounts).is_unrelated(change, Figure(harm, "shop")) == is_luck


@pytest.mark.parametrize(
    ("override", "added"),
    [
        ("clients/shop/acks=0", []),
        ("clients/other={produce: orders}", ["min.insync.replicas=2"]),
        ("steps=[{at: 1s, power-off: brokers}]", ["flush.messages=1"]),
    ],
)
def test_remedy_for_a_loss_is_tried_only_if_it_can_apply(override, added):
    tried = [remedy.name for remedy, _ in remedies(make_plan(DOCUMENT, None, (override,)), ["lost"])]
    assert [name for name in tried if "brokers" not in name] == ["acks=all", *added]


def test_other_moments_move_all_steps_together():
    plans = [make_plan(patched(DOCUMENT, moment)) for moment in other_moments(PLAN)]
    starts_us = [plan.steps[0].at_us for plan in plans]
    assert len({2_000_000, *starts_us}) == 4
    for plan, start_us in zip(plans, starts_us, strict=True):
        assert (plan.steps[1].at_us - start_us, plan.scenario.duration - start_us) == (1_000_000, 8_000_000)


@pytest.mark.parametrize("override", ["timer-phases=fixed", "clients/w/starts=2s", "clients/shop/count=9"])
def test_steps_stay_if_the_scenario_has_other_fixed_times(override):
    assert not other_moments(make_plan(DOCUMENT, None, (override,)))


LEADER = Role("leader", "orders")


@pytest.mark.parametrize(
    ("fault", "targets", "aimed"),
    [
        ({"kill": "b1"}, ("b1",), {"kill": ["b2"]}),
        ({"kill": "rack(a)"}, ("b1", "w-1"), {"kill": ["b2", "w-1"]}),
        ({"hold": "b1->b2"}, ("b1",), {"hold": "b2->b1"}),
        ({"partition": {"one": ["b1"], "other": ["rest"]}}, ("b1",), {"partition": {"one": ["b2"], "other": ["rest"]}}),
    ],
)
def test_fault_that_missed_its_role_is_aimed_at_the_new_holder(fault, targets, aimed):
    document = {"steps": [{"id": "crash", **fault}, {"id": "back", "start": "b1"}]}
    firing = Firing("crash", 0, targets, (Holder(LEADER, "orders-0", "b2"),))
    missed = missed_roles([TargetRole("crash", LEADER, "b1")], [firing])
    assert retargeting(document, missed) == {"steps": {"crash": aimed, "back": {"start": "b2"}}}


def test_leader_of_another_partition_has_the_same_role():
    holders = Holder(LEADER, "orders-0", "b2"), Holder(LEADER, "orders-1", "b1")
    assert not missed_roles([TargetRole("crash", LEADER, "b1")], [Firing("crash", 0, ("b1",), holders)])


@pytest.mark.thorough
@pytest.mark.extended
def test_setting_that_spares_the_owner_is_no_remedy_and_a_shorter_session_is(monkeypatch):
    monkeypatch.setattr(process_pool, "_IS_IN_PROCESS", True)
    member = "{consume: orders, group: billing, commit: after, config: {session.timeout.ms: 15000}}"
    plan = make_plan(
        read_document(f"""
lab: v2
name: owner
duration: 22s
cluster:
  brokers: 1
  controllers: 1
  config: {{offsets.topic.num.partitions: 1, group.initial.rebalance.delay.ms: 0}}
  topics: {{orders: {{}}}}
clients: {{shop: {{produce: orders, rate: 2/s}}, first: {member}, second: {member}}}
steps: [{{id: crash, at: 4s, kill: first}}]
""")
    )
    experiment = Experiment(plan, run_in_simulation(plan, 1, "").result, seeds=3)
    spare = Change("remedy", "with first late", {"clients": {"first": {"starts": "3900ms"}}}, origin="bundle")
    (dodging,) = experiment._add([spare])
    experiment.run(1)
    assert dodging.runs[0].retargeting == {"steps": {"crash": {"kill": ["second"]}}}
    offered = [row.label for row in findings_of(experiment).changes if row.kind in ("remedy", "setting")]
    assert offered == ["with session.timeout.ms=6000"]


@cache
def broker_crash():
    plan = make_plan(DOCUMENT, None, ("clients/w=null", "clients/shop/keys=null", "steps=[{at: 2s, kill: b1}]"))
    return plan, run_in_simulation(plan, 1, "").result


@pytest.mark.thorough
@pytest.mark.parametrize(
    ("key", "helped_moments", "is_offered", "is_unreliable"),
    [
        ("broker.session.timeout.ms", 2, True, False),
        ("broker.session.timeout.ms", 1, True, True),
        ("broker.session.timeout.ms", 0, False, False),
        ("replica.lag.time.max.ms", 1, False, False),
    ],
)
def test_only_the_main_timer_of_a_wait_may_fail_at_most_moments(
    monkeypatch, key, helped_moments, is_offered, is_unreliable
):
    plan, result = broker_crash()
    harm = harm_of(plan, result)
    durations = [moment["duration"] for moment in other_moments(plan)]

    def observe(document, seed):
        is_helped = (
            key in document["cluster"].get("config", {}) and document["duration"] not in durations[helped_moments:]
        )
        share = 0.1 if is_helped else 1
        return Observed(replace(harm, values={figure: share * value for figure, value in harm.values.items()}))

    monkeypatch.setattr(process_pool, "_IS_IN_PROCESS", True)
    monkeypatch.setattr("fencepost.scenario.why.experiment.observe", observe)
    experiment = Experiment(plan, result)
    experiment.tested.clear()
    (tested,) = experiment._add([Change("remedy", "shorter", {"cluster": {"config": {key: 4000}}})])
    experiment.run(1)
    assert (experiment.may_help(tested), tested.is_unreliable) == (is_offered, is_unreliable)


def labels(overrides, links=()):
    plan = make_plan(DOCUMENT, None, overrides)
    changes = [change for _, change in remedies(plan, ["wait"], links)]
    assert all(runnable(change, plan.document) for change in changes if change.links or "steps" in change.patch)
    return {change.label for change in changes}


@pytest.mark.thorough
def test_load_is_spread_only_if_an_account_shows_an_overload():
    assert labels((), ["hot-partition"]) - labels(()) == {
        "with the records of shop spread over all partitions",
        "with orders/partitions=4 and w/instances=4",
    }
    assert "out of order" in str(weakened(PLAN, make_plan(DOCUMENT, None, ("clients/shop/keys=null",))))


@pytest.mark.parametrize(
    ("step", "value"),
    [
        ("reassign: {partition: orders-0, to: [b1], throttle: 100KB/s}", "throttle=1MB/s"),
        ("quota: {client: shop, producer-byte-rate: 2KB/s}", "producer-byte-rate=20KB/s"),
        ("config: {broker: b1, set: {leader.replication.throttled.rate: 50}}", "leader.replication.throttled.rate=500"),
    ],
)
def test_rate_that_a_step_limits_is_raised(step, value):
    assert f"with {value} in step cap" in labels((f"steps=[{{id: cap, at: 1s, {step}}}]",))


@pytest.mark.thorough
def test_transactions_are_shortened_only_if_an_account_waits_for_one():
    long = ("clients/job={produce: orders, transactional-id: t, transaction: 30s}",)
    assert labels(long, ["transaction"]) - labels(long) == {"with transaction=1s"}


def test_dropping_static_membership_has_a_trade_off():
    change = next(change for change in omissions.default_settings(PLAN) if "group.instance.id" in change.label)
    assert "rebalances" in trade_off_of(change, PLAN, make_plan(change.applied_to(DOCUMENT)))


@pytest.mark.thorough
def test_every_standard_remedy_has_a_trade_off_or_weakens_a_guarantee():
    overrides = (
        "clients/other={produce: orders, poison: [1], config: {enable.idempotence: false}}",
        "clients/w/commit=before",
        "cluster/topics/orders/config={min.insync.replicas: 3}",
    )
    plan = make_plan(DOCUMENT, None, overrides)
    tried = dict(remedies(plan, {harm for one in REMEDIES for harm in one.harms}))
    assert all(remedy in tried for remedy in REMEDIES if not remedy.trade_off)
    for change in tried.values():
        changed = make_plan(change.applied_to(plan.document))
        assert trade_off_of(change, plan, changed) or weakened(plan, changed), change.label


def test_brief_answer_keeps_the_cause_and_the_best_remedies_with_their_trade_offs():
    cell = Cell("wait", "shop", "longest wait of shop", (9,), "9 s")
    cures = tuple(MergedRow((f"with setting {number}",), (cell,), (f"trade-off: {number}",)) for number in range(9))
    cause = Section("Faults", (MergedRow(("without step crash",), (cell,), ()),))
    brief = Brief(cell, (cause,), (Section("Settings", cures),), ())
    lines = brief_text(Findings("", Row("as written", "", {}, 5, (cell,)), brief=brief)).splitlines()
    assert len(lines) <= 17 and "without step crash" in lines[3]
    assert lines[-2:] == ["      trade-off: 4", "  --verbose shows 4 more changes that helped, and other figures."]
