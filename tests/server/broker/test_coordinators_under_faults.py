"""While a write cannot be committed, the coordinators respond as Kafka 4.2's do."""

from __future__ import annotations

import asyncio
from datetime import timedelta
from typing import Any

import pytest
import share_client
from lone_broker import LoneBroker, on_broker
from test_group_apis import HEARTBEAT, PROPERTIES, GroupClient, error_of
from test_transaction_apis import END_TXN, INIT_PRODUCER_ID, RARE_TIMEOUT_CHECKS, TransactionalClient
from test_transaction_apis import PROPERTIES as TRANSACTION_PROPERTIES

from fencepost.base.errors import ErrorCode, KafkaError
from fencepost.base.ids import NodeId, TopicPartition
from fencepost.server.broker.transactions.peer_queues import PeerQueues
from fencepost.server.broker.transactions.producer_id_allocation import new_producer_id
from fencepost.server.broker.transactions.requests import add_or_verify_partitions
from fencepost.server.share import ACCEPT
from fencepost.server.transactions import AddRequest

OFFSETS, TRANSACTIONS = "__consumer_offsets", "__transaction_state"
BOTH = (NodeId(1), NodeId(2))
ONE_TRANSACTION_SHARD = {**TRANSACTION_PROPERTIES, "transaction.state.log.num.partitions": "1"}


def set_replicas(broker: LoneBroker, topic: str, replicas: tuple[NodeId, ...], isr: tuple[NodeId, ...]) -> None:
    """Broker 2 never fetches, so nothing is committed while it is in the ISR."""
    for number in range(len(broker.image.topics[topic].partitions)):
        broker.change_partition(topic, number, replicas=replicas, isr=isr)


def stall(broker: LoneBroker, topic: str) -> None:
    set_replicas(broker, topic, BOTH, BOTH)


def recover(broker: LoneBroker, topic: str) -> None:
    set_replicas(broker, topic, BOTH[:1], BOTH[:1])


async def heartbeat(client: GroupClient, member_id: str) -> str:
    return error_of(await client.request(HEARTBEAT, {"group_id": "g", "member_id": member_id, "generation_id": 1}))


@pytest.mark.thorough
def test_offset_commit_below_min_isr_times_out_and_takes_effect_after_recovery() -> None:
    async def run(broker: LoneBroker) -> None:
        client = GroupClient(broker, 9)
        await client.prepare()
        assert await client.commit(3) == "NONE"
        set_replicas(broker, OFFSETS, BOTH, BOTH[:1])
        for offset in (7, 8):
            began_s = broker.loop.now
            assert await client.commit(offset) == "COORDINATOR_NOT_AVAILABLE"
            assert broker.loop.now - began_s == pytest.approx(5, abs=0.1)
        assert await client.fetch() == await client.fetch(everything=True) == [("orders", 3, "")]
        recover(broker, OFFSETS)
        assert await client.fetch() == [("orders", 8, "")]

    on_broker(run, {**PROPERTIES, "min.insync.replicas": "2"})


@pytest.mark.thorough
def test_pending_write_delays_heartbeat_but_not_join() -> None:
    async def run(broker: LoneBroker) -> None:
        client = GroupClient(broker, 9)
        await client.prepare()
        member_id = (await client.join()).member_id
        assert error_of(await client.sync(member_id, 1, b"all")) == "NONE"
        stall(broker, OFFSETS)
        assert await heartbeat(client, member_id) == "NONE"
        assert await client.commit(7, member_id, 1) == "COORDINATOR_NOT_AVAILABLE"
        assert await heartbeat(client, member_id) == "COORDINATOR_NOT_AVAILABLE"
        assert error_of(await client.join(member_id)) == "NONE"

    on_broker(run, PROPERTIES)


@pytest.mark.parametrize(
    ("assignment", "error"),
    [(b"all", "COORDINATOR_NOT_AVAILABLE"), (bytes(5_000), "UNKNOWN_SERVER_ERROR")],
    ids=["timeout", "rejected"],
)
def test_failed_write_of_assignment_starts_a_rebalance(assignment: bytes, error: str) -> None:
    async def run(broker: LoneBroker) -> None:
        client = GroupClient(broker, 9)
        await client.prepare()
        member_id = (await client.join()).member_id
        stall(broker, OFFSETS)
        assert error_of(await client.sync(member_id, 1, assignment)) == error
        recover(broker, OFFSETS)
        assert await heartbeat(client, member_id) == "REBALANCE_IN_PROGRESS"

    on_broker(run, {**PROPERTIES, "message.max.bytes": "2000"})


