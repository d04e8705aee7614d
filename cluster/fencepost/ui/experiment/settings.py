"""What a setting means, which values it has, and its default: from the scenario's schema and Kafka's config tables."""

from __future__ import annotations

from collections.abc import Iterable
from types import NoneType
from typing import Any, Literal, get_args, get_origin

from pydantic import BaseModel
from pydantic.fields import FieldInfo

from fencepost.analysis.wording import count, listed
from fencepost.base.config.client_configs import BOOLEANS, WORDS, WORDS_IN_ANY_CASE
from fencepost.base.config.configs import DEFINITIONS, TOPIC_DEFINITIONS
from fencepost.base.config.types import Basis, ConfigDefinition
from fencepost.scenario import Plan
from fencepost.scenario.language.keys.clients import Client
from fencepost.scenario.language.keys.cluster import ClusterSection, Topic
from fencepost.scenario.language.keys.library_configs import Definition, definition, spelling
from fencepost.scenario.language.keys.librdkafka_configs import COUNTERPARTS
from fencepost.scenario.language.keys.scenario import Scenario
from fencepost.scenario.language.keys.steps import FullStep
from fencepost.scenario.language.setting_names import setting_paths
from fencepost.scenario.language.setting_values import known_values, stated_value
from fencepost.scenario.study.variations import override_warning
from fencepost.ui.experiment.scenario_text import one_value

_MIN_ISR = "min.insync.replicas"
_MEANINGS = {
    "brokers": "The number of servers that store records",
    "controllers": "The number of servers that choose leaders",
    "zones": "The number of racks, such as availability zones, over which the nodes are spread",
    "profile": "The brokers' timeouts; fast has about a tenth of Kafka's",
    "latency": "How long each message takes from one machine to another",
    "partitions": "The number of logs that the topic is split into",
    "replication-factor": "The number of brokers that have a copy of each partition",
    "rate": "Records sent per second, such as 50/s, or max",
    "acks": "How many replicas must have a record before it counts as sent",
    "keys": "The number of different keys",
    "linger.ms": "How long the producer waits to fill a batch",
    "batch.size": "The size of a full batch, in bytes",
    "commit": "Whether the consumer saves its position before or after its work, instead of automatically",
    "auto.offset.reset": "Where a consumer starts if it has no saved position",
    "duration": "How long the clients run, after which every fault ends",
    "at": "When the fault begins, such as 5s. To compare several, type 5s, 8s",
    "for": "How long the fault lasts, such as 3s. To compare several, type 3s, 10s",
}
"""The settings of a first experiment for which the schema has no description."""

_LIBRDKAFKA_MEANINGS = {
    "socket.timeout.ms": "How long librdkafka waits for a broker's response",
    "request.timeout.ms": "How long the broker waits for its replicas. The client's own wait is socket.timeout.ms",
    "message.timeout.ms": "How long a send may take, with all its retries",
}

_LIBRARY = "The client library. Those of Confluent for Python, Go, .NET and Node are librdkafka"


def known_settings(plan: Plan) -> dict[str, str]:
    """Return the path of each setting that the search offers, with the value that applies if that is known."""
    scenario = plan.scenario
    paths = [
        "step-jitter",
        "measure/from",
        "measure/until",
    ]
    paths += [path for path in setting_paths(scenario) if _has_effect(path) and _is_offered(path, plan)]
    for section in ("network", "storage", "capacity", "restarts"):
        paths += [f"cluster/{section}/{key}" for key in _fields(type(getattr(scenario.cluster, section)))]
    for name, client in plan.stated_clients.items():
        keys = [
            "starts",
            *(["keys", "count"] if client.produce else []),
            *(["on-poison"] if client.consume and client.group else []),
            *(["on-revoke"] if client.consume and client.group and client.library == "java" else []),
        ]
        paths += [f"clients/{name}/{key}" for key in keys]
    values = known_values(plan)
    return {path: _default_text(values.get(path)) for path in paths}


def setting_warnings(plan: Plan, changed_paths: Iterable[str]) -> dict[str, str]:
    """Return, by path, why each of some changed settings lacks the effect that it states."""
    warnings = {path: override_warning(path, plan) or _capped_min_isr(path, plan) for path in changed_paths}
    return {path: warning for path, warning in warnings.items() if warning}


