"""Turns an inventory into a commented scenario, with the standard failures."""

from __future__ import annotations

import re
import textwrap
from collections.abc import Callable, Container, Iterable, Mapping, Sequence
from itertools import count
from typing import Any

import yaml

from fencepost.base.config.configs import TOPIC_DEFINITIONS, Configs
from fencepost.base.features import DEFAULT_VERSION, ELR_FEATURE, TRANSACTION_FEATURE
from fencepost.base.log_dirs import LogDirs
from fencepost.importer import completion
from fencepost.importer.client_settings import client_settings
from fencepost.importer.configs import server_configs
from fencepost.importer.fixes import fix_variants
from fencepost.importer.grace_periods import cluster_grace
from fencepost.importer.inventory import ImportedClient, ImportedTopic, Inventory, Library, broker_names, release_in
from fencepost.importer.log_directories import extract_log_directories
from fencepost.importer.notes import Notes
from fencepost.importer.reduction import StandIns, reduce_brokers, reduce_topics, size_of, split_mixed_topics
from fencepost.importer.reported_losses import Loss, disk_loss, ephemeral_nodes, failures_key, node_losses, outage_s
from fencepost.importer.roles import cluster_configs
from fencepost.importer.wait_limits import ONLY_CRASHES, WaitLimits
from fencepost.scenario.language.keys.clients import INSTANCE_ID, Client
from fencepost.scenario.language.keys.failures import FAILURES
from fencepost.scenario.language.keys.imported import DURABLE
from fencepost.scenario.run.survival.classes import FAILURE_CONFIGS, INTERNAL_TOPICS
from fencepost.tools.errors import usage

_WIDTH = 100
_NO_LIMITS = WaitLimits()
_MEMBERS_MIN = 2
_SELECTABLE_GROUP = re.compile(r"\w[\w.-]*", re.ASCII)
_COMMENTS = {
    "cluster": "Brokers are named after their IDs. `replicas` has one list per partition, preferred leader first.",
    "clients": "A light load on every topic. Set acks and the configs that your applications use.",
    FAILURES: "The failures that `fencepost run` tries. Losing records in a power loss is reported, but does not fail "
    "the run: by default, Kafka does not flush to disk before it acknowledges a write.",
    "expect": "The checks.",
    "variants": "Each repeats a failure with the changes that should cure it.",
    "imported": "For the findings, which repeat the assumptions. A real partition that is not simulated "
    "gets the result of one that has the same configs, and loses the same replicas.",
}


class _Dumper(yaml.SafeDumper):
    """Writes several lines as a block, and repeats values instead of using anchors, so that each can be edited."""

    def ignore_aliases(self, data: object) -> bool:
        return True

    def represent_list(self, data: Iterable[object]) -> yaml.SequenceNode:
        has_sentences = any(isinstance(item, str) and " " in item for item in data)
        return self.represent_sequence("tag:yaml.org,2002:seq", data, False if has_sentences else None)

    def represent_scalar(self, tag: str, value: str, style: str | None = None) -> yaml.ScalarNode:
        return super().represent_scalar(tag, value, "|" if "\n" in value else style)


_Dumper.add_representer(list, _Dumper.represent_list)


