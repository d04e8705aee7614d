"""The replication rate limit for one direction on a broker (KIP-73; Kafka: `ReplicationQuotaManager`).

As in Kafka, `follower.replication.throttled.rate` applies to every fetch. For throttles and quotas, a response that
reaches its size limit counts with that size.
"""

from __future__ import annotations

from fencepost.base.config.configs import Configs
from fencepost.server.rate import Rate

UNLIMITED = 2**63 - 1

_REPLICATION_WINDOWS = ("replication.quota.window.num", "replication.quota.window.size.seconds")
MOVE_WINDOWS = ("alter.log.dirs.replication.quota.window.num", "alter.log.dirs.replication.quota.window.size.seconds")


class Throttle:
    """A limit in bytes per second, measured over the recent sample windows. `name` is the config that sets it."""

    def __init__(self, name: str, configs: Configs, windows: tuple[str, str] = _REPLICATION_WINDOWS) -> None:
        self._name = name
        count, seconds = map(configs.integer, windows)
        self._rate = Rate(count, 1000 * seconds)
        self._limit = UNLIMITED
        self.reconfigure(configs)

    def reconfigure(self, configs: Configs) -> None:
        self._limit = configs.integer(self._name)

    def record(self, size_bytes: int, now_ms: int) -> None:
        """Record bytes sent or fetched for throttled replicas."""
        self._rate.record(size_bytes, now_ms)

    def is_exceeded(self, now_ms: int) -> bool:
        """Whether the measured rate exceeds the limit. The rate is averaged over at least one window."""
        if self._limit == UNLIMITED:
            return False
        return self._rate.amount(now_ms) * 1000 > self._limit * self._rate.simple_span_ms(now_ms)
