"""Runs a plan on a backend: builds the target, calls the runner, and measures the wall-clock time.

Live backends are imported on demand, so that a simulation does not wait for them.
"""

from __future__ import annotations

import asyncio
import logging
import shlex
import time
from collections.abc import Awaitable, Callable, Collection, Mapping, Sequence
from contextlib import ExitStack
from dataclasses import replace
from functools import cache, partial
from importlib import import_module
from pathlib import Path
from typing import Any, TypeVar

from fencepost.analysis.report.remarks import remarks_of
from fencepost.analysis.verdicts import RUN_VERDICTS
from fencepost.base.trace.events import Traced
from fencepost.base.units import US_PER_SECOND
from fencepost.lab import Target
from fencepost.lab.targets.docker.engine import IMAGE, open_engine_with
from fencepost.lab.targets.sim import SimTarget, latency_of
from fencepost.lab.targets.trace_recording import TraceRecording
from fencepost.runtime.collector import collection_postponed
from fencepost.runtime.sim import Simulation, SimulationResult, run_simulation
from fencepost.scenario.language.document import Document
from fencepost.scenario.language.planning.plan import Plan
from fencepost.scenario.language.planning.planner import make_plan
from fencepost.scenario.language.planning.target_support import (
    World,
    ignored_on_kafka,
    require_backend,
    require_release,
    with_few_controllers,
)
from fencepost.scenario.language.programs.broker_secrets import with_broker_secrets
from fencepost.scenario.language.programs.secret_values import saved_override
from fencepost.scenario.run.phases.external_programs import launcher_of
from fencepost.scenario.run.phases.lab import Lab
from fencepost.scenario.run.phases.overtime import SIMULATED_S_MAX
from fencepost.scenario.run.phases.runner import ModelListener, Recorder, Run, record_plan, run_plan
from fencepost.scenario.workloads.libraries import library_of
from fencepost.server.restart_times import RECOVERY_RATE, SHUTDOWN_TIME, STARTUP_TIME

AFTER_FAULTS_S_MAX = 1_200.0
"""The virtual seconds allowed for startup, recovery and read-back together before the simulation times out."""

_SLOW_RESTARTS_S_MAX = 86_400.0

Listener = Callable[[Traced], None]
_Value = TypeVar("_Value")


def run_in(
    world: World,
    plan: Plan,
    seed: int,
    replay: str,
    on_event: Listener | None = None,
    *,
    on_message: Listener | None = None,
    on_model: ModelListener | None = None,
    capture: Callable[[Simulation, Listener | None], None] | None = None,
    kafka: Path | None = None,
    image: str = IMAGE,
    bootstrap: str = "",
    cluster: str = "",
    properties: dict[str, str] | None = None,
) -> Run:
    """Run a plan on a backend. `on_event` receives each trace event, and `on_message` each simulated message.

    `on_model` receives the model of the checks before the first event, but only in a simulation: on a real cluster, its
    subscribers would slow down the workloads. `capture` is `MessageStore.attach`, which keeps simulated messages.

    `kafka` is Apache Kafka's installation directory, by default KAFKA_HOME. `bootstrap` selects a running Kafka cluster
    instead, and `properties` has its TLS and SASL properties. `image` is the container image for Docker. `cluster`
    names an attached cluster. Raises ScenarioError if the scenario does not support the backend, and LabError.
    """
    if cluster:
        from fencepost.scenario.run.backends.attached import run_on_attached  # noqa: PLC0415

        return run_on_attached(plan, seed, replay, on_event, cluster=cluster)
    require_backend(plan, world, is_attached=bool(bootstrap))
    if world == "sim":
        simulate = partial(run_in_simulation, plan, seed, replay, on_event, on_model=on_model)
        if capture is None:
            return simulate(on_message=on_message)
        return simulate(on_simulation=lambda simulation: capture(simulation, on_message))
    if world == "kafka" and bootstrap:
        from fencepost.scenario.run.backends.external import run_on_external  # noqa: PLC0415

        return run_on_external(plan, seed, replay, on_event, bootstrap=bootstrap, properties=properties)
    if world == "kafka":
        return run_on_kafka(plan, seed, replay, on_event, home=kafka)
    if world == "docker":
        return run_on_containers(plan, seed, replay, on_event, image=image)
    return run_on_processes(plan, seed, replay, on_event)


