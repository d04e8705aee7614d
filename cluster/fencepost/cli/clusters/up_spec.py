"""Decides which cluster `fencepost up` starts.

Explicit options take precedence over the scenario of `--from`, that over the stored settings, and those over the
defaults.
"""

from __future__ import annotations

import os
import shlex
from collections.abc import Callable, Mapping, Sequence
from dataclasses import replace
from pathlib import Path
from string import ascii_lowercase
from typing import TYPE_CHECKING, Any, NamedTuple

import typer

from fencepost.analysis.wording import listed
from fencepost.base.config.configs import SAFEGUARDS, Configs
from fencepost.base.features import DEFAULT_VERSION, VERSION_CONFIG
from fencepost.base.kafka_releases import AS_VERSION_CONFIG, RELEASES, is_at_least
from fencepost.base.limits import BROKERS_MAX
from fencepost.base.security.listeners import PLAINTEXT
from fencepost.cli.clusters.migration import migrate_settings
from fencepost.cli.clusters.settings import (
    NO_SECURITY,
    ClusterSettings,
    explicit_options,
    load_settings,
    notices,
    security_option,
    stored_options,
)
from fencepost.cli.clusters.stated_topic import StatedTopic, parse_topic
from fencepost.cli.options import DEFAULT, check_profile, node_configs, version_config
from fencepost.cli.show import say
from fencepost.lab import USAGE, ClusterSpec, LabError, TopicSpec, numbered_cluster
from fencepost.lab.home import name_flag
from fencepost.lab.security.credentials import security_protocol
from fencepost.lab.supervisor.client import is_running, send_command
from fencepost.lab.targets.local.data_directory import holds_data, stored_topology
from fencepost.project.deleting_configs import CLEANUP_POLICY, PREFIXES, RETENTION_LIMITS, is_lowered
from fencepost.project.state import AppliedFile

if TYPE_CHECKING:
    from fencepost.scenario import Plan
    from fencepost.scenario.language.keys.cluster import ClusterSection
    from fencepost.scenario.workloads.topic_files import TopicFiles

_NODES = 3
_REPLICATION_FACTOR = 3
_SET_BY_SCENARIO = ("brokers", "controllers", "voters", "combined", "rack")
DELETING_CONFIGS = (*RETENTION_LIMITS, CLEANUP_POLICY)


class ChosenCluster(NamedTuple):
    """The cluster that the `given` options state. `contents` has the topics of the `file` of `--from`.

    `file` is a real path, or empty. `earlier` are the last settings, even if `--reset-settings` leaves none `stored`.
    """

    spec: ClusterSpec
    settings: ClusterSettings
    given: Mapping[str, Any]
    file: str
    contents: Mapping[str, TopicFiles]
    stored: ClusterSettings | None
    topic_options: Sequence[StatedTopic]
    earlier: ClusterSettings | None


def cluster_of(context: typer.Context, data: Path) -> ChosenCluster:
    """Return the cluster for a command line, and print the reused settings. Raises LabError."""
    given, topology = explicit_options(context), stored_topology(data)
    is_up = is_running(context.params["name"])
    if is_up:
        _suggest_changing_it(context.params["name"], given)
    stored = None
    if not given.get("reset_settings") and not is_up:
        stored = load_settings(data) or (migrate_settings(context, data) if topology else None)
    chosen = choose_cluster(given, topology, stored, say)
    if given.get("reset_settings"):
        chosen = _with_earlier_state(chosen, data)
    if not holds_data(data):  # even a topic that a client creates during the start is then the file's
        applied = replace(chosen.settings.applied, files={chosen.file: AppliedFile()} if chosen.file else {})
        chosen = chosen._replace(settings=replace(chosen.settings, applied=applied))
    _explain_release(chosen.settings, stored)
    return chosen


