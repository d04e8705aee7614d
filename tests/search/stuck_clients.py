"""Recognizes the clients that would be stuck on Apache Kafka too. Any other client that is stuck fails its seed.

`tests/parity/stuck_clients` shows each pattern on Kafka. A pattern needs the events of its cause and of its symptom.
"""

from __future__ import annotations

from collections.abc import Sequence

from fencepost.analysis.cluster.incarnations import with_incarnations
from fencepost.base.trace.clients import ProduceCompleted, RecordsFetched, RequestFailed
from fencepost.base.trace.events import BatchAppended, FeatureApplied, NodeFaulted, PartitionMetadataApplied, Traced
from fencepost.base.trace.groups import GroupAssigned, JoinRequested, OffsetFetched
from fencepost.base.trace.selection import select
from fencepost.base.trace.transactions import TransactionStateChanged
from fencepost.base.trace.waits import WorkloadEnded

CLIENTS_RECOVER = "clients-recover"

_JOIN_TIMEOUT_MARGIN_MS = 5_000


def stuck_as_on_kafka(trace: Sequence[Traced]) -> list[str]:
    """Return the clients that did not recover, and show a known pattern."""
    problems = {traced.node: traced.event.problem for traced in select(trace, WorkloadEnded)}
    stuck = [client for client, problem in problems.items() if problem]
    return [client for client in stuck if any(shows(client, trace) for shows in PATTERNS)]


def retries_an_overtaken_batch(client: str, trace: Sequence[Traced]) -> bool:
    """Whether a producer still retries a batch that precedes the first one that its partition acknowledged."""
    first_acknowledged, latest = {}, {}
    for traced, incarnation in with_incarnations(trace, ProduceCompleted):
        event = traced.event
        if event.client == client:
            producer_in_log = event.topic, event.partition, incarnation, event.producer_id
            latest[event.topic, event.partition] = producer_in_log, event
            if event.error == "NONE":
                first_acknowledged.setdefault(producer_in_log, event)
    return any(
        retry.error == "OUT_OF_ORDER_SEQUENCE_NUMBER"
        and (first := first_acknowledged.get(producer_in_log)) is not None
        and first.producer_epoch == retry.producer_epoch
        and first.base_sequence > retry.base_sequence
        for producer_in_log, retry in latest.values()
    )


def awaits_a_lost_join(client: str, trace: Sequence[Traced]) -> bool:
    """Whether a classic member's last JoinGroup went to a broker that then lost power, and has not timed out yet."""
    own = [one for one in select(trace, JoinRequested, GroupAssigned) if one.event.client == client]
    if not own or not isinstance((join := own[-1]).event, JoinRequested):
        return False
    timeout_us = 1000 * (join.event.rebalance_timeout_ms + _JOIN_TIMEOUT_MARGIN_MS)
    lost_power = any(
        (one.event.target, one.event.state) == (join.node, "powered-off") and one.time_us >= join.time_us
        for one in select(trace, NodeFaulted)
    )
    return lost_power and trace[-1].time_us < join.time_us + timeout_us


def awaits_an_epoch_of_a_deleted_topic(client: str, trace: Sequence[Traced]) -> bool:
    """Whether a member resumed at a position in a deleted topic, whose leader epoch the new topic has not reached."""
    epochs, resumed, batches = {}, {}, []
    kinds = PartitionMetadataApplied, BatchAppended, OffsetFetched, RecordsFetched
    for traced, incarnation in with_incarnations(trace, *kinds):
        event = traced.event
        partition = event.topic, event.partition
        match event:
            case PartitionMetadataApplied():
                epochs[partition] = max(epochs.get(partition, (0, 0)), (incarnation, event.leader_epoch))
            case BatchAppended():
                batches.append((partition, incarnation, event))
            case OffsetFetched() if event.client == client:
                resumed[partition] = event.offset
            case RecordsFetched() if event.client == client:
                resumed.pop(partition, None)
    for partition, incarnation, batch in batches:
        newest_incarnation, newest_epoch = epochs[partition]
        resumed_after_it = batch.base_offset < resumed.get(partition, -1) <= batch.last_offset + 1
        if resumed_after_it and incarnation < newest_incarnation and batch.leader_epoch > newest_epoch:
            return True
    return False


def needs_a_disabled_transaction_version(client: str, trace: Sequence[Traced]) -> bool:
    """Whether a producer was rejected after transaction.version was lowered to 0, which cannot store its state.

    If the coordinator's own write failed, such as the completion of a commit, the producer sees only
    CONCURRENT_TRANSACTIONS. `tests/parity/coordinators/transaction-version-is-lowered.yaml` shows this one on Kafka.
    """
    was_lowered = is_rejected = is_pending = False
    for traced in select(trace, FeatureApplied, RequestFailed, TransactionStateChanged):
        match traced.event:
            case FeatureApplied(name="transaction.version", level=level, metadata_offset=offset):
                # A cluster stores its initial levels before it has any topic.
                was_lowered = level == 0 and any(
                    one.event.metadata_offset < offset for one in select(trace, PartitionMetadataApplied)
                )
            case RequestFailed(error="UNSUPPORTED_VERSION") if traced.event.client == client:
                is_rejected = was_lowered
            case RequestFailed(error="CONCURRENT_TRANSACTIONS") if traced.event.client == client:
                is_pending = was_lowered
            case TransactionStateChanged() if traced.event.transactional_id == client:
                is_pending = False
    return is_rejected or is_pending


PATTERNS = (
    retries_an_overtaken_batch,
    awaits_a_lost_join,
    awaits_an_epoch_of_a_deleted_topic,
    needs_a_disabled_transaction_version,
)
