"""The last stable offset and the aborted transactions of a log, including after crashes and truncation.

The model is a list of the writes, from which each expected value is recomputed.
"""

from __future__ import annotations

from dataclasses import dataclass, field
from itertools import permutations

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st
from log_histories import DIRECTORY, NOW_MS, SMALL_SEGMENTS, open_log, sync_all

from fencepost.base.config.configs import SAFEGUARDS, Configs
from fencepost.base.errors import ErrorCode, KafkaError
from fencepost.protocol.records import EndMarker, build_batch
from fencepost.server.storage import Log
from memory_disk import MemoryDisk

PRODUCERS = 3


@dataclass
class Model:
    """The writes in offset order, as (offset, producer, is marker, is commit)."""

    events: list[tuple[int, int, bool, bool]] = field(default_factory=list)

    def truncate(self, offset: int) -> None:
        self.events = [event for event in self.events if event[0] < offset]

    def stable_offset(self, high_watermark: int) -> int:
        begun: dict[int, int] = {}
        for offset, producer, is_marker, _ in self.events:
            if not is_marker:
                begun.setdefault(producer, offset)
            elif offset < high_watermark:
                begun.pop(producer, None)
        unsettled = [first for first, end in self._spans() if end is None or end >= high_watermark]
        return min([high_watermark, *unsettled])

    def _spans(self) -> list[tuple[int, int | None]]:
        return [(first, end) for first, end, _, _ in self.transactions()]

    def transactions(self) -> list[tuple[int, int | None, int, bool]]:
        """Return each transaction's first offset, marker offset, producer, and whether it committed."""
        begun: dict[int, int] = {}
        found: list[tuple[int, int | None, int, bool]] = []
        for offset, producer, is_marker, is_commit in self.events:
            if not is_marker:
                begun.setdefault(producer, offset)
            elif producer in begun:
                found.append((begun.pop(producer), offset, producer, is_commit))
        return found + [(first, None, producer, False) for producer, first in begun.items()]

    def must_skip(self, start: int, end: int) -> set[tuple[int, int]]:
        return {
            (producer, first)
            for first, marker, producer, is_commit in self.transactions()
            if marker is not None and not is_commit and first < end and marker >= start
        }


class Writer:
    """Writes transactions to both a log and its model."""

    def __init__(self) -> None:
        self.disk = MemoryDisk()
        self.log = open_log(self.disk)
        self.model = Model()

    def write(self, producer: int, size: int = 60) -> int:
        batch = build_batch(
            [(None, b"x" * size, ())],
            timestamp_ms=NOW_MS,
            producer_id=producer,
            producer_epoch=0,
            base_sequence=-1,
            transactional=True,
        )
        self.verify(producer)
        appended = self.log.append_as_leader(memoryview(batch), 0, NOW_MS, by_coordinator=True)
        self.model.events.append((appended.first_offset, producer, False, False))
        return appended.first_offset

    def verify(self, producer: int) -> None:
        producers = self.log.producers
        assert producers.complete_verification(producer, producers.begin_verification(producer))

    def end(self, producer: int, is_commit: bool, epoch: int = 0) -> int:
        appended = self.log.append_marker(EndMarker(producer, epoch, is_commit, 0), 0, NOW_MS, is_strict=False)
        self.model.events.append((appended.first_offset, producer, True, is_commit))
        return appended.first_offset

    def reopen(self) -> None:
        self.log = open_log(self.disk, SMALL_SEGMENTS)

    def check(self) -> None:
        end = self.log.log_end_offset
        for offset in range(self.log.log_start_offset, end):
            records = self.log.read(offset, 300, end, at_least_one=True)
            reported = set(self.log.aborted_transactions(records))
            upper = offset + 1
            assert self.model.must_skip(offset, upper) <= reported
            assert reported <= self.model.must_skip(0, end)
        assert self.log.producers.stable_offset(end) == self.model.stable_offset(end)


def test_last_stable_offset_is_start_of_first_ongoing_transaction() -> None:
    writer = Writer()
    writer.write(1)
    writer.write(2)
    assert writer.log.producers.stable_offset(2) == 0
    writer.end(1, is_commit=True)
    assert writer.log.producers.stable_offset(3) == 1


def test_last_stable_offset_advances_when_marker_is_replicated() -> None:
    writer = Writer()
    first = writer.write(1)
    marker = writer.end(1, is_commit=True)
    assert writer.log.producers.stable_offset(marker) == first
    assert writer.log.producers.stable_offset(marker + 1) == marker + 1


def test_aborted_transactions_overlapping_fetch_are_returned() -> None:
    writer = Writer()
    first = writer.write(1)
    writer.end(1, is_commit=False)
    second = writer.write(2)
    writer.end(2, is_commit=True)
    end = writer.log.log_end_offset
    assert writer.log.aborted_transactions(writer.log.read(0, 4096, end, True)) == [(1, first)]
    assert writer.log.aborted_transactions(writer.log.read(second, 4096, end, True)) == []


