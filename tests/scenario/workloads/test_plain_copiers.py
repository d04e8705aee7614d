"""A copier without transactions loses or repeats output as its way to commit allows, and the account names that way."""

from __future__ import annotations

import pytest

from fencepost.analysis.report import harm
from fencepost.analysis.report.terminal import verdict_label
from fencepost.base.trace.events import RecordSent
from fencepost.base.trace.selection import select
from fencepost.base.trace.transactions import TransactionDecided
from fencepost.client.producer.murmur2 import key_hash
from fencepost.scenario import ScenarioError, make_plan, read_document, run_in_simulation
from fencepost.scenario.explore.budget import guarantees_of
from fencepost.scenario.language.planning.planner import standard_failures

ROUTER = """
lab: v2
name: router
duration: 12s
cluster:
  brokers: 1
  controllers: 1
  config: {offsets.topic.num.partitions: 1, group.initial.rebalance.delay.ms: 0}
  topics: {scans: {}, events: {partitions: 3}}
clients:
  gateway: {produce: scans, rate: 2/s}
  router:
    consume: scans
    to: events
    committed: end
    config: {session.timeout.ms: 6000, auto.commit.interval.ms: 2000}
expect:
  - {id: kept, finally: copied-at-least-once}
  - {id: once, finally: copied-exactly-once}
"""
HELD = "{at: 1s, fail: b1, apis: [Produce], error: NOT_ENOUGH_REPLICAS, clients: [router], for: 6s}"
AFTER = "clients/router/commit=after"
LIBRARIES = pytest.mark.parametrize("library", ["java", "librdkafka"])


def run_with(*overrides: str, variant: str | None = None):
    return run_in_simulation(make_plan(read_document(ROUTER), variant, overrides), 1, "", is_hashing=False)


def violated(run) -> set[str]:
    assert run.result.verdict != "inconclusive", run.result.checks
    return {check.id for check in run.result.checks if check.outcome == "violated"}


def causes(run) -> set[str]:
    return set(map(str, run.result.accounts[0].configs))


def test_copies_keep_their_keys_and_go_to_the_partitions_of_those_keys() -> None:
    run = run_with("duration=2s", "clients/gateway/keys=[alice, bob, carol]")
    assert not violated(run)
    copies = [sent.event for sent in select(run.trace, RecordSent) if sent.node == "router"]
    assert {(copy.key, copy.partition) for copy in copies} == {
        (key, key_hash(key.encode()) % 3) for key in ("alice", "bob", "carol")
    }


@pytest.mark.thorough
@LIBRARIES
def test_crash_loses_the_output_that_auto_commit_did_not_wait_for(library: str) -> None:
    overrides = f"clients/router/library={library}", f"steps=[{HELD}, {{at: 6s, kill: router, for: 2s}}]"
    run = run_with(*overrides)
    assert "kept" in violated(run)
    assert "enable.auto.commit=true" in causes(run)
    assert "kept" not in violated(run_with(*overrides, AFTER))


@pytest.mark.thorough
@LIBRARIES
@pytest.mark.extended_except("java")
def test_failed_send_is_dropped_unless_the_copier_commits_after_it(library: str) -> None:
    timeouts = ("delivery.timeout.ms=2000", "producer.request.timeout.ms=1000")
    overrides = f"clients/router/library={library}", f"steps=[{HELD}]"
    overrides += tuple(f"clients/router/config/{timeout}" for timeout in timeouts)
    run = run_with(*overrides)
    assert violated(run) == {"kept", "once"}
    assert {"delivery.timeout.ms=2000", "enable.auto.commit=true"} <= causes(run)
    assert not violated(run_with(*overrides, AFTER))
    if library == "java":  # closing the consumer calls the listener, which must not commit the failed batch
        assert not violated(run_with(*overrides, AFTER, "clients/router/on-revoke=commit"))


@pytest.mark.thorough
def test_commit_after_the_work_does_not_wait_for_the_sends() -> None:
    after_work, crash = "clients/router/commit=after-work", "{at: 6s, kill: router, for: 2s}"
    run = run_with(after_work, f"steps=[{HELD}, {crash}]")
    assert "kept" in violated(run)
    assert "commit=after-work" in causes(run)
    assert not violated(run_with(after_work, f"steps=[{HELD}]"))


@pytest.mark.thorough
@pytest.mark.parametrize(("commit", "is_lost"), [("after-work", True), ("after", False)])
def test_standard_crash_finds_a_copy_that_lingers_after_its_commit(commit: str, is_lost: bool) -> None:
    overrides = "failures=[consumer-crash]", f"clients/router/commit={commit}"
    assert ("kept" in violated(run_with(*overrides, variant="consumer-crash-router-at-work"))) == is_lost


@pytest.mark.thorough
def test_commit_of_each_record_leaves_nothing_to_repeat_after_a_crash_within_a_batch() -> None:
    backlog = "clients/gateway/rate=200/s", "clients/gateway/count=20", "clients/router/work=300ms"
    overrides = AFTER, *backlog, "steps=[{at: 4s, kill: router, for: 1s}]"
    assert violated(run_with(*overrides)) == {"once"}
    assert not violated(run_with(*overrides, "clients/router/commit-each=record"))


@pytest.mark.thorough
def test_crash_before_a_commit_repeats_output_and_a_graceful_restart_does_not() -> None:
    run = run_with("steps=[{at: 5s, kill: router, for: 1s}]")
    assert violated(run) == {"once"}
    assert "auto.commit.interval.ms=2000" in causes(run)
    assert not violated(run_with(f"steps=[{HELD}, {{at: 5s, restart: router}}]"))


