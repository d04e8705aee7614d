"""Lists and validates the runs of a sweep."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from dataclasses import dataclass, replace
from itertools import chain, combinations, product
from math import prod

from fencepost.analysis.outages.tracking.tracker import is_fault
from fencepost.analysis.report.figures.definitions import TOTALS, Figure
from fencepost.lab.quantities import SEEDS_MAX
from fencepost.lab.selectors import did_you_mean
from fencepost.scenario.errors import ScenarioError
from fencepost.scenario.language.document import Document, patched
from fencepost.scenario.language.planning.plan import Plan
from fencepost.scenario.language.planning.planner import make_plan
from fencepost.scenario.language.planning.step_jitter import movable_steps
from fencepost.scenario.language.programs.secret_values import saved_labels
from fencepost.scenario.language.setting_names import full_paths, with_setting
from fencepost.scenario.run.backends.launch import World, require_backend
from fencepost.scenario.run.checks.checked_figures import compared_figures
from fencepost.scenario.sweep.variations import Variation, override_warning, variations_of

COMBINATIONS_MAX = 1_000
RUNS_MAX = 10_000


@dataclass(frozen=True, slots=True)
class Combination:
    """A variant, with one value of each variation. `overrides` set those values, after the user's own."""

    variant: str | None
    values: tuple[str, ...]
    overrides: tuple[str, ...]
    warnings: tuple[str, ...] = ()
    """Those about the variations, which a single run does not have."""
    paths: tuple[str, ...] = ()
    """The settings that are varied."""


@dataclass(frozen=True, slots=True)
class SweepPlan:
    """Every combination runs on every seed."""

    document: Document
    variations: Sequence[Variation]
    combinations: Sequence[Combination]
    seeds: range
    repeats_moments: bool = False
    """Whether there are several seeds, and all fire the timed steps at the same times."""
    figures: Sequence[Figure] = ()
    """The figures to show, if the scenario chooses them."""
    checked_figures: frozenset[Figure] = frozenset()
    has_faults: bool = True
    asks_for_throughput: bool = False

    @property
    def warnings(self) -> list[str]:
        """The warnings that are known before the first run."""
        return sorted({warning for combination in self.combinations for warning in combination.warnings})

    @property
    def run_count(self) -> int:
        """The number of runs."""
        return len(self.combinations) * len(self.seeds)

    def runs(self) -> Iterator[tuple[Combination, int]]:
        """Yield the runs seed by seed, so that an interrupted sweep has as many combinations as possible."""
        return ((combination, seed) for seed in self.seeds for combination in self.combinations)


@dataclass(frozen=True, slots=True)
class StatedSweep:
    """The `sweep` of a scenario. The defaults are those of a sweep that does not use it."""

    variations: Sequence[Variation] = ()
    seeds: int = 1
    variants: Sequence[str] = ()
    figures: Sequence[Figure] = ()


def stated_sweep(plan: Plan) -> StatedSweep:
    """Return the sweep that a scenario states. Raises ScenarioError without one."""
    if (sweep := plan.scenario.sweep) is None:
        raise ScenarioError(["the scenario states no sweep: add one, such as sweep: {vary: {acks: [1, all]}}"])
    for name in sweep.figures:
        if name not in TOTALS:
            raise ScenarioError([f"sweep/figures: unknown figure {name!r}{did_you_mean(name, TOTALS)}"])
    figures = [TOTALS[name] for name in sweep.figures]
    return StatedSweep(variations_of(sweep.vary), sweep.seeds, list(dict.fromkeys(sweep.variants)), figures)


def check_stated_sweep(plan: Plan) -> None:
    """Raise ScenarioError if the scenario states a sweep that is invalid."""
    if plan.scenario.sweep is not None:
        stated = stated_sweep(plan)
        plan_sweep(plan.document, stated.variations, range(stated.seeds), variants=stated.variants or [None])


