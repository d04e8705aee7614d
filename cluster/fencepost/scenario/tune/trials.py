"""Simulates one configuration in one situation, and keeps what the search and the answer need."""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass, field
from functools import partial
from math import log
from typing import NamedTuple

from fencepost.analysis.account.link import Account, Config
from fencepost.analysis.outages.amount import Amount
from fencepost.analysis.report import CheckResult, RunResult
from fencepost.analysis.report.account_text import harm_lines
from fencepost.analysis.report.failures import cause_of
from fencepost.analysis.report.figures.definitions import Figure
from fencepost.analysis.report.figures.measurement import figures_of
from fencepost.analysis.report.result import Margin
from fencepost.analysis.verdicts import FAIL, INCONCLUSIVE
from fencepost.scenario.errors import ScenarioError
from fencepost.scenario.language.document import Document
from fencepost.scenario.language.planning.plan import Plan
from fencepost.scenario.language.planning.planner import make_plan
from fencepost.scenario.run.backends.trial import Crash, run_trial
from fencepost.scenario.run.phases import runner
from fencepost.scenario.tune.settings import Assignments
from fencepost.scenario.why.roles import Firing, TargetRole, firings_of, target_roles_of
from fencepost.scenario.why.screening import lower_load
from fencepost.scenario.why.setting_table import added_conflicts, conflicts
from fencepost.scenario.why.suspects import Suspects

REJECTED = "(rejected)"
"""The check that a configuration fails if the scenario, its brokers or its clients do not accept it."""
CRASHED = "(crashed)"
"""The check that a run fails if the simulation ends with an error."""
UNUSABLE = (REJECTED, CRASHED)

_AIM = 0.75
"""The share of its limit at which a first guess aims a wait. Other seeds wait longer."""

_ENDLESS_PENALTY = 20
"""Higher than that of any wait that ends, so that it is progress if a producer no longer gives up."""

_SMALLEST = {"s": 0.001, "": 1}
"""By unit, what is added to a figure and to its limit, because either may be zero."""

_COMPARED_KINDS = ("lost", "skipped", "failed", "unknown", "wait", "duplicates", "repeated", "rebalances")
"""The figures that an answer reports if it made them worse."""
_MISSING_KINDS = ("lost", "skipped", "failed", "unknown")
"""The figures of records that may never arrive."""


class Case(NamedTuple):
    """A variant on one seed."""

    variant: str | None
    seed: int
    is_screened: bool = False
    """Whether it has a lower load."""
    keeps_step_times: bool = False
    """Whether its steps fire as in a plain run, although the search would move them on this seed."""


class RunSpec(NamedTuple):
    """A configuration in one case."""

    assignments: Assignments
    case: Case


class Checked(NamedTuple):
    """The result of one check. `harms` are the kinds of the figures that it limits."""

    id: str
    passes: bool
    margin: Margin | None = None
    is_unknown: bool = False
    detail: str = ""
    harms: tuple[str, ...] = ()

    @property
    def waited_too_long(self) -> bool:
        """Whether it fails on the length of a wait. An endless one may need a longer timeout, and not a shorter one."""
        margin = self.margin
        return not self.passes and margin is not None and margin.unit == "s" and not margin.is_endless

    @property
    def penalty(self) -> float:
        """0 if it passes. Otherwise 1, plus the logarithm of the factor by which its figure misses the limit."""
        if self.passes:
            return 0
        if self.margin is None or self.margin.excess < 0:
            return 1
        if self.margin.is_endless:
            return _ENDLESS_PENALTY
        figure, limit = (
            abs(number) + _SMALLEST[self.margin.unit] for number in (self.margin.figure, self.margin.limit)
        )
        return 1 + abs(log(figure / limit))


@dataclass(frozen=True, slots=True)
class TuneTrial:
    """A finished run. Only one that did not pass has the fields that come from accounts."""

    run: RunSpec
    checks: tuple[Checked, ...]
    main_configs: tuple[Config, ...] = ()
    """The settings that decided an event, or much of a wait."""
    configs: tuple[Config, ...] = ()
    """All settings that its accounts name."""
    links: frozenset[str] = frozenset()
    account: tuple[str, ...] = ()
    """The lines of the account of its worst harm."""
    cause: str = ""
    target_roles: tuple[TargetRole, ...] = ()
    """The roles that its faults hit to do their harm."""
    firings: tuple[Firing, ...] = ()
    needed_shares: tuple[tuple[Config, float], ...] = ()
    """For each timer that could by itself bring a wait within its limit, the share of its value that may remain."""
    figures: Mapping[Figure, Amount] = field(default_factory=dict)
    """The known figures of its topics, groups and applications that a setting can make worse."""

    @property
    def limit_share(self) -> float:
        """How near its figures come to their limits: 0 if none is near, and 1 at a limit."""
        return max((_limit_share(check.margin) for check in self.checks if check.margin), default=0)

    @property
    def is_far_from_limits(self) -> bool:
        """Whether it has limits on waits, and every figure is a factor of two away from its limit."""
        return bool(_wait_margins(self.checks)) and 2 * self.limit_share < 1

    @property
    def failures(self) -> list[Checked]:
        """The checks that did not end as expected."""
        return [check for check in self.checks if not check.passes]

    @property
    def has_endless_wait(self) -> bool:
        """Whether a check fails on a wait that is never going to end."""
        return any(check.margin and check.margin.is_endless for check in self.failures)

    @property
    def harms(self) -> set[str]:
        """The kinds of the figures that make it fail. A wait may be endless because its record went missing."""
        limited = {harm for check in self.failures for harm in check.harms}
        if not self.has_endless_wait:
            return limited
        occurred = {figure.kind for figure, amount in self.figures.items() if amount.value}
        return limited | {"wait"} | occurred.intersection(_MISSING_KINDS)


