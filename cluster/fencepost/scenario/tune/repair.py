"""Finds a configuration with which a few cases pass.

It makes the moves that the failing runs suggest, by rank, each as far as it breaks no other check. If none helps, it
tries in this order:

1. All main timers at once, because shortening one of two that run side by side gains nothing.
2. A *trade*: a move that breaks a check, which other settings then repair.
3. Pairs of moves, as for a record that exceeds two size limits.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Mapping, Sequence
from itertools import combinations, groupby
from math import inf
from operator import attrgetter
from typing import NamedTuple, Protocol

from fencepost.scenario.tune.probing import Axis, CheckName, Penalties, Probe, in_parallel, penalties_of
from fencepost.scenario.tune.settings import LEAST, MAIN, Configuration, Move, Number, Setting, changed
from fencepost.scenario.tune.trials import UNUSABLE, Case, TuneTrial

_GAIN_SHARE_MIN = 0.1
"""A move helps if it closes this share of the distance between a figure and its limit."""
_GAIN_MIN = 0.01
_TRADES_MAX = 3
_PAIRS_MAX = 30


class Advisor(Protocol):
    """The source of moves."""

    def moves(self, trial: TuneTrial) -> Iterable[Move]:
        """Return the moves that may help a run that failed."""

    def dodges_fault(self, move: Move, before: TuneTrial, after: TuneTrial) -> bool:
        """Whether a move only spared the run its fault."""


class Trade(NamedTuple):
    """A move that broke a check, and the best configuration that has it."""

    move: Move
    configuration: Configuration


class Purpose(NamedTuple):
    """The move that last changed a setting, and the case that it helped."""

    move: Move
    case: Case


def helped_cases(setting: Setting, reasons: Mapping[Setting, Purpose], cases: Sequence[Case]) -> Sequence[Case]:
    """Return the case that a setting helped, or all `cases` if it helped only together with other settings."""
    return [reasons[setting].case] if setting in reasons else cases


class Repaired(NamedTuple):
    """The best configuration. If it fails, no `trades` improved on it, and the `unmoved` checks fail in all of them."""

    configuration: Configuration
    trades: Sequence[Trade] = ()
    unmoved: Sequence[CheckName] = ()


class _Descent(NamedTuple):
    """`blocked` has each setting's best move that would help, but breaks a check. No move at all helps `stuck`."""

    configuration: Configuration
    blocked: Sequence[Move] = ()
    stuck: TuneTrial | None = None


