"""A scenario as a problem to solve, and the rounds of runs that solve it."""

from __future__ import annotations

from collections.abc import Collection, Iterator, Mapping, Sequence
from functools import cache
from itertools import combinations

from fencepost.scenario.errors import ScenarioError
from fencepost.scenario.language.document import Document
from fencepost.scenario.language.planning.broker_targets import BrokerChoice, any_broker
from fencepost.scenario.language.planning.plan import Plan
from fencepost.scenario.language.planning.planner import make_all_plans, make_plan, standard_failures
from fencepost.scenario.language.planning.standard_failures import SEEDS as FAILURE_SEEDS
from fencepost.scenario.language.planning.target_support import require_backend
from fencepost.scenario.language.planning.what_if import WHAT_IF, describes_failure
from fencepost.scenario.language.setting_names import full_paths
from fencepost.scenario.study.combinations import COMBINATIONS_MAX, check_values
from fencepost.scenario.study.pools.choice import Pool
from fencepost.scenario.study.ranges.search import CONFIRMING_SEEDS_MIN
from fencepost.scenario.study.used_brokers import Rehearsals, used_brokers, without_client_timeouts
from fencepost.scenario.study.variations import Variation
from fencepost.scenario.tune.candidates import Candidates
from fencepost.scenario.tune.probing import Trials
from fencepost.scenario.tune.search import Step, next_step
from fencepost.scenario.tune.settings import STRUCTURAL, Assignments, Move, Number, key_of
from fencepost.scenario.tune.trials import Case, RunSpec, TuneTrial, simulate
from fencepost.scenario.why.roles import missed_roles
from fencepost.scenario.why.screening import lower_load

_VARIED_TIMES = "step-times=varied"
"""Without it, all seeds can have a fault at one phase of a heartbeat, and confirm a value that is merely lucky."""


