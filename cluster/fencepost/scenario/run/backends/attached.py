"""Runs a plan on the cluster of `fencepost attach`, with topics and groups of its own.

The run attaches for itself, because checks need every event. It sees none of the events of other topics and groups,
nor the errors of their clients.
"""

from __future__ import annotations

import asyncio
from collections.abc import Callable
from dataclasses import replace
from datetime import timedelta
from functools import partial

from msgspec import structs

from fencepost.analysis.report.remarks import Remark, remarks_of
from fencepost.base.errors import ErrorCode
from fencepost.base.own_clients import OWN_CLIENTS, POLLER
from fencepost.base.trace.clients import LoginFailed, RequestFailed
from fencepost.base.trace.events import Traced, TraceEvent
from fencepost.base.units import to_seconds
from fencepost.lab.client.security import require_published
from fencepost.lab.errors import USAGE, LabError
from fencepost.lab.home import naming_cluster
from fencepost.lab.supervisor.client import send_command
from fencepost.lab.targets.admin_client import admin_client, client_security
from fencepost.lab.targets.attached.target import AttachedTarget
from fencepost.lab.targets.attachment import find_target
from fencepost.lab.targets.kafka.ownership import Ownership
from fencepost.lab.targets.trace_recording import TraceRecording
from fencepost.scenario.errors import ScenarioError
from fencepost.scenario.language.planning.plan import Plan
from fencepost.scenario.run.backends.attached_plan import adapted_plan, differences, step_problems
from fencepost.scenario.run.backends.external import groups_of
from fencepost.scenario.run.phases.runner import Run, run_plan
from fencepost.server.broker.coordinator import INTERNAL_TOPICS

_PREPARE_S = 60.0
_OTHERS_UNCHECKED = (
    "other topics and their clients were not checked, although faults affect them too. "
    "To check your own service, use `fencepost test --compose`"
)


def run_on_attached(
    plan: Plan, seed: int, replay: str, on_event: Callable[[Traced], None] | None = None, *, cluster: str
) -> Run:
    """Run a plan on the attached cluster with this name. Raises ScenarioError or LabError."""
    attachment = send_command(cluster, "ps").get("attachment")
    if attachment is None:
        cause = f"{cluster} is not a cluster of `fencepost attach`."
        raise LabError(cause, "Leave out --name: with --on local, the run starts a cluster of its own.", USAGE)
    if send_command(cluster, "faults"):
        raise LabError(f"{cluster} has active faults.", f"Heal them first: fencepost heal all --name {cluster}")

    async def main() -> Run:
        make_target = await find_target(**attachment)
        target = make_target(name="", directory=None, trace=True)
        try:
            return await _run(plan, target, seed, replay, on_event)
        finally:
            await target.close()

    with naming_cluster(cluster):
        return asyncio.run(main())


async def _run(
    given: Plan, target: AttachedTarget, seed: int, replay: str, on_event: Callable[[Traced], None] | None
) -> Run:
    """Adapt a plan to the attached cluster, run it, and add to its result what that cluster could not show."""
    await target.identify()
    plan = adapted_plan(given, target.spec)
    if problems := list(step_problems(plan, target)):
        raise ScenarioError(problems)
    for name, client in plan.clients.items():
        if client.library != "java":
            require_published(client_security(target).routes, f"Without `library: java`, {name}")
    target.spec = plan.cluster
    subscription = target.tracing.subscription
    subscription.in_scope = RunScope(plan, target.id_suffix).in_scope
    target.tracing.merge.recording = TraceRecording()
    target.after_start = partial(_prepare, plan, target)
    if on_event is not None:
        target.subscribe(on_event)

    async def recorder() -> TraceRecording:
        recording = await target.tracing.complete_recording()
        recording.clock_error_us = subscription.clock_error_us
        recording.estimated_until_us = subscription.estimated_until_us
        return recording

    run = await run_plan(plan, target, seed, replay, recorder=recorder)
    result = run.result
    elapsed_s = to_seconds(target.now_us())
    unlike_stated = remarks_of("ignored", differences(given.cluster, plan.cluster))
    remarks = (Remark("unobserved", _OTHERS_UNCHECKED), *result.run_remarks, *unlike_stated)
    topics = tuple(topic.name for topic in plan.cluster.topics)
    result = replace(result, virtual_s=elapsed_s, wall_s=elapsed_s, run_remarks=remarks, checked_topics=topics)
    return replace(run, result=result)


