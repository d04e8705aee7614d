"""Quorum arithmetic, checked against its definition for every small case."""

from __future__ import annotations

from itertools import product

import pytest

from fencepost.base.ids import NodeId
from fencepost.server.raft.majority import Tally, committed_index, majority, replicated_index, tally


@pytest.mark.parametrize("voters", range(1, 10))
def test_two_majorities_always_overlap(voters: int) -> None:
    assert 2 * majority(voters) > voters >= majority(voters)
    assert 2 * (majority(voters) - 1) <= voters, "the majority is minimal"


@pytest.mark.parametrize("voters", range(1, 6))
def test_replicated_index_is_highest_index_on_a_majority(voters: int) -> None:
    for matches in product(range(4), repeat=voters):
        by_definition = max(index for index in range(4) if sum(match >= index for match in matches) >= majority(voters))
        assert replicated_index(matches) == by_definition


@pytest.mark.parametrize("voters", range(1, 6))
def test_tally_matches_definition(voters: int) -> None:
    ids = [NodeId(number) for number in range(voters)]
    for responses in product((True, False, None), repeat=voters):
        votes = {voter: response for voter, response in zip(ids, responses, strict=True) if response is not None}
        granted, rejected = responses.count(True), responses.count(False)
        if granted >= majority(voters):
            expected = Tally.WON
        elif voters - rejected < majority(voters):
            expected = Tally.LOST
        else:
            expected = Tally.PENDING
        assert tally(ids, votes) is expected


def test_votes_of_non_voters_are_ignored() -> None:
    assert tally([NodeId(1), NodeId(2), NodeId(3)], {NodeId(1): True, NodeId(9): True}) is Tally.PENDING


def test_only_current_term_entry_is_committed_by_counting() -> None:
    terms = {1: 1, 2: 2, 3: 4}
    assert committed_index(0, [2, 2, 2, 1, 1], terms.get, 4) == 0  # figure 8 (c)
    assert committed_index(0, [3, 3, 3, 1, 1], terms.get, 4) == 3  # figure 8 (e): earlier entries commit with it


def test_commit_index_never_decreases() -> None:
    assert committed_index(5, [1, 1, 9], {1: 3, 9: 3}.get, 3) == 5
