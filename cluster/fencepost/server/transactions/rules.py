"""InitProducerId, AddPartitionsToTxn, EndTxn and fencing as pure functions (Kafka: `TransactionCoordinator`).

Older producers keep their epoch across transactions, so a delayed request can join the wrong one. With version 2
(KIP-890), every EndTxn bumps the epoch, and the producer gets a new ID when epochs run out.
"""

from __future__ import annotations

from msgspec import Struct
from msgspec.structs import replace

from fencepost.base.errors import ErrorCode
from fencepost.base.ids import NO_EPOCH, TopicPartition
from fencepost.server.transactions.requests import AddRequest, EndRequest, InitRequest
from fencepost.server.transactions.states import TransactionEvent, TransactionState
from fencepost.server.transactions.transaction import EPOCH_MAX, NO_PRODUCER_ID, NO_TIMESTAMP, Transaction

EPOCH_PER_TRANSACTION = 2
"""The version of producers that change their epoch with every transaction (transaction.version, KIP-890)."""


class Outcome(Struct, frozen=True):
    """What becomes of a transaction: an error, or the transaction as it is from now on.

    When it is the very one from before, nothing has to be written. `producer_id` and `epoch` are what its producer is
    told to be from now on.
    """

    error: ErrorCode = ErrorCode.NONE
    transaction: Transaction | None = None
    producer_id: int = NO_PRODUCER_ID
    epoch: int = NO_EPOCH


# --- InitProducerId -----------------------------------------------------------------------------------


def init_producer_id(known: Transaction | None, request: InitRequest, wall_ms: int) -> Outcome:
    """Give a producer its id and an epoch under which no other writes; abort what its predecessor left open."""
    if known is None:
        if request.spare_producer_id == NO_PRODUCER_ID:
            return Outcome(ErrorCode.COORDINATOR_LOAD_IN_PROGRESS)
        new = Transaction(request.transactional_id, request.spare_producer_id, 0, timeout_ms=request.timeout_ms)
        return _given(replace(new, update_ms=wall_ms))
    if known.is_ending:
        return Outcome(ErrorCode.CONCURRENT_TRANSACTIONS)
    if request.producer_id != NO_PRODUCER_ID and not _is_its_producer(known, request):
        return Outcome(ErrorCode.PRODUCER_FENCED)
    if known.state is TransactionState.ONGOING:
        # The producer asks again, and gets an epoch of its own then.
        return Outcome(ErrorCode.CONCURRENT_TRANSACTIONS, fence(known, request.transaction_version, wall_ms))
    return _raise_epoch(known, request, wall_ms)


def _is_its_producer(known: Transaction, request: InitRequest) -> bool:
    was_replaced = request.producer_id == known.previous_producer_id and request.epoch >= EPOCH_MAX - 1
    return request.producer_id == known.producer_id or was_replaced


def _raise_epoch(known: Transaction, request: InitRequest, wall_ms: int) -> Outcome:
    knows_epoch = request.epoch != NO_EPOCH
    fresh = replace(
        known.become(TransactionEvent.INITIALISED, wall_ms),
        timeout_ms=request.timeout_ms,
        partitions=(),
        start_ms=NO_TIMESTAMP,
    )
    if known.is_epoch_exhausted and request.epoch in (NO_EPOCH, known.epoch):
        last_epoch = known.epoch if knows_epoch else NO_EPOCH
        return _with_another_id(fresh, request.spare_producer_id, last_epoch)
    if not knows_epoch:
        return _given(replace(fresh, epoch=known.epoch + 1, last_epoch=NO_EPOCH))
    if request.epoch == known.epoch:
        return _given(replace(fresh, epoch=known.epoch + 1, last_epoch=known.epoch))
    if request.epoch == known.last_epoch:  # its answer was lost, or its transaction took too long
        return _given(fresh)
    return Outcome(ErrorCode.PRODUCER_FENCED)


