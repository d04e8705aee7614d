"""A send has one outcome in all parts of a result, and `failed` only if it certainly stored nothing."""

from collections import Counter

import pytest
from tests.analysis.report.figure_runs import run

from fencepost.analysis.clients.client_values import count, result_totals
from fencepost.analysis.cluster.state import ClusterState
from fencepost.analysis.report.figures.measurement import figures_of
from fencepost.analysis.report.harm import harms
from fencepost.base.trace.events import RecordSent
from fencepost.base.trace.selection import select

REJECTING = """
lab: v2
name: rejecting
duration: 2s
cluster: {brokers: 1, controllers: 1, profile: fast, topics: {t: {partitions: 1}}}
clients: {p: {produce: t, rate: 5/s, config: {retries: 0}}}
steps: [{id: fault, at: 500ms, fail: b1, apis: [Produce], error: UNKNOWN_TOPIC_OR_PARTITION, count: 1}]
"""
OUTAGE = ("duration=4s", "steps=[{id: crash, at: 500ms, kill: b1, for: 1500ms}]")


@pytest.mark.thorough_except("UNKNOWN_TOPIC_OR_PARTITION")
@pytest.mark.parametrize(
    ("error", "failed"),
    [
        ("UNKNOWN_TOPIC_OR_PARTITION", 1),
        ("UNKNOWN_TOPIC_ID", 1),
        ("OUT_OF_ORDER_SEQUENCE_NUMBER", 1),
        ("NOT_ENOUGH_REPLICAS_AFTER_APPEND", 0),
        ("NOT_LEADER_OR_FOLLOWER", 0),
        ("REQUEST_TIMED_OUT", 0),
        ("KAFKA_STORAGE_ERROR", 0),
    ],
)
def test_only_attempt_has_failed_if_its_error_precedes_the_append(error, failed):
    result = run(REJECTING, f"steps/fault/error={error}").result
    assert (result.failed, result.unknown) == (failed, 1 - failed)


@pytest.mark.thorough
def test_send_is_unknown_if_its_topic_is_deleted_after_the_append():
    steps = "steps=[{id: gc, at: 100ms, pause: b2, for: 600ms}, {id: delete, at: 300ms, delete-topic: {topic: t}}]"
    result = run(REJECTING, "cluster/brokers=2", "cluster/topics/t={replicas: [[b1, b2]]}", steps).result
    first = result.given_up[0]
    assert (first.outcome, first.error) == ("unknown", "UnknownTopicOrPartitionException")


@pytest.mark.thorough
def test_probe_after_the_healing_is_in_no_count():
    done = run(REJECTING, "clients/p/count=4")
    assert len(list(select(done.trace, RecordSent))) == 5
    assert (done.result.sent, done.result.acked + done.result.failed, done.result.warnings) == (4, 4, ())


@pytest.mark.thorough
def test_lost_record_with_acks_0_is_one_harm():
    result = run(REJECTING, "clients/p/acks=0").result
    assert {figure.kind for figure in figures_of(result).harmful} == {"lost"}
    assert len(harms(result)) == 1


@pytest.mark.thorough
def test_failed_send_with_acks_0_is_not_also_dropped():
    figures = figures_of(run(REJECTING, "clients/p/acks=0", "clients/p/config/max.block.ms=100", *OUTAGE).result)
    named = figures.by_name()
    assert named["failed"] > 0 and named["dropped"] == named["lost"]


@pytest.mark.thorough
def test_downtime_covers_the_outage_of_a_producer_with_acks_0():
    result = run(REJECTING, "clients/p/acks=0", *OUTAGE).result
    (outage,) = (outage for outage in result.outages if outage.name == "p")
    assert result.topics[0].unwritable_s == pytest.approx(outage.end_s - 0.5, abs=0.002)


@pytest.mark.parametrize("has_client_id", [True, False])
@pytest.mark.parametrize("rejected", [0, 2])
def test_totals_follow_a_history_and_conditions_follow_the_brokers(has_client_id, rejected):
    state = ClusterState()
    seen = state.observed_client("shop")
    seen.aborted, seen.outcomes.rejected["t"] = 6, rejected
    if has_client_id:
        seen.send_errors["unknown"] = 3
    else:
        state.unidentified_errors["producer-1"] = Counter(unknown=3)
    totals = result_totals(state)
    assert (totals["sent"], totals["failed"], totals["unknown"]) == (9, 6, 3)
    assert count(state, "shop", "failed") == 6 + rejected


@pytest.mark.thorough
def test_topic_that_is_recreated_with_fewer_partitions_is_down_only_in_between():
    steps = (
        "steps=[{id: delete, at: 500ms, delete-topic: {topic: t}},"
        " {id: create, at: 1500ms, create-topic: {topic: t, partitions: 1, replication-factor: 1}}]"
    )
    settings = "cluster/config/auto.create.topics.enable=false", "cluster/topics/t/partitions=2", "duration=5s"
    (topic,) = run(REJECTING, steps, "clients/p/partition=0", *settings).result.topics
    assert 0.9 < topic.unwritable_s < 2
