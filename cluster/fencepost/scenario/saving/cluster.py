"""The `cluster` section of a saved experiment: nodes, configs, replicas and leaders as they were at its first step."""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from dataclasses import replace
from typing import Any

from fencepost.analysis.wording import count
from fencepost.base.config.configs import DEFINITIONS, Configs
from fencepost.base.config.initial_levels import LEVEL_CONFIGS, initial_level, initial_levels
from fencepost.base.config.quorum import FIRST_CONTROLLER
from fencepost.base.config.types import Basis
from fencepost.base.fault_catalogue import BY_VERB
from fencepost.base.features import DEFAULT_VERSION, VERSION_CONFIG
from fencepost.base.ids import TopicPartition, is_internal_topic
from fencepost.base.key_hash import key_hash
from fencepost.base.security.acls import PROTECTS_CLUSTER
from fencepost.lab.experiment.recording import ClusterLayout, ExperimentRecording, TopicLayout
from fencepost.lab.selectors import COORDINATOR_TOPICS
from fencepost.lab.spec import CONTROLLER_ID_FIRST
from fencepost.scenario.saving.draft import ScenarioDraft
from fencepost.scenario.saving.operations import as_created, changes_after
from fencepost.scenario.saving.period import SavedPeriod
from fencepost.server.controller.placement import PLACEMENT

_EXISTING_RECORDS_MAX = 1000
_SECURITY_PREFIXES = ("ssl.", "sasl.", "listener", "security.", "authorizer.", "super.users", "allow.everyone")

_NodeRow = Mapping[str, Any]


def is_saved_config(name: str) -> bool:
    """Whether a broker config belongs in a file that may be shared. An unknown one may hold a secret."""
    if name not in DEFINITIONS or DEFINITIONS[name].is_sensitive:
        return False
    is_of_one_node = DEFINITIONS[name].basis == Basis.GIVEN or name == "broker.rack"
    return not is_of_one_node and not name.startswith((*_SECURITY_PREFIXES, PROTECTS_CLUSTER))


def first_layout(recording: ExperimentRecording, period: SavedPeriod) -> ClusterLayout:
    """Return the layout at the beginning of a period, with the topics that were created later."""
    earlier = [layout for layout in recording.layouts if layout.at_s <= period.begin_s + 0.001]
    layouts = recording.layouts[max(0, len(earlier) - 1) :] if period.faults else recording.layouts[-1:]
    first, changes = layouts[0], changes_after(layouts[0], recording, period)
    topics: dict[str, TopicLayout] = {}
    for layout in reversed(layouts):
        topics |= layout.topics
    later = {name: as_created(name, topic, changes) for name, topic in topics.items() if name not in first.topics}
    return replace(first, topics=topics | later)


def users_topics(layout: ClusterLayout) -> dict[str, TopicLayout]:
    """Return all but the internal topics."""
    return {name: topic for name, topic in layout.topics.items() if not is_internal_topic(name)}


def cluster_section(draft: ScenarioDraft, layout: ClusterLayout, status: Mapping[str, Any]) -> dict[str, Any]:
    """Return the section. `status` is the supervisor's `ps`, and the draft must have its clients."""
    brokers = [node for node in status["nodes"] if "broker" in node["roles"]]
    controllers = [node for node in status["nodes"] if "controller" in node["roles"]]
    is_combined = any(node in brokers for node in controllers)
    ids = {node["name"]: number for number, node in enumerate(controllers, CONTROLLER_ID_FIRST)}
    ids |= {node["name"]: number for number, node in enumerate(brokers, 1)}
    defaults = Configs.of({}, status["profile"])
    config = {name: value for name, value in layout.configs.items() if is_saved_config(name)}
    config = {name: value for name, value in config.items() if value != defaults.values.get(name)}
    if layout.active_controller in [node["name"] for node in controllers[1:]]:
        config[FIRST_CONTROLLER] = str(ids[layout.active_controller])
    if placements := sorted(set(_coordinator_placements(draft, layout, ids))):
        config[PLACEMENT] = ",".join(placements)
    features = _changed_levels(Configs(config), layout.features)
    version = config.pop(VERSION_CONFIG, "")
    return {
        **({"version": version} if version else {}),
        **({"features": features} if features else {}),
        "brokers": _nodes(brokers, "b"),
        "controllers": len(controllers) if is_combined else _nodes(controllers, "c"),
        **({"combined": True} if is_combined else {}),
        "profile": status["profile"],
        "config": config,
        "topics": {name: _topic(draft, name, topic) for name, topic in users_topics(layout).items()},
    }


