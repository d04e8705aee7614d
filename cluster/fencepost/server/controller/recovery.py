"""Unclean recovery (KIP-966): elects a leader when both the ISR and the ELR are empty.

Brokers report their logs in heartbeats, and the most complete log wins once all replicas have reported. As in Kafka,
the last leader may return without the others, but only after a wait: they may be restarting too, and its own log may be
the damaged one.

If a log has lost synced data, it may have held the only copy of committed records. The partition then stays offline
until the file is restored or an operator requests an unclean election.
"""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from uuid import UUID

from msgspec.structs import replace

from fencepost.base.config.configs import Configs
from fencepost.base.ids import NodeId, TopicId
from fencepost.rpc import controller_pb2 as rpc
from fencepost.server.controller.elections import Election
from fencepost.server.controller.leadership import Records, rules_for
from fencepost.server.controller.partition_change import change_partition
from fencepost.server.controller.sessions import BrokerSessions
from fencepost.server.metadata import MetadataImage, PartitionState

PartitionKey = tuple[TopicId, int]


class ReplicaLogs:
    """What brokers said of the logs of leaderless partitions: soft state of the active controller."""

    def __init__(self, sessions: BrokerSessions) -> None:
        self._sessions = sessions
        self._told: dict[PartitionKey, dict[NodeId, tuple[int, rpc.ReplicaLog]]] = {}  # with the broker's epoch

    def restart(self) -> None:
        """Forget everything: this controller was not active for a while."""
        self._told.clear()

    def hear(self, request: rpc.BrokerHeartbeatRequest) -> tuple[PartitionKey, ...]:
        """Take note of what a heartbeat says; return the partitions that it is about."""
        keys = tuple((UUID(bytes=log.topic_id), log.partition) for log in request.leaderless)
        for key, log in zip(keys, request.leaderless, strict=True):
            self._told.setdefault(key, {})[NodeId(request.broker_id)] = request.broker_epoch, log
        return keys

    def recover(self, image: MetadataImage, configs: Configs, keys: Iterable[PartitionKey], now_ms: int) -> Records:
        """Elect leaders for those of the partitions of whose replicas enough is known."""
        records: Records = ()
        for key in keys:
            topic = image.topic_by_id(key[0])
            partition = None if topic is None or key[1] >= len(topic.partitions) else topic.partitions[key[1]]
            if topic is None or partition is None or not _needs_recovery(partition):
                self._told.pop(key, None)  # the broker has old metadata
                continue
            leader = self._most_complete(partition, self._logs(key, partition, now_ms), now_ms)
            if leader is not None and image.is_active(leader):
                # It takes the place of the last leader, whom all elections but a clean one let return.
                rules = rules_for(image, configs, topic.name, election=Election.UNCLEAN)
                record = change_partition(key[1], replace(partition, last_known_elr=(leader,)), rules)
                assert record is not None, "a partition that had no leader has one"
                records += (record,)
                del self._told[key]
        return records

    def _logs(self, key: PartitionKey, partition: PartitionState, now_ms: int) -> Mapping[NodeId, rpc.ReplicaLog]:
        """Return what is still true of what was told: a log rests until its partition has a leader."""
        return {
            node: log
            for node, (broker_epoch, log) in self._told[key].items()
            if node in partition.replicas
            and log.leader_epoch == partition.leader_epoch
            and self._sessions.is_valid(node, broker_epoch, now_ms)
        }

    def _most_complete(
        self, partition: PartitionState, logs: Mapping[NodeId, rpc.ReplicaLog], now_ms: int
    ) -> NodeId | None:
        """Return whose log leads; None while another may be more complete, or when none has what there was."""
        missing = [node for node in partition.replicas if node not in logs]
        if missing and not any(node in logs for node in partition.last_known_elr):
            return None
        if any(self._sessions.may_return(node, now_ms) for node in missing):
            return None

        def completeness(node: NodeId) -> tuple[int, int, bool]:
            return logs[node].last_epoch, logs[node].end_offset, node in partition.last_known_elr

        best = max((node for node in partition.replicas if node in logs), key=completeness)
        has_all = logs[best].end_offset >= max(log.promised_offset for log in logs.values())
        return best if has_all else None


def _needs_recovery(partition: PartitionState) -> bool:
    return not (partition.has_leader or partition.isr or partition.eligible_leader_replicas)
