"""In the middle of a test, a count describes the present."""

import asyncio
from contextlib import nullcontext

import pytest
from aiokafka import AIOKafkaProducer
from confluent_kafka import Producer

import fencepost

pytestmark = [pytest.mark.thorough, pytest.mark.filterwarnings("ignore::fencepost.PartialPass")]


@pytest.mark.parametrize(
    ("condition", "ending", "passes"),
    [
        ("failed(shop) == 0", "timeout", False),
        ("unknown == 0", "timeout", False),
        ("failed(shop) == 0", "acknowledged after the test", True),
        ("failed(shop) == 0", "acknowledged", True),
        ("acked(shop) == 1", "timeout", True),
        ("lag(orders-0) <= 1", "timeout", True),
    ],
)
def test_count_passes_only_if_the_send_that_was_waiting_succeeds(condition, ending, passes):
    @fencepost.simulated(seeds=1, brokers=2, controllers=1, topics={"orders": 1})
    async def test(sim):
        producer = AIOKafkaProducer(
            bootstrap_servers=sim.bootstrap, client_id="shop", acks="all", request_timeout_ms=6000
        )
        await producer.start()
        await producer.send_and_wait("orders", b"first")
        await sim.hold("leader(orders-0) -> followers(orders-0)", for_="60s" if ending == "timeout" else "4s")
        second = await producer.send("orders", b"second")
        await asyncio.sleep(3)
        sim.check(condition)
        if ending == "acknowledged":
            await second
        second.add_done_callback(lambda sent: sent.cancelled() or sent.exception())

    with nullcontext() if passes else pytest.raises(fencepost.Inconclusive, match="passed too early"):
        test()


@pytest.mark.live
def test_count_on_real_brokers_is_undecided_until_its_send_ends(monkeypatch):
    monkeypatch.setattr("fencepost.testing.cluster._SENDS_WAIT_S", 0.5)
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
        with pytest.raises(fencepost.Inconclusive, match=r"(?s)failed\(watched\) == 0 is undecided.*failed\(plain\)"):
            cluster.await_undecided_counts()
        finish_sends()
        send_and_check(4)
        finish_sends()
        cluster.await_undecided_counts()
