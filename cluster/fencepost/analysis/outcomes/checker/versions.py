"""The version order of each partition: the observed offsets, numbered without gaps, and their values.

It is built from acknowledged sends and from all polls (Jepsen's `version-orders`). An offset's position in the order is
its rank. Ranks are needed because control records and aborted records leave offset gaps that are not losses.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Mapping
from functools import cache
from itertools import filterfalse
from operator import itemgetter

from fencepost.analysis.cluster.setting import Setting, TopicSetting
from fencepost.analysis.outcomes.checker.operations import FAIL, OK, UNKNOWN, HistoryOperation
from fencepost.analysis.outcomes.findings import Value


class KeyVersions:
    """What clients saw in one partition: the values at each offset, the offsets of each value, and its sender.

    Jepsen calls a partition a key, and the order of its values a version order. Each value identifies one record.
    """

    __slots__ = (
        "_compaction", "duplicate_offsets", "final_read_at", "final_read_start", "known_committed", "offset_of",
        "other_values_at", "possibly_aborted", "rank_of_offset", "senders", "sorted_offsets", "value_at",
        "values_in_final_read", "values_read",
    )  # fmt: skip

    def __init__(self) -> None:
        """Begin with no observations. A dict of None serves as an ordered set, and takes half the memory of a set."""
        self.value_at: dict[int, Value] = {}
        """The first value seen at an offset."""
        self.other_values_at: dict[int, dict[Value, str]] = {}
        """Other values that were seen at an offset, and the clients that saw them."""
        self.offset_of: dict[Value, int] = {}
        """The first known offset of a value."""
        self.duplicate_offsets: dict[Value, dict[int, None]] = {}
        """All offsets of each value that has more than one."""
        self.senders: dict[Value, HistoryOperation] = {}
        """The operation that sent each value, whatever its outcome."""
        self.values_read: dict[Value, None] = {}
        """Values that any successful poll returned."""
        self.known_committed: dict[Value, None] = {}
        """Values that a read_committed consumer has read."""
        self.possibly_aborted: set[Value] = set()
        """Values of transactions with an unknown outcome, which may have been aborted."""
        self.values_in_final_read: dict[Value, None] = {}
        """Values that the final read returned. That is the read-back of the log at the end of the run."""
        self.final_read_at: dict[int, Value] = {}
        """The values that the final read returned, by offset."""
        self.final_read_start = -1
        """The lowest offset that the final read covered, or -1 if there was none."""
        self.rank_of_offset: dict[int, int] | range = {}
        """Each seen offset's position among all seen offsets, from 0. Unlike offsets, ranks have no gaps."""
        self.sorted_offsets: list[int] = []
        """The seen offsets, by rank."""
        self._compaction: _Compaction | None = None
        """Which records compaction may have removed. It is None if the partition was not compacted."""

    def see(self, offset: int, value: Value, process: str) -> None:
        """Record that a client observed this value at this offset."""
        first_value = self.value_at.setdefault(offset, value)
        if first_value != value:
            self.other_values_at.setdefault(offset, {}).setdefault(value, process)
        first_offset = self.offset_of.setdefault(value, offset)
        if first_offset != offset:
            self.duplicate_offsets.setdefault(value, {first_offset: None})[offset] = None

    def order(self, topic: TopicSetting, read_us: int | None, compacted_below: int | None) -> None:
        """Rank the offsets, once all are known: number them from 0, without gaps.

        `read_us` is the time of the final read, and `compacted_below` is how far compaction ran. Each is None if it is
        not known.
        """
        self.sorted_offsets = sorted(self.value_at)
        may_be_compacted = topic.is_compacted if compacted_below is None else compacted_below > 0
        if may_be_compacted:
            self._compaction = _Compaction(self, topic, read_us, compacted_below)
        ranks = range(len(self.sorted_offsets))
        is_dense = not ranks or (self.sorted_offsets[0], self.sorted_offsets[-1]) == (0, ranks[-1])
        # Without gaps, each offset is its own rank, and a range saves the memory of a dict.
        self.rank_of_offset = ranks if is_dense else dict(zip(self.sorted_offsets, ranks, strict=True))

    def may_skip(self, start: int, end: int) -> bool:
        """Whether a consumer may skip all records with ranks from `start` to `end`, exclusive. False if there are none.

        A rank is an offset's position among all the offsets that clients saw. A consumer may skip:

        - values that no consumer received. If such a value was lost, that is checked against its sender's guarantee;
        - values that were not committed, which only read_uncommitted consumers receive;
        - values that compaction may have removed.
        """
        return start < end and not any(self._is_expected(self.sorted_offsets[rank]) for rank in range(start, end))

    def expected_between(self, after: int, before: int) -> list[int]:
        """Return the offsets between two known ones that every consumer should receive."""
        return [
            offset
            for offset in self.sorted_offsets[self.rank_of_offset[after] + 1 : self.rank_of_offset[before]]
            if self._is_expected(offset)
        ]

    def _is_expected(self, offset: int) -> bool:
        """Whether every consumer should receive an offset.

        That is so if some consumer read a value there, and that value may be neither from a failed or aborted send, nor
        removed by compaction.
        """
        values = (self.value_at[offset], *self.other_values_at.get(offset, ()))
        return any(
            value in self.values_read and not (self.may_have_failed(value) or self.may_be_compacted(value, offset))
            for value in values
        )

    def may_have_failed(self, value: Value) -> bool:
        """Whether a value may be absent, because its send failed or its transaction may have been aborted."""
        sender = self.senders.get(value)
        return value in self.possibly_aborted or (sender is not None and sender.outcome == FAIL)

    def may_be_compacted(self, value: Value, offset: int | None = None) -> bool:
        """Whether compaction may have removed a value's record, because a later one with its key may exist.

        `offset` selects one copy of a value that was stored twice.
        """
        if self._compaction is None:
            return False
        return self._compaction.may_remove(value, self.offset_of.get(value, -1) if offset is None else offset)

    def is_stored_at(self, offset: int, value: Value) -> bool:
        """Whether a value seen at an offset is still there at the end, or may have been until it was compacted."""
        is_outside_final_read = self.final_read_start < 0 or offset < self.final_read_start
        if is_outside_final_read or self._compaction is not None:  # nothing shows that it was lost
            return True
        return self.final_read_at.get(offset) == value

    def first_rank(self, value: Value) -> int:
        """Return the position of a value's lowest offset among all seen offsets, or -1 if it has none."""
        offset = min(self.duplicate_offsets[value]) if value in self.duplicate_offsets else self.offset_of.get(value)
        return -1 if offset is None else self.rank_of_offset[offset]

    def last_rank(self, value: Value) -> int:
        """Return the position of a value's highest offset among all seen offsets, or -1 if it has none."""
        offset = max(self.duplicate_offsets[value]) if value in self.duplicate_offsets else self.offset_of.get(value)
        return -1 if offset is None else self.rank_of_offset[offset]


