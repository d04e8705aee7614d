"""Produce and fetch byte-rate quotas (KIP-13, KIP-124, KIP-219).

A client over its quota gets an immediate response with `throttle_time_ms`, and its connection is muted for that long. A
throttled fetch returns no records. Nothing is measured while there are no quotas.

The most specific quota applies, in Kafka's order: user and client ID, user, client ID, with names before defaults. An
unauthenticated client is the user ANONYMOUS.
"""

from __future__ import annotations

from collections.abc import Mapping

from fencepost.base.config.configs import Configs
from fencepost.base.limits import CLIENT_METERS_MAX
from fencepost.server.metadata import MetadataImage, QuotaEntity, quota_entity
from fencepost.server.rate import Rate

PRODUCE, FETCH = "producer_byte_rate", "consumer_byte_rate"


class QuotaSensor:
    """Measures one client, or the clients that share a quota, against a limit (Kafka: `Sensor`)."""

    def __init__(self, rate: Rate, limit: float, burst_ms: int) -> None:
        self.limit = limit
        self._rate = rate
        self._burst_ms = burst_ms

    @property
    def burst_bytes(self) -> int:
        """The largest fetch that can stay within the quota."""
        return int(self.limit * self._burst_ms / 1000)

    def charge(self, size_bytes: int, now_ms: int) -> int:
        """Record bytes, and return the throttle time in milliseconds; 0 if the client is within its quota."""
        self._rate.record(size_bytes, now_ms)
        span_ms = self._rate.span_ms(now_ms)
        rate = self._rate.amount(now_ms) * 1000 / span_ms
        return round((rate - self.limit) / self.limit * span_ms) if rate > self.limit else 0

    def charge_unless_throttled(self, size_bytes: int, now_ms: int) -> int:
        """Like `charge`, for a fetch. A throttled fetch gets no records, so its bytes are not counted.

        As in Kafka, a batch that exceeds the quota of a whole measuring period is therefore never delivered.
        """
        throttle_ms = self.charge(size_bytes, now_ms)
        if throttle_ms > 0:
            self._rate.record(-size_bytes, now_ms)
        return throttle_ms


class ClientQuotas:
    """A broker's client quotas, from the metadata (Kafka: `ClientQuotaManager`)."""

    def __init__(self, configs: Configs) -> None:
        self.is_enforced = False
        self._windows = configs.integer("quota.window.num")
        self._window_ms = 1000 * configs.integer("quota.window.size.seconds")
        self._limits: Mapping[QuotaEntity, Mapping[str, float]] = {}
        self._rates: dict[tuple[str, QuotaEntity], Rate] = {}
        self._sensors: dict[tuple[str, str, str], QuotaSensor | None] = {}

    def image_changed(self, image: MetadataImage) -> None:
        """Apply changed quotas, keeping the measured rates."""
        if image.client_quotas is not self._limits:
            self._limits = image.client_quotas
            self.is_enforced = bool(self._limits)
            self._sensors.clear()

    def sensor(self, kind: str, principal: str, client_id: str | None) -> QuotaSensor | None:
        """Return the sensor for this client; None if no quota applies."""
        if not self.is_enforced:
            return None
        key = (kind, principal.partition(":")[2], client_id or "")
        if key not in self._sensors:
            if len(self._sensors) >= CLIENT_METERS_MAX:
                del self._sensors[next(iter(self._sensors))]
            self._sensors[key] = self._new_sensor(*key)
        return self._sensors[key]

    def _new_sensor(self, kind: str, user: str, client_id: str) -> QuotaSensor | None:
        for user_match, client_match in _CANDIDATES:
            names = (
                ("user", user if user_match == "named" else None),
                ("client-id", client_id if client_match == "named" else None),
            )
            entity = quota_entity(
                name for name, match in zip(names, (user_match, client_match), strict=True) if match != "any"
            )
            limit = self._limits.get(entity, {}).get(kind)
            if limit is not None:
                # All clients of a user share the quota, unless its entity includes a client ID.
                shared = quota_entity((type_, user if type_ == "user" else client_id) for type_, _ in entity)
                return QuotaSensor(self._rate(kind, shared), limit, (self._windows - 1) * self._window_ms)
        return None

    def _rate(self, kind: str, shared: QuotaEntity) -> Rate:
        if (kind, shared) not in self._rates:
            if len(self._rates) >= CLIENT_METERS_MAX:
                del self._rates[next(iter(self._rates))]
            self._rates[kind, shared] = Rate(self._windows, self._window_ms)
        return self._rates[kind, shared]


_CANDIDATES = (
    ("named", "named"),
    ("named", "default"),
    ("named", "any"),
    ("default", "named"),
    ("default", "default"),
    ("default", "any"),
    ("any", "named"),
    ("any", "default"),
)
"""How a quota entity matches the user and the client ID, most specific first (Kafka: `DefaultQuotaCallback`)."""