@pytest.mark.parametrize("size", [1, 600], ids=["one segment", "a segment for each write"])
@pytest.mark.parametrize("abort_order", list(permutations((1, 2, 3))), ids=str)
def test_overlapping_aborted_transactions_are_all_returned(abort_order: tuple[int, ...], size: int) -> None:
    """The index is in the order of the markers, so a later entry can have an earlier first offset."""
    writer = Writer()
    for producer in (1, 2, 3):
        writer.write(producer, size)
    for producer in abort_order:
        writer.end(producer, is_commit=False)
        writer.write(4, size)
        writer.check()
    writer.end(4, is_commit=True)
    first_batch = writer.log.read(0, 1, writer.log.log_end_offset, at_least_one=True)
    assert writer.log.aborted_transactions(first_batch) == [(1, 0)]
    for step, argument in (("lose-index", 0), ("close", 0), ("truncate", 3)):
        take_step(writer, step, argument)
        writer.check()


def test_non_transactional_batch_during_transaction_is_rejected() -> None:
    writer = Writer()
    writer.write(1)
    plain = build_batch([(None, b"v", ())], timestamp_ms=NOW_MS, producer_id=1, producer_epoch=0, base_sequence=0)
    with pytest.raises(KafkaError) as raised:
        writer.log.append_as_leader(memoryview(plain), 0, NOW_MS)
    assert raised.value.code is ErrorCode.INVALID_TXN_STATE


@pytest.mark.parametrize(
    ("epoch", "coordinator_epoch", "is_strict", "error"),
    [
        (4, 1, False, ErrorCode.INVALID_PRODUCER_EPOCH),
        (5, 1, True, ErrorCode.INVALID_PRODUCER_EPOCH),
        (5, 0, False, ErrorCode.TRANSACTION_COORDINATOR_FENCED),
    ],
)
def test_marker_with_stale_producer_or_coordinator_epoch_is_rejected(
    epoch: int, coordinator_epoch: int, is_strict: bool, error: object
) -> None:
    writer = Writer()
    writer.log.append_marker(EndMarker(1, 5, True, 1), 0, NOW_MS, is_strict=False)
    batch = build_batch(
        [(None, b"v", ())], timestamp_ms=NOW_MS, producer_id=1, producer_epoch=5, base_sequence=0, transactional=True
    )
    writer.verify(1)
    writer.log.append_as_leader(memoryview(batch), 0, NOW_MS)
    with pytest.raises(KafkaError) as raised:
        writer.log.append_marker(EndMarker(1, epoch, False, coordinator_epoch), 0, NOW_MS, is_strict)
    assert raised.value.code is error


def test_marker_invalidates_pending_verification() -> None:
    writer = Writer()
    producers = writer.log.producers
    guard = producers.begin_verification(1)
    writer.end(1, is_commit=False)
    assert not producers.complete_verification(1, guard)
    assert producers.complete_verification(1, producers.begin_verification(1))


def test_marker_keeps_verification_of_next_transaction() -> None:
    """With transaction.version 2, a marker has the epoch of the next transaction, whose verification may be pending."""
    writer = Writer()
    writer.write(1)
    producers = writer.log.producers
    next_guard = producers.begin_verification(1, 1, 0, bumps_epoch=True)
    writer.end(1, is_commit=True, epoch=1)
    assert producers.complete_verification(1, next_guard)
    current_guard = producers.begin_verification(2, 1, 0, bumps_epoch=True)
    writer.end(2, is_commit=True, epoch=2)
    assert not producers.complete_verification(2, current_guard), "this guard belongs to the transaction that ended"


@pytest.mark.parametrize("safeguards", ["false", "true"])
def test_duplicate_marker_keeps_verification_of_later_transaction_only_if_safeguarded(safeguards: str) -> None:
    writer = Writer()
    writer.log.reconfigure(Configs({SAFEGUARDS: safeguards}))
    writer.write(1)
    writer.end(1, is_commit=True, epoch=1)
    producers = writer.log.producers
    next_guard = producers.begin_verification(1, 2, 0, bumps_epoch=True)
    writer.end(1, is_commit=True, epoch=1)
    assert producers.complete_verification(1, next_guard) == (safeguards == "true")


def transactional(producer: int, epoch: int, sequence: int = 0) -> memoryview:
    identity = {"producer_id": producer, "producer_epoch": epoch, "base_sequence": sequence}
    return memoryview(build_batch([(None, b"v", ())], timestamp_ms=NOW_MS, transactional=True, **identity))


def test_ongoing_transaction_does_not_verify_other_epochs() -> None:
    writer = Writer()
    writer.verify(1)
    first = writer.log.append_as_leader(transactional(1, 1), 0, NOW_MS)
    for epoch, error in ((2, ErrorCode.INVALID_TXN_STATE), (0, ErrorCode.INVALID_PRODUCER_EPOCH)):
        with pytest.raises(KafkaError) as raised:
            writer.log.append_as_leader(transactional(1, epoch), 0, NOW_MS)
        assert raised.value.code is error
    writer.end(1, is_commit=True, epoch=1)
    again = writer.log.append_as_leader(transactional(1, 1), 0, NOW_MS)
    assert again.first_offset == first.first_offset, "a retry after a lost response is a duplicate"


