"""Chooses the brokers that the standard failures hit: as few as hold every role that the rehearsals show."""

from __future__ import annotations

from collections import Counter, defaultdict
from collections.abc import Hashable, Iterator, Mapping, Sequence
from typing import NamedTuple

from fencepost.base.ids import TopicPartition
from fencepost.base.key_hash import key_hash
from fencepost.lab.selectors import COORDINATOR_TOPICS
from fencepost.scenario.language.planning import broker_targets as targets
from fencepost.scenario.language.planning.failure_targets import Target, running_clients
from fencepost.scenario.language.planning.planner import PARTITION_COUNTS, internal_topics
from fencepost.scenario.study.rehearsal import ClusterUse, PartitionUse


class _Standing(NamedTuple):
    """A broker's place in a partition at one time."""

    leads: bool
    is_in_sync: bool
    isr_size: int
    replica_count: int


class _Role(NamedTuple):
    """What a broker is to a partition. The loss of either of two brokers with equal roles does the same to it."""

    topic: str
    number: int | None
    """None if the topic's partitions are interchangeable."""
    users: frozenset[str]
    served: frozenset[str]
    standings: tuple[_Standing, ...]
    own_steps: frozenset[str]
    steps_of_replicas: tuple[frozenset[str], ...]


class _Roles:
    """The roles that each target holds on one seed."""

    def __init__(self, use: ClusterUse, *, is_disturbed: bool) -> None:
        self._use, self._plan, self._is_disturbed = use, use.plan, is_disturbed
        self.by_target: defaultdict[Target, set[Hashable]] = defaultdict(set)
        self.depend_on_seed = is_disturbed
        """Whether a broker that is named here might have other roles on another seed."""
        self._sticky_topics = {own.writes for own in use.plan.clients.values() if own.partitioner == "sticky"}
        self._counts = Counter(partition.topic for partition in use.partitions)
        self._stated: defaultdict[str, set[_Role]] = defaultdict(set)
        coordinated = set(self._coordinated_partitions())
        for partition, own in sorted(use.partitions.items()):
            is_internal = partition.topic in PARTITION_COUNTS
            has_own_target = partition in coordinated and not is_disturbed
            if not is_internal or (own.is_written and not has_own_target):
                self._add(partition, own)
        for broker in (broker.name for broker in use.plan.cluster.brokers if broker.name in self._stated):
            # The scenario has put these roles together, so only a broker that has them all can stand in for this one.
            self._name(broker, (frozenset(self._stated[broker]), broker in use.plan.cluster.controllers))
        moving = [*targets.coordinators(use.plan), *([targets.ACTIVE_CONTROLLER] if use.plan.cluster.combined else [])]
        self.by_target.update((target, {target}) for target in moving)

    def _coordinated_partitions(self) -> Iterator[TopicPartition]:
        counts = internal_topics(self._plan.scenario)
        for name, client in running_clients(self._plan).items():
            keys = {"group": targets.group_of(name, client), "txn": client.transactional_id or name}
            for kind, topic in COORDINATOR_TOPICS.items():
                if (key := keys[kind]) is not None:
                    yield TopicPartition(topic, key_hash(key) % counts[topic])

    def _add(self, partition: TopicPartition, use: PartitionUse) -> None:
        topic = self._plan.scenario.cluster.topics.get(partition.topic)
        is_interchangeable = partition.topic not in PARTITION_COUNTS and partition.topic not in self._sticky_topics
        number = None if is_interchangeable or not use.is_written else partition.partition
        roles = {broker: self._role(broker, partition.topic, number, use) for broker in _replicas(use)}
        if topic is not None and topic.replicas:
            for broker, role in roles.items():
                self._stated[broker].add(role)
            self.depend_on_seed |= number is not None
            return
        if not self._is_disturbed:
            leader = use.placements[0].leader
            if number is None:
                self._add_moving_roles(partition, use)
            is_needed = {broker: bool(role.served) for broker, role in roles.items()} | {leader: number is not None}
            roles = {broker: role for broker, role in roles.items() if is_needed[broker]}
        for broker, role in roles.items():
            self._name(broker, role)
            self.depend_on_seed = True

    def _add_moving_roles(self, partition: TopicPartition, use: PartitionUse) -> None:
        """Add the targets that find a partition's leader and a follower on any seed."""
        subjects = {(partition.topic, user) for user in (*use.users, None)}
        self.by_target[targets.leader(partition)] = {("leads", *subject) for subject in subjects}
        has_mere_followers = self._counts[partition.topic] < len(use.placements[0].replicas)
        if has_mere_followers:
            self.by_target[targets.follower(partition)] = {("follows", *subject) for subject in subjects}

    def _role(self, broker: str, topic: str, number: int | None, use: PartitionUse) -> _Role:
        standings = tuple(
            _Standing(broker == each.leader, broker in each.isr, len(each.isr), len(each.replicas))
            for each in use.placements
        )
        steps = {name: frozenset(self._use.steps[name]) for name in _replicas(use)}
        served = frozenset(use.served.get(broker, ()))
        return _Role(topic, number, use.users, served, standings, steps[broker], tuple(steps.values()))

    def _name(self, broker: str, role: Hashable) -> None:
        if self._use.process_states[broker] != {"down"}:
            self.by_target[targets.by_name(broker)].add(role)


def _replicas(use: PartitionUse) -> list[str]:
    return list(dict.fromkeys(broker for placement in use.placements for broker in placement.replicas))


def choose_brokers(uses: Sequence[ClusterUse], *, is_exact: bool) -> list[Target]:
    """Return targets that hold every role in every rehearsal, or else every broker if that is no more.

    Unless the cases run exactly as the rehearsals did, a role that depends on the seed needs every broker too.
    """
    is_disturbed = any(use.is_disturbed for use in uses)
    all_roles = [_Roles(use, is_disturbed=is_disturbed) for use in uses]
    chosen: list[Target] = []
    for roles in all_roles:
        chosen += _further_targets(roles.by_target, chosen)
    is_complete = all(use.is_complete for use in uses)
    brokers = _reachable_brokers(uses, is_known=is_exact and is_complete)
    may_miss_roles = not is_exact and any(roles.depend_on_seed for roles in all_roles)
    if may_miss_roles or not is_complete or len(chosen) >= len(brokers):
        return list(brokers.values())
    return [brokers.get(target.selector, target) for target in chosen] or list(brokers.values())[:1]


def _further_targets(roles: Mapping[Target, set[Hashable]], chosen: Sequence[Target]) -> list[Target]:
    """Return targets for the roles that the chosen ones lack. Each is the first that has most of the rest."""
    missing = set[Hashable]().union(*roles.values()).difference(*(roles.get(target, ()) for target in chosen))
    further = []
    while missing:
        further.append(best := max(roles, key=lambda target: len(roles[target] & missing)))
        missing -= roles[best]
    return further


def _reachable_brokers(uses: Sequence[ClusterUse], *, is_known: bool) -> dict[str, Target]:
    """Return the target for each broker that a failure may find running. In unknown runs, other brokers may be down."""
    states = defaultdict[str, set[str]](set)
    for use in uses:
        for broker, own in use.process_states.items():
            states[broker] |= own
    if not is_known and any(own != {"running"} for own in states.values()):
        return {broker: targets.if_running(broker) for broker in states}
    return {
        broker: targets.by_name(broker) if own == {"running"} else targets.if_running(broker)
        for broker, own in states.items()
        if own != {"down"}
    }
