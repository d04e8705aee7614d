"""The external programs of one run."""

from __future__ import annotations

import asyncio
import itertools
import tempfile
from collections.abc import Awaitable, Callable, Iterable, Iterator, Mapping, Sequence
from contextlib import AsyncExitStack
from dataclasses import replace
from functools import partial
from pathlib import Path

from fencepost.analysis.clients.ledger import Ledger
from fencepost.analysis.report import CheckResult
from fencepost.analysis.report.result import CheckOutcome
from fencepost.base.fault_hits import ANY_CLIENT
from fencepost.base.own_clients import INPUT_WRITER, OPERATOR, OUTPUT_READER, SET_UP
from fencepost.base.plain_text import shown
from fencepost.base.release import __version__
from fencepost.base.trace.clients import ClientConnected, ClientIdentified, RecordsFetched
from fencepost.base.trace.events import Traced
from fencepost.lab import LAB, Target
from fencepost.lab.errors import LabError
from fencepost.lab.faults.injector import FaultInjector
from fencepost.lab.output_files import writing
from fencepost.lab.schemas.formats import REGISTRY_KINDS
from fencepost.lab.targets.interface import ObservesClients
from fencepost.lab.tasks import cancel_on_exit
from fencepost.scenario.language.keys.cluster import PREFILL
from fencepost.scenario.language.planning.plan import OperationAction, Plan
from fencepost.scenario.language.programs.program import ERRORS, REGISTRY, RESPONSES, Verify
from fencepost.scenario.language.programs.secret_values import referring, saved_program
from fencepost.scenario.workloads.topic_files import TopicSchema
from fencepost.service.processes.logs import followed_logs, mask_log
from fencepost.service.processes.masking import Mask
from fencepost.service.recording.live_activity import LiveActivity
from fencepost.service.recording.proxied_activity import ProxiedActivity
from fencepost.service.recording.recording import RecordedScenario, Recording
from fencepost.service.recording.recording_file import recording_path, save_recording
from fencepost.service.recording.topic_schemas import TopicSchemas
from fencepost.service.recording.tracker import TrackedInput
from fencepost.service.result import ServiceResult, Status
from fencepost.service.running import startup
from fencepost.service.running.check_command import run_check
from fencepost.service.running.deployment import Control, Deployment
from fencepost.service.running.error_path import weak_writes
from fencepost.service.running.feed import Feeder
from fencepost.service.running.killed_members import KilledMembers
from fencepost.service.running.steps import StepProgress
from fencepost.service.running.surroundings import start_registry
from fencepost.service.running.traffic import Traffic, sees_clients
from fencepost.service.running.verifier import TICK_S, Verifier
from fencepost.service.verdict.evaluation import evaluate
from fencepost.tools.schemas.registry_client import SchemaRegistry

_TICKS_PER_SCAN = 5
_OUTCOMES: dict[Status, CheckOutcome] = {"pass": "holds", "warn": "holds", "fail": "violated"}
_LOGS = "-[0-9]*.log"


def program_files(programs: Iterable[str]) -> list[str]:
    """Return the patterns of the logs and recordings that some programs' runs save."""
    return [pattern for name in programs for pattern in (name + _LOGS, recording_path(Path(), name).name)]


