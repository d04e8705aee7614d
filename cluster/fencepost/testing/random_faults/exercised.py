"""Counts what happened to an application in one run. A fault that its client hid by retrying exercised nothing."""

from __future__ import annotations

from collections import Counter, defaultdict
from collections.abc import Collection

from fencepost.analysis.cluster.handlers import Handlers, dispatch
from fencepost.base.trace.events import PhaseBegan, Traced
from fencepost.base.trace.faults import ClientFaulted
from fencepost.base.trace.groups import GroupStateChanged
from fencepost.base.trace.histories import (
    CallFailed,
    ClientOpened,
    CommitEnded,
    SendCalled,
    SendEnded,
    TransactionFinished,
)
from fencepost.base.trace.programs import ProgramExited

SEND, FAILED_SEND, FAILED_COMMIT, REBALANCE = "send", "failed send", "failed commit", "rebalance"
ALWAYS_SHOWN = ("kill", FAILED_SEND, REBALANCE, FAILED_COMMIT)
SHOWN_IF_ANY = ("stop", "pause", "error exit")

_PROCESS_FAULTS = {"killed": "kill", "stopped": "stop", "paused": "pause"}
_NO_FAILURES = ("", "CancelledError", "ProducerClosed")
"""The application causes these itself, as in a shutdown."""


class Exercised:
    """Follows a trace until its test ends."""

    def __init__(self) -> None:
        self._counts: defaultdict[str, Counter[str]] = defaultdict(Counter)
        self._clients: dict[str, ClientOpened] = {}
        self._generations: defaultdict[str, set[int]] = defaultdict(set)
        self.send_errors: set[str] = set()
        """The names of the exceptions with which sends failed."""
        self._sends_since_broken: dict[str, int] = {}
        """By producer that has had OutOfOrderSequenceNumber: its calls of send since then."""
        self.sends_on_broken_producer = 0
        """The most that one producer had when a send failed in that way."""
        self._handlers: Handlers = {
            ClientOpened.kind: self._on_opened,
            SendCalled.kind: self._on_send_called,
            SendEnded.kind: self._on_send,
            CommitEnded.kind: self._on_commit,
            TransactionFinished.kind: self._on_commit,
            CallFailed.kind: self._on_call_failed,
            ClientFaulted.kind: self._on_faulted,
            ProgramExited.kind: self._on_exited,
            GroupStateChanged.kind: self._on_group,
            PhaseBegan.kind: self._on_phase,
        }

    def on_event(self, traced: Traced) -> None:
        """Apply a trace event."""
        dispatch(self._handlers, traced)

    def of(self, machines: Collection[str]) -> Counter[str]:
        """Return the counts of some machines. The first assignment of a group is no rebalance."""
        counts = sum((self._counts[name] for name in machines), Counter[str]())
        groups = {client.group for client in self._clients.values() if client.host in machines}
        counts[REBALANCE] = sum(len(seen) - 1 for group, seen in self._generations.items() if group in groups)
        return counts

    def _on_opened(self, traced: Traced, event: ClientOpened) -> None:
        self._clients[traced.node] = event

    def _on_send_called(self, traced: Traced, _event: SendCalled) -> None:
        if traced.node in self._sends_since_broken:
            self._sends_since_broken[traced.node] += 1

    def _on_send(self, traced: Traced, event: SendEnded) -> None:
        counts = self._counts[self._clients[traced.node].host]
        counts[SEND] += 1
        if event.error not in _NO_FAILURES:
            counts[FAILED_SEND] += 1
            self.send_errors.add(event.error)
        if event.error == "OutOfOrderSequenceNumber":
            sends = self._sends_since_broken.setdefault(traced.node, 0)
            self.sends_on_broken_producer = max(self.sends_on_broken_producer, sends)

    def _on_commit(self, traced: Traced, event: CommitEnded | TransactionFinished | CallFailed) -> None:
        if event.error not in _NO_FAILURES:
            self._counts[self._clients[traced.node].host][FAILED_COMMIT] += 1

    def _on_call_failed(self, traced: Traced, event: CallFailed) -> None:
        if event.call == "send_offsets_to_transaction":
            self._on_commit(traced, event)

    def _on_faulted(self, _traced: Traced, event: ClientFaulted) -> None:
        if event.state in _PROCESS_FAULTS:
            self._counts[event.client][_PROCESS_FAULTS[event.state]] += 1

    def _on_exited(self, _traced: Traced, event: ProgramExited) -> None:
        if event.status and not event.requested:
            self._counts[event.instance]["error exit"] += 1

    def _on_group(self, _traced: Traced, event: GroupStateChanged) -> None:
        if event.state == "Stable":
            self._generations[event.group].add(event.generation)

    def _on_phase(self, _traced: Traced, event: PhaseBegan) -> None:
        if event.phase == "heal":
            self._handlers = {}
