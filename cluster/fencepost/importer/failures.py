"""The failures whose effect on each topic the findings report. Each becomes a variant.

Their steps are those of the standard failures. Only an import knows what is added here: which storage is ephemeral, and
which disks a broker has.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from typing import Any

from fencepost.base.log_dirs import LogDirs
from fencepost.base.units import US_PER_SECOND
from fencepost.importer.inventory import ImportedNode, Inventory, broker_names
from fencepost.scenario.language.keys.failures import default_numbers_us
from fencepost.scenario.language.keys.imported import FailureKind
from fencepost.scenario.language.planning.standard_failures import kind_options, lag_step
from fencepost.scenario.run.survival.classes import Hits

SETTLE_S = 6

FAULT_AT_S = 3
_RESTART_S = default_numbers_us("broker-restart")["down"] // US_PER_SECOND
_TURN = kind_options("broker-restart", default_numbers_us("broker-restart"))


@dataclass(frozen=True)
class FailureSteps:
    """The steps of one failure, which last until `end_s` or longer."""

    kind: FailureKind
    hits: Hits
    steps: Sequence[Mapping[str, Any]]
    end_s: int
    lags: bool = False
    """Whether replication stalls before it, which adds to the waits."""

    def variant(self, limits: Sequence[str], changes: Mapping[str, Any] | None = None) -> dict[str, Any]:
        """Return the variant, with other changes to the scenario. `limits` are the IDs of the checks on waits."""
        patch = {"duration": f"{self.end_s + SETTLE_S}s", "steps": self.steps, **(changes or {})}
        if limits and (self.lags or self.kind == "power"):
            patch["expect"] = dict.fromkeys(limits)
        return {"patch": patch} | ({"verdicts": {"durable": "any"}} if self.kind == "power" else {})


def named_nodes(inventory: Inventory) -> dict[str, ImportedNode]:
    """Return the nodes by their names in the scenario."""
    voters = [node for _, node in sorted(inventory.nodes.items()) if node.is_controller]
    dedicated = [] if all(node.is_broker for node in voters) else voters
    brokers = {f"b{number}": node for number, node in inventory.brokers.items()}
    return brokers | {f"c{index}": node for index, node in enumerate(dedicated, 1)}


def node_failures(inventory: Inventory, at_s: int, outage_s: int, *, lags: bool) -> dict[str, FailureSteps]:
    """Return the failures by the names of their variants. With `lags`, replication stalls before each crash."""
    nodes, brokers = named_nodes(inventory), broker_names(list(inventory.brokers))
    ephemeral = [name for name, node in nodes.items() if node.is_ephemeral]

    def loss(kind: FailureKind, selector: str, lost: Sequence[str]) -> FailureSteps:
        erased = [name for name in lost if name in ephemeral]
        kept = [name for name in lost if name not in erased]
        steps: list[dict[str, Any]] = [lag_step(at_s * US_PER_SECOND) | {"id": "lag", "optional": True}] if lags else []
        if erased:
            steps.append({**_fault(at_s), "id": "erase" if kept else "fault", "wipe": erased, "for": f"{outage_s}s"})
        if kept:
            steps.append({**_fault(at_s), "kill": kept if erased else selector, "for": f"{outage_s}s"})
        hits = {name: "wipe" if name in erased else "kill" for name in lost}
        return FailureSteps(kind, hits, steps, at_s + outage_s, lags)

    has_spare_voter = sum(node.is_controller for node in nodes.values()) >= 3
    failures = {
        f"lose-{name}": loss("broker" if name in brokers else "controller", name, [name])
        for name, node in nodes.items()
        if node.is_broker or node.is_ephemeral or not has_spare_voter
    }
    for rack in sorted({node.rack for node in nodes.values() if node.rack}):
        members = [name for name, node in nodes.items() if node.rack == rack]
        failures[f"lose-rack-{rack}"] = loss("rack", f"rack({rack})", members)
    if ephemeral:
        inventory.notes.remark(
            "Ephemeral storage is erased when a node is lost or restarted; power-loss shows the case that it survives",
            *ephemeral,
        )
    power_off = {**_fault(at_s), "power-off": "nodes", "for": f"{_RESTART_S}s"}
    return failures | {
        "rolling-restart": _roll(brokers, [name for name in brokers if name in ephemeral], at_s),
        "power-loss": FailureSteps(
            "power", dict.fromkeys(nodes, "power-off"), [power_off], at_s + _RESTART_S + outage_s
        ),
    }


def disk_failure(inventory: Inventory, directories: LogDirs, at_s: int, outage_s: int, lag_ms: int) -> FailureSteps:
    """Fail a disk of the fullest broker: one that gets a replica, and if possible not the one with the metadata."""
    load = Counter(
        name for topic in inventory.user_topics.values() for replicas in topic.placement for name in replicas
    )
    ((broker, replicas),) = load.most_common(1)
    used = directories.paths[:replicas]
    directory = next((path for path in used if path != directories.metadata_path), used[0])
    step = {**_fault(at_s), "disk-error": broker, "directory": directory}  # offline until the final restart
    # A follower on that disk leaves the ISR at once. But its broker is not fenced, so the high watermark waits for it
    # until replica.lag.time.max.ms has passed (Kafka: `Partition.maybeIncrementLeaderHW`).
    return FailureSteps("disk", {broker: "disk-error"}, [step], at_s + lag_ms // 1000 + outage_s)


def _fault(at_s: int) -> dict[str, str]:
    return {"id": "fault", "at": f"{at_s}s"}


def _roll(brokers: Sequence[str], erased: Sequence[str], at_s: int) -> FailureSteps:
    steps: list[dict[str, Any]] = []
    if erased:
        trigger = {"at": f"{at_s}s"}
        for name in brokers:
            steps.append({"id": f"stop-{name}", **trigger, "rolling-restart": name, **_TURN})
            if name in erased:
                steps.append(
                    {"id": f"erase-{name}", "after": f"stop-{name} + {_RESTART_S - 1}s", "wipe": name, "for": "1s"}
                )
            trigger = {"after": f"stop-{name}.end"}
    else:
        steps.append({**_fault(at_s), "rolling-restart": "brokers", **_TURN})
    hits = {name: "wipe" if name in erased else "rolling-restart" for name in brokers}
    return FailureSteps("restart", hits, steps, at_s + (_RESTART_S + 1) * len(brokers))
