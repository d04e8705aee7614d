"""Lists the records that a run's built-in producers sent, each with its times and its outcome."""

from __future__ import annotations

from collections.abc import Iterator
from functools import cache
from typing import TypedDict

from fencepost.analysis.clients.journeys import Journeys, reachable_topics
from fencepost.analysis.clients.model import Send
from fencepost.analysis.report.run_clock import RunClock
from fencepost.base.ids import TopicPartition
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
    arrived_s: float | None


RECORD_COLUMNS = tuple(RecordRow.__annotations__)


def records_of(run: Run) -> Iterator[RecordRow]:
    """Yield the records in the order in which they were sent, apart from probes."""
    clock, journeys = RunClock.of(run.trace), Journeys(run.trace)
    ends = _ChainEnds(journeys)
    for send in journeys.sends:
        if (record := send.record) is None or send.is_probe:
            continue
        stored_at = journeys.final_offsets(send)
        read_us, arrived_us = journeys.first_read_us(send), ends.arrived_us(send)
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
            outcome=run.unread_outcomes.get((send.partition, record.value), "stored" if stored_at else "unknown"),
            copies=len(stored_at),
            arrived_s=None if arrived_us is None else clock.seconds(arrived_us),
        )


class _ChainEnds:
    """The groups and consumers at which chains end, which are those that write nothing."""

    def __init__(self, journeys: Journeys) -> None:
        self._journeys = journeys
        readers = {name: workload for name, workload in journeys.workloads.items() if workload.reads}
        self._copiers = {name for name, workload in readers.items() if workload.writes}
        self._links = {(topic, readers[name].writes) for name in self._copiers for topic in readers[name].read_topics}
        self._ends = {name: workload for name, workload in readers.items() if not workload.writes}
        self._awaited = cache(self._ends_of)

    def arrived_us(self, send: Send) -> int | None:
        """Return when every end had first processed a record or a copy of it, or None unless all of them have."""
        first_us: dict[str, int] = {}
        for time_us, reader, _ in self._journeys.arrivals(send, self._copiers, self._ends):
            end = self._ends[reader].group or reader
            first_us[end] = min(time_us, first_us.get(end, time_us))
        awaited = self._awaited(send.partition)
        return max(map(first_us.__getitem__, awaited), default=None) if awaited <= first_us.keys() else None

    def _ends_of(self, key: TopicPartition) -> set[str]:
        """Return the ends of a partition's chains. If its topic is copied, a reader on the way is no end."""
        topics = reachable_topics([key.topic], self._links)
        copied = {topic for topic, _ in self._links}
        read = topics.intersection(topic for end in self._ends.values() for topic in end.read_topics)
        last = read - copied or read
        return {
            end.group or name
            for name, end in self._ends.items()
            if last.intersection(end.read_topics)
            if key.topic not in end.read_topics or end.partition in (-1, key.partition)
        }
