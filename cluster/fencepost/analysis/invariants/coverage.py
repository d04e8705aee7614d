"""Find the clients in a check's scope that left no evidence. One client's records prove nothing about another."""

from __future__ import annotations

from collections import Counter, defaultdict
from collections.abc import Callable, Iterator

from fencepost.analysis.clients.ledger import LedgerBatch
from fencepost.analysis.clients.remedies import how_to_report
from fencepost.analysis.cluster.built_in import is_built_in
from fencepost.analysis.logs.connections import ObservedConnection
from fencepost.analysis.outcomes.accounting.processing import processing_orders
from fencepost.analysis.outcomes.evidence import Consumption, Evidence
from fencepost.base.plain_text import shown
from fencepost.base.trace.clients import LoginFailed, RequestFailed
from fencepost.base.trace.groups import JoinRequested
from fencepost.base.trace.selection import select

_PRODUCER_APIS = ("Produce", "InitProducerId", "AddPartitionsToTxn")
_GROUP_ERRORS = ("GROUP_AUTHORIZATION_FAILED", "INCONSISTENT_GROUP_PROTOCOL", "INVALID_SESSION_TIMEOUT")
_RETRIED_LOOKUPS = 3
"""A producer retries the lookup of a missing topic, whereas an admin client that tests for one does not."""


def consumption_in_scope(evidence: Evidence) -> list[Consumption]:
    """Return the groups' outcomes in the partitions that a check covers."""
    return [
        part for part in evidence.consumption if evidence.scope.includes(part.topic, part.clients, part.records.group)
    ]


def unacknowledged_producers(evidence: Evidence) -> Iterator[str]:
    """Describe each user client that tried to write, and has no acknowledged record.

    A check that no acknowledged record was lost would prove nothing about such a client.
    """
    transactions = evidence.ledger.transactions
    for batch in evidence.observed:
        names = evidence.ledger.connections.names(batch.connection)
        if batch.event.acks == 0 and evidence.scope.includes(batch.event.topic, names):
            yield f"{shown(batch.event.client)} writes to {batch.event.topic} with acks=0, so nothing is acknowledged"

    def is_acknowledged(batch: LedgerBatch) -> bool:
        """Whether a batch was acknowledged, and its transaction, if any, is neither aborted nor undecided."""
        is_uncommitted = transactions.decision(batch) is False or transactions.is_undecided(batch)
        return batch.acknowledged_us is not None and not is_uncommitted

    yield from _producers_without(evidence, "acknowledged", is_acknowledged)


def producers_without_records(evidence: Evidence) -> Iterator[str]:
    """Describe each user client that tried to write, and has no record in a log."""
    return _producers_without(evidence, "stored", lambda batch: bool(evidence.ledger.transactions.is_visible(batch)))


def idle_groups(evidence: Evidence) -> Iterator[str]:
    """Describe each group about which a check has no evidence, so that it cannot pass for that group.

    Such a group has finished no record although it should have, was assigned no partition, or had its requests
    rejected. Each `part` is one group's outcomes in one partition.
    """
    done: Counter[str] = Counter()
    pending: Counter[str] = Counter()
    parts = consumption_in_scope(evidence)
    for part in parts:
        done[part.records.group] += part.done
        # The records from before a group subscribed were not meant for it.
        pending[part.records.group] += part.records.missed - part.records.before_subscription
    scope, reads = evidence.scope, evidence.ledger.reads
    active = {cursor.group for cursors in reads.cursors.values() for cursor in cursors.values() if cursor.is_active}
    for part in parts:
        group = part.records.group
        is_active_application = group in active and not part.is_built_in
        should_have_records = pending[group] > 0 or is_active_application
        if should_have_records and not done[group]:
            yield f"group {shown(group)} has {part.records.verb} no record"
    if scope.topic:  # the groups below have no partition, so they concern only a check of all topics
        return
    with_partitions = {part.records.group for part in evidence.consumption}
    for traced in select(evidence.trace, JoinRequested):
        event = traced.event
        is_user = traced.time_us >= evidence.since_us and _is_user(evidence, event.client)
        is_unassigned = is_user and event.group not in with_partitions
        if is_unassigned and scope.includes(clients=(event.client,), group=event.group):
            yield f"group {shown(event.group)} was assigned no partition"
    if not scope.group:
        consumers = {client for part in evidence.consumption for client in part.clients}
        yield from _rejected_clients(evidence, consumers, lambda error: error.error in _GROUP_ERRORS)


