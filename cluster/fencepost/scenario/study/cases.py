"""Chooses the variants that a study runs for a scenario with `failures`."""

from __future__ import annotations

from collections.abc import Callable, Collection, Mapping, Sequence
from dataclasses import dataclass, field, replace
from itertools import product
from math import prod

from fencepost.base.fault_catalogue import kind_of
from fencepost.scenario.errors import ScenarioError
from fencepost.scenario.language.document import Document
from fencepost.scenario.language.keys.failures import FAILURE_STEP, KINDS
from fencepost.scenario.language.keys.scenario import check_schema
from fencepost.scenario.language.planning.broker_targets import BrokerChoice, any_broker
from fencepost.scenario.language.planning.plan import Plan
from fencepost.scenario.language.planning.planner import (
    make_plan,
    make_plans,
    require_free_names,
    standard_failures,
    with_failures,
)
from fencepost.scenario.language.planning.standard_failures import FailureCase, StandardFailures
from fencepost.scenario.language.setting_names import full_paths
from fencepost.scenario.study.combinations import check_size, check_values, naming_values
from fencepost.scenario.study.variations import Variation

_Assignments = tuple[str, ...]
"""The overrides that set some varied values."""


@dataclass(frozen=True)
class ChosenFailures:
    """The plan of each case, and then of the scenario's own variants. `left_out` has the reason for each other kind."""

    plans: Sequence[Plan]
    cases: Mapping[str, FailureCase]
    left_out: Mapping[str, str]
    under: Mapping[str, Sequence[str]]
    """The kinds of each check that applies only to some."""
    brokers: Mapping[_Assignments, Collection[str]]
    """The chosen brokers that exist with each combination of values."""

    def omitted_values(self, variant: str | None) -> list[_Assignments]:
        """Return the values with which a case does not run, because its broker or partition does not exist."""
        case = self.cases.get(variant or "")
        if case is None or not case.broker:
            return []
        return [assignments for assignments, brokers in self.brokers.items() if case.broker not in brokers]

    @property
    def row_count(self) -> int:
        """The number of kinds and own variants."""
        kinds = {name: case.kind for name, case in self.cases.items()}
        return len({kinds.get(plan.variant or "", plan.variant) for plan in self.plans})

    @property
    def unchecked_kinds(self) -> list[str]:
        """The kinds to which no check applies, because of `under`."""
        plans = [(case, plan) for plan in self.plans if (case := self.cases.get(plan.variant or ""))]
        checked = {case.kind for case, plan in plans if plan.checks}
        return list(dict.fromkeys(case.kind for case, _ in plans if self.under and case.kind not in checked))


@dataclass(frozen=True)
class _Design:
    """The scenario with one value of each variation that lists its values. `overrides` end with the `assignments`."""

    label: str
    assignments: _Assignments
    overrides: tuple[str, ...]
    failures: StandardFailures = field(default_factory=StandardFailures)

    def with_brokers(self, document: Document, brokers: BrokerChoice) -> _Design:
        """Return it with the failures of some brokers. Raises ScenarioError."""
        with naming_values(self.assignments):
            return replace(self, failures=standard_failures(document, self.overrides, brokers))