Versions = Mapping[str, KeyVersions]
"""By the name of a partition."""


class _Compaction:
    """Determines which records of a compacted partition are superseded, by their record keys.

    A tombstone may also be removed once `delete.retention.ms` has passed since it was sent (brokers start counting
    later). If the end of the history is unknown (`read_us` is None), that time is assumed to have passed.
    """

    def __init__(self, versions: KeyVersions, topic: TopicSetting, read_us: int | None, below: int | None) -> None:
        """Index a partition's values by record key, to tell which of them compaction may have removed.

        `read_us` is when the log was read back at the end, and `below` is how far compaction ran. Each is None if it is
        not known.
        """
        self._compacted_below = below
        self._record_keys: dict[Value, str] = {}
        self._old_tombstones: set[Value] = set()
        self._last_offsets: dict[str, int] = {}
        """The highest known offset of each record key."""
        self._with_unlocated_record: set[str] = set()
        """The record keys with a record at an unknown offset, which may supersede any other of that key."""
        retention_us = topic.delete_retention_ms * 1000

        # Find each value's record key, and the tombstones that are old enough to be removed.
        for value, sender in versions.senders.items():
            for (_, sent_value, _), record_key in zip(sender.sends, sender.record_keys, strict=False):
                if sent_value != value or record_key is None:
                    continue
                self._record_keys[value] = record_key
                if value in sender.tombstones and (read_us is None or sender.invoked_us <= read_us - retention_us):
                    self._old_tombstones.add(value)
                if value not in versions.offset_of and sender.outcome != FAIL:
                    self._with_unlocated_record.add(record_key)

        # Find the highest offset of each record key. Compaction may remove the key's records below it.
        for value, offset in versions.offset_of.items():
            record_key = self._record_keys.get(value)
            if record_key is not None:
                last_offset = max(versions.duplicate_offsets[value]) if value in versions.duplicate_offsets else offset
                self._last_offsets[record_key] = max(last_offset, self._last_offsets.get(record_key, -1))

    def may_remove(self, value: Value, offset: int) -> bool:
        """Whether compaction may have removed the record with this value at this offset.

        Compaction removes a record that a later one with the same key supersedes, and a tombstone that is older than
        `delete.retention.ms`. If it is known how far compaction ran, the record must also be below that offset.
        """
        record_key = self._record_keys.get(value)
        if record_key is None or (self._compacted_below is not None and offset >= self._compacted_below):
            return False
        may_be_superseded = self._last_offsets.get(record_key, -1) > offset or record_key in self._with_unlocated_record
        return may_be_superseded or value in self._old_tombstones