def _given(transaction: Transaction) -> Outcome:
    return Outcome(ErrorCode.NONE, transaction, transaction.producer_id, transaction.epoch)


def _with_another_id(transaction: Transaction, producer_id: int, last_epoch: int) -> Outcome:
    """Let a producer whose epochs are used up go on with another id."""
    if producer_id == NO_PRODUCER_ID:
        return Outcome(ErrorCode.COORDINATOR_LOAD_IN_PROGRESS)
    previous = transaction.producer_id
    changed = replace(transaction, producer_id=producer_id, previous_producer_id=previous, epoch=0)
    return _given(replace(changed, last_epoch=last_epoch))


def fence(ongoing: Transaction, transaction_version: int, wall_ms: int) -> Transaction:
    """Return an ongoing transaction as it is when its producer is shut out and it is about to be aborted.

    From version 2 on its producer may come back: the last epoch is remembered, and an abort under it is answered with
    the new one. The version is the cluster's, not that of the producer.
    """
    fenced = ongoing.become(TransactionEvent.FENCE, wall_ms).become(TransactionEvent.ABORT, wall_ms)
    is_remembered = transaction_version >= EPOCH_PER_TRANSACTION
    return replace(
        fenced,
        epoch=min(ongoing.epoch + 1, EPOCH_MAX),
        last_epoch=ongoing.epoch if is_remembered else NO_EPOCH,
        client_version=EPOCH_PER_TRANSACTION if is_remembered else 0,
    )


# --- AddPartitionsToTxn, AddOffsetsToTxn --------------------------------------------------------------


def _identity_error(known: Transaction, producer_id: int, epoch: int) -> ErrorCode:
    if known.producer_id != producer_id:
        return ErrorCode.INVALID_PRODUCER_ID_MAPPING
    return ErrorCode.NONE if known.epoch == epoch < EPOCH_MAX else ErrorCode.PRODUCER_FENCED


def add_partitions(known: Transaction | None, request: AddRequest, wall_ms: int) -> Outcome:
    """Make partitions part of the transaction, which begins with the first of them.

    While the last one is ending, that is said first: its producer may have been told the id and epoch that it will
    have then.
    """
    if known is None:
        return Outcome(ErrorCode.INVALID_PRODUCER_ID_MAPPING)
    if known.is_ending:
        return Outcome(ErrorCode.CONCURRENT_TRANSACTIONS)
    error = _identity_error(known, request.producer_id, request.epoch)
    if error is not ErrorCode.NONE:
        return Outcome(error)
    is_ongoing = known.state is TransactionState.ONGOING
    if is_ongoing and all(partition in known.partitions for partition in request.partitions):
        return Outcome(ErrorCode.NONE, known)
    begun = known if is_ongoing else replace(known, start_ms=wall_ms)
    added = begun.become(TransactionEvent.ADDED, wall_ms).with_partitions(request.partitions)
    return Outcome(ErrorCode.NONE, replace(added, client_version=request.client_version))


def verify_partitions(known: Transaction | None, request: AddRequest) -> dict[TopicPartition, ErrorCode]:
    """Return for each partition whether it is part of the transaction (KIP-890): TRANSACTION_ABORTABLE when not."""
    if known is None:
        return dict.fromkeys(request.partitions, ErrorCode.INVALID_PRODUCER_ID_MAPPING)
    error = _identity_error(known, request.producer_id, request.epoch)
    if error is ErrorCode.NONE and known.is_ending:
        error = ErrorCode.CONCURRENT_TRANSACTIONS
    if error is not ErrorCode.NONE:
        return dict.fromkeys(request.partitions, error)
    return {
        partition: ErrorCode.NONE if partition in known.partitions else ErrorCode.TRANSACTION_ABORTABLE
        for partition in request.partitions
    }


# --- EndTxn -------------------------------------------------------------------------------------------


