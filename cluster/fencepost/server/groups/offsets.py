"""Committed and pending transactional offsets, their deletion and expiry (Kafka: `OffsetMetadataManager`)."""

from __future__ import annotations

from collections import deque
from collections.abc import Collection, Iterable, Iterator, Mapping, Sequence
from itertools import takewhile

from fencepost.base.errors import ErrorCode
from fencepost.base.ids import TopicPartition
from fencepost.server.coordination.decisions import LogRecord
from fencepost.server.coordination.shard import LogPosition
from fencepost.server.groups.group import AnyGroup
from fencepost.server.groups.record_codec import OffsetKey, read_offset, write_offset, write_offset_key
from fencepost.server.groups.requests import NO_COMMIT, NO_TIMESTAMP, UNSTABLE, CommitOffset

Offsets = Mapping[TopicPartition, CommitOffset]


class CommittedOffsets:
    """Offsets by group and partition. They change only by replaying records."""

    def __init__(self) -> None:
        self._by_group: dict[str, dict[TopicPartition, CommitOffset]] = {}
        self._pending = PendingOffsets()
        self.position = LogPosition()
        self._replaced: deque[tuple[int, OffsetKey, CommitOffset | None]] = deque()
        """For each write above the high watermark: its end offset in the log, its key and the previous value."""

    # --- records ----------------------------------------------------------------------------------

    def set_position(self, position: LogPosition) -> None:
        """Discard the previous values of the writes that have been replicated."""
        self.position = position
        while self._replaced and self._replaced[0][0] <= position.committed:
            self._replaced.popleft()

    def _keep_previous(self, key: OffsetKey) -> None:
        if self.position.committed < self.position.written:
            previous = self._by_group.get(key.group_id, {}).get(key.partition)
            self._replaced.append((self.position.written, key, previous))

    def replay(self, key: OffsetKey, value: bytes | None) -> None:
        """Apply an offset commit, or a tombstone if `value` is None. Raises MalformedMessage."""
        commit = None if value is None else read_offset(value)
        if commit is None:
            self._pending.remove(key)
        else:
            self._pending.supersede(key)
        self._keep_previous(key)
        offsets = self._by_group.setdefault(key.group_id, {})
        if commit is None:
            offsets.pop(key.partition, None)
        else:
            offsets[key.partition] = commit
        if not offsets:
            del self._by_group[key.group_id]

    def replay_pending(self, producer_id: int, key: OffsetKey, value: bytes | None) -> None:
        """Apply a transactional offset commit, which is pending until its marker. Raises MalformedMessage."""
        if value is None:
            self.replay(key, value)
        else:
            self._pending.put(producer_id, key, read_offset(value))

    def replay_marker(self, producer_id: int, is_commit: bool) -> Mapping[OffsetKey, CommitOffset]:
        """Complete a producer's transaction, and return its pending offsets, except those that were superseded."""
        ended = self._pending.take(producer_id, is_commit)
        if is_commit:
            for key, commit in ended.items():
                self._keep_previous(key)
                self._by_group.setdefault(key.group_id, {})[key.partition] = commit
        return ended

    # --- queries ----------------------------------------------------------------------------------

    @property
    def groups(self) -> Collection[str]:
        """The groups that have committed offsets."""
        return self._by_group.keys()

    def committed(self, group_id: str) -> Offsets:
        """Return a group's offsets, including those that a pending transactional commit may replace."""
        return self._by_group.get(group_id, {})

    def stable(self, group_id: str) -> Offsets:
        """Return a group's offsets, excluding partitions that have a pending transactional commit."""
        offsets = self._by_group.get(group_id, {})
        pending = frozenset(key.partition for key in self._pending.of_group(group_id))
        return {partition: commit for partition, commit in offsets.items() if partition not in pending}

    def fetch(self, group_id: str, partitions: Sequence[TopicPartition] | None, require_stable: bool) -> Offsets:
        """Return the offset of each partition, or all of the group's offsets if `partitions` is None.

        A partition without an offset gets NO_COMMIT. With `require_stable`, one with a pending commit gets UNSTABLE.
        Without it, writes above the high watermark are not visible.
        """
        offsets = self._by_group.get(group_id, {}) if require_stable else self._replicated(group_id)
        requested = offsets if partitions is None else partitions
        commits = {key: offsets.get(key, NO_COMMIT) for key in requested}
        if require_stable:
            commits.update({key: UNSTABLE for key in requested if OffsetKey(group_id, key) in self._pending})
        return commits

    def _replicated(self, group_id: str) -> Offsets:
        previous = {key.partition: commit for _, key, commit in reversed(self._replaced) if key.group_id == group_id}
        offsets = {**self._by_group.get(group_id, {}), **previous}
        return {partition: commit for partition, commit in offsets.items() if commit is not None}

    # --- deletion ---------------------------------------------------------------------------------

    def partitions(self, group_id: str) -> Collection[TopicPartition]:
        """Return the partitions for which a group has committed or pending offsets."""
        pending = (key.partition for key in self._pending.of_group(group_id))
        return dict.fromkeys((*self._by_group.get(group_id, {}), *pending))

    def tombstones(self, group_id: str, partitions: Iterable[TopicPartition]) -> list[LogRecord]:
        """Return the tombstones for a group's offsets in these partitions."""
        committed = self.partitions(group_id)
        return [(write_offset_key(group_id, partition), None) for partition in partitions if partition in committed]

    def tombstones_of_topics(self, topics: Collection[str]) -> list[LogRecord]:
        """Return the tombstones for every group's offsets in deleted topics."""
        deleted = {
            OffsetKey(group_id, partition): None
            for group_id, offsets in self._by_group.items()
            for partition in offsets
            if partition.topic in topics
        }
        deleted |= self._pending.of_topics(topics)
        return [(write_offset_key(key.group_id, key.partition), None) for key in deleted]


