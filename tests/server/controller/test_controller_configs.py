"""Dynamic config changes and their effect on partitions, ElectLeaders, and AllocateProducerIds."""

from __future__ import annotations

import pytest
from cluster_images import SmallCluster

from fencepost.base.config.configs import Configs
from fencepost.base.errors import ErrorCode, KafkaError
from fencepost.base.ids import NO_NODE, NodeId
from fencepost.rpc import controller_pb2 as rpc
from fencepost.server.controller import (
    allocate_producer_ids,
    alter_configs,
    alter_partitions,
    balance_leaders,
    elect_leaders,
    fence_broker,
)
from fencepost.server.controller.config_changes import APPEND, DELETE, SET, SUBTRACT
from fencepost.server.controller.decision import topic_settings
from fencepost.server.metadata import (
    BROKER_RESOURCE,
    CLIENT_METRICS_RESOURCE,
    GROUP_RESOURCE,
    TOPIC_RESOURCE,
    config_record,
)

ORDERS_TOPIC = (TOPIC_RESOURCE, "orders")
ALL_BROKERS = (BROKER_RESOURCE, "")


def two_brokers() -> SmallCluster:
    cluster = SmallCluster()
    cluster.add_brokers(1, 2)
    cluster.create("orders", (1, 2))
    return cluster


def alter_result(
    cluster: SmallCluster, resource: tuple[int, str], name: str, operation: int, value: str | None = None
) -> rpc.AlterConfigsResult:
    change = rpc.AlterConfig(name=name, operation=operation, value=value)
    wanted = rpc.AlterConfigsResource(resource_type=resource[0], resource_name=resource[1], configs=[change])
    decision = alter_configs(cluster.image, cluster.configs, rpc.IncrementalAlterConfigsRequest(resources=[wanted]))
    cluster.apply(decision.records)
    return decision.reply.resources[0]


def alter(
    cluster: SmallCluster, resource: tuple[int, str], name: str, operation: int, value: str | None = None
) -> ErrorCode:
    return ErrorCode(alter_result(cluster, resource, name, operation, value).error_code)


@pytest.mark.parametrize(
    ("broker", "name", "error", "reason"),
    [
        ("", "num.partitions", "INVALID_REQUEST", "num.partitions cannot be updated dynamically"),
        ("1", "min.insync.replicas", "INVALID_CONFIG", "Broker-level min.insync.replicas cannot be altered while ELR"),
        ("", "num.io.threads", "INVALID_REQUEST", "num.io.threads cannot change from 8 to"),
        ("1", "ssl.keystore.type", "INVALID_REQUEST", "ssl.keystore.type cannot be updated dynamically"),
        (
            "",
            "sasl.login.refresh.buffer.seconds",
            "INVALID_REQUEST",
            "sasl.login.refresh.buffer.seconds is a per-broker config",
        ),
        (
            "1",
            "listener.name.ssl.ssl.client.auth",
            "INVALID_REQUEST",
            "listener.name.ssl.ssl.client.auth cannot be upd",
        ),
        ("1", "listeners", "INVALID_REQUEST", "listeners cannot be set for the whole cluster: it is set for each node"),
    ],
)
def test_rejected_broker_config_has_error_message_with_reason(broker: str, name: str, error: str, reason: str) -> None:
    result = alter_result(two_brokers(), (BROKER_RESOURCE, broker), name, SET, "2")
    assert result.error_code == ErrorCode[error]
    assert result.error_message.startswith(reason)


def test_each_cleaner_thread_needs_enough_dedupe_buffer() -> None:
    cluster = two_brokers()
    brokers = (BROKER_RESOURCE, "")
    assert alter(cluster, brokers, "log.cleaner.dedupe.buffer.size", SET, str(2 << 20)) is ErrorCode.NONE
    assert alter(cluster, brokers, "log.cleaner.threads", SET, "2") is ErrorCode.INVALID_REQUEST
    assert alter(cluster, brokers, "log.cleaner.dedupe.buffer.size", SET, str(3 << 20)) is ErrorCode.NONE
    assert alter(cluster, brokers, "log.cleaner.threads", SET, "2") is ErrorCode.NONE


