"""The Raft leader: replication, snapshots, commit, CheckQuorum and leadership transfer."""

from __future__ import annotations

from collections import OrderedDict
from collections.abc import Mapping
from uuid import UUID

from msgspec import Struct

from fencepost.base.ids import NO_NODE, NodeId
from fencepost.base.limits import METADATA_CHUNK_BYTES_MAX, METADATA_CHUNK_ENTRIES_MAX, RAFT_APPEND_BYTES_MAX
from fencepost.server.raft.chunks import needs_chunks
from fencepost.server.raft.majority import majority
from fencepost.server.raft.messages import (
    AppendEntries,
    AppendEntriesReply,
    Entry,
    EntryKind,
    InstallSnapshot,
    TimeoutNow,
)
from fencepost.server.raft.progress import PeerProgress, ProgressState
from fencepost.server.raft.snapshot_transfer import SnapshotTransfer
from fencepost.server.raft.state import RaftState
from fencepost.server.raft.voter_disks import disks_entry_data

_TRACKED_ROUNDS_MAX = 64


class VoterStatus(Struct, frozen=True):
    """A controller's progress and directory ID as known to the leader, for DescribeQuorum (KIP-595, KIP-853)."""

    node_id: NodeId
    match_index: int
    last_contact_ms: int
    last_caught_up_ms: int
    directory_id: UUID | None
    is_voter: bool = True
    has_responded: bool = True


