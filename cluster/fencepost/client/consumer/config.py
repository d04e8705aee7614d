"""The configs of consumers, with the Java client's defaults."""

from __future__ import annotations

from dataclasses import dataclass
from typing import Any

from fencepost.base.config.types import reset_duration_ms
from fencepost.base.ids import is_legal_topic_name
from fencepost.client.config import ClientConfig, not_in_java
from fencepost.client.consumer.assignors import ASSIGNORS, COOPERATIVE_STICKY

_CLASSIC_ONLY = ("heartbeat_interval_ms", "partition_assignment_strategy", "session_timeout_ms")


def assignor_names(value: str) -> list[str]:
    """Return the protocol names for a list of assignors, which may be written as Java class names."""
    names = [name.strip().removeprefix("org.apache.kafka.clients.consumer.") for name in value.split(",")]
    return [name.removesuffix("Assignor").replace("Cooperative", "cooperative-").lower() for name in names]


@dataclass(frozen=True, kw_only=True)
class FetchConfig(ClientConfig):
    """The configs shared by `Consumer` and `ShareConsumer`."""

    allow_auto_create_topics: bool = True
    check_crcs: bool = True
    client_rack: str = ""
    default_api_timeout_ms: int = 60_000
    fetch_max_bytes: int = 52_428_800
    fetch_max_wait_ms: int = 500
    fetch_min_bytes: int = 1
    group_id: str | None = None
    max_partition_fetch_bytes: int = 1_048_576
    max_poll_interval_ms: int = 300_000
    max_poll_records: int = 500


@dataclass(frozen=True, kw_only=True)
class ConsumerConfig(FetchConfig):
    """The configs of a `Consumer`."""

    auto_commit_interval_ms: int = 5_000
    auto_offset_reset: str = "latest"
    enable_auto_commit: bool = True
    exclude_internal_topics: bool = True
    group_instance_id: str | None = None
    group_protocol: str = "classic"
    group_remote_assignor: str | None = None
    heartbeat_interval_ms: int = 3_000
    isolation_level: str = "read_uncommitted"
    partition_assignment_strategy: str = "range,cooperative-sticky"
    session_timeout_ms: int = 45_000

    fetch_error_backoff_ms: int = not_in_java(0)
    prefetch_backoff_ms: int = not_in_java(0)
    prefetch_bytes: int = not_in_java(0)
    prefetch_records: int = not_in_java(0)
    stores_offsets_automatically: bool = not_in_java(default=True)

    @classmethod
    def resolve(cls, given: dict[str, Any]) -> dict[str, Any]:
        """Reject configs that do not apply to the group protocol, or that need a group."""
        is_classic = given.get("group_protocol", "classic").lower() == "classic"
        if is_classic and "group_remote_assignor" in given:
            raise ValueError("group.remote.assignor: needs group.protocol: consumer")
        for name in _CLASSIC_ONLY:
            if name in given and not is_classic:
                raise ValueError(f"{name.replace('_', '.')}: the broker sets this when group.protocol is consumer")
        if given.get("enable_auto_commit") and "group_id" not in given:
            raise ValueError("enable.auto.commit: needs a consumer group")
        return super().resolve(given)

    def __post_init__(self) -> None:
        if unknown := [name for name in self.assignors if name not in ASSIGNORS]:
            raise ValueError(f"partition.assignment.strategy: {unknown[0]!r}: the assignors are {', '.join(ASSIGNORS)}")
        if self.group_id is not None and self.heartbeat_interval_ms >= self.session_timeout_ms:
            limit = f"session.timeout.ms, {self.session_timeout_ms}"
            raise ValueError(f"heartbeat.interval.ms: {self.heartbeat_interval_ms} must be less than {limit}")
        reset = self.auto_offset_reset
        if reset.startswith("by_duration") and reset_duration_ms(reset) is None:
            raise ValueError(f"auto.offset.reset: {reset!r}: write an ISO 8601 duration, as in by_duration:PT1H")
        if (instance := self.group_instance_id) is not None and not is_legal_topic_name(instance):
            raise ValueError(f"group.instance.id: {instance!r}: use 1 to 249 letters, digits, '.', '_' and '-'")

    @property
    def assignors(self) -> list[str]:
        """The assignors of the classic protocol, in order of preference."""
        return list(dict.fromkeys(assignor_names(self.partition_assignment_strategy)))

    @property
    def is_cooperative(self) -> bool:
        """Whether every assignor can rebalance cooperatively. The default list includes range, so it is eager."""
        return self.assignors == [COOPERATIVE_STICKY]

    @property
    def reads_committed(self) -> bool:
        """Whether records of open and aborted transactions are hidden."""
        return self.isolation_level == "read_committed"


@dataclass(frozen=True, kw_only=True)
class ShareConsumerConfig(FetchConfig):
    """The configs of a `ShareConsumer`. The group's own configs set its start offset and its isolation level."""

    share_acknowledgement_mode: str = "implicit"
