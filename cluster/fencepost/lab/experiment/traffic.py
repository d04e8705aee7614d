"""Records what each client writes and reads, as far as brokers can see. All times are those of the brokers."""

from __future__ import annotations

from bisect import bisect_right
from collections import Counter, defaultdict, deque
from operator import itemgetter

from fencepost.analysis.clients.model import Delivery
from fencepost.analysis.clients.trace_model import TraceModel
from fencepost.analysis.cluster.deleted_names import drop_keys
from fencepost.analysis.cluster.entities import parse_partitions
from fencepost.analysis.logs.attempts import appended_attempts, retried_records
from fencepost.analysis.logs.batch import LedgerBatch
from fencepost.analysis.outages.write_waits import AttemptWait, WriteWaits
from fencepost.base.ids import TopicPartition
from fencepost.base.own_clients import OWN_CLIENTS
from fencepost.base.trace.events import TopicDeleted, Traced
from fencepost.base.trace.groups import OffsetCommitted
from fencepost.base.units import US_PER_SECOND
from fencepost.lab.experiment.recording import ExperimentRecording, GroupRestart, ObservedReader, ObservedWriter
from fencepost.rpc.inspect_pb2 import Activity

_SLOT_S = 0.1
_SLOTS_MAX = 3000
"""The appends within a slot share one time, and each partition keeps this many."""


