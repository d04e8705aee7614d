"""Advice can be followed: cures come first, and a change that guarantees less says so."""

from types import SimpleNamespace

import pytest

from fencepost.analysis.account.link import Config
from fencepost.analysis.report.figures.definitions import LOST, Figure
from fencepost.analysis.report.figures.measurement import Figures
from fencepost.scenario import make_plan, read_document, run_in_simulation
from fencepost.scenario.why.changes import runnable
from fencepost.scenario.why.comparison import Baseline
from fencepost.scenario.why.experiment import Experiment, Observed, observe
from fencepost.scenario.why.findings import findings_of, unproven_cost
from fencepost.scenario.why.guarantees import weakened
from fencepost.scenario.why.harm import studied
from fencepost.scenario.why.remedies import remedies
from fencepost.scenario.why.tuning import tuned_settings

DOCUMENT = read_document("""
lab: v2
name: careful
cluster:
  config: {broker.session.timeout.ms: 4000, min.insync.replicas: 2}
  topics:
    orders:
      replication-factor: 3
      config: {min.insync.replicas: 3, flush.messages: 1, flush.ms: 10, retention.ms: -1}
    audit: {}
clients:
  shop: {produce: orders, config: {request.timeout.ms: 2000, delivery.timeout.ms: 5000}}
  auditor: {produce: audit, acks: 1, config: {linger.ms: 20}}
  worker:
    consume: orders
    group: billing
    work: 500ms
    commit: after
    config: {isolation.level: read_committed, auto.offset.reset: earliest, max.poll.records: 20}
""")
PLAN = make_plan(DOCUMENT)
WAIT, FAILED = Figure("wait", "billing", "group"), Figure("failed", "shop")


@pytest.mark.parametrize(
    ("override", "consequence"),
    [
        ("clients/worker/config/isolation.level=null", "aborted"),
        ("clients/worker/config/auto.offset.reset=null", "skips"),
        ("clients/worker/commit=before", "skip records"),
        ("clients/worker/commit=null", "automatic commit"),
        ("clients/worker/on-poison=skip", "never processed"),
        ("clients/auditor/config/retries=0", "at most once"),
        ("clients/shop/acks=1", "lose acknowledged"),
        ("clients/shop/config/enable.idempotence=false", "out of order"),
        ("clients/shop/config/delivery.timeout.ms=3000", "sends fail"),
        ("cluster/topics/orders/config/min.insync.replicas=null", "only 2 replicas"),
        ("cluster/topics/orders/config/min.insync.replicas=1", "only one replica"),
        ("cluster/topics/orders/config/flush.messages=null", "power loss"),
        ("cluster/topics/orders/config/flush.ms=null", "power loss"),
        ("cluster/topics/orders/config/retention.ms=null", "deleted sooner"),
        ("cluster/config/min.insync.replicas=null", "__consumer_offsets"),
        ("cluster/config/unclean.leader.election.enable=true", "an election"),
    ],
)
def test_weaker_setting_names_its_consequence_and_the_reverse_does_not(override, consequence):
    weaker = make_plan(DOCUMENT, None, (override,))
    assert consequence in str(weakened(PLAN, weaker))
    assert consequence not in str(weakened(weaker, PLAN))


def test_harmed_clients_settings_go_up_and_down_and_a_bystanders_stay():
    labels = [change.label for change in tuned_settings(PLAN, [WAIT])]
    assert {"with max.poll.records=200 for worker", "with max.poll.records=2 for worker"} <= set(labels)
    assert {"with session.timeout.ms=450000 for worker", "with session.timeout.ms=6000 for worker"} <= set(labels)
    assert not [label for label in labels if "auditor" in label]


def test_heartbeat_is_tuned_only_if_an_account_names_it():
    tuned = {f"with heartbeat.interval.ms={value} for worker" for value in (300, 30000)}
    named = [Config("heartbeat.interval.ms", "3000", "worker")]
    assert tuned <= {change.label for change in tuned_settings(PLAN, [WAIT], named)}
    assert tuned.isdisjoint(change.label for change in tuned_settings(PLAN, [WAIT]))


def test_fewer_requests_in_flight_are_a_known_cure_for_duplicates():
    cures = {change.label: change.cures for change in tuned_settings(PLAN, [Figure("duplicates", "orders")])}
    assert cures["with max.in.flight.requests.per.connection=1 for shop"] == ("duplicates",)
    assert cures["with delivery.timeout.ms=50000 for shop"] == ()


def test_longer_request_timeout_raises_the_delivery_timeout_with_it():
    longer = next(tuned_settings(PLAN, [FAILED]))
    assert longer.label == "with delivery.timeout.ms=20005 and request.timeout.ms=20000 for shop"
    assert runnable(longer, DOCUMENT)


