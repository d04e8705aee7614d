"""Where the IDs of inputs were seen on their way, apart from the stored output. `numbers` are those of the inputs."""

from __future__ import annotations

from collections.abc import Callable, Iterable, Sequence
from dataclasses import dataclass, field
from typing import NamedTuple

from msgspec.structs import replace

from fencepost.base.trace.event import Traced
from fencepost.base.trace.histories import SendFailed
from fencepost.base.trace.programs import BatchReceived
from fencepost.protocol.records.traced import received_records
from fencepost.service.recording.records import ServiceRecord


class SentBatch(NamedTuple):
    """The first arrival of a batch at a broker, with the inputs of each record. It has none if it was unreadable."""

    time_us: int
    node: str
    event: BatchReceived
    numbers: Sequence[tuple[int, ...]]


class FailedSend(NamedTuple):
    """A send that raised an error in the producer `node`."""

    time_us: int
    node: str
    topic: str
    error: str
    numbers: tuple[int, ...]


class LogLine(NamedTuple):
    """A line of the service's log, dated by when it was read. `source` names the process if there are several."""

    time_us: int
    source: str
    text: str
    number: int


class SinkRequest(NamedTuple):
    """A request to a sink. It has no effect if it was rejected, or if it repeated an idempotency key."""

    time_us: int
    sink: str
    method_and_path: str
    status: int
    has_effect: bool
    numbers: tuple[int, ...]


@dataclass(slots=True)
class IdObservations:
    """Recordings from before release 0.4.0 have none."""

    batches: list[SentBatch] = field(default_factory=list)
    log_lines: list[LogLine] = field(default_factory=list)
    requests: list[SinkRequest] = field(default_factory=list)
    failed_sends: list[FailedSend] = field(default_factory=list)
    processes: dict[int, str] = field(default_factory=dict)
    """If the service has several processes: their names, by the local port of each connection."""


def sent_batches(
    received: Iterable[Traced[BatchReceived]], numbers_of: Callable[[ServiceRecord], tuple[int, ...]]
) -> list[SentBatch]:
    """Return each distinct batch, with its inputs in place of its content."""
    batches: dict[tuple[str, int, int], SentBatch] = {}
    for traced in received:
        event = traced.event
        if (key := (event.topic, event.partition, event.checksum)) not in batches:
            records = received_records(event) or ()
            numbers = [
                numbers_of(ServiceRecord(record.key, record.value, record.headers, event.topic)) for record in records
            ]
            batches[key] = SentBatch(traced.time_us, traced.node, replace(event, content=""), numbers)
    return list(batches.values())


def failed_sends(
    failures: Iterable[Traced[SendFailed]], numbers_of: Callable[[ServiceRecord], tuple[int, ...]]
) -> list[FailedSend]:
    """Return each failed send, with its inputs in place of its record."""
    failed = []
    for traced in failures:
        send = traced.event
        headers = tuple((name, value.encode("latin-1")) for name, value in send.headers)
        record = ServiceRecord(send.key.encode("latin-1"), send.value.encode("latin-1"), headers, send.topic)
        failed.append(FailedSend(traced.time_us, traced.node, send.topic, send.error, numbers_of(record)))
    return failed
