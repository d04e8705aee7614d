"""RemoveRaftVoter (API 81), version 0: make a voter of a dynamic quorum an observer (KIP-853).

The request is forwarded to the Raft leader. A leader that removes itself resigns once the change is committed.
"""

from __future__ import annotations

from fencepost.protocol.wire import Fields, Message
from fencepost.server.broker.context import BrokerContext
from fencepost.server.broker.forwarding.voter_changes import forward, voter_request


async def handle(context: BrokerContext, version: int, message: Message) -> Fields:
    return await forward(context, "RemoveRaftVoter", voter_request(message))
