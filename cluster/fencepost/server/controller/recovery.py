"""A safeguard that elects a leader when both the ISR and the ELR are empty, like KIP-966's planned unclean recovery.

Brokers report their logs in heartbeats. Kafka would elect the last leader, so another replica wins only if its log
continues the last leader's. Of those logs, the one whose last record has the highest epoch wins, and then the longest.

The election always waits for the last leader. From its report on, it waits two session timeouts for the others: one
until a restarted broker may register, and one for it to report. A registration or a heartbeat of a missing replica
starts that wait again, and so does a controller failover.

If a log has lost synced data, it may have held the only copy of committed records. The partition then stays offline
until the file is restored or an operator requests an unclean election. A partition's only replica is elected
anyway, as in Kafka: no other log can be more complete, and none is truncated because of the election.
"""

from __future__ import annotations

from bisect import bisect_left
from collections.abc import Iterable, Mapping
from dataclasses import dataclass
from uuid import UUID

from msgspec.structs import replace

from fencepost.base.config.configs import Configs
from fencepost.base.ids import NO_EPOCH, NodeId, TopicId
from fencepost.rpc import controller_pb2 as rpc
from fencepost.server.controller.elections import Election
from fencepost.server.controller.leadership import Records, rules_for
from fencepost.server.controller.partition_change import change_partition
from fencepost.server.controller.sessions import BrokerSessions
from fencepost.server.metadata import MetadataImage, PartitionState
from fencepost.server.rules import clean_candidates

PartitionKey = tuple[TopicId, int]

_SESSIONS_TO_WAIT = 2


@dataclass(frozen=True, slots=True)
class _Report:
    broker_epoch: int
    log: rpc.ReplicaLog
    first_received_ms: int


class ReplicaLogs:
    """The logs that brokers have reported for leaderless partitions. This is soft state of the active controller."""

    def __init__(self, sessions: BrokerSessions) -> None:
        self._sessions = sessions
        self._reports: dict[PartitionKey, dict[NodeId, _Report]] = {}
        self._contact_ms: dict[NodeId, int] = {}

    def restart(self) -> None:
        """Discard all reports when this controller becomes active."""
        self._reports.clear()

    def on_contact(self, broker_id: NodeId, now_ms: int) -> None:
        """Note a broker's registration or heartbeat, because its report may follow.

        After a silence, its wait for the others starts again: this controller may have been paused or cut off.
        """
        if now_ms - self._contact_ms.get(broker_id, now_ms) >= self._sessions.timeout_ms:
            for reports in self._reports.values():
                reports.pop(broker_id, None)
        self._contact_ms[broker_id] = now_ms

    def record_reports(self, request: rpc.BrokerHeartbeatRequest, now_ms: int) -> tuple[PartitionKey, ...]:
        """Record the logs in a heartbeat, and return their partitions."""
        node = NodeId(request.broker_id)
        keys = tuple((UUID(bytes=log.topic_id), log.partition) for log in request.leaderless)
        for key, log in zip(keys, request.leaderless, strict=True):
            reports = self._reports.setdefault(key, {})
            known = reports.get(node)
            if known is None or (known.broker_epoch, known.log) != (request.broker_epoch, log):
                reports[node] = _Report(request.broker_epoch, log, now_ms)
        return keys

    def recover(self, image: MetadataImage, configs: Configs, keys: Iterable[PartitionKey], now_ms: int) -> Records:
        """Elect a leader for each of the partitions that has enough reports."""
        records: Records = ()
        for key in keys:
            topic = image.topic_by_id(key[0])
            partition = None if topic is None or key[1] >= len(topic.partitions) else topic.partitions[key[1]]
            if topic is None or partition is None or not _needs_recovery(partition):
                self._reports.pop(key, None)  # the broker's metadata is stale
                continue
            reports = self._valid_reports(key, partition, now_ms)
            if self._must_wait(image, partition, reports, now_ms):
                continue
            leader = _most_complete(partition, {node: report.log for node, report in reports.items()})
            rules = rules_for(image, configs, topic.name, election=Election.UNCLEAN)
            if leader is not None and rules.electable_in(partition)(leader):
                # Substitute it for the last known leader, which an unclean election prefers.
                record = change_partition(key[1], replace(partition, last_known_elr=(leader,)), rules)
                assert record is not None, "electing a leader must produce a record"
                records += (record,)
                del self._reports[key]
        return records

    def _valid_reports(self, key: PartitionKey, partition: PartitionState, now_ms: int) -> Mapping[NodeId, _Report]:
        """Return the reports that are still valid. A log does not change while its partition is leaderless."""
        return {
            node: report
            for node, report in self._reports[key].items()
            if node in partition.replicas
            and report.log.leader_epoch == partition.leader_epoch
            and self._sessions.is_valid(node, report.broker_epoch, now_ms)
        }

    def _must_wait(
        self, image: MetadataImage, partition: PartitionState, reports: Mapping[NodeId, _Report], now_ms: int
    ) -> bool:
        """Whether a replica that has not reported still has time to do so."""
        missing = [node for node in partition.replicas if node not in reports]
        if not missing:
            return False
        last_leader = next((reports[node] for node in partition.last_known_elr if node in reports), None)
        if last_leader is None:
            return True
        # A broker whose log directory has failed keeps sending heartbeats, but will never report.
        contacts_ms = [
            self._contact_ms[node]
            for node in missing
            if node in self._contact_ms and node in image.brokers
            if image.brokers[node].has_online_directory(partition.directory_of(node))
        ]
        waited_ms = now_ms - max([last_leader.first_received_ms, *contacts_ms])
        return waited_ms < _SESSIONS_TO_WAIT * self._sessions.timeout_ms


def _most_complete(partition: PartitionState, logs: Mapping[NodeId, rpc.ReplicaLog]) -> NodeId | None:
    """Return the replica with the most complete log, or None if even the best of several lacks flushed records."""

    def completeness(node: NodeId) -> tuple[bool, int, int, bool]:
        log = logs[node]
        continues_last_leader = all(_continues(log, logs[leader]) for leader in partition.last_known_elr)
        return continues_last_leader, log.last_epoch, log.end_offset, node in partition.last_known_elr

    best = max((node for node in partition.replicas if node in logs), key=completeness)
    has_all = logs[best].end_offset >= max(log.promised_offset for log in logs.values())
    is_only_replica = len(partition.replicas) == 1
    return best if has_all or is_only_replica else None


def _continues(log: rpc.ReplicaLog, prefix: rpc.ReplicaLog) -> bool:
    """Whether `log` is at least as long as `prefix`, and is not known to diverge from it.

    A higher epoch alone does not show that. A leader can commit records of epoch 1 without writing any of its own,
    while the deposed leader of epoch 2 has other records at their offsets.
    """
    if log.end_offset < prefix.end_offset:
        return False
    earlier_epochs = log.epochs[: bisect_left(log.epoch_starts, prefix.end_offset)]
    epoch = earlier_epochs[-1] if earlier_epochs else NO_EPOCH
    return epoch == prefix.last_epoch or NO_EPOCH in (epoch, prefix.last_epoch)


def _needs_recovery(partition: PartitionState) -> bool:
    return not partition.has_leader and not clean_candidates(partition.isr, partition.eligible_leader_replicas)
