"""What makes a broker return a retriable error. A client that retries waits for that, and not for its own backoff.

Each function returns an obstacle only while the trace shows that it lasts. An error without one here, such as that of
a fetch session, ends with the client's next request. If it recurs all the same, `of_request` names the error itself.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator
from typing import Any

from fencepost.analysis.account import faults
from fencepost.analysis.account.link import Config
from fencepost.analysis.account.of_partition import Partition, coordinator_wait, quorum_wait
from fencepost.analysis.account.of_topic import creation_wait
from fencepost.analysis.account.reason import Now, Reason, between
from fencepost.analysis.account.run import IndexedRun
from fencepost.analysis.outages.outage import OFFSETS_TOPIC
from fencepost.base.ids import TRANSACTION_TOPIC, TopicPartition
from fencepost.base.trace.clients import ProduceAppended, ProduceCompleted, RequestFailed
from fencepost.base.trace.events import PartitionMetadataApplied, Traced, TraceEvent
from fencepost.base.trace.groups import TxnOffsetCommitted, TxnOffsetResolved
from fencepost.base.trace.transactions import TransactionStateChanged, TransactionTimedOut

_Error = Traced[RequestFailed]


def obstacle_behind(partition: Partition, now: Now, error: _Error) -> Reason | None:
    """Return what would make a broker reject a retry now. `partition` is the one that the client waits for."""
    find = None if error.event.injected else _OBSTACLES.get(error.event.error)
    return find(partition, now, error) if find else None


def repetition(partition: Partition, error: _Error) -> Reason:
    """Return the wait for a broker whose next response has the same error, with what the error itself shows."""
    run, event, broker = partition.run, error.event, error.node
    meaning, names = ("", ()) if event.injected else _MEANINGS.get(event.error, ("", ()))
    detail = f"{event.api} with {event.error}" + (f", because {meaning}" if meaning else "")
    configs = run.broker_configs(broker, error.time_us, *names)
    reason = Reason("rejected-again", event.client, configs=configs, detail=detail, evidence=(error,))
    return reason if event.injected else reason.because(partition.controller_faults(Now(error.time_us, 0), broker))


def conflicting_configs(run: IndexedRun, error: _Error) -> tuple[Config, ...]:
    """Return the client's config that a broker has rejected, and the broker's limit for it."""
    if error.event.injected or error.event.error != "INVALID_TRANSACTION_TIMEOUT":
        return ()
    limit = run.broker_configs(error.node, error.time_us, "transaction.max.timeout.ms")
    return (*run.client_configs(error.event.client, "transaction.timeout.ms"), *limit)


def _of_coordinator(partition: Partition, now: Now, error: _Error) -> Reason | None:
    """Only a built-in client shows which coordinators it needs. Another may need any topic that is missing."""
    run = partition.run
    workload = run.workload(error.event.client, error.time_us)
    keys = {TRANSACTION_TOPIC: workload.transactional_id, OFFSETS_TOPIC: error.event.group or workload.group}
    if any(keys.values()):
        waits = (coordinator_wait(run, now, topic, key) for topic, key in keys.items() if key)
    else:
        waits = (creation_wait(run, now, topic) for topic in keys)
    return next(filter(None, waits), None)


def _of_loading(partition: Partition, now: Now, error: _Error) -> Reason | None:
    """A broker also returns this error while it waits for the controller to give it producer IDs."""
    needs_controller = error.event.api == "InitProducerId"
    return _of_coordinator(partition, now, error) or (quorum_wait(partition.run, now) if needs_controller else None)


def _of_partition(partition: Partition, now: Now, error: _Error) -> Reason | None:
    return partition.any_wait(now)


def _of_replicas(partition: Partition, now: Now, error: _Error) -> Reason | None:
    """A leader also returns this error if it cannot verify a transaction with its coordinator."""
    is_transactional = bool(partition.run.workload(error.event.client, error.time_us).transactional_id)
    return partition.min_isr_wait(now) or (_of_coordinator(partition, now, error) if is_transactional else None)


def _of_disk(partition: Partition, now: Now, error: _Error) -> Reason | None:
    causes = faults.disk_failure(partition.run, now, error.node)
    if not causes or partition.leader(now) != error.node:
        return None
    return Reason("failed-disk", error.node, partitions=partition.names, evidence=(error,)).because(causes)


def _of_unknown_topic(partition: Partition, now: Now, error: _Error) -> Reason | None:
    run, topic = partition.run, partition.key.topic
    if topic not in error.event.topics or now.last(run.of(PartitionMetadataApplied, topic=topic)):
        return None
    flags = run.broker_flags(error.node, error.time_us, "auto.create.topics.enable")
    if disabled := tuple(flag for flag in flags if flag.value == "false"):
        return Reason("no-topic", topic, configs=disabled, evidence=(error,))
    return creation_wait(run, now, topic)


def _of_previous_transaction(partition: Partition, now: Now, error: _Error) -> Reason | None:
    """A transaction ends only when each of its partitions has committed a marker."""
    run = partition.run
    name = run.workload(error.event.client, error.time_us).transactional_id
    states = now.past(run.of(TransactionStateChanged, transactional_id=name))
    if not states or not states[-1].event.state.startswith("Prepare"):
        return None
    ends_us = [state.time_us for state in states if state.event.state.startswith("Complete")]
    batches = now.past(run.of(ProduceAppended, transactional_id=name), max(ends_us, default=0))
    for key in dict.fromkeys(TopicPartition(batch.event.topic, batch.event.partition) for batch in batches):
        if reason := Partition(run, key).any_wait(now):
            held = Reason("marker-held", error.event.client, partitions=(str(key),), evidence=(states[-1],))
            return reason.because([held])
    return _of_coordinator(partition, now, error)


def _of_pending_offsets(partition: Partition, now: Now, error: _Error) -> Reason | None:
    """A member gets no position while an open transaction has an offset of its group."""
    run = partition.run
    group = run.workload(error.event.client, error.time_us).group
    pending: dict[int, Traced[TxnOffsetCommitted]] = {}
    for traced in now.past(run.of(TxnOffsetCommitted, TxnOffsetResolved, group=group)):
        if isinstance(traced.event, TxnOffsetResolved):
            pending.pop(traced.event.producer_id, None)
        else:
            pending.setdefault(traced.event.producer_id, traced)
    if (first := next(iter(pending.values()), None)) is None:
        return None
    producer, name = first.event.client, first.event.transactional_id
    if stuck := coordinator_wait(run, now, TRANSACTION_TOPIC, name):
        return stuck
    end = now.next(run.of(TxnOffsetResolved, group=group), lambda one: one.event.producer_id == first.event.producer_id)
    timeouts = between(
        run.of(TransactionTimedOut, transactional_id=name), first.time_us, (end or run.trace[-1]).time_us
    )
    configs = tuple(Config("transaction.timeout.ms", str(one.event.timeout_ms), producer) for one in timeouts[:1])
    reason = Reason("pending-offsets", error.event.client, (producer,), configs=configs, evidence=(first, error))
    return reason.because(faults.last_absence(run, now, producer, first.time_us))


def _of_sequence(partition: Partition, now: Now, error: _Error) -> Reason | None:
    """Return the reason if the leader rejects a batch because it has appended a later one of the same producer.

    A leader that has no batch of a producer accepts any sequence number, and then never a lower one.
    """
    run, client = partition.run, error.event.client

    def own_batches(kind: type[TraceEvent]) -> Iterator[Traced[Any]]:
        return (one for one in reversed(now.past(run.of(kind, partition=partition.key))) if one.event.client == client)

    rejected = next((one for one in own_batches(ProduceCompleted) if one.event.error == error.event.error), None)
    appended = next(own_batches(ProduceAppended), None)
    if rejected is None or appended is None or appended.node != error.node:  # a former leader's batch may be lost
        return None
    is_same_epoch = appended.event.producer_epoch == rejected.event.producer_epoch
    if not is_same_epoch or appended.event.base_sequence <= rejected.event.base_sequence:
        return None
    configs = run.client_configs(client, "max.in.flight.requests.per.connection")
    return Reason("overtaken-batch", client, (error.node,), partition.names, configs, evidence=(appended, error))


_OBSTACLES: dict[str, Callable[[Partition, Now, _Error], Reason | None]] = {
    "COORDINATOR_NOT_AVAILABLE": _of_coordinator,
    "NOT_COORDINATOR": _of_coordinator,
    "COORDINATOR_LOAD_IN_PROGRESS": _of_loading,
    "CONCURRENT_TRANSACTIONS": _of_previous_transaction,
    "UNSTABLE_OFFSET_COMMIT": _of_pending_offsets,
    "NOT_ENOUGH_REPLICAS": _of_replicas,
    "NOT_ENOUGH_REPLICAS_AFTER_APPEND": _of_replicas,
    "OFFSET_NOT_AVAILABLE": _of_partition,
    "OUT_OF_ORDER_SEQUENCE_NUMBER": _of_sequence,
    "REQUEST_TIMED_OUT": _of_partition,
    "KAFKA_STORAGE_ERROR": _of_disk,
    "UNKNOWN_TOPIC_OR_PARTITION": _of_unknown_topic,
}
_MEANINGS: dict[str, tuple[str, tuple[str, ...]]] = {
    "COORDINATOR_LOAD_IN_PROGRESS": ("its coordinator is not ready", ()),
    "CONCURRENT_TRANSACTIONS": ("its previous transaction has not ended", ()),
    "UNSTABLE_OFFSET_COMMIT": ("an open transaction has offsets of its group", ()),
    "OFFSET_NOT_AVAILABLE": ("the new leader's high watermark is behind", ()),
    "UNKNOWN_LEADER_EPOCH": ("the broker's metadata is behind", ()),
    "CORRUPT_MESSAGE": ("a batch is damaged", ()),
    "SHARE_SESSION_LIMIT_REACHED": ("the broker has no free share session", ("group.share.max.share.sessions",)),
}
"""The errors that have only one cause, and the broker configs that decide it."""


def expired_transaction(run: IndexedRun, producer: str, since_us: int, until_us: int) -> list[Reason]:
    """Return the first timeout of a producer's transactions in a period. None of its records can then be committed."""
    name = run.workload(producer, since_us).transactional_id
    reasons = []
    for timeout in between(run.of(TransactionTimedOut, transactional_id=name), since_us, until_us)[:1]:
        configs = (Config("transaction.timeout.ms", str(timeout.event.timeout_ms), producer),)
        reasons.append(Reason("transaction-expired", producer, configs=configs, evidence=(timeout,)))
    return reasons
