"""Gives every real partition the result of its class, for each failure of the real cluster."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass
from functools import cache

from fencepost.importer.survival.classes import Hits, Replicas, Settings, class_of
from fencepost.importer.survival.cures import weakness_of
from fencepost.importer.survival.observation import UNAFFECTED, UNKNOWN, Impact, Observation, worst
from fencepost.importer.survival.real_cluster import RealCluster, RealTopic
from fencepost.scenario.language.keys.imported import FailureKind


@dataclass(frozen=True)
class Column:
    """One failure of the real cluster, and its impact on each topic. Several brokers can share one `variant`."""

    name: str
    variant: str
    kind: FailureKind
    hits: Hits
    observation: Observation
    topics: Mapping[str, Impact]
    harmed: Mapping[str, Mapping[int, Impact]]
    """The partitions that did not survive, by topic."""


def columns_of(cluster: RealCluster, variant: str, seen: Observation) -> list[Column]:
    """Return the failures that a run stands for, beginning with its own."""
    kind = cluster.imported.failures[variant]
    if kind == "broker" and len(seen.hits) == 1:
        ((node, verb),) = seen.hits.items()
        return [_column(cluster, name, variant, {name: verb}, seen) for name in cluster.represented_by(node)]
    nodes = "+".join(seen.hits) or variant
    if kind in ("disk", "controller", "broker"):
        return [_column(cluster, f"a disk of {nodes}" if kind == "disk" else nodes, variant, seen.hits, seen)]
    hits = {name: verb for node, verb in seen.hits.items() for name in cluster.represented_by(node)}
    racks = {cluster.racks[name] for name in hits if name in cluster.racks}
    names = {
        "restart": "rolling restart",
        "power": "power loss",
        "rack": f"rack {min(racks)}" if len(racks) == 1 else nodes,
    }
    return [_column(cluster, names[kind], variant, hits, seen)]


def _column(cluster: RealCluster, name: str, variant: str, hits: Hits, seen: Observation) -> Column:
    kind = cluster.imported.failures[variant]

    @cache
    def inferred(settings: Settings, replicas: Replicas) -> Impact:
        key = class_of(settings, replicas, hits)
        if key is None:
            return UNAFFECTED if hits else UNKNOWN
        return UNKNOWN if kind == "disk" else seen.by_class.get(key, UNKNOWN)  # the disk of a replica is not imported

    combined = cache(worst)
    topics, harmed = {}, {}
    for topic, real in cluster.topics.items():
        if real.is_simulated and hits.keys() >= seen.hits.keys():
            impacts = seen.by_topic.get(topic, [UNKNOWN])[: len(real.partitions)]
        else:
            impacts = [inferred(real.settings, replicas) for replicas in real.partitions]
        if real.out_of_sync and kind in ("broker", "rack"):
            impacts = [_with_real_isr(impact, real, index, hits) for index, impact in enumerate(impacts)]
        topics[topic] = combined(frozenset(impacts))
        if topics[topic].harms:
            harmed[topic] = {index: impact for index, impact in enumerate(impacts) if impact.harms}
    return Column(name, variant, kind, hits, seen, topics, harmed)


def _with_real_isr(impact: Impact, real: RealTopic, index: int, hits: Hits) -> Impact:
    """The simulated copy starts in sync. A real partition can rely only on the replicas that were in its ISR."""
    if index not in real.out_of_sync or impact.stays_unwritable:
        return impact
    replicas, lagging = real.partitions[index], real.out_of_sync[index]
    lost = {*hits, *lagging}
    is_hit = not hits.keys().isdisjoint(set(replicas) - lagging or replicas)  # an offline partition has no ISR
    if not is_hit or weakness_of(replicas, real.min_isr, lost) is None:
        return impact
    return impact._replace(stays_unwritable=True, stays_unreadable=lost.issuperset(replicas), is_out_of_sync=True)
