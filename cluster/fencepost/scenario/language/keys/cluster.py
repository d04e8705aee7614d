"""The `cluster` section of a scenario: nodes, racks, network, disks and topics."""

from __future__ import annotations

from typing import Annotated, Any, Literal

from pydantic import AfterValidator, BeforeValidator, Field, field_validator, model_validator

from fencepost.analysis.scenario_defaults import DEFAULT_PARTITIONS, with_counts
from fencepost.base.capacity import CapacityRule, check_capacity
from fencepost.base.features import parse_version
from fencepost.lab.quantities import parse_bandwidth
from fencepost.lab.schemas.formats import SCHEMA_FORMATS
from fencepost.lab.schemas.message_names import split_message
from fencepost.lab.strict_models import ANY_CASE_BOOLEANS, ConfigText, Strict
from fencepost.scenario.language.keys.field_types import DurationUs, Flag, Identifier, RecordSize, SizeBytes

PREFILL = "prefill"
"""The client that writes the records that topics start with."""

FROM = "from"
"""The key of `cluster` that names a project file."""

FILE_KEYS = ("records", "key-schema", "value-schema")
"""The keys of a topic that can name a file."""

_GENERATED_RECORDS_MAX = 1_000_000
_HOUR_US = 3_600_000_000
_ITERATION_US_MAX = 10_000

KafkaVersion = Annotated[str, BeforeValidator(parse_version, json_schema_input_type=str | float)]
_Bandwidth = Annotated[float, BeforeValidator(parse_bandwidth, json_schema_input_type=str)]


class Controller(Strict):
    """A named controller."""

    id: Identifier
    rack: ConfigText = ""


class Broker(Strict):
    """A named broker. One that `joins-later` waits for an `add-broker` step. `capacity` is the size of its disk."""

    id: Identifier
    rack: ConfigText = ""
    joins_later: Flag = False
    capacity: SizeBytes = 0
    version: KafkaVersion | None = None


def _count_or_list(given: object) -> object:
    if isinstance(given, bool) or not isinstance(given, int | list):
        raise ValueError(f"write a count, such as 3, or a list, such as [{{id: b1, rack: a}}], not {given!r}")
    return given


class Storage(Strict):
    """`writeback` is how long unsynced data stays in the page cache; `capacity` is the size of each broker's disk."""

    writeback: DurationUs = 30_000_000
    capacity: SizeBytes = 0


class Restarts(Strict):
    """How long a broker takes to start, to recover its logs after an unclean shutdown, and to close them.

    A node that has not shut down after `grace` is killed, unless its step has a grace period of its own.
    """

    startup_time: DurationUs | None = None
    recovery_rate: _Bandwidth | None = None
    shutdown_time: DurationUs | None = None
    grace: DurationUs | None = None

    @model_validator(mode="after")
    def _within_limits(self) -> Restarts:
        if max(self.startup_time or 0, self.shutdown_time or 0) > _HOUR_US:
            raise ValueError("startup-time and shutdown-time are at most 1h")
        if self.recovery_rate is not None and not 1 <= self.recovery_rate <= 10**15:
            raise ValueError("write a recovery-rate such as 100KB/s, of at least 1B/s")
        return self


class Capacity(Strict):
    """What each broker can do. A request occupies a handler for `request-time`, plus its size over `handler-rate`.

    `bandwidth` is that of the broker's network card, in each direction.
    """

    request_time: DurationUs | None = None
    handler_rate: _Bandwidth | None = None
    bandwidth: _Bandwidth | None = None

    @model_validator(mode="before")
    @classmethod
    def _is_mapping(cls, given: Any) -> Any:
        if isinstance(given, str | int | float):
            raise ValueError("write a mapping such as {request-time: 5ms}; the size of a disk is storage/capacity")
        return given

    @model_validator(mode="after")
    def _within_limits(self) -> Capacity:
        check_capacity(self.request_time, self.handler_rate, self.bandwidth)
        return self

    @property
    def rule(self) -> CapacityRule | None:
        """The rule for every broker, or None if nothing is stated."""
        rule = CapacityRule("", self.request_time or 0, self.handler_rate or 0.0, self.bandwidth or 0.0)
        return None if rule == CapacityRule() else rule


class RackLink(Strict):
    """The one-way latency between two racks."""

    between: tuple[ConfigText, ConfigText]
    latency: DurationUs
    jitter: DurationUs = 0


class Network(Strict):
    """One-way latency: of every simulated link, between any two racks, and (`links`) between particular racks.

    With `stable-bootstrap`, the bootstrap addresses follow brokers that change their address, as DNS names do.
    """

    latency: DurationUs = 200
    jitter: DurationUs = 100
    rack_latency: DurationUs | None = None
    links: list[RackLink] = Field(default_factory=list)
    stable_bootstrap: bool = False


def is_file_name(given: object) -> bool:
    """Whether the value of one of `FILE_KEYS` is a path. YAML leaves a number such as `1_000` a string."""
    return isinstance(given, str) and given.strip("0123456789_.+- ") != ""


def _count_or_file(given: object) -> object:
    if is_file_name(given):
        return given
    digits = str(given).replace("_", "").removesuffix(".0")
    if not digits.isdecimal() or int(digits) > _GENERATED_RECORDS_MAX:
        raise ValueError(f"write a number from 0 to {_GENERATED_RECORDS_MAX}, or a file such as orders.jsonl")
    return int(digits)


