"""A Raft voter without I/O: takes a message, tick or proposal, and returns a `Ready`.

The caller must persist a `Ready` before sending its messages. The algorithm follows the Raft paper (Ongaro and
Ousterhout, 2014), with PreVote, CheckQuorum and leadership transfer from Ongaro's thesis.

Each term has at most one leader, because a voter votes once per term and a candidate needs a majority. An entry is
committed once a majority has synced it. The two majorities overlap, and a voter rejects a candidate whose log is behind
its own, so every leader has all committed entries. For example, when leader 1 of three voters fails in term 4:

    1. Voter 2 times out and sends a pre-vote for term 5. Voter 3 has also lost the leader, and grants it.
    2. Voter 2 enters term 5, votes for itself and requests votes. Voter 3 persists its vote and grants it.
    3. Voter 2 becomes the leader and appends a no-op.
    4. Both voters sync the no-op, which commits it and all earlier entries.

`tests/server/raft/interaction/` has message-by-message transcripts of such cases.
"""

from __future__ import annotations

from uuid import UUID

from msgspec.structs import replace

from fencepost.base.ids import NO_NODE, NodeId
from fencepost.base.limits import (
    RAFT_APPEND_BYTES_MAX,
    RAFT_ENTRIES_KEPT,
    RAFT_ENTRY_BYTES_MAX,
    RAFT_SNAPSHOT_BYTES_MAX,
)
from fencepost.base.ports import Rng
from fencepost.base.trace.events import RaftRoleChanged, RaftVoted, RaftVotersChanged
from fencepost.server.raft.candidate import Candidate
from fencepost.server.raft.dynamic_leader import DynamicLeader
from fencepost.server.raft.follower import Follower, halt_as_diverged
from fencepost.server.raft.leader import Leader, VoterStatus
from fencepost.server.raft.majority import Tally
from fencepost.server.raft.messages import (
    AppendEntries,
    AppendEntriesReply,
    Entry,
    EntryKind,
    InstallSnapshot,
    InstallSnapshotChunk,
    Message,
    RequestVote,
    RequestVoteReply,
    Snapshot,
    TimeoutNow,
)
from fencepost.server.raft.roles import RaftRole, check_transition
from fencepost.server.raft.rules import RAFT_RULES, RaftRules
from fencepost.server.raft.settings import RaftSettings, Restored
from fencepost.server.raft.state import RaftState, Ready
from fencepost.server.raft.storage import TERMS_SKIPPED


