"""librdkafka's configs by name, the defaults that depend on others, and the combinations that it rejects."""

from __future__ import annotations

import re
from collections.abc import Callable, Collection, Iterator, Mapping
from dataclasses import dataclass
from zlib import crc32

from fencepost.base.config.client_configs import ENTRIES, JAVA, Property, Role, Support
from fencepost.client.producer.config import IDEMPOTENT_IN_FLIGHT_MAX
from fencepost.client.producer.fnv1a import fnv1a
from fencepost.client.producer.murmur2 import key_hash
from fencepost.client.rules import LIBRDKAFKA

RELEASE = "2.17"
"""The release that the simulator models."""

PROPERTIES: Mapping[str, Property] = {
    name: entry.librdkafka for entry in ENTRIES if entry.librdkafka for name in entry.librdkafka.names
}
"""By name and by alias."""

COUNTERPARTS: Mapping[str, str] = {name: own for name in sorted(JAVA) if (own := JAVA[name].counterpart)}
"""The config that does the job of one of Java's, if it has another name. librdkafka may use Java's name otherwise."""

_SET_BY_THE_RUN = re.compile(
    r"(ssl|sasl|https|security|enable\.ssl|enable\.sasl)\..*|bootstrap\.servers|metadata\.broker\.list|client\.id"
)
_KEY_HASHES: Mapping[str, Callable[[bytes], int]] = {"murmur2": key_hash, "fnv1a": fnv1a}
_FETCH_FRAMING_BYTES = 512
_WITHOUT_API_VERSIONS = ("0.6.", "0.7.", "0.8.", "0.9.")
_RESETS = {"smallest": "earliest", "beginning": "earliest", "largest": "latest", "end": "latest", "error": "none"}


def names_for(role: Role) -> frozenset[str]:
    """Return the names and aliases that a producer or a consumer has."""
    return frozenset(name for name, each in PROPERTIES.items() if each.role in (role, "both"))


def is_set_by_the_run(name: str) -> bool:
    """Return whether a config is an address, a credential or an identity."""
    return _SET_BY_THE_RUN.fullmatch(name) is not None


