"""A limit covers all of the load in its own window, and a comparison leaves out start-up."""

import pytest

from fencepost.analysis.report.figures.measurement import figures_of
from fencepost.analysis.report.harm import harms
from fencepost.analysis.report.variants import compare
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


def test_limit_on_latency_mentions_sends_that_failed_quickly():
    steps = [{"at": "1s", "fail": "b1", "apis": ["Produce"], "error": "INVALID_RECORD", "for": "1s"}]
    shop = SHOP | {"config": {"enable.idempotence": False}}
    result = run({"p": shop}, steps, [{"always": "latency(p, p99) < 500ms"}], duration="3s")
    assert "Some sends of p failed" in result.checks[0].caveat


def test_window_without_records_is_no_evidence():
    values = ("delay(p)", "outage(p)", "latency(p, p99)", "delay(group:g)", "outage(group:g)")
    scope = {"within": "2s", "of": "late"}
    checks = [{kind: f"{value} < 5s", **scope} for value in values for kind in ("always", "eventually")]
    result = run({"p": SHOP | {"count": 9}, "w": MEMBER}, [{"id": "late", "at": "8s", "note": "Idle."}], checks)
    assert {check.outcome for check in result.checks[:10]} == {"unknown"}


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


def test_limit_on_failed_sends_warns_of_those_that_timed_out():
    config = {"delivery.timeout.ms": 1100, "request.timeout.ms": 1000}
    clients = {"p": SHOP | {"rate": "1/s", "count": 5, "config": config}, "q": SHOP}
    checks = [{"id": name or "all", "finally": f"failed{name and f'({name})'} == 0"} for name in ("", "p", "q")]
    result = run(clients, [{"at": "3900ms", "pause": "b1", "for": "3s"}], checks)
    assert [warning.split()[1] for warning in result.warnings if "timed out" in warning] == ["all", "p"]


@pytest.mark.parametrize("work", ["0ms", "20ms"])
def test_comparison_does_not_rank_variants_by_their_first_join(work):
    def with_join_delay(delay_ms, steps=()):
        cluster = CLUSTER | {"config": CLUSTER["config"] | {"group.initial.rebalance.delay.ms": delay_ms}}
        return run({"p": SHOP, "w": MEMBER | {"work": work}}, steps, cluster=cluster)

    assert not any("waited" in line for line in compare([with_join_delay(0), with_join_delay(6000)]).headline)
    paused = with_join_delay(6000, [{"at": "15s", "pause": "w", "for": "2s"}])
    assert 1.9 < figures_of(paused).by_name()["wait_s(group:g)"] < 3


@pytest.mark.parametrize(
    ("acks", "fault", "outcome"),
    [
        ("all", {"error": "INVALID_RECORD"}, "unknown"),
        ("all", {"error": "NOT_ENOUGH_REPLICAS"}, "unknown"),
        (0, {"error": "INVALID_RECORD"}, "unknown"),
        ("all", {"error": "NOT_LEADER_OR_FOLLOWER", "apis": ["Fetch"]}, "holds"),
    ],
)
def test_limit_on_a_topic_does_not_pass_while_every_write_is_rejected(acks, fault, outcome):
    step = {"id": "reject", "at": "1s", "fail": "b1", "apis": ["Produce"], "for": "4s", **fault}
    checks = [{"always": "outage(t) < 2s"}, {"finally": "outage(t-0) < 2s"}, {"always": "outage(t) < 5s"}]
    checks.append({"always": "outage(t) < 2s", "between": ["reject.end + 1s", "reject.end + 2s"]})
    result = run({"p": SHOP | {"acks": acks}}, [step], checks, duration="8s")
    assert [check.outcome for check in result.checks[:4]] == [outcome, outcome, "holds", "holds"]


REJECT = {"fail": "b1", "apis": ["Produce"], "error": "NOT_ENOUGH_REPLICAS", "for": "2500ms"}
LIFT = {"at": "8500ms", "config": {"topic": "t", "set": {"max.message.bytes": 100_000}}}


@pytest.mark.parametrize(
    ("steps", "outcome"),
    [
        ([{"id": "first", "at": "1s", **REJECT}, {"after": "first.end", **REJECT}], "unknown"),
        ([{"id": "first", "at": "1s", **REJECT}, {"after": "first.end + 2s", **REJECT}], "holds"),
        ([{"at": "1s", "config": {"topic": "t", "set": {"max.message.bytes": 10}}}, LIFT], "unknown"),
        ([{"at": "1s", "disk-slow": "b1", "operations": ["write"], "latency": "5s", "for": "4s"}], "unknown"),
    ],
)
def test_limit_on_a_topic_does_not_pass_while_its_leader_accepts_no_write(steps, outcome):
    result = run({"p": SHOP}, steps, [{"always": "outage(t) < 3s"}, {"always": "outage(t) < 20s"}], duration="9s")
    assert [check.outcome for check in result.checks[:2]] == [outcome, "holds"]
