"""On real brokers, reports of processing distinguish broken confluent-kafka consumers from their correct twins."""

from contextlib import closing

import pytest
from confluent_kafka import Consumer, Producer

import fencepost

pytestmark = [pytest.mark.live, pytest.mark.thorough]

TIMEOUT_S = 30


@pytest.fixture(scope="module")
def brokers(tmp_path_factory):
    config = {"offsets.topic.num.partitions": 1}
    with pytest.MonkeyPatch.context() as patch:
        patch.setenv("FENCEPOST_HOME", str(tmp_path_factory.mktemp("home")))
        with fencepost.Cluster(brokers=1, controllers=1, profile="steady", config=config) as cluster:
            yield cluster


def process(cluster, name, protocol, *, count, reported, committed):
    """Run one instance, which polls `count` records, reports the `reported` offsets and commits after `committed`."""
    config = {
        "group.id": name,
        "group.protocol": protocol,
        "auto.offset.reset": "earliest",
        "enable.auto.commit": False,
    }
    with closing(Consumer({"bootstrap.servers": cluster.bootstrap, **config})) as consumer:
        consumer.subscribe([name])
        for _ in range(count):
            record = consumer.poll(TIMEOUT_S)
            if record.offset() in reported:
                cluster.processed(record)
            if record.offset() == committed:
                consumer.commit(record, asynchronous=False)


def outcome_of(cluster, check):
    try:
        cluster.check(check, timeout="2s")
    except fencepost.Inconclusive:
        return "unknown"
    except fencepost.CheckFailed:
        return "violated"
    return "holds"


@pytest.mark.parametrize("protocol", ["classic", "consumer"])
@pytest.mark.parametrize(
    ("name", "finished", "outcomes"),
    [("exact", 3, ["holds", "holds"]), ("early", 2, ["violated", "holds"]), ("late", 4, ["holds", "violated"])],
)
@pytest.mark.extended_except("early.*classic|(exact|late).*consumer")
def test_commit_before_or_after_processing_decides_the_verdict(brokers, protocol, name, finished, outcomes):
    name = f"{name}-{protocol}"
    brokers.create_topic(name, 1, 1)
    brokers.mark()
    producer = Producer({"bootstrap.servers": brokers.bootstrap})
    for number in range(6):
        producer.produce(name, b"%d" % number)
    assert producer.flush(TIMEOUT_S) == 0
    process(brokers, name, protocol, count=4, reported=range(finished), committed=2)
    process(brokers, name, protocol, count=3, reported=range(6), committed=5)
    assert [outcome_of(brokers, one) for one in ("worked-at-least-once", "worked-at-most-once")] == outcomes
