"""The keys of a built-in workload in a scenario's `clients` section."""

from __future__ import annotations

import math
from collections.abc import Callable, Collection, Mapping
from typing import Annotated, Literal, TypeVar

from pydantic import BeforeValidator, Field, model_validator

from fencepost.base.config.releases import client_defaults
from fencepost.base.fault_catalogue import GRACE_PERIOD_US
from fencepost.base.kafka_releases import IN_FLIGHT_LIMIT_IS_AN_ERROR
from fencepost.client.consumer.config import ConsumerConfig, ShareConsumerConfig
from fencepost.client.producer.config import IDEMPOTENT_IN_FLIGHT_MAX, ProducerConfig
from fencepost.client.producer.murmur2 import key_hash
from fencepost.lab.quantities import parse_rate_per_second
from fencepost.lab.strict_models import ConfigText, Strict
from fencepost.scenario.language.keys.cluster import KafkaVersion
from fencepost.scenario.language.keys.config_from import ConfigFrom
from fencepost.scenario.language.keys.field_types import DurationUs, Flag, OffsetUs, RecordSize, Share
from fencepost.scenario.language.keys.librdkafka_configs import Settings

_Text = TypeVar("_Text", bound=str | None)

ValueFormat = Literal["text", "json", "avro", "protobuf"]

INSTANCES_MAX = 500
INSTANCE_ID = "group.instance.id"
MAX_RATE = "max"
PRODUCER_PREFIX, CONSUMER_PREFIX = "producer.", "consumer."
_TRANSACT_DEFAULTS = {"auto.offset.reset": "earliest"}
DEFAULT_COMPRESSION_RATIO = 5.0
"""About what gzip and zstd achieve on a batch of JSON records."""


def split_prefix(config: str) -> tuple[str, str]:
    """Return the prefix that gives a config to one side of a copier, or an empty string, and the config's own name."""
    prefix = next((prefix for prefix in (PRODUCER_PREFIX, CONSUMER_PREFIX) if config.startswith(prefix)), "")
    return prefix, config.removeprefix(prefix)


def with_numbered_id(config: Mapping[str, _Text], number: int) -> dict[str, _Text | str]:
    """Return the configs of one instance, whose static membership needs an ID of its own."""
    ids = {
        name: f"{value}-{number}" for name, value in config.items() if value and split_prefix(name)[1] == INSTANCE_ID
    }
    return {**config, **ids}


def _rate(given: object) -> float:
    if given == MAX_RATE:
        return math.inf
    try:
        return parse_rate_per_second(given)
    except ValueError as error:
        raise ValueError(f"{error}, or {MAX_RATE}") from None


def _compression_ratio(given: object) -> float:
    text = str(given)
    if not text.replace(".", "", 1).isdecimal() or not 1 <= float(text) <= 100:
        raise ValueError(f"write how many times smaller a value gets, from 1 to 100, not {given!r}")
    return float(text)


def _acks(given: object) -> object:
    """Accept the spellings of Kafka's own config: strings, and -1 for all."""
    return {"0": 0, "1": 1, "-1": "all", -1: "all"}.get(given, given) if isinstance(given, str | int) else given


Acks = Annotated[Literal[0, 1, "all"], BeforeValidator(_acks)]


def _keys(given: object) -> object:
    if isinstance(given, str) and given.isdecimal():
        given = int(given)
    if type(given) is int and given < 1:
        raise ValueError(f"must be 1 or more, not {given}")
    if type(given) not in (int, list) or (isinstance(given, list) and (not given or "" in given)):
        raise ValueError(f"write a number of keys, or a list such as [alice, bob], not {given!r}")
    return given


Keys = Annotated[int | list[ConfigText], BeforeValidator(_keys)]


def _rack(given: object) -> object:
    names = given if isinstance(given, list) else [given]
    is_incomplete = isinstance(given, list) and (not given or "" in given)
    if is_incomplete or any(name is None or isinstance(name, list | dict) for name in names):
        raise ValueError(f"write a rack, or a list such as [a, b, c], not {given!r}")
    return given


