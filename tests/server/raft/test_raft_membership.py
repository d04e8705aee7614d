"""A dynamic quorum (KIP-853): observers, changes of the voter set, and directory IDs."""

from __future__ import annotations

from contextlib import suppress
from random import Random

import pytest
from raft_cluster import FETCH_TIMEOUT_MS, Cluster
from raft_invariants import Invariants, Violation
from raft_schedule import Schedule

from fencepost.base.errors import ErrorCode, KafkaError
from fencepost.server.raft import VoterDisk
from fencepost.server.raft.dynamic_leader import DynamicLeader


def founded(controllers, voters):
    """Return a cluster that controller 1 leads, and whose observers have caught up."""
    cluster = Cluster(controllers, Random(1), Invariants(), voters)
    cluster.elect(1)
    run(cluster, 100)
    return cluster


def run(cluster, duration_ms):
    for _ in range(duration_ms // 10):
        cluster.elapse(10)
        cluster.deliver_all()


def key(cluster, node_id):
    return VoterDisk(node_id, cluster.voters[node_id].node.directory_id)


def change(cluster, leader_id, method, voter):
    leader = cluster.voters[leader_id]
    index = getattr(leader.node.voter_changes, method)(key(cluster, voter) if isinstance(voter, int) else voter)
    cluster.settle(leader)
    return index


def error_of(cluster, leader_id, method, voter):
    last_index = cluster.voters[leader_id].node.last_index
    with pytest.raises(KafkaError) as raised:
        change(cluster, leader_id, method, voter)
    assert cluster.voters[leader_id].node.last_index == last_index
    return raised.value.code


def voters_of(cluster, node_id):
    return cluster.voters[node_id].node.voters_event().voters


def deliver_among(cluster, node_ids, until=lambda: False):
    """Deliver and sync among some controllers, and drop all other messages."""
    while not until():
        if cluster.in_flight:
            message = cluster.in_flight.pop(0)
            if {message.source, message.target} <= set(node_ids):
                cluster.deliver(message)
        elif unsynced := [one for one in cluster.alive if one.voter_id in node_ids and one.has_unsynced]:
            cluster.sync(unsynced[0])
        else:
            return


def elect_among(cluster, node_id, node_ids):
    """Stop as soon as the candidate leads, before it has committed anything."""
    candidate = cluster.voters[node_id]
    for _ in range(5):
        if not candidate.node.is_leader:
            cluster.now_ms += 2 * FETCH_TIMEOUT_MS
            cluster.time_out(candidate)
            deliver_among(cluster, node_ids, until=lambda: candidate.node.is_leader)
    return candidate.node.is_leader


def wipe(cluster, *node_ids):
    for node_id in node_ids:
        cluster.voters[node_id].lose_disk()
        cluster.start(cluster.voters[node_id])


def test_observer_gets_the_log_but_neither_commits_nor_leads():
    cluster = founded(4, (1, 2))
    cluster.voters[2].crash(loses_power=False)
    index = cluster.propose(cluster.voters[1], "a")
    cluster.deliver_all()
    assert cluster.voters[4].node.last_index == index > cluster.voters[1].node.commit_index
    run(cluster, 2_000)
    assert cluster.leaders == []
    assert {event.role for event in cluster.voters[4].events if hasattr(event, "role")} == {"follower"}


def test_added_voter_counts_before_its_entry_is_committed():
    cluster = founded(2, (1,))
    index = change(cluster, 1, "add_voter", 2)
    deliver_among(cluster, [1])
    assert cluster.voters[1].node.commit_index < index
    assert error_of(cluster, 1, "remove_voter", 2) is ErrorCode.REQUEST_TIMED_OUT
    run(cluster, 100)
    assert cluster.voters[1].node.commit_index == index


def test_invalid_change_is_rejected_and_appends_nothing():
    cluster = founded(2, (1,))
    unknown_disk = key(cluster, 1).directory_id
    assert error_of(cluster, 1, "remove_voter", 1) is ErrorCode.VOTER_NOT_FOUND
    assert error_of(cluster, 1, "remove_voter", 2) is ErrorCode.VOTER_NOT_FOUND
    assert error_of(cluster, 1, "add_voter", 1) is ErrorCode.DUPLICATE_VOTER
    assert error_of(cluster, 1, "add_voter", VoterDisk(2, unknown_disk)) is ErrorCode.REQUEST_TIMED_OUT


def test_observer_that_has_not_caught_up_is_not_added():
    cluster = founded(2, (1,))
    wipe(cluster, 2)
    cluster.time_out(cluster.voters[1])
    deliver_among(cluster, [1, 2], until=lambda: len(cluster.voters[1].node.status()) == 3)
    assert error_of(cluster, 1, "add_voter", 2) is ErrorCode.REQUEST_TIMED_OUT
    run(cluster, 100)
    assert change(cluster, 1, "add_voter", 2) == cluster.voters[1].node.last_index


def test_removed_leader_commits_without_itself_and_hands_over():
    cluster = founded(3, (1, 2, 3))
    index = change(cluster, 1, "remove_voter", 1)
    deliver_among(cluster, [1, 2])
    assert cluster.voters[1].node.is_leader and cluster.voters[1].node.commit_index < index
    run(cluster, 60)  # far less than an election timeout
    assert [leader.voter_id for leader in cluster.leaders] == [2]
    assert cluster.voters[1].node.leader_id == 2 and voters_of(cluster, 1) == (2, 3)


def test_truncation_restores_the_previous_voter_set():
    cluster = founded(3, (1, 2, 3))
    change(cluster, 1, "remove_voter", 3)
    deliver_among(cluster, [1])
    assert voters_of(cluster, 1) == (1, 2)
    assert elect_among(cluster, 3, [2, 3])
    run(cluster, 100)
    assert voters_of(cluster, 1) == (1, 2, 3)


def test_voter_set_is_kept_in_snapshots(monkeypatch):
    monkeypatch.setattr("fencepost.server.raft.node.RAFT_ENTRIES_KEPT", 0)
    cluster = founded(4, (1, 2, 3))
    cluster.voters[4].crash(loses_power=False)
    index = change(cluster, 1, "remove_voter", 2)
    run(cluster, 50)
    for node_id in (1, 3):
        cluster.voters[node_id].take_snapshot()
    cluster.voters[3].crash(loses_power=True)
    for node_id in (3, 4):
        cluster.start(cluster.voters[node_id])
    run(cluster, 100)
    for node_id in (3, 4):
        assert (cluster.voters[node_id].node.base_index, voters_of(cluster, node_id)) == (index, (1, 3))


def test_wiped_voter_observes_until_it_is_removed_and_added():
    cluster = founded(3, (1, 2, 3))
    old = key(cluster, 3)
    wipe(cluster, 3)
    run(cluster, 100)
    listed = {one.directory_id: one.is_voter for one in cluster.voters[1].node.status() if one.node_id == 3}
    assert listed == {old.directory_id: True, key(cluster, 3).directory_id: False}
    assert error_of(cluster, 1, "add_voter", 3) is ErrorCode.DUPLICATE_VOTER
    for method, voter in (("remove_voter", old), ("add_voter", 3)):
        change(cluster, 1, method, voter)
        run(cluster, 50)
    cluster.voters[1].crash(loses_power=False)
    run(cluster, 2_000)
    assert len(cluster.leaders) == 1


@pytest.mark.parametrize(("voters", "wiped", "down"), [((1, 2, 3), (1, 2), (3,)), ((1,), (1,), ())])
def test_wiped_controllers_do_not_found_a_second_quorum(voters, wiped, down):
    cluster = founded(3, voters)
    for node_id in down:
        cluster.voters[node_id].crash(loses_power=False)
    wipe(cluster, *wiped)
    run(cluster, 3_000)
    assert cluster.leaders == []


def race_two_leaders(cluster):
    """Leader 1 adds a voter and leader 2 removes one. The majorities {1, 4, 5} and {2, 3} do not overlap."""
    change(cluster, 1, "add_voter", 5)
    deliver_among(cluster, [1, 5])
    cluster.voters[1].crash(loses_power=False)
    assert elect_among(cluster, 2, [2, 3, 4])
    change(cluster, 2, "remove_voter", 1)
    deliver_among(cluster, [2, 3])
    cluster.start(cluster.voters[1])
    elect_among(cluster, 1, [1, 4, 5])


def test_change_before_a_commit_in_the_term_is_rejected():
    with pytest.raises(KafkaError, match="has not committed"):
        race_two_leaders(founded(5, (1, 2, 3, 4)))


def test_change_before_a_commit_in_the_term_would_lose_committed_entries(monkeypatch):
    monkeypatch.setattr(DynamicLeader, "_has_committed_in_term", lambda leader: True)
    with pytest.raises(Violation, match="LeaderCompleteness"):
        race_two_leaders(founded(5, (1, 2, 3, 4)))


class ChangingSchedule(Schedule):
    """Also changes the voters. A `reckless` one wipes any disk and removes any voter, so it need not recover."""

    def __init__(self, seed, *, reckless):
        super().__init__(seed, 5, initial_voters=(1, 2, 3))
        self._reckless = reckless
        self.changes = 0
        self._actions.append(self._change_voters)
        self._weights.append(10)
        self.cluster.elect(1)

    def _change_voters(self):
        leaders = [one for one in self.cluster.leaders if one.node.voter_changes]
        if not leaders:
            return
        leader = self.rng.choice(leaders)
        replica = self.rng.choice(leader.node.status())
        if replica.is_voter and len(voters_of(self.cluster, leader.voter_id)) <= 2 and not self._reckless:
            return
        with suppress(KafkaError):  # most attempts come too early
            method = "remove_voter" if replica.is_voter else "add_voter"
            change(self.cluster, leader.voter_id, method, VoterDisk(replica.node_id, replica.directory_id))
            self.changes += 1

    def _lose_disk(self):
        voter = self._voter()
        others_have_a_log = any(one.durable_index for one in self.cluster.alive if one is not voter)
        if self._reckless and voter and others_have_a_log and self.rng.random() < 0.1:
            voter.lose_disk()


@pytest.mark.thorough
@pytest.mark.parametrize("seeds", [range(16), pytest.param(range(16, 40), marks=pytest.mark.soak)], ids=str)
@pytest.mark.parametrize("reckless", [False, True])
def test_random_changes_under_faults_keep_every_invariant(seeds, reckless):
    changes = 0
    for seed in seeds:
        schedule = ChangingSchedule(seed, reckless=reckless)
        schedule.run(1_500)
        if not reckless:
            schedule.recover()
        changes += schedule.changes
    assert changes >= len(seeds)
