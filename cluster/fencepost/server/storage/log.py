"""A partition's log: append, read, truncate and flush (Kafka: `UnifiedLog`, `LocalLog`).

A log never syncs by itself: the caller syncs the files from `begin_flush`, then calls `finish_flush`. Throughout this
package, `now_ms` is wall-clock time.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from contextlib import contextmanager

from msgspec import Struct

from fencepost.base.config.configs import Configs
from fencepost.base.errors import ErrorCode, KafkaError
from fencepost.base.ids import TopicId
from fencepost.base.long_work import LongWork, finish
from fencepost.base.ports import Buffer, Disk, DiskError
from fencepost.protocol.records import (
    BatchHeader,
    EndMarker,
    build_marker,
    check_copied_batches,
    iterate_headers,
    measure_sound,
    read_header,
    read_marker,
    stamp_batch,
)
from fencepost.protocol.records.header import CONTROL_FLAG
from fencepost.server.storage.admission import Admitted, check_produced, stamp_produced
from fencepost.server.storage.epochs import EpochEndOffset, EpochStart
from fencepost.server.storage.log_checkpoints import (
    LogCheckpoints,
    LogStart,
    write_facts,
    write_log_start,
    write_topic_id,
)
from fencepost.server.storage.log_cleaning import LogCleaning
from fencepost.server.storage.log_segments import LogSegments
from fencepost.server.storage.losses import DataLoss, forget_loss, write_loss
from fencepost.server.storage.producers import BatchSequence, ProducerStates
from fencepost.server.storage.recovery import RecoveredLog, load_producers, recover_log
from fencepost.server.storage.recovery_point import Flush, RecoveryPoint
from fencepost.server.storage.segment import NO_TIMESTAMP, Segment
from fencepost.server.storage.settings import LogSettings
from fencepost.server.storage.snapshots import delete_snapshots, write_snapshot
from fencepost.server.storage.timestamps import TimestampOffset, find_batch, find_record, max_timestamp
from fencepost.server.storage.transaction_index import find_aborted

DELETED_SUFFIX = "-deleted"


class Appended(Struct, frozen=True):
    """What an append did. A retry of an idempotent producer did nothing: the offsets are the original's."""

    first_offset: int
    last_offset: int
    log_append_time_ms: int
    """The broker's stamp, -1 under message.timestamp.type=CreateTime; of a duplicate the original's time."""
    duplicate: bool
    batches: tuple[BatchHeader, ...]
    """The headers as they are in the log; none when it was a duplicate."""


