"""Share sessions (KIP-932). Epoch 0 opens a session, each request increments it, and -1 closes it.

A session also ends with the connection that opened it (Kafka: `ShareSessionCache`).
"""

from __future__ import annotations

import asyncio
from collections.abc import Iterable

from msgspec import Struct, field

from fencepost.base.config.configs import Configs
from fencepost.base.errors import ErrorCode
from fencepost.base.ids import TopicId

INITIAL_EPOCH = 0
FINAL_EPOCH = -1
_EPOCH_MAX = 2**31 - 1

SharedPartition = tuple[TopicId, int]


class ShareSession(Struct):
    """One member's session. `partitions` are read round-robin. A request holds `in_use` while it is served."""

    group_id: str
    member_id: str
    connection: int
    epoch: int = 1
    in_use: asyncio.Lock = field(default_factory=asyncio.Lock)
    partitions: dict[SharedPartition, None] = field(default_factory=dict)
    unreported: set[SharedPartition] = field(default_factory=set)
    """The partitions that are new or had an error. Their next result is sent even if it has no records."""

    def update(self, named: Iterable[SharedPartition], forgotten: Iterable[SharedPartition]) -> None:
        """Add and remove partitions."""
        added = [partition for partition in named if partition not in self.partitions]
        self.partitions |= dict.fromkeys(added)
        self.unreported.update(added)
        for partition in forgotten:
            self.partitions.pop(partition, None)
            self.unreported.discard(partition)

    def in_turn(self, epoch: int) -> list[SharedPartition]:
        """Return the partitions in the order in which a request reads them (Kafka: `PartitionRotateStrategy`)."""
        partitions = list(self.partitions)
        first = epoch % max(len(partitions), 1)
        return partitions[first:] + partitions[:first]

    def rotate(self, partition: SharedPartition) -> None:
        """Move a partition that returned records to the end, as a fetch session does."""
        if partition in self.partitions:
            del self.partitions[partition]
            self.partitions[partition] = None


class ShareSessions:
    """A broker's share sessions, up to `group.share.max.share.sessions`."""

    def __init__(self, configs: Configs) -> None:
        self._sessions_max = configs.integer("group.share.max.share.sessions")
        self._sessions: dict[tuple[str, str], ShareSession] = {}

    def clear(self) -> None:
        """End all sessions, without releasing their records."""
        self._sessions.clear()

    def has_group(self, group_id: str) -> bool:
        """Whether a member of the group has a session."""
        return any(group == group_id for group, _ in self._sessions)

    def opened_by(self, connection: int) -> list[ShareSession]:
        """Return the sessions that a connection opened."""
        return [session for session in self._sessions.values() if session.connection == connection]

    def remove(self, session: ShareSession) -> bool:
        """Remove a session. Return False if its member has already closed or replaced it."""
        key = session.group_id, session.member_id
        if self._sessions.get(key) is not session:
            return False
        del self._sessions[key]
        return True

    def find(self, group_id: str, member_id: str, epoch: int, connection: int) -> ShareSession | ErrorCode:
        """Return the request's session and advance its epoch. Epoch 0 creates a new session.

        After SHARE_SESSION_NOT_FOUND or INVALID_SHARE_SESSION_EPOCH, the member must create a new one.
        """
        session = self._sessions.pop((group_id, member_id), None)
        if epoch == INITIAL_EPOCH:
            if len(self._sessions) >= self._sessions_max:
                return ErrorCode.SHARE_SESSION_LIMIT_REACHED
            session = ShareSession(group_id, member_id, connection)
            self._sessions[group_id, member_id] = session
            return session
        if session is None:
            return ErrorCode.SHARE_SESSION_NOT_FOUND
        self._sessions[group_id, member_id] = session
        if epoch == FINAL_EPOCH:  # it is removed after the request's acknowledgements
            return session
        if epoch != session.epoch:
            return ErrorCode.INVALID_SHARE_SESSION_EPOCH
        session.epoch = 1 if epoch == _EPOCH_MAX else epoch + 1
        return session
