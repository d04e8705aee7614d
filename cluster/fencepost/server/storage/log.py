"""A partition's log: append, read, truncate and flush (Kafka: `UnifiedLog`, `LocalLog`).

A log never syncs by itself: the caller syncs the files from `begin_flush`, then calls `finish_flush`. Throughout this
package, `now_ms` is wall-clock time.
"""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import contextmanager
from itertools import pairwise

from msgspec import Struct

from fencepost.base.config.configs import Configs
from fencepost.base.errors import ErrorCode, KafkaError
from fencepost.base.ids import NO_EPOCH, TopicId
from fencepost.base.ports import Buffer, Disk, DiskError
from fencepost.protocol.long_work import LongWork, finish
from fencepost.protocol.records import (
    BatchHeader,
    EndMarker,
    build_marker,
    check_copied_batches,
    iterate_headers,
    read_header,
    read_marker,
    stamp_batch,
    valid_prefix_size,
)
from fencepost.server.storage.admission import Admitted, check_produced, stamp_produced
from fencepost.server.storage.disk_views import RevocableDisk
from fencepost.server.storage.epochs import EpochEndOffset, EpochStart
from fencepost.server.storage.log_checkpoints import (
    LogCheckpoints,
    LogStart,
    write_log_checkpoints,
    write_log_start,
    write_topic_id,
)
from fencepost.server.storage.log_cleaning import LogCleaning
from fencepost.server.storage.log_segments import LogSegments
from fencepost.server.storage.losses import DataLoss, clear_loss, write_loss
from fencepost.server.storage.producer_recovery import load_producers
from fencepost.server.storage.producers import BatchSequence, ProducerStates
from fencepost.server.storage.recovery import RecoveredLog, recover_log
from fencepost.server.storage.recovery_point import Flush, RecoveryPoint
from fencepost.server.storage.segment import NO_TIMESTAMP, Segment
from fencepost.server.storage.settings import LogSettings
from fencepost.server.storage.snapshots import delete_snapshots, write_snapshot
from fencepost.server.storage.timestamps import TimestampOffset, find_batch, find_record
from fencepost.server.storage.transaction_index import find_aborted


class Appended(Struct, frozen=True):
    """The result of an append. For a duplicate batch, nothing was written and the offsets are the original's."""

    first_offset: int
    last_offset: int
    log_append_time_ms: int
    """The log append time, or -1 with message.timestamp.type=CreateTime. For a duplicate, the original timestamp."""
    duplicate: bool
    batches: tuple[BatchHeader, ...]
    """The headers as written to the log. Empty for a duplicate."""


