"""Applies what brokers saw of clients to the cluster's state. `clients.counts` adds what clients report themselves."""

from __future__ import annotations

from bisect import bisect_left

from fencepost.analysis.cluster.cluster_view import ClusterView, Updates
from fencepost.analysis.cluster.entities import (
    request_label,
)
from fencepost.base.ids import TopicPartition, partition_key
from fencepost.base.own_clients import PROBE, is_probe
from fencepost.base.trace.clients import (
    ClientConnected,
    ClientDisconnected,
    ClientIdentified,
    HandshakeFailed,
    LoginFailed,
    OffsetListed,
    ProduceAppended,
    ProduceCompleted,
    RecordsFetched,
    RequestFailed,
    RequestsServed,
    ShareRecordsFetched,
)
from fencepost.base.trace.events import (
    ConsumerPlaced,
    Traced,
)
from fencepost.base.trace.faults import ClientRetired
from fencepost.base.trace.shares import SharePartitionLoaded, ShareRecordProcessed, ShareRecordsAcknowledged


def _on_placed(cluster: ClusterView, traced: Traced, event: ConsumerPlaced) -> None:
    client = cluster.client(traced.node)
    client.owned = tuple(TopicPartition.parse(name) for name in event.partitions)
    group = cluster.setting.client(traced.node).group
    if event.by_group:  # the consumer resumes from the group's committed offsets, not its old position
        committed = cluster.groups[group].committed if group in cluster.groups else {}
        client.positions = {partition: committed[partition] for partition in client.owned if partition in committed}
        cluster.last_readers.setdefault(group, {}).update(dict.fromkeys(client.owned, traced.node))


def _on_retired(cluster: ClusterView, traced: Traced, event: ClientRetired) -> None:
    client = cluster.client(event.client)
    if client.owned is not None:
        client.owned = ()


def _on_connected(cluster: ClusterView, traced: Traced, event: ClientConnected) -> None:
    client = cluster.observed_client(event.client)
    client.owners[event.host] = None
    client.connections[traced.node, event.connection] = event.host


def _on_identified(cluster: ClusterView, traced: Traced, event: ClientIdentified) -> None:
    client = cluster.observed_client(event.client)
    client.owners[event.name], client.is_verifier = None, False


def _on_disconnected(cluster: ClusterView, traced: Traced, event: ClientDisconnected) -> None:
    if event.client in cluster.observed:
        cluster.observed[event.client].connections.pop((traced.node, event.connection), None)


def _on_login_failed(cluster: ClusterView, traced: Traced, event: LoginFailed | HandshakeFailed) -> None:
    cluster.mark("failed-authentication-total", traced.node)


def _on_produce_appended(cluster: ClusterView, traced: Traced, event: ProduceAppended) -> None:
    client = cluster.observed_client(event.client)
    client.batches += 1
    client.size_bytes += event.size_bytes
    client.outcomes.appended(traced.node, event)
    cluster.mark("MessagesInPerSec", traced.node, event.topic, amount=event.count)
    cluster.mark("BytesInPerSec", traced.node, event.topic, amount=event.size_bytes)
    if cluster.is_verifying and (event.client == PROBE or is_probe(event.value)):
        probes = cluster.partition(event.topic, event.partition).final_probes
        del probes[bisect_left(probes, event.base_offset) :]  # those have been truncated
        probes.extend(range(event.base_offset, event.base_offset + event.count))
    if event.transactional_id and not cluster.incarnations.is_of_deleted_topic(traced):
        partition = cluster.partition(event.topic, event.partition)
        if event.leader_epoch >= partition.acting_epoch:
            partition.transactions.appended(event.producer_id, event.base_offset, traced.time_us)


_REJECTED_BEFORE_APPEND = frozenset(
    (
        "UNKNOWN_TOPIC_OR_PARTITION",
        "UNKNOWN_TOPIC_ID",
        "TOPIC_AUTHORIZATION_FAILED",
        "TRANSACTIONAL_ID_AUTHORIZATION_FAILED",
        "INVALID_REQUIRED_ACKS",
    )
)
_EXPECTED_APPEND_RESULTS = frozenset(
    (
        "NONE",
        "NOT_LEADER_OR_FOLLOWER",
        "MESSAGE_TOO_LARGE",
        "RECORD_LIST_TOO_LARGE",
        "CORRUPT_MESSAGE",
        "KAFKA_STORAGE_ERROR",
    )
)
"""Kafka does not count these as failed requests."""


