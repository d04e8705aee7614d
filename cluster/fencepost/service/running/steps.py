"""Tracks the progress of a schedule from the trace."""

from __future__ import annotations

from collections.abc import Iterable, Sequence

from fencepost.analysis.cluster.handlers import dispatch
from fencepost.analysis.cluster.steps import Steps
from fencepost.base.fault_catalogue import BY_VERB
from fencepost.base.retriable_errors import ALL_RETRIABLE, ERROR_SETS, RETRIABLE_ERRORS
from fencepost.base.trace.events import PartitionMetadataApplied, Traced, base_step
from fencepost.lab.faults.actions import FaultAction
from fencepost.lab.operations.models import CreateTopic
from fencepost.scenario.language.planning.plan import HealAction, OperationAction, PlannedStep
from fencepost.service.recording.activity import InjectedFault
from fencepost.service.recording.recording import OUTAGE


class StepProgress:
    """Tracks which steps have fired and ended. A fault of one of the `dependencies` is not an outage of Kafka."""

    def __init__(self, steps: Sequence[PlannedStep], dependencies: Iterable[str] = ()) -> None:
        self._dependencies = set(dependencies)
        self._steps = {step.id: step for step in steps}
        self._record = Steps()
        self._fired, self._ended, self._hits = self._record.executions, self._record.outcomes, self._record.hits
        self._topics: set[str] = set()

    def on_event(self, traced: Traced) -> None:
        dispatch(self._record.handlers, traced)
        if isinstance(traced.event, PartitionMetadataApplied):
            self._topics.add(traced.event.topic)

    def has_begun(self) -> bool:
        """Whether the unconditional steps at 0s have taken effect."""
        first = (step for step in self._steps.values() if step.at_us == 0 and step.when is None)
        return all(step.id in self._ended or self._has_taken_effect(step) for step in first)

    def _has_taken_effect(self, step: PlannedStep) -> bool:
        if isinstance(step.action, OperationAction) and isinstance(step.action.operation, CreateTopic):
            return step.action.operation.topic in self._topics  # or the program could create it first
        return step.id in self._fired

    def has_fired(self, step: str) -> bool:
        """Whether a step with this ID has fired."""
        return step in self._fired

    def is_over(self) -> bool:
        """Whether nothing is left to wait for: all steps are done, or a required one has failed."""
        steps = self._steps.values()
        return any(self._has_failed(step) and not step.is_optional for step in steps) or all(map(self._is_done, steps))

    def _is_done(self, step: PlannedStep) -> bool:
        """Whether a step has completed. Firing is not enough: it fires before it acts, and could be interrupted."""
        if step.every is not None:
            return False
        if step.id in self._ended:
            return True
        if step.id not in self._fired or step.lasts_us is not None or step.verb == "rolling-restart":
            return False
        if isinstance(step.action, HealAction) and step.action.step in self._fired:
            kind = BY_VERB.get(self._fired[step.action.step].event.action)
            return step.action.step in self._ended or kind is None or not kind.is_lasting
        return step.verb != "restart" or step.id in self._hits

    def is_waiting_for(self, value: str) -> bool:
        """Whether a step that is due waits for a condition on `value`, such as `working(billing)`."""
        return bool(self.waiting_for(value))

    def waiting_for(self, value: str) -> set[str]:
        """Return the IDs of the steps that are due, and wait for a condition on `value`."""
        waiting = set()
        for step in self._steps.values():
            if step.when is not None and step.id not in self._fired and step.id not in self._ended:
                is_due = step.after is None or step.after.step in (self._ended if step.after.is_end else self._fired)
                if is_due and any(term.text == value for term in step.when.terms):
                    waiting.add(step.id)
        return waiting

    def has_awaited(self, value: str) -> bool:
        """Whether a step with a condition on `value` has fired."""
        conditions = (step.when for step in self._steps.values() if step.when is not None and step.id in self._fired)
        return any(term.text == value for condition in conditions for term in condition.terms)

    def faults(self) -> list[InjectedFault]:
        """Return the faults so far."""
        injected: list[InjectedFault] = []
        outage = self._steps.get(OUTAGE)
        for name, execution in self._fired.items():
            step, fired, start_us = self._steps.get(base_step(name)), execution.event, execution.fired_us
            if step is not None and isinstance(step.action, FaultAction):
                settings = step.action.settings
                label = f"{step.verb} {', '.join(settings.get('apis') or fired.targets)}"
                label += f" with {settings['error']}" if "error" in settings else ""
                is_outage = outage is not None and outage.action == HealAction(name)
                injected.append(
                    InjectedFault(
                        label,
                        is_outage and self._dependencies.isdisjoint(fired.targets),
                        start_us,
                        execution.ended_us if BY_VERB[step.verb].is_lasting else start_us,
                        affects_traffic=BY_VERB[step.verb].ends_process == "no" and step.verb != "pause",
                    )
                )
        return injected

    def injected_errors(self) -> dict[str, int]:
        """Return the errors of the faults so far, with the time at which the first fault with each one began."""
        starts_us: dict[str, int] = {}
        for name, execution in self._fired.items():
            step = self._steps.get(base_step(name))
            if step is not None and isinstance(step.action, FaultAction) and "error" in step.action.settings:
                starts_us.setdefault(step.action.settings["error"], execution.fired_us)
        return starts_us

    def retriable_apis(self) -> list[str]:
        """Return the APIs that the faults so far were to give every retriable error."""
        faults = self._faults_with_error_sets()
        return [api for fault in faults for api in fault.settings.get("apis") or RETRIABLE_ERRORS]

    def withholds_errors(self) -> bool:
        """Whether one of those faults omits the errors that can fail a correct service."""
        return any(fault.settings["error"] != ALL_RETRIABLE for fault in self._faults_with_error_sets())

    def _faults_with_error_sets(self) -> list[FaultAction]:
        actions = (step.action for step in self._steps.values() if step.id in self._fired)
        return [
            action
            for action in actions
            if isinstance(action, FaultAction) and action.settings.get("error") in ERROR_SETS
        ]

    def shortfall(self, *, actions_only: bool = False) -> str:
        """Return why the schedule did not run as described, or an empty string."""
        for step in self._steps.values():
            if step.is_optional or (actions_only and step.action is None):
                continue
            if self._hits.get(step.id) == 0:
                return f"the fault of step {step.id} hit nothing"
            if step.id not in self._fired:
                return f"step {step.id} never ran" + (f": it waited for {step.when.text}" if step.when else "")
            if self._has_failed(step):
                return f"step {step.id} failed ({self._ended[step.id]})"
        if self._hits and not any(self._hits.values()) and len(self._hits) == len(self.faults()):
            return "no fault hit anything"
        return ""

    def _has_failed(self, step: PlannedStep) -> bool:
        return step.id in self._ended and self._ended[step.id] not in ("healed", "met")
