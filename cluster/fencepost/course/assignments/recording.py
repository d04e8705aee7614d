"""Follows one graded run: the student's calls, the logs, the faults, and whether a committed record is lost.

A record is identified by its offset and leader epoch. Frames hold the state after each change, for the page to draw.
"""

from __future__ import annotations

from collections.abc import Callable, Mapping
from itertools import groupby
from typing import Any

from msgspec import Struct
from msgspec.structs import replace

from fencepost.analysis.wording import listed
from fencepost.base.trace import events
from fencepost.course.assignments.contracts import HIGH_WATERMARK, Call
from fencepost.scenario.language.document import Document

_AFTER_LOSS_US = 300_000
"""How long a run continues after a loss, so that its frames show the other replicas' truncation."""

_RECOVERY_US_MAX = 30_000_000
"""How long the cluster may take to recover after the last fault. Kafka's rules need a few seconds."""

_NODE_FAULTS = {
    "kill": "killed",
    "stop": "stopped",
    "pause": "paused",
    "isolate": "isolated",
    "restart": "restarted",
    "power-off": "powered off",
    "wipe": "wiped",
}


class RecordedReplica(Struct, frozen=True):
    """A replica's own state. `runs` has each epoch of its log with the offset at which that epoch ends."""

    role: str = "follower"
    epoch: int = 0
    high_watermark: int = 0
    runs: tuple[tuple[int, int], ...] = ()


class RecordedMetadata(Struct, frozen=True):
    """The controller's state of the partition. `leader` is empty if there is none."""

    leader: str = ""
    isr: tuple[str, ...] = ()
    elr: tuple[str, ...] = ()


class RecordedFrame(Struct, frozen=True):
    """The cluster after an event, or just before the result of call number `call` takes effect."""

    time_us: int
    text: str
    replicas: dict[str, RecordedReplica]
    metadata: RecordedMetadata
    call: int | None = None


class RecordedFault(Struct):
    """An injected fault. `stops_node` tells failed `nodes` from degraded ones."""

    nodes: tuple[str, ...]
    label: str
    text: str
    stops_node: bool
    start_us: int
    end_us: int | None = None


class RecordedCommit(Struct):
    """A leader in `leader_epoch` committed a record. `call` decided that, if the rule is the student's."""

    leader_epoch: int
    time_us: int
    call: Call | None
    is_acknowledged: bool = False


class Loss(Struct, frozen=True):
    """The newest leader lacks committed records, given by offset and epoch."""

    time_us: int
    leader: str
    records: tuple[tuple[int, int], ...]


