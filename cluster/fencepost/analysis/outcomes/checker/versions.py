"""The version order of each key: the observed offsets, numbered without gaps, and their values.

It is built from acknowledged sends and from all polls (Jepsen's `version-orders`). An offset's position in the order is
its index. Indexes are needed because control records and aborted records leave offset gaps that are not losses.
"""

from __future__ import annotations

from collections.abc import Mapping
from functools import cache
from itertools import filterfalse
from operator import itemgetter

from fencepost.analysis.cluster.setting import Setting, TopicSetting
from fencepost.analysis.outcomes.checker.operations import FAIL, OK, UNKNOWN, HistoryOperation
from fencepost.analysis.outcomes.findings import Value


class KeyVersions:
    """One key: the values seen at each offset, the offsets of each value, its sender and its readers."""

    __slots__ = (
        "_compaction", "_sorted", "at", "final_at", "final_from", "indexes", "offsets", "others", "proven", "read",
        "read_finally", "repeats", "senders", "uncertain",
    )  # fmt: skip

    def __init__(self) -> None:
        self.at: dict[int, Value] = {}
        """The first value seen at an offset."""
        self.others: dict[int, dict[Value, str]] = {}
        """Other values that were seen at an offset, and the clients that saw them."""
        self.offsets: dict[Value, int] = {}
        """The first known offset of a value."""
        self.repeats: dict[Value, dict[int, None]] = {}
        """All offsets of each value that has more than one."""
        self.senders: dict[Value, HistoryOperation] = {}
        self.read: dict[Value, None] = {}  # a large dict takes half the memory of a set
        self.proven: dict[Value, None] = {}
        """Values that a read_committed consumer has read."""
        self.uncertain: set[Value] = set()
        """Values of transactions with an unknown outcome, which may have been aborted."""
        self.read_finally: dict[Value, None] = {}
        self.final_at: dict[int, Value] = {}
        """The values that the final read returned, by offset."""
        self.final_from = -1
        """The lowest offset of the final read, or -1 if there was none."""
        self.indexes: dict[int, int] | range = {}
        self._sorted: list[int] = []
        self._compaction: _Compaction | None = None

    def see(self, offset: int, value: Value, process: str) -> None:
        """Record that a client observed this value at this offset."""
        first = self.at.setdefault(offset, value)
        if first != value:
            self.others.setdefault(offset, {}).setdefault(value, process)
        known = self.offsets.setdefault(value, offset)
        if known != offset:
            self.repeats.setdefault(value, {known: None})[offset] = None

    def order(self, topic: TopicSetting, read_us: int | None, compacted_below: int | None) -> None:
        """Assign indexes once all offsets are known. `compacted_below` is how far compaction ran, if that is known."""
        self._sorted = sorted(self.at)
        may_be_compacted = topic.is_compacted if compacted_below is None else compacted_below > 0
        if may_be_compacted:
            self._compaction = _Compaction(self, topic, read_us, compacted_below)
        indexes = range(len(self._sorted))
        is_dense = not indexes or (self._sorted[0], self._sorted[-1]) == (0, indexes[-1])
        # Without gaps, each offset is its own index, and a range saves the memory of a dict.
        self.indexes = indexes if is_dense else dict(zip(self._sorted, indexes, strict=True))

    @property
    def sorted_offsets(self) -> list[int]:
        """All offsets in order."""
        return self._sorted

    def may_skip(self, start: int, end: int) -> bool:
        """Whether a consumer may skip all indexes from `start` to `end`, exclusive. False for an empty range.

        It may skip:

        - lost values that no consumer received, which are checked against their sender's guarantee instead;
        - values that were not committed, which only read_uncommitted consumers receive;
        - values that compaction may have removed.
        """
        return start < end and not any(self._is_expected(self._sorted[index]) for index in range(start, end))

    def expected_between(self, after: int, before: int) -> list[int]:
        """Return the offsets between two known ones that every consumer should receive."""
        return [
            offset
            for offset in self._sorted[self.indexes[after] + 1 : self.indexes[before]]
            if self._is_expected(offset)
        ]

    def _is_expected(self, offset: int) -> bool:
        """Whether every consumer should receive an offset: one has read a value there that cannot be absent."""
        values = (self.at[offset], *self.others.get(offset, ()))
        return any(
            value in self.read and not (self.may_have_failed(value) or self.may_be_compacted(value)) for value in values
        )

    def may_have_failed(self, value: Value) -> bool:
        """Whether a value may be absent, because its send failed or its transaction may have been aborted."""
        sender = self.senders.get(value)
        return value in self.uncertain or (sender is not None and sender.outcome == FAIL)

    def may_be_compacted(self, value: Value) -> bool:
        """Whether compaction may have removed a value's record, because a later one with its key may exist."""
        return self._compaction is not None and self._compaction.may_remove(value, self.offsets.get(value, -1))

    def is_stored_at(self, offset: int, value: Value) -> bool:
        """Whether a value seen at an offset is still there at the end, or may have been until it was compacted."""
        if self.final_from < 0 or offset < self.final_from or self._compaction is not None:
            return True
        return self.final_at.get(offset) == value

    def first_index(self, value: Value) -> int:
        """Return the index of a value's first offset, or -1 if none is known."""
        offset = min(self.repeats[value]) if value in self.repeats else self.offsets.get(value)
        return -1 if offset is None else self.indexes[offset]

    def last_index(self, value: Value) -> int:
        """Return the index of a value's last offset, or -1 if none is known."""
        offset = max(self.repeats[value]) if value in self.repeats else self.offsets.get(value)
        return -1 if offset is None else self.indexes[offset]


