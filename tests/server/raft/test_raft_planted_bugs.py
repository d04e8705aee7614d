"""Every invariant can fail: each test plants a bug in the real code and expects the matching violation.

Random schedules find most bugs within a few seeds. The rarest (figure 8) has its own schedule in `test_raft_paper`. A
seed in which the bug first trips an assertion in the core proves nothing, and is skipped.
"""

from __future__ import annotations

from collections.abc import Callable
from random import Random

import pytest
from msgspec.structs import replace
from raft_cluster import Cluster
from raft_invariants import (
    CommitMonotonic,
    Invariants,
    Violation,
)
from raft_schedule import Schedule
from tests.mutants.raft_mutants import (
    acknowledge_before_the_disk_has_it,
    commit_what_one_voter_has,
    vote_for_an_incomplete_log,
    win_with_a_minority,
)

from fencepost.base.errors import NodeHalted
from fencepost.base.ids import NO_NODE, NodeId
from fencepost.server.raft import HardState, Message, RaftNode, RaftStorage
from fencepost.server.raft.follower import Follower
from fencepost.server.raft.leader import Leader
from fencepost.server.raft.messages import AppendEntries, EntryKind, RequestVote
from fencepost.server.raft.rules import RaftRules

pytestmark = pytest.mark.thorough

SEEDS_MAX = 150
STEPS = 1_500
LATE_SEEDS = {"LogMatching": [143]}
"""Tried first, because the seeds before them do not find the bug."""

Plant = Callable[[pytest.MonkeyPatch], None]


def ignore_the_earlier_vote(patch: pytest.MonkeyPatch) -> None:
    grant_vote = RaftRules.grant_vote

    def ignore_the_vote(rules, candidate, _voted_for, log, request):
        return grant_vote(rules, candidate, NO_NODE, log, request)

    patch.setattr(RaftRules, "grant_vote", ignore_the_vote)
    patch.setattr(RaftNode, "_is_election_open", lambda node: True)


def forget_the_vote(patch: pytest.MonkeyPatch) -> None:
    original = RaftStorage.save_hard_state

    def save(storage: RaftStorage, hard_state: HardState) -> None:
        original(storage, hard_state._replace(voted_for=NO_NODE))

    patch.setattr(RaftStorage, "save_hard_state", save)


def forget_the_term(patch: pytest.MonkeyPatch) -> None:
    original = RaftStorage.save_hard_state

    def save(storage: RaftStorage, hard_state: HardState) -> None:
        original(storage, hard_state._replace(term=min(hard_state.term, 1), voted_for=NO_NODE))

    patch.setattr(RaftStorage, "save_hard_state", save)


def skip_the_consistency_check(patch: pytest.MonkeyPatch) -> None:
    original = Follower.on_append

    def on_append(follower: Follower, source: NodeId, append: AppendEntries, now_ms: int) -> None:
        term = follower._state.log.term_at(append.prev_log_index)
        if term is not None:
            append = AppendEntries(append.prev_log_index, term, append.leader_commit, append.entries, append.round)
        original(follower, source, append, now_ms)

    patch.setattr(Follower, "on_append", on_append)


def overwrite_leader_log(patch: pytest.MonkeyPatch) -> None:
    original = Leader.propose

    def propose(leader: Leader, kind: EntryKind, data: bytes) -> int:
        log = leader._state.log
        if kind is EntryKind.DATA and log.last_index > max(leader._state.commit_index, log.base_index):
            log._truncate(log.last_index)
        return original(leader, kind, data)

    patch.setattr(Leader, "propose", propose)


def ignore_directory_id(patch: pytest.MonkeyPatch) -> None:
    original = RaftNode._on_request_vote

    def on_request_vote(node: RaftNode, message: Message, request: RequestVote) -> None:
        original(node, message, replace(request, directory_id=None))

    patch.setattr(RaftNode, "_on_request_vote", on_request_vote)


@pytest.mark.extended_except(r"\[(?!forget_the_(term|vote))")
@pytest.mark.parametrize(
    ("plant", "invariant"),
    [
        (ignore_the_earlier_vote, "OneVote"),
        (forget_the_vote, "OneVote"),
        (forget_the_term, "TermMonotonic"),
        (win_with_a_minority, "ElectionSafety"),
        (vote_for_an_incomplete_log, "LeaderCompleteness"),
        (skip_the_consistency_check, "LogMatching"),
        (acknowledge_before_the_disk_has_it, "AcknowledgedIsDurable"),
        (commit_what_one_voter_has, "StateMachineSafety"),
        (overwrite_leader_log, "LeaderAppendOnly"),
    ],
    ids=lambda value: getattr(value, "__name__", value),
)
def test_planted_bug_violates_its_invariant(plant: Plant, invariant: str, monkeypatch: pytest.MonkeyPatch) -> None:
    plant(monkeypatch)
    for seed in (*LATE_SEEDS.get(invariant, ()), *range(SEEDS_MAX)):
        try:
            Schedule(seed, 3 if seed % 2 else 5, Invariants(only=invariant)).run(STEPS)
        except Violation as violation:
            assert violation.invariant == invariant
            return
        except (AssertionError, NodeHalted):
            continue  # the core's own check fired first, which is not what this tests
    pytest.fail(f"no {invariant} within {SEEDS_MAX} seeds")


def test_ignoring_directory_id_in_votes_loses_committed_entry(monkeypatch: pytest.MonkeyPatch) -> None:
    def lead_without_the_log() -> None:
        cluster = Cluster(3, Random("lost"), Invariants())
        first, late, lost = cluster.elect(1), cluster.voters[NodeId(2)], cluster.voters[NodeId(3)]
        late.crash(loses_power=False)
        cluster.propose(first, "committed by 1 and 3")
        cluster.deliver_all()
        first.crash(loses_power=False)
        lost.lose_disk()
        cluster.start(lost)
        cluster.start(late)
        cluster.time_out(late)
        cluster.deliver_all()

    lead_without_the_log()
    ignore_directory_id(monkeypatch)
    with pytest.raises(Violation, match="LeaderCompleteness: leader 2"):
        lead_without_the_log()


def test_decreasing_commit_index_is_detected() -> None:
    cluster = Cluster(1, Schedule(1, 1).rng, Invariants())
    leader = cluster.elect(1)
    watcher = CommitMonotonic()
    watcher.on_started(leader)
    leader.node._state.commit_index -= 1
    with pytest.raises(Violation, match="CommitMonotonic"):
        watcher.on_step([leader])


def test_no_invariant_fails_without_planted_bug() -> None:
    for seed in range(5):
        Schedule(seed, voters=3 if seed % 2 else 5).run(STEPS)
