"""Checks hold only on evidence, and work for clients that only the brokers see."""

from __future__ import annotations

import asyncio
from collections.abc import Awaitable, Callable, Coroutine
from typing import Any

import pytest
from aiokafka import AIOKafkaConsumer, AIOKafkaProducer, TopicPartition
from tests.analysis.outcomes.traced_partition import BEGUN, Step, append, check_invariant, commit, down
from tests.scenario.run.evidence_runs import document, run
from tests.scenario.study.sweep_runs import variants_of

from fencepost.analysis.invariants.registry import INVARIANTS
from fencepost.analysis.outcomes.evidence import Evidence
from fencepost.analysis.report import CheckResult, RunResult, terminal_text
from fencepost.base.trace.clients import ProduceAppended, ProduceCompleted, RecordsFetched
from fencepost.base.trace.events import RecordConsumed, RecordSent, Traced
from fencepost.base.trace.faults import ClientFaulted
from fencepost.base.trace.groups import OffsetCommitted
from fencepost.scenario import Lab, make_plan, run_story
from fencepost.scenario.run.checks.evaluation import evaluate_trace
from fencepost.scenario.study.formats.terminal import answer_text

PRODUCER = "clients: {p1: {produce: orders, rate: 5/s}}\n"


def run_story_with(story: Callable[[Lab], Awaitable[None]], *checks: str) -> RunResult:
    return run_story(document("", *checks), story).result


def run_application(application: Callable[[Lab], Coroutine[Any, Any, None]], *checks: str) -> RunResult:
    return run_story_with(lambda lab: lab.client("app", lambda: application(lab)), *checks)


def outcomes(result: RunResult, count: int) -> list[str]:
    return [check.outcome for check in result.checks[:count]]


@pytest.mark.thorough
def test_a_check_with_nothing_to_observe_is_inconclusive() -> None:
    names = [
        "no-lost-acks", "no-duplicates", "per-partition-order", "per-key-order", "single-value-per-offset",
        "worked-at-least-once", "worked-at-most-once", "committed-offsets-kept", "one-owner-per-generation",
        "transactions-atomic", "aborted-never-read", "read-committed-below-lso", "no-stuck-lso", "clients-recover",
        "copied-at-least-once", "copied-exactly-once", "compaction-keeps-the-latest", "acks-all-means-committed",
        "consumers-below-high-watermark", "lost == 0", "duplicates == 0",
    ]  # fmt: skip
    result = run("", *names)
    assert [check.statement for check in result.checks if check.outcome == "unknown"] == names
    assert (result.verdict, result.topics[0].lost) == ("inconclusive", None)


@pytest.mark.thorough
def test_inapplicable_built_in_invariants_do_not_affect_verdict() -> None:
    result = run(PRODUCER, "no-lost-acks")
    assert (result.verdict, result.checks[0].evidence) == (
        "as-expected",
        f"{result.acked} acknowledged records checked",
    )


@pytest.mark.thorough
@pytest.mark.parametrize(("optional", "verdict"), [(False, "inconclusive"), (True, "as-expected")])
def test_a_fault_that_hit_nothing_is_reported(optional: bool, verdict: str) -> None:
    result = run(f"{PRODUCER}steps: [{{id: idle, at: 0s, lose-reply: brokers, apis: [EndTxn], optional: {optional}}}]")
    assert result.verdict == verdict
    assert "idle hit nothing (clients seen: p1)" in terminal_text(result)


def test_a_stalled_workload_violates_clients_recover() -> None:
    invariant = INVARIANTS["clients-recover"]()
    invariant.at_end(Evidence(0, read_back=True, workloads=("p1", "p2"), stalled={"p2": "no record was acknowledged"}))
    assert [one.message for one in invariant.violations] == ["p2 did not recover: no record was acknowledged"]


@pytest.mark.thorough
def test_record_lost_by_application_has_cause_and_history() -> None:
    async def application(lab: Lab) -> None:
        async with AIOKafkaProducer(bootstrap_servers=lab.bootstrap, client_id="shop", acks=1) as producer:
            await producer.send_and_wait("orders", b"order")

    async def story(lab: Lab) -> None:
        async with lab.fault("hold", "leader(orders-0) -> followers(orders-0)"):
            await lab.client("app", lambda: application(lab))
            async with lab.fault("kill", "leader(orders-0)"):
                await asyncio.sleep(2)

    result = run_story_with(story, "no-lost-acks")
    assert (outcomes(result, 3), result.lost) == (["violated", "holds", "holds"], 1)
    assert result.anomalies[0].reason.startswith("acks=1")
    assert result.history is not None and result.history.subject == "orders-0@0 (order)"
    kinds = [entry.kind for entry in result.history.entries]
    assert kinds[:6] == ["fault", "sent", "appended", "acknowledged", "fault", "elected"]
    assert max(map(len, terminal_text(result, verbose=True).splitlines())) <= 80


