"""librdkafka's configs: names, aliases, ranges, defaults and constraints, and what the built-in clients do with each.

The table is closed, because a scenario must not be able to set addresses, credentials or paths.
"""

from __future__ import annotations

import re
from collections.abc import Callable, Collection, Iterator, Mapping
from dataclasses import dataclass
from typing import Literal, cast
from zlib import crc32

from fencepost.client.producer.config import IDEMPOTENT_IN_FLIGHT_MAX
from fencepost.client.producer.fnv1a import fnv1a
from fencepost.client.producer.murmur2 import key_hash
from fencepost.client.rules import LIBRDKAFKA

RELEASE = "2.17"
"""The release that the simulator models."""

Role = Literal["producer", "consumer", "both"]
Support = Literal["modeled", "ignored", "ignored-by-model", "real-only", "default-only"]
"""`ignored` has no effect on any backend. The simulator rejects a `real-only` value that could affect a run, and every
backend rejects a `default-only` value other than the default."""

_TABLE = """
[both modeled]
allow.auto.create.topics - true|false
api.version.request.timeout.ms 10000 1..300000
client.rack - text
connections.max.idle.ms 0 0..
max.in.flight.requests.per.connection,max.in.flight 1000000 1..1000000
message.max.bytes 1000000 1000..1000000000
metadata.max.age.ms 900000 1..86400000
metadata.recovery.rebootstrap.trigger.ms 300000 0..
metadata.recovery.strategy rebootstrap none|rebootstrap
receive.message.max.bytes 100000000 1000..
reconnect.backoff.max.ms 10000 0..3600000
reconnect.backoff.ms 100 0..3600000
retry.backoff.max.ms 1000 1..300000
retry.backoff.ms 100 1..300000
socket.connection.setup.timeout.ms 30000 1000..
socket.timeout.ms 60000 10..300000
topic.metadata.propagation.max.ms 30000 0..3600000
topic.metadata.refresh.interval.ms 300000 -1..3600000
[producer modeled]
batch.num.messages 10000 1..1000000
batch.size 1000000 1..
compression.level -1 -1..12
compression.type,compression.codec none none|gzip|snappy|lz4|zstd|inherit
enable.idempotence false true|false
linger.ms,queue.buffering.max.ms 5 0.0..900000
message.timeout.ms,delivery.timeout.ms 300000 0..
partitioner consistent_random consistent|consistent_random|murmur2|murmur2_random|fnv1a|fnv1a_random|random
queue.buffering.max.kbytes 1048576 1..
queue.buffering.max.messages 100000 0..
request.timeout.ms 30000 1..900000
retries,message.send.max.retries 2147483647 0..
sticky.partitioning.linger.ms 10 0..900000
[consumer modeled]
auto.commit.interval.ms 5000 0..86400000
auto.offset.reset latest earliest|smallest|beginning|latest|largest|end|error
check.crcs false true|false
enable.auto.commit true true|false
enable.auto.offset.store true true|false
fetch.error.backoff.ms 500 0..300000
fetch.max.bytes 52428800 0..2147483135
fetch.min.bytes 1 1..100000000
fetch.queue.backoff.ms 1000 0..300000
fetch.wait.max.ms 500 0..300000
group.instance.id - text
group.protocol classic classic|consumer
group.remote.assignor - text
heartbeat.interval.ms 3000 1..3600000
isolation.level read_committed read_committed|read_uncommitted
max.partition.fetch.bytes,fetch.message.max.bytes 1048576 1..1000000000
max.poll.interval.ms 300000 1..86400000
partition.assignment.strategy range,roundrobin text
queued.max.messages.kbytes 65536 1..2097151
queued.min.messages 100000 1..10000000
session.timeout.ms 45000 1..3600000
[both ignored-by-model]
broker.address.family any any|v4|v6
broker.address.ttl 1000 0..86400000
client.dns.lookup use_all_dns_ips use_all_dns_ips|resolve_canonical_bootstrap_servers_only
enable.metrics.push true true|false
message.copy.max.bytes 65535 0..1000000000
socket.keepalive.enable false true|false
socket.nagle.disable true true|false
socket.receive.buffer.bytes 0 0..100000000
socket.send.buffer.bytes 0 0..100000000
[producer ignored-by-model]
transaction.timeout.ms 60000 1000..
[both ignored]
api.version.fallback.ms 0 0..604800000
broker.version.fallback 0.10.0 text
builtin.features - text
client.software.name - text
client.software.version - text
debug - text
enable.random.seed true true|false
enabled_events 0 0..
internal.termination.signal 0 0..128
log.connection.close true true|false
log.queue false true|false
log.thread.name true true|false
log_level 6 0..7
reconnect.backoff.jitter.ms 0 0..3600000
socket.blocking.max.ms 1000 1..60000
statistics.interval.ms 0 0..86400000
topic.metadata.refresh.fast.cnt 10 0..1000
topic.metadata.refresh.sparse true true|false
[producer ignored]
delivery.report.only.error false true|false
produce.offset.report false true|false
[consumer ignored]
auto.commit.enable true true|false
consume.callback.max.messages 0 0..1000000
enable.partition.eof false true|false
max.poll.records 500 1..
offset.store.path . text
offset.store.sync.interval.ms -1 -1..86400000
[both real-only]
api.version.request true true|false
socket.max.fails 1 0..1000000
topic.metadata.refresh.fast.interval.ms 100 1..60000
[producer real-only]
enable.gapless.guarantee false true|false
queue.buffering.backpressure.threshold 1 1..1000000
queuing.strategy fifo fifo|lifo
[consumer real-only]
coordinator.query.interval.ms 600000 1..3600000
[both default-only]
topic.blacklist - text
[consumer default-only]
group.protocol.type consumer text
offset.store.method broker none|file|broker
"""
"""Under `[role support]`, each line has a name with its aliases, the default or `-`, and the values."""

