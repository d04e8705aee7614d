"""The state transition table of transactions (Kafka: `TransactionState`)."""

from __future__ import annotations

from collections.abc import Mapping
from enum import Enum


class TransactionState(Enum):
    """The state of a transactional ID. The value is its name in ListTransactions."""

    EMPTY = "Empty"
    """No transaction has started since InitProducerId."""

    ONGOING = "Ongoing"
    """At least one partition has been added."""

    PREPARE_COMMIT = "PrepareCommit"
    """The decision to commit is final, and the markers are being written."""

    PREPARE_ABORT = "PrepareAbort"
    """The decision to abort is final, and the markers are being written."""

    COMPLETE_COMMIT = "CompleteCommit"
    """Every partition has its commit marker."""

    COMPLETE_ABORT = "CompleteAbort"
    """Every partition has its abort marker."""

    DEAD = "Dead"
    """Expired. Clients never see this state, because the transactional ID is removed."""

    PREPARE_EPOCH_FENCE = "PrepareEpochFence"
    """The epoch was bumped ahead of an abort. Never persisted, because one decision does both."""


class TransactionEvent(Enum):
    """An event that changes a transaction's state."""

    INITIALISED = "initialised"
    """The producer sent InitProducerId."""

    ADDED = "added"
    """A partition or a group's offsets were added."""

    COMMIT = "commit"
    """The producer requested a commit."""

    ABORT = "abort"
    """The producer requested an abort, or was fenced."""

    FENCE = "fence"
    """The transaction timed out, or a new instance of the producer started."""

    COMPLETED = "completed"
    """All markers have been written."""

    EXPIRED = "expired"
    """The transactional ID was idle for `transactional.id.expiration.ms`."""


_FROM_IDLE = {
    TransactionEvent.INITIALISED: TransactionState.EMPTY,
    TransactionEvent.ADDED: TransactionState.ONGOING,
    # An abort without partitions still bumps the epoch (KIP-890).
    TransactionEvent.ABORT: TransactionState.PREPARE_ABORT,
    TransactionEvent.EXPIRED: TransactionState.DEAD,
}

TRANSITIONS: Mapping[TransactionState, Mapping[TransactionEvent, TransactionState]] = {
    TransactionState.EMPTY: _FROM_IDLE,
    TransactionState.ONGOING: {
        TransactionEvent.ADDED: TransactionState.ONGOING,
        TransactionEvent.COMMIT: TransactionState.PREPARE_COMMIT,
        TransactionEvent.ABORT: TransactionState.PREPARE_ABORT,
        TransactionEvent.FENCE: TransactionState.PREPARE_EPOCH_FENCE,
    },
    TransactionState.PREPARE_EPOCH_FENCE: {TransactionEvent.ABORT: TransactionState.PREPARE_ABORT},
    TransactionState.PREPARE_COMMIT: {TransactionEvent.COMPLETED: TransactionState.COMPLETE_COMMIT},
    TransactionState.PREPARE_ABORT: {TransactionEvent.COMPLETED: TransactionState.COMPLETE_ABORT},
    TransactionState.COMPLETE_COMMIT: _FROM_IDLE,
    TransactionState.COMPLETE_ABORT: _FROM_IDLE,
    TransactionState.DEAD: {},
}
"""The next state for each state and event. A missing pair is an invalid transition."""


def next_state(state: TransactionState, event: TransactionEvent) -> TransactionState:
    """Return the state after `event`. Raises AssertionError for a transition that is not in the table."""
    after = TRANSITIONS[state].get(event)
    assert after is not None, f"invalid transaction transition: {event.value} in state {state.value}"
    return after