@pytest.mark.thorough
@pytest.mark.parametrize("idempotent", [False, True])
def test_application_retry_is_duplicate_without_idempotence(idempotent: bool) -> None:
    async def application(lab: Lab) -> None:
        async with AIOKafkaProducer(
            bootstrap_servers=lab.bootstrap, acks="all", enable_idempotence=idempotent
        ) as producer:
            for key in (b"a", b"b"):
                await producer.send_and_wait("orders", b"same value", key=key)

    async def story(lab: Lab) -> None:
        async with lab.fault("lose-reply", "brokers", apis=["Produce"], count=1):
            await lab.client("app", lambda: application(lab))

    result = run_story_with(story, "no-duplicates", "no-lost-acks", "per-key-order", "per-partition-order")
    assert outcomes(result, 6) == ["holds" if idempotent else "violated", *["holds"] * 5]
    assert [one.reason.partition(":")[0] for one in result.anomalies] == (
        [] if idempotent else ["enable.idempotence=false"]
    )


@pytest.mark.thorough
@pytest.mark.parametrize(("committed", "outcome"), [(1, "holds"), (3, "violated")])
def test_a_group_that_commits_past_what_it_fetched_skips_records(committed: int, outcome: str) -> None:
    async def application(lab: Lab) -> None:
        orders = TopicPartition("orders", 0)
        consumer = AIOKafkaConsumer(
            "orders",
            bootstrap_servers=lab.bootstrap,
            group_id="g",
            auto_offset_reset="earliest",
            enable_auto_commit=False,
        )
        async with AIOKafkaProducer(bootstrap_servers=lab.bootstrap, acks="all") as producer, consumer:
            await producer.send_and_wait("orders", b"0")
            await consumer.getone()
            consumer.pause(orders)
            await asyncio.sleep(1)  # until the pending fetch has returned
            for value in (b"1", b"2"):
                await producer.send_and_wait("orders", value)
            await consumer.commit({orders: committed})

    assert outcomes(run_application(application, "worked-at-least-once"), 3) == [outcome, "holds", "holds"]


def test_aborted_application_records_are_neither_lost_nor_duplicates() -> None:
    async def application(lab: Lab) -> None:
        async with AIOKafkaProducer(bootstrap_servers=lab.bootstrap, transactional_id="x") as producer:
            for end in (producer.abort_transaction, producer.commit_transaction):
                await producer.begin_transaction()
                await producer.send_and_wait("orders", b"ann@example.1")
                await end()
        await asyncio.sleep(1)

    result = run_application(
        application,
        "no-lost-acks",
        "no-duplicates",
        "transactions-atomic",
        "no-stuck-lso",
        "read-committed-below-lso",
        "copied-exactly-once",
    )
    assert outcomes(result, 6) == [*["holds"] * 5, "unknown"]
    assert (result.acked, result.failed) == (1, 1)


def produced(offset: int, checksum: int, *, responded: bool = True) -> list[Step]:
    return [
        append("b1", "leader", offset, offset),
        ("b1", ProduceAppended("app", "orders", 0, offset, 1, 0, 1, checksum)),
        ("b1", ProduceCompleted("app", "orders", 0, offset, 1, 0, 1, checksum, responded=responded)),
    ]


def check_running(name: str, steps: list[Step], since_us: int = 0) -> CheckResult:
    trace = [Traced(time_us, node, event) for time_us, (node, event) in enumerate([*BEGUN, *steps])]
    return evaluate_trace(make_plan(document("")).cluster, trace, [name], since_us=since_us).checks[0]


@pytest.mark.thorough
def test_running_cluster_is_inconclusive_until_record_outcome_is_known() -> None:
    committed = [*produced(0, 1), commit("b1", 1)]
    assert check_running("no-lost-acks", committed).outcome == "holds"
    for unsettled in (produced(0, 1), [*committed, down("b1")]):
        check = check_running("no-lost-acks", unsettled)
        assert (check.outcome, check.pending) == ("unknown", True)
    assert check_running("no-lost-acks", committed, since_us=100).outcome == "unknown", (
        "an earlier test's records should not count"
    )


REJECTED = ("b1", ProduceCompleted("app", "orders", 0, -1, 1, -1, 1, 1, error="NOT_LEADER_OR_FOLLOWER"))


