"""The first offset of each leader epoch (KIP-101; Kafka: `LeaderEpochFileCache`).

An epoch without records is replaced when the next one starts at the same offset.
"""

from __future__ import annotations

from bisect import bisect_right
from typing import NamedTuple

from fencepost.base.ids import NO_EPOCH, NO_OFFSET
from fencepost.base.ports import Disk
from fencepost.server.storage.checkpoints import load_checkpoint, write_checkpoint

_FILE = "leader-epoch-checkpoint"


class EpochStart(NamedTuple):
    """A leader epoch and the offset of its first record."""

    epoch: int
    start_offset: int


class EpochEndOffset(NamedTuple):
    """A leader epoch and the offset after its last record; (-1, -1) when the epoch is unknown."""

    epoch: int
    end_offset: int


UNKNOWN_EPOCH_END = EpochEndOffset(NO_EPOCH, NO_OFFSET)


class LeaderEpochs:
    """The epochs of one log, oldest first; epochs and offsets both grow.

    Every change is in the file when it returns. It is durable, too, where epochs of records that are gone are
    forgotten. An epoch that is added is as durable as its records, which name it: a broker that takes over a thousand
    partitions would keep its clients waiting for seconds otherwise.

    A log that has never had a record (`is_deferred`) has no file until `persist`: recovery would discard its epochs.
    """

    def __init__(self, disk: Disk, directory: str, *, is_deferred: bool = False) -> None:
        self._disk = disk
        self._path = f"{directory}/{_FILE}"
        self._entries: list[EpochStart] = []
        self.is_deferred = is_deferred
        self.is_known = not is_deferred and self._load()
        """False when the file was missing, damaged or without a checksum: the batches must tell the epochs then."""
        self.latest = self._entries[-1].epoch if self._entries else NO_EPOCH
        """The newest epoch, -1 when there is none. An attribute, because every append looks at it."""

    @property
    def entries(self) -> tuple[EpochStart, ...]:
        """All epochs, oldest first."""
        return tuple(self._entries)

    def assign(self, epoch: int, start_offset: int) -> None:
        """Begin an epoch at an offset; what contradicts it is forgotten. Nothing happens when it is known already."""
        if self._entries and self.latest == epoch and self._entries[-1].start_offset <= start_offset:
            return
        kept = [entry for entry in self._entries if entry.epoch < epoch and entry.start_offset < start_offset]
        # Replacing an older epoch without records forgets nothing, and every election of an idle partition does it.
        are_empty = all(old.epoch < epoch and old.start_offset == start_offset for old in self._entries[len(kept) :])
        self._change([*kept, EpochStart(epoch, start_offset)], with_log=are_empty)

    def rebuild(self, start_offset: int, end_offset: int, starts: list[EpochStart]) -> None:
        """Replace what is known about the offsets in [start, end) by what the batches there say."""
        entries = [entry for entry in self._entries if entry.start_offset < start_offset]
        later = [entry for entry in self._entries if entry.start_offset >= end_offset]
        for entry in (*starts, *later):
            if not entries or entry.epoch > entries[-1].epoch:
                entries.append(entry)
        self._change(entries)

    def truncate_from_end(self, end_offset: int) -> None:
        """Forget epochs that begin at `end_offset` or later: their records are gone."""
        self._change([entry for entry in self._entries if entry.start_offset < end_offset])

    def clear(self) -> None:
        """Forget all epochs."""
        self._change([])

    def truncate_from_start(self, start_offset: int) -> None:
        """Forget epochs that end before `start_offset`; the one that holds it begins there from now on."""
        older = [entry for entry in self._entries if entry.start_offset <= start_offset]
        newer = self._entries[len(older) :]
        self._change([EpochStart(older[-1].epoch, start_offset), *newer] if older else newer, with_log=True)

    def end_offset_for(self, epoch: int, log_end_offset: int) -> EpochEndOffset:
        """Return the largest epoch that is at most `epoch`, and the offset after its last record.

        (-1, -1) when the epoch is newer than all known ones. An epoch older than all known ones is returned
        itself, with the offset where the oldest known one begins.
        """
        if epoch == NO_EPOCH or epoch > self.latest:
            return UNKNOWN_EPOCH_END
        if epoch == self.latest:
            return EpochEndOffset(epoch, log_end_offset)
        index = bisect_right(self._entries, epoch, key=lambda entry: entry.epoch)
        found = self._entries[index - 1].epoch if index > 0 else epoch
        return EpochEndOffset(found, self._entries[index].start_offset)

    def epoch_at(self, offset: int) -> int:
        """Return the epoch that holds an offset, -1 when it is older than all known ones."""
        index = bisect_right(self._entries, offset, key=lambda entry: entry.start_offset)
        return self._entries[index - 1].epoch if index > 0 else NO_EPOCH

    def _change(self, entries: list[EpochStart], *, with_log: bool = False) -> None:
        if entries == self._entries:
            return
        self._entries = entries
        self.latest = entries[-1].epoch if entries else NO_EPOCH
        if not self.is_deferred:
            self._write(with_log)

    def persist(self) -> None:
        """Write the deferred epochs, and from now on every change. Raises DiskError."""
        if self._entries:
            self._write(with_log=True)
        self.is_deferred = False

    def _write(self, with_log: bool) -> None:
        lines = [f"{epoch} {start_offset}" for epoch, start_offset in self._entries]
        write_checkpoint(self._disk, self._path, lines, with_log=with_log or not self._disk.exists(self._path))

    def _load(self) -> bool:
        found = load_checkpoint(self._disk, self._path)
        if found is None or not found.has_checksum:
            return False
        self._entries = [EpochStart(*(int(number) for number in line.split())) for line in found.entries]
        return True
