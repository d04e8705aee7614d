"""Opens and repairs a log after a shutdown, crash, power loss or corruption (Kafka: `LogLoader`).

Segments that match their checkpoint are trusted; others are scanned and reindexed. Above the recovery point, the log is
truncated at the first corrupt or discontinuous batch. Below it, records were durable, so corruption is reported as data
loss (see `losses`) and later records are kept. For a log that ends at 150 with recovery point 100:

    corrupt batch at 120   The log is truncated to 120. This is normal after a power loss.
    corrupt batch at 40    The log still ends at 150, and `data_loss` starts at 40.

In the first case, `data_loss` is also set if the checkpointed high watermark was above 120. A loss outlasts
restarts, unless the files have been restored.
"""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import replace
from itertools import pairwise

from msgspec import Struct
from msgspec.structs import replace as replace_fields

from fencepost.base.errors import KafkaError
from fencepost.base.ids import NO_EPOCH
from fencepost.base.ports import Disk
from fencepost.protocol.records import read_header
from fencepost.protocol.records.header import HEADER
from fencepost.server.storage.epochs import LeaderEpochs
from fencepost.server.storage.log_checkpoints import (
    TOPIC_FILE,
    LogCheckpoints,
    read_log_checkpoints,
    read_topic_file,
    write_log_start,
)
from fencepost.server.storage.losses import DataLoss, clear_loss, read_loss, write_loss
from fencepost.server.storage.producer_recovery import load_producers
from fencepost.server.storage.producers import ProducerStates
from fencepost.server.storage.segment import RELATIVE_OFFSET_MAX, Segment, SegmentEnd
from fencepost.server.storage.settings import LogSettings
from fencepost.server.storage.snapshots import delete_snapshots
from fencepost.server.storage.swap_files import finish_swaps


class RecoveredLog(Struct, frozen=True):
    """The state loaded from a log directory. There is always at least one segment."""

    segments: list[Segment]
    epochs: LeaderEpochs
    producers: ProducerStates
    checkpoints: LogCheckpoints
    """As read from disk. Recovery may have changed the log start offset and the recovery point."""
    log_start_offset: int
    recovery_point: int
    data_loss: DataLoss | None


def recover_log(
    disk: Disk, directory: str, settings: LogSettings, now_ms: int, high_watermark: int = 0
) -> RecoveredLog:
    """Load and repair a log directory. An empty or missing directory becomes an empty log.

    `high_watermark` is the last one that the caller knows, or 0. Records missing below it count as data loss.
    """
    if high_watermark == 0 and (unused := _open_unused(disk, directory, settings)):
        return unused
    finish_swaps(disk, directory)
    checkpoints = read_log_checkpoints(disk, directory)
    try:
        recovered = _recover(disk, directory, settings, checkpoints, high_watermark)
    except KafkaError:  # a segment contradicts its seal, so distrust all seals and scan every segment
        recovered = _recover(disk, directory, settings, replace(checkpoints, seals=()), high_watermark)
    if (loss := recovered.data_loss) is not None and _is_restored(recovered, loss):
        # Indexes and snapshots that were written during the loss lack its batches, so they are rebuilt.
        delete_snapshots(disk, directory, keep=lambda offset: offset <= loss.offset)
        seals = tuple(seal for seal in checkpoints.seals if seal.next_offset <= loss.offset)
        clear_loss(disk, directory)
        recovered = _recover(disk, directory, settings, replace(checkpoints, seals=seals), high_watermark)
    # Also after a crash, Kafka passes the state through a snapshot (`LogLoader.recoverSegment`), and ignores one that
    # is not above the log start offset.
    if recovered.segments[-1].next_offset <= recovered.log_start_offset:
        return replace_fields(recovered, producers=ProducerStates())
    recovered.producers.keep_last_batches()
    recovered.producers.expire(now_ms, settings.producer_expiration_ms)
    return recovered


def _is_restored(log: RecoveredLog, loss: DataLoss) -> bool:
    """Whether the log has every lost record again, because its files were restored from a copy."""
    segments = [segment for segment in log.segments if segment.next_offset > loss.offset]
    if not segments or segments[0].base_offset > loss.offset or segments[-1].next_offset < loss.promised_offset:
        return False
    if any(earlier.next_offset != later.base_offset for earlier, later in pairwise(segments)):
        return False
    has_gaps = log.checkpoints.cleaned_offset is not None
    if has_gaps and all(segment.path != loss.path for segment in log.segments):
        return False  # releases up to 0.9.0 compacted such a log, and may have merged the segments around the loss
    return all(segment.is_intact_from(loss.offset, log.epochs, has_gaps=has_gaps) for segment in segments)


