"""Forwards the requests that change the quorum's voters to the Raft leader."""

from __future__ import annotations

from fencepost.base.errors import KafkaError
from fencepost.protocol.wire import Fields, Message
from fencepost.rpc.controller_pb2 import ChangeVoterRequest
from fencepost.server.broker.context import BrokerContext
from fencepost.server.broker.forwarding.controller_calls import DEFAULT_TIMEOUT_MS, call_controller


def voter_request(message: Message) -> ChangeVoterRequest:
    """Return the fields that AddRaftVoter and RemoveRaftVoter have in common."""
    directory_id = b"" if message.voter_directory_id is None else message.voter_directory_id.bytes
    return ChangeVoterRequest(cluster_id=message.cluster_id, voter_id=message.voter_id, directory_id=directory_id)


async def forward(context: BrokerContext, method: str, request: ChangeVoterRequest) -> Fields:
    """Return the response for the client."""
    try:
        await call_controller(context, method, request, DEFAULT_TIMEOUT_MS)
    except KafkaError as error:
        return {"error_code": error.code, "error_message": error.message}
    return {"error_message": None}
