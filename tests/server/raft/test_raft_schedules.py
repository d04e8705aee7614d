"""Randomised simulation: every invariant after every step, then recovery. A failure names its seed."""

from __future__ import annotations

import pytest
import raft_cluster
from msgspec.structs import replace
from raft_schedule import Schedule

from fencepost.server.raft import RaftSettings

STEPS = 1_500


@pytest.mark.thorough
@pytest.mark.extended_except(r"\[(?![23]\d)")
@pytest.mark.parametrize("seed", range(40))
def test_three_voters_stay_safe_under_faults_and_recover(seed: int, monkeypatch: pytest.MonkeyPatch) -> None:
    # Keep few entries below a snapshot, so that lagging followers need InstallSnapshot (paper, section 7).
    monkeypatch.setattr("fencepost.server.raft.node.RAFT_ENTRIES_KEPT", seed % 3)
    schedule = Schedule(seed, voters=3)
    schedule.run(STEPS)
    schedule.recover()


@pytest.mark.thorough
@pytest.mark.soak_except("900[0-5]")
@pytest.mark.parametrize("seed", range(9_000, 9_060))
def test_voters_that_catch_up_in_chunks_stay_safe_and_recover(seed: int, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("fencepost.server.raft.node.RAFT_ENTRIES_KEPT", seed % 3 * 4)
    monkeypatch.setattr("fencepost.server.raft.chunks.METADATA_CHUNK_BYTES_MAX", 32)
    monkeypatch.setattr("fencepost.server.raft.leader.METADATA_CHUNK_ENTRIES_MAX", 2)
    schedule = Schedule(seed, voters=3)
    schedule.run(STEPS)
    schedule.recover()


@pytest.mark.thorough
@pytest.mark.parametrize("seed", range(1_000, 1_015))
def test_five_voters_stay_safe_under_faults_and_recover(seed: int, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("fencepost.server.raft.node.RAFT_ENTRIES_KEPT", seed % 3)
    schedule = Schedule(seed, voters=5)
    schedule.run(STEPS)
    schedule.recover()


@pytest.mark.thorough
@pytest.mark.parametrize("seed", range(2_000, 2_004))
def test_single_voter_stays_safe_under_faults_and_recovers(seed: int) -> None:
    schedule = Schedule(seed, voters=1)
    schedule.run(300)
    schedule.recover()


@pytest.mark.thorough
def test_same_seed_gives_same_history() -> None:
    def history() -> list[object]:
        schedule = Schedule(7, voters=3)
        schedule.run(500)
        return [(voter.applied, voter.events) for voter in schedule.cluster.voters.values()]

    assert history() == history()


@pytest.mark.thorough
@pytest.mark.extended_except("1, 2, 3")
@pytest.mark.parametrize("old_voters", [(1, 2, 3, 4, 5), (1, 3), (2,)], ids=str)
def test_voters_without_pre_vote_keep_every_invariant_and_recover(monkeypatch, old_voters) -> None:
    def settings(node_id, *arguments, **keywords):
        return replace(RaftSettings(node_id, *arguments, **keywords), has_pre_vote=node_id not in old_voters)

    monkeypatch.setattr(raft_cluster, "RaftSettings", settings)
    for seed in range(20):
        schedule = Schedule(seed, voters=5 if seed % 4 == 0 else 3)
        schedule.run(STEPS)
        schedule.recover()
