"""Applies what `up` states inside the supervisor, at the start and for each later `up` on the running cluster."""

from __future__ import annotations

import asyncio
from collections.abc import Iterator, Mapping
from dataclasses import replace
from pathlib import Path
from typing import Any, Protocol

from fencepost.analysis.cluster.wording import count
from fencepost.base.config.configs import DEFINITIONS, TOPIC_DEFINITIONS
from fencepost.base.config.ignored import ignored_configs
from fencepost.base.ids import is_internal_topic
from fencepost.cli.clusters.applying.execution import Execution
from fencepost.cli.clusters.applying.plan import Changes, ClusterState, plan_changes
from fencepost.cli.clusters.settings import STORED_OPTIONS, ClusterSettings, save_settings
from fencepost.cli.clusters.up_spec import ChosenCluster, choose_cluster
from fencepost.lab.errors import LabError
from fencepost.lab.supervisor.server import Supervisor
from fencepost.lab.targets.local.data_directory import stored_topology

_APPLIED_OPTIONS = ("scenario", "variant", "topic", "sample", "brokers", "controllers", "combined", "voters")
_OUTPUT_OPTIONS = ("name", "detach", "as_json")
_FLAGS = {"temporary": "rm"}


class Companions(Protocol):
    """What runs beside a cluster's nodes, with the settings and the options that it was started with."""

    data: Path
    settings: ClusterSettings
    options: Mapping[str, Any]

    async def start_registry(self, supervisor: Supervisor) -> None:
        """Start the schema registry, unless it runs."""


async def apply_to_running(supervisor: Supervisor, companions: Companions, given: Mapping[str, Any]) -> dict[str, Any]:
    """Apply the options of a later `up`, and return the report. Raises LabError."""
    current, notes = companions.settings, list[str]()
    topology = stored_topology(companions.data)
    chosen = await asyncio.to_thread(choose_cluster, given, topology, current, notes.append, is_running=True)
    chosen.spec.check()
    needs_restart = list(_changed_options(current, chosen.settings, given, companions.options))
    report = await apply(supervisor, companions, chosen, needs_restart)
    ignored = ignored_configs(DEFINITIONS, chosen.spec.properties, chosen.spec.config_release)
    for topic in chosen.spec.topics:
        ignored += ignored_configs(TOPIC_DEFINITIONS, topic.configs, chosen.spec.config_release)
    notes += [f"Warning: {text}." for text in dict.fromkeys(ignored)]
    return report | {"notes": notes + report["notes"]}


def _changed_options(
    before: ClusterSettings, after: ClusterSettings, given: Mapping[str, Any], started_with: Mapping[str, Any]
) -> Iterator[str]:
    """Yield the settings that differ from the running cluster's, and that only a start can apply."""
    old, new = before.options(), after.options()
    for name in ("security", "profile", "kafka_version", "as_version", "port", "listeners", "advertised_listeners"):
        if old[name] != new[name]:
            yield new[name]
    if "rack" in given and before.rack != after.rack:
        yield "--rack"
    if before.schema_registry and not after.schema_registry:
        yield "--no-schema-registry"
    for name, value in given.items():
        is_compared = name not in (*STORED_OPTIONS, *_APPLIED_OPTIONS, *_OUTPUT_OPTIONS)
        if is_compared and value != started_with[name]:
            yield f"--{_FLAGS.get(name, name).strip('_').replace('_', '-')}"


