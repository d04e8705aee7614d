"""Plans the writing of a topic's initial records.

A resumed fill leaves out those that are already written. Offsets cannot show which ones, because an application may
have written to the topic since. The stored records are therefore matched with the file's by content. Where that cannot
prove which ones are missing, the fill is not resumed.
"""

from __future__ import annotations

import hashlib
from collections import defaultdict
from collections.abc import Collection, Iterator, Mapping, Sequence
from dataclasses import dataclass, replace
from operator import attrgetter
from typing import NamedTuple

from fencepost.analysis.wording import count
from fencepost.lab.errors import USAGE, LabError
from fencepost.lab.targets.stored_replica import StoredReplica
from fencepost.project.state import CurrentState
from fencepost.scenario.workloads.prefill import generated_records
from fencepost.scenario.workloads.topic_files import InitialRecord, TopicFiles
from fencepost.server.controller.config_changes import MIN_ISR


class _Fingerprint(NamedTuple):
    content: int
    timestamp_ms: int | None
    partition: int


_MATCHES = (
    attrgetter("content", "timestamp_ms", "partition"),
    attrgetter("content", "timestamp_ms"),
    attrgetter("content", "partition"),
    attrgetter("content"),
)
"""From the closest match to the loosest. The broker may set a timestamp, and more partitions move a key."""


@dataclass(frozen=True, slots=True)
class Fill:
    """`written` has the positions of the records that an interrupted fill has written."""

    files: TopicFiles
    is_resumed: bool = False
    written: Collection[int] = ()

    def records(self, schema_ids: Mapping[str, int]) -> Iterator[InitialRecord]:
        """Yield the records to write. Raises LabError."""
        records = _initial_records(self.files, schema_ids)
        return (record for position, record in enumerate(records) if position not in self.written)

    def digest(self, schema_ids: Mapping[str, int]) -> str:
        """Return the value for `Applied.fill_digests`. Raises LabError."""
        return _fill_digest(self.files, schema_ids)


def plan_fill(
    files: TopicFiles, schema_ids: Mapping[str, int], state: CurrentState, defaults: Mapping[str, str]
) -> Fill:
    """Check a topic's records, and find those that it already has. Raises LabError.

    `defaults` are the brokers' dynamic configs. An operator may have set one that the file does not know.
    """
    limits = {name: value for name, value in defaults.items() if name != MIN_ISR}  # the controller always sets that one
    if any(files.configs.text(name) != value for name, value in limits.items()):
        files = TopicFiles(files.name, files.topic, replace(state.spec, properties={**state.spec.properties, **limits}))
    files.checked_count()
    if not files.records_file:
        _check_generated_size(files)
    if files.name not in state.image.topics:
        return Fill(files)
    is_edited = state.applied.fill_digests.get(files.name) != _fill_digest(files, schema_ids)
    return Fill(files, True, _written(files, schema_ids, state.unfilled_logs[files.name], is_edited=is_edited))


def _fill_digest(files: TopicFiles, schema_ids: Mapping[str, int]) -> str:
    """Identify everything that decides the bytes of a topic's records. Their partitions are not part of it."""
    if files.records_file:
        encoding: object = [(schema.subject, schema_ids[schema.subject]) for schema in files.schemas]
    else:
        encoding = files.topic.record_size, files.needs_keys
    return hashlib.sha256(repr((files.digest(), encoding)).encode()).hexdigest()


def _initial_records(files: TopicFiles, schema_ids: Mapping[str, int]) -> Iterator[InitialRecord]:
    return files.records(schema_ids) if files.records_file else generated_records(files)


def _check_generated_size(files: TopicFiles) -> None:
    try:
        files.check_size(next(generated_records(files)))
    except ValueError as error:
        raise LabError(f"{files.name}: {error}.", "Lower record-size, or raise that config.", USAGE) from None


def _written(
    files: TopicFiles, schema_ids: Mapping[str, int], logs: Sequence[StoredReplica | None], *, is_edited: bool
) -> set[int]:
    """Return the positions, among the initial records, of those that the logs have. Raises LabError."""
    stored = list(_stored(files.name, logs))
    if not stored:
        return set()
    stated = {
        position: _Fingerprint(hash((record.key, record.value, record.headers)), record.timestamp_ms, record.partition)
        for position, record in enumerate(_initial_records(files, schema_ids))
    }
    written = set()
    for identity in _MATCHES:
        unmatched = defaultdict(list)
        for fingerprint in stored:
            unmatched[identity(fingerprint)].append(fingerprint)
        for position, fingerprint in stated.items():
            if position not in written and (equal := unmatched.get(identity(fingerprint))):
                equal.pop()
                written.add(position)
        stored = [fingerprint for equal in unmatched.values() for fingerprint in equal]
    if stored and is_edited:  # they may be an application's, or the earlier form of records that would be written
        cause = (
            f"The fill of {files.name} was interrupted, and its records or schemas were edited since. "
            f"The topic has {count(len(stored), 'record')} that the file would not write now."
        )
        remedy = f"Undo the edit, or start the topic over: `fencepost topic delete {files.name} [--name NAME]`."
        raise LabError(cause, remedy, USAGE)
    return written


def _stored(topic: str, logs: Sequence[StoredReplica | None]) -> Iterator[_Fingerprint]:
    for index, log in enumerate(logs):
        if log is None:
            remedy = (
                "`fencepost ps [--name NAME]` and `fencepost faults [--name NAME]` show why. "
                "Heal the cluster, and try again."
            )
            raise LabError(f"{topic}-{index} has no leader, so its records cannot be written.", remedy)
        was_truncated = max(log.log_start_offset, log.head_offset) > 0
        if was_truncated or log.has_gaps:
            cause = (
                f"The fill of {topic} was interrupted, and {topic}-{index} has been "
                f"{'truncated' if was_truncated else 'compacted'} since, so it is unknown which records were written."
            )
            raise LabError(cause, f"Start the topic over: `fencepost topic delete {topic} [--name NAME]`.", USAGE)
        for batch in log:
            for record in batch.records:
                yield _Fingerprint(hash((record.key, record.value, record.headers)), record.timestamp, index)
