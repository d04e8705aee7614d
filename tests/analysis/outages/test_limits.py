"""A limit covers all of the load in its own window, and a comparison leaves out start-up."""

import pytest
from tests.scenario.study.sweep_runs import variants_of

from fencepost.analysis.report.figures.measurement import figures_of
from fencepost.analysis.report.harm import harms
from fencepost.scenario import make_plan, run_in_simulation

pytestmark = pytest.mark.thorough

SHOP = {"produce": "t", "rate": "20/s"}
MEMBER = {"consume": "t", "group": "g", "config": {"auto.offset.reset": "earliest"}}
CRASH = {"id": "crash", "at": "4s", "kill": "b1", "for": "12s"}
CLUSTER = {
    "brokers": 1,
    "controllers": 1,
    "config": {"offsets.topic.num.partitions": 1, "transaction.state.log.num.partitions": 1},
    "topics": {"t": {"partitions": 2}},
}


def run(clients, steps=(), checks=(), **keys):
    document = {"lab": "v2", "name": "limits", "duration": "24s", "cluster": CLUSTER, "clients": clients}
    document |= {"steps": list(steps), "expect": list(checks), **keys}
    return run_in_simulation(make_plan(document), 1, "", is_hashing=False).result


def test_outage_counts_from_the_oldest_send_when_retries_are_reordered():
    topics = {"t": {"replicas": [["b1", "b2"]], "config": {"min.insync.replicas": 2}}}
    steps = [{"at": "2s", "stop": "b2", "for": "17s"}, {"at": "2s", "stop": "b1", "for": "13s"}]
    shop = SHOP | {"rate": "5/s", "config": {"enable.idempotence": False}}
    cluster = {"brokers": 2, "controllers": 1, "topics": topics}
    assert run({"p": shop}, steps, [{"finally": "outage(p) > 16s"}], cluster=cluster).checks[0].outcome == "holds"


@pytest.mark.extended_except(r"delay\(p|latency|outage\((group|t)")
@pytest.mark.parametrize(
    "value",
    ["delay(p)", "delay(group:g)", "latency(p, max)", *(f"outage({one})" for one in ("p", "group:g", "t", "b1"))],
)
def test_limit_judges_the_waits_of_its_own_window(value):
    windows = [
        (["start", "crash"], "holds"),
        (["crash", "crash + 3s"], "violated"),  # the wait exceeds the limit only after the window
        (["crash + 11s", "crash.end + 3s"], "violated"),
        (["crash.end + 5s", "crash.end + 7s"], "holds"),
    ]
    forms = [{"always": f"{value} < 5s"}, {"never": f"{value} >= 5s"}]
    checks = [form | {"between": window} for form in forms for window, _ in windows]
    checks.append({"sometimes": f"{value} >= 5s", "between": windows[-1][0]})
    result = run({"p": SHOP, "w": MEMBER}, [{"id": "start", "at": "1s", "note": "Calm."}, CRASH], checks)
    assert [check.outcome for check in result.checks[:9]] == [*(outcome for _, outcome in windows * 2), "violated"]


def test_slow_consumer_of_two_partitions_has_no_outage():
    clients = {"p": SHOP | {"rate": "4/s", "count": 12, "starts": "8s"}, "w": MEMBER | {"work": "2s"}}
    assert run(clients, duration="34s").outages == ()


@pytest.mark.parametrize("length", [{"for": "5s"}, {}])
def test_delay_of_uncommitted_records_that_are_kept_breaks_a_limit(length):
    cluster = CLUSTER | {"brokers": 2, "topics": {"t": {"replicas": [["b1", "b2"]]}}}
    steps = [{"id": "freeze", "at": "2s", "pause": "b2", **length}]
    forms = [{"always": "delay(r) < 2s"}, {"never": "delay(r) >= 2s"}]
    checks = [form | scope for form in forms for scope in ({}, {"within": "3s", "of": "freeze"})]
    result = run({"p": SHOP, "r": {"consume": "t"}}, steps, checks, cluster=cluster, duration="8s")
    assert [check.outcome for check in result.checks[:4]] == ["violated"] * 4


def test_window_without_records_is_no_evidence():
    values = ("delay(p)", "outage(p)", "latency(p, p99)", "delay(group:g)", "outage(group:g)")
    scope = {"within": "2s", "of": "late"}
    checks = [{kind: f"{value} < 5s", **scope} for value in values for kind in ("always", "eventually")]
    result = run({"p": SHOP | {"count": 9}, "w": MEMBER}, [{"id": "late", "at": "8s", "note": "Idle."}], checks)
    assert {check.outcome for check in result.checks[:10]} == {"unknown"}


