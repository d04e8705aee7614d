"""Adapts a scenario to a cluster that is already running, whose nodes and configs it cannot choose."""

from __future__ import annotations

import re
from collections.abc import Iterator, Mapping
from dataclasses import replace
from typing import Any

from fencepost.base.config.configs import SAFEGUARDS, Configs
from fencepost.base.features import DEFAULT_VERSION, VERSION_CONFIG
from fencepost.lab.errors import LabError
from fencepost.lab.faults.actions import FaultAction
from fencepost.lab.selectors import Name, parts_of
from fencepost.lab.spec import ClusterSpec
from fencepost.lab.targets.attached.target import AttachedTarget
from fencepost.scenario.errors import ScenarioError
from fencepost.scenario.language.planning.plan import OperationAction, Plan
from fencepost.scenario.language.planning.planner import make_plan
from fencepost.scenario.language.planning.target_support import unsupported_features
from fencepost.scenario.run.backends.external import ownership_problems

_WORD = re.compile(r"[\w$]+(?:[.-]\w+)*")


def adapted_plan(plan: Plan, actual: ClusterSpec) -> Plan:
    """Return the plan with the cluster's nodes in place of the scenario's, in order. Raises ScenarioError."""
    if problems := list(_cluster_problems(plan, actual)):
        raise ScenarioError(problems)
    wanted = plan.cluster
    brokers = [broker.name for broker in actual.brokers]
    names = dict(zip(wanted.controllers, actual.controllers, strict=False))
    names |= zip((broker.name for broker in wanted.brokers), brokers, strict=False)
    if set(wanted.node_names) <= set(actual.node_names):
        names = {}
    document = _renamed({key: value for key, value in plan.document.items() if key != "lesson"}, names)
    controllers = [name for name in actual.controllers if actual.combined or name not in brokers]
    document["cluster"] = {
        **document.get("cluster", {}),
        "brokers": [
            {"id": broker.name, "rack": broker.rack} if broker.rack else {"id": broker.name}
            for broker in actual.brokers
        ],
        "controllers": [{"id": name} for name in controllers],
        "combined": actual.combined,
    }
    adapted = make_plan(document)
    checks = zip(adapted.checks, plan.checks, strict=True)
    return replace(
        adapted,
        variant=plan.variant,
        script=plan.script,
        checks=tuple(replace(check, id=given.id, expected=given.expected) for check, given in checks),
        cluster=replace(
            actual, topics=adapted.cluster.topics, client_racks=wanted.client_racks, grace_us=wanted.grace_us
        ),
    )


def step_problems(plan: Plan, target: AttachedTarget) -> Iterator[str]:
    """Yield an error for each fault that the cluster lacks, and for what would change other topics and groups."""
    operations = tuple(step for step in plan.steps if isinstance(step.action, OperationAction))
    yield from ownership_problems(replace(plan, steps=operations))
    yield from unsupported_features(plan, "docker")
    for step in plan.steps:
        if not isinstance(step.action, FaultAction):
            continue
        parts = [part for selector in step.action.selectors() for part in parts_of(selector)]
        clients = (*plan.expansion.names, *plan.expansion.applications)
        names_client = any(isinstance(part, Name) and part.text in clients for part in parts)
        try:
            target.check_fault(step.verb, () if names_client else target.node_names)
        except LabError as error:
            yield f"steps/{step.id}: {error.cause} {error.remedy}"


def differences(wanted: ClusterSpec, actual: ClusterSpec) -> Iterator[str]:
    """Yield a warning for each way in which the cluster differs from the scenario's, and may behave differently."""
    if _shape(wanted) != _shape(actual):
        yield f"the cluster has {_shape(actual)}; the scenario has {_shape(wanted)}"
    if wanted.profile != actual.profile:
        yield f"the cluster has the timeouts of the profile {actual.profile}, not {wanted.profile}"
    if Configs.of(actual.properties).flag(SAFEGUARDS):
        yield f"the nodes have safeguards that Kafka lacks; start them with --config {SAFEGUARDS}=false to compare"


def _shape(spec: ClusterSpec) -> str:
    return f"{len(spec.brokers)} brokers and {len(spec.controllers)} controllers on {len(spec.node_names)} nodes"


def _cluster_problems(plan: Plan, actual: ClusterSpec) -> Iterator[str]:
    """Yield an error for each thing that a scenario requires, and that the running cluster cannot provide."""
    wanted = plan.cluster
    if len(wanted.brokers) > len(actual.brokers):
        yield f"cluster/brokers: the scenario needs {len(wanted.brokers)}, and the cluster has {len(actual.brokers)}"
    only = plan.scenario.only
    if only and {"local", "docker"}.isdisjoint(only):
        yield f"{plan.scenario.name} is for {' and '.join(only)} only, not for an attached cluster"
    configs = Configs.of(actual.properties, actual.profile)
    for name, value in wanted.properties.items():
        if name != VERSION_CONFIG and configs.text(name) != value:
            yield f"cluster/config: the nodes do not have {name}={value}; start them with it, or remove it"
    version = actual.version or DEFAULT_VERSION
    if {broker.version or wanted.version for broker in wanted.brokers} - {"", version}:
        yield f"cluster/version: the nodes run as Kafka {version}; start them with --kafka-version, or remove it"
    fixed = {
        "security": wanted.users,
        "network": wanted.rack_latencies or wanted.has_stable_bootstrap,
        "capacity": plan.scenario.cluster.capacity.rule,
        "storage": any(broker.disk_bytes for broker in wanted.brokers),
        "brokers": any(broker.joins_later for broker in wanted.brokers),
    }
    for key, is_set in fixed.items():
        if is_set:
            yield f"cluster/{key}: a run cannot change this on an attached cluster; remove it, or use --on local"


def _renamed(value: Any, names: Mapping[str, str]) -> Any:
    """Return a part of a document with other node names. Names that only contain one, such as `b1-orders`, stay."""
    if isinstance(value, str):
        return _WORD.sub(lambda word: names.get(word[0], word[0]), value)
    if isinstance(value, Mapping):
        return {key: _renamed(item, names) for key, item in value.items()}
    if isinstance(value, list):
        return [_renamed(item, names) for item in value]
    return value
