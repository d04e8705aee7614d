"""A topic that does not fit its cluster: it cannot be created, it fills a disk, or its records expire early."""

from __future__ import annotations

from typing import Any

from fencepost.analysis.account.link import Config
from fencepost.analysis.account.reason import Now, Reason, between
from fencepost.analysis.account.run import IndexedRun, reported_configs
from fencepost.analysis.outages.outage import duration_text
from fencepost.analysis.wording import count
from fencepost.base.config.presets import REPLICATION_FACTORS
from fencepost.base.ids import TRANSACTION_TOPIC
from fencepost.base.plain_text import shown
from fencepost.base.trace.clients import ProduceAppended
from fencepost.base.trace.events import (
    BrokerStateChanged,
    DiskFailed,
    PartitionMetadataApplied,
    TopicCreationFailed,
    Traced,
)

SHARE_TOPIC = "__share_group_state"

_BROKER_CONFIGS = {
    **{(topic, "replication.factor"): name for topic, name in REPLICATION_FACTORS.items()},
    (TRANSACTION_TOPIC, "min.insync.replicas"): "transaction.state.log.min.isr",
    (SHARE_TOPIC, "min.insync.replicas"): "share.coordinator.state.topic.min.isr",
}
_FRESH_MS = 1000
"""A record that is younger when it arrives has only been on its way."""
_AGE_UNITS = (("days", 86_400), ("hours", 3600), ("minutes", 60))


def topic_config(run: IndexedRun, topic: str, name: str, value: int) -> Config:
    """Return a topic's setting where a user states it. Brokers create an internal topic from their own configs."""
    if topic not in run.setting.topics and (topic, name) in _BROKER_CONFIGS:
        return Config(_BROKER_CONFIGS[topic, name], str(value))
    return Config(name, str(value), topic)


def creation_wait(run: IndexedRun, now: Now, topic: str) -> Reason | None:
    """Return why brokers cannot create a topic that a client needs."""
    failure = now.last(run.of(TopicCreationFailed, topic=topic))
    if failure is None or now.past(run.of(PartitionMetadataApplied, topic=topic), failure.time_us):
        return None
    event = failure.event
    if not event.limit:
        return Reason("not-created", topic, detail=shown(event.reason, 200), evidence=(failure,))
    (factor,) = reported_configs("", event.limit)
    if event.brokers + _new_brokers(run, now, failure.time_us) >= int(factor.value):
        return None
    detail = f"it needs {count(int(factor.value), 'broker')}, and the cluster has {event.brokers}"
    return Reason("too-few-brokers", topic, configs=(factor,), detail=detail, evidence=(failure,))


def _new_brokers(run: IndexedRun, now: Now, since_us: int) -> int:
    """Count the brokers that have registered for the first time since a time."""
    states = now.past(run.all(BrokerStateChanged))
    known = {state.event.broker for state in states if state.time_us <= since_us}
    return len({state.event.broker for state in states} - known)


def filled_disk(run: IndexedRun, failure: Traced[DiskFailed]) -> Reason | None:
    """Return the largest topic on a full disk, and what let it grow, if logs take up most of that disk."""
    event, broker, time_us = failure.event, failure.node, failure.time_us
    if not event.largest_topic or 2 * event.logs_bytes < event.capacity_bytes:
        return None
    topic, setting = event.largest_topic, run.topic_setting(event.largest_topic, broker, time_us)
    names: tuple[str, ...] = ("retention.bytes",)
    timers: tuple[Config, ...] = ()
    if "delete" not in setting.cleanup_policy.split(","):
        names, rule = ("cleanup.policy",), "Retention does not apply to it"
    elif setting.retention_bytes is None:
        rule = "Its size has no limit"
    elif event.largest_bytes <= event.largest_partitions * setting.retention_bytes:
        rule = "Its retention counts for each partition"
    else:
        names = ("retention.bytes", "segment.bytes")
        timers = run.broker_configs(broker, time_us, "log.retention.check.interval.ms")
        rule = "Its retention counts for each partition, and deletes only whole segments at each check"
    share = f"{event.largest_bytes / 1e6:,.1f} of its {event.capacity_bytes / 1e6:,.1f} MB"
    detail = f"{shown(topic)} takes up {share}, in {count(event.largest_partitions, 'partition')}. {rule}"
    configs = (*run.topic_configs(topic, broker, time_us, *names), *timers)
    return Reason("disk-filled", broker, configs=configs, detail=detail, evidence=(failure,))


def early_expiry(run: IndexedRun, deletion: Traced[Any]) -> Reason | None:
    """Return the old timestamps for which retention moved a log's start earlier than it would otherwise have."""
    event, broker, time_us = deletion.event, deletion.node, deletion.time_us
    retention_ms = run.topic_setting(event.topic, broker, time_us).retention_ms
    configs = run.topic_configs(event.topic, broker, time_us, "message.timestamp.type")
    if event.reason != "retention" or retention_ms is None or [one.value for one in configs] != ["CreateTime"]:
        return None
    batches = between(run.of(ProduceAppended, partition=(event.topic, event.partition)), 0, time_us)
    newest = next((one for one in reversed(batches) if one.event.base_offset < event.log_start_offset), None)
    if newest is None or (age_ms := newest.event.age_ms) < _FRESH_MS:
        return None
    stored_ms = (time_us - newest.time_us) // 1000
    if not stored_ms < retention_ms <= stored_ms + age_ms:
        return None
    return Reason(
        "old-timestamps",
        newest.event.client,
        partitions=(f"{event.topic}-{event.partition}",),
        configs=configs,
        detail=_age_text(age_ms / 1000),
        evidence=(deletion, newest),
    )


def _age_text(seconds: float) -> str:
    for unit, length_s in _AGE_UNITS:
        if seconds >= 2 * length_s:
            return f"{seconds / length_s:,.0f} {unit}"
    return duration_text(seconds)
