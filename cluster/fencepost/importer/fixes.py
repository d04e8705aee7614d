"""Variants that repeat a failure with the fixes applied, so that a run shows whether they work."""

from __future__ import annotations

from collections.abc import Hashable, Mapping, Sequence
from typing import Any

from fencepost.base.config.configs import Configs
from fencepost.base.units import US_PER_SECOND
from fencepost.importer.inventory import Inventory
from fencepost.importer.reported_losses import Loss, outage_s
from fencepost.scenario.language.keys.failures import FAILURE_STEP
from fencepost.scenario.language.planning.imported_cases import erasing_crash
from fencepost.scenario.language.planning.standard_failures import lag_step
from fencepost.scenario.run.survival.classes import INTERNAL_TOPICS, Hits
from fencepost.scenario.run.survival.fix_planner import FixPlanner, weakness_of

_AT_S = 3
_RECOVERY_S = 6


def fix_variants(
    inventory: Inventory,
    defaults: Configs,
    clients: Mapping[str, Any],
    failures: Sequence[Loss],
    limits: Sequence[str],
) -> dict[str, Any]:
    """Return few variants that together show each kind of fix at work. Each has all the fixes."""
    losses = {failure.name: failure.hits for failure in failures if failure.kind in ("broker", "rack")}
    racks = {f"b{number}": node.rack for number, node in inventory.brokers.items()}
    planner = FixPlanner(racks, (replicas for topic in inventory.topics.values() for replicas in topic.placement))
    unsafe = {name: {"acks": "all"} for name, client in clients.items() if client.get("acks") in (0, 1)}
    topics: dict[str, dict[str, Any]] = {}
    shown: dict[str, set[Hashable]] = {name: set() for name in losses}
    for name, topic in inventory.topics.items():
        placement, min_isr = topic.placement, defaults.for_topic(topic.config).integer("min.insync.replicas")
        fix = planner.plan(placement, min_isr)
        if fix.moved:
            topics[name] = {
                "replicas": [list(fix.moved.get(index, replicas)) for index, replicas in enumerate(placement)]
            }
        if fix.min_isr:
            topics.setdefault(name, {})["config"] = {"min.insync.replicas": fix.min_isr}
        for failure, hits in losses.items():
            for index, replicas in enumerate(placement):
                if not fix.is_enough(index, replicas, min_isr, hits):
                    continue
                if weakness := weakness_of(replicas, min_isr, hits):
                    shown[failure].add((weakness, len(replicas), min_isr))
                if unsafe and replicas[0] in hits and name not in INTERNAL_TOPICS:
                    shown[failure].add("acks")
    changes = {**({"cluster": {"topics": topics}} if topics else {}), **({"clients": unsafe} if unsafe else {})}
    variants, lags = {}, bool(unsafe) and len(racks) > 1
    while any(shown.values()):
        best, kinds = max(shown.items(), key=lambda pair: len(pair[1]))
        variants[f"fixed-{best}"] = {"patch": _crash(losses[best], outage_s(defaults), limits, lags=lags) | changes}
        shown = {name: own - kinds for name, own in shown.items()}
    return variants


def _crash(hits: Hits, down_s: int, limits: Sequence[str], *, lags: bool) -> dict[str, Any]:
    """Return the patch that loses some nodes. With `lags`, replication stalls first, so no limit on waits applies."""
    victims = list(hits) if len(hits) > 1 else next(iter(hits))
    crash = {"id": FAILURE_STEP, "at": f"{_AT_S}s", "kill": victims, "for": f"{down_s}s"}
    steps = erasing_crash(crash, [name for name, verb in hits.items() if verb == "wipe"])
    lag = [lag_step(_AT_S * US_PER_SECOND) | {"optional": True}] if lags else []
    patch = {"duration": f"{_AT_S + down_s + _RECOVERY_S}s", "steps": [*lag, *steps]}
    return patch | ({"expect": dict.fromkeys(limits)} if lags and limits else {})