def test_transaction_v2_producer_must_start_at_sequence_0() -> None:
    writer = Writer()
    producers = writer.log.producers
    assert producers.complete_verification(1, producers.begin_verification(1, 1, 3, bumps_epoch=True))
    with pytest.raises(KafkaError) as raised:
        writer.log.append_as_leader(transactional(1, 1, 3), 0, NOW_MS)
    assert raised.value.code is ErrorCode.OUT_OF_ORDER_SEQUENCE_NUMBER


def test_unverified_transactional_batch_is_rejected() -> None:
    log = open_log(MemoryDisk())
    batch = build_batch(
        [(None, b"v", ())], timestamp_ms=NOW_MS, producer_id=1, producer_epoch=0, base_sequence=0, transactional=True
    )
    with pytest.raises(KafkaError) as raised:
        log.append_as_leader(memoryview(batch), 0, NOW_MS)
    assert raised.value.code is ErrorCode.INVALID_TXN_STATE


def test_producer_with_ongoing_transaction_does_not_expire() -> None:
    writer = Writer()
    writer.write(1)
    writer.log.producers.expire(NOW_MS + 10**9, 1)
    assert writer.log.producers.has_ongoing_transaction(1, 0)


STEPS = st.one_of(
    st.tuples(st.just("write"), st.integers(1, PRODUCERS)),
    st.tuples(st.just("write"), st.integers(1, PRODUCERS)),
    st.tuples(st.just("commit"), st.integers(1, PRODUCERS)),
    st.tuples(st.just("abort"), st.integers(1, PRODUCERS)),
    st.tuples(st.just("sync"), st.just(0)),
    st.tuples(st.just("kill"), st.integers(0, 40)),
    st.tuples(st.just("close"), st.just(0)),
    st.tuples(st.just("truncate"), st.integers(0, 6)),
    st.tuples(st.just("lose-index"), st.just(0)),
)


@pytest.mark.thorough
@settings(max_examples=150, deadline=None)
@given(st.lists(STEPS, max_size=60))
def test_transaction_state_matches_model_after_crashes_and_truncation(steps: list[tuple[str, int]]) -> None:
    writer = Writer()
    for step, argument in steps:
        take_step(writer, step, argument)
        writer.check()


def take_step(writer: Writer, step: str, argument: int) -> None:
    if step == "write":
        writer.write(argument)
    elif step in ("commit", "abort"):
        writer.end(argument, is_commit=step == "commit")
    elif step == "sync":
        sync_all(writer.log, writer.disk)
    elif step == "kill":
        tear_newest_index(writer, argument)
        writer.reopen()
    elif step == "close":
        sync_all(writer.log, writer.disk)
        writer.log.close()
        writer.reopen()
    elif step == "truncate":
        offset = max(writer.log.log_start_offset, writer.log.log_end_offset - argument)
        writer.log.truncate_to(offset)
        writer.model.truncate(offset)
    else:
        lose_unsynced_indexes(writer)
        writer.reopen()


def tear_newest_index(writer: Writer, size_bytes: int) -> None:
    """Simulate a crash after a marker was written, but before its index entry was complete."""
    paths = [f"{DIRECTORY}/{name}" for name in writer.disk.list(DIRECTORY) if name.endswith(".txnindex")]
    if paths:
        path = paths[-1]
        kept = max(writer.disk.synced.get(path, 0), writer.disk.size(path) - size_bytes)
        writer.disk.truncate(path, kept)


def lose_unsynced_indexes(writer: Writer) -> None:
    for path in [path for path in writer.disk.files if path.endswith(".txnindex") and not writer.disk.synced.get(path)]:
        writer.disk.delete(path)


def test_model_check_detects_index_that_is_not_rebuilt(monkeypatch: pytest.MonkeyPatch) -> None:
    """The injected bug: a segment scan does not mark the transaction index as lost."""
    monkeypatch.setattr(
        "fencepost.server.storage.transaction_index.TransactionIndex.reset", lambda self, has_markers: None
    )
    writer = Writer()
    writer.write(1)
    writer.end(1, is_commit=False)
    lose_unsynced_indexes(writer)
    writer.reopen()
    with pytest.raises(AssertionError):
        writer.check()


def test_log_without_transactions_has_no_transaction_index() -> None:
    disk = MemoryDisk()
    log: Log = open_log(disk)
    log.append_as_leader(memoryview(build_batch([(None, b"v", ())], timestamp_ms=NOW_MS)), 0, NOW_MS)
    assert not [path for path in disk.files if path.endswith(".txnindex")]


def test_unused_verification_expires_and_can_be_restarted() -> None:
    writer = Writer()
    producers = writer.log.producers
    guard = producers.begin_verification(1)
    producers.expire(NOW_MS, 1000)
    assert producers.begin_verification(1) is guard, "the coordinator's response may still be in flight"
    producers.expire(NOW_MS, 1000)
    assert not producers.complete_verification(1, guard)
    assert producers.complete_verification(1, producers.begin_verification(1))
