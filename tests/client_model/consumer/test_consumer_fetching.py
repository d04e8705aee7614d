"""A consumer that assigns its own partitions, against simulated brokers."""

import asyncio

import pytest
from consumer_apps import CONFIG, ORDERS, new_consumer, offsets, produce, read, simulated
from tests.client_model.producers import new_producer

from fencepost.base.errors import ErrorCode
from fencepost.client.connection import Connection
from fencepost.client.consumer.errors import LogTruncation, NoOffsetForPartition
from fencepost.client.consumer.fetch_session import FetchSessionHandler
from fencepost.client.errors import BrokerError, IllegalState, Kafka, Timeout
from fencepost.protocol.records import read_header


@pytest.fixture
def fetches(monkeypatch):
    """The Fetch requests of the consumer, each with its broker."""
    sent, build = [], FetchSessionHandler.build_request

    def record(session, version):
        sent.append((session.node.id, build(session, version)))
        return sent[-1][1]

    monkeypatch.setattr(FetchSessionHandler, "build_request", record)
    return sent


@pytest.mark.thorough
@simulated()
async def test_poll_returns_at_most_max_poll_records_and_follows_seek(sim):
    await produce(sim, 10)
    consumer = new_consumer(sim, max_poll_records=4)
    with pytest.raises(IllegalState):
        await consumer.poll(0)
    consumer.assign(ORDERS)
    assert offsets(await consumer.poll(5_000)) == [0, 1, 2, 3]
    assert await consumer.position(ORDERS[0]) == 4
    consumer.seek(ORDERS[0], 7)
    assert offsets(await read(consumer, 3)) == [7, 8, 9]
    consumer.seek_to_beginning(ORDERS[:1])
    assert offsets(await read(consumer, 10)) == list(range(10))
    assert await consumer.end_offsets(ORDERS[:2]) == {ORDERS[0]: 10, ORDERS[1]: 0}
    assert await consumer.partitions_for("orders") == ORDERS
    await consumer.close()


@pytest.mark.thorough
@simulated(config={**CONFIG, "transaction.state.log.num.partitions": 1})
async def test_end_offset_excludes_an_open_transaction_only_with_read_committed(sim):
    await produce(sim, 2)
    producer = new_producer(sim, {"client.id": "shop", "transactional.id": "shop"})
    await producer.init_transactions()
    producer.begin_transaction()
    await (await producer.send("orders", b"tea", partition=0))
    for isolation_level, end in (("read_committed", 2), ("read_uncommitted", 3)):
        consumer = new_consumer(sim, isolation_level=isolation_level)
        assert await consumer.end_offsets(ORDERS[:1]) == {ORDERS[0]: end}
        await consumer.close()
    await producer.abort_transaction()
    await producer.close()


@pytest.mark.thorough
@simulated()
async def test_idle_partitions_are_listed_only_in_the_first_fetch_of_a_session(sim, fetches):
    consumer = new_consumer(sim)
    consumer.assign(ORDERS)
    await consumer.poll(2_000)
    fetches.clear()
    await produce(sim, 1)
    await read(consumer, 1)
    await consumer.poll(2_000)
    listed = [one for _, request in fetches for topic in request["topics"] for one in topic["partitions"]]
    assert [(one["partition"], one["fetch_offset"]) for one in listed] == [(0, 1)]
    assert all(request["session_epoch"] > 0 for _, request in fetches)
    await consumer.close()


@pytest.mark.thorough
@simulated()
async def test_consumer_continues_at_its_position_after_a_leader_crash(sim):
    await produce(sim, 5)
    consumer = new_consumer(sim)
    consumer.assign(ORDERS)
    await read(consumer, 5)
    await sim.kill("leader(orders-0)")
    await produce(sim, 5)
    assert offsets(await read(consumer, 5)) == [5, 6, 7, 8, 9]
    await consumer.close()


@pytest.mark.thorough
@simulated()
async def test_offset_reset_strategy_selects_start_position(sim):
    await produce(sim, 5)
    await asyncio.sleep(10)
    await produce(sim, 5)
    await sim.fault("delete-records", {"partition": "orders-0", "before": 2})
    for strategy, position in (("earliest", 2), ("latest", 10), ("by_duration:PT5S", 5)):
        consumer = new_consumer(sim, auto_offset_reset=strategy)
        consumer.assign(ORDERS[:1])
        assert await consumer.position(ORDERS[0]) == position
        await consumer.close()