@pytest.mark.thorough
@pytest.mark.parametrize("outcome", ["CompleteAbort", "CompleteCommit"])
def test_commit_whose_write_timed_out_is_aborted_unless_the_log_is_loaded_again(outcome: str) -> None:
    async def run(broker: LoneBroker) -> None:
        producer = TransactionalClient(broker)
        await producer.prepare(timeout_s=12)
        assert (await producer.add(), await producer.send(b"a")) == ("NONE", "NONE")
        await broker.wait_for_metadata()
        stall(broker, TRANSACTIONS)
        began_s = broker.loop.now
        response = await producer.client.request(END_TXN, 3, {**producer.identity, "committed": True})
        assert error_of(response) == "COORDINATOR_NOT_AVAILABLE"
        assert broker.loop.now - began_s == pytest.approx(12, abs=0.1)
        recover(broker, TRANSACTIONS)
        assert [row.transaction_state for row in await producer.listed()] == ["Ongoing"]
        if outcome == "CompleteCommit":
            broker.change_partition(TRANSACTIONS, 0, leader_epoch=1)
        await asyncio.sleep(10)
        assert [row.transaction_state for row in await producer.listed()] == [outcome]

    on_broker(run, {**ONE_TRANSACTION_SHARD, "transaction.abort.timed.out.transaction.cleanup.interval.ms": "10000"})


def test_new_coordinator_writes_markers_before_its_log_is_committed() -> None:
    async def run(broker: LoneBroker) -> None:
        producer = TransactionalClient(broker)
        await producer.prepare()
        assert (await producer.add(), await producer.send(b"a")) == ("NONE", "NONE")
        await broker.wait_for_metadata()
        stall(broker, TRANSACTIONS)
        broker.client().send(END_TXN, 3, {**producer.identity, "committed": True})
        await asyncio.sleep(1)
        assert await producer.latest(isolation_level=1) == 0
        broker.change_partition(TRANSACTIONS, 0, leader_epoch=1)
        await asyncio.sleep(1)
        assert await producer.latest(isolation_level=1) == 2

    on_broker(run, ONE_TRANSACTION_SHARD)


def test_new_coordinator_returns_offsets_below_its_high_watermark() -> None:
    async def run(broker: LoneBroker) -> None:
        client = GroupClient(broker, 9)
        await client.prepare()
        assert await client.commit(3) == "NONE"
        stall(broker, OFFSETS)
        assert await client.commit(7) == "COORDINATOR_NOT_AVAILABLE"
        broker.change_partition(OFFSETS, 0, leader=NodeId(2), leader_epoch=1)
        broker.change_partition(OFFSETS, 0, leader=NodeId(1), leader_epoch=2)
        await asyncio.sleep(0.1)
        assert await client.fetch() == [("orders", 3, "")]
        recover(broker, OFFSETS)
        assert await client.fetch() == [("orders", 7, "")]

    on_broker(run, {**PROPERTIES, "offsets.topic.num.partitions": "1"})


def test_marker_is_written_once_per_request_timeout() -> None:
    async def run(broker: LoneBroker) -> None:
        producer = TransactionalClient(broker)
        await producer.prepare()
        assert (await producer.add(), await producer.send(b"a")) == ("NONE", "NONE")
        await broker.wait_for_metadata()
        stall(broker, "orders")
        assert await producer.end(is_commit=True) == "NONE"
        await asyncio.sleep(29)
        assert broker.partition("orders").log_end_offset == 2
        await asyncio.sleep(2)
        assert broker.partition("orders").log_end_offset == 3

    on_broker(run, RARE_TIMEOUT_CHECKS)