def replay_command(file: Path, on: str, seed: int, variant: str | None, overrides: Sequence[str]) -> str:
    """Return the command line that repeats a run."""
    words = ["fencepost", "run", str(file), "--on", on, "--seed", str(seed)]
    words += [] if variant is None else ["--variant", variant]
    for override in overrides:
        words += ["--set", saved_override(override)]
    return shlex.join(words)


def run_story(document: Document, story: Callable[[Lab], Awaitable[None]], *, on: World = "sim", seed: int = 1) -> Run:
    """Run a Python function in place of a scenario's steps, with the cluster and clients of a document.

    The fault phase ends when the function returns. As with a scenario, the cluster is then healed, read back and
    checked, and a seed gives the same run as on the command line. Log messages of clients and nodes about lost
    connections appear only if the caller has configured logging.

    Raises ScenarioError for an invalid document. The function's exceptions propagate.
    """
    for name in ("aiokafka", "fencepost"):
        logging.getLogger(name).addHandler(logging.NullHandler())
    return run_in(on, replace(make_plan(document), script=story), seed, f"seed {seed}")


def _restarts_s_max(plan: Plan) -> float:
    """Return the virtual seconds that healing may need in addition. The size of a log recovery is not known ahead."""
    delays = (STARTUP_TIME, RECOVERY_RATE, SHUTDOWN_TIME)
    is_slow = any(name in plan.cluster.properties for name in delays) or any(step.prolongs_run for step in plan.steps)
    return _SLOW_RESTARTS_S_MAX if is_slow else 0.0


def run_in_simulation(
    plan: Plan,
    seed: int,
    replay: str,
    on_event: Listener | None = None,
    *,
    on_message: Listener | None = None,
    on_model: ModelListener | None = None,
    is_hashing: bool = True,
    on_simulation: Callable[[Simulation], None] | None = None,
    measures_waits: bool = True,
    narrated: Collection[str] = RUN_VERDICTS,
) -> Run:
    """Run in virtual time. `on_event` receives each trace event, and `on_message` each network message.

    `on_model` receives the model of the checks before the first event, and `on_simulation` the simulation.

    If something waits at the duration, the run goes into overtime. Without `measures_waits`, it does so only for an
    open check. Only a result whose verdict is in `narrated` has a story and a near miss.

    The trace hash, which is used to compare runs, costs about 5 % of the time; `is_hashing=False` skips it. Raises the
    simulation's errors: a node crashed by a bug, a deadlock or a livelock.
    """

    async def main(simulation: Simulation) -> Run:
        simulation.unsubscribe(simulation.trace.events.append)  # the runner has its own, more compact trace
        if on_event is not None:
            simulation.subscribe(on_event)
        if on_message is not None:
            simulation.watch_messages(on_message)
        if on_simulation is not None:
            on_simulation(simulation)
        target = SimTarget(simulation, plan.cluster)
        return await run_plan(
            plan,
            target,
            seed,
            replay,
            on_model=on_model,
            has_overtime=True,
            measures_waits=measures_waits,
            narrated=narrated,
        )

    _import_simulated_code(plan)  # import time is not part of the run
    began_s = time.perf_counter()
    simulated = _simulate(main, plan, seed, is_hashing=is_hashing)
    run = simulated.value
    result = replace(
        run.result,
        trace_hash=simulated.trace_hash or None,
        virtual_s=round(simulated.virtual_s, 3),
        wall_s=round(time.perf_counter() - began_s, 3),
    )
    return replace(run, result=result)


def record_in_simulation(
    plan: Plan, seed: int, on_simulation: Callable[[Simulation], None] | None = None, *, is_hashing: bool = True
) -> tuple[Sequence[Traced], str]:
    """Return the trace and the trace hash of `run_in_simulation`, without evaluating its checks."""

    async def main(simulation: Simulation) -> Sequence[Traced]:
        simulation.unsubscribe(simulation.trace.events.append)
        if on_simulation is not None:
            on_simulation(simulation)
        return await record_plan(plan, SimTarget(simulation, plan.cluster), seed)

    _import_simulated_code(plan)
    simulated = _simulate(main, plan, seed, is_hashing=is_hashing)
    return simulated.value, simulated.trace_hash


def _import_simulated_code(plan: Plan) -> None:
    import_module("fencepost.server.node.node")
    for client in plan.clients.values():
        library_of(client)
    if plan.script is not None:
        import_module("aiokafka")  # a simulation patches it only if it is loaded


