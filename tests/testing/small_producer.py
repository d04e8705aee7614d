"""A small cluster, and a producer for it."""

import asyncio

from aiokafka import AIOKafkaProducer

SMALL = {"config": {"offsets.topic.num.partitions": 1, "transaction.state.log.num.partitions": 1}}


async def produce(sim):
    async with AIOKafkaProducer(bootstrap_servers=sim.bootstrap, enable_idempotence=True) as producer:
        for _ in range(30):
            await producer.send_and_wait("orders", b"tea")
            await asyncio.sleep(0.1)
