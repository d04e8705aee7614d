"""A test with `faults=` is judged by the faults of all its seeds, and by whether they were aimed at its application."""

import asyncio

import pytest
from aiokafka import AIOKafkaConsumer, AIOKafkaProducer
from tests.testing.small_producer import SMALL, produce
from tests.testing.unguided_bugs import bill, clients

from fencepost import Inconclusive, PartialPass, simulated
from fencepost.testing.random_faults import shrinking


@pytest.fixture
def _no_shrinking(monkeypatch):
    monkeypatch.setattr(shrinking, "_TRIES_MAX", 0)


@pytest.mark.thorough
@pytest.mark.filterwarnings("ignore::fencepost.PartialPass")
def test_last_seed_alone_counts_the_hits_of_the_others():
    @simulated(brokers=1, topics={"orders": 1}, seeds=2, faults=[{"kill": "b1", "on": "send 1 of app"}], **SMALL)
    async def test(sim):
        if sim.seed == 1:
            async with AIOKafkaProducer(bootstrap_servers=sim.bootstrap) as producer:
                await producer.send("orders", b"tea")
                await asyncio.sleep(1)
                await sim.heal()
        else:
            async with AIOKafkaProducer(bootstrap_servers=sim.bootstrap):
                sim.check("all-partitions-led == true")

    test(fencepost_seed=2)


@pytest.mark.thorough
def test_group_on_the_tests_own_machine_is_no_plain_pass():
    @simulated(topics={"orders": 1}, seeds=1, profile="fast", faults="random", **SMALL)
    async def test(sim, has_client_machine):
        async def shop():
            async with AIOKafkaProducer(bootstrap_servers=sim.bootstrap, enable_idempotence=True) as producer:
                await producer.send_and_wait("orders", b"tea")

        async def billing():
            options = {"group_id": "billing", "auto_offset_reset": "earliest"}
            async with AIOKafkaConsumer("orders", bootstrap_servers=sim.bootstrap, **options) as consumer:
                async for order in consumer:
                    sim.processed(order)

        await (sim.client("shop", shop) if has_client_machine else shop())
        service = asyncio.create_task(billing())
        await sim.verify(group="billing", input="orders")
        service.cancel()

    with pytest.raises(Inconclusive, match="aimed only at the machines of"):
        test(has_client_machine=True)
    with pytest.warns(PartialPass) as warnings:
        test(has_client_machine=False)
    assert any("never killed" in str(warning.message) for warning in warnings)


def fed_by_a_machine(keys, *, requeues=False, group="billing", check=None, **options):
    """Return a test of a correct application, and a list that counts the starts of its feeder in each run."""
    starts = []

    @simulated(brokers=1, topics={"orders": 1, "invoices": 1}, faults=["clients", "kill"], **SMALL, **options)
    async def test(sim):
        async def shop():
            starts[-1] += 1
            async with AIOKafkaProducer(bootstrap_servers=sim.bootstrap) as producer:
                for key in keys:
                    await producer.send_and_wait("orders", b"tea", key)

        async def billing():
            if requeues:
                await shop()
            async with clients(sim) as (consumer, producer):
                async for order in consumer:
                    await bill(producer, order)
                    await consumer.commit()

        starts.append(0)
        if check:
            sim.check(check, topic="orders")
        if not requeues:
            await sim.client("shop", shop)
        service = asyncio.create_task(sim.client("billing", billing))
        await sim.verify(group=group, input="orders", output="invoices")
        service.cancel()

    return test, starts


KEYS = [b"order-%d" % number for number in range(30)]


@pytest.mark.thorough
@pytest.mark.filterwarnings("ignore::fencepost.PartialPass")
def test_seed_whose_faults_repeat_the_input_draws_others_that_spare_the_feeder():
    test, starts = fed_by_a_machine(KEYS, seeds=3)
    test()
    redrawn = len(starts) - 3
    assert 0 < redrawn <= starts.count(1)


@pytest.mark.thorough
@pytest.mark.usefixtures("_no_shrinking")
@pytest.mark.parametrize(("keys", "requeues"), [([b"same", b"same"], False), (KEYS, True)])
def test_input_that_the_test_or_the_application_repeats_stays_inconclusive(keys, requeues):
    test, _ = fed_by_a_machine(keys, requeues=requeues, seeds=3)
    with pytest.raises(Inconclusive, match="the same ID"):
        test()


@pytest.mark.thorough
@pytest.mark.filterwarnings("ignore::fencepost.PartialPass")
@pytest.mark.usefixtures("_no_shrinking")
@pytest.mark.parametrize("options", [{"requeues": True, "group": ""}, {"check": "no-duplicates"}])
def test_seed_does_not_draw_again_to_spare_the_application_or_to_discard_a_violated_check(options):
    test, _ = fed_by_a_machine(KEYS, seeds=3, **options)
    with pytest.raises(Inconclusive, match="the same ID"):
        test()


@pytest.mark.thorough
@pytest.mark.parametrize("topic", [{"replication_factor": 1}, {"config": {"min.insync.replicas": 3}}])
def test_brokers_stay_up_if_one_topic_needs_all_its_replicas(topic):
    @simulated(seeds=2, faults=["brokers"], **SMALL)
    async def test(sim):
        await sim.create_topic("orders", **topic)
        await produce(sim)

    with pytest.raises(Inconclusive, match="no fault hit anything"):
        test()


@pytest.mark.extended
def test_verify_outlasts_aiokafkas_offset_lookups_on_a_former_leader():
    faults = [{"kill": "leader(orders-0)", "for": "600ms", "on": "send 1 of app"}]

    @simulated(topics={"orders": 1}, seeds=1, faults=faults, timer_phases="fixed", **SMALL)
    async def test(sim):
        async def billing():
            options = {"group_id": "billing", "auto_offset_reset": "earliest", "metadata_max_age_ms": 40_000}
            async with AIOKafkaConsumer("orders", bootstrap_servers=sim.bootstrap, **options) as consumer:
                async for order in consumer:
                    sim.processed(order)

        service = asyncio.create_task(sim.client("billing", billing))
        async with AIOKafkaProducer(bootstrap_servers=sim.bootstrap, enable_idempotence=True) as shop:
            await asyncio.sleep(0.5)
            await shop.send_and_wait("orders", b"tea")
        await sim.verify(group="billing", input="orders", timeout="10s")
        service.cancel()

    with pytest.warns(PartialPass, match="retries ListOffsets"):
        test(fencepost_seed=4)


@pytest.mark.thorough
def test_group_that_nothing_checks_is_no_plain_pass():
    @simulated(brokers=1, topics={"orders": 1}, seeds=1, faults="random", **SMALL)
    async def test(sim):
        async with clients(sim):
            await produce(sim)

    with pytest.warns(PartialPass, match="No send failed"), pytest.warns(PartialPass, match="only its own assertions"):
        test()