def _simulate(
    main: Callable[[Simulation], Awaitable[_Value]], plan: Plan, seed: int, *, is_hashing: bool
) -> SimulationResult[_Value]:
    faults_s_max = (plan.duration_max_us + plan.scenario.step_jitter) / US_PER_SECOND + SIMULATED_S_MAX
    with collection_postponed():
        return run_simulation(
            main,
            seed,
            virtual_time_limit_s=faults_s_max + AFTER_FAULTS_S_MAX + _restarts_s_max(plan),
            latency=latency_of(plan.cluster),
            writeback_ms=plan.cluster.storage_writeback_ms,
            iteration_s=plan.scenario.cluster.iteration_time / US_PER_SECOND,
            is_hashing=is_hashing,
        )


def run_on_processes(plan: Plan, seed: int, replay: str, on_event: Listener | None = None) -> Run:
    """Run on local processes in real time, and clean up afterwards."""
    from fencepost.lab.targets.local.target import LocalTarget  # noqa: PLC0415

    port = plan.execution.port if plan.execution else 0
    options: Mapping[str, Any] = {}
    with ExitStack() as resources:
        if plan.programs:
            plan, options = resources.enter_context(launcher_of(plan, "local").networked(plan))
        target = partial(LocalTarget, with_broker_secrets(plan.cluster), kafka_port=port, **options)
        return run_in_real_time(target, plan, seed, replay, on_event)


def run_on_containers(plan: Plan, seed: int, replay: str, on_event: Listener | None, *, image: str) -> Run:
    """Run on new containers. They stream their events, so the checks are evaluated afterwards."""
    from fencepost.lab.targets.docker.target import DockerTarget  # noqa: PLC0415

    engine = open_engine_with(image)

    @cache
    def target() -> DockerTarget:
        containers = DockerTarget(with_broker_secrets(plan.cluster), engine=engine, image=image)
        containers.tracing.merge.recording = TraceRecording()
        return containers

    async def recorder() -> TraceRecording:
        return await target().tracing.complete_recording()

    return run_in_real_time(target, plan, seed, replay, on_event, recorder=recorder)


def run_on_kafka(
    plan: Plan,
    seed: int,
    replay: str,
    on_event: Callable[[Traced], None] | None = None,
    *,
    home: Path | None = None,
) -> Run:
    """Start Apache Kafka from `home` or KAFKA_HOME, and run the plan on it."""
    from fencepost.lab.targets.kafka.distribution import find_distribution  # noqa: PLC0415
    from fencepost.lab.targets.kafka.observed_target import ObservedKafkaTarget  # noqa: PLC0415
    from fencepost.lab.targets.kafka.target import KafkaTarget  # noqa: PLC0415

    distribution = find_distribution(home)
    require_release(plan, distribution.release)
    plan = with_few_controllers(plan)
    kind, port = ObservedKafkaTarget if plan.programs else KafkaTarget, plan.execution.port if plan.execution else 0
    target = cache(lambda: kind(with_broker_secrets(plan.cluster), distribution, port))
    run = run_in_real_time(target, plan, seed, replay, on_event)
    remarks = (*run.result.run_remarks, *remarks_of("ignored", ignored_on_kafka(plan)))
    result = replace(run.result, run_remarks=remarks, kafka_versions=(distribution.version,))
    return replace(run, result=result, observed=target().observed)


def run_in_real_time(
    make_target: Callable[[], Target],
    plan: Plan,
    seed: int,
    replay: str,
    on_event: Listener | None = None,
    *,
    recorder: Recorder | None = None,
) -> Run:
    """Run on a real cluster. `make_target` is called on the run's event loop."""

    async def main() -> Run:
        target = make_target()
        if on_event is not None:
            target.subscribe(on_event)
        return await run_plan(plan, target, seed, replay, recorder=recorder)

    began_s = time.perf_counter()
    run = asyncio.run(main())
    if plan.programs:
        trace, result = launcher_of(plan, "local").masked(plan, run.trace, run.result)
        run = run if trace is run.trace else replace(run, trace=trace, result=result, history=())
    wall_s = round(time.perf_counter() - began_s, 3)
    return replace(run, result=replace(run.result, virtual_s=wall_s, wall_s=wall_s))
