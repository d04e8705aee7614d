"""Updates leaders and ISRs when brokers join or leave (Kafka: `generateLeaderAndIsrUpdates`)."""

from __future__ import annotations

from collections.abc import Callable, Iterable
from functools import cache

from fencepost.base.config.configs import Configs
from fencepost.base.ids import NodeId, TopicPartition
from fencepost.rpc import metadata_pb2 as pb
from fencepost.rpc.controller_pb2 import LostLog
from fencepost.server.controller.decision import topic_settings
from fencepost.server.controller.elections import Election, Nodes
from fencepost.server.controller.partition_change import ChangeRules, change_partition
from fencepost.server.metadata import MetadataImage, PartitionState, elr_is_enabled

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
    """Return the rules for a topic's partitions: as its configs say, unless the caller asks for an election itself."""
    settings = topic_settings(image, configs, topic)
    is_unclean = settings.flag("unclean.leader.election.enable")
    return ChangeRules(
        may_lead=may_lead or image.is_active,
        election=election or (Election.UNCLEAN if is_unclean else Election.CLEAN),
        min_isr=settings.integer("min.insync.replicas"),
        elr_enabled=elr_is_enabled(image, configs),
        lost=lost,
    )


def take_broker_out(
    image: MetadataImage,
    configs: Configs,
    broker_id: NodeId,
    has_lost: Callable[[TopicPartition], bool] = lambda _partition: False,
) -> Records:
    """Take a broker out of every ISR and leadership: it was fenced, is shutting down, or its process has ended.

    Where its log `has_lost` what it had acknowledged, or may have, it loses its place in the ELR as well (KIP-966).
    """

    def may_lead(node: NodeId) -> bool:
        return node != broker_id and image.is_active(node)

    @cache  # a topic's partitions have only a few distinct states
    def change(topic: str, partition: PartitionState, lost: Nodes) -> pb.MetadataRecord | None:
        isr = tuple(node for node in partition.isr if node != broker_id)
        return change_partition(0, partition, rules_for(image, configs, topic, may_lead, lost=lost), isr=isr)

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


def replace_damaged(image: MetadataImage, configs: Configs, broker_id: NodeId, damaged: Iterable[LostLog]) -> Records:
    """Take a broker out of the ISR of partitions in whose logs it has met damage, where another member can lead.

    A new leader epoch begins in any case: the damaged replica cuts its log before it fetches under it, so that the
    leader cannot take it back for what it held before.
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
        assert record is not None, "a smaller ISR is a change"
        if not record.partition_change.HasField("leader"):
            record.partition_change.leader = partition.leader
        records.append(record)
    return tuple(records)


def bring_broker_in(image: MetadataImage, configs: Configs, broker_id: NodeId) -> Records:
    """A broker is being unfenced: partitions without a leader may get it as theirs. ISRs grow by AlterPartition."""

    def may_lead(node: NodeId) -> bool:
        return node == broker_id or image.is_active(node)

    @cache
    def change(topic: str, partition: PartitionState) -> pb.MetadataRecord | None:
        return change_partition(0, partition, rules_for(image, configs, topic, may_lead))

    return tuple(
        _for_partition(record, number)
        for (topic, number), partition in image.partitions()
        if not partition.has_leader and (record := change(topic, partition)) is not None
    )


def balance_leaders(image: MetadataImage, configs: Configs) -> Records:
    """Give leadership back to the preferred replicas that are in the ISR (`auto.leader.rebalance.enable`)."""
    records = []
    for (topic, number), partition in image.partitions():
        preferred = partition.preferred_leader
        if partition.leader == preferred or preferred not in partition.isr:
            continue
        record = change_partition(number, partition, rules_for(image, configs, topic, election=Election.PREFERRED))
        if record is not None:
            records.append(record)
    return tuple(records)


def elect_uncleanly(image: MetadataImage, configs: Configs) -> Records:
    """Give leaders to partitions that have none and whose topics permit unclean elections.

    Called every `unclean.leader.election.interval.ms`: a config that was switched on has no other effect.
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
