"""The steps that repeat what any tool did to topics and to groups' offsets."""

from __future__ import annotations

from collections.abc import Mapping
from operator import attrgetter
from typing import Any

from fencepost.analysis.cluster.wording import count, listed
from fencepost.lab.experiment.recording import AFTERMATH_S, ExperimentRecording, ObservedOperation, TopicLayout
from fencepost.scenario.saving.draft import ScenarioDraft

OBSERVED_VERBS = ("add-partitions", "delete-records", "delete-topic", "reset-offsets")
"""These steps are saved as they were observed, and not as they were written."""

_WITHOUT_STEP = {"delete-offsets": "Deleting the offsets of group", "reset-share-group": "Resetting the share group"}

_NOT_IN_LAYOUT = ("delete-records", "reset-offsets", *_WITHOUT_STEP)
"""The cluster that a scenario starts with does not show whether these were done before."""

_CLOCK_ERROR_S = 0.1
"""Between the supervisor's clock and the trace's."""

_SAME_REQUEST_S = 0.01


def add_operations(draft: ScenarioDraft, recording: ExperimentRecording, topics: Mapping[str, TopicLayout]) -> None:
    """Add the operations and config changes of the draft's period. `topics` are there from the start."""
    period = draft.period
    configs = [
        ObservedOperation(at_s, topic, "config", {"topic": topic, "set": changed})
        for at_s, topic, changed in recording.config_changes
    ]
    # Without a step, the scenario starts with the cluster's present state.
    begin_s = period.begin_s - _CLOCK_ERROR_S if period.faults else recording.now_s
    observed = [operation for operation in (*recording.operations, *configs) if operation.at_s >= begin_s]
    during = [operation for operation in observed if operation.at_s <= period.end_s]
    repeatable = [operation for operation in during if operation.verb not in _WITHOUT_STEP]
    _add_steps(draft, [operation for operation in repeatable if operation.topic in topics], topics)
    for verb, words in _WITHOUT_STEP.items():
        if groups := sorted({operation.arguments["group"] for operation in during if operation.verb == verb}):
            draft.omissions.append(f"{words} {listed(groups)}. No step does that.")
    recent = {operation.verb for operation in recording.operations if 0 < begin_s - operation.at_s < AFTERMATH_S}
    if earlier := sorted(recent.intersection(_NOT_IN_LAYOUT)):
        draft.omissions.append(f"What was done just before the scenario begins: {listed(earlier)}.")
    if absent := sorted({operation.topic for operation in during} - topics.keys()):
        draft.omissions.append(f"What was done to {listed(absent)}, which the scenario does not have.")
    if later := [operation.verb for operation in observed if operation.at_s > period.end_s]:
        draft.omissions.append(f"{count(len(later), 'later change')} by other tools: {listed(sorted(set(later)))}.")
    unseen = set(OBSERVED_VERBS) - {operation.verb for operation in during}
    for fault in period.faults:
        if fault["verb"] in unseen:
            draft.omissions.append(f"The step {fault['id']}, {fault['verb']}. It was not seen to change anything.")


def _add_steps(draft: ScenarioDraft, operations: list[ObservedOperation], topics: Mapping[str, TopicLayout]) -> None:
    sizes = {name: len(topic.replicas) for name, topic in topics.items()}
    creations = [operation for operation in operations if operation.verb == "create-topic"]
    changes = [operation for operation in operations if operation.verb == "config"]
    for operation in sorted(operations, key=attrgetter("at_s")):
        verb, topic, arguments = operation.verb, operation.topic, dict(operation.arguments)
        step: dict[str, Any] = {verb: arguments}
        match verb:
            case "config" if _simultaneous(operation, creations):
                continue
            case "create-topic" if sizes[topic]:
                continue  # it is there from the start
            case "create-topic":
                sizes[topic] = arguments["partitions"]
                for change in _simultaneous(operation, changes):
                    arguments["config"] = change.arguments["set"]
                step["optional"] = True  # a client may create it first
            case "add-partitions" if arguments["total"] <= sizes[topic]:
                continue
            case "add-partitions":
                sizes[topic] = arguments["total"]
            case "delete-topic":
                sizes[topic] = 0
        draft.add_step("configure" if verb == "config" else verb, draft.period.scenario_s(operation.at_s), step)


def _simultaneous(operation: ObservedOperation, others: list[ObservedOperation]) -> list[ObservedOperation]:
    """Return those of the same topic and moment. A new topic and its configs are observed separately."""
    of_topic = (other for other in others if other.topic == operation.topic)
    return [other for other in of_topic if abs(other.at_s - operation.at_s) < _SAME_REQUEST_S]
