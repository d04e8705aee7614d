"""Draws the brokers: the state of each, and its role in each partition."""

from __future__ import annotations

from collections.abc import Sequence

from fencepost.analysis.wording import listed
from fencepost.base.units import US_PER_SECOND
from fencepost.cli.learning.pictures.layout import table
from fencepost.cli.learning.pictures.scene import Scene
from fencepost.cli.top.replica_logs import State, node_trouble, nodes_with_role

_PARTITIONS_MAX = 4
_QUEUE_LENGTH_MAX = 12
_HEALTH = {"offline": "offline", "under-min-isr": "too few in sync, so acks=all fails"}


def broker_lines(scene: Scene, partitions: Sequence[str]) -> list[str]:
    """Return a row for each broker with a column for each of the first partitions, then disks and request queues."""
    state = scene.state
    brokers = nodes_with_role(state, "broker")
    columns = [name for name in state.get("partitions") or () if name in partitions[:_PARTITIONS_MAX]]
    rows = [["", "", "", *columns]]
    for broker in brokers:
        rack = state.get(f"node/{broker}/rack")
        roles = (_role(state, partition, broker) for partition in columns)
        rows.append([broker, f"rack {rack}" if rack else "", _condition(scene, broker), *roles])
    lines = table(rows)
    if len(partitions) > len(columns):
        lines.append(f"and {len(partitions) - len(columns)} more partitions")
    for health, text in _HEALTH.items():
        if affected := [name for name in partitions if state[f"partition/{name}/health"] == health]:
            lines.append(f"{text}: {listed(affected)}")
    for broker in brokers:
        lines += [*directory_lines(state, broker, partitions), *_load_lines(state, broker)]
    return lines


def _condition(scene: Scene, broker: str) -> str:
    if trouble := node_trouble(scene.state, broker):
        return trouble
    parts = ["fenced"] if scene.state.get(f"node/{broker}/fenced") else []
    if phase := scene.state.get(f"node/{broker}/phase"):
        name, until_us = phase
        parts.append(f"{name} ({max(until_us - scene.now_us, 0) / US_PER_SECOND:.1f} s left)")
    return ", ".join(parts) or "running"


def _role(state: State, partition: str, broker: str) -> str:
    if broker not in state[f"partition/{partition}/replicas"]:
        return "no copy"
    if node_trouble(state, broker):
        return "unavailable"
    if broker == state.get(f"partition/{partition}/leader"):
        return "LEADER"
    return "in sync" if broker in state[f"partition/{partition}/isr"] else "out of sync"


def directory_lines(state: State, broker: str, partitions: Sequence[str]) -> list[str]:
    """Return a line with the partitions in each log directory, if the broker has several."""
    parts = []
    for path, is_online in state.get(f"node/{broker}/directories") or ():
        held = [name for name in partitions if state.get(f"replica/{name}/{broker}/directory") == path]
        parts.append(f"{path}{'' if is_online else ' OFFLINE'} [{', '.join(held)}]")
    return [f"{broker}'s disks: {'  '.join(parts)}"] if parts else []


def _load_lines(state: State, broker: str) -> list[str]:
    load = state.get(f"node/{broker}/load")
    if not load or not load["handlers"]:
        return []
    queue = ("█" * min(load["queued"], _QUEUE_LENGTH_MAX)).ljust(_QUEUE_LENGTH_MAX, "·")
    wait = f"longest wait {load['queue_us'] / 1000:,.0f} ms"
    return [f"{broker}'s requests: {queue} {load['queued']} queued, {wait}, {load['idle_percent']}% idle"]