async def apply(
    supervisor: Supervisor, companions: Companions, chosen: ChosenCluster, needs_restart: list[str]
) -> dict[str, Any]:
    """Check every change, and then make them. Return what `show_report` prints. Raises LabError."""
    state = await _read_state(supervisor, companions)
    changes = await asyncio.to_thread(plan_changes, state, chosen, needs_restart)
    execution = Execution(supervisor, changes)
    await execution.change_broker_configs(validate_only=True)
    if chosen.settings.schema_registry:
        await companions.start_registry(supervisor)

    def store(unfilled_topics: set[str], dynamic_configs: set[str]) -> None:
        applied = replace(
            chosen.settings.applied,
            unfilled_topics=tuple(sorted(unfilled_topics)),
            dynamic_configs=tuple(sorted(dynamic_configs)),
            record_digests=changes.record_digests,
        )
        _store(companions, replace(chosen.settings, applied=applied))

    # The intent is stored before each change, so that a later `up` can finish whatever is interrupted.
    earlier = state.settings.applied
    unfilled = {*earlier.unfilled_topics} - {*chosen.contents} | {files.name for files in changes.fills}
    overridden = {*changes.configs.overridden}
    store(unfilled, overridden | {*changes.configs.changes})
    await execution.add_brokers(chosen.spec)
    await execution.change_broker_configs()
    schemas = [plan for plans in changes.schemas.values() for plan in plans]
    url = supervisor.schema_registry
    schema_ids = await asyncio.to_thread(lambda: {plan.schema.subject: plan.registered_id(url) for plan in schemas})
    await execution.change_topics()
    for files in changes.fills:
        await execution.fill(files, schema_ids, is_resumed=files.name in state.image.topics)
        unfilled.remove(files.name)
        store(unfilled, overridden)
    store(unfilled, overridden)
    return _report(state, chosen, changes)


def _store(companions: Companions, settings: ClusterSettings) -> None:
    try:
        save_settings(companions.data, settings)
    except OSError as error:
        cause = f"The settings cannot be stored in {companions.data}: {error.strerror}."
        raise LabError(cause, "Free disk space, and repeat the command.") from error
    companions.settings = settings


async def _read_state(supervisor: Supervisor, companions: Companions) -> ClusterState:
    target, faults = supervisor.target, supervisor.faults
    image = await target.read_metadata()
    states = {}
    for broker in target.spec.brokers:
        absence = "removed" if faults.node_state(broker.name) == "removed" else "waiting"
        states[broker.name] = "member" if faults.is_member(broker.name) else absence
    responsive = tuple(name for name in states if faults.node_state(name) == "running")
    can_grow = target.kind == "local"
    return ClusterState(target.spec, companions.settings, image, companions.data, states, responsive, can_grow)


def _report(state: ClusterState, chosen: ChosenCluster, changes: Changes) -> dict[str, Any]:
    topics = {change.topic.name: list(change.descriptions) for change in changes.topics}
    for files in changes.fills:
        source = f" from {files.records_file.name}" if files.records_file else ""
        verb = "completed to" if files.name in state.image.topics else "with"
        topics[files.name].append(f"{verb} {count(files.checked_count(), 'record')}{source}")
    for name, plans in changes.schemas.items():
        new = [plan for plan in plans if plan.schema_id is None]
        topics[name] += [f"{plan.schema.file.name} is version {plan.version} of {plan.schema.subject}" for plan in new]
    notes = [
        f"{name} was created with other records, and `up` writes them only once. "
        f"To start it over: fencepost topic delete {name}"
        for name in changes.unwritten
    ]
    for broker in chosen.spec.brokers:
        has_own_version = broker.version not in ("", chosen.spec.version)
        if state.broker_states.get(broker.name) == "removed" and not broker.joins_later:
            notes.append(
                f"{broker.name} was removed, and stays so. To undo that: fencepost break add-broker {broker.name}"
            )
        elif broker.name in {*changes.brokers} - {*state.broker_states} and (broker.disk_bytes or has_own_version):
            notes.append(f"{broker.name} needs a restart of the cluster to get its own capacity and version.")
    unstated = [name for name in state.image.topics if name not in topics and not is_internal_topic(name)]
    return {
        "brokers": [f"{name} added" for name in changes.brokers] + changes.configs.descriptions,
        "topics": {name: descriptions for name, descriptions in topics.items() if descriptions},
        "unstated_topics": sorted(unstated) if chosen.file else [],
        "notes": notes,
    }
