"""Classifies the planned steps of a schedule by what they wait for and what they strike."""

from __future__ import annotations

from fencepost.lab.faults.actions import FaultAction
from fencepost.lab.selectors import COORDINATOR_TOPICS, Name, RoleOf, Selector
from fencepost.scenario.explore.application_faults import TARGETS
from fencepost.scenario.language.planning.plan import PlannedStep
from fencepost.scenario.language.programs.program import PROGRAM_VALUES
from fencepost.service.suite.schedules import SERVICE, FaultSchedule

FIRST_INSTANCE, SECOND_INSTANCE = f"{SERVICE}-1", f"{SERVICE}-2"
OUTPUT_PARTITION = "output-0"
ALL_BROKERS = Name("brokers")

_SERVICE_PROCESSES = Name(SERVICE), Name(FIRST_INSTANCE), Name(SECOND_INSTANCE)
_COORDINATORS = [RoleOf("leader", f"{topic}-0") for topic in COORDINATOR_TOPICS.values()]


def awaits(step: PlannedStep, term: str) -> bool:
    """Whether a step's condition has this term. For example, `lag(output-0) > 0` has `lag(output-0)`."""
    return step.when is not None and any(own.text == term for own in step.when.terms)


def awaits_service(step: PlannedStep, *functions: str) -> bool:
    """Whether a step's condition calls one of these functions on the service. The default is any function."""
    return any(awaits(step, f"{function}({SERVICE})") for function in functions or PROGRAM_VALUES)


def awaits_traffic(step: PlannedStep) -> bool:
    """Whether a step's condition can become true only if the application gets input."""
    return awaits_service(step, "working", "hits", "commits") or awaits(step, f"lag({OUTPUT_PARTITION})")


def is_fault(step: PlannedStep) -> bool:
    """Whether a step injects a fault."""
    return isinstance(step.action, FaultAction)


def faults_of(schedule: FaultSchedule) -> list[PlannedStep]:
    """Return the steps that inject a fault."""
    return list(filter(is_fault, schedule.steps))


def targets_of(step: PlannedStep) -> list[Selector]:
    """Return the selectors of a step's fault, including both ends of a link."""
    return list(step.action.selectors()) if isinstance(step.action, FaultAction) else []


def target_kind(fault: PlannedStep) -> str:
    """Return the key of TARGETS that a fault belongs to."""
    for kind in ("links", "requests"):
        if fault.verb in TARGETS[kind]:
            return kind
    target = targets_of(fault)[0]
    if target in _SERVICE_PROCESSES:
        return "clients"
    return "coordinators" if target in _COORDINATORS else "brokers"


def strikes_broker(fault: PlannedStep) -> bool:
    """Whether a fault takes a broker down."""
    return target_kind(fault) in ("brokers", "coordinators")


def needs_spare_broker(schedule: FaultSchedule) -> bool:
    """Whether the application must keep writing while a broker is down. It cannot if a step strikes all of them."""
    return any(strikes_broker(step) and targets_of(step) != [ALL_BROKERS] for step in faults_of(schedule))


def strikes_output(fault: PlannedStep) -> bool:
    """Whether a fault is aimed at the replicas of the application's output."""
    return any(isinstance(target, RoleOf) and target.argument == OUTPUT_PARTITION for target in targets_of(fault))
