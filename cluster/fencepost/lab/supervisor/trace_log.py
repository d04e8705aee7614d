"""The supervisor's record of its cluster: the current state, the recent events, and the mark at which checks begin."""

from __future__ import annotations

import asyncio
import pickle
from collections.abc import Sequence
from contextlib import suppress
from dataclasses import dataclass
from pathlib import Path

from fencepost.analysis.clients.trace_model import TraceModel
from fencepost.analysis.cluster.state import ClusterState
from fencepost.base.limits import IDLE_CLIENT_IDS_MAX
from fencepost.base.trace.events import PhaseBegan, Traced
from fencepost.base.trace.messages import MessageCaptured
from fencepost.base.trace_lines import encode_lines
from fencepost.lab.errors import LabError
from fencepost.lab.spec import ClusterSpec
from fencepost.lab.supervisor.trace_segments import TraceSegments
from fencepost.lab.supervisor.trace_snapshot import TraceCompactor

MARK = PhaseBegan("test")
"""The event that begins a new test. It also resets the clients' counters."""


@dataclass(frozen=True, slots=True)
class TraceCheckpoint:
    """A position in the trace, with everything that a check needs to know of the time before it.

    The events of `snapshot` are older than `time_us`, and those after `position` are not.
    """

    position: int = 0
    time_us: int = 0
    snapshot: Sequence[Traced] = ()
    pickled_state: bytes = b""

    def state(self) -> ClusterState | None:
        """Return a new copy of the cluster's state; None at the beginning of the trace."""
        return pickle.loads(self.pickled_state) if self.pickled_state else None


class TraceLog:
    """Subscribe `on_event` to a target. Memory and disk use do not grow with records, clients or deleted topics."""

    def __init__(self, spec: ClusterSpec, directory: Path, limit_bytes: int) -> None:
        brokers = [broker.name for broker in spec.brokers]
        self.state = ClusterState(spec.node_ids, brokers, spec.controllers, racks=spec.racks)
        self.model = TraceModel(self.state, keeps_details=False, follows_reads=False)
        self.ledger = self.model.ledger
        """It follows only writes, for conditions such as `acked` and `lost`."""
        self.mark = TraceCheckpoint()
        """The point just after the latest `MARK`."""
        self._directory = directory
        self._compactor = TraceCompactor(self.state)
        self.model.on_forget.append(self._compactor.forget)
        self._segments = TraceSegments(directory, limit_bytes)
        self._batch: list[Traced] = []

    def on_event(self, traced: Traced) -> None:
        """Apply an event and store it."""
        if type(traced.event) is MessageCaptured:  # they would evict the events that checks need
            return
        self.model.apply(traced)
        self._compactor.on_event(traced)
        if not self._batch:
            asyncio.get_running_loop().call_soon(self._flush)  # events arrive in batches
        self._batch.append(traced)
        if type(traced.event) is PhaseBegan and traced.event == MARK:
            self.mark = self.checkpoint()

    def snapshot(self) -> list[Traced]:
        """Return the events that describe the current state."""
        return self._compactor.snapshot()

    def checkpoint(self) -> TraceCheckpoint:
        """Return the current point."""
        self._flush()
        now_us = self.state.now_us
        earlier = [
            Traced(min(traced.time_us, now_us - 1), traced.node, traced.event) for traced in self._compactor.snapshot()
        ]
        return TraceCheckpoint(self._segments.end, now_us, earlier, pickle.dumps(self.state))

    def end(self) -> int:
        """Return the position after the latest event."""
        self._flush()
        return self._segments.end

    async def events_since(self, checkpoint: TraceCheckpoint) -> list[Traced]:
        """Return the events after a checkpoint. Raises TraceGone."""
        self._flush()
        events: list[Traced] = []
        for batch in self._segments.read(checkpoint.position, self._segments.end):
            events += batch
            await asyncio.sleep(0)
        return events

    def begin_segment(self) -> int:
        """Begin a segment for a reader that starts at the present, and return its position. Raises LabError."""
        self._flush()
        try:
            return self._roll()
        except OSError as error:
            raise LabError(f"{self._directory} cannot be written: {error.strerror}.", "Free disk space.") from error

    def remove(self) -> None:
        """Delete the files."""
        self._batch.clear()
        self._segments.remove()

    def _flush(self) -> None:
        batch, self._batch = self._batch, []
        if batch:
            self._segments.append(encode_lines(batch))
            self.model.forget_deleted(self.state.now_us)
            if self._segments.is_segment_full:
                with suppress(OSError):  # checks do not read the snapshot files
                    self._roll()

    def _roll(self) -> int:
        self.ledger.acknowledgements.compact()
        self.state.compact_clients(IDLE_CLIENT_IDS_MAX)
        return self._segments.roll(encode_lines(self._compactor.snapshot()))
