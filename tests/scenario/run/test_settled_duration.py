"""`duration: settled` keeps the load until the run has settled, and fails every limit on a wait without a bound."""

import pytest

from fencepost.scenario import ScenarioError, make_plan, read_document, run_in_simulation, standard_failures
from fencepost.scenario.language.document import patched
from fencepost.scenario.language.planning import plan as planning
from fencepost.scenario.language.planning.resolved import resolved_document

DESIGN = read_document("""
lab: v2
name: settles
duration: settled
cluster:
  brokers: 1
  controllers: 1
  config: {offsets.topic.num.partitions: 1}
  topics: {orders: {partitions: 2}}
clients:
  shop: {produce: orders, rate: 2/s}
  worker: {consume: orders, group: billing, committed: end, instances: 2, config: {session.timeout.ms: 9000}}
expect:
  - {id: reads, finally: "delay(group:billing) < 500s"}
""")
LOSS = [{"id": "loss", "at": "2s", "kill": "worker-1"}]
SHORT_TIMEOUTS = {"request.timeout.ms": 2000, "delivery.timeout.ms": 5000}


def result_of(variant=None, **patch):
    return run_in_simulation(make_plan(patched(DESIGN, patch), variant), 1, "", is_hashing=False).result


def test_healthy_run_settles_within_seconds():
    result = result_of()
    assert result.verdict == "as-expected" and result.healing_s < 6


def test_rate_max_is_rejected():
    with pytest.raises(ScenarioError, match="shop has rate: max"):
        make_plan(patched(DESIGN, {"clients": {"shop": {"rate": "max"}}}))


def test_saved_run_still_settles():
    plan = make_plan(patched(DESIGN, {"steps": [{"at": "5m", "kill": "worker-1"}], "step-times": "varied"}))
    assert make_plan(resolved_document(plan, 2)).scenario.is_settled


@pytest.mark.thorough
def test_load_lasts_until_the_group_has_noticed_its_lost_member_and_caught_up():
    result = result_of(steps=LOSS, clients={"worker": {"work": "300ms"}})
    assert result.verdict == "as-expected" and result.overtime is None
    assert 12 < result.healing_s < 40


@pytest.mark.thorough
@pytest.mark.parametrize(("work", "steps"), [("700ms", LOSS), ("1050ms", [])])
def test_backlog_that_grows_fails_any_limit_and_names_the_capacity(work, steps):
    check = result_of(steps=steps, clients={"worker": {"work": work}}).checks[0]
    assert check.outcome == "violated" and check.margin.is_endless
    assert "lacks capacity" in check.detail


@pytest.mark.thorough
def test_member_that_is_nearly_always_busy_keeps_up():
    assert result_of(clients={"worker": {"work": "980ms"}}).verdict == "as-expected"


@pytest.mark.thorough
def test_backlog_that_shrinks_slowly_after_a_stall_has_a_bound():
    steps = [{"at": "2s", "hold": "worker -> brokers", "apis": ["Fetch"], "count": 2, "for": "25s"}]
    result = result_of(steps=steps, clients={"worker": {"work": "850ms", "config": {"max.poll.records": 10}}})
    assert result.verdict == "as-expected" and result.healing_s > 100


@pytest.mark.thorough
@pytest.mark.parametrize(("rate", "verdict"), [("1/s", "different"), ("0.3/s", "as-expected")])
def test_run_waits_until_a_slow_member_has_run_out_of_records(rate, verdict):
    assert result_of(clients={"shop": {"rate": rate}, "worker": {"work": "5s"}}).verdict == verdict


@pytest.mark.thorough
@pytest.mark.extended_except("11s")
@pytest.mark.parametrize(
    ("rate", "work", "verdict"),
    [
        ("0.1/s", "11s", "different"),
        ("0.1/s", "9900ms", "as-expected"),
        ("2/s", "504ms", "different"),
        ("0.03/s", "60s", "different"),
    ],
)
def test_backlog_that_grows_by_a_record_in_minutes_fails(rate, work, verdict):
    result = result_of(clients={"shop": {"rate": rate}, "worker": {"work": work, "instances": None}})
    assert result.verdict == verdict
    assert ("lacks capacity" in result.checks[0].detail) == (verdict == "different")


