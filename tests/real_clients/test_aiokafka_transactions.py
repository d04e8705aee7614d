"""aiokafka's transactions stay atomic while both coordinators and a partition leader are killed."""

from __future__ import annotations

import asyncio
from collections import Counter
from collections.abc import Iterator

import aiokafka
import pytest
from aiokafka.structs import OffsetAndMetadata
from test_transactions import coordinator, read_with_kafka_python
from three_brokers import ThreeBrokers

from fencepost.base.ids import TopicPartition

pytestmark = pytest.mark.live

PROFILE = "fast"

BROKER_CONFIGS = {"offsets.topic.num.partitions": "50"}  # the default, as for the transaction log

NAME = "asyncio"
TRANSACTIONS = 24
PARTITIONS = 2
TIMEOUT_S = 150.0


def victims(cluster: ThreeBrokers, topic: str) -> Iterator[str]:
    """Yield the brokers to kill, each in the middle of a transaction."""
    yield cluster.leader(coordinator(cluster, "__transaction_state", NAME))
    yield cluster.leader(coordinator(cluster, "__consumer_offsets", NAME))
    yield cluster.leader(TopicPartition(topic, 0))


async def write_transactions(cluster: ThreeBrokers, topic: str) -> list[bytes]:
    """In each transaction, write to two partitions and commit an offset. Return the committed values."""
    committed: list[bytes] = []
    dying = victims(cluster, topic)
    producer = aiokafka.AIOKafkaProducer(bootstrap_servers=cluster.bootstrap, transactional_id=NAME)
    await producer.start()
    try:
        for number in range(TRANSACTIONS):
            await producer.begin_transaction()
            sent = [await producer.send(topic, b"%d" % number, partition=partition) for partition in range(PARTITIONS)]
            offsets = {aiokafka.TopicPartition(topic, 0): OffsetAndMetadata(number, "")}
            await producer.send_offsets_to_transaction(offsets, NAME)
            victim = next(dying) if number % 8 == 4 else None
            if victim is not None:
                await asyncio.to_thread(cluster.kill, victim)
            await asyncio.gather(*sent)
            if number % 3 == 2:
                await producer.abort_transaction()
            else:
                await producer.commit_transaction()
                committed.append(b"%d" % number)
            if victim is not None:
                await asyncio.to_thread(cluster.heal)
    finally:
        await producer.stop()
    return committed


async def committed_offset(cluster: ThreeBrokers, topic: str) -> int | None:
    consumer = aiokafka.AIOKafkaConsumer(bootstrap_servers=cluster.bootstrap, group_id=NAME, enable_auto_commit=False)
    await consumer.start()
    try:
        return await consumer.committed(aiokafka.TopicPartition(topic, 0))
    finally:
        await consumer.stop()


@pytest.mark.thorough
def test_aiokafka_transactions_are_atomic_across_broker_crashes(cluster: ThreeBrokers) -> None:
    topic = cluster.new_topic(partitions=PARTITIONS)
    committed = asyncio.run(asyncio.wait_for(write_transactions(cluster, topic), TIMEOUT_S))
    assert len(committed) == TRANSACTIONS * 2 // 3
    read = read_with_kafka_python(cluster, topic, PARTITIONS * len(committed))
    assert Counter(read) == Counter(committed * PARTITIONS)
    offset = asyncio.run(asyncio.wait_for(committed_offset(cluster, topic), TIMEOUT_S))
    assert offset == int(committed[-1])
