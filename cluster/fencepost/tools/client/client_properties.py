"""Translates Java client properties to librdkafka's.

The tables cover different names, units and defaults, and properties that librdkafka lacks. All others are passed on
for librdkafka to validate.
"""

from __future__ import annotations

import re
from collections.abc import Mapping
from dataclasses import dataclass
from difflib import get_close_matches
from enum import Enum

from fencepost.base.config.client_configs import unit, validation_error
from fencepost.lab.errors import LabError
from fencepost.tools.errors import usage


class Role(Enum):
    """The type of client that the properties configure."""

    PRODUCER = "producer"
    CONSUMER = "consumer"
    SHARE_CONSUMER = "share consumer"
    ADMIN = "admin"


@dataclass(frozen=True, slots=True)
class Translated:
    """The properties for librdkafka, and warnings about those that have no effect."""

    properties: dict[str, str]
    notes: tuple[str, ...]


_RENAMED: Mapping[str, str] = {
    "fetch.max.wait.ms": "fetch.wait.max.ms",
    "receive.buffer.bytes": "socket.receive.buffer.bytes",
    "send.buffer.bytes": "socket.send.buffer.bytes",
    "max.request.size": "message.max.bytes",
    "metadata.max.age.ms": "topic.metadata.refresh.interval.ms",  # in librdkafka, the Java name is a cache limit
    "compression.gzip.level": "compression.level",
    "compression.lz4.level": "compression.level",
    "compression.zstd.level": "compression.level",
    "sasl.login.connect.timeout.ms": "socket.connection.setup.timeout.ms",
}

_ALIASES: Mapping[str, str] = {
    "fetch.message.max.bytes": "max.partition.fetch.bytes",
    "queue.buffering.max.ms": "linger.ms",
}
"""The names that librdkafka uses in error messages for properties that it also accepts under Kafka's name."""

_OUT_OF_RANGE = re.compile(r'property "([^"]+)" value.*? is outside allowed range (-?\d+)\.\.(-?\d+)')

_SERIALIZER_NOTE = "lines are text; --key-format and --value-format choose json, avro or protobuf"
_METRICS_NOTE = "it configures the Java client's metrics"

_WITHOUT_EFFECT: Mapping[str, str] = {
    "key.serializer": _SERIALIZER_NOTE,
    "value.serializer": _SERIALIZER_NOTE,
    "key.deserializer": "use --property key.deserializer=",
    "value.deserializer": "use --property value.deserializer=",
    "max.block.ms": "the tool blocks while the buffer is full",
    "max.poll.records": "the tool polls one record at a time",
    "default.api.timeout.ms": "use --timeout or socket.timeout.ms",
    "exclude.internal.topics": "a pattern matches internal topics only when it begins with ^__",
    "metadata.max.idle.ms": "librdkafka expires unused metadata itself",
    "metadata.recovery.strategy": "librdkafka bootstraps again when it needs to",
    "interceptor.classes": "Java classes cannot be loaded",
    "metric.reporters": _METRICS_NOTE,
    "metrics.num.samples": _METRICS_NOTE,
    "metrics.recording.level": _METRICS_NOTE,
    "metrics.sample.window.ms": _METRICS_NOTE,
    "auto.include.jmx.reporter": _METRICS_NOTE,
    "partitioner.ignore.keys": "use partitioner=random",
    "partitioner.adaptive.partitioning.enable": "the sticky partitioner does not measure the brokers",
    "partitioner.availability.timeout.ms": "the sticky partitioner does not measure the brokers",
    "partitioner.rack.aware": "the sticky partitioner does not know racks",
    "bootstrap.resolve.timeout.ms": "librdkafka resolves addresses whenever it connects",
    "buffer.memory.allocation.strategy": "it configures Java's buffer pool",
    "metadata.cluster.check.enable": "librdkafka does not have this check",
    "sasl.oauthbearer.allow.unverified.audience": "only brokers verify tokens",
    "sasl.oauthbearer.allow.unverified.issuer": "only brokers verify tokens",
    "ssl.protocol": "the newest TLS version that both sides support is used",
    "ssl.enabled.protocols": "the newest TLS version that both sides support is used",
    "ssl.keymanager.algorithm": "it configures Java's TLS implementation",
    "ssl.trustmanager.algorithm": "it configures Java's TLS implementation",
    "internal.auto.downgrade.txn.commit": "it is internal to Kafka Streams",
}