def of_fetches(fact: str, evidence: Evidence) -> str:
    """State what holds for the fetches of a checked group that does not report what it processes.

    Brokers see only fetches. A built-in consumer always reports its processing, but a user's group may not.
    """
    groups = (
        part.records.group
        for part in consumption_in_scope(evidence)
        if not (part.records.is_reported or part.is_built_in)
    )
    group = next(groups, None)
    return "" if group is None else f"Group {shown(group)} {fact}. To check processing, {how_to_report(group)}"


def without_order(evidence: Evidence) -> Iterator[str]:
    """Describe the clients about which a check of order has no evidence, so that it cannot pass for them.

    That is each producer without a stored record, and the group that the check names if it has reported no processing.
    """
    yield from producers_without_records(evidence)
    group = evidence.scope.group
    parts = consumption_in_scope(evidence)
    if group and not any(part.records.is_reported and part.done for part in parts):
        yield f"no consumer group {shown(group)} has reported its processing: {how_to_report(group)}"


def unreported_order(evidence: Evidence) -> str:
    """Return the extent of a check of order, or an empty string.

    If a checked group does not report its processing, only the order in the log is known. Otherwise the text is about
    a failed send that was not repeated, if there is one.
    """
    for part in consumption_in_scope(evidence):
        group = part.records.group
        # A built-in consumer always reports what it processes. A user's group does so only if it was set up to.
        if not (part.records.is_reported or part.is_built_in):
            return f"The log has each key's records in order. To check processing, {how_to_report(group)}"
    return _failure_without_resend(evidence)


def unordered_processing(evidence: Evidence) -> str:
    """Return the extent of a check of the log's order, or an empty string.

    That check can pass although a group processed a partition in another order, so the text says if one did.
    Otherwise it is about a failed send that was not repeated, if there is one.
    """
    for order in processing_orders(evidence):
        if evidence.scope.includes(order.key.topic) and not order.follows_log:
            fact = f"group {shown(order.group)} processed {order.key} in another order"
            return f"The log is in order, but {fact}. To check processing, add per-key-order"
    return _failure_without_resend(evidence)


def _failure_without_resend(evidence: Evidence) -> str:
    """Say so if a send failed, and no send with the same key and value followed.

    A resend with another value is a new record, whose place in the order is that of its own send.
    """
    for send in evidence.sent.abandoned:
        if evidence.scope.includes(send.partition.topic, (send.producer.client_id, send.producer.host)):
            return f"A send to {shown(send.partition.topic)} failed, and none with the same key and value followed"
    return ""


def _producers_without(evidence: Evidence, what: str, qualifies: Callable[[LedgerBatch], bool]) -> Iterator[str]:
    """Describe the producers that tried to write, and have no batch that `qualifies`.

    `what` is the word for such a batch in the text, such as "acknowledged". Several instances may share a client ID, so
    each client ID, host and topic needs a qualifying batch of its own, or one on a connection that it used.

    Even then, one instance may have none. That shows as a connection without a qualifying batch that was open beside
    all those that have one, and so cannot belong to the same instance.
    """
    attempts = _write_attempts(evidence)
    batches = [batch for batch in evidence.observed if qualifies(batch)]
    writers_with_record = {(batch.event.client, batch.connection.host, batch.event.topic) for batch in batches}
    connections_with_record = {batch.connection for batch in batches}
    names = evidence.ledger.connections.names
    for (client, host, topic), connections in attempts.items():
        if not any(evidence.scope.includes(topic, names(connection)) for connection in connections):
            continue
        with_record = connections & connections_with_record
        if (client, host, topic) not in writers_with_record and not with_record:
            yield f"no record that {shown(client)} sent to {shown(topic)} was {what}"
        elif _has_other_instance(connections - with_record, with_record):
            yield f"no record that one instance of {shown(client)} sent to {shown(topic)} was {what}"

    # A client that never got as far as a batch has no topic, so it concerns only a check of all topics.
    if not evidence.scope.topic:
        writers = {client for client, _, _ in attempts}
        waiting = _waiting_for_a_topic(evidence)

        def is_fatal(error: RequestFailed) -> bool:
            """Whether an error can keep a producer from ever sending a batch."""
            is_waiting = _is_topic_missing(error) and error.client in waiting
            return is_waiting or error.api in _PRODUCER_APIS or error.error.endswith("AUTHORIZATION_FAILED")

        yield from _rejected_clients(evidence, writers, is_fatal)


