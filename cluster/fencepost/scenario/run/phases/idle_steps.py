"""Notices the `start`, `resume` and `quota` steps that changed nothing.

Such a step omits no fault, so it does not change the verdict. An idle `start` usually means that another process stays
down, and a generous quota is a valid experiment.
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping

from fencepost.analysis.cluster.steps import Steps
from fencepost.analysis.report.remarks import Remark
from fencepost.lab.faults.fault import FaultRecord
from fencepost.lab.faults.injector import BACK, FaultInjector
from fencepost.lab.operations.models import Quota
from fencepost.scenario.language.planning.plan import OperationAction, PlannedStep

_UNDONE_BY = {fault: verb for verb in ("start", "resume") for fault in BACK[verb]}


class IdleSteps:
    """`fired` has the step of each firing so far, by the ID of its fault."""

    def __init__(self, faults: FaultInjector, fired: Mapping[str, PlannedStep]) -> None:
        self._faults, self._fired = faults, fired
        self._reasons: dict[str, str] = {}
        self._effective: set[str] = set()

    def record(self, step: PlannedStep, firing: FaultRecord) -> None:
        """Call this after each firing of a step."""
        if firing.verb not in _UNDONE_BY.values() or step.is_optional:
            return
        if any(firing.reached.values()):
            self._effective.add(step.id)
        elif step.id not in self._reasons:
            self._reasons[step.id] = self._reason(firing.verb, firing.order.names)

    def remarks(self) -> list[Remark]:
        """Return a remark for each step of which no firing had an effect."""
        idle = [step for step in self._reasons if step not in self._effective]
        return [Remark("missed", f"step {step} did nothing: {self._reasons[step]}", step) for step in idle]

    def _reason(self, verb: str, names: tuple[str, ...]) -> str:
        if absent := [name for name in names if not self._faults.is_member(name)]:
            return f"{_were(tuple(absent))} not in the cluster. Use add-broker"
        holding = [fault for fault in self._faults.active if fault.verb in _UNDONE_BY]
        for fault in holding:
            if _UNDONE_BY[fault.verb] != verb and not set(names).isdisjoint(fault.targets):
                return f"{verb} does not undo {fault.verb}. Write `{_UNDONE_BY[fault.verb]}:` instead"
        state = f"{_were(names)} {'already running' if verb == 'start' else 'not paused'}"
        remedies = (self._remedy(fault) for fault in reversed(holding))
        return state + next(filter(None, remedies), "")

    def _remedy(self, fault: FaultRecord) -> str:
        """Say how to bring back the targets of a fault, unless it ends by itself."""
        step = self._fired.get(fault.fault_id)
        if step is None or step.lasts_us is not None:
            return ""
        verb = _UNDONE_BY[fault.verb]
        left = f", and {_were(fault.targets)} still {'down' if verb == 'start' else 'paused'}"
        if step.remember is not None:
            return f"{left}. Write `{verb}: ${step.remember}`"
        return f"{left}. Add `for: 5s` to step {step.id}, or add `as: victim` to it and write `{verb}: $victim`"


def idle_quotas(fired: Mapping[str, PlannedStep], moments: Steps) -> Iterator[Remark]:
    """Yield a remark for each step that set a quota which then delayed no request."""
    for step in {step.id: step for step in fired.values()}.values():
        quota = step.action.operation if isinstance(step.action, OperationAction) else None
        fired_us = moments.fired_us(step.id)
        if not isinstance(quota, Quota) or fired_us is None or step.is_optional or step.id in moments.refused:
            continue
        has_delayed = [
            moments.has_throttled(quota.client, rate, fired_us, is_produce=is_produce)
            for rate, is_produce in ((quota.producer_byte_rate, True), (quota.consumer_byte_rate, False))
            if isinstance(rate, int)
        ]
        if has_delayed and not any(has_delayed):
            yield Remark("ignored", f"the quota of step {step.id} delayed no request", step.id)


def _were(names: tuple[str, ...]) -> str:
    return f"{', '.join(names)} {'was' if len(names) == 1 else 'were'}"
