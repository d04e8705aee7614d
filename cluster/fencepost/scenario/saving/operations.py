"""The steps that repeat what any tool did to topics and to groups' offsets."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import replace
from typing import Any

from fencepost.analysis.wording import count, listed
from fencepost.lab.experiment.recording import (
    AFTERMATH_S,
    PAUSE_MAX_S,
    ClusterLayout,
    ExperimentRecording,
    ObservedOperation,
    TopicLayout,
)
from fencepost.scenario.saving.draft import ScenarioDraft
from fencepost.scenario.saving.period import SavedPeriod

OBSERVED_VERBS = ("add-partitions", "delete-records", "delete-topic", "reset-offsets")
"""These steps are saved as they were observed, and not as they were written."""

_WITHOUT_STEP = {"delete-offsets": "Deleting the offsets of group", "reset-share-group": "Resetting the share group"}

_NOT_IN_LAYOUT = ("delete-records", "reset-offsets", *_WITHOUT_STEP)
"""The cluster that a scenario starts with does not show whether these were done before."""

_CLOCK_ERROR_S = 0.1
"""Between the supervisor's clock and the trace's."""

_SAME_REQUEST_S = 0.01


def changes_after(
    layout: ClusterLayout, recording: ExperimentRecording, period: SavedPeriod
) -> list[ObservedOperation]:
    """Return the changes since a period's first step, and the earlier ones that its first layout lacks."""
    if not period.faults:
        return []  # the scenario starts with the cluster's present state
    begin_s = min(period.begin_s - _CLOCK_ERROR_S, layout.last_change_s)
    return [change for change in recording.changes if change.at_s > begin_s]


def as_created(name: str, topic: TopicLayout, changes: list[ObservedOperation]) -> TopicLayout:
    """Return a topic without the partitions and configs that it got after its first creation among `changes`."""
    of_topic = [change for change in changes if change.topic == name]
    creation = next((change for change in of_topic if change.verb == "create-topic"), None)
    if creation is None:
        return topic
    size = creation.arguments["partitions"]
    # The layout may be that of a later and smaller topic of the same name.
    numbers = [number % len(topic.replicas) for number in range(size)]
    replicas, leaders = [topic.replicas[n] for n in numbers], [topic.leaders[n] for n in numbers]
    return replace(topic, configs=_initial_configs(creation, of_topic), replicas=replicas, leaders=leaders)


def add_operations(draft: ScenarioDraft, recording: ExperimentRecording, layout: ClusterLayout) -> None:
    """Add the operations and config changes of the draft's period. The scenario starts with `layout`."""
    period, topics = draft.period, layout.topics
    observed = changes_after(layout, recording, period)
    begin_s = period.begin_s if period.faults else recording.now_s
    during = [operation for operation in observed if operation.at_s <= period.end_s]
    repeatable = [operation for operation in during if operation.verb not in _WITHOUT_STEP]
    _add_steps(draft, [operation for operation in repeatable if operation.topic in topics], topics)
    for verb, words in _WITHOUT_STEP.items():
        if groups := sorted({operation.arguments["group"] for operation in during if operation.verb == verb}):
            draft.omissions.append(f"{words} {listed(groups)}. No step does that.")
    before = recording.changes[: len(recording.changes) - len(observed)]
    recent = {operation.verb for operation in before if begin_s - operation.at_s < AFTERMATH_S}
    if earlier := sorted(recent.intersection(_NOT_IN_LAYOUT)):
        draft.omissions.append(f"What was done just before the scenario begins: {listed(earlier)}.")
    if absent := sorted({operation.topic for operation in during} - topics.keys()):
        draft.omissions.append(f"What was done to {listed(absent)}, which the scenario does not have.")
    if later := [operation.verb for operation in observed if operation.at_s > period.end_s]:
        changes = count(len(later), "later change")
        draft.omissions.append(
            f"{changes}, over {PAUSE_MAX_S / 60:g} minutes after the last step: {listed(sorted(set(later)))}."
        )
    unseen = set(OBSERVED_VERBS) - {operation.verb for operation in during}
    for fault in period.faults:
        if fault["verb"] in unseen:
            draft.omissions.append(f"The step {fault['id']}, {fault['verb']}. It was not seen to change anything.")


def _add_steps(draft: ScenarioDraft, operations: list[ObservedOperation], topics: Mapping[str, TopicLayout]) -> None:
    sizes = {name: len(topic.replicas) for name, topic in topics.items()}
    creations = [operation for operation in operations if operation.verb == "create-topic"]
    for operation in operations:
        verb, topic, arguments = operation.verb, operation.topic, dict(operation.arguments)
        step: dict[str, Any] = {verb: arguments}
        match verb:
            case "config" if _simultaneous(operation, creations):
                continue
            case "create-topic" if sizes[topic]:
                continue  # it is there from the start
            case "create-topic":
                sizes[topic] = arguments["partitions"]
                if configs := _initial_configs(operation, operations):
                    arguments["config"] = configs
                step["optional"] = True  # a client may create it first
            case "add-partitions" if arguments["total"] <= sizes[topic]:
                continue
            case "add-partitions":
                sizes[topic] = arguments["total"]
            case "delete-topic":
                sizes[topic] = 0
        draft.add_step("configure" if verb == "config" else verb, draft.period.scenario_s(operation.at_s), step)


def _initial_configs(creation: ObservedOperation, changes: list[ObservedOperation]) -> dict[str, str]:
    configs: dict[str, str | None] = {}
    for change in _simultaneous(creation, changes):
        if change.verb == "config":
            configs |= change.arguments["set"]
    return {name: value for name, value in configs.items() if value is not None}


def _simultaneous(operation: ObservedOperation, others: list[ObservedOperation]) -> list[ObservedOperation]:
    """Return those of the same topic and moment. A new topic and its configs are observed separately."""
    of_topic = (other for other in others if other.topic == operation.topic)
    return [other for other in of_topic if abs(other.at_s - operation.at_s) < _SAME_REQUEST_S]
