"""Sequence validation and duplicate detection for idempotent producers (Kafka: `ProducerStateManagerTest`)."""

from __future__ import annotations

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st
from log_histories import (
    DIRECTORY,
    NOW_MS,
    SMALL_SEGMENTS,
    append,
    batch_of,
    comparable,
    configs,
    last_batches,
    open_log,
    read_all,
)

from fencepost.base.config.configs import Configs
from fencepost.base.errors import ErrorCode, KafkaError
from fencepost.protocol.records import build_batch, read_header
from fencepost.server.storage import Appended, Log
from fencepost.server.storage.producers import ProducerStates
from fencepost.server.storage.snapshots import read_snapshot, snapshot_path, write_snapshot
from memory_disk import MemoryDisk

SEQUENCE_MAX = 2**31 - 1
PRODUCER = 17


def send(log: Log, sequence: int, count: int = 1, epoch: int = 0, now_ms: int = NOW_MS) -> Appended:
    return append(log, batch_of(count, producer=(PRODUCER, epoch, sequence)), now_ms=now_ms)


def append_error(log: Log, sequence: int, count: int = 1, epoch: int = 0) -> ErrorCode:
    end = log.log_end_offset
    with pytest.raises(KafkaError) as raised:
        send(log, sequence, count, epoch)
    assert log.log_end_offset == end
    return raised.value.code


def test_duplicate_batch_returns_original_offsets() -> None:
    log = open_log(MemoryDisk())
    originals = [send(log, sequence, count=2) for sequence in range(0, 10, 2)]
    content = read_all(log)
    for sequence, original in zip(range(0, 10, 2), originals, strict=True):
        retry = send(log, sequence, count=2)
        assert retry.duplicate and not original.duplicate
        assert (retry.first_offset, retry.last_offset) == (original.first_offset, original.last_offset)
    assert read_all(log) == content


def test_only_the_last_five_batches_can_be_retried() -> None:
    log = open_log(MemoryDisk())
    for sequence in range(6):
        send(log, sequence)
    assert append_error(log, 0) is ErrorCode.OUT_OF_ORDER_SEQUENCE_NUMBER
    assert send(log, 1).duplicate


def test_non_contiguous_sequence_is_out_of_order() -> None:
    log = open_log(MemoryDisk())
    send(log, 0, count=3)
    assert append_error(log, 4) is ErrorCode.OUT_OF_ORDER_SEQUENCE_NUMBER
    assert append_error(log, 1, count=2) is ErrorCode.OUT_OF_ORDER_SEQUENCE_NUMBER, (
        "a partial overlap is not a duplicate"
    )
    assert append_error(log, 0, count=2) is ErrorCode.OUT_OF_ORDER_SEQUENCE_NUMBER
    assert not send(log, 3).duplicate


def test_new_epoch_starts_at_sequence_0_and_fences_old_epoch() -> None:
    log = open_log(MemoryDisk())
    send(log, 0, epoch=3)
    assert append_error(log, 1, epoch=4) is ErrorCode.OUT_OF_ORDER_SEQUENCE_NUMBER
    assert send(log, 0, epoch=4).first_offset == 1
    assert append_error(log, 1, epoch=3) is ErrorCode.INVALID_PRODUCER_EPOCH
    assert append_error(log, 0, epoch=3) is ErrorCode.INVALID_PRODUCER_EPOCH, "even a duplicate is fenced"


def test_unknown_producer_may_start_at_any_sequence() -> None:
    """Its records may have been deleted by retention (Kafka accepts it since KIP-360)."""
    assert send(open_log(MemoryDisk()), 1234).first_offset == 0


def test_sequence_wraps_around_to_zero() -> None:
    log = open_log(MemoryDisk())
    send(log, SEQUENCE_MAX - 1, count=2)
    assert not send(log, 0).duplicate
    assert send(log, SEQUENCE_MAX - 1, count=2).duplicate

    log = open_log(MemoryDisk())
    send(log, SEQUENCE_MAX - 1, count=4)
    state = log.producers.get(PRODUCER)
    assert state is not None and state.last_sequence == 1
    assert send(log, SEQUENCE_MAX - 1, count=4).duplicate
    assert append_error(log, 3) is ErrorCode.OUT_OF_ORDER_SEQUENCE_NUMBER
    assert not send(log, 2).duplicate


def test_follower_tracks_producer_state() -> None:
    leader, follower = open_log(MemoryDisk()), open_log(MemoryDisk())
    for sequence in range(8):
        send(leader, sequence)
    follower.append_as_follower(read_all(leader), NOW_MS)
    assert comparable(follower.producers) == comparable(leader.producers)
    assert send(follower, 7).duplicate, "duplicates are detected after a failover"


