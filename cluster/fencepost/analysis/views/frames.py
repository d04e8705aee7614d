"""Turns a trace into frames: changes to one flat state, from which the web UI draws without a model of its own.

A value of None removes a key. The modules in `folds` define the keys.
"""

from __future__ import annotations

from collections import defaultdict, deque
from collections.abc import Iterable, Iterator, Mapping
from heapq import merge
from itertools import groupby
from operator import attrgetter
from typing import Any

from fencepost.analysis.clients.trace_model import TraceModel
from fencepost.analysis.cluster.deleted_names import DeletedNames
from fencepost.analysis.cluster.event_text import Phrase, concerns, phrase, reset_phrase, sentence
from fencepost.analysis.cluster.handlers import Handler
from fencepost.analysis.cluster.setting import ClientSetting, Setting
from fencepost.analysis.cluster.state import ClusterState
from fencepost.analysis.views.folds.client_errors import ClientErrorFold
from fencepost.analysis.views.folds.clients import ClientFold
from fencepost.analysis.views.folds.connections import ConnectionFold
from fencepost.analysis.views.folds.forgotten_keys import remove_forgotten_keys
from fencepost.analysis.views.folds.frame import Frame, FrameBuilder
from fencepost.analysis.views.folds.groups import GroupFold
from fencepost.analysis.views.folds.headlines import HeadlineFold
from fencepost.analysis.views.folds.metrics import MetricFold
from fencepost.analysis.views.folds.nodes import NodeFold
from fencepost.analysis.views.folds.partitions import PartitionFold
from fencepost.analysis.views.folds.producers import ProducerFold
from fencepost.analysis.views.folds.progress import ProgressFold
from fencepost.analysis.views.folds.shares import ShareFold
from fencepost.analysis.views.folds.transactions import TransactionFold
from fencepost.analysis.views.headline.monitor import PartitionMonitor
from fencepost.analysis.views.messages import ImpliedMessages, ObservedMessage, traced_message
from fencepost.base.trace.clients import (
    OffsetListed,
    ProduceAppended,
    ProduceCompleted,
    RecordsFetched,
    ShareRecordsFetched,
)
from fencepost.base.trace.event import Traced, TraceEvent, event_classes
from fencepost.base.trace.events import DiskFailed, PartitionMetadataApplied, StepFired
from fencepost.base.trace.groups import OffsetCommitted
from fencepost.base.trace.log_dirs import ReplicaPlaced
from fencepost.base.trace.messages import MessageArrived, MessageLost
from fencepost.base.trace.shares import ShareEvent
from fencepost.base.trace_lines import decode_line

__all__ = ["Frame", "Frames", "merged", "model_for_frames", "read_trace"]

_DRAWN_IN_PARTITIONS = (
    PartitionMetadataApplied,
    ReplicaPlaced,
    DiskFailed,
    ProduceAppended,
    ProduceCompleted,
    RecordsFetched,
    OffsetListed,
    ShareEvent,
    ShareRecordsFetched,
)

_MESSAGES_PER_FRAME_MAX = 4096
"""An idle cluster sends heartbeats, but has no frames. Only the last ones of a long idle period are drawn."""

Workloads = Mapping[str, Mapping[str, Any]]
"""The built-in clients as a scenario has them. The brokers' reports on their records are not counted again."""


def merged(trace: Iterable[Traced], messages: Iterable[Traced]) -> Iterator[Traced]:
    """Return a run's trace and its message events in time order."""
    return merge(trace, messages, key=attrgetter("time_us"))


def read_trace(lines: Iterable[str]) -> Iterator[Traced]:
    """Read the lines of events.jsonl, skipping kinds of event that no longer exist."""
    for line in lines:
        try:
            yield decode_line(line)
        except KeyError:
            continue


def model_for_frames(workloads: Workloads) -> TraceModel:
    """Return a model for a trace that no checks follow. It keeps only what frames need."""
    groups = {name: client.get("group") for name, client in workloads.items() if not client.get("transact")}
    clients = {name: ClientSetting(group=groups.get(name) or "") for name in workloads}
    return TraceModel(ClusterState(clients=tuple(workloads), setting=Setting(clients=clients)), keeps_details=False)


