"""Kills a broker in the middle of each kind of request, before its write is committed.

The client gets no response or a valid one, and retries on the successor. Every error on the way must be retriable, and
the request must take effect exactly once.
"""

from __future__ import annotations

import time
from collections.abc import Callable, Iterator, Mapping
from contextlib import closing, suppress
from dataclasses import dataclass
from typing import Any

import pytest
from tests.doubles.waiting import SOON_S
from tests.parity.broker_connection import BrokerConnection, NoReply
from three_brokers import COORDINATOR_PARTITIONS, ThreeBrokers, has_uncommitted, replica_states

from fencepost.base.errors import ErrorCode
from fencepost.base.ids import TopicPartition
from fencepost.protocol.records import build_batch

pytestmark = [pytest.mark.live, pytest.mark.thorough]

PROFILE = "fast"

BROKER_CONFIGS = {"transaction.state.log.num.partitions": str(COORDINATOR_PARTITIONS)}

GROUP, TRANSACTION = 0, 1
RETRIABLE = {
    ErrorCode.CONCURRENT_TRANSACTIONS,
    ErrorCode.COORDINATOR_LOAD_IN_PROGRESS,
    ErrorCode.COORDINATOR_NOT_AVAILABLE,
    ErrorCode.NOT_COORDINATOR,
    ErrorCode.NOT_LEADER_OR_FOLLOWER,
    ErrorCode.LEADER_NOT_AVAILABLE,
    ErrorCode.NOT_ENOUGH_REPLICAS,
    ErrorCode.NOT_ENOUGH_REPLICAS_AFTER_APPEND,
    ErrorCode.OFFSET_NOT_AVAILABLE,
    ErrorCode.REQUEST_TIMED_OUT,
    ErrorCode.UNSTABLE_OFFSET_COMMIT,
}
"""Errors that Kafka's clients retry."""

WRITING = ("Produce", "OffsetCommit", "TxnOffsetCommit", "EndTxn")
_RETRY_BACKOFF_S = 0.05


@dataclass
class RetryingClient:
    """A client that sends each request to its partition's leader, or to a coordinator by key type."""

    cluster: ThreeBrokers
    partition: TopicPartition
    producer_id: int = -1

    def responsible(self, coordinator: int | None) -> str:
        if coordinator is None:
            return self.cluster.leader(self.partition)
        living = next(name for name in self.cluster.target.node_names if self.cluster.target.is_running(name))
        with closing(BrokerConnection(self.cluster.bootstrap_of(living))) as connection:
            request = {"key_type": coordinator, "coordinator_keys": [self.name]}
            [found] = connection.request("FindCoordinator", 4, request).coordinators
        return f"b{found.node_id}" if found.error_code is ErrorCode.NONE else living

    @property
    def name(self) -> str:
        """The name of both the group and the transactional ID."""
        return f"of-{self.partition.topic}"

    def request(self, api: str, version: int, values: Mapping[str, Any], coordinator: int | None = None) -> Any:
        """Send a request, retry on retriable errors as clients do, and return the successful response."""
        deadline_s = time.monotonic() + SOON_S
        while True:
            try:
                with closing(BrokerConnection(self.cluster.bootstrap_of(self.responsible(coordinator)))) as connection:
                    response = connection.request(api, version, values)
                errors = set(errors_in(response))
            except (NoReply, ConnectionError):
                response, errors = None, {ErrorCode.COORDINATOR_NOT_AVAILABLE}
            if errors <= {ErrorCode.NONE}:
                return response
            assert errors - {ErrorCode.NONE} <= RETRIABLE, f"{api} failed with a fatal error: {errors}"
            assert time.monotonic() < deadline_s, f"{api} keeps failing: {errors}"
            time.sleep(_RETRY_BACKOFF_S)

    def interrupt_request(
        self, api: str, version: int, values: Mapping[str, Any], coordinator: int | None = None
    ) -> Any:
        """Kill the broker while it handles the request, then retry on its successor."""
        if coordinator == GROUP:  # a group has no coordinator until a request has created the offsets topic
            assert self.committed() == -1
        victim = self.responsible(coordinator)
        self.cluster.hold_fetches_from(victim)
        with closing(BrokerConnection(self.cluster.bootstrap_of(victim))) as connection:
            connection.send(api, version, values)
            if api in WRITING:
                self.cluster.until(f"{victim} waits for the others", lambda now: has_uncommitted(now, victim))
            self.cluster.kill(victim)
            with suppress(NoReply):  # only a request that does not wait for replication gets a response
                assert set(errors_in(connection.listen(api, version))) <= {ErrorCode.NONE}
        return self.request(api, version, values, coordinator)

    # --- requests ----------------------------------------------------------------------------------

    def become_producer(self, *, transactional: bool = False) -> None:
        request = {"transactional_id": self.name if transactional else None, "transaction_timeout": 60_000}
        made = self.request("InitProducerId", 4, request, TRANSACTION if transactional else None)
        self.producer_id = made.producer_id

    @property
    def owner(self) -> dict[str, Any]:
        return {"transactional_id": self.name, "producer_id": self.producer_id, "producer_epoch": 0}

    def record(self, *, acks: int = -1, transactional: bool = False) -> dict[str, Any]:
        header = {"producer_id": self.producer_id, "producer_epoch": 0, "base_sequence": 0}
        records = build_batch([(None, b"x", ())], timestamp_ms=1, transactional=transactional, **header)
        data = [{"index": 0, "records": bytes(records)}]
        topics = [{"name": self.partition.topic, "partition_data": data}]
        return {"acks": acks, "topic_data": topics, "transactional_id": self.name if transactional else None}

    def of_topic(self, **values: Any) -> list[dict[str, Any]]:
        return [{"name": self.partition.topic, "partitions": [{"partition_index": 0, **values}]}]

    def values(self) -> list[str]:
        """Return the values in the log, which all replicas must agree on."""
        self.cluster.heal()
        return [value for batch in self.cluster.stored_batches(self.partition) for value in batch.values]

    def committed(self) -> int:
        # `require_stable` applies only to explicitly named partitions.
        topics = [{"name": self.partition.topic, "partition_indexes": [0]}]
        request = {"groups": [{"group_id": self.name, "topics": topics}], "require_stable": True}
        [group] = self.request("OffsetFetch", 8, request, GROUP).groups
        return group.topics[0].partitions[0].committed_offset


