"""What a harm needs: the scenario without each step, client, group and setting.

An omitted step that others follow becomes a note with the same trigger, so that they keep their times.
"""

from __future__ import annotations

import re
from collections import defaultdict
from collections.abc import Collection, Iterator, Sequence
from typing import Any

from fencepost.base.plain_text import shown
from fencepost.scenario.language.document import Document
from fencepost.scenario.language.planning.plan import HealAction, Plan, PlannedStep, StepTime
from fencepost.scenario.language.planning.planner import PARTITION_COUNTS
from fencepost.scenario.why.changes import Change, Origin, Path, names_text, patch_of

_TRIGGER_KEYS = ("id", "at", "after", "every", "when", "timeout")
_HARDWARE_SECTIONS = ("storage", "restarts", "capacity", "network")
_CLUSTER_SECTIONS = ("features", "legacy", *_HARDWARE_SECTIONS)
_CLUSTER_KEYS = ("profile", "version", "combined")
_WORKLOAD_KEYS = ("work", "lifetime", "size", "timestamp", "poison", "abort-every", "release", "reject", "rack")
_CLIENT_KEYS = ("acks", "commit", "commit-each", "on-revoke", "on-poison", "partitioner", "library", *_WORKLOAD_KEYS)
"""The settings of a workload. Its other keys say what it is, and have no neutral default."""


def acting_steps(plan: Plan) -> list[str]:
    """Return the IDs of the steps that do something, apart from healing another."""
    return [step.id for step in plan.steps if step.action is not None and not isinstance(step.action, HealAction)]


def omitted_steps(plan: Plan) -> Iterator[Change]:
    """Yield the scenario without each step."""
    return (without_steps(plan, [step]) for step in acting_steps(plan))


def without_steps(plan: Plan, steps: Sequence[str]) -> Change:
    """Return the scenario without some steps."""
    patch, dependents = _steps_patch(plan, steps)
    label = f"without {'step' if len(steps) == 1 else 'steps'} {names_text(steps)}"
    return Change("step", label, {"steps": patch}, tuple(steps), dependents)


def omitted_clients(plan: Plan) -> Iterator[Change]:
    """Yield the scenario without each group that has several members, and without each client."""
    members = defaultdict(list)
    for name, client in plan.stated_clients.items():
        if group := client.group or client.share_group:
            members[group].append(name)
    parts = {f"group {shown(group)}": names for group, names in members.items() if len(names) > 1}
    parts |= {f"client {shown(name)}": [name] for name in plan.stated_clients}
    for label, names in parts.items():
        if len(names) < len(plan.stated_clients):  # a run without clients has nothing to measure
            yield _without_clients(plan, f"without {label}", names)


def _without_clients(plan: Plan, label: str, names: Sequence[str]) -> Change:
    kept = [client for name, client in plan.stated_clients.items() if name not in names]
    groups = {plan.stated_clients[name].group for name in names} - {client.group for client in kept}
    instances = [name for name in plan.clients if plan.stated_name(name) in names]
    words = [*names, *instances, *(f"group:{group}" for group in groups if group)]
    shortened: Document = {}
    dependents = []
    for step in plan.document.get("steps", ()):
        lists = {key: rest for key, value in step.items() if (rest := _without_items(value, [*names, *instances]))}
        if _mentions(step | lists, words):
            dependents.append(step["id"])
        elif lists:
            shortened[step["id"]] = lists
    steps, followers = _steps_patch(plan, dependents, words)
    for step_id, lists in shortened.items():
        if step_id not in followers:
            steps[step_id] = steps.get(step_id, {}) | lists
    patch = {"clients": dict.fromkeys(names), **({"steps": steps} if steps else {})}
    return Change("client", label, patch, dependents=(*dependents, *followers))


def _without_items(value: Any, names: Collection[str]) -> list[Any]:
    """Return what remains of a list that has some of the names. It is empty for any other value."""
    rest = [item for item in value if item not in names] if isinstance(value, list) else []
    return rest if rest and rest != value else []


def _mentions(step: Document, words: Collection[str]) -> bool:
    """Whether a step's targets, options or condition have one of the words."""

    def texts(value: Any) -> Iterator[str]:
        if isinstance(value, dict | list):
            for item in value.values() if isinstance(value, dict) else value:
                yield from texts(item)
        else:
            yield str(value)

    arguments = [value for key, value in step.items() if key not in ("id", "after", "as", "heal", "note")]
    patterns = [rf"(?<![\w$:-]){re.escape(word)}(?![\w-])" for word in words]
    return any(re.search(pattern, text) for text in texts(arguments) for pattern in patterns)