def end(known: Transaction | None, request: EndRequest, wall_ms: int) -> Outcome:
    """Commit or abort. A request that is repeated because its answer was lost gets the same answer again."""
    if known is None:
        return Outcome(ErrorCode.INVALID_PRODUCER_ID_MAPPING)
    if request.client_version >= EPOCH_PER_TRANSACTION:
        return _end_with_new_epoch(known, request, wall_ms)
    error = _identity_error(known, request.producer_id, request.epoch)
    if error is not ErrorCode.NONE:
        return Outcome(error)
    if known.is_ending:
        return Outcome(ErrorCode.CONCURRENT_TRANSACTIONS)
    if known.state is TransactionState.ONGOING:
        ended = known.become(_ending(request), wall_ms)
        return Outcome(ErrorCode.NONE, replace(ended, client_version=request.client_version))
    return Outcome(ErrorCode.NONE if _has_ended_so(known, request) else ErrorCode.INVALID_TXN_STATE)


def _ending(request: EndRequest) -> TransactionEvent:
    return TransactionEvent.COMMIT if request.is_commit else TransactionEvent.ABORT


def _has_ended_so(known: Transaction, request: EndRequest) -> bool:
    state = TransactionState.COMPLETE_COMMIT if request.is_commit else TransactionState.COMPLETE_ABORT
    return known.state is state


def _end_with_new_epoch(known: Transaction, request: EndRequest, wall_ms: int) -> Outcome:
    """End a transaction of a producer that has another epoch, or another id, from then on.

    The epoch of a request says which transaction it means: the present one, or the one before, when it is repeated.
    """
    if known.is_ending:
        return Outcome(ErrorCode.CONCURRENT_TRANSACTIONS)
    was_replaced = (
        known.previous_producer_id == request.producer_id and request.epoch == EPOCH_MAX - 1 and known.epoch == 0
    )
    if known.producer_id != request.producer_id and not was_replaced:
        return Outcome(ErrorCode.INVALID_PRODUCER_ID_MAPPING)
    is_complete = known.state in (TransactionState.COMPLETE_COMMIT, TransactionState.COMPLETE_ABORT)
    if is_complete and (was_replaced or known.epoch == request.epoch + 1):
        return _answer_again(known, request)
    if not known.epoch == request.epoch < EPOCH_MAX:
        return Outcome(ErrorCode.PRODUCER_FENCED)
    is_ongoing = known.state is TransactionState.ONGOING
    if request.is_commit and not is_ongoing:
        return Outcome(ErrorCode.INVALID_TXN_STATE)
    if known.is_epoch_exhausted and request.spare_producer_id == NO_PRODUCER_ID:
        return Outcome(ErrorCode.COORDINATOR_LOAD_IN_PROGRESS)
    ended = replace(
        known.become(_ending(request), wall_ms),
        epoch=known.epoch + 1,
        last_epoch=known.epoch,
        start_ms=known.start_ms if is_ongoing else wall_ms,
        client_version=request.client_version,
        next_producer_id=request.spare_producer_id if known.is_epoch_exhausted else NO_PRODUCER_ID,
    )
    if ended.next_producer_id != NO_PRODUCER_ID:
        return Outcome(ErrorCode.NONE, ended, ended.next_producer_id, 0)
    return _given(ended)


def _answer_again(known: Transaction, request: EndRequest) -> Outcome:
    if not _has_ended_so(known, request):
        return Outcome(ErrorCode.INVALID_TXN_STATE)
    if known.epoch == EPOCH_MAX:  # it took too long under the last epoch that a producer can have
        return _with_another_id(known, request.spare_producer_id, known.last_epoch)
    return _given(known)


def complete(ending: Transaction, wall_ms: int) -> Transaction:
    """Return a transaction of which every partition has its marker."""
    completed = replace(ending.become(TransactionEvent.COMPLETED, wall_ms), partitions=())
    if ending.next_producer_id == NO_PRODUCER_ID:
        return completed
    return replace(completed, previous_producer_id=ending.producer_id, producer_id=ending.next_producer_id, epoch=0)
