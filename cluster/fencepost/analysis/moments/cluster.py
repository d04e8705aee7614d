"""Finds the changes in a trace: faults, elections, ISRs, rebalances and transactions that a coordinator aborts."""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Mapping, Sequence

from fencepost.analysis.cluster.event_text import phrase, step_text
from fencepost.analysis.cluster.processes import BACK
from fencepost.analysis.cluster.state import ClusterState
from fencepost.analysis.moments.change import MOMENT_S, Change, Role, Wording, partitions_text, stated
from fencepost.analysis.outages.outage import OFFSETS_TOPIC
from fencepost.analysis.wording import count, listed, process_change
from fencepost.base.fault_catalogue import kind_of
from fencepost.base.ids import NO_NODE, TRANSACTION_TOPIC, TopicPartition, is_internal_topic
from fencepost.base.key_hash import key_hash
from fencepost.base.trace import events
from fencepost.base.trace.faults import ClientFaulted
from fencepost.base.trace.groups import GroupStateChanged
from fencepost.base.trace.selection import select
from fencepost.base.trace.transactions import TransactionDecided, TransactionStateChanged
from fencepost.base.trace.waits import OperationRequested
from fencepost.base.units import US_PER_SECOND

_KINDS = (
    *(events.NodeStarted, events.NodeReady, events.NodeFaulted, ClientFaulted, events.BrokerStateChanged),
    *(events.RaftRoleChanged, events.RaftVoted, events.RaftVotersChanged),
    *(events.ControllerActivated, events.ControllerResigned, events.PartitionMetadataApplied, events.TopicDeleted),
    *(GroupStateChanged, TransactionStateChanged, TransactionDecided),
    *(events.StepFired, events.StepEnded),
)
"""The events that `ClusterChanges` needs."""

_ELECTED = Wording(
    Role.REACTION, "{who} becomes the leader of {partitions}.", "{who} become the leaders of {partitions}."
)
_ELECTED_UNCLEANLY = Wording(
    Role.REACTION,
    "{who}, which was not in sync, becomes the leader of {partitions}.",
    "{who}, which were not in sync, become the leaders of {partitions}.",
)
_OFFLINE = Wording(Role.NOTE, "{partitions} has no leader.")
"""A result has this from the partition's outage, together with the reason."""
_LEFT = Wording(
    Role.DETAIL,
    "{who} leaves the in-sync replicas of {partitions}.",
    "{who} leave the in-sync replicas of {partitions}.",
)
_JOINED = Wording(
    Role.DETAIL, "{who} joins the in-sync replicas of {partitions}.", "{who} join the in-sync replicas of {partitions}."
)
_COORDINATES = Wording(Role.REACTION, "The coordinator of {who} moves.", "The coordinators of {who} move.")
_REBALANCED = Wording(Role.REACTION, "Group {who} has rebalanced.", "Groups {who} have rebalanced.")
_ABORTED = Wording(
    Role.REACTION, "The open transaction of {who} is aborted.", "The open transactions of {who} are aborted."
)


