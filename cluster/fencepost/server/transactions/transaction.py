"""The state of one transactional ID (Kafka: `TransactionMetadata`). Immutable, so a failed write changes nothing."""

from __future__ import annotations

from collections.abc import Iterable

from msgspec import Struct
from msgspec.structs import replace

from fencepost.base.ids import NO_EPOCH, TopicPartition
from fencepost.server.transactions.states import TransactionEvent, TransactionState, next_state

NO_PRODUCER_ID = -1
NO_TIMESTAMP = -1
EPOCH_MAX = 2**15 - 1
"""Never assigned to a producer, so that there is always one more epoch to fence it with."""

PREPARE_STATES = (TransactionState.PREPARE_COMMIT, TransactionState.PREPARE_ABORT)
"""The states in which the outcome is decided but the markers are not all written."""

IDLE_STATES = (TransactionState.EMPTY, TransactionState.COMPLETE_COMMIT, TransactionState.COMPLETE_ABORT)
"""The states without a transaction in progress."""


class Transaction(Struct, frozen=True):
    """The metadata of a transactional ID. Times are wall-clock milliseconds, and `partitions` is sorted.

    When epochs are exhausted, `next_producer_id` replaces `producer_id` once the transaction completes, and
    `previous_producer_id` is then the replaced ID. `last_epoch` is the previous epoch, kept for retries after a lost
    response. `client_version` is 2 if every transaction bumps the epoch (KIP-890), and otherwise 0. `is_stuck`
    marks an ID whose next state could not be encoded. It is not stored, so a reload of the log clears it.
    """

    transactional_id: str
    producer_id: int
    epoch: int = NO_EPOCH
    last_epoch: int = NO_EPOCH
    previous_producer_id: int = NO_PRODUCER_ID
    next_producer_id: int = NO_PRODUCER_ID
    timeout_ms: int = 0
    state: TransactionState = TransactionState.EMPTY
    partitions: tuple[TopicPartition, ...] = ()
    start_ms: int = NO_TIMESTAMP
    update_ms: int = NO_TIMESTAMP
    client_version: int = 0
    is_stuck: bool = False

    @property
    def is_ending(self) -> bool:
        """Whether the transaction is in PrepareCommit or PrepareAbort."""
        return self.state in PREPARE_STATES

    @property
    def is_epoch_exhausted(self) -> bool:
        """Whether the producer cannot be given another epoch (Kafka: `isEpochExhausted`)."""
        return self.epoch >= EPOCH_MAX - 1

    @property
    def is_commit(self) -> bool:
        """Whether the transaction has committed or is committing."""
        return self.state in (TransactionState.PREPARE_COMMIT, TransactionState.COMPLETE_COMMIT)

    def has_timed_out(self, wall_ms: int) -> bool:
        """Whether the transaction is ongoing and has exceeded its timeout."""
        return self.state is TransactionState.ONGOING and self.start_ms + self.timeout_ms < wall_ms

    def has_expired(self, wall_ms: int, expiration_ms: int) -> bool:
        """Whether the transactional ID has no transaction in progress and has been idle for `expiration_ms`.

        As in Kafka, that time counts from the decision to commit or abort, not from its completion.
        """
        return self.state in IDLE_STATES and self.update_ms + expiration_ms <= wall_ms

    def transition(self, event: TransactionEvent, wall_ms: int) -> Transaction:
        """Return the metadata after a state transition. An invalid transition fails an assertion."""
        return replace(
            self,
            state=next_state(self.state, event),
            update_ms=wall_ms,
            previous_producer_id=NO_PRODUCER_ID,
            next_producer_id=NO_PRODUCER_ID,
        )

    def with_partitions(self, added: Iterable[TopicPartition]) -> Transaction:
        """Return the metadata with partitions added."""
        return replace(self, partitions=tuple(sorted({*self.partitions, *added})))