class Programs:
    """Starts, supervises and stops the programs of a plan."""

    def __init__(self, plan: Plan, target: Target, faults: FaultInjector, ledger: Ledger, seed: int) -> None:
        self.results: dict[str, ServiceResult] = {}
        self._plan = plan
        self._target = target
        self._faults = faults
        self._seed = seed
        self._steps = StepProgress(
            plan.steps, (name for program in plan.programs.values() for name in program.proxy_names)
        )
        self._own_clients = {
            INPUT_WRITER,
            OPERATOR,
            OUTPUT_READER,
            SET_UP,
            *plan.clients,
            *([PREFILL] if any(topic.records for topic in plan.scenario.cluster.topics.values()) else []),
            *(step.id for step in plan.steps if isinstance(step.action, OperationAction)),
        }
        kind = ProxiedActivity if isinstance(target, ObservesClients) else LiveActivity
        self._activities = {name: kind(name, partial(self._owns, name), ledger) for name in plan.programs}
        self._deployments: dict[str, Deployment] = {}
        self._verifiers: dict[str, Verifier] = {}
        self._killed_members: dict[str, KilledMembers] = {}
        self._recordings: dict[str, Recording] = {}
        self._has_new_client_ids = False
        self._identified: set[tuple[str, str]] = set()
        self._is_over = False
        self._resources = AsyncExitStack()
        self._registry_url = ""
        self._schemas: TopicSchemas | None = None

    def register_schemas(self, schemas: Sequence[TopicSchema]) -> Mapping[str, int]:
        """Start the registry if a topic or a program needs it, and return the ID of each subject. Raises LabError."""
        if schemas or any(program.verify and program.verify.registry for program in self._plan.programs.values()):
            self._registry_url = start_registry(self._resources)
        if not schemas:
            return {}
        registry = SchemaRegistry(self._registry_url)
        ids = {
            schema.subject: registry.register(schema.subject, REGISTRY_KINDS[schema.format], schema.tree)
            for schema in schemas
        }
        self._schemas = TopicSchemas(self._registry_url, ids, schemas)
        return ids

    def value(self, function: str, name: str) -> int:
        """Evaluate a condition function such as `working(billing)`."""
        activity = self._activities[name]
        if function == "crashes":
            return len(activity.exits())
        probe = self._verifiers[name].probe if name in self._verifiers else None
        if function == "probed":
            return probe is not None and probe.is_done
        if function == "hits" and name in self._deployments:
            deployment = self._deployments[name]
            hits = sum(proxy.hits for proxy in deployment.surroundings.proxies.values())
            hits += sum(sink.hits for sink in deployment.sinks)
            is_frozen = probe is not None and probe.is_frozen
            return activity.recent[function] + hits + is_frozen
        if function == "weak-writes":
            verify = self._plan.programs[name].verify
            since_us = max((fault.start_us for fault in self._steps.faults()), default=0)
            return weak_writes(activity, verify.needs_weak_acks if verify else None, since_us)
        if function == "gave-up":
            return self._verifiers[name].has_given_up() if name in self._verifiers else len(activity.exits())
        if function not in ("working", "settled"):
            return activity.recent[function]
        if verifier := self._verifiers.get(name):
            return verifier.is_working() if function == "working" else verifier.is_settled()
        has_read = any(fetch.time_us > activity.changed_us for fetch in activity.select(RecordsFetched)[-1:])
        return bool(has_read or activity.recent["writes"] or activity.recent["commits"])

    async def run_during(self, play: Callable[[], Awaitable[None]]) -> None:
        """Run the programs while a schedule plays. With `verify`, it ends as soon as its steps are done."""
        await self._prepare()
        tasks = [asyncio.ensure_future(play()), asyncio.create_task(self._supervise())]
        async with cancel_on_exit(*tasks):
            await asyncio.wait(tasks, return_when=asyncio.FIRST_COMPLETED)

    async def finish(self, recovery_failure: str) -> None:
        """Let the programs catch up with the healed cluster, stop them, and fill `results`."""
        for name, verifier in self._verifiers.items():
            unrecovered = ServiceResult(inconclusive=f"the cluster did not recover: {recovery_failure}")
            ended = unrecovered if recovery_failure else await verifier.finish()
            if isinstance(ended, Recording):
                self._recordings[name] = ended
            else:
                self.results[name] = ended
        await Control(
            [instance for deployment in self._deployments.values() for instance in deployment.instances]
        ).stop()
        await self._target.settle()
        for deployment in self._deployments.values():
            await self._conclude(deployment)
        await self.close()

    async def _conclude(self, deployment: Deployment) -> None:
        """Tear down, complete and save the recording, and evaluate it. A failed tear-down does not hide a finding."""
        name, program, proxies = deployment.name, deployment.program, deployment.surroundings.proxies
        failure = ""
        try:
            await deployment.tear_down()
        except LabError as error:
            if program.verify is None:
                raise
            failure = error.cause
        if failure and name in self.results:
            self.results[name] = replace(self.results[name], inconclusive=failure)
        if program.verify is None or (recording := self._recordings.get(name)) is None:
            return
        activity, profile, doubt = self._activities[name], recording.profile, failure or recording.doubt
        if bypassed := next(
            (dependency for dependency in program.dependencies if not proxies[dependency].is_used), None
        ):
            doubt = (
                doubt
                or f"the service never connected to {bypassed} through the proxy; give it the address {{{bypassed}}}"
            )
        if REGISTRY in proxies and proxies[REGISTRY].is_used:
            profile = replace(profile, capabilities=(*profile.capabilities, "registry"))
        scenario = self._recorded_scenario(name)
        removed = self._killed_members[name].removed if name in self._killed_members else 0
        recording = replace(recording, doubt=doubt, profile=profile, scenario=scenario, removed_members=removed)
        recording = recording.with_activity(activity, program.verify)
        assert self._plan.execution is not None
        stated = self._plan.document["clients"][name]
        records = [*recording.inputs, *recording.outputs, *recording.earlier_results]
        mask = Mask.for_records(stated, records)
        if directory := self._plan.execution.directory:
            saved = replace(mask.in_data(recording), has_masks=mask.in_data(records) != records, release=__version__)
            save_recording(saved, recording_path(directory, name))
        answer = await run_check(recording, program.verify, program.cwd)
        result = mask.in_data(evaluate(recording, program.verify, answer))
        self.results[name] = _with_references(result, referring(stated))

    def _recorded_scenario(self, name: str) -> RecordedScenario:
        plan = self._plan
        return RecordedScenario(
            plan.scenario.description,
            saved_program(plan.document["clients"][name])["verify"],
            [check.id for check in plan.checks],
            has_dependencies=bool(plan.programs[name].dependencies),
        )

    async def close(self) -> None:
        """Kill whatever still runs. May be called twice."""
        self._is_over = True
        await self._resources.aclose()

    def checks(self) -> Iterator[CheckResult]:
        """Return one check per program: its guarantee, or else that it connected at all."""
        for name, program in self._plan.programs.items():
            if program.verify is not None:
                result = self.results[name]
                lines = tuple(
                    f"{finding.summary}: {finding.evidence} Cause: {finding.cause.text}"
                    for finding in result.findings
                    if finding.severity == "fail"
                )
                outcome = "unknown" if result.possible_failure else _OUTCOMES.get(result.status, "unknown")
                yield CheckResult(
                    name, "finally", program.verify.guarantee, outcome, "holds", result.summary, lines, len(lines)
                )
            elif sees_clients(self._target):
                activity = self._activities[name]
                client_ids = ", ".join(map(shown, sorted(activity.client_ids)))
                outcome = "holds" if activity.client_ids else "unknown"
                detail = (
                    f"client IDs: {client_ids}"
                    if activity.client_ids
                    else f"It never connected. {startup.ADDRESS_HINT}"
                )
                yield CheckResult(name, "finally", "the program connected", outcome, "holds", detail)

    async def _prepare(self) -> None:
        assert self._plan.execution is not None
        directory = tempfile.TemporaryDirectory(prefix="fencepost-program-", ignore_cleanup_errors=True)
        scratch = Path(self._resources.enter_context(directory))
        logs = self._plan.execution.directory or scratch
        self._resources.enter_context(writing(logs, program_files(self._plan.programs)))
        target = self._target
        (target.subscribe_with_clients if isinstance(target, ObservesClients) else target.subscribe)(self._on_event)
        self._faults.meet([INPUT_WRITER, OUTPUT_READER])
        for name, program in self._plan.programs.items():
            network = self._plan.execution.network
            mask = Mask.for_logs(self._plan.document["clients"][name])
            self._resources.callback(_mask_logs, logs, name, mask)
            deployment = Deployment(name, program, self._target, scratch / name, logs, network=network, mask=mask)
            self._deployments[name] = deployment
            await self._resources.enter_async_context(
                followed_logs(deployment.instances, partial(self._on_log_line, name))
            )
            await deployment.set_up(self._registry_url, self._resources)
            for proxy in deployment.surroundings.proxies.values():
                self._faults.add_client(proxy.name, proxy)
                self._faults.add_client(proxy.name + RESPONSES, proxy.responses)
            for sink in deployment.sinks:
                self._faults.add_client(sink.name + ERRORS, sink.errors)
            if program.verify is not None and program.verify.remove_killed_members:
                self._killed_members[name] = KilledMembers(
                    target, self._faults, self._activities[name], deployment.instances, deployment.local_ports
                )
            client_ids, killed_members = partial(self._client_ids, name), self._killed_members.get(name)
            retired = self._faults.instances.retired
            await Control(deployment.instances[self._plan.expansion.applications[name].initial :]).kill()  # until added
            self._faults.add_client(name, Control(deployment.instances, client_ids, killed_members, retired))
            for instance in deployment.instances:
                self._faults.add_client(instance.name, Control([instance], client_ids, killed_members))
            self._activities[name].dependencies.update(program.proxy_names)
            if program.verify is not None:
                self._verifiers[name] = await self._make_verifier(program.verify, deployment)

    async def _make_verifier(self, verify: Verify, deployment: Deployment) -> Verifier:
        async def submit(entry: TrackedInput) -> bool:
            assert feeder is not None
            is_acknowledged = await feeder.submit(entry.record, traffic.records.placeholders(entry.number))
            entry.submissions = feeder.attempts
            return is_acknowledged

        activity, target = self._activities[deployment.name], self._target
        feeder = Feeder(verify.feed, deployment, self._has_faults) if verify.feed else None
        traffic = await Traffic.create(
            verify, target, deployment, activity, self._seed, submit=submit if feeder else None, schemas=self._schemas
        )
        self._resources.push_async_callback(traffic.close)
        for sink in deployment.sinks:
            sink.on_request, sink.on_response = traffic.on_request, traffic.on_response
        verifier = Verifier(
            verify, target, deployment, activity=activity, steps=self._steps, traffic=traffic, feeder=feeder
        )
        self._resources.push_async_callback(verifier.probe.close)
        return verifier

    async def _has_faults(self) -> bool:
        if not self._steps.faults():
            await self._target.settle()  # a fault takes effect before its event arrives
        return bool(self._steps.faults())

    async def _supervise(self) -> None:
        for verifier in self._verifiers.values():
            verifier.traffic.start()
        while not (self._steps.has_begun() and all(each.traffic.is_ready() for each in self._verifiers.values())):  # noqa: ASYNC110
            await asyncio.sleep(TICK_S)
        for deployment in self._deployments.values():
            deployment.launch()
        for tick in itertools.count():
            await asyncio.sleep(TICK_S)
            if self._has_new_client_ids:
                self._has_new_client_ids = False
                await self._faults.refresh_clients()
            for name, deployment in self._deployments.items():
                if tick % _TICKS_PER_SCAN == 0:
                    deployment.processes()  # remembers detached children while their parent still links to them
                activity = self._activities[name]
                is_failing = any(event.status for _, event in activity.exits()) and not activity.client_ids
                if is_failing and not self._steps.faults() and (error := startup.exit_error(deployment, activity)):
                    raise startup.with_facts(error, activity, (), sees_inside=sees_clients(self._target))
            ends = [verifier.watch() for verifier in self._verifiers.values()]
            if ends and all(ends) and self._plan.script is None:
                return

    def _on_event(self, traced: Traced) -> None:
        if self._is_over:
            return
        event = traced.event
        if isinstance(event, ClientConnected) and len(self._deployments) > 1:
            for deployment in self._deployments.values():
                if event.client not in deployment.client_ids and event.port in deployment.local_ports():
                    deployment.client_ids.add(event.client)
                    self._has_new_client_ids = True
        if isinstance(event, ClientConnected):
            for deployment in self._deployments.values():
                self._name_process(deployment, event)
            for name, program in self._plan.programs.items():
                if self._owns(name, event.client) and (name, event.client) not in self._identified:
                    self._identified.add((name, event.client))
                    for alias in (name, *program.instance_names(name)):
                        self._target.emit(LAB, ClientIdentified(alias, event.client))
        self._advance(traced)

    def _advance(self, traced: Traced) -> None:
        """Pass an event on. A fault reports only its first hit, so no step may clear one that another waits for."""
        hits = {name: count for name, activity in self._activities.items() if (count := activity.recent["hits"])}
        waiting = {name: self._steps.waiting_for(f"hits({name})") for name in hits}
        self._steps.on_event(traced)
        for activity in self._activities.values():
            activity.on_event(traced)
        for name, count in hits.items():
            if waiting[name] & self._steps.waiting_for(f"hits({name})"):
                self._activities[name].recent.setdefault("hits", count)

    def _name_process(self, deployment: Deployment, connected: ClientConnected) -> None:
        """Record which of a program's several processes has a connection, while that is still open."""
        processes = self._activities[deployment.name].sightings.processes
        has_several = len(deployment.instances) > 1 or len(deployment.program.processes) > 1
        if has_several and connected.port not in processes and self._owns(deployment.name, connected.client):
            processes.update(deployment.process_names())

    def _on_log_line(self, name: str, source: str, line: str) -> None:
        if name in self._verifiers:
            self._verifiers[name].traffic.on_log_line(source, line)

    def _client_ids(self, name: str) -> Sequence[str]:
        """Return a program's client IDs.

        A sole program matches every unknown client ID, so that faults also hit its first request and any random IDs.
        """
        return (ANY_CLIENT,) if len(self._plan.programs) == 1 else sorted({name, *self._deployments[name].client_ids})

    def _owns(self, name: str, client: str) -> bool:
        return client not in self._own_clients if len(self._plan.programs) == 1 else client in self._client_ids(name)


def _mask_logs(directory: Path, program: str, mask: Mask) -> None:
    for log in directory.glob(program + _LOGS) if mask else ():
        mask_log(log, mask)


def _with_references(result: ServiceResult, refer: Callable[[str], str]) -> ServiceResult:
    """Later runs are compared with the outputs and the final values, so these get references instead of masks."""
    profile = replace(result.profile, contents=tuple(map(refer, result.profile.contents)))
    if (aggregates := profile.aggregates) is not None:
        final_values = {refer(name): refer(value) for name, value in aggregates.final_values.items()}
        profile = replace(profile, aggregates=replace(aggregates, final_values=final_values))
    return replace(result, profile=profile)
