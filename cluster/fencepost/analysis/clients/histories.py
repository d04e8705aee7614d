"""The clients that report their own calls, and the batch in which each of their sends was acknowledged.

A broker knows only that it sent a response. A record is acknowledged once the caller of `send` has seen that.
In the simulator, a recorded client's batch therefore waits for its confirmation. On real brokers, a batch does not show
whether its producer is recorded, so the broker's response counts until a history contradicts it.
"""

from __future__ import annotations

from collections.abc import Callable
from itertools import count
from typing import Any

from msgspec import Struct, field

from fencepost.analysis.cluster.state import ClusterState
from fencepost.analysis.logs.batch import LedgerBatch
from fencepost.analysis.logs.connections import ObservedConnection
from fencepost.analysis.logs.transactions import LedgerTransactions
from fencepost.analysis.logs.writes import Writes
from fencepost.base.ids import partition_key
from fencepost.base.trace.events import PhaseBegan, Traced
from fencepost.base.trace.faults import ClientFaulted
from fencepost.base.trace.histories import (
    ClientClosed,
    ClientOpened,
    SendCalled,
    SendEnded,
    SendQueued,
    TransactionFinished,
)
from fencepost.base.trace.recorder import crc_of


class Instance(Struct, eq=False):
    """One producer or consumer object. `client` is its client ID, or empty until that is known."""

    name: str
    opened: ClientOpened
    opened_us: int
    client: str
    closed_us: int | None = None
    exited_us: int | None = None
    """When a fault ended its process."""
    transaction: dict[LedgerBatch, None] = field(default_factory=dict)
    """The acknowledged batches of its current transaction."""

    @property
    def is_simulated(self) -> bool:
        """Whether its history is complete, and on the brokers' clock. Otherwise its events may be traced late."""
        return bool(self.opened.host)

    def has_ended(self, time_us: int) -> bool:
        """Whether it was closed, or its process had ended, before a time."""
        return any(end_us is not None and end_us < time_us for end_us in (self.closed_us, self.exited_us))

    def may_own(self, connection: ObservedConnection) -> bool:
        """Whether a connection has its client ID and its host, as far as those are known."""
        is_elsewhere = bool(self.opened.host and connection.host) and self.opened.host != connection.host
        return self.opened.client in ("", connection.client) and not is_elsewhere


class Send(Struct, eq=False):
    """One call of `send`. `rank` orders the sends as their producers accepted them."""

    producer: Instance
    call: SendCalled
    called_us: int
    rank: int
    checksum: int
    end: SendEnded | None = None
    ended_us: int = 0
    batch: LedgerBatch | None = None
    """The batch whose acknowledgement the caller saw."""

    @property
    def has_failed(self) -> bool:
        """Whether the caller got an error. The record may be stored nevertheless."""
        return self.end is not None and self.end.outcome != "acknowledged"


class Histories:
    """The instances and sends since the last mark. Without `keeps_history`, only the unfinished ones are kept."""

    def __init__(
        self, model: ClusterState, writes: Writes, transactions: LedgerTransactions, *, keeps_history: bool
    ) -> None:
        self._model = model
        self._writes = writes
        self._transactions = transactions
        self._keeps_history = keeps_history
        self.instances: dict[str, Instance] = {}
        self.sends: dict[tuple[str, int], Send] = {}
        """By instance name and serial number, in the order of the calls."""
        self._ranks = count()
        self._unfinished: dict[LedgerBatch, None] = {}
        """The batches of the transactions whose caller has not learned their outcome."""
        self.handlers: dict[str, Callable[[Traced, Any], None]] = {
            ClientOpened.kind: self._on_opened,
            ClientClosed.kind: self._on_closed,
            ClientFaulted.kind: self._on_faulted,
            SendCalled.kind: self._on_called,
            SendQueued.kind: self._on_queued,
            SendEnded.kind: self._on_ended,
            TransactionFinished.kind: self._on_finished,
            PhaseBegan.kind: self._on_phase,
        }

    def _on_opened(self, traced: Traced, event: ClientOpened) -> None:
        self.instances.setdefault(traced.node, Instance(traced.node, event, traced.time_us, event.client))
        if event.host and event.role == "producer":
            self._writes.recorded.setdefault(event.host, set()).add(event.client)

    def _on_closed(self, traced: Traced, _: ClientClosed) -> None:
        if not self._keeps_history:
            self.instances.pop(traced.node, None)
        elif (instance := self.instances.get(traced.node)) and instance.closed_us is None:
            instance.closed_us = traced.time_us

    def _on_faulted(self, traced: Traced, event: ClientFaulted) -> None:
        for instance in self.instances.values():
            if event.state in ("killed", "stopped") and instance.opened.host == event.client:
                instance.exited_us = instance.exited_us or traced.time_us

    def _on_phase(self, _: Traced, event: PhaseBegan) -> None:
        if event.phase == "test":
            self.instances, self.sends, self._unfinished = {}, {}, {}
        elif event.phase == "read-back":  # a commit that never returned has promised nothing
            for batch in self._unfinished:
                if self._transactions.decision(batch) and not self._transactions.is_visible(batch):
                    self._writes.withdraw(batch)

    def _on_finished(self, traced: Traced, event: TransactionFinished) -> None:
        if event.outcome != "unknown" and (producer := self.instances.get(traced.node)):
            while producer.transaction:
                self._unfinished.pop(producer.transaction.popitem()[0], None)

    def _on_called(self, traced: Traced, event: SendCalled) -> None:
        if producer := self.instances.get(traced.node):
            send = Send(producer, event, traced.time_us, next(self._ranks), event.checksum)
            self.sends[traced.node, event.serial] = send

    def _on_queued(self, traced: Traced, event: SendQueued) -> None:
        if send := self.sends.get((traced.node, event.serial)):
            send.checksum = max(send.checksum, event.checksum)
            if send.end is None:
                send.rank = next(self._ranks)

    def _on_ended(self, traced: Traced, event: SendEnded) -> None:
        send = self.sends.get((traced.node, event.serial))
        if send is None or send.end is not None:
            return
        send.end, send.ended_us = event, traced.time_us
        if not self._keeps_history:
            del self.sends[traced.node, event.serial]
        if send.has_failed:
            self._on_failure(send, event)
        elif batch := self._acknowledged_batch(send, event):
            send.batch, send.producer.client = batch, batch.event.client
            self._writes.confirm(batch, traced.time_us)
            if batch.event.transactional_id:
                send.producer.transaction[batch] = self._unfinished[batch] = None

    def _acknowledged_batch(self, send: Send, end: SendEnded) -> LedgerBatch | None:
        """Return the batch at a send's offset for which a broker responded last. Offsets are reused."""
        key = partition_key(send.call.topic, end.partition)
        discarded = (one for one in self._writes.discarded if one.log.key == key and end.offset in one.offsets)
        held = (*self._writes.at(key, end.offset), *discarded)
        own = [one for one in held if one.responded_us >= 0 and send.producer.may_own(one.connection)]
        equal = [one for one in own if 0 <= one.event.first_record == crc_of(send.checksum)]
        return max(equal or own, key=lambda one: one.responded_us, default=None)

    def _on_failure(self, send: Send, end: SendEnded) -> None:
        producer = send.producer
        if producer.client:
            self._model.observed_client(producer.client).send_errors[end.outcome] += 1
        if not producer.is_simulated and end.outcome == "unknown" and send.checksum >= 0:
            for batch in self._writes.unconfirmed(send.call.topic):
                if batch.event.first_record == crc_of(send.checksum) and producer.client in ("", batch.event.client):
                    self._writes.withdraw(batch)
                    return
