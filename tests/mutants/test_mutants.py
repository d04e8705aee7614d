"""Every mutant is caught by its expected check within a few seeds, and its schedule passes without it."""

from __future__ import annotations

import re
from collections.abc import Callable

import pytest
from connection_mutants import keep_a_dead_connection
from explore_benchmark import passes_without_mutant, run_seed
from mutant_catalogue import MUTANTS
from mutant_hunt import SCHEDULES, SEEDS_MAX, Mutant, alarms_without_mutant, hunt

from fencepost.analysis.invariants.registry import INVARIANTS

FURTHER = re.compile(
    "commit-an-old-term|commit-what-one-voter|forget-the-epochs-of|respond-before-commit|shrink-the-isr|expand-the-isr"
    "|truncate-to-the-high|flush-of-a-follower|promote-an-incomplete|forget-producers-when|remove-a-tombstone|compact-"
    "|write-markers-before|lose-a-marker"
)
"""Slow mutants whose check also catches a faster one."""

MAIN_MUTANTS = [mutant for mutant in MUTANTS if not FURTHER.search(mutant.name)]
FURTHER_MUTANTS = [mutant for mutant in MUTANTS if FURTHER.search(mutant.name)]


@pytest.mark.thorough_except("vote-twice")
@pytest.mark.parametrize(
    "mutant",
    [*MAIN_MUTANTS, *(pytest.param(one, marks=pytest.mark.extended) for one in FURTHER_MUTANTS)],
    ids=lambda mutant: mutant.name,
)
def test_mutant_is_caught_and_its_schedule_passes_without_it(
    mutant: Mutant, record_property: Callable[[str, object], None]
) -> None:
    catch = hunt(mutant)
    assert catch is not None, "the mutant survived: the checks have a gap"
    record_property("seeds", catch.seed)
    record_property("caught_by", ", ".join(catch.checkers))
    seeds = range(mutant.first_seed, catch.seed + 1)
    assert [alarms_without_mutant(mutant.schedule, seed) for seed in seeds] == [()] * len(seeds)


@pytest.mark.thorough
@pytest.mark.extended_except("busy-quorum|stale-proposal|two-leader-crashes")
@pytest.mark.parametrize("schedule", sorted({one.schedule for one in MUTANTS} - {one.schedule for one in MAIN_MUTANTS}))
def test_schedule_of_a_further_mutant_passes_on_correct_brokers(schedule: str) -> None:
    (seed,) = {mutant.first_seed for mutant in FURTHER_MUTANTS if mutant.schedule == schedule}
    assert alarms_without_mutant(schedule, seed) == ()


@pytest.mark.thorough
def test_every_check_has_a_main_mutant() -> None:
    assert {mutant.caught_by for mutant in MAIN_MUTANTS} == {mutant.caught_by for mutant in MUTANTS}


@pytest.mark.thorough
def test_explore_finds_node_that_keeps_a_dead_connection() -> None:
    with pytest.MonkeyPatch.context() as patch:
        keep_a_dead_connection(patch)
        failing = (seed for seed in range(1, SEEDS_MAX + 1) if run_seed("replication", seed).verdict == "different")
        seed = next(failing, None)
    assert seed is not None
    assert passes_without_mutant("replication", seed)


@pytest.mark.thorough
def test_every_schedule_is_used_by_a_mutant() -> None:
    assert sorted({mutant.schedule for mutant in MUTANTS}) == sorted(path.stem for path in SCHEDULES.glob("*.yaml"))


@pytest.mark.thorough
def test_mutants_are_caught_by_invariants_except_one_schedule_check() -> None:
    others = {mutant.caught_by for mutant in MUTANTS} - set(INVARIANTS)
    assert others == {"leader-undisturbed"}