def _open_unused(disk: Disk, directory: str, settings: LogSettings) -> RecoveredLog | None:
    """Create a log, or open one that has never had a record. Returns None if there is anything to recover."""
    segment = Segment(disk, directory, 0, settings.index_interval_bytes)
    names = disk.list(directory)
    if not names:
        segment.create()
    elif names != [segment.path.rpartition("/")[2], TOPIC_FILE] or disk.size(segment.path):
        return None
    checkpoints = LogCheckpoints(topic_id=read_topic_file(disk, directory) if names else None)
    return RecoveredLog(
        [segment], LeaderEpochs(disk, directory, is_deferred=True), ProducerStates(), checkpoints, 0, 0, None
    )


def _recover(
    disk: Disk, directory: str, settings: LogSettings, checkpoints: LogCheckpoints, high_watermark: int
) -> RecoveredLog:
    epochs = LeaderEpochs(disk, directory)
    loader = _SegmentLoader(disk, directory, checkpoints, epochs, settings.index_interval_bytes)
    segments = loader.load()
    log_start_offset = _log_start(checkpoints, segments)
    if not segments or segments[-1].next_offset < log_start_offset:
        for segment in segments:
            segment.delete()
        segments = [Segment(disk, directory, log_start_offset, settings.index_interval_bytes)]
        segments[0].create()
    elif segments[0].base_offset > log_start_offset:
        loader.record_missing(log_start_offset, segments[0])
    if len(segments) > 1 and segments[1].base_offset <= log_start_offset:
        write_log_start(disk, directory, checkpoints.log_start)  # it may not be durable yet
    while len(segments) > 1 and segments[1].base_offset <= log_start_offset:
        segments.pop(0).delete()
    log_end_offset = segments[-1].next_offset
    epochs.truncate_from_end(log_end_offset)
    epochs.truncate_from_start(log_start_offset)
    if log_end_offset < max(checkpoints.recovery_point, high_watermark):
        loader.record_missing(log_end_offset, segments[-1])
    data_loss = _persist_loss(disk, directory, loader.missing, checkpoints.recovery_point, high_watermark)
    is_damaged = data_loss is not None and data_loss.offset < log_end_offset
    has_gaps = checkpoints.cleaned_offset is not None and not is_damaged
    producers = load_producers(disk, directory, segments, has_gaps=has_gaps)
    recovery_point = min(checkpoints.recovery_point, log_end_offset)
    return RecoveredLog(segments, epochs, producers, checkpoints, log_start_offset, recovery_point, data_loss)


def _log_start(checkpoints: LogCheckpoints, segments: Sequence[Segment]) -> int:
    """Return the log start offset.

    A checkpoint without a checksum is trusted only if its offset is in the first segment, because any earlier segment
    would have been deleted.
    """
    if not segments or checkpoints.is_start_verified:
        return checkpoints.log_start.offset
    first = segments[0]
    is_plausible = first.base_offset <= checkpoints.log_start.offset <= first.next_offset
    return checkpoints.log_start.offset if is_plausible else first.base_offset


def _persist_loss(
    disk: Disk, directory: str, missing: tuple[int, str] | None, recovery_point: int, high_watermark: int
) -> DataLoss | None:
    """Merge a new loss with any recorded one, and persist it before the checkpoints that reveal it are lowered."""
    previous_loss = read_loss(disk, directory)
    if missing is None:
        return previous_loss
    offset, path = missing
    loss = DataLoss(path, offset, max(recovery_point, high_watermark), was_synced=offset < recovery_point)
    if previous_loss is not None:
        loss = DataLoss(
            path if offset < previous_loss.offset else previous_loss.path,
            min(offset, previous_loss.offset),
            max(loss.promised_offset, previous_loss.promised_offset),
            loss.was_synced or previous_loss.was_synced,
        )
    if loss != previous_loss:
        write_loss(disk, directory, loss)
    return loss


