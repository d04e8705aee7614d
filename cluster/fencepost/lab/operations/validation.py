"""Parse an operator step, and check the names and configs in it against a cluster."""

from __future__ import annotations

from collections.abc import Collection, Mapping, Sequence

from pydantic import ValidationError

from fencepost.base.config.configs import DEFINITIONS, GROUP_DEFINITIONS, TOPIC_DEFINITIONS, check_config
from fencepost.base.config.ignored import ignored_configs, ignored_levels
from fencepost.base.config.releases import ConfigTable
from fencepost.base.errors import KafkaError
from fencepost.base.features import FEATURES, KRAFT_FEATURE
from fencepost.lab.errors import LabError
from fencepost.lab.operations import models
from fencepost.lab.selectors import check_partition, did_you_mean
from fencepost.lab.spec import check_placement, check_topic


def parse_operation(verb: str, argument: object) -> models.Operation:
    """Read the mapping that follows an operator step's verb. Raises ValueError."""
    try:
        return models.OPERATIONS[verb].model_validate(argument)
    except ValidationError as error:
        if not isinstance(argument, Mapping):
            raise ValueError(f"write keys and values, not {argument!r}") from None
        problems = [
            [*map(str, problem["loc"][:1]), problem["msg"].removeprefix("Value error, ")] for problem in error.errors()
        ]
        raise ValueError("; ".join(": ".join(problem) for problem in problems)) from None


def check_operation(
    operation: models.Operation,
    brokers: Sequence[str],
    topics: Mapping[str, int],
    users: Collection[str] | None,
    release: str,
) -> None:
    """Raise ValueError if an operation names something that does not exist. `users` is None without SASL."""
    if (user := getattr(operation, "user", None)) is not None:
        if users is None:
            raise ValueError("this cluster has no users: give it security: sasl")
        check_known(user, users, "client")
    topic = getattr(operation, "topic", None)
    if topic is not None and not isinstance(operation, models.CreateTopic):
        check_known(topic, topics, "topic")
    _check_arguments(operation, brokers, topics, release)


def _check_arguments(
    operation: models.Operation, brokers: Sequence[str], topics: Mapping[str, int], release: str
) -> None:
    match operation:
        case models.Elect():
            check_partition(operation.preferred or operation.unclean or "", topics)
        case models.Reassign():
            check_partition(operation.partition, topics)
            for name in operation.to:
                check_known(name, brokers, "broker")
        case models.MoveReplica():
            check_partition(operation.partition, topics)
            if operation.broker is not None:
                check_known(operation.broker, brokers, "broker")
        case models.AbortTransaction() | models.DeleteRecords():
            check_partition(operation.partition, topics)
        case models.Produce(partition=int(index)) | models.ResetOffsets(partition=int(index)):
            check_partition(f"{operation.topic}-{index}", topics)
        case models.ConfigChange():
            _check_config_change(operation, brokers, release)
        case models.FeatureChange():
            check_known(operation.feature, FEATURES, "feature")
            if operation.upgrade == KRAFT_FEATURE:  # it is always 1, so the step would succeed and change nothing
                raise ValueError(f"{KRAFT_FEATURE} cannot be upgraded: create the cluster with voters instead")
        case models.CreateTopic():
            try:
                check_topic(operation.spec(), len(brokers), release)
                check_placement(operation.spec(), brokers)
            except LabError as error:
                raise ValueError(error.cause) from None


def check_voter_change(operation: models.Operation, controllers: Sequence[str], remedy: str) -> None:
    """Raise ValueError if an operation changes the voters but names no controller. A static quorum passes none."""
    if not isinstance(operation, models.AddController | models.RemoveController):
        return
    if not controllers:
        raise ValueError(f"the quorum is static: {remedy}")
    roles = [models.ACTIVE_CONTROLLER] if isinstance(operation, models.RemoveController) else []
    check_known(operation.controller, [*controllers, *roles], "controller")


def topics_after(operation: models.Operation, topics: Mapping[str, int]) -> Mapping[str, int]:
    """Return the topics and partition counts that other steps may name, given this one."""
    if not isinstance(operation, models.CreateTopic | models.AddPartitions):
        return topics
    count = operation.total if isinstance(operation, models.AddPartitions) else operation.spec().partitions
    return {**topics, operation.topic: max(count, topics.get(operation.topic, 0))}


def ignored_in(operation: models.Operation, release: str) -> list[str]:
    """Return a warning for each config or feature that an operation sets without effect."""
    if isinstance(operation, models.CreateTopic):
        return ignored_configs(TOPIC_DEFINITIONS, operation.config, release)
    if isinstance(operation, models.FeatureChange):
        return ignored_levels({operation.feature: operation.to})
    if not isinstance(operation, models.ConfigChange):
        return []
    values = {name: value for name, value in operation.set_.items() if value is not None}
    return ignored_configs(_definitions(operation), values, release, is_dynamic=True)


def _definitions(change: models.ConfigChange) -> ConfigTable:
    if change.broker is not None:
        return DEFINITIONS
    return TOPIC_DEFINITIONS if change.group is None else GROUP_DEFINITIONS


def check_known(name: str, known_names: Collection[str], what: str) -> None:
    """Raise ValueError, with a suggestion, for an unknown name."""
    if name not in known_names:
        raise ValueError(f"unknown {what} {name!r}{did_you_mean(name, known_names)}")


def _check_config_change(change: models.ConfigChange, brokers: Sequence[str], release: str) -> None:
    if change.broker is not None:
        check_known(change.broker, brokers, "broker")
    for name, value in change.set_.items():
        if value is not None:
            try:
                check_config(_definitions(change), name, value, release)
            except KafkaError as error:
                raise ValueError(error.message) from None
