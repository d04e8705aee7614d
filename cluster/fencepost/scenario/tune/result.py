"""The answer of `fencepost tune` as data."""

from __future__ import annotations

import shlex
from collections.abc import Collection, Iterable, Iterator, Sequence
from dataclasses import asdict, dataclass
from decimal import Decimal
from math import inf
from operator import attrgetter
from typing import Any, Literal

from fencepost.analysis.report.result import Margin
from fencepost.analysis.verdicts import FAIL, INCONCLUSIVE, PASS, VerdictWords
from fencepost.scenario.language.client_files.advice import FileEdit, edits_for
from fencepost.scenario.language.planning.broker_session import (
    SHORT_SESSION_RISK,
    shortens_broker_session,
)
from fencepost.scenario.language.planning.step_jitter import Anchor, anchor_of, movable_steps
from fencepost.scenario.language.programs.secret_values import saved_override
from fencepost.scenario.tune.capacity import Shortage, checks_needing_instances, shortage_of
from fencepost.scenario.tune.cases import plain_cases
from fencepost.scenario.tune.confirmation import BRIEF_SEEDS
from fencepost.scenario.tune.finding import Conflict, DroppedCandidate, Finding, RiskyFix, Side
from fencepost.scenario.tune.probing import CheckName, Probe, Trials, penalties_of
from fencepost.scenario.tune.problem import Problem
from fencepost.scenario.tune.settings import (
    Choice,
    Configuration,
    Number,
    Setting,
    assignments_of,
    changed,
    companions_in,
    key_of,
)
from fencepost.scenario.tune.side_effects import SideEffect, side_effects
from fencepost.scenario.tune.trials import CRASHED, Case, RunSpec, TuneTrial
from fencepost.scenario.tune.windows import WINDOW_SEEDS
from fencepost.scenario.why.guarantees import weakened
from fencepost.scenario.why.setting_table import trade_off_of_value

Need = Literal["at most", "at least", "exactly"]


@dataclass(frozen=True, slots=True)
class TunedSetting:
    """`low` to `high` is its window, given the other settings. It is empty for a setting without an order."""

    name: str
    was: str
    value: str
    low: str = ""
    high: str = ""
    too_low_breaks: tuple[str, ...] = ()
    too_high_breaks: tuple[str, ...] = ()
    """The checks that fail just beyond an edge. If there are none, no value beyond it was tried."""
    trade_off: str = ""
    """A known cost of the change that no variant showed."""


@dataclass(frozen=True, slots=True)
class Measured:
    """A check's worst result among the runs of one configuration."""

    passes: bool
    is_unknown: bool
    margin: Margin | None
    detail: str
    seed: int
    is_in_plain_run: bool
    """Whether `fencepost run` has the run with this result by default."""

    @property
    def severity(self) -> tuple[bool, bool, float]:
        """The key by which a worse result is greater. As in a study, a failure is worse than an unknown result."""
        has_failed = not (self.passes or self.is_unknown)
        return has_failed, not self.passes, self.margin.excess if self.margin else -inf


@dataclass(frozen=True, slots=True)
class TunedCheck:
    """A check of one variant, as the scenario is and with the answer's settings."""

    variant: str | None
    id: str
    before: Measured | None
    after: Measured | None


@dataclass(frozen=True, slots=True)
class ConflictSide:
    """A check with the `value` that it `needs`, and the `other` check's result there."""

    variant: str | None
    id: str
    needs: Need
    value: str
    other: Measured | None


@dataclass(frozen=True, slots=True)
class TunedConflict:
    """Two checks that need different values of one setting."""

    setting: str
    sides: tuple[ConflictSide, ConflictSide]


@dataclass(frozen=True, slots=True)
class Companions:
    """A `setting` with a value that the answer shows, and the other changes that this value `needs`."""

    setting: str
    needs: tuple[str, ...]


@dataclass(frozen=True, slots=True)
class DroppedChecks:
    """The scenario's checks that a variant lacks."""

    variant: str | None
    ids: tuple[str, ...]