class Log:
    """The log of one partition. Offsets in [`log_start_offset`, `log_end_offset`) can be read."""

    def __init__(
        self, disk: RevocableDisk, directory: str, settings: LogSettings, recovered: RecoveredLog, now_ms: int
    ) -> None:
        self.disk = disk
        self.directory = directory
        self._settings = settings
        self._index_bytes_max = settings.index_bytes_max  # of the active segment
        self._segments = LogSegments(disk, directory, recovered.segments)
        self.segments = self._segments.all
        """The segments, oldest first. The last one is active."""
        for segment in recovered.segments:
            segment.created_ms = segment.modified_ms = now_ms
            if segment.size_bytes and segment.max_timestamp <= NO_TIMESTAMP:
                segment.modified_ms = disk.modified_ms(segment.path)
        self.cleaning = LogCleaning(
            disk, directory, self._segments, recovered.checkpoints.cleaned_offset, self._write_checkpoints
        )
        self._epochs = recovered.epochs
        self.producers: ProducerStates = recovered.producers
        self.log_start_offset = recovered.log_start_offset
        self._saved_start = recovered.checkpoints.log_start._replace(offset=recovered.log_start_offset)
        self.log_end_offset = self._segments.active.next_offset
        self._recovery_point = RecoveryPoint(recovered.recovery_point, now_ms, self._write_checkpoints)
        self._producers_expired_ms = now_ms
        self.topic_id = recovered.checkpoints.topic_id
        """The ID of the topic that owns the directory, or None if it has not been assigned yet."""
        self.data_loss: DataLoss | None = recovered.data_loss
        """Set if records are missing or corrupt.

        The replica must then stay out of the ISR, and may lead only if no other replica can. Report it to the
        controller before the replica can be elected, then call `truncate_to_loss` or `accept_loss`. Until then it
        survives restarts.
        """
        self._checkpoints: LogCheckpoints | None = recovered.checkpoints
        if recovered.checkpoints.has_foreign_copy or recovered.recovery_point < recovered.checkpoints.recovery_point:
            self._write_checkpoints()
        self._assert_offset_order()

    def _assert_offset_order(self) -> None:
        """Check what holds between operations, even for damaged files. `Partition` checks the high watermark.

        The log start offset has no fixed order with the recovery point, or with the first segment's base offset.
        """
        start, end = self.log_start_offset, self.log_end_offset
        assert start <= end, f"{self.directory} starts at {start}, beyond its end at {end}"
        assert self._saved_start.offset <= start, f"a restart would delete records of {self.directory} from {start} on"
        assert self._recovery_point.offset <= end, f"{self.directory} counts as synced beyond its end at {end}"

    @classmethod
    def open(cls, disk: Disk, directory: str, configs: Configs, now_ms: int, high_watermark: int = 0) -> Log:
        """Open or create a log directory such as `orders-0`. A corrupt tail is truncated (see `data_loss`).

        `configs` are the broker's configs with the topic's overrides applied. `high_watermark` is the last one that the
        caller knows.
        """
        settings = LogSettings.of(configs)
        disk = RevocableDisk(disk)
        return cls(disk, directory, settings, recover_log(disk, directory, settings, now_ms, high_watermark), now_ms)

    @property
    def is_open(self) -> bool:
        """False after `close` or `abandon`. Any use of the files then fails, which says nothing about the disk."""
        return not self.disk.is_revoked

    @property
    def latest_epoch(self) -> int:
        """The latest leader epoch in the log, or -1 if there is none."""
        return self._epochs.latest

    @property
    def epochs(self) -> tuple[EpochStart, ...]:
        """Every leader epoch with its start offset, oldest first."""
        return self._epochs.entries

    @property
    def recovery_point(self) -> int:
        """All records below this offset survive a power loss."""
        return self._recovery_point.offset

    @property
    def size_bytes(self) -> int:
        """The size of all segments, without their indexes."""
        return self._segments.size_bytes

    def size_between(self, offset: int, end_offset: int) -> int:
        """Return the total size of the batches from `offset` up to `end_offset`, across segments."""
        return self._segments.size_between(offset, end_offset)

    def size_in_segment(self, offset: int) -> int:
        """Return the size of the batches from `offset` to the end of its segment."""
        segment = self._segments.containing(offset)
        return segment.size_bytes - segment.locate(offset)

    def is_in_older_segment(self, offset: int, end_offset: int) -> bool:
        """Whether `offset` is in an earlier segment than `end_offset`."""
        return self._segments.is_in_older_segment(offset, end_offset)

    def segment_boundaries(self, now_ms: int) -> list[tuple[int, int]]:
        """Return the first offset and the time of the last write of each segment, then the log end with `now_ms`."""
        active = self._segments.active
        segments = (*self._segments.closed, active)
        boundaries = [(max(segment.base_offset, self.log_start_offset), segment.modified_ms) for segment in segments]
        return [*boundaries, (self.log_end_offset, now_ms)] if active.size_bytes else boundaries

    def segment_at(self, offset: int) -> int:
        """Return the base offset of the segment that contains `offset`. The log end is in the active one."""
        return self._segments.base_offset_at(offset)

    @property
    def settings(self) -> LogSettings:
        """The configs in effect."""
        return self._settings

    def reconfigure(self, configs: Configs, *, is_opening: bool = False) -> None:
        """Apply new configs. Existing segments are not rewritten.

        As in Kafka, the active segment keeps its index configs, unless the log is just being opened for its topic.
        """
        self._settings = LogSettings.of(configs)
        if is_opening:
            self._index_bytes_max = self._settings.index_bytes_max
            for segment in self._segments.all:
                segment.index_interval_bytes = self._settings.index_interval_bytes

    def assign_topic_id(self, topic_id: TopicId) -> None:
        """Persist the ID of the topic that owns the directory."""
        if self.topic_id != topic_id:
            write_topic_id(self.disk, self.directory, topic_id, with_log=self.log_end_offset == 0)
            self.topic_id = topic_id

    # Appending

    def admit(self, batches: memoryview, now_ms: int) -> LongWork[Admitted]:
        """Validate produced batches in steps. Any error is deferred and raised by `append_as_leader`."""
        try:
            return (yield from check_produced(batches, self._settings, False, now_ms))
        except KafkaError as validation_error:
            return Admitted(batches, [], validation_error)

    def append_as_leader(
        self, batches: memoryview | Admitted, leader_epoch: int, now_ms: int, by_coordinator: bool = False
    ) -> Appended:
        """Validate produced batches, assign their offsets and leader epoch in place, and append them.

        `batches` must be writable. It is not copied unless the topic has its own codec. `by_coordinator` is set when a
        coordinator writes on behalf of a producer, in which case the batches have no sequence numbers.

        Raises KafkaError: the errors of `check_produced` and `ProducerStates.check`, or KAFKA_STORAGE_ERROR.
        """
        settings = self._settings
        if isinstance(batches, memoryview):
            batches = finish(check_produced(batches, settings, by_coordinator, now_ms))
        content, checked, validation_error = batches.batches, batches.checked, batches.validation_error
        if validation_error is not None:
            raise validation_error
        self._discard_newer_epochs(leader_epoch)
        self.expire_producers(now_ms)
        original = self._check_producers(checked)
        if original is not None:
            # Kafka rolls before it looks for duplicates.
            active, (_, header) = self._segments.active, checked[0]
            if not active.has_room(len(content), header.last_offset, settings.segment_bytes, self._index_bytes_max):
                self.roll()
            return Appended(original.first_offset, original.last_offset, original.timestamp, True, ())
        first_offset = self.log_end_offset
        stamped = stamp_produced(
            content, checked, settings, offset=first_offset, leader_epoch=leader_epoch, now_ms=now_ms
        )
        self._write(content, stamped, now_ms)
        append_time_ms = now_ms if settings.record_rules.stamps_append_time else NO_TIMESTAMP
        return Appended(first_offset, self.log_end_offset - 1, append_time_ms, False, tuple(stamped))

    def append_marker(self, marker: EndMarker, leader_epoch: int, now_ms: int, is_strict: bool) -> Appended:
        """Append a transaction marker. Raises KafkaError: the errors of `check_marker`, or KAFKA_STORAGE_ERROR."""
        self._discard_newer_epochs(leader_epoch)
        self.producers.check_marker(marker, is_strict)
        batch = build_marker(marker, now_ms)
        stamp_batch(batch, 0, self.log_end_offset, leader_epoch)
        header = read_header(batch)
        self._write(memoryview(batch), [header], now_ms)
        return Appended(header.base_offset, header.last_offset, NO_TIMESTAMP, False, (header,))

    def append_as_follower(self, batches: Buffer, now_ms: int, leader_epoch: int | None = None) -> Appended:
        """Append batches fetched from the leader. They must continue this log, apart from gaps left by compaction.

        Raises KafkaError: CORRUPT_MESSAGE, KAFKA_STORAGE_ERROR, or POSITION_OUT_OF_RANGE if the log ends in a batch.
        With the `leader_epoch` of the fetch, also CORRUPT_MESSAGE for a newer epoch (KAFKA-18723), and
        RECORD_LIST_TOO_LARGE if the batches do not fit in a segment.
        """
        view = memoryview(batches)
        if leader_epoch is not None and view.nbytes > self._settings.segment_bytes:
            text = f"{view.nbytes} fetched bytes exceed segment.bytes; raise it, then restart this broker"
            raise KafkaError(ErrorCode.RECORD_LIST_TOO_LARGE, text)
        headers = []
        expected = self.log_end_offset
        for _, header in check_copied_batches(view):
            if header.base_offset < self.log_end_offset < header.next_offset:
                text = f"{self.directory} ends at {expected}, within the batch at {header.base_offset}; reassign it"
                raise KafkaError(ErrorCode.POSITION_OUT_OF_RANGE, text)
            if header.base_offset < expected or (leader_epoch is not None and header.leader_epoch > leader_epoch):
                raise KafkaError(ErrorCode.CORRUPT_MESSAGE, f"{self.directory} ends at {expected}, got {header}")
            if header.base_offset > expected:
                self.cleaning.allow_gaps()
            expected = header.next_offset
            headers.append(header)
        appended = Appended(self.log_end_offset, expected - 1, NO_TIMESTAMP, False, tuple(headers))
        if headers:
            self.expire_producers(now_ms)
            self._write(view, headers, now_ms)
        return appended

    def _discard_newer_epochs(self, leader_epoch: int) -> None:
        """Remove epochs newer than the leader's. Corruption can create them, as the batch CRC excludes the epoch."""
        if leader_epoch < self._epochs.latest:
            self._epochs.assign(leader_epoch, self.log_end_offset)

    def advance_producer_expiry(self, phase: float) -> None:
        """Bring the next check for expired producers forward by a fraction of its interval."""
        self._producers_expired_ms -= int(phase * self._settings.producer_expiration_interval_ms)

    def expire_producers(self, now_ms: int) -> None:
        """Catch up on the last periodic check (Kafka: `PeriodicProducerExpirationCheck`), as of its time."""
        elapsed_ms, interval_ms = now_ms - self._producers_expired_ms, self._settings.producer_expiration_interval_ms
        if elapsed_ms >= interval_ms:
            self._producers_expired_ms = now_ms - elapsed_ms % max(interval_ms, 1)
            self.producers.expire(self._producers_expired_ms, self._settings.producer_expiration_ms)

    def _check_producers(self, checked: list[tuple[int, BatchHeader]]) -> BatchSequence | None:
        """Return the original batch if this is a duplicate, or None if it is new. Raises KafkaError."""
        for _, header in checked:
            if header.has_producer_id:
                if len(checked) > 1:
                    raise KafkaError(ErrorCode.INVALID_RECORD, "an idempotent producer appends one batch at a time")
                return self.producers.check(header)
        return None

    def _write(self, batches: memoryview, headers: list[BatchHeader], now_ms: int) -> None:
        """Write validated batches to one segment, and update the producer state and leader epochs."""
        try:
            # Kafka rolls at most once for each append, so a follower's backlog is never split.
            active, settings, last = self._segments.active, self._settings, headers[-1]
            is_old = active.age_ms(last.max_timestamp, now_ms) > settings.roll_ms
            has_room = active.has_room(len(batches), last.last_offset, settings.segment_bytes, self._index_bytes_max)
            if is_old or not has_room:
                self.roll()
            self._append(batches, headers, now_ms)
        except DiskError as error:
            raise KafkaError(ErrorCode.KAFKA_STORAGE_ERROR, f"{self.directory}: {error}") from error

    def _append(self, chunk: memoryview, headers: list[BatchHeader], now_ms: int) -> None:
        active = self._segments.active
        end_offset = self.log_end_offset
        if self._epochs.is_deferred:
            if self.topic_id is not None:
                # As in Kafka, the ID is durable before the first record. Otherwise a power loss could keep records
                # without it, and a later topic of this name would adopt them.
                write_topic_id(self.disk, self.directory, self.topic_id)
            self._epochs.persist()
        if not active.size_bytes:
            active.created_ms = now_ms
        active.append(chunk, headers)
        active.modified_ms = now_ms
        assert active.next_offset >= end_offset, f"an append moved the end of {self.directory} back from {end_offset}"
        self.log_end_offset = active.next_offset
        position = 0
        for header in headers:
            if header.has_producer_id:
                if header.is_control:
                    self._apply_marker(chunk, position, header)
                else:
                    self.producers.update(header)
            position += header.size_bytes
        for header in headers:
            if header.leader_epoch > self._epochs.latest:
                # If the epoch's first records were compacted away, Kafka starts it late and can miss a divergence.
                start_offset = end_offset if self._settings.has_safeguards else header.base_offset
                self._epochs.assign(header.leader_epoch, start_offset)
            end_offset = header.next_offset

    def _apply_marker(self, chunk: memoryview, position: int, header: BatchHeader) -> None:
        marker = read_marker(chunk, position, header)
        aborted = None if marker is None else self.producers.end(header, marker, self._settings.has_safeguards)
        if aborted is not None:
            self._segments.active.aborted.append(aborted)

    def roll(self) -> None:
        """Roll a new segment at the log end offset, unless the active one is empty. Raises DiskError."""
        if self._segments.active.size_bytes > 0:
            self._segments.active.write_indexes(is_final=True)
            write_snapshot(self.disk, self.directory, self.log_end_offset, self.producers)
            self._segments.begin(self.log_end_offset, self._settings.index_interval_bytes)
            self._index_bytes_max = self._settings.index_bytes_max

    # Reading

    def read(self, offset: int, max_bytes: int, end_offset: int, at_least_one: bool) -> bytes:
        """Return whole batches, from the one that contains `offset` up to `end_offset`, within `max_bytes`.

        With `at_least_one`, the first batch is returned even if it is too large. A read stops at the end of the segment
        and before the first corrupt batch. Raises KafkaError: OFFSET_OUT_OF_RANGE, KAFKA_STORAGE_ERROR, or
        CORRUPT_MESSAGE if the first batch is corrupt, which also sets `data_loss`.
        """
        if not self.log_start_offset <= offset <= self.log_end_offset:
            raise KafkaError(
                ErrorCode.OFFSET_OUT_OF_RANGE,
                f"offset {offset} is outside [{self.log_start_offset}, {self.log_end_offset}] of {self.directory}",
            )
        if offset >= end_offset or offset == self.log_end_offset:
            return b""
        segment = self._segments.containing(offset)
        try:
            content = self._read_verified(segment, offset, max_bytes, end_offset, at_least_one)
            if content is None:
                self._check_for_corruption(segment, offset)
                content = self._read_verified(
                    segment, offset, max_bytes, end_offset, at_least_one, trust_next_header=False
                )
        except DiskError as error:
            raise KafkaError(ErrorCode.KAFKA_STORAGE_ERROR, f"{self.directory}: {error}") from error
        if content is None:
            raise KafkaError(ErrorCode.KAFKA_STORAGE_ERROR, f"repeated reads of {segment.path} return different data")
        return content

    def read_partial_batch(self, offset: int, whole_bytes: int, max_bytes: int, end_offset: int) -> bytes:
        """Return the start of the batch that did not fit, after `read` returned `whole_bytes` for these arguments.

        Kafka slices the file at `max_bytes` (`LogSegment.read`). Raises DiskError.
        """
        return self._segments.containing(offset).read_partial_batch(offset, whole_bytes, max_bytes, end_offset)

    def _read_verified(
        self,
        segment: Segment,
        offset: int,
        max_bytes: int,
        end_offset: int,
        at_least_one: bool,
        *,
        trust_next_header: bool = True,
    ) -> bytes | None:
        """Read up to the first corrupt batch, or return None if that is the first. Raises KafkaError or DiskError.

        With `trust_next_header`, the header of the following batch is assumed to be intact and gives the end offset.
        """
        try:
            content, next_offset = segment.read(offset, max_bytes, end_offset, at_least_one)
        except KafkaError as error:
            if error.code is ErrorCode.CORRUPT_MESSAGE:
                return None
            raise
        first_offset = max(offset, segment.base_offset)
        if not trust_next_header:
            next_offset = segment.next_offset
        has_gaps = self.cleaning.cleaned_offset is not None
        valid_bytes = valid_prefix_size(content, first_offset, next_offset, self._epochs.epoch_at, has_gaps=has_gaps)
        if valid_bytes == len(content):
            return content
        return content[:valid_bytes] if valid_bytes > 0 else None

    def _check_for_corruption(self, segment: Segment, offset: int) -> None:
        """Locate the corrupt batch that blocks reads of `offset`, record the loss, and raise CORRUPT_MESSAGE.

        Returns normally if the data is valid when read again, because a read error can be transient.
        """
        corrupt_offset = segment.find_corruption(
            offset, self._epochs.epoch_at, has_gaps=self.cleaning.cleaned_offset is not None
        )
        if corrupt_offset is None:
            return
        if self.data_loss is None or corrupt_offset < self.data_loss.offset:
            was_synced = corrupt_offset < self.recovery_point
            self.data_loss = DataLoss(segment.path, corrupt_offset, self.log_end_offset, was_synced)
            write_loss(self.disk, self.directory, self.data_loss)
        raise KafkaError(
            ErrorCode.CORRUPT_MESSAGE,
            f"{segment.path} is damaged: the batch at offset {corrupt_offset} is incomplete or corrupt",
        )

    def aborted_transactions(self, records: bytes) -> list[tuple[int, int]]:
        """Return the producer ID and first offset of each aborted transaction that overlaps the fetched batches."""
        if not records or not any(segment.aborted.entries for segment in self._segments.all):
            return []
        ends = [(header.base_offset, header.next_offset) for _, header in iterate_headers(records)]
        return find_aborted(self._segments.all, ends[0][0], ends[-1][1])

    def find_timestamp(self, timestamp: int) -> LongWork[TimestampOffset | None]:
        """Return the first record at or after `timestamp` in the first segment that reaches it. Raises KafkaError.

        As in Kafka, the result is None if those records of the segment are below the log start offset.
        """
        return self._find_timestamp(timestamp, self.log_start_offset)

    def _find_timestamp(self, timestamp: int, start_offset: int) -> LongWork[TimestampOffset | None]:
        # Other tasks can change the log while a large batch is decoded, so the segments are looked up each time.
        searched_offset = 0
        while True:
            with _storage_errors(self.directory):
                batch = find_batch(self._segments.since(searched_offset), timestamp, start_offset)
            if batch is None:
                return None
            found = yield from find_record(*batch, timestamp, start_offset)
            if found is not None:
                return found
            start_offset = searched_offset = batch[1].next_offset  # compaction may have emptied the batch

    def find_max_timestamp(self) -> LongWork[TimestampOffset | None]:
        """Return the first record with the largest timestamp, or None if the log is empty. Raises KafkaError.

        As in Kafka, it can be below the log start offset, until its segment is deleted.
        """
        latest = max(segment.max_timestamp for segment in self._segments.all)
        return self._find_timestamp(latest, 0)

    def offset_for_timestamp(self, timestamp: int) -> TimestampOffset | None:
        """Run `find_timestamp` to completion without yielding."""
        return finish(self.find_timestamp(timestamp))

    # Leader epochs

    def assign_epoch(self, epoch: int) -> None:
        """Start a new leader epoch at the log end offset."""
        self._epochs.assign(epoch, self.log_end_offset)

    def end_offset_for_epoch(self, epoch: int) -> EpochEndOffset:
        """Return the largest known epoch up to `epoch` and its end offset, or (-1, -1) if `epoch` is newer than all."""
        found = self._epochs.end_offset_for(epoch, self.log_end_offset)
        is_deleted = epoch < self._epochs.latest and 0 <= found.end_offset <= self.log_start_offset
        return EpochEndOffset(epoch, self.log_start_offset) if is_deleted else found

    def epoch_for_offset(self, offset: int) -> int:
        """Return the leader epoch that contains an offset, or -1 if it is unknown."""
        return self._epochs.epoch_at(offset)

    def epoch_before(self, offset: int) -> int:
        """Return the leader epoch of the record before an offset, even at the log start, or -1 if it is unknown."""
        return self._saved_start.epoch if offset == self._saved_start.offset else self._epochs.epoch_at(offset - 1)

    def known_epochs(self) -> tuple[EpochStart, ...]:
        """Return the epochs, with epoch -1 for offsets whose epoch compaction has made uncertain.

        A log that copies or scans compacted batches cannot tell where in a gap an epoch began.
        """
        if self.cleaning.cleaned_offset is None:
            return self.epochs
        known = []
        try:
            for entry, following in pairwise((*self.epochs, EpochStart(NO_EPOCH, self.log_end_offset))):
                known.append(EpochStart(NO_EPOCH, entry.start_offset))
                last_offset = following.start_offset - 1
                if entry.start_offset <= last_offset and self._segments.skip_gap(last_offset) == last_offset:
                    known.append(EpochStart(entry.epoch, self._segments.skip_gap(entry.start_offset)))
        except (KafkaError, DiskError):  # the next fetch reports the damage
            return ()
        return tuple(known)

    # Truncation

    def truncate_to(self, offset: int) -> bool:
        """Remove the records at and after `offset`, including the whole batch that contains it.

        Returns False if there were none.
        """
        if offset >= self.log_end_offset:
            self._epochs.truncate_from_end(offset)
            return False
        if offset <= self._segments.base_offset:
            self.truncate_fully_and_start_at(offset, self.epoch_before(offset))
            return True
        self._lower_recovery_point(offset)
        self._segments.truncate_to(offset)
        self._end_truncation()
        self._assert_offset_order()
        return True

    def truncate_fully_and_start_at(self, offset: int, epoch_before: int = NO_EPOCH) -> None:
        """Delete all records and producer state, and restart the log at `offset`."""
        self._lower_recovery_point(offset)
        delete_snapshots(self.disk, self.directory, keep=lambda _: False)
        if offset > self.log_start_offset:  # do this first, or crash recovery would report the gap as data loss
            self._reset_log_start(offset, epoch_before)
        self._segments.replace_all(offset, self._settings.index_interval_bytes)
        self._epochs.clear()
        self._reset_log_start(offset, epoch_before)
        self._end_truncation()
        self._recovery_point.offset = offset  # an empty log has nothing to sync
        self._assert_offset_order()

    def truncate_to_loss(self) -> None:
        """Truncate at the first lost record, so that the follower fetches the rest from the leader again."""
        if self.data_loss is not None:
            self.truncate_to(self.data_loss.offset)
            self.accept_loss()

    def recover_like_kafka(self, had_clean_shutdown: bool) -> None:
        """Handle a `data_loss` found at startup without the safeguards (Kafka: `LogLoader.recoverLog`).

        After an unclean shutdown, Kafka scans the segments from the one that contains the recovery point, and truncates
        at the first corrupt batch. It does not notice any other damage. Raises DiskError.
        """
        loss = self.data_loss
        if loss is None:
            return
        starts = [each.base_offset for each in self._segments.all if each.base_offset <= self.recovery_point]
        if not had_clean_shutdown and loss.offset >= max(starts, default=0):
            self.truncate_to(loss.offset)
        self.accept_loss()

    def skip_lost_segments(self) -> None:
        """Start at the first segment if synced ones before it are gone (Kafka: `LogLoader.load`). Raises DiskError."""
        base_offset = self._segments.base_offset
        if self.data_loss is not None and self.data_loss.was_synced and base_offset > self.log_start_offset:
            self._reset_log_start(base_offset, self.epoch_before(base_offset))
            self._assert_offset_order()

    def accept_loss(self) -> None:
        """Clear `data_loss` without truncating, because this replica has become the leader despite the loss."""
        if self.data_loss is not None:
            clear_loss(self.disk, self.directory)
            self.data_loss = None

    def _end_truncation(self) -> None:
        self.log_end_offset = self._segments.active.next_offset
        self._lower_recovery_point(self.log_end_offset)
        self._epochs.truncate_from_end(self.log_end_offset)
        if self.log_start_offset > self.log_end_offset:
            self._reset_log_start(self.log_end_offset, self.epoch_before(self.log_end_offset))
        self._reload_producers()

    def _reload_producers(self) -> None:
        """Rebuild the producer state from what remains of the log (Kafka: `UnifiedLog.rebuildProducerState`)."""
        start, end = self.log_start_offset, self.log_end_offset
        delete_snapshots(self.disk, self.directory, lambda offset: start < offset <= end)
        if not len(self.producers):  # truncation cannot add producers
            return
        now_ms = max(self._producers_expired_ms, self._segments.active.modified_ms)  # the latest time that is known

        def expire(snapshot: ProducerStates) -> None:
            snapshot.expire(now_ms, self._settings.producer_expiration_ms)

        has_gaps = self.cleaning.cleaned_offset is not None
        self.producers = load_producers(self.disk, self.directory, self._segments.all, start, expire, has_gaps=has_gaps)

    def _lower_recovery_point(self, offset: int) -> None:
        self.cleaning.on_truncated(offset)
        self._recovery_point.truncate_to(offset)

    # Log start offset

    def advance_log_start_offset(self, offset: int) -> None:
        """Advance the log start offset in memory (Kafka: `UnifiedLog.maybeIncrementLogStartOffset`).

        A crash before `checkpoint_log_start` brings the records back, unless `delete_old_segments` has removed them.
        Does nothing if the log already starts at or after `offset`. Raises KafkaError(OFFSET_OUT_OF_RANGE) if `offset`
        is beyond the log end offset.
        """
        if offset > self.log_end_offset:
            raise KafkaError(
                ErrorCode.OFFSET_OUT_OF_RANGE, f"{self.directory} ends at {self.log_end_offset}, before {offset}"
            )
        if offset <= self.log_start_offset:
            return
        self.log_start_offset = offset  # the epochs below it stay for now, because recovery checks batches against them
        self._assert_offset_order()

    def checkpoint_log_start(self) -> bool:
        """Save the log start offset durably, and return whether it had changed. Raises DiskError."""
        return self._save_log_start(self.log_start_offset, self.epoch_before(self.log_start_offset))

    def delete_old_segments(self) -> bool:
        """Delete the closed segments below the log start offset, and return whether there were any."""
        base_offset = self._segments.since(self.log_start_offset)[0].base_offset
        if base_offset == self._segments.base_offset:
            return False
        # Save first, or crash recovery would report the missing segments as data loss.
        if base_offset > self._saved_start.offset:
            self._save_log_start(base_offset, self.epoch_before(base_offset))
        self._segments.delete_below(base_offset)
        self.cleaning.on_segments_deleted()
        self._epochs.truncate_from_start(self._saved_start.offset)
        delete_snapshots(self.disk, self.directory, lambda found: found >= base_offset)
        self._assert_offset_order()
        return True

    def remove_deleted_files(self, now_ms: int) -> None:
        """Free the space of segments that were deleted `file.delete.delay.ms` ago. Raises DiskError."""
        for path in self._segments.deleted_files.take_due(now_ms, self._settings.delete_delay_ms):
            self.disk.delete(path)

    def retention_offset(self, now_ms: int, committed_offset: int) -> int:
        """Return the offset below which retention.ms and retention.bytes delete segments, or 0 if they delete none.

        Only segments entirely below `committed_offset` are deletable. That can include the active segment. Call
        `delete_old_segments` first, so that deleted records do not count.
        """
        settings = self._settings
        excess_bytes = self.size_bytes - settings.retention_bytes if settings.retention_bytes >= 0 else 0
        offset = 0
        for segment in self._segments.all:
            is_expired = 0 <= settings.retention_ms < now_ms - segment.latest_ms
            is_deletable = segment.size_bytes > 0 and segment.next_offset <= committed_offset
            if not is_deletable or not (is_expired or excess_bytes >= segment.size_bytes):
                break
            excess_bytes -= segment.size_bytes
            offset = segment.next_offset
        return offset

    def _reset_log_start(self, offset: int, epoch_before: int) -> None:
        self.log_start_offset = offset
        self._save_log_start(offset, epoch_before)

    def _save_log_start(self, offset: int, epoch_before: int) -> bool:
        if offset == self._saved_start.offset:
            return False
        epoch = epoch_before if self._settings.has_safeguards else NO_EPOCH
        self._saved_start = LogStart(offset, self._saved_start.moves + 1, epoch)
        write_log_start(self.disk, self.directory, self._saved_start)
        self._write_checkpoints()
        return True

    # Flushing

    def flush_due(self) -> bool:
        """Whether flush.messages requires a sync before the latest records count as written."""
        return self.log_end_offset - self._recovery_point.offset >= self._settings.flush_messages

    def is_flush_overdue(self, now_ms: int) -> bool:
        """Whether the log has unsynced records, and flush.ms has passed since its last sync."""
        is_dirty = self.log_end_offset > self.recovery_point
        return is_dirty and now_ms - self._recovery_point.flushed_ms >= self._settings.flush_ms

    @property
    def has_closed_unflushed(self) -> bool:
        """Whether any closed segment is unsynced. Kafka syncs these in the background after each roll."""
        return self.recovery_point < self._segments.active.base_offset

    def begin_flush(self, *, only_closed: bool = False) -> Flush:
        """Return the files that the caller must sync to make everything appended so far durable.

        With `only_closed`, the active segment stays unsynced, as in Kafka's flush after a roll.
        """
        if only_closed:
            closed = self._segments.since(self.recovery_point)[:-1]
            paths = tuple(path for segment in closed for path in segment.paths)
            return self._recovery_point.begin_flush(paths, self._segments.active.base_offset)
        self._segments.active.write_indexes(is_final=False)
        paths = tuple(path for segment in self._segments.since(self.recovery_point) for path in segment.paths)
        return self._recovery_point.begin_flush(paths, self.log_end_offset)

    def finish_flush(self, flush: Flush, now_ms: int) -> None:
        """Advance the recovery point after all files of `flush` have been synced. Raises DiskError."""
        self.disk.check_access(self.directory)  # after a revocation, the syncs may have reached another log's files
        self._recovery_point.finish_flush(flush, self._segments.active.base_offset, now_ms)
        assert self._recovery_point.offset <= self.log_end_offset, f"a flush of {self.directory} outlived a truncation"

    def checkpoint(self) -> None:
        """Write the indexes, snapshot and checkpoints for a fast restart. Flush first: unsynced data is scanned."""
        if self.log_end_offset == 0:
            return
        self._segments.active.write_indexes(is_final=True)
        delete_snapshots(self.disk, self.directory, lambda offset: offset in self._segments.base_offsets)
        write_snapshot(self.disk, self.directory, self.log_end_offset, self.producers)
        self.checkpoint_log_start()
        self._write_checkpoints()

    def close(self) -> None:
        """Write a last checkpoint, and give up the files."""
        self.checkpoint()
        self.abandon()

    def abandon(self) -> None:
        """Close the log without writing anything, because its directory has failed or is about to be renamed."""
        self.disk.is_revoked = True

    def _write_checkpoints(self) -> None:
        """Write the checkpoints if they have changed."""
        recovery_point = self.recovery_point
        seals = tuple(
            segment.seal(self._epochs) for segment in self._segments.all if segment.next_offset <= recovery_point
        )
        start = self._saved_start
        checkpoints = LogCheckpoints(recovery_point, start, self.cleaning.cleaned_offset, self.topic_id, seals)
        if checkpoints != self._checkpoints:
            write_log_checkpoints(self.disk, self.directory, checkpoints)
            self._checkpoints = checkpoints
            self._recovery_point.written_offset = recovery_point


@contextmanager
def _storage_errors(directory: str) -> Iterator[None]:
    """Convert DiskError to KAFKA_STORAGE_ERROR. Appends and reads do this inline, because they are hot paths."""
    try:
        yield
    except DiskError as error:
        raise KafkaError(ErrorCode.KAFKA_STORAGE_ERROR, f"{directory}: {error}") from error
