"""Prepares a simulated run's files while it proceeds: encodes its events, and folds them on another core.

The worker only saves time. If the run is short or the worker fails, the report folds the trace itself.
"""

from __future__ import annotations

import os
import pickle
import subprocess
import sys
from bisect import bisect_left
from collections.abc import Mapping
from concurrent.futures import Future, ThreadPoolExecutor
from operator import attrgetter
from queue import SimpleQueue
from typing import Any, NamedTuple

from fencepost.analysis.report.html.replay import PARTITIONS_MAX, PLAYED_EVENTS_MAX, Replay, partitions_of
from fencepost.analysis.report.player import head_of
from fencepost.base.trace.events import PhaseBegan, Traced
from fencepost.scenario.language.plan import Plan
from fencepost.scenario.run.run_files import EncodedEvents

_BATCH_SIZE = 2000
_EVENTS_MIN = 12_000
"""Folding fewer events takes less time than starting the worker."""

_SAMPLE_US = 2_000_000
"""How much of the fault phase is used to estimate the length of a run."""

_WORKER = (sys.executable, "-P", "-m", "fencepost.analysis.report.html.replay_worker")


class Recording(NamedTuple):
    """A run's trace, and the replay that may still be in progress."""

    events: EncodedEvents
    replay: Future[Replay | None]


class Recorder:
    """Pass it every event and network message in order. Call `close` in any case."""

    def __init__(self, plan: Plan, seed: int) -> None:
        self.messages, self._events = EncodedEvents(), EncodedEvents()
        self._new_events: list[Traced] = []
        self._new_messages: list[Traced] = []
        self.on_message = self._new_messages.append
        self._head = head_of(plan.document, variant=plan.variant, seed=seed, target="sim")
        self._partitions = partitions_of(plan.document)[:PARTITIONS_MAX]
        self._duration_us = plan.scenario.duration
        self._phases: dict[str, int] = {}
        self._count = self._count_at_start = 0
        self._sent = 0  # batches that the worker has
        self._has_frames = True
        self._queue: SimpleQueue[object] = SimpleQueue()
        self._thread = ThreadPoolExecutor(1)  # a full pipe must not block the simulation
        self._replay: Future[Replay | None] = self._thread.submit(_feed_worker, self._queue)

    def on_event(self, traced: Traced) -> None:
        """Take a trace event."""
        events = self._new_events
        # A frame covers a whole instant.
        if len(events) >= _BATCH_SIZE and (traced.time_us != events[-1].time_us or not self._has_frames):
            self._encode(bisect_left(self._new_messages, traced.time_us, key=attrgetter("time_us")))
            if self._sent or self._start_worker(traced.time_us):
                self._send()
        events.append(traced)
        if type(traced.event) is PhaseBegan:
            self._phases[traced.event.phase] = traced.time_us
            if traced.event.phase == "faults":
                self._count_at_start = self._count + len(events)

    def _encode(self, message_count: int) -> None:
        self._count += len(self._new_events)
        self._has_frames &= self._count <= PLAYED_EVENTS_MAX
        self._events.add(self._new_events)
        self.messages.add(self._new_messages[:message_count])
        del self._new_events[:], self._new_messages[:message_count]

    def _start_worker(self, now_us: int) -> bool:
        """Start it if the run is long enough for that to pay."""
        elapsed_us = now_us - self._phases.get("faults", now_us)
        if elapsed_us < _SAMPLE_US or (os.cpu_count() or 1) < 2:
            return False
        expected = self._count_at_start + (self._count - self._count_at_start) * self._duration_us / elapsed_us
        if expected < _EVENTS_MIN:
            return False
        self._has_frames &= expected <= PLAYED_EVENTS_MAX
        self._queue.put((self._head, self._phases["faults"], self._partitions))
        return True

    def _send(self) -> None:
        for at in range(self._sent, len(self._events.members)):
            self._queue.put([self._events.members[at], self.messages.members[at] if self._has_frames else None])
        self._sent = len(self._events.members)

    def finish(self, result: Mapping[str, Any]) -> Recording:
        """Return the recording of the run, which ended with this result."""
        self._encode(len(self._new_messages))
        if self._sent and (self._has_frames or self._count > PLAYED_EVENTS_MAX):  # or the estimate was too high
            self._send()
            self._queue.put((result, self._phases["end"]))
        self.close()
        return Recording(self._events, self._replay)

    def close(self) -> None:
        """Kill the worker, unless `finish` was called."""
        self._queue.put(None)
        self._thread.shutdown(wait=False)


def _feed_worker(queue: SimpleQueue[object]) -> Replay | None:
    """Start the worker at the first item, and stop at the last. None in the queue cancels."""
    if (item := queue.get()) is None:
        return None
    pipe = subprocess.PIPE
    try:
        with subprocess.Popen(_WORKER, stdin=pipe, stdout=pipe, stderr=subprocess.DEVNULL) as worker:
            assert worker.stdin is not None and worker.stdout is not None
            try:
                pickle.dump(item, worker.stdin)
                while (item := queue.get()) is not None:
                    pickle.dump(item, worker.stdin)
                    worker.stdin.flush()
                    if not isinstance(item, list):
                        replay: Replay = pickle.load(worker.stdout)
                        return replay
            finally:
                worker.kill()
    except (OSError, EOFError, pickle.UnpicklingError):
        return None  # folding in this process either succeeds, or raises the worker's error with its traceback
    return None
