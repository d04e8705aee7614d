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

from fencepost.base.ids import TopicId, id_text
from fencepost.base.ports import Disk
from fencepost.server.storage.checkpoints import load_checkpoint, read_properties, write_checkpoint, write_properties

RECOVERY_POINT_FILE = "recovery-point-offset-checkpoint"
LOG_START_FILE = "log-start-offset-checkpoint"
CLEANER_FILE = "cleaner-offset-checkpoint"
TOPIC_FILE = "partition.metadata"


class LogStart(NamedTuple):
    """Where a log begins. `moves` counts how often that has changed."""

    offset: int = 0
    moves: int = 0


NEVER_MOVED = LogStart()


class SegmentSeal(NamedTuple):
    """What a segment's files were like when the log was last written down: ends, and checksums of what is derived."""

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
    log_start: LogStart = NEVER_MOVED
    cleaned_offset: int | None = None
    """Where compaction goes on; None when no offset was ever left out."""
    topic_id: TopicId | None = None
    seals: tuple[SegmentSeal, ...] = ()
    is_start_certain: bool = field(default=True, compare=False)
    """False when the log start offset was read from a file without a checksum."""


def write_facts(disk: Disk, directory: str, facts: LogCheckpoints, *, with_log: bool = False) -> None:
    """Replace the file that holds everything, durably; `with_log` as in `write_checkpoint`."""
    entries = [f"start {facts.log_start.offset} {facts.log_start.moves}"]
    if facts.cleaned_offset is not None:
        entries.append(f"cleaned {facts.cleaned_offset}")
    if facts.topic_id is not None:
        entries.append(f"topic {id_text(facts.topic_id)}")
    entries += ("segment " + " ".join(map(str, seal)) for seal in facts.seals)
    entries.append(_entry(directory, facts.recovery_point))
    write_checkpoint(disk, f"{directory}/{RECOVERY_POINT_FILE}", entries, with_log=with_log)


def write_log_start(disk: Disk, directory: str, log_start: LogStart, *, with_log: bool = False) -> None:
    """Replace the file of the log start offset, durably; `with_log` as in `write_checkpoint`."""
    entries = [f"moves {log_start.moves}", _entry(directory, log_start.offset)]
    write_checkpoint(disk, f"{directory}/{LOG_START_FILE}", entries, with_log=with_log)


def write_cleaned_offset(disk: Disk, directory: str, offset: int) -> None:
    """Replace the cleaner's file, durably."""
    write_checkpoint(disk, f"{directory}/{CLEANER_FILE}", [_entry(directory, offset)])


def write_topic_id(disk: Disk, directory: str, topic_id: TopicId, *, with_log: bool = False) -> None:
    """Write down which topic a log directory belongs to, durably; `with_log` as in `write_checkpoint`."""
    properties = {"version": "0", "topic_id": id_text(topic_id)}
    write_properties(disk, f"{directory}/{TOPIC_FILE}", ": ", properties, with_log=with_log)


def read_facts(disk: Disk, directory: str) -> LogCheckpoints:
    """Return what is known of a log: each fact from its own file, or from the copy when that is missing or damaged."""
    copy = _read_copy(disk, directory)
    start, is_start_certain = copy.log_start, True
    found = load_checkpoint(disk, f"{directory}/{LOG_START_FILE}")
    if found is not None:
        own = LogStart(_offset(found.entries) or 0, _number(found.entries, "moves"))
        if own.moves >= copy.log_start.moves:
            start, is_start_certain = own, found.has_checksum
    cleaned_offset = copy.cleaned_offset
    if disk.exists(f"{directory}/{CLEANER_FILE}"):
        found = load_checkpoint(disk, f"{directory}/{CLEANER_FILE}")
        own_offset = None if found is None else _offset(found.entries)
        cleaned_offset = own_offset if own_offset is not None else cleaned_offset or 0  # unreadable, but there
    topic_id = read_topic_file(disk, directory)
    return LogCheckpoints(
        copy.recovery_point, start, cleaned_offset, topic_id or copy.topic_id, copy.seals, is_start_certain
    )


def read_topic_file(disk: Disk, directory: str) -> TopicId | None:
    """Return the ID in `partition.metadata`; None if the file is missing or corrupt."""
    return _parse_topic_id((read_properties(disk, f"{directory}/{TOPIC_FILE}", ": ") or {}).get("topic_id", ""))


def read_topic_id(disk: Disk, directory: str) -> TopicId | None:
    """Return the id of the topic whose partition lies in a log directory; None when nothing there tells."""
    return read_topic_file(disk, directory) or _read_copy(disk, directory).topic_id


def read_log_start(disk: Disk, directory: str) -> int:
    """Return where a log says that it begins; 0 when it has never lost its head."""
    return read_facts(disk, directory).log_start.offset


def was_compacted(disk: Disk, directory: str) -> bool:
    """Whether offsets of a log may be missing."""
    return read_facts(disk, directory).cleaned_offset is not None


def _read_copy(disk: Disk, directory: str) -> LogCheckpoints:
    found = load_checkpoint(disk, f"{directory}/{RECOVERY_POINT_FILE}")
    if found is None:
        return LogCheckpoints()
    if not found.has_checksum:  # an earlier release wrote it, without copies
        return LogCheckpoints(_offset(found.entries) or 0)
    by_name: dict[str, list[list[str]]] = {}
    for line in found.entries[:-1]:
        name, *fields = line.split()
        by_name.setdefault(name, []).append(fields)
    return LogCheckpoints(
        recovery_point=_offset(found.entries) or 0,
        log_start=LogStart(*(int(number) for fields in by_name.get("start", ()) for number in fields)),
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
    """Return `topic partition offset`, as Kafka writes it into the files that it keeps for all logs of a disk."""
    topic, _, partition = directory.rpartition("/")[2].rpartition("-")
    return f"{topic} {partition} {offset}"


def _offset(entries: list[str]) -> int | None:
    fields = entries[-1].split() if entries else []
    return int(fields[-1]) if len(fields) == 3 and fields[-1].isdigit() else None


def _number(entries: list[str], name: str) -> int:
    found = (line.split() for line in entries[:-1])
    return next((int(fields[1]) for fields in found if fields[0] == name), 0)
