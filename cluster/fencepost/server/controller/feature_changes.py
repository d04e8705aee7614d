"""UpdateFeatures, applied atomically (KIP-584, KIP-778; Kafka: `FeatureControlManager`)."""

from __future__ import annotations

from fencepost.base.config.configs import SAFEGUARDS, Configs
from fencepost.base.errors import ErrorCode, KafkaError
from fencepost.base.features import (
    BROKER_VERSIONS,
    DEFAULT_VERSION,
    ELR_MIN_METADATA_VERSION,
    supported_features,
    unsupported_level,
)
from fencepost.rpc import controller_pb2 as rpc
from fencepost.rpc import metadata_pb2 as pb
from fencepost.server.controller.config_changes import MIN_ISR
from fencepost.server.controller.decision import ControllerResult
from fencepost.server.controller.leadership import Records, rules_for
from fencepost.server.controller.partition_change import change_partition
from fencepost.server.metadata import (
    BROKER_RESOURCE,
    ELR_FEATURE,
    FEATURES,
    METADATA_FEATURE,
    MetadataImage,
    apply_batch,
    config_record,
    elr_is_enabled,
    feature_level,
)
from fencepost.server.metadata.features import controller_release
from fencepost.server.rules import clean_candidates

UPGRADE, SAFE_DOWNGRADE, UNSAFE_DOWNGRADE = 1, 2, 3
"""Kafka's `FeatureUpdate.UpgradeType`."""

_METADATA_CHANGES = (7, 8, 11, 13, 14, 15, 17, 23, 30, 32, 33)
"""The metadata.version levels that changed Kafka's record formats. A downgrade cannot cross one."""


def update_features(
    image: MetadataImage, configs: Configs, request: rpc.UpdateFeaturesRequest
) -> ControllerResult[rpc.StatusReply]:
    """Update feature levels. Raises KafkaError for the first invalid update."""
    records: Records = ()
    names = [update.name for update in request.updates]
    levels = {name: feature_level(image, configs, name) for name in FEATURES}
    levels |= {update.name: update.level for update in request.updates}
    for update in request.updates:
        if names.count(update.name) > 1:
            raise KafkaError(ErrorCode.INVALID_REQUEST, f"{update.name} is updated more than once.")
        _validate_update(image, configs, update, levels[METADATA_FEATURE])
        if update.level != feature_level(image, configs, update.name):
            record = pb.FeatureLevelRecord(name=update.name, feature_level=update.level)
            records += (pb.MetadataRecord(feature_level=record),)
    if any(record.feature_level.name == ELR_FEATURE for record in records):
        after, _ = apply_batch(image, records, image.offset + 1, image.epoch)
        if configs.flag(SAFEGUARDS):
            records += _switch_elr(after, configs)
        if elr_is_enabled(after, configs):
            records += _set_cluster_min_isr(image, configs)
    return ControllerResult(() if request.validate_only else records, rpc.StatusReply())


def check_broker_features(image: MetadataImage, configs: Configs, version: str) -> None:
    """Raise KafkaError(UNSUPPORTED_VERSION) unless a registering broker supports every finalized level."""
    if version not in BROKER_VERSIONS:
        raise KafkaError(ErrorCode.INVALID_REGISTRATION, f"{version!r} is not a known broker version")
    for name in FEATURES:
        level = feature_level(image, configs, name)
        if reason := unsupported_level(version, name, level):
            raise KafkaError(ErrorCode.UNSUPPORTED_VERSION, f"version {version} {reason}, which is at level {level}")


def _unsupported_by_a_broker(image: MetadataImage, update: rpc.FeatureUpdate) -> str:
    """Return the first registered broker's objection to a level. As in Kafka, a broker that is down counts too."""
    for broker_id, broker in sorted(image.brokers.items()):
        if reason := unsupported_level(broker.version, update.name, update.level):
            return f"Broker {broker_id} has version {broker.version or DEFAULT_VERSION}, which {reason}."
    return ""


def _set_cluster_min_isr(image: MetadataImage, configs: Configs) -> Records:
    """Replace per-broker `min.insync.replicas` with one cluster value, so all brokers agree on the ELR (KIP-966)."""
    records = [
        config_record(kind, name, MIN_ISR, None)
        for (kind, name), values in image.configs.items()
        if kind == BROKER_RESOURCE and name and MIN_ISR in values
    ]
    if MIN_ISR not in image.broker_configs(None):
        records.append(config_record(BROKER_RESOURCE, "", MIN_ISR, configs.text(MIN_ISR)))
    return tuple(records)


def _validate_update(image: MetadataImage, configs: Configs, update: rpc.FeatureUpdate, metadata_level: int) -> None:
    feature = supported_features(controller_release(image, configs)).get(update.name)
    problem = ""
    if update.upgrade_type not in (UPGRADE, SAFE_DOWNGRADE, UNSAFE_DOWNGRADE):
        problem = "The controller does not support the given upgrade type."
    elif feature is None:
        problem = f"The cluster does not support this feature, only {', '.join(FEATURES)}."
    elif not feature.oldest <= update.level <= feature.newest:
        problem = f"Supported levels are {feature.oldest} to {feature.newest}."
    elif not (problem := _unsupported_by_a_broker(image, update)):
        level = feature_level(image, configs, update.name)
        if update.level < level and update.upgrade_type == UPGRADE:
            problem = "Can't downgrade the level of this feature unless the upgrade type is a downgrade."
        elif update.level > level and update.upgrade_type != UPGRADE:
            problem = f"Can't downgrade to a higher level; it is {level} now."
        elif update.level < level and update.name == "kraft.version":
            problem = "Can't downgrade the version of this feature."
        elif update.name == METADATA_FEATURE and update.level < max(
            changed for changed in _METADATA_CHANGES if changed <= level
        ):
            problem = "Refusing to perform the requested downgrade because it might delete metadata information."
        elif update.name == ELR_FEATURE and update.level > 0 and metadata_level < ELR_MIN_METADATA_VERSION:
            problem = f"It depends on {METADATA_FEATURE} level {ELR_MIN_METADATA_VERSION}."
    if problem:
        raise KafkaError(
            ErrorCode.INVALID_UPDATE_VERSION,
            f"Invalid update version {update.level} for feature {update.name}. {problem}",
        )


def _switch_elr(image: MetadataImage, configs: Configs) -> Records:
    """Convert each partition's ISR and ELR after the feature was toggled. `image` already has the new level.

    Without ELR, the last ISR member stays in the ISR while it is down. With ELR, the ISR holds only active brokers.
    Kafka converts nothing, so a partition that is offline at this moment can lose its last candidate.
    """
    is_enabled = elr_is_enabled(image, configs)
    changes = []
    for (topic, number), partition in image.partitions():
        if is_enabled:
            isr = tuple(node for node in partition.isr if image.is_active(node))
        elif partition.isr or len(partition.eligible_leader_replicas) == 1:
            isr = tuple(clean_candidates(partition.isr, partition.eligible_leader_replicas))
        else:
            # Any one replica may have lost its disk. The ELR lasts for one more change, and then logs are compared.
            continue
        changes.append(change_partition(number, partition, rules_for(image, configs, topic), isr=isr))
    return tuple(record for record in changes if record is not None)