COUNTERPARTS: Mapping[str, str] = {
    "buffer.memory": "queue.buffering.max.kbytes",
    "compression.gzip.level": "compression.level",
    "compression.lz4.level": "compression.level",
    "compression.zstd.level": "compression.level",
    "default.api.timeout.ms": "socket.timeout.ms",
    "fetch.max.wait.ms": "fetch.wait.max.ms",
    "max.block.ms": "message.timeout.ms",
    "max.request.size": "message.max.bytes",
    "metadata.max.age.ms": "topic.metadata.refresh.interval.ms",
    "partitioner.adaptive.partitioning.enable": "sticky.partitioning.linger.ms",
    "partitioner.class": "partitioner",
    "rebalance.timeout.ms": "max.poll.interval.ms",
    "receive.buffer.bytes": "socket.receive.buffer.bytes",
    "request.timeout.ms": "socket.timeout.ms",
    "send.buffer.bytes": "socket.send.buffer.bytes",
    "socket.connection.setup.timeout.max.ms": "socket.connection.setup.timeout.ms",
}
"""The config that does the job of one of Java's, if it has another name. librdkafka may use Java's name otherwise."""

OFF_AT_ZERO = {
    "connections.max.idle.ms",
    "message.timeout.ms",
    "queue.buffering.max.messages",
    "topic.metadata.refresh.interval.ms",
}
"""The limits and intervals that 0 turns off."""

_SET_BY_THE_RUN = re.compile(
    r"(ssl|sasl|https|security|enable\.ssl|enable\.sasl)\..*|bootstrap\.servers|metadata\.broker\.list|client\.id"
)
_KEY_HASHES: Mapping[str, Callable[[bytes], int]] = {"murmur2": key_hash, "fnv1a": fnv1a}
_INT_MAX = 2**31 - 1
_FETCH_FRAMING_BYTES = 512
_WITHOUT_API_VERSIONS = ("0.6.", "0.7.", "0.8.", "0.9.")
_SHORT_BOOLEANS = {"1": "true", "t": "true", "0": "false", "f": "false"}
_RESETS = {"smallest": "earliest", "beginning": "earliest", "largest": "latest", "end": "latest", "error": "none"}


@dataclass(frozen=True, slots=True)
class Property:
    """One config. A number has `bounds`, an enumeration has `choices`, and a text has neither."""

    names: tuple[str, ...]
    """The usual name, and then its aliases."""
    default: str | None
    bounds: tuple[int, int] | None
    choices: tuple[str, ...]
    role: Role
    support: Support
    allows_fraction: bool = False

    def normalized(self, value: str) -> str:
        """Return a value with the words of an enumeration in lower case, and a Boolean as `true` or `false`."""
        word = value.lower() if self.choices else value
        if word == "inherit" and word in self.choices:  # a topic's codec, from a producer that has no other
            return "none"
        return _SHORT_BOOLEANS.get(word, word) if self.choices == ("true", "false") else word

    def problem(self, value: str) -> str:
        """Return why librdkafka or the built-in clients reject a value, or an empty string."""
        if self.bounds is not None:
            low, high = self.bounds
            pattern = r"-?[0-9]{1,10}(\.[0-9]{1,6})?" if self.allows_fraction else r"-?[0-9]{1,10}"
            is_valid = re.fullmatch(pattern, value) and low <= float(value) <= high
            return "" if is_valid else f"write a number from {low} to {high}"
        is_valid_choice = not self.choices or self.normalized(value) in self.choices
        return "" if is_valid_choice else f"write {' or '.join(self.choices)}"


def _parse(table: str) -> Iterator[Property]:
    for section in table.split("[")[1:]:
        heading, *lines = section.strip().splitlines()
        role, support = heading.rstrip("]").split()
        for names, default, values in map(str.split, lines):
            low, is_number, high = values.partition("..")
            yield Property(
                tuple(names.split(",")),
                None if default == "-" else default,
                (int(float(low)), int(high or _INT_MAX)) if is_number else None,
                tuple(values.split("|")) if "|" in values else (),
                cast("Role", role),
                cast("Support", support),
                allows_fraction="." in low,
            )


PROPERTIES: Mapping[str, Property] = {name: each for each in _parse(_TABLE) for name in each.names}
"""By name and by alias."""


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
