"""The state keys of external producers, several of which may share a client ID.

    writers                        what each open connection has written to:
                                   [{client, producer_id, acks, broker, connection, partitions}]
    produced/orders-0/b1/7         how many records a broker's connection has appended

A producer is known by its producer ID. One that is not idempotent has the ID -1, and only its connections are known.
"""

from __future__ import annotations

from collections import defaultdict
from typing import NamedTuple

from fencepost.analysis.cluster.deleted_names import DeletedNames
from fencepost.analysis.cluster.handlers import Handlers
from fencepost.analysis.views.folds.frame import FrameBuilder
from fencepost.base.trace.clients import ClientDisconnected, ProduceAppended
from fencepost.base.trace.events import NodeFaulted, NodeStopped, Traced


class WritingConnection(NamedTuple):
    """A producer's connection to one broker."""

    client: str
    producer_id: int
    acks: int
    broker: str
    connection: int


class ProducerFold:
    """Follows which producer writes on each connection."""

    def __init__(self, out: FrameBuilder) -> None:
        self._out = out
        self._writers: dict[tuple[str, int], WritingConnection] = {}
        self._partitions: defaultdict[tuple[str, int], set[str]] = defaultdict(set)
        out.model.on_forget.append(self._forget)

    @property
    def handlers(self) -> Handlers:
        closing = ClientDisconnected.kind, NodeFaulted.kind, NodeStopped.kind
        return {ProduceAppended.kind: self._on_appended, **dict.fromkeys(closing, lambda *_: self._put())}

    def add(self, writer: WritingConnection, partition: str, records: int = 0) -> None:
        """Note that a connection has written to a partition."""
        out, key = self._out, (writer.broker, writer.connection)
        if not out.is_external(writer.client) or out.is_hidden(writer.client):
            return
        counter = f"produced/{partition}/{writer.broker}/{writer.connection}"
        out.put(counter, (out.state.get(counter) or 0) + records)
        if self._writers.get(key) != writer or partition not in self._partitions[key]:
            self._writers[key] = writer
            self._partitions[key].add(partition)
            self._put()

    def _forget(self, gone: DeletedNames) -> None:
        for partitions in self._partitions.values():
            partitions.difference_update([name for name in partitions if name.rpartition("-")[0] in gone.topics])
        self._put()

    def _on_appended(self, traced: Traced, event: ProduceAppended) -> None:
        if event.client not in self._out.cluster.clients:
            writer = WritingConnection(event.client, event.producer_id, event.acks, traced.node, event.connection)
            self.add(writer, f"{event.topic}-{event.partition}", event.count)

    def _put(self) -> None:
        out = self._out
        for key, writer in list(self._writers.items()):
            client = out.cluster.observed.get(writer.client)
            if client is None or key not in client.connections:
                del self._writers[key]
                for partition in self._partitions.pop(key):  # a broker that restarts reuses its connection numbers
                    out.put(f"produced/{partition}/{writer.broker}/{writer.connection}", None)
        writers = [
            {**writer._asdict(), "partitions": sorted(self._partitions[writer.broker, writer.connection])}
            for writer in sorted(self._writers.values())
        ]
        out.put("writers", writers or None)