def _steps_patch(plan: Plan, steps: Sequence[str], clients: Sequence[str] = ()) -> tuple[Document, tuple[str, ...]]:
    """Return the patch that omits steps, and the other steps that it omits because they name the targets of those.

    A note also loses its condition if that names such targets, or one of the omitted `clients`.
    """
    written = {step["id"]: step for step in plan.document.get("steps", ())}
    planned = {step.id: step for step in plan.steps}
    omitted = list(steps)
    unbound: list[str] = []
    for step_id in omitted:  # the list grows
        if name := planned[step_id].remember:
            unbound.append(f"${name}")
            omitted += [other for other in written if other not in omitted and _mentions(written[other], unbound)]
    heals = {step.id: step.action.step for step in plan.steps if isinstance(step.action, HealAction)}
    dependents = tuple(step_id for step_id in omitted if step_id not in steps and step_id in acting_steps(plan))
    omitted += [heal for heal, healed in heals.items() if healed in omitted and heal not in omitted]

    triggers = {
        step.id: _without_end(step.after, planned[step.after.step], heals)
        for step in plan.steps
        if step.after is not None and step.after.is_end and step.after.step in omitted
    }
    patch: Document = {step_id: {"after": after} for step_id, after in triggers.items()}
    is_followed = any(step.after is not None and step.after.step in omitted for step in plan.steps)
    for step_id in omitted:
        note = {key: None for key in written[step_id] if key not in _TRIGGER_KEYS} | {"note": f"{step_id} is omitted"}
        if _mentions({"when": written[step_id].get("when", "")}, [*unbound, *clients]):
            note |= {"when": None, "timeout": None} | ({} if "after" in written[step_id] else {"at": "0s"})
        patch[step_id] = patch.get(step_id, {}) | note if is_followed else None
    return patch, dependents


def _without_end(moment: StepTime, omitted: PlannedStep, heals: dict[str, str]) -> str:
    """Return a trigger for the time at which an omitted step would have ended."""
    healer = next((heal for heal, healed in heals.items() if healed == omitted.id), omitted.id)
    start = healer if omitted.lasts_us is None else omitted.id
    return f"{start} + {(omitted.lasts_us or 0) + moment.plus_us}us"


def default_settings(plan: Plan) -> Iterator[Change]:
    """Yield the scenario with each setting at its default. Clients of one role that share a value change together."""
    cluster = plan.document.get("cluster", {})
    for name in cluster.get("config", {}):
        yield _default(f"with {name} at its default", [("cluster", "config", name)])
    for topic, keys in cluster.get("topics", {}).items():
        for name in keys.get("config", {}):
            yield _default(f"with {name} of {topic} at its default", [("cluster", "topics", topic, "config", name)])
    sharing = defaultdict(list)
    for name, client in plan.stated_clients.items():
        keys = plan.document["clients"][name]
        settings: dict[Path, Any] = {("config", key): value for key, value in keys.get("config", {}).items()}
        settings |= {(key,): keys[key] for key in _CLIENT_KEYS if key in keys}
        for path, value in settings.items():
            sharing[path, str(value), client.writes, client.read_topics, client.group, client.share_group].append(name)
    for (path, *_), names in sharing.items():
        label = f"with {path[-1]} of {names_text(names)} at its default"
        yield _default(label, [("clients", name, *path) for name in names])
    for section in _CLUSTER_SECTIONS:
        for name in cluster.get(section, {}):
            yield _default(f"with {section}/{name} at its default", [("cluster", section, name)])
    for name in _CLUSTER_KEYS:
        if name in cluster:
            yield _default(f"with {name} at its default", [("cluster", name)])


def _default(label: str, paths: Sequence[Path]) -> Change:
    return Change("setting", label, patch_of(dict.fromkeys(paths)), origin=_origin(paths[0]))


def _origin(path: Path) -> Origin:
    match path:
        case ("cluster", "restarts", "grace") | ("cluster", "network", "stable-bootstrap"):
            return "stated"
        case ("cluster", "config", config) if config in PARTITION_COUNTS.values():
            return "placement"
        case ("cluster", section, _) if section in _HARDWARE_SECTIONS:
            return "workload"
        case ("clients", _, key) if key in _WORKLOAD_KEYS:
            return "workload"
        case ("cluster", _) | ("clients", _, "library"):
            return "bundle"
    return "stated"