class PendingOffsets:
    """Offsets committed in ongoing transactions (KIP-98, KIP-447).

    Of several commits for one partition, the last in the log wins, whichever transaction ends last. A superseded offset
    is kept as None, because the partition is unstable until the transaction ends.
    """

    def __init__(self) -> None:
        self._by_key: dict[OffsetKey, dict[int, CommitOffset | None]] = {}  # by producer ID, in log order

    def __contains__(self, key: OffsetKey) -> bool:
        return key in self._by_key

    def put(self, producer_id: int, key: OffsetKey, commit: CommitOffset) -> None:
        """Hold an offset until its producer's marker arrives."""
        commits = self._by_key.setdefault(key, {})
        commits.pop(producer_id, None)
        commits[producer_id] = commit

    def take(self, producer_id: int, is_commit: bool) -> dict[OffsetKey, CommitOffset]:
        """Remove a producer's pending offsets, and return those that were not superseded."""
        taken: dict[OffsetKey, CommitOffset] = {}
        for key, commits in [entry for entry in self._by_key.items() if producer_id in entry[1]]:
            if is_commit:
                commits.update(dict.fromkeys(takewhile(lambda other: other != producer_id, commits)))
            if (commit := commits.pop(producer_id)) is not None:
                taken[key] = commit
            if not commits:
                del self._by_key[key]
        return taken

    def supersede(self, key: OffsetKey) -> None:
        """Cancel the effect of the pending offsets for a key that was committed outside a transaction."""
        if key in self._by_key:
            self._by_key[key] = dict.fromkeys(self._by_key[key])

    def remove(self, key: OffsetKey) -> None:
        """Drop the pending offsets for a deleted key."""
        self._by_key.pop(key, None)

    def of_group(self, group_id: str) -> Iterator[OffsetKey]:
        """Yield the keys of a group's pending offsets."""
        return (key for key in self._by_key if key.group_id == group_id)

    def of_topics(self, topics: Collection[str]) -> dict[OffsetKey, None]:
        """Return the keys of the pending offsets in some topics."""
        return {key: None for key in self._by_key if key.partition.topic in topics}


def commit_records(
    group_id: str, commits: Mapping[TopicPartition, CommitOffset], metadata_bytes_max: int
) -> tuple[list[LogRecord], dict[TopicPartition, ErrorCode]]:
    """Return a commit's records and each partition's error. Oversized metadata fails only its own partition."""
    records: list[LogRecord] = []
    errors: dict[TopicPartition, ErrorCode] = {}
    for partition, commit in commits.items():
        if len(commit.metadata.encode("utf-16-le")) // 2 > metadata_bytes_max:  # Kafka counts Java characters
            errors[partition] = ErrorCode.OFFSET_METADATA_TOO_LARGE
            continue
        errors[partition] = ErrorCode.NONE
        records.append((write_offset_key(group_id, partition), write_offset(commit)))
    return records, errors


def validate_deletion(
    group: AnyGroup, partitions: Sequence[TopicPartition]
) -> ErrorCode | dict[TopicPartition, ErrorCode]:
    """Validate OffsetDelete. Returns a group-level error, or an error code for each partition."""
    error = group.validate_offset_delete()
    if error is not ErrorCode.NONE:
        return error
    in_use = group.subscribed_topics()
    return {
        partition: ErrorCode.GROUP_SUBSCRIBED_TO_TOPIC
        if in_use is None or partition.topic in in_use
        else ErrorCode.NONE
        for partition in partitions
    }


def expired(group: AnyGroup, offsets: Offsets, now_wall_ms: int, retention_ms: int) -> list[TopicPartition]:
    """Return the partitions whose offsets have been unused for `offsets.retention.minutes` (KIP-211).

    Offsets of subscribed topics never expire. In an empty classic group, retention counts from when the last member
    left. Otherwise it counts from each offset's commit. A retention time from an old OffsetCommit version takes
    precedence.
    """
    in_use, empty_since_ms = group.topics_in_use(), group.empty_since_ms
    if in_use is None:
        return []
    return [
        partition
        for partition, commit in offsets.items()
        if partition.topic not in in_use and _is_expired(commit, empty_since_ms, now_wall_ms, retention_ms)
    ]


def _is_expired(commit: CommitOffset, empty_since_ms: int, now_wall_ms: int, retention_ms: int) -> bool:
    if commit.expires_ms != NO_TIMESTAMP:
        return now_wall_ms >= commit.expires_ms
    since_ms = commit.commit_timestamp_ms if empty_since_ms == NO_TIMESTAMP else empty_since_ms
    return now_wall_ms - since_ms >= retention_ms