def plan_sweep(
    document: Document,
    variations: Sequence[Variation],
    seeds: range,
    *,
    variants: Sequence[str | None] = (None,),
    overrides: tuple[str, ...] = (),
    backend: World | None = None,
    figures: Sequence[Figure] = (),
) -> SweepPlan:
    """Return a sweep whose combinations are all valid, on `backend` if that is given. Raises ScenarioError."""
    for variation in variations:
        _check_values(variation)
    if variations:
        check_size(len(variants) * prod(len(variation.values) for variation in variations), len(seeds))
    if seeds[SEEDS_MAX:]:
        raise ScenarioError([f"the limit is {SEEDS_MAX:,} seeds: use fewer"])
    labelled = [replace(each, values=saved_labels(each.name, each.values)) for each in variations]
    combinations = []
    checked: frozenset[Figure] = frozenset()
    has_jitter = has_exact_steps = has_faults = asks_for_throughput = False
    for variant in variants:
        plan = make_plan(document, variant, overrides)
        path_lists = [full_paths(variation.name, plan.document) for variation in variations]
        paths = list(chain.from_iterable(path_lists))
        _check_paths(paths, list(_overridden_paths(document, variant, overrides)))
        for values, labels in zip(_value_lists(variations), _value_lists(labelled), strict=True):
            assignments = [f"{path}={value}" for own, value in zip(path_lists, values, strict=True) for path in own]
            combination = Combination(variant, labels, (*overrides, *assignments))
            varied = _validated(document, combination, assignments, backend)
            warnings = tuple(filter(None, (override_warning(path, varied) for path in paths)))
            combinations.append(replace(combination, warnings=warnings, paths=tuple(paths)))
            has_jitter |= varied.scenario.step_jitter > 0
            has_exact_steps |= _has_exact_steps(varied)
            has_faults |= any(is_fault(step.verb) for step in varied.steps)
            asks_for_throughput |= varied.scenario.measures_throughput
            checked = checked.union(*map(compared_figures, varied.checks))
    repeats_moments = len(seeds) > 1 and has_exact_steps and not has_jitter
    return SweepPlan(
        document, labelled, combinations, seeds, repeats_moments, figures, checked, has_faults, asks_for_throughput
    )


def _value_lists(variations: Sequence[Variation]) -> Iterator[tuple[str, ...]]:
    return product(*(variation.values for variation in variations))


def _has_exact_steps(plan: Plan) -> bool:
    """Whether `step-jitter` would move a step that has no jitter of its own."""
    movable = movable_steps(plan)
    return any(step.id in movable and not (step.every and step.every.jitter_us) for step in plan.steps)


def _check_values(variation: Variation) -> None:
    if variation.name.strip("/") == "seed":
        raise ScenarioError(["seed is not a setting to vary: give the first seed and the number of seeds"])
    if not variation.values or "" in variation.values:
        raise ScenarioError([f"{variation.name}: a value is missing; write null to leave the setting at its default"])
    if len(set(variation.values)) < len(variation.values):
        raise ScenarioError([f"{variation.name}: a value is listed twice; to repeat a run, use more seeds"])


def check_size(combination_count: int, seed_count: int) -> None:
    """Raise ScenarioError if a sweep exceeds the limits."""
    run_count = combination_count * seed_count
    if combination_count > COMBINATIONS_MAX or run_count > RUNS_MAX:
        size = f"the sweep has {combination_count:,} combinations and {run_count:,} runs"
        limit = f"the limit is {COMBINATIONS_MAX:,} combinations and {RUNS_MAX:,} runs"
        raise ScenarioError([f"{size}, and {limit}: use fewer values or seeds"])


def _overridden_paths(document: Document, variant: str | None, overrides: Sequence[str]) -> Iterator[str]:
    if variant is not None:
        document = patched(document, document["variants"][variant].get("patch", {}))
    for override in overrides:
        yield from full_paths(override.partition("=")[0], document)
        document = with_setting(document, override)


def _check_paths(paths: Sequence[str], overridden: Sequence[str]) -> None:
    """Reject a value that another would replace, because its rows would name a value that never applied."""
    for outer, inner in combinations(sorted(paths), 2):
        if f"{inner}/".startswith(f"{outer}/"):
            raise ScenarioError([f"{inner} is varied twice: list all of its values in one place"])
    for path in overridden:
        if path in paths:
            raise ScenarioError([f"{path} is both set and varied: leave out one of the two"])


def _validated(document: Document, combination: Combination, assignments: Sequence[str], backend: World | None) -> Plan:
    try:
        plan = make_plan(document, combination.variant, combination.overrides)
        if backend is not None:
            require_backend(plan, backend)
    except ScenarioError as error:
        prefix = f"with {' and '.join(assignments)}: " if assignments else ""
        raise ScenarioError([prefix + problem for problem in error.problems]) from None
    return plan
