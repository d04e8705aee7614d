"""Finds the ignored configs and the known differences from Apache Kafka that may have affected a run.

Everything is derived from the nodes' trace, so a run on Kafka itself has no notes.
docs/reference/kafka.md lists all differences.
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence

from fencepost.base.config.configs import DEFINITIONS, SAFEGUARDS, TOPIC_DEFINITIONS, ignored_configs
from fencepost.base.trace.clients import ClientConnected, RequestFailed
from fencepost.base.trace.events import (
    BrokerConfigApplied,
    BrokerStateChanged,
    LogStartMoved,
    LogTruncated,
    NodeConfigured,
    NodeStarted,
    PartitionMetadataApplied,
    StepFired,
    TopicConfigApplied,
    Traced,
)
from fencepost.base.trace.faults import ClientFaulted
from fencepost.base.trace.selection import select
from fencepost.base.trace.shares import ShareRecordsAcquired

_CORRUPTING = frozenset(("damage", "bit-rot", "disk-misread"))
_DESTROYING = _CORRUPTING | {"wipe", "power-off", "torn-write", "disk-lie"}

_LOSING_RESPONSES = frozenset(("lose-reply", "hold", "drop"))
_STOPPING_CLEANLY = frozenset(("stop", "restart", "rolling-restart"))
_LIBRDKAFKA = ("librdkafka", "confluent-kafka")
_SENDING_EPOCHS = (*_LIBRDKAFKA, "apache-kafka-java", "fencepost")

_INITIAL_DELAY = "log.initial.task.delay.ms"
_FLUSH_SCHEDULER = "log.flush.scheduler.interval.ms"
_REPLICATION_CONFIGS = {
    "__consumer_offsets": "offsets.topic.replication.factor",
    "__transaction_state": "transaction.state.log.replication.factor",
    "__share_group_state": "share.coordinator.state.topic.replication.factor",
}


def kafka_notes(trace: Sequence[Traced], controllers: Sequence[str], since_us: int = 0) -> tuple[str, ...]:
    """Return one warning for each ignored config, and for each difference that events since `since_us` touched."""
    broker: dict[str, str] = {}
    topic: dict[str, str] = {}
    events = [one.event for one in select(trace, NodeConfigured, BrokerConfigApplied, TopicConfigApplied)]
    for event in events:
        assert isinstance(event, NodeConfigured | BrokerConfigApplied | TopicConfigApplied)
        values = topic if isinstance(event, TopicConfigApplied) else broker
        values.update(text.partition("=")[::2] for text in event.configs)
    if not any(isinstance(event, NodeConfigured) for event in events):
        return ()
    notes = [*ignored_configs(DEFINITIONS, broker), *ignored_configs(TOPIC_DEFINITIONS, topic)]
    if ("flush.ms" in topic or "log.flush.interval.ms" in broker) and _FLUSH_SCHEDULER not in broker:
        notes.append(f"flush.ms has no effect without {_FLUSH_SCHEDULER}, as in Kafka")
    differences = [
        *_fault_differences(trace, controllers, broker, since_us),
        *_client_differences(trace, since_us),
        *_internal_topic_differences(trace, broker),
    ]
    if _INITIAL_DELAY not in broker and _has_early_retention(trace, since_us):
        differences.append(f"Kafka deletes nothing in a broker's first 30 s; set {_INITIAL_DELAY} to choose the delay")
    return (*notes, *(f"differs from Kafka: {text}" for text in differences))


def _fault_differences(
    trace: Sequence[Traced], controllers: Sequence[str], configs: Mapping[str, str], since_us: int
) -> Iterator[str]:
    targets: dict[str, set[str]] = {}
    for traced in select(trace, StepFired):
        if isinstance(traced.event, StepFired) and traced.time_us >= since_us:
            targets.setdefault(traced.event.action, set()).update(traced.event.targets)
    if configs.get(SAFEGUARDS) == "true" and not _DESTROYING.isdisjoint(targets):
        yield f"{SAFEGUARDS} is on, so records may have survived that Kafka loses"
    if not _CORRUPTING.isdisjoint(targets):
        yield "Fencepost rebuilds corrupt indexes and checkpoints, and checks batches that Kafka sends unchecked"
    if not targets.get("disk-slow", set()).isdisjoint(controllers):
        yield "a slow disk also delays a Kafka controller's Raft messages, which can cost it the leadership"
    if not targets.get("wipe", set()).isdisjoint(controllers):
        yield "a controller lost the metadata log. If committed metadata is lost with it, Kafka's brokers may exit"
    if "delete-records" in targets and not {"kill", "power-off"}.isdisjoint(targets):
        yield "Kafka saves the log start offset only once a minute, so a crash can bring deleted records back"
    has_lost_client = "disconnect" in targets or any(one.time_us >= since_us for one in select(trace, ClientFaulted))
    if has_lost_client and any(True for _ in select(trace, ShareRecordsAcquired)):
        yield "Kafka releases a share consumer's records when its connection closes, not when their locks expire"
    if not _LOSING_RESPONSES.isdisjoint(targets) and not _STOPPING_CLEANLY.isdisjoint(targets):
        yield "after a clean restart, Kafka recognizes a retry of only the last batch of each producer, not of five"


def _client_differences(trace: Sequence[Traced], since_us: int) -> Iterator[str]:
    libraries: dict[str, str] = {}
    redirected: set[str] = set()
    for traced in select(trace, ClientConnected, RequestFailed):
        match traced.event:
            case ClientConnected(client=client, software=software):
                libraries[client] = software
            case RequestFailed(client=client, api="Fetch", error="NOT_LEADER_OR_FOLLOWER", injected=False):
                redirected |= {client} if traced.time_us >= since_us else set()
    if any(name.startswith(_LIBRDKAFKA) for name in libraries.values()) and _all_were_fenced(trace, since_us):
        yield "Kafka lists no brokers while all are fenced, which can stall a librdkafka client for minutes"
    if any(not libraries.get(client, "").startswith(_SENDING_EPOCHS) for client in redirected):
        yield "a former leader redirected a consumer. If that sends no leader epoch, Kafka lets it read a stale replica"
    if any(one.time_us >= since_us for one in select(trace, LogTruncated)) and any(
        True for _ in select(trace, ShareRecordsAcquired)
    ):
        yield "if a log loses records that a share group has read, Kafka skips the records that replace them"


def _all_were_fenced(trace: Sequence[Traced], since_us: int) -> bool:
    unfenced: dict[str, set[int]] = {}  # in each node's view
    for traced in select(trace, BrokerStateChanged):
        assert isinstance(traced.event, BrokerStateChanged)
        brokers = unfenced.setdefault(traced.node, set())
        if traced.event.state == "unfenced":
            brokers.add(traced.event.broker)
        elif traced.event.state == "fenced" and traced.event.broker in brokers:
            brokers.remove(traced.event.broker)
            if not brokers and traced.time_us >= since_us:
                return True
    return False


def _internal_topic_differences(trace: Sequence[Traced], configs: Mapping[str, str]) -> Iterator[str]:
    unset = {topic: name for topic, name in _REPLICATION_CONFIGS.items() if name not in configs}
    for traced in select(trace, PartitionMetadataApplied):
        assert isinstance(traced.event, PartitionMetadataApplied)
        name = unset.pop(traced.event.topic, None)
        if name is not None and len(traced.event.replicas) < int(DEFINITIONS[name].default):
            yield f"on so few brokers, Kafka cannot create an internal topic that this run used unless {name} is set"


def _has_early_retention(trace: Sequence[Traced], since_us: int) -> bool:
    """Whether retention deleted records before Kafka's first check would have run."""
    delay_us = 1000 * int(DEFINITIONS[_INITIAL_DELAY].default)
    started_us: dict[str, int] = {}
    for traced in select(trace, NodeStarted, LogStartMoved):
        if not isinstance(traced.event, LogStartMoved):
            started_us[traced.node] = traced.time_us
        elif (
            traced.event.reason == "retention"
            and since_us <= traced.time_us < started_us.get(traced.node, 0) + delay_us
        ):
            return True
    return False
