"""Reassignments, elections, configs and offsets survive a broker crash, with confluent-kafka and kafka-python."""

from __future__ import annotations

from collections.abc import Callable, Mapping
from contextlib import closing
from typing import Any, Protocol

import confluent_kafka
import kafka
import pytest
from client_adapters import BEGINNING, Confluent, Given
from confluent_kafka import ElectionType
from confluent_kafka.admin import (
    AdminClient,
    AlterConfigOpType,
    ConfigEntry,
    ConfigResource,
    OffsetSpec,
)
from kafka.admin import KafkaAdminClient, UpdateFeatureType
from three_brokers import ThreeBrokers, leader_high_watermark, replica_states

from fencepost.base.ids import TopicPartition

pytestmark = [pytest.mark.live, pytest.mark.thorough]

BROKER_CONFIGS = {
    "fencepost.safeguards.enable": "true",
}  # a request sees earlier admin changes

MAX_WAIT_S = 20.0
TIMEOUT_MS = 15_000
FEATURE = "eligible.leader.replicas.version"


class Admin(Protocol):
    """The admin operations that both clients support, apart from topic management."""

    def elect_preferred(self, bootstrap: str, partition: TopicPartition) -> None: ...
    def set_configs(self, bootstrap: str, kind: str, name: str, values: Mapping[str, str]) -> None: ...
    def configs(self, bootstrap: str, kind: str, name: str) -> Mapping[str, str]: ...
    def offsets(self, bootstrap: str, partition: TopicPartition) -> list[int]:
        """Return the earliest, latest and max-timestamp offsets."""

    def delete_records(self, bootstrap: str, partition: TopicPartition, before: int) -> int:
        """Delete the records before an offset, and return the low watermark."""


class ConfluentAdmin:
    """confluent-kafka's AdminClient."""

    def elect_preferred(self, bootstrap: str, partition: TopicPartition) -> None:
        wanted = confluent_kafka.TopicPartition(*partition)
        client = AdminClient({"bootstrap.servers": bootstrap})
        results = client.elect_leaders(ElectionType.PREFERRED, [wanted]).result(MAX_WAIT_S)
        assert list(results.values()) == [None]

    def set_configs(self, bootstrap: str, kind: str, name: str, values: Mapping[str, str]) -> None:
        resource = ConfigResource(ConfigResource.Type[kind], name)
        for key, value in values.items():
            resource.add_incremental_config(ConfigEntry(key, value, incremental_operation=AlterConfigOpType.SET))
        client = AdminClient({"bootstrap.servers": bootstrap})
        client.incremental_alter_configs([resource])[resource].result(MAX_WAIT_S)

    def configs(self, bootstrap: str, kind: str, name: str) -> Mapping[str, str]:
        resource = ConfigResource(ConfigResource.Type[kind], name)
        client = AdminClient({"bootstrap.servers": bootstrap})
        found = client.describe_configs([resource])[resource].result(MAX_WAIT_S)
        return {key: entry.value for key, entry in found.items()}

    def offsets(self, bootstrap: str, partition: TopicPartition) -> list[int]:
        client, key = AdminClient({"bootstrap.servers": bootstrap}), confluent_kafka.TopicPartition(*partition)
        specs = (OffsetSpec.earliest(), OffsetSpec.latest(), OffsetSpec.max_timestamp())
        return [client.list_offsets({key: spec})[key].result(MAX_WAIT_S).offset for spec in specs]

    def delete_records(self, bootstrap: str, partition: TopicPartition, before: int) -> int:
        key = confluent_kafka.TopicPartition(*partition, before)
        client = AdminClient({"bootstrap.servers": bootstrap})
        low_watermark: int = client.delete_records([key])[key].result(MAX_WAIT_S).low_watermark
        return low_watermark


class KafkaPythonAdmin:
    """kafka-python's KafkaAdminClient."""

    def elect_preferred(self, bootstrap: str, partition: TopicPartition) -> None:
        python_admin(bootstrap, lambda client: client.elect_leaders(0, {partition.topic: [partition.partition]}))

    def set_configs(self, bootstrap: str, kind: str, name: str, values: Mapping[str, str]) -> None:
        resource = kafka.admin.ConfigResource(kind, name, dict(values))
        found = python_admin(bootstrap, lambda client: client.alter_configs([resource]))
        assert found[kind.lower()][name] == "OK", found

    def configs(self, bootstrap: str, kind: str, name: str) -> Mapping[str, str]:
        resource = kafka.admin.ConfigResource(kind, name)
        found = python_admin(bootstrap, lambda client: client.describe_configs([resource], config_filter="all"))
        return {key: entry["value"] for key, entry in found[kind.lower()][name].items()}

    def offsets(self, bootstrap: str, partition: TopicPartition) -> list[int]:
        key = kafka.TopicPartition(*partition)
        found = [
            python_admin(bootstrap, lambda client, time=time: client.list_partition_offsets({key: time}))
            for time in (-2, -1, -3)
        ]
        return [response[key].offset for response in found]

    def delete_records(self, bootstrap: str, partition: TopicPartition, before: int) -> int:
        key = kafka.TopicPartition(*partition)
        found = python_admin(bootstrap, lambda client: client.delete_records({key: before}))
        low_watermark: int = found[key]["low_watermark"]
        return low_watermark


