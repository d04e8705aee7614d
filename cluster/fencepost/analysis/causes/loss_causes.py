"""Name the event that removed a record from a log, if Kafka permits that under the configuration of that moment.

acks=0 explains a record only if it was not committed, and no later batch of its client was deleted. Retention must have
been due. If disks were lost, but the new leader's own was spared, the cause is the unclean election.
"""

from __future__ import annotations

from collections.abc import Collection, Iterable, Iterator
from dataclasses import replace
from math import inf

from msgspec import structs

from fencepost.analysis.causes.contract import (
    ACKS_0,
    ACKS_1,
    COMMITTED_LOST,
    DELETE_RECORDS,
    LAST_LEADER,
    RETENTION,
    TOPIC_DELETED,
    Circumstances,
    PermittedAnomaly,
    permission,
)
from fencepost.analysis.causes.facts import (
    DisksFaulted,
    ElectedUncleanly,
    LogDeleted,
    Reference,
    TookOver,
    TopicRemoved,
)
from fencepost.analysis.causes.safeguards import ignored_replica
from fencepost.analysis.clients.ledger import LedgerBatch
from fencepost.analysis.cluster.setting import ClientSetting, Setting, TopicSetting
from fencepost.analysis.logs.timeline import Deletion, DiskEvent, DiskFault, Leadership, LogTimeline, PartitionLog
from fencepost.base.ids import TopicPartition
from fencepost.base.trace.events import (
    LogStartMoved,
    NodeFaulted,
    PartitionMetadataApplied,
    PartitionRoleChanged,
    StepFired,
    TopicDeleted,
    TraceEvent,
)
from fencepost.base.units import US_PER_SECOND

STRICT_CLIENT = ClientSetting(isolation="read_committed")
"""A client whose own configuration permits nothing."""


_CLOCK_TOLERANCE_MS = 50
"""Retention uses the wall clock, but the trace uses a monotonic clock."""


def first_permission(candidates: Iterable[PermittedAnomaly | None]) -> PermittedAnomaly | None:
    """Return the first candidate that is not None."""
    return next(filter(None, candidates), None)