@pytest.mark.thorough
def test_steps_that_take_longer_than_the_limit_are_completed(monkeypatch):
    monkeypatch.setattr(planning, "SETTLING_US_MAX", 20_000_000)
    result = result_of(steps=[{"at": "2s", "every": {"period": "30s", "count": 2}, "stop": "worker-1", "for": "25s"}])
    assert result.verdict == "as-expected" and result.healing_s > 57


@pytest.mark.thorough
def test_backlog_that_grows_until_a_count_ends_has_a_bound():
    result = result_of(clients={"shop": {"count": 200}, "worker": {"instances": None, "work": "1s"}})
    assert result.verdict == "as-expected" and result.acked == 200


@pytest.mark.thorough
@pytest.mark.extended_except("750ms")
@pytest.mark.parametrize(("work", "is_endless"), [("750ms", False), ("1100ms", True)])
def test_backlog_behind_a_copier_is_evaluated_once_that_copier_has_caught_up(work, is_endless):
    copier = {"consume": "orders", "to": "copies", "group": "copy", "committed": "end", "commit": "after"}
    clients = {"shop": {"rate": "1/s"}, "job": copier | {"work": "500ms"}}
    check = result_of(
        steps=[{"at": "2s", "kill": "job", "for": "90s"}],
        cluster={"topics": {"copies": {}}},
        clients=clients | {"worker": {"consume": "copies", "instances": None, "work": work}},
    ).checks[0]
    assert (check.outcome, check.margin.is_endless) == ("violated" if is_endless else "holds", is_endless)


@pytest.mark.thorough
def test_client_without_progress_fails_any_limit_after_its_timeouts():
    result = result_of(
        steps=[{"at": "2s", "isolate": "shop"}],
        clients={"shop": {"config": SHORT_TIMEOUTS}, "worker": None},
        expect=[{"finally": "outage(shop) < 500s"}],
    )
    assert result.checks[0].margin.is_endless and "shop makes no progress" in result.checks[0].detail


@pytest.mark.thorough
def test_limit_on_the_lag_of_a_group_that_cannot_commit_fails():
    result = result_of(
        steps=[{"at": "2s", "kill": "b2"}],
        cluster={"brokers": 2, "topics": {"orders": {"partitions": None, "replicas": [["b1"], ["b1"]]}}}
        | {"config": {"offsets.topic.replication.factor": 2, "min.insync.replicas": 2}},
        expect=[{"always": "lag(group:billing) < 5000"}],
        clients={"shop": {"acks": 1}},
    )
    assert result.checks[0].outcome == "violated" and "billing cannot commit" in result.checks[0].detail


@pytest.mark.thorough
def test_wait_that_is_open_at_the_limit_is_inconclusive(monkeypatch):
    monkeypatch.setattr(planning, "SETTLING_US_MAX", 20_000_000)
    result = result_of(steps=LOSS, clients={"worker": {"work": "700ms"}})
    assert result.verdict == "inconclusive" and "had not settled" in result.checks[0].detail
    assert "such as `duration: 1h`" in result.checks[0].detail


def outcomes_at_limit(monkeypatch, checks, **patch):
    monkeypatch.setattr(planning, "SETTLING_US_MAX", 8_000_000)
    return [check.outcome for check in result_of(expect=checks, **patch).checks[: len(checks)]]


@pytest.mark.thorough
def test_group_that_keeps_a_lost_member_at_the_limit_leaves_its_checks_open(monkeypatch):
    checks = [
        {"finally": "rebalances(billing) < 1"},
        {"always": "rebalances(billing) < 1", "between": ["0s", "1s"]},
        {"finally": "delay(shop) < 5s"},
        {"finally": "no-lost-acks"},
    ]
    clients = {"shop": {"partition": 0}, "worker": {"config": {"session.timeout.ms": 60000}}}
    outcomes = outcomes_at_limit(monkeypatch, checks, steps=[{"at": "2s", "kill": "worker-2"}], clients=clients)
    assert outcomes == ["unknown", "holds", "holds", "holds"]


