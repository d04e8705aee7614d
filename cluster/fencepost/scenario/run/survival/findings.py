"""Groups the topics that do not survive by what happens to them and why, and finds their fixes."""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Sequence
from dataclasses import dataclass, field
from typing import Literal, NamedTuple

from fencepost.lab.selectors import did_you_mean
from fencepost.scenario.errors import ScenarioError
from fencepost.scenario.language.planning.plan import Plan
from fencepost.scenario.run.survival.classes import INTERNAL_TOPICS
from fencepost.scenario.run.survival.fix_planner import Fix, FixPlanner, Weakness, weakness_of
from fencepost.scenario.run.survival.matrix import Column, columns_of, failure_name
from fencepost.scenario.run.survival.observation import EFFECTS, Effect, Observation
from fencepost.scenario.run.survival.real_cluster import RealCluster, RealTopic

CONTROLLERS = "controllers"


class Cause(NamedTuple):
    """Why partitions do not survive. The counts are set only where they are part of the reason."""

    code: Weakness | Literal["out-of-sync", "no-controller", "ephemeral-storage", "acks", "unknown"]
    replicas: int = 0
    min_isr: int = 0


@dataclass
class Finding:
    """Topics with the same effect and cause. `topics` has the partitions that each failure takes down."""

    effect: Effect
    cause: Cause
    is_internal: bool
    topics: dict[str, dict[str, list[int]]] = field(default_factory=dict)
    fixes: dict[str, Fix] = field(default_factory=dict)
    """For the topics that a config or a reassignment fixes."""

    unfixed: list[str] = field(default_factory=list)
    """The failures that one of those topics still does not survive."""


