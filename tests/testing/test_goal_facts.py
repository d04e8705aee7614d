"""A goal's history says what happened, and its cause needs that as proof."""

import asyncio
import signal
from contextlib import nullcontext

import pytest
from aiokafka import AIOKafkaProducer
from tests.testing.reported_bugs import after
from tests.testing.small_producer import SMALL
from tests.testing.unguided_bugs import batches, bill, clients

from fencepost import CheckFailed, simulated

pytestmark = pytest.mark.thorough


async def feed(count):
    async with AIOKafkaProducer() as shop:
        for number in range(count):
            await shop.send_and_wait("orders", b"tea", b"order-%d" % number)


def kill_at(moment):
    return {"kill": "billing", "for": "1s", "on": f"{moment} of billing"}


def failure(main, *faults):
    """Return the kind and the cause of a worker's only finding, and the report."""

    @simulated(1, {"orders": 1, "invoices": 1}, seeds=1, faults=faults or None, **SMALL)
    async def test(sim):
        await feed(4)
        service = asyncio.create_task(sim.client("billing", main, args=[sim]))
        await sim.verify(group="billing", input="orders", output="invoices", timeout="15s")
        service.cancel()

    with pytest.raises(CheckFailed) as failed:
        test()
    (finding,) = failed.value.result["findings"]
    return (finding["kind"], finding["cause"]["code"]), str(failed.value)


@pytest.mark.parametrize(("is_slow", "cause"), [(True, "commit-before-write"), (False, "not-processed")])
def test_kill_is_the_cause_only_if_a_handler_still_held_the_record(is_slow, cause):
    async def main(sim):
        async def handle(order):
            if order.offset != 1 or is_slow:
                await asyncio.sleep(2 if order.offset == 1 else 0.1 * order.offset)
                await bill(producer, order)
                await consumer.commit(after(order))

        async with clients(sim) as (consumer, producer):
            async for orders in batches(consumer):
                await asyncio.gather(*map(handle, orders))

    assert failure(main, kill_at("commit 3"))[0] == ("lost", cause)


def test_process_that_hangs_after_sigterm_is_killed():
    async def main(sim):
        signal.signal(signal.SIGTERM, signal.SIG_IGN)
        async with clients(sim, enable_auto_commit=True) as (consumer, _):
            async for _ in batches(consumer):
                await asyncio.Event().wait()

    _, report = failure(main, {"stop": "billing", "for": "1s", "on": "poll 1 of billing"})
    assert "Process 1 is killed" in report and "status 0" not in report


def test_records_before_a_start_at_the_latest_offset_are_lost_although_none_follows():
    async def main(sim):
        async with clients(sim, auto_offset_reset="latest") as (consumer, _):
            await consumer.getone()

    assert failure(main)[0] == ("lost", "offset-reset")


@pytest.mark.parametrize("processed", [0, 1])
def test_records_before_a_seek_to_the_end_are_lost_although_none_follows(processed):
    async def main(sim):
        async with clients(sim) as (consumer, producer):
            for _ in range(processed):
                await bill(producer, await consumer.getone())
                await consumer.commit()
            await consumer.seek_to_end()
            await consumer.getone()

    assert failure(main)[0] == ("lost", "offset-reset")


def test_seek_to_the_end_and_back_skips_nothing():
    async def main(sim):
        async with clients(sim) as (consumer, _):
            (partition,) = after(await consumer.getone())
            await consumer.seek_to_end()
            consumer.pause(partition)
            consumer.seek(partition, 0)
            await asyncio.Event().wait()

    assert failure(main)[0] == ("stall", "paused")


@pytest.mark.parametrize("moment", ["write 1", "before-commit 1"])
def test_records_of_an_aborted_transaction_are_lost_after_a_restart_at_the_latest_offset(moment):
    @simulated(1, {"orders": 1, "invoices": 1}, seeds=1, faults=[kill_at(moment)], **SMALL)
    async def test(sim):
        async def main():
            async with clients(sim, transactional_id="billing", auto_offset_reset="latest") as (consumer, producer):
                async for order in consumer:
                    async with producer.transaction():
                        await bill(producer, order)
                        await producer.send_offsets_to_transaction(after(order), "billing")

        service = asyncio.create_task(sim.client("billing", main))
        await asyncio.sleep(5)
        await feed(4)
        await sim.verify(group="billing", input="orders", output="invoices", timeout="15s")
        service.cancel()

    with pytest.raises(CheckFailed, match=r"(?s)not met. 4 records lost\..*latest offset"):
        test()


@pytest.mark.parametrize("has_output", [True, False])
def test_commit_counts_if_it_is_replicated_after_its_timeout_and_its_client(has_output):
    @simulated(topics={"orders": 1, "invoices": 1}, seeds=1, **SMALL)
    async def test(sim):
        async def main():
            async with clients(sim) as (consumer, producer):
                order = await consumer.getone()
                if has_output:
                    await bill(producer, order)
                await sim.hold("leader(__consumer_offsets-0) -> followers(__consumer_offsets-0)", for_="7s")
                await consumer.commit()

        await feed(1)
        service = asyncio.create_task(sim.client("billing", main))
        await asyncio.sleep(5)
        await sim.kill("billing")
        await service
        await sim.verify(group="billing", input="orders", output="invoices", guarantee="exactly-once", timeout="15s")

    with nullcontext() if has_output else pytest.raises(CheckFailed, match="and then its process ended"):
        test()
