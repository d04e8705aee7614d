"""What a request means: the cases, values, seeds and backends of its runs. No other module decides that."""

from __future__ import annotations

from collections.abc import Callable, Iterator, Mapping, Sequence
from dataclasses import dataclass, field, replace
from functools import partial
from math import prod

from fencepost.analysis.outages.tracking.tracker import is_fault
from fencepost.analysis.report.figures.definitions import Figure
from fencepost.lab.quantities import SEEDS_MAX
from fencepost.scenario.errors import ScenarioError
from fencepost.scenario.language.document import Document
from fencepost.scenario.language.planning.broker_session import shortens_broker_session
from fencepost.scenario.language.planning.broker_targets import BrokerChoice
from fencepost.scenario.language.planning.plan import Plan
from fencepost.scenario.language.planning.planner import has_failures, make_all_plans, make_plan
from fencepost.scenario.language.planning.standard_failures import SEEDS as FAILURE_SEEDS
from fencepost.scenario.language.planning.step_jitter import movable_steps
from fencepost.scenario.language.planning.target_support import World, require_backend
from fencepost.scenario.run.checks.checked_figures import compared_figures
from fencepost.scenario.study.cases import ChosenFailures, choose_failures
from fencepost.scenario.study.combinations import (
    Combination,
    check_size,
    check_values,
    labelled,
    naming_values,
    only_range,
    with_values,
)
from fencepost.scenario.study.ranges.missing_check import missing_check_problem
from fencepost.scenario.study.ranges.search import CONFIRMING_SEEDS_MIN
from fencepost.scenario.study.ranges.values import ValueRange
from fencepost.scenario.study.stated_sweep import StatedSweep, stated_sweep
from fencepost.scenario.study.used_brokers import BrokerFinder, Rehearsals, used_brokers
from fencepost.scenario.study.variations import Variation


@dataclass(frozen=True, kw_only=True)
class StudyRequest:
    """The options of `fencepost run`, of a call in Python or of the web UI's form. None selects the default."""

    document: Document
    variant: str | None = None
    """One variant, or one kind of the standard failures."""
    variants: Sequence[str | None] = ()
    has_all_variants: bool = False
    overrides: tuple[str, ...] = ()
    variations: Sequence[Variation] = ()
    has_stated_sweep: bool = False
    """Whether the scenario's own `sweep` comes before `variations`."""
    seed: int | None = None
    seeds: int | None = None
    backends: Sequence[World] = ("sim",)
    checks_backends: bool = True
    """Whether each run must suit its backend. A cluster of the user's own has other rules."""
    find_brokers: BrokerFinder = used_brokers
    """It simulates, which not every process may do."""


@dataclass(frozen=True)
class Cases:
    """The variants that a request chooses, each with its plan before any value is varied."""

    plans: Sequence[Plan]
    stated: StatedSweep = field(default_factory=StatedSweep)
    failures: ChosenFailures | None = None


