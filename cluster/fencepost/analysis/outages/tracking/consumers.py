"""Finds the groups and consumers of a trace, and passes each one's assignments and progress to its `Reader`.

A user's consumer may be seen at three stages: it reports a record as processed, its history shows the poll, and brokers
show the fetch. Each stage has a reader of its own, and the latest stage that saw any progress counts.

A consumer without a group is measured by instance. One that replaces an ended instance on the same machine continues
its waits.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence

from fencepost.analysis.clients.activity import Clients
from fencepost.analysis.clients.model import Client, Delivery, DeliveryStage, Interruption, Send
from fencepost.analysis.cluster.cluster_view import ClusterView
from fencepost.analysis.cluster.entities import parse_partitions
from fencepost.analysis.cluster.handlers import Handlers
from fencepost.analysis.logs.connections import Connections, ObservedConnection
from fencepost.analysis.outages.tracking.backlog import Backlog
from fencepost.analysis.outages.tracking.fetch_streams import FetchStream, FetchStreams
from fencepost.analysis.outages.tracking.reader import Reader
from fencepost.base.ids import TopicPartition, partition_key
from fencepost.base.own_clients import OWN_CLIENTS
from fencepost.base.trace import events, groups, histories, shares, waits
from fencepost.base.trace.clients import OffsetListed, RecordsFetched, RequestFailed
from fencepost.base.trace.event import Traced
from fencepost.base.trace.faults import ClientRetired, OffsetsReset

_STAGES: tuple[DeliveryStage, ...] = ("processed", "polled", "fetched")

_Readers = dict[DeliveryStage, Reader]
"""The readers that measure one group or consumer, one for each stage of delivery."""


class ConsumerOutages:
    """Call `begin` when measuring begins, and subscribe `handlers` from then on."""

    def __init__(self, state: ClusterView, backlog: Backlog, clients: Clients, connections: Connections) -> None:
        self._state, self._backlog, self._clients = state, backlog, clients
        self._connections = connections
        self.is_run_ending = False
        """Whether the faults are over, and the run is healing the cluster before it ends."""
        self._all_readers: list[_Readers] = []
        """For each group or consumer: one reader for each stage of delivery (processed, polled, fetched)."""
        self._groups: dict[str, _Readers] = {}
        self._standalone: dict[Client, _Readers] = {}
        """The consumers without a group, by their latest instance."""
        self._workloads: dict[str, Reader] = {}
        """The reader of each built-in consumer, by the consumer's name."""
        self._workload_settings: dict[str, waits.WorkloadStarted] = {}
        self._running_workloads: set[str] = set()
        self._groups_by_assignment: dict[tuple[str, TopicPartition], dict[str, None]] = {}
        """By client ID and partition: the groups in which it was assigned."""
        self._fetch_streams: dict[tuple[str, TopicPartition], dict[ObservedConnection, FetchStream]] = {}
        """By client ID and partition: the connections that have fetched it, for any group or for none."""
        self._claimants: dict[tuple[str, TopicPartition], dict[str, None]] = {}
        """By client ID and partition: the groups that have committed what it fetched."""
        self._subscribers: dict[str, dict[str, None]] = {}
        """By topic: the users' groups that were assigned a partition of it."""
        self.classic_groups: set[str] = set()
        """The groups that a member asked to join with the classic protocol."""
        self._unknown_starts: set[tuple[str, TopicPartition]] = set()
        """By group: the partitions of users' consumers whose first offset is not known yet."""
        self.handlers: Handlers = {
            waits.WorkloadStarted.kind: self._on_workload_started,
            waits.WorkloadEnded.kind: self._on_workload_ended,
            ClientRetired.kind: self._on_retired,
            events.ConsumerPlaced.kind: self._on_placed,
            shares.SharePartitionLoaded.kind: self._on_share_start,
            shares.ShareStartOffsetStored.kind: self._on_share_start,
            groups.TxnOffsetResolved.kind: self._on_transactional_commit,
            groups.OffsetCommitted.kind: self._on_commit,
            groups.OffsetFetched.kind: self._on_offset_fetched,
            RequestFailed.kind: self._on_request_failed,
            groups.GroupAssigned.kind: self._on_assigned,
            groups.ConsumerAssigned.kind: self._on_assigned,
            groups.JoinRequested.kind: self._on_join,
            OffsetListed.kind: self._on_listed,
            histories.AssignmentChanged.kind: self._on_assignment_changed,
            histories.SeekCalled.kind: self._on_seek,
            OffsetsReset.kind: self._on_reset,
            events.PartitionRoleChanged.kind: self._on_role,
        }

    def readers(self) -> Iterator[Reader]:
        """Yield one reader for each group or consumer: that of the latest stage of delivery that saw any progress.

        A reader measures the waits at one stage, and the stages are tried in the order processed, polled, fetched. A
        built-in consumer always reports its processing, so that stage counts even without progress.
        """
        for stages in self._all_readers:
            usable = (
                reader
                for reader in stages.values()
                if reader.is_built_in or (reader.progress and not _may_lack_reports(reader))
            )
            yield next(usable, stages["fetched"])

    def named(self, kind: str, name: str) -> list[Reader]:
        """Return the readers that `group:NAME` or a client's name means. A member stands for its group."""
        if kind == "group":
            return [reader for reader in self.readers() if (reader.kind, reader.name) == (kind, name)]
        return [reader for reader in self.readers() if name in reader.names]

    def may_have_never_fetched(self, reader: Reader) -> bool:
        """Whether more groups have a partition under one client ID than connections have read it.

        A group that assigns itself the partition shows only by its commits.
        """
        for key, client, streams in reader.all_streams():
            client_and_partition = client, key
            claimants = self._claimants.get(client_and_partition, {})
            has_one_connection = len(self._fetch_streams.get(client_and_partition, ())) == 1
            is_claimed_by_other = has_one_connection and bool(claimants) and reader.name not in claimants
            has_fewer_readers_than_groups = 0 < streams.readers < len(self._groups_by_assignment[client_and_partition])
            if is_claimed_by_other or has_fewer_readers_than_groups:
                return True
        return False

    def begin(self) -> None:
        """Follow the deliveries from now on, and add the groups that have connected members."""
        self._clients.on.opened.append(self._on_opened)
        # A send is located once the offset of its record is known.
        self._clients.on.located.append(self._on_located)
        self._clients.on.delivered.append(self._on_delivered)
        self._clients.on.interrupted.append(self._on_interrupted)
        for name, settings in self._clients.workloads.running.items():
            self._add_running_member(name, settings)
        # These members got their partitions before measuring began, so no assignment event will announce them.
        for group in self._state.groups.values():
            for member, partitions in group.owned.items():
                client = self._state.observed.get(group.clients.get(member, ""))
                if client is not None and client.connections:
                    self._assign(group.name, client.name, parse_partitions(partitions), member, is_new=False)

    def _new_readers(self, name: str, began_us: int, *, is_group: bool) -> _Readers:
        """Add a group or a consumer, and return its reader for each stage of delivery."""
        self._all_readers.append(
            {stage: Reader(name, stage, self._backlog, began_us, is_group=is_group) for stage in _STAGES}
        )
        return self._all_readers[-1]

    def _readers_of_group(self, name: str) -> _Readers:
        """Return a group's reader for each stage of delivery, and create them on first use."""
        if name not in self._groups:
            self._groups[name] = self._new_readers(name, self._state.now_us, is_group=True)
        return self._groups[name]

    def _readers_of_consumer(self, client: Client) -> _Readers:
        """Return the reader for each stage of delivery that measures a consumer: its group's, or else its own.

        A consumer without a group takes over the readers of an ended instance with the same name and machine, because
        the application's records have kept waiting in between.
        """
        if client.group:
            return self._readers_of_group(client.group)
        if client not in self._standalone:
            predecessor = next((peer for peer in self._other_instances(client) if not peer.is_running), None)
            if predecessor is None:
                began_us = max(client.opened_us, self._backlog.origin_us)
                self._standalone[client] = self._new_readers(client.subject, began_us, is_group=False)
            else:
                self._standalone[client] = self._standalone.pop(predecessor)
            for reader in self._standalone[client].values():
                reader.names |= client.names
        return self._standalone[client]

    def _other_instances(self, client: Client) -> Iterator[Client]:
        """Yield the other consumers without a group that have the same client ID and machine."""
        for other in self._standalone:
            if other is not client and (other.subject, other.host) == (client.subject, client.host):
                yield other

    def _readers_of(self, key: TopicPartition, group: str | None = None) -> list[Reader]:
        """Return the readers that have a position in a partition: all of them, or those of one group."""
        subjects = self._all_readers if group is None else [self._groups.get(group, {})]
        return [reader for stages in subjects for reader in stages.values() if key in reader.positions]

    def _on_located(self, send: Send) -> None:
        """Correct the waits for a record whose offset became known after a reader may have finished it."""
        if self._backlog.locate(send):
            for reader in self._readers_of(send.partition):
                reader.positions[send.partition].delays.correct(send.offset, send.called_us)

    def _on_delivered(self, delivery: Delivery) -> None:
        """Pass a delivery to the reader of its stage: processed, polled or fetched.

        A workload (a built-in consumer) reports each record that it finishes, so a fetch is no progress for it.
        """
        if self._state.incarnations.deleted and self._is_of_deleted_topic(delivery):
            reader = self._workloads.get(delivery.consumer.name)
            if reader is not None and delivery.record is not None and delivery.partition in reader.positions:
                reader.count_unmeasured(delivery.partition, delivery.time_us)
            return
        consumer, current = delivery.consumer, delivery.offsets
        if delivery.stage == "fetched" and delivery.partition in self._backlog.replaced.keys:
            current = current[: self._backlog.replaced.on_fetched(delivery)]
        if consumer.source == "workload":
            reader = self._workloads.get(consumer.name)
            if reader is not None and delivery.stage == "fetched":
                reader.fetched(delivery.partition, current, delivery.time_us)
            elif reader is not None:
                is_released = delivery.acknowledgement == "release"
                reader.finish(
                    delivery.partition, delivery.offsets, consumer.name, delivery.time_us, is_released=is_released
                )
        elif delivery.stage == "processed":
            self._on_processed(delivery)
        elif delivery.stage == "polled":
            self._on_polled(delivery)
        elif delivery.share_group:
            self._on_share_fetched(delivery)
        else:
            self._on_fetched(delivery, current)

    def _is_of_deleted_topic(self, delivery: Delivery) -> bool:
        """Whether records are from a deleted topic, and the backlog does not have them.

        It has either moved on to a new topic with that name, or a late broker appended them after the deletion.
        """
        if delivery.traced is None or not self._state.incarnations.is_of_deleted_topic(delivery.traced):
            return False
        partition = self._state.partitions.get(delivery.partition)
        has_new_leader = partition is not None and partition.acting_epoch >= 0
        is_late_append = delivery.offsets[0] >= self._backlog.partitions[delivery.partition].sent.end
        return has_new_leader or (is_late_append and self._backlog.is_traced and delivery.record is not None)

    def _on_role(self, traced: Traced, event: events.PartitionRoleChanged) -> None:
        """Apply an election: drop the records that the new leader lacks, and follow a partition that is new.

        An event of an older epoch than the highest in which a replica has led (`acting_epoch`) is stale, and is
        ignored.
        """
        key, log_end, now_us = partition_key(event.topic, event.partition), event.log_end_offset, traced.time_us
        partition = self._state.partitions.get(key)
        if event.role != "leader" or partition is None or event.leader_epoch < partition.acting_epoch:
            return
        shared_end = self._backlog.replaced.elect(key, log_end) if self._backlog.is_traced else log_end
        for reader in self._readers_of(key):
            reader.truncate(key, shared_end, now_us)
            for streams in reader.streams_of(key):
                streams.allow_jump(now_us, beyond=shared_end)
        self._backlog.elect(key, shared_end, log_end, event.high_watermark, now_us)
        for reader in self._readers_of(key):
            reader.pass_restored(key, now_us)
        self._follow_new_partition(key, now_us, is_empty=not log_end)

    def _follow_new_partition(self, key: TopicPartition, now_us: int, *, is_empty: bool) -> None:
        """Let a partition's records wait for the readers of its topic, which may not have noticed that it was added.

        This runs at every election, and leaves existing positions alone. A built-in consumer follows the partition if
        its settings cover it. A user's group does so only while the partition `is_empty`, because only then is it
        certain to start at offset 0.
        """
        for name, settings in self._workload_settings.items():
            reads_partition = key.topic in settings.read_topics and (
                settings.group or key.partition == settings.partition
            )
            if reads_partition:
                self._workloads[name].expect(key, 0, now_us)
        if not is_empty:
            return
        for group in self._subscribers.get(key.topic, ()):
            for reader in self._readers_of_group(group).values():
                if key not in reader.positions:
                    self._unknown_starts.add((group, key))
                    reader.expect(key, 0, now_us)

    def _on_reset(self, traced: Traced, event: OffsetsReset) -> None:
        """Move a group to the offset that an operator has set."""
        key = partition_key(event.topic, event.partition)
        for reader in self._readers_of(key, event.group):
            if event.offset < reader.positions[key].offset:
                reader.rewind(key, event.offset, traced.time_us)
            else:
                reader.skip_to(key, event.offset, traced.time_us)

    # --- built-in workloads -------------------------------------------------------------------------

    def _add_running_member(self, name: str, settings: waits.WorkloadStarted) -> None:
        """Add a built-in consumer that joined its group during set-up."""
        self._add_workload(name, settings, self._state.now_us)
        self._workloads[name].was_running = True
        self._place(name, self._state.client(name).owned or (), self._state.now_us)

    def _on_workload_started(self, traced: Traced, event: waits.WorkloadStarted) -> None:
        if event.reads:
            self._add_workload(traced.node, event, traced.time_us)

    def _add_workload(self, name: str, event: waits.WorkloadStarted, now_us: int) -> None:
        """Add a built-in consumer to its reader, with its settings and the partitions that it is going to read."""
        setting = self._state.setting.client(name)
        reader = self._workloads[name] = self._readers_of_consumer(self._clients.workloads.clients[name])["processed"]
        self._workload_settings[name] = event
        self._running_workloads.add(name)
        reader.members.setdefault(name, now_us)
        reader.names |= self._clients.workloads.clients[name].names
        reader.is_built_in, reader.ended_us = True, None
        reader.is_share_group = reader.finishes_out_of_order = event.is_share_group
        reader.reads_committed = setting.isolation == "read_committed" or event.is_share_group
        reader.configure(name, event.read_delay_us, now_us)
        for key in self._state.partitions:
            if key.topic in event.read_topics and event.partition in (-1, key.partition):  # -1 means all partitions
                self._expect_start(reader, key, is_earliest=setting.offset_reset == "earliest")

    def _expect_start(self, reader: Reader, key: TopicPartition, *, is_earliest: bool) -> None:
        """Follow a partition from where a built-in consumer will start: its committed offset, or one end of the log."""
        now_us, committed = self._state.now_us, self._committed_offsets(reader.name) if reader.kind == "group" else {}
        if key in reader.positions:
            return
        if key in committed or is_earliest:
            reader.expect(key, committed.get(key, 0), now_us)
        else:
            position = reader.expect(key, reader.records(key).end_at(now_us), now_us)
            position.delays.is_start_known = False  # the log may grow until the workload looks up the latest offset

    def _committed_offsets(self, group: str) -> dict[TopicPartition, int]:
        return self._state.groups[group].committed if group in self._state.groups else {}

    def _on_workload_ended(self, traced: Traced, event: waits.WorkloadEnded) -> None:
        """Note that a built-in consumer has exited and, if the run is ending, whether it had a problem.

        The measurement of a group or consumer (its reader) ends when its last member exits at the end of the run. An
        exit during the faults does not end it, because records continue to wait for that member.
        """
        if traced.node in self._running_workloads:
            self._running_workloads.remove(traced.node)
            reader = self._workloads[traced.node]
            reader.exited_with_problem |= self.is_run_ending and bool(event.problem)
            if self.is_run_ending and not event.problem:
                reader.member_exit_us[traced.node] = traced.time_us
            if self.is_run_ending and self._running_workloads.isdisjoint(reader.members):
                reader.ended_us = traced.time_us

    def _on_retired(self, traced: Traced, event: ClientRetired) -> None:
        """End the measurement of a consumer without a group. A group's records still wait for its other members."""
        reader = self._workloads.get(event.client)
        if reader is not None and reader.kind != "group":
            reader.ended_us = traced.time_us

    def _on_placed(self, traced: Traced, event: events.ConsumerPlaced) -> None:
        self._place(traced.node, parse_partitions(event.partitions), traced.time_us)

    def _place(self, name: str, keys: Sequence[TopicPartition], now_us: int) -> None:
        """Make a built-in consumer the owner of the partitions that it was assigned."""
        if (reader := self._workloads.get(name)) is not None:
            for key in keys:
                reader.expect(key, 0, now_us)
                reader.assign(key, name, now_us)

    def _on_transactional_commit(self, traced: Traced, event: groups.TxnOffsetResolved) -> None:
        """Count the offsets that a `transact` workload commits as its progress."""
        if event.is_commit:
            self._confirm_fetches(traced, event)
            self._on_copier_commit(traced, event)

    def _on_copier_commit(self, traced: Traced, event: groups.OffsetCommitted | groups.TxnOffsetResolved) -> None:
        """Count a commit as the progress of the partition's owner, if the group is one of `transact` copiers.

        Apache Kafka's brokers write no trace, so there a polled offset stands for the end of a transaction.
        """
        members = {name: one for name, one in self._workload_settings.items() if one.group == event.group}
        copiers = [name for name, one in members.items() if one.transactional_id]
        if copiers:
            reader, key = self._workloads[copiers[0]], partition_key(event.topic, event.partition)
            owner = reader.positions[key].owner if key in reader.positions else ""
            reader.finish(key, (event.offset - 1,), owner or copiers[0], traced.time_us)

    def _on_share_start(
        self, traced: Traced, event: shares.SharePartitionLoaded | shares.ShareStartOffsetStored
    ) -> None:
        """Move a share group to its start offset, because no record below that is delivered again."""
        key = partition_key(event.topic, event.partition)
        for reader in self._readers_of(key, event.group):
            reader.skip_to(key, event.start_offset, traced.time_us)

    def _on_listed(self, traced: Traced, event: OffsetListed) -> None:
        """Follow auto.offset.reset: an offset that a consumer looks up with ListOffsets is where it continues.

        A user's consumer may also look up offsets for other reasons, so that only sets its group's first position. A
        built-in consumer has no other reason until the run is ending, so it skips the records before the offset.
        """
        key = partition_key(event.topic, event.partition)
        reader = self._workloads.get(event.client)
        if reader is None:
            for group in self._groups_by_assignment.get((event.client, key), ()):
                self._start_at(group, key, event.offset)
        elif not self.is_run_ending and key in reader.positions:
            if reader.kind != "group":
                reader.positions[key].note_reset(event.offset, traced.time_us)
            reader.skip_to(key, event.offset, traced.time_us)

    # --- users' consumers ---------------------------------------------------------------------------

    def _on_join(self, traced: Traced, event: groups.JoinRequested) -> None:
        """Add a member without partitions, so that records wait for its group from now on, even if it cannot join."""
        if event.group:
            self.classic_groups.add(event.group)
            self._assign(event.group, event.client, ())

    def _on_opened(self, client: Client) -> None:
        """Add a recorded consumer to its group, without partitions yet."""
        if client.group:
            self._assign(client.group, client.stated_id, ())

    def _on_interrupted(self, interruption: Interruption) -> None:
        """Stop measuring a closed consumer without a group, if another instance on its machine is still running.

        Without such an instance, its records continue to wait, because a successor may take over.
        """
        client = interruption.client
        is_closed_standalone = interruption.cause == "closed" and client in self._standalone
        if is_closed_standalone and any(peer.is_running for peer in self._other_instances(client)):
            for reader in self._standalone.pop(client).values():
                reader.ended_us = interruption.time_us

    def _on_commit(self, traced: Traced, event: groups.OffsetCommitted) -> None:
        if not self._backlog.is_traced:
            self._on_copier_commit(traced, event)
        self._confirm_fetches(traced, event)
        client_and_partition = event.client, partition_key(event.topic, event.partition)
        streams = self._fetch_streams.get(client_and_partition, {}).values()
        is_by_member = event.generation >= 0
        is_at_fetched_offset = any(stream.end == event.offset for stream in streams)
        if streams and (is_by_member or is_at_fetched_offset):
            self._claimants.setdefault(client_and_partition, {})[event.group] = None

    def _confirm_fetches(self, traced: Traced, event: groups.OffsetCommitted | groups.TxnOffsetResolved) -> None:
        if stages := self._groups.get(event.group):
            for streams in stages["fetched"].streams_of(partition_key(event.topic, event.partition)):
                streams.commit(event.offset, traced.time_us)

    def _on_offset_fetched(self, traced: Traced, event: groups.OffsetFetched) -> None:
        key = partition_key(event.topic, event.partition)
        if event.offset >= 0 and event.group in self._groups_by_assignment.get((event.client, key), ()):
            self._groups[event.group]["fetched"].fetch_streams[key][event.client].start_at(event.offset, traced.time_us)

    def _on_request_failed(self, traced: Traced, event: RequestFailed) -> None:
        if event.error == "OFFSET_OUT_OF_RANGE":
            for stages in self._groups.values():
                for key, by_client in stages["fetched"].fetch_streams.items():
                    if event.client in by_client and str(key) in (event.partitions or (str(key),)):
                        by_client[event.client].allow_jump(traced.time_us)

    def _on_assigned(self, traced: Traced, event: groups.GroupAssigned | groups.ConsumerAssigned) -> None:
        library = self._connections.get(traced.node, event.connection, event.client).software
        self._assign(event.group, event.client, parse_partitions(event.partitions), event.member, library=library)

    def _assign(
        self,
        group: str,
        client: str,
        keys: Sequence[TopicPartition],
        member: str = "",
        *,
        is_new: bool = True,
        library: str = "",
    ) -> None:
        """Add a user's consumer to a group, and begin to follow the partitions that it was assigned.

        A partition is assumed to start at the committed offset, or else at the end of the log, until a ListOffsets
        response or a fetch shows the real start. If the assignment `is_new`, that response is still to come, so it is
        undecided whether the group wants the records that exist already.
        """
        # Built-in consumers report their own assignments, and internal clients are not measured.
        if client in self._workloads or client in OWN_CLIENTS:
            return
        committed, observed = self._committed_offsets(group), self._state.observed.get(client)
        for reader in self._readers_of_group(group).values():
            reader.members.setdefault(client, self._state.now_us)
            reader.names.update((client, *(observed.owners if observed else ())))
            for key in keys:
                reader.assigned_us.setdefault(client, self._state.now_us)
                self._subscribers.setdefault(key.topic, {})[group] = None
                self._groups_by_assignment.setdefault((client, key), {})[group] = None
                if key not in reader.positions:
                    self._unknown_starts.add((group, key))
                    start = committed.get(key, reader.records(key).end_at(self._state.now_us))
                    reader.expect(key, start, reader.began_us)
                    may_want_older_records = key not in committed and start > 0
                    if is_new and self._backlog.is_traced and may_want_older_records:
                        reader.undecided_starts.add(key)
        for key in keys:
            streams = self._readers_of_group(group)["fetched"].fetch_streams.setdefault(key, {})
            if client not in streams:
                earlier = self._fetch_streams.get((client, key), {}).values()
                streams[client] = FetchStreams(key, earlier, self._state.now_us)
            if streams[client].assign(member, self._state.now_us, library, is_new=is_new):
                for other in self._groups_by_assignment[client, key]:
                    self._readers_of_group(other)["fetched"].fetch_streams[key][client].note_handover()

    def _start_at(self, group: str, key: TopicPartition, offset: int) -> None:
        """Replace the assumed first offset of a user's group with the one that ListOffsets or a fetch has shown.

        The group has one reader for each stage of delivery (fetched, polled, processed). A reader that has already
        advanced keeps its position. In either case, it is no longer undecided whether the group wants the records from
        before its assignment.
        """
        if (group, key) in self._unknown_starts:
            for reader in self._readers_of(key, group):
                reader.undecided_starts.discard(key)
                has_moved = bool(reader.positions[key].offsets)
                if not has_moved:
                    reader.positions[key].offset = offset
                    reader.positions[key].delays.start_at(offset)

    def _on_fetched(self, fetch: Delivery, current: Sequence[int]) -> None:
        """Count a fetch as progress of each group in which its client ID has the partition.

        A fetch names neither a group nor a member, so it counts unless its connection is known to be another reader's.

        A group has one reader for each stage of delivery (fetched, polled, processed). All three note that the records
        have reached the consumer, but that is progress only for the stage `fetched`. The first fetch also settles the
        offset at which the group starts. `current` has those of its offsets whose records the current log has.
        """
        assert fetch.traced is not None and isinstance(fetch.traced.event, RecordsFetched)
        key, now_us, client = fetch.partition, fetch.time_us, fetch.consumer.client_id
        connection = self._connections.get(fetch.traced.node, fetch.traced.event.connection, client)
        streams = self._fetch_streams.setdefault((client, key), {})
        began_us = streams[connection].began_us if connection in streams else now_us
        streams[connection] = FetchStream(connection, began_us, fetch.offsets[0], fetch.offsets[-1] + 1)
        for group in self._groups_by_assignment.get((client, key), ()):
            by_fetch = self._readers_of_group(group)["fetched"]
            committed = self._committed_offsets(group).get(key)
            of_group, first = by_fetch.fetch_streams[key][client], fetch.offsets[0]
            is_first_fetch = began_us == now_us
            is_reset = is_first_fetch and committed is None
            if is_reset and (idle := self._connections.idle_rival(connection, key, first, of_group.owned_since_us)):
                of_group.add_idle_rival(idle, first)
            if not of_group.fetched(connection, fetch.offsets, by_fetch.records(key), now_us, committed):
                continue
            self._start_at(group, key, fetch.offsets[0])
            self._unknown_starts.discard((group, key))
            for reader in self._readers_of(key, group):
                reader.reads_committed = fetch.committed_only
                reader.fetched(key, current, now_us)
            by_fetch.finish(key, fetch.offsets, member="", now_us=now_us)

    def _on_share_fetched(self, fetch: Delivery) -> None:
        """Count the records that a broker has delivered to a share group as that group's progress."""
        self._assign(fetch.share_group, fetch.consumer.client_id, ())
        reader = self._readers_of_group(fetch.share_group)["fetched"]
        reader.is_share_group = reader.reads_committed = True
        reader.finish(fetch.partition, fetch.offsets, member="", now_us=fetch.time_us)

    def _on_polled(self, poll: Delivery) -> None:
        """Count a poll as progress of the stage `polled`, and let its records wait in the stage `processed`.

        A poll's records have been handed to the application, which has yet to report that it has processed them.
        """
        consumer, stages = poll.consumer, self._readers_of_consumer(poll.consumer)
        for reader in stages["polled"], stages["processed"]:
            reader.names |= consumer.names
            if not consumer.group:  # its isolation level is unknown, so it may skip aborted records
                reader.reads_committed = True
            reader.expect(poll.partition, poll.offsets[0], reader.began_us)
        if not consumer.group and (leader := self._state.acting_leader(poll.partition)) is not None:
            polled, processed = (stages[stage].positions[poll.partition] for stage in ("polled", "processed"))
            polled.note_reset(min(poll.offsets[0], leader.log_start_offset), poll.time_us)
            processed.resets = polled.resets  # a record that was never polled is not processed either
        stages["polled"].finish(poll.partition, poll.offsets, consumer.host, poll.time_us)

    def _on_processed(self, report: Delivery) -> None:
        """Count an application's report that it processed records as the progress of its group or consumer.

        An application may process records in any order. If the report may be for several groups or consumers, none gets
        it, and each is marked as possibly lacking reports.
        """
        candidates = self._possible_reporters(report)
        if len(candidates) == 1:
            reader = candidates[0]["processed"]
            reader.finishes_out_of_order = True
            reader.finish(report.partition, report.offsets, report.consumer.host, report.time_us)
            return
        for stages in candidates:
            for reader in stages.values():
                reader.has_unattributed_reports = not reader.is_built_in

    def _possible_reporters(self, report: Delivery) -> list[_Readers]:
        """Return the groups or consumers that a report of processing may be for.

        A report that names its group is for that group. Otherwise the candidates are all that may have received the
        record. They are narrowed to those on the machine that made the report, if there are any, and then to groups, if
        there are any.
        """
        if report.consumer.group:
            return [self._readers_of_group(report.consumer.group)]
        candidates = [stages for stages in self._all_readers if _may_have_received(stages, report)]
        if report.consumer.host:
            candidates = [
                stages for stages in candidates if report.consumer.host in stages["processed"].names
            ] or candidates
        return [stages for stages in candidates if stages["processed"].kind == "group"] or candidates

    def _on_assignment_changed(self, traced: Traced, event: histories.AssignmentChanged) -> None:
        """Note from when on a recorded consumer may want the records of each partition that it was assigned."""
        if (consumer := self._clients.histories.instances.get(traced.node)) is not None:
            for reader in self._readers_of_consumer(consumer).values():
                for key in parse_partitions(event.partitions):
                    reader.wanted_us.setdefault(key, self._wanted_since_us(consumer, reader, key))

    def _wanted_since_us(self, consumer: Client, reader: Reader, key: TopicPartition) -> int:
        """Return the time after which a record that becomes readable in a partition may be meant for a consumer.

        That is 0 if the consumer also wants older records: there are some from its group's committed offset on, or it
        has no such offset and resets to the earliest one. Otherwise it is when the consumer was opened. The time of the
        assignment would be too late, because the consumer's recorded calls show that only at the next poll.
        """
        committed = self._committed_offsets(consumer.group).get(key)
        if committed is None:
            wants_older_records = consumer.reset_policy == "earliest"
        else:
            oldest_uncommitted_us = reader.records(key).since_us(committed)
            wants_older_records = oldest_uncommitted_us is not None
        return 0 if wants_older_records else consumer.opened_us

    def _on_seek(self, traced: Traced, event: histories.SeekCalled) -> None:
        """End the waits of the records that an application skips with a seek.

        A seek backward is ignored, because reading records again is no progress. Any other seek shows the consumer's
        position, so it is no longer undecided whether the consumer wants the records from before its assignment.
        """
        key, consumer = partition_key(event.topic, event.partition), self._clients.histories.instances.get(traced.node)
        if consumer is None:
            return
        for reader in self._readers_of_consumer(consumer).values():
            offset = reader.records(key).end_at(traced.time_us) if event.offset == histories.LATEST else event.offset
            position = reader.positions.get(key)
            if position is None or offset < position.offset:
                continue
            reader.undecided_starts.discard(key)
            if offset > position.offset:
                reader.skip_to(key, offset, traced.time_us)


def _may_lack_reports(reader: Reader) -> bool:
    """Whether a reader counts processing, but some reports could not be attributed to it or to another.

    Records that it has processed would then seem to wait forever.
    """
    return reader.stage == "processed" and reader.has_unattributed_reports


def _may_have_received(stages: _Readers, report: Delivery) -> bool:
    """Whether a group reads a reported record's partition, or a consumer without a group has polled that far."""
    if stages["polled"].kind == "group":
        return any(report.partition in reader.positions for reader in stages.values())
    position = stages["polled"].positions.get(report.partition)
    return position is not None and position.offset > report.offsets[-1]
