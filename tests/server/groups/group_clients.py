"""Broker processes and librdkafka consumer groups, shared by the tests of both group protocols."""

from __future__ import annotations

import json
import os
import subprocess
import sys
from collections.abc import Callable, Sequence
from contextlib import closing
from itertools import chain
from pathlib import Path
from typing import Any

from confluent_kafka import Consumer, ConsumerGroupTopicPartitions, KafkaError, Producer, TopicPartition
from confluent_kafka.admin import AdminClient
from tests.doubles.waiting import SOON_S, eventually
from tests.parity.broker_connection import BrokerConnection

from fencepost.base.key_hash import key_hash

ROOT = Path(__file__).resolve().parents[3]
COMMAND = [sys.executable, "-c", "from fencepost.cli import main; main()"]
BROKERS = 3
PARTITIONS = 3


class Brokers:
    """Three brokers, controlled through the command line."""

    def __init__(self, home: Path) -> None:
        self._environment = {**os.environ, "FENCEPOST_HOME": str(home), "PYTHONPATH": str(ROOT / "cluster")}
        self.run("up", "-d", "--combined", "--port", "0", "--profile", "fast", "--config", "min.insync.replicas=2",
                 "--config", "default.replication.factor=3", "--config", f"num.partitions={PARTITIONS}")  # fmt: skip
        self.bootstrap: str = json.loads(self.run("ps", "--json"))["bootstrap"]
        # The tests compare exact offsets, so a retry after a leader change must not append a duplicate.
        self._producer = Producer({"bootstrap.servers": self.bootstrap, "enable.idempotence": True, "linger.ms": 0})

    def new_admin(self) -> AdminClient:
        return AdminClient({"bootstrap.servers": self.bootstrap})

    def run(self, *arguments: str) -> str:
        ran = subprocess.run(
            [*COMMAND, *arguments], env=self._environment, capture_output=True, text=True, check=False, timeout=60
        )
        assert ran.returncode == 0, ran.stderr
        return ran.stdout

    def all_know(self, topic: str) -> bool:
        """Whether a topic is in every broker's metadata."""
        request = {"topics": [{"name": topic}], "allow_auto_topic_creation": False}

        def knows(address: str) -> bool:
            with closing(BrokerConnection(address)) as connection:
                return bool(connection.request("Metadata", 4, request).topics[0].partitions)

        return all(map(knows, self.bootstrap.split(",")))

    def write(self, topic: str, values: Sequence[str]) -> None:
        """Produce round-robin across the partitions, and wait for all acknowledgements."""
        failures: list[Any] = []
        for number, value in enumerate(values):
            self._producer.produce(
                topic,
                value.encode(),
                partition=number % PARTITIONS,
                on_delivery=lambda error, _: failures.append(error) if error else None,
            )
        assert self._producer.flush(SOON_S) == 0
        assert failures == []

    def coordinator(self, group: str) -> str:
        """Return the name of the group's coordinator."""
        partitions = self.new_admin().list_topics(timeout=SOON_S).topics["__consumer_offsets"].partitions
        return f"b{partitions[key_hash(group) % len(partitions)].leader}"

    def committed(self, group: str, topic: str) -> list[int]:
        request = ConsumerGroupTopicPartitions(group, [TopicPartition(topic, n) for n in range(PARTITIONS)])
        admin = self.new_admin()  # must stay referenced until the response arrives
        found = admin.list_consumer_group_offsets([request])[group].result(SOON_S)
        return [each.offset for each in found.topic_partitions]


def texts(prefix: str, number: int) -> list[str]:
    return [f"{prefix}-{index}" for index in range(number)]


def is_shared(shares: Sequence[Sequence[int]]) -> bool:
    """Whether every partition has exactly one owner, and every member has a partition."""
    return all(shares) and sorted(chain.from_iterable(shares)) == list(range(PARTITIONS))


class Members:
    """librdkafka consumers in one group, polled in turn. Each record is committed after it is read.

    A consumer commits its current position again if a commit fails, or moves its offset back. After a coordinator's
    failure, librdkafka can resend an older asynchronous commit after a newer one.
    """

    def __init__(self, brokers: Brokers, topic: str, group: str, **options: Any) -> None:
        self.read: list[str] = []
        self._failed_commits: list[str] = []  # with their causes
        self._behind: set[str] = set()
        self._topic = topic
        self._options = {
            "bootstrap.servers": brokers.bootstrap,
            "group.id": group,
            "auto.offset.reset": "earliest",
            "enable.auto.commit": False,
            **options,
        }
        self.consumers: dict[str, Consumer] = {}

    def add(self, name: str, **options: Any) -> None:
        """Add a member, which uses the classic protocol unless the options override that."""
        settings = {**self._options, **options}
        if settings.get("group.protocol") != "consumer":  # with KIP-848, these are broker configs
            settings = {"session.timeout.ms": 2000, "heartbeat.interval.ms": 200, **settings}

        highest_offsets: dict[int, int] = {}

        def committed(error: Any, partitions: Sequence[TopicPartition]) -> None:
            cause = error or next((each.error for each in partitions if each.error), None)
            # _NO_OFFSET means that there was nothing to commit.
            if cause is not None and cause.code() != KafkaError._NO_OFFSET:
                self._failed_commits.append(f"{name}: {cause}")
                self._behind.add(name)
            for each in partitions:
                if 0 <= each.offset < highest_offsets.get(each.partition, 0):
                    self._behind.add(name)
                elif each.offset >= 0:
                    highest_offsets[each.partition] = each.offset

        consumer = Consumer({**settings, "client.id": name, "on_commit": committed})
        consumer.subscribe([self._topic])
        self.consumers[name] = consumer

    def remove(self, name: str) -> None:
        self.consumers.pop(name).close()

    def close(self) -> None:
        for name in tuple(self.consumers):
            self.remove(name)

    def poll(self) -> None:
        for consumer in self.consumers.values():
            message = consumer.poll(0.02)
            if message is not None and message.error() is None:
                self.read.append((message.value() or b"").decode())
                consumer.commit(message, asynchronous=True)
        behind, self._behind = self._behind, set()
        for name in sorted(behind & self.consumers.keys()):
            self.consumers[name].commit(asynchronous=True)

    def until(self, condition: Callable[[], bool]) -> None:
        def polled() -> bool:
            self.poll()
            return condition()

        def state() -> str:
            shares = {name: self.share(name) for name in self.consumers}
            return f"read {len(self.read)}, shares {shares}, failed commits: {self._failed_commits}"

        eventually(polled, state, pause_s=0.01)

    def share(self, name: str) -> list[int]:
        return sorted(partition.partition for partition in self.consumers[name].assignment())

    def is_shared(self) -> bool:
        return is_shared([self.share(name) for name in self.consumers])
