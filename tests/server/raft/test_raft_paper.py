"""The claims of the Raft paper (Ongaro and Ousterhout, 2014), by section.

Each test builds its state message by message. All invariants are also checked after every step.
"""

from __future__ import annotations

from random import Random

import pytest
from raft_cluster import ELECTION_TIMEOUT_MS, FETCH_TIMEOUT_MS, Cluster, Voter
from raft_invariants import Invariants, Violation
from raft_situations import exchange, make_cluster, responses_to, terms_of, with_log

from fencepost.base.ids import NO_NODE, NodeId
from fencepost.server.raft import Entry, EntryKind, Message, Snapshot
from fencepost.server.raft.majority import replicated_index
from fencepost.server.raft.messages import (
    AppendEntries,
    AppendEntriesReply,
    InstallSnapshot,
    RequestVote,
    RequestVoteReply,
    TimeoutNow,
)
from fencepost.server.raft.roles import RaftRole

# --- section 5.1: terms


def test_5_1_leader_steps_down_on_higher_term() -> None:
    for message in (RequestVote(False, 0, 0, True), AppendEntries(0, 0, 0, (), 1), TimeoutNow()):
        cluster = make_cluster()
        leader = cluster.elect(1)
        exchange(cluster, 2, 1, leader.node.term + 5, message)
        assert leader.node.term == 6 or isinstance(message, TimeoutNow)
        assert leader.node.role is not RaftRole.LEADER


def test_5_1_stale_term_request_is_rejected() -> None:
    cluster = make_cluster()
    voter = with_log(cluster, 2, [1, 4])
    assert exchange(cluster, 1, 2, 3, AppendEntries(2, 4, 0, (), 7)) == [AppendEntriesReply(False, 0, 0, 0, 0, 7)]
    assert exchange(cluster, 1, 2, 3, RequestVote(False, 9, 3)) == [RequestVoteReply(False, False)]
    assert voter.node.term == 4


# --- section 5.2: leader election


def test_5_2_follower_starts_election_in_next_term_after_timeout() -> None:
    cluster = make_cluster()
    voter = cluster.elect(2)
    assert (voter.node.term, voter.node.voted_for) == (1, 2)
    assert [other.node.leader_id for other in cluster.alive] == [2, 2, 2]


def test_5_2_voter_grants_one_vote_per_term() -> None:
    cluster = make_cluster()
    assert exchange(cluster, 2, 1, 1, RequestVote(False, 0, 0)) == [RequestVoteReply(False, True)]
    assert exchange(cluster, 3, 1, 1, RequestVote(False, 0, 0)) == [RequestVoteReply(False, False)]
    assert exchange(cluster, 2, 1, 1, RequestVote(False, 0, 0)) == [RequestVoteReply(False, True)]  # a retry


def test_5_2_vote_survives_power_loss() -> None:
    cluster = make_cluster()
    exchange(cluster, 2, 1, 1, RequestVote(False, 0, 0))
    cluster.voters[NodeId(1)].crash(loses_power=True)
    cluster.start(cluster.voters[NodeId(1)])
    assert exchange(cluster, 3, 1, 1, RequestVote(False, 0, 0)) == [RequestVoteReply(False, False)]


def test_5_2_candidate_becomes_follower_on_append_from_leader() -> None:
    cluster = make_cluster()
    candidate = cluster.voters[NodeId(1)]
    exchange(cluster, 2, 1, 0, TimeoutNow())
    assert (candidate.node.role, candidate.node.term, candidate.node.leader_id) == (RaftRole.CANDIDATE, 1, NO_NODE)
    exchange(cluster, 3, 1, 1, AppendEntries(0, 0, 0, (), 1))
    assert (candidate.node.role, candidate.node.leader_id) == (RaftRole.FOLLOWER, 3)