class Leader:
    """The leader role, for one term."""

    def __init__(self, state: RaftState, now_ms: int) -> None:
        self._state = state
        self.leader_id = state.settings.node_id
        self.progress = {peer: PeerProgress(state.log.last_index + 1, now_ms) for peer in state.settings.peers}
        self.transfer_target = NO_NODE
        self._transfer_deadline_ms = 0
        self._timeout_now_sent = False
        self._round = 0
        self._round_began_ms: OrderedDict[int, int] = OrderedDict()
        self._lost_disks: set[UUID] = set()
        self._diverged: set[tuple[NodeId, UUID | None]] = set()
        self._heartbeat_due_ms = now_ms
        self._check_quorum_due_ms = now_ms + state.settings.check_quorum_ms

    @property
    def deadline_ms(self) -> int:
        """When `tick` must next be called."""
        due = min(self._heartbeat_due_ms, self._check_quorum_due_ms)
        return min(due, self._transfer_deadline_ms) if self.transfer_target != NO_NODE else due

    # --- proposals and replication

    def propose(self, kind: EntryKind, data: bytes) -> int:
        """Append an entry of this term and return its index."""
        log = self._state.log
        entry = Entry(index=log.last_index + 1, term=self._state.term, kind=kind, data=data)
        log.append((entry,))
        return entry.index

    def replicate(self, now_ms: int) -> None:
        """Send each follower the entries that it lacks, within its in-flight limit. This batches proposals."""
        state = self._state
        for peer, progress in self.progress.items():
            while progress.next_index <= state.log.last_index and not progress.is_full:
                self._send_append(peer, progress, now_ms)
            can_commit_more = progress.commit_sent < state.commit_index and progress.commit_sent < progress.match_index
            is_all_sent = progress.next_index > state.log.last_index
            if can_commit_more and is_all_sent and progress.state is ProgressState.REPLICATE:
                self._send_append(peer, progress, now_ms)
        if self.transfer_target != NO_NODE and not self._timeout_now_sent:
            self._send_timeout_now_if_caught_up()

    def _send_append(self, peer: NodeId, progress: PeerProgress, now_ms: int) -> None:
        state = self._state
        prev_log_index = progress.next_index - 1
        prev_log_term = state.log.term_at(prev_log_index)
        if prev_log_term is None:
            self._send_snapshot(peer, progress, now_ms)
            return
        entries: tuple[Entry, ...] = ()
        if prev_log_index < state.log.last_index and not progress.is_full:
            entries = self._entries_from(progress.next_index)
        append = AppendEntries(
            prev_log_index=prev_log_index,
            prev_log_term=prev_log_term,
            leader_commit=state.commit_index,
            entries=entries,
            round=self._round,
        )
        state.send(peer, append)
        progress.on_sent(prev_log_index + len(entries), bool(entries), state.commit_index)

    def _entries_from(self, next_index: int) -> tuple[Entry, ...]:
        """Return the entries for one message. A follower that is catching up gets few, in case its link is slow."""
        log = self._state.log
        if next_index > self._state.commit_index:
            return log.between(next_index, log.last_index, RAFT_APPEND_BYTES_MAX)
        last_index = min(log.last_index, next_index + METADATA_CHUNK_ENTRIES_MAX - 1)
        return log.between(next_index, last_index, METADATA_CHUNK_BYTES_MAX)

    def on_reply(self, source: NodeId, reply: AppendEntriesReply, now_ms: int) -> None:
        """Update a follower's contact time, and its match index or next probe (paper, section 5.3)."""
        if reply.directory_id in self._lost_disks:
            # A delayed response from a replaced disk. With three voters, counting it would commit an entry that only
            # the leader still has, and that would be lost with the leader's disk.
            return
        if reply.match_index > self._state.log.last_index:
            # Voters that lost their disks have elected this leader, and the follower has committed entries that it
            # lacks. That disk's acknowledgements stand for other entries, even after this log has grown as long.
            self._diverged.add((source, reply.directory_id))
        if (source, reply.directory_id) in self._diverged:
            return
        progress = self.progress[source]
        began_ms = self._round_began_ms.get(reply.round)
        # A Kafka voter abandons its leader if a fetch exceeds the timeout. On a slow link, a fetch takes one round
        # trip. It never waits for records, because an idle controller appends one every 500 ms.
        if began_ms is not None and now_ms - began_ms <= self._state.settings.fetch_timeout_ms:
            progress.on_contact(began_ms)
        if not reply.success:
            retry_index, _ = self._state.log.hint(reply.hint_index, reply.hint_term)
            progress.on_rejected(reply.reject_index, min(retry_index, reply.hint_index), reply.round)
        elif progress.on_accepted(reply.match_index, reply.round):
            self.advance_commit()
        if progress.snapshot_transfer is not None:
            self._continue_snapshot(source, progress.snapshot_transfer, reply)
        if progress.match_index == self._state.log.last_index:
            progress.on_caught_up()
        if reply.directory_id is not None:
            self._record_directory_id(source, reply.directory_id)

    def _record_directory_id(self, source: NodeId, directory_id: UUID) -> None:
        """Append a VOTERS entry if a follower reports a new directory ID (KIP-853)."""
        state = self._state
        known = state.log.voter_disks.latest
        if known.get(source) != directory_id and self.transfer_target == NO_NODE:
            if source in known:
                self._lost_disks.add(known[source])
            disks = {**known, self.leader_id: state.directory_id, source: directory_id}
            self.propose(EntryKind.VOTERS, disks_entry_data(disks))

    def advance_commit(self) -> None:
        """Commit the entries that a majority has synced. The leader also counts only its own synced entries.

        Suppose that it counted its unsynced entry 8 and one follower's copy. After a power loss, it and the third voter
        would be a majority without that entry, and would overwrite it.
        """
        state = self._state
        matches = self._match_indexes(own_index=state.log.stable_index)
        state.commit_to(state.rules.commit_index(state.commit_index, matches, state.log, state.term))

    def _match_indexes(self, own_index: int) -> dict[NodeId, int]:
        """Return each voter's match index, including the leader's own."""
        matches = {peer: progress.match_index for peer, progress in self.progress.items()}
        matches[self.leader_id] = own_index
        return matches

    # --- snapshots (paper, section 7)

    def _send_snapshot(self, peer: NodeId, progress: PeerProgress, now_ms: int) -> None:
        snapshot = self._state.snapshot
        assert snapshot is not None, "a log is compacted only after a snapshot"
        if not needs_chunks(snapshot.data):
            progress.send_snapshot(snapshot.last_index, now_ms)
            self._state.send(peer, InstallSnapshot(snapshot=snapshot, round=self._round))
        else:
            transfer = SnapshotTransfer(snapshot, self._round)
            progress.send_snapshot(snapshot.last_index, now_ms, transfer)
            self._state.send(peer, transfer.heartbeat(self._round))

    def _continue_snapshot(self, peer: NodeId, transfer: SnapshotTransfer, reply: AppendEntriesReply) -> None:
        if (chunk := transfer.next_chunk(reply, self._round)) is not None:
            self._state.send(peer, chunk)

    def _heartbeat_during_snapshot(self, peer: NodeId, progress: PeerProgress, now_ms: int) -> None:
        state, transfer = self._state, progress.snapshot_transfer
        # A newer snapshot does not interrupt a transfer, as long as the log continues from the older one.
        is_obsolete = transfer is not None and progress.snapshot_index < state.log.base_index
        is_overdue = transfer is None and now_ms - progress.snapshot_sent_ms >= state.settings.fetch_timeout_ms
        if is_obsolete or is_overdue:
            self._send_snapshot(peer, progress, now_ms)
        elif transfer is not None:
            state.send(peer, transfer.heartbeat(self._round))
        else:
            # The empty prefix matches every log.
            empty = AppendEntries(prev_log_index=0, prev_log_term=0, leader_commit=0, entries=(), round=self._round)
            state.send(peer, empty)

    # --- timers

    def tick(self, now_ms: int) -> bool:
        """Send any due heartbeats. Return False if the leader has lost contact with a majority and must resign."""
        if now_ms >= self._check_quorum_due_ms:
            self._check_quorum_due_ms = self._quorum_contact_ms(now_ms) + self._state.settings.check_quorum_ms
            if now_ms >= self._check_quorum_due_ms:
                return False
        if self.transfer_target != NO_NODE and now_ms >= self._transfer_deadline_ms:
            self.transfer_target = NO_NODE  # the transfer timed out, so remain the leader
        if now_ms >= self._heartbeat_due_ms:
            settings = self._state.settings
            self._heartbeat_due_ms = now_ms + settings.phases.delay_ms("raft-heartbeat", settings.heartbeat_interval_ms)
            self._heartbeat(now_ms)
        return True

    def _heartbeat(self, now_ms: int) -> None:
        self._round += 1
        self._round_began_ms[self._round] = now_ms
        if len(self._round_began_ms) > _TRACKED_ROUNDS_MAX:
            self._round_began_ms.popitem(last=False)
        for peer, progress in self.progress.items():
            progress.allow_probe()
            if progress.state is ProgressState.SNAPSHOT:
                self._heartbeat_during_snapshot(peer, progress, now_ms)
            else:
                self._send_append(peer, progress, now_ms)

    def _quorum_contact_ms(self, now_ms: int) -> int:
        """Return the send time of the last heartbeat that a majority acknowledged."""
        contacts_ms = self._voter_contacts_ms(now_ms)
        return sorted(contacts_ms, reverse=True)[majority(len(contacts_ms)) - 1]

    def _voter_contacts_ms(self, now_ms: int) -> list[int]:
        """Return the last contact with each voter, including the leader itself."""
        return [now_ms, *(progress.contact_ms for progress in self.progress.values())]

    def status(self, now_ms: int) -> tuple[VoterStatus, ...]:
        """Return the progress of all voters, including this one, in order of ID."""
        state = self._state
        own = VoterStatus(
            node_id=self.leader_id,
            match_index=state.log.last_index,
            last_contact_ms=now_ms,
            last_caught_up_ms=now_ms,
            directory_id=state.directory_id,
        )
        others = [
            VoterStatus(
                node_id=peer,
                match_index=progress.match_index,
                last_contact_ms=progress.contact_ms,
                last_caught_up_ms=progress.caught_up_ms,
                directory_id=state.known_directory_id(peer),
            )
            for peer, progress in self.progress.items()
        ]
        return tuple(sorted([own, *others], key=lambda voter: voter.node_id))

    # --- leadership transfer (thesis, section 3.10)

    def transfer(self, target: NodeId, now_ms: int) -> NodeId:
        """Start a transfer to `target`, or to the most up-to-date follower if it is NO_NODE. Return the chosen voter.

        Proposals are rejected until the transfer succeeds or an election timeout passes.
        """
        settings, voters = self._state.settings, self._voting_peers()
        if target == NO_NODE:
            live = [
                (progress.match_index, -peer)
                for peer, progress in voters.items()
                if now_ms - progress.contact_ms < settings.fetch_timeout_ms
            ]
            target = NodeId(-max(live)[1]) if live else NO_NODE
        if target in voters:
            self.transfer_target = target
            self._transfer_deadline_ms = now_ms + settings.election_timeout_ms
            self._timeout_now_sent = False
        return self.transfer_target

    def _voting_peers(self) -> Mapping[NodeId, PeerProgress]:
        return self.progress

    def _send_timeout_now_if_caught_up(self) -> None:
        if self.progress[self.transfer_target].match_index == self._state.log.last_index:
            self._timeout_now_sent = True
            self._state.send(self.transfer_target, TimeoutNow())