class ClusterChanges:
    """Follows a trace. Times count from `began_us`."""

    def __init__(self, names: Mapping[int, str], began_us: int = 0) -> None:
        self.cluster = ClusterState({name: number for number, name in names.items()})
        self.began_us = began_us
        self.step_arguments: dict[str, str] = {}
        self._at_s = 0.0
        self._active_faults: dict[str, str] = {}
        self._process_states: dict[str, str] = {}
        self._generations: dict[str, int] = {}
        self._aborting: set[str] = set()

    def apply(self, traced: events.Traced) -> list[Change]:
        """Return what the next event changes. Most events change nothing."""
        event, cluster = traced.event, self.cluster
        self._at_s = (traced.time_us - self.began_us) / US_PER_SECOND
        if isinstance(event, events.NodeStarted):  # an attached cluster has other names than its scenario
            cluster.names[event.node_id] = traced.node
        if not isinstance(event, events.PartitionMetadataApplied):
            changes = list(self._of_event(traced))  # first, because a node that is killed loses its roles
            cluster.apply(traced)
            return changes
        key = TopicPartition(event.topic, event.partition)
        before = cluster.metadata(key)
        cluster.apply(traced)
        is_newest = cluster.metadata(key) is event
        return list(self._of_partition(key, before, event)) if before and is_newest else []

    def nodes_with(self, role: str) -> list[str]:
        """Return the brokers or the controllers."""
        return [node.name for node in self.cluster.nodes.values() if role in node.roles]

    def _of_event(self, traced: events.Traced) -> Iterator[Change]:
        match event := traced.event:
            case events.NodeFaulted() if event.reason:
                self._process_states[event.target] = event.state
                yield stated(self._at_s, Role.FAULT, f"{event.target} {phrase(event, self.cluster.name)}.")
            case events.NodeFaulted(target=name) | ClientFaulted(client=name):
                yield from self._of_process(name, event.state)
            case events.BrokerStateChanged(state="shutting-down"):
                known = self.cluster.broker_states.get(event.broker)
                if known and known.metadata_offset < event.metadata_offset:
                    yield from self._of_process(self.cluster.name(event.broker), "stopped")
            case events.ControllerActivated():
                yield stated(self._at_s, Role.REACTION, self._election_text(traced.node, event.epoch))
            case GroupStateChanged():
                yield from self._of_group(event)
            case TransactionDecided() | TransactionStateChanged():
                yield from self._of_transaction(event)
            case events.StepFired():
                yield from self._of_step(event)
            case events.StepEnded() if event.outcome.startswith(events.REFUSED):
                yield stated(self._at_s, Role.REACTION, f"Step {event.step} is {event.outcome.rstrip('.')}.")
            case events.StepEnded() if event.step in self._active_faults:
                yield stated(self._at_s, Role.DETAIL, f"Fault ends: {self._active_faults.pop(event.step)}.")

    def _of_step(self, step: events.StepFired) -> Iterator[Change]:
        kind = kind_of(step.action)
        text = f"{step_text(step)} {self.step_arguments.get(step.step, step.options)}".strip(" →")
        if step.action in ("when", "note", "produce", "heal"):
            yield stated(self._at_s, Role.NOTE, f"Step: {step_text(step)}")
        elif step.action == "stop":
            for name in step.targets:
                yield from self._of_process(name, "stopped")
        elif step.action in ("kill", "start", "restart", "pause", "resume", "power-off"):
            return  # the trace reports the change of the process
        elif kind.is_lasting:
            self._active_faults[step.step] = step_text(step)
            ends_with_its_node = len(step.targets) == 1 and text == f"{step.action} {step.targets[0]}"
            title = self._title(step.targets[0]) if ends_with_its_node else ""
            yield stated(self._at_s, Role.FAULT, f"Fault begins: {', '.join(filter(None, (text, title)))}.")
        else:
            yield stated(self._at_s, Role.FAULT, f"Step: {text}.")

    def _of_process(self, name: str, state: str) -> Iterator[Change]:
        """Report a graceful shutdown only at its first sign, because a process hands over its work before it exits."""
        is_known_to_stop = state == "stopped" and self._process_states.get(name) in ("stopped", "killed", "powered-off")
        if not is_known_to_stop:
            self._process_states[name] = state
            role = Role.DETAIL if state in BACK else Role.FAULT
            singular, plural = process_change(state), process_change(state, is_plural=True)
            wording = Wording(role, f"{{who}} {singular}.", f"{{who}} {plural}.")
            yield Change(self._at_s, wording, (name,), title=self._title(name) if role is Role.FAULT else "")

    def _title(self, node: str) -> str:
        cluster = self.cluster
        led = [key for key in cluster.partitions if cluster.leader(key) == node]
        titles = ["the active controller"] if cluster.active_controller() == node else []
        if of_users := [str(key) for key in led if not is_internal_topic(key.topic)]:
            titles.append(f"the leader of {partitions_text(of_users)}")
        elif coordinated := [name for key in led for name in self._coordinated(key)]:
            titles.append(f"the coordinator of {coordinated[0]}")
        return listed(titles) if titles else ""

    def _coordinated(self, key: TopicPartition) -> list[str]:
        """Return the groups or transactional IDs whose coordinator is the leader of a partition."""
        stored = {OFFSETS_TOPIC: self._generations.keys(), TRANSACTION_TOPIC: self.cluster.transactions.keys()}
        names = stored.get(key.topic, ())
        partitions = self.cluster.partition_count(key.topic) if names else 1
        return [name for name in names if key_hash(name) % partitions == key.partition]

    def _election_text(self, winner: str, term: int) -> str:
        cluster = self.cluster
        voters = cluster.voters() or self.nodes_with("controller")
        ballots = [cluster.node(name).voter for name in voters]
        votes = sum(ballot.term == term and cluster.name(ballot.vote) == winner for ballot in ballots)
        if votes <= len(voters) // 2:  # the trace lacks some votes
            return f"{winner} becomes the active controller."
        return f"{winner} becomes the active controller, with {votes} of {count(len(voters), 'Raft vote')}."

    def _of_partition(
        self, key: TopicPartition, before: events.PartitionMetadataApplied, after: events.PartitionMetadataApplied
    ) -> Iterator[Change]:
        named = self.cluster.named
        has_new_leader = after.leader not in (before.leader, NO_NODE)
        if is_internal_topic(key.topic):
            if has_new_leader and (coordinated := self._coordinated(key)):
                yield Change(self._at_s, _COORDINATES, tuple(coordinated))
        elif has_new_leader:
            is_clean = after.leader in (*before.electable, *before.last_known_elr, *before.adding_replicas)
            is_dead = self._process_states.get(self.cluster.name(after.leader)) in ("killed", "powered-off")
            if is_clean and is_dead:  # the controller has not noticed yet, and the broker never takes the role
                return
            wording = _ELECTED if is_clean else _ELECTED_UNCLEANLY
            in_sync = f"In sync: {', '.join(named(sorted(after.isr)))}." if is_clean else ""
            yield Change(self._at_s, wording, named([after.leader]), str(key), outcome=in_sync)
        elif after.leader == NO_NODE:
            if before.leader != NO_NODE:
                yield Change(self._at_s, _OFFLINE, partition=str(key))
        else:
            for wording, brokers in ((_LEFT, {*before.isr} - {*after.isr}), (_JOINED, {*after.isr} - {*before.isr})):
                if brokers:
                    yield Change(self._at_s, wording, named(sorted(brokers)), str(key))

    def _of_group(self, event: GroupStateChanged) -> Iterator[Change]:
        """Report the end of each rebalance. A new coordinator repeats the generation that it has loaded."""
        known = self._generations.get(event.group)
        is_at_rest = event.state == "Stable" or (event.state == "Empty" and known is not None)
        if not is_at_rest or known == event.generation:
            return
        self._generations[event.group] = event.generation
        if known is None:
            yield stated(
                self._at_s, Role.NOTE, f"Group {event.group} forms, with {count(len(event.members), 'member')}."
            )
        elif event.members:
            yield Change(self._at_s, _REBALANCED, (event.group,), outcome=f"Members: {len(event.members)}.")
        else:
            yield stated(self._at_s, Role.DETAIL, f"Group {event.group} has no members left.")

    def _of_transaction(self, event: TransactionDecided | TransactionStateChanged) -> Iterator[Change]:
        """Report an abort, unless a workload asked for it."""
        name = event.transactional_id
        if isinstance(event, TransactionDecided):
            if not event.is_commit:
                self._aborting.add(name)
        elif event.state == "PrepareAbort" and self.cluster.transaction_state(name) != event.state:
            if name not in self._aborting:
                yield Change(self._at_s, _ABORTED, (name,))
            self._aborting.discard(name)


