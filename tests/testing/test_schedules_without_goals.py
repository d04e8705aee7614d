"""Schedules do not fail a correct test that has its own input, its own timeouts and no `verify`."""

import asyncio
from contextlib import nullcontext, suppress

import pytest
from aiokafka import AIOKafkaConsumer, AIOKafkaProducer
from aiokafka.errors import KafkaError
from tests.testing.reported_bugs import after
from tests.testing.scheduled_bugs import GROUP
from tests.testing.unguided_bugs import batches

from fencepost import Inconclusive, PartialPass, simulated

pytestmark = [pytest.mark.thorough, pytest.mark.filterwarnings("ignore::fencepost.PartialPass")]


async def shop(unsent, gap_s):
    async with AIOKafkaProducer(enable_idempotence=True) as producer:
        while unsent:
            await producer.send_and_wait("orders", b"%d" % unsent[0])
            del unsent[0]
            await asyncio.sleep(gap_s)


async def sink(rows):
    async with AIOKafkaConsumer("orders", **GROUP) as consumer:
        async for orders in batches(consumer):
            for order in orders:
                await asyncio.sleep(0.02)
                rows.add(order.value)
            with suppress(KafkaError):
                await consumer.commit(after(*orders))


async def produces(sim):
    await sim.client("shop", shop, args=[list(range(10)), 0.2], restart=True)
    sim.check("no-lost-acks")
    await sim.wait("isr-full", "1m")


async def consumes(sim):
    rows = set()
    service = asyncio.create_task(sim.client("billing", f"{__name__}:sink", args=[rows]))
    await shop(list(range(20)), 0.5)
    await sim.wait("lag(group:billing) == 0", "2m")
    assert len(rows) == 20
    service.cancel()


async def reads_back(sim):
    await shop(list(range(10)), 0.2)
    async with asyncio.timeout(30), AIOKafkaConsumer("orders", **GROUP) as consumer:
        await consumer.getone()
    sim.check("no-lost-acks")


def run(body, seed, faults="random"):
    simulated(topics={"orders": 1}, faults=faults, config={"offsets.topic.num.partitions": 1})(body)(
        fencepost_seed=seed
    )


@pytest.mark.parametrize(
    ("body", "seed", "warning"),
    [
        (produces, 10, "lacked evidence"),
        (consumes, 13, "could reach no broker"),
        (reads_back, 11, "retried ListOffsets on a former leader"),
    ],
)
def test_failure_that_shows_no_mistake_is_a_warning(body, seed, warning):
    with pytest.warns(PartialPass, match=warning):
        run(body, seed)


@pytest.mark.extended
def test_wait_for_the_broker_that_is_down_passes():
    run(produces, 4)


@pytest.mark.parametrize("bug", ["", "waits for the broker", "drops records"])
@pytest.mark.extended_except(r"\[\]|drops")
def test_timeout_without_a_broker_passes_only_if_the_application_has_finished(bug):
    async def body(sim):
        rows = set()

        async def store():
            async with AIOKafkaConsumer("orders", **GROUP) as consumer:
                async for order in consumer:
                    if bug == "waits for the broker":
                        await sim.wait("isr-full", "1h")
                    if bug != "drops records" or sim.is_true("isr-full"):
                        rows.add(order.value)
                    with suppress(KafkaError):
                        await consumer.commit(after(order))

        service = asyncio.create_task(sim.client("billing", store, restart=True))
        await shop(list(range(20)), 1.5)
        async with asyncio.timeout(60):
            while len(rows) < 20 or not sim.is_true("isr-full"):  # noqa: ASYNC110
                await asyncio.sleep(1)
        service.cancel()

    with pytest.raises(Inconclusive, match="broker-gone kept a broker down") if bug else nullcontext():
        run(body, 5)


def test_timeout_after_the_metadata_was_refreshed_is_a_failure():
    async def hangs(_sim):
        await shop(list(range(10)), 0.2)
        async with asyncio.timeout(30), AIOKafkaConsumer("orders", metadata_max_age_ms=15_000, **GROUP) as consumer:
            await consumer.getone()
            await asyncio.Event().wait()

    with pytest.raises(TimeoutError):
        run(hangs, 11)


def test_listed_schedule_shows_the_timeout():
    with pytest.raises(TimeoutError, match="isr-full"):
        run(produces, 4, [{"schedule": "broker-gone"}])


def test_check_that_never_has_evidence_stays_inconclusive():
    async def checks_another_topic(sim):
        await sim.create_topic("unused")
        sim.check("no-lost-acks", topic="unused")
        await produces(sim)

    with pytest.raises(Inconclusive, match="no evidence"):
        run(checks_another_topic, 10)


def test_stale_metadata_ends_although_it_delays_the_shutdown():
    async def waits(sim):
        await sim.client("shop", shop, args=[list(range(10)), 0.2])
        await asyncio.sleep(45)
        assert sim.is_true("isr-full")

    run(waits, 18, [{"schedule": "stale-metadata"}])


def test_localhost_avoids_a_broker_that_is_still_starting():
    async def connects(sim):
        await sim.kill("b1")
        await sim.heal()
        await asyncio.sleep(0.1)
        for _ in range(3):
            await asyncio.wait_for(shop([], 0), 5)

    run(connects, 1, None)
