"""Share sessions (KIP-932). Epoch 0 opens a session, each request increments it, and -1 closes it."""

from __future__ import annotations

from collections.abc import Iterable
from dataclasses import dataclass, field

from fencepost.base.config.configs import Configs
from fencepost.base.errors import ErrorCode
from fencepost.base.ids import TopicId
from fencepost.base.ports import Clock

INITIAL_EPOCH = 0
FINAL_EPOCH = -1
_EPOCH_MAX = 2**31 - 1

SharedPartition = tuple[TopicId, int]


@dataclass(slots=True)
class ShareSession:
    """One member's session. `partitions` are read round-robin."""

    group_id: str
    member_id: str
    epoch: int = 1
    used_ms: int = 0
    partitions: dict[SharedPartition, None] = field(default_factory=dict)

    def update(self, named: Iterable[SharedPartition], forgotten: Iterable[SharedPartition]) -> list[SharedPartition]:
        """Add and remove partitions. Return those that were added."""
        added = [partition for partition in named if partition not in self.partitions]
        self.partitions |= dict.fromkeys(added)
        for partition in forgotten:
            self.partitions.pop(partition, None)
        return added

    def rotate(self, partition: SharedPartition) -> None:
        """Move a partition that returned records to the end, so that the others are read first next time."""
        if partition in self.partitions:
            del self.partitions[partition]
            self.partitions[partition] = None


class ShareSessions:
    """A broker's share sessions, least recently used first, up to `group.share.max.share.sessions`."""

    def __init__(self, configs: Configs, clock: Clock) -> None:
        self._sessions_max = configs.integer("group.share.max.share.sessions")
        self._idle_ms_max = configs.integer("group.share.max.session.timeout.ms")
        self._clock = clock
        self._sessions: dict[tuple[str, str], ShareSession] = {}

    def has_group(self, group_id: str) -> bool:
        """Whether a member of the group has a session."""
        return any(group == group_id for group, _ in self._sessions)

    def find(self, group_id: str, member_id: str, epoch: int) -> ShareSession | ErrorCode:
        """Return the request's session and advance its epoch. Epoch 0 creates a new session.

        After SHARE_SESSION_NOT_FOUND or INVALID_SHARE_SESSION_EPOCH, the member must create a new one.
        """
        now_ms = self._clock.monotonic_ms()
        session = self._sessions.pop((group_id, member_id), None)
        if epoch == INITIAL_EPOCH:
            if len(self._sessions) >= self._sessions_max:
                oldest = next(iter(self._sessions))
                if now_ms - self._sessions[oldest].used_ms < self._idle_ms_max:
                    return ErrorCode.SHARE_SESSION_LIMIT_REACHED
                del self._sessions[oldest]
            session = ShareSession(group_id, member_id, used_ms=now_ms)
            self._sessions[group_id, member_id] = session
            return session
        if session is None:
            return ErrorCode.SHARE_SESSION_NOT_FOUND
        if epoch == FINAL_EPOCH:
            return session
        self._sessions[group_id, member_id] = session
        session.used_ms = now_ms
        if epoch != session.epoch:
            return ErrorCode.INVALID_SHARE_SESSION_EPOCH
        session.epoch = 1 if epoch == _EPOCH_MAX else epoch + 1
        return session
