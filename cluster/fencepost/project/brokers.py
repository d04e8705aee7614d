"""Compares the stated nodes and broker configs with those of the cluster, and plans the changes. Sends no request."""

from __future__ import annotations

from collections.abc import Collection, Mapping
from dataclasses import dataclass, field

from fencepost.base.config.configs import DEFINITIONS, Configs, canonical_value
from fencepost.base.config.types import UpdateMode
from fencepost.lab.errors import USAGE, LabError
from fencepost.lab.home import name_flag
from fencepost.lab.spec import ClusterSpec
from fencepost.project.topics import config_change_text
from fencepost.server.controller.config_changes import MIN_ISR


def brokers_to_add(running: ClusterSpec, wanted: ClusterSpec, states: Mapping[str, str], cluster: str) -> list[str]:
    """Return the brokers that must join. `states` has `member`, `removed` or `waiting` for each existing one.

    A removed broker stays removed. Raises LabError (usage) for a difference that adding brokers cannot resolve.
    """
    if (running.controllers, running.combined) != (wanted.controllers, wanted.combined):
        cause = (
            f"The controllers cannot change from {', '.join(running.controllers)} to {', '.join(wanted.controllers)}."
        )
        new = f"choose another --name, or delete this one with `fencepost down --purge{name_flag(cluster)}`"
        raise LabError(cause, f"State the cluster's controllers, or start a new cluster: {new}.", USAGE)
    names = [broker.name for broker in wanted.brokers]
    if surplus := ",".join(name for name, state in states.items() if state == "member" and name not in names):
        command = f"fencepost break remove-broker {surplus} --drain{name_flag(cluster)}"
        remedy = f"State them too, or drain and remove them first: {command}"
        raise LabError(f"The cluster has brokers that are not stated, and `up` removes none: {surplus}.", remedy, USAGE)
    joining = [broker.name for broker in wanted.brokers if not broker.joins_later]
    grown = running
    for name in joining:
        if name not in states:
            grown = grown.with_broker(name)  # rejects a name that a new broker cannot have
    return [name for name in joining if states.get(name, "waiting") == "waiting"]


def node_differences(running: ClusterSpec, wanted: ClusterSpec) -> list[str]:
    """Return the keys of a file that differ from the running nodes, which read them only when they start."""
    existing = {broker.name: broker for broker in running.brokers}
    pairs = [(existing[broker.name], broker) for broker in wanted.brokers if broker.name in existing]
    has_other_racks = any(new.rack and new.rack != old.rack for old, new in pairs)
    differs = {
        "rack": has_other_racks or running.controller_racks != wanted.controller_racks,
        "capacity": any(old.disk_bytes != new.disk_bytes for old, new in pairs),
        "version": any((old.version or running.version) != (new.version or wanted.version) for old, new in pairs),
        "network": (running.rack_latencies, running.has_stable_bootstrap)
        != (wanted.rack_latencies, wanted.has_stable_bootstrap),
        "restarts/grace": running.grace_us != wanted.grace_us,
    }
    return [key for key in differs if differs[key]]


@dataclass(slots=True)
class ConfigPlan:
    """`changes` are for the dynamic cluster-wide defaults, and None removes one.

    `overridden` names the configs that differ from the static ones, which the next start resets.
    """

    changes: dict[str, str | None] = field(default_factory=dict)
    overridden: list[str] = field(default_factory=list)
    needs_restart: list[str] = field(default_factory=list)
    descriptions: list[str] = field(default_factory=list)
    removals: dict[str, dict[str, str]] = field(default_factory=dict)
    """By broker, its own dynamic configs that a reset removes."""


def plan_configs(
    running: ClusterSpec, wanted: ClusterSpec, dynamic: Mapping[str, str], names: Collection[str]
) -> ConfigPlan:
    """Plan the dynamic configs with which brokers that started with `running` behave as if started with `wanted`."""
    plan = ConfigPlan()
    started, goal = (Configs.of({**running.presets, **spec.properties}, running.profile) for spec in (running, wanted))
    for name in sorted(names):
        if name not in DEFINITIONS:  # a listener's own config, or one that Kafka has removed
            if running.properties.get(name) != wanted.properties.get(name):
                plan.needs_restart.append(name)
            continue
        static, value = started.text(name), goal.text(name)
        if value != static and DEFINITIONS[name].change is not UpdateMode.ALL:
            plan.needs_restart.append(name)
            continue
        is_permanent = name == MIN_ISR and name in dynamic  # Kafka rejects its removal (KIP-966)
        override = value if value != static or is_permanent else None
        if value != static:
            plan.overridden.append(name)
        if override != dynamic.get(name):
            plan.changes[name] = override
        before = canonical_value(name, dynamic.get(name, static))
        if before != value:
            plan.descriptions.append(broker_config_text(name, before, value))
    return plan


def broker_config_text(name: str, before: str | None, after: str | None) -> str:
    """Describe a change, without the values of a config that may be a secret."""
    is_public = name in DEFINITIONS and not DEFINITIONS[name].is_sensitive
    return config_change_text(name, before, after) if is_public else f"{name} changed"
