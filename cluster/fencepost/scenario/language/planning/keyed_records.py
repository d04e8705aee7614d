"""How the trace identifies records, and which topics require keys.

Each record has a name that is unique in its run. Usually the value is the name. If it is not (tombstones, padded or
serialized values), the name travels in a header.
"""

from __future__ import annotations

from typing import Any

from fencepost.base.config.configs import Configs
from fencepost.base.trace.events import RecordConsumed
from fencepost.lab import ClusterSpec

NAME_HEADER = "name"
_ESCAPE_INVALID_BYTES = "backslashreplace"


def name_of(record: Any) -> str:
    """Return the name of a consumed record. A later header of the same name is the user's own."""
    name = dict(reversed(record.headers)).get(NAME_HEADER, record.value) if record.headers else record.value
    return name.decode("utf-8", _ESCAPE_INVALID_BYTES) if name else ""


def key_text(key: bytes | None) -> str:
    """Return a key as the trace has it."""
    return key.decode("utf-8", _ESCAPE_INVALID_BYTES) if key else ""


def consumed(record: Any, *, final: bool = False, committed_only: bool = False) -> RecordConsumed:
    """Return the trace event for a consumed record."""
    key = record.key
    return RecordConsumed(
        record.topic,
        record.partition,
        record.offset,
        name_of(record),
        final,
        committed_only,
        key_text(key),
        key is not None and record.value is None,
    )


def compacted_topics(spec: ClusterSpec) -> tuple[str, ...]:
    """Return the topics that reject records without keys."""
    broker = Configs.of(spec.properties, spec.profile)
    policies = {topic.name: broker.for_topic(topic.configs).text("log.cleanup.policy") for topic in spec.topics}
    return tuple(name for name, policy in policies.items() if "compact" in policy.split(","))
