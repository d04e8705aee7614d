"""Chooses the next runs of `fencepost tune` from the trials so far.

The search has a few *cases*, at first each variant that fails on one seed, and goes through these stages:

1. Descend. Try the moves that the failing runs suggest, and make the best one as far as it breaks no other check.
2. If no move helps, let one break a check, and repair that with other settings. If that fails too, the checks conflict.
   If no single move even makes a check pass, try two at once. Then try the result on the other variants. One
   that it breaks becomes a case, and the search starts over, because no move has respected its checks.
3. Drop the changes that are not needed. Move the others inside their windows, because an edge fails on other seeds.
4. Confirm on all variants and seeds at the full load. A run that fails becomes a case, and stage 1 follows.
5. Measure each setting's window again, now that the others have their final values.

`next_step` goes through the stages from the start each time, and stops where it needs a trial that it lacks. So its
result depends only on the trials, and never on the order in which they ended.
"""

from __future__ import annotations

from collections.abc import Callable, Collection, Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass, field, replace
from decimal import Decimal
from functools import partial
from itertools import chain, combinations, groupby, starmap
from math import inf, isclose
from operator import attrgetter
from typing import Literal, NamedTuple, Protocol, TypeAlias

from fencepost.scenario.sweep import search as ranges
from fencepost.scenario.sweep.search import PROBE_SEEDS, Window
from fencepost.scenario.tune.settings import LEAST, MAIN, Configuration, Move, Number, Setting, assignments_of, changed
from fencepost.scenario.tune.trials import CRASHED, REJECTED, Case, Run, Trial

WINDOW_SEEDS = 5
"""The edges of a window are tried on this many seeds, and on those that failed during the search."""
BRIEF_SEEDS = 3
"""They confirm a kind of standard failure whose waits stay below half of their limits."""

_GAIN_SHARE_MIN = 0.1
"""A move helps if it closes this share of the distance between a figure and its limit."""
_GAIN_MIN = 0.01
_TRADES_MAX = 3
_PAIRS_MAX = 30
_CONFIRMATIONS_MAX = 12
_CONFIRMATION_BATCHES = (1, BRIEF_SEEDS, 8, None)
"""A configuration that fails usually does so on one of the first seeds."""
_SCREENING_TOLERANCE = 0.25
_INSET = Decimal("1.3")
"""The factor between a window's edge and the recommended value, if the window is wide enough."""
_ROOM = Decimal("1.1")
_REACH = 2
"""A window is followed to this factor beyond its first value, unless the user gave the range."""

Trials: TypeAlias = Mapping[Run, Trial]


class CheckName(NamedTuple):
    """A check in one variant."""

    variant: str | None
    id: str


Penalties: TypeAlias = Mapping[CheckName, float]
"""The worst penalty of each check that fails."""


class Problem(Protocol):
    """What the search knows of a scenario."""

    seeds: Sequence[int]
    variants: Sequence[str | None]
    failure_kinds: Mapping[str | None, str]
    """The kind of each variant that is a standard failure."""
    empty_variants: Collection[str | None]
    """Those without faults and checks. A confirmation runs them on `BRIEF_SEEDS`."""
    screenable_variants: Collection[str | None]

    def moves(self, trial: Trial) -> Iterable[Move]:
        """Return the moves that may help a run that failed."""

    def dodges_fault(self, move: Move, before: Trial, after: Trial) -> bool:
        """Whether a move only spared the run its fault."""


class Side(NamedTuple):
    """One check of a conflict, and the value nearest to the other check's with which it passes."""

    check: CheckName
    value: Decimal | None


class Conflict(NamedTuple):
    """`wanted` passes only if `setting` moves so far that `broken` fails."""

    setting: Setting
    wanted: Side
    broken: Side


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


class Step(NamedTuple):
    """The runs that come next. The search is over if there are none."""

    runs: Sequence[Run]
    stage: str
    finding: Finding


class _Trade(NamedTuple):
    """A move that broke a check, and the best configuration that has it."""

    move: Move
    configuration: Configuration


class _Known(NamedTuple):
    """The ends between which a setting's window is searched, and where it was last found."""

    ends: tuple[Decimal, Decimal]
    window: Window

    @property
    def values(self) -> list[Decimal]:
        return [value for value in (*self.ends, *self.window) if value is not None]


