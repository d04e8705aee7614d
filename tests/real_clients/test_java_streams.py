"""A Kafka Streams application, which combines groups, transactions, and compacted and internal topics."""

from __future__ import annotations

import random
import subprocess
from collections import Counter
from itertools import pairwise
from pathlib import Path

import pytest
from confluent_kafka import Consumer, Producer
from confluent_kafka import TopicPartition as ConfluentTopicPartition
from java_tools import java_command
from three_brokers import ThreeBrokers

from fencepost.base.ids import TopicPartition

pytestmark = [pytest.mark.live, pytest.mark.java, pytest.mark.thorough]

PROFILE = "fast"

LINES = 300
PARTITIONS = 2


def write(cluster: ThreeBrokers, topic: str, lines: list[str]) -> None:
    producer = Producer({"bootstrap.servers": cluster.bootstrap, "enable.idempotence": True})
    for number, line in enumerate(lines):
        producer.produce(topic, line, str(number))
    assert producer.flush(60) == 0


def counts(cluster: ThreeBrokers, topic: str, until: Counter[str]) -> list[dict[str, int]]:
    """Return the successive counts that a read_committed consumer sees, until they equal `until`."""
    consumer = Consumer({"bootstrap.servers": cluster.bootstrap, "group.id": "x", "isolation.level": "read_committed"})
    consumer.assign([ConfluentTopicPartition(topic, partition, 0) for partition in range(PARTITIONS)])
    seen: list[dict[str, int]] = [{}]
    while seen[-1] != until:
        message = consumer.poll(60)
        assert message is not None and message.error() is None, f"{seen[-1]} is not {until}"
        seen.append({**seen[-1], message.key().decode(): int(message.value())})
    consumer.close()
    return seen


def test_words_are_counted_exactly_once_while_brokers_and_an_instance_die(
    cluster: ThreeBrokers, tmp_path: Path
) -> None:
    java = java_command("kafka-streams", ("kafka-streams",), "4.2.0")
    lines_topic, counts_topic = cluster.new_topic(PARTITIONS), cluster.new_topic(PARTITIONS)
    application = cluster.new_name()

    def start(number: int) -> subprocess.Popen[bytes]:
        program = str(Path(__file__).with_name("CountWords.java"))
        command = [
            *java,
            program,
            cluster.bootstrap,
            application,
            str(tmp_path / str(number)),
            lines_topic,
            counts_topic,
        ]
        return subprocess.Popen(command, stdin=subprocess.PIPE)

    rng, right = random.Random(1), Counter[str]()
    instances = [start(1)]
    try:
        for turn in range(3):
            lines = [" ".join(rng.choices(("ann", "bob", "cat", "dog", "eel"), k=3)) for _ in range(LINES)]
            right.update(word for line in lines for word in line.split())
            write(cluster, lines_topic, lines)
            seen = counts(cluster, counts_topic, right)
            assert all(
                before.get(word, 0) <= count for before, after in pairwise(seen) for word, count in after.items()
            ), "no count is emitted twice"
            if turn == 0:
                cluster.kill(cluster.leader(TopicPartition(lines_topic, 0)))
            elif turn == 1:
                cluster.heal()
                instances.append(start(2))
                instances[0].kill()
        instances[1].communicate()
        assert instances[1].returncode == 0
    finally:
        for instance in instances:
            instance.kill()
            instance.wait()
