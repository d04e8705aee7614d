"""IncrementalAlterConfigs (API 44), versions 0 and 1: set, delete, append to or subtract from configs (KIP-339).

The resources are topics, groups, client metrics subscriptions, the cluster-wide broker defaults, and this broker. As in
Kafka, another broker's ID or an invalid broker config gets INVALID_REQUEST. Other invalid configs get INVALID_CONFIG,
with a suggestion for a misspelled name.

Logger levels (KIP-412) change only on this broker. The controller applies the other changes, atomically per resource.
With the safeguards, the response waits until this broker has applied them.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Sequence

from fencepost.base.config.configs import canonical_value
from fencepost.base.errors import ErrorCode, KafkaError
from fencepost.protocol.wire import Fields, Message
from fencepost.rpc import controller_pb2
from fencepost.rpc.controller_pb2 import AlterConfigsResource
from fencepost.server.broker.context import BrokerContext
from fencepost.server.broker.forwarding.controller_calls import DEFAULT_TIMEOUT_MS, call_controller, wait_until_applied
from fencepost.server.broker.loggers import BROKER_LOGGER_RESOURCE, check_level, check_own_name, set_level
from fencepost.server.metadata import BROKER_RESOURCE, MetadataImage

SET, DELETE = 0, 1
"""The two values of Kafka's `AlterConfigOp.OpType` whose result is known from the request alone."""

_APPLIED_TIMEOUT_MS = 1_000

Outcome = tuple[ErrorCode, str | None]


async def handle(context: BrokerContext, version: int, message: Message) -> Fields:
    resources = [
        controller_pb2.AlterConfigsResource(
            resource_type=resource.resource_type,
            resource_name=resource.resource_name,
            configs=[
                controller_pb2.AlterConfig(
                    name=change.name,
                    operation=change.config_operation,
                    value=canonical_value(change.name, change.value),
                )
                for change in resource.configs
            ],
        )
        for resource in message.resources
    ]
    return await alter(context, resources, message.validate_only)


async def alter(context: BrokerContext, resources: Sequence[AlterConfigsResource], validate_only: bool) -> Fields:
    """Alter configs and return the response. AlterConfigs uses this too."""
    counts = Counter((resource.resource_type, resource.resource_name) for resource in resources)
    outcomes: list[Outcome | None] = []
    for resource in resources:
        try:
            if counts[resource.resource_type, resource.resource_name] > 1:
                raise KafkaError(ErrorCode.INVALID_REQUEST, "Each resource must appear at most once.")
            outcomes.append(_handle_locally(context, resource, validate_only))
        except KafkaError as error:
            outcomes.append((error.code, error.message))
    rest = [resource for resource, outcome in zip(resources, outcomes, strict=True) if outcome is None]
    forwarded = iter(await _forward(context, rest, validate_only) if rest else ())
    return {
        "responses": [
            {
                "error_code": error,
                "error_message": text or None,
                "resource_type": resource.resource_type,
                "resource_name": resource.resource_name,
            }
            for resource, outcome in zip(resources, outcomes, strict=True)
            for error, text in (outcome or next(forwarded),)
        ]
    }


def _handle_locally(context: BrokerContext, resource: AlterConfigsResource, validate_only: bool) -> Outcome | None:
    """Validate a broker resource, or alter logger levels. Return None to forward the resource. Raises KafkaError."""
    if resource.resource_type == BROKER_RESOURCE and resource.resource_name and not context.is_controller:
        check_own_name(context, resource.resource_name, "broker")
    if resource.resource_type != BROKER_LOGGER_RESOURCE:
        return None
    check_own_name(context, resource.resource_name, "node")
    levels = {change.name: change.value if change.HasField("value") else None for change in resource.configs}
    for change in resource.configs:
        if change.operation not in (SET, DELETE) or resource.replaces_all:
            raise KafkaError(ErrorCode.INVALID_REQUEST, "The level of a logger can only be set and deleted.")
        if (change.operation == SET) != (levels[change.name] is not None):
            raise KafkaError(ErrorCode.INVALID_REQUEST, f"Null value not supported for : {change.name}")
        check_level(change.name, levels[change.name])
    if not validate_only:
        for name, level in levels.items():
            set_level(name, level)
    return ErrorCode.NONE, None


async def _forward(
    context: BrokerContext, resources: Sequence[AlterConfigsResource], validate_only: bool
) -> Sequence[Outcome]:
    request = controller_pb2.IncrementalAlterConfigsRequest(resources=resources, validate_only=validate_only)
    try:
        response = await call_controller(context, "IncrementalAlterConfigs", request, DEFAULT_TIMEOUT_MS)
    except KafkaError as error:
        return [(error.code, error.message)] * len(resources)
    accepted = [
        resource for resource, result in zip(resources, response.resources, strict=True) if result.error_code == 0
    ]
    if accepted and not validate_only:
        await wait_until_applied(context, lambda image: _is_applied(image, accepted), _APPLIED_TIMEOUT_MS)
    return [(ErrorCode(result.error_code), result.error_message) for result in response.resources]


def _is_applied(image: MetadataImage, resources: Sequence[AlterConfigsResource]) -> bool:
    for resource in resources:
        values = image.configs.get((resource.resource_type, resource.resource_name), {})
        for change in resource.configs:
            if change.operation == SET and values.get(change.name) != change.value:
                return False
            if change.operation == DELETE and change.name in values:
                return False
        named = [change.name for change in resource.configs]
        if resource.replaces_all and any(name not in named for name in values):
            return False
    return True
