"""The state shared by all Raft roles: term, vote, log, commit index and pending effects."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from uuid import UUID

from msgspec import Struct

from fencepost.base.ids import NO_NODE, NodeId, id_text
from fencepost.base.ports import Rng
from fencepost.base.trace.events import RaftCommitted, RaftVotersChanged, TraceEvent
from fencepost.server.raft.chunks import ChunkBuffer
from fencepost.server.raft.log import RaftLog
from fencepost.server.raft.majority import majority
from fencepost.server.raft.messages import Body, Entry, Message, Snapshot
from fencepost.server.raft.rules import RaftRules
from fencepost.server.raft.settings import HardState, RaftSettings, Restored


class Ready(Struct, frozen=True):
    """The effects that the caller must process, in this order, so that state is persisted before messages are sent.

    1. Store `hard_state` durably.
    2. Store `snapshot` durably in place of the log, and load it into the state machine.
    3. Append `entries`, which replace the tail if their first index already exists. Start a sync, and call
       `RaftNode.on_synced` when it completes.
    4. Trace `events`.
    5. Send `messages`.
    6. Apply `committed`.
    """

    hard_state: HardState | None
    snapshot: Snapshot | None
    entries: tuple[Entry, ...]
    events: Sequence[TraceEvent]
    messages: Sequence[Message]
    committed: tuple[Entry, ...]


class RaftState:
    """The state of a voter that is independent of its role."""

    def __init__(self, settings: RaftSettings, restored: Restored, rng: Rng, rules: RaftRules) -> None:
        self.settings = settings
        self.rules = rules
        self.rng = rng
        self.term = restored.hard_state.term
        self.voted_for = restored.hard_state.voted_for
        self.snapshot = restored.snapshot
        self.incoming_snapshot = ChunkBuffer()
        self.is_leaving = False
        """Whether this controller is stopping, and waits until an auto-joining quorum can spare it."""
        self._lost_disks: set[UUID] = set()
        self._reported_directory_id: UUID | None = None
        start_index = restored.snapshot.last_index if restored.snapshot else 0
        disks = restored.snapshot.voters if restored.snapshot else ()
        self.log = RaftLog(restored.base_index, restored.base_term, restored.entries, start_index, disks)
        self.is_dynamic = settings.is_dynamic
        # If the quorum-state file was lost, recover the directory ID from the log. In a dynamic quorum that could be
        # the ID of an earlier disk, so the controller becomes a new replica instead.
        recovered = None if self.is_dynamic else self.known_directory_id(settings.node_id)
        known = restored.hard_state.directory_id or recovered
        self.directory_id = known or UUID(int=rng.getrandbits(128), version=4)
        if settings.auto_join and settings.peers:
            self.record_current_disk(settings.node_id, self.directory_id)
        self.commit_index = start_index
        self.applied_index = start_index
        self.events: list[TraceEvent] = []
        self._messages: list[Message] = []
        self._unsaved_hard_state = None if self._hard_state() == restored.hard_state else self._hard_state()
        self._snapshot_to_install: Snapshot | None = None
        self._traced_voters: Mapping[NodeId, UUID] | None = None
        if self.is_dynamic:
            self.trace_voters()

    def _hard_state(self) -> HardState:
        return HardState(self.term, self.voted_for, self.directory_id, self.is_dynamic)

    @property
    def is_replaced(self) -> bool:
        """Whether the quorum knows this voter by another directory ID. It may lack entries, so it must not lead."""
        known = self.known_directory_id(self.settings.node_id) or self._reported_directory_id
        return self.settings.checks_directories and not self.is_dynamic and known not in (None, self.directory_id)

    @property
    def voters(self) -> tuple[NodeId, ...]:
        """The voters, in order. A voter set applies as soon as it is in the log, committed or not (thesis, 4.1)."""
        return tuple(self.log.voter_disks.latest) if self.is_dynamic else self.settings.controllers

    @property
    def is_founder(self) -> bool:
        """Whether this controller would write the first voter set of a dynamic quorum, or restart that quorum."""
        if self.has_lost_majority:
            return True
        if self.settings.auto_join:  # its log may be that of a static quorum of one
            return not self.settings.peers and self.known_directory_id(self.settings.node_id) != self.directory_id
        return self.is_dynamic and self.log.last_index == 0 and self.settings.node_id == self.settings.first_candidate

    @property
    def has_lost_majority(self) -> bool:
        """Whether so many voters of an auto-joining quorum have new disks that the rest can never elect a leader."""
        disks = self.log.voter_disks.latest.values()
        if self._lost_disks.isdisjoint(disks):
            return False
        return len({*disks} - self._lost_disks) < majority(len(disks))

    def record_current_disk(self, controller: NodeId, directory_id: UUID) -> None:
        """Note the disk that a controller of an auto-joining quorum has now. It may be one that was restored."""
        if (known := self.known_directory_id(controller)) is not None:
            self._lost_disks.add(known)
        self._lost_disks.discard(directory_id)

    @property
    def may_lead(self) -> bool:
        """Whether this controller may start an election. An observer may not."""
        if not self.is_dynamic:
            return not self.is_replaced
        return self.is_founder or self.known_directory_id(self.settings.node_id) == self.directory_id

    def voters_event(self) -> RaftVotersChanged:
        """Return the trace event that describes the voter set of a dynamic quorum."""
        disks = self.log.voter_disks
        directories = tuple(map(id_text, disks.latest.values()))
        return RaftVotersChanged(disks.latest_index, tuple(disks.latest), directories, id_text(self.directory_id))

    def trace_voters(self) -> None:
        """Trace the voter set if an append, a truncation or a snapshot has replaced it."""
        if self.log.voter_disks.latest is not self._traced_voters:
            self._traced_voters = self.log.voter_disks.latest
            self.events.append(self.voters_event())

    def known_directory_id(self, voter: NodeId) -> UUID | None:
        """Return a voter's directory ID according to the log, or None if it has none yet."""
        return self.log.voter_disks.latest.get(voter)

    def record_reported_directory_id(self, directory_id: UUID | None) -> None:
        """Record the directory ID that a peer has for this voter. It applies until the local log has one."""
        if directory_id is not None:
            self._reported_directory_id = directory_id

    def enter_term(self, term: int) -> None:
        """Advance to a higher term, and clear the vote."""
        assert term > self.term, "the term must increase"
        self._set_term_and_vote(term, NO_NODE)

    def vote_for(self, candidate: NodeId) -> None:
        """Cast this term's only vote (paper, section 5.2)."""
        assert self.voted_for in (NO_NODE, candidate), "a voter votes only once per term"
        self._set_term_and_vote(self.term, candidate)

    def _set_term_and_vote(self, term: int, voted_for: NodeId) -> None:
        """Change the state that must be persisted before the next message is sent."""
        self.term, self.voted_for = term, voted_for
        self._unsaved_hard_state = self._hard_state()

    def send(self, target: NodeId, body: Body, term: int | None = None) -> None:
        """Queue a message, by default with the current term."""
        assert target != self.settings.node_id
        self._messages.append(Message(self.settings.node_id, target, self.term if term is None else term, body))

    def commit_to(self, index: int) -> None:
        """Advance the commit index."""
        assert self.commit_index <= index <= self.log.last_index, "the commit index must not decrease or exceed the log"
        if index > self.commit_index:
            self.commit_index = index
            self.events.append(RaftCommitted(self.term, index))

    def compact(self, snapshot: Snapshot, entries_kept: int) -> None:
        """Keep a snapshot that was taken locally, and discard most of the entries that it covers."""
        self.snapshot = snapshot
        self.log.compact(snapshot.last_index, entries_kept, self.settings.kept_bytes_max)

    def install(self, snapshot: Snapshot) -> None:
        """Replace the log and the state machine with a leader's snapshot."""
        assert snapshot.last_index > self.commit_index
        self.log.restart_at(snapshot.last_index, snapshot.last_term, snapshot.voters)
        self.snapshot = snapshot
        self._snapshot_to_install = snapshot
        self.commit_index = self.applied_index = snapshot.last_index
        if self.is_dynamic:
            self.trace_voters()
        self.events.append(RaftCommitted(self.term, snapshot.last_index))

    def jitter_ms(self, base_ms: int) -> int:
        """Return `base_ms` plus a random delay of up to one election timeout, to avoid split votes."""
        return base_ms + self.rng.randrange(0, max(self.settings.election_timeout_ms, 1))

    def fetch_deadline_ms(self, now_ms: int) -> int:
        """Return the time at which a follower that was just contacted by its leader times out.

        Kafka's followers wait exactly the fetch timeout, and one append completes all of their fetches. So they time
        out together, and often split the vote. Varied seeds must show that. Other runs add jitter, as in the Raft
        paper, because existing scenarios rely on an election that succeeds at once.
        """
        deadline_ms = now_ms + self.settings.fetch_timeout_ms
        if self.settings.phases.is_varied:
            return deadline_ms
        return deadline_ms + self.rng.randrange(0, self.settings.heartbeat_interval_ms // 2)

    def take_ready(self, batch_bytes_max: int) -> Ready:
        """Return and clear the pending effects. Committed entries are limited to about `batch_bytes_max` per call."""
        committed: tuple[Entry, ...] = ()
        if self.applied_index < self.commit_index:
            committed = self.log.between(self.applied_index + 1, self.commit_index, batch_bytes_max)
            self.applied_index = committed[-1].index
        ready = Ready(
            hard_state=self._unsaved_hard_state,
            snapshot=self._snapshot_to_install,
            entries=self.log.take_unsaved(),
            events=self.events,
            messages=self._messages,
            committed=committed,
        )
        self._unsaved_hard_state = self._snapshot_to_install = None
        self.events, self._messages = [], []
        return ready
