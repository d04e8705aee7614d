"""Requests and counts votes and pre-votes (Raft paper, section 5.2; thesis, section 9.6)."""

from __future__ import annotations

from fencepost.base.ids import NO_NODE, NodeId
from fencepost.server.raft.majority import Tally, tally
from fencepost.server.raft.messages import RequestVote
from fencepost.server.raft.state import RaftState


class Candidate:
    """One election attempt. A pre-vote polls for the next term without incrementing the current one."""

    leader_id = NO_NODE

    def __init__(self, state: RaftState, pre_vote: bool, deadline_ms: int) -> None:
        self._state = state
        self.pre_vote = pre_vote
        self.campaign_term = state.term + 1 if pre_vote else state.term
        self.deadline_ms = deadline_ms
        self._votes: dict[NodeId, bool] = {state.settings.node_id: True}

    def request_votes(self, leadership_transfer: bool) -> None:
        state = self._state
        log = state.log
        for peer in state.settings.peers:
            disk = state.known_directory_id(peer)
            request = RequestVote(self.pre_vote, log.last_index, log.last_term, leadership_transfer, disk)
            state.send(peer, request, term=self.campaign_term)

    def record_vote(self, source: NodeId, granted: bool) -> None:
        """Record a voter's response. Only its first response counts."""
        self._votes.setdefault(source, granted)

    @property
    def has_all_responses(self) -> bool:
        """Whether all voters have responded."""
        return len(self._votes) == len(self._state.settings.voters)

    @property
    def outcome(self) -> Tally:
        """The result of the votes so far."""
        return tally(self._state.settings.voters, self._votes)