class _SegmentLoader:
    """Loads or recovers the segments of one log directory, in order."""

    def __init__(
        self, disk: Disk, directory: str, checkpoints: LogCheckpoints, epochs: LeaderEpochs, index_interval_bytes: int
    ) -> None:
        self._disk = disk
        self._directory = directory
        self._checkpoints = checkpoints
        self._epochs = epochs
        self._index_interval_bytes = index_interval_bytes
        self.missing: tuple[int, str] | None = None
        """The first durable or committed offset that is corrupt or missing, and the file that should contain it."""

    def record_missing(self, offset: int, neighbor: Segment) -> None:
        """Record a lost offset. It is attributed to the sealed segment that contained it, or else to `neighbor`."""
        if self.missing is None or offset < self.missing[0]:
            sealed = (
                seal.base_offset for seal in self._checkpoints.seals if seal.base_offset <= offset < seal.next_offset
            )
            self.missing = offset, self._segment(next(sealed, neighbor.base_offset)).path

    def load(self) -> list[Segment]:
        """Return the segments, deleting those after a gap above the recovery point."""
        segments: list[Segment] = []
        base_offsets = _base_offsets(self._disk, self._directory)
        for number, base_offset in enumerate(base_offsets):
            if segments and not self._may_follow(segments[-1], base_offset):
                for discarded in base_offsets[number:]:
                    self._segment(discarded).delete()
                break
            next_base_offset = next(iter(base_offsets[number + 1 :]), None)
            segments.append(self._load_or_recover(base_offset, next_base_offset))
        for segment in segments[:-1]:
            segment.write_indexes(is_final=True)
        return segments

    def _may_follow(self, previous: Segment, base_offset: int) -> bool:
        if previous.next_offset == base_offset:
            return True
        if previous.next_offset > base_offset or base_offset >= self._checkpoints.recovery_point:
            return False
        if not self._is_accepted_gap(previous, base_offset):
            self.record_missing(previous.next_offset, previous)
        return True

    def _is_accepted_gap(self, previous: Segment, base_offset: int) -> bool:
        """Whether the gap between two segments already existed at the last checkpoint, so the loss was accepted."""
        sealed = [seal for seal in self._checkpoints.seals if seal.base_offset >= previous.base_offset]
        return len(sealed) > 1 and sealed[0] == previous.seal(self._epochs) and sealed[1].base_offset == base_offset

    def _load_or_recover(self, base_offset: int, next_base_offset: int | None) -> Segment:
        segment = self._segment(base_offset)
        seal = next((seal for seal in self._checkpoints.seals if seal.base_offset == base_offset), None)
        is_synced = seal is not None and seal.next_offset <= self._checkpoints.recovery_point
        if seal is not None and is_synced and self._epochs.is_trusted and segment.load(seal, self._epochs):
            return segment
        # Since the checkpoint, compaction may have merged later segments into this one, and left it the same size.
        may_be_merged = seal is not None and next_base_offset is not None and seal.next_offset < next_base_offset
        if seal is not None and is_synced and not may_be_merged and seal.size_bytes == self._disk.size(segment.path):
            # A segment below the log start offset is sealed without an epoch. Rejecting its batch for that would leave
            # a gap, and discard the later segments.
            end = SegmentEnd(seal.next_offset, None if seal.last_epoch == NO_EPOCH else seal.last_epoch)
        else:
            end = (
                SegmentEnd(base_offset + RELATIVE_OFFSET_MAX)
                if next_base_offset is None
                else self._end_before(next_base_offset)
            )
        has_gaps = self._checkpoints.cleaned_offset is not None
        found = segment.recover(self._epochs, self._checkpoints.recovery_point, end, has_gaps=has_gaps)
        if not found.has_known_epochs:
            self._epochs.rebuild(base_offset, segment.next_offset, found.epoch_starts)
        if found.corrupt_offset is not None:
            self.record_missing(found.corrupt_offset, segment)
        return segment

    def _end_before(self, base_offset: int) -> SegmentEnd:
        """Return a segment's upper bounds, taken from the first batch of the next segment."""
        head = self._disk.read(self._segment(base_offset).path, 0, HEADER.size)
        return SegmentEnd(base_offset, read_header(head).leader_epoch if len(head) == HEADER.size else None)

    def _segment(self, base_offset: int) -> Segment:
        return Segment(self._disk, self._directory, base_offset, self._index_interval_bytes)


def _base_offsets(disk: Disk, directory: str) -> list[int]:
    names = (name.removesuffix(".log") for name in disk.list(directory) if name.endswith(".log"))
    return sorted(int(name) for name in names if name.isdigit())