class LossCauses:
    """Explains losses from the timeline of one run. Events are dated in seconds since `start_us`."""

    def __init__(self, timeline: LogTimeline, setting: Setting, start_us: int) -> None:
        self._timeline = timeline
        self._setting = setting
        self._start_us = start_us

    def at(self, time_us: int, *kinds: type[TraceEvent], node: str = "", **fields: object) -> Reference:
        """Refer to the events of some kinds at a time. As text, the reference is `at 1.250s`."""
        return Reference(time_us, (time_us - self._start_us) / US_PER_SECOND, kinds, node, tuple(fields.items()))

    def took_over(self, partition: TopicPartition, leader: Leadership, offset: int) -> TookOver:
        """Return the fact that a leader started without an offset."""
        when = self.at(leader.began_us, PartitionRoleChanged, node=leader.node, **partition._asdict())
        return TookOver(when, partition, offset)

    def dropped(self, log: PartitionLog, appender: Leadership, offset: int, acks: int = -1) -> PermittedAnomaly | None:
        """Explain why an election dropped the record that `appender` appended at an offset.

        acks=0 or acks=1 explains that only for a record that was never committed. Otherwise, and with acks=all (-1), it
        takes a disk fault, an unclean election or legacy behavior. Nothing explains a loss that the safeguards
        promise to prevent.
        """
        successors = log.droppers(appender, offset)  # each leader that lacked what its predecessor had
        if any(ignored_replica(self._timeline, log, appender, successor, offset) for successor in successors):
            return None
        for successor in successors:
            if acks != -1 and not log.was_committed(appender, offset):
                cause: PermittedAnomaly | None = ACKS_1 if acks == 1 else ACKS_0
            else:
                predecessor = log.leaders[log.leaders.index(successor) - 1]
                elections = range(predecessor.epoch + 1, successor.epoch + 1)
                appended_us = appender.appended_us(offset)
                cause = self._committed_loss_cause(
                    log, appender.node, appended_us, successor.began_us, elections, successor=successor.node
                )
            if cause is not None:
                return cause.because(self.took_over(log.key, log.first_without(appender, offset, successor), offset))
        return None

    def rewritten(
        self, partition: TopicPartition, offset: int, until_us: int, incarnation: int | None = None
    ) -> PermittedAnomaly | None:
        """Explain why a committed record at an offset was gone by a time, so that the offset could be reused.

        The deletion of a topic explains nothing that happened within one `incarnation`. Without that, a loss in a later
        topic comes before the deletion of an earlier one.
        """
        for log in reversed(self._timeline.logs_in(partition, incarnation)):
            for appender in log.appenders(offset):
                if incarnation is None and log.removal is not None and log.removal.time_us <= until_us:
                    return self._deletion_cause(log, log.removal)
                # Every later leader is considered, because the first one without the record may learn of its election
                # only after the next one has taken over.
                is_gone = any(
                    leader.began_us <= until_us and not has_record
                    for leader, has_record in log.possession(appender, offset)
                )
                if is_gone and log.was_committed(appender, offset) and (cause := self.dropped(log, appender, offset)):
                    return cause
        return None

    def state_lost(
        self, partitions: Collection[TopicPartition], since_us: int, until_us: float = inf
    ) -> PermittedAnomaly | None:
        """Explain why some partitions, such as those of a coordinator, lost committed records in a period."""
        logs = [log for key, logs in self._timeline.logs.items() if key in partitions for log in logs]
        return first_permission(loss for log in logs for loss in self._committed_losses(log, since_us, until_us))

    def _committed_losses(self, log: PartitionLog, since_us: int, until_us: float) -> Iterator[PermittedAnomaly | None]:
        """Yield the cause of each loss of committed records that may have happened in a period."""
        for appender, offset in log.dropped_commits():
            leaders_without_record = log.droppers(appender, offset)
            earliest_us = leaders_without_record[0].began_us
            # A deposed leader may still append a record after its successor has taken over.
            latest_us = max(appender.appended_us(offset), leaders_without_record[-1].began_us)
            if latest_us >= since_us and earliest_us <= until_us:
                yield self.dropped(log, appender, offset)

    def deleted(self, batch: LedgerBatch, offset: int, until_us: int) -> PermittedAnomaly | None:
        """Explain why a record was deleted by a time. Retention explains it only if it was due."""
        for deletion in batch.log.deletions:
            is_covered = deletion.below > offset and batch.appended_us <= deletion.time_us <= until_us
            if is_covered and (deletion.reason == "delete-records" or self._was_retention_due(batch, deletion)):
                return self._deletion_cause(batch.log, deletion)
        removal = batch.log.removal
        return self._deletion_cause(batch.log, removal) if removal is not None and removal.time_us <= until_us else None

    def violation(
        self, anomaly: str, partition: TopicPartition | None, offset: int, time_us: int
    ) -> PermittedAnomaly | None:
        """Explain the violation of a broker invariant, or return None if nothing permits it.

        The loss of a committed record may be noticed before the leader that lacks it takes over, so elections that are
        still pending count too.
        """
        logs = [] if partition is None else self._timeline.logs.get(partition, [])
        log = next((log for log in logs if log.removal is None or log.removal.time_us >= time_us), None)
        if anomaly != COMMITTED_LOST or log is None:  # only damaged controllers and legacy behavior can permit it
            controller_faults = self._timeline.count(faults=[], time_us=time_us)
            return permission(anomaly, Circumstances(STRICT_CLIENT, TopicSetting(), self._setting, controller_faults))
        if by_past_election := self.rewritten(log.key, offset, time_us, log.incarnation):
            return by_past_election

        # Consider the elections that the metadata has, and whose winners have not begun to lead.
        last_led_epoch = max((leader.epoch for leader in log.leaders if leader.began_us < time_us), default=-1)
        current_metadata = log.versions_during(time_us, time_us)
        last_elected_epoch = max((version.state.leader_epoch for version in current_metadata), default=-1)
        pending_epochs = range(last_led_epoch + 1, last_elected_epoch + 1)
        # If no leader is known to have appended the offset, the node is left empty and `time_us` stands for the append.
        appends = [(leader.node, leader.appended_us(offset)) for leader in log.appenders(offset)] or [("", time_us)]
        return first_permission(
            self._committed_loss_cause(log, node, appended_us, time_us, pending_epochs) for node, appended_us in appends
        )

    def _committed_loss_cause(
        self, log: PartitionLog, node: str, since_us: int, time_us: int, epochs: range, *, successor: str = ""
    ) -> PermittedAnomaly | None:
        """Explain why a committed record could be lost: by disk faults, an unclean election or legacy behavior.

        `node` appended it at `since_us`, and it was gone by `time_us`, after the elections of `epochs`. `successor` is
        the leader that lacked it. Unless that leader's own disk was hit, a disk fault explains the loss only
        indirectly, so every other cause comes first.

        Legacy behavior is an old Kafka bug that a scenario has turned back on. `permission` looks up whether a
        configuration, with some numbers of faulty disks, can lose a committed record.
        """
        faults = self._timeline.unrepaired(log, time_us)
        topic = self._least_durable_setting(log, node, min(since_us, time_us), max(since_us, time_us))
        if topic.flush_messages == 1:  # every record is synced, so a power loss takes none
            faults = [fault for fault in faults if fault.is_damage]
        setting = replace(self._setting, eligible_leader_replicas=self._timeline.has_elr(since_us, time_us))

        def permitted(disks: DiskFault) -> PermittedAnomaly | None:
            return permission(COMMITTED_LOST, Circumstances(STRICT_CLIENT, topic, setting, disks))

        # Disk faults are a cause only if the answer with them differs from the answer without any fault. The faults of
        # the partition's replicas are tried alone first, and then together with those of controllers (voters).
        faulty_disks = self._timeline.count(faults, time_us)
        by_legacy = permitted(DiskFault())  # without any fault, only legacy behavior permits a loss
        with_replica_faults = permitted(structs.replace(faulty_disks, damaged_voters=0))
        by_disks = None
        if with_replica_faults != by_legacy:
            by_disks = with_replica_faults and with_replica_faults.because(*self._disk_facts(faults))
        elif (with_all_faults := permitted(faulty_disks)) != by_legacy:
            all_faults = [*faults, *self._timeline.damaged_voters(time_us)]
            by_disks = with_all_faults and with_all_faults.because(*self._disk_facts(all_faults))

        by_election = self._unclean_election(log, epochs, faults)
        was_successor_hit = any(fault.node == successor for fault in faults)
        if was_successor_hit:
            return by_disks or (by_legacy and by_legacy.because(*self._disk_facts(faults))) or by_election
        return by_election or by_legacy or by_disks

    def _unclean_election(self, log: PartitionLog, epochs: range, faults: list[DiskEvent]) -> PermittedAnomaly | None:
        """Return why a replica outside the ISR could be elected in one of some epochs, or None if none was.

        The topic's config allowed it, an operator requested it, or the last known leader returned after a disk fault
        when no eligible leader replica (ELR) was left.
        """
        for before, after in log.unclean_elections():
            if after.state.leader_epoch not in epochs:
                continue
            leader, at_us = self._timeline.model.name(after.state.leader), after.time_us
            configs = self._timeline.configs.during(log.key.topic, after.node, at_us, at_us)
            topic = TopicSetting(
                unclean_leader_election=any(config.unclean_leader_election for config in configs),
                forced_election=self._timeline.was_election_requested(log.key, at_us),
            )
            when = self.at(at_us, PartitionMetadataApplied, node=after.node, **log.key._asdict())
            election = ElectedUncleanly(when, leader)
            if permitted := permission(COMMITTED_LOST, Circumstances(STRICT_CLIENT, topic, Setting(), DiskFault())):
                return permitted.because(election)
            leader_faults = [fault for fault in faults if fault.node == leader]
            # The registration that removes the last ELR member also elects the leader.
            is_elr_empty = all(self._registered_at(broker, after.state.metadata_offset) for broker in before.state.elr)
            was_last_known_leader = is_elr_empty and after.state.leader in before.state.last_known_elr
            if leader_faults and was_last_known_leader:
                return LAST_LEADER.because(*self._disk_facts(leader_faults), election)
        return None

    def _registered_at(self, broker: int, metadata_offset: int) -> bool:
        states = self._timeline.broker_states.get(broker, ())
        return any(
            (change.event.state, change.event.metadata_offset) == ("registered", metadata_offset) for change in states
        )

    def _least_durable_setting(self, log: PartitionLog, node: str, since_us: int, until_us: int) -> TopicSetting:
        """Return the least durable replication settings that a partition had in a period.

        `flush_messages` is 1 only if every record was synced to disk throughout. Any other value is reported as None.
        """
        configs = self._timeline.configs.during(log.key.topic, node, since_us, until_us)
        sizes = [len(version.state.replicas) for version in log.versions_during(since_us, until_us)]
        return TopicSetting(
            replication_factor=min(sizes, default=configs[0].replication_factor),
            min_insync_replicas=min(config.min_insync_replicas for config in configs),
            flush_messages=1 if all(config.flush_messages == 1 for config in configs) else None,
        )

    def _was_retention_due(self, batch: LedgerBatch, deletion: Deletion) -> bool:
        """Whether the topic's retention allowed a batch's deletion. With a skewed clock, any age is possible.

        The size of the log is not checked, so retention.bytes allows any deletion.
        """
        age_ms = batch.event.age_ms + (deletion.time_us - batch.appended_us) // 1000 + _CLOCK_TOLERANCE_MS
        age_ms += self._timeline.skips.total_us(batch.appended_us, deletion.time_us) // 1000
        clocks = self._timeline.clock_faults
        is_skewed = any(
            node in clocks and clocks[node] <= deletion.time_us for node in (deletion.node, batch.leader.node)
        )
        for topic in self._timeline.configs.during(
            batch.event.topic, deletion.node, deletion.time_us, deletion.time_us
        ):
            is_old = topic.retention_ms is not None and (is_skewed or age_ms >= topic.retention_ms)
            has_retention = topic.is_deleted  # its cleanup.policy includes "delete", and it has a limit
            if has_retention and (is_old or topic.retention_bytes is not None):
                return True
        return False

    def _deletion_cause(self, log: PartitionLog, deletion: Deletion) -> PermittedAnomaly:
        """Return the cause that a deletion stands for: its topic's deletion, a DeleteRecords request, or retention."""
        if deletion is log.removal:
            when = self.at(deletion.time_us, TopicDeleted, node=deletion.node, topic=log.key.topic)
            return TOPIC_DELETED.because(TopicRemoved(when, log.key.topic))
        reason = DELETE_RECORDS if deletion.reason == "delete-records" else RETENTION
        when = self.at(deletion.time_us, LogStartMoved, node=deletion.node, **log.key._asdict())
        return reason.because(LogDeleted(when, deletion.node, log.key, deletion.below))

    def _disk_facts(self, faults: Iterable[DiskEvent]) -> Iterator[DisksFaulted]:
        """Yield one fact for each kind of disk fault, time and directory, with all the nodes that it hit.

        The fact refers to the trace events of that time: a step with that action, or a node's loss of power.
        """
        nodes: dict[tuple[str, int, str], dict[str, None]] = {}
        for fault in faults:
            nodes.setdefault((fault.action, fault.time_us, fault.directory), {})[fault.node] = None
        for (action, time_us, directory), names in nodes.items():
            when = self.at(time_us, StepFired, NodeFaulted, action=action, state="powered-off")
            yield DisksFaulted(when, action, tuple(names), directory)
