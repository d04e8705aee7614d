"""ListTransactions (API 66), versions 0 to 2: the transactional IDs that this broker coordinates (KIP-664).

Filters select by state, producer ID, duration (version 1, KIP-994), and a regular expression that must match the whole
ID (version 2, KIP-1152). An invalid expression gets INVALID_REGULAR_EXPRESSION, and unknown state names are echoed in
the response. While any shard is loading, the error is COORDINATOR_LOAD_IN_PROGRESS, because the list would be
incomplete.
"""

from __future__ import annotations

from collections.abc import Callable

from fencepost.base.errors import KafkaError
from fencepost.protocol.wire import Fields, Message
from fencepost.server.broker.context import BrokerContext
from fencepost.server.regexes import check_regex, matching
from fencepost.server.transactions import Transaction, TransactionState

NO_DURATION = -1

_STATES = [state.value for state in TransactionState]


def handle(context: BrokerContext, version: int, message: Message) -> Fields:
    unknown = [name for name in message.state_filters if name not in _STATES]
    try:
        pattern: str | None = getattr(message, "transactional_id_pattern", None)
        if pattern:
            check_regex("TransactionalIdPattern", pattern)
        passes = _filter(context, message)
        transactions = [
            transaction
            for shard in context.transactions.shards()
            for transaction in shard.listed()
            if passes(transaction)
        ]
    except KafkaError as error:
        return {"error_code": error.code}
    if pattern:
        named = frozenset(matching(pattern, (transaction.transactional_id for transaction in transactions)))
        transactions = [transaction for transaction in transactions if transaction.transactional_id in named]
    return {
        "unknown_state_filters": unknown,
        "transaction_states": [
            {
                "transactional_id": transaction.transactional_id,
                "producer_id": transaction.producer_id,
                "transaction_state": transaction.state.value,
            }
            for transaction in sorted(transactions, key=lambda listed: listed.transactional_id)
        ],
    }


def _filter(context: BrokerContext, message: Message) -> Callable[[Transaction], bool]:
    """Return a predicate for the state, producer ID and duration filters."""
    duration_ms: int = getattr(message, "duration_filter", NO_DURATION)
    begun_before_ms = context.clock.wall_ms() - duration_ms

    def passes(transaction: Transaction) -> bool:
        if message.state_filters and transaction.state.value not in message.state_filters:
            return False
        if message.producer_id_filters and transaction.producer_id not in message.producer_id_filters:
            return False
        # As in Kafka, this includes IDs that never started a transaction.
        return duration_ms < 0 or transaction.start_ms < begun_before_ms

    return passes
