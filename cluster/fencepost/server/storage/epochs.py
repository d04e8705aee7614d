"""The first offset of each leader epoch (KIP-101; Kafka: `LeaderEpochFileCache`).

With entries (epoch 1, offset 0) and (epoch 3, offset 50), both epoch 1 and epoch 2 resolve to (epoch 1, end offset 50).
An epoch without records is replaced when the next one starts at the same offset.
"""

from __future__ import annotations

from bisect import bisect_right
from operator import attrgetter
from typing import NamedTuple

from fencepost.base.ids import NO_EPOCH, NO_OFFSET
from fencepost.base.ports import Disk
from fencepost.server.storage.checkpoints import load_checkpoint, write_checkpoint

_FILE = "leader-epoch-checkpoint"

_start_offset_of = attrgetter("start_offset")


class EpochStart(NamedTuple):
    """A leader epoch and the offset of its first record."""

    epoch: int
    start_offset: int


class EpochEndOffset(NamedTuple):
    """A leader epoch and the offset after its last record, or (-1, -1) if the epoch is unknown."""

    epoch: int
    end_offset: int


UNKNOWN_EPOCH_END = EpochEndOffset(NO_EPOCH, NO_OFFSET)


class LeaderEpochs:
    """The leader epochs of one log, in increasing order of both epoch and offset.

    Every change is written to the file immediately. Removing the epochs of truncated records is also synced
    immediately. A new epoch is synced only with the log, because its batches also record it. Otherwise a broker that
    becomes the leader of a thousand partitions would block its clients for seconds.

    A log that has never had a record (`is_deferred`) has no file until `persist`: recovery would discard its epochs.
    """

    def __init__(self, disk: Disk, directory: str, *, is_deferred: bool = False) -> None:
        self._disk = disk
        self._path = f"{directory}/{_FILE}"
        self._entries: list[EpochStart] = []
        self.is_deferred = is_deferred
        self.is_trusted = not is_deferred and self._load()
        """False if the file was missing, corrupt or had no checksum. The epochs are then rebuilt from the batches."""
        self.latest = self._entries[-1].epoch if self._entries else NO_EPOCH
        """The latest epoch, or -1 if there is none. Not a property, because every append reads it."""

    @property
    def entries(self) -> tuple[EpochStart, ...]:
        """All epochs, oldest first."""
        return tuple(self._entries)

    def assign(self, epoch: int, start_offset: int) -> None:
        """Start an epoch at an offset, removing conflicting entries. Does nothing if the epoch has already started."""
        if self._entries and self.latest == epoch and self._entries[-1].start_offset <= start_offset:
            return
        kept = [entry for entry in self._entries if entry.epoch < epoch and entry.start_offset < start_offset]
        # Replacing an older epoch without records needs no immediate sync. Every idle partition's election does this.
        are_empty = all(old.epoch < epoch and old.start_offset == start_offset for old in self._entries[len(kept) :])
        self._set_entries([*kept, EpochStart(epoch, start_offset)], with_log=are_empty)

    def rebuild(self, start_offset: int, end_offset: int, starts: list[EpochStart]) -> None:
        """Replace the entries for [start_offset, end_offset) with those found by scanning the batches."""
        entries = [entry for entry in self._entries if entry.start_offset < start_offset]
        later = [entry for entry in self._entries if entry.start_offset >= end_offset]
        for entry in (*starts, *later):
            if not entries or entry.epoch > entries[-1].epoch:
                entries.append(entry)
        self._set_entries(entries)

    def truncate_from_end(self, end_offset: int) -> None:
        """Remove the epochs that start at or after `end_offset`."""
        self._set_entries([entry for entry in self._entries if entry.start_offset < end_offset])

    def clear(self) -> None:
        """Remove all epochs."""
        self._set_entries([])

    def truncate_from_start(self, start_offset: int) -> None:
        """Remove the epochs that end before `start_offset`, and move the start of the first remaining one to it."""
        older = [entry for entry in self._entries if entry.start_offset <= start_offset]
        newer = self._entries[len(older) :]
        self._set_entries([EpochStart(older[-1].epoch, start_offset), *newer] if older else newer, with_log=True)

    def end_offset_for(self, epoch: int, log_end_offset: int) -> EpochEndOffset:
        """Return the largest epoch that is at most `epoch`, and the offset after its last record.

        Returns (-1, -1) if `epoch` is newer than all known epochs. If it is older than all of them, returns `epoch`
        itself with the start offset of the oldest one.
        """
        if epoch == NO_EPOCH or epoch > self.latest:
            return UNKNOWN_EPOCH_END
        if epoch == self.latest:
            return EpochEndOffset(epoch, log_end_offset)
        index = bisect_right(self._entries, epoch, key=lambda entry: entry.epoch)
        found = self._entries[index - 1].epoch if index > 0 else epoch
        return EpochEndOffset(found, self._entries[index].start_offset)

    def epoch_at(self, offset: int) -> int:
        """Return the epoch that contains an offset, or -1 if the offset precedes all known epochs."""
        if self._entries and offset >= self._entries[-1].start_offset:  # most reads are near the end of the log
            return self.latest
        index = bisect_right(self._entries, offset, key=_start_offset_of)
        return self._entries[index - 1].epoch if index > 0 else NO_EPOCH

    def _set_entries(self, entries: list[EpochStart], *, with_log: bool = False) -> None:
        if entries == self._entries:
            return
        self._entries = entries
        self.latest = entries[-1].epoch if entries else NO_EPOCH
        if not self.is_deferred:
            self._write(with_log)

    def persist(self) -> None:
        """Write the deferred epochs and stop deferring. Raises DiskError."""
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