@pytest.mark.thorough
@simulated()
async def test_position_out_of_range_is_reset_or_raised(sim):
    await produce(sim, 3)
    resetting, strict = new_consumer(sim), new_consumer(sim, auto_offset_reset="none")
    for consumer in (resetting, strict):
        consumer.assign(ORDERS[:1])
    with pytest.raises(NoOffsetForPartition, match="orders-0"):
        await strict.poll(1_000)
    for consumer in (resetting, strict):
        consumer.seek(ORDERS[0], 50)
    assert offsets(await read(resetting, 3)) == [0, 1, 2]
    with pytest.raises(BrokerError) as raised:
        await strict.poll(1_000)
    assert raised.value.code is ErrorCode.OFFSET_OUT_OF_RANGE
    await asyncio.gather(resetting.close(), strict.close())


@pytest.mark.thorough
@simulated(brokers=2, config={**CONFIG, "unclean.leader.election.enable": True, "min.insync.replicas": 1})
async def test_unclean_election_resets_position_to_divergence_offset(sim):
    await produce(sim, 3)
    follower = await sim.kill("followers(orders-0)")
    await produce(sim, 3)
    resetting, strict = new_consumer(sim), new_consumer(sim, auto_offset_reset="none")
    for consumer in (resetting, strict):
        consumer.assign(ORDERS[:1])
        consumer.seek(ORDERS[0], 0)
        await read(consumer, 6)
    await sim.kill("leader(orders-0)")
    await sim.heal(follower.id)
    await sim.wait("leader(orders-0) == $follower", follower=follower)
    await produce(sim, 5)
    assert offsets(await read(resetting, 5)) == [3, 4, 5, 6, 7]
    with pytest.raises(LogTruncation, match="orders-0@6"):
        await read(strict, 1)
    await asyncio.gather(resetting.close(), strict.close())


@pytest.mark.thorough
@simulated()
async def test_fetches_that_keep_failing_back_off(sim, fetches):
    consumer = new_consumer(sim)
    consumer.assign(ORDERS[:1])
    async with sim.fault("fail", "brokers", apis=["Fetch"], error="NOT_LEADER_OR_FOLLOWER"):
        assert await consumer.poll(3_000) == []
    assert 20 < len(fetches) < 50
    await produce(sim, 1)
    assert offsets(await read(consumer, 1)) == [0]
    await consumer.close()


@pytest.mark.thorough
@simulated()
async def test_offset_lookup_without_a_leader_times_out(sim):
    consumer = new_consumer(sim, default_api_timeout_ms=3_000)
    await sim.kill("brokers")
    with pytest.raises(Timeout, match="3000 ms"):
        await consumer.end_offsets(ORDERS)
    await consumer.close()


@pytest.mark.thorough
@simulated()
async def test_poll_returns_the_records_before_a_corrupt_batch_and_then_raises(sim, monkeypatch):
    def crc_that_is_wrong_from_offset_2(data, start, size_bytes):
        header = read_header(data, start)
        return header.crc + (header.base_offset >= 2)

    monkeypatch.setattr("fencepost.client.consumer.records.compute_crc", crc_that_is_wrong_from_offset_2)
    await produce(sim, 2)
    await produce(sim, 2)
    consumer = new_consumer(sim)
    consumer.assign(ORDERS[:1])
    assert offsets(await consumer.poll(5_000)) == [0, 1]
    with pytest.raises(Kafka, match="wrong checksum"):
        await consumer.poll(5_000)
    assert await consumer.position(ORDERS[0]) == 2
    await consumer.close()
    monkeypatch.undo()  # the final check reads the topic with this client too


@pytest.mark.thorough
@simulated()
async def test_idle_connection_closes_even_if_its_limit_is_below_the_request_timeout(sim, monkeypatch):
    reasons, close = [], Connection.close

    def record(connection, reason=None):
        reasons.append(type(reason))
        close(connection, reason)

    monkeypatch.setattr(Connection, "close", record)
    consumer = new_consumer(sim, connections_max_idle_ms=2_000)
    await consumer.partitions_for("orders")
    await asyncio.sleep(1.5)
    assert TimeoutError not in reasons
    await asyncio.sleep(1)
    assert TimeoutError in reasons
    await consumer.close()