class Repair:
    """`on_progress` gets each better configuration, and one with unmoved checks before pairs are tried."""

    def __init__(
        self,
        advisor: Advisor,
        probe: Probe,
        cases: Sequence[Case],
        on_progress: Callable[[Repaired], None],
        *,
        takes_risks: bool = False,
    ) -> None:
        self._takes_risks = takes_risks
        self._advisor, self._probe, self._cases, self._on_progress = advisor, probe, cases, on_progress
        self._earlier_moves: dict[Case, list[Move]] = {case: [] for case in cases}
        self.reasons: dict[Setting, Purpose] = {}
        """Only for the settings that helped by themselves."""

    def repaired(self, configuration: Configuration) -> Repaired:
        """Improve a configuration until all cases pass, or nothing helps."""
        configuration, blocked, stuck = self._descended(configuration)
        failing, trades = self._penalties(configuration).keys(), []
        for move in blocked[:_TRADES_MAX]:
            traded = self._descended(changed(configuration, move.setting, move.value), move.setting).configuration
            if self._penalties(traded).keys() < failing:
                return self.repaired(traded)
            trades.append(Trade(move, traded))
        examined = failing if stuck is None else penalties_of([stuck])
        unmoved = [name for name in examined if all(name in self._penalties(each.configuration) for each in trades)]
        best = Repaired(configuration, trades, unmoved)
        if not unmoved:
            return best
        self._on_progress(best)
        failed = self._probe.failed(configuration, self._cases)
        paired = self._paired(configuration, next(each for each in failed if unmoved[0] in penalties_of([each])))
        return best if paired is None else self.repaired(paired)

    def improved(self, configuration: Configuration) -> Configuration:
        """Make moves until none helps, without trades and pairs."""
        return self._descended(configuration).configuration

    def _suggested(self, trial: TuneTrial) -> list[Move]:
        return [move for move in self._advisor.moves(trial) if self._takes_risks or not move.is_risky]

    def _penalties(self, configuration: Configuration) -> Penalties:
        return self._probe.penalties(configuration, self._cases)

    def _failed(self, configuration: Configuration) -> list[TuneTrial]:
        """Return the worst trial of each variant that fails."""
        worst: dict[str | None, TuneTrial] = {}
        for trial in self._probe.failed(configuration, self._cases):
            worst.setdefault(trial.run.case.variant, trial)
        return list(worst.values())

    def _moves(self, configuration: Configuration, trial: TuneTrial, fixed: Setting | None = None) -> list[Move]:
        """Return a trial's moves. A setting stays a candidate after its part of a wait has become small."""
        earlier = self._earlier_moves[trial.run.case]
        moves = list(dict.fromkeys([*earlier, *self._suggested(trial)]))
        earlier[:] = (move for move in moves if move.rank != LEAST)  # a prediction is for one configuration
        changes = (move for move in moves if move.value != configuration.get(move.setting, move.setting.own))
        return [move for move in changes if move.setting != fixed]

    def _descended(self, configuration: Configuration, fixed: Setting | None = None) -> _Descent:
        """Make moves until none helps."""
        while self._penalties(configuration):
            if fixed is None:
                self._on_progress(Repaired(configuration))
            step = self._step(configuration, fixed)
            moved = step.configuration
            if moved is configuration:
                moved = self._moved_together(configuration, fixed)
            if not _helps(self._penalties(configuration), self._penalties(moved)):
                return step
            configuration = moved
        return _Descent(configuration)

    def _step(self, configuration: Configuration, fixed: Setting | None) -> _Descent:
        """Try the likely moves of all trials, and then the many others for one trial at a time.

        Outside a trade, one trial that nothing helps ends the step, because it already rules out an answer.
        """
        suggested = [
            [(move, trial) for move in self._moves(configuration, trial, fixed)]
            for trial in self._failed(configuration)
        ]
        step = self._moved(configuration, [pair for pairs in suggested for pair in pairs if pair[0].rank <= MAIN])
        if step.configuration is not configuration:
            return step
        blocked: dict[Setting, Move] = {}
        for trial, pairs in zip(self._failed(configuration), suggested, strict=True):
            if (step := self._moved(configuration, pairs)).configuration is not configuration:
                return step
            if fixed is None and not step.blocked:
                return _Descent(configuration, stuck=trial)
            for move in step.blocked:
                blocked.setdefault(move.setting, move)
        return _Descent(configuration, list(blocked.values()))

    def _moved(self, configuration: Configuration, suggested: Iterable[tuple[Move, TuneTrial]]) -> _Descent:
        """Make the moves of the lowest rank that helps, the best first. Each is tried where it was suggested."""
        moved = configuration
        blocked: dict[Setting, Move] = {}
        for _, group in groupby(sorted(suggested, key=lambda pair: pair[0].rank), lambda pair: pair[0].rank):
            of_rank = list(group)
            gains = in_parallel(lambda pair: self._gain(configuration, [pair[0]], pair[1]), of_rank)
            helpful = [(gain, move, trial) for gain, (move, trial) in zip(gains, of_rank, strict=True) if gain]
            for _, move, trial in sorted(helpful, key=lambda each: (-each[0], _severity(each[1]))):
                if _is_superseded(move, moved, configuration) or not self._probe.failed(moved, [trial.run.case]):
                    continue
                further = self._without_breaking(moved, move)
                if _helps(self._penalties(moved), self._penalties(further)):
                    moved, self.reasons[move.setting] = further, Purpose(move, trial.run.case)
                else:
                    blocked.setdefault(move.setting, move)
            if moved is not configuration:
                break
        return _Descent(moved, list(blocked.values()))

    def _gain(self, configuration: Configuration, moves: Sequence[Move], trial: TuneTrial) -> float:
        """Return what some moves gain for the checks that fail in a trial, or 0 unless they help."""
        for move in moves:
            configuration = changed(configuration, move.setting, move.value)
        (moved,) = self._probe.trials(configuration, [trial.run.case])
        is_dodge = any(self._advisor.dodges_fault(move, trial, moved) for move in moves)
        is_unusable = any(check.id in UNUSABLE for check in moved.failures)
        before = penalties_of([trial])
        after = {name: penalty for name, penalty in penalties_of([moved]).items() if name in before}
        return _decrease(before, after) if _helps(before, after) and not (is_dodge or is_unusable) else 0

    def _without_breaking(self, configuration: Configuration, move: Move) -> Configuration:
        """Make a move as far as every check that passes still does."""
        failing, setting, value = self._penalties(configuration).keys(), move.setting, move.value
        if isinstance(setting, Number):
            axis = Axis(self._probe, configuration, setting)
            edge = axis.edge(axis.start_towards(value), value, self._cases, counts=lambda name: name not in failing)
            value = edge.value
        moved = changed(configuration, setting, value)
        return configuration if self._penalties(moved).keys() - failing else moved

    def _moved_together(self, configuration: Configuration, fixed: Setting | None) -> Configuration:
        """Shorten the main timers, and then those that the accounts name in their place."""
        tried: list[Move] = []
        while untried := [move for move in self._shortening_moves(configuration, fixed) if move not in tried]:
            tried.append(untried[0])
            configuration = self._without_breaking(configuration, untried[0])
        return configuration

    def _shortening_moves(self, configuration: Configuration, fixed: Setting | None) -> list[Move]:
        """Return the main moves that lower a setting, those of the worst trial first."""
        moves = [move for trial in self._failed(configuration) for move in self._moves(configuration, trial, fixed)]
        return [move for move in moves if move.rank == MAIN and _is_lowering(configuration, move)]

    def _paired(self, configuration: Configuration, trial: TuneTrial) -> Configuration | None:
        pairs = self._pairs(configuration, trial)[:_PAIRS_MAX]
        gains = in_parallel(lambda pair: self._gain(configuration, pair, trial), pairs)
        for pair in (pair for pair, gain in zip(pairs, gains, strict=True) if gain):
            for first, second in (pair, pair[::-1]):  # one of them may be valid only after the other
                paired = self._without_breaking(self._without_breaking(configuration, first), second)
                if _helps(self._penalties(configuration), self._penalties(paired)):
                    return paired
        return None

    def _pairs(self, configuration: Configuration, trial: TuneTrial) -> list[tuple[Move, Move]]:
        """Return pairs of moves by rank. After one move, an account may name a setting that no earlier one did."""
        known = sorted(self._moves(configuration, trial), key=attrgetter("rank"))
        moves = list(filter(_is_extreme, known))
        pairs = list(combinations(moves, 2))
        for move in moves:
            for after in self._probe.failed(changed(configuration, move.setting, move.value), [trial.run.case]):
                pairs += ((move, new) for new in self._suggested(after) if new.rank == MAIN and new not in known)
        of_two_settings = dict.fromkeys((one, other) for one, other in pairs if one.setting != other.setting)
        return sorted(of_two_settings, key=lambda pair: sorted(move.rank for move in pair))


