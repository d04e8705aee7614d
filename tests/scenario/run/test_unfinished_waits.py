"""How the waits at the end of a run end, in overtime. One that does not is a lower bound, as in a simulated test."""

import asyncio

import pytest
from aiokafka import AIOKafkaProducer
from tests.pinned.agreement import assert_outputs_agree

import fencepost
from fencepost.analysis.report import harm
from fencepost.scenario import make_plan, read_document, run_in_simulation
from fencepost.scenario.run.phases.overtime import longest_timeout_s

SCENARIO = """
lab: v2
name: lower-bounds
duration: {duration_s}s
cluster:
  brokers: 3
  controllers: 1
  config: {{group.initial.rebalance.delay.ms: 0, replica.lag.time.max.ms: 6000}}
  topics:
    orders: {{replicas: [[b1, b2]], config: {{min.insync.replicas: 2}}}}
    logs: {{replicas: [[b3], [b3]]}}
clients: {{{clients}}}
steps: [{steps}]
expect: [{expect}]
"""
SHOP = "shop: {produce: orders, rate: 2/s}"
LOGGER = "logger: {produce: logs, rate: 4/s, keys: 20}"
CRASH = "{id: crash, at: 2s, kill: b2}"


def plan(clients, steps, checks=(), duration_s=8):
    expect = ", ".join(f"{{id: c{number}, {check}}}" for number, check in enumerate(checks))
    return make_plan(read_document(SCENARIO.format(clients=clients, steps=steps, expect=expect, duration_s=duration_s)))


def run(clients, steps, outcomes, duration_s=8):
    result = run_in_simulation(plan(clients, steps, outcomes, duration_s), 1, "").result
    assert {text: check.outcome for text, check in zip(outcomes, result.checks, strict=False)} == outcomes
    assert_outputs_agree(result)
    return result


def members(config=""):
    member = f"{{consume: logs, group: billing, commit: after, config: {{auto.offset.reset: earliest, {config}}}}}"
    return f"{LOGGER}, w1: {member}, w2: {member}"


def test_outage_that_never_ends_decides_the_checks_that_depend_on_it():
    outcomes = {
        "finally: outage(shop) < 1m": "violated",
        "finally: 1m > delay(shop)": "violated",
        "finally: outage(shop) > 1m": "holds",
        "never: outage(orders) > 1m": "violated",
        "finally: outage(b2) < 1m": "violated",
        "finally: outage(b2) < 150s": "violated",
        "finally: outage(shop) < 1h": "violated",
        "finally: delay(reader) < 1m": "violated",
        "finally: 'latency(shop, p99) < 1m'": "violated",
        "always: delay(shop) < 1m, within: 3s, of: crash": "violated",
        "always: lag(orders-0) < 100": "unknown",
        "always: unknown(shop) == 0, between: [crash, crash.end]": "violated",
        "sometimes: unknown(shop) > 0": "holds",
        "finally: acked == sent": "violated",
        "never: metric(TotalTimeMs) > 20s": "violated",
        "finally: 'metric(ErrorsPerSec, Produce) < 50'": "violated",
        "finally: 'metric(FailedProduceRequestsPerSec, orders) < 50'": "violated",
        "always: rate(acked(logger)) > 1": "holds",
        "always: 'latency(logger, p99, 2s) < 1s'": "holds",
        "always: failed(logger) == 0, within: 1m, of: crash": "unknown",
        "eventually: acked(logger) > 100, within: 1m, of: crash": "unknown",
        "finally: 'metric(FailedProduceRequestsPerSec, logs) < 100'": "holds",
        "finally: outage(shop) < 3s": "violated",
        "finally: failed(shop) == sent(shop)": "violated",
        "always: unknown(shop) == 0, within: 3s, of: crash": "holds",
        "finally: acked(shop) > 1": "holds",
        "finally: outage(shop) > 3s": "holds",
        "finally: no-lost-acks": "holds",
        "finally: isr-full": "holds",
        "finally: outage(logs) < 2s": "holds",
        "finally: delay(logger) < 2s": "holds",
        "finally: acked(logger) == sent(logger)": "holds",
    }
    result = run(f"{SHOP}, {LOGGER}, reader: {{consume: orders}}", CRASH, outcomes)
    assert harm.summary(result)[:2] == [
        "Writes and reads had not resumed when the run ended, and were waiting for b2 in orders-0.",
        "Service did not recover in 150 s of overtime.",
    ]
    document = result.to_json()
    assert {delay["name"] for delay in document["delays"] if delay["is_lower_bound"]} == {"shop", "reader"}
    assert [topic["topic"] for topic in document["topics"] if topic["unwritable_is_lower_bound"]] == ["orders"]