def _write_attempts(evidence: Evidence) -> dict[tuple[str, str, str], set[ObservedConnection]]:
    """Return the connections over which users' clients tried to write, by client ID, host and topic."""
    writes = evidence.ledger.writes
    attempts: defaultdict[tuple[str, str, str], set[ObservedConnection]] = defaultdict(set)
    for batch in evidence.observed:
        attempts[batch.event.client, batch.connection.host, batch.event.topic].add(batch.connection)
    for rejection in writes.rejections:
        client, topic = rejection.event.client, rejection.event.topic
        # A client is `observed` if only the brokers report its records, unlike a built-in one.
        if rejection.arrived_us >= evidence.since_us and writes.is_observed(client, topic):
            attempts[client, rejection.connection.host, topic].add(rejection.connection)
    return attempts


def _has_other_instance(candidates: set[ObservedConnection], known: set[ObservedConnection]) -> bool:
    """Whether one of the `candidates` cannot belong to the same client as any of the `known` connections."""
    return bool(known) and any(all(candidate.is_other_instance(other) for other in known) for candidate in candidates)


def _is_topic_missing(error: RequestFailed) -> bool:
    return (error.api, error.error) == ("Metadata", "UNKNOWN_TOPIC_OR_PARTITION")


def _waiting_for_a_topic(evidence: Evidence) -> set[str]:
    """Return the clients that kept looking up a missing topic, and joined no group. They never send a batch."""
    lookups: Counter[str] = Counter()
    members: set[str] = set()
    for traced in select(evidence.trace, RequestFailed, JoinRequested):
        event = traced.event
        if isinstance(event, JoinRequested):
            members.add(event.client)
        elif isinstance(event, RequestFailed) and traced.time_us >= evidence.since_us and _is_topic_missing(event):
            lookups[event.client] += 1
    return {client for client, count in lookups.items() if count >= _RETRIED_LOOKUPS} - members


def _rejected_clients(
    evidence: Evidence, working: set[str], is_fatal: Callable[[RequestFailed], bool]
) -> Iterator[str]:
    """Describe each user client that could not log in or got a fatal error, and never wrote or read a record.

    The `working` clients are skipped, because the caller accounts for them.
    """
    model = evidence.ledger.timeline.model
    for traced in select(evidence.trace, LoginFailed, RequestFailed):
        event = traced.event
        assert isinstance(event, LoginFailed | RequestFailed)
        if traced.time_us < evidence.since_us or event.client in working or not _is_user(evidence, event.client):
            continue
        seen = model.observed.get(event.client)
        is_in_scope = evidence.scope.includes(clients=(event.client, *(seen.owners if seen else ())))
        if is_in_scope and not (seen and (seen.acked or seen.consumed)):
            if isinstance(event, LoginFailed):
                yield f"{shown(event.client)} could not log in"
            elif is_fatal(event):
                yield f"{shown(event.client)} got {event.error} from {event.api}, and has no record"


def _is_user(evidence: Evidence, client: str) -> bool:
    return not is_built_in(evidence.ledger.timeline.model, client)
