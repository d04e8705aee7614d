"""Switches that enable unsafe replication behavior for lessons. All are off by default."""

from __future__ import annotations

from functools import lru_cache

from msgspec import Struct

from fencepost.base.config.configs import Configs


class Legacy(Struct, frozen=True):
    """Behavior that Kafka had before certain KIPs."""

    truncates_to_high_watermark: bool = False
    """Before KIP-101: a new follower truncates to its own high watermark and does not compare epochs."""

    looks_epochs_up_once: bool = False
    """Before KIP-279: a new follower looks up its last epoch once, truncates to that offset, and checks no further."""

    skips_consumer_fencing: bool = False
    """Before KIP-320: the epochs in a consumer's fetch are not validated."""

    waits_for_members_only: bool = False
    """Before KIP-497: the high watermark does not wait for a replica whose addition to the ISR is pending."""

    @classmethod
    @lru_cache(maxsize=64)  # shared by the partitions of a topic
    def of(cls, configs: Configs) -> Legacy:
        return cls(
            truncates_to_high_watermark=configs.text("legacy.truncation") == "high-watermark",
            looks_epochs_up_once=configs.text("legacy.epoch.lookup") == "once",
            skips_consumer_fencing=configs.text("legacy.consumer.fencing") == "none",
            waits_for_members_only=configs.text("legacy.high.watermark") == "isr",
        )
