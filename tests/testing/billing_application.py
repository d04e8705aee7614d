"""A small billing application, and its goal."""

import asyncio
import json

from aiokafka import AIOKafkaConsumer, AIOKafkaProducer

from fencepost import CheckFailed, Inconclusive, simulated

TOPICS = {"orders": 1, "invoices": 1, "dead": 1}
CONFIG = {"offsets.topic.num.partitions": 1, "transaction.state.log.num.partitions": 1}
BILLING = {"group_id": "billing", "auto_offset_reset": "earliest", "enable_auto_commit": False}
GOAL = {"group": "billing", "input": "orders"}
INVOICES = {"output": "invoices", "id": "order"}
once = simulated(brokers=1, topics=TOPICS, seeds=1, profile="fast", config=CONFIG)


async def feed(sim, numbers=range(4)):
    async with AIOKafkaProducer(bootstrap_servers=sim.bootstrap, client_id="shop") as producer:
        for number in numbers:
            await producer.send_and_wait("orders", json.dumps({"order": number, "price": 5}).encode(), key=b"ann")


def outcome(test, **arguments):
    try:
        test(**arguments)
    except (CheckFailed, Inconclusive) as error:
        return f"{type(error).__name__}: {' '.join(str(error).split())}"
    return "passed"


@once
async def billing(sim, handle, goal, numbers=range(4), commits=True, **options):
    """`handle` returns the topic and value of each output of an order, or None for a report of its processing."""

    async def run():
        async with (
            AIOKafkaConsumer("orders", bootstrap_servers=sim.bootstrap, **BILLING | options) as consumer,
            AIOKafkaProducer(bootstrap_servers=sim.bootstrap) as producer,
        ):
            async for record in consumer:
                for output in handle(json.loads(record.value)["order"]):
                    if output is None:
                        sim.processed(record)
                    else:
                        await producer.send_and_wait(output[0], json.dumps(output[1]).encode(), key=record.key)
                if commits:
                    await consumer.commit()

    await feed(sim, numbers)
    service = asyncio.create_task(run())
    await asyncio.sleep(1)
    await sim.verify(**GOAL | goal, timeout="500ms")
    service.cancel()


def invoice(number, topic="invoices"):
    return [(topic, {"order": number})]


EXACTLY = {"guarantee": "exactly-once"}
