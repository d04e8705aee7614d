"""A cluster traces the events that the web UI shows from the first viewer until the last one disconnects."""

from __future__ import annotations

import asyncio
import json
from collections.abc import Sequence
from pathlib import Path
from typing import Any

import pytest

from fencepost.analysis.views.frames import Frames, read_trace
from fencepost.base.trace.clients import ProduceAppended, ProduceCompleted, RecordsFetched
from fencepost.base.trace.events import (
    BatchAppended,
    FollowerProgressed,
    HighWatermarkAdvanced,
    LogTruncated,
    PartitionRoleChanged,
    Traced,
    TraceEvent,
)
from fencepost.base.trace_lines import encode_lines
from fencepost.lab.home import TRACE_DIRECTORY
from fencepost.lab.spec import TopicSpec, numbered_cluster
from fencepost.lab.supervisor.manual_faults import ManualFaults
from fencepost.lab.supervisor.trace_segments import follow_segments
from fencepost.lab.supervisor.trace_subscriptions import TraceSubscriptions
from fencepost.lab.targets.local.target import LocalTarget
from fencepost.runtime.live.tracing.trace_summary import TraceSummary

ORDERS = ("orders", 0)


def reported(path: Path) -> list[dict[str, Any]]:
    return [json.loads(line) for line in path.read_text().splitlines()] if path.exists() else []


def summary_in(path: Path) -> TraceSummary:
    """Return a summary of b1's events that is appended to a file."""

    def write(events: Sequence[tuple[int, TraceEvent]]) -> None:
        with path.open("ab") as file:
            file.write(encode_lines([Traced(time_us, "b1", event) for time_us, event in events]))

    return TraceSummary(write)


def test_first_events_are_written_immediately_and_later_ones_merged(tmp_path: Path) -> None:
    path = tmp_path / "trace.jsonl"

    async def main() -> None:
        trace = summary_in(path)
        trace.emit(BatchAppended(*ORDERS, "leader", 0, 0, 1))
        assert [row["last_offset"] for row in reported(path)] == [0]
        for offset in range(1, 1000):
            trace.emit(BatchAppended(*ORDERS, "leader", offset, offset, 1))
            trace.emit(FollowerProgressed(*ORDERS, 2, offset + 1, 1))
            trace.emit(HighWatermarkAdvanced(*ORDERS, "leader", offset + 1, 1))
        trace.emit(LogTruncated(*ORDERS, 1000, 990, 2))
        trace.emit(BatchAppended(*ORDERS, "follower", 990, 990, 2))
        trace.flush()

    asyncio.run(main())
    rows = reported(path)
    assert len(rows) < 15
    assert rows == sorted(rows, key=lambda row: row["t"])
    appended = [(row["base_offset"], row["last_offset"]) for row in rows if row["kind"] == "BatchAppended"]
    assert [first for first, _ in appended] == [0, *(last + 1 for _, last in appended[:-2]), 990]
    assert appended[-1] == (990, 990)
    steps = Frames()
    steps.take(read_trace(path.read_text().splitlines()))
    assert {name: steps.state[f"replica/orders-0/b1/{name}"] for name in ("end", "hw", "epochs")} == {
        "end": 991,
        "hw": 990,
        "epochs": [[0, 1], [990, 2]],
    }


def test_merged_client_events_count_the_same_records(tmp_path: Path) -> None:
    path = tmp_path / "trace.jsonl"

    async def main() -> None:
        trace = summary_in(path)
        for offset in range(0, 2000, 2):
            trace.emit(BatchAppended(*ORDERS, "leader", offset, offset + 1, 1))
            trace.emit(ProduceAppended("app", *ORDERS, offset, 2, 1, -1, checksum=offset, size_bytes=80))
            trace.emit(ProduceCompleted("app", *ORDERS, offset, 2, 1, -1, checksum=offset))
            trace.emit(RecordsFetched("app", *ORDERS, offset, offset + 1, 2, 1, offset + 2, offset + 2))
        trace.flush()

    asyncio.run(main())
    assert len(reported(path)) < 20
    frames = Frames()
    frames.take(read_trace(path.read_text().splitlines()))
    app = frames.cluster.observed["app"]
    assert (app.sent, app.acked, app.consumed, app.size_bytes) == (2000, 2000, 2000, 80_000)


@pytest.mark.thorough
@pytest.mark.live
def test_watching_running_cluster_starts_from_its_current_state(tmp_path: Path) -> None:
    """Nodes of a cluster that was started without a trace."""
    events = tmp_path / TRACE_DIRECTORY
    steps = Frames()

    async def state_when(watching: TraceSubscriptions, batches: Any, key: str, value: object) -> dict[str, Any]:
        async with asyncio.timeout(20):
            while True:
                await watching.renew()  # as the UI does: a restarted broker takes longer than one lease to register
                steps.take(next(batches))
                if steps.state.get(key) == value:
                    return steps.state
                await asyncio.sleep(0.02)

    async def main() -> None:
        spec = numbered_cluster(3, 1)
        target = LocalTarget(spec, directory=tmp_path / "data", trace=False)
        watching = TraceSubscriptions(target, ManualFaults(target), events)
        try:
            await target.start()
            await target.create_topics([TopicSpec("orders", 1, 3)])
            files = [target.directory(name) / "trace.jsonl" for name in target.node_names]
            assert not any(path.exists() for path in files)

            batches = follow_segments(events, (await watching.subscribe())["position"])
            state = await state_when(watching, batches, "controller", "c1")
            assert state["controller/c1/end"] > 3
            leader = state["partition/orders-0/leader"]
            assert sorted(state["partition/orders-0/isr"]) == ["b1", "b2", "b3"]
            assert not any(state.get(f"node/{name}/fenced") for name in ("b1", "b2", "b3"))

            await target.kill(leader)
            await state_when(watching, batches, f"node/{leader}/state", "killed")
            await target.start_node(leader)
            await state_when(watching, batches, f"node/{leader}/ready", True)  # the restarted node is traced too

            await watching.end()
            assert not any(events.iterdir())
            await target.settle()
            later: list[Traced] = []
            target.subscribe(later.append)
            await target.create_topics([TopicSpec("payments", 1, 3)])
            await target.settle()
            assert not later
            assert not any(path.exists() for path in files)
        finally:
            await target.close()

    asyncio.run(main())


@pytest.mark.parametrize("lag", [2, 30, 500])
def test_records_of_a_merged_append_are_acknowledged_only_by_their_response(tmp_path: Path, lag: int) -> None:
    path = tmp_path / "trace.jsonl"

    async def main() -> None:
        trace = summary_in(path)
        for offset in range(0, 2000, 2):
            trace.emit(BatchAppended(*ORDERS, "leader", offset, offset + 1, 1))
            trace.emit(ProduceAppended("app", *ORDERS, offset, 2, 1, -1, checksum=offset))
            if offset >= lag:
                trace.emit(ProduceCompleted("app", *ORDERS, offset - lag, 2, 1, -1, checksum=offset - lag))
            if offset % 200 == 0:
                trace.flush()
        trace.flush()

    asyncio.run(main())
    frames = Frames()
    frames.take(read_trace(path.read_text().splitlines()))
    frames.take([Traced(frames.cluster.now_us + 1, "b2", PartitionRoleChanged(*ORDERS, "leader", 2, 0, 0))])
    assert frames.cluster.observed["app"].acked == 2000 - lag
    assert frames.state["partition/orders-0/lost"] == [[0, 2000 - lag, 1, 2000 - lag]]