@pytest.mark.thorough
def test_wait_that_a_step_ended_is_exact():
    outcomes = dict.fromkeys(("finally: outage(shop) < 1m", "finally: acked == sent"), "holds")
    result = run(SHOP, "{id: stall, at: 2s, pause: b2, for: 3s}", outcomes)
    assert [outage.is_lower_bound for outage in result.outages] == [False, False]
    assert (result.overtime, result.has_outlasted_timeouts) == (None, False)


@pytest.mark.thorough
def test_records_that_were_read_only_after_the_healing_prove_nothing():
    outcomes = {"finally: consumed(reader) > 4": "violated", "finally: consumed(reader) > 1": "holds"}
    run(f"{SHOP}, reader: {{consume: orders}}", "{id: stall, at: 2s, pause: reader}", outcomes)


@pytest.mark.thorough
def test_invariants_are_checked_through_the_rebalance():
    outcomes = dict.fromkeys(("finally: worked-at-least-once", "finally: no-lost-acks"), "holds")
    result = run(members(), "{id: stall, at: 5s, pause: w2}", outcomes)
    assert result.overtime.until_s > 45


@pytest.mark.thorough
@pytest.mark.parametrize(("lasts", "outcome"), [("", "violated"), (", for: 3s", "holds")])
def test_loss_that_only_the_healing_prevented_is_reported(lasts, outcome):
    cut = f"{{at: 6s, partition: {{one: [b1], other: [b2, b3, c1]}}{lasts}}}"
    outcomes = dict.fromkeys(("finally: no-lost-acks", "finally: lost == 0", "always: isr-full"), outcome)
    result = run("shop: {produce: orders, rate: 2/s, acks: 1}", cut, outcomes)
    assert (result.lost > 0) == ("were lost" in harm.summary(result)[0]) == (outcome == "violated")


@pytest.mark.thorough
def test_slow_broker_is_not_stalled_and_a_late_step_does_not_fire():
    outcomes = dict.fromkeys(("finally: failed(shop) == 0", "finally: delay(shop) < 9s"), "holds")
    result = run(
        SHOP, "{at: 1s, slow: b1, latency: 700ms}, {when: acked(shop) == 15, kill: b1, optional: true}", outcomes
    )
    assert result.overtime.backlog_s > 0
    assert not any(wait.is_lower_bound for wait in (*result.delays, *result.outages))


@pytest.mark.thorough
@pytest.mark.parametrize("config", ["", "request.timeout.ms: 1000, delivery.timeout.ms: 2000"])
def test_failover_after_the_duration_is_measured_to_its_end(config):
    outcomes = {
        "finally: outage(shop) < 15s": "holds",
        "finally: outage(shop) < 5s": "violated",
        "finally: failed(shop) <= 4": "holds",
        "eventually: all-partitions-led, within: 15s, of: crash": "holds",
        "eventually: all-partitions-led, within: 5s, of: crash": "violated",
    }
    shop = f"shop: {{produce: orders, rate: 2/s, acks: 1, config: {{{config}}}}}"
    result = run(shop, "{id: crash, at: 6s, kill: b1}", outcomes)
    assert result.overtime.from_s == 8 < result.overtime.until_s == result.healing_s


