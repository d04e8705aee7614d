"""Repeats a run of Apache Kafka in the simulator, with the circumstances that Kafka or its machine chose.

Those are the placement of replicas, the active controller and the age of each broker when the faults began, and the
time that each JVM took to start and to stop, including a short handoff of its leaderships. The simulator has to arrive
at all else by itself.
"""

from __future__ import annotations

import asyncio
from collections import Counter
from collections.abc import Mapping, Sequence
from contextlib import suppress
from dataclasses import replace
from random import Random

from fencepost.base.config.configs import Configs
from fencepost.base.config.quorum import FIRST_CONTROLLER
from fencepost.base.trace.events import ControllerActivated, NodeReady, PartitionMetadataApplied, TopicDeleted, Traced
from fencepost.base.trace.selection import select
from fencepost.base.units import US_PER_SECOND
from fencepost.lab.spec import ClusterSpec
from fencepost.lab.targets.kafka.observations import JvmTimes
from fencepost.lab.targets.kafka.target import kafka_profile
from fencepost.lab.targets.sim import SimTarget
from fencepost.parity.outcome import faults_began_s
from fencepost.runtime.sim import Simulation, run_simulation
from fencepost.scenario.language.planning.plan import Plan
from fencepost.scenario.language.planning.target_support import with_few_controllers
from fencepost.scenario.run.backends.launch import AFTER_FAULTS_S_MAX
from fencepost.scenario.run.phases.runner import Run, run_plan
from fencepost.server.controller.placement import PLACEMENT
from fencepost.server.node.config import NodeConfig
from fencepost.server.node.node import Node
from fencepost.server.node.runtime import Runtime
from fencepost.server.restart_times import HANDOFF_TIME, LOADING_TIME, RECOVERY_RATE, SHUTDOWN_TIME, STARTUP_TIME

_PHASE_S_MAX = 600.0
"""Stands for a phase that Kafka never finished."""

_HANDOFF_HEARTBEATS_MAX = 3
"""A broker may stop once the others have applied its handoff, which takes one heartbeat, or two if their JVMs are slow.

A longer wait is not copied, because a fault may have caused it.
"""

_QUORUM_S = 5.0
"""The controllers' head start, in which they elect a leader."""


def rerun(plan: Plan, kafka: Run, attempt: int) -> Run:
    """Simulate a plan as it ran on Kafka. Each attempt has another seed, and other phases of the nodes' timers.

    Steps and workloads keep the seed of Kafka's run, so that `one(brokers)` selects the same broker.
    """
    plan = with_few_controllers(plan)
    scenario = plan.scenario.model_copy(update={"timer_phases": "fixed"})  # the brokers' ages set the phases
    plan = replace(plan, scenario=scenario, cluster=_as_on_kafka(plan.cluster, kafka.trace))

    async def main(simulation: Simulation) -> Run:
        simulation.unsubscribe(simulation.trace.events.append)  # the runner has its own trace
        return await run_plan(plan, _TimedTarget(simulation, plan.cluster, kafka, attempt), kafka.result.seed, "")

    limit_s = kafka.result.virtual_s + AFTER_FAULTS_S_MAX + 3 * _PHASE_S_MAX
    return run_simulation(main, kafka.result.seed + attempt, virtual_time_limit_s=limit_s, is_hashing=False).value


def _as_on_kafka(spec: ClusterSpec, trace: Sequence[Traced]) -> ClusterSpec:
    """Return the cluster with Kafka's placement, controller and quorum timeouts, and without its restart times."""
    first: dict[tuple[str, int], tuple[int, ...]] = {}
    latest: dict[tuple[str, int], tuple[int, ...]] = {}  # differs for a topic that was created again
    for event in (traced.event for traced in select(trace, PartitionMetadataApplied, TopicDeleted)):
        if isinstance(event, PartitionMetadataApplied):
            first.setdefault((event.topic, event.partition), event.replicas)
            latest.setdefault((event.topic, event.partition), event.replicas)
        elif isinstance(event, TopicDeleted):
            latest = {key: replicas for key, replicas in latest.items() if key[0] != event.topic}
    names = {int(number): name for name, number in spec.node_ids.items()}
    topics = []
    for topic in spec.topics:
        placement = tuple(
            tuple(names[node_id] for node_id in first[topic.name, number]) for number in range(topic.partitions)
        )
        topics.append(replace(topic, placement=placement))
    entries = (":".join([f"{topic}-{number}", *map(str, ids)]) for (topic, number), ids in (first | latest).items())
    stated = (STARTUP_TIME, RECOVERY_RATE, SHUTDOWN_TIME)
    properties = {name: value for name, value in spec.properties.items() if name not in stated}
    for activation in select(trace, ControllerActivated):
        if activation.time_us / US_PER_SECOND <= faults_began_s(trace):
            properties[FIRST_CONTROLLER] = str(spec.node_ids[activation.node])
    return replace(
        spec,
        topics=tuple(topics),
        properties={**kafka_profile(spec.profile), **properties, PLACEMENT: ",".join(entries)},
    )


