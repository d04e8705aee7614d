"""A send that its running producer gives up on violates the limits on that producer's delay."""

import asyncio
import json
from contextlib import suppress

import pytest
from aiokafka import AIOKafkaProducer
from aiokafka.errors import KafkaError
from tests.analysis.outages.outage_runs import ONE_REPLICA, SHOP, WORKER, expecting, text_of
from tests.scenario.run.result_runs import run
from tests.testing.billing_application import outcome

from fencepost import simulated
from fencepost.analysis.report.failures import failures_of

pytestmark = pytest.mark.thorough

ISOLATED = "steps: [{id: s, at: 1s, isolate: shop, for: 3s}]"
CRASHED = "steps: [{id: s, at: 1s, kill: b1, for: 3s}]"
EXPIRING = "config: {delivery.timeout.ms: 1000, request.timeout.ms: 500}"
LIMIT = expecting("delay(shop) < 1m")


def shop(keys):
    return f"clients:\n  shop: {{produce: orders, rate: 5/s, {keys}}}\n"


@pytest.mark.extended_except("message.timeout|max.block|max.request")
@pytest.mark.parametrize(
    ("keys", "cause"),
    [
        (EXPIRING, "delivery.timeout.ms=1000"),
        (f"transactional-id: t, transaction: 300ms, {EXPIRING}", "delivery.timeout.ms=1000"),
        (f"instances: 2, {EXPIRING}", "delivery.timeout.ms=1000"),
        ("config: {max.block.ms: 100, buffer.memory: 16384}, size: 9KB", "max.block.ms=100"),
        ("config: {max.request.size: 1000}, size: 9KB", "max.request.size=1000"),
        ("size: 1500KB, rate: 1/s, config: {max.request.size: 2000000}", "with RecordTooLargeException"),
        ("library: librdkafka, config: {message.timeout.ms: 1000}", "message.timeout.ms=1000"),
        ("library: librdkafka, config: {queue.buffering.max.messages: 2}", "queue.buffering.max.messages=2"),
        ("library: aiokafka, config: {request.timeout.ms: 500}", "request.timeout.ms=500"),
    ],
)
def test_each_way_of_giving_up_violates_the_limit_and_names_its_cause(keys, cause):
    result = run(shop(keys).replace("rate: 5/s, size: 1500KB", "size: 1500KB") + CRASHED + LIMIT, ONE_REPLICA)
    check = result.checks[0]
    assert check.outcome == "violated" and check.margin.is_endless
    assert cause in check.detail and check.detail.endswith("so delay(shop) has no end")
    assert result.accounts[0].harm.kind == "failed-send"
    assert "may be related" not in failures_of(result)[0].cause


@pytest.mark.parametrize("library", ["java", "librdkafka"])
def test_send_without_retries_violates_the_limit(library):
    steps = "steps: [{id: s, at: 1s, fail: brokers, apis: [Produce], error: NOT_ENOUGH_REPLICAS, for: 1s}]"
    result = run(shop(f"library: {library}, config: {{retries: 0}}") + steps + LIMIT)
    assert result.checks[0].outcome == "violated" and "retries=0" in result.checks[0].detail


def test_every_form_of_the_limit_is_violated_if_its_scope_includes_the_send():
    expected = [
        ({"always": "delay(shop) < 1m"}, "violated"),
        ({"never": "delay(shop) >= 1m"}, "violated"),
        ({"finally": "1m > delay(client:shop)"}, "violated"),
        ({"always": "delay(shop) < 1m", "between": ["s", "s.end"]}, "violated"),
        ({"eventually": "delay(shop) < 1m", "within": "4s", "of": "s"}, "violated"),
        ({"always": "delay(shop) < 1m", "between": ["100ms", "900ms"]}, "holds"),
        ({"always": "delay(shop) < 1m", "between": ["7s", "9s"]}, "holds"),
        ({"finally": "delay(other) < 1m"}, "holds"),
        ({"finally": "delay(group:billing) < 1m"}, "holds"),
        ({"finally": "delay(shop) > 1m"}, "unknown"),
    ]
    checks = json.dumps([{"id": f"c{index}", **check} for index, (check, _) in enumerate(expected)])
    clients = shop(EXPIRING) + WORKER + "  other: {produce: orders, rate: 2/s}\n"
    result = run(f"{clients}{ISOLATED}\nexpect: {checks}", "duration=10s")
    assert [check.outcome for check in result.checks[: len(expected)]] == [wanted for _, wanted in expected]