def simulate(document: Document, overrides: Assignments, run: RunSpec) -> TuneTrial:
    """Run a configuration, which applies after the user's `overrides`. Raises if the scenario itself cannot run."""
    try:
        plan = _plan_of(document, overrides, run)
    except ScenarioError as error:
        outcome: TuneTrial | Crash = Crash(error)
    else:
        outcome = run_trial(plan, run.case.seed, partial(_trial_of, run, plan), narrated=(FAIL.run, INCONCLUSIVE.run))
    if not isinstance(outcome, Crash):
        return outcome
    if not outcome.is_rejection:
        return TuneTrial(run, (Checked(CRASHED, passes=False, is_unknown=True, detail=outcome.text),))
    if not run.assignments:
        raise outcome.error
    return TuneTrial(run, (Checked(REJECTED, passes=False, detail=outcome.text),))


def _plan_of(document: Document, overrides: Assignments, run: RunSpec) -> Plan:
    """Raises ScenarioError, also for settings that are legal only one at a time."""
    plan = make_plan(document, run.case.variant, (*overrides, *run.assignments))
    is_standard = plan.variant is not None and plan.scenario.variants[plan.variant].failure is not None
    own_variant = None if is_standard else plan.variant  # without the settings, there may be no such failure
    if conflicts(plan) and (added := added_conflicts(make_plan(document, own_variant, overrides), plan)):
        raise ScenarioError(added)
    return _at_lower_load(plan) if run.case.is_screened else plan


def _at_lower_load(plan: Plan) -> Plan:
    if (screening := lower_load(plan)) is None:
        return plan
    document = screening.applied_to(plan.document)
    if plan.variant is None:
        return make_plan(document)
    already_patched = {**document["variants"][plan.variant], "patch": {}}
    return make_plan({**document, "variants": {**document["variants"], plan.variant: already_patched}}, plan.variant)


def _trial_of(run: RunSpec, plan: Plan, finished: runner.Run) -> TuneTrial:
    result, firings = finished.result, firings_of(plan, finished.trace)
    checks, figures = tuple(map(_checked, result.checks)), _compared_figures(result)
    if not result.accounts:
        return TuneTrial(run, checks, firings=firings, figures=figures)
    suspects, first = Suspects.of(plan, result.accounts), result.accounts[0]
    configs = tuple(dict.fromkeys(config for account in result.accounts for config in account.configs))
    account, cause = tuple(harm_lines(result.accounts)), cause_of(first) if first.harm else ""
    target_roles = target_roles_of(result.accounts, firings)
    exceeded = _wait_margins(check for check in checks if check.waited_too_long)
    shares = tuple(share for each in result.accounts for share in _needed_shares(each, exceeded))
    return TuneTrial(
        run, checks, suspects.configs, configs, suspects.links, account, cause, target_roles, firings, shares, figures
    )


def _compared_figures(result: RunResult) -> dict[Figure, Amount]:
    figures = figures_of(result).for_table()
    known = (figure for figure, value in figures.values.items() if value is not None)
    return {figure: figures.measured(figure) for figure in known if figure.subject and figure.kind in _COMPARED_KINDS}


def _wait_margins(checks: Iterable[Checked]) -> list[Margin]:
    margins = (check.margin for check in checks if check.margin)
    return [margin for margin in margins if margin.unit == "s" and margin.bound == "upper"]


def _limit_share(margin: Margin) -> float:
    """A check that demands one value, such as no loss, has no distance from its limit."""
    lesser, greater = (margin.limit, margin.figure) if margin.bound == "lower" else (margin.figure, margin.limit)
    if margin.bound == "exact" or lesser <= 0:
        return 0
    return lesser / greater if greater > 0 else 1


def _needed_shares(account: Account, exceeded: Sequence[Margin]) -> Iterator[tuple[Config, float]]:
    """An account does not name its check, so that is the one whose figure is nearest to its wait."""
    if not (exceeded and (wait_s := account.wait_s)):
        return
    limit_s = min(exceeded, key=lambda margin: abs(margin.figure - wait_s)).limit
    excess_s = wait_s - _AIM * limit_s
    for config in account.configs:
        waited_s = sum(part.wait_s or 0 for part in account.parts if config in part.configs)
        if config.name.endswith(".ms") and wait_s > limit_s and waited_s > excess_s:
            yield config, 1 - excess_s / waited_s


def _checked(check: CheckResult) -> Checked:
    harms = tuple(dict.fromkeys(figure.kind for figure in check.figures))
    return Checked(check.id, check.is_as_expected, check.margin, check.outcome == "unknown", check.detail, harms)
