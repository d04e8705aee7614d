"""Converts between metadata records and the image's data classes."""

from __future__ import annotations

from collections.abc import Iterable, Mapping, Sequence
from uuid import UUID

from fencepost.base.ids import NodeId, topic_id_of
from fencepost.base.security.acls import Acl, AclFilter, Operation, Pattern, Permission, Resource
from fencepost.base.security.scram import ScramCredential, ScramMechanism
from fencepost.rpc import controller_pb2 as rpc
from fencepost.rpc import metadata_pb2 as pb
from fencepost.server.metadata.image import BrokerRegistration, Endpoint, PartitionState, QuotaEntity


def partition_record(partition_id: int, partition: PartitionState) -> pb.MetadataRecord:
    """Build the record that creates a partition with its full state."""
    return pb.MetadataRecord(
        partition=pb.PartitionRecord(
            topic_id=partition.topic_id.bytes,
            partition_id=partition_id,
            replicas=partition.replicas,
            isr=partition.isr,
            removing_replicas=partition.removing_replicas,
            adding_replicas=partition.adding_replicas,
            leader=partition.leader,
            leader_recovery_state=partition.leader_recovery_state,
            leader_epoch=partition.leader_epoch,
            partition_epoch=partition.partition_epoch,
            eligible_leader_replicas=partition.eligible_leader_replicas,
            last_known_elr=partition.last_known_elr,
            directories=[
                pb.ReplicaDirectory(broker_id=node, directory_id=directory_id.bytes)
                for node, directory_id in partition.directories
            ],
        )
    )


def read_partition(record: pb.PartitionRecord) -> PartitionState:
    return PartitionState(
        topic_id=topic_id_of(record.topic_id),
        replicas=_nodes(record.replicas),
        isr=_nodes(record.isr),
        leader=NodeId(record.leader),
        leader_epoch=record.leader_epoch,
        partition_epoch=record.partition_epoch,
        eligible_leader_replicas=_nodes(record.eligible_leader_replicas),
        last_known_elr=_nodes(record.last_known_elr),
        adding_replicas=_nodes(record.adding_replicas),
        removing_replicas=_nodes(record.removing_replicas),
        leader_recovery_state=record.leader_recovery_state,
        directories=tuple(map(_read_directory, record.directories)),
    )


def merge_change(partition: PartitionState, change: pb.PartitionChangeRecord) -> PartitionState:
    """Apply a change record. It bumps the partition epoch, and also the leader epoch if it sets a leader."""
    sets_leader = change.HasField("leader")
    return PartitionState(
        topic_id=partition.topic_id,
        replicas=_changed(partition.replicas, change.replicas, change.HasField("replicas")),
        isr=_changed(partition.isr, change.isr, change.HasField("isr")),
        leader=NodeId(change.leader) if sets_leader else partition.leader,
        leader_epoch=partition.leader_epoch + sets_leader,
        partition_epoch=partition.partition_epoch + 1,
        eligible_leader_replicas=_changed(
            partition.eligible_leader_replicas,
            change.eligible_leader_replicas,
            change.HasField("eligible_leader_replicas"),
        ),
        last_known_elr=_changed(partition.last_known_elr, change.last_known_elr, change.HasField("last_known_elr")),
        adding_replicas=_changed(partition.adding_replicas, change.adding_replicas, change.HasField("adding_replicas")),
        removing_replicas=_changed(
            partition.removing_replicas, change.removing_replicas, change.HasField("removing_replicas")
        ),
        leader_recovery_state=change.leader_recovery_state
        if change.HasField("leader_recovery_state")
        else partition.leader_recovery_state,
        directories=_merged_directories(partition, change),
    )


def _merged_directories(partition: PartitionState, change: pb.PartitionChangeRecord) -> tuple[tuple[NodeId, UUID], ...]:
    """Return the directories after a change. A replica that is removed loses its entry."""
    directories = partition.directories
    if change.HasField("directory"):
        directories = partition.directories_with(*_read_directory(change.directory))
    if directories and change.HasField("replicas"):
        return tuple(entry for entry in directories if entry[0] in change.replicas.ids)
    return directories


def _read_directory(entry: pb.ReplicaDirectory) -> tuple[NodeId, UUID]:
    return NodeId(entry.broker_id), UUID(bytes=entry.directory_id)


def read_directory_ids(ids: Iterable[bytes]) -> tuple[UUID, ...]:
    """Return the IDs of a broker's log directories."""
    return tuple(UUID(bytes=raw_id) for raw_id in ids)


def broker_record(broker: BrokerRegistration) -> pb.MetadataRecord:
    return pb.MetadataRecord(
        register_broker=pb.RegisterBrokerRecord(
            broker_id=broker.broker_id,
            incarnation_id=broker.incarnation_id.bytes,
            broker_epoch=broker.broker_epoch,
            kafka=pb.Endpoint(host=broker.kafka.host, port=broker.kafka.port),
            rpc=pb.Endpoint(host=broker.rpc.host, port=broker.rpc.port),
            rack=broker.rack or "",
            fenced=broker.fenced,
            in_controlled_shutdown=broker.in_controlled_shutdown,
            log_dirs=[directory.bytes for directory in broker.directories],
            version=broker.version,
            listeners=[
                pb.Listener(name=name, endpoint=pb.Endpoint(host=endpoint.host, port=endpoint.port))
                for name, endpoint in broker.listeners.items()
            ],
        )
    )