@dataclass(frozen=True, slots=True)
class RiskyAlternative:
    """`settings` that shorten the broker session, and the `checks` that then held in the runs that had failed."""

    settings: tuple[str, ...]
    checks: tuple[str, ...]
    risk: str = SHORT_SESSION_RISK


@dataclass(frozen=True, slots=True, kw_only=True)
class TuneResult:
    """Only a `confirmed` answer is a recommendation. In any other, `settings` are the best that were found."""

    answer: Literal["unconfirmed", "confirmed", "conflict", "unmoved"]
    settings: tuple[str, ...]
    """Each as `--set` takes it. A confirmed answer without any means that everything already holds."""
    changes: tuple[TunedSetting, ...]
    edits: tuple[FileEdit, ...]
    """What to write in the clients' own files for a confirmed answer."""
    companions: tuple[Companions, ...]
    checks: tuple[TunedCheck, ...]
    side_effects: tuple[SideEffect, ...]
    """What a confirmed answer made worse."""
    stated_checks: int
    """The number of checks in the scenario and its own variants."""
    partial_baseline_seed: int | None
    """The seed on which every variant ran without changes, if the search ended before it had all of a plain run."""
    conflict: TunedConflict | None
    unmoved: tuple[TunedCheck, ...]
    account: tuple[str, ...]
    """The lines of the account of the run in which the first unmoved check fails."""
    unmoved_seed: int | None
    """The seed of that run."""
    cause: str
    shortage: Shortage | None
    """What a reader lacks in that run, if it can never catch up."""
    needing_instances: tuple[str, ...]
    """The checks that did not hold without the answer's instances, whatever else was tried."""
    tried: tuple[str, ...]
    """The names of all settings that were tried."""
    dropped_candidates: tuple[DroppedCandidate, ...]
    dropped_checks: tuple[DroppedChecks, ...]
    crashes: tuple[str, ...]
    """The errors of the runs that did not finish. Such a run counts as a failure of its settings."""
    weakened: tuple[str, ...]
    """What can happen because of the settings that the user varied."""
    session_risk: str
    """What can happen, if the settings or a side of the conflict shorten the broker session."""
    risky_alternative: RiskyAlternative | None
    """What would help, if no safe configuration was found."""
    cures_stated_failure: bool
    """Whether the scenario expects a violation, so that a run with the settings needs `what-if=true` to pass."""
    variants: int
    """Without the standard failures."""
    failures: tuple[str, ...]
    """The kinds of standard failure."""
    under: dict[str, tuple[str, ...]]
    """The kinds of each check that applies only to some."""
    seeds: int
    brief_failures: tuple[str, ...]
    """The kinds that were confirmed on only `brief_seeds`, because their waits stay below half of their limits."""
    brief_seeds: int
    anchors: tuple[Anchor, ...]
    """What kept the seeds from moving the faults of some variant. `timer-phases` also fixes the timers' phases."""
    plain_seeds: int
    """The edges of a window pass every variant on this many seeds, at the full load."""
    window_seeds: int
    """On this many, they pass the variant that limits them."""
    lacks_windows: bool
    """Whether a confirmed search ended while it measured the windows."""
    is_screened: bool
    """Whether the search used a lower load. The figures of an answer that is not confirmed are then from it."""
    runs: int
    command: str
    """It runs all variants with the settings. It is empty for a scenario without a file."""

    @property
    def verdict(self) -> VerdictWords:
        """A check that no run could decide is no failure."""
        if self.answer == "confirmed":
            return PASS
        is_undecided = self.answer == "unmoved" and all(
            check.after and check.after.is_unknown for check in self.unmoved
        )
        return INCONCLUSIVE if is_undecided or self.answer == "unconfirmed" else FAIL

    def to_json(self) -> dict[str, Any]:
        """Return the object that `--json` prints."""
        effects = [asdict(effect) | {"figure": effect.figure.name} for effect in self.side_effects]
        return {"verdict": self.verdict.run, **asdict(self), "side_effects": effects}


