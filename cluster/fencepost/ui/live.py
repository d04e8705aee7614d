"""Tails the trace of a running cluster and turns it into frames. Time zero is the moment that tailing starts."""

from __future__ import annotations

import asyncio
import time
from collections.abc import Sequence

from fencepost.analysis.report.player import frame_messages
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
from fencepost.ui.present import open_frames, read_unseen_logs, unseen_logs
from fencepost.ui.recordings import Recording

_Inspection = ClientConnected | ClientDisconnected | OffsetFetched | OffsetListed | RecordsFetched | RequestFailed

_POLL_S = 0.04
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
    opening = asyncio.create_task(asyncio.to_thread(open_frames, name, _without_inspection(next(batches))))
    while not (await asyncio.wait([opening], timeout=RENEW_EVERY_S))[0]:
        await asyncio.to_thread(send_command, name, "renew-watch")
    opened, rows = opening.result()
    recording.state = opened.state
    recording.add({"state": opened.state, "records": rows})
    frames = _LiveFrames(recording, opened, start["time_us"])
    renewed_s = followed_s = event_s = time.monotonic()
    for events in map(_without_inspection, batches):
        now_s = time.monotonic()
        if events:
            event_s = now_s
            if unseen := unseen_logs(opened.cluster, events):
                await asyncio.to_thread(read_unseen_logs, name, opened.cluster, unseen)
            frames.take(events)
        else:
            frames.idle(now_s - event_s)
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

    def idle(self, idle_s: float) -> None:
        """Keep the clock running, so that rates fall to zero when nothing happens."""
        now_us = self._event_us + round(idle_s * US_PER_SECOND)
        if now_us - self._now_us >= _TICK_US:
            self._now_us = now_us
            self._recording.add(
                {"now": now_us, "steps": [frame.to_json() for frame in self._frames.metrics.advance(now_us)]}
            )