def _on_produce_completed(cluster: ClusterView, traced: Traced, event: ProduceCompleted) -> None:
    if event.error not in _REJECTED_BEFORE_APPEND:
        cluster.mark("TotalProduceRequestsPerSec", traced.node, event.topic)
        if event.base_offset < 0 and event.error not in _EXPECTED_APPEND_RESULTS:
            cluster.mark("FailedProduceRequestsPerSec", traced.node, event.topic)
    client = cluster.observed_client(event.client)
    client.latency.at(traced.time_us).add(event.latency_us, event.count)
    client.outcomes.completed(traced.node, event)


def _on_fetched(cluster: ClusterView, traced: Traced, event: RecordsFetched) -> None:
    client = cluster.observed_client(event.client)
    client.fetches.mark(traced.time_us, event.count)
    if not cluster.incarnations.is_of_deleted_topic(traced):
        key = partition_key(event.topic, event.partition)
        client.positions[key] = event.last_offset + 1
        client.saw_offset(key, event.first_offset)
    cluster.mark("BytesOutPerSec", traced.node, event.topic, amount=event.size_bytes)


def _on_listed(cluster: ClusterView, traced: Traced, event: OffsetListed) -> None:
    if event.client in cluster.observed and not cluster.incarnations.is_of_deleted_topic(traced):
        cluster.observed[event.client].saw_offset(partition_key(event.topic, event.partition), event.offset)


def _on_share_fetched(cluster: ClusterView, traced: Traced, event: ShareRecordsFetched) -> None:
    cluster.observed_client(event.client).fetches.mark(traced.time_us, event.count)


def _on_share_loaded(cluster: ClusterView, traced: Traced, event: SharePartitionLoaded) -> None:
    """Only brokers that report this also report acknowledgements."""
    cluster.unacknowledged.setdefault((event.group, partition_key(event.topic, event.partition)), {})


def _on_share_processed(cluster: ClusterView, traced: Traced, event: ShareRecordProcessed) -> None:
    finished = cluster.unacknowledged.get((event.group, partition_key(event.topic, event.partition)))
    if finished is not None:
        finished[event.offset] = traced.node


def _on_share_acknowledged(cluster: ClusterView, traced: Traced, event: ShareRecordsAcknowledged) -> None:
    finished = cluster.unacknowledged.get((event.group, partition_key(event.topic, event.partition)), {})
    for offset in [offset for offset in finished if event.first_offset <= offset <= event.last_offset]:
        del finished[offset]


def _on_request_failed(cluster: ClusterView, traced: Traced, event: RequestFailed) -> None:
    cluster.observed_client(event.client).errors[event.api, event.error] += 1
    cluster.mark("ErrorsPerSec", traced.node, event.api, event.error, amount=event.count)


def _on_requests_served(cluster: ClusterView, traced: Traced, event: RequestsServed) -> None:
    labels = traced.node, request_label("RequestsPerSec", event.api)
    cluster.mark("RequestsPerSec", *labels, amount=event.count)
    cluster.timers["TotalTimeMs"][labels].at(traced.time_us).merge(event.total_us)
    cluster.timers["RemoteTimeMs"][labels].at(traced.time_us).merge(event.remote_us)


UPDATES: Updates = {
    ConsumerPlaced.kind: _on_placed,
    ClientRetired.kind: _on_retired,
    ClientConnected.kind: _on_connected,
    ClientIdentified.kind: _on_identified,
    ClientDisconnected.kind: _on_disconnected,
    HandshakeFailed.kind: _on_login_failed,
    ShareRecordsFetched.kind: _on_share_fetched,
    SharePartitionLoaded.kind: _on_share_loaded,
    ShareRecordProcessed.kind: _on_share_processed,
    ShareRecordsAcknowledged.kind: _on_share_acknowledged,
    LoginFailed.kind: _on_login_failed,
    ProduceAppended.kind: _on_produce_appended,
    ProduceCompleted.kind: _on_produce_completed,
    RecordsFetched.kind: _on_fetched,
    OffsetListed.kind: _on_listed,
    RequestFailed.kind: _on_request_failed,
    RequestsServed.kind: _on_requests_served,
}
