"""The short states in which a crash does its worst. A step can wait for each."""

from __future__ import annotations

from collections.abc import Collection

from fencepost.analysis.cluster.state import ClusterState
from fencepost.base.ids import TopicPartition
from fencepost.base.trace.clients import ProduceAppended


def _instances(state: ClusterState, client: str) -> Collection[str]:
    return state.setting.instances(client) or [client]


def unanswered(state: ClusterState, client: str, brokers: Collection[str] | None = None) -> int:
    """Return a client's records that have all the replicas that their `acks` needs, and no response yet.

    With `brokers`, only the records that those lead count.
    """
    observed = (state.observed[name] for name in _instances(state, client) if name in state.observed)
    appends = (append for each in observed for append in each.outcomes.pending_appends())
    wanted = (batch for broker, batch in appends if brokers is None or broker in brokers)
    return sum(batch.count for batch in wanted if batch.acks > 0 or _is_replicated(state, batch))


def _is_replicated(state: ClusterState, batch: ProduceAppended) -> bool:
    key = TopicPartition(batch.topic, batch.partition)
    replicas = (state.replica(name, key) for name in state.isr(key))
    return all(own is not None and own.log_end_offset >= batch.base_offset + batch.count for own in replicas)


def commit_lag(state: ClusterState, client: str) -> int:
    """Return the records that a built-in member has finished, minus those that its group has committed.

    A crash repeats records if that is positive, and skips some if it is negative. A copier has finished a record only
    when its copy has an outcome.
    """
    names = _instances(state, client)
    lag = sum(member in names for finished in state.unacknowledged.values() for member in finished.values())
    for report in (state.workloads[name] for name in names if name in state.workloads):
        lag -= report.sent - report.acked - report.failed - report.unknown
        for group, readers in state.last_readers.items():
            committed = state.group(group).committed
            for key in report.positions.keys() & committed.keys():
                if readers.get(key) == report.name:
                    lag += state.records_left(key, committed[key]) - state.records_left(key, report.positions[key])
    return lag


def transaction_partitions(state: ClusterState, transactional_id: str) -> int:
    """Return the number of partitions in which an open transaction has records below the high watermark."""
    transaction = state.transactions.get(transactional_id)
    if transaction is None or transaction.state != "Ongoing":
        return 0
    parts = ((own.transactions.of(transaction.producer_id), own.committed.end) for own in state.partitions.values())
    return sum(part is not None and part.first_offset < end for part, end in parts)
