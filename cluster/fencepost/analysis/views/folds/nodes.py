"""The state keys of nodes, the controller quorum and faults.

writeback            the time in which the operating system writes unsynced data to disk; in the simulator only
phase                start, faults, heal, recover, read-back or end
faults               the active ones: [[id, verb, targets, since, sides, cuts, text], ...]
                     A cut is [sources, targets, spared], as in `Cut`. Those with APIs are left out
nodes, controller    all names, and the active controller
voters, observers    of a dynamic quorum; a controller with a new disk is in both until it is removed
node/b1/...          state, roles, rack, ready, fenced, and the phase of a slow restart: [name, until]
                     A broker with several log directories has directories: [[path, is online], ...]
                     One with a stated capacity has load: the fields of `LoadMeasured`
controller/c1/...    role, since, term, leader, vote, commit, timeouts, session-timeout (of brokers), and its log on
                     disk: epochs, start, end
                     In the playground also timer: [start, deadline], and followers: [[name, next, match index], ...]
topic/orders/...     configs
entry/12/3           what entry 12 of term 3 does, and under .../wait how long its leader waited for its commit
entry/12             the effects of a committed entry, for traces that do not name their entries
"""

from __future__ import annotations

from typing import Any

from msgspec.structs import asdict

from fencepost.analysis.cluster.deleted_names import DeletedNames, drop_keys
from fencepost.analysis.cluster.event_text import entry_text, shown_state, step_text
from fencepost.analysis.cluster.faults import sides_of
from fencepost.analysis.cluster.handlers import Handlers
from fencepost.analysis.cluster.network import whole_cuts
from fencepost.analysis.cluster.processes import BACK
from fencepost.analysis.views.folds.frame import FrameBuilder
from fencepost.analysis.views.folds.partitions import log_keys
from fencepost.analysis.wording import listed
from fencepost.base.config.configs import Configs
from fencepost.base.fault_catalogue import kind_of
from fencepost.base.ids import NO_NODE
from fencepost.base.trace import capacity, events, gaps, log_dirs, raft_progress
from fencepost.base.trace.events import Traced
from fencepost.base.trace.restarts import BrokerPhaseBegan

_ENTRIES_KEPT = 200
_CHANGES_PER_ENTRY_MAX = 4


