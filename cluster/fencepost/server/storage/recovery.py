"""Opens and repairs a log after a shutdown, crash, power loss or corruption (Kafka: `LogLoader`).

Segments that match their checkpoint are trusted; others are scanned and reindexed. Above the recovery point, the log is
truncated at the first corrupt or discontinuous batch. Below it, records were durable, so damage is reported (`losses`)
and later records are kept.
"""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import replace

from msgspec import Struct

from fencepost.base.errors import KafkaError
from fencepost.base.ports import Disk
from fencepost.protocol.records import BatchHeader, read_header, read_marker
from fencepost.protocol.records.header import HEADER
from fencepost.server.storage.epochs import LeaderEpochs
from fencepost.server.storage.log_checkpoints import (
    TOPIC_FILE,
    LogCheckpoints,
    read_facts,
    read_topic_file,
    write_log_start,
)
from fencepost.server.storage.losses import DataLoss, read_loss, write_loss
from fencepost.server.storage.producers import ProducerStates
from fencepost.server.storage.segment import RELATIVE_OFFSET_MAX, Segment, SegmentEnd
from fencepost.server.storage.settings import LogSettings
from fencepost.server.storage.snapshots import list_snapshots, read_snapshot, snapshot_path
from fencepost.server.storage.swap_files import finish_swaps


class RecoveredLog(Struct, frozen=True):
    """What was found in a log directory; there is at least one segment."""

    segments: list[Segment]
    epochs: LeaderEpochs
    producers: ProducerStates
    facts: LogCheckpoints
    """As they were written down: the log start offset and the recovery point may have changed since."""
    log_start_offset: int
    recovery_point: int
    data_loss: DataLoss | None


def recover_log(
    disk: Disk, directory: str, settings: LogSettings, now_ms: int, high_watermark: int = 0
) -> RecoveredLog:
    """Load a log directory, repairing what is damaged; an empty or missing one becomes an empty log.

    `high_watermark`: all records below were committed once, if the owner knows.
    """
    if high_watermark == 0 and (unused := _open_unused(disk, directory, settings)):
        return unused
    finish_swaps(disk, directory)
    facts = read_facts(disk, directory)
    try:
        recovered = _recover(disk, directory, settings, facts, high_watermark)
    except KafkaError:  # a segment is not what was written down of it: nothing of that is believed then
        recovered = _recover(disk, directory, settings, replace(facts, seals=()), high_watermark)
    recovered.producers.expire(now_ms, settings.producer_expiration_ms)
    return recovered


def _open_unused(disk: Disk, directory: str, settings: LogSettings) -> RecoveredLog | None:
    """Create a log, or open one that has never had a record. Returns None if there is anything to recover."""
    segment = Segment(disk, directory, 0, settings.index_interval_bytes)
    names = disk.list(directory)
    if not names:
        segment.create()
    elif names != [segment.path.rpartition("/")[2], TOPIC_FILE] or disk.size(segment.path):
        return None
    facts = LogCheckpoints(topic_id=read_topic_file(disk, directory) if names else None)
    return RecoveredLog([segment], LeaderEpochs(disk, directory, is_deferred=True), ProducerStates(), facts, 0, 0, None)


def _recover(
    disk: Disk, directory: str, settings: LogSettings, facts: LogCheckpoints, high_watermark: int
) -> RecoveredLog:
    epochs = LeaderEpochs(disk, directory)
    loading = _SegmentLoader(disk, directory, facts, epochs, settings.index_interval_bytes)
    segments = loading.load()
    log_start_offset = _log_start(facts, segments)
    if not segments or segments[-1].next_offset < log_start_offset:
        for segment in segments:
            segment.delete()
        segments = [Segment(disk, directory, log_start_offset, settings.index_interval_bytes)]
        segments[0].create()
    elif segments[0].base_offset > log_start_offset:
        loading.miss(log_start_offset, segments[0])
    if len(segments) > 1 and segments[1].base_offset <= log_start_offset:
        write_log_start(disk, directory, facts.log_start)  # it may not be durable yet
    while len(segments) > 1 and segments[1].base_offset <= log_start_offset:
        segments.pop(0).delete()
    log_end_offset = segments[-1].next_offset
    epochs.truncate_from_end(log_end_offset)
    epochs.truncate_from_start(log_start_offset)
    if log_end_offset < max(facts.recovery_point, high_watermark):
        loading.miss(log_end_offset, segments[-1])
    data_loss = _remember_loss(disk, directory, loading.missing, facts.recovery_point, high_watermark)
    producers = load_producers(disk, directory, segments)
    recovery_point = min(facts.recovery_point, log_end_offset)
    return RecoveredLog(segments, epochs, producers, facts, log_start_offset, recovery_point, data_loss)


def _log_start(facts: LogCheckpoints, segments: Sequence[Segment]) -> int:
    """Return where the log begins.

    A file without a checksum is believed when the offset lies in the first segment: the others would have been deleted.
    """
    if not segments or facts.is_start_certain:
        return facts.log_start.offset
    first = segments[0]
    is_likely = first.base_offset <= facts.log_start.offset <= first.next_offset
    return facts.log_start.offset if is_likely else first.base_offset


def _remember_loss(
    disk: Disk, directory: str, missing: tuple[int, str] | None, recovery_point: int, high_watermark: int
) -> DataLoss | None:
    """Return what the log lacks, with what earlier starts found, and write it down before the promises are changed."""
    known = read_loss(disk, directory)
    if missing is None:
        return known
    offset, path = missing
    loss = DataLoss(path, offset, max(recovery_point, high_watermark), was_synced=offset < recovery_point)
    if known is not None:
        loss = DataLoss(
            path if offset < known.offset else known.path,
            min(offset, known.offset),
            max(loss.promised_offset, known.promised_offset),
            loss.was_synced or known.was_synced,
        )
    if loss != known:
        write_loss(disk, directory, loss)
    return loss


