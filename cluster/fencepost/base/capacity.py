"""The stated capacity of a broker: what a request costs a handler, and the bandwidth of its network card."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass

HANDLER_COUNT = "num.io.threads"
QUEUE_LIMIT = "queued.max.requests"

_REQUEST_TIME_US_MAX = 60_000_000


@dataclass(frozen=True, slots=True)
class CapacityRule:
    """The limits of one broker. Rates are in bytes per second, and 0 means that a value is not stated."""

    node: str = ""
    request_time_us: int = 0
    handler_rate: float = 0.0
    bandwidth: float = 0.0
    fault: str = ""

    @property
    def limits_handlers(self) -> bool:
        """Whether a request has a cost."""
        return bool(self.request_time_us or self.handler_rate)

    def cost_s(self, size_bytes: int) -> float:
        """Return how long a request of this size occupies a handler."""
        return self.request_time_us / 1e6 + (size_bytes / self.handler_rate if self.handler_rate else 0.0)


def combined(rules: Sequence[CapacityRule]) -> CapacityRule:
    """Take each value from the latest fault that states it, or else from the cluster's own rule."""
    result = CapacityRule()
    for rule in sorted(rules, key=lambda rule: bool(rule.fault)):
        result = CapacityRule(
            rule.node,
            rule.request_time_us or result.request_time_us,
            rule.handler_rate or result.handler_rate,
            rule.bandwidth or result.bandwidth,
        )
    return result


def check_capacity(request_time_us: int | None, handler_rate: float | None, bandwidth: float | None) -> None:
    """Raise ValueError for an impossible value."""
    if request_time_us is not None and not 0 < request_time_us <= _REQUEST_TIME_US_MAX:
        raise ValueError("write a request-time from 1us to 1m, such as 5ms, or leave it out")
    for name, rate in (("handler-rate", handler_rate), ("bandwidth", bandwidth)):
        if rate is not None and rate < 1:
            raise ValueError(f"write a {name} of at least 1B/s, such as 500KB/s, or leave it out")
