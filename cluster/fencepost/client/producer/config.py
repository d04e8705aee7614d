"""The producer's configs, with the defaults and cross-checks of Java's `ProducerConfig`."""

from __future__ import annotations

from dataclasses import dataclass
from typing import Any

from fencepost.base.units import NEVER
from fencepost.client.config import ClientConfig, not_in_java

IDEMPOTENT_IN_FLIGHT_MAX = 5  # a broker remembers a producer's last five batches


@dataclass(frozen=True, kw_only=True)
class ProducerConfig(ClientConfig):
    """Use `from_properties` for the defaults that depend on other configs."""

    acks: str = "all"
    batch_size: int = 16_384
    buffer_memory: int = 32 * 2**20
    compression_gzip_level: int = -1
    compression_lz4_level: int = 9
    compression_type: str = "none"
    compression_zstd_level: int = 3
    delivery_timeout_ms: int = 120_000
    enable_idempotence: bool = True
    linger_ms: int = 5
    max_block_ms: int = 60_000
    max_in_flight_requests_per_connection: int = 5
    max_request_size: int = 2**20
    partitioner_adaptive_partitioning_enable: bool = True
    partitioner_ignore_keys: bool = False
    retries: int = 2**31 - 1
    transaction_timeout_ms: int = 60_000
    transactional_id: str | None = None

    batch_records_max: int = not_in_java(NEVER)
    creates_topics: bool = not_in_java(default=True)
    produce_timeout_ms: int | None = not_in_java(None)
    """How long a leader may wait for its replicas, if that is not `request.timeout.ms`."""
    queue_records_max: int = not_in_java(NEVER)
    sticky_ms: int | None = not_in_java(None)
    """If set, records without a key stay with one partition for this long, instead of for one batch."""
    topic_propagation_ms: int = not_in_java(0)

    @classmethod
    def resolve(cls, given: dict[str, Any]) -> dict[str, Any]:
        """Silently turn idempotence off if `acks` or `retries` rule it out, and extend the delivery timeout."""
        in_flight = given.get("max_in_flight_requests_per_connection", cls.max_in_flight_requests_per_connection)
        if in_flight > IDEMPOTENT_IN_FLIGHT_MAX and given.get("enable_idempotence", True):  # even with acks=1
            raise ValueError("max.in.flight.requests.per.connection: at most 5, unless enable.idempotence is false")
        attempt_ms = given.get("linger_ms", cls.linger_ms) + given.get("request_timeout_ms", cls.request_timeout_ms)
        implied = {
            "enable_idempotence": given.get("acks", cls.acks) in ("all", "-1") and given.get("retries") != 0,
            "delivery_timeout_ms": max(cls.delivery_timeout_ms, attempt_ms),
        }
        return implied | super().resolve(given)

    def __post_init__(self) -> None:
        attempt_ms = self.linger_ms + self.request_timeout_ms
        if self.delivery_timeout_ms < attempt_ms and not self.rules.queues_records:
            raise ValueError(f"delivery.timeout.ms: must be at least linger.ms + request.timeout.ms, {attempt_ms}")
        if self.compression_gzip_level == 0:
            raise ValueError("compression.gzip.level: must be from 1 to 9, or -1 for the default")
        if self.transactional_id == "":
            raise ValueError("transactional.id: must not be empty")
        if self.enable_idempotence:
            if self.required_acks != -1:
                raise ValueError("acks: an idempotent producer needs all")
            if self.retries == 0:
                raise ValueError("retries: an idempotent producer needs at least 1")
        elif self.transactional_id is not None:
            raise ValueError("enable.idempotence: transactions need idempotence, with acks=all and retries")

    @property
    def required_acks(self) -> int:
        """`acks` as a Produce request has it."""
        return -1 if self.acks == "all" else int(self.acks)

    @property
    def compression_level(self) -> int | None:
        """The level of the chosen codec, or None for its default."""
        name = f"compression_{self.compression_type}_level"
        level: int | None = getattr(self, name, None)
        return None if level == getattr(ProducerConfig, name, None) else level
