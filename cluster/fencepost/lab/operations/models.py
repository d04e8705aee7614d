"""The arguments of operator steps. Scenario keys, command-line flags and the documentation are derived from them."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Annotated, Any, Literal, Self

from pydantic import BeforeValidator, Field, model_validator

from fencepost.base.config.types import SHORT_MAX
from fencepost.base.limits import PARTITIONS_PER_TOPIC_MAX
from fencepost.lab.quantities import parse_bandwidth, parse_duration_us
from fencepost.lab.spec import TopicSpec
from fencepost.lab.strict_models import ANY_CASE_BOOLEANS, ConfigText, Strict, TextList

_SKIP_MAX = "36500d"


def _position(given: object) -> object:
    if given in ("earliest", "latest"):
        return given
    if not str(given).isdecimal():
        raise ValueError(f"write earliest, latest or an offset, not {given!r}")
    return int(str(given))


def _level(given: object) -> int:
    if not str(given).isdecimal() or int(str(given)) > SHORT_MAX:
        raise ValueError(f"write a level, such as 0 or 2, not {given!r}")
    return int(str(given))


def _byte_rate(given: object) -> object:
    return given if given == "none" else max(1, round(parse_bandwidth(given)))


_Topic = Annotated[str, Field(description="name of the topic")]
_Partition = Annotated[str, Field(description="a partition, such as orders-0")]
_User = Annotated[str, Field(description="name of the user; in a scenario, of the client")]
_Bandwidth = Annotated[float, BeforeValidator(parse_bandwidth, json_schema_input_type=str)]
_ByteRate = Annotated[int | Literal["none"], BeforeValidator(_byte_rate, json_schema_input_type=str)]
_Acks = Annotated[Literal[0, 1, "all"], BeforeValidator(lambda given: int(given) if given in ("0", "1") else given)]


class Elect(Strict):
    """A leader election."""

    preferred: str | None = Field(None, description="partition whose first replica should lead")
    unclean: str | None = Field(None, description="leaderless partition that an out-of-sync replica may lead")

    @model_validator(mode="after")
    def _one_kind(self) -> Self:
        if (self.preferred is None) == (self.unclean is None):
            raise ValueError("an election is preferred or unclean, of one partition such as orders-0")
        return self


class Reassign(Strict):
    """A partition reassignment (KIP-455)."""

    partition: _Partition
    to: TextList = Field(description="the new replicas, preferred leader first")
    throttle: _Bandwidth | None = Field(None, description="replication limit until the move is done, such as 64KB/s")
    log_dirs: TextList = Field(default_factory=list, description="the log directory of each new replica, or any")

    @model_validator(mode="after")
    def _one_directory_each(self) -> Self:
        if self.log_dirs and len(self.log_dirs) != len(self.to):
            raise ValueError("log-dirs needs a directory, or any, for each broker in `to`")
        return self


class MoveReplica(Strict):
    """A move between the log directories of one broker (KIP-113)."""

    partition: _Partition
    to: str = Field(min_length=1, max_length=4096, description="the log directory, one of the paths in log.dirs")
    broker: str | None = Field(None, description="the broker whose replica moves; by default every replica does")


class AbortTransaction(Strict):
    """Aborts the transaction that blocks a partition's read_committed consumers (KIP-664)."""

    partition: _Partition


class ConfigChange(Strict):
    """A change of the configs of one topic, broker or group."""

    topic: str | None = Field(None, description="the topic to change")
    broker: str | None = Field(None, description="the broker to change")
    group: str | None = Field(None, min_length=1, description="the consumer group or share group to change")
    set_: Annotated[dict[str, ConfigText | None], ANY_CASE_BOOLEANS] = Field(
        default_factory=dict, description="new values; null restores a default"
    )
    via: str | None = Field(None, description="the controller that gets a topic's change directly, once (sim only)")

    @model_validator(mode="after")
    def _one_resource(self) -> Self:
        if self.via is not None and self.topic is None:
            raise ValueError("via applies only to a topic's configs")
        if sum(name is not None for name in (self.topic, self.broker, self.group)) != 1:
            raise ValueError("a config change names either a topic, a broker or a group")
        if not self.set_:
            raise ValueError("a config change needs set: {NAME: VALUE}")
        return self


