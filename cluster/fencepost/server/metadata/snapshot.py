"""Serializes an image as the records that rebuild it, as Kafka does. Equal images give equal bytes."""

from __future__ import annotations

from collections.abc import Iterator

from fencepost.rpc import metadata_pb2 as pb
from fencepost.server.metadata.apply import image_of
from fencepost.server.metadata.image import MetadataImage, QuotaEntity
from fencepost.server.metadata.records import (
    acl_record,
    broker_record,
    config_record,
    partition_record,
    quota_record,
    scram_record,
)


def write_snapshot(image: MetadataImage) -> bytes:
    """Serialize the image as a `MetadataSnapshot`. Its offset and epoch are stored separately."""
    return pb.MetadataSnapshot(cluster_id=image.cluster_id, records=_records(image)).SerializeToString(
        deterministic=True
    )


def read_snapshot(data: bytes, offset: int, epoch: int) -> MetadataImage:
    """Rebuild the image that covers the log up to and including `offset`."""
    snapshot = pb.MetadataSnapshot.FromString(data)
    return image_of(snapshot.cluster_id, snapshot.records, offset, epoch)


def _records(image: MetadataImage) -> Iterator[pb.MetadataRecord]:
    for name, level in sorted(image.features.items()):
        yield pb.MetadataRecord(feature_level=pb.FeatureLevelRecord(name=name, feature_level=level))
    for broker in image.brokers.values():
        yield broker_record(broker)
    for topic in image.topics.values():
        yield pb.MetadataRecord(topic=pb.TopicRecord(name=topic.name, topic_id=topic.topic_id.bytes))
        for number, partition in enumerate(topic.partitions):
            yield partition_record(number, partition)
    for (resource_type, resource_name), values in sorted(image.configs.items()):
        for name, value in values.items():
            yield config_record(resource_type, resource_name, name, value)
    for entity in sorted(image.client_quotas, key=_sort_key):
        for key, limit in image.client_quotas[entity].items():
            yield quota_record(entity, key, limit)
    for (name, mechanism), credential in sorted(image.scram_credentials.items(), key=lambda item: item[0]):
        yield scram_record(name, mechanism, credential)
    for acl in image.acls:
        yield acl_record(acl, is_removed=False)
    if image.next_producer_id > 0:
        yield pb.MetadataRecord(producer_ids=pb.ProducerIdsRecord(next_producer_id=image.next_producer_id))


def _sort_key(entity: QuotaEntity) -> list[tuple[str, bool, str]]:
    return [(type_, name is not None, name or "") for type_, name in entity]
