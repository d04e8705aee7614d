"""Implements "Save as scenario", for a changed run or for the faults that were injected into a live cluster."""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass
from itertools import pairwise
from typing import Any

import yaml

from fencepost.analysis.report import RunResult
from fencepost.base.fault_catalogue import BY_VERB
from fencepost.base.ids import TopicPartition
from fencepost.lab.supervisor.client import send_command
from fencepost.scenario import Document, Plan, ScenarioError, make_plan
from fencepost.scenario.language.document import read_value
from fencepost.scenario.language.planning.resolved import resolved_document

_LEAD_IN_MS = 5_000
_AFTERWARDS_MS = 20_000
_PAUSE_MAX_MS = 60_000
"""Longer pauses between faults are shortened, so that an afternoon of experiments replays in minutes."""

_LAYOUT_VERBS = ("create-topic", "add-partitions", "reassign")
"""The file has the topics as these steps left them, so a run would reject the steps or find nothing to do."""

_WORKLOAD_TOPICS_MAX = 3
_OMISSION = "# Left out: "
"""The page lists the comments that begin with this."""


def scenario_text(plan: Plan, result: RunResult) -> str:
    """Return a scenario that expects what its run showed. Comments list every expectation that this changes."""
    document = resolved_document(plan, result.seed)
    document.pop("lesson", None)  # it describes the unchanged run
    stated = {check["id"]: check for check in document["expect"]}
    notes = []
    for check in result.checks:
        if check.is_as_expected:
            continue
        if check.id in stated:
            verdict = stated[check.id]["verdict"] = "any" if check.outcome == "unknown" else check.outcome
            notes.append(
                f"{check.id}: the outcome was {check.outcome}, so it now expects `{verdict}`, not `{check.expected}`."
            )
        else:
            notes.append(f"This scenario does not pass. {check.id}: {check.detail or check.statement}")
    comments = "".join(f"# {' '.join(note.split())}\n" for note in notes)
    text: str = yaml.safe_dump(document, sort_keys=False, allow_unicode=True, width=120)
    return comments + text


@dataclass(slots=True)
class LiveScenario:
    """A scenario for a running cluster. Each omission is a sentence about something that it does not reproduce."""

    document: Document
    omissions: list[str]

    def text(self, checked: str | None) -> str:
        """Return the file. `checked` is the result of `scenario_text`, or None if the scenario could not be run."""
        comments = "".join(f"{_OMISSION}{' '.join(omission.split())}\n" for omission in self.omissions)
        return comments + (checked or yaml.safe_dump(self.document, sort_keys=False, allow_unicode=True, width=120))


def live_scenario(name: str, state: Mapping[str, Any], steps: Sequence[str] = ()) -> LiveScenario:
    """Return a running cluster's layout, a workload, and those of its faults that a scenario can express.

    `state` is the UI's state of the cluster, if it is being watched. `steps` replace the faults. Raises LabError, and
    ScenarioError for invalid `steps`.
    """
    known = send_command(name, "ps")
    brokers, controllers = (
        [node["name"] for node in known["nodes"] if role in node["roles"]] for role in ("broker", "controller")
    )
    is_combined = not set(brokers).isdisjoint(controllers)
    faults = [] if steps else send_command(name, "fault-history")
    history, last_ms = _given_steps(steps) if steps else _steps(faults)
    topics = _topics(name, state) or {"orders": {"partitions": 1, "replication-factor": min(3, len(brokers))}}
    document: Document = {
        "lab": "v2",
        "name": "by-hand",
        "duration": f"{round((last_ms + _AFTERWARDS_MS) / 1000)}s",
        "cluster": {
            "brokers": _nodes(brokers, state),
            "controllers": len(controllers) if is_combined else _nodes(controllers, state),
            "combined": is_combined,
            "profile": known["profile"],
            "topics": topics,
        },
        "clients": _default_clients(list(topics)),
        "steps": history if steps else [],
        "expect": [{"id": "durable", "finally": "no-lost-acks"}],
    }
    if steps:
        make_plan(document)
    scenario = LiveScenario(document, [])
    for fault, step in zip(faults, history, strict=False):
        is_operation = BY_VERB[fault["verb"]].takes == "operation"
        named = [*(() if is_operation else fault["targets"]), *fault["options"].get("clients", ())]
        clients = [client for client in named if client not in (*brokers, *controllers, *document["clients"])]
        _add_step(scenario, step, {client: _stand_in(client, list(topics), state) for client in clients})
    scenario.omissions += _general_omissions(list(topics), faults, state)
    return scenario


def _nodes(names: Sequence[str], state: Mapping[str, Any]) -> int | list[dict[str, str]]:
    """Return a count if the nodes are numbered from 1 and have no rack, and otherwise a list."""
    racks = {name: state.get(f"node/{name}/rack") for name in names}
    has_no_gaps = {name[1:] for name in names} == {str(number) for number in range(1, len(names) + 1)}
    if has_no_gaps and not any(racks.values()):
        return len(names)
    return [{"id": name, "rack": rack} if rack else {"id": name} for name, rack in racks.items()]


