"""The transaction coordinator's state machine and its records."""

from fencepost.server.transactions.requests import (
    AddRequest,
    EndRequest,
    InitRequest,
    TransactionResponse,
    TransactionSettings,
)
from fencepost.server.transactions.rules import EPOCH_PER_TRANSACTION
from fencepost.server.transactions.shard import TransactionShard
from fencepost.server.transactions.states import TransactionState
from fencepost.server.transactions.transaction import Transaction

__all__ = [
    "EPOCH_PER_TRANSACTION",
    "AddRequest",
    "EndRequest",
    "InitRequest",
    "Transaction",
    "TransactionResponse",
    "TransactionSettings",
    "TransactionShard",
    "TransactionState",
]
