"""Tails the trace of a running cluster and turns it into frames. Time zero is the moment that tailing starts."""

from __future__ import annotations

import asyncio
import logging
import time
from collections import deque
from collections.abc import Awaitable, Iterator, Sequence

import msgspec

from fencepost.analysis.views.connected_clients import OpenConnection
from fencepost.analysis.views.encoding import frame_messages
from fencepost.analysis.views.frames import Frames
from fencepost.analysis.views.headline.monitor import MonitorMemory, PartitionMonitor
from fencepost.base.own_clients import OPERATOR
from fencepost.base.trace.clients import (
    ClientConnected,
    ClientDisconnected,
    OffsetListed,
    RecordsFetched,
    RequestFailed,
)
from fencepost.base.trace.events import Traced
from fencepost.base.trace.groups import OffsetFetched
from fencepost.base.units import US_PER_SECOND
from fencepost.lab.errors import LabError
from fencepost.lab.home import TRACE_DIRECTORY, cluster_home
from fencepost.lab.supervisor.client import RENEW_EVERY_S, send_command
from fencepost.lab.supervisor.trace_segments import follow_segments
from fencepost.ui.live.connections import ConnectionReader, is_running
from fencepost.ui.live.present import (
    EarlierMeasurements,
    ShownPartitions,
    open_frames,
    read_activities,
    read_unseen_logs,
    unseen_logs,
)
from fencepost.ui.live.recordings import Recording

_Inspection = ClientConnected | ClientDisconnected | OffsetFetched | OffsetListed | RecordsFetched | RequestFailed

_Reports = dict[str, list[OpenConnection]]

_POLL_S = 0.04
_CONNECTIONS_EVERY_S = 0.7
_LOSSES_EVERY_S = 1.0
_TRACE_DELAY_S = 0.3
"""A report waits for the trace, or a new member's first fetch could precede its assignment."""
_TICK_US = 250_000
_LINGER_S = 10.0
"""How long tailing continues after the last browser disconnects, because the page may just be reloading."""

log = logging.getLogger(__name__)


async def follow_cluster(name: str, recording: Recording, shown: ShownPartitions | None = None) -> None:
    """Add frames to the recording while a browser is connected. Raises LabError if the cluster is not running."""
    await _until_one_ends(_follow(name, recording, shown), _renew_subscription(name))


async def _renew_subscription(name: str) -> None:
    """Keep the trace from expiring. Any other step can take longer than that, if a node is slow to respond."""
    while True:
        await asyncio.sleep(RENEW_EVERY_S)
        await asyncio.to_thread(send_command, name, "renew-watch")


async def _follow(name: str, recording: Recording, shown: ShownPartitions | None) -> None:
    start = await asyncio.to_thread(send_command, name, "watch")
    memory, trace_origin_s = await asyncio.to_thread(_read_memory, name)
    origin_us = start["time_us"] if memory is None else memory.now_us
    opened_s = time.time() if memory is None else trace_origin_s + origin_us / US_PER_SECOND
    past, origin_s = EarlierMeasurements(opened_s, memory), time.monotonic()
    status = await asyncio.to_thread(send_command, name, "ps")
    head = {"name": name, "target": "live", "bootstrap": status["bootstrap"], "opened_ms": round(opened_s * 1000)}
    head["cluster_id"] = status["cluster_id"]
    if "unsupported_faults" in status:
        head["unsupported_faults"] = status["unsupported_faults"]
    recording.add({"head": head})
    batches = follow_segments(cluster_home(name) / TRACE_DIRECTORY, start["position"])
    connections = ConnectionReader()
    snapshot = _without_inspection(next(batches))
    opened, rows = await asyncio.to_thread(open_frames, name, snapshot, connections, past, shown)
    opened.metrics.has_charts = recording.has_charts
    recording.state = opened.state
    recording.describe = opened.partitions.describe
    recording.add({"state": opened.state, "records": rows})
    frames = _LiveFrames(recording, opened, origin_us, origin_s)
    reports: deque[_Reports] = deque()
    await _until_one_ends(
        _poll_connections(name, connections, reports),
        _poll_losses(name, opened.monitor, origin_us),
        _tail(name, recording, frames, batches, reports),
    )


async def _until_one_ends(*steps: Awaitable[None]) -> None:
    tasks = [asyncio.ensure_future(step) for step in steps]
    try:
        finished, _ = await asyncio.wait(tasks, return_when=asyncio.FIRST_COMPLETED)
        finished.pop().result()
    finally:
        for task in tasks:
            task.cancel()