def generate_scenario(
    inventory: Inventory,
    name: str,
    *,
    racks: Mapping[int, str],
    topics: re.Pattern[str] | None,
    full: bool,
    limits: WaitLimits = _NO_LIMITS,
) -> str:
    """Return the scenario as YAML, and add its assumptions to the inventory's notes. Raises LabError."""
    config = _complete(inventory, racks, topics)
    grace, real_size = cluster_grace(inventory), size_of(inventory)
    producers, consumers = _client_settings(inventory, limits)
    lags = len(inventory.brokers) > 1 and any(producer["acks"] in (0, 1) for producer in producers)

    stand_ins = {} if full else reduce_brokers(inventory, max(3, completion.brokers_needed(inventory, config)))
    failures = node_losses(inventory)
    if ephemeral := ephemeral_nodes(inventory):
        inventory.notes.remark(
            "Ephemeral storage is erased when a node is lost or restarted; power-loss shows the case that it survives",
            *ephemeral,
        )
    real = {} if full else reduce_topics(inventory, [failure.hits for failure in failures], stand_ins)
    if real:
        inventory.notes.remark(f"Reduced {real_size} to a representative {size_of(inventory)}; --full keeps everything")
    whole = dict(inventory.topics)
    parts = split_mixed_topics(inventory)
    real = {owner: whole[owner] for owner in parts.values()} | real
    for internal, prefix in INTERNAL_TOPICS.items():
        if internal in inventory.topics:
            config[f"{prefix}.num.partitions"] = str(len(inventory.topics[internal].replicas))
    if (directories := LogDirs.of(config)).has_several:
        failures.append(disk_loss(inventory, directories))

    # With limits, a group is one application, so that it can lose a member or be deployed.
    groups = [settings for settings in consumers if "group" in settings and limits.are_stated]
    clients = _clients(inventory, Configs(config), producers, [each for each in consumers if each not in groups])
    _add_groups(clients, inventory, groups)
    checks = list(limits.checks(clients, inventory.notes))
    subjects = {each.id: each.subject for each in checks}
    fixes = fix_variants(inventory, Configs(config), clients, failures, list(subjects))
    if not limits.are_stated:
        inventory.notes.remark(ONLY_CRASHES)
    _note_assumptions(inventory, config, len(stand_ins) or len(inventory.brokers), lags=lags)
    imported = _imported(inventory, failures, list(fixes), stand_ins, real)
    sections = {
        "cluster": _cluster(inventory, config, grace),
        "clients": clients,
        FAILURES: failures_key(failures, outage_s(Configs(config)), has_limits=limits.are_stated),
        "expect": [*(each.check for each in checks), {"id": DURABLE, "finally": "no-lost-acks"}],
        "variants": fixes,
        "imported": imported | _without_empty({"ephemeral": ephemeral, "parts": parts, "limits": subjects}),
    }
    text = _comment("Generated by `fencepost import`. Run it with: fencepost run FILE")
    text += _comment("The section `imported` lists what was assumed or not understood.")
    text += "".join(_comment(f"- {note}") for note in inventory.notes.remarks)
    text += f"lab: v2\nname: {_identifier(name, (), 'cluster')}\n"
    for key, value in _without_empty(sections).items():
        text += "\n" + _comment(_COMMENTS[key])
        text += yaml.dump({key: value}, Dumper=_Dumper, sort_keys=False, default_flow_style=None, width=_WIDTH)
    return text


def _complete(inventory: Inventory, racks: Mapping[int, str], topics: re.Pattern[str] | None) -> dict[str, str]:
    """Select the topics, fill in what the sources omit, and return the cluster's configs."""
    known_ids = {*inventory.nodes, *racks}
    completion.number_nodes(inventory)
    directories = extract_log_directories(inventory)
    config = cluster_configs(inventory) | directories
    for topic in inventory.topics.values():
        topic.config = server_configs(topic.config, TOPIC_DEFINITIONS, inventory)
    config |= completion.internal_topic_configs(inventory)
    if topics is not None:
        for name in inventory.user_topics:
            if not topics.fullmatch(name):
                del inventory.topics[name]
        if not inventory.user_topics:
            raise usage(f"No topic matches {topics.pattern!r}.", "--topic must match the whole name.")
    if len(clusters := sorted({topic.cluster for topic in inventory.topics.values()} - {""})) > 1:
        raise usage(
            f"The topics belong to more than one cluster: {', '.join(clusters)}.",
            "Import one cluster at a time. --topic selects its topics.",
        )
    completion.complete_nodes(inventory, config, racks)
    inventory.assumed_ids = inventory.brokers.keys() - known_ids
    completion.complete_topics(inventory, config)
    _rename_racks(inventory)
    return config


def _imported(
    inventory: Inventory,
    failures: Sequence[Loss],
    fixes: list[str],
    stand_ins: StandIns,
    real: Mapping[str, ImportedTopic],
) -> dict[str, Any]:
    rows: dict[tuple[tuple[str, str], ...], list[str]] = {}
    for name, topic in real.items():
        config = tuple((key, topic.config[key]) for key in FAILURE_CONFIGS if key in topic.config)
        partitions = (",".join(map(str, replicas)) for _, replicas in sorted(topic.replicas.items()))
        rows.setdefault(config, []).append(f"{name} {' '.join(partitions)}\n")
    topics = {**inventory.topics, **real}
    return _without_empty(
        {
            "failures": {failure.name: failure.kind for failure in failures},
            "fixes": fixes,
            "assumptions": inventory.notes.assumptions,
            "not-understood": inventory.notes.not_understood,
            "unknown": sorted(inventory.notes.unknown),
            "stand-ins": {f"b{number}": f"b{kept[0]}" for number, kept in stand_ins.items() if kept[0] != number},
            "assumed-placement": " ".join(name for name, topic in topics.items() if topic.is_placement_assumed),
            "assumed-brokers": list(broker_names(sorted(inventory.assumed_ids))),
            "in-sync": {
                f"{name}-{index}": list(broker_names(isr))
                for name, topic in topics.items()
                for index, isr in topic.in_sync.items()
            },
            "topics": [{"config": _typed(dict(config)), "placement": "".join(own)} for config, own in rows.items()],
        }
    )


