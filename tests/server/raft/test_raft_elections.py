"""When a voter campaigns, and which requests and votes count."""

from __future__ import annotations

import pytest
from lone_voter import FETCH_MS, HEARTBEAT_MS, START_MS, LoneVoter, disk, disks, elected, entries_of

from fencepost.server.raft import HardState, Snapshot
from fencepost.server.raft.messages import AppendEntries, RequestVote, RequestVoteReply, TimeoutNow
from fencepost.server.raft.roles import RaftRole
from fencepost.server.raft.settings import Restored


def test_late_pre_vote_for_an_earlier_term_does_not_count():
    voter = LoneVoter()
    voter.tick()
    voter.receive(2, RequestVoteReply(True, True), term=2)
    voter.tick()  # the election of term 2 times out, so it polls for term 3
    assert voter.receive(3, RequestVoteReply(True, True), term=2) == {}
    assert (voter.node.role, voter.node.term) == (RaftRole.PRE_CANDIDATE, 2)
    voter.receive(3, RequestVoteReply(True, True), term=3)
    assert (voter.node.role, voter.node.term) == (RaftRole.CANDIDATE, 3)


def test_late_pre_vote_does_not_count_as_a_vote():
    voter = LoneVoter()
    voter.tick()
    for peer in (2, 3):
        voter.receive(peer, RequestVoteReply(True, True), term=2)
    assert voter.node.role is RaftRole.CANDIDATE


@pytest.mark.parametrize("reply", [RequestVoteReply(True, False), RequestVoteReply(False, True)])
def test_any_response_but_a_granted_pre_vote_brings_its_higher_term(reply):
    voter = LoneVoter()
    voter.receive(2, reply, term=7)
    assert voter.node.term == 7