@pytest.mark.parametrize("is_clean", [False, True], ids=["killed", "closed"])
def test_last_batch_of_a_producer_survives_restart(is_clean: bool) -> None:
    disk = MemoryDisk()
    log = open_log(disk)
    for sequence in range(30):
        send(log, sequence)
    if is_clean:
        log.close()
    again = open_log(disk)
    assert comparable(again.producers) == last_batches(comparable(log.producers))
    assert [send(again, sequence).duplicate for sequence in (29, 30)] == [True, False]


def test_recovery_loads_producer_state_from_snapshot() -> None:
    disk = MemoryDisk()
    log = open_log(disk)
    for sequence in range(100):
        send(log, sequence)
    roll = log.segments[-1].base_offset
    snapshot = read_snapshot(disk, DIRECTORY, roll)
    assert snapshot is not None and snapshot.get(PRODUCER) is not None
    # This producer has no records in the log, so it can only come from the snapshot.
    write_snapshot(disk, DIRECTORY, roll, _one_producer(99))
    assert [producer_id for producer_id, _ in open_log(disk).producers] == [PRODUCER, 99]


def _one_producer(producer_id: int) -> ProducerStates:
    states = ProducerStates()
    states.update(read_header(batch_of(1, producer=(producer_id, 0, 0))))
    return states


@pytest.mark.thorough
@given(cut=st.integers(0, 200), flip=st.integers(0, 200))
@settings(deadline=None)
def test_corrupt_snapshot_is_ignored(cut: int, flip: int) -> None:
    disk = MemoryDisk()
    write_snapshot(disk, DIRECTORY, 5, _one_producer(3))
    content = disk.files[snapshot_path(DIRECTORY, 5)]
    assert comparable(read_snapshot(disk, DIRECTORY, 5) or ProducerStates()) == comparable(_one_producer(3))
    if cut < len(content):
        del content[cut:]
    else:
        content[flip % len(content)] ^= 1
    assert read_snapshot(disk, DIRECTORY, 5) is None


def test_idle_producer_expires() -> None:
    disk = MemoryDisk()
    given_configs = Configs({**SMALL_SEGMENTS.values, "producer.id.expiration.ms": "5000"})
    log = open_log(disk, given_configs)
    send(log, 0)
    assert len(open_log(disk, given_configs, NOW_MS + 4999).producers) == 1
    assert len(open_log(disk, given_configs, NOW_MS + 5000).producers) == 0
    append(log, batch_of(1), now_ms=NOW_MS + 599_999)
    assert len(log.producers) == 1, "expiration is checked every ten minutes"
    append(log, batch_of(1), now_ms=NOW_MS + 600_000)
    assert len(log.producers) == 0


def test_marker_bumps_epoch_and_resets_sequence() -> None:
    log = open_log(MemoryDisk(), configs())
    send(log, 0, epoch=1)
    marker = build_batch(
        [(b"\0\0\0\1", b"\0\0\0\0\0\0", ())],
        base_offset=1,
        leader_epoch=0,
        timestamp_ms=NOW_MS,
        producer_id=PRODUCER,
        producer_epoch=2,
        transactional=True,
        control=True,
    )
    log.append_as_follower(marker, NOW_MS)
    state = log.producers.get(PRODUCER)
    assert state is not None and (state.epoch, state.last_sequence) == (2, -1)
    assert append_error(log, 1, epoch=1) is ErrorCode.INVALID_PRODUCER_EPOCH
    assert not send(log, 0, epoch=2).duplicate


@pytest.mark.thorough
@given(
    attempts=st.lists(st.tuples(st.integers(1, 4), st.booleans()), min_size=1, max_size=30),
    start=st.sampled_from([0, SEQUENCE_MAX - 5]),
)
@settings(deadline=None, max_examples=50)
def test_retries_write_each_record_once(attempts: list[tuple[int, bool]], start: int) -> None:
    """A batch whose response was lost is sent again, and must appear in the log only once."""
    log = open_log(MemoryDisk())
    sequence, records = start, 0
    for count, is_acknowledged in attempts:
        assert send(log, sequence, count).first_offset == records
        if not is_acknowledged:
            assert send(log, sequence, count).first_offset == records
        sequence = (sequence + count) % (SEQUENCE_MAX + 1)
        records += count
    assert log.log_end_offset == records


def test_restarting_the_log_at_a_later_offset_forgets_snapshotted_producers() -> None:
    """A stale snapshot could restore a transaction whose marker the replica will never get."""
    disk = MemoryDisk()
    log = open_log(disk)
    send(log, 0)
    write_snapshot(disk, DIRECTORY, log.log_end_offset, log.producers)
    log.truncate_fully_and_start_at(100)
    assert (log.producers.get(PRODUCER), open_log(disk).producers.get(PRODUCER)) == (None, None)
