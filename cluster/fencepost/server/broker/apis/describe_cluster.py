"""DescribeCluster (API 60), versions 0 to 2: the cluster ID, the controller and the brokers.

`controller_id` is a live broker, not the active controller: in KRaft, clients cannot reach controllers, and any broker
forwards their requests. Kafka picks a random broker. This picks the lowest ID, so that responses are deterministic.

Version 1 adds the endpoint type (KIP-919). A request for controllers gets MISMATCHED_ENDPOINT_TYPE, because it belongs
on a controller listener. Version 2 can include fenced brokers (KIP-1073). The authorized operations are all operations,
which `security.visibility` narrows if there is an authorizer.
"""

from __future__ import annotations

from fencepost.base.errors import ErrorCode
from fencepost.protocol.wire import Fields, Message
from fencepost.server.broker.apis.metadata import CLUSTER_OPERATIONS, OPERATIONS_OMITTED, any_live_broker
from fencepost.server.broker.context import BrokerContext

BROKERS, CONTROLLERS = 1, 2


def handle(context: BrokerContext, version: int, message: Message) -> Fields:
    image = context.image()
    endpoint_type = getattr(message, "endpoint_type", BROKERS)
    if endpoint_type != BROKERS:
        known = endpoint_type == CONTROLLERS
        error = ErrorCode.MISMATCHED_ENDPOINT_TYPE if known else ErrorCode.UNSUPPORTED_ENDPOINT_TYPE
        text = f"this is a broker's listener; endpoint type {endpoint_type} is not served here"
        return {"error_code": error, "error_message": text}
    with_fenced = getattr(message, "include_fenced_brokers", False)
    return {
        "cluster_id": context.cluster_id,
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
        "cluster_authorized_operations": (
            CLUSTER_OPERATIONS if message.include_cluster_authorized_operations else OPERATIONS_OMITTED
        ),
    }
