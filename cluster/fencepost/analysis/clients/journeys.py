"""Follows the records of built-in producers through copiers. The name of a copy begins with that of its origin."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Collection, Iterable, Iterator, Sequence
from typing import NamedTuple

from fencepost.analysis.clients.activity import Clients
from fencepost.analysis.clients.copy_names import original_name
from fencepost.analysis.clients.model import Delivery, Send
from fencepost.base.ids import TopicPartition
from fencepost.base.own_clients import READER
from fencepost.base.trace.events import RecordConsumed, Traced
from fencepost.base.trace.selection import select
from fencepost.base.trace.shares import ShareRecordProcessed
from fencepost.base.trace.waits import WorkloadStarted

Path = tuple[Send, ...]
"""The send of a record, followed by the send of a copy of it for each copier on its way."""


_Identity = tuple[TopicPartition, str]
"""A record's name alone is not enough, because a user's program may copy it to another topic."""


class Arrival(NamedTuple):
    """A client finished the last record of a path. A `transact` copier has finished it once it has committed a copy."""

    time_us: int
    reader: str
    path: Path


def name_of(send: Send) -> str:
    """Return the unique name of a built-in producer's record."""
    assert send.record is not None
    return send.record.value


def reachable_topics(first: Iterable[str], links: Collection[tuple[str, str]]) -> set[str]:
    """Return some topics, and those that any number of links lead to from them."""
    topics = list(first)
    for topic in topics:  # the list grows
        topics += (target for source, target in links if source == topic and target not in topics)
    return set(topics)


class Journeys:
    """What the built-in clients of a trace sent, copied and processed, by their own reports."""

    def __init__(self, trace: Sequence[Traced]) -> None:
        self.sends: list[Send] = []
        self._final_offsets: defaultdict[_Identity, set[int]] = defaultdict(set)
        self._first_read_us: dict[_Identity, int] = {}
        self.read_back: set[str] = set()
        """The topics in which the final read found any record."""
        self._copies: defaultdict[str, list[Send]] = defaultdict(list)
        self._reads: defaultdict[str, list[tuple[int, str]]] = defaultdict(list)
        self.workloads = {start.node: start.event for start in select(trace, WorkloadStarted)}
        """By name: the latest settings of each client that has run."""
        clients = Clients()
        clients.on.called.append(self._on_called)
        clients.on.ended.append(self._on_ended)
        clients.on.delivered.append(self._on_delivered)
        clients.follow(trace)

    def final_offsets(self, send: Send) -> set[int]:
        """Return where the final read found a record."""
        return self._final_offsets.get((send.partition, name_of(send)), set())

    def first_read_us(self, send: Send) -> int | None:
        """Return when a consumer outside a share group first processed a record."""
        return self._first_read_us.get((send.partition, name_of(send)))

    def paths(self, origin: Send, copiers: Collection[str]) -> Iterator[Path]:
        """Yield the path of a record, and of each copy that some copiers have tried to make of it, shortest first."""
        paths: list[Path] = [(origin,)]
        for path in paths:  # the list grows
            yield path
            copies = self._copies.get(name_of(path[-1]), ())
            paths += ((*path, copy) for copy in copies if copy.producer.name in copiers)

    def arrivals(self, origin: Send, copiers: Collection[str], readers: Collection[str]) -> Iterator[Arrival]:
        """Yield each time at which one of some readers finished a record or a copy of it."""
        for path in self.paths(origin, copiers):
            reads = self._reads.get(name_of(path[-1]), ())
            yield from (Arrival(time_us, reader, path) for time_us, reader in reads if reader in readers)

    def _on_called(self, send: Send) -> None:
        if send.record is not None:
            self.sends.append(send)
            if original := self._original_of(send):
                self._copies[original].append(send)

    def _on_ended(self, send: Send) -> None:
        if send.is_acknowledged and send.producer.transactional_id and (original := self._original_of(send)):
            self._reads[original].append((send.ended_us, send.producer.name))

    def _original_of(self, send: Send) -> str | None:
        workload = self.workloads.get(send.producer.name)
        return original_name(send.record.value) if send.record and workload and workload.reads else None

    def _on_delivered(self, delivery: Delivery) -> None:
        event = None if delivery.traced is None else delivery.traced.event
        if not isinstance(event, RecordConsumed | ShareRecordProcessed) or delivery.acknowledgement == "release":
            return
        if isinstance(event, RecordConsumed) and event.final:
            self._final_offsets[delivery.partition, event.value].add(event.offset)
            self.read_back.add(event.topic)
        elif delivery.consumer.name != READER:
            self._reads[event.value].append((delivery.time_us, delivery.consumer.name))
            if not delivery.share_group:
                self._first_read_us.setdefault((delivery.partition, event.value), delivery.time_us)
