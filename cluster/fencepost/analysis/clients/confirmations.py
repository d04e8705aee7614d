"""Finds the batch in which each send of a history was acknowledged.

A broker knows only that it sent a response. A record is acknowledged once the caller of `send` has seen that.
In the simulator, a recorded client's batch therefore waits for its confirmation. On real brokers, a batch does not show
whether its producer is recorded, so the broker's response counts until a history contradicts it.
"""

from __future__ import annotations

from fencepost.analysis.clients.activity import Clients
from fencepost.analysis.clients.model import Client, Send
from fencepost.analysis.cluster.handlers import Handlers
from fencepost.analysis.logs.batch import LedgerBatch
from fencepost.analysis.logs.transactions import LedgerTransactions
from fencepost.analysis.logs.writes import Writes
from fencepost.base.trace.events import PhaseBegan, Traced
from fencepost.base.trace.histories import TransactionFinished
from fencepost.base.trace.recorder import crc_of


class Confirmations:
    """Sets `Send.batch`, and confirms or withdraws the acknowledgements in `writes`."""

    def __init__(self, clients: Clients, writes: Writes, transactions: LedgerTransactions) -> None:
        """Subscribe to the producers that record their calls. Only such a history shows that a response has arrived."""
        self._histories = clients.histories
        self._writes = writes
        self._transactions = transactions
        self._awaiting_outcome: dict[LedgerBatch, None] = {}
        """The batches of the transactions whose caller has not learned their outcome."""
        self._client_ids_by_host: dict[str, set[str]] = {}
        """By simulated machine: the client IDs of its recorded producers. An empty ID stands for any."""
        self.handlers: Handlers = {TransactionFinished.kind: self._on_finished, PhaseBegan.kind: self._on_phase}
        clients.on.opened.append(self._on_opened)
        clients.histories.match_batch = self._match_batch

    def _on_opened(self, client: Client) -> None:
        """Make the batches of a simulated producer with a history wait until that history confirms them."""
        if client.host and client.role == "producer":
            self._client_ids_by_host.setdefault(client.host, set()).add(client.stated_id)
            self._writes.awaits_confirmation = self._awaits_confirmation

    def _awaits_confirmation(self, batch: LedgerBatch, client_id: str) -> bool:
        """Whether a batch is from a simulated producer with a history, which is trusted over the broker's response."""
        client_ids = self._client_ids_by_host.get(batch.host, ())
        return client_id in client_ids or "" in client_ids  # a history that states no client ID may have any

    def _on_phase(self, traced: Traced, event: PhaseBegan) -> None:
        """At the end of a run, withdraw the batches of lost commits whose caller never learned the outcome.

        Such a transaction was committed, but consumers cannot read its batches. That is no loss of acknowledged
        records, because a commit that never returned has promised nothing.
        """
        if event.phase == "test":
            self._awaiting_outcome = {}
        elif event.phase == "read-back":
            for batch in self._awaiting_outcome:
                if self._transactions.decision(batch) and not self._transactions.is_visible(batch):
                    self._writes.withdraw(batch)

    def _on_finished(self, traced: Traced, event: TransactionFinished) -> None:
        """Stop tracking the batches of a transaction once its caller knows the outcome."""
        if event.outcome != "unknown" and (producer := self._histories.instances.get(traced.node)):
            while producer.transaction:
                self._awaiting_outcome.pop(producer.transaction.popitem()[0], None)

    def _match_batch(self, send: Send) -> None:
        """Confirm the batch of a send that succeeded, or withdraw the acknowledgement of one that failed.

        A broker knows only that it sent a response. The outcome of the send shows whether that reached the producer.
        """
        if send.has_failed:
            self._withdraw_unseen_response(send)
        elif batch := self._acknowledged_batch(send):
            send.batch, send.producer.client_id = batch, batch.event.client
            self._writes.confirm(batch, send.ended_us)
            if batch.event.transactional_id:
                # Both dicts are ordered sets. `_on_finished` removes the batch once the transaction's outcome is known.
                send.producer.transaction[batch] = self._awaiting_outcome[batch] = None

    def _acknowledged_batch(self, send: Send) -> LedgerBatch | None:
        """Return the batch in which a send was acknowledged, or None if no batch of its producer fits.

        Several batches may have had the send's offset: a truncation lets it be reused, and a leader may have
        `discarded` a batch that it mistook for a retry. Of those with a successful response, the latest response
        counts.
        """
        discarded = (
            batch
            for batch in self._writes.discarded
            if batch.log.key == send.partition and send.offset in batch.offsets
        )
        at_offset = (*self._writes.at(send.partition, send.offset), *discarded)
        own = [batch for batch in at_offset if batch.responded_us >= 0 and send.producer.may_own(batch.connection)]
        # Prefer a batch that begins with this record. `first_record` is a CRC, or -1 in a compressed batch.
        with_checksum = [batch for batch in own if 0 <= batch.event.first_record == crc_of(send.checksum)]
        return max(with_checksum or own, key=lambda batch: batch.responded_us, default=None)

    def _withdraw_unseen_response(self, send: Send) -> None:
        """Withdraw the acknowledgement that a real broker sent for a send whose caller never learned the outcome."""
        producer = send.producer
        if producer.is_simulated or send.outcome != "unknown" or send.checksum < 0:
            return
        for batch in self._writes.unconfirmed(send.partition.topic):
            # The trace has only the CRC of each batch's first record, so only that record can be recognized.
            if batch.event.first_record == crc_of(send.checksum) and producer.client_id in ("", batch.event.client):
                self._writes.withdraw(batch)
                return