def choose_cluster(
    given: Mapping[str, Any],
    topology: ClusterSpec | None,
    stored: ClusterSettings | None,
    notify: Callable[[str], None],
    *,
    is_running: bool = False,
) -> ChosenCluster:
    """Combine options with the stored cluster. Raises LabError.

    A running cluster keeps the profile and the racks that a file leaves out, and the ports that it has.
    """
    overrides, base = stored_options(given), stored or ClusterSettings()
    explicit_configs, file_configs = {*overrides["config"]}, base.applied.file_configs
    real_path, section = "", None
    if "scenario" in given:
        file = Path(given["scenario"])
        plan = _scenario_plan(file, given, notify)
        real_path, cluster, section = _real_path(file), plan.cluster, plan.scenario.cluster
        if is_running and "profile" not in section.model_fields_set:
            overrides.setdefault("profile", base.profile)
        if is_running and not any(broker.rack for broker in cluster.brokers):
            overrides["rack"] = base.rack
        if any(topic.key_schema or topic.value_schema for topic in section.topics.values()):
            _require_registry(file, overrides)
        overrides = _with_scenario(overrides, cluster)
        base, file_configs = base.without_file_configs(), tuple(section.config)
    elif "variant" in given:
        raise LabError("--variant needs --from.", "Name the scenario with --from.", USAGE)
    else:
        cluster = _numbered_cluster(topology, given)
        if "voters" in given:
            overrides["config"] |= cluster.voters_config([name.strip() for name in given["voters"].split(",")])
    if "rack" in given:
        overrides["rack"] = _racks(overrides["rack"], base.rack)
    if version := overrides["config"].pop(VERSION_CONFIG, ""):
        overrides.setdefault("kafka_version", version)
    if is_running and overrides.get("port") == 0:
        del overrides["port"]
    dropped = [name for name in base.applied.file_configs if name not in file_configs]
    applied = replace(
        base.applied,
        file_configs=tuple(name for name in file_configs if name not in explicit_configs),
        dynamic_configs=(*base.applied.dynamic_configs, *dropped),
    )
    settings = replace(base.overridden(overrides), applied=applied)
    topics = [parse_topic(text) for text in given.get("topic", ())]
    spec = _with_settings(replace(cluster, topics=_with_topic_options(cluster.topics, topics)), settings, given)
    if stored and not is_running:
        for notice in notices(stored, settings, overrides):
            notify(notice)
    contents = _contents(section, spec) if section else {}
    return ChosenCluster(spec, settings, given, real_path, contents, stored, topics, earlier=stored)


def starting_spec(chosen: ChosenCluster, topology: ClusterSpec | None) -> ClusterSpec:
    """Return what starts before the topics are applied. A file's new brokers join once all its changes are checked."""
    spec = replace(chosen.spec, topics=(), properties={**chosen.spec.properties, **held_back_configs(chosen)})
    if topology is None or not chosen.file:
        return spec
    stated = {broker.name: broker for broker in spec.brokers}
    return replace(spec, brokers=tuple(stated.get(broker.name, broker) for broker in topology.brokers))


def held_back_configs(chosen: ChosenCluster) -> dict[str, str]:
    """Return the stored retention limits that this start lowers, and the cleanup policy if it changes that.

    They stay in force until every change is checked, because a start that is rejected must delete no record.
    """
    if chosen.earlier is None:
        return {}
    before = Configs.of(cleanup_configs(chosen.earlier), chosen.earlier.profile)
    after = Configs.of(chosen.spec.properties, chosen.spec.profile)
    changed = [] if before.text(CLEANUP_POLICY) == after.text(CLEANUP_POLICY) else [CLEANUP_POLICY]
    changed += [name for name in RETENTION_LIMITS if is_lowered(name, before, after)]
    return {name: before.text(name) for name in changed}


def cleanup_configs(settings: ClusterSettings) -> dict[str, str]:
    """Return the broker configs that decide when records and offsets are deleted."""
    return node_configs([f"{name}={value}" for name, value in settings.config.items() if name.startswith(PREFIXES)])


def _with_earlier_state(chosen: ChosenCluster, data: Path) -> ChosenCluster:
    """Keep what is no setting, and so must outlast `--reset-settings`."""
    try:
        earlier = load_settings(data)
    except LabError:  # the option is the remedy for a damaged file
        return chosen
    if earlier is None:
        return chosen
    applied = replace(earlier.applied, file_configs=chosen.settings.applied.file_configs)
    return chosen._replace(settings=replace(chosen.settings, applied=applied), earlier=earlier)


def _require_registry(file: Path, overrides: dict[str, Any]) -> None:
    if not overrides.setdefault("schema_registry", True):
        raise LabError(f"{file} has schemas, which need the registry.", "Leave --no-schema-registry out.", USAGE)


