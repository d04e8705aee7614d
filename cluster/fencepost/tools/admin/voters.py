"""Requests of `metadata-quorum add-controller` and `remove-controller` (KIP-853). Failures raise LabError."""

from __future__ import annotations

import re
from base64 import urlsafe_b64decode
from datetime import timedelta
from uuid import UUID

from fencepost.base.ids import id_text
from fencepost.protocol.wire import ApiKey
from fencepost.tools.admin.cluster import describe_quorum
from fencepost.tools.client.protocol_client import ProtocolClient, check_result
from fencepost.tools.errors import failure, usage

_DESCRIBE = "`fencepost metadata-quorum describe --replication` lists the nodes and their directory IDs."


def parse_directory_id(text: str) -> UUID:
    """Parse a directory ID in Kafka's format."""
    if not re.fullmatch(r"[\w-]{22}", text, re.ASCII):
        raise usage(f"{text!r} is not a directory ID, which has 22 characters.", _DESCRIBE)
    return UUID(bytes=urlsafe_b64decode(f"{text}=="))


def add_controller(client: ProtocolClient, node_id: int, directory_id: UUID, *, is_dry_run: bool) -> str:
    """Make an observer a voter, at the address that the quorum reports for it. Return the line to print."""
    quorum = describe_quorum(client)
    endpoint = next(
        (replica.endpoint for replica in (*quorum.voters, *quorum.observers) if replica.node_id == node_id), None
    )
    if endpoint is None:
        remedy = "Start the controller first. For Apache Kafka, use its own tool, which reads the controller's files."
        raise failure(f"The quorum reports no address for a controller {node_id}.", remedy)
    if not is_dry_run:
        request = {
            **_key(node_id, directory_id),
            "timeout": timedelta(seconds=client.timeout_s),
            "listeners": [{"name": endpoint.name, "host": endpoint.host, "port": endpoint.port}],
        }
        is_new = all(voter.node_id != node_id for voter in quorum.voters)
        response = client.send(ApiKey.ADD_RAFT_VOTER, request, max_version=0, is_needed=is_new)
        check_result(response, "add-controller failed", _DESCRIBE)
    action = "DRY RUN of adding" if is_dry_run else "Added"
    return f"{action} controller {node_id} with directory id {id_text(directory_id)} and endpoints: {endpoint}"


def remove_controller(client: ProtocolClient, node_id: int, directory_id: UUID, *, is_dry_run: bool) -> str:
    """Make a voter an observer. Return the line to print."""
    if not is_dry_run:
        voters = [(voter.node_id, voter.directory_id) for voter in describe_quorum(client).voters]
        is_removable = (node_id, directory_id) in voters and len(voters) > 1
        response = client.send(ApiKey.REMOVE_RAFT_VOTER, _key(node_id, directory_id), is_needed=is_removable)
        check_result(response, "remove-controller failed", _DESCRIBE)
    action = "DRY RUN of removing" if is_dry_run else "Removed"
    return f"{action} KRaft controller {node_id} with directory id {id_text(directory_id)}"


def _key(node_id: int, directory_id: UUID) -> dict[str, object]:
    return {"cluster_id": None, "voter_id": node_id, "voter_directory_id": directory_id}
