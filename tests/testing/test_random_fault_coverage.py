"""A test with `faults=` is judged by the faults of all its seeds, and by whether they were aimed at its application."""

import asyncio

import pytest
from aiokafka import AIOKafkaConsumer, AIOKafkaProducer
from tests.testing.test_random_faults import SMALL

from fencepost import Inconclusive, PartialPass, simulated


@pytest.mark.filterwarnings("ignore::fencepost.PartialPass")
def test_last_seed_alone_counts_the_hits_of_the_others():
    @simulated(brokers=1, topics={"orders": 1}, seeds=2, faults=[{"kill": "b1", "on": "send 1 of app"}], **SMALL)
    async def test(sim):
        if sim.seed == 1:
            async with AIOKafkaProducer(bootstrap_servers=sim.bootstrap) as producer:
                await producer.send("orders", b"tea")
                await asyncio.sleep(1)
                await sim.heal()
        else:
            async with AIOKafkaProducer(bootstrap_servers=sim.bootstrap):
                sim.check("all-partitions-led == true")

    test(fencepost_seed=2)


@pytest.mark.thorough
def test_group_on_the_tests_own_machine_is_no_plain_pass():
    @simulated(topics={"orders": 1}, seeds=1, profile="fast", faults="random", **SMALL)
    async def test(sim, has_client_machine):
        async def shop():
            async with AIOKafkaProducer(bootstrap_servers=sim.bootstrap, enable_idempotence=True) as producer:
                await producer.send_and_wait("orders", b"tea")

        async def billing():
            options = {"group_id": "billing", "auto_offset_reset": "earliest"}
            async with AIOKafkaConsumer("orders", bootstrap_servers=sim.bootstrap, **options) as consumer:
                async for order in consumer:
                    sim.processed(order)

        await (sim.client("shop", shop) if has_client_machine else shop())
        service = asyncio.create_task(billing())
        await sim.verify(group="billing", input="orders")
        service.cancel()

    with pytest.raises(Inconclusive, match="aimed only at the machines of"):
        test(has_client_machine=True)
    with pytest.warns(PartialPass, match="never killed"):
        test(has_client_machine=False)
