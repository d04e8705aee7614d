"""Chooses the variants that a study runs for a scenario with `failures`."""

from __future__ import annotations

from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass

from fencepost.base.fault_catalogue import kind_of
from fencepost.scenario.errors import ScenarioError
from fencepost.scenario.language.document import Document
from fencepost.scenario.language.keys.failures import FAILURE_STEP, KINDS
from fencepost.scenario.language.keys.scenario import check_schema
from fencepost.scenario.language.planning.broker_targets import BrokerChoice, any_broker
from fencepost.scenario.language.planning.failure_documents import sets_failures
from fencepost.scenario.language.planning.plan import Plan
from fencepost.scenario.language.planning.planner import make_plan, make_plans, standard_failures, with_failures
from fencepost.scenario.language.planning.standard_failures import FailureCase, StandardFailures
from fencepost.scenario.language.setting_names import full_paths
from fencepost.scenario.study.variations import Variation


@dataclass(frozen=True)
class ChosenFailures:
    """The plan of each case, and then of the scenario's own variants. `left_out` has the reason for each other kind."""

    plans: Sequence[Plan]
    cases: Mapping[str, FailureCase]
    left_out: Mapping[str, str]
    under: Mapping[str, Sequence[str]]
    """The kinds of each check that applies only to some."""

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
    example = next((case for case in failures.cases if case.kind == variant), failures.cases[0])
    example_plan = make_plan(document, example.name, overrides)
    varied = _varied_overrides(example_plan, overrides, variations)
    brokers: BrokerChoice = any_broker
    if failures.rehearsal is not None and variant in (None, *failures.rehearsal.kinds):
        brokers = find_brokers(example_plan, [overrides, *varied.values()])
        failures = standard_failures(document, overrides, brokers)
    varies_acks = any(variation.name.rpartition("/")[2] == "acks" for variation in variations)
    cases = [*failures.cases, *(failures.spare_cases if varies_acks else ())]
    left_out: dict[str, str] = {
        str(kind): reason for kind, reason in failures.left_out.items() if variant in (None, kind)
    }
    cases = [case for case in cases if variant in (None, case.kind)]
    if not cases:
        raise ScenarioError(
            [f"the scenario has no case of {variant}: {left_out.get(variant or '', '`failures` omits it')}"]
        )
    plans = make_plans(document, [*(case.name for case in cases), *own], overrides)
    by_name = {case.name: case for case in cases}
    _require_same_cases(document, failures, varied, brokers)
    if variant is None and failures.is_all:
        checked = {kind for kinds in failures.under.values() for kind in kinds}  # these must run, or be rejected
        lacking = _lacking([case.kind for case in cases if case.kind not in checked], backends)
        plans = [plan for plan in plans if plan.variant in own or by_name[plan.variant or ""].kind not in lacking]
        left_out.update(lacking.items())
    if "kafka" in backends:
        unseen = [plan.variant or "" for plan in plans if plan.variant in by_name and _waits_for_internals(plan)]
        plans = [plan for plan in plans if plan.variant not in unseen]
        left_out.update(dict.fromkeys(unseen, "kafka does not show that moment"))
    return ChosenFailures(plans, by_name, left_out, failures.under)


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


def _varied_overrides(
    plan: Plan, overrides: tuple[str, ...], variations: Sequence[Variation]
) -> dict[str, tuple[str, ...]]:
    """Return the overrides for each listed value that may change the design, by its `name=value`."""
    return {
        f"{variation.name}={value}": (
            *overrides,
            *(f"{path}={value}" for path in full_paths(variation.name, plan.document)),
        )
        for variation in variations
        if not (variation.has_range or sets_failures(variation.name))
        for value in variation.values
    }


def _require_same_cases(
    document: Document, base: StandardFailures, varied: Mapping[str, tuple[str, ...]], brokers: BrokerChoice
) -> None:
    """Every row of a sweep has the same variants, so a value that needs a further case would not be tested by it."""
    known = {case.name for case in (*base.cases, *base.spare_cases)}
    for setting, overrides in varied.items():
        cases = standard_failures(document, overrides, brokers).cases
        if further := [case.name for case in cases if case.name not in known]:
            problem = f"with {setting}, `failures` has a further case, {further[0]}"
            raise ScenarioError([f"{problem}: try that value with --set, or choose one case with --variant"])
