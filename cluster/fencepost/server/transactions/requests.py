"""Version-independent requests and responses of the transaction coordinator."""

from __future__ import annotations

from collections.abc import Sequence

from msgspec import Struct

from fencepost.base.errors import ErrorCode
from fencepost.base.ids import NO_EPOCH, TopicPartition
from fencepost.server.transactions.transaction import NO_PRODUCER_ID, Transaction


class TransactionSettings(Struct, frozen=True):
    """The transaction coordinator's configs."""

    id_expiration_ms: int = 604_800_000


class InitRequest(Struct, frozen=True):
    """An InitProducerId request. `producer_id` and `epoch` are set to bump an existing epoch (KIP-360), or else -1.

    `spare_producer_id` is an unused ID, in case one is needed. `transaction_version` is the cluster's.
    """

    transactional_id: str
    timeout_ms: int
    producer_id: int = NO_PRODUCER_ID
    epoch: int = NO_EPOCH
    spare_producer_id: int = NO_PRODUCER_ID
    transaction_version: int = 2


class AddRequest(Struct, frozen=True):
    """An AddPartitionsToTxn or AddOffsetsToTxn request. See `EndRequest` for `client_version`."""

    transactional_id: str
    producer_id: int
    epoch: int
    partitions: Sequence[TopicPartition]
    client_version: int = 0


class EndRequest(Struct, frozen=True):
    """An EndTxn request. `client_version` is 2 if every transaction bumps the epoch (KIP-890), and otherwise 0."""

    transactional_id: str
    producer_id: int
    epoch: int
    is_commit: bool
    client_version: int = 0
    spare_producer_id: int = NO_PRODUCER_ID


class TransactionResponse(Struct, frozen=True):
    """The result of a coordinator request. `ending` is a transaction whose markers must now be written."""

    error: ErrorCode
    producer_id: int = NO_PRODUCER_ID
    epoch: int = NO_EPOCH
    ending: Transaction | None = None