class _SegmentLoader:
    """The segments of one log directory, loaded or recovered one after the other."""

    def __init__(
        self, disk: Disk, directory: str, facts: LogCheckpoints, epochs: LeaderEpochs, index_interval_bytes: int
    ) -> None:
        self._disk = disk
        self._directory = directory
        self._facts = facts
        self._epochs = epochs
        self._index_interval_bytes = index_interval_bytes
        self.missing: tuple[int, str] | None = None
        """The first record that was promised and is damaged or gone, and the file where it should be."""

    def miss(self, offset: int, neighbour: Segment) -> None:
        """Take note of a promised record that is not there: its file is missing, or else it is the neighbour's."""
        if self.missing is None or offset < self.missing[0]:
            sealed = (seal.base_offset for seal in self._facts.seals if seal.base_offset <= offset < seal.next_offset)
            self.missing = offset, self._segment(next(sealed, neighbour.base_offset)).path

    def load(self) -> list[Segment]:
        """Return the segments. What lies behind a gap above the recovery point is deleted."""
        segments: list[Segment] = []
        base_offsets = _base_offsets(self._disk, self._directory)
        for number, base_offset in enumerate(base_offsets):
            if segments and not self._may_follow(segments[-1], base_offset):
                for doomed in base_offsets[number:]:
                    self._segment(doomed).delete()
                break
            following = next(iter(base_offsets[number + 1 :]), None)
            segments.append(self._load_or_recover(base_offset, following))
        for segment in segments[:-1]:
            segment.write_indexes(is_final=True)
        return segments

    def _may_follow(self, previous: Segment, base_offset: int) -> bool:
        if previous.next_offset == base_offset:
            return True
        if previous.next_offset > base_offset or base_offset >= self._facts.recovery_point:
            return False
        if not self._is_known_gap(previous, base_offset):
            self.miss(previous.next_offset, previous)
        return True

    def _is_known_gap(self, previous: Segment, base_offset: int) -> bool:
        """Whether the two were neighbours already when the log was last written down: a loss that was accepted."""
        sealed = [seal for seal in self._facts.seals if seal.base_offset >= previous.base_offset]
        return len(sealed) > 1 and sealed[0] == previous.seal(self._epochs) and sealed[1].base_offset == base_offset

    def _load_or_recover(self, base_offset: int, following: int | None) -> Segment:
        segment = self._segment(base_offset)
        seal = next((seal for seal in self._facts.seals if seal.base_offset == base_offset), None)
        is_synced = seal is not None and seal.next_offset <= self._facts.recovery_point
        if seal is not None and is_synced and self._epochs.is_known and segment.load(seal, self._epochs):
            return segment
        if seal is not None and is_synced and seal.size_bytes == self._disk.size(segment.path):
            end = SegmentEnd(seal.next_offset, seal.last_epoch)
        else:
            end = SegmentEnd(base_offset + RELATIVE_OFFSET_MAX) if following is None else self._end_before(following)
        has_gaps = self._facts.cleaned_offset is not None
        found = segment.recover(self._epochs, self._facts.recovery_point, end, has_gaps=has_gaps)
        if not found.has_known_epochs:
            self._epochs.rebuild(base_offset, segment.next_offset, found.epoch_starts)
        if found.damaged_offset is not None:
            self.miss(found.damaged_offset, segment)
        return segment

    def _end_before(self, base_offset: int) -> SegmentEnd:
        """Return what the first batch of the following segment says."""
        head = self._disk.read(self._segment(base_offset).path, 0, HEADER.size)
        return SegmentEnd(base_offset, read_header(head).leader_epoch if len(head) == HEADER.size else None)

    def _segment(self, base_offset: int) -> Segment:
        return Segment(self._disk, self._directory, base_offset, self._index_interval_bytes)


def load_producers(disk: Disk, directory: str, segments: Sequence[Segment]) -> ProducerStates:
    """Rebuild what the log remembers of producers: the newest sound snapshot, then the batches behind it.

    Where indexes of aborted transactions were lost, the batches are read from there on, and the indexes recreated.
    """
    log_end_offset = segments[-1].next_offset
    read_from = next((segment.base_offset for segment in segments if segment.aborted.is_lost), log_end_offset)
    start_offset = segments[0].base_offset
    producers = ProducerStates()
    for offset in reversed(list_snapshots(disk, directory)):
        found = read_snapshot(disk, directory, offset) if offset <= log_end_offset else None
        if found is not None and offset > read_from:
            continue
        if found is not None:
            producers, start_offset = found, offset
            break
        disk.delete(snapshot_path(directory, offset))  # torn, or of records that are gone
    for segment in segments:
        if segment.next_offset > start_offset:
            position = segment.locate(start_offset) if start_offset > segment.base_offset else 0
            for found_at, header in segment.headers(position):
                if header.has_producer_id:
                    _replay(producers, segment, found_at, header)
        segment.aborted.is_lost = False
    return producers


def _replay(producers: ProducerStates, segment: Segment, position: int, header: BatchHeader) -> None:
    try:
        marker = read_marker(segment.read_batch(position, header), 0, header) if header.is_control else None
    except KafkaError:  # a damaged batch that was left in its place
        return
    if marker is None:
        producers.update(header)
        return
    aborted = producers.end(header, marker)
    if aborted is not None and segment.aborted.is_lost:
        segment.aborted.append(aborted)


def _base_offsets(disk: Disk, directory: str) -> list[int]:
    names = (name.removesuffix(".log") for name in disk.list(directory) if name.endswith(".log"))
    return sorted(int(name) for name in names if name.isdigit())
