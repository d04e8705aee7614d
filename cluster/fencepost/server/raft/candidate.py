"""Requests and counts votes and pre-votes (Raft paper, section 5.2; thesis, section 9.6)."""

from __future__ import annotations

from uuid import UUID

from fencepost.base.ids import NO_NODE, NodeId
from fencepost.server.raft.majority import Tally, tally
from fencepost.server.raft.messages import RequestVote, RequestVoteReply
from fencepost.server.raft.state import RaftState


class Candidate:
    """One election attempt. A pre-vote polls for the next term without incrementing the current one.

    The founder of a dynamic quorum needs the vote of every controller, which proves that no log exists anywhere. With
    a majority, controllers that lost their disks could found a second quorum.

    An auto-joining quorum restarts in the same way once it has lost a majority of its disks. The votes then prove that
    no controller has a newer log, and that none follows another leader.
    """

    leader_id = NO_NODE

    def __init__(self, state: RaftState, pre_vote: bool, deadline_ms: int) -> None:
        self._state = state
        self.pre_vote = pre_vote
        self.campaign_term = state.term + 1 if pre_vote else state.term
        self.deadline_ms = deadline_ms
        self._votes: dict[NodeId, bool] = {state.settings.node_id: True}
        self.is_founding = state.is_founder
        self._electorate = state.voters
        if self.is_founding:  # the log can name a voter before its address is known
            self._electorate = tuple(sorted({*state.settings.controllers, *state.voters}))
        self.directory_ids: dict[NodeId, UUID] = {state.settings.node_id: state.directory_id}
        """The directory IDs that the responses have reported."""

    def request_votes(self, leadership_transfer: bool) -> None:
        state = self._state
        log = state.log
        for peer in self._electorate:
            if peer == state.settings.node_id:
                continue
            request = RequestVote(
                pre_vote=self.pre_vote,
                last_log_index=log.last_index,
                last_log_term=log.last_term,
                leadership_transfer=leadership_transfer,
                directory_id=None if self.is_founding else state.known_directory_id(peer),
            )
            state.send(peer, request, term=self.campaign_term)

    def record_vote(self, source: NodeId, reply: RequestVoteReply) -> None:
        """Record a voter's response. Only its first response counts."""
        self._votes.setdefault(source, reply.granted)
        if reply.voter_directory_id is not None:
            self.directory_ids.setdefault(source, reply.voter_directory_id)

    @property
    def has_all_responses(self) -> bool:
        """Whether all voters have responded."""
        return all(voter in self._votes for voter in self._electorate)

    @property
    def outcome(self) -> Tally:
        """The result of the votes so far."""
        if not self.is_founding:
            return tally(self._electorate, self._votes)
        if not all(self._votes.values()):
            return Tally.LOST
        return Tally.WON if len(self.directory_ids) == len(self._electorate) else Tally.PENDING
