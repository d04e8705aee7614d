"""Version-independent requests and responses of the classic group protocol."""

from __future__ import annotations

from collections.abc import Mapping

from msgspec import Struct

from fencepost.base.errors import ErrorCode
from fencepost.server.groups.consumer_protocol import Protocols
from fencepost.server.groups.requests import NO_GENERATION, MemberIdentity


class JoinRequest(Struct, frozen=True):
    """A JoinGroup request. `new_member_id` is assigned to the member if it needs an ID.

    With `requires_known_member_id`, a member without an ID is issued one and must rejoin with it (version 4, KIP-394).
    With `supports_skip_assignment`, a returning leader can be made to skip the assignment (version 9, KIP-814).
    """

    member: MemberIdentity
    new_member_id: str
    client_id: str
    client_host: str
    session_timeout_ms: int
    rebalance_timeout_ms: int
    protocol_type: str
    protocols: Protocols
    requires_known_member_id: bool = False
    supports_skip_assignment: bool = False


class JoinedMember(Struct, frozen=True):
    """A member in the leader's JoinGroup response."""

    member_id: str
    instance_id: str | None
    metadata: bytes


class JoinResponse(Struct, frozen=True):
    """A JoinGroup response. Only the leader's has `members`."""

    error: ErrorCode
    member_id: str
    generation: int = NO_GENERATION
    protocol_type: str | None = None
    protocol: str | None = None
    leader: str = ""
    members: tuple[JoinedMember, ...] = ()
    skip_assignment: bool = False


class SyncRequest(Struct, frozen=True):
    """A SyncGroup request. Only the leader's has assignments. The protocol fields exist from version 5 (KIP-559)."""

    member: MemberIdentity
    assignments: Mapping[str, bytes]
    protocol_type: str | None = None
    protocol: str | None = None


class SyncResponse(Struct, frozen=True):
    """A SyncGroup response."""

    error: ErrorCode
    protocol_type: str | None = None
    protocol: str | None = None
    assignment: bytes = b""


class DescribedMember(Struct, frozen=True):
    """A member in a DescribeGroups response. `metadata` is empty unless the group is Stable."""

    member_id: str
    instance_id: str | None
    client_id: str
    client_host: str
    metadata: bytes
    assignment: bytes


class DescribedGroup(Struct, frozen=True):
    """A group in a DescribeGroups response."""

    group_id: str
    state: str
    protocol_type: str
    protocol: str = ""
    members: tuple[DescribedMember, ...] = ()
