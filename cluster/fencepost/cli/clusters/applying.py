"""Turns the options of `up` into a desired state, and applies that at the start or for each later `up`."""

from __future__ import annotations

import asyncio
from collections.abc import Iterator, Mapping, Sequence
from contextlib import suppress
from dataclasses import replace
from pathlib import Path
from typing import TYPE_CHECKING, Any, Protocol

from fencepost.base.config.configs import DEFINITIONS, TOPIC_DEFINITIONS
from fencepost.base.config.ignored import ignored_configs
from fencepost.cli.clusters.settings import STORED_OPTIONS, ClusterSettings, save_settings
from fencepost.cli.clusters.up_spec import (
    DELETING_CONFIGS,
    ChosenCluster,
    choose_cluster,
    cleanup_configs,
    starting_spec,
)
from fencepost.lab.errors import USAGE, LabError
from fencepost.lab.home import name_flag
from fencepost.lab.spec import ClusterSpec
from fencepost.lab.targets.local.data_directory import stored_topology
from fencepost.project.applier import Applier
from fencepost.project.plan import plan_changes
from fencepost.project.reading import UnreadableMetadata, stopped_state
from fencepost.project.report import report
from fencepost.project.state import Applied, DesiredState

if TYPE_CHECKING:
    from fencepost.lab.supervisor.server import Supervisor

_NODE_OPTIONS = ("brokers", "controllers", "combined")
_APPLIED_OPTIONS = ("scenario", "variant", "topic", "sample", "reset", "adopt", "dry_run", "voters", *_NODE_OPTIONS)
_OUTPUT_OPTIONS = ("name", "detach", "as_json")
_FLAGS = {"temporary": "rm"}


class Companions(Protocol):
    """What runs beside a cluster's nodes, with the settings and the options that it was started with."""

    data: Path
    settings: ClusterSettings
    options: Mapping[str, Any]

    async def start_registry(self, supervisor: Supervisor) -> None:
        """Start the schema registry, unless it runs."""


def desired_state(
    chosen: ChosenCluster, started_with: ClusterSpec, before: ClusterSettings, needs_restart: Sequence[str] = ()
) -> DesiredState:
    """Return what the options ask of a cluster that has the settings `before`."""
    given, after = chosen.given, chosen.settings
    edited = {name for name in before.config | after.config if before.config.get(name) != after.config.get(name)}
    of_file = after.applied.file_configs if chosen.file else ()
    held_back = [
        name for name in DELETING_CONFIGS if started_with.properties.get(name) != chosen.spec.properties.get(name)
    ]
    return DesiredState(
        chosen.spec,
        chosen.contents,
        file=chosen.file,
        states_nodes=bool(chosen.file) or any(name in given for name in _NODE_OPTIONS),
        config_names={*edited, *of_file, *held_back, *before.applied.dynamic_configs},
        stated_fields={topic.spec.name: topic.fields for topic in chosen.topic_options},
        # A container cannot edit its variables, and must be able to restart.
        keeps_extra_partitions="environment_configs" in given,
        needs_restart=needs_restart,
        resets=bool(given.get("reset")),
        adopts=bool(given.get("adopt")),
        stored_configs=None if chosen.earlier is None else cleanup_configs(chosen.earlier),
    )


def check_start(name: str, chosen: ChosenCluster, topology: ClusterSpec | None, data: Path) -> None:
    """Raise LabError if a new or stopped cluster would reject its changes, before a start modifies its files."""
    with suppress(UnreadableMetadata):  # the changes are checked again once it runs
        _start_report(name, chosen, topology, data)


def preview_start(name: str, chosen: ChosenCluster, topology: ClusterSpec | None, data: Path) -> dict[str, Any]:
    """Return the report that starting a new or stopped cluster would give. Raises LabError."""
    changes = _start_report(name, chosen, topology, data)
    if chosen.given.get("reset"):
        cause = f"Cluster {name} is stopped, so the groups and records that --reset would delete cannot be listed."
        raise LabError(cause, "Start it without --from, and then repeat this command.", USAGE)
    return changes


