"""Finds the guarantees that a change weakens, by comparing the effective settings before and after it.

The runs cannot show this, because their faults may never test the guarantee.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator, Mapping
from math import inf
from typing import NamedTuple

from fencepost.analysis.cluster.setting import ACKS
from fencepost.base.config.client_configs import tagged
from fencepost.base.config.configs import SAFEGUARDS, TOPIC_DEFINITIONS, Configs
from fencepost.base.config.presets import REPLICATION_FACTORS
from fencepost.scenario.language.keys.clients import Client
from fencepost.scenario.language.planning.broker_session import (
    broker_configs,
)
from fencepost.scenario.language.planning.plan import Plan
from fencepost.scenario.why.remedies import needed_internal_topics
from fencepost.scenario.why.setting_table import IN_FLIGHT
from fencepost.scenario.why.values import client_number


class Weakening(NamedTuple):
    """What can happen after a change. `is_given_up` is false if the guarantee remains, with a smaller margin."""

    consequence: str
    is_given_up: bool = True


def _is_lower(before: str, after: str) -> bool:
    """Compare two limits. An empty or negative one is unlimited."""
    old, new = (inf if not text or int(text) < 0 else int(text) for text in (before, after))
    return new < old


def _is_higher(before: str, after: str) -> bool:
    return _is_lower(after, before)


def _gains(word: str) -> Callable[[str, str], bool]:
    return lambda before, after: word in after.lower() and word not in before.lower()


_ABORTED_READS = Weakening("readers get the records of aborted and open transactions")
_SKIPPED_AT_RESET = Weakening("a reader without a valid offset skips the records before its start")
_UNSYNCED = Weakening("a power loss can destroy more acknowledged records", is_given_up=False)
_DELETED_SOONER = Weakening("records are deleted sooner, even if they are unread", is_given_up=False)

_Rules = Mapping[str, tuple[Callable[[str, str], bool], Weakening]]
_TOPIC_RULES: _Rules = {
    "unclean.leader.election.enable": (_gains("true"), Weakening("an election can lose acknowledged records")),
    "flush.messages": (_is_higher, _UNSYNCED),
    "flush.ms": (_is_higher, _UNSYNCED),
    "retention.ms": (_is_lower, _DELETED_SOONER),
    "retention.bytes": (_is_lower, _DELETED_SOONER),
    "delete.retention.ms": (_is_lower, _DELETED_SOONER),
    "min.compaction.lag.ms": (_is_lower, _DELETED_SOONER),
    "cleanup.policy": (_gains("delete"), Weakening("retention can delete the latest value of a key")),
}
_BROKER_RULES: _Rules = {
    "group.share.isolation.level": (_gains("read_uncommitted"), _ABORTED_READS),
    "group.share.auto.offset.reset": (_gains("latest"), _SKIPPED_AT_RESET),
    "group.share.delivery.count.limit": (_is_lower, Weakening("a record gets fewer deliveries", is_given_up=False)),
    "offsets.retention.minutes": (_is_lower, Weakening("an empty group loses its offsets sooner", is_given_up=False)),
    "producer.id.expiration.ms": (_is_lower, Weakening("a late retry can be stored twice", is_given_up=False)),
    SAFEGUARDS: (_gains("false"), Weakening("a damaged or replaced disk can lose records, as in Kafka")),
}


def weakened(before: Plan, after: Plan) -> tuple[Weakening, ...]:
    """Return each way in which a plan with other settings guarantees less."""
    weakenings = [*_of_topics(before, after), *_of_brokers(before, after)]
    for name, client in after.stated_clients.items():
        if client.writes:
            weakenings += _of_producer(before.stated_clients[name], client)
        if client.read_topics:
            weakenings += _of_reader(before.stated_clients[name], client)
    return tuple(dict.fromkeys(weakenings))


def delays_discovery(before: Plan, after: Plan) -> bool:
    """Whether a client refreshes its metadata less often, and so finds the partitions that a step adds later."""
    if not any("add-partitions" in step for step in after.document.get("steps", ())):
        return False
    for name, client in after.stated_clients.items():
        old, new = (client_number(version, "metadata.max.age.ms") for version in (before.stated_clients[name], client))
        if old is not None and (new is None or new > old):  # a library's default is minutes
            return True
    return False


def _of_producer(before: Client, after: Client) -> Iterator[Weakening]:
    if ACKS.index(str(after.acks)) < ACKS.index(str(before.acks)):
        yield Weakening("the crash of a leader can lose acknowledged records")
    if before.is_idempotent and not after.is_idempotent:
        yield Weakening("a retry can store a record twice")
    if _keeps_order(before) and not _keeps_order(after):
        yield Weakening("a retry can store records out of order")
    if _routes_records(before) and not _routes_records(after):
        yield Weakening("records that shared a partition can be processed out of order")
    if not _retries(before) and _retries(after) and not after.is_idempotent:
        yield Weakening("a retry can store a record twice", is_given_up=False)
    if _retries(before) and not _retries(after):
        yield Weakening("delivery is at most once: any error, such as a leader change, ends a send")
        return
    for config in tagged("limits-retries"):
        old, new = client_number(before, config), client_number(after, config)
        if old is not None and new is not None and new < old:
            yield Weakening("sends fail after a shorter outage", is_given_up=False)


def _routes_records(producer: Client) -> bool:
    return producer.keys is not None or producer.partition is not None


def _retries(producer: Client) -> bool:
    return client_number(producer, "retries") != 0


def _keeps_order(producer: Client) -> bool:
    if producer.is_idempotent or producer.library == "aiokafka" or not _retries(producer):
        return True
    # librdkafka sends later records while one waits for its retry, even with one request in flight.
    return producer.library == "java" and client_number(producer, IN_FLIGHT) == 1


def _of_reader(before: Client, after: Client) -> Iterator[Weakening]:
    if before.isolation == "read_committed" and after.isolation != "read_committed":
        yield _ABORTED_READS
    if before.offset_reset != "latest" and after.offset_reset == "latest":
        yield _SKIPPED_AT_RESET
    if before.offset_reset == "none" and after.offset_reset == "earliest":
        yield Weakening("a reader gets no error when its offset is no longer valid", is_given_up=False)
    if before.on_poison != "skip" and after.on_poison == "skip":
        yield Weakening("a record that cannot be deserialized is never processed", is_given_up=False)
    if after.commits_before_work and not before.commits_before_work:
        yield Weakening("a crash can make the group skip records")
    elif before.commits_before_work and not after.commits_before_work:
        yield Weakening("a crash can make the group repeat records", is_given_up=False)
    elif after.commits_automatically and not before.commits_automatically:
        yield Weakening("a crash repeats all records since the last automatic commit", is_given_up=False)


def _of_topics(before: Plan, after: Plan) -> Iterator[Weakening]:
    old_defaults, new_defaults = broker_configs(before), broker_configs(after)
    for name, new_topic in after.scenario.cluster.topics.items():
        old_topic = before.scenario.cluster.topics[name]
        old, new = old_defaults.for_topic(old_topic.config), new_defaults.for_topic(new_topic.config)
        yield from _by_rules({TOPIC_DEFINITIONS[config].name: rule for config, rule in _TOPIC_RULES.items()}, old, new)
        yield from _fewer_copies(
            "an acknowledged record",
            min(old.integer("min.insync.replicas"), old_topic.replication_factor),
            min(new.integer("min.insync.replicas"), new_topic.replication_factor),
        )


def _of_brokers(before: Plan, after: Plan) -> Iterator[Weakening]:
    old, new = broker_configs(before), broker_configs(after)
    yield from _by_rules(_BROKER_RULES, old, new)
    for topic, min_isr_config in needed_internal_topics(after).items():
        old_replicas, new_replicas = (configs.integer(REPLICATION_FACTORS[topic]) for configs in (old, new))
        if old_replicas > len(before.cluster.brokers):  # the topic could not be created
            continue
        if new_replicas < old_replicas:
            yield Weakening(f"{topic} has fewer replicas", is_given_up=False)
        yield from _fewer_copies(
            f"a write to {topic}",
            min(old.integer(min_isr_config), old_replicas),
            min(new.integer(min_isr_config), new_replicas),
        )


def _by_rules(rules: _Rules, before: Configs, after: Configs) -> Iterator[Weakening]:
    for config, (is_weaker, weakening) in rules.items():
        old, new = before.text(config), after.text(config)
        if old != new and is_weaker(old, new):
            yield weakening


def _fewer_copies(write: str, before: int, after: int) -> Iterator[Weakening]:
    if after == 1 < before:
        yield Weakening(f"{write} may be on only one replica, and is lost with it")
    elif after < before:
        yield Weakening(f"{write} may be on only {after} replicas", is_given_up=False)