def _read_memory(name: str) -> tuple[MonitorMemory | None, float]:
    """Return what the supervisor has measured so far, and its trace's time zero in seconds since 1970."""
    try:
        response = send_command(name, "headline-memory")
    except LabError as error:  # the cluster may be stopping
        log.info("The headlines of %s lack earlier waits and losses: %s", name, error.cause)
        return None, 0.0
    return msgspec.convert(response["memory"], MonitorMemory), response["origin_s"]


async def _poll_losses(name: str, monitor: PartitionMonitor, origin_us: int) -> None:
    """Records that were acknowledged before tailing began can be lost after it."""
    while True:
        await asyncio.sleep(_LOSSES_EVERY_S)
        memory, _ = await asyncio.to_thread(_read_memory, name)
        await asyncio.sleep(_TRACE_DELAY_S)
        if memory is not None:
            monitor.restore_losses(memory, origin_us)


async def _poll_connections(name: str, connections: ConnectionReader, reports: deque[_Reports]) -> None:
    """An idle client causes no trace event, so poll the brokers for their connections."""
    while True:
        await asyncio.sleep(_CONNECTIONS_EVERY_S)
        activities = await asyncio.to_thread(read_activities, name)
        report = await asyncio.to_thread(connections.read, activities)
        await asyncio.sleep(_TRACE_DELAY_S)
        reports.append(report)


async def _tail(
    name: str,
    recording: Recording,
    frames: _LiveFrames,
    batches: Iterator[Sequence[Traced]],
    reports: deque[_Reports],
) -> None:
    followed_s = time.monotonic()
    for events in map(_without_inspection, batches):
        now_s = time.monotonic()
        if events:
            if unseen := unseen_logs(frames.cluster, events):
                await asyncio.to_thread(read_unseen_logs, name, frames.cluster, unseen)
            frames.take(events)
        else:
            frames.idle()
        frames.forget_deleted()
        while reports:
            frames.list_clients(reports.popleft())
        followed_s = now_s if recording.is_followed else followed_s
        if now_s - followed_s > _LINGER_S:
            return
        await asyncio.sleep(_POLL_S)
    recording.add({"end": {"verdict": "restarted"}})


def _without_inspection(events: Sequence[Traced]) -> list[Traced]:
    """Leave out the page's own connections and reads."""
    return [
        traced for traced in events if not (isinstance(traced.event, _Inspection) and traced.event.client == OPERATOR)
    ]


class _LiveFrames:
    def __init__(self, recording: Recording, frames: Frames, origin_us: int, origin_s: float) -> None:
        self._recording = recording
        self._frames = frames
        self.cluster = frames.cluster
        self._origin_us = origin_us
        self._now_us = self._event_us = 0
        self._event_s = origin_s
        """When the latest event was read, on the monotonic clock."""

    def take(self, events: Sequence[Traced]) -> None:
        """Convert new events to frames and add them to the recording."""
        self._event_s = time.monotonic()
        shifted = []
        for traced in events:
            self._event_us = traced.time_us - self._origin_us
            self._now_us = max(self._now_us, self._event_us)
            shifted.append(Traced(self._now_us, traced.node, traced.event))
        for message in frame_messages(self._frames.steps(shifted)):
            self._recording.add(message)

    def list_clients(self, reports: _Reports) -> None:
        """Add a frame if the connected clients have changed."""
        if not reports and "connected" not in self._frames.state:
            return  # the brokers have been down since the page opened
        self._frames.begin(self._now_us, "")
        self._frames.connections.update(reports, is_running)
        if (frame := self._frames.end()) is not None:
            self._recording.add({"steps": [frame.to_json()]})

    def forget_deleted(self) -> None:
        """Add a frame if deleted topics, groups or transactional IDs have been forgotten."""
        if (frame := self._frames.forget_deleted(self._now_us)) is not None:
            self._recording.add({"steps": [frame.to_json()]})

    def idle(self) -> None:
        """Keep the clock running, so that rates fall to zero when nothing happens."""
        now_us = self._event_us + round((time.monotonic() - self._event_s) * US_PER_SECOND)
        if now_us - self._now_us >= _TICK_US:
            self._now_us = now_us
            self._recording.add(
                {"now": now_us, "steps": [frame.to_json() for frame in self._frames.metrics.advance(now_us)]}
            )
