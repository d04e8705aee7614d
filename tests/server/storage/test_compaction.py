"""Compaction retains the last value of every key, and preserves offsets and sequence numbers."""

from __future__ import annotations

import pytest
from compacted_histories import (
    COMPACTED,
    DAY_MS,
    KeyedRecord,
    compact_fully,
    compacted,
    latest,
    records_of,
    walk,
    write,
)
from hypothesis import given, settings
from hypothesis import strategies as st
from log_histories import NOW_MS, append, comparable, headers_of, log_files, open_log, producers_of, sync_all

from fencepost.base.config.configs import SAFEGUARDS, Configs
from fencepost.base.errors import ErrorCode, KafkaError
from fencepost.protocol.long_work import finish
from fencepost.protocol.records import build_batch, read_records
from fencepost.server.storage import Log, compact, dirty_range
from fencepost.server.storage.compaction import STEP_BYTES
from fencepost.server.storage.epochs import EpochStart
from fencepost.server.storage.snapshots import list_snapshots
from memory_disk import MemoryDisk

FILLER = "x" * 40
WITH_SAFEGUARDS = Configs.of({"log.cleanup.policy": "compact", SAFEGUARDS: "true"})

HISTORIES = st.lists(
    st.lists(
        st.builds(
            KeyedRecord,
            key=st.sampled_from("abcdef"),
            value=st.one_of(st.none(), st.text("xyz", min_size=0, max_size=60)),
            producer=st.just(-1),
        ),
        min_size=1,
        max_size=4,
    ),
    min_size=1,
    max_size=60,
)


def log_of(batches: list[list[KeyedRecord]], given: Configs = COMPACTED) -> tuple[Log, MemoryDisk, bytes]:
    """Return a synced log with these batches, its disk and its content."""
    disk = MemoryDisk()
    log = open_log(disk, given)
    sequences: dict[int, int] = {}
    content = b"".join(write(log, *batch, sequences=sequences) for batch in batches)
    sync_all(log, disk)
    return log, disk, content


def keyed(count: int, keys: str = "ab") -> list[list[KeyedRecord]]:
    """Return `count` single-record batches that cycle through `keys`."""
    return [[KeyedRecord(keys[number % len(keys)], f"{number}-{FILLER}")] for number in range(count)]


@pytest.mark.thorough
@given(batches=HISTORIES, more=HISTORIES)
@settings(deadline=None, max_examples=100)
def test_compaction_retains_last_value_of_each_key_at_its_offset(
    batches: list[list[KeyedRecord]], more: list[list[KeyedRecord]]
) -> None:
    log, disk, content = log_of(batches)
    for history in (more, more[:3]):
        originals = list(read_records(content))
        compact_fully(log, disk)
        found = records_of(log)
        assert latest(found) == latest(originals)
        by_offset = {record.offset: record for record in originals}
        assert all(by_offset[record.offset] == record for record in found)
        assert log.log_end_offset == originals[-1].offset + 1
        content += b"".join(write(log, *batch) for batch in history)
        sync_all(log, disk)
        assert latest(records_of(open_log(disk.copy(), COMPACTED))) == latest(list(read_records(content)))


def test_compaction_removes_superseded_records() -> None:
    log, disk, _ = log_of(keyed(100))
    before = log.size_bytes
    assert compact_fully(log, disk)
    assert log.size_bytes < before / 3
    closed = [record for record in records_of(log) if record.offset < log.segments[-1].base_offset]
    assert sorted(record.key or b"" for record in closed) == [b"a", b"b"]
    assert not compact_fully(log, disk), "a clean log is not compacted again"


def test_compaction_skips_active_segment_and_unsynced_records() -> None:
    disk = MemoryDisk()
    log = open_log(disk, COMPACTED)
    for batch in keyed(30):
        write(log, *batch)
    assert not compact_fully(log, disk)
    sync_all(log, disk)
    active = log.segments[-1]
    assert compact_fully(log, disk)
    assert log.segments[-1] is active


