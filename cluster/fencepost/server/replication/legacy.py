"""Switches that enable unsafe replication behavior for lessons. All are off by default."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from functools import lru_cache

from msgspec import Struct

from fencepost.base.config.configs import Configs
from fencepost.base.ids import NodeId
from fencepost.server.rules import EpochLog, ReplicationRules
from fencepost.server.storage import EpochEndOffset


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

    def rules(self, default: ReplicationRules) -> ReplicationRules:
        """Return a partition's rules: the old ones if a switch changes a rule, and otherwise `default`."""
        return _LegacyRules(self) if self.waits_for_members_only or self.looks_epochs_up_once else default


class _LegacyRules(ReplicationRules):
    def __init__(self, legacy: Legacy) -> None:
        self._legacy = legacy

    def high_watermark(
        self,
        current: int,
        log_ends: Mapping[NodeId, int],
        isr: Sequence[NodeId],
        joining: Sequence[NodeId],
        min_isr: int,
    ) -> int:
        awaited = () if self._legacy.waits_for_members_only else joining
        return super().high_watermark(current, log_ends, isr, awaited, min_isr)

    def truncate_to(self, log: EpochLog, high_watermark: int, leader_end: EpochEndOffset) -> int:
        if self._legacy.looks_epochs_up_once:
            return min(leader_end.end_offset, log.log_end_offset)
        return super().truncate_to(log, high_watermark, leader_end)
