"""The cluster's features and their finalized levels (KIP-584)."""

from __future__ import annotations

from collections.abc import Mapping

from msgspec import Struct

from fencepost.base.config.configs import Configs
from fencepost.server.metadata.image import MetadataImage

ELR_FEATURE = "eligible.leader.replicas.version"

GROUP_FEATURE = "group.version"

METADATA_FEATURE = "metadata.version"

SHARE_FEATURE = "share.version"


class Feature(Struct, frozen=True):
    """The levels of a feature that this version knows, both included; a new cluster begins with `initial`."""

    oldest: int
    newest: int
    initial: int


FEATURES: Mapping[str, Feature] = {
    # Kafka's 3.3-IV3 to 4.2-IV1. The records here have one form, whatever the level.
    METADATA_FEATURE: Feature(7, 29, 29),
    # KIP-853: voters are known by their disks.
    "kraft.version": Feature(0, 1, 1),
    # KIP-966. A cluster that was started with eligible.leader.replicas.enable=false begins with 0.
    ELR_FEATURE: Feature(0, 1, 1),
    # KIP-848: at 0 the brokers coordinate classic groups only.
    GROUP_FEATURE: Feature(0, 1, 1),
    # KIP-932: at 0 there are no share groups.
    SHARE_FEATURE: Feature(0, 1, 1),
    # KIP-890. It is for clients to read: from 2 on their producers change their epoch with every transaction.
    "transaction.version": Feature(0, 2, 2),
}


def feature_level(image: MetadataImage, configs: Configs, name: str) -> int:
    """Return the level of a feature that is in effect; 0 means off."""
    level = image.features.get(name)
    if level is not None:
        return level
    if name == ELR_FEATURE and not configs.flag("eligible.leader.replicas.enable"):
        return 0
    return FEATURES[name].initial


def elr_is_enabled(image: MetadataImage, configs: Configs) -> bool:
    """Whether replicas that left the ISR with everything committed are remembered (KIP-966)."""
    return feature_level(image, configs, ELR_FEATURE) >= 1
