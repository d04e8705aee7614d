"""Configs of topics, brokers, groups and client metrics: names, defaults, and accepted and rejected values."""

from __future__ import annotations

from functools import partial
from typing import Any

from conversation import Ask, conversation, enter

from fencepost.base.config.configs import (
    CLIENT_METRICS_DEFINITIONS,
    DEFINITIONS,
    GROUP_DEFINITIONS,
    OWN_NAMES,
    TOPIC_DEFINITIONS,
)
from fencepost.base.config.types import Basis

TOPIC, BROKER, LOGGER, CLIENT_METRICS, GROUP = 2, 4, 8, 16, 32
SET, DELETE, APPEND, SUBTRACT = range(4)
VALUES = (
    "", " ", "0", "1", "-1", "-2", "10", " 10 ", "1e3", "0.5", "1.5", "2147483647", "2147483648", "9223372036854775807",
    "9223372036854775808", "true", "TRUE", "yes", "none", "gzip", "GZIP", "delete", "compact", "compact,delete",
    "delete,delete", "CreateTime", "*", "0:1,0:2", "earliest", "by_duration:PT1H", "read_committed", None,
)  # fmt: skip


def describing(kind: int, name: str, **values: Any) -> dict[str, Any]:
    """DescribeConfigs of one resource."""
    asked = {"resource_type": kind, "resource_name": name, "configuration_keys": None}
    return {"resources": [asked], "include_synonyms": True, **values}


def altering(kind: int, name: str, key: str, value: str | None, operation: int = SET) -> dict[str, Any]:
    """IncrementalAlterConfigs and AlterConfigs of one config."""
    config = {"name": key, "value": value, "config_operation": operation}
    return {"resources": [{"resource_type": kind, "resource_name": name, "configs": [config]}]}


@conversation
def what_configs_there_are(ask: Ask) -> None:
    topic = ask.new_topic(retention_ms="1000")
    for kind, name in (
        (TOPIC, topic),
        (BROKER, "1"),
        (GROUP, ask.name("group")),
        (CLIENT_METRICS, ask.name("metrics")),
    ):
        ask.about(f"kind {kind}").each_version("DescribeConfigs", **describing(kind, name))
        ask.about(f"kind {kind}, chosen")(
            "DescribeConfigs",
            resources=[
                {
                    "resource_type": kind,
                    "resource_name": name,
                    "configuration_keys": ["retention.ms", "no.such", "node.id"],
                }
            ],
        )
    ask.about("defaults of brokers")("DescribeConfigs", **describing(BROKER, ""))


@conversation
def resources_without_configs(ask: Ask) -> None:
    for kind, name in (
        (TOPIC, ask.name("unknown")), (TOPIC, ""), (TOPIC, "a b"), (BROKER, "9"), (BROKER, "x"), (BROKER, "2"),
        (LOGGER, ""), (GROUP, ""), (CLIENT_METRICS, ""), (0, "x"), (1, "x"), (99, "x"),
    ):  # fmt: skip
        ask.about(f"{kind} {name}").each_version("DescribeConfigs", **describing(kind, name))
        ask.each_version("IncrementalAlterConfigs", **altering(kind, name, "retention.ms", "1"), validate_only=True)
        replaced = [{"resource_type": kind, "resource_name": name, "configs": [{"name": "retention.ms", "value": "1"}]}]
        ask.each_version("AlterConfigs", resources=replaced, validate_only=True)


def _try(kind: int, key: str, ask: Ask) -> None:
    name = ask.new_topic() if kind == TOPIC else ask.name("group")
    for value in VALUES:
        ask.about(f"{key}={value!r}")("IncrementalAlterConfigs", **altering(kind, name, key, value))
        ask.until_configured()
        ask("DescribeConfigs", resources=[{"resource_type": kind, "resource_name": name, "configuration_keys": [key]}])
    for operation in (APPEND, SUBTRACT, DELETE, 7):
        ask.about(f"{key} operation {operation}")(
            "IncrementalAlterConfigs", **altering(kind, name, key, "delete", operation)
        )


def _validate(key: str, ask: Ask) -> None:
    """Validate cluster-wide and per-broker values without applying them, because the clusters are shared."""
    for name in ("", "1"):
        for value in VALUES:
            ask.about(f"{name} {key}={value!r}")(
                "IncrementalAlterConfigs", **altering(BROKER, name, key, value), validate_only=True
            )
        for operation in (APPEND, SUBTRACT, DELETE):
            ask.about(f"{name} {key} operation {operation}")(
                "IncrementalAlterConfigs", **altering(BROKER, name, key, "1", operation), validate_only=True
            )


