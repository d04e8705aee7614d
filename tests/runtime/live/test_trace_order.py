"""The merged trace keeps causal order, even if a node was not scheduled for a while."""

from __future__ import annotations

import asyncio
import errno
import json
import os
import threading
import time
from contextlib import closing
from pathlib import Path
from typing import Any

import pytest

from fencepost.base.trace.events import BatchAppended, FollowerProgressed, HighWatermarkAdvanced, Traced, TraceEvent
from fencepost.base.trace_lines import decode_lines, encode_lines
from fencepost.lab.errors import LabError
from fencepost.lab.targets.trace_merge import TraceMerge
from fencepost.runtime.live.tracing.trace_file import TraceFile, TraceFileReader

APPENDED = BatchAppended("orders", 0, "follower", 5, 5, 1)
COUNTED = FollowerProgressed("orders", 0, 2, 6, 1)
COMMITTED = HighWatermarkAdvanced("orders", 0, "leader", 6, 1)
DESCHEDULED_S = 0.2  # longer than the lab waits for late events


@pytest.mark.live
@pytest.mark.thorough
def test_leader_never_counts_records_before_the_follower_appends_them(tmp_path: Path) -> None:
    """The follower's process is descheduled right after sending its fetch, before its loop iteration ends."""
    fetched = threading.Event()

    def follow() -> None:
        async def append_and_fetch() -> None:
            TraceFile(tmp_path / "b2", "b2").emit(APPENDED)
            fetched.set()
            time.sleep(DESCHEDULED_S)  # noqa: ASYNC251

        asyncio.run(append_and_fetch())

    def lead() -> None:
        fetched.wait()
        trace = TraceFile(tmp_path / "b1", "b1")
        trace.emit(COUNTED)
        trace.emit(COMMITTED)
        trace.flush()

    async def main() -> list[TraceEvent]:
        reported: list[Traced] = []
        merge = TraceMerge([tmp_path / "b1", tmp_path / "b2"])
        merge.subscribe(reported.append)
        merge.start()
        await asyncio.gather(asyncio.to_thread(follow), asyncio.to_thread(lead))
        await merge.settle()
        await merge.close()
        assert [traced.time_us for traced in reported] == sorted(traced.time_us for traced in reported)
        return [traced.event for traced in reported]

    assert asyncio.run(main()) == [APPENDED, COUNTED, COMMITTED]


def test_full_disk_delays_events_without_losing_them(tmp_path: Path, monkeypatch: Any, caplog: Any) -> None:
    trace = TraceFile(tmp_path / "b1", "b1")
    disk = FullDisk(room_bytes=30)
    monkeypatch.setattr(os, "write", disk.write)
    trace.emit(APPENDED)
    trace.emit(COUNTED)
    assert caplog.text.count("is delayed") == 1
    disk.room_bytes = 10_000
    trace.emit(COMMITTED)
    rows = [json.loads(line) for line in (tmp_path / "b1").read_text().splitlines()]
    assert [Traced.from_json(row).event for row in rows] == [APPENDED, COUNTED, COMMITTED]


def test_reader_follows_segments_and_restarts_and_deletes_what_it_has_read(tmp_path):
    path = tmp_path / "trace.jsonl"
    reader, found = TraceFileReader(path), []
    for process in range(3):
        trace = TraceFile(path, "b1", segment_bytes=500)
        for offset in range(process * 50, process * 50 + 50):
            trace.emit(BatchAppended("orders", 0, "leader", offset, offset, 1))
            if offset % 17 == 0:
                found += decode_lines(reader.read_lines())
        trace.close()
    found += decode_lines(reader.read_lines())
    reader.close()
    assert [traced.event.base_offset for traced in found] == list(range(150))
    assert list(tmp_path.iterdir()) == [path]


@pytest.mark.parametrize("reads_before_restart", [False, True])
def test_line_that_a_kill_cut_short_is_discarded(tmp_path, reads_before_restart):
    path = tmp_path / "trace.jsonl"
    path.write_bytes(encode_lines([Traced(1, "b1", APPENDED), Traced(2, "b1", COUNTED)])[:-20])
    with closing(TraceFileReader(path)) as reader:
        lines = reader.read_lines() if reads_before_restart else b""
        with closing(TraceFile(path, "b1")) as restarted:
            restarted.emit(COMMITTED)
        lines += reader.read_lines()
    assert [traced.event for traced in decode_lines(lines)] == [APPENDED, COMMITTED]


@pytest.mark.parametrize("room_bytes", [0, 30])
@pytest.mark.parametrize("restarts", [False, True])
def test_events_lost_to_a_full_disk_are_an_error(tmp_path, monkeypatch, room_bytes, restarts):
    path = tmp_path / "trace.jsonl"
    with monkeypatch.context() as patch, closing(TraceFile(path, "b1")) as killed:
        patch.setattr(os, "write", FullDisk(room_bytes).write)
        killed.emit(APPENDED)
    merge = TraceMerge([path])
    merge.writer_exited(path)
    if restarts:
        TraceFile(path, "b1").close()
    with pytest.raises(LabError, match="could not write its last events"):
        asyncio.run(merge.close())


@pytest.mark.live
@pytest.mark.thorough
def test_unwritten_events_leave_a_gap_and_later_events_are_read(tmp_path, monkeypatch):
    path = tmp_path / "trace.jsonl"

    async def main():
        merge, received = TraceMerge([path]), []
        merge.tolerates_gaps = True
        merge.subscribe(received.append)
        merge.start()
        with monkeypatch.context() as patch:
            patch.setattr(os, "write", FullDisk(room_bytes=30).write)
            killed = TraceFile(path, "b1")
            killed.emit(APPENDED)
            killed.close()
        await merge.settle()
        assert merge.is_delayed
        assert "disk may be full" in merge.gap.cause

        merge.writer_exited(path)
        restarted = TraceFile(path, "b1")
        restarted.emit(COMMITTED)
        restarted.close()
        await merge.settle()
        recovered_us = merge.now_us()
        await merge.settle()
        assert not merge.is_delayed
        assert merge.gap.until_us <= recovered_us
        await merge.close()
        return [traced.event for traced in received]

    assert asyncio.run(main()) == [COMMITTED]


class FullDisk:
    """An `os.write` with limited disk space."""

    def __init__(self, room_bytes: int) -> None:
        self.room_bytes = room_bytes
        self._write = os.write

    def write(self, descriptor: int, content: bytes) -> int:
        if not self.room_bytes:
            raise OSError(errno.ENOSPC, "No space left on device")
        written = self._write(descriptor, content[: self.room_bytes])
        self.room_bytes -= written
        return written


def test_damaged_line_is_skipped_and_recorded_as_a_gap_if_gaps_are_tolerated(tmp_path: Path) -> None:
    merge = TraceMerge([tmp_path / "b1"])
    merge.tolerates_gaps = True
    delivered: list[Traced] = []
    merge.subscribe(delivered.append)
    lines = [encode_lines([Traced(merge.origin_us, "b1", event)]) for event in (APPENDED, COMMITTED)]
    (tmp_path / "b1").write_bytes(b"{damaged\n".join(lines))
    asyncio.run(merge.close())
    assert [traced.event for traced in delivered] == [APPENDED, COMMITTED]
    assert merge.gap is not None
    assert "has a damaged line" in merge.gap.cause
