"""A quorum whose leader chooses the voters. Each one starts as a static quorum of one, as release 0.8.0 stored it."""

from __future__ import annotations

from itertools import permutations
from random import Random

import pytest
from msgspec.structs import replace
from raft_cluster import Cluster, Voter
from raft_invariants import Invariants


def migrated(size, *, has_snapshot=False, seed=1, only=None):
    rng, invariants = Random(seed), Invariants(only)
    cluster = Cluster(1, rng, invariants)
    founder = cluster.elect(1)
    cluster.propose(founder, "orders")
    cluster.deliver_all()
    if has_snapshot:
        founder.take_snapshot()
    founder.crash(loses_power=False)
    founder.settings = replace(founder.settings, auto_join=True)
    cluster.start(founder)
    run(cluster, 30)
    ids = tuple(range(1, size + 1))
    founder.node.set_controllers(ids, cluster.now_ms)
    founder.settings = founder.node.settings
    for node_id in ids[1:]:
        voter = cluster.voters[node_id] = Voter(node_id, ids, rng, invariants)
        voter.settings = replace(voter.settings, auto_join=True)
        cluster.start(voter)
    return cluster


def run(cluster, duration_ms=900, live_brokers=()):
    """Return the leader's voters, if there is a leader."""
    for _ in range(duration_ms // 30):
        cluster.elapse(30)
        for leader in cluster.leaders:
            if leader.node.voter_changes is not None:
                leader.node.voter_changes.auto_join(live_brokers, cluster.now_ms)
            cluster.settle(leader)
        cluster.deliver_all()
    return next((leader.node.voters_event().voters for leader in cluster.leaders), None)


@pytest.mark.parametrize(("size", "voters"), [(2, (1,)), (3, (1, 2, 3)), (4, (1, 2, 3, 4))])
def test_all_controllers_vote_once_there_are_three(size, voters):
    assert run(migrated(size)) == voters


def test_single_voter_waits_for_a_broker_that_is_no_controller():
    assert run(migrated(3), live_brokers=(1, 2, 3, 4)) == (1,)


@pytest.mark.parametrize("has_snapshot", [False, True])
def test_each_voter_in_turn_loses_its_disk(has_snapshot):
    cluster = migrated(3, has_snapshot=has_snapshot)
    run(cluster)
    for voter in cluster.voters.values():
        voter.lose_disk()
        cluster.start(voter)
        assert run(cluster) == (1, 2, 3)
        assert "orders" in [text for _, _, text in voter.applied]


def formed(size=3, **options):
    cluster = migrated(size, **options)
    run(cluster)
    return cluster


def stop(cluster, *ids, duration_ms=300):
    """Stop controllers together and gracefully."""
    for node_id in ids:
        cluster.voters[node_id].node.leave()
    run(cluster, duration_ms, [voter.voter_id for voter in cluster.alive if voter.voter_id not in ids])
    for node_id in ids:
        cluster.voters[node_id].crash(loses_power=False)


def return_empty(cluster, *ids):
    for node_id in ids:
        cluster.voters[node_id].lose_disk()
        cluster.start(cluster.voters[node_id])


def all_have(cluster, entry):
    return all(entry in [text for _, _, text in voter.applied] for voter in cluster.voters.values())


@pytest.mark.parametrize(("first", "second", "last"), list(permutations((1, 2, 3))))
def test_quorum_shrinks_only_when_a_stop_would_end_its_majority(first, second, last):
    cluster = formed()
    stop(cluster, first)
    assert run(cluster) == (1, 2, 3)
    stop(cluster, second)
    assert run(cluster) == (last,)


@pytest.mark.parametrize(("size", "stopped", "voters"), [(3, (1, 2), 1), (3, (2, 3), 1), (5, (1, 2, 3), 3)])
def test_majority_stops_together(size, stopped, voters):
    cluster = formed(size)
    stop(cluster, *stopped)
    assert len(run(cluster)) == voters


def test_voters_that_all_stop_together_keep_their_votes():
    cluster = formed()
    stop(cluster, 1, 2, 3)
    for node_id in (2, 3):
        cluster.start(cluster.voters[node_id])
    assert run(cluster) == (1, 2, 3)


def test_last_voter_hands_over_to_a_controller_that_has_returned():
    cluster = formed()
    stop(cluster, 2, 3)
    cluster.start(cluster.voters[2])
    assert run(cluster) == (1,)
    stop(cluster, 1)
    assert run(cluster) == (2,)


def test_controllers_that_left_wait_for_the_last_voter_even_if_it_returns_empty():
    cluster = formed(only="ElectionSafety")
    stop(cluster, 2, 3)
    stop(cluster, 1)
    for node_id in (2, 3):
        cluster.start(cluster.voters[node_id])
    assert run(cluster) is None
    return_empty(cluster, 1)
    assert run(cluster, 1500) == (1, 2, 3)
    assert all_have(cluster, "orders")


@pytest.mark.parametrize(("size", "wiped"), [(2, (1,)), (3, (1, 2)), (3, (2, 3)), (4, (1, 2))])
def test_survivor_restarts_a_quorum_that_lost_its_majority(size, wiped):
    cluster = formed(size)
    return_empty(cluster, *wiped)
    assert run(cluster, 1500)
    assert all_have(cluster, "orders")


def test_restart_waits_for_the_controller_with_the_newest_log():
    cluster = formed(4)
    stop(cluster, 4)
    cluster.propose(cluster.voters[1], "prices")
    run(cluster)
    cluster.voters[3].crash(loses_power=False)
    return_empty(cluster, 1, 2)
    cluster.start(cluster.voters[4])
    assert run(cluster, 1500) is None
    cluster.start(cluster.voters[3])
    assert run(cluster, 1500) == (1, 2, 3, 4)
    assert all_have(cluster, "prices")


@pytest.mark.parametrize("loses_disks", [False, True])
@pytest.mark.parametrize("seed", range(6))
def test_any_order_of_steps_ends_in_one_quorum_with_the_topics(seed, loses_disks):
    rng = Random(seed)
    # An entry may be lost with all of its copies, which the other invariants forbid.
    cluster = formed(3 + seed % 3, seed=seed, only="CommitMonotonic" if loses_disks else None)
    keeper = rng.choice(cluster.alive)
    for _ in range(20):
        voter = rng.choice(list(cluster.voters.values()))
        if not voter.is_alive:
            if loses_disks and voter is not keeper and rng.random() < 0.5:
                voter.lose_disk()
            cluster.start(voter)
        elif rng.random() < 0.7:
            stop(cluster, voter.voter_id, duration_ms=rng.choice((30, 60, 90, 300)))
        else:
            voter.crash(loses_power=True)
        run(cluster, rng.choice((0, 60, 450)))
    for voter in cluster.voters.values():
        if not voter.is_alive:
            cluster.start(voter)
    assert run(cluster, 2400) == tuple(cluster.voters)
    assert all_have(cluster, "orders")
    assert all(voter.applied == keeper.applied for voter in cluster.alive)


@pytest.mark.thorough
def test_silent_voters_leave_until_three_remain_and_return():
    cluster = migrated(4)
    run(cluster)
    for node_id in (4, 3):
        cluster.voters[node_id].crash(loses_power=False)
        assert run(cluster, 11_000) == (1, 2, 3)
    cluster.start(cluster.voters[4])
    assert run(cluster) == (1, 2, 4)
