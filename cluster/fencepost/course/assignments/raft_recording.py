"""Follows a graded run of the controllers: their logs, their leaders, and whether a committed entry is lost.

Logs are lists of terms by index, after a placeholder for index 0. The trace has only the last entry of each log, which
is enough: two logs with the same entry have the same entries before it (Raft paper, section 5.3).
"""

from __future__ import annotations

import asyncio
from collections.abc import Callable, Mapping
from typing import Any

from fencepost.base.trace import events
from fencepost.course.assignments.contracts import COMMIT, Call
from fencepost.course.assignments.recording import Loss, RecordedCommit, RecordedMetadata, RunRecorder
from fencepost.scenario.language.document import Document

_START_S_MAX = 3
"""How long the cluster may take to start. With the paper's rules, it needs a fraction of a second."""


class QuorumRecorder(RunRecorder):
    """A replica's epoch is its term, and its high watermark the index after its commit index."""

    def __init__(
        self, document: Document, names: Mapping[int, str], stop: Callable[[], None], now_us: Callable[[], int]
    ) -> None:
        super().__init__(document, names, stop, now_us)
        self.leaders: dict[int, list[str]] = {}
        """The voters that were elected in each term."""
        self.overwrite = ""
        """Describes how a voter replaced a committed entry, if the run got that far."""
        self._logs_at_election = {0: [0]}
        for node in self.logs:
            self._set_log(node, 0, 0)
        self._start_timer = asyncio.get_running_loop().call_later(_START_S_MAX, self._on_start_timeout)

    def begin_call(self, rule: str, node: str, arguments: dict[str, Any], follower: str) -> Call:
        if rule == COMMIT:  # the leader's newest entries are not synced, so the trace does not have them yet
            self.logs[node] = list(arguments["log_terms"])
            self._update(node)
        return super().begin_call(rule, node, arguments, follower)

    def _apply(self, node: str, event: events.TraceEvent) -> str:
        match event:
            case events.PhaseBegan(phase="faults"):
                self._start_timer.cancel()
            case events.NodeStarted() if node in self.logs:
                self._update(node, high_watermark=0)  # the commit index is not stored
            case events.RaftRoleChanged():
                self._set_log(node, event.last_index, event.last_term)
                self._update(node, role=event.role, epoch=event.term)
                if event.role == "leader":
                    self._on_elected(node, event.term)
                return f"{node} is {event.role} in term {event.term}"
            case events.RaftSynced() if self.logs[node][event.index : event.index + 1] != [event.term]:
                before = self.logs[node]
                self._set_log(node, event.index, event.term)
                self._note_overwrite(node, before)
                return self.overwrite or f"{node} stores entry {event.index}"
            case events.RaftVoted():
                return f"{node} votes for {self.names[event.candidate]} in term {event.term}"
            case events.RaftCommitted():
                if self.replicas[node].role == "leader":
                    self._on_committed(node, event)
                self._update(node, high_watermark=event.index + 1)
                return f"{node}'s commit index moves to {event.index}"
        return ""

    def _on_start_timeout(self) -> None:
        self.time_us = self._now_us()
        self._give_up("Nothing has failed, so the cluster should start.")

    def _set_log(self, node: str, last_index: int, last_term: int) -> None:
        earlier = self._logs_at_election[last_term]
        self.logs[node] = earlier + [last_term] * (last_index + 1 - len(earlier))
        self._update(node)

    def _on_elected(self, node: str, term: int) -> None:
        self.leaders.setdefault(term, []).append(node)
        self._logs_at_election[term] = list(self.logs[node])
        if len(self.leaders[term]) > 1:
            self.loss = Loss(self.time_us, node, ())
        elif term > self._newest_leader[0]:
            self._newest_leader, self.metadata = (term, node), RecordedMetadata(node)
            self._check_loss(list(self.commits))

    def _on_committed(self, node: str, event: events.RaftCommitted) -> None:
        log = self.logs[node] + [event.term] * (event.index + 1 - len(self.logs[node]))
        call = next((call for call in reversed(self.calls) if (call.rule, call.node) == (COMMIT, node)), None)
        new = [entry for entry in enumerate(log[1 : event.index + 1], 1) if entry not in self.commits]
        self.commits |= {entry: RecordedCommit(event.term, self.time_us, call) for entry in new}
        self._check_loss(new)  # a deposed leader can still commit

    def _note_overwrite(self, node: str, before: list[int]) -> None:
        for index, (old, new) in enumerate(zip(before, self.logs[node], strict=False)):
            if old != new and (index, old) in self.commits:
                self.overwrite = f"{node} overwrites the committed entry {index} of term {old} with one of term {new}"
                return

    def _is_over(self) -> bool:
        """After a loss, continue until the entry is overwritten, unless a voter's own assertions would fail first."""
        if self.loss is None:
            return False
        if not self.loss.records or self.overwrite or super()._is_over():
            return True
        down = {
            node for fault in self.faults.values() if fault.stops_node and fault.end_us is None for node in fault.nodes
        }
        first_lost, _ = self.loss.records[0]
        return any(voter.high_watermark > first_lost for name, voter in self.replicas.items() if name not in down)
