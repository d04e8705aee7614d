"""The transactional IDs of one `__transaction_state` partition."""

from __future__ import annotations

from collections.abc import Iterator

from fencepost.base.decisions import Answer, Decision, LogRecord, reply_now, reply_when_committed
from fencepost.base.errors import ErrorCode
from fencepost.base.moments import Moment
from fencepost.base.ports import Tracer
from fencepost.base.shard import Shard
from fencepost.base.trace.events import TraceEvent
from fencepost.base.trace.transactions import TransactionStateChanged
from fencepost.server.transactions.record_codec import read_key, read_transaction, write_key, write_transaction
from fencepost.server.transactions.requests import (
    AddRequest,
    EndRequest,
    InitRequest,
    TransactionResponse,
    TransactionSettings,
)
from fencepost.server.transactions.rules import (
    Outcome,
    add_partitions,
    complete,
    end,
    fence,
    init_producer_id,
    verify_partitions,
)
from fencepost.server.transactions.states import TransactionState
from fencepost.server.transactions.transaction import Transaction

RETRIABLE = (ErrorCode.NONE, ErrorCode.CONCURRENT_TRANSACTIONS, ErrorCode.COORDINATOR_LOAD_IN_PROGRESS)
"""Answers after which a producer goes on. Any other ends its transaction, or the producer itself."""


