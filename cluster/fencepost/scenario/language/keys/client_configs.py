"""The Kafka client configs that workloads accept, and their validation.

A config that the chosen library cannot apply is rejected. Only those of newer Java clients, and those of librdkafka
that cannot affect a run, are ignored, with a warning.
The lists are closed because a scenario must not be able to set addresses, credentials or librdkafka's plugin paths.
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping

from fencepost.base.config.client_configs import BOOLEANS, JAVA, NUMBERS, Role, tagged, validation_error
from fencepost.base.config.release_changes import CLIENT_ADDED_IN
from fencepost.base.config.types import reset_duration_ms
from fencepost.base.kafka_releases import RESET_BY_DURATION, SHARE_CONSUMERS, is_at_least
from fencepost.client.consumer.config import ConsumerConfig, ShareConsumerConfig, assignor_names
from fencepost.client.producer.config import ProducerConfig
from fencepost.lab.selectors import did_you_mean
from fencepost.scenario.language.keys.clients import CONSUMER_PREFIX, PRODUCER_PREFIX, Client, split_prefix
from fencepost.scenario.language.keys.librdkafka_configs import COUNTERPARTS, PROPERTIES, is_set_by_the_run, names_for

ConfigTable = Mapping[str, tuple[str, type]]
"""Maps Kafka's config names to aiokafka's argument names and types."""


def _aiokafka_configs(role: Role) -> ConfigTable:
    table = {}
    for name, spelled in tagged("aiokafka").items():
        if JAVA[name].role in (role, "both"):
            is_number = name in NUMBERS or name.endswith(".ms")
            kind = int if is_number else bool if name in BOOLEANS else str
            table[name] = spelled[0] if spelled else name.replace(".", "_"), kind
    return table


PRODUCER_CONFIGS = _aiokafka_configs("producer")
CONSUMER_CONFIGS = _aiokafka_configs("consumer")

ASSIGNORS = "partition.assignment.strategy"
DELIVERY_TIMEOUT = "delivery.timeout.ms"
"""aiokafka lacks it and retries for `request.timeout.ms`. The transactional workload enforces it itself."""

LIBRDKAFKA_PRODUCER = names_for("producer")
LIBRDKAFKA_CONSUMER = names_for("consumer")
_UNUSED_BY_MODEL_PRODUCER = ("client.rack",)
_UNUSED_BY_MODEL_CONSUMER = ("max.in.flight.requests.per.connection", "topic.metadata.propagation.max.ms")
"""librdkafka has these for both roles, and its model reads them only in the other one."""

JAVA_PRODUCER = frozenset(ProducerConfig.names()) - {"acks", "client.id", "transactional.id", "partitioner.ignore.keys"}
JAVA_CONSUMER = frozenset(ConsumerConfig.names()) - {"client.id", "group.id"}
SHARE_CONSUMER = frozenset(ShareConsumerConfig.names()) - {"client.id", "group.id"}

_NEWER_COMMON = frozenset({"bootstrap.resolve.timeout.ms", "metadata.cluster.check.enable"})
_NEWER_PRODUCER = _NEWER_COMMON | {"buffer.memory.allocation.strategy", "client.rack", "partitioner.rack.aware"}
"""The configs that the Java clients of Kafka 4.4 added. Those of 4.3 added none."""

_PRODUCERS = {"java": JAVA_PRODUCER, "aiokafka": frozenset(PRODUCER_CONFIGS), "librdkafka": LIBRDKAFKA_PRODUCER}
_CONSUMERS = {"java": JAVA_CONSUMER, "aiokafka": frozenset(CONSUMER_CONFIGS), "librdkafka": LIBRDKAFKA_CONSUMER}

_ANY_PRODUCER = _NEWER_PRODUCER.union(JAVA_PRODUCER, PRODUCER_CONFIGS)
_ANY_CONSUMER = SHARE_CONSUMER.union(_NEWER_COMMON, JAVA_CONSUMER, CONSUMER_CONFIGS)
CLIENT_CONFIGS = _ANY_PRODUCER | _ANY_CONSUMER | (PROPERTIES.keys() - {"message.max.bytes", "partitioner"})
"""The configs that any built-in client accepts, except two that are more often meant for brokers, or as a key."""

_MEMBERSHIP = {name for name, needs in tagged("needs").items() if "group" in needs}
_FIXED_IN_A_COPY = {"auto.commit.interval.ms", "enable.auto.commit", "enable.idempotence"}
CLASSIC_ONLY = {name for name, needs in tagged("needs").items() if "classic" in needs}
_SCENARIO_KEYS = {
    "acks": "acks",
    "request.required.acks": "acks",
    "group.id": "group",
    "transactional.id": "transactional-id",
}
_SET_BY_THE_SHARE_GROUP = {
    "auto.offset.reset": "group.share.auto.offset.reset",
    "heartbeat.interval.ms": "group.share.heartbeat.interval.ms",
    "isolation.level": "group.share.isolation.level",
    "session.timeout.ms": "group.share.session.timeout.ms",
}
_SESSION_TIMEOUT_MS = {"java": 45_000, "aiokafka": 10_000, "librdkafka": 45_000}
_LIBRARY_ASSIGNORS = {
    "java": ("range", "roundrobin", "sticky", "cooperative-sticky"),
    "aiokafka": ("range", "roundrobin", "sticky"),
}


def accepted_configs(client: Client, library: str) -> set[str]:
    """Return the configs that a client can set with a library."""
    if client.share_group is not None:
        return set(SHARE_CONSUMER | _NEWER_COMMON if library == "java" else ())
    accepted = set(_newer_configs(client) if library == "java" else ())
    if client.writes:
        accepted.update(_PRODUCERS[library])
    if client.read_topics:
        accepted.update(_CONSUMERS[library])
    if client.transactional_id is not None:
        accepted.add(DELIVERY_TIMEOUT)
    if client.transact is not None:
        accepted -= _FIXED_IN_A_COPY | _MEMBERSHIP if client.group is None else _FIXED_IN_A_COPY
    if client.to is not None:
        accepted |= {name for name in client.config if split_prefix(name)[1] in accepted}
    return accepted


def prefixes_for(library: str, config: str) -> list[str]:
    """Return the prefixes of the sides of a copier that have a config."""
    sides = {PRODUCER_PREFIX: _PRODUCERS[library], CONSUMER_PREFIX: _CONSUMERS[library]}
    return [prefix for prefix, names in sides.items() if config in names]


def _newer_configs(client: Client) -> frozenset[str]:
    newer = _NEWER_PRODUCER if client.writes else _NEWER_COMMON
    return newer - JAVA_CONSUMER if client.read_topics else newer


def ignored_client_configs(clients: Mapping[str, Client], *, is_simulated: bool = True) -> Iterator[str]:
    """Yield a warning for each config that is accepted, but has no effect."""
    for name, client in clients.items():
        if client.library == "librdkafka":
            of_sides = (_ignored_by_librdkafka(name, side, is_simulated=is_simulated) for side in client.sides)
            yield from dict.fromkeys(warning for warnings in of_sides for warning in warnings)
            continue
        for config in sorted(_newer_configs(client).intersection(client.merged_config)):
            yield f"{config} of {name} is ignored: Kafka 4.4 added it, and the built-in clients lack it"


def _ignored_by_librdkafka(name: str, client: Client, *, is_simulated: bool) -> Iterator[str]:
    own = accepted_configs(client, "librdkafka")
    for config in sorted(client.config):
        support = PROPERTIES[config].support
        if config == "request.timeout.ms" and "socket.timeout.ms" not in client.config:
            yield (
                f"request.timeout.ms of {name} does not limit how long librdkafka waits for a response: "
                f"that is {client.librdkafka.limit('socket.timeout.ms')}, which is not set"
            )
        if config not in own:
            yield f"{config} of {name} is ignored: it is for a {PROPERTIES[config].role}"
        elif config == "max.poll.records":
            if client.transact is None:  # a copier collects that many for a transaction
                yield f"max.poll.records of {name} is ignored: a poll of librdkafka returns one record"
        elif support == "ignored":
            yield f"{config} of {name} is ignored: it cannot affect a run"
        elif config == "partitioner" and not _applies_partitioner(client):
            yield f"partitioner of {name} is ignored: the workload applies it only to a list of keys"
        elif config == "sticky.partitioning.linger.ms" and client.partitioner != "sticky":
            yield f"{config} of {name} is ignored: it needs partitioner: sticky, next to config"
        elif is_simulated and _is_ignored_by_model(client, config):
            yield f"{config} of {name} is ignored: it cannot affect the simulator's model of librdkafka"


def _applies_partitioner(client: Client) -> bool:
    scatters_keys = client.ignores_keys and client.keys is not None
    return isinstance(client.keys, list) or client.is_plain_copier or scatters_keys


def _is_ignored_by_model(client: Client, config: str) -> bool:
    definition = PROPERTIES[config]
    unused = _UNUSED_BY_MODEL_PRODUCER if client.writes else _UNUSED_BY_MODEL_CONSUMER
    is_unused = client.to is None and definition.names[0] in unused
    if definition.support == "real-only":
        return config not in unmodeled_configs(client)
    return definition.support == "ignored-by-model" or is_unused


def unmodeled_configs(client: Client) -> list[str]:
    """Return the configs of a librdkafka client that could affect a run, and that the simulator's model lacks."""
    return client.librdkafka.changed("real-only", accepted_configs(client, "librdkafka"))


