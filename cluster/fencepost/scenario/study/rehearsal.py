"""Simulates a scenario without its failure, and reads from the trace what each broker does for the clients."""

from __future__ import annotations

from collections import Counter, defaultdict
from collections.abc import Iterable
from dataclasses import dataclass, field
from typing import Literal, NamedTuple

from fencepost.base.ids import TopicPartition
from fencepost.base.trace.clients import ProduceAppended, RecordsFetched, ShareRecordsFetched
from fencepost.base.trace.events import (
    TIMED_OUT,
    BatchAppended,
    NodeFaulted,
    NodeStarted,
    PartitionMetadataApplied,
    PhaseBegan,
    StepEnded,
    StepFired,
    TopicDeleted,
    Traced,
    base_step,
)
from fencepost.scenario.language.keys.failures import FAILURE_STEP
from fencepost.scenario.language.planning.plan import Plan
from fencepost.scenario.language.planning.planner import PARTITION_COUNTS
from fencepost.scenario.language.planning.standard_failures import Rehearsal
from fencepost.scenario.run.backends.launch import record_in_simulation

ProcessState = Literal["running", "paused", "down"]

_PROCESS_STATES: dict[str, ProcessState] = {"started": "running", "resumed": "running", "paused": "paused"}


class Placement(NamedTuple):
    """The state of a partition, with the names of its brokers."""

    leader: str | None
    replicas: tuple[str, ...]
    isr: frozenset[str]


class Hit(NamedTuple):
    """A step that hits a broker, and the broker's side if it is a network fault."""

    step: str
    side: int


@dataclass
class PartitionUse:
    """What happened to a partition. Its `placements` begin with the load, and the rest with the time of the failure."""

    placements: list[Placement] = field(default_factory=list)
    served: defaultdict[str, set[str]] = field(default_factory=lambda: defaultdict(set))
    """The clients whose records each broker took or delivered. Instances count as one, unless a check names them."""
    produced: Counter[str] = field(default_factory=Counter)
    """How many records each broker took from clients."""
    is_written: bool = False

    @property
    def users(self) -> frozenset[str]:
        """The clients that any broker served."""
        return frozenset().union(*self.served.values())


@dataclass
class ClusterUse:
    """What one rehearsal showed."""

    plan: Plan
    checked_names: frozenset[str]
    partitions: defaultdict[TopicPartition, PartitionUse] = field(default_factory=lambda: defaultdict(PartitionUse))
    steps: defaultdict[str, set[Hit]] = field(default_factory=lambda: defaultdict(set))
    """The scenario's own steps that hit each broker."""
    process_states: dict[str, set[ProcessState]] = field(default_factory=dict)
    """The states in which a failure may find each broker."""
    has_other_topics: bool = False
    """Whether a topic was created or deleted, or gained partitions."""
    is_complete: bool = True
    """Whether every step came about. One that waits for an effect of the failure does not."""

    @property
    def is_disturbed(self) -> bool:
        """Whether the cluster did not stay as it began."""
        has_moved = any(len(use.placements) > 1 for use in self.partitions.values())
        return has_moved or self.has_other_topics or any(self.steps.values())


def rehearse(plan: Plan, rehearsal: Rehearsal, seed: int) -> ClusterUse:
    """Simulate the plan of a rehearsal."""
    trace, _ = record_in_simulation(plan, seed, is_hashing=False)
    return _TraceReader(plan, rehearsal).read(trace)


class _TraceReader:
    def __init__(self, plan: Plan, rehearsal: Rehearsal) -> None:
        self._plan, self._rehearsal, self._use = plan, rehearsal, ClusterUse(plan, rehearsal.checked_names)
        self._names: dict[int, str] = {number: name for name, number in plan.cluster.node_ids.items()}
        self._newest: dict[TopicPartition, PartitionMetadataApplied] = {}
        self._processes: dict[str, ProcessState] = {broker.name: "down" for broker in plan.cluster.brokers}
        self._load_began_us: int | None = None
        self._fired: set[str] = set()

    def read(self, trace: Iterable[Traced]) -> ClusterUse:
        for traced in trace:
            if traced.event == PhaseBegan("heal"):
                break
            if traced.event == PhaseBegan("faults"):
                self._load_began_us = traced.time_us
            load_us = -1 if self._load_began_us is None else traced.time_us - self._load_began_us
            is_in_window = load_us >= self._rehearsal.first_us
            if is_in_window and not self._use.process_states:
                self._use.process_states = {name: {state} for name, state in self._processes.items()}
            self._follow_cluster(traced, may_meet_failure=is_in_window and load_us <= self._rehearsal.last_us)
            if is_in_window:
                self._follow_records(traced)
        self._use.is_complete &= self._fired >= {step.id for step in self._plan.steps}
        return self._use

    def _follow_cluster(self, traced: Traced, *, may_meet_failure: bool) -> None:
        match traced.event:
            case PartitionMetadataApplied() as metadata:
                self._place(metadata)
            case TopicDeleted():
                self._use.has_other_topics = True
            case NodeStarted():
                self._change_process(traced.node, "running", may_meet_failure=may_meet_failure)
            case NodeFaulted(target=node, state=state):
                self._change_process(node, _PROCESS_STATES.get(state, "down"), may_meet_failure=may_meet_failure)
            case StepEnded(outcome=outcome) if outcome == TIMED_OUT:
                self._use.is_complete = False
            case StepFired() as fired:
                self._fire(fired)

    def _fire(self, fired: StepFired) -> None:
        step = base_step(fired.step)
        self._fired.add(step)
        if step == FAILURE_STEP:
            return
        sides = [side.split(",") for side in fired.sides]
        for side, names in enumerate(sides or [fired.targets]):
            for broker in self._processes.keys() & names:
                self._use.steps[broker].add(Hit(step, side))

    def _change_process(self, node: str, state: ProcessState, *, may_meet_failure: bool) -> None:
        if node in self._processes:
            self._processes[node] = state
            if may_meet_failure:
                self._use.process_states[node].add(state)

    def _place(self, metadata: PartitionMetadataApplied) -> None:
        """Every node reports each change, some of them late."""
        partition = TopicPartition(metadata.topic, metadata.partition)
        known = self._newest.get(partition)
        if known is not None and not known.is_older_than(metadata):
            return
        self._newest[partition] = metadata
        replicas, isr = ([self._names[number] for number in ids] for ids in (metadata.replicas, metadata.isr))
        placement = Placement(self._names.get(metadata.leader), tuple(replicas), frozenset(isr))
        placements = self._use.partitions[partition].placements
        if self._load_began_us is None:
            placements.clear()
        elif known is None and metadata.topic not in PARTITION_COUNTS:
            self._use.has_other_topics = True
        if placement not in placements:
            placements.append(placement)

    def _follow_records(self, traced: Traced) -> None:
        event = traced.event
        if not isinstance(event, BatchAppended | ProduceAppended | RecordsFetched | ShareRecordsFetched):
            return
        use = self._use.partitions[TopicPartition(event.topic, event.partition)]
        if isinstance(event, BatchAppended):
            use.is_written = True
            return
        use.served[traced.node].add(self._user(event.client))
        if isinstance(event, ProduceAppended):
            use.produced[traced.node] += event.count

    def _user(self, client: str) -> str:
        is_interchangeable = client in self._plan.clients and client not in self._rehearsal.checked_names
        return self._plan.stated_name(client) if is_interchangeable else client