@pytest.mark.extended_except("settings[0145]")
@pytest.mark.parametrize(
    "settings",
    [
        {},
        {"acks": 0},
        {"library": "aiokafka"},
        {"transactional-id": "x", "transaction": "300ms"},
        {"config": {"max.block.ms": 300}},
        {"size": "1KB", "config": {"buffer.memory": 40_000, "metadata.recovery.strategy": "none"}},
    ],
)
def test_records_that_a_blocked_producer_never_sent_are_counted(settings):
    checks = [{"finally": "latency(p, p90) < 1s"}, {"finally": "latency(p, p90) < 20s"}]
    result = run({"p": SHOP | settings}, [CRASH], checks)
    unsent = figures_of(result).by_name()["unsent(p)"]
    assert result.sent + unsent in range(24 * 20 - 6, 24 * 20 + 2)  # none is due in its first 250 ms of connecting
    assert [check.outcome for check in result.checks[:2]] == ["violated", "holds"]
    assert any("never sent" in sentence for sentence in harms(result)) == (unsent > 0)


@pytest.mark.parametrize(
    ("settings", "step"),
    [
        ({"rate": "1500/s", "count": 900}, {"note": "Calm."}),
        ({"starts": "3s"}, {"note": "Calm."}),
        ({}, {"pause": "p", "for": "3s"}),
        ({}, {"kill": "p", "for": "3s"}),
        ({}, {"stop": "p", "for": "3s"}),
        ({}, {"reconfigure": {"client": "p", "rate": "2/s"}}),
        ({"count": 100}, CRASH),
    ],
)
def test_no_record_is_due_that_the_scenario_does_not_ask_for(settings, step):
    assert figures_of(run({"p": SHOP | settings}, [{"at": "4s"} | step])).by_name()["unsent"] == 0


def test_limit_on_failed_sends_counts_those_that_timed_out():
    config = {"delivery.timeout.ms": 1100, "request.timeout.ms": 1000}
    clients = {"p": SHOP | {"rate": "1/s", "count": 5, "config": config}, "q": SHOP}
    checks = [{"id": name or "all", "finally": f"failed{name and f'({name})'} == 0"} for name in ("", "p", "q")]
    result = run(clients, [{"at": "3900ms", "pause": "b1", "for": "3s"}], checks)
    assert [check.outcome for check in result.checks[:3]] == ["violated", "violated", "holds"]


@pytest.mark.extended
@pytest.mark.parametrize("work", ["0ms", "20ms"])
def test_comparison_does_not_rank_variants_by_their_first_join(work):
    def with_join_delay(delay_ms, steps=()):
        cluster = CLUSTER | {"config": CLUSTER["config"] | {"group.initial.rebalance.delay.ms": delay_ms}}
        return run({"p": SHOP, "w": MEMBER | {"work": work}}, steps, cluster=cluster)

    assert not any(
        "waited" in line for line in variants_of([with_join_delay(0), with_join_delay(6000)]).answer.findings.heading
    )
    paused = with_join_delay(6000, [{"at": "15s", "pause": "w", "for": "2s"}])
    assert 1.9 < figures_of(paused).by_name()["wait_s(group:g)"] < 3


@pytest.mark.parametrize(
    ("acks", "fault", "outcome"),
    [
        ("all", {"error": "INVALID_RECORD"}, "unknown"),
        ("all", {"error": "NOT_ENOUGH_REPLICAS"}, "violated"),
        (0, {"error": "INVALID_RECORD"}, "unknown"),
        ("all", {"error": "NOT_LEADER_OR_FOLLOWER", "apis": ["Fetch"]}, "holds"),
    ],
)
def test_limit_on_a_topic_does_not_pass_while_every_write_is_rejected(acks, fault, outcome):
    step = {"id": "reject", "at": "1s", "fail": "b1", "apis": ["Produce"], "for": "4s", **fault}
    checks = [{"always": "outage(t) < 2s"}, {"finally": "outage(t-0) < 2s"}, {"always": "outage(t) < 6s"}]
    checks.append({"always": "outage(t) < 2s", "between": ["reject.end + 1s", "reject.end + 2s"]})
    result = run({"p": SHOP | {"acks": acks}}, [step], checks, duration="8s")
    assert [check.outcome for check in result.checks[:4]] == [outcome, outcome, "holds", "holds"]


REJECT = {"fail": "b1", "apis": ["Produce"], "error": "NOT_ENOUGH_REPLICAS", "for": "1600ms"}
LIFT = {"at": "8500ms", "config": {"topic": "t", "set": {"max.message.bytes": 100_000}}}


@pytest.mark.parametrize(
    ("steps", "outcome"),
    [
        ([{"id": "first", "at": "1s", **REJECT}, {"after": "first.end", **REJECT}], "violated"),
        ([{"id": "first", "at": "1s", **REJECT}, {"after": "first.end + 2s", **REJECT}], "holds"),
        ([{"at": "1s", "config": {"topic": "t", "set": {"max.message.bytes": 10}}}, LIFT], "unknown"),
        ([{"at": "1s", "disk-slow": "b1", "operations": ["write"], "latency": "5s", "for": "4s"}], "violated"),
    ],
)
def test_limit_on_a_topic_does_not_pass_while_its_leader_accepts_no_write(steps, outcome):
    result = run({"p": SHOP}, steps, [{"always": "outage(t) < 3s"}, {"always": "outage(t) < 20s"}], duration="9s")
    assert [check.outcome for check in result.checks[:2]] == [outcome, "holds"]