@pytest.mark.thorough
def test_comparison_with_a_named_victim_is_watched_in_overtime():
    outcomes = {
        "eventually: leader(orders-0) != $old, within: 15s, of: crash": "holds",
        "eventually: leader(orders-0) != $old, within: 5s, of: crash": "violated",
    }
    run("shop: {produce: orders, rate: 2/s, acks: 1}", "{id: crash, at: 6s, kill: b1, as: old}", outcomes)


@pytest.mark.thorough
@pytest.mark.parametrize(("partitions", "outcome"), [(2, "holds"), (3, "violated")])
def test_rebalance_after_the_duration_is_watched_although_no_record_waits(partitions, outcome):
    outcomes = {f"eventually: assigned(w1) == {partitions}, within: 8s, of: leave": outcome}
    run(members().replace("4/s", "4/s, count: 4"), "{id: leave, at: 7900ms, stop: w2}", outcomes)


@pytest.mark.thorough
@pytest.mark.extended_except("1s-8|behind-40")
@pytest.mark.parametrize("duration_s", [8, 40])
@pytest.mark.parametrize("action", ["kill: b2, for: 1s", "note: behind"])
def test_follower_that_keeps_up_only_without_load_is_not_taken_for_in_sync(action, duration_s):
    shop = "shop: {produce: orders, rate: 4/s, size: 4KB, acks: 1}"
    one_is_enough = "{at: 1s, config: {topic: orders, set: {min.insync.replicas: 1}}}"
    steps = f"{one_is_enough}, {{at: 5s, throttle: b1 -> b2, bandwidth: 8KB/s}}, {{id: mark, at: 6s, {action}}}"
    conditions = ("isr-full", "isr(orders-0).size == 2", "metric(UnderReplicatedPartitions) == 0")
    outcomes = {f"eventually: {condition}, within: 30s, of: mark": "violated" for condition in conditions}
    run(f"{shop}, reader: {{consume: orders}}", steps, outcomes, duration_s)


@pytest.mark.thorough
def test_isr_that_shrinks_in_overtime_decides_a_check():
    outcomes = {
        "eventually: isr(orders-0).size == 1, within: 15s, of: crash": "holds",
        "eventually: isr-full, within: 15s, of: crash": "violated",
    }
    run("shop: {produce: orders, rate: 2/s, acks: 1}", "{id: crash, at: 6s, kill: b2}", outcomes)


@pytest.mark.thorough
def test_catching_up_in_overtime_does_not_violate_a_check():
    outcomes = {
        "eventually: lag(reader) < 5, within: 20s, of: stall": "unknown",
        "eventually: 'latency(shop, max, 3s) < 3s', within: 20s, of: stall": "unknown",
        "eventually: 'latency(shop, max) > 3s', within: 20s, of: stall": "holds",
        "finally: delay(reader) < 1m": "holds",  # more load could lengthen this wait, so there is none
    }
    clients = "shop: {produce: orders, rate: 10/s}, reader: {consume: orders, group: g, work: 30ms}"
    run(clients, "{id: stall, at: 6s, pause: b2, for: 4s}", outcomes)


@pytest.mark.thorough
@pytest.mark.parametrize(("fault", "outcome"), [("slow: b1, latency: 500ms", "holds"), ("kill: b1", "violated")])
def test_reader_waits_for_a_failing_producer_only_if_its_records_do_not_arrive(fault, outcome):
    config = "enable.idempotence: false, request.timeout.ms: 1000, delivery.timeout.ms: 30000"
    clients = f"shop: {{produce: orders, rate: 2/s, config: {{{config}}}}}, reader: {{consume: orders}}"
    outcomes = {"finally: outage(shop) < 1h": "violated", "finally: outage(reader) < 1h": outcome}
    run(clients, f"{{at: 3s, {fault}}}", outcomes)