class CreateTopic(Strict):
    """A new topic."""

    topic: _Topic
    partitions: int | None = Field(None, ge=1, description="number of partitions; 1 by default")
    replication_factor: int | None = Field(None, ge=1, description="default.replication.factor by default")
    config: Annotated[dict[str, ConfigText], ANY_CASE_BOOLEANS] = Field(
        default_factory=dict, description="topic configs"
    )
    replicas: list[TextList] = Field(default_factory=list, description="each partition's brokers, leader first")

    def spec(self) -> TopicSpec:
        """Return the topic. A replication factor of -1 stands for the broker's default."""
        placement = tuple(map(tuple, self.replicas))
        factor = self.replication_factor or (len(placement[0]) if placement else -1)
        return TopicSpec(self.topic, self.partitions or len(placement) or 1, factor, self.config, placement)


class DeleteTopic(Strict):
    """Deletes a topic and its records."""

    topic: _Topic

    @model_validator(mode="wrap")
    @classmethod
    def _name_alone(cls, given: Any, validate: Any) -> Any:
        return validate({"topic": given} if isinstance(given, str) else given)


class AddPartitions(Strict):
    """More partitions for a topic."""

    topic: _Topic
    total: int = Field(ge=2, le=PARTITIONS_PER_TOPIC_MAX, description="number of partitions afterwards")


class DeleteRecords(Strict):
    """Advances a partition's log start offset."""

    partition: _Partition
    before: int | None = Field(None, ge=0, description="first offset to keep; by default all records are deleted")
    keep: int | None = Field(None, ge=0, description="number of the newest offsets to keep, instead of `before`")

    @model_validator(mode="after")
    def _one_bound(self) -> Self:
        if self.before is not None and self.keep is not None:
            raise ValueError("write either before or keep")
        return self


class ResetOffsets(Strict):
    """New committed offsets for a group without members."""

    group: str = Field(min_length=1, max_length=8000, description="the group ID")
    topic: _Topic
    to: Annotated[str | int, BeforeValidator(_position)] = Field(description="earliest, latest or an offset")
    partition: int | None = Field(None, ge=0, description="one partition's number; all by default")
    lag: int | None = Field(None, ge=0, description="with `to: latest`, how many offsets before the end")

    @model_validator(mode="after")
    def _lag_counts_from_the_end(self) -> Self:
        if self.lag is not None and self.to != "latest":
            raise ValueError("lag needs to: latest")
        return self


class PermissionChange(Strict):
    """A user's permission on one topic or one group."""

    user: _User
    operation: Literal["read", "write", "describe", "delete", "alter"] = Field(
        "read", description="read (default), write, describe, delete or alter"
    )
    topic: str | None = Field(None, description="the topic that it applies to")
    group: str | None = Field(None, description="the group that it applies to")

    @model_validator(mode="after")
    def _one_resource(self) -> Self:
        if (self.topic is None) == (self.group is None):
            raise ValueError("a permission needs either a topic or a group")
        return self


class Revoke(PermissionChange):
    """A permission that a user loses."""


class Grant(PermissionChange):
    """A permission that a user gains."""


class Password(Strict):
    """A new password for a user, whose client keeps the old one."""

    user: _User


class Quota(Strict):
    """Byte rates that each broker allows one client ID or one user (KIP-13). A rate that is left out stays as it is."""

    client: str | None = Field(None, min_length=1, description="the client ID; in a scenario, the client's name")
    user: str | None = Field(None, description="the user; with `client`, only that user's client")
    producer_byte_rate: _ByteRate | None = Field(None, description="limit per broker, such as 64KB/s; none removes it")
    consumer_byte_rate: _ByteRate | None = Field(None, description="limit per broker, such as 64KB/s; none removes it")

    @model_validator(mode="after")
    def _is_complete(self) -> Self:
        if self.client is None and self.user is None:
            raise ValueError("a quota needs a client or a user")
        if self.producer_byte_rate is None and self.consumer_byte_rate is None:
            raise ValueError("a quota needs producer-byte-rate or consumer-byte-rate, such as 64KB/s or none")
        return self


