"""Mutants that only a power loss exposes. The enumeration in `tests/search/power_loss` must find each."""

from __future__ import annotations

import pytest

from fencepost.server.raft import storage as raft_storage
from fencepost.server.replication.replica_moves import ReplicaMoves
from fencepost.server.storage import log_segments, producer_recovery
from fencepost.server.storage.epochs import LeaderEpochs
from fencepost.server.storage.transaction_index import TransactionIndex


def reopen_a_finished_transaction(patch: pytest.MonkeyPatch) -> None:
    """Recovery replays from the snapshot before a lost index, although compaction has removed a later marker."""
    latest_snapshot = producer_recovery._latest_snapshot

    def snapshot_before_lost_index(disk, directory, segments, offset_max, **options):
        lost = (segment.base_offset for segment in segments if segment.aborted.is_lost)
        return latest_snapshot(disk, directory, segments, next(lost, offset_max), **options)

    patch.setattr(producer_recovery, "_latest_snapshot", snapshot_before_lost_index)
    patch.setattr(producer_recovery, "_is_compacted_away", lambda *_: False)


def delete_segments_before_the_swap(patch: pytest.MonkeyPatch) -> None:
    """Compaction deletes the old segments before it renames the new one."""

    def swap_segments(disk, sources, cleaned) -> None:
        for source in sources:
            source.delete()
        disk.rename(cleaned.path, sources[0].path)
        cleaned.path = sources[0].path

    patch.setattr(log_segments, "swap_segments", swap_segments)


def keep_a_snapshot_beyond_the_log(patch: pytest.MonkeyPatch) -> None:
    """A producer snapshot outlives the records that it describes."""
    patch.setattr(producer_recovery, "delete_snapshots", lambda *_, keep: None)


def lose_aborted_transactions(patch: pytest.MonkeyPatch) -> None:
    """A scanned segment's transaction index is not rebuilt."""
    reset = TransactionIndex.reset
    patch.setattr(TransactionIndex, "reset", lambda index, has_markers: reset(index, False))


def lose_an_unsynced_epoch(patch: pytest.MonkeyPatch) -> None:
    """Leader epochs are not rebuilt from the batches."""
    patch.setattr(LeaderEpochs, "rebuild", lambda *_: None)


def abandon_a_moved_log(patch: pytest.MonkeyPatch) -> None:
    """After a crash between the renames of a move, the copy is not promoted."""
    patch.setattr(ReplicaMoves, "recover_abandoned", lambda *_: None)


def keep_a_log_that_a_snapshot_replaced(patch: pytest.MonkeyPatch) -> None:
    """A voter that crashed while it stored a leader's snapshot keeps its conflicting entries."""
    patch.setattr(raft_storage, "_continues_snapshot", lambda *_: True)