def check_client(client: Client, topics: Mapping[str, int]) -> None:
    """Raise ValueError if a client uses an unknown topic, or a config that is invalid or would have no effect."""
    for topic in client.read_topics or (client.topic,):
        if topic not in topics:
            raise ValueError(f"unknown topic {topic!r}{did_you_mean(topic, topics)}")
        if client.partition is not None and client.partition >= topics[topic]:
            raise ValueError(f"{topic} has {topics[topic]} partitions, counted from 0")
    if client.is_plain_copier and client.to not in topics:
        raise ValueError(f"to: unknown topic {client.to!r}{did_you_mean(client.to or '', topics)}")
    if client.transact is not None and topics.get(client.to or "", 0) < topics[client.topic]:
        raise ValueError(f"to/{client.to}: a copy needs a topic with at least as many partitions as {client.topic}")
    _check_prefixes(client)
    _check_configs(client)
    if client.version is not None:
        _check_release(client, client.version)


def _check_prefixes(client: Client) -> None:
    for name in client.config:
        prefix, config = split_prefix(name)
        if prefix and client.to is None:
            raise ValueError(f"config/{name}: only a copier has a producer and a consumer: write {config}")
        owners = prefixes_for(client.library, config)
        if prefix and owners and prefix not in owners:
            raise ValueError(f"config/{name}: it is for a {owners[0].rstrip('.')}: write {owners[0]}{config}")


