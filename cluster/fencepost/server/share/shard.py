"""The state in one `__share_group_state` partition (Kafka: `ShareCoordinatorShard`).

Writes with a stale leader epoch or state epoch are rejected.
"""

from __future__ import annotations

from collections.abc import Callable

from msgspec.structs import replace

from fencepost.base.decisions import Completion, Decision, reply_now, reply_when_committed
from fencepost.base.errors import ErrorCode
from fencepost.base.ids import NO_OFFSET
from fencepost.base.shard import Shard
from fencepost.server.share.record_codec import read_key, read_snapshot, read_update, write_key, write_snapshot
from fencepost.server.share.state import SharePartitionKey, ShareState

UNKNOWN = ShareState()
"""The state of a partition that the group has never read."""


class ShareShard(Shard):
    """The state of each share partition. A response is either a state or an ErrorCode."""

    def __init__(self, wall_ms: Callable[[], int] = int) -> None:
        self._wall_ms = wall_ms
        self._states: dict[SharePartitionKey, ShareState] = {}

    # --- state ------------------------------------------------------------------------------------

    def replay(self, key: bytes | None, value: bytes | None) -> None:
        """Apply a record from the log. Raises MalformedMessage."""
        decoded = None if key is None else read_key(key)
        if decoded is None:
            return
        if value is None:
            if not decoded.is_update:
                self._states.pop(decoded.partition, None)
        elif decoded.is_update:
            state = self._states.get(decoded.partition, UNKNOWN)
            self._states[decoded.partition] = read_update(value, state)
        else:
            self._states[decoded.partition] = read_snapshot(value)

    def accept(self, decision: Decision) -> None:
        """Apply a decision whose records have been appended."""
        for key, state in decision.after:
            if state is None:
                self._states.pop(key, None)
            else:
                self._states[key] = state

    # --- requests ---------------------------------------------------------------------------------

    def read(self, token: int, key: SharePartitionKey, leader_epoch: int, start_offset: int = NO_OFFSET) -> Decision:
        """Respond with the state, and fence leaders with an older epoch than `leader_epoch`.

        An uninitialized partition starts at `start_offset`, if the leader gives one. Leader epoch -1 only reads. A
        stale leader gets FENCED_LEADER_EPOCH.
        """
        state = self._states.get(key, UNKNOWN)
        if 0 <= leader_epoch < state.leader_epoch:
            return reply_now(token, ErrorCode.FENCED_LEADER_EPOCH)
        if state.start_offset < 0 <= start_offset and leader_epoch >= 0:
            return self._write_state(token, key, replace(state, leader_epoch=leader_epoch, start_offset=start_offset))
        if leader_epoch <= state.leader_epoch or state.start_offset < 0:
            return reply_when_committed(token, state)
        return self._write_state(token, key, replace(state, leader_epoch=leader_epoch))

    def write(self, token: int, key: SharePartitionKey, state: ShareState) -> Decision:
        """Persist a leader's state.

        A stale leader gets FENCED_LEADER_EPOCH or FENCED_STATE_EPOCH, the latter also if the state has been deleted.
        """
        current = self._states.get(key)
        if current is None:
            return reply_now(token, ErrorCode.FENCED_STATE_EPOCH)
        if state.leader_epoch < current.leader_epoch:
            return reply_now(token, ErrorCode.FENCED_LEADER_EPOCH)
        if state.state_epoch < current.state_epoch:
            return reply_now(token, ErrorCode.FENCED_STATE_EPOCH)
        return self._write_state(token, key, state)

    def begin(self, token: int, key: SharePartitionKey, start_offset: int) -> Decision:
        """Reset the start offset for an admin. This discards the state batches and bumps the state epoch."""
        current = self._states.get(key, UNKNOWN)
        initial = ShareState(current.state_epoch + 1, current.leader_epoch, start_offset, (), current.snapshot_epoch)
        return self._write_state(token, key, initial)

    def delete(self, token: int, key: SharePartitionKey) -> Decision:
        """Delete a share partition's state. Responds with NONE even if there was none."""
        if key not in self._states:
            return reply_when_committed(token, ErrorCode.NONE)
        return Decision(((write_key(key), None),), (Completion(token, ErrorCode.NONE),), ((key, None),))

    def _write_state(self, token: int, key: SharePartitionKey, state: ShareState) -> Decision:
        updated = replace(
            state, snapshot_epoch=self._states.get(key, UNKNOWN).snapshot_epoch + 1, written_ms=self._wall_ms()
        )
        record = (write_key(key), write_snapshot(updated))
        return Decision((record,), (Completion(token, updated),), ((key, updated),))