class Log:
    """The log of one partition. Offsets in [`log_start_offset`, `log_end_offset`) can be read."""

    def __init__(self, disk: Disk, directory: str, settings: LogSettings, recovered: RecoveredLog, now_ms: int) -> None:
        self._disk = disk
        self.directory = directory
        self._settings = settings
        self._segments = LogSegments(disk, directory, recovered.segments)
        self.cleaning = LogCleaning(disk, directory, self._segments, recovered.facts.cleaned_offset, self._write_facts)
        self._epochs = recovered.epochs
        self.producers: ProducerStates = recovered.producers
        self.log_start_offset = recovered.log_start_offset
        self._log_start_moves = recovered.facts.log_start.moves
        self.log_end_offset = self._segments.active.next_offset
        self._recovery_point = RecoveryPoint(recovered.recovery_point, now_ms, self._write_facts)
        self._producers_expired_ms = now_ms
        self.topic_id = recovered.facts.topic_id
        """The topic that the directory was made for; None when nobody has said so yet."""
        self.data_loss: DataLoss | None = recovered.data_loss
        """What this log had and has no more. While it is there, the replica may neither count as in sync nor lead,
        unless no other can: tell the controller before anything can elect it, then call `truncate_to_loss` or
        `accept_loss`. It outlives a restart until then."""
        self._facts: LogCheckpoints | None = recovered.facts
        if recovered.recovery_point < recovered.facts.recovery_point:
            self._write_facts()

    @classmethod
    def open(cls, disk: Disk, directory: str, configs: Configs, now_ms: int, high_watermark: int = 0) -> Log:
        """Open a log directory such as `orders-0`, or make it; damage at the tail is cut, see `data_loss`.

        `configs` are the broker's with the topic's own laid over them. `high_watermark` is the last one that the owner
        knows of.
        """
        settings = LogSettings.of(configs)
        return cls(disk, directory, settings, recover_log(disk, directory, settings, now_ms, high_watermark), now_ms)

    @property
    def latest_epoch(self) -> int:
        """The newest leader epoch in the log, -1 when it is empty."""
        return self._epochs.latest

    @property
    def epochs(self) -> tuple[EpochStart, ...]:
        """Every leader epoch and the offset where it begins, oldest first."""
        return self._epochs.entries

    @property
    def recovery_point(self) -> int:
        """All records below it survive a loss of power."""
        return self._recovery_point.offset

    @property
    def size_bytes(self) -> int:
        """The size of all segments, without their indexes."""
        return self._segments.size_bytes

    def size_between(self, offset: int, end_offset: int) -> int:
        """The size of what `read` would return without a limit, in as many reads as it takes."""
        return self._segments.size_between(offset, end_offset)

    @property
    def settings(self) -> LogSettings:
        """The configs in effect."""
        return self._settings

    @property
    def segments(self) -> Sequence[Segment]:
        """The segments, oldest first; the last one is written to."""
        return self._segments.all

    def reconfigure(self, configs: Configs) -> None:
        """Obey other configs from now on; what is written stays as it is."""
        self._settings = LogSettings.of(configs)
        for segment in self._segments.all:
            segment.index_interval_bytes = self._settings.index_interval_bytes

    def assign_topic_id(self, topic_id: TopicId) -> None:
        """Write down which topic the directory belongs to."""
        if self.topic_id != topic_id:
            write_topic_id(self._disk, self.directory, topic_id, with_log=self.log_end_offset == 0)
            self.topic_id = topic_id

    # Appending

    def admit(self, batches: memoryview, now_ms: int) -> LongWork[Admitted]:
        """Check a producer's batches for `append_as_leader`, which raises what is wrong with them."""
        try:
            return (yield from check_produced(batches, self._settings, False, now_ms))
        except KafkaError as refusal:
            return Admitted(batches, [], refusal)

    def append_as_leader(
        self, batches: memoryview | Admitted, leader_epoch: int, now_ms: int, by_coordinator: bool = False
    ) -> Appended:
        """Check a producer's batches, give them offsets and the leader's epoch in place, and write them.

        `by_coordinator`: on a producer's behalf, whose batches have no sequence numbers then.
        `batches` must be writable; it is written to the log without a copy, unless the topic has a codec of its own.
        Raises KafkaError: what `check_produced` and `ProducerStates.check` raise, KAFKA_STORAGE_ERROR when the disk
        fails.
        """
        settings = self._settings
        if isinstance(batches, memoryview):
            batches = finish(check_produced(batches, settings, by_coordinator, now_ms))
        content, checked, refusal = batches
        if refusal is not None:
            raise refusal
        self._expect_epoch(leader_epoch)
        self._expire_producers(now_ms)
        original = self._check_producers(checked)
        if original is not None:
            return Appended(original.first_offset, original.last_offset, original.timestamp, True, ())
        first_offset = self.log_end_offset
        stamped = stamp_produced(
            content, checked, settings, offset=first_offset, leader_epoch=leader_epoch, now_ms=now_ms
        )
        self._write(content, stamped, now_ms)
        append_time_ms = now_ms if settings.record_rules.stamps_append_time else NO_TIMESTAMP
        return Appended(first_offset, self.log_end_offset - 1, append_time_ms, False, tuple(stamped))

    def append_marker(self, marker: EndMarker, leader_epoch: int, now_ms: int, is_strict: bool) -> Appended:
        """End a producer's transaction. Raises KafkaError: what `ProducerStates.check_marker` raises, or the disk."""
        self._expect_epoch(leader_epoch)
        self.producers.check_marker(marker, is_strict)
        batch = build_marker(marker, now_ms)
        stamp_batch(batch, 0, self.log_end_offset, leader_epoch)
        header = read_header(batch)
        self._write(memoryview(batch), [header], now_ms)
        return Appended(header.base_offset, header.last_offset, NO_TIMESTAMP, False, (header,))

    def append_as_follower(self, batches: Buffer, now_ms: int, leader_epoch: int | None = None) -> Appended:
        """Write batches copied from the leader, which must continue this log; only compaction leaves offsets out.

        Raises KafkaError: CORRUPT_MESSAGE (also for a newer epoch, KAFKA-18723), KAFKA_STORAGE_ERROR.
        """
        view = memoryview(batches)
        headers = [header for _, header in check_copied_batches(view)]
        expected = self.log_end_offset
        for header in headers:
            if header.base_offset < expected or (leader_epoch is not None and header.leader_epoch > leader_epoch):
                raise KafkaError(ErrorCode.CORRUPT_MESSAGE, f"{self.directory} ends at {expected}, got {header[:8]}")
            if header.base_offset > expected:
                self.cleaning.allow_gaps()
            expected = header.next_offset
        appended = Appended(self.log_end_offset, expected - 1, NO_TIMESTAMP, False, tuple(headers))
        if headers:
            self._expire_producers(now_ms)
            self._write(view, headers, now_ms)
        return appended

    def _expect_epoch(self, leader_epoch: int) -> None:
        """Forget epochs after the leader's own, which never were: the epoch of a batch is not under its checksum."""
        if leader_epoch < self._epochs.latest:
            self._epochs.assign(leader_epoch, self.log_end_offset)

    def _expire_producers(self, now_ms: int) -> None:
        if now_ms - self._producers_expired_ms >= self._settings.producer_expiration_interval_ms:
            self.producers.expire(now_ms, self._settings.producer_expiration_ms)
            self._producers_expired_ms = now_ms

    def _check_producers(self, checked: list[tuple[int, BatchHeader]]) -> BatchSequence | None:
        """Return the original of a retried batch, None when the batches are new. Raises KafkaError."""
        for _, header in checked:
            if header.producer_id >= 0:
                if len(checked) > 1:
                    raise KafkaError(ErrorCode.INVALID_RECORD, "an idempotent producer appends one batch at a time")
                return self.producers.check(header)
        return None

    def _write(self, batches: memoryview, headers: list[BatchHeader], now_ms: int) -> None:
        """Write checked, stamped batches into as many segments as they need, and note what they say."""
        try:
            if self._has_room(headers):
                self._append(batches, headers, now_ms)
                return
            position = 0
            for header in headers:
                if not self._has_room([header]):
                    self._roll()
                self._append(batches[position : position + header.size_bytes], [header], now_ms)
                position += header.size_bytes
        except DiskError as error:
            raise KafkaError(ErrorCode.KAFKA_STORAGE_ERROR, f"{self.directory}: {error}") from error

    def _append(self, chunk: memoryview, headers: list[BatchHeader], now_ms: int) -> None:
        active = self._segments.active
        end_offset = self.log_end_offset
        if self._epochs.is_deferred:
            self._epochs.persist()
        self._recovery_point.note_append(end_offset, now_ms)
        active.append(chunk, headers)
        self.log_end_offset = active.next_offset
        for header in headers:
            if header.producer_id >= 0:
                if header.attributes & CONTROL_FLAG:
                    self._note_marker(chunk, header)
                else:
                    self.producers.update(header)
        for header in headers:
            if header.leader_epoch > self._epochs.latest:
                # Its first records may have been compacted away: the epoch begins before them.
                self._epochs.assign(header.leader_epoch, end_offset)
            end_offset = header.base_offset + header.last_offset_delta + 1

    def _note_marker(self, chunk: memoryview, header: BatchHeader) -> None:
        position = next(at for at, found in iterate_headers(chunk) if found.base_offset == header.base_offset)
        marker = read_marker(chunk, position, header)
        aborted = None if marker is None else self.producers.end(header, marker)
        if aborted is not None:
            self._segments.active.aborted.append(aborted)

    def _has_room(self, headers: list[BatchHeader]) -> bool:
        settings, active = self._settings, self._segments.active
        return active.has_room(headers, settings.segment_bytes, settings.index_bytes_max) and (
            active.age_ms(headers[-1].max_timestamp) <= settings.roll_ms
        )

    def roll(self) -> None:
        """Close the active segment and begin the next one at the log's end; an empty one stays. Raises DiskError."""
        if self._segments.active.size_bytes > 0:
            self._roll()

    def _roll(self) -> None:
        self._segments.active.write_indexes(is_final=True)
        write_snapshot(self._disk, self.directory, self.log_end_offset, self.producers)
        self._segments.begin(self.log_end_offset, self._settings.index_interval_bytes)

    # Reading

    def read(self, offset: int, max_bytes: int, end_offset: int, at_least_one: bool) -> bytes:
        """Return whole batches from the one that holds `offset`, all below `end_offset`, at most `max_bytes`.

        When already the first batch is larger, `at_least_one` returns it all the same. What is returned ends with the
        segment at the latest, and before the first damaged batch. Raises KafkaError: OFFSET_OUT_OF_RANGE,
        CORRUPT_MESSAGE when the first batch is damaged (`data_loss` then says where), KAFKA_STORAGE_ERROR.
        """
        if not self.log_start_offset <= offset <= self.log_end_offset:
            raise KafkaError(
                ErrorCode.OFFSET_OUT_OF_RANGE,
                f"offset {offset} is outside [{self.log_start_offset}, {self.log_end_offset}] of {self.directory}",
            )
        if offset >= end_offset or offset == self.log_end_offset:
            return b""
        segment = self._segments.holding(offset)
        limits = (max_bytes, end_offset, at_least_one)
        try:
            content = self._read_sound(segment, offset, limits)
            if content is None:
                self._look_for_damage(segment, offset)
                content = self._read_sound(segment, offset, limits, trusts_next=False)
        except DiskError as error:
            raise KafkaError(ErrorCode.KAFKA_STORAGE_ERROR, f"{self.directory}: {error}") from error
        if content is None:
            raise KafkaError(ErrorCode.KAFKA_STORAGE_ERROR, f"repeated reads of {segment.path} return different data")
        return content

    def _read_sound(
        self, segment: Segment, offset: int, limits: tuple[int, int, bool], *, trusts_next: bool = True
    ) -> bytes | None:
        """Read the batches before the first damaged one; None when that is the first. Raises KafkaError, DiskError.

        `trusts_next`: the batch behind those that are read is not the damaged one, and says where they end.
        """
        try:
            content, next_offset = segment.read(offset, *limits)
        except KafkaError as error:
            if error.code is ErrorCode.CORRUPT_MESSAGE:
                return None
            raise
        first_offset = max(offset, segment.base_offset)
        end_offset = next_offset if trusts_next else segment.next_offset
        has_gaps = self.cleaning.cleaned_offset is not None
        sound_bytes = measure_sound(content, first_offset, end_offset, self._epochs.epoch_at, has_gaps=has_gaps)
        if sound_bytes == len(content):
            return content
        return content[:sound_bytes] if sound_bytes > 0 else None

    def _look_for_damage(self, segment: Segment, offset: int) -> None:
        """Find out which batch keeps readers from an offset, and remember it. Raises KafkaError(CORRUPT_MESSAGE).

        Nothing happens when all is well at a second look: a disk may misread.
        """
        damaged_offset = segment.find_damage(
            offset, self._epochs.epoch_at, has_gaps=self.cleaning.cleaned_offset is not None
        )
        if damaged_offset is None:
            return
        if self.data_loss is None or damaged_offset < self.data_loss.offset:
            was_synced = damaged_offset < self.recovery_point
            self.data_loss = DataLoss(segment.path, damaged_offset, self.log_end_offset, was_synced)
            write_loss(self._disk, self.directory, self.data_loss)
        raise KafkaError(
            ErrorCode.CORRUPT_MESSAGE,
            f"{segment.path} is damaged: the batch at offset {damaged_offset} is incomplete or corrupt",
        )

    def aborted_transactions(self, records: bytes) -> list[tuple[int, int]]:
        """Return producer id and first offset of the aborted transactions that batches just read may belong to."""
        if not records or not any(len(segment.aborted) for segment in self._segments.all):
            return []
        ends = [(header.base_offset, header.next_offset) for _, header in iterate_headers(records)]
        return find_aborted(self._segments.all, ends[0][0], ends[-1][1])

    def find_timestamp(self, timestamp: int) -> LongWork[TimestampOffset | None]:
        """Return the first record of `timestamp` or later; None when there is none. Raises KafkaError.

        Others may go on while a large batch is read, so segments are looked at again for each.
        """
        start_offset = self.log_start_offset
        while True:
            with _storage_errors(self.directory):
                batch = find_batch(self._segments.all, timestamp, start_offset)
            if batch is None:
                return None
            found = yield from find_record(*batch, timestamp, start_offset)
            if found is not None:
                return found
            start_offset = batch[1].next_offset

    def find_max_timestamp(self) -> LongWork[TimestampOffset | None]:
        """Return the first record that has the largest timestamp; None when the log is empty. Raises KafkaError."""
        latest = max_timestamp(self._segments.all, self.log_start_offset)
        return None if latest is None else (yield from self.find_timestamp(latest))

    def offset_for_timestamp(self, timestamp: int) -> TimestampOffset | None:
        """Do what `find_timestamp` does at once."""
        return finish(self.find_timestamp(timestamp))

    # Leader epochs

    def assign_epoch(self, epoch: int) -> None:
        """A new leader's epoch begins at the log's end."""
        self._epochs.assign(epoch, self.log_end_offset)

    def end_offset_for_epoch(self, epoch: int) -> EpochEndOffset:
        """Return the largest known epoch up to `epoch` and where it ends; (-1, -1) when `epoch` is newer than all."""
        return self._epochs.end_offset_for(epoch, self.log_end_offset)

    def epoch_for_offset(self, offset: int) -> int:
        """Return the leader epoch that holds an offset, -1 when unknown."""
        return self._epochs.epoch_at(offset)

    # Truncation

    def truncate_to(self, offset: int) -> bool:
        """Drop the records at `offset` and later; a batch that holds `offset` goes as a whole.

        Returns False when there were none.
        """
        if offset >= self.log_end_offset:
            self._epochs.truncate_from_end(offset)
            return False
        if offset <= self._segments.base_offset:
            self.truncate_fully_and_start_at(offset)
            return True
        self._lower_recovery_point(offset)
        self._segments.truncate_to(offset)
        self._end_truncation()
        return True

    def truncate_fully_and_start_at(self, offset: int) -> None:
        """Drop everything; the next record has this offset."""
        self._lower_recovery_point(offset)
        if offset > self.log_start_offset:  # a log that begins later than it says has lost its head
            self._move_log_start(offset)
        self._segments.replace_all(offset, self._settings.index_interval_bytes)
        self._epochs.clear()
        self._move_log_start(offset)
        self._end_truncation()
        self._recovery_point.offset = offset  # there is nothing that could be lost

    def truncate_to_loss(self) -> None:
        """Let the leader's records fill what is missing: drop everything from the first record that is gone."""
        if self.data_loss is not None:
            self.truncate_to(self.data_loss.offset)
            self.accept_loss()

    def accept_loss(self) -> None:
        """Go on with what is there: this replica leads all the same, since no other can."""
        if self.data_loss is not None:
            forget_loss(self._disk, self.directory)
            self.data_loss = None

    def _end_truncation(self) -> None:
        self.log_end_offset = self._segments.active.next_offset
        self._lower_recovery_point(self.log_end_offset)
        self._epochs.truncate_from_end(self.log_end_offset)
        if self.log_start_offset > self.log_end_offset:
            self._move_log_start(self.log_end_offset)
        delete_snapshots(self._disk, self.directory, lambda offset: offset <= self.log_end_offset)
        if len(self.producers):  # what is left of nobody is nobody
            self.producers = load_producers(self._disk, self.directory, self._segments.all)

    def _lower_recovery_point(self, offset: int) -> None:
        self.cleaning.lost_tail(offset)
        self._recovery_point.truncate_to(offset)

    # The start of the log

    def advance_log_start_offset(self, offset: int) -> None:
        """Make records below `offset` unreadable and delete the segments that hold nothing else.

        Nothing happens when the log starts there or later. Raises KafkaError(OFFSET_OUT_OF_RANGE) beyond its end.
        """
        if offset > self.log_end_offset:
            raise KafkaError(
                ErrorCode.OFFSET_OUT_OF_RANGE, f"{self.directory} ends at {self.log_end_offset}, before {offset}"
            )
        if offset <= self.log_start_offset:
            return
        # Where no segment goes, a loss of power may take the new start back: the records are still there.
        self._move_log_start(offset, with_log=not self._segments.has_below(offset))
        if self._segments.delete_below(offset):
            self.cleaning.lost_head()
        self._epochs.truncate_from_start(offset)
        delete_snapshots(self._disk, self.directory, lambda found: found >= self._segments.base_offset)

    def retention_offset(self, now_ms: int, committed_offset: int) -> int:
        """Return the log start offset that retention.ms and retention.bytes ask for.

        Only segments that lie wholly below `committed_offset` may go; all may, when they do.
        """
        settings = self._settings
        excess_bytes = self.size_bytes - settings.retention_bytes if settings.retention_bytes >= 0 else 0
        offset = self.log_start_offset
        for segment in self._segments.all:
            is_old = segment.max_timestamp >= 0 and 0 <= settings.retention_ms < now_ms - segment.max_timestamp
            may_go = segment.size_bytes > 0 and segment.next_offset <= committed_offset
            if not may_go or not (is_old or excess_bytes >= segment.size_bytes):
                break
            excess_bytes -= segment.size_bytes
            offset = max(offset, segment.next_offset)
        return offset

    def _move_log_start(self, offset: int, *, with_log: bool = False) -> None:
        if offset != self.log_start_offset:
            self._log_start_moves += 1
            self.log_start_offset = offset
            write_log_start(self._disk, self.directory, LogStart(offset, self._log_start_moves), with_log=with_log)
            self._write_facts(with_log=with_log)

    # Flushing

    def flush_due(self, now_ms: int) -> bool:
        """Whether flush.messages or flush.ms asks for a sync now."""
        return self._recovery_point.is_flush_due(self.log_end_offset, self._settings, now_ms)

    @property
    def has_closed_unflushed(self) -> bool:
        """Whether a closed segment is not synced yet. Kafka syncs those in the background, after every roll."""
        return self.recovery_point < self._segments.active.base_offset

    def begin_flush(self) -> Flush:
        """Say which files to sync to make everything that is appended by now durable."""
        self._segments.active.write_indexes(is_final=False)
        paths = tuple(path for segment in self._segments.since(self.recovery_point) for path in segment.paths)
        return self._recovery_point.begin_flush(paths, self.log_end_offset)

    def finish_flush(self, flush: Flush, now_ms: int) -> None:
        """Take note that all files of a flush are synced."""
        self._recovery_point.finish_flush(flush, self._segments.active.base_offset, now_ms)

    def close(self) -> None:
        """Write down what makes the next start quick. Flush before: only what is synced needs no scan then."""
        if self.log_end_offset == 0:
            return
        self._segments.active.write_indexes(is_final=True)
        delete_snapshots(self._disk, self.directory, lambda offset: offset in self._segments.base_offsets)
        write_snapshot(self._disk, self.directory, self.log_end_offset, self.producers)
        self._write_facts()

    def _write_facts(self, *, with_log: bool = False) -> None:
        """Write down what the next start needs, when it has changed; `with_log` as in `write_checkpoint`."""
        recovery_point = self.recovery_point
        seals = tuple(
            segment.seal(self._epochs) for segment in self._segments.all if segment.next_offset <= recovery_point
        )
        start = LogStart(self.log_start_offset, self._log_start_moves)
        facts = LogCheckpoints(recovery_point, start, self.cleaning.cleaned_offset, self.topic_id, seals)
        if facts != self._facts:
            write_facts(self._disk, self.directory, facts, with_log=with_log)
            self._facts = facts
            self._recovery_point.written_offset = recovery_point

    def mark_deleted(self) -> str:
        """Give up the log and its name, and return the directory to delete. After a crash its name still says so."""
        doomed = self.directory + DELETED_SUFFIX
        self._disk.delete(doomed)
        self._disk.rename(self.directory, doomed)
        return doomed


@contextmanager
def _storage_errors(directory: str) -> Iterator[None]:
    """Answer a failing disk as Kafka does. Appends and reads spell this out: they are called too often."""
    try:
        yield
    except DiskError as error:
        raise KafkaError(ErrorCode.KAFKA_STORAGE_ERROR, f"{directory}: {error}") from error
