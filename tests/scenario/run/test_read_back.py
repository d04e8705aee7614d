"""The final read-back reads all available partitions from the current brokers, and does not affect user clients."""

import asyncio

import pytest
from aiokafka import AIOKafkaConsumer, AIOKafkaProducer

import fencepost
from fencepost.base.own_clients import READER
from fencepost.base.trace.events import RecordConsumed
from fencepost.scenario import ScenarioError, make_plan, read_document, run_in


def plan(topics, clients, steps="[]", brokers="3", duration="2s"):
    text = f"""
lab: v1
name: case
duration: {duration}
cluster: {{brokers: {brokers}, controllers: 1, profile: fast, topics: {topics}}}
clients: {clients}
steps: {steps}
expect: [{{id: durable, finally: no-lost-acks}}]
"""
    return make_plan(read_document(text))


def check(run, name):
    return next(one for one in run.result.checks if one.id == name)


def test_clients_named_reader_and_probe_are_ordinary_clients():
    clients = "{probe: {produce: orders, rate: 5/s}, reader: {consume: orders}}"
    result = run_in("sim", plan("{orders: {replication-factor: 1}}", clients, brokers="1"), 1, "").result
    assert (result.verdict, result.anomalies) == ("as-expected", ())
    assert 0 < result.consumed <= result.acked == result.sent


@pytest.mark.parametrize("name", ["lab", "fencepost-reader", "fencepost-probe", "fencepost-operator"])
def test_reserved_name_is_rejected_for_clients_and_produce_steps(name):
    with pytest.raises(ScenarioError, match=f"clients/{name}: Fencepost uses this name"):
        plan("{orders: {}}", f"{{{name}: {{produce: orders}}}}")
    with pytest.raises(ScenarioError, match=f"steps/{name}: Fencepost uses this name"):
        plan("{orders: {}}", "{}", f"[{{id: {name}, at: 1s, produce: {{topic: orders}}}}]")


@pytest.mark.thorough
def test_service_of_simulated_test_receives_no_probe_record():
    received = []

    @fencepost.simulated(brokers=1, topics={"orders": 1}, seeds=1, profile="fast")
    async def test(sim):
        async def billing():
            options = {"bootstrap_servers": sim.bootstrap, "auto_offset_reset": "earliest"}
            async with AIOKafkaConsumer("orders", **options) as consumer:
                while True:
                    received.append((await consumer.getone()).value)

        with pytest.raises(ScenarioError, match="Fencepost uses this name"):
            await sim.client(READER, billing)
        service = asyncio.create_task(sim.client("billing", billing))
        async with AIOKafkaProducer(bootstrap_servers=sim.bootstrap) as producer:
            await producer.send_and_wait("orders", b"tea")
        await sim.wait("consumed(billing) == 1")
        service.cancel()

    test()
    assert received == [b"tea"]


@pytest.mark.thorough
def test_partition_with_replica_on_removed_broker_is_read_back():
    steps = "[{id: gone, at: 1s, remove-broker: b3}]"
    run = run_in("sim", plan("{orders: {replicas: [[b1, b2, b3]]}}", "{shop: {produce: orders}}", steps), 1, "")
    assert [one.id for one in run.result.checks if one.outcome != "holds"] == ["recovered"]
    assert "orders-0 is under-replicated, because b3 was removed" in check(run, "recovered").detail


@pytest.mark.thorough
def test_partition_without_leader_leaves_others_readable_and_loss_undecided():
    topics = "{orders: {replicas: [[b1], [b2]]}}"
    steps = "[{id: gone, at: 1s, remove-broker: b2}]"
    run = run_in("sim", plan(topics, "{shop: {produce: orders, count: 4, rate: 10/s}}", steps, "2"), 1, "")
    read = {one.event.partition for one in run.trace if isinstance(one.event, RecordConsumed) and one.event.final}
    assert read == {0}
    assert (check(run, "durable").outcome, run.result.lost) == ("unknown", 0)


@pytest.mark.thorough
def test_operator_and_read_back_use_new_brokers_after_all_were_replaced():
    steps = """[
      {id: two, at: 500ms, add-broker: b2},
      {id: move, at: 2s, reassign: {partition: orders-0, to: [b2]}},
      {id: one, at: 4s, remove-broker: b1},
      {id: grow, at: 5s, add-partitions: {topic: orders, total: 2}}]"""
    brokers = "[{id: b1}, {id: b2, joins-later: true}]"
    clients = "{shop: {produce: orders, count: 5, rate: 10/s}}"
    result = run_in("sim", plan("{orders: {replicas: [[b1]]}}", clients, steps, brokers, "6s"), 1, "").result
    assert (result.verdict, result.acked, result.lost) == ("as-expected", 5, 0)