def result_of(problem: Problem, finding: Finding, trials: Trials, file: str = "") -> TuneResult:
    """Return the answer so far."""
    configuration, settings = finding.configuration, assignments_of(finding.configuration)
    checks, unmoved = _checks(problem, configuration, trials), _unmoved_trial(finding, trials)
    has_plain_baseline = all(RunSpec((), case) in trials for case in plain_cases(problem, {}))
    pairs = zip(problem.plans_with(()), problem.plans_with(settings), strict=True)
    tried = {assignment.partition("=")[0] for run in trials for assignment in run.assignments}
    changes_number = any(isinstance(setting, Number) for setting in configuration)
    is_confirmed = finding.kind == "confirmed"
    changes = tuple(_change(setting, finding, trials) for setting in configuration)
    adds_instances = is_confirmed and any(map(_adds_instances, changes))
    return TuneResult(
        answer=finding.kind,
        settings=settings,
        changes=changes,
        edits=edits_for(problem.plans[0], settings) if is_confirmed else (),
        companions=tuple(dict.fromkeys(_companions(finding))),
        checks=tuple(checks.values()),
        side_effects=_side_effects(problem, configuration, trials) if is_confirmed and has_plain_baseline else (),
        stated_checks=len({check.id for plan in problem.plans for check in plan.scenario.expect}),
        partial_baseline_seed=None if has_plain_baseline else problem.seeds[0],
        conflict=finding.conflict and _conflict(finding.conflict, configuration, trials),
        unmoved=tuple(checks[name] for name in finding.unmoved),
        account=unmoved.account if unmoved else (),
        unmoved_seed=unmoved.run.case.seed if unmoved else None,
        cause=unmoved.cause if unmoved else "",
        shortage=shortage_of(unmoved) if unmoved else None,
        needing_instances=tuple(checks_needing_instances(trials)) if adds_instances else (),
        tried=tuple(sorted(tried)),
        dropped_candidates=tuple(finding.dropped),
        dropped_checks=tuple(_dropped_checks(problem)),
        crashes=tuple(
            sorted({check.detail for trial in trials.values() for check in trial.checks if check.id == CRASHED})
        ),
        weakened=tuple(dict.fromkeys(each.consequence for old, new in pairs for each in weakened(old, new))),
        session_risk=SHORT_SESSION_RISK if _shortens_broker_session(problem, finding) else "",
        risky_alternative=finding.risky_fix and _risky_alternative(finding.risky_fix),
        cures_stated_failure=problem.cures_stated_failure,
        variants=len(problem.variants) - len(problem.failure_kinds) - 1,
        failures=tuple(dict.fromkeys(problem.failure_kinds.values())),
        under={check: tuple(kinds) for check, kinds in problem.under.items()},
        brief_failures=tuple(sorted(finding.brief_kinds)) if len(problem.seeds) > BRIEF_SEEDS else (),
        brief_seeds=BRIEF_SEEDS,
        seeds=len(problem.seeds),
        anchors=tuple(dict.fromkeys(_anchors(problem))),
        plain_seeds=problem.plain_seed_count,
        window_seeds=min(WINDOW_SEEDS, len(problem.seeds)),
        lacks_windows=is_confirmed and changes_number and not finding.windows,
        is_screened=any(case.is_screened for case in finding.cases),
        runs=len(trials),
        command=file and _command(problem, file, settings),
    )


def _unmoved_trial(finding: Finding, trials: Trials) -> TuneTrial | None:
    """Return the first trial of the best configuration in which the first unmoved check fails."""
    if not finding.unmoved:
        return None
    of_best = _trials_with(finding.configuration, trials)
    return next((trial for trial in of_best if finding.unmoved[0] in penalties_of([trial])), None)


def _side_effects(problem: Problem, configuration: Configuration, trials: Trials) -> tuple[SideEffect, ...]:
    """Besides the plain runs, the run without a failure counts, because a failure can hide an everyday cost."""
    as_written: Configuration = {}
    without_failure = [Case(None, problem.seeds[0])] if problem.failure_kinds else []
    before, after = (
        Probe(trials).trials(each, [*plain_cases(problem, each), *without_failure])
        for each in (as_written, configuration)
    )
    kinds = {**problem.failure_kinds, **problem.added_failures(assignments_of(configuration))}
    return tuple(side_effects(before, after, kinds))


