"""Chooses the next runs of `fencepost tune` from the trials so far.

The search is the list `STAGES`. Each stage may assume one `Fact` about the search's state, and establishes another,
which selects the next stage. The only loop leads from a candidate that fails its confirmation back to the repair.
"""

from __future__ import annotations

from collections.abc import Callable, Mapping, Sequence
from dataclasses import replace
from enum import Enum, auto
from typing import NamedTuple

from fencepost.scenario.study.ranges.search import PROBE_SEEDS
from fencepost.scenario.tune import diagnosis
from fencepost.scenario.tune.cases import SearchSpace, WorkingCases, plain_cases
from fencepost.scenario.tune.confirmation import Confirmation, Representatives
from fencepost.scenario.tune.finding import DroppedCandidate, Finding
from fencepost.scenario.tune.placement import Placement
from fencepost.scenario.tune.probing import MissingTrialsError, Probe, Trials, cases_of, in_parallel
from fencepost.scenario.tune.repair import Purpose, Repair, Repaired
from fencepost.scenario.tune.settings import Configuration, Number, Setting, changed
from fencepost.scenario.tune.trials import RunSpec, TuneTrial
from fencepost.scenario.tune.windows import Windows

_CANDIDATES_MAX = 12


class Fact(Enum):
    """What is known between two stages. "It" is the configuration of the search's finding."""

    NOTHING = auto()
    HAS_CASES = auto()
    """Every variant has run unchanged on the first seed. The working cases stand for each failure that was seen."""
    REPAIRED = auto()
    """It passes the working cases. It may have needless changes and extreme values."""
    PLACED = auto()
    """It passes the working cases, needs each of its changes, and leaves room for other seeds."""
    CONFIRMED = auto()
    """It passes every variant at the full load. It is the answer, and no later stage changes it."""
    COMPARED = auto()
    """The scenario as it is has also had a plain run, which gives the answer's earlier figures and side effects."""
    UNREPAIRED = auto()
    """It is the best that safe moves reach, and fails a working case."""
    EXPLAINED = auto()
    """The finding names a conflict, or the checks that no setting made hold."""
    DONE = auto()


class _Search:
    """The state that the stages share. Each public method is a stage, and raises MissingTrialsError."""

    def __init__(self, space: SearchSpace, probe: Probe) -> None:
        self._space, self._probe = space, probe
        self._cases = WorkingCases(space, probe)
        self._repaired = Repaired({})
        self._reasons: Mapping[Setting, Purpose] = {}
        self.finding = Finding()

    def find_failing_cases(self) -> Fact:
        self._add_cases(self._probe.failed({}, cases_of(self._space.variants, self._space.seeds[:1])))
        return Fact.HAS_CASES

    def repair(self) -> Fact:
        """Start from the scenario's own settings, because no earlier move has respected the newest case."""
        repair = Repair(self._space, self._probe, self._cases.all, self._report_repair)
        self._repaired, self._reasons = repair.repaired({}), repair.reasons
        self.finding = replace(self.finding, configuration=self._repaired.configuration, unmoved=())
        return Fact.UNREPAIRED if self._probe.failed(self._configuration, self._cases.all) else Fact.REPAIRED

    def place_values(self) -> Fact:
        placement = Placement(self._probe, self._cases.all, self._reasons, self._space.seeds)
        self.finding = replace(self.finding, configuration=placement.mildest(self._configuration))
        return Fact.PLACED

    def confirm(self) -> Fact:
        """A run that fails becomes a working case."""
        confirmation = self._confirmation()
        failed = confirmation.first_failures()
        if not failed:
            self.finding = replace(self.finding, kind="confirmed", brief_kinds=confirmation.brief_kinds())
            return Fact.CONFIRMED
        if self._configuration:
            self.finding = replace(self.finding, dropped=(*self.finding.dropped, _dropped_by(failed[0])))
        self._add_cases(failed)
        return Fact.HAS_CASES if len(self.finding.dropped) < _CANDIDATES_MAX else Fact.DONE

    def complete_baseline(self) -> Fact:
        self._probe.trials({}, plain_cases(self._space, {}))
        return Fact.COMPARED

    def measure_windows(self) -> Fact:
        """Both edges of each window pass a plain run."""
        if any(isinstance(setting, Number) for setting in self._configuration):
            close, distant = in_parallel(self._cases.cheapest, self._confirmation().representatives())
            windows = Windows(self._space, self._probe, self._reasons, self._cases.all, Representatives(close, distant))
            self.finding = replace(self.finding, windows=windows.measured(self._configuration))
        return Fact.DONE

    def explain(self) -> Fact:
        probe, cases, seeds = self._probe, self._cases.all, self._space.seeds
        found = diagnosis.first_conflict(probe, self._repaired, cases)
        if found is None:
            unmoved = self._repaired.unmoved or list(probe.penalties(self._configuration, cases))
            best = diagnosis.without_minor_changes(probe, self._configuration, cases)
            self.finding = replace(self.finding, kind="unmoved", configuration=best, unmoved=unmoved)
            return Fact.EXPLAINED
        trade, conflict = found
        conflict = diagnosis.narrowed(probe, trade, conflict, cases, seeds)
        sides = conflict.broken, conflict.wanted
        best, other = (changed(trade.configuration, conflict.setting, side.value) for side in sides)
        further = self._cases.cheapest(cases_of([side.check.variant for side in sides], seeds[:PROBE_SEEDS]))
        in_parallel(lambda each: probe.trials(each, [*cases, *further]), (best, other))  # the answer has these figures
        self.finding = replace(self.finding, kind="conflict", configuration=best, conflict=conflict)
        return Fact.EXPLAINED

    def try_risky_moves(self) -> Fact:
        fix = diagnosis.risky_fix(self._space, self._probe, self._repaired.configuration, self._cases.all)
        self.finding = replace(self.finding, risky_fix=fix)
        return Fact.DONE

    @property
    def _configuration(self) -> Configuration:
        return self.finding.configuration

    def _confirmation(self) -> Confirmation:
        return Confirmation(self._space, self._probe, self._configuration, self._cases.all)

    def _add_cases(self, failed: Sequence[TuneTrial]) -> None:
        self._cases.add(self._configuration, failed)
        self.finding = replace(self.finding, cases=self._cases.all)

    def _report_repair(self, repaired: Repaired) -> None:
        """A dropped candidate stays the best so far, until there is another, or a check that no move helps."""
        keeps_candidate = bool(self.finding.dropped) and not repaired.unmoved
        best = self._configuration if keeps_candidate else repaired.configuration
        self.finding = replace(self.finding, configuration=best, unmoved=repaired.unmoved)


