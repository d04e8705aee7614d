"""Compaction removes aborted records without letting them supersede others, and never reopens a transaction."""

from __future__ import annotations

import pytest
from compacted_histories import KeyedRecord, compact_fully, compacted, latest, records_of, walk, write
from hypothesis import given, settings
from hypothesis import strategies as st
from log_histories import DIRECTORY, NOW_MS, headers_of, open_log, sync_all

from fencepost.base.config.configs import Configs
from fencepost.protocol.records import EndMarker, build_batch, read_marker, read_records
from fencepost.server.storage import Log, compact, dirty_range
from fencepost.server.storage.snapshots import delete_snapshots, snapshot_path
from memory_disk import MemoryDisk

SHORT_RETENTION = compacted(delete_retention_ms="1000")
FILLER = "x" * 40


class TransactionalLog:
    """A compacted log with transactional producers, and a model of its committed values."""

    def __init__(self, given: Configs = SHORT_RETENTION) -> None:
        self.disk = MemoryDisk()
        self.log = open_log(self.disk, given)
        self._committed: dict[bytes, tuple[int, bytes]] = {}
        self._pending: dict[int, list[tuple[bytes, tuple[int, bytes]]]] = {}
        self._sequences: dict[int, int] = {}

    def write(self, producer: int, key: str, value: str) -> None:
        sequence = self._sequences.get(producer, 0)
        self._sequences[producer] = sequence + 1
        batch = build_batch(
            [(key.encode(), value.encode(), ())],
            timestamp_ms=NOW_MS,
            producer_id=producer,
            producer_epoch=0,
            base_sequence=sequence,
            transactional=True,
        )
        states = self.log.producers
        states.complete_verification(producer, states.begin_verification(producer))
        self.log.append_as_leader(memoryview(batch), 0, NOW_MS)
        written = (key.encode(), (self.log.log_end_offset - 1, value.encode()))
        self._pending.setdefault(producer, []).append(written)

    def end(self, producer: int, is_commit: bool) -> None:
        self.log.append_marker(EndMarker(producer, 0, is_commit, 0), 0, NOW_MS, False)
        for key, entry in self._pending.pop(producer, []):
            if is_commit and entry > self._committed.get(key, (-1, b"")):
                self._committed[key] = entry

    def fill(self, count: int = 40) -> None:
        """Append enough non-transactional records to roll several segments."""
        for number in range(count):
            write(self.log, KeyedRecord("filler", f"{number}-{FILLER}"))
        self._committed[b"filler"] = (self.log.log_end_offset, f"{count - 1}-{FILLER}".encode())

    @property
    def committed(self) -> dict[bytes, bytes]:
        """The committed value with the highest offset for each key. Commit order is irrelevant."""
        return {key: value for key, (_, value) in self._committed.items()}

    def compact(self, now_ms: int = NOW_MS) -> None:
        sync_all(self.log, self.disk)
        compact_fully(self.log, self.disk, now_ms)

    def copy(self) -> Log:
        """Return a follower that has replicated the log from the start."""
        follower = open_log(MemoryDisk(), SHORT_RETENTION)
        while follower.log_end_offset < self.log.log_end_offset:
            part = self.log.read(follower.log_end_offset, 700, self.log.log_end_offset, at_least_one=True)
            follower.append_as_follower(part, NOW_MS)
        return follower


def read_committed(log: Log) -> dict[bytes | None, bytes]:
    """Return the last value of every key as a read_committed consumer sees it, using the aborted transaction list."""
    content = walk(log)
    aborted = [(first, producer) for producer, first in log.aborted_transactions(content)]
    skipped: dict[int, None] = {}
    kept = bytearray()
    position = 0
    for header in headers_of(content):
        batch = content[position : position + header.size_bytes]
        position += header.size_bytes
        while aborted and aborted[0][0] <= header.last_offset:
            skipped[aborted.pop(0)[1]] = None
        marker = read_marker(batch, 0, header) if header.is_control else None
        if marker is not None and not marker.is_commit:
            skipped.pop(header.producer_id, None)
        elif header.producer_id not in skipped or not header.is_transactional:
            kept += batch
    return latest(list(read_records(kept)))