class RunScope:
    """The topics, groups and clients of a plan, among all those of the cluster."""

    def __init__(self, plan: Plan, id_suffix: str) -> None:
        self._id_suffix = id_suffix
        clients = plan.clients.values()
        self._topics = {*(topic.name for topic in plan.cluster.topics), *INTERNAL_TOPICS}
        self._groups = {*groups_of(plan), *(client.group for client in clients if client.group)}
        self._accepts_any_client = plan.script is not None  # it can add clients and checks at any time
        conditions = [*(check.expression for check in plan.checks), *(step.when for step in plan.steps)]
        self._stated_ids = {
            client.transactional_id or name for name, client in plan.clients.items() if client.is_transactional
        }
        self._names = {
            *OWN_CLIENTS,
            *plan.clients,
            *(step.id for step in plan.steps if step.verb == "produce"),
            *(check.scope.client for check in plan.checks if check.scope.client),
            # Without the events of that client, `errors(client:billing) == 0` would always hold.
            *(name for condition in conditions if condition for name in condition.subjects),
        }

    def in_scope(self, event: TraceEvent) -> TraceEvent | None:
        """Return a node's event with the transactional ID that the plan states, or None if it is of another run."""
        stated_id, suffix, _ = getattr(event, "transactional_id", "").partition(self._id_suffix)
        if suffix:
            return structs.replace(event, transactional_id=stated_id)
        is_of_namesake = stated_id in self._stated_ids and getattr(event, "topic", "") not in self._topics
        return event if self._includes(event) and not is_of_namesake else None

    def _includes(self, event: TraceEvent) -> bool:
        """Whether a node's event concerns the run."""
        topic, group = getattr(event, "topic", ""), getattr(event, "group", "")
        if topic or group:
            return (not topic or topic in self._topics) and (not group or group in self._groups)
        if self._accepts_any_client:
            return True
        if isinstance(event, RequestFailed) and any(key.rpartition("-")[0] in self._topics for key in event.partitions):
            return True
        if isinstance(event, RequestFailed | LoginFailed):
            return event.client in self._names
        transactional_id = getattr(event, "transactional_id", "")
        return not transactional_id or transactional_id in self._names


async def _prepare(plan: Plan, target: AttachedTarget) -> None:
    """Check that the cluster is whole, and create the run's topics, which `close` deletes. Raises LabError."""
    await target.require_no_other_faults()
    for name in target.node_names:
        if not target.is_running(name) or target.is_paused(name) or target.is_unreachable(name):
            raise LabError(f"{name} does not respond, and a run needs every node.", "See `fencepost ps [--name NAME]`.")
    client = target.before_close.enter_context(admin_client(target, POLLER))
    ownership = Ownership(client, list(target.broker_addresses.values()))
    target.before_close.push_async_callback(ownership.delete_topics)
    wanted = [topic.request_fields(target.node_ids) for topic in plan.cluster.topics]
    request = {"topics": wanted, "timeout": timedelta(seconds=10), "validate_only": False}
    try:
        async with asyncio.timeout(_PREPARE_S):
            for group in groups_of(plan):
                await ownership.claim_group(group)
            for topic in await ownership.create_topics(request):
                if topic.error_code != ErrorCode.NONE:
                    reason = topic.error_message or topic.error_code.name
                    raise LabError(f"The cluster rejected the topic {topic.name}: {reason}", "Change the scenario.")
    except TimeoutError:
        raise LabError(
            f"The cluster was not ready within {_PREPARE_S:g} s.", "See `fencepost top [--name NAME]`."
        ) from None