def test_thread_count_can_at_most_double_or_halve() -> None:
    cluster = two_brokers()
    all_brokers, one = (BROKER_RESOURCE, ""), (BROKER_RESOURCE, "1")
    for threads in ("16", "32"):
        assert alter(cluster, all_brokers, "num.io.threads", SET, threads) is ErrorCode.NONE
    assert alter(cluster, all_brokers, "num.io.threads", SET, "8") is ErrorCode.INVALID_REQUEST
    assert alter(cluster, one, "num.io.threads", SET, "64") is ErrorCode.NONE
    assert alter(cluster, one, "num.io.threads", SET, "128") is ErrorCode.NONE
    assert alter(cluster, one, "num.io.threads", DELETE) is ErrorCode.INVALID_REQUEST, (
        "deleting the override would more than halve the count"
    )


def test_unknown_broker_config_is_stored_for_plugins() -> None:
    cluster = two_brokers()
    assert alter(cluster, (BROKER_RESOURCE, "1"), "shop.plugin.url", SET, "x") is ErrorCode.NONE
    assert cluster.image.broker_configs(1) == {"shop.plugin.url": "x"}


def test_topic_config_supports_set_append_subtract_and_delete() -> None:
    cluster = two_brokers()
    steps = (
        ("retention.ms", SET, "5", {"retention.ms": "5"}),
        ("cleanup.policy", APPEND, "compact", {"retention.ms": "5", "cleanup.policy": "delete,compact"}),
        ("cleanup.policy", APPEND, "compact", {"retention.ms": "5", "cleanup.policy": "delete,compact"}),
        ("cleanup.policy", SUBTRACT, "delete", {"retention.ms": "5", "cleanup.policy": "compact"}),
        ("retention.ms", DELETE, None, {"cleanup.policy": "compact"}),
        ("leader.replication.throttled.replicas", DELETE, None, {"cleanup.policy": "compact"}),
        ("cleanup.policy", DELETE, None, {}),
    )
    for name, operation, value, expected in steps:
        assert alter(cluster, ORDERS_TOPIC, name, operation, value) is ErrorCode.NONE
        assert cluster.image.topic_configs("orders") == expected


def test_group_config_must_be_within_broker_bounds() -> None:
    cluster = two_brokers()
    group, name = (GROUP_RESOURCE, "readers"), "consumer.session.timeout.ms"
    assert alter(cluster, group, name, SET, "50000") is ErrorCode.NONE
    for value in ("44999", "60001", "soon"):
        assert alter(cluster, group, name, SET, value) is ErrorCode.INVALID_CONFIG
    assert cluster.image.group_configs("readers") == {name: "50000"}, "the group need not exist"
    assert alter(cluster, group, name, DELETE, None) is ErrorCode.NONE
    assert alter(cluster, (GROUP_RESOURCE, ""), name, SET, "50000") is ErrorCode.INVALID_REQUEST


def test_conflicting_configs_are_rejected() -> None:
    cluster = two_brokers()
    assert alter(cluster, ORDERS_TOPIC, "max.compaction.lag.ms", SET, "5") is ErrorCode.NONE
    assert alter(cluster, ORDERS_TOPIC, "min.compaction.lag.ms", SET, "6") is ErrorCode.INVALID_CONFIG
    assert alter(cluster, ORDERS_TOPIC, "min.compaction.lag.ms", SET, "5") is ErrorCode.NONE
    cluster.configs = Configs.of({"group.consumer.min.session.timeout.ms": "1"})
    readers = (GROUP_RESOURCE, "readers")
    assert alter(cluster, readers, "consumer.session.timeout.ms", SET, "5000") is ErrorCode.INVALID_CONFIG
    assert alter(cluster, readers, "consumer.session.timeout.ms", SET, "5001") is ErrorCode.NONE


def test_topic_config_falls_back_to_cluster_default_then_static_config() -> None:
    cluster = two_brokers()

    def retention() -> int:
        return topic_settings(cluster.image, cluster.configs, "orders").integer("log.retention.ms")

    assert retention() == 604_800_000
    alter(cluster, ALL_BROKERS, "log.retention.ms", SET, "7")
    assert retention() == 7
    alter(cluster, ORDERS_TOPIC, "retention.ms", SET, "9")
    assert retention() == 9


