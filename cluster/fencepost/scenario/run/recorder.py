"""Prepares a simulated run's files while it proceeds: encodes its events, and folds them for the report.

A worker on another core builds the frames. A run that is too long for frames needs only samples of the state that its
checks maintain. Both only save time: without their result, the report folds the trace itself.
"""

from __future__ import annotations

import os
import pickle
import subprocess
import sys
from bisect import bisect_left
from collections.abc import Iterable
from concurrent.futures import Future, ThreadPoolExecutor
from operator import attrgetter
from queue import SimpleQueue
from typing import NamedTuple

from fencepost.analysis.model import ClusterState
from fencepost.analysis.report.html.replay import PARTITIONS_MAX, PLAYED_EVENTS_MAX, Replay, StateSampler, partitions_of
from fencepost.analysis.report.player import head_of
from fencepost.analysis.report.run_clock import RunClock
from fencepost.base.trace.events import Traced
from fencepost.scenario.language.plan import Plan
from fencepost.scenario.run.run_files import EncodedEvents
from fencepost.scenario.run.runner import Run

_BATCH_SIZE = 2000
_EVENTS_MIN = 12_000
"""Folding fewer events takes less time than starting the worker."""

_SAMPLE_US = 2_000_000
"""How much of the fault phase is used for the first estimate of a run's length."""

_RELIABLE_FROM = 0.2
"""The share of the fault phase after which an estimate is rarely off by half."""

_WORKER = (sys.executable, "-P", "-m", "fencepost.analysis.report.html.replay_worker")


class Recording(NamedTuple):
    """A run's trace, and the replay that may still be in progress."""

    events: EncodedEvents
    replay: Future[Replay | None]


class Recorder:
    """Records one run. Pass its `tap` and `on_message` to the run, and always call `close`."""

    def __init__(self, plan: Plan, seed: int) -> None:
        self.messages, self._events = EncodedEvents(), EncodedEvents()
        self._new_events: list[Traced] = []
        self._new_messages: list[Traced] = []
        self.on_message = self._new_messages.append
        self._head = head_of(plan.document, variant=plan.variant, seed=seed, target="sim")
        self._partitions = partitions_of(plan.document)[:PARTITIONS_MAX]
        self._duration_us = plan.scenario.duration
        self._sampler: StateSampler | None = None
        self._count = self._count_at_start = 0
        self._is_sampling = True
        self._has_worker = False
        self._unsent: list[list[bytes]] = []
        self._queue: SimpleQueue[object] = SimpleQueue()
        self._thread = ThreadPoolExecutor(1)  # a full pipe must not block the simulation
        self._frames: Future[Replay | None] = self._thread.submit(_feed_worker, self._queue)

    def tap(self, cluster: ClusterState, events: list[Traced]) -> Iterable[Traced]:
        """Receive the next events, before they are applied to the cluster's state."""
        sampler = self._sampler = self._sampler or StateSampler(cluster, self._partitions)
        pending, now_us = self._new_events, events[0].time_us
        # A frame covers a whole instant.
        if len(pending) >= _BATCH_SIZE and (now_us != pending[-1].time_us or self._count > PLAYED_EVENTS_MAX):
            self._encode(bisect_left(self._new_messages, now_us, key=attrgetter("time_us")))
            if sampler.start_us is not None and now_us - sampler.start_us >= _SAMPLE_US:
                self._follow_estimate(sampler.start_us, now_us)
        pending += events
        self._count += len(events)
        if sampler.start_us is None:
            self._count_at_start = self._count
        return sampler.observe(events) if self._is_sampling else events

    def _encode(self, message_count: int) -> None:
        self._unsent.append([self._events.add(self._new_events), self.messages.add(self._new_messages[:message_count])])
        del self._new_events[:], self._new_messages[:message_count]
        if self._count > PLAYED_EVENTS_MAX:
            self._unsent.clear()
            self._queue.put(None)

    def _follow_estimate(self, start_us: int, now_us: int) -> None:
        """Do only the work that a run of the expected length needs. Early estimates are low: groups are joining."""
        progress = (now_us - start_us) / max(self._duration_us, now_us - start_us)
        expected = self._count_at_start + (self._count - self._count_at_start) / progress
        if progress >= _RELIABLE_FROM and expected <= PLAYED_EVENTS_MAX / 2:
            self._is_sampling = False
        if _EVENTS_MIN <= expected <= PLAYED_EVENTS_MAX and (os.cpu_count() or 1) > 1:
            if not self._has_worker:
                self._has_worker = True
                self._queue.put((self._head, start_us, self._partitions))
            self._send()

    def _send(self) -> None:
        for batch in self._unsent:
            self._queue.put(batch)
        self._unsent.clear()

    def finish(self, done: Run) -> Recording:
        """Return the recording of the run."""
        self._encode(len(self._new_messages))
        sampler, self._sampler = self._sampler, None  # it refers to the whole cluster state
        end_us, replay = RunClock.of(done.trace).end_us, self._frames
        if self._count <= PLAYED_EVENTS_MAX and self._has_worker:
            self._send()
            self._queue.put((done.result.to_json(), end_us))
        elif self._count > PLAYED_EVENTS_MAX and self._is_sampling and sampler is not None:
            replay = Future()
            replay.set_result(sampler.finish(end_us))
        self.close()
        return Recording(self._events, replay)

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