class _MissingTrialsError(Exception):
    def __init__(self, runs: Sequence[Run]) -> None:
        self.runs = runs


def next_step(problem: Problem, trials: Trials) -> Step:
    """Return the next runs, with what has been found so far."""
    search = _Search(problem, trials)
    try:
        search.solve()
    except _MissingTrialsError as missing:
        return Step(missing.runs, search.stage, search.finding)
    return Step((), "", search.finding)


def penalties_of(trials: Iterable[Trial]) -> Penalties:
    """Return the checks that fail in some trials."""
    penalties: dict[CheckName, float] = {}
    for trial in trials:
        for check in trial.failures:
            name = CheckName(trial.run.case.variant, check.id)
            penalties[name] = max(check.penalty, penalties.get(name, 0))
    return penalties


class _Search:
    def __init__(self, problem: Problem, trials: Trials) -> None:
        self._problem, self._trials = problem, trials
        self._cases: list[Case] = []
        self._is_screened: dict[str | None, bool] = {}
        self._known_moves: dict[tuple[Setting, Decimal], Move] = {}
        self.stage, self.finding = "running the scenario as it is", Finding()

    def solve(self) -> None:
        first_cases = [Case(variant, self._problem.seeds[0]) for variant in self._problem.variants]
        configuration: Configuration = {}
        self._add_failing(configuration, first_cases)
        for _ in range(_CONFIRMATIONS_MAX):
            variants = self._variants
            configuration, trades = self._repaired(configuration)
            if self._add_failing(configuration, [case for case in first_cases if case.variant not in variants]):
                configuration = {}
                continue
            if self._penalties(configuration):
                self.finding = self._without_solution(configuration, trades)
                return
            self.stage, self.finding = "choosing values", Finding("unconfirmed", configuration, self._cases)
            configuration, known = self._centered(self._pruned(configuration))
            self.stage, self.finding = "confirming", Finding("unconfirmed", configuration, self._cases)
            if self._is_confirmed(configuration):
                self.stage = "measuring the windows"
                self.finding = replace(self.finding, kind="confirmed", brief_kinds=self._brief_kinds(configuration))
                self.finding = replace(self.finding, windows=self._final_windows(configuration, known))
                return

    def _results(self, runs: Iterable[Run]) -> list[Trial]:
        runs = list(runs)
        if missing := [run for run in dict.fromkeys(runs) if run not in self._trials]:
            raise _MissingTrialsError(missing)
        return [self._trials[run] for run in runs]

    def _trials_of(self, configuration: Configuration, cases: Iterable[Case] | None = None) -> list[Trial]:
        assignments = assignments_of(configuration)
        return self._results(Run(assignments, case) for case in (self._cases if cases is None else cases))

    def _penalties(self, configuration: Configuration, cases: Iterable[Case] | None = None) -> Penalties:
        return penalties_of(self._trials_of(configuration, cases))

    def _add_failing(self, configuration: Configuration, cases: Sequence[Case]) -> bool:
        """Add the first of each variant's cases that fails, at a lower load if it fails there too."""
        failed: dict[str | None, int] = {}
        for trial in self._trials_of(configuration, cases):
            if trial.failures:
                failed.setdefault(trial.run.case.variant, trial.run.case.seed)
        self._decide_screening(failed)
        self._trials_of(configuration, starmap(self._cheapest, failed.items()))  # as one round
        for variant, seed in failed.items():
            if not self._penalties(configuration, [self._cheapest(variant, seed)]):
                self._is_screened[variant] = False
            self._cases.append(self._cheapest(variant, seed))
        return bool(failed)

    def _decide_screening(self, variants: Iterable[str | None]) -> None:
        """Screen a variant at a lower load only if its checks have about the same figures there."""
        problem, seed = self._problem, self._problem.seeds[0]
        new = [each for each in variants if each in problem.screenable_variants and each not in self._is_screened]
        for screened in self._trials_of({}, [Case(variant, seed, is_screened=True) for variant in new]):
            (full,) = self._trials_of({}, [screened.run.case._replace(is_screened=False)])
            self._is_screened[full.run.case.variant] = _is_alike(screened, full)

    def _cheapest(self, variant: str | None, seed: int) -> Case:
        return Case(variant, seed, self._is_screened.get(variant, False))

    def _repaired(self, configuration: Configuration) -> tuple[Configuration, list[_Trade]]:
        """Return the best configuration. If it fails, also return the trades that did not improve on it."""
        while True:
            self.stage = "trying settings"
            configuration, blocked = self._descended(configuration)
            failing, trades = self._penalties(configuration).keys(), []
            for move in blocked[:_TRADES_MAX]:
                traded, _ = self._descended(changed(configuration, move.setting, move.value), fixed=move.setting)
                if self._penalties(traded).keys() < failing:
                    configuration = traded
                    break
                trades.append(_Trade(move, traded))
            else:
                if not (unmoved := self._unmoved(configuration, trades)):
                    return configuration, trades
                self.stage, self.finding = "trying pairs of settings", replace(self.finding, unmoved=unmoved)
                if (paired := self._paired(configuration)) is None:
                    return configuration, trades
                configuration = paired

    def _unmoved(self, configuration: Configuration, trades: Sequence[_Trade]) -> list[CheckName]:
        """Return the checks that fail in a configuration and after each of its trades."""
        results = [self._penalties(trade.configuration) for trade in trades]
        return [name for name in self._penalties(configuration) if all(name in after for after in results)]

    def _paired(self, configuration: Configuration) -> Configuration | None:
        """Make two moves that help only together, as when a record exceeds two size limits."""
        failing, penalties = self._failing_trials(configuration), self._penalties(configuration)
        cases = [trial.run.case for trial in failing]
        moved = {
            (one, other): changed(changed(configuration, one.setting, one.value), other.setting, other.value)
            for one, other in self._pairs(configuration, cases)[:_PAIRS_MAX]
        }
        self._results(Run(assignments_of(each), case) for each in moved.values() for case in cases)  # as one round
        for pair, each in moved.items():
            if self._gain_of(pair, failing, each) is None:
                continue
            for first, second in (pair, pair[::-1]):  # one of them may be valid only after the other
                paired = self._without_breaking(self._without_breaking(configuration, first), second)
                if _helps(penalties, self._penalties(paired)):
                    return paired
        return None

    def _pairs(self, configuration: Configuration, cases: Sequence[Case]) -> list[tuple[Move, Move]]:
        """Return pairs of moves by rank. After one move, an account may name a setting that no earlier one did."""
        moves = [move for move in self._moves(configuration, None) if _is_extreme(move)]
        pairs = list(combinations(moves, 2))
        for move in moves:
            trials = self._trials_of(changed(configuration, move.setting, move.value), cases)
            suggested = (other for trial in trials if trial.failures for other in self._problem.moves(trial))
            revealed = (other for other in suggested if (other.setting, other.value) not in self._known_moves)
            pairs += ((move, other) for other in revealed if other.rank == MAIN)
        of_two_settings = dict.fromkeys((one, other) for one, other in pairs if one.setting != other.setting)
        return sorted(of_two_settings, key=lambda pair: sorted(move.rank for move in pair))

    def _descended(
        self, configuration: Configuration, fixed: Setting | None = None
    ) -> tuple[Configuration, list[Move]]:
        """Make moves until none helps. Also return each setting's best move that would help, but breaks a check."""
        while penalties := self._penalties(configuration):
            if fixed is None:
                self.finding = Finding("unconfirmed", configuration, self._cases)
            blocked: dict[Setting, Move] = {}
            for move in self._helpful_moves(configuration, fixed):
                moved = self._without_breaking(configuration, move)
                if _helps(penalties, self._penalties(moved)):
                    configuration = moved
                    break
                blocked.setdefault(move.setting, move)
            else:
                together = self._moved_together(configuration, fixed)
                if not _helps(penalties, after := self._penalties(together)) or after.keys() - penalties.keys():
                    return configuration, list(blocked.values())
                configuration = together
        return configuration, []

    def _moves(self, configuration: Configuration, fixed: Setting | None) -> list[Move]:
        """Return the moves by rank. A setting stays a candidate after its part of a wait has become small."""
        known = self._known_moves
        least: dict[Setting, Move] = {}  # the one that suffices for every trial
        for trial in self._trials_of(configuration):
            for move in self._problem.moves(trial) if trial.failures else ():
                if move.rank == LEAST:
                    least[move.setting] = min(least.get(move.setting, move), move, key=attrgetter("value"))
                elif move.rank < known.setdefault((move.setting, move.value), move).rank:
                    known[move.setting, move.value] = move
        suggested = [*least.values(), *known.values()]
        moves = (move for move in suggested if move.value != configuration.get(move.setting, move.setting.own))
        return sorted((move for move in moves if move.setting != fixed), key=attrgetter("rank"))

    def _helpful_moves(self, configuration: Configuration, fixed: Setting | None) -> Iterator[Move]:
        """Yield the moves that help the failing checks, by rank and then by gain. One case of a variant decides."""
        failing = self._failing_trials(configuration)
        cases = [trial.run.case for trial in failing]
        for _, of_rank in groupby(self._moves(configuration, fixed), attrgetter("rank")):
            moved = {move: changed(configuration, move.setting, move.value) for move in of_rank}
            self._results(Run(assignments_of(each), case) for each in moved.values() for case in cases)  # as one round
            gains: dict[Move, float] = {}
            for move, each in moved.items():
                if (gain := self._gain_of([move], failing, each)) is not None:
                    gains[move] = gain
            yield from sorted(gains, key=gains.__getitem__, reverse=True)

    def _failing_trials(self, configuration: Configuration) -> list[Trial]:
        """Return one trial of each variant that fails."""
        by_variant = {trial.run.case.variant: trial for trial in self._trials_of(configuration) if trial.failures}
        return list(by_variant.values())

    def _gain_of(self, moves: Sequence[Move], failing: Sequence[Trial], moved: Configuration) -> float | None:
        """Return what some moves gain for the checks that fail in some trials, or None unless they help."""
        trials = self._trials_of(moved, [trial.run.case for trial in failing])
        pairs = zip(failing, trials, strict=True)
        is_dodge = any(self._problem.dodges_fault(move, old, new) for old, new in pairs for move in moves)
        before, after = penalties_of(failing), penalties_of(trials)
        of_failing = {name: penalty for name, penalty in after.items() if name in before}
        is_helpful = not is_dodge and not _is_rejected(after) and _helps(before, of_failing)
        return _gain(before, of_failing) if is_helpful else None

    def _moved_together(self, configuration: Configuration, fixed: Setting | None) -> Configuration:
        """Shorten all main timers at once. If two run side by side, shortening one of them gains nothing."""
        together = configuration
        for setting, value, rank in self._moves(configuration, fixed):
            if rank == MAIN and isinstance(setting, Number) and value < together.get(setting, setting.own or inf):
                together = self._without_breaking(together, Move(setting, value))
        return together

    def _without_breaking(self, configuration: Configuration, move: Move) -> Configuration:
        """Make a move as far as every check that passes still does."""
        failing, setting = self._penalties(configuration).keys(), move.setting

        def broken_at(value: Decimal, cases: Sequence[Case]) -> list[Case]:
            trials = self._trials_of(changed(configuration, setting, value), cases)
            return [trial.run.case for trial in trials if penalties_of([trial]).keys() - failing]

        def spares(cases: Sequence[Case], value: Decimal) -> bool:
            return not broken_at(value, cases)

        value = move.value
        while broken := broken_at(value, self._cases):  # a bisection runs only these
            if not isinstance(setting, Number):
                return configuration
            start = _start(setting, configuration.get(setting, setting.own), value)
            if broken_at(start, self._cases):
                return configuration
            value = _edge(setting, start, value, partial(spares, broken))
        return changed(configuration, setting, value)

    def _pruned(self, configuration: Configuration) -> Configuration:
        for setting in list(configuration):
            if not self._penalties(without := changed(configuration, setting, None)):
                configuration = without
        return configuration

    def _centered(self, configuration: Configuration) -> tuple[Configuration, dict[Number, _Known]]:
        """Move each setting inside its widest window. Results need not be monotonic, and a narrow one is often luck.

        A move changes the other settings' windows, so a second pass moves those that are now at an edge.
        """
        known: dict[Number, _Known] = {}
        numbers = [setting for setting in configuration if isinstance(setting, Number)]
        for setting in (*numbers, *numbers[:-1]):
            if setting not in configuration:
                continue
            if setting in known and self._has_room(configuration, setting, known[setting]):
                continue
            first = known.get(setting) or self._first_values(configuration, setting)
            deciding = self._variants_failing(configuration, setting, first.ends)
            if not (windows := self._windows(configuration, setting, first.values, deciding, PROBE_SEEDS)):
                continue  # the confirmation finds the seed that fails
            window = max(windows, key=_width)
            known[setting] = _Known(first.ends, window)
            centered = (changed(configuration, setting, inner) for inner in _inner_values(setting, window))
            configuration = next((each for each in centered if not self._penalties(each)), configuration)
        return configuration, known

    def _has_room(self, configuration: Configuration, setting: Number, known: _Known) -> bool:
        """Whether a setting still works a little below and above its value."""
        value, earlier = configuration[setting], known.window
        nearby = max(earlier.low, _rounded(setting, value / _ROOM)), min(earlier.high, _rounded(setting, value * _ROOM))
        variants = self._variants_failing(configuration, setting, known.ends)
        cases = [self._cheapest(variant, seed) for variant in variants for seed in self._seeds(PROBE_SEEDS)]
        runs = (Run(assignments_of(changed(configuration, setting, each)), case) for each in nearby for case in cases)
        return not penalties_of(self._results(runs))

    @property
    def _variants(self) -> list[str | None]:
        return list(dict.fromkeys(case.variant for case in self._cases))

    def _variants_failing(
        self, configuration: Configuration, setting: Number, values: Iterable[Decimal]
    ) -> list[str | None]:
        """Return the variants that limit a setting, or else all. They suffice for choosing a value."""
        assignments = (assignments_of(changed(configuration, setting, value)) for value in values)
        failing = penalties_of(self._results(Run(each, case) for each in assignments for case in self._cases))
        return self._deciding(failing) or self._variants

    def _deciding(self, failing: Penalties) -> list[str | None]:
        """Return the variants of some checks. Of the standard failures, the worst one for a check stands for all."""
        standard = self._problem.failure_kinds
        worst = {name.id: name for name in sorted(failing, key=failing.__getitem__) if name.variant in standard}
        deciding = (name for name in failing if name.variant not in standard or worst[name.id] == name)
        return list(dict.fromkeys(name.variant for name in deciding))

    def _seeds(self, count: int) -> list[int]:
        """Return the seeds of the cases, and the first `count` of all."""
        return list(dict.fromkeys([*(case.seed for case in self._cases), *self._problem.seeds[:count]]))

    def _first_values(self, configuration: Configuration, setting: Number) -> _Known:
        """Find the working value nearest to the scenario's own, and decide how far to look beyond it."""
        value = configuration[setting]
        start = _start(setting, setting.own, value)
        deciding = self._variants_failing(configuration, setting, [start])
        cases = [case for case in self._cases if case.variant in deciding]

        def works(value: Decimal) -> bool:
            return not self._penalties(changed(configuration, setting, value), cases)

        edge = start if works(start) else _edge(setting, value, start, works)
        ends = start, setting.nearest(_rounded(setting, edge * _REACH if value > start else edge / _REACH))
        return _Known((setting.span.low, setting.span.high) if setting.is_stated else ends, Window(edge, edge))

    def _windows(
        self,
        configuration: Configuration,
        setting: Number,
        values: Sequence[Decimal],
        variants: Sequence[str | None],
        seed_count: int,
        *,
        confirmed: Decimal | None = None,
    ) -> Sequence[Window]:
        """Search between the lowest and the highest of some values as a range does, at first on one seed."""
        span, seeds = replace(setting.span, low=min(values), high=max(values)), self._seeds(seed_count)

        def runs_of(value: Decimal, seed: int) -> list[Run]:
            assignments = assignments_of(changed(configuration, setting, value))
            cases = () if value == confirmed else (self._cheapest(variant, seed) for variant in variants)
            return [Run(assignments, case) for case in cases]

        outcomes: dict[Decimal, dict[int, bool]] = {}
        step: ranges.Runs | ranges.Answer = [(value, seeds[0]) for value in values]
        for some_seeds in (seeds[:1], seeds):
            while not isinstance(step, ranges.Answer):
                runs = {(value, seed): runs_of(value, seed) for value, seed in step}
                self._results(chain.from_iterable(runs.values()))  # as one round
                for (value, seed), own in runs.items():
                    outcomes.setdefault(value, {})[seed] = not penalties_of(self._results(own))
                step = ranges.next_step(span, some_seeds, outcomes)
            windows, step = step.windows, []
        return windows

    def _is_confirmed(self, configuration: Configuration) -> bool:
        """Run the seeds in batches, until one has runs that fail. Those become cases."""
        problem, variants = self._problem, self._problem.variants
        for size in _CONFIRMATION_BATCHES:
            cases = [Case(variant, seed) for seed in problem.seeds[:size] for variant in variants]
            if self._add_failing(configuration, cases):
                return False
            if size == BRIEF_SEEDS:
                brief_kinds = self._brief_kinds(configuration)
                variants = [
                    each for each in self._tested_variants if problem.failure_kinds.get(each) not in brief_kinds
                ]
        return True

    @property
    def _tested_variants(self) -> list[str | None]:
        empty = self._problem.empty_variants
        return [variant for variant in self._problem.variants if variant not in empty or variant in self._variants]

    def _brief_kinds(self, configuration: Configuration) -> set[str]:
        """Return the kinds of failure that are far from every limit. One that has failed on a later seed is not."""
        kinds, seeds = self._problem.failure_kinds, self._problem.seeds[:BRIEF_SEEDS]
        trials = self._trials_of(configuration, [Case(variant, seed) for variant in kinds for seed in seeds])
        near = [trial.run.case for trial in trials if not trial.has_short_waits]
        late = [case for case in self._cases if case.seed not in seeds]
        return set(kinds.values()) - {kinds.get(case.variant) for case in (*near, *late)}

    def _final_windows(self, configuration: Configuration, known: Mapping[Number, _Known]) -> dict[Number, Window]:
        settings = [setting for setting in known if setting in configuration]
        self._decide_screening(self._tested_variants if settings else ())
        return {setting: self._final_window(configuration, setting, known[setting]) for setting in settings}

    def _final_window(self, configuration: Configuration, setting: Number, known: _Known) -> Window:
        """Follow a window beyond its reach only if the end of the range fails, to find the check that breaks there.

        The search has the scenario's own variants, the worst standard failures, and any other that fails at an edge.
        """
        value, values, problem = configuration[setting], known.values, self._problem
        cases = [*self._cases, *(self._cheapest(variant, problem.seeds[0]) for variant in self._tested_variants)]
        end = setting.span.low if _is_lowered(setting, known.window) else setting.span.high
        if at_end := self._penalties(changed(configuration, setting, end), cases):
            values.append(end)
        variants = [variant for variant in self._tested_variants if variant not in problem.failure_kinds]
        variants += self._variants_failing(configuration, setting, known.ends) + self._deciding(at_end)
        while True:
            variants = list(dict.fromkeys(variants))
            found = self._windows(configuration, setting, [value, *values], variants, WINDOW_SEEDS, confirmed=value)
            window = next(window for window in found if window.low <= value <= window.high)
            edges = [assignments_of(changed(configuration, setting, edge)) for edge, _ in window.boundaries]
            runs = (Run(edge, case) for edge in edges for case in cases if case.variant not in variants)
            if not (broken := self._deciding(penalties_of(self._results(runs)))):
                return window
            variants += broken

    def _without_solution(self, configuration: Configuration, trades: Sequence[_Trade]) -> Finding:
        failing = self._penalties(configuration)
        unmoved = self._unmoved(configuration, trades)
        for trade in () if unmoved else trades:
            after = self._penalties(trade.configuration)
            wanted = [name for name in failing if name not in after]
            broken = [name for name in after if name not in failing]
            if wanted and broken:
                self.stage = "measuring the conflict"
                return self._conflict(configuration, trade, wanted[0], broken[0])
        return Finding("unmoved", configuration, self._cases, unmoved=unmoved or list(failing))

    def _conflict(self, configuration: Configuration, trade: _Trade, wanted: CheckName, broken: CheckName) -> Finding:
        setting, others = trade.move.setting, trade.configuration
        before, after = configuration.get(setting), trade.move.value
        variants, seeds = (wanted.variant, broken.variant), self._problem.seeds[:PROBE_SEEDS]
        further = (self._cheapest(variant, seed) for variant in variants for seed in seeds)
        cases = list(dict.fromkeys([*(case for case in self._cases if case.variant in variants), *further]))
        conflict = Conflict(setting, Side(wanted, after), Side(broken, before))
        if isinstance(setting, Number):
            start = _start(setting, configuration.get(setting, setting.own), after)
            side = partial(self._side, setting=setting, others=others, cases=cases)
            conflict = Conflict(setting, side(wanted, after, start), side(broken, start, after))
        for _, value in (conflict.wanted, conflict.broken):  # the answer states each check's figure at both values
            self._trials_of(changed(others, setting, value), cases)
        best = changed(others, setting, conflict.broken.value)
        self._trials_of(best)
        return Finding("conflict", best, cases, conflict=conflict)

    def _side(
        self,
        check: CheckName,
        passing: Decimal,
        failing: Decimal,
        *,
        setting: Number,
        others: Configuration,
        cases: Sequence[Case],
    ) -> Side:
        """Bisect on a few cases, and try the result on all seeds. Those that fail join the next bisection."""
        own_cases = [case for case in cases if case.variant == check.variant]
        every_seed = [self._cheapest(check.variant, seed) for seed in self._problem.seeds]
        end = setting.span.high if passing > failing else setting.span.low

        def passes(value: Decimal) -> bool:
            penalties = self._penalties(changed(others, setting, value), own_cases)
            return check not in penalties and not _is_rejected(penalties)

        while passes(passing) or passes(end):
            good, bad = (passing, failing) if passes(passing) else (end, passing)
            edge = _edge(setting, good, bad, passes)
            trials = self._trials_of(changed(others, setting, edge), every_seed)
            if not (failed := [trial.run.case for trial in trials if check in penalties_of([trial])]):
                return Side(check, edge)
            own_cases.extend(failed)
        return Side(check, passing)


