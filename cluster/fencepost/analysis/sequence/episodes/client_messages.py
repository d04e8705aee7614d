"""What the diagrams of a write and of a read share: the signs that a client is in trouble."""

from __future__ import annotations

from collections.abc import Collection, Iterable, Iterator

from fencepost.analysis.sequence.conversation import Conversation
from fencepost.analysis.sequence.episodes.episode import Events, part_of
from fencepost.base.trace.clients import LoginFailed
from fencepost.base.trace.waits import ConnectionFailed, WorkloadFailed
from fencepost.protocol.capture.message import DELIVERED, CapturedMessage, errors_in, partitions_in

_ROUTINE_ERRORS = ("MEMBER_ID_REQUIRED", "CONCURRENT_TRANSACTIONS")


def errors_for(message: CapturedMessage, partition: str) -> list[str]:
    """Return a response's errors, except those of other partitions and those that are a step of the protocol."""
    if message.api == "ApiVersions":
        return []
    has_partitions = any(partitions_in(message.fields))
    errors = errors_in(part_of(message, partition) if has_partitions else message.fields)
    return [error for error in errors if error not in _ROUTINE_ERRORS]


def is_setback(message: CapturedMessage, partition: str) -> bool:
    """Whether a message was stopped, delayed by a fault, or throttled, or has an error."""
    if message.outcome != DELIVERED or message.fault or message.field("throttle_time_ms"):
        return True
    return bool(errors_for(message, partition))


def new_leaders(
    messages: Iterable[CapturedMessage], partition: str, leader_id: int | None
) -> Iterator[CapturedMessage]:
    """Yield the Metadata responses from which a client learned that a partition's leader had changed."""
    for message in messages:
        if message.api == "Metadata" and message.outcome == DELIVERED:
            previous, leader_id = leader_id, part_of(message, partition).get("leader_id", leader_id)
            if previous not in (None, leader_id):
                yield message


def client_failures(conversation: Conversation, clients: Collection[str], start_us: int, end_us: int) -> Events:
    """Return the failed connections and logins of some clients, and the problems that they reported."""
    events = conversation.events(start_us, end_us, ConnectionFailed, WorkloadFailed, LoginFailed)
    return [
        traced
        for traced in events
        if (traced.event.client if isinstance(traced.event, LoginFailed) else traced.node) in clients
    ]
