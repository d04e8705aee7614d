"""The state in one `__share_group_state` partition (Kafka: `ShareCoordinatorShard`).

Writes with a stale leader epoch or state epoch are rejected.
"""

from __future__ import annotations

from collections.abc import Callable

from msgspec.structs import replace

from fencepost.base.decisions import Answer, Decision, reply_now, reply_when_committed
from fencepost.base.errors import ErrorCode
from fencepost.base.ids import NO_OFFSET
from fencepost.base.shard import Shard
from fencepost.server.share.record_codec import read_key, read_snapshot, read_update, write_key, write_snapshot
from fencepost.server.share.state import SharePartitionKey, ShareState

UNKNOWN = ShareState()
"""The state of a partition that a group has never read."""


class ShareShard(Shard):
    """States by share partition. Requests are answered with a state or an ErrorCode."""

    def __init__(self, wall_ms: Callable[[], int] = int) -> None:
        self._wall_ms = wall_ms
        self._states: dict[SharePartitionKey, ShareState] = {}

    # --- state ------------------------------------------------------------------------------------

    def replay(self, key: bytes | None, value: bytes | None) -> None:
        """Take one record of the log in. Raises MalformedMessage when it is not what its version says."""
        subject = None if key is None else read_key(key)
        if subject is None:
            return
        if value is None:
            if not subject.is_update:
                self._states.pop(subject.partition, None)
        elif subject.is_update:
            state = self._states.get(subject.partition, UNKNOWN)
            self._states[subject.partition] = read_update(value, state)
        else:
            self._states[subject.partition] = read_snapshot(value)

    def accept(self, decision: Decision) -> None:
        """Take in a decision whose records are in the log now."""
        for key, state in decision.after:
            if state is None:
                self._states.pop(key, None)
            else:
                self._states[key] = state

    # --- questions --------------------------------------------------------------------------------

    def read(self, token: int, key: SharePartitionKey, leader_epoch: int, start_offset: int = NO_OFFSET) -> Decision:
        """Tell the state to whoever leads the partition; earlier leaders cannot write it from then on.

        A group that has not read anything yet begins at `start_offset`, if the leader says one. With leader epoch -1
        somebody merely looks. FENCED_LEADER_EPOCH for an earlier leader.
        """
        state = self._states.get(key, UNKNOWN)
        if 0 <= leader_epoch < state.leader_epoch:
            return reply_now(token, ErrorCode.FENCED_LEADER_EPOCH)
        if state.start_offset < 0 <= start_offset and leader_epoch >= 0:
            return self._become(token, key, replace(state, leader_epoch=leader_epoch, start_offset=start_offset))
        if leader_epoch <= state.leader_epoch or state.start_offset < 0:
            return reply_when_committed(token, state)
        return self._become(token, key, replace(state, leader_epoch=leader_epoch))

    def write(self, token: int, key: SharePartitionKey, state: ShareState) -> Decision:
        """Keep what a leader has come to.

        FENCED_LEADER_EPOCH, FENCED_STATE_EPOCH for whoever is of the past, as a leader is that does not know of the
        deletion of the group.
        """
        known = self._states.get(key)
        if known is None:
            return reply_now(token, ErrorCode.FENCED_STATE_EPOCH)
        if state.leader_epoch < known.leader_epoch:
            return reply_now(token, ErrorCode.FENCED_LEADER_EPOCH)
        if state.state_epoch < known.state_epoch:
            return reply_now(token, ErrorCode.FENCED_STATE_EPOCH)
        return self._become(token, key, state)

    def begin(self, token: int, key: SharePartitionKey, start_offset: int) -> Decision:
        """Let a group begin at an offset, whatever it did before: the state's epoch rises (an admin moves it)."""
        known = self._states.get(key, UNKNOWN)
        begun = ShareState(known.state_epoch + 1, known.leader_epoch, start_offset, (), known.snapshot_epoch)
        return self._become(token, key, begun)

    def delete(self, token: int, key: SharePartitionKey) -> Decision:
        """Forget a share partition; answered with NONE, also when there was nothing."""
        if key not in self._states:
            return reply_when_committed(token, ErrorCode.NONE)
        return Decision(((write_key(key), None),), (Answer(token, ErrorCode.NONE),), ((key, None),))

    def _become(self, token: int, key: SharePartitionKey, state: ShareState) -> Decision:
        kept = replace(
            state, snapshot_epoch=self._states.get(key, UNKNOWN).snapshot_epoch + 1, written_ms=self._wall_ms()
        )
        record = (write_key(key), write_snapshot(kept))
        return Decision((record,), (Answer(token, kept),), ((key, kept),))
