"""A log's checkpoint files, named as in Kafka.

- `log-start-offset-checkpoint`: the log start offset, with a counter that identifies the newer copy.
- `cleaner-offset-checkpoint`: where compaction resumes. If it exists, offsets may have gaps.
- `partition.metadata`: the topic ID, which changes when a topic is recreated.
- `recovery-point-offset-checkpoint`: the recovery point, and copies of the others, so that any one file may be lost. It
  also describes the closed segments, so that unchanged ones need no scan.
"""

from __future__ import annotations

from base64 import urlsafe_b64decode
from dataclasses import dataclass, field
from typing import NamedTuple
from uuid import UUID

from fencepost.base.ids import NO_EPOCH, TopicId, id_text
from fencepost.base.ports import Disk
from fencepost.server.storage.checkpoints import load_checkpoint, read_properties, write_checkpoint, write_properties

RECOVERY_POINT_FILE = "recovery-point-offset-checkpoint"
LOG_START_FILE = "log-start-offset-checkpoint"
CLEANER_FILE = "cleaner-offset-checkpoint"
TOPIC_FILE = "partition.metadata"


class LogStart(NamedTuple):
    """The log start offset. `moves` counts its changes, to identify the newer of two copies."""

    offset: int = 0
    moves: int = 0
    epoch: int = NO_EPOCH
    """The leader epoch of the last deleted record. Only the safeguards save it, to rank a log without records."""


INITIAL_LOG_START = LogStart()


class SegmentSeal(NamedTuple):
    """A segment's bounds and index checksums at the last checkpoint. A segment that still matches needs no scan."""

    base_offset: int
    next_offset: int
    last_epoch: int
    size_bytes: int
    index_checksum: int
    time_index_checksum: int
    aborted_checksum: int


@dataclass(frozen=True, slots=True)
class LogCheckpoints:
    """The checkpoint files of one log."""

    recovery_point: int = 0
    log_start: LogStart = INITIAL_LOG_START
    cleaned_offset: int | None = None
    """The offset at which compaction resumes, or None if the log has no gaps from compaction."""
    topic_id: TopicId | None = None
    seals: tuple[SegmentSeal, ...] = ()
    is_start_verified: bool = field(default=True, compare=False)
    """False when the log start offset was read from a file without a checksum, or was lost to a foreign copy."""
    has_foreign_copy: bool = False
    """Whether the recovery point file was ignored because it is another topic's. It must then be written again."""


def write_log_checkpoints(disk: Disk, directory: str, checkpoints: LogCheckpoints) -> None:
    """Replace the recovery point file, which has a copy of every checkpoint."""
    entries = [
        f"start {checkpoints.log_start.offset} {checkpoints.log_start.moves}",
        *_epoch_entry(checkpoints.log_start),
    ]
    if checkpoints.cleaned_offset is not None:
        entries.append(f"cleaned {checkpoints.cleaned_offset}")
    if checkpoints.topic_id is not None:
        entries.append(f"topic {id_text(checkpoints.topic_id)}")
    entries += ("segment " + " ".join(map(str, seal)) for seal in checkpoints.seals)
    entries.append(_entry(directory, checkpoints.recovery_point))
    write_checkpoint(disk, f"{directory}/{RECOVERY_POINT_FILE}", entries)


def write_log_start(disk: Disk, directory: str, log_start: LogStart) -> None:
    """Replace the log start offset file durably."""
    entries = [f"moves {log_start.moves}", *_epoch_entry(log_start), _entry(directory, log_start.offset)]
    write_checkpoint(disk, f"{directory}/{LOG_START_FILE}", entries)


def write_cleaned_offset(disk: Disk, directory: str, offset: int) -> None:
    """Replace the cleaner checkpoint durably."""
    write_checkpoint(disk, f"{directory}/{CLEANER_FILE}", [_entry(directory, offset)])


def write_topic_id(disk: Disk, directory: str, topic_id: TopicId, *, with_log: bool = False) -> None:
    """Write `partition.metadata` durably. See `write_checkpoint` for `with_log`."""
    properties = {"version": "0", "topic_id": id_text(topic_id)}
    write_properties(disk, f"{directory}/{TOPIC_FILE}", ": ", properties, with_log=with_log)


