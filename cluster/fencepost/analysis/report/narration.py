"""Describes a run while it happens: its nodes and clients, and then each fault, election and change of an ISR."""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence

from fencepost.analysis.cluster.event_text import phrase, step_text
from fencepost.analysis.cluster.state import ClusterState
from fencepost.analysis.cluster.wording import count, listed
from fencepost.analysis.report.layout import wrapped
from fencepost.base.fault_catalogue import kind_of
from fencepost.base.ids import NO_NODE, TopicPartition
from fencepost.base.plain_text import shown
from fencepost.base.trace import events
from fencepost.base.trace.faults import ClientFaulted
from fencepost.base.units import US_PER_SECOND

_PARTITIONS_MAX = 3
"""One crash can change hundreds of partitions. Only the first few that change are followed."""

_CLIENTS_MAX = 4
_TIME_WIDTH = 11
_NARRATED_PHASES = ("faults", "heal", "recover")


class Narrator:
    """Turns a trace into lines for people. `clients` has a sentence about each client."""

    def __init__(self, node_ids: Mapping[str, int], clients: Sequence[str]) -> None:
        self._cluster = ClusterState(node_ids)
        self._clients = clients
        self._phase, self._began_us = "start", 0
        self._changed: list[TopicPartition] = []
        self._shown_steps: dict[str, str] = {}

    def lines(self, traced: events.Traced) -> list[str]:
        """Return the lines about the trace's next event. Most events have none."""
        if isinstance(traced.event, events.PhaseBegan):
            self._phase = traced.event.phase
            if self._phase == "faults":
                self._began_us = traced.time_us
                return [line for text in self._introduction() for line in wrapped(shown(text), 0, 2)]
        text = self._apply(traced)
        if not text or self._phase not in _NARRATED_PHASES:
            return []
        time = f"{(traced.time_us - self._began_us) / US_PER_SECOND:.1f}s  "
        first, *rest = wrapped(shown(text), _TIME_WIDTH, _TIME_WIDTH)
        return [time.rjust(_TIME_WIDTH) + first.lstrip(), *rest]

    def _introduction(self) -> Iterator[str]:
        nodes = [
            f"{count(len(names), role)} ({', '.join(names)})"
            for role in ("broker", "controller")
            if (names := self._nodes_with(role))
        ]
        if nodes:  # the trace of Apache Kafka has no roles
            yield f"The cluster has {listed(nodes)}."
        yield " ".join(self._clients) if len(self._clients) <= _CLIENTS_MAX else f"{len(self._clients)} clients run."

    def _nodes_with(self, role: str) -> list[str]:
        return [node.name for node in self._cluster.nodes.values() if role in node.roles]

    def _apply(self, traced: events.Traced) -> str:
        """Apply an event to the cluster's state, and return its description, if it has one."""
        event = traced.event
        if isinstance(event, events.NodeStarted):  # an attached cluster has other names than its scenario
            self._cluster.names[event.node_id] = traced.node
        if not isinstance(event, events.PartitionMetadataApplied):
            text = self._describe(traced)  # first, because a node that is killed loses its roles
            self._cluster.apply(traced)
            return text
        key = TopicPartition(event.topic, event.partition)
        before = self._cluster.metadata(key)
        self._cluster.apply(traced)
        is_newest = self._cluster.metadata(key) is event
        if before is None or not is_newest or _is_internal(key) or self._phase not in _NARRATED_PHASES:
            return ""
        return self._partition_text(key, before, event)

    def _describe(self, traced: events.Traced) -> str:
        match event := traced.event:
            case events.NodeFaulted():
                return f"{self._with_roles(event.target)} {phrase(event, self._cluster.name)}."
            case ClientFaulted():
                return f"{event.client} {phrase(event, self._cluster.name)}."
            case events.ControllerActivated():
                return self._election_text(traced.node, event.epoch)
            case events.StepFired() if not _has_own_event(event):
                self._shown_steps[event.step] = step_text(event)
                return f"Step: {step_text(event)}"
            case events.StepEnded() if event.step in self._shown_steps:
                return f"Step: {self._shown_steps[event.step]} ({event.outcome})"
        return ""

    def _with_roles(self, node: str) -> str:
        cluster = self._cluster
        roles = ["the active controller"] if cluster.active_controller() == node else []
        if led := [key for key in cluster.partitions if not _is_internal(key) and cluster.leader(key) == node]:
            roles.append(f"the leader of {led[0] if len(led) == 1 else count(len(led), 'partition')}")
        return f"{node}, {listed(roles)}," if roles else node

    def _election_text(self, winner: str, term: int) -> str:
        cluster = self._cluster
        voters = cluster.voters() or self._nodes_with("controller")
        ballots = [cluster.node(name).voter for name in voters]
        votes = sum(ballot.term == term and cluster.name(ballot.vote) == winner for ballot in ballots)
        if votes <= len(voters) // 2:  # the trace lacks some votes
            return f"{winner} becomes the active controller."
        return f"{winner} becomes the active controller, with {votes} of {count(len(voters), 'Raft vote')}."

    def _partition_text(
        self, key: TopicPartition, before: events.PartitionMetadataApplied, after: events.PartitionMetadataApplied
    ) -> str:
        if (before.leader, set(before.isr)) == (after.leader, set(after.isr)):
            return ""
        if key not in self._changed and len(self._changed) <= _PARTITIONS_MAX:
            self._changed.append(key)
            if len(self._changed) > _PARTITIONS_MAX:
                return "More partitions change, and are not listed here."
        if key not in self._changed[:_PARTITIONS_MAX]:
            return ""
        if after.leader == NO_NODE:
            return f"{key} has no leader."
        in_sync = ", ".join(self._cluster.named(sorted(after.isr)))
        if after.leader != before.leader:
            return f"{self._cluster.name(after.leader)} becomes the leader of {key}. In sync: {in_sync}."
        return f"The in-sync replicas of {key} are now {in_sync}."


def _is_internal(key: TopicPartition) -> bool:
    return key.topic.startswith("__")


def _has_own_event(step: events.StepFired) -> bool:
    """Whether a step only signals a process, which the trace reports as a change of that process."""
    return kind_of(step.action).signals_clients
