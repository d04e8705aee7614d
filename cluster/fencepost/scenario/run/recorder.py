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
"""How much of the fault phase is used to estimate the length of a run."""

_WORKER = (sys.executable, "-P", "-m", "fencepost.analysis.report.html.replay_worker")


class Recording(NamedTuple):
    """A run's trace, and the replay that may still be in progress."""

    events: EncodedEvents
    replay: Future[Replay | None]


class Recorder:
    """Give a run its `tap` and `on_message`. Call `close` in any case."""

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
        self._has_worker = False
        self._queue: SimpleQueue[object] = SimpleQueue()
        self._thread = ThreadPoolExecutor(1)  # a full pipe must not block the simulation
        self._frames: Future[Replay | None] = self._thread.submit(_feed_worker, self._queue)

    def tap(self, cluster: ClusterState, events: list[Traced]) -> Iterable[Traced]:
        """Take the next events, before they are applied to the cluster's state."""
        sampler = self._sampler = self._sampler or StateSampler(cluster, self._partitions)
        pending, now_us = self._new_events, events[0].time_us
        # A frame covers a whole instant.
        if len(pending) >= _BATCH_SIZE and (now_us != pending[-1].time_us or self._count > PLAYED_EVENTS_MAX):
            self._encode(bisect_left(self._new_messages, now_us, key=attrgetter("time_us")))
            if not self._has_worker and self._is_worker_useful(sampler.start_us, now_us):
                self._has_worker = True
                self._queue.put((self._head, sampler.start_us, self._partitions))
                for batch in zip(self._events.members(), self.messages.members(), strict=True):
                    self._queue.put(list(batch))
        pending += events
        self._count += len(events)
        if sampler.start_us is None:
            self._count_at_start = self._count
        return events if self._has_worker else sampler.observe(events)

    def _encode(self, message_count: int) -> None:
        batch = [self._events.add(self._new_events), self.messages.add(self._new_messages[:message_count])]
        del self._new_events[:], self._new_messages[:message_count]
        if self._has_worker:
            self._queue.put(batch if self._count <= PLAYED_EVENTS_MAX else None)  # the estimate may have been too low

    def _is_worker_useful(self, start_us: int | None, now_us: int) -> bool:
        """Whether the run will be long enough for a worker to pay, and short enough for frames."""
        if start_us is None or now_us - start_us < _SAMPLE_US or (os.cpu_count() or 1) < 2:
            return False
        scale = max(1, self._duration_us / (now_us - start_us))
        return _EVENTS_MIN <= self._count_at_start + (self._count - self._count_at_start) * scale <= PLAYED_EVENTS_MAX

    def finish(self, done: Run) -> Recording:
        """Return the recording of the run."""
        self._encode(len(self._new_messages))
        sampler, self._sampler = self._sampler, None  # it refers to the whole cluster state
        end_us, replay = RunClock.of(done.trace).end_us, self._frames
        if self._has_worker:
            self._queue.put((done.result.to_json(), end_us))
        elif sampler is not None and self._count > PLAYED_EVENTS_MAX:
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