@pytest.mark.thorough
@pytest.mark.parametrize(
    ("settings", "link"), [("acks: 0", "shop -> b1"), ("transactional-id: x, transaction: 300ms", "b1 -> b2")]
)
def test_reader_gets_the_records_whose_sends_ended_before_they_were_readable(settings, link):
    reader = "reader: {consume: orders, config: {isolation.level: read_committed}}"
    clients = f"shop: {{produce: orders, rate: 5/s, {settings}}}, {reader}"
    outcomes = {"finally: delay(reader) < 1m": "holds", "finally: delay(reader) < 1s": "violated"}
    run(clients, f"{{at: 3s, slow: {link}, latency: 1700ms}}", outcomes)


@pytest.mark.thorough
def test_send_of_a_paused_producer_waits_until_the_healing():
    steps = "{at: 1s, slow: b1 -> shop, latency: 600ms}, {at: 3s, pause: shop}"
    run(SHOP, steps, {"finally: delay(shop) < 1m": "violated"})


@pytest.mark.thorough
def test_wait_too_young_to_be_an_outage_is_followed():
    outcomes = dict.fromkeys(("finally: outage(shop) < 1m", "finally: outage(orders) < 1m"), "violated")
    run(SHOP, "{id: stall, at: 7200ms, pause: b1}", outcomes)


@pytest.mark.thorough
@pytest.mark.extended_except("isolate|fail")
@pytest.mark.parametrize(
    "fault", ["isolate: shop", "drop: b1 -> shop", "fail: b1, apis: [Produce], error: NOT_ENOUGH_REPLICAS"]
)
def test_fault_on_a_client_just_before_the_end_breaks_only_its_limits(fault):
    outcomes = {"finally: outage(shop) < 1m": "violated", "finally: outage(logger) < 1m": "holds"}
    result = run(f"{SHOP}, {LOGGER}", f"{{at: 7300ms, {fault}}}", outcomes)
    assert "Service did not recover in " in " ".join(harm.summary(result))


@pytest.mark.thorough
def test_lag_of_a_follower_that_cannot_fetch_is_a_lower_bound():
    outcomes = dict.fromkeys(("always: lag(orders-0) < 100", "always: metric(MaxLag) < 100"), "unknown")
    outcomes |= dict.fromkeys(("finally: outage(b2) < 1s", "always: lag(logs-0) < 100"), "holds")
    run(SHOP, "{at: 2s, hold: b1 -> b2, apis: [Fetch]}", outcomes)


@pytest.mark.thorough
@pytest.mark.parametrize(
    ("fault", "outcome"),
    [
        ("fail: brokers, apis: [OffsetCommit], error: COORDINATOR_NOT_AVAILABLE", "unknown"),
        ("slow: b1 -> b2, latency: 5ms", "holds"),
    ],
)
def test_lag_of_a_group_that_cannot_commit_is_a_lower_bound(fault, outcome):
    outcomes = {"always: lag(group:g) < 100": outcome, "finally: delay(group:g) < 1m": "holds"}
    run(f"{SHOP}, reader: {{consume: orders, group: g}}", f"{{at: 8s, {fault}}}", outcomes, duration_s=14)


@pytest.mark.thorough
@pytest.mark.parametrize("duration_s", [9, 19])
def test_reader_waits_for_a_whole_long_transaction(duration_s):
    shop = "shop: {produce: orders, rate: 2/s, transactional-id: job, transaction: 10s}"
    reader = "reader: {consume: orders, config: {isolation.level: read_committed}}"
    outcomes = {"finally: delay(reader) < 1m": "holds", "finally: delay(reader) < 9800ms": "violated"}
    result = run(f"{shop}, {reader}", "", outcomes, duration_s)
    assert (result.overtime is None) == (duration_s == 19)