def test_dirty_range_ends_at_last_stable_offset() -> None:
    log, _, _ = log_of(keyed(100))
    second = log.segments[1].base_offset
    assert dirty_range(log, second, NOW_MS).end_offset == second
    assert dirty_range(log, second - 1, NOW_MS).end_offset == 0


def test_min_compaction_lag_delays_and_max_compaction_lag_forces_compaction() -> None:
    log, _, _ = log_of(keyed(100), compacted(min_compaction_lag_ms="1000", min_cleanable_dirty_ratio="1"))
    rules = log.settings.cleaning
    assert dirty_range(log, log.log_end_offset, NOW_MS + 999).end_offset == 0
    waiting = dirty_range(log, log.log_end_offset, NOW_MS + 1001)
    assert waiting.end_offset == log.segments[-1].base_offset and not waiting.is_due(rules)
    log.reconfigure(compacted(max_compaction_lag_ms="5000", min_cleanable_dirty_ratio="1"))
    assert not dirty_range(log, log.log_end_offset, NOW_MS + 4999).is_due(log.settings.cleaning)
    assert dirty_range(log, log.log_end_offset, NOW_MS + 5001).is_due(log.settings.cleaning)


def test_overdue_segment_beyond_the_last_stable_offset_forces_compaction_below_it() -> None:
    log = open_log(MemoryDisk(), compacted(max_compaction_lag_ms="5000", min_cleanable_dirty_ratio="1"))
    for timestamp_ms in (NOW_MS, NOW_MS - 6000):
        append(log, build_batch([(b"key", b"value", ())], timestamp_ms=timestamp_ms))
        log.roll()
    dirty = log.cleaning.find_dirty_range(log.settings, 1, NOW_MS)
    assert dirty.end_offset == 1 and dirty.is_due(log.settings.cleaning)


def test_dirty_ratio_drops_to_zero_after_compaction() -> None:
    log, disk, _ = log_of(keyed(100), compacted(min_cleanable_dirty_ratio="0.5"))
    assert dirty_range(log, log.log_end_offset, NOW_MS).ratio == 1.0
    assert compact_fully(log, disk)
    assert dirty_range(log, log.log_end_offset, NOW_MS).ratio == 0.0


def test_tombstone_is_removed_after_delete_retention_ms() -> None:
    log, disk, _ = log_of(
        [[KeyedRecord("a", "old")], [KeyedRecord("a", None)], *keyed(60, "bc")], compacted(delete_retention_ms="1000")
    )
    compact_fully(log, disk, NOW_MS)
    assert (b"a", None) in [(record.key, record.value) for record in records_of(log)], "a reader must see the delete"
    horizons = [header.delete_horizon_ms for header in headers_of(walk(log))]
    assert NOW_MS + 1000 in horizons
    timestamps = [record.timestamp for record in records_of(log) if record.key == b"a"]
    assert timestamps == [NOW_MS], "the delete horizon must not change the record's timestamp"
    for now_ms, stays in ((NOW_MS + 999, True), (NOW_MS + 1000, False)):
        for batch in keyed(30, "bc"):
            write(log, *batch)
        sync_all(log, disk)
        compact_fully(log, disk, now_ms)
        assert (b"a" in [record.key for record in records_of(log)]) is stays


def test_last_batch_of_producer_is_retained_as_empty_batch() -> None:
    batches = [[KeyedRecord("a", f"{number}-{FILLER}", producer=7)] for number in range(20)]
    batches += [[KeyedRecord("a", f"{number}-{FILLER}", producer=8)] for number in range(40)]
    log, disk, _ = log_of(batches)
    compact_fully(log, disk, NOW_MS)
    kept = [header for header in headers_of(walk(log)) if header.producer_id == 7]
    assert (kept[-1].record_count, kept[-1].last_offset, kept[-1].last_sequence) == (0, 19, 19)
    assert len(kept) < 5, "other empty batches are retained only at the end of a segment"
    expected = [(id_, epoch, batches[-1:]) for id_, epoch, batches in producers_of(walk(log))]
    for name in [name for name in disk.files if name.endswith(".snapshot")]:
        disk.delete(name)
    again = open_log(disk, COMPACTED)
    assert [(id_, epoch, batches[-1:]) for id_, epoch, batches in comparable(again.producers)] == expected