def _is_alike(screened: Trial, full: Trial) -> bool:
    if [(check.id, check.passes) for check in screened.checks] != [(check.id, check.passes) for check in full.checks]:
        return False
    return all(
        isclose(one.margin.figure, other.margin.figure, abs_tol=_SCREENING_TOLERANCE * abs(other.margin.limit))
        or isclose(one.margin.figure, other.margin.figure, rel_tol=_SCREENING_TOLERANCE)
        for one, other in zip(screened.checks, full.checks, strict=True)
        if one.margin and other.margin
    )


def _is_extreme(move: Move) -> bool:
    """Whether a move is a main one, an option of a choice, or an end of a range."""
    setting = move.setting
    return move.rank == MAIN or not isinstance(setting, Number) or move.value in (setting.span.low, setting.span.high)


def _is_rejected(penalties: Penalties) -> bool:
    return any(name.id in (REJECTED, CRASHED) for name in penalties)


def _gain(before: Penalties, after: Penalties) -> float:
    return sum(before.values()) - sum(after.values())


def _helps(before: Penalties, after: Penalties) -> bool:
    if after.keys() < before.keys():
        return True
    smallest_distance = min(before.values()) - 1
    return _gain(before, after) >= max(_GAIN_MIN, _GAIN_SHARE_MIN * smallest_distance)