class Stage(NamedTuple):
    """A step of the search. Progress shows its `name`."""

    name: str
    run: Callable[[_Search], Fact]
    assumes: Fact
    establishes: tuple[Fact, ...]
    """One of these."""


STAGES = (
    Stage("running the scenario as it is", _Search.find_failing_cases, Fact.NOTHING, (Fact.HAS_CASES,)),
    Stage("trying settings", _Search.repair, Fact.HAS_CASES, (Fact.REPAIRED, Fact.UNREPAIRED)),
    Stage("choosing values", _Search.place_values, Fact.REPAIRED, (Fact.PLACED,)),
    Stage("confirming", _Search.confirm, Fact.PLACED, (Fact.CONFIRMED, Fact.HAS_CASES, Fact.DONE)),
    Stage("comparing with the scenario as it is", _Search.complete_baseline, Fact.CONFIRMED, (Fact.COMPARED,)),
    Stage("measuring the windows", _Search.measure_windows, Fact.COMPARED, (Fact.DONE,)),
    Stage("finding what prevents an answer", _Search.explain, Fact.UNREPAIRED, (Fact.EXPLAINED,)),
    Stage("trying a shorter broker session", _Search.try_risky_moves, Fact.EXPLAINED, (Fact.DONE,)),
)


class Step(NamedTuple):
    """The runs that come next, and the name of the stage that needs them. The search is over if there are none."""

    runs: Sequence[RunSpec]
    stage: str
    finding: Finding
    series: Sequence[Sequence[RunSpec]] = ()
    """Each has some of the runs, which are needed only until one of them fails."""

    def needless_after(self, trial: TuneTrial) -> list[RunSpec]:
        """Return the runs that the search no longer needs, because of a trial."""
        ended = [runs for runs in self.series if trial.failures and trial.run in runs]
        return [run for runs in ended for run in runs[runs.index(trial.run) + 1 :]]


def next_step(space: SearchSpace, trials: Trials) -> Step:
    """Return the next runs, with what has been found so far."""
    search, known = _Search(space, Probe(trials)), Fact.NOTHING
    while known is not Fact.DONE:
        (stage,) = (each for each in STAGES if each.assumes is known)
        try:
            known = stage.run(search)
        except MissingTrialsError as missing:
            return Step(missing.runs, stage.name, search.finding, missing.series)
        assert known in stage.establishes
    return Step((), "", search.finding)


def _dropped_by(trial: TuneTrial) -> DroppedCandidate:
    assignments, case = trial.run
    return DroppedCandidate(assignments, tuple(check.id for check in trial.failures), case.variant, case.seed)