@pytest.mark.thorough
def test_broker_whose_failure_is_unnoticed_at_the_limit_leaves_an_invariant_open(monkeypatch):
    outcomes = outcomes_at_limit(
        monkeypatch,
        [{"finally": "no-lost-acks"}],
        steps=[{"at": "2s", "isolate": "leader(orders-0)"}],
        cluster={"brokers": 2, "config": {"broker.session.timeout.ms": 60000}}
        | {"topics": {"orders": {"replication-factor": 2}}},
        clients={"worker": None},
    )
    assert outcomes == ["unknown"]


@pytest.mark.thorough
def test_scope_that_is_not_covered_at_the_limit_is_completed_in_overtime(monkeypatch):
    steps = [{"id": "late", "when": "acked(shop) > 30", "note": "It is late."}]
    checks = [{"always": "acked(shop) < 60", "of": "late", "within": "20s"}]
    assert outcomes_at_limit(monkeypatch, checks, steps=steps) == ["violated"]


@pytest.mark.thorough
@pytest.mark.parametrize(
    ("condition", "verdict"),
    [
        ("acked(shop) == 20", "as-expected"),
        ("20 == consumed", "as-expected"),
        ("leo(orders-0) > 8", "as-expected"),
        ("acked(shop) < 15", "different"),
    ],
)
def test_load_lasts_for_a_count_that_a_check_depends_on(condition, verdict):
    assert result_of(clients={"shop": {"count": 20}}, expect=[{"finally": condition}]).verdict == verdict


@pytest.mark.thorough
@pytest.mark.parametrize("condition", ["acked(shop) > 10", "consumed == acked", "failed == 0", "delay(shop) < 1s"])
def test_load_does_not_last_for_a_count_that_cannot_change_a_check(condition):
    result = result_of(clients={"shop": {"count": 100_000}}, expect=[{"finally": condition}])
    assert result.verdict == "as-expected" and result.healing_s < 15


@pytest.mark.thorough
def test_count_that_is_unfinished_at_the_limit_is_inconclusive(monkeypatch):
    checks = [{"finally": "acked(shop) == 500"}, {"finally": "delay(shop) < 5s"}]
    assert outcomes_at_limit(monkeypatch, checks, clients={"shop": {"count": 500}}) == ["unknown", "holds"]


@pytest.mark.thorough
def test_fixed_scope_covers_a_failure_that_waits_long_for_its_window():
    result = result_of(
        "consumer-crash-worker-at-work",
        clients={"shop": {"rate": "0.1/s"}, "worker": {"instances": None, "commit": "after", "work": "100ms"}},
        failures={"kinds": ["consumer-crash"], "at": "15s"},
        expect=[{"always": "group-state(billing) == Stable", "between": ["0s", "21s"]}],
    )
    assert result.verdict == "different"


@pytest.mark.thorough
def test_load_covers_a_late_scope():
    check = {"always": "delay(group:billing) < 2s", "between": ["loss + 30s", "end"]}
    assert result_of(steps=LOSS, expect=[check]).verdict == "as-expected"


@pytest.mark.thorough
def test_run_without_faults_has_enough_records_for_a_percentile():
    assert result_of(expect=[{"finally": "delay(shop -> group:billing, p98) < 1s"}]).acked >= 50


@pytest.mark.thorough
def test_step_that_never_comes_does_not_prolong_the_run():
    steps = [{"id": "never", "when": "acked > 999", "timeout": "2s"}, {"after": "never", "kill": "worker-1"}]
    result = result_of(steps=steps)
    assert result.verdict == "inconclusive" and result.healing_s < 10


@pytest.mark.thorough
@pytest.mark.parametrize(
    ("worker", "verdict"),
    [
        ({"commit": "before"}, "different"),
        ({"commit": "after"}, "as-expected"),
        ({"library": "librdkafka"}, "different"),
        ({"library": "java"}, "as-expected"),
    ],
)
def test_crash_at_work_skips_a_record_only_after_an_early_commit(worker, verdict):
    patch = {"failures": ["consumer-crash"], "expect": [{"finally": "worked-at-least-once"}]}
    result = result_of("consumer-crash-worker-1-at-work", clients={"worker": {"work": "5ms", **worker}}, **patch)
    assert result.verdict == verdict