def read_log_checkpoints(disk: Disk, directory: str) -> LogCheckpoints:
    """Read each checkpoint from its own file, falling back to the copy if that file is missing or corrupt."""
    copy = _read_copy(disk, directory)
    topic_id = read_topic_file(disk, directory) or copy.topic_id
    has_foreign_copy = _is_foreign(copy, topic_id)
    if has_foreign_copy:
        copy = LogCheckpoints()
    start, is_start_verified = copy.log_start, not has_foreign_copy
    found = load_checkpoint(disk, f"{directory}/{LOG_START_FILE}")
    if found is not None:
        own = LogStart(_offset(found.entries) or 0, _number(found.entries, "moves"), _start_epoch(found.entries))
        if own.moves >= copy.log_start.moves:
            start, is_start_verified = own, found.has_checksum
    cleaned_offset = copy.cleaned_offset
    if disk.exists(f"{directory}/{CLEANER_FILE}"):
        found = load_checkpoint(disk, f"{directory}/{CLEANER_FILE}")
        own_offset = None if found is None else _offset(found.entries)
        # A corrupt file still implies gaps.
        cleaned_offset = own_offset if own_offset is not None else cleaned_offset or 0
    return LogCheckpoints(
        copy.recovery_point, start, cleaned_offset, topic_id, copy.seals, is_start_verified, has_foreign_copy
    )


def _is_foreign(copy: LogCheckpoints, topic_id: TopicId | None) -> bool:
    """Up to release 0.6.0, a deleted topic's last flush could write its checkpoints into a new topic of that name."""
    return copy.topic_id not in (None, topic_id)


def read_topic_file(disk: Disk, directory: str) -> TopicId | None:
    """Return the ID in `partition.metadata`; None if the file is missing or corrupt."""
    return _parse_topic_id((read_properties(disk, f"{directory}/{TOPIC_FILE}", ": ") or {}).get("topic_id", ""))


def read_topic_id(disk: Disk, directory: str) -> TopicId | None:
    """Return the topic ID of a log directory, or None if no intact file records it."""
    return read_topic_file(disk, directory) or _read_copy(disk, directory).topic_id


def read_log_start(disk: Disk, directory: str) -> int:
    """Return the checkpointed log start offset, or 0 if it has never moved."""
    return read_log_checkpoints(disk, directory).log_start.offset


def was_compacted(disk: Disk, directory: str) -> bool:
    """Whether the log may have offset gaps from compaction."""
    return read_log_checkpoints(disk, directory).cleaned_offset is not None


def _read_copy(disk: Disk, directory: str) -> LogCheckpoints:
    found = load_checkpoint(disk, f"{directory}/{RECOVERY_POINT_FILE}")
    if found is None:
        return LogCheckpoints()
    if not found.has_checksum:  # written by an earlier release, without the copies
        return LogCheckpoints(_offset(found.entries) or 0)
    by_name: dict[str, list[list[str]]] = {}
    for line in found.entries[:-1]:
        name, *fields = line.split()
        by_name.setdefault(name, []).append(fields)
    start_offset, moves = next(iter(by_name.get("start", ())), ("0", "0"))
    return LogCheckpoints(
        recovery_point=_offset(found.entries) or 0,
        log_start=LogStart(int(start_offset), int(moves), _start_epoch(found.entries)),
        cleaned_offset=next((int(fields[0]) for fields in by_name.get("cleaned", ())), None),
        topic_id=next((_parse_topic_id(fields[0]) for fields in by_name.get("topic", ())), None),
        seals=tuple(SegmentSeal(*map(int, fields)) for fields in by_name.get("segment", ())),
    )


def _parse_topic_id(text: str) -> TopicId | None:
    try:
        return UUID(bytes=urlsafe_b64decode(text + "=="))
    except ValueError:
        return None


def _entry(directory: str, offset: int) -> str:
    """Return `topic partition offset`, the line format of Kafka's per-directory checkpoint files."""
    topic, _, partition = directory.rpartition("/")[2].rpartition("-")
    return f"{topic} {partition} {offset}"


def _epoch_entry(log_start: LogStart) -> list[str]:
    return [] if log_start.epoch == NO_EPOCH else [f"start-epoch {log_start.epoch}"]


def _start_epoch(entries: list[str]) -> int:
    return _number(entries, "start-epoch", NO_EPOCH)


def _offset(entries: list[str]) -> int | None:
    fields = entries[-1].split() if entries else []
    return int(fields[-1]) if len(fields) == 3 and fields[-1].isdigit() else None


def _number(entries: list[str], name: str, default: int = 0) -> int:
    found = (line.split() for line in entries[:-1])
    return next((int(fields[1]) for fields in found if fields[0] == name), default)
