"""Python and HTTP limit outages and delays on real processes."""

import time
from contextlib import closing

import pytest
from confluent_kafka import Consumer, Producer
from tests.ui.http_api import api, client, environment  # noqa: F401

import fencepost

pytestmark = [pytest.mark.live, pytest.mark.thorough]


def test_outages_of_watched_clients_are_limited(tmp_path, monkeypatch):
    monkeypatch.setenv("FENCEPOST_HOME", str(tmp_path))
    with fencepost.Cluster(1, {"orders": 1}, controllers=1, config={"offsets.topic.num.partitions": 1}) as cluster:
        config = {"bootstrap.servers": cluster.bootstrap, "client.id": "shop", "log_level": 0}
        producer = cluster.watch(Producer(config), config)
        config |= {"client.id": "worker", "group.id": "billing", "auto.offset.reset": "earliest"}
        with closing(cluster.watch(Consumer(config), config)) as consumer:
            consumer.subscribe(["orders"])
            producer.produce("orders", b"tea")
            producer.flush()
            cluster.processed(consumer.poll(60))
            with cluster.pause("b1"):
                producer.produce("orders", b"milk")
                time.sleep(1.5)  # the producer's outage
                producer.poll(0)
                cluster.check("failed(shop) == 0", timeout="1ms")  # a count describes the present
                for limit in ("latency(shop, max) < 10m", "acked(shop) == sent(shop)"):
                    with pytest.raises(fencepost.Inconclusive, match="shop was still waiting"):
                        cluster.check(limit, timeout="1ms")
            producer.flush()
            time.sleep(1.5)  # the group's outage
            cluster.processed(consumer.poll(60))
            values = (
                "outage(shop)",
                "delay(shop)",
                "latency(shop, max)",
                "outage(group:billing)",
                "delay(group:billing)",
            )
            for value in values:
                cluster.check(f"{value} < 10m")
                with pytest.raises(fencepost.CheckFailed):
                    cluster.check(f"{value} < 1s")
        unwatched = Producer({"bootstrap.servers": cluster.bootstrap, "client.id": "other", "log_level": 0})
        unwatched.produce("orders", b"jam")
        unwatched.flush()
        cluster.check("latency(other, max) < 10m")
        with cluster.hold("other -> b1"):
            unwatched.produce("orders", b"oil")
            time.sleep(1.5)  # a wait that no broker sees
        unwatched.flush()
        with pytest.raises(fencepost.Inconclusive, match="may have waited outside the brokers"):
            cluster.check("latency(other, max) < 1.4s", timeout="1ms")
        with pytest.raises(fencepost.Inconclusive, match="Record its history"):
            cluster.check("delay(other) < 10m")


@pytest.mark.extended
def test_outage_is_limited_over_http(api):  # noqa: F811
    api("POST", "mark")
    api("POST", "faults", {"verb": "pause", "targets": "b2"})
    time.sleep(1.5)  # the length of the outage
    api("DELETE", "faults")
    api("POST", "wait", {"condition": "isr-full"})
    assert api("POST", "checks", {"checks": ["outage(b2) < 1s"]}, 409)["verdict"] == "different"
    api("POST", "checks", {"checks": ["outage(b2) < 10m", "outage(orders) < 10m"]})
    for value in ("outage", "delay"):
        assert api("POST", "checks", {"checks": [f"{value}(group:absent) < 10m"]}, 409)["verdict"] == "inconclusive"
