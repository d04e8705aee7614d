"""Builds the scenario of an experiment on a running cluster."""

from __future__ import annotations

from collections.abc import Collection, Mapping, Sequence
from dataclasses import replace
from operator import attrgetter
from typing import Any

import msgspec

from fencepost.analysis.wording import count, listed
from fencepost.base.fault_catalogue import BY_VERB
from fencepost.lab.experiment.recording import (
    PAUSE_MAX_S,
    ClusterLayout,
    ExperimentRecording,
    ObservedWriter,
    TopicLayout,
)
from fencepost.lab.supervisor.client import send_command
from fencepost.scenario.errors import ScenarioError
from fencepost.scenario.language.document import Document
from fencepost.scenario.language.planning.planner import make_plan
from fencepost.scenario.saving.cluster import cluster_section, first_layout, is_saved_config, users_topics
from fencepost.scenario.saving.consumers import add_consumers
from fencepost.scenario.saving.draft import ScenarioDraft, seconds_text
from fencepost.scenario.saving.layout_changes import note_layout_changes
from fencepost.scenario.saving.operations import OBSERVED_VERBS, add_operations
from fencepost.scenario.saving.outcome import SavedExperiment
from fencepost.scenario.saving.period import FaultRow, SavedPeriod, began_s, ended_s, is_active, saved_period
from fencepost.scenario.saving.producers import add_earlier_producer, add_producers, add_unseen_producer
from fencepost.scenario.saving.waits import longest_wait

_CLIENT_DEFAULTS = (
    "Clients have the default timeouts, retries and batching of their library, which is java unless the file states "
    "another. Producers use their partitions in turn, and consumers need no time for a record."
)


def read_experiment(cluster: str, name: str, last_s: float | None = None) -> SavedExperiment:
    """Return a running cluster's latest experiment, or its last seconds, as a scenario. Raises LabError."""
    history = send_command(cluster, "fault-history")
    recording = msgspec.convert(send_command(cluster, "experiment"), ExperimentRecording, str_keys=True)
    return saved_experiment(name, send_command(cluster, "ps"), history, recording, last_s)


def saved_experiment(
    name: str,
    status: Mapping[str, Any],
    history: Sequence[FaultRow],
    recording: ExperimentRecording,
    last_s: float | None = None,
) -> SavedExperiment:
    """Like `read_experiment`, from the supervisor's responses."""
    period = saved_period(history, recording.now_s, last_s, [change.at_s for change in recording.changes])
    nodes = [node["name"] for node in status["nodes"]]
    draft, layout = ScenarioDraft(period, nodes), first_layout(recording, period)
    if not users_topics(layout):
        brokers = [node["name"] for node in status["nodes"] if "broker" in node["roles"]][:3]
        layout = replace(layout, topics={"orders": TopicLayout({}, [brokers], [None], 0)})
        draft.assumptions.append("The topic orders. The cluster has none.")
    topics = users_topics(layout)
    add_operations(draft, recording, layout)
    add_producers(draft, recording, topics)
    add_consumers(draft, recording, topics)
    _add_stand_ins(draft, nodes, topics, recording.writers)
    for fault in period.faults:
        _add_fault(draft, fault)
    last_step_s = max(draft.last_step_s, period.scenario_s(period.times_s[-2]))
    document: Document = {
        "lab": "v2",
        "name": name,
        "duration": seconds_text(round(max(period.scenario_s(period.end_s), last_step_s + 1), 1)),
        "cluster": cluster_section(draft, layout, status),
        "clients": draft.clients,
    }
    document["steps"] = _valid_steps(draft, document)
    document["expect"] = [{"id": "durable", "finally": "no-lost-acks"}]
    _note_differences(draft, layout, recording.layouts, len(history))
    lost = sum(records for at_s, records in recording.losses if period.measured_from_s <= at_s <= period.end_s)
    is_loss_complete = _is_loss_complete(recording, period, lost)
    wait = longest_wait(recording, period, _late_groups(draft), _resuming_groups(draft))
    return SavedExperiment(
        document,
        draft.assumptions,
        draft.omissions,
        lost=max(0, lost) if lost > 0 or is_loss_complete else None,
        longest_wait_s=wait.seconds,
        duplicates=sum(period.measured(recording.duplicates)) or None,
        is_loss_complete=is_loss_complete,
        remarks=wait.remarks,
    )


def _late_groups(draft: ScenarioDraft) -> set[str]:
    """Return the groups whose members all start after the scenario has begun."""
    members = [client for client in draft.clients.values() if "group" in client]
    return {member["group"] for member in members} - {member["group"] for member in members if "starts" not in member}


def _resuming_groups(draft: ScenarioDraft) -> set[str]:
    """Return the groups that read from the scenario's beginning, and get another member later."""
    joined = {client["group"] for client in draft.clients.values() if "group" in client and "starts" in client}
    return joined - _late_groups(draft)