def _contents(section: ClusterSection, spec: ClusterSpec) -> dict[str, TopicFiles]:
    """Read the schemas of a file's topics. `--topic` may have replaced their numbers of partitions."""
    from fencepost.scenario.workloads.topic_files import load_topics

    spec.check()
    partitions = {topic.name: topic.partitions for topic in spec.topics}
    topics = {name: topic.model_copy(update={"partitions": partitions[name]}) for name, topic in section.topics.items()}
    return load_topics(topics, spec)


def _explain_release(settings: ClusterSettings, stored: ClusterSettings | None) -> None:
    """Say which parts of the chosen release the cluster does not get."""
    if settings.as_version and settings.kafka_version:
        say(f"Warning: --as-version has no effect, because the cluster has --kafka-version {settings.kafka_version}.")
    elif settings.as_version:
        say(
            f"--as-version changes only which requests brokers accept. They replicate as Kafka {DEFAULT_VERSION} does. "
            "To change that too, use --kafka-version."
        )
    before, after = (source.kafka_version or DEFAULT_VERSION for source in (stored or settings, settings))
    if before in RELEASES and not is_at_least(after, before):
        say(f"As in Kafka, the cluster keeps its feature levels. Brokers of {after} start only if they support them.")
    elif before != after:
        say(
            "As in Kafka, the cluster keeps its feature levels until you run `fencepost features upgrade` "
            "with its address as --bootstrap-server."
        )


def _suggest_changing_it(name: str, given: Mapping[str, Any]) -> None:
    """Raise LabError with the commands that give a running cluster what these options ask for, if there are any."""
    if not {"brokers", "sample"} & {*given}:
        return
    nodes = send_command(name, "ps")["nodes"]
    brokers = sum("broker" in node["roles"] for node in nodes)
    added = ",".join(f"b{number}" for number in range(brokers + 1, min(given.get("brokers", 0), BROKERS_MAX) + 1))
    commands = [f"break add-broker {added}"] if added else []
    commands += ["sample start"] if given.get("sample") else []
    if commands:
        lines = "".join(f"  fencepost {command}{name_flag(name)}\n" for command in commands)
        otherwise = f"Or end it with `fencepost down --name {name}`, or choose another --name."
        raise LabError(f"A cluster called {name} is running.", f"Change it while it runs:\n{lines}{otherwise}")


def _racks(texts: tuple[str, ...], stored: tuple[str, ...]) -> tuple[str, ...]:
    """Split the values of `--rack` at commas. Earlier releases did not, and their clusters keep their racks."""
    if texts == stored:
        for rack in (rack for rack in texts if "," in rack):
            apart = " ".join(f"--rack {shlex.quote(name)}" for name in rack.split(","))
            say(f"This cluster was created with {rack} as one rack, and keeps it. To change that: {apart}")
        return texts
    for text in texts:
        if "," in text and not all(name.strip() for name in text.split(",")):
            raise LabError(f"--rack {text!r} has an empty name.", "Write the racks as in --rack a,b,c.", USAGE)
    if len(texts) == 1 and texts[0].isdecimal():
        _explain_numeric_rack(texts[0])
    return tuple(name.strip() for text in texts for name in text.split(","))


def _explain_numeric_rack(name: str) -> None:
    """Other options take a count, so a number here was probably meant as one."""
    is_plausible_count = len(name) <= 2 and 2 <= int(name) <= len(ascii_lowercase)
    wanted = int(name) if is_plausible_count else 3
    example = ",".join(ascii_lowercase[:wanted])
    say(f'--rack {name} makes one rack named "{name}". For {wanted} racks, name each: --rack {example}')


def _numbered_cluster(stored: ClusterSpec | None, given: Mapping[str, Any]) -> ClusterSpec:
    """Return the topology. Node counts that are not given default to those of the stored cluster."""
    brokers = given.get("brokers", len(stored.brokers) if stored else _NODES)
    combined = given.get("combined", stored.combined if stored else False)
    controllers = given.get("controllers", min(_NODES, brokers) if combined else _NODES)
    cluster = None
    if stored and (brokers, combined) == (len(stored.brokers), stored.combined):
        cluster = stored if given.get("controllers") in (None, len(stored.controllers)) else None
    cluster = cluster or numbered_cluster(brokers, controllers, combined=combined)
    # Kafka's default of one replica would leave no failover to observe.
    members = sum(not broker.is_removed for broker in cluster.brokers)
    return replace(cluster, properties={"default.replication.factor": str(min(_REPLICATION_FACTOR, max(1, members)))})


