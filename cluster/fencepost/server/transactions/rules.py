"""InitProducerId, AddPartitionsToTxn, EndTxn and fencing as pure functions (Kafka: `TransactionCoordinator`).

A transaction is a two-phase commit. Its outcome is final once the Prepare state is committed to the transaction log,
and any later coordinator finishes writing the markers:

    InitProducerId       Empty            epoch 0
    AddPartitionsToTxn   Ongoing
    EndTxn               PrepareCommit    epoch 1 with version 2
    markers written      CompleteCommit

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
"""The transaction.version from which every transaction bumps the producer epoch (KIP-890)."""


class RuleResult(Struct, frozen=True):
    """The result of a rule: an error code, and the new transaction state if there is one.

    If `transaction` is the same object as before, nothing has to be written. `producer_id` and `epoch` are returned to
    the producer.
    """

    error: ErrorCode = ErrorCode.NONE
    transaction: Transaction | None = None
    producer_id: int = NO_PRODUCER_ID
    epoch: int = NO_EPOCH


# --- InitProducerId -----------------------------------------------------------------------------------


def init_producer_id(current: Transaction | None, request: InitRequest, wall_ms: int) -> RuleResult:
    """Assign a producer ID and a new epoch, aborting any transaction that the previous instance left open."""
    if current is None:
        if request.spare_producer_id == NO_PRODUCER_ID:
            return RuleResult(ErrorCode.COORDINATOR_LOAD_IN_PROGRESS)
        new = Transaction(request.transactional_id, request.spare_producer_id, 0, timeout_ms=request.timeout_ms)
        return _success(replace(new, update_ms=wall_ms))
    if current.is_ending:
        return RuleResult(ErrorCode.CONCURRENT_TRANSACTIONS)
    if request.producer_id != NO_PRODUCER_ID and not _is_valid_producer_id(current, request):
        return RuleResult(ErrorCode.PRODUCER_FENCED)
    if current.state is TransactionState.ONGOING:
        # The producer retries after the abort completes, and gets a new epoch then.
        return RuleResult(ErrorCode.CONCURRENT_TRANSACTIONS, fence(current, request.transaction_version, wall_ms))
    return _bump_epoch(current, request, wall_ms)


def _is_valid_producer_id(current: Transaction, request: InitRequest) -> bool:
    was_rotated = request.producer_id == current.previous_producer_id and request.epoch >= EPOCH_MAX - 1
    return request.producer_id == current.producer_id or was_rotated


def _bump_epoch(current: Transaction, request: InitRequest, wall_ms: int) -> RuleResult:
    has_epoch = request.epoch != NO_EPOCH
    fresh = replace(
        current.transition(TransactionEvent.INITIALISED, wall_ms),
        timeout_ms=request.timeout_ms,
        partitions=(),
        start_ms=NO_TIMESTAMP,
    )
    if current.is_epoch_exhausted and request.epoch in (NO_EPOCH, current.epoch):
        last_epoch = current.epoch if has_epoch else NO_EPOCH
        return _rotate_producer_id(fresh, request.spare_producer_id, last_epoch)
    if not has_epoch:
        return _success(replace(fresh, epoch=current.epoch + 1, last_epoch=NO_EPOCH))
    if request.epoch == current.epoch:
        return _success(replace(fresh, epoch=current.epoch + 1, last_epoch=current.epoch))
    if request.epoch == current.last_epoch:  # a retry after a lost response, or after a transaction timeout
        return _success(fresh)
    return RuleResult(ErrorCode.PRODUCER_FENCED)


def _success(transaction: Transaction) -> RuleResult:
    return RuleResult(ErrorCode.NONE, transaction, transaction.producer_id, transaction.epoch)


def _rotate_producer_id(transaction: Transaction, producer_id: int, last_epoch: int) -> RuleResult:
    """Give a new producer ID to a producer whose epochs are exhausted."""
    if producer_id == NO_PRODUCER_ID:
        return RuleResult(ErrorCode.COORDINATOR_LOAD_IN_PROGRESS)
    previous = transaction.producer_id
    changed = replace(transaction, producer_id=producer_id, previous_producer_id=previous, epoch=0)
    return _success(replace(changed, last_epoch=last_epoch))


def fence(ongoing: Transaction, transaction_version: int, wall_ms: int) -> Transaction:
    """Fence the producer of an ongoing transaction, and move the transaction to PrepareAbort.

    From transaction version 2 the producer can recover: the last epoch is kept, and an abort with it returns the new
    one. This depends on the cluster's version, not the producer's.
    """
    fenced = ongoing.transition(TransactionEvent.FENCE, wall_ms).transition(TransactionEvent.ABORT, wall_ms)
    is_v2 = transaction_version >= EPOCH_PER_TRANSACTION
    return replace(
        fenced,
        epoch=min(ongoing.epoch + 1, EPOCH_MAX),
        last_epoch=ongoing.epoch if is_v2 else NO_EPOCH,
        client_version=EPOCH_PER_TRANSACTION if is_v2 else 0,
    )


def visible_while_pending(before: Transaction | None, after: Transaction | None) -> Transaction | None:
    """Return what clients see until a write is committed. Before version 2, fencing bumps the epoch at once."""
    if before is None or after is None or after.client_version >= EPOCH_PER_TRANSACTION:
        return before
    return replace(before, epoch=after.epoch) if after.state is TransactionState.PREPARE_ABORT else before


# --- AddPartitionsToTxn, AddOffsetsToTxn --------------------------------------------------------------


def _identity_error(current: Transaction, producer_id: int, epoch: int) -> ErrorCode:
    if current.producer_id != producer_id:
        return ErrorCode.INVALID_PRODUCER_ID_MAPPING
    return ErrorCode.NONE if current.epoch == epoch < EPOCH_MAX else ErrorCode.PRODUCER_FENCED


def add_partitions(current: Transaction | None, request: AddRequest, wall_ms: int) -> RuleResult:
    """Add partitions to the transaction, starting it if needed.

    CONCURRENT_TRANSACTIONS takes precedence over the ID and epoch checks, because the producer may already be using the
    ID and epoch that apply once the previous transaction completes.
    """
    if current is None:
        return RuleResult(ErrorCode.INVALID_PRODUCER_ID_MAPPING)
    if current.is_ending:
        return RuleResult(ErrorCode.CONCURRENT_TRANSACTIONS)
    error = _identity_error(current, request.producer_id, request.epoch)
    if error is not ErrorCode.NONE:
        return RuleResult(error)
    is_ongoing = current.state is TransactionState.ONGOING
    if is_ongoing and all(partition in current.partitions for partition in request.partitions):
        return RuleResult(ErrorCode.NONE, current)
    started = current if is_ongoing else replace(current, start_ms=wall_ms)
    added = started.transition(TransactionEvent.ADDED, wall_ms).with_partitions(request.partitions)
    return RuleResult(ErrorCode.NONE, replace(added, client_version=request.client_version))


def verify_partitions(current: Transaction | None, request: AddRequest) -> dict[TopicPartition, ErrorCode]:
    """Verify that each partition is in the transaction (KIP-890). Any other gets TRANSACTION_ABORTABLE."""
    if current is None:
        return dict.fromkeys(request.partitions, ErrorCode.INVALID_PRODUCER_ID_MAPPING)
    error = _identity_error(current, request.producer_id, request.epoch)
    if error is ErrorCode.NONE and current.is_ending:
        error = ErrorCode.CONCURRENT_TRANSACTIONS
    if error is not ErrorCode.NONE:
        return dict.fromkeys(request.partitions, error)
    return {
        partition: ErrorCode.NONE if partition in current.partitions else ErrorCode.TRANSACTION_ABORTABLE
        for partition in request.partitions
    }


# --- EndTxn -------------------------------------------------------------------------------------------


def end(current: Transaction | None, request: EndRequest, wall_ms: int) -> RuleResult:
    """Commit or abort. A retry after a lost response gets the same result."""
    if current is None:
        return RuleResult(ErrorCode.INVALID_PRODUCER_ID_MAPPING)
    if request.client_version >= EPOCH_PER_TRANSACTION:
        return _end_with_new_epoch(current, request, wall_ms)
    error = _identity_error(current, request.producer_id, request.epoch)
    if error is not ErrorCode.NONE:
        return RuleResult(error)
    if current.is_ending:
        return RuleResult(ErrorCode.CONCURRENT_TRANSACTIONS)
    if current.state is TransactionState.ONGOING:
        ended = current.transition(_end_event(request), wall_ms)
        return RuleResult(ErrorCode.NONE, replace(ended, client_version=request.client_version))
    return RuleResult(ErrorCode.NONE if _has_same_result(current, request) else ErrorCode.INVALID_TXN_STATE)


def end_while_pending(committed: Transaction | None, request: EndRequest) -> RuleResult:
    """Reject an EndTxn during another write. Before version 2, a wrong producer ID or epoch takes precedence."""
    error = ErrorCode.NONE
    if committed is not None and request.client_version < EPOCH_PER_TRANSACTION:
        error = _identity_error(committed, request.producer_id, request.epoch)
    return RuleResult(ErrorCode.CONCURRENT_TRANSACTIONS if error is ErrorCode.NONE else error)


def _end_event(request: EndRequest) -> TransactionEvent:
    return TransactionEvent.COMMIT if request.is_commit else TransactionEvent.ABORT


def _has_same_result(current: Transaction, request: EndRequest) -> bool:
    state = TransactionState.COMPLETE_COMMIT if request.is_commit else TransactionState.COMPLETE_ABORT
    return current.state is state


def _end_with_new_epoch(current: Transaction, request: EndRequest, wall_ms: int) -> RuleResult:
    """End a version 2 transaction, which bumps the epoch or rotates the producer ID.

    The request's epoch identifies the transaction: the current one, or the previous one for a retry.
    """
    if current.is_ending:
        return RuleResult(ErrorCode.CONCURRENT_TRANSACTIONS)
    was_rotated = (
        current.previous_producer_id == request.producer_id and request.epoch == EPOCH_MAX - 1 and current.epoch == 0
    )
    if current.producer_id != request.producer_id and not was_rotated:
        return RuleResult(ErrorCode.INVALID_PRODUCER_ID_MAPPING)
    is_complete = current.state in (TransactionState.COMPLETE_COMMIT, TransactionState.COMPLETE_ABORT)
    if is_complete and (was_rotated or current.epoch == request.epoch + 1):
        return _handle_retry(current, request)
    if not current.epoch == request.epoch < EPOCH_MAX:
        return RuleResult(ErrorCode.PRODUCER_FENCED)
    is_ongoing = current.state is TransactionState.ONGOING
    if request.is_commit and not is_ongoing:
        return RuleResult(ErrorCode.INVALID_TXN_STATE)
    if current.is_epoch_exhausted and request.spare_producer_id == NO_PRODUCER_ID:
        return RuleResult(ErrorCode.COORDINATOR_LOAD_IN_PROGRESS)
    ended = replace(
        current.transition(_end_event(request), wall_ms),
        epoch=current.epoch + 1,
        last_epoch=current.epoch,
        start_ms=current.start_ms if is_ongoing else wall_ms,
        client_version=request.client_version,
        next_producer_id=request.spare_producer_id if current.is_epoch_exhausted else NO_PRODUCER_ID,
    )
    if ended.next_producer_id != NO_PRODUCER_ID:
        return RuleResult(ErrorCode.NONE, ended, ended.next_producer_id, 0)
    return _success(ended)


def _handle_retry(current: Transaction, request: EndRequest) -> RuleResult:
    if not _has_same_result(current, request):
        return RuleResult(ErrorCode.INVALID_TXN_STATE)
    if current.epoch == EPOCH_MAX:  # the transaction timed out in the last usable epoch
        return _rotate_producer_id(current, request.spare_producer_id, current.last_epoch)
    return _success(current)


def complete(ending: Transaction, wall_ms: int) -> Transaction:
    """Complete a transaction whose markers have all been written."""
    completed = replace(ending.transition(TransactionEvent.COMPLETED, wall_ms), partitions=())
    if ending.next_producer_id == NO_PRODUCER_ID:
        return completed
    return replace(completed, previous_producer_id=ending.producer_id, producer_id=ending.next_producer_id, epoch=0)
