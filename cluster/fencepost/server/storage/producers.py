"""Producer sequences and open transactions of a log (KIP-98; Kafka: `ProducerStateManager`).

A batch must continue the producer's sequence. A retry of one of the last five batches gets the original offsets, and
anything else is rejected. An unknown or expired producer may start at any sequence. After batches 0-4 and 5-9:

    10-12   appended
    5-9     duplicate: the response has the original offsets
    13-15   OUT_OF_ORDER_SEQUENCE_NUMBER

A transaction is ongoing until its marker is written. It is then unreplicated until the high watermark passes the
marker, which could still be truncated. The last stable offset is the start of the first ongoing or unreplicated
transaction.
"""

from __future__ import annotations

from collections.abc import Iterator

from msgspec import Struct
from msgspec.structs import replace

from fencepost.base.errors import ErrorCode, KafkaError
from fencepost.base.ids import NO_EPOCH, NO_OFFSET
from fencepost.base.limits import PRODUCER_BATCHES_REMEMBERED
from fencepost.protocol.records import BatchHeader, EndMarker, advance_sequence
from fencepost.protocol.records.header import SEQUENCE_MAX
from fencepost.server.storage.transaction_index import AbortedTransaction

NO_SEQUENCE = -1


class BatchSequence(Struct, frozen=True):
    """The sequence numbers and offsets of an appended batch. Both ranges are inclusive."""

    first_sequence: int
    first_offset: int
    last_offset: int
    timestamp: int

    @property
    def last_sequence(self) -> int:
        """The sequence number of the last record."""
        return advance_sequence(self.first_sequence, self.last_offset - self.first_offset)


class ProducerState:
    """A producer's epoch and its last five batches in one log, oldest first.

    `transaction_start` is the first offset of its ongoing transaction, or -1. `coordinator_epoch` is the epoch of the
    coordinator that wrote its last marker.
    """

    __slots__ = ("batches", "coordinator_epoch", "epoch", "last_timestamp", "transaction_start")

    def __init__(self, epoch: int) -> None:
        self.epoch = epoch
        self.batches: list[BatchSequence] = []
        self.last_timestamp = -1
        self.coordinator_epoch = NO_EPOCH
        self.transaction_start = NO_OFFSET

    @property
    def last_sequence(self) -> int:
        """The sequence number of the last record, or -1 if nothing was written in this epoch."""
        return self.batches[-1].last_sequence if self.batches else NO_SEQUENCE


class _PendingVerification(Struct, eq=False):
    """A pending check with the coordinator that a partition is in a transaction (Kafka: `VerificationStateEntry`).

    `bumps_epoch` is set if the producer's epoch is bumped with every transaction (KIP-890).
    """

    epoch: int
    first_sequence: int
    bumps_epoch: bool
    has_passed: bool = False
    """Whether the producer may start a transaction in this partition."""