def test_account_of_a_limit_with_a_scope_is_about_a_send_in_that_scope():
    steps = "steps: [{id: s, at: 1s, isolate: shop, for: 2s}, {id: t, at: 7s, isolate: shop, for: 2s}]"
    limit = "\nexpect: [{id: late, always: delay(shop) < 1m, between: [t, t.end]}]"
    result = run(shop(EXPIRING) + steps + limit, "duration=12s")
    assert result.accounts[0].harm.start_s >= 7 and "gives up on the send" in text_of(result)


@pytest.mark.parametrize(
    ("keys", "steps", "expected"),
    [
        ("config: {delivery.timeout.ms: 20000, request.timeout.ms: 500}", CRASHED, "holds"),
        ("transactional-id: t, transaction: 1s, abort-every: 2", "", "holds"),
        (f"acks: 0, {EXPIRING}", CRASHED, "unknown"),
        ("acks: all", "steps: [{at: 1s, kill: b1, for: 3s}, {at: 2s, kill: shop, for: 1s}]", "unknown"),
        ("acks: all", "steps: [{at: 5s, kill: b1}]\novertime: false", "unknown"),
    ],
)
def test_limit_is_not_violated_by_a_send_that_no_running_producer_gave_up_on(keys, steps, expected):
    assert run(shop(keys) + steps + LIMIT, ONE_REPLICA).checks[0].outcome == expected


def test_aborted_attempt_of_a_copier_does_not_violate_the_limit():
    copier = f"  copier: {{transact: orders, to: copies, {EXPIRING}}}\n"
    steps = "steps: [{at: 2s, hold: copier -> brokers, apis: [Produce], for: 2s}]"
    result = run(SHOP + copier + steps + expecting("delay(copier) < 1m"), "cluster/topics/copies={}")
    assert result.failed + result.unknown > 0 and result.checks[0].outcome == "unknown"


@pytest.mark.parametrize(("attempts", "expected"), [(1, "CheckFailed"), (20, "Inconclusive")])
def test_failed_send_of_an_application_violates_the_limit_unless_it_is_repeated(attempts, expected):
    @simulated(brokers=1, topics={"orders": 1}, seeds=1, profile="fast")
    async def test(sim):
        settings = {"client_id": "shop", "request_timeout_ms": 500}
        async with AIOKafkaProducer(bootstrap_servers=sim.bootstrap, **settings) as producer:
            await producer.send_and_wait("orders", b"first")
            await sim.fail("brokers", apis=["Produce"], error="NOT_ENOUGH_REPLICAS", for_="2s")
            for _ in range(attempts):
                with suppress(KafkaError):
                    await producer.send_and_wait("orders", b"tea")
                    break
            await asyncio.sleep(3)
            await producer.send_and_wait("orders", b"last")
            sim.check("delay(shop) < 1m")

    assert outcome(test).startswith(expected)


@pytest.mark.parametrize(
    ("fault", "timeout"), [("isolate", "socket.timeout.ms=60000"), ("pause", "api.version.request.timeout.ms=10000")]
)
def test_account_of_an_expired_send_names_the_timeout_that_it_waited_for(fault, timeout):
    text = shop("library: librdkafka, config: {message.timeout.ms: 4000}")
    result = run(text + f"steps: [{{at: 1s, {fault}: leader(orders-0)}}]" + LIMIT)
    longest = max(result.accounts[0].parts, key=lambda part: part.wait_s)
    assert list(map(str, longest.configs)) == [timeout]
    assert "message.timeout.ms=4000" in result.checks[0].detail
