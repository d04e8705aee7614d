"""Each kind of outage, how it ends, the facts that it lists, and the condition that limits it."""

import asyncio
import json

import pytest
from aiokafka import AIOKafkaProducer
from tests.analysis.outages.outage_runs import ONE_REPLICA, SHOP, WORKER, expecting, outage_of, text_of
from tests.scenario.run.result_runs import HEADER, run

from fencepost.analysis.outages.periods import Period, simultaneous
from fencepost.analysis.report import terminal_text
from fencepost.analysis.report.terminal import closing_line
from fencepost.scenario import ScenarioError, read_document, run_story


@pytest.mark.extended
def test_group_waits_for_its_offsets_partition_and_the_verdict_stays():
    text = SHOP + WORKER + 'steps: [{id: patch, at: 2s, stop: "coordinator(group:billing)"}]'
    broken, fixed = (
        run(text, "cluster/config/min.insync.replicas=2", f"cluster/config/offsets.topic.replication.factor={factor}")
        for factor in (2, 3)
    )
    first = broken.outages[0]
    assert (first.name, first.ended, first.waited_for[0]) == ("billing", "itself", "__consumer_offsets-0")
    assert first.duration_s == pytest.approx(60, abs=1)  # until its commit times out
    assert first.records == pytest.approx(5 * (broken.overtime.from_s - 2), abs=3)
    assert "Records waited up to 120 s" in terminal_text(broken).splitlines()[1]
    assert "__consumer_offsets-0" in [lane.name for lane in broken.timeline.states]
    assert closing_line([broken]) == "PASS: 3 checks hold. None of them limits outages."
    assert json.loads(json.dumps(broken.to_json()))["outages"][0]["kind"] == "group"
    assert fixed.outages == ()


@pytest.mark.thorough
@pytest.mark.parametrize(
    ("step", "setting", "ended"),
    [
        ("kill: b1", "cluster/topics/orders={replicas: [[b1, b2]], replication-factor: 2}", "itself"),
        ("kill: b1, for: 3s", ONE_REPLICA, "step"),
        ("kill: b1", ONE_REPLICA, "healing"),
    ],
)
def test_outage_says_how_it_ended(step, setting, ended):
    result = run(f"{SHOP}steps: [{{id: s, at: 1s, {step}}}]", setting, "cluster/config/broker.session.timeout.ms=2000")
    assert (outage_of(result, "shop").ended, outage_of(result, "orders-0").ended) == (ended, ended)


@pytest.mark.thorough
def test_outage_is_measured_and_checked_past_the_duration():
    text = "steps: [{id: s, at: 1s, kill: b1, for: 1s}]" + expecting("outage(orders) < 10s", kind="always")
    result = run(text, ONE_REPLICA, "cluster/restarts={startup-time: 12s}")
    assert [(one.name, round(one.duration_s)) for one in result.outages] == [("orders-0", 13), ("b1", 13)]
    assert result.checks[0].outcome == "violated"


@pytest.mark.thorough
def test_outage_lists_all_active_steps_and_waits_for_nothing_that_it_does_not_need():
    result = run(SHOP + "steps: [{id: a, at: 1s, stop: c1, for: 3s}, {id: b, at: 1s, isolate: shop, for: 3s}]")
    shop = outage_of(result, "shop")
    assert shop.waited_for == ()
    assert [event.text for event in shop.events if event.kind == "fault"] == ["step a: stop c1", "step b: isolate shop"]
    assert [lane.name for lane in result.timeline.states] == ["controllers"]


@pytest.mark.thorough
def test_wait_for_metadata_counts_as_latency_and_as_an_outage():
    text = "clients: {shop: {produce: orders, starts: 1s}}\nsteps: [{id: cut, at: 500ms, isolate: shop}]"
    result = run(text + expecting("latency(shop, max) < 1s", "outage(shop) < 3s", kind="always"))
    assert [one.outcome for one in result.checks[:2]] == ["violated", "violated"]


@pytest.mark.thorough
def test_writes_that_are_given_up_are_in_the_summary():
    timeouts = "clients/shop/config={delivery.timeout.ms: 1000, request.timeout.ms: 500}"
    result = run(SHOP + "steps: [{id: s, at: 1s, stop: b1, for: 4s}]", ONE_REPLICA, timeouts)
    shop = outage_of(result, "shop")
    assert shop.failed == result.failed + result.unknown > 0 and 4 <= shop.duration_s < 5.5
    assert f"{result.failed} of {result.sent} sends of shop failed" in text_of(result)
    assert f"{result.unknown} of {result.sent} sends of shop had an unknown outcome" in text_of(result)


@pytest.mark.thorough
def test_consumer_that_the_scenario_stopped_is_marked():
    result = run(SHOP + WORKER + "steps: [{id: s, at: 2s, stop: worker, for: 3s}]")
    assert [(one.name, one.problem) for one in result.outages] == [("billing", "stopped")]