@dataclass(frozen=True)
class Study:
    """Every combination runs on every seed. With a range, the combinations are its ends, from which searches start."""

    document: Document
    combinations: Sequence[Combination]
    seeds: range
    variations: Sequence[Variation] = ()
    is_sweep: bool = False
    """Whether it varies values, or only the seed. Otherwise it has each variant once, or the standard failures."""
    replay: Callable[[Combination, int], str] | None = None
    """Returns the command that repeats a combination with a seed."""
    plans: Sequence[Plan] = ()
    """The plan of each case. A plan has functions, so a study for another process has none."""
    has_failures: bool = False
    left_out: Mapping[str, str] = field(default_factory=dict)
    """The reason for each kind of failure that does not run."""
    assumptions: Mapping[str, Sequence[str]] = field(default_factory=dict)
    """What each case of the standard failures assumes."""
    under: Mapping[str, Sequence[str]] = field(default_factory=dict)
    """The kinds of each check that applies only to some."""
    unchecked_kinds: Sequence[str] = ()
    """Those to which no check applies, because of `under`."""
    figures: Sequence[Figure] = ()
    """The figures to show, if the scenario chooses them."""
    checked_figures: frozenset[Figure] = frozenset()
    repeats_moments: bool = False
    """Whether there are several seeds, and all fire the timed steps at the same times."""
    has_faults: bool = True
    asks_for_throughput: bool = False
    expects_violation: bool = False
    shortens_broker_session: bool = False
    """Whether a varied value does."""
    span: ValueRange | None = None
    unchecked: Sequence[Combination] = ()
    """The ends of a range for which the scenario has no check of its own."""
    durations_us: Sequence[int] = ()
    """The stated duration of each combination."""

    @property
    def range_index(self) -> int:
        """The position of the range among the variations. Only for a study that has one."""
        return [variation.has_range for variation in self.variations].index(True)

    @property
    def backends(self) -> list[World]:
        """Where it runs."""
        return list(dict.fromkeys(combination.backend for combination in self.combinations))

    @property
    def is_simulated(self) -> bool:
        """Whether each of its runs can be repeated exactly."""
        return self.backends == ["sim"]

    @property
    def is_single_run(self) -> bool:
        """Whether it asks for one run, and for no table."""
        return self.run_count == 1 and not (self.is_sweep or self.has_failures)

    @property
    def has_rows_by_kind(self) -> bool:
        """Whether the cases of a kind of failure share a row. Those of a range do not, because each has own values."""
        return self.has_failures and self.span is None and len(self.backends) == 1

    @property
    def warnings(self) -> list[str]:
        """The warnings that are known before the first run."""
        return sorted({warning for combination in self.combinations for warning in combination.warnings})

    @property
    def run_count(self) -> int:
        """The number of runs, which is only an estimate for a range."""
        return len(self.combinations) * len(self.seeds)

    def runs(self) -> Iterator[tuple[Combination, int]]:
        """Yield the runs seed by seed, so that an interrupted study has as many combinations as possible."""
        return ((each, seed + each.seed_offset) for seed in self.seeds for each in self.combinations)

    def replay_of(self, combination: Combination, seed: int) -> str:
        """Return the command that repeats a run, or an empty string if the scenario has no file."""
        return "" if self.replay is None else self.replay(combination, seed)

    def plan_of(self, combination: Combination) -> Plan:
        """Return a combination's plan, with the consent and the warnings that the caller gave its case."""
        case = next((plan for plan in self.plans if plan.variant == combination.variant), None)
        if case is not None and not combination.paths:
            return case
        plan = make_plan(self.document, combination.variant, combination.overrides)
        if case is None or combination.backend == "sim":
            return plan
        return replace(plan, execution=case.execution, warnings=case.warnings)


def cases_of(request: StudyRequest) -> Cases:
    """Return what a request chooses. Without a choice, that is the standard failures, or else the scenario as written.

    Raises ScenarioError.
    """
    document, variant, overrides = request.document, request.variant, request.overrides
    tries_failures = has_failures(document, overrides) and not request.variants
    stated = StatedSweep()
    if request.has_stated_sweep:
        own_variant = None if tries_failures else next(iter(request.variants), variant)
        stated = stated_sweep(make_plan(document, own_variant, overrides))
    has_choice = variant is not None or request.has_all_variants
    if names := request.variants or (() if has_choice else stated.variants):
        return Cases([make_plan(document, name, overrides) for name in names], stated)
    variations = [*stated.variations, *request.variations]
    if tries_failures:
        find_brokers = partial(_find_brokers, request, stated, variations)
        failures = choose_failures(
            document, variant, overrides, request.backends, variations, find_brokers=find_brokers
        )
        if failures is not None:
            return Cases(failures.plans, stated, failures)
    if request.has_all_variants:
        return Cases(make_all_plans(document, overrides), stated)
    return Cases([make_plan(document, variant, overrides)], stated)


def _find_brokers(
    request: StudyRequest,
    stated: StatedSweep,
    variations: Sequence[Variation],
    plan: Plan,
    overrides: Sequence[tuple[str, ...]],
) -> BrokerChoice:
    seeds = _seeds(request, plan, stated, variations, has_failures=True)
    _check_size(1, variations, seeds)
    is_exact = only_range(variations) is None and list(request.backends) == ["sim"]
    return request.find_brokers(Rehearsals(request.document, overrides, seeds, is_exact))


def _check_size(case_count: int, variations: Sequence[Variation], seeds: range) -> None:
    if variations:
        value_counts = (2 if variation.has_range else len(variation.values) for variation in variations)
        check_size(case_count * prod(value_counts), len(seeds))