def python_admin(bootstrap: str, call: Callable[[Any], Any]) -> Any:
    with closing(KafkaAdminClient(bootstrap_servers=bootstrap, request_timeout_ms=TIMEOUT_MS)) as client:
        return call(client)


ADMINS = [
    pytest.param(ConfluentAdmin(), id="confluent-kafka"),
    pytest.param(KafkaPythonAdmin(), id="kafka-python"),
]


def in_sync(cluster: ThreeBrokers, partition: TopicPartition, *names: str) -> None:
    cluster.until(f"{partition} is in sync on {names}", lambda now: sorted(now.isr(partition)) == sorted(names))


def on_every_broker(cluster: ThreeBrokers, partition: TopicPartition, replicas: list[int]) -> None:
    """Wait until every broker's metadata has these replicas, and no others."""

    def is_known(reply: Any) -> bool:
        states = [s for s in reply.known if (s.topic, s.partition) == (partition.topic, partition.partition)]
        return bool(states) and list(states[0].replicas) == replicas

    cluster.until(
        f"all know that {partition} is on {replicas}",
        lambda now: len(now.replies) == 3 and all(is_known(reply) for reply in now.replies.values()),
    )


def kill_and_fence(cluster: ThreeBrokers, name: str) -> None:
    """Kill a broker and wait until both others know that it is fenced, so that neither sends a client to it."""
    witness = TopicPartition(cluster.new_topic(), 0)
    cluster.kill(name)

    def is_fenced_everywhere(now):
        offsets = [reply.metadata_offset for reply in now.replies.values()]
        return len(now.isr(witness)) == 2 and len(offsets) == 2 and offsets[0] == offsets[1]

    cluster.until(f"{name} is fenced", is_fenced_everywhere)


def test_reassignment_to_a_dead_broker_can_be_cancelled_or_completes_on_restart(cluster: ThreeBrokers) -> None:
    partition = TopicPartition(cluster.new_topic(), 0)
    key = kafka.TopicPartition(*partition)
    others = cluster.bootstrap_without("b3")
    records = [Given(b"%d" % number) for number in range(50)]
    Confluent().produce(cluster.bootstrap, partition, records)

    def move(to: list[int] | None) -> Any:
        return python_admin(others, lambda client: client.alter_partition_reassignments({key: to}))[key]

    def moving() -> Any:
        cluster.until_metadata_applied()
        return python_admin(others, lambda client: client.list_partition_reassignments()).get(key)

    assert move([1, 2]) is None
    on_every_broker(cluster, partition, [1, 2])
    kill_and_fence(cluster, "b3")
    assert move([3, 1]) is None
    assert moving() == {"replicas": [3, 1, 2], "adding_replicas": [3], "removing_replicas": [2]}
    assert move(None) is None
    assert moving() is None
    assert move(None) is kafka.errors.NoReassignmentInProgressError
    assert move([3, 1]) is None
    cluster.heal()
    in_sync(cluster, partition, "b1", "b3")
    on_every_broker(cluster, partition, [3, 1])
    assert moving() is None
    assert [record.given for record in Confluent().read(cluster.bootstrap, partition, BEGINNING, 50)] == records
    assert not (cluster.target.directory("b2") / str(partition)).exists()
    assert move([1, 2, 3]) is None
    in_sync(cluster, partition, "b1", "b2", "b3")
    assert len(cluster.stored_batches(partition)) > 0


@pytest.mark.extended_except("confluent-kafka")
@pytest.mark.parametrize("admin", ADMINS)
def test_preferred_election_restores_a_restarted_leader(cluster: ThreeBrokers, admin: Admin) -> None:
    partition = TopicPartition(cluster.new_topic(), 0)
    first = cluster.leader(partition)
    cluster.kill(first)
    other = cluster.new_leader(partition, first)
    Confluent().produce(cluster.bootstrap_of(other), partition, [Given(b"without it")])
    cluster.heal()
    admin.elect_preferred(cluster.bootstrap, partition)
    cluster.until("the first leader leads again", lambda now: now.leader(partition) == first)
    assert [record.value for record in Confluent().read(cluster.bootstrap, partition, BEGINNING, 1)] == [b"without it"]