class RunRecorder:
    """Receives a run's trace events and calls. `stop` ends the run, and `now_us` reads its clock."""

    def __init__(
        self, document: Document, names: Mapping[int, str], stop: Callable[[], None], now_us: Callable[[], int]
    ) -> None:
        self.names = names
        self.calls: list[Call] = []
        self.frames: list[RecordedFrame] = []
        self.faults: dict[str, RecordedFault] = {}
        self.commits: dict[tuple[int, int], RecordedCommit] = {}
        self.logs: dict[str, list[int]] = {name: [] for name in names.values()}
        self.replicas = dict.fromkeys(names.values(), RecordedReplica())
        self.metadata = RecordedMetadata()
        self.loss: Loss | None = None
        self.error = ""
        """Why the last call failed."""
        self.missed_goal = ""
        """The goal that the run timed out waiting for."""
        self.is_stopped = False
        self.time_us = 0
        self.acks = "all" if all("acks" not in client for client in document.get("clients", {}).values()) else "1"
        self._steps = {step["id"]: step for step in document.get("steps", ())}
        self._stop = stop
        self._now_us = now_us
        self._newest_leader = (-1, "")
        self._deadline_us: int | None = None
        self._latest_commits: dict[int, RecordedCommit] = {}

    def begin_call(self, rule: str, node: str, arguments: dict[str, Any], follower: str) -> Call:
        """Add a call, whose result the caller fills in."""
        self.time_us = self._now_us()
        self._add_frame(f"{node} calls {rule}", len(self.calls))
        self.calls.append(Call(len(self.calls), rule, node, self.time_us, arguments, follower))
        return self.calls[-1]

    def fail_call(self, message: str) -> None:
        """End the run because the last call raised an exception or returned an invalid value."""
        self.error = message
        self._end()

    def on_event(self, traced: events.Traced) -> None:
        """Apply a trace event."""
        if self.is_stopped:
            return
        self.time_us = traced.time_us
        if text := self._apply(traced.node, traced.event) or self._apply_step(traced.event):
            self._add_frame(text)
        if self._is_over():
            self._end()
        elif self._deadline_us is not None and self.time_us > self._deadline_us:
            self._give_up("All faults have ended, so the cluster should recover.")

    def _is_over(self) -> bool:
        return self.loss is not None and self.time_us > self.loss.time_us + _AFTER_LOSS_US

    def _apply(self, node: str, event: events.TraceEvent) -> str:
        match event:
            case events.BatchAppended():
                self.logs[node][event.base_offset :] = [event.leader_epoch] * (
                    event.last_offset + 1 - event.base_offset
                )
                self._update(node)
                return f"{node} appends {offsets(event.base_offset, event.last_offset + 1)}"
            case events.LogTruncated():
                del self.logs[node][event.to_offset :]
                self._update(node, high_watermark=min(event.to_offset, self.replicas[node].high_watermark))
                return f"{node} truncates to {event.to_offset}"
            case events.HighWatermarkAdvanced():
                if event.role == "leader":
                    self._commit(node, event)
                self._update(node, high_watermark=event.high_watermark)
                return f"{node}'s high watermark moves to {event.high_watermark}"
            case events.PartitionRoleChanged():
                del self.logs[node][event.log_end_offset :]
                self._update(node, role=event.role, epoch=event.leader_epoch, high_watermark=event.high_watermark)
                if event.role == "leader" and event.leader_epoch > self._newest_leader[0]:
                    self._newest_leader = event.leader_epoch, node
                    self._check_loss(list(self.commits))
                return f"{node} is {event.role} in leader epoch {event.leader_epoch}"
            case events.PartitionMetadataApplied() if node not in self.logs:
                isr, elr = (tuple(sorted(self.names[node] for node in nodes)) for nodes in (event.isr, event.elr))
                self.metadata = RecordedMetadata(self.names.get(event.leader, ""), isr, elr)
                return f"{node}: the leader is {self.metadata.leader or 'none'}, the ISR {listed(isr)}"
            case events.RecordAcknowledged() if event.offset in self._latest_commits:
                self._latest_commits[event.offset].is_acknowledged = True
        return ""

    def _apply_step(self, event: events.TraceEvent) -> str:
        if isinstance(event, events.StepFired) and event.targets:
            fault = self.faults[event.step] = _fault(event, self._steps.get(event.step, {}), self.time_us)
            return fault.text
        if isinstance(event, events.PhaseBegan) and event.phase == "heal":
            self._deadline_us = self.time_us + _RECOVERY_US_MAX
        if isinstance(event, events.StepEnded):
            step = self._steps.get(event.step, {})
            if event.outcome == "timed-out" and "note" in step:
                self._give_up(step["note"])
            elif event.step in self.faults:
                self.faults[event.step].end_us = self.time_us
                return f"Healed: {self.faults[event.step].text}"
        return ""

    def _commit(self, node: str, event: events.HighWatermarkAdvanced) -> None:
        last = self.calls[-1] if self.calls else None
        call = last if last is not None and last.rule == HIGH_WATERMARK and last.node == node else None
        covered = range(self.replicas[node].high_watermark, event.high_watermark)
        new = [record for offset in covered if (record := (offset, self.logs[node][offset])) not in self.commits]
        for record in new:
            self.commits[record] = self._latest_commits[record[0]] = RecordedCommit(
                event.leader_epoch, self.time_us, call
            )
        self._check_loss(new)  # a deposed leader can still commit

    def _check_loss(self, records: list[tuple[int, int]]) -> None:
        leader_epoch, leader = self._newest_leader
        log = self.logs[leader]
        lost = tuple(
            (offset, epoch)
            for offset, epoch in records
            if self.commits[offset, epoch].leader_epoch < leader_epoch and log[offset : offset + 1] != [epoch]
        )
        if lost and self.loss is None:
            self.loss = Loss(self.time_us, leader, lost)

    def _update(self, node: str, **changes: Any) -> None:
        runs, end = [], 0
        for epoch, records in groupby(self.logs[node]):
            end += len(list(records))
            runs.append((epoch, end))
        self.replicas = {**self.replicas, node: replace(self.replicas[node], runs=tuple(runs), **changes)}

    def _add_frame(self, text: str, call: int | None = None) -> None:
        self.frames.append(RecordedFrame(self.time_us, text, self.replicas, self.metadata, call))

    def _give_up(self, goal: str) -> None:
        self.missed_goal = goal
        self._add_frame("The test stops waiting")
        self._end()

    def _end(self) -> None:
        self.is_stopped = True
        self._stop()


def offsets(start: int, end: int) -> str:
    """Return a range of offsets in words. `end` is exclusive."""
    return f"offset {start}" if end - start == 1 else f"offsets {start} to {end - 1}"


def _fault(event: events.StepFired, step: Document, time_us: int) -> RecordedFault:
    targets = tuple(target.rpartition(":")[2] for target in event.targets)
    if event.action in _NODE_FAULTS:
        label = _NODE_FAULTS[event.action]
        return RecordedFault(
            targets, label, f"{listed(targets)} {'is' if len(targets) == 1 else 'are'} {label}", True, time_us
        )
    nodes = tuple(event.sides[0].split(",")) if event.sides else targets
    if event.action == "disk-slow":
        return RecordedFault(nodes, "slow disk", f"Disk writes of {listed(nodes)} are delayed", False, time_us)
    if event.action == "partition" and len(targets) == 2:
        return RecordedFault(nodes, f"no link to {targets[1]}", f"{listed(targets)} lose their link", False, time_us)
    if event.action == "partition":
        return RecordedFault(nodes, "cut off", f"A network partition cuts off {listed(nodes)}", False, time_us)
    if event.action in ("hold", "slow") and step.get("apis") == ["Fetch"]:
        return RecordedFault(nodes, "fetch delayed", f"Fetches of {listed(nodes)} are delayed", False, time_us)
    if event.action == "slow" and "AlterPartition" in step.get("apis", ()) and nodes == ("c1",):
        return RecordedFault(nodes, "replies delayed", "The controller's replies are delayed", False, time_us)
    return RecordedFault(
        nodes, f"{event.action} fault", f"A {event.action} fault affects {listed(nodes)}", False, time_us
    )