@pytest.mark.parametrize(("is_batched", "expected_s"), [(False, [1, 4, 5, 1]), (True, [1, 4, 4, 1])])
def test_requests_to_one_broker_wait_for_the_one_in_flight(is_batched: bool, expected_s: list[int]) -> None:
    async def run(broker: LoneBroker) -> None:
        queues, began_s = PeerQueues(broker.context.spawn, is_batched=is_batched), broker.loop.now

        async def call(node: int, at_s: float, takes_s: int) -> int:
            await asyncio.sleep(at_s)
            await queues.call(NodeId(node), lambda: asyncio.sleep(takes_s, {}))
            return round(broker.loop.now - began_s)

        assert await asyncio.gather(call(2, 0, 1), call(2, 0.1, 3), call(2, 0.2, 1), call(3, 0.2, 1)) == expected_s

    on_broker(run)


def test_producer_ids_are_allocated_by_a_slow_controller(monkeypatch: pytest.MonkeyPatch) -> None:
    original = LoneBroker.call

    async def call(broker: LoneBroker, method: str, request: Any, *, timeout_ms: int) -> Any:
        await asyncio.sleep(min(8, timeout_ms / 1000))
        if timeout_ms < 8_000:
            raise KafkaError(ErrorCode.REQUEST_TIMED_OUT)
        return await original(broker, method, request, timeout_ms=timeout_ms)

    async def run(broker: LoneBroker) -> None:
        fields = {"transactional_id": None, "transaction_timeout": timedelta(0)}
        for error in ("COORDINATOR_LOAD_IN_PROGRESS", "COORDINATOR_LOAD_IN_PROGRESS", "NONE"):
            assert error_of(await broker.client().request(INIT_PRODUCER_ID, 0, fields)) == error
            await asyncio.sleep(5)
        assert broker.calls == ["AllocateProducerIds"]

    monkeypatch.setattr(LoneBroker, "call", call)
    on_broker(run)


def test_next_block_of_producer_ids_is_allocated_before_the_last_runs_out() -> None:
    async def run(broker: LoneBroker) -> None:
        assert await new_producer_id(broker.context) is None
        await broker.wait_for_metadata()
        before = [await new_producer_id(broker.context) for _ in range(950)]
        await broker.wait_for_metadata()
        broker.controller_error = KafkaError(ErrorCode.REQUEST_TIMED_OUT)
        after = [await new_producer_id(broker.context) for _ in range(100)]
        assert [*before, *after] == list(range(1050))

    on_broker(run)


def test_share_locks_survive_an_epoch_bump_without_a_leader_change() -> None:
    async def run(broker: LoneBroker) -> None:
        first, second = await share_client.prepared(broker, "m1", "m2")
        share_client.write(broker, 2)
        assert await first.acquire() == [(0, 1, 1)]
        broker.change_partition("orders", 0, leader_epoch=1)
        assert await second.acquire() == []
        assert await first.acknowledge(0, 1, ACCEPT) == "NONE"

    share_client.on_share_broker(run)


@pytest.mark.thorough
def test_heartbeat_error_does_not_wait_for_pending_writes() -> None:
    async def run(broker: LoneBroker) -> None:
        client = GroupClient(broker, 9)
        await client.prepare()
        member_id = (await client.join()).member_id
        assert error_of(await client.sync(member_id, 1, b"all")) == "NONE"
        stall(broker, OFFSETS)
        assert await client.commit(7, member_id, 1) == "COORDINATOR_NOT_AVAILABLE"
        assert await heartbeat(client, "expired") == "UNKNOWN_MEMBER_ID"

    on_broker(run, PROPERTIES)


def test_completed_transaction_gets_no_more_markers_after_its_write_timed_out() -> None:
    """Before transaction version 2, such a marker could end the producer's next transaction."""

    async def run(broker: LoneBroker) -> None:
        producer = TransactionalClient(broker)
        await producer.prepare(timeout_s=12)
        assert (await producer.add(), await producer.send(b"a")) == ("NONE", "NONE")
        await broker.wait_for_metadata()
        stall(broker, "orders")
        assert await producer.end(is_commit=True) == "NONE"
        stall(broker, TRANSACTIONS)
        other = {"transactional_id": "other", "transaction_timeout": timedelta(seconds=60)}
        broker.client().send(INIT_PRODUCER_ID, 0, other)
        await asyncio.sleep(1)
        recover(broker, "orders")
        await asyncio.sleep(13)  # CompleteCommit times out
        recover(broker, TRANSACTIONS)
        await asyncio.sleep(1)
        assert broker.partition("orders").log_end_offset == 2

    on_broker(run, ONE_TRANSACTION_SHARD)


