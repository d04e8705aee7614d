"""Coordinator and per-group configs (KIP-1043). Group values are clamped to the coordinator's current bounds."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any

from msgspec import Struct
from msgspec.structs import replace


class GroupSettings(Struct, frozen=True):
    """The group coordinator's configs (Kafka: `GroupCoordinatorConfig`)."""

    initial_rebalance_delay_ms: int = 3000
    session_timeout_ms_min: int = 6000
    session_timeout_ms_max: int = 1_800_000
    new_member_timeout_ms: int = 300_000
    members_max: int = 2**31 - 1
    offset_metadata_bytes_max: int = 4096
    offsets_retention_ms: int = 7 * 24 * 3_600_000
    offsets_retention_check_ms: int = 600_000
    consumer_session_timeout_ms: int = 45_000
    consumer_heartbeat_interval_ms: int = 5_000
    consumer_session_timeout_ms_min: int = 45_000
    consumer_session_timeout_ms_max: int = 60_000
    consumer_heartbeat_interval_ms_min: int = 5_000
    consumer_heartbeat_interval_ms_max: int = 15_000
    consumers_max: int = 2**31 - 1
    assignors: tuple[str, ...] = ("uniform", "range")
    migration_policy: str = "bidirectional"
    share_session_timeout_ms: int = 45_000
    share_heartbeat_interval_ms: int = 5_000
    share_session_timeout_ms_min: int = 45_000
    share_session_timeout_ms_max: int = 60_000
    share_heartbeat_interval_ms_min: int = 5_000
    share_heartbeat_interval_ms_max: int = 15_000
    share_members_max: int = 200
    share_initialize_retry_ms: int = 30_000
    regex_refresh_ms: int = 600_000
    has_assignment_epochs: bool = False
    """From Kafka 4.3 on, a member may commit in any epoch since it was assigned the partition (KIP-1251)."""
    assigns_at_once: bool = False
    """A safeguard: the first heartbeat returns the partitions that Kafka prepares in the background."""

    def for_group(self, overrides: Mapping[str, str]) -> GroupSettings:
        """Return the settings with a group's overrides applied."""
        changes: dict[str, Any] = {}
        for name, value in overrides.items():
            field = name.replace(".", "_")
            if field in _PER_GROUP_CONFIGS:
                minimum, maximum = getattr(self, f"{field}_min"), getattr(self, f"{field}_max")
                changes[field] = max(minimum, min(int(value), maximum))
        return replace(self, **changes) if changes else self


_PER_GROUP_CONFIGS = (
    "consumer_session_timeout_ms",
    "consumer_heartbeat_interval_ms",
    "share_session_timeout_ms",
    "share_heartbeat_interval_ms",
)