@pytest.mark.parametrize(
    ("resource", "name", "operation", "value", "error"),
    [
        ((TOPIC_RESOURCE, "nowhere"), "retention.ms", SET, "1", ErrorCode.UNKNOWN_TOPIC_OR_PARTITION),
        (ORDERS_TOPIC, "retention", SET, "1", ErrorCode.INVALID_CONFIG),
        (ORDERS_TOPIC, "retention.ms", SET, "x", ErrorCode.INVALID_CONFIG),
        (ORDERS_TOPIC, "retention.ms", SET, "1_000", ErrorCode.INVALID_CONFIG),
        (ORDERS_TOPIC, "retention.ms", SET, None, ErrorCode.INVALID_REQUEST),
        (ORDERS_TOPIC, "retention.ms", APPEND, "1", ErrorCode.INVALID_CONFIG),
        (ORDERS_TOPIC, "retention.ms", 9, "1", ErrorCode.INVALID_REQUEST),
        (ORDERS_TOPIC, "segment.bytes", SET, "1048575", ErrorCode.INVALID_CONFIG),
        (ORDERS_TOPIC, "compression.gzip.level", SET, "0", ErrorCode.INVALID_CONFIG),
        (ORDERS_TOPIC, "cleanup.policy", SET, "delete,,compact", ErrorCode.INVALID_CONFIG),
        (ORDERS_TOPIC, "leader.replication.throttled.replicas", SET, "0", ErrorCode.INVALID_CONFIG),
        (ORDERS_TOPIC, "remote.storage.enable", SET, "true", ErrorCode.INVALID_CONFIG),
        ((TOPIC_RESOURCE, ""), "retention.ms", SET, "1", ErrorCode.INVALID_REQUEST),
        ((TOPIC_RESOURCE, "no way"), "retention.ms", SET, "1", ErrorCode.INVALID_TOPIC_EXCEPTION),
        (ALL_BROKERS, "broker.heartbeat.interval.ms", SET, "5", ErrorCode.INVALID_REQUEST),
        (ALL_BROKERS, "log.segment.bytes", SET, "1024", ErrorCode.INVALID_REQUEST),
        ((BROKER_RESOURCE, "1"), "min.insync.replicas", SET, "2", ErrorCode.INVALID_CONFIG),
        ((CLIENT_METRICS_RESOURCE, "java"), "interval.ms", SET, "99", ErrorCode.INVALID_REQUEST),
        ((CLIENT_METRICS_RESOURCE, "java"), "interval", SET, "100", ErrorCode.INVALID_REQUEST),
        ((CLIENT_METRICS_RESOURCE, "java"), "interval.ms", SET, "2147483648", ErrorCode.INVALID_CONFIG),
        ((CLIENT_METRICS_RESOURCE, "java"), "metrics", APPEND, "org.apache", ErrorCode.INVALID_CONFIG),
        ((CLIENT_METRICS_RESOURCE, "java"), "match", SET, "colour=red", ErrorCode.INVALID_CONFIG),
        ((BROKER_RESOURCE, "8"), "log.retention.ms", SET, "2", ErrorCode.BROKER_ID_NOT_REGISTERED),
        ((BROKER_RESOURCE, "01"), "log.retention.ms", SET, "2", ErrorCode.BROKER_ID_NOT_REGISTERED),
        ((3, ""), "anything", SET, "2", ErrorCode.INVALID_REQUEST),
    ],
)
def test_invalid_config_change_is_rejected(
    resource: tuple[int, str], name: str, operation: int, value: str | None, error: ErrorCode
) -> None:
    cluster = two_brokers()
    assert alter(cluster, resource, name, operation, value) is error
    assert not cluster.image.configs


