"""A partition's replica with open, committed and aborted transactions, and the operations that change its files."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import replace
from random import Random
from typing import Any
from uuid import UUID

from msgspec.structs import replace as replace_fields
from tests.search.power_loss.disk import WatchedDisk
from tests.search.power_loss.log_promise import LogPromise, read_batches
from tests.search.state.log_model import Batch, LogModel, Producer, batches_of

from fencepost.base.config.configs import SAFEGUARDS, Configs
from fencepost.base.ids import NO_NODE, TopicPartition
from fencepost.base.ports import SilentTracer
from fencepost.protocol.records import EndMarker, build_batch, build_marker, stamp_batch
from fencepost.server.metadata import MetadataImage, PartitionState, TopicState, delta_between
from fencepost.server.replication import LogDirectories, Replicas
from fencepost.server.storage import Log, compact, dirty_range

KEY, TOPIC_ID = TopicPartition("orders", 0), UUID(int=7)
NOW_MS = 1_700_000_000_000
PROPERTIES = {
    "log.dirs": "/disk1,/disk2",
    "log.segment.bytes": "1024",
    "log.index.interval.bytes": "200",
    "log.cleaner.delete.retention.ms": "0",
}
PLAIN, IDEMPOTENT, TRANSACTIONAL, RETIRED = -1, 1, (2, 3), (4, 5)


class Replica:
    """A follower. With an odd seed, its log has been compacted before."""

    OPERATIONS = ("roll", "truncate", "truncate_fully", "delete_segments", "compact", "snapshot", "move")

    def __init__(self, seed: int) -> None:
        self.disk, self.promise = WatchedDisk(), LogPromise()
        self._rng, self._leader_epoch = Random(seed), 0
        self._configs = Configs.of({**PROPERTIES, SAFEGUARDS: self._rng.choice(("true", "false"))})
        self._state = PartitionState(TOPIC_ID, (1, 2), (2,), NO_NODE)
        self._committed_offset = 0
        self._replicas = self.recover(self.disk)
        if seed % 2:
            self._end_transactions_across_a_roll()
        self.prepare()
        if seed % 2:
            for _ in range(2):  # the first pass removes a transaction's records, and the third its marker
                self.roll()
                self.compact()
        for path in list(self.disk.files):  # the kernel has written back everything so far
            self.disk.sync_now(path)

    @property
    def _log(self) -> Log:
        return self._replicas.get(KEY).log

    def recover(self, disk: WatchedDisk) -> Replicas:
        topics = {KEY.topic: TopicState(KEY.topic, TOPIC_ID, (self._state,))}
        image = MetadataImage(1, 1, "cluster", topics, {TOPIC_ID: KEY.topic})
        directories = LogDirectories.open(disk, self._configs, "cluster", 1, Random(0))
        replicas = Replicas(1, disk, self._configs, SilentTracer(), directories=directories)
        replicas.open_logs(NOW_MS)
        replicas.rename_stray_logs(image, NOW_MS)
        replicas.apply(delta_between(MetadataImage.empty("cluster"), image), 0, NOW_MS)
        return replicas

    def check(self, recovered: Replicas, disk: WatchedDisk) -> None:
        """A file that recovery should have removed does harm only later, so continue and lose power once more."""
        log = recovered.get(KEY).log
        self.promise.check(log)
        written = [batch for batch in self.promise.written if batch.header.next_offset <= log.log_end_offset]
        if (future := recovered.moves.get(KEY)) is not None:
            _copy_all(recovered)
            _flush(future.log)
            recovered.moves.promote(future, NOW_MS)
            log = recovered.get(KEY).log
        rng = Random(0)
        for _ in range(4):
            written.append(_stamped(_next_batch(written, rng), log, self._leader_epoch + 1))
            log.append_as_follower(written[-1].content, NOW_MS)
        _flush(log)
        later = replace(self.promise, written=tuple(written), synced_offset=log.log_end_offset)
        later.check(self.recover(disk.after_total_loss()).get(KEY).log)

    def prepare(self) -> None:
        """Add synced batches, and an unsynced tail."""
        self._write(5)
        self._flush()
        self._write(2)

    # --- operations

    def roll(self) -> None:
        base_offset = self._log.segments[-1].base_offset
        while self._log.segments[-1].base_offset == base_offset:
            self._write(1)
        self._flush(only_closed=True)

    def truncate(self) -> None:
        offset = self._rng.choice(self._offsets_from(self._committed_offset))
        self._expect(synced_offset=min(offset, self.promise.synced_offset))
        self._log.truncate_to(offset)
        self._expect(written=tuple(batch for batch in self.promise.written if batch.header.base_offset < offset))
        self._leader_epoch += 1
        self._write(2)

    def truncate_fully(self) -> None:
        """Continue at the leader's log start, which is beyond this log's end."""
        offset = self._log.log_end_offset + 5
        self._expect(starts=(*self.promise.starts, offset))
        self._log.truncate_fully_and_start_at(offset)
        self.promise = LogPromise(synced_offset=offset, starts=(offset,), saved_start=offset)
        self._write(1)

    def delete_segments(self) -> None:
        offset = self._rng.choice(self._offsets_from(self._log.segments[:2][-1].base_offset))
        if self._rng.random() < 0.3:  # the active segment has expired too
            offset = self._log.log_end_offset
            self._log.roll()
        self._expect(starts=(*self.promise.starts, *(each.base_offset for each in self._log.segments), offset))
        self._log.advance_log_start_offset(offset)
        self._log.delete_old_segments()
        self._log.checkpoint_log_start()
        self._expect(saved_start=offset)

    def compact(self) -> None:
        log = self._log
        self._committed_offset = log.recovery_point
        dirty = dirty_range(log, LogModel(self.promise.written).stable_offset(self._committed_offset), NOW_MS)
        if dirty.first_offset < dirty.end_offset:
            self._expect(compacted_offset=max(dirty.end_offset, self.promise.compacted_offset))
            for path in filter(None, compact(log, dirty, NOW_MS)):
                _sync(log, path)

    def snapshot(self) -> None:
        """Shut down gracefully, which writes a producer snapshot within the active segment, and start again."""
        self._flush()
        self._log.close()
        self._replicas = self.recover(self.disk)

    def move(self) -> None:
        replicas = self._replicas
        target = next(each for each in replicas.directories if KEY not in each.logs)
        copied = {
            header.base_offset
            for header, _, _ in read_batches(self._log)
            if header.record_count or (header.has_producer_id and not header.is_control)
        }
        self._expect(uncopied=frozenset(self._offsets_from(0)) - copied)
        replicas.moves.start(replicas.get(KEY), target, NOW_MS)
        future = replicas.moves.get(KEY)
        _copy_all(replicas)
        self._state = replace_fields(self._state, directories=((1, target.directory_id),))
        _flush(future.log)
        replicas.moves.promote(future, NOW_MS)
        assert KEY in target.logs
        self._expect(synced_offset=self._log.log_end_offset)

    def _offsets_from(self, first: int) -> list[int]:
        offsets = (batch.header.base_offset for batch in self.promise.written)
        return [offset for offset in offsets if offset >= max(first, self._log.log_start_offset)]

    def _expect(self, **changes: Any) -> None:
        self.promise = replace(self.promise, **changes)

    def _write(self, count: int) -> None:
        for _ in range(count):
            self._leader_epoch += self._rng.random() < 0.2
            self._append(_next_batch(self.promise.written, self._rng))

    def _append(self, content: bytearray) -> None:
        batch = _stamped(content, self._log, self._leader_epoch)
        self._expect(written=(*self.promise.written, batch))
        self._log.append_as_follower(batch.content, NOW_MS)

    def _end_transactions_across_a_roll(self) -> None:
        """Commit and abort as two producers that never write again. Unique keys keep the segments from merging."""
        for producer_id in RETIRED:
            self._append(_records(producer_id, Producer(epoch=0), 1, self._rng))
        self._append(_records(PLAIN, Producer(epoch=0), 4, self._rng))
        self._log.roll()
        for producer_id, is_commit in zip(RETIRED, (True, False), strict=True):
            self._append(build_marker(EndMarker(producer_id, 1, is_commit, 0), NOW_MS))
        self._append(_records(PLAIN, Producer(epoch=0), 4, self._rng))

    def _flush(self, *, only_closed: bool = False) -> None:
        _flush(self._log, only_closed=only_closed)
        self._expect(synced_offset=self._log.recovery_point)


def _next_batch(written: Sequence[Batch], rng: Random) -> bytearray:
    """Return a marker or records that validly continue a log. Half of the markers bump the producer's epoch."""
    model = LogModel(written)
    if model.open and rng.random() < 0.45:
        producer_id = rng.choice(list(model.open))
        epoch, is_commit = model.producers[producer_id].epoch + rng.randrange(2), rng.random() < 0.5
        return build_marker(EndMarker(producer_id, epoch, is_commit, len(written)), NOW_MS)
    producer_id = rng.choice((PLAIN, IDEMPOTENT, *TRANSACTIONAL))
    return _records(producer_id, model.producers.get(producer_id, Producer(epoch=0)), rng.randint(1, 2), rng)