def _checks(problem: Problem, configuration: Configuration, trials: Trials) -> dict[CheckName, TunedCheck]:
    """Return the scenario's checks in each variant that has them, and the built-in ones that fail."""
    before, after = _trials_with({}, trials), _trials_with(configuration, trials)
    planned = [CheckName(plan.variant, check.id) for plan in problem.plans for check in plan.checks]
    stated = {name.id for name in planned}
    ran = (CheckName(trial.run.case.variant, check.id) for trial in after for check in trial.checks)
    of_added_failures = [name for name in ran if name.variant not in problem.variants and name.id in stated]
    plain = set(plain_cases(problem, {}))

    def check(name: CheckName) -> TunedCheck:
        now = _measured(name, after, plain)
        return TunedCheck(*name, _baseline(name, before, plain) if configuration else now, now)

    return {name: check(name) for name in (*planned, *of_added_failures, *penalties_of([*before, *after]))}


def _baseline(name: CheckName, trials: Sequence[TuneTrial], plain: Collection[Case]) -> Measured | None:
    """Return the result that a plain run shows, unless the check fails only in other runs."""
    shown = _measured(name, (trial for trial in trials if trial.run.case in plain), plain)
    worst = _measured(name, trials, plain)
    if shown is None or worst is None:
        return worst
    return worst if shown.passes and not worst.passes else shown


def _adds_instances(change: TunedSetting) -> bool:
    return key_of(change.name) == "instances" and int(change.value) > int(change.was or 1)


def _dropped_checks(problem: Problem) -> Iterator[DroppedChecks]:
    stated = [check.id for check in problem.plans[0].checks]
    for plan in (plan for plan in problem.plans if plan.variant not in problem.failure_kinds):
        kept = {check.id for check in plan.checks}
        if dropped := tuple(name for name in stated if name not in kept):
            yield DroppedChecks(plan.variant, dropped)


def _shortens_broker_session(problem: Problem, finding: Finding) -> bool:
    shown = [finding.configuration]
    if (conflict := finding.conflict) is not None:
        shown.append(changed(finding.configuration, conflict.setting, conflict.wanted.value))
    written = problem.plans_with(())
    return any(any(map(shortens_broker_session, written, problem.plans_with(assignments_of(each)))) for each in shown)


def _risky_alternative(fix: RiskyFix) -> RiskyAlternative:
    return RiskyAlternative(assignments_of(fix.configuration), tuple(dict.fromkeys(check.id for check in fix.checks)))


def _anchors(problem: Problem) -> Iterator[Anchor]:
    for plan in problem.plans:
        has_fixed_steps = bool(movable_steps(plan)) and not plan.scenario.step_jitter
        if (anchor := anchor_of(plan)) and (has_fixed_steps or anchor == "timer-phases"):
            yield anchor


def _trials_with(configuration: Configuration, trials: Trials) -> list[TuneTrial]:
    """Return a configuration's trials by seed. Those at a lower load count only in a variant that has no others."""
    assignments = assignments_of(configuration)
    own = [trial for run, trial in trials.items() if run.assignments == assignments]
    at_full_load = {trial.run.case.variant for trial in own if not trial.run.case.is_screened}
    kept = (trial for trial in own if not (trial.run.case.is_screened and trial.run.case.variant in at_full_load))
    return sorted(kept, key=lambda trial: (trial.run.case.seed, trial.run.case.variant or ""))


def _measured(name: CheckName, trials: Iterable[TuneTrial], plain: Collection[Case] = ()) -> Measured | None:
    """Return a check's worst result in some trials. `plain` are the cases of a plain run."""
    own = (trial for trial in trials if trial.run.case.variant == name.variant)
    checks = [(check, trial.run.case) for trial in own for check in trial.checks if check.id == name.id]
    results = (
        Measured(check.passes, check.is_unknown, check.margin, check.detail, case.seed, case in plain)
        for check, case in checks
    )
    return max(results, key=attrgetter("severity"), default=None)