def _start(setting: Number, value: Decimal | None, target: Decimal) -> Decimal:
    """Return where a move to a target begins in the setting's range. For an unknown value, that is the farther end."""
    if value is None:
        return max(setting.span.low, setting.span.high, key=lambda end: abs(end - target))
    return setting.nearest(value)


def _edge(setting: Number, good: Decimal, bad: Decimal, is_good: Callable[[Decimal], bool]) -> Decimal:
    """Bisect for the good value that is nearest to a bad one."""
    while (middle := setting.span.between(min(good, bad), max(good, bad))) is not None:
        good, bad = (middle, bad) if is_good(middle) else (good, middle)
    return good


def _rounded(setting: Number, value: Decimal) -> Decimal:
    """Round to two significant digits, or to a whole number if the setting needs one."""
    rounded = Decimal(f"{value:.2g}")
    return Decimal(round(rounded)) if setting.span.is_whole else rounded


def _width(window: Window) -> Decimal:
    return window.high / window.low if window.low > 0 else window.high - window.low + 1


def _is_lowered(setting: Number, window: Window) -> bool:
    return window.below is None if setting.own is None else setting.own >= window.high


def _inner_values(setting: Number, window: Window) -> Iterator[Decimal]:
    """Yield a round value inside a window, near the scenario's own, and then one that is known to work."""
    low, high, is_lowered = window.low, window.high, _is_lowered(setting, window)
    if is_lowered and high > 0:
        low = max(low, high / _INSET**2)
    elif low > 0:
        high = min(high, low * _INSET**2)
    if (middle := setting.span.between(_rounded(setting, low), _rounded(setting, high))) is not None:
        yield middle
    yield window.low if is_lowered else window.high
