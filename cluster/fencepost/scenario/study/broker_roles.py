"""Chooses the brokers that the standard failures hit: as few as hold every role that the rehearsals show.

If the cluster stays as it began, selectors such as `leader(orders-0)` find most roles on any seed. If it is disturbed,
as by the scenario's own steps, any replica may matter, and targets are brokers by name. Of the brokers that share a
role, only the busiest count, because their loss affects the most records.
"""

from __future__ import annotations

from collections import Counter, defaultdict
from collections.abc import Hashable, Iterable, Iterator, Mapping, Sequence
from typing import NamedTuple

from fencepost.base.ids import TopicPartition
from fencepost.base.key_hash import key_hash
from fencepost.lab.selectors import COORDINATOR_TOPICS
from fencepost.scenario.language.planning import broker_targets as targets
from fencepost.scenario.language.planning.failure_targets import Target, running_clients
from fencepost.scenario.language.planning.planner import PARTITION_COUNTS, internal_topics
from fencepost.scenario.study.rehearsal import ClusterUse, Hit, PartitionUse

_CLEARLY_BUSIER = 1.25


class _ReplicaState(NamedTuple):
    """The state of a broker's replica, and of its partition, at one time."""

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
    states: tuple[_ReplicaState, ...]
    own_steps: frozenset[Hit]
    steps_of_replicas: tuple[frozenset[Hit], ...]


class _Roles:
    """The roles that each target holds on one seed."""

    def __init__(self, use: ClusterUse, *, is_disturbed: bool) -> None:
        self._use, self._plan, self._is_disturbed = use, use.plan, is_disturbed
        self.depend_on_seed = is_disturbed
        """Whether a broker that is named here might have other roles on another seed."""
        self._held: defaultdict[Target, dict[Hashable, int]] = defaultdict(dict)
        """The roles of each target, each with the records that its broker took in the role's topics."""
        self._sticky_topics = {own.writes for own in use.plan.clients.values() if own.partitioner == "sticky"}
        self._counts = Counter(partition.topic for partition in use.partitions)
        self._produced = defaultdict[str, Counter[str]](Counter)
        for partition, own in use.partitions.items():
            self._produced[partition.topic].update(own.produced)
        self._stated: defaultdict[str, set[_Role]] = defaultdict(set)
        self._add_partitions()
        self._add_brokers()
        moving = [*targets.coordinators(use.plan), *([targets.ACTIVE_CONTROLLER] if use.plan.cluster.combined else [])]
        self._held.update((target, {target: 0}) for target in moving)

    def by_target(self) -> dict[Target, set[Hashable]]:
        """Return the roles of each target, except those that a clearly busier one has too."""
        most = Counter[Hashable]()
        for held in self._held.values():
            most |= Counter(held)
        return {  # a rehearsal may end just before a broker's next record
            target: {role for role, records in held.items() if most[role] <= records * _CLEARLY_BUSIER + 1}
            for target, held in self._held.items()
        }

    def _add_partitions(self) -> None:
        found_by_selector = set() if self._is_disturbed else set(self._coordinated_partitions())
        for partition, use in sorted(self._use.partitions.items()):
            is_idle_internal = partition.topic in PARTITION_COUNTS and not use.is_written
            if not is_idle_internal and partition not in found_by_selector:
                self._add_partition(partition, use)

    def _add_brokers(self) -> None:
        cluster = self._plan.cluster
        voters = cluster.controllers if cluster.combined else ()
        may_lose_quorum = len(voters) == 2 or any(self._use.steps[voter] for voter in voters)
        for broker in (broker.name for broker in cluster.brokers):
            if roles := self._stated.get(broker):
                # The scenario has put these roles together, so only a broker with them all can stand in for this one.
                self._name(broker, (frozenset(roles), broker in voters), {role.topic for role in roles})
            if broker in self._use.checked_names or (may_lose_quorum and broker in voters):
                self._name(broker, broker)

    def _coordinated_partitions(self) -> Iterator[TopicPartition]:
        counts = internal_topics(self._plan.scenario)
        for name, client in running_clients(self._plan).items():
            transactional_id = (client.transactional_id or name) if client.is_transactional else None
            keys = {"group": targets.group_of(name, client), "txn": transactional_id}
            for kind, topic in COORDINATOR_TOPICS.items():
                if (key := keys[kind]) is not None:
                    yield TopicPartition(topic, key_hash(key) % counts[topic])

    def _add_partition(self, partition: TopicPartition, use: PartitionUse) -> None:
        topic = self._plan.scenario.cluster.topics.get(partition.topic)
        is_drawn = use.is_written and (partition.topic in PARTITION_COUNTS or partition.topic in self._sticky_topics)
        is_checked = str(partition) in self._use.checked_names
        number = partition.partition if is_drawn or is_checked else None
        roles = {broker: self._role(broker, partition.topic, number, use) for broker in _replicas(use)}
        if topic is not None and topic.replicas:
            for broker, role in roles.items():
                self._stated[broker].add(role)
            self.depend_on_seed |= is_drawn  # another seed may write to another partition
            return
        if self._is_disturbed:
            named = list(roles)
        else:
            leader = use.placements[0].leader
            named = [broker for broker, role in roles.items() if (is_drawn if broker == leader else role.served)]
            if not is_drawn:
                self._add_selectors(partition, use, number)
        for broker in named:
            self._name(broker, roles[broker], [partition.topic])
            self.depend_on_seed = True

    def _add_selectors(self, partition: TopicPartition, use: PartitionUse, number: int | None) -> None:
        """Add the targets that find a partition's leader and a follower on any seed."""
        topic, placement = partition.topic, use.placements[0]
        subjects = {(topic, subject) for subject in (*use.users, number, None)}
        records = self._produced[topic][placement.leader or ""]
        self._held[targets.leader(partition)] = {("leads", *subject): records for subject in subjects}
        has_mere_followers = self._counts[topic] < len(placement.replicas)
        if has_mere_followers:
            self._held[targets.follower(partition)] = {("follows", *subject): 0 for subject in subjects}

    def _role(self, broker: str, topic: str, number: int | None, use: PartitionUse) -> _Role:
        states = tuple(
            _ReplicaState(broker == each.leader, broker in each.isr, len(each.isr), len(each.replicas))
            for each in use.placements
        )
        steps = {name: frozenset(self._use.steps[name]) for name in _replicas(use)}
        served = frozenset(use.served.get(broker, ()))
        return _Role(topic, number, use.users, served, states, steps[broker], tuple(steps.values()))

    def _name(self, broker: str, role: Hashable, topics: Iterable[str] = ()) -> None:
        if self._use.process_states[broker] != {"down"}:
            self._held[targets.by_name(broker)][role] = sum(self._produced[topic][broker] for topic in topics)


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
        chosen += _further_targets(roles.by_target(), chosen)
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