class TransactionShard(Shard):
    """Transactional ids and their transactions.

    A coordinator may have been replaced and not know it yet. Its successor has added partitions to transactions, so the
    old coordinator would refuse correct producers. That is why a refusal that ends a transaction is sent only after a
    record is committed: the old coordinator cannot commit one.
    """

    def __init__(self, settings: TransactionSettings, tracer: Tracer) -> None:
        self.settings = settings
        self._tracer = tracer
        self._transactions: dict[str, Transaction] = {}

    # --- state ------------------------------------------------------------------------------------

    def replay(self, key: bytes | None, value: bytes | None) -> None:
        """Take one record of the log in. Raises MalformedMessage when it is not what its version says."""
        transactional_id = None if key is None else read_key(key)
        if transactional_id is None:
            return
        if value is None:
            self._transactions.pop(transactional_id, None)
        else:
            self._transactions[transactional_id] = read_transaction(transactional_id, value)

    def accept(self, decision: Decision) -> None:
        """Take in a decision whose records are in the log now."""
        for transactional_id, after in decision.after:
            before = self._transactions.pop(transactional_id, None)
            if after is not None:
                self._transactions[transactional_id] = after
            if self._tracer.enabled:
                self._trace(transactional_id, before, after)

    def _trace(self, transactional_id: str, before: Transaction | None, after: Transaction | None) -> None:
        known = after or before
        state = TransactionState.DEAD if after is None else after.state
        if known is not None and (before is None or (before.state, before.epoch) != (state, known.epoch)):
            event = TransactionStateChanged(transactional_id, state.value, known.producer_id, known.epoch)
            self._tracer.emit(event)

    def traced(self) -> Iterator[TraceEvent]:
        """Yield the last event of each transaction, for a listener who comes late."""
        for transactional_id, known in self._transactions.items():
            yield TransactionStateChanged(transactional_id, known.state.value, known.producer_id, known.epoch)

    # --- requests ---------------------------------------------------------------------------------

    def needs_producer_id(self, transactional_id: str) -> bool:
        """Whether a request about it may need an id that nobody has."""
        known = self._transactions.get(transactional_id)
        return known is None or known.is_epoch_exhausted

    def init_producer_id(self, token: int, request: InitRequest, now: Moment) -> Decision:
        """InitProducerId: answered with a Reply; CONCURRENT_TRANSACTIONS with something ending is to be asked again."""
        known = self._transactions.get(request.transactional_id)
        return self._decide(token, request.transactional_id, init_producer_id(known, request, now.wall_ms))

    def end(self, token: int, request: EndRequest, now: Moment) -> Decision:
        """EndTxn: answered with a Reply once it is committed how the transaction ends."""
        known = self._transactions.get(request.transactional_id)
        return self._decide(token, request.transactional_id, end(known, request, now.wall_ms))

    def add_partitions(self, token: int, request: AddRequest, now: Moment) -> Decision:
        """AddPartitionsToTxn, AddOffsetsToTxn: answered with a Reply."""
        known = self._transactions.get(request.transactional_id)
        return self._decide(token, request.transactional_id, add_partitions(known, request, now.wall_ms))

    def verify_partitions(self, token: int, request: AddRequest) -> Decision:
        """AddPartitionsToTxn that only asks: answered with an ErrorCode for each partition."""
        known = self._transactions.get(request.transactional_id)
        errors = verify_partitions(known, request)
        answer = Answer(token, errors)
        is_retriable = all(error in RETRIABLE for error in errors.values())
        return Decision(answers=(answer,)) if is_retriable else _refusal(request.transactional_id, known, answer)

    def complete(self, token: int, ended: Transaction, now: Moment) -> Decision:
        """All markers are written: answered with a Reply. Nothing happens when somebody was faster."""
        known = self._transactions.get(ended.transactional_id)
        if known is None or not known.is_ending or known.epoch != ended.epoch:
            return reply_now(token, TransactionResponse(ErrorCode.NONE))
        return self._decide(token, ended.transactional_id, Outcome(ErrorCode.NONE, complete(known, now.wall_ms)))

    def ending(self, token: int) -> Decision:
        """Answered with the transactions whose markers are due, once it is committed that they are."""
        found = tuple(each for _, each in sorted(self._transactions.items()) if each.is_ending)
        return reply_when_committed(token, found)

    # --- time -------------------------------------------------------------------------------------

    def timed_out(self, wall_ms: int) -> list[str]:
        """Return the ids whose transaction takes longer than its producer said it would."""
        return sorted(name for name, each in self._transactions.items() if each.has_timed_out(wall_ms))

    def fence(self, token: int, transactional_id: str, transaction_version: int, now: Moment) -> Decision:
        """Shut the producer of an ongoing transaction out and abort it: answered with a Reply."""
        known = self._transactions.get(transactional_id)
        if known is None or known.state is not TransactionState.ONGOING:
            return reply_now(token, TransactionResponse(ErrorCode.INVALID_TXN_STATE))
        fenced = fence(known, transaction_version, now.wall_ms)
        return self._decide(token, transactional_id, Outcome(ErrorCode.NONE, fenced))

    def expire(self, wall_ms: int) -> Decision:
        """Forget the ids of which nothing was heard for `transactional.id.expiration.ms`; nobody is answered."""
        gone = sorted(
            name
            for name, each in self._transactions.items()
            if each.has_expired(wall_ms, self.settings.id_expiration_ms)
        )
        records = tuple((write_key(name), None) for name in gone)
        return Decision(records, after=tuple((name, None) for name in gone), is_atomic=False)

    # --- questions --------------------------------------------------------------------------------

    def get(self, transactional_id: str) -> Transaction | None:
        """Return what is known of a transactional id."""
        return self._transactions.get(transactional_id)

    def listed(self) -> list[Transaction]:
        """ListTransactions: all of them, by id."""
        return [each for _, each in sorted(self._transactions.items())]

    # --- inside -----------------------------------------------------------------------------------

    def _decide(self, token: int, transactional_id: str, outcome: Outcome) -> Decision:
        known, after = self._transactions.get(transactional_id), outcome.transaction
        ending = after if after is not None and after.is_ending else None
        answer = Answer(token, TransactionResponse(outcome.error, outcome.producer_id, outcome.epoch, ending))
        if after is None and outcome.error not in RETRIABLE:
            return _refusal(transactional_id, known, answer)
        if after is None or after is known:
            return Decision(answers=(answer,))
        return Decision((_record(transactional_id, after),), (answer,), ((transactional_id, after),))


def _record(transactional_id: str, transaction: Transaction | None) -> LogRecord:
    return write_key(transactional_id), None if transaction is None else write_transaction(transaction)


def _refusal(transactional_id: str, known: Transaction | None, answer: Answer) -> Decision:
    """Refuse after the transaction, as it is known, has been committed once more."""
    return Decision((_record(transactional_id, known),), (answer,))