@pytest.mark.parametrize(
    ("fault", "outcome"),
    [
        ({"hold": "b1 -> clients", "apis": ["Produce"]}, "violated"),
        ({"drop": "clients -> b1", "rate": "99%"}, "violated"),
        ({"isolate": "clients"}, "violated"),
        ({"isolate": "p"}, "holds"),
        ({"isolate": "p", "at": "0s"}, "holds"),  # it waits for metadata, and not for a partition
        ({"slow": "clients -> b1", "latency": "200ms"}, "holds"),
    ],
)
def test_topic_has_an_outage_while_it_serves_none_of_its_producers(fault, outcome):
    clients = {"p": SHOP | {"rate": "4/s"}, "q": SHOP | {"rate": "4/s", "acks": 1}}
    checks = [{"finally": "outage(t) < 3s"}, {"always": "outage(t-0) < 3s"}]
    result = run(clients, [{"at": "1s", "for": "6s"} | fault], checks, duration="9s")
    assert [check.outcome for check in result.checks[:2]] == [outcome] * 2


def test_outage_of_a_topic_ends_when_any_producer_is_served():
    steps = [{"at": "1s", "hold": "b1 -> p", "for": "8s"}, {"at": "1s", "hold": "b1 -> q", "for": "4s"}]
    checks = [{"finally": "outage(t) > 3.5s"}, {"finally": "outage(t) < 4.5s"}]
    result = run({"p": SHOP, "q": SHOP}, steps, checks, duration="10s")
    assert [check.outcome for check in result.checks[:2]] == ["holds"] * 2


def test_limit_on_a_topic_does_not_pass_if_only_the_healing_serves_its_producers():
    steps = [{"at": "2s", "hold": "b1 -> clients", "apis": ["Produce"]}]
    result = run({"p": SHOP | {"rate": "2/s"}}, steps, [{"finally": "outage(t) < 1h"}], duration="4s")
    assert result.checks[0].outcome != "holds"


@pytest.mark.parametrize(
    ("fault", "outcome"),
    [
        ({"drop": "b1 -> b2", "rate": "90%"}, "unknown"),
        ({"hold": "b1 -> b2"}, "violated"),
        ({"hold": "b1 -> c1"}, "holds"),
    ],
)
def test_limit_on_a_topic_without_producers_is_unknown_if_a_fault_may_stop_its_writes(fault, outcome):
    cluster = CLUSTER | {"brokers": 2, "topics": {"t": {"replicas": [["b1", "b2"]]}}}
    checks = [{"finally": "outage(t) < 3s"}, {"finally": "outage(t) < 6s"}]
    result = run({}, [{"at": "1s", "for": "5s"} | fault], checks, cluster=cluster, duration="7s")
    assert [check.outcome for check in result.checks[:2]] == [outcome, "holds"]


LONG_JOB = {"at": "6s", "reconfigure": {"client": "a", "work": "8s"}, "for": "1s"}


@pytest.mark.parametrize(
    ("steps", "outcome"),
    [
        ([LONG_JOB], "holds"),
        ([LONG_JOB, {"at": "8s", "restart": "b"}], "violated"),  # the rebalance waits for the job
        ([LONG_JOB, {"at": "8s", "pause": "b", "for": "5s"}], "violated"),
        ([LONG_JOB, {"at": "16s", "pause": "a", "for": "5s"}], "violated"),
    ],
)
def test_long_job_excuses_only_its_own_partition_while_it_lasts(steps, outcome):
    member = MEMBER | {"work": "50ms", "config": MEMBER["config"] | {"max.poll.records": 1}}
    result = run({"p": SHOP | {"rate": "4/s"}, "a": member, "b": member}, steps, [{"always": "outage(group:g) < 3s"}])
    assert result.checks[0].outcome == outcome


@pytest.mark.parametrize(
    ("steps", "outcome"),
    [
        ([{"stop": "b1"}], "holds"),
        ([{"kill": "b1"}], "violated"),
        ([{"pause": "b1"}], "violated"),
        ([{"hold": "c1 -> b2", "at": "900ms"}, {"stop": "b1"}], "violated"),
    ],
)
def test_partition_stays_led_only_in_a_prompt_and_graceful_handover(steps, outcome):
    cluster = CLUSTER | {"brokers": 2, "topics": {"t": {"replicas": [["b1", "b2"]]}}}
    cluster["config"] = CLUSTER["config"] | {"broker.session.timeout.ms": 3000, "broker.heartbeat.interval.ms": 500}
    steps = [{"at": "1s", "for": "4s"} | step for step in steps]
    result = run({}, steps, [{"always": "all-partitions-led"}], cluster=cluster, duration="6s")
    assert result.checks[0].outcome == outcome


def test_coordinator_partition_without_a_group_has_no_outage():
    cluster = CLUSTER | {"config": {"offsets.topic.num.partitions": 4}}
    result = run({"w": MEMBER}, [CRASH | {"for": "2s"}], cluster=cluster, duration="8s")
    assert len({outage.name for outage in result.outages if outage.is_internal}) == 1
