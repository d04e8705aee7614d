"""The part of a report that follows every event: its frames and metrics.

In a simulated run, it subscribes to the same `TraceModel` as the checks. On real processes, it is built after the run,
because it would delay the workloads, which share the event loop.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Mapping, Sequence
from typing import Any

from msgspec import Struct

from fencepost.analysis.clients.trace_model import TraceModel
from fencepost.analysis.cluster.metrics.series import Sample
from fencepost.analysis.report.player import Packer, head_of, pack
from fencepost.analysis.report.result import RunResult
from fencepost.analysis.report.summary.of_run import run_summary
from fencepost.analysis.views.encoding import FRAMES_PER_MESSAGE, encode_message, frame_messages
from fencepost.analysis.views.frames import Frame, Frames, model_for_frames
from fencepost.base.trace.events import Traced

PLAYED_EVENTS_MAX = 200_000
"""The maximum trace length that is embedded in the report's player. `fencepost ui` plays longer ones."""

_NEVER = 2**63


class Replay(Struct, frozen=True):
    """The folded run. `packed` is in the player's format, and has no frames if the run is too long."""

    packed: str
    has_frames: bool
    metric_rows: Sequence[tuple[float, Sample]]


class ReplayFold:
    """Builds a `Replay` while others apply a run's events to a model. `head` is the result of `head_of`.

    `messages` yields the run's message events, and None whenever there is no new one yet. Frames are packed as they
    come, because they take a hundred times as much memory as objects.
    """

    def __init__(self, model: TraceModel, head: Mapping[str, Any], messages: Iterator[Traced | None]) -> None:
        self._head = encode_message({"head": head})
        self._messages = messages
        self._next_message: Traced | None = None
        self._frames = Frames(model)
        self._packer: Packer | None = Packer()
        self._packer.add(self._head)
        self._ended: list[Frame] = []
        self._time_us, self._node = -1, ""
        self._events = 0
        model.subscribe_ahead(self._before)

    def drop_frames(self) -> None:
        """Discard the frames, and continue with the rest."""
        self._frames.stop()
        self._packer, self._ended = None, []

    def finish(self, result: RunResult) -> Replay:
        """Return the replay."""
        ending = [encode_message({"summary": run_summary(result)}), encode_message({"end": result.to_json()})]
        if self._packer is None:
            return Replay(pack([self._head, *ending]), False, self._frames.metrics.rows)
        self._end_frame(_NEVER)
        self._pack(self._packer)
        for line in ending:
            self._packer.add(line)
        return Replay(self._packer.finish(), True, self._frames.metrics.rows)

    def _before(self, traced: Traced) -> None:
        time_us, metrics = traced.time_us, self._frames.metrics
        self._events += 1
        if self._events > PLAYED_EVENTS_MAX and self._packer is not None:
            self.drop_frames()
        if self._packer is None:
            if time_us > metrics.due_us:
                metrics.advance(time_us)
        elif time_us != self._time_us or traced.node != self._node:
            self._end_frame(time_us)
            if time_us > metrics.due_us:
                self._ended += metrics.advance(time_us)
            if len(self._ended) >= FRAMES_PER_MESSAGE:
                self._pack(self._packer)
            self._time_us, self._node = time_us, traced.node
            self._frames.begin(time_us, traced.node)

    def _end_frame(self, next_us: int) -> None:
        message = self._next_message or next(self._messages, None)
        while message is not None and message.time_us < next_us:
            self._frames.on_message(message)
            message = next(self._messages, None)
        self._next_message = message
        if (frame := self._frames.end()) is not None:
            self._ended.append(frame)

    def _pack(self, packer: Packer) -> None:
        for message in frame_messages(self._ended):
            packer.add(encode_message(message))
        self._ended.clear()


def replay_of(
    result: RunResult, scenario: Mapping[str, Any], trace: Sequence[Traced], messages: Iterable[Traced] = ()
) -> Replay:
    """Fold a run that has already ended."""
    head = head_of(scenario, variant=result.variant, seed=result.seed, target=result.target)
    model = model_for_frames(head["clients"])
    fold = ReplayFold(model, head, iter(messages))
    if len(trace) > PLAYED_EVENTS_MAX:
        fold.drop_frames()
    for traced in trace:
        model.apply(traced)
    return fold.finish(result)
