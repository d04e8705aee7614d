"""In the middle of a test, a count describes the present."""

import asyncio
import warnings

import pytest
from aiokafka import AIOKafkaProducer
from confluent_kafka import Producer

import fencepost

pytestmark = pytest.mark.thorough


def warnings_of(test):
    with warnings.catch_warnings(record=True) as caught:
        warnings.simplefilter("always")
        test()
    return [str(warning.message) for warning in caught if warning.category is fencepost.PartialPass]


@pytest.mark.parametrize(
    ("condition", "ending", "warns"),
    [
        ("failed(shop) == 0", "waiting", True),
        ("unknown == 0", "waiting", True),
        ("failed(shop) == 0", "acknowledged", False),
        ("failed(shop) == 0", "another send waiting", False),
        ("acked(shop) == 1", "waiting", False),
        ("lag(orders-0) <= 1", "waiting", False),
    ],
)
def test_true_count_passes_and_warns_only_if_its_send_stays_undecided(condition, ending, warns):
    @fencepost.simulated(seeds=1, brokers=2, controllers=1, topics={"orders": 1})
    async def test(sim):
        producer = AIOKafkaProducer(bootstrap_servers=sim.bootstrap, client_id="shop", acks="all")
        await producer.start()
        await producer.send_and_wait("orders", b"first")
        await sim.pause("followers(orders-0)")
        second = await producer.send("orders", b"second")
        await asyncio.sleep(3)
        sim.check(condition)
        if ending != "waiting":
            await sim.heal()
            await second
        if ending == "another send waiting":
            await producer.send("orders", b"third")

    assert ["still waiting" in text for text in warnings_of(test)] == [True] * warns


@pytest.mark.live
def test_count_on_real_brokers_warns_until_its_send_ends():
    with fencepost.Cluster(2, {"orders": 1}, controllers=1, profile="kafka") as cluster:
        watched, plain = ({"bootstrap.servers": cluster.bootstrap, "client.id": name} for name in ("watched", "plain"))
        producers = [cluster.watch(Producer(watched), watched), Producer(plain)]

        def send_and_check(sent):
            cluster.hold("leader(orders-0) -> followers(orders-0)")
            for producer in producers:
                producer.produce("orders", f"{id(producer)} {sent}")
            cluster.wait(f"sent == {sent}")
            cluster.check("failed(watched) == 0", "failed(plain) == 0")

        def finish_sends():
            cluster.heal()
            for producer in producers:
                producer.flush()

        send_and_check(2)
        while_waiting = warnings_of(cluster.warn_of_undecided_counts)
        finish_sends()
        send_and_check(4)
        finish_sends()
        afterwards = warnings_of(cluster.warn_of_undecided_counts)

    assert [text.partition(" passed")[0] for text in while_waiting] == ["failed(watched) == 0", "failed(plain) == 0"]
    assert afterwards == []
