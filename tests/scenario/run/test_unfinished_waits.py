"""A wait that the final healing ended is a lower bound: in checks, in the headline and in a simulated test."""

import asyncio

import pytest
from aiokafka import AIOKafkaProducer

import fencepost
from fencepost.analysis.report import harm
from fencepost.scenario import make_plan, read_document, run_in_simulation
from fencepost.scenario.run.lower_bounds import longest_timeout_s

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
    return result


def members(config=""):
    member = f"{{consume: logs, group: billing, commit: after, config: {{auto.offset.reset: earliest, {config}}}}}"
    return f"{LOGGER}, w1: {member}, w2: {member}"


def test_only_checks_that_a_longer_wait_could_change_are_inconclusive():
    outcomes = {
        "finally: outage(shop) < 1m": "unknown",
        "finally: 1m > delay(shop)": "unknown",
        "finally: outage(shop) > 1m": "unknown",
        "never: outage(orders) > 1m": "unknown",
        "finally: outage(b2) < 1m": "unknown",
        "finally: delay(reader) < 1m": "unknown",
        "finally: 'latency(shop, p99) < 1m'": "unknown",
        "always: delay(shop) < 1m, within: 3s, of: crash": "unknown",
        "always: lag(orders-0) < 100": "unknown",
        "always: unknown(shop) == 0, between: [crash, crash.end]": "unknown",
        "sometimes: unknown(shop) > 0": "unknown",
        "finally: acked == sent": "unknown",
        "never: metric(TotalTimeMs) > 20s": "unknown",
        "finally: 'metric(ErrorsPerSec, Produce) < 100'": "unknown",
        "finally: 'metric(FailedProduceRequestsPerSec, orders) < 100'": "unknown",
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
        "A duration of 140s would outlast the timeouts.",
    ]
    document = result.to_json()
    assert {delay["name"] for delay in document["delays"] if delay["is_lower_bound"]} == {"shop", "reader"}
    assert [topic["topic"] for topic in document["topics"] if topic["unwritable_is_lower_bound"]] == ["orders"]


@pytest.mark.thorough
def test_wait_that_a_step_ended_is_exact():
    outcomes = dict.fromkeys(("finally: outage(shop) < 1m", "finally: acked == sent"), "holds")
    result = run(SHOP, "{id: stall, at: 2s, pause: b2, for: 3s}", outcomes)
    assert [outage.is_lower_bound for outage in result.outages] == [False, False]
    assert (result.suggested_duration_s, result.has_outlasted_timeouts) == (None, False)


@pytest.mark.thorough
def test_records_that_were_read_only_after_the_healing_prove_nothing():
    outcomes = {"finally: consumed(reader) > 4": "unknown", "finally: consumed(reader) > 1": "holds"}
    run(f"{SHOP}, reader: {{consume: orders}}", "{id: stall, at: 2s, pause: reader}", outcomes)


@pytest.mark.thorough
def test_invariant_that_a_rebalance_could_break_has_a_caveat():
    outcomes = dict.fromkeys(("finally: worked-at-least-once", "finally: no-lost-acks"), "holds")
    result = run(members(), "{id: stall, at: 5s, pause: w2}", outcomes)
    assert list(result.caveats) == ["c0"]


@pytest.mark.thorough
def test_send_of_a_paused_producer_waits_until_the_healing():
    steps = "{at: 1s, slow: b1 -> shop, latency: 600ms}, {at: 3s, pause: shop}"
    run(SHOP, steps, {"finally: delay(shop) < 1m": "unknown"})


@pytest.mark.thorough
def test_wait_too_young_to_be_an_outage_is_a_lower_bound():
    outcomes = dict.fromkeys(("finally: outage(shop) < 1m", "finally: outage(orders) < 1m"), "unknown")
    run(SHOP, "{id: stall, at: 7200ms, pause: b1}", outcomes)


@pytest.mark.thorough
@pytest.mark.parametrize(
    "fault", ["isolate: shop", "drop: b1 -> shop", "fail: b1, apis: [Produce], error: NOT_ENOUGH_REPLICAS"]
)
def test_fault_on_a_client_just_before_the_end_leaves_its_limits_open(fault):
    outcomes = {"finally: outage(shop) < 1m": "unknown", "finally: outage(logger) < 1m": "holds"}
    run(f"{SHOP}, {LOGGER}", f"{{at: 7300ms, {fault}}}", outcomes)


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
@pytest.mark.parametrize(("duration_s", "outcome"), [(9, "unknown"), (19, "holds")])
def test_long_transactions_are_exact_once_the_run_has_seen_a_whole_one(duration_s, outcome):
    shop = "shop: {produce: orders, rate: 2/s, transactional-id: job, transaction: 10s}"
    reader = "reader: {consume: orders, config: {isolation.level: read_committed}}"
    result = run(f"{shop}, {reader}", "", {"finally: delay(reader) < 1m": outcome}, duration_s)
    assert (result.suggested_duration_s is None) == (outcome == "holds")


@pytest.mark.thorough
@pytest.mark.parametrize(
    ("fault", "headline", "duration_s"),
    [
        ("slow: b1 -> reader, latency: 1500ms", "Reads were still intermittent", 320),
        ("isolate: reader", "Reads had not resumed", 320),
        ("pause: reader", "waiting for reader", 140),
        ("pause: shop", "waiting for shop", 140),
    ],
)
def test_headline_and_duration_for_a_waiting_reader(fault, headline, duration_s):
    clients = "shop: {produce: orders, rate: 20/s, config: {linger.ms: 300}}, reader: {consume: orders}"
    result = run(clients, f"{{at: 2s, {fault}}}", {})
    assert headline in harm.summary(result)[0]
    assert result.suggested_duration_s == duration_s