@dataclass(frozen=True, slots=True)
class Settings:
    """The configs that a client states, each of them valid, and the defaults that follow from them."""

    stated: Mapping[str, str]
    is_transactional: bool = False

    def spelling(self, name: str) -> str:
        """Return the alias under which a config is stated, or else its usual name."""
        names = PROPERTIES[name].names
        return next((alias for alias in names if alias in self.stated), names[0])

    def is_stated(self, name: str) -> bool:
        """Return whether a config is stated under any alias."""
        return self.spelling(name) in self.stated

    def text(self, name: str) -> str | None:
        """Return the value in effect, normalized."""
        definition = PROPERTIES[name]
        value = self.stated.get(self.spelling(name))
        if value is not None:
            return definition.normalized(value)
        derived = self._derived_default(definition.names[0])
        return definition.default if derived is None else str(derived)

    def number(self, name: str) -> int:
        """Return a number, rounded to a whole one."""
        return round(float(self.text(name) or 0))

    def flag(self, name: str) -> bool:
        """Return a Boolean."""
        return self.text(name) == "true"

    def limit(self, name: str) -> str:
        """Return a config as `name=value`, in the user's spelling."""
        return f"{self.spelling(name)}={self.text(name)}"

    @property
    def offset_reset(self) -> str:
        """`auto.offset.reset` in the Java client's words."""
        value = self.text("auto.offset.reset") or ""
        return _RESETS.get(value, value)

    @property
    def key_hash(self) -> Callable[[bytes], int]:
        """The hash of the partitioner. `random` has none, and gets the default one."""
        return _KEY_HASHES.get(str(self.text("partitioner")).removesuffix("_random"), crc32)

    def _derived_default(self, name: str) -> int | str | None:
        match name:
            case "enable.idempotence" if self.is_transactional:
                return "true"
            case "socket.timeout.ms" if self.is_transactional:
                return max(self.number("transaction.timeout.ms") - 100, 900)
            case "message.timeout.ms" if self.is_transactional:
                return self.number("transaction.timeout.ms")
            case "max.in.flight.requests.per.connection" if self.flag("enable.idempotence"):
                return IDEMPOTENT_IN_FLIGHT_MAX
            case "linger.ms" if 0 < self.number("message.timeout.ms") <= int(PROPERTIES[name].default or 0):
                return self.number("message.timeout.ms") - 1
            case "sticky.partitioning.linger.ms":
                return min(2 * self.number("linger.ms"), 900_000)
            case "metadata.max.age.ms" if self.number("topic.metadata.refresh.interval.ms") > 0:
                return 3 * self.number("topic.metadata.refresh.interval.ms")
            case "fetch.max.bytes":
                queue_bytes = 1024 * self.number("queued.max.messages.kbytes")
                return max(min(int(PROPERTIES[name].default or 0), queue_bytes), self.number("message.max.bytes"))
            case "receive.message.max.bytes":
                return max(int(PROPERTIES[name].default or 0), self.number("fetch.max.bytes") + _FETCH_FRAMING_BYTES)
        return None

    def conflicts(self, role: Role) -> Iterator[str]:
        """Yield each combination with which librdkafka refuses to create a client, as `name: problem`."""
        for name in self.stated:
            if (first := self.spelling(name)) != name:
                yield f"{name}: it is another name for {first}: state only one of them"
        yield from self._at_least("reconnect.backoff.max.ms", "reconnect.backoff.ms")
        if role == "producer":
            yield from self._producer_conflicts()
            return
        if self.text("group.protocol") == "classic":
            yield from self._at_least("max.poll.interval.ms", "session.timeout.ms")
        yield from self._at_least("fetch.max.bytes", "message.max.bytes")
        yield from self._at_least("receive.message.max.bytes", "fetch.max.bytes", margin=_FETCH_FRAMING_BYTES)
        assignors = {name.strip() for name in (self.text("partition.assignment.strategy") or "").split(",")}
        if not (assignors <= {"range", "roundrobin"} or assignors == {"cooperative-sticky"}):
            yield "partition.assignment.strategy: write range, roundrobin or both, or else only cooperative-sticky"

    def _producer_conflicts(self) -> Iterator[str]:
        if self.number("message.timeout.ms"):
            yield from self._at_least("message.timeout.ms", "linger.ms", margin=1)
        if self.is_transactional:
            yield from self._at_least("transaction.timeout.ms", "message.timeout.ms")
            yield from self._at_least("transaction.timeout.ms", "socket.timeout.ms", margin=-100)
        if self.flag("enable.idempotence"):
            if self.number("max.in.flight") > IDEMPOTENT_IN_FLIGHT_MAX:
                yield f"{self.spelling('max.in.flight')}: an idempotent producer allows at most 5"
            if not self.number("retries"):
                yield f"{self.spelling('retries')}: an idempotent producer needs at least 1"
            if self.number("queue.buffering.backpressure.threshold") > 1:
                yield "queue.buffering.backpressure.threshold: an idempotent producer needs 1"
            if self.text("queuing.strategy") != "fifo":
                yield "queuing.strategy: an idempotent producer needs fifo"
        elif self.is_transactional:
            yield "enable.idempotence: transactions need idempotence"
        elif self.flag("enable.gapless.guarantee"):
            yield "enable.gapless.guarantee: it needs enable.idempotence: true"

    def _at_least(self, name: str, other: str, margin: int = 0) -> Iterator[str]:
        if self.number(name) < (lowest := self.number(other) + margin):
            yield f"{self.spelling(name)}: {self.text(name)} must be at least {lowest}, because of {self.limit(other)}"

    def changed(self, support: Support, names: Collection[str]) -> list[str]:
        """Return those of some configs that have a support, and a value that acts differently from the default."""
        stated = [name for name in self.stated if name in names and PROPERTIES[name].support == support]
        return [name for name in stated if not self._acts_like_default(name)]

    def _acts_like_default(self, name: str) -> bool:
        match name:
            case "api.version.request":  # librdkafka sends the request anyway if the fallback release supports it
                return self.flag(name) or not str(self.text("broker.version.fallback")).startswith(
                    _WITHOUT_API_VERSIONS
                )
            case "coordinator.query.interval.ms":  # an earlier query could end the wait for a silent coordinator
                return self.number(name) >= int(PROPERTIES[name].default or 0)
            case "topic.metadata.refresh.fast.interval.ms":  # it can only delay a refresh, and by no more than this
                return self.number(name) <= LIBRDKAFKA.scan_interval_ms
        return self.text(name) == PROPERTIES[name].default
