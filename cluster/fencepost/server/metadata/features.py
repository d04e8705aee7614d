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
    """The inclusive range of supported levels of a feature. A new cluster starts at `initial`."""

    oldest: int
    newest: int
    initial: int


FEATURES: Mapping[str, Feature] = {
    # Kafka's 3.3-IV3 to 4.2-IV1. The record format here is the same at every level.
    METADATA_FEATURE: Feature(7, 29, 29),
    # KIP-853: voters are identified by directory ID.
    "kraft.version": Feature(0, 1, 1),
    # KIP-966. A cluster started with eligible.leader.replicas.enable=false has level 0.
    ELR_FEATURE: Feature(0, 1, 1),
    # KIP-848: at 0 the brokers coordinate classic groups only.
    GROUP_FEATURE: Feature(0, 1, 1),
    # KIP-932: at 0 there are no share groups.
    SHARE_FEATURE: Feature(0, 1, 1),
    # KIP-890. Clients read this: from level 2, producers bump their epoch with every transaction.
    "transaction.version": Feature(0, 2, 2),
}


def feature_level(image: MetadataImage, configs: Configs, name: str) -> int:
    """Return the effective level of a feature. 0 means disabled."""
    level = image.features.get(name)
    if level is not None:
        return level
    if name == ELR_FEATURE and not configs.flag("eligible.leader.replicas.enable"):
        return 0
    return configs.integer("initial.transaction.version") if name == "transaction.version" else FEATURES[name].initial


def elr_is_enabled(image: MetadataImage, configs: Configs) -> bool:
    """Whether eligible leader replicas are tracked (KIP-966)."""
    return feature_level(image, configs, ELR_FEATURE) >= 1