_UNSUPPORTED: Mapping[str, str] = {
    "sasl.jaas.config": "Set sasl.username and sasl.password instead.",
    "sasl.client.callback.handler.class": "Java classes cannot be loaded; set sasl.username and sasl.password.",
    "ssl.truststore.location": "Export the certificates as PEM and set ssl.ca.location.",
    "ssl.truststore.password": "Export the certificates as PEM and set ssl.ca.location.",
    "ssl.truststore.type": "Export the certificates as PEM and set ssl.ca.location.",
    "ssl.truststore.certificates": "Set ssl.ca.pem instead.",
    "ssl.keystore.certificate.chain": "Set ssl.certificate.pem instead.",
    "ssl.keystore.key": "Set ssl.key.pem instead.",
}

_ASSIGNORS: Mapping[str, str] = {
    "RangeAssignor": "range",
    "RoundRobinAssignor": "roundrobin",
    "CooperativeStickyAssignor": "cooperative-sticky",
}

_PARTITIONERS: Mapping[str, str] = {
    "DefaultPartitioner": "murmur2_random",
    "RoundRobinPartitioner": "random",
    "UniformStickyPartitioner": "random",
}

_KNOWN = (
    "acks",
    "auto.commit.interval.ms",
    "auto.offset.reset",
    "batch.num.messages",
    "batch.size",
    "bootstrap.servers",
    "buffer.memory",
    "client.id",
    "client.rack",
    "compression.type",
    "connections.max.idle.ms",
    "delivery.timeout.ms",
    "enable.auto.commit",
    "enable.idempotence",
    "fetch.max.bytes",
    "fetch.max.wait.ms",
    "fetch.min.bytes",
    "group.id",
    "group.instance.id",
    "group.protocol",
    "group.remote.assignor",
    "heartbeat.interval.ms",
    "isolation.level",
    "linger.ms",
    "max.in.flight.requests.per.connection",
    "max.partition.fetch.bytes",
    "max.poll.interval.ms",
    "max.request.size",
    "message.max.bytes",
    "metadata.max.age.ms",
    "partitioner",
    "partition.assignment.strategy",
    "receive.buffer.bytes",
    "reconnect.backoff.max.ms",
    "reconnect.backoff.ms",
    "request.timeout.ms",
    "retries",
    "retry.backoff.max.ms",
    "retry.backoff.ms",
    "sasl.mechanism",
    "sasl.password",
    "sasl.username",
    "security.protocol",
    "send.buffer.bytes",
    "session.timeout.ms",
    "socket.timeout.ms",
    "ssl.ca.location",
    "transactional.id",
    "transaction.timeout.ms",
)
"""Candidates for spelling suggestions."""


_LOGIN = re.compile(r"""(\w+)\s*=\s*(?:"((?:\\.|[^"\\])*)"|'([^']*)'|([^\s;]+))""")
_PEM: Mapping[str, tuple[str, ...]] = {
    "ssl.truststore.location": ("ssl.ca.location",),
    "ssl.truststore.certificates": ("ssl.ca.pem",),
    "ssl.keystore.location": ("ssl.certificate.location", "ssl.key.location"),
    "ssl.keystore.certificate.chain": ("ssl.certificate.pem",),
    "ssl.keystore.key": ("ssl.key.pem",),
}
"""Java's properties for PEM files and strings, and their librdkafka equivalents."""


def _translate_security(properties: Mapping[str, str]) -> dict[str, str]:
    """Translate Java's JAAS and certificate properties, where librdkafka has an equivalent."""
    result = dict(properties)
    login = result.get("sasl.jaas.config", "")
    if "LoginModule" in login:
        options = {name: quoted or single or bare for name, quoted, single, bare in _LOGIN.findall(login)}
        if "username" in options and "password" in options:
            del result["sasl.jaas.config"]
            result["sasl.username"] = re.sub(r"\\(.)", r"\1", options["username"])
            result["sasl.password"] = re.sub(r"\\(.)", r"\1", options["password"])
    if result.get("ssl.keystore.type", "").upper() == "PKCS12":  # the only type that librdkafka has
        del result["ssl.keystore.type"]
    for kind in ("truststore", "keystore"):
        if result.get(f"ssl.{kind}.type", "").upper() == "PEM":
            del result[f"ssl.{kind}.type"]
            for name in [name for name in _PEM if name.startswith(f"ssl.{kind}.") and name in result]:
                value = result.pop(name)
                result |= dict.fromkeys(_PEM[name], value)
    return result