def test_record_that_is_too_large_gets_both_size_limits_raised():
    plan = make_plan(DOCUMENT, None, ("clients/shop/size=2000000B",))
    labels = [change.label for _, change in remedies(plan, ["failed"])]
    assert "with max.request.size=4000000 and max.message.bytes=4000000" in labels


def advice(monkeypatch, harm, results, stuck="", *, plan=PLAN, cut_short=()):
    """Return the rows of an experiment in which only some changes differ from a harm of 20."""

    def figures(values):
        harmful = frozenset(figure for figure, value in values.items() if value)
        return Figures({LOST: 0, **values}, harmful, lower_bounds=harmful.intersection(cut_short))

    monkeypatch.setattr("fencepost.scenario.why.experiment.harm_of", lambda *_: figures({harm: 20}))
    experiment = Experiment(
        plan, SimpleNamespace(seed=1, checks=[], failed_checks=[], remarks=(), accounts=()), seeds=1
    )
    for tested in experiment.tested:
        outcomes = {"clients-recover": "violated" if tested.change.label == stuck else "holds"}
        tested.runs.append(Observed(figures(results.get(tested.change.label, {harm: 20})), outcomes))
    rows = [row for section in findings_of(experiment).sections for row in section.rows]
    return {label.partition(" (")[0]: row.remarks for row in rows for label in row.labels}


@pytest.mark.thorough
def test_cure_precedes_relief_then_trades_and_then_the_workload(monkeypatch):
    results = {
        "with max.poll.records=2 for worker": {WAIT: 0},
        "with static membership": {WAIT: 10},
        "with isolation.level of worker at its default": {WAIT: 0},
        "with request.timeout.ms=200 for shop": {WAIT: 0, FAILED: 7},
        "with work of worker at its default": {WAIT: 0},
    }
    remarks = advice(monkeypatch, WAIT, results)
    assert list(remarks) == list(results)
    assert remarks["with isolation.level of worker at its default"] == (
        "weakens a guarantee: readers get the records of aborted and open transactions",
    )


@pytest.mark.thorough
def test_timeout_that_outlasts_the_fault_is_no_remedy_for_a_loss(monkeypatch):
    lost = Figure("lost", "audit")
    results = {"with acks=all": {lost: 0}, "with broker.session.timeout.ms at its default": {lost: 0}}
    assert list(advice(monkeypatch, lost, results)) == ["with acks=all"]


@pytest.mark.parametrize(
    ("waits_s", "remark"),
    [
        ((9.5, 12), "possible cost: longest wait of group billing: 9.5 to 12 s (as written: 8.3 to 9.3 s)"),
        ((8.5, 9.3), "cost: no harm grew notably in these runs"),
    ],
)
def test_remark_about_the_cost_agrees_with_the_figures_of_its_row(waits_s, remark):
    def runs(values):
        return [Figures({WAIT: value}, frozenset({WAIT})) for value in values]

    baseline = Baseline(runs((8.3, 9.3)), required=2)
    assert not baseline.is_increased(WAIT, runs(waits_s))
    assert unproven_cost(baseline, [LOST, WAIT], runs(waits_s)) == remark


@pytest.mark.thorough
def test_free_cure_precedes_a_costly_one_and_a_stuck_client_is_no_cure(monkeypatch):
    stuck = "with request.timeout.ms=200 for shop"
    results = {
        "with batch.size=163840 for shop": {FAILED: 0},
        "with delivery.timeout.ms of shop at its default": {FAILED: 0, WAIT: 9},
        stuck: {FAILED: 0},
    }
    remarks = advice(monkeypatch, FAILED, results, stuck)
    assert list(remarks) == list(results) and "never recovered" in remarks[stuck][0]


@pytest.mark.thorough
def test_sends_that_still_wait_at_the_end_are_no_cure_for_failed_ones(monkeypatch):
    wait = Figure("wait", "shop", "producer")
    results = {
        "with batch.size=163840 for shop": {FAILED: 10},
        "with delivery.timeout.ms of shop at its default": {FAILED: 0, wait: 9},
    }
    assert list(advice(monkeypatch, FAILED, results, cut_short=[wait])) == list(results)


@pytest.mark.parametrize(("wait_s", "has_hint"), [(5.0, True), (0.1, False)])
def test_long_wait_that_is_no_harm_suggests_a_check(monkeypatch, wait_s, has_hint):
    figures = Figures({LOST: 0, WAIT: wait_s, Figure("wait"): wait_s})
    monkeypatch.setattr("fencepost.scenario.why.experiment.harm_of", lambda *_: figures)
    findings = findings_of(
        Experiment(PLAN, SimpleNamespace(seed=1, checks=[], failed_checks=[], remarks=(), accounts=()), seeds=1)
    )
    assert ("delay(group:billing) < 1s" in str(findings)) == has_hint