@pytest.mark.parametrize(
    ("name", "steps", "outcome"),
    [
        ("no-duplicates", [*produced(0, 1), *produced(1, 2)], "holds"),
        ("no-duplicates", [*produced(0, 1, responded=False), *produced(1, 1)], "violated"),
        ("no-duplicates", [*produced(0, 1, responded=False), *produced(1, 2)], "unknown"),
        ("per-partition-order", [REJECTED, *produced(0, 1), *produced(1, 2)], "holds"),
        ("per-partition-order", [REJECTED, *produced(0, 2), *produced(1, 1)], "violated"),
    ],
)
def test_retries_are_recognized_by_their_checksums(name: str, steps: list[Step], outcome: str) -> None:
    assert check_running(name, steps).outcome == outcome


@pytest.mark.parametrize(
    ("order", "is_final", "violations", "is_inconclusive"),
    [
        ("abc", False, 0, False),
        ("cab", False, 0, False),
        ("abab", False, 0, False),
        ("ba", False, 1, False),
        ("ba", True, 0, True),
    ],
)
def test_order_of_key_that_changed_partition_is_checked_per_consumer(
    order: str, is_final: bool, violations: int, is_inconclusive: bool
) -> None:
    records = {"a": (0, 0, "k1"), "b": (1, 0, "k1"), "c": (1, 1, "k2")}
    sent: list[Step] = [
        ("p1", RecordSent("orders", partition, value, key)) for value, (partition, _, key) in records.items()
    ]
    read = [
        ("r1", RecordConsumed("orders", *records[value][:2], value, is_final, key=records[value][2])) for value in order
    ]
    invariant = check_invariant("per-key-order", [*sent, *read])
    assert (invariant.count, bool(invariant.inconclusive)) == (violations, is_inconclusive)


@pytest.mark.thorough
def test_each_topic_has_its_own_availability() -> None:
    topics = "{orders: {replicas: [[b1, b2]], replication-factor: 2}, logs: {replicas: [[b2]]}, "
    topics += "other: {replicas: [[b1, b3]]}}"
    result = run(
        f"{PRODUCER}steps: [{{id: lose, at: 500ms, kill: b2}}]",
        overrides=(f"cluster/topics={topics}", "overtime=false"),
    )
    found = {one.topic: (one.unwritable_s, one.unreadable_s, one.lost) for one in result.topics}
    assert found == {"orders": (1.5, 0, 0), "logs": (1.5, 1.5, None), "other": (0, 0, None)}
    assert "orders\n  as written  ≥1.5 s " in answer_text(variants_of([result]).answer, verbose=True)


@pytest.mark.thorough
@pytest.mark.parametrize(("api", "is_writable"), [("DescribeAcls", True), ("Produce", False), ("EndTxn", False)])
def test_stalled_transactional_producer_makes_its_topic_unwritable(api: str, is_writable: bool) -> None:
    client = "{produce: orders, rate: 1/s, transactional-id: shop, transaction: 1500ms}"
    step = f"{{id: late, at: 500ms, slow: p1 -> brokers, apis: [{api}], count: 1, latency: 2s}}"
    (topic,) = run(f"clients: {{p1: {client}}}\nsteps: [{step}]", overrides=("lab=v2", "duration=5s")).topics
    assert topic.acked and topic.writable == is_writable


@pytest.mark.thorough
def test_outage_that_outlasts_its_fault_is_not_reported_as_ended_by_healing() -> None:
    client = "{produce: orders, rate: 2/s, config: {metadata.recovery.strategy: none}}"
    text = f"clients: {{p1: {client}}}\nsteps: [{{id: move, at: 1s, readdress: brokers, for: 500ms}}]"
    result = run(
        text, overrides=("lab=v2", "duration=5s", "cluster/network={stable-bootstrap: true}", "overtime=false")
    )
    assert result.topics[0].unwritable_after_healing_s == 3.5
    assert result.topics[0].unwritable_s == 4.0


@pytest.mark.thorough
@pytest.mark.parametrize("fault", ["kill", "isolate"])
def test_failover_outage_ends_before_the_fault_does(fault: str) -> None:
    [topic] = run(
        f"{PRODUCER}steps: [{{id: lose, at: 200ms, {fault}: leader(orders-0), for: 9s}}]", overrides=("duration=10s",)
    ).topics
    assert (topic.writable, topic.readable) == (False, False)
    assert (topic.unwritable_until_healed, topic.unreadable_until_healed) == (False, False)


