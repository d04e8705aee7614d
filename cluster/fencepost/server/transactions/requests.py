"""Version-independent requests and responses of the transaction coordinator."""

from __future__ import annotations

from collections.abc import Sequence

from msgspec import Struct

from fencepost.base.errors import ErrorCode
from fencepost.base.ids import NO_EPOCH, TopicPartition
from fencepost.server.transactions.transaction import NO_PRODUCER_ID, Transaction


class TransactionSettings(Struct, frozen=True):
    """The configs that transactions go by. Times in milliseconds."""

    id_expiration_ms: int = 604_800_000


class InitRequest(Struct, frozen=True):
    """InitProducerId. `producer_id` and `epoch` are those of a producer that wants its epoch raised (KIP-360), or -1.

    `spare_producer_id` is an unused id, for the case that one is needed. `transaction_version` is the cluster's.
    """

    transactional_id: str
    timeout_ms: int
    producer_id: int = NO_PRODUCER_ID
    epoch: int = NO_EPOCH
    spare_producer_id: int = NO_PRODUCER_ID
    transaction_version: int = 2


class AddRequest(Struct, frozen=True):
    """AddPartitionsToTxn or AddOffsetsToTxn. `client_version` as in `EndRequest`."""

    transactional_id: str
    producer_id: int
    epoch: int
    partitions: Sequence[TopicPartition]
    client_version: int = 0


class EndRequest(Struct, frozen=True):
    """EndTxn. `client_version` is 2 for a producer that changes its epoch with every transaction (KIP-890), else 0."""

    transactional_id: str
    producer_id: int
    epoch: int
    is_commit: bool
    client_version: int = 0
    spare_producer_id: int = NO_PRODUCER_ID


class TransactionResponse(Struct, frozen=True):
    """The answer to InitProducerId and EndTxn. `ending`: its markers are to be written now."""

    error: ErrorCode
    producer_id: int = NO_PRODUCER_ID
    epoch: int = NO_EPOCH
    ending: Transaction | None = None