@conversation
def configs_of_brokers_that_kafka_does_not_know(ask: Ask) -> None:
    for name, key in (("1", ask.name("own.config.")), ("", ask.name("own.config.")), ("", ask.name("other.config."))):
        ask.about(f"{name} {key[:5]}")("IncrementalAlterConfigs", **altering(BROKER, name, key, "secret"))
        ask.until_configured()
        for asked in ("1", ""):
            chosen = {"resource_type": BROKER, "resource_name": asked, "configuration_keys": [key]}
            for others in ({}, {"include_synonyms": True, "include_documentation": True}):
                ask("DescribeConfigs", resources=[chosen], **others)
    for name, key in (("1", ask.name("own.config.")), ("", ask.name("own.config.")), ("", ask.name("other.config."))):
        ask("IncrementalAlterConfigs", **altering(BROKER, name, key, None, DELETE))


@conversation
def configs_that_only_an_authorizer_reads(ask: Ask) -> None:
    for key, value in (("super.users", "User:ann"), ("allow.everyone.if.no.acl.found", " Perhaps ")):
        for name in ("1", ""):
            ask.about(f"{name} {key}")("IncrementalAlterConfigs", **altering(BROKER, name, key, value))
            ask.until_configured()
            for asked in ("1", ""):
                chosen = {"resource_type": BROKER, "resource_name": asked, "configuration_keys": [key]}
                ask("DescribeConfigs", resources=[chosen], include_synonyms=True)
            ask("IncrementalAlterConfigs", **altering(BROKER, name, key, None, DELETE))


@conversation
def threads_that_change_step_by_step(ask: Ask) -> None:
    for value in ("4", "8", "2", "4", "2", None):
        operation = DELETE if value is None else 0
        ask.about(str(value))("IncrementalAlterConfigs", **altering(BROKER, "", "background.threads", value, operation))
        ask.until_configured()


@conversation
def more_threads_than_have_memory(ask: Ask) -> None:
    for name in ("1", ""):
        ask("IncrementalAlterConfigs", **altering(BROKER, name, "log.cleaner.threads", "2"), validate_only=True)


@conversation
def all_configs_of_brokers_replaced(ask: Ask) -> None:
    for name in ("1", ""):
        for key in ("retention.ms", "log.retention.ms", "min.insync.replicas"):
            configs = [{"name": key, "value": "1"}]
            resource = {"resource_type": BROKER, "resource_name": name, "configs": configs}
            ask.about(f"{name} {key}").each_version("AlterConfigs", resources=[resource], validate_only=True)


@conversation
def resources_with_configs(ask: Ask) -> None:
    topic, other = ask.new_topic(retention_ms="1000"), ask.new_topic("plain")
    for kind, name, key in (
        (CLIENT_METRICS, ask.name("metrics"), "metrics"), (GROUP, ask.name("group"), "consumer.session.timeout.ms")
    ):  # fmt: skip
        ask("IncrementalAlterConfigs", **altering(kind, name, key, "45000"))
    ask.until_configured()
    for kinds in ([], [TOPIC], [BROKER], [LOGGER], [CLIENT_METRICS], [GROUP], [TOPIC, GROUP], [0], [99]):
        ask.about(f"kinds {kinds}").of_own("ListConfigResources", resource_types=kinds)
    ask.about("old").of_own("ListConfigResources", 0)
    ask("DeleteTopics", topics=[{"name": name} for name in (topic, other)])


for _key in TOPIC_DEFINITIONS:
    enter(f"topic_config_{_key.replace('.', '_')}", partial(_try, TOPIC, _key), is_quick=False)
for _key in GROUP_DEFINITIONS:
    enter(f"group_config_{_key.replace('.', '_')}", partial(_try, GROUP, _key), is_quick=False)
for _key in CLIENT_METRICS_DEFINITIONS:
    enter(f"client_metrics_config_{_key.replace('.', '_')}", partial(_try, CLIENT_METRICS, _key), is_quick=False)
for _key in sorted(DEFINITIONS.keys() - OWN_NAMES):
    if DEFINITIONS[_key].basis is Basis.ABSENT:
        continue  # only the default is accepted, which is a listed difference from Kafka
    enter(f"broker_config_{_key.replace('.', '_')}", partial(_validate, _key), is_quick=False)