@pytest.mark.thorough
def test_crash_at_work_makes_a_share_group_repeat_a_record():
    worker = {"group": None, "committed": None, "config": None, "instances": None, "share-group": "g", "work": "5ms"}
    cluster = {"config": {"share.coordinator.state.topic.num.partitions": 1}}
    patch = {"failures": ["consumer-crash"], "expect": [{"finally": "worked-at-most-once"}], "cluster": cluster}
    assert result_of("consumer-crash-worker-at-work", clients={"worker": worker}, **patch).verdict == "different"


@pytest.mark.thorough
@pytest.mark.parametrize(("copier", "verdict"), [({}, "different"), ({"commit": "after"}, "as-expected")])
def test_crash_at_work_loses_a_copy_only_with_automatic_commits(copier, verdict):
    result = result_of(
        "consumer-crash-worker-1-at-work",
        cluster={"topics": {"copies": {}}},
        clients={"worker": {"to": "copies", **copier}},
        failures=["consumer-crash"],
        expect=[{"finally": "copied-at-least-once"}],
    )
    assert result.verdict == verdict


@pytest.mark.thorough
def test_crash_of_a_leader_finds_the_duplicate_of_an_unanswered_write():
    result = result_of(
        "broker-crash-leader-orders-0-shop-unanswered",
        cluster={"brokers": 3, "topics": {"orders": {"replication-factor": 3}}},
        clients={"shop": {"library": "librdkafka"}, "worker": None},
        failures=["broker-crash"],
        expect=[{"finally": "no-duplicates"}],
    )
    assert result.duplicates == 1


@pytest.mark.thorough
def test_crash_in_a_transaction_blocks_its_readers():
    copier = {
        "transact": "orders",
        "to": "copies",
        "group": "copy",
        "committed": "end",
        "instances": 2,
        "rack": ["a", "b"],
    }
    result = result_of(
        "zone-crash-b-job-2-in-transaction",
        cluster={"brokers": [{"id": "b1", "rack": "a"}], "topics": {"copies": {"partitions": 2}}},
        clients={
            "job": copier | {"config": {"session.timeout.ms": 6000, "transaction.timeout.ms": 30000}},
            "worker": {"consume": "copies", "config": {"isolation.level": "read_committed"}},
        },
        failures=["zone-crash"],
    )
    assert result.checks[0].margin.figure > 20


@pytest.mark.thorough
def test_failure_whose_window_never_comes_happens_all_the_same():
    patch = {"clients": {"shop": {"partition": 0}, "worker": {"work": "5ms"}}, "failures": ["consumer-crash"]}
    assert {result_of(f"consumer-crash-worker-{number}-at-work", **patch).verdict for number in (1, 2)} == {
        "as-expected"
    }


ONLY_LEADERS_MATTER = {"b1": "different", "b2": "different", "b3": "as-expected"}


def silent_connection_verdicts(shop):
    patch = {
        "cluster": {"brokers": 3, "topics": {"orders": {"partitions": None, "replicas": [["b1", "b3"], ["b2", "b3"]]}}},
        "clients": {"shop": shop, "worker": None},
        "failures": ["connection-silent"],
        "expect": [{"finally": "delay(shop) < 20s"}],
    }
    cases = standard_failures(patched(DESIGN, patch)).cases
    return {case.name[-2:]: result_of(case.name, **patch).verdict for case in cases if case.name[-2] == "b"}


@pytest.mark.thorough
def test_silent_connections_to_a_broker_that_no_client_uses_leave_nothing_undecided():
    assert silent_connection_verdicts({"library": "librdkafka"}) == ONLY_LEADERS_MATTER


@pytest.mark.thorough
def test_producer_that_sends_rarely_has_connected_before_its_connections_fall_silent():
    assert silent_connection_verdicts({"rate": "0.01/s"}) == ONLY_LEADERS_MATTER