def _changed_levels(configs: Configs, recorded: Mapping[str, int]) -> dict[str, int]:
    """Return the feature levels that a new cluster would not have, as after an upgrade that is not finalized."""
    levels = {name: recorded.get(name, initial_level(configs, name, DEFAULT_VERSION)) for name in LEVEL_CONFIGS}
    initial = initial_levels(configs)
    return {name: level for name, level in levels.items() if level != initial[name]}


def _nodes(nodes: Sequence[_NodeRow], prefix: str) -> int | list[dict[str, str]]:
    """Return a count if the nodes are numbered from 1 and have no rack, and otherwise a list."""
    is_numbered = all(node["name"] == f"{prefix}{number}" for number, node in enumerate(nodes, 1))
    if is_numbered and not any(node.get("rack") for node in nodes):
        return len(nodes)
    return [{"id": node["name"], **({"rack": node["rack"]} if node.get("rack") else {})} for node in nodes]


def _topic(draft: ScenarioDraft, name: str, topic: TopicLayout) -> dict[str, Any]:
    """Return a topic's keys. Its first replicas lead, so a step restores their order where an election needs it."""
    faults = draft.period.faults
    keys: dict[str, Any] = {"replicas": [_leader_first(topic, number) for number in range(len(topic.replicas))]}
    if topic.configs:
        keys["config"] = topic.configs
    can_lose_old_records = any(
        BY_VERB[fault["verb"]].group == "disk" or fault["verb"] == "power-off" for fault in faults
    )
    reaches_old_records = any(_topic_with_moved_offsets(step) == name for step in draft.steps)
    if topic.records and (can_lose_old_records or reaches_old_records):
        keys["records"] = min(topic.records, _EXISTING_RECORDS_MAX)
        draft.assumptions.append(f"{name} starts with {count(keys['records'], 'record')}, written just now.")
    if any(fault["verb"] == "elect" for fault in faults):
        for number, replicas in enumerate(topic.replicas):
            if replicas != keys["replicas"][number]:
                draft.add_step("prefer", 1, {"reassign": {"partition": f"{name}-{number}", "to": replicas}})
    return keys


def _topic_with_moved_offsets(step: Mapping[str, Any]) -> str | None:
    """Return the topic in which a step deletes records or resets a group."""
    if "delete-records" in step:
        return TopicPartition.parse(step["delete-records"]["partition"]).topic
    return step["reset-offsets"]["topic"] if "reset-offsets" in step else None


def _leader_first(topic: TopicLayout, partition: int) -> list[str]:
    return sorted(topic.replicas[partition], key=lambda broker: broker != topic.leaders[partition])


def _coordinator_placements(draft: ScenarioDraft, layout: ClusterLayout, ids: Mapping[str, int]) -> Iterator[str]:
    """Give each group the coordinator that it had, because its consumers wait when that broker fails."""
    name = COORDINATOR_TOPICS["group"]
    topic = layout.topics.get(name)
    for client in draft.clients.values():
        if topic is not None and (group := client.get("group") or client.get("share-group")):
            number = key_hash(group) % len(topic.replicas)
            yield ":".join([f"{name}-{number}", *(str(ids[broker]) for broker in _leader_first(topic, number))])