def choose_failures(
    document: Document,
    variant: str | None,
    overrides: tuple[str, ...],
    backends: Sequence[str],
    variations: Sequence[Variation] = (),
    *,
    find_brokers: Callable[[Plan, Sequence[tuple[str, ...]]], BrokerChoice],
) -> ChosenFailures | None:
    """Return what to run, or None unless the scenario has `failures` and `variant` is missing or is one of its kinds.

    `find_brokers` gets the plan of any case, and the overrides of each design that will run. Raises ScenarioError.
    """
    if variant not in (None, *KINDS):
        return None
    failures = standard_failures(document, overrides, any_broker)
    if not failures.cases:
        return None
    names = list(with_failures(document, overrides, any_broker)["variants"])
    if variant in names:
        return None
    own = names[len(failures.cases) :] if variant is None else []
    left_out: dict[str, str] = {
        str(kind): reason for kind, reason in failures.left_out.items() if variant in (None, kind)
    }
    examples = {case.kind: case.name for case in failures.cases if variant in (None, case.kind)}
    if not examples:
        raise ScenarioError(
            [f"the scenario has no case of {variant}: {left_out.get(variant or '', '`failures` omits it')}"]
        )
    example_plan = make_plan(document, next(iter(examples.values())), overrides)
    designs = _designs(example_plan, variations, document, overrides, kind_count=len(examples))
    if failures.rehearsal is not None and variant in (None, *failures.rehearsal.kinds):
        brokers = find_brokers(example_plan, [design.overrides for design in designs])
        failures = standard_failures(document, overrides, brokers)
        require_free_names(failures.cases, document)
        designs = [design.with_brokers(document, brokers) for design in designs]
    _require_same_cases(failures, designs)
    varies_acks = any(variation.name.rpartition("/")[2] == "acks" for variation in variations)

    def wanted(of: StandardFailures) -> list[FailureCase]:
        return [case for case in (*of.cases, *(of.spare_cases if varies_acks else ())) if case.kind in examples]

    by_name = {case.name: case for case in wanted(failures)}
    plans = make_plans(document, list(by_name), overrides)
    for design in designs:
        further = {case.name: case for case in wanted(design.failures) if case.broker and case.name not in by_name}
        by_name |= further
        for plan in make_plans(document, list(further), design.overrides) if further else ():
            plans.append(replace(plan, overridden_paths=example_plan.overridden_paths))  # varied values are not set
    plans.sort(key=lambda plan: list(examples).index(by_name[plan.variant or ""].kind))
    plans += make_plans(document, own, overrides) if own else []
    if variant is None and failures.is_all:
        checked = {kind for kinds in failures.under.values() for kind in kinds}  # these must run, or be rejected
        lacking = _lacking([kind for kind in examples if kind not in checked], backends)
        plans = [plan for plan in plans if plan.variant in own or by_name[plan.variant or ""].kind not in lacking]
        left_out.update(lacking.items())
    if "kafka" in backends:
        unseen = [plan.variant or "" for plan in plans if plan.variant in by_name and _waits_for_internals(plan)]
        plans = [plan for plan in plans if plan.variant not in unseen]
        left_out.update(dict.fromkeys(unseen, "kafka does not show that moment"))
    existing = {design.assignments: design.failures.brokers for design in designs}
    return ChosenFailures(plans, by_name, left_out, failures.under, existing)


def plans_to_validate(document: Document) -> tuple[list[Plan], list[str]]:
    """Return the plans as written, of one case of each kind of failure, and of the variants. Also return those kinds.

    Raises ScenarioError.
    """
    cases = {case.kind: case.name for case in standard_failures(document, brokers=any_broker).cases}
    names = [None, *cases.values(), *check_schema(document).variants]
    return make_plans(document, list(dict.fromkeys(names))), list(cases)


def _waits_for_internals(plan: Plan) -> bool:
    return any(step.id == FAILURE_STEP and step.when and step.when.needs_insight for step in plan.steps)


def _lacking(kinds: Sequence[str], backends: Sequence[str]) -> dict[str, str]:
    """Return the reason for each kind that one of the backends cannot inject."""
    return {
        kind: f"not available on {backend}"
        for kind in kinds
        for backend in backends
        if kind_of(KINDS[kind].verb).why_lacking(backend, ())
    }


def _designs(
    plan: Plan, variations: Sequence[Variation], document: Document, overrides: tuple[str, ...], *, kind_count: int
) -> list[_Design]:
    """Return each combination of the listed values, or else the scenario as it is. Raises ScenarioError."""
    listed = [variation for variation in variations if not variation.has_range]
    for variation in listed:
        check_values(variation)
    check_size(kind_count * prod(len(variation.values) for variation in listed), 1)
    paths = {variation.name: full_paths(variation.name, plan.document) for variation in listed}
    designs = []
    for pairs in product(*([(each.name, value) for value in each.values] for each in listed)):
        label = " and ".join(f"{name}={value}" for name, value in pairs)
        assignments = tuple(f"{path}={value}" for name, value in pairs for path in paths[name])
        design = _Design(label, assignments, (*overrides, *assignments))
        designs.append(design.with_brokers(document, any_broker))
    return designs


def _require_same_cases(base: StandardFailures, designs: Sequence[_Design]) -> None:
    """The rows of a sweep may differ only in their brokers, so any other further case would not be tried."""
    known, brokers = {case.name for case in (*base.cases, *base.spare_cases)}, {"", *base.brokers}
    for design in designs:
        if further := [
            case.name for case in design.failures.cases if case.name not in known and case.broker in brokers
        ]:
            problem = f"with {design.label}, `failures` has a further case, {further[0]}"
            raise ScenarioError([f"{problem}: try that value with --set, or choose one case with --variant"])