class RaftNode:
    """A voter. After each call to `step`, `tick`, `propose`, `on_synced` or `transfer`, drain `ready()`."""

    def __init__(
        self,
        settings: RaftSettings,
        restored: Restored,
        rng: Rng,
        now_ms: int,
        *,
        starts_with_quorum: bool = False,
        rules: RaftRules = RAFT_RULES,
    ) -> None:
        """With `starts_with_quorum`, all voters are starting, so there is no leader to wait for."""
        self._state = RaftState(settings, restored, rng, rules)
        self.role = RaftRole.FOLLOWER
        self._now_ms = now_ms
        deadline_ms = now_ms + self._state.jitter_ms(settings.fetch_timeout_ms)
        is_new = self.term == 0 and self._state.log.last_index == 0
        first, voters = settings.first_candidate, self._state.voters
        if (is_new and settings.node_id == first) or not settings.peers or voters == (settings.node_id,):
            deadline_ms = now_ms  # a new quorum has no leader to wait for
        elif starts_with_quorum and not is_new and settings.node_id in voters:
            # Stagger the elections, because a voter whose log is behind cannot win.
            deadline_ms = now_ms + voters.index(settings.node_id) * settings.heartbeat_interval_ms // 2
        self._role_state: Follower | Candidate | Leader = Follower(self._state, NO_NODE, now_ms, deadline_ms)

    # --- state

    @property
    def settings(self) -> RaftSettings:
        return self._state.settings

    @property
    def term(self) -> int:
        return self._state.term

    @property
    def voted_for(self) -> NodeId:
        """The candidate that this voter voted for in the current term."""
        return self._state.voted_for

    @property
    def leader_id(self) -> NodeId:
        """The leader of the current term, or NO_NODE until this voter has received a message from it."""
        return self._role_state.leader_id

    @property
    def is_leader(self) -> bool:
        """Whether this voter considers itself the leader of the current term."""
        return self.role is RaftRole.LEADER

    @property
    def is_replaced(self) -> bool:
        """Whether this voter lost its disk and has not replicated the log again, which bars it from elections."""
        return self._state.is_replaced

    @property
    def commit_index(self) -> int:
        """The index of the last entry known to be committed."""
        return self._state.commit_index

    @property
    def applied_index(self) -> int:
        """The index of the last entry that `ready()` returned to be applied."""
        return self._state.applied_index

    @property
    def last_index(self) -> int:
        """The index of the last entry, committed or not."""
        return self._state.log.last_index

    @property
    def base_index(self) -> int:
        """The index of the last compacted entry, or 0 if there is none."""
        return self._state.log.base_index

    @property
    def snapshot(self) -> Snapshot | None:
        """The latest snapshot, taken locally or received from a leader."""
        return self._state.snapshot

    @property
    def next_tick_ms(self) -> int:
        """When `tick` must next be called, unless a message arrives first."""
        return self._role_state.deadline_ms

    @property
    def has_election_timer(self) -> bool:
        """Whether a timeout would start an election, as it does not on a leader or an observer."""
        return not self.is_leader and self._state.may_lead

    @property
    def directory_id(self) -> UUID:
        """The ID of this controller's disk."""
        return self._state.directory_id

    @property
    def voter_changes(self) -> DynamicLeader | None:
        """The role that can change the voters: None unless this node leads a dynamic quorum and accepts proposals."""
        leader = self._role_state
        return leader if isinstance(leader, DynamicLeader) and leader.transfer_target == NO_NODE else None

    def voters_event(self) -> RaftVotersChanged | None:
        """Return the voter set as a trace event, or None if the quorum is static."""
        return self._state.voters_event() if self._state.is_dynamic else None

    def term_at(self, index: int) -> int | None:
        """Return the term of an entry, or None if it was compacted or does not exist."""
        return self._state.log.term_at(index)

    def entries(self, first_index: int, last_index: int, bytes_max: int) -> tuple[Entry, ...] | None:
        """Return entries from `first_index`, at least one if any exists. Return None if it was compacted."""
        if first_index <= self.base_index:
            return None
        last_index = min(last_index, self.last_index)
        return self._state.log.between(first_index, last_index, bytes_max) if first_index <= last_index else ()

    def status(self) -> tuple[VoterStatus, ...]:
        """Return the progress of all voters. Empty unless this voter is the leader."""
        return self._role_state.status(self._now_ms) if isinstance(self._role_state, Leader) else ()

    def follower_indexes(self) -> tuple[tuple[NodeId, int, int], ...]:
        """Return each follower's ID, next index and match index. Empty unless this voter is the leader."""
        if not isinstance(self._role_state, Leader):
            return ()
        return tuple((peer, known.next_index, known.match_index) for peer, known in self._role_state.progress.items())

    # --- inputs

    def tick(self, now_ms: int) -> None:
        """Handle timeouts: start an election, send heartbeats, or resign after losing contact with a majority."""
        self._advance_clock(now_ms)
        role_state = self._role_state
        if now_ms < role_state.deadline_ms:
            return
        if isinstance(role_state, Leader):
            if not role_state.tick(now_ms):
                self._become_follower(NO_NODE)
        elif not self._state.may_lead:
            self._become_follower(NO_NODE)  # until its directory ID is among the voters
            if self.settings.auto_join:
                self._ask_for_disks()
        elif isinstance(role_state, Candidate) and role_state.pre_vote and role_state.outcome is Tally.WON:
            self._become_candidate(leadership_transfer=False)  # the remaining voters did not respond
        elif self.settings.has_pre_vote or self.last_index == 0:  # an empty voter must learn whether a log exists
            self._become_pre_candidate()
        else:
            self._become_candidate(leadership_transfer=False)

    def expire_election_timer(self, now_ms: int) -> None:
        """Move the election deadline to now. Experiments use it to choose which voter times out."""
        assert not isinstance(self._role_state, Leader), "a leader has no election timer"
        self._role_state.deadline_ms = now_ms
        self.tick(now_ms)

    def step(self, message: Message, now_ms: int) -> None:
        """Handle a message. Messages from unknown nodes or for another node are ignored.

        Raises NodeHalted if it shows that the quorum has lost votes or committed entries.
        """
        self._advance_clock(now_ms)
        state = self._state
        own_id, controllers = state.settings.node_id, state.settings.controllers
        if message.target != own_id or message.source == own_id or message.source not in controllers:
            return
        body = message.body
        if state.settings.auto_join and isinstance(body, RequestVoteReply) and body.voter_directory_id is not None:
            state.record_current_disk(message.source, body.voter_directory_id)  # an empty disk has a stale term
        if message.term < state.term:
            self._reject_stale(message)
        elif message.term == state.term or self._on_higher_term(message):
            self._dispatch(message)

    def set_controllers(self, controllers: tuple[NodeId, ...], now_ms: int) -> None:
        """Learn of further controllers of an auto-joining quorum."""
        assert self.settings.auto_join and {*controllers} >= {*self.settings.controllers}
        self._state.settings = replace(self.settings, controllers=controllers)
        if isinstance(self._role_state, DynamicLeader):
            self._role_state.track_new_peers(now_ms)

    def leave(self) -> None:
        """Ask the leader of an auto-joining quorum for a voter set that has a majority without this controller."""
        self._state.is_leaving = True

    def propose(self, data: bytes) -> int | None:
        """Append data and return its index. Return None if not the leader, or during a leadership transfer."""
        assert len(data) <= RAFT_ENTRY_BYTES_MAX
        if not isinstance(self._role_state, Leader) or self._role_state.transfer_target != NO_NODE:
            return None
        return self._role_state.propose(EntryKind.DATA, data)

    def on_synced(self, index: int, term: int) -> None:
        """Record that the log is durable up to the entry (index, term), which can now be acknowledged."""
        if not self._state.log.mark_stable(index, term):
            return
        if isinstance(self._role_state, Leader):
            self._role_state.advance_commit()
        elif isinstance(self._role_state, Follower):
            self._role_state.on_synced()

    def compact(self, data: bytes) -> Snapshot:
        """Record `data` as the snapshot at the applied index, and discard most of the entries that it covers.

        A few are kept, so that a slightly lagging follower needs no snapshot. The caller must durably store the
        snapshot and `kept_entries` before any other call.
        """
        assert len(data) <= RAFT_SNAPSHOT_BYTES_MAX
        log, index = self._state.log, self.applied_index
        term = log.term_at(index)
        assert term is not None, "the applied index must be in the log"
        snapshot = Snapshot(last_index=index, last_term=term, data=data, voters=log.voter_disks.until(index))
        self._state.compact(snapshot, RAFT_ENTRIES_KEPT)
        return snapshot

    def kept_entries(self) -> tuple[int, int, tuple[Entry, ...]]:
        """Return the log's base index, base term and entries."""
        log = self._state.log
        return log.base_index, log.base_term, log.after(log.base_index)

    def transfer(self, target: NodeId, now_ms: int) -> NodeId:
        """Start a leadership transfer to `target`, or to the best follower if NO_NODE. Return the target or NO_NODE."""
        self._advance_clock(now_ms)
        return self._role_state.transfer(target, now_ms) if isinstance(self._role_state, Leader) else NO_NODE

    def ready(self) -> Ready:
        """Return all effects since the last call."""
        if isinstance(self._role_state, Leader):
            self._role_state.replicate(self._now_ms)
        self._check_invariants()
        return self._state.take_ready(RAFT_APPEND_BYTES_MAX)

    # --- terms

    def _on_higher_term(self, message: Message) -> bool:
        """Handle a higher term, usually by becoming a follower in it. Return whether to process the message."""
        body = message.body
        if isinstance(body, RequestVote) and not body.leadership_transfer and self._protects_leader():
            return False  # the leader is alive, so a rejoining voter must not depose it (thesis, section 4.2.3)
        if isinstance(body, RequestVote) and body.pre_vote:
            return True  # a pre-vote does not change the term
        if isinstance(body, RequestVoteReply) and body.pre_vote and body.granted:
            return True  # a granted pre-vote carries the prospective term
        self._state.enter_term(message.term)
        is_from_leader = isinstance(body, AppendEntries | InstallSnapshot | InstallSnapshotChunk)
        previous = self._role_state
        follower = self._become_follower(message.source if is_from_leader else NO_NODE)
        if isinstance(body, RequestVote) and previous.leader_id == NO_NODE:
            # Otherwise, a candidate that cannot win and has no pre-vote would postpone every other election forever.
            follower.deadline_ms = previous.deadline_ms
        return True

    def _protects_leader(self) -> bool:
        """Whether this voter ignores candidates, because its leader is alive."""
        if not self.settings.has_pre_vote:
            return False
        if isinstance(self._role_state, Follower):
            return self._role_state.has_live_leader(self._now_ms)
        return isinstance(self._role_state, Leader)

    def _reject_stale(self, message: Message) -> None:
        """Reject a request from an older term, which informs its sender of the current one. Ignore stale responses.

        A deposed leader of term 4 could otherwise overwrite an entry that the leader of term 5 has committed.
        """
        match message.body:
            case AppendEntries() | InstallSnapshot() | InstallSnapshotChunk() as request:
                self._state.send(message.source, AppendEntriesReply.stale_term(contact_round=request.round))
            case RequestVote(pre_vote=pre_vote):
                known = self._state.known_directory_id(message.source)
                self._state.send(message.source, RequestVoteReply(pre_vote=pre_vote, granted=False, directory_id=known))
            case _:
                pass

    # --- messages of the current term

    def _dispatch(self, message: Message) -> None:
        match message.body:
            case AppendEntries() as append:
                self._follower_of(message.source).on_append(message.source, append, self._now_ms)
            case AppendEntriesReply() as reply:
                if isinstance(self._role_state, Leader):
                    self._role_state.on_reply(message.source, reply, self._now_ms)
            case RequestVote() as request:
                self._on_request_vote(message, request)
            case RequestVoteReply() as reply:
                self._on_vote(message, reply)
            case InstallSnapshot() as install:
                self._follower_of(message.source).on_snapshot(message.source, install, self._now_ms)
            case InstallSnapshotChunk() as part:
                self._follower_of(message.source).on_snapshot_chunk(message.source, part, self._now_ms)
            case TimeoutNow():
                self._on_timeout_now()

    def _on_timeout_now(self) -> None:
        """Start the election that the leader requested, without a pre-vote (thesis, section 3.10)."""
        if isinstance(self._role_state, Follower) and self._state.may_lead:
            self._become_candidate(leadership_transfer=True)

    def _follower_of(self, leader_id: NodeId) -> Follower:
        """Return the follower role, first becoming a follower of `leader_id` if necessary."""
        if self.leader_id not in (NO_NODE, leader_id):
            halt_as_diverged(f"both {self.leader_id} and {leader_id} lead term {self.term}")
        if isinstance(self._role_state, Follower) and self._role_state.leader_id != NO_NODE:
            return self._role_state
        return self._become_follower(leader_id)

    def _on_request_vote(self, message: Message, request: RequestVote) -> None:
        """Grant or reject a vote (paper, sections 5.2 and 5.4.1). Granting a pre-vote is not binding."""
        state = self._state
        is_eligible = self._matches_directory_id(request)
        if request.pre_vote and not self.settings.has_pre_vote:
            granted = is_eligible  # Kafka's sender starts its election when it finds that a voter has no pre-vote
        elif request.pre_vote:
            is_eligible = is_eligible and message.term > self.term
            granted = is_eligible and state.rules.grant_vote(message.source, NO_NODE, state.log, request)
        else:
            is_eligible = is_eligible and self._is_election_open()
            granted = is_eligible and state.rules.grant_vote(message.source, state.voted_for, state.log, request)
            if granted and state.voted_for == NO_NODE:
                state.vote_for(message.source)
                state.events.append(RaftVoted(self.term, message.source))
            if granted and isinstance(self._role_state, Follower):
                self._role_state.reset_election_timer(self._now_ms)
        reply = RequestVoteReply(
            pre_vote=request.pre_vote,
            granted=granted,
            directory_id=state.known_directory_id(message.source),
            voter_directory_id=state.directory_id if state.is_dynamic else None,
        )
        state.send(message.source, reply, term=message.term if granted else self.term)

    def _matches_directory_id(self, request: RequestVote) -> bool:
        """Whether the vote request is for this voter's current directory ID (KIP-853).

        A candidate that knows only a lost disk may lack entries that were acknowledged from it. Suppose that voters
        1 and 3 have committed entry 8, and 3 returns with an empty disk. Its vote would elect voter 2, which would
        overwrite that entry.

        A candidate that knows no directory ID for this voter may have an empty disk too. A voter that has learned of
        its own disk's loss rejects it, because the two could otherwise elect a leader without the committed entries.

        In a dynamic quorum the candidate's voter set decides, because this controller's log may not have it yet.
        """
        if self._state.is_dynamic:
            return request.directory_id in (None, self._state.directory_id)  # a founder wins only over empty logs
        self._state.record_reported_directory_id(request.directory_id)
        if request.directory_id is None or not self.settings.checks_directories:
            return not self._state.is_replaced
        return request.directory_id == self._state.directory_id

    def _is_election_open(self) -> bool:
        """A voter that has learned of its term's leader casts no new vote, but may repeat the one that it has cast."""
        return self._state.voted_for != NO_NODE or self.leader_id == NO_NODE

    def _on_vote(self, message: Message, reply: RequestVoteReply) -> None:
        self._state.record_reported_directory_id(reply.directory_id)
        campaign = self._role_state
        if not isinstance(campaign, Candidate) or campaign.pre_vote != reply.pre_vote:
            return
        if reply.granted and message.term != campaign.campaign_term:
            return
        campaign.record_vote(message.source, reply)
        self._check_election_result(campaign)

    def _check_election_result(self, campaign: Candidate) -> None:
        has_regained_majority = campaign.is_founding and not self._state.is_founder
        if self._state.is_replaced or has_regained_majority:
            self._become_follower(NO_NODE)
            return
        match campaign.outcome, campaign.pre_vote:
            case Tally.WON, True if self.last_index == 0 and not campaign.has_all_responses:
                pass  # two voters with new disks could otherwise elect a leader that erases the third one's log
            case Tally.WON, True:
                self._become_candidate(leadership_transfer=False)
            case Tally.WON, False:
                self._become_leader(campaign)
            case Tally.LOST, _:
                self._become_follower(NO_NODE)
            case _:
                pass

    # --- role changes

    def _become_follower(self, leader_id: NodeId) -> Follower:
        settings = self.settings
        waits_for_leader = settings.has_pre_vote or leader_id != NO_NODE
        timeout_ms = settings.fetch_timeout_ms if waits_for_leader else settings.election_timeout_ms
        deadline_ms = self._now_ms + self._state.jitter_ms(timeout_ms)
        follower = Follower(self._state, leader_id, self._now_ms, deadline_ms)
        self._transition(RaftRole.FOLLOWER, follower)
        return follower

    def _ask_for_disks(self) -> None:
        """Send pre-votes that are never counted. The responses tell an observer whether the voters have new disks."""
        Candidate(self._state, pre_vote=True, deadline_ms=self._now_ms).request_votes(leadership_transfer=False)

    def _become_pre_candidate(self) -> None:
        self._campaign(RaftRole.PRE_CANDIDATE, leadership_transfer=False)

    def _become_candidate(self, leadership_transfer: bool) -> None:
        state = self._state
        term = state.term + 1
        if state.has_lost_majority:  # a lost disk may be restored, and its entries must not pass for this leader's
            term = max(term, state.log.last_term + TERMS_SKIPPED)
        state.enter_term(term)
        state.vote_for(self.settings.node_id)
        state.events.append(RaftVoted(state.term, self.settings.node_id))
        self._campaign(RaftRole.CANDIDATE, leadership_transfer)

    def _campaign(self, role: RaftRole, leadership_transfer: bool) -> None:
        deadline_ms = self._now_ms + self._state.jitter_ms(self.settings.election_timeout_ms)
        campaign = Candidate(self._state, role is RaftRole.PRE_CANDIDATE, deadline_ms)
        self._transition(role, campaign)
        campaign.request_votes(leadership_transfer)
        self._check_election_result(campaign)  # a single voter wins immediately

    def _become_leader(self, campaign: Candidate) -> None:
        leader = (DynamicLeader if self._state.is_dynamic else Leader)(self._state, self._now_ms)
        self._transition(RaftRole.LEADER, leader)
        if isinstance(leader, DynamicLeader) and campaign.is_founding:
            founders = self.settings.initial_voters or (self.settings.node_id,)
            leader.append_voters({voter: campaign.directory_ids[voter] for voter in founders})
        # Entries of older terms are committed only through an entry of this term (paper, sections 5.4.2 and 8).
        leader.propose(EntryKind.NO_OP, b"")
        leader.tick(self._now_ms)

    def _transition(self, role: RaftRole, role_state: Follower | Candidate | Leader) -> None:
        check_transition(self.role, role)
        self.role, self._role_state = role, role_state
        last = self._state.log
        self._state.events.append(
            RaftRoleChanged(self.term, role.value, role_state.leader_id, last.last_index, last.last_term)
        )

    # --- checks

    def _advance_clock(self, now_ms: int) -> None:
        assert now_ms >= self._now_ms, "the clock must be monotonic"
        self._now_ms = now_ms

    def _check_invariants(self) -> None:
        state, role = self._state, self.role
        own_id, last_index = state.settings.node_id, state.log.last_index
        assert state.log.base_index <= state.applied_index <= state.commit_index <= last_index
        assert state.log.base_index <= state.log.stable_index <= last_index
        assert role is RaftRole.FOLLOWER or role is RaftRole.PRE_CANDIDATE or state.voted_for == own_id
        assert (role is RaftRole.LEADER) == (self._role_state.leader_id == own_id)