def test_last_batch_of_segment_is_retained_as_empty_batch() -> None:
    log, disk, _ = log_of(keyed(60, "a"))
    compact_fully(log, disk)
    closed = log.segments[0]
    assert closed.next_offset == log.segments[1].base_offset
    last = headers_of(walk(log))[0]
    assert (last.record_count, last.next_offset) == (0, closed.next_offset), "KAFKA-17076"


def test_follower_replicates_compacted_log_and_recovers_it_after_power_loss() -> None:
    leader, disk, _ = log_of([[KeyedRecord("k", "v")], *keyed(100)])
    compact_fully(leader, disk)
    copy = MemoryDisk()
    follower = open_log(copy, COMPACTED)
    while follower.log_end_offset < leader.log_end_offset:
        part = leader.read(follower.log_end_offset, 400, leader.log_end_offset, at_least_one=True)
        follower.append_as_follower(part, NOW_MS)
    assert walk(follower) == walk(leader)
    copy.lose_power(survivors_percent=100)
    assert walk(open_log(copy, COMPACTED)) == walk(leader), "compaction gaps must not be treated as corruption"


def test_recovery_truncates_at_offset_gap_in_uncompacted_log() -> None:
    log, disk, content = log_of(keyed(6))
    first, second = headers_of(content)[:2]
    path = log.segments[0].path
    del disk.files[path][first.size_bytes : first.size_bytes + second.size_bytes]
    disk.files["orders-0/recovery-point-offset-checkpoint"] = bytearray()
    assert open_log(disk, COMPACTED).log_end_offset == 1


@pytest.mark.thorough
def test_full_offset_map_splits_compaction_into_several_passes() -> None:
    batches = [[KeyedRecord(f"key-{number % 50:02}", f"{number}-{FILLER}")] for number in range(300)]
    tight = Configs({**COMPACTED.values, "log.cleaner.dedupe.buffer.size": str(156 * 20)})
    log, disk, content = log_of(batches, tight)
    rounds = 0
    while compact_fully(log, disk):
        rounds += 1
        assert latest(records_of(log)) == latest(list(read_records(content)))
    assert rounds > 5
    closed = [record for record in records_of(log) if record.offset < log.segments[-1].base_offset]
    assert len(closed) <= 60, "only a few superseded records may remain out of 290"


@pytest.mark.parametrize("safeguards", ["false", "true"])
def test_tombstone_beyond_a_full_offset_map_starts_to_expire_unless_safeguarded(safeguards: str) -> None:
    two_keys = Configs({**COMPACTED.values, "log.cleaner.dedupe.buffer.size": "300", SAFEGUARDS: safeguards})
    log, disk, _ = log_of([*keyed(2), [KeyedRecord("a", None)], *keyed(30, "c")], two_keys)
    compact_fully(log, disk)
    horizons = [header.delete_horizon_ms for _, header in log.segments[0].headers(0)]
    assert (horizons[2] is None) == (safeguards == "true")


def test_compaction_merges_small_segments() -> None:
    log, disk, _ = log_of(keyed(100))
    before = len(log.segments)
    compact_fully(log, disk)
    for batch in keyed(60):
        write(log, *batch)
    sync_all(log, disk)
    compact_fully(log, disk)
    assert before + 6 > len(log.segments) and log.segments[0].next_offset > 30
    assert [segment.base_offset for segment in open_log(disk, COMPACTED).segments] == [
        segment.base_offset for segment in log.segments
    ]


@pytest.mark.parametrize("lost", ["head", "tail"])
def test_compaction_aborts_when_log_is_truncated_or_segments_are_deleted(lost: str) -> None:
    log, disk, _ = log_of(keyed(100))
    steps = compact(log, dirty_range(log, log.log_end_offset, NOW_MS), NOW_MS)
    path = next(path for path in steps if path is not None)
    if lost == "head":
        log.advance_log_start_offset(log.segments[2].base_offset)
        log.delete_old_segments()
    else:
        log.truncate_to(log.segments[0].base_offset + 2)
    assert list(steps) == [] and not disk.exists(path)
    assert [record.offset for record in records_of(log)] == list(range(log.log_start_offset, log.log_end_offset))