def _scenario_plan(file: Path, given: Mapping[str, Any], notify: Callable[[str], None]) -> Plan:
    """Return a scenario's plan, and print which parts of it a running cluster does not use."""
    from fencepost.cli.runs.scenario_files import load
    from fencepost.scenario import ScenarioError, make_plan
    from fencepost.scenario.language.reduced_imports import reduction_notice

    for name in _SET_BY_SCENARIO:
        if name in given:
            raise LabError(f"--{name} cannot be combined with --from.", "Change the scenario's `cluster:`.", USAGE)
    changes = tuple(f"cluster/version={version}" for version in version_config(given.get("kafka_version", "")).values())
    try:
        plan = make_plan(load(file, notify=notify), given.get("variant"), changes)
    except ScenarioError as error:
        raise LabError(f"{file}: {'; '.join(error.problems)}", "See `fencepost validate`.", USAGE) from None
    if plan.scenario.cluster.capacity.rule is not None:
        named = name_flag(given.get("name", DEFAULT))
        remedy = f"Remove it, and limit the running cluster: fencepost break limit brokers --request-time 5ms{named}"
        raise LabError(f"{file}: cluster/capacity applies only to a run of the scenario.", remedy, USAGE)
    scenario = plan.scenario
    if notice := reduction_notice(file, scenario.imported, plan.cluster):
        notify(f"{notice}.")
    if simulated := scenario.cluster.simulator_keys:
        notify(f"Ignored, because only the simulator has it: {', '.join(simulated)}.")
    parts = {"clients": scenario.all_clients, "steps": plan.steps, "checks": scenario.expect}
    if unused := [part for part, entries in parts.items() if entries]:
        notify(f"The scenario's {listed(unused)} are not run. `fencepost run` runs them.")
    return plan


def _real_path(given: Path) -> str:
    """Return the same text for every path that leads to a file. JSON can store it, even if the path is not UTF-8."""
    from fencepost.scenario.library import scenario_file

    return os.fsencode(scenario_file(given).resolve()).decode(errors="backslashreplace")


def _with_scenario(overrides: Mapping[str, Any], cluster: ClusterSpec) -> dict[str, Any]:
    racks = tuple(broker.rack for broker in cluster.brokers)
    security = {} if cluster.protocol == PLAINTEXT else {"security": security_option(cluster.protocol)}
    own = {"profile": cluster.profile, "rack": racks if any(racks) else (), **security}
    return {**own, **overrides, "config": {**cluster.properties, **overrides["config"]}}


def _with_topic_options(of_file: Sequence[TopicSpec], options: Sequence[StatedTopic]) -> tuple[TopicSpec, ...]:
    """Add the topics of `--topic`. For one that the file has too, it replaces the counts that it states."""
    topics = {topic.name: topic for topic in of_file}
    added = []
    for topic, stated in options:
        if topic.name not in topics:
            added.append(topic)
        elif stated:
            factor = (topic if "replication_factor" in stated else topics[topic.name]).replication_factor
            topics[topic.name] = replace(topic, replication_factor=factor, configs=topics[topic.name].configs)
    return (*topics.values(), *added)


def _with_settings(cluster: ClusterSpec, settings: ClusterSettings, given: Mapping[str, Any]) -> ClusterSpec:
    check_profile(settings.profile)
    if settings.as_version and settings.as_version not in RELEASES:
        remedy = f"Choose one of {', '.join(RELEASES)}, or leave --as-version out."
        raise LabError(f"{settings.as_version!r} is not a supported Kafka release.", remedy, USAGE)
    racks, security = settings.rack or ("",), "" if settings.security == NO_SECURITY else settings.security
    version = {AS_VERSION_CONFIG: settings.as_version} if settings.as_version else {}
    version |= version_config(settings.kafka_version)
    configs = node_configs([f"{name}={value}" for name, value in settings.config.items()])
    return replace(
        cluster,
        brokers=tuple(replace(broker, rack=racks[index % len(racks)]) for index, broker in enumerate(cluster.brokers)),
        rack_cycle=settings.rack,
        profile=settings.profile,
        properties={SAFEGUARDS: "true", **cluster.properties, **configs, **version},
        protocol=security_protocol(security, Path(given["users"]) if "users" in given else None),
    )
