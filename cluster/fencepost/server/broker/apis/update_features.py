"""UpdateFeatures (API 57), versions 0 to 2: raise or lower the levels of cluster-wide features (KIP-584, KIP-778).

The updates are atomic, so errors are top-level. Before version 2, success is also reported per feature. As in Kafka,
the timeout and version 0's `allow_downgrade` are ignored. The request is forwarded to the controller. With the
safeguards, the response waits until this broker has applied the new levels.
"""

from __future__ import annotations

from fencepost.base.errors import ErrorCode, KafkaError
from fencepost.protocol.wire import Fields, Message
from fencepost.rpc import controller_pb2
from fencepost.server.broker.context import BrokerContext
from fencepost.server.broker.forwarding.controller_calls import DEFAULT_TIMEOUT_MS, call_controller, wait_until_applied
from fencepost.server.metadata import feature_level

UPGRADE = 1


async def handle(context: BrokerContext, version: int, message: Message) -> Fields:
    requested = {update.feature: update.max_version_level for update in message.feature_updates}
    validate_only = getattr(message, "validate_only", False)
    request = controller_pb2.UpdateFeaturesRequest(
        updates=[
            controller_pb2.FeatureUpdate(
                name=update.feature,
                level=update.max_version_level,
                upgrade_type=getattr(update, "upgrade_type", UPGRADE),
            )
            for update in message.feature_updates
        ],
        validate_only=validate_only,
    )
    error, text = ErrorCode.NONE, None
    try:
        await call_controller(context, "UpdateFeatures", request, DEFAULT_TIMEOUT_MS)
        if not validate_only:
            await wait_until_applied(
                context,
                lambda image: all(feature_level(image, context.configs, name) == requested[name] for name in requested),
                DEFAULT_TIMEOUT_MS,
            )
    except KafkaError as failure:
        error, text = failure.code, failure.message
    response: dict[str, object] = {"error_code": error, "error_message": text}
    if version < 2:
        response["results"] = [
            {"feature": name, "error_code": error, "error_message": error.name} for name in requested if not error
        ]
    return response