@pytest.mark.parametrize(
    ("resource", "name", "value"),
    [
        (ORDERS_TOPIC, "compression.type", "lz4"),
        (ORDERS_TOPIC, "compression.zstd.level", "-5"),
        (ORDERS_TOPIC, "preallocate", "true"),
        (ORDERS_TOPIC, "segment.jitter.ms", "1000"),
        (ORDERS_TOPIC, "file.delete.delay.ms", "0"),
        (ORDERS_TOPIC, "message.timestamp.before.max.ms", "5"),
        (ORDERS_TOPIC, "leader.replication.throttled.replicas", "0:1,0:2"),
        (ORDERS_TOPIC, "follower.replication.throttled.replicas", "*"),
        (ORDERS_TOPIC, "cleanup.policy", ""),
        (ORDERS_TOPIC, "internal.segment.bytes", "50"),
        (ORDERS_TOPIC, "remote.storage.enable", "false"),
        (ORDERS_TOPIC, "local.retention.ms", "-2"),
        (ALL_BROKERS, "log.cleaner.threads", "2"),
        (ALL_BROKERS, "super.users", "User:ann"),
        ((BROKER_RESOURCE, "1"), "leader.replication.throttled.rate", "80000000"),
        ((BROKER_RESOURCE, "1"), "unclean.leader.election.enable", "true"),
        ((GROUP_RESOURCE, "workers"), "share.auto.offset.reset", "by_duration:PT1H"),
        ((CLIENT_METRICS_RESOURCE, "java"), "match", "client_software_name=apache-kafka-java,client_id=b.*"),
    ],
)
def test_config_that_kafka_accepts_is_accepted(resource: tuple[int, str], name: str, value: str) -> None:
    cluster = two_brokers()
    assert alter(cluster, resource, name, SET, value) is ErrorCode.NONE
    assert cluster.image.configs[resource] == {name: value}


@pytest.mark.parametrize(("node", "leader"), [("101", 2), ("102", NO_NODE), ("2", NO_NODE)])
def test_active_controllers_own_config_allows_an_unclean_election(node: str, leader: int) -> None:
    """`ConfigurationControlManager.getTopicConfig` reads the dynamic configs of no other node."""
    cluster = SmallCluster()
    own = {
        "node.id": "101",
        "controller.quorum.voters": "101@c1:1,102@c2:1",
        "eligible.leader.replicas.enable": "false",
    }
    cluster.configs = Configs(own)
    cluster.add_brokers(1, 2)
    cluster.create("orders", (1, 2))
    assert alter(cluster, (BROKER_RESOURCE, node), "unclean.leader.election.enable", SET, "true") is ErrorCode.NONE
    cluster.apply(fence_broker(cluster.image, cluster.configs, NodeId(2)))
    cluster.heartbeat(2)
    cluster.apply(fence_broker(cluster.image, cluster.configs, NodeId(1)))
    assert cluster.partition().leader == leader


def test_invalid_value_from_older_release_does_not_block_other_changes() -> None:
    cluster = two_brokers()
    cluster.apply((config_record(TOPIC_RESOURCE, "orders", "segment.bytes", "1024"),))
    assert alter(cluster, ORDERS_TOPIC, "retention.ms", SET, "5") is ErrorCode.NONE
    assert topic_settings(cluster.image, cluster.configs, "orders").integer("log.segment.bytes") == 1024


def test_min_isr_change_clears_elr_and_cluster_default_cannot_be_deleted() -> None:
    for resource in (ORDERS_TOPIC, ALL_BROKERS):
        for minimum in ("1", "3"):
            cluster = two_brokers()
            alter(cluster, resource, "min.insync.replicas", SET, "2")
            cluster.apply(fence_broker(cluster.image, cluster.configs, NodeId(2)))
            assert cluster.partition().eligible_leader_replicas == (2,)
            alter(cluster, resource, "min.insync.replicas", SET, minimum)
            assert cluster.partition().eligible_leader_replicas == ()
    assert alter(cluster, ALL_BROKERS, "min.insync.replicas", DELETE) is ErrorCode.INVALID_CONFIG
    cluster.configs = Configs.of({"eligible.leader.replicas.enable": "false"})
    assert alter(cluster, ALL_BROKERS, "min.insync.replicas", DELETE) is ErrorCode.NONE


@pytest.mark.parametrize(("resource", "elr"), [(ORDERS_TOPIC, (2,)), (ALL_BROKERS, ())])
def test_setting_the_same_min_isr_clears_elr_only_for_brokers(resource, elr) -> None:
    """`ConfigurationControlManager.incrementalAlterConfigResource` records every broker config of a request."""
    cluster = two_brokers()
    alter(cluster, resource, "min.insync.replicas", SET, "2")
    cluster.apply(fence_broker(cluster.image, cluster.configs, NodeId(2)))
    alter(cluster, resource, "min.insync.replicas", SET, "2")
    assert cluster.partition().eligible_leader_replicas == elr


