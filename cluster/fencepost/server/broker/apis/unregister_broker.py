"""UnregisterBroker (API 64), version 0: remove a broker's registration (KIP-631).

The broker also leaves every ISR. Its replicas stay assigned to it, so reassign them first. A broker that is still
running registers again.
"""

from __future__ import annotations

from fencepost.base.errors import KafkaError
from fencepost.protocol.wire import Fields, Message
from fencepost.rpc import controller_pb2
from fencepost.server.broker.context import BrokerContext
from fencepost.server.broker.forwarding.controller_calls import DEFAULT_TIMEOUT_MS, call_controller


async def handle(context: BrokerContext, version: int, message: Message) -> Fields:
    request = controller_pb2.UnregisterBrokerRequest(broker_id=message.broker_id)
    try:
        await call_controller(context, "UnregisterBroker", request, DEFAULT_TIMEOUT_MS)
    except KafkaError as error:
        return {"error_code": error.code, "error_message": error.message}
    return {"error_message": None}
