"""A frame, and the builder through which folds write to the current one."""

from __future__ import annotations

from typing import Any

from msgspec import Struct, field
from msgspec.structs import replace

from fencepost.analysis.clients.trace_model import TraceModel
from fencepost.analysis.cluster.built_in import is_workload
from fencepost.analysis.views.messages import ObservedMessage
from fencepost.base.own_clients import UI_CLIENT
from fencepost.base.trace.events import StepFired


class Mark(Struct, frozen=True):
    """A point on the timeline.

    `kind` is fault, heal, step, election, isr, cut, loss, controller, fenced, rebalance, abort, cleanup or phase.
    `subject` is its partition or group, and `node` the node that a fault or heal affects.
    """

    kind: str
    text: str
    subject: str = ""
    node: str = ""

    def to_json(self) -> list[str]:
        """Return the fields in order, without an empty `node`."""
        return [self.kind, self.text, self.subject, *([self.node] if self.node else [])]


class Frame(Struct):
    """Everything that one node did at one instant. `weight` and `tone` are those of `event_text`.

    A row of `records` is (partition, first offset, end offset, epoch, record name, action[, details]), with -1 and ""
    where unknown. The actions are send, batch, store, ack, fail, unknown, read, remove, lose and share. `messages`
    arrived or were dropped since the previous frame. `about` has the subjects of its notable events.
    """

    time_us: int
    node: str
    weight: int = 0
    text: str = ""
    tone: str = ""
    changes: dict[str, Any] = field(default_factory=dict)
    about: dict[str, None] = field(default_factory=dict)
    marks: list[Mark] = field(default_factory=list)
    records: list[tuple[Any, ...]] = field(default_factory=list)
    messages: list[ObservedMessage] = field(default_factory=list)

    def to_json(self) -> dict[str, Any]:
        """Return the fields that are not empty."""
        row: dict[str, Any] = {"t": self.time_us, "node": self.node}
        if self.weight:
            row["weight"], row["tone"] = self.weight, self.tone
            if "" not in self.about:
                row["about"] = list(self.about)
        if self.text:
            row["text"] = self.text
        if self.changes:
            row["changes"] = self.changes
        if self.marks:
            row["marks"] = [mark.to_json() for mark in self.marks]
        if self.records:
            row["records"] = self.records
        if self.messages:
            row["messages"] = self.messages
        return row


class FrameBuilder:
    """State shared by the folds. They only read the model, which may also be that of a run's checks."""

    def __init__(self, model: TraceModel) -> None:
        self.model, self.cluster, self.ledger = model, model.state, model.ledger
        self.state: dict[str, Any] = {}
        self.frame = Frame(0, "")

    def put(self, key: str, value: Any) -> None:
        """Set a key. The value must not be mutated afterwards."""
        if self.state.get(key) != value:
            self.state[key] = self.frame.changes[key] = value

    def include(self, key: str, name: str) -> None:
        """Add a name to a list, once."""
        names = self.state.get(key) or ()
        if name not in names:
            self.put(key, [*names, name])

    def mark(self, kind: str, text: str, subject: str = "", node: str = "") -> None:
        """Put a mark on the timeline."""
        self.frame.marks.append(Mark(kind, text, subject, node))

    def topology_changed(self) -> None:
        """Advance the `topology` counter, so that the Cluster view redraws its matrix."""
        if "topology" not in self.frame.changes:
            self.put("topology", self.state.get("topology", 0) + 1)

    def without_absent(self, fault: StepFired) -> StepFired:
        """Return a network fault for display. In a scenario, its sides also cover those that may join later."""
        if not self.cluster.clients:
            return fault
        present = {*self.state.get("nodes", ()), *self.state.get("clients", ())}
        sides = []
        for side in fault.sides:
            names = [name for name in side.split(",") if name in present]
            sides.append(",".join(names) or side)
        return replace(fault, sides=tuple(sides))

    def is_workload(self, client: str) -> bool:
        """Whether a client is one of the scenario's built-in workloads."""
        return is_workload(self.cluster, client)

    def is_external(self, client: str) -> bool:
        """Whether only the brokers report on a client."""
        return not (self.is_workload(client) or self.cluster.reports_itself(client))

    def is_hidden(self, client: str) -> bool:
        """Whether a client is internal and only inspects the cluster."""
        if client in self.cluster.clients:
            return False
        observed = self.cluster.observed.get(client)
        if observed is not None:
            return client == UI_CLIENT or observed.is_verifier
        is_new = client not in self.state.get("clients", ())  # it reports its first record before it connects
        return client == UI_CLIENT or (is_new and self.cluster.is_verifying)
