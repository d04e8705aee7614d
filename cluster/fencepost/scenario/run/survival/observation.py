"""What one run's failure did to each simulated partition."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass
from typing import Literal, NamedTuple, get_args

from fencepost.analysis.outages.outage import CLIENT_KINDS, Outage
from fencepost.analysis.report import RunResult
from fencepost.analysis.report.run_clock import RunClock
from fencepost.base.fault_catalogue import kind_of
from fencepost.base.trace.events import StepEnded, StepFired, Traced
from fencepost.base.trace.selection import select
from fencepost.scenario.language.keys.imported import FailureKind
from fencepost.scenario.language.planning.plan import Plan
from fencepost.scenario.run.survival.classes import INTERNAL_TOPICS, Hits, PartitionClass, class_of, settings_of

Effect = Literal["unaffected", "recovers", "unknown", "unwritable", "unreadable", "loses-records"]
"""From best to worst. A partition is unwritable or unreadable if it has not recovered when the failure ends."""

EFFECTS: tuple[Effect, ...] = get_args(Effect)

_LAST_MOMENT_S = 0.5
"""The state this long before a failure ends is its final one. The nodes of a rack return one after another."""


class Impact(NamedTuple):
    """What happened to a partition, or the worst of that for several. The times are those of the longest outage."""

    unwritable_s: float = 0.0
    unreadable_s: float = 0.0
    stays_unwritable: bool = False
    stays_unreadable: bool = False
    loses_records: bool = False
    is_unknown: bool = False
    is_out_of_sync: bool = False
    """Whether it stays down only because of replicas that were out of sync at the import."""
    is_interrupted: bool = False
    """Whether it recovers from an outage whose length was not measured."""
    is_lower_bound: bool = False
    """Whether the end of the run cut an outage short, which is no recovery."""

    @property
    def harms(self) -> list[Effect]:
        """Its harmful effects, worst first."""
        harms: list[Effect] = ["loses-records"] if self.loses_records else []
        if self.stays_unwritable:
            harms.append("unreadable" if self.stays_unreadable else "unwritable")
        return harms

    @property
    def effect(self) -> Effect:
        """Its worst effect."""
        if harms := self.harms:
            return harms[0]
        if self.is_unknown:
            return "unknown"
        return "recovers" if self.unwritable_s or self.is_interrupted else "unaffected"


UNAFFECTED, UNKNOWN = Impact(), Impact(is_unknown=True)


def worst(impacts: Iterable[Impact]) -> Impact:
    """Combine the impacts on several partitions."""
    return Impact(*map(max, zip(UNAFFECTED, *impacts, strict=True)))


@dataclass(frozen=True)
class Observation:
    """The part of a run that findings need."""

    hits: Hits
    by_topic: Mapping[str, list[Impact]]
    by_class: Mapping[PartitionClass, Impact]
    has_lost_quorum: bool
    has_stalled_clients: bool
    """Whether a client had not recovered when the failure ended, although its partitions had."""
    seeds: frozenset[int] = frozenset()
    """Those of the runs that it combines."""

    def with_worst_of(self, other: Observation) -> Observation:
        """Return the worst that this and another run of the same failure did to each partition."""
        return Observation(
            self.hits,
            {
                topic: list(map(worst, zip(own, other.by_topic[topic], strict=True)))
                for topic, own in self.by_topic.items()
            },
            {key: worst([impact, other.by_class[key]]) for key, impact in self.by_class.items()},
            self.has_lost_quorum or other.has_lost_quorum,
            self.has_stalled_clients or other.has_stalled_clients,
            self.seeds | other.seeds,
        )


def observe(plan: Plan, result: RunResult, trace: Sequence[Traced], kind: FailureKind | None) -> Observation:
    """Read a run. The nodes that were hit come from its trace, because the user may have changed the steps."""
    clock = RunClock.of(trace)
    steps = {
        fired.event.step: fired.event
        for fired in select(trace, StepFired)
        if kind_of(fired.event.action).interrupts_process or kind_of(fired.event.action).group == "disk"
    }
    nodes = set(plan.cluster.node_names)  # a zone takes its clients with it
    hits = {target: step.action for step in steps.values() for target in step.targets if target in nodes}
    # In a restart or a power loss, nodes return at once. Only an outage that outlasts them is a finding.
    ends = (
        []
        if kind in ("restart", "power")
        else [ended for ended in select(trace, StepEnded) if ended.event.step in steps]
    )
    last_s = clock.seconds(min([clock.heal_us, *(ended.time_us for ended in ends)])) - _LAST_MOMENT_S

    def stays(outage: Outage) -> bool:
        return outage.ended == "never" or (kind not in ("restart", "power") and outage.start_s <= last_s < outage.end_s)

    # A partition might have recovered during the rest of a failure that the end of the run cut short.
    is_failure_tried = result.has_outlasted_timeouts or not any(fault.is_cut_short for fault in result.fault_durations)
    impacts: defaultdict[str, list[Impact]] = defaultdict(list)
    for outage in result.outages:
        stays_down = stays(outage) and (is_failure_tried or outage.ended != "healing")
        if outage.kind == "partition" and outage.problem == "unreadable":
            impacts[outage.name].append(Impact(outage.duration_s, outage.duration_s, stays_down, stays_down))
        elif outage.kind == "partition" and outage.problem == "unwritable":
            impacts[outage.name].append(Impact(outage.duration_s, stays_unwritable=stays_down))
        if outage.kind == "partition" and outage.problem != "blocked" and outage.is_lower_bound:
            impacts[outage.name].append(Impact(is_unknown=not stays_down, is_lower_bound=True))
    for counts in result.topics:
        for index in counts.lost_partitions:
            impacts[f"{counts.topic}-{index}"].append(Impact(loses_records=True))
    checked = {measured.topic for measured in result.topics if measured.lost is not None}
    if kind != "power":  # internal topics are not read back, and a power loss can take their records too
        checked.update(INTERNAL_TOPICS)

    by_topic: dict[str, list[Impact]] = {}
    by_class: dict[PartitionClass, Impact] = {}
    parts = plan.scenario.imported.parts if plan.scenario.imported else {}
    for topic in plan.cluster.topics:
        settings = settings_of(parts.get(topic.name, topic.name), topic.configs)
        unknown = Impact(is_unknown=result.verdict == "inconclusive" or topic.name not in checked)
        by_topic[topic.name] = [
            worst([unknown, *impacts[f"{topic.name}-{index}"]]) for index in range(topic.partitions)
        ]
        for replicas, impact in zip(topic.placement, by_topic[topic.name], strict=False):
            if (key := class_of(settings, replicas, hits)) is not None:
                by_class[key] = worst([impact, by_class.get(key, UNAFFECTED)])
    lasting = list(filter(stays, result.outages))
    down = {outage.name for outage in lasting if outage.kind == "partition" and outage.problem != "blocked"}
    return Observation(
        hits,
        by_topic,
        _with_shared_losses(by_class) if kind == "power" else by_class,
        has_lost_quorum=any(outage.kind == "controllers" for outage in lasting),
        has_stalled_clients=any(
            outage.kind in CLIENT_KINDS and down.isdisjoint(outage.partitions) for outage in lasting
        ),
        seeds=frozenset([result.seed]),
    )


def _with_shared_losses(by_class: Mapping[PartitionClass, Impact]) -> dict[PartitionClass, Impact]:
    """Unsynced records survive a power loss by chance. A partition that kept them must not clear its whole class."""
    unsafe = {key.flush_settings for key, impact in by_class.items() if impact.loses_records}
    return {key: impact._replace(loses_records=key.flush_settings in unsafe) for key, impact in by_class.items()}
