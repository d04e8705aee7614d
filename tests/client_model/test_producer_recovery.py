"""A producer after errors and expired logins, against simulated brokers."""

import asyncio
from itertools import groupby

import pytest
from tests.client_model.producers import new_producer

import fencepost
from fencepost.client.errors import ClientError
from fencepost.scenario import make_plan, read_document, run_in_simulation

simulated = fencepost.simulated(
    topics={"orders": 3}, seeds=1, profile="fast", config={"transaction.state.log.num.partitions": 1}, limit="10m"
)

SHORT_LOGINS = """
lab: v2
name: short-logins
duration: 4s
cluster:
  brokers: 1
  controllers: 1
  security: sasl
  config: {connections.max.reauth.ms: 1000}
  topics: {orders: {partitions: 1}}
clients:
  p1: {produce: orders, rate: 10/s, acks: ACKS, config: {retries: 0}}
"""


@pytest.mark.thorough
@simulated
async def test_expired_record_is_never_stored_only_if_it_never_left_the_client(sim):
    timeouts = {"delivery.timeout.ms": "3000", "request.timeout.ms": "2000"}
    producer = new_producer(sim, timeouts | {"max.in.flight.requests.per.connection": "1", "batch.size": "1"})
    await (await producer.send("orders", b"first", partition=0))
    await sim.fault("hold", "leader(orders-0) -> app", client_ids=["app"], apis=["Produce"])
    sent, queued = [await producer.send("orders", b"." * 100, partition=0) for _ in range(2)]
    await asyncio.wait([sent, queued])
    assert (sent.exception().is_never_stored, queued.exception().is_never_stored) == (False, True)
    await sim.heal()
    await producer.close()


@simulated
async def test_renumbered_batch_that_is_out_of_order_again_gets_another_epoch(sim):
    producer = new_producer(sim, {})
    await (await producer.send("orders", b"first", partition=0))
    await sim.fault("fail", "leader(orders-0)", apis=["Produce"], error="OUT_OF_ORDER_SEQUENCE_NUMBER", count=2)
    assert (await (await producer.send("orders", b"second", partition=0))).offset == 1
    assert producer._accumulator.sequences.producer.epoch == 2
    await producer.close()


@pytest.mark.thorough
@simulated
async def test_commit_fails_only_after_every_record_has_an_outcome(sim):
    producer = new_producer(sim, {"transactional.id": "job"})
    await producer.init_transactions()
    producer.begin_transaction()
    await sim.fault("fail", "leader(orders-0)", apis=["Produce"], error="INVALID_RECORD", count=1)
    await sim.fault("slow", "app -> leader(orders-1)", client_ids=["app"], apis=["Produce"], latency="2s", count=1)
    slow = await producer.send("orders", b"slow", partition=1)
    await asyncio.sleep(0.5)
    await producer.send("orders", b"rejected", partition=0)
    with pytest.raises(ClientError, match="INVALID_RECORD"):
        await producer.commit_transaction()
    assert slow.done()
    await producer.abort_transaction()
    await producer.close()


@pytest.mark.thorough
@simulated
async def test_commit_fails_when_a_rejected_record_leaves_unsent_ones_behind(sim):
    properties = {"transactional.id": "job", "batch.size": "1", "max.in.flight.requests.per.connection": "1"}
    producer = new_producer(sim, properties)
    await producer.init_transactions()
    producer.begin_transaction()
    await sim.fault("fail", "leader(orders-0)", apis=["Produce"], error="INVALID_RECORD", count=1)
    outcomes = [await producer.send("orders", b"." * 100, partition=0) for _ in range(3)]
    async with asyncio.timeout(1):
        with pytest.raises(ClientError, match="INVALID_RECORD"):
            await producer.commit_transaction()
    assert all(outcome.exception() for outcome in outcomes)
    await producer.close()


@pytest.mark.thorough
@pytest.mark.parametrize("acks", ["0", "1"])
def test_producer_renews_its_login_before_it_expires(acks):
    result = run_in_simulation(make_plan(read_document(SHORT_LOGINS.replace("ACKS", acks))), 1, "").result
    assert result.acked >= 39
    assert (result.failed, result.unknown, result.lost) == (0, 0, 0)


@pytest.mark.thorough
@simulated
async def test_producer_that_never_blocks_gets_metadata_in_the_background(sim):
    producer = new_producer(sim, {"max.block.ms": "0"})
    with pytest.raises(ClientError, match="not in the metadata"):
        await producer.send("orders", b"first")
    await asyncio.sleep(1)
    assert (await (await producer.send("orders", b"second"))).offset == 0
    await producer.close()


@pytest.mark.thorough
def test_producer_workload_that_never_gets_metadata_is_stalled():
    text = SHORT_LOGINS.replace("ACKS", "all").replace("retries: 0", "request.timeout.ms: 0")
    result = run_in_simulation(make_plan(read_document(text)), 1, "").result
    assert [check.id for check in result.checks if check.violations] == ["clients-recover"]


@pytest.mark.thorough
@simulated
async def test_records_without_a_key_fill_a_batch_before_they_go_to_another_partition(sim):
    producer = new_producer(sim, {"batch.size": "1000"})
    outcomes = [await producer.send("orders", b"." * 100) for _ in range(200)]
    await producer.close()
    runs = [len(list(same)) for _, same in groupby(outcome.result().partition for outcome in outcomes)]
    records_per_batch = 8
    assert len(runs) > 3
    assert min(runs[:-1]) >= 2 * records_per_batch  # batch.size is reached in the middle of the second batch