def _note_assumptions(inventory: Inventory, config: Mapping[str, str], brokers: int, *, lags: bool) -> None:
    if lags:
        inventory.notes.remark(
            "In the cases named -lagging, replication stalls before the crash, to show what acks=0 or acks=1 can lose"
        )
    if not inventory.zookeepers and ELR_FEATURE not in inventory.features:
        inventory.notes.assume("Assumed eligible leader replicas, as in new clusters since Kafka 4.1")
    for internal in ("__consumer_offsets", "__transaction_state"):
        name = f"{INTERNAL_TOPICS[internal]}.replication.factor"
        if internal not in inventory.topics and Configs(config).integer(name) > brokers:
            inventory.notes.assume(
                "Assumed that these are lowered to the number of brokers. With their default of 3, Kafka cannot create "
                "the internal topics, and groups or transactions do not work at all",
                name,
                unknown="broker-configs",
            )


def _version(inventory: Inventory) -> str:
    """Return the release to simulate: the oldest among the nodes. It is empty for Fencepost's default."""
    notes = inventory.notes
    if not inventory.releases:
        notes.assume(f"Assumed Kafka {DEFAULT_VERSION}, because the input names no release")
        return ""
    if len(inventory.releases) > 1:
        notes.assume("Used the oldest Kafka release, because it differs between nodes")
    release = min(inventory.releases)
    version = inventory.version
    if release_in(version) != release:
        notes.assume(f"Assumed that Kafka {release[0]}.{release[1]} behaves like {version}, the nearest in Fencepost")
    return version


def _cluster(inventory: Inventory, config: Mapping[str, str], grace: str) -> dict[str, Any]:
    voters = [node for _, node in sorted(inventory.nodes.items()) if node.is_controller]
    is_combined = all(node.is_broker for node in voters)
    if not is_combined and any(node.is_broker for node in voters):
        inventory.notes.assume(
            "Modeled all controllers as dedicated, so losing a broker never takes a controller with it"
        )
    # In combined mode, the first brokers are the controllers.
    brokers = sorted(inventory.brokers.items(), key=lambda pair: not pair[1].is_controller)
    voter_names = (
        [f"b{number}" for number, _ in brokers] if is_combined else [f"c{at + 1}" for at in range(len(voters))]
    )
    cluster: dict[str, Any] = {
        "brokers": [_without_empty({"id": f"b{number}", "rack": node.rack}) for number, node in brokers],
        "controllers": len(voters),
        "voters": voter_names[: len(voters)] if inventory.has_dynamic_quorum else [],
        "combined": is_combined,
        "version": _version(inventory),
        "features": {ELR_FEATURE: 0, TRANSACTION_FEATURE: 0} if inventory.zookeepers else inventory.features,
        "restarts": _without_empty({"grace": grace}),
        "config": _typed(config),
        "topics": {
            str(name): _without_empty(
                {
                    "replicas": [list(replicas) for replicas in topic.placement],
                    "config": _typed(topic.config),
                }
            )
            for name, topic in inventory.topics.items()
        },
    }
    if not is_combined and any(node.rack for node in voters):
        cluster["controllers"] = [
            _without_empty({"id": f"c{index}", "rack": node.rack}) for index, node in enumerate(voters, 1)
        ]
    return _without_empty(cluster)


def _client_settings(inventory: Inventory, limits: WaitLimits) -> tuple[list[dict[str, Any]], list[dict[str, Any]]]:
    notes, library = inventory.notes, inventory.library
    if not inventory.producers:
        notes.assume("Assumed acks=all, because the input has no producer properties")
    producers = inventory.producers or [ImportedClient(library)]
    consumers = inventory.consumers
    if limits.read_us is not None:
        consumers = _with_groups(consumers, library, notes)
    return (
        [client_settings(each.config, "produce", each.library, notes) for each in producers],
        [client_settings(each.config, "consume", each.library, notes) for each in consumers],
    )