def errors_in(response: Any) -> Iterator[ErrorCode]:
    """Yield every error code in a response."""
    if isinstance(response, ErrorCode):
        yield response
    for each in response if isinstance(response, tuple) else getattr(response, "__dataclass_fields__", ()):
        yield from errors_in(each if isinstance(response, tuple) else getattr(response, each))


@pytest.fixture
def client(cluster: ThreeBrokers) -> RetryingClient:
    return RetryingClient(cluster, TopicPartition(cluster.new_topic(), 0))


@pytest.mark.extended_except(r"\[-1")
@pytest.mark.parametrize("acks", [-1, 1])
def test_interrupted_produce_is_written_once(client: RetryingClient, acks: int) -> None:
    client.become_producer()
    client.interrupt_request("Produce", 9, client.record(acks=acks))
    assert client.values() == ["x"]


def _fetched(response: Any) -> int:
    return response.responses[0].partitions[0].high_watermark


def _listed(response: Any) -> int:
    return response.topics[0].partitions[0].offset


def _deleted(response: Any) -> int:
    return response.topics[0].partitions[0].low_watermark


@pytest.mark.extended_except("list-offsets")
@pytest.mark.parametrize(
    ("api", "version", "values", "reported"),
    [
        ("Fetch", 11, {"max_wait": 5_000, "min_bytes": 1 << 20, "replica_id": -1}, _fetched),
        ("ListOffsets", 6, {"replica_id": -1}, _listed),
        ("DeleteRecords", 2, {}, _deleted),
    ],
    ids=["fetch", "list-offsets", "delete-records"],
)
def test_next_leader_serves_acknowledged_records(
    client: RetryingClient, api: str, version: int, values: Mapping[str, Any], reported: Callable[[Any], int]
) -> None:
    client.become_producer()
    client.request("Produce", 9, client.record())
    client.cluster.until(  # as in Kafka, a successor serves only what it knows to be committed
        "the followers have the high watermark",
        lambda now: [state.high_watermark for state in replica_states(now, client.partition).values()] == [1, 1, 1],
    )
    topics: Any = {
        "Fetch": [{"topic": client.partition.topic, "partitions": [{"partition": 0, "partition_max_bytes": 1 << 20}]}],
        "ListOffsets": client.of_topic(timestamp=-1, current_leader_epoch=-1),
        "DeleteRecords": client.of_topic(offset=1),
    }[api]
    assert reported(client.interrupt_request(api, version, {**values, "topics": topics})) == 1


def test_interrupted_offset_commit_succeeds_on_retry(client: RetryingClient) -> None:
    topics = client.of_topic(committed_offset=7, committed_metadata="")
    request = {"group_id": client.name, "generation_id_or_member_epoch": -1, "member_id": "", "topics": topics}
    client.interrupt_request("OffsetCommit", 8, request, GROUP)
    assert client.committed() == 7


@pytest.mark.extended_except("EndTxn")
@pytest.mark.parametrize("cut", ["TxnOffsetCommit", "EndTxn"])
def test_interrupted_transaction_commits_its_record_and_offset(client: RetryingClient, cut: str) -> None:
    client.become_producer(transactional=True)
    owner = client.owner
    old = {f"v3_and_below_{name}": value for name, value in owner.items()}
    added = [{"name": client.partition.topic, "partitions": [0]}]
    client.request("AddPartitionsToTxn", 3, {**old, "v3_and_below_topics": added}, TRANSACTION)
    client.request("AddOffsetsToTxn", 3, {**owner, "group_id": client.name}, TRANSACTION)
    client.request("Produce", 9, client.record(transactional=True))
    offsets = {"group_id": client.name, "topics": client.of_topic(committed_offset=1, committed_metadata="")}
    for api, values, coordinator in (("TxnOffsetCommit", offsets, GROUP), ("EndTxn", {"committed": True}, TRANSACTION)):
        send = client.interrupt_request if api == cut else client.request
        send(api, 3, {**owner, **values}, coordinator)
    client.cluster.until_committed()  # the group's coordinator may have moved too
    assert client.committed() == 1
    assert client.values() == ["x"]
