"""Every mutant is caught by its expected check within a few seeds, and its schedule passes without it."""

from __future__ import annotations

from collections.abc import Callable

import pytest
from connection_mutants import keep_a_dead_connection
from explore_benchmark import passes_without_mutant, run_seed
from mutant_catalogue import MUTANTS
from mutant_hunt import SCHEDULES, SEEDS_MAX, Mutant, alarms_without_mutant, hunt

from fencepost.analysis.invariants.registry import INVARIANTS


@pytest.mark.thorough_except("vote-twice")
@pytest.mark.parametrize("mutant", MUTANTS, ids=lambda mutant: mutant.name)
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