@pytest.mark.thorough
@pytest.mark.extended_except(r"\[(?!pause: reader)")
@pytest.mark.parametrize(
    ("fault", "headline", "until_s"),
    [
        ("slow: b1 -> reader, latency: 1500ms", "Records waited up to", 11),
        ("isolate: reader", "Reads had not resumed", 318),
        ("pause: reader", "waiting for reader", 48),
        ("pause: shop", "Sends of shop were still waiting", 138),
    ],
)
def test_headline_and_overtime_for_a_waiting_reader(fault, headline, until_s):
    clients = "shop: {produce: orders, rate: 20/s, config: {linger.ms: 300}}, reader: {consume: orders}"
    result = run(clients, f"{{at: 2s, {fault}}}", {})
    assert headline in harm.summary(result)[0]
    assert result.overtime.until_s == pytest.approx(until_s, abs=2)


@pytest.mark.thorough
@pytest.mark.parametrize(("keys", "outcome"), [("acks: all", "violated"), ("acks: 1", "holds"), ("count: 1", "holds")])
def test_next_record_decides_a_limit_on_a_producer_that_sent_nothing_under_the_fault(keys, outcome):
    run(f"shop: {{produce: orders, rate: 6/m, {keys}}}", CRASH, {"finally: outage(shop) < 1m": outcome})


@pytest.mark.thorough
@pytest.mark.parametrize(("fault", "outcome"), [("isolate: shop", "violated"), ("kill: b3", "holds")])
def test_fault_after_the_last_record_is_tried(fault, outcome):
    limits = ("always: delay(shop) < 5s, between: [2s, end]", "finally: 'latency(shop, max) < 5s'")
    run(SHOP, f"{{at: 7990ms, {fault}}}", dict.fromkeys(limits, outcome) | {"finally: failed(shop) == 0": "holds"})


@pytest.mark.thorough
@pytest.mark.parametrize(("lasts", "outcome"), [("", "violated"), (", for: 20s", "holds"), (", for: 30m", "unknown")])
def test_fault_that_would_end_later_is_not_taken_for_permanent(lasts, outcome):
    outcomes = dict.fromkeys(("finally: outage(reader) < 1h", "finally: consumed(reader) > 4"), outcome)
    run(f"{SHOP}, reader: {{consume: orders}}", f"{{at: 2s, pause: reader{lasts}}}", outcomes)


@pytest.mark.thorough
@pytest.mark.parametrize(
    ("fault", "outcome"),
    [
        ("isolate: shop", "holds"),
        ("isolate: shop, for: 1s", "holds"),
        ("kill: logger", "holds"),
        ("kill: b2", "violated"),
        ("kill: b2, for: 30m", "unknown"),
    ],
)
def test_final_lag_fails_only_if_a_record_waits_for_the_group_for_good(fault, outcome):
    outcomes = {"finally: metric(lag) < 90": outcome, "finally: lag(orders-0) == 0": "holds"}
    run(f"{SHOP}, {LOGGER}, reader: {{consume: orders, group: g}}", f"{{at: 3s, {fault}}}", outcomes)


@pytest.mark.thorough
@pytest.mark.extended_except("19")
@pytest.mark.parametrize("duration_s", [4, 9, 19])
def test_producer_finishes_its_long_transaction(duration_s):
    shop = "shop: {produce: orders, rate: 2/s, transactional-id: job, transaction: 10s}"
    outcomes = dict.fromkeys(("finally: outage(shop) < 1m", "finally: acked(shop) == sent(shop)"), "holds")
    outcomes |= {"finally: delay(shop) < 1m": "holds", "finally: delay(shop) < 9800ms": "violated"}
    run(f"{shop}, {LOGGER}", "{at: 2s, kill: logger}", outcomes, duration_s)


