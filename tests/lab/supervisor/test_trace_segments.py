"""The merged trace stays within its limit, and a reader gets an error when it needs a part that is gone."""

import errno
import os

import pytest

from fencepost.base.trace.events import BatchAppended, PhaseBegan, Traced
from fencepost.base.trace_lines import encode_lines
from fencepost.lab import LabError
from fencepost.lab.supervisor.trace_segments import TraceGone, TraceSegments, follow_segments

LIMIT_BYTES = 20_000
SNAPSHOT = [Traced(0, "lab", PhaseBegan("snapshot"))]


def append(segments, offsets):
    for offset in offsets:
        segments.append(encode_lines([Traced(offset, "b1", BatchAppended("t", 0, "leader", offset, offset, 0))]))
        if segments.is_segment_full:
            segments.roll(encode_lines(SNAPSHOT))


def read(segments, position):
    return [traced.time_us for batch in segments.read(position, segments.end) for traced in batch]


def fill_disk(monkeypatch):
    def no_space(*_):
        raise OSError(errno.ENOSPC, "No space left on device")

    monkeypatch.setattr(os, "pwrite", no_space)


def test_oldest_segments_are_deleted_at_the_limit(tmp_path):
    segments = TraceSegments(tmp_path, LIMIT_BYTES)
    append(segments, range(1000))
    position = segments.end
    append(segments, range(1000, 1100))
    assert LIMIT_BYTES * 0.7 < sum(file.stat().st_size for file in tmp_path.iterdir()) <= LIMIT_BYTES
    assert read(segments, position) == list(range(1000, 1100))
    with pytest.raises(TraceGone, match="reached its limit"):
        read(segments, 0)


def test_short_disk_outage_loses_no_events(tmp_path, monkeypatch):
    segments = TraceSegments(tmp_path, LIMIT_BYTES)
    append(segments, range(5))
    with monkeypatch.context() as patch:
        fill_disk(patch)
        append(segments, range(5, 10))
        assert read(segments, 0) == list(range(10))
    append(segments, range(10, 15))
    assert read(segments, 0) == list(range(15))


def test_long_disk_outage_loses_only_earlier_history(tmp_path, monkeypatch):
    segments = TraceSegments(tmp_path, LIMIT_BYTES)
    with monkeypatch.context() as patch:
        fill_disk(patch)
        append(segments, range(100))
    position = segments.end
    append(segments, range(100, 150))
    assert read(segments, position) == list(range(100, 150))
    with pytest.raises(TraceGone, match="No space left"):
        read(segments, 0)


@pytest.mark.parametrize("damage", [lambda file: file.unlink(), lambda file: file.write_text("x\n" * 900)])
def test_damaged_segment_is_reported_as_missing_history(tmp_path, damage):
    segments = TraceSegments(tmp_path, LIMIT_BYTES)
    append(segments, range(50))
    damage(min(tmp_path.iterdir()))
    with pytest.raises(TraceGone):
        read(segments, 0)


def test_follower_starts_with_a_snapshot_and_crosses_segments(tmp_path):
    segments = TraceSegments(tmp_path, LIMIT_BYTES)
    append(segments, range(20))
    batches = follow_segments(tmp_path, segments.roll(encode_lines(SNAPSHOT)))
    assert next(batches) == SNAPSHOT
    append(segments, range(20, 100))
    assert [traced.time_us for _ in range(20) for traced in next(batches)] == list(range(20, 100))

    append(segments, range(100, 1000))
    with pytest.raises(LabError, match="deleted before it could be shown"):
        list(batches)