def changes_between(
    trace: Sequence[events.Traced], names: Mapping[int, str], start_us: int, end_us: int
) -> Iterator[Change]:
    """Yield the changes in a period of a finished trace, without notes."""
    follower = ClusterChanges(names, start_us)
    follower.step_arguments = {each.event.step: each.event.arguments for each in select(trace, OperationRequested)}
    for traced in select(trace, *_KINDS):
        if traced.time_us >= end_us:
            return
        for change in follower.apply(traced):
            if traced.time_us >= start_us and change.wording.role is not Role.NOTE:
                yield change


def settled(changes: Iterable[Change]) -> list[Change]:
    """Return the changes without the leaders and ISRs that were replaced at once.

    A controller fences dead brokers one by one, so one of them can be a leader or in sync for a millisecond.
    """
    kept: dict[int, Change] = {}
    elections: dict[str, int] = {}
    for index, change in enumerate(changes):
        earlier = elections.get(change.partition)
        if earlier is not None and change.at_s - kept[earlier].at_s <= MOMENT_S:
            if change.wording == kept[earlier].wording:
                del kept[earlier]
            elif change.wording == _LEFT:
                kept[earlier] = kept[earlier]._replace(outcome="")
        kept[index] = change
        if change.is_election:
            elections[change.partition] = index
    return list(kept.values())
