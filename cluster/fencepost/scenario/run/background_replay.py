"""Folds a simulated run for its report on another core, while the simulation proceeds.

This only saves time. For a short or a very long run, or if the worker fails, the report folds the trace itself.
"""

from __future__ import annotations

import os
import pickle
import subprocess
import sys
from collections.abc import Mapping
from concurrent.futures import Future, ThreadPoolExecutor
from queue import SimpleQueue
from typing import Any

from fencepost.analysis.report.html.replay import PARTITIONS_MAX, PLAYED_EVENTS_MAX, Replay, partitions_of
from fencepost.analysis.report.player import head_of
from fencepost.base.trace.events import PhaseBegan, Traced
from fencepost.base.trace_lines import encode_lines
from fencepost.scenario.language.plan import Plan

_BATCH_SIZE = 2000
_EVENTS_MIN = 12_000
"""Folding fewer events takes less time than starting the worker."""

_UNDECIDED_EVENTS_MAX = 50_000
"""Starting a cluster emits a burst of events, so the first estimates of a run's length may be too high."""

_WORKER = (sys.executable, "-P", "-m", "fencepost.analysis.report.html.replay_worker")


class BackgroundReplay:
    """Pass it every event and network message in order. Call `close` in any case."""

    def __init__(self, plan: Plan, seed: int) -> None:
        self._head = head_of(plan.document, variant=plan.variant, seed=seed, target="sim")
        self._partitions = partitions_of(plan.document)[:PARTITIONS_MAX]
        self._duration_us = plan.scenario.duration
        self._phases: dict[str, int] = {}
        self._pending: list[Traced] = []
        self._count, self._next_batch = 0, _BATCH_SIZE
        self._is_started, self._is_closed = False, (os.cpu_count() or 1) < 2
        self._queue: SimpleQueue[object] = SimpleQueue()
        self._thread = ThreadPoolExecutor(1)  # a full pipe must not block the simulation
        self._replay: Future[Replay | None] = self._thread.submit(_feed_worker, self._queue)

    def on_event(self, traced: Traced) -> None:
        """Take a trace event."""
        if self._is_closed:
            return
        self._count += 1
        if type(traced.event) is PhaseBegan:
            self._phases[traced.event.phase] = traced.time_us
        if self._count >= self._next_batch and traced.time_us != self._pending[-1].time_us:
            self._flush(traced.time_us)
        self._pending.append(traced)

    def on_message(self, traced: Traced) -> None:
        """Take a network message."""
        if not self._is_closed:
            self._pending.append(traced)

    def _flush(self, now_us: int) -> None:
        self._next_batch = self._count + _BATCH_SIZE
        if self._count > (PLAYED_EVENTS_MAX if self._is_started else _UNDECIDED_EVENTS_MAX):
            self.close()
        elif self._is_started or self._is_worth_starting(now_us):
            if not self._is_started:
                self._queue.put((self._head, self._phases["faults"], self._partitions))
            self._is_started = True
            self._queue.put(encode_lines(self._pending))
            self._pending.clear()

    def _is_worth_starting(self, now_us: int) -> bool:
        expected = self._count * self._duration_us / max(now_us, 1)
        return "faults" in self._phases and _EVENTS_MIN <= expected <= PLAYED_EVENTS_MAX

    def finish(self, result: Mapping[str, Any]) -> Future[Replay | None]:
        """Return the future replay of the run, which ended with this result."""
        if self._is_started and not self._is_closed and self._count <= PLAYED_EVENTS_MAX:
            self._queue.put(encode_lines(self._pending))
            self._queue.put((result, self._phases["end"]))
        self.close()
        return self._replay

    def close(self) -> None:
        """Take no more events. The worker is killed unless `finish` was called."""
        self._is_closed = True
        self._pending.clear()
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
                    if not isinstance(item, bytes):
                        replay: Replay = pickle.load(worker.stdout)
                        return replay
            finally:
                worker.kill()
    except (OSError, EOFError, pickle.UnpicklingError):
        return None  # folding in this process either succeeds, or raises the worker's error with its traceback
    return None
