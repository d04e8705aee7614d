"""Version-independent requests and responses of the classic group protocol."""

from __future__ import annotations

from collections.abc import Mapping

from msgspec import Struct

from fencepost.base.errors import ErrorCode
from fencepost.server.groups.consumer_protocol import Protocols
from fencepost.server.groups.requests import NO_GENERATION, MemberIdentity


class JoinRequest(Struct, frozen=True):
    """JoinGroup. `new_member_id` is what somebody without a member id shall be called, if it comes to that.

    `requires_known_member_id`: whoever has no id is given one and has to come again with it (version 4, KIP-394).
    `supports_skip_assignment`: a leader that comes back may be told not to assign again (version 9, KIP-814).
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
    """One member as the leader is told of it."""

    member_id: str
    instance_id: str | None
    metadata: bytes


class JoinResponse(Struct, frozen=True):
    """The answer to JoinGroup; only the leader is told who the members are."""

    error: ErrorCode
    member_id: str
    generation: int = NO_GENERATION
    protocol_type: str | None = None
    protocol: str | None = None
    leader: str = ""
    members: tuple[JoinedMember, ...] = ()
    skip_assignment: bool = False


class SyncRequest(Struct, frozen=True):
    """SyncGroup; the leader's carries what each member gets. Protocols are given from version 5 on (KIP-559)."""

    member: MemberIdentity
    assignments: Mapping[str, bytes]
    protocol_type: str | None = None
    protocol: str | None = None


class SyncResponse(Struct, frozen=True):
    """The answer to SyncGroup."""

    error: ErrorCode
    protocol_type: str | None = None
    protocol: str | None = None
    assignment: bytes = b""


class DescribedMember(Struct, frozen=True):
    """A member as DescribeGroups shows it; metadata only while the group is stable."""

    member_id: str
    instance_id: str | None
    client_id: str
    client_host: str
    metadata: bytes
    assignment: bytes


class DescribedGroup(Struct, frozen=True):
    """A group as DescribeGroups shows it."""

    group_id: str
    state: str
    protocol_type: str
    protocol: str = ""
    members: tuple[DescribedMember, ...] = ()
