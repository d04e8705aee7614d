"""Small applications that drive consumers in a simulated test."""

import asyncio
from functools import partial

import fencepost
from fencepost.base.ids import TopicPartition
from fencepost.client.consumer.config import ConsumerConfig
from fencepost.client.consumer.consumer import Consumer
from fencepost.client.consumer.group import RebalanceCallbacks
from fencepost.client.errors import ClientError

ORDERS = [TopicPartition("orders", number) for number in range(4)]
CONFIG = {"offsets.topic.num.partitions": 1, "share.coordinator.state.topic.num.partitions": 1}

simulated = partial(fencepost.simulated, topics={"orders": 4}, seeds=1, profile="fast", config=CONFIG, limit="10m")


def addresses(sim):
    return [(host, int(port)) for host, port in (address.split(":") for address in sim.bootstrap.split(","))]


def properties(**configs):
    return {name.replace("_", "."): str(value) for name, value in configs.items()}


def new_consumer(sim, **configs):
    configs = {"client_id": "app", "auto_offset_reset": "earliest", **configs}
    return Consumer(ConsumerConfig.from_properties(properties(**configs)), addresses(sim))


async def produce(sim, count, partition=0, **keys):
    await sim.fault("produce", {"topic": "orders", "partition": partition, "count": count, **keys})


async def read(consumer, count):
    records = []
    async with asyncio.timeout(60):
        while len(records) < count:
            records += await consumer.poll(500)
    return records


def offsets(records):
    return [record.offset for record in records]


class Member:
    """Polls in a task, and keeps what the application sees."""

    def __init__(self, sim, name, **configs):
        self.consumer = new_consumer(sim, client_id=name, group_id="g", **configs)
        self.changes, self.records, self.errors = [], [], []
        self.consumer.subscribe(["orders"], RebalanceCallbacks(self._on_change))
        self._task = asyncio.create_task(self._run())

    @property
    def owned(self):
        return [partition.partition for partition in self.consumer.assignment()]

    async def close(self):
        self._task.cancel()
        await self.consumer.close()

    def _on_change(self, change, partitions):
        self.changes.append((change, [partition.partition for partition in partitions]))

    async def _run(self):
        while True:
            try:
                self.records += await self.consumer.poll(500)
            except ClientError as error:
                self.errors.append(error.name)
                await asyncio.sleep(1)
