"""The arguments of `processed(...)`, which are the same in a simulated test, on real brokers and over HTTP."""

from __future__ import annotations

from collections.abc import Collection, Mapping
from inspect import isroutine

from fencepost.base.ids import TopicPartition
from fencepost.base.trace.clients import RecordProcessed
from fencepost.base.trace.recorder import checksum_of
from fencepost.lab.errors import USAGE, LabError

_FIELDS = ("topic", "partition", "offset")
_OFFSET_MAX = 2**63 - 1
_USAGE = 'processed() takes one consumed record, or a topic, partition and offset, such as processed("orders", 0, 17)'


def processed_event(record: object, partition: int | None, offset: int | None, group: str) -> RecordProcessed:
    """Return the event for a client library's record, or for a topic with a partition and an offset.

    Raises TypeError for anything else, and ValueError for a position that no record can have.
    """
    if isinstance(record, str):
        position: tuple[object, ...] = (record, partition, offset)
    elif partition is not None or offset is not None:
        raise TypeError(f"{_USAGE}, not both")
    else:
        position = _position_of(record)
    if not isinstance(group, str):
        raise TypeError(f"processed() takes the group ID as a string, not {group!r}")
    match position:
        case (str(topic), int(index), int(number)) if bool not in (type(index), type(number)):
            if index < 0 or not 0 <= number <= _OFFSET_MAX:
                raise ValueError(f"processed(): no record is at {topic}-{index}@{number}")
            return RecordProcessed(group, topic, index, number, *_identity_of(record))
    raise TypeError(f"{_USAGE}; it got {position if isinstance(record, str) else type(record).__name__}")


def require_partition(event: RecordProcessed, partitions: Collection[TopicPartition]) -> None:
    """Raise LabError (usage) for a report about an unknown partition, which no check would ever see."""
    partition = TopicPartition(event.topic, event.partition)
    if partition not in partitions:
        remedy = "Report the topic and partition from which the record was consumed."
        raise LabError(f"There is no partition {str(partition)!r}.", remedy, USAGE)


def _identity_of(record: object) -> tuple[int, int]:
    """Return a record's timestamp and checksum, each -1 if it is not known."""
    if isinstance(record, Mapping):
        timestamp, checksum = record.get("timestamp"), record.get("checksum")
    else:
        fields = (getattr(record, name, "") for name in ("timestamp", "key", "value"))
        timestamp, key, value = (field() if isroutine(field) else field for field in fields)
        checksum = checksum_of(key, value)
    match timestamp:
        case (_, int(milliseconds)):  # confluent-kafka puts the timestamp's type first
            timestamp = milliseconds
    return _number(timestamp), _number(checksum)


def _number(value: object) -> int:
    return value if type(value) is int and 0 <= value <= _OFFSET_MAX else -1


def _position_of(record: object) -> tuple[object, ...]:
    if isinstance(record, Mapping):
        return tuple(record.get(name) for name in _FIELDS)
    if isinstance(record, tuple) and not hasattr(record, "topic"):
        return record
    if not all(hasattr(record, name) for name in _FIELDS):
        return ()
    error = getattr(record, "error", None)
    if callable(error) and error() is not None:  # confluent-kafka delivers errors as messages, with an offset
        raise ValueError(f"processed(): this message is an error, not a record: {error()}")
    # aiokafka and kafka-python have attributes, and confluent-kafka has methods.
    values = (getattr(record, name) for name in _FIELDS)
    return tuple(value() if callable(value) else value for value in values)
