"""Measures the outages of partitions, brokers and the controller quorum.

The cluster's state shows missing leaders, dead ISR members and ISRs below the minimum. It does not show every blocked
link, so a partition is also unwritable while its leader has records that it cannot commit. The state can also be too
pessimistic: brokers that have lost the controller keep replicating. So an acknowledgement with acks=all overrules it,
and so does a coordinator that commits a record of its own.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterable
from typing import Any, NamedTuple

from fencepost.analysis.cluster.cluster_view import ClusterView
from fencepost.analysis.cluster.faults import sides_of
from fencepost.analysis.cluster.handlers import Handlers, LeaderOnly
from fencepost.analysis.cluster.network import Network, whole_cuts
from fencepost.analysis.cluster.reachability import Reachability
from fencepost.analysis.outages.periods import OutageState, Period, union
from fencepost.analysis.outages.thresholds import OUTAGE_US
from fencepost.analysis.wording import listed
from fencepost.base.fault_catalogue import kind_of
from fencepost.base.ids import NO_NODE, TopicPartition, is_internal_topic, partition_key
from fencepost.base.trace import events
from fencepost.base.trace.clients import ProduceCompleted
from fencepost.base.trace.event import Traced

_CLUSTER_WIDE = (
    events.NodeFaulted,
    events.NodeStarted,
    events.NodeReady,
    events.NodeStopped,
    events.StepFired,
    events.StepEnded,
    events.BrokerConfigApplied,
)
_ACKS_ALL = -1
_DELAYING_VERBS = ("slow", "throttle")
_OF_NODES = (events.BrokerStateChanged, events.ControllerActivated, events.ControllerResigned)


class _CommitWait(NamedTuple):
    """Since when a leader has waited for its high watermark to advance, and its ISR at that time."""

    since_us: int
    leader: str
    isr: tuple[int, ...]


class Track:
    """The periods in which one subject had one problem."""

    __slots__ = ("_closed", "_reasons")

    def __init__(self) -> None:
        self._closed: list[Period] = []
        self._reasons: tuple[tuple[int, OutageState], ...] = ()

    def update(self, time_us: int, reason: OutageState | None, recovery: str = "", isr: tuple[str, ...] = ()) -> None:
        """Record why the subject has the problem now, or with no `reason`, that it does not have it.

        Having no `reason` ends the current period. `recovery` and `isr` describe the state in which service resumed.
        """
        if reason is not None:
            _, latest_reason = self._reasons[-1] if self._reasons else (0, None)
            if reason != latest_reason:
                self._reasons += ((time_us, reason),)
        elif self._reasons:
            began_us, _ = self._reasons[0]
            if time_us > began_us:
                self._closed.append(Period(began_us, time_us, reasons=self._reasons, recovery=recovery, isr=isr))
            self._reasons = ()

    @property
    def is_open(self) -> bool:
        """Whether the subject has the problem now."""
        return bool(self._reasons)

    def end_at(self, time_us: int) -> None:
        """End the current period at an earlier time. It is dropped if it had not begun by then."""
        self._reasons = tuple((since_us, reason) for since_us, reason in self._reasons if since_us < time_us)
        self.update(time_us, None)

    def exclude(self, since_us: int, now_us: int) -> None:
        """Take the time from `since_us` until now out of the current period, which then begins again."""
        if self._reasons:
            latest_us, reason = self._reasons[-1]
            self.update(max(since_us, latest_us), None)
            self.update(now_us, reason)

    def periods(self, now_us: int) -> list[Period]:
        """Return the periods so far, including one in progress."""
        if not self._reasons:
            return list(self._closed)
        began_us, _ = self._reasons[0]
        return [*self._closed, Period(began_us, now_us, is_open=True, reasons=self._reasons)]


def _unexplained(waits: list[Period], outages: list[Period]) -> list[Period]:
    """Leave out each wait that one known period covers, apart from a short remainder."""
    remainder_us = OUTAGE_US / 2  # half of the shortest time that counts as an outage
    return [
        wait for wait in waits if all(wait.overlap_us(outage) < wait.length_us - remainder_us for outage in outages)
    ]


class ClusterOutages:
    """Call `refresh` when measuring begins, and subscribe `handlers` from then on."""

    def __init__(self, state: ClusterView) -> None:
        """Begin without any outage. A `Track` holds the periods in which one subject had one problem."""
        self._state = state
        self.unreadable: defaultdict[TopicPartition, Track] = defaultdict(Track)
        """While a partition has no reachable leader. Every known partition has an entry."""
        self._unwritable: defaultdict[TopicPartition, Track] = defaultdict(Track)
        """While the cluster's state shows that a write with acks=all cannot succeed."""
        self._rejecting: defaultdict[TopicPartition, Track] = defaultdict(Track)
        """During a `fail` step: from a rejected write to the next accepted one."""
        self.stopping_faults: defaultdict[TopicPartition, Track] = defaultdict(Track)
        """While a fault may stop the messages of a write. The cluster's state does not show whether it does."""
        self.delaying_faults: defaultdict[TopicPartition, Track] = defaultdict(Track)
        """The same for the faults that only delay them."""
        self._fails_requests = False
        self._accepted_us: dict[tuple[str, int], int] = {}
        """When a partition last accepted a write."""
        self._unserved: defaultdict[tuple[str, int], list[Period]] = defaultdict(list)
        """While a partition's leader kept writes waiting or rejected one after another, whatever the cause."""
        self.controllers = Track()
        """While the quorum has no working controller."""
        self.active_controllers: dict[int, tuple[int, str]] = {}
        """By term: when a controller became active, and its name."""
        self.brokers: defaultdict[str, Track] = defaultdict(Track)
        """While a broker serves no clients, for any reason."""
        self.failing_brokers: defaultdict[str, Track] = defaultdict(Track)
        """The part of that in which it runs but is fenced or not ready, is in a crash loop, or has exited by itself."""
        self.leaders: defaultdict[TopicPartition, list[tuple[int, str, int, int]]] = defaultdict(list)
        """Each change of a partition's leader or of the size of its ISR: time, leader, ISR size and replica count."""
        self._current_commit_waits: dict[TopicPartition, _CommitWait] = {}
        """For each leader with uncommitted records: since when its high watermark has not advanced."""
        self._past_commit_waits: defaultdict[TopicPartition, list[Period]] = defaultdict(list)
        self._absent_nodes: set[str] = set()
        """The nodes that are down, paused or isolated."""
        self._reachability = Reachability(state)
        self._unreachable_brokers: set[str] = set()
        """The absent nodes, and the brokers that only clients cannot reach."""
        self._restarting: set[str] = set()
        self._exited_by_themselves: set[str] = set()
        self._fenced: set[str] = set()
        self._refreshed_us = 0
        """When a step or a node's process last changed what clients can reach."""
        self._doubted_us: dict[TopicPartition, int] = {}
        """When a replica last changed its role, or a write with acks=all failed or was held up."""
        self._proven: set[TopicPartition] = set()
        """The partitions that have acknowledged such a write since both of those times, against the cluster's state."""
        self._coordinator_appends: dict[TopicPartition, Traced[Any]] = {}
        """The last batch that a leader appended to an internal topic, until it is committed."""
        self.handlers: Handlers = {
            **{event.kind: self._on_cluster for event in _CLUSTER_WIDE},
            **{event.kind: self._on_node for event in _OF_NODES},
            events.TopicConfigApplied.kind: self._on_topic,
            events.TopicDeleted.kind: self._on_topic,
            events.PartitionMetadataApplied.kind: self._on_partition,
            events.PartitionRoleChanged.kind: self._on_partition,
            events.BatchAppended.kind: LeaderOnly(self._on_appended),
            events.HighWatermarkAdvanced.kind: LeaderOnly(self._on_committed),
            ProduceCompleted.kind: self._on_produced,
        }

    def unwritable(self, key: TopicPartition, now_us: int) -> list[Period]:
        """Return when a partition could not be written with acks=all.

        These are the periods that the cluster's state explains, such as a missing leader or a small ISR, and those in
        which the leader's high watermark was stuck for another reason, such as a blocked link.
        """
        periods = self._unwritable[key].periods(now_us)
        waits = [*self._past_commit_waits.get(key, ()), *self._commit_wait_as_outage(key, now_us, is_open=True)]
        return union(periods + _unexplained(waits, periods))

    def possibly_unwritable(self, key: TopicPartition, now_us: int) -> list[Period]:
        """Return the periods in which writes arrived and none was accepted, if any, joined with `unwritable`.

        Those prove no outage, because another client's write might have succeeded.
        """
        if key not in self._rejecting and key not in self._unserved:
            return []
        certain = self.unwritable(key, now_us)
        rejecting = self._rejecting[key].periods(now_us) if key in self._rejecting else []
        return union(certain + rejecting + _unexplained(self._unserved.get(key, []), certain))

    def refresh(self) -> None:
        """Determine which nodes are absent or cut off now, and evaluate every partition, broker and the controllers."""
        state = self._state
        self._refreshed_us = state.now_us
        self._proven.clear()
        steps = state.active_steps.values()
        self._reachability = Reachability(state)
        stopped = {name for name, node in state.nodes.items() if node.state == "paused" or not node.is_running}
        self._absent_nodes = stopped.union(self._reachability.isolated)
        self._restarting = {name for name, node in state.nodes.items() if node.is_restarting}
        self._unreachable_brokers = self._absent_nodes.union(self._reachability.without_clients)
        self._fails_requests = any(step.action == "fail" for step in steps)
        if not self._fails_requests:
            for track in self._rejecting.values():
                track.update(state.now_us, None)
        self._update_partitions(state.partitions)
        self._update_nodes()

    def _on_cluster(self, traced: Traced, event: object) -> None:
        """Evaluate everything after an event that may affect any subject, such as a node's crash or a step."""
        if isinstance(event, events.NodeFaulted):
            if event.reason:  # it exited by itself, and not through a step
                self._exited_by_themselves.add(event.target)
            else:
                self._exited_by_themselves.discard(event.target)
        self.refresh()

    def _on_node(self, traced: Traced, event: object) -> None:
        self._update_nodes()

    def _note_unserved(self, traced: Traced, event: ProduceCompleted) -> None:
        """Add a slow or rejected write to the period that no accepted write has ended yet, or begin one."""
        key = partition_key(event.topic, event.partition)
        if traced.node != self._state.leader(key):
            return
        periods, accepted_us = self._unserved[key], self._accepted_us.get(key, 0)
        began_us = max(traced.time_us - event.latency_us, accepted_us)
        if periods and periods[-1].ended_us > accepted_us:
            began_us = min(began_us, periods.pop().began_us)
        elif periods and periods[-1].length_us < OUTAGE_US:
            periods.pop()  # occasional errors must not fill the memory
        periods.append(Period(began_us, traced.time_us))

    def _on_produced(self, traced: Traced, event: ProduceCompleted) -> None:
        """Correct the outages that the cluster's state suggests with the outcome of a real write.

        A fenced broker that acknowledges a write was serving. So was a partition that promptly acknowledges one with
        acks=all: its outage is cut back to the last change of the cluster, and it is `_proven` until the next. A slow
        or rejected write is noted as a possible outage. With acks=all, it also withdraws that proof.
        """
        if self._fails_requests:
            error = None if event.error == "NONE" else OutageState()
            self._rejecting[partition_key(event.topic, event.partition)].update(traced.time_us, error)
        if event.error != "NONE" or event.latency_us >= OUTAGE_US:
            self._note_unserved(traced, event)
        if event.error == "NONE":
            self._accepted_us[event.topic, event.partition] = traced.time_us
        if traced.node in self._fenced and event.is_acknowledged:
            self.brokers[traced.node].exclude(self._refreshed_us, traced.time_us)
            self.failing_brokers[traced.node].exclude(self._refreshed_us, traced.time_us)
        if event.acks != _ACKS_ALL or event.duplicate:  # a retry is acknowledged for an earlier commit
            return
        key = partition_key(event.topic, event.partition)
        if key not in self._unwritable:
            return
        if event.error != "NONE" or event.latency_us >= OUTAGE_US:
            self._doubt(key)
        elif event.responded and self._unwritable[key].is_open:
            is_unanswered = self._reachability.answers_in_vain(traced.node, event.client)
            if not is_unanswered:
                self._prove(key, appended_us=traced.time_us - event.latency_us)

    def _prove(self, key: TopicPartition, appended_us: int) -> None:
        """Cut a partition's outage back to the last change of the cluster, because it has committed a write since."""
        unchanged_since_us = max(self._refreshed_us, self._doubted_us.get(key, 0))
        may_have_been_replicated_before = appended_us < unchanged_since_us
        is_deleted = self._state.metadata(key) is None
        if not (may_have_been_replicated_before or is_deleted):
            self._proven.add(key)
            self._unwritable[key].end_at(unchanged_since_us)
            self.unreadable[key].end_at(unchanged_since_us)

    def _on_coordinator_commit(self, key: TopicPartition, traced: Traced, high_watermark: int) -> None:
        """A coordinator's writes have no Produce request, so its high watermark is their acknowledgement."""
        append = self._coordinator_appends.get(key)
        if append is None or append.node != traced.node or high_watermark <= append.event.base_offset:
            return
        del self._coordinator_appends[key]
        if traced.time_us - append.time_us >= OUTAGE_US:
            self._doubt(key)
        elif self._unwritable[key].is_open and traced.node not in self._unreachable_brokers:
            self._prove(key, append.time_us)

    def _doubt(self, key: TopicPartition) -> None:
        """Go by the cluster's state again, until a partition acknowledges another write."""
        self._doubted_us[key] = self._state.now_us
        if key in self._proven:
            self._proven.remove(key)
            self._update_partitions([key])

    def _on_topic(self, traced: Traced, event: events.TopicConfigApplied | events.TopicDeleted) -> None:
        keys = [key for key in self.unreadable if key.topic == event.topic]
        for key in keys:
            self._doubt(key)
        self._update_partitions(keys)

    def _on_partition(
        self, traced: Traced, event: events.PartitionMetadataApplied | events.PartitionRoleChanged
    ) -> None:
        """Update whether a partition is readable and writable, after a replica's role or the metadata has changed.

        Every node applies the same metadata, so only the first node's event counts, which is the one that the cluster's
        state keeps. If the topic was ever deleted, all of its known partitions are updated.
        """
        key = partition_key(event.topic, event.partition)
        if isinstance(event, events.PartitionRoleChanged):
            self._doubt(key)
        if event.topic in self._state.incarnations.deleted:  # the new topic may have fewer partitions
            self._update_partitions([key, *(other for other in self.unreadable if other.topic == event.topic)])
        elif not isinstance(event, events.PartitionMetadataApplied) or self._state.metadata(key) is event:
            self._update_partitions([key])

    def _on_appended(self, traced: Traced, event: events.BatchAppended) -> None:
        """Begin to time how long a leader waits for its high watermark, which is an outage if it takes too long.

        Nothing changes if it is waiting already, or if a former leader appended the batch.
        """
        key = partition_key(event.topic, event.partition)
        if is_internal_topic(key.topic):
            self._coordinator_appends[key] = traced
        if key not in self._current_commit_waits and key in self._state.partitions:
            metadata = self._state.partitions[key].metadata
            if metadata is not None and metadata.leader_epoch == event.leader_epoch:
                self._current_commit_waits[key] = _CommitWait(traced.time_us, traced.node, metadata.isr)

    def _on_committed(self, traced: Traced, event: events.HighWatermarkAdvanced) -> None:
        """End a leader's wait for its high watermark, and begin the next if it has more records to commit."""
        key = partition_key(event.topic, event.partition)
        self._on_coordinator_commit(key, traced, event.high_watermark)
        partition = self._state.partitions.get(key)
        if partition is None or partition.metadata is None or key not in self._current_commit_waits:
            return
        since_us, leader, _ = self._current_commit_waits[key]
        if leader != traced.node:
            return
        if traced.time_us - since_us >= OUTAGE_US:
            self._past_commit_waits[key] += self._commit_wait_as_outage(key, traced.time_us)
        if event.high_watermark < partition.replicas[leader].log.end:
            self._current_commit_waits[key] = _CommitWait(traced.time_us, leader, partition.metadata.isr)
        else:
            del self._current_commit_waits[key]

    def _commit_wait_as_outage(self, key: TopicPartition, now_us: int, *, is_open: bool = False) -> list[Period]:
        """Return a leader's current wait for its high watermark as a list of one period, or none if it is too short.

        If followers have left the ISR since the wait began, that is given as its recovery.
        """
        since_us, leader, isr = self._current_commit_waits.get(key, (now_us, "", ()))
        if now_us - since_us < OUTAGE_US:
            return []
        followers = tuple(name for name in self._state.named(isr) if name != leader)
        removed = [name for name in followers if name not in self._state.isr(key)]
        reason = OutageState(nodes=(leader, *followers), needs_controller=True)
        recovery = f"the ISR of {key} no longer has {listed(removed)}" if removed and not is_open else ""
        return [Period(since_us, now_us, is_open, reasons=((since_us, reason),), recovery=recovery)]

    def _update_partitions(self, keys: Iterable[TopicPartition]) -> None:
        """Record whether each of some partitions can be read and written now, and if not, what it lacks."""
        state, now_us = self._state, self._state.now_us
        for key in keys:
            leader = self._reachable_leader(key)
            for tracks, affects in (self.stopping_faults, self._may_stop), (self.delaying_faults, self._may_delay):
                fault = next((step for step in state.active_steps.values() if affects(step, key, leader)), None)
                tracks[key].update(now_us, None if fault is None else OutageState())
            if key in self._current_commit_waits and self._current_commit_waits[key].leader != leader:
                # The leader is gone. Its wait ends a microsecond later, to overlap the time without a leader.
                self._past_commit_waits[key] += self._commit_wait_as_outage(key, now_us + 1)
                del self._current_commit_waits[key]
            if not leader:
                reason = None if key in self._proven else self._lacked_for_leader(key)
                self.unreadable[key].update(now_us, reason)
                self._unwritable[key].update(now_us, reason)
                continue
            isr = state.isr(key)
            leadership = leader, len(isr), len(state.replicas(key))
            has_leadership_changed = not self.leaders[key] or self.leaders[key][-1][1:] != leadership
            if has_leadership_changed:
                self.leaders[key].append((now_us, *leadership))
            recovery = f"{leader} leads {key}, with the ISR {', '.join(isr)}"
            self.unreadable[key].update(now_us, None, recovery, isr)
            reason = None if key in self._proven else self._lacked_for_commits(key, leader, isr)
            self._unwritable[key].update(now_us, reason, recovery, isr)

    def _may_stop(self, fault: events.StepFired, key: TopicPartition, leader: str) -> bool:
        """Whether a fault may stop writes unseen. The state shows a cut, but not an external client behind it."""
        if whole_cuts(fault):
            external = self._reachability.clients - self._state.declared
            if not (leader and external):
                return False
            network = Network([fault], self._state.node_names())
            return not all(network.can_call(client, leader) for client in external)
        kind = kind_of(fault.action)
        loses_messages = kind.counts_hits and kind.loses_responses
        return (loses_messages or fault.action == "fail") and self._may_affect_writes(fault, key, leader)

    def _may_delay(self, fault: events.StepFired, key: TopicPartition, leader: str) -> bool:
        return fault.action in _DELAYING_VERBS and self._may_affect_writes(fault, key, leader)

    def _may_affect_writes(self, fault: events.StepFired, key: TopicPartition, leader: str) -> bool:
        """Whether a fault is on a leader, or between that and its ISR or a client that is not built in."""
        sides = sides_of(fault)
        if len(sides) < 2:
            return leader in fault.targets
        unaffected = {*self._state.nodes, *self._state.declared}.difference(self._state.isr(key)) | {leader}
        return any(
            leader in sides[own] and (other in fault.open_sides or not unaffected.issuperset(sides[other]))
            for own, other in ((0, 1), (1, 0))
        )

    def _reachable_leader(self, key: TopicPartition) -> str:
        """Return a partition's leader, or an empty string if it has none that serves clients.

        Clients that reach a former leader are served by that, as long as it does not know of its successor.
        """
        replica = self._state.acting_leader(key)
        if replica is None or replica.node in self._absent_nodes:
            return ""
        if replica.node in self._unreachable_brokers:
            former = self._state.zombie_leader(key)
            if former is None or former in self._unreachable_brokers:
                return ""
        return replica.node

    def _lacked_for_leader(self, key: TopicPartition) -> OutageState | None:
        """Return the nodes that a partition without a reachable leader lacks, or None if it has not been created."""
        state = self._state
        metadata = state.metadata(key)
        if metadata is None:
            is_deleted = key.topic in state.incarnations.deleted and not state.partition_count(key.topic)
            return OutageState() if is_deleted else None
        if metadata.leader != NO_NODE:
            return OutageState(nodes=(state.name(metadata.leader),), needs_controller=True)
        eligible = state.named(metadata.electable or metadata.last_known_elr)
        ineligible = tuple(name for name in state.replicas(key) if name not in eligible) if eligible else ()
        return OutageState(nodes=state.replicas(key), needs_controller=True, ineligible=ineligible)

    def _lacked_for_commits(self, key: TopicPartition, leader: str, isr: tuple[str, ...]) -> OutageState | None:
        """Return the nodes without which a leader cannot commit: its ISR is too small, or has a missing member."""
        replicas = self._state.replicas(key)
        if len(isr) < self._state.min_isr(leader, key.topic, len(replicas)):
            return OutageState(nodes=tuple(name for name in replicas if name not in isr), needs_controller=True)
        starting = [name for name in isr if name in self._restarting and name != leader]
        missing = tuple(dict.fromkeys((*self._unreachable_from(leader, isr), *starting)))
        return OutageState(nodes=missing, needs_controller=True) if missing else None

    def _unreachable_from(self, source: str, names: Iterable[str]) -> tuple[str, ...]:
        """Return those of some nodes that are away, or that `source` cannot call."""
        network = self._reachability.network
        return tuple(name for name in names if name in self._absent_nodes or not network.can_call(source, name))

    def _update_nodes(self) -> None:
        """Record whether the quorum has an active controller now, and whether each broker serves clients."""
        state, now_us = self._state, self._state.now_us
        if state.controller_epoch() is not None:
            self.controllers.update(now_us, self._lacked_for_quorum(), f"{state.controller} is the active controller")
        if state.controller is not None:
            self.active_controllers.setdefault(state.highest_controller_epoch, (now_us, state.controller))
        looping = {name for step in state.active_steps.values() if step.action == "crash-loop" for name in step.targets}
        self._fenced = {
            state.name(number) for number, broker in state.broker_states.items() if broker.state == "fenced"
        }
        for name in state.brokers:
            node = state.nodes.get(name)
            if node is None or not (node.has_started or node.ready or node.is_restarting):
                continue  # it has not been started yet
            is_fenced = node.ready and name in self._fenced
            cannot_serve = is_fenced or not node.ready
            cannot_stay_up = name in looping or name in self._exited_by_themselves
            # A broker that a step simply keeps down is out of service, but is not failing.
            is_failing = cannot_serve if node.is_running else cannot_stay_up
            reason = OutageState(nodes=(name,), needs_controller=True, text=f"{name} is fenced" if is_fenced else "")
            self.failing_brokers[name].update(now_us, reason if is_failing else None)
            self.brokers[name].update(
                now_us, reason if is_failing or name in self._unreachable_brokers else None, f"{name} is back"
            )

    def _lacked_for_quorum(self) -> OutageState | None:
        """Return the voters that a quorum without a working controller lacks, or None if it has one."""
        active, voters = self._state.controller, self._state.voters()
        # A voter that has come back with a new disk is only an observer.
        missing = tuple(name for name in voters if name in self._absent_nodes or name in self._state.observers())
        if voters and 2 * len(missing) >= len(voters):
            return OutageState(nodes=missing)
        if active is None or active in self._absent_nodes:
            return OutageState(nodes=voters)
        is_cut_off = voters and not self._reachability.network.reaches_majority(active, voters, missing)
        return OutageState(nodes=voters) if is_cut_off else None