def _add_stand_ins(
    draft: ScenarioDraft, nodes: Collection[str], topics: Mapping[str, TopicLayout], writers: Sequence[ObservedWriter]
) -> None:
    """Add a workload for each unseen client that a fault names, and a producer if there is none.

    A producer that was seen only before the period still has its own settings.
    """
    has_producer = any("produce" in client for client in draft.clients.values())
    named = [
        name for fault in draft.period.faults for name in (*fault["targets"], *fault["options"].get("clients", ()))
    ]
    unseen = [name for name in dict.fromkeys(named) if name not in nodes and name not in draft.workloads]
    usable = [writer for writer in writers if writer.topic in topics and writer.first_s <= draft.period.end_s]
    by_age = sorted(usable, key=attrgetter("last_s"))
    earlier = {writer.client: writer for writer in by_age}
    newest = by_age[-1].client if by_age else "p1"
    for client in unseen if unseen or has_producer else [newest]:
        if (writer := earlier.get(client)) is not None:
            add_earlier_producer(draft, writer, topics[writer.topic])
        else:
            topic = next(iter(topics))
            name = add_unseen_producer(draft, client, topic)
            reason = "A fault names it, but it was not seen" if unseen else "No producer was seen"
            draft.assumptions.append(f"{name} writes to {topic} with acks=all. {reason}, so its settings are unknown.")


def _add_fault(draft: ScenarioDraft, fault: FaultRow) -> None:
    kind, step = BY_VERB[fault["verb"]], dict(fault["step"])
    argument = step[kind.verb]
    is_recreation = kind.verb == "create-topic" and any(
        saved.get("create-topic", {}).get("topic") == argument["topic"] for saved in draft.steps
    )
    if kind.verb in OBSERVED_VERBS or is_recreation or (kind.verb == "config" and "topic" in argument):
        return  # the recording has each change of a topic, also those of other tools
    if kind.verb in ("add-broker", "create-topic"):
        draft.omissions.append(f"The step {fault['id']}, {kind.verb}. What it added is there from the start.")
        return
    if kind.verb == "config" and "group" not in argument and not all(map(is_saved_config, argument["set"])):
        draft.omissions.append(f"The step {fault['id']}, which changes security settings.")
        return
    at_s, until_s = draft.period.scenario_s(began_s(fault)), draft.period.scenario_s(ended_s(fault))
    # A process must exist when it is killed or paused. Other faults also hit a client that starts later.
    last_start_s = at_s if kind.group == "process" else until_s

    def workloads(clients: Sequence[str]) -> list[str]:
        return [name for client in clients for name in draft.workloads_of(client, at_s, last_start_s)]

    if kind.takes == "sides":
        step[kind.verb] = [",".join(workloads(side.split(","))) for side in argument]
    elif kind.takes != "operation":
        step[kind.verb] = " -> ".join(",".join(workloads(end.split(","))) for end in argument.split(" -> "))
    if clients := fault["options"].get("clients"):
        step["clients"] = workloads(clients)
    step.pop("for", None)
    if kind.is_lasting and not is_active(fault):
        step["for"] = seconds_text(until_s - at_s)
    if kind.counts_hits or kind.verb in ("rolling-restart", "bit-rot", "damage", "start", "resume"):
        step["optional"] = True  # the workloads' requests, files and timing differ from the recorded ones
    draft.add_step(fault["id"], at_s, step)


def _valid_steps(draft: ScenarioDraft, document: Document) -> list[dict[str, Any]]:
    """Return the steps that a scenario can express, and note why the others are left out."""
    if not _problems({**document, "steps": draft.steps}) or _problems(document):
        return draft.steps
    valid: list[dict[str, Any]] = []
    for step in draft.steps:
        if problems := _problems({**document, "steps": [*valid, step]}):
            draft.omissions.append(f"The step {step['id']}: {problems}.")
        else:
            valid.append(step)
    return valid


def _problems(document: Document) -> str:
    try:
        make_plan(document)
    except ScenarioError as error:
        return "; ".join(error.problems).rstrip(".")
    return ""


def _note_differences(
    draft: ScenarioDraft, first: ClusterLayout, layouts: Sequence[ClusterLayout], all_steps: int
) -> None:
    period = draft.period
    draft.assumptions.append(_CLIENT_DEFAULTS)
    if active := [fault["id"] for fault in period.faults if is_active(fault)]:
        draft.assumptions.append(f"The run ends by healing {listed(active)}, which the cluster still has.")
    if not period.faults:
        draft.omissions.append("Faults. None was injected in this period.")
    if earlier := all_steps - len(period.faults):
        draft.omissions.append(f"{count(earlier, 'earlier step')}. `fencepost new --last` chooses the period.")
    if period.is_shortened:
        draft.omissions.append(f"The part of each pause beyond {PAUSE_MAX_S / 60:g} minutes.")
    if any(fault["verb"] == "power-off" for fault in period.faults):
        draft.assumptions.append("The seed decides how much unsynced data survives a power loss.")
    note_layout_changes(draft, first, layouts)
    draft.omissions.append(
        "Record contents, security, earlier committed offsets, and any quota, per-broker config or group config that "
        "no step sets."
    )


def _is_loss_complete(recording: ExperimentRecording, period: SavedPeriod, lost: int) -> bool:
    acks = {writer.acks for writer in recording.writers if writer.last_s >= period.begin_s - 1}
    has_gap = recording.incomplete_s >= period.measured_from_s
    may_lack_last_writes = recording.leader_silenced_s >= period.measured_from_s
    # With acks=all, a leader's last writes are on its whole ISR. If another replica is elected, that counts as a gap.
    are_last_writes_at_risk = 1 in acks or lost > 0
    return 0 not in acks and not has_gap and not (may_lack_last_writes and are_last_writes_at_risk)
