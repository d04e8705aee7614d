"""What a setting means, which values it has, and its default: from the scenario's schema and Kafka's config tables."""

from __future__ import annotations

from types import NoneType
from typing import Any, Literal, get_args, get_origin

from pydantic import BaseModel
from pydantic.fields import FieldInfo

from fencepost.base.config.client_configs import BOOLEANS, WORDS, WORDS_IN_ANY_CASE
from fencepost.base.config.configs import DEFINITIONS, TOPIC_DEFINITIONS
from fencepost.base.config.types import Basis, ConfigDefinition
from fencepost.scenario import Plan
from fencepost.scenario.language.keys.clients import Client
from fencepost.scenario.language.keys.cluster import ClusterSection, Topic
from fencepost.scenario.language.keys.library_configs import definition, spelling
from fencepost.scenario.language.keys.scenario import Scenario
from fencepost.scenario.language.keys.steps import FullStep
from fencepost.scenario.language.setting_names import setting_paths
from fencepost.scenario.language.setting_values import known_values
from fencepost.ui.experiment.scenario_text import one_value

_MEANINGS = {
    "brokers": "The number of servers that store records",
    "controllers": "The number of servers that choose leaders",
    "profile": "The brokers' timeouts; fast has about a tenth of Kafka's",
    "latency": "How long each message takes from one machine to another",
    "partitions": "The number of logs that the topic is split into",
    "replication-factor": "The number of brokers that have a copy of each partition",
    "rate": "Records sent per second, such as 50/s, or max",
    "acks": "How many replicas must have a record before it counts as sent",
    "keys": "The number of different keys",
    "linger.ms": "How long the producer waits to fill a batch",
    "batch.size": "The size of a full batch, in bytes",
    "socket.timeout.ms": "How long librdkafka waits for a broker's response",
    "commit": "Whether the consumer saves its position before or after its work, instead of automatically",
    "auto.offset.reset": "Where a consumer starts if it has no saved position",
    "duration": "How long the clients run, after which every fault ends",
    "at": "When the fault begins, such as 5s. To compare several, type 5s, 8s",
    "for": "How long the fault lasts, such as 3s. To compare several, type 3s, 10s",
}
"""The settings of a first experiment for which the schema has no description."""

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


def help_for(path: str) -> str:
    """Return what a setting means, and its values if it has only a few."""
    name = path.rpartition("/")[2]
    meaning, choices = "", WORDS.get(name) or WORDS_IN_ANY_CASE.get(name) or ()
    if (config := _config(path)) is not None:
        meaning, choices = config.documentation, config.words
    elif (field := _field(path)) is not None:
        meaning = _LIBRARY if name == "library" else field.description or ""
        types = field.annotation, *(get_args(field.annotation) if NoneType in get_args(field.annotation) else ())
        choices = next((get_args(each) for each in types if get_origin(each) is Literal), ())
    elif name in BOOLEANS:
        choices = ("true", "false")
    sentences = [meaning or _MEANINGS.get(name, ""), f"Values: {', '.join(map(str, choices))}" if choices else ""]
    if name.endswith(".ms"):
        sentences.append("In milliseconds, such as 500, or a range such as 500..9000")
    return " ".join(f"{text[0].upper()}{text[1:].rstrip('.')}." for text in sentences if text)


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
