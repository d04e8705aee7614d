"""Explains a search without an answer: by a conflict, by the best that was found, or by what a risky move would do."""

from __future__ import annotations

from collections.abc import Sequence
from decimal import Decimal
from math import log

from fencepost.scenario.tune.finding import Conflict, RiskyFix, Side
from fencepost.scenario.tune.probing import Axis, CheckName, Probe, in_parallel, siblings_of
from fencepost.scenario.tune.repair import Advisor, Repair, Repaired, Trade
from fencepost.scenario.tune.settings import Configuration, Number, changed
from fencepost.scenario.tune.trials import UNUSABLE, Case

_MINOR_GAIN = log(1.1)
"""The difference in penalty between two figures that are a tenth apart."""


def first_conflict(probe: Probe, repaired: Repaired, cases: Sequence[Case]) -> tuple[Trade, Conflict] | None:
    """Return the first trade that makes one check hold and breaks another, unless no trade helps some check."""
    if repaired.unmoved:
        return None
    before = probe.penalties(repaired.configuration, cases)
    for trade in repaired.trades:
        after, setting = probe.penalties(trade.configuration, cases), trade.move.setting
        fixed = [name for name in before if name not in after]
        broken = [name for name in after if name not in before]
        if fixed and broken:
            sides = Side(fixed[0], trade.move.value), Side(broken[0], repaired.configuration.get(setting))
            return trade, Conflict(setting, *sides)
    return None


def narrowed(probe: Probe, trade: Trade, conflict: Conflict, cases: Sequence[Case], seeds: Sequence[int]) -> Conflict:
    """Move each side's value as near to the other's as its check allows on all seeds."""
    setting, wanted, broken = conflict
    if not isinstance(setting, Number):
        return conflict
    axis = Axis(probe, trade.configuration, setting)

    def side(check: CheckName, passing: Decimal, failing: Decimal) -> Side:
        def counts(name: CheckName) -> bool:
            return name == check or name.id in UNUSABLE

        own = [case for case in cases if case.variant == check.variant]
        value = axis.edge(passing, failing, own, seeds=seeds, counts=counts).value
        if value == passing:  # it has passed on only some seeds
            end = setting.span.high if passing > failing else setting.span.low
            own += siblings_of(own[0], seeds)
            value = axis.edge(end, passing, own, counts=counts).value
        return Side(check, value)

    after = trade.move.value
    before = setting.origin(after) if broken.value is None else setting.nearest(broken.value)
    measured = in_parallel(lambda each: side(*each), [(wanted.check, after, before), (broken.check, before, after)])
    return Conflict(setting, *measured)


def without_minor_changes(probe: Probe, configuration: Configuration, cases: Sequence[Case]) -> Configuration:
    """Drop each change that makes no check hold and gains little. It may be extreme, and readers may copy it."""
    best = probe.penalties(configuration, cases)
    for setting in list(configuration):
        without = changed(configuration, setting, None)
        penalties = probe.penalties(without, cases)
        fails_same_checks = penalties.keys() == best.keys()
        if fails_same_checks and all(penalties[name] - best[name] < _MINOR_GAIN for name in best):
            configuration = without
    return configuration


def risky_fix(advisor: Advisor, probe: Probe, best: Configuration, cases: Sequence[Case]) -> RiskyFix | None:
    """Return what the moves that are never recommended would add to the best configuration."""
    risky = {move.setting for trial in probe.failed(best, cases) for move in advisor.moves(trial) if move.is_risky}
    if not risky:
        return None
    improved = Repair(advisor, probe, cases, lambda _: None, takes_risks=True).improved(best)
    for setting in [each for each in improved if each not in risky]:  # an earlier move may no longer be needed
        without = changed(improved, setting, None)
        if probe.penalties(without, cases).keys() <= probe.penalties(improved, cases).keys():
            improved = without
    without_risk = {setting: value for setting, value in improved.items() if setting not in risky}
    failing, failing_without_risk = in_parallel(lambda each: probe.penalties(each, cases), (improved, without_risk))
    fixed = [name for name in probe.penalties(best, cases) if name in failing_without_risk and name not in failing]
    return RiskyFix(improved, fixed) if fixed else None
