"""Updates leaders and ISRs when brokers join or leave (Kafka: `generateLeaderAndIsrUpdates`)."""

from __future__ import annotations

from collections.abc import Callable, Iterable
from functools import cache

from fencepost.base.config.configs import SAFEGUARDS, Configs
from fencepost.base.ids import NodeId, TopicPartition
from fencepost.base.kafka_releases import MOVES_IGNORE_KEPT_REPLICAS
from fencepost.rpc import metadata_pb2 as pb
from fencepost.rpc.controller_pb2 import LostLog
from fencepost.server.controller.decision import topic_settings
from fencepost.server.controller.elections import Election, Nodes
from fencepost.server.controller.partition_change import ChangeRules, change_partition
from fencepost.server.metadata import MetadataImage, PartitionState, elr_is_enabled
from fencepost.server.metadata.features import controller_release
from fencepost.server.rules import KAFKA_RULES, ReplicationRules, effective_min_insync_replicas

Records = tuple[pb.MetadataRecord, ...]


def rules_for(
    image: MetadataImage,
    configs: Configs,
    topic: str,
    may_lead: Callable[[NodeId], bool] | None = None,
    *,
    election: Election | None = None,
    lost: Nodes = (),
) -> ChangeRules:
    """Return the rules for a topic's partitions. The election type comes from its configs unless `election` is set."""
    settings = topic_settings(image, configs, topic)
    is_unclean = settings.flag("unclean.leader.election.enable")
    # Kafka's controller caps the minimum ISR by partition 0 for the whole topic (`getTopicEffectiveMinIsr`).
    replica_count = len(image.topics[topic].partitions[0].replicas)
    return ChangeRules(
        may_lead=may_lead or image.is_active,
        election=election or (Election.UNCLEAN if is_unclean else Election.CLEAN),
        min_isr=effective_min_insync_replicas(settings.integer("min.insync.replicas"), replica_count),
        elr_enabled=elr_is_enabled(image, configs),
        lost=lost,
        compares_logs=configs.flag(SAFEGUARDS),
        brokers=image.brokers,
        waits_for_kept_replicas=not MOVES_IGNORE_KEPT_REPLICAS.applies_to(controller_release(image, configs)),
    )


def remove_from_isrs(
    image: MetadataImage,
    configs: Configs,
    broker_id: NodeId,
    has_lost: Callable[[TopicPartition], bool] = lambda _partition: False,
    *,
    rules: ReplicationRules = KAFKA_RULES,
) -> Records:
    """Remove a broker from every ISR and leadership, because it was fenced, is shutting down or has restarted.

    It is also removed from the ELR of the partitions where it `has_lost`, or may have lost, acknowledged records
    (KIP-966).
    """

    def may_lead(node: NodeId) -> bool:
        return node != broker_id and image.is_active(node)

    @cache  # a topic's partitions have only a few distinct states
    def change(topic: str, partition: PartitionState, lost: Nodes) -> pb.MetadataRecord | None:
        isr = tuple(node for node in partition.isr if node != broker_id)
        return change_partition(
            0, partition, rules_for(image, configs, topic, may_lead, lost=lost), isr=isr, replication=rules
        )

    records = []
    for key, partition in image.partitions():
        if broker_id not in partition.isr and broker_id not in partition.eligible_leader_replicas:
            continue
        lost = (broker_id,) if has_lost(key) else ()
        if broker_id not in partition.isr and not lost:
            continue
        record = change(key.topic, partition, lost)
        if record is not None:
            records.append(_for_partition(record, key.partition))
    return tuple(records)


def _for_partition(template: pb.MetadataRecord, number: int) -> pb.MetadataRecord:
    record = pb.MetadataRecord()
    record.CopyFrom(template)
    record.partition_change.partition_id = number
    return record


def remove_corrupt_replicas(
    image: MetadataImage, configs: Configs, broker_id: NodeId, damaged: Iterable[LostLog]
) -> Records:
    """Remove a broker from the ISR of partitions with a corrupt log, if another ISR member can lead.

    The leader epoch is always bumped. The replica truncates before it fetches in the new epoch, so the leader cannot
    add it back to the ISR based on its earlier fetch offset.
    """

    def may_lead(node: NodeId) -> bool:
        return node != broker_id and image.is_active(node)

    records = []
    for log in damaged:
        partition = image.partition(TopicPartition(log.topic, log.partition))
        if partition is None or partition.topic_id.bytes != log.topic_id or broker_id not in partition.isr:
            continue
        isr = tuple(node for node in partition.isr if node != broker_id)
        if not any(may_lead(node) for node in isr):
            continue
        rules = rules_for(image, configs, log.topic, may_lead, lost=(broker_id,))
        record = change_partition(log.partition, partition, rules, isr=isr)
        assert record is not None, "shrinking the ISR must produce a record"
        if not record.partition_change.HasField("leader"):
            record.partition_change.leader = partition.leader
        records.append(record)
    return tuple(records)


def elect_on_unfence(
    image: MetadataImage, configs: Configs, broker_id: NodeId, rules: ReplicationRules = KAFKA_RULES
) -> Records:
    """Elect leaders for leaderless partitions when a broker is unfenced. ISRs expand only through AlterPartition."""

    def may_lead(node: NodeId) -> bool:
        return node == broker_id or image.is_active(node)

    @cache
    def change(topic: str, partition: PartitionState) -> pb.MetadataRecord | None:
        return change_partition(0, partition, rules_for(image, configs, topic, may_lead), replication=rules)

    return tuple(
        _for_partition(record, number)
        for (topic, number), partition in image.partitions()
        if not partition.has_leader and (record := change(topic, partition)) is not None
    )


def balance_leaders(image: MetadataImage, configs: Configs) -> Records:
    """Elect each preferred replica that is in the ISR (`auto.leader.rebalance.enable`)."""
    records = []
    for (topic, number), partition in image.partitions():
        preferred = partition.preferred_leader
        if partition.leader == preferred or preferred not in partition.isr:
            continue
        record = change_partition(number, partition, rules_for(image, configs, topic, election=Election.PREFERRED))
        if record is not None:
            records.append(record)
    return tuple(records)


def elect_unclean_leaders(image: MetadataImage, configs: Configs) -> Records:
    """Elect leaders for the leaderless partitions whose topics allow unclean elections.

    Called every `unclean.leader.election.interval.ms`. Enabling the config does not itself trigger an election.
    """
    records = []
    for (topic, number), partition in image.partitions():
        if not partition.has_leader:
            rules = rules_for(image, configs, topic)
            record = change_partition(number, partition, rules) if rules.election is Election.UNCLEAN else None
            if record is not None:
                records.append(record)
    return tuple(records)


def leads_any(image: MetadataImage, broker_id: int) -> bool:
    """Whether a broker still leads a partition."""
    return any(partition.leader == broker_id for _, partition in image.partitions())