def _check_release(client: Client, release: str) -> None:
    """Raise ValueError if a client uses something that the Java client of its release lacks."""
    added_in = {f"config/{name}": since for name, since in CLIENT_ADDED_IN.items() if name in client.merged_config}
    if client.merged_config.get("auto.offset.reset", "").startswith("by_duration"):
        added_in["config/auto.offset.reset: by_duration"] = RESET_BY_DURATION.since
    if client.share_group is not None:
        added_in["share-group"] = SHARE_CONSUMERS.since
    for key, since in added_in.items():
        if not is_at_least(release, since):
            raise ValueError(f"{key} needs a client of version {since} or later, not {release}")


def _check_configs(client: Client) -> None:
    for stated, value in client.config.items():
        _, name = split_prefix(stated)
        if problem := _name_problem(client, name):
            raise ValueError(f"config/{stated}: {problem}")
        if problem := _value_problem(client, name, value):
            raise ValueError(f"config/{stated}: {value!r}: {problem}")
    if client.library == "librdkafka":
        _check_librdkafka_configs(client)
    heartbeat, session = heartbeat_and_session_ms(client)
    if client.group is not None and heartbeat >= session:
        raise ValueError(f"config/heartbeat.interval.ms: {heartbeat} must be less than session.timeout.ms, {session}")
    if client.writes and client.transact is None and client.is_idempotent and client.acks != "all":
        raise ValueError(f"{'transactional-id' if client.is_transactional else 'enable.idempotence'} needs acks: all")
    if client.library == "java":
        _check_java_configs(client)


def heartbeat_and_session_ms(client: Client) -> tuple[int, int]:
    """Return the heartbeat interval and the session timeout that a client has as a classic member."""
    heartbeat_ms = int(client.merged_config.get("heartbeat.interval.ms", 3_000))
    return heartbeat_ms, int(client.merged_config.get("session.timeout.ms", _SESSION_TIMEOUT_MS[client.library]))


def _check_librdkafka_configs(client: Client) -> None:
    settings, own = client.librdkafka, accepted_configs(client, "librdkafka")
    problems = [
        *(client.as_producer.librdkafka.conflicts("producer") if client.writes else ()),
        *(client.as_consumer.librdkafka.conflicts("consumer") if client.read_topics else ()),
        *(f"{name}: the built-in clients need its default" for name in settings.changed("default-only", own)),
    ]
    has_random_choice = (settings.text("partitioner") or "").endswith("random")
    if client.partitioner == "sticky" and not has_random_choice:
        problems.append("partitioner: it sends all records without a key to one partition: use the key partition")
    if problems:
        raise ValueError(f"config/{problems[0]}")