def translate(properties: Mapping[str, str], role: Role) -> Translated:
    """Return the properties for librdkafka. Raises LabError (usage) for an unsupported or invalid property."""
    result: dict[str, str] = {}
    notes: list[str] = []
    for name, given in _translate_security(properties).items():
        value = checked(name, given)
        if name in _UNSUPPORTED:
            raise usage(f"Only the Java client supports the property {name}.", _UNSUPPORTED[name])
        if name in _WITHOUT_EFFECT:
            notes.append(f"{name} has no effect: {_WITHOUT_EFFECT[name]}.")
            continue
        result.update(_translated(name, value, role))
    if role is Role.CONSUMER:
        result.setdefault("allow.auto.create.topics", "true")  # Java's default
        result.setdefault("isolation.level", "read_uncommitted")  # Java's default, but not librdkafka's
    if role is Role.PRODUCER:
        result.setdefault("partitioner", "murmur2_random")  # Java's default, so that keys map to the same partitions
        if "enable.idempotence" not in result and _may_be_idempotent(result):
            result["enable.idempotence"] = "true"
    return Translated(result, tuple(notes))


def nearest(reason: str, properties: Mapping[str, str]) -> tuple[str, str] | None:
    """Return the property that librdkafka rejected as out of range and its nearest valid value, or else None.

    Java clients accept wider ranges: -1 for the system's buffer size, or the maximum integer for "never".
    """
    match = _OUT_OF_RANGE.search(reason)
    if match is None:
        return None
    name = _ALIASES.get(match[1], match[1])
    if name not in properties:
        return None
    return name, str(min(max(int(properties[name]), int(match[2])), int(match[3])))


def kafka_name(name: str, properties: Mapping[str, str]) -> str:
    """Map a librdkafka property name back to the Java name that the user gave."""
    names = {**_RENAMED, "request.timeout.ms": "socket.timeout.ms"}
    return next((given for given, renamed in names.items() if renamed == name and given in properties), name)


def not_accepted(reason: str, properties: Mapping[str, str]) -> LabError:
    """Return the error for properties that librdkafka rejects, with a spelling suggestion."""
    reason = reason.strip()
    for name, renamed in _RENAMED.items():
        reason = reason.replace(f'"{renamed}"', f'"{name}"') if renamed in properties else reason
    rejected = [name for name in properties if f'"{name}"' in reason]
    close = get_close_matches(rejected[0], [*_KNOWN, *_WITHOUT_EFFECT], 1) if rejected else []
    if "Invalid value" in reason or "outside allowed range" in reason:
        remedy = "Correct the value; times are in milliseconds, sizes in bytes."
    elif close:
        remedy = f"Did you mean {close[0]}?"
    else:
        remedy = "The tools accept librdkafka's properties, and most of the Java client's."
    return usage(f"Invalid client properties: {reason}.", remedy)


def checked(name: str, value: str) -> str:
    """Return the stripped value. Raises LabError (usage) if Kafka's clients would reject it."""
    value = value.strip()
    reason = validation_error(name, value)
    if reason is not None:
        counted = unit(name)
        remedy = "Correct the value." if counted is None else f"Its unit is {counted}."
        raise usage(f"Invalid value {value} for configuration {name}: {reason}.", remedy)
    return value


def _translated(name: str, value: str, role: Role) -> dict[str, str]:
    if name == "buffer.memory":
        return {"queue.buffering.max.kbytes": str(max(1, int(value) // 1024))}
    if name == "batch.size" and int(value) == 0:  # disables batching in Java
        return {"batch.num.messages": "1"}
    if name == "fetch.max.bytes" and (limit := max(1000, int(value))) < 1_000_000:
        return {name: str(limit), "message.max.bytes": str(limit)}  # message.max.bytes must not be larger
    if name == "request.timeout.ms" and role is not Role.PRODUCER:
        return {"socket.timeout.ms": value}
    if name == "auto.offset.reset" and value == "none":
        return {name: "error"}
    if name == "partition.assignment.strategy":
        return {name: ",".join(_ASSIGNORS.get(_class_name(part), part.strip()) for part in value.split(","))}
    if name == "partitioner.class":
        return {"partitioner": _partitioner(value)}
    if name == "group.protocol":
        return {name: value.lower()}
    if name == "ssl.endpoint.identification.algorithm":
        return {name: value.lower() or "none"}
    return {_RENAMED.get(name, name): value}


def _may_be_idempotent(properties: Mapping[str, str]) -> bool:
    """Java's producer is idempotent unless another property rules it out (`ProducerConfig.postProcessParsedConfig`)."""
    if properties.get("acks", "all") not in ("all", "-1") or properties.get("retries") == "0":
        return False
    in_flight = properties.get("max.in.flight.requests.per.connection", "5")
    return in_flight.isdigit() and int(in_flight) <= 5


def _partitioner(value: str) -> str:
    partitioner = _PARTITIONERS.get(_class_name(value))
    if partitioner is None:
        raise usage(
            f"Unknown partitioner {value}.",
            "Set partitioner to murmur2_random (Java's), consistent_random or random.",
        )
    return partitioner


def _class_name(value: str) -> str:
    return value.strip().rpartition(".")[2]
