"""An experiment is a set-up, a seed and a list of actions. This module validates one and turns it into a scenario."""

from __future__ import annotations

import re
from collections.abc import Collection, Sequence
from typing import Any

from msgspec import Struct

from fencepost.analysis.wording import listed
from fencepost.base.units import US_PER_SECOND
from fencepost.lab.errors import USAGE, LabError
from fencepost.scenario import Document
from fencepost.ui.playground.stage import ExperimentSetup, FreeStage, Stage

DURATION_MAX_US = 600 * US_PER_SECOND
ACTIONS_MAX = 100
SEED_MAX = 999_999_999
QUORUM_SIZES = range(3, 6, 2)
RATES = ("1", "2", "5", "10")
CUSTOMERS = ("alice", "bob", "carol", "dave", "erin", "frank")
KEY_COUNTS = ("0", "1", "2", "6")
WORK_BY_SPEED = {"1": "1s", "2": "500ms", "5": "200ms", "full": "0s"}
"""A consumer's time per record, by the records that it can process per second."""

COMMITS = {"auto": "automatically", "after": "after processing", "before": "before processing"}
ACTION_GAP_US = 1000
"""The shortest time before the first action, and between most others."""

_WEEK_MS = 7 * 24 * 3600 * 1000

_NTH = re.compile("[1-9][0-9]{0,5}")
_BLOCKING_VERBS = {"hold": "held", "drop": "dropped"}
_BLOCKED_FOR = {"hold": "5s", "drop": "1ms"}

_PROCESS_VERBS = {
    "kill": "killed",
    "power-off": "powered off",
    "stop": "stopped",
    "pause": "paused",
    "start": "started",
    "resume": "resumed",
}


def beyond_limit(what: str) -> LabError:
    """Return the error for an experiment that is too large or too long."""
    return LabError(f"The playground allows {what}.", "For more, write a scenario and use `fencepost run`.", USAGE)


class Action(Struct, frozen=True):
    """What the user did, at a time after the clients started."""

    at_us: int
    verb: str
    arguments: tuple[str, ...] = ()


class ExperimentStep(Struct, frozen=True):
    """A scenario step. `keys` begins with its verb."""

    id: str
    at_us: int
    keys: dict[str, Any]