def _check_java_configs(client: Client) -> None:
    """Build the configs as a run does, so that it cannot reject any that were accepted here."""
    try:
        if client.writes:
            ProducerConfig.from_properties(client.as_producer.producer_properties | _transactions_of_a_copy(client))
        if client.share_group is not None:
            ShareConsumerConfig.from_properties(client.consumer_properties)
        elif client.read_topics:
            ConsumerConfig.from_properties(client.as_consumer.consumer_properties)
    except ValueError as error:
        raise ValueError(f"config/{error}") from None


def _transactions_of_a_copy(client: Client) -> dict[str, str]:
    return {} if client.transact is None else {"acks": "all", "transactional.id": "copy"}


def _name_problem(client: Client, name: str) -> str:
    accepted = accepted_configs(client, client.library)
    if name in _SCENARIO_KEYS:
        return f"not a config of this client: use the key {_SCENARIO_KEYS[name]}, next to config"
    if client.share_group is not None and name in _SET_BY_THE_SHARE_GROUP:
        return f"the broker sets this for a share group: put {_SET_BY_THE_SHARE_GROUP[name]} in cluster/config"
    if client.transact is not None and client.group is None and name in _MEMBERSHIP - _FIXED_IN_A_COPY:
        return "needs a consumer group: add group: NAME"
    if client.library == "librdkafka" and name not in PROPERTIES:
        return _unknown_to_librdkafka(name, accepted)
    if client.library == "librdkafka" and name not in accepted and client.transact is None:
        return ""  # it is for the other role, which librdkafka accepts too
    if name not in accepted:
        return f"not a config of this client{_who_accepts(client, name) or did_you_mean(name, sorted(accepted))}"
    if client.group is None and (name in _MEMBERSHIP or (name == "enable.auto.commit" and client.is_enabled(name))):
        return "needs a consumer group: add group: NAME"
    is_classic = client.merged_config.get("group.protocol", "classic").lower() == "classic"
    if name in CLASSIC_ONLY and not is_classic:
        return "the broker sets this when group.protocol is consumer"
    return "needs group.protocol: consumer" if name == "group.remote.assignor" and is_classic else ""


def _unknown_to_librdkafka(name: str, accepted: set[str]) -> str:
    if name in COUNTERPARTS:
        return f"librdkafka does not have this config of the Java client: its counterpart is {COUNTERPARTS[name]}"
    if name in CLIENT_CONFIGS:
        return "librdkafka does not have this config of the Java client, and has no counterpart: leave it out"
    if is_set_by_the_run(name):
        return "not a config of this client: the run sets its name, addresses and credentials"
    return f"not a config of this client{did_you_mean(name, sorted(accepted))}"


def _who_accepts(client: Client, name: str) -> str:
    if role := role_problem(name, {"produce": client.produce, "consume": client.consume, "to": client.to}):
        return f"; {role}"
    others = [library for library in _PRODUCERS if name in accepted_configs(client, library)]
    return f"; it needs library: {' or '.join(others)}" if others else ""


def role_problem(name: str, client: Mapping[str, object]) -> str:
    """Say which role a config is for, if a client with some keys has only the other one. A copy has both."""
    if client.get("consume") and not client.get("to") and name in _ANY_PRODUCER - _ANY_CONSUMER:
        return "it is for a producer"
    if client.get("produce") and name in _ANY_CONSUMER - _ANY_PRODUCER:
        return "it is for a consumer"
    return ""


def _value_problem(client: Client, name: str, value: str) -> str:
    if name == "group.instance.id" and not value:
        return "must not be empty"
    if client.library == "librdkafka":
        return PROPERTIES[name].problem(value)
    if problem := validation_error(name, value):
        return problem
    assignors = _LIBRARY_ASSIGNORS[client.library]
    if name == ASSIGNORS and not set(assignor_names(value)) <= set(assignors):
        return f"the assignors of {client.library} are {', '.join(assignors)}"
    if name == "auto.offset.reset" and value.startswith("by_duration:"):
        if client.library != "java":
            return f"{client.library} starts at the earliest or the latest offset; by_duration needs library: java"
        return "write an ISO 8601 duration, as in by_duration:PT1H" if reset_duration_ms(value) is None else ""
    if name == "rebalance.timeout.ms" and not value.isdecimal():
        return "write a number of milliseconds"
    return ""