def test_truncation_lowers_first_dirty_offset() -> None:
    log, disk, _ = log_of(keyed(100))
    compact_fully(log, disk)
    log.truncate_to(40)
    assert dirty_range(log, log.log_end_offset, NOW_MS).first_offset <= 40


def test_timestamp_lookup_finds_retained_records() -> None:
    disk = MemoryDisk()
    log = open_log(disk, COMPACTED)
    for number in range(60):
        write(log, KeyedRecord("ab"[number % 2], FILLER), timestamp_ms=NOW_MS + number)
    sync_all(log, disk)
    compact_fully(log, disk, NOW_MS + DAY_MS)
    found = log.offset_for_timestamp(NOW_MS)
    assert found is not None and found.offset == records_of(log)[0].offset
    newest = finish(log.find_max_timestamp())
    assert newest is not None and newest.timestamp == NOW_MS + 59


def test_compaction_preserves_leader_epochs() -> None:
    log, disk, _ = log_of(keyed(50))
    log.assign_epoch(3)
    for batch in keyed(50):
        write_in_epoch(log, batch, 3)
    sync_all(log, disk)
    compact_fully(log, disk)
    assert log.epochs == (EpochStart(0, 0), EpochStart(3, 50)) == open_log(disk, COMPACTED).epochs


@pytest.mark.parametrize("safeguards", ["false", "true"])
def test_copy_of_compacted_log_claims_no_wrong_epoch(safeguards: str) -> None:
    leader, disk, _ = log_of([[KeyedRecord("first", "v")], *keyed(49)])
    leader.assign_epoch(3)
    for batch in keyed(50):
        write_in_epoch(leader, batch, 3)
    sync_all(leader, disk)
    compact_fully(leader, disk)
    follower = open_log(MemoryDisk(), compacted(fencepost_safeguards_enable=safeguards))
    while follower.log_end_offset < 100:
        follower.append_as_follower(leader.read(follower.log_end_offset, 400, 100, at_least_one=True), NOW_MS)
    assert follower.epochs != leader.epochs
    known = follower.known_epochs()
    claims = [next(one.epoch for one in reversed(known) if one.start_offset <= offset) for offset in range(100)]
    assert 3 not in claims[:50] and 0 not in claims[50:] and claims[-1] == 3


def write_in_epoch(log: Log, batch: list[KeyedRecord], epoch: int) -> None:
    value = (batch[0].value or "").encode()
    log.append_as_leader(
        memoryview(build_batch([(batch[0].key.encode(), value, ())], timestamp_ms=NOW_MS)), epoch, NOW_MS
    )


@pytest.mark.parametrize("codec", range(5))
def test_compressed_batches_stay_compressed(codec: int) -> None:
    disk = MemoryDisk()
    log = open_log(disk, COMPACTED)
    for number in range(40):
        records = [(b"ab"[:1], FILLER.encode() * 3, ()), (f"own-{number}".encode(), FILLER.encode() * 3, ())]
        log.append_as_leader(memoryview(build_batch(records, timestamp_ms=NOW_MS, compression=codec)), 0, NOW_MS)
    sync_all(log, disk)
    before = records_of(log)
    compact_fully(log, disk)
    assert latest(records_of(log)) == latest(before)
    assert len(records_of(log)) < len(before)
    assert {header.compression for header in headers_of(walk(log)) if header.record_count} == {codec}


@pytest.mark.thorough
def test_compaction_reads_bounded_bytes_between_yields() -> None:
    disk = MemoryDisk()
    log = open_log(disk, compacted(segment_bytes="2000000"))
    for _ in range(2000):
        write(log, KeyedRecord("a", "x" * 1000))
    sync_all(log, disk)
    steps = compact(log, dirty_range(log, log.log_end_offset, NOW_MS), NOW_MS)
    read_before, most = disk.read_bytes, 0
    for path in steps:
        most = max(most, disk.read_bytes - read_before)
        read_before = disk.read_bytes
        if path is not None:
            disk.sync_now(path)
    assert log.segments[0].size_bytes < 2000 and most < 10 * STEP_BYTES