class TrafficObserver:
    """Subscribes itself, and adds to a recording. `origin_s` is time zero of the trace."""

    def __init__(
        self, model: TraceModel, waits: WriteWaits, recording: ExperimentRecording, origin_s: float, now_s: float
    ) -> None:
        self._cluster = model.state
        self._writes = model.ledger.writes
        self._connections = model.ledger.connections
        self._recording = recording
        self._origin_s = origin_s
        self._began_s = now_s
        self._writers: dict[tuple[str, str, int, bool], ObservedWriter] = {}
        self._readers: dict[tuple[str, str, str, int], ObservedReader] = {}
        self._appends: defaultdict[TopicPartition, deque[tuple[int, float]]]
        self._appends = defaultdict(lambda: deque(maxlen=_SLOTS_MAX))
        """The base offset and the time of each partition's recent batches."""
        self._positions: dict[tuple[str, TopicPartition], int] = {}
        """By group, or by a client without one: the offset after the last record that it fetched."""
        self._reading_since_s: dict[str, float] = {}
        self._stopped_groups: set[str] = set()
        self._restarts: dict[str, GroupRestart] = {}
        """The latest of each group."""
        self._groups: dict[tuple[str, str], str] = {}
        """The group of each client ID and topic."""
        self._read_committed: set[tuple[str, str]] = set()
        self._fetching_software: dict[tuple[str, str], str] = {}
        """By client ID and topic: the library of the connections that fetch."""
        self._share_groups: set[str] = set()
        self._recent_waits: deque[tuple[ObservedWriter, AttemptWait]] = deque()
        """The attempts of which it is not known yet whether their producers had abandoned them."""
        model.ledger.writes.on_appended.append(self._on_appended)
        model.ledger.clients.on.delivered.append(self._on_delivered)
        model.subscribe({TopicDeleted.kind: self._on_topic_deleted})
        waits.on_wait = self._on_wait

    def add_connected(self, activity: Activity) -> None:
        """Add a broker's present clients. The first fault may keep them from sending another request."""
        self._share_groups.update(share.group for share in activity.shares)
        software = {connection.number: connection.software for connection in activity.connections}
        for connection in activity.connections:
            for position in connection.fetched:
                self._fetching_software[connection.client, position.topic] = connection.software
        self.list_members(self._began_s)
        for write in activity.writes:
            if write.client not in OWN_CLIENTS:
                key = TopicPartition(write.topic, write.partition)
                writer = self._writer(write.client, key, write.acks, write.producer_id, self._began_s)
                writer.was_connected, writer.software = True, software.get(write.connection, "")
        for read in activity.reads:
            if read.client not in OWN_CLIENTS:
                key, offsets = TopicPartition(read.topic, read.partition), range(read.offset, read.offset)
                self._note_fetch(read.client, key, offsets, self._began_s, committed_only=read.committed_only)

    def list_members(self, now_s: float) -> None:
        """Note which consumers exist at this time."""
        for group in self._cluster.groups.values():
            members = Counter[tuple[str, str]]()
            topics = {key.topic for owned in group.owned.values() for key in parse_partitions(owned)}
            for member, client in group.clients.items():
                own = {key.topic for key in parse_partitions(group.owned.get(member, ()))}
                members.update((client, topic) for topic in own or topics if client not in OWN_CLIENTS)
            if not members and group.name in self._reading_since_s and group.name not in self._share_groups:
                self._stopped_groups.add(group.name)
            protocol = "consumer" if group.epoch_members else "classic"
            for (client, topic), instances in members.items():
                self._groups[client, topic] = group.name
                for instance in range(instances):
                    reader = self._reader(client, topic, group.name, instance, now_s)
                    reader.protocol = "share" if group.name in self._share_groups else protocol
        for reader in self._readers.values():
            observed = self._cluster.observed.get(reader.client)
            if not reader.group and observed is not None and observed.connections and self.is_known(reader.topic):
                reader.last_s = now_s

    def note_unfetched(self, now_s: float) -> None:
        """Note the records that a present consumer has yet to fetch. One that is lost later has no wait."""
        present = {reader.group or reader.client for reader in self._readers.values() if reader.last_s >= now_s}
        self._recording.unfetched = []
        for (name, key), position in self._positions.items():
            if name not in present or key not in self._cluster.partitions:
                continue
            leader = self._cluster.acting_leader(key)
            log = self._cluster.partitions[key].committed if leader is None else leader.log
            if position < log.end and (since_s := self._waiting_since_s(name, key, position)) is not None:
                self._recording.unfetched.append((since_s, now_s))

    def record_waits(self, until_us: int) -> None:
        """Add the waits that ended by a time to the recording."""
        while self._recent_waits and self._recent_waits[0][1].attempt.send.ended_us <= until_us:
            writer, wait = self._recent_waits.popleft()
            writer.waits.add(wait, self._origin_s)

    def is_known(self, topic: str) -> bool:
        """Whether a topic exists, or was deleted and is not forgotten yet."""
        return (topic, 0) in self._cluster.partitions or topic in self._cluster.incarnations.deleted

    def is_manual_commit(self, event: OffsetCommitted) -> bool:
        """Whether a commit may be that of a consumer that assigns its own partitions, and so is not a member."""
        observed = self._cluster.observed.get(event.client)
        reads_outside_group = self._groups.get((event.client, event.topic), event.group) != event.group
        return reads_outside_group and observed is not None and bool(observed.connections)

    def forget_before(self, time_s: float) -> None:
        """Release the clients that were last seen before a time, and those that the recording has released."""
        kept = set(map(id, (*self._recording.writers, *self._recording.readers)))
        self._writers = {
            key: writer for key, writer in self._writers.items() if writer.last_s >= time_s and id(writer) in kept
        }
        self._readers = {
            key: reader for key, reader in self._readers.items() if reader.last_s >= time_s and id(reader) in kept
        }
        names = {reader.group or reader.client for reader in self._readers.values()}
        subscriptions = {(reader.client, reader.topic) for reader in self._readers.values()}
        partitions = self._cluster.partitions
        self._positions = {
            (name, key): offset
            for (name, key), offset in self._positions.items()
            if name in names and key in partitions
        }
        self._reading_since_s = {name: self._reading_since_s[name] for name in names}
        self._groups = {key: group for key, group in self._groups.items() if key in subscriptions}
        self._read_committed &= subscriptions
        self._fetching_software = {key: name for key, name in self._fetching_software.items() if key in subscriptions}
        self._share_groups &= names
        self._stopped_groups &= names
        self._restarts = {name: restart for name, restart in self._restarts.items() if name in names}
        for deleted in self._appends.keys() - partitions.keys():
            del self._appends[deleted]

    def _on_topic_deleted(self, traced: Traced, event: TopicDeleted) -> None:
        """The next topic with this name has its own offsets."""
        if self._cluster.incarnations.is_first_report(traced):
            drop_keys(lambda key: key.topic == event.topic, self._appends)
            drop_keys(lambda key: key[1].topic == event.topic, self._positions)

    def _on_appended(self, batch: LedgerBatch) -> None:
        event, key, now_s = batch.event, batch.log.key, self._seconds(batch.appended_us)
        if event.client in OWN_CLIENTS or batch.log.removal is not None:
            return
        writer = self._writer(event.client, key, event.acks, event.producer_id, now_s)
        writer.software = batch.connection.software
        writer.is_transactional |= bool(event.transactional_id)
        writer.record_bytes = event.size_bytes // max(1, event.count)
        first_s, records = writer.sent.get(int(now_s), (now_s, 0))
        writer.sent[int(now_s)] = first_s, records + event.count - self._repeated(batch)
        if event.leader_epoch >= (self._cluster.leader_epoch(key) or 0):
            appends = self._appends[key]
            while appends and appends[-1][0] >= event.base_offset:  # the new leader lacks these
                appends.pop()
            if not appends or now_s - appends[-1][1] >= _SLOT_S:
                appends.append((event.base_offset, now_s))

    def _repeated(self, batch: LedgerBatch) -> int:
        """Return how many of a batch's records are known to have been appended before."""
        earlier = [other for other in appended_attempts(batch) if other is not batch]
        if not earlier:
            return 0
        return sum(records for _, records in retried_records(batch, self._writes.beginning_with(earlier[-1])))

    def _on_wait(self, wait: AttemptWait) -> None:
        attempt, send = wait.attempt, wait.attempt.send
        now_s = self._seconds(send.ended_us)
        writer = self._writer(send.producer.name, send.partition, attempt.acks, attempt.producer_id, now_s)
        self._recent_waits.append((writer, wait))
        if send.outcome == "failed":
            writer.sent.setdefault(int(now_s), (now_s, 0))

    def _on_delivered(self, delivery: Delivery) -> None:
        client, key, now_s = delivery.consumer.name, delivery.partition, self._seconds(delivery.time_us)
        if delivery.stage != "fetched" or client in OWN_CLIENTS:
            return
        if delivery.traced is not None and self._cluster.incarnations.is_of_deleted_topic(delivery.traced):
            return
        offsets = range(delivery.offsets[0], delivery.offsets[-1] + 1)
        if group := delivery.share_group:
            self._share_groups.add(group)
            self._reader(client, key.topic, group, 0, now_s).protocol = "share"
            if not delivery.is_redelivery:
                self._note_read_wait(group, key, offsets.start, now_s)
            return
        if (client, key.topic) not in self._fetching_software:
            self._fetching_software[client, key.topic] = self._common_software(client, only_fetching=True)
        self._note_fetch(client, key, offsets, now_s, committed_only=delivery.committed_only)

    def _note_fetch(
        self, client: str, key: TopicPartition, offsets: range, now_s: float, *, committed_only: bool
    ) -> None:
        subscription = client, key.topic
        if committed_only:
            self._read_committed.add(subscription)
        if subscription not in self._groups:
            self.list_members(now_s)
        group = self._groups.setdefault(subscription, "")
        self._reader(client, key.topic, group, 0, now_s)
        name = group or client
        first_new = max(offsets.start, self._positions.get((name, key), offsets.start))
        if first_new < offsets.stop:
            self._note_read_wait(name, key, first_new, now_s)
        self._positions[name, key] = max(first_new, offsets.stop)

    def _note_read_wait(self, name: str, key: TopicPartition, offset: int, now_s: float) -> None:
        if (since_s := self._waiting_since_s(name, key, offset)) is None:
            return
        restart = self._restarts.get(name)
        if restart is not None and since_s < restart.at_s:
            restart.longest_wait_s = max(restart.longest_wait_s, now_s - since_s)
            since_s = restart.at_s
        waits_s = self._recording.read_waits_s
        waits_s[int(now_s)] = max(now_s - since_s, waits_s.get(int(now_s), 0.0))

    def _waiting_since_s(self, name: str, key: TopicPartition, offset: int) -> float | None:
        appends, partition = self._appends[key], self._cluster.partitions.get(key)
        is_marker = partition is not None and offset in partition.markers[-_SLOTS_MAX:]
        index = bisect_right(appends, offset, key=itemgetter(0))
        return None if is_marker or not index else max(appends[index - 1][1], self._reading_since_s[name])

    def _writer(
        self, client: str, partition: TopicPartition, acks: int, producer_id: int, now_s: float
    ) -> ObservedWriter:
        key = client, partition.topic, acks, producer_id >= 0
        if key not in self._writers:
            self._writers[key] = ObservedWriter(*key, now_s, now_s, software=self._common_software(client))
            self._recording.writers.append(self._writers[key])
        writer = self._writers[key]
        writer.partitions.add(partition.partition)
        writer.last_s = now_s
        writer.blocked_s = None
        writer.has_left = False
        return writer

    def _reader(self, client: str, topic: str, group: str, instance: int, now_s: float) -> ObservedReader:
        key = client, topic, group, instance
        if key not in self._readers:
            self._readers[key] = ObservedReader(client, topic, group, "", now_s, now_s)
            self._recording.readers.append(self._readers[key])
            self._reading_since_s.setdefault(group or client, now_s)
        if group in self._stopped_groups:
            self._stopped_groups.remove(group)
            self._restarts[group] = GroupRestart(group, now_s)
            self._recording.restarts.append(self._restarts[group])
        reader = self._readers[key]
        reader.last_s, reader.is_read_committed = now_s, (client, topic) in self._read_committed
        if software := self._fetching_software.get((client, topic)):
            reader.software = software
        elif not reader.software:
            reader.software = self._common_software(client)
        return reader

    def _common_software(self, client: str, *, only_fetching: bool = False) -> str:
        """Return the library that all open connections of a client ID announced. Several programs can share an ID."""
        observed = self._cluster.observed.get(client)
        keys = () if observed is None else observed.connections
        connections = (self._connections.get(node, number, client) for node, number in keys)
        names = {each.software for each in connections if each.has_fetched or not only_fetching}
        return names.pop() if len(names) == 1 else ""

    def _seconds(self, time_us: int) -> float:
        return self._origin_s + time_us / US_PER_SECOND
