"""Producer state snapshots, `<offset>.snapshot`, in version 1 of Kafka's format.

A snapshot has only each producer's last batch, so a retry of an earlier batch is not recognized once it is loaded.
Earlier releases wrote five batches, oldest first. A missing or torn snapshot only means that more of the log is
replayed.
"""

from __future__ import annotations

from collections.abc import Callable
from struct import Struct, error

from fencepost.base.checksum import crc32c
from fencepost.base.ports import Disk
from fencepost.protocol.records import advance_sequence
from fencepost.server.storage.producers import NO_SEQUENCE, BatchSequence, ProducerState, ProducerStates

_VERSION = 1
_HEAD = Struct(">hIi")
"""Version, CRC-32C of everything after the CRC, number of entries."""

_CHECKED_OFFSET = 6
_ENTRY = Struct(">qhiqiqiq")
"""Producer ID, epoch, last sequence, last offset, offset delta, timestamp, coordinator epoch, transaction start."""

_NONE = -1


def snapshot_path(directory: str, offset: int) -> str:
    """Return the path of the snapshot at an offset."""
    return f"{directory}/{offset:020d}.snapshot"


def write_snapshot(disk: Disk, directory: str, offset: int, producers: ProducerStates) -> None:
    """Write the producer state as of `offset`. The log's next sync makes it durable.

    That comes before a compaction takes effect, after which the log alone may lack a producer's sequence number.
    """
    entries = bytearray()
    for producer_id, state in producers:
        no_batch = BatchSequence(NO_SEQUENCE, _NONE, _NONE, state.last_timestamp)
        transaction = (state.coordinator_epoch, state.transaction_start)
        batch = state.batches[-1] if state.batches else no_batch
        delta = batch.last_offset - batch.first_offset
        position = (batch.last_sequence, batch.last_offset, delta, state.last_timestamp)
        entries += _ENTRY.pack(producer_id, state.epoch, *position, *transaction)
    count = len(producers)
    crc = crc32c(count.to_bytes(4, "big") + entries)
    disk.put(snapshot_path(directory, offset), _HEAD.pack(_VERSION, crc, count) + entries)


def read_snapshot(disk: Disk, directory: str, offset: int) -> ProducerStates | None:
    """Read a snapshot. Returns None if it is corrupt."""
    path = snapshot_path(directory, offset)
    content = disk.read(path, 0, disk.size(path))
    try:
        version, crc, count = _HEAD.unpack_from(content)
    except error:
        return None
    is_complete = len(content) == _HEAD.size + count * _ENTRY.size
    if version != _VERSION or not is_complete or crc32c(content[_CHECKED_OFFSET:]) != crc:
        return None
    states: dict[int, ProducerState] = {}
    for entry in _ENTRY.iter_unpack(content[_HEAD.size :]):
        producer_id, epoch, last_sequence, last_offset, delta, timestamp = entry[:6]
        state = states.setdefault(producer_id, ProducerState(epoch))
        state.last_timestamp = timestamp
        state.coordinator_epoch, state.transaction_start = entry[6:]
        if last_sequence != NO_SEQUENCE:
            first_sequence = advance_sequence(last_sequence, -delta)
            state.batches = [BatchSequence(first_sequence, last_offset - delta, last_offset, timestamp)]
    producers = ProducerStates()
    for producer_id, state in states.items():
        producers.restore(producer_id, state)
    return producers


def delete_snapshots(disk: Disk, directory: str, keep: Callable[[int], bool]) -> None:
    """Delete the snapshots whose offsets do not satisfy `keep`."""
    for offset in list_snapshots(disk, directory):
        if not keep(offset):
            disk.delete(snapshot_path(directory, offset))


def list_snapshots(disk: Disk, directory: str) -> list[int]:
    """Return the offsets at which snapshots were taken, oldest first."""
    names = (name.removesuffix(".snapshot") for name in disk.list(directory) if name.endswith(".snapshot"))
    return sorted(int(name) for name in names if name.isdigit())
