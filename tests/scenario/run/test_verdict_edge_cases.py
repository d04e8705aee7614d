"""Unusual but valid scenarios neither pass without evidence nor blame correct brokers."""

from __future__ import annotations

import pytest

from fencepost.analysis.causes import contract
from fencepost.analysis.outcomes.evidence import Evidence
from fencepost.analysis.report import RunResult
from fencepost.base.trace.events import PhaseBegan, Traced
from fencepost.scenario import Plan, make_plan, read_document, run_in_simulation
from fencepost.scenario.run.checks.evaluation import Evaluation
from fencepost.scenario.run.checks.guarantees import setting_of

PRODUCER = "p1: {produce: t, rate: 4/s}"
HEAD = """
lab: v1
name: edge
duration: 3s
cluster:
  controllers: 1
  profile: fast
  config:
    offsets.topic.num.partitions: 1
    transaction.state.log.num.partitions: 1
    log.retention.check.interval.ms: 500
    log.cleaner.backoff.ms: 500
    producer.id.expiration.ms: 1000
    producer.id.expiration.check.interval.ms: 500
"""


def plan(clients: str, *checks: str, steps: str = "", topics: str = "t: {}", brokers: int = 1) -> Plan:
    expect = ", ".join(f"{{id: c{number}, {check}}}" for number, check in enumerate(checks))
    cluster = f"{HEAD}  brokers: {brokers}\n  topics: {{{topics}}}\n"
    return make_plan(read_document(f"{cluster}clients: {{{clients}}}\nsteps: [{steps}]\nexpect: [{expect}]"))


def run(clients: str, *checks: str, **options) -> RunResult:
    return run_in_simulation(plan(clients, *checks, **options), 1, "", is_hashing=False).result


def test_conditions_without_evidence_are_unknown():
    checks = (
        "never: group-state(typo) == Dead",
        "never: txn-state(typo) == CompleteAbort",
        "never: leader(t-0) == $unbound",
        "always: isr-full, within: 60s, of: tick",
        "always: failed(p1) == 0",
        "finally: acked == sent",
    )
    steps = "{id: tick, every: {period: 2s, count: 5}, note: tick}, "
    steps += "{id: k, when: acked > 0, kill: b1, as: unbound, optional: true}"
    result = run("p1: {produce: t, starts: 1h}", *checks, "finally: acked == 0", steps=steps)
    assert [check.outcome for check in result.checks[:7]] == ["unknown"] * 6 + ["holds"]
    assert result.warnings == ("step tick fired only 1 of 5 times",)


@pytest.mark.parametrize(
    ("check", "verdict"),
    [
        ("never: zombie-leader(t-0)", "inconclusive"),
        ("always: committed-offsets-kept", "inconclusive"),
        ("always: one-leader-per-epoch, verdict: violated", "inconclusive"),
        ("always: one-leader-per-epoch", "as-expected"),
        ("never: zombie-leader(t-0), optional: true", "as-expected"),
    ],
)
def test_unobservable_check_decides_verdict_only_if_required(check, verdict):
    planned = plan("", "finally: brokers.size == 1", check)
    evaluation = Evaluation(planned.cluster, setting_of(planned), planned.checks, sees_inside=False)
    evaluation.observer.on_event(Traced(0, "lab", PhaseBegan("faults")))
    assert evaluation.result(evaluation.found(Evidence(1, read_back=True))).verdict == verdict


@pytest.mark.thorough
@pytest.mark.parametrize("config", ["retention.ms: 1000", "cleanup.policy: compact, min.cleanable.dirty.ratio: 0.01"])
def test_chained_and_parallel_copies_into_cleaned_topic_are_exactly_once(config):
    clients = "p1: {produce: t, rate: 4/s, keys: 2}, "
    clients += "t1: {transact: t, to: u}, t2: {transact: t, to: v}, t3: {transact: u, to: w}"
    topics = "t: &keyed {config: {cleanup.policy: compact}}, u: *keyed, v: {}, "
    topics += f"w: {{config: {{segment.ms: 400, {config}}}}}"
    result = run(clients, "finally: copied-exactly-once", "finally: transactions-atomic", topics=topics)
    assert result.verdict == "as-expected", result.checks
    assert result.checks[0].evidence_count < 3 * result.acked / 4, "some copies were removed"


@pytest.mark.thorough
@pytest.mark.parametrize(
    ("clients", "fault", "permission"),
    [
        (
            f"{PRODUCER}, r1: {{consume: t}}",
            "fail: b1, apis: [Fetch], error: OFFSET_OUT_OF_RANGE",
            contract.INJECTED_ERROR,
        ),
        (PRODUCER, "fail: b1, apis: [Produce], error: DUPLICATE_SEQUENCE_NUMBER", contract.INJECTED_ERROR),
        (
            "p1: {produce: t, rate: 2/s, config: {enable.idempotence: true, request.timeout.ms: 1500}}",
            "hold: b1 -> p1, apis: [Produce]",
            contract.PRODUCER_EXPIRED,
        ),
    ],
    ids=["reset", "false-duplicate", "expired-producer"],
)
def test_an_anomaly_is_explained_by_its_cause(clients, fault, permission):
    result = run(clients, steps=f"{{id: fault, at: 400ms, count: 1, {fault}}}")
    assert {anomaly.reason for anomaly in result.anomalies} == {permission.reason}
    assert all(anomaly.permitted and anomaly.event for anomaly in result.anomalies)


@pytest.mark.thorough
def test_a_delayed_abort_explains_the_loss_of_half_the_next_transaction():
    producer = "rate: 2/s, transactional-id: x, transaction: 900ms, abort-every: 2, config: {request.timeout.ms: 120}"
    steps = "{id: late, at: 1500ms, slow: p1 -> b1, apis: [EndTxn], count: 1, latency: 550ms}"
    result = run(f"p1: {{produce: t, {producer}}}", steps=steps, topics="t: {partitions: 2}")
    assert (result.lost, result.verdict) == (1, "as-expected")
    assert {anomaly.reason for anomaly in result.anomalies} == {contract.LATE_END_TXN.reason}


@pytest.mark.thorough
def test_failover_is_not_reported_as_healing():
    steps = "{id: lag, at: 100ms, hold: b1 -> b2, for: 1s}, {id: crash, at: 900ms, kill: b1}"
    (topic,) = run(PRODUCER, steps=steps, topics="t: {replicas: [[b1, b2]]}", brokers=2).topics
    assert topic.unwritable_s > 1
    assert not topic.unwritable_until_healed