def test_aborted_records_are_removed_and_do_not_supersede_committed_ones() -> None:
    txn_log = TransactionalLog()
    txn_log.write(1, "a", "good")
    txn_log.end(1, True)
    txn_log.write(1, "a", "bad")
    txn_log.end(1, False)
    txn_log.fill()
    txn_log.compact()
    assert [(record.key, record.value) for record in records_of(txn_log.log) if record.key == b"a"] == [(b"a", b"good")]


def test_marker_is_removed_delete_retention_ms_after_its_last_batch() -> None:
    txn_log = TransactionalLog()
    txn_log.write(1, "a", "1")
    txn_log.end(1, True)
    for producer, key in ((2, "a"), (2, "b")):
        txn_log.write(producer, key, "2")
    txn_log.end(2, True)
    txn_log.write(1, "c", "3")
    txn_log.end(1, True)
    txn_log.fill()
    txn_log.compact()

    def markers() -> list[int]:
        return [header.producer_id for header in headers_of(walk(txn_log.log)) if header.is_control]

    assert markers() == [1, 2, 1]
    txn_log.fill()
    txn_log.compact(NOW_MS)
    assert markers() == [1, 2, 1], "the first marker only gets its delete horizon in this pass"
    txn_log.fill()
    txn_log.compact(NOW_MS + 999)
    assert markers() == [1, 2, 1]
    txn_log.fill()
    txn_log.compact(NOW_MS + 1000)
    assert markers() == [2, 1]


def test_follower_that_missed_an_expired_marker_keeps_the_transaction_open() -> None:
    """`Cleaner.cleanInto` retains only the header of a producer's last marker, which then ends no transaction."""
    txn_log = TransactionalLog()
    txn_log.write(1, "a", "1")
    follower = txn_log.copy()
    txn_log.log.append_marker(EndMarker(1, 1, False, 0), 0, NOW_MS, True)
    for now_ms in (NOW_MS, NOW_MS, NOW_MS + 1000):
        txn_log.fill()
        txn_log.compact(now_ms)
    assert [header.record_count for header in headers_of(walk(txn_log.log)) if header.is_control] == [0]
    follower.append_as_follower(walk(txn_log.log), NOW_MS)
    assert follower.producers.open_transactions() == [(1, 0)]


def log_with_outdated_snapshot(is_commit: bool, *, deletes_start: bool = False) -> TransactionalLog:
    """Return a log whose snapshot at 1 lists a transaction of producer 1. Its marker is compacted away."""
    txn_log = TransactionalLog()
    txn_log.write(1, "a", "1")
    txn_log.log.roll()
    txn_log.log.append_marker(EndMarker(1, 1, is_commit, 0), 0, NOW_MS, True)
    txn_log.write(2, "a", "2" * 700)
    txn_log.end(2, True)
    if deletes_start:
        txn_log.log.advance_log_start_offset(1)
        txn_log.log.delete_old_segments()
    for now_ms in (NOW_MS, NOW_MS, NOW_MS + 1000):
        txn_log.fill(12)
        txn_log.compact(now_ms)
    assert not any(header.producer_id == 1 and header.record_count for header in headers_of(walk(txn_log.log)))
    return txn_log


@pytest.mark.parametrize("is_commit", [True, False])
@pytest.mark.parametrize("deletes_start", [True, False])
@pytest.mark.parametrize("loss", ["index", "later snapshots", "tail"])
def test_outdated_snapshot_does_not_reopen_a_transaction(is_commit: bool, deletes_start: bool, loss: str) -> None:
    txn_log = log_with_outdated_snapshot(is_commit, deletes_start=deletes_start)
    if loss == "index":
        txn_log.disk.delete(f"{DIRECTORY}/{1:020d}.timeindex")
    elif loss == "later snapshots":
        delete_snapshots(txn_log.disk, DIRECTORY, keep=lambda offset: offset == 1)
    else:
        txn_log.log.truncate_to(4)
    for log in (txn_log.log, open_log(txn_log.disk, SHORT_RETENTION)):
        assert log.producers.open_transactions() == []


def test_transaction_that_an_earlier_release_reopened_and_saved_is_closed() -> None:
    txn_log = log_with_outdated_snapshot(is_commit=True)
    txn_log.disk.rename(snapshot_path(DIRECTORY, 1), snapshot_path(DIRECTORY, txn_log.log.log_end_offset))
    assert open_log(txn_log.disk, SHORT_RETENTION).producers.open_transactions() == []