@pytest.mark.thorough
@pytest.mark.parametrize(("keys", "outcome"), [("acks: all", "unknown"), ("acks: 1", "holds"), ("count: 1", "holds")])
def test_producer_between_two_sends_still_needs_its_partition(keys, outcome):
    run(f"shop: {{produce: orders, rate: 6/m, {keys}}}", CRASH, {"finally: outage(shop) < 1m": outcome})


@pytest.mark.thorough
@pytest.mark.parametrize(
    ("fault", "outcome"), [("isolate: shop", "unknown"), ("isolate: shop, for: 1s", "holds"), ("kill: logger", "holds")]
)
def test_final_lag_of_a_waiting_group_is_a_lower_bound(fault, outcome):
    outcomes = {"finally: metric(lag) < 90": outcome, "finally: lag(orders-0) == 0": "holds"}
    run(f"{SHOP}, {LOGGER}, reader: {{consume: orders, group: g}}", f"{{at: 3s, {fault}}}", outcomes)


@pytest.mark.thorough
@pytest.mark.parametrize(("duration_s", "outcome"), [(4, "unknown"), (9, "unknown"), (19, "holds")])
def test_delay_of_a_producer_in_its_first_long_transaction_is_a_lower_bound(duration_s, outcome):
    shop = "shop: {produce: orders, rate: 2/s, transactional-id: job, transaction: 10s}"
    outcomes = dict.fromkeys(("finally: outage(shop) < 1m", "finally: acked(shop) == sent(shop)"), "holds")
    outcomes["finally: delay(shop) < 1m"] = outcome
    run(f"{shop}, {LOGGER}", "{at: 2s, kill: logger}", outcomes, duration_s)


@pytest.mark.thorough
@pytest.mark.parametrize(
    ("group", "count", "steps", "outcome"),
    [
        ("", 9, "{at: 11s, kill: reader}", "unknown"),
        ("group: g", 9, "{at: 11s, kill: reader}", "unknown"),
        ("group: g", 9, "{at: 11s, pause: reader}", "unknown"),
        ("", 2, "{at: 11s, kill: reader}", "holds"),
        ("", 9, "{at: 11s, kill: reader, for: 1s}", "holds"),
        ("", 9, "{at: 11s, kill: reader}, {at: 12s, stop: shop}", "holds"),
    ],
)
def test_consumer_that_is_stopped_between_two_records_is_still_needed(group, count, steps, outcome):
    shop = f"shop: {{produce: orders, rate: 6/m, count: {count}}}"
    outcomes = dict.fromkeys(("finally: delay(reader) < 1m", "finally: outage(reader) < 1m"), outcome)
    outcomes |= dict.fromkeys(("finally: delay(shop) < 1m", "finally: delay(other) < 1m"), "holds")
    run(f"{shop}, other: {{consume: orders}}, reader: {{consume: orders, {group}}}", steps, outcomes, duration_s=14)


@pytest.mark.thorough
@pytest.mark.parametrize(("verb", "outcome"), [("kill", "unknown"), ("stop", "holds")])
def test_idle_group_waits_only_while_its_stopped_member_owns_a_partition(verb, outcome):
    clients = members().replace("4/s", "3/m")
    run(clients, f"{{at: 8s, {verb}: w2}}", {"finally: delay(group:billing) < 1m": outcome}, duration_s=16)


@pytest.mark.thorough
def test_cluster_that_the_healing_cannot_restore_gets_no_longer_duration():
    steps = "{at: 1s, wipe: controllers, for: 1s}, {at: 4s, restart: b1}"
    result = run(SHOP, steps, {"finally: outage(shop) < 1h": "unknown"})
    assert [check.outcome for check in result.checks if check.id == "recovered"] == ["violated"]
    assert (result.suggested_duration_s, result.has_outlasted_timeouts) == (None, False)
    assert "duration" not in " ".join([result.checks[0].detail, *harm.summary(result)])


@pytest.mark.thorough
def test_growing_backlog_leaves_only_its_delay_and_lag_open():
    outcomes = {
        "finally: delay(slow) < 1m": "unknown",
        "always: lag(slow) < 100": "unknown",
        "finally: outage(slow) < 1m": "holds",
        "finally: acked == sent": "holds",
    }
    run("shop: {produce: orders, rate: 10/s}, slow: {consume: orders, group: g, work: 200ms}", "", outcomes)


@pytest.mark.thorough
def test_suggested_duration_decides_and_suggests_no_other():
    shop = "shop: {produce: orders, rate: 2/s, config: {request.timeout.ms: 5000, delivery.timeout.ms: 12000}}"
    assert run(shop, CRASH, {"finally: acked == sent": "unknown"}).suggested_duration_s == 30
    result = run(shop, CRASH, {"finally: acked == sent": "violated"}, duration_s=30)
    assert result.suggested_duration_s is None
    assert "Service did not recover by itself." in harm.summary(result)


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
    assert longest_timeout_s(plan(f"app: {{{client}}}", "")) == timeout_s


@pytest.mark.thorough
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