@pytest.mark.thorough
def test_busy_consumer_does_not_hide_a_partition_that_it_cannot_reach():
    text = SHOP + "  r: {consume: orders, group: g, work: 500ms, config: {auto.offset.reset: earliest}}\n"
    text += "steps: [{id: s, at: 3s, hold: r -> b2, apis: [Fetch], for: 15s}]"
    (stall,) = run(
        text, "cluster/topics/orders={replicas: [[b1], [b2]], replication-factor: 1}", "duration=25s"
    ).outages
    assert stall.partitions == ("orders-1",) and stall.duration_s > 8


@pytest.mark.thorough
def test_open_transaction_blocks_its_partition_and_committed_readers_only():
    text = """  job: {produce: orders, rate: 2/s, transactional-id: job, transaction: 1s}
  strict: {consume: orders, config: {isolation.level: read_committed}}
  lax: {consume: orders}
steps: [{id: s, at: 1500ms, pause: job, for: 4s}]"""
    result = run(SHOP + text)
    assert [(one.name, one.problem) for one in result.outages] == [("strict", "stalled"), ("orders-0", "blocked")]
    assert "An open transaction of job" in terminal_text(result, verbose=True)


@pytest.mark.thorough
def test_transaction_that_fails_has_waited_since_its_first_unanswered_send():
    job = "{produce: orders, rate: 2/s, transactional-id: job, transaction: 2s, config: {transaction.timeout.ms: 3000}}"
    text = f"clients: {{job: {job}}}\nsteps: [{{id: s, at: 1500ms, isolate: job, for: 15s}}]"
    assert outage_of(run(text, "duration=20s"), "job").duration_s > 14


@pytest.mark.thorough
def test_member_that_cannot_join_is_shown_with_its_error():
    config = "clients/worker/config={group.protocol: consumer, group.instance.id: pod}"
    result = run(SHOP + WORKER + "steps: [{id: s, at: 2s, kill: worker, for: 1s}]", config)
    assert "UNRELEASED_INSTANCE_ID" in text_of(result)


@pytest.mark.thorough
def test_higher_latency_is_degradation_and_no_outage():
    result = run(SHOP + "steps: [{id: s, at: 2s, slow: brokers -> shop, latency: 400ms}]")
    (shop,) = result.clients
    assert (result.outages, shop.is_degraded, shop.unit) == ((), True, "ms")
    assert shop.before < 400 <= shop.peak


@pytest.mark.thorough
def test_condition_takes_each_kind_of_subject_and_needs_evidence():
    outcomes = dict.fromkeys(("shop", "orders", "topic:orders", "orders-0", "b1"), "violated")
    outcomes |= {"b2": "holds", "controllers": "holds", "group:typo": "unknown", "client:typo": "unknown"}
    checks = expecting(*(f"outage({subject}) < 2s" for subject in outcomes))
    result = run(SHOP + "steps: [{id: s, at: 1s, kill: b1, for: 3s}]" + checks, ONE_REPLICA)
    assert dict(zip(outcomes, (one.outcome for one in result.checks), strict=False)) == outcomes


@pytest.mark.thorough
def test_limit_does_not_hold_while_an_outage_continues():
    text = "steps: [{id: s, at: 1s, delete-topic: orders}]" + expecting("outage(orders) < 5m", "outage(orders) < 2s")
    assert [one.outcome for one in run(text).checks[:2]] == ["unknown", "violated"]


def test_limit_on_a_producer_without_a_history_is_unknown():
    async def story(lab):
        async with AIOKafkaProducer(bootstrap_servers=lab.bootstrap, client_id="own") as producer:
            await producer.send_and_wait("orders", b"1")
        await asyncio.sleep(1)
        lab.check("c", finally_="outage(own) < 5s")

    assert run_story(read_document(HEADER), story).result.checks[0].outcome == "unknown"


@pytest.mark.parametrize(
    ("condition", "message"),
    [
        ("outage(shop) < 500ms", "at least 1s"),
        ("outage(shop) < 10ms", "at least 1s"),
        ("outage(shop) < 10000", "10000 has no unit"),
        ("outage(shopp) < 2s", "did you mean shop"),
        ("outage() < 2s", "expected a client"),
        ("outage(c1) < 2s", "not a broker"),
        ("outage(orders-7) < 2s", "last partition"),
    ],
)
def test_invalid_condition_is_rejected(condition, message):
    with pytest.raises(ScenarioError, match=message):
        run(SHOP + expecting(condition))


def test_waits_that_follow_each_other_do_not_add_up():
    first, inner, second = Period(0, 10), Period(1, 9), Period(9, 18)
    assert simultaneous([second, inner, first]) == [[first, inner], [second]]