class SurvivalResults:
    """Collects the runs of an imported scenario. `plan` is the first of them. Raises ScenarioError."""

    def __init__(self, plan: Plan) -> None:
        assert plan.scenario.imported is not None
        self.cluster = RealCluster(plan, plan.scenario.imported)
        known = (*self.cluster.topics, CONTROLLERS)
        for name in self.cluster.imported.accepted_outages:
            if name not in known:
                raise ScenarioError([f"imported/accepted-outages: unknown topic {name!r}{did_you_mean(name, known)}"])
        self.name = plan.scenario.name
        self.columns: list[Column] = []
        self.fixes: dict[str, bool] = {}
        """For each failure that was repeated with the fixes, whether all simulated topics survived."""
        self.has_unsafe_acks = any(str(client.acks) in ("0", "1") for client in plan.clients.values())

    def add(self, variant: str | None, seen: Observation) -> Column | None:
        """Add a run, and return its column if it is one of the failures."""
        variant = self.cluster.imported.failure_key(variant)
        if variant in self.cluster.imported.fixes:
            impacts = (impact for own in seen.by_topic.values() for impact in own)
            name = failure_name(self.cluster, variant.removeprefix("fixed-"), seen.hits)
            self.fixes[name] = not any(impact.harms or impact.is_unknown for impact in impacts)
        if variant not in self.cluster.imported.failures:
            return None
        columns = columns_of(self.cluster, variant, seen)
        self.columns += columns
        return columns[0]

    def add_worst(self, runs: Iterable[tuple[str | None, Observation]]) -> None:
        """Add the runs of some variants. Each failure gets the worst of its cases and seeds."""
        by_failure: dict[tuple[str, frozenset[tuple[str, str]]], Observation] = {}
        for variant, seen in runs:
            # An edited step can select another node on another seed, which is another failure.
            key = self.cluster.imported.failure_key(variant), frozenset(seen.hits.items())
            by_failure[key] = by_failure[key].with_worst_of(seen) if key in by_failure else seen
        for (failure, _), seen in by_failure.items():
            self.add(failure, seen)

    @property
    def missing(self) -> list[str]:
        """The failures that have not run."""
        done = {column.variant for column in self.columns}
        return [variant for variant in self.cluster.imported.failures if variant not in done]

    @property
    def without_quorum(self) -> list[str]:
        """The failures during which no controller is active."""
        return [column.name for column in self.columns if column.observation.has_lost_quorum]

    def unaccepted(self, findings: Sequence[Finding]) -> list[str]:
        """Return what does not survive, except for the outages that the scenario accepts."""
        names = [name for finding in findings for name in finding.topics]
        if self.without_quorum:
            names.append(CONTROLLERS)
        with_loss = {name for finding in findings if finding.effect == "loses-records" for name in finding.topics}
        accepted = set(self.cluster.imported.accepted_outages) - with_loss
        return [name for name in dict.fromkeys(names) if name not in accepted]

    def loss_settings(self) -> dict[str, list[str]]:
        """Return the topics of each setting with which a sequence of failures can lose acknowledged records."""
        topics = self.cluster.topics
        settings = {
            "unclean.leader.election.enable=true": [
                name
                for name, topic in topics.items()
                if topic.allows_unclean_elections and any(len(replicas) > 1 for replicas in topic.partitions)
            ],
            "min.insync.replicas=1": [
                name
                for name, topic in topics.items()
                if topic.min_isr == 1 and any(len(replicas) > 1 for replicas in topic.partitions)
            ],
            "replication.factor=1": [name for name, topic in topics.items() if 1 in map(len, topic.partitions)],
        }
        return {setting: names for setting, names in settings.items() if names}

    def of_kind(self, *kinds: str) -> list[Column]:
        """Return some of the failures."""
        return [column for column in self.columns if column.kind in kinds]

    def findings(self) -> list[Finding]:
        """Return the findings with their fixes, worst first."""
        findings = self.findings_without_fixes()
        self._add_fixes([finding for finding in findings if finding.cause.replicas])
        return findings

    def findings_without_fixes(self) -> list[Finding]:
        """Return the findings, worst first. A larger failure is listed only if no single broker has that effect."""
        by_cause: dict[tuple[Effect, Cause, bool], Finding] = {}
        by_broker: set[tuple[str, Effect, bool]] = set()
        for column in (*self.of_kind("broker"), *self.of_kind("controller", "rack", "disk", "restart", "power")):
            for topic, index, effect in _harms(column):
                # A replica that is out of sync today must not hide a lasting weakness.
                harm = (topic, effect, column.harmed[topic][index].is_out_of_sync)
                if column.kind == "broker":
                    by_broker.add(harm)
                elif harm in by_broker:
                    continue
                key = (effect, self._cause(column, effect, topic, index), topic in INTERNAL_TOPICS)
                failures = by_cause.setdefault(key, Finding(*key)).topics.setdefault(topic, {})
                failures.setdefault(column.name, []).append(index)
        return sorted(
            by_cause.values(),
            key=lambda finding: (-EFFECTS.index(finding.effect), not finding.is_internal, -len(finding.topics)),
        )

    def can_plan(self, topic: str, fix: Fix) -> bool:
        """Whether a fix's reassignment is valid in the real cluster, because it rests on no assumption."""
        brokers = {broker for replicas in fix.moved.values() for broker in replicas}
        return topic not in self.cluster.assumed and brokers.isdisjoint(self.cluster.imported.assumed_brokers)

    def _cause(self, column: Column, effect: Effect, topic: str, index: int) -> Cause:
        replicas, min_isr = self.cluster.topics[topic].partitions[index], self.cluster.topics[topic].min_isr
        if not replicas:
            return Cause("unknown")
        if effect == "loses-records":
            is_at_once = column.kind != "restart" or len(replicas) == 1
            if is_at_once and all(column.hits.get(broker) == "wipe" for broker in replicas):
                return Cause("ephemeral-storage")
            return Cause("acks" if self.has_unsafe_acks and not column.hits.keys().isdisjoint(replicas) else "unknown")
        if column.kind in ("restart", "power"):
            return Cause("unknown")
        if column.harmed[topic][index].is_out_of_sync:
            return Cause("out-of-sync")
        has_replica = any(broker not in column.hits for broker in replicas)
        weakness = weakness_of(replicas, min_isr, column.hits)
        if weakness == "one-replica":
            return Cause(weakness, 1)
        if not has_replica:
            return Cause("shared-rack", len(replicas))
        if weakness is not None and effect == "unwritable":
            return Cause(weakness, len(replicas), min_isr)
        return Cause("no-controller" if column.observation.has_lost_quorum else "unknown")

    def _add_fixes(self, findings: Sequence[Finding]) -> None:
        topics, hits = self.cluster.topics, {column.name: column.hits for column in self.columns}
        lagging = (replicas for topic in topics.values() for replicas in topic.out_of_sync.values())
        avoided = set(self.cluster.imported.assumed_brokers).union(*lagging)
        partitions = (replicas for topic in topics.values() for replicas in topic.partitions)
        planner = FixPlanner(self.cluster.racks, partitions, avoided)
        names = sorted({name for finding in findings for name in finding.topics})
        fixes = {name: planner.plan(topics[name].partitions, topics[name].min_isr) for name in names}
        for finding in findings:
            for name, failures in finding.topics.items():
                real = topics[name]
                if all(
                    fixes[name].is_enough(index, real.partitions[index], real.min_isr, hits[failure])
                    for failure, indexes in failures.items()
                    for index in indexes
                ):
                    finding.fixes[name] = fixes[name]
            finding.unfixed = [
                column.name
                for column in self.of_kind("broker", "rack")
                if not all(_survives(column, topics[name], fix) for name, fix in finding.fixes.items())
            ]


def _survives(column: Column, real: RealTopic, fix: Fix) -> bool:
    """Whether a fixed topic survives. Without a controller, a lost replica never leaves the ISR."""
    for index, replicas in enumerate(real.partitions):
        if column.hits.keys().isdisjoint(fix.moved.get(index, replicas)):
            continue
        lost = {*column.hits, *real.out_of_sync.get(index, ())}
        if column.observation.has_lost_quorum or not fix.is_enough(index, replicas, real.min_isr, lost):
            return False
    return True


def _harms(column: Column) -> Iterator[tuple[str, int, Effect]]:
    """Records that a power loss takes are no finding: Kafka does not promise to keep them."""
    for topic, partitions in column.harmed.items():
        for index, impact in partitions.items():
            yield from (
                (topic, index, harm) for harm in impact.harms if (column.kind, harm) != ("power", "loses-records")
            )
