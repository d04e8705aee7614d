"""DescribeCluster (API 60), versions 0 to 2: the cluster ID, the controller and the brokers.

On a broker, `controller_id` is a live broker, because any broker forwards requests to the active controller. Kafka
picks a random one. This picks the lowest ID, so that responses are deterministic.

Version 1 adds the endpoint type (KIP-919). A controller lists the controllers and names the active one. A request for
the other type of node gets MISMATCHED_ENDPOINT_TYPE. Version 2 can include fenced brokers (KIP-1073). The authorized
operations are all operations, which `security.visibility` narrows if there is an authorizer.
"""

from __future__ import annotations

from fencepost.base.errors import ErrorCode
from fencepost.protocol.wire import Fields, Message
from fencepost.server.broker.apis.metadata import CLUSTER_OPERATIONS, OPERATIONS_OMITTED, any_live_broker
from fencepost.server.broker.context import BrokerContext
from fencepost.server.metadata import METADATA_FEATURE, feature_level

BROKERS, CONTROLLERS = 1, 2

_CONTROLLERS_FROM_LEVEL = 15  # metadata.version 3.7-IV0


def handle(context: BrokerContext, version: int, message: Message) -> Fields:
    if (
        context.is_controller
        and feature_level(context.image(), context.configs, METADATA_FEATURE) < _CONTROLLERS_FROM_LEVEL
    ):
        text = "controllers serve clients only from metadata.version 3.7-IV0 on"
        return {"error_code": ErrorCode.UNSUPPORTED_VERSION, "error_message": text}
    own_type, role = (CONTROLLERS, "controller") if context.is_controller else (BROKERS, "broker")
    endpoint_type = getattr(message, "endpoint_type", BROKERS)
    if endpoint_type != own_type:
        is_known_type = endpoint_type in (BROKERS, CONTROLLERS)
        error = ErrorCode.MISMATCHED_ENDPOINT_TYPE if is_known_type else ErrorCode.UNSUPPORTED_ENDPOINT_TYPE
        text = f"this is a {role}'s listener; endpoint type {endpoint_type} is not served here"
        return {"error_code": error if version >= 1 else ErrorCode.INVALID_REQUEST, "error_message": text}
    return {
        "cluster_id": context.cluster_id,
        **(_controllers(context) if context.is_controller else _brokers(context, message)),
        "cluster_authorized_operations": (
            CLUSTER_OPERATIONS if message.include_cluster_authorized_operations else OPERATIONS_OMITTED
        ),
    }


def _controllers(context: BrokerContext) -> Fields:
    return {
        "endpoint_type": CONTROLLERS,
        "controller_id": context.active_controller(),
        "brokers": [
            {"broker_id": node_id, "host": host, "port": port, "rack": None}
            for node_id, (host, port) in context.controller_addresses.items()
        ],
    }


def _brokers(context: BrokerContext, message: Message) -> Fields:
    image = context.image()
    with_fenced = getattr(message, "include_fenced_brokers", False)
    return {
        "controller_id": any_live_broker(image),
        "brokers": [
            {
                "broker_id": broker.broker_id,
                "host": endpoint.host,
                "port": endpoint.port,
                "rack": broker.rack,
                "is_fenced": broker.fenced,
            }
            for broker in image.brokers.values()
            if (with_fenced or not broker.fenced) and (endpoint := broker.endpoint(context.caller.listener))
        ],
    }