class ProducerStates:
    """The producers of one log, by producer ID."""

    def __init__(self) -> None:
        self._states: dict[int, ProducerState] = {}
        self._ongoing: dict[int, int] = {}  # first offset -> producer ID, in offset order
        self._unreplicated: list[tuple[int, int]] = []  # (first offset, marker offset), in marker order
        self._verifications: dict[int, _PendingVerification] = {}  # by producer ID
        # Verifications that were already pending at the previous `expire`.
        self._old_verifications: dict[int, _PendingVerification] = {}

    def __len__(self) -> int:
        return len(self._states)

    def __iter__(self) -> Iterator[tuple[int, ProducerState]]:
        """Yield each producer ID with its state, in ID order."""
        return iter(sorted(self._states.items()))

    def get(self, producer_id: int) -> ProducerState | None:
        """Return a producer's state, or None if it is unknown."""
        return self._states.get(producer_id)

    def check(self, header: BatchHeader) -> BatchSequence | None:
        """Validate a producer's next batch. Returns the original batch for a duplicate, or None if it can be appended.

        A batch written by a coordinator has no sequence number. Raises KafkaError:

        - INVALID_PRODUCER_EPOCH if the log has a newer epoch of this producer.
        - OUT_OF_ORDER_SEQUENCE_NUMBER if the batch does not continue the previous one.
        - INVALID_TXN_STATE for a non-transactional batch during a transaction, or for the first batch of a transaction
          that has not been verified (see `begin_verification`).
        """
        state = self._states.get(header.producer_id)
        original = None if state is None else _find_duplicate(header, state)
        if original is not None:
            return original
        if header.is_transactional:
            self._require_verified(header, state)
        if state is None:
            self._check_first_sequence(header)
            return None
        epoch, first_sequence = header.producer_epoch, header.base_sequence
        if epoch < state.epoch:
            _raise_invalid_epoch(header.producer_id, epoch, state)
        if state.transaction_start >= 0 and not header.is_transactional:
            raise KafkaError(
                ErrorCode.INVALID_TXN_STATE,
                f"producer {header.producer_id} has a transaction open since offset {state.transaction_start}",
            )
        if first_sequence == NO_SEQUENCE:
            return None
        if epoch > state.epoch:
            if first_sequence != 0:
                _raise_out_of_order(header, f"a new epoch ({epoch} after {state.epoch}) must start with sequence 0")
            return None
        expected = (state.last_sequence + 1) & SEQUENCE_MAX
        if first_sequence != expected:
            _raise_out_of_order(header, f"expected {expected}")
        return None

    def update(self, header: BatchHeader) -> None:
        """Apply an appended batch. The header must have a producer ID and its final offsets."""
        state = self._states.get(header.producer_id)
        if state is None:
            state = self._states[header.producer_id] = ProducerState(header.producer_epoch)
        elif header.producer_epoch > state.epoch:
            state.epoch = header.producer_epoch
            state.batches = []
        state.last_timestamp = header.max_timestamp
        if header.is_control or header.producer_epoch < state.epoch:
            return
        if header.is_transactional and state.transaction_start < 0:
            state.transaction_start = header.base_offset
            self._verifications.pop(header.producer_id, None)
            self._ongoing[header.base_offset] = header.producer_id
        if header.base_sequence == NO_SEQUENCE:
            return
        batch = BatchSequence(header.base_sequence, header.base_offset, header.last_offset, header.max_timestamp)
        state.batches.append(batch)
        del state.batches[:-PRODUCER_BATCHES_REMEMBERED]

    def restore(self, producer_id: int, state: ProducerState) -> None:
        """Load a producer's state from a snapshot."""
        assert state.epoch > NO_EPOCH
        self._states[producer_id] = state
        if state.transaction_start >= 0:
            self._ongoing[state.transaction_start] = producer_id
            self._ongoing = dict(sorted(self._ongoing.items()))

    def drop_transaction(self, producer_id: int) -> None:
        """End an open transaction without a marker, because compaction has removed its batches."""
        state = self._states[producer_id]
        del self._ongoing[state.transaction_start]
        state.transaction_start = NO_OFFSET

    def keep_last_batches(self) -> None:
        """Reduce the state to what a snapshot holds: each producer's last batch, and no unreplicated transactions."""
        self._unreplicated.clear()
        for state in self._states.values():
            state.batches = [replace(batch, timestamp=state.last_timestamp) for batch in state.batches[-1:]]

    def expire(self, now_ms: int, expiration_ms: int) -> None:
        """Remove producers without a transaction that were idle for `expiration_ms` (producer.id.expiration.ms)."""
        oldest = now_ms - expiration_ms
        self._states = {
            id_: state
            for id_, state in self._states.items()
            if state.last_timestamp > oldest or state.transaction_start >= 0
        }
        self._expire_verifications()

    def _expire_verifications(self) -> None:
        """Remove verification state that is older than one expiration interval. A later batch is verified again."""
        for producer_id, guard in self._old_verifications.items():
            if self._verifications.get(producer_id) is guard:
                del self._verifications[producer_id]
        self._old_verifications = dict(self._verifications)

    # --- transactions -----------------------------------------------------------------------------

    @property
    def all_transactions_stable(self) -> bool:
        """Whether no transaction is ongoing or has an unreplicated marker."""
        return not self._ongoing and not self._unreplicated

    def stable_offset(self, high_watermark: int) -> int:
        """Return the last stable offset. Every transaction that starts below it has a replicated marker."""
        self.on_high_watermark_updated(high_watermark)
        stable = min(high_watermark, next(iter(self._ongoing))) if self._ongoing else high_watermark
        for first_offset, _ in self._unreplicated:
            stable = min(stable, first_offset)
        return stable

    def on_high_watermark_updated(self, high_watermark: int) -> None:
        """Remove the unreplicated transactions whose markers are now below the high watermark."""
        unreplicated = self._unreplicated
        while unreplicated and unreplicated[0][1] < high_watermark:
            del unreplicated[0]

    def open_transactions(self) -> list[tuple[int, int]]:
        """Return the producer ID and first offset of each open transaction, oldest first."""
        return [(producer_id, first_offset) for first_offset, producer_id in self._ongoing.items()]

    def has_ongoing_transaction(self, producer_id: int, epoch: int) -> bool:
        """Whether the producer has an ongoing transaction in this epoch, in which case no verification is needed."""
        state = self._states.get(producer_id)
        return state is not None and state.transaction_start >= 0 and state.epoch == epoch

    def check_marker(self, marker: EndMarker, is_strict: bool) -> None:
        """Validate a marker. Raises KafkaError: INVALID_PRODUCER_EPOCH or TRANSACTION_COORDINATOR_FENCED.

        With `is_strict`, the marker's epoch must be newer than that of the ongoing transaction (KIP-890), so that a
        delayed marker cannot end the next transaction.
        """
        state = self._states.get(marker.producer_id)
        if state is None:
            return
        is_delayed = is_strict and marker.producer_epoch == state.epoch and state.transaction_start >= 0
        if marker.producer_epoch < state.epoch or is_delayed:
            _raise_invalid_epoch(marker.producer_id, marker.producer_epoch, state)
        if marker.coordinator_epoch < state.coordinator_epoch:
            raise KafkaError(
                ErrorCode.TRANSACTION_COORDINATOR_FENCED,
                f"coordinator epoch {marker.coordinator_epoch} is older than the current {state.coordinator_epoch}",
            )

    def end(self, header: BatchHeader, marker: EndMarker, has_safeguards: bool = False) -> AbortedTransaction | None:
        """Apply an appended marker. Returns the aborted transaction, if it aborts one.

        In Kafka, a late duplicate of a marker also invalidates the verification of a later transaction.
        """
        self.update(header)
        state = self._states[marker.producer_id]
        state.coordinator_epoch = max(state.coordinator_epoch, marker.coordinator_epoch)
        if (verification := self._verifications.get(marker.producer_id)) is not None:
            is_next = verification.epoch == marker.producer_epoch
            is_protected = has_safeguards and verification.epoch > marker.producer_epoch
            if not (verification.bumps_epoch and (is_next or is_protected)):
                del self._verifications[marker.producer_id]
        first_offset, state.transaction_start = state.transaction_start, NO_OFFSET
        if first_offset < 0:
            return None
        del self._ongoing[first_offset]
        self._unreplicated.append((first_offset, header.base_offset))
        if marker.is_commit:
            return None
        stable = next(iter(self._ongoing), header.next_offset)
        return AbortedTransaction(marker.producer_id, first_offset, header.base_offset, stable)

    def begin_verification(
        self,
        producer_id: int,
        epoch: int = NO_EPOCH,
        first_sequence: int = NO_SEQUENCE,
        *,
        bumps_epoch: bool = False,
    ) -> object:
        """Start verifying a producer's transaction, and return the guard for `complete_verification`.

        A marker that arrives meanwhile invalidates the guard, because a batch appended after it would start a hanging
        transaction (KIP-890). `epoch` and `first_sequence` are those of the batch to append, if it has them.

        With `bumps_epoch`, the previous transaction's marker has the next transaction's epoch, so it leaves the guard
        valid.
        """
        verification = self._verifications.setdefault(
            producer_id, _PendingVerification(epoch, first_sequence, bumps_epoch)
        )
        if epoch > verification.epoch or (epoch == verification.epoch and first_sequence < verification.first_sequence):
            verification.epoch, verification.first_sequence = epoch, first_sequence
        return verification

    def complete_verification(self, producer_id: int, guard: object) -> bool:
        """Allow the producer to start a transaction. Returns False if a marker has invalidated the guard."""
        verification = self._verifications.get(producer_id)
        if verification is None or verification is not guard:
            return False
        verification.has_passed = True
        return True

    def _check_first_sequence(self, header: BatchHeader) -> None:
        """Reject a new producer's batch if an earlier batch is still waiting for verification.

        Otherwise the retry of the earlier batch would be rejected as out of order (Kafka: `VerificationStateEntry`).
        """
        verification = self._verifications.get(header.producer_id)
        if verification is None:
            return
        if header.base_sequence > verification.first_sequence >= 0:
            _raise_out_of_order(header, f"{verification.first_sequence} was sent before and is still missing")
        if verification.bumps_epoch and header.base_sequence > 0:
            _raise_out_of_order(header, "the first batch of an epoch must have sequence 0")

    def _require_verified(self, header: BatchHeader, state: ProducerState | None) -> None:
        """Reject a transactional batch unless its transaction has passed verification or is already ongoing."""
        verification = self._verifications.get(header.producer_id)
        if verification is not None and verification.has_passed:
            return
        if self.has_ongoing_transaction(header.producer_id, header.producer_epoch):
            return
        if state is not None and header.producer_epoch < state.epoch:
            _raise_invalid_epoch(header.producer_id, header.producer_epoch, state)
        raise KafkaError(
            ErrorCode.INVALID_TXN_STATE, f"producer {header.producer_id} has no ongoing transaction in this partition"
        )


def _find_duplicate(header: BatchHeader, state: ProducerState) -> BatchSequence | None:
    """Return the retained batch with the same epoch and sequence numbers, if any."""
    if header.producer_epoch != state.epoch or header.base_sequence == NO_SEQUENCE:
        return None
    for batch in state.batches:
        if batch.first_sequence == header.base_sequence and batch.last_sequence == header.last_sequence:
            return batch
    return None


def _raise_invalid_epoch(producer_id: int, epoch: int, state: ProducerState) -> None:
    raise KafkaError(
        ErrorCode.INVALID_PRODUCER_EPOCH,
        f"producer {producer_id} has epoch {epoch}, older than the current {state.epoch}",
    )


def _raise_out_of_order(header: BatchHeader, reason: str) -> None:
    raise KafkaError(
        ErrorCode.OUT_OF_ORDER_SEQUENCE_NUMBER,
        f"producer {header.producer_id} sent a batch with sequence {header.base_sequence}: {reason}",
    )
