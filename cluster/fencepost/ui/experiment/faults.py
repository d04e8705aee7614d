"""The faults that the column offers, and their names. A target is a role, because each seed may have another leader."""

from __future__ import annotations

import re
from itertools import count
from typing import Any

from fencepost.base.fault_catalogue import BY_VERB, CATALOGUE, FaultKind
from fencepost.base.units import US_PER_SECOND, to_seconds
from fencepost.scenario import Document, Plan, ScenarioError
from fencepost.scenario.language.document import read_value
from fencepost.scenario.language.keys.steps import ACTIONS
from fencepost.scenario.language.planning.startup import startup_end_us
from fencepost.ui.experiment.scenario_text import one_value

_TOPICS_MAX = 3
_FIRST_FAULT_US = 5 * US_PER_SECOND
"""The rest of the run is left for the recovery."""

_NOT_OFFERED = ("ring", "duplicate", "reorder", "expire-timer", "expire-certificate")
"""These need a particular cluster or link, so they are written in YAML."""

_ROLES = {
    r"one\(followers\(([^()]+)\)\)": r"one follower of \1",
    r"\b(leader|followers)\(([^()]+)\)": r"the \1 of \2",
    r"^one\(([a-z][\w.-]*)\)$": r"one of \1",
    r"active-controller": "the active controller",
    r"^brokers\b": "all brokers",
    r" -> rest$": "",
    r" -> ": " → ",
}


def example_options(kind: FaultKind) -> dict[str, Any]:
    """Return the options of a fault's example in the catalogue."""
    example = kind.example if kind.example.startswith("{") else f"{{{kind.example}}}"
    return {name: value for name, value in read_value(example).items() if name != kind.verb}


def fault_targets(plan: Plan) -> list[dict[str, Any]]:
    """Return each target of the menu, with its faults."""
    brokers = []
    for topic in plan.cluster.topics[:_TOPICS_MAX]:
        brokers.append(f"leader({topic.name}-0)")
        if topic.replication_factor > 1:
            brokers += [f"one(followers({topic.name}-0))", f"followers({topic.name}-0)"]
    brokers += [*(broker.name for broker in plan.cluster.brokers), "brokers"]
    kinds = [
        kind for kind in CATALOGUE if kind.group != "operation" and "sim" in kind.on and kind.verb not in _NOT_OFFERED
    ]
    targets = dict.fromkeys(brokers, kinds)
    targets["active-controller"] = [kind for kind in kinds if kind.group != "requests" and kind.verb != "readdress"]
    for name, client in plan.stated_clients.items():
        selectors = [f"one({name})", name] if client.instances else [name]
        targets |= {selector: [kind for kind in kinds if kind.takes_clients] for selector in selectors}
    return [
        {"target": target, "title": _in_words(target, plan), "faults": {kind.verb: kind.text for kind in offered}}
        for target, offered in targets.items()
    ]


def new_step(plan: Plan, verb: str, target: str, taken: set[str]) -> Document:
    """Return a fault that follows the scenario's timed steps, with an ID that is not `taken`. Raises ScenarioError."""
    if (kind := BY_VERB.get(verb)) is None:
        raise ScenarioError([f"unknown fault {verb!r}"])
    duration_us = plan.scenario.duration
    later_us = [step.at + 2 * US_PER_SECOND for step in plan.scenario.steps if step.at is not None]
    first_us = max(min(duration_us // 4, _FIRST_FAULT_US), startup_end_us(plan))
    at_us = min(max(later_us, default=first_us), duration_us * 3 // 4)
    argument = {"link": f"{target} -> rest", "sides": [target, "rest"]}.get(kind.takes, target)
    options = {name: value for name, value in example_options(kind).items() if name != "files"}
    if kind.takes == "link":  # the example's kinds of request are those of its own link
        options.pop("apis", None)
        options |= {"direction": "both"} if "direction" in kind.options else {}
    return {"id": free_id(verb, taken), "at": f"{to_seconds(at_us):g}s", verb: argument, **options}


def free_id(stem: str, taken: set[str]) -> str:
    """Return the first of `stem`, `stem-2` and so on that is not taken."""
    names = (stem if number == 1 else f"{stem}-{number}" for number in count(1))
    return next(name for name in names if name not in taken)


def action_of(step: Document) -> str:
    """Return the key of a step's action, or an empty string."""
    return next((key for key in step if key in ACTIONS), "")


def step_title(step: Document, plan: Plan | None) -> str:
    """Return a step in words, such as `kill the leader`."""
    if not (verb := action_of(step)):
        return str(step.get("note") or "wait")
    argument = step[verb]
    scope = f", only {one_value(step['apis']).strip('[]')}" if "apis" in step else ""
    return f"{verb} {_in_words(argument if isinstance(argument, str) else one_value(argument), plan)}{scope}"


def _in_words(selector: str, plan: Plan | None) -> str:
    roles = _ROLES
    if plan is not None and sum(topic.partitions for topic in plan.cluster.topics) == 1:
        only = re.escape(f"({plan.cluster.topics[0].name}-0)")  # it needs no name
        roles = {rf"one\(followers{only}\)": "one follower", rf"\b(leader|followers){only}": r"the \1"} | _ROLES
    for pattern, words in roles.items():
        selector = re.sub(pattern, words, selector)
    return selector
