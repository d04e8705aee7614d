"""Tails the trace of a running cluster and turns it into frames. Time zero is the moment that tailing starts."""

from __future__ import annotations

import asyncio
import time
from collections import deque
from collections.abc import Iterator, Sequence

from fencepost.analysis.report.player import frame_messages
from fencepost.analysis.views.connected_clients import OpenConnection
from fencepost.analysis.views.frames import Frames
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
from fencepost.lab.home import TRACE_DIRECTORY, cluster_home
from fencepost.lab.supervisor.client import send_command
from fencepost.lab.supervisor.trace_segments import follow_segments
from fencepost.lab.supervisor.trace_subscriptions import RENEW_EVERY_S
from fencepost.ui.connections import ConnectionReader, is_running
from fencepost.ui.present import open_frames, read_activities, read_unseen_logs, unseen_logs
from fencepost.ui.recordings import Recording

_Inspection = ClientConnected | ClientDisconnected | OffsetFetched | OffsetListed | RecordsFetched | RequestFailed

_Reports = dict[str, list[OpenConnection]]

_POLL_S = 0.04
_CONNECTIONS_EVERY_S = 0.7
_TRACE_DELAY_S = 0.3
"""A report waits for the trace, or a new member's first fetch could precede its assignment."""
_TICK_US = 250_000
_LINGER_S = 10.0
"""How long tailing continues after the last browser disconnects, because the page may just be reloading."""


async def follow_cluster(name: str, recording: Recording) -> None:
    """Add frames to the recording while a browser is connected. Raises LabError if the cluster is not running."""
    start = await asyncio.to_thread(send_command, name, "watch")
    known = await asyncio.to_thread(send_command, name, "ps")
    head = {"name": name, "target": "live", "bootstrap": known["bootstrap"], "opened_ms": round(time.time() * 1000)}
    recording.add({"head": head})
    batches = follow_segments(cluster_home(name) / TRACE_DIRECTORY, start["position"])
    connections = ConnectionReader()
    snapshot = _without_inspection(next(batches))
    opening = asyncio.create_task(asyncio.to_thread(open_frames, name, snapshot, connections))
    while not (await asyncio.wait([opening], timeout=RENEW_EVERY_S))[0]:
        await asyncio.to_thread(send_command, name, "renew-watch")
    opened, rows = opening.result()
    recording.state = opened.state
    recording.add({"state": opened.state, "records": rows})
    frames = _LiveFrames(recording, opened, start["time_us"])
    reports: deque[_Reports] = deque()
    tasks = (
        asyncio.create_task(_poll_connections(name, connections, reports)),
        asyncio.create_task(_tail(name, recording, frames, batches, reports)),
    )
    try:
        finished, _ = await asyncio.wait(tasks, return_when=asyncio.FIRST_COMPLETED)
        finished.pop().result()
    finally:
        for task in tasks:
            task.cancel()


async def _poll_connections(name: str, connections: ConnectionReader, reports: deque[_Reports]) -> None:
    """An idle client causes no trace event, so the brokers are asked for their connections."""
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
    renewed_s = followed_s = event_s = time.monotonic()
    for events in map(_without_inspection, batches):
        now_s = time.monotonic()
        if events:
            event_s = now_s
            if unseen := unseen_logs(frames.cluster, events):
                await asyncio.to_thread(read_unseen_logs, name, frames.cluster, unseen)
            frames.take(events)
        else:
            frames.idle(now_s - event_s)
        while reports:
            frames.list_clients(reports.popleft())
        followed_s = now_s if recording.is_followed else followed_s
        if now_s - followed_s > _LINGER_S:
            return
        if now_s - renewed_s > RENEW_EVERY_S:
            await asyncio.to_thread(send_command, name, "renew-watch")
            renewed_s = now_s
        await asyncio.sleep(_POLL_S)
    recording.add({"end": {"verdict": "restarted"}})


def _without_inspection(events: Sequence[Traced]) -> list[Traced]:
    """Leave out the page's own connections and reads."""
    return [one for one in events if not (isinstance(one.event, _Inspection) and one.event.client == OPERATOR)]


class _LiveFrames:
    def __init__(self, recording: Recording, frames: Frames, origin_us: int) -> None:
        self._recording = recording
        self._frames = frames
        self.cluster = frames.cluster
        self._origin_us = origin_us
        self._now_us = self._event_us = 0

    def take(self, events: Sequence[Traced]) -> None:
        """Convert new events to frames and add them to the recording."""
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
            return  # the brokers are of release 0.4.0, or have been down since the page opened
        self._frames.begin(self._now_us, "")
        self._frames.connections.update(reports, is_running)
        if (frame := self._frames.end()) is not None:
            self._recording.add({"steps": [frame.to_json()]})

    def idle(self, idle_s: float) -> None:
        """Keep the clock running, so that rates fall to zero when nothing happens."""
        now_us = self._event_us + round(idle_s * US_PER_SECOND)
        if now_us - self._now_us >= _TICK_US:
            self._now_us = now_us
            self._recording.add(
                {"now": now_us, "steps": [frame.to_json() for frame in self._frames.metrics.advance(now_us)]}
            )