class Frames:
    """Follows a model. `state` is the result of all changes so far.

    `steps` applies events to the model. If others do that, call `begin` and `end` around the events of each frame.
    """

    def __init__(self, model: TraceModel | None = None) -> None:
        self._model = model = model or model_for_frames({})
        out = self._out = FrameBuilder(model)
        self.cluster, self.ledger, self.state = out.cluster, out.ledger, out.state
        self.metrics = MetricFold(out)
        self.metrics.on_sample = self.refresh
        self.monitor = PartitionMonitor(model)
        self.headlines = HeadlineFold(out, self.monitor)
        self.partitions = PartitionFold(out, self.monitor, self.headlines)
        self._implied: ImpliedMessages | None = ImpliedMessages(self.cluster)
        self._messages: deque[ObservedMessage] = deque(maxlen=_MESSAGES_PER_FRAME_MAX)
        self._phrases: list[Phrase] = []
        self._folds: defaultdict[str, list[Handler]] = defaultdict(list)
        self.transactions, self.groups, self.shares = TransactionFold(out), GroupFold(out), ShareFold(out)
        self.clients, self.producers = ClientFold(out, self.transactions), ProducerFold(out)
        self.connections = ConnectionFold(out)
        self._errors, self._progress = ClientErrorFold(out), ProgressFold(out)
        folds = (
            NodeFold(out),
            self.partitions,
            self.transactions,
            self.clients,
            self._errors,
            self.producers,
            self.connections,
            self.groups,
            self._progress,
            self.shares,
        )
        for fold in folds:
            for kind, handler in fold.handlers.items():
                self._folds[kind].append(handler)
        self._handlers = {event_class.kind: self._on_event for event_class in event_classes()}
        model.subscribe(self.monitor.handlers)
        model.subscribe(self._handlers)
        model.on_forget.append(self._forget)

    def take(self, events: Iterable[Traced]) -> list[Frame]:
        """Apply events and return their frames."""
        return list(self.steps(events))

    def steps(self, events: Iterable[Traced]) -> Iterator[Frame]:
        """Apply events lazily, yielding one frame for each node and instant."""
        metrics, apply = self.metrics, self._model.apply
        for (time_us, node), group in groupby(self._without_messages(events), key=attrgetter("time_us", "node")):
            if time_us > metrics.due_us:
                yield from metrics.advance(time_us)
            self.begin(time_us, node)
            for traced in group:
                apply(traced)
            if (frame := self.end()) is not None:
                yield frame

    def load(self, snapshot: Iterable[Traced]) -> None:
        """Apply a snapshot at time zero. Only its result is shown, so it gets no sentences.

        Afterwards, call `partitions.describe` for the partitions that are drawn.
        """
        self.metrics.advance(0)
        self.begin(0, "")
        self._model.unsubscribe(self._handlers)
        replaced = self.partitions.change_handlers.values()
        folds = {kind: [fold for fold in folds if fold not in replaced] for kind, folds in self._folds.items()}
        for traced in snapshot:
            self._model.apply(traced)
            if not (self.cluster.incarnations.deleted and self._is_hidden(traced)):
                for handler in folds.get(traced.event.kind, ()):
                    handler(traced, traced.event)
        self._model.subscribe(self._handlers)
        self._progress.note_snapshot()
        self.partitions.rank()
        self.end()

    def begin(self, time_us: int, node: str) -> None:
        """Begin the frame of a node and instant."""
        self._out.frame = Frame(time_us, node)

    def refresh(self) -> None:
        """Bring whatever changes with time alone up to the current frame."""
        self._errors.refresh()
        self.partitions.refresh()
        self.partitions.settle()
        self.headlines.settle()

    def end(self) -> Frame | None:
        """Return the current frame, or None if it shows nothing."""
        self.partitions.settle()
        self.headlines.settle()
        frame = self._out.frame
        if self._phrases:
            frame.text, frame.weight, frame.tone = sentence(frame.node, self._phrases)
            self._phrases = []
        elif not (frame.changes or frame.records):
            return None
        frame.messages = list(self._messages)
        self._messages.clear()
        return frame

    def on_message(self, traced: Traced) -> None:
        """Set a message event aside for the next frame that ends, so that frames are the same without messages."""
        if traced.event.kind == MessageArrived.kind:
            self._implied = None  # this trace records its messages
        if (message := traced_message(traced)) is not None:
            self._messages.append(message)

    def stop(self) -> None:
        """Stop following the model. Only `metrics` goes on."""
        self._model.unsubscribe(self._handlers)
        self._model.unsubscribe(self.monitor.handlers)
        self.monitor.waits.stop()
        self.metrics.on_sample = None

    def forget_deleted(self, now_us: int) -> Frame | None:
        """Bound the memory of a live view. Return the frame that removes old deleted names, if there are any."""
        self.begin(now_us, "")
        self._model.forget_deleted(now_us)
        return self.end()

    def _forget(self, gone: DeletedNames) -> None:
        remove_forgotten_keys(self._out, gone)
        if self._implied is not None:
            self._implied.forget(gone)

    def _is_hidden(self, traced: Traced) -> bool:
        """Whether an event would be drawn in a partition, although it is about a deleted topic with that name."""
        incarnations = self.cluster.incarnations
        if isinstance(traced.event, _DRAWN_IN_PARTITIONS):
            return incarnations.is_of_deleted_topic(traced)
        return incarnations.is_of_deleted_replica(traced)

    def _on_event(self, traced: Traced, event: TraceEvent) -> None:
        cluster = self.cluster
        if cluster.incarnations.deleted and self._is_hidden(traced):
            return
        for handler in self._folds[event.kind]:
            handler(traced, event)
        if self._implied is not None:
            self._messages += self._implied.on_event(traced)
        if type(event) is StepFired:
            event = self._out.without_absent(event)
        if type(event) is OffsetCommitted and self.ledger.reads.is_reset(event):
            described: Phrase | None = reset_phrase(event)
        else:
            described = phrase(event, cluster.name)
        if described is not None:
            self._phrases.append(described)
            if described.weight:
                self._out.frame.about[concerns(traced)] = None

    def _without_messages(self, events: Iterable[Traced]) -> Iterator[Traced]:
        kinds = MessageArrived.kind, MessageLost.kind
        for traced in events:
            if traced.event.kind in kinds:
                self.on_message(traced)
            else:
                yield traced