def _severity(move: Move) -> float:
    """Of the predicted moves that gain as much, the mildest comes first."""
    return move.setting.distance(move.value) if move.rank == LEAST and isinstance(move.setting, Number) else 0


def _is_superseded(move: Move, moved: Configuration, before: Configuration) -> bool:
    """Whether a setting has just gone further than a prediction for it, which would only take it back."""
    setting = move.setting
    has_just_moved = setting in moved and moved[setting] != before.get(setting)
    return move.rank == LEAST and has_just_moved and moved[setting] <= move.value


def _is_lowering(configuration: Configuration, move: Move) -> bool:
    setting = move.setting
    return isinstance(setting, Number) and move.value < configuration.get(setting, setting.own or inf)


def _is_extreme(move: Move) -> bool:
    """Whether a move is a main one, an option of a choice, or an end of a range."""
    setting = move.setting
    return move.rank == MAIN or not isinstance(setting, Number) or move.value in (setting.span.low, setting.span.high)


def _decrease(before: Penalties, after: Penalties) -> float:
    return sum(before.values()) - sum(after.values())


def _helps(before: Penalties, after: Penalties) -> bool:
    if after.keys() < before.keys():
        return True
    smallest_distance = min(before.values()) - 1
    return _decrease(before, after) >= max(_GAIN_MIN, _GAIN_SHARE_MIN * smallest_distance)
