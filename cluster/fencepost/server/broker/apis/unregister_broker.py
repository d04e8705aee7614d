"""UnregisterBroker (API 64), version 0: remove a broker's registration (KIP-631).

Its registration is removed, and its place in every ISR. Replicas that were assigned to it stay assigned: reassign
them first. A broker that is still alive registers again.
"""

from __future__ import annotations

from fencepost.base.errors import KafkaError
from fencepost.protocol.wire import Fields, Message
from fencepost.rpc import controller_pb2
from fencepost.server.broker.context import BrokerContext
from fencepost.server.broker.controller_calls import DEFAULT_TIMEOUT_MS, ask_controller


async def handle(context: BrokerContext, version: int, message: Message) -> Fields:
    """Ask the controller to forget a broker."""
    request = controller_pb2.UnregisterBrokerRequest(broker_id=message.broker_id)
    try:
        await ask_controller(context, "UnregisterBroker", request, DEFAULT_TIMEOUT_MS)
    except KafkaError as error:
        return {"error_code": error.code, "error_message": error.message}
    return {"error_message": None}
