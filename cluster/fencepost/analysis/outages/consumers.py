"""Finds the groups and consumers of a trace, and passes each one's assignments and progress to its `Reader`.

A user's consumer may have up to three witnesses: its reports of processed records, its history, and the brokers. Each
has a reader of its own, and the best one that saw any progress counts.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from typing import get_args

from fencepost.analysis.cluster.cluster_view import ClusterView
from fencepost.analysis.cluster.entities import parse_partitions
from fencepost.analysis.cluster.handlers import Handlers
from fencepost.analysis.outages.backlog import Backlog
from fencepost.analysis.outages.reader import Reader, Witness
from fencepost.base.ids import TopicPartition, partition_key
from fencepost.base.own_clients import OWN_CLIENTS
from fencepost.base.trace import clients, events, groups, histories, shares, waits
from fencepost.base.trace.event import Traced
from fencepost.base.trace.faults import OffsetsReset

_Subject = tuple[str, bool]
"""A name, and whether it is that of a group."""


class ConsumerOutages:
    """Call `add_existing` when measuring begins, and subscribe `handlers` from then on."""

    def __init__(self, state: ClusterView, backlog: Backlog) -> None:
        self._state, self._backlog = state, backlog
        self.is_ending = False
        self._subjects: dict[_Subject, dict[Witness, Reader]] = {}
        self._workloads: dict[str, Reader] = {}
        self._declared: dict[str, waits.WorkloadStarted] = {}
        self._running: set[str] = set()
        self._instances: dict[str, histories.ClientOpened] = {}
        self._groups_of: dict[tuple[str, TopicPartition], dict[str, None]] = {}
        """By client ID and partition: the groups in which it was assigned."""
        self._subscribers: dict[str, dict[str, None]] = {}
        """By topic: the users' groups that were assigned a partition of it."""
        self._unpositioned: set[tuple[str, TopicPartition]] = set()
        """By group: the partitions of users' consumers whose first offset is not known yet."""
        self.handlers: Handlers = {
            waits.WorkloadStarted.kind: self._on_started,
            waits.WorkloadEnded.kind: self._on_ended,
            events.ConsumerPlaced.kind: self._on_placed,
            events.RecordConsumed.kind: self._on_consumed,
            shares.ShareRecordProcessed.kind: self._on_consumed,
            shares.SharePartitionLoaded.kind: self._on_share_start,
            shares.ShareStartOffsetStored.kind: self._on_share_start,
            groups.TxnOffsetResolved.kind: self._on_copied,
            groups.GroupAssigned.kind: self._on_assigned,
            groups.ConsumerAssigned.kind: self._on_assigned,
            groups.JoinRequested.kind: self._on_join,
            histories.ClientOpened.kind: self._on_join,
            clients.RecordsFetched.kind: self._on_fetched,
            clients.ShareRecordsFetched.kind: self._on_share_fetched,
            clients.OffsetListed.kind: self._on_listed,
            clients.RecordProcessed.kind: self._on_processed,
            histories.AssignmentChanged.kind: self._on_assignment_changed,
            histories.RecordsPolled.kind: self._on_polled,
            histories.SeekCalled.kind: self._on_seek,
            OffsetsReset.kind: self._on_reset,
            events.PartitionRoleChanged.kind: self._on_role,
        }
        if not backlog.is_traced:
            self.handlers = {**self.handlers, groups.OffsetCommitted.kind: self._on_polled_offset}

    def readers(self) -> Iterator[Reader]:
        """Yield the best reader of each subject."""
        for witnesses in self._subjects.values():
            yield next((one for one in witnesses.values() if one.progress or one.is_built_in), witnesses["fetched"])

    def add_existing(self) -> None:
        """Add the groups that have connected members."""
        for group in self._state.groups.values():
            for member, partitions in group.owned.items():
                client = self._state.observed.get(group.clients.get(member, ""))
                if client is not None and client.connections:
                    self._assign(group.name, client.name, parse_partitions(partitions))

    def on_opened(self, traced: Traced, event: histories.ClientOpened) -> None:
        """Remember the group of a consumer that reports its history."""
        if event.role == "consumer":
            self._instances[traced.node] = event

    def _witnesses(self, name: str, *, is_group: bool = True) -> dict[Witness, Reader]:
        if (name, is_group) not in self._subjects:
            self._subjects[name, is_group] = {
                one: Reader(name, one, self._backlog, self._state.now_us, is_group=is_group)
                for one in get_args(Witness)
            }
        return self._subjects[name, is_group]

    def _following(self, key: TopicPartition, group: str | None = None) -> list[Reader]:
        subjects = self._subjects.values() if group is None else [self._subjects.get((group, True), {})]
        return [reader for witnesses in subjects for reader in witnesses.values() if key in reader.positions]

    def _on_role(self, traced: Traced, event: events.PartitionRoleChanged) -> None:
        key, end = partition_key(event.topic, event.partition), event.log_end_offset
        partition = self._state.partitions.get(key)
        if event.role != "leader" or partition is None or event.leader_epoch < partition.acting_epoch:
            return
        for reader in self._following(key):
            if reader.positions[key].offset > end:
                reader.move(key, end, traced.time_us)
        if key in self._backlog.partitions:
            self._backlog.partitions[key].truncate(end)
            self._backlog.partitions[key].commit(event.high_watermark, traced.time_us)
        for name, declared in self._declared.items():
            if declared.reads == key.topic and (declared.group or key.partition == declared.partition):
                self._workloads[name].expect(key, 0, traced.time_us)
        for group in self._subscribers.get(key.topic, ()) if not end else ():
            for reader in self._witnesses(group).values():
                if key not in reader.positions:  # an added partition, which the group may not have noticed
                    self._unpositioned.add((group, key))
                    reader.expect(key, 0, traced.time_us)

    def _on_reset(self, traced: Traced, event: OffsetsReset) -> None:
        key = partition_key(event.topic, event.partition)
        for reader in self._following(key, event.group):
            if event.offset < reader.positions[key].offset:
                since_us = reader.waiting_since_us(key, traced.time_us)
                reader.positions[key].offset, reader.positions[key].finished = event.offset, set()
                reader.positions[key].active_us = since_us or traced.time_us
            else:
                reader.move(key, event.offset, traced.time_us)

    # --- built-in workloads -------------------------------------------------------------------------

    def _on_started(self, traced: Traced, event: waits.WorkloadStarted) -> None:
        name, now_us = traced.node, traced.time_us
        if not event.reads:
            return
        setting = self._state.setting.client(name)
        reader = self._workloads[name] = self._witnesses(event.group or name, is_group=bool(event.group))["processed"]
        self._declared[name] = event
        self._running.add(name)
        reader.members.setdefault(name, now_us)
        reader.names.add(name)
        reader.is_built_in, reader.ended_us = True, None
        reader.is_shared = reader.is_unordered = event.is_share_group
        reader.reads_committed = setting.isolation == "read_committed" or event.is_share_group
        reader.delay_us = max(reader.delay_us, event.read_delay_us)
        for key in self._state.partitions:
            if key.topic == event.reads and event.partition in (-1, key.partition):
                start = 0 if setting.offset_reset == "earliest" else reader.records(key).end_at(now_us)
                reader.expect(key, self._committed(event.group).get(key, start), now_us)

    def _committed(self, group: str) -> dict[TopicPartition, int]:
        return self._state.groups[group].committed if group in self._state.groups else {}

    def _on_ended(self, traced: Traced, event: waits.WorkloadEnded) -> None:
        if traced.node in self._running:
            self._running.remove(traced.node)
            reader = self._workloads[traced.node]
            reader.has_problem |= self.is_ending and bool(event.problem)
            if self.is_ending and not event.problem:
                reader.finished_us[traced.node] = traced.time_us
            if self.is_ending and self._running.isdisjoint(reader.members):
                reader.ended_us = traced.time_us

    def _on_placed(self, traced: Traced, event: events.ConsumerPlaced) -> None:
        if (reader := self._workloads.get(traced.node)) is not None:
            for key in parse_partitions(event.partitions):
                reader.expect(key, 0, traced.time_us)
                reader.assign(key, traced.node, traced.time_us)

    def _on_consumed(self, traced: Traced, event: events.RecordConsumed | shares.ShareRecordProcessed) -> None:
        if traced.node in self._workloads:
            key = partition_key(event.topic, event.partition)
            self._workloads[traced.node].finish(key, event.offset, traced.node, traced.time_us)

    def _on_copied(self, traced: Traced, event: groups.TxnOffsetResolved) -> None:
        if event.is_commit and event.group in self._workloads:
            key = partition_key(event.topic, event.partition)
            self._workloads[event.group].finish(key, event.offset - 1, event.group, traced.time_us)

    def _on_polled_offset(self, traced: Traced, event: groups.OffsetCommitted) -> None:
        """On Apache Kafka, a copier's progress is visible only in the offsets of its group."""
        if event.group in self._declared and self._declared[event.group].writes:
            key = partition_key(event.topic, event.partition)
            self._workloads[event.group].finish(key, event.offset - 1, event.group, traced.time_us)

    def _on_share_start(
        self, traced: Traced, event: shares.SharePartitionLoaded | shares.ShareStartOffsetStored
    ) -> None:
        key = partition_key(event.topic, event.partition)
        for reader in self._following(key, event.group):
            if event.start_offset > reader.positions[key].offset:
                reader.move(key, event.start_offset, traced.time_us)

    def _on_listed(self, traced: Traced, event: clients.OffsetListed) -> None:
        """Follow auto.offset.reset. Before the end of a run, a workload looks up offsets for no other reason."""
        key = partition_key(event.topic, event.partition)
        reader = self._workloads.get(event.client)
        if reader is None:
            for group in self._groups_of.get((event.client, key), ()):
                self._start_at(group, key, event.offset)
        elif not self.is_ending and key in reader.positions and event.offset > reader.positions[key].offset:
            reader.move(key, event.offset, traced.time_us)

    # --- users' consumers ---------------------------------------------------------------------------

    def _on_join(self, traced: Traced, event: groups.JoinRequested | histories.ClientOpened) -> None:
        """Records wait for a group from now on, even if it cannot join."""
        if event.group:
            self._assign(event.group, event.client, ())

    def _on_assigned(self, traced: Traced, event: groups.GroupAssigned | groups.ConsumerAssigned) -> None:
        self._assign(event.group, event.client, parse_partitions(event.partitions))

    def _assign(self, group: str, client: str, keys: Sequence[TopicPartition]) -> None:
        if client in self._workloads or client in OWN_CLIENTS:
            return
        committed, observed = self._committed(group), self._state.observed.get(client)
        for reader in self._witnesses(group).values():
            reader.members.setdefault(client, self._state.now_us)
            reader.names.update((client, *(observed.owners if observed else ())))
            for key in keys:
                reader.assigned_us.setdefault(client, self._state.now_us)
                self._subscribers.setdefault(key.topic, {})[group] = None
                self._groups_of.setdefault((client, key), {})[group] = None
                if key not in reader.positions:
                    self._unpositioned.add((group, key))
                    start = committed.get(key, reader.records(key).end_at(self._state.now_us))
                    reader.expect(key, start, reader.began_us)

    def _start_at(self, group: str, key: TopicPartition, offset: int) -> None:
        if (group, key) in self._unpositioned:
            for reader in self._following(key, group):
                if not reader.positions[key].offsets:
                    reader.positions[key].offset = offset

    def _on_fetched(self, traced: Traced, event: clients.RecordsFetched) -> None:
        key, now_us = partition_key(event.topic, event.partition), traced.time_us
        if event.client in self._workloads:
            self._workloads[event.client].fetched(key, event.last_offset, now_us)
            return
        candidates = self._groups_of.get((event.client, key), {})
        for group in candidates:
            self._start_at(group, key, event.first_offset)
            self._unpositioned.discard((group, key))
            for reader in self._following(key, group):
                reader.reads_committed = event.committed_only
                reader.fetched(key, event.last_offset, now_us)
            reader = self._witnesses(group)["fetched"]
            reader.is_ambiguous |= len(candidates) > 1
            reader.finish(key, event.last_offset, "", now_us)

    def _on_share_fetched(self, traced: Traced, event: clients.ShareRecordsFetched) -> None:
        key = partition_key(event.topic, event.partition)
        if event.client in self._workloads:
            self._workloads[event.client].fetched(key, event.last_offset, traced.time_us)
            return
        self._assign(event.group, event.client, ())
        reader = self._witnesses(event.group)["fetched"]
        reader.is_shared = reader.reads_committed = True
        reader.finish(key, event.last_offset, "", traced.time_us)

    def _on_processed(self, traced: Traced, event: clients.RecordProcessed) -> None:
        key = partition_key(event.topic, event.partition)
        names = {event.group} if event.group else {one.name for one in self._following(key) if one.kind == "group"}
        if len(names) == 1:
            reader = self._witnesses(names.pop())["processed"]
            reader.is_unordered = True
            reader.finish(key, event.offset, event.host, traced.time_us)

    def _of_instance(self, instance: str) -> dict[Witness, Reader]:
        opened = self._instances[instance]
        return self._witnesses(opened.group or opened.client or instance, is_group=bool(opened.group))

    def _on_assignment_changed(self, traced: Traced, event: histories.AssignmentChanged) -> None:
        if (opened := self._instances.get(traced.node)) is not None:
            since_us = 0 if opened.reset_policy == "earliest" and not opened.group else traced.time_us
            for reader in self._of_instance(traced.node).values():
                reader.wanted_us = dict.fromkeys(parse_partitions(event.partitions), since_us) | reader.wanted_us

    def _on_polled(self, traced: Traced, event: histories.RecordsPolled) -> None:
        if traced.node in self._instances and event.offsets:
            opened, reader = self._instances[traced.node], self._of_instance(traced.node)["polled"]
            reader.names.update(filter(None, (traced.node, opened.client, opened.host)))
            reader.reads_committed |= not opened.group  # its isolation level is unknown, so it may skip aborted records
            reader.finish(partition_key(event.topic, event.partition), event.offsets[-1], opened.host, traced.time_us)

    def _on_seek(self, traced: Traced, event: histories.SeekCalled) -> None:
        """Records that the application skips no longer wait for it."""
        key = partition_key(event.topic, event.partition)
        for reader in self._of_instance(traced.node).values() if traced.node in self._instances else ():
            offset = reader.records(key).end_at(traced.time_us) if event.offset == histories.LATEST else event.offset
            if key in reader.positions and offset > reader.positions[key].offset:
                reader.move(key, offset, traced.time_us)
