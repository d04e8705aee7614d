"""Orders the changes that helped, so that the first is the best advice."""

from __future__ import annotations

from enum import Enum

from fencepost.analysis.report.figures.definitions import Figure
from fencepost.analysis.report.figures.measurement import has_lower_bound, values_of
from fencepost.scenario.why.experiment import Experiment, Tested
from fencepost.scenario.why.harm import DAMAGE, SEND_ERRORS

_KINDS = ("setting", "remedy", "step", "client")
"""The order of changes with the same effect. Undoing the scenario's own setting precedes adding one."""

_FORMS_OF_WAITING = ("wait", "stall")
"""A reader's harm is a stall, and not a wait, once it is shorter than its first join."""


class Advice(Enum):
    """The ways in which a change can help, in the order of the table. Each value is the title of a section."""

    CURE = "Settings that remove the harm"
    RELIEF = "Settings that reduce the harm"
    TRADE = "Settings that give up a guarantee, or cause a harm as bad"
    LESSER_RELIEF = "Settings that reduce only a lesser harm"
    POSTPONEMENT = "Settings that may only postpone the harm"
    PLACEMENT = "Settings that may only move a coordinator away from the fault"
    WORKLOAD = "Changes to the workload or the hardware"
    CAUSE = "Faults and clients that the harm needs"
    FACTOR = "Faults and clients that add to a harm"


def helpful(experiment: Experiment) -> list[Tested]:
    """Return the changes that reduced a harm on every seed, the largest effect on the worst harm first."""
    decided = [tested for tested in experiment.tested if experiment.is_decided(tested)]
    helping = [tested for tested in decided if experiment.may_help(tested) and not tested.dodges_fault]
    by_step = {tested.change.steps: _effect(experiment, tested) for tested in helping if tested.change.steps}

    def is_due_to_a_step(tested: Tested) -> bool:
        """Whether a client's omission also omitted a step that has the same effect alone."""
        change, effect = tested.change, _effect(experiment, tested)
        return change.kind == "client" and any(by_step.get((step,), []) >= effect for step in change.dependents)

    def rank(tested: Tested) -> tuple[object, ...]:
        change = tested.change
        largest_effect_first = [-share for share in _effect(experiment, tested)]
        moves_coordinator = change.origin == "placement"
        return largest_effect_first, moves_coordinator, _KINDS.index(change.kind), len(change.dependents)

    return sorted((tested for tested in helping if not is_due_to_a_step(tested)), key=rank)


def by_advice(experiment: Experiment) -> dict[Advice, list[Tested]]:
    """Return the helpful changes of each section that has any."""
    sections: dict[Advice, list[Tested]] = {advice: [] for advice in Advice}
    for tested in helpful(experiment):
        sections[_advice(experiment, tested)].append(tested)
    sections[Advice.CURE].sort(key=lambda tested: _rank_of_cure(experiment, tested))
    sections[Advice.LESSER_RELIEF].sort(key=experiment.is_trade)
    for changes in sections.values():
        changes.sort(key=lambda tested: tested.risks_fencing)
    return {advice: changes for advice, changes in sections.items() if changes}


def _effect(experiment: Experiment, tested: Tested) -> list[float]:
    reduction = experiment.baseline.reduction
    return [0 if figure in tested.unrelated else reduction(figure, tested.harms) for figure in experiment.repeatable]


def _advice(experiment: Experiment, tested: Tested) -> Advice:
    worst, removes_harm = experiment.repeatable[0], _removes_harm(experiment, tested)
    if not tested.change.is_setting:
        return Advice.CAUSE if removes_harm else Advice.FACTOR
    if tested.change.origin == "workload":
        return Advice.WORKLOAD
    if tested.change.origin == "placement":
        return Advice.PLACEMENT
    if tested.delays_discovery:
        return Advice.POSTPONEMENT
    if not experiment.reduces(tested, worst):
        return Advice.LESSER_RELIEF
    if experiment.is_trade(tested):
        return Advice.TRADE
    if worst.kind in SEND_ERRORS and has_lower_bound(Figure("wait", worst.subject, "producer"), tested.harms):
        return Advice.POSTPONEMENT  # the sends that still waited could fail too
    return Advice.CURE if removes_harm and not tested.is_unreliable else Advice.RELIEF


def _rank_of_cure(experiment: Experiment, tested: Tested) -> tuple[bool, ...]:
    """A remedy for damaged records rules the damage out. Another setting may only outlast this run's fault."""
    added, origin = experiment.added_harms(tested), tested.change.origin
    harms_records = any(figure.kind in (*DAMAGE, "repeated") for figure in added)
    rules_out_damage = origin == "standard" and experiment.repeatable[0].kind in DAMAGE
    has_cost = bool(added or tested.weakened) and not rules_out_damage
    return harms_records, not rules_out_damage, origin == "bundle", has_cost, origin == "probe"


def _removes_harm(experiment: Experiment, tested: Tested) -> bool:
    """Whether no run with a change has the worst harm, or waits longer than the healthy runs without some step."""
    worst = experiment.repeatable[0]
    if not experiment.reduces(tested, worst):
        return False
    healthy = [other for other in experiment.tested if other.change.kind == "step" and _lacks(worst, other)]
    usual = max((run.amount(worst) for other in healthy for run in other.harms), default=0)
    is_usual_wait = worst.role == "producer" and not worst.exceeds(max(values_of(worst, tested.harms)), usual)
    return _lacks(worst, tested) or is_usual_wait


def _lacks(harm: Figure, tested: Tested) -> bool:
    kinds = _FORMS_OF_WAITING if harm.kind in _FORMS_OF_WAITING else (harm.kind,)
    return not any(harm._replace(kind=kind) in run.harmful for kind in kinds for run in tested.harms)