def _schema_file(given: str) -> str:
    file, _ = split_message(given)
    if file.suffix.lower() not in SCHEMA_FORMATS:
        raise ValueError(
            "name a file that ends in .avsc (Avro), .json (JSON Schema) or .proto (Protobuf); "
            "only a .proto file can be followed by #Name"
        )
    return given


_SchemaFile = Annotated[str, AfterValidator(_schema_file)]


class Topic(Strict):
    """A topic that exists before the clients start.

    `replicas` lists the brokers of each partition, preferred leader first, and implies both counts. The topic starts
    with `records`: a number of generated ones, spread evenly over its partitions, or those in a JSON Lines file.
    """

    partitions: int = Field(DEFAULT_PARTITIONS, ge=1)
    replication_factor: int = Field(1, ge=1)
    replicas: list[Annotated[list[str], Field(min_length=1)]] = Field(default_factory=list)
    records: Annotated[int | str, BeforeValidator(_count_or_file)] = 0
    record_size: RecordSize = 0
    key_schema: _SchemaFile | None = None
    value_schema: _SchemaFile | None = None
    config: Annotated[dict[str, ConfigText], ANY_CASE_BOOLEANS] = Field(default_factory=dict)

    @property
    def files(self) -> dict[str, str]:
        """The paths that the topic names, by key. That of a schema may end in `#Name`."""
        given = zip(FILE_KEYS, (self.records, self.key_schema, self.value_schema), strict=True)
        return {key: path for key, path in given if isinstance(path, str)}

    @model_validator(mode="after")
    def _valid_contents(self) -> Topic:
        generated = self.records if isinstance(self.records, int) else 0
        if generated and self.files:
            raise ValueError("generated records match no schema: name a file, as in records: orders.jsonl")
        if self.record_size and not generated:
            raise ValueError("record-size needs records, the number of records that the topic starts with")
        if generated * self.record_size > 10**9:
            raise ValueError("a topic can start with at most 1GB: lower records or record-size")
        return self

    @model_validator(mode="before")
    @classmethod
    def _counts_from_replicas(cls, given: Any) -> Any:
        return with_counts(given)


def _unmerged_file(_: object) -> object:
    """Reading a scenario's file replaces the key, so it remains only where no file may be read."""
    raise ValueError(
        "a project file is read only for a scenario's own file, not for --set, a sweep, a lesson or the web UI: "
        "write the key in the scenario or in a variant, and use `fencepost run`"
    )


class ClusterSection(Strict):
    """The nodes, Kafka configs, features and topics. With `security`, each client logs in as a user of its name."""

    from_: Annotated[str | None, BeforeValidator(_unmerged_file)] = Field(
        default=None, description="a project file, such as ../dev.yaml, over whose cluster the other keys are merged"
    )
    brokers: Annotated[int | list[Broker], BeforeValidator(_count_or_list)] = 3
    controllers: Annotated[int | list[Controller], BeforeValidator(_count_or_list)] = 3
    voters: Annotated[list[str], Field(min_length=1)] | None = Field(
        default=None, description="Make the quorum dynamic, with these first voters. The other controllers observe."
    )
    combined: Flag = False
    profile: Literal["kafka", "steady", "fast"] = "kafka"
    config: Annotated[dict[str, ConfigText], ANY_CASE_BOOLEANS] = Field(default_factory=dict)
    version: KafkaVersion | None = Field(
        default=None, description="the Kafka release of all nodes: its APIs, configs and rules, not its bugs"
    )
    features: dict[str, int] = Field(default_factory=dict)
    legacy: dict[str, ConfigText] = Field(default_factory=dict)
    storage: Storage = Field(default_factory=Storage)
    restarts: Restarts = Field(default_factory=Restarts)
    capacity: Capacity = Field(default_factory=Capacity)
    network: Network = Field(default_factory=Network)
    iteration_time: DurationUs = Field(
        default=0, description="in the simulator, the longest time of an event loop iteration, such as 1ms"
    )
    security: Literal["none", "sasl", "both"] = "none"
    topics: dict[str, Topic] = Field(default_factory=dict)

    @property
    def file_keys(self) -> list[str]:
        """The stated keys that name a file."""
        return [f"cluster/topics/{name}/{key}" for name, topic in self.topics.items() for key in topic.files]

    @property
    def simulator_keys(self) -> list[str]:
        """The stated keys that have an effect only in the simulator."""
        is_stated = {
            "cluster/network/latency": "latency" in self.network.model_fields_set,
            "cluster/network/jitter": "jitter" in self.network.model_fields_set,
            "cluster/storage/writeback": "writeback" in self.storage.model_fields_set,
            "cluster/iteration-time": self.iteration_time > 0,
        }
        return [key for key in is_stated if is_stated[key]]

    @field_validator("iteration_time")
    @classmethod
    def _short_iterations(cls, time_us: int) -> int:
        if time_us > _ITERATION_US_MAX:
            raise ValueError("must be at most 10ms: to stall a node for longer, use a pause step")
        return time_us

    @model_validator(mode="after")
    def _valid_controllers(self) -> ClusterSection:
        listed = [] if isinstance(self.controllers, int) else self.controllers
        if len({controller.id for controller in listed}) < len(listed):
            raise ValueError("two controllers have the same id")
        if self.combined and any(controller.rack for controller in listed):
            raise ValueError("in combined mode a controller shares its broker's rack: set rack on the broker")
        return self