@pytest.mark.thorough
@pytest.mark.extended_except(r"\[(?!.*pause)")
@pytest.mark.parametrize(
    ("group", "count", "steps", "outcome"),
    [
        ("", 9, "{at: 11s, kill: reader}", "violated"),
        ("group: g", 9, "{at: 11s, kill: reader}", "violated"),
        ("group: g", 9, "{at: 11s, pause: reader}", "violated"),
        ("", 2, "{at: 11s, kill: reader}", "holds"),
        ("", 9, "{at: 11s, kill: reader, for: 1s}", "holds"),
        ("", 9, "{at: 11s, kill: reader}, {at: 12s, stop: shop}", "holds"),
    ],
)
def test_limit_on_a_consumer_that_is_stopped_between_records(group, count, steps, outcome):
    shop = f"shop: {{produce: orders, rate: 6/m, count: {count}}}"
    outcomes = dict.fromkeys(("finally: delay(reader) < 1m", "finally: outage(reader) < 1m"), outcome)
    run(f"{shop}, reader: {{consume: orders, {group}}}", steps, outcomes, duration_s=14)


@pytest.mark.thorough
@pytest.mark.parametrize("verb", ["kill", "stop"])
def test_idle_group_gets_its_next_record_without_its_stopped_member(verb):
    clients = members().replace("4/s", "3/m")
    run(clients, f"{{at: 8s, {verb}: w2}}", {"finally: delay(group:billing) < 1m": "holds"}, duration_s=16)


@pytest.mark.thorough
def test_cluster_that_the_healing_cannot_restore_gets_no_longer_duration():
    steps = "{at: 1s, wipe: controllers, for: 1s}, {at: 4s, restart: b1}"
    result = run(SHOP, steps, {"finally: outage(orders) < 1h": "unknown"})
    assert [check.outcome for check in result.checks if check.id == "recovered"] == ["violated"]
    assert "duration" not in " ".join([result.checks[0].detail, *harm.summary(result)])


@pytest.mark.thorough
def test_growing_backlog_reaches_the_headline_and_its_draining_is_no_recovery():
    outcomes = {
        "finally: delay(slow) < 1m": "holds",
        "finally: delay(slow) < 7s": "violated",
        "always: lag(slow) < 100": "holds",
        "always: lag(slow) > 0, within: 1m, of: mark": "unknown",
        "eventually: lag(slow) < 3, within: 30s, of: mark": "unknown",
        "finally: metric(lag) < 3": "violated",
        "finally: outage(slow) < 1m": "holds",
        "finally: acked == sent": "holds",
    }
    slow = "slow: {consume: orders, group: g, work: 300ms, config: {max.poll.records: 1}}"
    result = run(f"shop: {{produce: orders, rate: 10/s}}, {slow}", "{id: mark, at: 6s, note: behind}", outcomes)
    assert "the backlog took" in " ".join(harm.summary(result))


@pytest.mark.thorough
@pytest.mark.extended_except(r"\[(?!isolate: shop-v)")
@pytest.mark.parametrize(
    ("fault", "of_writes", "of_reads"),
    [
        ("isolate: shop", "violated", "violated"),
        ("isolate: reader", "holds", "violated"),
        ("slow: b1, latency: 200ms", "holds", "holds"),
    ],
)
def test_count_covers_a_record_that_met_a_fault_just_before_the_end(fault, of_writes, of_reads):
    clients = "shop: {produce: orders, rate: 20/s}, reader: {consume: orders}"
    outcomes = {"finally: acked(shop) == sent(shop)": of_writes, "finally: consumed(reader) == sent(shop)": of_reads}
    run(clients, f"{{at: 2.92s, {fault}}}", outcomes, duration_s=3)


