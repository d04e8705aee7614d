"""Spell a client setting as the service's Kafka library does."""

from __future__ import annotations

from typing import Literal

from fencepost.base.trace.clients import ClientConnected
from fencepost.service.recording.activity import Activity

Remedy = Literal["acks", "idempotence", "earliest", "read-committed", "manual-commit"]

KAFKA_GO = "segmentio/kafka-go"

_PROPERTIES: dict[Remedy, str] = {
    "acks": "acks=all",
    "idempotence": "enable.idempotence=true",
    "earliest": "auto.offset.reset=earliest",
    "read-committed": "isolation.level=read_committed",
    "manual-commit": "enable.auto.commit=false",
}
_KEYWORDS: dict[Remedy, str] = {
    "acks": 'acks="all"',
    "idempotence": "enable_idempotence=True",
    "earliest": 'auto_offset_reset="earliest"',
    "read-committed": 'isolation_level="read_committed"',
    "manual-commit": "enable_auto_commit=False",
}
_LIBRARIES: dict[str, dict[Remedy, str]] = {
    "aiokafka": _KEYWORDS,
    "kafka-python": _KEYWORDS,
    "kafkajs": {
        "acks": "acks: -1",
        "idempotence": "idempotent: true",
        "earliest": "fromBeginning: true",
        "read-committed": "readUncommitted: false",
        "manual-commit": "autoCommit: false",
    },
    KAFKA_GO: {
        "acks": "RequiredAcks: kafka.RequireAll",
        "earliest": "StartOffset: kafka.FirstOffset",
    },
    "sarama": {
        "acks": "Producer.RequiredAcks = WaitForAll",
        "idempotence": "Producer.Idempotent = true",
        "earliest": "Consumer.Offsets.Initial = OffsetOldest",
        "read-committed": "Consumer.IsolationLevel = ReadCommitted",
        "manual-commit": "Consumer.Offsets.AutoCommit.Enable = false",
    },
}
"""By the start or the import path of a library's software name or, if it reports none, of its default client ID."""


def uses(activity: Activity, library: str) -> bool:
    """Whether the program has connected with a library.

    A client that reports no software name is recognized by its client ID, which by default often names the library.
    """
    names = ((connected.software or connected.client).lower() for connected in activity.events(ClientConnected))
    return any(name.startswith(library) or f"/{library}" in name for name in names)


def setting(activity: Activity, remedy: Remedy) -> str:
    """Return a setting for the program's library. Kafka's property names are the default."""
    connections = activity.events(ClientConnected)
    for library, spellings in _LIBRARIES.items():
        if remedy in spellings and uses(activity, library):
            return spellings[remedy]
    # Java and librdkafka report their software. KafkaJS with a custom client ID cannot be recognized.
    is_unidentified = connections and not any(connected.software for connected in connections)
    return _PROPERTIES[remedy] + (" (or your library's equivalent)" if is_unidentified else "")


def reset_remedy(activity: Activity) -> str:
    """Return the fix for a consumer that had no committed offset, and started at the latest one."""
    earliest = setting(activity, "earliest")
    if activity.committed_topics():
        return f"set {earliest}."
    return (
        f"it committed no offsets. Commit them in a consumer group, and set {earliest}. "
        "Without commits, that setting repeats the whole topic at every start."
    )