class _TimedTarget(SimTarget):
    """A simulated cluster whose processes take as long as Kafka's did."""

    def __init__(self, simulation: Simulation, spec: ClusterSpec, kafka: Run, attempt: int) -> None:
        super().__init__(simulation, spec, self._new_node)
        self._processes = kafka.observed.processes if kafka.observed else {}
        self._starts: Counter[str] = Counter()
        configs = Configs.of(spec.properties, spec.profile)
        heartbeat_s = configs.integer("broker.heartbeat.interval.ms") / 1000
        session_s = configs.integer("broker.session.timeout.ms") / 1000
        self._handoff_s_max = min(_HANDOFF_HEARTBEATS_MAX * heartbeat_s, session_s)
        # A broker's age sets the phase of its periodic checks. It is known to about one heartbeat.
        spread_s, rng = heartbeat_s if attempt else 0.0, Random(attempt)
        ages_s = {name: age_s + rng.uniform(0, spread_s) for name, age_s in _ages_s(kafka.trace).items()}
        self._faults_s = _QUORUM_S + max(ages_s.values(), default=0.0)
        self._first_delays_s = {name: self._faults_s - age_s for name, age_s in ages_s.items()}

    async def start(self) -> None:
        """Start the cluster, and wait until the brokers are as old as Kafka's were."""
        await super().start()
        await asyncio.sleep(self._faults_s - self.now_us() / US_PER_SECOND)

    def _new_node(self, config: NodeConfig, runtime: Runtime) -> _LateNode:
        number, processes = self._starts[config.name], self._processes.get(config.name) or [JvmTimes()]
        self._starts[config.name] += 1
        times = processes[min(number, len(processes) - 1)]
        if number == 0 and config.name in self.spec.first_names:
            times = replace(times, startup_s=self._first_delays_s.get(config.name, 0.0), loading_s=0.0)
        handoff_s = times.handoff_s if times.handoff_s < self._handoff_s_max else 0.0
        phases_s = {LOADING_TIME: times.loading_s, HANDOFF_TIME: handoff_s, SHUTDOWN_TIME: times.shutdown_s}
        phases = {name: str(round(1000 * min(time_s, _PHASE_S_MAX))) for name, time_s in phases_s.items()}
        config = replace(config, properties={**config.properties, **phases})
        return _LateNode(config, runtime, min(times.startup_s, _PHASE_S_MAX), times.reaction_s)


class _LateNode:
    """A broker or controller whose process does nothing for a while, like a JVM that loads its classes."""

    def __init__(self, config: NodeConfig, runtime: Runtime, delay_s: float, reaction_s: float) -> None:
        self._config = config
        self._runtime = runtime
        self._delay_s = delay_s
        self._reaction_s = reaction_s
        self._node: Node | None = None
        self._is_stopped = asyncio.Event()

    async def run(self) -> None:
        with suppress(TimeoutError):
            await asyncio.wait_for(self._is_stopped.wait(), self._delay_s)
        if not self._is_stopped.is_set():
            self._node = Node(self._config, self._runtime)
            await self._node.run()

    def request_stop(self) -> None:
        self._is_stopped.set()
        if self._node is not None:
            asyncio.get_running_loop().call_later(self._reaction_s, self._node.request_stop)


def _ages_s(trace: Sequence[Traced]) -> Mapping[str, float]:
    """Return for how long each broker had been ready when the faults began."""
    began_s = faults_began_s(trace)
    ready = ((ready.node, ready.time_us / US_PER_SECOND) for ready in select(trace, NodeReady))
    return {name: began_s - time_s for name, time_s in ready if time_s <= began_s}
