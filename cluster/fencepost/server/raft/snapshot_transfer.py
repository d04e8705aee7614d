"""The leader's side of sending a large snapshot to one follower.

Each acknowledged chunk releases the next. Meanwhile the follower's heartbeats are empty chunks, and each response has
its position. A chunk is sent again only if the response to a later heartbeat shows that it is missing. A timer would
also repeat the chunks that are merely slow.
"""

from __future__ import annotations

from fencepost.server.raft.chunks import ChunkSource
from fencepost.server.raft.messages import AppendEntriesReply, Chunk, InstallSnapshotChunk, Snapshot


class SnapshotTransfer:
    """Begins with a heartbeat, because the follower may have received a part from an earlier leader."""

    def __init__(self, snapshot: Snapshot, current_round: int) -> None:
        self._snapshot = snapshot
        self._source = ChunkSource(snapshot.data)
        self._sent_position = -1  # where the chunk in flight starts
        self._sent_round = current_round

    def heartbeat(self, current_round: int) -> InstallSnapshotChunk:
        return self._request(self._source.empty_chunk(), current_round)

    def next_chunk(self, reply: AppendEntriesReply, current_round: int) -> InstallSnapshotChunk | None:
        """Return the chunk to send after a response, or None if the last one may still be in flight."""
        if reply.received is None:
            return None
        position = self._source.resume_position(reply.received)
        has_advanced = position > self._sent_position
        is_after_last_chunk = reply.round > self._sent_round
        if not has_advanced and not is_after_last_chunk:
            return None
        self._sent_position, self._sent_round = position, current_round
        return self._request(self._source.chunk_at(position), current_round)

    def _request(self, chunk: Chunk, current_round: int) -> InstallSnapshotChunk:
        return InstallSnapshotChunk(
            last_index=self._snapshot.last_index,
            last_term=self._snapshot.last_term,
            voters=self._snapshot.voters,
            chunk=chunk,
            round=current_round,
        )
