"""Applies events about phases and scenario steps to the cluster's state."""

from __future__ import annotations

from fencepost.analysis.cluster.cluster_view import ClusterView, Updates
from fencepost.base.fault_catalogue import kind_of
from fencepost.base.trace.events import (
    PhaseBegan,
    StepEnded,
    StepFired,
    Traced,
)
from fencepost.base.trace.faults import TimeSkipped


def _on_phase(cluster: ClusterView, traced: Traced, event: PhaseBegan) -> None:
    if (cluster.phase, event.phase) == ("start", "faults"):  # the first join of a running group is no part of a run
        for name in cluster.observed.keys() & cluster.declared:
            if cluster.setting.client(name).group:
                cluster.observed[name].errors.clear()
    cluster.phase = event.phase
    cluster.is_verifying = event.phase in ("start", "recover", "read-back", "end")
    if event.phase in ("faults", "test"):
        for group in cluster.groups.values():
            group.rebalances.reset(has_members=bool(group.members))
    if event.phase == "faults":
        cluster.leader_gaps.count_from(traced.time_us)
    elif event.phase == "test":  # tests share a cluster, and one must not pass on the records of another
        for client in cluster.observed.values():
            client.reset_counts()
        cluster.evicted_counts.clear()
        cluster.unidentified_errors.clear()
        for group in cluster.groups.values():
            used = (key for key in (*group.ever_assigned, *group.committed) if key in cluster.partitions)
            group.ends_at_mark = {key: cluster.partitions[key].committed.end for key in used}
        for meters in cluster.meters.values():
            for meter in meters.values():
                meter.before_test = meter.count


def _on_step_fired(cluster: ClusterView, traced: Traced, event: StepFired) -> None:
    if kind_of(event.action).is_lasting:
        cluster.active_steps[event.step] = event
    for group in cluster.groups.values():
        group.rebalances.disturb()
    kind = kind_of(event.action)
    if kind.ends_process != "no":
        for group in cluster.groups.values():
            group.killed_members = {
                member
                for member in group.clients
                if group.names_of(member).intersection(event.targets) or member in group.killed_members
            }
    if kind.damages_disk:
        for node in event.targets:
            cluster.damaged.setdefault((node, event.directory), traced.time_us)
    elif kind.loses_unsynced:
        cluster.lost_unsynced.update(dict.fromkeys(event.targets))


def _on_step_ended(cluster: ClusterView, traced: Traced, event: StepEnded) -> None:
    cluster.active_steps.pop(event.step, None)


UPDATES: Updates = {
    StepFired.kind: _on_step_fired,
    StepEnded.kind: _on_step_ended,
    PhaseBegan.kind: _on_phase,
    TimeSkipped.kind: lambda cluster, traced, event: cluster.skips.add(traced, event),
}
