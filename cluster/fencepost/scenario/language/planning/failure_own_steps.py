"""What a scenario's own steps do to the brokers and clients that its standard failures meet."""

from __future__ import annotations

from typing import NamedTuple

from fencepost.base.config.configs import Configs
from fencepost.lab.faults.actions import FaultAction
from fencepost.lab.selectors import Name, Pick, Selector, parts_of
from fencepost.scenario.language.keys.failures import FAILURE_STEP
from fencepost.scenario.language.planning.plan import Plan, PlannedStep

_PLACEMENT_VERBS = ("add-partitions", "elect", "reassign")
_HALTING_VERBS = ("kill", "pause", "stop")


class TopicSize(NamedTuple):
    """How many partitions a topic begins with, and how many replicas each has."""

    partitions: int
    replication_factor: int


def own_steps(plan: Plan) -> list[PlannedStep]:
    """Return the steps that do not follow the failure."""
    followers = {FAILURE_STEP}
    while further := {step.id for step in plan.steps if step.after and step.after.step in followers} - followers:
        followers |= further
    return [step for step in plan.steps if step.id not in followers]


def changes_brokers(plan: Plan) -> bool:
    """Whether a step may make brokers differ that are alike at the start."""
    steps = [step for step in plan.steps if step.id != FAILURE_STEP]
    return any(step.verb in _PLACEMENT_VERBS or _node_selectors(plan, step) for step in steps)


def later_halts(plan: Plan, failure_us: int) -> list[str]:
    """Return the steps that may halt a node after a failure, and can miss only if that node is not running."""
    found = []
    for step in plan.steps:
        is_earlier = step.at_us is not None and step.at_us < failure_us and step.every is None
        if step.verb in _HALTING_VERBS and step.id != FAILURE_STEP and step.when is None and not is_earlier:
            parts = [part for selector in _node_selectors(plan, step) for part in parts_of(selector)]
            if parts and all(isinstance(part, Name | Pick) for part in parts):
                found.append(step.id)
    return found


def topic_size(plan: Plan, name: str | None) -> TopicSize:
    """Return the size of a topic that is stated, or that a step creates."""
    if stated := plan.scenario.cluster.topics.get(name or ""):
        return TopicSize(stated.partitions, stated.replication_factor)
    operations = (step.argument("create-topic") for step in plan.scenario.steps)
    created = next((operation.spec() for operation in operations if operation and operation.topic == name), None)
    if created is None:
        return TopicSize(1, 1)
    if created.replication_factor > 0:
        return TopicSize(created.partitions, created.replication_factor)
    configs = Configs.of({**plan.cluster.presets, **plan.cluster.properties}, plan.cluster.profile)
    return TopicSize(created.partitions, configs.integer("default.replication.factor"))


def started_clients(plan: Plan) -> set[str]:
    """Return the stated clients that a step starts, whatever becomes of the failure."""
    starts = (step.action for step in own_steps(plan) if step.verb == "start" and isinstance(step.action, FaultAction))
    names = {selector.text for action in starts for selector in action.selectors() if isinstance(selector, Name)}
    return {plan.stated_name(name) for name in names if name in plan.clients or name in plan.stated_clients}


def _node_selectors(plan: Plan, step: PlannedStep) -> list[Selector]:
    """Return the selectors of a fault that can match a node."""
    if not isinstance(step.action, FaultAction):
        return []
    clients = {Name(name) for name in (*plan.stated_clients, *plan.clients, "clients")}
    return [selector for selector in step.action.selectors() if selector not in clients]