@pytest.mark.parametrize("byte_from_end", [1, 60])
def test_compaction_does_not_rewrite_corrupt_batch(byte_from_end: int) -> None:
    log, disk, _ = log_of([[KeyedRecord(f"{number % 7}", f"{number}-{FILLER}")] for number in range(60)])
    segment = log.cleaning.closed_segments[0]
    disk.damage(segment.path, segment.size_bytes - byte_from_end)  # in the last batch of the segment
    before = bytes(disk.files[segment.path])
    with pytest.raises(KafkaError) as raised:
        compact_fully(log, disk)
    assert raised.value.code is ErrorCode.CORRUPT_MESSAGE
    assert bytes(disk.files[segment.path]) == before


def test_failed_compaction_leaves_no_files_behind() -> None:
    log, disk, _ = log_of(keyed(100))
    compact_fully(log, disk)
    clean = log.cleaning.closed_segments[0]
    disk.damage(clean.path, clean.size_bytes - 1)
    for batch in keyed(60):
        write(log, *batch)
    sync_all(log, disk)
    before = {path: bytes(content) for path, content in disk.files.items()}
    with pytest.raises(KafkaError):
        compact_fully(log, disk)
    assert {path: bytes(content) for path, content in disk.files.items()} == before


def test_compaction_keeps_only_the_producer_snapshots_of_remaining_segments() -> None:
    log, disk, _ = log_of([[KeyedRecord("a", FILLER, 7)]] * 60)
    snapshots_before = list_snapshots(disk, log.directory)
    compact_fully(log, disk)
    write(log, KeyedRecord("a", FILLER), sequences={})
    log.roll()
    sync_all(log, disk)
    compact_fully(log, disk)  # merges the segments that the first compaction shrank
    segment_ends = [segment.next_offset for segment in log.cleaning.closed_segments]
    assert len(segment_ends) < len(snapshots_before)
    assert list_snapshots(disk, log.directory) == segment_ends


def test_compaction_does_not_hide_a_missing_segment() -> None:
    log, disk, _ = log_of(keyed(60))
    compact_fully(log, disk)
    log.roll()
    sync_all(log, disk)
    log.close()
    disk.delete(log_files(disk)[1])
    log = open_log(disk, WITH_SAFEGUARDS)
    compact_fully(log, disk)
    log.close()
    assert open_log(disk, COMPACTED).data_loss == log.data_loss is not None


def log_with_missing_segment(given: Configs) -> tuple[Log, MemoryDisk]:
    log, disk, _ = log_of(keyed(60))
    log.close()
    disk.delete(log_files(disk)[1])
    return open_log(disk, given), disk


def test_compaction_resumes_once_a_loss_is_accepted() -> None:
    log, disk = log_with_missing_segment(WITH_SAFEGUARDS)
    log.accept_loss()
    before = records_of(log)
    compact_fully(log, disk)
    assert len(records_of(log)) < len(before)


def test_compaction_resumes_once_the_damaged_segment_is_deleted() -> None:
    log, disk, _ = log_of(keyed(60))
    log.reconfigure(WITH_SAFEGUARDS)
    disk.damage(log_files(disk)[0], 100)
    with pytest.raises(KafkaError):
        records_of(log)
    log.advance_log_start_offset(log.segments[1].base_offset)
    log.delete_old_segments()
    before = records_of(log)
    compact_fully(log, disk)
    assert len(records_of(log)) < len(before)


def test_gap_that_an_earlier_release_merged_away_is_still_a_loss() -> None:
    log, disk = log_with_missing_segment(Configs.of({"log.cleanup.policy": "compact", SAFEGUARDS: "false"}))
    compact_fully(log, disk)
    log.close()
    assert open_log(disk, WITH_SAFEGUARDS).data_loss == log.data_loss is not None
