"""Chooses the next runs of `fencepost tune` from the trials so far.

The search works on a few *cases*, at first the variants that fail on one seed:

1. Find a configuration with which the cases pass (`repair`). If there is none, name the conflict or the unmoved checks,
   and see whether a risky move would help.
2. Make it as mild as the cases allow (`windows`).
3. Confirm it on all variants and seeds, at the full load. A run that fails becomes a case, and the search starts over
   from the scenario's own settings, because no move has respected that run's checks.
4. For comparison, complete a *plain run* of the scenario as it is: all that `fencepost run` tries by default.
5. Measure each setting's window. Both edges must pass a plain run.
"""

from __future__ import annotations

from collections.abc import Collection, Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass, field, replace
from functools import partial
from math import isclose, log
from operator import attrgetter
from typing import Literal, NamedTuple, Protocol

from fencepost.scenario.study.ranges.search import PROBE_SEEDS, Window
from fencepost.scenario.tune.probing import EARLY_SEEDS, CheckName, MissingTrialsError, Probe, Trials, in_parallel
from fencepost.scenario.tune.repair import Advisor, Repair, Repaired, Trade
from fencepost.scenario.tune.settings import Assignments, Configuration, Number, assignments_of, changed
from fencepost.scenario.tune.trials import Case, RunSpec, TuneTrial
from fencepost.scenario.tune.windows import Conflict, Side, Windows, conflict_of

BRIEF_SEEDS = 3
"""They confirm a kind of standard failure whose waits stay below half of their limits."""

_CANDIDATES_MAX = 12
_SCREENING_TOLERANCE = 0.25
_MINOR_GAIN = log(1.1)
"""The difference in penalty between two figures that are a tenth apart."""


class Problem(Advisor, Protocol):
    """What the search knows of a scenario."""

    seeds: Sequence[int]
    plain_seeds: Sequence[int]
    """Those that `fencepost run` uses by default."""
    variants: Sequence[str | None]
    failure_kinds: Mapping[str | None, str]
    """The kind of each variant that is a standard failure."""
    redundant_variants: Collection[str | None]
    """Those without faults, and with no check that the standard failures lack. They are confirmed on `BRIEF_SEEDS`."""
    screenable_variants: Collection[str | None]

    def added_failures(self, assignments: Assignments) -> Mapping[str | None, str]:
        """Return the kind of each standard failure that is a variant only with some settings."""


class RiskyFix(NamedTuple):
    """A configuration with a risky move, and the checks that only it makes hold in the search's cases."""

    configuration: Configuration
    checks: Sequence[CheckName]


@dataclass(frozen=True, slots=True)
class Finding:
    """The end of a search, or the best configuration so far."""

    kind: Literal["unconfirmed", "confirmed", "conflict", "unmoved"] = "unconfirmed"
    configuration: Configuration = field(default_factory=dict)
    cases: Sequence[Case] = ()
    windows: Mapping[Number, Window] = field(default_factory=dict)
    conflict: Conflict | None = None
    unmoved: Sequence[CheckName] = ()
    """While the search is unconfirmed, these are the checks that no single setting moves."""
    brief_kinds: Collection[str] = ()
    """The kinds of failure that were confirmed on `BRIEF_SEEDS`."""
    risky_fix: RiskyFix | None = None


class Step(NamedTuple):
    """The runs that come next. The search is over if there are none."""

    runs: Sequence[RunSpec]
    stage: str
    finding: Finding


def next_step(problem: Problem, trials: Trials) -> Step:
    """Return the next runs, with what has been found so far."""
    search = _Search(problem, Probe(trials))
    try:
        search.solve()
    except MissingTrialsError as missing:
        return Step(missing.runs, search.stage, search.finding)
    return Step((), "", search.finding)


def plain_cases(problem: Problem, configuration: Configuration) -> list[Case]:
    """Return the cases of a plain run with a configuration. With standard failures, it omits the run without any."""
    variants = [each for each in problem.variants if each is not None or not problem.failure_kinds]
    return _cases_of([*variants, *problem.added_failures(assignments_of(configuration))], problem.plain_seeds)


