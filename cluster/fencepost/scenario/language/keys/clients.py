"""The keys of a built-in workload in a scenario's `clients` section."""

from __future__ import annotations

import math
from collections.abc import Callable, Mapping
from typing import Annotated, Literal
from zlib import crc32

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
from fencepost.scenario.language.keys.field_types import DurationUs, Flag, OffsetUs, RecordSize, Share
from fencepost.scenario.language.keys.librdkafka_configs import Settings

ValueFormat = Literal["text", "json", "avro", "protobuf"]

INSTANCES_MAX = 500
INSTANCE_ID = "group.instance.id"
MAX_RATE = "max"
_COPIER_DEFAULTS = {"auto.offset.reset": "earliest"}
DEFAULT_COMPRESSION_RATIO = 5.0
"""About what gzip and zstd achieve on a batch of JSON records."""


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
    """A workload that produces to a topic, consumes some, or copies one `to` another in transactions."""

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
    abort_every: int | None = Field(default=None, ge=1, description="Abort every Nth transaction.")

    group: str | None = None
    work: DurationUs = Field(default=0, description="Processing time per record.")
    commit: Literal["before", "after"] = "after"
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
        if (self.transact is None) != (self.to is None):
            raise ValueError("transact: TOPIC and to: TOPIC must be used together")
        if self.consume is None or self.share_group is None:
            self._reject("a consumer in a share group: consume: TOPIC, share-group: NAME", "share_group release reject")
        if self.consume is None or (self.group is None and self.share_group is None):
            self._reject("a consumer in a group: consume: TOPIC, group: NAME", "commit lifetime on_poison")
        if not self.commits_offsets and self.share_group is None:
            self._reject("a consumer in a group, or a copier: consume: TOPIC, group: NAME, or transact: TOPIC", "work")
        if self.consume is None or self.group is None:
            self._reject("a consumer in a consumer group: consume: TOPIC, group: NAME", "on_revoke")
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
        if self.is_enabled("enable.auto.commit"):
            self._reject("manual commits: leave it out with enable.auto.commit", "commit")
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
        changes: dict[str, object] = {"instances": None}
        if self.racks:
            changes["rack"] = self.racks[slot % len(self.racks)]
        if stated := self.config.get(INSTANCE_ID):
            changes["config"] = self.config | {INSTANCE_ID: f"{stated}-{number}"}
        if self.transactional_id is not None:
            changes["transactional_id"] = f"{self.transactional_id}-{number}"
        if number > self.instances:
            changes |= {"joins_later": True, "starts": 0}
        return self.model_copy(update=changes)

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
        if self.library == "java" and self.produce is not None and "enable.idempotence" not in self.java_config:
            return self.is_transactional or (self.acks == "all" and int(self.config.get("retries", 1)) != 0)
        return self.is_transactional or self.is_enabled("enable.idempotence")

    @property
    def librdkafka(self) -> Settings:
        """The configs, if `library` is librdkafka."""
        if self.transact is None:
            return Settings(self.config, self.is_transactional)
        return Settings(_COPIER_DEFAULTS | self.config, is_transactional=True)

    @property
    def key_hash(self) -> Callable[[bytes], int]:
        """The function whose remainder is a key's partition."""
        uses_crc = self.library == "librdkafka" and "murmur2" not in (self.librdkafka.text("partitioner") or "")
        return crc32 if uses_crc else key_hash

    @property
    def java_config(self) -> dict[str, str]:
        """The stated configs, and the defaults in which the client's release differs from the newest."""
        if self.version is None:
            return self.config
        defaults = client_defaults(self.version)
        in_flight = int(self.config.get("max.in.flight.requests.per.connection", 1))
        if in_flight > IDEMPOTENT_IN_FLIGHT_MAX and not IN_FLIGHT_LIMIT_IS_AN_ERROR.applies_to(self.version):
            defaults["enable.idempotence"] = "false"
        return defaults | self.config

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
        if "enable.auto.commit" in self.config or self.library == "aiokafka":
            return self.is_enabled("enable.auto.commit")
        return self.consume is not None and self.group is not None and "commit" not in self.model_fields_set

    @property
    def stores_after_work(self) -> bool:
        """Whether the application marks each record for librdkafka's automatic commit when it has processed it."""
        return "enable.auto.offset.store" in self.config and not self.is_enabled("enable.auto.offset.store")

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
        return self.config.get("auto.offset.reset", "latest" if is_java_default else "earliest")

    @property
    def has_member_epochs(self) -> bool:
        """Whether the client is a member of a KIP-848 group or a share group."""
        return self.share_group is not None or self.config.get("group.protocol", "").lower() == "consumer"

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
        return self.config.get("isolation.level", "read_committed" if reads_committed else "read_uncommitted").lower()

    def is_enabled(self, config: str) -> bool:
        """Return whether a boolean config is set to true."""
        if self.library == "librdkafka":
            return config in self.config and self.librdkafka.flag(config)
        return self.config.get(config, "").lower() == "true"


def running_members(clients: Mapping[str, Client]) -> set[str]:
    """Return the clients that join during set-up. One member's `committed` states that its group has been running."""
    groups = {client.group for client in clients.values() if client.committed is not None}
    return {name for name, client in clients.items() if client.group in groups and client.starts_with_run}
