"""Subscribes the console consumer and polls records until a limit or timeout."""

from __future__ import annotations

import time
from collections.abc import Iterator, Mapping
from contextlib import suppress
from dataclasses import dataclass
from typing import TYPE_CHECKING, Any

from fencepost.tools.client.clients import Say, intended_topic
from fencepost.tools.errors import failure, kafka_errors, remedy_for
from fencepost.tools.interrupts import Interrupts
from fencepost.tools.records.message_formatter import ConsumedRecord

if TYPE_CHECKING:
    from confluent_kafka import Consumer, TopicPartition

EARLIEST = -2
LATEST = -1
"""The offsets that Kafka's protocol has for the two ends of a log."""

POLL_S = 0.1
"""Also the maximum delay before Ctrl-C takes effect."""

METADATA_TIMEOUT_S = 2.0
_START_OFFSETS_TIMEOUT_S = 5.0

MANUAL_OFFSET_STORE = {"enable.auto.offset.store": "false"}
"""Properties that `consume` requires of its consumer."""

_TEMPORARY = ("_TRANSPORT", "_ALL_BROKERS_DOWN", "UNKNOWN_TOPIC_OR_PART", "LEADER_NOT_AVAILABLE", "_TIMED_OUT")

_LEFT_GROUP = "_MAX_POLL_EXCEEDED"
"""The reader of the output paused, as a pager does. The next poll joins the group again, as in Kafka's tool."""


@dataclass(frozen=True, slots=True)
class Selection:
    """What to consume: a topic, a topic pattern, or one partition from an offset (or `EARLIEST`, `LATEST`)."""

    topic: str | None = None
    pattern: str | None = None
    partition: int | None = None
    offset: int = LATEST


def select(consumer: Consumer, selection: Selection, properties: Mapping[str, str], say: Say) -> None:
    """Subscribe the consumer, or assign it a single partition without joining a group."""
    from confluent_kafka import OFFSET_BEGINNING, OFFSET_END, TopicPartition

    reset = {"earliest": EARLIEST, "latest": LATEST}.get(properties.get("auto.offset.reset", "latest").lower())

    def on_assign(_: Consumer, partitions: list[TopicPartition]) -> None:
        if partitions and reset is not None and properties.get("enable.auto.commit", "true").lower() == "true":
            _commit_start_offsets(consumer, partitions, reset, say)

    with kafka_errors("Cannot consume"):
        if selection.topic is not None and (similar := intended_topic(consumer, selection.topic)):
            say(f"There is no topic {selection.topic} yet; did you mean {similar}?")
        if selection.partition is not None:
            assert selection.topic is not None, "selecting a partition requires a topic"
            partitions = _known_partitions(consumer, selection.topic)
            if partitions and selection.partition not in partitions:  # librdkafka would wait silently
                say(f"Topic {selection.topic} has no partition {selection.partition}, only {partitions}; waiting.")
            start = {EARLIEST: OFFSET_BEGINNING, LATEST: OFFSET_END}.get(selection.offset, selection.offset)
            consumer.assign([TopicPartition(selection.topic, selection.partition, start)])
        else:
            consumer.subscribe([selection.topic or whole_name(selection.pattern or "")], on_assign=on_assign)


def whole_name(pattern: str) -> str:
    """Return the subscription for `--include`. Kafka matches the whole name, but librdkafka any part of it."""
    return f"^({pattern})$"


def _commit_start_offsets(consumer: Consumer, partitions: list[TopicPartition], reset: int, say: Say) -> None:
    """Commit the start position in each partition for which the group has no offset.

    The Java consumer commits its position even if it reads nothing, so its next start gets the records that arrived in
    between. librdkafka commits only after a record.
    """
    from confluent_kafka import KafkaException, TopicPartition

    try:
        committed = consumer.committed(partitions, timeout=_START_OFFSETS_TIMEOUT_S)
        new = [
            TopicPartition(commit.topic, commit.partition, reset)
            for commit in committed
            if commit.offset < 0 and not commit.error
        ]
        starts = consumer.offsets_for_times(new, timeout=_START_OFFSETS_TIMEOUT_S) if new else []
        if resolved := [start for start in starts if start.offset >= 0]:
            consumer.commit(offsets=resolved, asynchronous=False)
    except KafkaException as error:
        say(f"The start position was not committed: {error.args[0].str()}.")


def consume(
    consumer: Consumer, max_messages: int, timeout_ms: int, say: Say, interrupts: Interrupts
) -> Iterator[ConsumedRecord]:
    """Yield up to `max_messages` records, stopping after `timeout_ms` without one. -1 disables either limit.

    A record's offset is stored only when the next record is requested, so the group receives it again if Ctrl-C arrives
    before it is printed. This requires `MANUAL_OFFSET_STORE`. Raises LabError for a non-retriable error.
    """
    count = 0
    last_s = time.monotonic()
    reported: set[str] = set()
    while count < max_messages or max_messages < 0:
        message = interrupts.call(consumer.poll, POLL_S)
        if message is not None and message.error() is None:
            count += 1
            yield record_of(message)
            _store_offset(consumer, message)
            last_s = time.monotonic()
        elif message is not None:
            report_error(message.error(), reported, say)
        elif timeout_ms >= 0 and (time.monotonic() - last_s) * 1000 > timeout_ms:
            if not reported and not consumer.assignment():  # otherwise the topic would look empty
                say(
                    f"No partition was assigned within {timeout_ms} ms. A new group first waits for "
                    "members (group.initial.rebalance.delay.ms): raise --timeout-ms."
                )
            return


def _store_offset(consumer: Consumer, message: Any) -> None:
    from confluent_kafka import KafkaException

    try:
        consumer.store_offsets(message)
    except KafkaException as error:
        if error.args[0].name() != "_STATE":  # the partition was revoked; its new owner gets the record again
            raise


def _known_partitions(consumer: Consumer, topic: str) -> list[int]:
    """Return a topic's partitions. Without this metadata, librdkafka delays its offset lookup by half a second."""
    from confluent_kafka import KafkaException

    with suppress(KafkaException):  # the poll loop reports unreachable brokers
        return sorted(consumer.list_topics(topic, timeout=METADATA_TIMEOUT_S).topics[topic].partitions)
    return []


def record_of(message: Any) -> ConsumedRecord:
    """Convert a confluent-kafka message."""
    timestamp_type, timestamp_ms = message.timestamp()
    return ConsumedRecord(
        message.partition(),
        message.offset(),
        message.key(),
        message.value(),
        message.topic(),
        tuple(message.headers() or ()),
        timestamp_type,
        timestamp_ms,
        message.leader_epoch(),
    )


def report_error(error: Any, reported: set[str], say: Say) -> None:
    """Report each retriable error once. Raises LabError for any other error."""
    name = error.name()
    if name == "_PARTITION_EOF":
        return
    if name not in (*_TEMPORARY, _LEFT_GROUP) and not error.retriable():
        raise failure(f"Cannot consume: {name.lstrip('_')}: {error.str()}", remedy_for(name))
    if name not in reported:
        reported.add(name)
        action = "joining the group again" if name == _LEFT_GROUP else "waiting"
        say(f"{name.lstrip('_')}: {error.str()}; {action}.")