def _capped_min_isr(path: str, plan: Plan) -> str:
    """Kafka accepts a minimum above the replication factor, and uses the factor instead."""
    for topic in plan.cluster.topics:
        own_path = f"cluster/topics/{topic.name}/config/{_MIN_ISR}"
        if path not in (own_path, f"cluster/config/{_MIN_ISR}"):
            continue
        stated, replicas = stated_value(plan.document, path.split("/")), topic.replication_factor
        if stated is not None and int(stated) > replicas:
            return f"{path}: {stated} acts as {replicas}, because {topic.name} has {count(replicas, 'replica')}"
    return ""


def help_for(path: str, plan: Plan | None) -> str:
    """Return what a setting means, and its values if it has only a few. A client's are those of its library."""
    name = path.rpartition("/")[2]
    meaning, choices = "", WORDS.get(name) or WORDS_IN_ANY_CASE.get(name) or ()
    other_names = ""
    if (own := _librdkafka_config(path, plan)) is not None:
        meaning, choices = _LIBRDKAFKA_MEANINGS.get(own.names[0], ""), own.choices
        other_names = _other_names(own, name)
    elif (config := _config(path)) is not None:
        meaning, choices = config.documentation, config.words
    elif (field := _field(path)) is not None:
        meaning = _LIBRARY if name == "library" else field.description or ""
        types = field.annotation, *(get_args(field.annotation) if NoneType in get_args(field.annotation) else ())
        choices = next((get_args(each) for each in types if get_origin(each) is Literal), ())
    elif name in BOOLEANS:
        choices = ("true", "false")
    sentences = [meaning or _MEANINGS.get(name, ""), f"Values: {', '.join(map(str, choices))}" if choices else ""]
    sentences.append(other_names)
    if name.endswith(".ms"):
        sentences.append("In milliseconds, such as 500, or a range such as 500..9000")
    return " ".join(f"{text[0].upper()}{text[1:].rstrip('.')}." for text in sentences if text)


def _librdkafka_config(path: str, plan: Plan | None) -> Definition | None:
    clients = {} if plan is None else plan.stated_clients
    match path.split("/"):
        case ["clients", owner, "config", name] if owner in clients and clients[owner].library == "librdkafka":
            return definition("librdkafka", name)
    return None


def _other_names(config: Definition, name: str) -> str:
    """The search reads the help, so it also finds a config by an alias, or by Java's name."""
    aliases = [other for other in config.names if other != name]
    of_java = [java for java, own in COUNTERPARTS.items() if own in config.names and java not in config.names]
    sentences = [f"Also named {listed(aliases)}."] if aliases else []
    sentences += [f"Replaces Java's {listed(of_java)}."] if of_java else []
    return " ".join(sentences)


def _default_text(value: Any) -> str:
    if value is None:
        return ""
    return one_value(value) if isinstance(value, bool) or "," in str(value) else str(value)


def _has_effect(path: str) -> bool:
    config = _config(path)
    return config is None or config.basis is Basis.EFFECTIVE


def _is_offered(path: str, plan: Plan) -> bool:
    """Of librdkafka's configs, offer those that its model has, and each under one name."""
    match path.split("/"):
        case ["clients", owner, "config", name] if (client := plan.stated_clients[owner]).library == "librdkafka":
            own = definition(client.library, name)
            return own is not None and own.is_simulated and name == spelling(client, name)
    return True


def _config(path: str) -> ConfigDefinition | None:
    match path.split("/"):
        case ["cluster", "config", name]:
            return DEFINITIONS.get(name)
        case ["cluster", "topics", _, "config", name]:
            return TOPIC_DEFINITIONS.get(name)
    return None


def _field(path: str) -> FieldInfo | None:
    match path.split("/"):
        case ["cluster", "topics", _, key]:
            return _fields(Topic).get(key)
        case ["cluster", key]:
            return _fields(ClusterSection).get(key)
        case ["clients", _, key]:
            return _fields(Client).get(key)
        case ["steps", _, key]:
            return _fields(FullStep).get(key)
        case [key]:
            return _fields(Scenario).get(key)
    return None


def _fields(model: type[BaseModel]) -> dict[str, FieldInfo]:
    return {name.rstrip("_").replace("_", "-"): field for name, field in model.model_fields.items()}
