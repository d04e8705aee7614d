"""Plant a mutant, and run seeds until a check catches it."""

from __future__ import annotations

import traceback
from collections.abc import Callable, Iterator
from dataclasses import dataclass
from functools import cache
from pathlib import Path

import pytest

from fencepost.analysis.invariants.invariant_set import InvariantSet
from fencepost.lab import LabError
from fencepost.runtime.sim import SimulationError
from fencepost.scenario import Plan, make_plan, read_document, run_in_simulation

SCHEDULES = Path(__file__).resolve().parent / "schedules"

SEEDS_MAX = 20
"""The number of seeds to try. The first catches most mutants, because their schedules are written for them."""

Plant = Callable[[pytest.MonkeyPatch], None]
"""Patches one broker function with a buggy version."""


@dataclass(frozen=True, slots=True)
class Mutant:
    """One bug: how it is planted, the schedule that exposes it, and a check that must catch it."""

    plant: Plant
    schedule: str
    caught_by: str
    feature: str = "replication"
    """What a scenario must use for the buggy code to run at all."""
    first_seed: int = 1
    """Where the search starts, if the earlier seeds are known to miss the bug."""

    @property
    def name(self) -> str:
        """The mutant's ID."""
        return self.plant.__name__.replace("_", "-")

    @property
    def meaning(self) -> str:
        """The description of the bug, from the docstring of `plant`."""
        return " ".join((self.plant.__doc__ or "").split())


@dataclass(frozen=True, slots=True)
class Catch:
    """The seed that exposed a mutant, and the checks that failed."""

    seed: int
    checkers: tuple[str, ...]


def hunt(mutant: Mutant) -> Catch | None:
    """Run seeds until the expected check fails, possibly with others. Returns None if the mutant survives."""
    for seed in range(mutant.first_seed, SEEDS_MAX + 1):
        with pytest.MonkeyPatch.context() as patch:
            mutant.plant(patch)
            checkers = alarms(mutant.schedule, seed)
        if mutant.caught_by in checkers:
            return Catch(seed, checkers)
    return None


@cache
def alarms_without_mutant(schedule: str, seed: int) -> tuple[str, ...]:
    """Return the checks that fail on correct brokers. If any does, the schedule proves nothing."""
    return alarms(schedule, seed)


def alarms(schedule: str, seed: int) -> tuple[str, ...]:
    """Run a schedule, and return the name of every invariant, check and assertion that fails."""
    invariant_sets: list[InvariantSet] = []

    def recording_invariant_set(*arguments, **options) -> InvariantSet:
        invariant_sets.append(InvariantSet(*arguments, **options))
        return invariant_sets[-1]

    with pytest.MonkeyPatch.context() as patch:
        patch.setattr("fencepost.scenario.run.checks.evaluation.InvariantSet", recording_invariant_set)
        try:
            run = run_in_simulation(plan_of(schedule), seed, "", is_hashing=False, measures_waits=False, narrated=())
        except (SimulationError, AssertionError, LabError) as error:
            # The run has no verdict, but the invariant violations up to this point still count.
            seen = [
                name
                for invariant_set in invariant_sets
                for name, invariant in invariant_set.by_name.items()
                if invariant.count
            ]
            return (*seen, _assertion_of(error))
    names: list[str] = []
    for check in run.result.checks:
        if check.is_as_expected:
            continue
        if check.id == "invariants":
            names += [violation.partition(":")[0] for violation in check.violations]
        elif check.id == "contract":
            names += [f"contract: {violation.partition(':')[0]}" for violation in check.violations]
        elif check.outcome == "unknown":
            names.append(f"{check.id}: unknown")  # an undecided check catches no mutant
        else:
            names.append(check.id)
    return tuple(dict.fromkeys(names))


@cache
def plan_of(schedule: str) -> Plan:
    """Load a schedule by name."""
    return make_plan(read_document((SCHEDULES / f"{schedule}.yaml").read_text()))


def _assertion_of(error: BaseException) -> str:
    """Describe the broker assertion that ended a run, by the function that contains it."""
    for cause in _causes(error):
        if isinstance(cause, AssertionError):
            frames = [frame for frame, _ in traceback.walk_tb(cause.__traceback__)]
            return f"assertion in {frames[-1].f_code.co_qualname}"
    return f"{type(error).__name__}: {error}"


def _causes(error: BaseException) -> Iterator[BaseException]:
    yield error
    if isinstance(error, BaseExceptionGroup):
        for each in error.exceptions:
            yield from _causes(each)
    if error.__cause__ is not None:
        yield from _causes(error.__cause__)