def test_epoch_bump_of_the_coordinator_writes_the_markers_again() -> None:
    """Kafka's `TransactionCoordinator.onElection` loads the log in every leader epoch."""

    async def run(broker: LoneBroker) -> None:
        producer = TransactionalClient(broker)
        await producer.prepare()
        assert (await producer.add(), await producer.send(b"a")) == ("NONE", "NONE")
        await broker.wait_for_metadata()
        stall(broker, "orders")
        assert await producer.end(is_commit=True) == "NONE"
        broker.change_partition(TRANSACTIONS, 0, leader_epoch=1)
        await asyncio.sleep(1)
        recover(broker, "orders")
        await asyncio.sleep(1)
        assert broker.partition("orders").log_end_offset == 3
        assert [row.transaction_state for row in await producer.listed()] == ["CompleteCommit"]

    on_broker(run, ONE_TRANSACTION_SHARD)


def test_resigned_coordinator_drops_its_queued_markers() -> None:
    async def run(broker: LoneBroker) -> None:
        producer = TransactionalClient(broker)
        await producer.prepare()
        assert (await producer.add(), await producer.send(b"a")) == ("NONE", "NONE")
        await broker.wait_for_metadata()
        queues = broker.context.transactions._marker_queues
        slow = asyncio.create_task(queues.call(NodeId(1), lambda: asyncio.sleep(5, {})))
        assert await producer.end(is_commit=True) == "NONE"
        broker.change_partition(TRANSACTIONS, 0, replicas=BOTH, isr=BOTH, leader=NodeId(2), leader_epoch=1)
        await slow
        await asyncio.sleep(1)
        assert broker.partition("orders").log_end_offset == 1
        assert not queues._queues
        assert not broker.context.transactions._ending

    on_broker(run, ONE_TRANSACTION_SHARD)


async def verify(producer: TransactionalClient) -> str:
    orders = TopicPartition("orders", 0)
    request = AddRequest("t", *producer.producer, [orders])
    return (await add_or_verify_partitions(producer.broker.context, request, verify_only=True))[orders].name


def test_transaction_requests_that_write_nothing_do_not_wait_for_another_transaction() -> None:
    async def run(broker: LoneBroker) -> None:
        producer = TransactionalClient(broker)
        await producer.prepare()
        assert await producer.add() == "NONE"
        await broker.wait_for_metadata()
        stall(broker, TRANSACTIONS)
        other = {"transactional_id": "other", "transaction_timeout": timedelta(seconds=60)}
        broker.client().send(INIT_PRODUCER_ID, 0, other)
        await asyncio.sleep(1)
        began_s = broker.loop.now
        assert (await producer.add(), await verify(producer), await producer.send(b"a")) == ("NONE",) * 3
        producer.producer = (producer.producer[0], 9)
        assert await producer.end(is_commit=True) == "PRODUCER_FENCED"
        assert broker.loop.now - began_s < 0.1

    on_broker(run, ONE_TRANSACTION_SHARD)


def test_pending_write_of_a_transaction_is_invisible_and_rejects_other_changes() -> None:
    async def run(broker: LoneBroker) -> None:
        producer, earlier = TransactionalClient(broker), TransactionalClient(broker)
        await producer.prepare()
        earlier.producer = producer.producer
        await broker.wait_for_metadata()
        stall(broker, TRANSACTIONS)
        adding = asyncio.create_task(earlier.add())
        await asyncio.sleep(1)
        errors = [await producer.add(), await producer.end(True), await producer.end(False, version=5)]
        assert [*errors, await TransactionalClient(broker).init()] == ["CONCURRENT_TRANSACTIONS"] * 4
        assert await verify(producer) == "TRANSACTION_ABORTABLE"
        assert [row.transaction_state for row in await producer.listed()] == ["Empty"]
        recover(broker, TRANSACTIONS)
        assert await adding == "NONE"
        assert [row.transaction_state for row in await producer.listed()] == ["Ongoing"]
        assert (await producer.add(), await verify(producer)) == ("NONE", "NONE")

    on_broker(run, ONE_TRANSACTION_SHARD)


