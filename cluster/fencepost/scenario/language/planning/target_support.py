"""Report the parts of a plan that a backend does not support, before anything is started."""

from __future__ import annotations

import json
import re
from dataclasses import replace
from typing import Literal, get_args

from fencepost.base.config.configs import OWN_NAMES
from fencepost.base.config.quorum import INITIAL_VOTERS
from fencepost.base.fault_catalogue import BY_VERB
from fencepost.base.features import ELR_CONFIG, INITIAL_LEVEL_CONFIGS, version_of_release
from fencepost.runtime.links import RAFT_MESSAGES
from fencepost.scenario.errors import ScenarioError
from fencepost.scenario.language.keys.library_configs import model_refusal
from fencepost.scenario.language.planning.plan import Plan

World = Literal["sim", "local", "docker", "kafka"]

_BY_FEATURE = (ELR_CONFIG, *INITIAL_LEVEL_CONFIGS.values(), INITIAL_VOTERS)
"""Fencepost configs that correspond to options of `kafka-storage format`."""


def require_backend(plan: Plan, world: World, *, is_attached: bool = False) -> None:
    """Raise ScenarioError if a plan cannot run on a backend. `is_attached`: the cluster is the user's own."""
    if world not in get_args(World):
        raise ScenarioError([f"unknown backend {world!r}: choose {' or '.join(get_args(World))}"])
    only = plan.scenario.only
    if only and world not in only:
        raise ScenarioError([f"{plan.scenario.name} is for {' and '.join(only)} only, not for {world}"])
    problems = unsupported_features(plan, world, is_attached=is_attached)
    if problems:
        raise ScenarioError(problems)


def _unmodeled_clients(plan: Plan) -> list[str]:
    """Return an error for each client that the simulator lacks, as it is stated or as a step restarts it."""
    clients = [(f"clients/{name}", client) for name, client in plan.stated_clients.items()]
    clients += [
        (f"steps/{step.id}", settings.applied_to(plan.clients[name]))
        for step in plan.steps
        for name, settings in step.restart_settings.items()
    ]
    refusals = ((where, model_refusal(client)) for where, client in clients)
    return list(dict.fromkeys(f"{where}: {'. '.join(refusal)}" for where, refusal in refusals if refusal))


def unsupported_features(plan: Plan, backend: str, *, is_attached: bool = False) -> list[str]:
    """Return an error for each part of a plan that the backend lacks. `is_attached` means an external cluster."""
    settings = {step.id: step.settings for step in plan.scenario.steps}
    reasons = [
        f"steps/{step.id}: {step.verb} is not available on {backend}: {reason}"
        for step in plan.steps
        if step.verb in BY_VERB and (reason := BY_VERB[step.verb].why_lacking(backend, settings.get(step.id, ())))
    ]
    if backend == "sim":
        reasons += _unmodeled_clients(plan)
    else:
        reasons += [
            f"clients/{name}: partitioner: sticky is not available with the real librdkafka: remove it, or use --on sim"
            for name, client in plan.stated_clients.items()
            if client.library == "librdkafka" and client.partitioner == "sticky"
        ]
        reasons += [
            f"steps/{step.id}: via is not available on {backend}: remove it, or use --on sim"
            for step in plan.scenario.steps
            if (change := step.argument("config")) is not None and change.via is not None
        ]
    if backend != "kafka":
        return reasons
    reasons += [
        f"steps/{step.id}: {step.when.text} cannot be observed on Apache Kafka"
        for step in plan.steps
        if step.when is not None and step.when.needs_insight
    ]
    reasons += [
        f"steps/{step.id}: Apache Kafka's controllers do not send {api}; Deliver names all of their messages"
        for step in plan.scenario.steps
        for api in step.settings.get("apis", ())
        if api in RAFT_MESSAGES
    ]
    if is_attached:
        reasons += [
            f"steps/{step.id}: there is no {step.verb} on an external cluster, which accepts operator steps only"
            for step in plan.steps
            if step.verb in BY_VERB and BY_VERB[step.verb].takes != "operation"
        ]
        reasons += ignored_on_kafka(plan)
        if plan.cluster.initial_voters:
            reasons.append("cluster/voters: the quorum of an external cluster is not changed")
        if plan.cluster.users:
            reasons.append("cluster/security: an external cluster has its own users; use --command-config")
    if any(broker.disk_bytes for broker in plan.cluster.brokers):
        reasons.append("cluster/storage: the disk capacity of Apache Kafka cannot be limited")
    if plan.scenario.cluster.capacity.rule is not None:
        reasons.append("cluster/capacity: Apache Kafka has the capacity of its machine: use --on sim or local")
    if plan.cluster.uses_tls:
        reasons.append("cluster/security: Apache Kafka is started without certificates: use security: sasl")
    versions = {broker.version for broker in plan.cluster.brokers}
    changes_version = any("version" in step.settings for step in plan.scenario.steps)
    if len(versions) > 1 or changes_version or (is_attached and any(versions)):
        reasons.append("version: all nodes of Apache Kafka have the release of its installation")
    if plan.scenario.cluster.legacy:
        reasons.append("cluster/legacy: Apache Kafka has no legacy switches")
    reasons += [
        f"cluster/config: {name} is a Fencepost config that Apache Kafka does not have"
        for name in plan.scenario.cluster.config
        if name in OWN_NAMES and name not in _BY_FEATURE
    ]
    return reasons


def require_release(plan: Plan, release: tuple[int, int]) -> None:
    """Raise ScenarioError if the plan states another version than the release of Apache Kafka that would run it."""
    stated, installed = plan.cluster.brokers[0].version, version_of_release(release)
    if stated and stated != installed:
        problem = f"the scenario is for Kafka {stated}, but this installation is {release[0]}.{release[1]}"
        raise ScenarioError([f"version: {problem}: pass --fetch-kafka {stated}, or --set cluster/version={installed}"])


def ignored_on_kafka(plan: Plan) -> list[str]:
    """Return a warning for each part of a plan that describes Apache Kafka to the simulator, and cannot change it."""
    restarts = plan.scenario.cluster.restarts
    if restarts.startup_time or restarts.recovery_rate or restarts.shutdown_time:
        return ["cluster/restarts: Apache Kafka takes its own time to start, recover and shut down, not the stated one"]
    return []


def with_few_controllers(plan: Plan) -> Plan:
    """Reduce the quorum to one controller unless the plan refers to controllers, because each costs a JVM."""
    spec = plan.cluster
    text = json.dumps([plan.document.get("steps"), plan.document.get("expect")], default=str)
    names = "|".join(map(re.escape, spec.controllers))
    if (
        spec.combined
        or spec.controller_racks
        or spec.initial_voters
        or plan.script is not None
        or re.search(rf"\b(?:{names}|nodes|controllers?|active-controller)\b", text)
    ):
        return plan
    return replace(plan, cluster=replace(spec, controllers=spec.controllers[:1]))