def _change(setting: Setting, finding: Finding, trials: Trials) -> TunedSetting:
    value = finding.configuration[setting]
    if isinstance(setting, Choice):
        return TunedSetting(_name(setting), setting.own, _text(setting, value), trade_off=_cost_of(setting, value))
    cost = "" if setting.own is None else trade_off_of_value(setting.key, float(setting.own), float(value))
    was = "" if setting.own is None else _text(setting, setting.own)
    if (window := finding.windows.get(setting)) is None:
        return TunedSetting(_name(setting), was, _text(setting, value), trade_off=cost)
    too_low, too_high = (
        () if beyond is None else _broken_checks(changed(finding.configuration, setting, beyond), trials)
        for beyond in (window.below, window.above)
    )
    is_cost_shown = too_low if setting.own is not None and value < setting.own else too_high
    value_text, low, high = (_text(setting, number) for number in (value, window.low, window.high))
    return TunedSetting(_name(setting), was, value_text, low, high, too_low, too_high, "" if is_cost_shown else cost)


def _broken_checks(configuration: Configuration, trials: Trials) -> tuple[str, ...]:
    """Return the checks that a configuration violated, or if there are none, those that it left undecided."""
    assignments = assignments_of(configuration)
    failures = [check for run, trial in trials.items() if run.assignments == assignments for check in trial.failures]
    decided = [check for check in failures if not check.is_unknown]
    return tuple(sorted({check.id for check in decided or failures}))


def _companions(finding: Finding) -> Iterator[Companions]:
    """Yield those of each recommended value, of each window's edges, and of the values of a conflict."""
    shown: list[tuple[Setting, Decimal]] = list(finding.configuration.items())
    shown += [(setting, edge) for setting, window in finding.windows.items() for edge in (window.low, window.high)]
    if (conflict := finding.conflict) is not None:
        shown += [(conflict.setting, value) for _, value in (conflict.wanted, conflict.broken) if value is not None]
    for setting, value in shown:
        if needs := companions_in({**finding.configuration, setting: value}, setting):
            yield Companions(f"{_name(setting)}={_text(setting, value)}", needs)


def _cost_of(choice: Choice, value: Decimal) -> str:
    text = _text(choice, value)
    if choice.trade_off or not (choice.own.isdecimal() and text.isdecimal()):
        return choice.trade_off
    return trade_off_of_value(_name(choice).rpartition("/")[2], int(choice.own), int(text))


def _name(setting: Setting) -> str:
    """Return its name, without the owners if it has several."""
    if isinstance(setting, Number):
        return setting.names[0] if len(setting.names) == 1 else setting.key
    name = setting.options[0][0].partition("=")[0]
    return name if len(setting.options[0]) == 1 else name.rpartition("/")[2]


def _text(setting: Setting, value: Decimal) -> str:
    return next(setting.assignments(value)).partition("=")[2]


def _conflict(conflict: Conflict, others: Configuration, trials: Trials) -> TunedConflict:
    setting = conflict.setting

    def side(own: Side, other: Side) -> ConflictSide:
        needs: Need = "exactly"
        if isinstance(setting, Number) and own.value is not None and other.value is not None:
            needs = "at most" if own.value < other.value else "at least"
        text = str(setting.own or "its default") if own.value is None else _text(setting, own.value)
        there = _trials_with(changed(others, setting, own.value), trials)
        return ConflictSide(*own.check, needs, text, _measured(other.check, there))

    return TunedConflict(
        _name(setting), (side(conflict.wanted, conflict.broken), side(conflict.broken, conflict.wanted))
    )


def _command(problem: Problem, file: str, settings: Sequence[str]) -> str:
    def words() -> Iterator[str]:
        yield from ("fencepost", "run", file, "--all-variants", "--seeds", str(len(problem.seeds)))
        if problem.seeds[0] != problem.plans[0].scenario.seed:
            yield from ("--seed", str(problem.seeds[0]))
        for assignment in (*problem.overrides, *settings):
            yield from ("--set", saved_override(assignment))

    return shlex.join(words())
