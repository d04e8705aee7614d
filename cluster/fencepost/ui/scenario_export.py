"""Implements "Save as scenario", for a changed run or for the faults that were injected into a live cluster."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from itertools import pairwise
from typing import Any

import yaml

from fencepost.analysis.report import RunResult
from fencepost.base.fault_catalogue import BY_VERB
from fencepost.base.ids import TopicPartition
from fencepost.lab.supervisor.client import send_command
from fencepost.scenario import Document, Plan, ScenarioError
from fencepost.scenario.language.document import read_value
from fencepost.scenario.language.planning.resolved import resolved_document

_LEAD_IN_MS = 5_000
_AFTERWARDS_MS = 20_000
_PAUSE_MAX_MS = 60_000
"""Longer pauses between faults are shortened, so that an afternoon of experiments replays in minutes."""

_WORKLOAD_TOPICS_MAX = 3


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


def live_scenario(name: str, state: Mapping[str, Any], steps: Sequence[str] = ()) -> Document:
    """Return a running cluster's layout, a workload, and all of its faults, or else the given steps.

    `state` is the UI's state of the cluster, if it is being watched. Raises LabError and ScenarioError.
    """
    known = send_command(name, "ps")
    brokers, controllers = (
        [node["name"] for node in known["nodes"] if role in node["roles"]] for role in ("broker", "controller")
    )
    racks = {broker: state.get(f"node/{broker}/rack") for broker in brokers}
    faults = send_command(name, "fault-history")
    history, last_ms = _given_steps(steps) if steps else _steps(faults)
    named = [one for fault in faults for one in (*fault["targets"], *fault["options"].get("clients", ()))]
    targeted = [one for one in named if one in state.get("clients", ())]
    topics = _topics(name, state) or {"orders": {"partitions": 1, "replication-factor": min(3, len(brokers))}}
    return {
        "lab": "v2",
        "name": "by-hand",
        "duration": f"{round((last_ms + _AFTERWARDS_MS) / 1000)}s",
        "cluster": {
            "brokers": [{"id": one, "rack": rack} for one, rack in racks.items()]
            if all(racks.values())
            else len(brokers),
            "controllers": len(controllers),
            "combined": not set(brokers).isdisjoint(controllers),
            "profile": known["profile"],
            "topics": topics,
        },
        "clients": _clients(list(topics), targeted, state),
        "steps": history,
        "expect": [{"id": "durable", "finally": "no-lost-acks"}],
    }


def _given_steps(texts: Sequence[str]) -> tuple[list[dict[str, Any]], float]:
    try:
        steps = [{"id": f"by-hand-{number}", **read_value(text)} for number, text in enumerate(texts, 1)]
        return steps, max(float(str(step["at"]).removesuffix("s")) * 1000 for step in steps)
    except (TypeError, KeyError, ValueError):
        raise ScenarioError(["write each step like {at: 5s, kill: b1}"]) from None


def _steps(faults: Sequence[Mapping[str, Any]]) -> tuple[list[dict[str, Any]], float]:
    """Return a step for each fault, and the time of the last change in milliseconds."""
    times = sorted({time for fault in faults for time in (fault["since_ms"], fault["ended_ms"]) if time is not None})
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


def _clients(topics: Sequence[str], targeted: Sequence[str], state: Mapping[str, Any]) -> dict[str, Any]:
    """Return default workloads, and one for each client that a fault targeted, under its name."""
    clients: dict[str, Any] = {}
    for number, topic in enumerate(topics[:_WORKLOAD_TOPICS_MAX], 1):
        clients |= {
            f"p{number}": {"produce": topic, "rate": "20/s", "acks": "all", "keys": 100},
            f"r{number}": {"consume": topic, "config": {"auto.offset.reset": "earliest"}},
        }
    for name in targeted:
        reads, writes = (
            [one for one in state.get(f"client/{name}/{key}", ()) if one in topics] for key in ("reads", "writes")
        )
        producer = {**clients["p1"], "produce": (writes or topics)[0], "acks": state.get(f"client/{name}/acks", "all")}
        clients[name] = {"consume": reads[0]} if reads and not writes else producer
    return clients
