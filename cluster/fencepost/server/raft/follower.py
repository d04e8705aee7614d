"""The receiver's side of AppendEntries and InstallSnapshot (Raft paper, figures 2 and 13)."""

from __future__ import annotations

from typing import NoReturn

from fencepost.base.errors import DamageDetected, ErrorCode
from fencepost.base.ids import NO_NODE, NodeId
from fencepost.server.raft.messages import (
    AppendEntries,
    AppendEntriesReply,
    InstallSnapshot,
    InstallSnapshotChunk,
    Snapshot,
)
from fencepost.server.raft.state import RaftState
from fencepost.server.raft.storage import METADATA_DIRECTORY


class Follower:
    """The follower role. `leader_id` is learned only from an AppendEntries or InstallSnapshot of the current term."""

    def __init__(self, state: RaftState, leader_id: NodeId, now_ms: int, deadline_ms: int) -> None:
        self._state = state
        self.leader_id = leader_id
        self.deadline_ms = deadline_ms
        self._contact_ms = now_ms
        self._matched_index = state.commit_index  # the log matches the leader's up to this index
        self._round_unacknowledged: int | None = None  # the round whose entries await a sync
        self._is_receiving_chunks = False

    def has_live_leader(self, now_ms: int) -> bool:
        """Whether the leader made contact within the fetch timeout, so votes are ignored (thesis, section 4.2.3)."""
        return self.leader_id != NO_NODE and now_ms - self._contact_ms < self._state.settings.fetch_timeout_ms

    def reset_election_timer(self, now_ms: int) -> None:
        """Reset the election timer after granting a vote."""
        self.deadline_ms = now_ms + self._state.jitter_ms(self._state.settings.fetch_timeout_ms)

    def on_append(self, source: NodeId, append: AppendEntries, now_ms: int) -> None:
        """Append entries if the previous entry matches (paper, section 5.3). Otherwise reject them with a hint.

        This log may hold an old leader's entry 7. Accepting entry 8 after it would keep that entry in place of the
        committed one. For the same reason, a message commits nothing beyond the last entry that it has shown to match.
        """
        self._on_leader_contact(source, now_ms)
        self._is_receiving_chunks = False
        state, log = self._state, self._state.log
        if (index := self._contradicted_index(append)) is not None:
            halt_as_diverged(f"its entry {index} differs from that of leader {source}")
        if append.prev_log_index < state.commit_index:
            # A stale message or an early probe. Committed entries always match and may be compacted, so skip the check.
            self._acknowledge(append.round)
            return
        if log.term_at(append.prev_log_index) != append.prev_log_term:
            hint_index, hint_term = log.hint(append.prev_log_index, append.prev_log_term)
            rejection = AppendEntriesReply.log_mismatch(
                append.prev_log_index,
                hint_index=hint_index,
                hint_term=hint_term,
                contact_round=append.round,
                directory_id=state.directory_id,
            )
            state.send(source, rejection)
            return
        if append.entries:
            log.merge(append.entries)
            state.incoming_snapshot.clear()  # in case an earlier leader began to send one
            if state.is_dynamic:
                state.trace_voters()
        last_new_index = append.prev_log_index + len(append.entries)
        self._matched_index = max(self._matched_index, last_new_index)
        commit_index = min(append.leader_commit, last_new_index)
        if commit_index > state.commit_index:
            state.commit_to(commit_index)
        if append.entries and log.stable_index < last_new_index:
            self._round_unacknowledged = append.round
            return
        self._acknowledge(append.round)

    def _contradicted_index(self, append: AppendEntries) -> int | None:
        """Return where the leader's log differs from a committed entry, or from an entry of the same term."""
        log, commit_index = self._state.log, self._state.commit_index
        previous_differs = log.term_at(append.prev_log_index) not in (None, append.prev_log_term)
        if previous_differs and append.prev_log_index <= commit_index:
            return append.prev_log_index
        for entry in append.entries:
            own = log.entry_at(entry.index)
            if own is not None and own != entry and (own.index <= commit_index or own.term == entry.term):
                return entry.index
        return None

    def on_snapshot(self, source: NodeId, install: InstallSnapshot, now_ms: int) -> None:
        """Install a snapshot (paper, section 7). It is made durable before the response is sent."""
        self._on_leader_contact(source, now_ms)
        snapshot = install.snapshot
        if not self._commit_if_in_log(snapshot.last_index, snapshot.last_term):
            self._state.install(snapshot)
        self._acknowledge(install.round)

    def on_snapshot_chunk(self, source: NodeId, part: InstallSnapshotChunk, now_ms: int) -> None:
        """Collect a large snapshot, and install it once it is complete."""
        self._on_leader_contact(source, now_ms)
        self._is_receiving_chunks = True
        if not self._commit_if_in_log(part.last_index, part.last_term):
            data = self._state.incoming_snapshot.add(part.chunk)
            if data is not None:
                snapshot = Snapshot(last_index=part.last_index, last_term=part.last_term, data=data, voters=part.voters)
                self._state.install(snapshot)
        self._acknowledge(part.round)

    def _commit_if_in_log(self, last_index: int, last_term: int) -> bool:
        """Commit the entries that a snapshot covers. Return False if the log lacks them, and needs the snapshot.

        A snapshot replaces the whole log. Installing a delayed one that ends at entry 5 would lose entries 6 to 8,
        which this voter may have acknowledged.
        """
        state = self._state
        if last_index > state.commit_index and state.log.term_at(last_index) == last_term:
            state.commit_to(last_index)
        return last_index <= state.commit_index

    def on_synced(self) -> None:
        """Acknowledge the newly synced entries. Entries appended during the sync wait for the next one."""
        if self._round_unacknowledged is not None:
            self._acknowledge(self._round_unacknowledged)

    def _on_leader_contact(self, source: NodeId, now_ms: int) -> None:
        assert self.leader_id in (NO_NODE, source), "a term has at most one leader"
        self.leader_id = source
        self._contact_ms = now_ms
        self.deadline_ms = self._state.fetch_deadline_ms(now_ms)

    def _acknowledge(self, contact_round: int) -> None:
        """Acknowledge only the entries that both match the leader's log and are durable.

        With three voters, one acknowledgement lets the leader commit entry 8. If a power loss then removed it here, the
        two followers could elect a leader without it.
        """
        state = self._state
        self._matched_index = max(self._matched_index, state.commit_index)
        match_index = min(self._matched_index, state.log.stable_index)
        self._round_unacknowledged = contact_round if match_index < self._matched_index else None
        reply = AppendEntriesReply.accepted(
            match_index,
            contact_round=contact_round,
            directory_id=state.directory_id,
            received=state.incoming_snapshot.received if self._is_receiving_chunks else None,
            is_leaving=state.is_leaving,
        )
        state.send(self.leader_id, reply)


def halt_as_diverged(evidence: str) -> NoReturn:
    """Stop a voter that has met a second history of the log, which Raft cannot repair. Kafka's controller exits too."""
    raise DamageDetected(
        ErrorCode.KAFKA_STORAGE_ERROR,
        f"this controller's metadata log has diverged from the quorum's: {evidence}. That happens when controllers "
        f"lose {METADATA_DIRECTORY} and then elect a leader. Stop all controllers, copy that directory without its "
        "quorum-state from one that kept it to the others, and start them again",
    )