def elect(cluster: SmallCluster, election_type: int, **more: object) -> rpc.ElectLeadersReply:
    request = rpc.ElectLeadersRequest(election_type=election_type, **more)  # type: ignore[arg-type]
    decision = elect_leaders(cluster.image, cluster.configs, request)
    cluster.apply(decision.records)
    return decision.reply


ORDERS = [rpc.TopicPartitionName(topic="orders", partition=0)]


def test_preferred_election_succeeds_once_preferred_replica_is_in_isr() -> None:
    cluster = two_brokers()
    assert elect(cluster, 0, partitions=ORDERS).partitions[0].error_code == ErrorCode.ELECTION_NOT_NEEDED
    assert not elect(cluster, 0, all_partitions=True).partitions
    cluster.apply(fence_broker(cluster.image, cluster.configs, NodeId(1)))
    assert elect(cluster, 0, partitions=ORDERS).partitions[0].error_code == ErrorCode.PREFERRED_LEADER_NOT_AVAILABLE
    cluster.heartbeat(1)
    assert not balance_leaders(cluster.image, cluster.configs), "broker 1 is running but not in the ISR yet"
    state = cluster.partition()
    change = rpc.AlterPartitionData(
        topic_id=state.topic_id.bytes,
        leader_epoch=state.leader_epoch,
        partition_epoch=state.partition_epoch,
        new_isr=[rpc.BrokerState(broker_id=node, broker_epoch=-1) for node in (2, 1)],
    )
    request = rpc.AlterPartitionRequest(
        broker_id=2, broker_epoch=cluster.image.brokers[2].broker_epoch, partitions=[change]
    )
    cluster.apply(alter_partitions(cluster.image, cluster.configs, request).records)
    balanced = balance_leaders(cluster.image, cluster.configs)
    assert len(balanced) == 1
    assert elect(cluster, 0, partitions=ORDERS).partitions[0].error_code == ErrorCode.NONE
    assert (cluster.partition().leader, cluster.partition().leader_epoch) == (1, 2)


def test_unclean_election_requires_leaderless_partition_and_active_replica() -> None:
    cluster = two_brokers()
    assert elect(cluster, 1, partitions=ORDERS).partitions[0].error_code == ErrorCode.ELECTION_NOT_NEEDED
    for broker_id in (2, 1):
        cluster.apply(fence_broker(cluster.image, cluster.configs, NodeId(broker_id)))
    assert elect(cluster, 1, partitions=ORDERS).partitions[0].error_code == ErrorCode.ELIGIBLE_LEADERS_NOT_AVAILABLE
    cluster.heartbeat(2)
    assert cluster.partition().leader == NO_NODE
    assert elect(cluster, 1, partitions=ORDERS).partitions[0].error_code == ErrorCode.NONE
    assert cluster.partition().leader == 2


def test_election_with_unknown_partition_or_type_is_rejected() -> None:
    cluster = two_brokers()
    nowhere = [rpc.TopicPartitionName(topic="orders", partition=5)]
    assert elect(cluster, 0, partitions=nowhere).partitions[0].error_code == ErrorCode.UNKNOWN_TOPIC_OR_PARTITION
    assert elect(cluster, 7, partitions=ORDERS).partitions[0].error_code == ErrorCode.INVALID_REQUEST


def test_producer_id_blocks_do_not_overlap() -> None:
    cluster = two_brokers()
    starts = []
    for broker_id in (1, 2, 1):
        request = rpc.AllocateProducerIdsRequest(
            broker_id=broker_id, broker_epoch=cluster.image.brokers[broker_id].broker_epoch
        )
        decision = allocate_producer_ids(cluster.image, request)
        cluster.apply(decision.records)
        starts.append((decision.reply.producer_id_start, decision.reply.producer_id_len))
    assert starts == [(0, 1000), (1000, 1000), (2000, 1000)]
    with pytest.raises(KafkaError) as raised:
        allocate_producer_ids(cluster.image, rpc.AllocateProducerIdsRequest(broker_id=1, broker_epoch=99))
    assert raised.value.code is ErrorCode.STALE_BROKER_EPOCH
