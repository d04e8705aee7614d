"""Trace events about the effects of faults and operator steps. The node `lab` emits them."""

from __future__ import annotations

from fencepost.base.trace.event import TraceEvent


class FaultHits(TraceEvent, frozen=True):
    """How many messages, requests, disk operations, files or processes a fault has affected so far.

    Emitted at the first hit and, with `final`, when the fault ends. `clients_seen` sent traffic while the fault was
    active: when it hit nothing, they show which client ID it should have named. Steps that do not affect
    traffic give a `reason` instead.
    """

    step: str
    hits: int
    clients_hit: tuple[str, ...] = ()
    clients_seen: tuple[str, ...] = ()
    final: bool = False
    reason: str = ""


class IdleTimeoutBegan(TraceEvent, frozen=True):
    """A `blackhole` has begun that silences each connection only once it has been idle for `idle_us`."""

    step: str
    idle_us: int


class ConnectionSilenced(TraceEvent, frozen=True):
    """Such a `blackhole` has silenced a client's connection. Neither end knows that."""

    step: str
    client: str
    broker: str


class SilentConnectionUsed(TraceEvent, frozen=True):
    """Such a connection has dropped its first data: a request, or else a response. Many are never used again."""

    step: str
    client: str
    broker: str
    is_request: bool


class HealingBegan(TraceEvent, frozen=True):
    """The lab is about to undo a fault. `StepEnded` follows once every node has confirmed that.

    The first nodes can recover in between. The simulator heals in an instant, and does not emit this event.
    """

    step: str


class ClientFaulted(TraceEvent, frozen=True):
    """A fault changed a client's process: killed, stopped, started, paused or resumed."""

    client: str
    state: str


class HeartbeatTimedOut(TraceEvent, frozen=True):
    """A broker got no response from the controller to which it tried to send its heartbeat."""

    controller: int


class ShutdownTimedOut(TraceEvent, frozen=True):
    """A client that was told to stop had not exited by the end of its grace period, so it is killed."""

    client: str


class ClientRetired(TraceEvent, frozen=True):
    """`scale` or a surge has stopped an instance that is not meant to return."""

    client: str


class OffsetsReset(TraceEvent, frozen=True):
    """An operator step has set a group's committed offset."""

    group: str
    topic: str
    partition: int
    offset: int


class RecordsDeleted(TraceEvent, frozen=True):
    """An operator step is about to delete a partition's records below the offset `before`."""

    topic: str
    partition: int
    before: int


class TimeSkipped(TraceEvent, frozen=True):
    """A step has moved every wall clock forward. The times of the trace do not include that."""

    duration_ms: int
