"""`verify` waits for all work that can change its result, and does not blame an application for other clients."""

import asyncio
import json

import pytest
from aiokafka import AIOKafkaConsumer, AIOKafkaProducer
from tests.testing.billing_application import BILLING, EXACTLY, GOAL, INVOICES, billing, feed, invoice, once, outcome

pytestmark = pytest.mark.thorough


def consumer_of(sim, *topics, **options):
    return AIOKafkaConsumer(*topics, bootstrap_servers=sim.bootstrap, **BILLING | options)


def producer_of(sim, **options):
    return AIOKafkaProducer(bootstrap_servers=sim.bootstrap, **options)


async def verify_slow_copier(sim, topics, destinations, **options):
    async def run():
        async with consumer_of(sim, *topics, **options) as consumer, producer_of(sim) as producer:
            async for record in consumer:
                await asyncio.sleep(5 if (record.topic, record.offset) != ("orders", 0) else 0)
                for topic in destinations(record):
                    await producer.send_and_wait(topic, record.value)
                await consumer.commit()

    service = asyncio.create_task(run())
    await sim.verify(**GOAL | INVOICES | EXACTLY)
    service.cancel()


@pytest.mark.parametrize(("first", "expected"), [(["dead"], "passed"), (["dead", "invoices"], "1 duplicate")])
def test_goal_waits_for_a_retry_topic(first, expected):
    @once
    async def test(sim):
        await feed(sim, [1])
        await verify_slow_copier(sim, ["orders", "dead"], lambda one: first if one.topic == "orders" else ["invoices"])

    assert expected in outcome(test)


@pytest.mark.parametrize(("isolation", "expected"), [("read_committed", "passed"), ("read_uncommitted", "1 phantom")])
def test_goal_waits_for_aborted_input_at_the_end_of_the_log(isolation, expected):
    @once
    async def test(sim):
        await feed(sim, [1])
        async with producer_of(sim, transactional_id="shop") as producer:
            await producer.begin_transaction()
            await producer.send_and_wait("orders", b'{"order": 2}')
            await producer.abort_transaction()
        await verify_slow_copier(sim, ["orders"], lambda _: ["invoices"], isolation_level=isolation)

    assert expected in outcome(test)


@pytest.mark.parametrize("reader", [{"group_id": "audit"}, {"group_id": None, "client_id": "audit"}])
def test_fetches_and_aborts_of_other_clients_are_no_cause(reader):
    @once
    async def test(sim):
        await feed(sim)
        async with consumer_of(sim, "orders", **reader) as auditor:
            await auditor.getone()
        async with consumer_of(sim, "orders") as consumer, producer_of(sim) as producer:
            records = [await consumer.getone() for _ in range(4)]
            async with producer_of(sim, transactional_id="other") as other:
                await other.begin_transaction()
                await other.send_and_wait("dead", b"unrelated")
                await other.abort_transaction()
            await asyncio.sleep(0.1)
            for number in (0, 0, 2, 3):
                await producer.send_and_wait("invoices", records[number].value)
            await consumer.commit()
        await sim.verify(**GOAL | INVOICES | EXACTLY, timeout="200ms")

    text = outcome(test)
    assert "1 record lost" in text and "1 duplicate" in text
    assert "fetched them more than once" not in text and "aborted a transaction" not in text


@pytest.mark.parametrize(
    ("letter", "dropped", "expected"),
    [
        ({"after": 1, "input": {"order": 2, "price": 5}}, None, "passed"),
        ({"after": 1, "input": {"order": 2, "price": 5}}, 1, "1 record lost: orders-0 offset 1"),
        ("after 1, order 2 failed", 1, "has several IDs"),
        ("failed", None, "Give it the key or a header of its input"),
    ],
    ids=json.dumps,
)
def test_dead_letter_is_not_for_an_input_that_it_quotes(letter, dropped, expected):
    goal = {"output": "invoices", "id": "value", "id_pattern": r"\d+", "dead_letter": "dead"}
    text = outcome(billing, handle=lambda n: [("dead", letter)] if n == 2 else invoice(n) * (n != dropped), goal=goal)
    assert expected in text


def test_skip_is_blamed_on_the_seek_that_replaced_a_measurement_of_the_lag():
    @once
    async def test(sim):
        await feed(sim)
        async with consumer_of(sim, "orders") as consumer:
            sim.processed(await consumer.getone())
            await consumer.seek_to_end()
            consumer.seek(*consumer.assignment(), 3)
            sim.processed(await consumer.getone())
            await consumer.commit()
        sim.check("worked-at-least-once")

    assert "sought to orders-0@3" in outcome(test)
