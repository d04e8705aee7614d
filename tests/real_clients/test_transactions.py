"""Transactions of real clients: exactly-once delivery across broker crashes, and read_committed isolation.

librdkafka copies a topic in transactions (consume, produce, commit offsets) while its transaction coordinator, its
group coordinator and the target's leader are killed and restarted in turn.
"""

from __future__ import annotations

import asyncio
import threading
import time
from collections import Counter
from collections.abc import Callable, Iterator
from itertools import islice

import aiokafka
import kafka
import pytest
from confluent_kafka import Consumer, KafkaException, Producer
from confluent_kafka import TopicPartition as ConfluentTopicPartition
from three_brokers import ThreeBrokers

from fencepost.base.ids import TopicPartition
from fencepost.base.key_hash import key_hash

pytestmark = [pytest.mark.live, pytest.mark.thorough]

PROFILE = "fast"

BROKER_CONFIGS = {"offsets.topic.num.partitions": "50"}  # the default, as for the transaction log

RECORDS = 1_000
TIMEOUT_S = 120.0
ABORTS_EVERY = 5

CALL_S = 30.0
"""The timeout of each transactional call."""


class Copier(threading.Thread):
    """Copies `RECORDS` records from one partition to another topic in transactions. Restarts after an error."""

    def __init__(self, cluster: ThreeBrokers, source: str, target: str) -> None:
        super().__init__(daemon=True)
        self._servers = cluster.bootstrap
        self._source, self._copies = source, target
        self.committed = 0
        self.aborted = 0
        self.errors: list[str] = []
        self.may_finish = threading.Event()
        self._last_commit_s = time.monotonic()

    def _should_copy(self) -> bool:
        """Stop early only on a stall: how long 200 transactions take depends on the machine."""
        return self.committed < RECORDS and time.monotonic() - self._last_commit_s < TIMEOUT_S

    def run(self) -> None:
        while self._should_copy():
            try:
                self._copy()
            except KafkaException as error:
                self.errors.append(str(error))

    def _copy(self) -> None:
        producer = Producer(
            {
                "bootstrap.servers": self._servers,
                "transactional.id": "copier",
                "transaction.timeout.ms": 20_000,
            }
        )
        producer.init_transactions(CALL_S)
        consumer = Consumer(
            {
                "bootstrap.servers": self._servers,
                "group.id": "copiers",
                "enable.auto.commit": False,
                "auto.offset.reset": "earliest",
                "isolation.level": "read_committed",
                "fetch.wait.max.ms": 20,  # a seek waits for the pending fetch
            }
        )
        try:
            (place,) = consumer.committed([ConfluentTopicPartition(self._source, 0)], timeout=CALL_S)
            self.committed = position = max(place.offset, 0)
            consumer.assign([ConfluentTopicPartition(self._source, 0, position)])
            attempt = 0
            while self._should_copy():
                messages = [each for each in consumer.consume(5, 1.0) if each.error() is None]
                if not messages:
                    continue
                if self.committed >= RECORDS // 2 and not self.may_finish.is_set():
                    self.may_finish.wait(0.5)  # so that there is something to copy when the last broker dies
                attempt += 1
                producer.begin_transaction()
                for message in messages:
                    producer.produce(self._copies, message.value() + b"/%d" % attempt, partition=0)
                ends = [ConfluentTopicPartition(self._source, 0, messages[-1].offset() + 1)]
                producer.send_offsets_to_transaction(ends, consumer.consumer_group_metadata(), CALL_S)
                if attempt % ABORTS_EVERY == 0:
                    producer.abort_transaction(CALL_S)
                    self.aborted += 1
                    consumer.seek(ConfluentTopicPartition(self._source, 0, self.committed))
                else:
                    producer.commit_transaction(CALL_S)
                    self.committed = messages[-1].offset() + 1
                    self._last_commit_s = time.monotonic()
        finally:
            consumer.close()


def finish(copier: Copier, again: Callable[[], Copier]) -> Copier:
    """Wait for the copy to finish. If the copier is stuck, replace it with one that has the same transactional ID.

    While a killed group coordinator is missing from the metadata, librdkafka 2.16 drops its connection and then waits
    for it to send a transaction's offsets, ignoring the timeout (its issues 5456 and 5511). An application can only
    restart, and the copy must still be correct.
    """
    copier.may_finish.set()
    before = -1
    while copier.is_alive() and copier.committed > before:
        before = copier.committed
        copier.join(CALL_S + 5)
    if copier.is_alive():
        copier = again()
        copier.may_finish.set()
        copier.start()
        copier.join(TIMEOUT_S)
    return copier


def write(cluster: ThreeBrokers, topic: str) -> None:
    producer = Producer({"bootstrap.servers": cluster.bootstrap, "enable.idempotence": True})
    for number in range(RECORDS):
        producer.produce(topic, b"%d" % number, partition=0)
    assert producer.flush(60) == 0


