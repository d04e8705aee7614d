"""Requests for one whole record, for the replicas that hold it, and for the starts of several records."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterator
from contextlib import suppress
from itertools import groupby
from typing import Any

from pydantic import Field

from fencepost.base.ids import TopicPartition
from fencepost.lab.errors import LabError
from fencepost.protocol.records import Record
from fencepost.tools.records.partition_reader import PartitionReader
from fencepost.ui.console.connection import ClusterConnection
from fencepost.ui.console.fields import id_header_of
from fencepost.ui.console.requests import ConsoleRequest, Int32, Int64, TopicName


class _AtPlace(ConsoleRequest):
    """Offsets are reused after a truncation, so a record is identified by its leader epoch too."""

    topic: TopicName
    partition: Int32
    offset: Int64
    epoch: int

    @property
    def key(self) -> TopicPartition:
        return TopicPartition(self.topic, self.partition)

    @property
    def offsets(self) -> range:
        return range(self.offset, self.offset + 1)


class RecordContent(_AtPlace):
    """A record's key, value and headers, or why the leader has no such record."""

    registry: str = ""

    def respond(self, cluster: ClusterConnection) -> dict[str, Any]:
        reader, decoder = cluster.reader(self.key), cluster.decoder(self.registry)
        log = reader.bounds()
        if self.offset not in log:
            return {"absence": "deleted" if self.offset < log.start else "beyond"}
        for batch in reader.forwards(self.offsets):
            if batch.header.leader_epoch != self.epoch:
                return {"absence": "replaced"}
            if batch.header.is_control:
                return {"absence": "marker"}
            for record in batch.records(self.offsets):
                return {
                    "timestamp": record.timestamp,
                    "transaction": batch.transaction,
                    "key": decoder.whole(record.key, id_header_of(record, "key")),
                    "value": decoder.whole(record.value, id_header_of(record, "value")),
                    "headers": [[name, decoder.whole(value, is_header=True)] for name, value in record.headers],
                }
        return {"absence": "compacted"}


class RecordExcerpts(ConsoleRequest):
    """The key and value at each place, as in a row of a page, or null if the leader does not serve that record."""

    places: list[tuple[TopicName, Int32, Int64, int]] = Field(max_length=500)
    """The topic, partition, offset and leader epoch of each record."""
    registry: str = ""

    def respond(self, cluster: ClusterConnection) -> dict[str, Any]:
        decoder = cluster.decoder(self.registry)
        wanted = defaultdict[TopicPartition, set[int]](set)
        for topic, partition, offset, _ in self.places:
            wanted[TopicPartition(topic, partition)].add(offset)
        found = {}
        for key, offsets in wanted.items():
            with suppress(LabError):  # the partition is offline or deleted, which the views show
                for epoch, record in _records_at(cluster.reader(key), offsets):
                    found[*key, record.offset, epoch] = decoder.excerpts(record)
        return {"records": [found.get(place) for place in self.places]}


def _records_at(reader: PartitionReader, offsets: set[int]) -> Iterator[tuple[int, Record]]:
    """Yield the records at some offsets, each with its leader epoch. Consecutive offsets are fetched together."""
    log = reader.bounds()
    present = sorted(offset for offset in offsets if offset in log)
    for _, group in groupby(enumerate(present), key=lambda pair: pair[1] - pair[0]):
        consecutive = [offset for _, offset in group]
        run = range(consecutive[0], consecutive[-1] + 1)
        for batch in reader.forwards(run):
            if not batch.header.is_control:
                yield from ((batch.header.leader_epoch, record) for record in batch.records(run))


class RecordCopies(_AtPlace):
    """Whether each replica serves a record: stored, replaced, compacted, absent, or unknown if it cannot be read."""

    def respond(self, cluster: ClusterConnection) -> dict[str, Any]:
        cluster.partitions(*self.key)
        replicas = cluster.layout[self.topic][self.partition].replica_nodes
        return {
            "copies": {
                cluster.names[node_id]: self._copy_on(cluster, node_id)
                for node_id in replicas
                if node_id in cluster.names
            }
        }

    def _copy_on(self, cluster: ClusterConnection, replica: int) -> str:
        try:
            batch = cluster.reader(self.key, replica).batch_at(self.offset)
        except LabError:
            return "unknown"
        if batch is None:
            return "absent"
        if batch.header.base_offset > self.offset:
            return "compacted"
        if batch.header.leader_epoch != self.epoch:
            return "replaced"
        return "stored" if batch.header.is_control or list(batch.records(self.offsets)) else "compacted"