@pytest.mark.thorough
@pytest.mark.parametrize(
    ("overrides", "cause"),
    [
        (("clients/gateway/poison=[3]", "clients/router/on-poison=skip"), "on-poison=skip"),
        (("clients/router/committed=null", "clients/router/starts=2s"), "auto.offset.reset=latest"),
    ],
)
def test_record_that_is_never_sent_names_the_setting(overrides: tuple[str, ...], cause: str) -> None:
    run = run_with("duration=4s", *overrides)
    assert "kept" in violated(run)
    assert cause in causes(run)


@pytest.mark.thorough
def test_backlog_at_the_end_of_a_run_is_no_loss() -> None:
    slow = "work=5s", "config/max.poll.records=1"
    assert not violated(run_with("overtime=false", *(f"clients/router/{key}" for key in slow)))


@pytest.mark.thorough
@pytest.mark.parametrize("variant", ["broker-crash-router-lagging", "zone-crash-a-router-lagging"])
@pytest.mark.extended_except("broker")
def test_lagging_output_loses_copies_with_acks_1_although_the_input_has_the_same_leader(variant: str) -> None:
    topic = "{partitions: 1, replicas: [[b1, b2, b3]]}"
    overrides = (
        *("cluster/brokers=[{id: b1, rack: a}, {id: b2, rack: b}, {id: b3, rack: c}]", "duration=null"),
        *(f"cluster/topics={{scans: {topic}, events: {topic}}}", "failures=[broker-crash, zone-crash]", AFTER),
    )
    run = run_with(*overrides, "clients/router/acks=1", variant=variant)
    assert "kept" in violated(run)
    assert "acks=1" in causes(run)
    assert variant in [case.name for case in standard_failures(read_document(ROUTER), overrides).spare_cases]
    assert "kept" not in violated(run_with(*overrides, variant=variant))


def test_explore_does_not_expect_exactly_once_without_transactions() -> None:
    assert not guarantees_of(make_plan(read_document(ROUTER))).copies


def test_prefix_gives_a_config_to_one_side() -> None:
    config = "{request.timeout.ms: 9000, producer.request.timeout.ms: 4000, consumer.group.instance.id: pod}"
    plan = make_plan(read_document(ROUTER), None, (f"clients/router/config={config}", "clients/router/instances=2"))
    copier = plan.clients["router-2"]
    assert copier.as_producer.producer_properties["request.timeout.ms"] == "4000"
    assert copier.as_consumer.consumer_properties["request.timeout.ms"] == "9000"
    assert copier.as_consumer.consumer_properties["group.instance.id"] == "pod-2"
    assert copier.group == "router"


@pytest.mark.thorough
def test_transact_takes_prefixes_and_may_never_abort() -> None:
    copier = "{transact: scans, to: events, abort-every: 0, config: {consumer.max.poll.records: 1}}"
    run = run_with("clients/router=null", f"clients/router={copier}", "duration=5s")
    decisions = [decision.event for decision in select(run.trace, TransactionDecided)]
    assert len(decisions) == 10
    assert all(decision.is_commit for decision in decisions)


@pytest.mark.parametrize(
    ("override", "message"),
    [
        ("router/to=evnts", "unknown topic 'evnts'"),
        ("router/to=scans", "its own copies"),
        ("router/library=aiokafka", "needs library: java"),
        ("router/rate=5/s", "rate is for a producer"),
        ("router/share-group=g", "in place of share-group"),
        ("router/abort-every=0", "a client with transactions"),
        ("router/config/producer.session.timeout.ms=9000", "write consumer.session.timeout.ms"),
        ("router/config/producer.linger.ms=soon", "linger.ms: 'soon'"),
        ("router/config/producer.acks=1", "use the key acks"),
        ("gateway/config/producer.linger.ms=5", "only a copier"),
        ("gateway/to=events", "to is for a copier"),
    ],
)
def test_invalid_copier_is_rejected(override: str, message: str) -> None:
    with pytest.raises(ScenarioError, match=message):
        make_plan(read_document(ROUTER), None, (f"clients/{override}",))


@pytest.mark.thorough
@pytest.mark.parametrize("commit", ["after-work", "after"])
def test_lost_output_leads_the_result_even_if_no_check_forbids_it(commit) -> None:
    steps = f"steps=[{HELD}, {{at: 3s, kill: router}}, {{at: 4s, start: router}}]"
    result = run_with(steps, f"clients/router/commit={commit}", "expect=[]").result
    sentences = harm.summary(result)
    if commit == "after":
        assert "No acknowledged record was lost." in sentences
        assert verdict_label(result) == "passed"
        return
    assert sentences[0] == "4 records that group router processed have no copy in events."
    assert not any("was lost" in sentence for sentence in sentences)
    assert verdict_label(result) == "passed (loss permitted)"
    assert "commit=after-work" in map(str, result.accounts[0].configs)


@pytest.mark.thorough
@pytest.mark.parametrize(("isolation", "failed"), [("read_uncommitted", {"once"}), ("read_committed", set())])
def test_copy_of_an_aborted_attempt_is_a_second_copy(isolation, failed) -> None:
    run = run_with(
        "duration=3s",
        "cluster/topics/raw={}",
        "cluster/config/transaction.state.log.num.partitions=1",
        "clients/gateway/produce=raw",
        "clients/cleaner={transact: raw, to: scans, abort-every: 2}",
        f"clients/router/config/isolation.level={isolation}",
    )
    assert violated(run) == failed


@pytest.mark.thorough
def test_copier_that_waits_for_a_send_that_keeps_failing_has_lost_nothing() -> None:
    run = run_with(AFTER, "duration=2s", "cluster/topics/events/config={max.message.bytes: 10}", "overtime=false")
    assert run.result.failed and not run.result.dropped_copies