def read(cluster: ThreeBrokers, topic: str, isolation: str) -> Iterator[bytes]:
    """Read partition 0 to its end, as that isolation level sees it."""
    consumer = Consumer(
        {"bootstrap.servers": cluster.bootstrap, "group.id": "readers", "isolation.level": isolation}
        | {"enable.partition.eof": True, "enable.auto.commit": False}
    )
    consumer.assign([ConfluentTopicPartition(topic, 0, 0)])
    deadline = time.monotonic() + TIMEOUT_S
    while time.monotonic() < deadline:
        message = consumer.poll(1.0)
        if message is not None and message.error() is None:
            yield message.value()
        elif message is not None:  # the end of the partition
            break
    consumer.close()


def test_a_topic_is_copied_exactly_once_while_brokers_die(cluster: ThreeBrokers) -> None:
    source, target = cluster.new_topic(), cluster.new_topic()
    write(cluster, source)
    copier = Copier(cluster, source, target)
    copier.start()
    for partition in (TopicPartition("__transaction_state", 0), TopicPartition("__consumer_offsets", 0)):
        cluster.until(f"there is {partition}", lambda now, wanted=partition.topic: wanted in now.topics())
    coordinators = [
        coordinator(cluster, "__transaction_state", "copier"),
        coordinator(cluster, "__consumer_offsets", "copiers"),
    ]
    for partition in (*coordinators, TopicPartition(target, 0)):
        assert copier.committed < RECORDS, "the copy finished before the fault"
        cluster.kill(cluster.leader(partition))
        cluster.heal()
    copier = finish(copier, lambda: Copier(cluster, source, target))
    assert copier.committed == RECORDS, copier.errors
    # A commit returns before its markers are written. Initializing the ID again waits for them.
    Producer({"bootstrap.servers": cluster.bootstrap, "transactional.id": "copier"}).init_transactions(CALL_S)
    copies = Counter(value.split(b"/")[0] for value in read(cluster, target, "read_committed"))
    assert copies == Counter({b"%d" % number: 1 for number in range(RECORDS)})
    assert copier.aborted and sum(1 for _ in read(cluster, target, "read_uncommitted")) > RECORDS


def coordinator(cluster: ThreeBrokers, topic: str, key: str) -> TopicPartition:
    """Return the internal topic's partition for a coordinator key."""
    return TopicPartition(topic, key_hash(key) % 50)


def test_read_committed_consumers_skip_aborted_records(cluster: ThreeBrokers) -> None:
    topic = cluster.new_topic()
    producer = Producer({"bootstrap.servers": cluster.bootstrap, "transactional.id": "writer"})
    producer.init_transactions(CALL_S)
    for number in range(6):
        producer.begin_transaction()
        producer.produce(topic, b"%d" % number, partition=0)
        producer.flush(30)
        (producer.abort_transaction if number % 3 == 2 else producer.commit_transaction)(30)
    committed, everything = [b"0", b"1", b"3", b"4"], [b"%d" % number for number in range(6)]
    assert list(read(cluster, topic, "read_committed")) == committed
    assert list(read(cluster, topic, "read_uncommitted")) == everything
    assert asyncio.run(read_with_aiokafka(cluster, topic, len(committed))) == committed
    assert read_with_kafka_python(cluster, topic, len(committed)) == committed


async def read_with_aiokafka(cluster: ThreeBrokers, topic: str, count: int) -> list[bytes]:
    consumer = aiokafka.AIOKafkaConsumer(
        topic,
        bootstrap_servers=cluster.bootstrap,
        auto_offset_reset="earliest",
        isolation_level="read_committed",
        group_id=None,
    )
    await consumer.start()
    try:
        async with asyncio.timeout(TIMEOUT_S):
            return [(await consumer.getone()).value for _ in range(count)]
    finally:
        await consumer.stop()


def read_with_kafka_python(cluster: ThreeBrokers, topic: str, count: int) -> list[bytes]:
    consumer = kafka.KafkaConsumer(
        topic,
        bootstrap_servers=cluster.bootstrap.split(","),
        auto_offset_reset="earliest",
        isolation_level="read_committed",
        consumer_timeout_ms=20_000,
    )
    try:
        return [record.value for record in islice(consumer, count)]
    finally:
        consumer.close()


def test_abandoned_transaction_times_out_and_unblocks_consumers(cluster: ThreeBrokers) -> None:
    topic = cluster.new_topic()
    producer = Producer(
        {"bootstrap.servers": cluster.bootstrap, "transactional.id": "sleeper", "transaction.timeout.ms": 3_000}
    )
    producer.init_transactions(CALL_S)
    producer.begin_transaction()
    producer.produce(topic, b"never", partition=0)
    producer.flush(30)
    other = Producer({"bootstrap.servers": cluster.bootstrap})
    other.produce(topic, b"after", partition=0)
    assert other.flush(30) == 0
    cluster.until(
        "the transaction was aborted", lambda now: list(read(cluster, topic, "read_committed")) == [b"after"], 60
    )
    with pytest.raises(KafkaException):
        producer.commit_transaction(CALL_S)