def _add_step(scenario: LiveScenario, step: dict[str, Any], clients: dict[str, Any]) -> None:
    """Add a step with the workloads that it targets, or else note why it cannot be added."""
    document = scenario.document
    extended = document | {"clients": document["clients"] | clients, "steps": [*document["steps"], step]}
    if "add-broker" in step:
        scenario.omissions.append(f"Adding {step['add-broker']}. It is part of the cluster from the start.")
        return
    if verb := next((verb for verb in _LAYOUT_VERBS if verb in step), None):
        scenario.omissions.append(
            f"The step {step['id']}, {verb}. The topics have their present layout from the start."
        )
        return
    try:
        make_plan(extended)
    except ScenarioError as error:
        action = next(f"{key} {value}" for key, value in step.items() if key in BY_VERB)
        scenario.omissions.append(f"The step {step['id']}, {action}: {'; '.join(error.problems).rstrip('.')}.")
    else:
        scenario.document = extended


def _general_omissions(
    topics: Sequence[str], faults: Sequence[Mapping[str, Any]], state: Mapping[str, Any]
) -> Iterator[str]:
    running = (client for client in state.get("connected") or () if client["problem"] != "disconnected")
    if clients := sorted({client["client"] or "(no client.id)" for client in running}):
        yield f"The clients {', '.join(clients)}. Built-in workloads take their place."
    if unused := topics[_WORKLOAD_TOPICS_MAX:]:
        yield f"Traffic in {', '.join(unused)}. Only {_WORKLOAD_TOPICS_MAX} topics get a workload."
    if any(later - earlier > _PAUSE_MAX_MS for earlier, later in pairwise(_change_times(faults))):
        yield "Pauses between faults beyond one minute."
    yield "Existing records, committed offsets, broker configs and security settings."


def _change_times(faults: Sequence[Mapping[str, Any]]) -> list[int]:
    return sorted({time for fault in faults for time in (fault["since_ms"], fault["ended_ms"]) if time is not None})


def _given_steps(texts: Sequence[str]) -> tuple[list[dict[str, Any]], float]:
    try:
        steps = [{"id": f"by-hand-{number}", **read_value(text)} for number, text in enumerate(texts, 1)]
        return steps, max(float(str(step["at"]).removesuffix("s")) * 1000 for step in steps)
    except (TypeError, KeyError, ValueError):
        raise ScenarioError(["write each step like {at: 5s, kill: b1}"]) from None


def _steps(faults: Sequence[Mapping[str, Any]]) -> tuple[list[dict[str, Any]], float]:
    """Return a step for each fault, and the time of the last change in milliseconds."""
    times = _change_times(faults)
    at_ms = dict.fromkeys(times, _LEAD_IN_MS)
    for before, time in pairwise(times):
        at_ms[time] = at_ms[before] + min(time - before, _PAUSE_MAX_MS)
    steps = []
    for fault in faults:
        kind, begin_ms = BY_VERB[fault["verb"]], at_ms[fault["since_ms"]]
        step = {"id": fault["id"], "at": f"{begin_ms}ms", **fault["step"]}
        if kind.undo and fault["ended_ms"] is not None:
            step["for"] = f"{max(1, at_ms[fault['ended_ms']] - begin_ms)}ms"
        if kind.counts_hits or kind.verb in ("rolling-restart", "bit-rot", "damage"):
            step["optional"] = True  # the workloads' requests, files and timing differ from the recorded ones
        steps.append(step)
    return steps, max(at_ms.values(), default=0)


def _topics(name: str, state: Mapping[str, Any]) -> dict[str, Any]:
    placements: dict[str, dict[int, list[str]]] = {}
    for key in map(TopicPartition.parse, state.get("partitions", ())):
        placements.setdefault(key.topic, {})[key.partition] = state[f"partition/{key}/replicas"]
    if not state:
        for row in send_command(name, "topic-describe"):
            placements.setdefault(row["topic"], {})[row["partition"]] = [each["node"] for each in row["replicas"]]
    return {
        topic: {
            "partitions": len(placement),
            "replication-factor": len(placement[0]),
            "replicas": [placement[number] for number in sorted(placement)],
            "config": {
                "min.insync.replicas": state.get(f"partition/{topic}-0/min-isr", 1),
                **state.get(f"topic/{topic}/configs", {}),
            },
        }
        for topic, placement in placements.items()
        if not topic.startswith("__")
    }


def _default_clients(topics: Sequence[str]) -> dict[str, Any]:
    clients: dict[str, Any] = {}
    for number, topic in enumerate(topics[:_WORKLOAD_TOPICS_MAX], 1):
        clients[f"p{number}"] = _producer(topic, "all")
        clients[f"r{number}"] = {"consume": topic, "config": {"auto.offset.reset": "earliest"}}
    return clients


def _producer(topic: str, acks: str | int) -> dict[str, Any]:
    return {"produce": topic, "rate": "20/s", "acks": acks, "keys": 100}


def _stand_in(client: str, topics: Sequence[str], state: Mapping[str, Any]) -> dict[str, Any]:
    """Return a workload for a client that a fault targeted. One that the page has not seen becomes a producer."""
    reads, writes = (
        [topic for topic in state.get(f"client/{client}/{key}", ()) if topic in topics] for key in ("reads", "writes")
    )
    if reads and not writes:
        return {"consume": reads[0]}
    return _producer((writes or topics)[0], state.get(f"client/{client}/acks", "all"))