@pytest.mark.thorough
@pytest.mark.extended_except(r"\[(?!isolate: shop-5|pause)")
@pytest.mark.parametrize(
    ("fault", "linger_ms", "outcome"),
    [
        ("isolate: shop", 5, "holds"),
        ("isolate: shop", 400, "holds"),
        ("pause: shop", 400, "holds"),
        ("isolate: reader", 5, "violated"),
    ],
)
def test_reader_must_keep_up_only_with_the_records_that_were_acknowledged(fault, linger_ms, outcome):
    clients = f"shop: {{produce: orders, rate: 20/s, config: {{linger.ms: {linger_ms}}}}}, reader: {{consume: orders}}"
    outcomes = dict.fromkeys(("finally: consumed(reader) >= acked(shop)", "finally: acked <= consumed"), outcome)
    # The healing delivers a send that has timed out, and the reader then has one more record than was acknowledged.
    outcomes["finally: consumed == acked"] = "violated" if fault == "isolate: shop" else outcome
    result = run(clients, f"{{at: 2.92s, {fault}}}", outcomes, duration_s=3)
    assert result.consumed == result.records[0].stored <= result.acked + result.unknown


@pytest.mark.thorough
def test_healthy_reader_of_a_producer_that_is_cut_off_just_before_the_end_keeps_its_limits():
    clients = "shop: {produce: orders, rate: 20/s}, reader: {consume: orders}"
    outcomes = {
        "always: lag(reader) < 100": "holds",
        "finally: errors(reader) == 0": "holds",
        "finally: unknown(shop) == 0": "violated",
    }
    run(clients, "{at: 2.92s, isolate: shop}", outcomes, duration_s=3)


@pytest.mark.thorough
@pytest.mark.extended_except(r"\[(?!1s)")
@pytest.mark.parametrize("paused_at", ["2.92s", "1s"])
def test_counts_that_stalled_together_are_reported_as_they_were_compared(paused_at):
    clients = "shop: {produce: orders, rate: 20/s, config: {linger.ms: 400}}, reader: {consume: orders}"
    outcomes = {"finally: consumed(reader) == acked(shop)": "holds"}
    result = run(clients, f"{{at: {paused_at}, pause: shop}}", outcomes, duration_s=3)
    (_, consumed), (_, acked) = result.checks[0].term_values
    assert consumed == acked == result.consumed == result.acked


@pytest.mark.thorough
def test_counts_that_stalled_together_do_not_excuse_records_that_are_read_again():
    shop = "shop: {produce: orders, rate: 20/s, config: {linger.ms: 400}}"
    reader = "reader: {consume: orders, group: billing, config: {auto.offset.reset: earliest}}"
    outcomes = {
        "finally: consumed(reader) == acked(shop)": "violated",
        "finally: acked >= consumed": "violated",
        "finally: consumed(reader) >= acked(shop)": "holds",
    }
    run(f"{shop}, {reader}", "{at: 2.91s, isolate: reader}, {at: 2.92s, isolate: shop}", outcomes, duration_s=3)


@pytest.mark.thorough
@pytest.mark.extended
def test_reading_the_retries_of_a_stuck_producer_is_no_backlog():
    config = "{enable.idempotence: false, request.timeout.ms: 1000, delivery.timeout.ms: 30000}"
    clients = f"shop: {{produce: orders, rate: 5/s, config: {config}}}, reader: {{consume: orders}}"
    result = run(clients, "{at: 3s, slow: b1, latency: 500ms}", {"finally: outage(shop) < 40s": "violated"}, 12)
    assert "backlog" not in " ".join(harm.summary(result))


@pytest.mark.thorough
@pytest.mark.parametrize("duration_s", [8, 30])
def test_verdict_does_not_depend_on_the_duration(duration_s):
    shop = "shop: {produce: orders, rate: 2/s, config: {request.timeout.ms: 5000, delivery.timeout.ms: 12000}}"
    result = run(shop, CRASH, {"finally: acked == sent": "violated"}, duration_s)
    assert "Service did not recover in " in " ".join(harm.summary(result))


@pytest.mark.parametrize(
    ("client", "timeout_s"),
    [
        ("produce: orders", 120),
        ("produce: orders, config: {delivery.timeout.ms: 600000}", 600),
        ("consume: orders", 30),
        ("consume: orders, group: g", 45),
        ("consume: orders, group: g, config: {session.timeout.ms: 200000}", 200),
    ],
)
def test_longest_timeout_follows_the_clients_configs(client, timeout_s):
    planned = plan(f"app: {{{client}}}", "")
    assert longest_timeout_s(planned, planned.clients.values()) == timeout_s