@pytest.mark.thorough
def test_trial_that_reaches_the_record_limit_does_not_end_the_experiment(monkeypatch):
    monkeypatch.setattr("fencepost.scenario.workloads.producers.UNPACED_RECORDS_MAX", 50)
    cluster = {"brokers": 1, "controllers": 1, "network": {"latency": "1ms"}, "topics": {"t": {}}}
    clients = {"app": {"produce": "t", "rate": "max", "size": "1KB"}}
    assert "limit of 50" in observe({**DOCUMENT, "duration": "1s", "cluster": cluster, "clients": clients}, 1).error


def test_send_errors_are_explained_before_reordering_and_reordering_before_waits():
    harms = Figure("unknown", "shop"), Figure("reordered"), WAIT
    assert studied(Figures(dict.fromkeys(harms, 2), frozenset(harms))) == harms


@pytest.mark.thorough
def test_cure_that_weakens_a_guarantee_follows_one_that_does_not(monkeypatch):
    results = {"with batch.size=163840 for shop": {FAILED: 0}, "with flush.ms of orders at its default": {FAILED: 0}}
    assert list(advice(monkeypatch, FAILED, results)) == list(results)


@pytest.mark.thorough
def test_finding_added_partitions_later_is_no_cure(monkeypatch):
    grow = "steps=[{id: grow, at: 1s, add-partitions: {topic: orders, total: 9}}]"
    plan = make_plan(DOCUMENT, None, (grow, "clients/worker/config/metadata.max.age.ms=3000"))
    skipped = Figure("skipped", "billing")
    sooner, later = (f"with metadata.max.age.ms={age_ms} for worker" for age_ms in (300, 30000))
    remarks = advice(monkeypatch, skipped, {sooner: {skipped: 2}, later: {skipped: 0}}, plan=plan)
    assert list(remarks) == [sooner, later] and "after the end of the run" in remarks[later][0]


@pytest.mark.thorough
def test_moving_a_coordinator_follows_even_a_partial_remedy(monkeypatch):
    stated = ("cluster/config/offsets.topic.num.partitions=1", "cluster/config/offsets.topic.replication.factor=1")
    results = {
        "with offsets.topic.replication.factor=3": {WAIT: 9},
        "with offsets.topic.num.partitions at its default": {WAIT: 0},
    }
    assert list(advice(monkeypatch, WAIT, results, plan=make_plan(DOCUMENT, None, stated))) == list(results)


RECORDS, OFFSETS = "retention.ms=-1", "offsets.retention.minutes=28800"
EACH_AND_BOTH = [RECORDS, OFFSETS, f"{RECORDS} and {OFFSETS}"]


@pytest.mark.parametrize(
    ("override", "expected"),
    [
        ("steps=[{id: later, at: 1s, skip-time: 6d}]", []),
        ("steps=[{id: later, at: 1s, skip-time: 10d}]", EACH_AND_BOTH),
        ("steps=[{id: first, at: 1s, skip-time: 5d}, {id: second, at: 5s, skip-time: 5d}]", EACH_AND_BOTH),
        ("steps=[{id: later, every: 5s, skip-time: 5d}]", EACH_AND_BOTH),
        ("steps=[{id: later, at: 1s, clock: brokers, bump: 10d}]", EACH_AND_BOTH),
        ("clients/auditor/timestamp=-8d", []),
        ("cluster/config/log.retention.ms=2000", [RECORDS]),
    ],
)
def test_longer_retention_is_tried_for_what_can_expire(override, expected):
    tried = remedies(make_plan(DOCUMENT, None, ("duration=10s", override)), ["skipped"])
    assert [remedy.name for remedy, _ in tried if "retention" in remedy.name] == expected


@pytest.mark.thorough
def test_replication_factor_that_fits_the_brokers_is_offered_once():
    plan = make_plan(
        read_document("""
        lab: v2
        name: small
        duration: 2s
        overtime: false
        cluster: {brokers: 1, controllers: 1, config: {offsets.topic.replication.factor: 3}, topics: {t: {}}}
        clients: {p: {produce: t, rate: 2/s}, c: {consume: t, group: g, config: {auto.offset.reset: earliest}}}
        expect: [{eventually: consumed(c) > 0}]""")
    )
    experiment = Experiment(plan, run_in_simulation(plan, 1, "", is_hashing=False).result)
    labels = [tested.change.label for tested in experiment.tested]
    assert [label for label in labels if "replication.factor" in label] == ["with offsets.topic.replication.factor=1"]