class NodeFold:
    """Follows processes, Raft and the steps of a scenario."""

    def __init__(self, out: FrameBuilder) -> None:
        self._out = out
        self._cluster = out.cluster
        self._faults: dict[str, list[Any]] = {}
        self._marked: dict[str, str] = {}
        self._in_phase: set[str] = set()
        self._entries: dict[int, list[str]] = {}
        out.model.on_forget.append(self._forget)

    @property
    def handlers(self) -> Handlers:
        lifecycle = events.NodeStarted.kind, events.NodeReady.kind, events.NodeStopped.kind, events.NodeFaulted.kind
        raft = events.RaftRoleChanged.kind, events.RaftVoted.kind, events.RaftSynced.kind, events.RaftCommitted.kind
        return {
            **dict.fromkeys(lifecycle, self._on_node),
            **dict.fromkeys((*raft, events.ControllerActivated.kind, events.ControllerResigned.kind), self._on_voter),
            **dict.fromkeys((capacity.LoadMeasured.kind, capacity.CapacityLifted.kind), self._on_load),
            gaps.TraceInterrupted.kind: self._on_interrupted,
            gaps.TraceResumed.kind: self._on_resumed,
            BrokerPhaseBegan.kind: self._on_restart_phase,
            events.RaftAppended.kind: self._on_entry,
            raft_progress.RaftTimerSet.kind: self._on_timer,
            raft_progress.RaftIndexesChanged.kind: self._on_indexes,
            events.RaftVotersChanged.kind: self._on_voter_set,
            events.NodeConfigured.kind: self._on_configured,
            log_dirs.LogDirectoryChanged.kind: self._on_directory,
            events.BrokerStateChanged.kind: self._on_broker_state,
            events.PartitionMetadataApplied.kind: self._on_metadata,
            events.TopicConfigApplied.kind: self._on_topic_config,
            events.WritebackConfigured.kind: lambda _, event: self._out.put("writeback", event.delay_us),
            events.PhaseBegan.kind: self._on_phase,
            events.StepFired.kind: self._on_step_fired,
            events.StepEnded.kind: self._on_step_ended,
        }

    def _forget(self, gone: DeletedNames) -> None:
        """Old entries of the metadata log go too, because each deleted topic has left some."""
        offsets = {key: int(key.split("/")[1]) for key in self._out.state if key.startswith("entry/")}
        first_kept = max(offsets.values(), default=0) - _ENTRIES_KEPT
        drop_keys(lambda offset: offset < first_kept, self._entries)
        for key, offset in offsets.items():
            if offset < first_kept:
                self._out.put(key, None)

    def _on_node(self, traced: Traced, event: Any) -> None:
        out, name = self._out, event.target if isinstance(event, events.NodeFaulted) else traced.node
        node = self._cluster.node(name)
        out.include("nodes", name)
        state = shown_state(event) if isinstance(event, events.NodeFaulted) else node.state
        out.put(f"node/{name}/state", state)
        out.put(f"node/{name}/roles", list(node.roles))
        out.put(f"node/{name}/ready", node.ready)
        if name in self._in_phase and not node.phase:
            self._in_phase.remove(name)
            out.put(f"node/{name}/phase", None)
        out.put("controller", self._cluster.active_controller())
        out.topology_changed()
        if isinstance(event, events.NodeFaulted):
            out.mark("heal" if event.state in BACK else "fault", f"{name} {state}", node=name)
        elif isinstance(event, events.NodeStarted):
            if out.state.get(f"node/{name}/load"):
                self._on_load(traced, event)
            if event.rack:
                out.put(f"node/{name}/rack", event.rack)
            if "controller" in node.roles:
                self._on_voter(traced, event)

    def _on_interrupted(self, traced: Traced, event: gaps.TraceInterrupted) -> None:
        self._out.put(f"node/{event.target}/state", self._cluster.node(event.target).state)
        self._out.topology_changed()
        self._out.mark("fault", f"{event.target} unreachable", node=event.target)

    def _on_resumed(self, traced: Traced, event: gaps.TraceResumed) -> None:
        self._out.put(f"node/{event.target}/state", self._cluster.node(event.target).state)
        self._out.topology_changed()
        gap = ", after a gap in its trace" if event.has_gap else ""
        self._out.mark("heal", f"{event.target} reachable{gap}", node=event.target)

    def _on_load(self, traced: Traced, event: Any) -> None:
        load = self._cluster.node(traced.node).load
        self._out.put(f"node/{traced.node}/load", load and asdict(load))

    def _on_restart_phase(self, traced: Traced, event: BrokerPhaseBegan) -> None:
        self._in_phase.add(traced.node)
        self._out.put(f"node/{traced.node}/phase", [event.phase, traced.time_us + event.duration_us])

    def _on_configured(self, traced: Traced, event: events.NodeConfigured) -> None:
        node = self._cluster.node(traced.node)
        configs = Configs(node.static_configs or {})
        if rack := node.config("broker.rack"):
            self._out.put(f"node/{node.name}/rack", rack)
        if "controller" in node.roles:
            timeouts = {
                timer: configs.integer(f"controller.quorum.{timer}.timeout.ms") * 1000
                for timer in ("fetch", "election")
            }
            self._out.put(f"controller/{node.name}/timeouts", timeouts)
            self._out.put(
                f"controller/{node.name}/session-timeout", configs.integer("broker.session.timeout.ms") * 1000
            )

    def _on_directory(self, traced: Traced, event: log_dirs.LogDirectoryChanged) -> None:
        directories = self._cluster.directories.of_broker[traced.node]
        self._out.put(
            f"node/{traced.node}/directories", [[path, directory.is_online] for path, directory in directories.items()]
        )
        self._out.topology_changed()
        if not event.is_online:
            self._out.mark("fault", f"{event.directory} of {traced.node} offline", node=traced.node)

    def _on_timer(self, traced: Traced, event: raft_progress.RaftTimerSet) -> None:
        deadline_us = traced.time_us + event.timeout_ms * 1000
        self._out.put(f"controller/{traced.node}/timer", [traced.time_us, deadline_us])

    def _on_indexes(self, traced: Traced, event: raft_progress.RaftIndexesChanged) -> None:
        followers = [[self._name(node_id), *indexes] for node_id, *indexes in event.followers]
        self._out.put(f"controller/{traced.node}/followers", followers)

    def _on_voter(self, traced: Traced, event: Any) -> None:
        out, voter = self._out, self._cluster.node(traced.node).voter
        keys = {"role": voter.role, "term": voter.term, "commit": voter.commit_index, **log_keys(voter.log)}
        keys |= {"leader": self._name(voter.leader), "vote": self._name(voter.vote)}
        if isinstance(event, events.RaftRoleChanged | events.NodeStarted):
            keys["since"] = traced.time_us
        for key, value in keys.items():
            out.put(f"controller/{traced.node}/{key}", value)
        if isinstance(event, events.RaftCommitted) and event.index in voter.commit_waits_us:
            for index, wait_us in voter.commit_waits_us.items():
                out.put(f"entry/{index}/{event.term}/wait", wait_us)
        if isinstance(event, events.ControllerActivated):
            out.mark("controller", f"{traced.node} becomes the active controller")
            self._put_voters()
        out.put("controller", self._cluster.active_controller())

    def _on_entry(self, traced: Traced, event: events.RaftAppended) -> None:
        if event.summary:
            self._out.put(f"entry/{event.index}/{event.term}", entry_text(event, self._cluster.name))

    def _on_voter_set(self, traced: Traced, event: events.RaftVotersChanged) -> None:
        self._on_voter(traced, event)
        if self._cluster.voter_set is event:
            text = f"the voters are {listed(self._cluster.voters())}"
            self._out.mark("controller", text)
            self._describe_entry(event.index, text)
        self._put_voters()

    def _put_voters(self) -> None:
        if self._cluster.voter_set is not None:
            self._out.put("voters", list(self._cluster.voters()))
            self._out.put("observers", list(self._cluster.observers()))

    def _name(self, node_id: int) -> str | None:
        return None if node_id == NO_NODE else self._cluster.name(node_id)

    def _on_broker_state(self, traced: Traced, event: events.BrokerStateChanged) -> None:
        if self._cluster.broker_states[event.broker] is not event:
            return
        name = self._cluster.name(event.broker)
        self._describe_entry(event.metadata_offset, f"{name} is {event.state}")
        self._out.put(f"node/{name}/fenced", event.state not in ("unfenced", "shutting-down"))
        self._out.topology_changed()
        if event.state in ("fenced", "unregistered"):
            self._out.mark("fenced", f"{name} {event.state}")

    def _on_metadata(self, traced: Traced, event: events.PartitionMetadataApplied) -> None:
        if len(self._entries.get(event.metadata_offset, ())) < _CHANGES_PER_ENTRY_MAX:
            leader, isr = self._name(event.leader) or "none", listed(self._cluster.named(event.isr))
            text = f"{event.topic}-{event.partition}: leader {leader}, leader epoch {event.leader_epoch}, ISR {isr}"
            self._describe_entry(event.metadata_offset, text)

    def _on_topic_config(self, traced: Traced, event: events.TopicConfigApplied) -> None:
        self._out.put(f"topic/{event.topic}/configs", dict(pair.split("=", 1) for pair in event.configs))
        self._describe_entry(event.metadata_offset, f"configs of {event.topic}: {listed(event.configs)}")

    def _describe_entry(self, offset: int, text: str) -> None:
        texts = self._entries.setdefault(offset, [])
        if text not in texts and len(texts) < _CHANGES_PER_ENTRY_MAX:
            texts.append(text)
            self._out.put(f"entry/{offset}", "; ".join(texts))

    def _on_phase(self, traced: Traced, event: events.PhaseBegan) -> None:
        self._out.put("phase", event.phase)
        self._out.mark("phase", event.phase)

    def _on_step_fired(self, traced: Traced, event: events.StepFired) -> None:
        kind, text = kind_of(event.action), step_text(self._out.without_absent(event))
        if kind.spares_processes or not kind.is_lasting:  # otherwise the affected node gets the mark
            self._out.mark("fault" if kind.is_lasting else "step", text)
            self._marked[event.step] = text
        if kind.is_lasting:
            self._faults[event.step] = [
                event.step,
                event.action,
                list(event.targets),
                traced.time_us,
                sides_of(event),
                [[list(cut.sources), list(cut.targets), list(cut.spared)] for cut in whole_cuts(event)],
                text,
            ]
            self._out.put("faults", list(self._faults.values()))

    def _on_step_ended(self, traced: Traced, event: events.StepEnded) -> None:
        if self._faults.pop(event.step, None) is None:
            return
        self._out.put("faults", list(self._faults.values()))
        if event.step in self._marked:
            self._out.mark("heal", f"{event.outcome}: {self._marked[event.step]}")