def test_sync_group_of_a_stable_group_does_not_wait_for_an_offset_commit() -> None:
    async def run(broker: LoneBroker) -> None:
        client = GroupClient(broker, 9)
        await client.prepare()
        member_id = (await client.join()).member_id
        assert error_of(await client.sync(member_id, 1, b"all")) == "NONE"
        stall(broker, OFFSETS)
        assert await client.commit(7, member_id, 1) == "COORDINATOR_NOT_AVAILABLE"
        assert (await client.sync(member_id, 1, b"")).assignment == b"all"
        assert error_of(await client.sync(member_id, 2, b"")) == "ILLEGAL_GENERATION"

    on_broker(run, PROPERTIES)


def test_sync_group_waits_for_an_assignment_that_is_being_written() -> None:
    async def run(broker: LoneBroker) -> None:
        client, late = GroupClient(broker, 9), GroupClient(broker, 9)
        await client.prepare()
        member_id = (await client.join()).member_id
        stall(broker, OFFSETS)
        assigning = asyncio.create_task(client.sync(member_id, 1, b"all"))
        await asyncio.sleep(1)
        assert error_of(await late.sync(member_id, 2, b"")) == "ILLEGAL_GENERATION"
        waiting = asyncio.create_task(late.sync(member_id, 1, b""))
        await asyncio.sleep(1)
        assert not waiting.done()
        recover(broker, OFFSETS)
        assert [response.assignment for response in await asyncio.gather(assigning, waiting)] == [b"all", b"all"]

    on_broker(run, PROPERTIES)


def test_markers_behind_a_stuck_one_are_all_written_after_one_request_timeout() -> None:
    async def run(broker: LoneBroker) -> None:
        producers = [TransactionalClient(broker, name) for name in "tuv"]
        await producers[0].prepare()
        for producer in producers:
            assert (await producer.init(), await producer.add(), await producer.send(b"a")) == ("NONE",) * 3
        await broker.wait_for_metadata()
        stall(broker, "orders")
        for producer in producers:
            assert await producer.end(is_commit=True) == "NONE"
        await asyncio.sleep(29)
        assert broker.partition("orders").log_end_offset == 3 + 1
        await asyncio.sleep(2)
        assert broker.partition("orders").log_end_offset == 3 + 1 + 3
        recover(broker, "orders")
        await asyncio.sleep(1)
        assert [row.transaction_state for row in await producers[0].listed()] == ["CompleteCommit"] * 3

    on_broker(run, ONE_TRANSACTION_SHARD)


def test_requests_that_expire_in_the_queue_are_sent_together() -> None:
    async def run(broker: LoneBroker) -> None:
        queues, began_s = PeerQueues(broker.context.spawn, is_batched=False, expiry_ms=5_000), broker.loop.now

        async def call() -> int:
            await queues.call(NodeId(2), lambda: asyncio.sleep(3, {TopicPartition("orders", 0): ErrorCode.NONE}))
            return round(broker.loop.now - began_s)

        assert await asyncio.gather(*(call() for _ in range(5))) == [3, 6, 9, 9, 9]

    on_broker(run)


@pytest.mark.thorough
@pytest.mark.parametrize(("version", "error"), [("1", "PRODUCER_FENCED"), ("2", "CONCURRENT_TRANSACTIONS")])
def test_transaction_times_out_while_another_write_is_pending(version: str, error: str) -> None:
    """Before transaction version 2, the producer is fenced even before the abort is committed."""

    async def run(broker: LoneBroker) -> None:
        producer = TransactionalClient(broker)
        await producer.prepare(timeout_s=12)
        assert (await producer.add(), await producer.send(b"a")) == ("NONE", "NONE")
        await broker.wait_for_metadata()
        stall(broker, TRANSACTIONS)
        other = {"transactional_id": "other", "transaction_timeout": timedelta(seconds=60)}
        starting = asyncio.create_task(broker.client().request(INIT_PRODUCER_ID, 0, other))
        await asyncio.sleep(14)
        assert await producer.end(is_commit=True) == error
        recover(broker, TRANSACTIONS)
        assert error_of(await starting) == "NONE"
        assert await producer.end(is_commit=True) == "PRODUCER_FENCED"

    often = {"transaction.abort.timed.out.transaction.cleanup.interval.ms": "1000"}
    on_broker(run, {**ONE_TRANSACTION_SHARD, **often, "initial.transaction.version": version})