class Client(Strict):
    """A workload that produces to a topic, consumes some, or copies them `to` another."""

    produce: str | None = None
    consume: str | list[str] | None = None
    transact: str | None = None
    to: str | None = None
    library: Literal["java", "aiokafka", "librdkafka"] = Field(
        default="aiokafka", description="With lab: v2 the default is java, the built-in model of Kafka's Java client."
    )
    version: KafkaVersion | None = Field(
        default=None, description="The Kafka release whose default configs this Java client has."
    )
    instances: int | None = Field(
        default=None, ge=1, le=INSTANCES_MAX, description="Run this many copies, named NAME-1, NAME-2 and so on."
    )
    rack: Annotated[ConfigText | list[ConfigText], BeforeValidator(_rack)] = Field(
        default="", description="A list spreads the instances over its racks in turn."
    )
    grace: DurationUs = Field(default=GRACE_PERIOD_US, description="Kill the client if its shutdown takes longer.")
    starts: DurationUs = 0
    joins_later: Flag = Field(default=False, description="Wait for a `start` step.")
    partition: int | None = Field(default=None, ge=0)
    config: dict[str, ConfigText] = Field(default_factory=dict)
    config_from: ConfigFrom = Field(
        default=None, description="The application's own file, FILE#Section, or a list in which later files win."
    )

    rate: Annotated[float, BeforeValidator(_rate, json_schema_input_type=str)] = 50.0
    acks: Acks = "all"
    count: int | None = Field(default=None, ge=1, description="Stop after this many records.")
    keys: Keys | None = None
    values: list[ConfigText | None] = Field(default_factory=list, description="Used in turn; null is a tombstone.")
    partitioner: Literal["round-robin", "sticky"] = Field(default="round-robin", description="Without keys.")
    tombstones: Share = 0.0
    size: RecordSize = Field(default=0, description="Pad each value to this size.")
    compression_ratio: Annotated[float, BeforeValidator(_compression_ratio)] = Field(
        default=DEFAULT_COMPRESSION_RATIO, description="How many times smaller gzip and zstd make the padding."
    )
    format: ValueFormat = "text"
    timestamp: OffsetUs = Field(default=0, description="Added to the current time, such as -24h.")
    poison: list[Annotated[int, Field(ge=0)]] = Field(default_factory=list, description="Record numbers, from 0.")
    transactional_id: str | None = None
    transaction: DurationUs | None = Field(default=None, description="How long each transaction stays open.")
    abort_every: int | None = Field(default=None, ge=0, description="Abort every Nth transaction, or none with 0.")

    group: str | None = None
    work: DurationUs = Field(default=0, description="Processing time per record.")
    commit: Literal["before", "after", "after-work"] = Field(
        default="after", description="after-work: a copier does not wait for its sends before it commits."
    )
    commit_each: Literal["batch", "record"] = "batch"
    on_revoke: Literal["nothing", "commit"] = Field(
        default="nothing", description="commit: a rebalance listener commits the processed records."
    )
    lifetime: DurationUs | None = Field(default=None, description="Exit after this time, even in a batch, and restart.")
    on_poison: Literal["crash", "skip", "release", "reject"] = "crash"
    restart_backoff: DurationUs | None = Field(
        default=None, description="The wait before the second restart after a crash. Each further one doubles it."
    )
    restart_backoff_max: DurationUs = Field(default=300_000_000, description="The longest wait before a restart.")
    committed: Literal["start", "end"] | None = Field(
        default=None, description="Begin as a group that has been running, with offsets at each log's start or end."
    )

    share_group: str | None = Field(default=None, min_length=1)
    release: Share = Field(default=0.0, description="The share of deliveries to release for another attempt.")
    reject: Share = Field(default=0.0, description="The share of deliveries to reject for good.")

    @model_validator(mode="after")
    def _keys_match_role(self) -> Client:
        if sum(job is not None for job in (self.produce, self.consume, self.transact)) != 1:
            raise ValueError("a client has one job: produce, consume, transact or run")
        if self.transact is not None and self.to is None:
            raise ValueError("transact: TOPIC and to: TOPIC must be used together")
        if self.produce is not None:
            self._reject("a copier: consume: TOPIC, or transact: TOPIC", "to")
        if self.is_plain_copier:
            self._check_plain_copier()
        if self.consume is None or self.share_group is None:
            self._reject("a consumer in a share group: consume: TOPIC, share-group: NAME", "share_group release reject")
        if self.consume is None or (self.group is None and self.share_group is None):
            self._reject("a consumer in a group: consume: TOPIC, group: NAME", "commit lifetime on_poison")
        if not self.commits_offsets and self.share_group is None:
            self._reject("a consumer in a group, or a copier: consume: TOPIC, group: NAME, or transact: TOPIC", "work")
        if self.consume is None or self.group is None:
            self._reject("a consumer in a consumer group: consume: TOPIC, group: NAME", "on_revoke commit_each")
        if self.produce is not None:
            self._reject("a consumer in a group, or a copier: consume: TOPIC, or transact: TOPIC", "group")
        if (self.transactional_id is None) != (self.transaction is None):
            raise ValueError("transactional-id and transaction (how long each stays open) must be used together")
        if self.produce is None:
            self._reject("a producer: produce: TOPIC", "transactional_id keys count size format timestamp poison")
            self._reject("a producer: produce: TOPIC", "partitioner values")
        if not self.is_transactional:
            self._reject("a client with transactions", "abort_every")
        return self

    def _check_plain_copier(self) -> None:
        if self.library == "aiokafka":
            raise ValueError("a copier without transactions needs library: java, the default of lab: v2, or librdkafka")
        if self.share_group is not None:
            raise ValueError("a copier is a member of a consumer group: write group in place of share-group")
        if self.to in self.read_topics:
            raise ValueError(f"it would copy its own copies forever: write another topic than {self.to} after to")
        self._reject("a producer or a transact copier: this one copies each record when it gets it", "rate")

    @model_validator(mode="after")
    def _keys_agree(self) -> Client:
        if self.consume == []:
            raise ValueError("consume needs a topic, or a list such as [orders, refunds]")
        if len(set(self.read_topics)) < len(self.read_topics):
            raise ValueError("consume names a topic twice")
        if len(self.read_topics) > 1 and self.partition is not None:
            raise ValueError("partition is for a consumer of one topic: leave it out, or add a client for each topic")
        if self.tombstones and self.keys is None:
            raise ValueError("tombstones needs keys, because a tombstone deletes a key")
        if self.group is not None and self.partition is not None:
            raise ValueError("a group assigns partitions to its members: leave partition out")
        if self.partitioner == "sticky" and (self.keys is not None or self.partition is not None):
            raise ValueError("partitioner is for records without keys or a partition")
        if self.partitioner == "sticky" and self.library == "aiokafka":
            raise ValueError("partitioner: sticky needs library: java or librdkafka")
        if self.transact is not None and self.group is not None and self.library != "java":
            raise ValueError("a copier in a group needs library: java, the default of lab: v2")
        if self.on_revoke == "commit" and self.library != "java":
            raise ValueError("on-revoke: commit needs library: java, the default of lab: v2")
        if self.version is not None and self.library != "java":
            raise ValueError("version needs library: java, the default of lab: v2")
        if self.size and self.format != "text":
            raise ValueError("size pads text values: leave out either size or format")
        if self.transaction == 0:
            raise ValueError("transaction must be longer than 0s")
        return self

    @model_validator(mode="after")
    def _commit_keys_agree(self) -> Client:
        if self.is_enabled("enable.auto.commit"):
            self._reject("manual commits: leave it out with enable.auto.commit", "commit")
        if self.commit == "after-work" and not self.is_plain_copier:
            raise ValueError("commit: after-work is for a copier without transactions: write commit: after")
        if self.commit_each == "record" and self.library != "java":
            raise ValueError("commit-each: record needs library: java, the default of lab: v2")
        if self.commit_each == "record" and (self.commits_automatically or self.commit == "before"):
            raise ValueError("commit-each: record needs commit: after")
        return self

    @model_validator(mode="after")
    def _deployment_keys_agree(self) -> Client:
        if len(self.racks) > 1 and self.instances is None:
            raise ValueError(f"a list of racks is for a client with instances: add instances: {len(self.racks)}")
        if self.group is None:
            self._reject("a consumer in a consumer group, or a copier in one: add group: NAME", "committed")
        if not self.restarts_after_crash:
            self._reject("a consumer in a group, or a copier: no other client crashes by itself", "restart_backoff")
        if self.restart_backoff is None:
            self._reject("a client with a restart-backoff, such as 10s", "restart_backoff_max")
        elif not 0 < self.restart_backoff <= self.restart_backoff_max:
            raise ValueError("restart-backoff must be above 0s, and at most restart-backoff-max, which defaults to 5m")
        return self

    @model_validator(mode="after")
    def _values_agree(self) -> Client:
        if self.values and (self.size or self.format != "text"):
            raise ValueError("values are sent as written: leave out size and format")
        if not self.size:
            self._reject("padded values: add a size, such as 1KB", "compression_ratio")
        if None in self.values and self.keys is None:
            raise ValueError("a null value needs keys, because a tombstone deletes a key")
        return self

    @model_validator(mode="after")
    def _rate_agrees(self) -> Client:
        if self.has_max_rate and (self.produce is None or self.is_transactional):
            raise ValueError("rate: max is for a producer without transactions: write a rate such as 50/s")
        if self.has_max_rate and self.library != "java":
            raise ValueError("rate: max needs library: java, the default of lab: v2")
        return self

    @model_validator(mode="after")
    def _share_keys_agree(self) -> Client:
        if self.share_group is None:
            if self.on_poison in ("release", "reject"):
                raise ValueError(f"on-poison: {self.on_poison} needs a share group; a consumer group can crash or skip")
            return self
        if self.group is not None or self.partition is not None:
            raise ValueError("a share group assigns partitions to its members: leave group and partition out")
        if self.library != "java":
            raise ValueError("share-group needs library: java, the default of lab: v2")
        if self.commit == "before":
            raise ValueError("a share consumer acknowledges records after its work: write commit: after, or no commit")
        if self.release + self.reject > 1:
            raise ValueError("release and reject add up to more than 100%")
        if not self._only_accepts and self.config.get("share.acknowledgement.mode") == "implicit":
            raise ValueError("share.acknowledgement.mode: implicit accepts every record: leave it out")
        return self

    @property
    def _only_accepts(self) -> bool:
        return not self.release and not self.reject and self.on_poison in ("crash", "skip")

    def _reject(self, purpose: str, keys: str) -> None:
        for key in keys.split():
            if key in self.model_fields_set and getattr(self, key) is not None:
                raise ValueError(f"{key.replace('_', '-')} is for {purpose}")

    def instance(self, number: int, slot: int = 0) -> Client:
        """Return one of the instances as an ordinary client. One beyond the stated number waits for a step."""
        assert self.instances is not None
        changes: dict[str, object] = {"instances": None, "config": with_numbered_id(self.config, number)}
        if self.racks:
            changes["rack"] = self.racks[slot % len(self.racks)]
        if self.transactional_id is not None:
            changes["transactional_id"] = f"{self.transactional_id}-{number}"
        if number > self.instances:
            changes |= {"joins_later": True, "starts": 0}
        return self.model_copy(update=changes)

    @property
    def as_producer(self) -> Client:
        """The client with only the configs that its producer gets, each under its own name."""
        return self.side(PRODUCER_PREFIX)

    @property
    def as_consumer(self) -> Client:
        """The same for its consumer."""
        return self.side(CONSUMER_PREFIX)

    @property
    def sides(self) -> tuple[Client, ...]:
        """A copier `as_producer` and `as_consumer`, or any other client alone."""
        return (self,) if self.to is None else (self.as_producer, self.as_consumer)

    @property
    def merged_config(self) -> dict[str, str]:
        """The configs without their prefixes. Use it for those that only producers, or only consumers, have."""
        return self._config_with(PRODUCER_PREFIX, CONSUMER_PREFIX)

    def stated_name(self, config: str) -> str:
        """Return a config's name with the prefix under which the client states it, if it does."""
        names = (prefix + config for prefix in (CONSUMER_PREFIX, PRODUCER_PREFIX))
        return next((name for name in names if name in self.config), config)

    def side(self, prefix: str) -> Client:
        """Return the client with the configs that have a prefix or none, each under its own name."""
        config = self._config_with(prefix)
        return self if config == self.config else self.model_copy(update={"config": config})

    def _config_with(self, *prefixes: str) -> dict[str, str]:
        """Return the configs without a prefix, overridden by those with one of some prefixes."""
        if self.to is None:
            return self.config
        split = [(*split_prefix(name), value) for name, value in self.config.items()]
        return {name: value for wanted in ("", *prefixes) for prefix, name, value in split if prefix == wanted}

    @property
    def is_plain_copier(self) -> bool:
        """Whether it copies without transactions."""
        return self.consume is not None and self.to is not None

    @property
    def commits_after_sends(self) -> bool:
        """Whether it is a copier that commits a batch only when every copy is acknowledged."""
        return self.is_plain_copier and self.commit == "after" and not self.commits_automatically

    @property
    def restarts_after_crash(self) -> bool:
        """Whether an error can end the client's application, which then restarts."""
        return self.commits_offsets or self.share_group is not None

    @property
    def racks(self) -> tuple[str, ...]:
        """The racks that the client's instances take in turn. A single client has at most one."""
        return tuple(filter(None, self.rack if isinstance(self.rack, list) else [self.rack]))

    @property
    def topic(self) -> str:
        """The topic that the client produces to, or the first of its `read_topics`."""
        return self.produce or self.reads or ""

    @property
    def writes(self) -> str | None:
        """The topic that the client writes to, if any."""
        return self.produce or self.to

    @property
    def reads(self) -> str | None:
        """The first of `read_topics`, if any."""
        return next(iter(self.read_topics), None)

    @property
    def read_topics(self) -> tuple[str, ...]:
        """The topics that the client reads."""
        topics = self.consume if self.transact is None else self.transact
        return (topics,) if isinstance(topics, str) else tuple(topics or ())

    @property
    def has_max_rate(self) -> bool:
        """Whether the producer sends as fast as its library accepts records."""
        return self.rate == math.inf

    @property
    def is_transactional(self) -> bool:
        """Whether the client writes in transactions."""
        return self.transact is not None or self.transactional_id is not None

    @property
    def is_idempotent(self) -> bool:
        """Whether brokers discard the client's retried batches."""
        if self.library == "java" and self.writes is not None and "enable.idempotence" not in self.java_config:
            return self.is_transactional or (self.acks == "all" and int(self.merged_config.get("retries", 1)) != 0)
        return self.is_transactional or self.is_enabled("enable.idempotence")

    @property
    def librdkafka(self) -> Settings:
        """The configs, if `library` is librdkafka."""
        if self.transact is None:
            return Settings(self.merged_config, self.is_transactional)
        return Settings(_TRANSACT_DEFAULTS | self.merged_config, is_transactional=True)

    def first_keys(self, count: int) -> list[str]:
        """Return up to a number of a producer's keys."""
        if isinstance(self.keys, list):
            return self.keys[:count]
        return [numbered_key(index) for index in range(min(self.keys or 0, count))]

    @property
    def key_hash(self) -> Callable[[bytes], int]:
        """The function whose remainder is a key's partition."""
        return self.librdkafka.key_hash if self.library == "librdkafka" else key_hash

    @property
    def ignores_keys(self) -> bool:
        """Whether a record's partition is random, even if it has a key."""
        return self.library == "librdkafka" and self.librdkafka.text("partitioner") == "random"

    @property
    def java_config(self) -> dict[str, str]:
        """The stated configs, and the defaults in which the client's release differs from the newest."""
        if self.version is None:
            return self.merged_config
        defaults = client_defaults(self.version)
        in_flight = int(self.merged_config.get("max.in.flight.requests.per.connection", 1))
        if in_flight > IDEMPOTENT_IN_FLIGHT_MAX and not IN_FLIGHT_LIMIT_IS_AN_ERROR.applies_to(self.version):
            defaults["enable.idempotence"] = "false"
        return defaults | self.merged_config

    @property
    def producer_properties(self) -> dict[str, str]:
        """The producer configs, if `library` is java."""
        names = ProducerConfig.names()
        properties = {name: value for name, value in self.java_config.items() if name in names} | {
            "acks": str(self.acks)
        }
        return properties if self.transactional_id is None else properties | {"transactional.id": self.transactional_id}

    @property
    def consumer_properties(self) -> dict[str, str]:
        """The consumer configs, if `library` is java."""
        if self.share_group is not None:
            mode = "implicit" if self._only_accepts else "explicit"
            names, implied = (
                ShareConsumerConfig.names(),
                {"group.id": self.share_group, "share.acknowledgement.mode": mode},
            )
        else:
            names, implied = ConsumerConfig.names(), {"auto.offset.reset": self.offset_reset}
            implied["enable.auto.commit"] = str(self.commits_automatically)
            implied |= {} if self.group is None else {"group.id": self.group}
        return implied | {name: value for name, value in self.java_config.items() if name in names}

    @property
    def commits_automatically(self) -> bool:
        """Whether `enable.auto.commit` is in effect. Except with aiokafka, it is unless the `commit` key is given."""
        if "enable.auto.commit" in self.merged_config or self.library == "aiokafka":
            return self.is_enabled("enable.auto.commit")
        return self.consume is not None and self.group is not None and "commit" not in self.model_fields_set

    @property
    def stores_after_work(self) -> bool:
        """Whether the application marks each record for librdkafka's automatic commit when it has processed it."""
        return "enable.auto.offset.store" in self.merged_config and not self.is_enabled("enable.auto.offset.store")

    @property
    def commits_before_work(self) -> bool:
        """Whether the client can commit records that it has not processed.

        Java auto-commits inside `poll`, when the previous batch is done, but also when it closes in the middle of one.
        """
        if self.commits_automatically:
            return self.lifetime is not None if self.library == "java" else not self.stores_after_work
        return self.commit == "before"

    @property
    def offset_reset(self) -> str:
        """The effective `auto.offset.reset`."""
        if self.library == "librdkafka":
            return self.librdkafka.offset_reset
        is_java_default = self.library == "java" and self.transact is None
        return self.merged_config.get("auto.offset.reset", "latest" if is_java_default else "earliest")

    @property
    def has_member_epochs(self) -> bool:
        """Whether the client is a member of a KIP-848 group or a share group."""
        return self.share_group is not None or self.merged_config.get("group.protocol", "").lower() == "consumer"

    @property
    def commits_offsets(self) -> bool:
        """Whether the client uses a group coordinator."""
        return self.transact is not None or self.group is not None

    @property
    def starts_with_run(self) -> bool:
        """Whether it waits neither for a time nor for a step."""
        return not (self.joins_later or self.starts)

    @property
    def isolation(self) -> str:
        """The effective `isolation.level`."""
        reads_committed = self.transact is not None or (self.library == "librdkafka" and self.consume is not None)
        default = "read_committed" if reads_committed else "read_uncommitted"
        return self.merged_config.get("isolation.level", default).lower()

    def is_enabled(self, config: str) -> bool:
        """Return whether a boolean config is set to true."""
        if self.library == "librdkafka":
            return config in self.merged_config and self.librdkafka.flag(config)
        return self.merged_config.get(config, "").lower() == "true"


def numbered_key(index: int) -> str:
    """Return one of the keys of a producer that states only how many it has."""
    return f"k{index:03d}"


def source_topics(clients: Collection[Client], reader: Client) -> list[str]:
    """Return the topics that a client reads, and those that are copied to them."""
    topics = list(reader.read_topics)
    for topic in topics:  # the list grows
        copiers = (client for client in clients if client.to == topic)
        topics += (source for client in copiers for source in client.read_topics if source not in topics)
    return topics


def running_members(clients: Mapping[str, Client]) -> set[str]:
    """Return the clients that join during set-up. One member's `committed` states that its group has been running."""
    groups = {client.group for client in clients.values() if client.committed is not None}
    return {name for name, client in clients.items() if client.group in groups and client.starts_with_run}