class Problem:
    """Every variant must pass, and so must the scenario as written. `variations` replace the automatic candidates.

    Raises ScenarioError.
    """

    def __init__(
        self,
        document: Document,
        variations: Sequence[Variation] = (),
        overrides: Assignments = (),
        first_seed: int | None = None,
        seed_count: int | None = None,
    ) -> None:
        self.document, self.variations = document, variations
        self.cures_stated_failure = any(map(describes_failure, make_all_plans(document, overrides, any_broker)))
        """Whether the scenario expects a check to be violated. That check must hold too, as with `what-if`."""
        self._plain_overrides = (*overrides, f"{WHAT_IF}=true") if self.cures_stated_failure else overrides
        self.overrides = (*self._plain_overrides, _VARIED_TIMES)
        self._brokers_with = cache(self._used_brokers)
        self.plans = make_all_plans(document, self.overrides, self._brokers_with(()))
        for plan in self.plans:
            if plan.programs:
                raise ScenarioError(["tune simulates its runs, so it needs built-in clients in place of programs"])
            require_backend(plan, "sim")
        first = self.plans[0].scenario.seed if first_seed is None else first_seed
        self.seeds: Sequence[int] = range(first, first + (seed_count or CONFIRMING_SEEDS_MIN))
        self.variants: Sequence[str | None] = [plan.variant for plan in self.plans]
        self.failure_kinds: Mapping[str | None, str] = {
            plan.variant: kind for plan in self.plans if (kind := _failure_kind(plan))
        }
        self.under = standard_failures(document, self.overrides).under
        """The kinds of failure of each check that applies only to some."""
        self.plain_seed_count = FAILURE_SEEDS if self.failure_kinds else 1
        is_base_quiet = any(plan.steps for plan in self.plans) and not self.plans[0].steps
        adds_no_check = bool(self.failure_kinds) or not self.plans[0].checks
        self.redundant_variants: Collection[str | None] = [None] if is_base_quiet and adds_no_check else []
        loaded = self.plans[1:] if is_base_quiet else self.plans
        self.screenable_variants: Collection[str | None] = [plan.variant for plan in loaded if lower_load(plan)]
        self._failures_with = cache(self._generated_failures)
        self._candidates = Candidates(self.plans_with)
        self._check_variations()
        keys = {key_of(variation.name) for variation in variations}
        self._stated_moves = [move for variation in variations for move in self._candidates.stated(variation, keys)]
        self._suggested_moves: dict[RunSpec, list[Move]] = {}

    def plans_with(self, assignments: Assignments) -> Sequence[Plan]:
        """Return the plan as written, and those of its own variants. Raises ScenarioError.

        The standard failures are left out, because they have the settings of the first.
        """
        own = (variant for variant in self.variants if variant not in self.failure_kinds)
        return [make_plan(self.document, variant, (*self.overrides, *assignments)) for variant in own]

    def plain_cases_of(self, variant: str | None) -> Sequence[Case]:
        """Return the cases in which `fencepost run` tries a variant by default, whichever seeds the search has."""
        plan = self._plan_like(variant)
        own_seed, moves_steps = plan.scenario.seed, bool(plan.steps) and not plan.scenario.step_jitter
        seeds = range(own_seed, own_seed + self.plain_seed_count)
        return [Case(variant, seed, keeps_step_times=moves_steps and seed != own_seed) for seed in seeds]

    def _plan_like(self, variant: str | None) -> Plan:
        """Return a variant's plan. For a standard failure that only other settings have, return that of another."""
        known = variant if variant in self.variants else next(iter(self.failure_kinds), None)
        return self.plans[self.variants.index(known)]

    def added_failures(self, assignments: Assignments) -> Mapping[str | None, str]:
        """Return the kind of each standard failure that only some settings have, as when a topic gains followers."""
        return {name: kind for name, kind in self._failures_with(assignments).items() if name not in self.variants}

    def _generated_failures(self, assignments: Assignments) -> Mapping[str, str]:
        """Raises ScenarioError."""
        brokers = self._brokers_with(tuple(filter(self._may_change_roles, assignments)))
        cases = standard_failures(self.document, (*self.overrides, *assignments), brokers).cases
        return {case.name: case.kind for case in cases}

    def _may_change_roles(self, assignment: str) -> bool:
        """Whether it needs rehearsals of its own. Only its full paths show that a short name is a client's timeout."""
        name, _, value = assignment.partition("=")
        return bool(without_client_timeouts([f"{path}={value}" for path in full_paths(name, self.plans[0].document)]))

    def _used_brokers(self, assignments: Assignments) -> BrokerChoice:
        """Return the brokers that `fencepost run` tries with some settings, in a form that suits further seeds too."""
        overrides = (*self.overrides, *assignments)
        own_seed = make_plan(self.document, None, overrides).scenario.seed
        seeds = range(own_seed, own_seed + FAILURE_SEEDS)
        return used_brokers(Rehearsals(self.document, [overrides], seeds, is_exact=False))

    def _lacks_case(self, run: RunSpec) -> bool:
        """Whether a run is of a standard failure that only other settings have."""
        if run.case.variant in self.variants:
            return False
        try:
            return run.case.variant not in self._failures_with(run.assignments)
        except ScenarioError:  # its trial reports the rejection
            return False

    def moves(self, trial: TuneTrial) -> list[Move]:
        """Return the moves that may help a run that failed."""
        if self.variations:
            return self._stated_moves
        if trial.run not in self._suggested_moves:
            plan = next((plan for plan in self.plans if plan.variant == trial.run.case.variant), self.plans[0])
            self._suggested_moves[trial.run] = list(self._candidates.suggested(plan, trial))
        return self._suggested_moves[trial.run]

    def dodges_fault(self, move: Move, before: TuneTrial, after: TuneTrial) -> bool:
        """Whether a remedy took the role that a step had hit away from the step's target."""
        setting = move.setting
        suggests_members = isinstance(setting, Number) and setting.key == "instances" and not setting.is_stated
        moves_roles = move.rank == STRUCTURAL or suggests_members
        return moves_roles and bool(missed_roles(before.target_roles, after.firings))

    def solve(self, pool: Pool) -> Iterator[tuple[Step, Trials]]:
        """Yield the current step with the trials so far, before and after each run. The last step has no runs."""
        trials: dict[RunSpec, TuneTrial] = {}
        while True:
            step = next_step(self, trials)
            yield step, trials
            if not step.runs:
                return
            trials |= {run: TuneTrial(run, ()) for run in step.runs if self._lacks_case(run)}
            needless: set[RunSpec] = set()
            wanted = (run for run in step.runs if run not in trials and run not in needless)  # the pool reads lazily
            for trial in pool.map_unordered(simulate, map(self._arguments, wanted)):
                trials[trial.run] = trial
                needless.update(step.needless_after(trial))
                yield step, trials
            for run in needless:  # the answer must not depend on which of them had already started
                trials.pop(run, None)

    def _arguments(self, run: RunSpec) -> tuple[Document, Assignments, RunSpec]:
        return self.document, self._plain_overrides if run.case.keeps_step_times else self.overrides, run

    def _check_variations(self) -> None:
        if (total := sum(len(variation.values) for variation in self.variations)) > COMBINATIONS_MAX:
            limit = f"the limit is {COMBINATIONS_MAX:,}: list fewer, or write a range such as 1000..60000"
            raise ScenarioError([f"{total:,} values are varied, and {limit}"])
        paths = []
        for variation in self.variations:
            check_values(variation)
            if variation.has_range and len(variation.values) > 1:
                raise ScenarioError([f"{variation.name}: write either one range or a list of values"])
            paths.append(set(full_paths(variation.name, self.plans[0].document)))
        for one, other in combinations(paths, 2):
            if shared := sorted(one & other):
                raise ScenarioError([f"{shared[0]} is varied twice: list all of its values in one place"])


def _failure_kind(plan: Plan) -> str | None:
    return None if plan.variant is None else plan.scenario.variants[plan.variant].failure