class FeatureChange(Strict):
    """A new finalized level of one feature (KIP-584)."""

    upgrade: str | None = Field(None, description="the feature to raise, such as transaction.version")
    downgrade: str | None = Field(None, description="the feature to lower")
    to: Annotated[int, BeforeValidator(_level)] = Field(description="the new level; 0 disables the feature")

    @model_validator(mode="after")
    def _one_direction(self) -> Self:
        if (self.upgrade is None) == (self.downgrade is None):
            raise ValueError("name one feature after either upgrade or downgrade, such as upgrade: transaction.version")
        return self

    @property
    def feature(self) -> str:
        """The feature's name."""
        return self.upgrade or self.downgrade or ""


ACTIVE_CONTROLLER = "active-controller"


class _VoterChange(Strict):
    @model_validator(mode="wrap")
    @classmethod
    def _name_alone(cls, given: Any, validate: Any) -> Any:
        return validate({"controller": given} if isinstance(given, str) else given)


class AddController(_VoterChange):
    """Makes an observer a voter of a dynamic quorum (KIP-853)."""

    controller: str = Field(description="name of the controller")


class RemoveController(_VoterChange):
    """Makes a voter of a dynamic quorum an observer (KIP-853)."""

    controller: str = Field(description=f"name of the controller, or {ACTIVE_CONTROLLER}")


class Produce(Strict):
    """Records sent one at a time, by a client that is named after the step."""

    topic: _Topic
    count: int = Field(1, ge=1, le=100_000, description="number of records; 1 by default")
    acks: _Acks = Field("all", description="0, 1 or all (default)")
    partition: int | None = Field(None, ge=0, description="one partition's number; round-robin by default")


class SkipTime(Strict):
    """Time that passes without being simulated."""

    duration: str = Field(description="how much time passes, such as 8d")

    @model_validator(mode="before")
    @classmethod
    def _duration_alone(cls, given: Any) -> Any:
        return given if isinstance(given, Mapping) else {"duration": str(given)}

    @model_validator(mode="after")
    def _is_in_range(self) -> Self:
        if not 0 < self.duration_ms <= parse_duration_us(_SKIP_MAX) // 1000:
            raise ValueError(f"write a duration from 1ms to {_SKIP_MAX}, not {self.duration}")
        return self

    @property
    def duration_ms(self) -> int:
        """The parsed duration."""
        return parse_duration_us(self.duration) // 1000


Operation = (
    Elect | Reassign | ConfigChange | CreateTopic | DeleteTopic | AddPartitions | DeleteRecords | ResetOffsets
    | AbortTransaction | Revoke | Grant | Password | Quota | Produce | MoveReplica | FeatureChange
    | AddController | RemoveController | SkipTime
)  # fmt: skip

TAKES_NAME_ALONE = ("delete-topic", "add-controller", "remove-controller", "skip-time")
"""The steps whose one argument can be written without its key."""

OPERATIONS: Mapping[str, type[Operation]] = {
    "elect": Elect,
    "reassign": Reassign,
    "move-replica": MoveReplica,
    "config": ConfigChange,
    "create-topic": CreateTopic,
    "delete-topic": DeleteTopic,
    "add-partitions": AddPartitions,
    "delete-records": DeleteRecords,
    "reset-offsets": ResetOffsets,
    "abort-transaction": AbortTransaction,
    "add-controller": AddController,
    "remove-controller": RemoveController,
    "revoke": Revoke,
    "grant": Grant,
    "password": Password,
    "quota": Quota,
    "feature": FeatureChange,
    "skip-time": SkipTime,
    "produce": Produce,
}
