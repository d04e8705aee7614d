"""Combine the nodes' Inspect responses into readiness and the facts that selectors need."""

from __future__ import annotations

from collections import Counter
from collections.abc import Mapping, Sequence
from dataclasses import dataclass

from fencepost.base.ids import NodeId, TopicPartition
from fencepost.lab.spec import ClusterSpec
from fencepost.rpc import inspect_pb2


@dataclass(frozen=True, slots=True)
class Observation:
    """The responses of all nodes that responded, by name. Implements `ClusterFacts`."""

    spec: ClusterSpec
    replies: Mapping[str, inspect_pb2.DescribeReply]
    clients: Sequence[str] = ()
    left_out: Sequence[str] = ()
    """The brokers that could not start, and that the cluster is ready without."""

    @property
    def brokers(self) -> Sequence[str]:
        """All brokers, in order of node id."""
        return [broker.name for broker in self.spec.brokers]

    @property
    def controllers(self) -> Sequence[str]:
        """All controllers, in order of node id."""
        return self.spec.controllers

    @property
    def racks(self) -> Mapping[str, str]:
        """The rack of every node and known client that has one."""
        return {name: rack for name, rack in self.spec.racks.items() if name in (*self.spec.node_names, *self.clients)}

    def active_controller(self) -> str | None:
        """The active controller according to the node with the highest controller epoch, if it responded."""
        views = [reply for reply in self.replies.values() if reply.active_controller >= 0]
        if not views:
            return None
        newest = max(views, key=lambda reply: reply.controller_epoch)
        name = self._name(newest.active_controller)
        return name if name in self.replies else None

    def is_fenced(self, broker: str) -> bool | None:
        """Whether a broker is fenced in the newest metadata, or in its own, as a new process is until it registers.

        None if it does not respond, and the controller has not fenced it yet.
        """
        newest = max(self.replies.values(), key=lambda reply: reply.metadata_offset, default=None)
        if newest is not None and self.spec.node_ids[broker] in newest.fenced_brokers:
            return True
        return self.replies[broker].fenced if broker in self.replies else None

    def voters(self) -> Sequence[str]:
        """The voter set according to the active controller, or else to the most up-to-date one that responded."""
        active = self.active_controller()
        views = [
            (name == active, reply.controller_epoch, reply.metadata_offset, self.names(reply.voters))
            for name, reply in self.replies.items()
            if reply.voters
        ]
        if views:
            return max(views)[-1]
        return () if self.spec.initial_voters else self.controllers

    def known(self) -> Sequence[inspect_pb2.ReplicaState]:
        """Every partition, by the newest metadata that any node has applied."""
        if not self.replies:
            return ()
        return max(self.replies.values(), key=lambda reply: reply.metadata_offset).known

    def topics(self) -> Mapping[str, int]:
        """Topics and how many partitions each has."""
        return dict(Counter(state.topic for state in self.known()))

    def partition_count(self, topic: str) -> int:
        """How many partitions a topic has; 0 when it is unknown."""
        return self.topics().get(topic, 0)

    def leader(self, partition: TopicPartition) -> str | None:
        """The running leader, or None."""
        state = self.state(partition)
        name = None if state is None else self._name(state.leader)
        return name if name in self.replies else None

    def replicas(self, partition: TopicPartition) -> Sequence[str]:
        """The assigned replicas, preferred leader first."""
        state = self.state(partition)
        return [] if state is None else self.names(state.replicas)

    def isr(self, partition: TopicPartition) -> Sequence[str]:
        """The in-sync replicas."""
        state = self.state(partition)
        return [] if state is None else self.names(state.isr)

    def elr(self, partition: TopicPartition) -> Sequence[str]:
        """The eligible leader replicas."""
        state = self.state(partition)
        return [] if state is None else self.names(state.elr)

    def state(self, partition: TopicPartition) -> inspect_pb2.ReplicaState | None:
        """A partition's state by the newest metadata."""
        for state in self.known():
            if state.topic == partition.topic and state.partition == partition.partition:
                return state
        return None

    def names(self, node_ids: Sequence[int]) -> list[str]:
        """Names of nodes by id."""
        return [self._name(node_id) or str(node_id) for node_id in node_ids]

    def _name(self, node_id: int) -> str | None:
        return {number: name for name, number in self.spec.node_ids.items()}.get(NodeId(node_id))


def _required_brokers(observation: Observation) -> list[str]:
    first = [broker.name for broker in observation.spec.brokers if not broker.joins_later]
    return [name for name in first if name not in observation.left_out]


def unready_brokers(observation: Observation) -> list[str]:
    """Return the brokers that do not accept clients yet, because they are unresponsive or fenced.

    One that is left out counts until it is fenced, because it keeps its leaderships until then.
    """
    replies = observation.replies
    starting = [name for name in _required_brokers(observation) if name not in replies or replies[name].fenced]
    return starting + [name for name in observation.left_out if not observation.is_fenced(name)]


def unready_partitions(observation: Observation, topics: Sequence[str]) -> list[str]:
    """Return the partitions of these topics that lack a leader or a full ISR in any broker's view.

    A topic that a broker does not know yet is listed by its name.
    """
    missing: dict[str, None] = {}
    removed = [broker.name for broker in observation.spec.brokers if broker.is_removed]
    left_out = {observation.spec.node_ids[name] for name in (*observation.left_out, *removed)}
    for name in _required_brokers(observation):
        reply = observation.replies.get(name)
        states = [] if reply is None else [state for state in reply.known if state.topic in topics]
        reported_topics = [state.topic for state in states]
        missing |= dict.fromkeys(topic for topic in topics if topic not in reported_topics)
        missing |= dict.fromkeys(
            f"{state.topic}-{state.partition}"
            for state in states
            if state.leader < 0 or len(state.isr) < len(set(state.replicas) - left_out)
        )
    return list(missing)


def leaderless_partitions(observation: Observation) -> list[str]:
    """Return the partitions that have no leader in at least one broker's view."""
    views = [observation.replies[name].known for name in observation.brokers if name in observation.replies]
    states = [state for view in views for state in view if state.leader < 0]
    return list(dict.fromkeys(f"{state.topic}-{state.partition}" for state in states))


@dataclass(frozen=True, slots=True)
class OfflinePartition:
    """A partition without a leader."""

    name: str
    absent: Sequence[str]
    """The replicas whose broker does not run, or has not opened the log."""
    awaited: Sequence[str]
    """The absent replicas that could lead. If there are none, the partition needs an unclean election."""


def offline_partitions(observation: Observation) -> list[OfflinePartition]:
    """Return the partitions that have no leader in the newest metadata. The responses must not be brief."""
    open_logs = {
        (name, replica.topic, replica.partition)
        for name, reply in observation.replies.items()
        for replica in reply.partitions
        if replica.role != "offline"
    }
    offline = []
    for state in observation.known():
        if state.leader >= 0:
            continue
        replicas = observation.names(state.replicas)
        absent = [name for name in replicas if (name, state.topic, state.partition) not in open_logs]
        awaited = observation.names([*state.isr, *state.elr])
        if not awaited and absent == replicas:
            awaited = absent
        elif not awaited:  # a broker that is left out may have every record
            awaited = [name for name in absent if name in observation.left_out]
        offline.append(OfflinePartition(f"{state.topic}-{state.partition}", absent, awaited))
    return offline