def plan_study(request: StudyRequest, cases: Cases | None = None) -> Study:
    """Return a study whose combinations are all valid on their backends. Raises ScenarioError.

    A caller that has the `cases_of` its request passes them, because planning is slow.
    """
    cases = cases or cases_of(request)
    variations = [*cases.stated.variations, *request.variations]
    for variation in variations:
        check_values(variation)
    span = only_range(variations)
    seeds = _seeds(request, cases.plans[0], cases.stated, variations, has_failures=cases.failures is not None)
    _check_size(len(cases.plans), variations, seeds)
    is_sweep = bool(variations) or (request.seeds is not None and cases.failures is None)
    combinations, plans = [], []
    for case_plan in cases.plans:
        case = _case(case_plan, request, cases.failures)
        if request.seed is None and not is_sweep:
            case = replace(case, seed_offset=case_plan.scenario.seed - seeds.start)
        omitted = () if cases.failures is None else cases.failures.omitted_values(case.variant)
        for combination, plan in with_values(request.document, case, case_plan, variations, span, omitted=omitted):
            for backend in request.backends:
                _require_backend(request, combination, plan, backend)
                combinations.append(replace(combination, backend=backend))
                plans.append(plan)
    by_variant, varied = {plan.variant: plan for plan in cases.plans}, plans if variations else []
    has_jitter = any(plan.scenario.step_jitter for plan in plans)
    failures = cases.failures
    return Study(
        request.document,
        combinations,
        seeds,
        [each if each.has_range else labelled(each) for each in variations],
        is_sweep=is_sweep,
        plans=cases.plans,
        has_failures=failures is not None,
        left_out={} if failures is None else failures.left_out,
        assumptions={} if failures is None else {name: case.notes for name, case in failures.cases.items()},
        under={} if failures is None else failures.under,
        unchecked_kinds=() if failures is None else failures.unchecked_kinds,
        figures=cases.stated.figures,
        checked_figures=frozenset(each for plan in plans for check in plan.checks for each in compared_figures(check)),
        repeats_moments=len(seeds) > 1 and not has_jitter and any(map(_has_exact_steps, plans)),
        has_faults=any(is_fault(step.verb) for plan in plans for step in plan.steps),
        asks_for_throughput=any(plan.scenario.measures_throughput for plan in plans),
        expects_violation=any(plan.expects_violation for plan in plans),
        shortens_broker_session=any(shortens_broker_session(by_variant[plan.variant], plan) for plan in varied),
        span=span and span.for_setting(combinations[0].own_value),
        unchecked=() if span is None else _unchecked(combinations, plans),
        durations_us=[plan.scenario.duration for plan in plans],
    )


def check_stated_sweep(plan: Plan, backend: World | None = None) -> None:
    """Raise ScenarioError if the scenario states a sweep that is invalid, or that a backend cannot run."""
    if plan.scenario.sweep is None:
        return
    variants: Sequence[str | None] = [*stated_sweep(plan).variants] or [None]
    request = StudyRequest(document=plan.document, variants=variants, has_stated_sweep=True)
    request = replace(request, backends=[backend]) if backend else replace(request, checks_backends=False)
    study = plan_study(request, Cases([make_plan(plan.document, name) for name in variants], stated_sweep(plan)))
    if study.unchecked:
        raise ScenarioError([f"sweep: {missing_check_problem(study.unchecked[0].variant)}"])


def _seeds(
    request: StudyRequest, plan: Plan, stated: StatedSweep, variations: Sequence[Variation], *, has_failures: bool
) -> range:
    if request.seeds is not None:
        seed_count = request.seeds
    elif request.has_stated_sweep:
        seed_count = stated.seeds
    elif has_failures and list(request.backends) == ["sim"]:
        seed_count = FAILURE_SEEDS
    else:
        seed_count = 1
    if seed_count > SEEDS_MAX:
        raise ScenarioError([f"the limit is {SEEDS_MAX:,} seeds: use fewer"])
    has_range = any(variation.has_range for variation in variations)
    first = plan.scenario.seed if request.seed is None else request.seed
    return range(first, first + max(seed_count, CONFIRMING_SEEDS_MIN if has_range else 1))


def _case(plan: Plan, request: StudyRequest, failures: ChosenFailures | None) -> Combination:
    case = Combination(plan.variant, overrides=request.overrides)
    if failures is None or (failure := failures.cases.get(plan.variant or "")) is None:
        return replace(case, changes=plan.changes, varied=plan.varied)
    limited = tuple(check.id for check in plan.checks if check.id in failures.under)
    return replace(case, kind=failure.kind, checks_waits=not failure.lags, limited_checks=limited)


def _require_backend(request: StudyRequest, combination: Combination, plan: Plan, backend: World) -> None:
    if request.checks_backends:
        with naming_values(combination.assignments):
            require_backend(plan, backend)


def _unchecked(combinations: Sequence[Combination], plans: Sequence[Plan]) -> list[Combination]:
    """Return the ends of the first variant that has no check. The scenario as written needs none if a variant has."""
    unchecked = [combination for combination, plan in zip(combinations, plans, strict=True) if not plan.checks]
    has_variants = len({combination.variant for combination in combinations}) > 1
    if has_variants and len(unchecked) < len(combinations):
        unchecked = [combination for combination in unchecked if combination.variant is not None]
    return [combination for combination in unchecked if combination.variant == unchecked[0].variant]


def _has_exact_steps(plan: Plan) -> bool:
    """Whether `step-jitter` would move a step that has no jitter of its own."""
    movable = movable_steps(plan)
    return any(step.id in movable and not (step.every and step.every.jitter_us) for step in plan.steps)
