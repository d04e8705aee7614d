"""A coordinator keeps retrying a transaction's markers at short intervals."""

import asyncio

import pytest
from tests.client_model.producers import new_producer

import fencepost

CONFIG = {"offsets.topic.num.partitions": 1, "transaction.state.log.num.partitions": 1}


@pytest.mark.thorough
@fencepost.simulated(seeds=1, profile="fast", config=CONFIG)
async def test_commit_completes_soon_after_a_long_outage_of_the_leader(sim):
    await sim.create_topic("orders", replicas=[["b2"]])
    producer = new_producer(sim, {"transactional.id": "shop"})
    await producer.init_transactions()
    producer.begin_transaction()
    await (await producer.send("orders", b"tea", partition=0))
    await sim.kill("b2")
    await producer.commit_transaction()
    await asyncio.sleep(20)
    sim.check("txn-state(shop) == PrepareCommit")
    await sim.start("b2")
    await sim.wait("txn-state(shop) == CompleteCommit", timeout="5s")
    await producer.close()