def read_broker(record: pb.RegisterBrokerRecord) -> BrokerRegistration:
    return BrokerRegistration(
        broker_id=NodeId(record.broker_id),
        incarnation_id=UUID(bytes=record.incarnation_id),
        broker_epoch=record.broker_epoch,
        kafka=Endpoint(record.kafka.host, record.kafka.port),
        rpc=Endpoint(record.rpc.host, record.rpc.port),
        rack=record.rack or None,
        version=record.version,
        fenced=record.fenced,
        in_controlled_shutdown=record.in_controlled_shutdown,
        listeners=read_listeners(record.listeners),
        directories=read_directory_ids(record.log_dirs),
    )


def read_listeners(listeners: Iterable[pb.Listener]) -> Mapping[str, Endpoint]:
    """Return the addresses of a broker's additional listeners, by name."""
    return {listener.name: Endpoint(listener.endpoint.host, listener.endpoint.port) for listener in listeners}


def config_record(resource_type: int, resource_name: str, name: str, value: str | None) -> pb.MetadataRecord:
    """Build the record that sets a config. A value of None restores the default."""
    return pb.MetadataRecord(
        config=pb.ConfigRecord(resource_type=resource_type, resource_name=resource_name, name=name, value=value)
    )


def quota_entity(parts: Iterable[tuple[str, str | None]]) -> QuotaEntity:
    """Return the canonical form of a quota entity, with its parts sorted by type."""
    return tuple(sorted(parts, key=lambda part: part[0]))


def quota_record(entity: QuotaEntity, key: str, value: float | None) -> pb.MetadataRecord:
    """Build the record that sets a quota. A value of None removes it."""
    parts = [pb.ClientQuotaEntity(type=type_, name=name) for type_, name in entity]
    record = pb.ClientQuotaRecord(entity=parts, key=key, value=value or 0, remove=value is None)
    return pb.MetadataRecord(client_quota=record)


def scram_record(name: str, mechanism: ScramMechanism, credential: ScramCredential) -> pb.MetadataRecord:
    """Build the record that stores a user's SCRAM credential."""
    record = pb.UserScramCredentialRecord(
        name=name,
        mechanism=mechanism,
        salt=credential.salt,
        stored_key=credential.stored_key,
        server_key=credential.server_key,
        iterations=credential.iterations,
    )
    return pb.MetadataRecord(user_scram_credential=record)


def read_scram(record: pb.UserScramCredentialRecord) -> ScramCredential:
    return ScramCredential(record.iterations, record.salt, record.stored_key, record.server_key)


def acl_message(acl: Acl) -> pb.AccessControlEntry:
    return pb.AccessControlEntry(
        resource_type=acl.resource,
        pattern_type=acl.pattern,
        resource_name=acl.name,
        principal=acl.principal,
        host=acl.host,
        operation=acl.operation,
        permission=acl.permission,
    )


def acl_record(acl: Acl, *, is_removed: bool) -> pb.MetadataRecord:
    """Build the record that adds or removes an ACL."""
    entry = acl_message(acl)
    if is_removed:
        return pb.MetadataRecord(remove_access_control_entry=entry)
    return pb.MetadataRecord(access_control_entry=entry)


def read_acl(entry: pb.AccessControlEntry) -> Acl:
    return Acl(
        Resource(entry.resource_type),
        Pattern(entry.pattern_type),
        entry.resource_name,
        entry.principal,
        entry.host,
        Operation(entry.operation),
        Permission(entry.permission),
    )


def acl_filter_message(acl_filter: AclFilter) -> rpc.AclFilter:
    return rpc.AclFilter(
        resource_type=acl_filter.resource,
        pattern_type=acl_filter.pattern,
        resource_name=acl_filter.name,
        principal=acl_filter.principal,
        host=acl_filter.host,
        operation=acl_filter.operation,
        permission=acl_filter.permission,
    )


def read_acl_filter(acl_filter: rpc.AclFilter) -> AclFilter:
    return AclFilter(
        acl_filter.resource_type,
        acl_filter.pattern_type,
        acl_filter.resource_name if acl_filter.HasField("resource_name") else None,
        acl_filter.principal if acl_filter.HasField("principal") else None,
        acl_filter.host if acl_filter.HasField("host") else None,
        acl_filter.operation,
        acl_filter.permission,
    )


def _changed(old: tuple[NodeId, ...], new: pb.Replicas, is_present: bool) -> tuple[NodeId, ...]:
    return _nodes(new.ids) if is_present else old


def _nodes(ids: Sequence[int]) -> tuple[NodeId, ...]:
    return tuple(map(NodeId, ids))
