"""Requests for one whole record, and for the replicas that hold it."""

from __future__ import annotations

from typing import Any

from fencepost.base.ids import TopicPartition
from fencepost.lab.errors import LabError
from fencepost.ui.console.connection import ClusterConnection
from fencepost.ui.console.fields import FieldDecoder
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
        reader, decoder = cluster.reader(self.key), FieldDecoder(self.registry)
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
                    "key": decoder.whole(record.key),
                    "value": decoder.whole(record.value),
                    "headers": [[name, decoder.whole(value, is_header=True)] for name, value in record.headers],
                }
        return {"absence": "compacted"}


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