@pytest.mark.extended_except("confluent-kafka")
@pytest.mark.parametrize("admin", ADMINS)
def test_config_changes_during_an_outage_apply_after_restart(cluster: ThreeBrokers, admin: Admin) -> None:
    topic = cluster.new_topic()
    kill_and_fence(cluster, "b2")
    others = cluster.bootstrap_without("b2")
    admin.set_configs(others, "TOPIC", topic, {"retention.ms": "123456"})
    admin.set_configs(others, "BROKER", "1", {"log.retention.ms": "7777777"})
    cluster.heal()
    assert admin.configs(cluster.bootstrap_of("b2"), "TOPIC", topic)["retention.ms"] == "123456"
    assert admin.configs(cluster.bootstrap_of("b1"), "BROKER", "1")["log.retention.ms"] == "7777777"
    assert admin.configs(cluster.bootstrap_of("b2"), "BROKER", "2")["log.retention.ms"] is None
    # Turn retention off again, because a later test's records have old timestamps.
    admin.set_configs(cluster.bootstrap_of("b1"), "BROKER", "1", {"log.retention.ms": "-1"})


@pytest.mark.extended_except("confluent-kafka")
@pytest.mark.parametrize("admin", ADMINS)
def test_offsets_are_the_same_before_and_after_a_leader_is_killed(cluster: ThreeBrokers, admin: Admin) -> None:
    partition = TopicPartition(cluster.new_topic(), 0)
    times = [1_700_000_000_000 + offset for offset in (0, 5, 9, 3)]
    records = [Given(b"%d" % number, timestamp_ms=time) for number, time in enumerate(times)]
    Confluent().produce(cluster.bootstrap, partition, records)
    assert admin.offsets(cluster.bootstrap, partition) == [0, 4, 2]
    old = cluster.leader(partition)
    cluster.kill(old)
    cluster.new_leader(partition, old)
    cluster.until("everything is committed again", lambda now: leader_high_watermark(now, partition) == 4)
    assert admin.offsets(cluster.bootstrap_without(old), partition) == [0, 4, 2]


@pytest.mark.extended_except("confluent-kafka")
@pytest.mark.parametrize("admin", ADMINS)
def test_delete_records_applies_to_a_replica_that_was_down(cluster: ThreeBrokers, admin: Admin) -> None:
    partition = TopicPartition(cluster.new_topic(), 0)
    records = [Given(b"%d" % number) for number in range(10)]
    for record in records:
        Confluent().produce(cluster.bootstrap, partition, [record])
    first = cluster.leader(partition)
    kill_and_fence(cluster, first)
    others = cluster.bootstrap_without(first)
    cluster.until("everything is committed again", lambda now: leader_high_watermark(now, partition) == 10)
    assert admin.delete_records(others, partition, 6) == 6
    cluster.heal()
    # As in Kafka, a replica can rejoin the ISR before a fetch response has told it the log start offset.
    cluster.until(
        "all replicas start at offset 6",
        lambda now: [state.log_start_offset for state in replica_states(now, partition).values()] == [6] * 3,
    )
    admin.elect_preferred(cluster.bootstrap, partition)
    cluster.until("the first leader leads again", lambda now: now.leader(partition) == first)
    cluster.until_metadata_applied()
    cluster.until("everything is committed again", lambda now: leader_high_watermark(now, partition) == 10)
    assert admin.offsets(cluster.bootstrap, partition)[:2] == [6, 10]
    read = Confluent().read(cluster.bootstrap, partition, BEGINNING, 4)
    assert [record.given for record in read] == records[6:]


def test_quorum_features_topics_and_resources_are_described_after_a_broker_crash(cluster: ThreeBrokers) -> None:
    topic = cluster.new_topic(partitions=3)
    others = cluster.bootstrap_without("b1")

    def call(name: str, *words: Any, **more: Any) -> Any:
        cluster.until_metadata_applied()
        return python_admin(others, lambda client: getattr(client, name)(*words, **more))

    before = call("describe_metadata_quorum")
    assert {voter["replica_id"] for voter in quorum_of(before)["current_voters"]} == {1, 2, 3}
    kill_and_fence(cluster, "b1")
    first = call("describe_topic_partitions", [topic], response_partition_limit=2)
    assert [part["partition_index"] for part in first["topics"][0]["partitions"]] == [0, 1]
    second = call("describe_topic_partitions", [topic], response_partition_limit=2, cursor=first["next_cursor"])
    assert [part["partition_index"] for part in second["topics"][0]["partitions"]] == [2]
    assert call("update_features", {FEATURE: (UpdateFeatureType.SAFE_DOWNGRADE, 0)})[FEATURE] == "OK"
    assert "finalized" not in call("describe_features").get(FEATURE, {})
    assert call("update_features", {FEATURE: 1})[FEATURE] == "OK"
    assert call("describe_features")[FEATURE]["finalized"] == (1, 1)
    assert topic in call("list_config_resources", ["TOPIC"])["topic"]
    after = quorum_of(call("describe_metadata_quorum"))
    assert after["leader_id"] in (2, 3) and after["leader_epoch"] >= quorum_of(before)["leader_epoch"]
    cluster.heal()


def quorum_of(response: Any) -> Any:
    return response["topics"][0]["partitions"][0]