class Experiment:
    """A set-up and its actions. `labels` describes each action. Raises LabError if it is invalid or too large.

    A mission gives its own `stage`.
    """

    def __init__(self, setup: ExperimentSetup, actions: Sequence[Action] = (), stage: Stage | None = None) -> None:
        if setup.controllers not in QUORUM_SIZES:
            raise beyond_limit("3 or 5 controllers")
        self.setup = setup
        self.stage = stage or FreeStage(setup)
        self.actions = tuple(actions)
        self.steps: list[ExperimentStep] = []
        self.labels: list[str] = []
        self._counts: dict[str, int] = {part: getattr(setup, part, 0) for part in self.stage.sizes}
        self._network_faults: dict[str, str] = {}  # the active ones by step ID, with the label for healing each
        self._split = ""
        self._check_sizes()
        if setup.seed > SEED_MAX:
            raise beyond_limit(f"seeds up to {SEED_MAX:,}")
        if len(actions) > ACTIONS_MAX:
            raise beyond_limit(f"at most {ACTIONS_MAX} actions")
        for action in actions:
            self._add(action)

    def with_action(self, action: Action) -> Experiment:
        """Return this experiment with one more action, which replaces those that come later."""
        kept = [earlier for earlier in self.actions if earlier.at_us <= action.at_us]
        at_us = max(action.at_us, _earliest_us(action, kept))
        return Experiment(self.setup, [*kept, Action(at_us, action.verb, action.arguments)], self.stage)

    def until(self, time_us: int) -> Experiment:
        """Return this experiment without the actions after a time."""
        return Experiment(self.setup, [action for action in self.actions if action.at_us <= time_us], self.stage)

    def open_document(self) -> Document:
        """Return the scenario without steps, and with every part that an action could add."""
        counts = {part: most for part, (_, most) in self.stage.sizes.items()}
        return {**self.stage.document(counts), "duration": _duration(DURATION_MAX_US)}

    def document(self, duration_us: int) -> Document:
        """Return the scenario that repeats these actions."""
        # A split that nothing crosses, a second kill, or a change that the cluster rejects is valid to have tried.
        steps = [
            {"id": step.id, "at": _duration(step.at_us), **step.keys}
            | ({} if step.keys.keys() & {"heal", "reconfigure", "add-broker"} else {"optional": True})
            for step in self.steps
        ]
        return {**self.stage.document(self._counts), "duration": _duration(duration_us), "steps": steps}

    def _check_sizes(self) -> None:
        for part, (least, most) in self.stage.sizes.items():
            if not least <= self._counts[part] <= most:
                raise beyond_limit(f"{least} to {most} {part}")

    def _add(self, action: Action) -> None:
        if action.at_us >= DURATION_MAX_US:
            raise beyond_limit(f"{DURATION_MAX_US // US_PER_SECOND // 60} minutes of simulated time")
        number = len(self.labels)
        if action.at_us < _earliest_us(action, self.actions[:number]):
            raise _invalid(f"action {number + 1} is out of order")
        step_id, replaced = f"{action.verb}-{number + 1}", self._split
        label, keys = self._translate(action, step_id)
        self.labels.append(label)
        self.steps.append(ExperimentStep(step_id, action.at_us, keys))
        if self._split == step_id and replaced in self._network_faults:
            del self._network_faults[replaced]
            # The new split comes first, so that no message slips through between the two.
            self.steps.append(ExperimentStep(f"{step_id}-moved", action.at_us + ACTION_GAP_US // 2, {"heal": replaced}))
        if action.verb == "restart":
            start = {"start": action.arguments[0]}
            self.steps.append(ExperimentStep(f"{step_id}-start", action.at_us + ACTION_GAP_US // 2, start))

    def _translate(self, action: Action, step_id: str) -> tuple[str, dict[str, Any]]:
        """Return an action's label and the keys of its step."""
        topic, brokers, producers = self.stage.topic, self._names("brokers"), self._names("producers")
        consumers = (*self._names("consumers"), *self._names("auditors"))
        nodes = (*brokers, *self.stage.controllers)
        everyone = (*nodes, *producers, *consumers)
        partitions = [str(number) for number in range(self._counts["partitions"])]
        match action.verb, *action.arguments:
            case verb, name if verb in _PROCESS_VERBS and name in (nodes if verb == "power-off" else everyone):
                return f"{_PROCESS_VERBS[verb]} {name}", {verb: name}
            case "restart", name if name in consumers:
                return f"crashed and restarted {name}", {"kill": name}
            case "slow", name if name in everyone:
                self._network_faults[step_id] = f"ended the delay of {name}"
                return f"slowed {name}", {"slow": f"{name} -> rest", "direction": "both", "latency": "1s"}
            case "isolate", name if name in everyone:
                self._network_faults[step_id] = f"reconnected {name}"
                return f"isolated {name}", {"isolate": name}
            case "split", *side if _is_subset(side, everyone) and len(side) < len(everyone):
                self._split, self._network_faults[step_id] = step_id, "healed the split"
                return f"split off {listed(side)}", {"partition": {"cut-off": side, "main": ["rest"]}}
            case "hold" | "drop" as verb, *ends, nth if _is_link(ends, everyone) and _NTH.fullmatch(nth):
                label = f"{_BLOCKING_VERBS[verb]} a message from {' to '.join(ends)}"
                return label, {verb: " -> ".join(ends), "nth": int(nth), "for": _BLOCKED_FOR[verb]}
            case "heal", fault if fault in self._network_faults:
                return self._network_faults.pop(fault), {"heal": fault}
            case "add", part if part in self.stage.sizes:
                return self._grow(part)
            case "acks", name, "0" | "1" | "all" as acks if name in producers:
                return f"set {name} to acks={acks}", _reconfigure(name, acks=_number_or_all(acks))
            case "rate", name, rate if name in producers and rate in RATES:
                return f"set {name} to {rate}/s", _reconfigure(name, rate=f"{rate}/s")
            case "route", name, partition if name in producers and partition in (*partitions, "all"):
                target = "all partitions" if partition == "all" else f"{topic}-{partition}"
                return f"sent {name} to {target}", _reconfigure(name, partition=_number_or_all(partition))
            case "keys", name, number if name in producers and number in KEY_COUNTS:
                customers = list(CUSTOMERS[: int(number)])
                label = f"gave {name} {'one key' if number == '1' else f'{number} keys'}"
                keys = _reconfigure(name, keys=customers or "none", partition="all")
                return label if customers else f"removed {name}'s keys", keys
            case "speed", name, speed if name in consumers and speed in WORK_BY_SPEED:
                label = f"set {name} to {'full speed' if speed == 'full' else f'{speed}/s'}"
                return label, _reconfigure(name, work=WORK_BY_SPEED[speed])
            case "commit", name, mode if name in consumers and mode in COMMITS:
                return f"made {name} commit {COMMITS[mode]}", _reconfigure(name, commit=mode)
            case "min-isr", "1" | "2" | "3" as size:
                return f"set min.insync.replicas={size}", _topic_config(topic, "min.insync.replicas", int(size))
            case "unclean", "on" | "off" as switch:
                keys = _topic_config(topic, "unclean.leader.election.enable", switch == "on")
                return f"turned unclean election {switch}", keys
            case "move", partition, *to if (
                partition in partitions and _is_subset(to, brokers) and len(to) == self.stage.replication_factor
            ):
                name = f"{topic}-{partition}"
                return f"moved {name} to {listed(to)}", {"reassign": {"partition": name, "to": to}}
        return self._translate_for_quorum(action, step_id)

    def _translate_for_quorum(self, action: Action, step_id: str) -> tuple[str, dict[str, Any]]:
        controllers = self.stage.controllers
        match action.verb, *action.arguments:
            case "expire-timer", *names if _is_subset(names, controllers):
                return f"timed out {listed(names)}", {"expire-timer": names}
            case "split-quorum", *side if _is_subset(side, controllers) and len(side) < len(controllers):
                self._split, self._network_faults[step_id] = step_id, "healed the split"
                others = [name for name in controllers if name not in side]  # brokers reach both sides
                return f"split off {listed(side)}", {"partition": {"cut-off": side, "main": others}}
            case ("slow-quorum",):
                self._network_faults[step_id] = "ended the delay of Raft's messages"
                return "slowed Raft's messages", {"slow": "controllers -> controllers", "latency": "100ms"}
            case ("write-metadata",):
                return "wrote a change", {"config": self._metadata_change()}
            case "write-metadata", name if name in controllers:
                return f"wrote a change to {name}", {"config": {**self._metadata_change(), "via": name}}
        raise _invalid(f"action {len(self.labels) + 1} is not possible in this cluster")

    def _metadata_change(self) -> dict[str, Any]:
        retention_ms = _WEEK_MS + len(self.labels) + 1  # an unchanged value would need no entry
        return {"topic": self.stage.topic, "set": {"retention.ms": retention_ms}}

    def _names(self, part: str) -> Sequence[str]:
        return self.stage.names[part][: self._counts[part]]

    def _grow(self, part: str) -> tuple[str, dict[str, Any]]:
        count = self._counts[part] = self._counts[part] + 1
        self._check_sizes()
        if part == "partitions":
            topic = self.stage.topic
            return f"added {topic}-{count - 1}", {"add-partitions": {"topic": topic, "total": count}}
        name = self._names(part)[-1]
        return f"added {name}", {"add-broker" if part == "brokers" else "start": name}


def _invalid(reason: str) -> LabError:
    return LabError(f"This experiment is invalid: {reason}.", "Copy its link again, or start over.", USAGE)


def _is_subset(names: Sequence[str], allowed: Collection[str]) -> bool:
    """Whether there is at least one name, and all are known and distinct."""
    return bool(names) and len(set(names)) == len(names) and all(name in allowed for name in names)


def _duration(time_us: int) -> str:
    return f"{time_us / US_PER_SECOND:.6f}".rstrip("0").rstrip(".") + "s"


def _number_or_all(text: str) -> int | str:
    return text if text == "all" else int(text)


def _is_link(ends: Sequence[str], allowed: Collection[str]) -> bool:
    return len(ends) == 2 and _is_subset(ends, allowed)


def _earliest_us(action: Action, earlier: Sequence[Action]) -> int:
    """Return the earliest time of an action. One on a single message needs no gap, or it would miss that message."""
    if not earlier:
        return ACTION_GAP_US
    last = earlier[-1]
    concerns_message = action.verb in _BLOCKING_VERBS or last.verb in _BLOCKING_VERBS
    has_second_step = last.verb in ("split", "split-quorum", "restart")
    return last.at_us if concerns_message and not has_second_step else last.at_us + ACTION_GAP_US


def _reconfigure(client: str, **settings: int | str | list[str]) -> dict[str, Any]:
    return {"reconfigure": {"client": client, **settings}}


def _topic_config(topic: str, name: str, value: int | bool) -> dict[str, Any]:
    return {"config": {"topic": topic, "set": {name: value}}}