def version_orders(
    operations: list[HistoryOperation],
    setting: Setting,
    read_us: int | None = None,
    compacted: Mapping[str, int] | None = None,
) -> dict[str, KeyVersions]:
    """Return, by partition, the values that clients saw at each offset, and who sent them (Jepsen's version order).

    Partitions are in order of first appearance. `read_us` is when every log had been read back at the end of the run,
    and `compacted` is how far compaction ran in each partition. Each is None if it is not known.
    """
    by_partition: defaultdict[str, KeyVersions] = defaultdict(KeyVersions)
    reads_committed = cache(lambda process: setting.client(process).isolation == "read_committed")
    for operation in operations:
        for partition, value, offset in operation.sends:
            versions = by_partition[partition]
            versions.senders[value] = operation
            if offset >= 0 and operation.outcome == OK:
                versions.see(offset, value, operation.process)
        if operation.polls:
            _see_polls(by_partition, operation, is_read_committed=reads_committed(operation.process))
    for operation in operations:
        if operation.outcome == UNKNOWN:
            _resolve_unknown_outcome(by_partition, operation, setting)
    for partition, versions in by_partition.items():
        versions.order(setting.topic_of(partition), read_us, None if compacted is None else compacted.get(partition, 0))
        if read_us is not None:
            versions.final_read_start = 0  # every log was read from its start offset, whatever that is
    return dict(by_partition)


def _resolve_unknown_outcome(
    by_partition: dict[str, KeyVersions], operation: HistoryOperation, setting: Setting
) -> None:
    """Decide what an operation with an unknown outcome shows about the values that it sent.

    If a read_committed consumer received any of them, it was committed, and its offsets count as seen. Otherwise the
    values of a transaction may have been aborted.
    """
    if any(value in by_partition[partition].known_committed for partition, value, _ in operation.sends):
        for partition, value, offset in operation.sends:
            if offset >= 0:
                by_partition[partition].see(offset, value, operation.process)
    elif operation.name == "txn" or setting.client(operation.process).transactional:
        for partition, value, _ in operation.sends:
            by_partition[partition].possibly_aborted.add(value)


def _see_polls(
    by_partition: defaultdict[str, KeyVersions], operation: HistoryOperation, *, is_read_committed: bool
) -> None:
    """Add the records of a poll to their partitions. Those of a failed poll show offsets, but do not count as read."""
    process = operation.process
    is_ok = operation.outcome == OK
    for partition, records in operation.polls:
        versions = by_partition[partition]
        # Skip the records that are already known at their offsets. Most are, from their acknowledgements.
        for offset, value in filterfalse(versions.value_at.items().__contains__, records):
            versions.see(offset, value, process)
        if not is_ok:
            continue
        values = dict.fromkeys(map(itemgetter(1), records))
        versions.values_read |= values
        if is_read_committed:
            versions.known_committed |= values
        if operation.final and records:
            versions.values_in_final_read |= values
            versions.final_read_at.update(records)
            lowest = min(map(itemgetter(0), records))
            versions.final_read_start = (
                lowest if versions.final_read_start < 0 else min(lowest, versions.final_read_start)
            )