class _Search:
    def __init__(self, problem: Problem, probe: Probe) -> None:
        self._problem, self._probe = problem, probe
        self._cases: list[Case] = []
        self._candidate: Configuration = {}
        self._added_failures: Mapping[str | None, str] = {}
        self._is_screened: dict[str | None, bool] = {}
        self.stage, self.finding = "running the scenario as it is", Finding()

    def solve(self) -> None:
        problem, probe = self._problem, self._probe
        self._add_failing(_cases_of(problem.variants, problem.seeds[:1]))
        for _ in range(_CANDIDATES_MAX):
            self._report("trying settings", self._candidate)
            repair = Repair(problem, probe, self._cases, self._report_repair)
            repaired = repair.repaired({})
            if probe.failed(repaired.configuration, self._cases):
                failure = self._without_solution(repaired)
                self.finding = replace(failure, risky_fix=self._risky_fix(repaired.configuration))
                return
            self._report("choosing values", repaired.configuration)
            windows = Windows(probe, repair.reasons, problem.seeds, partial(plain_cases, problem))
            self._candidate = windows.mildest(repaired.configuration, self._cases)
            self._added_failures = problem.added_failures(assignments_of(self._candidate))
            self._report("confirming", self._candidate)
            if not any(map(self._add_failing, self._confirmation_batches())):
                self.finding = replace(self.finding, kind="confirmed", brief_kinds=self._brief_kinds())
                self._measure_answer(windows)
                return

    def _measure_answer(self, windows: Windows) -> None:
        self.stage = "comparing with the scenario as it is"
        self._probe.trials({}, plain_cases(self._problem, {}))
        if any(isinstance(setting, Number) for setting in self._candidate):
            self.stage = "measuring the windows"
            self.finding = replace(self.finding, windows=windows.measured(self._candidate, *self._window_cases()))

    @property
    def _variants(self) -> list[str | None]:
        """Those of the scenario as written, and those that the candidate adds."""
        return [*self._problem.variants, *self._added_failures]

    @property
    def _kinds(self) -> Mapping[str | None, str]:
        return {**self._problem.failure_kinds, **self._added_failures}

    def _report(self, stage: str, configuration: Configuration, unmoved: Sequence[CheckName] = ()) -> None:
        self.stage, self.finding = stage, Finding("unconfirmed", configuration, self._cases, unmoved=unmoved)

    def _report_repair(self, repaired: Repaired) -> None:
        """An earlier candidate stays the best so far, until there is another."""
        if repaired.unmoved:
            self._report("trying pairs of settings", repaired.configuration, repaired.unmoved)
        else:
            self._report("trying settings", self._candidate or repaired.configuration)

    def _add_failing(self, cases: Sequence[Case]) -> bool:
        """Add the cases in which the candidate fails worst, at a lower load if it fails there too."""
        failed = self._distinct(self._probe.failed(self._candidate, cases))
        for trial in self._probe.trials(self._candidate, self._cheapest(failed)):
            case = trial.run.case
            if not trial.failures:
                self._is_screened[case.variant] = False
            self._cases.append(case if trial.failures else case._replace(is_screened=False))
        return bool(failed)

    def _distinct(self, failed: Iterable[TuneTrial]) -> list[Case]:
        """Return each variant's first case. One standard failure stands for all with its check and its main cause."""
        first: dict[object, Case] = {}
        for trial in failed:
            case, cause = trial.run.case, tuple(config.name for config in trial.main_configs[:1])
            is_standard = case.variant in self._kinds
            for key in [(check.id, cause) for check in trial.failures] if is_standard else [case.variant]:
                first.setdefault(key, case)
        return list(dict.fromkeys(first.values()))

    def _cheapest(self, cases: Sequence[Case]) -> list[Case]:
        """Screen a variant at a lower load only if its checks have about the same figures there."""
        problem, variants = self._problem, dict.fromkeys(case.variant for case in cases)
        new = [each for each in variants if each in problem.screenable_variants and each not in self._is_screened]
        for screened in self._probe.trials({}, [Case(variant, problem.seeds[0], is_screened=True) for variant in new]):
            (full,) = self._probe.trials({}, [screened.run.case._replace(is_screened=False)])
            self._is_screened[full.run.case.variant] = _is_alike(screened, full)
        return [case._replace(is_screened=self._is_screened.get(case.variant, False)) for case in cases]

    def _confirmation_batches(self) -> Iterator[list[Case]]:
        """Yield the runs that are most likely to fail first, because a failure wastes all runs before it."""
        problem, seeds = self._problem, self._problem.seeds
        searched = {case.variant for case in self._cases}
        tested = [each for each in self._variants if each in searched or each not in problem.redundant_variants]
        likely = [each for each in tested if each in searched or each not in self._kinds]
        yield from (_cases_of(likely, seeds[:count]) for count in (1, BRIEF_SEEDS))
        yield [trial.run.case for trial in self._probe.failed({}, _cases_of(problem.variants, seeds[:1]))]
        yield _cases_of(self._added_failures, seeds[:1])
        trials = self._probe.trials(self._candidate, _cases_of(likely, seeds[:BRIEF_SEEDS]))
        tight = {trial.run.case.variant for trial in trials if not trial.has_short_waits}
        likely = [each for each in likely if each in tight]
        yield _cases_of(likely, seeds[:EARLY_SEEDS])
        yield _cases_of(problem.variants, seeds[:1])
        yield _cases_of(likely, seeds)
        yield _cases_of(self._variants, seeds[:BRIEF_SEEDS])
        brief_kinds = self._brief_kinds()
        near = [each for each in tested if self._kinds.get(each) not in brief_kinds]
        yield from (_cases_of(near, seeds[:count]) for count in (EARLY_SEEDS, None))

    def _brief_kinds(self) -> set[str]:
        """Return the kinds of failure that are far from every limit. One that has failed on a later seed is not."""
        kinds, seeds = self._kinds, self._problem.seeds[:BRIEF_SEEDS]
        trials = self._probe.trials(self._candidate, _cases_of(kinds, seeds))
        near = [trial.run.case for trial in trials if not trial.has_short_waits]
        late = [case for case in self._cases if case.seed not in seeds]
        return set(kinds.values()) - {kinds.get(case.variant) for case in (*near, *late)}

    def _window_cases(self) -> tuple[list[Case], list[Case]]:
        """Return the cases that are close to a limit, as written or now, and those that are not.

        A variant or a kind of failure that the search did not need is represented by its tightest run.
        """
        problem, kinds = self._problem, self._kinds

        def group_of(case: Case) -> str | None:
            return kinds.get(case.variant, case.variant)

        searched = set(map(group_of, self._cases))
        tested = [each for each in self._variants if each not in problem.redundant_variants]
        trials = self._probe.trials(self._candidate, _cases_of(tested, problem.seeds[:BRIEF_SEEDS]))
        tightest = {group_of(each.run.case): each.run.case for each in sorted(trials, key=attrgetter("wait_share"))}
        others = self._cheapest([case for group, case in tightest.items() if group not in searched])
        failed = self._probe.failed({}, _cases_of(problem.failure_kinds, problem.seeds[:1]))
        far = self._brief_kinds() - {group_of(trial.run.case) for trial in failed}
        distant = [case for case in others if kinds.get(case.variant) in far]
        return [*self._cases, *(case for case in others if case not in distant)], distant

    def _without_solution(self, repaired: Repaired) -> Finding:
        configuration = repaired.configuration
        failing = self._probe.penalties(configuration, self._cases)
        for trade in () if repaired.unmoved else repaired.trades:
            after = self._probe.penalties(trade.configuration, self._cases)
            wanted = next((name for name in failing if name not in after), None)
            broken = next((name for name in after if name not in failing), None)
            if wanted and broken:
                self._report("measuring the conflict", configuration)
                before = configuration.get(trade.move.setting)
                return self._conflict(trade, Side(wanted, trade.move.value), Side(broken, before))
        best = self._without_minor_changes(configuration)
        return Finding("unmoved", best, self._cases, unmoved=repaired.unmoved or list(failing))

    def _without_minor_changes(self, configuration: Configuration) -> Configuration:
        """Drop each change that makes no check hold and gains little. It may be extreme, and readers may copy it."""
        best = self._probe.penalties(configuration, self._cases)
        for setting in list(configuration):
            without = changed(configuration, setting, None)
            penalties = self._probe.penalties(without, self._cases)
            fails_same_checks = penalties.keys() == best.keys()
            if fails_same_checks and all(penalties[name] - best[name] < _MINOR_GAIN for name in best):
                configuration = without
        return configuration

    def _risky_fix(self, best: Configuration) -> RiskyFix | None:
        """Return what the moves that are never recommended would add to the best configuration."""
        problem, probe, cases = self._problem, self._probe, self._cases
        risky = {move.setting for trial in probe.failed(best, cases) for move in problem.moves(trial) if move.is_risky}
        if not risky:
            return None
        self._report("trying a shorter broker session", best)
        improved = Repair(problem, probe, cases, lambda _: None, takes_risks=True).improved(best)
        for setting in [each for each in improved if each not in risky]:  # an earlier move may no longer be needed
            without = changed(improved, setting, None)
            if probe.penalties(without, cases).keys() <= probe.penalties(improved, cases).keys():
                improved = without
        without_risk = {setting: value for setting, value in improved.items() if setting not in risky}
        failing, failing_without_risk = in_parallel(lambda each: probe.penalties(each, cases), (improved, without_risk))
        fixed = [name for name in probe.penalties(best, cases) if name in failing_without_risk and name not in failing]
        return RiskyFix(improved, fixed) if fixed else None

    def _conflict(self, trade: Trade, wanted: Side, broken: Side) -> Finding:
        """The answer states each check's figure at both values, so this also runs those."""
        probe, seeds = self._probe, self._problem.seeds
        conflict = conflict_of(probe, trade, (wanted, broken), self._cases, seeds)
        further = self._cheapest(_cases_of((wanted.check.variant, broken.check.variant), seeds[:PROBE_SEEDS]))
        best, other = (
            changed(trade.configuration, conflict.setting, side.value) for side in (conflict.broken, conflict.wanted)
        )
        in_parallel(lambda each: probe.trials(each, [*self._cases, *further]), (best, other))
        return Finding("conflict", best, self._cases, conflict=conflict)


def _cases_of(variants: Collection[str | None], seeds: Sequence[int]) -> list[Case]:
    return [Case(variant, seed) for seed in seeds for variant in variants]


def _is_alike(screened: TuneTrial, full: TuneTrial) -> bool:
    def outcomes(trial: TuneTrial) -> list[tuple[str, bool, bool]]:
        return [(check.id, check.passes, bool(check.margin and check.margin.is_endless)) for check in trial.checks]

    if outcomes(screened) != outcomes(full):
        return False
    return all(
        isclose(one.margin.figure, other.margin.figure, abs_tol=_SCREENING_TOLERANCE * abs(other.margin.limit))
        or isclose(one.margin.figure, other.margin.figure, rel_tol=_SCREENING_TOLERANCE)
        for one, other in zip(screened.checks, full.checks, strict=True)
        if one.margin and other.margin
    )
