"""Tests that share a cluster, a group or a topic neither pass nor fail on each other's records."""

from contextlib import closing

import pytest
from confluent_kafka import Consumer, Producer

import fencepost

pytestmark = [pytest.mark.live, pytest.mark.thorough]


@pytest.fixture(scope="module")
def cluster(tmp_path_factory):
    topics = dict.fromkeys(["first", "second", "orders", "invoices"], 1)
    config = {"offsets.topic.num.partitions": 1}
    with pytest.MonkeyPatch.context() as patch:
        patch.setenv("FENCEPOST_HOME", str(tmp_path_factory.mktemp("home")))
        with fencepost.Cluster(1, topics, controllers=1, profile="steady", config=config) as started:
            yield started


def write(cluster, topic, keys):
    producer = Producer({"bootstrap.servers": cluster.bootstrap})
    for key in keys:
        producer.produce(topic, b"tea", key)
    producer.flush()


def consume(cluster, topic, count):
    config = {"bootstrap.servers": cluster.bootstrap, "group.id": "billing", "auto.offset.reset": "earliest"}
    with closing(Consumer(config)) as consumer:
        consumer.subscribe([topic])
        for _ in range(count):
            cluster.processed(consumer.poll(30), group="billing")


@pytest.mark.extended
def test_group_conditions_leave_out_the_topics_of_earlier_tests(cluster):
    cluster.mark()
    write(cluster, "first", "abc")
    consume(cluster, "first", 1)
    cluster.wait("lag(group:billing) == 2")

    cluster.mark()
    assert cluster.is_true("lag(group:billing) == 2")
    assert cluster.is_true("committed(billing) == 1")
    write(cluster, "second", "abc")
    assert cluster.is_true("lag(group:billing) == none")
    consume(cluster, "second", 3)
    cluster.check("worked-at-least-once", "lag(group:billing) == 0", "committed(billing) == 3")
    cluster.verify(group="billing", input="second")

    write(cluster, "first", "d")
    cluster.wait("lag(group:billing) == 3")
    with pytest.raises(TimeoutError, match="first-0 was at offset 3 when this test began"):
        cluster.wait("leo(first-0) == 1", timeout="1ms")


def test_goal_does_not_count_the_output_of_an_earlier_test(cluster, tmp_path):
    def run(orders, consumed, invoices):
        cluster.mark()
        write(cluster, "orders", orders)
        consume(cluster, "orders", consumed)
        write(cluster, "invoices", invoices)
        cluster.verify(group="billing", input="orders", output="invoices", guarantee="exactly-once", timeout="200ms")

    run("ab", 2, "ab")
    with pytest.raises(fencepost.CheckFailed, match="1 record lost"):
        run("ab", 2, "a")
    assert "billing turns orders into invoices" in cluster.report(tmp_path / "report.html").read_text()
    write(cluster, "orders", "c")
    run("a", 2, "ca")
    write(cluster, "orders", "a")
    with pytest.raises(fencepost.Inconclusive, match=r"before\s+this\s+test"):
        run("a", 2, "a")