def _start_report(name: str, chosen: ChosenCluster, topology: ClusterSpec | None, data: Path) -> dict[str, Any]:
    spec = starting_spec(chosen, topology)
    if topology is not None:
        spec = spec.with_removed([broker.name for broker in topology.brokers if broker.is_removed])
        spec = replace(spec, controllers=topology.controllers, combined=topology.combined)
    desired = desired_state(chosen, spec, chosen.settings)
    state = stopped_state(name, spec, desired, chosen.settings.applied, data)
    return report(state, desired, plan_changes(state, desired))


async def apply_to_running(supervisor: Supervisor, companions: Companions, given: Mapping[str, Any]) -> dict[str, Any]:
    """Apply the options of a later `up`, and return the report. Raises LabError."""
    current, notes = companions.settings, list[str]()
    if given.get("reset"):
        await _require_no_samples(supervisor)
    topology = stored_topology(companions.data)
    chosen = await asyncio.to_thread(choose_cluster, given, topology, current, notes.append, is_running=True)
    chosen.spec.check()
    await _require_no_samples_in_typed_topics(supervisor, chosen)
    needs_restart = list(_changed_options(current, chosen.settings, given, companions.options))
    changes = await apply_chosen(supervisor, companions, chosen, needs_restart)
    ignored = ignored_configs(DEFINITIONS, chosen.spec.properties, chosen.spec.config_release)
    for topic in chosen.spec.topics:
        ignored += ignored_configs(TOPIC_DEFINITIONS, topic.configs, chosen.spec.config_release)
    notes += [f"Warning: {text}." for text in dict.fromkeys(ignored)]
    return changes | {"notes": notes + changes["notes"]}


async def _require_no_samples(supervisor: Supervisor) -> None:
    """Even a producer without its group would add records at once."""
    if rows := await supervisor.execute("sample-list"):
        clients = ", ".join(f"{row['name']} (group {row['group']})" if row["group"] else row["name"] for row in rows)
        remedy = f"Stop them before a reset: fencepost sample stop{name_flag(supervisor.name)}"
        raise LabError(f"The sample clients are running: {clients}. Nothing was changed.", remedy, USAGE)


async def _require_no_samples_in_typed_topics(supervisor: Supervisor, chosen: ChosenCluster) -> None:
    for row in await supervisor.execute("sample-list"):
        files = chosen.contents.get(row["topic"])
        if files is not None and files.schemas:
            cause = f"The sample clients write plain JSON to {files.name}, which the file gives a schema."
            remedy = f"Stop them first: fencepost sample stop{name_flag(supervisor.name)}"
            raise LabError(f"{cause} Nothing was changed.", remedy, USAGE)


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


async def apply_chosen(
    supervisor: Supervisor, companions: Companions, chosen: ChosenCluster, needs_restart: Sequence[str] = ()
) -> dict[str, Any]:
    """Apply a chosen cluster, and store its settings. Return the report. Raises LabError."""

    def store(applied: Applied) -> None:
        settings = replace(chosen.settings, applied=applied)
        try:
            save_settings(companions.data, settings)
        except OSError as error:
            cause = f"The settings cannot be stored in {companions.data}: {error.strerror}."
            raise LabError(cause, "Free disk space, and repeat the command.") from error
        companions.settings = settings
        supervisor.stated_messages = applied.messages

    async def prepare() -> None:
        if chosen.settings.schema_registry:
            await companions.start_registry(supervisor)

    desired = desired_state(chosen, supervisor.target.spec, companions.settings, needs_restart)
    applier = Applier(supervisor, companions.data, chosen.settings.applied, store, prepare)
    return await applier.apply(desired, dry_run=bool(chosen.given.get("dry_run")))
