"""The replication rate limit for one direction on a broker (KIP-73; Kafka: `ReplicationQuotaManager`)."""

from __future__ import annotations

from collections import deque

from fencepost.base.config.configs import Configs

UNLIMITED = 2**63 - 1


class Throttle:
    """A limit in bytes per second, measured over the recent sample windows. `name` is the config that sets it."""

    def __init__(self, name: str, configs: Configs) -> None:
        self._name = name
        self._windows = configs.integer("replication.quota.window.num")
        self._window_ms = 1000 * configs.integer("replication.quota.window.size.seconds")
        self._samples: deque[list[int]] = deque()  # [window start, bytes], oldest first
        self._limit = UNLIMITED
        self.reconfigure(configs)

    def reconfigure(self, configs: Configs) -> None:
        self._limit = configs.integer(self._name)

    def record(self, size_bytes: int, now_ms: int) -> None:
        """Record bytes sent or fetched for throttled replicas."""
        if not self._samples or now_ms - self._samples[-1][0] >= self._window_ms:
            self._samples.append([now_ms, 0])
        self._samples[-1][1] += size_bytes

    def is_exceeded(self, now_ms: int) -> bool:
        """Whether the measured rate exceeds the limit. The rate is averaged over at least one window."""
        if self._limit == UNLIMITED:
            return False
        while self._samples and now_ms - self._samples[0][0] >= self._windows * self._window_ms:
            self._samples.popleft()
        if not self._samples:
            return False
        span_ms = max(now_ms - self._samples[0][0], self._window_ms)
        return sum(size_bytes for _, size_bytes in self._samples) * 1000 > self._limit * span_ms
