"""Keeps a fault on the same role in every run of an experiment.

`kill: b1` may do its harm only because b1 leads a partition. A setting that gives that role to another process spares
the partition in this scenario, but the next crash can hit the new leader. So a run whose fault missed the role is
repeated with the names exchanged. It has the same seed, and so the same holder of the role when the fault fires.

Only the first faults of an account count, because the roles after those are a result of the settings.
"""

from __future__ import annotations

import re
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass
from typing import Any, Literal, NamedTuple

from fencepost.analysis.account.link import Account
from fencepost.analysis.account.of_group import ownerships
from fencepost.analysis.account.reason import last_by
from fencepost.analysis.account.run import IndexedRun
from fencepost.base.fault_catalogue import BY_VERB
from fencepost.base.ids import TopicPartition
from fencepost.base.trace import events
from fencepost.base.trace.selection import select
from fencepost.lab.faults.actions import FaultAction
from fencepost.lab.selectors import COORDINATOR_TOPICS, Name, RoleOf, parts_of
from fencepost.scenario.language.document import Document
from fencepost.scenario.language.planning.plan import Plan, PlannedStep, ScaleAction

_METADATA = "__cluster_metadata-0"
"""The partition that the active controller leads."""


class Role(NamedTuple):
    """`subject` is a group, a transactional ID or a topic. Partitions of one topic are interchangeable."""

    kind: Literal["owner", "coordinator", "leader", "controller"]
    subject: str = ""


class Holder(NamedTuple):
    """A client or node that has a role for one partition."""

    role: Role
    partition: str
    name: str


@dataclass(frozen=True, slots=True)
class Firing:
    """The first firing of a step, and the holders of all roles just before it."""

    step: str
    time_us: int
    targets: tuple[str, ...]
    holders: tuple[Holder, ...]

    def holders_of(self, role: Role) -> list[str]:
        """Return the processes that had a role."""
        return [holder.name for holder in self.holders if holder.role == role]


class TargetRole(NamedTuple):
    """A role that a step hit in the run to explain, and the `victim` that had it."""

    step: str
    role: Role
    victim: str


def steps_that_can_miss(plan: Plan) -> list[str]:
    """Return the steps whose targets may have other roles in another run."""
    return [step.id for step in plan.steps if _can_miss(plan, step)]


def _can_miss(plan: Plan, step: PlannedStep) -> bool:
    if not isinstance(step.action, FaultAction):
        return isinstance(step.action, ScaleAction)
    producers = [name for name, client in plan.clients.items() if client.produce]
    parts = [part for selector in step.action.selectors() for part in parts_of(selector)]
    has_rack = any(isinstance(part, RoleOf) and part.function == "rack" for part in parts)
    names = {part.text for part in parts if isinstance(part, Name)}
    return has_rack or bool(names - {"active-controller", "rest", *producers})


def firings_of(plan: Plan, trace: Sequence[events.Traced]) -> tuple[Firing, ...]:
    """Return the firings of the steps that can miss a role."""
    if not (steps := steps_that_can_miss(plan)):
        return ()
    run = IndexedRun(trace, 0)
    firings: dict[str, Firing] = {}
    for fired in run.all(events.StepFired):
        step = events.base_step(fired.event.step)
        if step in steps and step not in firings:
            holders = tuple(_holders(plan, run, fired.time_us - 1))
            firings[step] = Firing(step, fired.time_us, fired.event.targets, holders)
    return tuple(firings.values())


def _holders(plan: Plan, run: IndexedRun, time_us: int) -> Iterator[Holder]:
    """Yield the most specific roles first. A partition without records gives none."""

    def leader(role: Role, key: TopicPartition | None) -> Iterator[Holder]:
        if key is not None and (state := last_by(run.states(key), time_us)) and state.event.leader in run.names:
            yield Holder(role, str(key), run.name(state.event.leader))

    written = _written_partitions(plan, run)
    groups = dict.fromkeys(client.group for client in plan.clients.values() if client.group)
    for group in groups:
        for partition, changes in ownerships(run, group).items():
            earlier = [change for change in changes if change.time_us <= time_us]
            if earlier and TopicPartition.parse(partition) in written:
                yield Holder(Role("owner", group), partition, earlier[-1].client)
    transactional_ids = (client.transactional_id for client in plan.clients.values() if client.transactional_id)
    for kind, names in (("group", groups), ("txn", transactional_ids)):
        for name in names:
            yield from leader(Role("coordinator", name), run.coordinator_partition(COORDINATOR_TOPICS[kind], name))
    for key in written:
        yield from leader(Role("leader", key.topic), key)
    if active := last_by(run.all(events.ControllerActivated), time_us):
        yield Holder(Role("controller"), _METADATA, active.node)


