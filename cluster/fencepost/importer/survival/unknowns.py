"""Which findings depend on a value that the input did not give, and which command would show that value."""

from __future__ import annotations

from collections.abc import Collection, Iterable
from typing import NamedTuple

from fencepost.analysis.account.link import Config
from fencepost.analysis.report import RunResult
from fencepost.analysis.wording import listed
from fencepost.base.config.configs import DEFINITIONS, Configs
from fencepost.scenario import Plan
from fencepost.scenario.language.keys.imported import UnknownValue
from fencepost.scenario.run.survival.findings import Finding, SurvivalResults


class _Unknown(NamedTuple):
    subject: str
    command: str


_SERVER = "--bootstrap-server HOST:PORT"
_DESCRIBE_TOPICS = f"kafka-topics {_SERVER} --describe"
_LIST_BROKERS = f"kafka-broker-api-versions {_SERVER}"
_UNKNOWNS: dict[UnknownValue, _Unknown] = {
    "topics": _Unknown("your topics", _DESCRIBE_TOPICS),
    "other-topics": _Unknown("whether there are other topics", _DESCRIBE_TOPICS),
    "topic-settings": _Unknown("which topic settings are in effect", _DESCRIBE_TOPICS),
    "inherited-configs": _Unknown("the configs that topics inherit from the brokers", _DESCRIBE_TOPICS),
    "placement": _Unknown("the placement of replicas", _DESCRIBE_TOPICS),
    "brokers": _Unknown("the number of brokers", _LIST_BROKERS),
    "racks": _Unknown("the brokers' racks", _LIST_BROKERS),
    "broker-configs": _Unknown(
        "the brokers' configs", f"kafka-configs {_SERVER} --describe --all --entity-type brokers"
    ),
    "controllers": _Unknown("the controllers", f"kafka-metadata-quorum {_SERVER} describe --status"),
    "controller-configs": _Unknown("the topic defaults that the controllers apply", _DESCRIBE_TOPICS),
    "controller-racks": _Unknown("where the controllers run", f"kafka-metadata-quorum {_SERVER} describe --status"),
    "zookeepers": _Unknown("the size of the ZooKeeper ensemble", "zookeeper-shell HOST:PORT get /zookeeper/config"),
    "storage": _Unknown("whether the storage is persistent", "kubectl get persistentvolumeclaims"),
}
_OF_TOPIC_SETTINGS: set[UnknownValue] = {"topic-settings", "broker-configs", "controller-configs"}
_OF_QUORUM: set[UnknownValue] = {"controllers", "zookeepers"}


def of_finding(results: SurvivalResults, finding: Finding) -> list[UnknownValue]:
    """Return the unknown values without which a finding might not hold."""
    needed: set[UnknownValue] = set() if finding.is_internal else {"topics"}
    if finding.cause.code == "no-controller":
        return _unknown_among(results, needed.union(of_quorum(results)))
    depends_on_racks = finding.cause.code == "shared-rack"
    if depends_on_racks:
        needed.add("racks")
    # A description of a topic shows its replicas and its effective configs.
    is_described = results.cluster.assumed.isdisjoint(finding.topics)
    if not is_described:
        needed |= {"broker-configs"} if finding.is_internal else _OF_TOPIC_SETTINGS
    if not is_described and depends_on_racks:
        needed |= {"placement", "brokers"}
    return _unknown_among(results, needed)


def of_quorum(results: SurvivalResults) -> list[UnknownValue]:
    """Return the unknown values without which the controllers might not lose their quorum."""
    is_lost_with_rack = any(column.observation.has_lost_quorum for column in results.of_kind("rack"))
    return _unknown_among(results, _OF_QUORUM | {"racks"} if is_lost_with_rack else _OF_QUORUM)


def of_survival(results: SurvivalResults, topics: Collection[str]) -> list[UnknownValue]:
    """Return the unknown values without which some topics might not survive the failures that have run."""
    needed: set[UnknownValue] = {*_OF_QUORUM, "topics", "other-topics", "inherited-configs", "brokers", "storage"}
    is_described = results.cluster.assumed.isdisjoint(topics)
    if not is_described:
        needed |= _OF_TOPIC_SETTINGS
    if results.of_kind("rack"):
        needed |= {"racks", "controller-racks"}
    if results.of_kind("rack") and not is_described:
        needed.add("placement")
    return _unknown_among(results, needed)


def of_internal_topics(results: SurvivalResults, topics: Collection[str]) -> list[UnknownValue]:
    """Return the unknown values from which the replicas of some internal topics were derived."""
    is_derived = any(results.cluster.topics[name].is_derived for name in topics)
    return _unknown_among(results, {"broker-configs"} if is_derived else ())


def _unknown_among(results: SurvivalResults, needed: Collection[UnknownValue]) -> list[UnknownValue]:
    """Return the needed values that the input lacks. Callers list the placement only if it is assumed."""
    unknown = {*results.cluster.imported.unknown, "placement"}
    return [name for name in _UNKNOWNS if name in needed and name in unknown]


def sentence(names: Collection[UnknownValue]) -> str:
    """Return a sentence that names some unknown values."""
    subjects = [unknown.subject for name, unknown in _UNKNOWNS.items() if name in names]
    return f"Unknown from the input: {listed(subjects)}."


def commands(names: Collection[UnknownValue]) -> list[str]:
    """Return the commands whose output shows some unknown values."""
    return list(dict.fromkeys(unknown.command for name, unknown in _UNKNOWNS.items() if name in names))


def decisive_assumptions(plan: Plan, runs: Iterable[RunResult]) -> str:
    """Return a sentence with the assumed broker configs that the runs' accounts name, or an empty string."""
    imported = plan.scenario.imported
    if imported is None or "broker-configs" not in imported.unknown:
        return ""
    named = (config for run in runs for account in run.accounts for config in account.configs)
    assumed = list(dict.fromkeys(str(config) for config in named if _is_broker_default(config, plan)))
    return f"These assumed values decided a wait or a loss: {listed(assumed)}." if assumed else ""


def _is_broker_default(config: Config, plan: Plan) -> bool:
    """A variant or a step may also have set the config, so its value is compared too."""
    is_unstated = not config.owner and config.name in DEFINITIONS and config.name not in plan.cluster.properties
    return is_unstated and config.value == Configs(plan.cluster.properties).text(config.name)