def test_5_2_split_vote_leads_to_new_election() -> None:
    cluster = make_cluster(4)
    for first, second in ((1, 2), (3, 4)):
        exchange(cluster, second, first, 0, TimeoutNow())
        exchange(cluster, first, second, 1, RequestVote(False, 0, 0, True))
    assert [voter.node.role for voter in (cluster.voters[NodeId(1)], cluster.voters[NodeId(3)])] == [
        RaftRole.CANDIDATE
    ] * 2
    cluster.elect(1)
    assert cluster.voters[NodeId(1)].node.term == 2


def test_5_2_election_timeouts_are_randomized() -> None:
    cluster = make_cluster(5)
    cluster.elect(1)
    deadlines = {voter.node.next_tick_ms - cluster.now_ms for voter in cluster.alive if not voter.node.is_leader}
    assert len(deadlines) > 1
    assert min(deadlines) > FETCH_TIMEOUT_MS // 2 and max(deadlines) < FETCH_TIMEOUT_MS + ELECTION_TIMEOUT_MS


def test_first_voter_of_new_quorum_campaigns_immediately() -> None:
    cluster = make_cluster()
    assert [voter.node.next_tick_ms <= cluster.now_ms for voter in cluster.alive] == [True, False, False]


@pytest.mark.parametrize("first_is_behind", [False, True])
def test_restarted_quorum_elects_leader_without_timeout(first_is_behind) -> None:
    cluster = make_cluster()
    leader = cluster.elect(3)
    if first_is_behind:
        cluster.voters[NodeId(1)].crash(loses_power=False)
    cluster.propose(leader, "a")
    cluster.deliver_all()
    for voter in cluster.voters.values():
        voter.crash(loses_power=False)
        voter.start(cluster.now_ms, with_quorum=True)
    for _ in range(FETCH_TIMEOUT_MS // 2):
        cluster.elapse(1)
        cluster.deliver_all()
    (elected,) = cluster.leaders
    assert (elected.voter_id, elected.node.term) == (2 if first_is_behind else 1, 2)


# --- section 5.3: log replication


def test_5_3_entry_commits_when_majority_has_synced_it() -> None:
    cluster = make_cluster()
    leader = cluster.elect(1)
    index = cluster.propose(leader, "a")
    assert index is not None
    follower = cluster.voters[NodeId(2)]
    cluster.sync(leader)
    assert leader.node.commit_index < index, "the leader alone is not a majority"
    for message in [message for message in cluster.in_flight if message.target == 2]:
        cluster.deliver(message)
    cluster.in_flight.clear()
    cluster.sync(follower)
    cluster.deliver(cluster.in_flight.pop())
    assert leader.node.commit_index == index


def test_leader_counts_itself_only_after_its_own_sync() -> None:
    """Thesis, section 10.2.1: the leader may send an entry before syncing it, but must not count itself yet."""
    cluster = make_cluster()
    leader = cluster.elect(1)
    index = cluster.propose(leader, "a")
    follower = cluster.voters[NodeId(2)]
    cluster.deliver(next(message for message in cluster.in_flight if message.target == 2))
    cluster.in_flight.clear()
    cluster.sync(follower)
    cluster.deliver(cluster.in_flight.pop())
    assert leader.node.commit_index != index, "one synced voter of three is not a majority"
    cluster.sync(leader)
    assert leader.node.commit_index == index


def test_5_3_entries_after_gap_are_rejected_with_hint() -> None:
    cluster = make_cluster()
    with_log(cluster, 2, [1, 1])
    entry = Entry(5, 2, EntryKind.DATA, b"5")
    assert exchange(cluster, 1, 2, 2, AppendEntries(4, 2, 0, (entry,), 1)) == [AppendEntriesReply(False, 0, 4, 2, 1, 1)]


def test_5_3_conflicting_tail_is_replaced() -> None:
    cluster = make_cluster()
    voter = with_log(cluster, 2, [1, 1, 1])
    exchange(cluster, 1, 2, 2, AppendEntries(1, 1, 0, (Entry(2, 2, EntryKind.DATA, b"new"),), 1))
    assert terms_of(voter) == [1, 2]
    voter.crash(loses_power=False)
    cluster.start(voter)
    assert terms_of(voter) == [1, 2], "the truncation was persisted"


def test_figure_2_stale_append_does_not_truncate_later_entries() -> None:
    cluster = make_cluster()
    voter = with_log(cluster, 2, [1, 1, 1])
    exchange(cluster, 1, 2, 1, AppendEntries(0, 0, 0, (Entry(1, 1, EntryKind.DATA, b"1"),), 1))
    assert terms_of(voter) == [1, 1, 1]


def test_figure_2_commit_index_is_capped_at_last_matching_entry() -> None:
    cluster = make_cluster()
    voter = with_log(cluster, 2, [1, 1, 1])
    exchange(cluster, 1, 2, 2, AppendEntries(1, 1, 3, (), 1))
    assert voter.node.commit_index == 1, "entries 2 and 3 may differ from the leader's"


FIGURE_7 = {
    "a: lacks one entry": [1, 1, 1, 4, 4, 5, 5, 6, 6],
    "b: lacks many": [1, 1, 1, 4],
    "c: has one more": [1, 1, 1, 4, 4, 5, 5, 6, 6, 6, 6],
    "d: has two more, of a later term": [1, 1, 1, 4, 4, 5, 5, 6, 6, 6, 7, 7],
    "e: lacks some and has others": [1, 1, 1, 4, 4, 4, 4],
    "f: missed three terms": [1, 1, 1, 2, 2, 2, 3, 3, 3, 3, 3],
}


@pytest.mark.parametrize("follower_terms", FIGURE_7.values(), ids=FIGURE_7.keys())
def test_figure_7_leader_repairs_every_follower_log(follower_terms: list[int]) -> None:
    # The logs are synthetic, so only election safety is checked.
    cluster = Cluster(3, Random("figure 7"), Invariants(only="ElectionSafety"))
    with_log(cluster, 3, follower_terms)
    leader = with_log(cluster, 1, [1, 1, 1, 4, 4, 5, 5, 6, 6, 6], term=7)
    with_log(cluster, 2, [1, 1, 1, 4, 4, 5, 5, 6, 6, 6])
    cluster.elect(1)
    cluster.elapse(40)
    cluster.deliver_all()
    assert terms_of(cluster.voters[NodeId(3)]) == terms_of(leader)


@pytest.mark.thorough
def test_5_3_backtracking_skips_one_term_per_rejection() -> None:
    cluster = Cluster(3, Random("backtracking"), Invariants(only="ElectionSafety"))
    follower = with_log(cluster, 3, [1] * 10 + [2] * 40 + [3] * 40)
    with_log(cluster, 1, [1] * 10 + [4] * 90)
    with_log(cluster, 2, [1] * 10 + [4] * 90)
    leader = cluster.elect(1)
    rejections = 0
    for _ in range(300):
        cluster.elapse(1)
        if not cluster.in_flight:
            break
        message = cluster.in_flight.pop(0)
        rejections += isinstance(message.body, AppendEntriesReply) and not message.body.success
        cluster.deliver(message)
    cluster.deliver_all()
    assert terms_of(follower) == terms_of(leader)
    assert rejections <= 3, "90 entries differ, in two terms"


def test_5_3_appends_are_pipelined() -> None:
    cluster = make_cluster()
    leader = cluster.elect(1)
    for number in range(5):
        cluster.propose(leader, str(number))
    appends = [message.body for message in cluster.in_flight if message.target == 2]
    assert [len(append.entries) for append in appends if isinstance(append, AppendEntries)] == [1, 1, 1, 1, 1]


def test_concurrent_proposals_are_sent_in_one_append() -> None:
    cluster = make_cluster()
    leader = cluster.elect(1)
    for number in range(5):
        leader.node.propose(str(number).encode())
    cluster.settle(leader)
    appends = [message.body for message in cluster.in_flight if message.target == 2]
    assert [len(append.entries) for append in appends if isinstance(append, AppendEntries)] == [5]


# --- section 5.4: safety


@pytest.mark.parametrize(
    ("voter_terms", "last_log", "granted"),
    [
        ([1, 1], (2, 1), True),
        ([1, 1], (1, 2), True),  # a higher last term wins regardless of length
        ([1, 2], (5, 1), False),
        ([1, 1, 1], (2, 1), False),  # with equal last terms, the longer log wins
        ([], (0, 0), True),
    ],
)
@pytest.mark.parametrize("pre_vote", [False, True])
def test_5_4_1_vote_requires_up_to_date_log(
    voter_terms: list[int], last_log: tuple[int, int], granted: bool, pre_vote: bool
) -> None:
    cluster = make_cluster()
    with_log(cluster, 1, voter_terms)
    response = exchange(cluster, 2, 1, 3, RequestVote(pre_vote, *last_log))
    assert response == [RequestVoteReply(pre_vote, granted)]


def figure_8_c() -> tuple[Cluster, Voter]:
    """Build figure 8 (c): voter 1 leads term 4 and has copied entry 2, of term 2, to a majority."""
    cluster = make_cluster(5)
    for voter_id, terms in ((2, [1, 2]), (3, [1]), (4, [1]), (5, [1, 3]), (1, [1, 2])):
        with_log(cluster, voter_id, terms)
    leader = cluster.voters[NodeId(1)]
    exchange(cluster, 2, 1, 3, RequestVote(False, 0, 0))  # voter 1 learns of term 3
    exchange(cluster, 2, 1, 3, TimeoutNow())
    for voter_id in (2, 3):
        cluster.deliver(Message(NodeId(voter_id), NodeId(1), 4, RequestVoteReply(False, True)))
    cluster.in_flight.clear()
    assert leader.node.is_leader and leader.node.term == 4
    entry = Entry(2, 2, EntryKind.DATA, b"2")
    for voter_id in (2, 3):
        exchange(cluster, 1, voter_id, 4, AppendEntries(1, 1, 0, (entry,), 1))
        cluster.sync(cluster.voters[NodeId(voter_id)])
        cluster.deliver(Message(NodeId(voter_id), NodeId(1), 4, AppendEntriesReply(True, 2, 0, 0, 0, 1)))
        cluster.in_flight.clear()
    assert sum(voter.node.term_at(2) == 2 for voter in cluster.alive) == 3, "a majority has entry 2"
    return cluster, leader


def figure_8_d(cluster: Cluster, leader: Voter) -> None:
    """Voter 1 crashes; voter 5 wins with the votes of the others and overwrites entry 2."""
    leader.crash(loses_power=True)
    cluster.elect(5)
    assert cluster.voters[NodeId(3)].node.term_at(2) == 3


def test_figure_8_old_term_entry_is_not_committed_by_counting() -> None:
    cluster, leader = figure_8_c()
    assert leader.node.commit_index == 0
    figure_8_d(cluster, leader)


def test_figure_8_committing_by_counting_violates_leader_completeness(monkeypatch: pytest.MonkeyPatch) -> None:
    def by_counting(commit_index: int, match_indexes: list[int], term_at: object, current_term: int) -> int:
        return max(commit_index, replicated_index(match_indexes))

    monkeypatch.setattr("fencepost.server.raft.rules.committed_index", by_counting)
    cluster, leader = figure_8_c()
    assert leader.node.commit_index == 2
    with pytest.raises(Violation, match="LeaderCompleteness: leader 5 of term 5 lacks committed entry 2"):
        figure_8_d(cluster, leader)


def test_8_new_leader_commits_earlier_entries_with_no_op() -> None:
    cluster = make_cluster()
    for voter_id in (3, 2, 1):
        with_log(cluster, voter_id, [1, 1, 2])
    leader = cluster.elect(1)
    assert leader.node.last_index == leader.node.commit_index
    assert leader.applied[3] == (4, leader.node.term, "")


# --- section 5.5: retries are harmless


def test_5_5_duplicate_append_is_idempotent() -> None:
    cluster = make_cluster()
    voter = with_log(cluster, 2, [1])
    append = AppendEntries(1, 1, 1, (Entry(2, 1, EntryKind.DATA, b"2"),), 1)
    exchange(cluster, 1, 2, 1, append)
    cluster.sync(voter)
    assert exchange(cluster, 1, 2, 1, append) == [AppendEntriesReply(True, 2, 0, 0, 0, 1)]
    assert terms_of(voter) == [1, 1]


def test_entries_are_acknowledged_only_after_sync() -> None:
    cluster = make_cluster()
    voter = with_log(cluster, 2, [])
    append = AppendEntries(0, 0, 0, (Entry(1, 1, EntryKind.DATA, b"1"),), 1)
    assert exchange(cluster, 1, 2, 1, append) == []
    heartbeat = AppendEntries(1, 1, 0, (), 2)
    assert exchange(cluster, 1, 2, 1, heartbeat) == [AppendEntriesReply(True, 0, 0, 0, 0, 2)], (
        "a heartbeat should not acknowledge unsynced entries"
    )
    cluster.sync(voter)
    assert responses_to(cluster, 1) == [AppendEntriesReply(True, 1, 0, 0, 0, 2)]


def test_pending_acknowledgement_is_dropped_on_term_change() -> None:
    """Otherwise a deposed leader could count an entry that a later leader has since overwritten."""
    cluster = make_cluster()
    voter = with_log(cluster, 2, [])
    exchange(cluster, 1, 2, 1, AppendEntries(0, 0, 0, (Entry(1, 1, EntryKind.DATA, b"1"),), 1))
    exchange(cluster, 3, 2, 2, RequestVote(False, 9, 1, True))
    cluster.sync(voter)
    assert cluster.in_flight == []


def test_rejection_of_earlier_term_request_does_not_trigger_probe() -> None:
    cluster = make_cluster()
    leader = cluster.elect(1)
    cluster.deliver_all()
    assert exchange(cluster, 2, 1, leader.node.term, AppendEntriesReply(False, 0, 0, 0, 0, 99)) == []


# --- section 7: snapshots


def test_7_follower_behind_log_start_receives_snapshot(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("fencepost.server.raft.node.RAFT_ENTRIES_KEPT", 0)
    cluster = make_cluster()
    cluster.voters[NodeId(3)].crash(loses_power=False)
    leader = cluster.elect(1)
    for number in range(5):
        cluster.propose(leader, str(number))
    cluster.deliver_all()
    leader.take_snapshot()
    last_index = leader.node.last_index
    assert leader.node.base_index == last_index
    late = cluster.voters[NodeId(3)]
    cluster.start(late)
    for _ in range(3):
        cluster.elapse(40)
        cluster.deliver_all()
    assert late.applied == leader.applied
    assert late.node.base_index == last_index
    late.crash(loses_power=True)
    cluster.start(late)
    held = leader.applied[:last_index]
    assert (late.applied, late.node.commit_index) == (held, last_index), "the snapshot was durable"


def test_7_snapshot_matching_log_keeps_later_entries() -> None:
    cluster = make_cluster()
    voter = with_log(cluster, 2, [1, 1, 1])
    response = exchange(cluster, 1, 2, 1, InstallSnapshot(Snapshot(2, 1, b"[]"), 4))
    assert terms_of(voter) == [1, 1, 1] and voter.node.commit_index == 2
    assert response == [AppendEntriesReply(True, 2, 0, 0, 0, 4)]


def test_7_stale_snapshot_is_ignored() -> None:
    cluster = make_cluster()
    voter = with_log(cluster, 2, [1, 1, 1])
    exchange(cluster, 1, 2, 1, AppendEntries(3, 1, 3, (), 1))
    exchange(cluster, 1, 2, 1, InstallSnapshot(Snapshot(2, 1, b"[]"), 4))
    assert voter.node.commit_index == 3 and len(voter.applied) == 3
