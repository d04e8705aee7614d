"""What the wrappers of confluent-kafka's blocking and asyncio clients record about their arguments and results."""

from __future__ import annotations

from collections.abc import Iterable, Iterator
from contextlib import contextmanager
from typing import Any

from confluent_kafka import OFFSET_BEGINNING, KafkaError, KafkaException, TopicPartition

from fencepost.base.trace.recorder import Partition, PolledRecord, Recorder, checksum_of
from fencepost.testing.watching.calls import error_name, number


def record_delivery(recorder: Recorder, serial: int, message: Any) -> None:
    """Record the acknowledgement in a delivery report."""
    recorder.acknowledged(serial, number(message.partition()), number(message.offset()))


def record_messages(recorder: Recorder, messages: Iterable[Any]) -> None:
    """Record what a poll returned. confluent-kafka also delivers errors as messages."""
    records = []
    for message in messages:
        if (error := message.error()) is None:
            position = message.topic(), message.partition(), message.offset()
            checksum = checksum_of(message.key(), message.value())
            records.append(PolledRecord(*position, number(message.timestamp()[1]), checksum))
        elif error.code() != KafkaError._PARTITION_EOF:
            recorder.call_failed("poll", error.name())
    _record_assigned(recorder, [record[:2] for record in records])
    recorder.polled(records)


def record_poll_error(recorder: Recorder, error: Exception) -> None:
    """Record an error of a poll. A record that could not be deserialized reaches the application inside it."""
    message = getattr(error, "kafka_message", None)
    if message is not None and message.error() is None:
        record_messages(recorder, [message])
    else:
        recorder.call_failed("poll", error_name(error))


def record_seeks(recorder: Recorder, partitions: Iterable[Any]) -> None:
    """Record the offsets of a successful `seek` or `assign`."""
    _record_assigned(recorder, keys_of(partitions))
    for partition in partitions:
        if partition.offset >= OFFSET_BEGINNING:  # lower numbers stand for the committed offset
            recorder.seek(partition.topic, partition.partition, partition.offset)


def record_commit(recorder: Recorder, results: Iterable[Any] | None) -> None:
    """Record the result of a commit. An asynchronous one has none."""
    for partition in results or ():
        if partition.offset >= 0:
            recorder.committed(offsets_of([partition]), "" if partition.error is None else partition.error.name())


@contextmanager
def assignment_lookup(recorder: Recorder) -> Iterator[None]:
    """Keep an error of the wrapper's own call from the application, such as that of a closed consumer."""
    try:
        yield
    except (KafkaException, RuntimeError) as error:
        recorder.call_failed("assignment", error_name(error))


def keys_of(partitions: Iterable[Any]) -> list[Partition]:
    """Return the topic and number of each TopicPartition."""
    return [(partition.topic, partition.partition) for partition in partitions]


def offsets_of(partitions: object) -> dict[Partition, int]:
    """Return the offsets in the argument of a commit. It is left to the library to reject an invalid one."""
    given = partitions if isinstance(partitions, list) else ()
    return {
        (partition.topic, partition.partition): partition.offset
        for partition in given
        if isinstance(partition, TopicPartition) and partition.offset >= 0
    }


def _record_assigned(recorder: Recorder, partitions: Iterable[Partition]) -> None:
    """Add partitions that the consumer has just used to its assignment."""
    if not recorder.assignment.issuperset(partitions):
        recorder.assigned(recorder.assignment.union(partitions))