@pytest.mark.parametrize(
    ("options", "delay_ms"),
    [
        ({"restored": Restored()}, 0),
        ({"restored": Restored(HardState(1))}, FETCH_MS),
        ({"restored": Restored(entries=entries_of([1]))}, FETCH_MS),
        ({"size": 1}, 0),
        ({"node_id": 2, "starts_with_quorum": True}, HEARTBEAT_MS // 2),
        ({"node_id": 2, "starts_with_quorum": True, "restored": Restored()}, FETCH_MS),
        ({"voters": (2, 3), "starts_with_quorum": True}, FETCH_MS),
    ],
    ids=["new", "has-a-term", "has-a-log", "only-voter", "second-to-restart", "second-of-new-quorum", "observer"],
)
def test_first_timeout_after_a_start(options, delay_ms):
    assert LoneVoter(**options).node.next_tick_ms == START_MS + delay_ms


def test_neither_a_leader_nor_an_observer_has_an_election_timer():
    voters = LoneVoter(), elected(), LoneVoter(voters=(2, 3))
    assert [voter.node.has_election_timer for voter in voters] == [True, False, False]


def test_empty_voter_waits_for_all_pre_votes_until_its_timeout():
    voter = LoneVoter(restored=Restored())
    voter.tick()
    assert voter.receive(2, RequestVoteReply(True, True), term=1) == {}
    assert voter.tick()[3] == [RequestVote(False, 0, 0, leadership_transfer=False)]


@pytest.mark.parametrize(("silence_ms", "responds"), [(FETCH_MS - 1, False), (FETCH_MS, True)])
def test_follower_ignores_candidates_until_the_fetch_timeout(silence_ms, responds):
    voter = LoneVoter()
    voter.receive(2, AppendEntries(5, 1, 5, (), 1))
    voter.now_ms += silence_ms
    assert bool(voter.receive(3, RequestVote(True, 5, 1, directory_id=disk(1)), term=2)) is responds


def test_founder_needs_directory_ids_and_an_acknowledgement_of_its_voter_set():
    founder = LoneVoter(size=2, voters=(1, 2), restored=Restored())
    founder.tick()
    assert founder.receive(2, RequestVoteReply(True, True), term=1) == {}
    for pre_vote in (True, False):
        founder.receive(2, RequestVoteReply(pre_vote, True, voter_directory_id=disk(2)), term=1)
    founder.sync()
    assert (founder.node.is_leader, founder.node.commit_index) == (True, 0)


def test_only_the_first_voter_founds_a_dynamic_quorum():
    assert LoneVoter(node_id=2, voters=(1, 2), restored=Restored()).tick() == {}


def test_only_a_follower_that_may_lead_obeys_timeout_now():
    for voter in (elected(), LoneVoter(voters=(2, 3))):
        assert voter.receive(2, TimeoutNow()) == {}


def test_pre_candidate_gives_up_when_a_majority_rejects_it():
    voter = LoneVoter()
    voter.tick()
    for peer in (2, 3):
        voter.receive(peer, RequestVoteReply(True, False))
    assert voter.node.role is RaftRole.FOLLOWER


def grants(voter: LoneVoter, candidate: int, *, term=1, pre_vote=False, directory_id=None) -> bool:
    (reply,) = voter.receive(candidate, RequestVote(pre_vote, 5, 1, directory_id=directory_id), term)[candidate]
    return reply.granted


def test_pre_vote_for_the_current_term_is_rejected():
    assert not grants(LoneVoter(), 2, pre_vote=True)


@pytest.mark.parametrize("has_voted", [True, False])
def test_voter_that_knows_the_leader_only_repeats_its_vote(has_voted):
    voter = LoneVoter()
    if has_voted:
        assert grants(voter, 3)
    voter.receive(2, AppendEntries(5, 1, 5, (), 1))
    assert grants(voter, 3) is has_voted
    assert (voter.ready.hard_state, voter.ready.events) == (None, [])


def test_only_a_granted_vote_postpones_the_election():
    voter = LoneVoter()
    for candidate, is_granted in ((2, True), (3, False)):
        voter.now_ms += 10
        assert grants(voter, candidate) is is_granted
        assert voter.node.next_tick_ms == START_MS + 10 + FETCH_MS


def test_pre_candidate_can_still_vote_in_its_term():
    voter = LoneVoter()
    voter.tick()
    assert grants(voter, 2)


# --- directory IDs


@pytest.mark.parametrize(
    ("voters", "checks_directories", "is_granted"), [((), True, False), ((), False, True), ((1, 2), False, False)]
)
def test_request_for_another_disk_is_granted_only_by_an_unchecked_static_quorum(voters, checks_directories, is_granted):
    voter = LoneVoter(voters=voters, checks_directories=checks_directories)
    assert grants(voter, 2, directory_id=disk(9)) is is_granted


def test_empty_voter_that_learns_of_its_earlier_disk_neither_campaigns_nor_helps_to_bootstrap():
    voter = LoneVoter(restored=Restored())
    voter.tick()
    voter.receive(2, RequestVoteReply(True, False, disk(1)))
    assert voter.node.role is RaftRole.FOLLOWER
    assert not grants(voter, 3)


@pytest.mark.parametrize(
    ("options", "is_replaced"), [({}, True), ({"checks_directories": False}, False), ({"voters": (1, 2)}, False)]
)
def test_log_that_names_another_disk_bars_a_voter_of_a_checked_static_quorum(options, is_replaced):
    restored = Restored(HardState(1, directory_id=disk(9)), Snapshot(5, 1, b"", disks(1, 2)), 5, 1)
    assert LoneVoter(restored=restored, **options).node.is_replaced is is_replaced


@pytest.mark.parametrize(("voters", "is_recovered"), [((), True), ((1, 2), False)])
def test_lost_directory_id_is_recovered_from_the_log_only_in_a_static_quorum(voters, is_recovered):
    restored = Restored(HardState(1), Snapshot(5, 1, b"", disks(1, 2)), 5, 1)
    assert (LoneVoter(restored=restored, voters=voters).node.directory_id == disk(1)) is is_recovered


def test_directory_id_is_stored_at_startup_only_if_it_is_new():
    assert LoneVoter(restored=Restored()).ready.hard_state.directory_id.version == 4
    assert LoneVoter().ready.hard_state is None
