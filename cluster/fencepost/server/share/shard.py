"""The state in one `__share_group_state` partition (Kafka: `ShareCoordinatorShard`).

Writes with a stale leader epoch or state epoch are rejected.
"""

from __future__ import annotations

from collections.abc import Callable, Collection

from msgspec.structs import replace

from fencepost.base.errors import ErrorCode
from fencepost.base.ids import TopicId
from fencepost.server.coordination.decisions import Completion, Decision, reply_now, reply_when_committed
from fencepost.server.coordination.shard import Shard
from fencepost.server.share.record_codec import read_key, read_snapshot, read_update, write_key, write_snapshot
from fencepost.server.share.state import SharePartitionKey, ShareState

UNKNOWN = ShareState()
"""The state of a partition that the group has never read."""


class ShareShard(Shard):
    """The state of each share partition. A response is either a state or an ErrorCode."""

    def __init__(self, wall_ms: Callable[[], int] = int, *, creates_missing: bool = False) -> None:
        self._creates_missing = creates_missing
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

    def read(self, token: int, key: SharePartitionKey, leader_epoch: int, *, topic_exists: bool = True) -> Decision:
        """Respond with the state, and fence leaders with an older epoch than `leader_epoch`.

        Leader epoch -1 only reads. A stale leader gets FENCED_LEADER_EPOCH. A missing state gets INVALID_REQUEST,
        unless `creates_missing`: groups of earlier releases list partitions that have no state yet. The state of
        a deleted topic is never created again, or a leader with old metadata would deliver all its records once more.
        """
        if key not in self._states and leader_epoch >= 0 and not (self._creates_missing and topic_exists):
            return reply_now(token, ErrorCode.INVALID_REQUEST)
        state = self._states.get(key, UNKNOWN)
        if 0 <= leader_epoch < state.leader_epoch:
            return reply_now(token, ErrorCode.FENCED_LEADER_EPOCH)
        if leader_epoch <= state.leader_epoch:
            return reply_when_committed(token, state)
        return self._write_state(token, key, replace(state, leader_epoch=leader_epoch))

    def write(self, token: int, key: SharePartitionKey, state: ShareState) -> Decision:
        """Combine a leader's state with the stored one.

        A stale leader gets FENCED_LEADER_EPOCH or FENCED_STATE_EPOCH. A missing state gets INVALID_REQUEST. With
        `creates_missing` it gets FENCED_STATE_EPOCH, after which the leader reads again.
        """
        current = self._states.get(key)
        if current is None:
            return reply_now(
                token, ErrorCode.FENCED_STATE_EPOCH if self._creates_missing else ErrorCode.INVALID_REQUEST
            )
        if state.leader_epoch < current.leader_epoch:
            return reply_now(token, ErrorCode.FENCED_LEADER_EPOCH)
        if state.state_epoch < current.state_epoch:
            return reply_now(token, ErrorCode.FENCED_STATE_EPOCH)
        return self._write_state(token, key, state.combined_with(current))

    def begin(self, token: int, key: SharePartitionKey, start_offset: int, state_epoch: int | None = None) -> Decision:
        """Replace the state by a start offset. Without `state_epoch`, bump the epoch, which fences the current leader.

        An older `state_epoch` than the stored one gets FENCED_STATE_EPOCH.
        """
        current = self._states.get(key, UNKNOWN)
        if state_epoch is None:
            state_epoch = current.state_epoch + 1
        elif state_epoch < current.state_epoch:
            return reply_now(token, ErrorCode.FENCED_STATE_EPOCH)
        initial = ShareState(state_epoch, current.leader_epoch, start_offset, (), current.snapshot_epoch)
        return self._write_state(token, key, initial)

    def delete(self, token: int, key: SharePartitionKey) -> Decision:
        """Delete a share partition's state. Responds with NONE even if there was none."""
        if key not in self._states:
            return reply_when_committed(token, ErrorCode.NONE)
        return Decision(((write_key(key), None),), (Completion(token, ErrorCode.NONE),), ((key, None),))

    def on_topics_deleted(self, topic_ids: Collection[TopicId]) -> Decision:
        """Delete the state of every group for deleted topics."""
        keys = [key for key in self._states if key.topic_id in topic_ids]
        tombstones = [(write_key(key), None) for key in keys]
        return Decision(tombstones, after=[(key, None) for key in keys], is_atomic=False)

    def _write_state(self, token: int, key: SharePartitionKey, state: ShareState) -> Decision:
        updated = replace(
            state, snapshot_epoch=self._states.get(key, UNKNOWN).snapshot_epoch + 1, written_ms=self._wall_ms()
        )
        record = (write_key(key), write_snapshot(updated))
        return Decision((record,), (Completion(token, updated),), ((key, updated),))