def _records(producer_id: int, producer: Producer, count: int, rng: Random) -> bytearray:
    is_plain = producer_id == PLAIN
    keys = [rng.randbytes(4) if is_plain else rng.choice((b"a", b"b")) for _ in range(count)]
    first_sequence, first_offset, last_offset = producer.last_batch or (-1, 0, 0)
    return build_batch(
        [(key, rng.randbytes(110), ()) for key in keys],
        timestamp_ms=NOW_MS,
        producer_id=producer_id,
        producer_epoch=-1 if is_plain else producer.epoch,
        base_sequence=-1 if is_plain else first_sequence + last_offset - first_offset + 1,
        transactional=producer_id not in (PLAIN, IDEMPOTENT),
    )


def _stamped(content: bytearray, log: Log, leader_epoch: int) -> Batch:
    stamp_batch(content, 0, log.log_end_offset, leader_epoch)
    return batches_of(bytes(content))[0]


def _copy_all(replicas: Replicas) -> None:
    future = replicas.moves.get(KEY)
    while replicas.moves.copy(future, 1024, NOW_MS):
        assert future.is_active, future.directory.failure


def _flush(log: Log, *, only_closed: bool = False) -> None:
    flush = log.begin_flush(only_closed=only_closed)
    for path in flush.paths:
        _sync(log, path)
    log.finish_flush(flush, NOW_MS)


def _sync(log: Log, path: str) -> None:
    """Run the coroutine without an event loop. This disk never waits."""
    next(log.disk.sync(path).__await__(), None)
