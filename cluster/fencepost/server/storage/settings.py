"""A log's configs, parsed once instead of on every append (Kafka: `LogConfig`)."""

from __future__ import annotations

from functools import lru_cache

from msgspec import Struct

from fencepost.base.config.configs import SAFEGUARDS, Configs
from fencepost.base.config.releases import is_removed
from fencepost.base.config.types import LONG_MAX
from fencepost.protocol.records import Compression, RecordRules
from fencepost.server.storage.cleaning_plan import CleaningRules

_CODECS = {"uncompressed": Compression.NONE, **{codec.name.lower(): codec for codec in Compression if codec}}


_LEVELS = {"gzip": "compression.gzip.level", "lz4": "compression.lz4.level", "zstd": "compression.zstd.level"}


def _level(configs: Configs, codec: str) -> int | None:
    """Return a codec's compression level, or None for its default (-1 for gzip)."""
    level = configs.integer(_LEVELS[codec]) if codec in _LEVELS else -1
    return None if codec != "zstd" and level == -1 else level


def _timestamp_limit(configs: Configs, name: str) -> int:
    """Return how far a timestamp may be from the broker's clock. Kafka 3.9 also has one limit for both directions."""
    limit, both = configs.integer(name), "log.message.timestamp.difference.max.ms"
    return configs.integer(both) if limit == LONG_MAX and not is_removed(both, configs.release) else limit


class LogSettings(Struct, frozen=True):
    """The effective configs of one log."""

    segment_bytes: int
    roll_ms: int
    index_interval_bytes: int
    index_bytes_max: int
    flush_messages: int
    flush_ms: int
    batch_bytes_max: int
    record_rules: RecordRules
    codec: int | None
    """The topic's compression codec, or None to keep the producer's."""
    codec_level: int | None
    allows_down_conversion: bool
    producer_expiration_ms: int
    producer_expiration_interval_ms: int
    retention_ms: int
    retention_bytes: int
    delete_delay_ms: int
    is_compacted: bool
    has_safeguards: bool
    cleaning: CleaningRules

    @classmethod
    @lru_cache(maxsize=64)  # all partitions of a topic share one instance
    def of(cls, configs: Configs) -> LogSettings:
        """Parse the broker's configs, with the topic's overrides already applied."""
        is_compacted = "compact" in configs.text("log.cleanup.policy").split(",")
        max_lag_ms = configs.integer("log.cleaner.max.compaction.lag.ms")
        roll_ms = configs.integer("log.roll.ms")
        codec = configs.text("compression.type")
        return cls(
            segment_bytes=configs.integer("log.segment.bytes"),
            # Only closed segments are compacted, so roll in time to meet max.compaction.lag.ms.
            roll_ms=min(roll_ms, max(max_lag_ms, 1)) if is_compacted else roll_ms,
            index_interval_bytes=configs.integer("log.index.interval.bytes"),
            index_bytes_max=configs.integer("log.index.size.max.bytes"),
            flush_messages=configs.integer("log.flush.interval.messages"),
            flush_ms=configs.integer("log.flush.interval.ms"),
            batch_bytes_max=configs.integer("message.max.bytes"),
            record_rules=RecordRules(
                needs_keys=is_compacted,
                stamps_append_time=configs.text("log.message.timestamp.type") == "LogAppendTime",
                before_max_ms=_timestamp_limit(configs, "log.message.timestamp.before.max.ms"),
                after_max_ms=_timestamp_limit(configs, "log.message.timestamp.after.max.ms"),
            ),
            codec=_CODECS.get(codec),
            codec_level=_level(configs, codec),
            allows_down_conversion=configs.flag("log.message.downconversion.enable"),
            producer_expiration_ms=configs.integer("producer.id.expiration.ms"),
            producer_expiration_interval_ms=configs.integer("producer.id.expiration.check.interval.ms"),
            retention_ms=configs.integer("log.retention.ms"),
            retention_bytes=configs.integer("log.retention.bytes"),
            delete_delay_ms=configs.integer("log.segment.delete.delay.ms"),
            is_compacted=is_compacted,
            has_safeguards=configs.flag(SAFEGUARDS),
            cleaning=CleaningRules(
                min_dirty_ratio=configs.decimal("log.cleaner.min.cleanable.ratio"),
                min_lag_ms=configs.integer("log.cleaner.min.compaction.lag.ms"),
                max_lag_ms=max_lag_ms,
                delete_retention_ms=configs.integer("log.cleaner.delete.retention.ms"),
                key_memory_bytes=configs.integer("log.cleaner.dedupe.buffer.size"),
            ),
        )