def _written_partitions(plan: Plan, run: IndexedRun) -> list[TopicPartition]:
    written = {(one.event.topic, one.event.partition) for one in select(run.trace, events.RecordSent)}
    written |= {(one.event.topic, one.event.partition) for one in select(run.trace, events.RecordAcknowledged)}
    keys = (key for topic in plan.cluster.topics for key in run.partitions(topic.name))
    return [key for key in keys if (key.topic, key.partition) in written]


def target_roles_of(accounts: Sequence[Account], firings: Sequence[Firing]) -> tuple[TargetRole, ...]:
    """Return one role for each victim of the accounts' first faults, if it had one for a partition that they name."""
    target_roles: dict[tuple[str, str], TargetRole] = {}
    for account in accounts:
        steps = set(map(events.base_step, account.steps))
        own = [firing for firing in firings if firing.step in steps]
        partitions = _partitions_of(account)
        for firing in (firing for firing in own if firing.time_us == own[0].time_us):
            for role, partition, name in firing.holders:
                if name in firing.targets and partition in partitions:
                    target_roles.setdefault((firing.step, name), TargetRole(firing.step, role, name))
    return tuple(target_roles.values())


def _partitions_of(account: Account) -> set[str]:
    partitions = {partition for link in account.links for partition in link.partitions}
    if account.harm is not None:
        partitions.add(account.harm.partition)
    if any(link.kind in ("controller", "controller-election") for link in account.links):
        partitions.add(_METADATA)
    return partitions


def missed_roles(target_roles: Sequence[TargetRole], firings: Sequence[Firing]) -> list[tuple[TargetRole, Firing]]:
    """Return the target roles whose step fired, and hit no holder of the role."""
    pairs = (
        (target_role, firing) for target_role in target_roles for firing in firings if firing.step == target_role.step
    )
    return [
        (target_role, firing)
        for target_role, firing in pairs
        if set(firing.targets).isdisjoint(firing.holders_of(target_role.role))
    ]


def retargeting(document: Document, missed: Sequence[tuple[TargetRole, Firing]]) -> Document:
    """Return the patch with which the steps hit the roles that they missed. It is empty if there is no such patch."""
    exchanged: dict[str, str] = {}
    for target_role, firing in missed:
        holder = next(iter(firing.holders_of(target_role.role)), None)
        spared = firing.targets[0] if len(firing.targets) == 1 else target_role.victim
        if holder is not None and spared in firing.targets and exchanged.keys().isdisjoint((holder, spared)):
            exchanged |= {spared: holder, holder: spared}
    targets = {firing.step: list(firing.targets) for _, firing in missed}
    steps = {}
    for step in document.get("steps", ()):
        for verb in step.keys() & BY_VERB.keys():
            is_listed = step["id"] in targets and BY_VERB[verb].takes == "nodes"
            argument = targets[step["id"]] if is_listed else step[verb]
            if (renamed := _renamed(argument, exchanged)) != argument:
                steps[step["id"]] = {verb: renamed}
    return {"steps": steps} if steps else {}


def _renamed(argument: Any, names: Mapping[str, str]) -> Any:
    if isinstance(argument, dict):
        return {side: _renamed(members, names) for side, members in argument.items()}
    if isinstance(argument, list):
        return [_renamed(item, names) for item in argument]
    if isinstance(argument, str):
        return re.sub(r"(?<![\w$.:])\w(?:[\w.:]|-(?!>))*", lambda word: names.get(word[0], word[0]), argument)
    return argument