@pytest.mark.thorough
@pytest.mark.extended_except(r"\[(?!stop|kill: w2, for: 100ms--)")
@pytest.mark.parametrize(
    ("fault", "config", "outcome"),
    [
        ("kill: w2", "", "unknown"),
        ("kill: w2, for: 100ms", "", "unknown"),
        ("kill: w2, for: 100ms", "group.protocol: consumer", "unknown"),
        ("kill: w2", "session.timeout.ms: 6000", "holds"),
        ("stop: w2", "", "holds"),
    ],
)
def test_low_lag_is_no_recovery_while_a_dead_member_owns_a_partition(fault, config, outcome):
    outcomes = {"eventually: lag(group:billing) < 100, within: 12s, of: crash": outcome}
    outcomes["eventually: lag(group:billing) > 0, within: 12s, of: crash"] = "holds"
    run(members(config), f"{{id: crash, at: 12s, {fault}}}", outcomes, duration_s=25)


@pytest.mark.thorough
@pytest.mark.parametrize("is_healed", [False, True])
@pytest.mark.parametrize(
    "check",
    [
        lambda sim: sim.check("outage(shop) < 1m"),
        lambda sim: sim.check("delay(shop) < 1m"),
        lambda sim: sim.check("outage(orders) < 1m"),
        lambda sim: sim.check("latency(shop, p99) < 1m"),
        lambda sim: sim.check(finally_="latency(shop, p99) < 1m"),
        lambda sim: sim.check(finally_="acked(shop) == sent(shop)"),
        lambda sim: sim.check("acked(shop) == sent(shop)"),
    ],
)
def test_simulated_test_passes_only_if_its_wait_has_ended(check, is_healed):
    @fencepost.simulated(seeds=1, brokers=1, topics={"orders": 1})
    async def test(sim):
        producer = AIOKafkaProducer(bootstrap_servers=sim.bootstrap, client_id="shop", acks="all")
        await producer.start()
        await producer.send_and_wait("orders", b"first")
        await sim.pause("b1")
        await producer.send("orders", b"second")
        await asyncio.sleep(3)
        if is_healed:
            await sim.heal()
            await producer.stop()
        check(sim)

    if is_healed:
        test()
    else:
        with pytest.raises(fencepost.Inconclusive):
            test()


@pytest.mark.thorough
@pytest.mark.parametrize("subject", ["orders", "shop"])
def test_simulated_test_may_end_at_the_moment_of_a_failover(subject):
    @fencepost.simulated(seeds=1, topics={"orders": 1})
    async def test(sim):
        producer = AIOKafkaProducer(bootstrap_servers=sim.bootstrap, client_id="shop", acks="all")
        await producer.start()
        await producer.send_and_wait("orders", b"first")
        await sim.kill("leader(orders-0)")
        acknowledged = await producer.send("orders", b"second")
        if subject == "orders":
            await sim.wait("hw(orders-0) == 2")
        else:
            await acknowledged
        sim.check(f"outage({subject}) < 1m")

    test()


@pytest.mark.thorough
def test_failover_that_outlasts_the_load_is_no_backlog():
    result = run("shop: {produce: orders, rate: 2/s, acks: 1}", "{at: 2s, kill: b1, for: 1s}", {}, duration_s=4)
    assert result.overtime.backlog_s > 5
    assert "backlog" not in " ".join(harm.summary(result))


@pytest.mark.thorough
def test_count_that_only_the_healing_completed_is_violated():
    retrying = "shop: {produce: orders, rate: 2/s, library: aiokafka, config: {enable.idempotence: true}}"
    result = run(retrying, "{at: 3s, isolate: shop}", {"finally: acked(shop) == sent(shop)": "violated"}, duration_s=4)
    assert "when the faults were healed" in result.checks[0].detail
