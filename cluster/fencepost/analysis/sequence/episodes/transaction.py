"""A transaction, from its first request to the markers of its commit or abort."""

from __future__ import annotations

from math import inf

from fencepost.analysis.sequence.conversation import Conversation
from fencepost.analysis.sequence.episodes.episode import (
    FAULT_EVENTS,
    Episode,
    Events,
    choose,
    last_delivered,
    partition_of,
    some,
    with_responses,
)
from fencepost.analysis.sequence.query import Query, QueryError
from fencepost.base.trace.selection import select
from fencepost.base.trace.transactions import TransactionEnded, TransactionStateChanged
from fencepost.protocol.capture.message import CapturedMessage

_OPENING_APIS = ("Produce", "AddPartitionsToTxn", "AddOffsetsToTxn", "TxnOffsetCommit")
_APIS = (*_OPENING_APIS, "AddPartitions", "EndTxn", "InitProducerId")
_OUTCOMES = {"CompleteCommit": "commits", "CompleteAbort": "aborts"}


def transactions(conversation: Conversation) -> dict[str, list[Events]]:
    """Return the state changes of each transaction, by transactional ID."""
    by_id: dict[str, list[Events]] = {}
    ongoing: dict[str, Events] = {}
    for traced in select(conversation.trace, TransactionStateChanged):
        name, state = traced.event.transactional_id, traced.event.state
        if name in ongoing:
            ongoing[name].append(traced)
            if state in _OUTCOMES:
                del ongoing[name]
        elif state == "Ongoing":
            ongoing[name] = [traced]
            by_id.setdefault(name, []).append(ongoing[name])
    return by_id


def transaction_episode(conversation: Conversation, query: Query) -> Episode:
    """Return a transaction, by default one that commits. Raises QueryError."""
    name, by_id = query.subject, transactions(conversation)
    if name not in by_id:
        raise QueryError(f"No transaction of {name} was observed. Transactional IDs that had one: {some(by_id)}.")
    commits = [transaction for transaction in by_id[name] if transaction[-1].event.state == "CompleteCommit"]
    changes = choose(conversation, query, commits if commits and query.from_us is None else by_id[name], "transaction")
    first, last = changes[0], changes[-1]
    producer_id = first.event.producer_id
    is_complete = last.event.state in _OUTCOMES
    end_us = last.time_us if is_complete else inf
    decided_us = next((change.time_us for change in changes if change.event.state != "Ongoing"), inf)

    def is_of_transaction(message: CapturedMessage) -> bool:
        if message.fields is None:  # a Produce could be any producer's
            return message.api != "Produce" and last.node in (message.source, message.target)
        if message.api == "WriteMarkers":
            return bool(message.field("producer_id") == producer_id)
        return name in (message.field("transactional_id"), message.field("v3_and_below_transactional_id"))

    opening = last_delivered(conversation, first.time_us, _OPENING_APIS, is_of_transaction)
    start_us = (opening[0] if opening else first).time_us
    messages = [
        *conversation.messages.between(start_us, decided_us, _APIS),
        *conversation.messages.between(decided_us, end_us, ("WriteMarkers",)),
    ]
    ended = conversation.events(first.time_us, end_us, TransactionEnded)
    markers = [marker for marker in ended if marker.event.producer_id == producer_id]
    title = f"The transaction of {name} has not ended."
    if is_complete:
        partitions = some(partition_of(marker.event) for marker in markers)
        title = f"{last.node} {_OUTCOMES[last.event.state]} the transaction of {name}, with markers in {partitions}."
    events = [*conversation.events(start_us, end_us, *FAULT_EVENTS), *markers, *changes]
    own = with_responses(conversation, filter(is_of_transaction, messages))
    return Episode.of(title, own, events, is_complete=is_complete)
