"""Kafka's share consumer and its tool for share groups, in Java, while the broker that they read from is killed."""

from __future__ import annotations

from collections.abc import Iterator
from concurrent.futures import Future, ThreadPoolExecutor

import pytest
from confluent_kafka import Producer
from java_tools import TIMEOUT_S, JavaTools, SharedJvm
from tests.doubles.waiting import SOON_S, eventually
from three_brokers import ThreeBrokers

from fencepost.base.ids import TopicPartition

pytestmark = [pytest.mark.live, pytest.mark.java, pytest.mark.thorough]

PROFILE = "fast"


class SharingTools:
    """The tools of Kafka 4.2, the first release in which share groups are not a preview."""

    def __init__(self, cluster: ThreeBrokers, jvm: SharedJvm) -> None:
        self.cluster = cluster
        self.topic = cluster.new_topic()
        self.group = cluster.new_name()
        self._jvm = jvm
        self._pool = ThreadPoolExecutor(1)
        reset = ("--alter", "--add-config", "share.auto.offset.reset=earliest")
        self("configs", *reset, "--entity-type", "groups", "--entity-name", self.group)

    def __call__(self, tool: str, *words: str, exit_code: int = 0) -> str:
        self.cluster.until_committed()  # the tool may read the previous change from any broker
        return self._jvm.run(tool, "--bootstrap-server", self.cluster.bootstrap, *words, exit_code=exit_code)

    def groups(self, *words: str, exit_code: int = 0) -> list[list[str]]:
        """Return the words of each line that kafka-share-groups prints, except for its remark on an empty group."""
        printed = self("share-groups", *words, exit_code=exit_code).splitlines()
        return [line.split() for line in printed if line and "has no active members" not in line]

    def write(self, first: int, after: int) -> None:
        producer = Producer({"bootstrap.servers": self.cluster.bootstrap, "enable.idempotence": True})
        for number in range(first, after):
            producer.produce(self.topic, str(number), partition=0)
        assert producer.flush(SOON_S) == 0

    def read(self, *words: str) -> list[str]:
        """Return the records that kafka-console-share-consumer prints."""
        return _records_in(self(*self._consumer(), *words))

    def reading(self, *words: str) -> Future[list[str]]:
        """Read in the background, in a JVM of its own."""
        tools = JavaTools("4.2.0")
        command = (*self._consumer(), "--bootstrap-server", self.cluster.bootstrap, *words)
        return self._pool.submit(lambda: _records_in(tools.run(*command)))

    def close(self) -> None:
        self._pool.shutdown()

    def _consumer(self) -> tuple[str, ...]:
        return "console-share-consumer", "--topic", self.topic, "--group", self.group


def _records_in(printed: str) -> list[str]:
    return [line for line in printed.splitlines() if "Processed a total" not in line and "TimeoutException" not in line]


@pytest.fixture
def kafka(cluster: ThreeBrokers, shared_jvm: SharedJvm) -> Iterator[SharingTools]:
    tools = SharingTools(cluster, shared_jvm)
    yield tools
    tools.close()


def test_share_consumer_survives_leader_crash_without_duplicates(kafka: SharingTools) -> None:
    partition, group = TopicPartition(kafka.topic, 0), ("--group", kafka.group)
    kafka.write(0, 100)
    reading = kafka.reading("--max-messages", "200", "--timeout-ms", "60000")
    kept = [kafka.group, kafka.topic, "0", "100", "0"]
    eventually(lambda: kept in kafka.groups("--describe", *group), timeout_s=TIMEOUT_S, pause_s=0.5)
    (header, (name, _, host, client, count, shown)) = kafka.groups("--describe", *group, "--members")
    assert header == ["GROUP", "CONSUMER-ID", "HOST", "CLIENT-ID", "#PARTITIONS", "ASSIGNMENT"]
    assert (name, host, count, shown) == (kafka.group, "/127.0.0.1", "1", f"{kafka.topic}:0") and client
    old = kafka.cluster.leader(partition)
    kafka.cluster.kill(old)
    kafka.cluster.new_leader(partition, old)
    kafka.write(100, 200)
    assert sorted(map(int, reading.result())) == list(range(200))
    kafka.cluster.heal()
    assert kafka.read("--timeout-ms", "3000") == []


def test_share_groups_tool_lists_describes_resets_and_deletes(kafka: SharingTools) -> None:
    group, topic = ("--group", kafka.group), ("--topic", kafka.topic)
    kafka.write(0, 10)
    assert kafka.read("--max-messages", "10") == [str(number) for number in range(10)]
    assert [kafka.group] in kafka.groups("--list")
    assert [kafka.group, "Empty"] in kafka.groups("--list", "--state", "empty")
    row = kafka.groups("--describe", *group, "--state", "--verbose")[-1]
    assert row[0] == kafka.group and row[-4] == "Empty" and row[-1] == "0"
    moved = ["GROUP", "TOPIC", "PARTITION", "NEW-OFFSET"], [kafka.group, kafka.topic, "0", "0"]
    move = ("--reset-offsets", *group, *topic, "--to-earliest")
    assert kafka.groups(*move, "--dry-run") == [*moved]
    assert kafka.groups("--describe", *group)[-1][3] == "10"
    assert kafka.groups(*move, "--execute") == [*moved]
    assert kafka.groups("--describe", *group)[-1][3] == "0"
    assert kafka.read("--max-messages", "10") == [str(number) for number in range(10)], (
        "the reset should rewind the group"
    )
    assert kafka.groups("--delete-offsets", *group, *topic)[-1] == [kafka.topic, "Successful"]
    assert [kafka.topic] not in [row[1:2] for row in kafka.groups("--describe", *group)]
    assert "was successful" in kafka("share-groups", "--delete", *group)
    assert [kafka.group] not in kafka.groups("--list")
    assert "not found" in kafka("share-groups", "--describe", *group)


def test_released_records_are_redelivered_and_rejected_ones_are_not(kafka: SharingTools) -> None:
    kafka.write(0, 5)
    counted = ("--formatter-property", "print.delivery=true")
    assert kafka.read("--release", "--max-messages", "5", *counted) == [f"Delivery:1\t{n}" for n in range(5)]
    assert kafka.read("--reject", "--max-messages", "5", *counted) == [f"Delivery:2\t{n}" for n in range(5)]
    assert kafka.read("--timeout-ms", "3000") == []