@pytest.mark.thorough
def test_lowering_the_minimum_isr_in_an_outage_breaks_no_invariant() -> None:
    lower = "{id: lower, at: 1700ms, config: {topic: orders, set: {min.insync.replicas: 1}}}"
    result = run(f"{PRODUCER}steps: [{{id: outage, at: 200ms, kill: followers(orders-0)}}, {lower}]", "no-lost-acks")
    assert result.verdict == "as-expected"


@pytest.mark.thorough
def test_offsets_topic_with_one_replica_may_lose_its_disk() -> None:
    text = """
clients: {p1: {produce: orders, rate: 5/s}, w1: {consume: orders, group: g}}
steps: [{id: disk, at: 1500ms, wipe: "coordinator(group:g)"}]
"""
    result = run(text, overrides=("cluster/config/offsets.topic.replication.factor=1", "overtime=false"))
    assert (result.verdict, result.checks[0].detail) == ("as-expected", "apart from permitted losses")


@pytest.mark.thorough
def test_a_group_whose_offsets_expired_may_skip_to_the_end() -> None:
    text = """
clients:
  p1: {produce: orders, rate: 1/s}
  w1: {consume: orders, group: g, config: {auto.offset.reset: latest}}
  w2: {consume: orders, group: g, starts: 76s, config: {auto.offset.reset: latest}}
steps: [{id: away, at: 4s, isolate: w1}]
"""
    expiry = ("cluster/config/offsets.retention.minutes=1", "cluster/config/offsets.retention.check.interval.ms=1000")
    result = run(text, "worked-at-least-once", "committed-offsets-kept", overrides=("duration=80s", *expiry))
    assert outcomes(result, 4) == ["violated", "holds", "holds", "holds"]
    assert result.anomalies[0].event.startswith("the offset of group g expired")


@pytest.mark.thorough
def test_records_committed_past_the_last_processed_one_are_skipped() -> None:
    text = """
clients: {w1: {consume: orders, group: g, commit: before, work: 200ms}}
steps: [{id: crash, when: consumed(w1) >= 2, kill: w1}]
"""
    result = run(text, "worked-at-least-once", overrides=("cluster/topics/orders/records=5",))
    assert (outcomes(result, 3), result.checks[0].violation_count) == (["violated", "holds", "holds"], 3)


@pytest.mark.thorough
def test_permanently_stalled_producer_fails_the_run() -> None:
    """aiokafka expires a batch without a leader after it has taken sequence numbers (aio-libs/aiokafka#1017)."""
    text = """
clients: {p1: {produce: orders, rate: 5/s, config: {enable.idempotence: true}}}
steps: [{id: outage, at: 1s, kill: replicas(orders-0), for: 6s}]
"""
    result = run(text, overrides=("duration=10s", "cluster/topics/orders/replication-factor=1"))
    assert [check.id for check in result.checks if not check.is_as_expected] == ["clients-recover"]
    assert result.verdict == "different"


def fetched(first: int, last: int, connection: int = 0) -> Step:
    return "b1", RecordsFetched("app", "orders", 0, first, last, last - first + 1, 0, 3, 3, connection=connection)


def committed_at(offset: int) -> Step:
    return "b1", OffsetCommitted("g", 1, "orders", 0, offset, 0, "app")


@pytest.mark.parametrize(
    ("steps", "since_us", "outcome"),
    [
        ([fetched(0, 2), committed_at(3)], 0, "holds"),
        ([fetched(2, 2), committed_at(3)], 0, "unknown"),
        ([fetched(0, 2), committed_at(3), ("lab", ClientFaulted("app", "killed"))], 0, "unknown"),
        ([fetched(0, 0), committed_at(3), fetched(0, 2, connection=1)], 0, "unknown"),
        ([fetched(0, 0), committed_at(1), fetched(2, 2)], 17, "violated"),
        ([fetched(0, 1), committed_at(1), fetched(2, 2)], 17, "holds"),
    ],
    ids=["complete", "late start", "killed", "shared client ID", "jump between tests", "prefetched earlier"],
)
def test_group_passes_only_with_fetch_evidence(steps: list[Step], since_us: int, outcome: str) -> None:
    stored = [*produced(0, 1), *produced(1, 2), *produced(2, 3), commit("b1", 3)]
    assert check_running("worked-at-least-once", [*stored, *steps], since_us).outcome == outcome


def test_an_acknowledgement_without_its_append_is_inconclusive() -> None:
    assert check_running("no-lost-acks", [*produced(0, 1), commit("b1", 1), produced(1, 2)[-1]]).outcome == "unknown"
