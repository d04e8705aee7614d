"""Lists the records that a run's built-in producers sent, each with its times and its outcome."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from typing import NamedTuple, TypedDict

from fencepost.analysis.clients.activity import Clients
from fencepost.analysis.clients.model import Delivery, Send
from fencepost.analysis.report.run_clock import RunClock
from fencepost.base.ids import TopicPartition
from fencepost.base.own_clients import READER
from fencepost.base.trace.events import Traced
from fencepost.scenario.run.phases.runner import Run


class RecordRow(TypedDict):
    """One record. Times are seconds since the faults began. docs/reference/experiments.md describes the fields."""

    client: str
    topic: str
    partition: int | None
    offset: int | None
    key: str | None
    value: str
    sent_s: float
    ended_s: float | None
    read_s: float | None
    send: str
    error: str
    outcome: str
    copies: int


RECORD_COLUMNS = tuple(RecordRow.__annotations__)


class _Activity(NamedTuple):
    """The sends, and by partition and value: when a record was first read, and where the final read found it."""

    sends: list[Send]
    first_read_us: dict[tuple[TopicPartition, str], int]
    final_offsets: dict[tuple[TopicPartition, str], set[int]]


def records_of(run: Run) -> Iterator[RecordRow]:
    """Yield the records in the order in which they were sent, apart from probes."""
    clock, activity = RunClock.of(run.trace), _activity(run.trace)
    for send in activity.sends:
        if (record := send.record) is None or send.is_probe:
            continue
        identity = send.partition, record.value
        stored_at, read_us = activity.final_offsets.get(identity, set()), activity.first_read_us.get(identity)
        yield RecordRow(
            client=send.producer.name,
            topic=record.topic,
            partition=record.partition if record.partition >= 0 else None,
            offset=send.offset if send.offset >= 0 else min(stored_at, default=None),
            key=record.key or None,
            value=record.value,
            sent_s=clock.seconds(send.called_us),
            ended_s=clock.seconds(send.ended_us) if send.outcome else None,
            read_s=None if read_us is None else clock.seconds(read_us),
            send=send.outcome or "pending",
            error=send.error,
            outcome=run.unread_outcomes.get(identity, "stored" if stored_at else "unknown"),
            copies=len(stored_at),
        )


def _activity(trace: Sequence[Traced]) -> _Activity:
    activity = _Activity([], {}, {})

    def on_delivered(delivery: Delivery) -> None:
        if (record := delivery.record) is None:
            return
        if record.final:
            activity.final_offsets.setdefault((delivery.partition, record.value), set()).add(record.offset)
        elif delivery.consumer.name != READER:
            activity.first_read_us.setdefault((delivery.partition, record.value), delivery.time_us)

    clients = Clients()
    clients.on.called.append(activity.sends.append)
    clients.on.delivered.append(on_delivered)
    clients.follow(trace)
    return activity