class _Compaction:
    """Determines which records of a compacted partition are superseded, by their record keys.

    A tombstone may also be removed once `delete.retention.ms` has passed since it was sent (brokers start counting
    later). If the end of the history is unknown (`read_us` is None), that time is assumed to have passed.
    """

    def __init__(self, versions: KeyVersions, topic: TopicSetting, read_us: int | None, below: int | None) -> None:
        self._compacted_below = below
        self._record_keys: dict[Value, str] = {}
        self._old_tombstones: set[Value] = set()
        self._last_offsets: dict[str, int] = {}
        """By record key."""
        self._with_unlocated_record: set[str] = set()
        """The record keys that were sent once more, and may be stored at an unknown offset."""
        retention_us = topic.delete_retention_ms * 1000
        for value, sender in versions.senders.items():
            for (_, sent_value, _), key in zip(sender.sends, sender.record_keys, strict=False):
                if sent_value != value or key is None:
                    continue
                self._record_keys[value] = key
                if value in sender.tombstones and (read_us is None or sender.invoked_us <= read_us - retention_us):
                    self._old_tombstones.add(value)
                if value not in versions.offsets and sender.outcome != FAIL:
                    self._with_unlocated_record.add(key)
        for value, offset in versions.offsets.items():
            key = self._record_keys.get(value)
            if key is not None:
                last_offset = max(versions.repeats[value]) if value in versions.repeats else offset
                self._last_offsets[key] = max(last_offset, self._last_offsets.get(key, -1))

    def may_remove(self, value: Value, offset: int) -> bool:
        """Whether compaction reached a record, and that is an old tombstone or may have a successor with its key."""
        key = self._record_keys.get(value)
        if key is None or (self._compacted_below is not None and offset >= self._compacted_below):
            return False
        may_be_superseded = self._last_offsets.get(key, -1) > offset or key in self._with_unlocated_record
        return may_be_superseded or value in self._old_tombstones


def version_orders(
    operations: list[HistoryOperation],
    setting: Setting,
    read_us: int | None = None,
    compacted: Mapping[str, int] | None = None,
) -> dict[str, KeyVersions]:
    """Build the version order of every key in the operations, in order of first appearance."""
    keys: dict[str, KeyVersions] = {}
    reads_committed = cache(lambda process: setting.client(process).isolation == "read_committed")
    for operation in operations:
        for key, value, offset in operation.sends:
            versions = keys.get(key)
            if versions is None:
                versions = keys[key] = KeyVersions()
            versions.senders[value] = operation
            if offset >= 0 and operation.outcome == OK:
                versions.see(offset, value, operation.process)
        if operation.polls:
            _see_polls(keys, operation, is_proof=reads_committed(operation.process))
    for operation in operations:
        if operation.outcome == UNKNOWN:
            _see_unknown(keys, operation, setting)
    for key, versions in keys.items():
        versions.order(setting.topic_of(key), read_us, None if compacted is None else compacted.get(key, 0))
        if read_us is not None:
            versions.final_from = 0  # every log was read from its start offset, whatever that is
    return keys


def _see_unknown(keys: dict[str, KeyVersions], operation: HistoryOperation, setting: Setting) -> None:
    """Resolve an unknown outcome: committed if read_committed returned any of its values, else uncertain."""
    if any(value in keys[key].proven for key, value, _ in operation.sends):
        for key, value, offset in operation.sends:
            if offset >= 0:
                keys[key].see(offset, value, operation.process)
    elif operation.name == "txn" or setting.client(operation.process).transactional:
        for key, value, _ in operation.sends:
            keys[key].uncertain.add(value)


def _see_polls(keys: dict[str, KeyVersions], operation: HistoryOperation, *, is_proof: bool) -> None:
    """Add the records of a poll to their keys. `is_proof`: it read with read_committed, so they were committed."""
    process = operation.process
    is_ok = operation.outcome == OK
    for key, records in operation.polls:
        versions = keys.get(key)
        if versions is None:
            versions = keys[key] = KeyVersions()
        for offset, value in filterfalse(versions.at.items().__contains__, records):  # most were acknowledged before
            versions.see(offset, value, process)
        if not is_ok:
            continue
        values = dict.fromkeys(map(itemgetter(1), records))
        versions.read |= values
        if is_proof:
            versions.proven |= values
        if operation.final and records:
            versions.read_finally |= values
            versions.final_at.update(records)
            lowest = min(map(itemgetter(0), records))
            versions.final_from = lowest if versions.final_from < 0 else min(lowest, versions.final_from)
