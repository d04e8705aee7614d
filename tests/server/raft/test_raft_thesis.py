"""The claims of Ongaro's thesis (2014) that go beyond the paper, by section: PreVote, CheckQuorum, transfer.

Each test builds its state message by message. All invariants are also checked after every step.
"""

from __future__ import annotations

import pytest
from raft_cluster import FETCH_TIMEOUT_MS
from raft_situations import exchange, make_cluster

from fencepost.base.ids import NO_NODE, NodeId
from fencepost.server.raft import Message
from fencepost.server.raft.messages import AppendEntriesReply, RequestVote, TimeoutNow
from fencepost.server.raft.roles import TRANSITIONS, RaftRole, check_transition


def test_9_6_partitioned_voter_does_not_increase_its_term() -> None:
    cluster = make_cluster()
    leader, partitioned = cluster.elect(1), cluster.voters[NodeId(3)]
    for _ in range(10):
        cluster.time_out(partitioned)
        cluster.in_flight.clear()
    assert (partitioned.node.role, partitioned.node.term) == (RaftRole.PRE_CANDIDATE, leader.node.term)


def test_4_2_3_follower_with_live_leader_ignores_vote_requests() -> None:
    cluster = make_cluster()
    leader = cluster.elect(1)
    for pre_vote in (True, False):
        assert exchange(cluster, 3, 2, leader.node.term + 9, RequestVote(pre_vote, 99, 99)) == []
    assert cluster.voters[NodeId(2)].node.term == leader.node.term


def test_6_2_leader_without_majority_resigns() -> None:
    cluster = make_cluster()
    leader = cluster.elect(1)
    start_ms = cluster.now_ms
    while leader.node.is_leader:
        cluster.time_out(leader)
        cluster.in_flight.clear()
    timeout_ms = leader.settings.check_quorum_ms
    assert timeout_ms <= cluster.now_ms - start_ms <= timeout_ms + leader.settings.heartbeat_interval_ms
    assert leader.node.leader_id == NO_NODE


def test_6_2_paused_leader_resigns_despite_stale_responses() -> None:
    cluster = make_cluster()
    leader = cluster.elect(1)
    cluster.elapse(30)
    stale_responses = [
        Message(NodeId(2), NodeId(1), leader.node.term, AppendEntriesReply(True, 1, 0, 0, 0, number))
        for number in (1, 2)
    ]
    cluster.now_ms += 10 * FETCH_TIMEOUT_MS  # SIGSTOP, SIGCONT
    for response in stale_responses:
        cluster.deliver(response)
    cluster.time_out(leader)
    assert not leader.node.is_leader


def test_3_10_leadership_transfer_needs_no_timeout() -> None:
    cluster = make_cluster()
    leader = cluster.elect(1)
    before_ms = cluster.now_ms
    assert cluster.transfer(leader) == 2
    assert cluster.propose(leader, "during transfer") is None
    cluster.deliver_all()
    assert cluster.voters[NodeId(2)].node.is_leader and cluster.now_ms == before_ms


def test_3_10_transfer_target_catches_up_first() -> None:
    cluster = make_cluster()
    leader = cluster.elect(1)
    cluster.propose(leader, "a")
    cluster.in_flight.clear()  # no follower receives it
    cluster.transfer(leader, 3)
    assert not any(isinstance(message.body, TimeoutNow) for message in cluster.in_flight)
    for _ in range(3):
        cluster.elapse(30)
        cluster.deliver_all()
    assert cluster.voters[NodeId(3)].node.is_leader
    assert "a" in [text for _, _, text in cluster.voters[NodeId(3)].applied]


def test_3_10_leader_resumes_after_transfer_timeout() -> None:
    cluster = make_cluster()
    leader = cluster.elect(1)
    cluster.transfer(leader, 3)
    cluster.in_flight = [message for message in cluster.in_flight if not isinstance(message.body, TimeoutNow)]
    for _ in range(8):
        cluster.elapse(30)
        cluster.deliver_all()
    assert leader.node.is_leader and cluster.propose(leader, "after transfer") is not None


# --- invalid messages and transitions


def test_message_from_non_voter_or_for_another_voter_is_ignored() -> None:
    cluster = make_cluster()
    voter = cluster.voters[NodeId(1)]
    for source, target in ((9, 1), (1, 1)):
        voter.node.step(Message(NodeId(source), NodeId(target), 50, RequestVote(False, 9, 9)), cluster.now_ms)
    voter.node.step(Message(NodeId(2), NodeId(3), 50, RequestVote(False, 9, 9)), cluster.now_ms)
    assert voter.node.term == 0


def test_role_transition_outside_table_raises() -> None:
    for source in RaftRole:
        for target in RaftRole:
            if target not in TRANSITIONS[source]:
                with pytest.raises(AssertionError, match="never becomes"):
                    check_transition(source, target)
    assert (
        RaftRole.CANDIDATE not in TRANSITIONS[RaftRole.LEADER]
        and RaftRole.LEADER not in TRANSITIONS[RaftRole.PRE_CANDIDATE]
    )


# --- KIP-853: directory ids


def test_delayed_response_does_not_restore_old_directory_id() -> None:
    cluster = make_cluster()
    leader, voter = cluster.elect(1), cluster.voters[NodeId(3)]
    cluster.elapse(30)
    cluster.deliver(next(message for message in cluster.in_flight if message.target == 3))
    late = next(message for message in cluster.in_flight if message.source == 3)
    cluster.in_flight.clear()
    voter.lose_disk()
    cluster.start(voter)
    for _ in range(3):
        cluster.elapse(30)
        cluster.deliver_all()
    cluster.deliver(late)
    assert leader.node._state.log.voter_disks.latest[voter.voter_id] == voter.node._state.directory_id