def _with_groups(consumers: Sequence[ImportedClient], library: Library, notes: Notes) -> list[ImportedClient]:
    """Return consumers that each have a group, because only a group's reads can be limited."""
    if not consumers:
        notes.assume("Assumed one consumer group with default configs, because the input has no consumer properties")
    elif not all(each.config.get("group.id") for each in consumers):
        notes.assume("Assumed that each consumer without a group.id has a group of its own")
    taken = {each.config.get("group.id", "") for each in consumers}
    grouped = []
    for consumer in consumers or [ImportedClient(library)]:
        group = consumer.config.get("group.id") or _identifier("app", taken)
        taken.add(group)
        grouped.append(ImportedClient(consumer.library, {**consumer.config, "group.id": group}))
    return grouped


def _clients(
    inventory: Inventory, defaults: Configs, producers: Sequence[dict[str, Any]], consumers: Sequence[dict[str, Any]]
) -> dict[str, Any]:
    clients: dict[str, Any] = {}
    for name, topic in inventory.user_topics.items():
        load: dict[str, Any] = {"produce": str(name), "rate": f"{max(2, len(topic.replicas))}/s"}
        is_compacted = "compact" in defaults.for_topic(topic.config).text("log.cleanup.policy")
        for settings in producers:
            client = _identifier(f"write-{name}", clients)
            clients[client] = load | settings
            if is_compacted:
                producer = Client.model_validate(clients[client])
                clients[client]["keys"] = _keys(len(topic.replicas), producer.key_hash)
            if "transactional-id" in settings:  # producers with one ID would fence each other
                clients[client]["transactional-id"] = client
        for settings in consumers:
            _add_consumer(clients, f"read-{name}", {"consume": str(name), **settings})
    return clients


def _add_groups(clients: dict[str, Any], inventory: Inventory, groups: Sequence[dict[str, Any]]) -> None:
    racks = sorted({node.rack for node in inventory.brokers.values() if node.rack})
    members = max(_MEMBERS_MIN, len(racks))
    keys = _without_empty({"consume": list(map(str, inventory.user_topics)), "instances": members, "rack": racks})
    names = {settings["group"]: settings["group"] for settings in groups}
    for name in [name for name in names if not _SELECTABLE_GROUP.fullmatch(name)]:
        names[name] = _identifier(name, names.values(), "group")
        inventory.notes.remark("Renamed the groups whose IDs a check cannot name", names[name])
    for settings in groups:
        where = ", at least one in every rack" if racks else ""
        inventory.notes.assume(f"Assumed that each group reads every topic, with {members} members{where}")
        group = names[settings["group"]]
        _add_consumer(clients, f"read-{group}", keys | settings | {"group": group})


def _add_consumer(clients: dict[str, Any], stem: str, keys: dict[str, Any]) -> None:
    name = _identifier(stem, clients)
    clients[name] = keys
    if INSTANCE_ID in keys.get("config", ()):  # members with one ID would fence each other
        clients[name] = keys | {"config": keys["config"] | {INSTANCE_ID: name}}


def _keys(partitions: int, key_hash: Callable[[bytes], int]) -> list[str]:
    """Return a key for each partition. With random keys, one might have no record to lose when its leader fails."""
    keys: dict[int, str] = {}
    candidates = (f"k{number}" for number in count())
    while len(keys) < partitions:
        key = next(candidates)
        keys.setdefault(key_hash(key.encode()) % partitions, key)
    return list(keys.values())


def _rename_racks(inventory: Inventory) -> None:
    names = {"": ""}
    for node in inventory.nodes.values():
        if node.rack not in names:
            names[node.rack] = _identifier(node.rack, names.values(), "r")
        node.rack = names[node.rack]


def _identifier(text: str, taken: Container[str], prefix: str = "") -> str:
    """Return a name that the scenario language accepts and that is not taken."""
    stem = re.sub("[^a-z0-9]+", "-", text.lower()).strip("-")
    name = stem = stem if stem[:1].isalpha() else prefix + stem
    number = 1
    while name in taken:
        number += 1
        name = f"{stem}-{number}"
    return name


def _typed(config: Mapping[str, str]) -> dict[str, object]:
    """Return configs so that numbers and booleans are written without quotes."""
    return {
        str(name): int(value) if re.fullmatch(r"-?\d+", value) else {"true": True, "false": False}.get(value, value)
        for name, value in config.items()
    }


def _without_empty(values: Mapping[str, Any]) -> dict[str, Any]:
    return {key: value for key, value in values.items() if value}


def _comment(text: str) -> str:
    indent = "#   " if text.startswith("- ") else "# "
    return textwrap.fill(text, _WIDTH, initial_indent="# ", subsequent_indent=indent, break_on_hyphens=False) + "\n"