def test_open_transaction_whose_segment_was_deleted_stays_open() -> None:
    txn_log = TransactionalLog()
    txn_log.write(1, "a", "1")
    txn_log.fill()
    txn_log.log.advance_log_start_offset(20)
    assert txn_log.log.delete_old_segments()
    assert open_log(txn_log.disk, SHORT_RETENTION).producers.open_transactions() == [(1, 0)]


def test_producer_whose_batch_was_compacted_survives_the_loss_of_its_next_batch() -> None:
    txn_log = TransactionalLog()
    txn_log.write(1, "a", "1")
    txn_log.end(1, False)
    txn_log.fill()
    sync_all(txn_log.log, txn_log.disk)
    txn_log.write(1, "a", "2")
    assert compact_fully(txn_log.log, txn_log.disk)
    txn_log.disk.lose_power(survivors_percent=0)
    assert open_log(txn_log.disk, SHORT_RETENTION).producers.get(1).last_sequence == 0


def test_ongoing_transaction_is_not_compacted() -> None:
    txn_log = TransactionalLog()
    txn_log.write(1, "a", "1")
    txn_log.fill()
    sync_all(txn_log.log, txn_log.disk)
    before = walk(txn_log.log)
    stable = txn_log.log.producers.stable_offset(txn_log.log.log_end_offset)
    assert stable == 0
    assert dirty_range(txn_log.log, stable, NOW_MS).end_offset == 0
    assert walk(txn_log.log) == before


def test_follower_of_compacted_log_has_no_ongoing_transaction() -> None:
    txn_log = TransactionalLog()
    for producer in range(1, 6):
        txn_log.write(producer, "a", f"{producer}")
        txn_log.write(producer, f"own-{producer % 2}", f"{producer}")
        txn_log.end(producer, producer % 2 == 0)
    txn_log.fill()
    for now_ms in (NOW_MS, NOW_MS + 1000, NOW_MS + 2000):
        txn_log.compact(now_ms)
        copy = txn_log.copy()
        assert copy.producers.stable_offset(copy.log_end_offset) == copy.log_end_offset
        for producer in range(1, 6):
            state = copy.producers.get(producer)
            assert state is None or state.transaction_start < 0
        txn_log.fill()


STEPS = st.lists(
    st.one_of(
        st.tuples(st.just("write"), st.integers(1, 3), st.sampled_from("abc")),
        st.tuples(st.just("end"), st.integers(1, 3), st.booleans()),
        st.tuples(st.just("fill"), st.just(0), st.just(0)),
        st.tuples(st.just("compact"), st.integers(0, 3000), st.just(0)),
    ),
    max_size=40,
)


@pytest.mark.thorough
@given(steps=STEPS)
@settings(deadline=None, max_examples=150)
def test_random_compactions_retain_committed_and_hide_aborted_values(
    steps: list[tuple[str, int, object]],
) -> None:
    txn_log = TransactionalLog()
    ongoing: dict[int, None] = {}
    for number, (kind, argument, detail) in enumerate(steps):
        if kind == "write":
            txn_log.write(argument, str(detail), f"{number}")
            ongoing[argument] = None
        elif kind == "end" and argument in ongoing:
            del ongoing[argument]
            txn_log.end(argument, bool(detail))
        elif kind == "fill":
            txn_log.fill(8)
        elif kind == "compact":
            sync_all(txn_log.log, txn_log.disk)
            stable = txn_log.log.producers.stable_offset(txn_log.log.log_end_offset)
            _compact_below(txn_log, stable, NOW_MS + argument)
    for producer in tuple(ongoing):
        txn_log.end(producer, False)
    txn_log.fill()
    txn_log.compact(NOW_MS + 3000)
    for log in (txn_log.log, txn_log.copy(), open_log(txn_log.disk.copy(), SHORT_RETENTION)):
        assert read_committed(log) == txn_log.committed
        assert log.producers.stable_offset(log.log_end_offset) == log.log_end_offset


def _compact_below(txn_log: TransactionalLog, stable_offset: int, now_ms: int) -> None:
    dirty = dirty_range(txn_log.log, stable_offset, now_ms)
    if dirty.is_due(txn_log.log.settings.cleaning):
        for path in compact(txn_log.log, dirty, now_ms):
            if path is not None:
                txn_log.disk.sync_now(path)
