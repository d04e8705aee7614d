"""AddRaftVoter (API 80), versions 0 and 1: make an observer a voter of a dynamic quorum (KIP-853).

The request is forwarded to the Raft leader. As in Kafka, the leader waits `controller.quorum.request.timeout.ms` for
the commit, whatever the request's own timeout is.
"""

from __future__ import annotations

from fencepost.base.config.quorum import CONTROLLER_LISTENER
from fencepost.protocol.wire import Fields, Message
from fencepost.server.broker.context import BrokerContext
from fencepost.server.broker.forwarding.voter_changes import forward, voter_request


async def handle(context: BrokerContext, version: int, message: Message) -> Fields:
    request = voter_request(message)
    request.responds_before_commit = version >= 1 and not message.ack_when_committed
    for listener in message.listeners:
        if listener.name.upper() == CONTROLLER_LISTENER:
            request.endpoint.host, request.endpoint.port = listener.host, listener.port
    return await forward(context, "AddRaftVoter", request)
